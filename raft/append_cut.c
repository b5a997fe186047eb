#include "raft/append_cut.h"

#include <string.h>

/* Frees the entries' memory. Entries of one message share batches, so the batch `kept`, which is still in use, is not freed. */
static void batches_free(const struct raft_entry *entries, unsigned count, const void *kept)
{
    const void *freed = NULL;
    for (unsigned i = 0; i < count; i++) {
        const struct raft_entry *e = &entries[i];
        if (e->batch == NULL)
            raft_free(e->buf.base);
        else if (e->batch != kept && e->batch != freed)
            raft_free(e->batch);
        freed = e->batch;
    }
}

bool append_cut(struct raft_append_entries *args)
{
    unsigned i = 1;
    while (i < args->n_entries && args->entries[i].type != RAFT_CHANGE)
        i++;
    if (i >= args->n_entries)
        return false;
    batches_free(args->entries + i, args->n_entries - i, args->entries[i - 1].batch);
    args->n_entries = i;
    return true;
}

void append_skip(struct raft_append_entries *args, raft_index committed, raft_term committed_term)
{
    raft_index known = committed > args->prev_log_index ? committed - args->prev_log_index : 0;
    unsigned skipped = known < args->n_entries ? (unsigned)known : args->n_entries;
    if (known == 0 || committed_term == 0)
        return;
    const void *kept = skipped < args->n_entries ? args->entries[skipped].batch : NULL;
    batches_free(args->entries, skipped, kept);
    args->n_entries -= skipped;
    if (args->n_entries > 0) {
        memmove(args->entries, args->entries + skipped, args->n_entries * sizeof args->entries[0]);
    } else if (skipped > 0) {
        raft_free(args->entries);
        args->entries = NULL;
    }
    args->prev_log_index = committed;
    args->prev_log_term = committed_term;
}
