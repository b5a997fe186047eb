#include "kept_fixture.h"

#include <sys/stat.h>

void kept_place_open(struct kept_place *p)
{
    char node[80];

    assert_int_equal(core_setup((void **)&p->core), 0);
    assert_int_equal(uv_loop_init(&p->loop), 0);
    text_set(p->data_dir, sizeof p->data_dir, "/tmp/coord-kept-XXXXXX");
    assert_non_null(mkdtemp(p->data_dir));
    text_set(node, sizeof node, "%s/node", p->data_dir);
    assert_int_equal(mkdir(node, 0700), 0);
}

void kept_place_close(struct kept_place *p)
{
    shell("rm -r %s", p->data_dir);
    assert_int_equal(uv_loop_close(&p->loop), 0);
    core_teardown((void **)&p->core);
}
