#include "platform/net/http_client.h"
#include "platform/net/libcurl.h"
#include "platform/reason.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONNECT_SECONDS 30L

typedef struct transfer {
    pf_curl curl;
    pf_http_post *post;
    CURL *easy;
    struct curl_slist *headers;
    curl_mime *mime;
    struct upload *uploads;
    sluice_error failure; /* of a callback */
    char problem[CURL_ERROR_SIZE];
} transfer;

typedef struct upload {
    transfer *transfer;
    pf_input *input;
    pf_input_identity identity;
    uint64_t offset;
} upload;

static size_t read_part(char *bytes, size_t size, size_t count, void *context)
{
    upload *part = context;
    sluice_error *err = &part->transfer->failure;
    uint64_t left = part->identity.size - part->offset;
    size_t wanted = size * count < left ? size * count : (size_t)left, got = 0;
    if (pf_input_read_at(part->input, part->offset, bytes, wanted, &got, err) != SLUICE_OK)
        return CURL_READFUNC_ABORT;
    part->offset += got;
    if ((got < wanted || got == left) && pf_input_check(part->input, &part->identity, err) != SLUICE_OK)
        return CURL_READFUNC_ABORT;
    return got < wanted ? CURL_READFUNC_ABORT : got;
}

static void note_response(transfer *own)
{
    const char *type = NULL;
    (void)own->curl.easy_getinfo(own->easy, CURLINFO_RESPONSE_CODE, &own->post->status);
    (void)own->curl.easy_getinfo(own->easy, CURLINFO_CONTENT_TYPE, &type);
    (void)snprintf(own->post->content_type, sizeof own->post->content_type, "%s", type ? type : "");
}

static size_t take_body(char *bytes, size_t size, size_t count, void *context)
{
    transfer *own = context;
    if (own->post->status == 0)
        note_response(own);
    return own->post->receive(own->post->context, bytes, size * count, &own->failure) == SLUICE_OK ? size * count : 0;
}

static int check_cancelled(void *context, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    transfer *own = context;
    (void)down_total, (void)down, (void)up_total, (void)up;
    if (!own->post->cancelled(own->post->context))
        return 0;
    pf_fail(&own->failure, SLUICE_CANCELLED, "the request was interrupted");
    return 1;
}

static sluice_status add_parts(transfer *own, sluice_error *err)
{
    const pf_http_post *post = own->post;
    own->uploads = calloc(post->part_count, sizeof *own->uploads);
    own->mime = own->curl.mime_init(own->easy);
    if (!own->uploads || !own->mime)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < post->part_count; i++) {
        upload *source = &own->uploads[i];
        *source = (upload){.transfer = own, .input = post->parts[i].input};
        PF_TRY(pf_input_identify(source->input, &source->identity, err));
        curl_mimepart *part = own->curl.mime_addpart(own->mime);
        if (!part || own->curl.mime_name(part, post->parts[i].name) ||
            own->curl.mime_filename(part, post->parts[i].file) ||
            own->curl.mime_data_cb(part, (curl_off_t)source->identity.size, read_part, NULL, NULL, source))
            return pf_fail_memory(err);
    }
    return SLUICE_OK;
}

static sluice_status prepare(transfer *own, sluice_error *err)
{
    const pf_http_post *post = own->post;
    PF_TRY(pf_curl_load(&own->curl, err));
    own->easy = own->curl.easy_init();
    if (!own->easy)
        return pf_fail_memory(err);
    for (const char *const *header = post->headers; *header; header++)
        PF_TRY(pf_curl_append(&own->curl, &own->headers, *header, err));
    if (post->part_count > 0)
        PF_TRY(add_parts(own, err));
#define SET(option, value) (own->curl.easy_setopt(own->easy, CURLOPT_##option, value) == CURLE_OK)
    bool set = pf_curl_prepare(&own->curl, own->easy, post->url, NULL) && SET(HTTPHEADER, own->headers) &&
               SET(ERRORBUFFER, own->problem) && SET(CONNECTTIMEOUT, CONNECT_SECONDS) &&
               SET(WRITEFUNCTION, take_body) && SET(WRITEDATA, own) && SET(XFERINFOFUNCTION, check_cancelled) &&
               SET(XFERINFODATA, own) && SET(NOPROGRESS, 0L) && SET(CUSTOMREQUEST, post->verb) &&
               (own->mime ? SET(MIMEPOST, own->mime)
                          : SET(POSTFIELDSIZE_LARGE, (curl_off_t)post->length) &&
                                SET(POSTFIELDS, post->length ? post->body : ""));
    if (post->is_direct)
        set = set && SET(PROXY, "");
    if (post->trusts_any_certificate)
        set = set && SET(SSL_VERIFYPEER, 0L) && SET(SSL_VERIFYHOST, 0L);
#undef SET
    return set ? SLUICE_OK : pf_fail(err, SLUICE_IO, "libcurl refused the request's options");
}

static sluice_status perform(transfer *own, sluice_error *err)
{
    long sent = 0;
    CURLcode code = own->curl.easy_perform(own->easy);
    own->post->sent = own->curl.easy_getinfo(own->easy, CURLINFO_REQUEST_SIZE, &sent) != CURLE_OK || sent > 0;
    note_response(own);
    if (code == CURLE_OK)
        return SLUICE_OK;
    if (own->failure.code != SLUICE_OK) {
        if (err)
            *err = own->failure;
        return own->failure.code;
    }
    const sluice_status status =
        pf_fail_private_for(err, code == CURLE_URL_MALFORMAT ? SLUICE_USAGE : SLUICE_IO, PF_REASON_HOST_REQUEST,
                            "the request to the host failed", "the request to the host failed: %s",
                            own->problem[0] ? own->problem : own->curl.easy_strerror(code));
    if (!own->post->sent && (code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT))
        pf_details(err, "{\"connected\":false}");
    return status;
}

sluice_status pf_http_require(sluice_error *err)
{
    (void)err;
    return SLUICE_OK;
}

sluice_status pf_http_run(pf_http_post *post, sluice_error *err)
{
    transfer own = {.post = post};
    sluice_status status = prepare(&own, err);
    if (status == SLUICE_OK)
        status = perform(&own, err);
    if (own.easy) {
        own.curl.easy_cleanup(own.easy);
        own.curl.mime_free(own.mime);
        own.curl.slist_free_all(own.headers);
    }
    free(own.uploads);
    return status;
}
