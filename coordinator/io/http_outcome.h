/* What libcurl's result of a transfer means. Only for io/http_client. `said` is the handle's error buffer, or why it has got no socket. */
#ifndef COORD_IO_HTTP_OUTCOME_H
#define COORD_IO_HTTP_OUTCOME_H

#include <curl/curl.h>
#include <stdint.h>

#include "base/status.h"

/* Sets `err` for a transfer to `to` that has failed, with a status as http_cb lists them. `label` begins the text. */
void http_outcome_error(CURL *easy, CURLcode code, const char *said, const struct sockaddr_storage *to,
                        const char *label, struct error *err);
int64_t http_outcome_date_s(CURL *easy);          /* the answer's Date, since 1970; 0: it has none */
uint32_t http_outcome_retry_after_ms(CURL *easy); /* as in struct http_response */

#endif
