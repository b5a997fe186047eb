#include "core/event.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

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

/* Copies up to the character `end`, and returns what follows it. Cuts what does not fit. */
static const char *take(const char *from, char end, char *out, size_t capacity_bytes)
{
    size_t length = 0;

    for (; *from != '\0' && *from != end; from++)
        if (length + 1 < capacity_bytes)
            out[length++] = *from;
    out[length] = '\0';
    return *from != '\0' ? from + 1 : from;
}

void event_say(const struct state *s, const struct event *e, char out[EVENT_TEXT_MAX_BYTES], event_each each, void *ctx)
{
    char service[NAME_MAX_BYTES], name[NAME_MAX_BYTES], value[EVENT_FACTS_MAX_BYTES], part[EVENT_TEXT_MAX_BYTES];
    const char *rest = take(e->facts, '\t', service, sizeof service);
    const char *p = facts[e->fact].sentence;
    char *to = out;

    out[0] = '\0';
    while (*p != '\0') {
        int plain = 0;

        while (p[plain] != '\0' && p[plain] != '{' && p[plain] != '[' && p[plain] != ']')
            plain++;
        text_add(to, EVENT_TEXT_MAX_BYTES, "%.*s", plain, p);
        p += plain;
        if (*p == '[') {
            to = part;
            part[0] = '\0';
            p++;
        } else if (*p == ']') {
            text_add(out, EVENT_TEXT_MAX_BYTES, "%s", value[0] != '\0' ? part : "");
            to = out;
            p++;
        } else if (*p == '{') {
            p = take(p + 1, '}', name, sizeof name);
            if (text_equal(name, "service"))
                text_set(value, sizeof value, "%s", service);
            else if (text_equal(name, "site"))
                text_set(value, sizeof value, "%s", state_site_name(s, e->site));
            else if (text_equal(name, "operation"))
                text_set(value, sizeof value, "%" PRIu64, e->operation);
            else
                rest = take(rest, strchr(p, '{') != NULL ? '\t' : '\0', value, sizeof value);
            text_add(to, EVENT_TEXT_MAX_BYTES, "%s", value);
            if (each != NULL && !text_equal(name, "service") && !text_equal(name, "site") &&
                !text_equal(name, "operation"))
                each(ctx, name, value);
        }
    }
}

const struct event *event_get(const struct state *s, uint64_t number)
{
    const struct event *e = &s->events.slots[number % EVENTS_MAX];

    return number != 0 && e->number == number ? e : NULL;
}
