/* Whom the HTTP client believes over TLS, against OpenSSL's own server. The test puts a bundle of its own in place of the host's authorities. */
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/text.h"
#include "http_rig.h"
#include "io/tls_flood.h"

#define BUNDLE "/etc/ssl/certs/ca-certificates.crt"
#define PATIENCE_MS 20000

/* Each server says that it listens, and ends after the requests that the test makes. */
static const char servers[] =
    "cd /etc/ssl/certs && for server in 18443:3 18444:1; do port=${server%:*};"
    " openssl req -x509 -newkey ed25519 -nodes -subj /CN=$port -addext subjectAltName=IP:127.0.0.1 -keyout $port.key "
    "-out $port.crt &&"
    " { timeout 60 openssl s_server -accept $port -naccept ${server#*:} -key $port.key -cert $port.crt -www "
    ">$port.said & } &&"
    " timeout 20 sh -c \"until grep -sq ACCEPT $port.said; do sleep 0.02; done\" || exit 1; done; cp 18443.crt " BUNDLE;

struct answer {
    bool ended;
    int code;
    struct error err;
};

static void on_answer(void *ctx, const struct http_response *response, const struct error *err)
{
    *(struct answer *)ctx =
        (struct answer){ true, err == NULL ? response->status_code : 0, err != NULL ? *err : ERROR_NONE };
}

static struct answer get(const char *url)
{
    struct answer answer = { .ended = false };

    (void)http_begin(
        client,
        &(struct http_request){ .method = "GET", .url = url, .timeout_ms = PATIENCE_MS, .fresh_connection = true },
        on_answer, &answer);
    await(&answer.ended);
    return answer;
}

TEST(the_hosts_authorities_are_believed_and_not_read_for_each_request)
{
    tls_flood_limit(); /* for all tests here */
    if (unshare(CLONE_NEWNS | CLONE_NEWNET) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip(); /* it needs root */
    assert_int_equal(mount("certs", "/etc/ssl/certs", "tmpfs", 0, NULL), 0);
    assert_int_equal(system("ip link set lo up"), 0); /* NOLINT(cert-env33-c): no word of it is foreign */
    assert_int_equal(system(servers), 0);             /* NOLINT(cert-env33-c) */
    assert_int_equal(get("https://127.0.0.1:18443/").code, 200);
    assert_non_null(strstr(get("https://127.0.0.2:18443/").err.text, "subject name"));
    assert_non_null(strstr(get("https://127.0.0.1:18444/").err.text, "self-signed"));
    assert_int_equal(unlink(BUNDLE), 0);
    assert_int_equal(get("https://127.0.0.1:18443/").code, 200);
}

/* The server's last word is an alert, so a client that has read everything fails for another reason. */
static void expect_left_early(char *flood, size_t bytes)
{
    struct script_server server;
    char url[40];
    struct answer answer;

    memcpy(flood + bytes - 7, (char[]){ 21, 3, 3, 0, 2, 2, 40 }, 7);
    script_server_start(&server, &loop, NULL);
    server.answer = flood;
    server.answer_bytes = bytes;
    server.keep_open = true;
    text_set(url, sizeof url, "https://127.0.0.1:%u/", (unsigned)server.port);
    answer = get(url);
    script_server_stop(&server);
    assert_int_equal(answer.err.status, STATUS_UNREACHABLE);
    assert_null(strstr(answer.err.text, "alert"));
}

TEST(a_server_that_keeps_asking_for_a_handshake_is_left)
{
    static char flood[4 * (5 + 16384) + 7];

    for (size_t i = 0; i < 4; i++)
        memcpy(flood + i * (5 + 16384), (char[]){ 22, 3, 3, 64, 0 }, 5);
    expect_left_early(flood, sizeof flood);
}

/* A ServerHello of 16 KiB, of which a part comes. */
TEST(so_is_one_that_sends_a_message_in_thousands_of_records)
{
    static char flood[5000 * 6 + 7];

    for (size_t i = 0; i < 5000; i++)
        memcpy(flood + i * 6, (char[]){ 22, 3, 3, 0, 1, i == 0 ? 2 : i == 2 ? 64 : 0 }, 6);
    expect_left_early(flood, sizeof flood);
}
