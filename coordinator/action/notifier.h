/* Runs at the leader. Sends the messages that are due (core/outage), and records in the log that the receiver took them. The operation never waits for it.
 * A receiver that fails is retried and delays no other. If the leader dies between sending and recording, the message is sent again. */
#ifndef COORD_ACTION_NOTIFIER_H
#define COORD_ACTION_NOTIFIER_H

#include "core/command.h"
#include "io/allowed.h"
#include "io/http_client.h"

struct notifier; /* opaque */

struct notifier_config { /* all borrowed until closed */
    struct http_client *http;
    const struct allowed *allowed;
    void *ctx;
    const struct state *(*state)(void *ctx);
    bool (*leads)(void *ctx, int64_t *now_ms); /* and if so, the time as the log counts it */
    void (*say_status)(void *ctx, service_id service, char *out, size_t capacity_bytes);
    void (*submit)(void *ctx, const struct command *command); /* no answer: the state shows the result */
    void (*undelivered)(void *ctx); /* a message about a lasting outage keeps failing here; may be NULL */
};

struct notifier *notifier_create(const struct notifier_config *config);
/* `closed` fires once, later; `n` is gone then. */
void notifier_close(struct notifier *n, void (*closed)(void *ctx), void *ctx);

#endif
