# The daemon knows every room but ctl.
coord_room(coord_daemon SOURCES daemon.c daemon_bin_dir.c daemon_describe.c daemon_files.c daemon_glass.c daemon_guards.c daemon_keep.c daemon_login.c daemon_notify.c daemon_peers.c daemon_steps.c daemon_tls.c daemon_watch.c kept_reports.c kept_states.c node_file.c recover.c
           LINKS coord_config coord_api coord_action coord_node coord_probe coord_raft coord_fencing coord_postgres)
