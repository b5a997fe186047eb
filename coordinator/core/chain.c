#include "core/chain.h"

#include <inttypes.h>

#include "base/text.h"

/* A phrase appears as <word|value|value>: its sentence may be reworded, and the hash must stay. */
static char in_ascii(char c)
{
    if (c == PHRASE_OPENS)
        return '<';
    if (c == PHRASE_CLOSES)
        return '>';
    if (c == '\t')
        return '|';
    return c == '\n' || (c >= ' ' && c <= '~') ? c : '?';
}

/* Sites, nodes and services appear by number, because their names may be gone when the text is made again. */
void chain_text(const struct state *s, uint32_t number, char out[CHAIN_TEXT_MAX_BYTES])
{
    const struct operation *op = &s->incidents[(number - 1) % INCIDENTS_MAX];

    text_set(out, CHAIN_TEXT_MAX_BYTES,
             "previous=%s\nnumber=%" PRIu32 " operation=%" PRIu64 " drill=%" PRIu64
             " kind=%s runbook=%s state=%s service=%u from=%u to=%u\n",
             s->chain[(number - 1) % CHAIN_KEPT], number, op->id, op->drill, operation_kind_word(op->kind), op->runbook,
             operation_state_word(op->state), op->service, op->from, op->to);
    text_add(out, CHAIN_TEXT_MAX_BYTES, "epoch=%" PRIu64 " certificate=%s overrides=%" PRIu32 " by=%s reason=%s\n",
             op->new_epoch, op->new_epoch != 0 ? certificate_kind_word(op->certificate) : "", op->overrides, op->who,
             op->reason);
    text_add(out, CHAIN_TEXT_MAX_BYTES,
             "renewed_ms=%" PRId64 " detected_ms=%" PRId64 " started_ms=%" PRId64 " ended_ms=%" PRId64 "\n",
             op->renewed_ms, op->detected_ms, op->started_ms, op->ended_ms);
    for (const struct step_run *run = op->runs; run < op->runs + op->run_count; run++)
        text_add(out, CHAIN_TEXT_MAX_BYTES,
                 "step=%s state=%s node=%" PRIu64 " attempt=%" PRIu32 " started_ms=%" PRId64 " ended_ms=%" PRId64
                 " lsn=%" PRIx64 " detail=%s\n",
                 run->name, run_state_word(run->state), run->node, run->attempt, run->assigned_ms, run->ended_ms,
                 run->position.lsn, run->detail.facts);
    for (char *c = out; *c != '\0'; c++)
        *c = in_ascii(*c);
}

void chain_add(struct state *s, const struct operation *op)
{
    char text[CHAIN_TEXT_MAX_BYTES];

    s->incidents[s->incident_count % INCIDENTS_MAX] = *op;
    s->incident_count++;
    chain_text(s, s->incident_count, text);
    sha256_text(text, s->chain[s->incident_count % CHAIN_KEPT]);
}
