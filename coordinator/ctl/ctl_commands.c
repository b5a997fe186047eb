/* The table of commands, and what is read from it. */
#include "ctl/ctl.h"

#include "base/text.h"

#include <string.h>

#define AT_NODE "--certificate --key --authority "

#define MANY CTL_OPERANDS_MAX

struct ctl_command {
    const char *name, *sub; /* `sub`: its second words, with '|' between them; NULL: none */
    int (*run)(const struct ctl *ctl);
    size_t operands_min, operands_max;
    enum { AS_GIVEN, ONE_SERVICE } service; /* ONE_SERVICE: when none is named, the only one is chosen */
    /* The options besides CTL_EVERYWHERE. All others are refused: a --dry-run that is ignored would do the real thing. */
    const char *options;
    const char *usage, *help; /* `help` NULL: not in the help */
};

static int run_help(const struct ctl *ctl);

static int run_version(const struct ctl *ctl)
{
    ctl_print(ctl, ctl->json ? "{\"version\":\"%s\"}\n" : "coordctl %s\n", COORD_VERSION);
    return CTL_OK;
}

static const struct ctl_command commands[] = {
    { "status", NULL, ctl_status, 0, 1, AS_GIVEN, AT_NODE "-s --watch", "[SERVICE] [--watch]",
      "where each service runs, how it is doing, and what it waits for" },
    { "why", NULL, ctl_why, 0, 1, ONE_SERVICE, AT_NODE "-s", "[SERVICE]",
      "what blocks a failover, and what was decided" },
    { "plan", NULL, ctl_plan, 0, 1, ONE_SERVICE, AT_NODE "-s --mermaid --runbook",
      "[SERVICE] [--runbook RUNBOOK] [--mermaid]",
      "what a failover would do now, step by step, and what a person does in place of a step; --runbook: the same for "
      "a runbook; --mermaid: as a flowchart for a wiki" },
    { "promote", NULL, ctl_promote, 1, 1, ONE_SERVICE, AT_NODE "-s --force --reason --confirm --dry-run --no-wait",
      "SITE [-s SERVICE] [--reason TEXT] [--force=GATE,... --reason TEXT --confirm SERVICE] [--dry-run] [--no-wait]",
      "make a site the primary, because the present primary is lost; the old primary is fenced first" },
    { "switchover", NULL, ctl_switchover, 1, 1, ONE_SERVICE, AT_NODE "-s --reason --dry-run --no-wait",
      "SITE [-s SERVICE] [--reason TEXT] [--dry-run] [--no-wait]",
      "move a service whose primary works: nothing is lost, and the old primary becomes a standby" },
    { "failback", NULL, ctl_switchover, 0, 1, ONE_SERVICE, AT_NODE "-s --reason --dry-run --no-wait",
      "[SERVICE] [--reason TEXT] [--dry-run] [--no-wait]",
      "switch back to the services file's `primary` site, or to the site that a running drill has left, once that site "
      "is ready" },
    { "takeover", NULL, ctl_takeover, 0, 1, ONE_SERVICE, AT_NODE "-s --reason --no-wait",
      "[SERVICE] [--reason TEXT] [--no-wait]",
      "run the takeover steps (DNS, application) again at the primary's site, on production: see coordctl plan first" },
    { "run", NULL, ctl_run, 1, 2, ONE_SERVICE, AT_NODE "-s --site --reason --no-wait",
      "RUNBOOK [ARGUMENT] [-s SERVICE] [--site SITE] [--reason TEXT] [--no-wait]",
      "begin one of the service's runbooks, where its primary is; its programs are given the argument" },
    { "rejoin", NULL, ctl_rejoin, 1, 1, ONE_SERVICE, AT_NODE "-s", "SITE [-s SERVICE]",
      "make the site's server a standby of the primary now; coordd also tries by itself, but waits longer after each "
      "failure" },
    { "apply", NULL, ctl_apply, 0, 1, AS_GIVEN, AT_NODE "-f --file --base --dry-run --force",
      "-f FILE [--base VERSION] [--dry-run] [--force=address]", "replace the services file" },
    { "diff", NULL, ctl_apply, 0, 1, AS_GIVEN, AT_NODE "-f --file --base", "-f FILE [--base VERSION]",
      "what apply would change" },
    { "config", "show", ctl_config_show, 0, 0, AS_GIVEN, AT_NODE, "", "the applied services file" },
    { "config", "check", ctl_config_check, 1, MANY, AS_GIVEN, "", "FILE...", "check files; needs no node" },
    { "config", "sample", ctl_config_text, 1, 1, AS_GIVEN, "", "node|services", "a file to start from" },
    { "config", "reference", ctl_config_text, 1, 2, AS_GIVEN, "", "node|services|actions markdown|man", NULL },
    { "dns", "plan", ctl_dns, 0, 1, AS_GIVEN, AT_NODE "-s --format --address",
      "[SERVICE] [--format aws|terraform] [--address NODE=HOST[:PORT],...]",
      "what to create at Route 53 beforehand, so that traffic follows a service while its API is away" },
    { "events", NULL, ctl_events, 0, 1, AS_GIVEN, AT_NODE "-s -f --follow -n --since",
      "[SERVICE] [-f] [-n LINES] [--since 10m|NUMBER]", "what happened; -f follows" },
    { "iam-policy", NULL, ctl_iam_policy, 1, 1, AS_GIVEN, "", "FILE",
      "what a services file's steps at Route 53 must be allowed to do, and no more; needs no node" },
    { "incidents", NULL, ctl_incidents, 0, 1, AS_GIVEN, AT_NODE "-s", "[SERVICE]", "failovers and promotions" },
    { "report", NULL, ctl_report, 0, 1, AS_GIVEN, AT_NODE "--format", "ID [--format html|signed]",
      "the report of an operation or a drill: as text, as an HTML page, or as the signed record" },
    { "report", "verify", ctl_report_verify, 1, MANY, AS_GIVEN, "--authority --format",
      "FILE... --authority FILE [--format html]",
      "check that a node signed each report, that it is unchanged, and that several form an unbroken chain; needs no "
      "node" },
    { "drill", "check", ctl_drill_check, 0, 1, ONE_SERVICE, AT_NODE "-s", "[SERVICE]",
      "would a failover work now? Lists the findings, worst first, each with its way out; exit code 1 when there are "
      "any" },
    { "drill", "start", ctl_drill_start, 0, 1, ONE_SERVICE,
      AT_NODE "-s --mode --site --for --stay --reason --confirm --no-wait",
      "[SERVICE] --mode check|isolated|switchover|simulated-loss [--site SITE] [--for 10m | --stay] [--reason TEXT] "
      "[--confirm SERVICE] [--no-wait]",
      "the test: the service moves to the other site, serves there for a while, and comes home; --stay: when you say "
      "coordctl failback. isolated: a clone of the standby is tested, and nothing moves" },
    { "drill", "schedule", ctl_drill_schedule, 0, 1, ONE_SERVICE, AT_NODE "-s", "[SERVICE]",
      "when each drill is due, and what the last check found; exit code 1 when something is to be done" },
    { "drill", "status", ctl_drill_status, 0, 1, ONE_SERVICE, AT_NODE "-s", "[SERVICE]",
      "what the present or the last drill does" },
    { "drill", "stop", ctl_drill_stop, 0, 1, ONE_SERVICE, AT_NODE "-s --reason", "[SERVICE] [--reason TEXT]",
      "end the drill: the service stays where it is, or goes back if it is not past the point of no return" },
    { "arm", NULL, ctl_service_action, 0, 1, ONE_SERVICE, AT_NODE "-s", "[SERVICE]",
      "once, when a service is new: from now on it may be moved, and its lease is enforced" },
    { "pause", NULL, ctl_pause, 0, 1, ONE_SERVICE, AT_NODE "-s --for --reason", "[SERVICE] [--for 30m] [--reason TEXT]",
      "for maintenance: no failover starts, and the lease is not enforced" },
    { "resume", NULL, ctl_pause, 0, 1, ONE_SERVICE, AT_NODE "-s", "[SERVICE]",
      "end a pause, or the lockout after a failover: the next failover may start" },
    { "approve", NULL, ctl_operation_action, 0, 2, AS_GIVEN, AT_NODE "--fenced --reason --confirm",
      "ID [STEP] [--reason TEXT] [--fenced --reason TEXT --confirm SERVICE]",
      "let a proposed operation start, or a step that waits for you; --fenced: you vouch that the old primary is off" },
    { "abort", NULL, ctl_operation_action, 0, 1, AS_GIVEN, AT_NODE "--reason", "ID [--reason TEXT]",
      "undo and end an operation, before its point of no return" },
    { "retry", NULL, ctl_operation_action, 0, 2, AS_GIVEN, AT_NODE "--reason", "ID STEP [--reason TEXT]",
      "begin a step now that has failed or waits for a person" },
    { "skip", NULL, ctl_operation_action, 0, 2, AS_GIVEN, AT_NODE "--reason", "ID STEP --reason TEXT",
      "go on without a step (never a safety step)" },
    { "members", "list", ctl_members_list, 0, 0, AS_GIVEN, AT_NODE, "",
      "the coordinators themselves: who they are, who votes, who leads" },
    { "members", "add", ctl_members_add, 1, 1, AS_GIVEN, AT_NODE "--site --address --witness --no-vote",
      "NAME --site SITE --address HOST:PORT [--witness] [--no-vote]",
      "add a node; prints its id and what to do at its host" },
    { "members", "remove|promote|demote", ctl_members_change, 1, 1, AS_GIVEN, AT_NODE "--force --reason --confirm",
      "NAME [--reason TEXT] [--force=GATE,... --reason TEXT --confirm NAME]",
      "remove a node, give it a vote, or take its vote away; its id may stand for NAME" },
    { "members", "transfer", ctl_members_transfer, 0, 1, AS_GIVEN, AT_NODE, "[NAME]",
      "make that node the leader; without a name, the best other voter" },
    { "members", "recover", ctl_members_recover, 0, 0, AS_GIVEN, "--force --reason --confirm", "",
      "what to do when more than half of the voters are lost for good" },
    { "pki", "init", ctl_pki_init, 1, 1, AS_GIVEN, "--name --days", "DIR [--name CLUSTER] [--days N]",
      "make a certificate authority; needs no node" },
    { "pki", "node", ctl_pki_issue, 2, 2, AS_GIVEN, "--id --address --days",
      "DIR NAME --id ID [--address HOST,...] [--days N]", "a node's certificate" },
    { "pki", "server", ctl_pki_issue, 2, 2, AS_GIVEN, "--address --days", "DIR NAME --address HOST,... [--days N]",
      "a certificate for a PostgreSQL server" },
    { "pki", "client", ctl_pki_issue, 2, 2, AS_GIVEN, "--role --days", "DIR NAME --role operator|viewer [--days N]",
      "a person's or a program's certificate" },
    { "pki", "show", ctl_pki_show, 1, MANY, AS_GIVEN, "", "FILE...", "what certificates say" },
    { "version", NULL, run_version, 0, 0, AS_GIVEN, "", "", "the version of this program" },
    { "help", NULL, run_help, 0, 2, AS_GIVEN, "", "[COMMAND]", "this text, or what belongs to one command" },
};
#define COMMAND_COUNT (sizeof commands / sizeof commands[0])

static bool has_sub(const struct ctl_command *command, const char *word)
{
    return command->sub != NULL && word != NULL && text_has_word(command->sub, word);
}

static bool begins(const char *usage, const char *word)
{
    return strncmp(usage, word, strlen(word)) == 0;
}

/* The entry with this name and second word (may be NULL), else the first with this name. NULL: there is none, and that was printed. */
static const struct ctl_command *find(const struct ctl *ctl, const char *name, const char *sub)
{
    const char *names[COMMAND_COUNT + 1] = { NULL };
    const struct ctl_command *first = NULL;
    const struct ctl none = { .err = ctl->err }; /* without a command, the way out is the whole list */
    const char *nearest;

    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        names[i] = commands[i].name;
        if (strcmp(commands[i].name, name) != 0)
            continue;
        if (has_sub(&commands[i], sub))
            return &commands[i];
        if (first == NULL)
            first = &commands[i];
    }
    if (first != NULL)
        return first;
    nearest = text_nearest(name, names);
    if (nearest != NULL)
        (void)ctl_usage(&none, "there is no command '%s'; did you mean '%s'?", name, nearest);
    else
        (void)ctl_usage(&none, "there is no command '%s'", name);
    return NULL;
}

/* ---- running one ---- */

static const char *take_operand(struct ctl *ctl)
{
    const char *first = ctl->operands[0];

    memmove(ctl->operands, ctl->operands + 1, --ctl->operand_count * sizeof first);
    ctl->operands[ctl->operand_count] = NULL;
    return first;
}

static int refuse_sub(const struct ctl *ctl)
{
    char subs[200] = "";

    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (strcmp(commands[i].name, ctl->command) == 0 && commands[i].help != NULL)
            text_add(subs, sizeof subs, "%s%s", subs[0] != '\0' ? ", " : "", commands[i].sub);
    return ctl_usage(ctl, "%s: expected one of: %s", ctl->command, subs);
}

static int check(const struct ctl *ctl, const struct ctl_command *command, char *options)
{
    struct ctl_text name =
        ctl->sub != NULL ? ctl_format("%s %s", ctl->command, ctl->sub) : ctl_format("%s", ctl->command);
    size_t named = ctl->service != NULL && begins(command->usage, "[SERVICE]") ? 1 : 0; /* -s stands for that operand */
    const char *option;

    while ((option = strsep(&options, " ")) != NULL)
        if (option[0] != '\0' && !text_has_word(CTL_EVERYWHERE, option) && !text_has_word(command->options, option))
            return ctl_usage(ctl, "%s: %s is not an option of this command", name.text, option);
    if (ctl->operand_count + named > command->operands_max)
        return ctl_usage(ctl, "%s: '%s' is one too many (put quotes around a text that has blanks)", name.text,
                         ctl->operands[ctl->operand_count - 1]);
    if (ctl->operand_count < command->operands_min)
        return ctl_usage(ctl, "%s: an operand is missing: coordctl %s %s", name.text, name.text, command->usage);
    /* The node would take an empty name for none, and choose a site itself. */
    if ((ctl->site != NULL && ctl->site[0] == '\0') || (ctl->runbook != NULL && ctl->runbook[0] == '\0') ||
        (ctl->operand_count > 0 && ctl->operands[0][0] == '\0'))
        return ctl_usage(ctl, "%s: a name is empty: is a variable of your script not set?", name.text);
    if (ctl->force != NULL && ctl->reason == NULL && strstr(command->usage, "--force=GATE") != NULL)
        return ctl_usage(ctl, "%s: --force needs --reason \"WHY\"; the reason is recorded", name.text);
    return CTL_OK;
}

/* The node answers these from its copy of the state, and the answer does not say how old that is. */
static bool reads_own_copy(const struct ctl *ctl, const struct ctl_command *command)
{
    return begins(command->options, AT_NODE) &&
           (ctl->dry_run || text_has_word("config diff events incidents report", command->name));
}

int ctl_dispatch(struct ctl *ctl, char *options)
{
    const struct ctl_command *command = find(ctl, ctl->command, ctl->operands[0]);
    int code;

    if (command == NULL)
        return CTL_USAGE;
    if (has_sub(command, ctl->operands[0]))
        ctl->sub = take_operand(ctl);
    else if (command->sub != NULL && ctl->operand_count + command->operands_max > 0)
        return refuse_sub(
            ctl); /* only `config show` and `members list`, which take no operand, may go without their second word */
    if (options != NULL && check(ctl, command, options) != CTL_OK)
        return CTL_USAGE;
    if (begins(command->usage, "[SERVICE]") && ctl->operand_count > 0)
        ctl->service = take_operand(ctl);
    code = command->service == ONE_SERVICE ? ctl_choose_service(ctl) : CTL_OK;
    if (code == CTL_OK)
        code = command->run(ctl);
    if ((code == CTL_OK || code == CTL_FAILED) && reads_own_copy(ctl, command) && ctl_node_is_stale(ctl))
        (void)fprintf(ctl->err,
                      "coordctl: this answer may be old: the node has no leader, or is behind it. Ask another node\n");
    return code;
}

/* ---- help and completion ---- */

static void print_entry(const struct ctl *ctl, const char *lead, const struct ctl_command *entry)
{
    ctl_print(ctl, "%s%s%s%s%s%s\n        %s\n", lead, entry->name, entry->sub != NULL ? " " : "",
              entry->sub != NULL ? entry->sub : "", entry->usage[0] != '\0' ? " " : "", entry->usage, entry->help);
}

/* `help members add` is about that line alone, `help members` about all of them. */
static int help_with_one(const struct ctl *ctl)
{
    const struct ctl_command *found = find(ctl, ctl->operands[0], ctl->operands[1]);

    if (found == NULL)
        return CTL_USAGE;
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (strcmp(commands[i].name, found->name) == 0 && commands[i].help != NULL &&
            (!has_sub(found, ctl->operands[1]) || &commands[i] == found))
            print_entry(ctl, "coordctl ", &commands[i]);
    return CTL_OK;
}

static int run_help(const struct ctl *ctl)
{
    if (ctl->operand_count > 0)
        return help_with_one(ctl);
    ctl_print(ctl, "coordctl [-S SOCKET] [--json] [--timeout DURATION] COMMAND\n\n");
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (commands[i].help != NULL)
            print_entry(ctl, "  ", &commands[i]);
    ctl_print(ctl,
              "\n-S, --socket PATH  of the node's `socket:`; else $COORD_SOCKET, else " CTL_SOCKET_DEFAULT "\n"
              "--server HOST:PORT,...  of a node's `api:` instead, under TLS; the first that has a leader; else "
              "$COORD_SERVER\n"
              "--pki DIR          client.crt, client.key and authority.crt for it; else $COORD_PKI; each file also by\n"
              "                   --certificate, --key, --authority FILE\n"
              "--json             the answer as one JSON object\n"
              "--timeout 30s      how long to wait for an answer (promote, switchover: for its end)\n\n"
              "exit codes: 0 ok, 1 refused or failed, 2 usage, 3 no quorum or unreachable, 4 timed out\n"
              "docs/...: in /usr/share/doc/coord; what you see and what you type then: docs/runbook.md\n");
    return CTL_OK;
}

static void print_words(const struct ctl *ctl, const char *list)
{
    for (; *list != '\0'; list += strcspn(list, " |"), list += strspn(list, " |"))
        ctl_print(ctl, "%.*s\n", (int)strcspn(list, " |"), list);
}

/* Prints the names of the sites or services that the command takes, as the node knows them. Prints nothing if no node answers. */
static void print_names(const struct ctl *ctl, const char *usage)
{
    struct json_t *status;
    const struct json_t *services;
    int exit_code;

    if (!begins(usage, "SITE") && !begins(usage, "[SERVICE]"))
        return;
    status = ctl_call(ctl, "/v1/status", NULL, &exit_code);
    services = json_look(status, "services");
    for (size_t i = 0; i < json_item_count(services); i++) {
        const struct json_t *service = json_item(services, i), *sites = json_look(service, "sites");

        if (begins(usage, "[SERVICE]"))
            ctl_print(ctl, "%s\n", ctl_word(service, "name"));
        for (size_t j = 0; begins(usage, "SITE") && j < json_item_count(sites); j++)
            ctl_print(ctl, "%s\n", ctl_word(json_item(sites, j), "site"));
    }
    json_free(status);
}

int ctl_complete(const struct ctl *ctl)
{
    const char *name = ctl->operand_count > 0 ? ctl->operands[0] : "", *before = "";
    bool command = name[0] == '\0' || (ctl->operand_count == 1 && strcmp(name, "help") == 0);

    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        const struct ctl_command *entry = &commands[i];

        if (command && entry->help != NULL && strcmp(entry->name, before) != 0)
            print_words(ctl, entry->name);
        before = entry->name;
        if (strcmp(entry->name, name) != 0 || entry->help == NULL)
            continue;
        if (ctl->operand_count == 1 && entry->sub != NULL)
            print_words(ctl, entry->sub);
        if (ctl->operand_count == 1 && entry->sub == NULL)
            print_names(ctl, entry->usage);
        if (entry->sub == NULL || has_sub(entry, ctl->operands[1]))
            print_words(ctl, entry->options);
    }
    print_words(ctl, CTL_EVERYWHERE " --help");
    return CTL_OK;
}
