/* Recorded proof that the old primary of an epoch can no longer acknowledge a write. Decides when a proof counts; how it is obtained is
 * the business of fencing/ (AGENT), of a fence agent (DEVICE), of core/partner (ACK_FENCE), of core/lease (EXPIRED) and of a person (OPERATOR). docs/safety.md, Certificates. */
#ifndef COORD_CORE_CERTIFICATE_H
#define COORD_CORE_CERTIFICATE_H

#include "base/ids.h"
#include "core/lease.h"

#include <stdbool.h>
#include <stdint.h>

/* The strongest first. */
enum certificate_kind { CERT_AGENT, CERT_DEVICE, CERT_ACK_FENCE, CERT_EXPIRED, CERT_OPERATOR, CERTIFICATE_KIND_COUNT };

enum certificate_giver {
    GIVER_HOLDER, /* the node that held the lease: it alone opened the servers of the epoch, and must name each */
    GIVER_LOG,    /* entries that are applied say so together */
    GIVER_PERSON  /* typed, with a reason */
};

/* What one kind of proof is worth. Whoever asks about a kind reads its row. */
struct certificate_row {
    const char *word;
    const char *why; /* for people: why the old primary took no more writes */
    enum certificate_giver giver;
    bool covers_promises; /* what was promised to the holder opens nothing there any more */
    bool needs_guard;     /* it counts only while the guard there refuses what no lease covers */
};
extern const struct certificate_row certificate_rows[CERTIFICATE_KIND_COUNT];

struct certificate {
    epoch_t epoch;  /* 0: not given */
    uint64_t index; /* the log entry that gave it */
};

/* A sighting of an acknowledged write at the old primary, by a node that had applied the expiry before it looked: enforcement is broken there. */
struct veto {
    epoch_t epoch; /* 0: none */
    uint64_t index;
    node_id seen_by;
};

struct proof {
    struct certificate kinds[CERTIFICATE_KIND_COUNT];
    struct veto veto;
};

const char *certificate_kind_word(enum certificate_kind kind);

void certificate_give(struct proof *proof, enum certificate_kind kind, epoch_t epoch, uint64_t index);
/* An abort voids all certificates before the world is touched; a sighting stays until the next grant. */
void certificate_void_all(struct proof *proof);
/* The guard at the old primary does not enforce what its holder had reported. */
void certificate_void_guarded(struct proof *proof);

/* EXPIRED may be given for this lease: it expired, what enforces its end needs no contact, and no promise extends it. */
bool certificate_expiry_is_proof(const struct lease *lease);

/* The machine whose end would give DEVICE: all that this lease may have opened runs there, and starts closed. 0: there is none. */
machine_id certificate_machine(const struct lease *lease);

/* Counts now: given for the lease's epoch, the lease can no longer be extended, and no later sighting speaks against it. */
bool certificate_counts(const struct proof *proof, enum certificate_kind kind, const struct lease *lease);
/* Any kind counts; `kind` (may be NULL) gets the strongest one, AGENT first. */
bool certificate_any(const struct proof *proof, const struct lease *lease, enum certificate_kind *kind);
/* The end of the lease is all that counts, and that rests on the clock of the old primary's machine. */
bool certificate_rests_on_clocks(const struct proof *proof, const struct lease *lease);
/* One counts that covers what was promised to the holder. */
bool certificate_covers_promises(const struct proof *proof, const struct lease *lease);

#endif
