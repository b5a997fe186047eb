# An action is a file of its own; actions.c lists them.
file(GLOB actions CONFIGURE_DEPENDS action_*.c)
coord_room(coord_action SOURCES ${actions} actions.c checks.c exec.c fence_program.c machines.c message.c names.c no_leader.c notifier.c rejoiner.c requests.c route53_step.c starter.c step.c step_canary.c step_catch_up.c step_check_site.c step_checkpoint.c step_check_backup.c step_check_host.c step_clone.c step_fence.c step_prepare.c step_promote.c step_receive.c
                     step_session.c step_sever.c step_switch_off.c
           LINKS coord_base coord_core coord_node coord_io_base coord_io_json coord_io_net coord_io_child coord_io_aws coord_postgres coord_fencing coord_probe coord_dns coord_deploy
                 PkgConfig::UV)
