/*
 * Choosing a source of credentials, in the order of Amazon's tools, and renewing them. Unlike those tools, it never
 * falls back on instance metadata, and keys in the config file outrank a credential_process.
 *
 * The process remembers the last keys that cost a command or a request, for its other handles and for the workers that
 * it forks. A handle renews its keys before each request that finds them due, so a forked worker does so by itself.
 */
#include "platform/s3/s3_credentials.h"
#include "platform/clock.h"
#include "platform/digest.h"
#include "platform/reason.h"
#include "platform/s3/store_failure.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define RENEW_US INT64_C(300000000) /* before expiry; also the age at which stored keys are read again */
#define RETRY_US INT64_C(30000000)  /* after a failed renewal */

static uint64_t mix(uint64_t hash, const void *bytes, size_t length)
{
    const uint64_t both[] = {hash, pf_xxh64_of(length ? bytes : "", length)};
    return pf_xxh64_of(both, sizeof both);
}

static bool copy_text(char *to, size_t size, const char *text, uint64_t *fingerprint)
{
    *fingerprint = mix(*fingerprint, text, strlen(text)) | 1;
    return (size_t)snprintf(to, size, "%s", text) < size;
}

sluice_status pf_s3_credentials_set(pf_s3_credentials *ret_credentials, const char *source, const char *key_id,
                                    const char *secret, const char *token, const char *expiration, sluice_error *err)
{
    pf_s3_credentials *into = ret_credentials;

    token = token ? token : "";
    if (!key_id || !*key_id || !secret)
        return pf_fail(err, SLUICE_PERMISSION, "incomplete credentials: %s gives no %s", source,
                       key_id && *key_id ? "secret access key" : "access key id");
    if (!pf_s3_is_printable(key_id) || !pf_s3_is_printable(token))
        return pf_fail(err, SLUICE_PERMISSION,
                       "invalid credentials: %s gives a key id or token with a space or control character", source);
    *into = (pf_s3_credentials){.renew_us = INT64_MAX, .expires_us = INT64_MAX};
    if (!copy_text(into->key_id, sizeof into->key_id, key_id, &into->fingerprint) ||
        !copy_text(into->secret, sizeof into->secret, secret, &into->fingerprint) ||
        !copy_text(into->token, sizeof into->token, token, &into->fingerprint))
        return pf_fail(err, SLUICE_PERMISSION, "invalid credentials: %s gives a key or token that is too long", source);
    if (!expiration)
        return SLUICE_OK;
    if (!pf_s3_parse_time(expiration, &into->expires_us))
        return pf_fail(err, SLUICE_PERMISSION, "invalid credentials: %s gives an Expiration that is not in RFC 3339",
                       source);
    int64_t half_life_us = (into->expires_us - pf_wall_us()) / 2;
    into->renew_us = into->expires_us - (half_life_us < RENEW_US ? half_life_us : RENEW_US);
    return SLUICE_OK;
}

/* After a failed renewal. False if they have expired. */
static bool postpone_renewal(pf_s3_credentials *credentials)
{
    int64_t now_us = pf_wall_us(), half_life_us = (credentials->expires_us - now_us) / 2;
    credentials->renew_us = now_us + (half_life_us < RETRY_US ? half_life_us : RETRY_US);
    return half_life_us > 0;
}

/* ---- the sources ---- */

const char *pf_s3_source_setting(const pf_s3_profile *profile, const char *variable, const char *key)
{
    return !profile->assigned && pf_s3_variable(variable) ? pf_s3_variable(variable)
           : key                                          ? pf_s3_profile_value(profile, key)
                                                          : NULL;
}

static sluice_status use_none(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    (void)profile, (void)err;
    *ret_credentials = (pf_s3_credentials){.expires_us = INT64_MAX, .fingerprint = 1};
    return SLUICE_OK;
}

static sluice_status use_variables(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    const char *token = pf_s3_variable("AWS_SESSION_TOKEN");
    (void)profile;
    return pf_s3_credentials_set(ret_credentials, "the environment", pf_s3_variable("AWS_ACCESS_KEY_ID"),
                                 pf_s3_variable("AWS_SECRET_ACCESS_KEY"),
                                 token ? token : pf_s3_variable("AWS_SECURITY_TOKEN"), NULL, err);
}

static sluice_status use_profile(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    const char *secret = pf_s3_profile_credential(profile, "aws_secret_access_key");
    const char *token = pf_s3_profile_credential(profile, "aws_session_token");
    return pf_s3_credentials_set(ret_credentials, "the profile", pf_s3_profile_credential(profile, "aws_access_key_id"),
                                 secret ? secret : pf_s3_profile_value(profile, "aws_secret_access_key"),
                                 token ? token : pf_s3_profile_credential(profile, "aws_security_token"), NULL, err);
}

static bool is_costly(pf_s3_source_fn *source)
{
    return source != use_none && source != use_variables && source != use_profile;
}

static pf_s3_source_fn *refuse(const char *source, sluice_status *ret_status, sluice_error *err)
{
    *ret_status = pf_fail(err, SLUICE_PERMISSION, "credentials from %s are not supported", source);
    pf_hint(err, "use another profile, with: credential_process = env AWS_PROFILE=NAME aws configure "
                 "export-credentials");
    return NULL;
}

static bool has_legacy_file(void)
{
    char path[PATH_MAX];
    return pf_s3_variable("AWS_CREDENTIAL_FILE") || pf_s3_variable("BOTO_CONFIG") || pf_s3_find_file("~/.boto", path) ||
           pf_s3_find_file("/etc/boto.cfg", path);
}

/* NULL if there is none, which is described in `err` and has the code *ret_status. */
static pf_s3_source_fn *choose(const pf_s3_profile *profile, sluice_status *ret_status, sluice_error *err)
{
    const char *chosen = pf_s3_source_setting(profile, "SLUICE_S3_CREDENTIALS", "sluice_credentials");

    if (chosen && strcmp(chosen, "anonymous") == 0)
        return use_none;
    if (chosen && strcmp(chosen, "instance") == 0)
        return pf_s3_ask_instance;
    if (chosen) {
        *ret_status = pf_fail(err, SLUICE_USAGE, "SLUICE_S3_CREDENTIALS must be anonymous or instance");
        return NULL;
    }
    if (pf_s3_source_setting(profile, "AWS_ACCESS_KEY_ID", NULL))
        return use_variables;
    if (pf_s3_profile_value(profile, "role_arn") && !pf_s3_profile_value(profile, "web_identity_token_file"))
        return refuse("a role_arn without a web identity", ret_status, err);
    if (pf_s3_source_setting(profile, "AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file"))
        return pf_s3_ask_web_identity;
    if ((pf_s3_profile_value(profile, "sso_session") || pf_s3_profile_value(profile, "sso_start_url")) &&
        (pf_s3_profile_value(profile, "sso_account_id") || pf_s3_profile_value(profile, "sso_role_name")))
        return refuse("single sign-on (sso_account_id, sso_role_name)", ret_status, err);
    if (pf_s3_profile_credential(profile, "aws_access_key_id"))
        return use_profile;
    if (pf_s3_profile_value(profile, "credential_process"))
        return pf_s3_ask_process;
    if (pf_s3_profile_value(profile, "login_session"))
        return refuse("a login_session", ret_status, err);
    if (pf_s3_source_setting(profile, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL) ||
        pf_s3_source_setting(profile, "AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL))
        return pf_s3_ask_container;
    if (pf_s3_source_setting(profile, "AWS_SECRET_ACCESS_KEY", NULL))
        return use_variables; /* which reports the missing key id */
    *ret_status = pf_fail(err, SLUICE_PERMISSION, "no credentials for the object store%s",
                          !profile->assigned && has_legacy_file()
                              ? "; AWS_CREDENTIAL_FILE, BOTO_CONFIG, .boto and boto.cfg are not supported"
                              : "");
    pf_hint(err, profile->assigned ? "add keys, a credential_process or a web identity to the graph's aws_profile"
                                   : "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; or set "
                                     "SLUICE_S3_CREDENTIALS to instance on EC2, or to anonymous for a public bucket");
    return NULL;
}

/* ---- the process's memory ---- */

/* Nobody waits for `busy`, because a fork can inherit it from another thread. */
static struct {
    bool busy;
    uint64_t settings;
    pf_s3_credentials credentials;
} remembered;

/* A program may change its environment between two handles, and a command can depend on any variable. */
static uint64_t hash_settings(const pf_s3_profile *profile)
{
    uint64_t hash = mix(0, profile->pairs.data, profile->pairs.length);
    for (char **variable = environ; variable && *variable; variable++)
        hash = mix(hash, *variable, strlen(*variable));
    return hash;
}

static bool recall(uint64_t settings, pf_s3_credentials *ret_credentials)
{
    if (__atomic_test_and_set(&remembered.busy, __ATOMIC_ACQUIRE))
        return false;
    bool found = remembered.settings == settings;
    if (found)
        *ret_credentials = remembered.credentials;
    __atomic_clear(&remembered.busy, __ATOMIC_RELEASE);
    return found;
}

static void remember(uint64_t settings, const pf_s3_credentials *credentials)
{
    if (__atomic_test_and_set(&remembered.busy, __ATOMIC_ACQUIRE))
        return;
    remembered.settings = settings;
    remembered.credentials = *credentials;
    __atomic_clear(&remembered.busy, __ATOMIC_RELEASE);
}

static sluice_status ask_costly(pf_s3_source_fn *source, const pf_s3_profile *profile, uint64_t denied,
                                pf_s3_credentials *ret_credentials, sluice_error *err)
{
    const uint64_t settings = hash_settings(profile);
    pf_s3_credentials known;
    bool usable = recall(settings, &known) && known.fingerprint != denied;

    if (!usable || pf_wall_us() >= known.renew_us) {
        sluice_status status = source(profile, ret_credentials, err);
        if (status == SLUICE_OK)
            known = *ret_credentials;
        else if (!usable || !postpone_renewal(&known))
            return status;
        remember(settings, &known);
    }
    *ret_credentials = known;
    return SLUICE_OK;
}

/* ---- renewal ---- */

sluice_status pf_s3_credentials_obtain(const char *assigned, uint64_t denied, pf_s3_credentials *ret_credentials,
                                       sluice_error *err)
{
    pf_s3_profile profile;
    sluice_status status = pf_s3_profile_read(assigned, &profile, err);
    pf_s3_source_fn *source = status == SLUICE_OK ? choose(&profile, &status, err) : NULL;

    if (source && is_costly(source)) {
        status = ask_costly(source, &profile, denied, ret_credentials, err);
    } else if (source) {
        status = source(&profile, ret_credentials, err);
        ret_credentials->renew_us = pf_wall_us() + RENEW_US;
    }
    pf_buffer_free(&profile.pairs);
    return status;
}

bool pf_s3_credentials_can_change(const char *assigned)
{
    pf_s3_profile profile;
    sluice_status status = pf_s3_profile_read(assigned, &profile, NULL);
    pf_s3_source_fn *source = status == SLUICE_OK ? choose(&profile, &status, NULL) : NULL;

    if (profile.pairs.data)
        explicit_bzero(profile.pairs.data, profile.pairs.length);
    pf_buffer_free(&profile.pairs);
    return source != use_variables && source != use_none;
}

sluice_status pf_s3_credentials_renew(pf_s3_credentials *credentials, const char *assigned, bool denied,
                                      sluice_error *err)
{
    if (!denied && pf_wall_us() < credentials->renew_us)
        return SLUICE_OK;
    const uint64_t fingerprint = denied ? credentials->fingerprint : 0;
    pf_s3_credentials fresh;
    PF_ERROR(failure);
    sluice_status status = pf_s3_has_agent() ? pf_s3_ask_agent(fingerprint, &fresh, &failure)
                                             : pf_s3_credentials_obtain(assigned, fingerprint, &fresh, &failure);

    if (status == SLUICE_OK)
        *credentials = fresh;
    if (status == SLUICE_OK || (!denied && status != SLUICE_CANCELLED && postpone_renewal(credentials)))
        return SLUICE_OK;
    if (err)
        *err = failure;
    return pf_blame_store(status, PF_REASON_STORE_SETUP, err);
}
