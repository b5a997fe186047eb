#include "core/certificate.h"

#include "base/check.h"

const struct certificate_row certificate_rows[CERTIFICATE_KIND_COUNT] = {
    /* Every server opened in the epoch is stopped, or its guard closed for good: whatever a guard does later, that stays so. */
    [CERT_AGENT] = { .word = "AGENT",
                     .why = "its own coordinator had fenced it",
                     .giver = GIVER_HOLDER,
                     .covers_promises = true },
    /* Anybody may switch the machine on again: then only its guard keeps the server closed. */
    [CERT_DEVICE] = { .word = "DEVICE",
                      .why = "its machine was read back as off",
                      .giver = GIVER_LOG,
                      .covers_promises = true,
                      .needs_guard = true },
    [CERT_ACK_FENCE] = { .word = "ACK_FENCE",
                         .why = "each write needed the standby, which no longer confirmed any",
                         .giver = GIVER_LOG,
                         .covers_promises = true,
                         .needs_guard = true },
    [CERT_EXPIRED] = { .word = "EXPIRED",
                       .why = "its lease had ended, and its PostgreSQL enforced that",
                       .giver = GIVER_LOG,
                       .covers_promises = true,
                       .needs_guard = true },
    /* A person knows what they have seen, and nothing of promises. */
    [CERT_OPERATOR] = { .word = "OPERATOR", .why = "a person vouched for it", .giver = GIVER_PERSON },
};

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

void certificate_void_guarded(struct proof *proof)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (certificate_rows[k].needs_guard)
            proof->kinds[k] = (struct certificate){ 0 };
}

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
    if (!lease_ended(lease)) /* a live lease may be acted on, whatever was proven before */
        return false;
    if (proof->veto.epoch == lease->epoch) {
        /* The old primary was seen to acknowledge after the expiry: its guard proves nothing. A later look at the server itself, or a
         * person's word, does. */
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
    return certificate_counts(proof, CERT_EXPIRED, lease) && !certificate_counts(proof, CERT_AGENT, lease) &&
           !certificate_counts(proof, CERT_DEVICE, lease) && !certificate_counts(proof, CERT_ACK_FENCE, lease) &&
           !certificate_counts(proof, CERT_OPERATOR, lease);
}

bool certificate_covers_promises(const struct proof *proof, const struct lease *lease)
{
    for (int k = 0; k < CERTIFICATE_KIND_COUNT; k++)
        if (certificate_rows[k].covers_promises && certificate_counts(proof, (enum certificate_kind)k, lease))
            return true;
    return false;
}
