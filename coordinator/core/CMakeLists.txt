set(core_sources admission.c certificate.c chain.c clocks.c command_codec.c codec.c directory.c drill.c event.c first_lease.c fsm.c fsm_ask.c fsm_cluster.c fsm_config.c fsm_drill.c fsm_lease.c fsm_members.c
    fsm_operation.c fsm_step.c gates.c leader.c leader_steps.c leader_successor.c lease.c links.c mark.c membership.c obstacle.c operation.c opinion.c outage.c partner.c phrase.c plan.c plan_neighbours.c plan_wait.c policy.c policy_fields.c promotion.c rejoin.c rival.c snapshot_codec.c
    stand_down.c estimate.c schedule.c sight.c standby.c state.c switchover.c verdict.c
    version.c)
coord_room(coord_core SOURCES ${core_sources} LINKS coord_base)
