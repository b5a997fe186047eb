/* The addresses that names last had, kept in a file. A node that runs goes on with the addresses it has when the resolvers are lost with a site. With this
 * file, a node that starts meanwhile knows them too. Used on the loop only. */
#ifndef COORD_IO_ADDRESS_BOOK_H
#define COORD_IO_ADDRESS_BOOK_H

#include "io/kept_text.h"
#include "io/resolve.h"

#define ADDRESS_BOOK_BYTES (256 * 1024) /* about 4,000 names; when full, the name that changed longest ago is dropped */

#define ADDRESS_BOOK_NAME_MAX (HOST_TEXT_MAX + 6) /* "db.example.org:5432": each port may answer at another address */

struct address_book {
    struct kept_text file;
    char text[ADDRESS_BOOK_BYTES]; /* a line for each name: "NAME ADDRESS ADDRESS" */
};

/* A file that cannot be read is logged, and counts as empty. Blocks: call it only at the start. */
void address_book_open(struct address_book *book, uv_loop_t *loop, const char *path);
/* Writes the file, later, if the name has other addresses than before. Their order does not count: the first address stays the first. */
void address_book_put(struct address_book *book, const char *name, const struct resolve_result *result);
/* This address of the name has worked, and comes first from now on. */
void address_book_prefer(struct address_book *book, const char *name, const struct sockaddr_storage *address);
/* False: the name is not known. */
bool address_book_get(const struct address_book *book, const char *name, struct resolve_result *out);

#endif
