/* The command line: what coordctl takes, refuses and says about itself. */
#include "coordctl_fixture.h"

/* The words of a line, as a shell without quotes takes them. */
static int run_line(const char *line)
{
    char text[256], *rest = text;
    const char *words[24] = { NULL };
    size_t count = 0;

    (void)snprintf(text, sizeof text, "%s", line);
    while (rest != NULL && count < sizeof words / sizeof words[0] - 1)
        words[count++] = strsep(&rest, " ");
    return program_run(COORDCTL, "", words);
}

TEST(members_recover_tells_the_way_and_claims_nothing)
{
    assert_int_equal(run("members", "recover"), 0);
    assert_says(out, "at each of them: coordd recover -c FILE");
    assert_string_equal(err, "");
    assert_int_equal(run("members", "recover", "--force=quorum", "--reason", "WHY"), 1);
    assert_says(err, "coordctl: refused: nothing was done");
    assert_says(err, "at each of them: coordd recover -c FILE");
    assert_string_equal(out, "");
}

TEST(a_wrong_command_line_is_exit_2)
{
    assert_int_equal(run("stauts"), 2);
    assert_says(err, "there is no command 'stauts'; did you mean 'status'?");
    assert_int_equal(run("promote", "-s", "app"), 2);
    assert_int_equal(run("events", "--since", "yesterday"), 2);
    assert_int_equal(run("events", "-n", "x"), 2);
    assert_int_equal(run("pause", "app", "--for", "soon"), 2);
    assert_int_equal(run("apply"), 2);
    assert_int_equal(run("report"), 2);
    assert_int_equal(run("report", "5", "--format", "pdf"), 2);
    assert_int_equal(run("report", "verify"), 2);
    assert_int_equal(run("report", "verify", "report.html"), 2);
    assert_says(err, "--authority FILE");
    assert_int_equal(run("skip", "5", "dns"), 2);
    assert_int_equal(run("approve", "5", "--fenced"), 2);
    assert_int_equal(run("--bogus"), 2);
    assert_int_equal(run("switchover", "site-b", "-s", "app", "--reason", "--dry-run"), 2);
    assert_says(err, "--reason: its value is missing before --dry-run");
    assert_int_equal(run("members", "recover", "--force=quorum", "--reason=--why not"), 1);
    assert_int_equal(run("drill", "start", "app", "--mode", "check", "--for", "2h"), 2);
    assert_int_equal(run("drill", "start", "app", "--mode", "check", "--stay"), 2);
    assert_int_equal(run("--timeout", "5", "status"), 2);
    assert_says(err, "--timeout: expected a duration");
    assert_int_equal(run("promote", "site-b", "-s", "app", "--force=paused"), 2);
    assert_says(err, "--reason");
    assert_int_equal(run("promote", "site-b", "-s", "app", "--force=paused", "--reason", "x"), 2); /* no terminal */
    assert_says(err, "--confirm app");
    assert_int_equal(run("help"), 0);
    assert_says(out, "exit codes: 0 ok, 1 refused or failed, 2 usage, 3 no quorum or unreachable, 4 timed out");
    assert_says(out, "/usr/share/doc/coord");
    assert_int_equal(run("version"), 0);
}

TEST(a_value_is_not_dropped_for_a_second_one)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run_line("pause -s shop --service app"), 2);
    assert_says(err, "--service is given twice");
    assert_int_equal(run_line("--timeout 1s status --timeout 5s"), 0); /* as behind an alias */
    assert_says(out, "mode auto, armed  epoch 1");
    api_fixture_end();
}

/* Who writes --dry-run must not get the deed. The node would do each of them. */
TEST(an_option_of_another_command_is_refused)
{
    static const char *const foreign[] = {
        "members demote b1 --dry-run",
        "members remove b1 --dry-run",
        "members promote b1 --no-vote",
        "members transfer b1 --dry-run",
        "members add d1 --site site-a --address 127.0.0.1:1 --dry-run",
        "members list --force=lease",
        "members --site site-a",
        "resume app --dry-run",
        "pause app --dry-run",
        "resume app --reason x",
        "resume app --for 1m",
        "arm app --reason x",
        "abort 5 --dry-run",
        "abort 5 --fenced",
        "approve 5 --dry-run",
        "skip 5 dns --reason x --confirm app",
        "promote site-b -s app --fenced",
        "apply x --no-wait",
        "apply x --follow",
        "events --file=x",
        "config check --file=x",
        "diff x --watch",
        "config --base 1",
        "config check x --key k",
        "status -f",
        "why app --watch",
        "events --format html",
        "incidents --since 1",
        "report 5 --watch",
        "report verify f --key k",
        "pki init d --id 1",
        "pki node d n --id 1 --authority a",
        "pki client d n --role viewer --id 1",
        "pki show f --days 1",
        "version --watch",
        "help -s app",
    };

    api_fixture_begin(FIXTURE_READY);
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        if (run_line(foreign[i]) != 2 ||
            strstr(err, " is not an option of this command\n  way out: coordctl help ") == NULL)
            fail_msg("%s: %s%s", foreign[i], out, err);
        assert_string_equal(out, "");
    }
    assert_int_equal(run_line("members demote b1 --confirm a1"), 2);
    assert_int_equal(run_line("promote site-b --confirm other"), 2);
    assert_int_equal(run_line("approve 7 --confirm other"), 2);
    assert_int_equal(run_line("members demote b1 --dry-run"), 2);
    assert_says(err, "coordctl: members demote: --dry-run is not an option of this command\n");
    assert_int_equal(run("status"), 0);
    assert_says(out, "mode auto, armed  epoch 1"); /* pause did nothing */
    assert_int_equal(run_line("members demote b1 --dry-run --help"), 0);
    assert_says(out, "coordctl members remove|promote|demote NAME ");
    api_fixture_end();
}

/* No node is there: what belongs to the command comes as far as to asking for it. */
TEST(every_command_takes_its_own_options)
{
    static const char *const own[] = {
        "status -s app --json --timeout 1s",
        "status --service app --pki d --key k --certificate c --authority a",
        "why -s app",
        "promote site-b -s app --force=paused --reason x --confirm app --dry-run --no-wait",
        "apply -f /dev/null --base 1 --dry-run",
        "diff -f /dev/null --base 1",
        "diff --file /dev/null",
        "apply --file=/dev/null",
        "config",
        "config show",
        "events -s app --since 1",
        "events app -f",
        "events -n 20 --since 10m -f",
        "events app --follow",
        "incidents -s app",
        "report 5 --format html",
        "drill check -s app",
        "arm -s app",
        "pause app --for 30m --reason x",
        "pause",
        "why",
        "promote site-b",
        "resume app",
        "approve 5 --fenced --reason x --confirm app",
        "abort 5 --reason x",
        "skip 5 dns --reason x",
        "approve 5 app",
        "retry 5 dns",
        "members",
        "members list",
        "members add d1 --site s --address 127.0.0.1:1 --witness --no-vote",
        "members remove b1 --force=lease --reason x --confirm b1",
        "members promote b1 --reason x",
        "members demote 2",
        "members transfer",
        "members transfer b1",
    };

    (void)setenv("COORD_SOCKET", "/nonexistent/s", 1);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        if (run_line(own[i]) != 3)
            fail_msg("%s: %s", own[i], err);
    assert_int_equal(run("version", "-S", "/nonexistent/s"), 0); /* as a shell's alias puts it before any command */
    assert_int_equal(run("version", "--json"), 0);
    assert_int_equal(run("--version"), 0);
}

TEST(one_operand_too_many_is_refused)
{
    static const char *const surplus[] = {
        "status app junk",        "status app -s other",
        "why app junk",           "pause app junk",
        "resume app -s other",    "events app junk",
        "incidents app junk",     "report 5 junk",
        "abort 5 junk",           "skip 5 dns junk --reason x",
        "apply x junk",           "config show junk",
        "members junk",           "members b1 list",
        "members remove b1 junk", "config sample node junk",
        "pki init d junk",        "pki node d n junk --id 1",
        "version junk",           "help events junk junk",
    };

    api_fixture_begin(FIXTURE_READY);
    for (size_t i = 0; i < sizeof surplus / sizeof surplus[0]; i++)
        if (run_line(surplus[i]) != 2 || out[0] != '\0')
            fail_msg("%s: %s", surplus[i], out);
    assert_int_equal(run("status", "app", "junk"), 2);
    assert_says(err, "coordctl: status: 'junk' is one too many (put quotes around a text that has blanks)\n  way out: "
                     "coordctl help status\n");
    assert_int_equal(run_line("members demot b1 --dry-run"), 2);
    assert_says(err, "coordctl: members: expected one of: list, add, remove|");
    api_fixture_end();
}

/* At 03:00 nobody reads forty lines. */
TEST(help_about_one_command_is_about_that_one)
{
    static const char *const lines[] = { "help pause", "pause --help", "pause app -h" };

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        assert_int_equal(run_line(lines[i]), 0);
        assert_string_equal(out, "coordctl pause [SERVICE] [--for 30m] [--reason TEXT]\n"
                                 "        for maintenance: no failover starts, and the lease is not enforced\n");
    }
    assert_int_equal(run_line("help members add"), 0);
    assert_says(out, "coordctl members add NAME --site SITE");
    assert_null(strstr(out, "members list"));
    assert_int_equal(run_line("members --help"), 0);
    assert_says(out, "coordctl members list");
    assert_says(out, "coordctl members transfer");
    assert_int_equal(run_line("help stauts"), 2);
    assert_says(err, "did you mean 'status'?");
}

/* As bash asks for the words behind "coordctl WORDS". */
static const char *completed(const char *words, const char *begun)
{
    static const char script[] = "PATH=$1:$PATH; . \"$2\"; COMP_WORDS=(coordctl $3 \"$4\"); "
                                 "COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _coordctl; echo \"${COMPREPLY[*]}\"";
    char programs[512];

    (void)snprintf(programs, sizeof programs, "%s", COORDCTL);
    *strrchr(programs, '/') = '\0';
    assert_int_equal(
        program_run("bash", "",
                    (const char *const[]){ "-c", script, "bash", programs, COMPLETION, words, begun, NULL }),
        0);
    return out;
}

TEST(bash_completes_commands_and_their_options)
{
    assert_string_equal(completed("", "p"), "plan promote pause pki\n");
    assert_string_equal(completed("pause app", "--f"), "--for\n");
    assert_string_equal(completed("--json -S /x members", "tr"), "transfer\n");
    assert_string_equal(completed("members add d1", "--w"), "--witness\n");
    assert_string_equal(completed("help", "ev"), "events\n");
    assert_string_equal(completed("promote --reason", ""), "\n"); /* a text of one's own */
}

TEST(an_empty_name_is_not_taken_for_none)
{
    api_fixture_begin(FIXTURE_READY);
    assert_int_equal(run("run", "leave", "--site", ""), 2);
    assert_says(err, "a name is empty");
    assert_int_equal(run("approve", "17", ""), 2);
    assert_says(err, "name is empty");
    assert_int_equal(run("plan", "--runbook", ""), 2);
    assert_int_equal(run("promote", ""), 2);
    assert_says(err, "a name is empty");
}

static int run_with_operands(const char *count)
{
    return program_run("bash", "",
                       (const char *const[]){ "-c", "exec \"$0\" version $(seq $1)", COORDCTL, count, NULL });
}

TEST(more_operands_than_there_is_room_for_are_refused)
{
    assert_int_equal(run_with_operands("4500"), 2);
    assert_says(err, "'4500' is one too many");
    assert_int_equal(run_with_operands("4501"), 2);
    assert_says(err, "too many operands; at most 4500");
}
