/* The programs, secrets and Kubernetes clusters that this host's own file lets the cluster use. The replicated configuration refers to them by name
 * only. So a person who may change that configuration, or who holds another node's key, can choose from these lists but cannot add to them. */
#ifndef COORD_IO_ALLOWED_H
#define COORD_IO_ALLOWED_H

#include "base/limits.h"

#include <stdbool.h>
#include <stdint.h>

#define ALLOWED_PROGRAMS_MAX SERVICES_MAX
#define ALLOWED_WORDS_MAX 16
#define ALLOWED_WORD_MAX_BYTES 256
#define ALLOWED_SECRETS_MAX 64 /* a password for each service, and some keys */
#define ALLOWED_HOSTS_MAX 24
#define ALLOWED_HOST_MAX_BYTES 128
#define ALLOWED_KUBERNETES_MAX 16
#define ALLOWED_FOLDER_MAX_BYTES 150 /* with a path in it, it is one word of a command */

struct allowed_program {
    char name[NAME_MAX_BYTES];
    uint8_t word_count;
    char run[ALLOWED_WORDS_MAX][ALLOWED_WORD_MAX_BYTES]; /* an absolute path and its arguments; never a shell line */
    uint8_t variable_count;
    char environment[ALLOWED_WORDS_MAX][ALLOWED_WORD_MAX_BYTES]; /* "NAME=value" */
    uint8_t option_count;
    char options[ALLOWED_WORDS_MAX][ALLOWED_WORD_MAX_BYTES]; /* "key=value": a fence agent's standard input */
    bool show_output;                                        /* its output holds no secret, and may enter the log */
};

struct allowed_secret {
    char name[NAME_MAX_BYTES];
    char from[ALLOWED_WORD_MAX_BYTES]; /* for secret_read */
    uint8_t host_count;
    char hosts[ALLOWED_HOSTS_MAX][ALLOWED_HOST_MAX_BYTES]; /* the only hosts it may be sent to */
};

struct allowed_kubernetes {
    char name[NAME_MAX_BYTES];
    char kubectl[ALLOWED_FOLDER_MAX_BYTES];
    char config[ALLOWED_FOLDER_MAX_BYTES];    /* a kubeconfig: where the cluster is, and who changes it */
    char manifests[ALLOWED_FOLDER_MAX_BYTES]; /* files in this folder may be applied; "": none */
};

struct allowed {
    char file[ALLOWED_WORD_MAX_BYTES]; /* the node's file, for messages */
    uint8_t program_count;
    struct allowed_program programs[ALLOWED_PROGRAMS_MAX];
    uint8_t secret_count;
    struct allowed_secret secrets[ALLOWED_SECRETS_MAX];
    uint8_t kubernetes_count;
    struct allowed_kubernetes kubernetes[ALLOWED_KUBERNETES_MAX];
};

/* For a person: what the node's file lacks, and the line to add. */
struct allowed_lack {
    char what[220];
    char fix[400];
};

/* NULL: `lack` says what is missing. */
const struct allowed_program *allowed_program(const struct allowed *a, const char *name, struct allowed_lack *lack);
/* `applies`: the caller also needs the cluster's `manifests` folder. */
const struct allowed_kubernetes *allowed_kubernetes(const struct allowed *a, const char *name, bool applies,
                                                    struct allowed_lack *lack);
/* Returns the secret's reference, for secret_read. `host` is where the secret will be sent, as the services file writes it, or NULL for a secret
 * that is not sent (a signing key). Returns NULL and fills `lack` when the secret is not listed or may not be sent there. */
const char *allowed_secret(const struct allowed *a, const char *name, const char *host, struct allowed_lack *lack);

#endif
