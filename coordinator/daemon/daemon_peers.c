/* Messages that tell an operator at another node what only this host knows: whether it can log in to the servers of a new services file, its warnings, and which
 * authority has signed its certificate. They may be lost; no failover depends on them. */
#include "daemon/daemon.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/text.h"
#include "core/codec.h"
#include "io/clock.h"

#define MESSAGE_BYTES 1200
#define TRIAL_US INT64_C(9000000)             /* between two answers of a node: a name and a login take 7 s at most */
#define TRIALS_MAX (SERVICES_MAX * SITES_MAX) /* open for others: all that one apply may ask. They begin in turn */
#define TELL_US INT64_C(2000000)
#define TROUBLE_US (3 * TELL_US) /* a warning that is not repeated ends */

struct daemon_trial { /* a trial login that this node asked of `node`, or makes for it */
    struct daemon *daemon;
    struct daemon_trial *next;
    node_id node;
    uint64_t number;
    int64_t since_us; /* it was asked, or `node` has answered an earlier one */
    api_tried done;
    void *ctx;
};

static void message_begin(const struct daemon *d, struct codec *c, uint8_t bytes[MESSAGE_BYTES])
{
    codec_write_init(c, bytes, MESSAGE_BYTES);
    codec_version(c, d->node.state->cluster_version);
}

static bool message_send(const struct daemon *d, node_id to, enum node_message type, const struct codec *c,
                         const uint8_t *bytes)
{
    const struct message_link *link = d->node.link;
    size_t length;

    return link != NULL && codec_written(c, &length) == STATUS_OK &&
           link->send(link->ctx, to, (uint8_t)type, bytes, length) == STATUS_OK;
}

static void message_send_to_all(const struct daemon *d, enum node_message type, const struct codec *c,
                                const uint8_t *bytes)
{
    const struct member *members = d->node.state->members;

    for (unsigned i = 0; i < NODES_MAX; i++)
        if (members[i].id != 0 && members[i].id != d->config->id)
            (void)message_send(d, members[i].id, type, c, bytes);
}

static bool message_is_whole(const struct codec *c)
{
    struct error err = ERROR_NONE;

    return codec_read_done(c, "message", &err) == STATUS_OK;
}

/* --- logins --- */

static void codec_ask(struct codec *c, uint64_t *number, struct site_config *place, bool *leads)
{
    codec_u64(c, number);
    codec_bool(c, leads);
    codec_record(c, &postgres_record, place);
}

/* An empty text means that the login worked. */
static void codec_answer(struct codec *c, uint64_t *number, struct error *err)
{
    codec_u64(c, number);
    codec_text(c, err->text, sizeof err->text);
}

static void trial_end(struct daemon_trial **at, const struct error *err)
{
    struct daemon_trial *t = *at;

    *at = t->next;
    t->done(t->ctx, err);
    free(t);
}

static const struct error closing = { .status = STATUS_CANCELED, .text = "the node that was asked is being stopped" };

void daemon_try_place(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                      void *done_ctx)
{
    struct daemon *d = ctx;
    struct site_config asked = *place;
    uint64_t number =
        (uint64_t)d->started_us + d->trial_count++; /* an answer to the last life of this node fits none */
    uint8_t bytes[MESSAGE_BYTES];
    struct codec c;

    message_begin(d, &c, bytes);
    codec_ask(&c, &number, &asked, &leads);
    if (d->closing) {
        done(done_ctx, &closing);
    } else if (by == d->config->id) {
        prober_try(d->prober, place, leads, done, done_ctx);
    } else if (message_send(d, by, MESSAGE_TRIAL_ASK, &c, bytes)) {
        struct daemon_trial *t = memory_zeroed(sizeof *t);

        *t = (struct daemon_trial){
            .next = d->trials, .node = by, .number = number, .since_us = clock_now_us(), .done = done, .ctx = done_ctx
        };
        d->trials = t; /* on_answer or daemon_peers_beat continues */
    } else {
        done(done_ctx, NULL);
    }
}

static void on_tried(void *ctx, const struct error *err)
{
    struct daemon_trial *t = ctx;
    struct error said = ERROR_NONE;
    uint8_t bytes[MESSAGE_BYTES];
    struct codec c;

    if (err != NULL)
        said = *err;
    text_clean(said.text, strlen(said.text), false);
    message_begin(t->daemon, &c, bytes);
    codec_answer(&c, &t->number, &said);
    (void)message_send(t->daemon, t->node, MESSAGE_TRIAL_ANSWER, &c, bytes);
    t->daemon->trials_for_others--;
    free(t);
}

/* As with a services file, a password goes only where this host's own file allows it. */
static void on_ask(struct daemon *d, node_id from, struct codec *c)
{
    struct site_config place = { .port = 0 };
    struct daemon_trial *t;
    uint64_t number = 0;
    bool leads = false;

    codec_ask(c, &number, &place, &leads);
    if (!message_is_whole(c) || record_wrong(&postgres_record, &place) != NULL || d->trials_for_others == TRIALS_MAX)
        return;
    t = memory_zeroed(sizeof *t);
    *t = (struct daemon_trial){ .daemon = d, .node = from, .number = number };
    d->trials_for_others++;
    prober_try(d->prober, &place, leads, on_tried, t);
}

static void on_answer(struct daemon *d, node_id from, struct codec *c)
{
    struct error err = { .status = STATUS_REFUSED };
    struct daemon_trial **at = &d->trials;
    uint64_t number = 0;

    codec_answer(c, &number, &err);
    text_clean(err.text, strlen(err.text), false);
    while (*at != NULL && ((*at)->node != from || (*at)->number != number))
        at = &(*at)->next;
    if (*at == NULL || !message_is_whole(c))
        return;
    for (struct daemon_trial *later = d->trials; later != *at; later = later->next)
        if (later->node == from) /* it has waited for its turn */
            later->since_us = clock_now_us();
    trial_end(at, err.text[0] != '\0' ? &err : NULL);
}

/* --- warnings --- */

static void codec_trouble(struct codec *c, struct api_trouble *trouble)
{
    codec_text(c, trouble->text, sizeof trouble->text);
    for (unsigned i = 0; i < SERVICES_MAX; i++)
        codec_bool(c, &trouble->services[i]);
}

static void keep_trouble(struct daemon *d, node_id of, struct api_trouble *trouble)
{
    int slot = state_member_slot(d->node.state, of);

    text_clean(trouble->text, strlen(trouble->text), false);
    if (slot < 0)
        return;
    d->troubles[slot] = *trouble;
    d->troubles_us[slot] = clock_now_us();
}

static void on_trouble(struct daemon *d, node_id from, struct codec *c)
{
    struct api_trouble trouble = { .text = "" };

    codec_trouble(c, &trouble);
    if (message_is_whole(c))
        keep_trouble(d, from, &trouble);
}

/* A warning is sent only if the previous check found one, too: a node's first probes of a new service tell nothing yet. */
static void tell_trouble(struct daemon *d)
{
    struct api_trouble trouble;
    uint8_t bytes[MESSAGE_BYTES];
    struct codec c;
    bool before = d->troubled;

    api_own_trouble(d->api, &trouble);
    d->troubled = trouble.text[0] != '\0';
    if (!before)
        return;
    keep_trouble(d, d->config->id, &trouble);
    message_begin(d, &c, bytes);
    codec_trouble(&c, &trouble);
    message_send_to_all(d, MESSAGE_TROUBLE, &c, bytes);
}

/* --- authorities. Connections outlive a change of certificates, so a node that lacks the new authority would find out only at the next fault. --- */

static void tell_authority(struct daemon *d)
{
    uint64_t authority = tls_context_authority(d->tls);
    uint8_t bytes[MESSAGE_BYTES];
    struct codec c;

    message_begin(d, &c, bytes);
    codec_u64(&c, &authority);
    message_send_to_all(d, MESSAGE_AUTHORITY, &c, bytes);
}

static void on_authority(struct daemon *d, node_id from, struct codec *c)
{
    int slot = state_member_slot(d->node.state, from);
    struct daemon_authority told = { .node = from };

    codec_u64(c, &told.authority);
    if (slot >= 0 && message_is_whole(c))
        d->authorities[slot] = told;
}

/* --- the daemon's turns --- */

void daemon_on_message(void *ctx, node_id from, uint8_t type, const uint8_t *bytes, size_t length)
{
    struct daemon *d = ctx;
    struct codec c;

    if (type < MESSAGE_TRIAL_ASK) {
        node_on_message(&d->node, from, type, bytes, length);
        return;
    }
    if (d->closing || !node_acts(&d->node))
        return;
    codec_read_init(&c, bytes, length);
    codec_version(&c, 0);
    if (type == MESSAGE_TRIAL_ASK)
        on_ask(d, from, &c);
    else if (type == MESSAGE_TRIAL_ANSWER)
        on_answer(d, from, &c);
    else if (type == MESSAGE_TROUBLE)
        on_trouble(d, from, &c);
    else if (type == MESSAGE_AUTHORITY)
        on_authority(d, from, &c);
}

void daemon_peers_beat(struct daemon *d)
{
    int64_t now_us = clock_now_us();

    for (struct daemon_trial **at = &d->trials; *at != NULL;)
        if (now_us - (*at)->since_us >= TRIAL_US)
            trial_end(at, NULL); /* a node that is silent holds nothing up */
        else
            at = &(*at)->next;
    if (d->closing || !node_acts(&d->node) || now_us - d->told_us < TELL_US)
        return;
    d->told_us = now_us;
    tell_trouble(d);
    if (d->tls != NULL)
        tell_authority(d);
    for (unsigned i = 0; i < NODES_MAX; i++)
        if (now_us - d->troubles_us[i] > TROUBLE_US)
            memset(&d->troubles[i], 0, sizeof d->troubles[i]);
}

void daemon_peers_close(struct daemon *d)
{
    while (d->trials != NULL)
        trial_end(&d->trials, &closing);
}
