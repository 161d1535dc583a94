/*
 * The variables and profile files that Amazon's tools use, read as botocore reads them.
 */
#include "platform/files/user_file.h"
#include "platform/s3/s3_credentials.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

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

/* ---- the files ---- */

typedef struct section {
    const char *label; /* "profile" or "services" before the name; NULL in the credentials file */
    const char *name;
    const char *key_prefix;
    bool found;
} section;

static char *trim(char *text)
{
    text += strspn(text, " \t");
    for (size_t length = strlen(text); length > 0 && strchr(" \t\r", text[length - 1]); length--)
        text[length - 1] = '\0';
    return text;
}

static bool is_heading_of(char *line, const section *wanted)
{
    line[strcspn(line, "]")] = '\0';
    char *name = trim(line + 1);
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

static sluice_status parse_section(char *text, section *wanted, pf_buffer *pairs, sluice_error *err)
{
    bool selected = false;
    const char *group = NULL; /* a key without a value, such as "s3 =", to which deeper lines belong */
    size_t group_indent = 0;

    for (char *rest = NULL, *raw = strtok_r(text, "\n", &rest); raw; raw = strtok_r(NULL, "\n", &rest)) {
        char *line = trim(raw), *delimiter = strpbrk(line, "=:");
        size_t indent = (size_t)(line - raw);
        if (line[0] == '[') {
            selected = is_heading_of(line, wanted);
            wanted->found |= selected;
            group = NULL;
        } else if (selected && delimiter && !strchr("#;", line[0])) {
            *delimiter = '\0';
            const char *key = trim(line), *value = trim(delimiter + 1);
            for (char *at = line; *at; at++)
                *at = (char)(*at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a' : *at);
            group = indent > group_indent ? group : NULL;
            if (*value) {
                PF_TRY(pf_buffer_append_format(pairs, err, "%s%s%s%s%c%s%c", wanted->key_prefix, group ? group : "",
                                               group ? "." : "", key, 0, value, 0));
            } else if (!group) {
                group = key;
                group_indent = indent;
            }
        }
    }
    return SLUICE_OK;
}

static sluice_status read_section(section *wanted, pf_buffer *pairs, sluice_error *err)
{
    const char *given = pf_s3_variable(wanted->label ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
    const char *home = pf_s3_variable("HOME");
    char path[4096];

    if (given)
        (void)snprintf(path, sizeof path, "%s", given);
    else if (home)
        (void)snprintf(path, sizeof path, "%s/.aws/%s", home, wanted->label ? "config" : "credentials");
    if ((!given && !home) || access(path, F_OK) != 0)
        return SLUICE_OK;
    pf_buffer text = {0};
    sluice_status status = pf_input_read_all(path, PF_S3_FILE_MAX, &text, err);
    if (status != SLUICE_OK)
        status = pf_fail_private(err, SLUICE_PERMISSION, "a file of credentials or AWS settings cannot be read", "%s",
                                 err ? err->text : "");
    if (status == SLUICE_OK)
        status = pf_buffer_append(&text, "", 1, err);
    if (status == SLUICE_OK)
        status = parse_section((char *)text.data, wanted, pairs, err);
    if (text.data)
        explicit_bzero(text.data, text.length); /* it has other profiles' keys */
    pf_buffer_free(&text);
    return status;
}

/* Ignoring a missing section would send the data to Amazon instead of the user's server. */
static sluice_status read_services(pf_s3_profile *profile, sluice_error *err)
{
    char name[256];
    section services = {.label = "services", .name = name, .key_prefix = "services."};

    if (!pf_s3_profile_value(profile, "services"))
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
    section wanted = {.name = chosen ? chosen : "default", .key_prefix = ""};
    PF_TRY(read_section(&wanted, &ret_profile->pairs, err));
    wanted.label = "profile";
    PF_TRY(read_section(&wanted, &ret_profile->pairs, err));
    if (wanted.found || !chosen)
        return read_services(ret_profile, err);
    pf_fail_private(err, SLUICE_USAGE, "the chosen AWS profile does not exist", "%s: there is no profile %s", source,
                    chosen);
    pf_hint(err, "add it to ~/.aws/config or ~/.aws/credentials, or unset %s", source);
    return SLUICE_USAGE;
}

static size_t pair_length(const char *key)
{
    return strlen(key) + strlen(key + strlen(key) + 1) + 2;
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
    if (used < pairs->length)
        explicit_bzero(pairs->data + used, pairs->length - used);
    pairs->length = used;
}

/* ---- values ---- */

const char *pf_s3_profile_value(const pf_s3_profile *profile, const char *key)
{
    for (size_t at = 0; at < profile->pairs.length;) {
        const char *name = (const char *)profile->pairs.data + at;
        if (strcmp(name, key) == 0)
            return name + strlen(name) + 1;
        at += pair_length(name);
    }
    return NULL;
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
    return pf_s3_setting(profile, variable, "AWS_ENDPOINT_URL",
                         pf_s3_profile_value(profile, services_key) ? services_key : "endpoint_url");
}

const char *pf_s3_region(const pf_s3_profile *profile)
{
    const char *region = pf_s3_setting(profile, "AWS_REGION", "AWS_DEFAULT_REGION", "region");
    return region ? region : "us-east-1";
}

const char *pf_s3_domain(const char *region)
{
    static const struct {
        const char *prefix, *domain;
    } partitions[] = {{"cn-", "amazonaws.com.cn"},   {"eusc-", "amazonaws.eu"},      {"us-iso-", "c2s.ic.gov"},
                      {"us-isob-", "sc2s.sgov.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}, {"us-isof-", "csp.hci.ic.gov"}};

    for (size_t i = 0; i < sizeof partitions / sizeof *partitions; i++)
        if (strncmp(region, partitions[i].prefix, strlen(partitions[i].prefix)) == 0)
            return partitions[i].domain;
    return "amazonaws.com";
}

bool pf_s3_is_printable(const char *text)
{
    while (*text > ' ' && *text < 127)
        text++;
    return *text == '\0';
}

bool pf_s3_is_region(const char *text)
{
    size_t length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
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
    *ret_us = ((int64_t)timegm(&date) - zone.tm_gmtoff) * 1000000 + fraction;
    return rest && *rest == '\0';
}
