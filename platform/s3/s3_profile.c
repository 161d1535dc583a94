/*
 * The variables and profile files that Amazon's tools use, read as botocore reads them. Syntax that botocore
 * rejects or garbles is accepted: the first of a repeated key counts, and a key may be indented too far.
 */
#include "platform/files/decode.h"
#include "platform/files/user_file.h"
#include "platform/s3/s3_credentials.h"
#include "platform/test_clock.h"
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* Set only in a host's runner, before it has threads. */
static struct {
    bool is_set;
    pf_s3_profile profile;
    sluice_error failure;
} frozen;

const char *pf_s3_variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

static size_t pair_length(const char *key)
{
    return strlen(key) + strlen(key + strlen(key) + 1) + 2;
}

static void erase_from(pf_buffer *secrets, size_t start)
{
    if (start < secrets->length)
        explicit_bzero(secrets->data + start, secrets->length - start);
    secrets->length = start;
}

/* Among the first `length` bytes. The value may be empty. */
static const char *find_value(const pf_buffer *pairs, size_t length, const char *key)
{
    for (size_t at = 0; at < length;) {
        const char *name = (const char *)pairs->data + at;
        if (strcmp(name, key) == 0)
            return name + strlen(name) + 1;
        at += pair_length(name);
    }
    return NULL;
}

/* ---- the files ---- */

/* Replaces $NAME and ${NAME} if the variable is set. False if the result is too long. */
static bool expand_variables(const char *text, char ret_path[PATH_MAX])
{
    size_t used = 0;

    while (*text && used < PATH_MAX) {
        size_t braces = text[1] == '{', length = braces ? strcspn(text + 2, "}") : strspn(text + 1, WORD);
        char name[256];
        (void)snprintf(name, sizeof name, "%.*s", (int)length, text + 1 + braces);
        const char *value = *text == '$' && (!braces || text[2 + length]) ? getenv(name) : NULL;
        used += (size_t)snprintf(ret_path + used, PATH_MAX - used, "%.*s", value ? PATH_MAX : 1, value ? value : text);
        text += value ? 1 + length + 2 * braces : 1;
    }
    return used < PATH_MAX;
}

static bool is_file(const char *directory, const char *rest, char ret_path[PATH_MAX])
{
    struct stat file;
    return snprintf(ret_path, PATH_MAX, "%s%s", directory, rest) < PATH_MAX && stat(ret_path, &file) == 0 &&
           !S_ISDIR(file.st_mode);
}

bool pf_s3_find_file(const char *given, char ret_path[PATH_MAX])
{
    char path[PATH_MAX] = "", user[256], strings[4096];
    struct passwd entry, *found = NULL;

    if (!expand_variables(given, path))
        return false;
    size_t length = path[0] == '~' ? strcspn(path, "/") : 0;
    const char *home = length == 0 ? "" : length == 1 ? getenv("HOME") : NULL;
    if (!home) {
        (void)snprintf(user, sizeof user, "%.*s", (int)length - 1, path + 1);
        (void)(user[0] ? getpwnam_r(user, &entry, strings, sizeof strings, &found)
                       : getpwuid_r(getuid(), &entry, strings, sizeof strings, &found));
        home = found ? found->pw_dir : NULL;
    }
    /* A name may contain a literal "$". */
    return (home && is_file(home, path + length, ret_path)) || (given[0] != '~' && is_file("", given, ret_path));
}

typedef struct section {
    const char *label; /* "profile" or "services" before the name; NULL in the credentials file */
    const char *name;
    const char *key_prefix;
    bool found, has_defaults; /* the file has this section; it has [DEFAULT] */
} section;

static char *trim(char *text)
{
    text += strspn(text, " \t");
    for (size_t length = strlen(text); length > 0 && strchr(" \t", text[length - 1]); length--)
        text[length - 1] = '\0';
    return text;
}

static bool is_heading_of(char *name, const section *wanted)
{
    size_t length = wanted->label ? strlen(wanted->label) : 0;

    if (!wanted->label || (strcmp(name, "default") == 0 && !wanted->key_prefix[0]))
        return strcmp(name, wanted->name) == 0;
    if (strncmp(name, wanted->label, length) != 0 || (name[length] != ' ' && name[length] != '\t'))
        return false;
    name = trim(name + length);
    length = strlen(name);
    if (length >= 2 && strchr("\"'", name[0]) && name[length - 1] == name[0]) {
        name[length - 1] = '\0';
        name++;
    }
    return strcmp(name, wanted->name) == 0;
}

/* The position in a section. */
typedef struct cursor {
    size_t start;  /* of its pairs */
    char key[128]; /* the last one outside a group, with the section's prefix */
    size_t indent; /* of that key */
    bool is_group; /* it has no value, as "s3 =", and deeper lines belong to it */
} cursor;

static sluice_status parse_setting(char *line, size_t indent, const char *prefix, cursor *last, pf_buffer *pairs,
                                   sluice_error *err)
{
    char *delimiter = strpbrk(line, "=:");

    if (indent > last->indent && !last->is_group && strcmp(last->key, "credential_process") == 0 &&
        delimiter != line + strspn(line, WORD " \t")) { /* the command continues */
        pairs->length--;
        return pf_buffer_append_format(pairs, err, " %s%c", line, 0);
    }
    if (!delimiter)
        return SLUICE_OK;
    *delimiter = '\0';
    const char *key = trim(line), *value = trim(delimiter + 1);
    for (char *at = line; *at; at++)
        *at = (char)(*at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a' : *at);
    if (indent > last->indent && last->is_group) /* an earlier section's group hides all of this one */
        return find_value(pairs, last->start, last->key)
                   ? SLUICE_OK
                   : pf_buffer_append_format(pairs, err, "%s.%s%c%s%c", last->key, key, 0, value, 0);
    *last = (cursor){.start = last->start, .indent = indent, .is_group = !*value};
    (void)snprintf(last->key, sizeof last->key, "%s%s", prefix, key);
    return pf_buffer_append_format(pairs, err, "%s%c%s%c", last->key, 0, value, 0);
}

static sluice_status parse_section(char *text, section *wanted, pf_buffer *pairs, sluice_error *err)
{
    cursor last = {.start = pairs->length};
    const char *spelling = "";
    bool selected = false;

    text += pf_utf8_mark_length(text, strlen(text));
    for (char *rest = NULL, *raw = strtok_r(text, "\r\n", &rest); raw; raw = strtok_r(NULL, "\r\n", &rest)) {
        char *line = trim(raw);
        if (line[0] == '[') {
            line[strcspn(line, "]")] = '\0';
            line = trim(line + 1);
            last = (cursor){.start = last.start};
            selected = is_heading_of(line, wanted);
            wanted->found |= selected;
            wanted->has_defaults |= strcmp(line, "DEFAULT") == 0;
            if (selected && strcmp(line, spelling) != 0) { /* [profile default] replaces an earlier [default] */
                erase_from(pairs, last.start);
                spelling = line;
            }
        } else if (selected && !strchr("#;", line[0])) {
            PF_TRY(parse_setting(line, (size_t)(line - raw), wanted->key_prefix, &last, pairs, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status parse_file(const char *path, section *wanted, pf_buffer *pairs, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = pf_input_read_text(path, PF_S3_FILE_MAX, &text, err);
    if (status != SLUICE_OK)
        status = pf_fail_private(err, SLUICE_PERMISSION, "a file of credentials or AWS settings cannot be read", "%s",
                                 err ? err->text : "");
    if (status == SLUICE_OK)
        status = pf_buffer_append(&text, "", 1, err);
    if (status == SLUICE_OK)
        status = parse_section((char *)text.data, wanted, pairs, err);
    erase_from(&text, 0); /* it has other profiles' keys */
    pf_buffer_free(&text);
    return status;
}

static sluice_status read_section(section *wanted, pf_buffer *pairs, sluice_error *err)
{
    const char *given = pf_s3_variable(wanted->label ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
    section defaults = {.name = "DEFAULT", .key_prefix = wanted->key_prefix};
    char path[PATH_MAX];

    if (!pf_s3_find_file(given ? given : wanted->label ? "~/.aws/config" : "~/.aws/credentials", path))
        return SLUICE_OK;
    PF_TRY(parse_file(path, wanted, pairs, err));
    return wanted->found && wanted->has_defaults ? parse_file(path, &defaults, pairs, err) : SLUICE_OK;
}

/* No variable overrides the endpoint of an assigned profile. */
static bool ignores_endpoints(const pf_s3_profile *profile)
{
    const char *key = "ignore_configured_endpoint_urls";
    bool has_own =
        profile->assigned && (pf_s3_profile_value(profile, "endpoint_url") || pf_s3_profile_value(profile, "services"));
    return pf_s3_is_true(has_own ? pf_s3_profile_value(profile, key)
                                 : pf_s3_setting(profile, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", NULL, key));
}

/* Ignoring a missing section would send the data to Amazon instead of the user's server. */
static sluice_status read_services(pf_s3_profile *profile, sluice_error *err)
{
    char name[256];
    section services = {.label = "services", .name = name, .key_prefix = "services."};

    if (!pf_s3_profile_value(profile, "services") || ignores_endpoints(profile))
        return SLUICE_OK;
    (void)snprintf(name, sizeof name, "%s", pf_s3_profile_value(profile, "services"));
    PF_TRY(read_section(&services, &profile->pairs, err));
    return services.found || (!profile->assigned && pf_s3_endpoint(&(pf_s3_profile){0}, "AWS_ENDPOINT_URL_S3", ""))
               ? SLUICE_OK
               : pf_fail(err, SLUICE_USAGE, "the AWS profile names a services section that does not exist");
}

sluice_status pf_s3_profile_read(const char *assigned, pf_s3_profile *ret_profile, sluice_error *err)
{
    *ret_profile = (pf_s3_profile){.assigned = frozen.is_set ? frozen.profile.assigned : assigned != NULL};
    if (frozen.is_set && frozen.failure.code != SLUICE_OK && err)
        *err = frozen.failure;
    if (frozen.is_set)
        return frozen.failure.code != SLUICE_OK
                   ? frozen.failure.code
                   : pf_buffer_append(&ret_profile->pairs, frozen.profile.pairs.data, frozen.profile.pairs.length, err);

    const char *source = assigned                        ? "aws_profile"
                         : pf_s3_variable("AWS_PROFILE") ? "AWS_PROFILE"
                                                         : "AWS_DEFAULT_PROFILE";
    const char *chosen = assigned ? assigned : pf_s3_variable(source);
    section credentials = {.name = chosen ? chosen : "default", .key_prefix = ""};
    section config = {.label = "profile", .name = credentials.name, .key_prefix = ""};
    PF_TRY(read_section(&credentials, &ret_profile->pairs, err));
    ret_profile->config_start = ret_profile->pairs.length;
    PF_TRY(read_section(&config, &ret_profile->pairs, err));
    if (credentials.found || config.found || !chosen)
        return read_services(ret_profile, err);
    pf_fail_private(err, SLUICE_USAGE, "the chosen AWS profile does not exist", "%s: there is no profile %s", source,
                    chosen);
    pf_hint(err, "add it to ~/.aws/config or ~/.aws/credentials, or unset %s", source);
    return SLUICE_USAGE;
}

void pf_s3_profile_freeze(const char *assigned, const char *const *kept)
{
    pf_buffer *pairs = &frozen.profile.pairs;
    size_t used = 0;

    (void)pf_s3_profile_read(assigned, &frozen.profile, &frozen.failure); /* each later read reports it */
    frozen.is_set = true;
    for (size_t at = 0, length; at < pairs->length; at += length) {
        const char *key = (const char *)pairs->data + at, *const *prefix = kept;
        length = pair_length(key);
        while (*prefix && strncmp(key, *prefix, strlen(*prefix)) != 0)
            prefix++;
        if (*prefix) {
            memmove(pairs->data + used, key, length);
            used += length;
        }
    }
    erase_from(pairs, used);
}

/* ---- values ---- */

const char *pf_s3_profile_value(const pf_s3_profile *profile, const char *key)
{
    const char *value = find_value(&profile->pairs, profile->pairs.length, key);
    return value && *value ? value : NULL;
}

const char *pf_s3_profile_credential(const pf_s3_profile *profile, const char *key)
{
    pf_s3_profile file = {.pairs = {.data = profile->pairs.data, .length = profile->config_start}};

    if (file.pairs.data && !pf_s3_profile_value(&file, "aws_access_key_id")) {
        file.pairs.data += profile->config_start;
        file.pairs.length = profile->pairs.length - profile->config_start;
    }
    return pf_s3_profile_value(&file, key);
}

const char *pf_s3_setting(const pf_s3_profile *profile, const char *first, const char *second, const char *key)
{
    const char *stored = pf_s3_profile_value(profile, key), *given = pf_s3_variable(first);

    if (!given && second)
        given = pf_s3_variable(second);
    return given && !(profile->assigned && stored) ? given : stored;
}

const char *pf_s3_endpoint(const pf_s3_profile *profile, const char *variable, const char *services_key)
{
    if (ignores_endpoints(profile))
        return NULL;
    return pf_s3_setting(profile, variable, "AWS_ENDPOINT_URL",
                         pf_s3_profile_value(profile, services_key) ? services_key : "endpoint_url");
}

bool pf_s3_is_true(const char *text)
{
    return text && strcasecmp(text, "true") == 0;
}

bool pf_s3_is_printable(const char *text)
{
    while (*text > ' ' && *text < 127)
        text++;
    return *text == '\0';
}

bool pf_s3_is_region(const char *text)
{
    size_t length = strspn(text, WORD "-");
    return length > 0 && length < 64 && text[length] == '\0';
}

bool pf_s3_is_url(const char *text)
{
    size_t scheme = strncmp(text, "https://", 8) == 0 ? 8 : strncmp(text, "http://", 7) == 0 ? 7 : 0;
    const char *host = text + scheme;
    return scheme && !strchr("/:", *host) && strcspn(host, "@?#\\") >= strcspn(host, "/") && pf_s3_is_printable(text);
}

bool pf_s3_parse_time(const char *text, int64_t *ret_us)
{
    struct tm date = {0}, zone = {0};
    int64_t fraction = 0;
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &date);
    if (rest && *rest == '.')
        for (int64_t unit = 100000; *++rest >= '0' && *rest <= '9'; unit /= 10)
            fraction += (*rest - '0') * unit;
    rest = rest ? strptime(rest, "%z", &zone) : NULL;
    *ret_us = pf_test_clock_from_real(((int64_t)timegm(&date) - zone.tm_gmtoff) * 1000000 + fraction);
    return rest && *rest == '\0';
}
