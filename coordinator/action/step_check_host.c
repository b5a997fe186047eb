/* check_host: passes if the node itself is in order (certificates, disk, programs, fence agents, keys), and its server accepts its login, lets it promote, and could be rewound.
 * A person runs a check after a change, so what the node has found out some minutes ago will not do. */
#include "action/rejoiner.h"
#include "action/steps.h"
#include "base/text.h"
#include "io/clock.h"
#include "postgres/promote.h"
#include "postgres/upkeep.h"

#define POLL_MS 100u
#define CHECKS_MS 6000u /* then the node's last results count */

static const char question[] =
    "SELECT CASE WHEN NOT " PROMOTE_RIGHTS_SQL " THEN 'the role of this node may not promote: "
    "correct user and dbname in conninfo, or repeat the GRANTs of setup.sql at the primary' "
    "WHEN current_setting('allow_alter_system', true) = 'off' "
    "THEN 'the server could not be promoted: set allow_alter_system = on, and reload it' "
    "WHEN current_setting('wal_log_hints') = 'off' AND current_setting('data_checksums') = 'off' "
    "THEN 'the server could not be rewound after a failover: set wal_log_hints = on, and restart it' "
    "WHEN current_setting('full_page_writes') = 'off' "
    "THEN 'no server could be rewound from this one: set full_page_writes = on' "
    "WHEN " UPKEEP_ARCHIVE_FAILS_SQL " THEN '" UPKEEP_ARCHIVE_FAILS "' "
    "WHEN NOT " UPKEEP_MAY_CHECKPOINT_SQL " THEN '" UPKEEP_NO_CHECKPOINT "' END";

static void pass(struct attempt *a)
{
    const bool *fresh = a->self;

    step_end_ok(a, "node %s is in order%s, and its server allows promotion and rewind", a->node_name,
                *fresh ? "" : " by its earlier checks");
}

static void on_tried(void *ctx, const struct child_result *result, const struct error *err)
{
    struct attempt *a = ctx;
    char reason[ERROR_TEXT_MAX];

    if (err == NULL && rejoiner_passes(result, service_config_needs_rejoin(&a->config))) {
        pass(a);
        return;
    }
    rejoiner_reason(result, reason, sizeof reason);
    step_end_failed(a, "its server could not follow the new primary: %s", err != NULL ? err->text : reason);
}

/* After the move that is checked, the old primary must follow the target. */
static void try_rejoin(struct attempt *a)
{
    const struct site_config *target = a->to != a->site ? service_config_site(&a->config, a->to) : NULL;
    struct child *trial = target != NULL ? a->env->rejoin_trial(a->env->ctx, a, target, on_tried) : NULL;
    const char *flaw = a->env->rejoin_flaw(a->env->ctx, a->service);

    if (trial != NULL) {
        step_waits(a, "the check that the server of %s could follow the new primary", a->site_name);
        step_await_child(a, trial);
    } else if (flaw[0] != '\0') {
        step_end_failed(a, "its server could not follow %s", flaw);
    } else {
        pass(a);
    }
}

static void on_answer(struct attempt *a, const struct pg_result *result, const struct error *err)
{
    if (result != NULL && err != NULL && text_equal(result->sqlstate, PG_NO_PRIVILEGE))
        step_end_failed(a, "%s; repeat the GRANTs of setup.sql at the primary", err->text);
    else if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else if (result->row_count != 1 || result->column_count != 1)
        step_end_failed(a, "PostgreSQL gave an answer of another shape than was asked for");
    else if (result->cells[0][0] != NULL)
        step_end_failed(a, "%s", result->cells[0][0]);
    else
        try_rejoin(a);
}

/* The checks of many services may be ahead of this one's. That is no finding, so their last results count then. */
static void await_checks(struct attempt *a)
{
    bool *fresh = a->self;
    char finding[DETAIL_MAX_BYTES];

    *fresh = a->env->checks_repeat(a->env->ctx, a->service, a->t0_us);
    if (!*fresh && clock_left_ms(a->t0_us, CHECKS_MS) > 0) {
        step_sleep(a, POLL_MS, await_checks);
        return;
    }
    a->env->host_finding(a->env->ctx, a->config.name, finding, sizeof finding);
    if (finding[0] != '\0')
        step_end_failed(a, "%s", finding);
    else if (step_has_local(a))
        step_query(a, a->local->conninfo, NULL, step_left_ms(a), question, on_answer);
}

void step_check_host(struct attempt *a)
{
    (void)step_self(a, sizeof(bool), NULL);
    step_waits(a, "the checks of node %s", a->node_name);
    await_checks(a);
}
