/* notify: sends one message as a step of a plan. action/notifier sends the messages about an outage as a whole. */
#include <inttypes.h>
#include <string.h>

#include "action/action.h"
#include "action/message.h"
#include "base/crc32c.h"
#include "base/text.h"
#include "io/clock.h"

struct notify_keys {
    struct receiver receiver;
    char text[450];
    char subject[100];
    bool resolves;
};

static const struct field fields[] = {
    FIELD(notify_keys, receiver.to, "to", TEXT, .required = true, .shape = &shape_key, .example = "chat",
          .hint = "where it is stands in the file of each node of the service's sites, under secrets: - { name: chat, "
                  "from: \"file:/PATH\" }; here write to: chat",
          .help =
              "The name of the secret that the nodes of the service's sites list under `secrets`. Its file holds "
              "one line, a URL: the hook of a chat that takes `{\"text\": ...}` (Slack, Mattermost, Google Chat), or "
              "the mail server, `smtps://USER:PASSWORD@mail.example.org`."),
    FIELD(notify_keys, text, "text", TEXT, .required = true,
          .example = "\"{service} is served from {site} since {time}.\"",
          .help = "The message. {service}, {site}, {operation}, {epoch} and {time} are filled in."),
    FIELD_LIST(notify_keys, receiver.recipients, receiver.recipient_count, "recipients", TEXTS,
               .shape = &shape_mail_address, .help = "For a mail: the recipients."),
    FIELD(notify_keys, receiver.from, "from", TEXT, .shape = &shape_mail_address, .help = "For a mail: the sender."),
    FIELD(notify_keys, subject, "subject", TEXT, .shape = &shape_line, .fallback = "{service} is at {site}",
          .help = "The subject of a mail, or the title of an incident; filled in like `text`."),
    FIELD(notify_keys, receiver.kind, "kind", ENUM, .words = receiver_kind_words, .fallback = "plain",
          .help = "The kind of receiver, as under the service's `notify`. For every kind but plain, a space and the "
                  "key follow the URL (docs/notify.md)."),
    FIELD(notify_keys, receiver.component, "component", TEXT,
          .help = "For Statuspage: the ID of the component that shows the incident."),
    FIELD(notify_keys, resolves, "resolves", BOOL,
          .help = "true: the step ends the incident that a step with the same `subject` has opened. The two must be "
                  "equal once they are filled in, so beware of {site}, {operation} and {epoch}."),
};

static const char *const words[] = { "service", "site", "operation", "epoch", "time", NULL };

static enum status sound(const void *at, struct error *err)
{
    const struct notify_keys *keys = at;
    char text[sizeof keys->text];

    if (receiver_check(&keys->receiver, err) != STATUS_OK ||
        text_fill(keys->text, words, NULL, text, sizeof text, err) != STATUS_OK)
        return err->status;
    if (keys->receiver.kind != RECEIVER_PLAIN && strstr(keys->subject, "{time}") != NULL)
        return error_set(err, STATUS_INVALID,
                         "the subject names the incident, so with {time} a second try would open another one, and no "
                         "step could resolve it: put {time} into `text`");
    return text_fill(keys->subject, words, NULL, text, sizeof text, err);
}
static const struct record record = {
    .name = "notify", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .sound = sound
};

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    (void)here;
    return allowed_secret(allowed, ((const struct notify_keys *)with)->receiver.to, NULL, lack) != NULL;
}

static void begin(struct attempt *a);

static void on_sent(void *ctx, struct message_result result, const struct error *err)
{
    struct attempt *a = ctx;
    const struct notify_keys *keys = a->with;

    if (err != NULL && err->status == STATUS_FULL && step_left_ms(a) > 2 * result.rest_ms) {
        step_waits(a, "the rate limit of %s", keys->receiver.to);
        step_sleep(a, result.rest_ms, begin);
        return;
    }
    if (err != NULL)
        step_end_failed(a, "%s does not take the message: %s", keys->receiver.to, err->text);
    else if (result.left_out[0] != '\0')
        step_end_ok(a, "%s has taken the message, but not for %s", keys->receiver.to, result.left_out);
    else
        step_end_ok(a, "%s %s", keys->receiver.to,
                    a->checks ? "answers; no message was sent" : "has taken the message");
}

static void cancel(struct attempt *a)
{
    message_cancel(a->awaited);
}

/* A corrected message needs another id, or its receiver would drop it as a repetition. */
static uint32_t fingerprint(const struct notify_keys *keys)
{
    uint32_t sum = crc32c(keys->resolves, keys->subject, strlen(keys->subject) + 1);

    return crc32c(sum, keys->text, strlen(keys->text));
}

static void begin(struct attempt *a)
{
    const struct notify_keys *keys = a->with;
    struct message message = { .receiver = keys->receiver, .resolves = keys->resolves, .only_checks = a->checks };
    char operation[24], epoch[24], time[MESSAGE_TIME_MAX_BYTES];
    const char *const values[] = { a->config.name, a->site_name, operation, epoch,
                                   message_time(time, clock_wall_ms()) };
    struct error err = ERROR_NONE;
    struct message_sending *sending;

    text_set(operation, sizeof operation, "%" PRIu64, a->operation);
    text_set(epoch, sizeof epoch, "%" PRIu64, a->epoch);
    (void)text_fill(keys->text, words, values, message.text, sizeof message.text, &err); /* sound() has checked it */
    (void)text_fill(keys->subject, words, values, message.subject, sizeof message.subject, &err);
    text_set(message.service, sizeof message.service, "%s", a->config.name);
    text_set(message.incident, sizeof message.incident, "%s", message.subject);
    text_set(message.id, sizeof message.id, "%s.%08" PRIx32 ".%s.%s", operation, fingerprint(keys), a->name,
             a->config.name);
    if (service_config_step(&a->config, a->takeover)->at == AT_OTHERS) /* or receivers would drop all but one site's */
        text_add(message.id, sizeof message.id, ".%s", a->site_name);
    step_waits(a, "%s to take the message", keys->receiver.to);
    sending = message_begin(a->env->http, a->env->allowed, &message, step_left_ms(a), on_sent, a, &err);
    if (sending == NULL)
        step_end_failed(a, "%s", err.text);
    else
        step_await(a, sending, cancel);
}

static void by_hand(const void *with, const char *site, char *out, size_t capacity_bytes)
{
    const struct notify_keys *keys = with;

    (void)site;
    text_set(out, capacity_bytes, "send this to the receiver %s, with any words in braces filled in: %s",
             keys->receiver.to, keys->text);
}

const struct action action_notify = {
    .with = &record,
    .with_bytes = sizeof(struct notify_keys),
    .help = "Sends one message: to a chat, by mail, to a web hook, PagerDuty or Statuspage.",
    .patience_ms = 30000,
    .ready = ready,
    .check = begin,
    .by_hand = by_hand,
    .begin = begin,
};
