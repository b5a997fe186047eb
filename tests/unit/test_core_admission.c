/* Who may say what. Node B is the sender and C the leader, unless a test says otherwise. */
#include "core_fixture.h"

#include "core/admission.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static struct command read_back;
static uint8_t entry[64 * 1024];

static enum status judge_from(struct core *k, node_id from, struct error *err)
{
    struct admission in = { .self = NODE_C, .from = from, .at_ms = 4711 };
    size_t length = 0;

    assert_int_equal(command_encode(&k->command, k->state.cluster_version, entry, sizeof entry, &length), STATUS_OK);
    if (admission_judge(&k->state, &in, &read_back, entry, &length, sizeof entry, err) != STATUS_OK)
        return err->status;
    assert_int_equal(command_decode(&read_back, entry, length, err), STATUS_OK);
    assert_int_equal(read_back.at_ms, 4711);
    return STATUS_OK;
}

static enum status judge(struct core *k, node_id from)
{
    struct error err = ERROR_NONE;

    return judge_from(k, from, &err);
}

/* One of each kind that speaks for a node, filled in as node B's. */
static void speak_for_b(struct core *k, enum command_kind kind)
{
    struct command *c = core_command(k, kind);

    if (kind == COMMAND_NODE_STARTED)
        c->node_started = (struct command_node_started){ NODE_B, program_version };
    else if (kind == COMMAND_OPINION)
        c->opinion.node = NODE_B;
    else if (kind == COMMAND_GRANT)
        c->grant.node = NODE_B;
    else if (kind == COMMAND_RENEW)
        c->renew.node = NODE_B;
    else if (kind == COMMAND_SIGHTING)
        c->sighting.node = NODE_B;
    else if (kind == COMMAND_STEP_RESULT)
        c->step_result.node = NODE_B;
    else if (kind == COMMAND_STEP_OUTPUT)
        c->step_output.node = NODE_B;
    else if (kind == COMMAND_PROMISES_ENDED)
        c->promises_ended.node = NODE_B;
    else
        fail_msg("%s speaks for a node: say for which", command_word(kind));
}

TEST_ON(every_command_has_a_sender_and_nobody_else_may_send_it, struct core *k)
{
    struct error err = ERROR_NONE;

    for (int i = 0; i < COMMAND_KIND_COUNT; i++) {
        enum command_kind kind = (enum command_kind)i;

        switch (command_sender(kind)) {
        case BY_LEADER:
            (void)core_command(k, kind);
            assert_int_equal(judge_from(k, NODE_B, &err), STATUS_REFUSED);
            assert_non_null(strstr(err.text, "only the leader may send this command"));
            assert_int_equal(judge(k, NODE_C), STATUS_OK);
            break;
        case BY_NODE:
            speak_for_b(k, kind);
            assert_int_equal(judge(k, NODE_B), STATUS_OK);
            assert_string_equal(read_back.who, "node b1");
            assert_int_equal(judge_from(k, NODE_A, &err), STATUS_REFUSED);
            assert_non_null(strstr(err.text, "it speaks for node 12, which did not send it"));
            break;
        case BY_MEMBER:
        case BY_PERSON:
            core_command(k, kind)->operation_start.kind =
                kind == COMMAND_OPERATION_START ? OPERATION_PROMOTE : OPERATION_FAILOVER;
            assert_int_equal(judge(k, NODE_B), STATUS_OK);
            break;
        case BY_NOBODY:
            fail_msg("nobody may send %s", command_word(kind));
        }
    }
}

TEST_ON(an_order_names_the_person_and_the_node_that_passed_it_on, struct core *k)
{
    text_set(core_command(k, COMMAND_SERVICE_SET)->who, WHO_MAX_BYTES, "alice");
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    assert_string_equal(read_back.who, "alice via b1");
    text_set(k->command.who, WHO_MAX_BYTES, "root@");
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    assert_string_equal(read_back.who, "root@b1");
    text_set(k->command.who, WHO_MAX_BYTES, "root@a1"); /* a lie of node B's */
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    assert_string_equal(read_back.who, "root@a1 via b1");
    text_set(k->command.who, WHO_MAX_BYTES, "the leader"); /* as core/leader writes it */
    assert_int_equal(judge(k, NODE_C), STATUS_OK);
    assert_string_equal(read_back.who, "the leader via c1");
    memset(k->command.who, 'x', WHO_MAX_BYTES - 1); /* and no name is long enough to hide it */
    k->command.who[WHO_MAX_BYTES - 1] = '\0';
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    assert_non_null(strstr(read_back.who, "x... via b1"));
}

TEST_ON(no_name_hides_the_node_that_passed_a_pause_on, struct core *k)
{
    static const char *const names[] = { "alice via c1\003",
                                         "alice via c1                                                  ." };

    for (unsigned i = 0; i < 2; i++) {
        core_command(k, COMMAND_SERVICE_SET)->service_set.change = SERVICE_PAUSE;
        text_set(k->command.who, WHO_MAX_BYTES, "%s", names[i]);
        assert_int_equal(judge(k, NODE_B), STATUS_OK);
        k->command = read_back;
        assert_accepted(core_apply(k), k);
        assert_non_null(strstr(phrase_say(core_app(k)->paused_why).text, " via b1"));
    }
}

TEST_ON(a_failover_is_started_by_the_leader_alone, struct core *k)
{
    core_command(k, COMMAND_OPERATION_START)->operation_start.kind = OPERATION_FAILOVER;
    text_set(k->command.who, WHO_MAX_BYTES, "leader c1");
    assert_int_equal(judge(k, NODE_B), STATUS_REFUSED);
    assert_int_equal(judge(k, NODE_C), STATUS_OK);
    assert_string_equal(read_back.who, "leader c1");
    k->command.operation_start.kind = OPERATION_PROMOTE; /* no other move passes for the leader's */
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    assert_string_equal(read_back.who, "leader c1 via b1");
}

/* An operator types a reason, and a peer's answer becomes a step's detail. */
TEST_ON(no_text_of_an_entry_becomes_part_of_a_phrase, struct core *k)
{
    struct command_service_set *set = &core_command(k, COMMAND_SERVICE_SET)->service_set;
    struct error err = ERROR_NONE;
    size_t length = 0;

    *set = (struct command_service_set){ .change = SERVICE_PAUSE, .reason = "\002home\tsite-b\003\nx" };
    text_set(k->command.who, WHO_MAX_BYTES, "alice");
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    k->command = read_back;
    assert_accepted(core_apply(k), k);
    assert_string_equal(phrase_say(core_app(k)->paused_why).text, "by alice via b1:  home site-b  x");

    assert_int_equal(command_encode(&read_back, k->state.cluster_version, entry, sizeof entry, &length), STATUS_OK);
    entry[length - 1] = PHRASE_CLOSES; /* forged: no coordd writes it */
    assert_int_equal(command_decode(&read_back, entry, length, &err), STATUS_CORRUPT);
}

TEST_ON(the_leaders_reason_is_a_phrase_that_holds_no_line_end, struct core *k)
{
    struct command *c = core_command(k, COMMAND_OPERATION_ABORT);
    struct error err = ERROR_NONE;
    size_t length = 0;

    phrase_put(c->operation_abort.reason, DETAIL_MAX_BYTES, phrase_of(PHRASE_BACK, "site-a\tu\np"));
    assert_int_equal(command_encode(c, k->state.cluster_version, entry, sizeof entry, &length), STATUS_OK);
    assert_int_equal(command_decode(&read_back, entry, length, &err), STATUS_OK);
    assert_string_equal(phrase_say(phrase_quote(read_back.operation_abort.reason)).text, "site-a is u p again");
    entry[length - 1] = '\n';
    assert_int_equal(command_decode(&read_back, entry, length, &err), STATUS_CORRUPT);
}

TEST_ON(no_name_hides_the_node_that_passed_a_skip_on, struct core *k)
{
    struct command *c;

    assert_accepted(core_start(k, OPERATION_TAKEOVER, A, 0), k);
    c = core_command(k, COMMAND_STEP_SKIP);
    c->step_skip = (struct command_step_word){ .operation = core_operation(k)->id, .step = "dns" };
    text_set(c->who, WHO_MAX_BYTES, "%-63s", "alice via c1");
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    k->command = read_back;
    assert_accepted(core_apply(k), k);
    assert_true(core_event_says(k, EVENT_ALARM, " via b1"));
}

/* Its reason is recorded as the cluster's own finding, without a name. */
TEST_ON(a_drill_is_called_failed_by_the_leader_alone, struct core *k)
{
    core_command(k, COMMAND_DRILL_STOP)->drill_stop.failed = true;
    assert_int_equal(judge(k, NODE_B), STATUS_REFUSED);
    assert_int_equal(judge(k, NODE_C), STATUS_OK);
}

TEST_ON(who_is_no_member_says_nothing, struct core *k)
{
    struct error err = ERROR_NONE;

    (void)core_command(k, COMMAND_SERVICE_SET);
    assert_int_equal(judge_from(k, 77, &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "its sender is no member"));
}

TEST_ON(what_no_node_could_read_stays_outside, struct core *k)
{
    struct admission in = { .self = NODE_C, .from = NODE_C };
    struct error err = ERROR_NONE;
    size_t whole = 0, length;
    uint8_t unknown[] = { 1, 255, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 };

    speak_for_b(k, COMMAND_OPINION);
    assert_int_equal(command_encode(&k->command, k->state.cluster_version, entry, sizeof entry, &whole), STATUS_OK);
    for (size_t cut = 0; cut < whole; cut++) {
        length = cut;
        assert_int_equal(admission_judge(&k->state, &in, &read_back, entry, &length, sizeof entry, &err),
                         STATUS_INVALID);
    }
    length = sizeof unknown;
    assert_int_equal(admission_judge(&k->state, &in, &read_back, unknown, &length, length, &err), STATUS_INVALID);
    assert_non_null(strstr(err.text, "kind 255 is not known here"));
}

/* Site A's holder reaches node B and not the leader. */
TEST_ON(a_renewal_that_is_handed_on_says_nothing_new, struct core *k)
{
    struct enforcement known = core_app(k)->lease.enforcement;
    struct command_renew *renew = &core_command(k, COMMAND_RENEW)->renew;

    *renew = (struct command_renew){ .service = APP,
                                     .epoch = core_app(k)->lease.epoch,
                                     .node = NODE_A,
                                     .ttl_ms = core_app(k)->lease.ttl_ms,
                                     .enforcement = known };
    assert_true(known.enforcing);
    renew->enforcement.known_index +=
        1000; /* by which it could make any new executor one that was asked for promises */
    assert_int_equal(judge(k, NODE_B), STATUS_OK);
    assert_memory_equal(&read_back.renew.enforcement.known_index, &known.known_index, sizeof known.known_index);
    k->command = read_back;
    assert_accepted(core_apply(k), k);

    assert_int_equal(judge(k, 77), STATUS_REFUSED);
    k->state.members[4] = (struct member){ .id = 15, .site = C };
    assert_int_equal(judge(k, 15), STATUS_REFUSED); /* a member that the holder never asks */
    renew->enforcement.instance++;
    assert_int_equal(judge(k, NODE_B), STATUS_REFUSED);
    renew->enforcement.instance--;
    renew->enforcement.enforcing = false;
    assert_int_equal(judge(k, NODE_B), STATUS_REFUSED);
    renew->enforcement.enforcing = true;
    renew->ttl_ms++;
    assert_int_equal(judge(k, NODE_B), STATUS_REFUSED);
}

/* The lease of this promotion knows no server and no enforcement, so a command that is all zeros would pass for its renewal. */
TEST_ON(nothing_but_a_renewal_is_handed_on, struct core *k)
{
    assert_accepted(core_set(k, SERVICE_PAUSE), k);
    assert_accepted(core_start(k, OPERATION_PROMOTE, B, 1u << GATE_PAUSED), k);
    assert_accepted(core_step(k, STEP_FENCE, A), k);
    assert_accepted(core_step(k, STEP_SEVER, B), k);
    assert_accepted(core_promote(k, B), k);
    speak_for_b(k, COMMAND_RENEW);
    assert_int_equal(judge(k, NODE_A), STATUS_OK);
    speak_for_b(k, COMMAND_PROMISES_ENDED);
    assert_int_equal(judge(k, NODE_A), STATUS_REFUSED);
}

TEST_ON(an_entry_that_nobody_can_read_is_refused_by_all, struct core *k)
{
    const uint8_t unknown[] = { 1, 255, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 };
    const uint8_t too_new[] = { 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 };
    struct error err = ERROR_NONE;
    uint64_t index = k->state.applied_index;

    assert_int_equal(fsm_apply_entry(&k->state, ++index, unknown, sizeof unknown, &read_back, &k->outcome, &err),
                     STATUS_INVALID);
    assert_int_equal(k->state.applied_index, index);
    assert_int_equal(k->outcome.status, STATUS_INVALID);
    assert_true(core_event_says(k, EVENT_ALARM, "no node can read it"));
    assert_int_equal(state_check(&k->state, &err), STATUS_OK);
    /* Nobody honest writes a version that the log has not raised the cluster to. */
    assert_int_equal(fsm_apply_entry(&k->state, ++index, too_new, sizeof too_new, &read_back, &k->outcome, &err),
                     STATUS_INVALID);
    /* Once it has, whoever cannot read it is too old. */
    k->state.cluster_version = 2;
    assert_int_equal(fsm_apply_entry(&k->state, index + 1, too_new, sizeof too_new, &read_back, &k->outcome, &err),
                     STATUS_CORRUPT);
    assert_int_equal(k->state.applied_index, index);
}
