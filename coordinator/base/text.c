#include "base/text.h"

#include "base/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void text_set(char *out, size_t capacity_bytes, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text_set_list(out, capacity_bytes, format, args);
    va_end(args);
}

/* The dots replace whole characters and fill the buffer, so that nothing can be added behind them. */
static void mark_cut(char *out, size_t capacity_bytes)
{
    size_t at;

    if (capacity_bytes < sizeof TEXT_CUT)
        return;
    at = capacity_bytes - sizeof TEXT_CUT;
    for (int back = 0; back < 3 && at > 0 && ((unsigned char)out[at] & 0xc0) == 0x80; back++)
        at--;
    memset(out + at, '.', capacity_bytes - 1 - at);
}

void text_set_list(char *out, size_t capacity_bytes, const char *format, va_list args)
{
    memset(out, 0, capacity_bytes); /* equal texts are equal bytes */
    if (vsnprintf(out, capacity_bytes, format, args) >= (int)capacity_bytes)
        mark_cut(out, capacity_bytes);
}

void text_add(char *out, size_t capacity_bytes, const char *format, ...)
{
    size_t used = strnlen(out, capacity_bytes);
    va_list args;

    if (used >= capacity_bytes)
        return;
    va_start(args, format);
    if (vsnprintf(out + used, capacity_bytes - used, format, args) >= (int)(capacity_bytes - used))
        mark_cut(out, capacity_bytes);
    va_end(args);
}

const char *text_short(char *out, size_t capacity_bytes, const char *text)
{
    text_set(out, capacity_bytes, "%.*s", (int)capacity_bytes, text);
    return out;
}

const char *text_span(char out[TEXT_SPAN_MAX_BYTES], int64_t ms)
{
    int64_t seconds = ms <= 0 ? 0 : ms / 1000 + (ms % 1000 != 0);
    int64_t minutes = seconds / 60 + (seconds % 60 != 0);

    if (seconds < 120)
        text_set(out, TEXT_SPAN_MAX_BYTES, "%" PRId64 " s", seconds);
    else if (minutes < 120)
        text_set(out, TEXT_SPAN_MAX_BYTES, "%" PRId64 " min", minutes);
    else
        text_set(out, TEXT_SPAN_MAX_BYTES, "%" PRId64 " h %" PRId64 " min", minutes / 60, minutes % 60);
    return out;
}

bool text_equal(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

bool text_alike(const char *a, const char *b)
{
    for (;; a++, b++) {
        a += strspn(a, "0123456789");
        b += strspn(b, "0123456789");
        if (*a != *b || *a == '\0')
            return *a == *b;
    }
}

bool text_has_word(const char *list, const char *word)
{
    for (const char *begin = list, *at = list;; at++) {
        if (*at != ' ' && *at != '|' && *at != '\0')
            continue;
        if (at > begin && (size_t)(at - begin) == strlen(word) && memcmp(begin, word, (size_t)(at - begin)) == 0)
            return true;
        if (*at == '\0')
            return false;
        begin = at + 1;
    }
}

size_t text_character_bytes(const char *text, size_t left_bytes)
{
    static const uint32_t least[5] = { 0, 0, 0x80, 0x800, 0x10000 };
    const unsigned char *at = (const unsigned char *)text;
    size_t length = at[0] < 0x80 ? 1 : at[0] < 0xc2 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : at[0] < 0xf5 ? 4 : 0;
    uint32_t code = at[0] & (0x7fu >> length);

    if (length > left_bytes)
        return 0;
    for (size_t i = 1; i < length; i++) {
        if ((at[i] & 0xc0) != 0x80)
            return 0;
        code = (code << 6) | (at[i] & 0x3fu);
    }
    return code < least[length] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? 0 : length;
}

static bool steers_a_terminal(const unsigned char *at, size_t length)
{
    if (length == 1)
        return at[0] < 0x20 || at[0] == 0x7f;
    if (length == 2) /* U+0080 to U+009F: the control characters of eight bits */
        return at[0] == 0xc2 && at[1] < 0xa0;
    if (length == 3 &&
        at[0] == 0xe2) /* U+200E, U+200F, U+202A to U+202E, U+2066 to U+2069: direction; U+2028, U+2029: line ends */
        return (at[1] == 0x80 && (at[2] == 0x8e || at[2] == 0x8f || (at[2] >= 0xa8 && at[2] <= 0xae))) ||
               (at[1] == 0x81 && at[2] >= 0xa6 && at[2] <= 0xa9);
    return false;
}

void text_clean(char *text, size_t length_bytes, bool keep_lines)
{
    unsigned char *at = (unsigned char *)text;

    while (length_bytes > 0) {
        size_t length = text_character_bytes((const char *)at, length_bytes);
        bool kept = keep_lines && (at[0] == '\n' || at[0] == '\t');

        if (length == 0)
            at[0] = '?';
        else if (!kept && steers_a_terminal(at, length))
            memset(at, ' ', length);
        length = length == 0 ? 1 : length;
        at += length;
        length_bytes -= length;
    }
}

/* Edits (insert, delete, replace, swap of neighbours) between two short words; `limit` + 1 when there are more. */
static unsigned distance(const char *a, const char *b, unsigned limit)
{
    unsigned rows[3][34];
    size_t la = strlen(a), lb = strlen(b);

    if (la > 32 || lb > 32)
        return limit + 1;
    for (unsigned j = 0; j <= lb; j++)
        rows[0][j] = j;
    for (unsigned i = 1; i <= la; i++) {
        unsigned *now = rows[i % 3], *before = rows[(i + 2) % 3], *two_before = rows[(i + 1) % 3];
        now[0] = i;
        for (unsigned j = 1; j <= lb; j++) {
            unsigned best = before[j - 1] + (a[i - 1] != b[j - 1] ? 1u : 0u);
            if (before[j] + 1 < best)
                best = before[j] + 1;
            if (now[j - 1] + 1 < best)
                best = now[j - 1] + 1;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] && two_before[j - 2] + 1 < best)
                best = two_before[j - 2] + 1;
            now[j] = best;
        }
    }
    return rows[la % 3][lb];
}

const char *text_nearest(const char *text, const char *const *candidates)
{
    unsigned limit = strlen(text) <= 4 ? 1 : 2;
    const char *nearest = NULL;

    for (; *candidates != NULL; candidates++) {
        unsigned d = distance(text, *candidates, limit);
        if (d <= limit) {
            limit = d > 0 ? d - 1 : 0; /* the next one must be nearer */
            nearest = *candidates;
            if (d == 0)
                break;
        }
    }
    return nearest;
}

size_t text_quote(char *out, size_t used, size_t capacity_bytes, const char *text)
{
    ASSERT(used + strlen(text) * 6 + 3 <= capacity_bytes);
    out[used++] = '"';
    for (; *text != '\0'; text++) {
        const unsigned char *at = (const unsigned char *)text;
        size_t length = text_character_bytes(text, strlen(text));

        if (steers_a_terminal(at, length)) { /* text_clean would blank it */
            unsigned code = at[0] & (0xffu >> length);

            for (size_t i = 1; i < length; i++)
                code = (code << 6) | (at[i] & 0x3fu);
            used += (size_t)snprintf(out + used, capacity_bytes - used, "\\u%04x", code);
            text += length - 1;
            continue;
        }
        if (*text == '"' || *text == '\\')
            out[used++] = '\\';
        out[used++] = *text;
    }
    out[used++] = '"';
    out[used] = '\0';
    return used;
}

enum status text_fill(const char *text, const char *const *names, const char *const *values, char *out,
                      size_t capacity_bytes, struct error *err)
{
    out[0] = '\0';
    for (const char *open; (open = strchr(text, '{')) != NULL; text = strchr(open, '}') + 1) {
        size_t length = strcspn(open + 1, "}"), at = 0;
        char known[200] = "";

        while (names[at] != NULL && (strlen(names[at]) != length || strncmp(names[at], open + 1, length) != 0))
            at++;
        if (names[at] == NULL || open[length + 1] != '}') {
            for (size_t i = 0; names[i] != NULL; i++)
                text_add(known, sizeof known, "%s{%s}", i == 0 ? "" : names[i + 1] != NULL ? ", " : " and ", names[i]);
            return error_set(err, STATUS_INVALID, "nothing is known for %.*s; %s are",
                             length < 30 ? (int)length + 2 : 30, open, known);
        }
        text_add(out, capacity_bytes, "%.*s%s", (int)(open - text), text, values != NULL ? values[at] : "");
    }
    text_add(out, capacity_bytes, "%s", text);
    return STATUS_OK;
}
