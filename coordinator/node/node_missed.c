/* What the standby beside this node has missed of the primary's writes, where the log cannot know it. The count is kept on the disk, since this node
 * may restart before there is a leader to tell (record 94). */
#include "node/node_parts.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "core/standby.h"
#include "core/verdict.h"
#include "io/log.h"

#define TOO_MUCH_S                                                                                                     \
    99999u /* more than any max_lag_seconds; it stands for every count above the limit, so that the file comes to rest */

bool node_missed_too_much(const struct node *n, service_id service)
{
    const struct node_service *seen = &n->services[service];

    return seen->lacks_told_wal ||
           seen->missed_us + seen->blind_us > (int64_t)n->state->services[service].config.max_lag_ms * 1000;
}

/* A node that starts applies old renewals until it acts. They must not look like writes during a silence that began before. */
static int64_t unnoticed_while_acting_us(const struct node *n, const struct node_look *own)
{
    int64_t acting_us = node_now_us(n) - n->acts_since_us;

    return own->unnoticed_us < acting_us ? own->unnoticed_us : acting_us;
}

/* What a partner has not received was acknowledged to nobody. */
static bool is_partner(const struct node *n, const struct service *svc)
{
    return svc->partner.in_sync && svc->partner.site == node_site(n);
}

static bool writes_unleased(const struct node *n, const struct service *svc)
{
    return node_acts(n) && service_may_write_unleased(svc) && standby_primary_writes(n->state, svc);
}

/* When this node applied the last renewal that showed a commit. */
static int64_t last_commit_us(const struct node_service *seen, const struct service *svc)
{
    return seen->seen_us - (svc->renewed_ms - svc->written_ms) * 1000;
}

static bool has_promised(const struct node *n, service_id service)
{
    return node_now_us(n) < n->promises.given[service].until_us;
}

/* A standby that no probe reads is taken to stream on, because the renewals show its lag (record 82). They do not while there is no leader, or while they are
 * handed on. So that time counts as missed, until a read finds the standby streaming. A stream alone does not end what was counted before a restart: it may be
 * a trickle, and only a measured lag would show that. */
static void count_blind(struct node *n, service_id service, const struct node_look *own)
{
    struct node_service *seen = &n->services[service];
    const struct service *svc = &n->state->services[service];
    bool writes_untold = node_knows_leader(n) ? lease_live(&svc->lease) && verdict_renews_unheard(n->state, svc)
                                              : has_promised(n, service) || writes_unleased(n, svc);

    if (own->opinion.streaming && ((own->read && own->measured) || is_partner(n, svc)))
        seen->blind_us = 0;
    else if (own->opinion.streaming && !own->read && writes_untold && seen->counted_us != 0)
        seen->blind_us += node_now_us(n) - seen->counted_us;
    seen->counted_us = node_now_us(n);
}

/* core/standby counts what this site's standby misses, but only from this node's report on. That report is late if the stream has ended silently, or if there was
 * no leader while the primary wrote: on promises, which node_promise.c counts, or without a lease. In those cases this node counts, until the standby streams again. */
static void count_missed(struct node *n, service_id service, const struct node_look *own)
{
    struct node_service *seen = &n->services[service];
    const struct service *svc = &n->state->services[service];
    int64_t written_us = last_commit_us(seen, svc);
    int64_t unnoticed_us = is_partner(n, svc) ? 0 : unnoticed_while_acting_us(n, own);

    if (own->opinion.streaming) {
        seen->unreceived_us = seen->missed_us = 0;
        return;
    }
    if (seen->unreceived_us == 0) {
        seen->unreceived_us = node_now_us(n) - unnoticed_us;
        seen->missed_us = unnoticed_us > 0 || has_promised(n, service) || seen->blind_us > 0 ? 1 : 0;
    }
    if (writes_unleased(n, svc) && (seen->missed_us > 0 || !node_knows_leader(n)))
        seen->missed_us = node_now_us(n) - seen->unreceived_us;
    else if (seen->missed_us > 0 && written_us - seen->unreceived_us > seen->missed_us)
        seen->missed_us = written_us - seen->unreceived_us;
}

void node_missed_hear(struct node *n, const struct command_renew *renew)
{
    struct node_service *seen = &n->services[renew->service];
    const struct service *svc = &n->state->services[renew->service];

    if (svc->present && renew->node == svc->lease.holder && renew->enforcement.instance == svc->mark.instance &&
        renew->enforcement.holding.lsn > svc->mark.lsn && renew->enforcement.holding.lsn > seen->told_lsn) {
        seen->told_lsn = renew->enforcement.holding.lsn;
        seen->told_instance = renew->enforcement.instance;
    }
}

/* Any WAL ends count_missed(), however late it is. Without a canary only positions show that, and the log gets none on promises, or from renewals that are
 * handed on. */
static void follow_trail(struct node *n, service_id service, const struct node_look *own)
{
    struct node_service *seen = &n->services[service];
    const struct service *svc = &n->state->services[service];
    int64_t now_ms = node_now_us(n) / 1000;
    bool is_ahead = seen->told_lsn > svc->mark.lsn;
    /* By a promotion or a restore. A server that is in recovery may still get there. */
    bool given_up =
        is_ahead && seen->told_instance != svc->mark.instance && !svc->lease.enforcement.holding.in_recovery;

    if (given_up || seen->told_lsn < svc->trail.lsns[0])
        seen->told_lsn = 0;
    if (seen->told_lsn == 0 || seen->trail.lsns[TRAIL_COUNT - 1] == 0) {
        seen->trail = svc->trail;
        seen->trail.newest_ms = now_ms - (n->state->now_ms - svc->trail.newest_ms);
    }
    if (seen->told_lsn == 0 || is_partner(n, svc)) {
        seen->lacks_told_wal = false;
        return;
    }
    standby_extend_trail(svc, &seen->trail, is_ahead ? seen->told_lsn : svc->mark.lsn, now_ms);
    if (own->read)
        seen->lacks_told_wal = own->received_lsn != 0 && own->received_lsn < seen->trail.lsns[0];
}

/* What count_missed() will add if the stream turns out to have ended silently. Nothing if fresh positions show that a primary with a lease is idle. */
static int64_t silent_us(const struct node *n, service_id service, const struct node_look *own)
{
    const struct node_service *seen = &n->services[service];
    const struct service *svc = &n->state->services[service];
    int64_t written_us = seen->promised == PROMISE_GIVEN && seen->promised_us > last_commit_us(seen, svc)
                             ? seen->promised_us
                             : last_commit_us(seen, svc);
    int64_t silent_since_us = node_now_us(n) - unnoticed_while_acting_us(n, own);
    bool is_asked = node_now_us(n) - seen->promised_us <= (int64_t)svc->lease.ttl_ms * 1000;
    bool positions_are_fresh = is_asked || !verdict_renews_unheard(n->state, svc);

    if (!own->opinion.streaming || is_partner(n, svc))
        return 0;
    if (writes_unleased(n, svc))
        return node_now_us(n) - silent_since_us;
    if (positions_are_fresh && own->received_lsn >= seen->told_lsn && own->received_lsn >= svc->mark.lsn)
        return 0;
    return written_us > silent_since_us ? written_us - silent_since_us : 0;
}

/* A node that has restarted measures no lag until the primary takes its canary, and until then goes by the log's `ready`. */
static uint32_t worth_keeping_s(const struct node *n, service_id service, const struct node_look *own)
{
    const struct node_service *seen = &n->services[service];
    const struct service *svc = &n->state->services[service];
    bool lag_untold = own->measured && !own->opinion.ready &&
                      standby_ready(svc, node_site(n), state_member_slot(n->state, n->config.self));

    if (svc->primary == node_site(n))
        return 0;
    if (lag_untold || node_missed_too_much(n, service))
        return TOO_MUCH_S;
    return (uint32_t)((seen->missed_us + seen->blind_us + silent_us(n, service, own)) / 1000000);
}

void node_missed_count(struct node *n, service_id service, const struct node_look *own)
{
    count_blind(n, service, own);
    count_missed(n, service, own);
    follow_trail(n, service, own);
    n->services[service].kept_s = worth_keeping_s(n, service, own);
}

/* --- across a restart --- */

#define EVERY_SERVICE "*"

/* A witness has no count, and nothing would ever end one. */
static bool has_server_here(const struct node *n, service_id service)
{
    return service_config_site(&n->state->services[service].config, node_site(n)) != NULL;
}

static bool is_sound(const char *line)
{
    size_t name_bytes = strcspn(line, " \n");
    size_t digits = line[name_bytes] == ' ' ? strspn(line + name_bytes + 1, "0123456789") : 0;

    return name_bytes > 0 && digits > 0 && line[name_bytes + 1 + digits] == '\n';
}

void node_missed_loaded(struct node *n, bool whole)
{
    for (const char *line = n->missed_text; whole && *line != '\0'; line = strchr(line, '\n') + 1)
        whole = is_sound(line);
    if (whole)
        return;
    text_set(n->missed_text, sizeof n->missed_text, EVERY_SERVICE " %u\n", TOO_MUCH_S);
    log_event(
        LOG_LEVEL_WARNING, "missed_damaged", "reason=%s fix=%s",
        "node/missed cannot be used, so no standby here is ready until it streams and this node has measured its lag",
        "look at the disk of data_dir");
}

static bool names(const char *line, const char *name)
{
    return strncmp(line, name, strlen(name)) == 0 && line[strlen(name)] == ' ';
}

static void say_recalled(const struct node_service *seen)
{
    char missed[32] = "more than max_lag_seconds";

    if (seen->kept_s != TOO_MUCH_S)
        text_set(missed, sizeof missed, "%" PRIu32 " s", seen->kept_s);
    log_event(LOG_LEVEL_WARNING, "missed_recalled", "service=%s missed=%s reason=%s", seen->name, missed,
              "its standby had missed writes before this start; that counts until it streams and this node has "
              "measured its lag");
}

void node_missed_recall(struct node *n, service_id service)
{
    struct node_service *seen = &n->services[service];

    for (const char *line = n->missed_text; *line != '\0'; line = strchr(line, '\n') + 1) {
        if (names(line, seen->name) || names(line, EVERY_SERVICE)) {
            unsigned long seconds = strtoul(strchr(line, ' '), NULL, 10);

            seen->kept_s = seconds < TOO_MUCH_S ? (uint32_t)seconds : TOO_MUCH_S;
            seen->blind_us = seen->kept_s * INT64_C(1000000);
            if (names(line, seen->name))
                say_recalled(seen);
        }
    }
}

bool node_missed_note(struct node *n)
{
    char text[sizeof n->missed_text];

    if (!node_acts(n))
        return false; /* an old state may lack services */
    text[0] = '\0';
    for (unsigned i = 0; i < n->state->service_end; i++)
        if (n->services[i].kept_s != 0 && has_server_here(n, (service_id)i))
            text_add(text, sizeof text, "%s %" PRIu32 "\n", n->services[i].name, n->services[i].kept_s);
    if (text_equal(text, n->missed_text))
        return false;
    text_set(n->missed_text, sizeof n->missed_text, "%s", text);
    return true;
}
