/*
 * Reads the origin's response (store/transfer/transfer.h). It is stored completely before it is used, so the origin never waits
 * for the replica's disk, and a broken connection publishes nothing.
 */
#include "adapters/receive/receive_job.h"
#include <errno.h>
#include <string.h>

#define RESPONSE_MEMORY (32u << 20)

sluice_status receive_fail_order(sluice_error *err)
{
    return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the origin's response has a missing or unknown part");
}

sluice_status receive_show_progress(const receive_job *job, sluice_error *err)
{
    return job && job->origin->progress ? job->origin->progress(job->origin->context, job->report, err) : SLUICE_OK;
}

typedef struct response_sink {
    receive_job *job;
    sluice_error failure;
} response_sink;

static int put(void *context, const void *bytes, size_t length)
{
    response_sink *sink = context;
    sink->job->report->bytes += length;
    if (pf_spill_buffer_append(&sink->job->response, bytes, length, &sink->failure) != SLUICE_OK)
        return ECANCELED;
    return receive_show_progress(sink->job, &sink->failure) == SLUICE_OK ? 0 : ECANCELED;
}

sluice_status receive_request(receive_job *job, st_send_request request, sluice_error *err)
{
    response_sink sink = {.job = job};
    pf_output *out = NULL;
    bool has_head = false;
    request.branch = job->remote->branch;
    request.graph = job->remote->graph;
    request.since = job->report->head;
    request.since_us = job->report->head_us;
    if (job->graph && st_is_tracking_branch(job->graph, job->branch))
        request.push = st_push_operation(st_graph_id(job->graph), &job->report->pending_push);
    pf_spill_buffer_free(&job->response);
    job->response.limit = RESPONSE_MEMORY;
    job->report->requests++;
    PF_TRY(pf_output_open_sink(put, &sink, &out, err));
    sluice_status status = job->origin->send_commits(job->origin->context, &request, out, err);
    if (status == SLUICE_OK)
        status = pf_output_flush(out, err);
    pf_output_discard(out);
    if (sink.failure.code != SLUICE_OK && err)
        *err = sink.failure;
    PF_TRY(sink.failure.code);
    PF_TRY(status);
    PF_TRY(pf_spill_buffer_read(&job->response, &job->frames.bytes, err));
    job->frames.length = (size_t)pf_spill_buffer_length(&job->response);
    job->report->origin = (st_sent_head){0};
    PF_TRY(receive_take_document(&job->frames, "head", st_sent_head_fields, &job->report->origin, &has_head, err));
    return has_head ? SLUICE_OK : receive_fail_order(err);
}

sluice_status receive_take(st_frames *frames, const char *name, st_frame *ret_frame, sluice_error *err)
{
    st_frames rest = *frames;
    ret_frame->bytes = NULL;
    if (rest.length == 0)
        return SLUICE_OK;
    PF_TRY(st_frame_next(&rest, ret_frame, err));
    if (strcmp(ret_frame->name, name) == 0)
        *frames = rest;
    else
        ret_frame->bytes = NULL;
    return SLUICE_OK;
}

sluice_status receive_take_document(st_frames *frames, const char *name, const st_field *fields, void *value,
                                    bool *ret_found, sluice_error *err)
{
    st_frame frame;
    PF_TRY(receive_take(frames, name, &frame, err));
    *ret_found = frame.bytes != NULL;
    return frame.bytes ? st_fields_decode(fields, frame.bytes, (size_t)frame.size, value, err) : SLUICE_OK;
}

sluice_status receive_take_commit(receive_job *job, st_frames *frames, received_commit *ret_commit, sluice_error *err)
{
    bool found = false;
    *ret_commit = (received_commit){.job = job};
    PF_TRY(receive_take_document(frames, "commit", st_sent_commit_fields, &ret_commit->sent, &found, err));
    PF_TRY(receive_take(frames, "schema", &ret_commit->schema, err));
    PF_TRY(receive_take(frames, "notes", &ret_commit->notes, err));
    PF_TRY(receive_take(frames, "mark", &ret_commit->mark, err));
    PF_TRY(receive_take(frames, "replaced", &ret_commit->replaced, err));
    PF_TRY(receive_take(frames, "changes", &ret_commit->changes, err));
    if (!found || (ret_commit->sent.is_whole && !ret_commit->schema.bytes))
        return receive_fail_order(err);
    ret_commit->tables = *frames;
    for (st_frames rest = *frames; rest.length > 0; *frames = rest) {
        st_frame frame;
        PF_TRY(st_frame_next(&rest, &frame, err));
        if (strcmp(frame.name, "commit") == 0)
            break;
    }
    ret_commit->tables.length -= frames->length;
    return SLUICE_OK;
}
