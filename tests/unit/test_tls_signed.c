/* Whose signature counts, and that nothing in a signed text can be changed. */
#include "io/tls_signed.h"
#include "tests/test.h"
#include "tls_fixture.h"

#include <time.h>
#include <unistd.h>

static const char text[] = "{ \"operation\": 5 }\r\nsecond line\n";

static int open_all(void **state)
{
    (void)state;
    (void)tls_fixture_open();
    tls_fixture_authority("ca");
    tls_fixture_authority("other");
    tls_fixture_issue("node", "ca", "coord:node:3", 0, 0);
    tls_fixture_issue("alice", "ca", "coord:operator:alice", 0, 0);
    tls_fixture_issue("late", "ca", "coord:node:3", -2 * DAY_S, -DAY_S);
    tls_fixture_issue("early", "ca", "coord:node:3", DAY_S / 2, DAY_S);
    tls_fixture_issue("stranger", "other", "coord:node:3", 0, 0);
    return 0;
}

AROUND_ALL_TESTS(open_all, tls_fixture_teardown);

/* NULL: the certificate is not valid now. */
static char *signed_by(const char *name, const char *authority)
{
    struct tls_context *c = tls_fixture_context(name, authority);
    struct error err = ERROR_NONE;
    char *pem = tls_signed_make(c, text, &err);

    tls_context_destroy(c);
    assert_int_equal(err.status, pem != NULL ? STATUS_OK : STATUS_REFUSED);
    return pem;
}

static enum status open_with(const char *pem, const char *authority, struct tls_signed *out)
{
    struct error err = ERROR_NONE;

    return tls_signed_open(pem, authority != NULL ? tls_fixture_path(authority, "crt") : NULL, out, &err);
}

TEST(a_signed_text_comes_back_with_its_signer)
{
    struct tls_signed seen;
    char *pem = signed_by("node", "ca"), *page = malloc(strlen(pem) + 100);
    int64_t now_s = (int64_t)time(NULL);

    assert_non_null(page);
    (void)sprintf(page, "<pre>\n%s</pre>\n", pem); /* whatever stands around it */
    assert_int_equal(open_with(page, "ca", &seen), STATUS_OK);
    assert_string_equal(seen.text, text);
    assert_int_equal(seen.signer.kind, TLS_NODE);
    assert_int_equal(seen.signer.id, 3);
    assert_true(seen.at_s <= now_s && seen.at_s > now_s - 600);
    free(seen.text);
    free(page);
    free(pem);
}

TEST(a_changed_letter_is_refused)
{
    char *pem = signed_by("node", "ca");
    size_t length = strlen(pem), changed = 0;

    for (size_t i = strlen("-----BEGIN CMS-----\n"); i < length - strlen("\n-----END CMS-----\n"); i += 7) {
        struct tls_signed seen;
        char was = pem[i];

        if (was == '\n' || was == '=')
            continue;
        pem[i] = was == 'A' ? 'B' : 'A';
        if (open_with(pem, "ca", &seen) ==
            STATUS_OK) { /* a place that nothing rests on, such as a copy of the authority's name, says the same */
            assert_string_equal(seen.text, text);
            assert_int_equal(seen.signer.id, 3);
        } else {
            changed++;
            assert_null(seen.text);
        }
        free(seen.text);
        pem[i] = was;
    }
    assert_true(changed > 50);
    free(pem);
}

TEST(only_a_node_of_this_authority_counts)
{
    static const struct {
        const char *name, *authority;
    } cases[] = { { "alice", "ca" }, { "stranger", "other" } };
    struct tls_signed seen;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char *pem = signed_by(cases[i].name, cases[i].authority);
        assert_int_equal(open_with(pem, "ca", &seen), STATUS_REFUSED);
        assert_null(seen.text);
        free(pem);
    }
    assert_int_equal(open_with("no signature at all", "ca", &seen), STATUS_INVALID);
    assert_int_equal(open_with("", NULL, &seen), STATUS_INVALID);
}

TEST(a_certificate_that_is_not_valid_now_signs_nothing)
{
    assert_null(signed_by("late", "ca"));
    assert_null(signed_by("early", "ca"));
}

/* Reports are kept for years, certificates are not. */
TEST(a_signature_outlives_its_certificate)
{
    struct tls_signed seen = { .at_s = INT64_MAX };
    int64_t end_s = 0;
    char *pem = NULL;

    for (int64_t lasts_s = 2; seen.at_s >= end_s && lasts_s < 600;
         lasts_s *= 2) { /* a busy machine may sign too late */
        free(pem);
        free(seen.text);
        seen.text = NULL;
        end_s = (int64_t)time(NULL) + lasts_s;
        tls_fixture_issue("brief", "ca", "coord:node:3", -DAY_S, lasts_s);
        pem = signed_by("brief", "ca");
        if (pem != NULL)
            assert_int_equal(open_with(pem, NULL, &seen), STATUS_OK);
    }
    free(seen.text);
    while ((int64_t)time(NULL) <= end_s + 1)
        (void)usleep(100000);
    assert_int_equal(open_with(pem, "ca", &seen), STATUS_OK);
    free(seen.text);
    free(pem);
}

TEST(bytes_behind_the_signature_are_refused)
{
    char *pem = signed_by("node", "ca"), *end = strstr(pem, "\n-----END"), longer[8192];
    struct tls_signed seen;

    for (char *c = end - 1; *c == '='; c--)
        *c = 'A';
    (void)snprintf(longer, sizeof longer, "%.*sLIES%s", (int)(end - pem), pem, end);
    assert_int_equal(open_with(longer, "ca", &seen), STATUS_REFUSED);
    free(pem);
}
