#include "node/identity.h"

void identity_on_probe(struct identity *id, instance_id instance, bool is_primary)
{
    id->probed = true;
    id->at_address = instance;
    id->primary_at_address = is_primary;
}

/* A restart also makes the two answers differ. So a difference counts only if the guard named the same life before and after the probe. */
void identity_on_guard(struct identity *id, uint64_t system, instance_id instance, directory_id directory)
{
    if (id->probed && id->at_address == instance)
        id->match = IDENTITY_SAME;
    else if (id->probed && id->instance == instance)
        id->match = IDENTITY_OTHER;
    else if (directory != id->directory)
        id->match = IDENTITY_UNKNOWN;
    id->system = system;
    id->instance = instance;
    id->directory = directory;
    id->probed = false;
}

bool identity_is_at_address(const struct identity *id)
{
    return id->instance != 0 && id->at_address == id->instance;
}
