/* aws_source says where to ask. One or more requests lead to keys; then each configured role is assumed in turn; then the identity rests for half of
 * the keys' life. A failed try is repeated with growing pauses, and the last good keys stay. */
#include "io/aws_identity.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/allowed.h"
#include "io/clock.h"
#include "io/http_call.h"
#include "io/http_client.h"
#include "io/json.h"
#include "io/log.h"
#include "io/secret.h"
#include "io/xml.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define TICK_MS 500u
#define NEAR_MS 2000u /* for the metadata service, on or beside this host */
#define STS_MS 8000u
#define PROCESS_MS 30000u
#define ANSWER_MAX_BYTES 16384
#define ENDLESS_S 900     /* keys that never expire are read again this often: a file may have changed */
#define RENEW_MAX_S 3600  /* at a boot the clock may be years behind, and keys seem to last that long */
#define RESERVE_S 600     /* keys are renewed at least this long before they expire */
#define PAUSE_MAX_S 120   /* between two tries */
#define SKEW_MIN_S 120    /* a smaller clock difference causes no refusal */
#define REFUSED_PAUSE_S 5 /* newer keys are not fetched more often than that */

enum phase { RESTS, ASKS_TOKEN, ASKS_NAME, ASKS_KEYS, RUNS, ASKS_STS };

struct identity {
    struct aws *aws;
    struct identity *next;
    char from[ALLOWED_WORD_MAX_BYTES];
    enum phase phase;
    struct http *http;
    struct child *child;
    struct aws_source source;    /* of the try under way; its `where` stays */
    struct aws_keys keys, fresh; /* the last good keys, and those being fetched */
    char who[AWS_ARN_MAX_BYTES], new_who[AWS_ARN_MAX_BYTES], token[300], name[130];
    struct error err;
    unsigned failures;
    int64_t begun_us, due_us;
};

struct aws {
    uv_timer_t timer;
    struct http_client *http;
    struct child_config child;
    struct identity *first;
    int64_t ahead_s;           /* Amazon's clock minus this host's */
    void (*closed)(void *ctx); /* NULL: not closing */
    void *closed_ctx;
};

/* ---- the clock ---- */

static int64_t wall_s(void)
{
    return clock_wall_ms() / 1000;
}

int64_t aws_now_s(const struct aws *aws)
{
    return wall_s() + aws->ahead_s;
}

bool aws_clock(struct aws *aws, int64_t date_s)
{
    int64_t ahead_s = date_s - wall_s(), change_s = ahead_s - aws->ahead_s;

    if (date_s == 0 || (change_s < SKEW_MIN_S && change_s > -SKEW_MIN_S))
        return false;
    aws->ahead_s = ahead_s > -SKEW_MIN_S && ahead_s < SKEW_MIN_S ? 0 : ahead_s;
    log_event(LOG_LEVEL_WARNING, "aws_clock", "ahead_s=%" PRId64 " fix=%s", aws->ahead_s,
              "this host's clock is not Amazon's: look at its time service (chronyc tracking). Until then requests are "
              "signed with Amazon's time");
    return true;
}

/* ---- the end of a try ---- */

static void rest(struct identity *i, int64_t pause_s)
{
    i->phase = RESTS;
    i->due_us = clock_now_us() + pause_s * 1000000;
    aws_wipe(&i->fresh);
    aws_wipe(&i->source.keys);
    explicit_bzero(i->token, sizeof i->token);
}

static void fail(struct identity *i, const struct error *err)
{
    int64_t pause_s = INT64_C(1) << (i->failures < 7 ? i->failures : 7);

    if (i->failures++ == 0 || !text_equal(i->err.text, err->text))
        log_event(LOG_LEVEL_WARNING, "aws_keys_failed", "from=%s reason=%s kept=%s", i->from, err->text,
                  i->keys.id[0] != '\0' ? i->who : "none");
    i->err = *err;
    rest(i, pause_s < PAUSE_MAX_S ? pause_s : PAUSE_MAX_S);
}

static void fail_with(struct identity *i, enum status status, const char *why)
{
    struct error err = ERROR_NONE;

    (void)error_set(&err, status, "%s: %s", i->source.where, why);
    fail(i, &err);
}

static void succeed(struct identity *i)
{
    int64_t left_s = i->fresh.expires_s - aws_now_s(i->aws), pause_s = ENDLESS_S;

    if (i->new_who[0] == '\0')
        text_set(i->new_who, sizeof i->new_who, "key %s", i->fresh.id);
    if (i->failures > 0 || !text_equal(i->who, i->new_who))
        log_event(LOG_LEVEL_INFO, "aws_keys", "from=%s who=%s source=%s", i->from, i->new_who, i->source.where);
    if (i->fresh.expires_s != 0) {
        pause_s = left_s / 2 < left_s - RESERVE_S ? left_s / 2 : left_s - RESERVE_S;
        pause_s = pause_s < 60 ? 60 : pause_s < RENEW_MAX_S ? pause_s : RENEW_MAX_S;
    }
    memcpy(i->who, i->new_who, sizeof i->who);
    i->keys = i->fresh;
    i->failures = 0;
    i->err = ERROR_NONE;
    rest(i, pause_s - (int64_t)(uv_hrtime() % (uint64_t)(pause_s / 10 + 1))); /* not all hosts at once */
}

/* ---- what an answer holds ---- */

/* "2026-03-01T12:00:00Z", perhaps with a fraction or another zone. 0: it is none. */
static int64_t time_of(const char *text)
{
    struct tm at = { 0 };
    const char *rest = text != NULL ? strptime(text, "%Y-%m-%dT%H:%M:%S", &at) : NULL;
    struct tm zone = { 0 };

    if (rest == NULL)
        return 0;
    rest += rest[0] == '.' ? 1 + strspn(rest + 1, "0123456789") : 0;
    return (int64_t)timegm(&at) - (strptime(rest, "%z", &zone) != NULL ? zone.tm_gmtoff : 0);
}

static bool put_keys(struct aws_keys *out, const char *id, const char *secret, const char *token, const char *until)
{
    memset(out, 0, sizeof *out);
    out->expires_s = time_of(until);
    return id != NULL && secret != NULL && id[0] != '\0' && secret[0] != '\0' &&
           text_copy(out->id, sizeof out->id, id) && text_copy(out->secret, sizeof out->secret, secret) &&
           text_copy(out->token, sizeof out->token, token != NULL ? token : "");
}

/* Reads the JSON with keys that an instance, a container or a credential_process gives. */
static bool read_document(struct identity *i, const char *body, size_t length_bytes, char *why, size_t why_bytes)
{
    struct json_t *document = json_read(body, length_bytes, NULL);
    const char *token = document != NULL ? json_look_text(document, "Token") : NULL;
    bool good = document != NULL && put_keys(&i->fresh, json_look_text(document, "AccessKeyId"),
                                             json_look_text(document, "SecretAccessKey"),
                                             token != NULL ? token : json_look_text(document, "SessionToken"),
                                             json_look_text(document, "Expiration"));
    const char *code = json_look_text(document, "Code"), *message = json_look_text(document, "Message");

    /* The metadata service answers 200 with a Code when the role no longer trusts EC2. A program's output may hold a secret, and is not quoted. */
    if (i->phase == ASKS_KEYS && code != NULL && message != NULL)
        text_set(why, why_bytes, "%s: %s", code, message);
    else
        text_set(why, why_bytes, "its answer holds no AccessKeyId and SecretAccessKey");
    json_free(document);
    return good;
}

struct sts_answer {
    char id[AWS_KEY_MAX_BYTES], secret[AWS_KEY_MAX_BYTES], until[40];
    char token[SIGV4_TOKEN_MAX_BYTES + 1]; /* so put_keys() refuses one that was cut */
    char arn[AWS_ARN_MAX_BYTES], code[60], message[200];
};

static void on_element(void *ctx, const struct xml_element *e)
{
    struct sts_answer *a = ctx;
    const struct {
        const char *name;
        char *out;
        size_t capacity_bytes;
    } members[] = {
        { "AccessKeyId", a->id, sizeof a->id },
        { "SecretAccessKey", a->secret, sizeof a->secret },
        { "SessionToken", a->token, sizeof a->token },
        { "Expiration", a->until, sizeof a->until },
        { "AssumedRoleUser/Arn", a->arn, sizeof a->arn },
        { "Error/Code", a->code, sizeof a->code },
        { "Error/Message", a->message, sizeof a->message },
    };

    for (unsigned i = 0; i < sizeof members / sizeof members[0]; i++) {
        size_t path = strlen(e->path), name = strlen(members[i].name);

        if (path > name && strcmp(e->path + path - name, members[i].name) == 0)
            text_set(members[i].out, members[i].capacity_bytes, "%s", e->text);
    }
}

static bool read_sts(struct identity *i, const char *body, size_t length_bytes, char *why, size_t why_bytes)
{
    struct sts_answer *a = memory_zeroed(sizeof *a);
    bool good;

    good = xml_read(body, length_bytes, on_element, a, NULL) == STATUS_OK &&
           put_keys(&i->fresh, a->id, a->secret, a->token, a->until);
    text_set(i->new_who, sizeof i->new_who, "%s", a->arn);
    sigv4_cut_token(a->message);
    if (!good)
        text_set(why, why_bytes, "%s: %s", a->code[0] != '\0' ? a->code : "no answer of STS", a->message);
    explicit_bzero(a, sizeof *a);
    free(a);
    return good;
}

/* ---- the questions ---- */

static void proceed(struct identity *i, const char *body, size_t length_bytes);
static void close_when_idle(struct aws *aws);

static void on_answer(void *ctx, const struct http_response *response, const struct error *err)
{
    struct identity *i = ctx;
    char why[300];

    i->http = NULL;
    if (i->aws->closed != NULL) {
        close_when_idle(i->aws);
    } else if (err != NULL) {
        fail_with(i, err->status, err->text);
    } else if (response->status_code == 200) {
        proceed(i, response->body, response->body_bytes);
    } else {
        text_set(why, sizeof why, "HTTP %d", response->status_code);
        if (i->phase == ASKS_STS) {
            (void)read_sts(i, response->body, response->body_bytes, why, sizeof why);
            (void)aws_clock(i->aws, response->date_s); /* the next try is signed with it */
        }
        fail_with(i, STATUS_REFUSED, why);
    }
}

static void ask(struct identity *i, enum phase phase, const char *method, const char *url, const char *header)
{
    const char *headers[] = { header, NULL };
    const struct http_request request = {
        .method = method, .url = url, .headers = headers, .timeout_ms = NEAR_MS, .response_bytes_max = ANSWER_MAX_BYTES
    };

    i->phase = phase;
    i->http = http_begin(i->aws->http, &request, on_answer, i);
}

/* Uses only version 2 of the instance metadata service: version 1 answers anybody who can make this host send a request. */
static void ask_instance(struct identity *i, enum phase phase)
{
    char url[400], header[400];

    aws_endpoint("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254", url, sizeof url);
    text_add(url, sizeof url, "/latest/%s%s", phase == ASKS_TOKEN ? "api/token" : "meta-data/iam/security-credentials/",
             phase == ASKS_KEYS ? i->name : "");
    if (phase == ASKS_TOKEN)
        text_set(header, sizeof header, "X-aws-ec2-metadata-token-ttl-seconds: 60");
    else
        text_set(header, sizeof header, "X-aws-ec2-metadata-token: %s", i->token);
    ask(i, phase, phase == ASKS_TOKEN ? "PUT" : "GET", url, header);
}

/* Plain HTTP is allowed only to this host and to Amazon's container addresses. Otherwise a variable could send the token anywhere. */
static bool is_near(const char *url)
{
    static const char *const hosts[] = { "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]", "127.0.0.1", "[::1]" };
    const char *host = url + 7;
    size_t length = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":/?#@");

    for (unsigned i = 0; i < sizeof hosts / sizeof hosts[0]; i++)
        if (strncmp(url, "http://", 7) == 0 && strlen(hosts[i]) == length && strncmp(host, hosts[i], length) == 0 &&
            strchr("/:", host[length]) != NULL && strchr(url, '@') == NULL)
            return true;
    return strncmp(url, "https://", 8) == 0;
}

static void ask_container(struct identity *i)
{
    const char *relative = aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *file = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    char url[600], token[SIGV4_TOKEN_MAX_BYTES], header[SIGV4_TOKEN_MAX_BYTES + 20];
    struct error err = ERROR_NONE;

    text_set(url, sizeof url, "%s%s", relative[0] != '\0' ? "http://169.254.170.2" : "",
             relative[0] != '\0' ? relative : aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"));
    text_set(token, sizeof token, "%s", aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    if (!is_near(url)) {
        fail_with(i, STATUS_REFUSED,
                  "AWS_CONTAINER_CREDENTIALS_FULL_URI is neither https nor an address of this host or of its platform");
    } else if (file[0] != '\0' && aws_read_text(file, token, sizeof token, &err) != STATUS_OK) {
        fail_with(i, err.status, err.text);
    } else {
        text_set(header, sizeof header, "Authorization: %s", token);
        ask(i, ASKS_KEYS, "GET", url, token[0] != '\0' ? header : NULL);
    }
    explicit_bzero(token, sizeof token);
    explicit_bzero(header, sizeof header);
}

static void on_child(void *ctx, const struct child_result *result, const struct error *err)
{
    struct identity *i = ctx;
    char why[80];

    i->child = NULL;
    if (i->aws->closed != NULL) {
        close_when_idle(i->aws);
    } else if (err != NULL) {
        fail_with(i, err->status, err->text);
    } else if (result->exit_code != 0) { /* the program's output may hold a secret, so the error omits it */
        text_set(why, sizeof why, "credential_process ended with code %d", result->exit_code);
        fail_with(i, STATUS_FAILED, why);
    } else {
        proceed(i, result->output, strlen(result->output));
    }
}

static void run(struct identity *i)
{
    const char *argv[CHILD_ARGS_MAX], *env[CHILD_ENV_MAX];
    const struct child_request request = {
        .argv = argv, .env = env, .t0_us = clock_now_us(), .deadline_ms = PROCESS_MS
    };

    if (aws_split(i->source.process, argv, CHILD_ARGS_MAX) != STATUS_OK) {
        fail_with(i, STATUS_INVALID, "credential_process is no command line: a quote is open, or it is empty");
        return;
    }
    aws_variables(env, CHILD_ENV_MAX); /* the program may be one of Amazon's tools */
    i->phase = RUNS;
    i->child = child_begin(i->aws->timer.loop, &i->aws->child, &request, on_child, i);
}

/* Asks the STS of this host's region for the role. The global STS endpoint lives in one region, and fails with it. */
static void ask_sts(struct identity *i, const struct aws_role *role)
{
    const char *region = i->source.region;
    const char *headers[] = { "Content-Type: application/x-www-form-urlencoded", NULL };
    const struct sigv4 signature = { i->fresh.id, i->fresh.secret, i->fresh.token, region, "sts", aws_now_s(i->aws) };
    char url[300], own[80], arn[3 * sizeof role->arn], external[3 * sizeof role->external_id];
    char token[SIGV4_TOKEN_MAX_BYTES] = "";
    char session[3 * sizeof role->session], body[sizeof arn + sizeof external + sizeof session + sizeof token + 200];
    bool web = i->source.kind == AWS_WEB_IDENTITY && i->fresh.id[0] == '\0';
    struct http_request request = { .method = "POST",
                                    .url = url,
                                    .headers = headers,
                                    .body = body,
                                    .timeout_ms = STS_MS,
                                    .response_bytes_max = ANSWER_MAX_BYTES,
                                    .signature = web ? NULL : &signature };
    struct error err = ERROR_NONE;

    if (web && aws_read_text(i->source.token_file, token, sizeof token, &err) != STATUS_OK) {
        fail_with(i, err.status, err.text);
        return;
    }
    text_set(own, sizeof own, "https://sts.%s.amazonaws.com%s", region, strncmp(region, "cn-", 3) == 0 ? ".cn" : "");
    aws_endpoint("AWS_ENDPOINT_URL_STS", own, url, sizeof url);
    text_add(url, sizeof url, "/");
    if (!http_encode(role->arn, arn, sizeof arn) || !http_encode(role->external_id, external, sizeof external) ||
        !http_encode(role->session, session, sizeof session)) {
        fail_with(i, STATUS_INVALID, "the role's ARN is too long");
        return;
    }
    text_set(body, sizeof body, "Action=AssumeRole%s&Version=2011-06-15&RoleArn=%s&RoleSessionName=%s%s%s%s%s",
             web ? "WithWebIdentity" : "", arn, session, external[0] != '\0' ? "&ExternalId=" : "", external,
             web ? "&WebIdentityToken=" : "", token); /* a JWT needs no encoding */
    request.body_bytes = strlen(body);
    i->phase = ASKS_STS;
    i->http = http_begin(i->aws->http, &request, on_answer, i);
    explicit_bzero(body, sizeof body);
    explicit_bzero(token, sizeof token);
}

static void take_roles(struct identity *i)
{
    if (i->source.role_count == 0)
        succeed(i);
    else
        ask_sts(i, &i->source.roles[--i->source.role_count]); /* on_answer continues */
}

static void proceed(struct identity *i, const char *body, size_t length_bytes)
{
    char why[300];

    switch (i->phase) {
    case ASKS_TOKEN:
        text_set(i->token, sizeof i->token, "%s", body);
        ask_instance(i, ASKS_NAME);
        break;
    case ASKS_NAME:
        text_set(i->name, sizeof i->name, "%.*s", (int)strcspn(body, "\r\n"), body);
        text_set(i->new_who, sizeof i->new_who, "role %s", i->name);
        ask_instance(i, ASKS_KEYS);
        break;
    case ASKS_KEYS:
    case RUNS:
        if (read_document(i, body, length_bytes, why, sizeof why))
            take_roles(i);
        else
            fail_with(i, STATUS_INVALID, why);
        break;
    case ASKS_STS:
        if (read_sts(i, body, length_bytes, why, sizeof why))
            take_roles(i);
        else
            fail_with(i, STATUS_REFUSED, why);
        break;
    case RESTS:
        ASSERT(i->phase != RESTS); /* nothing was asked */
    }
}

static void begin(struct identity *i)
{
    struct error err = ERROR_NONE;

    i->begun_us = clock_now_us();
    i->new_who[0] = '\0';
    if (aws_source_find(&i->source, i->from + sizeof AWS_FROM - 1, &err) != STATUS_OK) {
        fail(i, &err);
        return;
    }
    switch (i->source.kind) {
    case AWS_STATIC:
        i->fresh = i->source.keys;
        take_roles(i);
        break;
    case AWS_PROCESS:
        run(i);
        break;
    case AWS_WEB_IDENTITY:
        take_roles(i);
        break;
    case AWS_CONTAINER:
        ask_container(i);
        break;
    case AWS_INSTANCE:
        ask_instance(i, ASKS_TOKEN);
        break;
    }
}

/* ---- all of them ---- */

static void on_tick(uv_timer_t *timer)
{
    struct aws *aws = timer->data;

    for (struct identity *i = aws->first; i != NULL; i = i->next)
        if (i->phase == RESTS && clock_now_us() >= i->due_us)
            begin(i);
}

struct aws *aws_create(uv_loop_t *loop, struct http_client *http, const struct child_config *child)
{
    struct aws *aws = memory_zeroed(sizeof *aws);

    ASSERT(uv_timer_init(loop, &aws->timer) == 0);
    aws->timer.data = aws;
    aws->http = http;
    aws->child = *child;
    return aws;
}

static void on_closed(uv_handle_t *timer)
{
    struct aws *aws = timer->data;
    struct identity *next;

    for (struct identity *i = aws->first; i != NULL; i = next) {
        next = i->next;
        explicit_bzero(i, sizeof *i);
        free(i);
    }
    aws->closed(aws->closed_ctx);
    free(aws);
}

static void close_when_idle(struct aws *aws)
{
    for (const struct identity *i = aws->first; i != NULL; i = i->next)
        if (i->http != NULL || i->child != NULL)
            return; /* on_answer or on_child continues */
    uv_close((uv_handle_t *)&aws->timer, on_closed);
}

void aws_close(struct aws *aws, void (*closed)(void *ctx), void *ctx)
{
    aws->closed = closed;
    aws->closed_ctx = ctx;
    (void)uv_timer_stop(&aws->timer); /* no renewal may begin while the canceled ones end */
    for (const struct identity *i = aws->first; i != NULL; i = i->next) {
        if (i->http != NULL)
            http_cancel(i->http);
        if (i->child != NULL)
            child_cancel(i->child);
    }
    close_when_idle(aws);
}

static struct identity *find(const struct aws *aws, const char *from)
{
    struct identity *i = aws->first;

    while (i != NULL && !text_equal(i->from, from))
        i = i->next;
    return i;
}

void aws_keep(struct aws *aws, const char *from)
{
    struct identity *i;

    if (strncmp(from, AWS_FROM, sizeof AWS_FROM - 1) != 0 || find(aws, from) != NULL)
        return;
    i = memory_zeroed(sizeof *i);
    ASSERT(text_copy(i->from, sizeof i->from, from));
    i->aws = aws;
    i->next = aws->first;
    aws->first = i;
    ASSERT(uv_timer_start(&aws->timer, on_tick, 0, TICK_MS) == 0);
}

/* Reads "ID:SECRET" or "ID:SECRET:TOKEN". A secret of another form was meant for something else, and must not be sent. */
static enum status keys_of_text(const char *from, struct aws_keys *out, struct error *err)
{
    char text[SIGV4_TOKEN_MAX_BYTES + 2 * AWS_KEY_MAX_BYTES], *secret, *token = NULL;
    enum status status = secret_read(from, text, sizeof text, err);
    size_t id = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");

    if (status != STATUS_OK)
        return status;
    secret = text + id;
    if (*secret == ':' && id >= 16) {
        *secret++ = '\0';
        token = strchr(secret, ':');
        if (token != NULL)
            *token++ = '\0';
    }
    if (secret == text + id || !put_keys(out, text, secret, token, NULL))
        status = error_set(err, STATUS_INVALID, "%s: expected ACCESS_KEY_ID:SECRET_ACCESS_KEY", from);
    explicit_bzero(text, sizeof text);
    return status;
}

enum status aws_keys(struct aws *aws, const char *from, struct aws_keys *out, struct error *err)
{
    const struct identity *i;

    if (strncmp(from, AWS_FROM, sizeof AWS_FROM - 1) != 0)
        return keys_of_text(from, out, err);
    aws_keep(aws, from);
    i = find(aws, from);
    if (i->keys.id[0] != '\0') {
        *out = i->keys; /* also when their time is over: Amazon may have prolonged it */
        return STATUS_OK;
    }
    return error_set(err, STATUS_UNREACHABLE, "this host's keys for Amazon's services: %s",
                     i->err.text[0] != '\0' ? i->err.text : "they are being fetched");
}

void aws_refused(struct aws *aws, const char *from)
{
    struct identity *i = find(aws, from);

    if (i != NULL && i->phase == RESTS && clock_now_us() - i->begun_us > REFUSED_PAUSE_S * 1000000)
        i->due_us = 0; /* on_tick continues */
}

bool aws_look(const struct aws *aws, unsigned index, struct aws_look *out)
{
    const struct identity *i = aws->first;

    while (i != NULL && index-- > 0)
        i = i->next;
    if (i != NULL)
        *out = (struct aws_look){ i->from, i->source.where, i->who, i->keys.expires_s, i->err.text };
    return i != NULL;
}
