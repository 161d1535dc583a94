#include "ops/remote/response.h"
#include "ops/document.h"
#include "platform/reason.h"
#include "store/value/scalar.h"
#include <string.h>

#define BLOCK_BYTES ((size_t)256 << 10)
#define HEAD_MAX    (UINT32_C(1) << 20)

static bool is_framed(const op_response *response)
{
    return strncmp(response->post->content_type, OP_EVENTS_TYPE, strlen(OP_EVENTS_TYPE)) == 0;
}

/* Moves bytes to `line` up to the next newline, which is dropped. */
static sluice_status take_line(pf_buffer *line, const char **at, const char *end, bool *ret_whole, sluice_error *err)
{
    const char *from = *at, *newline = memchr(from, '\n', (size_t)(end - from));
    *ret_whole = newline != NULL;
    *at = newline ? newline + 1 : end;
    PF_TRY(pf_buffer_reserve(line, (size_t)(*at - from) + 1, err));
    PF_TRY(pf_buffer_append(line, from, (size_t)(*at - from) - *ret_whole, err));
    line->data[line->length] = '\0';
    return SLUICE_OK;
}

/* Fills the output's buffer exactly: a file takes aligned writes much faster than those of the network's sizes. */
static sluice_status write_blocks(pf_output *out, const char *at, const char *end, sluice_error *err)
{
    for (size_t piece; at < end; at += piece) {
        piece = BLOCK_BYTES - pf_output_bytes(out) % BLOCK_BYTES;
        piece = piece < (size_t)(end - at) ? piece : (size_t)(end - at);
        PF_TRY(pf_output_write(out, at, piece, err));
    }
    return SLUICE_OK;
}

static sluice_status put_output(op_response *response, const char *at, const char *end, sluice_error *err)
{
    op_call *call = response->call;
    pf_buffer *line = &response->document;
    if (response->in_file)
        return pf_output_write(response->file, at, (size_t)(end - at), err);
    if (response->follower)
        return op_follow_add(call, response->follower, at, (size_t)(end - at), err);
    if (!call->each || op_result_is_text(call)) {
        bool live = op_field_index(call->op, "follow") >= 0;
        PF_TRY(write_blocks(call->out, at, end, err));
        return live && response->left == 0 ? pf_output_flush(call->out, err) : SLUICE_OK;
    }
    for (bool whole = false; at < end;) {
        PF_TRY(take_line(line, &at, end, &whole, err));
        if (whole) {
            PF_TRY(op_with_document(line->data, line->length, call->each, call->each_context, err));
            line->length = 0;
        }
    }
    return SLUICE_OK;
}

/* An error event, or the envelope of a request that was refused. */
static sluice_status take_failure(void *context, const st_node *document, sluice_error *err)
{
    op_response *response = context;
    const st_node *error = op_member(document, "error") ? op_member(document, "error") : document;
    (void)err;
    response->ended = op_member_text(error, "code") && op_member(error, "committed");
    if (response->ended)
        (void)op_read_error(error, &response->failure);
    response->call->explained = op_member_bool(document, "explained");
    return SLUICE_OK;
}

static sluice_status take_frame(op_response *response, sluice_error *err)
{
    const char *text = (const char *)response->head.data;
    size_t length = response->head.length;
    response->head.length = 0;
    if (text[0] != '{')
        return st_parse_u64(text, length, &response->left) == ST_PARSE_OK
                   ? SLUICE_OK
                   : pf_fail_for(err, SLUICE_IO, PF_REASON_HOST_REQUEST, "the host's response is invalid");
    if (strncmp(text, OP_EVENT_ERROR, strlen(OP_EVENT_ERROR)) == 0)
        return op_with_document(text, length, take_failure, response, err);
    if (strcmp(text, OP_EVENT_END) == 0)
        response->ended = true;
    else if (response->file && strcmp(text, OP_EVENT_FILE) == 0)
        response->in_file = true;
    else
        return op_take_event(response->call, text, err);
    return SLUICE_OK;
}

sluice_status op_response_add(op_response *response, const void *bytes, size_t length, sluice_error *err)
{
    const char *at = bytes, *end = at + length;
    if (response->head.length > HEAD_MAX)
        return pf_fail_for(err, SLUICE_IO, PF_REASON_HOST_REQUEST, "the host's response is invalid");
    if (!is_framed(response))
        return pf_buffer_append(&response->head, bytes, length, err);
    while (at < end) {
        bool whole = false;
        size_t piece = response->left < (size_t)(end - at) ? (size_t)response->left : (size_t)(end - at);
        response->left -= piece;
        PF_TRY(piece > 0 ? put_output(response, at, at + piece, err)
                         : take_line(&response->head, &at, end, &whole, err));
        at += piece;
        if (whole)
            PF_TRY(take_frame(response, err));
    }
    return SLUICE_OK;
}

sluice_status op_response_end(op_response *response, sluice_error *err)
{
    if (!is_framed(response) && response->head.length > 0) /* what is not JSON came from another server */
        (void)op_with_document(response->head.data, response->head.length, take_failure, response, NULL);
    if (!response->ended && is_framed(response))
        return pf_fail_for(err, SLUICE_IO, PF_REASON_HOST_REQUEST, "the host's response is truncated");
    if (!response->ended) {
        pf_fail_for(err, SLUICE_IO, PF_REASON_HOST_REQUEST,
                    "the response, with HTTP status %ld, is not from a Sluice host", response->post->status);
        pf_hint(err, "check the URL, and that the host behind the proxy is running");
        return SLUICE_IO;
    }
    if (err && response->failure.code != SLUICE_OK)
        *err = response->failure;
    if (response->failure.code != SLUICE_OK || !response->in_file)
        return response->failure.code;
    pf_output *file = response->file;
    response->file = NULL;
    sluice_status status = pf_output_close(file, true, err);
    response->ended = status == SLUICE_OK; /* else the error is ours, and lacks the outcome */
    return status;
}

void op_response_free(op_response *response)
{
    pf_output_discard(response->file);
    pf_buffer_free(&response->head);
    pf_buffer_free(&response->document);
}
