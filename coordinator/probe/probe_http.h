/* Application evidence: a GET that must be answered with 2xx. The beginning of another answer's body goes into the detail. */
#ifndef COORD_PROBE_PROBE_HTTP_H
#define COORD_PROBE_PROBE_HTTP_H

#include "io/http_client.h"
#include "probe/probe.h"

/* Copies `url`; borrows `client` until closed. Each look opens its own connection, since a kept one can hide a dead listener. */
struct probe *probe_http_create(struct http_client *client, const char *url);

#endif
