/* Synchronous replication (docs/safety.md): a primary, its partner, and a copy of the partner that takes its slot when it is severed.
 * Time is left out: a guard that was opened once stays open, so nothing here rests on the end of a lease.
 * The claim: a partner that the log calls in sync holds every acknowledged write, also after it was promoted by ACK_FENCE. */
#define WRITES 2
#define ORDERS 2
#define LIVES 2
#define NOBODY 0
#define PARTNER 1
#define COPY 2

/* The log. */
byte order = 1;
bool live = true, in_sync, certified, promoted;
byte known_life = 1;

/* The primary and its guard. A position is the number of writes. */
byte life = 1, written, acknowledged;
bool open, required, counts, measured;
byte obeys, alone, sender, flushed;

/* The partner. */
byte holds;
bool severed;

/* A renewal, from the guard's status to its `open`. `saw`: the connection that uses the slot now was there when it was sampled. */
typedef Renewal { bool used, accepted, waits, confirmed, saw; byte of_life, of_order };
Renewal tx[2];

#define FREE(i) tx[i].used = 0; tx[i].accepted = 0; tx[i].waits = 0; tx[i].confirmed = 0; tx[i].saw = 0; tx[i].of_life = 0; tx[i].of_order = 0
#define CONNECTS(who) sender = who; flushed = 0; counts = BROKEN_ANY_CONNECTION; tx[0].saw = 0; tx[1].saw = 0
#define OBEYS(i) (tx[i].waits && (tx[i].of_order == order || BROKEN_OLD_REPORT))
#define CLAIM assert(!in_sync || holds >= acknowledged); assert(!(GOAL))

/* guard_partner_order. Requests may come late, and in any order. */
inline is_told(number, must) {
    number <= order && (number >= obeys || BROKEN_OLD_ORDER) ->
    printf("the guard is told order %d, required %d\n", number, must);
    required = must || (number == obeys && required);
    if :: number != obeys -> obeys = number; measured = 0; alone = 0 :: else fi
}

/* guard_partner_look */
inline samples(i) {
    !tx[i].used -> printf("the holder asks the guard\n");
    if :: required && !measured -> measured = 1; alone = written :: else fi;
    tx[i].used = 1; tx[i].of_life = life; tx[i].of_order = obeys; tx[i].waits = required; tx[i].saw = sender != NOBODY;
    tx[i].confirmed = required && counts && (flushed >= alone || BROKEN_NO_CATCH_UP)
}

/* fsm_renew, partner_ignored, partner_renewed */
inline renews(i) {
    tx[i].used && !tx[i].accepted && live && tx[i].of_life >= known_life && (!in_sync || OBEYS(i) || BROKEN_ANY_GUARD) ->
    printf("the log renews the lease\n");
    tx[i].accepted = 1; known_life = tx[i].of_life; in_sync = in_sync || (OBEYS(i) && tx[i].confirmed)
}

/* guard_open, partner_rules_renewed */
inline opens(i) {
    tx[i].accepted && tx[i].of_life == life -> printf("the guard is opened\n");
    open = 1; counts = counts || tx[i].saw; FREE(i)
}

#define RENEWAL(i) :: d_step { samples(i) } :: d_step { renews(i); CLAIM } :: d_step { opens(i) } :: d_step { tx[i].used -> FREE(i) }
#define ORDER(n) :: d_step { is_told(n, 0) } :: d_step { is_told(n, 1) }

active proctype world() {
end: do
    RENEWAL(0) RENEWAL(1) ORDER(1) ORDER(2)
    :: d_step { open && written < WRITES -> written++; printf("a client commits\n") }
    :: d_step { open && acknowledged < written && (!required || (counts && flushed > acknowledged)) ->
                acknowledged++; printf("a client is answered\n"); CLAIM }
    :: d_step { life < LIVES -> printf("the primary restarts\n");
                life++; open = 0; required = 0; measured = 0; obeys = 0; alone = 0; CONNECTS(NOBODY) }
    :: d_step { !severed -> CONNECTS(PARTNER); printf("the partner connects\n") }
    :: d_step { severed && promoted -> CONNECTS(COPY); printf("a copy takes the slot\n") }
    :: d_step { sender == PARTNER && !severed && holds < written -> holds++; printf("the partner receives\n") }
    :: d_step { sender != NOBODY -> flushed = (sender == COPY -> written : holds); printf("a confirmation arrives\n") }
    /* partner_choose */
    :: d_step { order < ORDERS && !promoted -> printf("the log gives a new order\n");
                order++; in_sync = 0; certified = certified && BROKEN_PROOF_STAYS }
    :: d_step { live -> live = 0; printf("a failover revokes the lease\n") }
    :: d_step { !live && !severed -> severed = 1; certified = in_sync; printf("the partner is severed\n") }
    :: d_step { !live && !promoted -> live = 1; severed = 0; certified = 0; printf("abort, and a new grant\n") }
    :: d_step { certified && !promoted -> promoted = 1; in_sync = 1; printf("PROMOTE\n"); CLAIM }
    od
}
