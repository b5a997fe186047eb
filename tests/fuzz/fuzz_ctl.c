/* coordctl against a node that lies. The answers are those of the real API, with a few values replaced. A command prints something or says what is wrong, and
 * ends with one of its exit codes. The input is CTL_HEAD_BYTES that choose the command and the lies, and then the log that makes the node's state. */
#include <inttypes.h>

#include "base/text.h"
#include "ctl/ctl.h"
#include "io/http_call.h"
#include "tests/fuzz/api_rig.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/states.h"

#define LIES 4
#define SHELL_WORD "$(lie)"
#define PUBLIC "a1=a.example.org:7443,b1=b.example.org,c1=8.8.8.8"
#define CALLS_MAX 12 /* a command that follows an operation would ask for ever */

static const char services[] =
    "services:\n"
    "  - name: app\n"
    "    mode: auto\n"
    "    primary: site-a\n"
    "    sites:\n"
    "      - { site: site-a, postgres: { host: 127.10.1.1 }, address: 192.0.2.10 }\n"
    "      - { site: site-b, postgres: { host: 127.10.2.1 }, address: 198.51.100.10 }\n"
    "    takeover:\n"
    "      - { step: dns, action: route53, with: { zone: Z1, name: home.app.example.org } }\n"
    "      - { step: sets, action: route53_sets, with: { zone: Z1, name: lb.example.org } }\n";
static char services_path[64];

struct lie {
    uint8_t call, how;
    uint8_t place[2];
};

static struct state state;
static struct lie lies[LIES];
_Static_assert(CTL_HEAD_BYTES == 2 + sizeof lies, "a command, its options, and the lies");
static unsigned call_count;
static int64_t now_us = 1;

int64_t __wrap_clock_now_us(void);
int64_t __wrap_clock_now_us(void)
{
    return now_us;
}

int __wrap_usleep(useconds_t span_us);
int __wrap_usleep(useconds_t span_us)
{
    now_us += 20 * (int64_t)span_us;
    return 0;
}

/* Behind a key's colon, or at the start of a list that has items. */
static bool takes_a_value(const char *at)
{
    return (at[0] == '"' && at[1] == ':') || (at[0] == ':' && at[1] == '[' && at[2] != ']');
}

/* The value becomes a list's first item, or that of a key. The key's own value moves to a key that nobody reads, so the answer stays JSON. */
static void put_value(struct http_call_answer *answer, unsigned place, const char *value, unsigned lie_number)
{
    unsigned count = 0;
    const char *at;
    char *body, spare[16] = "";
    int length;

    for (at = answer->body; *at != '\0'; at++)
        count += takes_a_value(at);
    if (count == 0)
        return;
    place %= count;
    for (at = answer->body; !takes_a_value(at) || place-- > 0; at++)
        continue;
    if (at[0] == '"')
        text_set(spare, sizeof spare, "\"~%u\":", lie_number);
    length = asprintf(&body, "%.*s%s,%s%s", (int)(at + 2 - answer->body), answer->body, value, spare, at + 2);
    ASSERT(length > 0);
    free(answer->body);
    answer->body = body;
    answer->body_bytes = (size_t)length;
}

static void tell(struct http_call_answer *answer, const struct lie *lie)
{
    static const int codes[] = { 200, 202, 400, 404, 409, 503, 504 };
    static char long_text[3000];
    static const char *const values[] = { "null",
                                          "true",
                                          "false",
                                          "0",
                                          "-1",
                                          "7",
                                          "9223372036854775807",
                                          "-9223372036854775808",
                                          "1e308",
                                          "\"\"",
                                          "\"%s%n" SHELL_WORD "\"",
                                          "\"\\u001b[2J\\r\\u009b\\u007f\"",
                                          "[]",
                                          "[null,{},[]]",
                                          "{}",
                                          long_text };
    const unsigned count = sizeof values / sizeof values[0], how = lie->how % (count + 2);
    unsigned place = lie->place[0] | (unsigned)lie->place[1] << 8;

    text_set(long_text, sizeof long_text, "\"%0*d\"", (int)sizeof long_text - 3, 0);
    if (how < count) {
        put_value(answer, place, values[how], (unsigned)(lie - lies));
    } else if (how == count) {
        answer->code = codes[place % (sizeof codes / sizeof codes[0])];
    } else {
        answer->body_bytes = place % (answer->body_bytes + 1);
        answer->body[answer->body_bytes] = '\0';
    }
}

enum status __wrap_http_call(const struct http_call_request *request, struct http_call_answer *answer,
                             struct error *err);
enum status __wrap_http_call(const struct http_call_request *request, struct http_call_answer *answer,
                             struct error *err)
{
    const char *body = request->body != NULL ? request->body : "";
    char line[1024];

    *answer = (struct http_call_answer){ 0 };
    if (++call_count > CALLS_MAX)
        return error_set(err, STATUS_UNREACHABLE, "the node has ended");
    text_set(line, sizeof line, "%s %s", request->method, request->target);
    api_rig_ask(line, (const uint8_t *)body, strlen(body), answer);
    for (const struct lie *lie = lies; lie < lies + LIES; lie++)
        if (lie->call % 8 == call_count)
            tell(answer, lie);
    if (request->on_data != NULL && answer->code == 200)
        (void)request->on_data(request->ctx, answer->body, answer->body_bytes);
    return STATUS_OK;
}

/* Whatever a node says, a terminal only shows it. The colors are coordctl's own: no lie has one. */
static void assert_clean(const char *text, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        unsigned char at = (unsigned char)text[i];
        bool color = at == '\033' && text[i + 1] == '[' && text[i + 2 + strspn(text + i + 2, "0123")] == 'm';

        ASSERT(at >= 0x20 || at == '\n' || at == '\t' || color);
        ASSERT(at != 0x7f);
        ASSERT(at != 0xc2 || i + 1 == length || (unsigned char)text[i + 1] >= 0xa0);
    }
}

/* `ID` stands for the service's last operation. */
static const struct line {
    const char *words[3];
    const char *format, *mode, *address, *site, *reason;
} lines[] = {
    { .words = { "status" } },
    { .words = { "why" } },
    { .words = { "plan" } },
    { .words = { "promote", "site-b" }, .reason = "a test" },
    { .words = { "switchover", "site-b" } },
    { .words = { "failback" } },
    { .words = { "takeover" } },
    { .words = { "run", "drill-check" } },
    { .words = { "rejoin", "site-b" } },
    { .words = { "apply", services_path } },
    { .words = { "diff", services_path } },
    { .words = { "config", "show" } },
    { .words = { "dns", "plan" }, .format = "aws", .address = PUBLIC },
    { .words = { "dns", "plan" }, .format = "terraform", .address = PUBLIC },
    { .words = { "events" } },
    { .words = { "incidents" } },
    { .words = { "report", "ID" } },
    { .words = { "report", "ID" }, .format = "html" },
    { .words = { "drill", "check" } },
    { .words = { "drill", "start" }, .mode = "check" },
    { .words = { "drill", "start" }, .mode = "isolated" },
    { .words = { "drill", "start" }, .mode = "switchover" },
    { .words = { "drill", "schedule" } },
    { .words = { "drill", "status" } },
    { .words = { "drill", "stop" } },
    { .words = { "arm" } },
    { .words = { "pause" }, .reason = "a test" },
    { .words = { "resume" } },
    { .words = { "approve", "ID" } },
    { .words = { "abort", "ID" } },
    { .words = { "skip", "ID", "health" }, .reason = "a test" },
    { .words = { "members", "list" } },
    { .words = { "members", "add", "d1" }, .address = "192.0.2.4:7400", .site = "site-d" },
    { .words = { "members", "remove", "c1" }, .reason = "a test" },
    { .words = { "members", "transfer" } },
};
_Static_assert(sizeof lines / sizeof lines[0] == CTL_LINES, "seeds.c makes an input for each");

static void type(const struct line *line, uint8_t options)
{
    static struct ctl ctl;
    size_t out_bytes = 0, err_bytes = 0;
    char *out = NULL, *said = NULL, id[24];
    int result;

    ctl = (struct ctl){ .socket_path = "/x",
                        .command = line->words[0],
                        .format = line->format,
                        .mode = line->mode,
                        .address = line->address,
                        .site = line->site,
                        .reason = line->reason,
                        .confirm = "app",
                        .timeout_ms = 10000,
                        .json = (options & 1) != 0,
                        .terminal = (options & 2) != 0,
                        .color = (options & 2) != 0,
                        .follow = (options & 4) != 0,
                        .no_wait = (options & 8) != 0,
                        .dry_run = (options & 16) != 0,
                        .mermaid = (options & 32) != 0,
                        .force = (options & 64) != 0 ? "gap" : NULL,
                        .service = (options & 128) != 0 ? "app" : NULL,
                        .out = open_memstream(&out, &out_bytes),
                        .err = open_memstream(&said, &err_bytes) };
    ASSERT(ctl.out != NULL && ctl.err != NULL);
    text_set(id, sizeof id, "%" PRIu64, state.services[0].operation.id);
    for (size_t i = 1; i < 3 && line->words[i] != NULL; i++)
        ctl.operands[ctl.operand_count++] = strcmp(line->words[i], "ID") == 0 ? id : line->words[i];
    call_count = 0;
    result = ctl_dispatch(&ctl, NULL);
    ASSERT(result >= CTL_OK && result <= CTL_TIMED_OUT);
    ASSERT(fclose(ctl.out) == 0 && fclose(ctl.err) == 0);
    ASSERT(result == CTL_OK || out_bytes + err_bytes > 0);
    if (result == CTL_OK && strcmp(line->words[0], "dns") == 0) /* it has printed a script, which a person runs */
        ASSERT(strstr(out, SHELL_WORD) == NULL);
    ASSERT(strstr(out, "(null)") == NULL && strstr(said, "(null)") == NULL);
    assert_clean(out, out_bytes);
    assert_clean(said, err_bytes);
    free(out);
    free(said);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    (void)fuzz_file((const uint8_t *)services, strlen(services), services_path); /* open until the end */
    api_rig_open(&state);
    return 0;
}

/* fuzz_fsm changes the logs. */
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    (void)size_max;
    if (size < CTL_HEAD_BYTES)
        return size;
    if (seed % 8 < 2) {
        data[seed % 8] = (uint8_t)(seed >> 8);
    } else { /* mostly in one of the first answers */
        const struct lie lie = { .call = (uint8_t)(1 + (seed >> 3) % (seed % 8)),
                                 .how = (uint8_t)(seed >> 8),
                                 .place = { (uint8_t)(seed >> 16), (uint8_t)(seed >> 24) } };

        memcpy(data + 2 + (seed >> 6) % LIES * sizeof lie, &lie, sizeof lie);
    }
    return size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct line *line;

    if (size < CTL_HEAD_BYTES)
        return 0;
    line = &lines[data[0] % CTL_LINES];
    (void)states_replay(&state, data + CTL_HEAD_BYTES, size - CTL_HEAD_BYTES);
    if (!api_rig_has_its_nodes())
        return 0;
    memset(lies, 0, sizeof lies);
    if (strcmp(line->words[0], "dns") == 0) /* no log has a step of Route 53 */
        type(&(struct line){ .words = { "apply", services_path } }, 0);
    memcpy(lies, data + 2, sizeof lies);
    type(line, data[1]);
    return 0;
}
