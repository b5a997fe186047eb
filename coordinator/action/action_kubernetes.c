/* kubernetes: starts the application at the new site with kubectl. It applies manifests from a folder of the host, scales workloads, and waits until they
 * are ready. Every command states the wanted result, so running it twice does no harm. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "action/action.h"
#include "base/text.h"
#include "deploy/deploy_command.h"
#include "io/clock.h"

#define LABEL_MAX_BYTES 64 /* of Kubernetes' names, with the NUL */
#define WORKLOADS_MAX 6
#define WORKLOAD_MAX_BYTES 80
#define APPLY_MAX_BYTES 90
#define FOLDER_MAX_BYTES 150 /* with a path in it, it is one word of a command */
#define WORDS_BEFORE 7       /* of a command, before its workloads */
#define COMMAND_TEXT_MAX 700
#define LOOK_AGAIN_MS 2000
#define COUNTS "replicas:"
#define REQUEST_TIMEOUT "--request-timeout=30s" /* a cluster that hangs is asked again, not waited for */

_Static_assert(WORDS_BEFORE + WORKLOADS_MAX <= ALLOWED_WORDS_MAX, "every word of a command fits");
_Static_assert(sizeof "--kustomize=" + FOLDER_MAX_BYTES + APPLY_MAX_BYTES <= ALLOWED_WORD_MAX_BYTES, "no path is cut");

/* A cluster that the node's file lists. */
struct cluster {
    char name[NAME_MAX_BYTES];
    char kubectl[FOLDER_MAX_BYTES];
    char config[FOLDER_MAX_BYTES];    /* a kubeconfig: where the cluster is, and who changes it */
    char manifests[FOLDER_MAX_BYTES]; /* files in this folder may be applied; "": none */
};
_Static_assert(sizeof(struct cluster) <= ALLOWED_ITEM_MAX_BYTES, "a cluster fits an item of its list");

/* kubectl splits KUBECONFIG at each colon, and ignores the parts that it does not find. */
static bool is_kubeconfig(const char *text)
{
    return shape_is_path(text) && strchr(text, ':') == NULL;
}

static const struct shape shape_kubeconfig = { is_kubeconfig, "an absolute path without ':'" };

static const struct field cluster_fields[] = {
    FIELD(cluster, name, "name", TEXT, .required = true, .shape = &shape_name, .example = "production",
          .help = "The name by which `cluster` in the services file refers to this Kubernetes cluster."),
    FIELD(cluster, kubectl, "kubectl", TEXT, .shape = &shape_path, .fallback = "/usr/bin/kubectl",
          .help = "Kubernetes' own client on this host, 1.20 or newer. Version 1.20, which Debian 12 has, cannot build "
                  "a kustomization that lists a folder under `resources`."),
    FIELD(cluster, config, "config", TEXT, .required = true, .shape = &shape_kubeconfig,
          .example = "/etc/coord/kubeconfig",
          .help = "A kubeconfig that coordd's user can read. It names this site's cluster and the account that coord "
                  "uses there. The account needs only the rights that the steps need."),
    FIELD(cluster, manifests, "manifests", TEXT, .shape = &shape_path, .example = "/srv/manifests",
          .help = "A folder that only this host's administrator can write to. Steps may apply only what is in this "
                  "folder. Keep no secret in its YAML and JSON files: kubectl may quote them in an error, which enters "
                  "the log. Left out: they may apply nothing."),
};
static const struct record cluster_record = RECORD("cluster", cluster_fields);

struct kubernetes_keys {
    char cluster[NAME_MAX_BYTES];
    char name_space[LABEL_MAX_BYTES];
    char apply[APPLY_MAX_BYTES];
    uint8_t workload_count;
    char workloads[WORKLOADS_MAX][WORKLOAD_MAX_BYTES];
    uint32_t replicas; /* 0: as many as there are */
    bool stop, restart, unchecked;
    char delete[APPLY_MAX_BYTES];
    char wait[WORKLOAD_MAX_BYTES];
    char condition[LABEL_MAX_BYTES];
};

static bool is_label(const char *text)
{
    return text[0] != '\0' && text[0] != '-' && text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0';
}
static const struct shape shape_label = { is_label, "a Kubernetes name (a-z, 0-9 and '-')" };

static bool is_workload(const char *text)
{
    const char *name = strchr(text, '/');

    return name != NULL && is_label(name + 1) &&
           (strncmp(text, "deployment/", 11) == 0 || strncmp(text, "statefulset/", 12) == 0);
}
static const struct shape shape_workload = { is_workload, "deployment/NAME or statefulset/NAME" };

static bool is_object(const char *text)
{
    size_t kind_bytes = strspn(text, "abcdefghijklmnopqrstuvwxyz");

    return kind_bytes > 0 && text[kind_bytes] == '/' && is_label(text + kind_bytes + 1);
}
static const struct shape shape_object = { is_object, "KIND/NAME (job/migrate)" };

static bool is_condition(const char *text)
{
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0';
}
static const struct shape shape_condition = { is_condition, "the name of a condition (Ready, Complete)" };

/* The path becomes part of a command, which a person may paste into a shell. */
static bool is_inside(const char *text)
{
    return text[0] != '/' && strstr(text, "..") == NULL &&
           text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./")] == '\0';
}
static const struct shape shape_inside = { is_inside, "a path inside of `manifests` (overlays/production)" };

static const struct field fields[] = {
    FIELD(kubernetes_keys, cluster, "cluster", TEXT, .required = true, .shape = &shape_name, .example = "production",
          .hint = "where it is stands in the file of each node of the service's sites, under kubernetes: - { name: "
                  "production, config: /PATH/TO/KUBECONFIG, manifests: /FOLDER }; here write cluster: production",
          .help = "The name under which the nodes of each site list that site's cluster, under `kubernetes`."),
    FIELD(kubernetes_keys, name_space, "namespace", TEXT, .shape = &shape_label,
          .help = "The namespace of the step's objects. Left out: the kubeconfig's. Manifests may then name another "
                  "one, but `workloads` and `wait` are not looked for there."),
    FIELD(kubernetes_keys, apply, "apply", TEXT, .shape = &shape_inside, .example = "overlays/production",
          .help = "A folder with a kustomization, or a file (.yaml, .yml, .json), inside `manifests` on the site's "
                  "hosts. It is applied server-side, and overrides others' changes to the same fields."),
    FIELD_LIST(kubernetes_keys, workloads, workload_count, "workloads", TEXTS, .shape = &shape_workload,
               .example = "[ deployment/api, deployment/worker ]",
               .help =
                   "The workloads that the step waits for, until their newest version runs with all replicas. kubectl "
                   "cannot wait for a StatefulSet whose updateStrategy is OnDelete: `wait` for its pod instead."),
    FIELD(kubernetes_keys, replicas, "replicas", INT, .min = 1, .max = 10000,
          .help = "How many replicas of each workload to run, for an application that stands by with none. Left out: "
                  "as many as the cluster is already set to; the step fails while that is none."),
    FIELD(kubernetes_keys, stop, "stop", BOOL,
          .help = "true: the workloads are scaled to no replicas. The step waits until the pods of a StatefulSet are "
                  "gone. Those of a Deployment may still be in their grace period."),
    FIELD(kubernetes_keys, restart, "restart", BOOL,
          .help = "true: the workloads get new pods, to read a new secret for example. This happens once in an "
                  "operation, however often the step is tried."),
    FIELD(kubernetes_keys, delete, "delete", TEXT, .shape = &shape_inside,
          .help = "Like `apply`, but deletes the objects in those manifests. An object that is already gone is not a "
                  "failure, unless the definition of its kind is gone too."),
    FIELD(kubernetes_keys, wait, "wait", TEXT, .shape = &shape_object,
          .help = "Another object that the step waits for at its end, until the object has `condition`. A job that an "
                  "earlier move has left is complete at once: remove it with a `delete` step before this one."),
    FIELD(kubernetes_keys, condition, "condition", TEXT, .shape = &shape_condition,
          .help = "For `wait`: `Complete` for a job, `Ready` for a pod or a certificate."),
    FIELD(kubernetes_keys, unchecked, "unchecked", BOOL,
          .help = "true: the cluster accepts the manifests only during a move, for example because they create their "
                  "own namespace. So no check tries them in a dry run, or counts the replicas (docs/steps.md)."),
};

/* What is applied or deleted; "": nothing. */
static const char *manifests_of(const struct kubernetes_keys *keys)
{
    return keys->apply[0] != '\0' ? keys->apply : keys->delete;
}

static enum status sound(const void *at, struct error *err)
{
    const struct kubernetes_keys *keys = at;
    const char *change = keys->replicas > 0 ? "replicas" : keys->stop ? "stop" : keys->restart ? "restart" : NULL;

    if (keys->workload_count == 0 && change != NULL)
        return error_set(err, STATUS_INVALID, "key '%s' needs the key 'workloads'", change);
    if (keys->workload_count == 0 && manifests_of(keys)[0] == '\0' && keys->wait[0] == '\0')
        return error_set(err, STATUS_INVALID,
                         "an action without 'apply' needs the key 'workloads', 'delete' or 'wait'");
    if (keys->stop && (keys->replicas > 0 || keys->restart))
        return error_set(err, STATUS_INVALID, "key 'stop' contradicts 'replicas' and 'restart'");
    if (keys->apply[0] != '\0' && keys->delete[0] != '\0')
        return error_set(err, STATUS_INVALID, "'apply' and 'delete' need a step each");
    if ((keys->wait[0] != '\0') != (keys->condition[0] != '\0'))
        return error_set(err, STATUS_INVALID, "the keys 'wait' and 'condition' need each other");
    return STATUS_OK;
}

static enum status sound_in_drill(const char *name_space, const char *service, bool teardown, struct error *err)
{
    if (teardown)
        return error_set(err, STATUS_INVALID,
                         "could delete production's objects: leave it out, since the teardown deletes what "
                         "drill-isolated has applied");
    if (name_space == NULL || strncmp(name_space, "drill-", 6) != 0 || !text_equal(name_space + 6, service))
        return error_set(err, STATUS_INVALID,
                         "needs `namespace: drill-%s`: the drill cuts all pods of its namespace off", service);
    return STATUS_OK;
}

static const struct record record = {
    .name = "kubernetes", .fields = fields, .field_count = sizeof fields / sizeof fields[0], .sound = sound
};

struct kubernetes_step {
    const struct cluster *cluster;
    unsigned place;                      /* of the next command */
    bool dry_run;                        /* the running command is one */
    bool counts;                         /* the running command reads the numbers of replicas, and is the last */
    char right[WORKLOAD_MAX_BYTES + 10]; /* that the running command asks for: "scale deployment/api"; "": none */
};

static void word_for_manifests(const struct kubernetes_keys *keys, const struct cluster *cluster,
                               struct allowed_program *out)
{
    const char *end = strrchr(manifests_of(keys), '.');
    bool is_file = end != NULL && (text_equal(end, ".yaml") || text_equal(end, ".yml") || text_equal(end, ".json"));

    deploy_word(out, "--%s=%s/%s", is_file ? "filename" : "kustomize", cluster->manifests, manifests_of(keys));
}

static void words_for_change(const struct kubernetes_keys *keys, struct allowed_program *out)
{
    deploy_word(out, REQUEST_TIMEOUT);
    if (keys->apply[0] != '\0') {
        deploy_word(out, "apply");
        deploy_word(out, "--server-side");
        deploy_word(out, "--force-conflicts");
    } else {
        deploy_word(out, "delete");
        deploy_word(out, "--ignore-not-found");
    }
}

static void words_for_workloads(const struct kubernetes_keys *keys, struct allowed_program *out)
{
    for (unsigned i = 0; i < keys->workload_count; i++)
        deploy_word(out, "%s", keys->workloads[i]);
}

/* `rollout restart` writes the time into the pods' template, so each attempt would restart them again. An attempt writes the operation's number there instead. */
static void words_for_restart(const struct attempt *a, struct allowed_program *out)
{
    if (a == NULL) {
        deploy_word(out, "rollout");
        deploy_word(out, "restart");
        return;
    }
    deploy_word(out, REQUEST_TIMEOUT);
    deploy_word(out, "patch");
    deploy_word(out, "--type=merge");
    deploy_word(out,
                "--patch={\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"coord/restarted-by\":\"%" PRIu64
                " %s\"}}}}}",
                a->operation, a->name);
}

/* `rollout status` is content with a StatefulSet that should have no pods and has them all. With a timeout, `scale` waits until they are gone. */
static bool waits_by_scale(const struct kubernetes_keys *keys, const char *workload)
{
    return keys->stop && strncmp(workload, "statefulset/", 12) == 0;
}

static void words_for_rollout(const struct kubernetes_keys *keys, const char *workload, struct allowed_program *out)
{
    if (waits_by_scale(keys, workload)) {
        deploy_word(out, "scale");
        deploy_word(out, "--replicas=0");
        deploy_word(out, "--timeout=24h"); /* the step's deadline comes first */
    } else {
        deploy_word(out, "rollout");
        deploy_word(out, "status");
    }
    deploy_word(out, "%s", workload);
}

/* `rollout status` is content with any number of replicas, and a controller such as Argo CD may have set ours back. Prints "replicas: 2 0". */
static void words_for_count(const struct attempt *a, struct allowed_program *out)
{
    const struct kubernetes_keys *keys = a->with;

    ((struct kubernetes_step *)a->self)->counts = true;
    deploy_word(out, REQUEST_TIMEOUT);
    deploy_word(out, "get");
    deploy_word(out, "--output=jsonpath=" COUNTS " {%s.spec.replicas}{\"\\n\"}",
                keys->workload_count > 1 ? ".items[*]" : "");
    words_for_workloads(keys, out);
}

extern const struct action action_kubernetes;

/* True if this step, one above it in the list or an early one may create the step's objects, or with `or_scaled` may give them replicas. */
static bool may_be_created(const struct attempt *a, bool or_scaled)
{
    bool may = a->takeover >= a->config.takeover_count; /* a runbook may rely on what the takeover has created */

    for (unsigned i = 0; !may && i < a->config.takeover_count; i++) {
        const struct takeover_step *step = &a->config.takeover[i];
        const struct action *action = action_named(step->action);
        struct kubernetes_keys *keys = action == &action_kubernetes ? action_keys(action, step, NULL) : NULL;
        bool creates = keys != NULL ? keys->apply[0] != '\0' || (or_scaled && keys->replicas > 0)
                                    : action == NULL || action->may_deploy;

        may = (i <= a->takeover || step->early) && (creates || (step->approve && i != a->takeover));
        free(keys);
    }
    return may;
}

/* The manifests are sound, the cluster answers and takes the login, and the workloads exist unless a step may create them. */
static void words_for_read(const struct attempt *a, const struct cluster *cluster, struct allowed_program *out)
{
    const struct kubernetes_keys *keys = a->with;

    deploy_word(out, "get");
    deploy_word(out, "--output=name");
    if (manifests_of(keys)[0] != '\0' || keys->workload_count == 0 || may_be_created(a, false))
        deploy_word(out, "--ignore-not-found");
    if (manifests_of(keys)[0] != '\0')
        word_for_manifests(keys, cluster, out);
    else if (keys->workload_count > 0)
        words_for_workloads(keys, out);
    else
        deploy_word(out, "%s", keys->wait);
}

static bool words_for_right(const char *verb, bool scales, const char *workload, struct kubernetes_step *k,
                            struct allowed_program *out)
{
    text_set(k->right, sizeof k->right, "%s %s%s", verb, scales ? "the scale of " : "", workload);
    deploy_word(out, "auth");
    deploy_word(out, "can-i");
    deploy_word(out, "%s", verb);
    deploy_word(out, "%s", workload);
    if (scales)
        deploy_word(out, "--subresource=scale");
    return true;
}

/* In a runbook, or at another site, the workloads may stand by with no replicas. */
static bool restarts_what_runs(const struct kubernetes_keys *keys, const struct attempt *a)
{
    return keys->restart && keys->replicas == 0 &&
           (a->takeover >= TAKEOVER_MAX || a->config.takeover[a->takeover].at != AT_TARGET);
}

/* Changes nothing. Rights are asked for, since a dry run needs a workload that exists. One workload stands for those of its kind that follow it: a kubectl
 * that fetches a cloud's token takes a second each time. False: there are no more commands. */
static bool words_for_check(const struct attempt *a, unsigned place, struct allowed_program *out)
{
    const struct kubernetes_keys *keys = a->with;
    struct kubernetes_step *k = a->self;

    k->dry_run = false;
    if (place-- == 0) {
        words_for_read(a, k->cluster, out);
        return true;
    }
    if (keys->apply[0] != '\0' && !keys->unchecked && place-- == 0) {
        words_for_change(keys, out);
        deploy_word(out, "--dry-run=server");
        k->dry_run = true;
        word_for_manifests(keys, k->cluster, out);
        return true;
    }
    for (unsigned i = 0; i < keys->workload_count; i++) {
        if (i > 0 && keys->workloads[i][0] == keys->workloads[i - 1][0])
            continue;
        if (place-- == 0)
            return words_for_right("watch", false, keys->workloads[i], k, out);
        if ((keys->replicas > 0 || keys->stop) && place-- == 0)
            return words_for_right("patch", true, keys->workloads[i], k, out);
        if (waits_by_scale(keys, keys->workloads[i]) && place-- == 0)
            return words_for_right("get", true, keys->workloads[i], k, out);
        if (keys->restart && place-- == 0)
            return words_for_right("patch", false, keys->workloads[i], k, out);
    }
    if (keys->workload_count == 0 || keys->stop || keys->unchecked || restarts_what_runs(keys, a) ||
        may_be_created(a, true))
        return false;
    k->right[0] = '\0';
    words_for_count(a, out);
    return true;
}

/* coord-clone isolates the namespace of an isolated drill before anything is applied there, and clears it afterwards. */
static void words_for_drill(const struct kubernetes_keys *keys, const struct cluster *cluster, const struct attempt *a,
                            struct allowed_program *out)
{
    step_clone_program(a, out->run[out->word_count++], ALLOWED_WORD_MAX_BYTES);
    deploy_word(out, "%s", step_removes(a) ? "clear" : "admit");
    deploy_word(out, "%s", a->local != NULL ? a->local->drill_dir : "");
    deploy_word(out, "%s", cluster->kubectl);
    deploy_word(out, "%s", keys->name_space);
    if (manifests_of(keys)[0] != '\0')
        word_for_manifests(keys, cluster, out);
}

/* Builds command number `place`, in the order apply or delete, scale, restart, waits, count. `a` NULL: as a person would type it. False: there are no more. */
static bool command_at(const struct kubernetes_keys *keys, const struct cluster *cluster, const struct attempt *a,
                       unsigned place, struct allowed_program *out)
{
    out->word_count = 0;
    if (a != NULL && (step_removes(a) || (a->part == PART_ISOLATED && place-- == 0))) {
        words_for_drill(keys, cluster, a, out);
        return !step_removes(a) || place == 0;
    }
    deploy_word(out, "%s", cluster->kubectl);
    if (a != NULL) /* kubectl ignores a missing file in KUBECONFIG, and asks localhost or the cluster that it runs in */
        deploy_word(out, "--kubeconfig=%s", cluster->config);
    if (keys->name_space[0] != '\0')
        deploy_word(out, "--namespace=%s", keys->name_space);
    if (a != NULL && a->checks)
        return words_for_check(a, place, out);
    if (manifests_of(keys)[0] != '\0' && place-- == 0) {
        words_for_change(keys, out);
        word_for_manifests(keys, cluster, out);
    } else if ((keys->replicas > 0 || keys->stop) && place-- == 0) {
        deploy_word(out, REQUEST_TIMEOUT);
        deploy_word(out, "scale");
        deploy_word(out, "--replicas=%" PRIu32, keys->replicas);
        words_for_workloads(keys, out);
    } else if (keys->restart && place-- == 0) {
        words_for_restart(a, out);
        words_for_workloads(keys, out);
    } else if (place < keys->workload_count) {
        words_for_rollout(keys, keys->workloads[place], out);
    } else if (keys->wait[0] != '\0' && place == keys->workload_count) {
        deploy_word(out, "wait");
        deploy_word(out, "--timeout=24h"); /* the step's deadline comes first */
        deploy_word(out, "--for=condition=%s", keys->condition);
        deploy_word(out, "%s", keys->wait);
    } else if (a != NULL && keys->workload_count > 0 && !restarts_what_runs(keys, a)) {
        words_for_count(a, out);
    } else {
        return false;
    }
    return true;
}

/* As a person types it. */
static void say(const struct allowed_program *program, char *out, size_t capacity_bytes)
{
    for (unsigned i = 0; i < program->word_count; i++)
        text_add(out, capacity_bytes, "%s%s", i > 0 ? " " : "", program->run[i]);
}

/* The person's present context may be another site's cluster, where a `stop` would stop production. */
static void by_hand(const void *with, const char *site, char *out, size_t capacity_bytes)
{
    struct cluster own = { .manifests = "MANIFESTS" };
    struct allowed_program program;

    text_set(own.kubectl, sizeof own.kubectl, "kubectl --kubeconfig=KUBECONFIG_OF_%s", site);
    for (unsigned i = 0; command_at(with, &own, NULL, i, &program); i++) {
        text_add(out, capacity_bytes, "%s", i > 0 ? " && " : "");
        say(&program, out, capacity_bytes);
    }
}

static const struct cluster *cluster_of(const struct kubernetes_keys *keys, const struct allowed *allowed,
                                        struct allowed_lack *lack)
{
    const struct cluster *found = allowed_item(allowed, &cluster_record, keys->cluster);
    bool applies = manifests_of(keys)[0] != '\0';

    if (found != NULL && (!applies || found->manifests[0] != '\0'))
        return found;
    text_set(lack->what, sizeof lack->what, "this host lists no %s %s",
             found != NULL ? "manifests for the Kubernetes cluster" : "Kubernetes cluster", keys->cluster);
    text_set(lack->fix, sizeof lack->fix,
             "%s - { name: %s, config: /PATH/TO/KUBECONFIG%s } under kubernetes: in %s, and restart coordd",
             found != NULL ? "make it" : "add", keys->cluster, applies ? ", manifests: /FOLDER" : "", allowed->file);
    return NULL;
}

static bool ready(const void *with, const struct site_config *here, const struct allowed *allowed,
                  struct allowed_lack *lack)
{
    (void)here;
    return cluster_of(with, allowed, lack) != NULL;
}

static void end_done(struct attempt *a, const char *remark)
{
    const struct kubernetes_keys *keys = a->with;
    char done[DETAIL_MAX_BYTES] = "";

    if (a->checks) {
        step_end_ok(a, "the cluster answers, and the check found nothing in the way");
        return;
    }
    if (manifests_of(keys)[0] != '\0')
        text_add(done, sizeof done, ", %s %s", manifests_of(keys), keys->apply[0] != '\0' ? "applied" : "deleted");
    if (keys->workload_count > 0)
        text_add(done, sizeof done, ", %u %s %s", (unsigned)keys->workload_count,
                 keys->workload_count == 1 ? "workload" : "workloads", keys->stop ? "stopped" : "ready");
    if (keys->wait[0] != '\0')
        text_add(done, sizeof done, ", %s is %s", keys->wait, keys->condition);
    step_end_ok(a, "%s after %" PRId64 " ms%s", done + 2, (clock_now_us() - a->t0_us) / 1000, remark);
}

/* An autoscaler may choose any number but 0. */
static void end_counted(struct attempt *a)
{
    const struct kubernetes_keys *keys = a->with;
    const char *at = strncmp(a->output, COUNTS, strlen(COUNTS)) == 0 ? a->output + strlen(COUNTS) : "";

    for (unsigned i = 0; i < keys->workload_count; i++) {
        char *end;
        unsigned long count = strtoul(at, &end, 10);

        if (end == at) { /* a wrapper of kubectl may print the last line, and that must not hold a failover up */
            end_done(a, "; the number of replicas could not be read");
            return;
        }
        if (count == 0 && !keys->stop && keys->replicas == 0) {
            step_end_failed(a, "%s has no replicas, so nothing would run: give the step `replicas`",
                            keys->workloads[i]);
            return;
        }
        if ((count == 0) != keys->stop) {
            step_end_failed(a, "%s was set back to %lu replicas: stop Argo CD, Flux or KEDA from setting that number",
                            keys->workloads[i], count);
            return;
        }
        at = end;
    }
    end_done(a, "");
}

static void on_ended(struct attempt *a, const struct error *err);

/* Begins the next command, or ends the attempt after the last one. */
static void next(struct attempt *a)
{
    const struct kubernetes_keys *keys = a->with;
    struct kubernetes_step *k = a->self;
    struct allowed_program program = { .variable_count = 1, .show_output = true };
    char said[COMMAND_TEXT_MAX] = "";

    if (step_awaits_news(a, next))
        return;
    if (command_at(keys, k->cluster, a, k->place++, &program)) {
        text_set(program.environment[0], ALLOWED_WORD_MAX_BYTES, "KUBECONFIG=%s", k->cluster->config);
        say(&program, said, sizeof said);
        step_waits(a, "%s", said);
        a->output[0] = '\0';
        step_program(a, &program, NULL, on_ended);
    } else if (step_removes(a)) {
        step_end_ok(a, "its objects are deleted, and %s has no pods", keys->name_space);
    } else {
        end_done(a, "");
    }
}

/* kubectl does not wait for a Deployment that is overdue. But a release that reached the standby site long ago may only have lacked a database that takes writes. */
static void look_again(struct attempt *a, const struct error *err)
{
    ((struct kubernetes_step *)a->self)->place--;
    step_waits(a, "a workload that is overdue (%s)", err->text);
    step_sleep(a, LOOK_AGAIN_MS, next);
}

static void on_ended(struct attempt *a, const struct error *err)
{
    const struct kubernetes_keys *keys = a->with;
    const struct kubernetes_step *k = a->self;
    const char *said = err != NULL ? err->text : "";

    if (strstr(said, "exceeded its progress deadline") != NULL)
        look_again(a, err);
    else if (a->checks && keys->unchecked &&
             (strstr(said, "no matches for kind") != NULL || strstr(said, "CRDs are installed") != NULL))
        next(a); /* an earlier step of the move may define that kind */
    else if (err != NULL && k->right[0] != '\0' && strncmp(a->output, "no", 2) == 0)
        step_end_failed(a, "the kubeconfig's account may not %s: give it the rules in docs/configuration.md", k->right);
    else if (err != NULL && k->dry_run)
        step_end_failed(a, "dry run (`unchecked: true` if only a move can pass it): %s", TEXT_SHORT(err->text, 100));
    else if (err != NULL)
        step_end_failed(a, "%s", err->text);
    else if (k->counts)
        end_counted(a);
    else
        next(a);
}

static void begin(struct attempt *a)
{
    struct kubernetes_step *k = step_self(a, sizeof *k, NULL);
    struct allowed_lack lack;

    k->cluster = cluster_of(a->with, a->env->allowed, &lack);
    if (k->cluster == NULL)
        step_end_failed(a, "%s: %s", lack.what, lack.fix);
    else
        next(a);
}

const struct action action_kubernetes = {
    .with = &record,
    .with_bytes = sizeof(struct kubernetes_keys),
    .help = "Starts the application in the new site's Kubernetes cluster, by `kubectl`, and waits until it is ready. "
            "Also stops, restarts and deletes.",
    .listed = &cluster_record,
    .listed_help =
        "The Kubernetes clusters of this site where the application can be started. The services file only names them.",
    .ready = ready,
    .check = begin,
    .removes = true,
    .by_hand = by_hand,
    .target = "namespace",
    .sound_in_drill = sound_in_drill,
    .begin = begin,
};
