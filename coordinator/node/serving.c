#include "node/serving.h"

bool serving_overdue(const struct service *svc, const struct serving_seen *seen, int64_t now_us)
{
    const struct timing *t = &svc->config.timing;
    /* Not the lease's ttl, which is the longest that it ever had; and apply may have changed the timing since the guard was opened. */
    int64_t hold_ms = seen->hold_ms != 0 ? seen->hold_ms : (int64_t)t->ttl_ms - t->margin_ms;

    return seen->held && now_us - seen->opened_us >= hold_ms * 1000;
}

static bool heard(uint32_t ttl_ms, const struct serving_seen *seen, int64_t now_us)
{
    return seen->current_us >= 0 && now_us - seen->current_us < (int64_t)ttl_ms * 1000;
}

bool serving_place_known(const struct service *svc, const struct serving_seen *seen, int64_t now_us)
{
    if (lease_live(&svc->lease) && seen->held && service_enforced(svc) && !serving_overdue(svc, seen, now_us))
        return true; /* its server takes writes, so no other one does */
    return heard(svc->lease.ttl_ms, seen, now_us);
}

enum serving serving_now(const struct service *svc, const struct serving_seen *seen, int64_t now_us)
{
    if (svc->primary == SITE_NONE || !lease_live(&svc->lease))
        return SERVING_NOT;
    if (seen->held && service_enforced(svc)) {
        if (serving_overdue(svc, seen, now_us))
            return SERVING_CLOSED;
        return seen->on_promises ? SERVING_BY_PROMISES : SERVING_BY_LOG;
    }
    if (!heard(svc->lease.ttl_ms, seen, now_us))
        return SERVING_NOT_KNOWN;
    return SERVING_BY_LOG;
}
