#include "io/url.h"

#include <curl/curl.h>
#include <string.h>

#include "base/bytes.h"

/* An absent part is not an error. */
static bool part_read(CURLU *url, CURLUPart which, unsigned flags, char *out, size_t capacity_bytes)
{
    char *part = NULL;
    CURLUcode code = curl_url_get(url, which, &part, flags);
    bool fits = part == NULL || text_copy(out, capacity_bytes, part);

    if (part != NULL)
        explicit_bzero(part, strlen(part));
    curl_free(part);
    return fits && (code == CURLUE_OK || code == CURLUE_NO_USER || code == CURLUE_NO_PASSWORD ||
                    code == CURLUE_NO_PORT || code == CURLUE_NO_QUERY || code == CURLUE_NO_FRAGMENT);
}

/* IPv6 without brackets. */
static bool host_read(CURLU *url, char *out, size_t capacity_bytes)
{
    size_t length;

    if (!part_read(url, CURLUPART_HOST, 0, out, capacity_bytes))
        return false;
    length = strlen(out);
    if (out[0] == '[') {
        memmove(out, out + 1, length - 2);
        out[length - 2] = '\0';
    }
    return true;
}

const char *url_host(const char *text, char *out, size_t capacity_bytes)
{
    CURLU *url = curl_url();

    if (url == NULL || curl_url_set(url, CURLUPART_URL, text, 0) != CURLUE_OK || !host_read(url, out, capacity_bytes))
        out[0] = '\0';
    curl_url_cleanup(url);
    return out;
}

static bool part_absent(CURLU *url, CURLUPart which)
{
    char none[1] = "";

    return part_read(url, which, 0, none, sizeof none);
}

enum status url_login_read(const char *text, struct url_login *out, struct error *err)
{
    CURLU *url = curl_url();
    bool read;

    *out = (struct url_login){ .scheme = "" };
    read = url != NULL && curl_url_set(url, CURLUPART_URL, text, CURLU_NON_SUPPORT_SCHEME) == CURLUE_OK &&
           part_read(url, CURLUPART_SCHEME, 0, out->scheme, sizeof out->scheme) &&
           part_read(url, CURLUPART_USER, CURLU_URLDECODE, out->user, sizeof out->user) &&
           part_read(url, CURLUPART_PASSWORD, CURLU_URLDECODE, out->password, sizeof out->password) &&
           host_read(url, out->host, sizeof out->host) &&
           part_read(url, CURLUPART_PORT, 0, out->port, sizeof out->port) &&
           part_read(url, CURLUPART_PATH, CURLU_URLDECODE, out->path, sizeof out->path) &&
           part_absent(url, CURLUPART_QUERY) && part_absent(url, CURLUPART_FRAGMENT);
    curl_url_cleanup(url);
    return read ? STATUS_OK : error_set(err, STATUS_INVALID, "it is no URL like scheme://user:password@host:port/path");
}
