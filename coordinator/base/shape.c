#include "base/shape.h"

#include "base/limits.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

bool shape_is_name(const char *text)
{
    size_t length = strspn(text, LOWER DIGITS "-");

    return length > 0 && length < NAME_MAX_BYTES && text[length] == '\0' && text[0] != '-' && text[length - 1] != '-';
}

bool shape_is_plain(const char *text)
{
    return text[strspn(text, LOWER DIGITS "-_")] == '\0';
}

bool shape_is_node(const char *text)
{
    return shape_is_name(text) && text[strspn(text, DIGITS)] != '\0';
}

bool shape_is_path(const char *text)
{
    for (const char *p = text; *p != '\0'; p++)
        if ((unsigned char)*p < 0x20)
            return false;
    for (const char *p = strstr(text, "/.."); p != NULL; p = strstr(p + 1, "/.."))
        if (p[3] == '/' || p[3] == '\0')
            return false;
    return text[0] == '/';
}

/* Only as inet_ntop would print it: two spellings of one address would be two addresses to Raft. */
bool shape_is_ip(const char *text)
{
    unsigned char binary[16];
    char printed[INET6_ADDRSTRLEN];
    int family = strchr(text, ':') != NULL ? AF_INET6 : AF_INET;

    return inet_pton(family, text, binary) == 1 && inet_ntop(family, binary, printed, sizeof printed) != NULL &&
           strcmp(text, printed) == 0;
}

/* Copies the host of "host:port". False: the text is too long, or its port is not 1 to 65535 without leading zeros. */
static bool host_of(const char *text, char host[ADDRESS_MAX_BYTES])
{
    const char *colon = strrchr(text, ':');
    size_t digits = colon != NULL ? strspn(colon + 1, DIGITS) : 0;

    if (digits == 0 || digits > 5 || strlen(text) >= ADDRESS_MAX_BYTES)
        return false;
    text_set(host, ADDRESS_MAX_BYTES, "%.*s", (int)(colon - text), text);
    return colon[1 + digits] == '\0' && colon[1] != '0' && strtol(colon + 1, NULL, 10) <= 65535;
}

bool shape_is_address(const char *text)
{
    char host[ADDRESS_MAX_BYTES];

    if (!host_of(text, host))
        return false;
    if (host[0] != '[')
        return strchr(host, ':') == NULL && shape_is_ip(host);
    if (host[strlen(host) - 1] != ']')
        return false;
    host[strlen(host) - 1] = '\0';
    return strchr(host, ':') != NULL && shape_is_ip(host + 1);
}

bool shape_is_node_address(const char *text)
{
    char host[ADDRESS_MAX_BYTES];

    return shape_is_address(text) || (host_of(text, host) && shape_is_host(host) && !shape_is_ip(host));
}

bool shape_is_loopback(const char *text)
{
    return shape_is_address(text) && (strncmp(text, "127.", 4) == 0 || strncmp(text, "[::1]:", 6) == 0);
}

bool shape_is_domain(const char *text)
{
    if (text[0] == '\0' || strlen(text) > 253)
        return false;
    while (*text != '\0') {
        size_t label = strspn(text, LOWER UPPER DIGITS "-_");

        if (label == 0 || label > 63)
            return false;
        text += label + (text[label] == '.');
    }
    return true;
}

void shape_domain_escaped(const char *name, char *out, size_t capacity_bytes)
{
    out[0] = '\0';
    for (; *name != '\0' && strcmp(name, ".") != 0; name++)
        if (*name == '*')
            text_add(out, capacity_bytes, "\\052");
        else
            text_add(out, capacity_bytes, "%c", strchr(UPPER, *name) != NULL ? *name - 'A' + 'a' : *name);
}

bool shape_is_host(const char *text)
{
    size_t digits_and_dots = strspn(text, DIGITS ".");

    if (shape_is_ip(text))
        return true;
    return text[digits_and_dots] != '\0' && shape_is_domain(text); /* 127.0.0.256 is no name */
}

/* HOST or [IPV6], and perhaps a port, up to the path. libcurl would refuse anything else only when the URL is needed. */
static bool is_authority(const char *text)
{
    size_t host = text[0] == '[' ? 1 + strspn(text + 1, LOWER UPPER DIGITS ":.%") : strcspn(text, ":/?#@[]{}<>\\\"");
    const char *rest = text + host;
    char *end;

    if (host == 0 || (text[0] == '[' && (host == 1 || *rest++ != ']')))
        return false;
    if (*rest == ':') {
        unsigned long port = strtoul(rest + 1, &end, 10);

        if (rest[1] < '0' || rest[1] > '9' || port == 0 || port > UINT16_MAX)
            return false;
        rest = end;
    }
    return *rest == '\0' || strchr("/?#", *rest) != NULL;
}

bool shape_is_url(const char *text)
{
    const char *host;

    if (strncmp(text, "http://", 7) == 0)
        host = text + 7;
    else if (strncmp(text, "https://", 8) == 0)
        host = text + 8;
    else
        return false;
    if (strstr(host, "${") != NULL) /* left over from a template: coord expands nothing */
        return false;
    for (const char *p = host; *p != '\0'; p++)
        if ((unsigned char)*p <= 0x20 || (unsigned char)*p == 0x7f)
            return false;
    return is_authority(host);
}

static bool is_variable(const char *text)
{
    size_t name = strspn(text, LOWER UPPER DIGITS "_");

    return name > 0 && strspn(text, DIGITS) == 0 && text[name] == '=';
}

bool shape_is_secret(const char *text)
{
    if (strncmp(text, "file:", 5) == 0)
        return shape_is_path(text + 5);
    if (strncmp(text, "aws:", 4) == 0)
        return strpbrk(text + 4, " =[]/") == NULL;
    return strncmp(text, "env:", 4) == 0 && text[4] != '\0' && strpbrk(text + 4, " =") == NULL;
}

const struct shape shape_name = { shape_is_name, "a name (a-z, 0-9 and '-', at most 31)" };
const struct shape shape_node = { shape_is_node, "a name (a-z, 0-9 and '-', at most 31) that is not a number" };
const struct shape shape_program = { shape_is_name, "the name of a program that the hosts' own files list" };
const struct shape shape_key = { shape_is_name, "the name of a secret that the hosts' own files list" };
const struct shape shape_path = { shape_is_path, "an absolute path" };
const struct shape shape_address = { shape_is_address, "a numeric address and port (127.0.0.1:7400)" };
const struct shape shape_node_address = {
    shape_is_node_address, "an address or a DNS name, and a port (127.0.0.1:7400, a1.example.org:7400)"
};
const struct shape shape_ip = { shape_is_ip, "a numeric IP address (IPv6: short and in small letters)" };
const struct shape shape_host = { shape_is_host, "an IP address or a DNS name" };
const struct shape shape_domain = { shape_is_domain, "a DNS name" };
const struct shape shape_url = { shape_is_url, "a URL (http://host:port/path) without a password or a ${VARIABLE}" };
const struct shape shape_secret = { shape_is_secret,
                                    "a reference to a secret (file:/path, env:NAME or aws:), never the secret itself" };
const struct shape shape_variable = { is_variable, "NAME=value" };

bool shape_hides(const struct shape *shape)
{
    return shape == &shape_url || shape == &shape_secret || shape == &shape_variable;
}

/* For a mail header: the text cannot begin another header line. */
static bool is_line(const char *text)
{
    for (; *text != '\0'; text++)
        if (*text < ' ' || *text > '~')
            return false;
    return true;
}
const struct shape shape_line = { is_line, "one line of ASCII" };

static bool is_mail_address(const char *text)
{
    const char *at = strchr(text, '@');

    return is_line(text) && at != NULL && at != text && shape_is_host(at + 1) && strpbrk(text, " <>,;\"") == NULL;
}
const struct shape shape_mail_address = { is_mail_address, "a mail address (ops@example.org)" };
