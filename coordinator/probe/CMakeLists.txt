file(GLOB probe_sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.c)
coord_room(coord_probe SOURCES ${probe_sources} LINKS coord_core coord_io_base coord_io_net coord_io_pg)
