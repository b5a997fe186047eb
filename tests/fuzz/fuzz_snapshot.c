/* core: a snapshot. The input is its body: head and checksum are made right here, since no fuzzer finds a checksum. A state that is read
 * is written and read again as the same. One that a node would take from its leader is shown and led without a wrong access to memory: the thief of a
 * node's key can send any. */
#include <inttypes.h>
#include <setjmp.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/text.h"
#include "core/fsm.h"
#include "tests/copy_state.h"
#include "tests/fuzz/api_rig.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/states.h"

#define HEAD_BYTES 16u
#define BODY_MAX_BYTES (256u * 1024)

static struct state first, second;
static const struct state nothing;
static jmp_buf node_ends;
static bool applying;
static uint8_t bytes[BODY_MAX_BYTES + HEAD_BYTES], again[SNAPSHOT_MAX_BYTES], third[SNAPSHOT_MAX_BYTES];

static void get(const char *path, const char *name, const char *rest)
{
    struct http_call_answer answer;
    char line[256];

    text_set(line, sizeof line, "GET /%s%s%s", path, name, rest);
    api_rig_ask(line, NULL, 0, &answer);
    free(answer.body);
}

static void show(void)
{
    static const char *const paths[] = {
        "metrics", "v1/status", "v1/members", "v1/config", "v1/events", "v1/incidents"
    };
    char id[24];

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        get(paths[i], "", "");
    for (const struct service *svc = first.services; svc < first.services + first.service_end; svc++) {
        if (!svc->present)
            continue;
        get("v1/services/", svc->config.name, "/why");
        get("v1/services/", svc->config.name, "/plan");
        text_set(id, sizeof id, "%" PRIu64, svc->operation.id);
        get("v1/operations/", id, "");
    }
    for (const struct operation *op = first.incidents; op < first.incidents + INCIDENTS_MAX; op++) {
        text_set(id, sizeof id, "%" PRIu64, op->id);
        if (op->id != 0)
            get("v1/incidents/", id, "");
    }
}

/* No log leads to most of these states, so an entry may break an assertion. That ends a node, as a false leader can anyway. A wrong access to memory
 * might give that leader the host. */
_Noreturn void __real_check_failed(const char *condition, const char *file, int line);
_Noreturn void __wrap_check_failed(const char *condition, const char *file, int line);
_Noreturn void __wrap_check_failed(const char *condition, const char *file, int line)
{
    if (applying)
        longjmp(node_ends, 1);
    __real_check_failed(condition, file, line);
}

static void apply(const struct command *c)
{
    struct outcome outcome;
    struct error err = ERROR_NONE;

    applying = true;
    fsm_apply(&first, first.applied_index + 1, c, &outcome);
    applying = false;
    if (state_check(&first, &err) != STATUS_OK)
        longjmp(node_ends, 1);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    api_rig_open(&first);
    return 0;
}

static enum status decode(struct state *s, const uint8_t *from, size_t length, struct error *err)
{
    copy_state(s, &nothing);
    return snapshot_decode(s, from, length, err);
}

/* Puts the head before the body, in `bytes`; returns the length of both. */
static size_t wrap(const uint8_t *data, size_t size)
{
    struct writer w;

    writer_init(&w, bytes, sizeof bytes);
    writer_u32(&w, 0x53524f43u);
    writer_u32(&w, 1);
    writer_u32(&w, (uint32_t)size);
    writer_u32(&w, crc32c(0, data, size));
    writer_bytes(&w, data, size);
    ASSERT(writer_ok(&w));
    return w.used;
}

/* Nearly all bytes belong to texts and wide numbers. Kinds, counts and indexes matter more, and they are the bytes at which the reader refuses a large value. */
static bool is_bounded(uint8_t *data, size_t size, size_t at)
{
    struct error err = ERROR_NONE;
    uint8_t was = data[at];
    size_t length;

    data[at] = '~';
    length = wrap(data, size);
    data[at] = was;
    return decode(&second, bytes, length, &err) != STATUS_OK;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    if (size == 0 || size > BODY_MAX_BYTES || seed % 8 == 0)
        return LLVMFuzzerMutate(data, size, size_max);
    size_t at = seed / 128 % size;
    for (size_t tries = seed % 8 > 1 ? 16 : 0; tries > 0 && !is_bounded(data, size, at); tries--)
        at = (at + 1) % size;
    (void)fuzz_nudge(data + at, 1, seed / 8);
    return size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct error err = ERROR_NONE;
    size_t length = 0, length_again = 0;

    if (size > BODY_MAX_BYTES)
        return 0;
    if (size < 64)
        (void)decode(&first, data, size, &err); /* a head that is not ours */
    if (decode(&first, bytes, wrap(data, size), &err) != STATUS_OK)
        return 0;
    ASSERT(snapshot_encode(&first, again, sizeof again, &length) == STATUS_OK);
    ASSERT(decode(&second, again, length, &err) == STATUS_OK);
    ASSERT(snapshot_encode(&second, third, sizeof third, &length_again) == STATUS_OK);
    ASSERT(length == length_again && memcmp(again, third, length) == 0);
    if (!state_is_sound(&first))
        return 0;
    states_read(&first);
    show();
    if (setjmp(node_ends) == 0)
        states_lead(&first, apply);
    applying = false;
    return 0;
}
