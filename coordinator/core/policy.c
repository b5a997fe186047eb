#include "core/policy.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/text.h"

const char *const timing_profile_words[PROFILE_COUNT + 1] = { TIMING_PROFILE_LIST(ENUM_WORD) };
const char *const mode_words[MODE_COUNT + 1] = { MODE_LIST(ENUM_WORD) };
ENUM_WORDS(timing_profile_word, enum timing_profile, TIMING_PROFILE_LIST, "no_profile");
ENUM_WORDS(mode_word, enum mode, MODE_LIST, "no_mode");

static const struct raft_timing raft_timings[PROFILE_COUNT] = {
    [PROFILE_METRO] = { .heartbeat_ms = 60, .election_ms = 300 },
    [PROFILE_REGION] = { .heartbeat_ms = 250, .election_ms = 1000 },
    [PROFILE_CAUTIOUS] = { .heartbeat_ms = 500, .election_ms = 3000 },
};

static const struct timing timings[PROFILE_COUNT] = {
    [PROFILE_METRO] = { .renew_ms = 300,
                        .margin_ms = 200,
                        .ttl_ms = 2000,
                        .probe_interval_ms = 250,
                        .probe_timeout_ms = 1000,
                        .probe_rise = 2,
                        .probe_fall = 3,
                        .hold_down_ms = 0,
                        .local_grace_ms = 0,
                        .lockout_ms = 3600000 },
    [PROFILE_REGION] = { .renew_ms = 1000,
                         .margin_ms = 500,
                         .ttl_ms = 7000,
                         .probe_interval_ms = 1000,
                         .probe_timeout_ms = 2000,
                         .probe_rise = 2,
                         .probe_fall = 3,
                         .hold_down_ms = 20000,
                         .local_grace_ms = 20000,
                         .lockout_ms = 3600000 },
    [PROFILE_CAUTIOUS] = { .renew_ms = 3000,
                           .margin_ms = 1000,
                           .ttl_ms = 30000,
                           .probe_interval_ms = 3000,
                           .probe_timeout_ms = 5000,
                           .probe_rise = 2,
                           .probe_fall = 5,
                           .hold_down_ms = 120000,
                           .local_grace_ms = 60000,
                           .lockout_ms = 3600000 },
};

struct raft_timing raft_timing_of(enum timing_profile profile)
{
    ASSERT((unsigned)profile < PROFILE_COUNT);
    return raft_timings[profile];
}

enum timing_profile timing_profile_of_election(uint32_t election_ms)
{
    enum timing_profile profile = 0;

    while (profile < PROFILE_COUNT && raft_timings[profile].election_ms != election_ms)
        profile++;
    return profile;
}

struct raft_timing raft_timing_of_election(uint32_t election_ms)
{
    enum timing_profile profile = timing_profile_of_election(election_ms);

    return profile < PROFILE_COUNT
               ? raft_timings[profile]
               : (struct raft_timing){ .heartbeat_ms = election_ms / 5, .election_ms = election_ms };
}

struct timing timing_of(enum timing_profile profile)
{
    ASSERT((unsigned)profile < PROFILE_COUNT);
    return timings[profile];
}

int64_t lease_count_us(uint32_t ttl_ms, uint32_t drift_ppm)
{
    return (int64_t)ttl_ms * 1000 + ((int64_t)ttl_ms * drift_ppm + 999) / 1000;
}

enum status timing_check(const struct timing *t, const struct raft_timing *raft, struct error *err)
{
    /* A leader crash with one split vote must not close a healthy primary; a round trip is part of each of the two messages. */
    const uint32_t round_trips_ms = raft->heartbeat_ms;
    uint64_t needed = (uint64_t)t->renew_ms + 4ull * raft->election_ms + round_trips_ms;

    if (t->renew_ms == 0 || t->probe_interval_ms == 0 || t->probe_timeout_ms == 0 || t->probe_rise == 0 ||
        t->probe_fall < 2)
        return error_set(err, STATUS_INVALID,
                         "renew, probe_interval, probe_timeout and rise must be above zero, fall at least 2: "
                         "an opinion is never formed from one look");
    if (t->probe_rise > PROBE_LOOKS_MAX || t->probe_fall > PROBE_LOOKS_MAX)
        return error_set(err, STATUS_INVALID, "rise and fall must be at most %u, they are %" PRIu32 " and %" PRIu32,
                         PROBE_LOOKS_MAX, t->probe_rise, t->probe_fall);
    if (t->probe_timeout_ms > (uint64_t)PROBES_OPEN_MAX * t->probe_interval_ms)
        return error_set(err, STATUS_INVALID,
                         "probe_timeout (%" PRIu32 " ms) must be at most %u times probe_interval (%" PRIu32
                         " ms): at a server that hangs, each probe holds a connection until its timeout",
                         t->probe_timeout_ms, PROBES_OPEN_MAX, t->probe_interval_ms);
    if (t->ttl_ms > TTL_MS_MAX)
        return error_set(err, STATUS_INVALID, "ttl is %" PRIu32 " ms; at most %u ms", t->ttl_ms, TTL_MS_MAX);
    if (t->margin_ms >= t->ttl_ms)
        return error_set(err, STATUS_INVALID, "margin (%" PRIu32 " ms) must be below ttl (%" PRIu32 " ms)",
                         t->margin_ms, t->ttl_ms);
    /* The holder stops at ttl - margin on its clock, the leader counts ttl * (1 + drift) on its own: drift is paid for by the leader's count,
     * margin by a guest that freezes between the guard's check and the answer. */
    if (t->margin_ms < MARGIN_MS_MIN)
        return error_set(err, STATUS_INVALID,
                         "margin is %" PRIu32 " ms; at least %u ms: it covers a freeze of the guest", t->margin_ms,
                         MARGIN_MS_MIN);
    if ((uint64_t)t->ttl_ms - t->margin_ms < needed)
        return error_set(err, STATUS_INVALID,
                         "ttl - margin (%" PRIu32 " ms) must be at least renew + 4 * election + 2 * RTT (%" PRIu64
                         " ms: renew %" PRIu32 ", election %" PRIu32 ", RTT %" PRIu32
                         "): raise ttl or choose a faster node timing",
                         t->ttl_ms - t->margin_ms, needed, t->renew_ms, raft->election_ms, round_trips_ms / 2);
    return STATUS_OK;
}

const struct takeover_step *service_config_step(const struct service_config *config, uint8_t place)
{
    ASSERT(place < STEP_PLACES);
    return place < TAKEOVER_MAX ? &config->takeover[place]
                                : &config->runbooks[place / TAKEOVER_MAX - 1].steps[place % TAKEOVER_MAX];
}

bool service_config_has_step(const struct service_config *config, uint8_t place)
{
    unsigned book = place / TAKEOVER_MAX, at = place % TAKEOVER_MAX;

    return book == 0 ? at < config->takeover_count
                     : book <= config->runbook_count && at < config->runbooks[book - 1].step_count;
}

unsigned service_config_runbook_steps(const struct service_config *config)
{
    unsigned count = 0;

    for (unsigned i = 0; i < config->runbook_count; i++)
        count += config->runbooks[i].step_count;
    return count;
}

unsigned service_config_runs(const struct service_config *config, const struct takeover_step *steps, uint8_t count)
{
    unsigned runs = 0;

    for (unsigned i = 0; i < count; i++)
        runs += steps[i].at == AT_OTHERS ? config->site_count - 1u : 1;
    return runs;
}

enum status receiver_check(const struct receiver *receiver, struct error *err)
{
    if ((receiver->recipient_count > 0) != (receiver->from[0] != '\0'))
        return error_set(err, STATUS_INVALID, "a mail needs both `recipients` and `from`");
    if (receiver->recipient_count > 0 && receiver->kind != RECEIVER_PLAIN)
        return error_set(err, STATUS_INVALID, "`recipients` is for a mail: leave `kind` out");
    if (receiver->component[0] != '\0' && receiver->kind != RECEIVER_STATUSPAGE)
        return error_set(err, STATUS_INVALID, "`component` needs `kind: statuspage`");
    return STATUS_OK;
}

int service_config_receiver(const struct service_config *config, const char *to)
{
    for (int i = 0; i < config->notify_count; i++)
        if (text_equal(config->notify[i].receiver.to, to))
            return i;
    return -1;
}

const struct runbook *service_config_runbook(const struct service_config *config, const char *name)
{
    for (unsigned i = 0; i < config->runbook_count; i++)
        if (text_equal(config->runbooks[i].name, name))
            return &config->runbooks[i];
    return NULL;
}

const struct site_config *service_config_site(const struct service_config *config, site_id site)
{
    for (unsigned i = 0; i < config->site_count; i++)
        if (config->sites[i].site == site)
            return &config->sites[i];
    return NULL;
}
