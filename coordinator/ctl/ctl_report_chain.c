/* The chain protects only its text (core/chain.c), while a page shows the record's other fields. This file compares the two. */
#include "ctl/ctl_report.h"

#include "base/sha256.h"
#include "base/text.h"
#include "core/gates.h"

#include <inttypes.h>
#include <string.h>

/* "": `line` is the last. */
static const char *next_line(const char *line)
{
    const char *end = strchr(line, '\n');

    return end != NULL ? end + 1 : "";
}

/* What follows KEY= in this line; "": it has no such key. Only the first mention counts, since free text may follow. */
static const char *value_of(const char *line, const char *key)
{
    size_t length = strlen(key);

    for (const char *at = line; *at != '\0' && *at != '\n'; at++)
        if ((at == line || at[-1] == ' ') && strncmp(at, key, length) == 0 && at[length] == '=')
            return at + length + 1;
    return "";
}

static bool has_word(const char *line, const char *key, const char *word)
{
    const char *value = value_of(line, key);

    return strcspn(value, " \n") == strlen(word) && strncmp(value, word, strlen(word)) == 0;
}

/* `field` is a word or a number; null counts as 0. */
static bool has_field(const char *line, const char *key, const struct json_t *o, const char *field)
{
    return has_word(line, key, ctl_word_or(o, field, ctl_digits(o, field).text));
}

/* What follows `text` at the start of `chained`; NULL: it does not stand there. The chain has a `?` for each byte that is not ASCII; the record may have a blank. */
static const char *skip_text(const char *chained, const char *text)
{
    for (; *text != '\0'; text++, chained++)
        if (*chained != *text && (*chained != '?' || (*text > ' ' && *text <= '~')))
            return NULL;
    return chained;
}

/* A text of coord's own is chained as <word|values>. Its sentence depends on the version, so it is not compared. */
static bool ends_with_text(const char *chained, const char *text)
{
    const char *rest = skip_text(chained, text);

    return chained[0] == '<' || (rest != NULL && rest[0] == '\n');
}

static bool has_overrides(const char *line, const struct json_t *words)
{
    uint32_t gates = 0;

    for (size_t i = 0; i < json_item_count(words); i++) {
        enum gate gate = 0;

        while (gate < GATE_COUNT && !text_equal(gate_word(gate), ctl_item(words, i)))
            gate++;
        gates |= 1u << gate; /* no operation has the bit of an unknown word */
    }
    return has_word(line, "overrides", ctl_format("%" PRIu32, gates).text);
}

static const char *unchained_order(const char *line, const struct json_t *op)
{
    const char *reason;

    if (!has_word(line, "certificate", ctl_word_or(op, "certificate", "")))
        return "certificate";
    if (!has_overrides(line, json_look(op, "overrides")))
        return "overrides";
    if (ctl_is(op, "kind", "failover")) /* the record names nobody */
        reason = ctl_is(op, "by", "automatic") ? value_of(line, "reason") : NULL;
    else
        reason = skip_text(value_of(line, "by"), ctl_format("%s reason=", ctl_word_or(op, "by", "")).text);
    if (reason == NULL)
        return "by";
    return ends_with_text(reason, ctl_word_or(op, "reason", "")) ? NULL : "reason";
}

static bool has_steps(const char *line, const struct json_t *steps)
{
    for (size_t i = 0; i < json_item_count(steps); i++, line = next_line(line)) {
        const struct json_t *step = json_item(steps, i);
        bool ended = ctl_is(step, "state", "done") || !json_look_null(step, "ended_ms");

        if (!has_field(line, "step", step, "step") || !has_field(line, "state", step, "state") ||
            !has_field(line, "attempt", step, "attempt") || !has_field(line, "started_ms", step, "started_ms") ||
            (ended && !has_field(line, "ended_ms", step, "ended_ms")) ||
            !ends_with_text(value_of(line, "detail"), ctl_word_or(step, "detail", "")))
            return false;
    }
    return line[0] == '\0';
}

/* A reader compares these two with the pages before and after. */
static bool has_digests(const char *text, const struct json_t *chain)
{
    char digest[SHA256_TEXT_BYTES];

    sha256_text(text, digest);
    return ctl_is(chain, "sha256", digest) && has_word(text, "previous", ctl_word_or(chain, "previous", ""));
}

const char *ctl_unchained_field(const struct json_t *move, const char *text)
{
    const struct json_t *op = json_look(move, "operation");
    const char *what = next_line(text), *order = next_line(what), *times = next_line(order), *field;
    const struct {
        const char *line, *key, *field;
    } rows[] = {
        { what, "operation", "id" },
        { what, "drill", "drill" },
        { what, "kind", "kind" },
        { what, "state", "state" },
        { order, "epoch", "new_epoch" },
        { times, "detected_ms", "detected_ms" },
        { times, "started_ms", "started_ms" },
        { times, "ended_ms", "ended_ms" },
    };

    if (strncmp(text, CHAIN_LEAD, strlen(CHAIN_LEAD)) != 0)
        return "chain";
    if (!has_field(what, "number", move, "number"))
        return "number";
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (!has_field(rows[i].line, rows[i].key, op, rows[i].field))
            return rows[i].field;
    field = has_steps(next_line(times), json_look(op, "steps")) ? unchained_order(order, op) : "steps";
    return field != NULL || has_digests(text, json_look(move, "chain")) ? field : "chain";
}
