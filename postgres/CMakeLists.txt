coord_room(coord_postgres SOURCES checkpoint.c position.c promote.c saved_settings.c session.c sever.c standby_names.c upkeep.c
           LINKS coord_base coord_io_base coord_io_pg PkgConfig::UV)
