/* The signed reports that a node keeps beside its log: when one is written, what it is chained to, and which of them stay. */
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kept_fixture.h"

#include "daemon/kept_reports.h"
#include "io/disk_file.h"

struct place {
    struct kept_place at;
    struct kept_reports kept;
    unsigned made;
    int64_t quiet_ms; /* since the last entry */
    bool cut_off;
    bool unable;
};

static char *make(void *ctx, operation_id id, const char *previous, struct error *err)
{
    struct place *p = ctx;
    char text[200];

    p->made++;
    if (p->unable) {
        error_set(err, STATUS_FAILED, "the key cannot sign");
        return NULL;
    }
    text_set(text, sizeof text, "%" PRIu64 " after '%s'", id, previous);
    return strdup(text);
}

static const struct state *state_of(void *ctx)
{
    return &((struct place *)ctx)->at.core->state;
}

static void open_kept(struct place *p)
{
    p->kept = (struct kept_reports){
        .loop = &p->at.loop, .data_dir = p->at.data_dir, .make = make, .state = state_of, .ctx = p
    };
}

static int setup(void **state)
{
    struct place *p = calloc(1, sizeof *p);

    assert_non_null(p);
    kept_place_open(&p->at);
    open_kept(p);
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct place *p = *state;

    kept_place_close(&p->at);
    free(p);
    return 0;
}

AROUND_EACH_TEST(setup, teardown);

static void end_operation(struct place *p, operation_id id)
{
    struct state *s = &p->at.core->state;

    s->incidents[s->incident_count++ % INCIDENTS_MAX] = (struct operation){ .id = id, .ended_ms = s->now_ms };
}

/* Some beats, `ms` later. */
static void live(struct place *p, int64_t ms)
{
    p->at.core->state.now_ms += ms;
    for (unsigned i = 0; i <= INCIDENTS_MAX + (p->quiet_ms > 0 ? KEPT_REPORT_QUIET_BEATS : 0); i++) {
        kept_reports_follow(&p->kept, &p->at.core->state, !p->cut_off, p->at.core->state.now_ms + p->quiet_ms);
        uv_run(&p->at.loop, UV_RUN_DEFAULT);
    }
}

/* "": there is none. */
static const char *kept(const struct place *p, operation_id id)
{
    static char text[300];
    char path[120];
    size_t length = 0;
    struct error err = ERROR_NONE;

    text_set(path, sizeof path, "%s/node/reports/%" PRIu64 ".pem", p->at.data_dir, id);
    (void)disk_file_read(path, text, sizeof text - 1, &length, &err);
    text[length] = '\0';
    return text;
}

TEST_ON(a_report_is_kept_once_when_clients_have_followed, struct place *p)
{
    end_operation(p, 5);
    live(p, KEPT_REPORT_AFTER_MS - 1);
    assert_string_equal(kept(p, 5), "");
    live(p, 1);
    assert_string_equal(kept(p, 5), "5 after ''");
    live(p, KEPT_REPORT_AFTER_MS);
    assert_int_equal(p->made, 1);
}

/* After a failover that was aborted, no lease may be live, and then no entry moves the log's time. */
TEST_ON(a_report_is_kept_and_tried_again_while_the_log_stands_still, struct place *p)
{
    end_operation(p, 5);
    p->unable = true;
    p->quiet_ms = KEPT_REPORT_AFTER_MS;
    live(p, 0);
    assert_int_equal(p->made, 1);
    p->unable = false;
    p->quiet_ms += KEPT_REPORT_RETRY_MS;
    live(p, 0);
    assert_string_equal(kept(p, 5), "5 after ''");
}

TEST_ON(a_node_that_was_cut_off_keeps_no_report_before_it_has_caught_up, struct place *p)
{
    struct state *s = &p->at.core->state;

    end_operation(p, 5);
    p->quiet_ms = KEPT_REPORT_AFTER_MS;
    p->cut_off = true;
    live(p, 0);
    for (unsigned beat = 1; beat <= 3 * KEPT_REPORT_QUIET_BEATS; beat++) {
        s->applied_index += beat % (KEPT_REPORT_QUIET_BEATS / 2) == 0; /* old entries trickle in */
        kept_reports_follow(&p->kept, s, true, s->now_ms + p->quiet_ms);
        uv_run(&p->at.loop, UV_RUN_DEFAULT);
    }
    assert_int_equal(p->made, 0);
}

TEST_ON(each_holds_the_digest_of_the_one_before_also_after_a_restart, struct place *p)
{
    /* printf "5 after ''" | sha256sum */
    static const char second[] = "9 after '90bce8ca44b9667be4c0de46275c67139ea5aa5e13a681bef69fe9f04b1ba306'";
    char digest[SHA256_TEXT_BYTES], expected[200];

    end_operation(p, 5);
    live(p, KEPT_REPORT_AFTER_MS);
    open_kept(p);
    end_operation(p, 9);
    end_operation(p, 12);
    live(p, KEPT_REPORT_AFTER_MS);
    assert_string_equal(kept(p, 9), second);
    sha256_text(second, digest);
    text_set(expected, sizeof expected, "12 after '%s'", digest);
    assert_string_equal(kept(p, 12), expected);
    assert_int_equal(p->made, 3);
}

/* Its number is lower than those of the operations in it, and it is written after them. */
TEST_ON(a_drill_is_kept_and_the_chain_goes_on_from_it_after_a_restart, struct place *p)
{
    struct drill *d = &core_app(p->at.core)->drill;
    char digest[SHA256_TEXT_BYTES], expected[200];

    end_operation(p, 6);
    live(p, KEPT_REPORT_AFTER_MS);
    *d = (struct drill){ .id = 5, .phase = DRILL_PASSED, .ended_ms = p->at.core->state.now_ms };
    p->at.core->state.incidents[0].drill = d->id;
    live(p, KEPT_REPORT_AFTER_MS);
    assert_string_not_equal(kept(p, 5), "");
    sha256_text(kept(p, 5), digest);
    open_kept(p);
    end_operation(p, 9);
    live(p, KEPT_REPORT_AFTER_MS);
    text_set(expected, sizeof expected, "9 after '%s'", digest);
    assert_string_equal(kept(p, 9), expected);
}

TEST_ON(a_stopped_drill_is_kept_when_its_move_has_ended, struct place *p)
{
    struct service *svc = core_app(p->at.core);

    svc->drill = (struct drill){ .id = 5, .phase = DRILL_STOPPED, .ended_ms = p->at.core->state.now_ms };
    svc->operation = (struct operation){ .id = 6, .drill = 5, .state = OPERATION_PROMOTED };
    live(p, KEPT_REPORT_AFTER_MS);
    assert_string_equal(kept(p, 5), "");
    svc->operation = (struct operation){ 0 };
    live(p, KEPT_REPORT_AFTER_MS);
    assert_string_not_equal(kept(p, 5), "");
}

TEST_ON(a_drill_is_kept_when_the_site_of_its_clone_is_gone, struct place *p)
{
    struct drill *d = &core_app(p->at.core)->drill;

    *d = (struct drill){
        .id = 5, .phase = DRILL_FAILED, .away = B, .owes_teardown = true, .ended_ms = p->at.core->state.now_ms
    };
    live(p, KEPT_REPORT_AFTER_MS);
    assert_string_equal(kept(p, 5), "");
    d->away = C;
    live(p, KEPT_REPORT_AFTER_MS);
    assert_string_not_equal(kept(p, 5), "");
}

static void end_operations(struct place *p, operation_id first, operation_id last)
{
    for (operation_id id = first; id <= last; id++) {
        end_operation(p, id);
        if (id % INCIDENTS_MAX == 0 || id == last)
            live(p, KEPT_REPORT_AFTER_MS);
    }
}

TEST_ON(the_oldest_make_room, struct place *p)
{
    end_operations(p, 1, KEPT_REPORTS_MAX + 1);
    assert_string_equal(kept(p, 1), "");
    assert_string_not_equal(kept(p, 2), "");
    assert_string_not_equal(kept(p, KEPT_REPORTS_MAX + 1), "");
    open_kept(p);
    live(p, 0);
    assert_int_equal(p->kept.count, KEPT_REPORTS_MAX);
    assert_int_equal(p->kept.ids[0], 2);
}

TEST_ON(the_loss_of_a_site_with_many_services_leaves_a_report_of_each, struct place *p)
{
    struct state *s = &p->at.core->state;

    for (s->service_end = 0; s->service_end < SERVICES_MAX; s->service_end++) {
        struct service *svc = &s->services[s->service_end];

        svc->present = true;
        svc->operation = (struct operation){ .id = s->service_end + 1u, .ended_ms = ++s->now_ms };
        end_operation(p, svc->operation.id);
    }
    live(p, KEPT_REPORT_AFTER_MS); /* far fewer beats than reports */
    assert_int_equal(p->made, SERVICES_MAX);
    assert_string_not_equal(kept(p, 1), "");
    end_operations(p, SERVICES_MAX + 1, KEPT_REPORTS_MAX + 2);
    assert_string_equal(kept(p, 2), "");
    assert_int_equal(p->made, KEPT_REPORTS_MAX + 2); /* those that made room are not written again */
}

/* The service no longer has such an operation either, if on_leave has run since. */
TEST_ON(a_report_is_kept_early_before_the_incidents_forget_its_operation, struct place *p)
{
    for (operation_id id = 1; id <= 2 * INCIDENTS_MAX; id++) {
        end_operation(p, id);
        live(p, 1);
    }
    assert_string_equal(kept(p, 2 * INCIDENTS_MAX), "");
    live(p, KEPT_REPORT_AFTER_MS);
    assert_int_equal(p->made, 2 * INCIDENTS_MAX);
}

TEST_ON(a_drill_is_kept_once_though_the_incidents_have_forgotten_its_operations, struct place *p)
{
    struct service *svc = core_app(p->at.core);

    svc->drill = (struct drill){ .id = 1, .phase = DRILL_PASSED, .ended_ms = p->at.core->state.now_ms };
    svc->operation = (struct operation){ .id = 2, .drill = 1, .ended_ms = svc->drill.ended_ms };
    for (operation_id id = 3; id <= INCIDENTS_MAX + 3; id++)
        end_operation(p, id);
    live(p, KEPT_REPORT_AFTER_MS);
    live(p, 1);
    assert_string_not_equal(kept(p, 1), "");
    for (operation_id id = INCIDENTS_MAX + 4; id <= KEPT_REPORTS_MAX + INCIDENTS_MAX + 10; id++)
        end_operations(p, id, id);
    assert_string_equal(kept(p, 1), "");
    assert_string_equal(kept(p, 2), "");
    assert_int_equal(p->made, KEPT_REPORTS_MAX + INCIDENTS_MAX + 9); /* 3 was never seen */
}

TEST_ON(what_fails_is_tried_again_a_minute_later, struct place *p)
{
    p->unable = true;
    end_operation(p, 5);
    live(p, KEPT_REPORT_AFTER_MS);
    assert_int_equal(p->made, 1);
    assert_true(p->kept.failing);
    p->unable = false;
    live(p, KEPT_REPORT_RETRY_MS - 1);
    assert_int_equal(p->made, 1);
    live(p, 1);
    assert_string_equal(kept(p, 5), "5 after ''");
    assert_false(p->kept.failing);
}

/* Puts something unreadable at `name` below the node's folder, or the original back. Permissions would not stop root. */
static void set_unreadable(const struct place *p, const char *name, bool unreadable)
{
    char path[120], aside[130];

    text_set(path, sizeof path, "%s/node/%s", p->at.data_dir, name);
    text_set(aside, sizeof aside, "%s.aside", path);
    if (!unreadable) {
        assert_int_equal(remove(path), 0);
        assert_int_equal(rename(aside, path), 0);
        return;
    }
    assert_int_equal(rename(path, aside), 0);
    assert_int_equal(strstr(name, ".pem") != NULL ? mkdir(path, 0700) : symlink(path, path), 0);
}

static void restart_with_unreadable(struct place *p, const char *name, char digest[SHA256_TEXT_BYTES])
{
    end_operation(p, 5);
    live(p, KEPT_REPORT_AFTER_MS);
    sha256_text(kept(p, 5), digest);
    set_unreadable(p, name, true);
    open_kept(p);
    end_operation(p, 9);
    live(p, KEPT_REPORT_AFTER_MS);
}

TEST_ON(nothing_is_written_until_the_folder_can_be_read, struct place *p)
{
    char digest[SHA256_TEXT_BYTES];

    restart_with_unreadable(p, "reports", digest);
    live(p, KEPT_REPORT_RETRY_MS);
    set_unreadable(p, "reports", false);
    live(p, KEPT_REPORT_RETRY_MS);
    assert_non_null(strstr(kept(p, 9), digest));
    assert_int_equal(p->made, 2);
}

TEST_ON(a_report_that_cannot_be_looked_at_is_not_replaced, struct place *p)
{
    char path[120], target[4];

    end_operation(p, 5);
    live(p, KEPT_REPORT_AFTER_MS);
    text_set(path, sizeof path, "%s/node/reports/5.pem", p->at.data_dir);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink("5.pem", path), 0); /* stat fails, as after a read error */
    open_kept(p);
    live(p, KEPT_REPORT_RETRY_MS);
    live(p, KEPT_REPORT_RETRY_MS);
    assert_int_equal(p->made, 1);
    assert_true(readlink(path, target, sizeof target) > 0);
}

TEST_ON(a_read_error_that_passes_does_not_break_the_chain, struct place *p)
{
    char digest[SHA256_TEXT_BYTES];

    restart_with_unreadable(p, "reports/5.pem", digest);
    set_unreadable(p, "reports/5.pem", false);
    live(p, KEPT_REPORT_RETRY_MS);
    assert_non_null(strstr(kept(p, 9), digest));
}

TEST_ON(a_read_error_that_stays_begins_a_new_chain, struct place *p)
{
    char digest[SHA256_TEXT_BYTES];

    restart_with_unreadable(p, "reports/5.pem", digest);
    live(p, KEPT_REPORT_RETRY_MS);
    assert_string_equal(kept(p, 9), "9 after ''");
    set_unreadable(p, "reports/5.pem", false);
}

TEST_ON(a_drill_is_kept_at_once_when_the_next_one_has_begun, struct place *p)
{
    core_app(p->at.core)->earlier_drill =
        (struct drill){ .id = 5, .phase = DRILL_FAILED, .ended_ms = p->at.core->state.now_ms };
    live(p, 1);
    assert_string_equal(kept(p, 5), "5 after ''");
    live(p, KEPT_REPORT_AFTER_MS);
    assert_int_equal(p->made, 1);
}
