#include "core/certificate.h"

#include <inttypes.h>

#include "base/check.h"
#include "core/partner.h"

/* --- the kinds --- */

static bool covers_instances(const struct lease *lease, const struct step_result *result)
{
    for (unsigned i = 0; i < lease->instance_count; i++) {
        bool found = false;

        for (unsigned j = 0; j < result->instance_count; j++)
            found = found || result->instances[j] == lease->instances[i];
        if (!found)
            return false;
    }
    return true;
}

/* Every server that the epoch may have opened must be among those that the holder found stopped or closed. */
static struct judgement servers_ended(const struct step_success *in)
{
    if (!covers_instances(&in->svc->lease, in->result))
        return (struct judgement){ .refused = phrase_of(PHRASE_UNCOVERED, "") };
    return (struct judgement){ .proves = true };
}

/* If the holder is heard, its machine has started again, or the device or the reporting node lies. The holder can then give AGENT instead. */
static struct judgement machine_is_off(const struct step_success *in)
{
    const struct lease *lease = &in->svc->lease;
    machine_id off = in->result->machine;

    return (struct judgement){ .proves = off != 0 && off == certificate_machine(lease) &&
                                         !state_heard(in->state, lease->holder) };
}

/* WAL that was only received may be damaged. A promotion would then end before it, without an error. */
static struct judgement partner_is_severed(const struct step_success *in)
{
    const struct position *holds = &in->result->position;

    if (!partner_is_severed_by(in->svc, in->run))
        return (struct judgement){ .proves = false };
    if (mark_branched(&in->svc->mark, holds->timeline)) /* its position is one in another history */
        return (struct judgement){ .refused = phrase_of(PHRASE_BRANCHED, "%s\t%" PRIu32,
                                                        state_site_name(in->state, in->run->site), holds->timeline) };
    if (holds->timeline < in->svc->mark.timeline || holds->replayed_lsn < in->svc->partner.confirmed_lsn)
        return (struct judgement){ .refused = phrase_of(PHRASE_HOLDS_LESS, "") };
    return (struct judgement){ .proves = true };
}

const struct certificate_row certificate_rows[CERTIFICATE_KIND_COUNT] = {
    /* Every server of the epoch is stopped, or its guard is closed for good. Nothing that a guard does later changes this. */
    [CERT_AGENT] = { .word = "AGENT",
                     .why = "its own coordinator had fenced it",
                     .sooner = "a PostgreSQL that stops faster",
                     .fact = FACT_CERTIFICATE,
                     .giver = GIVER_HOLDER,
                     .step = STEP_FENCE,
                     .judge = servers_ended,
                     .covers_promises = true },
    /* Anybody may switch the machine on again: then only its guard keeps the server closed. */
    [CERT_DEVICE] = { .word = "DEVICE",
                      .why = "its machine was read back as off",
                      .sooner = "a fence agent that answers faster",
                      .fact = FACT_CERTIFICATE,
                      .giver = GIVER_NODE,
                      .step = STEP_SWITCH_OFF,
                      .judge = machine_is_off,
                      .covers_promises = true,
                      .needs_guard = true },
    [CERT_ACK_FENCE] = { .word = "ACK_FENCE",
                         .why = "each write needed the standby, which no longer confirmed any",
                         .sooner = "a standby that answers at once",
                         .fact = FACT_CERTIFICATE_SEVERED,
                         .giver = GIVER_NODE,
                         .step = STEP_SEVER,
                         .judge = partner_is_severed,
                         .covers_promises = true,
                         .needs_guard = true },
    /* Given when certificate_expiry_is_proof(). */
    [CERT_EXPIRED] = { .word = "EXPIRED",
                       .why = "its lease had ended, and its PostgreSQL enforced that",
                       .sooner = "a shorter lease: timing.ttl, or another profile",
                       .fact = FACT_CERTIFICATE_EXPIRED,
                       .giver = GIVER_LOG,
                       .covers_promises = true,
                       .needs_guard = true,
                       .needs_clock = true },
    /* An operator can look at a server, but not at the promises that nodes have given. */
    [CERT_OPERATOR] = { .word = "OPERATOR",
                        .why = "a person vouched for it",
                        .sooner = "lease_guard, and accept_vm_pause or a fence agent",
                        .fact = FACT_CERTIFICATE,
                        .giver = GIVER_PERSON },
};

/* --- giving one --- */

static bool given_by(const struct certificate_row *row, enum step step)
{
    return row->judge != NULL && row->step == step;
}

static struct judgement judge(const struct certificate_row *row, const struct step_success *in)
{
    if (row->giver == GIVER_HOLDER && !lease_ended(&in->svc->lease))
        return (struct judgement){ .refused = phrase_of(PHRASE_LEASE_RUNS, "") };
    if (row->giver == GIVER_HOLDER && in->run->node != in->svc->lease.holder)
        return (struct judgement){ .refused = phrase_of(PHRASE_NOT_HOLDER, "") };
    return row->judge(in);
}

struct phrase certificate_judge(const struct step_success *success, uint32_t *proven)
{
    *proven = 0;
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        struct judgement judgement;

        if (!given_by(&certificate_rows[k], success->run->step))
            continue;
        judgement = judge(&certificate_rows[k], success);
        if (phrase_given(&judgement.refused))
            return judgement.refused;
        *proven |= judgement.proves ? 1u << k : 0;
    }
    return (struct phrase){ 0 };
}

bool certificate_needs_holder(enum step step)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (given_by(&certificate_rows[k], step) && certificate_rows[k].giver == GIVER_HOLDER)
            return true;
    return false;
}

const char *certificate_kind_word(enum certificate_kind kind)
{
    return (unsigned)kind < CERTIFICATE_KIND_COUNT ? certificate_rows[kind].word : "no_kind";
}

void certificate_give(struct proof *proof, enum certificate_kind kind, epoch_t epoch, uint64_t index)
{
    ASSERT((unsigned)kind < CERTIFICATE_KIND_COUNT);
    proof->kinds[kind] = (struct certificate){ .epoch = epoch, .index = index };
}

void certificate_void_all(struct proof *proof)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        proof->kinds[k] = (struct certificate){ 0 };
}

void certificate_void_for_abort(struct proof *proof, const struct lease *lease)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (certificate_rows[k].giver != GIVER_LOG || !certificate_counts(proof, (enum certificate_kind)k, lease))
            proof->kinds[k] = (struct certificate){ 0 };
}

void certificate_void_guarded(struct proof *proof)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (certificate_rows[k].needs_guard)
            proof->kinds[k] = (struct certificate){ 0 };
}

/* --- when one counts --- */

bool certificate_expiry_is_proof(const struct lease *lease)
{
    return lease->state == LEASE_EXPIRED && lease->enforcement.enforcing && lease->promises_ended_index != 0;
}

machine_id certificate_machine(const struct lease *lease)
{
    return lease->enforcement.enforcing && !lease->moved ? lease->enforcement.machine : 0;
}

bool certificate_counts(const struct proof *proof, enum certificate_kind kind, const struct lease *lease)
{
    const struct certificate *c = &proof->kinds[kind];

    if (c->epoch == 0 || c->epoch != lease->epoch)
        return false;
    if (!lease_ended(lease)) /* the holder may act on a live lease, whatever was proven before */
        return false;
    if (proof->veto.epoch == lease->epoch) {
        /* The old primary was seen to acknowledge after the expiry, so its guard proves nothing. Only a later check of the server itself, or a later word of an
         * operator, counts. */
        if (certificate_rows[kind].needs_guard || c->index < proof->veto.index)
            return false;
    }
    return true;
}

bool certificate_any(const struct proof *proof, const struct lease *lease, enum certificate_kind *kind)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++) {
        if (certificate_counts(proof, (enum certificate_kind)k, lease)) {
            if (kind != NULL)
                *kind = (enum certificate_kind)k;
            return true;
        }
    }
    return false;
}

bool certificate_rests_on_clocks(const struct proof *proof, const struct lease *lease)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (!certificate_rows[k].needs_clock && certificate_counts(proof, (enum certificate_kind)k, lease))
            return false;
    return certificate_any(proof, lease, NULL);
}

bool certificate_covers_promises(const struct proof *proof, const struct lease *lease)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (certificate_rows[k].covers_promises && certificate_counts(proof, (enum certificate_kind)k, lease))
            return true;
    return false;
}
