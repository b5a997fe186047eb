/* The plan that is shown is the one that a failover follows. */
#include "core_fixture.h"

#include "api/api_internal.h"
#include "io/json.h"

AROUND_EACH_TEST(core_setup, core_teardown);

static const struct allowed nothing_allowed;

static struct json_t *plan_at(const struct core *k, node_id node)
{
    const struct api_node self = { .id = node, .allowed = &nothing_allowed };

    return api_view_plan(&k->state, APP, &self, k->now_ms);
}

static const struct json_t *step_named(const struct json_t *plan, const char *name)
{
    const struct json_t *steps = json_look(plan, "steps");

    for (size_t i = 0; i < json_item_count(steps); i++)
        if (text_equal(json_look_text(json_item(steps, i), "step"), name))
            return json_item(steps, i);
    fail_msg("the plan has no step %s", name);
    return NULL;
}

static void assert_after(const struct json_t *plan, const char *step, const char *expected)
{
    char *after = json_print(json_look(step_named(plan, step), "after"));

    assert_string_equal(after, expected);
    free(after);
}

/* The same steps at the same sites, by the same nodes, as when the primary is lost indeed. */
static void assert_same_steps(const struct core *k, const struct json_t *plan, const struct operation *op)
{
    const struct json_t *steps = json_look(plan, "steps");

    assert_int_equal(json_item_count(steps), op->run_count);
    for (unsigned i = 0; i < op->run_count; i++) {
        assert_string_equal(json_look_text(json_item(steps, i), "step"), op->runs[i].name);
        assert_string_equal(json_look_text(json_item(steps, i), "site"), state_site_name(&k->state, op->runs[i].site));
        assert_string_equal(json_look_text(json_item(steps, i), "node"),
                            state_node_name(&k->state, plan_run_node(&k->state, op, &op->runs[i])));
    }
}

TEST_ON(a_failover_does_what_the_plan_says, struct core *k)
{
    struct json_t *plan = plan_at(k, NODE_C);

    assert_string_equal(json_look_text(plan, "primary"), "site-a");
    assert_string_equal(json_look_text(plan, "target"), "site-b");
    assert_false(operation_active(core_operation(k)));
    core_ready_to_follow(k);
    assert_same_steps(k, plan, core_operation(k));
    json_free(plan);
}

TEST_ON(a_runbook_does_what_its_plan_says, struct core *k)
{
    const struct api_node self = { .id = NODE_A, .allowed = &nothing_allowed };
    struct service_config *config = &core_app(k)->config;
    struct json_t *plan;

    config->runbook_count = 1;
    text_set(config->runbooks[0].name, NAME_MAX_BYTES, "restore");
    config->runbooks[0].step_count = 2;
    memcpy(config->runbooks[0].steps, config->takeover + 1,
           2 * sizeof config->takeover[0]); /* the second one waits for dns, too */
    config->runbooks[0].steps[1].after_count = 1;
    text_set(config->runbooks[0].steps[1].after[0], NAME_MAX_BYTES, "app");
    plan = api_view_runbook(&k->state, APP, &self, &config->runbooks[0]);
    assert_after(plan, "app", "[]");
    assert_after(plan, "verify", "[\"app\"]");
    assert_string_equal(json_look_text(plan, "site"), "site-a");
    core_command(k, COMMAND_OPERATION_START)->operation_start = (struct command_operation_start){
        .service = APP, .kind = OPERATION_RUNBOOK, .from = A, .to = A, .runbook = "restore"
    };
    assert_accepted(core_apply(k), k);
    assert_same_steps(k, plan, core_operation(k));
    json_free(plan);
}

TEST_ON(each_step_names_those_that_it_waits_for, struct core *k)
{
    struct json_t *plan;

    core_add_c(k);
    core_app(k)->config.accept_vm_pause = false;
    text_set(core_app(k)->config.sites[A].switch_off_program, NAME_MAX_BYTES, "off-a1");
    plan = plan_at(k, NODE_C);
    assert_after(plan, "fence", "[]");
    assert_after(plan, "promote", "[\"sever\",\"fence\",\"switch_off\"]"); /* two standbys are severed */
    assert_after(plan, "canary", "[\"promote\"]");
    assert_after(plan, "checkpoint", "[\"promote\"]");
    assert_after(plan, "dns", "[\"canary\"]");
    assert_after(plan, "verify", "[\"dns\",\"app\"]");
    json_free(plan);
}

TEST_ON(a_long_command_for_a_person_is_whole, struct core *k)
{
    struct takeover_step *step = &core_app(k)->config.takeover[1];
    struct json_t *plan;
    const char *command;

    text_set(step->action, NAME_MAX_BYTES, "kubernetes");
    text_set(step->with, WITH_MAX_BYTES,
             "{\"cluster\": \"production\", \"namespace\": \"tenants-of-the-european-region\", \"replicas\": 3, "
             "\"apply\": \"overlays/production\", \"restart\": true, "
             "\"workloads\": [\"deployment/customer-api\", \"deployment/billing-worker\", \"deployment/mail-worker\", "
             "\"deployment/search-indexer\", \"deployment/report-builder\", \"deployment/the-last-one\"]}");
    plan = plan_at(k, NODE_C);
    command = json_look_text(step_named(plan, "app"), "by_hand");
    assert_true(strlen(command) > 1000);
    assert_says(strrchr(command, '&'), "kubectl --kubeconfig=KUBECONFIG_OF_site-b ");
    assert_says(strrchr(command, '&'), "rollout status deployment/the-last-one");
    json_free(plan);
}

static void expect_sql_by_hand(struct core *k, const char *keys, const char *expected)
{
    struct takeover_step *step = &core_app(k)->config.takeover[1];
    struct json_t *plan;

    text_set(step->action, NAME_MAX_BYTES, "sql");
    text_set(step->with, WITH_MAX_BYTES, "{\"login\": \"db\", %s}", keys);
    plan = plan_at(k, NODE_C);
    assert_says(json_look_text(step_named(plan, "app"), "by_hand"), expected);
    json_free(plan);
}

TEST_ON(a_statement_is_offered_for_pasting_only_if_it_means_the_same_on_one_line, struct core *k)
{
    expect_sql_by_hand(k, "\"statement\": \"DELETE FROM t -- old\\nWHERE a\"",
                       "db: the step's statement, with its line ends");
    expect_sql_by_hand(k, "\"statement\": \"SELECT 1 -- one\", \"expect\": \"1\"", "db, expecting 1: SELECT 1 -- one");
    expect_sql_by_hand(k, "\"statement\": \"SELECT current_setting('coord.site')\"", "after a SET of each coord.*");
}

TEST_ON(a_person_learns_how_to_do_it_by_hand, struct core *k)
{
    struct service_config *config = &core_app(k)->config;
    struct json_t *plan;

    text_set(config->sites[A].switch_off, SWITCH_OFF_MAX_BYTES, "virsh destroy a1");
    text_set(config->sites[B].publish_address, ADDRESS_MAX_BYTES, "192.0.2.2");
    text_set(config->takeover[0].action, NAME_MAX_BYTES, "cloudflare");
    text_set(config->takeover[0].with, WITH_MAX_BYTES,
             "{\"zone\": \"023e105f4ecef8ad9ca31a8372d0c353\", \"name\": \"app.example.org\", \"token\": \"cf\"}");
    config->takeover[1].approve = true;
    config->takeover[1].on_failure = ON_FAILURE_CONTINUE;
    text_set(config->takeover[1].action, NAME_MAX_BYTES, "run");
    text_set(config->takeover[1].with, WITH_MAX_BYTES, "{\"program\": \"start-app\"}");
    text_set(config->takeover[2].action, NAME_MAX_BYTES, "http");
    text_set(config->takeover[2].with, WITH_MAX_BYTES, "{\"url\": \"https://app.example.org/up\"}");
    plan = plan_at(k, NODE_C);
    assert_string_equal(json_look_text(step_named(plan, "app"), "by_hand"),
                        "at site-b, run the program that the node's file lists as start-app");
    assert_string_equal(json_look_text(step_named(plan, "verify"), "by_hand"),
                        "send GET https://app.example.org/up, and expect 2xx");
    assert_string_equal(json_look_text(step_named(plan, "fence"), "by_hand"),
                        "switch the old primary off (virsh destroy a1)");
    assert_non_null(strstr(json_look_text(step_named(plan, "dns"), "by_hand"), "192.0.2.2"));
    assert_string_equal(json_look_text(json_look(step_named(plan, "dns"), "with"), "name"), "app.example.org");
    assert_int_equal(json_look_int(step_named(plan, "dns"), "within_ms", 0), 10000);
    assert_false(json_look_bool(step_named(plan, "dns"), "approve"));
    assert_true(json_look_bool(step_named(plan, "app"), "approve"));
    assert_string_equal(json_look_text(step_named(plan, "app"), "on_failure"), "continue");
    json_free(plan);
}

TEST_ON(what_is_missing_is_known_to_the_node_that_runs_the_step, struct core *k)
{
    struct json_t *plan;

    text_set(core_app(k)->config.takeover[0].with, WITH_MAX_BYTES, "{\"program\": \"point-dns\"}");
    plan = plan_at(k, NODE_C);
    assert_true(json_look_null(step_named(plan, "dns"), "lacks"));
    json_free(plan);
    plan = plan_at(k, NODE_B);
    assert_non_null(strstr(json_look_text(step_named(plan, "dns"), "lacks"), "point-dns"));
    assert_string_equal(json_look_text(step_named(plan, "promote"), "lacks"), "");
    json_free(plan);
}

/* Then the end of the lease proves nothing, and somebody has to go there. */
TEST_ON(a_primary_that_does_not_enforce_its_lease_is_told, struct core *k)
{
    struct json_t *plan = plan_at(k, NODE_C);

    assert_non_null(strstr(json_look_text(plan, "waits_for"), "when its lease has ended"));
    json_free(plan);
    core_app(k)->lease.enforcement.enforcing = false;
    plan = plan_at(k, NODE_C);
    assert_non_null(strstr(json_look_text(plan, "waits_for"), "waiting is not enough"));
    json_free(plan);
}

TEST_ON(a_service_with_one_site_has_no_plan, struct core *k)
{
    core_app(k)->config.site_count = 1;
    assert_null(plan_at(k, NODE_C));
}

TEST_ON(the_plan_says_which_step_a_lost_site_would_not_run, struct core *k)
{
    struct service_config config = core_app(k)->config;
    struct json_t *plan;

    config.takeover[1].at = AT_OTHERS;
    assert_accepted(core_configure(k, &config), k);
    plan = plan_at(k, NODE_C);
    assert_true(json_look_bool(step_named(plan, "app"), "may_be_left_out"));
    assert_false(json_look_bool(step_named(plan, "dns"), "may_be_left_out"));
    core_ready_to_follow(k);
    assert_same_steps(k, plan, core_operation(k));
    json_free(plan);
}

TEST_ON(the_price_of_force_names_each_loss, struct core *k)
{
    const struct command_operation_start start = { .service = APP, .kind = OPERATION_PROMOTE, .from = A, .to = B };

    core_add_c(k);
    assert_accepted(core_renew(k, false), k);
    assert_says(api_price_of_force(&k->state, &start, 1u << GATE_GAP).text, "all that site-a took without a lease");
    core_app(k)->views[C].rival = true;
    assert_string_equal(
        api_price_of_force(&k->state, &start, 1u << GATE_GAP | 1u << GATE_STANDBY).text,
        "only if PostgreSQL at site-c is stopped, and its writes may be lost: only if no newer server is "
        "left (all that was written since site-b was the primary is lost): ");
}

TEST_ON(a_statement_for_the_clone_is_never_offered_for_pasting, struct core *k)
{
    const struct api_node self = { .id = NODE_C, .allowed = &nothing_allowed };
    struct service_config *config = &core_app(k)->config;

    config->runbook_count = 3;
    config->runbooks[0] = (struct runbook){ .name = "drill-isolated" };
    config->runbooks[1] = (struct runbook){ .name = "drill-teardown" };
    config->runbooks[2] = (struct runbook){ .name = "clean" };
    for (unsigned i = 0; i < 3; i++) {
        config->runbooks[i].step_count = 1;
        config->runbooks[i].steps[0] = (struct takeover_step){
            .name = "scrub", .action = "sql", .with = "{\"login\": \"db\", \"statement\": \"DELETE FROM t\"}"
        };
    }
    for (unsigned i = 0; i < 3; i++) {
        struct json_t *plan = api_view_runbook(&k->state, APP, &self, &config->runbooks[i]);

        assert_says(json_look_text(step_named(plan, "scrub"), "by_hand"), i < 2 ? "nothing: " : "DELETE FROM t");
        assert_string_equal(json_look_text(plan, "site"), i < 2 ? "site-b" : "site-a");
        json_free(plan);
    }
}
