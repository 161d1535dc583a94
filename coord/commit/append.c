/*
 * Publishes deltas as one generation (coord/commit/append.h). The steps are:
 *   1. Check that the writer's epoch is still valid, and upgrade the log's format if necessary.
 *   2. Check that every file that the deltas reference exists. An object store cannot check that at the instant of
 *      the commit, and relies on the write's lease and pins instead (coord/targets/object_store.c).
 *   3. Build the record on the branch's head, and check that no delta has changed since it was prepared.
 *   4. Append and flush the record.
 *
 * Lock rule: the caller holds the branch's publish lock. The reclaim lock is held shared from step 2 until the append
 * is over, so that gc cannot remove a file in between. A record that references nothing outside itself does not need
 * it.
 *
 * Crash rule: the append is the only step that commits anything. A crash before it publishes nothing, and after it the
 * log alone determines the outcome.
 */
#include "coord/commit/append.h"
#include "coord/base/epoch.h"
#include "coord/base/request.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/process/tally.h"
#include "platform/sabotage.h"
#include "store/graph/schemas.h"
#include "store/graph/transaction.h"
#include "store/graph/upgrade.h"
#include "store/log/horizon.h"
#include "store/state/head.h"
#include "store/state/workspace.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct opening_context {
    st_graph *graph;
    st_log *log;
    const st_view *head;
} opening_context;

static sluice_status encode_opening(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err)
{
    const opening_context *opening = context;
    return st_opening_build(opening->graph, opening->log, opening->head, manifest, attachments, err);
}

/* Healing may find another end than this handle knew (a record that fell out of the cache): the state is read there. */
static sluice_status encode_healed(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err)
{
    opening_context *opening = context;
    st_view *head = NULL;
    PF_TRY(st_view_load(opening->graph, opening->log, false, &head, err));
    sluice_status status = st_opening_build(opening->graph, opening->log, head, manifest, attachments, err);
    st_view_free(head);
    return status;
}

sluice_status co_make_reliable(st_graph *graph, st_log *log, sluice_error *err)
{
    PF_ERROR(suspect_error);
    sluice_status status = st_log_check_suspect(log, &suspect_error);
    if (status == SLUICE_SUSPECT) {
        PF_TRY(st_log_refresh(log, err));
        opening_context context = {graph, log, NULL};
        st_opening_source opening = {.context = &context, .encode = encode_healed};
        PF_TRY(st_log_heal(log, &opening, err));
    } else if (status != SLUICE_OK) {
        if (err)
            *err = suspect_error;
        return status;
    }
    return st_log_settle(log, err); /* which refreshes */
}

sluice_status co_upgrade_log(st_graph *graph, st_log *log, sluice_error *err)
{
    opening_context context = {graph, log, NULL};
    st_opening_source opening = {.context = &context, .encode = encode_healed};
    if (st_log_version(log) == ST_FORMAT)
        return SLUICE_OK;
    PF_TRY(st_graph_upgrade(graph, pf_deadline_in_ms(CO_WAIT_MS), err));
    return st_graph_upgrade_log(graph, log, &opening, err);
}

sluice_status co_rotate_log(st_graph *graph, st_log *log, sluice_error *err)
{
    opening_context context = {graph, log, NULL};
    PF_TRY(co_upgrade_log(graph, log, err));
    return st_log_rotate(log, &(st_opening_source){.context = &context, .encode = encode_healed}, err);
}

sluice_status co_drop_segments(st_graph *graph, st_log *log, uint64_t horizon, const uint64_t *spared, size_t count,
                               sluice_error *err)
{
    opening_context context = {graph, log, NULL};
    const st_opening_source opening = {.context = &context, .encode = encode_healed};
    PF_TRY(co_upgrade_log(graph, log, err));
    return st_log_drop(log, horizon, spared, count, &opening, err);
}

static sluice_status check_object(void *context, const char *path, sluice_error *err)
{
    co_append *append = context;
    pf_stat stat;
    sluice_error stat_error = {0};
    sluice_status status = pf_stat_path(st_graph_volume(append->graph), path, &stat, &stat_error);
    if (PF_SABOTAGE(objects_not_looked_at))
        return SLUICE_OK;
    if (status == SLUICE_NOT_FOUND || (status == SLUICE_OK && (stat.kind != PF_KIND_FILE || stat.size == 0))) {
        append->object_missing = true;
        return pf_fail(err, SLUICE_CORRUPT, "a staged object is gone: %s", path);
    }
    if (status != SLUICE_OK && err)
        *err = stat_error;
    return status;
}

static sluice_status is_there(void *context, const char *path, sluice_error *err)
{
    co_append *append = context;
    pf_stat stat;
    return pf_stat_path(st_graph_volume(append->graph), path, &stat, err);
}

static bool fold_is_there(co_append *append, const st_fold *fold)
{
    if (st_edit_objects(&fold->made, is_there, append, NULL) != SLUICE_OK)
        return false;
    for (uint32_t i = 0; i < fold->page_count; i++) {
        char path[160];
        pf_stat stat;
        (void)snprintf(path, sizeof path, "tables/%llu/lists/%s", (unsigned long long)fold->table, fold->pages[i].file);
        if (pf_stat_path(st_graph_volume(append->graph), path, &stat, NULL) != SLUICE_OK)
            return false;
    }
    return true;
}

/* Every object that the delta names exists. A fold is no part of it: one whose pages are not all there is dropped. */
static sluice_status check_part(co_append *append, st_delta *delta, sluice_error *err)
{
    if (st_delta_changes_schema(delta)) {
        char path[ST_SCHEMA_PATH];
        st_schema_path(&delta->new_schema, path);
        PF_TRY(check_object(append, path, err));
    }
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        const struct st_delta_edit *edit = &delta->edits[i];
        PF_TRY(st_edit_objects(&edit->edit, check_object, append, err));
        if (edit->staged) {
            char path[160];
            (void)snprintf(path, sizeof path, "tables/%llu/lists/%s", (unsigned long long)edit->edit.table, edit->file);
            PF_TRY(check_object(append, path, err));
        }
    }
    for (uint32_t i = delta->fold_count; i-- > 0;) {
        if (fold_is_there(append, &delta->folds[i]))
            continue;
        st_fold_free(&delta->folds[i]);
        delta->folds[i] = delta->folds[--delta->fold_count];
    }
    return SLUICE_OK;
}

static sluice_status check_objects(co_append *append, sluice_error *err)
{
    for (append->missing = 0; append->missing < append->count; append->missing++)
        PF_TRY(check_part(append, append->parts[append->missing].delta, err));
    return SLUICE_OK;
}

static sluice_status check_digests(const co_append *append, sluice_error *err)
{
    for (uint32_t i = 0; i < append->count; i++) {
        if (!pf_sha256_equal(&append->parts[i].delta->rendering.digest, append->parts[i].digest))
            return pf_fail(err, SLUICE_INTERNAL, "a delta changed after it was prepared");
    }
    return SLUICE_OK;
}

static void bind_times(const co_append *append, int64_t last_us)
{
    for (uint32_t i = 0; i < append->count; i++) {
        st_commit *commit = &append->parts[i].delta->commit;
        commit->time_us = last_us = commit->minted_us > last_us ? commit->minted_us : last_us;
    }
}

static void prepare_next_write(void *context)
{
    co_append *append = context;
    st_log_position end = st_log_end(append->log);
    st_head_published(append->graph, append->log, &end.digest);
    st_view *head = st_head_kept(append->graph, append->log);
    if (head)
        st_snapshot_advance_readers(*append->base, head);
    st_view_free(head);
    st_snapshot_close(*append->base);
    *append->base = NULL;
}

static sluice_status append_record(co_append *append, const st_view *head, const st_workspace *space, sluice_error *err)
{
    opening_context context = {append->graph, append->log, head};
    const st_opening_source opening = {.context = &context, .encode = encode_opening};
    const st_overlap overlap = {prepare_next_write, append};
    pf_sha256 digest;
    sluice_status status = append->settled
                               ? st_log_append_settled(append->log, &space->manifest, &space->attachments, &opening,
                                                       append->base ? &overlap : NULL, &append->outcome, &digest, err)
                               : st_log_append(append->log, &space->manifest, &space->attachments, &opening,
                                               &append->outcome, &digest, err);
    if (status == SLUICE_OK) {
        st_head_published(append->graph, append->log, &digest);
    } else if (append->base && !*append->base) { /* another record may take this one's number */
        st_graph_forget(append->graph, ST_KEPT_READERS);
        st_graph_forget(append->graph, ST_KEPT_HEADS);
        st_graph_forget(append->graph, ST_KEPT_RECORDS);
    }
    return status;
}

static sluice_status build_and_append(co_append *append, const st_view *head, st_delta *const *deltas,
                                      sluice_error *err)
{
    st_workspace *space = st_workspace_of(append->graph);
    if (!space)
        return pf_fail_memory(err);
    pf_buffer *manifest = &space->manifest, *attachments = &space->attachments;
    sluice_status status;
    PF_GOTO(
        status, done,
        st_generation_build(append->graph, head, deltas, append->count, append->row_block, manifest, attachments, err));
    PF_GOTO(status, done, check_digests(append, err));
    append->generation = head->generation + 1;
    bind_times(append, head->head_time_us);
    append->tried = true;
    status = append_record(append, head, space, err);
done:
    pf_buffer_reuse(manifest);
    pf_buffer_reuse(attachments);
    return status;
}

static sluice_status note_object(void *context, const char *path, sluice_error *err)
{
    (void)path, (void)err;
    *(bool *)context = true;
    return SLUICE_OK;
}

/* Is all that it brings inside its record? Then collection can take nothing from under it. */
static bool is_self_contained(const st_delta *delta)
{
    bool outside = delta->fold_count > 0 || delta->commit.merged_count > 0 || st_delta_changes_schema(delta);
    for (uint32_t i = 0; i < delta->edit_count && !outside; i++)
        if (delta->edits[i].staged || st_edit_objects(&delta->edits[i].edit, note_object, &outside, NULL) != SLUICE_OK)
            return false;
    return !outside;
}

static sluice_status append_under_reclaim(co_append *append, const st_view *head, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    st_delta *deltas[CO_GROUP_MAX];
    PF_ALWAYS(append->count > 0 && append->count <= CO_GROUP_MAX);
    for (uint32_t i = 0; i < append->count; i++) {
        deltas[i] = append->parts[i].delta;
        PF_ASSERT(lk_holds(append->graph_locks, LK_GRAPH_RECLAIM) || is_self_contained(deltas[i])); /* invariant 2 */
    }
    if (!append->row_block)
        status = st_generation_needs_block(head, deltas, append->count, &append->needs_block, err);
    if (status == SLUICE_OK && !append->needs_block)
        status = build_and_append(append, head, deltas, err);
    return status;
}

sluice_status co_append_deltas(co_append *append, sluice_error *err)
{
    st_view *head = NULL;
    PF_ASSERT(lk_holds(append->locks, LK_BYTE_PUBLISH));
    append->outcome = ST_APPEND_NOT;
    append->tried = append->needs_block = false;
    append->object_missing = false;
    if (append->epoch)
        PF_TRY(co_epoch_check(append->graph, append->epoch, err));
    PF_TRY(co_upgrade_log(append->graph, append->log, err));
    bool guarded = false;
    for (uint32_t i = 0; i < append->count; i++)
        guarded = guarded || !is_self_contained(append->parts[i].delta);
    if (guarded)
        PF_TRY(lk_take(append->graph_locks, LK_GRAPH_RECLAIM, PF_LOCK_SHARED, append->deadline, err));
    sluice_status status;
    bool swaps = st_graph_in_bucket(append->graph); /* then its target answers for the objects, and counts the commit */
    if (st_delta_changes_schema(append->parts[0].delta))
        PF_GOTO(status, done, st_graph_restore_schema(append->graph, &append->parts[0].delta->new_schema, err));
    if (!swaps)
        PF_GOTO(status, done, check_objects(append, err));
    PF_GOTO(status, done, st_view_load(append->graph, append->log, false, &head, err));
    status = append_under_reclaim(append, head, err);
    if (status == SLUICE_OK && append->tried && !swaps) {
        pf_tally_add(PF_TALLY_COMMITS, append->count - append->guests);
        pf_tally_value(PF_SERIES_GROUP, append->count);
    }
done:
    st_view_free(head);
    if (guarded)
        lk_release(append->graph_locks, LK_GRAPH_RECLAIM);
    return status;
}
