#include "core/opinion.h"

#include "base/check.h"
#include "base/text.h"

ENUM_WORDS(evidence_kind_word, enum evidence_kind, EVIDENCE_KIND_LIST, "no_kind");
ENUM_WORDS(opinion_word, enum opinion_word, OPINION_LIST, "no_opinion");
ENUM_WORDS(look_word, enum look, LOOK_LIST, "no_look");
ENUM_WORDS(role_word, enum role, ROLE_LIST, "no_role");

void evidence_text(uint8_t kinds, char *out, size_t capacity_bytes)
{
    out[0] = '\0';
    for (unsigned k = 0; k < EVIDENCE_KIND_COUNT; k++)
        if (evidence_has(kinds, k))
            text_add(out, capacity_bytes, "%s%s", out[0] != '\0' ? ", " : "",
                     evidence_kind_word((enum evidence_kind)k));
}

bool opinion_equal(const struct opinion *a, const struct opinion *b)
{
    return a->word == b->word && a->role == b->role && a->kinds_failed == b->kinds_failed &&
           a->kinds_up == b->kinds_up && a->ready == b->ready && a->missed == b->missed &&
           a->streaming == b->streaming && a->canary == b->canary && a->obstacle == b->obstacle &&
           a->glass_timeline == b->glass_timeline && a->later_timeline == b->later_timeline &&
           a->later_epoch == b->later_epoch;
}

bool opinion_fails(const struct opinion *o)
{
    return o->word == OPINION_FAILED || o->word == OPINION_GRAY;
}

bool opinion_runs_as_primary(const struct opinion *o)
{
    return o->role == ROLE_PRIMARY && !evidence_has(o->kinds_failed, KIND_DATABASE);
}

bool opinion_shut_out(const struct opinion *o)
{
    return o->word != OPINION_GRAY && evidence_has(o->kinds_failed, KIND_DATABASE);
}

void observer_init(struct observer *o)
{
    *o = (struct observer){ .canary_written_ms = -1, .canary_seen_ms = -1 };
}

static void damper_feed(struct damper *d, enum look_outcome outcome, const struct timing *t)
{
    if (outcome == LOOK_NEUTRAL)
        return;
    if (outcome == LOOK_OK) {
        d->fails = 0;
        d->oks = d->oks < UINT8_MAX ? (uint8_t)(d->oks + 1) : d->oks;
        if (d->oks >= t->probe_rise)
            d->is = LOOK_OK;
    } else {
        d->oks = 0;
        d->fails = d->fails < UINT8_MAX ? (uint8_t)(d->fails + 1) : d->fails;
        if (d->fails >= t->probe_fall)
            d->is = LOOK_FAILED;
    }
}

void observer_look(struct observer *o, enum look look, enum look_outcome outcome, const struct timing *t)
{
    ASSERT((unsigned)look < LOOK_COUNT);
    damper_feed(&o->looks[look], outcome, t);
}

void observer_forget(struct observer *o, enum look look)
{
    ASSERT((unsigned)look < LOOK_COUNT);
    o->looks[look] = (struct damper){ 0 };
}

/* No rise is awaited: the end of an outage must not wait for it. */
void observer_canary(struct observer *o, enum canary answer, const struct timing *t)
{
    if (answer == CANARY_REFUSED) {
        damper_feed(&o->refusal, LOOK_FAILED, t);
        return;
    }
    o->refusal = (struct damper){ 0 };
    o->acknowledged = answer == CANARY_WRITTEN;
}

void observer_read(struct observer *o, const struct server_read *read, const struct service_config *config)
{
    int64_t lag_ms, max_lag_ms = config->max_lag_ms;
    bool ready;

    o->role = read->role;
    o->streaming = read->streaming;
    if (read->canary_seen_ms >= 0)
        o->canary_seen_ms = read->canary_seen_ms;
    if (read->primary_written_ms >= 0)
        o->canary_written_ms = read->primary_written_ms;
    if (o->role == ROLE_STANDBY && (o->canary_seen_ms < 0 || o->canary_written_ms < 0))
        return; /* not measured yet: the primary may be dead already, and readiness before the event is what counts */
    lag_ms = read->holds_all ? 0 : o->canary_written_ms - o->canary_seen_ms;
    /* A row far in the future is one from before this node's wall clock was set back: it says nothing of the lag. */
    ready = o->role == ROLE_STANDBY && lag_ms <= max_lag_ms && lag_ms >= -max_lag_ms &&
            read->lacks_bytes <= config->max_lag_bytes && !read->lacks_old_wal;
    damper_feed(&o->readiness, ready ? LOOK_OK : LOOK_FAILED, &config->timing);
}

struct opinion observer_opinion(const struct observer *o)
{
    const struct damper *looks = o->looks;
    enum look_outcome fresh = looks[LOOK_READ_FRESH].is;
    enum look_outcome kept = looks[LOOK_READ_PERSISTENT].is;
    enum look_outcome canary = looks[LOOK_CANARY].is;
    struct opinion opinion = { .role = o->role,
                               .glass_timeline = o->glass_timeline,
                               .later_timeline = o->later_timeline,
                               .later_epoch = o->later_epoch,
                               .streaming = o->streaming && fresh != LOOK_FAILED,
                               .ready = o->readiness.is == LOOK_OK };
    bool database_failed = fresh == LOOK_FAILED || canary == LOOK_FAILED;

    if (o->refusal.is == LOOK_FAILED)
        opinion.canary = CANARY_REFUSED;
    else if (canary == LOOK_OK && o->acknowledged)
        opinion.canary = o->misses_standby ? CANARY_ONLY : CANARY_WRITTEN;
    if (database_failed)
        opinion.kinds_failed |= 1u << KIND_DATABASE;
    else if (fresh == LOOK_OK)
        opinion.kinds_up |= 1u << KIND_DATABASE;
    if (looks[LOOK_HTTP].is == LOOK_FAILED)
        opinion.kinds_failed |= 1u << KIND_APPLICATION;
    else if (looks[LOOK_HTTP].is == LOOK_OK)
        opinion.kinds_up |= 1u << KIND_APPLICATION;
    if (looks[LOOK_TCP].is == LOOK_FAILED)
        opinion.kinds_failed |= 1u << KIND_PATH;
    else if (looks[LOOK_TCP].is == LOOK_OK)
        opinion.kinds_up |= 1u << KIND_PATH;

    if (canary == LOOK_OK)
        opinion.word = OPINION_UP; /* it writes: whatever else is wrong, it is not dead */
    else if (fresh == LOOK_FAILED)
        opinion.word = OPINION_FAILED;
    else if (canary == LOOK_FAILED && (fresh == LOOK_OK || kept == LOOK_OK))
        opinion.word = OPINION_GRAY;
    else if (fresh == LOOK_OK)
        opinion.word = OPINION_UP;
    else
        opinion.word = OPINION_UNKNOWN;
    return opinion;
}
