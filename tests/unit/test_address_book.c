/* The addresses that names last had: what is remembered, across a restart, and when the file is written. */
#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "io/address_book.h"
#include "io/disk_file.h"
#include "tests/test.h"

static struct address_book book;
static uv_loop_t loop;
static char path[40];

static void restart(void)
{
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    memset(&book, 0, sizeof book);
    address_book_open(&book, &loop, path);
}

static int setup(void **state)
{
    (void)state;
    text_set(path, sizeof path, "/tmp/test-address-book-XXXXXX");
    assert_int_equal(close(mkstemp(path)) | unlink(path) | uv_loop_init(&loop), 0);
    restart();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop) | unlink(path);
}

AROUND_EACH_TEST(setup, teardown);

static void put(const char *name, const char *first, const char *second)
{
    struct resolve_result result = { .address_count = second != NULL ? 2 : 1 };

    assert_true(address_parse(first, 0, &result.addresses[0]));
    assert_true(second == NULL || address_parse(second, 0, &result.addresses[1]));
    address_book_put(&book, name, &result);
}

static const char *get(const char *name)
{
    static char all[200];
    char one[ADDRESS_TEXT_MAX];
    struct resolve_result result;
    bool known = address_book_get(&book, name, &result);

    all[0] = '\0';
    for (size_t i = 0; known && i < result.address_count; i++)
        text_add(all, sizeof all, "%s;", address_text(&result.addresses[i], false, one, sizeof one));
    return all;
}

TEST(the_last_addresses_of_each_name_outlive_a_restart)
{
    put("db.test", "192.0.2.1", NULL);
    put("db.test.other", "2001:db8::1", "192.0.2.2");
    put("db.test", "192.0.2.3", NULL); /* while the first write is under way */
    put("db.test 192.0.2.4\nx", "192.0.2.4", NULL);
    restart();
    assert_string_equal(get("db.test"), "192.0.2.3;");
    assert_string_equal(get("db.test.other"), "2001:db8::1;192.0.2.2;");
    assert_string_equal(get("db"), "");
    assert_string_equal(get("x"), "");
}

TEST(another_order_of_the_same_addresses_writes_nothing)
{
    put("db.test", "192.0.2.1", "192.0.2.2");
    restart();
    put("db.test", "192.0.2.2", "192.0.2.1");
    assert_false(book.file.writing);
}

TEST(the_address_that_has_worked_stays_the_first)
{
    struct sockaddr_storage second;

    assert_true(address_parse("192.0.2.2", 0, &second));
    put("db.test", "192.0.2.1", "192.0.2.2");
    address_book_prefer(&book, "db.test", &second);
    restart();
    put("db.test", "192.0.2.0", "192.0.2.2");
    assert_string_equal(get("db.test"), "192.0.2.2;192.0.2.0;");
    put("db.test", "192.0.2.1", "192.0.2.0");
    address_book_prefer(&book, "db.test", &second); /* no longer the name's */
    assert_string_equal(get("db.test"), "192.0.2.1;192.0.2.0;");
}

TEST(what_is_damaged_is_passed_over)
{
    static const char text[] = "nonsense\n\na.test 192.0.2.999 192.0.2.1\nb.test \nc.test 192.0.2.1";

    assert_int_equal(disk_file_write(path, text, sizeof text - 1, NULL), STATUS_OK);
    restart();
    assert_string_equal(get("a.test"), "192.0.2.1;");
    assert_string_equal(get("b.test"), "");
    assert_string_equal(get("c.test"), ""); /* it may have been 192.0.2.17 */
}

TEST(a_write_that_failed_is_tried_again_with_the_next_answer)
{
    text_set(book.file.path, sizeof book.file.path, "/nowhere/addresses");
    put("db.test", "192.0.2.1", NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(book.file.failing);
    text_set(book.file.path, sizeof book.file.path, "%s", path);
    put("db.test", "192.0.2.1", NULL);
    restart();
    assert_string_equal(get("db.test"), "192.0.2.1;");
}

TEST(the_oldest_names_make_room)
{
    char name[HOST_TEXT_MAX];

    put("first.test", "192.0.2.1", NULL);
    for (unsigned i = 0; i < ADDRESS_BOOK_BYTES / 250; i++) {
        text_set(name, sizeof name, "%0250u", i);
        put(name, "192.0.2.2", NULL);
    }
    restart();
    assert_string_equal(get("first.test"), "");
    assert_string_equal(get(name), "192.0.2.2;");
}
