/* The record walk: what each mistake says and where, and that one run says them all. */
#include "base/field.h"
#include "io/yaml.h"
#include "tests/test.h"
#include "yaml_fixture.h"

#include <sys/stat.h>
#include <unistd.h>

struct inner {
    char name[8];
    uint16_t port;
    char url[32];
};
struct sample {
    char name[16];
    bool flag;
    int32_t number;
    uint32_t wait_ms;
    uint64_t bytes;
    enum { RED, GREEN, BLUE } color;
    uint8_t word_count, item_count;
    char words[3][8];
    struct inner one;
    struct inner items[2];
};

static const char *const colors[] = { "red", "green", "blue", NULL };
static const struct field inner_fields[] = {
    FIELD(inner, name, "name", TEXT, .required = true),
    FIELD(inner, port, "port", INT, .min = 1, .max = 65535, .fallback = "80"),
    FIELD(inner, url, "url", TEXT, .shape = &shape_url),
};
static const struct record inner_record = RECORD("inner", inner_fields);
static const struct field fields[] = {
    FIELD(sample, name, "name", TEXT, .required = true),
    FIELD(sample, flag, "flag", BOOL, .fallback = "true"),
    FIELD(sample, number, "number", INT, .min = -5, .max = 5, .unit = "looks"),
    FIELD(sample, wait_ms, "wait", DURATION, .min = 100, .max = 60000, .fallback = "2s"),
    FIELD(sample, bytes, "bytes", SIZE, .fallback = "64MiB"),
    FIELD(sample, color, "color", ENUM, .words = colors, .fallback = "green"),
    FIELD_LIST(sample, words, word_count, "words", TEXTS, .min = 0),
    FIELD(sample, one, "one", RECORD, .record = &inner_record),
    FIELD_LIST(sample, items, item_count, "items", RECORDS, .record = &inner_record),
};
static const struct record record = RECORD("sample", fields);

static struct sample out;

static struct yaml *walk(const char *text)
{
    struct yaml *y = yaml_from_bytes("f.yaml", text, strlen(text));
    memset(&out, 0, sizeof out);
    (void)yaml_walk(y, &record, NULL, &out);
    return y;
}

/* The whole report of a text must be exactly this. */
static void expect(const char *text, const char *report)
{
    struct yaml *y = walk(text);
    char *said = yaml_report(y);
    assert_string_equal(said, report);
    free(said);
    yaml_destroy(y);
}

TEST(every_type_is_stored_and_what_is_absent_falls_back)
{
    struct yaml *y = walk("name: 'x y'\nflag: false\nnumber: -5\nwait: 1m\nbytes: 2KiB\ncolor: blue\n"
                          "words: [a, \"b\"]\none: {name: n}\nitems:\n  - name: p\n    port: 65535\n");

    assert_int_equal(yaml_error_count(y), 0);
    assert_string_equal(out.name, "x y");
    assert_false(out.flag);
    assert_int_equal(out.number, -5);
    assert_int_equal(out.wait_ms, 60000);
    assert_int_equal(out.bytes, 2048);
    assert_int_equal(out.color, BLUE);
    assert_int_equal(out.word_count, 2);
    assert_string_equal(out.words[1], "b");
    assert_string_equal(out.one.name, "n");
    assert_int_equal(out.one.port, 80);
    assert_int_equal(out.item_count, 1);
    assert_int_equal(out.items[0].port, 65535);
    yaml_destroy(y);

    y = walk("name: x\n");
    assert_int_equal(yaml_error_count(y), 0);
    assert_true(out.flag);
    assert_int_equal(out.wait_ms, 2000);
    assert_int_equal(out.bytes, 64u * 1024 * 1024);
    assert_int_equal(out.color, GREEN);
    assert_int_equal(out.one.port, 0); /* a mapping that is absent holds nothing */
    yaml_destroy(y);
}

TEST(one_run_says_every_mistake_in_the_order_of_the_file)
{
    expect(
        "flag: yes\nnumber: seven\nwait: 2\ncolor: gren\nwords: a\nportt: 1\n",
        "f.yaml:1:1: error: missing required key 'name': text\n    flag: yes\n    ^\n"
        "f.yaml:1:7: error: key 'flag': expected true or false, got 'yes'\n    flag: yes\n          ^\n"
        "f.yaml:2:9: error: key 'number': expected a whole number of looks, got 'seven'\n    number: seven\n           "
        " ^\n"
        "f.yaml:3:7: error: key 'wait': expected a duration (300ms, 2s, 5m, 1h), got '2'\n    wait: 2\n          ^\n"
        "f.yaml:4:8: error: key 'color': unknown word 'gren'; expected one of red, green, blue; did you mean 'green'?\n"
        "    color: gren\n           ^\n"
        "f.yaml:5:8: error: key 'words': expected a list of texts, got 'a'\n    words: a\n           ^\n"
        "f.yaml:6:1: error: unknown key 'portt'; expected one of name, flag, number, wait, bytes, color, words, one, "
        "items\n"
        "    portt: 1\n    ^\n");
}

TEST(a_key_that_is_nearly_right_is_recognised)
{
    expect("name: x\none: { name: a, prot: 5 }\n", "f.yaml:2:17: error: unknown key 'prot'; did you mean 'port'?\n    "
                                                   "one: { name: a, prot: 5 }\n                    ^\n");
}

TEST(a_number_out_of_range_is_told_the_range_with_its_unit)
{
    expect("name: x\nnumber: 6\n", "f.yaml:2:9: error: key 'number': 6 is out of range; expected -5 to 5 looks\n"
                                   "    number: 6\n            ^\n");
    expect("name: x\nwait: 99ms\n", "f.yaml:2:7: error: key 'wait': 99ms is out of range; expected 100ms to 1m\n"
                                    "    wait: 99ms\n          ^\n");
    expect("name: x\nbytes: 9223372036854775807GiB\n",
           "f.yaml:2:8: error: key 'bytes': expected a size (4096, 64KiB, 64MiB, 2GiB), got '9223372036854775807GiB'\n"
           "    bytes: 9223372036854775807GiB\n           ^\n");
}

TEST(a_quoted_number_is_no_number)
{
    expect(
        "name: x\nnumber: \"3\"\n",
        "f.yaml:2:9: error: key 'number': expected a whole number, got the quoted text '3'; write it without quotes\n"
        "    number: \"3\"\n            ^\n");
}

TEST(nothing_is_no_value)
{
    struct yaml *y = walk("name:\n");
    char *said = yaml_report(y);

    assert_non_null(strstr(said, "f.yaml:1:")); /* the column is the key's with libfyaml 0.7, the colon's with 0.8 */
    assert_non_null(strstr(said, "error: key 'name': expected text, got nothing\n"));
    free(said);
    yaml_destroy(y);
    expect("name: ~\n", "f.yaml:1:7: error: key 'name': expected text, got nothing\n    name: ~\n          ^\n");
    expect("name: ''\n",
           "f.yaml:1:7: error: key 'name': expected text, got an empty text\n    name: ''\n          ^\n");
}

TEST(a_missing_key_of_a_list_item_points_at_the_item)
{
    expect("name: x\nitems:\n  - name: a\n  - port: 7\n",
           "f.yaml:4:5: error: missing required key 'name': text\n      - port: 7\n        ^\n");
    expect("name: x\nitems: [ {port: 7} ]\n",
           "f.yaml:2:10: error: missing required key 'name': text\n    items: [ {port: 7} ]\n             ^\n");
}

TEST(too_many_items_are_refused)
{
    expect("name: x\nwords: [a, b, c, d]\n",
           "f.yaml:2:8: error: key 'words': 4 items; expected 0 to 3\n    words: [a, b, c, d]\n           ^\n");
}

TEST(a_text_that_does_not_fit_is_refused_not_cut)
{
    expect("name: 1234567890123456\n",
           "f.yaml:1:7: error: key 'name': 16 bytes long; at most 15\n    name: 1234567890123456\n          ^\n");
}

TEST(duplicates_aliases_tags_and_second_documents_are_refused)
{
    expect("name: x\nname: y\n", "f.yaml:2:1: error: duplicate key\n    name: y\n    ^\n");
    expect("name: &a x\nflag: *a\n",
           "f.yaml:2:8: error: key 'flag': aliases are not read; write the value out\n    flag: *a\n           ^\n");
    expect("name: !!str x\n", "f.yaml:1:13: error: key 'name': tags are not read; write the value alone\n    name: "
                              "!!str x\n                ^\n");
    assert_says(mistakes_of(walk("name: x\nwords: !reference [ a ]\n")), "key 'words': tags are not read");
    assert_says(mistakes_of(walk("name: x\none: !include { name: a }\n")), "key 'one': tags are not read");
    assert_says(mistakes_of(walk("!x name: x\n")), "a key must be a word");
    expect("name: x\n*name : y\n", "f.yaml:2:2: error: a key must be a word\n    *name : y\n     ^\n");
    expect("name: x\n\"name\\0\": y\n", "f.yaml:2:1: error: a key must be a word\n    \"name\\0\": y\n    ^\n");
    expect("name: x\n---\nname: y\n",
           "f.yaml:3:1: error: a second document begins here; one per file\n    name: y\n    ^\n");
}

TEST(what_the_library_would_read_wrongly_is_refused)
{
    assert_says(mistakes_of(walk("name: x\none:\n  name: |\n  port: 1\n")),
                "4:1: key 'name': the block before this line is empty");
    assert_says(mistakes_of(walk("name: x\nitems:\n  - name: >-\n\n    url: a\n")),
                "the block before this line is empty");
    assert_says(mistakes_of(walk("name: x\nwords:\n  - |\n  - b\n")), "the block before this line is empty");
    assert_says(mistakes_of(walk("name: \"a\\\\\\\n  d 10\"\n")),
                "1:7: key 'name': a line cannot be continued directly after");
    assert_says(mistakes_of(walk("name: 'a = '''' or 12'\n")), "1:7: key 'name': two single quotes in a row");
    expect("name: '''a'' '''\nwords: [ '''' ]\n", "");
    assert_string_equal(out.name, "'a' '");
    assert_string_equal(out.words[0], "'");
    expect("name: \"a\\\\\n  b\\\n  c\"\nwords:\n  - &x >-\n    d\nitems:\n  - name: |-\n     e\n", "");
    assert_string_equal(out.name, "a\\ bc");
    assert_string_equal(out.words[0], "d");
    assert_string_equal(out.items[0].name, "e");
}

TEST(a_line_that_may_hold_a_secret_is_not_shown)
{
    expect("name: x\none: { url: \"http://u:hunter2@x/\", name: a, port: 0 }\n",
           "f.yaml:2:13: error: key 'url': expected a URL (http://host:port/path) without a password or a ${VARIABLE}, "
           "got another text\n"
           "f.yaml:2:51: error: key 'port': 0 is out of range; expected 1 to 65535\n");
}

TEST(broken_syntax_has_a_place)
{
    expect("name: \"x\n",
           "f.yaml:1:8: error: double-quoted scalar without closing quote\n    name: \"x\n           ^\n");
    expect("one:\n\tname: x\n",
           "f.yaml:2:1: error: tab character may not be used as indentation\n     name: x\n    ^\n");
}

TEST(bytes_that_are_no_text_are_refused)
{
    struct yaml *y = yaml_from_bytes("f.yaml", "name: a\0b", 9);

    assert_int_equal(yaml_error_at(y, 0)->column, 8);
    yaml_destroy(y);
    expect("name: \xff\n", "f.yaml:1:7: error: byte 0xff is no UTF-8 text\n    name: \xff\n          ^\n");
    expect("name: \xc0\xaf\n", "f.yaml:1:7: error: byte 0xc0 is no UTF-8 text\n    name: \xc0\xaf\n          ^\n");
    expect("name: \"a\\0b\"\n",
           "f.yaml:1:7: error: key 'name': the text holds a NUL character\n    name: \"a\\0b\"\n          ^\n");
}

TEST(an_empty_or_unreadable_file_says_so)
{
    struct yaml *y = yaml_from_file("/nonexistent/x.yaml");
    char *report = yaml_report(y);
    struct error err = ERROR_NONE;

    assert_string_equal(report, "/nonexistent/x.yaml: error: cannot be read: No such file or directory\n");
    assert_int_equal(yaml_result(y, &err), STATUS_INVALID);
    free(report);
    yaml_destroy(y);
    expect("", "f.yaml: error: the file is empty\n");
    expect("# only a comment\n", "f.yaml: error: the file is empty\n");
    expect("- a\n", "f.yaml:1:3: error: key 'sample': expected a mapping (key: value), got a list\n    - a\n      ^\n");
}

TEST(a_pipe_is_not_waited_for)
{
    char directory[] = "/tmp/test-yaml-XXXXXX", path[40], expected[100], *report;
    struct yaml *y;

    assert_non_null(mkdtemp(directory));
    (void)snprintf(path, sizeof path, "%s/pipe", directory);
    assert_int_equal(mkfifo(path, 0600), 0);
    y = yaml_from_file(path);
    report = yaml_report(y);
    (void)snprintf(expected, sizeof expected, "%s: error: cannot be read: it is no regular file\n", path);
    assert_string_equal(report, expected);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(directory), 0);
    free(report);
    yaml_destroy(y);
}

TEST(an_error_of_the_caller_stands_at_the_value)
{
    struct yaml *y = walk("name: x\nitems:\n  - { name: a, port: 7 }\none: {name: q}\n");

    yaml_error(y, &out.one.port, "not written: at the nearest mapping around it");
    yaml_error(y, &out.items[0].port, "here");
    yaml_error(y, out.one.name, "a value in a mapping");
    assert_int_equal(yaml_error_count(y), 3);
    assert_string_equal(yaml_error_at(y, 0)->text, "here");
    assert_int_equal(yaml_error_at(y, 0)->line, 3);
    assert_int_equal(yaml_error_at(y, 0)->column, 22);
    assert_int_equal(yaml_error_at(y, 1)->line, 4);
    assert_int_equal(yaml_error_at(y, 1)->column, 1);
    assert_int_equal(yaml_error_at(y, 2)->line, 4);
    yaml_destroy(y);
}

TEST(more_mistakes_than_are_kept_are_counted)
{
    char text[8192] = "name: x\n";
    struct yaml *y;
    struct error err = ERROR_NONE;
    char *report;

    for (int i = 0; i < YAML_ERRORS_MAX + 10; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "zzzzzzz%d: 1\n", i);
    y = walk(text);
    assert_int_equal(yaml_error_count(y), YAML_ERRORS_MAX);
    report = yaml_report(y);
    assert_non_null(strstr(report, "error: and 10 more\n"));
    free(report);
    assert_int_equal(yaml_result(y, &err), STATUS_INVALID);
    assert_non_null(strstr(err.text, "(and 59 more)"));
    yaml_destroy(y);
}

TEST(numbers_are_decimal_and_whole)
{
    int64_t v = 0;

    assert_true(field_number(FIELD_INT, "-12", &v));
    assert_int_equal(v, -12);
    assert_false(field_number(FIELD_INT, "+1", &v));
    assert_false(field_number(FIELD_INT, "0x10", &v));
    assert_false(field_number(FIELD_INT, "010", &v));
    assert_false(field_number(FIELD_INT, "1_000", &v));
    assert_false(field_number(FIELD_INT, "9223372036854775808", &v));
    assert_false(field_number(FIELD_DURATION, "1.5s", &v));
    assert_false(field_number(FIELD_DURATION, "-1s", &v));
    assert_false(field_number(FIELD_DURATION, "2 s", &v));
    assert_false(field_number(FIELD_SIZE, "64MB", &v));
    assert_true(field_number(FIELD_DURATION, "0", &v));
    assert_true(field_number(FIELD_DURATION, "1h", &v));
    assert_int_equal(v, 3600000);
}

TEST(a_printed_value_reads_back_as_itself)
{
    const struct field duration = { .type = FIELD_DURATION }, size = { .type = FIELD_SIZE };
    const int64_t values[] = { 0, 1, 999, 1000, 1500, 60000, 90000, 3600000, 86400000, 1024, 4096, 1048576, 1500000 };
    char text[FIELD_VALUE_MAX_BYTES];
    int64_t back = -1;

    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        field_print(&duration, values[i], text);
        assert_true(field_number(FIELD_DURATION, text, &back));
        assert_int_equal(back, values[i]);
        field_print(&size, values[i], text);
        assert_true(field_number(FIELD_SIZE, text, &back));
        assert_int_equal(back, values[i]);
    }
}

/* Every prefix of a file and every file with one byte changed is read without a crash, and says something when it is wrong. */
TEST(damaged_files_never_crash)
{
    static const char good[] =
        "name: x\nwait: 3s\nwords: [a, b]\none: { name: n, port: 3 }\nitems:\n  - name: \"p\"\n    port: 5\n";
    static const char bytes[] = "{}[]:,\"'&*!|>%@`#-?\n\t \\\xff\x01";
    char text[sizeof good];

    for (size_t i = 0; i < sizeof good; i++) {
        struct yaml *y = yaml_from_bytes("f.yaml", good, i);
        memset(&out, 0, sizeof out);
        (void)yaml_walk(y, &record, NULL, &out);
        free(yaml_report(y));
        yaml_destroy(y);
    }
    for (size_t i = 0; i + 1 < sizeof good; i++)
        for (size_t b = 0; b + 1 < sizeof bytes; b++) {
            struct yaml *y;
            memcpy(text, good, sizeof good);
            text[i] = bytes[b];
            y = yaml_from_bytes("f.yaml", text, sizeof text - 1);
            memset(&out, 0, sizeof out);
            (void)yaml_walk(y, &record, NULL, &out);
            free(yaml_report(y));
            yaml_destroy(y);
        }
}
