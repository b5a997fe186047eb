#include "ctl/ctl.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NUMBER_MAX ((int64_t)1 << 47) /* milliseconds until the year 6429 */

struct ctl_table {
    size_t column_count, row_count, row_capacity;
    char **cells; /* row by row; row 0 is the headings */
};

void ctl_print(const struct ctl *ctl, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vfprintf(ctl->out, format, args);
    va_end(args);
}

struct ctl_text ctl_format(const char *format, ...)
{
    struct ctl_text out;
    va_list args;

    va_start(args, format);
    text_set_list(out.text, sizeof out.text, format, args);
    va_end(args);
    return out;
}

void ctl_table_row(struct ctl_table *t, const char *const *cells)
{
    if (t->row_count == t->row_capacity) {
        t->row_capacity = t->row_capacity == 0 ? 16 : t->row_capacity * 2;
        t->cells = memory_resized(t->cells, t->row_capacity * t->column_count * sizeof *t->cells);
    }
    for (size_t i = 0; i < t->column_count; i++) {
        char *copy = memory_text(cells[i] != NULL ? cells[i] : "-");
        text_clean(copy, strlen(copy), false);
        t->cells[t->row_count * t->column_count + i] = copy;
    }
    t->row_count++;
}

struct ctl_table *ctl_table_create(const char *const *headings, size_t column_count)
{
    struct ctl_table *t = memory_zeroed(sizeof *t);

    ASSERT(column_count <= CTL_COLUMNS_MAX);
    t->column_count = column_count;
    ctl_table_row(t, headings);
    return t;
}

/* Columns that a terminal needs: bytes that do not continue a character. */
static size_t width_of(const char *text)
{
    size_t width = 0;

    for (; *text != '\0'; text++)
        width += ((unsigned char)*text & 0xc0) != 0x80 ? 1u : 0u;
    return width;
}

void ctl_table_print(struct ctl_table *table, const struct ctl *ctl, int indent)
{
    size_t widths[CTL_COLUMNS_MAX] = { 0 };

    for (size_t i = 0; i < table->row_count * table->column_count; i++) {
        size_t width = width_of(table->cells[i]);
        if (width > widths[i % table->column_count])
            widths[i % table->column_count] = width;
    }
    for (size_t row = 0; row < table->row_count; row++) {
        ctl_print(ctl, "%*s", indent, "");
        for (size_t column = 0; column < table->column_count; column++) {
            const char *cell = table->cells[row * table->column_count + column];
            enum ctl_color color = row == 0 ? CTL_BOLD : ctl_color_of(cell);
            bool last = column + 1 == table->column_count;

            ctl_print(ctl, "%s%s%s", ctl_color_on(ctl, color), cell, color != CTL_PLAIN ? ctl_color_off(ctl) : "");
            if (!last)
                ctl_print(ctl, "%*s", (int)(widths[column] - width_of(cell)) + 2, "");
        }
        ctl_print(ctl, "\n");
    }
    for (size_t i = 0; i < table->row_count * table->column_count; i++)
        free(table->cells[i]);
    free(table->cells);
    free(table);
}

const char *ctl_word_or(const struct json_t *object, const char *key, const char *otherwise)
{
    const char *text = json_look_text(object, key);

    return text != NULL ? text : otherwise;
}

const char *ctl_word(const struct json_t *object, const char *key)
{
    return ctl_word_or(object, key, "-");
}

const char *ctl_item(const struct json_t *list, size_t index)
{
    return json_item_text(list, index) != NULL ? json_item_text(list, index) : "-";
}

bool ctl_is(const struct json_t *object, const char *key, const char *word)
{
    return text_equal(ctl_word(object, key), word);
}

bool ctl_lists(const struct json_t *object, const char *key, const char *word)
{
    const struct json_t *list = json_look(object, key);

    for (size_t i = 0; i < json_item_count(list); i++)
        if (text_equal(ctl_item(list, i), word))
            return true;
    return false;
}

const struct json_t *ctl_find(const struct json_t *list, const char *key, const char *word)
{
    for (size_t i = 0; i < json_item_count(list); i++)
        if (ctl_is(json_item(list, i), key, word))
            return json_item(list, i);
    return NULL;
}

struct ctl_text ctl_digits(const struct json_t *object, const char *key)
{
    return ctl_format("%" PRId64, json_look_int(object, key, 0));
}

int64_t ctl_number(const struct json_t *object, const char *key, int64_t otherwise)
{
    int64_t value = json_look_int(object, key, otherwise);

    return value < -NUMBER_MAX ? -NUMBER_MAX : value > NUMBER_MAX ? NUMBER_MAX : value;
}

const char *ctl_color_on(const struct ctl *ctl, enum ctl_color color)
{
    static const char *const codes[] = { "", "\033[32m", "\033[33m", "\033[31m", "\033[1m" };
    return ctl->color ? codes[color] : "";
}

const char *ctl_color_off(const struct ctl *ctl)
{
    return ctl->color ? "\033[0m" : "";
}

struct ctl_text ctl_paint(const struct ctl *ctl, enum ctl_color color, const char *word)
{
    return ctl_format("%s%s%s", ctl_color_on(ctl, color), word, ctl_color_off(ctl));
}

enum ctl_color ctl_color_of(const char *word)
{
    static const struct {
        const char *word;
        enum ctl_color color;
    } colors[] = { { "ok", CTL_GREEN },       { "up", CTL_GREEN },        { "done", CTL_GREEN },
                   { "warning", CTL_YELLOW }, { "degraded", CTL_YELLOW }, { "gray", CTL_YELLOW },
                   { "unknown", CTL_YELLOW }, { "proposed", CTL_YELLOW }, { "critical", CTL_RED },
                   { "down", CTL_RED },       { "failed", CTL_RED },      { "silent", CTL_RED },
                   { "aborted", CTL_RED },    { "running", CTL_BOLD } };

    for (size_t i = 0; i < sizeof colors / sizeof colors[0]; i++)
        if (strcmp(colors[i].word, word) == 0)
            return colors[i].color;
    return CTL_PLAIN;
}

static struct ctl_text time_text(int64_t at_ms, bool with_day, struct tm *(*split)(const time_t *, struct tm *))
{
    time_t seconds = (time_t)(at_ms / 1000);
    struct tm parts;
    char text[24] = "?";

    if (split(&seconds, &parts) != NULL)
        (void)strftime(text, sizeof text, with_day ? "%Y-%m-%d %H:%M:%S" : "%H:%M:%S", &parts);
    return ctl_format("%s.%03d", text, (int)(at_ms % 1000));
}

struct ctl_text ctl_time(int64_t at_ms, bool with_day)
{
    return time_text(at_ms, with_day, localtime_r);
}

struct ctl_text ctl_utc(int64_t at_ms, bool with_day)
{
    return time_text(at_ms, with_day, gmtime_r);
}

struct ctl_text ctl_span(int64_t ms)
{
    if (ms < 10000)
        return ctl_format("%" PRId64 ".%02d s", ms / 1000, (int)(ms % 1000) / 10);
    if (ms < 120000)
        return ctl_format("%" PRId64 ".%d s", ms / 1000, (int)(ms % 1000) / 100);
    return ctl_format("%" PRId64 " min %d s", ms / 60000, (int)(ms / 1000 % 60));
}

void ctl_print_clean(FILE *out, const char *text)
{
    char *copy = memory_text(text);

    text_clean(copy, strlen(copy), false);
    (void)fputs(copy, out);
    free(copy);
}
