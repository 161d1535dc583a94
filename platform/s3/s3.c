#include "platform/s3/s3.h"
#include "platform/digest.h"
#include "platform/percent.h"
#include "platform/reason.h"
#include "platform/s3/s3_impl.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MAX_PARTS 10000 /* S3's limit */

/* ---- uploads in parts ---- */

typedef struct upload {
    pf_s3 *s3;
    pf_object_request *request;
    pf_buffer query; /* "uploadId=..." */
    size_t part_count;
    pf_object_request *parts;
    pf_s3_call *calls;
    char **queries;
} upload;

static sluice_status begin_upload(upload *own, sluice_error *err)
{
    pf_object_request request = {.verb = PF_OBJECT_PUT, .key = own->request->key};
    pf_s3_call call = {.method = "POST", .query = "uploads=", .request = &request};
    char id[2048];
    sluice_status status = pf_s3_perform_all(own->s3, &call, 1, err);
    if (status == SLUICE_OK && !pf_s3_xml_find(&call.response, "InitiateMultipartUploadResult/UploadId", id, sizeof id))
        status = pf_fail_store(err, SLUICE_IO, "the object store did not begin a multipart upload");
    pf_buffer_free(&call.response);
    PF_TRY(status);
    PF_TRY(pf_buffer_append_text(&own->query, "uploadId=", err));
    return pf_s3_encode(&own->query, id, false, err);
}

static sluice_status send_parts(upload *own, sluice_error *err)
{
    uint64_t length = own->request->length, size = own->s3->part_bytes;
    if (length / size >= MAX_PARTS)
        size = length / MAX_PARTS + 1;
    size_t count = (size_t)((length + size - 1) / size);
    own->parts = calloc(count, sizeof *own->parts);
    own->calls = calloc(count, sizeof *own->calls);
    own->queries = calloc(count, sizeof *own->queries);
    if (!own->parts || !own->calls || !own->queries)
        return pf_fail_memory(err);
    for (size_t i = 0; i < count; i++, own->part_count++) {
        if (asprintf(&own->queries[i], "partNumber=%zu&%s", i + 1, (const char *)own->query.data) < 0)
            return pf_fail_memory(err);
        own->parts[i] = *own->request;
        own->parts[i].length = i + 1 < count ? size : length - i * size;
        own->calls[i] =
            (pf_s3_call){.method = "PUT", .query = own->queries[i], .request = &own->parts[i], .body_offset = i * size};
    }
    return pf_s3_perform_all(own->s3, own->calls, count, err);
}

/* If the server no longer knows the upload, as after a lost reply to its completion, the port starts over. */
static sluice_status complete_upload(upload *own, pf_object_reply *ret_reply, sluice_error *err)
{
    pf_buffer list = {0};
    pf_object_request request = {.verb = PF_OBJECT_PUT, .key = own->request->key};
    pf_s3_call call = {.method = "POST", .query = (const char *)own->query.data, .request = &request};
    sluice_status status;
    PF_GOTO(status, done, pf_buffer_append_text(&list, "<CompleteMultipartUpload>", err));
    for (size_t i = 0; i < own->part_count; i++)
        PF_GOTO(status, done,
                pf_buffer_append_format(&list, err, "<Part><PartNumber>%zu</PartNumber><ETag>\"%s\"</ETag></Part>",
                                        i + 1, own->parts[i].etag));
    PF_GOTO(status, done, pf_buffer_append_text(&list, "</CompleteMultipartUpload>", err));
    request.bytes = list.data;
    request.length = list.length;
    PF_GOTO(status, done, pf_s3_perform_all(own->s3, &call, 1, err));
    char etag[PF_ETAG_BYTES];
    if (pf_s3_xml_find(&call.response, "CompleteMultipartUploadResult/ETag", etag, sizeof etag)) {
        const char *bare = etag + (etag[0] == '"');
        (void)snprintf(own->request->etag, PF_ETAG_BYTES, "%.*s", (int)strcspn(bare, "\""), bare);
        *ret_reply = PF_REPLY_DONE;
    } else {
        pf_fail_store(err, SLUICE_TIMEOUT, "the object store did not complete a multipart upload");
    }
done:
    pf_buffer_free(&list);
    pf_buffer_free(&call.response);
    return status;
}

/* One try, whose failure is not reported: the parts then stay until the bucket's lifecycle rule removes them. */
static void abort_upload(upload *own)
{
    pf_object_request request = {.verb = PF_OBJECT_DELETE, .key = own->request->key};
    pf_s3_call call = {.method = "DELETE", .query = (const char *)own->query.data, .request = &request};
    sluice_error ignored;
    (void)pf_s3_perform(own->s3, &call, 1, &ignored);
    pf_buffer_free(&call.response);
}

static sluice_status put_in_parts(pf_s3 *s3, pf_object_try *attempt, sluice_error *err)
{
    upload own = {.s3 = s3, .request = attempt->request};
    attempt->reply = PF_REPLY_LOST;
    sluice_status status = begin_upload(&own, err);
    if (status == SLUICE_OK) {
        status = send_parts(&own, err);
        if (status == SLUICE_OK)
            status = complete_upload(&own, &attempt->reply, err);
        if (attempt->reply != PF_REPLY_DONE)
            abort_upload(&own);
    }
    for (size_t i = 0; i < own.part_count; i++) {
        pf_buffer_free(&own.calls[i].response);
        free(own.queries[i]);
    }
    free(own.parts);
    free(own.calls);
    free(own.queries);
    pf_buffer_free(&own.query);
    return status;
}

/* ---- requests ---- */

static bool needs_parts(const pf_s3 *s3, const pf_object_request *request)
{
    return request->verb == PF_OBJECT_PUT && request->length > 2 * s3->part_bytes && !request->if_match &&
           !request->if_absent;
}

static sluice_status exchange(pf_objects *objects, pf_object_try *tries, size_t count, sluice_error *err)
{
    static const char *const methods[] = {
        [PF_OBJECT_GET] = "GET", [PF_OBJECT_HEAD] = "HEAD", [PF_OBJECT_PUT] = "PUT", [PF_OBJECT_DELETE] = "DELETE"};
    pf_s3 *s3 = (pf_s3 *)objects;
    for (size_t i = 0; i < count; i++)
        if (needs_parts(s3, tries[i].request))
            PF_TRY(put_in_parts(s3, &tries[i], err));

    pf_s3_call *calls = calloc(count, sizeof *calls);
    if (!calls)
        return pf_fail_memory(err);
    for (size_t i = 0; i < count; i++)
        calls[i] = (pf_s3_call){.method = methods[tries[i].request->verb],
                                .request = tries[i].request,
                                .failures = tries[i].failures,
                                .reply = tries[i].reply == PF_REPLY_NONE ? PF_REPLY_NONE : PF_REPLY_DONE};
    sluice_status status = pf_s3_perform(s3, calls, count, err);
    for (size_t i = 0; i < count; i++) {
        if (tries[i].reply == PF_REPLY_NONE)
            tries[i].reply = calls[i].reply;
        tries[i].in_doubt |= calls[i].in_doubt;
        pf_buffer_free(&calls[i].response);
    }
    free(calls);
    return status;
}

/* ---- listings ---- */

typedef struct listing {
    const pf_s3 *s3;
    pf_object_page *page;
    bool encoded;
    pf_object_entry entry;
    char key[3 * 1024 + 1], etag[PF_ETAG_BYTES];
} listing;

void pf_s3_decode_key(char *key)
{
    const size_t length = pf_percent_decode(key, strlen(key), PF_PERCENT_PLUS_IS_SPACE, key);
    key[length] = '\0';
}

static sluice_status take_element(void *context, const char *path, const char *text, sluice_error *err)
{
    listing *own = context;
    bool valid = true;
    if (strcmp(path, "ListBucketResult/Contents/Key") == 0) {
        valid = (size_t)snprintf(own->key, sizeof own->key, "%s", text) < sizeof own->key;
    } else if (strcmp(path, "ListBucketResult/Contents/Size") == 0) {
        own->entry.size = strtoull(text, NULL, 10);
    } else if (strcmp(path, "ListBucketResult/Contents/LastModified") == 0) {
        valid = pf_s3_parse_time(text, &own->entry.modified_us);
    } else if (strcmp(path, "ListBucketResult/Contents/ETag") == 0) {
        text += text[0] == '"';
        (void)snprintf(own->etag, sizeof own->etag, "%.*s", (int)strcspn(text, "\""), text);
    } else if (strcmp(path, "ListBucketResult/Contents") == 0) {
        size_t prefix = strlen(own->s3->prefix);
        if (own->encoded)
            pf_s3_decode_key(own->key);
        valid = own->key[0] && strncmp(own->key, own->s3->prefix, prefix) == 0;
        own->entry.key = own->key + prefix;
        own->entry.etag = own->etag;
        if (valid)
            PF_TRY(own->page->each(own->page->context, &own->entry, err));
        own->key[0] = '\0';
    }
    return valid ? SLUICE_OK : pf_fail_store(err, SLUICE_IO, "the object store's listing has an invalid entry");
}

static sluice_status read_page(const pf_s3 *s3, const pf_buffer *response, pf_object_page *page, sluice_error *err)
{
    listing own = {.s3 = s3, .page = page};
    char truncated[8], encoding[8], token[4096];
    if (!pf_s3_xml_find(response, "ListBucketResult/IsTruncated", truncated, sizeof truncated))
        return pf_fail_store(err, SLUICE_IO, "the object store's reply is not a listing");
    bool more = strcmp(truncated, "true") == 0;
    if (more && (!pf_s3_xml_find(response, "ListBucketResult/NextContinuationToken", token, sizeof token) ||
                 !token[0] || (page->token.length > 0 && strcmp(token, (const char *)page->token.data) == 0)))
        return pf_fail_store(err, SLUICE_IO, "the object store cannot continue a listing");
    own.encoded = pf_s3_xml_find(response, "ListBucketResult/EncodingType", encoding, sizeof encoding) && encoding[0];
    page->token.length = 0;
    if (more)
        PF_TRY(pf_buffer_append(&page->token, token, strlen(token) + 1, err));
    return pf_s3_xml_walk(response, take_element, &own, err);
}

static sluice_status list(pf_objects *objects, const char *prefix, pf_object_page *page, sluice_error *err)
{
    pf_s3 *s3 = (pf_s3 *)objects;
    pf_buffer query = {0};
    pf_object_request request = {.verb = PF_OBJECT_GET};
    pf_s3_call call = {.method = "GET", .request = &request, .failures = page->failures};
    sluice_status status;
    if (page->token.length > 0) {
        PF_GOTO(status, done, pf_buffer_append_text(&query, "continuation-token=", err));
        PF_GOTO(status, done, pf_s3_encode(&query, (const char *)page->token.data, false, err));
        PF_GOTO(status, done, pf_buffer_append_text(&query, "&", err));
    }
    PF_GOTO(status, done, pf_buffer_append_text(&query, "encoding-type=url&list-type=2&prefix=", err));
    PF_GOTO(status, done, pf_s3_encode(&query, s3->prefix, false, err));
    PF_GOTO(status, done, pf_s3_encode(&query, prefix, false, err));
    call.query = (const char *)query.data;
    PF_GOTO(status, done, pf_s3_perform(s3, &call, 1, err));
    page->reply = call.reply;
    if (call.reply == PF_REPLY_DONE)
        status = read_page(s3, &call.response, page, err);
done:
    pf_buffer_free(&query);
    pf_buffer_free(&call.response);
    return status;
}

/* ---- handles ---- */

static void close_handle(pf_objects *objects)
{
    pf_s3 *s3 = (pf_s3 *)objects;
    pf_s3_disconnect(s3);
    free(s3->bucket_url);
    free(s3->bucket);
    free(s3->prefix);
    free(s3->location);
    free(s3->authorities);
    free(s3->profile);
    free(s3);
}

bool pf_is_s3_url(const char *text)
{
    return strncmp(text, "s3://", 5) == 0;
}

void pf_s3_hint_scheme(const char *path, sluice_error *err)
{
    if (!pf_is_s3_url(path) &&
        (strncasecmp(path, "s3:/", 4) == 0 || strncasecmp(path, "s3a:/", 5) == 0 || strncasecmp(path, "s3n:/", 5) == 0))
        pf_hint(err, "this was taken as a local path; write an S3 address as s3://BUCKET/PATH");
}

static sluice_status parse_url(pf_s3 *s3, const char *url, sluice_error *err)
{
    const char *bucket = url + 5;
    size_t length = strspn(bucket, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_");
    if (length < 3 || length > 255 || (bucket[length] && bucket[length] != '/')) /* not echoed: it may hold keys */
        return pf_fail(err, SLUICE_USAGE,
                       "an S3 address is s3://BUCKET/PATH, where BUCKET has 3 to 255 letters, digits, dots, "
                       "hyphens or underscores");
    const char *prefix = bucket + length + (bucket[length] == '/');
    size_t prefix_length = strlen(prefix);
    while (prefix_length > 0 && prefix[prefix_length - 1] == '/')
        prefix_length--;
    s3->bucket = strndup(bucket, length);
    if (!s3->bucket || asprintf(&s3->prefix, "%.*s%s", (int)prefix_length, prefix, prefix_length ? "/" : "") < 0)
        return pf_fail_memory(err);
    return SLUICE_OK;
}

static const pf_objects_methods s3_methods = {.exchange = exchange, .list = list, .close = close_handle};

bool pf_objects_is_s3(const pf_objects *objects)
{
    return objects->methods == &s3_methods;
}

/* The caller closes *ret_s3, also after an error. */
static sluice_status make_handle(const char *url, const char *profile, pf_s3 **ret_s3, sluice_error *err)
{
    pf_s3 *s3 = *ret_s3 = calloc(1, sizeof *s3);
    if (!s3)
        return pf_fail_memory(err);
    s3->port.methods = &s3_methods;
    PF_TRY(parse_url(s3, url, err));
    if (profile && !(s3->profile = strdup(profile)))
        return pf_fail_memory(err);
    PF_TRY(pf_blame_store(pf_s3_configure(s3, err), PF_REASON_STORE_SETUP, err));
    return asprintf(&s3->location, "%s/%s", s3->bucket_url, s3->prefix) < 0 ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status pf_s3_check(const char *url, const char *profile, sluice_error *err)
{
    pf_s3 *s3 = NULL;
    sluice_status status = make_handle(url, profile, &s3, err);
    pf_objects_close((pf_objects *)s3);
    return status;
}

static const char *used_profile;

void pf_s3_use_profile(const char *profile)
{
    used_profile = profile;
}

sluice_status pf_s3_open(const char *url, pf_objects **ret_objects, sluice_error *err)
{
    pf_s3 *s3 = NULL;
    sluice_status status = make_handle(url, used_profile, &s3, err);
    if (status == SLUICE_OK)
        status = pf_s3_credentials_renew(&s3->credentials, s3->profile, false, err);
    if (status == SLUICE_OK)
        *ret_objects = &s3->port;
    else
        pf_objects_close((pf_objects *)s3);
    return status;
}

const char *pf_s3_location(const pf_objects *objects)
{
    return ((const pf_s3 *)objects)->location;
}

uint64_t pf_s3_address_hash(const pf_objects *objects)
{
    if (!pf_objects_is_s3(objects))
        return 0;
    const pf_s3 *s3 = (const pf_s3 *)objects;
    return pf_xxh64_of(s3->bucket, strlen(s3->bucket)) - pf_xxh64_of(s3->prefix, strlen(s3->prefix));
}

uint64_t pf_s3_credentials_hash(const pf_objects *objects)
{
    return pf_objects_is_s3(objects) ? ((const pf_s3 *)objects)->credentials.fingerprint : 0;
}
