#include "platform/http_client.h"
#include "platform/library.h"
#define CURL_DISABLE_TYPECHECK /* its macros would replace the members below */
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BUFFER_BYTES    (512L << 10)
#define CONNECT_SECONDS 30L

#define FUNCTIONS(X)                                                                                                   \
    X(easy_cleanup);                                                                                                   \
    X(easy_getinfo);                                                                                                   \
    X(easy_init);                                                                                                      \
    X(easy_perform);                                                                                                   \
    X(easy_setopt);                                                                                                    \
    X(easy_strerror);                                                                                                  \
    X(mime_addpart);                                                                                                   \
    X(mime_data_cb);                                                                                                   \
    X(mime_filename);                                                                                                  \
    X(mime_free);                                                                                                      \
    X(mime_init);                                                                                                      \
    X(mime_name);                                                                                                      \
    X(slist_append);                                                                                                   \
    X(slist_free_all)
#define DECLARE(name) __typeof__(curl_##name) *(name)
#define FIND(name)    PF_TRY(pf_library_find("libcurl.so.4", "curl_" #name, &own->name, err))

typedef struct transfer {
    FUNCTIONS(DECLARE);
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
    (void)own->easy_getinfo(own->easy, CURLINFO_RESPONSE_CODE, &own->post->status);
    (void)own->easy_getinfo(own->easy, CURLINFO_CONTENT_TYPE, &type);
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
    own->mime = own->mime_init(own->easy);
    if (!own->uploads || !own->mime)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < post->part_count; i++) {
        upload *source = &own->uploads[i];
        *source = (upload){.transfer = own, .input = post->parts[i].input};
        PF_TRY(pf_input_identify(source->input, &source->identity, err));
        curl_mimepart *part = own->mime_addpart(own->mime);
        if (!part || own->mime_name(part, post->parts[i].name) || own->mime_filename(part, post->parts[i].file) ||
            own->mime_data_cb(part, (curl_off_t)source->identity.size, read_part, NULL, NULL, source))
            return pf_fail_memory(err);
    }
    return SLUICE_OK;
}

static bool is_loopback(const char *url)
{
    const char *host = strstr(url, "://") + 3;
    size_t length = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":/");
    return strncmp(host, "[::1]", 5) == 0 || (length == 9 && strncmp(host, "localhost", 9) == 0) ||
           (strncmp(host, "127.", 4) == 0 && strspn(host, "0123456789.") == length);
}

static sluice_status prepare(transfer *own, sluice_error *err)
{
    const pf_http_post *post = own->post;
    const char *authorities = getenv("SSL_CERT_FILE");
    FUNCTIONS(FIND);
    own->easy = own->easy_init();
    if (!own->easy)
        return pf_fail_memory(err);
    for (const char *const *header = post->headers; *header; header++) {
        struct curl_slist *longer = own->slist_append(own->headers, *header);
        if (!longer)
            return pf_fail_memory(err);
        own->headers = longer;
    }
    if (post->part_count > 0)
        PF_TRY(add_parts(own, err));
#define SET(option, value) (own->easy_setopt(own->easy, CURLOPT_##option, value) == CURLE_OK)
    bool set =
        SET(URL, post->url) && SET(HTTPHEADER, own->headers) && SET(ERRORBUFFER, own->problem) && SET(NOSIGNAL, 1L) &&
        SET(TCP_KEEPALIVE, 1L) && SET(CONNECTTIMEOUT, CONNECT_SECONDS) && SET(BUFFERSIZE, BUFFER_BYTES) &&
        SET(UPLOAD_BUFFERSIZE, BUFFER_BYTES) && SET(WRITEFUNCTION, take_body) && SET(WRITEDATA, own) &&
        SET(XFERINFOFUNCTION, check_cancelled) && SET(XFERINFODATA, own) && SET(NOPROGRESS, 0L) &&
        (!is_loopback(post->url) || SET(PROXY, "")) && (!authorities || !*authorities || SET(CAINFO, authorities)) &&
        (own->mime
             ? SET(MIMEPOST, own->mime)
             : SET(POSTFIELDSIZE_LARGE, (curl_off_t)post->length) && SET(POSTFIELDS, post->length ? post->body : ""));
#undef SET
    return set ? SLUICE_OK : pf_fail(err, SLUICE_IO, "libcurl refused the request's options");
}

static sluice_status perform(transfer *own, sluice_error *err)
{
    long sent = 0;
    CURLcode code = own->easy_perform(own->easy);
    own->post->sent = own->easy_getinfo(own->easy, CURLINFO_REQUEST_SIZE, &sent) != CURLE_OK || sent > 0;
    note_response(own);
    if (code == CURLE_OK)
        return SLUICE_OK;
    if (own->failure.code != SLUICE_OK) {
        if (err)
            *err = own->failure;
        return own->failure.code;
    }
    return pf_fail_private(err, code == CURLE_URL_MALFORMAT ? SLUICE_USAGE : SLUICE_IO,
                           "the request to the host failed", "the request to the host failed: %s",
                           own->problem[0] ? own->problem : own->easy_strerror(code));
}

sluice_status pf_http_run(pf_http_post *post, sluice_error *err)
{
    transfer own = {.post = post};
    sluice_status status = prepare(&own, err);
    if (status == SLUICE_OK)
        status = perform(&own, err);
    if (own.easy) {
        own.easy_cleanup(own.easy);
        own.mime_free(own.mime);
        own.slist_free_all(own.headers);
    }
    free(own.uploads);
    return status;
}
