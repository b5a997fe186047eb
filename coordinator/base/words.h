/* An enumeration and its words, from one list LIST(X) with a row X(ENUMERATOR, "word", ...) for each:
 *
 *   enum role { ROLE_LIST(ENUM_NAME) ROLE_COUNT };
 *   ENUM_WORDS(role_word, enum role, ROLE_LIST, "no_role");   defines const char *role_word(enum role value) */
#ifndef COORD_BASE_WORDS_H
#define COORD_BASE_WORDS_H

#include <stddef.h>

#define ENUM_NAME(name, ...) name,
#define ENUM_WORD(name, word, ...) [name] = (word),

/* A number that is no enumerator gives `none`: never NULL. */
#define ENUM_WORDS(function, type, LIST, none)                                                                         \
    const char *function(type value)                                                                                   \
    {                                                                                                                  \
        static const char *const words[] = { LIST(ENUM_WORD) };                                                        \
        return (size_t)value < sizeof words / sizeof words[0] ? words[value] : (none);                                 \
    }                                                                                                                  \
    _Static_assert(sizeof(type) <= sizeof(int), "for the semicolon behind it")

#endif
