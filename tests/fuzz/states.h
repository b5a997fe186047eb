/* What the programs share that make a state, from a log or from a snapshot. */
#ifndef COORD_TESTS_FUZZ_STATES_H
#define COORD_TESTS_FUZZ_STATES_H

#include "core/command.h"

#define COMMANDS_MAX 128
/* An input of fuzz_ctl has so many bytes before its log. The first chooses one of so many command lines. */
#define CTL_HEAD_BYTES 18
#define CTL_LINES 35

struct frame {
    const uint8_t *bytes;
    size_t size;
};

/* Takes a log apart: commands, each behind its length (u16). `out` has room for COMMANDS_MAX. */
size_t frames_of(const uint8_t *data, size_t size, struct frame *out);
/* False if the frame holds no command that this program can follow. */
bool frame_command(const struct frame *f, struct command *out);

/* Makes `s` the state that the log leads to. Returns a bit for each kind of command that was accepted. */
uint64_t states_replay(struct state *s, const uint8_t *log, size_t size);
/* Asks of the state what a node asks. */
void states_read(const struct state *s);
/* Has a leader propose what it would next. `apply` applies that to `s`. A state that crashed its leader would crash one node
 * after the other. */
void states_lead(const struct state *s, void (*apply)(const struct command *c));

#endif
