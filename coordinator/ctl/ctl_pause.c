/* A pause, and mode shadow, hold from their log entry on. But the primary's node lifts the deadline only at its next renewal, and a script may stop that
 * node as soon as coordctl has ended. So both wait for the node. A primary that is lost does not make the command fail.
 *
 * resume waits too: until the node reports that the lease is enforced again, a failover would need a person. */
#include "ctl/ctl.h"

#include "base/text.h"
#include "io/clock.h"

#include <unistd.h>

#define LOOK_MS 100
#define QUIET_MS 2500 /* the wait is printed only when it has lasted this long */

enum holder_answer {
    HOLDER_CONFIRMED,
    HOLDER_LOST,    /* its lease has ended */
    HOLDER_UNKNOWN, /* it may not know of the change */
};

static bool is_informed(const struct json_t *service)
{
    return (json_look_bool(service, "paused") || ctl_is(service, "mode", "shadow")) &&
           json_look_bool(json_look(service, "lease"), "holder_informed");
}

static bool is_resumed(const struct json_t *service)
{
    const struct json_t *lease = json_look(service, "lease");
    bool stays_open = !json_look_bool(service, "armed") || ctl_is(service, "mode", "shadow");

    return !json_look_bool(service, "paused") && json_look_bool(lease, "holder_informed") &&
           (stays_open || ctl_is(lease, "enforcement", "lease_guard"));
}

static bool is_entering_shadow(const struct json_t *service)
{
    return ctl_is(service, "mode", "shadow") && ctl_is(json_look(service, "lease"), "state", "live") &&
           !is_informed(service);
}

/* Waits for one renewal more than the first that is informed. That one may be from before a restart of PostgreSQL, and the node clears
 * synchronous_standby_names only after it. */
static enum holder_answer await_renewals(const struct ctl *ctl, const char *path, bool resumes)
{
    int64_t t0_us = clock_now_us(), first_index = 0;

    for (bool told = false;; (void)usleep(LOOK_MS * 1000)) {
        struct json_t *service = ctl_try_get(ctl, path);
        const struct json_t *lease = json_look(service, "lease");
        int64_t waited_ms = (clock_now_us() - t0_us) / 1000, limit_ms = 2 * ctl_number(lease, "ttl_ms", 0);
        bool informed = resumes ? is_resumed(service) : is_informed(service);
        int64_t index = informed ? ctl_number(lease, "renewed_index", 0) : 0;
        bool done = ctl_is(lease, "state", "none") || (first_index != 0 && index > first_index);
        bool may_come = ctl_is(lease, "state", "live") && waited_ms < limit_ms;
        bool lost = lease != NULL && !ctl_is(lease, "state", "live");

        json_free(service);
        if (done || !may_come)
            return done ? HOLDER_CONFIRMED : lost ? HOLDER_LOST : HOLDER_UNKNOWN;
        first_index = index;
        if (!told && waited_ms >= QUIET_MS)
            (void)fprintf(ctl->err,
                          "coordctl: waits up to %s for the primary's node to confirm; Ctrl-C ends only this wait\n",
                          ctl_span(limit_ms).text);
        told = waited_ms >= QUIET_MS;
    }
}

static int await_holder(const struct ctl *ctl, const char *path, const char *name, bool resumes)
{
    enum holder_answer answer;

    (void)fflush(ctl->out);
    answer = await_renewals(ctl, path, resumes);
    if (answer != HOLDER_CONFIRMED)
        (void)fprintf(ctl->err, "coordctl: the primary's node has not confirmed, so %s: coordctl status %s\n",
                      resumes ? "a failover may still need a person" : "writes may still stop with the lease", name);
    return answer == HOLDER_UNKNOWN ? CTL_TIMED_OUT : CTL_OK;
}

int ctl_pause(const struct ctl *ctl)
{
    bool resumes = text_equal(ctl->command, "resume");
    int exit_code = ctl_service_action(ctl);

    return exit_code == CTL_OK ? await_holder(ctl, ctl_service_path(ctl, "").text, ctl->service, resumes) : exit_code;
}

int ctl_await_shadow(const struct ctl *ctl)
{
    struct json_t *status = ctl_try_get(ctl, "/v1/status");
    const struct json_t *services = json_look(status, "services");
    int exit_code = services != NULL ? CTL_OK : CTL_TIMED_OUT;
    bool waited = false;

    if (services == NULL)
        (void)fprintf(ctl->err,
                      "coordctl: %s no longer answers; if a service has entered mode shadow, see coordctl status "
                      "before you stop its node\n",
                      ctl_contact(ctl));
    for (size_t i = 0; exit_code == CTL_OK && i < json_item_count(services); i++) {
        const char *name = ctl_word(json_item(services, i), "name");
        struct ctl_text path = ctl_format("/v1/services/%s", name);
        struct json_t *now;

        if (!is_entering_shadow(json_item(services, i)))
            continue;
        now = waited ? ctl_try_get(ctl, path.text) : NULL; /* most have confirmed during the first wait */
        if (!is_informed(now))
            exit_code = await_holder(ctl, path.text, name, false);
        json_free(now);
        waited = true;
    }
    json_free(status);
    return exit_code;
}
