#include "core/directory.h"

enum directory_start directory_start(const struct directory_signs *signs, bool primary)
{
    if (!primary && !(signs->standby && signs->broke_off))
        return START_UNWANTED;
    return signs->glass_broken ? START_GLASS_BROKEN : START_DUE;
}

/* A server that was stopped in order is left alone unless a person says so: somebody may be rewriting its directory. */
bool directory_may_be_rewritten(const struct directory_signs *signs, bool runs, enum rejoin_scope scope)
{
    if (signs->glass_broken) /* perhaps since a rejoin that failed */
        return false;
    if (scope == REJOIN_ORDERED)
        return true;
    if (signs->restores) /* the folder of a rejoin may be left from long ago */
        return false;
    if (signs->rejoining || scope == REJOIN_UNFINISHED)
        return signs->rejoining;
    return signs->standby ? runs && scope == REJOIN_STUCK : runs || signs->broke_off || scope == REJOIN_ENDED;
}
