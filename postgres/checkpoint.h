/* CHECKPOINT. After a promotion it writes the new timeline into the control file; without that, pg_rewind silently goes wrong. */
#ifndef COORD_POSTGRES_CHECKPOINT_H
#define COORD_POSTGRES_CHECKPOINT_H

#include "postgres/session.h"

/* Fills `duration_us` only. */
struct session *checkpoint_begin(struct session_request request);
/* The same, but it fails first if pg_hba.conf would keep the server from starting again. */
struct session *checkpoint_before_shutdown_begin(struct session_request request);

#endif
