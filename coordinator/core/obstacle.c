#include "core/obstacle.h"

#include "base/text.h"

static const struct {
    const char *word, *why;
} obstacles[OBSTACLE_COUNT] = {
#define ROW(name, text, how, reason) [name] = { (text), (reason) },
    OBSTACLE_LIST(ROW)
#undef ROW
};

enum obstacle obstacle_from_word(const char *word)
{
    for (int i = 0; i < OBSTACLE_COUNT; i++)
        if (text_equal(obstacles[i].word, word))
            return (enum obstacle)i;
    return OBSTACLE_UNKNOWN;
}

const char *obstacle_why(enum obstacle obstacle)
{
    return (unsigned)obstacle < OBSTACLE_COUNT ? obstacles[obstacle].why : "";
}

bool obstacle_is_doubt(enum obstacle obstacle)
{
    return obstacle == OBSTACLE_OTHER_SERVICE || obstacle == OBSTACLE_UNCONFIRMED;
}
