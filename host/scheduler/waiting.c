/* See host/scheduler/waiting.h. */
#include "host/scheduler/waiting.h"
#include "host/scheduler/scheduler.h"
#include "ops/document.h"
#include "ops/waiting.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NOTE_BYTES 512u

typedef struct recipients {
    host_server *host;
    const host_graph *graph;
} recipients;

static void send_to_queue(void *context, const char *json)
{
    const recipients *to = context;
    char line[NOTE_BYTES];
    const int length = snprintf(line, sizeof line, "%s\n", json);
    if (length < 0 || (size_t)length >= sizeof line)
        return;
    for (host_job *job = to->graph->queue; job; job = job->queued_next)
        if (!job->reads && !job->low)
            host_job_output(to->host, job, 1, (const uint8_t *)line, (size_t)length);
}

static sluice_status pass_on(void *context, const st_node *note, sluice_error *err)
{
    const recipients *to = context;
    char text[NOTE_BYTES];
    const co_wait wait = {op_member_number(note, "holder_pid"), op_member_text(note, "holder_since"), text};
    if (!wait.since)
        return pf_fail(err, SLUICE_INTERNAL, "a runner's note lacks the start of the transaction");
    host_log("warn", "job-waiting", "graph=%u holder_pid=%" PRIu64 " holder_since=%s", to->graph->number, wait.pid,
             wait.since);
    (void)snprintf(text, sizeof text,
                   "waiting behind a job that waits for an open transaction of process %" PRIu64
                   ", which has held a branch since %s; " CO_WAIT_REMEDY,
                   wait.pid, wait.since);
    op_note_wait(&(op_call){.event = send_to_queue, .context = context}, &wait);
    return SLUICE_OK;
}

void host_pass_on_wait(host_server *host, const host_job *running, const uint8_t *events, size_t length)
{
    const size_t prefix_length = strlen(OP_WAIT_NOTE_PREFIX);
    const uint8_t *const end = events + length;
    if (!host_is_serial(running->graph))
        return;
    for (const uint8_t *line_end; (line_end = memchr(events, '\n', (size_t)(end - events))); events = line_end + 1) {
        const size_t line_length = (size_t)(line_end - events);
        if (line_length > prefix_length && memcmp(events, OP_WAIT_NOTE_PREFIX, prefix_length) == 0)
            (void)op_with_document(events, line_length, pass_on, &(recipients){host, running->graph},
                                   NULL); /* advisory */
    }
}
