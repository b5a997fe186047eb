/* What every test program in C includes. A test is written once, as TEST(name) and a body, and no list repeats its name. The tests of a program
 * stand in one file, and cmocka runs them in the order of that file. `PROGRAM 'a_lease_*'` runs only the tests whose names match. */
#ifndef COORD_TESTS_TEST_H
#define COORD_TESTS_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* A program may have one of each. Either function may be NULL. */
struct test_fixture {
    CMFixtureFunction setup, teardown;
};
#define AROUND_EACH_TEST(setup, teardown) struct test_fixture around_each_test = { setup, teardown }
#define AROUND_ALL_TESTS(setup, teardown) struct test_fixture around_all_tests = { setup, teardown }

/* Versions of clang-format disagree about braces in a macro. */
/* clang-format off */
#define TEST(name) \
    static void name(void); \
    static void name##_run(void **state) { (void)state; name(); } \
    TEST_ADD(name, { #name, name##_run, NULL, NULL, NULL }) \
    static void name(void)

/* A test that takes what the setup has left in *state: TEST_ON(name, struct core *k). */
#define TEST_ON(name, parameter) TEST_AFTER(NULL, name, parameter)

/* The same, after a setup of its own instead of the one that AROUND_EACH_TEST names. */
#define TEST_AFTER(setup, name, parameter) \
    static void name(parameter); \
    static void name##_run(void **state) { name(*state); } \
    TEST_ADD(name, { #name, name##_run, setup, NULL, NULL }) \
    static void name(parameter)

/* Adds a row to cmocka's list before main() begins. */
#define TEST_ADD(id, ...) \
    __attribute__((constructor)) static void id##_add(void) { test_add(__LINE__, (struct CMUnitTest)__VA_ARGS__); }
/* clang-format on */

void test_add(int line, struct CMUnitTest test);
/* For a program that has a main() of its own; the others get one. Returns how many tests have failed. */
int test_run_all(void);

/* ---- what many tests need; each fails the test when it cannot be done ---- */

#define assert_says(text, part) test_says(text, part, __FILE__, __LINE__)
void test_says(const char *text, const char *part, const char *file, int line);
/* A `closed` callback: its context is a bool. */
void set_flag(void *flag);
/* Runs a shell command that must succeed. */
void shell(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Replaces what the file holds. */
void write_text(const char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
