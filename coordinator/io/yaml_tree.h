/* The parsed file, as yaml.c makes it and yaml_walk.c and yaml_report.c read it; nobody else includes this. */
#ifndef COORD_IO_YAML_TREE_H
#define COORD_IO_YAML_TREE_H

#include "io/yaml.h"

#include <libfyaml.h>

struct place {
    int line, column; /* from 1; 0: the file as a whole */
};

/* Where in the file the bytes from `begin` to `end` of the caller's struct were written. */
struct origin {
    uintptr_t begin, end;
    struct place place;
};

struct yaml {
    char *name;
    char *bytes;
    size_t length;
    struct fy_diag *diag;
    struct fy_parser *parser;
    struct fy_document *document;
    struct fy_node *root; /* NULL: nothing to walk */
    const struct site_names *sites;
    struct origin *origins; /* in the order of the walk: a mapping stands before its values */
    size_t origin_count, origin_capacity;
    size_t error_count, dropped;
    struct yaml_error errors[YAML_ERRORS_MAX];
    int hidden_lines[YAML_ERRORS_MAX]; /* they may hold a secret, so no report shows them */
    size_t hidden_count;
};

void yaml_mistake(struct yaml *y, struct place place, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Where a node begins; `otherwise` when it has no bytes of its own ("key:" and nothing more). */
struct place yaml_place(const struct yaml *y, struct fy_node *node, struct place otherwise);

#endif
