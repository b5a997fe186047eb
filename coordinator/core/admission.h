/* The leader checks each command here, just before it proposes it. A node's key may be stolen, so a command is compared with
 * the node that sent it, as that node's certificate says:
 *
 *   a decision of the leader        is accepted only from the leader
 *   a node's report about itself    is accepted only from that node
 *   an empty entry                  is accepted from any member
 *   an operator's order             is accepted from any member, and names the operator and that member
 *
 * Decides who may send which command; core/fsm decides whether to carry it out. docs/certificates.md lists what a stolen key can still do. */
#ifndef COORD_CORE_ADMISSION_H
#define COORD_CORE_ADMISSION_H

#include "core/command.h"

enum sender { BY_NOBODY, BY_LEADER, BY_NODE, BY_MEMBER, BY_PERSON };

/* Who may send this kind of command; never BY_NOBODY. Two exceptions: only the leader may start an operation of kind `failover`, or stop a drill as failed. */
enum sender command_sender(enum command_kind kind);

struct admission {
    node_id self;  /* the leader */
    node_id from;  /* the sender, proven by its connection */
    int64_t at_ms; /* the leader's display time */
};

/* Rewrites the command in `bytes` for the log, with the leader's time and the true sender. `scratch` is working memory.
 * INVALID: no node could read the command. REFUSED: the sender may not send it. In both cases `err` has the reason and `bytes` are undefined. */
enum status admission_judge(const struct state *s, const struct admission *in, struct command *scratch, uint8_t *bytes,
                            size_t *length, size_t capacity, struct error *err);

#endif
