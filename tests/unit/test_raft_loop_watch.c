/* A loop that stands still is noticed, one that turns or never began is not. */
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raft/loop_watch.h"
#include "tests/test.h"

#define PATIENCE_MS 300u

static atomic_uint stuck;
static sem_t told;
static char said[300];

static void on_stuck(void *ctx, const char *reason)
{
    (void)ctx;
    snprintf(said, sizeof said, "%s", reason);
    if (strstr(reason, "stood still") != NULL)
        stuck++;
    sem_post(&told);
}

TEST(a_loop_that_stands_still_is_noticed_once)
{
    stuck = 0;
    assert_int_equal(sem_init(&told, 0, 0), 0);
    struct loop_watch *w = loop_watch_create(PATIENCE_MS, on_stuck, NULL);
    assert_non_null(w);
    loop_watch_turn(w);
    assert_int_equal(sem_wait(&told), 0); /* stands still */
    usleep(3 * PATIENCE_MS * 1000);
    loop_watch_destroy(w);
    assert_int_equal(stuck, 1);
    assert_non_null(strstr(said, ": it waits for another thread"));
}

static void on_stuck_empty(void *ctx, const char *reason)
{
    char bytes[4096];

    on_stuck(NULL, reason);
    while (read(*(int *)ctx, bytes, sizeof bytes) > 0)
        ; /* the writer goes on */
}

/* A named pipe that nobody empties is a file whose disk hangs. */
struct disk {
    char path[40];
    int reader, writer;
    pthread_mutex_t lock;
    sem_t held;
};

static void disk_make(struct disk *d)
{
    snprintf(d->path, sizeof d->path, "/tmp/test_raft_loop_watch.XXXXXX");
    assert_non_null(mkdtemp(d->path));
    assert_int_equal(chdir(d->path), 0);
    assert_int_equal(mkfifo("disk", 0600), 0);
    d->reader = open("disk", O_RDONLY | O_NONBLOCK);
    d->writer = open("disk", O_WRONLY);
    stuck = 0;
}

static void disk_remove(struct disk *d)
{
    close(d->reader);
    close(d->writer);
    assert_int_equal(unlink("disk"), 0);
    assert_int_equal(rmdir(d->path), 0);
}

static void disk_write(struct disk *d)
{
    char bytes[4096] = { 0 };

    while (stuck == 0)
        if (write(d->writer, bytes, sizeof bytes) <= 0)
            abort();
}

TEST(a_disk_that_hangs_is_named)
{
    struct disk d;
    struct loop_watch *w;

    disk_make(&d);
    w = loop_watch_create(PATIENCE_MS, on_stuck_empty, &d.reader);
    assert_non_null(w);
    loop_watch_turn(w);
    disk_write(&d);
    loop_watch_destroy(w);
    assert_non_null(strstr(said, ": the disk hangs, for "));
    assert_non_null(strstr(said, "(write)"));
    disk_remove(&d);
}

static void *write_under_the_lock(void *arg)
{
    struct disk *d = arg;

    pthread_mutex_lock(&d->lock);
    sem_post(&d->held);
    disk_write(d);
    pthread_mutex_unlock(&d->lock);
    return NULL;
}

TEST(a_disk_that_hangs_for_another_thread_is_named)
{
    struct disk d = { .lock = PTHREAD_MUTEX_INITIALIZER };
    struct loop_watch *w;
    pthread_t writer;

    disk_make(&d);
    assert_int_equal(sem_init(&d.held, 0, 0), 0);
    assert_int_equal(pthread_create(&writer, NULL, write_under_the_lock, &d), 0);
    assert_int_equal(sem_wait(&d.held), 0);
    w = loop_watch_create(PATIENCE_MS, on_stuck_empty, &d.reader);
    assert_non_null(w);
    loop_watch_turn(w);
    pthread_mutex_lock(&d.lock);
    pthread_mutex_unlock(&d.lock);
    loop_watch_destroy(w);
    assert_int_equal(pthread_join(writer, NULL), 0);
    assert_non_null(strstr(said, ": the disk hangs, for "));
    disk_remove(&d);
}

TEST(a_loop_that_has_not_begun_is_not_watched)
{
    stuck = 0;
    struct loop_watch *w = loop_watch_create(PATIENCE_MS, on_stuck, NULL);
    usleep(3 * PATIENCE_MS * 1000);
    loop_watch_destroy(w);
    assert_int_equal(stuck, 0);
}
