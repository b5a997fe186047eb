/* What is read and written for Route 53, against documents as the service sends them; and what io/xml refuses. */
#include "dns/route53.h"
#include "io/xml.h"
#include "tests/test.h"

#define SET_A                                                                                                          \
    "<ResourceRecordSet><Name>App.example.org.</Name><Type>A</Type><TTL>300</TTL><ResourceRecords><ResourceRecord>"    \
    "<Value>192.0.2.1</Value></ResourceRecord></ResourceRecords></ResourceRecordSet>"
#define SET(name, type, more)                                                                                          \
    "<ResourceRecordSet><Name>" name "</Name><Type>" type "</Type>" more "</ResourceRecordSet>"
#define LIST(sets)                                                                                                     \
    "<?xml version=\"1.0\"?>\n<ListResourceRecordSetsResponse "                                                        \
    "xmlns=\"https://route53.amazonaws.com/doc/2013-04-01/\">"                                                         \
    "<ResourceRecordSets>" sets "</ResourceRecordSets><IsTruncated>false</IsTruncated><MaxItems>20</MaxItems>"         \
    "</ListResourceRecordSetsResponse>"

#define DELETE(sets) "<Change><Action>DELETE</Action>" sets "</Change>"
#define CREATE(sets) "<Change><Action>CREATE</Action>" sets "</Change>"

static struct route53_look look;
static struct route53_batch batch;
static struct error err;

static enum status read_list(const char *name, enum route53_kind kind, const char *site, const char *xml)
{
    memset(&batch, 0, sizeof batch);
    look = (struct route53_look){ .name = name, .kind = kind, .site = site };
    err = ERROR_NONE;
    return route53_read_list(xml, strlen(xml), &look, &batch, &err);
}

static enum status read_address(const char *name, const char *xml)
{
    return read_list(name, ROUTE53_ADDRESS, NULL, xml);
}

static enum status read_sets(const char *site, const char *xml)
{
    return read_list("a.org", ROUTE53_SETS, site, xml);
}

TEST(what_stands_at_a_name_is_found_and_kept_as_it_stands)
{
    assert_int_equal(
        read_address("app.example.org", LIST(SET_A SET("app.example.org.", "MX", "") SET("b.example.org.", "A", ""))),
        STATUS_OK);
    assert_int_equal(look.count, 1);
    assert_string_equal(look.value, "192.0.2.1");
    assert_int_equal(look.ttl_s, 300);
    assert_string_equal(batch.deletes, DELETE(SET_A));
    assert_int_equal(read_address("a.org", LIST(SET("a.org.", "A",
                                                    "<ResourceRecords><ResourceRecord><Value>192.0.2.1"
                                                    "</Value></ResourceRecord><ResourceRecord><Value>"
                                                    "192.0.2.2</Value></ResourceRecord>"
                                                    "</ResourceRecords>"))),
                     STATUS_OK);
    assert_string_equal(look.value, "192.0.2.1,192.0.2.2");
    assert_int_equal(read_list("app.example.org", ROUTE53_MARK, NULL, LIST(SET_A)), STATUS_OK);
    assert_int_equal(look.count, 0);
}

#define ALIAS "<AliasTarget><HostedZoneId>Z1</HostedZoneId><DNSName>lb.example.net.</DNSName></AliasTarget>"
#define WEIGHTED(site, weight) "<SetIdentifier>" site "</SetIdentifier><Weight>" weight "</Weight>" ALIAS
#define CHECK "<HealthCheckId>1</HealthCheckId>"
#define ROLE(site, role) "<SetIdentifier>" site "</SetIdentifier><Failover>" role "</Failover><TTL>60</TTL>" CHECK

TEST(an_alias_makes_way_and_sets_of_others_do_not)
{
    assert_int_equal(read_address("a.org", LIST(SET("a.org.", "A", ALIAS))), STATUS_OK);
    assert_int_equal(look.count, 1);
    assert_string_equal(batch.deletes, DELETE(SET("a.org.", "A", ALIAS)));
    assert_int_equal(read_address("a.org", LIST(SET("a.org.", "AAAA", WEIGHTED("x", "0")) SET("a.org.", "A", ""))),
                     STATUS_REFUSED);
    assert_string_equal(err.text, "a.org has a record with SetIdentifier: use action route53_sets");
    assert_int_equal(read_address("a.org", "<html><body>Welcome to this hotel</body></html>"), STATUS_INVALID);
    assert_string_equal(err.text, "the answer is no list of records");
    assert_int_equal(
        read_address("a.org", "<ListResourceRecordSetsResponse><IsTruncated>true</IsTruncated><NextRecordName>A.org."
                              "</NextRecordName></ListResourceRecordSetsResponse>"),
        STATUS_INVALID);
    assert_string_equal(err.text, "the list does not say where its next page begins");
    assert_true(route53_same_name("\\052.a.org.", "*.A.org"));
    assert_false(route53_same_name("\\052.a.org.", "b.a.org"));
}

TEST(the_set_of_the_site_gets_what_the_others_lose)
{
    assert_int_equal(read_sets("site-b", LIST(SET("a.org.", "A", WEIGHTED("site-a", "200"))
                                                  SET("a.org.", "A", WEIGHTED("site-b", "0")))),
                     STATUS_OK);
    assert_int_equal(look.count, 2);
    assert_string_equal(batch.deletes, DELETE(SET("a.org.", "A", WEIGHTED("site-a", "200")))
                                           DELETE(SET("a.org.", "A", WEIGHTED("site-b", "0"))));
    assert_string_equal(batch.creates, CREATE(SET("a.org.", "A", WEIGHTED("site-a", "0")))
                                           CREATE(SET("a.org.", "A", WEIGHTED("site-b", "1"))));
    assert_int_equal(read_sets("site-a", LIST(SET("a.org.", "A", WEIGHTED("site-a", "200"))
                                                  SET("a.org.", "A", WEIGHTED("site-b", "0")))),
                     STATUS_OK);
    assert_int_equal(look.count, 0);
    assert_int_equal(read_sets("site-b", LIST(SET("a.org.", "CNAME", ROLE("site-a", "PRIMARY"))
                                                  SET("a.org.", "CNAME", ROLE("site-b", "SECONDARY")))),
                     STATUS_OK);
    assert_string_equal(batch.creates, CREATE(SET("a.org.", "CNAME", ROLE("site-a", "SECONDARY")))
                                           CREATE(SET("a.org.", "CNAME", ROLE("site-b", "PRIMARY"))));
}

/* Weights that are all 0 would be answered in turn: half of the clients would go to the old site. */
TEST(a_site_without_its_set_gets_nothing)
{
    assert_int_equal(
        read_sets("site-b", LIST(SET("a.org.", "A", WEIGHTED("site-a", "1")) SET("a.org.", "A", WEIGHTED("site-b", "0"))
                                     SET("a.org.", "AAAA", WEIGHTED("site-a", "1")))),
        STATUS_REFUSED);
    assert_string_equal(err.text, "a.org has no record of type AAAA with SetIdentifier site-b");
    assert_int_equal(read_sets("site-b", LIST(SET("a.org.", "A",
                                                  "<SetIdentifier>site-b</SetIdentifier>"
                                                  "<Failover>SECONDARY</Failover>"))),
                     STATUS_REFUSED);
    assert_string_equal(err.text, "a.org: the failover record of site-b needs a health check");
    assert_int_equal(read_sets("site-b", LIST(SET("a.org.", "A", ""))), STATUS_REFUSED);
    assert_string_equal(err.text, "a.org has a record of type A that is neither weighted nor for failover");
    assert_int_equal(read_sets("site-b", LIST("")), STATUS_REFUSED);
    assert_string_equal(err.text, "a.org has no records: make a weighted one for each site");
}

TEST(a_batch_deletes_what_was_read_and_creates_what_is_wanted)
{
    static char body[ROUTE53_BATCH_MAX_BYTES];
    const struct sentinel wanted = { 7, "app", "site-b" };

    assert_int_equal(read_address("app.example.org", LIST(SET_A)), STATUS_OK);
    route53_create_address(&batch, "app.example.org", "2001:db8::2", 60);
    route53_create_mark(&batch, "_coord.app.example.org", &wanted);
    route53_write_batch(&batch, &wanted, body);
    assert_string_equal(
        body,
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?><ChangeResourceRecordSetsRequest "
        "xmlns=\"https://route53.amazonaws.com/doc/2013-04-01/\"><ChangeBatch><Comment>coord: epoch=7 service=app "
        "site=site-b</Comment><Changes>" DELETE(SET_A) CREATE(
            "<ResourceRecordSet><Name>app.example.org</Name><Type>AAAA</Type><TTL>60</TTL><ResourceRecords>"
            "<ResourceRecord><Value>2001:db8::2</Value></ResourceRecord></ResourceRecords></ResourceRecordSet>")
            CREATE(
                "<ResourceRecordSet><Name>_coord.app.example.org</Name><Type>TXT</Type><TTL>60</TTL>"
                "<ResourceRecords><ResourceRecord><Value>\"epoch=7 service=app site=site-b\"</Value></ResourceRecord>"
                "</ResourceRecords></ResourceRecordSet>") "</Changes></ChangeBatch></ChangeResourceRecordSetsRequest>");
}

TEST(both_kinds_of_errors_are_told)
{
    static const struct {
        const char *xml, *says;
    } cases[] = {
        { "<ErrorResponse "
          "xmlns=\"https://route53.amazonaws.com/doc/2013-04-01/\"><Error><Type>Sender</Type><Code>Throttling"
          "</Code><Message>Rate exceeded</Message></Error><RequestId>1</RequestId></ErrorResponse>",
          "Throttling: Rate exceeded" },
        { "<InvalidChangeBatch xmlns=\"https://route53.amazonaws.com/doc/2013-04-01/\"><Messages><Message>Tried to "
          "delete one"
          "</Message><Message>and &lt;another&gt;</Message></Messages></InvalidChangeBatch>",
          "InvalidChangeBatch: Tried to delete one; and <another>" },
        { "gateway timeout", "no XML that can be read, line 1: syntax error" },
        { "", "no XML that can be read, line 1: no element found" },
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char out[200];

        route53_read_error(cases[i].xml, strlen(cases[i].xml), out, sizeof out);
        assert_string_equal(out, cases[i].says);
    }
}

TEST(an_error_that_repeats_the_signed_headers_shows_no_token)
{
    static const char xml[] = "<Error><Code>No</Code><Message>host:a x-amz-security-token:hunter2</Message></Error>";
    char out[200];

    route53_read_error(xml, strlen(xml), out, sizeof out);
    assert_string_equal(out, "No: host:a ");
}

TEST(a_change_is_named)
{
    static const char xml[] =
        "<ChangeResourceRecordSetsResponse><ChangeInfo><Id>/change/C123</Id><Status>PENDING</Status>"
        "</ChangeInfo></ChangeResourceRecordSetsResponse>";
    char out[100];

    assert_true(route53_read_change(xml, sizeof xml - 1, out, sizeof out));
    assert_string_equal(out, "C123 (PENDING)");
    assert_false(route53_read_change("<a/>", 4, out, sizeof out));
}

/* An entity could name a file of this host, or grow without end. */
TEST(a_document_type_and_deep_elements_are_refused)
{
    char deep[41 * 3 + 1] = "", empty[400] = "<";

    assert_int_equal(read_address("a", "<!DOCTYPE a [<!ENTITY e SYSTEM \"file:///etc/passwd\">]><a>&e;</a>"),
                     STATUS_INVALID);
    assert_string_equal(err.text, "no XML that can be read, line 1: it has a document type");
    for (unsigned i = 0; i < 40; i++)
        (void)strcat(deep, "<a>");
    assert_int_equal(read_address("a", deep), STATUS_INVALID);
    assert_string_equal(err.text, "no XML that can be read, line 1: its elements stand too deep");
    memset(empty + 1, 'a', 300);
    (void)strcat(empty, "/>"); /* begins and ends at once */
    assert_int_equal(read_address("a", empty), STATUS_INVALID);
}

TEST(more_than_a_batch_can_hold_is_refused)
{
    static char xml[60000] = "<ListResourceRecordSetsResponse><ResourceRecordSets>";

    for (unsigned i = 0; i < 80; i++)
        (void)strcat(xml, SET_A);
    (void)strcat(xml, "</ResourceRecordSets></ListResourceRecordSetsResponse>");
    assert_int_equal(read_address("app.example.org", xml), STATUS_FULL);
    memset(&batch, 0, sizeof batch);
    for (unsigned i = 0; i < 100; i++)
        route53_create_address(&batch, "app.example.org", "192.0.2.1", 60);
    assert_true(batch.full);
}
