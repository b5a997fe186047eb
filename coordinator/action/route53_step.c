#include "action/route53_step.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"
#include "io/aws_identity.h"
#include "io/clock.h"
#include "io/http_call.h"
#include "io/http_client.h"
#include "io/log.h"
#include "io/url.h"

#define REQUEST_MS 4000u
#define ANSWER_MAX_BYTES HTTP_BODY_MAX
#define SETS_MAX 20 /* in one page */
#define PAUSE_MS 50u
#define CHECK_MS_MAX 300000u /* with its time in line; the node's other checks wait for it */
/* Amazon takes 5 to 10 requests a second of a whole account, and more for a moment. */
#define REQUESTS_PAUSE_US 250000
#define REQUESTS_AT_ONCE 10
#define THROTTLED_MS 500u
/* An attempt that runs out of time has read in vain. At the rate above, three steps of five names each need 8 s together. */
#define STEPS_AT_ONCE 3
#define TURN_MS 15000u
#define CHANGES_MAX 32                /* further changes are not tracked */
#define SPREADS_US INT64_C(600000000) /* after that the checks no longer hurry to ask for a change */

/* A change that Route 53 has accepted but not yet spread to all its servers. */
struct change {
    char id[60]; /* "": the place is free */
    service_id service;
    uint8_t takeover;
    int64_t taken_us;
};

/* Shared by this node's steps, so that together they keep to Amazon's limits. */
struct line {
    int64_t next_us; /* when the next request is due at the sustained rate */
    /* The steps that are past their wait in line, the earliest first. */
    const struct route53_step *turns[STEPS_AT_ONCE];
    unsigned turn_count;
    struct change changes[CHANGES_MAX];
};

static bool spreads(const void *shared, service_id service)
{
    const struct line *line = shared;

    for (const struct change *c = line->changes; c < line->changes + CHANGES_MAX; c++)
        if (c->id[0] != '\0' && c->service == service && clock_now_us() - c->taken_us < SPREADS_US)
            return true;
    return false;
}

static const struct step_sharing sharing = { sizeof(struct line), spreads };

/* Asked in this order; only a check asks the first two. */
enum question { ASK_CHANGE, ASK_ZONE, ASK_RECORDS };

struct route53_step {
    struct attempt *a;
    struct line *line;
    const struct route53_keys *keys;
    const char *address;         /* of the new site; NULL: route53_sets */
    char aim[ADDRESS_MAX_BYTES]; /* the address, or "the set of site-b": for people */
    enum question question;
    struct change change; /* whose status a check asks for */
    struct route53_zone zone;
    int64_t due_us;     /* when its next request may go out; 0: it has no place in line yet */
    bool changing;      /* its change is under way */
    unsigned name;      /* index of the name being read; past the last one: the change is sent */
    unsigned page_sets; /* fewer than SETS_MAX after a page was too long: it has the sets of the following names, too */
    bool right;         /* all that was read is as it should be */
    bool serves;        /* the site is the primary's, and the name must lead there already */
    bool must_fail;     /* the batch only tests the right to write */
    char escaped[DNS_NAME_MAX], mark_name[DNS_NAME_MAX]; /* of the name that is read */
    struct route53_look look;                            /* at the sentinel, then at the name */
    struct sentinel wanted;
    struct route53_batch batch;
    const char *from; /* the source of the AWS keys */
    struct aws_keys aws;
};

const char *route53_step_own_region(const char *endpoint)
{
    static const struct {
        const char *endpoint, *region;
    } own[] = { { "https://route53.amazonaws.com", "us-east-1" },
                { "https://route53-fips.amazonaws.com", "us-east-1" },
                { "https://route53.us-gov.amazonaws.com", "us-gov-west-1" },
                { "https://route53.amazonaws.com.cn", "cn-northwest-1" } };

    for (unsigned i = 0; i < sizeof own / sizeof own[0]; i++)
        if (text_equal(endpoint, own[i].endpoint))
            return own[i].region;
    return NULL;
}

/* The endpoint's host, which the node's file must allow because the session token is sent there. NULL: it is one of Route 53's own endpoints.
 * Other hosts under amazonaws.com are not trusted: any customer can get one, with a certificate. */
static const char *foreign_host(const struct route53_keys *keys, char host[URL_MAX_BYTES])
{
    return route53_step_own_region(keys->endpoint) != NULL ? NULL : url_host(keys->endpoint, host, URL_MAX_BYTES);
}

const char *route53_step_credentials(const struct route53_keys *keys, const struct allowed *allowed,
                                     struct allowed_lack *lack)
{
    char host[URL_MAX_BYTES];

    return allowed_secret(allowed, keys->credentials, foreign_host(keys, host), lack);
}

static void release(struct attempt *a)
{
    const struct route53_step *r = a->self;
    unsigned kept = 0;

    for (unsigned i = 0; i < r->line->turn_count; i++)
        if (r->line->turns[i] != r)
            r->line->turns[kept++] = r->line->turns[i];
    r->line->turn_count = kept;
}

/* "app.example.org and 2 more are 192.0.2.2 at Route 53, epoch 7, change C123 (PENDING)". */
static void end_ok(struct route53_step *r, const char *how)
{
    char more[20] = "";

    if (r->keys->also_count > 0)
        text_set(more, sizeof more, " and %u more", (unsigned)r->keys->also_count);
    if (step_removes(r->a))
        step_end_ok(r->a, STEP_NAME_REMOVED "%s", r->keys->name, more);
    else if (step_sentinel_only(r->a))
        step_end_ok(r->a, STEP_SENTINEL_WRITTEN, r->keys->name);
    else
        step_end_ok(r->a, "%s%s %s %s at Route 53, epoch %" PRIu64 ", %s", TEXT_SHORT(r->keys->name, 60), more,
                    r->keys->also_count > 0 ? "are" : "is", r->aim, r->wanted.epoch, how);
}

/* Calls `then` after a pause, or fails if the deadline is too near. */
static void try_again(struct route53_step *r, void (*then)(struct attempt *a))
{
    if (step_left_ms(r->a) > PAUSE_MS)
        step_sleep(r->a, PAUSE_MS, then);
    else
        step_end_failed(r->a, "%s", r->a->waits_for);
}

static void ask(struct attempt *a);

static bool is_change(const struct route53_step *r)
{
    return name_at(r->keys, r->name) == NULL;
}

/* The step's last change that is not INSYNC yet; else a free place; else NULL. */
static struct change *change_place(const struct route53_step *r)
{
    struct change *changes = r->line->changes, *unused = NULL;

    for (struct change *c = changes; c < changes + CHANGES_MAX; c++)
        if (c->id[0] == '\0')
            unused = c;
        else if (c->service == r->a->service && c->takeover == r->a->takeover)
            return c;
    return unused;
}

/* Two hosted zones of the same name share no name server, so one matching server is enough. Silent resolvers do not fail the check: action/names reports them. */
static void on_delegation(void *ctx, const struct resolve_result *result, const struct error *err)
{
    struct route53_step *r = ctx;
    bool fits = err != NULL && err->status != STATUS_NOT_FOUND;

    for (size_t i = 0; err == NULL && i < result->server_count; i++)
        fits = fits || route53_zone_served_by(&r->zone, result->servers[i]);
    if (!fits)
        step_end_failed(r->a, "clients would not see the change: %s is delegated to %s, not to zone %s",
                        name_at(r->keys, r->name), err == NULL ? result->servers[0] : "nobody", r->keys->zone);
    else
        ask(r->a);
}

static void cancel_delegation(struct attempt *a)
{
    resolve_cancel(a->awaited);
}

/* The sentinel is read first. The change deletes it as it was read, and so fails if another writer came at any time since. */
static void next_name(struct route53_step *r)
{
    const char *name = name_at(r->keys, r->name);

    shape_domain_escaped(name, r->escaped, sizeof r->escaped);
    text_set(r->mark_name, sizeof r->mark_name, SENTINEL_LABEL "%s", r->escaped);
    r->look = (struct route53_look){ .name = r->mark_name, .kind = ROUTE53_MARK };
    if (r->a->checks && !route53_zone_holds(&r->zone, r->escaped))
        step_end_failed(r->a, "zone %s is %s, and %s is not in it", r->keys->zone, r->zone.name, r->escaped);
    else if (r->a->checks && !r->zone.is_private && r->keys->server_count == 0)
        step_await(r->a,
                   resolve_servers_begin(r->a->env->resolver, name + (name[0] == '*' ? 2 : 0), REQUEST_MS / 2,
                                         on_delegation, r),
                   cancel_delegation);
    else
        ask(r->a);
}

static void end_name(struct route53_step *r)
{
    if (step_removes(r->a)) {
        r->batch.creates[0] = '\0';
        r->right = r->batch.deletes[0] == '\0' && !r->batch.full;
    }
    r->name++;
    if (!is_change(r))
        next_name(r);
    else if (r->batch.full && (r->a->checks || !r->right))
        step_end_failed(r->a,
                        "these names have more records than fit one change: move some names to a step of their own");
    else if (r->a->checks)
        step_end_ok(r->a, "nothing is in the way");
    else if (r->right)
        end_ok(r, "it was so already");
    else
        ask(r->a);
}

static void on_name(struct route53_step *r)
{
    const struct route53_look *seen = &r->look;
    /* action/names watches the public zones. It would take a public zone's answer for that of a private one with the same name. */
    bool watches = r->address != NULL && r->a->checks && r->zone.is_private && r->serves;

    if (watches && (seen->count != 1 || !text_equal(seen->value, r->address))) {
        step_end_failed(r->a, "%s is not %s in the private zone: coordctl takeover %s", TEXT_SHORT(seen->name, 50),
                        r->address, r->a->config.name);
        return;
    }
    /* action/names asks only for the site's own kind of address. */
    if (r->address != NULL && r->a->checks && r->serves && seen->count > 1) {
        step_end_failed(r->a, "%s has other addresses than %s, too: coordctl takeover %s", TEXT_SHORT(seen->name, 50),
                        r->address, r->a->config.name);
        return;
    }
    if ((watches || (r->address == NULL && r->a->checks)) && seen->ttl_s > r->keys->ttl_s) {
        step_end_failed(r->a,
                        "%s has ttl %" PRIu32 ", not %" PRIu32 ": after a move clients go to the old site for so long",
                        TEXT_SHORT(seen->name, 60), seen->ttl_s, r->keys->ttl_s);
        return;
    }
    if (r->address != NULL) {
        r->right = r->right && seen->count == 1 && text_equal(seen->value, r->address) && seen->ttl_s == r->keys->ttl_s;
        route53_create_address(&r->batch, seen->name, r->address, r->keys->ttl_s);
    } else if (r->a->checks && r->serves && seen->count > 0) {
        step_end_failed(r->a, "the records of %s are turned away from %s: coordctl takeover %s",
                        TEXT_SHORT(seen->name, 50), r->a->site_name, r->a->config.name);
        return;
    } else {
        r->right = r->right && seen->count == 0;
    }
    end_name(r);
}

/* Nothing else watches a private zone. So after a move it must lead to the primary also if its sentinel does not, as when the step was skipped. */
static bool follows_a_move(const struct route53_step *r)
{
    const struct attempt *a = r->a;

    return r->zone.is_private && a->settled && text_equal(a->site_name, a->primary_name) &&
           (r->look.count > 0 || a->site != a->config.primary);
}

/* Is the name ours to change? */
static void on_mark(struct route53_step *r)
{
    struct error why = ERROR_NONE;
    char *seen = r->look.value;
    size_t length = strlen(seen);
    bool ours = false;
    struct sentinel written = r->wanted, found;

    if (length >= 2 && seen[0] == '"' && seen[length - 1] == '"') { /* as TXT is written there */
        memmove(seen, seen + 1, length - 2);
        seen[length - 2] = '\0';
    }
    if (strchr(seen, '"') != NULL) { /* only the first would be judged, and all would be deleted */
        step_end_failed(r->a, "%s has more than one text: delete those that are not coord's",
                        TEXT_SHORT(r->mark_name, 80));
        return;
    }
    if (r->look.count > 0 && sentinel_judge(seen, &r->wanted, &ours, &why) != STATUS_OK) {
        step_end_failed(r->a, "%s: %s", TEXT_SHORT(r->mark_name, 80), why.text);
        return;
    }
    r->right = r->right && ours;
    r->serves = false;
    if (r->look.count > 0 && sentinel_parse(&found, seen) == STATUS_OK) {
        r->serves = text_equal(found.site, r->a->site_name) && text_equal(found.site, r->a->primary_name);
        written = step_sentinel_only(r->a) ? found : written;
    }
    r->serves = r->serves || follows_a_move(r);
    if (step_sentinel_only(r->a) && r->look.count == 0) {
        route53_delete_nothing(&r->batch, r->mark_name);
        r->must_fail = true;
    }
    route53_create_mark(&r->batch, r->mark_name, &written);
    if (step_sentinel_only(r->a) ||
        (step_removes(r->a) && r->look.count == 0)) { /* a removal spares a name without one */
        end_name(r);
        return;
    }
    r->look = (struct route53_look){ .name = r->escaped,
                                     .kind = r->address != NULL ? ROUTE53_ADDRESS : ROUTE53_SETS,
                                     .site = r->a->site_name };
    ask(r->a);
}

/* Other tools of the account have used up the rate. Nothing was changed, so the same request is made again, and all steps lose their burst allowance. */
static void slow_down(struct route53_step *r, const char *said)
{
    struct line *line = r->line;
    int64_t used_up_us = clock_now_us() + REQUESTS_AT_ONCE * REQUESTS_PAUSE_US;

    line->next_us = line->next_us > used_up_us ? line->next_us : used_up_us;
    r->changing = false;
    step_waits(r->a, "Route 53, which answers %s", said);
    step_sleep(r->a, THROTTLED_MS, ask);
}

/* Fetches new keys if ours were refused, or corrects our clock if the time was. The next attempt then signs correctly. */
static void on_refused(struct route53_step *r, const struct http_response *response)
{
    char said[300];

    route53_read_error(response->body, response->body_bytes, said, sizeof said);
    if (r->must_fail && strncmp(said, "InvalidChangeBatch", 18) == 0) { /* Amazon checks the policy first */
        end_ok(r, "");
        return;
    }
    if ((strncmp(said, "Throttling", 10) == 0 || strncmp(said, "PriorRequestNotComplete", 23) == 0) &&
        step_left_ms(r->a) > THROTTLED_MS + REQUEST_MS) {
        slow_down(r, said);
        return;
    }
    if (!aws_clock(r->a->env->aws, response->date_s) && response->status_code == 403)
        aws_refused(r->a->env->aws, r->from);
    step_end_failed(r->a, "Route 53 answers %d, %s", response->status_code, said);
}

static void on_changed(struct route53_step *r, const struct http_response *response)
{
    struct change *kept = change_place(r);
    char id[80], change[100];

    if (route53_read_change(response->body, response->body_bytes, id, sizeof id)) {
        if (kept != NULL && !step_is_isolated(r->a)) { /* no check asks after the change of a drill */
            *kept = (struct change){ .service = r->a->service, .takeover = r->a->takeover, .taken_us = clock_now_us() };
            text_set(kept->id, sizeof kept->id, "%.*s", (int)strcspn(id, " "), id);
        }
        text_set(change, sizeof change, "change %s", id);
        end_ok(r, change);
    } else {
        step_end_failed(r->a, "Route 53's answer to the change cannot be read, so the name is read again");
    }
}

/* Only for the log: nothing waits for INSYNC. The change is forgotten, too, if Route 53 does not know it or we may not ask for it. */
static void on_change_status(struct route53_step *r, const struct http_response *response)
{
    struct change *kept = change_place(r);
    char said[100];
    bool in_sync = route53_read_change(response->body, response->body_bytes, said, sizeof said) &&
                   strstr(said, "(INSYNC)") != NULL;

    if (in_sync)
        log_event(LOG_LEVEL_INFO, "route53_in_sync", "service=%s step=%s change=%s within_ms=%" PRId64,
                  r->a->config.name, r->a->name, r->change.id, (clock_now_us() - r->change.taken_us) / 1000);
    if ((in_sync || response->status_code == 403 || response->status_code == 404) && kept != NULL &&
        text_equal(kept->id, r->change.id))
        kept->id[0] = '\0';
    r->question = ASK_ZONE;
    ask(r->a);
}

static void on_zone(struct route53_step *r, const struct http_response *response)
{
    r->question = ASK_RECORDS;
    if (route53_read_zone(response->body, response->body_bytes, &r->zone))
        next_name(r);
    else
        step_end_failed(r->a, "Route 53: the answer describes no zone");
}

static void ask_for_less(struct route53_step *r)
{
    r->page_sets = (r->page_sets + 3) / 4;
    ask(r->a);
}

static void on_answer(struct attempt *a, const struct http_response *response, const struct error *err)
{
    struct route53_step *r = a->self;
    struct error why = ERROR_NONE;

    if (err != NULL)
        step_end_failed(r->a, is_change(r) ? "no answer to the change, so it is read again: %s" : "Route 53: %s",
                        err->text);
    else if (r->question == ASK_CHANGE)
        on_change_status(r, response);
    else if (response->status_code != 200)
        on_refused(r, response);
    else if (r->question == ASK_ZONE)
        on_zone(r, response);
    else if (is_change(r))
        on_changed(r, response);
    else if (response->body_cut && r->page_sets > 1)
        ask_for_less(r);
    else if (route53_read_list(response->body, response->body_bytes, &r->look, &r->batch, &why) != STATUS_OK)
        step_end_failed(r->a, "Route 53: %s", why.text);
    else if (r->look.more)
        ask(r->a);
    else if (r->look.kind == ROUTE53_MARK)
        on_mark(r);
    else
        on_name(r);
}

/* A zone takes one change at a time. The earliest step sends its change first, since its turn ends first. */
static bool change_must_wait(const struct route53_step *r)
{
    bool earlier = true;

    for (unsigned i = 0; i < r->line->turn_count; i++) {
        const struct route53_step *other = r->line->turns[i];

        earlier = earlier && other != r;
        if (other->changing || (earlier && is_change(other)))
            return true;
    }
    return false;
}

/* Keeps the steps of all services together within Amazon's rate limit. A step takes a place in line at once: if steps raced for each free moment, the one
 * whose timer comes last would lose every time. A check takes only a place that is free now, and leaves the burst allowance to the steps. */
static bool may_ask(struct route53_step *r)
{
    struct line *line = r->line;
    int64_t now_us = clock_now_us();

    if (r->due_us == 0) {
        if (r->a->checks && line->next_us > now_us)
            return false;
        line->next_us = line->next_us > now_us ? line->next_us : now_us;
        r->due_us = line->next_us - REQUESTS_AT_ONCE * REQUESTS_PAUSE_US;
        line->next_us += REQUESTS_PAUSE_US;
    }
    if (r->due_us > now_us || (is_change(r) && change_must_wait(r)))
        return false;
    r->due_us = 0;
    r->changing = is_change(r);
    return true;
}

/* The signature requires the parameters to be sorted and encoded. */
static void add_query(const struct route53_look *look, unsigned page_sets, char *url, size_t capacity_bytes)
{
    char identifier[3 * sizeof look->next_identifier], name[3 * DNS_NAME_MAX], type[3 * sizeof look->next_type];

    (void)http_encode(look->next_identifier, identifier, sizeof identifier); /* each fits */
    (void)http_encode(look->name, name, sizeof name);
    (void)http_encode(look->next_type, type, sizeof type);
    text_add(url, capacity_bytes, "?");
    if (identifier[0] != '\0')
        text_add(url, capacity_bytes, "identifier=%s&", identifier);
    text_add(url, capacity_bytes, "maxitems=%u&name=%s%s%s", page_sets, name, look->more ? "&type=" : "", type);
}

static void ask(struct attempt *a)
{
    struct route53_step *r = a->self;
    const char *headers[] = { "Content-Type: text/xml", NULL };
    const struct sigv4 signature = { r->aws.id,       r->aws.secret, r->aws.token,
                                     r->keys->region, "route53",     aws_now_s(a->env->aws) };
    uint32_t left_ms = step_left_ms(a), most_ms = step_growing_ms(a, REQUEST_MS);
    char url[URL_MAX_BYTES + DNS_NAME_MAX + 600], body[ROUTE53_BATCH_MAX_BYTES];
    struct http_request request = { .method = "GET",
                                    .url = url,
                                    .headers = headers,
                                    .timeout_ms = left_ms < most_ms ? left_ms : most_ms,
                                    .response_bytes_max = ANSWER_MAX_BYTES,
                                    .signature = &signature };

    ASSERT(!a->checks || !is_change(r));
    if (!may_ask(r)) {
        step_waits(a, "its turn to ask Route 53, which limits the rate of requests");
        /* The steps of many services may be ahead of a check, which is no finding. */
        if (a->checks && a->deadline_ms < CHECK_MS_MAX)
            a->deadline_ms += PAUSE_MS;
        try_again(r, ask);
        return;
    }
    text_set(url, sizeof url, "%s/2013-04-01/", r->keys->endpoint);
    if (r->question == ASK_CHANGE)
        text_add(url, sizeof url, "change/%s", r->change.id);
    else
        text_add(url, sizeof url, "hostedzone/%s%s", route53_zone_id(r->keys),
                 r->question == ASK_RECORDS ? "/rrset" : "");
    if (is_change(r)) {
        route53_write_batch(&r->batch, &r->wanted, body);
        request.method = "POST";
        request.body = body;
        request.body_bytes = strlen(body);
        request.fresh_connection = true; /* or libcurl might send it twice */
    } else if (r->question == ASK_RECORDS) {
        add_query(&r->look, r->page_sets, url, sizeof url);
    }
    step_waits(a, "Route 53 to %s", is_change(r) ? "take the change" : "list the records");
    step_http(a, &request, on_answer);
}

/* The time in line does not shorten the step's turn. */
static void begin_turn(struct route53_step *r)
{
    struct attempt *a = r->a;
    int64_t until_ms = (clock_now_us() - a->t0_us) / 1000 + step_growing_ms(a, TURN_MS);

    r->line->turns[r->line->turn_count++] = r;
    if (until_ms < a->deadline_ms)
        a->deadline_ms = (uint32_t)until_ms;
    next_name(r);
}

/* The keys are taken last, so that they are fresh. They are missing only in the first moments after coordd starts. */
static void wait_for_turn(struct attempt *a)
{
    struct route53_step *r = a->self;
    struct error err = ERROR_NONE;

    if (!a->checks && r->line->turn_count == STEPS_AT_ONCE) {
        step_waits(a, "the steps of other services to end: Route 53 limits the rate of requests");
        try_again(r, wait_for_turn);
    } else if (aws_keys(a->env->aws, r->from, &r->aws, &err) == STATUS_OK) {
        if (a->checks)
            ask(a);
        else
            begin_turn(r);
    } else if (err.status == STATUS_UNREACHABLE && clock_left_ms(a->t0_us, TURN_MS) > 0) {
        step_waits(a, "%s", err.text);
        try_again(r, wait_for_turn);
    } else {
        step_end_failed(a, "%s", err.text);
    }
}

void route53_step_begin(struct attempt *a)
{
    bool by_site = !action_named(service_config_step(&a->config, a->takeover)->action)->needs_address;
    const char *address = by_site ? NULL : step_address(a); /* last, since it may end the attempt */
    struct route53_step *r;
    const struct change *last;
    struct allowed_lack lack;
    struct error err = ERROR_NONE;

    if (by_site ? step_site(a) == NULL : address == NULL)
        return;
    r = step_self(a, sizeof *r, release);
    *r = (struct route53_step){ .a = a,
                                .line = step_shared(a, &sharing),
                                .keys = a->with,
                                .address = address,
                                .page_sets = SETS_MAX,
                                .right = !step_sentinel_only(a) };
    last = change_place(r);
    if (last != NULL)
        r->change = *last;
    r->question = !a->checks ? ASK_RECORDS : r->change.id[0] != '\0' ? ASK_CHANGE : ASK_ZONE;
    text_set(r->aim, sizeof r->aim, "%s%s", by_site ? "the set of " : "", by_site ? a->site_name : address);
    r->from = route53_step_credentials(r->keys, a->env->allowed, &lack);
    if (r->from == NULL)
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
    else if (sentinel_set(&r->wanted, a->epoch, a->config.name, step_sentinel_site(a), &err) != STATUS_OK)
        step_end_failed(a, "%s", err.text);
    else
        wait_for_turn(a);
}
