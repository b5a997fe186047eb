openapi: 3.1.0
info:
  title: coordd
  version: "1"
  description: |
    The JSON API of one node, served on its local socket (`socket:` in the node's file) and, if the file names one, on a port (`api:`) under mutual TLS 1.3. Every node answers every request: a follower
    forwards what has to enter the log to the leader and answers when it was applied. Reads come from this node's own applied state.

    Conventions
    - Names (sites, nodes, services) are words, never numbers. `null` means "there is none" or "not known". A key is left out only where its description says so, and in the report of a drill, which has its operations in `moves`.
    - Every time is `..._ms`: milliseconds since 1970 UTC for a moment, a plain count for a span. Times are for display; nothing is decided by them.
    - `epoch`, `operation`, `index` are integers. `operation` is the log index of the entry that started it.
    - A refusal or failure is an HTTP status of 4xx or 5xx with an Error body. `status` says what a program can do about it, `message`
      what happened and to whom, `fix` the exact way out (a command where there is one).
    - No request names a person. On the socket the caller is who the kernel says it is (root, coordd's account and the members of the socket's group are
      operators, others nobody); on the port, who the certificate says: one URI among its alternative names, `coord:operator:NAME`, `coord:viewer:NAME` or
      `coord:node:ID` (a node may look, as a viewer does). Without a certificate, and on a port in the open, a caller is nobody.
    - In its first moments, at most 3 s, a node does not know yet what the others decided while it was away: it answers 503 `no_leader`, at every path under /v1 that needs a role.
    - A POST takes its keys from the body. With a query that this file does not name, it is answered 400 and does nothing.
    - A POST with the header `Origin` is answered 403: a browser would show its user's certificate on behalf of any web page.
    - HEAD is answered as GET is, without the body. A method that a path does not have is answered 405 with `Allow`, whoever asks.
    - A role that does not suffice is answered 403, counted (`coord_api_refused_total`) and logged; a certificate that is not valid here ends the TLS handshake.
    - On the port a name has 16 connections, and 8 of them may follow the events; whoever has all of them is answered 429, also counted and logged. Viewers and nodes together get half of the node's time, and wait beyond that.
    - A change is answered when it was applied by the cluster and by this node: the next read at the same node shows it. A node that is behind answers after 2 s all the same; a read there may then be old, or 404.
    - A `reason` has at most 159 bytes of UTF-8. A longer one is answered 400.
servers:
  - { url: "http://localhost", description: the socket }
  - { url: "https://{address}", description: the port, variables: { address: { default: "127.0.0.1:7401" } } }
security: [ { viewer: [] } ]
paths:
  /healthz:
    get:
      security: []
      summary: This process runs and its log moves. Needs no role.
      responses:
        "200": { description: "text/plain `ok`" }
        "503": { description: "text/plain: what is wrong (no leader, behind the leader, closing)" }
  /metrics:
    get:
      summary: Prometheus text. It names services, sites and nodes, so the scraper is a viewer, with a certificate (Prometheus - `tls_config` with `cert_file` and `key_file`).
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: text/plain; version=0.0.4 }
  /v1/status:
    get:
      summary: The cluster and every service, as this node has applied it.
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { $ref: "#/components/schemas/Status" } } } }
  /v1/services/{service}:
    get:
      summary: One service.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { $ref: "#/components/schemas/Service" } } } }
        "404": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/why:
    get:
      summary: Why the service is where it is; each decision and each non-decision with its reason.
      parameters:
        - { $ref: "#/components/parameters/service" }
        - { name: site, in: query, schema: { type: string }, description: "the target whose gates are asked; left out: where a failover would go" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { $ref: "#/components/schemas/Why" } } } }
        "404": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/plan:
    get:
      summary: What a failover would do if the primary were lost now, step by step. Nothing is started.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } } }
        "404": { $ref: "#/components/responses/Error" }
        "409": { description: "there is no primary yet, or no other site", content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } } }
  /v1/services/{service}/sites/{site}/primary:
    get:
      security: []
      summary: For load balancers - 200 while that site is the primary of the current epoch and its lease is live, as far as this node can know, else 503. The primary's own node knows when its server's right to write ends, also by promises; another one cannot know when it has had no leader, or has been behind it, for longer than the lease's ttl. The service's `summary` and `promises` rest on the same. Needs no role.
      parameters: [ { $ref: "#/components/parameters/service" }, { name: site, in: path, required: true, schema: { type: string } } ]
      responses:
        "200": { description: "text/plain `primary epoch=N`" }
        "503": { description: "text/plain: not the primary, or not known" }
        "404": { $ref: "#/components/responses/Error" }
  /v1/dns/{service}/{site}:
    get:
      security: []
      summary: For Route 53's health checkers - 200 while the service is at that site, else 503. Unlike .../primary it stays 200 while nothing is written there and no other site has been promoted; 503 for every site when this node may have missed a promotion (no leader was heard for the lease's ttl, or the node has been behind the leader for so long). Needs no role; also on the port `checks`.
      parameters: [ { $ref: "#/components/parameters/service" }, { name: site, in: path, required: true, schema: { type: string } } ]
      responses:
        "200": { description: "text/plain `here epoch=N`" }
        "503": { description: "text/plain: elsewhere, or not known" }
        "404": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/promote:
    post:
      security: [ { operator: [] } ]
      summary: Make a site the primary. The old primary is fenced first; one that serves is moved by a switchover, unless `gap` is forced. Answers when the operation is in the log, not when it is done.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [ site ]
              properties:
                site: { type: string }
                force: { type: array, items: { type: string }, description: "gates to override, by name" }
                reason: { type: string, maxLength: 159, description: "required with `force`; stands in the report" }
                confirm: { type: string, description: "required with `force`: the name of the service, typed" }
                dry_run: { type: boolean, description: "answer the gates and start nothing" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "202": { description: started, content: { application/json: { schema: { $ref: "#/components/schemas/Started" } } } }
        "200": { description: "dry_run, or it is the primary already (operation is null)", content: { application/json: { schema: { $ref: "#/components/schemas/Started" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { description: "refused: Error, with `gates` if a gate says no", content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } } }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/switchover:
    post:
      security: [ { operator: [] } ]
      summary: Move a service whose primary serves, without losing a write. Refused when it does not serve, and undone when it can't be done. Answers as promote does.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [ site ]
              properties:
                site: { type: string }
                reason: { type: string, maxLength: 159, description: stands in the report }
                dry_run: { type: boolean, description: "answer the gates and start nothing" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "202": { description: started, content: { application/json: { schema: { $ref: "#/components/schemas/Started" } } } }
        "200": { description: "dry_run, or it is the primary already (operation is null)", content: { application/json: { schema: { $ref: "#/components/schemas/Started" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { description: "the primary does not serve, or a gate says no: Error, in the latter case with `gates`", content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } } }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/runbooks/{runbook}:
    get:
      summary: What the runbook would do now, step by step. Nothing is started.
      parameters: [ { $ref: "#/components/parameters/service" }, { name: runbook, in: path, required: true, schema: { type: string } } ]
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { type: object, properties: { service: { type: string }, runbook: { type: string }, site: { type: string }, steps: { $ref: "#/components/schemas/Plan/properties/steps" } } } } } }
        "404": { $ref: "#/components/responses/Error" }
    post:
      security: [ { operator: [] } ]
      summary: Begin it. It moves nothing; a failover of the service ends it.
      parameters: [ { $ref: "#/components/parameters/service" }, { name: runbook, in: path, required: true, schema: { type: string } } ]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                site: { type: string, description: "where its steps act; left out: at the primary's" }
                argument: { type: string, description: "its programs find it in COORD_ARGUMENT; one line of ASCII, 95 characters at most. No secret: it stands in the log" }
                reason: { type: string, maxLength: 159, description: stands in the report }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "202": { description: started, content: { application/json: { schema: { $ref: "#/components/schemas/Started" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/takeover:
    post:
      security: [ { operator: [] } ]
      summary: Do what follows a promotion once more, where the primary is. Nothing moves.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: { type: string, maxLength: 159, description: stands in the report }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "202": { description: started, content: { application/json: { schema: { $ref: "#/components/schemas/Started" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/rejoin:
    post:
      security: [ { operator: [] } ]
      summary: Make the server of a site a standby of the primary, now. Its coordinator does so by itself, but waits longer after each try that failed.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [ site ]
              additionalProperties: false
              properties:
                site: { type: string }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { $ref: "#/components/responses/Done" }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/drill:
    post:
      security: [ { operator: [] } ]
      summary: Begin a drill. The cluster carries it out; whoever asked need not wait.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [ mode ]
              properties:
                mode: { type: string, enum: [ switchover, simulated-loss, isolated ] }
                site: { type: string, description: "where to; left out: where a failover would go" }
                soak_ms: { type: integer, description: "the service serves there for so long, at most 7 days" }
                stay: { type: boolean, description: "and until a person brings it home, by a switchover" }
                reason: { type: string, maxLength: 159, description: stands in the report }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: begun, content: { application/json: { schema: { $ref: "#/components/schemas/Drill" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/drill/check:
    post:
      security: [ { operator: [] } ]
      summary: Have the nodes check their hosts and the steps of the takeover. The result is in the service's `schedule`.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                site: { type: string, description: "left out: where a failover would go" }
                reason: { type: string, maxLength: 159 }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: begun, content: { application/json: { schema: { $ref: "#/components/schemas/Operation" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/drill/stop:
    post:
      security: [ { operator: [] } ]
      summary: End the service's drill. An operation of it that is before its point of no return is undone; else the service stays where it is.
      parameters: [ { $ref: "#/components/parameters/service" } ]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: { type: string, maxLength: 159 }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ended, content: { application/json: { schema: { $ref: "#/components/schemas/Drill" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/services/{service}/{action}:
    post:
      security: [ { operator: [] } ]
      summary: "arm: once, when a service is new - from now on it may be moved, and its lease is enforced. pause: for maintenance, neither. resume: ends a pause, or the lockout after a failover."
      parameters:
        - $ref: "#/components/parameters/service"
        - { name: action, in: path, required: true, schema: { type: string, enum: [ arm, pause, resume ] } }
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: { type: string, maxLength: 159, description: "of pause only: stands in the status" }
                for_ms: { type: integer, minimum: 1, description: "of pause only: it ends by itself after this time (at most 30 days); left out: with resume. Refused during a pause that would last longer" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { $ref: "#/components/responses/Done" }
        "404": { $ref: "#/components/responses/Error" }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/operations/{id}:
    get:
      summary: One operation with its steps; what `coordctl promote` follows.
      parameters: [ { $ref: "#/components/parameters/id" } ]
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { $ref: "#/components/schemas/Operation" } } } }
        "404": { $ref: "#/components/responses/Error" }
        "400": { $ref: "#/components/responses/Error" }
  /v1/operations/{id}/{action}:
    post:
      security: [ { operator: [] } ]
      summary: |
        abort: undo and end it, before the point of no return. approve: let a proposed operation start, or a step of it that waits for a
        person. retry: begin a step now that has failed or waits for a person. skip: go on without a step (never a safety step).
      parameters:
        - $ref: "#/components/parameters/id"
        - { name: action, in: path, required: true, schema: { type: string, enum: [ abort, approve, retry, skip ] } }
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: { type: string, maxLength: 159 }
                fenced:
                  type: boolean
                  description: "approve only: I have made sure myself that the old primary can no longer acknowledge (an OPERATOR certificate; needs reason and confirm)"
                confirm: { type: string, description: "with `fenced`: the name of the service, typed" }
                step: { type: string, description: "the step's name: required for retry and skip, which needs a reason, too" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { $ref: "#/components/responses/Done" }
        "404": { $ref: "#/components/responses/Error" }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/members:
    get:
      security: [ { viewer: [] }, { operator: [] } ]
      summary: The coordinators of the cluster, as this node has applied it.
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: members, content: { application/json: { schema: { $ref: "#/components/schemas/Members" } } } }
    post:
      security: [ { operator: [] } ]
      summary: Add a node. Its id is given by the log and never given again; what is to be done at its host is in `next`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [ name, site, address ]
              properties:
                name: { type: string }
                site: { type: string, description: "one that no member has yet is made" }
                address: { type: string, description: "host:port of the other nodes' connections" }
                witness: { type: boolean }
                no_vote: { type: boolean, description: "a member without vote: it holds leases and runs steps" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200":
          description: it is in the member list, and votes when it has caught up
          content:
            application/json:
              schema:
                type: object
                properties:
                  status: { type: string, enum: [ ok ] }
                  id: { type: integer }
                  message: { type: string }
                  next: { type: array, items: { type: string }, description: "what to type at its host, in order" }
                  warnings: { type: array, items: { type: string } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/members/transfer:
    post:
      security: [ { operator: [] } ]
      summary: Let another node lead. For ten minutes the cluster's own preference (a witness, away from every primary) does not undo it.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: { to: { type: string, description: "a member's name or id; absent: the best other one" } }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { $ref: "#/components/responses/Done" }
        "404": { $ref: "#/components/responses/Error" }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/members/{member}/{action}:
    post:
      security: [ { operator: [] } ]
      summary: |
        remove: it is told and ends; it never comes back under its id. promote: give it a vote. demote: take it. Refused, with the override in
        `fix`, when it holds a lease that runs (gate lease); refused for good when fewer than two voters remain (gate voters), or no majority of
        heard voters (gate quorum).
      parameters:
        - { name: member, in: path, required: true, schema: { type: string }, description: "its name, or else its id" }
        - { name: action, in: path, required: true, schema: { type: string, enum: [ remove, promote, demote ] } }
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                force: { type: array, items: { type: string, enum: [ lease ] }, description: "needs reason and confirm" }
                reason: { type: string, maxLength: 159 }
                confirm: { type: string, description: "the member's name, typed" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { $ref: "#/components/responses/Done" }
        "404": { $ref: "#/components/responses/Error" }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/config:
    get:
      summary: The applied services file.
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200":
          description: ok
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: { type: integer, description: "0 before the first apply" }
                  yaml: { type: string, description: "as normalised from the replicated state" }
  /v1/config/apply:
    post:
      security: [ { operator: [] } ]
      summary: Replace the services file, one log entry for each service that differs. All errors are found in one run, and all that would be refused before the first entry.
      parameters:
        - { name: dry_run, in: query, schema: { type: integer, enum: [ 0, 1 ] }, description: "1: validate and answer the difference, change nothing" }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [ yaml ]
              properties:
                yaml: { type: string }
                file: { type: string, description: "the name that error messages carry" }
                base_version: { type: integer, description: "refused unless this is the applied version; left out: whatever it is" }
                force: { type: string, enum: [ address ], description: "address: also when a PostgreSQL server that answers now does not at its new host, port, user, database or password" }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200":
          description: applied, or with dry_run what would change
          content:
            application/json:
              schema:
                type: object
                properties:
                  status: { type: string, enum: [ ok ] }
                  version: { type: integer, description: "applied version after the call" }
                  applied: { type: boolean }
                  refused: { type: string, description: "with dry_run: why it would be refused now" }
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        path: { type: string, description: "services/app/max_lag" }
                        old: { type: [ string, "null" ] }
                        new: { type: [ string, "null" ] }
        "400": { description: "Error with `errors`: the file is wrong", content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } } }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "504": { $ref: "#/components/responses/Error" }
  /v1/events:
    get:
      summary: What happened, oldest first. With follow=1 the answer never ends; one JSON object per line (application/x-ndjson).
      parameters:
        - { name: since, in: query, schema: { type: integer }, description: "only events with a greater number; left out: all that this node still has" }
        - { name: last, in: query, schema: { type: integer }, description: "only the last so many, and with follow=1 those that come" }
        - { name: span_ms, in: query, schema: { type: integer }, description: "only those of the last so many milliseconds" }
        - { name: service, in: query, schema: { type: string } }
        - { name: follow, in: query, schema: { type: integer, enum: [ 0, 1 ] } }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "429": { $ref: "#/components/responses/Error" }
        "200":
          description: ok
          content:
            application/json:
              schema:
                type: object
                properties:
                  events: { type: array, items: { $ref: "#/components/schemas/Event" } }
                  next: { type: integer, description: "give it as `since` to go on from here" }
            application/x-ndjson: { schema: { $ref: "#/components/schemas/Event" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /v1/incidents:
    get:
      summary: Operations, newest first.
      parameters: [ { name: service, in: query, schema: { type: string } } ]
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200":
          description: ok
          content:
            application/json:
              schema:
                type: object
                properties:
                  incidents: { type: array, items: { $ref: "#/components/schemas/Operation" }, description: "`steps` is empty here" }
        "404": { $ref: "#/components/responses/Error" }
  /v1/incidents/{id}:
    get:
      summary: The report of one operation. format=signed answers the same JSON within a CMS signature by this node's certificate (PEM, text/plain; docs/reports.md), or 409 when it has none.
      parameters:
        - $ref: "#/components/parameters/id"
        - { name: format, in: query, schema: { type: string, enum: [ json, signed ] } }
      responses:
        "403": { $ref: "#/components/responses/Forbidden" }
        "200": { description: ok, content: { application/json: { schema: { $ref: "#/components/schemas/Report" } }, text/plain: { schema: { type: string } } } }
        "409": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "400": { $ref: "#/components/responses/Error" }
components:
  securitySchemes:
    viewer: { type: mutualTLS, description: "`coord:viewer:NAME`, `coord:node:ID` or `coord:operator:NAME`: may look" }
    operator: { type: mutualTLS, description: "`coord:operator:NAME`: may do everything" }
  parameters:
    service: { name: service, in: path, required: true, schema: { type: string } }
    id: { name: id, in: path, required: true, schema: { type: integer } }
  responses:
    Done:
      description: applied
      content:
        application/json:
          schema:
            type: object
            properties:
              status: { type: string, enum: [ ok ] }
              message: { type: string }
              warnings: { type: array, items: { type: string }, description: "only after a change of members: what is unwise about who votes where" }
    Forbidden:
      description: the caller's role does not suffice; `fix` says which one does
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
    Error:
      description: refused or failed
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
  schemas:
    Error:
      type: object
      required: [ status, message, fix ]
      properties:
        status:
          type: string
          description: |
            the words of base/status.h. HTTP codes: invalid 400 (413, 414, 431 for size, 405 for a method, 408 for a slow request), not_found 404,
            refused 409 (403 for a role), full 429, no_leader and unreachable 503, timed_out and unknown 504 (look again before a retry), else 500
          enum: [ refused, invalid, not_found, unreachable, timed_out, unknown, no_leader, canceled, corrupt, full, failed ]
        message: { type: string }
        fix: { type: [ string, "null" ] }
        gates: { type: array, items: { $ref: "#/components/schemas/Gate" }, description: "promote only" }
        errors:
          type: array
          description: "apply only: one per mistake, as in a compiler's output; `message` holds them all with excerpts"
          items:
            type: object
            properties: { file: { type: string }, line: { type: integer }, column: { type: integer }, message: { type: string } }
    Gate:
      type: object
      properties:
        gate: { type: string, description: "its name, as --force wants it" }
        passed: { type: boolean }
        only_delays: { type: boolean, description: "it gives way by itself, as `hold_down` and `parallel` do" }
        reason: { type: string, description: "with the numbers" }
        override: { type: boolean, description: "--force can override it as things stand" }
    Started:
      type: object
      properties:
        status: { type: string, enum: [ ok ] }
        operation: { type: [ integer, "null" ] }
        service: { type: string }
        site: { type: string }
        message: { type: string }
        gates: { type: array, items: { $ref: "#/components/schemas/Gate" } }
    Status:
      type: object
      properties:
        now_ms: { type: integer, description: "this node's wall clock" }
        node:
          type: object
          properties:
            id: { type: integer }
            name: { type: string }
            site: { type: string }
            version: { type: string }
            certificates:
              type: object
              description: "this node's own, which it shows to the other nodes"
              properties:
                health: { type: string, enum: [ ok, warning, critical ], description: "warning: 30 days before an end or less; critical: it has ended" }
                summary: { type: [ string, "null" ] }
                way_out: { type: [ string, "null" ] }
                certificate_end_s: { type: integer, description: "seconds since 1970; 0: no TLS" }
                authority_end_s: { type: integer }
            disk:
              type: object
              description: "of this node's data_dir, as it was seconds ago"
              properties:
                health: { type: string, enum: [ ok, warning, critical ], description: "warning: less than 256 MiB free; critical: less than 128 MiB, the node would not start again" }
                summary: { type: [ string, "null" ] }
                way_out: { type: [ string, "null" ] }
                free_bytes: { type: integer }
            missing:
              type: object
              description: "programs and secrets that the services file names, that this node would use, and that its own file does not list; also failed checks of steps, a node file that does not fit the cluster, and a doubled node"
              properties:
                health: { type: string, enum: [ ok, warning ] }
                summary: { type: [ string, "null" ], description: "the first of them" }
                way_out: { type: [ string, "null" ] }
                count: { type: integer }
            identities:
              type: array
              description: "this host's own for Amazon's services, one for each secret whose `from` is `aws:`"
              items:
                type: object
                properties:
                  health: { type: string, enum: [ ok, warning ] }
                  summary: { type: [ string, "null" ] }
                  way_out: { type: [ string, "null" ] }
                  from: { type: string, example: "aws:" }
                  source: { type: string, example: "this instance's role" }
                  who: { type: [ string, "null" ], description: "an ARN, a role's name or the id of a key; null: there are no keys yet" }
                  expires_s: { type: integer, description: "seconds since 1970; 0: never" }
            role: { type: string, enum: [ leader, elected, candidate, follower ], description: "elected: won, and not yet sure of the whole log" }
        cluster:
          type: object
          properties:
            leader: { type: [ string, "null" ], description: "a node's name; null: none is known, nothing can be changed" }
            term: { type: integer }
            applied_index: { type: integer }
            config_version: { type: integer }
            version: { type: integer, description: "the cluster version: formats and rules that every node's coordd knows (docs/upgrade.md)" }
            warnings: { type: array, items: { type: string }, description: "what is unwise about who votes where" }
            nodes: { type: array, items: { $ref: "#/components/schemas/Node" } }
        services: { type: array, items: { $ref: "#/components/schemas/Service" } }
    Members:
      type: object
      properties:
        cluster: { type: string, description: "16 hexadecimal digits: what `coordd join` and `coordd recover` are told" }
        generation: { type: integer, description: "of the cluster's life: one more with each forced recovery" }
        counts_old_vote: { type: boolean, description: "Raft still counts the vote of a node that was removed or demoted, so do not stop that node yet" }
        warnings: { type: array, items: { type: string } }
        members:
          type: array
          items:
            type: object
            properties:
              id: { type: integer }
              name: { type: string }
              site: { type: string }
              address: { type: string }
              role: { type: string, enum: [ leader, voter, member, joining ], description: "joining: it shall vote, and does not yet" }
              witness: { type: boolean }
              heard: { type: [ boolean, "null" ], description: "by the leader; null: none is known" }
              lag: { type: [ integer, "null" ], description: "entries that it has not acknowledged; null: only the leader knows" }
              version: { type: integer, description: "the newest cluster version that its coordd knows; 0: it has not started yet" }
    Node:
      type: object
      properties:
        id: { type: integer }
        name: { type: string }
        site: { type: string }
        address: { type: string }
        witness: { type: boolean }
        heard: { type: [ boolean, "null" ], description: "as the log says; a node not heard has no opinion; null: no leader is known, so nobody can say" }
        version: { type: integer, description: "the newest cluster version that its coordd knows, as of its last start; 0: it has not started yet" }
    Service:
      type: object
      properties:
        name: { type: string }
        mode: { type: string, enum: [ auto, propose, shadow ] }
        profile: { type: string, enum: [ metro, region, cautious ] }
        armed: { type: boolean, description: "false only before its first `arm`" }
        paused: { type: boolean }
        paused_until_ms: { type: [ integer, "null" ], description: "the pause ends by itself then; null: with `resume`" }
        paused_why: { type: [ string, "null" ], description: "by whom, and the reason that was given" }
        epoch: { type: integer }
        primary: { type: [ string, "null" ], description: "a site" }
        home: { type: string, description: "where a failback goes: the site that the services file calls `primary`, or the one that a drill has left, until 15 minutes after its return" }
        lease:
          type: object
          properties:
            state: { type: string, enum: [ none, live, revoked, expired ] }
            site: { type: [ string, "null" ] }
            holder: { type: [ string, "null" ], description: "the node that renews" }
            epoch: { type: integer }
            ttl_ms: { type: integer }
            renewed_index: { type: integer }
            enforcement: { type: string, enum: [ none, lease_guard ], description: "as the last renewal reported" }
            holder_informed: { type: boolean, description: "the holder has renewed since the enforcement was last switched, as by a pause, and in a pause its guard waits for no standby" }
            machine_known: { type: boolean, description: "a fence agent that reads the holder's machine as off would prove its end" }
        replication:
          type: object
          properties:
            mode: { type: string, enum: [ async, sync, sync_degradable ] }
            partner: { type: [ string, "null" ], description: "the site whose standby shall confirm each write" }
            in_sync: { type: boolean, description: "the partner holds every acknowledged write" }
            commits_wait: { type: boolean, description: "the mode is sync, and no standby is in sync yet" }
        certificate:
          type: [ object, "null" ]
          description: the strongest proof that counts now that the old primary of that epoch cannot acknowledge
          properties:
            kind: { type: string, enum: [ AGENT, DEVICE, ACK_FENCE, EXPIRED, OPERATOR ] }
            site: { type: string }
            epoch: { type: integer }
        promises:
          type: [ object, "null" ]
          description: what the node that answers does about the service while no leader answers; the cluster's state does not know it
          properties:
            what: { type: string, enum: [ serving, closed, given ], description: "serving: its primary goes on here by other nodes' promises; closed: it has stopped here; given: this node has promised not to take over" }
            ms: { type: integer, description: "for so long; given: for so long yet" }
            nodes: { type: string, description: "whose promises, or of whom they are missing (empty: nobody was asked); given: to whom" }
            missing: { type: string, description: "the other coordinators: of those a majority is to be started" }
        names: { type: [ string, "null" ], description: "what the authorities of its DNS names answer this node; null: it has no name, or nothing is known" }
        also: { type: [ string, "null" ], description: "what this node itself finds wrong with the service, if the summary is about something else" }
        requests: { type: [ string, "null" ], description: "how many arrive at each site, as this node counts them; null: the service names no counter" }
        sites: { type: array, items: { $ref: "#/components/schemas/ServiceSite" } }
        operation: { oneOf: [ { $ref: "#/components/schemas/Operation" }, { type: "null" } ], description: "the open one" }
        drill: { oneOf: [ { $ref: "#/components/schemas/Drill" }, { type: "null" } ], description: "the present one, or the last one" }
        schedule:
          type: object
          properties:
            drills:
              type: array
              items:
                type: object
                properties:
                  mode: { type: string, enum: [ check, isolated, simulated-loss, switchover ] }
                  period: { type: string, enum: [ never, daily, weekly, monthly, quarterly, annually ] }
                  automatic: { type: boolean, description: "the cluster begins it when it is due" }
                  last_ms: { type: [ integer, "null" ], description: "when the last one passed, or the last check ended" }
                  due_ms: { type: [ integer, "null" ] }
                  overdue: { type: boolean }
            score: { type: [ integer, "null" ], description: "of the last check, of 100" }
            threshold: { type: integer, description: "below it no failover starts by itself" }
            findings: { type: array, items: { type: string }, description: "the first nine of the last check" }
            moved_since: { type: boolean, description: "the service has moved since the last check, so its findings may no longer hold" }
        health: { type: string, enum: [ ok, warning, critical ], description: "what a person should feel: ok; no failover possible now; down or moving" }
        summary: { type: string, description: "one line: what is, what it waits for" }
        way_out: { type: [ string, "null" ], description: "the command that ends the wait" }
    ServiceSite:
      type: object
      properties:
        site: { type: string }
        role: { type: string, enum: [ primary, standby, old, unguarded, unknown ], description: "primary: has the right to be; old: writable without that right; unguarded: writable, and no site has had the right yet" }
        verdict: { type: string, enum: [ up, degraded, gray, failed, down, unknown ] }
        verdict_ms: { type: [ integer, "null" ], description: "since when" }
        evidence: { type: string, description: "each node's opinion: 'b1 failed(database,path); c1 silent'" }
        executor: { type: [ string, "null" ], description: "a node" }
        address: { type: [ string, "null" ], description: "what DNS points at" }
        postgres: { type: string, description: "host:port" }
        ready: { type: boolean, description: "as a target: a standby that can take over, within the lag that the policy allows" }
        obstacle: { type: [string, "null"], description: "why its server could not take over: as the node beside it sees it, by the writes that it may have missed, or because that node is silent" }
        streaming: { type: boolean }
        lag_ms: { type: [ integer, "null" ], description: "of a standby, as this node last saw both servers: how old is what it has not replayed; null: not known here, or the primary may have written on since" }
        lag_bytes: { type: [ integer, "null" ], description: "likewise: WAL that it had not received" }
    Operation:
      type: object
      properties:
        id: { type: integer }
        kind: { type: string, enum: [ failover, promote, takeover, switchover, runbook ] }
        service: { type: [ string, "null" ], description: "null: it was removed" }
        from: { type: [ string, "null" ] }
        to: { type: [ string, "null" ] }
        state:
          type: string
          enum: [ proposed, preparing, running, promoted, undoing, working, done, aborted ]
          description: "preparing: a switchover, while the old primary takes writes; running: can still be undone; promoted: past the point of no return; undoing: aborted, what was severed is reconnected; working: a runbook"
        gave_way: { type: boolean, description: "it is `done` only because another move began; its open steps were skipped" }
        aborted: { type: [ string, "null" ], description: "only at /v1/operations/{id}: who aborted it and why, while that event is kept" }
        past_no_return: { type: boolean }
        old_epoch: { type: integer }
        new_epoch: { type: integer, description: "0 before the point of no return" }
        certificate: { type: [ string, "null" ], description: "what PROMOTE rested on" }
        drill: { type: [ integer, "null" ], description: "the drill that it belongs to; null: it is real" }
        detected_ms: { type: [ integer, "null" ], description: "when the verdict that led here began" }
        started_ms: { type: integer }
        certified_ms: { type: [ integer, "null" ] }
        promoted_ms: { type: [ integer, "null" ] }
        ended_ms: { type: [ integer, "null" ] }
        by: { type: string, description: "`automatic`, or who: user name and node" }
        reason: { type: string }
        runbook: { type: [ string, "null" ], description: "of that kind: its name" }
        argument: { type: [ string, "null" ], description: "what its programs are given" }
        overrides: { type: array, items: { type: string } }
        left_ms: { type: integer, description: "until its end, if each open step takes as long as the last time and people take no time. Absent: not known" }
        overdue: { type: boolean, description: "beside left_ms: an open step has failed, or takes much longer than the last time" }
        waits_for: { type: [ string, "null" ] }
        way_out: { type: [ string, "null" ] }
        steps:
          type: array
          items:
            type: object
            properties:
              step: { type: string, description: "check_site, catch_up, prepare, fence, receive, sever, promote, checkpoint, canary, reconnect; or a step's name in the services file" }
              site: { type: string }
              state: { type: string, enum: [ pending, assigned, done, skipped ], description: "pending with attempt > 0: the last attempt failed, it will be tried again" }
              node: { type: [ string, "null" ] }
              attempt: { type: integer }
              started_ms: { type: [ integer, "null" ] }
              ended_ms: { type: [ integer, "null" ] }
              detail: { type: string, description: "what the executor said; empty while there is nothing to say" }
              waited_for: { type: [ string, "null" ], description: "of a step of the services file: the step that it follows, by the present configuration, and that ended last" }
              progress:
                type: object
                description: only while the step has not ended
                properties:
                  after: { type: array, items: { type: string }, description: "the open steps that it waits for" }
                  needs_person: { type: boolean }
                  last_time_ms: { type: integer, description: "how long it took in the last such operation, if one is kept" }
                  running_ms: { type: integer, description: "of the attempt that is open, if one is" }
                  output: { type: [ string, "null" ], description: "that attempt's last line, or what it waits for; absent without one" }
              by_hand: { type: [ string, "null" ], description: "what a person types, or does: in place of a step that fails, or because the step asks him to" }
              position: { type: [ string, "null" ], description: "sever, receive: how much the standby holds; fence: where the old primary's WAL ended" }
    Drill:
      type: object
      properties:
        id: { type: integer, description: "what `coordctl report` takes" }
        service: { type: string }
        mode: { type: string, enum: [ switchover, simulated-loss, isolated ] }
        phase: { type: string, enum: [ leaves, away, returns, passed, failed, stopped ], description: "leaves: it is at home, or on its way to the other site; away: it serves there; returns: it is on its way home. Of an isolated drill: the clone is made, runs, is removed" }
        active: { type: boolean }
        home: { type: string, description: "a site" }
        away: { type: string, description: "the other one" }
        by: { type: string }
        reason: { type: string }
        soak_ms: { type: integer }
        stay: { type: boolean }
        owes_teardown: { type: boolean, description: "the clone of an isolated drill may still exist" }
        started_ms: { type: integer }
        phase_ms: { type: integer, description: "since when it is in its phase" }
        ended_ms: { type: [ integer, "null" ] }
        due_ms: { type: [ integer, "null" ], description: "the next operation begins no sooner; null: when it can, or when a person says so" }
        operation: { type: [ integer, "null" ], description: "the one that is under way for it" }
        waits_for: { type: [ string, "null" ] }
        detail: { type: string, description: "how it ended" }
    Why:
      type: object
      properties:
        service: { type: string }
        mode: { type: string, enum: [ auto, propose, shadow ] }
        health: { type: string, enum: [ ok, warning, critical ], description: "with summary and way_out, as in Service" }
        summary: { type: string }
        way_out: { type: [ string, "null" ] }
        primary: { type: [ string, "null" ] }
        target: { type: [ string, "null" ], description: "the site that the gates speak of" }
        gates: { type: array, items: { $ref: "#/components/schemas/Gate" }, description: "would an automatic failover start now? `majority` is no gate: there is a leader, and without the primary's site enough coordinators would be left to decide. Nor is `guard`, which is listed while the primary does not enforce its lease" }
        lines: { type: array, items: { $ref: "#/components/schemas/Event" }, description: "decisions and non-decisions, oldest first" }
    Plan:
      type: object
      properties:
        service: { type: string }
        mode: { type: string, enum: [ auto, propose, shadow ], description: "propose: the failover waits for a person's approval first" }
        primary: { type: string, description: "the site that would be lost" }
        target: { type: string, description: "the site that would take over" }
        hold_down_ms: { type: integer, description: "the primary's site is down for this long before the failover starts" }
        waits_for: { type: [ string, "null" ], description: "what the failover waits for before it promotes, and for how long: mostly the end of the primary's lease" }
        gates: { type: array, items: { $ref: "#/components/schemas/Gate" }, description: "as in Why" }
        health: { type: string, enum: [ ok, warning, critical ], description: "as in Why" }
        summary: { type: string }
        way_out: { type: [ string, "null" ] }
        steps:
          type: array
          description: each one stands behind those that it waits for
          items:
            type: object
            properties:
              step: { type: string, description: "as in an operation" }
              site: { type: string }
              node: { type: [ string, "null" ], description: "who runs it; null: nobody can now" }
              after: { type: array, items: { type: string }, description: "steps that end before it begins" }
              waits_for: { type: [ string, "null" ], description: "what has to happen; null for a step of the services file" }
              action: { type: [ string, "null" ], description: "of a step of the services file" }
              with: { type: [ object, "null" ], description: "the action's keys. Secrets are names there" }
              within_ms: { type: integer, description: "one attempt" }
              on_failure: { type: string, enum: [ retry, ask, continue, abort ] }
              early: { type: boolean, description: "it begins with the move, and the promotion does not wait for it" }
              may_be_left_out: { type: boolean, description: "it has `at: others`, and the failover goes on without it if its site is lost" }
              approve: { type: boolean, description: "it begins when a person says so" }
              by_hand: { type: [ string, "null" ], description: "what a person types, or does, in its place when it fails" }
              lacks: { type: [ string, "null" ], description: "the program or secret that the file of its node does not list; empty: none. null: another node runs it, and only that one knows" }
    Event:
      type: object
      properties:
        number: { type: integer, description: "rises by one with each event of the cluster" }
        index: { type: integer, description: "of the log entry" }
        at_ms: { type: integer }
        event: { type: string, description: "one word: cluster, config, service, node, opinion, verdict, lease, certificate, gate, operation, step, promote, shadow (what mode shadow would have done now), alarm (somebody must act)" }
        service: { type: [ string, "null" ] }
        site: { type: [ string, "null" ] }
        operation: { type: [ integer, "null" ] }
        fact: { type: string, description: "one word for what happened: granted, lease_ended, verdict, promoted, step_failed ... (coordinator/core/sentences.h has all)" }
        facts: { type: object, additionalProperties: { type: string }, description: "what else the sentence says, by name: epoch, node, who, reason ...; `cause` is one word for a reason that coord gives itself (coordinator/core/sentences.h has all)" }
        text: { type: string, description: "the sentence for people" }
    Report:
      type: object
      description: the operation with its steps, its phases and its time line, and how things stand since
      properties:
        cluster: { type: string, description: "16 hexadecimal digits" }
        number: { type: integer, description: "among the operations that ended in this cluster; 0: it has not ended" }
        previous: { type: [ string, "null" ], description: "of a report that a node keeps: the SHA-256 of the one that it kept before, or empty for its first" }
        made_ms: { type: integer, description: "when this report was made" }
        made_by: { type: string, description: "the node that made it" }
        made_with: { type: string, description: "its program" }
        operation: { $ref: "#/components/schemas/Operation" }
        proof: { type: [ string, "null" ], description: "why the old primary took no more writes; null: nothing was promoted" }
        proof_sooner: { type: [ string, "null" ], description: "what would have given that proof sooner" }
        lost_bytes: { type: [ integer, "null" ], description: "WAL that the old primary was seen to have written and the new one lacks; null: not known, or nothing was promoted" }
        lost_at_least_bytes: { type: integer, description: "`lost_bytes`, or a lower bound where that is not known" }
        synchronous: { type: boolean, description: "the new primary was the synchronous standby, and had every commit that waited for it" }
        closed_since_ms: { type: integer, description: "from about when on clients could not write; 0: nothing was promoted, or the old primary did not enforce its lease" }
        closed_ms: { type: [ integer, "null" ], description: "for about how long clients could not write; null: no write was seen yet" }
        recovery_ms: { type: [ integer, "null" ], description: "from the same moment until all steps of `takeover` had succeeded; null: they have not" }
        lacks_partner: { type: boolean, description: "`sync`: no standby has confirmed a write since the move, so clients have waited longer than these two spans" }
        objective:
          type: [ object, "null" ]
          description: what the configuration wants now; null, like the last two, when the service was removed
          properties:
            recovery_ms: { type: integer, description: "the service's `objective`; 0: none" }
            lost_bytes: { type: integer, description: "its `max_lag`" }
        phases:
          type: object
          description: spans in milliseconds; null where the phase did not happen
          properties:
            detection_ms: { type: [ integer, "null" ], description: "last renewal of the lease to verdict; of a failover whose site was lost" }
            decision_ms: { type: [ integer, "null" ], description: "verdict to start; of a move by hand during an outage, its beginning to start" }
            preparation_ms: { type: [ integer, "null" ], description: "of a switchover: start to the end of `prepare`; clients still write" }
            fence_ms: { type: [ integer, "null" ], description: "start, or the end of `prepare`, to proof" }
            choice_ms: { type: [ integer, "null" ], description: "proof to PROMOTE" }
            promotion_ms: { type: [ integer, "null" ], description: "PROMOTE to the first acknowledged write" }
            takeover_ms: { type: [ integer, "null" ], description: "from the first write to the end of the last step that follows it" }
            writable_ms: { type: [ integer, "null" ], description: "verdict to the first acknowledged write" }
            names_ms: { type: [ integer, "null" ], description: "verdict to the moment since when no authority of its DNS names gives another address" }
            requests_ms: { type: [ integer, "null" ], description: "verdict to the moment when 9 of 10 requests arrived at the new site" }
            total_ms: { type: [ integer, "null" ], description: "verdict to the end" }
        chain: { type: [ object, "null" ], description: "the operation's link in the cluster's chain (docs/reports.md)" }
        drill: { $ref: "#/components/schemas/Drill", description: "in the report of a drill, in place of `operation`" }
        moves: { type: array, items: { type: object }, description: "of a drill: its operations, each with the members that describe one here, and with `allowed_bytes`, the WAL that it may lose" }
        lines: { type: array, items: { $ref: "#/components/schemas/Event" } }
        lines_forgotten: { type: boolean, description: "later events have pushed some of that time out, so `lines` may lack some" }
        moves_forgotten: { type: boolean, description: "of a drill: later operations have pushed some of that time out, so its `moves` may lack some" }
        service: { oneOf: [ { $ref: "#/components/schemas/Service" }, { type: "null" } ], description: "as it stands when the report is made" }
        configuration:
          type: [ object, "null" ]
          properties:
            version: { type: integer, description: "that brought the service's last change" }
            by: { type: string, description: "who applied it" }
            yaml: { type: string, description: "the service's part of the services file" }
            sha256: { type: string, description: "of `yaml`" }
