/* The node's file, the services file, and the pages that are printed from their tables. */
#include "action/action.h"
#include "base/shape.h"
#include "base/text.h"
#include "config/config.h"
#include "config/reference.h"
#include "config/services.h"
#include "io/pg.h"
#include "tests/test.h"
#include "yaml_fixture.h"

#define NODE_HEAD "node: b1\nsite: site-b\ndata_dir: /var/lib/coord/b1\nlisten: \"127.10.2.1:7400\"\n"
#define NODE_LOOPBACK "insecure_loopback: true\n"
#define NODE_TLS "tls: { certificate: /t/node.crt, key: /t/node.key, authority: /t/authority.crt }\n"
#define NODE_CLUSTER                                                                                                   \
    "cluster:\n"                                                                                                       \
    "  - { id: 1, node: a1, site: site-a, address: \"127.10.1.1:7400\" }\n"                                            \
    "  - { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" }\n"                                            \
    "  - { id: 3, node: c1, site: site-c, address: \"127.10.3.1:7400\", witness: true }\n"

static struct node_config node;

/* `mistakes`: one per line, "line:column: text". */
static void expect_node(const char *text, const char *mistakes)
{
    struct yaml *y = yaml_from_bytes("n.yaml", text, strlen(text));

    memset(&node, 0, sizeof node);
    config_read(&node, y);
    assert_string_equal(mistakes_of(y), mistakes);
}

TEST(the_api_has_an_address_of_its_own)
{
    expect_node(NODE_HEAD NODE_TLS "api: \"10.0.0.5:7401\"\n" NODE_CLUSTER, "");
    assert_string_equal(node.api, "10.0.0.5:7401");
    expect_node(NODE_HEAD NODE_TLS NODE_CLUSTER, "");
    assert_string_equal(node.api, "");
    expect_node(NODE_HEAD NODE_LOOPBACK "api: \"127.10.2.1:7401\"\n" NODE_CLUSTER, "");
    expect_node(NODE_HEAD NODE_LOOPBACK "api: \"10.0.0.5:7401\"\n" NODE_CLUSTER,
                "6:6: 10.0.0.5:7401 is no loopback address, and insecure_loopback is true\n");
    expect_node(NODE_HEAD NODE_LOOPBACK "api: \"127.10.1.1:7401\"\nchecks: \"127.10.1.1:7401\"\n" NODE_CLUSTER,
                "7:9: 127.10.1.1:7401 is the port of `api`, which is not for strangers: take another one\n");
    expect_node(NODE_HEAD NODE_TLS "api: \"127.10.2.1:7400\"\n" NODE_CLUSTER,
                "6:6: 127.10.2.1:7400 is where this node listens for the other nodes: take another port\n");
    expect_node(NODE_HEAD NODE_TLS "api: node.example.org:7401\n" NODE_CLUSTER,
                "6:6: key 'api': expected a numeric address and port (127.0.0.1:7400), got 'node.example.org:7401'\n");
}

TEST(a_complete_node_file_is_read)
{
    expect_node(NODE_HEAD NODE_LOOPBACK "timing: metro\n" NODE_CLUSTER
                                        "local:\n  - service: app\n    data_dir: /srv/pg/\n    bin_dir: /pg/bin\n    "
                                        "conninfo: \"host=/run user=coord\"\n",
                "");
    assert_int_equal(node.id, 2);
    assert_false(node.witness);
    assert_int_equal(node.timing, PROFILE_METRO);
    assert_int_equal(node.cluster_count, 3);
    assert_true(node.cluster[2].witness);
    assert_string_equal(node.socket, "/run/coord/coordd.sock");
    assert_int_equal(node.log_level, LOG_LEVEL_INFO);
    assert_int_equal(node.local_count, 1);
    assert_string_equal(node.local[0].data_dir, "/srv/pg");
    assert_string_equal(node.local[0].bin_dir, "/pg/bin");
    assert_string_equal(node.local[0].guard_socket, "");
}

TEST(a_node_must_stand_in_its_own_cluster_list_as_it_describes_itself)
{
    expect_node("node: z9\nsite: site-b\ndata_dir: /d\nlisten: \"127.10.2.1:7400\"\n" NODE_LOOPBACK NODE_CLUSTER,
                "1:7: node 'z9' does not stand in the cluster list\n");
    expect_node("node: b1\nsite: site-a\ndata_dir: /d\nlisten: \"127.10.2.9:7400\"\n" NODE_LOOPBACK NODE_CLUSTER,
                "2:7: site is 'site-a', the cluster list says 'site-b' for node 'b1'\n"
                "4:9: listen is 127.10.2.9:7400, the cluster list says 127.10.2.1:7400: write the same\n");
}

TEST(plain_tcp_must_be_asked_for_and_stays_on_loopback)
{
    expect_node(NODE_HEAD NODE_CLUSTER,
                "4:9: 'tls' is missing: this node's certificate, key and authority (coordctl pki makes them), or "
                "insecure_loopback: true for a demonstration on loopback addresses\n");
    expect_node(NODE_HEAD NODE_TLS NODE_LOOPBACK NODE_CLUSTER,
                "6:20: either tls or insecure_loopback: remove one of them\n");
    expect_node(NODE_HEAD "tls: { certificate: /t/node.crt, key: node.key }\n" NODE_CLUSTER,
                "5:6: missing required key 'authority': an absolute path\n"
                "5:39: key 'key': expected an absolute path, got 'node.key'\n");
    expect_node(NODE_HEAD NODE_LOOPBACK "cluster:\n  - { id: 1, node: a1, site: site-a, address: \"10.0.0.1:7400\" }\n"
                                        "  - { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" }\n",
                "7:47: 10.0.0.1:7400 is no loopback address, and insecure_loopback is true\n");
    expect_node(NODE_HEAD NODE_TLS "cluster:\n  - { id: 1, node: a1, site: site-a, address: \"10.0.0.1:7400\" }\n"
                                   "  - { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" }\n",
                "");
}

TEST(the_certificates_files_are_read)
{
    expect_node(NODE_HEAD NODE_TLS NODE_CLUSTER, "");
    assert_true(node.tls_given);
    assert_string_equal(node.tls.certificate, "/t/node.crt");
    assert_string_equal(node.tls.key, "/t/node.key");
    assert_string_equal(node.tls.authority, "/t/authority.crt");
    expect_node(NODE_HEAD NODE_LOOPBACK NODE_CLUSTER, "");
    assert_false(node.tls_given);
}

TEST(ids_names_and_addresses_stand_once)
{
    expect_node(NODE_HEAD NODE_LOOPBACK
                "cluster:\n  - { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" }\n"
                "  - { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" }\n",
                "8:11: id 2 is already node 'b1'\n8:20: node 'b1' stands twice in the cluster\n"
                "8:47: address 127.10.2.1:7400 is already that of node 'b1'\n");
}

/* Two services at one guard: one would renew it while the other one's fence reports it closed. */
TEST(each_local_service_has_a_server_and_a_guard_of_its_own)
{
    expect_node(NODE_HEAD NODE_LOOPBACK NODE_CLUSTER
                "local:\n"
                "  - { service: app, data_dir: /pg/1, bin_dir: /pg/bin, conninfo: host=/run user=coord, guard_socket: "
                "/run/guard.sock }\n"
                "  - { service: app2, data_dir: /pg/2, bin_dir: /pg/bin, conninfo: host=/run user=coord, guard_socket: "
                "/run/guard.sock }\n",
                "12:103: guard_socket /run/guard.sock already belongs to service 'app': write this server's own "
                "lease_guard.socket\n");
    expect_node(NODE_HEAD NODE_LOOPBACK NODE_CLUSTER
                "local:\n  - { service: app, data_dir: /pg/1, bin_dir: /pg/bin, conninfo: host=/run user=coord }\n"
                "  - { service: app2, data_dir: /pg/2, bin_dir: /pg/bin, conninfo: host=/run user=coord }\n",
                ""); /* neither has one */
}

TEST(only_a_server_with_a_guard_is_started)
{
    expect_node(NODE_HEAD NODE_LOOPBACK NODE_CLUSTER
                "local:\n"
                "  - { service: app, data_dir: /pg, bin_dir: /pg/bin, conninfo: host=/run user=coord, start: go }\n",
                "11:93: there is no program 'go' under programs: add - { name: go, run: [ \"/usr/bin/sudo\", \"-n\", "
                "\"/usr/bin/systemctl\", \"start\", \"postgresql@15-main\" ] }\n"
                "11:93: coordd starts only a server with lease_guard, because any other would take writes "
                "without a lease: add guard_socket\n");
}

TEST(a_witness_has_no_database)
{
    expect_node("node: c1\nsite: site-c\ndata_dir: /d\nlisten: \"127.10.3.1:7400\"\n" NODE_LOOPBACK NODE_CLUSTER
                "local:\n  - { service: app, data_dir: /pg, bin_dir: /pg/bin, conninfo: host=/run user=coord }\n",
                "11:16: node 'c1' is a witness: its site has no database\n");
}

TEST(addresses_are_numeric_and_canonical)
{
    assert_true(shape_is_address("127.0.0.1:1"));
    assert_true(shape_is_address("[::1]:65535"));
    assert_false(shape_is_address("127.0.0.01:1"));
    assert_false(shape_is_address("[0:0:0:0:0:0:0:1]:1"));
    assert_false(shape_is_address("localhost:1"));
    assert_false(shape_is_address("127.0.0.1"));
    assert_false(shape_is_address("127.0.0.1:"));
    assert_false(shape_is_address("127.0.0.1:0"));
    assert_false(shape_is_address("127.0.0.1:65536"));
    assert_false(shape_is_address("127.0.0.1:080"));
    assert_false(shape_is_address("::1:80"));
    assert_true(shape_is_loopback("127.200.0.1:1"));
    assert_true(shape_is_loopback("[::1]:1"));
    assert_false(shape_is_loopback("128.0.0.1:1"));
}

TEST(a_node_may_be_reached_by_name_over_a_network)
{
    assert_true(shape_is_node_address("a1.example.org:7400"));
    assert_true(shape_is_node_address("[::1]:7400"));
    assert_false(shape_is_node_address("a1.example.org"));
    assert_false(shape_is_node_address("a1.example.org:07400"));
    assert_false(shape_is_node_address("127.0.0.256:7400"));
    assert_false(shape_is_node_address(":7400"));
    expect_node(
        NODE_HEAD NODE_TLS "cluster:\n  - { id: 2, node: b1, site: site-b, address: \"b1.example.org:7400\" }\n", "");
    expect_node(NODE_HEAD NODE_TLS
                "cluster:\n  - { id: 2, node: b1, site: site-b, address: \"b1.example.org:7401\" }\n",
                "4:9: listen is 127.10.2.1:7400, the cluster list says b1.example.org:7401: write the same port\n");
    expect_node(NODE_HEAD NODE_LOOPBACK
                "cluster:\n  - { id: 2, node: b1, site: site-b, address: \"b1.example.org:7400\" }\n",
                "7:47: b1.example.org:7400 is no loopback address, and insecure_loopback is true\n");
}

/* Whoever can write into the log of the cluster names the new primary; whom a server follows its own host decides. */
TEST(a_standby_follows_only_whom_its_host_names)
{
    static const char own[] = "host=10.2.0.5,10.3.0.5 user=replicator passfile=/etc/x";
    struct error err = { .text = "" };
    char out[200];

    assert_int_equal(pg_conninfo_follow(own, "10.3.0.5", NULL, 5432, "/etc/ca", out, sizeof out, &err), STATUS_OK);
    assert_string_equal(out, "sslmode='verify-full' sslrootcert='/etc/ca' user='replicator' passfile='/etc/x' "
                             "host='10.3.0.5' port='5432'");
    assert_int_equal(pg_conninfo_follow("host=b user=r", "b", "10.0.0.2", 1, NULL, out, sizeof out, &err), STATUS_OK);
    assert_says(out, "host='b,b' hostaddr='10.0.0.2,' port='1'");
    assert_int_equal(pg_conninfo_follow(own, "10.3.0.55", NULL, 5432, "/etc/ca", out, sizeof out, &err),
                     STATUS_REFUSED);
    assert_string_equal(err.text, "this host's file lets the server follow 10.2.0.5,10.3.0.5, and not 10.3.0.55");
    assert_int_equal(pg_conninfo_follow(own, "10.3.0", NULL, 5432, "/etc/ca", out, sizeof out, &err), STATUS_REFUSED);
    assert_int_equal(
        pg_conninfo_follow("host=127.0.0.2 user=r", "127.0.0.2", NULL, 1, "/etc/ca", out, sizeof out, &err), STATUS_OK);
    assert_string_equal(out, "user='r' host='127.0.0.2' port='1'");
    assert_int_equal(
        pg_conninfo_follow("postgresql://r@127.0.0.2,127.0.0.3/", "127.0.0.3", NULL, 1, NULL, out, sizeof out, &err),
        STATUS_OK);
    assert_string_equal(out, "user='r' host='127.0.0.3' port='1'");
    assert_int_equal(
        pg_conninfo_follow("host=127.0.0.2 user=r passfile=", "127.0.0.2", NULL, 1, NULL, out, sizeof out, &err),
        STATUS_OK);
    assert_string_equal(out, "user='r' host='127.0.0.2' port='1'");
    assert_int_equal(pg_conninfo_follow("host=127.0.0.2 user=r target_session_attrs=read-write", "127.0.0.2", NULL, 1,
                                        NULL, out, sizeof out, &err),
                     STATUS_OK);
    assert_string_equal(out, "user='r' host='127.0.0.2' port='1'");
    assert_int_equal(pg_conninfo_follow("host=a,b hostaddr=10.0.0.1 user=r", NULL, NULL, 0, NULL, NULL, 0, &err),
                     STATUS_INVALID);
    assert_int_equal(pg_conninfo_follow(own, "10.3.0.5", NULL, 5432, "/etc/ca", out, 100, &err), STATUS_FULL);
    assert_int_equal(pg_conninfo_follow("host=a user=r,password=x", NULL, NULL, 0, NULL, NULL, 0, &err),
                     STATUS_INVALID);
    assert_int_equal(pg_conninfo_follow("host=a user=r sslmode=prefer", NULL, NULL, 0, NULL, NULL, 0, &err),
                     STATUS_INVALID);
    assert_says(err.text, "with sslmode=prefer any server");
    assert_int_equal(pg_conninfo_follow("user=r", NULL, NULL, 0, NULL, NULL, 0, &err), STATUS_INVALID);
    assert_int_equal(pg_conninfo_follow("host=a user=r pass", NULL, NULL, 0, NULL, NULL, 0, &err), STATUS_INVALID);
}

TEST(no_password_can_become_an_argument)
{
#define WITH_LOGINS(own, rejoin)                                                                                       \
    NODE_HEAD NODE_LOOPBACK NODE_CLUSTER                                                                               \
        "programs: [ { name: up, run: [ /bin/true ] } ]\nlocal:\n"                                                     \
        "  - conninfo: host=/run user=coord " own "\n    rejoin: host=10.0.0.1 user=r " rejoin "\n"                    \
        "    service: app\n    data_dir: /pg/1\n    bin_dir: /pg/bin\n    guard_socket: /run/g\n    start: up\n"
#define SHOWS                                                                                                          \
    ": a password here would show in the list of processes: use passfile=FILE, and a key without sslpassword\n"
    expect_node(WITH_LOGINS("passfile=/p", "passfile=/p"), "");
    expect_node(WITH_LOGINS("password=p", ""), "12:15" SHOWS);
    expect_node(WITH_LOGINS("", "password=p"), "13:13" SHOWS);
    expect_node(WITH_LOGINS("", "sslpassword=p"), "13:13" SHOWS);
}

static void expect_conninfo(const char *text, const char *wrong)
{
    struct error err = { .text = "conninfo: " };

    assert_int_equal(pg_conninfo_check(text, &err), wrong[0] == '\0' ? STATUS_OK : STATUS_INVALID);
    assert_string_equal(err.text + strlen("conninfo: "), wrong);
}

/* What io/pg would refuse at each connection is refused when the file is read. */
TEST(a_conninfo_names_a_directory_or_an_address_and_a_user)
{
    static const char form[] = "expected libpq's keywords: \"host=/run/postgresql port=5432 user=coord\"";

    expect_conninfo("host=/run/postgresql port=5432 user=coord dbname=postgres", "");
    expect_conninfo("  user = 'co\\'ord'  host=192.0.2.1 ", "");
    expect_conninfo("host=db.example.org hostaddr=192.0.2.1 user=coord", "");
    expect_conninfo("host='::1' user=coord", "");
    expect_conninfo("host=db.example.org user=coord", "host 'db.example.org' is a name: write the directory of the "
                                                      "server's socket, or a numeric address");
    expect_conninfo("hostaddr=db user=coord", "hostaddr 'db' is no numeric address");
    expect_conninfo("user=coord", "`host` is missing: the directory of the server's socket, or a numeric address");
    expect_conninfo("host=/run", "`user` is missing");
    expect_conninfo("host=/run user=\\", "`user` is missing"); /* libpq drops the backslash */
    expect_conninfo("host=/run user=coord pasword=x", "libpq knows no keyword 'pasword'");
    expect_conninfo("service=app user=coord", "`service` is not supported: write its settings out");
    expect_conninfo("postgresql://coord@db/postgres", form);
    expect_conninfo("host='/run user=coord", form);
    expect_conninfo("host", form);
    expect_node(NODE_HEAD NODE_LOOPBACK NODE_CLUSTER
                "local:\n  - { service: app, data_dir: /pg, bin_dir: /pg/bin, conninfo: host=db user=coord }\n",
                "11:64: conninfo: host 'db' is a name: write the directory of the server's socket, or a numeric "
                "address\n");
}

TEST(names_paths_urls_and_secrets_have_a_shape)
{
    assert_true(shape_is_name("site-a1"));
    assert_false(shape_is_name("Site"));
    assert_false(shape_is_name("-a"));
    assert_false(shape_is_name("a-"));
    assert_false(shape_is_name("a.b"));
    assert_false(shape_is_name("abcdefghijklmnopqrstuvwxyz0123456"));
    assert_true(shape_is_node("1a") && !shape_is_node("12") && !shape_is_node("a.b"));
    assert_true(shape_is_path("/a/b..c"));
    assert_false(shape_is_path("a"));
    assert_false(shape_is_path("/a/../b"));
    assert_true(shape_is_host("10.0.0.1"));
    assert_true(shape_is_host("db.example.org"));
    assert_false(shape_is_host("10.0.0.256"));
    assert_false(shape_is_host("a..b"));
    assert_true(shape_is_url("http://127.0.0.1:8080/health"));
    assert_false(shape_is_url("ftp://x/"));
    assert_true(shape_is_url("http://x/a@b") && !shape_is_url("https://user:secret@x/"));
    assert_false(shape_is_url("http:///x"));
    assert_true(shape_is_url("http://[2001:db8::1]:65535") && shape_is_url("http://[::1]/") &&
                shape_is_url("http://a_b?c:d"));
    assert_false(shape_is_url("http://app:80800/") || shape_is_url("http://app:PORT/") ||
                 shape_is_url("http://app:+80/"));
    assert_false(shape_is_url("http://2001:db8::1:8080/") || shape_is_url("http://[::1") || shape_is_url("http://[]/"));
    assert_false(shape_is_url("http://{{host}}/x") || shape_is_url("http://user:80@x/") || shape_is_url("http://:80"));
    assert_false(shape_is_url("http://a b/") || shape_is_url("http://${HOST}/") || shape_is_url("http://x/${PATH}"));
    assert_true(shape_is_secret("file:/etc/key"));
    assert_true(shape_is_secret("env:KEY"));
    assert_false(shape_is_secret("hunter2"));
    assert_false(shape_is_secret("file:key"));
}

/* ---- text ---- */

TEST(the_sample_is_read_without_a_mistake)
{
    char *text = reference_sample(config_record());

    expect_node(text, "");
    free(text);
}

/* Every fallback of a table is a value that the table itself accepts. */
static void check_fallbacks(const struct record *record)
{
    for (size_t i = 0; i < record->field_count; i++) {
        const struct field *f = &record->fields[i];
        assert_non_null(f->help);
        assert_true(f->fallback == NULL || !f->required);
        assert_true(f->type != FIELD_TEXT || f->shape == NULL || f->fallback == NULL || f->shape->holds(f->fallback));
        if (f->record != NULL)
            check_fallbacks(f->record);
    }
}

TEST(the_tables_are_sound)
{
    check_fallbacks(config_record());
    check_fallbacks(&services_record);
    for (unsigned i = 0; actions[i] != NULL; i++) {
        check_fallbacks(actions[i]->with);
        assert_true(actions[i]->with_bytes <= WITH_RECORD_MAX_BYTES);
    }
}

/* action/names and config/services_drill find these keys by name in the steps of every such action (action.h). */
TEST(each_action_that_points_dns_has_the_common_keys)
{
    static const struct field common[] = { { .key = "zone", .type = FIELD_TEXT, .required = true },
                                           { .key = "name", .type = FIELD_TEXT, .required = true },
                                           { .key = "ttl", .type = FIELD_INT, .required = true },
                                           { .key = "also", .type = FIELD_TEXTS, .required = false },
                                           { .key = "servers", .type = FIELD_TEXTS, .required = false },
                                           { .key = "proxied", .type = FIELD_BOOL, .required = false } };

    for (unsigned i = 0; actions[i] != NULL; i++)
        for (size_t k = 0; actions[i]->points_dns && k < sizeof common / sizeof common[0]; k++) {
            const struct field *f = record_field(actions[i]->with, common[k].key);

            if (f != NULL ? f->type != common[k].type : common[k].required)
                fail_msg("action %s: key '%s' is missing, or of another type", actions[i]->with->name, common[k].key);
        }
}

TEST(the_example_of_a_step_is_accepted)
{
    const struct record *record = record_field(&service_record, "takeover")->record;
    const struct site_names names = { .choices = action_records() };
    struct takeover_step step = { 0 };
    char text[300];
    struct yaml *y;

    text_set(text, sizeof text, "{ step: %s, action: %s, with: %s }", record_field(record, "step")->example,
             record_field(record, "action")->example, record_field(record, "with")->example);
    y = yaml_from_bytes("s.yaml", text, strlen(text));
    (void)yaml_walk(y, record, &names, &step);
    assert_string_equal(mistakes_of(y), "");
}

static char *slurp(const char *path)
{
    FILE *file = fopen(path, "re");
    char *bytes = calloc(1, 262144);
    assert_non_null(file);
    assert_true(fread(bytes, 1, 262143, file) > 0);
    (void)fclose(file);
    return bytes;
}

/* The committed pages say what the tables say; docs/man/regenerate writes them. */
TEST(the_committed_pages_are_printed_from_the_tables)
{
    const struct record *schemas[] = { config_record(), &services_record };
    static const char *const pages[] = { COORD_SOURCE "/docs/man/coordd.yaml.5",
                                         COORD_SOURCE "/docs/man/coord-services.yaml.5" };
    char *reference = slurp(COORD_SOURCE "/docs/configuration.md");

    for (unsigned i = 0; i < 2; i++) {
        char *markdown = reference_markdown(schemas[i]), *man = reference_man(schemas[i]), *page = slurp(pages[i]);
        assert_non_null(strstr(reference, markdown));
        assert_non_null(strstr(page, man));
        free(markdown);
        free(man);
        free(page);
    }
    for (unsigned i = 0; actions[i] != NULL; i++) {
        char *markdown = reference_markdown(actions[i]->with);

        assert_non_null(strstr(reference, markdown));
        assert_non_null(strstr(reference, actions[i]->help));
        free(markdown);
    }
    free(reference);
}

TEST(a_clone_lies_outside_every_data_directory)
{
#define WITH_DRILL_DIR(path)                                                                                           \
    NODE_HEAD NODE_LOOPBACK NODE_CLUSTER                                                                               \
        "local:\n  - { drill_dir: " path                                                                               \
        ", service: app, data_dir: /pg/1, bin_dir: /pg/bin, conninfo: host=/run user=coord }\n"
    static const char overlaps[] =
        "11:18: a drill removes this directory, and it overlaps with one of service 'app': choose another\n";

    expect_node(WITH_DRILL_DIR("/pg/1-drill"), "");
    expect_node(WITH_DRILL_DIR("/pg/1/drill"), overlaps);
    expect_node(WITH_DRILL_DIR("/pg"), overlaps);
#undef WITH_DRILL_DIR
}
