/* The members in the API against docs/openapi.yaml, and in coordctl: over a real socket and the real core. */
#include "api_fixture.h"

static int begin(void **state)
{
    (void)state;
    api_fixture_begin(FIXTURE_READY);
    return 0;
}

AROUND_EACH_TEST(begin, api_fixture_teardown);

static const struct json_t *member(const char *name)
{
    const struct json_t *list;

    assert_int_equal(call("GET", "/v1/members", NULL), 200);
    list = json_look(answer, "members");
    for (size_t i = 0; i < json_item_count(list); i++)
        if (strcmp(json_look_text(json_item(list, i), "name"), name) == 0)
            return json_item(list, i);
    return NULL;
}

TEST(the_list_has_every_key)
{
    static const char *const keys[] = { "id", "name", "site", "address", "role", "witness", "heard", "lag", "version" };
    const struct json_t *m = member("a1");

    assert_non_null(m);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        if (json_look(m, keys[i]) == NULL)
            fail_msg("no key %s", keys[i]);
    assert_int_equal(json_item_count(json_look(answer, "warnings")), 0);
    assert_non_null(json_look(answer, "cluster"));
    assert_non_null(json_look(answer, "generation"));
}

TEST(an_added_node_gets_an_id_and_the_commands_to_type)
{
    const struct json_t *next;
    int64_t id;

    assert_int_equal(call("POST", "/v1/members", "{\"name\":\"d1\",\"site\":\"site-d\",\"address\":\"10.0.0.4:7400\"}"),
                     200);
    id = json_look_int(answer, "id", 0);
    assert_true(id > 3);
    next = json_look(answer, "next");
    assert_true(json_item_count(next) >= 4);
    assert_non_null(strstr(json_item_text(next, json_item_count(next) - 3), "coordd join -c FILE --cluster "));
    assert_int_equal(json_item_count(json_look(answer, "warnings")), 1); /* four voters */
    assert_string_equal(json_look_text(member("d1"), "role"), "joining");
    assert_int_equal(call("POST", "/v1/members", "{\"name\":\"d1\",\"site\":\"site-d\",\"address\":\"10.0.0.5:7400\"}"),
                     409);
    assert_says(answer_text("message"), "coordctl members remove 4 first");
    assert_int_equal(call("POST", "/v1/members/d1/demote", NULL), 200);
    assert_int_equal(call("POST", "/v1/members/d1/promote", NULL), 200);
    assert_int_equal(call("POST", "/v1/members/d1/remove", NULL), 200);
    assert_null(member("d1"));
}

/* A person types these commands beside the authority's key. */
TEST(a_false_leader_chooses_no_name_or_address_in_the_commands_to_type)
{
    const struct json_t *next;

    api_fixture_end();
    api_fixture_begin(FIXTURE_MISLED);
    assert_int_equal(call("POST", "/v1/members", "{\"name\":\"d1\",\"site\":\"site-d\",\"address\":\"10.0.0.4:7400\"}"),
                     200);
    next = json_look(answer, "next");
    assert_string_equal(json_item_text(next, 0), "coordctl pki node DIR d1 --id 4 --address 10.0.0.4");
    assert_says(json_item_text(next, 1), "{ id: 4, node: d1, site: site-d, address: \"10.0.0.4:7400\" }");
    assert_null(strstr(json_item_text(next, json_item_count(next) - 1), "thief"));
    assert_int_equal(json_look_int(member("thief"), "id", 0), 4);
}

TEST(the_certificate_of_an_ipv6_node_is_made_for_its_bare_address)
{
    assert_int_equal(
        call("POST", "/v1/members", "{\"name\":\"d6\",\"site\":\"site-d\",\"address\":\"[fd00::1]:7400\"}"), 200);
    assert_string_equal(strstr(json_item_text(json_look(answer, "next"), 0), "--address"), "--address fd00::1");
    assert_int_equal(call("POST", "/v1/members/d6/remove", NULL), 200);
}

TEST(what_is_no_node_is_not_added)
{
    assert_int_equal(call("POST", "/v1/members", "{\"name\":\"d1\",\"site\":\"site-d\"}"), 400);
    assert_int_equal(
        call("POST", "/v1/members", "{\"name\":\"D 1\",\"site\":\"site-d\",\"address\":\"10.0.0.4:7400\"}"), 400);
    assert_int_equal(call("POST", "/v1/members", "{\"name\":\"d1\",\"site\":\"site-d\",\"address\":\"10.0.0.4\"}"),
                     400);
    assert_says(answer_text("message"), "key 'address': expected an address or a DNS name, and a port");
    assert_int_equal(call("POST", "/v1/members/nobody/remove", NULL), 404);
    assert_int_equal(call("POST", "/v1/members/a1/praise", NULL), 404);
}

TEST(a_refusal_names_the_gate_and_the_exact_override)
{
    assert_int_equal(call("POST", "/v1/members/a1/remove", NULL), 409);
    assert_says(answer_text("message"), "gate lease");
    assert_says(answer_text("fix"), "coordctl members remove 1 --force=lease --reason \"WHY\" --confirm a1");
    assert_int_equal(call("POST", "/v1/members/a1/remove", "{\"force\":[\"lease\"]}"), 400);
    assert_int_equal(
        call("POST", "/v1/members/a1/remove", "{\"force\":[\"lease\"],\"reason\":\"x\",\"confirm\":\"b1\"}"), 400);
    assert_int_equal(
        call("POST", "/v1/members/a1/remove", "{\"force\":[\"quorum\"],\"reason\":\"x\",\"confirm\":\"a1\"}"), 400);
    assert_int_equal(
        call("POST", "/v1/members/1/remove", "{\"force\":[\"lease\"],\"reason\":\"x\",\"confirm\":\"a1\"}"), 200);
    assert_null(member("a1"));
}

TEST(the_reason_of_a_change_is_recorded_without_an_override_too)
{
    assert_int_equal(call("POST", "/v1/members/b1/demote", "{\"reason\":\"ticket 76\"}"), 200);
    assert_int_equal(call("POST", "/v1/members/b1/remove", "{\"reason\":\"ticket 77\"}"), 200);
    assert_int_equal(call("GET", "/v1/events", NULL), 200);
    assert_says(raw, ": ticket 76");
    assert_says(raw, ": ticket 77");
}

TEST(another_node_is_asked_to_lead)
{
    assert_int_equal(call("POST", "/v1/members/transfer", "{\"to\":\"b1\"}"), 200);
    assert_says(answer_text("message"), "b1 shall lead, for 10 minutes");
    assert_int_equal(call("POST", "/v1/members/transfer", NULL), 200);
    assert_int_equal(call("POST", "/v1/members/transfer", "{\"to\":\"nobody\"}"), 404);
}

TEST(a_new_name_is_no_number_since_that_means_an_id)
{
    assert_int_equal(call("POST", "/v1/members", "{\"name\":\"2\",\"site\":\"site-d\",\"address\":\"10.0.0.4:7400\"}"),
                     400);
    assert_non_null(member("b1"));
    assert_int_equal(call("POST", "/v1/members/2/remove", NULL), 200);
    assert_null(member("b1"));
}
