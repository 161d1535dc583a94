/*
 * Keeps a deleted branch restorable for as long as the retention's age (coord/gc/gc_job.h).
 *
 * The receipt of a deletion has its time. If that is recent and main lacks the branch's head, the run pins the branch as a
 * reader would. Every later step then takes it for a root, and the retention keeps its merge bases too.
 * A branch may be deleted during the run, so each step that removes or expires something reads the receipts again.
 */
#include "coord/branch/branch_impl.h"
#include "coord/commit/receipts.h"
#include "coord/gc/gc_job.h"
#include "platform/clock.h"
#include "store/bucket/bucket.h"
#include "store/state/ancestry.h"

sluice_status gc_read_main_history(st_graph *graph, st_history *ret_history, sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    PF_TRY(st_graph_log(graph, ST_MAIN_INCARNATION, &log, err));
    PF_TRY(co_settled_view(graph, log, &view, err));
    const sluice_status status = st_history_of(graph, view, ret_history, err);
    st_view_free(view);
    return status;
}

/* Has the branch a head of its own that is intact, and that main lacks? */
static sluice_status has_unmerged_work(st_graph *graph, uint64_t incarnation, const st_history *merged, bool *ret_has,
                                       sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    st_reach head;
    sluice_status status;
    *ret_has = false;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(co_settled_view(graph, log, &view, err));
    PF_GOTO(status, done, st_view_place(graph, view, &head, err));
    if (head.incarnation != incarnation || st_history_has(merged, &head))
        goto done;
    status = co_deleted_check_intact(graph, view, err);
    *ret_has = status == SLUICE_OK;
done:
    st_view_free(view);
    return status;
}

/* Pins the generations that have not expired. A lower pin would make the marking wait for files that are gone. */
static sluice_status pin_retained(gc_job *gc, const st_control *control, uint64_t incarnation, sluice_error *err)
{
    const st_boundary *boundary = st_control_find_boundary(control, incarnation);
    PF_TRY(PF_ARRAY_PUSH(&gc->holds, err, NULL));
    pf_file **pins = &gc->holds.items[gc->holds.count - 1];
    PF_TRY(st_branch_hold(gc->graph, incarnation, pins, err));
    if (!*pins || !boundary || boundary->below == 0)
        return SLUICE_OK;
    PF_TRY(pf_lock(*pins, boundary->below, 1, PF_LOCK_SHARED, gc->deadline, err));
    return pf_unlock(*pins, 0, 1, err);
}

/* Pins the branch if it has unmerged work. One that is damaged, or partly removed, is not kept. */
static sluice_status hold_branch(gc_job *gc, const st_control *control, uint64_t incarnation, const st_history *merged,
                                 sluice_error *err)
{
    bool has_work = false;
    PF_TRY(pf_number_map_add(&gc->judged_deletions, incarnation, 0, err));
    const sluice_status status = has_unmerged_work(gc->graph, incarnation, merged, &has_work, err);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT)
        pf_error_clear(err);
    else
        PF_TRY(status);
    if (!has_work)
        return SLUICE_OK;
    PF_TRY(pf_number_map_add(&gc->restorable, incarnation, 0, err));
    return pin_retained(gc, control, incarnation, err);
}

/* Does the run keep this deleted branch, because the deletion is within the age, or the limits do not apply to it? */
static bool is_retained(const co_gc_options *options, const st_control_receipt *deletion)
{
    if (options->expiring && pf_number_map_find(options->expiring, deletion->incarnation) == PF_NO_POSITION)
        return true;
    return options->age_given && deletion->time_us >= pf_wall_us() - options->age_us;
}

/* Is it the receipt of such a deletion that this run has not judged, whose branch still has its directory? */
static bool is_recent_deletion(const gc_job *gc, const st_control_receipt *receipt)
{
    char folder[64];
    if (strcmp(receipt->kind, CO_BRANCH_DELETE) != 0 || !is_retained(gc->options, receipt))
        return false;
    if (pf_number_map_find(&gc->judged_deletions, receipt->incarnation) != PF_NO_POSITION)
        return false;
    st_branch_folder(receipt->incarnation, folder);
    return pf_stat_path(gc->volume, folder, &(pf_stat){0}, NULL) != SLUICE_NOT_FOUND;
}

sluice_status gc_hold_deleted(gc_job *gc, sluice_error *err)
{
    st_control control = {0};
    st_history merged = {0};
    bool has_history = false;
    sluice_status status;
    if ((!gc->options->age_given && !gc->options->expiring) || st_is_bucket(gc->volume))
        return SLUICE_OK;
    PF_GOTO(status, done, st_control_read(gc->graph, &control, err));
    for (uint32_t i = 0; i < control.receipt_count; i++) {
        if (!is_recent_deletion(gc, &control.receipts[i]))
            continue;
        if (!has_history)
            PF_GOTO(status, done, gc_read_main_history(gc->graph, &merged, err));
        has_history = true;
        PF_GOTO(status, done, hold_branch(gc, &control, control.receipts[i].incarnation, &merged, err));
    }
done:
    st_history_free(&merged);
    st_control_free(&control);
    return status;
}

sluice_status gc_find_roots(gc_job *gc, co_roots *ret_roots, sluice_error *err)
{
    for (;;) { /* a deletion writes its receipt before it removes the name */
        const size_t held = gc->holds.count;
        PF_TRY(co_roots_find(gc->graph, ret_roots, err));
        const sluice_status status = gc_hold_deleted(gc, err);
        if (status == SLUICE_OK && gc->holds.count == held)
            return SLUICE_OK;
        co_roots_free(ret_roots);
        PF_TRY(status);
    }
}

void gc_release_deleted(gc_job *gc)
{
    for (size_t i = 0; i < gc->holds.count; i++)
        (void)pf_close(gc->holds.items[i], NULL); /* only locked */
    PF_ARRAY_FREE(&gc->holds);
    pf_number_map_free(&gc->restorable);
    pf_number_map_free(&gc->judged_deletions);
}
