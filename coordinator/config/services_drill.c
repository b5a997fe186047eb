/* A drill's steps are often copied from the takeover. Refuses one that still names production's DNS name, namespace, program or Redis. Refuses a DNS
 * name that two services move, too. */
#include "config/services.h"

#include "action/action.h"
#include "base/text.h"
#include "core/drill.h"
#include "core/stand_down.h"
#include "io/json.h"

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

static void compare(const struct takeover_step *drill, const struct takeover_step *real, const char *service,
                    struct yaml *y)
{
    struct error err = ERROR_NONE;
    struct json_t *mine = json_read(drill->with, strlen(drill->with), &err);
    struct json_t *theirs = json_read(real->with, strlen(real->with), &err);
    const struct action *action = action_named(drill->action);
    const char *name =
        action->points_dns && action_named(real->action)->points_dns ? shared_name(mine, theirs, true) : NULL;
    const char *target = action->target;

    if (name != NULL)
        yaml_error(y, drill->action, "%s is a name of service '%s': a drill needs a name of its own", name, service);
    if (target != NULL && text_equal(real->action, drill->action)) {
        const char *a = json_look_text(mine, target), *b = json_look_text(theirs, target);

        if (a == NULL || a[0] == '\0' || (b != NULL && text_equal(a, b)))
            yaml_error(
                y, drill->action,
                "step '%s' could act on production, like step '%s' of service '%s': a drill needs a `%s` of its own",
                drill->name, real->name, service, target);
    }
    json_free(mine);
    json_free(theirs);
}

/* `on_leave` and `on_abort` stop the application, and a teardown may run at the site that has just become the primary. */
static void compare_with_service(const struct takeover_step *drill, const struct service_config *real, struct yaml *y)
{
    for (unsigned i = 0; i < real->takeover_count; i++)
        compare(drill, &real->takeover[i], real->name, y);
    for (const struct runbook *book = real->runbooks; book < real->runbooks + real->runbook_count; book++)
        for (unsigned i = 0; stand_down_is(real, book->name) && i < book->step_count; i++)
            compare(drill, &book->steps[i], real->name, y);
}

/* The teardown must be able to remove what a step of drill-isolated makes, and must remove nothing else. */
static void check_removable(const struct takeover_step *step, const struct action *action, const char *service,
                            bool teardown, struct yaml *y)
{
    struct json_t *keys = json_read(step->with, strlen(step->with), NULL);
    const char *target = action->target != NULL ? json_look_text(keys, action->target) : NULL;
    struct error err = ERROR_NONE;

    if (action->sound_in_drill(target, service, teardown, &err) != STATUS_OK)
        yaml_error(y, step->action, "step '%s' %s", step->name, err.text);
    json_free(keys);
}

void services_check_drills(const struct services_config *config, const struct service_config *c, struct yaml *y)
{
    for (unsigned book = 0; book < c->runbook_count; book++) {
        const struct runbook *runbook = &c->runbooks[book];
        enum drill_part part = drill_part_of(runbook->name);

        for (unsigned i = 0; part != PART_NONE && i < runbook->step_count; i++) {
            const struct takeover_step *step = &runbook->steps[i];
            const struct action *action = action_named(step->action);

            for (unsigned k = 0; k < config->count; k++)
                compare_with_service(step, &config->services[k], y);
            if ((part == PART_ISOLATED || part == PART_TEARDOWN) && action->sound_in_drill != NULL)
                check_removable(step, action, c->name, part == PART_TEARDOWN, y);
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
static void compare_names(const struct takeover_step *step, const struct takeover_step *other, const char *service,
                          struct yaml *y)
{
    struct json_t *mine = json_read(step->with, strlen(step->with), NULL);
    struct json_t *theirs = json_read(other->with, strlen(other->with), NULL);
    const char *name = shared_name(mine, theirs, false);

    if (name != NULL && covers(zone_of(mine), zone_of(theirs), false))
        yaml_error(y, step->action, "%s follows service '%s' already: give each service a name of its own", name,
                   service);
    json_free(mine);
    json_free(theirs);
}

void services_check_names(const struct services_config *config, const struct service_config *c, struct yaml *y)
{
    for (const struct service_config *other = config->services; other < c; other++)
        for (unsigned i = 0; i < c->takeover_count; i++)
            for (unsigned k = 0; action_named(c->takeover[i].action)->points_dns && k < other->takeover_count; k++)
                if (action_named(other->takeover[k].action)->points_dns)
                    compare_names(&c->takeover[i], &other->takeover[k], other->name, y);
}
