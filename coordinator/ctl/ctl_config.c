#include "ctl/ctl.h"

#include "base/text.h"
#include "io/yaml.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 200u
#define APPLY_MS_DEFAULT 60000 /* the node tries the servers that are new in the file, 50 a second */
#define FIRST_ENTRY_LOOKS 50u

static void print_changes(const struct ctl *ctl, const struct json_t *changes)
{
    for (size_t i = 0; i < json_item_count(changes); i++) {
        const struct json_t *change = json_item(changes, i);
        const char *path = ctl_word(change, "path");
        const char *old = json_look_text(change, "old"), *new = json_look_text(change, "new");

        if (old == NULL)
            ctl_print(ctl, "%s+ %s: %s%s\n", ctl_color_on(ctl, CTL_GREEN), path, ctl_word(change, "new"),
                      ctl_color_off(ctl));
        else if (new == NULL)
            ctl_print(ctl, "%s- %s: %s%s\n", ctl_color_on(ctl, CTL_RED), path, old, ctl_color_off(ctl));
        else
            ctl_print(ctl, "%s~ %s: %s -> %s%s\n", ctl_color_on(ctl, CTL_YELLOW), path, old, new, ctl_color_off(ctl));
    }
}

static void print_answer(const struct ctl *ctl, const struct json_t *answer)
{
    const struct json_t *changes = json_look(answer, "changes");
    const char *refused = json_look_text(answer, "refused");
    int64_t version = json_look_int(answer, "version", 0);
    size_t count = json_item_count(changes);

    print_changes(ctl, changes);
    if (count == 0)
        ctl_print(ctl, "no difference to version %" PRId64 "\n", version);
    else if (json_look_bool(answer, "applied"))
        ctl_print(ctl, "applied as version %" PRId64 ": %zu change%s\n", version, count, count == 1 ? "" : "s");
    else
        ctl_print(ctl, "%zu change%s to version %" PRId64 "; nothing was applied\n", count, count == 1 ? "" : "s",
                  version);
    if (refused != NULL)
        ctl_print(ctl, "%san apply would be refused now: %s%s\n", ctl_color_on(ctl, CTL_RED), refused,
                  ctl_color_off(ctl));
}

/* An apply may come right after a new cluster's start. The sites are known only once the first leader has written its first entry. */
static void await_first_entry(const struct ctl *ctl)
{
    for (unsigned looks = 0; looks < FIRST_ENTRY_LOOKS; looks++) {
        struct json_t *status = ctl_try_get(ctl, "/v1/status");
        bool there = status == NULL || json_item_count(json_look(json_look(status, "cluster"), "nodes")) > 0;

        json_free(status);
        if (there)
            return;
        if (looks == 0)
            (void)fprintf(ctl->err, "coordctl: waits up to %u s for the nodes to elect their first leader\n",
                          FIRST_ENTRY_LOOKS * LOOK_MS / 1000);
        (void)usleep(LOOK_MS * 1000);
    }
}

/* JSON carries only UTF-8: the node would get a '?' in place of any other byte, and apply that. */
static int check_utf8(const struct ctl *ctl, const char *name, const char *text)
{
    unsigned line = 1;

    for (size_t left = strlen(text), length; left > 0; left -= length, text += length) {
        length = text_character_bytes(text, left);
        if (length == 0)
            return ctl_fail(ctl, STATUS_INVALID, NULL, "%s:%u: byte 0x%02x is no UTF-8 text", name, line,
                            (unsigned char)*text);
        line += *text == '\n';
    }
    return CTL_OK;
}

/* A pipeline takes the exit code of a dry run for that of the apply. */
static int try_apply(const struct ctl *ctl, const char *target, struct json_t *body)
{
    int exit_code = CTL_OK;
    struct json_t *answer = ctl_call(ctl, target, body, &exit_code);

    if (answer == NULL)
        return exit_code;
    ctl_print_answer(ctl, answer, print_answer);
    exit_code = json_look_text(answer, "refused") != NULL ? CTL_FAILED : CTL_OK;
    json_free(answer);
    return exit_code;
}

int ctl_apply(const struct ctl *ctl)
{
    const char *command = ctl->command;
    bool dry_run = ctl->dry_run || strcmp(command, "diff") == 0;
    const char *target = dry_run ? "/v1/config/apply?dry_run=1" : "/v1/config/apply";
    const char *file = ctl->file != NULL ? ctl->file : ctl->operands[0], *name;
    struct ctl patient = *ctl;
    struct json_t *body;
    char *yaml, *end;
    int exit_code = CTL_OK;

    if (ctl->operand_count + (ctl->file != NULL ? 1 : 0) != 1)
        return ctl_usage(ctl, "%s: name one file: coordctl %s -f FILE", command, command);
    yaml = ctl_read_file(ctl, file, YAML_BYTES_MAX, &exit_code);
    if (yaml == NULL)
        return exit_code;
    name = strcmp(file, "-") == 0 ? "standard input" : file;
    exit_code = check_utf8(ctl, name, yaml);
    if (exit_code != CTL_OK) {
        free(yaml);
        return exit_code;
    }
    body = json_make_object();
    json_put_text(body, "yaml", yaml);
    free(yaml);
    json_put_text(body, "file", name);
    if (ctl->base != NULL) {
        json_put_int(body, "base_version", strtoll(ctl->base, &end, 10));
        if (*end != '\0' || ctl->base[0] == '\0') {
            json_free(body);
            return ctl_usage(ctl, "%s: --base: expected a version, got '%s'", command, ctl->base);
        }
    }
    if (ctl->force != NULL)
        json_put_text(body, "force", ctl->force);
    await_first_entry(ctl);
    patient.timeout_ms = ctl->timeout_ms > 0 ? ctl->timeout_ms : APPLY_MS_DEFAULT;
    if (ctl->dry_run)
        exit_code = try_apply(&patient, target, body);
    else if (ctl->base != NULL) /* sent a second time, it would conflict with itself */
        exit_code = ctl_show(&patient, target, body, print_answer);
    else
        exit_code = ctl_show_until_known(&patient, target, body, print_answer);
    return exit_code == CTL_OK && !dry_run ? ctl_await_shadow(ctl) : exit_code;
}

static void print_file(const struct ctl *ctl, const struct json_t *answer)
{
    ctl_print(ctl, "# version %" PRId64 "\n%s", json_look_int(answer, "version", 0), ctl_word_or(answer, "yaml", ""));
}

int ctl_config_show(const struct ctl *ctl)
{
    return ctl_show(ctl, "/v1/config", NULL, print_file);
}
