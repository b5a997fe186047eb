/* Commands and outcomes: every field survives the way through bytes, and no bytes lead out of bounds. */
#include "base/bytes.h"
#include "base/limits.h"
#include "codec_full.h"
#include "core/codec.h"
#include "core/command.h"
#include "core/version.h"
#include "raft/rnode.h"
#include "tests/test.h"

#define BYTES_MAX (1024 * 1024)

static struct {
    struct command one, two;
    uint8_t bytes[BYTES_MAX];
    uint8_t again[BYTES_MAX];
} the_fixture, *f = &the_fixture;

static void full_texts(struct command *c)
{
    if (c->kind == COMMAND_SERVICE_REMOVE) {
        END(c->service_remove.name);
    } else if (c->kind == COMMAND_DRILL_START) {
        c->drill_start.mode = DRILL_MODE_COUNT - 1;
        END(c->drill_start.reason);
    } else if (c->kind == COMMAND_DRILL_STOP) {
        END(c->drill_stop.reason);
    } else if (c->kind == COMMAND_MEMBER_ADD) {
        END(c->member_add.name);
        END(c->member_add.address);
        END(c->member_add.site);
    } else if (c->kind == COMMAND_STEP_OUTPUT) {
        END(c->step_output.line);
    } else if (c->kind == COMMAND_FOLLOWED) {
        c->followed.what = FOLLOWED_COUNT - 1;
        END(c->followed.detail);
    } else if (c->kind == COMMAND_NOTIFIED) {
        c->notified.told.notice = NOTICE_COUNT - 1;
        END(c->notified.to);
        END(c->notified.failure);
    } else if (c->kind == COMMAND_RECOVER) {
        END(c->recover.reason);
    } else {
        c->member_set.overrides = GATES_ALL;
        END(c->member_set.reason);
    }
}

static void full_cluster_init(struct command_cluster_init *m)
{
    for (unsigned i = 0; i < NODES_MAX; i++) {
        full_member(&m->members[i], i + 1);
        m->members[i].joining = false;
        m->members[i].heard = false;
        m->members[i].heard_index = 0;
        m->members[i].version = 0;
    }
    for (unsigned i = 0; i < SITES_MAX; i++)
        END(m->sites[i].name);
}

static void full_operation_start(struct command_operation_start *m)
{
    m->kind = OPERATION_PROMOTE;
    m->from = SITE_NONE;
    m->overrides = GATES_ALL;
    END(m->reason);
    END(m->runbook);
    END(m->argument);
}

static void full_command(struct command *c, enum command_kind kind)
{
    memset(c, 1, sizeof(*c));
    c->kind = kind;
    END(c->who);
    switch (kind) {
    case COMMAND_CLUSTER_INIT:
        full_cluster_init(&c->cluster_init);
        break;
    case COMMAND_SERVICE_PUT:
        full_config(&c->service_put.config);
        break;
    case COMMAND_SERVICE_SET:
        c->service_set.change = SERVICE_PAUSE_OVER;
        END(c->service_set.reason);
        break;
    case COMMAND_OPINION:
        full_opinion(&c->opinion.opinion);
        c->opinion.beside_server = true;
        break;
    case COMMAND_GATES_NOTED:
        c->gates_noted.gates = GATES_ALL;
        break;
    case COMMAND_OPERATION_START:
        full_operation_start(&c->operation_start);
        break;
    case COMMAND_OPERATION_APPROVE:
    case COMMAND_OPERATION_ABORT:
    case COMMAND_OPERATOR_CERTIFICATE:
        END(c->operation_abort.reason);
        break;
    case COMMAND_STEP_RESULT:
        END(c->step_result.result.detail);
        c->step_result.result.instance_count = INSTANCES_MAX;
        break;
    case COMMAND_STEP_SKIP:
    case COMMAND_STEP_BEGIN: /* both share their fields */
        END(c->step_skip.step);
        END(c->step_skip.reason);
        break;
    case COMMAND_SERVICE_REMOVE:
    case COMMAND_DRILL_START:
    case COMMAND_DRILL_STOP:
    case COMMAND_MEMBER_ADD:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_MEMBER_SET:
    case COMMAND_STEP_OUTPUT:
    case COMMAND_FOLLOWED:
    case COMMAND_NOTIFIED:
    case COMMAND_RECOVER:
        full_texts(c);
        break;
    case COMMAND_LEAD:
    case COMMAND_NODE_HEARD:
    case COMMAND_QUORUM_BACK:
    case COMMAND_NODE_STARTED:
    case COMMAND_CLUSTER_VERSION:
    case COMMAND_EXECUTOR_SET:
    case COMMAND_GRANT:
    case COMMAND_RENEW:
    case COMMAND_LEASE_EXPIRED:
    case COMMAND_SIGHTING:
    case COMMAND_STEP_ASSIGN:
    case COMMAND_PROMOTE:
    case COMMAND_PROMISES_ENDED:
    case COMMAND_REJOIN:
    case COMMAND_TIME:
    case COMMAND_KIND_COUNT:
        break;
    }
}

#define PART(kind, member, padding)                                                                                    \
    [kind] = { offsetof(struct command, member), sizeof(((struct command *)0)->member), (padding) }
static const struct {
    size_t offset, size_bytes, padding_bytes;
} parts[COMMAND_KIND_COUNT] = {
    PART(COMMAND_CLUSTER_INIT, cluster_init, 4 + NODES_MAX * PADDING_MEMBER),
    PART(COMMAND_SERVICE_PUT, service_put, PADDING_CONFIG),
    PART(COMMAND_SERVICE_REMOVE, service_remove, 0),
    PART(COMMAND_SERVICE_SET, service_set, 3),
    PART(COMMAND_NODE_HEARD, node_heard, 7),
    PART(COMMAND_QUORUM_BACK, quorum_back, 0),
    PART(COMMAND_NODE_STARTED, node_started, 7),
    PART(COMMAND_CLUSTER_VERSION, cluster_version, 0),
    PART(COMMAND_OPINION, opinion, 6 + 7 + PADDING_OPINION),
    PART(COMMAND_EXECUTOR_SET, executor_set, 6),
    PART(COMMAND_GRANT, grant, 6 + PADDING_ENFORCEMENT),
    PART(COMMAND_RENEW, renew, 7 + 4 + PADDING_ENFORCEMENT),
    PART(COMMAND_LEASE_EXPIRED, lease_expired, 7),
    PART(COMMAND_SIGHTING, sighting, 6),
    PART(COMMAND_GATES_NOTED, gates_noted, 2),
    PART(COMMAND_OPERATION_START, operation_start, 3 + 6 + 3),
    PART(COMMAND_OPERATION_APPROVE, operation_approve, 0),
    PART(COMMAND_OPERATION_ABORT, operation_abort, 0),
    PART(COMMAND_OPERATOR_CERTIFICATE, operator_certificate, 0),
    PART(COMMAND_STEP_ASSIGN, step_assign, 3),
    PART(COMMAND_STEP_RESULT, step_result, 3 + 7 + PADDING_POSITION + 7),
    PART(COMMAND_STEP_OUTPUT, step_output, 3),
    PART(COMMAND_STEP_SKIP, step_skip, 7),
    PART(COMMAND_STEP_BEGIN, step_begin, 7),
    PART(COMMAND_PROMOTE, promote, 7),
    PART(COMMAND_MEMBER_ADD, member_add, 0),
    PART(COMMAND_MEMBER_REMOVE, member_remove, 3),
    PART(COMMAND_MEMBER_SET, member_set, 3),
    PART(COMMAND_LEAD, lead, 0),
    PART(COMMAND_RECOVER, recover, 0),
    PART(COMMAND_PROMISES_ENDED, promises_ended, 7),
    PART(COMMAND_NOTIFIED, notified, 6),
    PART(COMMAND_FOLLOWED, followed, 3),
    PART(COMMAND_REJOIN, rejoin, 0),
    PART(COMMAND_DRILL_START, drill_start, 3 + 2 + 2),
    PART(COMMAND_DRILL_STOP, drill_stop, 7),
};
#undef PART

TEST(every_command_kind_survives_with_every_field)
{
    struct error err = ERROR_NONE;
    size_t length, again;

    for (unsigned kind = 0; kind < COMMAND_KIND_COUNT; kind++) {
        full_command(&f->one, (enum command_kind)kind);
        assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_OK);
        assert_in_range(length, 1, RNODE_PAYLOAD_MAX_BYTES); /* also the largest service is one entry */
        memset(&f->two, 0xee, sizeof(f->two));
        assert_int_equal(command_decode(&f->two, f->bytes, length, &err), STATUS_OK);
        assert_int_equal(command_encode(&f->two, program_version, f->again, sizeof(f->again), &again), STATUS_OK);
        assert_int_equal(length, again);
        assert_memory_equal(f->bytes, f->again, length);
        assert_int_equal(f->two.kind, kind);
        assert_int_equal(f->two.at_ms, INT64_C(0x0101010101010101));
        assert_string_equal(f->one.who, f->two.who);
        assert_int_equal(parts[kind].padding_bytes,
                         bytes_lost((const uint8_t *)&f->one + parts[kind].offset,
                                    (const uint8_t *)&f->two + parts[kind].offset, parts[kind].size_bytes));
    }
}

TEST(commands_are_small)
{
    size_t length;

    command_clear(&f->one, COMMAND_RENEW);
    (void)text_copy(f->one.who, sizeof(f->one.who), "node frankfurt-2");
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_OK);
    assert_true(length < 104);
}

/* With one step of each list: the next ones are read by the same code, and each byte costs time here. */
static void brief_command(struct command *c, enum command_kind kind)
{
    struct service_config *config = &c->service_put.config;

    full_command(c, kind);
    if (kind == COMMAND_SERVICE_PUT)
        config->notify_count = config->takeover_count = config->runbook_count = config->runbooks[0].step_count = 1;
}

TEST(a_command_that_is_cut_anywhere_is_refused)
{
    struct error err;
    size_t length;

    for (unsigned kind = 0; kind < COMMAND_KIND_COUNT; kind++) {
        brief_command(&f->one, (enum command_kind)kind);
        assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_OK);
        for (size_t cut = 0; cut < length; cut++) {
            uint8_t *exact = malloc(cut + 1); /* the sanitizer watches its end */

            memcpy(exact + 1, f->bytes, cut);
            err = ERROR_NONE;
            assert_int_equal(command_decode(&f->two, exact + 1, cut, &err), STATUS_CORRUPT);
            assert_int_equal(err.status, STATUS_CORRUPT);
            free(exact);
        }
        f->bytes[length] = 0;
        assert_int_equal(command_decode(&f->two, f->bytes, length + 1, &err), STATUS_CORRUPT);
        for (size_t room = 0; room < length; room++) {
            size_t written;

            assert_int_equal(command_encode(&f->one, program_version, f->again, room, &written), STATUS_FULL);
        }
    }
}

/* Whatever is accepted encodes again to the same bytes: it is in bounds, and there is one encoding of each command. */
TEST(a_command_with_a_wrong_byte_is_refused_or_in_bounds)
{
    static const uint8_t flips[] = { 0x01, 0x02, 0x80, 0xff, 0x55 };
    struct error err;
    unsigned refused = 0;
    size_t length, again;

    for (unsigned kind = 0; kind < COMMAND_KIND_COUNT; kind++) {
        brief_command(&f->one, (enum command_kind)kind);
        assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_OK);
        for (size_t at = 0; at < length; at++) {
            for (unsigned i = 0; i < sizeof(flips); i++) {
                f->bytes[at] ^= flips[i];
                if (command_decode(&f->two, f->bytes, length, &err) == STATUS_OK) {
                    assert_int_equal(command_encode(&f->two, program_version, f->again, sizeof(f->again), &again),
                                     STATUS_OK);
                    assert_int_equal(length, again);
                    assert_memory_equal(f->bytes, f->again, length);
                } else {
                    refused++;
                }
                f->bytes[at] ^= flips[i];
            }
        }
    }
    assert_true(refused > COMMAND_KIND_COUNT * 5);
}

TEST(an_unknown_version_or_kind_is_named)
{
    struct error err = ERROR_NONE;
    size_t length;

    full_command(&f->one, COMMAND_RENEW);
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_OK);
    f->bytes[0] = program_version + 1;
    assert_int_equal(command_decode(&f->two, f->bytes, length, &err), STATUS_CORRUPT);
    assert_string_equal(err.text, "a command of cluster version 2, and this coordd reads up to 1");
    f->bytes[0] = 0;
    assert_int_equal(command_decode(&f->two, f->bytes, length, &err), STATUS_CORRUPT);
    assert_int_equal(command_encode(&f->one, program_version + 1, f->again, sizeof(f->again), &length), STATUS_INVALID);
    f->bytes[0] = 1;
    f->bytes[1] = COMMAND_KIND_COUNT;
    assert_int_equal(command_decode(&f->two, f->bytes, length, &err), STATUS_CORRUPT);
    assert_non_null(strstr(err.text, "kind"));
    assert_string_equal(command_word(COMMAND_RENEW), "renew");
    assert_string_equal(command_word(COMMAND_KIND_COUNT), "unknown");
}

TEST(what_no_reader_accepts_is_not_written)
{
    size_t length;

    full_command(&f->one, COMMAND_OPINION);
    f->one.opinion.site = SITES_MAX;
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_INVALID);
    full_command(&f->one, COMMAND_OPINION);
    f->one.opinion.opinion.word = OPINION_WORD_COUNT;
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_INVALID);
    full_command(&f->one, COMMAND_RENEW);
    memset(f->one.who, 'x', sizeof(f->one.who));
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_INVALID);
    full_command(&f->one, COMMAND_STEP_RESULT);
    f->one.step_result.result.instance_count = INSTANCES_MAX + 1;
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_INVALID);
    full_command(&f->one, COMMAND_SERVICE_PUT);
    memset(f->one.service_put.config.sites[0].password, 'x', NAME_MAX_BYTES);
    assert_int_equal(command_encode(&f->one, program_version, f->bytes, sizeof(f->bytes), &length), STATUS_INVALID);
}

TEST(an_outcome_survives_and_a_broken_one_is_refused)
{
    struct outcome out, in;
    size_t length;

    memset(&out, 1, sizeof(out));
    out.status = STATUS_REFUSED;
    END(out.reason);
    assert_int_equal(outcome_encode(&out, f->bytes, COMMAND_OUTCOME_MAX_BYTES, &length), STATUS_OK);
    assert_int_equal(outcome_decode(&in, f->bytes, length), STATUS_OK);
    assert_int_equal(in.status, STATUS_REFUSED);
    assert_int_equal(in.value, out.value);
    assert_string_equal(in.reason, out.reason);
    for (size_t cut = 0; cut < length; cut++)
        assert_int_equal(outcome_decode(&in, f->bytes, cut), STATUS_CORRUPT);
    assert_int_equal(outcome_decode(&in, f->bytes, length + 1), STATUS_CORRUPT);
    f->bytes[0]++;
    assert_int_equal(outcome_decode(&in, f->bytes, length), STATUS_CORRUPT);
    f->bytes[0]--;
    f->bytes[1] = STATUS_COUNT;
    assert_int_equal(outcome_decode(&in, f->bytes, length), STATUS_CORRUPT);
    out.status = STATUS_COUNT;
    assert_int_equal(outcome_encode(&out, f->bytes, COMMAND_OUTCOME_MAX_BYTES, &length), STATUS_INVALID);
}

/* A key that a later version adds is a member and a row; nodes of the version before neither write nor expect it. */
TEST(a_member_of_a_later_version_is_not_in_older_bytes)
{
    struct pair {
        uint16_t old, new;
    } written = { 7, 8 }, read = { 0, 0 };
    static const struct field fields[] = {
        FIELD(pair, old, "old", INT, .help = "Of the first version."),
        FIELD(pair, new, "new", INT, .since = 2, .help = "Of the second."),
    };
    static const struct record record = RECORD("pair", fields);

    for (uint8_t version = 1; version <= 2; version++) {
        struct codec c;
        size_t length = 0;

        codec_write_init(&c, f->bytes, sizeof f->bytes);
        c.version = version;
        codec_record(&c, &record, &written);
        assert_int_equal(codec_written(&c, &length), STATUS_OK);
        assert_int_equal(length, version * sizeof(uint16_t));
        codec_read_init(&c, f->bytes, length);
        c.version = version;
        codec_record(&c, &record, &read);
        assert_int_equal(codec_read_done(&c, "pair", NULL), STATUS_OK);
        assert_int_equal(read.old, 7);
        assert_int_equal(read.new, version == 1 ? 0 : 8);
    }
}
