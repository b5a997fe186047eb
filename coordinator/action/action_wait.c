/* wait: lets time pass between two steps, for caches to expire or queues to drain. */
#include "action/action.h"
#include "base/text.h"

struct wait_keys {
    uint32_t for_ms;
};

static const struct field fields[] = {
    FIELD(wait_keys, for_ms, "for", DURATION, .required = true, .min = 1, .max = 86400000, .example = "30s",
          .help = "How long to wait. The step's `within` must be longer. After a restart the node waits the whole time "
                  "again."),
};
static const struct record record = RECORD("wait", fields);

static uint32_t lasts_ms(const void *with)
{
    return ((const struct wait_keys *)with)->for_ms;
}

static enum status sound_in_service(const void *with, const struct service_config *service,
                                    const struct takeover_step *step, struct error *err)
{
    (void)service;
    if (lasts_ms(with) >= step->within_ms)
        return error_set(err, STATUS_INVALID, "waits for as long as its `within` allows, or longer: raise `within`");
    return STATUS_OK;
}

static void on_over(struct attempt *a)
{
    char span[TEXT_SPAN_MAX_BYTES];

    step_end_ok(a, "waited for %s", text_span(span, lasts_ms(a->with)));
}

static void begin(struct attempt *a)
{
    char span[TEXT_SPAN_MAX_BYTES];

    step_waits(a, "%s to pass", text_span(span, lasts_ms(a->with)));
    step_sleep(a, lasts_ms(a->with), on_over);
}

const struct action action_wait = {
    .with = &record,
    .with_bytes = sizeof(struct wait_keys),
    .help = "Lets time pass. `coordctl skip ID STEP` ends the wait early.",
    .sound_in_service = sound_in_service,
    .begin = begin,
};
