coord_room(coord_ctl SOURCES ctl_call.c ctl_commands.c ctl_config.c ctl_dns.c ctl_drill.c ctl_drill_run.c ctl_events.c ctl_files.c ctl_iam.c ctl_members.c ctl_page.c ctl_pause.c ctl_picture.c ctl_pki.c ctl_plan.c ctl_promote.c ctl_remote.c ctl_report.c ctl_report_chain.c ctl_report_drill.c ctl_report_page.c ctl_status.c ctl_table.c
           LINKS coord_base coord_io_base coord_io_json coord_io_http_call coord_io_pki coord_io_tls coord_config coord_action)
target_compile_definitions(coord_ctl PRIVATE COORD_VERSION="${PROJECT_VERSION}")
