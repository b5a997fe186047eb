/* The text behind a reference, and each way in which it cannot be had. */
#include <sys/stat.h>
#include <unistd.h>

#include "io/secret.h"
#include "tests/test.h"

static char directory[] = "/tmp/test-secret-XXXXXX";
static char reference[128];
static char out[16];
static struct error err;

static const char *write_file(const char *bytes, size_t length, mode_t mode)
{
    const char *path = reference + strlen("file:");
    FILE *file;

    (void)snprintf(reference, sizeof reference, "file:%s/secret", directory);
    (void)unlink(path);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, length, file), length);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, mode), 0);
    return reference;
}

static enum status read_it(const char *from)
{
    memset(out, 'x', sizeof out);
    err = ERROR_NONE;
    return secret_read(from, out, sizeof out, &err);
}

static void expect_file(const char *text, const char *secret)
{
    assert_int_equal(read_it(write_file(text, strlen(text), 0600)), STATUS_OK);
    assert_string_equal(out, secret);
}

static void expect_refused(enum status status, const char *from, const char *said)
{
    assert_int_equal(read_it(from), status);
    assert_int_equal(err.status, status);
    assert_says(err.text, said);
}

TEST(the_first_line_of_a_file_is_the_secret)
{
    expect_file("geheim", "geheim");
    expect_file("geheim\n", "geheim");
    expect_file("geheim\r\n", "geheim");
    expect_file("a\nb\n", "a");
    expect_file(" a b ", " a b ");
    expect_file("123456789012345", "123456789012345"); /* as long as fits */
}

TEST(a_file_that_others_may_read_is_refused_with_the_remedy)
{
    expect_refused(STATUS_REFUSED, write_file("geheim\n", 7, 0640), "chmod 600");
    expect_refused(STATUS_REFUSED, write_file("geheim\n", 7, 0604), "chmod 600");
    assert_int_equal(read_it(write_file("geheim\n", 7, 0400)), STATUS_OK);
}

TEST(what_is_cut_or_empty_is_no_secret)
{
    expect_refused(STATUS_INVALID, write_file("1234567890123456", 16, 0600), "longer than 15 bytes");
    expect_refused(STATUS_INVALID, write_file("", 0, 0600), "empty");
    expect_refused(STATUS_INVALID, write_file("\nsecond", 7, 0600), "empty");
    expect_refused(STATUS_INVALID, write_file("ab\0cd", 5, 0600), "zero byte");
}

TEST(what_is_no_file_of_ours_is_told)
{
    char name[160];

    (void)snprintf(name, sizeof name, "file:%s", directory);
    expect_refused(STATUS_INVALID, name, "not a regular file");
    (void)snprintf(name, sizeof name, "file:%s/none", directory);
    expect_refused(STATUS_NOT_FOUND, name, "No such file");
    expect_refused(STATUS_INVALID, "file:relative", "file:/absolute/path");
    expect_refused(STATUS_INVALID, "geheim", "file:/absolute/path"); /* and never the text itself */
    assert_null(strstr(err.text, "geheim"));
}

TEST(a_fifo_does_not_block)
{
    char path[160];
    char name[200];

    (void)snprintf(path, sizeof path, "%s/fifo", directory);
    assert_int_equal(mkfifo(path, 0600), 0);
    (void)snprintf(name, sizeof name, "file:%s", path);
    expect_refused(STATUS_INVALID, name, "not a regular file");
    assert_int_equal(unlink(path), 0);
}

TEST(the_environment_serves_too)
{
    assert_int_equal(setenv("COORD_TEST_SECRET", "geheim", 1), 0);
    assert_int_equal(read_it("env:COORD_TEST_SECRET"), STATUS_OK);
    assert_string_equal(out, "geheim");
    assert_int_equal(setenv("COORD_TEST_SECRET", "1234567890123456", 1), 0);
    expect_refused(STATUS_INVALID, "env:COORD_TEST_SECRET", "longer than 15 bytes");
    assert_int_equal(setenv("COORD_TEST_SECRET", "", 1), 0);
    expect_refused(STATUS_INVALID, "env:COORD_TEST_SECRET", "empty");
    assert_int_equal(unsetenv("COORD_TEST_SECRET"), 0);
    expect_refused(STATUS_NOT_FOUND, "env:COORD_TEST_SECRET", "not in coordd's environment");
}

static int make_directory(void **state)
{
    (void)state;
    return mkdtemp(directory) == NULL;
}

static int remove_directory(void **state)
{
    char path[160];

    (void)state;
    (void)snprintf(path, sizeof path, "%s/secret", directory);
    (void)unlink(path);
    return rmdir(directory);
}

AROUND_ALL_TESTS(make_directory, remove_directory);
