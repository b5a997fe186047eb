/* Two sides of a connection in memory: who is let in, who is not and what each of them says, and that bytes arrive as they were sent. */
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "tests/test.h"
#include "tls_fixture.h"

#define CHUNK_MAX 40000

struct end {
    struct tls *tls;
    struct error err; /* of the first thing that failed */
    uint8_t *got;
    size_t got_bytes, got_capacity;
};

struct pair {
    struct end client, server;
    size_t chunk; /* what one receive is given at most */
};

static const struct tls_options any_client = { .side = TLS_CLIENT };
static const struct tls_options any_server = { .side = TLS_SERVER };

static void pair_open(struct pair *p, struct tls_context *client, const struct tls_options *client_options,
                      struct tls_context *server, const struct tls_options *server_options)
{
    struct error err = ERROR_NONE;

    *p = (struct pair){ .chunk = CHUNK_MAX };
    p->client.tls = tls_create(client, client_options, &err);
    p->server.tls = tls_create(server, server_options, &err);
    assert_non_null(p->client.tls);
    assert_non_null(p->server.tls);
}

static void pair_close(struct pair *p)
{
    tls_destroy(p->client.tls);
    tls_destroy(p->server.tls);
    free(p->client.got);
    free(p->server.got);
}

static void end_take(struct end *e, const uint8_t *bytes, size_t length)
{
    uint8_t plain[777];
    size_t got = 0;

    if (e->err.status != STATUS_OK || tls_receive(e->tls, bytes, length, &e->err) != STATUS_OK)
        return;
    if (!tls_established(e->tls))
        assert_int_equal(tls_peer(e->tls)->kind, TLS_NOBODY);
    while (tls_read(e->tls, plain, sizeof plain, &got, &e->err) == STATUS_OK && got > 0) {
        if (e->got_bytes + got > e->got_capacity) {
            e->got_capacity = 2 * (e->got_bytes + got);
            e->got = realloc(e->got, e->got_capacity);
            assert_non_null(e->got);
        }
        memcpy(e->got + e->got_bytes, plain, got);
        e->got_bytes += got;
    }
}

/* Carries what there is, both ways, until nothing is left. */
static void carry(struct pair *p)
{
    static uint8_t bytes[CHUNK_MAX];
    size_t moved;

    do {
        size_t there = tls_output(p->client.tls, bytes, p->chunk);
        if (there > 0)
            end_take(&p->server, bytes, there);
        moved = there;
        there = tls_output(p->server.tls, bytes, p->chunk);
        if (there > 0)
            end_take(&p->client, bytes, there);
        moved += there;
    } while (moved > 0);
}

static void expect_text(const struct error *err, enum status status, const char *said)
{
    if (err->status != status || strstr(err->text, said) == NULL)
        fail_msg("'%s' (%s) does not say '%s' (%s)", err->text, status_word(err->status), said, status_word(status));
}

/* Client `name` (believing ca) meets node 1; both refuse with these words. NULL: that side has nothing against it. */
static void expect_meeting(const char *name, const struct tls_options *client, const struct tls_options *server,
                           const char *client_says, const char *server_says)
{
    struct tls_context *one = tls_fixture_context("node1", "ca");
    struct tls_context *other = tls_fixture_context(name, strcmp(name, "stranger") == 0 ? "other-ca" : "ca");
    struct pair p;

    pair_open(&p, other, client, one, server);
    carry(&p);
    if (client_says != NULL)
        expect_text(&p.client.err, STATUS_REFUSED, client_says);
    else
        assert_string_equal(p.client.err.text, "");
    if (server_says != NULL) {
        expect_text(&p.server.err, STATUS_REFUSED, server_says);
        assert_false(tls_established(p.server.tls));
        assert_int_equal(tls_peer(p.server.tls)->kind, TLS_NOBODY);
    } else {
        assert_string_equal(p.server.err.text, "");
    }
    pair_close(&p);
    tls_context_destroy(one);
    tls_context_destroy(other);
}

TEST(two_nodes_know_each_other)
{
    struct tls_context *one = tls_fixture_context("node1", "ca"), *two = tls_fixture_context("node2", "ca");
    struct pair p;

    assert_int_equal(tls_context_identity(two)->id, 2);
    pair_open(&p, two, &(struct tls_options){ .side = TLS_CLIENT, .peer_kind = TLS_NODE, .peer_id = 1 }, one,
              &(struct tls_options){ .side = TLS_SERVER, .peer_kind = TLS_NODE });
    assert_false(tls_established(p.client.tls));
    carry(&p);
    assert_true(tls_established(p.client.tls));
    assert_true(tls_established(p.server.tls));
    assert_int_equal(tls_peer(p.client.tls)->kind, TLS_NODE);
    assert_int_equal(tls_peer(p.client.tls)->id, 1);
    assert_int_equal(tls_peer(p.server.tls)->id, 2);
    tls_end(p.client.tls);
    carry(&p);
    assert_true(tls_ended(p.server.tls));
    assert_false(tls_ended(p.client.tls));
    pair_close(&p);
    tls_context_destroy(one);
    tls_context_destroy(two);
}

TEST(another_node_than_the_dialed_one_is_refused)
{
    expect_meeting("node2", &(struct tls_options){ .side = TLS_CLIENT, .peer_kind = TLS_NODE, .peer_id = 3 },
                   &any_server, "its certificate is that of node 1, not of node 3",
                   "the peer refuses the connection: ");
}

TEST(a_person_is_no_node)
{
    const struct tls_options nodes = { .side = TLS_SERVER, .peer_kind = TLS_NODE };
    expect_meeting("alice", &any_client, &nodes,
                   "the peer refuses the connection: ", "its certificate is that of operator alice, not of a node");
    expect_meeting("alice", &any_client, &any_server, NULL, NULL);
}

TEST(another_authority_is_refused_by_both)
{
    expect_meeting("stranger", &any_client, &any_server,
                   "the certificate it shows (node 1) is not accepted: another authority signed it",
                   "the peer refuses the connection: unknown CA");
}

TEST(a_certificate_out_of_its_time_is_refused)
{
    expect_meeting("expired", &any_client, &any_server, "the peer refuses the connection: certificate expired",
                   "(node 2) is not accepted: certificate has expired");
    expect_meeting("early", &any_client, &any_server,
                   "the peer refuses the connection: ", "(node 2) is not accepted: certificate is not yet valid");
}

/* A client that is not ours meets node 1. Frees `foreign`; the caller destroys the result's `tls`. */
TEST(a_connection_does_not_outlast_its_authority)
{
    tls_fixture_authority_until("brief", 5);
    tls_fixture_issue("lasting", "brief", "coord:node:1", 0, 0);
    struct tls_context *c = tls_fixture_context("lasting", "brief");
    struct pair p;

    pair_open(&p, c, &any_client, c, &any_server);
    carry(&p);
    (void)sleep(6);
    assert_int_equal(tls_check_again(p.server.tls, c, true, NULL), STATUS_REFUSED);
    pair_close(&p);
    tls_context_destroy(c);
}

static struct end meet_foreign(SSL_CTX *foreign, bool certificate_optional)
{
    const struct tls_options options = { .side = TLS_SERVER, .certificate_optional = certificate_optional };
    struct tls_context *one = tls_fixture_context("node1", "ca");
    struct end server = { 0 };
    uint8_t bytes[CHUNK_MAX];
    size_t there;
    SSL *client = SSL_new(foreign);
    BIO *in = BIO_new(BIO_s_mem()), *out = BIO_new(BIO_s_mem());

    SSL_set_bio(client, in, out);
    SSL_set_connect_state(client);
    server.tls = tls_create(one, &options, &server.err);
    for (unsigned turn = 0; turn < 4 && server.err.status == STATUS_OK; turn++) {
        while ((there = tls_output(server.tls, bytes, sizeof bytes)) > 0)
            assert_int_equal(BIO_write(in, bytes, (int)there), there);
        (void)SSL_do_handshake(client);
        int length = BIO_read(out, bytes, sizeof bytes);
        if (length > 0)
            end_take(&server, bytes, (size_t)length);
    }
    SSL_free(client);
    SSL_CTX_free(foreign);
    tls_context_destroy(one);
    return server;
}

TEST(without_a_certificate_only_where_it_is_optional)
{
    for (unsigned optional = 0; optional < 2; optional++) {
        struct end server = meet_foreign(SSL_CTX_new(TLS_client_method()), optional);

        assert_int_equal(tls_established(server.tls), optional);
        assert_int_equal(tls_peer(server.tls)->kind, TLS_NOBODY);
        if (!optional)
            expect_text(&server.err, STATUS_REFUSED, "it shows no certificate");
        tls_destroy(server.tls);
    }
}

TEST(an_older_tls_is_refused)
{
    SSL_CTX *old = SSL_CTX_new(TLS_client_method());

    assert_int_equal(SSL_CTX_set_max_proto_version(old, TLS1_2_VERSION), 1);
    struct end server = meet_foreign(old, false);
    expect_text(&server.err, STATUS_REFUSED, "it does not offer TLS 1.3");
    assert_true(tls_output_bytes(server.tls) > 0); /* and is told so */
    tls_destroy(server.tls);
}

TEST(a_client_cannot_choose_a_costly_key_exchange)
{
    static const char *const groups[] = { "P-256", "P-521", "ffdhe8192" };

    for (unsigned i = 0; i < 3; i++) {
        SSL_CTX *foreign = SSL_CTX_new(TLS_client_method());

        assert_int_equal(SSL_CTX_set1_groups_list(foreign, groups[i]), 1);
        struct end server = meet_foreign(foreign, true);
        assert_int_equal(tls_established(server.tls), i == 0);
        tls_destroy(server.tls);
    }
}

TEST(a_long_list_of_certificates_is_refused_unread)
{
    SSL_CTX *foreign = SSL_CTX_new(TLS_client_method());

    assert_int_equal(SSL_CTX_use_certificate_file(foreign, tls_fixture_path("node2", "crt"), SSL_FILETYPE_PEM), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(foreign, tls_fixture_path("node2", "key"), SSL_FILETYPE_PEM), 1);
    for (unsigned i = 0; i < 40; i++)
        assert_int_equal(SSL_CTX_add1_chain_cert(foreign, SSL_CTX_get0_certificate(foreign)), 1);
    struct end server = meet_foreign(foreign, false);
    expect_text(&server.err, STATUS_REFUSED, "its certificates may take 8192 bytes");
    tls_destroy(server.tls);
}

TEST(what_is_no_tls_is_said_to_be_none)
{
    struct tls_context *one = tls_fixture_context("node1", "ca");
    struct error err = ERROR_NONE;
    struct tls *t = tls_create(one, &any_server, &err);

    assert_int_equal(tls_receive(t, (const uint8_t *)"CHLO", 4, &err), STATUS_CORRUPT);
    expect_text(&err, STATUS_CORRUPT, "it does not speak TLS");
    uint8_t alert[16];
    assert_int_equal(tls_output(t, alert, sizeof alert), 7); /* it is told so in TLS */
    assert_memory_equal(alert, "\x15\x03\x03\x00\x02\x02\x46", 7);
    tls_destroy(t);
    t = tls_create(one, &any_server, &err);
    err = ERROR_NONE;
    assert_int_equal(tls_receive(t, (const uint8_t *)"\x16\x03\x01\x00\x17garbage garbage garbage", 28, &err),
                     STATUS_CORRUPT);
    expect_text(&err, STATUS_CORRUPT, "TLS failed: ");
    tls_destroy(t);
    tls_context_destroy(one);
}

/* Each byte of a handshake and of data, damaged or the last one before the end: never accepted as something else, never a crash. */
TEST(a_damaged_byte_is_never_data)
{
    struct tls_context *one = tls_fixture_context("node1", "ca"), *two = tls_fixture_context("node2", "ca");
    static uint8_t bytes[CHUNK_MAX];
    struct error err = ERROR_NONE;

    for (size_t at = 0;; at += 7) {
        struct pair p;
        pair_open(&p, two, &any_client, one, &any_server);
        size_t there = tls_output(p.client.tls, bytes, sizeof bytes);
        end_take(&p.server, bytes, there);
        there = tls_output(p.server.tls, bytes, sizeof bytes);
        end_take(&p.client, bytes, there);
        assert_int_equal(tls_write(p.client.tls, (const uint8_t *)"RENEW", 5, &err), STATUS_OK);
        there = tls_output(p.client.tls, bytes, sizeof bytes);
        if (at < there) {
            bytes[at] ^= 0x20;
            end_take(&p.server, bytes, there);
            assert_int_equal(p.server.got_bytes, 0);
        }
        pair_close(&p);
        if (at >= there)
            break;
    }
    tls_context_destroy(one);
    tls_context_destroy(two);
}

TEST(much_data_arrives_in_any_pieces)
{
    struct tls_context *one = tls_fixture_context("node1", "ca"), *two = tls_fixture_context("node2", "ca");
    static const size_t chunks[] = { 1, 3, 1448, CHUNK_MAX };
    static uint8_t sent[300000];
    struct error err = ERROR_NONE;

    for (size_t i = 0; i < sizeof sent; i++)
        sent[i] = (uint8_t)(i * 2654435761u >> 24);
    for (size_t i = 0; i < sizeof chunks / sizeof chunks[0]; i++) {
        struct pair p;
        pair_open(&p, two, &any_client, one, &any_server);
        p.chunk = chunks[i];
        carry(&p);
        for (size_t at = 0; at < sizeof sent; at += 60000)
            assert_int_equal(tls_write(p.client.tls, sent + at, 60000, &err), STATUS_OK);
        assert_int_equal(tls_write(p.server.tls, sent, 5, &err), STATUS_OK);
        carry(&p);
        assert_int_equal(p.server.got_bytes, sizeof sent);
        assert_memory_equal(p.server.got, sent, sizeof sent);
        assert_int_equal(p.client.got_bytes, 5);
        pair_close(&p);
    }
    tls_context_destroy(one);
    tls_context_destroy(two);
}

/* ---- files ---- */

static void expect_no_context(const char *name, const char *key, const char *authority, enum status status,
                              const char *said)
{
    struct tls_files files = { .certificate = tls_fixture_path(name, "crt"),
                               .key = tls_fixture_path(key, "key"),
                               .authority = tls_fixture_path(authority, "crt") };
    struct error err = ERROR_NONE;

    assert_null(tls_context_create(&files, &err));
    expect_text(&err, status, said);
}

TEST(each_bad_file_is_named_with_what_is_wrong)
{
    expect_no_context("nowhere", "node1", "ca", STATUS_NOT_FOUND, "nowhere.crt: No such file");
    expect_no_context("node1", "node2", "ca", STATUS_INVALID, "node2.key: it is not the key of certificate");
    expect_no_context("node1", "node1", "other-ca", STATUS_INVALID, "node1.crt cannot be verified by the authority in");
    expect_no_context("node1", "node1", "node1", STATUS_INVALID, "is not a CA certificate");
    expect_no_context("nameless", "nameless", "ca", STATUS_INVALID, "exactly one of coord:node:ID");
    expect_no_context("twofold", "twofold", "ca", STATUS_INVALID, "exactly one of coord:node:ID");
    expect_no_context("misspelt", "misspelt", "ca", STATUS_INVALID, "exactly one of coord:node:ID");
    write_text(tls_fixture_path("empty", "crt"), "");
    expect_no_context("empty", "node1", "ca", STATUS_INVALID, "empty.crt: no certificate in it");
    write_text(tls_fixture_path("broken", "crt"), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    expect_no_context("broken", "node1", "ca", STATUS_INVALID, "broken.crt: damaged: ");
    assert_int_equal(chmod(tls_fixture_path("node2", "key"), 0640), 0);
    expect_no_context("node2", "node2", "ca", STATUS_REFUSED, "others may read it (mode 640): chmod 600");
    assert_int_equal(chmod(tls_fixture_path("node2", "key"), 0600), 0);
    write_text(tls_fixture_path("locked", "key"),
               "-----BEGIN ENCRYPTED PRIVATE KEY-----\n"
               "MIHsMFcGCSqGSIb3DQEFDTBKMCkGCSqGSIb3DQEFDDAcBAg=\n-----END ENCRYPTED PRIVATE KEY-----\n");
    assert_int_equal(chmod(tls_fixture_path("locked", "key"), 0600), 0);
    expect_no_context("node1", "locked", "ca", STATUS_INVALID, "locked.key: ");
}

TEST(a_certificate_that_no_node_would_read_is_a_bad_file)
{
    char long_uri[8192];

    memset(long_uri, 'x', sizeof long_uri - 1);
    long_uri[sizeof long_uri - 1] = '\0';
    tls_fixture_certificate(
        "long", &(struct tls_fixture_certificate){ .authority = "ca", .uris = { "coord:node:1", long_uri } });
    expect_no_context("long", "long", "ca", STATUS_INVALID, "a node accepts 8192");
}

/* OpenSSL refuses a key of 1024 bits anywhere in the chain. A running node reads the file by itself, and must outlive it. */
TEST(a_weak_certificate_in_the_chain_is_a_bad_file)
{
    write_text(tls_fixture_path("weak", "crt"), "-----BEGIN CERTIFICATE-----\n"
                                                "MIIBnDCCAQUCFDleaky+zPi1KYMrum1v4DLEK28JMA0GCSqGSIb3DQEBCwUAMAwx\n"
                                                "CjAIBgNVBAMMAXcwIBcNMjYxMjI2MTM1ODUwWhgPMjEyNjEyMDIxMzU4NTBaMAwx\n"
                                                "CjAIBgNVBAMMAXcwgZ8wDQYJKoZIhvcNAQEBBQADgY0AMIGJAoGBAOl4hK9mNCOO\n"
                                                "If/JOXcQPLAMKE1l2LUFqEbk9Fd9RNUqr57jjYl32uCGVTEZ/DP3abBZ9ORVu1Bb\n"
                                                "aMBMgdbq/ltMo0H9s2V+sP+k4UORl904Pl+saNG4DlM0JgADFRAP8ng2iKTddKBM\n"
                                                "s75eSucsjp5el7Y6Wi3SadYwvw0ReJ53AgMBAAEwDQYJKoZIhvcNAQELBQADgYEA\n"
                                                "gro5V7hi/I9wXYXembe8gHE09ZF7dlYVcM8jFkwJhw+V6dmITjyM7PdjnrV9drtn\n"
                                                "pGki0aKYm70pHvtxL6+ieH2YJURhkkPav/oHrH72IfVRNsZZLtRoBEqtz10nBIRf\n"
                                                "fpvAzc5hUrFnrfbqXbB5qpFUmE39vBAvieHMd3J5keA=\n"
                                                "-----END CERTIFICATE-----\n");
    tls_fixture_join("weak-chain", "node1", "weak");
    expect_no_context("weak-chain", "node1", "ca", STATUS_INVALID, "weak-chain.crt: number 2 in it: ");
}

TEST(validity_is_known_and_an_expired_certificate_loads)
{
    struct tls_context *late = tls_fixture_context("expired", "ca"), *good = tls_fixture_context("node1", "ca");
    struct tls_validity was = tls_context_validity(late), is = tls_context_validity(good);

    assert_int_equal(was.certificate_end_s - was.certificate_begin_s, 2 * DAY_S - DAY_S);
    assert_true(is.certificate_end_s > was.certificate_end_s + DAY_S);
    assert_true(is.authority_end_s >= is.certificate_end_s - 60);
    tls_context_destroy(late);
    tls_context_destroy(good);
}

TEST(a_reload_is_complete_or_not_at_all)
{
    struct error err = ERROR_NONE;
    tls_fixture_issue("mine", "ca", "coord:node:7", 0, 0);
    struct tls_context *c = tls_fixture_context("mine", "ca");
    struct tls_context *one = tls_fixture_context("node1", "ca");
    struct pair before, after;

    assert_false(tls_context_stale(c));
    pair_open(&before, one, &any_client, c, &any_server);
    carry(&before);

    tls_fixture_issue("mine", "ca", "coord:node:8", 0, 0);
    assert_true(tls_context_stale(c));
    assert_int_equal(tls_context_reload(c, &err), STATUS_INVALID);
    expect_text(&err, STATUS_INVALID, "now names node 8, but this process runs as node 7");
    assert_false(tls_context_stale(c)); /* it is not tried again before it changes again */

    write_text(tls_fixture_path("mine", "crt"), "half");
    assert_true(tls_context_stale(c));
    assert_int_equal(tls_context_reload(c, &err), STATUS_INVALID);
    assert_false(tls_context_stale(c));
    pair_open(&after, one, &any_client, c, &any_server);
    carry(&after);
    assert_int_equal(tls_peer(after.client.tls)->id, 7); /* what was read before is in force */
    pair_close(&after);

    tls_fixture_issue("mine", "other-ca", "coord:node:7", 0, 0);
    assert_int_equal(tls_context_reload(c, &err), STATUS_INVALID);
    tls_fixture_issue("mine", "ca", "coord:node:7", 0, 0);
    err = ERROR_NONE;
    struct tls_validity old = tls_context_validity(c);
    tls_fixture_issue("mine", "ca", "coord:node:7", -60, 9 * DAY_S);
    assert_int_equal(tls_context_reload(c, &err), STATUS_OK);
    assert_true(tls_context_validity(c).certificate_end_s > old.certificate_end_s + 7 * DAY_S);

    assert_int_equal(tls_write(before.client.tls, (const uint8_t *)"still", 5, &err), STATUS_OK);
    carry(&before);
    assert_int_equal(before.server.got_bytes, 5); /* an older connection lives on */
    pair_close(&before);
    tls_context_destroy(c);
    tls_context_destroy(one);
}

TEST(a_certificate_that_is_out_of_date_replaces_only_another_such)
{
    static const int from_to_s[][2] = { { -DAY_S, -60 }, { DAY_S, 2 * DAY_S } };
    struct error err = ERROR_NONE;
    tls_fixture_issue("mine", "ca", "coord:node:7", -2 * DAY_S, -DAY_S);
    struct tls_context *expired = tls_fixture_context("mine", "ca");
    tls_fixture_issue("mine", "ca", "coord:node:7", -60, 9 * DAY_S);
    struct tls_context *good = tls_fixture_context("mine", "ca");
    int64_t end_s = tls_context_validity(good).certificate_end_s;

    for (unsigned i = 0; i < 2; i++) {
        tls_fixture_issue("mine", "ca", "coord:node:7", from_to_s[i][0], from_to_s[i][1]);
        assert_int_equal(tls_context_reload(good, &err), STATUS_INVALID);
        expect_text(&err, STATUS_INVALID, "has expired or is not valid yet");
        assert_int_equal(tls_context_validity(good).certificate_end_s, end_s);
        assert_true(tls_context_stale(good));
        assert_int_equal(tls_context_reload(expired, &err), STATUS_OK);
    }
    tls_context_destroy(good);
    tls_context_destroy(expired);
}

static void link_to(const char *name)
{
    static const char *const endings[] = { "crt", "key" };

    for (unsigned i = 0; i < 2; i++) {
        char target[40];

        (void)snprintf(target, sizeof target, "%s.%s", name, endings[i]);
        (void)unlink(tls_fixture_path("link", endings[i]));
        assert_int_equal(symlink(target, tls_fixture_path("link", endings[i])), 0);
    }
}

TEST(the_return_to_the_old_files_is_noticed_although_they_are_unchanged)
{
    struct error err = ERROR_NONE;
    tls_fixture_issue("old", "ca", "coord:node:7", -60, DAY_S);
    tls_fixture_issue("early", "ca", "coord:node:7", DAY_S, 2 * DAY_S);
    link_to("old");
    struct tls_context *c = tls_fixture_context("link", "ca");

    link_to("early");
    assert_int_equal(tls_context_reload(c, &err), STATUS_INVALID);
    link_to("old");
    assert_true(tls_context_stale(c));
    tls_context_destroy(c);
}

TEST(identities_have_one_spelling)
{
    static const char *const bad[] = { "",
                                       "coord:",
                                       "coord:node:",
                                       "coord:node:0",
                                       "coord:node:01",
                                       "coord:node:-1",
                                       "coord:node:1 ",
                                       "coord:node:99999999999",
                                       "coord:node:2147483648",
                                       "coord:operator:",
                                       "coord:operator:a b",
                                       "coord:admin:a",
                                       "Coord:node:1",
                                       "coord:nodes:1",
                                       "coord:viewer:a/b" };
    struct tls_identity who;
    char text[TLS_IDENTITY_TEXT_MAX_BYTES];

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        if (tls_identity_parse(bad[i], strlen(bad[i]), &who) || who.kind != TLS_NOBODY)
            fail_msg("'%s' is taken for %s", bad[i], tls_identity_text(&who, text));
    assert_false(tls_identity_parse("coord:operator:a\0b", 18, &who));
    assert_true(tls_identity_parse("coord:node:2147483647", 21, &who));
    assert_string_equal(tls_identity_text(&who, text), "node 2147483647");
    assert_true(tls_identity_parse("coord:viewer:a.b@c_d-e", 22, &who));
    assert_string_equal(tls_identity_text(&who, text), "viewer a.b@c_d-e");
}

static void expect_expiry(int64_t certificate_left_s, int64_t authority_left_s, enum tls_expiry expiry,
                          const char *summary, const char *way_out)
{
    const int64_t now_s = 1000 * DAY_S;
    struct tls_validity v = { .certificate_begin_s = now_s - DAY_S,
                              .certificate_end_s = now_s + certificate_left_s,
                              .authority_end_s = now_s + authority_left_s };
    char said[TLS_EXPIRY_TEXT_MAX_BYTES], out[TLS_EXPIRY_TEXT_MAX_BYTES];

    assert_int_equal(tls_expiry_say(&v, now_s, said, out), expiry);
    assert_int_equal(strncmp(said, summary, strlen(summary)), 0);
    assert_int_equal(said[0] == '\0', summary[0] == '\0');
    assert_int_equal(strncmp(out, way_out, strlen(way_out)), 0);
}

TEST(an_end_is_said_30_7_and_1_days_before)
{
    const int64_t far = 400 * DAY_S;
    char said[TLS_EXPIRY_TEXT_MAX_BYTES], out[TLS_EXPIRY_TEXT_MAX_BYTES];
    expect_expiry(30 * DAY_S + 1, far, TLS_EXPIRY_FAR, "", "");
    expect_expiry(30 * DAY_S, far, TLS_EXPIRY_MONTH, "this node's certificate ends in 30 days (", "coordctl pki node");
    expect_expiry(7 * DAY_S, far, TLS_EXPIRY_WEEK, "this node's certificate ends in 7 days (", "coordctl pki node");
    expect_expiry(DAY_S, far, TLS_EXPIRY_DAY, "this node's certificate ends in 24 hours (", "coordctl pki node");
    expect_expiry(0, far, TLS_EXPIRY_NOW, "this node's certificate has expired (", "coordctl pki node");
    expect_expiry(9 * DAY_S, 8 * DAY_S, TLS_EXPIRY_MONTH, "the authority of this node's certificate ends in 8 days (",
                  "coordctl pki init");
    expect_expiry(8 * DAY_S, 8 * DAY_S, TLS_EXPIRY_MONTH, "the authority of ", "coordctl pki init");
    expect_expiry(far, -1, TLS_EXPIRY_NOW, "the authority of this node's certificate has expired", "coordctl pki init");
    assert_int_equal(
        tls_expiry_say(
            &(struct tls_validity){ .certificate_begin_s = 10, .certificate_end_s = far, .authority_end_s = far }, 9,
            said, out),
        TLS_EXPIRY_NOW);
    assert_non_null(strstr(said, "not valid before 1970-01-01 00:00 UTC"));
}

static int open_fixture(void **state)
{
    (void)state;
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_authority("other-ca");
    tls_fixture_issue("node1", "ca", "coord:node:1", 0, 0);
    tls_fixture_issue("node2", "ca", "coord:node:2", 0, 0);
    tls_fixture_issue("alice", "ca", "coord:operator:alice", 0, 0);
    tls_fixture_issue("stranger", "other-ca", "coord:node:2", 0, 0);
    tls_fixture_issue("nameless", "ca", NULL, 0, 0);
    tls_fixture_issue("misspelt", "ca", "coord:node:02", 0, 0);
    tls_fixture_certificate("twofold", &(struct tls_fixture_certificate){
                                           .authority = "ca", .uris = { "coord:node:1", "coord:operator:root" } });
    tls_fixture_issue("expired", "ca", "coord:node:2", -2 * DAY_S, -1 * DAY_S);
    tls_fixture_issue("early", "ca", "coord:node:2", DAY_S, 2 * DAY_S);
    return 0;
}

AROUND_ALL_TESTS(open_fixture, tls_fixture_teardown);
