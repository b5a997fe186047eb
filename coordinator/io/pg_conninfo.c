#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"
#include "io/pg_internal.h"

#define REQUIRE_AUTH_VERSION 160000 /* from here on libpq can refuse to be asked for a password in the clear */

static bool is_address(const char *text)
{
    unsigned char binary[sizeof(struct in6_addr)];

    return inet_pton(AF_INET, text, binary) == 1 || inet_pton(AF_INET6, text, binary) == 1;
}

static void keyword_add(struct pg_keywords *k, const char *keyword, const char *value)
{
    ASSERT(k->count < PG_KEYWORDS_MAX);
    k->keywords[k->count] = keyword;
    k->values[k->count] = value;
    k->count++;
}

static const char *value_of(const PQconninfoOption *options, const char *keyword)
{
    for (const PQconninfoOption *o = options; o->keyword != NULL; o++)
        if (strcmp(o->keyword, keyword) == 0 && o->val != NULL && o->val[0] != '\0')
            return o->val;
    return NULL;
}

/* The address that libpq connects to, or a directory. */
static const char *address_of(const PQconninfoOption *options)
{
    const char *hostaddr = value_of(options, "hostaddr");

    return hostaddr != NULL ? hostaddr : value_of(options, "host");
}

static bool is_local(const char *address)
{
    struct in_addr four;
    struct in6_addr six;

    if (inet_pton(AF_INET, address, &four) == 1)
        return ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET;
    return address[0] == '/' || (inet_pton(AF_INET6, address, &six) == 1 && IN6_IS_ADDR_LOOPBACK(&six));
}

/* libpq looks names up with getaddrinfo, also in its asynchronous calls: only addresses and directories may reach it. */
static enum status hosts_check(const PQconninfoOption *options, struct error *err)
{
    const char *host = value_of(options, "host");
    const char *hostaddr = value_of(options, "hostaddr");

    if (value_of(options, "service") != NULL)
        return error_set(err, STATUS_INVALID, "conninfo: `service` is not supported: write its settings out");
    if (value_of(options, "user") == NULL)
        return error_set(err, STATUS_INVALID, "conninfo: `user` is missing");
    if (hostaddr != NULL && !is_address(hostaddr))
        return error_set(err, STATUS_INVALID, "conninfo: hostaddr '%s' is no numeric address", hostaddr);
    if (hostaddr != NULL)
        return STATUS_OK;
    if (host == NULL)
        return error_set(err, STATUS_INVALID,
                         "conninfo: `host` is missing: the directory of the server's socket, or a numeric address");
    if (host[0] != '/' && !is_address(host))
        return error_set(
            err, STATUS_INVALID,
            "conninfo: host '%s' is a name: write the directory of the server's socket, or a numeric address", host);
    return STATUS_OK;
}

/* The server reads options in order, and the last value of a setting wins. */
static enum status options_join(struct pg_keywords *k, const char *own, struct error *err)
{
    const char *given = value_of(k->parsed, "options");
    int length = snprintf(k->options, sizeof k->options, "%s %s", given != NULL ? given : "",
                          own != NULL ? own : PG_OWN_OPTIONS);

    if (length < 0 || (size_t)length >= sizeof k->options)
        return error_set(err, STATUS_INVALID, "conninfo: `options` is longer than %d bytes", PG_CONNINFO_MAX);
    keyword_add(k, "options", k->options);
    return STATUS_OK;
}

/* With libpq's default sslmode a server can decline TLS, and libpq gives the password to any server that asks. */
static void tls_add(struct pg_keywords *k)
{
    bool local = is_local(address_of(k->parsed));
    const char *mode = value_of(k->parsed, "sslmode");

    if (mode == NULL) {
        mode = local ? "disable" : "verify-full";
        keyword_add(k, "sslmode", mode);
    }
    if (local || strcmp(mode, "require") == 0 || strncmp(mode, "verify-", 7) == 0)
        return;
    if (PQlibVersion() >= REQUIRE_AUTH_VERSION)
        keyword_add(k, "require_auth", "!password");
    else
        k->overheard = true;
}

/* By default libpq looks for these files in the account's home. They may be meant for something else, and the home is often on the database's volume,
 * which may hang. */
static void files_add(struct pg_keywords *k)
{
    static const char none[] = "/dev/null/none";

    if (value_of(k->parsed, "passfile") == NULL)
        keyword_add(k, "passfile", none);
    if (value_of(k->parsed, "sslcert") == NULL)
        keyword_add(k, "sslcert", none);
    if (value_of(k->parsed, "sslcrl") == NULL &&
        value_of(k->parsed, "sslcrldir") == NULL) /* a missing file would switch that folder off */
        keyword_add(k, "sslcrl", none);
}

/* libpq's message may quote part of the string, and with it a password. So only an unknown keyword is repeated. */
static enum status parse_failed(const char *message, struct error *err)
{
    static const char unknown[] = "invalid connection option \"";
    const size_t skip = sizeof unknown - 1;

    if (message != NULL && strncmp(message, unknown, skip) == 0)
        return error_set(err, STATUS_INVALID, "conninfo: libpq knows no keyword '%.*s'",
                         (int)strcspn(message + skip, "\""), message + skip);
    return error_set(err, STATUS_INVALID,
                     "conninfo: expected libpq's keywords: \"host=/run/postgresql port=5432 user=coord\"");
}

/* After an empty value, or a comma in place of a blank, libpq takes the password for a part of the user's name, and the server's error quotes that name. */
static enum status values_check(const PQconninfoOption *parsed, struct error *err)
{
    for (const PQconninfoOption *o = parsed; o->keyword != NULL; o++)
        if (o->val != NULL && !text_has_word("password sslpassword options", o->keyword) &&
            strstr(o->val, "password=") != NULL)
            return error_set(err, STATUS_INVALID,
                             "the value of %s runs into the password: give it a value, followed by a blank",
                             o->keyword);
    return STATUS_OK;
}

enum status pg_keywords_parse(struct pg_keywords *k, const char *conninfo, const char *options, struct error *err)
{
    char *message = NULL;
    const char *host;

    memset(k, 0, sizeof *k);
    if (strncmp(conninfo, "postgres", 8) != 0) /* a URI: nothing can be added to it */
        k->parsed = PQconninfoParse(conninfo, &message);
    if (k->parsed == NULL) {
        (void)parse_failed(message, err);
        PQfreemem(message);
        return err->status;
    }
    if (values_check(k->parsed, err) != STATUS_OK || hosts_check(k->parsed, err) != STATUS_OK ||
        options_join(k, options, err) != STATUS_OK) {
        pg_keywords_free(k);
        return err->status;
    }
    for (const PQconninfoOption *o = k->parsed; o->keyword != NULL && k->count < PG_KEYWORDS_MAX - 11; o++)
        if (o->val != NULL && o->val[0] != '\0' && !text_has_word("options client_encoding", o->keyword))
            keyword_add(k, o->keyword, o->val);
    host = value_of(k->parsed, "host");
    if (host != NULL && host[0] != '/' && value_of(k->parsed, "hostaddr") == NULL)
        keyword_add(k, "hostaddr", host);
    if (value_of(k->parsed, "gssencmode") == NULL)
        keyword_add(k, "gssencmode", "disable"); /* "prefer" would ask Kerberos, which blocks */
    tls_add(k);
    files_add(k);
    if (value_of(k->parsed, "application_name") == NULL)
        keyword_add(k, "application_name", "coordd");
    return STATUS_OK;
}

void pg_keywords_free(struct pg_keywords *k)
{
    PQconninfoFree(k->parsed);
    k->parsed = NULL;
    k->count = 0;
}

enum status pg_conninfo_check(const char *conninfo, struct error *err)
{
    struct pg_keywords keywords;
    enum status status = pg_keywords_parse(&keywords, conninfo, NULL, err);

    if (status == STATUS_OK)
        pg_keywords_free(&keywords);
    return status;
}

bool pg_conninfo_has_secret(const char *conninfo)
{
    PQconninfoOption *parsed = PQconninfoParse(conninfo, NULL);
    bool has = parsed != NULL && (value_of(parsed, "password") != NULL || value_of(parsed, "sslpassword") != NULL);

    PQconninfoFree(parsed);
    return has;
}

void pg_conninfo_paths(const char *conninfo, void (*each)(void *ctx, const char *path), void *ctx)
{
    PQconninfoOption *parsed = PQconninfoParse(conninfo, NULL);

    for (const PQconninfoOption *o = parsed; o != NULL && o->keyword != NULL; o++)
        if (o->val != NULL && o->val[0] == '/' &&
            text_has_word("host passfile sslcert sslkey sslrootcert sslcrl sslcrldir", o->keyword))
            each(ctx, o->val);
    PQconninfoFree(parsed);
}

bool pg_quote(char *out, size_t capacity_bytes, const char *value)
{
    size_t used;

    text_add(out, capacity_bytes, "'");
    used = strlen(out);
    for (; *value != '\0'; value++) {
        if (used + 4 > capacity_bytes)
            return false;
        if (*value == '\'' || *value == '\\')
            out[used++] = '\\';
        out[used++] = *value;
    }
    if (used + 2 > capacity_bytes)
        return false;
    out[used++] = '\'';
    out[used] = '\0';
    return true;
}

/* Appends keyword='value'; false when it does not fit. */
static bool part_add(char *out, size_t capacity_bytes, const char *keyword, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return true;
    text_add(out, capacity_bytes, "%s%s=", out[0] == '\0' ? "" : " ", keyword);
    return pg_quote(out, capacity_bytes, value);
}

enum status pg_conninfo_format(char *out, size_t capacity_bytes, const struct pg_login *login, struct error *err)
{
    char number[8] = "";

    ASSERT(capacity_bytes > 0);
    out[0] = '\0';
    if (login->port != 0)
        text_set(number, sizeof number, "%u", (unsigned)login->port);
    if (!part_add(out, capacity_bytes, "host", login->host) ||
        !part_add(out, capacity_bytes, "hostaddr", login->address) || !part_add(out, capacity_bytes, "port", number) ||
        !part_add(out, capacity_bytes, "user", login->user) ||
        !part_add(out, capacity_bytes, "dbname", login->dbname) ||
        !part_add(out, capacity_bytes, "password", login->password) ||
        !part_add(out, capacity_bytes, "sslrootcert", login->authority) ||
        !part_add(out, capacity_bytes, "sslmode", login->in_clear ? "disable" : NULL)) {
        out[0] = '\0';
        return error_set(err, STATUS_FULL, "conninfo is longer than %zu bytes", capacity_bytes - 1);
    }
    return STATUS_OK;
}

/* `list` separates by commas, as libpq does. */
static bool list_has(const char *list, const char *word)
{
    size_t length = strlen(word);

    for (const char *at = list; at != NULL; at = strchr(at, ','), at = at != NULL ? at + 1 : NULL)
        if (strncmp(at, word, length) == 0 && (at[length] == ',' || at[length] == '\0'))
            return true;
    return false;
}

/* libpq tries `address` first, and then looks the name up. So it needs no resolver now. It stops at a stranger that has got the address: docs/decisions/0063. */
static bool host_add(char *out, size_t capacity_bytes, const char *host, const char *address)
{
    char hosts[PG_CONNINFO_MAX], addresses[PG_CONNINFO_MAX];

    if (address == NULL)
        return part_add(out, capacity_bytes, "host", host);
    text_set(hosts, sizeof hosts, "%s,%s", host, host);
    text_set(addresses, sizeof addresses, "%s,", address);
    return part_add(out, capacity_bytes, "host", hosts) && part_add(out, capacity_bytes, "hostaddr", addresses);
}

/* Appends all settings but those that choose the server: a trial logs in at a standby, and a primary that waits for its partner poses as one.
 * They are written anew, since nothing can be added to a URI, or behind an empty value. */
static bool login_add(char *out, size_t capacity_bytes, const PQconninfoOption *parsed)
{
    for (const PQconninfoOption *o = parsed; o->keyword != NULL; o++)
        if (!text_has_word("host port target_session_attrs", o->keyword) &&
            !part_add(out, capacity_bytes, o->keyword, o->val))
            return false;
    return true;
}

static enum status follow(const PQconninfoOption *parsed, const char *host, const char *address, uint16_t port,
                          const char *authority, char *out, size_t capacity_bytes, struct error *err)
{
    const char *may = value_of(parsed, "host"), *mode = value_of(parsed, "sslmode");
    char number[8];

    if (may == NULL || value_of(parsed, "user") == NULL)
        return error_set(err, STATUS_INVALID,
                         "the connection string needs `host` (the servers that this one may follow) and `user`");
    if (value_of(parsed, "hostaddr") != NULL && strchr(may, ',') != NULL)
        return error_set(err, STATUS_INVALID, "`hostaddr` cannot go with several hosts: leave it out");
    if (mode != NULL && text_has_word("prefer allow", mode)) /* pg_basebackup -R writes the first */
        return error_set(
            err, STATUS_INVALID,
            "with sslmode=%s any server at that address could ask for the password, or be copied: leave it out", mode);
    if (host == NULL)
        return STATUS_OK;
    if (!list_has(may, host))
        return error_set(err, STATUS_REFUSED, "this host's file lets the server follow %s, and not %s",
                         TEXT_SHORT(may, 100), host);
    out[0] = '\0';
    text_set(number, sizeof number, "%u", (unsigned)port);
    if ((is_local(host) || part_add(out, capacity_bytes, "sslmode", "verify-full")) &&
        (is_local(host) || part_add(out, capacity_bytes, "sslrootcert", authority)) &&
        login_add(out, capacity_bytes, parsed) && /* the last one of a keyword counts */
        host_add(out, capacity_bytes, host, value_of(parsed, "hostaddr") == NULL ? address : NULL) &&
        part_add(out, capacity_bytes, "port", number))
        return STATUS_OK;
    return error_set(err, STATUS_FULL, "conninfo is longer than %zu bytes", capacity_bytes - 1);
}

enum status pg_conninfo_follow(const char *conninfo, const char *host, const char *address, uint16_t port,
                               const char *authority, char *out, size_t capacity_bytes, struct error *err)
{
    char *message = NULL;
    PQconninfoOption *parsed = PQconninfoParse(conninfo, &message);
    enum status status = parsed == NULL ? parse_failed(message, err) : values_check(parsed, err);

    if (status == STATUS_OK)
        status = follow(parsed, host, address, port, authority, out, capacity_bytes, err);
    PQfreemem(message);
    PQconninfoFree(parsed);
    return status;
}
