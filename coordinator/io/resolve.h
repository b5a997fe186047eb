/* Resolves names to addresses with c-ares, on the loop. No other library may resolve a name, because it would block the loop. The caller chooses
 * among the addresses. */
#ifndef COORD_IO_RESOLVE_H
#define COORD_IO_RESOLVE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "base/status.h"
#include "io/address.h"

#define RESOLVE_ADDRESSES_MAX 8

struct resolve_result {
    struct sockaddr_storage addresses[RESOLVE_ADDRESSES_MAX]; /* port 0 */
    size_t address_count;                                     /* at least 1 on success */
    char servers[RESOLVE_ADDRESSES_MAX][HOST_TEXT_MAX];       /* of resolve_servers_begin() alone */
    size_t server_count;
};

struct resolver; /* opaque: a c-ares channel with its polls and timer */
struct resolve;  /* opaque: one question; frees itself after `done` */

/* `servers` is NULL (those of /etc/resolv.conf, also after it has changed; its `search` is read once) or "127.0.0.1:53,[::1]:5353". NULL with `err` when c-ares cannot start. */
struct resolver *resolver_create(uv_loop_t *loop, const char *servers, struct error *err);

/* No question may be open (their owners cancel them first). `closed` fires once, later; the resolver is freed then. */
void resolver_close(struct resolver *r, void (*closed)(void *ctx), void *ctx);

/* `result` is NULL unless `err` is. STATUS_NOT_FOUND: no such name or no address; STATUS_TIMED_OUT or STATUS_UNREACHABLE: no DNS
 * server answers (c-ares does not tell a closed port from silence); STATUS_INVALID: not a name; STATUS_CANCELED. */
typedef void (*resolve_cb)(void *ctx, const struct resolve_result *result, const struct error *err);

/* A numeric address (v6 also in brackets) needs no server, and still answers later. /etc/hosts counts. */
struct resolve *resolve_begin(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done, void *ctx);
/* The name servers of the zone that `name` is in, by their names, as the delegation has them. */
struct resolve *resolve_servers_begin(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done,
                                      void *ctx);
void resolve_cancel(struct resolve *q);

/* For the nodes' and the databases' names, which must be found while the resolvers are lost. Without a book, nothing is remembered. */
struct address_book;
void resolver_use_book(struct resolver *r, struct address_book *book); /* borrowed until closed */
/* As resolve_begin(), but the address at which `port` last worked comes first. The answer goes into the book, even if it comes after the deadline. */
struct resolve *resolve_remembered_begin(struct resolver *r, const char *name, uint16_t port, uint32_t timeout_ms,
                                         resolve_cb done, void *ctx);
/* For a name whose last address still works. The book stays as it is until the caller has checked the answer, and gives it to resolver_remember(). */
struct resolve *resolve_again_begin(struct resolver *r, const char *name, uint32_t timeout_ms, resolve_cb done,
                                    void *ctx);
void resolver_remember(struct resolver *r, const char *name, uint16_t port, const struct resolve_result *result);
/* The last remembered answer, however old. False: there was none. */
bool resolver_recall(const struct resolver *r, const char *name, uint16_t port, struct resolve_result *out);
void resolver_worked(struct resolver *r, const char *name, uint16_t port, const struct sockaddr_storage *address);

/* The DNS servers that this resolver asks: "192.0.2.53", "127.0.0.1:5353". Returns their count. */
size_t resolver_servers(const struct resolver *r, char (*out)[ADDRESS_TEXT_MAX], size_t capacity);

#endif
