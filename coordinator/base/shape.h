/* The shapes of text that files and requests hold: names, paths, addresses, URLs. Each answers whether `text` has the shape. */
#ifndef COORD_BASE_SHAPE_H
#define COORD_BASE_SHAPE_H

#include <stdbool.h>
#include <stddef.h>

/* a-z 0-9 and '-', beginning and ending with a letter or digit, at most 31 characters: names appear in DNS, paths and status lines. */
bool shape_is_name(const char *text);
bool shape_is_plain(const char *text); /* only a-z, 0-9, '-' and '_', so it needs no escaping; may be empty */
bool shape_is_node(const char *text);  /* a name that cannot be taken for a member's id */
bool shape_is_path(const char *text);  /* absolute, no ".." */
/* A numeric "127.0.0.1:7400" or "[::1]:7400", as it is printed back: no leading zeros. */
bool shape_is_address(const char *text);
bool shape_is_node_address(const char *text); /* such an address, or "name:port" with a DNS name */
bool shape_is_loopback(const char *text);     /* such an address, in 127.0.0.0/8 or ::1 */
bool shape_is_ip(const char *text);           /* numeric, without port */
bool shape_is_host(const char *text);         /* an IP address or a DNS name */
bool shape_is_domain(const char *text);       /* a DNS name, final dot allowed */
bool shape_is_url(const char *text);    /* http:// or https:// with a host, and no user, password or ${VARIABLE} */
bool shape_is_secret(const char *text); /* file:/absolute/path, env:NAME, aws: or aws:PROFILE */

/* A shape for a row of a table (base/field.h), with the words for "expected ..." in a message. */
struct shape {
    bool (*holds)(const char *text); /* NULL: any text */
    const char *expected;
};
/* shape_program and shape_key are names, too: they refer to entries of the hosts' own files. */
extern const struct shape shape_line, shape_mail_address;
extern const struct shape shape_name, shape_node, shape_program, shape_key, shape_path, shape_address,
    shape_node_address, shape_ip, shape_host, shape_domain, shape_url, shape_secret, shape_variable;
/* A text that fails this shape may hold a secret, so no message quotes it. */
bool shape_hides(const struct shape *shape);

/* A domain as Route 53 writes it, without the dot at the end: "*.Example.org." is "\052.example.org". */
void shape_domain_escaped(const char *name, char *out, size_t capacity_bytes);

#endif
