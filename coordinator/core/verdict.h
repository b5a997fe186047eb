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
/* Open sessions write at the primary, but no node can log in. The service must have a primary. */
bool verdict_no_logins(const struct state *s, const struct service *svc);
/* The lease was renewed after its holder fell silent, so another node hands the renewals on. */
bool verdict_renews_unheard(const struct state *s, const struct service *svc);
/* That, while the other sites find the primary failed. No verdict follows, since its lease lives and its own node cannot agree. */
bool verdict_fails_unheard(const struct state *s, const struct service *svc);
/* Each node that writes at the primary finds that the clients' commits wait for an absent standby. The service must have a primary. */
bool verdict_commits_wait(const struct state *s, const struct service *svc);
/* The primary refuses some node's writes, and acknowledges those of none. The service must have a primary. */
bool verdict_no_writes(const struct state *s, const struct service *svc);
/* The last renewal says that the primary is in recovery, and no written canary shows that to be out of date. This needs no probe that gets in. */
bool verdict_in_recovery(const struct state *s, const struct service *svc);
/* The primary acknowledges the writes of some node that is heard. The service must have a primary. */
bool verdict_writes(const struct state *s, const struct service *svc);
/* The service has a primary that is seen up, is not accused, and is not known to refuse writes. Its lease is not looked at. */
bool verdict_serves(const struct state *s, const struct service *svc);
/* A node that is heard says that the primary is up. */
bool verdict_seen_up(const struct state *s, const struct service *svc);
/* The silence of the primary's site would be evidence. It is none without a node there, nor while a person replaces the lease's holder beside a server that
 * answers: the new node is silent because it has not been started yet, and is then heard before it has the lease. */
bool verdict_silence_tells(const struct state *s, const struct service *svc);
/* Some node that is heard can log in at the site's server. */
bool verdict_takes_logins(const struct state *s, const struct service *svc, site_id site);

/* The site is the primary, its lease is proven to have ended, and the node that could open its server again, or the server's guard, is silent. How well the
 * database answers probes does not matter then. */
bool verdict_closed_for_good(const struct state *s, const struct service *svc, site_id site);
/* Closed for good, or accused: the time to a failover runs, since verdict_ms. */
bool verdict_counts_down(const struct site_view *view);
/* The verdict rests on that silence alone. It is `degraded` in the first seconds after the last renewal, and then `gray`. */
bool verdict_is_silence(const struct site_view *view);
/* Those seconds are over: the next entry, whatever it says, makes the verdict `gray`. */
bool verdict_waits_for_entry(const struct service *svc, int64_t now_ms);

/* How many voters outside the site are needed to call it failed or down, and how many do. */
void verdict_votes(const struct state *s, service_id service, site_id site, unsigned *needed, unsigned *failing);
/* Each node that is heard and has an opinion finds the health check of the primary's application failing. */
bool verdict_application_fails(const struct state *s, const struct service *svc);
/* A node that is heard finds the primary's application failing, and none finds it up. A node that has just returned says neither. */
bool verdict_application_unseen(const struct state *s, const struct service *svc);

#endif
