/* The programs, secrets and other things that this host's own file lets the cluster use. The replicated configuration refers to them by name
 * only. So a person who may change that configuration, or who holds another node's key, can choose from these lists but cannot add to them. */
#ifndef COORD_IO_ALLOWED_H
#define COORD_IO_ALLOWED_H

#include "base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ALLOWED_PROGRAMS_MAX 255 /* one for each service, and a few; a list counts in one byte */
#define ALLOWED_WORDS_MAX 16
#define ALLOWED_WORD_MAX_BYTES 256
#define ALLOWED_SECRETS_MAX 255 /* likewise */
#define ALLOWED_HOSTS_MAX 128   /* of one secret, which many services may share */
#define ALLOWED_HOST_MAX_BYTES 128
#define ALLOWED_LISTS_MAX 4 /* actions that have a list of their own */
#define ALLOWED_ITEMS_MAX 16
#define ALLOWED_ITEM_MAX_BYTES 512

struct allowed_program {
    char name[NAME_MAX_BYTES];
    uint8_t word_count;
    char run[ALLOWED_WORDS_MAX][ALLOWED_WORD_MAX_BYTES]; /* an absolute path and its arguments; never a shell line */
    uint8_t variable_count;
    char environment[ALLOWED_WORDS_MAX][ALLOWED_WORD_MAX_BYTES]; /* "NAME=value" */
    uint8_t option_count;
    char options[ALLOWED_WORDS_MAX][ALLOWED_WORD_MAX_BYTES]; /* "key=value": a fence agent's standard input */
    bool show_output;                                        /* its output holds no secret, and may enter the log */
    uint8_t named_word; /* the word of `run` that an error names: not 0 where coord has wrapped the program */
};

struct allowed_secret {
    char name[NAME_MAX_BYTES];
    char from[ALLOWED_WORD_MAX_BYTES]; /* for secret_read */
    uint8_t host_count;
    char hosts[ALLOWED_HOSTS_MAX][ALLOWED_HOST_MAX_BYTES]; /* the only hosts it may be sent to */
};

/* The list of one action (action/action.h). Each item is a struct that `record` describes, and begins with its name. */
struct allowed_list {
    const struct record *record; /* NULL: the place is free */
    uint8_t count;
    _Alignas(max_align_t) char items[ALLOWED_ITEMS_MAX][ALLOWED_ITEM_MAX_BYTES];
};

struct allowed {
    char file[ALLOWED_WORD_MAX_BYTES]; /* the node's file, for messages */
    uint8_t program_count;
    struct allowed_program programs[ALLOWED_PROGRAMS_MAX];
    uint8_t secret_count;
    struct allowed_secret secrets[ALLOWED_SECRETS_MAX];
    struct allowed_list lists[ALLOWED_LISTS_MAX];
};

/* For a person: what the node's file lacks, and the line to add. */
struct allowed_lack {
    char what[320];
    char fix[400];
};

/* NULL: `lack` says what is missing. */
const struct allowed_program *allowed_program(const struct allowed *a, const char *name, struct allowed_lack *lack);
/* The item of that name in the list of `record`; NULL: there is none. */
const void *allowed_item(const struct allowed *a, const struct record *record, const char *name);
/* Returns the secret's reference, for secret_read. `host` is where the secret will be sent, as the services file writes it, or NULL for a secret
 * that is not sent (a signing key). Returns NULL and fills `lack` when the secret is not listed or may not be sent there. */
const char *allowed_secret(const struct allowed *a, const char *name, const char *host, struct allowed_lack *lack);

#endif
