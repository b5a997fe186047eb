/* `coordctl pki`: an authority and certificates for a cluster without a PKI of its own. Works on files alone, without a node. Each certificate gets a
 * directory of its own, with its key and the authority's certificate, to hand to one host or person. The authority's key is never in that directory. */
#include "ctl/ctl.h"

#include "base/field.h"
#include "base/limits.h"
#include "base/text.h"
#include "io/disk_file.h"
#include "io/pki.h"
#include "io/tls_identity.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DAY_S 86400
#define DAYS_MAX 36500
#define DAYS_AUTHORITY 3650
#define DAYS_NODE 730
#define DAYS_SERVER DAYS_MAX /* coord warns only of the authority's expiry, so both end together */
#define DAYS_CLIENT 365
#define SLACK_S 300 /* the other host's clock may be a little behind */
#define HOSTS_MAX 16
#define PATH_MAX_BYTES 512
#define AUTHORITY_MAX_BYTES 65536

/* What `pki node`, `pki server` and `pki client` differ in. */
struct issue {
    char uri[PKI_TEXT_MAX_BYTES]; /* "": nobody in the cluster */
    char host_text[PATH_MAX_BYTES];
    const char *hosts[HOSTS_MAX]; /* in host_text */
    size_t host_count;
    bool serves;
    int64_t days;
};

static bool whole_number(const char *text, int64_t max, int64_t *out)
{
    return field_number(FIELD_INT, text, out) && *out >= 1 && *out <= max;
}

static int take_days(const struct ctl *ctl, int64_t days_default, int64_t *out)
{
    *out = days_default;
    if (ctl->days != NULL && !whole_number(ctl->days, DAYS_MAX, out))
        return ctl_usage(ctl, "--days: expected a whole number of days, 1 to %d, got '%s'", DAYS_MAX, ctl->days);
    return CTL_OK;
}

/* The name becomes a directory, and appears in the log of who did what. */
static bool is_holder_name(const char *text)
{
    size_t length = strlen(text);

    return length > 0 && length < NAME_MAX_BYTES && text[0] != '.' && text[0] != '-' &&
           strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._@") == length;
}

static enum status path_of(char out[PATH_MAX_BYTES], const char *directory, const char *file, struct error *err)
{
    if (strlen(directory) + strlen(file) + 2 > PATH_MAX_BYTES)
        return error_set(err, STATUS_INVALID, "the path is longer than %d bytes: %s", PATH_MAX_BYTES,
                         TEXT_SHORT(directory, 100));
    text_set(out, PATH_MAX_BYTES, "%s/%s", directory, file);
    return STATUS_OK;
}

/* ---- what was made ---- */

static struct json_t *facts_json(const char *path, const struct pki_facts *facts)
{
    struct json_t *o = json_make_object();

    json_put_text(o, "file", path);
    json_put_text(o, "name", facts->name);
    json_put_text(o, "issuer", facts->issuer);
    json_put_bool(o, "authority", facts->authority);
    json_put_text(o, "identity", facts->uri[0] != '\0' ? facts->uri : NULL);
    json_put_text(o, "addresses", facts->hosts);
    json_put_int(o, "not_before_s", facts->not_before_s);
    json_put_int(o, "not_after_s", facts->not_after_s);
    json_put_text(o, "serial", facts->serial);
    json_put_text(o, "sha256", facts->fingerprint);
    return o;
}

/* Reads the new certificate back from its file, so that the output shows what was really written. */
static int say_made(const struct ctl *ctl, const char *certificate, const char *key, const char *next)
{
    struct error err = ERROR_NONE;
    struct pki_facts facts;
    struct json_t *body;

    if (pki_read(certificate, &facts, &err) != STATUS_OK)
        return ctl_fail(ctl, err.status, NULL, "%s", err.text);
    if (ctl->json) {
        body = facts_json(certificate, &facts);
        json_put_text(body, "status", "ok");
        json_put_text(body, "key", key);
        ctl_print_json(ctl, body);
        json_free(body);
        return CTL_OK;
    }
    ctl_print(ctl, "%s\n%s\n  %s, valid until %.16s UTC\n%s", certificate, key,
              facts.authority        ? "the authority"
              : facts.uri[0] != '\0' ? facts.uri
                                     : facts.hosts,
              ctl_utc(facts.not_after_s * 1000, true).text, next);
    return CTL_OK;
}

/* The names of new files and of their directory must outlast a power cut, too. A parent that may not be read cannot be synced. */
static enum status sync_with_parent(const char *directory, struct error *err)
{
    char parent[PATH_MAX_BYTES];

    if (disk_sync_directory(directory, err) != STATUS_OK || path_of(parent, directory, "..", err) != STATUS_OK)
        return err->status;
    return access(parent, R_OK) == 0 ? disk_sync_directory(parent, err) : STATUS_OK;
}

/* ---- init ---- */

int ctl_pki_init(const struct ctl *ctl)
{
    const char *directory = ctl->operands[0];
    int64_t days, now_s = (int64_t)time(NULL);
    struct pki_request request = { .name = ctl->name != NULL ? ctl->name : "coord" };
    char certificate[PATH_MAX_BYTES], key[PATH_MAX_BYTES];
    struct error err = ERROR_NONE;

    if (take_days(ctl, DAYS_AUTHORITY, &days) != CTL_OK)
        return CTL_USAGE;
    request.not_before_s = now_s - SLACK_S;
    request.not_after_s = now_s + days * DAY_S;
    if (mkdir(directory, 0700) != 0 && errno != EEXIST)
        return ctl_fail(ctl, STATUS_FAILED, NULL, "%s: %s", directory, strerror(errno));
    if (path_of(certificate, directory, "authority.crt", &err) != STATUS_OK ||
        path_of(key, directory, "authority.key", &err) != STATUS_OK ||
        pki_make_authority(&request, certificate, key, &err) != STATUS_OK ||
        sync_with_parent(directory, &err) != STATUS_OK)
        return ctl_fail(ctl, err.status, NULL, "%s", err.text);
    return say_made(
        ctl, certificate, key,
        "next: one certificate for each node (coordctl pki node) and each person (coordctl pki client).\n"
        "authority.key signs whoever may join or command the cluster: keep it off the nodes, and a copy of it safe.\n");
}

/* ---- node, server and client ---- */

/* The authority's certificate is copied into each certificate's directory: the recipient needs both. */
static enum status copy_authority(const char *from, const char *to, struct error *err)
{
    static char bytes[AUTHORITY_MAX_BYTES];
    FILE *in = fopen(from, "re"), *out = NULL;
    size_t length = in != NULL ? fread(bytes, 1, sizeof bytes, in) : 0;
    enum status status = STATUS_OK;

    if (in == NULL || ferror(in) != 0)
        status = error_set(err, STATUS_FAILED, "%s: %s", from, strerror(errno));
    else if (length == sizeof bytes)
        status = error_set(err, STATUS_INVALID, "%s: longer than %d bytes", from, AUTHORITY_MAX_BYTES - 1);
    else if ((out = fopen(to, "wxe")) == NULL || fwrite(bytes, 1, length, out) != length || fflush(out) != 0 ||
             fsync(fileno(out)) != 0)
        status = error_set(err, STATUS_FAILED, "%s: %s", to, strerror(errno));
    if (in != NULL)
        (void)fclose(in);
    if (out != NULL && fclose(out) != 0 && status == STATUS_OK)
        status = error_set(err, STATUS_FAILED, "%s: %s", to, strerror(errno));
    return status;
}

struct places {
    char authority[PATH_MAX_BYTES], authority_key[PATH_MAX_BYTES];
    char directory[PATH_MAX_BYTES], certificate[PATH_MAX_BYTES], key[PATH_MAX_BYTES], authority_copy[PATH_MAX_BYTES];
};

static enum status find_places(struct places *p, const char *directory, const char *name, const char *file,
                               struct error *err)
{
    char certificate[16], key[16];

    text_set(certificate, sizeof certificate, "%s.crt", file);
    text_set(key, sizeof key, "%s.key", file);
    if (path_of(p->authority, directory, "authority.crt", err) != STATUS_OK ||
        path_of(p->authority_key, directory, "authority.key", err) != STATUS_OK ||
        path_of(p->directory, directory, name, err) != STATUS_OK ||
        path_of(p->certificate, p->directory, certificate, err) != STATUS_OK ||
        path_of(p->key, p->directory, key, err) != STATUS_OK ||
        path_of(p->authority_copy, p->directory, "authority.crt", err) != STATUS_OK)
        return err->status;
    return STATUS_OK;
}

static enum status issue_into(const struct places *p, const struct pki_request *request, struct error *err)
{
    if (mkdir(p->directory, 0700) != 0) {
        if (errno == EEXIST)
            return error_set(err, STATUS_REFUSED, "%s is there already and is not touched: move it away first",
                             p->directory);
        return error_set(err, errno == ENOENT ? STATUS_NOT_FOUND : STATUS_FAILED, "%s: %s", p->directory,
                         strerror(errno));
    }
    if (pki_issue(p->authority, p->authority_key, request, p->certificate, p->key, err) == STATUS_OK) {
        if (copy_authority(p->authority, p->authority_copy, err) == STATUS_OK &&
            sync_with_parent(p->directory, err) == STATUS_OK)
            return STATUS_OK;
        (void)unlink(p->authority_copy);
        (void)unlink(p->certificate);
        (void)unlink(p->key);
    }
    (void)rmdir(p->directory);
    return err->status;
}

static int issue(const struct ctl *ctl, const struct issue *issue, const char *next)
{
    int64_t now_s = (int64_t)time(NULL);
    struct pki_request request = { .name = ctl->operands[1],
                                   .uri = issue->uri[0] != '\0' ? issue->uri : NULL,
                                   .hosts = issue->hosts,
                                   .host_count = issue->host_count,
                                   .serves = issue->serves,
                                   .not_before_s = now_s - SLACK_S,
                                   .not_after_s = now_s + issue->days * DAY_S };
    struct places places;
    struct pki_facts made;
    struct error err = ERROR_NONE;

    if (find_places(&places, ctl->operands[0], ctl->operands[1], ctl->sub, &err) != STATUS_OK ||
        issue_into(&places, &request, &err) != STATUS_OK)
        return ctl_fail(ctl, err.status,
                        err.status == STATUS_NOT_FOUND ? "coordctl pki init DIR makes the authority" : NULL, "%s",
                        err.text);
    if (issue->days < DAYS_MAX && pki_read(places.certificate, &made, &err) == STATUS_OK &&
        made.not_after_s + DAY_S <= request.not_after_s)
        (void)fprintf(ctl->err,
                      "coordctl: this certificate ends with its authority, before %" PRId64
                      " days are over. Replace the authority by then (docs/certificates.md)\n",
                      issue->days);
    return say_made(ctl, places.certificate, places.key, next);
}

/* --address, taken apart at the commas. */
static int take_hosts(const struct ctl *ctl, struct issue *in)
{
    char *rest = in->host_text, *host;

    if (ctl->address == NULL)
        return CTL_OK;
    if (strlen(ctl->address) >= sizeof in->host_text)
        return ctl_usage(ctl, "--address: longer than %zu bytes", sizeof in->host_text - 1);
    text_set(in->host_text, sizeof in->host_text, "%s", ctl->address);
    while (in->host_text[0] != '\0' && (host = strsep(&rest, ",")) != NULL) {
        if (in->host_count == HOSTS_MAX)
            return ctl_usage(ctl, "--address: at most %d", HOSTS_MAX);
        in->hosts[in->host_count++] = host;
    }
    return CTL_OK;
}

static int node(const struct ctl *ctl)
{
    static const char next[] = "next: copy this directory to the node's host as /etc/coord/tls, owned by coordd's "
                               "account, and put into its node file:\n"
                               "  tls:\n"
                               "    certificate: /etc/coord/tls/node.crt\n"
                               "    key: /etc/coord/tls/node.key\n"
                               "    authority: /etc/coord/tls/authority.crt\n";
    struct issue in = { .serves = true };
    int64_t id;

    if (ctl->id == NULL || !whole_number(ctl->id, INT32_MAX, &id))
        return ctl_usage(ctl, "pki node: --id ID, the node's `id` in the list `cluster` of the node files");
    if (take_days(ctl, DAYS_NODE, &in.days) != CTL_OK || take_hosts(ctl, &in) != CTL_OK)
        return CTL_USAGE;
    text_set(in.uri, sizeof in.uri, "coord:node:%" PRId64, id);
    return issue(ctl, &in, next);
}

/* For PostgreSQL: the certificate proves the address to the nodes, and gives no identity in the cluster. */
static int server(const struct ctl *ctl)
{
    static const char next[] = "next: copy server.crt and server.key to the database's host, named as below and owned "
                               "by postgres, and put into "
                               "postgresql.conf:\n"
                               "  ssl = on\n"
                               "  ssl_cert_file = '/etc/postgresql/15/main/coord.crt'\n"
                               "  ssl_key_file = '/etc/postgresql/15/main/coord.key'\n";
    struct issue in = { .serves = true };

    if (ctl->address == NULL || ctl->address[0] == '\0')
        return ctl_usage(ctl, "pki server: --address ADDRESS, as `postgres.host` has it in the services file");
    if (take_days(ctl, DAYS_SERVER, &in.days) != CTL_OK || take_hosts(ctl, &in) != CTL_OK)
        return CTL_USAGE;
    return issue(ctl, &in, next);
}

static int client(const struct ctl *ctl)
{
    struct issue in = { .serves = false };

    if (ctl->role == NULL || (strcmp(ctl->role, "operator") != 0 && strcmp(ctl->role, "viewer") != 0))
        return ctl_usage(ctl, "pki client: --role operator (may change things) or --role viewer (may look)");
    if (take_days(ctl, DAYS_CLIENT, &in.days) != CTL_OK)
        return CTL_USAGE;
    text_set(in.uri, sizeof in.uri, "coord:%s:%s", ctl->role, ctl->operands[1]);
    return issue(ctl, &in, "next: give this directory to its holder, over a secure channel.\n");
}

int ctl_pki_issue(const struct ctl *ctl)
{
    if (!is_holder_name(ctl->operands[1]))
        return ctl_usage(ctl, "pki %s: '%s' is no name: letters, digits, '-', '.', '_', '@', at most %d of them",
                         ctl->sub, ctl->operands[1], NAME_MAX_BYTES - 1);
    return text_equal(ctl->sub, "node") ? node(ctl) : text_equal(ctl->sub, "server") ? server(ctl) : client(ctl);
}

/* ---- show ---- */

/* Why a node would refuse the certificate; NULL: it would not. */
static const char *objection(const struct pki_facts *facts, int64_t now_s)
{
    struct tls_identity identity;

    if (facts->not_after_s <= now_s)
        return "it has expired";
    if (facts->not_before_s > now_s)
        return "it is not valid yet";
    if (facts->uri_count > 1)
        return "it names more than one identity";
    if (!facts->authority && !tls_identity_parse(facts->uri, strlen(facts->uri), &identity))
        return "it names no identity (a URI coord:node:ID, coord:operator:NAME or coord:viewer:NAME): good for "
               "PostgreSQL alone";
    return NULL;
}

static void print_facts(const struct ctl *ctl, const char *path, const struct pki_facts *facts, int64_t now_s)
{
    const char *wrong = objection(facts, now_s);

    ctl_print_clean(ctl->out, path);
    ctl_print(ctl, "\n  identity    %s\n  name        %s, issued by %s\n  valid       %.16s UTC to %.16s UTC",
              facts->authority        ? "an authority"
              : facts->uri[0] != '\0' ? facts->uri
                                      : "none",
              facts->name, facts->issuer, ctl_utc(facts->not_before_s * 1000, true).text,
              ctl_utc(facts->not_after_s * 1000, true).text);
    if (facts->not_after_s > now_s)
        ctl_print(ctl, ", %" PRId64 " days left", (facts->not_after_s - now_s) / DAY_S);
    if (facts->hosts[0] != '\0')
        ctl_print(ctl, "\n  addresses   %s", facts->hosts);
    ctl_print(ctl, "\n  serial      %s\n  sha256      %s\n", facts->serial, facts->fingerprint);
    if (wrong != NULL)
        ctl_print(ctl, "  %srefused:%s    %s\n", ctl_color_on(ctl, CTL_RED), ctl_color_off(ctl), wrong);
}

/* Every certificate: an old authority that is left in a file is still trusted. False: one would be refused. */
static bool show_file(const struct ctl *ctl, const char *path, int64_t now_s, struct json_t *list)
{
    struct error err = ERROR_NONE;
    struct pki_facts facts;
    struct json_t *o;
    unsigned place = 0;
    bool good = true;

    for (; pki_read_at(path, place, &facts, &err) == STATUS_OK; place++) {
        o = facts_json(path, &facts);
        json_put_text(o, "refused", objection(&facts, now_s));
        json_append(list, o);
        good = good && objection(&facts, now_s) == NULL;
        if (!ctl->json)
            print_facts(ctl, path, &facts, now_s);
    }
    if (place > 0 && err.status == STATUS_NOT_FOUND)
        return good;
    o = json_make_object();
    json_put_text(o, "file", path);
    json_put_text(o, "refused", err.text);
    json_append(list, o);
    if (!ctl->json)
        (void)ctl_fail(ctl, err.status, NULL, "%s", err.text);
    return false;
}

int ctl_pki_show(const struct ctl *ctl)
{
    struct json_t *body = json_make_object(), *list = json_make_array();
    int64_t now_s = (int64_t)time(NULL);
    int exit_code = CTL_OK;

    for (size_t i = 0; i < ctl->operand_count; i++)
        if (!show_file(ctl, ctl->operands[i], now_s, list))
            exit_code = CTL_FAILED;
    json_put(body, "certificates", list);
    if (ctl->json)
        ctl_print_json(ctl, body);
    json_free(body);
    return exit_code;
}
