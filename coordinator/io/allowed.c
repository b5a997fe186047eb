#include "io/allowed.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "base/text.h"

const struct allowed_program *allowed_program(const struct allowed *a, const char *name, struct allowed_lack *lack)
{
    for (uint32_t i = 0; i < a->program_count; i++)
        if (text_equal(a->programs[i].name, name))
            return &a->programs[i];
    text_set(lack->what, sizeof lack->what, "this host lists no program %s", name);
    text_set(lack->fix, sizeof lack->fix,
             "add - { name: %s, run: [ \"/PATH\" ] } under programs: in %s, and restart coordd", name, a->file);
    return NULL;
}

const void *allowed_item(const struct allowed *a, const struct record *record, const char *name)
{
    for (const struct allowed_list *list = a->lists; list < a->lists + ALLOWED_LISTS_MAX; list++)
        for (uint32_t i = 0; list->record == record && i < list->count; i++)
            if (text_equal(list->items[i], name))
                return list->items[i];
    return NULL;
}

static bool sent_to(const struct allowed_secret *secret, const char *host)
{
    for (uint32_t i = 0; i < secret->host_count; i++)
        if (text_equal(secret->hosts[i], host))
            return true;
    return false;
}

static const struct allowed_secret *secret_named(const struct allowed *a, const char *name)
{
    for (uint32_t i = 0; i < a->secret_count; i++)
        if (text_equal(a->secrets[i].name, name))
            return &a->secrets[i];
    return NULL;
}

const char *allowed_secret(const struct allowed *a, const char *name, const char *host, struct allowed_lack *lack)
{
    const struct allowed_secret *secret = secret_named(a, name);

    if (secret != NULL && (host == NULL || sent_to(secret, host)))
        return secret->from;
    if (secret != NULL) {
        text_set(lack->what, sizeof lack->what, "this host does not send secret %s to %s", name, host);
        text_set(lack->fix, sizeof lack->fix,
                 "if that is a server of yours, add \"%s\" to `for` of that secret in %s, and restart coordd", host,
                 a->file);
    } else if (strlen(name) >= NAME_MAX_BYTES) { /* an action has joined it from two names */
        text_set(lack->what, sizeof lack->what, "no host can list the secret %s", name);
        text_set(lack->fix, sizeof lack->fix, "a name has at most %d characters: shorten the step's `login`",
                 NAME_MAX_BYTES - 1);
    } else {
        text_set(lack->what, sizeof lack->what, "this host lists no secret %s", name);
        text_set(lack->fix, sizeof lack->fix,
                 "add - { name: %s, from: \"file:/PATH\"%s%s%s } under secrets: in %s, and restart coordd", name,
                 host != NULL ? ", for: [ \"" : "", host != NULL ? host : "", host != NULL ? "\" ]" : "", a->file);
    }
    return NULL;
}
