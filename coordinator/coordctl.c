/* coordctl: parses the command line and runs one command of ctl/ctl_commands.c. */
#include "ctl/ctl.h"

#include "base/field.h"
#include "base/text.h"

#include <getopt.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum option_kind { TAKES_TEXT, TAKES_TIME, SWITCHES_ON, NAMES_COMMAND };

/* Versions of clang-format disagree about braces in a macro. */
/* clang-format off */
#define TEXT(name, letter, member) { name, letter, TAKES_TEXT, offsetof(struct ctl, member) }
#define FLAG(name, letter, member) { name, letter, SWITCHES_ON, offsetof(struct ctl, member) }
/* clang-format on */
static const struct option_entry {
    const char *name;
    char letter; /* 0: none */
    enum option_kind kind;
    size_t offset; /* in struct ctl: of the text, the milliseconds or the flag */
} entries[] = {
    TEXT("socket", 'S', socket_path),
    TEXT("service", 's', service),
    TEXT("file", 0, file),
    TEXT("force", 0, force),
    TEXT("reason", 0, reason),
    TEXT("confirm", 0, confirm),
    TEXT("since", 0, since),
    TEXT("lines", 'n', lines),
    TEXT("base", 0, base),
    TEXT("format", 0, format),
    TEXT("server", 0, server),
    TEXT("pki", 0, pki),
    TEXT("certificate", 0, certificate),
    TEXT("key", 0, key),
    TEXT("authority", 0, authority),
    TEXT("name", 0, name),
    TEXT("id", 0, id),
    TEXT("address", 0, address),
    TEXT("mode", 0, mode),
    TEXT("role", 0, role),
    TEXT("days", 0, days),
    TEXT("site", 0, site),
    TEXT("runbook", 0, runbook),
    FLAG("follow", 'f', follow),
    FLAG("json", 0, json),
    FLAG("watch", 0, watch),
    FLAG("fenced", 0, fenced),
    FLAG("no-wait", 0, no_wait),
    FLAG("dry-run", 0, dry_run),
    FLAG("mermaid", 0, mermaid),
    FLAG("stay", 0, stay),
    FLAG("witness", 0, witness),
    FLAG("no-vote", 0, no_vote),
    { "timeout", 0, TAKES_TIME, offsetof(struct ctl, timeout_ms) },
    { "for", 0, TAKES_TIME, offsetof(struct ctl, for_ms) },
    { "help", 'h', NAMES_COMMAND, 0 },
    { "version", 0, NAMES_COMMAND, 0 },
};
#define TIME_MS_MAX INT32_MAX /* 24 days */
#define COMPLETE_MS 1000      /* somebody waits at the keyboard */
#define ENTRY_COUNT (sizeof entries / sizeof entries[0])
#define GIVEN_MAX_BYTES (ENTRY_COUNT * 20) /* each option once, by name and by letter */
#define LONG_OPTION 256                    /* + the place in `entries`: what getopt_long answers; a letter is below */

static int take_option(struct ctl *ctl, const struct option_entry *entry, const char *argument)
{
    char *place = (char *)ctl + entry->offset;
    int64_t *ms;

    switch (entry->kind) {
    case TAKES_TEXT:
        *(const char **)(void *)place = argument;
        return CTL_OK;
    case SWITCHES_ON:
        *(bool *)(void *)place = true;
        return CTL_OK;
    case NAMES_COMMAND:
        ctl->command = entry->name;
        return CTL_OK;
    case TAKES_TIME:
        ms = (int64_t *)(void *)place;
        if (field_number(FIELD_DURATION, argument, ms) && *ms > 0 && *ms <= TIME_MS_MAX)
            return CTL_OK;
        break;
    }
    return ctl_usage(ctl, "--%s: expected a duration (500ms, 30s, 5m), got '%s'", entry->name, argument);
}

/* Takes every option, wherever it stands; --help and --version become the command. `given` gets the options in the words of the table of commands, where "-f"
 * is not "--follow": some commands take a file behind it. */
static int take_options(struct ctl *ctl, int argc, char **argv, char given[GIVEN_MAX_BYTES])
{
    struct option options[ENTRY_COUNT + 1] = { { NULL, 0, NULL, 0 } };
    char letters[2 * ENTRY_COUNT + 1] = "";
    int code;

    for (size_t i = 0; i < ENTRY_COUNT; i++) {
        bool text = entries[i].kind == TAKES_TEXT || entries[i].kind == TAKES_TIME;

        options[i] =
            (struct option){ entries[i].name, text ? required_argument : no_argument, NULL, LONG_OPTION + (int)i };
        if (entries[i].letter != 0)
            text_add(letters, sizeof letters, "%c%s", entries[i].letter, text ? ":" : "");
    }
    while ((code = getopt_long(argc, argv, letters, options, NULL)) != -1) {
        size_t i = code >= LONG_OPTION ? (size_t)(code - LONG_OPTION) : 0;
        struct ctl_text word;

        while (code < LONG_OPTION && i < ENTRY_COUNT && entries[i].letter != code)
            i++;
        /* `--reason $EMPTY --dry-run` must not do the deed. Behind `=` a value may begin as it likes. */
        if (i < ENTRY_COUNT && optarg == argv[optind - 1] && strncmp(optarg, "--", 2) == 0)
            return ctl_usage(ctl, "--%s: its value is missing before %s", entries[i].name, optarg);
        if (i == ENTRY_COUNT || take_option(ctl, &entries[i], optarg) != CTL_OK)
            return CTL_USAGE; /* getopt has said which option there is not */
        if (code < LONG_OPTION || (entries[i].letter != 0 && entries[i].kind == TAKES_TEXT))
            word = ctl_format("-%c", entries[i].letter);
        else
            word = ctl_format("--%s", entries[i].name);
        if (!text_has_word(given, word.text))
            text_add(given, GIVEN_MAX_BYTES, "%s ", word.text);
        else if (optarg != NULL && !text_has_word(CTL_EVERYWHERE, word.text)) /* `pause -s a -s b` would pause only b */
            return ctl_usage(ctl, "--%s is given twice, and takes one value", entries[i].name);
    }
    return CTL_OK;
}

static const char *from_environment(const char *name)
{
    const char *text = getenv(name);
    return text != NULL && text[0] != '\0' ? text : NULL;
}

/* Chooses the socket or the servers. The command line wins over the environment. */
static int choose_way(struct ctl *ctl)
{
    if (ctl->server != NULL && ctl->socket_path != NULL)
        return ctl_usage(ctl, "give --socket or --server, not both");
    if (ctl->server == NULL && ctl->socket_path == NULL)
        ctl->server = from_environment("COORD_SERVER");
    if (ctl->pki == NULL)
        ctl->pki = from_environment("COORD_PKI");
    if (ctl->server != NULL)
        ctl->remote = ctl_remote_create(ctl);
    else if (ctl->socket_path == NULL)
        ctl->socket_path = from_environment("COORD_SOCKET");
    if (ctl->socket_path == NULL)
        ctl->socket_path = CTL_SOCKET_DEFAULT;
    return CTL_OK;
}

/* `argv` holds the words before the one that is being typed. After a wrong word, or an option that still needs its text, nothing is offered. */
static int complete(struct ctl *ctl, int argc, char **argv)
{
    char given[GIVEN_MAX_BYTES] = "";
    int code;

    opterr = 0;
    ctl->err = fopen("/dev/null", "we");
    if (ctl->err == NULL || take_options(ctl, argc, argv, given) != CTL_OK)
        return CTL_USAGE;
    while (optind < argc && ctl->operand_count < CTL_OPERANDS_MAX)
        ctl->operands[ctl->operand_count++] = argv[optind++];
    ctl->timeout_ms = COMPLETE_MS;
    if (choose_way(ctl) != CTL_OK)
        return CTL_USAGE;
    code = ctl_complete(ctl);
    ctl_remote_destroy(ctl->remote);
    return code;
}

int main(int argc, char **argv)
{
    struct ctl ctl = { .out = stdout, .err = stderr };
    char given[GIVEN_MAX_BYTES] = "";
    bool by_option;
    int code;

    (void)signal(SIGPIPE, SIG_IGN);
    ctl.terminal = isatty(STDOUT_FILENO) == 1;
    ctl.color = ctl.terminal && getenv("NO_COLOR") == NULL;
    ctl.interactive = isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
    if (argc > 1 && strcmp(argv[1], "complete") == 0)
        return complete(&ctl, argc - 1, argv + 1);
    if (take_options(&ctl, argc, argv, given) != CTL_OK)
        return CTL_USAGE;
    by_option = ctl.command != NULL; /* --help and --version may stand in any command line */
    if (!by_option && optind == argc)
        return ctl_usage(&ctl, "a command is missing");
    if (!by_option)
        ctl.command = argv[optind++];
    for (; optind < argc; optind++) {
        if (ctl.operand_count == CTL_OPERANDS_MAX)
            return ctl_usage(&ctl, "too many operands; at most %d", CTL_OPERANDS_MAX);
        ctl.operands[ctl.operand_count++] = argv[optind];
    }
    if (choose_way(&ctl) != CTL_OK)
        return CTL_USAGE;
    code = ctl_dispatch(&ctl, by_option ? NULL : given);
    ctl_remote_destroy(ctl.remote);
    if (fflush(stdout) == 0 && ferror(stdout) == 0)
        return code;
    (void)fputs("coordctl: not all could be written to standard output: its disk is full, or its reader has ended\n",
                stderr);
    if (code == CTL_OK)
        (void)fputs("coordctl: the command itself was carried out\n", stderr);
    return code != CTL_OK ? code : CTL_FAILED;
}
