/* One row for each member of core/policy.h's structs. A new key of the services file is its member there and its row here; one that comes
 * after the first cluster version says since when (core/version.h). */
#include "core/policy.h"

static const char *const tls_words[POSTGRES_TLS_COUNT + 1] = {
    [POSTGRES_TLS_VERIFY] = "verify",
    [POSTGRES_TLS_OFF] = "off",
};

static const struct field postgres_fields[] = {
    FIELD(site_config, host, "host", TEXT, .required = true, .shape = &shape_host, .example = "10.1.0.5",
          .help = "PostgreSQL as every node reaches it."),
    FIELD(site_config, port, "port", INT, .min = 1, .max = 65535, .fallback = "5432", .help = "Its port."),
    FIELD(site_config, user, "user", TEXT, .fallback = "coord",
          .help = "The role that probes and writes the canary. Another one than coord must stand in "
                  "lease_guard.admin_roles, too: an old primary takes no other logins."),
    FIELD(site_config, dbname, "dbname", TEXT, .fallback = "postgres",
          .help = "The database that holds the canary table: one that no client's role owns. An owner can make every "
                  "login there hang, and that is what a dead server looks like."),
    FIELD(site_config, password, "password", TEXT, .shape = &shape_name,
          .hint = "where it is stands in each node's file, under secrets: - { name: postgres, from: \"file:/PATH\", "
                  "for: [ \"HOST\" ] }; here write password: postgres",
          .example = "postgres",
          .help = "The name of the secret that every node's file lists under `secrets`, for this host. The password "
                  "itself never enters the log."),
    FIELD(site_config, tls, "tls", ENUM, .words = tls_words, .fallback = "verify",
          .help = "verify: sessions from other hosts use TLS, and the server's certificate must name `host`, signed as "
                  "`tls.postgres_authority` of the node's file says. off: whoever is on the way reads them and may "
                  "speak in their place. Loopback addresses need neither."),
};
const struct record postgres_record = RECORD("postgres", postgres_fields);

static const struct field site_fields[] = {
    FIELD(site_config, site, "site", SITE, .required = true, .shape = &shape_name, .example = "site-a",
          .help = "A site of the cluster that has a database of this service."),
    { .key = "postgres",
      .type = FIELD_RECORD,
      .required = true,
      .record = &postgres_record,
      .help = "The database there." }, /* its keys are members of the site */
    FIELD(site_config, health_url, "health", TEXT, .shape = &shape_url,
          .help =
              "The application's health page there: a second kind of evidence beside the database. 2xx is healthy."),
    FIELD(site_config, requests_url, "requests", TEXT, .shape = &shape_url,
          .help =
              "A page with the number of requests that have arrived there, for the report: when did clients follow? "
              "URL#NAME: the sum of the lines NAME of a Prometheus page. Every site has one, or none."),
    FIELD(site_config, publish_address, "address", TEXT, .shape = &shape_ip,
          .help = "What DNS points at while the service is here."),
    FIELD(site_config, switch_off, "switch_off", TEXT,
          .help = "How a person switches the server there off, or whom to call: told to whoever has to do it."),
    FIELD(site_config, switch_off_program, "switch_off_program", TEXT, .shape = &shape_program, .example = "off-a1",
          .hint =
              "what it runs stands in the file of each node of the other sites, under programs: - { name: off-a1, run: "
              "[ /usr/sbin/fence_ipmilan ], options: [ ip=10.0.0.9 ] }; here write switch_off_program: off-a1",
          .help =
              "A fence agent that the files of the nodes at the other sites list under `programs`: it switches the "
              "machine of the PostgreSQL server here off. Where a service does not say `accept_vm_pause`, a failover "
              "waits for it. Where the node here has a `machine_id`, \"off\" ends the wait for the lease."),
    FIELD_LIST(site_config, switch_off_else, switch_off_else_count, "switch_off_else", TEXTS, .shape = &shape_program,
               .help = "Fence agents that are tried when `switch_off_program` fails, all at once: those of the outlets "
                       "that feed the machine. Each must read off, unless one proves the end of the whole machine."),
    FIELD(site_config, watchdog_program, "watchdog_program", TEXT, .shape = &shape_program,
          .help =
              "A fence agent that the file of the node here lists, such as coord-fence-watchdog. It resets the machine "
              "when a failover has no proof and this node cannot stop its server. The reset itself proves nothing."),
};
static const struct record site_record = RECORD("sites", site_fields);

static const struct field timing_fields[] = {
    FIELD(timing, renew_ms, "renew", DURATION, .min = 50, .max = 60000,
          .help = "The holder renews its lease this often."),
    FIELD(timing, margin_ms, "margin", DURATION, .min = MARGIN_MS_MIN, .max = 60000,
          .help = "The holder stops this long before its lease ends: at least the longest freeze of a guest that is "
                  "tolerated."),
    FIELD(timing, ttl_ms, "ttl", DURATION, .min = 500, .max = TTL_MS_MAX,
          .help = "How long a lease lasts after a renewal; a lost site costs about this long."),
    FIELD(timing, probe_interval_ms, "probe_interval", DURATION, .min = 50, .max = 60000,
          .help = "From the start of one look to the start of the next."),
    FIELD(timing, probe_timeout_ms, "probe_timeout", DURATION, .min = 50, .max = 60000,
          .help = "A look without an answer for this long has failed."),
    FIELD(timing, probe_rise, "rise", INT, .unit = "looks", .min = 1, .max = 100,
          .help = "Good looks in a row that make an opinion `up`."),
    FIELD(timing, probe_fall, "fall", INT, .unit = "looks", .min = 2, .max = 100,
          .help = "Failed looks in a row that make an opinion `failed`."),
    FIELD(timing, hold_down_ms, "hold_down", DURATION, .max = 3600000,
          .help = "The primary's site is down for this long before a failover starts."),
    FIELD(timing, local_grace_ms, "local_grace", DURATION, .max = 3600000,
          .help = "The same where only PostgreSQL has failed: it may start again there."),
    FIELD(timing, lockout_ms, "lockout", DURATION, .max = 7 * 86400000,
          .help = "No second automatic failover of the service within this time, or until coordctl resume."),
};
static const struct record timing_record = RECORD("timing", timing_fields);

const char *const on_failure_words[ON_FAILURE_COUNT + 1] = {
    [ON_FAILURE_RETRY] = "retry",
    [ON_FAILURE_ASK] = "ask",
    [ON_FAILURE_CONTINUE] = "continue",
    [ON_FAILURE_ABORT] = "abort",
};

static const struct field takeover_fields[] = {
    FIELD(takeover_step, name, "step", TEXT, .required = true, .shape = &shape_name, .example = "health",
          .help = "How `after`, reports and `coordctl skip` name it."),
    FIELD(takeover_step, action, "action", TEXT, .required = true, .example = "http",
          .help = "What is done: one of the actions below."),
    FIELD_CHOICE(takeover_step, with, action, "with", .example = "{ program: start-app }",
                 .help = "The action's own keys."),
    FIELD_LIST(takeover_step, after, after_count, "after", TEXTS, .shape = &shape_name,
               .help = "Steps above it that must have ended before. Left out: it begins with the first write."),
    FIELD(takeover_step, within_ms, "within", DURATION, .min = 100, .max = 86400000, .fallback = "5m",
          .help = "How long one attempt may take. One that takes longer is ended, with all that it runs, and another "
                  "follows."),
    FIELD(takeover_step, retry_ms, "retry", DURATION, .min = 100, .max = 3600000, .fallback = "1s",
          .help = "The pause after an attempt that failed; it grows with their number."),
    FIELD(takeover_step, on_failure, "on_failure", ENUM, .words = on_failure_words, .fallback = "retry",
          .help = "retry: it is tried until it succeeds or a person skips it. After three attempts that failed: ask "
                  "waits for `coordctl retry`, continue skips it, and abort ends a runbook, or a switchover at an "
                  "early step. A failover is never aborted by a step: it asks."),
    FIELD(takeover_step, once, "once", BOOL, .fallback = "false",
          .help = "true: coord never begins it a second time by itself. After an attempt that failed, or whose node "
                  "died, `on_failure` applies at once, and `retry` asks a person."),
    FIELD(takeover_step, approve, "approve", BOOL, .fallback = "false",
          .help = "true: it begins when a person says so, with `coordctl approve ID STEP`."),
    FIELD(takeover_step, early, "early", BOOL, .fallback = "false",
          .help = "true: it begins with the move, while the database at the new site is still read-only. A switchover "
                  "waits for it before writes stop; a failover does not wait."),
};
static const struct record takeover_record = RECORD("takeover", takeover_fields);

static const struct field runbook_fields[] = {
    FIELD(runbook, name, "runbook", TEXT, .required = true, .shape = &shape_name, .example = "restore",
          .help = "What `coordctl run` calls it."),
    FIELD_LIST(runbook, steps, step_count, "steps", RECORDS, .required = true, .record = &takeover_record,
               .known_above = true, .min = 1, .help = "With the keys of `takeover`. They begin when the runbook does."),
};
static const struct record runbook_record = RECORD("runbooks", runbook_fields);

const char *const period_words[PERIOD_COUNT + 1] = { PERIOD_LIST(ENUM_WORD) };

static const char *const day_words[] = { "never",  "monday",   "tuesday", "wednesday", "thursday",
                                         "friday", "saturday", "sunday",  NULL };

static const struct field drills_fields[] = {
    FIELD(drills_config, check, "check", ENUM, .words = period_words, .fallback = "never",
          .help = "How often the cluster checks the hosts and the steps."),
    FIELD(drills_config, threshold, "threshold", INT, .max = 100, .fallback = "0",
          .help =
              "While the last check has a lower score, no failover starts by itself. Each finding costs 10 of 100."),
    FIELD(drills_config, backup_program, "backup_program", TEXT, .shape = &shape_program,
          .help = "A program that the database hosts list. Its last line says when the newest backup ended, in seconds "
                  "since 1970. Left out: the check does not look at backups."),
    FIELD(drills_config, backup_age_ms, "backup_age", DURATION, .max = 14 * 86400000, .fallback = "26h",
          .help = "The newest backup may be this old."),
    FIELD(drills_config, isolated, "isolated", ENUM, .words = period_words, .fallback = "never",
          .help = "How often the cluster begins an isolated drill."),
    FIELD(drills_config, switchover, "switchover", ENUM, .words = period_words, .fallback = "never",
          .help = "How often a switchover drill is due; an alarm says when it is overdue."),
    FIELD(drills_config, loss, "simulated_loss", ENUM, .words = period_words, .fallback = "never",
          .help = "The same for a simulated loss."),
    FIELD(drills_config, move_day, "move_day", ENUM, .words = day_words, .fallback = "never",
          .help = "The day on which the cluster begins these two by itself, in mode auto. They stop writes. never: a "
                  "person begins them."),
    FIELD(drills_config, move_hour, "move_hour", INT, .max = 23, .fallback = "3",
          .help = "The hour of that day, in UTC."),
};
static const struct record drills_record = RECORD("drills", drills_fields);

const char *const receiver_kind_words[RECEIVER_KIND_COUNT + 1] = {
    [RECEIVER_PLAIN] = "plain",
    [RECEIVER_WEBHOOK] = "webhook",
    [RECEIVER_PAGERDUTY] = "pagerduty",
    [RECEIVER_STATUSPAGE] = "statuspage",
};

static const struct field notify_fields[] = {
    FIELD(notify_config, receiver.to, "to", TEXT, .required = true, .shape = &shape_name, .example = "chat",
          .help = "The name of a secret that every node lists under `secrets`, the witness too. Its file holds one "
                  "line: the URL, and behind a blank the key, if the `kind` has one (docs/notify.md)."),
    FIELD(notify_config, receiver.kind, "kind", ENUM, .words = receiver_kind_words, .fallback = "plain",
          .help = "plain: a chat (Slack, Mattermost, Google Chat), or with `recipients` a mail. webhook: signed JSON "
                  "for a program of yours. pagerduty, statuspage: an incident is opened, updated and resolved there."),
    FIELD_LIST(notify_config, receiver.recipients, receiver.recipient_count, "recipients", TEXTS,
               .shape = &shape_mail_address, .help = "For a mail: who gets it."),
    FIELD(notify_config, receiver.from, "from", TEXT, .shape = &shape_mail_address,
          .help = "For a mail: who sends it."),
    FIELD(notify_config, receiver.component, "component", TEXT,
          .help = "For Statuspage: the ID of the component that shows the outage."),
    FIELD(notify_config, after_ms, "after", DURATION, .max = 86400000, .fallback = "0s",
          .help = "This receiver hears nothing of an outage that is shorter."),
    FIELD(notify_config, every_ms, "every", DURATION, .max = 86400000, .fallback = "30m",
          .help = "The time between two messages while the outage lasts. 0s: the first message is not repeated."),
    FIELD(notify_config, text, "text", TEXT,
          .help = "The first message, and the updates. {service}, {site}, {since}, {time}, {duration}, {cause}, {eta}, "
                  "{next_update} and {status} are filled in. Left out: what `coordctl status` says, with the command "
                  "to type."),
    FIELD(notify_config, resolved, "resolved", TEXT,
          .help =
              "The last message, filled in likewise. Left out: where the service runs, how long it was away, and why."),
};
static const struct record notify_record = RECORD("notify", notify_fields);

static void timing_of_profile(void *config)
{
    struct service_config *c = config;

    c->timing = timing_of(c->profile);
}

const char *const replication_words[REPLICATION_COUNT + 1] = {
    [REPLICATION_ASYNC] = "async",
    [REPLICATION_SYNC] = "sync",
    [REPLICATION_DEGRADABLE] = "sync_degradable",
};

static const struct field service_fields[] = {
    FIELD(service_config, name, "name", TEXT, .required = true, .shape = &shape_name, .example = "app",
          .help = "The service's name."),
    FIELD(service_config, profile, "profile", ENUM, .words = timing_profile_words, .fallback = "region",
          .help = "The timing that all numbers start from: metro moves in about 3 s, region in half a minute, cautious "
                  "in minutes."),
    FIELD(
        service_config, mode, "mode", ENUM, .words = mode_words, .fallback = "propose",
        .help =
            "auto acts by itself; propose decides and waits for `coordctl approve`; shadow decides and does nothing."),
    FIELD(service_config, tier, "tier", INT, .min = 1, .max = 9, .fallback = "1",
          .help = "Which service moves first when a site with several is lost; 1 is the most critical."),
    FIELD(service_config, primary, "primary", SITE, .required = true, .shape = &shape_name, .example = "site-a",
          .help =
              "The site that is granted the first lease. Later the cluster knows better, and this line says nothing."),
    FIELD(service_config, accept_vm_pause, "accept_vm_pause", BOOL, .fallback = "false",
          .help = "A hypervisor that pauses or reverts a guest may freeze its clock; an asynchronous service on "
                  "virtual machines accepts that by this line before mode auto."),
    FIELD(service_config, replication, "replication", ENUM, .words = replication_words, .fallback = "async",
          .help = "async: a failover may lose the last writes. sync: a write is acknowledged only when a standby has "
                  "it, and none is without a standby. sync_degradable: the same while a standby confirms, and async "
                  "meanwhile. See docs/replication.md."),
    FIELD(service_config, max_lag_bytes, "max_lag", SIZE, .fallback = "64MiB",
          .help = "A standby that lacks more WAL than this is not promoted: the data that may be lost."),
    FIELD(service_config, max_lag_ms, "max_lag_seconds", INT, .scale = 1000, .unit = "seconds", .min = 1, .max = 86400,
          .fallback = "10", .help = "The same in time, by the canary row."),
    FIELD(service_config, objective_ms, "objective", DURATION, .max = 7 * 86400000, .fallback = "0s",
          .help =
              "The recovery time objective: from the last write to the end of the last step of `takeover`. Reports say "
              "whether it was met. 0s: none."),
    FIELD(service_config, timing, "timing", RECORD, .prepare = timing_of_profile, .record = &timing_record,
          .help = "Single numbers in place of the profile's."),
    FIELD(service_config, drills, "drills", RECORD, .record = &drills_record,
          .help = "The schedule of drills (docs/drills.md)."),
    FIELD_LIST(service_config, sites, site_count, "sites", RECORDS, .required = true, .record = &site_record, .min = 2,
               .help = "Where the service can be."),
    FIELD_LIST(service_config, takeover, takeover_count, "takeover", RECORDS, .record = &takeover_record, .min = -1,
               .example = "",
               .help = "What follows the first write at the new site: how clients find it, how the application starts. "
                       "Left out: the health page there is asked until it answers 2xx."),
    FIELD_LIST(service_config, runbooks, runbook_count, "runbooks", RECORDS, .record = &runbook_record, .min = -1,
               .help =
                   "Other plans of yours, for what is no move: to restore a backup, to lock intruders out. `coordctl "
                   "run` begins one. All together have at most 40 steps."),
    FIELD(service_config, on_abort, "on_abort", TEXT, .shape = &shape_name,
          .help = "The runbook that undoes the early steps at a site that has not become the primary. It never runs at "
                  "the primary's site."),
    FIELD(service_config, on_leave, "on_leave", TEXT, .shape = &shape_name,
          .help = "The runbook for a site that the service has left: stop the application, let Redis follow. It runs "
                  "there a minute after the move, or when the site is back. A planned move back needs it first."),
    FIELD_LIST(service_config, notify, notify_count, "notify", RECORDS, .record = &notify_record, .min = -1,
               .help = "Who is told when the primary is lost: at the start, while the outage lasts, and when it is "
                       "over. No failover waits for a message."),
};
const struct record service_record = RECORD("services", service_fields);
