/*
 * Decides which lineage files `gc --drop-metadata` drops, and moves the horizons of branches (store/log/horizon.h).
 *
 * A branch's horizon stays at or before each of these:
 *   1. its boundary and its oldest pin, so that only expired generations are dropped;
 *   2. its oldest commit that has a receipt, because a retry reads the commit, and its oldest unrecorded id
 *      (store/state/ledger.h).
 *
 * Before the horizon, a segment is spared in these cases:
 *   3. Its file remains, because a checkpoint, a fork, a merge base or a table's rows need it.
 *   4. A receipt in control/ refers to one of its commits.
 *   5. It has the merge through which a retained commit reaches furthest into a branch that still matters. So the history
 *      of each retained commit stays the same in those branches, and with it each merge base (store/state/ancestry.h).
 *   6. It has the last commit of a class between two retained commits (gc_merges.h). A merge searches from one retained
 *      commit back to another. So it finds the same evidence, and an idle branch keeps a bounded number of segments.
 *
 * A merge leaves out what its position in main implies. So main also treats each position that another branch's merge
 * names as retained, and each branch that such a merge names as one that matters.
 *
 * Lock rule: the plan needs no lock but gc's claim. A new branch, checkpoint or merge starts from a retained commit.
 *
 * Crash rule: the fingerprints of the commits are durable in control/ before the horizon moves.
 */
#include "coord/commit/append.h"
#include "coord/commit/durable.h"
#include "coord/gc/gc_merges.h"
#include "coord/recovery/audit.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "store/graph/control_log.h"
#include "store/graph/term.h"
#include "store/log/horizon.h"
#include "store/state/ancestry.h"
#include "store/state/receipt_window.h"
#include "store/state/writers.h"

typedef struct survey { /* of the graph; made when the first log has something to drop */
    gc_job *gc;
    gc_numbers named; /* incarnations */
    bool is_complete;
    co_roots roots;
    gc_numbers main_positions; /* that the merges of other branches name */
    gc_edges live;             /* those edges of all roots that a retained commit may still have as its furthest */
    pf_number_map mentioned;   /* the incarnations that the merges of other branches than main name */
} survey;

typedef struct drop_plan { /* of one log */
    st_log *log;
    st_log_segment *segments;
    size_t count, horizon; /* the horizon is a position in `segments` */
    bool *is_spared;       /* by position */
    gc_numbers retained;   /* generations whose history must stay the same */
    gc_numbers searched;   /* those at which the search of a merge can begin or end */
} drop_plan;

/* ---- the graph ---- */

static bool retains_any(const st_boundary *boundary, uint64_t first, uint64_t last)
{
    bool retains = !boundary || last >= boundary->below;
    for (uint32_t i = 0; !retains && i < boundary->kept_count; i++)
        retains = boundary->kept[i].first <= last && first <= boundary->kept[i].last;
    return retains;
}

static sluice_status note_mentions(survey *all, uint64_t incarnation, sluice_error *err)
{
    st_log *log = NULL;
    gc_edges edges = {0};
    const st_boundary *boundary = st_control_find_boundary(&all->gc->control, incarnation);
    uint64_t floor = 0;
    sluice_status status;
    PF_TRY(co_retention_floor(all->gc->graph, incarnation, &floor, err));
    PF_TRY(st_graph_log(all->gc->graph, incarnation, &log, err));
    PF_GOTO(status, done, gc_list_merges(all->gc, log, &edges, err));
    for (size_t i = 0; i < edges.count && incarnation != ST_MAIN_INCARNATION; i++) {
        const st_reach *reach = &edges.items[i].reach;
        PF_GOTO(status, done, pf_number_map_add(&all->mentioned, reach->incarnation, 0, err));
        if (reach->incarnation == ST_MAIN_INCARNATION)
            PF_GOTO(status, done, PF_ARRAY_PUSH(&all->main_positions, err, reach->generation));
    }
    PF_ARRAY_SORT(&edges, gc_compare_edges);
    for (const gc_edge *edge = edges.items, *next; edge && edge < edges.items + edges.count; edge = next) {
        const uint64_t until = gc_find_successor(edge, edges.items + edges.count, &next);
        if (edge->reach.incarnation != incarnation &&
            (until >= floor || retains_any(boundary, edge->merge.generation, until)))
            PF_GOTO(status, done, PF_ARRAY_PUSH(&all->live, err, *edge));
    }
done:
    PF_ARRAY_FREE(&edges);
    return status;
}

static sluice_status complete_survey(survey *all, sluice_error *err)
{
    if (all->is_complete)
        return SLUICE_OK;
    PF_TRY(co_roots_find(all->gc->graph, &all->roots, err));
    for (uint32_t i = 0; i < all->roots.count; i++)
        if (!co_roots_may_be_half_made(&all->roots, i))
            PF_TRY(note_mentions(all, all->roots.incarnations[i], err));
    all->is_complete = true;
    return SLUICE_OK;
}

/* ---- the horizon ---- */

static void keep_from(drop_plan *plan, uint64_t generation)
{
    while (plan->horizon > 0 && plan->segments[plan->horizon].first > generation &&
           plan->segments[plan->horizon].first > st_log_horizon(plan->log))
        plan->horizon--;
}

/* Rule 2, for the receipts that the next opening record will have. The retry of a merge also reads its parent. */
static sluice_status keep_receipts(st_graph *graph, drop_plan *plan, sluice_error *err)
{
    st_view *head = NULL;
    st_opening opening = {0};
    st_receipt_table table = {0};
    uint64_t recent = 0;
    sluice_status status;
    PF_TRY(co_settled_view(graph, plan->log, &head, err));
    PF_GOTO(status, done, st_receipts_advance(graph, plan->log, head, &opening, &table, err));
    if (opening.unrecorded.first != 0)
        keep_from(plan, opening.unrecorded.first - 1);
    if (table.count > 0)
        keep_from(plan, table.items[0].generation - 1);
    PF_GOTO(status, done,
            st_generation_since(plan->log, st_log_first(plan->log), head->generation,
                                pf_wall_us() - ST_RECEIPT_WINDOW_US, &recent, err));
    keep_from(plan, recent - 1);
done:
    st_receipts_free(&table);
    st_opening_free(&opening);
    st_view_free(head);
    return status;
}

/* ---- spared segments ---- */

static void spare_generation(drop_plan *plan, uint64_t generation)
{
    for (size_t i = 0; i < plan->horizon; i++)
        plan->is_spared[i] |= plan->segments[i].first <= generation && generation <= plan->segments[i].last;
}

/* Rules 3 and 4. Only a load that creates its branch has both a receipt in control/ and a commit. */
static sluice_status spare_referenced(gc_job *gc, drop_plan *plan, sluice_error *err)
{
    for (size_t i = 0; i < plan->horizon; i++) {
        char path[128];
        st_log_segment_path(plan->log, plan->segments[i].number, path);
        PF_TRY(pf_is_there(gc->volume, path, &plan->is_spared[i], err));
        plan->is_spared[i] |= !plan->segments[i].collected; /* a lost segment stays a finding of `verify` */
        if (plan->is_spared[i])
            PF_TRY(PF_ARRAY_PUSH(&plan->retained, err, plan->segments[i].first - 1));
    }
    for (uint32_t i = 0; i < gc->control.receipt_count; i++) {
        const st_control_receipt *receipt = &gc->control.receipts[i];
        if (receipt->incarnation == st_log_incarnation(plan->log) && !receipt->done)
            spare_generation(plan, receipt->generation);
    }
    return SLUICE_OK;
}

static bool branch_matters(const survey *all, uint64_t own, uint64_t other)
{
    return other != own &&
           (co_roots_have(&all->roots, other) ||
            (own == ST_MAIN_INCARNATION && pf_number_map_find(&all->mentioned, other) != PF_NO_POSITION));
}

/* Rule 5. A merge defines the reach into a branch until a later merge reaches further. `of_removed` receives the
 * generations that merge a branch which no longer matters. */
static sluice_status spare_merges(const survey *all, drop_plan *plan, gc_numbers *of_removed, sluice_error *err)
{
    const uint64_t own = st_log_incarnation(plan->log);
    gc_edges edges = {0};
    PF_TRY(PF_ARRAY_PUSH(&plan->retained, err, plan->segments[plan->horizon].first - 1));
    for (size_t i = 0; i < all->live.count; i++)
        if (all->live.items[i].reach.incarnation == own)
            PF_TRY(PF_ARRAY_PUSH(&plan->retained, err, all->live.items[i].reach.generation));
    PF_TRY(PF_ARRAY_EXTEND(&plan->searched, plan->retained.items, plan->retained.count, err));
    if (own == ST_MAIN_INCARNATION)
        PF_TRY(PF_ARRAY_EXTEND(&plan->retained, all->main_positions.items, all->main_positions.count, err));
    else /* the other side of a merge may have nothing of this log */
        PF_TRY(PF_ARRAY_PUSH(&plan->searched, err, st_log_first(plan->log) - 1));
    PF_ARRAY_SORT(&plan->retained, pf_compare_u64);
    sluice_status status = gc_list_merges(all->gc, plan->log, &edges, err);
    PF_ARRAY_SORT(&edges, gc_compare_edges);
    for (const gc_edge *edge = edges.items, *next; edge && edge < edges.items + edges.count; edge = next) {
        const uint64_t until = gc_find_successor(edge, edges.items + edges.count, &next);
        const size_t at = PF_ARRAY_LOWER_BOUND(&plan->retained, &edge->merge.generation, pf_compare_u64);
        if (at < plan->retained.count && plan->retained.items[at] < until &&
            branch_matters(all, own, edge->reach.incarnation))
            spare_generation(plan, edge->merge.generation);
        if (status == SLUICE_OK && edge->reach.incarnation != own && !branch_matters(all, own, edge->reach.incarnation))
            status = PF_ARRAY_PUSH(of_removed, err, edge->merge.generation);
    }
    PF_ARRAY_FREE(&edges);
    return status;
}

/* Rule 6. A position may lie inside its generation, so the classes are forgotten on both sides of it. */
static sluice_status spare_evidence(st_graph *graph, drop_plan *plan, gc_numbers *of_removed, sluice_error *err)
{
    pf_number_map seen = {0};
    sluice_status status = SLUICE_OK;
    uint64_t later = plan->segments[plan->horizon].first;
    PF_ARRAY_SORT(&plan->searched, pf_compare_u64);
    PF_ARRAY_SORT(of_removed, pf_compare_u64);
    for (uint64_t at = st_log_known_until(plan->log, later - 1); at > plan->searched.items[0] && status == SLUICE_OK;
         later = at, at = st_log_known_until(plan->log, at - 1)) {
        if (gc_has_between(&plan->searched, at, later))
            pf_number_map_clear(&seen);
        const size_t classes = seen.count;
        status = gc_note_classes(graph, plan->log, at, &seen, err);
        if (status == SLUICE_OK && gc_has_between(of_removed, at, at))
            status = gc_note_removed(&seen, err);
        if (seen.count > classes)
            spare_generation(plan, at);
    }
    pf_number_map_free(&seen);
    return status;
}

/* ---- one log ---- */

static bool drops_any(const drop_plan *plan)
{
    for (size_t i = 0; i < plan->horizon; i++)
        if (!plan->is_spared[i])
            return true;
    return false;
}

/* The cheap rules come first, since most runs have nothing to drop. */
static sluice_status make_plan(survey *all, const st_boundary *boundary, drop_plan *plan, sluice_error *err)
{
    gc_job *gc = all->gc;
    uint64_t floor = 0;
    PF_TRY(st_graph_log(gc->graph, boundary->incarnation, &plan->log, err));
    PF_TRY(st_log_refresh(plan->log, err));
    PF_TRY(st_log_segments(plan->log, &plan->segments, &plan->count, err));
    PF_TRY(PF_NEW(plan->is_spared, plan->count, err));
    PF_TRY(co_retention_floor(gc->graph, boundary->incarnation, &floor, err));
    plan->horizon = plan->count - 1;
    keep_from(plan, floor < boundary->below ? floor : boundary->below);
    PF_TRY(spare_referenced(gc, plan, err));
    if (drops_any(plan))
        PF_TRY(keep_receipts(gc->graph, plan, err));
    if (!drops_any(plan))
        return SLUICE_OK;
    PF_TRY(complete_survey(all, err));
    gc_numbers of_removed = {0};
    sluice_status status = spare_merges(all, plan, &of_removed, err);
    if (status == SLUICE_OK && drops_any(plan))
        status = spare_evidence(gc->graph, plan, &of_removed, err);
    PF_ARRAY_FREE(&of_removed);
    return status;
}

static sluice_status report_plan(gc_job *gc, const drop_plan *plan, sluice_error *err)
{
    char folder[64], path[128];
    st_branch_folder(st_log_incarnation(plan->log), folder);
    for (size_t i = 0; i < plan->horizon; i++) {
        PF_ALWAYS(PF_JOIN(path, sizeof path, folder, "/lineage/", PF_DECIMAL(plan->segments[i].number)));
        PF_TRY(plan->is_spared[i] ? SLUICE_OK : gc_delete(gc, path, err));
    }
    return SLUICE_OK;
}

static sluice_status keep_fingerprints(gc_job *gc, const drop_plan *plan, sluice_error *err)
{
    pf_buffer writers = {0};
    sluice_status status;
    for (size_t i = 0; i < plan->horizon; i++)
        if (!plan->is_spared[i])
            PF_GOTO(status, done,
                    st_writers_list(plan->log, plan->segments[i].first, plan->segments[i].last, &writers, err));
    PF_GOTO(status, done, lk_claim_check(gc->claim, err));
    PF_GOTO(status, done, st_control_restart(gc->graph, &writers, pf_deadline_in_ms(CO_WAIT_MS), err));
    status = PF_FAILPOINT(DROP_AFTER_CONTROL, err);
done:
    pf_buffer_free(&writers);
    return status;
}

static sluice_status publish_plan(gc_job *gc, const st_boundary *boundary, const drop_plan *plan, sluice_error *err)
{
    lk_lockfile *locks = NULL;
    gc_numbers spared = {0};
    sluice_status status;
    for (size_t i = 0; i < plan->horizon; i++) {
        if (plan->is_spared[i])
            PF_GOTO(status, done, PF_ARRAY_PUSH(&spared, err, plan->segments[i].number));
        else
            PF_ALWAYS(plan->segments[i].collected &&
                      (plan->segments[i].last < boundary->below || plan->segments[i].last < st_log_horizon(plan->log)));
    }
    PF_GOTO(status, done, keep_fingerprints(gc, plan, err));
    PF_GOTO(status, done, co_branch_locks(gc->graph, boundary->incarnation, &locks, err));
    PF_GOTO(status, done, lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_GOTO(status, done, lk_claim_check(gc->claim, err));
    PF_GOTO(status, done, st_fence_check(gc->volume, err));
    PF_GOTO(status, done, co_make_reliable(gc->graph, plan->log, err));
    PF_GOTO(
        status, done,
        co_drop_segments(gc->graph, plan->log, plan->segments[plan->horizon].number, spared.items, spared.count, err));
    status = PF_FAILPOINT(DROP_AFTER_HORIZON, err);
done:
    lk_lockfile_close(locks);
    PF_ARRAY_FREE(&spared);
    return status;
}

static sluice_status drop_from_log(survey *all, const st_boundary *boundary, sluice_error *err)
{
    drop_plan plan = {0};
    sluice_status status = make_plan(all, boundary, &plan, err);
    if (status == SLUICE_OK && drops_any(&plan))
        status =
            all->gc->options->dry_run ? report_plan(all->gc, &plan, err) : publish_plan(all->gc, boundary, &plan, err);
    free(plan.segments);
    free(plan.is_spared);
    PF_ARRAY_FREE(&plan.retained);
    PF_ARRAY_FREE(&plan.searched);
    return status;
}

/* ---- the run ---- */

static sluice_status note_name(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch's ref is unreadable, so unused files cannot be identified");
    return PF_ARRAY_PUSH(&((survey *)context)->named, err, incarnation);
}

static sluice_status drop_audit_row(void *context, const char *path, sluice_error *err)
{
    gc_job *gc = context;
    if (gc->options->dry_run)
        return gc_delete(gc, path, err);
    PF_TRY(gc_delete(gc, path, err));
    return PF_FAILPOINT(DROP_AFTER_FILE, err);
}

sluice_status gc_drop_metadata(gc_job *gc, sluice_error *err)
{
    survey all = {.gc = gc};
    PF_ALWAYS(gc->options->drop_metadata && !gc->options->files_only);
    sluice_status status = st_ref_list(gc->graph, note_name, &all, err);
    for (size_t i = 0; i < all.named.count && status == SLUICE_OK; i++) {
        const st_boundary *boundary = st_control_find_boundary(&gc->control, all.named.items[i]);
        if (boundary)
            status = drop_from_log(&all, boundary, err);
    }
    PF_ARRAY_FREE(&all.named);
    PF_ARRAY_FREE(&all.main_positions);
    PF_ARRAY_FREE(&all.live);
    pf_number_map_free(&all.mentioned);
    co_roots_free(&all.roots);
    PF_TRY(status);
    if (gc->options->expiring) /* the audit is of all branches */
        return SLUICE_OK;
    return co_audit_list_expired(gc->volume, gc->options->age_us, drop_audit_row, gc, err);
}
