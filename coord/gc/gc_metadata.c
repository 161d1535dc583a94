/*
 * Decides which lineage files `gc --drop-metadata` drops, and moves the horizons of branches (store/log/horizon.h).
 *
 * A branch's horizon stays at or before each of these:
 *   1. its boundary and its oldest pin, so that only expired generations are dropped;
 *   2. its oldest commit that has a receipt, because a retry reads the commit;
 *   3. except in main, its newest commit that every branch has, because a merge examines those that only one side has.
 *
 * Before the horizon, a segment is spared in these cases:
 *   4. Its file remains, because a checkpoint, a fork, a merge base or a table's rows need it.
 *   5. A receipt in control/ refers to one of its commits.
 *   6. It has the merge through which a retained commit reaches furthest into a branch that still matters. So the history
 *      of each retained commit stays the same in those branches, and with it each merge base (store/state/ancestry.h).
 *   7. In main, it has the last commit of a class between two retained commits. A merge searches from one retained commit
 *      back to another, and judges an expired commit only by its class (adapters/merge/merge_replaced.c). So it finds the
 *      same evidence, and an idle branch keeps a bounded number of segments.
 *
 * A merge leaves out what its position in main implies. So main also treats each position that another branch's merge
 * names as retained, and each branch that such a merge names as one that matters.
 *
 * Lock rule: the plan needs no lock but gc's claim. A new branch, checkpoint or merge starts from a retained commit.
 */
#include "coord/commit/append.h"
#include "coord/commit/durable.h"
#include "coord/commit/require.h"
#include "coord/gc/gc_job.h"
#include "coord/recovery/audit.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "store/graph/term.h"
#include "store/log/horizon.h"
#include "store/state/ancestry.h"
#include "store/state/receipt_window.h"
#include <string.h>

typedef PF_ARRAY(uint64_t) numbers;

typedef struct merge_edge { /* one reach that a merge names */
    uint64_t generation;    /* of the merge */
    st_reach reach;
} merge_edge;
typedef PF_ARRAY(merge_edge) merge_edges;

typedef struct survey { /* of the graph; made when the first log has something to drop */
    gc_job *gc;
    numbers named; /* incarnations */
    bool is_complete;
    co_roots roots;
    st_history common;       /* the reaches that all branches have; generation 0: one of them lacks that log */
    numbers main_positions;  /* that the merges of other branches name */
    numbers live_positions;  /* those of them that a retained commit may still have as its own */
    pf_number_map mentioned; /* the incarnations that those merges name */
} survey;

typedef struct drop_plan { /* of one log */
    st_log *log;
    st_log_segment *segments;
    size_t count, horizon; /* the horizon is a position in `segments` */
    bool *is_spared;       /* by position */
    numbers retained;      /* generations whose history must stay the same */
    numbers searched;      /* in main: those at which the search of a merge can begin or end */
} drop_plan;

/* ---- the graph ---- */

/* The merges in the log's own known generations, newest first. */
static sluice_status list_merges(st_log *log, merge_edges *edges, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint64_t at = st_log_end(log).number; at >= st_log_first(log) && status == SLUICE_OK;) {
        st_record record = {0};
        st_generation generation = {0};
        status = st_generation_read(log, at, &record, &generation, err);
        for (uint32_t i = 0; i < generation.commit_count; i++)
            for (uint32_t k = 0; k < generation.commits[i].merged_count && status == SLUICE_OK; k++)
                status = PF_ARRAY_PUSH(edges, err, (merge_edge){at, generation.commits[i].merged[k]});
        at = st_log_known_until(log, generation.merge);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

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
    merge_edges edges = {0};
    const st_boundary *boundary = st_control_find_boundary(&all->gc->control, incarnation);
    const merge_edge *next = NULL; /* the following merge that names main */
    uint64_t floor = 0;
    sluice_status status;
    PF_TRY(co_retention_floor(all->gc->graph, incarnation, &floor, err));
    PF_TRY(st_graph_log(all->gc->graph, incarnation, &log, err));
    PF_GOTO(status, done, list_merges(log, &edges, err));
    for (size_t i = 0; i < edges.count; i++) {
        const st_reach *reach = &edges.items[i].reach;
        PF_GOTO(status, done, pf_number_map_add(&all->mentioned, reach->incarnation, 0, err));
        if (reach->incarnation != ST_MAIN_INCARNATION)
            continue;
        PF_GOTO(status, done, PF_ARRAY_PUSH(&all->main_positions, err, reach->generation));
        if (!next || next->reach.generation < reach->generation || next->generation >= floor ||
            retains_any(boundary, edges.items[i].generation, next->generation))
            PF_GOTO(status, done, PF_ARRAY_PUSH(&all->live_positions, err, reach->generation));
        next = &edges.items[i];
    }
done:
    PF_ARRAY_FREE(&edges);
    return status;
}

static uint64_t reach_into(const st_history *history, uint64_t incarnation)
{
    const size_t at = pf_number_map_find(&history->positions, incarnation);
    return at < history->count ? history->items[at].generation : 0;
}

static sluice_status intersect_history(survey *all, uint64_t incarnation, sluice_error *err)
{
    st_log *log = NULL;
    st_view *head = NULL;
    st_history history = {0};
    PF_TRY(st_graph_log(all->gc->graph, incarnation, &log, err));
    PF_TRY(co_settled_view(all->gc->graph, log, &head, err));
    const sluice_status status = st_history_of(all->gc->graph, head, &history, err);
    st_view_free(head);
    PF_TRY(status);
    if (all->common.count == 0) {
        all->common = history;
        return SLUICE_OK;
    }
    for (st_reach *reach = all->common.items; reach < all->common.items + all->common.count; reach++) {
        const uint64_t own = reach_into(&history, reach->incarnation);
        reach->generation = own < reach->generation ? own : reach->generation;
    }
    st_history_free(&history);
    return SLUICE_OK;
}

static sluice_status complete_survey(survey *all, sluice_error *err)
{
    if (all->is_complete)
        return SLUICE_OK;
    PF_TRY(co_roots_find(all->gc->graph, &all->roots, err));
    for (uint32_t i = 0; i < all->roots.count; i++)
        if (all->roots.incarnations[i] != ST_MAIN_INCARNATION && !co_roots_may_be_half_made(&all->roots, i))
            PF_TRY(note_mentions(all, all->roots.incarnations[i], err));
    for (size_t i = 0; i < all->named.count; i++)
        PF_TRY(intersect_history(all, all->named.items[i], err));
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
    PF_GOTO(status, done, st_opening_read(plan->log, &opening, &table, err));
    PF_GOTO(status, done, st_receipts_collect(graph, plan->log, opening.number, head->generation, &table, err));
    st_receipts_trim(&table, head->head_time_us);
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

/* Rules 4 and 5. Only a load that creates its branch has both a receipt in control/ and a commit. */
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

static int by_branch_and_time(const void *a, const void *b)
{
    const merge_edge *one = a, *two = b;
    const int order = pf_compare_u64(&one->reach.incarnation, &two->reach.incarnation);
    return order ? order : pf_compare_u64(&one->generation, &two->generation);
}

static bool reaches_further(const st_reach *one, const st_reach *two)
{
    return one->generation != two->generation ? one->generation > two->generation : one->index > two->index;
}

static bool branch_matters(const survey *all, uint64_t own, uint64_t other)
{
    return other != own &&
           (co_roots_have(&all->roots, other) ||
            (own == ST_MAIN_INCARNATION && pf_number_map_find(&all->mentioned, other) != PF_NO_POSITION));
}

/* Rule 6. A merge defines the reach into a branch until a later merge reaches further. `of_removed` receives the
 * generations that merge a branch which no longer matters. */
static sluice_status spare_merges(const survey *all, drop_plan *plan, numbers *of_removed, sluice_error *err)
{
    const uint64_t own = st_log_incarnation(plan->log);
    merge_edges edges = {0};
    PF_TRY(PF_ARRAY_PUSH(&plan->retained, err, plan->segments[plan->horizon].first - 1));
    if (own == ST_MAIN_INCARNATION) {
        PF_TRY(PF_ARRAY_EXTEND(&plan->searched, plan->retained.items, plan->retained.count, err));
        PF_TRY(PF_ARRAY_EXTEND(&plan->searched, all->live_positions.items, all->live_positions.count, err));
        PF_TRY(PF_ARRAY_EXTEND(&plan->retained, all->main_positions.items, all->main_positions.count, err));
    }
    PF_ARRAY_SORT(&plan->retained, pf_compare_u64);
    sluice_status status = list_merges(plan->log, &edges, err);
    PF_ARRAY_SORT(&edges, by_branch_and_time);
    for (size_t i = 0, next = 0; i < edges.count; i = next) {
        const merge_edge *edge = &edges.items[i];
        uint64_t until = UINT64_MAX;
        for (next = i + 1; next < edges.count && edges.items[next].reach.incarnation == edge->reach.incarnation; next++)
            if (reaches_further(&edges.items[next].reach, &edge->reach)) {
                until = edges.items[next].generation;
                break;
            }
        const size_t at = PF_ARRAY_LOWER_BOUND(&plan->retained, &edge->generation, pf_compare_u64);
        if (at < plan->retained.count && plan->retained.items[at] < until &&
            branch_matters(all, own, edge->reach.incarnation))
            spare_generation(plan, edge->generation);
        if (status == SLUICE_OK && edge->reach.incarnation != own && !branch_matters(all, own, edge->reach.incarnation))
            status = PF_ARRAY_PUSH(of_removed, err, edge->generation);
    }
    PF_ARRAY_FREE(&edges);
    return status;
}

/* A class is one of these, for all tables or for one to which the commit adds rows. */
enum { REVERT, SCHEMA, SYNC, LOAD, DELETING_LOAD, MERGE_OF_REMOVED, CLASSES };

static unsigned classify_commit(const st_commit *commit)
{
    static const char *const kinds[] = {[REVERT] = "revert", [SCHEMA] = "schema", [SYNC] = "sync", [LOAD] = "load"};
    for (unsigned kind = 0; kind <= LOAD; kind++)
        if (strcmp(commit->kind, kinds[kind]) == 0)
            return kind == LOAD && commit->deleted > 0 ? DELETING_LOAD : kind;
    return CLASSES;
}

static sluice_status spare_if_unseen(drop_plan *plan, pf_number_map *seen, uint64_t class, uint64_t generation,
                                     sluice_error *err)
{
    if (pf_number_map_find(seen, class) != PF_NO_POSITION)
        return SLUICE_OK;
    spare_generation(plan, generation);
    return pf_number_map_add(seen, class, 0, err);
}

static sluice_status spare_classes(drop_plan *plan, pf_number_map *seen, uint64_t number, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status = st_generation_read(plan->log, number, &record, &generation, err);
    for (uint32_t i = 0; i < generation.commit_count && status == SLUICE_OK; i++) {
        const st_commit *commit = &generation.commits[i];
        const unsigned kind = classify_commit(commit);
        if (kind == REVERT || kind == SCHEMA)
            status = spare_if_unseen(plan, seen, kind, number, err);
        for (uint32_t k = 0; k < commit->edit_count && kind != CLASSES && kind != REVERT && status == SLUICE_OK; k++)
            if (commit->edits[k].rows > 0)
                status = spare_if_unseen(plan, seen, (commit->edits[k].table + 1) * CLASSES + kind, number, err);
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

static bool has_between(const numbers *sorted, uint64_t first, uint64_t last)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(sorted, &first, pf_compare_u64);
    return at < sorted->count && sorted->items[at] <= last;
}

/* Rule 7. A position may lie inside its generation, so the classes are forgotten on both sides of it. */
static sluice_status spare_evidence(drop_plan *plan, numbers *of_removed, sluice_error *err)
{
    pf_number_map seen = {0};
    sluice_status status = SLUICE_OK;
    uint64_t later = plan->segments[plan->horizon].first;
    PF_ARRAY_SORT(&plan->searched, pf_compare_u64);
    PF_ARRAY_SORT(of_removed, pf_compare_u64);
    for (uint64_t at = st_log_known_until(plan->log, later - 1); at > plan->searched.items[0] && status == SLUICE_OK;
         later = at, at = st_log_known_until(plan->log, at - 1)) {
        if (has_between(&plan->searched, at, later))
            pf_number_map_clear(&seen);
        status = spare_classes(plan, &seen, at, err);
        if (status == SLUICE_OK && has_between(of_removed, at, at))
            status = spare_if_unseen(plan, &seen, MERGE_OF_REMOVED, at, err);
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
    const bool is_main = boundary->incarnation == ST_MAIN_INCARNATION;
    if (!is_main)
        keep_from(plan, reach_into(&all->common, boundary->incarnation));
    numbers of_removed = {0};
    sluice_status status = drops_any(plan) ? spare_merges(all, plan, &of_removed, err) : SLUICE_OK;
    if (status == SLUICE_OK && is_main && drops_any(plan))
        status = spare_evidence(plan, &of_removed, err);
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

static sluice_status publish_plan(gc_job *gc, const st_boundary *boundary, const drop_plan *plan, sluice_error *err)
{
    lk_lockfile *locks = NULL;
    numbers spared = {0};
    sluice_status status;
    PF_TRY(co_features_require(gc->graph, ST_FEATURE_BIT(ST_FEATURE_DROPPED_METADATA), err));
    for (size_t i = 0; i < plan->horizon; i++) {
        if (plan->is_spared[i])
            PF_GOTO(status, done, PF_ARRAY_PUSH(&spared, err, plan->segments[i].number));
        else
            PF_ALWAYS(plan->segments[i].collected &&
                      (plan->segments[i].last < boundary->below || plan->segments[i].last < st_log_horizon(plan->log)));
    }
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
    /* The feature tells a backup that these rows were dropped, not lost. */
    PF_TRY(co_features_require(gc->graph, ST_FEATURE_BIT(ST_FEATURE_DROPPED_METADATA), err));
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
    PF_ARRAY_FREE(&all.live_positions);
    pf_number_map_free(&all.mentioned);
    st_history_free(&all.common);
    co_roots_free(&all.roots);
    PF_TRY(status);
    return co_audit_list_expired(gc->volume, gc->options->age_us, drop_audit_row, gc, err);
}
