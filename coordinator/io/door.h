/* Limits the connections to a port that have not yet proved who they are (guests): decides which may wait, which must leave for a newer one, and how
 * many handshakes may begin. Anybody who reaches the port can open connections without end. So unknown addresses (strangers) share a few places, and
 * each known address has places of its own that no stranger can take. Works on addresses and times, not on sockets. */
#ifndef COORD_IO_DOOR_H
#define COORD_IO_DOOR_H

#include "io/address.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DOOR_PLACES 64        /* for all strangers together, and for each known address */
#define DOOR_PLACES_OF_ONE 16 /* of the strangers' places, for one address */
/* Handshakes that may begin in one period, for all strangers together and for each known address. A handshake costs 0.8 ms, so 200 a second take a
 * sixth of a core. Each then keeps its place for at least 0.16 s, enough for a round trip around the world. */
#define DOOR_PERIOD_MS 200
#define DOOR_HANDSHAKES 40
#define DOOR_HANDSHAKES_OF_ONE 20 /* of the strangers', for one address */
#define DOOR_BUCKETS 64           /* in which strangers' addresses are counted, by their checksum */
#define DOOR_KNOWN_MAX 10
#define DOOR_GUESTS_MAX ((DOOR_KNOWN_MAX + 1) * DOOR_PLACES)

struct door_guest {
    void *owner;
    char host[ADDRESS_TEXT_MAX]; /* without the port */
    unsigned group;              /* 0: strangers; else its place in `known` + 1 */
    bool speaks;
};

/* How an address became known: we dialed the peer there, or the peer came from there with a certificate. Behind a NAT the two differ. */
enum door_way { DOOR_DIALED, DOOR_PROVED, DOOR_WAY_COUNT };

struct door { /* zeroed before use */
    struct door_known {
        uint64_t id;    /* whose; 0: free */
        uint64_t noted; /* when, in the order of `notes` */
        char hosts[DOOR_WAY_COUNT][ADDRESS_TEXT_MAX];
    } known[DOOR_KNOWN_MAX];
    uint64_t notes;
    struct door_period {
        uint64_t number;
        unsigned of_group[DOOR_KNOWN_MAX + 1], of_strangers[DOOR_BUCKETS];
    } period;
    struct door_guest *guests[DOOR_GUESTS_MAX];
    size_t guest_count; /* the oldest is first */
};

void door_know(struct door *d, uint64_t id, enum door_way way, const char *host);

/* Lets `guest` wait until door_leave; its owner and host must be set. Returns the guest that had to leave for it, or NULL. */
struct door_guest *door_enter(struct door *d, struct door_guest *guest);
/* Call when the guest's first bytes arrive. False: too many handshakes began in this period; close the connection. */
bool door_speaks(struct door *d, struct door_guest *guest, uint64_t now_ms);
/* Call when the guest has shown a certificate. Its handshake no longer counts against the limit, so that many calls by one person are not taken for
 * a flood. */
void door_proved(struct door *d, const struct door_guest *guest);
void door_leave(struct door *d, const struct door_guest *guest); /* harmless if the guest is not waiting */

#endif
