/* One row for each member of core/policy.h's structs. A new key of the services file is its member there and its row here; one that comes
 * after the first cluster version says since when (core/version.h). */
#include "core/policy.h"

static const char *const tls_words[POSTGRES_TLS_COUNT + 1] = {
    [POSTGRES_TLS_VERIFY] = "verify",
    [POSTGRES_TLS_OFF] = "off",
};

static const struct field postgres_fields[] = {
    FIELD(site_config, host, "host", TEXT, .required = true, .shape = &shape_host, .example = "10.1.0.5",
          .help = "The host at which every node reaches this PostgreSQL server. While a name does not resolve, a node "
                  "uses the address that it last had, also after a restart."),
    FIELD(site_config, port, "port", INT, .min = 1, .max = 65535, .fallback = "5432", .help = "The server's port."),
    FIELD(site_config, user, "user", TEXT, .fallback = "coord",
          .help = "The role that probes and writes the canary. A role other than coord must also be listed in "
                  "lease_guard.admin_roles: an old primary accepts no other logins."),
    FIELD(site_config, dbname, "dbname", TEXT, .fallback = "coord",
          .help =
              "The database that setup.sql has made for coord; the same at all sites. No client's role may be able "
              "to connect to it: any session there can lock PostgreSQL's catalogs, and the server then looks dead."),
    FIELD(site_config, password, "password", TEXT, .shape = &shape_name,
          .hint = "where it is stands in each node's file, under secrets: - { name: postgres, from: \"file:/PATH\", "
                  "for: [ \"HOST\" ] }; here write password: postgres",
          .example = "postgres",
          .help = "The name of the secret that every node's file lists under `secrets`, for this host. The password "
                  "itself never enters the log."),
    FIELD(site_config, tls, "tls", ENUM, .words = tls_words, .fallback = "verify",
          .help = "verify: sessions from other hosts use TLS, and the server's certificate must name `host` and be "
                  "signed by `tls.postgres_authority` of the node's file. off: anyone on the network path can read the "
                  "sessions and impersonate either end. A loopback address gets no TLS either way, so "
                  "pg_hba.conf needs a `host` line for it."),
};
const struct record postgres_record = RECORD("postgres", postgres_fields);

static const struct field site_fields[] = {
    FIELD(site_config, site, "site", SITE, .required = true, .shape = &shape_name, .example = "site-a",
          .help = "A site of the cluster that has a database of this service."),
    { .key = "postgres",
      .type = FIELD_RECORD,
      .required = true,
      .record = &postgres_record,
      .help = "The database at this site." }, /* its keys are members of the site */
    FIELD(site_config, health_url, "health", TEXT, .shape = &shape_url,
          .help = "The application's health page at this site: a second kind of evidence beside the database. 2xx "
                  "means healthy."),
    FIELD(site_config, requests_url, "requests", TEXT, .shape = &shape_url,
          .help =
              "A page with the number of requests that have arrived at this site; the report uses it to tell when "
              "clients followed. URL#NAME sums the lines NAME of a Prometheus page. Set it at every site or at none."),
    FIELD(site_config, publish_address, "address", TEXT, .shape = &shape_ip,
          .help = "The address that DNS points at while the service is at this site."),
    FIELD(site_config, switch_off, "switch_off", TEXT,
          .help = "How a person switches this site's server off, or whom to call. coord shows this text to the person "
                  "who has to do it."),
    FIELD(
        site_config, switch_off_program, "switch_off_program", TEXT, .shape = &shape_program, .example = "off-a1",
        .hint =
            "what it runs stands in the file of each node of the other sites, under programs: - { name: off-a1, run: "
            "[ /usr/sbin/fence_ipmilan ], options: [ ip=10.0.0.9 ] }; here write switch_off_program: off-a1",
        .help =
            "A fence agent that switches off the machine of this site's PostgreSQL server. The nodes at the "
            "other sites list it under `programs`. A failover or promotion waits for the agent unless the service says "
            "`accept_vm_pause`. If this site's node has a `machine_id`, \"off\" ends the wait for the lease."),
    FIELD_LIST(site_config, switch_off_else, switch_off_else_count, "switch_off_else", TEXTS, .shape = &shape_program,
               .help =
                   "Fence agents for the outlets that feed the machine, tried all at once when `switch_off_program` "
                   "fails. Each must report off, unless one proves that the whole machine has stopped."),
    FIELD(site_config, watchdog_program, "watchdog_program", TEXT, .shape = &shape_program,
          .help = "A fence agent that this site's node lists in its file, such as coord-fence-watchdog. It resets the "
                  "machine when a failover has no proof and the node cannot stop its server. The reset itself proves "
                  "nothing."),
};
static const struct record site_record = RECORD("sites", site_fields);

static const struct field timing_fields[] = {
    FIELD(timing, renew_ms, "renew", DURATION, .min = 50, .max = 60000,
          .help = "The holder renews its lease this often."),
    FIELD(timing, margin_ms, "margin", DURATION, .min = MARGIN_MS_MIN, .max = 60000,
          .help = "The holder stops this long before its lease ends. Set it to at least the longest freeze of a guest "
                  "that must be tolerated."),
    FIELD(timing, ttl_ms, "ttl", DURATION, .min = 500, .max = TTL_MS_MAX,
          .help = "How long a lease lasts after a renewal; a lost site costs about this long. A lower value shortens "
                  "the failover only after the next move."),
    FIELD(timing, probe_interval_ms, "probe_interval", DURATION, .min = 50, .max = 60000,
          .help = "The time from the start of one probe to the start of the next. While a server is well, only every "
                  "tenth probe opens a new connection."),
    FIELD(timing, probe_timeout_ms, "probe_timeout", DURATION, .min = 50, .max = 60000,
          .help = "A probe fails when it gets no answer for this long. At most 20 times probe_interval."),
    FIELD(timing, probe_rise, "rise", INT, .unit = "looks", .min = 1, .max = 100,
          .help = "How many good probes in a row make a node's opinion `up`."),
    FIELD(timing, probe_fall, "fall", INT, .unit = "looks", .min = 2, .max = 100,
          .help = "How many failed probes in a row make a node's opinion `failed`."),
    FIELD(timing, hold_down_ms, "hold_down", DURATION, .max = 3600000,
          .help = "How long the primary's site must be down before a failover starts."),
    FIELD(timing, local_grace_ms, "local_grace", DURATION, .max = 3600000,
          .help = "Like `hold_down`, when only PostgreSQL has failed: it may still restart at that site."),
    FIELD(timing, lockout_ms, "lockout", DURATION, .max = 7 * 86400000,
          .help = "After an automatic failover of the service, no second one starts for this long, or until coordctl "
                  "resume."),
};
static const struct record timing_record = RECORD("timing", timing_fields);

const char *const on_failure_words[ON_FAILURE_COUNT + 1] = {
    [ON_FAILURE_RETRY] = "retry",
    [ON_FAILURE_ASK] = "ask",
    [ON_FAILURE_CONTINUE] = "continue",
    [ON_FAILURE_ABORT] = "abort",
};

const char *const step_at_words[AT_COUNT + 1] = { [AT_TARGET] = "target", [AT_OTHERS] = "others" };

static const struct field takeover_fields[] = {
    FIELD(takeover_step, name, "step", TEXT, .required = true, .shape = &shape_name, .example = "health",
          .help = "The step's name in `after`, in reports and in `coordctl skip`."),
    FIELD(takeover_step, action, "action", TEXT, .required = true, .example = "http",
          .help = "What the step does: one of the actions below."),
    FIELD_CHOICE(takeover_step, with, action, "with", .example = "{ url: \"https://app.example.org/healthz\" }",
                 .help = "The action's own keys."),
    FIELD_LIST(takeover_step, after, after_count, "after", TEXTS, .shape = &shape_name,
               .help = "Earlier steps in the list that must end before this step begins. Left out: the step begins "
                       "with the first write."),
    FIELD(takeover_step, at, "at", ENUM, .words = step_at_words, .fallback = "target",
          .help =
              "target: the step runs at the site that takes over, or at the runbook's site. others: it runs once at "
              "each other site of the service. A takeover leaves out a site that is lost (docs/steps.md)."),
    FIELD(takeover_step, within_ms, "within", DURATION, .min = 100, .max = 86400000, .fallback = "5m",
          .help = "How long one attempt may take. A longer attempt is ended, with everything that it runs, and another "
                  "follows."),
    FIELD(takeover_step, retry_ms, "retry", DURATION, .min = 100, .max = 3600000, .fallback = "1s",
          .help = "The pause after a failed attempt; it grows with the number of failures."),
    FIELD(takeover_step, on_failure, "on_failure", ENUM, .words = on_failure_words, .fallback = "retry",
          .help = "retry: the step is tried until it succeeds or a person skips it. After three failed attempts: ask "
                  "waits for `coordctl retry`, continue skips the step, and abort ends a runbook, or a switchover at "
                  "an early step. A step never aborts a failover: there abort acts like ask."),
    FIELD(takeover_step, once, "once", BOOL, .fallback = "false",
          .help = "true: coord never begins the step a second time by itself. If an attempt fails or its node dies, "
                  "`on_failure` applies at once, and `retry` asks a person."),
    FIELD(takeover_step, approve, "approve", BOOL, .fallback = "false",
          .help = "true: the step begins only when a person approves it with `coordctl approve ID STEP`."),
    FIELD(takeover_step, early, "early", BOOL, .fallback = "false",
          .help = "true: the step begins with the move, while the database at the new site is still read-only. A "
                  "switchover waits for the step before writes stop; a failover does not wait."),
    FIELD(takeover_step, reads_site, "reads_site", BOOL, .help = NULL),
    FIELD(takeover_step, points_dns, "points_dns", BOOL, .help = NULL),
};
static const struct record takeover_record = { .name = "takeover",
                                               .fields = takeover_fields,
                                               .field_count = sizeof takeover_fields / sizeof takeover_fields[0] - 2,
                                               .derived_count = 2 };

static const struct field runbook_fields[] = {
    FIELD(runbook, name, "runbook", TEXT, .required = true, .shape = &shape_name, .example = "restore",
          .help = "The runbook's name in `coordctl run`."),
    FIELD_LIST(runbook, steps, step_count, "steps", RECORDS, .required = true, .record = &takeover_record,
               .known_above = true, .min = 1,
               .help = "The runbook's steps, with the same keys as in `takeover`. They begin when the runbook does."),
};
static const struct record runbook_record = RECORD("runbooks", runbook_fields);

const char *const period_words[PERIOD_COUNT + 1] = { PERIOD_LIST(ENUM_WORD) };

static const char *const day_words[] = { "never",  "monday",   "tuesday", "wednesday", "thursday",
                                         "friday", "saturday", "sunday",  NULL };

static const struct field drills_fields[] = {
    FIELD(drills_config, check, "check", ENUM, .words = period_words, .fallback = "never",
          .help = "How often the cluster checks the hosts and the steps."),
    FIELD(drills_config, threshold, "threshold", INT, .max = 100, .fallback = "0",
          .help = "No failover starts by itself while the last check's score is below this. Each finding costs 10 of "
                  "100 points, except one at the primary's host."),
    FIELD(drills_config, backup_program, "backup_program", TEXT, .shape = &shape_program,
          .help = "A program that the database hosts list. Its last line, on standard output or standard error, says "
                  "when the newest backup "
                  "ended, in seconds since 1970. Left out: the check does not look at backups."),
    FIELD(drills_config, backup_age_ms, "backup_age", DURATION, .max = 14 * 86400000, .fallback = "26h",
          .help = "The greatest age that the newest backup may have."),
    FIELD(drills_config, isolated, "isolated", ENUM, .words = period_words, .fallback = "never",
          .help = "How often the cluster begins an isolated drill."),
    FIELD(drills_config, switchover, "switchover", ENUM, .words = period_words, .fallback = "never",
          .help = "How often a switchover drill is due; an alarm says when it is overdue."),
    FIELD(drills_config, loss, "simulated_loss", ENUM, .words = period_words, .fallback = "never",
          .help = "How often a simulated loss is due; an alarm says when it is overdue."),
    FIELD(drills_config, move_day, "move_day", ENUM, .words = day_words, .fallback = "never",
          .help = "The day on which the cluster itself begins switchover drills and simulated losses, in mode auto. "
                  "Both stop writes. never: a person begins them."),
    FIELD(drills_config, move_hour, "move_hour", INT, .max = 23, .fallback = "3",
          .help = "The hour on that day at which they begin, in UTC."),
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
          .help = "The name of a secret that every node lists under `secrets`, the witness too. The secret's file "
                  "holds one line: the URL, then a space and the key if the `kind` has one (docs/notify.md)."),
    FIELD(notify_config, receiver.kind, "kind", ENUM, .words = receiver_kind_words, .fallback = "plain",
          .help = "plain: a chat (Slack, Mattermost, Google Chat), or with `recipients` a mail. webhook: signed JSON "
                  "for a program of yours. pagerduty, statuspage: an incident is opened, updated and resolved there."),
    FIELD_LIST(notify_config, receiver.recipients, receiver.recipient_count, "recipients", TEXTS,
               .shape = &shape_mail_address, .help = "For a mail: the recipients."),
    FIELD(notify_config, receiver.from, "from", TEXT, .shape = &shape_mail_address, .help = "For a mail: the sender."),
    FIELD(notify_config, receiver.component, "component", TEXT, .shape = &shape_line,
          .help = "For Statuspage: the ID of the component that shows the outage."),
    FIELD(notify_config, after_ms, "after", DURATION, .max = 86400000, .fallback = "0s",
          .help = "This receiver is not told of an outage shorter than this. Outages that are less than ten minutes "
                  "apart add up."),
    FIELD(notify_config, every_ms, "every", DURATION, .max = 86400000, .fallback = "30m",
          .help = "The time between two messages while the outage lasts. 0s: the first message is not repeated."),
    FIELD(notify_config, text, "text", TEXT,
          .help = "The text of the first message and of the updates. {service}, {site}, {since}, {time}, {duration}, "
                  "{cause}, {eta}, {next_update} and {status} are filled in. Left out: what `coordctl status` says, "
                  "with the command to type."),
    FIELD(notify_config, resolved, "resolved", TEXT,
          .help = "The text of the last message, filled in like `text`. Left out: where the service runs, how long it "
                  "was down, and why."),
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
          .help = "The defaults for all numbers under `timing`: metro moves the service in about 3 s, region in half a "
                  "minute, cautious in minutes."),
    FIELD(
        service_config, mode, "mode", ENUM, .words = mode_words, .fallback = "propose",
        .help =
            "auto acts by itself; propose decides and waits for `coordctl approve`; shadow decides and does nothing."),
    FIELD(
        service_config, tier, "tier", INT, .min = 1, .max = 9, .fallback = "1",
        .help =
            "1 is the most critical. A failover waits while a service of the same or a lower number is being moved, up "
            "to a minute for each. It does not wait for one that is tried again after an abort. Nor for one that is "
            "not due yet, so this is no order of dependencies."),
    FIELD(service_config, primary, "primary", SITE, .required = true, .shape = &shape_name, .example = "site-a",
          .help = "The site that is granted the first lease. After that the cluster tracks the primary itself, and "
                  "this key only says where `coordctl failback` goes."),
    FIELD(service_config, accept_vm_pause, "accept_vm_pause", BOOL, .fallback = "false",
          .help = "A hypervisor that pauses or reverts a guest may freeze the guest's clock. true accepts that risk; "
                  "without it, the end of the lease does not prove that a lost primary has stopped. A move then needs "
                  "that primary's node, a partner in sync, a `switch_off_program`, or `coordctl approve --fenced`."),
    FIELD(service_config, replication, "replication", ENUM, .words = replication_words, .fallback = "async",
          .help = "async: a failover may lose the last writes. sync: a write is acknowledged only when a standby has "
                  "it, so without a standby no write is. sync_degradable: like sync while a standby confirms, "
                  "otherwise like async. See docs/replication.md."),
    FIELD(service_config, max_lag_bytes, "max_lag", SIZE, .fallback = "64MiB",
          .help = "A standby that lacks more WAL than this is not ready, and is not promoted. This limits the loss, "
                  "except for what a primary that is cut off writes until its lease ends."),
    FIELD(service_config, max_lag_ms, "max_lag_seconds", INT, .scale = 1000, .unit = "seconds", .min = 1, .max = 86400,
          .fallback = "10",
          .help =
              "Like `max_lag`, but in seconds, measured by the canary row; at least twice `probe_interval`. After a "
              "silent failure of the link, a failover can lose this time or 10 s, whichever is longer, and about one "
              "`ttl` and three probes more."),
    FIELD(service_config, objective_ms, "objective", DURATION, .max = 7 * 86400000, .fallback = "0s",
          .help =
              "The recovery time objective: from the last write to the end of the last step of `takeover`. Reports say "
              "whether it was met. 0s: none."),
    FIELD(service_config, timing, "timing", RECORD, .prepare = timing_of_profile, .record = &timing_record,
          .help = "Individual values that override the profile's."),
    FIELD(service_config, drills, "drills", RECORD, .record = &drills_record,
          .help = "The schedule of drills (docs/drills.md)."),
    FIELD_LIST(service_config, sites, site_count, "sites", RECORDS, .required = true, .record = &site_record, .min = 2,
               .help = "The sites where the service can run. Of standbys that are equally fit, the first is promoted."),
    FIELD_LIST(service_config, takeover, takeover_count, "takeover", RECORDS, .record = &takeover_record, .min = -1,
               .example = "",
               .help = "The steps that follow the first write at the new site: how clients find the site, how the "
                       "application starts. Left out, or []: the site's health page is asked until it answers 2xx."),
    FIELD_LIST(service_config, runbooks, runbook_count, "runbooks", RECORDS, .record = &runbook_record, .min = -1,
               .help = "Your own plans for tasks other than a move, such as restoring a backup or locking intruders "
                       "out. `coordctl run` begins one. All runbooks together may have at most 40 steps."),
    FIELD(service_config, on_abort, "on_abort", TEXT, .shape = &shape_name,
          .help = "The runbook that undoes the early steps at a site that has not become the primary. It never runs at "
                  "the primary's site."),
    FIELD(service_config, on_leave, "on_leave", TEXT, .shape = &shape_name,
          .help =
              "The runbook for a site that the service has left: stop the application, let Redis follow. It runs there "
              "a minute after the move, or when the site is back. It must have run before a planned move back."),
    FIELD_LIST(service_config, notify, notify_count, "notify", RECORDS, .record = &notify_record, .min = -1,
               .help = "Who is told of an outage: at its start, while it lasts, and when it is "
                       "over. No failover waits for a message."),
};
const struct record service_record = RECORD("services", service_fields);
