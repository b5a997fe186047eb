#include "io/address_book.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"

#define LINE_BYTES (ADDRESS_BOOK_NAME_MAX + RESOLVE_ADDRESSES_MAX * ADDRESS_TEXT_MAX + 1)

void address_book_open(struct address_book *book, uv_loop_t *loop, const char *path)
{
    book->file = (struct kept_text){
        .loop = loop,
        .text = book->text,
        .event = "addresses_not_kept",
        .fix = "look at the disk of data_dir: without this file, a node that starts needs its resolvers"
    };
    text_set(book->file.path, sizeof book->file.path, "%s", path);
    (void)kept_text_load(&book->file, sizeof book->text); /* what is lost will be resolved again */
}

/* Where the name's line begins; at the NUL if it has none. */
static size_t line_of(const struct address_book *book, const char *name)
{
    const char *line = book->text;
    size_t length = strlen(name);

    while (*line != '\0' && (strncmp(line, name, length) != 0 || line[length] != ' '))
        line = strchr(line, '\n') + 1;
    return (size_t)(line - book->text);
}

bool address_book_get(const struct address_book *book, const char *name, struct resolve_result *out)
{
    const char *at = book->text + line_of(book, name);

    *out = (struct resolve_result){ .address_count = 0 };
    for (at += strcspn(at, " "); *at == ' ' && out->address_count < RESOLVE_ADDRESSES_MAX;) {
        char address[ADDRESS_TEXT_MAX];
        size_t length = strcspn(++at, " \n");

        text_set(address, sizeof address, "%.*s", (int)length, at);
        if (address_parse(address, 0, &out->addresses[out->address_count]))
            out->address_count++;
        at += length;
    }
    return out->address_count > 0;
}

/* --- writing --- */

static void remove_line(char *line)
{
    const char *next = *line != '\0' ? strchr(line, '\n') + 1 : line;

    memmove(line, next, strlen(next) + 1);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* If `first` is none of the result's addresses, the result's own first one is taken: c-ares puts those without a route last. */
static void put(struct address_book *book, const char *name, const struct resolve_result *result,
                const struct sockaddr_storage *first)
{
    char leader[ADDRESS_TEXT_MAX], rest[LINE_BYTES] = "";
    char addresses[RESOLVE_ADDRESSES_MAX][ADDRESS_TEXT_MAX], line[LINE_BYTES];
    char *old = book->text + line_of(book, name);
    bool changed;

    if (strpbrk(name, " \n") != NULL)
        return; /* DNS allows such a name; no host has one */
    for (size_t i = 0; i < result->address_count; i++)
        (void)address_text(&result->addresses[i], false, addresses[i], ADDRESS_TEXT_MAX);
    qsort(addresses, result->address_count, ADDRESS_TEXT_MAX, by_text);
    (void)address_text(first, false, leader, sizeof leader);
    if (bsearch(leader, addresses, result->address_count, ADDRESS_TEXT_MAX, by_text) == NULL)
        (void)address_text(result->addresses, false, leader, sizeof leader);
    text_set(line, sizeof line, "%s", name);
    for (size_t i = 0; i < result->address_count; i++)
        text_add(text_equal(addresses[i], leader) ? line : rest, LINE_BYTES, " %s", addresses[i]);
    text_add(line, sizeof line, "%s\n", rest);
    changed = strncmp(old, line, strlen(line)) != 0;
    if (changed) {
        remove_line(old);
        while (strlen(book->text) + strlen(line) >= sizeof book->text)
            remove_line(book->text);
        text_add(book->text, sizeof book->text, "%s", line);
    }
    kept_text_save(&book->file, changed);
}

void address_book_put(struct address_book *book, const char *name, const struct resolve_result *result)
{
    struct resolve_result known;

    put(book, name, result, address_book_get(book, name, &known) ? known.addresses : result->addresses);
}

void address_book_prefer(struct address_book *book, const char *name, const struct sockaddr_storage *address)
{
    struct resolve_result known;

    if (address_book_get(book, name, &known))
        put(book, name, &known, address);
}
