#include "core/phrase.h"

#include <string.h>

#include "base/check.h"
#include "base/text.h"

#define WORD_MAX_BYTES 40

/* The phrases, and behind them the obstacles. */
static const struct row {
    const char *word, *pattern;
} rows[PHRASE_COUNT + OBSTACLE_COUNT] = {
#define PHRASE(name, word, pattern) [name] = { (word), (pattern) },
#define OBSTACLE(name, word, repair, why) [PHRASE_COUNT + (name)] = { (word), repair " at {site}: " why },
    PHRASE_LIST(PHRASE) OBSTACLE_LIST(OBSTACLE)
#undef OBSTACLE
#undef PHRASE
};

static struct phrase enclose(const char *word, const char *values)
{
    struct phrase p = { 0 };

    text_set(p.facts, sizeof p.facts, "%c%s%s%s%c", PHRASE_OPENS, word, values[0] != '\0' ? "\t" : "", values,
             PHRASE_CLOSES);
    return p;
}

struct phrase phrase_of_list(enum phrase_kind kind, const char *format, va_list args)
{
    char values[PHRASE_MAX_BYTES];

    ASSERT((unsigned)kind < PHRASE_COUNT);
    text_set_list(values, sizeof values, format, args);
    return enclose(rows[kind].word, values);
}

struct phrase phrase_of(enum phrase_kind kind, const char *format, ...)
{
    struct phrase p;
    va_list args;

    va_start(args, format);
    p = phrase_of_list(kind, format, args);
    va_end(args);
    return p;
}

struct phrase phrase_of_obstacle(enum obstacle obstacle, const char *site)
{
    ASSERT((unsigned)obstacle < OBSTACLE_COUNT);
    return enclose(rows[PHRASE_COUNT + obstacle].word, site);
}

struct phrase phrase_quote(const char *text)
{
    struct phrase p;

    text_set(p.facts, sizeof p.facts, "%s", text);
    return p;
}

void phrase_put(char *reason, size_t capacity_bytes, struct phrase p)
{
    text_set(reason, capacity_bytes, "%s", p.facts);
}

bool phrase_given(const struct phrase *p)
{
    return p->facts[0] != '\0';
}

/* Copies up to the character `end`, and returns what follows it. An `end` inside a phrase does not count. Cuts what does not fit. */
static const char *take(const char *from, char end, char *out, size_t capacity_bytes)
{
    size_t length = 0, depth = 0;

    for (; *from != '\0' && (*from != end || depth > 0); from++) {
        if (*from == PHRASE_OPENS)
            depth++;
        else if (*from == PHRASE_CLOSES && depth > 0)
            depth--;
        if (length + 1 < capacity_bytes)
            out[length++] = *from;
    }
    out[length] = '\0';
    return *from != '\0' ? from + 1 : from;
}

/* Says `facts`, and writes the phrase's word ("" for a plain text). The recursion ends, because a phrase is longer than each of its values. */
static struct sentence say(const char *facts, char word[WORD_MAX_BYTES])
{
    char inside[PHRASE_MAX_BYTES];
    struct sentence out;
    const char *values;

    word[0] = '\0';
    text_set(out.text, sizeof out.text, "%s", facts);
    if (facts[0] != PHRASE_OPENS)
        return out;
    (void)take(facts + 1, PHRASE_CLOSES, inside, sizeof inside);
    values = take(inside, '\t', word, WORD_MAX_BYTES);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (text_equal(rows[i].word, word))
            return sentence_fill(rows[i].pattern, values, NULL);
    text_clean(out.text, strlen(out.text), false); /* the word was cut off, or a newer coordd has written it */
    return out;
}

bool phrase_is(const struct phrase *p, enum phrase_kind kind)
{
    char word[WORD_MAX_BYTES];

    (void)say(p->facts, word);
    return text_equal(word, rows[kind].word);
}

struct sentence phrase_say(struct phrase p)
{
    char word[WORD_MAX_BYTES];

    return say(p.facts, word);
}

static const char *in_frame(const struct sentence_frame *frame, const char *name)
{
    return frame == NULL                   ? NULL
           : text_equal(name, "service")   ? frame->service
           : text_equal(name, "site")      ? frame->site
           : text_equal(name, "operation") ? frame->operation
                                           : NULL;
}

static struct sentence say_value(const char *name, const char *value, const struct sentence_frame *frame)
{
    char word[WORD_MAX_BYTES];
    struct sentence out = say(value, word);
    size_t length = strlen(name);
    int64_t ms = 0;

    if (frame != NULL && frame->each != NULL) {
        frame->each(frame->ctx, name, out.text);
        if (word[0] != '\0')
            frame->each(frame->ctx, "cause", word);
    }
    if (length < 3 || !text_equal(name + length - 3, "_ms") || value[0] == '\0')
        return out;
    for (; *value >= '0' && *value <= '9' && ms < INT64_MAX / 100; value++) /* a negative span is said as 0 */
        ms = ms * 10 + (*value - '0');
    (void)text_span(out.text, ms);
    return out;
}

struct sentence sentence_fill(const char *pattern, const char *values, const struct sentence_frame *frame)
{
    struct sentence out = { "" }, optional = { "" }, said = { "" };
    char name[WORD_MAX_BYTES], value[PHRASE_MAX_BYTES];
    char *to = out.text;

    for (const char *p = pattern; *p != '\0';) {
        char c = *p++;

        if (c == '[') {
            to = optional.text;
            to[0] = '\0';
        } else if (c == ']') {
            to = out.text;
            text_add(to, SENTENCE_TEXT_MAX_BYTES, "%s", said.text[0] != '\0' ? optional.text : "");
        } else if (c == '{') {
            p = take(p, '}', name, sizeof name);
            if (in_frame(frame, name) != NULL) {
                text_set(said.text, sizeof said.text, "%s", in_frame(frame, name));
            } else { /* the last value takes all that is left: a person's text may have a tab */
                values = take(values, strchr(p, '{') != NULL ? '\t' : '\0', value, sizeof value);
                said = say_value(name, value, frame);
            }
            text_add(to, SENTENCE_TEXT_MAX_BYTES, "%s", said.text);
        } else {
            int plain = 0;

            while (p[plain] != '\0' && strchr("{[]", p[plain]) == NULL)
                plain++;
            text_add(to, SENTENCE_TEXT_MAX_BYTES, "%c%.*s", c, plain, p);
            p += plain;
        }
    }
    return out;
}
