# The only room that knows libraft.
add_library(coord_libraft INTERFACE)
target_link_libraries(coord_libraft INTERFACE PkgConfig::RAFT PkgConfig::UV)

# Over any raft_io: no libuv in here, so that the simulator links exactly this.
coord_room(coord_raft_core SOURCES append_cut.c entry.c former.c io_guard.c io_guard_elections.c io_guard_peers.c lone_voter.c member_list.c recv_check.c rnode.c rnode_fsm.c rnode_members.c rnode_propose.c forward.c wire.c
           LINKS coord_core coord_libraft)

# The same on a libuv loop and a real disk: what coordd links.
coord_room(coord_raft SOURCES amnesia.c hello.c dial.c transport.c frame.c messages.c segment.c receipt.c loop_watch.c space_watch.c
           storage_check.c storage_files.c storage_recover.c storage_uv.c storage_bootstrap.c node_uv.c
           LINKS coord_raft_core coord_io_net coord_io_channel)
