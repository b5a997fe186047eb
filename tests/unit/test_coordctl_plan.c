/* coordctl plan: what a failover would do now, for a person and for a wiki; and a runbook, planned and run. */
#include "coordctl_fixture.h"

AROUND_EACH_TEST(NULL, api_fixture_teardown);

TEST(each_step_stands_below_the_one_that_it_waits_for)
{
    api_fixture_begin(FIXTURE_NO_DNS);
    assert_int_equal(run("plan"), 0);
    assert_says(out, "app: what a failover from site-a to site-b would do now\n"
                     "\n"
                     "If site-a is lost, does the service move to site-b by itself? yes\n");
    assert_says(
        out,
        "\n"
        "If nothing blocks it, it starts when site-a is down. Then it waits for certainty that site-a takes no more "
        "writes: by itself within 2 s, when its lease has ended.\n"
        "- sever at site-b, by b1, within 5 s\n"
        "    waits for the standby's WAL receiver to end and its position to be read\n"
        "- fence at site-a, by a1, within 5 s\n"
        "    waits for the old site's node to prove its servers stopped or closed (or the lease to expire)\n"
        "    if it fails: switch the old primary off\n"
        "  - promote at site-b, by b1, within 60 s; after sever, fence\n"
        "      waits for pg_promote at the target\n"
        "      if it fails: look at PostgreSQL's log there\n"
        "    - checkpoint at site-b, by b1, within 10 min\n"
        "        waits for a checkpoint on the new timeline\n"
        "    - canary at site-b, by b1, within 10 s\n"
        "        waits for the first acknowledged write at the target\n"
        "        if it fails: mend what PostgreSQL's log there names, and see that clients can write\n"
        "      - dns at site-b, by b1, within 5 min\n"
        "          cloudflare "
        "{\"zone\":\"023e105f4ecef8ad9ca31a8372d0c353\",\"name\":\"app.example.org\",\"token\":\"cf\"}\n"
        "          by hand: set the address of app.example.org to 127.10.2.1 in Cloudflare's dashboard\n"
        "        - verify at site-b, by b1, within 5 min\n"
        "            http\n"
        "            by hand: open the `health` page of site-b, and expect 2xx\n"
        "\n"
        "To see whether b1 lacks a program or a secret for these steps, run this command at that node\n");
}

TEST(a_wiki_gets_a_flowchart)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("plan", "app", "--mermaid"), 0);
    assert_string_equal(out, "flowchart TD\n"
                             "  s0[\"sever<br/>site-b, b1<br/>within 5 s\"]\n"
                             "  s1[\"fence<br/>site-a, a1<br/>within 5 s\"]\n"
                             "  s2[\"promote<br/>site-b, b1<br/>within 60 s\"]\n"
                             "  s3[\"checkpoint<br/>site-b, b1<br/>within 10 min\"]\n"
                             "  s4[\"canary<br/>site-b, b1<br/>within 10 s\"]\n"
                             "  s5[\"dns<br/>site-b, b1<br/>http, within 5 min\"]\n"
                             "  s6[\"verify<br/>site-b, b1<br/>http, within 5 min\"]\n"
                             "  s0 --> s2\n"
                             "  s1 --> s2\n"
                             "  s2 --> s3\n"
                             "  s2 --> s4\n"
                             "  s4 --> s5\n"
                             "  s5 --> s6\n");
}

TEST(what_waits_for_a_person_says_so)
{
    api_fixture_begin(FIXTURE_NO_DNS);
    change_services("approve: false", "approve: true");
    change_services("on_failure: retry", "on_failure: continue");
    assert_int_equal(run("plan"), 0);
    assert_says(out, "- dns at site-b, by b1, within 5 min; waits for a person: coordctl approve ID dns; is skipped "
                     "when it fails\n");
    assert_int_equal(run("plan", "--mermaid"), 0);
    assert_says(out, "[\"dns<br/>site-b, b1<br/>cloudflare, within 5 min<br/>waits for a person\"]\n");
    change_services("mode: auto", "mode: shadow");
    assert_int_equal(run("plan"), 0);
    assert_says(out, "does the service move to site-b by itself? NO\n  BLOCKS  mode ");
    assert_says(out, "\n- fence at site-a"); /* what it would do all the same */
}

TEST(a_failover_that_needs_an_approval_is_not_said_to_start_by_itself)
{
    api_fixture_begin(FIXTURE_READY);
    change_services("mode: auto", "mode: propose");
    assert_int_equal(run("plan"), 0);
    assert_says(out, "by itself? after your approval\n");
    assert_int_equal(run("why"), 0);
    assert_says(out, "by itself? after your approval\n");
}

TEST(what_only_a_host_has_found_stands_above_the_yes)
{
    api_fixture_begin(FIXTURE_TROUBLED);
    assert_int_equal(run("plan"), 0);
    assert_says(out, "\n  warning: a trouble of this host\n\nIf site-a is lost");
    assert_says(out, "by itself? yes, but see the status above\n");
}

TEST(a_program_gets_the_answer_as_it_came)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("plan", "--json"), 0);
    assert_string_equal(json_look_text(parsed(), "target"), "site-b");
    assert_int_equal(json_item_count(json_look(answer, "steps")), 7);
}

TEST(without_a_service_there_is_no_plan)
{
    api_fixture_begin(FIXTURE_EMPTY);
    assert_int_equal(run("plan", "app"), 1);
    assert_says(err, "there is no service 'app'");
}

TEST(a_runbook_is_planned_run_and_reported)
{
    char id[24];

    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("run", "rstore"), 1);
    assert_says(err, "app has no runbook 'rstore'\n  way out: coordctl run restore -s app\n");
    assert_int_equal(run("run", "restore", "a\nb"), 1);
    assert_says(err, "key 'argument': expected one line of ASCII");
    assert_int_equal(run("run", "restore", "--site", "site-c"), 1);
    assert_int_equal(run("run", "restore", "2026-01-15", "14:30:00+00"), 2);
    assert_int_not_equal(run("rejoin", "site-a", "-s", "app"), 2);
    assert_int_equal(run("plan", "--runbook", "restore"), 0);
    assert_says(out,
                "app: what `coordctl run restore` would do now at site-a\n- beside at site-a, by a1, within 5 min\n");
    assert_int_equal(run("run", "restore", "2026-01-15 14:30:00+00", "-s", "app", "--reason", "a wrong DELETE"), 0);
    assert_says(out, ": runbook restore begins at site-a\n");
    assert_says(out, "beside      site-a     done: ");
    assert_int_equal(sscanf(out, "operation %20[0-9]", id), 1);
    assert_int_equal(run("report", id), 0);
    assert_says(out, "Runbook restore of app at site-a: done");
    assert_says(out, "reason       a wrong DELETE\n");
    assert_int_equal(run("incidents"), 0);
    assert_says(out, "runbook");
    assert_int_equal(run("status"), 0);
    assert_says(out, "  primary site-a, epoch 1; site-b is ready\n");
}
