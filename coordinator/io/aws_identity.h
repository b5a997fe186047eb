/* This host's keys for Amazon's services. They are fetched in the background and renewed long before they expire, so a failover never has to ask for
 * keys. When a renewal fails the old keys are kept, because Amazon may extend them during its own outages.
 * Also tracks Amazon's clock when this host's is wrong. That clock is for signatures only. */
#ifndef COORD_IO_AWS_IDENTITY_H
#define COORD_IO_AWS_IDENTITY_H

#include "base/status.h"
#include "io/aws_source.h"
#include "io/child.h"

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#define AWS_FROM "aws:" /* in a secret's `from`: this host's identity; a profile's name may follow */

struct aws; /* opaque */
struct http_client;

/* Borrows `http` and the supervisor's path until closed. */
struct aws *aws_create(uv_loop_t *loop, struct http_client *http, const struct child_config *child);
/* `closed` fires once, later. */
void aws_close(struct aws *aws, void (*closed)(void *ctx), void *ctx);

/* Begins to fetch and renew the identity that `from` names; does nothing if it names none, or a known one. Call it at start, long before the keys
 * are needed. */
void aws_keep(struct aws *aws, const char *from);

/* The keys for a secret of the node's file, which is an identity or a text ID:SECRET[:TOKEN]. UNREACHABLE: the keys have not come yet; ask again. */
enum status aws_keys(struct aws *aws, const char *from, struct aws_keys *out, struct error *err);
/* Call when a service has refused the keys: newer ones are fetched at once, if there are any. */
void aws_refused(struct aws *aws, const char *from);

int64_t aws_now_s(const struct aws *aws);
/* Call with the Date of an answer that refused a signature. True: this host's clock is off, and signatures use the service's clock from now on. */
bool aws_clock(struct aws *aws, int64_t date_s);

/* For people; never a secret. */
struct aws_look {
    const char *from;   /* "aws:" */
    const char *source; /* "this instance's role"; "": not known yet */
    const char *who;    /* an ARN, or the id of a key */
    int64_t expires_s;  /* 0: never */
    const char *error;  /* why the last fetch failed; "": it did not */
};
/* False: `index` is beyond the last identity. */
bool aws_look(const struct aws *aws, unsigned index, struct aws_look *out);

#endif
