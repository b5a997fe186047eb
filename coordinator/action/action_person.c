/* person: a step that coord cannot do itself. A person reads what is to be done, does it, and confirms with `coordctl approve`. */
#include "action/action.h"
#include "base/text.h"

struct person_keys {
    char does[300];
};

static const struct field fields[] = {
    FIELD(person_keys, does, "does", TEXT, .required = true,
          .example = "\"Add the new address at the payment provider\"",
          .help = "What the person must do; `coordctl status` shows this text. It is stored in the log, so it must "
                  "hold no secret."),
};
static const struct record record = RECORD("person", fields);

static void by_hand(const void *with, const char *address, char *out, size_t capacity_bytes)
{
    const struct person_keys *keys = with;

    (void)address;
    text_set(out, capacity_bytes, "%s", keys->does);
}

/* The step begins when a person has approved it. */
static void begin(struct attempt *a)
{
    step_end_ok(a, "a person has done it");
}

const struct action action_person = {
    .with = &record,
    .with_bytes = sizeof(struct person_keys),
    .help =
        "Asks a person to do what coord cannot, and waits until the person confirms it (`coordctl approve ID STEP`).",
    .by_hand = by_hand,
    .needs_person = true,
    .begin = begin,
};
