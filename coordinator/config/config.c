/* The node's file: the table, and the rules that hold between its values. */
#include "config/config.h"

#include "action/action.h"
#include "base/check.h"
#include "base/shape.h"
#include "base/text.h"
#include "config/services.h"
#include "io/pg.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *const log_words[] = {
    [LOG_LEVEL_DEBUG] = "debug",
    [LOG_LEVEL_INFO] = "info",
    [LOG_LEVEL_WARNING] = "warning",
    [LOG_LEVEL_ERROR] = "error",
    NULL,
};

static const struct shape conninfo = { NULL, "a libpq connection string" }; /* pg_conninfo_check() says more */
static const struct shape word = { NULL, "a word of a command" };

static const struct field member_fields[] = {
    FIELD(config_member, id, "id", INT, .required = true, .min = 1, .max = INT32_MAX, .example = "1",
          .help = "The node's number in Raft. Never give it to another node, even after this node is gone."),
    FIELD(config_member, node, "node", TEXT, .required = true, .shape = &shape_node, .example = "a1",
          .help = "The node's name. No two nodes may share a name."),
    FIELD(config_member, site, "site", TEXT, .required = true, .shape = &shape_name, .example = "site-a",
          .help = "The node's site: when that site fails, the node fails with it."),
    FIELD(config_member, address, "address", TEXT, .required = true, .shape = &shape_node_address,
          .example = "\"127.10.1.1:7400\"",
          .help =
              "Where the other nodes reach this node. A numeric address must match the node's own `listen` byte for "
              "byte. A DNS name is looked up at each connection; while that fails, its last address is used."),
    FIELD(config_member, witness, "witness", BOOL, .fallback = "false",
          .help = "true: the node votes from a site without a database. Witnesses are preferred as leader, because "
                  "they do not fail with a primary."),
};
static const struct record member_record = RECORD("cluster", member_fields);

/* The path becomes part of a connection string and of postgresql.conf. */
static bool is_drill_dir(const char *text)
{
    return text[0] == '/' && text[strlen(text) - 1] != '/' && strpbrk(text, " \t\n'\"\\,*?[") == NULL;
}
static const struct shape shape_drill_dir = {
    is_drill_dir, "an absolute path without spaces, quotes, commas, wildcards and a final slash"
};

static const struct field local_fields[] = {
    FIELD(local_server, service, "service", TEXT, .required = true, .shape = &shape_name, .example = "app",
          .help = "The service's name in the services file."),
    FIELD(local_server, data_dir, "data_dir", TEXT, .required = true, .shape = &shape_path,
          .example = "/var/lib/postgresql/15/main", .help = "PostgreSQL's data directory."),
    FIELD(local_server, bin_dir, "bin_dir", TEXT, .required = true, .shape = &shape_path,
          .example = "/usr/lib/postgresql/15/bin",
          .help = "The directory of this server's `postgres` program: `pg_config --bindir`."),
    FIELD(local_server, conninfo, "conninfo", TEXT, .required = true, .shape = &conninfo,
          .example = "\"host=/run/postgresql port=5432 user=coord_local dbname=coord\"",
          .help =
              "How this node reaches its own server, to promote it: `host` is the directory of its socket or a numeric "
              "address. It must lead to the server in `data_dir`, and not through a pooler. The role needs the rights "
              "that `coord_local` has (examples/setup.sql), and no more. A password goes into a `passfile`, and may "
              "take at most 65,536 SCRAM rounds. Name that file and any client certificate here: coordd reads none "
              "from its "
              "home or by a variable."),
    FIELD(local_server, guard_socket, "guard_socket", TEXT, .shape = &shape_path,
          .example = "/run/postgresql/lease_guard.5432.sock",
          .help = "The socket on which lease_guard listens inside this server. Without this key there is no automatic "
                  "proof that a lost primary has stopped."),
    FIELD(local_server, start, "start", TEXT, .shape = &shape_name, .example = "start-postgres",
          .help = "The program under `programs` that starts this server. With this key coordd restarts a server that "
                  "is gone: after a crash, a reboot, or a stop at the service's primary. Run `coordctl pause` before "
                  "maintenance. With systemd, let it start PostgreSQL's unit: systemctl neither stops nor reloads a "
                  "server that was started in another way. The program must return, and send the server's output "
                  "elsewhere (`pg_ctl -l`): else the log is lost, and an archive_command that prints fails."),
    FIELD(local_server, rejoin, "rejoin", TEXT, .shape = &conninfo,
          .example = "\"host=10.2.0.5 user=replicator passfile=/var/lib/postgresql/.pgpass\"",
          .help = "How this server streams from a new primary; `host` lists every server that it may follow, separated "
                  "by commas. With this key coordd makes the server a standby again after the service has moved "
                  "(docs/rejoin.md); without the key a person must."),
    FIELD(local_server, drill_dir, "drill_dir", TEXT, .shape = &shape_drill_dir,
          .example = "/var/lib/postgresql/drill-app",
          .help = "Where an isolated drill puts its clone of this server (docs/isolated-drill.md). The drill makes and "
                  "removes the directory. Left out: this host makes no clone."),
    FIELD(local_server, drill_rate_bytes, "drill_rate", SIZE, .min = 32768, .max = 1073741824, .fallback = "32MiB",
          .help = "How much of the standby is copied per second for a clone."),
    FIELD(local_server, drill_listen, "drill_listen", TEXT, .shape = &shape_address, .example = "10.1.0.5:5439",
          .help = "An address of this host where the Kubernetes pods of an isolated drill reach the clone. Needs socat "
                  "and openssl. Left out: no other host reaches the clone."),
    FIELD(local_server, drill_user, "drill_user", TEXT, .example = "app",
          .help = "The only role that may log in at `drill_listen`. Each clone gets a new password for it. The role "
                  "must not be a superuser."),
};
static const struct record local_record = RECORD("local", local_fields);

static const struct field program_fields[] = {
    FIELD(allowed_program, name, "name", TEXT, .required = true, .shape = &shape_name, .example = "start-app",
          .help = "The name by which `program` in the services file refers to this program."),
    FIELD_LIST(allowed_program, run, word_count, "run", TEXTS, .required = true, .shape = &word,
               .example = "[ \"/usr/local/bin/start-application\", \"--site\", \"site-a\" ]",
               .help = "The program's absolute path and its arguments; no shell reads them."),
    FIELD_LIST(allowed_program, environment, variable_count, "environment", TEXTS, .shape = &shape_variable,
               .example = "[ \"KUBECONFIG=/etc/coord/kubeconfig\" ]",
               .help =
                   "Variables for the program. It also gets COORD_SERVICE, COORD_SITE, COORD_EPOCH, COORD_OPERATION, "
                   "COORD_ARGUMENT (in a runbook) and coordd's PATH, HOME, LANG and LC_ALL, and no others."),
    FIELD_LIST(allowed_program, options, option_count, "options", TEXTS, .shape = &shape_variable,
               .help = "For a fence agent: the key=value lines that it reads on standard input, after `action=off` or "
                       "`action=status` (docs/switch-off.md). `run` then holds only the agent's path."),
    FIELD(allowed_program, show_output, "show_output", BOOL, .fallback = "false",
          .help = "true: `coordctl status` shows the program's last line while a step runs it, and the step's result "
                  "keeps the end of the output. Both enter the replicated log, reports and messages, so the program "
                  "must print no secret."),
};
static const struct record program_record = RECORD("programs", program_fields);

static const struct field secret_fields[] = {
    FIELD(allowed_secret, name, "name", TEXT, .required = true, .shape = &shape_name, .example = "postgres",
          .help =
              "The name by which `password`, `key`, `login` and the like in the services file refer to this secret."),
    FIELD(allowed_secret, from, "from", TEXT, .required = true, .shape = &shape_secret,
          .example = "\"file:/etc/coord/postgres.password\"",
          .help = "Where the secret is: the first line of a file that only coordd's user can read, or a variable of "
                  "coordd's environment. `aws:` is this host's identity for Amazon's services, found the way Amazon's "
                  "tools find it (docs/route53.md); `aws:NAME` is the identity of a profile. Keep files on a local "
                  "disk: coordd stops while one cannot be read."),
    FIELD_LIST(allowed_secret, hosts, host_count, "for", TEXTS, .shape = &shape_host,
               .example = "[ \"10.1.0.5\", \"10.2.0.5\" ]",
               .help = "The servers that a password may be sent to, written as in `postgres.host` of the services "
                       "file. With no server the secret is sent nowhere, which is right for a TSIG key."),
};
static const struct record secret_record = RECORD("secrets", secret_fields);

static const struct field tls_fields[] = {
    FIELD(config_tls, certificate, "certificate", TEXT, .required = true, .shape = &shape_path,
          .example = "/etc/coord/tls/node.crt",
          .help = "This node's certificate (PEM), followed by any intermediate certificates. It must name the URI "
                  "coord:node:ID, with the node's id from the member list."),
    FIELD(config_tls, key, "key", TEXT, .required = true, .shape = &shape_path, .example = "/etc/coord/tls/node.key",
          .help = "The certificate's private key (PEM, no passphrase), readable by coordd's user only."),
    FIELD(config_tls, authority, "authority", TEXT, .required = true, .shape = &shape_path,
          .example = "/etc/coord/tls/authority.crt",
          .help = "The certificates (PEM) of the authority that signs for this cluster's nodes and people, and for no "
                  "other cluster. The file holds two while one replaces the other."),
    FIELD(config_tls, postgres_authority, "postgres_authority", TEXT, .shape = &shape_path,
          .help = "The certificates (PEM) of the authority that signs the PostgreSQL servers' certificates, if that is "
                  "not `authority`."),
};
static const struct record tls_record = RECORD("tls", tls_fields);

static const struct field fields[] = {
    FIELD(node_config, node, "node", TEXT, .required = true, .shape = &shape_node, .example = "a1",
          .help = "This node's name."),
    FIELD(node_config, site, "site", TEXT, .required = true, .shape = &shape_name, .example = "site-a",
          .help = "This node's site: when that site fails, the node fails with it."),
    FIELD(node_config, data_dir, "data_dir", TEXT, .required = true, .shape = &shape_path,
          .example = "/var/lib/coord/a1",
          .help = "The directory of the Raft log and snapshots, made by `coordd bootstrap`. Never copy or restore it: "
                  "a node that forgot what it acknowledged breaks the cluster."),
    FIELD(node_config, socket, "socket", TEXT, .shape = &shape_path, .fallback = "/run/coord/coordd.sock",
          .help = "The Unix socket of the local API, for coordctl; mode 0660."),
    FIELD(node_config, listen, "listen", TEXT, .required = true, .shape = &shape_address,
          .example = "\"127.10.1.1:7400\"", .help = "Where this node accepts connections from the other nodes."),
    FIELD(node_config, api, "api", TEXT, .shape = &shape_address, .example = "\"127.10.1.1:7401\"",
          .help =
              "Where this node answers coordctl --server, load balancers and scrapers: HTTPS with the certificates of "
              "tls. Operators may do everything; viewers and nodes may only read (a scraper of /metrics is a viewer). "
              "Without a certificate only /healthz, .../primary and /v1/dns are answered. With insecure_loopback: HTTP "
              "on a loopback address, and only those three. Left out: only the socket answers."),
    FIELD(node_config, checks, "checks", TEXT, .shape = &shape_address, .example = "\"0.0.0.0:7402\"",
          .help = "Where Route 53's health checkers ask this node which site has a service: plain HTTP, open to the "
                  "Internet, with only the pages that need no certificate. Left out: no such port."),
    FIELD(node_config, machine_id, "machine_id", TEXT, .shape = &shape_path,
          .help = "A file in which the hardware or the platform names this machine: its instance id or UUID. With this "
                  "key a failover does not wait for the lease once a fence agent has read this machine back as off "
                  "(docs/switch-off.md)."),
    FIELD(node_config, timing, "timing", ENUM, .words = timing_profile_words, .fallback = "region",
          .help = "Raft's heartbeat and election: metro 60 ms and 300 ms, region 250 ms and 1 s, cautious 500 ms and 3 "
                  "s. Must be the same at every node, and stay as it was at the bootstrap."),
    FIELD(node_config, log_level, "log_level", ENUM, .words = log_words, .fallback = "info",
          .help = "How much coordd logs to standard error."),
    FIELD(node_config, tls, "tls", RECORD, .record = &tls_record, .example = "",
          .help = "This node's certificate, and the authority that it trusts. Required unless insecure_loopback is "
                  "set. The files are read again on SIGHUP, and automatically within a minute after one has changed."),
    FIELD(node_config, insecure_loopback, "insecure_loopback", BOOL, .fallback = "false",
          .help = "Plain TCP between nodes, in place of tls: whoever reaches the port controls the cluster. Every "
                  "address of the cluster must be a loopback address. For a demonstration on one machine."),
    FIELD_LIST(node_config, cluster, cluster_count, "cluster", RECORDS, .required = true, .record = &member_record,
               .help = "The first members; the list is the same at each node. `coordd bootstrap` reads it, and each "
                       "start reads this node's own entry. A node that joins later needs only its own entry."),
    FIELD_LIST(node_config, local, local_count, "local", RECORDS, .record = &local_record,
               .help = "The PostgreSQL servers on this host."),
    FIELD_LIST(node_config, resolvers, resolver_count, "resolvers", TEXTS, .shape = &shape_ip, .example = "",
               .help = "Outside DNS resolvers (9.9.9.9): coordctl status shows what they answer for the services' "
                       "names. Nothing waits for them."),
    FIELD_LIST(node_config, allowed.programs, allowed.program_count, "programs", RECORDS, .record = &program_record,
               .help = "The programs that the cluster may run on this host. The services file only names them, so no "
                       "operator and no other node can run anything else."),
    FIELD_LIST(node_config, allowed.secrets, allowed.secret_count, "secrets", RECORDS, .record = &secret_record,
               .help = "Passwords and keys that this node uses for the cluster. The services file only names them, so "
                       "no operator and no other node can make this node send another secret, or send one elsewhere."),
};
#define FIELD_COUNT (sizeof fields / sizeof fields[0])

const struct record *config_record(void)
{
    static struct field rows[FIELD_COUNT + ALLOWED_LISTS_MAX]; /* each call writes the same values */
    static struct record record = { .name = "node", .fields = rows };
    size_t count = 0;

    memcpy(rows, fields, sizeof fields);
    for (const struct action *const *action = actions; *action != NULL; action++) {
        struct field row =
            FIELD_LIST(node_config, allowed.lists[0].items, allowed.lists[0].count, (*action)->with->name, RECORDS,
                       .record = (*action)->listed, .help = (*action)->listed_help);

        if (row.record == NULL)
            continue;
        ASSERT(count < ALLOWED_LISTS_MAX);
        row.offset += count * sizeof(struct allowed_list);
        row.count += count * sizeof(struct allowed_list);
        rows[FIELD_COUNT + count++] = row;
    }
    record.field_count = FIELD_COUNT + count;
    return &record;
}

const struct config_member *config_own(const struct node_config *config)
{
    for (uint32_t i = 0; i < config->cluster_count; i++)
        if (strcmp(config->cluster[i].node, config->node) == 0)
            return &config->cluster[i];
    return NULL;
}

/* The node's address in the cluster list must lead to `listen`. A numeric address must be equal; with a DNS name only the ports can be compared. */
static void check_listen(const struct node_config *c, const struct config_member *own, struct yaml *y)
{
    if (shape_is_address(own->address) && strcmp(own->address, c->listen) != 0)
        yaml_error(y, c->listen, "listen is %s, the cluster list says %s: write the same", c->listen, own->address);
    else if (strcmp(strrchr(own->address, ':'), strrchr(c->listen, ':')) != 0)
        yaml_error(y, c->listen, "listen is %s, the cluster list says %s: write the same port", c->listen,
                   own->address);
}

static void check_checks(const struct node_config *c, struct yaml *y)
{
    if (c->checks[0] != '\0' && (strcmp(c->checks, c->listen) == 0 || strcmp(c->checks, c->api) == 0))
        yaml_error(y, c->checks, "%s is the port of `%s`, which is not for strangers: take another one", c->checks,
                   strcmp(c->checks, c->listen) == 0 ? "listen" : "api");
}

/* Plain HTTP never leaves this machine, except at `checks`. */
static void check_api(const struct node_config *c, struct yaml *y)
{
    if (c->api[0] == '\0')
        return;
    if (strcmp(c->api, c->listen) == 0)
        yaml_error(y, c->api, "%s is where this node listens for the other nodes: take another port", c->api);
    if (c->insecure_loopback && !shape_is_loopback(c->api))
        yaml_error(y, c->api, "%s is no loopback address, and insecure_loopback is true", c->api);
}

static void check_members(struct node_config *c, struct yaml *y)
{
    const struct config_member *own = config_own(c);

    for (uint32_t i = 0; i < c->cluster_count; i++) {
        const struct config_member *m = &c->cluster[i];
        for (uint32_t j = 0; j < i; j++) {
            const struct config_member *other = &c->cluster[j];
            if (m->id == other->id)
                yaml_error(y, &m->id, "id %" PRIu64 " is already node '%s'", m->id, other->node);
            if (strcmp(m->node, other->node) == 0)
                yaml_error(y, m->node, "node '%s' stands twice in the cluster", m->node);
            if (strcmp(m->address, other->address) == 0)
                yaml_error(y, m->address, "address %s is already that of node '%s'", m->address, other->node);
        }
        if (c->insecure_loopback && !shape_is_loopback(m->address))
            yaml_error(y, m->address, "%s is no loopback address, and insecure_loopback is true", m->address);
    }
    if (own == NULL) {
        yaml_error(y, c->node, "node '%s' does not stand in the cluster list", c->node);
        return;
    }
    c->id = own->id;
    c->witness = own->witness;
    check_listen(c, own, y);
    if (strcmp(own->site, c->site) != 0)
        yaml_error(y, c->site, "site is '%s', the cluster list says '%s' for node '%s'", c->site, own->site, c->node);
}

static void check_start(const struct node_config *c, const struct local_server *local, struct yaml *y)
{
    struct allowed_lack lack;

    if (local->start[0] == '\0')
        return;
    if (allowed_program(&c->allowed, local->start, &lack) == NULL)
        yaml_error(y, local->start,
                   "there is no program '%s' under programs: add - { name: %s, run: [ \"/usr/bin/sudo\", \"-n\", "
                   "\"/usr/bin/systemctl\", \"start\", \"postgresql@15-main\" ] }",
                   local->start, local->start);
    if (local->guard_socket[0] == '\0')
        yaml_error(y, local->start,
                   "coordd starts only a server with lease_guard, because any other would take writes "
                   "without a lease: add guard_socket");
}

/* An `action` option would replace "status" in each check. With `missing_as_off`, a wrong machine name would read as off. */
static bool option_is_forbidden(const char *option)
{
    return strncmp(option, "action=", 7) == 0 || strncmp(option, "password=", 9) == 0 ||
           strncmp(option, "passwd=", 7) == 0 || strncmp(option, "missing", 7) == 0 || strpbrk(option, "\r\n") != NULL;
}

static bool is_password_option(const struct allowed_program *program, const char *argument)
{
    const char *slash = strrchr(program->run[0], '/');

    return slash != NULL && strncmp(slash, "/fence_", 7) == 0 &&
           (strncmp(argument, "-p", 2) == 0 || text_equal(argument, "--password") ||
            strncmp(argument, "--password=", 11) == 0);
}

static bool lies_in(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    return length > 0 && strncmp(path, directory, length) == 0 &&
           (path[length] == '\0' || path[length] == '/' || directory[length - 1] == '/');
}

static void check_drill_dir(const struct node_config *c, uint32_t i, struct yaml *y)
{
    const char *own = c->local[i].drill_dir;

    for (uint32_t j = 0; j < c->local_count; j++)
        if (lies_in(own, c->local[j].data_dir) || lies_in(c->local[j].data_dir, own) ||
            (j != i && lies_in(own, c->local[j].drill_dir)))
            yaml_error(y, own,
                       "a drill removes this directory, and it overlaps with one of service '%s': choose another",
                       c->local[j].service);
}

/* Both connection strings become arguments of coord-rejoin or coord-clone, and of PostgreSQL's programs. */
static void check_no_secret(const char *text, struct yaml *y)
{
    if (pg_conninfo_has_secret(text))
        yaml_error(y, text,
                   "a password here would show in the list of processes: use passfile=FILE, and a key without "
                   "sslpassword");
}

static void check_rejoin(const struct local_server *local, struct yaml *y)
{
    struct error err;

    if (local->rejoin[0] == '\0')
        return;
    check_no_secret(local->rejoin, y);
    if (pg_conninfo_follow(local->rejoin, NULL, NULL, 0, NULL, NULL, 0, &err) != STATUS_OK)
        yaml_error(y, local->rejoin, "%s", err.text);
    if (local->start[0] == '\0')
        yaml_error(y, local->rejoin, "the server has to be started, too: name the program that does so under `start`");
}

static void check_local(const struct node_config *c, struct yaml *y)
{
    struct error err;

    for (uint32_t i = 0; i < c->local_count; i++) {
        if (pg_conninfo_check(c->local[i].conninfo, &err) != STATUS_OK)
            yaml_error(y, c->local[i].conninfo, "%s", err.text);
        check_no_secret(c->local[i].conninfo, y);
        for (uint32_t j = 0; j < i; j++) {
            if (strcmp(c->local[i].service, c->local[j].service) == 0)
                yaml_error(y, c->local[i].service, "service '%s' stands twice under local", c->local[i].service);
            if (strcmp(c->local[i].data_dir, c->local[j].data_dir) == 0)
                yaml_error(y, c->local[i].data_dir, "data_dir %s already belongs to service '%s'", c->local[i].data_dir,
                           c->local[j].service);
            if (c->local[i].guard_socket[0] != '\0' && strcmp(c->local[i].guard_socket, c->local[j].guard_socket) == 0)
                yaml_error(
                    y, c->local[i].guard_socket,
                    "guard_socket %s already belongs to service '%s': write this server's own lease_guard.socket",
                    c->local[i].guard_socket, c->local[j].service);
        }
        check_start(c, &c->local[i], y);
        check_rejoin(&c->local[i], y);
        check_drill_dir(c, i, y);
        if (c->witness)
            yaml_error(y, c->local[i].service, "node '%s' is a witness: its site has no database", c->node);
    }
}

/* The name is the first member of each item. */
static void check_names(struct yaml *y, const char *list, const char *what, const void *items, size_t item_bytes,
                        uint32_t count)
{
    const char *names = items;

    for (uint32_t i = 0; i < count; i++)
        for (uint32_t j = 0; j < i; j++)
            if (strcmp(names + i * item_bytes, names + j * item_bytes) == 0)
                yaml_error(y, names + i * item_bytes, "%s '%s' stands twice under %s", what, names + i * item_bytes,
                           list);
}

static void check_allowed(const struct node_config *c, struct yaml *y)
{
    const struct allowed *a = &c->allowed;

    for (uint32_t i = 0; i < a->program_count; i++) {
        const struct allowed_program *program = &a->programs[i];

        if (program->run[0][0] != '/')
            yaml_error(y, program->run[0], "key 'run': the program is an absolute path, got '%s'",
                       TEXT_SHORT(program->run[0], 60));
        if (program->option_count > 0 && program->word_count > 1)
            yaml_error(y, program->run[1],
                       "key 'run': a fence agent that has arguments ignores `options`; move them there");
        for (unsigned k = 1; k < program->word_count; k++) {
            if (strcmp(program->run[k], "--missing-as-off") == 0)
                yaml_error(y, program->run[k], "key 'run': leave out --missing-as-off: a missing machine is not off");
            if (is_password_option(program, program->run[k]))
                yaml_error(y, program->run[k],
                           "key 'run': every user of this host can read an argument; use --password-script");
        }
        for (unsigned k = 0; k < program->option_count; k++)
            if (option_is_forbidden(program->options[k]))
                yaml_error(y, program->options[k],
                           "key 'options': write each option on one line, and leave out `action` (coordd sets it), "
                           "passwords (use `password_script`) and `missing_as_off` (a missing machine is not off)");
    }
    check_names(y, "programs", "program", a->programs, sizeof a->programs[0], a->program_count);
    for (uint32_t i = 0; i < a->secret_count; i++)
        if (strcmp(a->secrets[i].from, "env:PGPASSWORD") == 0)
            yaml_error(y, a->secrets[i].from,
                       "libpq gives PGPASSWORD to every server that asks: use a variable of another name");
    check_names(y, "secrets", "secret", a->secrets, sizeof a->secrets[0], a->secret_count);
}

/* `record` is config_record(), whose last rows are the actions' lists. */
static void take_lists(struct allowed_list *list, const struct record *record, struct yaml *y)
{
    for (const struct field *row = record->fields + FIELD_COUNT; row < record->fields + record->field_count;
         row++, list++) {
        list->record = row->record;
        check_names(y, row->key, row->record->name, list->items, sizeof list->items[0], list->count);
    }
}

static void check_sites(const struct node_config *c, struct yaml *y)
{
    struct services_offline sites = { .count = 0 };

    for (const struct config_member *m = c->cluster; m < c->cluster + c->cluster_count; m++)
        if (services_offline_site(&sites, m->site) == SITE_NONE) {
            yaml_error(y, m->site, "site '%s' is one too many; at most %d sites", m->site, SITES_MAX);
            return;
        }
}

/* The names of a rejoin's directories are made by appending to this one. */
static void drop_final_slashes(char *path)
{
    for (size_t length = strlen(path); length > 1 && path[length - 1] == '/'; length--)
        path[length - 1] = '\0';
}

void config_read(struct node_config *out, struct yaml *y)
{
    const struct record *record = config_record();

    ASSERT(out->node[0] == '\0');
    if (!yaml_walk(y, record, NULL, out))
        return; /* rules between values of which some are missing would only repeat the mistake */
    out->tls_given = out->tls.certificate[0] != '\0';
    for (uint32_t i = 0; i < out->local_count; i++)
        drop_final_slashes(out->local[i].data_dir);
    if (out->tls_given && out->insecure_loopback)
        yaml_error(y, &out->insecure_loopback, "either tls or insecure_loopback: remove one of them");
    if (!out->tls_given && !out->insecure_loopback)
        yaml_error(y, out->listen,
                   "'tls' is missing: this node's certificate, key and authority (coordctl pki makes them), or "
                   "insecure_loopback: true for a demonstration on loopback addresses");
    check_api(out, y);
    check_checks(out, y);
    check_members(out, y);
    check_local(out, y);
    check_allowed(out, y);
    take_lists(out->allowed.lists, record, y);
    check_sites(out, y);
}

enum status config_load(struct node_config *out, const char *path, struct error *err)
{
    struct yaml *y = yaml_from_file(path);
    enum status status;

    config_read(out, y);
    (void)snprintf(out->allowed.file, sizeof out->allowed.file, "%s", path);
    status = yaml_result(y, err);
    yaml_destroy(y);
    return status;
}
