/* A drill's steps are often copied from the takeover. Refuses one that still names production's DNS name, namespace, program or Redis. Refuses a DNS
 * name or a Redis that two services move, too. */
#include "config/services.h"

#include "action/action.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/drill.h"
#include "core/stand_down.h"
#include "io/json.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The names of a step that points DNS, counted from 0; NULL: there are no more. */
static const char *name_at(const struct json_t *keys, size_t i)
{
    return i == 0 ? json_look_text(keys, "name") : json_item_text(json_look(keys, "also"), i - 1);
}

static size_t name_length(const char *name)
{
    size_t length = strlen(name);

    return length > 0 && name[length - 1] == '.' ? length - 1 : length;
}

/* True when `real` is `name`, or with `wildcards` a wildcard that matches it. */
static bool covers(const char *real, const char *name, bool wildcards)
{
    const char *tail = wildcards && real[0] == '*' ? real + 1 : real;
    size_t length = name_length(name), tail_length = name_length(tail);

    return (tail == real ? length == tail_length : length > tail_length) &&
           strncasecmp(name + length - tail_length, tail, tail_length) == 0;
}

static const char *shared_name(const struct json_t *drill, const struct json_t *real, bool wildcards)
{
    const char *a, *b;

    for (size_t i = 0; (a = name_at(drill, i)) != NULL; i++)
        for (size_t k = 0; (b = name_at(real, k)) != NULL; k++)
            if (covers(b, a, wildcards))
                return a;
    return NULL;
}

/* A step with its keys. Each step is compared with thousands of others, so its keys are read only once. */
struct use {
    const struct service_config *service;
    const struct takeover_step *step;
    const struct action *action;
    struct json_t *keys;
    const char *moved; /* the target, if the step moves it with the service; else NULL */
};

struct uses {
    size_t count;
    struct use list[SERVICES_MAX * TAKEOVER_MAX * (1 + RUNBOOKS_MAX)];
};

static struct use use_of(const struct service_config *service, const struct takeover_step *step)
{
    const struct action *action = action_named(step->action);
    struct use use = { service, step, action, json_read(step->with, strlen(step->with), NULL), NULL };
    void *with = action->moves_target != NULL ? action_keys(action, step, NULL) : NULL;

    if (with != NULL && action->moves_target(with))
        use.moved = json_look_text(use.keys, action->target);
    free(with);
    return use;
}

static void compare(const struct use *drill, const struct use *real, struct yaml *y)
{
    const char *name =
        drill->action->points_dns && real->action->points_dns ? shared_name(drill->keys, real->keys, true) : NULL;
    const char *target = drill->action->target;

    if (name != NULL)
        yaml_error(y, drill->step->action, "%s is a name of service '%s': a drill needs a name of its own", name,
                   real->service->name);
    if (target != NULL && real->action == drill->action) {
        const char *a = json_look_text(drill->keys, target), *b = json_look_text(real->keys, target);

        if (a == NULL || a[0] == '\0' || (b != NULL && text_equal(a, b)))
            yaml_error(
                y, drill->step->action,
                "step '%s' could act on production, like step '%s' of service '%s': a drill needs a `%s` of its own",
                drill->step->name, real->step->name, real->service->name, target);
    }
}

/* The teardown must be able to remove what a step of drill-isolated makes, and must remove nothing else. */
static void check_removable(const struct use *drill, bool teardown, struct yaml *y)
{
    const char *target = drill->action->target != NULL ? json_look_text(drill->keys, drill->action->target) : NULL;
    struct error err = ERROR_NONE;

    if (drill->action->sound_in_drill(target, drill->service->name, teardown, &err) != STATUS_OK)
        yaml_error(y, drill->step->action, "step '%s' %s", drill->step->name, err.text);
}

static void check_drills(const struct service_config *c, const struct uses *real, struct yaml *y)
{
    for (const struct runbook *book = c->runbooks; book < c->runbooks + c->runbook_count; book++) {
        enum drill_part part = drill_part_of(book->name);

        for (unsigned i = 0; part != PART_NONE && i < book->step_count; i++) {
            const struct use drill = use_of(c, &book->steps[i]);

            for (size_t k = 0; k < real->count; k++)
                compare(&drill, &real->list[k], y);
            if ((part == PART_ISOLATED || part == PART_TEARDOWN) && drill.action->sound_in_drill != NULL)
                check_removable(&drill, part == PART_TEARDOWN, y);
            json_free(drill.keys);
        }
    }
}

/* A provider's tools may print a zone's id as the last part of a path. */
static const char *zone_of(const struct json_t *keys)
{
    const char *zone = json_look_text(keys, "zone"), *slash = strrchr(zone, '/');

    return slash != NULL ? slash + 1 : zone;
}

/* The sentinel would give the name to the service that moves first, and the other one's step would fail for good. */
static void check_name(const struct use *mine, const struct uses *takeovers, struct yaml *y)
{
    for (const struct use *other = takeovers->list; other->service != mine->service; other++) {
        const char *name = other->action->points_dns ? shared_name(mine->keys, other->keys, false) : NULL;

        if (name != NULL && covers(zone_of(mine->keys), zone_of(other->keys), false))
            yaml_error(y, mine->step->action, "%s follows service '%s' already: give each service a name of its own",
                       name, other->service->name);
    }
}

static bool share_a_site(const struct service_config *a, const struct service_config *b)
{
    for (const struct site_config *at = a->sites; at < a->sites + a->site_count; at++)
        if (service_config_site(b, at->site) != NULL)
            return true;
    return false;
}

/* Services move one by one. The first to leave would take the other's Redis along, and its `on_leave` would drop what the other has written since. */
static void check_moved(const struct use *mine, const struct uses *real, struct yaml *y)
{
    for (const struct use *other = real->list; other < real->list + real->count; other++)
        if (other->service < mine->service && other->action == mine->action && other->moved != NULL &&
            text_equal(other->moved, mine->moved) && share_a_site(mine->service, other->service)) {
            yaml_error(y, mine->step->action, "`%s: %s` moves with service '%s' already: give each service its own",
                       mine->action->target, mine->moved, other->service->name);
            return;
        }
}

static void add_uses(struct uses *uses, const struct service_config *c, const struct takeover_step *steps,
                     unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        uses->list[uses->count++] = use_of(c, &steps[i]);
}

void services_check_targets(const struct services_config *config, struct yaml *y)
{
    const struct service_config *const end = config->services + config->count;
    struct uses *real = memory_zeroed(sizeof *real);

    for (const struct service_config *c = config->services; c < end; c++)
        add_uses(real, c, c->takeover, c->takeover_count);
    for (size_t i = 0; i < real->count; i++)
        if (real->list[i].action->points_dns)
            check_name(&real->list[i], real, y);
    /* `on_leave` and `on_abort` stop the application, and a teardown may run at the site that has just become the primary. */
    for (const struct service_config *c = config->services; c < end; c++)
        for (const struct runbook *book = c->runbooks; book < c->runbooks + c->runbook_count; book++)
            if (stand_down_is(c, book->name))
                add_uses(real, c, book->steps, book->step_count);
    for (size_t i = 0; i < real->count; i++)
        if (real->list[i].moved != NULL)
            check_moved(&real->list[i], real, y);
    for (const struct service_config *c = config->services; c < end; c++)
        check_drills(c, real, y);
    for (size_t i = 0; i < real->count; i++)
        json_free(real->list[i].keys);
    free(real);
}
