/* Is the server that the node's file lists for a service the one that answers at the service's address? The node's file and the services file are written
 * apart, so a mistake in one of them shows as a difference. node/holder decides when the answer matters. */
#ifndef COORD_NODE_IDENTITY_H
#define COORD_NODE_IDENTITY_H

#include "base/ids.h"

#include <stdbool.h>
#include <stdint.h>

enum identity_match { IDENTITY_UNKNOWN, IDENTITY_SAME, IDENTITY_OTHER };

/* All zeros: nothing is known. */
struct identity {
    /* From the guard's last answer: */
    uint64_t system;
    instance_id instance;
    directory_id directory;

    bool probed;               /* a probe was answered since then */
    instance_id at_address;    /* the life that answered the last probe */
    enum identity_match match; /* holds for `directory`, also while its server is stopped */
};

void identity_on_probe(struct identity *id, instance_id instance);
void identity_on_guard(struct identity *id, uint64_t system, instance_id instance, directory_id directory);
void identity_forget_address(struct identity *id); /* and with it all that probes have found */
/* The last probe reached the life that the guard named last. Unlike `match`, this ends as soon as another server answers at the address. */
bool identity_is_at_address(const struct identity *id);

#endif
