/*
 * The settings of a handle: its server, region and limits.
 */
#include "platform/s3/s3_impl.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEFAULT_PART_BYTES (UINT64_C(64) << 20)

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

static sluice_status set_own_server(pf_s3 *s3, const char *endpoint, const char *style, sluice_error *err)
{
    if (!pf_s3_is_url(endpoint) || strpbrk(endpoint, "@?#"))
        return pf_fail(err, SLUICE_USAGE,
                       "AWS_ENDPOINT_URL must be https://HOST[:PORT] or http://HOST[:PORT], without a password");
    int scheme = endpoint[4] == 's' ? 8 : 7, length = (int)strlen(endpoint);
    while (endpoint[length - 1] == '/')
        length--;
    int made = strcmp(style, "virtual") == 0 ? asprintf(&s3->bucket_url, "%.*s%s.%.*s", scheme, endpoint, s3->bucket,
                                                        length - scheme, endpoint + scheme)
                                             : asprintf(&s3->bucket_url, "%.*s/%s", length, endpoint, s3->bucket);
    s3->has_own_server = true;
    return made < 0 ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status pf_s3_set_region(pf_s3 *s3, const char *region, sluice_error *err)
{
    const char *domain = pf_s3_domain(region);
    char *url = NULL;

    if (!s3->has_own_server) {
        /* No certificate covers a name with other characters as a subdomain. */
        bool in_path = s3->bucket[strspn(s3->bucket, "abcdefghijklmnopqrstuvwxyz0123456789-")] != '\0';
        if ((in_path ? asprintf(&url, "https://s3.%s.%s/%s", region, domain, s3->bucket)
                     : asprintf(&url, "https://%s.s3.%s.%s", s3->bucket, region, domain)) < 0)
            return pf_fail_memory(err);
        free(s3->bucket_url);
        s3->bucket_url = url;
        s3->addresses_expire = PF_AT_ONCE;
    }
    (void)snprintf(s3->region, sizeof s3->region, "%s", region);
    return SLUICE_OK;
}

static sluice_status apply_settings(pf_s3 *s3, const pf_s3_profile *profile, sluice_error *err)
{
    const char *authorities = pf_s3_setting(profile, "AWS_CA_BUNDLE", NULL, "ca_bundle");
    const char *endpoint = pf_s3_endpoint(profile, "AWS_ENDPOINT_URL_S3", "services.s3.endpoint_url");
    const char *style = pf_s3_profile_value(profile, "s3.addressing_style");
    uint64_t tries = 0;

    if (!pf_s3_is_region(pf_s3_region(profile)))
        return pf_fail(err, SLUICE_USAGE, "AWS_REGION must be a region's name, such as us-east-1");
    if (authorities && !(s3->authorities = strdup(authorities)))
        return pf_fail_memory(err);
    s3->part_bytes = DEFAULT_PART_BYTES;
    PF_TRY(parse_number("SLUICE_S3_PART_SIZE", pf_s3_variable("SLUICE_S3_PART_SIZE"), 5 << 20, 2ULL << 30,
                        &s3->part_bytes, err));
    PF_TRY(parse_number("AWS_MAX_ATTEMPTS", pf_s3_setting(profile, "AWS_MAX_ATTEMPTS", NULL, "max_attempts"), 1, 1000,
                        &tries, err));
    s3->port.max_tries = (unsigned)tries;
    if (endpoint)
        PF_TRY(set_own_server(s3, endpoint, style ? style : "path", err));
    return pf_s3_set_region(s3, pf_s3_region(profile), err);
}

sluice_status pf_s3_configure(pf_s3 *s3, sluice_error *err)
{
    pf_s3_profile profile;
    sluice_status status = pf_s3_profile_read(s3->profile, &profile, err);
    if (status == SLUICE_OK)
        status = apply_settings(s3, &profile, err);
    pf_buffer_free(&profile.pairs);
    return status;
}
