#include "ctl/ctl_page.h"

#include "base/check.h"
#include "base/text.h"

#include <stdarg.h>
#include <string.h>

static const char style[] =
    "body{font:16px/1.5 system-ui,sans-serif;color:#1c2024;max-width:62rem;margin:2rem auto;padding:0 1.5rem}\n"
    "h1{font-size:1.6rem;line-height:1.25}h2{font-size:1.15rem;margin:2.2rem 0 .6rem;break-after:avoid}\n"
    "p{max-width:46rem}h1~p:not(.fact):not(h2~p){font-size:1.15rem;max-width:none}"
    "p.fact{display:flex;gap:1rem;margin:.2rem 0}p.fact b{flex:0 0 9rem;font-weight:500;color:#5b6670}\n"
    "p.fact span{overflow-wrap:anywhere}p.fact{max-width:none}table+p.fact{margin-top:1rem}\n"
    "table{border-collapse:collapse;width:100%;font-size:.9rem}tr{break-inside:avoid}\n"
    "th{text-align:left;font-weight:500;color:#5b6670;border-bottom:1px solid #aab4bd}\n"
    "td,th{padding:.3rem .9rem .3rem 0;vertical-align:top}td{border-bottom:1px solid #e4e8eb;overflow-wrap:anywhere}\n"
    "td:not(:last-child){white-space:nowrap}td.green{color:#17713a}td.yellow{color:#8a5a00}td.red{color:#b3261e}\n"
    "pre{font-size:.78rem;line-height:1.4;background:#f4f6f7;padding:.8rem;overflow:auto;white-space:pre-wrap}\n"
    "svg{width:100%;height:auto;font-size:13px}svg text{paint-order:stroke;stroke:#fff;stroke-width:4px}\n";

/* Markdown understands HTML entities too, so they escape its own special characters. */
static const char *escaped(char c, bool html)
{
    switch (c) {
    case '&':
        return "&amp;";
    case '<':
        return "&lt;";
    case '>':
        return "&gt;";
    case '"':
        return html ? "&quot;" : NULL;
    case '\'':
        return html ? "&#39;" : NULL;
    case '\n':
        return html ? NULL : " ";
    case '[':
        return html ? NULL : "&#91;";
    case '*':
        return html ? NULL : "&#42;";
    case '`':
        return html ? NULL : "&#96;";
    default:
        return NULL;
    }
}

static void put(FILE *out, const char *text, bool html)
{
    for (; *text != '\0'; text++) {
        const char *name = escaped(*text, html);
        if (name != NULL)
            (void)fputs(name, out);
        else
            (void)fputc(*text, out);
    }
}

/* `text`, escaped, between two marks of the page's language. */
static void put_between(const struct ctl_page *page, const char *before, const char *text, const char *after)
{
    ctl_print(page->ctl, "%s", before);
    if (page->ctl->terminal && !page->html) /* a terminal renders no Markdown */
        ctl_print_clean(page->ctl->out, text);
    else
        put(page->ctl->out, text, page->html);
    ctl_print(page->ctl, "%s", after);
}

void ctl_page_escape(FILE *out, const char *text)
{
    put(out, text, true);
}

void ctl_page_begin(struct ctl_page *page, const char *title)
{
    if (!page->html) {
        put_between(page, "# ", title, "\n");
        return;
    }
    ctl_print(page->ctl, "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
                         "<meta name=\"viewport\" content=\"width=device-width\">\n"
                         "<meta name=\"generator\" content=\"coordctl " COORD_VERSION "\">\n");
    put_between(page, "<title>", title, "</title>\n");
    ctl_print(page->ctl, "<style>\n%s</style>\n</head>\n<body>\n", style);
    put_between(page, "<h1>", title, "</h1>\n");
}

void ctl_page_end(struct ctl_page *page)
{
    if (page->html)
        ctl_print(page->ctl, "</body>\n</html>\n");
}

/* Markdown has an empty line between blocks. */
static void begin_block(struct ctl_page *page)
{
    page->among_facts = false;
    if (!page->html)
        ctl_print(page->ctl, "\n");
}

void ctl_page_heading(struct ctl_page *page, const char *text)
{
    begin_block(page);
    put_between(page, page->html ? "<h2>" : "## ", text, page->html ? "</h2>\n" : "\n");
}

void ctl_page_text(struct ctl_page *page, const char *format, ...)
{
    struct ctl_text made;
    va_list args;

    va_start(args, format);
    text_set_list(made.text, sizeof made.text, format, args);
    va_end(args);
    begin_block(page);
    put_between(page, page->html ? "<p>" : "", made.text, page->html ? "</p>\n" : "\n");
}

void ctl_page_fact(struct ctl_page *page, const char *label, const char *format, ...)
{
    struct ctl_text made;
    va_list args;

    va_start(args, format);
    text_set_list(made.text, sizeof made.text, format, args);
    va_end(args);
    if (!page->among_facts)
        begin_block(page);
    page->among_facts = true;
    if (page->html) {
        put_between(page, "<p class=\"fact\"><b>", label, "</b>");
        put_between(page, "<span>", made.text, "</span></p>\n");
    } else { /* indented by four, Markdown shows a line as it stands */
        text_clean(made.text, strlen(made.text), false);
        ctl_print(page->ctl, "    %-12s %s\n", label, made.text);
    }
}

void ctl_page_lines(struct ctl_page *page, const char *text)
{
    ASSERT(page->html);
    put_between(page, "<pre>\n", text, "</pre>\n");
}

void ctl_page_table(struct ctl_page *page, const char *const *headings, size_t column_count)
{
    begin_block(page);
    page->column_count = column_count;
    if (!page->html) {
        page->table = ctl_table_create(headings, column_count);
        return;
    }
    ctl_print(page->ctl, "<table>\n<tr>");
    for (size_t i = 0; i < column_count; i++)
        put_between(page, "<th>", headings[i], "");
    ctl_print(page->ctl, "</tr>\n");
}

void ctl_page_row(struct ctl_page *page, const char *const *cells)
{
    static const char *const classes[] = {
        [CTL_GREEN] = " class=\"green\"", [CTL_YELLOW] = " class=\"yellow\"", [CTL_RED] = " class=\"red\""
    };

    if (!page->html) {
        ctl_table_row(page->table, cells);
        return;
    }
    ctl_print(page->ctl, "<tr>");
    for (size_t i = 0; i < page->column_count; i++) {
        const char *text = cells[i] != NULL ? cells[i] : "-", *class = classes[ctl_color_of(text)];

        ctl_print(page->ctl, "<td%s>", class != NULL ? class : "");
        put(page->ctl->out, text, true);
    }
    ctl_print(page->ctl, "</tr>\n");
}

void ctl_page_table_end(struct ctl_page *page)
{
    if (page->html)
        ctl_print(page->ctl, "</table>\n");
    else
        ctl_table_print(page->table, page->ctl, 4);
}
