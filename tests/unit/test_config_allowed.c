/* What a host's own file lets the cluster use there. */
#include "config/config.h"
#include "tests/test.h"
#include "yaml_fixture.h"

#define HEAD                                                                                                           \
    "node: b1\nsite: site-b\ndata_dir: /var/lib/coord/b1\nlisten: \"127.10.2.1:7400\"\ninsecure_loopback: true\n"      \
    "cluster: [ { id: 2, node: b1, site: site-b, address: \"127.10.2.1:7400\" } ]\n"

static struct node_config node;

/* `mistakes`: one per line, "line:column: text". */
static void expect(const char *text, const char *mistakes)
{
    struct yaml *y = yaml_from_bytes("n.yaml", text, strlen(text));

    memset(&node, 0, sizeof node);
    config_read(&node, y);
    assert_string_equal(mistakes_of(y), mistakes);
}

TEST(the_programs_of_a_host_have_names_and_absolute_paths)
{
    const struct allowed_program *program = &node.allowed.programs[0];

    expect(HEAD "programs:\n  - { name: start-app, run: [ /bin/start, --site, b ], environment: [ A_1=x=y, B= ] }\n",
           "");
    assert_int_equal(node.allowed.program_count, 1);
    assert_string_equal(program->name, "start-app");
    assert_int_equal(program->word_count, 3);
    assert_string_equal(program->run[2], "b");
    assert_int_equal(program->variable_count, 2);
    assert_string_equal(program->environment[0], "A_1=x=y");
    expect(HEAD "programs:\n  - { name: a, run: [ start ], environment: [ 1A=x ] }\n  - { name: b, run: [] }\n",
           "8:47: key 'environment': expected NAME=value, got another text\n"
           "9:16: key 'run': 0 items; expected 1 to 16\n");
    expect(HEAD "programs:\n  - { name: a, run: [ start ] }\n  - { name: a, run: [ /bin/start ] }\n",
           "8:23: key 'run': the program is an absolute path, got 'start'\n"
           "9:13: program 'a' stands twice under programs\n");
    expect(HEAD "programs:\n  - { name: a, run: [ /bin/fence, -v ], options: [ ip=x ] }\n",
           "8:35: key 'run': a fence agent that has arguments ignores `options`; move them there\n");
    expect(HEAD "programs:\n  - { name: a, run: [ /bin/fence, --missing-as-off ] }\n",
           "8:35: key 'run': leave out --missing-as-off: a missing machine is not off\n");
    expect(HEAD "programs:\n  - { name: a, run: [ /bin/fence_x, --password=x ] }\n",
           "8:37: key 'run': every user of this host can read an argument; use --password-script\n");
    expect(HEAD "programs:\n  - { name: a, run: [ /bin/fence ], options: [ action=reboot ] }\n",
           "8:48: key 'options': write each option on one line, and leave out `action` (coordd sets it), "
           "passwords (use `password_script`) and `missing_as_off` (a missing machine is not off)\n");
    expect(HEAD "programs:\n  - { name: a, run: [ /bin/fence ], options: [ missing_as_off=1 ] }\n",
           "8:48: key 'options': write each option on one line, and leave out `action` (coordd sets it), "
           "passwords (use `password_script`) and `missing_as_off` (a missing machine is not off)\n");
}

TEST(the_secrets_of_a_host_say_where_they_may_go)
{
    const struct allowed_secret *secret = &node.allowed.secrets[0];

    expect(HEAD "secrets:\n  - { name: pw, from: \"file:/etc/pw\", for: [ 10.1.0.5, db.example.org ] }\n"
                "  - { name: tsig, from: env:TSIG }\n",
           "");
    assert_int_equal(node.allowed.secret_count, 2);
    assert_string_equal(secret->from, "file:/etc/pw");
    assert_int_equal(secret->host_count, 2);
    assert_string_equal(secret->hosts[1], "db.example.org");
    expect(
        HEAD "secrets:\n  - { name: pw, from: geheim }\n  - { name: pw, from: env:A, for: [ \"10.0.0.1:5432\" ] }\n",
        "8:23: key 'from': expected a reference to a secret (file:/path, env:NAME or aws:), never the secret itself, "
        "got another text\n9:37: key 'for': expected an IP address or a DNS name, got '10.0.0.1:5432'\n");
    expect(HEAD "secrets:\n  - { name: pw, from: env:PGPASSWORD }\n  - { name: pw, from: env:B }\n",
           "8:23: libpq gives PGPASSWORD to every server that asks: use a variable of another name\n"
           "9:13: secret 'pw' stands twice under secrets\n");
}

TEST(the_clusters_of_a_host_have_a_kubeconfig)
{
    const struct allowed_list *list = &node.allowed.lists[0];
    char cluster[600];

    expect(HEAD "kubernetes:\n  - { name: dr, config: /etc/dr, manifests: /srv/manifests }\n", "");
    assert_int_equal(list->count, 1);
    record_write(list->record, allowed_item(&node.allowed, list->record, "dr"), cluster, sizeof cluster);
    assert_string_equal(cluster, "{\"name\": \"dr\", \"kubectl\": \"/usr/bin/kubectl\", \"config\": \"/etc/dr\", "
                                 "\"manifests\": \"/srv/manifests\"}");
    expect(HEAD "kubernetes:\n  - { name: dr, config: dr }\n",
           "8:25: key 'config': expected an absolute path without ':', got 'dr'\n");
    expect(HEAD "kubernetes:\n  - { name: dr, config: '/eks:dr' }\n",
           "8:25: key 'config': expected an absolute path without ':', got '/eks:dr'\n");
    expect(HEAD "kubernetes:\n  - { name: dr, config: /etc/a }\n  - { name: dr, config: /etc/b }\n",
           "9:13: cluster 'dr' stands twice under kubernetes\n");
}

/* A running coordd logs the first mistake of its file. */
TEST(a_secret_in_a_value_of_the_wrong_type_is_not_repeated)
{
    static const char *const texts[] = {
        HEAD "programs:\n  - { name: a, run: [ /bin/a ], environment: PGPASSWORD=hunter2 }\n",
        HEAD "programs:\n  - { name: a, run: [ /bin/a ], options: { password: hunter2 } }\n",
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct yaml *y = yaml_from_bytes("n.yaml", texts[i], strlen(texts[i]));
        char *report;

        memset(&node, 0, sizeof node);
        config_read(&node, y);
        report = yaml_report(y);
        assert_says(report, "expected a list");
        assert_null(strstr(report, "hunter2"));
        free(report);
        yaml_destroy(y);
    }
}
