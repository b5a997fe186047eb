/* A document that comes out either as Markdown, for a terminal or a repository, or as one self-contained HTML file. Names, reasons and program output are
 * escaped in both, so they never become markup. */
#ifndef COORD_CTL_CTL_PAGE_H
#define COORD_CTL_CTL_PAGE_H

#include "ctl/ctl.h"

struct ctl_page {
    const struct ctl *ctl; /* writes to its `out`; borrowed */
    bool html;
    struct ctl_table *table; /* of Markdown, while one is open */
    size_t column_count;
    bool among_facts; /* a fact was written last */
};

void ctl_page_begin(struct ctl_page *page, const char *title);
void ctl_page_end(struct ctl_page *page);
void ctl_page_heading(struct ctl_page *page, const char *text);
/* A paragraph. */
void ctl_page_text(struct ctl_page *page, const char *format, ...) __attribute__((format(printf, 2, 3)));
void ctl_page_fact(struct ctl_page *page, const char *label, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void ctl_page_lines(struct ctl_page *page, const char *text); /* HTML alone: a file or a command, as it stands */
/* NULL among the cells is "-". */
void ctl_page_table(struct ctl_page *page, const char *const *headings, size_t column_count);
void ctl_page_row(struct ctl_page *page, const char *const *cells);
void ctl_page_table_end(struct ctl_page *page);

/* `text` as it stands within HTML, in an attribute as well. */
void ctl_page_escape(FILE *out, const char *text);

#endif
