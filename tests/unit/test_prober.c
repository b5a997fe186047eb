/* When looks are made, which ones, and what a change of the configuration or of the primary does to them. */
#include "prober_fixture.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/address_book.h"

AROUND_EACH_TEST(open_world, close_world);

TEST(what_holds_for_a_primary_only_is_looked_at_there_only)
{
    begin();
    assert_int_equal(w->fake_count, 2 * LOOK_COUNT);
    assert_int_equal(probe_of(1, LOOK_CANARY)->begun, 0);
    assert_int_equal(probe_of(1, LOOK_HTTP)->begun, 0);
    assert_non_null(strstr(probe_of(0, LOOK_READ_FRESH)->conninfo, "host='192.0.2.1' hostaddr='192.0.2.1' "));
}

static bool five_hang(void)
{
    return probe_of(0, LOOK_READ_FRESH)->open >= 5;
}

TEST(a_hanging_look_delays_nothing)
{
    begin();
    run_until(five_hang, "five looks of one probe under way");
}

TEST(an_acknowledged_canary_tells_where_its_look_began)
{
    struct fake *canary;

    begin();
    canary = probe_of(0, LOOK_CANARY);
    assert_int_equal(canary->epoch, 7);
    w->state.applied_index = 900; /* meanwhile */
    w->state.services[0].lease.epoch = 8;
    answer(canary, PROBE_OK, NULL);
    assert_true(w->acknowledged_count >= 1);
    assert_int_equal(w->acknowledged_index, 101);
    assert_int_equal(w->acknowledged_epoch, 7);
    answer(canary, PROBE_FAILED, NULL);
    assert_int_equal(w->acknowledged_index, 101);
}

TEST(a_change_elsewhere_leaves_evidence_and_looks_alone)
{
    unsigned open;

    begin();
    run_until(primary_is_up, "an opinion");
    open = probe_of(0, LOOK_READ_PERSISTENT)->open;
    w->state.services[0].config.max_lag_ms = 20000;
    w->state.services[0].config.takeover[0].within_ms = 1;
    w->state.services[0].config.timing.probe_interval_ms = 2 * INTERVAL_MS;
    apply_config();
    assert_int_equal(w->fake_count, 2 * LOOK_COUNT);
    assert_int_equal(probe_of(0, LOOK_READ_PERSISTENT)->open, open);
    assert_int_equal(opinion_of(0).word, OPINION_UP);
}

static bool new_place_is_looked_at(void)
{
    return w->fake_count == 3 * LOOK_COUNT && probe_of(2, LOOK_READ_FRESH)->begun > 0;
}

TEST(another_place_is_looked_at_anew_while_old_looks_are_under_way)
{
    struct fake *old;

    begin();
    old = probe_of(1, LOOK_READ_FRESH);
    assert_true(old->open > 0);
    text_set(site(1)->host, sizeof site(1)->host, "192.0.2.3");
    apply_config();
    assert_true(old->closed);
    assert_int_equal(opinion_of(1).word, OPINION_UNKNOWN);
    run_until(new_place_is_looked_at, "looks at the new place");
    assert_int_equal(old->open, 0);
}

static uint64_t held_lsn;

static bool closed_primary_is_read(void)
{
    const struct postgres_view closed = { .current_lsn = 90000, .held_lsn = held_lsn, .streamed_lsn = held_lsn };

    answer(probe_of(0, LOOK_READ_PERSISTENT), PROBE_OK, &closed);
    return prober_sight(w->prober, 0, 0)->streamed_lsn == held_lsn; /* shows that this answer was taken */
}

TEST(a_primary_without_its_first_lease_counts_for_what_it_held_and_for_no_less_than_before)
{
    begin();
    run_until(primary_is_up, "an opinion");
    held_lsn = 4000;
    run_until(closed_primary_is_read, "an older copy");
    assert_int_equal(prober_primary_lsn(w->prober, 0), 5000);
    held_lsn = 6000;
    run_until(closed_primary_is_read, "the right one");
    assert_int_equal(prober_primary_lsn(w->prober, 0), 6000);
}

TEST(a_removed_service_is_not_looked_at_and_its_successor_inherits_nothing)
{
    begin();
    run_until(primary_is_up, "an opinion");
    assert_int_equal(prober_primary_lsn(w->prober, 0), 5000);
    w->state.services[0].present = false;
    apply_config();
    assert_null(prober_sight(w->prober, 0, 0));
    assert_int_equal(prober_primary_lsn(w->prober, 0), 0);
    service_add();
    (void)text_copy(w->state.services[0].config.name, NAME_MAX_BYTES, "other");
    apply_config();
    assert_int_equal(opinion_of(0).word, OPINION_UNKNOWN);
    run_until(everything_is_looked_at, "a look of each kind");
}

/* An entry is applied in one turn of the loop, and the prober is told in a later one. Timers and sockets come in between. */
TEST(a_service_that_is_gone_is_not_looked_at_before_the_prober_is_told)
{
    struct service *svc = &w->state.services[0];
    unsigned look_count;

    begin();
    look_count = w->look_count;
    memset(svc, 0, sizeof *svc); /* its probe timeout is 0 now */
    uv_sleep(2 * INTERVAL_MS);
    (void)uv_run(&w->loop, UV_RUN_NOWAIT);
    assert_int_equal(w->look_count, look_count);

    service_add();
    (void)text_copy(svc->config.name, NAME_MAX_BYTES, "other");
    answer(probe_of(0, LOOK_CANARY), PROBE_OK, NULL);
    assert_int_equal(w->acknowledged_count, 0); /* that was a write to the earlier service */
    assert_null(prober_sight(w->prober, 0, 0));
}

TEST(a_service_of_another_name_in_the_same_place_is_another_service)
{
    begin();
    run_until(primary_is_up, "an opinion");
    (void)text_copy(w->state.services[0].config.name, NAME_MAX_BYTES, "other"); /* one snapshot: removed and added */
    apply_config();
    assert_int_equal(prober_primary_lsn(w->prober, 0), 0);
    assert_int_equal(opinion_of(0).word, OPINION_UNKNOWN);
}

/* A write that hangs at the old primary fails after the move, and no later one corrects it: once a standby, it would be gray for ever. */
TEST(another_primary_forgets_what_the_old_one_acknowledged_or_hung_in)
{
    begin();
    run_until(primary_is_up, "an opinion");
    answer(probe_of(0, LOOK_CANARY), PROBE_OK, NULL);
    run_until(five_hang, "five looks of each kind under way");
    w->state.services[0].primary = 1;
    prober_on_state(w->prober);
    assert_int_equal(prober_primary_lsn(w->prober, 0), 0);
    answer(probe_of(0, LOOK_CANARY), PROBE_FAILED, NULL);
    answer(probe_of(0, LOOK_HTTP), PROBE_FAILED, NULL);
    assert_int_equal(opinion_of(0).kinds_failed, 0);
    assert_true(primary_is_up());
    run_until(five_hang, "some turns");
    assert_true(probe_of(1, LOOK_CANARY)->begun > 0);
}

TEST(another_database_says_nothing_about_the_service)
{
    struct postgres_view foreign = { .system_identifier = 8 }, own = { .system_identifier = 7 };

    begin();
    w->state.services[0].mark.system = 7;
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_OK, &foreign);
    answer(probe_of(0, LOOK_CANARY), PROBE_OK, NULL);
    assert_int_equal(w->acknowledged_count, 0);
    assert_non_null(strstr(prober_blind(w->prober, 0, 0), "another database answers there"));
    run_until(five_hang, "other looks");
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_OK, &own);
    assert_null(prober_blind(w->prober, 0, 0));
}

static bool site_0_has_failed(void)
{
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, NULL);
    return opinion_of(0).word == OPINION_FAILED;
}

static bool site_0_is_unknown(void)
{
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_OK, &(struct postgres_view){ .system_identifier = 8 });
    return opinion_of(0).word == OPINION_UNKNOWN;
}

TEST(a_server_that_was_stopped_for_pg_upgrade_does_not_stay_failed)
{
    begin();
    w->state.services[0].mark.system = 7;
    w->state.services[0].paused = true;
    run_until(site_0_has_failed, "the failure");
    run_until(site_0_is_unknown, "its end");
}

TEST(a_look_that_tells_nothing_is_logged_once)
{
    struct fake *f;

    begin();
    f = probe_of(0, LOOK_READ_FRESH);
    run_until(five_hang, "five looks");
    answer(f, PROBE_NEUTRAL, NULL);
    assert_int_equal(w->lines_nothing, 1);
    assert_non_null(prober_blind(w->prober, 0, 0));
    run_until(five_hang, "five more");
    answer(f, PROBE_OK, &(struct postgres_view){ .in_recovery = false });
    run_until(five_hang, "five more");
    answer(f, PROBE_NEUTRAL, NULL);
    assert_int_equal(w->lines_nothing, 2);
}

/* Reads succeed without the table, and the standby stays as ready as it was when its lag was last measured. */
TEST(a_missing_canary_table_is_told)
{
    static const struct postgres_view without = { .no_canary = true };

    begin();
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &without);
    answer(probe_of(1, LOOK_READ_PERSISTENT), PROBE_OK, &without);
    assert_non_null(prober_blind(w->prober, 0, 0));
    assert_non_null(prober_blind(w->prober, 0, 1));
    run_until(five_hang, "five looks");
    answer(probe_of(1, LOOK_READ_PERSISTENT), PROBE_OK, NULL);
    assert_null(prober_blind(w->prober, 0, 1));
    w->state.services[0].primary = 1; /* no later canary at site 0 would take it back */
    prober_on_state(w->prober);
    assert_null(prober_blind(w->prober, 0, 0));
}

/* Three fresh looks that fail: whether the host took the connection is told by them, too. */
TEST(a_fresh_look_tells_whether_the_path_is_good)
{
    static const struct postgres_view reached = { .reached = true }, not_reached = { .reached = false };

    begin();
    run_until(five_hang, "five looks");
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, &reached);
    assert_true(evidence_has(opinion_of(0).kinds_failed, KIND_DATABASE));
    assert_true(evidence_has(opinion_of(0).kinds_up, KIND_PATH));
    run_until(five_hang, "five more");
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, &not_reached);
    assert_true(evidence_has(opinion_of(0).kinds_failed, KIND_PATH));
}

static bool five_requests_hang(void)
{
    return probe_of(0, LOOK_HTTP)->open >= 5;
}

static bool a_request_hangs(void)
{
    return probe_of(0, LOOK_HTTP)->open > 0;
}

TEST(an_application_that_failed_gets_one_request_at_a_time)
{
    unsigned begun;

    begin();
    run_until(five_requests_hang, "five requests");
    answer(probe_of(0, LOOK_HTTP), PROBE_FAILED, NULL);
    run_until(a_request_hangs, "one more");
    begun = probe_of(0, LOOK_HTTP)->begun;
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_OK, NULL);
    run_until(five_hang, "five turns later");
    assert_int_equal(probe_of(0, LOOK_HTTP)->begun, begun);
}

static bool a_canary_hangs(void)
{
    return probe_of(0, LOOK_CANARY)->open > 0;
}

TEST(a_primary_that_lets_nobody_write_is_noticed)
{
    static const struct postgres_view closed = { .guard_closed = true }, read_only = { .sqlstate = "25006" };

    begin();
    run_until(a_canary_hangs, "a canary");
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &closed);
    assert_true(prober_refused_ms(w->prober, 0) > 0);
    run_until(a_canary_hangs, "a canary");
    answer(probe_of(0, LOOK_CANARY), PROBE_OK, NULL);
    assert_int_equal(prober_refused_ms(w->prober, 0), 0);
    run_until(a_canary_hangs, "a canary");
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &read_only);
    assert_true(prober_refused_ms(w->prober, 0) > 0);
}

static bool refuses_after(unsigned count, enum probe_outcome outcome, const struct postgres_view *view)
{
    for (unsigned i = 0; i < count; i++) {
        run_until(a_canary_hangs, "a canary");
        answer(probe_of(0, LOOK_CANARY), outcome, view);
    }
    return opinion_of(0).canary == CANARY_REFUSED;
}

TEST(refused_canaries_enter_the_opinion_until_one_is_answered_otherwise)
{
    static const struct postgres_view closed = { .guard_closed = true }, no_right = { .sqlstate = "42501" };
    const unsigned fall = 2;

    begin();
    w->state.services[0].config.timing.probe_fall = fall;
    assert_false(refuses_after(fall - 1, PROBE_NEUTRAL, &closed));
    assert_true(refuses_after(1, PROBE_NEUTRAL, &closed));
    assert_true(refuses_after(1, PROBE_FAILED, NULL)); /* a lost packet */
    assert_false(refuses_after(1, PROBE_OK, NULL));
    assert_false(refuses_after(w->state.services[0].config.timing.probe_rise, PROBE_OK, NULL));
    assert_int_equal(opinion_of(0).canary, CANARY_WRITTEN);
    assert_true(refuses_after(fall, PROBE_NEUTRAL, &closed));
    assert_false(refuses_after(1, PROBE_NEUTRAL, &no_right));
    assert_int_equal(opinion_of(0).canary, CANARY_UNKNOWN); /* else it would speak against the other nodes for good */
    assert_true(refuses_after(fall, PROBE_NEUTRAL, &closed));
    w->state.services[0].primary = 1;
    prober_on_state(w->prober);
    assert_int_equal(opinion_of(0).canary, CANARY_UNKNOWN);
}

TEST(a_refusal_under_an_earlier_lease_does_not_count_against_the_new_one)
{
    static const struct postgres_view closed = { .guard_closed = true };

    begin();
    run_until(a_canary_hangs, "a canary");
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &closed);
    w->state.services[0].lease.epoch++;
    assert_int_equal(prober_refused_ms(w->prober, 0), 0);
    run_until(a_canary_hangs, "a canary");
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &closed);
    assert_true(prober_refused_ms(w->prober, 0) > 0);
}

/* Without the row, neither a primary that cannot commit nor a standby that falls behind is noticed. */
TEST(a_canary_that_coord_may_not_write_is_told)
{
    static const struct postgres_view closed = { .guard_closed = true }, no_right = { .sqlstate = "42501" };

    begin();
    run_until(primary_is_up, "an opinion");
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &closed);
    assert_null(prober_blind(w->prober, 0, 0));
    run_until(a_canary_hangs, "a canary");
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &no_right);
    assert_non_null(prober_blind(w->prober, 0, 0));
    w->state.services[0].primary = 1;
    prober_on_state(w->prober);
    assert_null(prober_blind(w->prober, 0, 0));
}

static enum opinion_word after_refusals(struct postgres_view refusal)
{
    refusal.reached = true;
    run_until(a_canary_hangs, "a turn");
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_NEUTRAL, &refusal);
    answer(probe_of(0, LOOK_CANARY), PROBE_NEUTRAL, &refusal);
    return opinion_of(0).word;
}

/* It was restarted with a pg_hba.conf that forgets coord, and serves its clients. */
TEST(a_primary_that_is_back_and_keeps_coord_out_is_not_failed)
{
    static const struct postgres_view no_login = { .sqlstate = "28000" }, full = { .sqlstate = "53300" },
                                      read_only = { .sqlstate = "25006" };
    struct lease *lease = &w->state.services[0].lease;

    begin();
    *lease = (struct lease){ .state = LEASE_LIVE, .site = 0, .renewed_index = 90 };
    run_until(five_hang, "five looks");
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, &(struct postgres_view){ .reached = true });
    answer(probe_of(0, LOOK_CANARY), PROBE_FAILED, &(struct postgres_view){ .reached = true });
    assert_int_equal(after_refusals(no_login), OPINION_FAILED); /* it may be a new, empty database */
    lease->renewed_index++;
    assert_int_equal(after_refusals(full), OPINION_FAILED);
    assert_int_equal(after_refusals(read_only), OPINION_FAILED);
    assert_int_equal(after_refusals(no_login), OPINION_UNKNOWN);
    assert_int_equal(opinion_of(0).kinds_failed, 0);
}

/* The pools of its clients have taken every slot before the next look. */
TEST(nor_is_one_that_was_away_and_is_full)
{
    static const struct postgres_view full = { .sqlstate = "53300" };
    struct lease *lease = &w->state.services[0].lease;

    begin();
    *lease = (struct lease){ .state = LEASE_LIVE, .site = 0, .renewed_index = 90, .enforcement.instance = 1 };
    run_until(five_hang, "five looks");
    answer(probe_of(0, LOOK_CANARY), PROBE_FAILED, &(struct postgres_view){ .reached = true });
    run_until(a_canary_hangs, "a turn");
    answer(probe_of(0, LOOK_READ_FRESH), PROBE_FAILED, NULL);
    answer(probe_of(0, LOOK_CANARY), PROBE_FAILED, NULL);
    lease->renewed_index++;
    assert_int_equal(after_refusals(full), OPINION_FAILED); /* it has hung, and not started again since */
    lease->enforcement.instance++;
    assert_int_equal(after_refusals(full), OPINION_UNKNOWN);
}

static bool troubled(void)
{
    return w->lines_troubled > 0;
}

TEST(a_name_without_an_address_is_logged_once_and_nothing_is_learned)
{
    service_add();
    text_set(site(1)->host, sizeof site(1)->host, "nowhere.invalid");
    apply_config();
    run_until(troubled, "the log line");
    for (unsigned turns = 0; turns < 300; turns++)
        (void)uv_run(&w->loop, UV_RUN_ONCE);
    assert_int_equal(w->lines_troubled, 1);
    assert_int_equal(w->fake_count, LOOK_COUNT); /* the other site's */
    assert_int_equal(opinion_of(1).word, OPINION_UNKNOWN);
    assert_non_null(strstr(prober_blind(w->prober, 0, 1), "nowhere.invalid"));
}

static char first_address[64];
static enum probe_outcome outcome_there;

static bool another_address_is_tried(void)
{
    struct fake *fresh = NULL;

    for (unsigned i = 0; i < w->fake_count; i++)
        if (!w->fakes[i].closed && strstr(w->fakes[i].conninfo, "host='two.test'") != NULL) {
            answer(&w->fakes[i], outcome_there, NULL);
            fresh = &w->fakes[i];
        }
    if (fresh != NULL && first_address[0] == '\0')
        text_set(first_address, sizeof first_address, "%s", fresh->address);
    return fresh != NULL && !text_equal(fresh->address, first_address);
}

static void mount_hosts(const char *text)
{
    char hosts[] = "/tmp/test-prober-XXXXXX";

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip(); /* it needs an /etc/hosts of its own, and so root */
    assert_int_equal(close(mkstemp(hosts)), 0);
    write_text(hosts, "%s", text);
    assert_int_equal(mount(hosts, "/etc/hosts", NULL, MS_BIND, NULL), 0);
    assert_int_equal(unlink(hosts), 0);
}

static struct error trial;

static void on_tried(void *ctx, const struct error *err)
{
    (void)ctx;
    assert_non_null(err);
    trial = *err;
}

static bool was_tried(void)
{
    return trial.status != STATUS_OK;
}

/* Nothing listens at either, so the error tells how far the trial went. */
TEST(a_trial_goes_on_to_the_next_address_of_a_name)
{
    mount_hosts("127.0.0.2 two.test\n127.0.0.3 two.test\n");
    service_add();
    text_set(site(0)->host, sizeof site(0)->host, "two.test");
    site(0)->port = 1;
    prober_try(w->prober, site(0), false, on_tried, NULL);
    run_until(was_tried, "the trial");
    assert_int_equal(umount("/etc/hosts"), 0);
    assert_int_equal(trial.status, STATUS_UNREACHABLE);
    assert_non_null(strstr(trial.text, ", address 2 of 2: "));
}

/* PostgreSQL may listen at only one of them, and its clients try them all. */
TEST(every_address_of_a_name_gets_its_turn_while_nothing_answers)
{
    mount_hosts("192.0.2.1 two.test\n2001:db8::1 two.test\n");
    service_add();
    text_set(site(0)->host, sizeof site(0)->host, "two.test");
    apply_config();
    outcome_there = PROBE_FAILED;
    run_until(another_address_is_tried, "a look at the other address");
    first_address[0] = '\0';
    outcome_there = PROBE_NEUTRAL; /* pg_hba.conf may know only one of them */
    run_until(another_address_is_tried, "a look at the first address again");
    assert_int_equal(umount("/etc/hosts"), 0);
}

static bool is_blind(void)
{
    struct fake *fresh = NULL;

    for (unsigned i = 0; i < w->fake_count; i++)
        if (w->fakes[i].look == LOOK_READ_FRESH && text_equal(w->fakes[i].address, "192.0.2.7"))
            answer(fresh = &w->fakes[i], PROBE_OK, &(struct postgres_view){ .reached = true });
    return fresh != NULL && fresh->begun > 0 && prober_blind(w->prober, 0, 0) != NULL;
}

static bool sees_again(void)
{
    return !is_blind();
}

TEST(a_name_that_does_not_resolve_is_probed_at_its_last_address_and_told_until_it_does)
{
    static struct address_book book = { .text = "lost.test:5432 192.0.2.7\n" };
    char hosts[] = "/tmp/test-prober-XXXXXX";

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip(); /* it needs an /etc/hosts of its own, and so root */
    resolver_use_book(w->resolver, &book);
    service_add();
    text_set(site(0)->host, sizeof site(0)->host, "lost.test");
    site(0)->port = 5432;
    apply_config();
    run_until(is_blind, "a good look, and the trouble");
    assert_int_equal(close(mkstemp(hosts)), 0);
    write_text(hosts, "192.0.2.7 lost.test\n");
    assert_int_equal(mount(hosts, "/etc/hosts", NULL, MS_BIND, NULL) | unlink(hosts), 0);
    run_until(sees_again, "the end of the trouble");
    assert_int_equal(umount("/etc/hosts"), 0);
}

TEST(a_close_while_a_name_is_resolved_waits_for_it)
{
    service_add();
    text_set(site(0)->host, sizeof site(0)->host, "nowhere.invalid");
    text_set(site(1)->host, sizeof site(1)->host, "nowhere.invalid");
    apply_config();
    (void)uv_run(&w->loop, UV_RUN_ONCE); /* close_world() does the rest */
}

static char secret_path[] = "/tmp/test-prober-XXXXXX";
static const char *password;

static void secret_write(const char *text)
{
    FILE *file = fopen(secret_path, "we");

    password = text;
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static bool password_is_used(void)
{
    struct fake *f = probe_of(0, LOOK_READ_FRESH);

    if (f != NULL)
        answer(f, PROBE_NEUTRAL, NULL); /* "password authentication failed" */
    return f != NULL && strstr(f->conninfo, password) != NULL;
}

/* Whoever changes the configuration chooses the host; where a password may go is said by the host that has it. */
TEST(a_password_goes_where_it_may_and_is_read_again_when_it_is_refused)
{
    struct allowed_secret *secret = &allowed.secrets[0];

    assert_int_equal(close(mkstemp(secret_path)), 0);
    text_set(secret->from, sizeof secret->from, "file:%s", secret_path);
    text_set(secret->hosts[0], sizeof secret->hosts[0], "192.0.2.9");
    secret_write("first");
    service_add();
    text_set(site(0)->password, sizeof site(0)->password, "postgres");
    apply_config();
    run_until(troubled, "the log line");
    assert_null(probe_of(0, LOOK_READ_FRESH));
    text_set(secret->hosts[0], sizeof secret->hosts[0], "%s", site(0)->host);
    run_until(password_is_used, "probes with the password");
    assert_int_equal(w->lines_troubled, 1);
    secret_write("second");
    run_until(password_is_used, "probes with the new password");
    assert_int_equal(unlink(secret_path), 0);
}
