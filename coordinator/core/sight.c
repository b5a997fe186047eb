#include "core/sight.h"

#include <string.h>

#include "base/text.h"
#include "core/partner.h"
#include "core/standby.h"

#define READ_ONLY "25006"
#define NO_IDS_LEFT "54000"   /* the stop before a wraparound */
#define STARTS_OR_STOPS "57P" /* how those SQLSTATEs begin */
#define TOO_MANY_CONNECTIONS "53300"
#define SMALL_BACKLOG_BYTES (1u << 20) /* replayed in a moment */

bool postgres_view_refuses_writes(const struct postgres_view *view)
{
    return view->guard_closed || text_equal(view->sqlstate, READ_ONLY) || text_equal(view->sqlstate, NO_IDS_LEFT);
}

void sight_shared_init(struct sight_shared *shared, site_id primary)
{
    *shared = (struct sight_shared){ .primary = primary, .canary_written_ms = -1 };
}

void sight_init(struct sight *s, struct sight_shared *shared, site_id site)
{
    *s = (struct sight){ .shared = shared, .site = site };
    observer_init(&s->observer);
}

void sight_primary_changed(struct sight *s)
{
    observer_forget(&s->observer, LOOK_CANARY);
    observer_forget(&s->observer, LOOK_HTTP);
    s->observer.refusal = (struct damper){ 0 };
    s->observer.canary_written_ms = -1;
}

uint64_t sight_lacks_bytes(const struct sight *s)
{
    return s->shared->primary_lsn > s->received_lsn ? s->shared->primary_lsn - s->received_lsn : 0;
}

int64_t sight_unnoticed_us(const struct sight *s, int64_t now_us)
{
    if (s->shared->primary_read || s->received_lsn == 0)
        return 0;
    return now_us - s->received_us < SIGHT_NO_WAL_US ? now_us - s->received_us : SIGHT_NO_WAL_US;
}

static enum look_outcome outcome_of(const struct probe_result *result)
{
    if (result->outcome == PROBE_OK)
        return LOOK_OK;
    return result->outcome == PROBE_FAILED ? LOOK_FAILED : LOOK_NEUTRAL;
}

static enum canary canary_of(const struct probe_result *result)
{
    if (result->outcome == PROBE_OK)
        return CANARY_WRITTEN;
    return postgres_view_refuses_writes(&result->view) ? CANARY_REFUSED : CANARY_UNKNOWN;
}

/* A canary that timed out may still have committed, so a newer row counts as written. A row that is dated in the future, or has not changed since the last
 * read, is ignored: it may date from before the wall clock was set back. */
static void take_late_canary(struct sight *s, int64_t seen_ms, int64_t wall_ms)
{
    int64_t *written_ms = &s->shared->canary_written_ms;

    if (*written_ms >= 0 && seen_ms > *written_ms && seen_ms != s->observer.canary_seen_ms && seen_ms <= wall_ms)
        *written_ms = seen_ms;
}

static bool sender_is_primary(const struct service *svc, const struct postgres_view *view)
{
    const struct site_config *primary = service_config_site(&svc->config, svc->primary);

    return primary != NULL && view->sender_port == primary->port && text_equal(view->sender_host, primary->host);
}

/* Keepalives also come from a standby that gets no WAL itself, and from an old primary that is closed. So only new WAL counts if the last move has left this
 * standby behind, if it streams an earlier timeline, or if its lag is not known. Where the first two both hold, even new WAL may be the old primary's.
 * Without canaries the lag is known only if the primary itself sends, and the standby has what the last renewal told of. That position alone may be old. */
static bool still_receives(struct sight *s, const struct service *svc, const struct postgres_view *view,
                           int64_t begun_us)
{
    bool lag_is_known = s->shared->primary_read ||
                        (sender_is_primary(svc, view) && svc->mark.lsn != 0 && view->received_lsn >= svc->mark.lsn);
    bool left_behind = svc->views[s->site].left_behind, earlier = mark_has_left(&svc->mark, view->received_timeline);

    if (view->received_lsn != s->received_lsn) {
        s->received_us = begun_us;
        s->has_risen = s->received_lsn != 0;
    }
    if (left_behind && earlier)
        return false;
    if ((lag_is_known && !left_behind && !earlier) || s->shared->primary == SITE_NONE || view->received_lsn == 0)
        return view->receiver_streaming;
    return view->receiver_streaming && s->has_risen && begun_us - s->received_us < SIGHT_NO_WAL_US;
}

/* The timeline shows that the read is not from before the move, which may have severed this standby. */
static bool streams_since_move(const struct service *svc, const struct postgres_view *view)
{
    return view->receiver_streaming && !mark_has_left(&svc->mark, view->received_timeline);
}

/* While nothing moves the last finding stands: the primary may have died in the middle of a record, which is never replayed. */
static void follow_replay(struct sight *s, const struct postgres_view *view)
{
    if (view->replayed_lsn != s->replayed_lsn)
        s->replay_keeps_up = view->replayed_lsn + SMALL_BACKLOG_BYTES > view->received_lsn;
    else if (view->received_lsn != s->received_lsn)
        s->replay_keeps_up = false;
    s->replayed_lsn = view->replayed_lsn;
}

/* Before its first lease a primary writes WAL that holds no commit and reaches no standby, up to a segment for each archive_timeout. And it may be an older
 * copy, which does not undo what was written before. */
static void follow_primary(struct sight_shared *shared, const struct postgres_view *view)
{
    if (view->held_lsn == 0)
        shared->primary_lsn = view->current_lsn;
    else if (view->held_lsn > shared->primary_lsn)
        shared->primary_lsn = view->held_lsn;
}

/* What a successful read tells beside "it answers". */
static void take_view(struct sight *s, const struct service *svc, const struct postgres_view *view, int64_t begun_us,
                      int64_t wall_ms)
{
    bool standby = view->in_recovery;
    struct server_read read = { .role = standby ? ROLE_STANDBY : ROLE_PRIMARY,
                                .streaming = still_receives(s, svc, view, begun_us),
                                .canary_seen_ms = view->canary_own_written_ms > 0 ? view->canary_own_written_ms : -1 };

    if (standby || s->site == s->shared->primary) /* the primary's row too, or a standby is measured against itself */
        take_late_canary(s, read.canary_seen_ms, wall_ms);
    read.primary_written_ms = s->shared->canary_written_ms;
    if (!standby && s->site == svc->primary)
        follow_primary(s->shared, view);
    follow_replay(s, view);
    s->streamed_lsn = view->streamed_lsn;
    s->follows_epoch = streams_since_move(svc, view) ? svc->lease.epoch : 0;
    s->received_lsn = standby ? view->received_lsn : 0;
    /* What a partner has not received was acknowledged to nobody. After a large write that may be much, and the canary comes behind it. */
    if (svc->partner.in_sync && svc->partner.site == s->site) {
        read.holds_all = s->replay_keeps_up && view->received_lsn >= svc->partner.confirmed_lsn;
    } else {
        read.lacks_bytes = sight_lacks_bytes(s);
        read.lacks_old_wal = standby_lacks_old_wal(svc, s->received_lsn);
    }
    observer_read(&s->observer, &read, &svc->config);
    /* The lag may have stood still during the gap, and must be earned anew after it. A node that cannot measure could never earn it. */
    if (svc->views[s->site].behind && observer_measured(&s->observer))
        s->observer.readiness = (struct damper){ .is = LOOK_FAILED };
    if (standby_restore_is_recent(svc) && s->observer.canary_seen_ms < svc->restored_ms)
        s->observer.readiness = (struct damper){ .is = LOOK_FAILED };
}

/* The latest canary counts, not the one with the highest time: the wall clock may be set back, and the row follows it. */
static void take_canary(struct sight_shared *shared, const struct look_begun *begun)
{
    if (begun->begun_us < shared->canary_begun_us)
        return;
    shared->canary_begun_us = begun->begun_us;
    shared->canary_written_ms = begun->wall_ms;
}

/* A primary may come back from a restart and refuse coord's login or show a wrong certificate, or the login may have to wait. Such looks tell nothing, so the failure from before would
 * stand, and a server that serves its clients would be replaced. The failure ends once the lease was renewed after it: that shows the right server is
 * back. It stands if the server refuses writes. A server that is full, or a login that waits, ends only the failure of a
 * server that was away: clients also pile up at one whose disk hangs. */
static void end_old_failure(struct sight *s, enum look look, const struct probe_result *result,
                            const struct lease *lease)
{
    const struct postgres_view *view = &result->view;
    bool move_could_help = postgres_view_refuses_writes(view) && !text_equal(view->sqlstate, NO_IDS_LEFT);
    /* One look that was too late to reach a server does not show that its hang is over. */
    bool is_recovered = s->was_away[look] && s->hung_instance != lease->enforcement.instance;
    bool keeps_us_out = result->outcome == PROBE_NEUTRAL && view->reached && !move_could_help &&
                        (is_recovered || !text_equal(view->sqlstate, TOO_MANY_CONNECTIONS));
    bool is_back = lease_live(lease) && lease->site == s->site && lease->renewed_index > s->failed_index[look];

    if (result->outcome == PROBE_FAILED) {
        s->failed_index[look] = lease->renewed_index;
        s->was_away[look] = !view->reached || strncmp(view->sqlstate, STARTS_OR_STOPS, strlen(STARTS_OR_STOPS)) == 0;
        if (!s->was_away[look])
            s->hung_instance = lease->enforcement.instance;
    } else if ((result->put_off ? s->was_away[look] : keeps_us_out) && is_back &&
               s->observer.looks[look].is == LOOK_FAILED) {
        observer_forget(&s->observer, look);
    }
}

/* Whatever stood there before is no standby any more. And during a pause the other database may be the service's own, after pg_upgrade: no look could end the
 * failure from the time in between, so a standby with the old data would be promoted when the pause ends. */
static void meet_another(struct sight *s, const struct service *svc)
{
    s->observer.streaming = false;
    s->observer.readiness = (struct damper){ .is = LOOK_FAILED };
    for (enum look look = 0; look < LOOK_COUNT && !service_enforced(svc); look++)
        if (s->observer.looks[look].is == LOOK_FAILED)
            observer_forget(&s->observer, look);
}

/* A single read may fall between the loss of the partner and the renewal that tells of it. */
static void note_missed_standby(struct sight *s, bool missed)
{
    s->observer.misses_standby = missed && s->missed_standby;
    s->missed_standby = missed;
}

/* This node may merely be behind, so the log compares the epochs again (core/rival). */
static void note_later_lease(struct sight *s, const struct service *svc, const struct probe_result *read)
{
    const struct postgres_view *view = &read->view;
    bool later = s->read && !sight_is_another(svc, read) && view->canary_epoch > svc->lease.epoch &&
                 mark_branched(&svc->mark, view->timeline);

    s->observer.later_epoch = later ? view->canary_epoch : 0;
    s->observer.later_timeline = later ? view->timeline : 0;
}

bool sight_is_another(const struct service *svc, const struct probe_result *read)
{
    uint64_t system = read->view.system_identifier;

    return read->outcome == PROBE_OK && svc->mark.system != 0 && system != 0 && system != svc->mark.system;
}

bool sight_take(struct sight *s, const struct service *svc, const struct look_begun *begun,
                const struct probe_result *result, int64_t wall_ms)
{
    const struct postgres_view *view = &result->view;
    const struct timing *timing = &svc->config.timing;
    enum look look = begun->look;
    bool ok = result->outcome == PROBE_OK;

    if (look == LOOK_READ_PERSISTENT) {
        s->read = ok && !s->another;
        s->met = s->met || (view->reached && !result->put_off);
        s->put_off = result->put_off && !s->met;
    }
    if (result->put_off) {
        end_old_failure(s, look, result, &svc->lease);
        return false;
    }
    if (look == LOOK_READ_PERSISTENT)
        s->unread = !s->read;
    /* The port may be wrong, or somebody has replaced our server. The health of such a server says nothing about the service. */
    if (look == LOOK_READ_FRESH)
        s->another = sight_is_another(svc, result);
    if (look == LOOK_READ_PERSISTENT && s->site == s->shared->primary)
        s->shared->primary_read = s->read;
    if (look == LOOK_READ_PERSISTENT) {
        s->observer.glass_timeline = ok && !sight_is_another(svc, result) ? view->glass_timeline : 0;
        note_later_lease(s, svc, result);
        note_missed_standby(s, s->read && view->misses_standby && !partner_is_awaited(svc));
    }
    if (s->another) {
        meet_another(s, svc);
        return false;
    }
    if ((look == LOOK_CANARY || look == LOOK_HTTP) && s->site != s->shared->primary)
        return false; /* no later look would correct this one */
    observer_look(&s->observer, look, outcome_of(result), timing);
    end_old_failure(s, look, result, &svc->lease);
    /* The fresh read also serves as the TCP look: a separate connection would cost the server a process and tell nothing more. */
    if (look == LOOK_READ_FRESH)
        observer_look(&s->observer, LOOK_TCP, view->reached ? LOOK_OK : outcome_of(result), timing);
    if (look == LOOK_READ_PERSISTENT && ok)
        take_view(s, svc, view, begun->begun_us, wall_ms);
    if (look == LOOK_CANARY && result->outcome != PROBE_FAILED)
        observer_canary(&s->observer, canary_of(result), timing);
    if (look == LOOK_CANARY && ok)
        take_canary(s->shared, begun);
    return true;
}
