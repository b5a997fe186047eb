/* Reaches a node through the local socket, or through one of several servers under TLS. When a server cannot be reached, that is printed and the next one is
 * asked; any answer is final. A request goes to another server only when it surely was not received. */
#include "ctl/ctl.h"

#include "base/memory.h"
#include "base/text.h"
#include "io/http_call.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SERVERS_MAX 9
#define PATH_MAX_BYTES 512
#define WARN_BEFORE_S (30 * 86400)
#define PORT_FIX "is this the port of the key `api` in its node file (mostly 7401; 7400 is the nodes' own)? then: "
#define CERTIFICATE_FIX                                                                                                \
    "coordctl pki show FILE says what a certificate is good for; a new one: coordctl pki client DIR NAME --role "      \
    "operator; after a change of the authority, your authority.crt and the node's must hold it"

struct ctl_remote {
    char list[1024];
    const char *servers[SERVERS_MAX + 1];
    size_t server_count;
    size_t current; /* that answered last */
    char certificate[PATH_MAX_BYTES], key[PATH_MAX_BYTES], authority[PATH_MAX_BYTES];
    bool complete;           /* all three are named */
    struct tls_context *tls; /* made at the first request */
    bool asked;              /* a server was asked, so a refusal came from there and not from a local check */
};

static void name_file(char out[PATH_MAX_BYTES], const char *given, const char *directory, const char *file)
{
    if (given != NULL)
        text_set(out, PATH_MAX_BYTES, "%s", given);
    else if (directory != NULL)
        text_set(out, PATH_MAX_BYTES, "%s/%s", directory, file);
}

struct ctl_remote *ctl_remote_create(const struct ctl *ctl)
{
    struct ctl_remote *r = memory_zeroed(sizeof *r);
    char *rest, *one;

    text_set(r->list, sizeof r->list, "%s", ctl->server);
    rest = r->list;
    while ((one = strsep(&rest, ",")) != NULL && r->server_count <= SERVERS_MAX)
        if (one[0] != '\0')
            r->servers[r->server_count++] = one;
    name_file(r->certificate, ctl->certificate, ctl->pki, "client.crt");
    name_file(r->key, ctl->key, ctl->pki, "client.key");
    name_file(r->authority, ctl->authority, ctl->pki, "authority.crt");
    r->complete = r->certificate[0] != '\0' && r->key[0] != '\0' && r->authority[0] != '\0';
    return r;
}

void ctl_remote_destroy(struct ctl_remote *remote)
{
    if (remote == NULL)
        return;
    tls_context_destroy(remote->tls);
    free(remote);
}

/* A server would refuse such a certificate with one word; checked here, the message can name the date. */
static enum status check_validity(const struct ctl_remote *r, struct error *err)
{
    struct tls_validity validity = tls_context_validity(r->tls);
    int64_t now_s = (int64_t)time(NULL);

    if (now_s >= validity.authority_end_s)
        return error_set(err, STATUS_REFUSED, "the authority %s expired on %.19s", r->authority,
                         ctl_time(validity.authority_end_s * 1000, true).text);
    if (now_s >= validity.certificate_end_s)
        return error_set(err, STATUS_REFUSED, "your certificate %s expired on %.19s", r->certificate,
                         ctl_time(validity.certificate_end_s * 1000, true).text);
    if (now_s < validity.certificate_begin_s)
        return error_set(err, STATUS_REFUSED,
                         "your certificate %s is valid from %.19s: is the clock of this machine right?", r->certificate,
                         ctl_time(validity.certificate_begin_s * 1000, true).text);
    return STATUS_OK;
}

/* A certificate that was made for a few days is not warned of from its first hour: only in the last third of its life. */
static void warn_of_expiry(const struct ctl *ctl)
{
    struct tls_validity v = tls_context_validity(ctl->remote->tls);
    int64_t left_s = v.certificate_end_s - (int64_t)time(NULL);

    if (left_s <= WARN_BEFORE_S && 3 * left_s <= v.certificate_end_s - v.certificate_begin_s)
        (void)fprintf(ctl->err, "coordctl: your certificate %s expires on %.19s; a new one: coordctl pki client\n",
                      ctl->remote->certificate, ctl_time(v.certificate_end_s * 1000, true).text);
}

static enum status make_ready(struct ctl_remote *r, struct error *err)
{
    struct tls_files files = { .certificate = r->certificate, .key = r->key, .authority = r->authority };

    if (r->server_count == 0 || r->server_count > SERVERS_MAX)
        return error_set(err, STATUS_INVALID, "--server: expected HOST:PORT, or up to %d of them with commas between",
                         SERVERS_MAX);
    if (!r->complete)
        return error_set(err, STATUS_INVALID,
                         "a server asks for a certificate: --pki DIR (or $COORD_PKI), or --certificate, --key and "
                         "--authority");
    if (r->tls == NULL)
        r->tls = tls_context_create(&files, err);
    if (r->tls == NULL)
        return err->status;
    return check_validity(r, err);
}

static enum status call_servers(const struct ctl *ctl, struct http_call_request *request,
                                struct http_call_answer *answer, struct error *err)
{
    struct ctl_remote *r = ctl->remote;
    size_t first = r->current;
    struct error refusal = ERROR_NONE; /* says more than a server that is away */
    enum status status = STATUS_UNREACHABLE;

    request->tls = r->tls;
    r->asked = true;
    for (size_t i = 0; i < r->server_count; i++) {
        r->current = (first + i) % r->server_count;
        request->server = r->servers[r->current];
        if (i > 0) {
            if (!ctl->json) {
                (void)fprintf(ctl->err, "coordctl: ");
                ctl_print_clean(ctl->err, err->text);
                (void)fprintf(ctl->err, "; asking %s\n", request->server);
            }
            http_call_answer_free(answer);
            *err = ERROR_NONE;
        }
        status = http_call(request, answer, err);
        /* A certificate that one side refuses may be that node's problem alone. An order is not repeated: the alert may have come after it. */
        if (status != STATUS_UNREACHABLE && !(status == STATUS_REFUSED && text_equal(request->method, "GET")))
            return status;
        if (status == STATUS_REFUSED)
            refusal = *err;
    }
    r->current = first;
    if (refusal.status != STATUS_OK)
        *err = refusal;
    return err->status;
}

/* A node that is cut off still answers, from its old state. So this goes on to the first server that follows a leader; if none does, to the first that answers. */
static enum status choose_server(const struct ctl *ctl, int64_t timeout_ms, struct error *err)
{
    struct http_call_request health = { .method = "GET", .target = "/healthz", .timeout_ms = timeout_ms };
    struct ctl_remote *r = ctl->remote;
    size_t first = SIZE_MAX;

    for (size_t next = 0; next < r->server_count; next = r->current + 1) {
        struct http_call_answer answer = { .code = 0 };
        enum status status;
        bool stale;

        r->current = next;
        status = call_servers(ctl, &health, &answer, err);
        stale = status == STATUS_OK && answer.code == 503;
        http_call_answer_free(&answer);
        if (!stale && (status == STATUS_OK || first == SIZE_MAX))
            return status;
        if (!stale || r->current < next)
            break;
        if (first == SIZE_MAX)
            first = r->current;
        if (!ctl->json)
            (void)fprintf(ctl->err, "coordctl: %s has no leader, or is behind it\n", ctl_contact(ctl));
    }
    r->current = first;
    *err = ERROR_NONE;
    return STATUS_OK;
}

enum status ctl_request(const struct ctl *ctl, struct http_call_request *request, struct http_call_answer *answer,
                        struct error *err)
{
    if (request->timeout_ms == 0)
        request->timeout_ms = ctl->timeout_ms > 0 ? ctl->timeout_ms : CTL_TIMEOUT_MS_DEFAULT;
    if (ctl->remote == NULL) {
        request->socket_path = ctl->socket_path;
        return http_call(request, answer, err);
    }
    *answer = (struct http_call_answer){ .code = 0 };
    if (make_ready(ctl->remote, err) != STATUS_OK)
        return err->status;
    if (!ctl->remote->asked)
        warn_of_expiry(ctl);
    if (!ctl->remote->asked && ctl->remote->server_count > 1 &&
        choose_server(ctl, request->timeout_ms, err) != STATUS_OK)
        return err->status;
    return call_servers(ctl, request, answer, err);
}

void ctl_next_server(const struct ctl *ctl)
{
    if (ctl->remote != NULL)
        ctl->remote->current = (ctl->remote->current + 1) % ctl->remote->server_count;
}

const char *ctl_contact_fix(const struct ctl *ctl, enum status status)
{
    if (status == STATUS_TIMED_OUT || status == STATUS_UNKNOWN)
        return "if this node hangs, ask another. A command that changes something may have been carried out: check "
               "coordctl status and coordctl events before you try again";
    if (ctl->remote == NULL && status == STATUS_UNREACHABLE && access(ctl->socket_path, W_OK) != 0 && errno == EACCES)
        return "run coordctl as root, as coordd's account, or as a member of the group of the node's socket";
    if (ctl->remote == NULL)
        return status == STATUS_UNREACHABLE
                   ? "is coordd running here? name its socket with -S PATH or COORD_SOCKET (key "
                     "`socket` of the node's file)"
                   : NULL;
    if (status == STATUS_UNREACHABLE)
        return "is coordd running there, with the key `api` in its node file? the socket on the node itself needs no "
               "certificate";
    if (status != STATUS_REFUSED && status != STATUS_CORRUPT)
        return NULL;
    return ctl->remote->asked ? PORT_FIX CERTIFICATE_FIX : CERTIFICATE_FIX;
}

const char *ctl_contact(const struct ctl *ctl)
{
    return ctl->remote != NULL && ctl->remote->server_count > 0 ? ctl->remote->servers[ctl->remote->current]
                                                                : ctl->socket_path;
}
