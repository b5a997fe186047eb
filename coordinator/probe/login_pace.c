#include "probe/login_pace.h"

#include "io/log.h"

#define SPACING_MAX_US INT64_C(200000) /* a login that seems to cost more has met a stall of the process */
#define LOG_AGAIN_US (60 * INT64_C(1000000))

static int64_t after(int64_t last_us, int64_t now_us)
{
    return (last_us > now_us ? last_us : now_us) + LOGIN_SPACING_US;
}

int64_t login_pace_ask(struct login_pace *pace, int64_t now_us, bool urgent)
{
    int at_once = LOGINS_AT_ONCE + (urgent ? LOGINS_RESERVED : 0);
    int64_t *retry_us = urgent ? &pace->urgent_us : &pace->retry_us;

    if (pace->paid_us - now_us <= (at_once - 1) * LOGIN_SPACING_US) {
        pace->paid_us = after(pace->paid_us, now_us);
        return 0;
    }
    *retry_us = after(*retry_us, now_us);
    if (*retry_us - now_us < LOGIN_WAIT_MAX_US)
        return *retry_us;
    *retry_us = now_us + LOGIN_WAIT_MAX_US;
    if (pace->logged_us == 0 || now_us - pace->logged_us >= LOG_AGAIN_US) {
        pace->logged_us = now_us;
        log_event(LOG_LEVEL_WARNING, "logins_wait", "reason=%s",
                  "this node makes at most 30 logins a second, so its opinions of many servers come late; that ends by "
                  "itself, unless servers refuse the login (event=look_tells_nothing)");
    }
    return *retry_us;
}

void login_pace_spent(struct login_pace *pace, int64_t busy_us)
{
    int64_t spacing_us = 3 * busy_us < SPACING_MAX_US ? 3 * busy_us : SPACING_MAX_US;

    if (spacing_us > LOGIN_SPACING_US)
        pace->paid_us += spacing_us - LOGIN_SPACING_US;
}
