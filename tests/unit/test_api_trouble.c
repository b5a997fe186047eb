/* What status says about the node itself: its disk, and what its file lacks. */
#include "core_fixture.h"

#include "api/api_internal.h"

AROUND_EACH_TEST(core_setup, core_teardown);

TEST(a_disk_is_judged_by_what_is_free)
{
    static const struct {
        struct space space;
        enum api_health health;
        const char *summary, *way_out;
    } rows[] = {
        { { SPACE_ENOUGH, 256u << 20, false }, API_OK, "", "" },
        { { SPACE_LOW, 255u << 20, false },
          API_WARNING,
          "255 MiB free on the disk of /d: a full disk ends this node",
          "make room there: at least 256 MiB" },
        { { SPACE_SHORT, 3u << 20, false },
          API_CRITICAL,
          "3 MiB free on the disk of /d: this node would not start again",
          "make room there: at least 256 MiB" },
    };
    struct api_judgement out;

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        out = api_judge_disk(&(struct api_node){ .space = rows[i].space, .data_dir = "/d" });
        assert_int_equal(out.health, rows[i].health);
        assert_string_equal(out.summary, rows[i].summary);
        assert_string_equal(out.way_out, rows[i].way_out);
    }
}

/* What a node would need in a failover: of its own site the program and the key, and the password of each server that it looks at. */
TEST_ON(a_name_that_this_host_does_not_list_is_told_with_the_line_to_add, struct core *k)
{
    static struct allowed allowed = { .file = "/etc/coord/node.yaml" };
    struct service_config *config = &k->state.services[APP].config;
    struct api_node node = { .allowed = &allowed };
    struct api_judgement out;

    text_set(node.site, sizeof node.site, "%s", state_site_name(&k->state, config->sites[1].site));
    config->takeover_count = 0;
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 0);
    assert_int_equal(out.health, API_OK);
    text_set(config->sites[0].password, NAME_MAX_BYTES, "postgres");
    text_set(config->sites[0].host, HOST_MAX_BYTES, "10.1.0.5");
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_int_equal(out.health, API_WARNING);
    assert_string_equal(out.summary, "service app: this host lists no secret postgres");
    assert_string_equal(out.way_out, "add - { name: postgres, from: \"file:/PATH\", for: [ \"10.1.0.5\" ] } under "
                                     "secrets: in /etc/coord/node.yaml, and restart coordd");
    allowed.secret_count = 1;
    allowed.secrets[0] = (struct allowed_secret){ .name = "postgres", .host_count = 1, .hosts = { "10.9.9.9" } };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_string_equal(out.summary, "service app: this host does not send secret postgres to 10.1.0.5");
    assert_string_equal(out.way_out, "if that is a server of yours, add \"10.1.0.5\" to `for` of that secret in "
                                     "/etc/coord/node.yaml, and restart coordd");
    config->takeover_count = 2;
    config->takeover[0] = (struct takeover_step){ .action = "run", .with = "{\"program\": \"start-app\"}" };
    config->takeover[1] = (struct takeover_step){
        .action = "rfc2136",
        .with = "{\"zone\": \"a.org\", \"name\": \"x.a.org\", \"servers\": [\"10.0.0.1:53\"], \"key\": \"tsig\"}"
    };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 3);
    assert_string_equal(
        out.summary, "service app: this host lists no program start-app (and 2 more: event=not_listed or check_failed "
                     "in its log)");
}

TEST_ON(a_redis_that_is_to_follow_needs_the_secret_of_each_other_site, struct core *k)
{
    static struct allowed allowed = { .secret_count = 2,
                                      .secrets = { { .name = "redis" }, { .name = "redis-site-b" } } };
    struct service_config *config = &core_app(k)->config;
    struct api_node node = { .site = "site-a", .allowed = &allowed };
    const struct takeover_step follow = { .action = "redis",
                                          .with = "{\"login\": \"redis\", \"command\": \"follow\"}" };
    struct api_judgement out;

    core_add_c(k);
    config->takeover_count = 1;
    config->takeover[0] = (struct takeover_step){ .action = "redis", .with = "{\"login\": \"redis\"}" };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 0);
    config->runbook_count = 1;
    config->runbooks[0] = (struct runbook){ .name = "stand-by", .step_count = 1, .steps = { follow } };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_string_equal(out.summary, "service app: this host lists no secret redis-site-c");
    allowed.secrets[allowed.secret_count++] = (struct allowed_secret){ .name = "redis-site-c" };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 0);

    allowed.secrets[allowed.secret_count++] = (struct allowed_secret){ .name = "the-redis-of-all-sessions" };
    config->runbooks[0].steps[0] =
        (struct takeover_step){ .action = "redis",
                                .with = "{\"login\": \"the-redis-of-all-sessions\", \"command\": \"follow\"}" };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_says(out.way_out, "a name has at most 31 characters: shorten the step's `login`");
}

TEST_ON(a_node_whose_file_names_another_site_or_node_is_told, struct core *k)
{
    static struct allowed allowed = { .file = "node.yaml" };
    struct api_node node = { .id = NODE_C, .site = "site-c", .allowed = &allowed };
    struct api_judgement out;

    text_set(node.name, sizeof node.name, "x1");
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_says(out.summary, "its file says node: x1");
    text_set(node.name, sizeof node.name, "%s", state_node_name(&k->state, NODE_C));
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 0);
    text_set(node.site, sizeof node.site, "site-x");
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_says(out.summary, "a member at site-c, and its file says site: site-x");
}

TEST_ON(a_node_with_another_timing_than_the_cluster_is_told_which, struct core *k)
{
    static struct allowed allowed = { .file = "node.yaml" };
    struct api_node node = { .site = "site-c", .allowed = &allowed, .election_ms = k->state.election_ms };
    struct api_judgement out;

    assert_int_equal(api_judge_missing(&k->state, &node, &out), 0);
    node.election_ms = raft_timing_of(PROFILE_REGION).election_ms;
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_string_equal(out.way_out, "write timing: metro in node.yaml, and restart coordd");
}

/* No services file can say an empty endpoint, but a member's forged entry can. Each node reads the step when it applies the entry, and at every start. */
TEST_ON(an_empty_key_of_a_step_has_its_default, struct core *k)
{
    static struct allowed allowed;
    struct service_config *config = &core_app(k)->config;
    struct api_node node = { .site = "site-a", .allowed = &allowed };
    struct api_judgement out;

    text_set(config->sites[0].publish_address, ADDRESS_MAX_BYTES, "10.1.0.5");
    config->takeover_count = 1;
    config->takeover[0] =
        (struct takeover_step){ .action = "route53",
                                .with = "{\"zone\": \"Z1\", \"name\": \"a.org\", \"endpoint\": \"\"}" };
    assert_int_equal(api_judge_missing(&k->state, &node, &out), 1);
    assert_string_equal(out.summary, "service app: this host lists no secret aws");
}
