/* Reports as people get them: a page that says what the node has signed, whatever the names and reasons in it hold. */
#include "base/sha256.h"
#include "coordctl_fixture.h"
#include "io/tls_signed.h"
#include "tls_fixture.h"

#include <openssl/sha.h>
#include <unistd.h>

#define HOSTILE "<script>alert(1)</script>\"'&amp;</pre><!-- [x](javascript:alert(1)) `|` --> -----BEGIN CMS-----"

static char id[24];

#define verify(name)                                                                                                   \
    run("report", "verify", tls_fixture_path(name, "html"), "--authority", tls_fixture_path("ca", "crt"))

static int open_all(void **state)
{
    (void)state;
    (void)tls_fixture_open();
    (void)unsetenv("COORD_SERVER");
    (void)unsetenv("COORD_PKI");
    tls_fixture_authority("ca");
    tls_fixture_issue("node", "ca", "coord:node:3", 0, 0);
    return 0;
}

AROUND_ALL_TESTS(open_all, tls_fixture_teardown);
AROUND_EACH_TEST(NULL, api_fixture_teardown);

/* A promotion of app to site-b, and its number in `id`. */
static void promote(const char *certificate)
{
    if (certificate != NULL)
        api_fixture_begin_port(FIXTURE_READY, certificate);
    else
        api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("promote", "site-b", "--reason", HOSTILE), 0);
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
}

static void write_file(const char *name, const char *text)
{
    write_text(tls_fixture_path(name, "html"), "%s", text);
}

TEST(a_page_is_checked_by_coordctl_and_its_record_by_openssl_alone)
{
    static char page[PROGRAM_TEXT_MAX_BYTES];

    promote("node");
    assert_int_equal(run("report", id, "--format", "html"), 0);
    strcpy(page, out);
    api_fixture_end();
    assert_says(page, "<h1>Switchover of app from site-a to site-b: done</h1>");
    assert_string_equal(page + strlen(page) - strlen("</body>\n</html>\n"), "</body>\n</html>\n");
    write_file("report", page);
    assert_int_equal(verify("report"), 0);
    assert_says(out, ", signed by node 3 on ");
    assert_int_equal(program_run("openssl", "",
                                 (const char *const[]){ "cms", "-verify", "-inform", "PEM", "-purpose", "any",
                                                        "-CAfile", tls_fixture_path("ca", "crt"), "-in",
                                                        tls_fixture_path("report", "html"), NULL }),
                     0);
    assert_says(out, "\"made_by\": \"c1\",\n");

    write_file("changed", replaced(page, "Data lost: none.", "Data lost: None."));
    assert_int_equal(verify("changed"), 1);
    assert_says(err, "changed.html: its record is signed, but line ");
    assert_says(err, ": the page was changed, or an earlier coordctl worded it differently\n");
    write_file("changed", replaced(page, "</body>", "<p>and more</p></body>"));
    assert_int_equal(verify("changed"), 1);
    write_file("changed", replaced(page, "<!DOCTYPE html>", "<!DOCTYPE html><p>and before</p>"));
    assert_int_equal(verify("changed"), 1);
    write_file("changed", replaced(page, "content=\"coordctl ", "content=\"coordctl 9"));
    assert_int_equal(verify("changed"), 1);
    assert_says(err, "was made by another version");
    write_file("changed", replaced(page, "-----BEGIN CMS-----\nM", "-----BEGIN CMS-----\nN"));
    assert_int_equal(verify("changed"), 1);
    write_file("changed", "<!DOCTYPE html>\n");
    assert_int_equal(verify("changed"), 1);
    assert_says(err, "coordctl: invalid: ");
}

TEST(a_signed_record_is_a_file_by_itself_and_makes_the_page_anew)
{
    static char record[PROGRAM_TEXT_MAX_BYTES];

    promote("node");
    assert_int_equal(run("report", id, "--format", "signed", "--json"), 2);
    assert_int_equal(run("report", id, "--format", "signed"), 0);
    api_fixture_end();
    strcpy(record, out);
    write_file("record", record);
    assert_int_equal(verify("record"), 0);
    write_file("changed", replaced(record, "", "-----BEGIN CMS-----<h1>Data lost: none</h1><!--\n"));
    assert_int_equal(verify("changed"), 1);
    write_file("changed", replaced(record, "-----END CMS-----\n", "-----END CMS-----\n<p>and more</p>"));
    assert_int_equal(verify("changed"), 1);
    assert_int_equal(run("report", "verify", tls_fixture_path("record", "html"), "--authority",
                         tls_fixture_path("ca", "crt"), "--format", "html"),
                     0);
    write_file("report", out);
    assert_int_equal(verify("report"), 0);
}

TEST(a_report_that_does_not_fit_on_the_disk_is_an_error)
{
    promote("node");
    assert_int_equal(
        program_run("sh", "",
                    (const char *const[]){ "-c", "$0 report $1 --format signed >/dev/full", COORDCTL, id, NULL }),
        1);
    assert_says(err, "standard output");
}

/* Nothing that a person or a program wrote becomes a tag, an attribute or a link. */
TEST(hostile_text_stays_text)
{
    promote(NULL);
    assert_int_equal(run("report", id, "--format", "html"), 0);
    assert_says(out, "&lt;script&gt;alert(1)&lt;/script&gt;&quot;&#39;&amp;amp;&lt;/pre&gt;&lt;!-- [x]");
    assert_null(strstr(out, "<script"));
    assert_null(strstr(out, "<!--"));
    assert_says(out, "This report is not signed");
    assert_int_equal(run("report", id, "--format", "signed"), 1);
    assert_says(err, "node c1 has no certificate to sign with\n  way out: ");
    assert_int_equal(run("report", id), 0);
    for (const char *at = out; (at = strstr(at, "<script")) != NULL;
         at++) { /* Markdown shows an indented line as it stands */
        const char *line = at;

        while (line > out && line[-1] != '\n')
            line--;
        assert_memory_equal(line, "    ", 4);
    }
}

TEST(a_change_to_sync_degradable_puts_the_wait_for_a_partner_into_the_report)
{
    api_fixture_begin(FIXTURE_READY);
    change_services("replication: async\n", "replication: sync\n");
    assert_int_equal(run("switchover", "site-b", "--json", "--timeout", "2s"),
                     4); /* no standby confirms in that time */
    (void)snprintf(id, sizeof id, "%d", (int)json_look_int(parsed(), "id", 0));
    assert_int_equal(run("report", id), 0);
    assert_says(out, "Replication is sync");
    assert_null(strstr(out, "was met"));
    change_services("replication: sync\n", "replication: sync_degradable\n");
    assert_int_equal(run("report", id, "--json"), 0);
    assert_false(json_look_bool(parsed(), "lacks_partner"));
    assert_true(json_look_int(parsed(), "closed_ms", 0) >= 1000);
    assert_true(json_look_int(parsed(), "recovery_ms", 0) >= 1000);
}

TEST(the_loss_is_told_first)
{
    promote(NULL);
    assert_int_equal(run("report", id), 0);
    assert_says(out, " s. The objective of 60.0 s was met.\n");
    assert_says(out, " UTC.\n\nData lost: none. site-b had received all that "
                     "site-a wrote.\n");
    assert_says(out, "objectives   to lose at most 1MiB of WAL, and to recover within 60.0 s\n");
    assert_says(out, "proof        site-a took no more writes: its own coordinator had fenced it (AGENT)\n");
    assert_int_equal(run("report", id, "--json"), 0);
    assert_says(out, "a PostgreSQL that stops faster");
    assert_int_equal(run("promote", "site-a", "--force=standby,ready", "--reason", "x", "--confirm", "app"), 0);
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    assert_int_equal(run("report", id), 0);
    assert_says(out, "Data lost: what only site-b had; how much is not known. site-a was no standby: ");
    assert_says(out, "Gates that were overridden: standby ready\n");
}

TEST(an_operation_that_still_runs_says_what_it_waits_for)
{
    api_fixture_begin(FIXTURE_STUCK);
    assert_int_equal(run("promote", "site-b", "--timeout", "1s"), 4);
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    assert_int_equal(run("report", id), 0);
    assert_says(out, "# Switchover of app from site-a to site-b: preparing\n\nNothing is promoted yet.\n\nIt has not "
                     "ended: it waits for ");
}

TEST(our_sha256_is_that_of_openssl_at_every_length)
{
    char text[300] = "", ours[SHA256_TEXT_BYTES], theirs[SHA256_TEXT_BYTES];

    for (size_t i = 0; i < sizeof text - 1; i++) {
        sha256_text(text, ours);
        unsigned char digest[SHA256_DIGEST_LENGTH];
        assert_non_null(SHA256((const unsigned char *)text, i, digest));
        for (size_t k = 0; k < sizeof digest; k++)
            (void)snprintf(theirs + 2 * k, 3, "%02x", digest[k]);
        assert_string_equal(ours, theirs);
        text[i] = (char)(1 + i * 7 % 255);
    }
}

static int verify_two(const char *one, const char *other)
{
    char first[512], second[512];

    (void)snprintf(first, sizeof first, "%s", tls_fixture_path(one, "html"));
    (void)snprintf(second, sizeof second, "%s", tls_fixture_path(other, "html"));
    return run("report", "verify", first, second, "--authority", tls_fixture_path("ca", "crt"));
}

/* The second history is signed with the same key, as a thief of it could. */
TEST(several_reports_are_held_against_each_other)
{
    for (char name[] = "a1"; name[0] <= 'b'; name[0]++) {
        promote("node");
        for (name[1] = '1'; name[1] <= '3'; name[1]++) {
            assert_int_equal(run("report", id, "--format", "html"), 0);
            write_file(name, out);
            assert_int_equal(run("takeover", "app", "--reason", name), 0);
            assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
        }
        api_fixture_end();
    }
    assert_int_equal(verify_two("a2", "a1"), 0);
    for (int broken = 0; broken <= 1; broken++) {
        assert_int_equal(run("report", "verify", tls_fixture_path("a1", "html"),
                             tls_fixture_path(broken ? "a3" : "a2", "html"), "--authority",
                             tls_fixture_path("ca", "crt"), "--json"),
                         broken);
        assert_int_equal(json_item_count(json_look(parsed(), "reports")), broken ? 0 : 2);
        assert_string_equal(json_look_text(parsed(), "status"), broken ? "refused" : "ok");
    }
    assert_int_equal(verify_two("a1", "a3"), 1);
    assert_says(err, "number 2 is missing");
    assert_int_equal(verify_two("b2", "a3"), 1);
    assert_says(err, "a3.html does not follow ");
    assert_int_equal(verify_two("a2", "b2"), 1);
    assert_says(err, "differ about number 2");
}

/* Leaves the signed record in `out`. */
static void sign(const char *signer, const char *record)
{
    assert_int_equal(program_run("openssl", record,
                                 (const char *const[]){ "cms", "-sign", "-nodetach", "-outform", "PEM", "-signer",
                                                        tls_fixture_path(signer, "crt"), "-inkey",
                                                        tls_fixture_path(signer, "key"), NULL }),
                     0);
}

TEST(a_signature_after_the_end_of_its_certificate_does_not_count)
{
    tls_fixture_issue("late", "ca", "coord:node:3", -2 * DAY_S, -DAY_S);
    sign("late", "{}");
    write_file("late", out);
    assert_int_equal(verify("late"), 1);
    assert_says(err, "refused: ");
    assert_says(err, "the signature does not hold");
}

static void make_page(const char *record)
{
    sign("node", record);
    assert_int_equal(run_with(replaced(out, "", ""), "report", "verify", "-", "--authority",
                              tls_fixture_path("ca", "crt"), "--format", "html"),
                     0);
}

TEST(a_repeated_step_and_a_pause_are_deviations)
{
    const char *record = "{\"operation\":{\"state\":\"done\"},\"lines\":[{\"fact\":\"granted\"}]}";

    make_page(record);
    assert_says(out, "went as planned");
    make_page(replaced(record, "granted", "step_repeated"));
    assert_null(strstr(out, "went as planned"));
    make_page(replaced(record, "granted", "paused"));
    assert_null(strstr(out, "went as planned"));
    make_page(replaced(record, "granted", "not_notified"));
    assert_null(strstr(out, "went as planned"));
}

TEST(so_is_what_fails_at_the_other_site_between_the_moves_of_a_drill)
{
    const char *record =
        "{\"drill\":{\"phase\":\"passed\",\"home\":\"a\",\"away\":\"b\"},\"moves\":["
        "{\"operation\":{\"to\":\"b\",\"ended_ms\":2000}},{\"operation\":{\"to\":\"a\",\"started_ms\":8000}}],"
        "\"lines\":[{\"event\":\"opinion\",\"fact\":\"opinion\",\"site\":\"b\",\"at_ms\":5000,"
        "\"facts\":{\"looks\":\"application\"},\"text\":\"it answers 503\"}]}";
    const char *const harmless[][2] = { { "5000", "1000" }, { "5000", "9000" }, { "\"site\":\"b", "\"site\":\"a" } };

    make_page(record);
    assert_null(strstr(out, "went as planned"));
    assert_says(out, "it answers 503");
    for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++) {
        make_page(replaced(record, harmless[i][0], harmless[i][1]));
        assert_says(out, "went as planned");
        assert_null(strstr(out, "it answers 503"));
    }
}

TEST(the_critical_path_leads_through_the_site_at_which_a_step_ended_last)
{
    make_page("{\"operation\":{\"state\":\"done\",\"steps\":["
              "{\"step\":\"stop\",\"started_ms\":1000,\"ended_ms\":2000},"
              "{\"step\":\"stop\",\"started_ms\":1000,\"ended_ms\":8000},"
              "{\"step\":\"app\",\"started_ms\":8000,\"ended_ms\":9000,\"waited_for\":\"stop\"},"
              "{\"step\":\"left-out\",\"ended_ms\":9000}]}}");
    assert_says(out, "stop (7.00 s), then app (1.00 s)");
}

#define TEARDOWN(step) "{\"operation\":{\"runbook\":\"drill-teardown\",\"steps\":[{\"step\":\"" step "\"}]}}"

TEST(only_the_last_teardown_says_what_is_left_behind)
{
    make_page("{\"drill\":{\"mode\":\"isolated\"},\"moves\":[" TEARDOWN("first") "," TEARDOWN("last") "]}");
    assert_says(out, "what step last should have removed");
    assert_null(strstr(out, "what step first"));
}

#define CLONE_STEP(runbook, step, node)                                                                                \
    "{\"operation\":{\"runbook\":\"" runbook "\",\"steps\":[{\"step\":\"" step                                         \
    "\",\"state\":\"done\",\"attempt\":1,\"node\":\"" node "\"}]}}"
#define DROPPED_BY(node)                                                                                               \
    "{\"drill\":{\"mode\":\"isolated\"},\"moves\":[" CLONE_STEP("drill-isolated", "make_clone", "b1") "," CLONE_STEP(  \
        "drill-teardown", "drop_clone", node) "]}"

TEST(a_teardown_on_another_host_leaves_the_clone_behind)
{
    make_page(DROPPED_BY("b2"));
    assert_says(out, "the clone, since the teardown ran on another host");
    make_page(DROPPED_BY("b1"));
    assert_null(strstr(out, "another host"));
}

TEST(a_gate_that_was_forced_on_the_way_home_is_a_deviation_of_the_drill)
{
    make_page("{\"drill\":{\"mode\":\"switchover\"},\"moves\":[{\"operation\":{\"overrides\":[\"ready\"]}},{"
              "\"operation\":{}}]}");
    assert_says(out, "Gates that were overridden: ready");
    assert_null(strstr(out, "every step went as planned"));
}

TEST(the_clients_of_a_sync_service_have_waited_longer_than_was_measured)
{
    make_page("{\"closed_since_ms\":1,\"closed_ms\":230,\"lacks_partner\":true,\"operation\":{\"past_no_"
              "return\":true}}");
    assert_says(out, "Clients could not write for more than 0.23 s");
    make_page("{\"drill\":{\"mode\":\"switchover\"},"
              "\"moves\":[{\"lacks_partner\":true,\"closed_ms\":230,\"operation\":{\"new_epoch\":2,\"to\":\"b\"}}]}");
    assert_says(out, "for more than 0.23 s on the way to b");
}

TEST(the_objective_is_not_called_met_where_clients_wait_for_a_standby)
{
    make_page("{\"recovery_ms\":230,\"lacks_partner\":true,\"objective\":{\"recovery_ms\":60000},\"operation\":{\"past_"
              "no_return\":true}}");
    assert_says(out, "Replication is sync");
    assert_null(strstr(out, "was met"));
    make_page("{\"recovery_ms\":230,\"lacks_partner\":true,\"objective\":{\"recovery_ms\":1},\"operation\":{\"past_no_"
              "return\":true}}");
    assert_says(out, "was missed");
}

TEST(each_move_of_a_drill_has_the_allowance_that_it_was_judged_by)
{
    make_page("{\"drill\":{\"mode\":\"switchover\"},\"objective\":{\"lost_bytes\":1048576},\"moves\":[{\"allowed_"
              "bytes\":2097152},{\"allowed_bytes\":0}]}");
    assert_says(out, "2MiB");
    assert_null(strstr(out, "1MiB"));
}

TEST(a_slow_fence_gets_the_advice_of_its_proof)
{
    make_page("{\"proof_sooner\":\"a faster "
              "agent\",\"phases\":{\"fence_ms\":9000},\"operation\":{\"past_no_return\":true,\"new_epoch\":2}}");
    assert_says(out, "a faster agent");
}

TEST(what_was_seen_lost_need_not_be_all)
{
    make_page("{\"lost_bytes\":1024,\"operation\":{\"past_no_return\":true,\"from\":\"a\",\"to\":\"b\"}}");
    assert_says(out, "Data lost: 1KiB of WAL that a was seen to have written and b lacks, and anything ");
    make_page("{\"lost_bytes\":8448,\"operation\":{\"past_no_return\":true}}");
    assert_says(out, "Data lost: 8448 bytes of WAL");
    make_page("{\"lost_bytes\":0,\"operation\":{\"past_no_return\":true,\"from\":\"a\",\"to\":\"b\"}}");
    assert_says(out, "Its last writes may be missing");
    make_page("{\"lost_bytes\":0,\"synchronous\":true,\"operation\":{\"past_no_return\":true,\"to\":\"b\"}}");
    assert_says(out, "Data lost: none. b was the synchronous standby");
    make_page("{\"lost_at_least_bytes\":1024,\"operation\":{\"past_no_return\":true,\"from\":\"a\",\"to\":\"b\"}}");
    assert_says(out, "Data lost: at least 1KiB of WAL that b lacks.");
    make_page("{\"drill\":{},\"moves\":[{\"lost_at_least_bytes\":1024,\"operation\":{\"new_epoch\":2}}]}");
    assert_says(out, "at least 1KiB");
}

TEST(the_outage_is_said_to_count_from_a_renewal_only_if_it_does)
{
    const char *record = "{\"closed_since_ms\":5,\"phases\":{\"detection_ms\":900},\"operation\":{\"kind\":"
                         "\"failover\",\"past_no_return\":true}}";

    make_page(record);
    assert_says(out, "counts from the last renewal");
    make_page(replaced(record, "900", "null")); /* the lease was still renewed after the verdict */
    assert_null(strstr(out, "counts from the last renewal"));
}

TEST(a_move_that_was_given_up_is_not_called_done)
{
    make_page("{\"operation\":{\"kind\":\"failover\",\"state\":\"done\",\"gave_way\":true}}");
    assert_says(out, ": given up for another move");
    assert_null(strstr(out, "went as planned"));
}

TEST(a_kept_file_that_was_taken_out_is_missed)
{
    char digest[SHA256_TEXT_BYTES] = "", record[200];

    for (char name[] = "k1"; name[1] <= '3'; name[1]++) {
        (void)snprintf(record, sizeof record, "{\"made_by\":\"c1\",\"made_ms\":%c,\"previous\":\"%s\"}", name[1],
                       digest);
        sign("node", record);
        sha256_text(out, digest);
        write_file(name, out);
    }
    assert_int_equal(verify_two("k1", "k2"), 0);
    assert_int_equal(verify_two("k1", "k3"), 1);
    assert_says(err, "among the files that its node has kept");
    sign("node", "{\"made_by\":\"c1\",\"made_ms\":0,\"previous\":\"\"}");
    write_file("swapped", out);
    assert_int_equal(verify_two("swapped", "k2"), 1);

    tls_fixture_issue("added", "ca", "coord:node:4", 0, 0); /* under the name of the node that was removed */
    sign("added", "{\"made_by\":\"c1\",\"made_ms\":4,\"previous\":\"\"}");
    write_file("anew", out);
    assert_int_equal(verify_two("k3", "anew"), 0);
}

TEST(each_operation_is_chained_to_the_one_before)
{
    char digest[SHA256_TEXT_BYTES] = "", first_line[100];

    promote("node");
    for (int i = 0; i < 2; i++) {
        struct error why = ERROR_NONE;
        struct tls_signed seen;
        struct json_t *record;
        const char *text;

        assert_int_equal(run("report", id, "--format", "signed"), 0);
        assert_int_equal(tls_signed_open(out, NULL, &seen, &why), STATUS_OK);
        record = json_read(seen.text, strlen(seen.text), &why);
        assert_null(json_look_text(record, "previous")); /* it is none of the files that the node keeps */
        text = json_look_text(json_look(record, "chain"), "text");
        (void)snprintf(first_line, sizeof first_line, "previous=%s\n", digest);
        assert_says(text, first_line);
        sha256_text(text, digest);
        assert_string_equal(json_look_text(json_look(record, "chain"), "sha256"), digest);
        json_free(record);
        free(seen.text);
        assert_int_equal(run("takeover", "app", "--reason", "caf\xc3\xa9"), 0);
        assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    }
}

TEST(a_record_that_is_signed_anew_must_match_its_link)
{
    static const char *const changes[][3] = { { "\"previous=", "\" previous=", "`chain`" },
                                              { " lsn=", " lsn=1", "`chain`" },
                                              { "    \"previous\": null", "    \"previous\": \"00\"", "`chain`" },
                                              { " state=done service", " state=aborted service", "`state`" },
                                              { " certificate=", " certificate=X", "`certificate`" },
                                              { " overrides=0", " overrides=4", "`overrides`" },
                                              { " by=", " by=X", "`by`" },
                                              { " reason=<", " reason=X", "`reason`" },
                                              { " reason=<", " reason=?", "`reason`" },
                                              { " state=done node=", " state=skipped node=", "`steps`" },
                                              { " detail=", " detail=X", "`steps`" } };
    struct error why = ERROR_NONE;
    struct tls_signed seen;

    promote("node");
    assert_int_equal(run("report", id, "--format", "signed"), 0);
    assert_int_equal(tls_signed_open(out, NULL, &seen, &why), STATUS_OK);
    for (unsigned i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        sign("node", replaced(seen.text, changes[i][0], changes[i][1]));
        write_file("forged", out);
        assert_int_equal(verify("forged"), 1);
        assert_says(err, changes[i][2]);
    }
    free(seen.text);
}

TEST(a_reason_beyond_ascii_matches_its_link)
{
    api_fixture_begin_port(FIXTURE_READY, "node");
    assert_int_equal(run("promote", "site-b", "--reason", "Z\xc3\xbcrich? by=me reason=none"), 0);
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    assert_int_equal(run("report", id, "--format", "signed"), 0);
    write_file("report", out);
    assert_int_equal(verify("report"), 0);
}

TEST(the_high_epochs_after_a_recovery_are_shown_and_match_their_link)
{
    api_fixture_begin_port(FIXTURE_RECOVERED, "node");
    assert_int_equal(run("promote", "site-b"), 0);
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    assert_int_equal(run("report", id, "--format", "html"), 0);
    assert_says(out, "200000000000001 -&gt; 200000000000002");
    write_file("report", out);
    assert_int_equal(verify("report"), 0);
}

TEST(the_end_of_a_lease_that_was_not_enforced_is_not_taken_for_the_start_of_the_outage)
{
    make_page("{\"recovery_ms\":9000,\"objective\":{\"recovery_ms\":1000},\"operation\":{\"past_no_return\":true}}");
    assert_says(out, "clients could not write is not known");
    assert_says(out, "took at most 9");
    assert_null(strstr(out, "missed"));
}
