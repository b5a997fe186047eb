#include "tests/fuzz/api_rig.h"

#include "api/api_internal.h"
#include "core/admission.h"
#include "core/fsm.h"
#include "core/version.h"
#include "io/log.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_http.h"

static uv_loop_t loop;
static struct api *api;
static struct state *state;
static submitted_cb waiting;
static void *waiting_ctx;
static enum status waiting_status;
static struct outcome outcome;

static const struct state *hook_state(void *ctx)
{
    (void)ctx;
    return state;
}

static void hook_node(void *ctx, struct api_node *out)
{
    static const struct allowed nothing;

    (void)ctx;
    *out = (struct api_node){ .id = 3, .name = "c1", .site = "site-c", .role = "leader", .term = 7, .leader = 3 };
    out->allowed = &nothing;
}

static void hook_submit(void *ctx, const struct command *command, unsigned deadline_ms, submitted_cb done,
                        void *done_ctx)
{
    static uint8_t bytes[ENTRY_MAX_BYTES];
    static struct command decoded;
    struct error err = ERROR_NONE;
    size_t length = 0;

    (void)ctx;
    ASSERT(deadline_ms > 0 && waiting == NULL);
    waiting = done;
    waiting_ctx = done_ctx;
    waiting_status = command_encode(command, program_version, bytes, sizeof bytes, &length);
    ASSERT(waiting_status == STATUS_OK);
    ASSERT(admission_judge(state, &(struct admission){ .self = 3, .from = 1 }, &decoded, bytes, &length, sizeof bytes,
                           &err) == STATUS_OK);
    fsm_apply(state, state->applied_index + 1, &decoded, &outcome);
    if (state_check(state, &err) != STATUS_OK)
        check_failed(err.text, __FILE__, __LINE__);
}

static void hook_promises(void *ctx, service_id service, struct api_promises *out)
{
    (void)ctx;
    out->serving = serving_now(&state->services[service], &(struct serving_seen){ 0 }, 0);
}

static bool hook_place_known(void *ctx, service_id service)
{
    (void)ctx;
    return serving_place_known(&state->services[service], &(struct serving_seen){ 0 }, 0);
}

static bool hook_lag(void *ctx, service_id service, site_id site, struct prober_lag *out)
{
    (void)ctx;
    (void)service;
    (void)site;
    (void)out;
    return false;
}

static void hook_try_place(void *ctx, node_id by, const struct site_config *place, bool leads, api_tried done,
                           void *done_ctx)
{
    static const struct error standby = { .status = STATUS_REFUSED, .text = "server is in hot standby mode" };

    (void)by;
    (void)ctx;
    done(done_ctx, leads && place->site != 0 ? &standby : NULL);
}

static void answer_submission(void)
{
    submitted_cb done = waiting;

    waiting = NULL;
    if (done != NULL)
        done(waiting_ctx, waiting_status, waiting_status == STATUS_OK ? &outcome : NULL);
    api_applied(api);
}

static bool no_head(unsigned number)
{
    (void)number;
    return false;
}

void api_rig_open(struct state *s)
{
    struct api_hooks hooks = { .state = hook_state,
                               .node = hook_node,
                               .promises = hook_promises,
                               .place_known = hook_place_known,
                               .lag = hook_lag,
                               .submit = hook_submit,
                               .try_place = hook_try_place };

    state = s;
    ASSERT(uv_loop_init(&loop) == 0);
    api = api_create(&loop, &hooks);
}

bool api_rig_has_its_nodes(void)
{
    return state_member_slot(state, 1) >= 0 && state_member_slot(state, 3) >= 0;
}

static void check(const struct fuzz_answers *answers, bool followed)
{
    struct error err = ERROR_NONE;
    struct json_t *body;

    if (followed)
        return; /* a stream that was cut by its reader */
    ASSERT(answers->count == 1 && answers->whole && answers->code >= 200 && answers->code <= 599);
    if (!answers->json)
        return;
    body = json_read(answers->body, answers->body_bytes, &err);
    if (body == NULL)
        check_failed(err.text, __FILE__, __LINE__);
    if (answers->code >= 400)
        ASSERT(json_look_text(body, "status") != NULL && json_look_text(body, "message") != NULL);
    json_free(body);
}

void api_rig_ask(const char *line, const uint8_t *body, size_t body_bytes, struct http_call_answer *answer)
{
    bool head = strncmp(line, "HEAD ", 5) == 0;
    size_t capacity = strlen(line) + body_bytes + 128;
    char *request = malloc(capacity);
    struct fuzz_peer peer;
    struct fuzz_answers answers = { 0 };
    int length;
    bool followed;

    ASSERT(request != NULL);
    length =
        snprintf(request, capacity, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n", line, body_bytes);
    ASSERT(length > 0 && (size_t)length + body_bytes < capacity);
    if (body_bytes > 0)
        memcpy(request + length, body, body_bytes);
    fuzz_peer_open(&peer, &loop, api->http);
    fuzz_peer_send(&peer, request, (size_t)length + body_bytes);
    while (api->reading != NULL) /* another thread reads a services file */
        (void)uv_run(&loop, UV_RUN_ONCE);
    do /* a services file takes an entry for each service */
        answer_submission();
    while (waiting != NULL);
    followed = api->followers != NULL;
    fuzz_peer_end(&peer);
    ASSERT(api->held == NULL && api->followers == NULL);
    if (!head) { /* of a HEAD nobody can tell whether it was refused before it was read: with a body, then */
        answers = fuzz_peer_answers(&peer, no_head);
        /* A line that is no request line may look like the beginning of a longer one. */
        if (answers.count > 0 || followed || answer != NULL)
            check(&answers, followed);
    }
    if (answer != NULL)
        *answer = (struct http_call_answer){ .code = answers.code,
                                             .body = fuzz_text((const uint8_t *)answers.body, answers.body_bytes),
                                             .body_bytes = answers.body_bytes };
    fuzz_peer_close(&peer);
    free(request);
}
