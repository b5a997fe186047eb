#include "node/identity.h"

void identity_on_probe(struct identity *id, instance_id instance)
{
    id->probed = true;
    id->at_address = instance;
}

/* A restart also makes the two answers differ. So a difference counts only if the guard named the same life before and after the probe. */
void identity_on_guard(struct identity *id, uint64_t system, instance_id instance, directory_id directory)
{
    enum identity_match match = directory == id->directory ? id->match : IDENTITY_UNKNOWN;

    if (id->probed && id->at_address == instance)
        match = IDENTITY_SAME;
    else if (id->probed && id->instance == instance)
        match = IDENTITY_OTHER;
    *id = (struct identity){
        .system = system, .instance = instance, .directory = directory, .at_address = id->at_address, .match = match
    };
}

void identity_forget_address(struct identity *id)
{
    *id = (struct identity){ .system = id->system, .instance = id->instance, .directory = id->directory };
}

bool identity_is_at_address(const struct identity *id)
{
    return id->instance != 0 && id->at_address == id->instance;
}
