/* What may follow the first write at a new site. One file for each action: its name, its keys, what it does. The list in actions.c names it, and nothing else
 * does: files, messages, the log, reports and the reference pages are made from what stands here. */
#ifndef COORD_ACTION_ACTION_H
#define COORD_ACTION_ACTION_H

#include "action/step.h"
#include "base/field.h"

struct action {
    /* Its name, and its keys. One that needs_address points DNS at a site: then `name` and `ttl` are among them, `also` where it has more names, and
     * `servers` where the authorities are configured; action/names looks at what they answer, or at the sentinel where `proxied` is true. */
    const struct record *with;
    size_t with_bytes; /* of the struct that they fill: attempt.with */
    bool
        by_site; /* it points DNS at a site without knowing an address: the keys are as above, and the sentinel is looked at */
    const char *help; /* one sentence for the reference */
    /* An attempt that waits for others ends after so long and says what it lacks; another follows. 0: it may take as long as configured. */
    uint32_t patience_ms;
    /* No attempt succeeds sooner, so the step's `within` must be longer. NULL: an attempt may succeed at once. */
    uint32_t (*lasts_ms)(const void *with);
    /* Could this host do it for its site `here`? Else `lack` says what is missing: a program or a secret that the host's own file does not list. No effect.
     * Asked when the configuration is applied, not first in a failover. NULL: it always could. */
    bool (*ready)(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack);
    /* What a person types, or does, to the same end; `address` is the new site's, or with `by_site` its name. NULL: nobody but this action can say it. */
    void (*by_hand)(const void *with, const char *address, char *out, size_t capacity_bytes);
    /* Begins an attempt that changes nothing: it asks the provider whether the step would work, and fails with the reason if not. `cancel` ends it.
     * action/checks runs it from time to time. NULL: there is none. */
    void (*check)(struct attempt *a);
    bool writes_sentinel; /* `begin` knows step_sentinel_only() */
    bool removes;         /* `begin` knows step_removes() */
    /* As in struct step_method. `cancel` NULL: step_cancel(). */
    void (*begin)(struct attempt *a);
    void (*cancel)(struct attempt *a);
};

/* NULL at the end. */
extern const struct action *const actions[];
/* The same as FIELD_WITH's choices (base/field.h). */
const struct record *const *action_records(void);
const struct action *action_named(const char *name); /* NULL: there is none */

/* The keys of a step into a new struct of the action's. NULL: they do not fit. Gives: free() it. */
void *action_keys(const struct action *action, const struct takeover_step *step, struct error *err);

/* What a person does in place of the step at `site`; "": not known. */
void action_by_hand(const struct service_config *service, const struct takeover_step *step, site_id site,
                    const char *site_name, char *out, size_t capacity_bytes);

/* Could this host do the step for its site `here`? Else `lack` says why not. No effect. */
bool action_ready(const struct site_config *here, const struct takeover_step *step, const struct allowed *allowed,
                  struct allowed_lack *lack);

/* Calls `emit` for each program and secret that the service asks of this host, at site `own`, and that its file does not list: passwords for every site, since
 * a node looks at all; the rest for its own. */
typedef void (*action_lack)(void *ctx, const struct service_config *service, const struct allowed_lack *lack);
void actions_lack(const struct service_config *service, site_id own, const struct allowed *allowed, action_lack emit,
                  void *ctx);

#endif
