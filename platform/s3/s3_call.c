/*
 * Signed HTTP calls to an S3 server, in parallel on one thread, and the meaning of their replies.
 *
 * The signature covers Content-MD5, which the server checks against the body, so the body is not hashed a second time.
 * MD5 is a quarter of a load's processor time, so large bodies get CRC-32C instead if the server is known to check that.
 * One that refuses it, or does not confirm it, gets this body again and all later ones with MD5.
 * If-Match has the quoted ETag that HTTP defines and R2 demands. Ceph compares with the bare one, so until the server has
 * accepted one form, a refused request is sent again with the other. A refusal has no effect, so that is safe.
 * So is sending a call again with the region that its refusal names, or with new keys after a denial.
 * Of an error reply only the code is reported: its text can echo the key id and the session token.
 */
#define OPENSSL_SUPPRESS_DEPRECATED /* see digest.c */
#include "platform/crc32c.h"
#include "platform/percent.h"
#include "platform/reason.h"
#include "platform/s3/s3_impl.h"
#include <arpa/inet.h>
#include <inttypes.h>
#include <netdb.h>
#include <openssl/evp.h>
#include <openssl/md5.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define PARALLEL           16
#define CONNECT_SECONDS    10L
#define ROUNDS             3u /* of one batch: a new region, new keys, and the last */
#define POLL_MS            200
#define ADDRESSES_MS       60000
#define MAX_RESPONSE_BYTES (32 << 20)
#define BLOCK_BYTES        ((size_t)2 << 20)
#define CRC_FROM_BYTES     (1u << 20)
#define CRC_HEADER         "x-amz-checksum-crc32c"
#define VERSION_HEADER     "x-amz-version-id:"
#define QUOTA_CODES        " QuotaExceeded XMinioAdminBucketQuotaExceeded "
/* Transient errors after which a write may still take effect. */
#define IN_DOUBT_CODES                                                                                                 \
    " InternalError ServiceUnavailable ClientDisconnect ClientDisconnected RequestTimeoutException "                   \
    "PriorRequestNotComplete TransactionInProgressException "

typedef struct transfer {
    pf_s3 *s3;
    pf_s3_call *call; /* NULL: the slot is free */
    CURL *easy;
    struct curl_slist *headers;
    bool connected, bare_etag, has_stalled;
    long quoted_status; /* with which the quoted ETag was refused, if this is the second form */
    uint64_t sent, received;
    curl_off_t moved;           /* bytes of the bodies, in both directions */
    int64_t moved_ms;           /* when a byte last moved; 0 until libcurl begins the transfer */
    int64_t longest_silence_ms; /* that has ended */
    int64_t stall_limit_ms;
    uint64_t signed_keys; /* their fingerprint */
    char signed_region[64];
    pf_buffer block;                      /* the end of what was received, not yet written */
    char region[64];                      /* where the server says that the bucket is */
    char crc_sent[12], crc_confirmed[12]; /* in Base64, or empty */
    sluice_status status;                 /* of a callback */
    sluice_error *err;
} transfer;

sluice_status pf_s3_encode(pf_buffer *url, const char *text, bool keep_slashes, sluice_error *err)
{
    return pf_percent_append(url, text, keep_slashes ? "-._~/" : "-._~", err);
}

/* ---- connections ---- */

void pf_s3_disconnect(pf_s3 *s3)
{
    /* A forked child abandons its copy: closing a connection would end the parent's TLS session. */
    if (s3->multi && s3->owner == getpid())
        (void)s3->curl.multi_cleanup(s3->multi);
    if (s3->addresses)
        s3->curl.slist_free_all(s3->addresses);
    s3->multi = NULL;
    s3->addresses = NULL;
}

static sluice_status connect_once(pf_s3 *s3, sluice_error *err)
{
    if (s3->multi && s3->owner == getpid())
        return SLUICE_OK;
    pf_s3_disconnect(s3);
    PF_TRY(pf_blame_store(pf_curl_load(&s3->curl, err), PF_REASON_STORE_SETUP, err));
    s3->owner = getpid();
    s3->multi = s3->curl.multi_init();
    if (!s3->multi || s3->curl.multi_setopt(s3->multi, CURLMOPT_MAXCONNECTS, (long)PARALLEL) != CURLM_OK)
        return pf_fail_memory(err);
    return SLUICE_OK;
}

/* libcurl would resolve the server's name on a thread, so it is given the addresses. A name that cannot be resolved
 * here is left to libcurl, which may know a proxy, and joins its thread before the transfer ends. */
static sluice_status resolve(pf_s3 *s3, sluice_error *err)
{
    const char *host = strstr(s3->bucket_url, "://") + 3;
    size_t length = strcspn(host, ":/");
    if (host[0] == '[' || (s3->addresses && !pf_deadline_passed(s3->addresses_expire)))
        return SLUICE_OK;
    char name[NI_MAXHOST];
    (void)snprintf(name, sizeof name, "%.*s", (int)length, host);
    long port = host[length] == ':' ? strtol(host + length + 1, NULL, 10) : s3->bucket_url[4] == 's' ? 443 : 80;
    struct addrinfo *found = NULL;
    s3->curl.slist_free_all(s3->addresses);
    s3->addresses = NULL;
    if (getaddrinfo(name, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0)
        return SLUICE_OK;
    char line[2 * NI_MAXHOST];
    size_t used = (size_t)snprintf(line, sizeof line, "+%s:%ld:", name, port);
    for (const struct addrinfo *each = found; each && used + 80 < sizeof line; each = each->ai_next) {
        char number[64];
        if (getnameinfo(each->ai_addr, each->ai_addrlen, number, sizeof number, NULL, 0, NI_NUMERICHOST) == 0)
            used += (size_t)snprintf(line + used, 80, each->ai_family == AF_INET6 ? "[%s]," : "%s,", number);
    }
    freeaddrinfo(found);
    line[used - 1] = '\0';
    s3->addresses_expire = pf_deadline_in_ms(ADDRESSES_MS);
    return pf_curl_append(&s3->curl, &s3->addresses, line, err);
}

/* ---- one transfer ---- */

static long http_status(const transfer *own)
{
    long status = 0;
    (void)own->s3->curl.easy_getinfo(own->easy, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static bool reads_object(const pf_s3_call *call)
{
    return call->request->verb == PF_OBJECT_GET && call->request->key;
}

static size_t send_body(char *bytes, size_t size, size_t count, void *context)
{
    transfer *own = context;
    uint64_t left = own->call->request->length - own->sent;
    size_t length = size * count < left ? size * count : (size_t)left;
    own->status = pf_object_read(own->call->request, own->call->body_offset + own->sent, bytes, length, own->err);
    own->sent += length;
    return own->status == SLUICE_OK ? length : CURL_READFUNC_ABORT;
}

static int64_t measure_silence_ms(const transfer *own)
{
    return own->moved_ms ? pf_monotonic_ns() / 1000000 - own->moved_ms : 0;
}

static void end_silence(transfer *own)
{
    const int64_t silence_ms = measure_silence_ms(own);
    if (silence_ms > own->longest_silence_ms)
        own->longest_silence_ms = silence_ms;
    own->moved_ms = pf_monotonic_ns() / 1000000;
}

/* libcurl sends a request again by itself if a reused connection closes without a reply. */
static int note_sending(void *context, char *server, char *local, int server_port, int local_port) // NOLINT: its type
{
    transfer *own = context;
    (void)server, (void)local, (void)server_port, (void)local_port;
    own->call->in_doubt |= own->connected;
    own->connected = true;
    end_silence(own);
    return CURL_PREREQFUNC_OK;
}

/* libcurl's own limit is a speed, which the occasional blanks of a server that completes an upload do not reach. */
static int note_progress(void *context, curl_off_t to_receive, curl_off_t received, curl_off_t to_send, curl_off_t sent)
{
    transfer *own = context;
    (void)to_receive, (void)to_send;
    if (received + sent != own->moved || !own->moved_ms)
        end_silence(own);
    own->moved = received + sent;
    own->has_stalled = measure_silence_ms(own) >= pf_s3_stall_extend_ms(own->stall_limit_ms, own->received);
    return own->has_stalled;
}

static int rewind_body(void *context, curl_off_t offset, int origin)
{
    transfer *own = context;
    (void)origin;
    own->sent = (uint64_t)offset;
    return CURL_SEEKFUNC_OK;
}

static sluice_status write_block(transfer *own, sluice_error *err)
{
    size_t length = own->block.length;
    own->block.length = 0;
    return length ? pf_object_write(own->call->request, own->received - length, own->block.data, length, err)
                  : SLUICE_OK;
}

/* Large aligned writes give a file large pages in the kernel's cache, which halves the cost of mapping it later. */
static sluice_status receive_content(transfer *own, const char *bytes, size_t length)
{
    const uint64_t expected = own->call->request->length;
    if (own->received == 0) /* growing would copy it again */
        PF_TRY(pf_buffer_reserve(&own->block, expected < BLOCK_BYTES ? (size_t)expected : BLOCK_BYTES, own->err));
    for (size_t at = 0, piece; at < length; at += piece) {
        piece = BLOCK_BYTES - own->block.length < length - at ? BLOCK_BYTES - own->block.length : length - at;
        PF_TRY(pf_buffer_append(&own->block, bytes + at, piece, own->err));
        own->received += piece;
        if (own->block.length == BLOCK_BYTES)
            PF_TRY(write_block(own, own->err));
    }
    return SLUICE_OK;
}

static size_t receive_body(char *bytes, size_t size, size_t count, void *context)
{
    transfer *own = context;
    const pf_object_request *request = own->call->request;
    size_t length = size * count;
    long status = http_status(own);
    if (!reads_object(own->call) || status / 100 != 2)
        own->status = own->call->response.length + length > MAX_RESPONSE_BYTES
                          ? pf_fail_store(own->err, SLUICE_IO, "the object store's reply is too long")
                          : pf_buffer_append(&own->call->response, bytes, length, own->err);
    else if (request->length > 0 && (own->received + length > request->length || (status != 206 && request->offset)))
        own->status = pf_fail_store(own->err, SLUICE_IO, "the object store ignores the Range header");
    else
        own->status = receive_content(own, bytes, length);
    return own->status == SLUICE_OK ? length : 0;
}

/* Quotes are dropped. */
static void copy_header(const char *line, size_t length, const char *name, char *ret_value, size_t size)
{
    size_t at = strlen(name), used = 0;
    if (length < at || strncasecmp(line, name, at) != 0)
        return;
    for (; at < length && used + 1 < size; at++)
        if (line[at] > ' ' && line[at] < 127 && line[at] != '"')
            ret_value[used++] = line[at];
    ret_value[used] = '\0';
}

static size_t receive_header(char *line, size_t size, size_t count, void *context)
{
    transfer *own = context;
    end_silence(own);
    if (http_status(own) == 412) /* MinIO closes the connection without saying so, and a resend would be in doubt */
        (void)own->s3->curl.easy_setopt(own->easy, CURLOPT_FORBID_REUSE, 1L);
    own->s3->has_versions |=
        size * count > strlen(VERSION_HEADER) && strncasecmp(line, VERSION_HEADER, strlen(VERSION_HEADER)) == 0;
    copy_header(line, size * count, "server:", own->s3->server, sizeof own->s3->server);
    copy_header(line, size * count, CRC_HEADER ":", own->crc_confirmed, sizeof own->crc_confirmed);
    copy_header(line, size * count, "etag:", own->call->request->etag, PF_ETAG_BYTES);
    copy_header(line, size * count, "x-amz-bucket-region:", own->region, sizeof own->region);
    return size * count;
}

/* Only for a request that is safe to repeat, and not for the parts of an upload, which would have to announce it. */
static bool may_use_crc(const transfer *own)
{
    const pf_s3 *s3 = own->s3;
    const pf_object_request *request = own->call->request;
    return request->length >= CRC_FROM_BYTES && !own->call->query && !request->if_match && !request->if_absent &&
           !s3->lacks_crc && (strcmp(s3->server, "AmazonS3") == 0 || strcmp(s3->server, "MinIO") == 0) &&
           pf_crc32c_is_available();
}

static sluice_status add_body_headers(transfer *own, pf_s3_headers *headers, sluice_error *err)
{
    const pf_object_request *request = own->call->request;
    const bool uses_crc = may_use_crc(own);
    unsigned char piece[32 << 10], digest[MD5_DIGEST_LENGTH], text[25];
    uint32_t crc = 0;
    MD5_CTX md5;
    (void)MD5_Init(&md5);
    for (uint64_t at = 0; at < request->length; at += sizeof piece) {
        size_t length = request->length - at < sizeof piece ? (size_t)(request->length - at) : sizeof piece;
        PF_TRY(pf_object_read(request, own->call->body_offset + at, piece, length, err));
        if (uses_crc)
            crc = pf_crc32c(crc, piece, length);
        else
            (void)MD5_Update(&md5, piece, length);
    }
    PF_TRY(pf_s3_header_add(headers, "content-type", "application/octet-stream", err));
    if (uses_crc) {
        crc = htonl(crc);
        (void)EVP_EncodeBlock((unsigned char *)own->crc_sent, (const unsigned char *)&crc, sizeof crc);
        return pf_s3_header_add(headers, CRC_HEADER, own->crc_sent, err);
    }
    (void)MD5_Final(digest, &md5);
    (void)EVP_EncodeBlock(text, digest, sizeof digest);
    return pf_s3_header_add(headers, "content-md5", (const char *)text, err);
}

static sluice_status add_headers(transfer *own, pf_s3_headers *headers, sluice_error *err)
{
    const pf_object_request *request = own->call->request;
    char value[PF_ETAG_BYTES + 64];
    if (request->if_match && !request->if_match[0]) /* libcurl would drop the header, and with it the condition */
        return pf_fail_store(err, SLUICE_IO, "the object store sent no ETag");
    if (request->if_match) {
        (void)snprintf(value, sizeof value, "\"%s\"", request->if_match);
        PF_TRY(pf_s3_header_add(headers, "if-match", own->bare_etag ? request->if_match : value, err));
    }
    if (request->if_absent)
        PF_TRY(pf_s3_header_add(headers, "if-none-match", "*", err));
    if (request->verb == PF_OBJECT_GET && request->length > 0) {
        (void)snprintf(value, sizeof value, "bytes=%" PRIu64 "-%" PRIu64, request->offset,
                       request->offset + request->length - 1);
        return pf_s3_header_add(headers, "range", value, err);
    }
    return request->verb == PF_OBJECT_PUT ? add_body_headers(own, headers, err) : SLUICE_OK;
}

static sluice_status make_headers(transfer *own, const char *url, sluice_error *err)
{
    pf_s3_headers headers = {0};
    sluice_status status = add_headers(own, &headers, err);
    if (status == SLUICE_OK)
        status = pf_s3_sign(own->s3, own->call->method, url, &headers, err);
    for (size_t i = 0; i < headers.count && status == SLUICE_OK; i++) {
        const char *line = pf_arena_format(&headers.arena, "%s: %s", headers.items[i].name, headers.items[i].value);
        status = line ? pf_curl_append(&own->s3->curl, &own->headers, line, err) : pf_fail_memory(err);
    }
    pf_arena_free(&headers.arena);
    return status;
}

static sluice_status make_url(const pf_s3 *s3, const pf_s3_call *call, pf_buffer *url, sluice_error *err)
{
    PF_TRY(pf_buffer_append_format(url, err, "%s/", s3->bucket_url));
    if (call->request->key) {
        PF_TRY(pf_s3_encode(url, s3->prefix, true, err));
        PF_TRY(pf_s3_encode(url, call->request->key, true, err));
    }
    if (call->query)
        PF_TRY(pf_buffer_append_format(url, err, "?%s", call->query));
    return pf_buffer_append(url, "", 1, err);
}

static bool set_options(transfer *own, const char *url)
{
    const pf_s3 *s3 = own->s3;
    const pf_object_request *request = own->call->request;
#define SET(option, value) (s3->curl.easy_setopt(own->easy, CURLOPT_##option, value) == CURLE_OK)
    /* A body is sent as libcurl sends a POST's, which waits for "100 Continue" only before a large one. */
    return pf_curl_prepare(&s3->curl, own->easy, url, s3->authorities) && SET(CUSTOMREQUEST, own->call->method) &&
           SET(HTTPHEADER, own->headers) && SET(PATH_AS_IS, 1L) && SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
           SET(RESOLVE, s3->addresses) && SET(CONNECTTIMEOUT, CONNECT_SECONDS) && SET(NOPROGRESS, 0L) &&
           SET(XFERINFOFUNCTION, note_progress) && SET(XFERINFODATA, own) && SET(WRITEFUNCTION, receive_body) &&
           SET(WRITEDATA, own) && SET(HEADERFUNCTION, receive_header) && SET(HEADERDATA, own) &&
           SET(PREREQFUNCTION, note_sending) && SET(PREREQDATA, own) &&
           (request->verb != PF_OBJECT_HEAD || SET(NOBODY, 1L)) &&
           (request->verb != PF_OBJECT_PUT ||
            (SET(POST, 1L) && SET(POSTFIELDSIZE_LARGE, (curl_off_t)request->length) && SET(READFUNCTION, send_body) &&
             SET(READDATA, own) && SET(SEEKFUNCTION, rewind_body) && SET(SEEKDATA, own)));
#undef SET
}

/* A POST can make the server work on many objects, so its size says nothing about its time. */
static int64_t choose_stall_limit_ms(const pf_s3 *s3, const pf_s3_call *call)
{
    const pf_object_request *request = call->request;
    if (strcmp(call->method, "POST") == 0 || !pf_objects_may_retry(&s3->port, call->failures + 1))
        return PF_S3_SILENT_MS;
    return pf_s3_stall_limit_ms(&s3->stalls, request->verb == PF_OBJECT_PUT ? request->length : 0, call->failures);
}

static sluice_status start(transfer *own, sluice_error *err)
{
    pf_s3 *s3 = own->s3;
    pf_buffer url = {0};
    sluice_status status;
    own->call->response.length = 0;
    PF_GOTO(status, done, pf_s3_credentials_renew(&s3->credentials, s3->profile, false, err));
    own->signed_keys = s3->credentials.fingerprint;
    memcpy(own->signed_region, s3->region, sizeof own->signed_region);
    own->stall_limit_ms = choose_stall_limit_ms(s3, own->call);
    PF_GOTO(status, done, make_url(s3, own->call, &url, err));
    PF_GOTO(status, done, make_headers(own, (const char *)url.data, err));
    own->easy = s3->curl.easy_init();
    if (!own->easy || !set_options(own, (const char *)url.data) || s3->curl.multi_add_handle(s3->multi, own->easy))
        status = pf_blame_store(
            pf_fail(err, SLUICE_IO, "libcurl refused the request's options; S3 needs version 7.88 or later"),
            PF_REASON_STORE_SETUP, err);
    else
        own->call->reply = PF_REPLY_LOST; /* until the server says otherwise */
done:
    pf_buffer_free(&url);
    return status;
}

static void release(transfer *own)
{
    const pf_curl *curl = &own->s3->curl;
    if (own->easy) {
        (void)curl->multi_remove_handle(own->s3->multi, own->easy);
        curl->easy_cleanup(own->easy);
    }
    curl->slist_free_all(own->headers);
    pf_buffer_free(&own->block);
    *own = (transfer){0};
}

/* ---- replies ---- */

static sluice_status judge_broken(const transfer *own, CURLcode result, sluice_error *err)
{
    pf_s3 *s3 = own->s3;
    if (!own->connected)
        own->call->reply = PF_REPLY_BUSY;
    s3->addresses_expire = PF_AT_ONCE;
    const char *problem = own->call->reply == PF_REPLY_BUSY ? "cannot connect to the object store"
                                                            : "the connection to the object store was lost";
    bool untrusted = result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE;
    bool lasting = untrusted || result == CURLE_URL_MALFORMAT;
    pf_fail_private(err, lasting ? SLUICE_IO : SLUICE_TIMEOUT, problem, "%s at %s: %s", problem, s3->bucket_url,
                    s3->curl.easy_strerror(result == CURLE_ABORTED_BY_CALLBACK ? CURLE_OPERATION_TIMEDOUT : result));
    (void)pf_blame_store(SLUICE_IO, PF_REASON_STORE_REQUEST, err);
    pf_hint(err, untrusted ? "its certificate could not be verified; name a private authority's file in AWS_CA_BUNDLE"
                           : "check AWS_ENDPOINT_URL, the network and the server");
    return lasting ? SLUICE_IO : SLUICE_OK;
}

static bool is_among(const char *code, const char *words)
{
    char word[PF_S3_CODE_BYTES + 2];
    (void)snprintf(word, sizeof word, " %s ", code);
    return strstr(words, word) != NULL;
}

bool pf_s3_is_transient_code(const char *code)
{
    return strstr(code, "Throttl") ||
           is_among(code, IN_DOUBT_CODES "RequestTimeout BadDigest IncompleteBody SlowDown "
                                         "TooManyRequestsException ProvisionedThroughputExceededException "
                                         "RequestLimitExceeded BandwidthLimitExceeded LimitExceededException ");
}

static sluice_status fail_reply(const transfer *own, sluice_status status, const char *problem, const char *code,
                                sluice_error *err)
{
    const char *key = own->call->request->key;
    pf_fail_private(err, status, problem, "%s: %s s3://%s/%s%s: HTTP %ld%s%s", problem, own->call->method,
                    own->s3->bucket, own->s3->prefix, key ? key : "", http_status(own), *code ? " " : "", code);
    return pf_blame_store(status, PF_REASON_STORE_REQUEST, err);
}

/* The reply to a HEAD has no body, and so no code for an expired token. */
static bool denies_access(const transfer *own, long status, const char *code)
{
    return status == 401 || status == 403 || is_among(code, " ExpiredToken InvalidToken TokenRefreshRequired ") ||
           (status == 400 && own->call->request->verb == PF_OBJECT_HEAD);
}

static sluice_status judge_denial(const transfer *own, long status, const char *code, sluice_error *err)
{
    const pf_s3 *s3 = own->s3;
    sluice_status result;
    if (strcmp(code, "NoSuchBucket") == 0) {
        result = fail_reply(own, SLUICE_NOT_FOUND, "the bucket does not exist", code, err);
        pf_hint(err, "create the bucket first, or check its name and AWS_ENDPOINT_URL");
    } else if (status / 100 == 3 || is_among(code, " AuthorizationHeaderMalformed InvalidRegion ")) {
        result = fail_reply(own, SLUICE_USAGE, "the bucket is in another region or at another endpoint", code, err);
        pf_hint(err, "set AWS_REGION to %s", own->region[0] ? own->region : "the bucket's region");
    } else if (strcmp(code, "RequestTimeTooSkewed") == 0) {
        result = fail_reply(own, SLUICE_PERMISSION, "this machine's clock differs from the object store's", code, err);
        pf_set_reason(err, PF_REASON_CLOCK_SKEW);
    } else if (denies_access(own, status, code)) {
        result = fail_reply(own, SLUICE_PERMISSION, "the object store denied access", code, err);
        pf_hint(err, "%s; without s3:ListBucket, even a missing object is denied",
                s3->credentials.key_id[0] ? "check the keys and token (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, "
                                            "AWS_SESSION_TOKEN, or AWS_PROFILE) and their rights to the bucket"
                                          : "SLUICE_S3_CREDENTIALS is anonymous: check the bucket's policy");
    } else if (status == 507 || is_among(code, QUOTA_CODES)) {
        result = fail_reply(own, SLUICE_NO_SPACE, "the object store is full", code, err);
    } else {
        result = fail_reply(own, SLUICE_IO, "the object store refused a request", code, err);
    }
    own->call->reply = status / 100 == 4 ? PF_REPLY_BUSY : PF_REPLY_LOST;
    return result;
}

/* Leaves the reply PF_REPLY_NONE if the call is to be sent again with the bare ETag. */
static sluice_status judge(transfer *own, CURLcode result, sluice_error *err)
{
    pf_s3_call *call = own->call;
    pf_object_request *request = call->request;
    long status = http_status(own);
    char code[PF_S3_CODE_BYTES];
    if (result != CURLE_OK && status != 412) /* some servers close the connection as they refuse */
        return judge_broken(own, result, err);
    pf_s3_xml_code(&call->response, "Error/Code", code);
    bool may_reject_header = status == 400 && !pf_s3_is_transient_code(code) && !denies_access(own, status, code) &&
                             !is_among(code, QUOTA_CODES) && strncmp(code, "KMS.", 4) != 0;
    if (request->if_match && !own->bare_etag && own->s3->etag_form != PF_S3_ETAG_QUOTED &&
        (status == 412 || may_reject_header)) {
        call->reply = PF_REPLY_NONE;
        return SLUICE_OK;
    }

    if (own->crc_sent[0] && (may_reject_header || strcmp(code, "BadDigest") == 0 || status == 501 ||
                             (status == 200 && !code[0] && strcmp(own->crc_sent, own->crc_confirmed) != 0))) {
        own->s3->lacks_crc = true;
        fail_reply(own, SLUICE_TIMEOUT, "the object store did not confirm an upload's checksum", code, err);
    } else if (status / 100 == 2 && !code[0]) { /* an error can follow "200 OK" */
        curl_off_t size = (curl_off_t)own->received;
        PF_TRY(write_block(own, err));
        if (request->verb == PF_OBJECT_HEAD)
            (void)own->s3->curl.easy_getinfo(own->easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &size);
        if (size < 0)
            return fail_reply(own, SLUICE_IO, "the object store sent no size", code, err);
        request->size = (uint64_t)size;
        if (request->if_match)
            own->s3->etag_form = own->bare_etag ? PF_S3_ETAG_BARE : PF_S3_ETAG_QUOTED;
        call->reply = PF_REPLY_DONE;
    } else if (status == 416 && reads_object(call)) { /* the range begins after the end */
        call->reply = PF_REPLY_DONE;
    } else if ((status == 412 && (request->if_match || request->if_absent)) ||
               (own->quoted_status == 412 && strcmp(code, "InvalidArgument") == 0)) {
        call->reply = PF_REPLY_REFUSED;
    } else if (status == 404 && request->key &&
               (request->verb == PF_OBJECT_HEAD || is_among(code, " NoSuchUpload NoSuchVersion ") ||
                (strcmp(code, "NoSuchKey") == 0 && (request->verb != PF_OBJECT_PUT || request->if_match)))) {
        call->reply = PF_REPLY_MISSING; /* a 404 from something else on the way proves nothing */
    } else if (status == 408 || status == 409 || status == 429 || status == 500 || (status >= 502 && status <= 504) ||
               pf_s3_is_transient_code(code)) {
        bool busy = status / 100 == 4 && !is_among(code, IN_DOUBT_CODES);
        call->reply = busy ? PF_REPLY_BUSY : PF_REPLY_LOST;
        fail_reply(own, SLUICE_TIMEOUT, busy ? "the object store is busy" : "the object store keeps failing", code,
                   err);
    } else if (call->may_be_denied && (status == 400 || status == 403)) {
        call->reply = PF_REPLY_REFUSED;
    } else {
        return judge_denial(own, status, code, err);
    }
    return SLUICE_OK;
}

/* ---- many transfers ---- */

typedef struct batch {
    pf_s3 *s3;
    transfer slots[PARALLEL];
    unsigned running;
    unsigned round;
    bool failing; /* a call failed transiently: start no more before a pause */
    bool adapted; /* a call waits for the next round, which may go to another address: start no more */
    bool renewed; /* the keys, after a denial */
} batch;

/* Leaves the reply PF_REPLY_NONE if the call was refused for a region or keys that have been replaced since. */
static sluice_status adapt(batch *all, transfer *own, sluice_error *err)
{
    pf_s3 *s3 = own->s3;
    long status = http_status(own);
    char code[PF_S3_CODE_BYTES];

    if (all->round == ROUNDS || status < 300 || status > 403)
        return SLUICE_OK;
    pf_s3_xml_code(&own->call->response, "Error/Code", code);
    if (pf_s3_is_transient_code(code))
        return SLUICE_OK;
    own->call->reply = PF_REPLY_BUSY;
    if (!own->region[0])
        (void)pf_s3_xml_find(&own->call->response, "Error/Region", own->region, sizeof own->region);
    bool again = status <= 400 && pf_s3_is_region(own->region) && strcmp(own->region, own->signed_region) != 0;
    if (again) {
        PF_TRY(pf_s3_set_region(s3, own->region, err));
    } else if (denies_access(own, status, code) && !(own->call->may_be_denied && strcmp(code, "AccessDenied") == 0)) {
        if (!all->renewed && own->signed_keys == s3->credentials.fingerprint) {
            all->renewed = true;
            PF_TRY(pf_s3_credentials_renew(&s3->credentials, s3->profile, true, err));
        }
        again = own->signed_keys != s3->credentials.fingerprint;
    }
    own->call->reply = again ? PF_REPLY_NONE : PF_REPLY_LOST;
    all->adapted |= again;
    return SLUICE_OK;
}

/* A store may write slowly but refuse at once. Its answers alone would then never raise the limit. */
static void learn_pace(const transfer *own)
{
    pf_s3_stalls *stalls = &own->s3->stalls;
    const pf_object_request *request = own->call->request;
    if (!pf_reply_is_transient(own->call->reply))
        pf_s3_stall_note_answer(stalls, own->longest_silence_ms);
    if (request->verb != PF_OBJECT_PUT || !(request->if_match || request->if_absent))
        return;
    if (own->call->reply == PF_REPLY_REFUSED)
        pf_s3_stall_note_answer(stalls, stalls->abandoned_ms);
    stalls->abandoned_ms = own->has_stalled ? own->stall_limit_ms : 0;
}

/* Moves bytes, and ends the transfers that are complete or else waits for the network. */
static sluice_status advance(batch *own, sluice_error *err)
{
    pf_s3 *s3 = own->s3;
    unsigned before = own->running;
    int unused;
    if (s3->curl.multi_perform(s3->multi, &unused) != CURLM_OK)
        return pf_blame_store(pf_fail(err, SLUICE_IO, "libcurl could not run the transfers"), PF_REASON_STORE_SETUP,
                              err);
    for (const CURLMsg *message; (message = s3->curl.multi_info_read(s3->multi, &unused));) {
        transfer *slot = own->slots;
        while (slot->easy != message->easy_handle)
            slot++;
        for (unsigned i = 0; i < PARALLEL; i++) /* `err` holds a callback's error, which must not be overwritten */
            PF_TRY(own->slots[i].status);
        const CURLcode result = message->data.result;
        PF_TRY(adapt(own, slot, err));
        const bool waits = slot->call->reply == PF_REPLY_NONE;
        if (!waits)
            PF_TRY(judge(slot, result, err));
        if (!waits && slot->call->reply == PF_REPLY_NONE) {
            transfer again = {
                .s3 = s3, .call = slot->call, .err = err, .bare_etag = true, .quoted_status = http_status(slot)};
            release(slot);
            *slot = again;
            PF_TRY(start(slot, err));
            continue;
        }
        own->failing |= pf_reply_is_transient(slot->call->reply);
        learn_pace(slot);
        release(slot);
        own->running--;
    }
    if (own->running == before && s3->curl.multi_wait(s3->multi, NULL, 0, POLL_MS, NULL) != CURLM_OK)
        return pf_blame_store(pf_fail(err, SLUICE_IO, "libcurl could not wait for the network"), PF_REASON_STORE_SETUP,
                              err);
    return SLUICE_OK;
}

static sluice_status run_round(batch *own, pf_s3_call *calls, size_t count, sluice_error *err)
{
    pf_s3 *s3 = own->s3;
    pf_deadline next_poll = pf_deadline_in_ms(POLL_MS);
    own->adapted = false;
    own->round++;
    PF_TRY(resolve(s3, err));
    for (size_t next = 0;;) {
        bool starts = next < count && !own->failing && !own->adapted;
        if (!starts && own->running == 0)
            return SLUICE_OK;
        if (starts && own->running < PARALLEL) {
            pf_s3_call *call = &calls[next++];
            if (call->reply != PF_REPLY_NONE && !pf_reply_is_transient(call->reply))
                continue;
            transfer *slot = own->slots;
            while (slot->call)
                slot++;
            *slot = (transfer){.s3 = s3, .call = call, .err = err, .bare_etag = s3->etag_form == PF_S3_ETAG_BARE};
            own->running++;
            PF_TRY(start(slot, err));
        } else {
            PF_TRY(advance(own, err));
        }
        if (s3->port.proceed && pf_deadline_passed(next_poll)) {
            PF_TRY(s3->port.proceed(s3->port.proceed_context, err));
            next_poll = pf_deadline_in_ms(POLL_MS);
        }
    }
}

sluice_status pf_s3_perform(pf_s3 *s3, pf_s3_call *calls, size_t count, sluice_error *err)
{
    batch own = {.s3 = s3};
    sluice_status status;
    PF_TRY(connect_once(s3, err));
    do
        status = run_round(&own, calls, count, err);
    while (status == SLUICE_OK && own.adapted && !own.failing);
    for (unsigned i = 0; i < PARALLEL; i++)
        if (own.slots[i].call)
            release(&own.slots[i]);
    return status;
}

/* A round in which some call succeeds resets the back-off. */
sluice_status pf_s3_perform_all(pf_s3 *s3, pf_s3_call *calls, size_t count, sluice_error *err)
{
    size_t left = count;
    for (unsigned failures = 0;;) {
        size_t before = left;
        for (size_t i = 0; i < count; i++)
            calls[i].failures = failures;
        PF_TRY(pf_s3_perform(s3, calls, count, err));
        left = 0;
        for (size_t i = 0; i < count; i++)
            left += calls[i].reply == PF_REPLY_NONE || pf_reply_is_transient(calls[i].reply);
        if (left == 0)
            return SLUICE_OK;
        failures = left < before ? 1 : failures + 1;
        if (!pf_objects_may_retry(&s3->port, failures))
            return SLUICE_TIMEOUT; /* described by the last round */
        PF_TRY(pf_objects_pause(&s3->port, failures, err));
    }
}
