#include "config/reference.h"

#include "base/check.h"
#include "base/field.h"
#include "base/text.h"
#include "core/policy.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KIND_MAX_BYTES (FIELD_EXPECTED_MAX_BYTES + 2 * FIELD_VALUE_MAX_BYTES)
#define PATH_MAX_BYTES 256 /* "services[].sites[].postgres" */

/* "a duration (300ms, 2s, 5m, 1h), 500ms to 10m" */
static const char *kind_of(const struct field *field, char out[KIND_MAX_BYTES])
{
    char low[FIELD_VALUE_MAX_BYTES], high[FIELD_VALUE_MAX_BYTES];
    bool list = field->type == FIELD_TEXTS || field->type == FIELD_RECORDS;

    field_expected(field, out, KIND_MAX_BYTES);
    if ((field->type == FIELD_INT || field->type == FIELD_DURATION || field->type == FIELD_SIZE) &&
        (field->min != 0 || field->max != 0)) {
        field_print(field, field->min, low);
        field_print(field, field->max, high);
        text_add(out, KIND_MAX_BYTES, ", %s to %s", low, high);
    } else if (list && field->min > 1) {
        text_add(out, KIND_MAX_BYTES, ", %" PRId64 " to %zu", field->min, field->count_max);
    } else if (list) {
        text_add(out, KIND_MAX_BYTES, ", at most %zu", field->count_max);
    }
    return out;
}

static const char *default_of(const struct record *record, const struct field *field, char out[KIND_MAX_BYTES])
{
    char value[FIELD_VALUE_MAX_BYTES];

    if (field->required)
        return "required";
    if (field->fallback != NULL)
        return field->fallback;
    if (record != record_field(&service_record, "timing")->record)
        return "none";
    out[0] = '\0';
    for (enum timing_profile profile = 0; profile < PROFILE_COUNT; profile++) {
        struct timing timing = timing_of(profile);

        field_print(field, field_load(field, (const char *)&timing + field->offset), value);
        text_add(out, KIND_MAX_BYTES, "%s%s %s", profile > 0 ? ", " : "", timing_profile_word(profile), value);
    }
    return out;
}

/* The help as a comment, cut between words at about a hundred columns. */
static void print_comment(FILE *out, int indent, const char *text)
{
    const char *word = text;
    int column = 0;

    while (*word != '\0') {
        size_t length = strcspn(word, " ");
        if (column == 0 || column + (int)length + 1 > 100)
            column = fprintf(out, "%s%*s#", column == 0 ? "" : "\n", indent, "");
        column += fprintf(out, " %.*s", (int)length, word);
        word += length;
        word += strspn(word, " ");
    }
    (void)fprintf(out, "\n");
}

static void sample_mapping(FILE *out, const struct record *record, int indent, const char *prefix)
{
    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *f = &record->fields[i];
        /* The first key of a list item stands behind the dash; its help goes above. */
        const char *dash = i == 0 ? prefix : "";
        int at = indent + (dash[0] == '\0' && prefix[0] != '\0' ? 2 : 0);
        const char *off = f->required ? "" : "# ";

        print_comment(out, at, f->help);
        if (f->type == FIELD_RECORD || f->type == FIELD_RECORDS) {
            if (!f->required && f->example == NULL) { /* written out it would be noise: its keys are in the reference */
                (void)fprintf(out, "%*s%s%s%s: ...\n", at, "", off, dash, f->key);
                continue;
            }
            (void)fprintf(out, "%*s%s%s:\n", at, "", dash, f->key);
            sample_mapping(out, f->record, indent + (prefix[0] != '\0' ? 4 : 2), f->type == FIELD_RECORDS ? "- " : "");
            if (f->type == FIELD_RECORDS && f->min > 1)
                (void)fprintf(out, "%*s# %" PRId64 " to %zu of these\n", at, "", f->min, f->count_max);
            continue;
        }
        (void)fprintf(out, "%*s%s%s%s: %s\n", at, "", off, dash, f->key,
                      f->example != NULL ? f->example : (f->fallback != NULL ? f->fallback : "..."));
    }
}

static void sample_file(FILE *out, const struct record *record, const char *path)
{
    sample_mapping(out, record, 0, path);
}

static void markdown_mapping(FILE *out, const struct record *record, const char *path)
{
    char inner[PATH_MAX_BYTES], kind[KIND_MAX_BYTES], fallback[KIND_MAX_BYTES];

    if (path[0] != '\0')
        (void)fprintf(out, "\n### `%s`\n\n", path);
    (void)fprintf(out, "| key | value | default | |\n|---|---|---|---|\n");
    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *f = &record->fields[i];
        (void)fprintf(out, "| `%s` | %s | %s | %s |\n", f->key, kind_of(f, kind), default_of(record, f, fallback),
                      f->help);
    }
    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *f = &record->fields[i];
        if (f->record == NULL || f->known_above)
            continue;
        (void)snprintf(inner, sizeof inner, "%s%s%s%s", path, path[0] != '\0' ? "." : "", f->key,
                       f->type == FIELD_RECORDS ? "[]" : "");
        markdown_mapping(out, f->record, inner);
    }
}

/* roff reads a leading dot or quote as a request and a backslash as its own. */
static void print_roff(FILE *out, const char *text)
{
    if (*text == '.' || *text == '\'')
        (void)fprintf(out, "\\&");
    for (; *text != '\0'; text++) {
        if (*text == '\\')
            (void)fprintf(out, "\\e");
        else if (*text == '-')
            (void)fprintf(out, "\\-");
        else
            (void)fputc(*text, out);
    }
}

static void man_mapping(FILE *out, const struct record *record, const char *path)
{
    char inner[PATH_MAX_BYTES], kind[KIND_MAX_BYTES], fallback[KIND_MAX_BYTES];

    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *f = &record->fields[i];

        (void)fprintf(out, ".TP\n.B ");
        print_roff(out, path);
        print_roff(out, f->key);
        (void)fprintf(out, "\n");
        print_roff(out, f->help);
        (void)fprintf(out, "\n.br\n");
        print_roff(out, kind_of(f, kind));
        (void)fprintf(out, f->required ? "; " : "; default ");
        print_roff(out, default_of(record, f, fallback));
        (void)fprintf(out, "\n");
        if (f->record == NULL || f->known_above)
            continue;
        (void)snprintf(inner, sizeof inner, "%s%s%s.", path, f->key, f->type == FIELD_RECORDS ? "[]" : "");
        man_mapping(out, f->record, inner);
    }
}

static char *text_of(void (*print)(FILE *out, const struct record *record, const char *path),
                     const struct record *record)
{
    char *text = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&text, &length);

    ASSERT(out != NULL);
    print(out, record, "");
    ASSERT(fclose(out) == 0);
    return text;
}

char *reference_sample(const struct record *record)
{
    return text_of(sample_file, record);
}

char *reference_markdown(const struct record *record)
{
    return text_of(markdown_mapping, record);
}

char *reference_man(const struct record *record)
{
    return text_of(man_mapping, record);
}
