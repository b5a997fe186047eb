/* cloudflare: points the service's name at the new site's address in a zone at Cloudflare.
 *
 * Cloudflare has no compare-and-swap. But it never reuses a record's id, and it refuses a whole batch that deletes a record which is gone. So the sentinel
 * (dns/sentinel.h) is never edited: each batch deletes, by id, the sentinel that was read, and creates a new one. If two writers have read the same sentinel,
 * the second is refused, however late it comes. At a new name there is no id yet. For that case each batch also creates a record with a fixed text, which
 * Cloudflare refuses to create twice.
 *
 * The address record is edited in place, so that its proxy setting and other tools' state stay. Any error ends the attempt. The next attempt reads again, so a
 * lost answer does no harm. A check reads the zone and the same records, and sends no batch. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "action/action.h"
#include "base/check.h"
#include "base/text.h"
#include "dns/sentinel.h"
#include "io/clock.h"
#include "io/http_client.h"
#include "io/json.h"
#include "io/url.h"

#define REQUEST_MS 4000u
#define CHECK_PAUSE_US 4500000 /* a check takes three requests */
#define REPEAT_PAUSE_US 3000000
#define LOOK_MS 100u
#define ANSWER_MAX_BYTES 65536
#define AUTOMATIC 1          /* the only ttl that a proxied record may have */
#define EVERY_ZONES_TTL_S 60 /* only Enterprise zones take less */
#define RECORDS_MAX 50       /* at one name: Cloudflare would send more in pages */
#define ID_MAX_BYTES 40
#define TOKEN_MAX_BYTES 300
#define NO_ID "00000000000000000000000000000000"
#define NO_SUCH_RECORD 81044
/* Never change this text: it excludes a second writer, also one of another version of coord. */
#define ALWAYS "coord moves this name: change it here only by hand"

struct cloudflare_keys {
    char zone[ID_MAX_BYTES];
    char name[DNS_NAME_MAX];
    uint32_t ttl_s;
    bool proxied;
    char token[NAME_MAX_BYTES];
    char endpoint[URL_MAX_BYTES];
};

static bool is_zone(const char *text)
{
    return strlen(text) == 32 && text[strspn(text, "0123456789abcdef")] == '\0';
}
static const struct shape shape_zone = { is_zone,
                                         "the id of a zone, 32 characters (023e105f4ecef8ad9ca31a8372d0c353)" };

/* A step may name any secret as its token, such as PostgreSQL's password. So a secret's `for` is not enough, and only Cloudflare gets it. With an '@' the real
 * host would not be the one at the URL's start. */
static bool is_endpoint(const char *text)
{
    return shape_is_url(text) && strchr(text, '@') == NULL &&
           (strncmp(text, "https://api.cloudflare.com/", 27) == 0 || strncmp(text, "http://127.0.0.1:", 17) == 0);
}
static const struct shape shape_endpoint = { is_endpoint, "a URL below https://api.cloudflare.com/" };

static const struct field fields[] = {
    FIELD(cloudflare_keys, zone, "zone", TEXT, .required = true, .shape = &shape_zone,
          .example = "023e105f4ecef8ad9ca31a8372d0c353", .help = "The zone's id, from its overview page."),
    FIELD(cloudflare_keys, name, "name", TEXT, .required = true, .shape = &sentinel_shape_name,
          .example = "app.example.org", .help = "The name whose address follows the service."),
    FIELD(cloudflare_keys, ttl_s, "ttl", INT, .unit = "seconds", .min = 30, .max = 86400, .fallback = "60",
          .help = "The record's TTL: how long a resolver may still send clients to the old site. Cloudflare accepts "
                  "less than 60 only for Enterprise zones, and sets the TTL of a proxied record itself."),
    FIELD(cloudflare_keys, proxied, "proxied", BOOL, .fallback = "false",
          .help = "true: Cloudflare's proxy is in front of the service, so DNS answers with Cloudflare's own address "
                  "and coord does not compare the answer. A name that has a proxied record stays proxied. Otherwise an "
                  "existing address record stays unproxied."),
    FIELD(cloudflare_keys, token, "token", TEXT, .required = true, .shape = &shape_key, .example = "cloudflare",
          .hint = "where it is stands in each node's file, under secrets: - { name: cloudflare, from: \"file:/PATH\", "
                  "for: [ \"api.cloudflare.com\" ] }; here write token: cloudflare",
          .help = "The name of the secret that the nodes of the service's sites list under `secrets`, for "
                  "`api.cloudflare.com`: an API token that may edit the zone's DNS."),
    FIELD(cloudflare_keys, endpoint, "endpoint", TEXT, .shape = &shape_endpoint,
          .fallback = "https://api.cloudflare.com/client/v4",
          .help = "The URL of Cloudflare's API. Change it only for a test."),
};
static const struct record record = RECORD("cloudflare", fields);

/* The sentinel is read first: it protects only what is read after it. Only a check and a check drill read the zone. */
enum phase { READ_ZONE, READ_MARK, READ_ADDRESS, CHANGE };

/* Shared by this node's steps, so that together they keep to Cloudflare's limits. */
struct line {
    int64_t check_us;  /* the earliest start of the next check */
    char refusal[100]; /* the last one, unless a step has succeeded since */
    int64_t repeat_us; /* while there is one: the earliest start of the next attempt of a step that keeps failing */
};

static struct line *line_of(const struct attempt *a)
{
    static const struct step_sharing sharing = { .size_bytes = sizeof(struct line) };

    return step_shared(a, &sharing);
}

struct cloudflare_step {
    struct attempt *a;
    const struct cloudflare_keys *keys;
    const char *address, *type; /* of the new site */
    enum phase phase;
    struct sentinel wanted;
    char name[DNS_NAME_MAX], mark_name[DNS_NAME_MAX]; /* without a final dot, as Cloudflare writes them */
    char authorization[TOKEN_MAX_BYTES + 30];
    /* What was read. */
    struct json_t *deletes;  /* the records to delete */
    char kept[ID_MAX_BYTES]; /* id of the record that gets the address; "": there is none */
    bool proxied;            /* some address or CNAME of the name is */
    bool locked;             /* Cloudflare lets nobody edit one of them */
    bool wrong;              /* another address stands there, or more than one */
    bool marked;             /* a sentinel of the service stands there */
    bool ours;               /* the sentinel is this epoch's */
};

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    const struct cloudflare_keys *keys = with;
    char host[URL_MAX_BYTES];

    return step_address_ready(here, lack) &&
           allowed_secret(allowed, keys->token, url_host(keys->endpoint, host, sizeof host), lack) != NULL;
}

static enum status take_token(struct cloudflare_step *c, struct error *err)
{
    char token[TOKEN_MAX_BYTES], host[URL_MAX_BYTES];

    if (step_secret(c->a->env->allowed, c->keys->token, url_host(c->keys->endpoint, host, sizeof host), token,
                    sizeof token, err) != STATUS_OK)
        return err->status;
    text_set(c->authorization, sizeof c->authorization, "Authorization: Bearer %s", token);
    explicit_bzero(token, sizeof token);
    return STATUS_OK;
}

/* ---- what stands there ---- */

static bool text_is(const char *text, const char *wanted)
{
    return text != NULL && strcasecmp(text, wanted) == 0;
}

static void delete_it(struct cloudflare_step *c, const char *id)
{
    struct json_t *one = json_make_object();

    json_put_text(one, "id", id);
    json_append(c->deletes, one);
}

static void see_address(struct cloudflare_step *c, const struct json_t *found)
{
    const char *type = json_look_text(found, "type");

    if (!text_is(type, "A") && !text_is(type, "AAAA") && !text_is(type, "CNAME"))
        return;
    c->proxied = c->proxied || json_look_bool(found, "proxied");
    c->locked = c->locked || json_look_bool(json_look(found, "meta"), "read_only");
    if (step_sentinel_only(c->a)) /* a drill leaves every address as it is */
        return;
    if (text_is(type, c->type) && c->kept[0] == '\0' && !step_removes(c->a)) {
        text_set(c->kept, sizeof c->kept, "%s", json_look_text(found, "id"));
        c->wrong = c->wrong || !text_is(json_look_text(found, "content"), c->address) ||
                   (!c->proxied && json_look_int(found, "ttl", 0) != c->keys->ttl_s);
    } else {
        delete_it(c, json_look_text(found, "id"));
        c->wrong = true;
    }
}

static enum status see_mark(struct cloudflare_step *c, const struct json_t *found, struct error *why)
{
    const char *content = json_look_text(found, "content");
    char text[DNS_NAME_MAX] = "";

    if (!text_is(json_look_text(found, "type"), "TXT") || content == NULL)
        return STATUS_OK;
    text_set(text, sizeof text, "%.*s", (int)strcspn(content + (content[0] == '"'), "\""),
             content + (content[0] == '"'));
    delete_it(c, json_look_text(found, "id"));
    if (text_equal(text, ALWAYS))
        return STATUS_OK;
    if (sentinel_judge(text, &c->wanted, &c->ours, why) != STATUS_OK)
        return why->status;
    c->marked = true;
    return step_sentinel_only(c->a) ? sentinel_parse(&c->wanted, text) : STATUS_OK;
}

/* A list of records at one name. */
static enum status take_list(struct cloudflare_step *c, const struct json_t *answer, struct error *why)
{
    const struct json_t *records = json_look(answer, "result");
    const char *name = c->phase == READ_MARK ? c->mark_name : c->name;
    size_t count = json_item_count(records);

    if (count >= RECORDS_MAX)
        return error_set(why, STATUS_FULL, "coord reads fewer than %d records at one name: delete some", RECORDS_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct json_t *found = json_item(records, i);

        if (!text_is(json_look_text(found, "name"), name) || json_look_text(found, "id") == NULL)
            continue; /* other records are not ours to touch */
        if (c->phase == READ_ADDRESS)
            see_address(c, found);
        else if (see_mark(c, found, why) != STATUS_OK)
            return why->status;
    }
    return STATUS_OK;
}

/* ---- asking ---- */

static struct json_t *new_record(const char *name, const char *type, uint32_t ttl_s)
{
    struct json_t *one = json_make_object();

    json_put_text(one, "name", name);
    json_put_text(one, "type", type);
    json_put_int(one, "ttl", ttl_s);
    return one;
}

static void put_records(const struct cloudflare_step *c, struct json_t *batch)
{
    bool proxied = c->proxied || (c->kept[0] == '\0' && c->keys->proxied);
    struct json_t *posts = json_make_array(), *patches = json_make_array();
    struct json_t *address = new_record(c->name, c->type, proxied ? AUTOMATIC : c->keys->ttl_s);
    /* A proxied name does not show the step's TTL, so one that the zone refuses would first be tried by a failover. */
    uint32_t mark_ttl_s = proxied && c->keys->ttl_s < EVERY_ZONES_TTL_S ? EVERY_ZONES_TTL_S : c->keys->ttl_s;
    struct json_t *mark = new_record(c->mark_name, "TXT", mark_ttl_s);
    struct json_t *always = new_record(c->mark_name, "TXT", mark_ttl_s);
    char text[SENTINEL_TEXT_MAX];

    json_put_text(address, "content", c->address);
    json_put_bool(address, "proxied", proxied);
    if (c->kept[0] != '\0')
        json_put_text(address, "id", c->kept);
    if (step_sentinel_only(c->a))
        json_free(address);
    else
        json_append(c->kept[0] != '\0' ? patches : posts, address);
    sentinel_format(&c->wanted, text, sizeof text);
    json_put_format(mark, "content", "\"%s\"", text);
    json_append(posts, mark);
    json_put_text(always, "content", "\"" ALWAYS "\"");
    json_append(posts, always);
    json_put(batch, "patches", patches);
    json_put(batch, "posts", posts);
}

/* The caller frees the result. Cloudflare applies the deletes first, whatever the order here. */
static char *write_batch(struct cloudflare_step *c)
{
    struct json_t *batch = json_make_object();
    char *body;

    if (step_sentinel_only(c->a) && !c->marked)
        delete_it(c, NO_ID);
    json_put(batch, "deletes", c->deletes);
    if (!step_removes(c->a))
        put_records(c, batch);
    c->deletes = NULL;
    body = json_print(batch);
    json_free(batch);
    return body;
}

static void on_answer(struct attempt *a, const struct http_response *response, const struct error *err);

static void next(struct cloudflare_step *c, enum phase phase)
{
    const char *headers[] = { c->authorization, "Content-Type: application/json", NULL };
    uint32_t left_ms = step_left_ms(c->a), most_ms = step_growing_ms(c->a, REQUEST_MS);
    char url[URL_MAX_BYTES + DNS_NAME_MAX + 100], *body = phase == CHANGE ? write_batch(c) : NULL;
    struct http_request request = { .method = phase == CHANGE ? "POST" : "GET",
                                    .url = url,
                                    .headers = headers,
                                    .body = body,
                                    .body_bytes = body != NULL ? strlen(body) : 0,
                                    .timeout_ms = left_ms < most_ms ? left_ms : most_ms,
                                    .response_bytes_max = ANSWER_MAX_BYTES,
                                    .fresh_connection = phase == CHANGE }; /* or libcurl might send it twice */
    int length = snprintf(url, sizeof url, "%s/zones/%s", c->keys->endpoint, c->keys->zone);

    ASSERT(!c->a->checks || phase != CHANGE);
    c->phase = phase;
    if (phase != READ_ZONE)
        (void)snprintf(url + length, sizeof url - (size_t)length,
                       phase == CHANGE ? "/dns_records/batch" : "/dns_records?per_page=%d&name=%s", RECORDS_MAX,
                       phase == READ_MARK ? c->mark_name : c->name);
    step_waits(c->a, "Cloudflare to %s", phase == CHANGE ? "take the change" : "list the records");
    step_http(c->a, &request, on_answer);
    free(body);
}

static void end_ok(struct cloudflare_step *c, const char *how)
{
    line_of(c->a)->refusal[0] = '\0';
    if (step_removes(c->a))
        step_end_ok(c->a, STEP_NAME_REMOVED, c->name);
    else if (step_sentinel_only(c->a))
        step_end_ok(c->a, STEP_SENTINEL_WRITTEN, c->name);
    else
        step_end_ok(c->a, "%s is %s at Cloudflare, epoch %" PRIu64 "%s", TEXT_SHORT(c->name, 60),
                    TEXT_SHORT(c->address, 40), c->wanted.epoch, how);
}

/* "81044 Record does not exist." */
static void on_refused(struct cloudflare_step *c, int status_code, const struct json_t *answer)
{
    const struct json_t *first = json_item(json_look(answer, "errors"), 0);
    const char *message = json_look_text(first, "message");
    int64_t code = json_look_int(first, "code", 0);
    char said[DETAIL_MAX_BYTES];

    if (step_sentinel_only(c->a) && !c->marked && code == NO_SUCH_RECORD) { /* Cloudflare checks the token first */
        end_ok(c, "");
        return;
    }
    text_set(said, sizeof said, "%d: %" PRId64 " %s", status_code, code,
             message != NULL ? message : "without a reason");
    text_set(line_of(c->a)->refusal, sizeof line_of(c->a)->refusal, "%s", said);
    step_end_failed(c->a, "Cloudflare answers %s", said);
}

/* Cloudflare gives an internationalized name in Unicode, and ours is in Punycode. Such names are not compared. */
static bool zone_holds(const char *zone, const char *name)
{
    for (const char *at = zone; at != NULL && *at != '\0'; at++)
        if ((unsigned char)*at >= 0x80)
            return strstr(name, "xn--") != NULL;
    while (!text_is(zone, name) && strchr(name, '.') != NULL)
        name = strchr(name, '.') + 1;
    return text_is(zone, name);
}

/* A zone of the right name in another account takes every change, but no client sees it. */
static void on_zone(struct cloudflare_step *c, const struct json_t *zone)
{
    const char *status = json_look_text(zone, "status");

    if (!zone_holds(json_look_text(zone, "name"), c->name))
        step_end_failed(c->a, "`zone` is another domain's: correct it");
    else if (!text_is(status, "active"))
        step_end_failed(c->a, "the zone is %s, so clients may not see it: correct `zone`, or the domain's name servers",
                        TEXT_SHORT(status != NULL ? status : "not active", 30));
    else
        next(c, READ_MARK);
}

static void on_list(struct cloudflare_step *c, const struct json_t *answer)
{
    struct error why = ERROR_NONE;

    if (take_list(c, answer, &why) != STATUS_OK)
        step_end_failed(c->a, "%s: %s", TEXT_SHORT(c->phase == READ_MARK ? c->mark_name : c->name, 80), why.text);
    else if (c->locked)
        step_end_failed(c->a, "%s has a read-only record: detach the Worker or bucket that owns the name",
                        TEXT_SHORT(c->name, 80));
    else if (c->phase == READ_ADDRESS && c->a->checks)
        step_end_ok(c->a, "nothing is in the way");
    else if (c->phase == READ_MARK && step_removes(c->a) && !c->marked)
        end_ok(c, "");
    else if (c->phase == READ_ADDRESS && c->ours && c->kept[0] != '\0' && !c->wrong)
        end_ok(c, " (it was so already)");
    else
        next(c, c->phase == READ_MARK ? READ_ADDRESS : CHANGE);
}

/* Cloudflare appends the zone's name to a name that is not in the zone. */
static void on_changed(struct cloudflare_step *c, const struct json_t *answer)
{
    const char *made = json_look_text(json_item(json_look(json_look(answer, "result"), "posts"), 0), "name");

    if (made != NULL && !text_is(made, c->name) && !text_is(made, c->mark_name))
        step_end_failed(c->a, "`zone` is another domain's: correct it, and delete %s and its like there",
                        TEXT_SHORT(made, 80));
    else
        end_ok(c, "");
}

static void on_answer(struct attempt *a, const struct http_response *response, const struct error *err)
{
    struct cloudflare_step *c = a->self;
    struct json_t *answer = err == NULL ? json_read(response->body, response->body_bytes, NULL) : NULL;

    if (err != NULL)
        step_end_failed(a, c->phase == CHANGE ? "no answer to the change, so it is read again: %s" : "Cloudflare: %s",
                        err->text);
    else if (response->status_code != 200 || !json_look_bool(answer, "success"))
        on_refused(c, response->status_code, answer);
    else if (c->phase == CHANGE)
        on_changed(c, answer);
    else if (c->phase == READ_ZONE)
        on_zone(c, json_look(answer, "result"));
    else
        on_list(c, answer);
    json_free(answer);
}

static void release(struct attempt *a)
{
    json_free(((struct cloudflare_step *)a->self)->deletes);
}

static void begin_now(struct attempt *a)
{
    const char *address = step_address(a);
    struct error err = ERROR_NONE;
    struct cloudflare_step *c;

    if (address == NULL)
        return;
    c = step_self(a, sizeof *c, release);
    *c = (struct cloudflare_step){ .a = a, .keys = a->with, .address = address, .deletes = json_make_array() };
    c->type = strchr(c->address, ':') != NULL ? "AAAA" : "A";
    (void)snprintf(c->name, sizeof c->name, "%.*s", (int)dns_name_length(c->keys->name), c->keys->name);
    text_set(c->mark_name, sizeof c->mark_name, SENTINEL_LABEL "%s", c->name);
    if (sentinel_set(&c->wanted, a->epoch, a->config.name, step_sentinel_site(a), &err) != STATUS_OK ||
        take_token(c, &err) != STATUS_OK)
        step_end_failed(a, "%s", err.text);
    else
        next(c, a->checks || step_sentinel_only(a) ? READ_ZONE : READ_MARK);
}

/* Cloudflare takes 1200 requests of a user in five minutes, and then none for five minutes. The checks of two hosts leave two thirds to the steps. */
static void check(struct attempt *a)
{
    struct line *line = line_of(a);
    int64_t wait_ms = (line->check_us - clock_now_us()) / 1000;

    if (wait_ms > 0) { /* many planned moves may check at once, and the time in line is not Cloudflare's fault */
        a->deadline_ms += (uint32_t)wait_ms;
        step_sleep(a, (uint32_t)wait_ms, check);
        return;
    }
    line->check_us = clock_now_us() + CHECK_PAUSE_US;
    begin_now(a);
}

/* Seven steps that are refused again and again would use up that limit, and lock the user out of the dashboard as well. So they take turns. */
static void begin(struct attempt *a)
{
    struct line *line = line_of(a);

    if (a->number <= TAKEOVER_ATTEMPTS || line->refusal[0] == '\0') {
        begin_now(a);
    } else if (clock_now_us() >= line->repeat_us) {
        line->repeat_us = clock_now_us() + REPEAT_PAUSE_US;
        begin_now(a);
    } else if (step_left_ms(a) > REQUEST_MS) {
        step_waits(a, "its turn, since Cloudflare refuses this node's requests");
        step_sleep(a, LOOK_MS, begin);
    } else {
        step_end_failed(a, "not tried, since Cloudflare has answered this node's last request with %s", line->refusal);
    }
}

static void by_hand(const void *with, const char *address, char *out, size_t capacity_bytes)
{
    text_set(out, capacity_bytes, "set the address of %s to %s in Cloudflare's dashboard",
             ((const struct cloudflare_keys *)with)->name, address);
}

const struct action action_cloudflare = {
    .with = &record,
    .with_bytes = sizeof(struct cloudflare_keys),
    .help = "Points a name at the `address` of the new site in a zone at Cloudflare. Cloudflare refuses a writer of an "
            "older epoch, however late it comes.",
    .patience_ms = 15000,
    .ready = ready,
    .points_dns = true,
    .needs_address = true,
    .removes = true,
    .by_hand = by_hand,
    .check = check,
    .begin = begin,
};
