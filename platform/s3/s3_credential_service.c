/*
 * Temporary credentials from an HTTP service: STS for a web identity, a container's endpoint, or instance metadata
 * (version 2 only).
 *
 * Token files are read at each renewal, because they are rotated. Of a refusal only the status and the code are
 * reported: its text can echo the token.
 */
#include "platform/files/user_file.h"
#include "platform/process/interruption.h"
#include "platform/s3/s3_impl.h"
#include <cjson/cJSON.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define TRIES           3u
#define PAUSE_NS        INT64_C(200000000)
#define CONNECT_SECONDS 3L
#define TOTAL_SECONDS   10L
#define BYTES_MAX       (256u << 10) /* of a reply or a token file */
#define KEYS            "AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/"

typedef struct service {
    const char *name; /* for errors */
    const char *hint;
    const pf_s3_profile *profile;
    pf_arena arena;
    pf_buffer token, reply; /* each is also a C string */
} service;

typedef struct query {
    const char *method, *url;
    const char *header, *form; /* either may be NULL */
} query;

static sluice_status finish(service *own, sluice_status status, sluice_error *err)
{
    if (status != SLUICE_OK)
        pf_hint(err, "%s", own->hint);
    pf_arena_free(&own->arena);
    pf_buffer_free(&own->token);
    pf_buffer_free(&own->reply);
    return status;
}

/* Drops white space at the end. */
static sluice_status end_text(pf_buffer *text, sluice_error *err)
{
    while (text->length > 0 && text->data[text->length - 1] <= ' ')
        text->length--;
    PF_TRY(pf_buffer_append(text, "", 1, err));
    text->length--;
    return SLUICE_OK;
}

static sluice_status read_token(service *own, const char *path, sluice_error *err)
{
    if (pf_input_read_all(path, BYTES_MAX, &own->token, err) != SLUICE_OK)
        return pf_fail_private(err, SLUICE_PERMISSION, "no credentials: the token file cannot be read",
                               "no credentials: the token file for %s cannot be read: %s", own->name,
                               err ? err->text : "");
    return end_text(&own->token, err);
}

/* ---- requests ---- */

static size_t receive(char *bytes, size_t size, size_t count, void *context)
{
    pf_buffer *reply = context;
    size_t length = size * count;
    return reply->length + length <= BYTES_MAX && pf_buffer_append(reply, bytes, length, NULL) == SLUICE_OK ? length
                                                                                                            : 0;
}

/* *ret_status is 0 without a complete reply. */
static CURLcode send_once(service *own, const pf_curl *curl, const query *asked, long *ret_status)
{
    const char *authorities = pf_s3_setting(own->profile, "AWS_CA_BUNDLE", NULL, "ca_bundle");
    struct curl_slist *headers = asked->header ? curl->slist_append(NULL, asked->header) : NULL;
    CURL *easy = curl->easy_init();
    CURLcode result = CURLE_OUT_OF_MEMORY;

    own->reply.length = 0;
    *ret_status = 0;
#define SET(option, value) (curl->easy_setopt(easy, CURLOPT_##option, value) == CURLE_OK)
    /* A proxy must not see keys in clear text. */
    if (easy && (headers || !asked->header) && pf_curl_prepare(curl, easy, asked->url, authorities) &&
        (asked->url[4] == 's' || SET(PROXY, "")) && SET(CUSTOMREQUEST, asked->method) && SET(HTTPHEADER, headers) &&
        (!asked->form || SET(POSTFIELDS, asked->form)) && SET(CONNECTTIMEOUT, CONNECT_SECONDS) &&
        SET(TIMEOUT, TOTAL_SECONDS) && SET(WRITEFUNCTION, receive) && SET(WRITEDATA, &own->reply))
        result = curl->easy_perform(easy);
#undef SET
    if (result == CURLE_OK)
        (void)curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, ret_status);
    curl->easy_cleanup(easy);
    curl->slist_free_all(headers);
    return result;
}

static sluice_status ask(service *own, query asked, sluice_error *err)
{
    pf_curl curl;

    if (own->arena.failed)
        return pf_fail_memory(err);
    if (!pf_s3_is_url(asked.url))
        return pf_fail(err, SLUICE_PERMISSION,
                       "no credentials: the address of %s must begin with https:// or http://, and have no password",
                       own->name);
    PF_TRY(pf_curl_load(&curl, err));
    for (unsigned tries = 1;; tries++) {
        long status;
        char code[PF_S3_CODE_BYTES];
        CURLcode result = send_once(own, &curl, &asked, &status);
        if (status == 200)
            return end_text(&own->reply, err);
        pf_s3_xml_code(&own->reply, "ErrorResponse/Error/Code", code);
        bool untrusted = result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE;
        bool transient = (status == 0 && !untrusted) || status == 429 || status >= 500 ||
                         strcmp(code, "IDPCommunicationError") == 0 || pf_s3_is_transient_code(code);
        sluice_status failure = transient ? SLUICE_TIMEOUT : SLUICE_PERMISSION;
        if (transient && tries < TRIES && !pf_is_interrupted())
            pf_sleep_until(pf_monotonic_ns() + (int64_t)(pf_random_u64() % (uint64_t)(tries * PAUSE_NS)));
        else if (status == 0)
            return pf_fail(err, failure, "no credentials: cannot reach %s: %s", own->name, curl.easy_strerror(result));
        else
            return pf_fail(err, failure, "no credentials: %s answered HTTP %ld%s%s", own->name, status,
                           code[0] ? " " : "", code);
    }
}

static const char *member(const cJSON *document, const char *name)
{
    return cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(document, name));
}

static sluice_status take_json(const service *own, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    cJSON *document = cJSON_ParseWithLength((const char *)own->reply.data, own->reply.length);
    sluice_status status = pf_s3_credentials_set(ret_credentials, own->name, member(document, "AccessKeyId"),
                                                 member(document, "SecretAccessKey"), member(document, "Token"),
                                                 member(document, "Expiration"), err);
    cJSON_Delete(document);
    return status;
}

/* ---- web identity ---- */

static const char *element(service *own, const char *path)
{
    char *text = pf_arena_alloc(&own->arena, own->reply.length + 1, 1);
    return text && pf_s3_xml_find(&own->reply, path, text, own->reply.length + 1) ? text : NULL;
}

static sluice_status assume_role(service *own, pf_buffer *form, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    const pf_s3_profile *profile = own->profile;
    const char *role = pf_s3_source_setting(profile, "AWS_ROLE_ARN", "role_arn"), *url = NULL;
    const char *session = pf_s3_source_setting(profile, "AWS_ROLE_SESSION_NAME", "role_session_name");

    if (!role)
        return pf_fail(err, SLUICE_PERMISSION, "incomplete credentials: a web identity needs AWS_ROLE_ARN or role_arn");
    PF_TRY(pf_s3_sts_url(profile, &own->arena, &url, err));
    PF_TRY(
        read_token(own, pf_s3_source_setting(profile, "AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file"), err));
    PF_TRY(pf_buffer_append_text(form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=", err));
    PF_TRY(pf_s3_encode(form, role, false, err));
    PF_TRY(pf_buffer_append_text(form, "&RoleSessionName=", err));
    PF_TRY(session ? pf_s3_encode(form, session, false, err)
                   : pf_buffer_append_format(form, err, "sluice-%" PRId64, pf_wall_us() / 1000000));
    PF_TRY(pf_buffer_append_text(form, "&WebIdentityToken=", err));
    PF_TRY(pf_s3_encode(form, (const char *)own->token.data, false, err));
    PF_TRY(ask(own, (query){.method = "POST", .url = url, .form = (const char *)form->data}, err));
    return pf_s3_credentials_set(ret_credentials, own->name, element(own, KEYS "AccessKeyId"),
                                 element(own, KEYS "SecretAccessKey"), element(own, KEYS "SessionToken"),
                                 element(own, KEYS "Expiration"), err);
}

sluice_status pf_s3_ask_web_identity(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials,
                                     sluice_error *err)
{
    service own = {.name = "STS",
                   .hint = "check AWS_WEB_IDENTITY_TOKEN_FILE, AWS_ROLE_ARN, the role's trust policy and "
                           "AWS_ENDPOINT_URL_STS",
                   .profile = profile};
    pf_buffer form = {0};
    sluice_status status = assume_role(&own, &form, ret_credentials, err);

    pf_buffer_free(&form);
    return finish(&own, status, err);
}

/* ---- containers ---- */

/* The authorization token goes in clear text only to this machine, or to the agents of ECS and EKS. */
static bool is_container_url(const char *url)
{
    static const char *const agents[] = {"http://169.254.170.2", "http://169.254.170.23", "http://[fd00:ec2::23]"};

    if (!pf_s3_is_url(url))
        return false;
    for (size_t i = 0; i < sizeof agents / sizeof *agents; i++)
        if (strncmp(url, agents[i], strlen(agents[i])) == 0 && strchr(":/", url[strlen(agents[i])]))
            return true;
    return url[4] == 's' || pf_url_is_loopback(url);
}

static sluice_status ask_container(service *own, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    const char *path = pf_s3_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *file = pf_s3_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const char *token = pf_s3_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    query asked = {.method = "GET",
                   .url = path ? pf_arena_format(&own->arena, "http://169.254.170.2%s", path)
                               : pf_s3_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")};

    if (!asked.url)
        return pf_fail_memory(err);
    if (!is_container_url(asked.url))
        return pf_fail(err, SLUICE_PERMISSION,
                       "no credentials: the container's endpoint must use https, or be on loopback or at the address "
                       "of ECS or EKS");
    if (file) {
        PF_TRY(read_token(own, file, err));
        token = (const char *)own->token.data;
    }
    if (token && strpbrk(token, "\r\n"))
        return pf_fail(err, SLUICE_PERMISSION, "no credentials: the container's authorization token has a line break");
    asked.header = token ? pf_arena_format(&own->arena, "Authorization: %s", token) : NULL;
    PF_TRY(ask(own, asked, err));
    return take_json(own, ret_credentials, err);
}

sluice_status pf_s3_ask_container(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    service own = {.name = "the container's endpoint",
                   .hint = "check the AWS_CONTAINER_* variables, and that the task or pod has a role",
                   .profile = profile};
    return finish(&own, ask_container(&own, ret_credentials, err), err);
}

/* ---- instances ---- */

/* The reply becomes part of the next request. */
static sluice_status ask_word(service *own, query asked, sluice_error *err)
{
    PF_TRY(ask(own, asked, err));
    if (own->reply.length == 0 || !pf_s3_is_printable((const char *)own->reply.data))
        return pf_fail(err, SLUICE_PERMISSION, "no credentials: %s gives no valid token or role", own->name);
    return SLUICE_OK;
}

static sluice_status ask_instance(service *own, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    const char *mode = pf_s3_setting(own->profile, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", NULL,
                                     "ec2_metadata_service_endpoint_mode");
    bool ipv6 = mode ? strcasecmp(mode, "ipv6") == 0
                     : pf_s3_is_true(pf_s3_setting(own->profile, "AWS_IMDS_USE_IPV6", NULL, "imds_use_ipv6"));
    const char *endpoint =
        pf_s3_setting(own->profile, "AWS_EC2_METADATA_SERVICE_ENDPOINT", NULL, "ec2_metadata_service_endpoint");
    pf_arena *arena = &own->arena;

    if (pf_s3_is_true(pf_s3_variable("AWS_EC2_METADATA_DISABLED")))
        return pf_fail(err, SLUICE_PERMISSION, "no credentials: AWS_EC2_METADATA_DISABLED forbids instance metadata");
    endpoint = endpoint ? endpoint : ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
    const char *slash = endpoint[strlen(endpoint) - 1] == '/' ? "" : "/";
    query asked = {.method = "PUT",
                   .url = pf_arena_format(arena, "%s%slatest/api/token", endpoint, slash),
                   .header = "x-aws-ec2-metadata-token-ttl-seconds: 300",
                   .form = ""};
    PF_TRY(ask_word(own, asked, err));
    asked = (query){.method = "GET",
                    .url = pf_arena_format(arena, "%s%slatest/meta-data/iam/security-credentials/", endpoint, slash),
                    .header = pf_arena_format(arena, "x-aws-ec2-metadata-token: %s", (const char *)own->reply.data)};
    PF_TRY(ask_word(own, asked, err));
    asked.url = pf_arena_format(arena, "%s%s", asked.url, (const char *)own->reply.data);
    PF_TRY(ask(own, asked, err));
    return take_json(own, ret_credentials, err);
}

sluice_status pf_s3_ask_instance(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    service own = {.name = "the instance metadata service",
                   .hint = "check that the instance has a role; a container needs a metadata hop limit of 2",
                   .profile = profile};
    return finish(&own, ask_instance(&own, ret_credentials, err), err);
}
