/* Reads beyond an array, for tests/tidy.py. Each read stays inside memory that the program owns, so only the compiler's check can end it.
 * `core`: in the product's own code. `last`: in the last member of a struct. `within`: both reads with a right index. */
#include <string.h>
#include <sys/prctl.h>

#include "core/rejoin.h"

struct ends_in_array {
    int count;
    int items[4];
};

int main(int argc, char **argv)
{
    static struct state state;
    static struct ends_in_array two[2];
    /* Volatile, so that the compiler knows neither the indexes nor the size of the object. */
    struct ends_in_array *volatile first = two;
    volatile site_id site = argc > 1 && strcmp(argv[1], "core") == 0 ? SITES_MAX + 1 : 0;
    volatile int item = argc > 1 && strcmp(argv[1], "last") == 0 ? 5 : 0;

    (void)prctl(PR_SET_DUMPABLE, 0); /* no core file */
    (void)rejoin_scope(&state, 0, site, 0);
    return first->items[item];
}
