# The node's file and the services file; both speak the core's words, neither is known to it.
coord_room(coord_config SOURCES config.c reference.c services.c services_drill.c services_print.c
           LINKS coord_action coord_core coord_io_json coord_io_pg coord_io_yaml)
