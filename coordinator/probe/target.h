/* One (service, site) as this node looks at it: its probes, the address and login that they need, and the sight (core/sight) that turns their looks into an
 * opinion. This module decides when a look is made, which looks apply, and what is logged. The prober decides which targets exist.
 *
 * If the name has never resolved or the secret cannot be read, no look is made and nothing is learned about the site: one log line says why, and the
 * target tries again. While new connections get no good answer, name and secret are read again too, since a server may have moved or a password may have
 * changed. While they get one, both are only compared now and then, and another address is taken only if the same server answers there. */
#ifndef COORD_PROBE_TARGET_H
#define COORD_PROBE_TARGET_H

#include "probe/login_pace.h"
#include "probe/prober.h"

struct target; /* opaque; lives until its probes have closed, which may be after its configuration is gone */

struct target_owner {
    const struct prober_config *config; /* borrowed until closed */
    struct login_pace *pace;            /* likewise */
    void *ctx;
    void (*closed)(void *ctx); /* once per target_close, later */
};

/* Copies `owner`; borrows `shared` until closed. The applied state has an entry for `site` in `service` now. */
struct target *target_open(const struct target_owner *owner, struct sight_shared *shared, service_id service,
                           site_id site);
void target_close(struct target *t);

/* Does the service still have the place that the probes were made for? The prober closes a target only some time after the entry was applied, and
 * timers and answers come in between. */
bool target_is_current(const struct target *t, const struct service *svc);
/* The configuration changed. True: the target still matches it, and has taken over its interval. False: the target must be replaced. */
bool target_follows(struct target *t, const struct service *svc);
/* The service has another primary: forgets the looks that are made only at a primary. */
void target_primary_changed(struct target *t);

const struct sight *target_sight(const struct target *t);
/* Why the probes cannot test the database, and the fix; NULL: they can. */
const char *target_blind(const struct target *t);
const char *target_restart_flaw(const struct target *t); /* prober_restart_flaw() */
/* As it was last read; zeros before that. */
const struct postgres_setup *target_setup(const struct target *t);
/* For how long the server has answered but refused every canary; 0: it accepts them, or none was tried. */
int64_t target_refused_ms(const struct target *t);
const char *target_refused_why(const struct target *t);          /* prober_refused_why() */
bool target_lag(const struct target *t, struct prober_lag *out); /* prober_lag() */

#endif
