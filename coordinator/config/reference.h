/* Prints a configuration table as a sample file, as the reference in docs/configuration.md, or for a man page. Decides only the layout. A unit test
 * fails while the committed pages differ from the tables. */
#ifndef COORD_CONFIG_REFERENCE_H
#define COORD_CONFIG_REFERENCE_H

#include "io/yaml.h"

/* Each gives: free() it. */
char *reference_sample(const struct record *record);   /* optional keys are comments */
char *reference_markdown(const struct record *record); /* one table per mapping */
char *reference_man(const struct record *record);      /* .TP entries */

#endif
