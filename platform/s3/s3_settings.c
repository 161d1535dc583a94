/*
 * S3 settings and credentials, from the environment and the profile files that Amazon's tools use. No metadata service
 * is asked. Errors name a setting, never its value.
 */
#include "platform/files/user_file.h"
#include "platform/linux/kernel.h"
#include "platform/s3/s3.h"
#include "platform/s3/s3_impl.h"
#include <cjson/cJSON.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define MAX_FILE_BYTES     (4 << 20)
#define PROCESS_MS         120000
#define RENEW_US           INT64_C(300000000) /* before expiry; also the age at which a profile's keys are reread */
#define DEFAULT_PART_BYTES (UINT64_C(64) << 20)

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

/* ---- the profile ---- */

typedef struct profile {
    const char *name;
    pf_buffer pairs; /* key and value, each with its zero; the first of a key counts */
    bool found;
} profile;

static char *trim(char *text)
{
    text += strspn(text, " \t");
    for (size_t length = strlen(text); length > 0 && strchr(" \t\r", text[length - 1]); length--)
        text[length - 1] = '\0';
    return text;
}

static sluice_status parse_profile(profile *own, char *text, bool is_config, sluice_error *err)
{
    bool selected = false;
    size_t group_indent = SIZE_MAX; /* of a line such as "s3 =", whose deeper lines belong to it */
    for (char *rest = NULL, *raw = strtok_r(text, "\n", &rest); raw; raw = strtok_r(NULL, "\n", &rest)) {
        char *line = trim(raw), *equals = strchr(line, '=');
        size_t indent = (size_t)(line - raw);
        if (line[0] == '[') {
            line[strcspn(line, "]")] = '\0';
            char *section = trim(line + 1);
            bool labelled = is_config && strncmp(section, "profile ", 8) == 0;
            selected = strcmp(labelled ? trim(section + 8) : section, own->name) == 0 &&
                       (labelled || !is_config || strcmp(section, "default") == 0);
            own->found |= selected;
            group_indent = SIZE_MAX;
        } else if (selected && equals && !strchr("#;", line[0]) && indent <= group_indent) {
            *equals = '\0';
            const char *value = trim(equals + 1);
            group_indent = *value ? SIZE_MAX : indent;
            if (*value)
                PF_TRY(pf_buffer_append_format(&own->pairs, err, "%s%c%s%c", trim(line), 0, value, 0));
        }
    }
    return SLUICE_OK;
}

static sluice_status read_profile_file(profile *own, const char *path_variable, const char *name, sluice_error *err)
{
    char path[4096];
    if (variable(path_variable))
        (void)snprintf(path, sizeof path, "%s", variable(path_variable));
    else if (variable("HOME"))
        (void)snprintf(path, sizeof path, "%s/.aws/%s", variable("HOME"), name);
    else
        return SLUICE_OK;
    if (access(path, F_OK) != 0)
        return SLUICE_OK;
    pf_buffer text = {0};
    sluice_status status = pf_input_read_all(path, MAX_FILE_BYTES, &text, err);
    if (status == SLUICE_OK)
        status = pf_buffer_append(&text, "", 1, err);
    if (status == SLUICE_OK)
        status = parse_profile(own, (char *)text.data, strcmp(name, "config") == 0, err);
    pf_buffer_free(&text);
    return status;
}

/* The caller frees `pairs`, also after an error. */
static sluice_status read_profile(profile *own, sluice_error *err)
{
    const char *source = variable("AWS_PROFILE") ? "AWS_PROFILE" : "AWS_DEFAULT_PROFILE", *chosen = variable(source);
    *own = (profile){.name = chosen ? chosen : "default"};
    PF_TRY(read_profile_file(own, "AWS_SHARED_CREDENTIALS_FILE", "credentials", err));
    PF_TRY(read_profile_file(own, "AWS_CONFIG_FILE", "config", err));
    if (own->found || !chosen)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "the chosen AWS profile does not exist", "%s: there is no profile %s", source,
                    chosen);
    pf_hint(err, "add it to ~/.aws/config or ~/.aws/credentials, or unset %s", source);
    return SLUICE_USAGE;
}

static const char *profile_value(const profile *own, const char *key)
{
    for (size_t at = 0; at < own->pairs.length;) {
        const char *name = (const char *)own->pairs.data + at, *value = name + strlen(name) + 1;
        if (strcmp(name, key) == 0)
            return value;
        at += strlen(name) + strlen(value) + 2;
    }
    return NULL;
}

/* ---- settings ---- */

static const char *setting(const profile *own, const char *first, const char *second, const char *key)
{
    if (variable(first))
        return variable(first);
    return second && variable(second) ? variable(second) : profile_value(own, key);
}

static bool is_printable(const char *text)
{
    while (*text > ' ' && *text < 127)
        text++;
    return *text == '\0';
}

static sluice_status parse_number(const char *name, const char *text, unsigned long long low, unsigned long long high,
                                  uint64_t *value, sluice_error *err)
{
    if (!text)
        return SLUICE_OK;
    *value = strtoull(text, NULL, 10);
    if (text[strspn(text, "0123456789")] || *value < low || *value > high)
        return pf_fail(err, SLUICE_USAGE, "%s must be an integer from %llu to %llu", name, low, high);
    return SLUICE_OK;
}

static sluice_status set_bucket_url(pf_s3 *s3, const char *endpoint, sluice_error *err)
{
    const char *domain = strncmp(s3->region, "cn-", 3) == 0 ? "amazonaws.com.cn" : "amazonaws.com";
    int made;
    if (endpoint) {
        size_t scheme = strncmp(endpoint, "https://", 8) == 0 ? 8 : strncmp(endpoint, "http://", 7) == 0 ? 7 : 0;
        size_t length = strlen(endpoint);
        if (!scheme || strchr("/:", endpoint[scheme]) || strpbrk(endpoint, "@?#") || !is_printable(endpoint))
            return pf_fail(err, SLUICE_USAGE,
                           "AWS_ENDPOINT_URL must be https://HOST[:PORT] or http://HOST[:PORT], without a password");
        while (endpoint[length - 1] == '/')
            length--;
        made = asprintf(&s3->bucket_url, "%.*s/%s", (int)length, endpoint, s3->bucket);
    } else if (s3->bucket[strspn(s3->bucket, "abcdefghijklmnopqrstuvwxyz0123456789-")]) {
        /* No certificate covers such a name as a subdomain. */
        made = asprintf(&s3->bucket_url, "https://s3.%s.%s/%s", s3->region, domain, s3->bucket);
    } else {
        made = asprintf(&s3->bucket_url, "https://%s.s3.%s.%s", s3->bucket, s3->region, domain);
    }
    return made < 0 ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status apply_settings(pf_s3 *s3, const profile *own, sluice_error *err)
{
    const char *region = setting(own, "AWS_REGION", "AWS_DEFAULT_REGION", "region");
    const char *authorities = setting(own, "AWS_CA_BUNDLE", NULL, "ca_bundle");
    const char *endpoint = setting(own, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "endpoint_url");
    uint64_t tries = 0;
    if (region && (strlen(region) > 63 ||
                   region[strspn(region, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_")] != '\0'))
        return pf_fail(err, SLUICE_USAGE, "AWS_REGION must be a region's name, such as us-east-1");
    /* Ignoring this would send the data to Amazon instead of the user's server. */
    if (!endpoint && profile_value(own, "services"))
        return pf_fail(err, SLUICE_USAGE, "the profile's services section is not supported: set AWS_ENDPOINT_URL");
    s3->region = strdup(region ? region : "us-east-1");
    s3->authorities = authorities ? strdup(authorities) : NULL;
    if (!s3->region || (authorities && !s3->authorities))
        return pf_fail_memory(err);
    s3->part_bytes = DEFAULT_PART_BYTES;
    PF_TRY(parse_number("SLUICE_S3_PART_SIZE", variable("SLUICE_S3_PART_SIZE"), 5 << 20, 2ULL << 30, &s3->part_bytes,
                        err));
    PF_TRY(
        parse_number("AWS_MAX_ATTEMPTS", setting(own, "AWS_MAX_ATTEMPTS", NULL, "max_attempts"), 1, 1000, &tries, err));
    s3->port.max_tries = (unsigned)tries;
    return set_bucket_url(s3, endpoint, err);
}

sluice_status pf_s3_configure(pf_s3 *s3, sluice_error *err)
{
    profile own;
    sluice_status status = read_profile(&own, err);
    if (status == SLUICE_OK)
        status = apply_settings(s3, &own, err);
    pf_buffer_free(&own.pairs);
    return status;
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

/* ---- credentials ---- */

void pf_s3_credentials_free(pf_s3_credentials *credentials)
{
    free(credentials->key_id);
    free(credentials->secret);
    free(credentials->token);
    *credentials = (pf_s3_credentials){0};
}

static sluice_status keep(pf_s3_credentials *credentials, const char *source, const char *key_id, const char *secret,
                          const char *token, sluice_error *err)
{
    token = token && *token ? token : NULL;
    if (!key_id || !secret)
        return pf_fail(err, SLUICE_PERMISSION, "incomplete credentials: %s gives no %s", source,
                       key_id ? "secret access key" : "access key id");
    if (!is_printable(key_id) || (token && !is_printable(token)))
        return pf_fail(err, SLUICE_PERMISSION,
                       "invalid credentials: %s gives a key id or token with a space or control character", source);
    pf_s3_credentials_free(credentials);
    *credentials = (pf_s3_credentials){strdup(key_id), strdup(secret), token ? strdup(token) : NULL, 0};
    if (!credentials->key_id || !credentials->secret || (token && !credentials->token))
        return pf_fail_memory(err);
    credentials->renew_us = pf_wall_us() + RENEW_US;
    return SLUICE_OK;
}

/* Its standard error is discarded: it could hold a secret, and ours may be a log. Returns an errno value. */
static int spawn_shell(const char *command, int output, pid_t *ret_pid)
{
    char shell[] = "/bin/sh", flag[] = "-c";
    char *arguments[] = {shell, flag, strdup(command), NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    (void)sigemptyset(&none);
    (void)posix_spawn_file_actions_init(&actions); /* these two cannot fail on Linux */
    (void)posix_spawnattr_init(&attributes);
    int problem = ENOMEM;
    if (arguments[2] && !posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO) &&
        !posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0) &&
        !posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0) &&
        !posix_spawnattr_setsigmask(&attributes, &none) &&
        !posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK))
        problem = posix_spawn(ret_pid, shell, &actions, &attributes, arguments, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    free(arguments[2]);
    return problem;
}

static sluice_status read_output(int descriptor, pf_buffer *output, sluice_error *err)
{
    pf_deadline deadline = pf_deadline_in_ms(PROCESS_MS);
    while (!pf_deadline_passed(deadline) && output->length < MAX_FILE_BYTES) {
        struct pollfd wanted = {.fd = descriptor, .events = POLLIN};
        char bytes[4096];
        if (poll(&wanted, 1, 1000) <= 0)
            continue;
        ssize_t got = read(descriptor, bytes, sizeof bytes);
        if (got == 0)
            return SLUICE_OK;
        if (got < 0 && errno != EINTR)
            return pf_fail_errno(err, errno, "reading from credential_process");
        PF_TRY(pf_buffer_append(output, bytes, got < 0 ? 0 : (size_t)got, err));
    }
    return pf_fail(err, SLUICE_PERMISSION, "credential_process did not finish within %d s and %d MiB of output",
                   PROCESS_MS / 1000, MAX_FILE_BYTES >> 20);
}

static sluice_status run_process(const char *command, pf_buffer *output, sluice_error *err)
{
    int ends[2], wait_status = 0;
    pid_t pid = 0;
    pf_standard_occupy();
    if (pipe2(ends, O_CLOEXEC) != 0)
        return pf_fail_errno(err, errno, "starting credential_process");
    int problem = spawn_shell(command, ends[1], &pid);
    (void)close(ends[1]);
    sluice_status status =
        problem ? pf_fail_errno(err, problem, "starting credential_process") : read_output(ends[0], output, err);
    (void)close(ends[0]);
    if (problem)
        return status;
    if (status != SLUICE_OK)
        (void)kill(pid, SIGKILL);
    while (waitpid(pid, &wait_status, 0) < 0 && errno == EINTR) /* if the program reaped it, the output decides */
        continue;
    if (status == SLUICE_OK && wait_status != 0) {
        status = pf_fail(err, SLUICE_PERMISSION, "the profile's credential_process failed");
        pf_hint(err, "run that command in a shell to see why");
    }
    return status;
}

static const char *member(const cJSON *document, const char *name)
{
    return cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(document, name));
}

static sluice_status ask_process(pf_s3_credentials *credentials, const char *command, sluice_error *err)
{
    pf_buffer output = {0};
    cJSON *document = NULL;
    sluice_status status;
    PF_GOTO(status, done, run_process(command, &output, err));
    document = cJSON_ParseWithLength((const char *)output.data, output.length);
    const cJSON *version = cJSON_GetObjectItemCaseSensitive(document, "Version");
    const char *expiration = member(document, "Expiration");
    int64_t expires_us = INT64_MAX, now_us = pf_wall_us();
    if (!version || version->valueint != 1 || (expiration && !pf_s3_parse_time(expiration, &expires_us))) {
        status = pf_fail(err, SLUICE_PERMISSION,
                         "credential_process must print JSON with \"Version\": 1, and any Expiration in RFC 3339");
        goto done;
    }
    PF_GOTO(status, done,
            keep(credentials, "credential_process", member(document, "AccessKeyId"),
                 member(document, "SecretAccessKey"), member(document, "SessionToken"), err));
    int64_t half_life_us = (expires_us - now_us) / 2;
    credentials->renew_us = expires_us - (half_life_us < RENEW_US ? half_life_us : RENEW_US);
done:
    cJSON_Delete(document);
    pf_buffer_free(&output);
    return status;
}

/* What credential_process gave before this process was confined. */
static struct {
    bool taken;
    sluice_error failure;
    pf_s3_credentials credentials;
} retained;

static sluice_status use_retained(pf_s3_credentials *credentials, sluice_error *err)
{
    const pf_s3_credentials *from = &retained.credentials;
    if (retained.failure.code == SLUICE_OK)
        return keep(credentials, "credential_process", from->key_id, from->secret, from->token, err);
    if (err)
        *err = retained.failure;
    return retained.failure.code;
}

static sluice_status ask_profile(pf_s3_credentials *credentials, const profile *own, sluice_error *err)
{
    if (profile_value(own, "role_arn") || profile_value(own, "sso_session") || profile_value(own, "sso_start_url")) {
        pf_fail(err, SLUICE_PERMISSION, "credentials from a role or single sign-on are not supported");
        pf_hint(err, "use another profile, with: credential_process = aws configure export-credentials --profile NAME");
        return SLUICE_PERMISSION;
    }
    if (profile_value(own, "aws_access_key_id"))
        return keep(credentials, "the profile", profile_value(own, "aws_access_key_id"),
                    profile_value(own, "aws_secret_access_key"), profile_value(own, "aws_session_token"), err);
    if (profile_value(own, "credential_process"))
        return retained.taken ? use_retained(credentials, err)
                              : ask_process(credentials, profile_value(own, "credential_process"), err);
    pf_fail(err, SLUICE_PERMISSION, "no credentials for the object store");
    pf_hint(err, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE");
    return SLUICE_PERMISSION;
}

static bool has_keys_in_environment(void)
{
    return variable("AWS_ACCESS_KEY_ID") || variable("AWS_SECRET_ACCESS_KEY");
}

int64_t pf_s3_retain_credentials(void)
{
    profile own;
    if (has_keys_in_environment())
        return INT64_MAX;
    bool runs_process = read_profile(&own, NULL) == SLUICE_OK && !profile_value(&own, "aws_access_key_id") &&
                        profile_value(&own, "credential_process");
    sluice_status status = runs_process ? ask_profile(&retained.credentials, &own, &retained.failure) : SLUICE_OK;
    retained.taken = runs_process;
    pf_buffer_free(&own.pairs);
    return !runs_process ? INT64_MAX : status == SLUICE_OK ? retained.credentials.renew_us : 0;
}

sluice_status pf_s3_credentials_renew(pf_s3_credentials *credentials, sluice_error *err)
{
    if (pf_wall_us() < credentials->renew_us)
        return SLUICE_OK;
    if (has_keys_in_environment())
        return keep(credentials, "the environment", variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                    variable("AWS_SESSION_TOKEN"), err);
    profile own;
    sluice_status status = read_profile(&own, err);
    if (status == SLUICE_OK)
        status = ask_profile(credentials, &own, err);
    pf_buffer_free(&own.pairs);
    return status;
}
