/* What faults*.c, people*.c and status_check.c share; nobody else includes it. */
#ifndef COORD_SIM_FAULTS_INTERNAL_H
#define COORD_SIM_FAULTS_INTERNAL_H

#include "tests/sim/faults.h"

enum undo_kind {
    UNDO_NODE_DOWN,
    UNDO_NODE_PAUSE,
    UNDO_SERVER_DOWN,
    UNDO_SERVER_PAUSE,
    UNDO_SERVER_UNGUARDED,
    UNDO_SERVER_IMPAIRED,
    UNDO_SITE_DOWN,
    UNDO_SITE_PAUSE,
    UNDO_DISK,
    UNDO_LAG,
    UNDO_NET
};

/* What may be wrong with a server that runs. */
enum impairment {
    IMPAIR_DISK,
    IMPAIR_REPLAY,
    IMPAIR_FIREWALL,
    IMPAIR_LOCAL_LOGIN,
    IMPAIR_LOGIN, /* from here on no lasting flaws: coordd's own probes warn of these, or get over them */
    IMPAIR_PACE,
    IMPAIR_READ_ONLY,
    IMPAIR_FULL,
    IMPAIR_NEW_LOGINS,
    IMPAIR_COUNT
};

/* Ends the fault of this kind at `a`, at a time that is drawn now. */
void faults_later(struct world *w, enum undo_kind kind, unsigned a, int64_t most_ms);
/* As a service manager does: starts the nodes again that have ended by themselves. */
void faults_restart_fatal(struct world *w);
/* Any of them. */
struct world_service *faults_service(struct world *w);
/* Where one of the services is primary. */
site_id faults_primary_site(struct world *w);
void faults_lose_primary_site(struct world *w);
/* What this host sends (NET_HOSTS_MAX: any), until the next one; stragglers also let packets overtake each other. */
void faults_degrade(struct world *w, unsigned from, uint32_t loss_ppm, uint32_t straggler_ppm);
/* It dies, is cut off, and comes back before it is joined again. */
void faults_primary_site_returns_cut_off(struct world *w);

/* What faults_later takes for a server. */
unsigned faults_server_number(const struct server *s);

/* faults_machine.c */
void faults_disk(struct world *w);
void faults_wall_clock(struct world *w);
bool faults_may_wipe(const struct world *w, const struct simnode *n);
void faults_wipe(struct world *w);
void faults_lag(struct world *w);
void faults_impair(struct server *s, enum impairment kind);
/* Ends every impairment. */
void faults_mend_server(struct server *s);
/* The primary's disk is replaced, and somebody starts an older copy there. */
void faults_restore(struct world *w);
/* Somebody's tool writes the settings of the primary's server anew, without lease_guard, and starts it again. */
void faults_lose_the_guard(struct world *w);
void faults_mend_settings(struct server *s);
void faults_freeze(struct world *w, unsigned host);
/* The node's host is cut off. Half of the time the node is also frozen for so long with its clock, and wakes believing that it has just heard the leader. */
void faults_cut_off_unnoticed(struct simnode *n, int64_t frozen_us);
void faults_freeze_the_last_lease(struct world *w);
void faults_freeze_for_long(struct world *w);
void faults_cut_two_sites(struct world *w);

/* people.c: commands at bad moments */
void people_act(struct world *w);
void people_set(struct world_service *ws, enum service_change change);
void people_decide(struct world_service *ws, enum command_kind kind);
void people_skip(struct world_service *ws, const char *step);
bool site_has_node(const struct world *w, site_id site);
void people_vouch(struct world_service *ws);
void people_drill(struct world_service *ws);
void people_abort(struct world *w);
void people_move_the_service(struct world *w);
void people_change_ttl(struct world *w);
/* The log has just moved: now. */
void people_at_the_worst_moment(struct world *w);
void people_break_glass(struct world *w);
void people_toggle_and_lose(struct world *w);
void people_vouch_and_it_starts_again(struct world *w);
void people_run_and_lose(struct world *w);
void people_toggle_before_the_site_returns(struct world *w);
/* What they do in the end: arm, resume, rebuild; and abort or skip where the report says that it waits for them. */
void people_help(struct world_service *ws, bool patience_is_over);

/* people_busy.c */
void people_work(struct world *w);
void people_remove_and_add(struct world *w);
/* The service's mode or sites, or the members' votes, are not those of the world's options. */
bool people_have_edited(const struct world_service *ws);
void people_undo_edits(struct world_service *ws);
void people_take_over_again(struct world_service *ws);

#endif
