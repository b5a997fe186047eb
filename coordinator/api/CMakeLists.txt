coord_room(coord_api SOURCES api.c api_access.c api_apply.c api_drill.c api_judge.c api_judge_lease.c api_judge_operation.c api_judge_partner.c api_lease.c api_majority.c api_members.c api_metrics.c api_plan.c api_post.c api_report.c api_routes.c api_submit.c api_trial.c api_trouble.c api_view.c
           LINKS coord_core coord_node coord_config coord_action coord_io_base coord_io_json coord_io_http_server coord_io_tls coord_io_aws)
target_compile_definitions(coord_api PRIVATE COORD_VERSION="${PROJECT_VERSION}")
