/* A trial, happy path: resolve the host -> build the login -> connect -> ask for the role -> close -> done. After a failure `err` is set, and only closing follows. */
#include "probe/place.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "io/address.h"
#include "io/clock.h"
#include "io/pg.h"
#include "io/secret.h"

#define CONNECT_TIMEOUT_MS 3000
#define ALL_ADDRESSES_MS 5000 /* a firewall may drop what goes to the first */

struct place_trial {
    const struct prober_config *config;
    struct site_config place;
    bool leads;
    struct resolve *resolving;
    struct resolve_result found;
    size_t tried;                   /* so many of those addresses */
    char address[ADDRESS_TEXT_MAX]; /* the last of them */
    int64_t begun_us;               /* of the first login */
    struct pg *pg;                  /* NULL until the addresses are known */
    struct error err;
    place_tried done;
    void *ctx;
};

static enum status password_read(const struct prober_config *config, const struct site_config *place, char *out,
                                 size_t capacity_bytes, struct error *err)
{
    struct allowed_lack lack;
    const char *from = allowed_secret(config->allowed, place->password, place->host, &lack);

    if (from == NULL)
        return error_set(err, STATUS_REFUSED, "%s: %s", lack.what, lack.fix);
    return secret_read(from, out, capacity_bytes, err);
}

enum status place_login(const struct prober_config *config, const struct site_config *place, const char *address,
                        char *out, struct error *err)
{
    char password[URL_MAX_BYTES] = "";
    enum status status = STATUS_OK;

    if (place->password[0] != '\0')
        status = password_read(config, place, password, sizeof password, err);
    if (status == STATUS_OK)
        status = pg_conninfo_format(out, PG_CONNINFO_MAX,
                                    &(struct pg_login){ .host = place->host,
                                                        .address = address,
                                                        .port = place->port,
                                                        .user = place->user,
                                                        .dbname = place->dbname,
                                                        .password = password,
                                                        .authority = config->postgres_authority,
                                                        .in_clear = place->tls == POSTGRES_TLS_OFF },
                                    err);
    explicit_bzero(password, sizeof password);
    return status;
}

static void trial_end(void *ctx)
{
    struct place_trial *t = ctx;

    t->done(t->ctx, error_or_null(&t->err));
    free(t);
}

static void on_role(void *ctx, const struct pg_result *result, const struct error *err)
{
    struct place_trial *t = ctx;

    if (err != NULL)
        t->err = *err;
    else if (result->row_count != 1 || result->cells[0][0] == NULL)
        (void)error_set(&t->err, STATUS_REFUSED, "a pooler answers there: name the port of PostgreSQL itself");
    else if (t->leads && result->cells[0][0][0] == 't')
        (void)error_set(&t->err, STATUS_REFUSED, "the server is in hot standby mode");
    if (t->err.status != STATUS_OK && t->found.address_count > 1)
        (void)error_wrap(&t->err, "%s, address %zu of %zu", t->address, t->tried, t->found.address_count);
    pg_destroy(t->pg, trial_end, t);
}

static void try_next_address(struct place_trial *t);

/* target_session_attrs cannot tell the role: a primary without a lease poses as a standby (docs/lease_guard.md). */
static void on_connected(void *ctx, const char *sqlstate, const struct error *err)
{
    struct place_trial *t = ctx;
    bool turned_away = err != NULL && (err->status == STATUS_UNREACHABLE || err->status == STATUS_REFUSED ||
                                       err->status == STATUS_TIMED_OUT);

    (void)sqlstate;
    if (turned_away && t->tried < t->found.address_count && clock_left_ms(t->begun_us, ALL_ADDRESSES_MS) > 0)
        try_next_address(t); /* the server may listen at only one of them, or pg_hba.conf know only one */
    else if (err == NULL)
        pg_query_begin(t->pg, "SELECT pg_catalog.pg_is_in_recovery() WHERE " PG_IS_DIRECT_SQL, NULL, 0,
                       CONNECT_TIMEOUT_MS, on_role, t);
    else
        on_role(t, NULL, err);
}

static void try_next_address(struct place_trial *t)
{
    uint32_t left_ms = (uint32_t)clock_left_ms(t->begun_us, ALL_ADDRESSES_MS);
    char conninfo[PG_CONNINFO_MAX];

    (void)address_text(&t->found.addresses[t->tried++], false, t->address, sizeof t->address);
    if (place_login(t->config, &t->place, t->address, conninfo, &t->err) == STATUS_OK)
        pg_connect_begin(t->pg, conninfo, NULL, left_ms < CONNECT_TIMEOUT_MS ? left_ms : CONNECT_TIMEOUT_MS,
                         on_connected, t);
    else
        pg_destroy(t->pg, trial_end, t);
    explicit_bzero(conninfo, sizeof conninfo);
}

static void on_resolved(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct place_trial *t = ctx;

    t->resolving = NULL;
    if (err != NULL) {
        t->err = *err;
        trial_end(t);
        return;
    }
    t->found = *result;
    t->begun_us = clock_now_us();
    t->pg = pg_create(t->config->loop);
    try_next_address(t);
}

struct place_trial *place_try(const struct prober_config *config, const struct site_config *place, bool leads,
                              place_tried done, void *ctx)
{
    struct place_trial *t = memory_zeroed(sizeof *t);

    t->config = config;
    t->place = *place;
    t->leads = leads;
    t->done = done;
    t->ctx = ctx;
    t->resolving = resolve_begin(config->resolver, t->place.host, SIGHT_RESOLVE_MS, on_resolved, t);
    return t;
}

void place_try_cancel(struct place_trial *t)
{
    if (t->resolving != NULL)
        resolve_cancel(t->resolving); /* on_resolved continues */
    else if (t->pg != NULL)
        pg_cancel(t->pg); /* on_connected does */
}
