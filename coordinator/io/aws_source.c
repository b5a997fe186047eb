#include "io/aws_source.h"

#include "base/bytes.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/disk_file.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define FILE_MAX_BYTES 65536
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct profiles {
    char credentials[FILE_MAX_BYTES], config[FILE_MAX_BYTES]; /* the two files; "": there is none */
};

void aws_wipe(struct aws_keys *keys)
{
    explicit_bzero(keys, sizeof *keys);
}

const char *aws_variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "";
}

void aws_endpoint(const char *name, const char *usual, char *out, size_t capacity_bytes)
{
    const char *url = aws_variable(name)[0] != '\0' ? aws_variable(name) : usual;
    size_t length = strlen(url);

    while (length > 0 && url[length - 1] == '/')
        length--;
    text_set(out, capacity_bytes, "%.*s", (int)length, url);
}

void aws_variables(const char **out, size_t capacity)
{
    size_t count = 0;

    for (char **variable = environ; variable != NULL && *variable != NULL && count + 1 < capacity; variable++)
        if (strncmp(*variable, "AWS_", 4) == 0)
            out[count++] = *variable;
    out[count] = NULL;
}

/* STATUS_NOT_FOUND: there is no such file. A device reads as empty: /dev/null is the usual way to say "no profiles". */
static enum status read_file(const char *path, char *out, size_t capacity_bytes, struct error *err)
{
    struct stat info;
    size_t length;
    int why = disk_file_load(path, out, capacity_bytes, &length, &info);

    out[why == 0 && length < capacity_bytes ? length : 0] = '\0';
    if (why != 0)
        return error_set(err, why == ENOENT || why == ENOTDIR ? STATUS_NOT_FOUND : STATUS_FAILED, "%s: %s", path,
                         strerror(why));
    if (S_ISDIR(info.st_mode) || length == capacity_bytes)
        return error_set(err, STATUS_INVALID, "%s: cannot be read, or is longer than %zu bytes", path,
                         capacity_bytes - 1);
    return STATUS_OK;
}

enum status aws_read_text(const char *path, char *out, size_t capacity_bytes, struct error *err)
{
    enum status status = read_file(path, out, capacity_bytes, err);

    out[strcspn(out, "\r\n")] = '\0';
    return status;
}

/* Reads one of the two profile files, from the path in the variable `named_by` or else from ~/.aws of coordd's user. */
static enum status read_profiles(const char *named_by, const char *usual, char out[FILE_MAX_BYTES], struct error *err)
{
    char path[512];

    text_set(path, sizeof path, "%s", aws_variable(named_by));
    if (path[0] == '\0') {
        text_set(path, sizeof path, "%s/.aws/%s", aws_variable("HOME"), usual);
        if (access(aws_variable("HOME"), X_OK) != 0) /* the home of the user who started coordd, as after su */
            return STATUS_OK;
    }
    if (read_file(path, out, FILE_MAX_BYTES, err) == STATUS_NOT_FOUND)
        *err = ERROR_NONE;
    return err->status;
}

static bool is_section(const char *line, const char *lead, const char *profile)
{
    char name[200];
    const char *end = strchr(line, ']');
    size_t skip = strspn(line + 1, " \t");

    if (line[0] != '[' || end == NULL)
        return false;
    text_set(name, sizeof name, "%.*s", (int)(end - line - 1 - (long)skip), line + 1 + skip);
    if (strncmp(name, lead, strlen(lead)) != 0)
        return false;
    memmove(name, name + strlen(lead), strlen(name + strlen(lead)) + 1);
    skip = strspn(name, " \t");
    name[skip + strcspn(name + skip, " \t")] = '\0';
    return text_equal(name + skip, profile);
}

/* Copies the value to `out` if the line sets `key`. Like Amazon's tools it takes a key in any case, and a colon for the equals sign. */
static bool line_sets(const char *line, const char *key, char *out, size_t capacity_bytes)
{
    size_t length = strcspn(line, "\r\n"), name = strcspn(line, " \t=:\r\n"), from = name + strspn(line + name, " \t");

    if (name != strlen(key) || strncasecmp(line, key, name) != 0 || (line[from] != '=' && line[from] != ':'))
        return false;
    from += 1 + strspn(line + from + 1, " \t");
    while (length > from && (line[length - 1] == ' ' || line[length - 1] == '\t'))
        length--;
    text_set(out, capacity_bytes, "%.*s", length > from ? (int)(length - from) : 0, line + from);
    return true;
}

/* Copies the value of `key` in the profile's section to `out`. With `key` NULL, only tells whether the section exists. A line that is indented more deeply than
 * the key before it is a nested setting, and is ignored. */
static bool look_up(const char *file, const char *lead, const char *profile, const char *key, char *out,
                    size_t capacity_bytes)
{
    size_t key_indent = SIZE_MAX;
    bool inside = false;

    file += strncmp(file, BYTE_ORDER_MARK, 3) == 0 ? 3 : 0;
    for (const char *line = file; *line != '\0'; line += strcspn(line, "\n"), line += *line != '\0' ? 1 : 0) {
        size_t indent = strspn(line, " \t");

        line += indent;
        if (strchr("#;\r\n", line[0]) != NULL || indent > key_indent)
            continue;
        key_indent = line[0] == '[' ? SIZE_MAX : indent;
        if (line[0] == '[')
            inside = is_section(line, lead, profile);
        if (inside && (key == NULL || line_sets(line, key, out, capacity_bytes)))
            return true;
    }
    return false;
}

/* In the file of credentials a profile is [dr], in the other one [profile dr]; [default] will do in both. */
static bool setting(const struct profiles *p, const char *profile, const char *key, char *out, size_t capacity_bytes)
{
    if (capacity_bytes > 0)
        out[0] = '\0';
    return look_up(p->credentials, "", profile, key, out, capacity_bytes) ||
           look_up(p->config, "profile", profile, key, out, capacity_bytes) ||
           (text_equal(profile, "default") && look_up(p->config, "", profile, key, out, capacity_bytes));
}

static enum status keys_from_environment(struct aws_keys *out, struct error *err)
{
    const char *id = aws_variable("AWS_ACCESS_KEY_ID"), *secret = aws_variable("AWS_SECRET_ACCESS_KEY");

    if (id[0] == '\0' && secret[0] == '\0')
        return STATUS_NOT_FOUND;
    if (id[0] == '\0' || secret[0] == '\0')
        return error_set(err, STATUS_INVALID, "coordd's environment has %s and not %s",
                         id[0] != '\0' ? "AWS_ACCESS_KEY_ID" : "AWS_SECRET_ACCESS_KEY",
                         id[0] != '\0' ? "AWS_SECRET_ACCESS_KEY" : "AWS_ACCESS_KEY_ID");
    if (!text_copy(out->id, sizeof out->id, id) || !text_copy(out->secret, sizeof out->secret, secret) ||
        !text_copy(out->token, sizeof out->token, aws_variable("AWS_SESSION_TOKEN")))
        return error_set(err, STATUS_INVALID, "a key in coordd's environment is longer than any of Amazon's");
    return STATUS_OK;
}

static enum status keys_of_profile(const struct profiles *p, const char *profile, struct aws_keys *out,
                                   struct error *err)
{
    bool id = setting(p, profile, "aws_access_key_id", out->id, sizeof out->id);
    bool secret = setting(p, profile, "aws_secret_access_key", out->secret, sizeof out->secret);

    (void)setting(p, profile, "aws_session_token", out->token, sizeof out->token);
    if (!id && !secret)
        return STATUS_NOT_FOUND;
    if (strlen(out->token) + 1 == sizeof out->token)
        return error_set(err, STATUS_INVALID, "profile %s: aws_session_token is too long", TEXT_SHORT(profile, 60));
    return id && secret ? STATUS_OK
                        : error_set(err, STATUS_INVALID,
                                    "profile %s has only one of aws_access_key_id and aws_secret_access_key",
                                    TEXT_SHORT(profile, 60));
}

static enum status role_of_profile(const struct profiles *p, const char *profile, struct aws_source *out,
                                   struct error *err)
{
    struct aws_role *role = &out->roles[out->role_count];

    if (out->role_count == AWS_ROLES_MAX)
        return error_set(err, STATUS_INVALID, "profile %s: a chain of more than %d roles", TEXT_SHORT(profile, 60),
                         AWS_ROLES_MAX);
    out->role_count++;
    (void)setting(p, profile, "role_arn", role->arn, sizeof role->arn);
    (void)setting(p, profile, "external_id", role->external_id, sizeof role->external_id);
    if (!setting(p, profile, "role_session_name", role->session, sizeof role->session))
        text_set(role->session, sizeof role->session, "coord");
    return STATUS_OK;
}

static enum status from_source_name(const char *profile, const char *name, struct aws_source *out, struct error *err)
{
    if (text_equal(name, "Ec2InstanceMetadata"))
        out->kind = AWS_INSTANCE;
    else if (text_equal(name, "EcsContainer"))
        out->kind = AWS_CONTAINER;
    else if (!text_equal(name, "Environment"))
        return error_set(err, STATUS_INVALID,
                         "profile %s: credential_source is Environment, Ec2InstanceMetadata or EcsContainer, got '%s'",
                         TEXT_SHORT(profile, 60), TEXT_SHORT(name, 60));
    else if (keys_from_environment(&out->keys, err) == STATUS_NOT_FOUND)
        return error_set(err, STATUS_NOT_FOUND, "profile %s wants the keys of coordd's environment, and there are none",
                         TEXT_SHORT(profile, 60));
    return err->status;
}

/* Refuses a profile that needs a person to log in: during a disaster nobody may be there. */
static enum status refuse_people(const struct profiles *p, const char *profile, struct error *err)
{
    static const char *const keys[] = { "sso_session", "sso_start_url", "login_session", "mfa_serial" };
    char value[10];

    for (unsigned i = 0; i < sizeof keys / sizeof keys[0]; i++)
        if (setting(p, profile, keys[i], value, sizeof value))
            return error_set(err, STATUS_INVALID,
                             "profile %s has %s, which needs a person: take a role, credential_process or a key",
                             TEXT_SHORT(profile, 60), keys[i]);
    return STATUS_OK;
}

/* Follows source_profile. NOT_FOUND without an error: the profile says nothing about keys. */
static enum status from_profile(const struct profiles *p, const char *first, struct aws_source *out, struct error *err)
{
    char profile[120], value[120];
    enum status status;

    text_set(profile, sizeof profile, "%s", first);
    while (true) {
        if (refuse_people(p, profile, err) != STATUS_OK)
            return STATUS_INVALID;
        if (!setting(p, profile, "role_arn", value, sizeof value))
            break;
        if (role_of_profile(p, profile, out, err) != STATUS_OK)
            return STATUS_INVALID;
        if (setting(p, profile, "web_identity_token_file", out->token_file, sizeof out->token_file)) {
            out->kind = AWS_WEB_IDENTITY;
            return STATUS_OK;
        }
        if (setting(p, profile, "credential_source", value, sizeof value))
            return from_source_name(profile, value, out, err);
        if (!setting(p, profile, "source_profile", value, sizeof value) || !setting(p, value, NULL, NULL, 0))
            return error_set(err, STATUS_INVALID, "profile %s has a role_arn and no source_profile that exists",
                             TEXT_SHORT(profile, 60));
        if (text_equal(value, profile)) /* its own keys take on the role */
            break;
        text_set(profile, sizeof profile, "%s", value);
    }
    status = keys_of_profile(p, profile, &out->keys, err);
    if (status == STATUS_NOT_FOUND && setting(p, profile, "credential_process", out->process, sizeof out->process)) {
        out->kind = AWS_PROCESS;
        return STATUS_OK;
    }
    if (status == STATUS_NOT_FOUND && out->role_count > 0)
        return error_set(err, STATUS_INVALID, "profile %s has no keys", TEXT_SHORT(profile, 60));
    return status;
}

static enum status from_files(const char *profile, struct aws_source *out, struct error *err)
{
    const char *named = profile[0] != '\0' ? profile : aws_variable("AWS_PROFILE");
    const char *name = named[0] != '\0' ? named : "default";
    struct profiles *p = memory_zeroed(sizeof *p);
    enum status status = STATUS_NOT_FOUND;

    if (read_profiles("AWS_SHARED_CREDENTIALS_FILE", "credentials", p->credentials, err) != STATUS_OK ||
        read_profiles("AWS_CONFIG_FILE", "config", p->config, err) != STATUS_OK) {
        status = err->status;
    } else if (setting(p, name, NULL, NULL, 0)) {
        text_set(out->where, sizeof out->where, "profile %s", name);
        status = from_profile(p, name, out, err);
        if (out->region[0] == '\0')
            (void)setting(p, name, "region", out->region, sizeof out->region);
    }
    /* The profile of AWS_PROFILE may set only a region, and leave the keys to the platform. */
    if (status == STATUS_NOT_FOUND && err->status == STATUS_OK && named[0] != '\0' &&
        (profile[0] != '\0' || !setting(p, name, NULL, NULL, 0)))
        (void)error_set(err, status, "no keys for profile %s in ~/.aws/credentials or ~/.aws/config of coordd's user",
                        TEXT_SHORT(named, 60));
    explicit_bzero(p, sizeof *p);
    free(p);
    return status;
}

static enum status from_platform(struct aws_source *out, struct error *err)
{
    if (aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE")[0] != '\0' && aws_variable("AWS_ROLE_ARN")[0] != '\0') {
        out->kind = AWS_WEB_IDENTITY;
        out->role_count = 1;
        text_set(out->where, sizeof out->where, "web identity");
        text_set(out->token_file, sizeof out->token_file, "%s", aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE"));
        text_set(out->roles[0].arn, sizeof out->roles[0].arn, "%s", aws_variable("AWS_ROLE_ARN"));
        text_set(out->roles[0].session, sizeof out->roles[0].session, "%s",
                 aws_variable("AWS_ROLE_SESSION_NAME")[0] != '\0' ? aws_variable("AWS_ROLE_SESSION_NAME") : "coord");
        return STATUS_OK;
    }
    if (aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")[0] != '\0' ||
        aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")[0] != '\0') {
        out->kind = AWS_CONTAINER;
        text_set(out->where, sizeof out->where, "this container's role");
        return STATUS_OK;
    }
    if (text_equal(aws_variable("AWS_EC2_METADATA_DISABLED"), "true"))
        return error_set(err, STATUS_NOT_FOUND,
                         "neither coordd's environment nor ~/.aws of its user has keys for Amazon's services");
    out->kind = AWS_INSTANCE;
    text_set(out->where, sizeof out->where, "this instance's role");
    return STATUS_OK;
}

enum status aws_source_find(struct aws_source *out, const char *profile, struct error *err)
{
    enum status status = STATUS_NOT_FOUND;

    *out = (struct aws_source){ .kind = AWS_STATIC };
    *err = ERROR_NONE;
    text_set(out->region, sizeof out->region, "%s",
             aws_variable("AWS_REGION")[0] != '\0' ? aws_variable("AWS_REGION") : aws_variable("AWS_DEFAULT_REGION"));
    if (profile[0] == '\0') {
        status = keys_from_environment(&out->keys, err);
        text_set(out->where, sizeof out->where, "the environment");
    }
    if (status == STATUS_NOT_FOUND)
        status = from_files(profile, out, err);
    if (status == STATUS_NOT_FOUND && err->status == STATUS_OK)
        status = from_platform(out, err);
    if (status == STATUS_OK && out->role_count > 0 && out->region[0] == '\0' &&
        aws_variable("AWS_ENDPOINT_URL_STS")[0] == '\0')
        return error_set(err, STATUS_INVALID,
                         "%s: a role is requested in this host's region, so that it outlives the loss of another: set "
                         "AWS_REGION, or region in the profile",
                         TEXT_SHORT(out->where, 60));
    if (out->region[0] == '\0')
        text_set(out->region, sizeof out->region, "us-east-1");
    return status;
}

enum status aws_split(char *text, const char **out, unsigned capacity)
{
    char *to = text, quote = '\0';
    unsigned count = 0;
    bool in_word = false;

    for (const char *from = text; *from != '\0'; from++) {
        if (quote == '\0' && (*from == ' ' || *from == '\t')) {
            if (in_word)
                *to++ = '\0';
            in_word = false;
            continue;
        }
        if (!in_word) {
            if (count + 1 == capacity)
                return STATUS_INVALID;
            out[count++] = to;
            in_word = true;
        }
        if (*from == quote)
            quote = '\0';
        else if (quote == '\0' && (*from == '"' || *from == '\''))
            quote = *from;
        else if (*from == '\\' && quote != '\'' && from[1] != '\0')
            *to++ = *++from;
        else
            *to++ = *from;
    }
    *to = '\0';
    out[count] = NULL;
    return quote == '\0' && count > 0 ? STATUS_OK : STATUS_INVALID;
}
