#include "io/door.h"

#include "base/check.h"
#include "base/crc32c.h"
#include "base/text.h"

#include <string.h>

/* When all places are taken, the id that was noted longest ago loses its place. */
static struct door_known *place_of(struct door *d, uint64_t id)
{
    struct door_known *oldest = &d->known[0];

    for (size_t i = 0; i < DOOR_KNOWN_MAX; i++) {
        if (d->known[i].id == id)
            return &d->known[i];
        if (d->known[i].noted < oldest->noted)
            oldest = &d->known[i];
    }
    *oldest = (struct door_known){ .id = id };
    return oldest;
}

void door_know(struct door *d, uint64_t id, enum door_way way, const char *host)
{
    struct door_known *known = place_of(d, id);

    known->noted = ++d->notes;
    text_set(known->hosts[way], sizeof known->hosts[way], "%s", host);
}

/* Known peers with the same address share one group of places. */
static unsigned group_of(const struct door *d, const char *host)
{
    for (unsigned i = 0; i < DOOR_KNOWN_MAX; i++)
        for (unsigned way = 0; way < DOOR_WAY_COUNT; way++)
            if (text_equal(d->known[i].hosts[way], host))
                return i + 1;
    return 0;
}

/* Guests that have begun a handshake are worth more than silent ones, but every newcomer is silent for a moment. So each kind gets half of the
 * places. */
static struct door_guest *who_leaves(const struct door *d, const struct door_guest *guest)
{
    struct door_guest *oldest[2] = { NULL, NULL }, *oldest_there = NULL;
    unsigned waiting[2] = { 0, 0 }, waiting_there = 0;

    for (size_t i = d->guest_count; i-- > 0;) {
        struct door_guest *other = d->guests[i];
        if (other->group != guest->group)
            continue;
        oldest[other->speaks] = other;
        waiting[other->speaks]++;
        if (!text_equal(other->host, guest->host))
            continue;
        oldest_there = other;
        waiting_there++;
    }
    if (guest->group == 0 && waiting_there >= DOOR_PLACES_OF_ONE)
        return oldest_there;
    if (waiting[false] + waiting[true] < DOOR_PLACES)
        return NULL;
    return oldest[waiting[true] > DOOR_PLACES / 2];
}

struct door_guest *door_enter(struct door *d, struct door_guest *guest)
{
    struct door_guest *leaves;

    guest->group = group_of(d, guest->host);
    guest->speaks = false;
    leaves = who_leaves(d, guest);
    if (leaves != NULL)
        door_leave(d, leaves);
    ASSERT(d->guest_count < DOOR_GUESTS_MAX); /* each group has DOOR_PLACES at most */
    d->guests[d->guest_count++] = guest;
    return leaves;
}

static unsigned *spent_there(struct door *d, const struct door_guest *guest)
{
    return &d->period.of_strangers[crc32c(0, guest->host, strlen(guest->host)) % DOOR_BUCKETS];
}

bool door_speaks(struct door *d, struct door_guest *guest, uint64_t now_ms)
{
    unsigned *there = spent_there(d, guest);

    if (d->period.number != now_ms / DOOR_PERIOD_MS)
        d->period = (struct door_period){ .number = now_ms / DOOR_PERIOD_MS };
    if (d->period.of_group[guest->group] >= DOOR_HANDSHAKES || (guest->group == 0 && *there >= DOOR_HANDSHAKES_OF_ONE))
        return false;
    d->period.of_group[guest->group]++;
    *there += guest->group == 0;
    guest->speaks = true;
    return true;
}

void door_proved(struct door *d, const struct door_guest *guest)
{
    unsigned *there = spent_there(d, guest), *of_group = &d->period.of_group[guest->group];

    *there -= guest->group == 0 && *there > 0; /* 0: it began to speak in an earlier period */
    *of_group -= *of_group > 0;
}

void door_leave(struct door *d, const struct door_guest *guest)
{
    for (size_t i = 0; i < d->guest_count; i++)
        if (d->guests[i] == guest) {
            memmove(&d->guests[i], &d->guests[i + 1], (--d->guest_count - i) * sizeof d->guests[0]);
            return;
        }
}
