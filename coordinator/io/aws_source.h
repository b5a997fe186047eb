/* Finds the source of this host's identity for Amazon's services, in the order of Amazon's SDKs: environment, profile, web identity, container,
 * instance. Reads only variables and small local files; aws_identity.h makes the requests. */
#ifndef COORD_IO_AWS_SOURCE_H
#define COORD_IO_AWS_SOURCE_H

#include "base/status.h"
#include "io/sigv4.h"

#include <stdint.h>

#define AWS_KEY_MAX_BYTES 130
#define AWS_ARN_MAX_BYTES 256
#define AWS_EXTERNAL_ID_MAX_BYTES 1225 /* STS takes 1224 characters */
#define AWS_ROLES_MAX 4
#define AWS_PROCESS_MAX_BYTES 1024

/* The keys that sign requests. Wipe every copy after use. */
struct aws_keys {
    char id[AWS_KEY_MAX_BYTES], secret[AWS_KEY_MAX_BYTES], token[SIGV4_TOKEN_MAX_BYTES];
    int64_t expires_s; /* since 1970; 0: never */
};

void aws_wipe(struct aws_keys *keys);
/* A variable of the environment; "" when it is not set. */
const char *aws_variable(const char *name);
/* The URL in that variable, or else `usual`, without a slash at its end. */
void aws_endpoint(const char *name, const char *usual, char *out, size_t capacity_bytes);
/* The variables whose names begin with AWS_, as "NAME=value" up to a NULL; borrowed. */
void aws_variables(const char **out, size_t capacity);

enum aws_kind { AWS_STATIC, AWS_PROCESS, AWS_WEB_IDENTITY, AWS_CONTAINER, AWS_INSTANCE };

struct aws_role {
    char arn[AWS_ARN_MAX_BYTES], external_id[AWS_EXTERNAL_ID_MAX_BYTES], session[65];
};

struct aws_source {
    enum aws_kind kind;
    char where[120];                     /* for people: "profile dr" */
    struct aws_keys keys;                /* AWS_STATIC */
    char process[AWS_PROCESS_MAX_BYTES]; /* AWS_PROCESS: a command line */
    char token_file[AWS_ARN_MAX_BYTES];  /* AWS_WEB_IDENTITY, for the last of `roles` */
    char region[32];                     /* whose STS is asked */
    unsigned role_count;                 /* roles to assume, the last one first */
    struct aws_role roles[AWS_ROLES_MAX];
};

/* `profile` "": as the environment says. NOT_FOUND, INVALID: the error names the place and the fix. */
enum status aws_source_find(struct aws_source *out, const char *profile, struct error *err);

/* Reads the first line of a small file. Call it each time: a token file is replaced while coordd runs. */
enum status aws_read_text(const char *path, char *out, size_t capacity_bytes, struct error *err);

/* Splits a command line into words as a shell would, without any expansion. `text` is changed; `out` points into it and ends with NULL.
 * STATUS_INVALID: an open quote, or too many words. */
enum status aws_split(char *text, const char **out, unsigned capacity);

#endif
