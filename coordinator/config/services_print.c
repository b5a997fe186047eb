/* One walk over the rows writes every value of a configuration, either as a YAML file or as a flat list of paths and values. The
 * difference of two configurations compares their flat lists. */
#include "config/services.h"

#include "base/check.h"
#include "base/field.h"
#include "base/memory.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_MAX_BYTES 160
#define VALUE_MAX_BYTES (6 * NOTIFY_TEXT_MAX_BYTES + 3) /* the longest text, with every byte escaped */

struct printer {
    FILE *out;
    const struct site_names *sites;
    bool flat;                 /* "path\0value\0" for each value, instead of YAML */
    int indent;                /* for YAML */
    char path[PATH_MAX_BYTES]; /* for the flat list: "services/app/" */
};

/* A name needs no quotes, except the one that YAML reads as nothing. */
static const char *name_text(const char *name)
{
    return text_equal(name, "null") ? "\"null\"" : name;
}

/* Begins the mapping or list `key`, or the list item whose first member `key` is `item`. Returns the printer for its contents. */
static struct printer enter(const struct printer *p, const char *key, const char *item)
{
    struct printer inner = *p;

    if (!p->flat && item != NULL)
        (void)fprintf(p->out, "%*s- %s: %s\n", p->indent, "", key, name_text(item));
    else if (!p->flat)
        (void)fprintf(p->out, "%*s%s:\n", p->indent, "", key);
    inner.indent += 2;
    text_add(inner.path, sizeof inner.path, "%s/", item != NULL ? item : key);
    return inner;
}

static void print_value(const struct printer *p, const char *key, const char *text)
{
    if (p->flat)
        (void)fprintf(p->out, "%s%s%c%s%c", p->path, key, 0, text, 0);
    else
        (void)fprintf(p->out, "%*s%s: %s\n", p->indent, "", key, text);
}

/* Empty text is not written: it is what reading gives for an absent key. */
static void print_text(const struct printer *p, const char *key, const char *text)
{
    char quoted[VALUE_MAX_BYTES];

    if (text[0] == '\0')
        return;
    (void)text_quote(quoted, 0, sizeof quoted, text);
    print_value(p, key, quoted);
}

/* [ "one", "two" ] */
static void print_texts(const struct printer *p, const struct field *f, const char *item, unsigned count)
{
    char list[VALUE_MAX_BYTES];
    size_t used = 0;

    for (unsigned i = 0; i < count; i++) {
        list[used++] = i == 0 ? '[' : ',';
        list[used++] = ' ';
        used = text_quote(list, used, sizeof list - 2, item + i * f->size);
    }
    memcpy(list + used, " ]", 3);
    if (count > 0)
        print_value(p, f->key, list);
}

static void print_fields(struct printer p, const struct record *record, size_t from, const char *out);

/* Each item is named by its first member. */
static void print_items(const struct printer *p, const struct field *f, const char *item, unsigned count)
{
    const struct field *first = &f->record->fields[0];
    struct printer list;

    if (count == 0)
        return; /* as absent */
    list = enter(p, f->key, NULL);
    for (unsigned i = 0; i < count; i++, item += f->size) {
        const char *name = item + first->offset;

        print_fields(
            enter(&list, first->key, first->type == FIELD_SITE ? p->sites->name(p->sites->ctx, (site_id)*name) : name),
            f->record, 1, item);
    }
}

/* An optional record that is absent is all zero (base/field.h). */
static bool is_absent(const struct field *f, const char *at)
{
    for (size_t i = 0; i < f->size; i++)
        if (at[i] != 0)
            return false;
    return !f->required;
}

static void print_field(const struct printer *p, const struct field *f, const char *out);

/* Only the numbers that differ from their defaults. With all of them in the file, a change of `profile` there would change nothing. */
static void print_overrides(const struct printer *p, const struct field *f, const struct service_config *config)
{
    struct service_config *defaults = memory_uninitialized(sizeof *defaults);
    const char *given = (const char *)config + f->offset, *usual = (const char *)defaults + f->offset;
    struct printer inner = { 0 };

    *defaults = *config;
    f->prepare(defaults);
    for (const struct field *one = f->record->fields; one < f->record->fields + f->record->field_count; one++) {
        if (field_load(one, given + one->offset) == field_load(one, usual + one->offset))
            continue;
        if (inner.out == NULL)
            inner = enter(p, f->key, NULL);
        print_field(&inner, one, given);
    }
    free(defaults);
}

static void print_field(const struct printer *p, const struct field *f, const char *out)
{
    const char *at = out + f->offset;
    char text[FIELD_VALUE_MAX_BYTES];

    switch (f->type) {
    case FIELD_TEXT:
        print_text(p, f->key, at);
        break;
    case FIELD_WITH:
        if (at[0] != '\0')
            print_value(p, f->key, at); /* JSON is YAML */
        break;
    case FIELD_SITE:
        print_value(p, f->key, name_text(p->sites->name(p->sites->ctx, (site_id)*at)));
        break;
    case FIELD_TEXTS:
        print_texts(p, f, at, (uint8_t)out[f->count]);
        break;
    case FIELD_RECORD:
        if (!is_absent(f, at))
            print_fields(enter(p, f->key, NULL), f->record, 0, at);
        break;
    case FIELD_RECORDS:
        print_items(p, f, at, (uint8_t)out[f->count]);
        break;
    case FIELD_BOOL:
    case FIELD_INT:
    case FIELD_DURATION:
    case FIELD_SIZE:
    case FIELD_ENUM:
        if (f->min > 0 && field_load(f, at) == 0)
            break; /* stored before this key existed; a file cannot say 0 here */
        field_print(f, field_load(f, at), text);
        print_value(p, f->key, text);
        break;
    }
}

static void print_fields(struct printer p, const struct record *record, size_t from, const char *out)
{
    for (const struct field *f = record->fields + from; f < record->fields + record->field_count; f++)
        if (record == &service_record && f->prepare != NULL && !p.flat)
            print_overrides(&p, f, (const void *)out);
        else
            print_field(&p, f, out);
}

char *services_print(const struct services_config *config, const struct services_context *context)
{
    char *text = NULL;
    size_t length = 0;
    struct printer p = { .out = open_memstream(&text, &length), .sites = &context->sites };

    ASSERT(p.out != NULL);
    if (config->count > 0)
        print_fields(p, &services_record, 0, (const char *)config);
    else
        (void)fprintf(p.out, "services: []\n");
    ASSERT(fclose(p.out) == 0);
    return text;
}

/* ---- the difference ---- */

/* Paths and values by turns, in a fixed order; an empty path ends the list. `config` may be NULL. Gives: free() it. */
static char *flatten(const struct service_config *config, const struct services_context *context)
{
    char *list = NULL;
    size_t length = 0;
    struct printer p = {
        .out = open_memstream(&list, &length), .sites = &context->sites, .flat = true, .path = "services/"
    };

    ASSERT(p.out != NULL);
    if (config != NULL)
        print_fields(enter(&p, "name", config->name), &service_record, 1, (const char *)config);
    ASSERT(fclose(p.out) == 0);
    return list;
}

static const char *next(const char *text)
{
    return text + strlen(text) + 1;
}

static const char *value_at(const char *list, const char *path)
{
    for (; *list != '\0'; list = next(next(list)))
        if (text_equal(list, path))
            return next(list);
    return NULL;
}

/* The two paths lie in two items of one list, which have changed places. */
static void emit_order(const char *first, const char *second, services_change emit, void *ctx)
{
    char list[PATH_MAX_BYTES], was[PATH_MAX_BYTES], is[PATH_MAX_BYTES];
    int item = 0, first_bytes, second_bytes;

    for (int i = 0; first[i] != '\0' && first[i] == second[i]; i++)
        if (first[i] == '/')
            item = i + 1;
    first_bytes = (int)strcspn(first + item, "/");
    second_bytes = (int)strcspn(second + item, "/");
    text_set(list, sizeof list, "%.*s", item - 1, first);
    text_set(was, sizeof was, "%.*s before %.*s", first_bytes, first + item, second_bytes, second + item);
    text_set(is, sizeof is, "%.*s before %.*s", second_bytes, second + item, first_bytes, first + item);
    emit(ctx, list, was, is);
}

size_t service_diff(const struct service_config *before, const struct service_config *after,
                    const struct services_context *context, services_change emit, void *ctx)
{
    char *old = flatten(before, context), *new = flatten(after, context);
    const char *last_path = NULL, *last_value = new; /* of the last path that both have */
    size_t differences = 0;

    for (const char *path = old; *path != '\0'; path = next(next(path))) {
        const char *value = value_at(new, path);

        if (value != NULL) {
            if (value < last_value) {
                emit_order(last_path, path, emit, ctx);
                differences++;
            }
            last_path = path;
            last_value = value;
            if (text_equal(value, next(path)))
                continue;
        }
        emit(ctx, path, next(path), value);
        differences++;
    }
    for (const char *path = new; *path != '\0'; path = next(next(path))) {
        if (value_at(old, path) != NULL)
            continue;
        emit(ctx, path, NULL, next(path));
        differences++;
    }
    free(old);
    free(new);
    return differences;
}
