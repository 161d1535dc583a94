/*
 * Responses. A result is held back until its job ends or it grows large, so that most errors get their status. A later
 * error drops the connection before the last chunk, which every HTTP/1.1 client reports.
 */
#include "host/api/api.h"
#include "platform/reason.h"
#include "platform/s3/store_failure.h"
#include <stdio.h>
#include <string.h>

#define HELD_BYTES     (UINT32_C(64) << 10)
#define DOCUMENT_BYTES (UINT32_C(4) << 20)  /* a client cannot use the start of a document, so more of it is held */
#define BLOCK_BYTES    (UINT32_C(16) << 10) /* unused for chunks, which go straight into the connection's buffer */
#define HELD_MS        250                  /* for a client that waits for events or changes */

static unsigned status_of(const api_request *request)
{
    static const struct {
        sluice_status code;
        unsigned status;
    } by_code[] = {{SLUICE_PERMISSION, 403},        {SLUICE_NOT_FOUND, 404},   {SLUICE_INPUT_SYNTAX, 400},
                   {SLUICE_KEY_CONFLICT, 409},      {SLUICE_CANCELLED, 409},   {SLUICE_RESOURCE_LIMIT, 413},
                   {SLUICE_QUEUE_FULL, 429},        {SLUICE_WRITER_BUSY, 503}, {SLUICE_TIMEOUT, 504},
                   {SLUICE_UNSUPPORTED_FORMAT, 422}};
    static const unsigned by_exit[] = {200, 500, 400, 409, 422, 500, 500, 500, 409, 409, 507};
    if (request->status)
        return request->status;
    if (request->preflight)
        return MHD_HTTP_NO_CONTENT;
    if (request->error.code == SLUICE_OK && request->route.verb && strcmp(request->route.verb, "PUT") == 0)
        return MHD_HTTP_CREATED;
    if (host_is_unauthenticated(&request->error))
        return MHD_HTTP_UNAUTHORIZED;
    if (pf_is_store_failure(&request->error) || pf_has_detail(&request->error, "copied", "false") ||
        pf_error_is(&request->error, PF_REASON_NO_GRAPH) || /* the host has lost it */
        (request->error.code == SLUICE_FENCED && pf_has_detail(&request->error, "role", NULL)))
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    if (pf_has_detail(&request->error, "load_open", "false"))
        return MHD_HTTP_CONFLICT;
    for (size_t i = 0; i < sizeof by_code / sizeof *by_code; i++)
        if (by_code[i].code == request->error.code)
            return by_code[i].status;
    size_t exit = (size_t)sluice_status_exit(request->error.code);
    return exit < sizeof by_exit / sizeof *by_exit ? by_exit[exit] : MHD_HTTP_INTERNAL_SERVER_ERROR;
}

/* The client waits for each event or change, so neither we nor a proxy may hold one back. */
static bool is_live(const api_request *request)
{
    bool follows = op_field_index(request->call.op, "follow") >= 0 && op_given(&request->call, "follow");
    return follows || (request->framed && request->chunks);
}

static enum MHD_Result queue(api_request *request, struct MHD_Response *response)
{
    unsigned status = status_of(request);
    char media[96], role[64];
    if (!response)
        return MHD_NO;
    request->answered = status;
    (void)snprintf(media, sizeof media, "%s%s", request->media,
                   strncmp(request->media, "text/", 5) == 0 ? "; charset=utf-8" : "");
    (void)snprintf(role, sizeof role, "%s; term=%llu", host_server_role_names[request->shared->role],
                   (unsigned long long)request->shared->term);
    const char *const headers[][2] = {
        {"Content-Type", request->preflight ? NULL : media},
        {API_BOOKMARK, request->bookmark[0] ? request->bookmark : NULL},
        {API_ROLE, request->shared->may_fail_over ? role : NULL},
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"X-Accel-Buffering", request->running && is_live(request) ? "no" : NULL},
        {"WWW-Authenticate", status == MHD_HTTP_UNAUTHORIZED ? "Bearer" : NULL},
        {"Allow", status == MHD_HTTP_METHOD_NOT_ALLOWED ? request->allow : NULL},
        {"Retry-After", status == MHD_HTTP_TOO_MANY_REQUESTS || status == MHD_HTTP_SERVICE_UNAVAILABLE ? "1" : NULL},
        {"Connection", request->closes || status == MHD_HTTP_UNAUTHORIZED ? "close" : NULL}};
    enum MHD_Result result = api_add_headers(response, headers, sizeof headers / sizeof *headers);
    if (result == MHD_YES)
        result = api_add_cors(request, response);
    if (result == MHD_YES)
        result = mhd.queue_response(request->http, status, response);
    mhd.destroy_response(response);
    return result;
}

/* Replaces the output with the error, and keeps a document that explains it as "result". */
static sluice_status put_envelope(api_request *request)
{
    pf_buffer result = request->pending;
    st_json json;
    request->pending = (pf_buffer){0};
    request->media = API_JSON;
    st_json_begin(&json, &request->pending);
    st_json_object(&json);
    op_put_object(&json, "error");
    api_put_error(request, &json);
    st_json_object_end(&json);
    bool explained = request->explained || request->error.code == SLUICE_MERGE_CONFLICT;
    if (explained && request->route.one_document && result.length > 0) {
        st_json_name(&json, "result");
        st_json_raw(&json, (const char *)result.data, result.length - 1); /* without its newline */
    }
    st_json_object_end(&json);
    pf_buffer_free(&result);
    return st_json_end(&json, true, NULL);
}

/* The heartbeat among events is an output of no bytes. A feed without events has heartbeats in its own format. */
static void await_output(api_request *request)
{
    int pause_ms = request->framed ? (int)api_heartbeat_seconds(request) * 1000 : -1;
    pf_deadline beat = request->framed ? pf_deadline_in_ms(pause_ms) : PF_FOREVER;
    while (request->running && request->pending.length == 0) {
        api_relay(request, pause_ms);
        if (request->running && request->pending.length == 0 && pf_deadline_passed(beat))
            (void)pf_buffer_append(&request->pending, "0\n", 2, NULL); /* else the next turn tries again */
    }
}

/* A browser may drop the last bytes of a response that breaks off, and with them the event that has the error. */
static bool ends_normally(const api_request *request)
{
    return request->error.code == SLUICE_OK ||
           (request->framed && strstr(api_header(request, "Accept"), "finish=true"));
}

static ssize_t produce(void *context, uint64_t position, char *bytes, size_t room)
{
    api_request *request = context;
    (void)position;
    if (request->sent == request->pending.length && request->running) {
        size_t direct = request->document.wanted ? 0 : api_read_output(request, bytes, room); /* saves a copy */
        if (direct > 0)
            return (ssize_t)direct;
        request->sent = request->pending.length = 0;
        api_count_idle(request, false);
        await_output(request);
        api_count_idle(request, true);
        if (!request->running && request->framed)
            api_put_end(request);
    }
    size_t left = request->pending.length - request->sent, length = left < room ? left : room;
    if (length == 0)
        return ends_normally(request) ? MHD_CONTENT_READER_END_OF_STREAM : MHD_CONTENT_READER_END_WITH_ERROR;
    memcpy(bytes, request->pending.data + request->sent, length);
    request->sent += length;
    return (ssize_t)length;
}

static void hold_back(api_request *request)
{
    bool live = is_live(request);
    bool whole = request->route.one_document && !request->framed;
    size_t most = request->document.wanted ? DOCUMENT_BYTES : HELD_BYTES;
    int64_t until_ns = pf_deadline_in_ms(HELD_MS).monotonic_ns;
    api_count_idle(request, false);
    while (request->running && (whole || request->pending.length < most || request->error.code != SLUICE_OK)) {
        int64_t left_ms = (until_ns - pf_monotonic_ns()) / 1000000;
        bool failing = request->error.code != SLUICE_OK; /* its end is near */
        if (live && left_ms <= 0 && !failing)
            break;
        api_relay(request, live && !failing ? (int)left_ms : -1);
    }
    api_count_idle(request, true);
}

enum MHD_Result api_reply(api_request *request)
{
    if (request->running)
        hold_back(request);
    if (request->running && request->chunks)
        return queue(request, mhd.create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK_BYTES, produce, request, NULL));
    if (request->running) {
        api_refuse(request, MHD_HTTP_HTTP_VERSION_NOT_SUPPORTED, SLUICE_USAGE,
                   "a streamed result needs HTTP/1.1: in HTTP/1.0 a truncated one would look complete");
        pf_hint(&request->error, "configure the proxy for HTTP/1.1 (nginx: proxy_http_version 1.1)");
    }
    if (request->framed && !request->running)
        api_put_end(request);
    else if (request->error.code != SLUICE_OK && put_envelope(request) != SLUICE_OK)
        return MHD_NO;
    return queue(request, mhd.create_response_from_buffer(request->pending.length, request->pending.data,
                                                          MHD_RESPMEM_PERSISTENT));
}
