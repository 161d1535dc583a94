/*
 * The settings of a handle: its server, region and limits. Endpoints follow botocore's rules, but are always regional.
 */
#include "platform/s3/s3_impl.h"
#include <fnmatch.h>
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

typedef struct partition {
    const char *prefix, *domain, *dual_stack_domain; /* S3 does not use the last */
} partition;

static const partition *partition_of(const char *region)
{
    static const partition partitions[] = {{"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
                                           {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
                                           {"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
                                           {"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
                                           {"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
                                           {"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
                                           {"us-gov-", "amazonaws.com", "api.aws"},
                                           {"", "amazonaws.com", "api.aws"}};
    const partition *found = partitions;

    while (strncmp(region, found->prefix, strlen(found->prefix)) != 0)
        found++;
    return found;
}

/* "aws-global", "fips-REGION" and "REGION-fips" are aliases. */
static sluice_status read_region(const pf_s3_profile *profile, char ret_region[64], pf_s3_variant *ret_variant,
                                 sluice_error *err)
{
    const char *given = pf_s3_setting(profile, "AWS_REGION", "AWS_DEFAULT_REGION", "region");

    if (given && !pf_s3_is_region(given))
        return pf_fail(err, SLUICE_USAGE, "AWS_REGION must be a region's name, such as us-east-1");
    (void)snprintf(ret_region, 64, "%s", given && strcmp(given, "aws-global") != 0 ? given : "us-east-1");
    char *fips = strncmp(ret_region, "fips-", 5) == 0 ? ret_region : strstr(ret_region, "-fips");
    if (fips)
        memmove(fips, fips + 5, strlen(fips + 5) + 1);
    *ret_variant = (pf_s3_variant){
        .fips = fips || pf_s3_is_true(pf_s3_setting(profile, "AWS_USE_FIPS_ENDPOINT", NULL, "use_fips_endpoint")),
        .dual_stack =
            pf_s3_is_true(pf_s3_setting(profile, "AWS_USE_DUALSTACK_ENDPOINT", NULL, "use_dualstack_endpoint"))};
    return SLUICE_OK;
}

sluice_status pf_s3_sts_url(const pf_s3_profile *profile, pf_arena *arena, const char **ret_url, sluice_error *err)
{
    char region[64];
    pf_s3_variant variant = {0};

    PF_TRY(read_region(profile, region, &variant, err));
    const partition *home = partition_of(region);
    bool always_fips = !variant.dual_stack && strcmp(home->prefix, "us-gov-") == 0;
    *ret_url = pf_s3_endpoint(profile, "AWS_ENDPOINT_URL_STS", "services.sts.endpoint_url");
    if (!*ret_url)
        *ret_url = pf_arena_format(arena, "https://sts%s.%s.%s/", variant.fips && !always_fips ? "-fips" : "", region,
                                   variant.dual_stack ? home->dual_stack_domain : home->domain);
    return *ret_url ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status set_own_server(pf_s3 *s3, const char *endpoint, const char *style, sluice_error *err)
{
    if (!pf_s3_is_url(endpoint) || strpbrk(endpoint, "@?#"))
        return pf_fail(err, SLUICE_USAGE,
                       "AWS_ENDPOINT_URL must be https://HOST[:PORT] or http://HOST[:PORT], without a password");
    int scheme = endpoint[4] == 's' ? 8 : 7, length = (int)strlen(endpoint);
    while (endpoint[length - 1] == '/')
        length--;
    const char *host = endpoint + scheme;
    bool is_address = host[0] == '[' || strspn(host, "0123456789.") == strcspn(host, ":/");
    bool is_accelerated = strncmp(host, "s3-accelerate.", 14) == 0 && strstr(host, ".amazonaws.com");
    bool in_host = is_accelerated ? !s3->variant.path_style : !is_address && style && strcmp(style, "virtual") == 0;
    int made = in_host ? asprintf(&s3->bucket_url, "%.*s%s.%.*s", scheme, endpoint, s3->bucket, length - scheme, host)
                       : asprintf(&s3->bucket_url, "%.*s/%s", length, endpoint, s3->bucket);
    s3->has_own_server = true;
    return made < 0 ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status set_amazon_server(pf_s3 *s3, const char *region, sluice_error *err)
{
    const partition *home = partition_of(region);
    const pf_s3_variant *variant = &s3->variant;
    const char *dual = variant->dual_stack ? ".dualstack" : "";
    char host[128], *url = NULL;

    if (fnmatch("*--x-s3", s3->bucket, 0) == 0 || fnmatch("*--xa-s3", s3->bucket, 0) == 0 ||
        fnmatch("*--op-s3", s3->bucket, 0) == 0)
        return pf_fail(err, SLUICE_USAGE,
                       "directory buckets and S3 on Outposts are not supported; use a general purpose bucket");
    if (variant->fips && strcmp(home->prefix, "cn-") == 0)
        return pf_fail(err, SLUICE_USAGE, "China has no FIPS endpoints; set AWS_USE_FIPS_ENDPOINT to false");
    if (variant->accelerate && !variant->fips && !variant->path_style && !home->prefix[0])
        (void)snprintf(host, sizeof host, "s3-accelerate%s.%s", dual, home->domain);
    else
        (void)snprintf(host, sizeof host, "s3%s%s.%s.%s", variant->fips ? "-fips" : "", dual, region, home->domain);
    if ((variant->path_style ? asprintf(&url, "https://%s/%s", host, s3->bucket)
                             : asprintf(&url, "https://%s.%s", s3->bucket, host)) < 0)
        return pf_fail_memory(err);
    free(s3->bucket_url);
    s3->bucket_url = url;
    s3->addresses_expire = PF_AT_ONCE;
    return SLUICE_OK;
}

sluice_status pf_s3_set_region(pf_s3 *s3, const char *region, sluice_error *err)
{
    if (!s3->has_own_server)
        PF_TRY(set_amazon_server(s3, region, err));
    (void)snprintf(s3->region, sizeof s3->region, "%s", region);
    return SLUICE_OK;
}

static sluice_status apply_settings(pf_s3 *s3, const pf_s3_profile *profile, sluice_error *err)
{
    const char *authorities = pf_s3_setting(profile, "AWS_CA_BUNDLE", NULL, "ca_bundle");
    const char *endpoint = pf_s3_endpoint(profile, "AWS_ENDPOINT_URL_S3", "services.s3.endpoint_url");
    const char *style = pf_s3_profile_value(profile, "s3.addressing_style");
    uint64_t tries = 0, stall_seconds = PF_S3_STALL_SECONDS;
    char region[64];

    PF_TRY(read_region(profile, region, &s3->variant, err));
    s3->variant.dual_stack |= pf_s3_is_true(pf_s3_profile_value(profile, "s3.use_dualstack_endpoint"));
    s3->variant.accelerate = pf_s3_is_true(pf_s3_profile_value(profile, "s3.use_accelerate_endpoint"));
    /* No certificate covers any other name as a subdomain. */
    size_t label = strspn(s3->bucket, "abcdefghijklmnopqrstuvwxyz0123456789-");
    s3->variant.path_style = s3->bucket[label] || label > 63 || s3->bucket[0] == '-' || s3->bucket[label - 1] == '-' ||
                             (style && strcmp(style, "path") == 0 && !s3->variant.accelerate);
    if (authorities && !(s3->authorities = strdup(authorities)))
        return pf_fail_memory(err);
    s3->part_bytes = DEFAULT_PART_BYTES;
    PF_TRY(parse_number("SLUICE_S3_PART_SIZE", pf_s3_variable("SLUICE_S3_PART_SIZE"), 5 << 20, 2ULL << 30,
                        &s3->part_bytes, err));
    PF_TRY(parse_number("AWS_MAX_ATTEMPTS", pf_s3_setting(profile, "AWS_MAX_ATTEMPTS", NULL, "max_attempts"), 1, 1000,
                        &tries, err));
    s3->port.max_tries = (unsigned)tries;
    PF_TRY(parse_number("SLUICE_S3_STALL_SECONDS", pf_s3_variable("SLUICE_S3_STALL_SECONDS"), 1, PF_S3_SILENT_MS / 1000,
                        &stall_seconds, err));
    s3->stalls.first_ms = (int64_t)stall_seconds * 1000;
    if (endpoint)
        PF_TRY(set_own_server(s3, endpoint, style, err));
    return pf_s3_set_region(s3, region, err);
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
