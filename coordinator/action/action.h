/* An action is what may follow the first write at a new site. Each has one file with its name, its keys and its code. Only the list in actions.c names
 * it; configuration files, messages, the log, reports and the reference pages are all made from struct action. */
#ifndef COORD_ACTION_ACTION_H
#define COORD_ACTION_ACTION_H

#include "action/step.h"
#include "base/field.h"

struct action {
    const struct record *with; /* the action's name and keys */
    size_t with_bytes;         /* size of the struct that the keys fill: attempt.with */
    const char *help;          /* one sentence for the reference */

    /* The action points DNS at a site, and `begin` knows step_sentinel_only(). It must have the keys `zone`, `name` and `ttl`, and may have `also` (more names) and
     * `servers` (the authorities). action/names checks what DNS answers for those names, or for their sentinels if `proxied` is true or it needs no address. */
    bool points_dns;
    bool checks_beyond_drill; /* a drill tries only the sentinel of a DNS step, and this `check` finds more than that */
    /* The action uses the site's `address` or `health`, so its step is repeated when one is corrected. points_dns implies this. */
    bool reads_site;
    bool needs_address;       /* every site must have an `address` */
    bool needs_one_family;    /* the addresses must be all IPv4 or all IPv6: the action replaces one type of record */
    const char *default_step; /* a service without `takeover` gets a step of this name, without keys; NULL: none */
    bool needs_person;        /* the step must have `approve: true` */
    bool may_deploy;          /* it can do anything, so what a later step needs may be missing until it has run */
    bool needs_primary; /* it works only at the primary's site, so the step cannot stand where it runs at another */
    const char *target; /* the key that says what the action acts on, which a drill must not share; NULL: none */
    /* With these keys, the step gives its `target` the role of the service's site, so no other service may move that target. NULL: it never does. */
    bool (*moves_target)(const void *with);
    /* Can a step with these keys work where it stands in its service? The reason follows "step 'NAME' ". NULL: it always can. */
    enum status (*sound_in_service)(const void *with, const struct service_config *service,
                                    const struct takeover_step *step, struct error *err);
    /* May a step with that `target` (NULL: left out) stand in drill-isolated, or in its teardown? The reason follows "step 'NAME' ". NULL: it may. */
    enum status (*sound_in_drill)(const char *target, const char *service, bool teardown, struct error *err);

    /* The node's file has a list of these records under the action's name; allowed_item() finds one. NULL: it has none. */
    const struct record *listed;
    const char *listed_help;

    /* An attempt ends after this time and reports what it was waiting for; then another one begins. Not if its failures are counted.
     * With points_dns it grows by step_growing_ms(). 0: only the step's own deadline applies. */
    uint32_t patience_ms;
    /* Could this host run the action for its site `here`? If not, `lack` names the program or secret that the host's file does not list. Changes nothing.
     * Called when the configuration is applied, so that a failover is not the first to find out. NULL: always ready. */
    bool (*ready)(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack);
    /* Like `ready`, for what this host needs only once the service is at the other site `site`. Lacking that, the step still works while the service is
     * elsewhere. NULL: it needs nothing of that kind. */
    bool (*ready_for)(const void *with, const char *site, const struct allowed *allowed, struct allowed_lack *lack);
    /* What a person would type or do in place of the action. `address` is the new site's address, or without `needs_address` its name. NULL: there is no such text. */
    void (*by_hand)(const void *with, const char *address, char *out, size_t capacity_bytes);
    /* Begins an attempt that changes nothing: it asks the provider whether the step would work, and fails with the reason if not.
     * action/checks runs it from time to time. NULL: the action has no check. */
    void (*check)(struct attempt *a);
    bool removes; /* `begin` knows step_removes() */
    /* Begins an attempt, or ends it at once. It waits by the functions of action/step.h, which also cancel it. */
    void (*begin)(struct attempt *a);
};

/* NULL at the end. */
extern const struct action *const actions[];
/* The same as FIELD_WITH's choices (base/field.h). */
const struct record *const *action_records(void);
const struct action *action_named(const char *name); /* NULL: there is none */
/* The sites of the cluster, with action_records(). Borrows `s`. */
struct site_names action_site_names(const struct state *s);

/* Reads the step's keys into a new struct of the action; the caller frees it. NULL: the keys are invalid. */
void *action_keys(const struct action *action, const struct takeover_step *step, struct error *err);

#define ACTION_BY_HAND_MAX_BYTES 4096 /* a command that is cut is of no use */
/* What a person does in place of the step at `site`; "": not known. */
void action_by_hand(const struct service_config *service, const struct takeover_step *step, site_id site,
                    const char *site_name, char *out, size_t capacity_bytes);

/* Could this host do the step for its site `here`? Else `lack` says why not. No effect. */
bool action_ready(const struct site_config *here, const struct takeover_step *step, const struct allowed *allowed,
                  struct allowed_lack *lack);

/* Calls `emit` for each program and secret that the service needs on this host and that the host's file does not list. Passwords are needed for every
 * site, since a node probes them all; the rest only for the node's own site, `own`. */
typedef void (*action_lack)(void *ctx, const struct service_config *service, const struct allowed_lack *lack);
void actions_lack(const struct service_config *service, struct site_names names, site_id own,
                  const struct allowed *allowed, action_lack emit, void *ctx);

#endif
