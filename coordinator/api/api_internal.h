/* What the files of this room share; nobody else includes this. */
#ifndef COORD_API_API_INTERNAL_H
#define COORD_API_API_INTERNAL_H

#include "api/api.h"
#include "io/http_server.h"
#include "io/json.h"
#include "io/refusals.h"

#define API_SUBMIT_DEADLINE_MS 10000
#define API_SEGMENTS_MAX 6
#define API_STREAMS_OF_ONE 8 /* event streams per client name: half of its connections (io/http_server.h) */

struct services_config; /* config/services.h */
struct applying;
struct follower;
struct api_submission;

struct api {
    uv_loop_t *loop;
    struct api_hooks hooks;
    struct http_server *http;
    struct http_server *checks;  /* NULL: none */
    struct follower *followers;  /* of the events */
    struct api_submission *held; /* submissions that wait for this node to apply them */
    struct applying *reading;    /* services files: the first is being read, the others wait */
    uv_timer_t hold;
    struct refusals refusals; /* keeps the same refusal from being logged again and again */
    uint64_t refused_connections, refused_requests;
    bool closing;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

enum api_role { API_NOBODY, API_VIEWER, API_OPERATOR };

/* One request on its way to its answer. */
struct api_call {
    struct api *api;
    struct http_exchange *x;
    const struct http_incoming *request;
    char path[HTTP_TARGET_MAX_BYTES + 1];
    const char *part[API_SEGMENTS_MAX]; /* of the path: "v1", "services", "app", "why" */
    size_t part_count;
    const struct state *s;     /* what this node has applied; borrowed until the handler returns */
    service_id service;        /* where the path names one */
    const struct service *svc; /* that service; NULL: the path names none */
};

static inline const struct state *api_state(const struct api *api)
{
    return api->hooks.state(api->hooks.ctx);
}

static inline struct api_node api_self(const struct api *api)
{
    struct api_node node;

    api->hooks.node(api->hooks.ctx, &node);
    return node;
}

/* api.c: answering. `body` is taken. */
void api_answer(struct http_exchange *x, int code, struct json_t *body);
/* The error body of docs/openapi.yaml with the HTTP code that belongs to `status`; `fix` may be NULL. */
void api_refuse(struct http_exchange *x, enum status status, const char *fix, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
struct json_t *api_error(enum status status, const char *fix, const char *message);

/* api_routes.c: the handler of the HTTP server; `ctx` is the api. */
void api_route(void *ctx, struct http_exchange *x, const struct http_incoming *request);

void api_get_healthz(const struct api_call *c);
void api_get_primary(const struct api_call *c);
void api_get_dns(const struct api_call *c);
void api_get_events(const struct api_call *c);
void api_get_incidents(const struct api_call *c);
void api_get_report(const struct api_call *c);
/* The operation whose number is the path's third part. NULL: there is none, and the request was answered. */
const struct operation *api_operation_named(const struct api_call *c);
/* What a load balancer is told: 200, or 503 and why. */
int api_primary(const struct api *api, service_id service, const char *site_name, const char **why);

/* api_access.c: who the client is, and what the client may do. */
/* "root@", as the kernel says; "alice", as the certificate says. The leader adds this node's name (core/admission). */
void api_who(const struct http_incoming *request, char out[WHO_MAX_BYTES]);
/* False: the request was answered with 403, counted and logged. */
bool api_allowed(const struct api_call *c, enum api_role needed);
/* Counts and logs a refused request. */
void api_note_refusal(struct api *api, const struct http_incoming *request, const char *reason);
void api_connection_refused(void *ctx, const char *address, const char *why); /* `ctx` is the api */

/* api_view.c: the applied state as JSON. Each api_view_* gives. */
void api_put_text(struct json_t *object, const char *key, const char *text);            /* "" is null */
void api_put_number(struct json_t *object, const char *key, int64_t number);            /* 0 is null */
void api_put_known(struct json_t *object, const char *key, bool known, int64_t number); /* not known is null */
void api_get_status(const struct api_call *c);
void api_get_why(const struct api_call *c);
struct json_t *api_view_service(const struct api *api, service_id service, int64_t now_ms);
struct json_t *api_view_gates(const struct state *s, service_id service, site_id target, enum operation_kind kind,
                              uint32_t overrides, int64_t now_ms);
/* What would keep the service from moving by itself: the gates, a missing majority, and a guard that does not enforce the lease. */
struct json_t *api_view_obstacles(const struct state *s, service_id service, site_id target,
                                  const struct api_node *self, int64_t now_ms);
/* Times that run are counted up to `now_ms`: the log's own time stands still while a dead primary renews nothing. */
struct json_t *api_view_operation(const struct state *s, const struct operation *op, bool with_steps, int64_t now_ms);
struct json_t *api_view_event(const struct state *s, const struct event *event);
/* Puts "heard", which is null while no leader is known. */
void api_put_heard(struct json_t *o, const struct member *m, const struct api_node *node);
struct api_promises api_promises_of(const struct api *api, service_id service);
/* "serving", "closed" or "given"; NULL: no promise is asked for or given. */
const char *api_promises_word(const struct api_promises *promises);

/* api_plan.c: what a failover would do now. Gives; NULL: there is no primary, or no other site. `self` is the node that answers. */
struct json_t *api_view_plan(const struct state *s, service_id service, const struct api_node *self, int64_t now_ms);
/* What a person does in place of a step of the services file; "": not known. */
void api_step_by_hand(const struct state *s, const struct operation *op, const struct step_run *run, char *out,
                      size_t capacity_bytes);
/* What a runbook would do now. Gives. */
struct json_t *api_view_runbook(const struct state *s, service_id service, const struct api_node *self,
                                const struct runbook *runbook);
void api_get_plan(const struct api_call *c);
void api_get_runbook(const struct api_call *c);
/* The runbook that the path names. NULL: there is none, and the request was answered. */
const struct runbook *api_runbook_named(const struct api_call *c);

/* api_judge.c: how a service is doing, for a person: health word, one line, and the command that helps ("" when none is needed). */
enum api_health { API_OK, API_WARNING, API_CRITICAL };
#define API_WAY_OUT_MAX_BYTES 600 /* the longest names five rivals */
struct api_judgement {
    enum api_health health;
    char summary[480];
    char way_out[API_WAY_OUT_MAX_BYTES];
    bool only_a_step; /* it names an open step after the first write, and gives way to other bad news */
};
/* Puts "health", "summary" and "way_out", and returns `object`. */
struct json_t *api_put_judgement(struct json_t *object, struct api_judgement judgement);
void api_judge(const struct state *s, service_id service, const struct api_promises *promises, int64_t now_ms,
               struct api_judgement *out);
/* Sets the health and replaces the summary. */
void api_say(struct api_judgement *out, enum api_health health, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void api_way_out(struct api_judgement *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* True: the gates that ask how the site is doing would let a failover go there. */
bool api_standby_ready(const struct state *s, service_id service, site_id site);

/* api_judge_operation.c: what an open move or runbook waits for. */
void api_judge_operation(const struct state *s, const struct operation *op, struct api_judgement *out);
void api_judge_runbook(const struct state *s, const struct operation *op, struct api_judgement *out);
/* Puts `waits_for` and `way_out` into the view of an operation. */
void api_put_wait(struct json_t *o, const struct state *s, const struct operation *op);
/* Adds to the summary what the last move has left undone. The health stays: a person, or `on_failure`, has chosen to go on without a step. */
void api_recall_last_move(const struct state *s, service_id service, struct api_judgement *out);
/* If the way out is a promotion by hand, appends what that needs first. */
void api_qualify_promote(const struct state *s, const struct service *svc, struct api_judgement *out);

/* api_majority.c */
/* True: without site `lost`, the voters that are heard now could elect no leader. `why` says so, with the repair. */
bool api_no_majority(const struct state *s, const struct links *links, site_id lost, char *why, size_t capacity);
/* When two nodes do not reach each other, the first makes `out` a warning, and the second appends a text. */
void api_judge_links(const struct state *s, const struct links *links, site_id primary, struct api_judgement *out);
void api_warn_of_links(const struct state *s, const struct api_node *node, struct json_t *warnings);

/* api_judge_partner.c: once its lease is enforced again, a sync service acknowledges nothing without a standby. */
bool api_resume_stops_writes(const struct state *s, const struct service *svc);
/* The way out for a service that only waits for `arm` or `resume`. */
void api_way_to_resume(const struct state *s, const struct service *svc, int64_t now_ms, struct api_judgement *out);
/* Replaces `out` when the news about the synchronous standby is worse. */
void api_judge_partner(const struct state *s, const struct service *svc, const struct api_promises *promises,
                       struct api_judgement *out);

/* api_trouble.c: what only the node itself can see. */
struct api_judgement api_judge_certificates(const struct api_node *node);
struct api_judgement api_judge_disk(const struct api_node *node);
/* Judges one of this host's identities for Amazon's services. */
struct api_judgement api_judge_identity(const struct aws_look *look);
/* Judges whether the node's file lists what the configuration names. Returns how many things are missing. */
unsigned api_judge_missing(const struct state *s, const struct api_node *node, struct api_judgement *out);
/* False: this node has no trouble setting synchronous_standby_names, and `out` is as it was. */
bool api_judge_standby_names(const struct api_promises *promises, struct api_judgement *out);
/* Makes `out` a warning when the primary has failed some node's probes for a while, though it is not accused. */
void api_judge_probes(const struct state *s, service_id service, int64_t now_ms, struct api_judgement *out);
/* Adds a hint to a bad judgement: the executor finds no guard at a server that runs, and another node of that site lists the service too. */
void api_judge_executors(const struct state *s, const struct service *svc, struct api_judgement *out);
/* Likewise: a server is no standby, and its node has no path to the primary, so all other advice for that server would fail. */
void api_judge_rejoins(const struct state *s, const struct service *svc, struct api_judgement *out);
/* `out` says that one standby is ready. Makes it a warning when another has stopped receiving: that one may be ahead on another history (docs/decisions/0071). */
void api_judge_other_standbys(const struct state *s, const struct service *svc, int64_t now_ms,
                              struct api_judgement *out);
/* Makes `out` a warning when some node has one about the service. */
void api_judge_troubles(const struct state *s, service_id service, const struct api_trouble *troubles,
                        struct api_judgement *out);
/* These append texts: the other nodes' warnings, and which nodes' clocks are off. */
void api_warn_of_troubles(const struct state *s, const struct api_node *node, struct json_t *warnings);
void api_warn_of_clocks(const struct state *s, const struct api_node *node, struct json_t *warnings);

/* api_report.c */
/* An operation, ended or active; NULL when it is not kept. */
const struct operation *api_find_operation(const struct state *s, operation_id id);
/* The report of an operation, or of a service's present or last drill. `previous`: as in api_report_signed. Gives; NULL: nothing has this number. */
struct json_t *api_report(const struct api *api, operation_id id, const char *previous);

/* api_metrics.c: Prometheus text. */
void api_get_metrics(const struct api_call *c);

/* api_apply.c */
/* The applied services file, or only one service's part of it. Gives: free() it. */
char *api_config_text(const struct state *s, const struct service *only);
void api_config_get(const struct api_call *c);
void api_config_apply(const struct api_call *c);

/* api_trial.c: tries a login at each server that answers now and whose settings `config` changes. `done` fires exactly once, perhaps before this returns;
 * `all` is false when a login with the new settings failed, or a new service has its primary at another site, and `why` says which. Copies what it needs. */
typedef void (*api_trial_done)(void *ctx, bool all, const char *why);
void api_trial(struct api *api, const struct services_config *config, api_trial_done done, void *ctx);

/* api_post.c: requests that become a command. */
void api_promote(const struct api_call *c);
/* What must be read before the command that forces the gates `no`, none of which is firm: each loss that it would allow. */
struct sentence api_price_of_force(const struct state *s, const struct command_operation_start *start, uint32_t no);
void api_takeover(const struct api_call *c);
void api_run(const struct api_call *c);
void api_rejoin(const struct api_call *c);
void api_service_set(const struct api_call *c); /* arm, pause, resume */
void api_operation_act(const struct api_call *c);

/* api_drill.c */
/* The service's present drill, or its last one. Gives; NULL: there was none. */
struct json_t *api_view_drill(const struct state *s, service_id service, const struct drill *d, int64_t now_ms);
/* Adds what drills have to say to the judgement of a service. */
void api_judge_drill(const struct state *s, service_id service, struct api_judgement *out);
struct json_t *api_view_schedule(const struct state *s, const struct service *svc, int64_t now_ms);
void api_drill_check(const struct api_call *c);
void api_drill_start(const struct api_call *c);
void api_drill_stop(const struct api_call *c);

/* api_members.c */
void api_members_get(const struct api_call *c);
void api_member_add(const struct api_call *c);
void api_member_change(const struct api_call *c);
void api_member_transfer(const struct api_call *c);
/* Warnings about how the voters are spread over the sites: a list of texts. Gives. */
struct json_t *api_view_warnings(const struct state *s);

/* api_submit.c: from a request's body to a command in the log, and back to an answer. */

#define API_FORCE_MAX 16
/* The keys that the bodies of most requests choose from. */
struct api_body {
    char site[NAME_MAX_BYTES], step[NAME_MAX_BYTES], to[NAME_MAX_BYTES];
    char reason[DETAIL_MAX_BYTES];
    char argument[ARGUMENT_MAX_BYTES];
    char force[API_FORCE_MAX][NAME_MAX_BYTES]; /* the gates that a person overrides */
    uint8_t force_count;
    char confirm[NAME_MAX_BYTES];
    uint32_t mode;
    int64_t for_ms, soak_ms;
    bool dry_run, fenced, stay;
};

/* Each of these four returns false when the request is wrong; the request has been answered then. */

/* An absent body is an empty object, and a query is refused. Keys that are absent leave `out` as it was. */
bool api_read_record(const struct api_call *c, const struct record *record, void *out);
/* Accepts only the keys named, with blanks between them. Keys that are absent are zero in `out`. */
bool api_read_body(const struct api_call *c, const char *required, const char *optional, struct api_body *out);
/* `out` gets a bit for each gate in `force`. Each must be one of `gates` that may be overridden, and needs a reason and `name` as confirmation. */
bool api_overrides(const struct api_call *c, const struct api_body *in, uint32_t gates, const char *name,
                   uint32_t *out);
/* The site of the path's service that is called `name`; `otherwise` when the name is "". */
bool api_choose_site(const struct api_call *c, const char *name, site_id otherwise, site_id *out);

/* One command, and how its request is answered. */
struct api_submission {
    struct command command;
    char message[300];               /* of a success */
    char fix[API_WAY_OUT_MAX_BYTES]; /* of a refusal by the log; "": none */
    struct json_t *extra;            /* taken; freed at the end unless `done` took it and set it to NULL */
    /* These answer `x`, later. `done` NULL: 200 with `message`. `refused` is for STATUS_REFUSED alone; NULL, or any other no: the log's reason with `fix`.
     * Neither fires when the command may not have entered the log. */
    void (*done)(struct api_submission *submission);
    void (*refused)(struct api_submission *submission);

    /* Set by api_submit. */
    struct api *api;
    struct http_exchange *x;
    service_id service;
    struct outcome outcome;
    int64_t until_us; /* the end of the hold */
    struct api_submission *next;
};
/* Signs the command with the caller's name and submits it. Copies. */
void api_submit(const struct api_call *c, const struct api_submission *submission);
/* For a command that was submitted elsewhere, with `api`, `x` and `outcome` set: answers once this node has applied it. Copies. */
void api_hold(const struct api_submission *submission);
void api_submissions_look(struct api *api); /* after entries were applied, and at closing */
/* {"status":"ok","message":...}. Gives. */
struct json_t *api_success(const char *message);
/* Answers that a command did not enter the log, or may not have. `done`: "nothing was done", or what was done before. */
void api_refuse_submission(struct http_exchange *x, enum status status, const char *done);

/* --- api_judge_lease.c --- */

/* True: this node keeps its server closed although the service is not enforced. */
bool api_judge_withheld(const struct state *s, const struct service *svc, const struct api_promises *promises,
                        struct api_judgement *out);

/* True: the lease is live, but the primary refuses writes. */
bool api_judge_refusal(const struct state *s, const struct service *svc, const struct api_promises *promises,
                       struct api_judgement *out);

/* Sets the way out for a site that asks for no lease. */
void api_way_to_lease(const struct state *s, site_id site, struct api_judgement *out);
/* What ends the silence of the primary's node or guard. The caller adds the name of the site. */
const char *api_repair_of_silence(const struct state *s, const struct service *svc);
/* The server at the primary's site is refused the lease: it is another database, an older copy, or runs without its guard. */
bool api_judge_server(const struct state *s, const struct service *svc, struct api_judgement *out);
/* Another node than the last holder has a primary at that site, and gets no lease for it (promotion_holder_may_wake): whether, and what to do. */
bool api_lease_awaits_guest(const struct state *s, const struct service *svc);
void api_judge_guest(const struct state *s, const struct service *svc, struct api_judgement *out);
/* The operation had promoted its target when the recovered log ends, and a rival may have been promoted since. */
bool api_move_is_doubted(const struct state *s, const struct service *svc);
/* False: the service has no rival (core/rival.h). */
bool api_judge_rival(const struct state *s, const struct service *svc, struct api_judgement *out);
/* Another node hands the renewals on, so the lease looks healthy. But the holder can report nothing, and do no step. */
void api_judge_unheard_holder(const struct state *s, const struct service *svc, struct api_judgement *out);
/* The primary's server is a standby: the first says whether, the second what to do. */
bool api_primary_is_a_standby(const struct state *s, const struct service *svc);
void api_judge_in_recovery(const struct state *s, const struct service *svc, struct api_judgement *out);
/* This node's server takes writes under broken glass. */
void api_judge_glass(const struct state *s, const struct service *svc, const struct api_promises *promises,
                     struct api_judgement *out);
/* The lease of the primary is not live, and no verdict accuses its site. */
void api_judge_ended_lease(const struct state *s, const struct service *svc, struct api_judgement *out);
/* The service has had no lease yet. */
void api_judge_unguarded(const struct state *s, const struct service *svc, struct api_judgement *out);

#endif
