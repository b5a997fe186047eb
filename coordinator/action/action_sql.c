/* sql: runs one statement at the new primary, for example to replace the old site's name in the data, or to verify the data. The login is in the host's own file. */
#include <inttypes.h>
#include <string.h>

#include "action/action.h"
#include "base/text.h"
#include "io/clock.h"

#define CONNECT_TIMEOUT_MS 5000u
#define AT_A_PRIMARY " target_session_attrs=primary" /* libpq uses the last of a repeated keyword */
#define AT_A_STANDBY " target_session_attrs=prefer-standby"
/* Without this the server goes on with the statement of an attempt that has ended, and commits it at any later time. */
#define ENDS_WITH_US "-c client_connection_check_interval=100"

struct sql_keys {
    char login[NAME_MAX_BYTES];
    char statement[400];
    char expect[60];
};

static const struct field fields[] = {
    FIELD(sql_keys, login, "login", TEXT, .required = true, .shape = &shape_key, .example = "app-database",
          .hint = "where it is stands in the file of each node of the service's sites, under secrets: - { name: "
                  "app-database, from: \"file:/PATH\" }; here write login: app-database",
          .help = "The name of the secret that the nodes of the service's sites list under `secrets`. Its file holds "
                  "one line, the libpq connection string for that host's own server: `host=/run/postgresql dbname=app "
                  "user=NAME password=...`. Whoever may apply this file can run any statement as that role: give it "
                  "only the rights that the step needs."),
    FIELD(sql_keys, statement, "statement", TEXT, .required = true, .example = "SELECT count(*) FROM public.users",
          .help =
              "One statement, whose answer has at most 32 rows, 24 columns and 16 KiB: a larger one fails the attempt, "
              "even after the commit. It runs with the search path of its role. It must "
              "tolerate being run twice: `current_setting('coord.operation')` gives the number of the operation, "
              "and `coord.epoch`, `coord.service` and `coord.site` are set too. The statement is stored in the "
              "log, so it must hold no secret."),
    FIELD(sql_keys, expect, "expect", TEXT,
          .help = "What the first column of the first row must be, as psql shows it. Left out: any answer will do."),
};
static const struct record record = RECORD("sql", fields);

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    (void)here;
    return allowed_secret(allowed, ((const struct sql_keys *)with)->login, NULL, lack) != NULL;
}

static void on_answer(struct attempt *a, const struct pg_result *result, const struct error *err)
{
    const struct sql_keys *keys = a->with;
    const char *found = "no row";

    if (err == NULL && result->row_count > 0 && result->column_count > 0)
        found = result->cells[0][0] != NULL ? result->cells[0][0] : "null";
    if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else if (keys->expect[0] != '\0' && !text_equal(found, keys->expect))
        step_end_failed(a, "expected %s, found %s", keys->expect, found);
    else
        step_end_ok(a, "%s%sdone after %" PRId64 " ms", keys->expect, keys->expect[0] != '\0' ? " as expected, " : "",
                    (clock_now_us() - a->t0_us) / 1000);
}

/* A login that was copied from the primary's host works until that site is lost. */
static bool checks_for_standby(const struct attempt *a)
{
    return a->checks && a->settled && !step_is_isolated(a) && !text_equal(a->site_name, a->primary_name);
}

/* libpq's error is not passed on: it may quote the line, and a line that is no login may be some other secret. */
static enum status login_read(const struct attempt *a, char *out, size_t capacity_bytes, struct error *err)
{
    const struct sql_keys *keys = a->with;
    char where[200];
    struct error unsaid = ERROR_NONE;

    text_set(where, sizeof where, "%s", !a->checks ? AT_A_PRIMARY : checks_for_standby(a) ? AT_A_STANDBY : "");
    if (step_is_isolated(a)) /* whichever server the login names */
        text_add(where, sizeof where, " hostaddr='' host=%s/run port=5432", a->local->drill_dir);
    if (step_secret(a->env->allowed, keys->login, NULL, out, capacity_bytes - strlen(where), err) != STATUS_OK)
        return err->status;
    if (pg_conninfo_check(out, &unsaid) != STATUS_OK)
        return error_set(err, STATUS_INVALID,
                         "secret %s: expected one line like host=/run/postgresql dbname=app user=NAME password=...; "
                         "host is a directory or a numeric address",
                         keys->login);
    text_add(out, capacity_bytes, "%s", where);
    return STATUS_OK;
}

static void begin(struct attempt *a)
{
    struct sql_keys *keys = a->with; /* the attempt's own copy */
    char login[PG_CONNINFO_MAX], options[320];
    struct error err = ERROR_NONE;
    uint32_t left_ms = step_left_ms(a);

    if (step_is_isolated(a) && !step_has_drill_dir(a))
        return;
    if (login_read(a, login, sizeof login, &err) != STATUS_OK) {
        explicit_bzero(login, sizeof login);
        step_end_failed(a, "%s", err.text);
        return;
    }
    if (checks_for_standby(a))
        *keys = (struct sql_keys){ .statement = "SELECT CASE WHEN NOT (" PG_IS_DIRECT_SQL ") THEN 'a pooler' WHEN "
                                                "pg_catalog.pg_is_in_recovery() THEN 'a standby' ELSE 'a primary' END",
                                   .expect = "a standby" };
    else if (a->checks) /* only test the login, which works at a standby too */
        *keys = (struct sql_keys){ .statement = "SELECT CASE WHEN " PG_IS_DIRECT_SQL
                                                " THEN 'PostgreSQL itself' ELSE 'a pooler' END",
                                   .expect = "PostgreSQL itself" };
    text_set(options, sizeof options,
             ENDS_WITH_US " -c client_encoding=UTF8 -c coord.operation=%" PRIu64 " -c coord.epoch=%" PRIu64
                          " -c coord.service=%s -c coord.site=%s",
             a->operation, a->epoch, a->config.name, a->site_name);
    step_query(a, login, a->checks ? NULL : options, left_ms < CONNECT_TIMEOUT_MS ? left_ms : CONNECT_TIMEOUT_MS,
               keys->statement, on_answer);
    explicit_bzero(login, sizeof login);
}

/* The text is shown on one line, where a comment would swallow the statement's later lines, and with them its WHERE. */
static void by_hand(const void *with, const char *site, char *out, size_t capacity_bytes)
{
    const struct sql_keys *keys = with;
    const char *comment = strstr(keys->statement, "--");

    text_set(out, capacity_bytes, "in psql at %s, with the login %s", site, keys->login);
    if (strstr(keys->statement, "'coord.") != NULL)
        text_add(out, capacity_bytes, ", after a SET of each coord.* that it reads");
    if (keys->expect[0] != '\0')
        text_add(out, capacity_bytes, ", expecting %s", keys->expect);
    if (comment != NULL && comment[strcspn(comment, "\r\n")] != '\0')
        text_add(out, capacity_bytes, ": the step's statement, with its line ends (coordctl config prints it)");
    else
        text_add(out, capacity_bytes, ": %s", keys->statement);
}

const struct action action_sql = {
    .with = &record,
    .with_bytes = sizeof(struct sql_keys),
    .help = "Runs a statement at the new primary, and can compare the answer with an expected value.",
    .needs_primary = true,
    .ready = ready,
    .check = begin,
    .by_hand = by_hand,
    .begin = begin,
};
