/* The opinions of many observers -> one verdict per (service, site). A pure function of the state: quorum, evidence kinds, lease. */
#ifndef COORD_CORE_VERDICT_H
#define COORD_CORE_VERDICT_H

#include "core/state.h"

/* `evidence` gets the kinds behind the verdict, bit per evidence_kind. */
enum verdict verdict_of(const struct state *s, service_id service, site_id site, uint8_t *evidence);

/* `down`, `failed` or `gray`: what may start a failover. */
bool verdict_accuses(enum verdict verdict);
bool verdict_accuses_primary(const struct service *svc); /* false without a primary */

/* The primary's own node says that it fails and no node says that it works, but too few other voters are heard for a verdict. Nothing is decided on this;
 * people are told. The service must have a primary. */
bool verdict_undisputed(const struct state *s, const struct service *svc);
/* The verdict is `gray` only because the site's lease is proven to have ended and the node that could open its server again, or the server's guard, is silent. */
bool verdict_is_silence(const struct site_view *view);

/* How many voters outside the site are needed to call it failed or down, and how many do. */
void verdict_votes(const struct state *s, service_id service, site_id site, unsigned *needed, unsigned *failing);

#endif
