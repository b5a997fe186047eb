/* `coordctl config`: check and sample need no node and use the same readers as coordd. */
#include "ctl/ctl.h"

#include "action/action.h"
#include "base/memory.h"
#include "base/text.h"
#include "config/config.h"
#include "config/reference.h"
#include "config/services.h"

#include <stdlib.h>
#include <string.h>

/* Sites of the node files among the arguments: with them a services file is checked against the cluster it is meant for. */
struct known_cluster {
    struct services_offline sites; /* complete once a node file was read */
    struct raft_timing raft;
    struct services_config *services; /* of the services file among them; NULL: none without a mistake */
};

static void say_lack(void *y, const struct service_config *service, const struct allowed_lack *lack)
{
    yaml_error(y, NULL, "service %s: %s; %s", service->name, lack->what, lack->fix);
}

/* What the services file asks of this host, and the host's file does not list. */
static void check_host(struct yaml *y, struct node_config *config, struct known_cluster *cluster)
{
    const struct services_config *services = cluster->services;

    text_set(config->allowed.file, sizeof config->allowed.file, "%s", yaml_name(y));
    for (unsigned i = 0; services != NULL && i < services->count; i++)
        actions_lack(&services->services[i], services_offline_names(&cluster->sites),
                     services_offline_site(&cluster->sites, config->site), &config->allowed, say_lack, y);
}

/* Reads a file as a services file or a node file, depending on its keys. The result holds the file's mistakes. */
static struct yaml *check_file(const char *path, struct known_cluster *cluster, const char **kind)
{
    struct yaml *y = yaml_from_file(path);

    *kind = "unknown";
    if (yaml_has_key(y, "services")) {
        struct services_config *services = memory_zeroed(sizeof *services);
        struct services_context context = { services_offline_names(&cluster->sites),
                                            cluster->sites.complete ? &cluster->raft : NULL };
        *kind = "services";
        services_read(services, y, &context);
        if (cluster->sites.complete && yaml_error_count(y) == 0) {
            free(cluster->services);
            cluster->services = services;
        } else {
            free(services);
        }
    } else if (yaml_has_key(y, "node") || yaml_has_key(y, "cluster")) {
        struct node_config *config = memory_zeroed(sizeof *config);
        *kind = "node";
        config_read(config, y);
        if (yaml_error_count(y) == 0) {
            cluster->sites.complete = false; /* the file of a node that has joined may list further sites */
            for (uint32_t i = 0; i < config->cluster_count; i++)
                (void)services_offline_site(&cluster->sites, config->cluster[i].site);
            cluster->sites.complete = true;
            cluster->raft = raft_timing_of(config->timing);
            check_host(y, config, cluster);
        }
        free(config);
    } else if (yaml_error_count(y) == 0) {
        yaml_error(y, NULL,
                   "neither a node's file (it has the key 'node') nor a services file (it has the key 'services')");
    }
    return y;
}

static void print_check(const struct ctl *ctl, const struct yaml *y, const char *kind, struct json_t *files)
{
    struct json_t *file = json_make_object(), *errors = json_make_array();
    char *report = yaml_report(y);

    json_put_text(file, "file", yaml_name(y));
    json_put_text(file, "kind", kind);
    for (size_t i = 0; i < yaml_error_count(y); i++) {
        const struct yaml_error *e = yaml_error_at(y, i);
        struct json_t *o = json_make_object();
        json_put_int(o, "line", e->line);
        json_put_int(o, "column", e->column);
        json_put_text(o, "message", e->text);
        json_append(errors, o);
    }
    json_put(file, "errors", errors);
    json_append(files, file);
    if (!ctl->json && report[0] != '\0')
        (void)fprintf(ctl->err, "%s", report);
    else if (!ctl->json)
        ctl_print(ctl, "%s: ok (%s file)\n", yaml_name(y), kind);
    free(report);
}

int ctl_config_check(const struct ctl *ctl)
{
    struct known_cluster cluster;
    struct json_t *answer = json_make_object(), *files = json_make_array();
    bool good = true;

    memset(&cluster, 0, sizeof cluster);
    /* Two passes, so that the order of the files does not matter: node files name the sites, and the services file says what those sites need. */
    for (size_t i = 0; i < 2 * ctl->operand_count; i++) {
        const char *kind;
        yaml_destroy(check_file(ctl->operands[i % ctl->operand_count], &cluster, &kind));
        if (!cluster.sites.complete)
            memset(&cluster, 0, sizeof cluster); /* a services file must not name the sites for the next one */
    }
    for (size_t i = 0; i < ctl->operand_count; i++) {
        const char *kind;
        struct yaml *y = check_file(ctl->operands[i], &cluster, &kind);
        good = good && yaml_error_count(y) == 0;
        print_check(ctl, y, kind, files);
        yaml_destroy(y);
    }
    free(cluster.services);
    json_put_text(answer, "status", good ? "ok" : "invalid");
    json_put(answer, "files", files);
    if (ctl->json)
        ctl_print_json(ctl, answer);
    json_free(answer);
    return good ? CTL_OK : CTL_FAILED;
}

/* The keys of each action, under a heading of its own. */
static int config_actions(const struct ctl *ctl, bool markdown)
{
    for (unsigned i = 0; actions[i] != NULL; i++) {
        const struct record *with = actions[i]->with;
        char *text = markdown ? reference_markdown(with) : reference_man(with);

        ctl_print(ctl, markdown ? "\n### `action: %s`\n\n%s\n\n%s" : ".SS action: %s\n%s\n%s", with->name,
                  actions[i]->help, with->field_count > 0 ? text : "");
        free(text);
    }
    return CTL_OK;
}

/* `config reference` is for the makers of docs/ and man pages. */
int ctl_config_text(const struct ctl *ctl)
{
    const char *what = ctl->operands[0];
    const char *how = ctl->operand_count > 1 ? ctl->operands[1] : "";
    const struct record *record = strcmp(what, "services") == 0 ? &services_record
                                  : strcmp(what, "node") == 0   ? config_record()
                                                                : NULL;
    bool sample = strcmp(ctl->sub, "sample") == 0;
    char *text;

    if (!sample && strcmp(what, "actions") == 0)
        return config_actions(ctl, strcmp(how, "markdown") == 0);
    if (record == NULL || (!sample && strcmp(how, "markdown") != 0 && strcmp(how, "man") != 0))
        return ctl_usage(ctl, "config %s: say node or services%s", ctl->sub, sample ? "" : ", then markdown or man");
    text = sample                         ? reference_sample(record)
           : strcmp(how, "markdown") == 0 ? reference_markdown(record)
                                          : reference_man(record);
    ctl_print(ctl, "%s", text);
    free(text);
    return CTL_OK;
}
