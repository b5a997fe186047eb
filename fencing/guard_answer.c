#include "fencing/guard_answer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"

/* Reads from left to right; the first mismatch sticks. */
struct cursor {
    const char *at;
    bool bad;
};

/* Moves the cursor past `text`, which must stand there. Returns `c`. */
static struct cursor *after(struct cursor *c, const char *text)
{
    size_t length = strlen(text);

    if (c->bad || strncmp(c->at, text, length) != 0)
        c->bad = true;
    else
        c->at += length;
    return c;
}

#define DECIMAL "0123456789"

/* Only `digits` may stand in the number: strtoull() alone would also take a space, a sign or "0x". */
static uint64_t read_number(struct cursor *c, const char *digits, uint64_t max)
{
    size_t length = c->bad ? 0 : strspn(c->at, digits);
    char *end;
    uint64_t value;

    errno = 0;
    value = strtoull(c->at, &end, (int)strlen(digits));
    c->bad = length == 0 || end != c->at + length || errno != 0 || value > max;
    c->at += length;
    return c->bad ? 0 : value;
}

static uint64_t read_u64(struct cursor *c)
{
    return read_number(c, DECIMAL, UINT64_MAX);
}

static uint32_t read_u32(struct cursor *c)
{
    return (uint32_t)read_number(c, DECIMAL, UINT32_MAX);
}

static void read_word(struct cursor *c, char *out, size_t capacity_bytes)
{
    size_t length = c->bad ? 0 : strspn(c->at, "abcdefghijklmnopqrstuvwxyz_");

    if (length == 0 || length >= capacity_bytes) {
        c->bad = true;
        return;
    }
    text_set(out, capacity_bytes, "%.*s", (int)length, c->at);
    c->at += length;
}

static int64_t read_i64(struct cursor *c)
{
    bool negative = !c->bad && *c->at == '-';
    int64_t size;

    c->at += negative;
    size = (int64_t)read_number(c, DECIMAL, INT64_MAX);
    return negative ? -size : size;
}

/* Exactly sixteen digits; never 0, which is no instance. */
static instance_id read_instance(struct cursor *c)
{
    const char *begun = c->at;
    instance_id value = read_number(c, DECIMAL "abcdef", UINT64_MAX);

    c->bad = value == 0 || c->at != begun + 16;
    return value;
}

static bool read_bool(struct cursor *c)
{
    bool value = !c->bad && *c->at == '1';

    if (c->bad || (*c->at != '0' && *c->at != '1'))
        c->bad = true;
    else
        c->at++;
    return value;
}

static enum guard_state read_state(struct cursor *c)
{
    static const char *const words[] = {
        [GUARD_OPEN] = "open ", [GUARD_CLOSED] = "closed ", [GUARD_BYPASS] = "bypass "
    };

    for (int i = 0; i < (int)(sizeof words / sizeof words[0]); i++) {
        if (!c->bad && strncmp(c->at, words[i], strlen(words[i])) == 0) {
            c->at += strlen(words[i]) - 1; /* the space belongs to the next field */
            return (enum guard_state)i;
        }
    }
    c->bad = true;
    return GUARD_CLOSED;
}

static void read_status(struct cursor *c, struct guard_status *s)
{
    s->instance = read_instance(after(c, " instance="));
    s->state = read_state(after(c, " state="));
    s->epoch = read_u64(after(c, " epoch="));
    s->deadline_us = read_i64(after(c, " deadline_us="));
    s->now_us = read_i64(after(c, " now_us="));
    s->closed_epoch = read_u64(after(c, " closed_epoch="));
    s->refused_count = read_u64(after(c, " refused="));
    s->in_recovery = read_bool(after(c, " in_recovery="));
    s->enforcing = read_bool(after(c, " enforcing="));
    s->sealed = read_bool(after(c, " sealed="));
    s->system = read_u64(after(c, " system="));
    s->timeline = read_u32(after(c, " timeline="));
    s->lsn = read_u64(after(c, " lsn="));
    s->replayed_timeline = read_u32(after(c, " replayed_timeline="));
    s->replayed_lsn = read_u64(after(c, " replayed_lsn="));
    s->end_lsn = read_u64(after(c, " end_lsn="));
    read_word(after(c, " obstacle="), s->obstacle, sizeof s->obstacle);
    if (!c->bad && strncmp(c->at, " glass=", strlen(" glass=")) == 0)
        s->glass_broken = read_bool(after(c, " glass="));
    if (c->bad || *c->at == '\0')
        return; /* this guard was never given a partner */
    s->order = read_u64(after(c, " order="));
    s->required = read_bool(after(c, " required="));
    s->confirmed_lsn = read_u64(after(c, " confirmed="));
}

static enum status parse_refusal(const char *line, struct guard_answer *answer, struct error *err)
{
    struct cursor c = { .at = line };

    read_word(after(&c, "refused reason="), answer->reason, sizeof answer->reason);
    if (c.bad || *c.at != '\0')
        return error_set(err, STATUS_CORRUPT, "lease_guard: a refusal without a reason");
    return error_set(err, STATUS_REFUSED, "lease_guard refused: %s", answer->reason);
}

enum status guard_answer_parse(enum guard_request_kind kind, const char *line, struct guard_answer *answer,
                               struct error *err)
{
    struct cursor c = { .at = line };

    if (strncmp(line, "refused ", 8) == 0)
        return parse_refusal(line, answer, err);
    if (strncmp(line, "invalid ", 8) == 0)
        return error_set(err, STATUS_INVALID, "lease_guard did not understand the request: %s", line + 8);
    (void)after(&c, "ok");
    if (kind == GUARD_REQUEST_OPEN)
        answer->status.deadline_us = read_i64(after(&c, " deadline_us="));
    if (kind == GUARD_REQUEST_STATUS)
        read_status(&c, &answer->status);
    if (c.bad || *c.at != '\0')
        return error_set(err, STATUS_CORRUPT, "lease_guard: the answer breaks the protocol");
    return STATUS_OK;
}
