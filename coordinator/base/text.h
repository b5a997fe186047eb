/* Bounded text for people: always NUL-terminated, cut rather than overrun. Core uses these instead of stdio and <string.h>. */
#ifndef COORD_BASE_TEXT_H
#define COORD_BASE_TEXT_H

#include "base/status.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A text that does not fit fills its buffer and ends in this. A character of several bytes is never split: it takes up to three more dots. */
#define TEXT_CUT "..."

/* Replaces what is in `out`. */
void text_set(char *out, size_t capacity_bytes, const char *format, ...) __attribute__((format(printf, 3, 4)));
void text_set_list(char *out, size_t capacity_bytes, const char *format, va_list args)
    __attribute__((format(printf, 3, 0)));
/* Appends to what is in `out`. */
void text_add(char *out, size_t capacity_bytes, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* For one part of a message that must leave room for the rest: `text`, or its beginning and TEXT_CUT, in at most `max_bytes` (a constant). Unlike a precision in
 * the format, this shows that a name is incomplete. The result lasts until the end of the caller's block. */
#define TEXT_SHORT(text, max_bytes) text_short((char[(max_bytes) + 1]){ 0 }, (max_bytes) + 1, text)
const char *text_short(char *out, size_t capacity_bytes, const char *text);
/* "14 s", "27 min", "2 h 5 min", for people: rounded up, and never negative. Returns `out`. */
#define TEXT_SPAN_MAX_BYTES 40
const char *text_span(char out[TEXT_SPAN_MAX_BYTES], int64_t ms);
/* Puts `text` at out[used] in double quotes, as YAML and JSON both read it. There must be room for six times its length. Returns the new length. */
size_t text_quote(char *out, size_t used, size_t capacity_bytes, const char *text);
/* Copies `text`, replacing each {name} with the value at the same index. `names` ends with NULL; with `values` NULL all values are empty. INVALID:
 * the text holds an unknown name. */
enum status text_fill(const char *text, const char *const *names, const char *const *values, char *out,
                      size_t capacity_bytes, struct error *err);
bool text_equal(const char *a, const char *b);
bool text_alike(const char *a, const char *b); /* equal but for their digits */
/* `list` holds words with ' ' or '|' between them. */
bool text_has_word(const char *list, const char *word);
/* The length of the well-formed UTF-8 character at `text`; 0 when there is none. */
size_t text_character_bytes(const char *text, size_t left_bytes);
/* Replaces with blanks whatever could control a terminal: control characters (ASCII and UTF-8) and marks that change the writing direction. Bytes
 * that are not UTF-8 become '?'. With `keep_lines`, line ends and tabs stay. The length does not change. */
void text_clean(char *text, size_t length_bytes, bool keep_lines);
/* The candidate that `text` is probably a typing mistake for, or NULL. `candidates` ends with NULL. */
const char *text_nearest(const char *text, const char *const *candidates);

#endif
