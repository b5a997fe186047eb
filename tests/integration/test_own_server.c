/* What action/starter and action/rejoiner make of a data directory in which no server runs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <unistd.h>

#include "action/rejoiner.h"
#include "action/starter.h"
#include "base/text.h"
#include "io/log.h"
#include "tests/integration/pg_fixture.h"

static char data_dir[200];

/* `suffix` follows the path of the data directory. */
static void file_with(const char *suffix, const char *text)
{
    char path[300];
    FILE *file;

    text_set(path, sizeof path, "%s%s", data_dir, suffix);
    file = fopen(path, "w");
    assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void on_closed(void *ctx)
{
    (void)ctx;
}

static void on_looked(void *ctx, bool old)
{
    *(bool *)ctx = old;
}

static void a_rejoin_that_broke_off_goes_on_unless_the_glass_is_broken(void **state)
{
    bool old = false;
    struct rejoiner *r = rejoiner_create(&(struct rejoiner_config){
        .loop = &loop, .child = { .supervise_path = "" }, .data_dir = data_dir, .ctx = &old, .looked = on_looked });

    (void)state;
    file_with(".rejoining", "");
    rejoiner_look(r, REJOIN_OLD_PRIMARY);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(old);
    file_with("/lease_guard.break_glass", "");
    rejoiner_look(r, REJOIN_OLD_PRIMARY);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    rejoiner_close(r, on_closed, NULL);
    assert_false(old);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rejoin_that_broke_off_goes_on_unless_the_glass_is_broken),
    };

    text_set(data_dir, sizeof data_dir, "%s/data", pg_fixture_dir());
    if (mkdir(data_dir, 0700) != 0 || uv_loop_init(&loop) != 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, loop_close);
}
