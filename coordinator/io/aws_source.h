/* Where this host's identity for Amazon's services comes from, found in the order that every SDK of Amazon has: environment, profile, web identity, container,
 * instance. Reads variables and small local files; asks nobody (aws_identity.h does). */
#ifndef COORD_IO_AWS_SOURCE_H
#define COORD_IO_AWS_SOURCE_H

#include "base/status.h"
#include "io/sigv4.h"

#include <stdint.h>

#define AWS_KEY_MAX_BYTES 130
#define AWS_ARN_MAX_BYTES 256
#define AWS_ROLES_MAX 4
#define AWS_PROCESS_MAX_BYTES 1024

/* What requests are signed with. Whoever has a copy wipes it. */
struct aws_keys {
    char id[AWS_KEY_MAX_BYTES], secret[AWS_KEY_MAX_BYTES], token[SIGV4_TOKEN_MAX_BYTES];
    int64_t expires_s; /* since 1970; 0: never */
};

void aws_wipe(struct aws_keys *keys);
/* A variable of the environment; "" when it is not set. */
const char *aws_variable(const char *name);

enum aws_kind { AWS_STATIC, AWS_PROCESS, AWS_WEB_IDENTITY, AWS_CONTAINER, AWS_INSTANCE };

struct aws_role {
    char arn[AWS_ARN_MAX_BYTES], external_id[AWS_ARN_MAX_BYTES], session[65];
};

struct aws_source {
    enum aws_kind kind;
    char where[120];                     /* for people: "profile dr" */
    struct aws_keys keys;                /* AWS_STATIC */
    char process[AWS_PROCESS_MAX_BYTES]; /* AWS_PROCESS: a command line */
    char token_file[AWS_ARN_MAX_BYTES];  /* AWS_WEB_IDENTITY, for the last of `roles` */
    char region[32];                     /* whose STS is asked */
    unsigned role_count;                 /* to take on, the last one first */
    struct aws_role roles[AWS_ROLES_MAX];
};

/* `profile` "": as the environment says. NOT_FOUND, INVALID: the error names the place and the fix. */
enum status aws_source_find(struct aws_source *out, const char *profile, struct error *err);

/* The whole of a small file without the line's end, read anew each time: a token is replaced while we run. */
enum status aws_read_text(const char *path, char *out, size_t capacity_bytes, struct error *err);

/* Takes a command line apart as a shell would, and does nothing else that a shell does. `text` is changed, `out` points into it and ends with NULL.
 * STATUS_INVALID: an open quote, or too many words. */
enum status aws_split(char *text, const char **out, unsigned capacity);

#endif
