/*
 * AWS Signature Version 4 for S3.
 *
 * libcurl can sign too, but its versions disagree: from 8.14 on it refuses paths that must stay as they are, and some
 * sign "%2B" in a query as a space. Here the path and query are signed exactly as they are sent, so callers encode
 * them and sort the query.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/hmac.h"
#include "platform/s3/s3_impl.h"
#include "platform/test_clock.h"
#include <stdio.h>
#include <time.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
#define PAYLOAD   "UNSIGNED-PAYLOAD"

sluice_status pf_s3_header_add(pf_s3_headers *headers, const char *name, const char *value, sluice_error *err)
{
    PF_ALWAYS(headers->count < PF_S3_HEADERS_MAX);
    const char *copy = pf_arena_format(&headers->arena, "%s", value);
    if (!copy)
        return pf_fail_memory(err);
    headers->items[headers->count++] = (pf_s3_header){name, copy};
    return SLUICE_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const pf_s3_header *)a)->name, ((const pf_s3_header *)b)->name);
}

/* Like pf_arena_format, but a failure only shows in the arena. */
static PF_PRINTF(2, 3) const char *format(pf_arena *arena, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = pf_arena_vformat(arena, fmt, args);
    va_end(args);
    return text ? text : "";
}

/* The URL's host and port, without the scheme's default port. */
static const char *host_of(pf_arena *arena, const char *url, const char **ret_path)
{
    const char *host = strstr(url, "://") + 3, *port = url[4] == 's' ? ":443/" : ":80/";
    *ret_path = strchr(host, '/');
    const char *usual = strstr(host, port);
    return format(arena, "%.*s", (int)((usual && usual < *ret_path ? usual : *ret_path) - host), host);
}

sluice_status pf_s3_sign(const pf_s3 *s3, const char *method, const char *url, pf_s3_headers *headers,
                         sluice_error *err)
{
    pf_arena *arena = &headers->arena;
    const char *path, *lines = "", *names = "";
    char now[sizeof "20260131T120000Z"], hex[PF_SHA256_TEXT];
    struct tm parts;
    if (!s3->credentials.key_id[0])
        return SLUICE_OK;
    const time_t seconds = pf_test_clock_to_real(pf_wall_us()) / 1000000;
    if (!gmtime_r(&seconds, &parts) || !strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", &parts))
        return pf_fail(err, SLUICE_IO, "this machine's clock is out of range");

    PF_TRY(pf_s3_header_add(headers, "host", host_of(arena, url, &path), err));
    PF_TRY(pf_s3_header_add(headers, "x-amz-content-sha256", PAYLOAD, err));
    PF_TRY(pf_s3_header_add(headers, "x-amz-date", now, err));
    if (s3->credentials.token[0])
        PF_TRY(pf_s3_header_add(headers, "x-amz-security-token", s3->credentials.token, err));
    PF_ARRAY_SORT(headers, by_name);
    for (size_t i = 0; i < headers->count; i++) {
        lines = format(arena, "%s%s:%s\n", lines, headers->items[i].name, headers->items[i].value);
        names = format(arena, "%s%s%s", names, i ? ";" : "", headers->items[i].name);
    }
    size_t path_length = strcspn(path, "?");
    const char *request = format(arena, "%s\n%.*s\n%s\n%s\n%s\n" PAYLOAD, method, (int)path_length, path,
                                 path + path_length + (path[path_length] == '?'), lines, names);
    pf_sha256 digest = pf_sha256_of(request, strlen(request));
    pf_sha256_text(&digest, hex);

    const char *day = format(arena, "%.8s", now), *secret = format(arena, "AWS4%s", s3->credentials.secret);
    const char *scope = format(arena, "%s/%s/s3/aws4_request", day, s3->region);
    const char *steps[] = {s3->region, "s3", "aws4_request", format(arena, ALGORITHM "\n%s\n%s\n%s", now, scope, hex)};
    PF_TRY(pf_hmac(secret, strlen(secret), day, &digest, err));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        PF_TRY(pf_hmac(&digest, sizeof digest, steps[i], &digest, err));
    pf_sha256_text(&digest, hex);

    const char *authorization = format(arena, ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                                       s3->credentials.key_id, scope, names, hex);
    return arena->failed ? pf_fail_memory(err) : pf_s3_header_add(headers, "authorization", authorization, err);
}
