/*
 * backup: a consistent, incremental copy of a live graph.
 */
#include "ops/admin/backup.h"
#include "coord/backup/follower.h"
#include "coord/backup/sweeper.h"
#include "ops/output/outlet.h"
#include "ops/output/tar.h"
#include "ops/pool.h"
#include "platform/event.h"
#include "platform/files/temporary.h"
#include "platform/process/interruption.h"
#include "platform/process/terminal.h"
#include "platform/process/watch.h"
#include "platform/s3/s3.h"
#include "store/value/quantity.h"
#include <string.h>

#define WORKER_BYTES                                                                                                   \
    (UINT64_C(4) << 20)              /* that are worth a worker, since packed ones take five times as long to verify */
#define GRACE_NS INT64_C(1000000000) /* for the last round */

static const op_field fields[] = {
    {"destination", 0, OP_TEXT, "DEST",
     "the directory, or s3://BUCKET/PREFIX, of the copy; - writes a tar archive to standard output",
     OP_OPERAND | OP_REQUIRED | OP_OUTPUT},
    OP_POOL_WORKERS_FIELD,
    OP_OPTIONAL_MEMORY_FIELD,
    {"follow", 'f', OP_FLAG, NULL, "keep copying new commits, until interrupted", 0},
    {"lag", 0, OP_TEXT, "SECONDS", "with --follow, the time from one round to the next (default: 1)", 0},
    {0},
};

static bool is_archive(const op_call *call)
{
    return strcmp(op_text(call, "destination"), "-") == 0;
}

static sluice_status refuse_archive(const char *reason, sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "the destination - means a tar archive on standard output, %s", reason);
    pf_hint(err, "use `sluice backup GRAPH - >graph.tar`; for a directory of that name, write ./-");
    return SLUICE_USAGE;
}

static sluice_status back_up(const op_call *call, const char *destination, co_backup_hooks hooks,
                             co_backup_report *ret_report, sluice_error *err)
{
    pf_note event;
    PF_TRY(co_backup(call->graph, call->path, destination, hooks, ret_report, err));
    if (pf_note_wanted(SLUICE_LEVEL_INFO)) {
        pf_note_begin(&event, SLUICE_LEVEL_INFO, "backup", "the graph was copied");
        pf_note_id(&event, "graph", st_graph_id(call->graph));
        pf_note_number(&event, "files", ret_report->files);
        pf_note_number(&event, "bytes", ret_report->bytes);
        pf_note_number(&event, "reused", ret_report->reused_files);
        pf_note_send(&event);
    }
    return SLUICE_OK;
}

static sluice_status report_losses(const co_backup_report *report, sluice_error *err)
{
    if (report->lost_files == 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_CORRUPT, "the copy is complete, but the graph has lost %llu of its files, such as %s",
            (unsigned long long)report->lost_files, report->lost);
    pf_hint(err, "the copy still has them: copy them back, or restore the graph; `sluice verify GRAPH` lists them");
    return SLUICE_CORRUPT;
}

static op_work work_of(const co_backup_report *so_far)
{
    return (op_work){"files", so_far->files + so_far->reused_files, so_far->all_files, so_far->bytes};
}

static bool show(void *context, const co_backup_report *so_far)
{
    const op_work now = work_of(so_far);
    return op_progress(context, &now, NULL) == SLUICE_OK;
}

typedef struct share_watch {
    op_call *call;
    co_backup_report shown;
} share_watch;

static bool show_share(void *context, const co_backup_report *so_far)
{
    share_watch *watch = context;
    watch->call->advance(watch->call->context, so_far->files - watch->shown.files, so_far->bytes - watch->shown.bytes);
    watch->shown = *so_far;
    return op_check_cancelled(watch->call, NULL) == SLUICE_OK;
}

static sluice_status run_share(const op_task *task, void *job, sluice_error *err)
{
    share_watch watch = {.call = task->call};
    return co_backup_run_share(job, &(co_backup_share){task->index, task->count, task->call->graph, show_share, &watch},
                               err);
}

static sluice_status run_pool(void *call, co_backup_job *job, uint64_t bytes, const co_backup_report *so_far,
                              bool *ret_ran, sluice_error *err)
{
    op_pool pool = {.run = run_share, .context = job, .work = work_of(so_far)};
    PF_TRY(op_pool_workers(call, bytes, WORKER_BYTES, &pool.workers, err));
    pool.tasks = pool.workers;
    *ret_ran = pool.workers > 1;
    return *ret_ran ? op_pool_run(call, &pool, err) : SLUICE_OK;
}

static void name_pair(st_json *json, const char *name, uint64_t files, uint64_t bytes)
{
    op_put_object(json, name);
    op_put_number(json, "files", files);
    op_put_number(json, "bytes", bytes);
    st_json_object_end(json);
}

static bool is_copy(st_graph *graph)
{
    return pf_stat_path(st_graph_volume(graph), ST_BACKUP_FILE, &(pf_stat){0}, NULL) == SLUICE_OK;
}

/* For writing, so that what is copied is made durable first; for reading where that is impossible. */
static sluice_status open_source(op_call *call, sluice_error *err)
{
    sluice_status status = op_open(call, PF_WRITE, err);
    if (status != SLUICE_PERMISSION && status != SLUICE_UNSUPPORTED_FILESYSTEM && status != SLUICE_IO &&
        status != SLUICE_FENCED)
        return status;
    return op_open(call, PF_READ, NULL) == SLUICE_OK ? SLUICE_OK : status;
}

static sluice_status report_damage(op_call *call, const co_backup_report *report, sluice_error *err)
{
    PF_TRY(report_losses(report, err));
    if (report->omitted_files > 0)
        op_note(call, "warning: " CO_OMITTED_WARNING, (unsigned long long)report->omitted_files);
    return SLUICE_OK;
}

static sluice_status put_report(op_call *call, const co_backup_report *report, int64_t began_ns, sluice_error *err)
{
    PF_TRY(report_damage(call, report, err));
    st_json *json = op_begin(call);
    op_put_id(json, "graph", st_graph_id(call->graph));
    op_put_bool(json, "first", report->first);
    op_put_number(json, "branches", report->branches);
    name_pair(json, "copied", report->files, report->bytes);
    name_pair(json, "reused", report->reused_files, report->reused_bytes);
    op_put_object(json, "removed");
    op_put_number(json, "files", report->removed_files);
    st_json_object_end(json);
    op_put_double(json, "seconds", (double)(pf_monotonic_ns() - began_ns) / 1e9);
    return op_end(call, err);
}

static bool is_transient(sluice_status status)
{
    return status == SLUICE_IO || status == SLUICE_TIMEOUT || status == SLUICE_WRITER_BUSY ||
           status == SLUICE_LIVE_WRITER_CONTENTION || status == SLUICE_READ_SET_CHANGED;
}

static sluice_status sweep_copy(void *call, const co_sweep *sweep, pf_versions_report *versions, sluice_error *err)
{
    const char *copy = op_text(call, "destination");
    PF_TRY(co_garbage_delete(&sweep->garbage, copy, err));
    return versions ? co_copy_delete_versions(copy, versions, err) : SLUICE_OK;
}

static void note_failed_sweep(void *call, const pf_id *key, sluice_status status)
{
    (void)key;
    op_note(call, "unneeded objects of the copy were not deleted (%s), which will be retried",
            sluice_status_name(status));
}

static void note_kept_versions(void *call)
{
    op_note(call, "%s", CO_VERSIONS_KEPT);
}

/* `sweeper` is NULL for a copy in a directory. */
static sluice_status tidy_copy(co_follower *follower, co_sweeper *sweeper, sluice_error *err)
{
    co_sweep sweep = {0};
    sluice_status status = co_follower_tidy(follower, &sweep.garbage, err);
    if (status == SLUICE_OK && sweeper)
        status = co_sweeper_request(sweeper, &sweep, true, err);
    co_garbage_free(&sweep.garbage);
    return status;
}

/* An interrupt between rounds starts a last one, so that success means that the copy is current. */
static sluice_status run_rounds(op_outlet *outlet, co_follower *follower, co_sweeper *sweeper, int64_t lag_ns,
                                sluice_error *err)
{
    op_call *call = outlet->call;
    for (bool first = true, failing = false;; first = false) {
        PF_TRY(op_outlet_wait(outlet, PF_AT_ONCE, err));
        const bool last = op_outlet_ends(outlet);
        const int64_t began_ns = pf_monotonic_ns();
        co_backup_report report;
        sluice_status status = co_follower_round(follower, &report, err);
        if (status == SLUICE_OK && (first || report.changed))
            PF_TRY(put_report(call, &report, began_ns, err));
        PF_TRY(pf_output_flush(call->out, err));
        if (last || (first && status != SLUICE_OK))
            return status;
        /* An earlier run may have ended before it removed expired files. */
        if (status == SLUICE_OK && ((first && !report.first) || pf_deadline_passed(co_follower_tidy_due(follower))))
            status = tidy_copy(follower, sweeper, err);
        if (sweeper)
            co_sweeper_advance(sweeper, PF_AT_ONCE);
        if (status != SLUICE_OK && !is_transient(status))
            return status;
        if (status != SLUICE_OK && !failing)
            op_note(call, "the copy is falling behind, and will be retried: %s", err ? err->message : "");
        failing = status != SLUICE_OK;
        pf_error_clear(err);
        if (!failing && pf_deadline_passed(co_follower_tidy_due(follower))) /* tidying has paused for a round */
            continue;
        for (const pf_deadline due = {began_ns + lag_ns}; !pf_deadline_passed(due) && !op_outlet_ends(outlet);)
            PF_TRY(op_outlet_wait(outlet, due, err));
    }
}

typedef struct grace {
    op_outlet outlet;
    int64_t interrupted_ns;
} grace;

static bool is_within_grace(void *context, const co_backup_report *so_far)
{
    grace *watch = context;
    (void)so_far;
    if (watch->interrupted_ns == 0 && (watch->outlet.interrupted || pf_is_interrupted()))
        watch->interrupted_ns = pf_monotonic_ns();
    return watch->interrupted_ns == 0 || pf_monotonic_ns() - watch->interrupted_ns < GRACE_NS;
}

sluice_status op_read_lag(const op_call *call, uint64_t *lag_ms, sluice_error *err)
{
    if (op_given(call, "lag") &&
        (!st_parse_seconds(op_text(call, "lag"), lag_ms) || *lag_ms == 0 || *lag_ms > 86400000))
        return pf_fail(err, SLUICE_USAGE, "--lag must be a number of seconds from 0.001 to 86400");
    return SLUICE_OK;
}

static sluice_status follow(op_call *call, sluice_error *err)
{
    co_follower *follower = NULL;
    co_sweeper *sweeper = NULL;
    const co_sweeper_hooks sweeps = {call, NULL, sweep_copy, note_failed_sweep, note_kept_versions};
    grace watch = {0};
    const co_backup_hooks hooks = {.progress = is_within_grace, .context = &watch};
    uint64_t lag_ms = 1000;
    PF_TRY(op_read_lag(call, &lag_ms, err));
    PF_TRY(co_follower_open(call->graph, call->path, op_text(call, "destination"), hooks, &follower, err));
    sluice_status status = op_outlet_open(call, &watch.outlet, err);
    if (status == SLUICE_OK && pf_is_s3_url(op_text(call, "destination")))
        status = co_sweeper_open(sweeps, co_tidy_interval_ms(0), &sweeper, err);
    if (status == SLUICE_OK)
        status = run_rounds(&watch.outlet, follower, sweeper, (int64_t)lag_ms * 1000000, err);
    if (status == SLUICE_OK && sweeper) /* the next run completes a longer sweep */
        co_sweeper_advance(sweeper, pf_deadline_in_ms(GRACE_NS / 1000000));
    co_sweeper_close(sweeper);
    op_outlet_close(&watch.outlet);
    co_follower_close(follower);
    return status;
}

/* The copy is made first, so that a slow reader holds up neither gc nor writers. */
static sluice_status write_archive(op_call *call, co_backup_hooks hooks, sluice_error *err)
{
    co_backup_report report = {0};
    pf_draft *draft = NULL;
    PF_TRY(pf_draft_open_temporary(&draft, err));
    sluice_status status = back_up(call, pf_draft_path(draft), hooks, &report, err);
    if (status == SLUICE_UNSUPPORTED_FILESYSTEM || status == SLUICE_NO_SPACE || status == SLUICE_USAGE)
        pf_hint(err,
                "an archive is made from a temporary copy: set TMPDIR to a directory outside the graph, on a local "
                "disk with room for it");
    if (status == SLUICE_OK)
        status = report_damage(call, &report, err);
    if (status == SLUICE_OK)
        status = op_write_tar(call, pf_draft_path(draft), err);
    pf_draft_close(draft);
    return status;
}

static sluice_status check_archive(const op_call *call, sluice_error *err)
{
    if (!call->owns_process)
        return refuse_archive("which only the command writes", err);
    if (op_given(call, "follow"))
        return refuse_archive("which cannot follow the graph", err);
    if (pf_is_terminal(1))
        return refuse_archive("which is a terminal", err);
    return SLUICE_OK;
}

/* Only writers need a graph's lock files and its slots for intents. They hold no data, so their loss stops no restore. */
static sluice_status back_up_or_restore(op_call *call, co_backup_hooks hooks, co_backup_report *ret_report,
                                        sluice_error *err)
{
    st_graph *writer = call->graph, *reader = NULL;
    const char *destination = op_text(call, "destination");
    sluice_status status = back_up(call, destination, hooks, ret_report, err);
    if (status != SLUICE_NOT_FOUND || st_graph_access(writer) != PF_WRITE || !is_copy(writer) ||
        op_graph_open(call->path, PF_READ, &reader, NULL) != SLUICE_OK)
        return status;
    pf_error_clear(err);
    call->graph = reader;
    status = back_up(call, destination, hooks, ret_report, err);
    call->graph = writer;
    st_graph_close(reader);
    return status;
}

static sluice_status run_backup(op_call *call, sluice_error *err)
{
    co_backup_report report = {0};
    const bool follows = op_given(call, "follow");
    if (op_given(call, "lag") && !follows)
        return pf_fail(err, SLUICE_USAGE, "--lag requires --follow");
    if (is_archive(call))
        PF_TRY(check_archive(call, err));
    if (follows && (!call->owns_process || call->graph)) { /* an open graph is one snapshot from a host */
        pf_fail(err, SLUICE_USAGE, "--follow is for the command, with direct access to the graph's files");
        pf_hint(err, "repeat the backup instead, or set \"lag_seconds\" in the host's configuration");
        return SLUICE_USAGE;
    }
    PF_TRY(op_limit_memory_if_given(call, err));
    PF_TRY(open_source(call, err));
    if (call->owns_process) /* on an overlay, each branch's locks need descriptors */
        (void)pf_raise_descriptors();
    const co_backup_hooks hooks = {.progress = show, .pool = run_pool, .context = call};
    if (follows)
        return op_hint_at_memory(follow(call, err), "increase --memory", err);
    if (is_archive(call))
        return op_hint_at_memory(write_archive(call, hooks, err), "increase --memory", err);
    const sluice_status status = back_up_or_restore(call, hooks, &report, err);
    PF_TRY(op_hint_at_memory(status, "increase --memory", err));
    return put_report(call, &report, call->began_ns, err);
}

const op_def op_backup_def = {.name = "backup", .traits = OP_LOCAL, .fields = fields, .run = run_backup};

static sluice_status run_watched(op_call *call, sluice_error *err)
{
    op_backup_watch *watch = call->context;
    if (is_archive(call))
        return refuse_archive("which only the command writes", err);
    PF_TRY(back_up(call, op_text(call, "destination"), watch->hooks, &watch->report, err));
    watch->complete = true;
    return report_losses(&watch->report, err);
}

/* OP_WRITES keeps its callback from using the handle. */
const op_def op_backup_watched_def = {
    .name = "backup", .traits = OP_WRITES | OP_LOCAL, .fields = fields, .run = run_watched};
