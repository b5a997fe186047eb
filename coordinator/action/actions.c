#include "action/action.h"

#include <stdlib.h>
#include <string.h>

#include "action/fence_program.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/json.h"

/* action_NAME stands in action_NAME.c, and action_route53_sets beside action_route53. */
#define ACTIONS(X)                                                                                                     \
    X(rfc2136)                                                                                                         \
    X(route53) X(route53_sets) X(cloudflare) X(run) X(kubernetes) X(redis) X(sql) X(http) X(notify) X(person) X(wait)

#define DECLARED(name) extern const struct action action_##name;
ACTIONS(DECLARED)
#define LISTED(name) &action_##name,
const struct action *const actions[] = { ACTIONS(LISTED) NULL };

#define ACTION_COUNT (sizeof actions / sizeof actions[0] - 1)

const struct record *const *action_records(void)
{
    static const struct record *records[ACTION_COUNT + 1]; /* written once: later another thread may be reading it */

    for (size_t i = 0; i < ACTION_COUNT && records[i] == NULL; i++)
        records[i] = actions[i]->with;
    return records;
}

const struct action *action_named(const char *name)
{
    for (size_t i = 0; i < ACTION_COUNT; i++)
        if (text_equal(actions[i]->with->name, name))
            return actions[i];
    return NULL;
}

static site_id site_of(void *ctx, const char *name)
{
    return state_site(ctx, name);
}

static const char *name_of(void *ctx, site_id site)
{
    return state_site_name(ctx, site);
}

struct site_names action_site_names(const struct state *s)
{
    return (struct site_names){ site_of, name_of, (void *)(uintptr_t)s, action_records() };
}

void *action_keys(const struct action *action, const struct takeover_step *step, struct error *err)
{
    const char *text = step->with[0] != '\0' ? step->with : "{}";
    struct json_t *keys = json_read(text, strlen(text), err);
    void *with = memory_zeroed(action->with_bytes);

    if (keys == NULL || json_to_record(keys, action->with, with, err) != STATUS_OK) {
        free(with);
        with = NULL;
    }
    json_free(keys);
    return with;
}

void action_by_hand(const struct service_config *service, const struct takeover_step *step, site_id site,
                    const char *site_name, char *out, size_t capacity_bytes)
{
    const struct action *action = action_named(step->action);
    const struct site_config *at = service_config_site(service, site);
    void *with = action != NULL && action->by_hand != NULL && at != NULL ? action_keys(action, step, NULL) : NULL;

    out[0] = '\0';
    if (with != NULL)
        action->by_hand(with, action->needs_address ? at->publish_address : site_name, out, capacity_bytes);
    free(with);
}

bool action_ready(const struct site_config *here, const struct takeover_step *step, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    const struct action *action = action_named(step->action);
    struct error err = ERROR_NONE;
    void *with = action != NULL ? action_keys(action, step, &err) : NULL;
    bool ready = with != NULL && (action->ready == NULL || action->ready(with, here, allowed, lack));

    if (action == NULL) {
        text_set(lack->what, sizeof lack->what, "this coordd knows no action %s", step->action);
        text_set(lack->fix, sizeof lack->fix, "install a newer coordd here");
    } else if (with == NULL) {
        text_set(lack->what, sizeof lack->what, "step %s cannot be read here: %s", step->name, err.text);
        text_set(lack->fix, sizeof lack->fix,
                 "coordctl apply -f FILE with a corrected one; or install the newest coordd here");
    }
    free(with);
    return ready;
}

static bool ready_for_others(const struct service_config *service, struct site_names names, site_id own,
                             const struct takeover_step *step, const struct allowed *allowed, struct allowed_lack *lack)
{
    const struct action *action = action_named(step->action);
    void *with = action->ready_for != NULL ? action_keys(action, step, NULL) : NULL;
    bool ready = true;

    for (uint8_t i = 0; with != NULL && ready && i < service->site_count; i++)
        ready = service->sites[i].site == own ||
                action->ready_for(with, names.name(names.ctx, service->sites[i].site), allowed, lack);
    free(with);
    return ready;
}

void actions_lack(const struct service_config *service, struct site_names names, site_id own,
                  const struct allowed *allowed, action_lack emit, void *ctx)
{
    const struct site_config *here = service_config_site(service, own);
    struct allowed_lack lack;

    for (uint8_t i = 0; here != NULL && i < STEP_PLACES; i++)
        if (service_config_has_step(service, i) &&
            (!action_ready(here, service_config_step(service, i), allowed, &lack) ||
             !ready_for_others(service, names, own, service_config_step(service, i), allowed, &lack)))
            emit(ctx, service, &lack);
    for (uint8_t i = 0; here != NULL && i < service->site_count; i++)
        if (service->sites[i].site != own && !fence_programs_listed(&service->sites[i], allowed, &lack))
            emit(ctx, service, &lack);
    if (here != NULL && here->watchdog_program[0] != '\0' &&
        allowed_program(allowed, here->watchdog_program, &lack) == NULL)
        emit(ctx, service, &lack);
    if (here != NULL && !fence_programs_differ(service, own, allowed, &lack))
        emit(ctx, service, &lack);
    for (uint8_t i = 0; i < service->notify_count; i++) /* any node may lead */
        if (allowed_secret(allowed, service->notify[i].receiver.to, NULL, &lack) == NULL)
            emit(ctx, service, &lack);
    for (uint8_t i = 0; i < service->site_count; i++)
        if (service->sites[i].password[0] != '\0' &&
            allowed_secret(allowed, service->sites[i].password, service->sites[i].host, &lack) == NULL)
            emit(ctx, service, &lack);
}
