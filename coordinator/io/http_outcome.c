#include "io/http_outcome.h"

#include <stdbool.h>
#include <string.h>

#include "io/address.h"
#include "io/shortage.h"

#define RETRY_AFTER_MAX_S 60             /* a proxy that asks for hours must not silence the messages about an outage */
#define YEAR_3000_S INT64_C(32503680000) /* libcurl reads years of any length; a signature has four digits */

/* Only the words tell that from a server that speaks no TLS, or none that fits. They differ between libcurl 7.88 and 8.14. */
static bool hung_up_in_handshake(const char *said)
{
    static const char *const words[] = { "SSL_ERROR_SYSCALL", "reset by peer", "unexpected eof", "Broken pipe",
                                         "error:00000000" };

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strstr(said, words[i]) != NULL)
            return true;
    return false;
}

static enum status status_of(CURLcode code, const char *said)
{
    switch ((int)code) {
    case CURLE_COULDNT_CONNECT:
    case CURLE_OPERATION_TIMEDOUT: /* only the connect has a limit in libcurl */
        return STATUS_UNREACHABLE;
    case CURLE_SSL_CONNECT_ERROR:
        return hung_up_in_handshake(said) ? STATUS_UNREACHABLE : STATUS_FAILED;
    case CURLE_GOT_NOTHING:
        return STATUS_UNKNOWN;
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
        return strstr(said, "reset by peer") != NULL || code == CURLE_SEND_ERROR ? STATUS_UNKNOWN : STATUS_FAILED;
    case CURLE_URL_MALFORMAT:
        return STATUS_INVALID;
    default:
        return STATUS_FAILED;
    }
}

/* libcurl's text for a failed connect repeats the address and leaves out the cause. */
static const char *cause_of(CURL *easy, CURLcode code, const char *said)
{
    long os_errno = 0;

    (void)curl_easy_getinfo(easy, CURLINFO_OS_ERRNO, &os_errno);
    if (code == CURLE_COULDNT_CONNECT && os_errno != 0)
        return strerror((int)os_errno);
    return said[0] != '\0' ? said : curl_easy_strerror(code);
}

void http_outcome_error(CURL *easy, CURLcode code, const char *said, const struct sockaddr_storage *to,
                        const char *label, struct error *err)
{
    const char *cause = cause_of(easy, code, said), *shortage = NULL;
    char address[ADDRESS_TEXT_MAX];

    if (code == CURLE_COULDNT_CONNECT)
        shortage = shortage_in(cause, address_text(to, false, address, sizeof address));
    (void)error_set(err, shortage != NULL ? STATUS_REFUSED : status_of(code, said), "%s at %s: %s", label,
                    address_text(to, true, address, sizeof address), shortage != NULL ? shortage : cause);
}

int64_t http_outcome_date_s(CURL *easy)
{
    struct curl_header *date;
    time_t at =
        curl_easy_header(easy, "Date", 0, CURLH_HEADER, -1, &date) == CURLHE_OK ? curl_getdate(date->value, NULL) : -1;
    return at > 0 && at < YEAR_3000_S ? (int64_t)at : 0;
}

uint32_t http_outcome_retry_after_ms(CURL *easy)
{
    curl_off_t asked_s = 0; /* negative for a date in the past */

    (void)curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &asked_s);
    return asked_s > 0 ? (uint32_t)(asked_s < RETRY_AFTER_MAX_S ? asked_s : RETRY_AFTER_MAX_S) * 1000 : 0;
}
