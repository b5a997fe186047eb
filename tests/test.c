#include "tests/test.h"

#define TESTS_MAX 200

/* These, and main(), count only in a program that does not define its own. */
__attribute__((weak)) struct test_fixture around_each_test, around_all_tests;

static struct CMUnitTest tests[TESTS_MAX];
static int lines[TESTS_MAX];
static size_t count;

/* No standard says in which order constructors run, and some tests go on where the test above them has ended. */
void test_add(int line, struct CMUnitTest test)
{
    size_t at = count++;

    if (count > TESTS_MAX)
        abort();
    for (; at > 0 && lines[at - 1] > line; at--) {
        tests[at] = tests[at - 1];
        lines[at] = lines[at - 1];
    }
    if (test.setup_func == NULL)
        test.setup_func = around_each_test.setup;
    test.teardown_func = around_each_test.teardown;
    tests[at] = test;
    lines[at] = line;
}

int test_run_all(void)
{
    if (count == 0) {
        print_error("this program has no test\n");
        return 1;
    }
    return _cmocka_run_group_tests("tests", tests, count, around_all_tests.setup, around_all_tests.teardown);
}

__attribute__((weak)) int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return test_run_all();
}

void test_says(const char *text, const char *part, const char *file, int line)
{
    if (strstr(text, part) != NULL)
        return;
    print_error("'%s' is not in: %s\n", part, text);
    _fail(file, line);
}

void set_flag(void *flag)
{
    *(bool *)flag = true;
}

void shell(const char *format, ...)
{
    char command[1024];
    va_list args;
    int status;

    va_start(args, format);
    (void)vsnprintf(command, sizeof command, format, args);
    va_end(args);
    status = system(command);
    if (status != 0)
        fail_msg("'%s' ended with %d", command, status);
}

void write_text(const char *path, const char *format, ...)
{
    FILE *file = fopen(path, "we");
    va_list args;

    assert_non_null(file);
    va_start(args, format);
    assert_true(vfprintf(file, format, args) >= 0);
    va_end(args);
    assert_int_equal(fclose(file), 0);
}
