/* A small certificate authority: creates it, issues certificates and reads them. X.509 v3, EC P-256, SHA-256, random serial numbers. Decides nothing
 * about rights: the identity (a URI) is written and read back unchanged. The caller gives the times. Blocks on files, so it is for coordctl and not
 * for the event loop. */
#ifndef COORD_IO_PKI_H
#define COORD_IO_PKI_H

#include "base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PKI_TEXT_MAX_BYTES 256
#define PKI_NAME_MAX_BYTES 64 /* X.520's bound of a common name */

struct pki_request {
    const char *name;         /* the common name, for display only; shorter than PKI_NAME_MAX_BYTES */
    const char *uri;          /* coord:node:3, coord:operator:alice; NULL for an authority or a plain server */
    const char *const *hosts; /* where the holder is reached, for other programs: host names and IP addresses */
    size_t host_count;
    bool serves;                       /* it also answers as a server */
    int64_t not_before_s, not_after_s; /* seconds since 1970, UTC */
};

/* Writes a new key and a self-signed certificate. Only its owner can read the key file. REFUSED: a file exists already, and is left untouched.
 * INVALID: no certificate can hold this name, URI or host. FAILED: a disk error. After an error neither new file remains. */
enum status pki_make_authority(const struct pki_request *request, const char *certificate_path, const char *key_path,
                               struct error *err);

/* The same, but signed by the authority in these two files, and expiring no later than the authority. NOT_FOUND, INVALID or REFUSED: the files are
 * missing, are not an authority's, do not belong together, or the authority has expired at not_before_s. */
enum status pki_issue(const char *authority_certificate, const char *authority_key, const struct pki_request *request,
                      const char *certificate_path, const char *key_path, struct error *err);

/* The contents of a certificate, not verified. Control characters are shown as '?'. */
struct pki_facts {
    char name[PKI_TEXT_MAX_BYTES], issuer[PKI_TEXT_MAX_BYTES]; /* common names; "" when there is none */
    char uri[PKI_TEXT_MAX_BYTES];                              /* the coord: URI; "" unless there is exactly one */
    char hosts[PKI_TEXT_MAX_BYTES];                            /* "a1.example.com, 10.0.0.1" */
    char serial[48], fingerprint[100];                         /* hexadecimal; SHA-256 over the whole certificate */
    size_t uri_count;                                          /* how many coord: URIs it names */
    bool authority;
    int64_t not_before_s, not_after_s;
};

/* The first certificate of a PEM file. NOT_FOUND, FAILED: it cannot be read; INVALID: it holds no certificate. */
enum status pki_read(const char *path, struct pki_facts *out, struct error *err);
/* Likewise the one at `place`, counted from 0. NOT_FOUND also: the file holds fewer. */
enum status pki_read_at(const char *path, unsigned place, struct pki_facts *out, struct error *err);

#endif
