#include "io/http_mailing.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/shape.h"
#include "base/text.h"

struct http_mailing {
    const atomic_bool *closing;
    struct curl_slist *recipients;
    const struct curl_slist *next, *asked; /* libcurl names the recipients in their order; NULL: no RCPT is open */
    char left_out[ERROR_TEXT_MAX];
    char refusal[120];
    bool logged_in; /* MAIL was sent */
    size_t body_bytes, sent_bytes;
    char body[];
};

static size_t on_wanted(char *out, size_t size, size_t count, void *ctx)
{
    struct http_mailing *m = ctx;
    size_t room = size * count, left = m->body_bytes - m->sent_bytes, length = left < room ? left : room;

    memcpy(out, m->body + m->sent_bytes, length);
    m->sent_bytes += length;
    return length;
}

/* libcurl asks at least once a second, and gives the mail up after our deadline or a cancel. */
static int on_progress(void *ctx, curl_off_t down_max, curl_off_t down, curl_off_t up_max, curl_off_t up)
{
    (void)down_max;
    (void)down;
    (void)up_max;
    (void)up;
    return *((struct http_mailing *)ctx)->closing;
}

/* Before MAIL only the code is kept: a server may quote the login that it did not understand. */
static void note_refusal(struct http_mailing *m, const char *line, size_t length)
{
    size_t kept = 3;

    while (m->logged_in && kept < length && kept + 1 < sizeof m->refusal && line[kept] >= ' ' && line[kept] <= '~')
        kept++;
    text_set(m->refusal, sizeof m->refusal, "%.*s", (int)kept, line);
}

/* Only the dialogue shows which recipients libcurl has passed over, and why the server has refused a mail. */
static int on_line(CURL *easy, curl_infotype type, char *line, size_t length, void *ctx)
{
    struct http_mailing *m = ctx;

    (void)easy;
    if (type == CURLINFO_HEADER_OUT && length >= 5 && memcmp(line, "MAIL ", 5) == 0)
        m->logged_in = true;
    if (type == CURLINFO_HEADER_IN && length >= 3 && (line[0] == '4' || line[0] == '5'))
        note_refusal(m, line, length);
    if (type == CURLINFO_HEADER_OUT && length >= 4 && memcmp(line, "RCPT", 4) == 0 && m->next != NULL) {
        m->asked = m->next;
        m->next = m->next->next;
    } else if (type == CURLINFO_HEADER_IN && length >= 3 && m->asked != NULL) {
        if (line[0] != '2')
            text_add(m->left_out, sizeof m->left_out, "%s%s (%.3s)", m->left_out[0] != '\0' ? ", " : "", m->asked->data,
                     line);
        m->asked = NULL;
    }
    return 0;
}

struct http_mailing *http_mailing_create(CURL *easy, const struct http_request *request, const char *host,
                                         const atomic_bool *closing)
{
    struct http_mailing *m = memory_zeroed(sizeof *m + 2 * request->body_bytes);
    bool local = strcmp(host, "localhost") == 0 || (strncmp(host, "127.", 4) == 0 && shape_is_ip(host));

    ASSERT(request->fresh_connection); /* or QUIT would be sent later, from the loop */
    m->closing = closing;
    (void)curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(easy, CURLOPT_XFERINFODATA, m);
    (void)curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
    (void)curl_easy_setopt(easy, CURLOPT_USE_SSL, (long)(local ? CURLUSESSL_NONE : CURLUSESSL_ALL));
    (void)curl_easy_setopt(easy, CURLOPT_DEBUGFUNCTION, on_line);
    (void)curl_easy_setopt(easy, CURLOPT_DEBUGDATA, m);
    (void)curl_easy_setopt(easy, CURLOPT_VERBOSE, 1L);
    if (request->only_greets) {
        char sender[4 * HOST_TEXT_MAX]; /* libcurl skips a login that is not offered; here the server insists on it */
        char *escaped = curl_easy_escape(easy, request->mail->from, 0); /* libcurl decodes the command */

        ASSERT(escaped != NULL);
        text_set(sender, sizeof sender, "MAIL FROM:<%s>", escaped);
        curl_free(escaped);
        (void)curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, sender);
        (void)curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
        return m;
    }
    for (size_t i = 0; i < request->body_bytes; i++) {
        if (request->body[i] == '\n')
            m->body[m->body_bytes++] = '\r';
        m->body[m->body_bytes++] = request->body[i];
    }
    for (size_t i = 0; request->mail->to[i] != NULL; i++) {
        m->recipients = curl_slist_append(m->recipients, request->mail->to[i]);
        ASSERT(m->recipients != NULL);
    }
    m->next = m->recipients;
    (void)curl_easy_setopt(easy, CURLOPT_MAIL_FROM, request->mail->from);
    (void)curl_easy_setopt(easy, CURLOPT_MAIL_RCPT, m->recipients);
    (void)curl_easy_setopt(easy, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L); /* the mail fails only if all are refused */
    (void)curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    (void)curl_easy_setopt(easy, CURLOPT_READFUNCTION, on_wanted);
    (void)curl_easy_setopt(easy, CURLOPT_READDATA, m);
    return m;
}

void http_mailing_destroy(struct http_mailing *m)
{
    if (m != NULL)
        curl_slist_free_all(m->recipients);
    free(m);
}

const char *http_mailing_left_out(const struct http_mailing *m)
{
    return m->left_out;
}

const char *http_mailing_refusal(const struct http_mailing *m)
{
    return m != NULL ? m->refusal : "";
}
