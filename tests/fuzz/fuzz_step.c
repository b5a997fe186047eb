/* The keys of a step as an entry may hold them, which is more than a services file can say. Every node reads them when it applies the entry, and again at
 * every start, so a crash here would end the cluster. */
#include "action/action.h"
#include "base/text.h"
#include "tests/fuzz/fuzz.h"

/* The input says of each key of the action how it is written. A key that must be there can be its example, so that most inputs get past the reader. */
static void write_keys(struct fuzz_input *in, const struct record *record, char with[WITH_MAX_BYTES])
{
    static const char *const opens[] = { "\"", "\"", "", "[\"" }, *const closes[] = { "\"", "\"", "", "\"]" };

    text_set(with, WITH_MAX_BYTES, "{");
    for (const struct field *field = record->fields; field < record->fields + record->field_count; field++) {
        unsigned form = fuzz_u8(in) % 4u;
        char *line = form != 0 ? fuzz_line(in) : NULL;
        const char *value = line == NULL && field->required ? field->example : line;

        if (value != NULL)
            text_add(with, WITH_MAX_BYTES, "%s\"%s\":%s%s%s", with[1] != '\0' ? "," : "", field->key, opens[form],
                     value, closes[form]);
        free(line);
    }
    text_add(with, WITH_MAX_BYTES, "}");
}

/* A program, a secret and an item of the action's own list, each named "a". */
static void list_one_of_each(struct allowed *allowed, const struct action *action)
{
    allowed->program_count = allowed->secret_count = 1;
    allowed->programs[0] = (struct allowed_program){ .name = "a", .word_count = 1, .run = { "/a" } };
    allowed->secrets[0] = (struct allowed_secret){ .name = "a", .host_count = 1, .hosts = { "a" } };
    allowed->lists[0] = (struct allowed_list){ .record = action->listed, .count = 1, .items = { "a" } };
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct allowed allowed;
    static struct service_config service = { .name = "app",
                                             .site_count = 1,
                                             .sites = { { .publish_address = "10.0.0.1" } } };
    struct fuzz_input in = { data, size };
    struct takeover_step step = { .name = "step", .within_ms = 60000 };
    const struct action *const *action = actions;
    struct allowed_lack lack = { 0 };
    char by_hand[300];

    for (unsigned later = fuzz_u8(&in); later > 0 && action[1] != NULL; later--)
        action++;
    text_set(step.action, sizeof step.action, "%s", (*action)->with->name);
    write_keys(&in, (*action)->with, step.with);
    list_one_of_each(&allowed, *action);
    if (!action_ready(&service.sites[0], &step, &allowed, &lack))
        ASSERT(lack.what[0] != '\0' && lack.fix[0] != '\0');
    action_by_hand(&service, &step, 0, "site-a", by_hand, sizeof by_hand);
    return 0;
}
