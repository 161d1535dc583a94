/*
 * The rounds of a clone or pull, and the expiry that follows them (receive.h).
 */
#include "adapters/receive/receive_job.h"
#include "adapters/registry.h"
#include "coord/commit/durable.h"
#include "coord/control/checkpoint.h"
#include "coord/gc/gc.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include "store/fragment/table_files.h"
#include "store/graph/internal.h"
#include "store/state/init.h"
#include <stdlib.h>
#include <string.h>

#define RETRIES_MAX  3u /* of a round without a commit, when gc on either side has removed a file */
#define EXPIRED_FILE "cache/expired"

/* ---- rounds ---- */

static sluice_status read_head(receive_job *job, sluice_error *err)
{
    st_snapshot *head = NULL;
    PF_TRY(st_snapshot_open(job->graph, job->branch, NULL, &head, err));
    job->report->head = st_snapshot_view(head)->head;
    job->report->head_us = st_snapshot_view(head)->head_time_us;
    st_snapshot_close(head);
    return SLUICE_OK;
}

/* An earlier pull may have left its last commit unacknowledged, or the log suspect. Even an idle pull reports that commit, and
 * runs gc from it. */
static sluice_status settle_head(st_graph *graph, const char *branch, sluice_error *err)
{
    st_log *log = NULL;
    lk_lockfile *locks = NULL;
    uint64_t incarnation = 0;
    PF_TRY(st_ref_read(graph, branch, &incarnation, err));
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    if (st_log_end(log).acknowledged >= st_log_end(log).number && st_log_check_suspect(log, NULL) == SLUICE_OK)
        return SLUICE_OK;
    PF_TRY(co_branch_locks(graph, incarnation, &locks, err));
    const sluice_status status = co_log_settle(graph, log, locks, pf_deadline_in_ms(CO_WAIT_MS), err);
    lk_lockfile_close(locks);
    return status;
}

static void raise_to(uint64_t *counter, uint64_t least)
{
    if (*counter < least)
        *counter = least;
}

static sluice_status raise_counters(void *context, st_control *control, sluice_error *err)
{
    const st_sent_head *origin = context;
    (void)err;
    raise_to(&control->next_table, origin->next_table);
    raise_to(&control->next_property, origin->next_property);
    raise_to(&control->next_row_block, origin->next_row_block);
    return SLUICE_OK;
}

/* Publishes the commits that are left in the response. */
static sluice_status publish_commits(receive_job *job, sluice_error *err)
{
    PF_TRY(st_control_update(job->graph, raise_counters, &job->report->origin, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_TRY(receive_download(job, err));
    while (job->frames.length > 0) {
        received_commit commit;
        sluice_status status = receive_take_commit(job, &job->frames, &commit, err);
        if (status == SLUICE_OK)
            status = receive_publish(&commit, err);
        free(commit.sent.commit.message);
        PF_TRY(status);
        PF_TRY(receive_show_progress(job, err));
    }
    return SLUICE_OK;
}

/* Creates the replica with the schema of the response's first commit. If that is the origin's own first one, it becomes the
 * replica's and leaves the response. Otherwise an empty commit of the same time precedes it. */
static sluice_status create_graph(receive_job *job, pf_volume **volume, sluice_error *err)
{
    st_frames rest = job->frames;
    st_remote remote = *job->remote;
    st_schema *schema = NULL;
    received_commit first;
    sluice_status status;
    PF_GOTO(status, done, receive_take_commit(job, &rest, &first, err));
    if (!first.sent.is_whole)
        PF_GOTO(status, done, receive_fail_order(err));
    PF_GOTO(status, done, st_schema_decode(first.schema.bytes, (size_t)first.schema.size, &schema, err));
    const bool is_root = strcmp(first.sent.commit.kind, "init") == 0 && first.tables.length == 0;
    const st_commit root = {.id = is_root ? first.sent.commit.id : pf_id_new(), .time_us = first.sent.commit.time_us};
    PF_GOTO(status, done, st_graph_init_clone(*volume, schema, &root, remote.is_writable, err));
    status = co_graph_open_on(*volume, PF_WRITE, &ad_registry, &job->graph, err);
    *volume = NULL;
    if (status != SLUICE_OK)
        goto done;
    remote.graph = job->report->origin.graph;
    PF_GOTO(status, done, st_remote_store(job->graph, &remote, err));
    job->report->commits = is_root;
    job->has_own_root = !is_root;
    if (is_root)
        job->frames = rest;
    job->report->head = root.id;
    job->report->head_us = root.time_us;
done:
    free(first.sent.commit.message);
    st_schema_free(schema);
    return status;
}

/* `volume` is that of a clone, until it has its graph. */
static sluice_status run_round(receive_job *job, pf_volume **volume, uint64_t depth, sluice_error *err)
{
    co_pull_report *report = job->report;
    const bool has_origins_head = report->commits > 0 || !volume; /* else its head is an empty commit of its own */
    const pf_id own_head = report->head;
    if (!has_origins_head)
        report->head = (pf_id){0};
    const sluice_status status = receive_request(job, (st_send_request){.depth = depth}, err);
    report->head = own_head;
    PF_TRY(status);
    report->expected = report->commits + report->origin.behind;
    if (job->graph && job->frames.length == 0)
        return SLUICE_OK;
    if (!job->graph)
        PF_TRY(create_graph(job, volume, err));
    return publish_commits(job, err);
}

/* Ends once the replica has passed the head of the first response, so a busy origin cannot prolong it. */
static sluice_status run_rounds(receive_job *job, pf_volume **volume, uint64_t depth, sluice_error *err)
{
    const co_pull_report *report = job->report;
    int64_t goal_us = INT64_MAX;
    for (unsigned retries = 0;;) {
        const uint64_t before = report->commits;
        const sluice_status status = run_round(job, volume, depth, err);
        const bool may_have_raced = status == SLUICE_READ_SET_CHANGED || status == SLUICE_CORRUPT;
        retries = report->commits > before ? 0 : retries + 1;
        const bool can_continue = job->graph || (volume && *volume);
        if (may_have_raced && retries <= RETRIES_MAX && can_continue) {
            pf_error_clear(err);
            continue;
        }
        PF_TRY(status);
        if (goal_us == INT64_MAX)
            goal_us = report->origin.time_us;
        if (report->commits == before || pf_id_equal(&report->head, &report->origin.commit) ||
            report->head_us > goal_us)
            return SLUICE_OK;
    }
}

/* ---- the pending push ---- */

static sluice_status read_history(st_graph *graph, const char *branch, const char *at, st_history *ret_history,
                                  sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    PF_TRY(st_snapshot_open(graph, branch, at, &snapshot, err));
    const sluice_status status = st_history_of(graph, st_snapshot_view(snapshot), ret_history, err);
    st_snapshot_close(snapshot);
    return status;
}

/* Sets the report's pending_push and job->pushed by the checkpoint, even if the push has come back. */
static sluice_status read_checkpoint(receive_job *job, sluice_error *err)
{
    st_control control = {0};
    if (!job->remote->is_writable)
        return SLUICE_OK;
    PF_TRY(st_control_read(job->graph, &control, err));
    const st_checkpoint *checkpoint = st_control_find_checkpoint(&control, CO_PUSH_CHECKPOINT);
    if (checkpoint)
        job->report->pending_push = checkpoint->commit;
    st_control_free(&control);
    if (pf_id_is_nil(&job->report->pending_push))
        return SLUICE_OK;
    return read_history(job->graph, NULL, CO_PUSH_CHECKPOINT, &job->pushed, err);
}

sluice_status co_forget_push(st_graph *graph, sluice_error *err)
{
    const co_checkpoint_request request = {.name = CO_PUSH_CHECKPOINT, .operation = pf_id_new_operation()};
    return co_checkpoint_delete(graph, &request, &(co_checkpoint_receipt){0}, err);
}

/* Deletes the checkpoint if its push has come back. */
static sluice_status settle_push(receive_job *job, sluice_error *err)
{
    st_history tracked = {0};
    if (pf_id_is_nil(&job->report->pending_push))
        return SLUICE_OK;
    PF_TRY(read_history(job->graph, job->branch, NULL, &tracked, err));
    const bool has_returned = st_history_has(&tracked, &job->pushed.head);
    st_history_free(&tracked);
    if (!has_returned)
        return SLUICE_OK;
    job->report->pending_push = (pf_id){0};
    st_history_free(&job->pushed);
    PF_TRY(PF_FAILPOINT(RECEIVE_BEFORE_SETTLE, err));
    return co_forget_push(job->graph, err);
}

/* ---- jobs ---- */

/* A new clone receives on main. Its tracking branch is created from that. */
static receive_job begin_job(st_graph *graph, const st_remote *remote, const co_origin *origin, co_pull_report *report)
{
    *report = (co_pull_report){0};
    return (receive_job){.graph = graph,
                         .remote = remote,
                         .origin = origin,
                         .branch = graph && remote->is_writable ? ST_TRACKING_BRANCH : ST_MAIN_BRANCH,
                         .report = report,
                         .executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true}};
}

static void end_job(receive_job *job)
{
    pf_spill_buffer_free(&job->response);
    st_history_free(&job->pushed);
    if (job->downloads.lock)
        (void)co_attempt_finish(job->graph, &job->downloads, NULL); /* what it cannot remove is gc's */
}

/* A clone that begins later than its origin has an empty first state, which the origin never had there. */
static sluice_status expire_own_root(st_graph *graph, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, ST_MAIN_INCARNATION, &log, err));
    PF_TRY(st_log_refresh(log, err));
    return co_gc_with(graph, &(co_gc_options){.keep = st_log_end(log).number - 1}, &(co_gc_report){0}, err);
}

sluice_status co_clone(pf_volume *volume, const st_remote *remote, uint64_t depth, const co_origin *origin,
                       co_pull_report *ret_report, sluice_error *err)
{
    receive_job job = begin_job(NULL, remote, origin, ret_report);
    const co_branch_request tracking = {.name = ST_TRACKING_BRANCH, .operation = pf_id_new_operation()};
    sluice_status status = run_rounds(&job, &volume, depth, err);
    if (status == SLUICE_OK && remote->is_writable)
        status = co_branch_create(job.graph, &tracking, &(co_branch_receipt){0}, err);
    end_job(&job);
    if (status == SLUICE_OK && job.has_own_root)
        status = expire_own_root(job.graph, err);
    st_graph_close(job.graph);
    pf_volume_close(volume);
    return status;
}

sluice_status co_pull(st_graph *graph, const st_remote *remote, const co_origin *origin, co_pull_report *ret_report,
                      sluice_error *err)
{
    receive_job job = begin_job(graph, remote, origin, ret_report);
    sluice_status status;
    PF_GOTO(status, done, settle_head(graph, job.branch, err));
    PF_GOTO(status, done, read_head(&job, err));
    PF_GOTO(status, done, read_checkpoint(&job, err));
    PF_GOTO(status, done, settle_push(&job, err));
    PF_GOTO(status, done, run_rounds(&job, NULL, 0, err));
    status = settle_push(&job, err);
done:
    end_job(&job);
    return status;
}

sluice_status co_pull_measure(st_graph *graph, const st_remote *remote, const co_origin *origin,
                              co_pull_report *ret_report, sluice_error *err)
{
    receive_job job = begin_job(graph, remote, origin, ret_report);
    PF_TRY(read_head(&job, err));
    const sluice_status status = receive_request(&job, (st_send_request){.only_counts = true}, err);
    end_job(&job);
    return status;
}

/* ---- expiry ---- */

/* The file has the origin's oldest commit as of the last gc that removed all it could. It is only a hint, so one that cannot be
 * read causes another gc. */
static bool has_expired_up_to(pf_volume *volume, const pf_id *oldest)
{
    pf_buffer noted = {0};
    const bool has = st_document_read(volume, EXPIRED_FILE, sizeof *oldest, &noted, NULL) == SLUICE_OK &&
                     noted.length == sizeof *oldest && memcmp(noted.data, oldest, sizeof *oldest) == 0;
    pf_buffer_free(&noted);
    return has;
}

static sluice_status note_expiry(pf_volume *volume, const pf_id *oldest, sluice_error *err)
{
    PF_TRY(PF_FAILPOINT(RECEIVE_AFTER_GC, err));
    PF_TRY(st_directory_make(volume, "cache", err));
    PF_TRY(pf_remove_if_there(volume, EXPIRED_FILE, err));
    return st_make_file(volume, EXPIRED_FILE, oldest, sizeof *oldest, err);
}

/* The replica's generation with the origin's oldest commit; 0 if the replica began later. */
static sluice_status find_oldest(st_graph *graph, st_log *log, const st_sent_head *origin, uint64_t *ret_generation,
                                 sluice_error *err)
{
    const sluice_status status = st_commit_find(graph, log, &origin->oldest, ret_generation, &(uint32_t){0}, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    *ret_generation = 0;
    return SLUICE_OK;
}

sluice_status co_pull_expiry(st_graph *graph, co_pull_report *report, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(graph);
    st_log *log = NULL;
    co_gc_report collected = {0};
    uint64_t oldest = 0;
    bool has_expired = true;
    PF_ASSERT(
        !st_is_tracking_branch(graph, ST_TRACKING_BRANCH)); /* gc would expire a writable clone's own history too */
    if (report->origin.oldest_us > report->head_us || has_expired_up_to(volume, &report->origin.oldest))
        return SLUICE_OK;
    PF_TRY(st_graph_log(graph, ST_MAIN_INCARNATION, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(find_oldest(graph, log, &report->origin, &oldest, err));
    if (oldest > 2) { /* generation 1 has no rows */
        PF_TRY(co_gc_with(graph, &(co_gc_options){.keep = st_log_end(log).number - oldest + 1}, &collected, err));
        PF_TRY(st_graph_is_collected(graph, ST_MAIN_INCARNATION, oldest - 1, &has_expired, err));
    }
    report->expired = collected.generations;
    if (!has_expired || collected.in_use > 0) /* a reader holds some of it, so the next pull tries again */
        return SLUICE_OK;
    return note_expiry(volume, &report->origin.oldest, err);
}
