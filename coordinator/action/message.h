/* Sends one message to one receiver: a chat, a mail server, a signed web hook, PagerDuty or Statuspage. URL and key are one secret of this host, so the replicated
 * configuration cannot send a key elsewhere. The caller decides when to send and when to retry. */
#ifndef COORD_ACTION_MESSAGE_H
#define COORD_ACTION_MESSAGE_H

#include "core/policy.h"
#include "io/allowed.h"
#include "io/http_client.h"

#define MESSAGE_TIME_MAX_BYTES 40

struct message {
    struct receiver receiver;
    char service[NAME_MAX_BYTES];
    char id[130];       /* the same when the message is sent again */
    char incident[200]; /* title; messages with the same title form one incident until it is resolved */
    bool resolves;
    bool only_checks;  /* send nothing: only reach the receiver, and log in to mail or Statuspage */
    char subject[200]; /* of a mail */
    char text[4000];
};

struct message_sending; /* opaque; frees itself before `done` */

struct message_result {
    const char *left_out; /* the recipients that a mail server has refused while it took the mail for others; else "" */
    uint32_t rest_ms;     /* the receiver's rate limit asks for no further message for so long */
};
/* STATUS_FULL: the receiver's rate limit has refused the message. */
typedef void (*message_cb)(void *ctx, struct message_result result, const struct error *err);

/* Copies `message`. `done` fires once, later. NULL and `err`: this host's secret is missing or malformed, and `done` does not fire. */
struct message_sending *message_begin(struct http_client *http, const struct allowed *allowed,
                                      const struct message *message, uint32_t timeout_ms, message_cb done, void *ctx,
                                      struct error *err);
/* `done` still fires. */
void message_cancel(struct message_sending *m);
/* "2026-01-15 14:30 UTC". Returns `out`. */
const char *message_time(char out[MESSAGE_TIME_MAX_BYTES], int64_t at_ms);

#endif
