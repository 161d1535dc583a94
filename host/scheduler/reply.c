/*
 * What a job's clients are shown: its output, and then its reply. copied.c decides when.
 */
#include "host/scheduler/scheduler.h"
#include "store/format/utf8.h"
#include <stdlib.h>
#include <string.h>

void host_job_show(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length)
{
    pf_buffer *kept = &job->output[stream];
    size_t room = kept->length < HOST_OUTPUT_KEPT ? HOST_OUTPUT_KEPT - kept->length : 0;
    /* Only a guest's gateway knows its socket, and that asks for no streamed result again. */
    job->truncated[stream] |= host_is_guest(host) && job->reads && job->waiters && job->waiters->streams;
    if (!job->truncated[stream])
        job->truncated[stream] =
            pf_buffer_append(kept, bytes, length < room ? length : room, NULL) != SLUICE_OK || length > room;
    /* Text may hold a NUL (in a string) or invalid UTF-8 (in a path); Arrow and Parquet hold both. */
    job->binary |= stream == 0 && memchr(bytes, 0, length) && !st_utf8_is_valid(bytes, length);
    if (job->waiters)
        job->send_to_waiters(host, job, stream, bytes, length);
    host_runner_pace(host, job);
}

static void count_end(const host_job *job)
{
    host_graph *graph = job->graph;
    bool failed = job->failed.code != SLUICE_OK;
    int status = failed ? sluice_status_exit(job->failed.code) : job->exit;
    if (status != 0)
        graph->failed += !(job->reads && host_job_is_cancelled(job));
    else
        graph->done++;
    if (status >= 0 && status < (int)HOST_EXITS)
        graph->exits[status]++;
    if (job->started_ns)
        host_count_seconds(&graph->took, job->ended_ns - job->started_ns);
}

void host_job_reply(host_server *host, host_job *job)
{
    host->changes++;
    job->state = HOST_ENDED;
    host_slow_note(job);
    free(job->statement.masked);
    job->statement.masked = NULL;
    if (!job->tell_maker && !job->low && !job->repeated)
        count_end(job);
    host_ledger_drop(job);
    pf_buffer_free(&job->record);
    if (job->waiters)
        job->answer_waiters(host, job);
    host->ended++;
}
