/*
 * Streams: the temporary byte sequences of an import, such as unpacked files and extracted rows.
 *
 * All streams share one scratch file, so each is a list of extents. A worker writes its extents at once, but only the caller
 * adds them to a stream, in the order of the tasks. So a task that runs twice leaves nothing but unused bytes.
 */
#include "ops/input/formats/job.h"
#include "platform/files/shared_scratch.h"
#include <stdatomic.h>

#define PENDING_MAX  ((size_t)4 << 20)
#define PENDING_EACH 128u /* more for each stream, since a flush takes a system call for each */

typedef struct extent {
    uint64_t end, file_end; /* in the stream, in the scratch file */
} extent;

static sluice_status read_stream(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                 sluice_error *err)
{
    const imp_stream *stream = context;
    const extent *extents = (const void *)stream->extents.data;
    size_t count = stream->extents.length / sizeof *extents, at = 0, got;

    for (size_t high = count; at < high;) {
        size_t middle = (at + high) / 2;
        if (extents[middle].end <= offset)
            at = middle + 1;
        else
            high = middle;
    }
    for (*ret_got = 0; at < count && length > 0; at++, offset += got, length -= got, *ret_got += got) {
        uint64_t left = extents[at].end - offset;
        PF_TRY(pf_scratch_read_at(stream->job->scratch, extents[at].file_end - left, (char *)bytes + *ret_got,
                                  left < length ? left : length, &got, err));
    }
    return SLUICE_OK;
}

sluice_status imp_scratch_open(imp_job *job, sluice_error *err)
{
    return job->scratch ? SLUICE_OK : pf_scratch_open(&job->scratch, err);
}

sluice_status imp_stream_new(imp_job *job, imp_stream **ret_stream, sluice_error *err)
{
    imp_stream *stream;

    PF_ASSERT(!job->task);
    IMP_NEW(job, stream, 1);
    *stream = (imp_stream){.next = job->streams, .job = job, .source = {.context = stream, .read = read_stream}};
    *ret_stream = job->streams = stream;
    job->stream_count++;
    return SLUICE_OK;
}

sluice_status imp_stream_extend(imp_flushed added, sluice_error *err)
{
    imp_stream *stream = added.stream;
    const extent next = {stream->source.size + added.length, added.offset + added.length};

    PF_TRY(pf_buffer_append(&stream->extents, &next, sizeof next, err));
    stream->source.size = next.end;
    return SLUICE_OK;
}

static sluice_status flush_stream(imp_job *job, imp_stream *stream, sluice_error *err)
{
    imp_flushed added = {stream, job->scratch_bytes, stream->pending.length};

    PF_TRY(imp_scratch_open(job, err));
    if (job->shared_bytes)
        added.offset = atomic_fetch_add(job->shared_bytes, added.length);
    else
        job->scratch_bytes += added.length;
    PF_TRY(pf_scratch_write_at(job->scratch, added.offset, stream->pending.data, stream->pending.length, err));
    PF_TRY(job->task ? PF_ARRAY_PUSH(&job->task->flushed, err, added) : imp_stream_extend(added, err));
    job->pending -= stream->pending.length;
    pf_buffer_free(&stream->pending);
    return SLUICE_OK;
}

static sluice_status flush_streams(imp_job *job, bool with_logs, sluice_error *err)
{
    for (imp_stream **at = &job->pending_streams; *at;) {
        if ((*at)->is_log && !with_logs) {
            at = &(*at)->next_pending;
            continue;
        }
        PF_TRY(flush_stream(job, *at, err));
        *at = (*at)->next_pending;
    }
    return imp_check_in(job, err);
}

sluice_status imp_streams_flush(imp_job *job, sluice_error *err)
{
    return flush_streams(job, false, err);
}

sluice_status imp_streams_flush_all(imp_job *job, sluice_error *err)
{
    return flush_streams(job, true, err);
}

sluice_status imp_stream_put(imp_stream *stream, const void *bytes, size_t length, sluice_error *err)
{
    imp_job *job = stream->job;
    const bool was_empty = stream->pending.length == 0;

    PF_TRY(pf_buffer_append(&stream->pending, bytes, length, err));
    if (was_empty && length > 0) {
        stream->next_pending = job->pending_streams;
        job->pending_streams = stream;
    }
    job->pending += length;
    return job->pending < PENDING_MAX + job->stream_count * PENDING_EACH ? SLUICE_OK : imp_streams_flush_all(job, err);
}

void imp_streams_close(imp_job *job)
{
    IMP_EACH (imp_stream, stream, job->streams) {
        pf_buffer_free(&stream->pending);
        pf_buffer_free(&stream->extents);
    }
    pf_scratch_close(job->scratch);
}
