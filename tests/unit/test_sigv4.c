/* Signatures against the examples that Amazon publishes. tests/integration/test_aws_identity.py compares with its SDK. */
#include "io/sigv4.h"
#include "tests/test.h"

#define EVERY "-._~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define AT 1440938160 /* 2015-08-30T12:36:00Z */

TEST(the_published_examples_have_their_signatures)
{
    static const struct {
        const char *method, *host, *query, *type, *secret, *token, *service, *signature;
    } cases[] = {
        { "GET", "example.amazonaws.com", "", "", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", "", "service",
          "host;x-amz-date, Signature=5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31" },
        { "GET", "example.amazonaws.com", "", "", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY",
          "6e86291e8372ff2a2260956d9b8aae1d763fbf315fa00fa31553b73ebf194267", "service",
          "host;x-amz-date;x-amz-security-token, "
          "Signature=07ec1639c89043aa0e3e2de82b96708f198cceab042d4a97044c66dd9f74e7f8" },
        { "GET", "example.amazonaws.com", EVERY "=" EVERY, "", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", "",
          "service", "host;x-amz-date, Signature=9c3e54bfcdf0b19771a7f523ee5669cdf59bc7cc0884027167c21bb143a40197" },
        { "GET", "iam.amazonaws.com", "Action=ListUsers&Version=2010-05-08",
          "application/x-www-form-urlencoded; charset=utf-8", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", "", "iam",
          "content-type;host;x-amz-date, "
          "Signature=5d672d79c15b13162d9279b0855cfba6789a8edb4c82c400e06b5924a6f2b5d7" },
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct sigv4 by = { "AKIDEXAMPLE", cases[i].secret, cases[i].token, "us-east-1", cases[i].service, AT };
        const struct sigv4_request request = { cases[i].method, cases[i].host, "/", cases[i].query,
                                               cases[i].type,   NULL,          0 };
        char date[SIGV4_DATE_MAX_BYTES], line[SIGV4_LINE_MAX_BYTES];

        sigv4_sign(&by, &request, date, line);
        assert_string_equal(date, "X-Amz-Date: 20150830T123600Z");
        assert_string_equal(strstr(line, "SignedHeaders=") + 14, cases[i].signature);
    }
}
