#include "io/secret.h"

#include "io/disk_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Cuts at the first CR or LF. A zero byte is refused: it would silently shorten the secret. */
static enum status first_line(const char *reference, char *out, size_t length, struct error *err)
{
    size_t line = strcspn(out, "\r\n");

    if (memchr(out, '\0', length) != NULL)
        return error_set(err, STATUS_INVALID, "secret %s: holds a zero byte", reference);
    explicit_bzero(out + line, length - line);
    if (out[0] == '\0')
        return error_set(err, STATUS_INVALID, "secret %s is empty", reference);
    return STATUS_OK;
}

static enum status from_file(const char *reference, const char *path, char *out, size_t capacity_bytes,
                             struct error *err)
{
    struct stat st;
    size_t length;
    int why = disk_file_load(path, out, capacity_bytes, &length, &st);

    if (why == EACCES)
        return error_set(err, STATUS_FAILED, "secret %s: this user (uid %u) may not read it", reference,
                         (unsigned)geteuid());
    if (why != 0)
        return error_set(err, why == ENOENT ? STATUS_NOT_FOUND : STATUS_FAILED, "secret %s: %s", reference,
                         strerror(why));
    if (!S_ISREG(st.st_mode))
        return error_set(err, STATUS_INVALID, "secret %s: not a regular file", reference);
    if ((st.st_mode & 077) != 0)
        return error_set(err, STATUS_REFUSED, "secret %s: others may read it (mode %o): chmod 600 %s", reference,
                         (unsigned)(st.st_mode & 0777), path);
    if (length == capacity_bytes)
        return error_set(err, STATUS_INVALID, "secret %s: longer than %zu bytes", reference, capacity_bytes - 1);
    out[length] = '\0';
    return first_line(reference, out, length, err);
}

enum status secret_read(const char *reference, char *out, size_t capacity_bytes, struct error *err)
{
    const char *text;

    out[0] = '\0';
    if (strncmp(reference, "file:/", 6) == 0) {
        enum status status = from_file(reference, reference + 5, out, capacity_bytes, err);

        if (status != STATUS_OK)
            explicit_bzero(out, capacity_bytes);
        return status;
    }
    if (strncmp(reference, "env:", 4) != 0)
        return error_set(err, STATUS_INVALID, "expected a reference to a secret: file:/absolute/path or env:NAME");
    text = getenv(reference + 4);
    if (text == NULL)
        return error_set(err, STATUS_NOT_FOUND, "secret %s: not in coordd's environment", reference);
    if (strlen(text) >= capacity_bytes)
        return error_set(err, STATUS_INVALID, "secret %s: longer than %zu bytes", reference, capacity_bytes - 1);
    memcpy(out, text, strlen(text) + 1);
    return first_line(reference, out, strlen(text), err);
}
