/*
 * Replies that wait for the continuous copy (docs/reference/contract.md).
 *
 * A write that ends counts as a change of its graph, and a round of the copier covers the changes counted when it began. So a
 * round that covers a job has its commit, and any commit that it read or that its retry found.
 *
 * Invariant: of a job with hold.on, clients see only progress and notes of waiting until such a round has succeeded. Meanwhile it is in
 * HOST_COPYING, and has neither a runner nor a worker slot. If it cannot wait any longer, its output is discarded:
 *
 *   the host is fenced           FENCED; the outcome is unknown, since the store's last reply may have been lost
 *   rounds fail, or take long    IO; committed but not acknowledged. Only its operation id makes it retryable
 *   its graph is being removed   the same, since a later round may copy only the removal
 *
 * A round that a full disk has stopped also releases a reply that revokes or expires a token, if the copy then has the new entry,
 * or has never had one.
 *
 * A reply that withdraws access also waits for the rounds of the graph's relatives, and for the recorder
 * (host/copier/recorder.h) where no round writes the records. A reply that confirms a tenant's settings also waits for its
 * guard (host/catalog/guards.h), and fails with IO unless that is durable.
 *
 * Nothing here is durable. After a restart a retry runs again, finds its commit, and waits like the first attempt.
 */
#include "host/disk/change.h"
#include "host/disk/pending.h"
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include "ops/waiting.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include <stdio.h>
#include <string.h>

#define PIECE_MAX   (HOST_OUTPUT_KEPT / 2)
#define FAILING_MS  5000  /* of waiting while rounds fail */
#define WAIT_MS     30000 /* otherwise, */
#define WAIT_FACTOR 10    /* plus so many times the job's own time, as a large write takes long to copy */

typedef struct piece_header {
    uint32_t stream, length;
} piece_header;

/* ---- output ---- */

static bool begins_with(const uint8_t *bytes, size_t length, const char *prefix)
{
    return length > strlen(prefix) && memcmp(bytes, prefix, strlen(prefix)) == 0;
}

/* Of the complete events at the start that say nothing about the outcome. */
static size_t progress_length(const uint8_t *bytes, size_t length)
{
    const uint8_t *end;
    size_t at = 0;
    while ((begins_with(bytes + at, length - at, "{\"event\":\"progress\"") ||
            begins_with(bytes + at, length - at, OP_WAIT_NOTE_PREFIX)) &&
           (end = memchr(bytes + at, '\n', length - at)))
        at = (size_t)(end - bytes) + 1;
    return at;
}

static void withhold(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length)
{
    host_hold *hold = &job->hold;
    const size_t shown = stream == 1 && !hold->in_line ? progress_length(bytes, length) : 0;
    const piece_header header = {stream, (uint32_t)(length - shown)};
    if (shown > 0)
        host_job_show(host, job, stream, bytes, shown);
    if (stream == 1)
        hold->in_line = bytes[length - 1] != '\n';
    if (header.length > 0 && !hold->lost)
        hold->lost = host_spool_size(&hold->output) > host_job_memory(host, job->graph) ||
                     host_spool_add(&hold->output, &header, sizeof header, NULL) != SLUICE_OK ||
                     host_spool_add(&hold->output, bytes + shown, header.length, NULL) != SLUICE_OK;
}

void host_job_output(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length)
{
    for (size_t size; length > 0; bytes += size, length -= size) {
        size = length < PIECE_MAX ? length : PIECE_MAX;
        while (size < length && size > PIECE_MAX - 3 && (bytes[size] & 0xC0) == 0x80) /* between characters */
            size--;
        (job->hold.on ? withhold : host_job_show)(host, job, stream, bytes, size);
    }
}

static bool is_copied(const host_job *job)
{
    const host_copy *copy = &job->graph->copy;
    return copy->copied >= job->hold.awaited || (job->hold.withdraws && copy->withdrawn >= job->hold.awaited);
}

static bool is_recorded(const host_server *host, const host_job *job)
{
    for (const host_graph *each = host->graphs; each && job->hold.records; each = each->next) {
        const host_copy *copy = &each->copy;
        const bool is_behind = copy->copied < copy->withdrawal && copy->withdrawn < copy->withdrawal;
        if (is_behind && copy->followed && each != job->graph && host_graphs_are_relatives(each, job->graph))
            return false;
    }
    return host->recorder.done >= job->hold.recording;
}

/* False while a client has yet to take what it was sent. */
static bool release_output(host_server *host, host_job *job)
{
    static uint8_t bytes[PIECE_MAX];
    host_hold *hold = &job->hold;
    PF_ASSERT(is_copied(job));
    while (!hold->lost && hold->released < host_spool_size(&hold->output)) {
        piece_header header = {0};
        if (host_job_has_slow_client(job))
            return false;
        hold->lost =
            host_spool_read(&hold->output, hold->released, &header, sizeof header, NULL) != SLUICE_OK ||
            host_spool_read(&hold->output, hold->released + sizeof header, bytes, header.length, NULL) != SLUICE_OK;
        hold->released += sizeof header + header.length;
        if (!hold->lost)
            host_job_show(host, job, header.stream, bytes, header.length);
    }
    return true;
}

/* ---- replies ---- */

sluice_status host_fail_unguarded(sluice_error *err)
{
    pf_fail(err, SLUICE_IO, "the settings are in force, but the host could not store a graph's guard durably");
    pf_hint(err, "see the event guard-not-updated in the host's log, check the disk, and repeat the request");
    err->committed = SLUICE_TRUE;
    return SLUICE_IO;
}

static bool promises_guard(const host_job *job)
{
    return job->code == SLUICE_OK && (job->hold.guards || job->command == &host_create_def) &&
           job->graph->guard != HOST_GUARD_UNCHECKED;
}

static bool is_overdue(const host_server *host, const host_job *job)
{
    if (job->hold.recording > host->recorder.done && job->hold.recording <= host->recorder.failed)
        return true;
    if (job->graph->state.now == HOST_GRAPH_REMOVING && !host_is_change(job->command))
        return true;
    const int64_t waited_ms = (pf_monotonic_ns() - job->ended_ns) / 1000000;
    const int64_t worked_ms = job->started_ns ? (job->ended_ns - job->started_ns) / 1000000 : 0;
    return waited_ms >= pf_test_switch("SLUICE_TEST_COPY_WAIT",
                                       job->graph->copy.failed ? FAILING_MS : WAIT_MS + WAIT_FACTOR * worked_ms);
}

static void replace_result(const host_server *host, host_job *job, bool copied)
{
    sluice_error *error = &job->failed;
    sluice_truth committed = job->hold.committed;
    const bool of_entry = job->hold.manages || host_is_change(job->command);
    pf_error_clear(error);
    if (copied && !job->hold.lost) {
        (void)host_fail_unguarded(error);
    } else if (copied) {
        pf_fail(error, SLUICE_RESOURCE_LIMIT, "the host could not keep the job's output while it waited for the copy");
        pf_hint(error, "return fewer rows from a write, and read the rest afterwards");
    } else if (host_visible_role(host) == HOST_PRIMARY && job->hold.recording > host->recorder.done) {
        (void)host_fail_unrecorded(host, error);
    } else if (host_require_primary(host, error) == SLUICE_OK) {
        pf_fail(error, SLUICE_IO, "%s not in the host's copy yet, and would be lost with this machine",
                committed == SLUICE_FALSE ? "the state that this request read is" : "the change is");
        pf_details(error, "{\"copied\":false}");
        pf_hint(
            error,
            of_entry
                ? "the host keeps trying; repeat the request when its health check shows that the copy has caught up"
                : "retry with the same operation id, which succeeds once the copy has caught up");
    } else if (committed != SLUICE_FALSE) {
        committed = SLUICE_UNKNOWN;
        pf_hint(error, "repeat the request at the primary host%s", of_entry ? "" : ", with the same operation id");
    }
    error->committed = committed;
    error->acknowledged = copied && job->hold.lost ? committed : SLUICE_FALSE;
    if (!job->hold.manages)
        pf_id_text(&job->operation, error->operation_id);
    if (committed == SLUICE_TRUE && !pf_id_is_nil(&job->commit))
        pf_id_text(&job->commit, error->commit_id);
    job->code = error->code;
    (void)snprintf(job->reason, sizeof job->reason, "%s", error->message);
    host_log("warn", "reply-withheld", "graph=%u code=%s", job->graph->number, sluice_status_name(error->code));
}

/* The round that such a reply waits for must begin after the last write has ended. */
static void end_wait_for_writes(host_job *job)
{
    host_copy *copy = &job->graph->copy;
    job->hold.awaits_writes = false;
    job->ended_ns = pf_monotonic_ns();
    if (job->hold.on)
        copy->awaited = job->hold.awaited = copy->changes;
}

static void answer_if_due(host_server *host, host_job *job)
{
    host_copy *copy = &job->graph->copy;
    if (job->hold.awaits_writes) {
        if (host_graph_has_last_writes(host, job->graph))
            return;
        end_wait_for_writes(job);
    }
    const bool is_flushing = job->graph->guard == HOST_GUARD_DUE || job->graph->guard == HOST_GUARD_IN_CHILD;
    if (promises_guard(job) && is_flushing && !is_overdue(host, job))
        return;
    const bool copied = is_copied(job) && is_recorded(host, job);
    if (copied ? !release_output(host, job) : host_visible_role(host) == HOST_PRIMARY && !is_overdue(host, job))
        return;
    if (!copied || job->hold.lost || (promises_guard(job) && job->graph->guard != HOST_GUARD_DURABLE))
        replace_result(host, job, copied);
    host_spool_free(&job->hold.output);
    job->ended_ns = pf_monotonic_ns();
    copy->waiting--;
    host->copying--;
    host_job_reply(host, job);
}

void host_copy_answer(host_server *host)
{
    uint32_t left = host->copying;
    for (host_job *job = host->newest; left > 0; job = job->previous) {
        if (job->state != HOST_COPYING)
            continue;
        left--;
        answer_if_due(host, job);
    }
}

/* The copy holds nothing of a distributed load before its commit. */
static bool changes_only_parts(const op_def *op)
{
    return op == &op_parts_begin_def || op == &op_parts_stage_def || op == &op_parts_renew_def ||
           op == &op_parts_end_def;
}

/* Whether the reply reports a change, or a refusal that rests on the graph's content, as KEY_CONFLICT does. */
static bool depends_on_copy(const host_job *job)
{
    const int exit = sluice_status_exit(job->code);
    if (job->code == SLUICE_OK && changes_only_parts(job->command))
        return false;
    if (job->step.kind != HOST_NO_STEP && job->step.kind != HOST_COMMIT)
        return job->hold.committed == SLUICE_TRUE;
    if (job->code == SLUICE_OK || job->hold.committed != SLUICE_FALSE)
        return true;
    if (job->step.resumes && job->code == SLUICE_NOT_FOUND) /* its client replays the transaction */
        return false;
    return !host_is_change(job->command) && job->code != SLUICE_INPUT_SYNTAX &&
           (exit == sluice_status_exit(SLUICE_KEY_CONFLICT) || exit == sluice_status_exit(SLUICE_NOT_FOUND) ||
            job->code == SLUICE_IDEMPOTENCY_CONFLICT || job->code == SLUICE_MERGE_CONFLICT);
}

/* No round succeeds for a graph that cannot be opened, so its record is the recorder's too. */
static bool is_recorded_by_rounds(const host_server *host, const host_graph *graph)
{
    const bool may_open = host_graph_is_ready(graph) || host_graph_is_pending(graph);
    return host->config.backup.lag_ms > 0 && may_open;
}

/* The mark of a pending graph tells whether its record has all that its entry has lost. */
static bool may_lack_withdrawal(const host_server *host, const host_graph *graph)
{
    host_pending pending;
    if (!host_graph_is_pending(graph) ||
        host_pending_read(host->catalog, host_catalog_id(graph), &pending, NULL) != SLUICE_OK)
        return true;
    return !pending.marked || pending.revoked || pending.removed || pending.is_clearing;
}

/* An unfinished pass of the recorder may be for an earlier attempt of this request. */
static void await_records(host_server *host, host_job *job)
{
    if (job->hold.of_removed || host->recorder.wanted > host->recorder.done)
        job->hold.recording = host_recorder_request(host);
    for (host_graph *each = host->graphs; each; each = each->next) {
        if (!host_graphs_are_relatives(each, job->graph))
            continue;
        if (!is_recorded_by_rounds(host, each)) {
            each->copy.recording = job->hold.recording = host_recorder_request(host);
        } else if (each != job->graph && may_lack_withdrawal(host, each)) {
            host_copy_changed(each);
            each->copy.awaited = each->copy.withdrawal = each->copy.changes;
        }
    }
}

void host_job_conclude(host_server *host, host_job *job)
{
    host_copy *copy = &job->graph->copy;
    host_hold *hold = &job->hold;
    const bool writes = job->command->traits & OP_WRITES;
    if (job->failed.code != SLUICE_OK)
        hold->committed = job->failed.committed;
    else if (hold->manages || host_is_change(job->command))
        hold->committed = SLUICE_TRUE;
    if (writes && host_visible_role(host) != HOST_PRIMARY && !job->low && job->attempts > 0 && !job->tell_maker) {
        hold->awaited = UINT64_MAX;
        if (host->superseded_ns && depends_on_copy(job)) /* the store may yet confirm this host as the primary */
            host_copy_changed(job->graph);
    } else if (writes && host->role != HOST_STANDBY && depends_on_copy(job)) {
        host_copy_changed(job->graph);
        if (hold->on && !PF_SABOTAGE(copy_not_awaited))
            copy->awaited = hold->awaited = copy->changes;
        if (hold->records)
            await_records(host, job);
    }
    job->state = HOST_COPYING;
    copy->waiting++;
    host->copying++;
    answer_if_due(host, job);
}

void host_job_add_repeated(host_server *host, host_job *job)
{
    host_job_link(host, job);
    job->repeated = true;
    job->ended_ns = job->submitted_ns;
    job->hold.on = host->config.backup.lag_ms > 0 && (job->hold.manages || host_acknowledges_copied(host, job->graph));
    host_job_conclude(host, job);
}

/* ---- rounds ---- */

void host_copy_changed(host_graph *graph)
{
    if (graph->copy.changes++ == graph->copy.copied)
        graph->copy.behind_since_ns = pf_monotonic_ns();
}

void host_copy_withdrew(host_server *host, host_graph *graph, uint64_t changes)
{
    graph->copy.withdrawn = changes;
    host_copy_answer(host);
}

void host_copy_ended(host_server *host, host_graph *graph, uint64_t changes, int64_t began_ns,
                     const sluice_error *error)
{
    host_copy *copy = &graph->copy;
    host->changes++;
    if (host->role == HOST_STANDBY && (error || copy->failed)) /* undoing a round replaces files that they keep open */
        host_runners_retire(host, graph);
    copy->failed = error != NULL;
    if (error)
        return;
    copy->copied = changes;
    copy->copied_ns = pf_monotonic_ns();
    copy->dated = 0;
    copy->behind_since_ns = changes == copy->changes ? 0 : began_ns;
    host_copy_answer(host);
}
