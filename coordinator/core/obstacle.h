/* What keeps the server at a site from taking over. The node beside the server reports it as part of its opinion. An obstacle cannot be overridden. */
#ifndef COORD_CORE_OBSTACLE_H
#define COORD_CORE_OBSTACLE_H

#include "base/words.h"
#include "core/sentences.h"

#include <stdbool.h>

enum obstacle { OBSTACLE_LIST(ENUM_NAME) OBSTACLE_COUNT };

/* OBSTACLE_UNKNOWN when there is no such word. */
enum obstacle obstacle_from_word(const char *word);
const char *obstacle_why(enum obstacle obstacle);
/* The server may be another service's. */
bool obstacle_is_doubt(enum obstacle obstacle);

#endif
