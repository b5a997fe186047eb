#ifndef COORD_TEST_YAML_FIXTURE_H
#define COORD_TEST_YAML_FIXTURE_H

#include "base/text.h"
#include "io/yaml.h"

/* The mistakes of a file, one per line and without excerpts: "line:column: text". Takes `y`; the text lives until the next call. */
static inline const char *mistakes_of(struct yaml *y)
{
    static char said[YAML_ERRORS_MAX * (ERROR_TEXT_MAX + 32)];

    said[0] = '\0';
    for (size_t i = 0; i < yaml_error_count(y); i++) {
        const struct yaml_error *e = yaml_error_at(y, i);

        text_add(said, sizeof said, "%d:%d: %s\n", e->line, e->column, e->text);
    }
    yaml_destroy(y);
    return said;
}

#endif
