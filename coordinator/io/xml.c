#include "io/xml.h"

#include "base/check.h"
#include "base/memory.h"
#include "base/text.h"

#include <expat.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 32

struct reading {
    XML_Parser parser;
    const char *bytes;
    char path[XML_PATH_MAX_BYTES];
    size_t path_lengths[DEPTH_MAX], starts[DEPTH_MAX];
    unsigned depth;
    char *text;
    size_t text_bytes, capacity;
    const char *wrong;
    void (*each)(void *ctx, const struct xml_element *element);
    void *ctx;
};

static void refuse(struct reading *r, const char *why)
{
    r->wrong = why;
    (void)XML_StopParser(r->parser, XML_FALSE);
}

static void on_start(void *ctx, const XML_Char *name, const XML_Char **attributes)
{
    struct reading *r = ctx;
    size_t length = strlen(r->path);
    const char *local = strrchr(name, ':');

    (void)attributes;
    local = local != NULL ? local + 1 : name;
    if (r->depth == DEPTH_MAX || length + strlen(local) + 2 > sizeof r->path) {
        refuse(r, "its elements stand too deep");
        return;
    }
    r->starts[r->depth] = (size_t)XML_GetCurrentByteIndex(r->parser);
    r->path_lengths[r->depth++] = length;
    text_add(r->path, sizeof r->path, "%s%s", length > 0 ? "/" : "", local);
    r->text_bytes = 0;
}

static void on_text(void *ctx, const XML_Char *text, int length)
{
    struct reading *r = ctx;

    if (r->wrong != NULL)
        return; /* expat may still call back after the parser was stopped */
    if (r->text_bytes + (size_t)length + 1 > r->capacity) {
        r->capacity = 2 * (r->text_bytes + (size_t)length + 1);
        r->text = memory_resized(r->text, r->capacity);
    }
    memcpy(r->text + r->text_bytes, text, (size_t)length);
    r->text_bytes += (size_t)length;
}

static void on_end(void *ctx, const XML_Char *name)
{
    struct reading *r = ctx;
    size_t end = (size_t)XML_GetCurrentByteIndex(r->parser) + (size_t)XML_GetCurrentByteCount(r->parser);
    struct xml_element element = { .path = r->path, .text = "" };

    (void)name;
    if (r->wrong != NULL)
        return; /* as above */
    r->depth--;
    element.raw = r->bytes + r->starts[r->depth];
    element.raw_bytes = end - r->starts[r->depth];
    if (r->text_bytes > 0) {
        r->text[r->text_bytes] = '\0';
        element.text = r->text;
    }
    r->each(r->ctx, &element);
    r->path[r->path_lengths[r->depth]] = '\0';
    r->text_bytes = 0;
}

static void on_doctype(void *ctx, const XML_Char *name, const XML_Char *system, const XML_Char *public, int internal)
{
    (void)name;
    (void)system;
    (void)public;
    (void)internal;
    refuse(ctx, "it has a document type");
}

enum status xml_read(const char *bytes, size_t length_bytes, void (*each)(void *ctx, const struct xml_element *element),
                     void *ctx, struct error *err)
{
    struct reading r = { .parser = XML_ParserCreate("UTF-8"), .bytes = bytes, .each = each, .ctx = ctx };
    enum status status = STATUS_OK;

    ASSERT(r.parser != NULL && length_bytes <= INT32_MAX);
    XML_SetUserData(r.parser, &r);
    XML_SetElementHandler(r.parser, on_start, on_end);
    XML_SetCharacterDataHandler(r.parser, on_text);
    XML_SetStartDoctypeDeclHandler(r.parser, on_doctype);
    if (XML_Parse(r.parser, bytes, (int)length_bytes, XML_TRUE) != XML_STATUS_OK)
        status = error_set(err, STATUS_INVALID, "no XML that can be read, line %d: %s",
                           (int)XML_GetCurrentLineNumber(r.parser),
                           r.wrong != NULL ? r.wrong : XML_ErrorString(XML_GetErrorCode(r.parser)));
    XML_ParserFree(r.parser);
    free(r.text);
    return status;
}
