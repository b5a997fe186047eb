/* What this node keeps on disk: states and reports, for when the log has forgotten them or cannot be trusted; the addresses of names; and what its standbys have missed. */
#include "daemon/daemon.h"

#include "base/text.h"
#include "io/clock.h"

static char *make_report(void *ctx, operation_id id, const char *previous, struct error *err)
{
    return api_report_signed(((struct daemon *)ctx)->api, id, previous, err);
}

static const struct state *state_to_report(void *ctx)
{
    const struct daemon *d = ctx;

    return d->closing || d->api == NULL ? NULL : d->node.state;
}

void daemon_keep_open(struct daemon *d)
{
    char path[PATH_MAX];

    text_set(path, sizeof path, "%s/node/addresses", d->config->data_dir);
    address_book_open(&d->addresses, &d->loop, path);
    d->missed = (struct kept_text){
        .loop = &d->loop,
        .text = d->node.missed_text,
        .event = "missed_not_kept",
        .fix = "look at the disk of data_dir: without this file, a restart forgets what a standby has missed"
    };
    text_set(d->missed.path, sizeof d->missed.path, "%s/node/missed", d->config->data_dir);
    node_missed_loaded(&d->node, kept_text_load(&d->missed, sizeof d->node.missed_text));
    d->kept = (struct kept_states){ .loop = &d->loop, .data_dir = d->config->data_dir };
    d->reports = (struct kept_reports){
        .loop = &d->loop, .data_dir = d->config->data_dir, .make = make_report, .state = state_to_report, .ctx = d
    };
}

void daemon_keep(struct daemon *d)
{
    bool current = node_knows_leader(&d->node) && node_behind_ms(&d->node) == 0;

    if (!node_acts(&d->node))
        return;
    kept_text_save(&d->missed, node_missed_note(&d->node));
    kept_states_follow(&d->kept, d->node.state, clock_now_us());
    if (d->config->tls_given && state_to_report(d) != NULL) /* without a certificate nobody could check them */
        kept_reports_follow(&d->reports, d->node.state, current, api_now_ms(d->api));
}
