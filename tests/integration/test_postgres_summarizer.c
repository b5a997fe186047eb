/* A standby with summarize_wal and an archive: its promotion waits for the walsummarizer, which came with PostgreSQL 17. `tests/run versions` runs this. */
#include <signal.h>
#include <sys/stat.h>

#include "base/text.h"
#include "postgres/promote.h"
#include "tests/integration/session_rig.h"

static struct pg_server primary, standby;

static const char *flaw(void)
{
    char sql[5000];

    text_set(sql, sizeof sql, "DEALLOCATE ALL; SET ROLE coord_local; PREPARE flaw AS %s; EXECUTE flaw('')",
             promote_flaw_sql);
    return pg_server_sql(&standby, sql);
}

static void a_summarizer_that_fails_is_found(void)
{
    char summaries[200];

    text_set(summaries, sizeof summaries, "%s/pg_wal/summaries", standby.data_dir);
    assert_string_equal(flaw(), "");
    assert_int_equal(chmod(summaries, 0500), 0);
    (void)pg_server_sql(&primary, "CREATE TABLE summarized AS SELECT 1");
    (void)pg_server_sql(&primary, "CHECKPOINT");
    pg_server_await(&standby, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'walsummarizer'",
                    "WalSummarizerError");
    assert_says(flaw(), "its walsummarizer fails");
    assert_int_equal(chmod(summaries, 0700), 0);
}

/* The summarizer is stopped, so that the promotion waits for it however soon it would wake by itself. */
static void a_promotion_wakes_the_summarizer(void)
{
    struct session_request request = at(&standby);
    const char *pid = pg_server_sql(&standby, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walsummarizer'");
    pid_t summarizer = (pid_t)strtol(pid, NULL, 10);
    char reloaded[100];

    assert_true(summarizer > 0 && kill(summarizer, SIGSTOP) == 0);
    text_set(reloaded, sizeof reloaded, "SELECT pg_conf_load_time() > '%s'", pg_server_sql(&standby, "SELECT now()"));
    request.timeout_ms = 3000;
    (void)ends(promote_begin(request, 0), STATUS_UNKNOWN);
    assert_int_equal(kill(summarizer, SIGCONT), 0);
    assert_string_equal(pg_server_sql(&standby, reloaded), "t");
    assert_false(ends(promote_begin(at(&standby), 0), STATUS_OK).in_recovery);
}

TEST(the_summarizer_holds_no_promotion_up_unseen)
{
    /* With this interval the promotion has no other reason to reload. */
    pg_server_create(&primary, "primary",
                     "archive_mode = on\narchive_command = 'true'\nwal_retrieve_retry_interval = 100ms");
    if (strtol(pg_server_sql(&primary, "SHOW server_version_num"), NULL, 10) < 170000)
        skip();
    pg_server_configure(&primary, "summarize_wal = on"); /* for the copy */
    pg_server_create_standby(&standby, "standby", &primary);
    a_summarizer_that_fails_is_found();
    a_promotion_wakes_the_summarizer();
}

static int create(void **state)
{
    (void)state;
    return uv_loop_init(&loop);
}

AROUND_ALL_TESTS(create, loop_close);
