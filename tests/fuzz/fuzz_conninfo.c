/* libpq's keyword strings. The parts of a server, whatever stands in them, come out of the string that is made of them as they went in, and
 * bring no keyword of their own; a string that is accepted names no host that would have to be looked up. */
#include "io/pg_internal.h"
#include "tests/fuzz/fuzz.h"

static const char *value_of(const struct pg_keywords *k, const char *keyword)
{
    for (uint32_t i = 0; i < k->count; i++)
        if (strcmp(k->keywords[i], keyword) == 0)
            return k->values[i];
    return "";
}

static void as_written(const char *text)
{
    struct error err = ERROR_NONE;
    struct pg_keywords k;
    char state[6];

    pg_connect_judge(text, "", state, &err);
    ASSERT(state[5] == '\0');
    ASSERT(strchr(err.text, '\n') == NULL);
    if (pg_keywords_parse(&k, text, "-c statement_timeout=1", &err) != STATUS_OK) {
        ASSERT(err.status == STATUS_INVALID && k.parsed == NULL);
        return;
    }
    ASSERT(value_of(&k, "user")[0] != '\0' && value_of(&k, "service")[0] == '\0');
    ASSERT(value_of(&k, "hostaddr")[0] != '\0' || value_of(&k, "host")[0] == '/');
    ASSERT(k.keywords[k.count] == NULL);
    pg_keywords_free(&k);
}

static void expect_parts(const struct pg_keywords *k, const struct pg_login *login)
{
    ASSERT(strcmp(value_of(k, "user"), login->user) == 0 && strcmp(value_of(k, "dbname"), login->dbname) == 0);
    ASSERT(strcmp(value_of(k, "password"), login->password) == 0);
    ASSERT(strcmp(value_of(k, "hostaddr"), "127.0.0.1") == 0 && strcmp(value_of(k, "port"), "5432") == 0);
}

static void of_parts(struct fuzz_input *in)
{
    char *user = fuzz_line(in), *dbname = fuzz_line(in), *password = fuzz_line(in);
    const struct pg_login login = {
        .address = "127.0.0.1", .port = 5432, .user = user, .dbname = dbname, .password = password
    };
    char out[PG_CONNINFO_MAX];
    struct error err = ERROR_NONE;
    struct pg_keywords k;

    if (user[0] != '\0' && pg_conninfo_format(out, sizeof out, &login, &err) == STATUS_OK) {
        /* A server's error would quote such a name, and so it is refused. */
        bool holds_a_password = strstr(user, "password=") != NULL || strstr(dbname, "password=") != NULL;

        if (pg_keywords_parse(&k, out, NULL, &err) != (holds_a_password ? STATUS_INVALID : STATUS_OK))
            check_failed(out, __FILE__, __LINE__);
        if (!holds_a_password)
            expect_parts(&k, &login);
        pg_keywords_free(&k);
    }
    free(user);
    free(dbname);
    free(password);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = { data, size };
    char *text = fuzz_text(data, size);

    as_written(text);
    free(text);
    of_parts(&in);
    return 0;
}
