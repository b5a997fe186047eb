#include "dns/tsig_key.h"

#include <string.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/text.h"
#include "io/secret.h"

/* The one line that is neither empty nor a comment; NULL for none or more than one. Cuts `text` up. */
static char *key_line(char *text)
{
    char *found = NULL, *rest = NULL;

    for (char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        size_t length;
        line += strspn(line, " \t\r");
        if (*line == '\0' || *line == '#')
            continue;
        if (found != NULL)
            return NULL;
        for (length = strlen(line); length > 0 && strchr(" \t\r", line[length - 1]) != NULL;)
            line[--length] = '\0';
        found = line;
    }
    return found;
}

/* Requires exactly three parts, none empty and none with a space, so that a damaged key cannot pass for another one. */
static enum status key_parse(char *text, struct tsig_key *out)
{
    char *rest = key_line(text);
    const char *algorithm, *name, *secret;

    if (rest == NULL || strpbrk(rest, " \t\r") != NULL)
        return STATUS_INVALID;
    algorithm = strsep(&rest, ":");
    name = strsep(&rest, ":");
    secret = strsep(&rest, ":");
    if (secret == NULL || rest != NULL || name[0] == '\0' || secret[0] == '\0')
        return STATUS_INVALID;
    if (strcasecmp(algorithm, "hmac-sha256") != 0 || !text_copy(out->algorithm, sizeof out->algorithm, "hmac-sha256") ||
        !text_copy(out->name, sizeof out->name, name) || !text_copy(out->secret, sizeof out->secret, secret))
        return STATUS_INVALID;
    return STATUS_OK;
}

enum status tsig_key_read(const char *reference, struct tsig_key *out, struct error *err)
{
    char text[TSIG_KEY_FILE_MAX];
    struct dns_message probe;
    enum status status = secret_read_lines(reference, text, sizeof text, err);

    if (status != STATUS_OK)
        return status;
    memset(out, 0, sizeof *out);
    status = key_parse(text, out);
    explicit_bzero(text, sizeof text);
    /* Signing something shows whether the secret is base64. */
    if (status == STATUS_OK)
        status = dns_wire_query(&probe, "key.test", DNS_TYPE_A, out, NULL);
    if (status != STATUS_OK) {
        tsig_key_wipe(out);
        return error_set(err, STATUS_INVALID, "TSIG key %s: expected one line hmac-sha256:NAME:BASE64SECRET",
                         TEXT_SHORT(reference, 250));
    }
    return STATUS_OK;
}

void tsig_key_wipe(struct tsig_key *key)
{
    explicit_bzero(key, sizeof *key);
}
