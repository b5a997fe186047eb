/* Takes `coordctl status` at its word: if any node says ok, the service must survive the loss of its primary without a person. */
#ifndef COORD_SIM_STATUS_CHECK_H
#define COORD_SIM_STATUS_CHECK_H

#include "api/api_internal.h"
#include "tests/sim/simnode.h"

/* The service's line at this node, without the warnings about real hosts: certificates, disks, programs, DNS. */
struct api_judgement status_at(const struct simnode *n, service_id service);
/* The service's line has these words, at the node with the best news. */
bool status_says(const struct world_service *ws, const char *words);
/* For a world that has settled after its faults. True: status said ok, and the primary was lost. */
bool status_check(struct world *w);

#endif
