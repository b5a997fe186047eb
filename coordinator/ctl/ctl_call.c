#include "ctl/ctl.h"

#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/http_call.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATIENCE_US INT64_C(4000000) /* until a leader is there */
#define TRY_AGAIN_US 200000u

static enum status status_of(const struct json_t *answer)
{
    const char *word = json_look_text(answer, "status");

    for (int i = 0; word != NULL && i < STATUS_COUNT; i++)
        if (strcmp(status_word((enum status)i), word) == 0)
            return (enum status)i;
    return STATUS_FAILED;
}

static int exit_of(enum status status)
{
    if (status == STATUS_NO_LEADER || status == STATUS_UNREACHABLE)
        return CTL_UNREACHABLE;
    if (status == STATUS_TIMED_OUT || status == STATUS_UNKNOWN)
        return CTL_TIMED_OUT;
    return status == STATUS_OK ? CTL_OK : CTL_FAILED;
}

void ctl_print_json(const struct ctl *ctl, const struct json_t *value)
{
    char *text = json_print(value);

    text_clean(text, strlen(text), false); /* keys, unlike values, were not cleaned when the answer came */
    ctl_print(ctl, "%s\n", text);
    free(text);
}

static void say_line(const struct ctl *ctl, const char *lead, const char *text)
{
    (void)fputs(lead, ctl->err);
    ctl_print_clean(ctl->err, text);
    (void)fputs("\n", ctl->err);
}

/* If gates have refused, the message holds only the first gate's reason, so one line per gate is printed instead. */
static void say_refusal(const struct ctl *ctl, const struct json_t *body)
{
    const struct json_t *gates = json_look(body, "gates");
    const char *message = ctl_word_or(body, "message", "no reason was given");

    for (size_t i = 0; i < json_item_count(gates); i++)
        if (!json_look_bool(json_item(gates, i), "passed"))
            message = "nothing was done";
    say_line(ctl, ctl_format("coordctl: %s: ", ctl_word_or(body, "status", "failed")).text, message);
    for (size_t i = 0; i < json_item_count(gates); i++) {
        const struct json_t *gate = json_item(gates, i);

        if (!json_look_bool(gate, "passed"))
            (void)fprintf(ctl->err, "  gate %s says no: %s%s\n", ctl_word_or(gate, "gate", "?"),
                          ctl_word_or(gate, "reason", ""),
                          json_look_bool(gate, "override") ? "" : " (cannot be overridden)");
    }
    if (json_look_text(body, "fix") != NULL)
        say_line(ctl, "  way out: ", ctl_word(body, "fix"));
}

/* Prints an error body, which it takes; returns the exit code that belongs to it. */
static int say_error(const struct ctl *ctl, struct json_t *body)
{
    const char *message = json_look_text(body, "message");
    size_t count = json_item_count(json_look(body, "errors"));
    int exit_code = exit_of(status_of(body));

    if (ctl->json)
        ctl_print_json(ctl, body);
    else if (json_look(body, "errors") != NULL && message != NULL) /* already lines with file, place and caret */
        (void)fprintf(ctl->err, "%scoordctl: invalid: %zu mistake%s; nothing was changed\n", message, count,
                      count == 1 ? "" : "s");
    else
        say_refusal(ctl, body);
    json_free(body);
    return exit_code;
}

/* As a node would answer it. */
static struct json_t *error_body(enum status status, const char *fix, char *message)
{
    struct json_t *body = json_make_object();

    text_clean(message, strlen(message), false); /* it may quote a file or an answer */
    json_put_text(body, "status", status_word(status));
    json_put_text(body, "message", message);
    json_put_text(body, "fix", fix);
    return body;
}

int ctl_fail(const struct ctl *ctl, enum status status, const char *fix, const char *format, ...)
{
    char message[ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    text_set_list(message, sizeof message, format, args);
    va_end(args);
    return say_error(ctl, error_body(status, fix, message));
}

int ctl_usage(const struct ctl *ctl, const char *format, ...)
{
    va_list args;

    (void)fprintf(ctl->err, "coordctl: ");
    va_start(args, format);
    (void)vfprintf(ctl->err, format, args);
    va_end(args);
    (void)fprintf(ctl->err, "\n  way out: coordctl help%s%s\n", ctl->command != NULL ? " " : "",
                  ctl->command != NULL ? ctl->command : "");
    return CTL_USAGE;
}

int ctl_say_refusal(const struct ctl *ctl, const struct http_call_answer *answer)
{
    struct error err = ERROR_NONE;
    struct json_t *body = json_read(answer->body, answer->body_bytes, &err);

    json_clean(body, false);
    return body != NULL ? say_error(ctl, body) : ctl_fail(ctl, err.status, NULL, "%s", err.text);
}

struct json_t *ctl_try(const struct ctl *ctl, const char *target, const char *body, int *code, struct error *err)
{
    struct http_call_request request = { .method = body != NULL ? "POST" : "GET", .target = target, .body = body };
    struct http_call_answer answer;
    struct json_t *result = NULL;

    *code = 0;
    if (ctl_request(ctl, &request, &answer, err) == STATUS_OK) {
        *code = answer.code;
        result = json_read(answer.body, answer.body_bytes, err);
        if (result == NULL)
            (void)error_wrap(err, "%s answered %d", ctl_contact(ctl), answer.code);
        else /* only a file and its mistakes keep their line ends */
            json_clean(result, json_look(result, "yaml") != NULL || json_look(result, "errors") != NULL ||
                                   json_look(result, "configuration") != NULL);
    }
    http_call_answer_free(&answer);
    return result;
}

struct json_t *ctl_try_get(const struct ctl *ctl, const char *target)
{
    struct error err = ERROR_NONE;
    int code = 0;

    return ctl_try(ctl, target, NULL, &code, &err);
}

bool ctl_node_is_stale(const struct ctl *ctl)
{
    struct http_call_request request = { .method = "GET", .target = "/healthz" };
    struct http_call_answer answer = { .code = 0 };
    struct error err = ERROR_NONE;
    bool stale = ctl_request(ctl, &request, &answer, &err) == STATUS_OK && answer.code == 503;

    http_call_answer_free(&answer);
    if (stale)
        ctl_next_server(ctl);
    return stale;
}

static struct json_t *judge(const struct ctl *ctl, struct json_t *answer, int code, const struct error *err,
                            int *exit_code)
{
    *exit_code = CTL_OK;
    if (answer == NULL)
        *exit_code = ctl_fail(ctl, err->status, ctl_contact_fix(ctl, err->status), "%s", err->text);
    else if (code / 100 == 2)
        return answer;
    else
        *exit_code = say_error(ctl, answer);
    return NULL;
}

/* Repeats the request while there is no leader: nothing was done then, and an election or a node's start takes only a moment. `text` NULL: no body. */
static struct json_t *try_led(const struct ctl *ctl, const char *target, const char *text, int64_t until_us, int *code,
                              struct error *err)
{
    for (bool said = ctl->json;; said = true) {
        struct json_t *answer = ctl_try(ctl, target, text, code, err);

        if (answer == NULL || status_of(answer) != STATUS_NO_LEADER || clock_now_us() >= until_us)
            return answer;
        if (!said)
            (void)fprintf(ctl->err, "coordctl: %s\n  asks again for up to %d s\n", ctl_word(answer, "message"),
                          (int)(PATIENCE_US / 1000000));
        json_free(answer);
        (void)usleep(TRY_AGAIN_US);
    }
}

struct json_t *ctl_call(const struct ctl *ctl, const char *target, struct json_t *body, int *exit_code)
{
    char *text = body != NULL ? json_print(body) : NULL;
    struct error err = ERROR_NONE;
    int code = 0;
    struct json_t *answer = try_led(ctl, target, text, clock_now_us() + PATIENCE_US, &code, &err);

    json_free(body);
    free(text);
    return judge(ctl, answer, code, &err, exit_code);
}

/* A second try that did nothing does not undo the first one, so the first answer stays the outcome. */
static void note_second_try(struct json_t *first, const char *second)
{
    struct ctl_text both =
        ctl_format("%s. A second try failed: %s", ctl_word_or(first, "message", "no answer came"), second);

    json_put_text(first, "message", both.text);
}

static struct json_t *call_until_known(const struct ctl *ctl, const char *target, struct json_t *body, int *exit_code)
{
    int64_t until_us = clock_now_us() + PATIENCE_US;
    char *text = json_print(body);
    struct json_t *answer, *open = NULL; /* the first answer with an unknown outcome */
    struct error err = ERROR_NONE;
    int code = 0;
    bool refused = false;

    json_free(body);
    for (;;) {
        enum status status;

        err = ERROR_NONE;
        answer = try_led(ctl, target, text, until_us, &code, &err);
        status = answer != NULL ? status_of(answer) : err.status;
        if (open != NULL && status == STATUS_REFUSED && !refused) {
            refused = true; /* the refusal may come from its own first try: ask once more */
            json_free(answer);
            continue;
        }
        if (status != STATUS_UNKNOWN && (open == NULL || exit_of(status) != CTL_UNREACHABLE))
            break;
        if (open == NULL) {
            (void)fprintf(ctl->err, "coordctl: the %s was lost before it answered; the command is sent again\n",
                          answer != NULL ? "leader" : "node");
            open = answer != NULL ? answer : error_body(status, ctl_contact_fix(ctl, status), err.text);
            until_us = clock_now_us() + PATIENCE_US; /* the first try may have used it up */
        } else {
            json_free(answer);
        }
        answer = open;
        if (clock_now_us() >= until_us)
            break;
        (void)usleep(TRY_AGAIN_US);
    }
    if (open != NULL && answer != open && (answer == NULL || code / 100 != 2)) {
        note_second_try(open, answer != NULL ? ctl_word(answer, "message") : err.text);
        json_free(answer);
        answer = open;
        code = 0;
    }
    if (answer != open)
        json_free(open);
    free(text);
    return judge(ctl, answer, code, &err, exit_code);
}

void ctl_print_answer(const struct ctl *ctl, const struct json_t *answer, ctl_printer print)
{
    if (ctl->json)
        ctl_print_json(ctl, answer);
    else
        print(ctl, answer);
}

static int show(const struct ctl *ctl, struct json_t *answer, const int *exit_code, ctl_printer print)
{
    if (answer != NULL)
        ctl_print_answer(ctl, answer, print);
    json_free(answer);
    return *exit_code;
}

int ctl_show(const struct ctl *ctl, const char *target, struct json_t *body, ctl_printer print)
{
    int exit_code;

    return show(ctl, ctl_call(ctl, target, body, &exit_code), &exit_code, print);
}

int ctl_show_until_known(const struct ctl *ctl, const char *target, struct json_t *body, ctl_printer print)
{
    int exit_code;

    return show(ctl, call_until_known(ctl, target, body, &exit_code), &exit_code, print);
}

struct json_t *ctl_body(const struct ctl *ctl)
{
    struct json_t *body = json_make_object(), *force;
    char words[256], *rest = words, *word;

    if (ctl->reason != NULL)
        json_put_text(body, "reason", ctl->reason);
    if (ctl->site != NULL)
        json_put_text(body, "site", ctl->site);
    if (ctl->dry_run)
        json_put_bool(body, "dry_run", true);
    if (ctl->force == NULL)
        return body;
    force = json_make_array();
    text_set(words, sizeof words, "%s", ctl->force);
    while ((word = strsep(&rest, ",")) != NULL)
        if (word[0] != '\0')
            json_append_text(force, word);
    json_put(body, "force", force);
    json_put_text(body, "confirm",
                  ctl->confirm != NULL ? ctl->confirm : ctl->service); /* else it was typed at the terminal */
    return body;
}

int ctl_choose_service(struct ctl *ctl)
{
    int exit_code = CTL_OK;
    struct json_t *status = ctl->service == NULL ? ctl_call(ctl, "/v1/status", NULL, &exit_code) : NULL;
    const struct json_t *services = json_look(status, "services");
    char names[200] = "";

    for (size_t i = 0; i < json_item_count(services); i++)
        text_add(names, sizeof names, "%s%s", i > 0 ? ", " : "", ctl_word(json_item(services, i), "name"));
    if (status != NULL && json_item_count(services) == 0)
        exit_code = ctl_fail(ctl, STATUS_NOT_FOUND, "coordctl apply -f services.yaml", "no service is configured");
    else if (json_item_count(services) > 1)
        exit_code = ctl_usage(ctl, "%s: which service? There are %s", ctl->command, names);
    json_free(status);
    if (exit_code != CTL_OK)
        return exit_code;
    text_set(ctl->chosen, sizeof ctl->chosen, "%s", ctl->service != NULL ? ctl->service : names);
    ctl->service = ctl->chosen;
    if (!http_encode(ctl->chosen, ctl->chosen_encoded, sizeof ctl->chosen_encoded) || ctl->chosen[0] == '\0')
        return ctl_usage(ctl, "%s: '%s' is no service's name", ctl->command, ctl->chosen);
    return CTL_OK;
}

struct ctl_text ctl_service_path(const struct ctl *ctl, const char *rest)
{
    return ctl_format("/v1/services/%s%s", ctl->chosen_encoded, rest);
}

char *ctl_read_file(const struct ctl *ctl, const char *path, size_t max_bytes, int *exit_code)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    char *bytes = memory_uninitialized(max_bytes + 1);
    size_t length = 0;
    char too_long[40];
    const char *why = NULL;

    text_set(too_long, sizeof too_long, "it has more than %zu KiB", max_bytes / 1024);
    if (file == NULL) {
        why = strerror(errno);
    } else {
        length = fread(bytes, 1, max_bytes + 1, file);
        if (ferror(file) != 0)
            why = strerror(errno);
        else if (length > max_bytes)
            why = too_long;
        else if (memchr(bytes, '\0', length) != NULL)
            why = "it is no text: it holds a NUL";
        if (file != stdin)
            (void)fclose(file);
    }
    if (why != NULL) {
        *exit_code = ctl_fail(ctl, STATUS_INVALID, NULL, "%s: cannot be read: %s", path, why);
        free(bytes);
        return NULL;
    }
    bytes[length] = '\0';
    return bytes;
}
