/* person: a step that coord cannot do itself. A person reads what is to be done, does it, and confirms with `coordctl approve`. */
#include "action/action.h"
#include "base/text.h"

struct person_keys {
    char does[300];
};

static const struct field fields[] = {
    FIELD(person_keys, does, "does", TEXT, .required = true,
          .example = "\"Add the new address at the payment provider\"",
          .help = "What he does, as `coordctl status` tells him. No secret: it stands in the log."),
};
static const struct record record = {
    .name = "person", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .needs_person = true
};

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
        "Asks a person for what coord cannot do, and waits for his word that it is done (`coordctl approve ID STEP`).",
    .by_hand = by_hand,
    .begin = begin,
};
