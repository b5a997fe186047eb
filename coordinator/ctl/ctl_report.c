/* coordctl report prints the record of an operation. coordctl report verify checks that a report is what a node has signed. */
#include "ctl/ctl_report.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/sha256.h"
#include "base/text.h"
#include "io/http_call.h"
#include "io/tls_signed.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX_BYTES (16 * 1024 * 1024)
#define PATH_MAX_BYTES 512
#define PEM_BEGIN "-----BEGIN CMS-----\n"
#define PEM_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=\n"
#define PEM_END "-----END CMS-----\n"

/* The page as it belongs to this record. Gives. */
static char *page_of(const struct ctl *ctl, const struct json_t *record, const char *pem)
{
    struct ctl to_memory = *ctl;
    size_t length = 0;
    char *page = NULL;

    to_memory.out = open_memstream(&page, &length);
    ASSERT(to_memory.out != NULL);
    ctl_report_page(&to_memory, true, record, pem);
    ASSERT(fclose(to_memory.out) == 0);
    return page;
}

/* The record inside a signed text. NULL, with `err` set: the text holds no record. */
static struct json_t *record_of(const struct tls_signed *seen, struct error *err)
{
    struct json_t *record = json_read(seen->text, strlen(seen->text), err);

    json_clean(record, true); /* the configuration has lines */
    return record;
}

/* The signed text in a file or an answer, as it stands there. Only base64 may stand between its marks: OpenSSL passes over other lines, which could hold a
 * whole forged page. Gives; "": there is none. */
static char *pem_of(const char *file)
{
    const char *begin = strstr(file, PEM_BEGIN);
    size_t length = begin != NULL ? strlen(PEM_BEGIN) + strspn(begin + strlen(PEM_BEGIN), PEM_LETTERS) : 0;
    bool whole = begin != NULL && strncmp(begin + length, PEM_END, strlen(PEM_END)) == 0;
    char *pem = whole ? strndup(begin, length + strlen(PEM_END)) : strdup("");

    ASSERT(pem != NULL);
    return pem;
}

/* ---- report ---- */

/* The record as its node has signed it, or with html a page that holds it. */
static int print_answer(const struct ctl *ctl, const char *body, bool html)
{
    struct tls_signed seen = { .text = NULL };
    struct json_t *record = NULL;
    struct error err = ERROR_NONE;
    char *pem = pem_of(body);
    int exit_code = CTL_OK;

    if (tls_signed_open(pem, NULL, &seen, &err) != STATUS_OK || (record = record_of(&seen, &err)) == NULL)
        exit_code = ctl_fail(ctl, err.status, NULL, "%s: %s", ctl_contact(ctl), err.text);
    else if (html)
        ctl_report_page(ctl, true, record, pem);
    else
        (void)fputs(pem, ctl->out);
    json_free(record);
    free(seen.text);
    free(pem);
    return exit_code;
}

/* A node that has no certificate gives a page that says so. */
static int print_signed(const struct ctl *ctl, const char *plain_target, bool html)
{
    struct ctl_text target = ctl_format("%s?format=signed", plain_target);
    struct http_call_request request = { .method = "GET", .target = target.text };
    struct http_call_answer answer;
    struct json_t *record;
    struct error err = ERROR_NONE;
    int exit_code = CTL_OK;

    if (ctl_request(ctl, &request, &answer, &err) != STATUS_OK) {
        exit_code = ctl_fail(ctl, err.status, ctl_contact_fix(ctl, err.status), "%s", err.text);
    } else if (answer.code == 409 && html) {
        record = ctl_call(ctl, plain_target, NULL, &exit_code);
        if (record != NULL)
            ctl_report_page(ctl, true, record, NULL);
        json_free(record);
    } else if (answer.code / 100 != 2) {
        exit_code = ctl_say_refusal(ctl, &answer);
    } else {
        exit_code = print_answer(ctl, answer.body, html);
    }
    http_call_answer_free(&answer);
    return exit_code;
}

static void print_markdown(const struct ctl *ctl, const struct json_t *record)
{
    ctl_report_page(ctl, false, record, NULL);
}

int ctl_report(const struct ctl *ctl)
{
    bool html = ctl->format != NULL && strcmp(ctl->format, "html") == 0;
    char encoded[64], plain[120];

    if (ctl->operand_count != 1 || !http_encode(ctl->operands[0], encoded, sizeof encoded))
        return ctl_usage(ctl, "report: name one operation by its number (coordctl incidents)");
    if (ctl->format != NULL && !html && strcmp(ctl->format, "signed") != 0)
        return ctl_usage(ctl, "report: --format: expected html or signed, got '%s'", ctl->format);
    if (ctl->format != NULL && ctl->json)
        return ctl_usage(ctl, "report: either --format or --json");
    text_set(plain, sizeof plain, "/v1/incidents/%s", encoded);
    return ctl->format != NULL ? print_signed(ctl, plain, html) : ctl_show(ctl, plain, NULL, print_markdown);
}

/* ---- report verify ---- */

/* Only the record is signed, so the page around it must be exactly what that record produces. */
static int compare(const struct ctl *ctl, const char *path, const char *file, const struct json_t *record,
                   const char *pem)
{
    char *page = page_of(ctl, record, pem), *version = strstr(page, "content=\"coordctl ");
    size_t same = 0, line = 1;
    int exit_code = CTL_OK;
    char made_with[80];

    ASSERT(version != NULL);
    text_set(made_with, sizeof made_with, "%.*s", (int)strcspn(version, ">"), version);
    for (; page[same] != '\0' && page[same] == file[same]; same++)
        line += page[same] == '\n' ? 1 : 0;
    if (strcmp(file, pem) != 0 && strstr(file, made_with) == NULL)
        exit_code = ctl_fail(ctl, STATUS_REFUSED, "coordctl report verify FILE --format html makes the page anew",
                             "%s: its record is signed, but the page around it was made by another version than this "
                             "coordctl " COORD_VERSION ", and cannot be compared",
                             path);
    else if (strcmp(file, pem) != 0 && (page[same] != '\0' || file[same] != '\0'))
        exit_code = ctl_fail(ctl, STATUS_REFUSED, "coordctl report verify FILE --format html shows what was signed",
                             "%s: its record is signed, but line %zu of the page is not what this coordctl makes of "
                             "the record: the page was changed, or an earlier coordctl worded it differently",
                             path, line);
    free(page);
    return exit_code;
}

static void say_verified(const struct ctl *ctl, struct json_t *verified, const char *path,
                         const struct tls_signed *seen, const struct json_t *record)
{
    char signer[TLS_IDENTITY_TEXT_MAX_BYTES];
    const char *of = json_look(record, "drill") != NULL ? "drill" : "operation";
    int64_t id = json_look_int(json_look(record, of), "id", 0);

    (void)tls_identity_text(&seen->signer, signer);
    if (ctl->json) {
        struct json_t *o = json_make_object();

        json_put_text(o, "status", "ok");
        json_put_int(o, of, id);
        json_put_text(o, "signer", signer);
        json_put_int(o, "signed_s", seen->at_s);
        json_append(verified, o);
        return;
    }
    ctl_print_clean(ctl->out, path);
    ctl_print(ctl, ": the report of %s %" PRId64 ", signed by %s on %.19s UTC, unchanged since\n", of, id, signer,
              ctl_utc(seen->at_s * 1000, true).text);
}

/* One link of the cluster's chain of operations (`node` is 0), or of the chain of the files that a node keeps. */
struct link {
    const char *path;
    uint64_t node; /* the signer's id: a node that is added again has its old name, and a new chain */
    int64_t place; /* the operation's number, or when the file was made */
    char previous[SHA256_TEXT_BYTES], digest[SHA256_TEXT_BYTES];
};

struct links {
    struct link *all;
    size_t count;
    struct json_t *verified; /* for --json: one object for each file */
};

static void add_link(struct links *links, struct link link, const char *previous, const char *text)
{
    text_set(link.previous, sizeof link.previous, "%.*s", SHA256_TEXT_BYTES - 1, previous); /* more lines may follow */
    sha256_text(text, link.digest);
    links->all = memory_resized(links->all, (links->count + 1) * sizeof link);
    links->all[links->count++] = link;
}

/* The previous digest is read from the hashed text itself. An operation that has not ended is no link. Returns as ctl_unchained_field() does. */
static const char *add_links(struct links *links, const char *path, const struct json_t *record, const char *pem,
                             uint64_t node)
{
    const struct json_t *moves = json_look(record, "moves");
    struct link file = { .path = path, .node = node, .place = ctl_number(record, "made_ms", 0) };

    for (size_t i = 0; i <= json_item_count(moves); i++) {
        const struct json_t *move = i == 0 ? record : json_item(moves, i - 1);
        const char *text = ctl_word(json_look(move, "chain"), "text"), *field;
        int64_t number = ctl_number(move, "number", 0);

        if (number == 0 && json_look_null(move, "chain"))
            continue;
        field = ctl_unchained_field(move, text);
        if (field != NULL)
            return field;
        add_link(links, (struct link){ .path = path, .place = number }, text + strlen(CHAIN_LEAD), text);
    }
    if (json_look_text(record, "previous") != NULL)
        add_link(links, file, ctl_word(record, "previous"), pem);
    return NULL;
}

/* Checks that the link's predecessor is among `links`. Only the oldest link of a chain needs none. */
static int check_link(const struct ctl *ctl, const struct links *links, const struct link *link)
{
    static const char fix[] = "compare with the files in node/reports of the other nodes";
    const struct link *before = NULL;
    bool found = false, of_files = link->node != 0;

    for (const struct link *other = links->all; other < links->all + links->count; other++) {
        if (other->node != link->node)
            continue;
        if (!of_files && other->place == link->place && !text_equal(other->digest, link->digest))
            return ctl_fail(ctl, STATUS_REFUSED, fix, "the chain is broken: %s and %s differ about number %" PRId64,
                            link->path, other->path, link->place);
        found = found || text_equal(other->digest, link->previous);
        if (other->place < link->place && (before == NULL || other->place > before->place))
            before = other;
    }
    if (found || before == NULL)
        return CTL_OK;
    if (!of_files && before->place + 1 < link->place)
        return ctl_fail(ctl, STATUS_REFUSED,
                        "name the reports between them, too; a node writes each one five minutes after its operation",
                        "the chain has a gap: number %" PRId64 " is missing between %s and %s", before->place + 1,
                        before->path, link->path);
    return ctl_fail(ctl, STATUS_REFUSED,
                    of_files ? "name all files that this node has kept between the two, or compare with another node's"
                             : fix,
                    "the chain is broken: %s does not follow %s%s", link->path, before->path,
                    of_files ? " among the files that its node has kept" : "");
}

static int verify_file(const struct ctl *ctl, const char *path, const char *authority, struct links *links)
{
    bool anew = ctl->format != NULL;
    char *file, *pem;
    const char *field;
    struct tls_signed seen = { .text = NULL };
    struct json_t *record = NULL;
    struct error err = ERROR_NONE;
    int exit_code = CTL_OK;

    file = ctl_read_file(ctl, path, FILE_MAX_BYTES, &exit_code);
    if (file == NULL)
        return exit_code;
    pem = pem_of(file);
    if (tls_signed_open(pem, authority, &seen, &err) != STATUS_OK || (record = record_of(&seen, &err)) == NULL)
        exit_code = ctl_fail(ctl, err.status, NULL, "%s: %s", path, err.text);
    else if ((field = add_links(links, path, record, pem, seen.signer.id)) != NULL)
        exit_code = ctl_fail(ctl, STATUS_REFUSED, "compare with the files in node/reports of the other nodes",
                             "%s: it is signed, but `%s` does not match its chain.text", path, field);
    else if (anew)
        ctl_report_page(ctl, true, record, pem);
    else
        exit_code = compare(ctl, path, file, record, pem);
    if (exit_code == CTL_OK && !anew)
        say_verified(ctl, links->verified, path, &seen, record);
    json_free(record);
    free(seen.text);
    free(pem);
    free(file);
    return exit_code;
}

/* Takes `verified`. One object, and only when the chain has been checked: that of a single file, or with `reports`. */
static void print_verified(const struct ctl *ctl, struct json_t *verified)
{
    struct json_t *o = json_make_object();

    json_put_text(o, "status", "ok");
    json_put(o, "reports", verified);
    ctl_print_json(ctl, json_item_count(verified) > 1 ? o : json_item(verified, 0));
    json_free(o);
}

int ctl_report_verify(const struct ctl *ctl)
{
    bool anew = ctl->format != NULL && strcmp(ctl->format, "html") == 0, several = ctl->operand_count > 1;
    char authority[PATH_MAX_BYTES];
    struct links links = { .all = NULL };
    int exit_code = CTL_OK;

    if (anew && several)
        return ctl_usage(ctl, "report verify: name one file");
    if (ctl->format != NULL && !anew)
        return ctl_usage(ctl, "report verify: --format: expected html, got '%s'", ctl->format);
    if (anew && ctl->json)
        return ctl_usage(ctl, "report verify: either --format or --json");
    if (ctl->authority == NULL && ctl->pki == NULL)
        return ctl_usage(ctl, "report verify: --authority FILE: the certificate of the cluster's authority");
    text_set(authority, sizeof authority, "%s%s", ctl->authority != NULL ? ctl->authority : ctl->pki,
             ctl->authority != NULL ? "" : "/authority.crt");
    links.verified = json_make_array();
    for (size_t i = 0; i < ctl->operand_count && exit_code == CTL_OK; i++)
        exit_code = verify_file(ctl, ctl->operands[i], authority, &links);
    for (size_t i = 0; several && i < links.count && exit_code == CTL_OK; i++)
        exit_code = check_link(ctl, &links, &links.all[i]);
    if (exit_code == CTL_OK && ctl->json)
        print_verified(ctl, links.verified);
    else
        json_free(links.verified);
    if (exit_code == CTL_OK && several && !ctl->json)
        ctl_print(ctl, "the chain is whole: no operation is missing between those that have a number\n");
    free(links.all);
    return exit_code;
}
