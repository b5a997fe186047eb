/* check_host: passes if the node itself is in order (certificates, disk, programs, fence agents, keys), and its server accepts its login, lets it promote, and could be rewound. */
#include "action/steps.h"
#include "base/text.h"
#include "postgres/promote.h"
#include "postgres/upkeep.h"

static const char question[] =
    "SELECT CASE WHEN NOT " PROMOTE_RIGHTS_SQL " THEN 'the role of this node may not promote: "
    "correct user and dbname in conninfo, or repeat the GRANTs of setup.sql at the primary' "
    "WHEN current_setting('allow_alter_system', true) = 'off' "
    "THEN 'the server could not be promoted: set allow_alter_system = on, and reload it' "
    "WHEN current_setting('wal_log_hints') = 'off' AND current_setting('data_checksums') = 'off' "
    "THEN 'the server could not be rewound after a failover: set wal_log_hints = on, and restart it' "
    "WHEN current_setting('full_page_writes') = 'off' "
    "THEN 'no server could be rewound from this one: set full_page_writes = on' "
    "WHEN " UPKEEP_ARCHIVE_FAILS_SQL " THEN '" UPKEEP_ARCHIVE_FAILS "' END";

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
        step_end_ok(a, "node %s is in order, and its server allows promotion and rewind", a->node_name);
}

void step_check_host(struct attempt *a)
{
    char finding[DETAIL_MAX_BYTES];

    a->env->host_finding(a->env->ctx, a->config.name, finding, sizeof finding);
    if (finding[0] != '\0')
        step_end_failed(a, "%s", finding);
    else if (a->env->rejoin_flaw(a->env->ctx, a->service)[0] != '\0')
        step_end_failed(a, "its server could not follow %s", a->env->rejoin_flaw(a->env->ctx, a->service));
    else if (step_has_local(a))
        step_query(a, a->local->conninfo, NULL, step_left_ms(a), question, on_answer);
}
