/* A connect can fail because this host lacks a descriptor, a port or memory. Such a failure says nothing about the other side, so a probe must not count it. */
#ifndef COORD_IO_SHORTAGE_H
#define COORD_IO_SHORTAGE_H

/* `failure` holds the C library's words about a connect to the numeric `address`; libpq tells no more than that. Gives what is wrong with this host, as a
 * static text for people. NULL: nothing is. */
const char *shortage_in(const char *failure, const char *address);

#endif
