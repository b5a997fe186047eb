/* check_backup: the site that would have to restore runs a program of its host, which prints the time of the newest backup. */
#include <stdlib.h>

#include "action/steps.h"
#include "base/text.h"
#include "io/clock.h"

#define AHEAD_S 300 /* the clock of the host that made the backup may be ahead */

static void on_ended(struct attempt *a, const struct error *err)
{
    char age[TEXT_SPAN_MAX_BYTES], *end;
    int64_t at_s = strtoll(a->output, &end, 10), now_s = clock_wall_ms() / 1000;

    if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else if (*end != '\0' || at_s <= 0 || at_s > now_s + AHEAD_S)
        step_end_failed(a, "%s names no backup: make one, and let the program print its time in seconds since 1970",
                        a->config.drills.backup_program);
    else if ((now_s - at_s) * 1000 > a->config.drills.backup_age_ms)
        step_end_failed(a,
                        "the newest backup is %s old, more than backup_age: make one, and mend the job that makes them",
                        text_span(age, (now_s - at_s) * 1000));
    else
        step_end_ok(a, "the newest backup is %s old", text_span(age, (now_s - at_s) * 1000));
}

void step_check_backup(struct attempt *a)
{
    struct allowed_lack lack;
    const struct allowed_program *listed = allowed_program(a->env->allowed, a->config.drills.backup_program, &lack);
    struct allowed_program program;

    if (listed == NULL) {
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
        return;
    }
    program = *listed;
    program.show_output = true; /* for on_ended: the runner submits the output of actions only */
    step_program(a, &program, listed->show_output ? NULL : "", on_ended);
}
