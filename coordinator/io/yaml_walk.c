/* A parsed file against the tables. A wrong value is recorded with its place and the walk goes on with the next key, so that one run
 * shows every mistake. The depth of the recursion is that of the tables, never that of the file. */
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/yaml_tree.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define KEYS_MAX 64  /* of one mapping's table */
#define SHOWN_MAX 60 /* bytes of a wrong value that a message repeats */

/* What a message shows of a value: cut, and without control characters. */
static void shown(struct fy_node *node, char out[SHOWN_MAX + 4])
{
    size_t length = 0, used = 0;
    const char *text = fy_node_get_scalar(node, &length);

    for (size_t i = 0; text != NULL && i < length && used < SHOWN_MAX; i++)
        out[used++] = (unsigned char)text[i] < 0x20 ? ' ' : text[i];
    while (used < length && used > 0 && ((unsigned char)text[used] & 0xc0) == 0x80)
        used--;
    (void)snprintf(out + used, 4, "%s", used < length ? "..." : "");
}

static bool is_null(struct fy_node *node)
{
    const char *text;

    if (node == NULL)
        return true;
    if (!fy_node_is_scalar(node) || fy_node_is_alias(node) || fy_node_get_style(node) != FYNS_PLAIN)
        return false;
    text = fy_node_get_scalar0(node);
    return text == NULL || text[0] == '\0' || strcmp(text, "~") == 0 || strcmp(text, "null") == 0;
}

static void refuse_value(struct yaml *y, const struct field *field, struct place place, const struct error *err)
{
    if (shape_hides(field->shape) && y->hidden_count < YAML_ERRORS_MAX)
        y->hidden_lines[y->hidden_count++] = place.line;
    yaml_mistake(y, place, "%s", err->text);
}

static void wrong_type(struct yaml *y, const struct field *field, struct fy_node *node, struct place place)
{
    char expected[FIELD_EXPECTED_MAX_BYTES], text[SHOWN_MAX + 4], got[SHOWN_MAX + 6];
    struct error err;

    shown(node, text);
    (void)snprintf(got, sizeof got, "'%s'", text);
    field_expected(field, expected, sizeof expected);
    (void)field_refuse(field, expected,
                       is_null(node)               ? "nothing"
                       : fy_node_is_mapping(node)  ? "a mapping"
                       : fy_node_is_sequence(node) ? "a list"
                       : shape_hides(field->shape) ? "another text"
                                                   : got,
                       &err);
    refuse_value(y, field, place, &err);
}

/* `text` is where the lines of a block begin. They belong to it only if they are indented deeper than its key or its dash. */
static bool block_is_too_shallow(const char *file, const char *text)
{
    const char *header = text - 1, *first = text + strspn(text, " \r\n");
    size_t owner, indent = 0;

    while (header > file && header[-1] != '\n')
        header--;
    owner = strspn(header, " -");
    if (header[owner] == '|' || header[owner] == '>' || header[owner] == '&') /* an item of a list */
        while (owner > 0 && header[owner] != '-')
            owner--;
    while (first - indent > text && *(first - indent - 1) == ' ')
        indent++;
    return indent <= owner;
}

/* libfyaml 0.7 reads three valid forms wrongly, and says nothing. An empty block takes the next keys for its text. A backslash before a line's continuation
 * becomes a space, and two escaped single quotes in a row become three; in both cases the last byte is lost. Returns the mistake, or NULL. */
static const char *misread(const struct yaml *y, struct fy_node *node, const char *text)
{
    struct fy_token *token = fy_node_get_scalar_token(node);
    enum fy_node_style style = fy_node_get_style(node);
    size_t begin = fy_token_start_mark(token)->input_pos, end = fy_token_end_mark(token)->input_pos, run = 0;

    if (begin == 0 || end > y->length)
        return NULL;
    if ((style == FYNS_LITERAL || style == FYNS_FOLDED) && text[strspn(text, "\n")] != '\0' &&
        block_is_too_shallow(y->bytes, y->bytes + begin))
        return "the block before this line is empty; give it a text, indented deeper than its key";
    if (style == FYNS_SINGLE_QUOTED && end > begin && memmem(y->bytes + begin, end - begin, "''''", 4) != NULL)
        return "two single quotes in a row cannot be read between single quotes; put the text in double quotes";
    for (size_t at = begin; style == FYNS_DOUBLE_QUOTED && at < end; at++) {
        if ((y->bytes[at] == '\n' || y->bytes[at] == '\r') && run > 1 && run % 2 == 1)
            return "a line cannot be continued directly after a backslash; break it elsewhere";
        run = y->bytes[at] == '\\' ? run + 1 : 0;
    }
    return NULL;
}

static bool refuses_tag(struct yaml *y, const char *key, struct fy_node *node, struct place place)
{
    if (fy_node_get_tag_token(node) == NULL)
        return false;
    yaml_mistake(y, place, "key '%s': tags are not read; write the value alone", key);
    return true;
}

/* The scalar's text when the node is one that we read: not null, no alias, no tag, no NUL inside. Else NULL, and the mistake is recorded. */
static const char *scalar_text(struct yaml *y, const struct field *field, struct fy_node *node, struct place place)
{
    size_t length = 0;
    const char *text, *wrong;

    if (node != NULL && fy_node_is_alias(node)) {
        yaml_mistake(y, place, "key '%s': aliases are not read; write the value out", field->key);
        return NULL;
    }
    if (is_null(node) || !fy_node_is_scalar(node)) {
        wrong_type(y, field, node, place);
        return NULL;
    }
    if (refuses_tag(y, field->key, node, place))
        return NULL;
    text = fy_node_get_scalar0(node);
    if (text == NULL || fy_node_get_scalar(node, &length) == NULL || strlen(text) != length) {
        yaml_mistake(y, place, "key '%s': the text holds a NUL character", field->key);
        return NULL;
    }
    wrong = misread(y, node, text);
    if (wrong != NULL)
        yaml_mistake(y, place, "key '%s': %s", field->key, wrong);
    return wrong == NULL ? text : NULL;
}

static void note_origin(struct yaml *y, const char *member, size_t size, struct place place)
{
    if (y->origin_count == y->origin_capacity) {
        y->origin_capacity = 2 * y->origin_capacity + 256;
        y->origins = memory_resized(y->origins, y->origin_capacity * sizeof *y->origins);
    }
    y->origins[y->origin_count++] = (struct origin){ (uintptr_t)member, (uintptr_t)member + size, place };
}

static void store_site(struct yaml *y, const struct field *field, struct fy_node *node, const char *text,
                       struct place place, void *at)
{
    site_id site;

    if (!shape_is_name(text)) {
        wrong_type(y, field, node, place);
        return;
    }
    site = y->sites->number(y->sites->ctx, text);
    if (site == SITE_NONE)
        yaml_mistake(y, place, "key '%s': the cluster has no site '%s'", field->key, text);
    memcpy(at, &site, sizeof site);
}

static void store_enum(struct yaml *y, const struct field *field, const char *text, struct place place, void *at)
{
    char expected[FIELD_EXPECTED_MAX_BYTES];
    const char *nearest;

    if (field_put_written(field, text, at, NULL) == STATUS_OK)
        return;
    field_expected(field, expected, sizeof expected);
    nearest = text_nearest(text, field->words);
    yaml_mistake(y, place, "key '%s': unknown word '%s'; expected %s%s%s%s", field->key, TEXT_SHORT(text, 40), expected,
                 nearest != NULL ? "; did you mean '" : "", nearest != NULL ? nearest : "",
                 nearest != NULL ? "'?" : "");
}

/* One scalar; `node` is NULL for a fallback, whose text our own tables hold. */
static void store_scalar(struct yaml *y, const struct field *field, struct fy_node *node, const char *text,
                         struct place place, void *at)
{
    bool quoted = node != NULL && fy_node_get_style(node) != FYNS_PLAIN;
    struct error err;

    if (field->type == FIELD_ENUM)
        store_enum(y, field, text, place, at);
    else if (field->type == FIELD_SITE)
        store_site(y, field, node, text, place, at);
    else if (field->type == FIELD_BOOL && quoted)
        wrong_type(y, field, node, place);
    else if (field->type == FIELD_INT && quoted)
        yaml_mistake(y, place, "key '%s': expected a whole number, got the quoted text '%s'; write it without quotes",
                     field->key, TEXT_SHORT(text, 40));
    else if (field_put_written(field, text, at, &err) != STATUS_OK)
        refuse_value(y, field, place, &err);
}

static void walk_mapping(struct yaml *y, const struct record *record, struct fy_node *node, struct place place,
                         const char *where, char *out);

static void walk_list(struct yaml *y, const struct field *field, struct fy_node *node, struct place place, char *out)
{
    void *cursor = NULL;
    struct fy_node *item;
    int64_t least = field->min > 0 ? field->min : (field->required && field->min == 0 ? 1 : 0);
    size_t count = 0;

    if (node == NULL || !fy_node_is_sequence(node)) {
        wrong_type(y, field, node, place);
        return;
    }
    if (refuses_tag(y, field->key, node, place))
        return;
    while ((item = fy_node_sequence_iterate(node, &cursor)) != NULL) {
        struct place at = yaml_place(y, item, place);
        char *storage = out + field->offset + count * field->size;

        if (count++ >= field->count_max)
            continue;
        note_origin(y, storage, field->size, at);
        if (field->type == FIELD_TEXTS) {
            const char *text = scalar_text(y, field, item, at);
            if (text != NULL)
                store_scalar(y, field, item, text, at, storage);
        } else {
            walk_mapping(y, field->record, item, at, field->key, storage);
        }
    }
    if (count > field->count_max || (int64_t)count < least)
        yaml_mistake(y, place, "key '%s': %zu items; expected %lld to %zu", field->key, count, (long long)least,
                     field->count_max);
    out[field->count] = (char)(count < field->count_max ? count : field->count_max);
}

/* The record that the field's chooser names; NULL after recording the mistake. */
static const struct record *chosen(struct yaml *y, const struct field *field, struct place place, const char *out)
{
    const char *name = out + field->count, *names[KEYS_MAX + 1] = { NULL }, *nearest;
    char list[300] = "";
    size_t count = 0;

    for (; y->sites->choices != NULL && y->sites->choices[count] != NULL; count++) {
        ASSERT(count < KEYS_MAX);
        if (strcmp(y->sites->choices[count]->name, name) == 0)
            return y->sites->choices[count];
        names[count] = y->sites->choices[count]->name;
        text_add(list, sizeof list, "%s%s", count > 0 ? ", " : "", names[count]);
    }
    nearest = text_nearest(name, names);
    if (name[0] != '\0' && nearest != NULL)
        yaml_mistake(y, place, "'%s' is none of %s; did you mean '%s'?", TEXT_SHORT(name, 40), list, nearest);
    else if (name[0] != '\0')
        yaml_mistake(y, place, "'%s' is none of %s", TEXT_SHORT(name, 40), list);
    return NULL;
}

static bool has_only_defaults(const struct record *record, const void *at)
{
    _Alignas(max_align_t) char defaults[WITH_RECORD_MAX_BYTES] = { 0 };

    for (const struct field *f = record->fields; f < record->fields + record->field_count; f++)
        if (f->required)
            return false;
    record_put_defaults(record, defaults);
    return record_equal(record, at, defaults);
}

/* The mapping must fit the record, and is kept as JSON on one line. */
static void walk_with(struct yaml *y, const struct field *field, struct fy_node *node, struct place place, char *out)
{
    const struct record *record = chosen(y, field, place, out);
    size_t mistakes = y->error_count, origins = y->origin_count;
    _Alignas(max_align_t) char scratch[WITH_RECORD_MAX_BYTES] = { 0 };
    char text[6 * WITH_RECORD_MAX_BYTES];
    struct error err = ERROR_NONE;

    if (record == NULL)
        return;
    for (size_t i = 0; node == NULL && i < record->field_count; i++)
        if (record->fields[i].required)
            yaml_mistake(y, place, "missing key '%s': '%s' needs key '%s' there", field->key, record->name,
                         record->fields[i].key);
    if (node == NULL)
        return;
    walk_mapping(y, record, node, place, field->key, scratch);
    y->origin_count = origins; /* `scratch` is not part of the caller's struct */
    if (y->error_count == mistakes && record->sound != NULL && record->sound(scratch, &err) != STATUS_OK)
        yaml_mistake(y, place, "%s", err.text);
    if (y->error_count > mistakes)
        return;
    /* Or writing a default out would count as a change, which begins a step anew. */
    if (has_only_defaults(record, scratch))
        return;
    record_write(record, scratch, text, sizeof text);
    if (strlen(text) < field->size)
        (void)strcpy(out + field->offset, text);
    else
        yaml_mistake(y, place, "key '%s': %zu bytes long; at most %zu", field->key, strlen(text), field->size - 1);
}

static void walk_value(struct yaml *y, const struct field *field, struct fy_node *node, struct place key_place,
                       char *out)
{
    struct place place = yaml_place(y, node, key_place);

    if (node != NULL && fy_node_is_sequence(node) && place.line != key_place.line)
        place = key_place; /* a list below its key has no mark of its own; its first item would be the wrong place */
    note_origin(y, out + field->offset, field->size, node != NULL && fy_node_is_scalar(node) ? place : key_place);
    if (field->type == FIELD_RECORD) {
        walk_mapping(y, field->record, node, place, field->key, out + field->offset);
    } else if (field->type == FIELD_WITH) {
        walk_with(y, field, node, place, out);
    } else if (field->type == FIELD_TEXTS || field->type == FIELD_RECORDS) {
        walk_list(y, field, node, place, out);
    } else {
        const char *text = scalar_text(y, field, node, place);
        if (text != NULL)
            store_scalar(y, field, node, text, place, out + field->offset);
    }
}

static void unknown_key(struct yaml *y, const struct record *record, const char *key, struct place place)
{
    const char *keys[KEYS_MAX + 1] = { NULL };
    const char *nearest;
    char list[300] = "";

    ASSERT(record->field_count <= KEYS_MAX);
    for (size_t i = 0; i < record->field_count; i++) {
        keys[i] = record->fields[i].key;
        text_add(list, sizeof list, "%s%s", i > 0 ? ", " : "", keys[i]);
    }
    nearest = text_nearest(key, keys);
    if (nearest != NULL)
        yaml_mistake(y, place, "unknown key '%s'; did you mean '%s'?", TEXT_SHORT(key, 40), nearest);
    else
        yaml_mistake(y, place, "unknown key '%s'; expected one of %s", TEXT_SHORT(key, 40), list);
}

/* NULL for a tag, an alias or a text with a NUL, too: libfyaml would not see that such a key stands twice. */
static const char *key_text(struct fy_node *node)
{
    const char *text =
        node != NULL && fy_node_is_scalar(node) && !fy_node_is_alias(node) && fy_node_get_tag_token(node) == NULL
            ? fy_node_get_scalar0(node)
            : NULL;

    return text != NULL && strlen(text) == fy_node_get_scalar_length(node) ? text : NULL;
}

static void walk_mapping(struct yaml *y, const struct record *record, struct fy_node *node, struct place place,
                         const char *where, char *out)
{
    struct fy_node_pair *written[KEYS_MAX] = { NULL }, *pair;
    void *cursor = NULL;

    if (node == NULL || !fy_node_is_mapping(node)) {
        struct field as_field = { .key = where, .type = FIELD_RECORD };
        if (node != NULL && fy_node_is_alias(node))
            yaml_mistake(y, place, "key '%s': aliases are not read; write the value out", where);
        else
            wrong_type(y, &as_field, node, place);
        return;
    }
    if (refuses_tag(y, where, node, place))
        return;
    while ((pair = fy_node_mapping_iterate(node, &cursor)) != NULL) {
        struct fy_node *key_node = fy_node_pair_key(pair);
        struct place key_place = yaml_place(y, key_node, place);
        const char *key = key_text(key_node);
        const struct field *field = key != NULL ? record_field(record, key) : NULL;

        if (key == NULL) {
            yaml_mistake(y, key_place, "a key must be a word");
        } else if (field == NULL) {
            unknown_key(y, record, key, key_place);
        } else {
            written[field - record->fields] = pair;
        }
    }
    for (size_t i = 0; i < record->field_count; i++) { /* in table order: a field may depend on earlier fields */
        const struct field *field = &record->fields[i];
        char expected[FIELD_EXPECTED_MAX_BYTES];

        if (field->prepare != NULL)
            field->prepare(out);
        if (written[i] != NULL) {
            walk_value(y, field, fy_node_pair_value(written[i]), yaml_place(y, fy_node_pair_key(written[i]), place),
                       out);
        } else if (field->type == FIELD_WITH) {
            walk_with(y, field, NULL, place, out);
        } else if (field->required) {
            field_expected(field, expected, sizeof expected);
            yaml_mistake(y, place, "missing required key '%s': %s", field->key, expected);
        } else if (field->fallback != NULL) {
            store_scalar(y, field, NULL, field->fallback, place, out + field->offset);
        }
    }
}

bool yaml_walk(struct yaml *y, const struct record *record, const struct site_names *sites, void *out)
{
    y->sites = sites;
    ASSERT(record->field_count <= KEYS_MAX);
    if (y->root != NULL)
        walk_mapping(y, record, y->root, yaml_place(y, y->root, (struct place){ 1, 1 }), record->name, out);
    return y->error_count == 0;
}
