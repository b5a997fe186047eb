/* Any request to the API of a small cluster. The input's first line is method and target, the rest the body. */
#include "core/fsm.h"
#include "tests/copy_state.h"
#include "tests/fuzz/api_rig.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/live.h"

static struct state state, begin;

static void apply(void *ctx, struct command *c)
{
    struct outcome outcome;

    (void)ctx;
    c->at_ms = 1000000;
    fsm_apply(&begin, begin.applied_index + 1, c, &outcome);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    state_init(&begin);
    live_begin(&begin, apply, NULL);
    api_rig_open(&state);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = { data, size };
    char *line = fuzz_line(&in);

    copy_state(&state, &begin);
    api_rig_ask(line, in.at, in.left, NULL);
    free(line);
    return 0;
}
