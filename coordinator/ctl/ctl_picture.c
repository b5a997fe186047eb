/* The picture of an operation, as SVG: one row for each span, with its start and its length. The clients' row comes first. */
#include "ctl/ctl_report.h"

#include "base/text.h"

#include <stdint.h>

#define ROWS_MAX 32
#define ROW_PX 26
#define LEFT_PX 190 /* names */
#define RIGHT_PX 90 /* the duration of what ends last */
#define WIDTH_PX 960
#define TICKS_MAX 8

struct row {
    char name[80];
    const char *color;
    int64_t from_ms, to_ms;
    int64_t due_ms; /* it could have begun then */
};

struct picture {
    struct row rows[ROWS_MAX];
    unsigned row_count;
    int64_t from_ms, to_ms; /* all of it */
};

static void add(struct picture *p, const char *name, const char *color, int64_t from_ms, int64_t to_ms)
{
    struct row *row = &p->rows[p->row_count];

    if (from_ms <= 0 || to_ms < from_ms || p->row_count == ROWS_MAX)
        return;
    text_set(row->name, sizeof row->name, "%s", name);
    row->color = color;
    row->from_ms = row->due_ms = from_ms;
    row->to_ms = to_ms;
    if (from_ms < p->from_ms)
        p->from_ms = from_ms;
    if (to_ms > p->to_ms)
        p->to_ms = to_ms;
    p->row_count++;
}

const struct json_t *ctl_step_before(const struct json_t *steps, const struct json_t *step)
{
    const struct json_t *last = NULL;

    for (size_t i = 0; i < json_item_count(steps) && json_item(steps, i) != step; i++)
        if (ctl_is(json_item(steps, i), "step", ctl_word(step, "waited_for")) &&
            ctl_number(json_item(steps, i), "ended_ms", 0) >= ctl_number(last, "ended_ms", 0))
            last = json_item(steps, i);
    return last;
}

static void collect(struct picture *p, const struct json_t *record)
{
    const struct json_t *operation = json_look(record, "operation"), *steps = json_look(operation, "steps");
    int64_t made_ms = ctl_number(record, "made_ms", 0), detected_ms = ctl_number(operation, "detected_ms", 0);
    int64_t promoted_ms = ctl_number(operation, "promoted_ms", made_ms);
    int64_t closed_ms = ctl_number(record, "closed_ms", -1), since_ms = ctl_number(record, "closed_since_ms", 0);
    int64_t detection_ms = ctl_number(json_look(record, "phases"), "detection_ms", 0);

    if (since_ms > 0)
        add(p, "clients cannot write", "#c8453b", since_ms, closed_ms >= 0 ? since_ms + closed_ms : made_ms);
    if (detection_ms > 0)
        add(p, "detection", "#8b97a1", detected_ms - detection_ms, detected_ms);
    if (ctl_number(operation, "started_ms", 0) > detected_ms)
        add(p, "decision", "#8b97a1", detected_ms, ctl_number(operation, "started_ms", 0));
    for (size_t i = 0; i < json_item_count(steps); i++) {
        const struct json_t *step = json_item(steps, i);
        int64_t from_ms = ctl_number(step, "started_ms", 0);
        unsigned row = p->row_count;

        add(p, ctl_format("%s at %s", ctl_word(step, "step"), ctl_word(step, "site")).text,
            from_ms < promoted_ms ? "#3f74b5" : "#3b8f5c", from_ms, ctl_number(step, "ended_ms", made_ms));
        if (row < p->row_count)
            p->rows[row].due_ms = ctl_number(ctl_step_before(steps, step), "ended_ms", from_ms);
    }
}

static double x_of(const struct picture *p, int64_t at_ms)
{
    return LEFT_PX + (double)(at_ms - p->from_ms) * (WIDTH_PX - LEFT_PX - RIGHT_PX) / (double)(p->to_ms - p->from_ms);
}

/* 1, 2 or 5 of a power of ten, so that at most TICKS_MAX fit. */
static int64_t tick_of(int64_t span_ms)
{
    int64_t tick_ms = 1;

    for (unsigned i = 0; span_ms / tick_ms >= TICKS_MAX; i++)
        tick_ms = i % 3 == 1 ? tick_ms / 2 * 5 : tick_ms * 2;
    return tick_ms;
}

static void draw_scale(FILE *out, const struct picture *p, int bottom_px)
{
    int64_t tick_ms = tick_of(p->to_ms - p->from_ms);

    for (int64_t at_ms = 0; at_ms <= p->to_ms - p->from_ms; at_ms += tick_ms) {
        double x = x_of(p, p->from_ms + at_ms);
        (void)fprintf(out,
                      "<path d=\"M%.1f 20V%d\" stroke=\"#e0e5e9\"/><text x=\"%.1f\" y=\"14\" text-anchor=\"middle\" "
                      "fill=\"#5b6670\">%g s</text>\n",
                      x, bottom_px, x, (double)at_ms / 1000.0);
    }
}

static void draw_row(FILE *out, const struct picture *p, unsigned i)
{
    const struct row *row = &p->rows[i];
    double from = x_of(p, row->from_ms), width = x_of(p, row->to_ms) - from;
    int top = 24 + (int)i * ROW_PX;

    (void)fprintf(out, "<path d=\"M%.1f %dH%.1f\" stroke=\"#d9a032\" stroke-width=\"6\"/>", x_of(p, row->due_ms),
                  top + 10, from);
    (void)fprintf(out, "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">", LEFT_PX - 12, top + 15);
    ctl_page_escape(out, row->name);
    (void)fprintf(out,
                  "</text><rect x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%d\" rx=\"2\" fill=\"%s\"/>"
                  "<text x=\"%.1f\" y=\"%d\" fill=\"#5b6670\">%s</text>\n",
                  from, top, width < 2 ? 2 : width, ROW_PX - 6, row->color, from + (width < 2 ? 2 : width) + 6,
                  top + 15, ctl_span(row->to_ms - row->from_ms).text);
}

void ctl_picture(FILE *out, const struct json_t *record)
{
    struct picture picture = { .from_ms = ctl_report_zero_ms(record), .to_ms = ctl_report_zero_ms(record) };
    int64_t promoted_ms = ctl_number(json_look(record, "operation"), "promoted_ms", 0);
    int bottom_px;

    collect(&picture, record);
    if (picture.row_count == 0 || picture.to_ms == picture.from_ms)
        return; /* nothing took any time */
    bottom_px = 24 + (int)picture.row_count * ROW_PX;
    (void)fprintf(out, "<svg viewBox=\"0 0 %d %d\" role=\"img\" aria-label=\"when each step ran\">\n", WIDTH_PX,
                  bottom_px + 22);
    draw_scale(out, &picture, bottom_px);
    if (promoted_ms >= picture.from_ms && promoted_ms <= picture.to_ms)
        (void)fprintf(out,
                      "<path d=\"M%.1f 20V%d\" stroke=\"#1c2024\" stroke-dasharray=\"3 3\"/><text x=\"%.1f\" y=\"%d\" "
                      "text-anchor=\"middle\">point of no return</text>\n",
                      x_of(&picture, promoted_ms), bottom_px + 4, x_of(&picture, promoted_ms), bottom_px + 18);
    for (unsigned i = 0; i < picture.row_count; i++)
        draw_row(out, &picture, i);
    (void)fprintf(out, "</svg>\n<p><small>Blue: began before the point of no return. Green: after it. Yellow: waited "
                       "for its turn or a person, or attempts failed.</small></p>\n");
}
