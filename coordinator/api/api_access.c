/* Gives each request a role. On the local socket the role comes from the kernel's credentials of the client's process, on the port from the client's
 * certificate. Reading needs a viewer and everything else an operator; the paths for load balancers need no role. Every refusal is counted, logged (once a
 * minute for each peer and reason) and answered with the way out. */
#include "api/api_internal.h"

#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* From /etc/passwd alone: a name service over the network could block the loop. */
static bool user_name(uint32_t uid, char *out, size_t capacity)
{
    FILE *file = fopen("/etc/passwd", "re");
    char text[1024];
    struct passwd entry, *found = NULL;
    bool known = false;

    if (file == NULL)
        return false;
    while (!known && fgetpwent_r(file, &entry, text, sizeof text, &found) == 0)
        if (found->pw_uid == uid) {
            text_set(out, capacity, "%s", found->pw_name);
            known = true;
        }
    (void)fclose(file);
    return known;
}

/* "alice", "node 3", "root"; for the audit and the log. */
static void name_of(const struct http_incoming *request, char out[TLS_IDENTITY_TEXT_MAX_BYTES])
{
    text_set(out, TLS_IDENTITY_TEXT_MAX_BYTES, "nobody");
    if (request->identity.name[0] != '\0')
        text_set(out, TLS_IDENTITY_TEXT_MAX_BYTES, "%s", request->identity.name);
    else if (request->identity.kind != TLS_NOBODY)
        (void)tls_identity_text(&request->identity, out);
    else if (request->peer_known && !user_name(request->peer_uid, out, TLS_IDENTITY_TEXT_MAX_BYTES))
        text_set(out, TLS_IDENTITY_TEXT_MAX_BYTES, "uid %" PRIu32, request->peer_uid);
}

void api_who(const struct http_incoming *request, char out[WHO_MAX_BYTES])
{
    char name[TLS_IDENTITY_TEXT_MAX_BYTES];

    name_of(request, name);
    text_set(out, WHO_MAX_BYTES, request->way == HTTP_LOCAL ? "%s@" : "%s", name);
}

/* After a restart the state is as old as the last snapshot, and Raft's list as new as the log. */
static bool is_member(const struct api *api, node_id id)
{
    struct api_seat seats[2 * NODES_MAX];
    size_t count;

    if (state_member_slot(api_state(api), id) < 0)
        return false;
    if (api->hooks.seats == NULL)
        return true;
    count = api->hooks.seats(api->hooks.ctx, seats, sizeof seats / sizeof seats[0]);
    for (size_t i = 0; i < count; i++)
        if (seats[i].id == id)
            return true;
    return false;
}

static enum api_role role_of(const struct api *api, const struct http_incoming *request)
{
    if (request->way == HTTP_LOCAL) /* checked again here, in case somebody has widened the socket's file mode */
        return request->peer_known &&
                       (request->peer_uid == 0 || request->peer_uid == geteuid() || request->peer_in_group)
                   ? API_OPERATOR
                   : API_NOBODY;
    switch (request->identity.kind) {
    case TLS_OPERATOR:
        return API_OPERATOR;
    case TLS_VIEWER:
        return API_VIEWER;
    case TLS_NODE: /* a node's key may be stolen with its host: it may only read, and only while the node is a member */
        return is_member(api, request->identity.id) ? API_VIEWER : API_NOBODY;
    case TLS_NOBODY:
    case TLS_KIND_COUNT:
        break;
    }
    return API_NOBODY;
}

/* Counts and logs. The port of a peer changes with each connection and is left out. */
static void note(struct api *api, const char *event, const char *address, const char *reason)
{
    char peer[REFUSALS_PEER_MAX_BYTES];
    uint64_t count = 0;
    char *port;

    text_set(peer, sizeof peer, "%s", address);
    port = strrchr(peer, ':');
    if (port != NULL)
        *port = '\0';
    if (refusals_note(&api->refusals, clock_now_us(), peer, reason, &count))
        log_event(LOG_LEVEL_WARNING, event, "peer=%s reason=%s count=%" PRIu64, peer, reason, count);
}

void api_connection_refused(void *ctx, const char *address, const char *why)
{
    struct api *api = ctx;

    api->refused_connections++;
    note(api, "api_connection_refused", address, why);
}

void api_note_refusal(struct api *api, const struct http_incoming *request, const char *reason)
{
    api->refused_requests++;
    note(api, "api_request_refused", request->address, reason);
}

bool api_allowed(const struct api_call *c, enum api_role needed)
{
    const struct http_incoming *request = c->request;
    static const char *const ways_out[] = {
        [HTTP_LOCAL] = "run coordctl as root, as coordd's account, or as a member of the group of the node's socket",
        [HTTP_SECURE] = ("a client certificate of the cluster's authority: coordctl pki client DIR NAME --role viewer, "
                         "then --pki DIR/NAME"),
        [HTTP_OPEN] = "use the node's socket, or give the node certificates (key `tls` of its file)",
    };
    enum api_role role = role_of(c->api, request);
    char name[TLS_IDENTITY_TEXT_MAX_BYTES], reason[200];

    if (role >= needed)
        return true;
    name_of(request, name);
    if (role == API_VIEWER)
        text_set(reason, sizeof reason, "%s%s may look, and change nothing",
                 request->identity.kind == TLS_VIEWER ? "viewer " : "", name);
    else if (request->identity.kind == TLS_NODE)
        text_set(reason, sizeof reason, "%s is no member of this cluster", name);
    else if (request->way == HTTP_SECURE)
        text_set(reason, sizeof reason,
                 "without a client certificate only /healthz, .../primary and /v1/dns are answered");
    else if (request->way == HTTP_OPEN)
        text_set(reason, sizeof reason, "without TLS only /healthz, .../primary and /v1/dns are answered");
    else
        text_set(reason, sizeof reason, "%s may not command this node", name);
    api_note_refusal(c->api, request, reason);
    api_answer(
        c->x, 403,
        api_error(STATUS_REFUSED,
                  role == API_VIEWER
                      ? "a certificate with the role operator (coordctl pki client DIR NAME --role operator), or "
                        "coordctl on the node itself"
                      : ways_out[request->way],
                  reason));
    return false;
}
