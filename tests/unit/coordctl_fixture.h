/* Runs the program coordctl against the node of api_fixture.h. */
#ifndef COORD_TEST_COORDCTL_FIXTURE_H
#define COORD_TEST_COORDCTL_FIXTURE_H

#include "api_fixture.h"

#define out program_out
#define err program_err
#define run_with(input, ...) program_run(COORDCTL, input, (const char *const[]){ __VA_ARGS__, NULL })
#define run(...) run_with("", __VA_ARGS__)

/* The output, which must be exactly one JSON document, becomes the last answer. */
static inline const struct json_t *parsed(void)
{
    keep_answer(out);
    if (answer == NULL)
        fail_msg("no JSON: %s", out);
    return answer;
}

/* `text` with its first `old` replaced; valid until the next call. */
static inline const char *replaced(const char *text, const char *old, const char *new)
{
    static char changed[PROGRAM_TEXT_MAX_BYTES + 100];
    const char *at = strstr(text, old);

    assert_non_null(at);
    (void)snprintf(changed, sizeof changed, "%.*s%s%s", (int)(at - text), text, new, at + strlen(old));
    return changed;
}

/* Applies the services file again, with its first `old` replaced. */
static inline void change_services(const char *old, const char *new)
{
    assert_int_equal(run("config"), 0);
    if (run_with(replaced(out, old, new), "apply", "-f", "-") != 0)
        fail_msg("%s", err);
}

#endif
