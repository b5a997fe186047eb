/* What libcurl needs to send one mail. For http_client.c only, which runs the transfer. */
#ifndef COORD_IO_HTTP_MAILING_H
#define COORD_IO_HTTP_MAILING_H

#include "io/http_client.h"

#include <curl/curl.h>
#include <stdatomic.h>

struct http_mailing; /* opaque */

/* Sets the options of `easy`, which borrows the result. The mail is given up when `*closing` becomes true. */
struct http_mailing *http_mailing_create(CURL *easy, const struct http_request *request, const char *host,
                                         const atomic_bool *closing);
void http_mailing_destroy(struct http_mailing *m); /* NULL is allowed */
/* After the transfer: "bob@example.org (550)", for each recipient that was refused. */
const char *http_mailing_left_out(const struct http_mailing *m);
/* After the transfer: the server's last answer with a code of 4xx or 5xx; "": there was none, or `m` is NULL. */
const char *http_mailing_refusal(const struct http_mailing *m);

#endif
