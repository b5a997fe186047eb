#include "io/secret.h"

#include "io/disk_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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
        return error_set(err, STATUS_REFUSED,
                         "secret %s: others may read it (mode %o): chmod 600 %s, and change the secret", reference,
                         (unsigned)(st.st_mode & 0777), path);
    if (length == capacity_bytes)
        return error_set(err, STATUS_INVALID, "secret %s: longer than %zu bytes", reference, capacity_bytes - 1);
    if (memchr(out, '\0', length) != NULL) /* it would silently shorten the secret */
        return error_set(err, STATUS_INVALID, "secret %s: holds a zero byte", reference);
    out[length] = '\0';
    return STATUS_OK;
}

enum status secret_read_lines(const char *reference, char *out, size_t capacity_bytes, struct error *err)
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
    return STATUS_OK;
}

enum status secret_read(const char *reference, char *out, size_t capacity_bytes, struct error *err)
{
    enum status status = secret_read_lines(reference, out, capacity_bytes, err);
    size_t line = strcspn(out, "\r\n");

    explicit_bzero(out + line, strlen(out + line));
    if (status == STATUS_OK && line == 0)
        return error_set(err, STATUS_INVALID, "secret %s is empty", reference);
    return status;
}
