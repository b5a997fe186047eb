#include "tests/fuzz/fuzz_guard_protocol.h"

#include <string.h>

#include "fencing/guard_answer.h"

_Bool fuzz_client_understands(const char *request, const char *answer)
{
    static const struct {
        const char *word;
        enum guard_request_kind kind;
    } requests[] = { { "open", GUARD_REQUEST_OPEN },
                     { "status", GUARD_REQUEST_STATUS },
                     { "close", GUARD_REQUEST_PLAIN },
                     { "bypass", GUARD_REQUEST_PLAIN },
                     { "partner", GUARD_REQUEST_PLAIN } };
    struct guard_answer parsed = { .reason = "" };
    struct error err = ERROR_NONE;
    size_t length = strcspn(request, " ");

    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++)
        if (strlen(requests[i].word) == length && strncmp(requests[i].word, request, length) == 0)
            return guard_answer_parse(requests[i].kind, answer, &parsed, &err) != STATUS_CORRUPT;
    if (strcmp(request, "now") == 0) /* for people and scripts: coordd does not ask it */
        return strncmp(answer, "ok instance=", 12) == 0;
    return strncmp(answer, "invalid ", 8) == 0;
}
