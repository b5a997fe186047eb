# Without libuv and without a clock: the simulator links the same.
coord_room(coord_node SOURCES holder.c holder_obstacle.c identity.c node.c node_absence.c node_glass.c node_lead.c node_lease.c node_log.c node_missed.c node_promise.c node_rejoin.c node_restart.c node_submit.c node_watch.c promise.c promise_codec.c runner.c
           serving.c LINKS coord_core coord_io_base coord_raft_core)
