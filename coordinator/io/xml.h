/* XML answers of other people's services, by expat. Without document types, so no entity is expanded and no other file is read. */
#ifndef COORD_IO_XML_H
#define COORD_IO_XML_H

#include "base/status.h"

#include <stddef.h>

#define XML_PATH_MAX_BYTES 256

struct xml_element {
    const char *path; /* "ListResourceRecordSetsResponse/IsTruncated": names without prefixes */
    const char *text; /* between its tags; with children: the text after the last child */
    const char *raw;  /* as it stands in the document, tags and all */
    size_t raw_bytes;
};

/* Calls `each` at the end of each element, so the inner ones come first. All that it gets is borrowed for the call. STATUS_INVALID with line and reason: no
 * well-formed document, a document type, or elements deeper than XML_PATH_MAX_BYTES. */
enum status xml_read(const char *bytes, size_t length_bytes, void (*each)(void *ctx, const struct xml_element *element),
                     void *ctx, struct error *err);

#endif
