#include "io/shortage.h"

#include <string.h>
#include <unistd.h>

#include "io/address.h"

#define ANY_PORT 9

/* A UDP socket has ports of its own, and sends nothing when it connects. So it connects unless this host has no route or no source address. */
static bool has_a_way_to(const char *address)
{
    struct sockaddr_storage to;
    int fd = address_parse(address, ANY_PORT, &to) ? socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    bool has = fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof to) == 0;

    if (fd >= 0)
        (void)close(fd);
    return has;
}

/* The words are English, since this program sets no locale. */
const char *shortage_in(const char *failure, const char *address)
{
    if (strstr(failure, "Too many open files in system") != NULL)
        return "coordd's own host has no free descriptor (raise sysctl fs.file-max)";
    if (strstr(failure, "Too many open files") != NULL)
        return "coordd has no free descriptor (raise LimitNOFILE= of its unit)";
    if (strstr(failure, "out of memory") != NULL || strstr(failure, "Cannot allocate memory") != NULL ||
        strstr(failure, "No buffer space") != NULL)
        return "coordd's own host is short of memory";
    /* A host that has lost IPv6 gets the same words. That is a failed path, and the name's other addresses must be tried. */
    if (strstr(failure, "Cannot assign requested address") != NULL && has_a_way_to(address))
        return "coordd's own host has no free port";
    return NULL;
}
