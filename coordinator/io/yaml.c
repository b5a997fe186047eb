/* The happy path: check the bytes, parse one document, walk the tables, store. A mistake is recorded with its place and the walk goes
 * on, so that one run shows them all; only broken syntax ends it, since nothing after it can be trusted. libfyaml turns bytes that are no
 * UTF-8 into empty values without a word: hence our own check before it sees them. */
#include "io/yaml.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/disk_file.h"
#include "io/yaml_tree.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

static const struct place whole_file = { 0, 0 };

/* Keeps the errors in the order of the file; of two at one place the first reported comes first. */
void yaml_mistake(struct yaml *y, struct place place, const char *format, ...)
{
    size_t at = y->error_count;
    int line = place.line, column = place.column;
    va_list args;

    if (y->error_count == YAML_ERRORS_MAX) {
        y->dropped++;
        return;
    }
    while (at > 0 &&
           (y->errors[at - 1].line > line || (y->errors[at - 1].line == line && y->errors[at - 1].column > column))) {
        y->errors[at] = y->errors[at - 1];
        at--;
    }
    y->errors[at].line = line;
    y->errors[at].column = column;
    va_start(args, format);
    text_set_list(y->errors[at].text, sizeof y->errors[at].text, format, args);
    va_end(args);
    y->error_count++;
}

/* The first scalar inside a node, or NULL: libfyaml keeps places for scalars only. */
static struct fy_node *first_scalar(struct fy_node *node)
{
    while (node != NULL && !fy_node_is_scalar(node)) {
        void *cursor = NULL;
        if (fy_node_is_mapping(node)) {
            struct fy_node_pair *pair = fy_node_mapping_iterate(node, &cursor);
            node = pair != NULL ? fy_node_pair_key(pair) : NULL;
        } else {
            node = fy_node_sequence_iterate(node, &cursor);
        }
    }
    return node;
}

/* Where a node begins; `otherwise` when it has no bytes of its own ("key:" and nothing more). */
struct place yaml_place(const struct yaml *y, struct fy_node *node, struct place otherwise)
{
    struct fy_node *scalar = first_scalar(node);
    struct fy_token *token = scalar != NULL ? fy_node_get_scalar_token(scalar) : NULL;
    const struct fy_mark *mark = token != NULL ? fy_token_start_mark(token) : NULL;
    enum fy_node_style style;
    struct place place, begin;
    size_t at;

    if (mark == NULL || mark->input_pos > y->length)
        return otherwise;
    style = fy_node_get_style(scalar);
    place = (struct place){ .line = mark->line + 1, .column = mark->column + 1 };
    at = mark->input_pos;
    if ((style == FYNS_SINGLE_QUOTED || style == FYNS_DOUBLE_QUOTED) && at > 0 && place.column > 1) {
        at--; /* the mark stands behind the quote */
        place.column--;
    }
    if (scalar == node)
        return place;
    begin = place; /* of a flow mapping or list the bracket is the beginning, when it stands on the same line */
    while (at > 0 && y->bytes[at - 1] == ' ' && begin.column > 1) {
        at--;
        begin.column--;
    }
    if (at > 0 && (y->bytes[at - 1] == '{' || y->bytes[at - 1] == '[') && begin.column > 1)
        return (struct place){ begin.line, begin.column - 1 };
    return place;
}

static bool bytes_are_text(struct yaml *y)
{
    struct place place = { 1, 1 };

    for (size_t at = 0; at < y->length;) {
        size_t length = text_character_bytes(y->bytes + at, y->length - at);
        unsigned char c = (unsigned char)y->bytes[at];

        if (length == 0 || c == 0x7f || (c < 0x20 && c != '\t' && c != '\n' && c != '\r')) {
            yaml_mistake(y, place, "byte 0x%02x is no UTF-8 text", c);
            return false;
        }
        place.column = c == '\n' ? 1 : place.column + 1;
        place.line += c == '\n' ? 1 : 0;
        at += length;
    }
    return true;
}

static void take_library_errors(struct yaml *y)
{
    void *cursor = NULL;
    const struct fy_diag_error *e;
    size_t before = y->error_count;

    while ((e = fy_diag_errors_iterate(y->diag, &cursor)) != NULL)
        yaml_mistake(y, (struct place){ e->line > 0 ? e->line : 1, e->column > 0 ? e->column : 1 }, "%s", e->msg);
    if (y->error_count == before)
        yaml_mistake(y, whole_file, "the file cannot be parsed");
}

static void parse(struct yaml *y)
{
    struct fy_diag_cfg diag_config;
    struct fy_parse_cfg config = { .flags = FYPCF_QUIET };
    struct fy_document *second;

    fy_diag_cfg_default(&diag_config);
    diag_config.fp = NULL;
    diag_config.colorize = false;
    y->diag = fy_diag_create(&diag_config);
    ASSERT(y->diag != NULL);
    fy_diag_set_collect_errors(y->diag, true);
    config.diag = y->diag;
    y->parser = fy_parser_create(&config);
    ASSERT(y->parser != NULL);
    ASSERT(fy_parser_set_string(y->parser, y->bytes, y->length) == 0);
    y->document = fy_parse_load_document(y->parser);
    if (y->document == NULL) {
        if (fy_parser_get_stream_error(y->parser))
            take_library_errors(y);
        else
            yaml_mistake(y, whole_file, "the file is empty");
        return;
    }
    second = fy_parse_load_document(y->parser);
    if (second != NULL) {
        struct place place = yaml_place(y, fy_document_root(second), (struct place){ 1, 1 });

        yaml_mistake(y, place, "a second document begins here; one per file");
        fy_parse_document_destroy(y->parser, second);
    } else if (fy_parser_get_stream_error(y->parser)) {
        take_library_errors(y);
    } else {
        y->root = fy_document_root(y->document);
        if (y->root == NULL)
            yaml_mistake(y, whole_file, "the file is empty");
    }
}

static struct yaml *create(const char *name)
{
    struct yaml *y = memory_zeroed(sizeof *y);
    y->name = memory_text(name);
    return y;
}

struct yaml *yaml_from_bytes(const char *name, const char *bytes, size_t length_bytes)
{
    struct yaml *y = create(name);

    if (length_bytes > YAML_BYTES_MAX) {
        yaml_mistake(y, whole_file, "%zu bytes; at most %d", length_bytes, YAML_BYTES_MAX);
        return y;
    }
    y->bytes = memory_uninitialized(length_bytes + 1);
    memcpy(y->bytes, bytes, length_bytes);
    y->bytes[length_bytes] = '\0';
    y->length = length_bytes;
    if (bytes_are_text(y))
        parse(y);
    return y;
}

struct yaml *yaml_from_file(const char *path)
{
    char *bytes = memory_uninitialized(YAML_BYTES_MAX + 1);
    struct yaml *y;
    struct stat info;
    size_t length;
    int why;

    why = disk_file_load(path, bytes, YAML_BYTES_MAX + 1, &length, &info);
    if (why != 0 || !S_ISREG(info.st_mode)) {
        y = create(path);
        yaml_mistake(y, whole_file, "cannot be read: %s", why != 0 ? strerror(why) : "it is no regular file");
    } else if (length > YAML_BYTES_MAX) {
        y = create(path);
        yaml_mistake(y, whole_file, "more than %d bytes", YAML_BYTES_MAX);
    } else {
        y = yaml_from_bytes(path, bytes, length);
    }
    free(bytes);
    return y;
}

void yaml_destroy(struct yaml *y)
{
    if (y == NULL)
        return;
    if (y->document != NULL)
        fy_parse_document_destroy(y->parser, y->document);
    if (y->parser != NULL)
        fy_parser_destroy(y->parser);
    if (y->diag != NULL)
        fy_diag_destroy(y->diag);
    free(y->origins);
    free(y->name);
    free(y->bytes);
    free(y);
}

size_t yaml_error_count(const struct yaml *y)
{
    return y->error_count;
}
const char *yaml_name(const struct yaml *y)
{
    return y->name;
}

const struct yaml_error *yaml_error_at(const struct yaml *y, size_t index)
{
    ASSERT(index < y->error_count);
    return &y->errors[index];
}

bool yaml_has_key(const struct yaml *y, const char *key)
{
    return y->root != NULL && fy_node_is_mapping(y->root) &&
           fy_node_mapping_lookup_pair_by_string(y->root, key, (size_t)-1) != NULL;
}

static struct place place_of(const struct yaml *y, uintptr_t member)
{
    for (size_t i = y->origin_count; i-- > 0;)
        if (member >= y->origins[i].begin && member < y->origins[i].end)
            return y->origins[i].place;
    return yaml_place(y, y->root, (struct place){ 1, 1 });
}

void yaml_error(struct yaml *y, const void *member, const char *format, ...)
{
    char text[ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    text_set_list(text, sizeof text, format, args);
    va_end(args);
    /* A mistake beyond the last that is kept is only counted: spare the search. */
    yaml_mistake(y, y->error_count < YAML_ERRORS_MAX ? place_of(y, (uintptr_t)member) : whole_file, "%s", text);
}
