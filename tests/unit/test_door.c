/* Who may wait at a port, and who may speak, whoever else knocks. */
#include "io/door.h"
#include "tests/test.h"

#define GUESTS_MAX 20000

static struct door door;
static struct door_guest guests[GUESTS_MAX];
static size_t guest_count;
static struct door_guest *left; /* for the last one that came */
static uint64_t now_ms;

static int clear(void **state)
{
    (void)state;
    memset(&door, 0, sizeof door);
    guest_count = 0;
    now_ms = 1000;
    return 0;
}

AROUND_EACH_TEST(clear, NULL);

static struct door_guest *comes(const char *host)
{
    struct door_guest *guest = &guests[guest_count++];

    assert_true(guest_count < GUESTS_MAX);
    (void)snprintf(guest->host, sizeof guest->host, "%s", host);
    left = door_enter(&door, guest);
    return guest;
}

/* Silent ones and, one in a period, such as speak. */
static void strangers_come(unsigned addresses, unsigned each, bool speak)
{
    char host[ADDRESS_TEXT_MAX];

    for (unsigned i = 0; i < addresses * each; i++) {
        (void)snprintf(host, sizeof host, "192.0.2.%u", i % addresses);
        now_ms += DOOR_PERIOD_MS;
        if (speak)
            assert_true(door_speaks(&door, comes(host), now_ms));
        else
            (void)comes(host);
    }
}

static bool waits(const struct door_guest *guest)
{
    for (size_t i = 0; i < door.guest_count; i++)
        if (door.guests[i] == guest)
            return true;
    return false;
}

TEST(strangers_take_no_place_of_a_known_address)
{
    struct door_guest *dialed, *proved;

    door_know(&door, 1, DOOR_DIALED, "10.0.0.1");
    door_know(&door, 2, DOOR_PROVED, "10.0.0.2");
    dialed = comes("10.0.0.1");
    proved = comes("10.0.0.2");
    strangers_come(200, 5, false);
    strangers_come(200, 5, true);
    assert_true(waits(dialed));
    assert_true(waits(proved));
    assert_int_equal(door.guest_count, DOOR_PLACES + 2);
}

TEST(strangers_take_no_handshake_of_a_known_address)
{
    char host[ADDRESS_TEXT_MAX];
    unsigned spoke = 0;

    door_know(&door, 1, DOOR_DIALED, "10.0.0.1");
    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(host, sizeof host, "192.0.2.%u", i % 200);
        spoke += door_speaks(&door, comes(host), now_ms);
    }
    assert_int_equal(spoke, DOOR_HANDSHAKES);
    assert_true(door_speaks(&door, comes("10.0.0.1"), now_ms));
    now_ms += DOOR_PERIOD_MS;
    assert_true(door_speaks(&door, comes(host), now_ms));
}

TEST(the_oldest_stranger_makes_room_for_a_newer_one)
{
    strangers_come(DOOR_PLACES, 1, false);
    assert_null(left);
    (void)comes("198.51.100.1");
    assert_ptr_equal(left, &guests[0]);
    assert_false(waits(left));
    door_leave(&door, &guests[5]);
    (void)comes("198.51.100.2");
    assert_null(left);
}

TEST(who_speaks_keeps_its_place_before_the_silent)
{
    struct door_guest *speaks;

    speaks = comes("198.51.100.1");
    assert_true(door_speaks(&door, speaks, now_ms));
    strangers_come(200, 5, false);
    assert_true(waits(speaks));
}

TEST(who_has_just_come_is_not_put_out_by_those_who_speak)
{
    struct door_guest *silent;

    strangers_come(200, 5, true);
    silent = comes("198.51.100.1");
    strangers_come(DOOR_PLACES / 2, 1, true);
    assert_true(waits(silent));
}

TEST(one_strangers_address_leaves_room_to_the_others)
{
    struct door_guest *other = comes("198.51.100.1");
    unsigned spoke = 0;

    strangers_come(1, 100, false);
    strangers_come(1, 100, true);
    assert_true(waits(other));
    assert_int_equal(door.guest_count, 1 + DOOR_PLACES_OF_ONE);
    now_ms += DOOR_PERIOD_MS;
    for (unsigned i = 0; i < 1000; i++)
        spoke += door_speaks(&door, comes("192.0.2.1"), now_ms);
    assert_int_equal(spoke, DOOR_HANDSHAKES_OF_ONE);
    assert_true(door_speaks(&door, other, now_ms));
}

TEST(who_proves_who_he_is_may_come_as_often_as_he_likes)
{
    for (unsigned i = 0; i < 1000; i++) {
        struct door_guest *guest = comes("192.0.2.1");
        assert_true(door_speaks(&door, guest, now_ms));
        door_proved(&door, guest);
        door_leave(&door, guest);
    }
    now_ms += DOOR_PERIOD_MS;
    door_proved(&door, comes("192.0.2.1")); /* it began in the period before */
    assert_int_equal(door.period.of_group[0], 0);
}

/* An attacker on a member's host, or behind the same NAT. */
TEST(who_attacks_from_a_known_address_takes_nothing_of_another_one)
{
    struct door_guest *other, *stranger;

    door_know(&door, 1, DOOR_PROVED, "10.0.0.1");
    door_know(&door, 2, DOOR_PROVED, "10.0.0.2");
    other = comes("10.0.0.2");
    stranger = comes("192.0.2.1");
    for (unsigned i = 0; i < 1000; i++)
        (void)door_speaks(&door, comes("10.0.0.1"), now_ms);
    assert_true(waits(other));
    assert_true(waits(stranger));
    assert_int_equal(door.guest_count, DOOR_PLACES + 2);
    assert_true(door_speaks(&door, other, now_ms));
    assert_true(door_speaks(&door, stranger, now_ms));
}

TEST(who_moved_is_known_where_it_was_looked_for_last)
{
    door_know(&door, 1, DOOR_DIALED, "10.0.0.1");
    door_know(&door, 1, DOOR_DIALED, "10.0.0.9");
    assert_int_equal(comes("10.0.0.9")->group, 1);
    assert_int_equal(comes("10.0.0.1")->group, 0);
    for (uint64_t id = 2; id <= DOOR_KNOWN_MAX; id++)
        door_know(&door, id, DOOR_DIALED, "10.0.0.2");
    door_know(&door, 1, DOOR_PROVED, "10.0.0.8");
    door_know(&door, 99, DOOR_DIALED, "10.0.0.99"); /* in the place of 2, which was noted longest ago */
    assert_int_equal(comes("10.0.0.9")->group, 1);
    assert_int_equal(comes("10.0.0.99")->group, 2);
}
