/* printf does the formatting, and only the format says where a value begins and ends: the format is printed up to the end of each
 * key=value in turn, and what the text has grown by is that pair. So no argument can move a boundary. A line that does not fit is
 * cut, visibly. */
#include "io/log.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "io/clock.h"

#define PATIENCE_MS 50 /* for a reader of stderr that is behind; far less than any lease */

/* The only mutable global of the program (docs/style.md §1). */
static struct {
    log_sink sink;
    void *ctx;
    enum log_level level;
    unsigned lost; /* lines that stderr had no room for, since the last one that was written */
} output = { .level = LOG_LEVEL_INFO };

static const char *const level_words[] = { "debug", "info", "warning", "error" };

struct line {
    char text[LOG_LINE_MAX];
    size_t used;
    bool cut;
};

static void line_char(struct line *l, char c)
{
    if (l->used + 1 < sizeof l->text)
        l->text[l->used++] = c;
    else
        l->cut = true;
}

static void line_text(struct line *l, const char *text)
{
    for (; *text != '\0'; text++)
        line_char(l, *text);
}

/* A byte that text_clean() would replace could control a terminal, and is escaped. */
static void line_value(struct line *l, const char *value)
{
    char clean[LOG_LINE_MAX];

    text_set(clean, sizeof clean, "%s", value);
    text_clean(clean, strlen(clean), false);
    if (value[0] != '\0' && text_equal(clean, value) && strpbrk(value, " \"=\\") == NULL) {
        line_text(l, value);
        return;
    }
    line_char(l, '"');
    for (size_t i = 0; value[i] != '\0'; i++) {
        char escaped[8] = { value[i] };

        if (value[i] == '"' || value[i] == '\\' || value[i] == '\n')
            text_set(escaped, sizeof escaped, "\\%c", value[i] == '\n' ? 'n' : value[i]);
        else if (value[i] != clean[i])
            text_set(escaped, sizeof escaped, "\\x%02x", (unsigned char)value[i]);
        line_text(l, escaped);
    }
    line_char(l, '"');
}

/* Prints the first `length` bytes of the format. printf ignores the arguments that are left over. */
static void print_beginning(char out[LOG_LINE_MAX], const char *format, size_t length, va_list args)
{
    char beginning[LOG_LINE_MAX];
    va_list copy;

    text_set(beginning, sizeof beginning, "%.*s", (int)length, format);
    va_copy(copy, args);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* the compiler has checked the whole format at the call */
    text_set_list(out, LOG_LINE_MAX, beginning, copy);
#pragma GCC diagnostic pop
    va_end(copy);
}

static void line_pairs(struct line *l, const char *format, va_list args)
{
    char text[LOG_LINE_MAX];

    for (size_t at = 0; format[at] != '\0'; at += strspn(format + at, " ")) {
        size_t value_begins;

        line_char(l, ' ');
        while (strchr("= ", format[at]) == NULL)
            line_char(l, format[at++]);
        if (format[at] != '=')
            continue;
        line_char(l, format[at++]);
        print_beginning(text, format, at, args);
        value_begins = strlen(text);
        at += strcspn(format + at, " ");
        print_beginning(text, format, at, args);
        line_value(l, text + value_begins);
    }
}

static void line_begin(struct line *l, enum log_level level, const char *event)
{
    char time[32];
    int64_t now_ms = clock_wall_ms();
    time_t seconds = (time_t)(now_ms / 1000);
    struct tm utc;

    (void)strftime(time, sizeof time, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &utc));
    text_set(l->text, sizeof l->text, "time=%s.%03dZ level=%s event=%s", time, (int)(now_ms % 1000), level_words[level],
             event);
    l->used = strlen(l->text);
}

/* A failed write is ignored: there is nowhere to report it. */
static void write_stderr(char *text, size_t length_bytes)
{
    text[length_bytes++] = '\n'; /* in the place of the NUL: one write, so that lines of several processes do not mix */
    while (length_bytes > 0) {
        ssize_t n = write(STDERR_FILENO, text, length_bytes);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return;
        text += n;
        length_bytes -= (size_t)n;
    }
}

/* A write to a full pipe would stop the loop, and with it the renewal of the lease. O_NONBLOCK is no way out: other processes share that flag. */
static bool stderr_has_room(void)
{
    struct pollfd out = { .fd = STDERR_FILENO, .events = POLLOUT };
    int ready;

    do
        ready = poll(&out, 1, output.lost == 0 ? PATIENCE_MS : 0);
    while (ready < 0 && errno == EINTR);
    return ready != 0;
}

static void write_or_count(struct line *l)
{
    if (output.lost > 0 && stderr_has_room()) {
        struct line notice;

        line_begin(&notice, LOG_LEVEL_WARNING, "log_lines_lost");
        text_add(notice.text, sizeof notice.text, " count=%u reason=\"standard error was not read\"", output.lost);
        write_stderr(notice.text, strlen(notice.text));
        output.lost = 0;
    }
    if (output.lost == 0 && stderr_has_room())
        write_stderr(l->text, l->used);
    else
        output.lost++;
}

/* In parentheses: the header has a macro of this name. */
void(log_event)(enum log_level level, const char *event, const char *format, ...)
{
    struct line l = { .used = 0 };
    va_list args;

    if (level < output.level)
        return;
    line_begin(&l, level, event);
    va_start(args, format);
    line_pairs(&l, format, args);
    va_end(args);
    if (l.cut)
        memcpy(l.text + l.used - 3, "...", 3);
    l.text[l.used] = '\0';
    if (output.sink != NULL)
        output.sink(output.ctx, level, l.text);
    else
        write_or_count(&l);
}

void log_set_level(enum log_level level)
{
    output.level = level;
}

void log_set_sink(log_sink sink, void *ctx)
{
    output.sink = sink;
    output.ctx = ctx;
}
