/* A reason, kept as facts: which phrase (core/sentences.h), and its values. It becomes a sentence only where somebody reads it.
 *
 * fsm_apply() must not put a sentence of its own into the state. Nodes of two versions would hold different states as soon as one sentence was corrected, and
 * replaying the log would change the hashes of core/chain. A text that came in an entry, such as an operator's reason, is the same everywhere and is kept as it is. */
#ifndef COORD_CORE_PHRASE_H
#define COORD_CORE_PHRASE_H

#include "base/words.h"
#include "core/obstacle.h"
#include "core/sentences.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#define PHRASE_MAX_BYTES 240
#define SENTENCE_TEXT_MAX_BYTES 400
#define PHRASE_OPENS '\002'
#define PHRASE_CLOSES '\003'

enum phrase_kind { PHRASE_LIST(ENUM_NAME) PHRASE_COUNT };

/* `facts` is empty, or a text from an entry, or PHRASE_OPENS, the phrase's word and its values with tabs between them, and PHRASE_CLOSES. It may itself be given as
 * a value of another phrase or of an event. What does not fit is cut. */
struct phrase {
    char facts[PHRASE_MAX_BYTES];
};

/* Returned by value: `phrase_say(p).text` is valid until the end of the statement. */
struct sentence {
    char text[SENTENCE_TEXT_MAX_BYTES];
};

/* `format` has the values in the sentence's order, with tabs between them. */
struct phrase phrase_of(enum phrase_kind kind, const char *format, ...) __attribute__((format(printf, 2, 3)));
struct phrase phrase_of_list(enum phrase_kind kind, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
/* "REPAIR at SITE: REASON". */
struct phrase phrase_of_obstacle(enum obstacle obstacle, const char *site);
/* Only for a text that came in an entry: a line without the marks of a phrase, or a reason that the leader has given by phrase_put(). */
struct phrase phrase_quote(const char *text);
void phrase_put(char *reason, size_t capacity_bytes, struct phrase p);
bool phrase_given(const struct phrase *p);
bool phrase_is(const struct phrase *p, enum phrase_kind kind);
struct sentence phrase_say(struct phrase p);

/* What the sentence of an event has beyond that of a phrase. */
typedef void (*sentence_each)(void *ctx, const char *name, const char *value);
struct sentence_frame {
    const char *service, *site, *operation; /* these three names take no value from the list */
    sentence_each
        each; /* may be NULL; gets every other value as it is said, and the word of a phrase among them as "cause" */
    void *ctx;
};
/* Fills the {names} of `pattern` with `values`, which have tabs between them. `frame` may be NULL. */
struct sentence sentence_fill(const char *pattern, const char *values, const struct sentence_frame *frame);

#endif
