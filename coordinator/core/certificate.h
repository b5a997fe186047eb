/* A certificate is recorded proof that the old primary of an epoch can no longer acknowledge a write. Each kind is one row of certificate_rows: who may
 * give it, by which step and under which condition, what it covers, and when it counts. A new kind of fence needs one row and one `judge` function.
 * The rules: docs/safety.md, Certificates. */
#ifndef COORD_CORE_CERTIFICATE_H
#define COORD_CORE_CERTIFICATE_H

#include "base/ids.h"
#include "core/event.h"
#include "core/lease.h"
#include "core/step.h"

#include <stdbool.h>
#include <stdint.h>

/* The strongest first. */
enum certificate_kind { CERT_AGENT, CERT_DEVICE, CERT_ACK_FENCE, CERT_EXPIRED, CERT_OPERATOR, CERTIFICATE_KIND_COUNT };

enum certificate_giver {
    GIVER_HOLDER, /* by a step that only the lease's holder may run: no other node opened a server in the epoch */
    GIVER_NODE,   /* by a step, on whichever node the plan has chosen */
    GIVER_LOG,    /* by several log entries together */
    GIVER_PERSON  /* by an operator's command, with a reason */
};

struct service;
struct step_run;
struct step_result;

/* A step whose node reports success. */
struct step_success {
    const struct state *state;
    const struct service *svc;
    const struct step_run *run;
    const struct step_result *result;
};

/* What such a success is worth. With neither member set, the step is done and proves nothing. */
struct judgement {
    bool proves;
    struct phrase refused; /* why the attempt counts as failed */
};

struct certificate_row {
    const char *word;
    const char *why;    /* for reports: why the old primary took no more writes */
    const char *sooner; /* and what would have given the proof sooner */
    enum fact fact;     /* the event that announces the certificate */

    /* Who may give it. `step` and `judge` are set for GIVER_HOLDER and GIVER_NODE only. */
    enum certificate_giver giver;
    enum step step;
    struct judgement (*judge)(const struct step_success *success);

    /* What it covers, and when it counts. */
    bool covers_promises; /* promises that the holder got can no longer open the old primary */
    bool needs_guard;     /* it counts only while the old primary's lease_guard enforces the lease */
    bool needs_clock;     /* it is wrong if the clock of the old primary's machine stands still */
};
extern const struct certificate_row certificate_rows[CERTIFICATE_KIND_COUNT];

struct certificate {
    epoch_t epoch;  /* 0: not given */
    uint64_t index; /* the log entry that gave it */
};

/* A node that had applied the expiry then saw the old primary acknowledge a write: lease_guard does not work there. */
struct veto {
    epoch_t epoch; /* 0: none */
    uint64_t index;
};

struct proof {
    struct certificate kinds[CERTIFICATE_KIND_COUNT];
    struct veto veto;
};

const char *certificate_kind_word(enum certificate_kind kind);

/* Sets `proven` to a bit for each kind that the success proves. Returns why the attempt counts as failed; empty if it does not. */
struct phrase certificate_judge(const struct step_success *success, uint32_t *proven);
/* The step gives a certificate that only the lease's holder may give. */
bool certificate_needs_holder(enum step step);

void certificate_give(struct proof *proof, enum certificate_kind kind, epoch_t epoch, uint64_t index);
/* A veto stays until the next grant. */
void certificate_void_all(struct proof *proof);
/* Voids what a node or a person has given, since the undoing may change what they saw. It revives no lease, so what the log has given stays if it still counts (record 98). */
void certificate_void_for_abort(struct proof *proof, const struct lease *lease);
/* Voids the kinds with `needs_guard`: the old primary's guard has turned out not to enforce the lease. */
void certificate_void_guarded(struct proof *proof);

/* EXPIRED may be given: the lease has expired, lease_guard was enforcing it, and no promise extends it. */
bool certificate_expiry_is_proof(const struct lease *lease);

/* The machine that must be off for DEVICE: every server that this lease may have opened runs there, and starts closed. 0: no such machine is known. */
machine_id certificate_machine(const struct lease *lease);

/* The certificate counts now: it was given for the lease's epoch, the lease can no longer be extended, and no veto overrules it. */
bool certificate_counts(const struct proof *proof, enum certificate_kind kind, const struct lease *lease);
/* Some certificate counts; `kind` (may be NULL) gets the strongest. */
bool certificate_any(const struct proof *proof, const struct lease *lease, enum certificate_kind *kind);
/* A certificate counts, and every one that counts has `needs_clock`. */
bool certificate_rests_on_clocks(const struct proof *proof, const struct lease *lease);
/* Some certificate with `covers_promises` counts. */
bool certificate_covers_promises(const struct proof *proof, const struct lease *lease);

#endif
