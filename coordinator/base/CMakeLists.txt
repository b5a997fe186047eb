coord_room(coord_base SOURCES bytes.c check.c crc32c.c field.c libraries.c memory.c sha256.c shape.c status.c text.c)
