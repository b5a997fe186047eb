/* What libcurl's result of a transfer means. Only for io/http_client. `said` is the handle's error buffer. */
#ifndef COORD_IO_HTTP_OUTCOME_H
#define COORD_IO_HTTP_OUTCOME_H

#include <curl/curl.h>
#include <stdint.h>

#include "base/status.h"

enum status http_outcome_status(CURLcode code, const char *said); /* of a failure, as http_cb lists them */
const char *http_outcome_cause(CURL *easy, CURLcode code, const char *said);
int64_t http_outcome_date_s(CURL *easy);          /* the answer's Date, since 1970; 0: it has none */
uint32_t http_outcome_retry_after_ms(CURL *easy); /* as in struct http_response */

#endif
