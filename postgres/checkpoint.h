/* CHECKPOINT. After a promotion it writes the new timeline into the control file; without that, pg_rewind silently goes wrong. */
#ifndef COORD_POSTGRES_CHECKPOINT_H
#define COORD_POSTGRES_CHECKPOINT_H

#include "postgres/session.h"

/* Fills `duration_us` only. */
struct session *checkpoint_begin(struct session_request request);

#endif
