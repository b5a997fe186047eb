#ifndef COORD_TESTS_COPY_STATE_H
#define COORD_TESTS_COPY_STATE_H

#include <stddef.h>
#include <string.h>

#include "core/state.h"

/* Leaves out the places that no service has. They are nearly all of a state, and copying them would take most of a test's time. */
static inline void copy_state(struct state *to, const struct state *from)
{
    uint32_t used = from->service_end > to->service_end ? from->service_end : to->service_end;
    size_t rest = offsetof(struct state, services) + sizeof from->services;

    memcpy(to, from, offsetof(struct state, services) + used * sizeof from->services[0]);
    memcpy((char *)to + rest, (const char *)from + rest, sizeof *from - rest);
}

#endif
