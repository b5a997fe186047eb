#include "raft/storage_files.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/text.h"
#include "io/disk_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define IDENTITY_MAGIC 0x44494f43u /* "COID" */
#define RAFT_DIR_MAX 880           /* libraft's own limit on the directory's name */

enum status storage_path(char *out, size_t capacity, const char *dir, const char *name, struct error *err)
{
    int n = snprintf(out, capacity, "%s/%s", dir, name);
    if (n < 0 || (size_t)n >= capacity || n >= RAFT_DIR_MAX)
        return error_set(err, STATUS_INVALID, "data directory name is too long: %s", TEXT_SHORT(dir, 100));
    return STATUS_OK;
}

/* ---- identity ---- */

void storage_identity_encode(const struct storage_identity *identity, uint8_t out[STORAGE_IDENTITY_BYTES])
{
    struct writer w;
    char address[ADDRESS_MAX_BYTES];
    text_copy(address, sizeof address, identity->address);
    writer_init(&w, out, STORAGE_IDENTITY_BYTES);
    writer_u32(&w, IDENTITY_MAGIC);
    writer_u32(&w, STORAGE_FORMAT);
    writer_u64(&w, identity->cluster);
    writer_u64(&w, identity->id);
    writer_bytes(&w, address, sizeof address);
    writer_u32(&w, crc32c(0, out, w.used));
    ASSERT(writer_ok(&w) && w.used == STORAGE_IDENTITY_BYTES);
}

/* *version is what the file says, also when that is too new to be read. */
enum status storage_identity_decode(const uint8_t *in, size_t length, struct storage_identity *out, uint32_t *version)
{
    struct reader r;
    reader_init(&r, in, length);
    uint32_t magic = reader_u32(&r);
    *version = reader_u32(&r);
    out->cluster = reader_u64(&r);
    out->id = reader_u64(&r);
    reader_bytes(&r, out->address, sizeof out->address);
    uint32_t crc = reader_u32(&r);
    if (magic == IDENTITY_MAGIC && *version > STORAGE_FORMAT)
        return STATUS_REFUSED; /* a newer format may keep its checksum elsewhere */
    if (!reader_done(&r) || magic != IDENTITY_MAGIC || *version == 0 || out->id == 0 ||
        crc != crc32c(0, in, STORAGE_IDENTITY_BYTES - 4) || memchr(out->address, 0, sizeof out->address) == NULL)
        return STATUS_CORRUPT;
    return STATUS_OK;
}

enum status storage_identity_read(const char *path, struct storage_identity *out, struct error *err)
{
    uint8_t bytes[STORAGE_IDENTITY_BYTES + 1];
    size_t length;
    uint32_t format;
    enum status status = disk_file_read(path, bytes, sizeof bytes, &length, err);
    if (status == STATUS_NOT_FOUND)
        return error_set(err, STATUS_NOT_FOUND, "%s" STORAGE_NOTHING_HERE, path);
    if (status != STATUS_OK)
        return status;
    status = storage_identity_decode(bytes, length, out, &format);
    if (status == STATUS_REFUSED)
        return error_set(err, STATUS_INVALID,
                         "%s: the directory has format %" PRIu32
                         ", and this program knows formats up to %d: a newer coordd "
                         "ran here; install that version again",
                         path, format, STORAGE_FORMAT);
    return status == STATUS_OK ? status : error_set(err, STATUS_CORRUPT, "%s is damaged" STORAGE_WAY_OUT, path);
}

/* Three lines: "generation N", who, why; then a checksum of them. Control characters do not come here: each line ends where it should. */
#define GENERATION_MAX_BYTES 300

static size_t generation_text(const struct storage_generation *generation, char text[GENERATION_MAX_BYTES])
{
    int n = snprintf(text, GENERATION_MAX_BYTES, "generation %" PRIu64 "\nwho %s\nreason %s", generation->number,
                     generation->who, generation->reason);
    n += snprintf(text + n, GENERATION_MAX_BYTES - (size_t)n, "\ncrc %08" PRIx32 "\n", crc32c(0, text, (size_t)n));
    ASSERT(n > 0 && n < GENERATION_MAX_BYTES);
    return (size_t)n;
}

/* Takes one line that begins with `word`; false when it does not, or is too long. */
static bool line_take(const char **at, const char *word, char *out, size_t capacity)
{
    size_t skip = strlen(word);
    const char *end = strncmp(*at, word, skip) == 0 ? strchr(*at, '\n') : NULL;
    if (end == NULL || (size_t)(end - *at) - skip >= capacity)
        return false;
    memcpy(out, *at + skip, (size_t)(end - *at) - skip);
    out[(size_t)(end - *at) - skip] = '\0';
    *at = end + 1;
    return true;
}

/* It is what generation_text writes, byte for byte. */
static enum status generation_parse(const char *text, size_t length, struct storage_generation *out)
{
    char number[24], again[GENERATION_MAX_BYTES];
    const char *at = text;
    *out = (struct storage_generation){ .number = 0 };
    if (!line_take(&at, "generation ", number, sizeof number) || !line_take(&at, "who ", out->who, sizeof out->who) ||
        !line_take(&at, "reason ", out->reason, sizeof out->reason))
        return STATUS_CORRUPT;
    out->number = strtoull(number, NULL, 10);
    return out->number > 0 && generation_text(out, again) == length && memcmp(again, text, length) == 0
               ? STATUS_OK
               : STATUS_CORRUPT;
}

enum status storage_generation_read(const char *node_dir, struct storage_generation *out, struct error *err)
{
    char path[PATH_MAX], text[GENERATION_MAX_BYTES];
    size_t length;
    if (storage_path(path, sizeof path, node_dir, "generation", err) != STATUS_OK)
        return err->status;
    enum status status = disk_file_read(path, text, sizeof text - 1, &length, err);
    if (status ==
        STATUS_NOT_FOUND) /* taken for the first one, the next recovery would repeat a generation and void no lease */
        return error_set(err, STATUS_CORRUPT, "%s is missing" STORAGE_WAY_OUT, path);
    if (status != STATUS_OK)
        return status;
    text[length] = '\0';
    if (generation_parse(text, length, out) != STATUS_OK)
        return error_set(err, STATUS_CORRUPT, "%s is damaged" STORAGE_WAY_OUT, path);
    return STATUS_OK;
}

enum status storage_generation_write(const char *node_dir, const struct storage_generation *generation,
                                     struct error *err)
{
    char path[PATH_MAX], text[GENERATION_MAX_BYTES];
    size_t length = generation_text(generation, text);
    if (storage_path(path, sizeof path, node_dir, "generation", err) != STATUS_OK)
        return err->status;
    return disk_file_write(path, text, length, err);
}

/* The error for EACCES. Names the owner of data_dir, because the command must run as that user. */
static enum status denied(const char *data_dir, const char *path, struct error *err)
{
    struct stat st;
    if (stat(data_dir, &st) != 0)
        return error_set(err, STATUS_FAILED, "%s: %s", path, strerror(EACCES));
    const struct passwd *owner = getpwuid(st.st_uid);
    return error_set(err, STATUS_FAILED, "%s: %s: %s belongs to the user %s (uid %u): run the command as that user",
                     path, strerror(EACCES), data_dir, owner != NULL ? owner->pw_name : "?", (unsigned)st.st_uid);
}

enum status storage_lock(const char *data_dir, int *fd, struct error *err)
{
    char path[PATH_MAX];
    if (storage_path(path, sizeof path, data_dir, "lock", err) != STATUS_OK)
        return err->status;
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (*fd < 0)
        return errno == EACCES ? denied(data_dir, path, err) : error_set(err, STATUS_FAILED, "%s: %m", path);
    if (flock(*fd, LOCK_EX | LOCK_NB) == 0)
        return STATUS_OK;
    error_set(err, errno == EWOULDBLOCK ? STATUS_REFUSED : STATUS_FAILED,
              errno == EWOULDBLOCK ? "%s: another process runs this node" : "%s: %m", path);
    close(*fd);
    *fd = -1;
    return err->status;
}

/* ---- libraft's own files ---- */

static int no_init(struct raft_uv_transport *t, raft_id id, const char *address)
{
    (void)t, (void)id, (void)address;
    return 0;
}

static int no_listen(struct raft_uv_transport *t, raft_uv_accept_cb cb)
{
    (void)t, (void)cb;
    return 0;
}

static void no_close(struct raft_uv_transport *t, raft_uv_transport_close_cb cb)
{
    cb(t);
}

/* A cut rewrites the rest of a segment as one batch, and libraft loads no batch of more than 262,144 entries. Its own 8 MiB hold more than that, at the
 * 24 bytes that the smallest entry takes. */
#define SEGMENT_BYTES (6u << 20)

enum status storage_io_init(struct raft_io *io, struct raft_uv_transport *transport, uv_loop_t *loop,
                            const char *raft_dir, struct error *err)
{
    *transport = (struct raft_uv_transport){ .version = 1, .init = no_init, .listen = no_listen, .close = no_close };
    int rv = raft_uv_init(io, loop, raft_dir, transport);
    if (rv != 0)
        return error_set(err, STATUS_FAILED, "%s: %s: %s", raft_dir, raft_strerror(rv), io->errmsg);
    raft_uv_set_segment_size(io, SEGMENT_BYTES);
    raft_uv_set_auto_recovery(io, false); /* else libraft renames a damaged segment and loses its entries */
    return STATUS_OK;
}

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The texts are those of libraft's uv_append.c, uv_truncate.c, uv_finalize.c and uv_snapshot.c. Of each pair the first comes from the pool, the second from the loop when the pool is done. */
static void on_trace(struct raft_tracer *tracer, int type, const void *data)
{
    struct cut_watch *w = tracer->impl;
    const struct raft_tracer_info *info = data;
    if (type != RAFT_TRACER_DIAGNOSTIC)
        return;
    if (strcmp(info->diagnostic.message, "uv truncate work cb ok") == 0) {
        w->cut = true;
    } else if (strcmp(info->diagnostic.message, "clear truncate work") == 0) {
        if (!w->cut)
            w->failed(w->ctx, "cutting the Raft log failed: the disk fails or is full");
        w->cut = false;
    } else if (begins(info->diagnostic.message, "truncate segment ")) {
        w->left_open = true;
    } else if (begins(info->diagnostic.message, "uv finalize after work segment") && w->left_open) {
        w->failed(w->ctx, "closing a file of the Raft log failed: the disk fails or is full");
    } else if (strcmp(info->diagnostic.message, "retry snapshot write") == 0) {
        w->failed(w->ctx, "writing a snapshot failed: the disk fails or is full");
    } else if (begins(info->diagnostic.message, "retry failed write")) {
        w->failed(w->ctx, "writing the Raft log failed: the disk fails or is full");
    }
}

void cut_watch_init(struct cut_watch *w, struct raft_io *io, void (*failed)(void *ctx, const char *reason), void *ctx)
{
    *w = (struct cut_watch){ .tracer = { .impl = w, .version = 2, .emit = on_trace }, .failed = failed, .ctx = ctx };
    raft_uv_set_tracer(io, &w->tracer);
}

static void on_io_closed(struct raft_io *io)
{
    raft_uv_close(io);
}

void closed_io_end(struct closed_io *c)
{
    c->io.close(&c->io, on_io_closed);
    uv_run(&c->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&c->loop);
}

enum status closed_io_begin(struct closed_io *c, const char *raft_dir, node_id id, const char *address,
                            struct error *err)
{
    memset(c, 0, sizeof *c);
    if (uv_loop_init(&c->loop) != 0)
        return error_set(err, STATUS_FAILED, "no event loop");
    if (storage_io_init(&c->io, &c->transport, &c->loop, raft_dir, err) != STATUS_OK) {
        uv_loop_close(&c->loop);
        return err->status;
    }
    int rv = c->io.init(&c->io, id, address);
    if (rv == 0)
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "%s: %s: %s", raft_dir, raft_strerror(rv), c->io.errmsg);
    closed_io_end(c);
    return err->status;
}
