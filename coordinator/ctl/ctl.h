/* coordctl sends a request and prints the node's answer; it decides nothing. This header holds what the commands share. Each command is one function that
 * returns the exit code. */
#ifndef COORD_CTL_CTL_H
#define COORD_CTL_CTL_H

#include "base/limits.h"
#include "base/status.h"
#include "io/json.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define CTL_EVERYWHERE "-S --server --pki --json --timeout" /* a script may put them before any command */
#define CTL_SOCKET_DEFAULT "/run/coord/coordd.sock"
#define CTL_TIMEOUT_MS_DEFAULT 15000
#define CTL_OPERANDS_MAX (NODES_MAX * 2 * SERVICES_MAX) /* the kept reports of every node */

enum ctl_exit {
    CTL_OK = 0,
    CTL_FAILED = 1,      /* refused, invalid or failed: the message says why */
    CTL_USAGE = 2,       /* the command line is wrong */
    CTL_UNREACHABLE = 3, /* no node, or no quorum behind it */
    CTL_TIMED_OUT = 4,   /* the command may have been carried out: check before you repeat it */
};

/* A text that is returned by value, so that a call can stand among the arguments of another: ctl_span(ms).text. That pointer is valid until the end of the
 * statement; to keep the text, keep the struct. What is longer is cut. */
struct ctl_text {
    char text[800];
};

struct ctl_remote;
struct http_call_request;
struct http_call_answer;

/* The parsed command line. Options may appear anywhere; ctl_dispatch refuses options that the command does not take. */
struct ctl {
    const char *command, *sub; /* its name, and its second word; NULL: none was typed */
    const char *socket_path;
    const char *server, *pki, *certificate, *authority, *key; /* how to reach nodes over the network */
    struct ctl_remote *remote;                                /* NULL: the socket */
    bool json;
    int64_t timeout_ms;                                              /* 0: not given */
    int64_t for_ms;                                                  /* of pause and drill; likewise */
    const char *service;                                             /* of -s, or the operand [SERVICE]; NULL: none */
    char chosen[NAME_MAX_BYTES], chosen_encoded[3 * NAME_MAX_BYTES]; /* set by ctl_choose_service; encoded for a path */
    const char *file;                                                /* of --file; behind -f it is an operand */
    const char *force;
    const char *reason;
    const char *confirm;
    const char *since, *lines; /* of events */
    const char *base;
    const char *format;                            /* of dns and report */
    const char *name, *id, *address, *role, *days; /* of pki */
    bool follow;         /* -f: follow events; before a file name it means nothing by itself */
    const char *site;    /* of members, run and drill */
    const char *runbook; /* of plan */
    const char *mode;    /* of drill */
    bool witness, no_vote, stay;
    bool watch, fenced, no_wait, dry_run, mermaid;
    const char *operands[CTL_OPERANDS_MAX]; /* behind the second word; their number fits the command */
    size_t operand_count;
    FILE *out, *err;
    bool terminal, color; /* out is one; and NO_COLOR is not set */
    bool interactive;     /* standard input and err are terminals */
};

/* ---- ctl_call.c: the request and the error that came of it ---- */

/* In all of these a request is a GET when `body` is NULL, else a POST. A JSON body is taken. */

/* Sends one request and prints nothing. *code gets the HTTP code (0: no answer), `err` the error. */
struct json_t *ctl_try(const struct ctl *ctl, const char *target, const char *body, int *code, struct error *err);
struct json_t *ctl_try_get(const struct ctl *ctl, const char *target); /* NULL: no answer came */
/* Whether the node says that it has no leader or is behind. Its answers then stand still, so the next request goes to the next server, if there is one. */
bool ctl_node_is_stale(const struct ctl *ctl);
/* Gives the answer of a 2xx. NULL: the failure was printed (on err, or as JSON on out), and *exit_code is set. */
struct json_t *ctl_call(const struct ctl *ctl, const char *target, struct json_t *body, int *exit_code);
/* Prints the answer, as one JSON line or through `print`. */
typedef void (*ctl_printer)(const struct ctl *ctl, const struct json_t *answer);
void ctl_print_answer(const struct ctl *ctl, const struct json_t *answer, ctl_printer print);
/* Sends the request, prints its answer in that way, and returns the exit code. */
int ctl_show(const struct ctl *ctl, const char *target, struct json_t *body, ctl_printer print);
/* Like ctl_show, for a POST that is safe to repeat: the POST is repeated while its outcome is unknown. */
int ctl_show_until_known(const struct ctl *ctl, const char *target, struct json_t *body, ctl_printer print);
/* Gives a request body with the options that were typed, out of --reason, --site, --dry-run and --force (with its confirmation). */
struct json_t *ctl_body(const struct ctl *ctl);
/* Says what went wrong and the way out, on err or as JSON on out; returns the exit code that belongs to `status`. */
int ctl_fail(const struct ctl *ctl, enum status status, const char *fix, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Prints an error body of the API; returns the exit code that belongs to it. */
int ctl_say_refusal(const struct ctl *ctl, const struct http_call_answer *answer);
/* A line about the command line itself; returns CTL_USAGE. */
int ctl_usage(const struct ctl *ctl, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints `value` as one JSON line on out. */
void ctl_print_json(const struct ctl *ctl, const struct json_t *value);
/* Reads a whole text file ("-" is standard input). Gives: free() it. NULL: the reason was printed, and *exit_code is set. */
char *ctl_read_file(const struct ctl *ctl, const char *path, size_t max_bytes, int *exit_code);

/* Sets `service`, when it was not given, to the only service that there is. Any exit code but OK: the reason was printed. */
int ctl_choose_service(struct ctl *ctl);
/* "/v1/services/app" + `rest`, for the chosen service. */
struct ctl_text ctl_service_path(const struct ctl *ctl, const char *rest);

/* ---- ctl_remote.c: the way to the node ---- */

/* For ctl->server, a list; reads no file yet. Copies. */
struct ctl_remote *ctl_remote_create(const struct ctl *ctl);
void ctl_remote_destroy(struct ctl_remote *remote);
/* http_call over the socket or to the first server that can be reached. timeout_ms 0: the command line's. Free the answer in any case. */
enum status ctl_request(const struct ctl *ctl, struct http_call_request *request, struct http_call_answer *answer,
                        struct error *err);
void ctl_next_server(const struct ctl *ctl); /* the next request begins there; only after a request that was answered */
/* What a person can do when there was no answer; NULL: nothing is known. */
const char *ctl_contact_fix(const struct ctl *ctl, enum status status);
const char *ctl_contact(const struct ctl *ctl); /* the socket or server that was asked last */

/* ---- ctl_table.c: texts, tables and colors ---- */

void ctl_print(const struct ctl *ctl, const char *format, ...) __attribute__((format(printf, 2, 3))); /* on `out` */
struct ctl_text ctl_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

#define CTL_COLUMNS_MAX 10
struct ctl_table; /* rows of text, printed aligned */
struct ctl_table *ctl_table_create(const char *const *headings, size_t column_count);
/* One row; NULL is "-". Copies. */
void ctl_table_row(struct ctl_table *table, const char *const *cells);
/* Prints with `indent` spaces in front and frees. The last column is not padded. */
void ctl_table_print(struct ctl_table *table, const struct ctl *ctl, int indent);

/* The text of that key; "-" when there is none. */
const char *ctl_word(const struct json_t *object, const char *key);
const char *ctl_word_or(const struct json_t *object, const char *key, const char *otherwise);
const char *ctl_item(const struct json_t *list, size_t index); /* likewise, of a list of texts */
/* Whether the text of that key is `word`. */
bool ctl_is(const struct json_t *object, const char *key, const char *word);
bool ctl_lists(const struct json_t *object, const char *key, const char *word); /* or one of its texts */
/* The first item of the list whose text of that key is `word`; NULL: none. */
const struct json_t *ctl_find(const struct json_t *list, const char *key, const char *word);
/* The number of that key as text; "0" when there is none. */
struct ctl_text ctl_digits(const struct json_t *object, const char *key);
/* The number at `key`, clamped so that adding a few such numbers cannot overflow, whatever a node sends. */
int64_t ctl_number(const struct json_t *object, const char *key, int64_t otherwise);

enum ctl_color { CTL_PLAIN, CTL_GREEN, CTL_YELLOW, CTL_RED, CTL_BOLD };
const char *ctl_color_on(const struct ctl *ctl, enum ctl_color color);
const char *ctl_color_off(const struct ctl *ctl);
struct ctl_text ctl_paint(const struct ctl *ctl, enum ctl_color color, const char *word);
/* ok/up/done green, warning/degraded yellow, critical/down/failed red. */
enum ctl_color ctl_color_of(const char *word);

/* Local time: "2026-03-01 12:00:00.123", or "12:00:00.123" without the day. */
struct ctl_text ctl_time(int64_t at_ms, bool with_day);
struct ctl_text ctl_utc(int64_t at_ms, bool with_day); /* the same in UTC */
/* "0.42 s", "12.3 s", "4 min 10 s". */
struct ctl_text ctl_span(int64_t ms);
/* Prints through text_clean(), for texts that are not from an answer; answers are cleaned when they arrive. */
void ctl_print_clean(FILE *out, const char *text);

/* ---- ctl_commands.c: the table of commands ---- */

/* Finds the command, checks its command line against the table, and runs it. `options`: those that were typed, as in "-s --json"; NULL: nothing is checked. */
int ctl_dispatch(struct ctl *ctl, char *options);
/* Prints what may follow these operands, one word a line, for the shells' completion (packaging/coordctl.bash). */
int ctl_complete(const struct ctl *ctl);

/* ---- the commands ---- */

int ctl_status(const struct ctl *ctl);
/* Prints what a person can do in place of each step that fails. */
void ctl_by_hand(const struct ctl *ctl, const struct json_t *operation);
int ctl_why(const struct ctl *ctl);
/* Prints whether a failover would start by itself: first each gate that blocks, then the others on one line. */
void ctl_gates(const struct ctl *ctl, const struct json_t *why);
bool ctl_gate_blocks(const struct json_t *gate);
int ctl_plan(const struct ctl *ctl);
int ctl_promote(const struct ctl *ctl);
/* Prints an operation's progress until it has ended. */
int ctl_follow(const struct ctl *ctl, int64_t operation);
/* Prints `what`, then asks at the terminal for the service's name. Any exit code but OK: something else was typed, or the service has moved or got a new operation
 * meanwhile, and that was printed. */
int ctl_confirm(const struct ctl *ctl, const char *what);
int ctl_switchover(const struct ctl *ctl); /* and failback */
int ctl_takeover(const struct ctl *ctl);
int ctl_run(const struct ctl *ctl);
int ctl_rejoin(const struct ctl *ctl);
int ctl_apply(const struct ctl *ctl); /* and diff */
int ctl_config_show(const struct ctl *ctl);
int ctl_config_check(const struct ctl *ctl);
int ctl_config_text(const struct ctl *ctl); /* sample and reference */
int ctl_iam_policy(const struct ctl *ctl);
int ctl_events(const struct ctl *ctl);
int ctl_incidents(const struct ctl *ctl);
int ctl_report(const struct ctl *ctl);
int ctl_report_verify(const struct ctl *ctl); /* needs no node */
int ctl_drill_check(const struct ctl *ctl);
int ctl_drill_start(const struct ctl *ctl);
int ctl_drill_schedule(const struct ctl *ctl);
int ctl_drill_status(const struct ctl *ctl);
int ctl_drill_stop(const struct ctl *ctl);
/* Prints where a drill stands, and what it waits for. */
void ctl_drill_say(const struct ctl *ctl, const struct json_t *drill);
/* Prints what `drill check` finds; `count` gets the number of findings. The exit code is not OK only when no node could be asked about the service. */
int ctl_drill_look(const struct ctl *ctl, size_t *count);
int ctl_members_list(const struct ctl *ctl);
int ctl_members_add(const struct ctl *ctl);
int ctl_members_change(const struct ctl *ctl); /* remove, promote, demote */
int ctl_members_transfer(const struct ctl *ctl);
int ctl_members_recover(const struct ctl *ctl);
/* Prints the answer's "warnings", one line each. */
void ctl_say_warnings(const struct ctl *ctl, const struct json_t *answer);
int ctl_dns(const struct ctl *ctl);
int ctl_service_action(const struct ctl *ctl);   /* the command's name is the action */
int ctl_operation_action(const struct ctl *ctl); /* likewise */
int ctl_pause(const struct ctl *ctl);            /* and resume */
/* Waits, as ctl_pause does, for the primary's node of each service that has just gone into mode shadow. */
int ctl_await_shadow(const struct ctl *ctl);
int ctl_pki_init(const struct ctl *ctl);
int ctl_pki_issue(const struct ctl *ctl); /* node, server, client */
int ctl_pki_show(const struct ctl *ctl);

#endif
