/* A report: the record that a node gives of one operation, and the pages made of it. */
#ifndef COORD_CTL_CTL_REPORT_H
#define COORD_CTL_CTL_REPORT_H

#include "ctl/ctl_page.h"

/* ctl_report_page.c: on ctl->out, as Markdown or HTML. The same record gives the same bytes. `pem`: the record as a node has signed it, which the HTML holds;
 * NULL: none has. */
void ctl_report_page(const struct ctl *ctl, bool html, const struct json_t *record, const char *pem);
/* The moment from which a report counts: the last sign of life of a primary that was lost, else the start. */
int64_t ctl_report_zero_ms(const struct json_t *record);

/* Writes the sentence about the whole recovery time: the database may take writes long before the application serves. */
void ctl_report_recovery(struct ctl_page *page, const struct json_t *move, const struct json_t *objective);
/* Two sections that each move has. */
void ctl_report_phases(struct ctl_page *page, const char *heading, const struct json_t *record);
void ctl_report_steps(struct ctl_page *page, const char *heading, const struct json_t *record);
void ctl_report_proofs(struct ctl_page *page, const struct json_t *record); /* facts: epoch, certificate, WAL */
struct ctl_text ctl_report_size(int64_t bytes);                             /* "64MiB" */

/* ctl_report_drill.c: from the title to the steps, of a drill with all its moves. */
void ctl_report_drill(struct ctl_page *page, const struct json_t *record);

#define CHAIN_LEAD "previous="
/* ctl_report_chain.c: the first field of the move that differs from `text`, its chain.text. NULL: none does, and `text` begins with CHAIN_LEAD. */
const char *ctl_unchained_field(const struct json_t *move, const char *text);

/* ctl_picture.c: when each step ran, as SVG. */
void ctl_picture(FILE *out, const struct json_t *record);
/* The step that this one waited for, at the site where it ended last; NULL: none. */
const struct json_t *ctl_step_before(const struct json_t *steps, const struct json_t *step);

#endif
