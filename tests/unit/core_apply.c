/* One entry of the fixture's log, and what must hold after each. */
#include "core_fixture.h"

#include "tests/copy_state.h"

static size_t encoded(const struct state *s, uint8_t *out, size_t capacity_bytes)
{
    size_t length = 0;

    assert_int_equal(snapshot_encode(s, out, capacity_bytes, &length), STATUS_OK);
    return length;
}

static void count_name(void *ctx, const char *name, const char *value)
{
    (void)value;
    *(unsigned *)ctx += !text_equal(name, "cause");
}

/* Every text in `facts` came in an entry; fsm_apply() has made none (core/phrase.h). "read, write" is a list of words. */
static void expect_no_own_sentence(const struct core *k, const char *facts)
{
    for (const char *p = facts; *p != '\0'; p += strspn(p, "\t\002\003")) {
        size_t length = strcspn(p, "\t\002\003");
        const char *blank = memchr(p, ' ', length);

        if (blank != NULL && (blank == p || blank[-1] != ',') &&
            memmem(k->entries, k->entries_bytes, p, length) == NULL)
            fail_msg("%s has put a sentence into the state: %.*s", command_word(k->command.kind), (int)length, p);
        p += length;
    }
}

/* The sentence names as many facts as event_add() was given: no compiler sees that. */
static void expect_whole_event(const struct state *s, const struct event *e)
{
    unsigned names = 0, given = 0;
    int depth = 0;

    (void)event_say(s, e, count_name, &names);
    for (const char *p = e->facts; *p != '\0'; p++) {
        depth += (*p == PHRASE_OPENS) - (*p == PHRASE_CLOSES);
        given += *p == '\t' && depth == 0;
    }
    if (given != (names > 0 ? names : 1))
        fail_msg("fact %s has %u facts, and its sentence names %u", event_fact_word(e), given, names);
}

/* Behind its length, as tests/fuzz/fuzz_fsm.c reads it. */
static void keep_entry(struct core *k)
{
    uint8_t *at = k->entries + k->entries_bytes;
    size_t room = sizeof k->entries - k->entries_bytes, length = 0;

    if (room < 2 || command_encode(&k->command, 1, at + 2, room - 2, &length) != STATUS_OK)
        return;
    at[0] = (uint8_t)length;
    at[1] = (uint8_t)(length >> 8);
    k->entries_bytes += 2 + length;
}

static void expect_facts_in(const struct core *k, const struct operation *op)
{
    expect_no_own_sentence(k, op->reason);
    for (unsigned i = 0; i < op->run_count; i++)
        expect_no_own_sentence(k, op->runs[i].detail.facts);
}

static void expect_facts(const struct core *k)
{
    const struct service *app = &k->state.services[APP];

    for (uint64_t n = k->before.events.last_number + 1; n <= k->state.events.last_number; n++) {
        expect_whole_event(&k->state, event_get(&k->state, n));
        expect_no_own_sentence(k, event_get(&k->state, n)->facts);
    }
    expect_facts_in(k, &app->operation);
    expect_facts_in(k, &k->state.incidents[(k->state.incident_count - 1) % INCIDENTS_MAX]);
    expect_no_own_sentence(k, app->drill.detail.facts);
}

bool core_apply(struct core *k)
{
    struct error err = ERROR_NONE;
    size_t before, after;

    copy_state(&k->before, &k->state);
    k->command.at_ms = k->now_ms;
    fsm_apply(&k->state, k->state.applied_index + 1, &k->command, &k->outcome);
    if (state_check(&k->state, &err) != STATUS_OK)
        fail_msg("%s breaks an invariant: %s", command_word(k->command.kind), err.text);
    assert_true(state_is_sound(&k->state)); /* or an honest snapshot would be refused */
    keep_entry(k);
    expect_facts(k);
    if (k->outcome.status == STATUS_OK)
        return true;
    assert_int_equal(k->outcome.status, STATUS_REFUSED);
    assert_true(k->outcome.reason[0] != '\0');
    k->before.applied_index = k->state.applied_index;
    k->before.now_ms = k->state.now_ms;
    before = encoded(&k->before, k->bytes[0], sizeof k->bytes[0]);
    after = encoded(&k->state, k->bytes[1], sizeof k->bytes[1]);
    assert_int_equal(before, after);
    assert_memory_equal(k->bytes[0], k->bytes[1], before);
    return false;
}
