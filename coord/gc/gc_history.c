/*
 * Expires history, and replaces the log segments that nothing needs by their lineage (coord/gc/gc_job.h).
 *
 *   step                                                       after a crash
 *   1 plan, under the refs lock                                nothing has changed
 *   2 publish the boundaries in control/, under the same lock  expired files remain until the next run
 *   3 remove the files of expired generations (gc.c)           likewise
 *   4 write and sync a segment's lineage                       readers still use the segment
 *   5 move the segment to trash/, sync, and delete it          readers use the lineage
 *
 * A reader that pins a generation after step 2 sees the boundary. An earlier pin is seen by the marking that follows
 * step 2, and keeps everything from its generation on. Segments are removed without the reclaim lock, because a new
 * record refers only to what a retained one refers to.
 */
#include "coord/gc/gc_job.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/sabotage.h"
#include "store/format/document.h"
#include <stdio.h>
#include <stdlib.h>

/* ---- the boundary ---- */

typedef struct publishing {
    gc_job *gc;
    const co_retention *plan;
    uint64_t dropped;
} publishing;

static sluice_status apply(void *context, st_control *control, sluice_error *err)
{
    publishing *publishing_ = context;
    PF_ALWAYS(!publishing_->gc->options->files_only && lk_holds(publishing_->gc->graph_locks, LK_GRAPH_REFS));
    PF_TRY(lk_claim_check(publishing_->gc->claim, err));
    return co_retention_apply(publishing_->gc->graph, publishing_->plan, control, &publishing_->dropped, err);
}

/* A dry run applies the plan to gc->control, and any other publishes it. */
static sluice_status decide(gc_job *gc, co_retention *plan, sluice_error *err)
{
    const co_limits limits = {.keep = gc->options->keep,
                              .skips_rewrites = gc->options->skips_rewrites,
                              .age_given = gc->options->age_given,
                              .age_us = gc->options->age_us,
                              .removed = &gc->removed_branches,
                              .restorable = &gc->restorable,
                              .expiring = gc->options->expiring};
    publishing publishing_ = {.gc = gc, .plan = plan};
    co_retention_free(plan);
    PF_TRY(gc_hold_deleted(gc, err));
    PF_TRY(co_retention_plan(gc->graph, &limits, plan, err));
    if (gc->options->dry_run) {
        PF_TRY(apply(&publishing_, &gc->control, err));
    } else {
        PF_TRY(PF_FAILPOINT(GC_BEFORE_BOUNDARY, err));
        PF_TRY(st_control_update(gc->graph, apply, &publishing_, gc->deadline, err));
        PF_TRY(PF_FAILPOINT(GC_AFTER_BOUNDARY, err));
        st_control_free(&gc->control);
        PF_TRY(st_control_read(gc->graph, &gc->control, err));
    }
    gc->report.generations += publishing_.dropped;
    return SLUICE_OK;
}

static sluice_status lock_and_decide(gc_job *gc, co_retention *plan, sluice_error *err)
{
    PF_TRY(lk_take(gc->graph_locks, LK_GRAPH_REFS, PF_LOCK_EXCLUSIVE, gc->deadline, err));
    sluice_status status = decide(gc, plan, err);
    lk_release(gc->graph_locks, LK_GRAPH_REFS);
    return status;
}

/* A forgotten branch no longer keeps its fork or its parent, so the plan is made again. A dry run must count what that
 * frees, because `--if-frees` decides by it. */
static sluice_status expire_and_forget(gc_job *gc, co_retention *plan, sluice_error *err)
{
    PF_TRY(lock_and_decide(gc, plan, err));
    while (gc->options->drop_metadata) {
        bool changed = false;
        PF_TRY(gc_forget_branches(gc, plan, &changed, err));
        if (!changed)
            break;
        gc->deadline = pf_deadline_in_ms(CO_WAIT_MS);
        if (!gc->options->dry_run)
            PF_TRY(gc_branches(gc, err));
        PF_TRY(lock_and_decide(gc, plan, err));
    }
    return SLUICE_OK;
}

sluice_status gc_let_go(gc_job *gc, sluice_error *err)
{
    /* Even without limits, a plan expires commits of deleted branches, which may be merge bases. */
    if (gc->options->files_only || gc->options->keeps_merged)
        return st_control_read(gc->graph, &gc->control, err);
    if (gc->options->dry_run)
        PF_TRY(st_control_read(gc->graph, &gc->control, err));
    co_retention plan = {0};
    const sluice_status status = expire_and_forget(gc, &plan, err);
    co_retention_free(&plan);
    return status;
}

/* ---- segments ---- */

typedef struct lineage_walk {
    gc_job *gc;
    const char *folder;
} lineage_walk;

/* What a lineage was called before it had its name: only the holder of the claim makes them. */
static sluice_status on_lineage(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const lineage_walk *walk = context;
    char path[320];
    int length = snprintf(path, sizeof path, "%s/%s", walk->folder, name);
    if (kind != PF_KIND_FILE || !st_document_is_temporary(name) || length < 0 || (size_t)length >= sizeof path)
        return SLUICE_OK;
    return gc_delete(walk->gc, path, err);
}

static sluice_status remove_temporaries(gc_job *gc, uint64_t incarnation, sluice_error *err)
{
    char branch[64], folder[96];
    bool there = false;
    st_branch_folder(incarnation, branch);
    (void)snprintf(folder, sizeof folder, "%s/lineage", branch);
    lineage_walk walk = {gc, folder};
    PF_TRY(pf_is_there(gc->volume, folder, &there, err));
    if (!there)
        return SLUICE_OK; /* none was made yet */
    return pf_list(gc->volume, folder, on_lineage, &walk, err);
}

static sluice_status move_segment(gc_job *gc, st_log *log, const st_log_segment *segment, const char *path,
                                  sluice_error *err)
{
    char branch[64], folder[96], target[128];
    sluice_error local = {0};
    sluice_status status = segment->collected || PF_SABOTAGE(lineage_not_kept)
                               ? SLUICE_OK
                               : st_log_keep_lineage(log, segment->number, st_generation_compact, gc->graph, &local);
    if (status == SLUICE_CORRUPT) { /* verify tells what; the other segments can go */
        gc->report.damaged++;
        return SLUICE_OK;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = local;
        return status;
    }
    PF_TRY(PF_FAILPOINT(GC_AFTER_LINEAGE, err));
    PF_TRY(lk_claim_check(gc->claim, err));
    st_branch_folder(st_log_incarnation(log), branch);
    (void)snprintf(folder, sizeof folder, "%s/log", branch);
    (void)snprintf(target, sizeof target, GC_TRASH "/segment-%llu-%llu", (unsigned long long)st_log_incarnation(log),
                   (unsigned long long)segment->number);
    PF_ALWAYS(!gc->options->dry_run && segment->number < st_log_end(log).segment);
    PF_ALWAYS(!co_records_have(&gc->records, st_log_incarnation(log), segment->first, segment->last));
    PF_TRY(pf_publish(gc->volume, path, target, err));
    PF_TRY(pf_sync_dir(gc->volume, GC_TRASH, err));
    PF_TRY(pf_sync_dir(gc->volume, folder, err));
    PF_TRY(PF_FAILPOINT(GC_AFTER_SEGMENT, err));
    gc->report.segments++;
    return gc_delete(gc, target, err);
}

static sluice_status segments_of(gc_job *gc, const gc_log *marked, sluice_error *err)
{
    const uint64_t incarnation = marked->incarnation;
    st_log *log = NULL;
    st_log_segment *segments = NULL;
    size_t count = 0;
    sluice_status status;
    PF_TRY(st_graph_log(gc->graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_log_segments(log, &segments, &count, err));
    for (size_t i = 0; i < count; i++) {
        const st_log_segment *segment = &segments[i];
        char path[128];
        pf_stat stat;
        /* Healing may leave a segment only its opening record, which is the state before its first generation. Until that
         * generation exists, no pin can keep the segment, although a backup's cut may end in it. */
        const uint64_t last = segment->last < segment->first ? segment->first : segment->last;
        st_log_segment_path(log, segment->number, path);
        if (segment->active || last > marked->recorded ||
            co_records_have(&gc->records, incarnation, segment->first, last) ||
            pf_stat_path(gc->volume, path, &stat, NULL) != SLUICE_OK)
            continue;
        if (gc->options->dry_run) {
            PF_GOTO(status, done, gc_delete(gc, path, err));
            gc->report.segments++;
        } else {
            PF_GOTO(status, done, move_segment(gc, log, segment, path, err));
        }
    }
    status = remove_temporaries(gc, incarnation, err);
done:
    free(segments);
    return status;
}

sluice_status gc_segments(gc_job *gc, sluice_error *err)
{
    for (uint32_t i = 0; i < gc->log_count; i++)
        PF_TRY(segments_of(gc, &gc->logs[i], err));
    for (size_t i = 0; i < gc->past_logs.count; i++)
        PF_TRY(segments_of(gc, &gc->past_logs.items[i], err));
    if (gc->options->drop_metadata && !gc->options->files_only)
        PF_TRY(gc_drop_metadata(gc, err));
    for (uint32_t i = 0; i < gc->log_count; i++)
        PF_TRY(gc_delete_dropped(gc, gc->logs[i].incarnation, err));
    return gc_control(gc, err);
}
