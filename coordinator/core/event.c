#include "core/event.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "core/state.h"

ENUM_WORDS(event_kind_word, enum event_kind, EVENT_KIND_LIST, "no_kind");

static const struct {
    const char *word, *sentence;
    enum event_kind kind;
} facts[FACT_COUNT] = {
#define FACT(name, word, kind, sentence) [name] = { (word), (sentence), (kind) },
    FACT_LIST(FACT)
#undef FACT
};

enum event_kind event_kind(const struct event *e)
{
    return facts[e->fact].kind;
}

const char *event_fact_word(const struct event *e)
{
    return facts[e->fact].word;
}

void event_add(struct state *s, enum fact fact, service_id service, site_id site, operation_id operation,
               const char *format, ...)
{
    uint64_t number = ++s->events.last_number;
    struct event *e = &s->events.slots[number % EVENTS_MAX];
    char rest[EVENT_FACTS_MAX_BYTES];
    va_list args;

    ASSERT((unsigned)fact < FACT_COUNT);
    *e = (struct event){ .number = number,
                         .index = s->applied_index,
                         .at_ms = s->now_ms,
                         .fact = fact,
                         .service = service,
                         .site = site,
                         .operation = operation };
    va_start(args, format);
    text_set_list(rest, sizeof rest, format, args);
    va_end(args);
    text_set(e->facts, sizeof e->facts, "%s\t%s", service < SERVICES_MAX ? s->services[service].config.name : "", rest);
}

struct sentence event_say(const struct state *s, const struct event *e, sentence_each each, void *ctx)
{
    const char *tab = strchr(e->facts, '\t');
    int name_bytes = tab != NULL ? (int)(tab - e->facts) : 0;
    char service[NAME_MAX_BYTES], operation[24];
    const struct sentence_frame frame = { service, state_site_name(s, e->site), operation, each, ctx };

    text_set(service, sizeof service, "%.*s", name_bytes, e->facts);
    text_set(operation, sizeof operation, "%" PRIu64, e->operation);
    return sentence_fill(facts[e->fact].sentence, tab != NULL ? tab + 1 : "", &frame);
}

const struct event *event_get(const struct state *s, uint64_t number)
{
    const struct event *e = &s->events.slots[number % EVENTS_MAX];

    return number != 0 && e->number == number ? e : NULL;
}

struct configurer {
    struct sentence name, who;
};

static void take_configurer(void *ctx, const char *name, const char *value)
{
    struct configurer *c = ctx;

    if (text_equal(name, "name"))
        (void)text_copy(c->name.text, sizeof c->name.text, value);
    else if (text_equal(name, "who"))
        (void)text_copy(c->who.text, sizeof c->who.text, value);
}

struct sentence event_last_configurer(const struct state *s, const char *removed)
{
    const struct event *e;

    for (uint64_t number = s->events.last_number; (e = event_get(s, number)) != NULL; number--) {
        struct configurer found = { 0 };

        if (e->fact != FACT_REMOVED && e->fact != FACT_CONFIGURED)
            continue;
        (void)event_say(s, e, take_configurer, &found);
        if (removed == NULL || text_equal(found.name.text, removed))
            return found.who;
    }
    return (struct sentence){ "somebody" };
}
