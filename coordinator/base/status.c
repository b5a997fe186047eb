#include "base/status.h"

#include "base/text.h"

#include <stdarg.h>
#include <string.h>

ENUM_WORDS(status_word, enum status, STATUS_LIST, "no_status");

enum status error_set(struct error *err, enum status status, const char *format, ...)
{
    char text[ERROR_TEXT_MAX];
    va_list args;

    if (err == NULL)
        return status;
    err->status = status;
    va_start(args, format);
    text_set_list(text, sizeof text, format, args); /* err->text may be among the arguments */
    va_end(args);
    memcpy(err->text, text, sizeof text);
    return status;
}

enum status error_wrap(struct error *err, const char *format, ...)
{
    char context[ERROR_TEXT_MAX];
    size_t cause_bytes;
    va_list args;

    if (err == NULL)
        return STATUS_FAILED;
    cause_bytes = strnlen(err->text, ERROR_TEXT_MAX / 2) + strlen(": ");
    va_start(args, format);
    text_set_list(context, sizeof context - cause_bytes, format, args);
    va_end(args);
    return error_set(err, err->status, "%s: %s", context, err->text);
}
