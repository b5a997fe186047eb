#include "daemon/recover.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/fsm.h"
#include "daemon/kept_states.h"
#include "io/clock.h"
#include "raft/storage_recover.h"

#define ANSWER_MS 1500

static bool connects(const struct addrinfo *to)
{
    struct pollfd p = { .events = POLLOUT };
    int wrong = 0;
    socklen_t length = sizeof wrong;
    bool answers;

    p.fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (p.fd < 0)
        return false;
    answers = connect(p.fd, to->ai_addr, to->ai_addrlen) == 0 ||
              (errno == EINPROGRESS && poll(&p, 1, ANSWER_MS) == 1 &&
               getsockopt(p.fd, SOL_SOCKET, SO_ERROR, &wrong, &length) == 0 && wrong == 0);
    (void)close(p.fd);
    return answers;
}

/* Somebody takes connections at this address of the member list. */
static bool member_answers(const char *address)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found = NULL;
    char host[ADDRESS_MAX_BYTES], *port, *name = host;
    bool answers = false;

    text_set(host, sizeof host, "%s", address);
    port = strrchr(host, ':');
    if (port == NULL)
        return false;
    *port++ = '\0';
    if (host[0] == '[' && port > host + 2) {
        name = host + 1;
        port[-2] = '\0';
    }
    if (getaddrinfo(name, port, &hints, &found) != 0)
        return false;
    for (const struct addrinfo *a = found; a != NULL && !answers; a = a->ai_next)
        answers = connects(a);
    freeaddrinfo(found);
    return answers;
}

/* People choose a survivor by the end of its log, and the receipt's numbers would mislead them. */
static void say_where_it_ends(const struct node_config *config, const struct storage_end *end, bool log_is_read)
{
    (void)printf("node %s (id %" PRIu64 ") of cluster %016" PRIx64 ", generation %" PRIu64, config->node,
                 end->identity.id, end->identity.cluster, end->generation);
    if (log_is_read)
        (void)printf(": its log ends at entry %" PRIu64 " of term %" PRIu64, end->last_index, end->last_term);
    (void)printf("\n");
    for (size_t i = 0; i < end->member_count; i++)
        (void)printf("  member %" PRIu64 " at %s%s\n", end->members[i].id, end->members[i].address,
                     end->members[i].voter ? ", votes" : "");
}

static void say_what_it_means(const struct storage_end *end, uint64_t before)
{
    (void)printf(
        "A forced recovery makes this node the whole cluster. It is right only when more than half of the voters are "
        "lost for good.\n"
        "Whatever they decided that this log lacks is forgotten, even a failover. Make sure first that no server "
        "of a service\n"
        "accepts writes but the one that shall be its primary. No earlier proof counts; every primary gets its lease "
        "anew, once its\n"
        "old one has run out. No other node ever comes back under its id.\n"
        "If several nodes survive, run this at each, and choose the highest term, then the highest entry.\n");
    if (before != 0)
        (void)printf("Its log is cut before entry %" PRIu64 ": that entry and the %" PRIu64
                     " behind it are forgotten.\n",
                     before, before < end->last_index ? end->last_index - before : 0);
}

/* --- states that were kept --- */

static void say_state(const char *name, const struct state *s)
{
    const char *between = "";

    (void)printf("  --state %s  ", name);
    for (unsigned i = 0; i < s->service_end; i++) {
        const struct service *svc = &s->services[i];

        if (!svc->present)
            continue;
        (void)printf("%s%s at %s%s", between, svc->config.name, state_site_name(s, svc->primary),
                     svc->paused ? ", paused" : "");
        between = "; ";
    }
    (void)printf("%s\n", between[0] == '\0' ? "no service" : "");
}

/* NULL: it cannot be read, and `err` says why. */
static struct state *state_read(const struct node_config *config, const char *name, struct error *err)
{
    struct state *s = memory_zeroed(sizeof *s);

    if (kept_state_read(config->data_dir, name, s, err) == STATUS_OK)
        return s;
    free(s);
    return NULL;
}

static void say_kept(const struct node_config *config)
{
    struct error err = ERROR_NONE;
    struct kept_list list;

    if (kept_states_list(config->data_dir, &list, &err) != STATUS_OK)
        (void)printf("%s\n", err.text);
    if (list.count > 0)
        (void)printf("Has somebody with a stolen key written to the log? Go back to a state that this node has "
                     "kept, by the time (UTC)\nsince which it was in force:\n");
    for (size_t i = 0; i < list.count; i++) {
        struct state *s = state_read(config, list.names[i], &err);

        if (s != NULL)
            say_state(list.names[i], s);
        else
            (void)printf("  %s\n", err.text);
        free(s);
    }
}

/* Uses the kept state's members in place of the log's, which an attacker may have chosen. */
static enum status state_take(const struct state *s, struct storage_end *end, struct error *err)
{
    if (state_member_slot(s, end->identity.id) < 0 || s->generation > end->generation)
        return error_set(err, STATUS_REFUSED,
                         "that state does not list this node as a member, or is of a later generation than this log");
    end->member_count = 0;
    for (unsigned i = 0; i < NODES_MAX; i++) {
        struct rnode_member *m = &end->members[end->member_count];

        if (s->members[i].id == 0)
            continue;
        *m = (struct rnode_member){ .id = s->members[i].id, .voter = s->members[i].voter };
        (void)text_copy(m->address, sizeof m->address, s->members[i].address);
        end->member_count++;
    }
    return STATUS_OK;
}

/* --- the act --- */

static int refuse(const char *text)
{
    (void)fprintf(stderr, "coordd recover: %s; nothing was changed\n", text);
    return EXIT_FAILURE;
}

/* Writes why the recovery is refused; "" if it is not. */
static void objection(const struct recover_line *line, const struct storage_end *end, const char *cluster,
                      char text[ERROR_TEXT_MAX])
{
    text[0] = '\0';
    if (line->reason[0] == '\0' || strcmp(line->confirm, cluster) != 0) {
        text_set(text, ERROR_TEXT_MAX, "--force needs --reason \"WHY\" --confirm %s", cluster);
        return;
    }
    for (size_t i = 0; i < end->member_count && text[0] == '\0'; i++)
        if (end->members[i].id != end->identity.id && member_answers(end->members[i].address))
            text_set(text, ERROR_TEXT_MAX,
                     "member %" PRIu64 " answers at %s: it is not lost; to recover anyway, stop its coordd first",
                     end->members[i].id, end->members[i].address);
}

static int recover(const struct node_config *config, const struct recover_line *line, const struct storage_end *end,
                   struct state *state)
{
    const struct passwd *user = getpwuid(getuid());
    char who[STORAGE_WHO_MAX_BYTES];
    struct storage_recovery recovery = { .who = who, .reason = line->reason, .before = line->before };
    struct error err = ERROR_NONE;
    uint8_t *bytes = NULL;
    enum status status = STATUS_OK;

    text_set(who, sizeof who, "%s@%s", user != NULL ? user->pw_name : "unknown", config->node);
    if (state != NULL) {
        /* A --before or a false leader may have cut the log since. No index in the state may lie in the future. */
        recovery.state_index = (state->applied_index > end->last_index ? state->applied_index : end->last_index) + 1;
        state_go_on(state, end->generation + 1, recovery.state_index);
        recovery.state = bytes = memory_uninitialized(SNAPSHOT_MAX_BYTES);
        status = snapshot_encode(state, bytes, SNAPSHOT_MAX_BYTES, &recovery.state_bytes);
        ASSERT(status == STATUS_OK); /* it was read from such bytes */
    }
    status = storage_uv_recover(config->data_dir, &recovery, &err);
    free(bytes);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "coordd recover: %s; run the command again\n", err.text);
        return EXIT_FAILURE;
    }
    (void)printf("Generation %" PRIu64
                 " begins with this node. Now: systemctl start coordd; then bring each other node back: "
                 "coordd quarantine there, coordctl members add here.\n",
                 end->generation + 1);
    return EXIT_SUCCESS;
}

/* A node that is alone has no other clock to compare its own with, and the log's time never goes back. */
static void say_clock(void)
{
    time_t now = (time_t)(clock_wall_ms() / 1000);
    char text[40] = "";
    struct tm utc;

    if (gmtime_r(&now, &utc) != NULL)
        (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &utc);
    (void)printf("This host's clock says %s. If that is ahead, correct it first: events and reports would keep the "
                 "wrong time for 16 times as long as it is ahead.\n",
                 text);
}

static void say_how(const struct recover_line *line, const char *cluster)
{
    char way[64] = "";

    if (line->before != 0)
        text_set(way, sizeof way, " --before %" PRIu64, line->before);
    else if (line->state[0] != '\0')
        text_set(way, sizeof way, " --state %s", line->state);
    (void)printf("Nothing was changed. To do it: coordd recover -c FILE%s --force --reason \"WHY\" --confirm %s\n", way,
                 cluster);
}

/* The kept states do not need the log. */
static int refuse_log(const struct node_config *config, const struct recover_line *line, const char *text)
{
    struct error err = ERROR_NONE;
    struct storage_end end;
    int code = refuse(text);

    if (line->state[0] == '\0' && storage_uv_end(config->data_dir, false, &end, &err) == STATUS_OK) {
        say_where_it_ends(config, &end, false);
        say_kept(config);
        (void)printf("--state does not need the log, but this directory: after a theft, do not put it aside.\n");
    }
    return code;
}

int recover_run(const struct node_config *config, const struct recover_line *line)
{
    struct error err = ERROR_NONE;
    struct storage_end end;
    struct state *state = NULL;
    char cluster[20], text[ERROR_TEXT_MAX];
    int code = EXIT_SUCCESS;

    if (line->state[0] != '\0' && line->before != 0)
        return refuse("--state replaces the whole log: there is nothing to cut");
    if (storage_uv_end(config->data_dir, line->state[0] == '\0', &end, &err) != STATUS_OK)
        return refuse_log(config, line, err.text);
    if (storage_check_cut(&end, line->before, &err) != STATUS_OK)
        return refuse(err.text);
    if (line->state[0] != '\0') {
        state = state_read(config, line->state, &err);
        if (state == NULL || state_take(state, &end, &err) != STATUS_OK) {
            free(state);
            return refuse(err.text);
        }
    }
    for (size_t i = 0; i < end.member_count; i++) /* a thief may have written them */
        text_clean(end.members[i].address, strlen(end.members[i].address), false);
    text_set(cluster, sizeof cluster, "%016" PRIx64, end.identity.cluster);
    say_where_it_ends(config, &end, state == NULL);
    say_what_it_means(&end, line->before);
    if (state != NULL) {
        (void)printf("All that its log holds is forgotten, and the cluster goes on from this state:\n");
        say_state(line->state, state);
    } else if (!line->force)
        say_kept(config);
    say_clock();
    if (!line->force)
        say_how(line, cluster);
    else {
        objection(line, &end, cluster, text);
        code = text[0] != '\0' ? refuse(text) : recover(config, line, &end, state);
    }
    free(state);
    return code;
}
