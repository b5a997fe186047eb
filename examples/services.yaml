# What moves together: a PostgreSQL pair, the record that clients resolve, the application.
services:
  - name: app
    profile: region            # metro | region | cautious: sets all timings at once
    mode: shadow               # auto | propose (waits for `coordctl approve`) | shadow (decides everything, does nothing)
    primary: site-a            # the primary at the start, and where `coordctl failback` goes
    accept_vm_pause: true      # docs/safety.md, Limits: an asynchronous service on virtual machines must say so before mode auto
    replication: async         # sync_degradable | sync: a failover loses nothing (docs/replication.md)
    max_lag: 16MiB             # a standby that lacks more acknowledged WAL is not promoted by itself
    max_lag_seconds: 10
    timing: { hold_down: 20s, local_grace: 20s }
    sites:
      - site: site-a
        postgres: { host: 10.1.0.5, port: 5432, user: coord, dbname: coord, password: postgres }
        health: "http://10.1.0.5:8080/health"      # a second kind of evidence beside the database
        address: 10.1.0.5                          # what DNS answers while the service is here
      - site: site-b
        postgres: { host: 10.2.0.5, port: 5432, user: coord, dbname: coord, password: postgres }
        health: "http://10.2.0.5:8080/health"
        address: 10.2.0.5
    takeover:                  # these steps run after the first write at the new site
      - step: dns
        action: rfc2136
        with: { zone: example.test, name: app.example.test, ttl: 30, servers: [ "10.3.0.53:53" ], key: tsig }
      - step: app
        action: run
        with: { program: start-app }               # the node file at that site says which command this name runs
      - step: health
        action: http                             # waits for `health` of the new site
        after: [ dns, app ]
