/* The states that a node keeps beside its log: written, read, and which of them stay. */
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "kept_fixture.h"

#include "daemon/kept_states.h"
#include "io/clock.h"

struct place {
    struct kept_place at;
    struct kept_states kept;
};

static int setup(void **state)
{
    struct place *p = calloc(1, sizeof *p);

    assert_non_null(p);
    kept_place_open(&p->at);
    p->kept = (struct kept_states){ .loop = &p->at.loop, .data_dir = p->at.data_dir };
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

static size_t kept_after(struct place *p, int64_t now_us)
{
    struct kept_list list;
    struct error err = ERROR_NONE;

    kept_states_follow(&p->kept, &p->at.core->state, now_us);
    uv_run(&p->at.loop, UV_RUN_DEFAULT);
    assert_false(p->kept.failing);
    assert_int_equal(kept_states_list(p->at.data_dir, &list, &err), STATUS_OK);
    return list.count;
}

TEST_ON(a_state_is_kept_when_something_that_counts_has_changed, struct place *p)
{
    struct state *read = calloc(1, sizeof *read);
    struct kept_list list;
    struct error err = ERROR_NONE;

    assert_int_equal(kept_after(p, 1), 0);
    assert_int_equal(kept_after(p, 1 + KEPT_AFTER_US), 1);
    p->at.core->state.applied_index++; /* every renewal is an entry */
    assert_int_equal(kept_after(p, 1 + 2 * KEPT_AFTER_US), 1);
    assert_int_equal(kept_states_list(p->at.data_dir, &list, &err), STATUS_OK);
    assert_int_equal(kept_state_read(p->at.data_dir, list.names[0], read, &err), STATUS_OK);
    assert_int_equal(read->epoch_counter, p->at.core->state.epoch_counter);
    assert_int_equal(read->applied_index, p->at.core->state.applied_index - 1);
    sleep(1); /* names are seconds */
    p->at.core->state.epoch_counter++;
    assert_int_equal(kept_after(p, 3 * KEPT_AFTER_US), 1);
    p->at.core->state.epoch_counter++; /* a move is under way */
    assert_int_equal(kept_after(p, 4 * KEPT_AFTER_US), 1);
    assert_int_equal(kept_after(p, 5 * KEPT_AFTER_US), 2);
    assert_int_equal(kept_state_read(p->at.data_dir, "20200101T000000Z", read, &err), STATUS_NOT_FOUND);
    assert_int_equal(kept_state_read(p->at.data_dir, "../identity", read, &err), STATUS_NOT_FOUND);
    free(read);
}

TEST_ON(the_end_of_an_outage_counts_and_so_does_its_closing_message, struct place *p)
{
    struct outage *outage = &core_app(p->at.core)->outage;

    assert_int_equal(kept_after(p, 1), 0);
    assert_int_equal(kept_after(p, 1 + KEPT_AFTER_US), 1);
    for (unsigned i = 1; i <= 2; i++) {
        sleep(1); /* names are seconds */
        outage->ended_ms = 5000;
        outage->told[0] = (struct told){ .notice = i == 1 ? NOTICE_BEGAN : NOTICE_RESOLVED, .at_ms = 6000 };
        assert_int_equal(kept_after(p, (2 * i) * KEPT_AFTER_US), i);
        assert_int_equal(kept_after(p, (2 * i + 1) * KEPT_AFTER_US), i + 1);
    }
    sleep(1);
    *outage = (struct outage){ .id = 2, .lasts = true, .told[0].notice = NOTICE_BEGAN };
    assert_int_equal(kept_after(p, 6 * KEPT_AFTER_US), 3);
    assert_int_equal(kept_after(p, 7 * KEPT_AFTER_US), 3);
}

TEST_ON(a_disk_that_fails_is_tried_again, struct place *p)
{
    char node[80], away[80];

    text_set(node, sizeof node, "%s/node", p->at.data_dir);
    text_set(away, sizeof away, "%s/away", p->at.data_dir);
    assert_int_equal(rename(node, away), 0);
    kept_states_follow(&p->kept, &p->at.core->state, 1);
    kept_states_follow(&p->kept, &p->at.core->state, 1 + KEPT_AFTER_US);
    uv_run(&p->at.loop, UV_RUN_DEFAULT);
    assert_true(p->kept.failing);
    assert_int_equal(rename(away, node), 0);
    assert_int_equal(kept_after(p, 1 + 2 * KEPT_AFTER_US), 1);
}

/* Each try has a name of its own, so what a failed one left would stay for ever. */
TEST_ON(a_copy_that_does_not_fit_leaves_no_file, struct place *p)
{
    struct rlimit before;
    char states[80];

    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 10, before.rlim_max }), 0);
    kept_states_follow(&p->kept, &p->at.core->state, 1);
    kept_states_follow(&p->kept, &p->at.core->state, 1 + KEPT_AFTER_US);
    uv_run(&p->at.loop, UV_RUN_DEFAULT);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_true(p->kept.failing);
    text_set(states, sizeof states, "%s/node/states", p->at.data_dir);
    assert_int_equal(rmdir(states), 0);
}

/* Somebody changes the state every ten seconds. */
TEST(whoever_changes_the_state_all_the_time_pushes_out_his_own)
{
    enum { DAY = 86400, BEGIN = 200 * DAY };
    int64_t at[KEPT_STATES_MAX + 1] = { 10 * DAY, 100 * DAY, 190 * DAY, BEGIN - 3 * DAY };
    size_t count = 4;

    for (int64_t now = BEGIN; now < BEGIN + 2 * DAY; now += 10) {
        at[count++] = now;
        if (count <= KEPT_STATES_MAX)
            continue;
        size_t worst = kept_states_worst(at, count, now);
        assert_true(worst + 1 < count);
        memmove(&at[worst], &at[worst + 1], (--count - worst) * sizeof at[0]);
    }
    assert_int_equal(at[3], BEGIN - 3 * DAY); /* the last one before he began */
    assert_int_equal(at[0], 10 * DAY);
    assert_true(at[count - 1] - at[count - 2] <= 60);
}
