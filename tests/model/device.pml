/* A machine that is read back as off (docs/safety.md, The fence ladder): the holder's node, which may move to a second machine, and a device that may point at
 * either. Anybody switches a machine on at any time. Time is left out: a guard that was opened once stays open, so nothing here rests on the end of a lease.
 * The claim: while DEVICE counts, no server of the old site is open. */
#define LIVES 3
#define EPOCHS 2

/* The log. */
byte epoch = 1, known_life, known_machine;
bool live = true, enforcing, moved, certified;

/* The machines. life: of the server in its memory, 0: the machine is off. glass: a file on its disk opens each server that starts there. */
byte life[2], lives, here;
bool open[2], glass[2];

/* A renewal, from the guard's status to its `open`. It outlives the machine. */
typedef Renewal { bool accepted; byte of_life, of_machine };
Renewal tx[2];

/* A reading of "off" on its way to the log. */
byte read_epoch, read_machine;

#define FREE(i) tx[i].accepted = 0; tx[i].of_life = 0; tx[i].of_machine = 0
#define CLAIM assert(!certified || !(open[0] || open[1])); assert(!(GOAL))

/* lease_renew */
inline renews(i) {
    tx[i].of_life != 0 && !tx[i].accepted && (live || BROKEN_LATE_RENEWAL) && tx[i].of_life >= known_life -> printf("the log renews the lease\n");
    moved = moved || (known_life != 0 && known_machine != tx[i].of_machine && !BROKEN_MOVE_UNSEEN);
    tx[i].accepted = 1; known_life = tx[i].of_life; known_machine = tx[i].of_machine; enforcing = !glass[known_machine]
}

/* guard_open. A holder that has not heard of the revocation gets promises at any time: ask_promises. */
inline opens(i) {
    tx[i].of_life != 0 && (tx[i].accepted || tx[i].of_life == known_life || (BROKEN_PROMISE_TO_ANY && tx[i].of_machine == known_machine)) &&
    life[tx[i].of_machine] != 0 && (life[tx[i].of_machine] == tx[i].of_life || BROKEN_ANY_LIFE) ->
    printf("the guard at machine %d is opened\n", tx[i].of_machine); open[tx[i].of_machine] = 1; FREE(i)
}

#define RENEWAL(i) \
    :: d_step { tx[i].of_life == 0 && life[here] != 0 -> tx[i].of_life = life[here]; tx[i].of_machine = here; printf("the holder asks the guard\n") } \
    :: d_step { renews(i) } :: d_step { opens(i); CLAIM } :: d_step { tx[i].of_life != 0 -> FREE(i) }
#define MACHINE(m) \
    :: d_step { life[m] == 0 && lives < LIVES -> lives++; life[m] = lives; open[m] = glass[m]; printf("machine %d starts\n", m); CLAIM } \
    :: d_step { life[m] != 0 -> life[m] = 0; open[m] = 0; printf("machine %d loses its power\n", m) } \
    :: d_step { (life[m] == 0 || BROKEN_NO_READ_BACK) && (!live || BROKEN_EARLY_READING) -> \
                read_epoch = epoch; read_machine = m; printf("machine %d reads as off\n", m) }

active proctype world() {
    if :: glass[0] = 1; glass[1] = 1; printf("the glass is broken\n") :: skip fi;
end: do
    RENEWAL(0) RENEWAL(1) MACHINE(0) MACHINE(1)
    :: d_step { here == 0 -> here = 1; printf("the holder's node moves to machine 1\n") }
    :: d_step { live -> live = 0; printf("a failover revokes the lease\n") }
    /* lease_grant */
    :: d_step { !live && epoch < EPOCHS -> epoch++; live = 1; certified = 0; moved = moved && !BROKEN_GRANT_FORGETS; printf("abort, and a new grant\n") }
    /* fsm_step_result, certificate_machine */
    :: d_step { !live && read_epoch != 0 && (read_epoch == epoch || BROKEN_OLD_READING) && known_life != 0 && !moved &&
                (read_machine == known_machine || BROKEN_ANY_MACHINE) && (enforcing || BROKEN_ANY_GUARD) -> certified = 1; printf("DEVICE\n"); CLAIM }
    od
}
