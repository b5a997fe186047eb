#include "action/fence_program.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "io/clock.h"
#include "io/log.h"

#define MACHINE_MIN_BYTES 16           /* an outlet's number or a short host name may exist twice */
#define MACHINE_UNREAD ((machine_id)1) /* the agent has tried to name its machine, and failed */

static const char *file_name(const struct allowed_program *program)
{
    const char *slash = strrchr(program->run[0], '/');

    return slash != NULL ? slash + 1 : program->run[0];
}

struct child *fence_program_ask(uv_loop_t *loop, const struct child_config *config,
                                const struct allowed_program *program, const char *order, uint32_t deadline_ms,
                                child_cb done, void *ctx)
{
    const char *argv[ALLOWED_WORDS_MAX + 3] = { NULL }, *env[ALLOWED_WORDS_MAX + 1] = { NULL };
    char input[(ALLOWED_WORDS_MAX + 1) * ALLOWED_WORD_MAX_BYTES];
    /* A helper that outlived its agent could switch the machine off after an abort, or when it is the primary again. */
    const struct child_request request = { .argv = argv,
                                           .stdin_text = input,
                                           .env = env,
                                           .t0_us = clock_now_us(),
                                           .deadline_ms = deadline_ms,
                                           .leaves_nothing = true };

    for (unsigned i = 0; i < program->word_count; i++)
        argv[i] = program->run[i];
    if (program->option_count == 0 || strncmp(file_name(program), "fence_", 6) != 0) {
        argv[program->word_count] = "-o";
        argv[program->word_count + 1] = order;
    }
    text_set(input, sizeof input, "action=%s\n", order);
    for (unsigned i = 0; i < program->option_count; i++)
        text_add(input, sizeof input, "%s\n", program->options[i]);
    for (unsigned i = 0; i < program->variable_count; i++)
        env[i] = program->environment[i];
    return child_begin(loop, config, &request, done, ctx);
}

enum power fence_program_reads(const struct child_result *result)
{
    if (result->exit_code == 2 && strstr(result->output, "Status: OFF") != NULL)
        return POWER_OFF;
    return result->exit_code == 0 && strstr(result->output, "Status: ON") != NULL ? POWER_ON : POWER_UNKNOWN;
}

/* The library of the fence agents prints the whole command that it could not start, with the password from a password_script. */
static void cut_arguments(char *errors, const char *words)
{
    char *at = strstr(errors, words);

    if (at == NULL)
        return;
    at += strlen(words);
    at[strcspn(at, " ")] = '\0';
}

void fence_program_said(const struct allowed_program *program, const struct child_result *result, char *out,
                        size_t capacity_bytes)
{
    char errors[CHILD_OUTPUT_MAX + 1];

    /* The services file can name any listed program as an agent, and must not get at its output that way. */
    if (!program->show_output && program->option_count == 0 && strncmp(file_name(program), "fence_", 6) != 0) {
        text_set(out, capacity_bytes, "%s",
                 result->output[0] != '\0' || result->errors[0] != '\0' ? "its output is hidden without show_output"
                                                                        : "");
        return;
    }
    text_set(errors, sizeof errors, "%s", result->errors);
    for (unsigned i = 0; i < program->option_count; i++) {
        const char *option = program->options[i], *value = strchr(option, '=') + 1;

        for (const char *at = strstr(result->errors, option); at != NULL; at = strstr(at + 1, option))
            memset(errors + (at - result->errors) + (value - option), '*', strlen(value));
    }
    cut_arguments(errors, "Unable to run ");      /* fencing.py */
    cut_arguments(errors, "Cannot run command "); /* fencing_snmp.py */
    child_last_words(&(struct child_result){ .output = result->output, .errors = errors }, out, capacity_bytes);
}

/* FNV-1a of the line, in lower case. A line with spaces is a placeholder, such as "To Be Filled By O.E.M.". */
static machine_id machine_named(const char *line)
{
    size_t length = strcspn(line, "\r\n");
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < length; i++)
        hash = (hash ^ (uint64_t)tolower((unsigned char)line[i])) * UINT64_C(0x100000001b3);
    return length >= MACHINE_MIN_BYTES && memchr(line, ' ', length) == NULL ? hash : 0;
}

machine_id fence_program_machine(const struct child_result *result)
{
    const char *said = strstr(result->output, "Machine:");
    machine_id named;

    if (said == NULL)
        return 0;
    said += strlen("Machine:");
    named = machine_named(said + strspn(said, " "));
    return named != 0 ? named : MACHINE_UNREAD;
}

const char *fence_program_astray(machine_id named, machine_id reported)
{
    if (named == MACHINE_UNREAD)
        return "prints `Machine:` without an id of 16 characters or more";
    if (named == 0 || named == reported)
        return NULL;
    if (reported != 0)
        return "points at another machine than the primary's machine_id";
    /* The agent looked the machine up, for example a pod by its name, and may have found the primary's successor. */
    return "names a machine, and the primary's node has no machine_id, or has not reported it yet";
}

machine_id fence_program_own_machine(const char *path)
{
    FILE *file = fopen(path, "re");
    char line[ALLOWED_WORD_MAX_BYTES];
    machine_id machine = file != NULL && fgets(line, sizeof line, file) != NULL ? machine_named(line) : 0;

    if (file != NULL)
        (void)fclose(file);
    if (machine == 0 && path[0] != '\0')
        log_event(LOG_LEVEL_WARNING, "machine_unknown", "path=%s fix=%s", path,
                  "let coordd read an id of 16 characters or more there, and restart it; until then no agent that "
                  "names a machine switches this one off");
    return machine;
}

bool fence_program_of(const struct site_config *site, const char *program)
{
    for (unsigned i = 0; i < site->switch_off_else_count; i++)
        if (strcmp(site->switch_off_else[i], program) == 0)
            return true;
    return strcmp(site->switch_off_program, program) == 0;
}

bool fence_programs_listed(const struct site_config *site, const struct allowed *allowed, struct allowed_lack *lack)
{
    for (unsigned i = 0; i < site->switch_off_else_count; i++)
        if (allowed_program(allowed, site->switch_off_else[i], lack) == NULL)
            return false;
    return site->switch_off_program[0] == '\0' || allowed_program(allowed, site->switch_off_program, lack) != NULL;
}

#define AGENTS_MAX (SITES_MAX * (1 + SWITCH_OFF_ELSE_MAX))

/* An agent that this host runs for a service. */
struct agent {
    site_id site; /* whose machine it ends */
    bool outlet;  /* it stands in switch_off_else */
    const struct allowed_program *program;
};

static bool words_equal(const char (*a)[ALLOWED_WORD_MAX_BYTES], unsigned a_count,
                        const char (*b)[ALLOWED_WORD_MAX_BYTES], unsigned b_count)
{
    for (unsigned i = 0; a_count == b_count && i < a_count; i++)
        if (!text_equal(a[i], b[i]))
            return false;
    return a_count == b_count;
}

/* These are all that fence_program_ask() tells an agent. */
static bool same_device(const struct allowed_program *a, const struct allowed_program *b)
{
    return words_equal(a->run, a->word_count, b->run, b->word_count) &&
           words_equal(a->options, a->option_count, b->options, b->option_count) &&
           words_equal(a->environment, a->variable_count, b->environment, b->variable_count);
}

/* Returns how many. An agent that the host does not list has no `program`. */
static unsigned agents_of(const struct service_config *service, site_id own, const struct allowed *allowed,
                          struct agent *out)
{
    struct allowed_lack ignored;
    unsigned count = 0;

    for (const struct site_config *at = service->sites; at < service->sites + service->site_count; at++) {
        const char *first = at->site == own ? at->watchdog_program : at->switch_off_program;

        if (first[0] != '\0')
            out[count++] = (struct agent){ at->site, false, allowed_program(allowed, first, &ignored) };
        for (unsigned i = 0; at->site != own && i < at->switch_off_else_count; i++)
            out[count++] = (struct agent){ at->site, true, allowed_program(allowed, at->switch_off_else[i], &ignored) };
    }
    return count;
}

/* A site's first level may well be one of its outlets. */
static bool are_twins(const struct agent *a, const struct agent *b)
{
    return a != b && a->program != NULL && b->program != NULL && (a->site != b->site || (a->outlet && b->outlet)) &&
           same_device(a->program, b->program);
}

const char *fence_program_twin(const struct service_config *service, site_id own, const struct allowed *allowed,
                               const struct allowed_program *program)
{
    struct agent agents[AGENTS_MAX];
    const struct agent *end = agents + agents_of(service, own, allowed, agents);

    for (const struct agent *a = agents; a < end; a++)
        for (const struct agent *b = agents; a->program == program && b < end; b++)
            if (are_twins(a, b))
                return b->program->name;
    return NULL;
}

bool fence_programs_differ(const struct service_config *service, site_id own, const struct allowed *allowed,
                           struct allowed_lack *lack)
{
    struct agent agents[AGENTS_MAX];
    const struct agent *end = agents + agents_of(service, own, allowed, agents);

    for (const struct agent *a = agents; a < end; a++)
        for (const struct agent *b = a + 1; b < end; b++) {
            if (!are_twins(a, b))
                continue;
            text_set(lack->what, sizeof lack->what,
                     "agents %s and %s are the same command for two %s, so a failover cannot rely on them",
                     a->program->name, b->program->name, a->site == b->site ? "outlets" : "sites");
            text_set(lack->fix, sizeof lack->fix, "give each device its own agent in %s, and restart coordd",
                     allowed->file);
            return false;
        }
    return true;
}
