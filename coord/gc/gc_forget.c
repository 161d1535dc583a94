/*
 * Decides which deleted branches `gc --drop-metadata` forgets (store/state/ancestry.h). Without that, a branch that was
 * merged into another one than main would remain a root for as long as that one exists.
 *
 * A root is *in use* if a name, an intent, a reader or a checkpoint holds it, or if it is the parent of such a root. The
 * *carrier* of a branch is a named branch through whose merges all others have received its commits. Two histories that
 * share one of those commits also share the carrier's merge of it, so the branch can never hold a merge base.
 *
 * Deleted branches also merge each other. The *enclosed* roots are the largest set of roots that are not in use, whose
 * children are enclosed, and which have a carrier if only the merges of other roots count. None of them can hold a merge
 * base, and a history is read only from its own lineage and from main. So no search needs their merges, which are ignored.
 *
 * A branch is forgotten if all of these hold:
 *   1. It is not in use, and no root was created from it.
 *   2. It has a carrier, whose merges of it have expired or stay only as forks. On a branch that receives nothing but
 *      merges, each is the fork of the next deleted branch, so none can expire before those are forgotten.
 *      A branch that only enclosed roots have merged is in no history, so it needs neither this rule nor the next.
 *   3. Between the same two positions at which the search of a merge can enter the carrier, later branches that stay
 *      have all of its classes (gc_merges.h).
 *
 * Lock rule: the plan is made and published under the refs lock, so no branch is created meanwhile. Merges are listed
 * after the roots: one that is still running has pinned its source.
 *
 * Crash rule: one control record forgets the branches, and deletes nothing. They are then no roots, so any gc removes them.
 */
#include "coord/gc/gc_merges.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/graph/transaction.h"
#include "store/log/horizon.h"
#include "store/state/ancestry.h"

#define UNPIN_WAIT_MS 1000

typedef struct root {
    bool is_in_use, is_parent, is_enclosed;
    st_fork fork;
    uint64_t unexpired; /* the generation from which on all are retained, for another reason than a fork */
    gc_numbers entries; /* the generations that roots in use refer to; sorted */
} root;

typedef struct candidate {
    uint64_t incarnation, carrier;
    uint64_t first, last; /* the generations of the carrier's merges */
    st_reach reach;       /* the furthest of those merges */
} candidate;

typedef struct forgetting {
    gc_job *gc;
    const co_retention *retention;
    co_roots roots;
    root *facts;    /* by position in `roots` */
    gc_edges edges; /* of all roots; sorted */
    PF_ARRAY(candidate) candidates;
    gc_numbers chosen;
    bool frees_root;
} forgetting;

static root *find_root(const forgetting *all, uint64_t incarnation)
{
    const size_t at = pf_number_map_find(&all->roots.positions, incarnation);
    return at < all->roots.count ? &all->facts[at] : NULL;
}

/* ---- the roots ---- */

/* Each round of a continuous copy pins all roots. The refs lock holds the next round back, so a short wait suffices. */
static sluice_status find_roots_between_rounds(forgetting *all, sluice_error *err)
{
    st_graph *graph = all->gc->graph;
    const pf_deadline deadline = pf_deadline_in_ms(UNPIN_WAIT_MS);
    unsigned attempt = 0;
    PF_TRY(co_roots_find(graph, &all->roots, err));
    if (all->roots.held_end == all->roots.made_end || st_graph_in_bucket(graph))
        return SLUICE_OK;
    for (uint32_t i = all->roots.made_end; i < all->roots.held_end && !pf_deadline_passed(deadline);) {
        uint64_t floor = 0;
        PF_TRY(co_retention_floor(graph, all->roots.incarnations[i], &floor, err));
        const bool is_own_pin = pf_number_map_find(&all->gc->restorable, all->roots.incarnations[i]) != PF_NO_POSITION;
        if (floor == UINT64_MAX || is_own_pin) /* this run pins a restorable branch until its end */
            i++;
        else
            pf_backoff(attempt++, deadline);
    }
    co_roots_free(&all->roots);
    return co_roots_find(graph, &all->roots, err);
}

static sluice_status read_root(forgetting *all, uint32_t position, sluice_error *err)
{
    const uint64_t incarnation = all->roots.incarnations[position];
    const st_boundary *boundary = st_control_find_boundary(&all->gc->control, incarnation);
    root *own = &all->facts[position];
    st_log *log = NULL;
    if (gc_is_removed(all->gc, incarnation)) /* in a dry run, it is still a root */
        return SLUICE_OK;
    own->unexpired = co_retention_wanted_from(all->retention, incarnation);
    if (boundary && boundary->below > own->unexpired)
        own->unexpired = boundary->below;
    PF_TRY(st_graph_log(all->gc->graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_log_fork(log, &own->fork, err));
    root *parent = find_root(all, own->fork.incarnation);
    if (parent)
        parent->is_parent = true;
    return gc_list_merges(all->gc, log, &all->edges, err);
}

static sluice_status add_entry(const forgetting *all, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    root *own = find_root(all, incarnation);
    return own ? PF_ARRAY_PUSH(&own->entries, err, generation) : SLUICE_OK;
}

/* An edge is an entry while a commit in use has it as its furthest reach into that branch. */
static sluice_status add_entries_of_merges(const forgetting *all, bool of_main, sluice_error *err)
{
    const gc_edge *end = all->edges.items + all->edges.count;
    gc_edges live = {0};
    sluice_status status = SLUICE_OK;
    for (const gc_edge *edge = all->edges.items, *next; edge < end && status == SLUICE_OK; edge = next) {
        const root *own = find_root(all, edge->merge.incarnation);
        const uint64_t until = gc_find_successor(edge, end, &next);
        if (own && own->is_in_use && edge->reach.incarnation != edge->merge.incarnation &&
            of_main == (edge->merge.incarnation == ST_MAIN_INCARNATION) &&
            (until >= own->unexpired || gc_has_between(&own->entries, edge->merge.generation, until)))
            status = PF_ARRAY_PUSH(&live, err, *edge);
    }
    for (size_t i = 0; i < live.count && status == SLUICE_OK; i++)
        status = add_entry(all, live.items[i].reach.incarnation, live.items[i].reach.generation, err);
    PF_ARRAY_FREE(&live);
    return status;
}

static void sort_entries(const forgetting *all)
{
    for (uint32_t i = 0; i < all->roots.count; i++)
        PF_ARRAY_SORT(&all->facts[i].entries, pf_compare_u64);
}

static sluice_status find_entries(const forgetting *all, sluice_error *err)
{
    const st_control *control = &all->gc->control;
    for (uint32_t i = 0; i < all->roots.held_end; i++)
        for (root *own = &all->facts[i]; own && !own->is_in_use; own = find_root(all, own->fork.incarnation)) {
            own->is_in_use = true;
            PF_TRY(add_entry(all, own->fork.incarnation, own->fork.generation, err));
        }
    for (uint32_t i = 0; i < control->checkpoint_count; i++)
        PF_TRY(add_entry(all, control->checkpoints[i].incarnation, control->checkpoints[i].generation, err));
    sort_entries(all);
    PF_TRY(add_entries_of_merges(all, false, err));
    sort_entries(all);
    PF_TRY(add_entries_of_merges(all, true, err)); /* last, since a position in main implies its merges */
    sort_entries(all);
    return SLUICE_OK;
}

/* ---- rules 1 and 2 ---- */

/* Does the merge of `edge` also name one of the carrier's merges, from `first` on, that reaches as far? */
static bool passes_through(const forgetting *all, const gc_edge *edge, const gc_edge *first, const gc_edge *end)
{
    const gc_edge key = {.merge = edge->merge, .reach.incarnation = first->merge.incarnation};
    const size_t at = PF_ARRAY_LOWER_BOUND(&all->edges, &key, gc_compare_edges);
    if (at == all->edges.count || gc_compare_edges(&all->edges.items[at], &key) != 0)
        return false;
    for (const gc_edge *own = first; own < end && own->merge.incarnation == first->merge.incarnation; own++)
        if (!gc_reaches_further(&edge->reach, &own->reach))
            return !gc_reaches_further(&own->merge, &all->edges.items[at].reach);
    return false;
}

static bool is_ignored(const forgetting *all, const gc_edge *edge)
{
    const root *own = find_root(all, edge->merge.incarnation);
    return own && own->is_enclosed;
}

static bool are_all_ignored(const forgetting *all, const gc_edge *begin, const gc_edge *end)
{
    while (begin < end && is_ignored(all, begin))
        begin++;
    return begin == end;
}

/* Returns the first edge that reaches another branch than `begin` does. */
static const gc_edge *skip_branch(const forgetting *all, const gc_edge *begin)
{
    const gc_edge *next = begin;
    while (next < all->edges.items + all->edges.count && next->reach.incarnation == begin->reach.incarnation)
        next++;
    return next;
}

/* The edges from `begin` to `end` reach one branch, and `first` is the oldest of them in its log. */
static bool is_carrier(const forgetting *all, const gc_edge *begin, const gc_edge *first, const gc_edge *end,
                       candidate *ret_candidate)
{
    const uint64_t carrier = first->merge.incarnation, generation = first->merge.generation;
    const size_t position = pf_number_map_find(&all->roots.positions, carrier);
    *ret_candidate = (candidate){first->reach.incarnation, carrier, generation, generation, first->reach};
    if (position >= all->roots.made)
        return false;
    for (const gc_edge *edge = begin; edge < end; edge++) {
        if (edge->merge.incarnation != carrier && !is_ignored(all, edge) && !passes_through(all, edge, first, end))
            return false;
        if (edge->merge.incarnation == carrier && gc_reaches_further(&edge->reach, &ret_candidate->reach)) {
            ret_candidate->reach = edge->reach;
            ret_candidate->last = edge->merge.generation;
        }
    }
    return true;
}

static bool find_carrier(const forgetting *all, const gc_edge *begin, const gc_edge *end, bool needs_expiry,
                         candidate *ret_candidate)
{
    for (const gc_edge *first = begin; first < end; first++) {
        const bool starts_log = first == begin || first->merge.incarnation != first[-1].merge.incarnation;
        if (starts_log && is_carrier(all, begin, first, end, ret_candidate) &&
            (!needs_expiry || ret_candidate->last < find_root(all, ret_candidate->carrier)->unexpired))
            return true;
    }
    return false;
}

/* Starts from all roots that are not in use. Each one that leaves the set has merges that may exclude others. */
static void find_enclosed(const forgetting *all)
{
    const gc_edge *end = all->edges.items + all->edges.count;
    for (uint32_t i = 0; i < all->roots.count; i++)
        all->facts[i].is_enclosed = !all->facts[i].is_in_use;
    for (bool has_shrunk = true; has_shrunk;) {
        has_shrunk = false;
        for (const gc_edge *begin = all->edges.items, *next; begin < end; begin = next) {
            root *own = find_root(all, begin->reach.incarnation);
            next = skip_branch(all, begin);
            if (!own || !own->is_enclosed || are_all_ignored(all, begin, next) ||
                find_carrier(all, begin, next, false, &(candidate){0}))
                continue;
            for (; own && own->is_enclosed; own = find_root(all, own->fork.incarnation))
                own->is_enclosed = false;
            has_shrunk = true;
        }
    }
}

static sluice_status consider_branch(forgetting *all, const gc_edge *begin, const gc_edge *end, sluice_error *err)
{
    const root *own = find_root(all, begin->reach.incarnation);
    candidate found;
    if (own && (own->is_in_use || own->is_parent))
        return SLUICE_OK;
    if (own && are_all_ignored(all, begin, end)) {
        PF_ASSERT(own->is_enclosed);
        all->frees_root = true;
        return PF_ARRAY_PUSH(&all->chosen, err, begin->reach.incarnation);
    }
    return find_carrier(all, begin, end, true, &found) ? PF_ARRAY_PUSH(&all->candidates, err, found) : SLUICE_OK;
}

/* ---- rule 3 ---- */

static int by_carrier_newest_first(const void *a, const void *b)
{
    const candidate *one = a, *two = b;
    if (one->carrier != two->carrier)
        return pf_compare_u64(&one->carrier, &two->carrier);
    return one->last != two->last ? pf_compare_u64(&two->last, &one->last)
                                  : pf_compare_u64(&two->incarnation, &one->incarnation);
}

static sluice_status note_classes(const forgetting *all, const candidate *branch, pf_number_map *seen,
                                  sluice_error *err)
{
    st_log *log = NULL;
    if (!co_roots_have(&all->roots, branch->incarnation))
        return gc_note_removed(seen, err);
    PF_TRY(st_graph_log(all->gc->graph, branch->incarnation, &log, err));
    for (uint64_t at = st_log_known_until(log, branch->reach.generation); at >= st_log_first(log);
         at = st_log_known_until(log, at - 1))
        PF_TRY(gc_note_classes(all->gc->graph, log, at, seen, err));
    return SLUICE_OK;
}

static sluice_status choose_branches(forgetting *all, sluice_error *err)
{
    pf_number_map seen = {0};
    sluice_status status = SLUICE_OK;
    bool was_split = false;
    PF_ARRAY_SORT(&all->candidates, by_carrier_newest_first);
    for (size_t i = 0; i < all->candidates.count && status == SLUICE_OK; i++) {
        const candidate *branch = &all->candidates.items[i];
        const gc_numbers *entries = &all->facts[pf_number_map_find(&all->roots.positions, branch->carrier)].entries;
        if (i == 0 || was_split || branch[-1].carrier != branch->carrier ||
            gc_has_between(entries, branch->first, branch[-1].last))
            pf_number_map_clear(&seen);
        was_split = gc_has_between(entries, branch->first, branch->last); /* a search may see only a part of it */
        const size_t classes = seen.count;
        status = note_classes(all, branch, &seen, err);
        if (status == SLUICE_OK && seen.count == classes) {
            all->frees_root |= co_roots_have(&all->roots, branch->incarnation);
            status = PF_ARRAY_PUSH(&all->chosen, err, branch->incarnation);
        }
    }
    PF_ARRAY_SORT(&all->chosen, pf_compare_u64);
    pf_number_map_free(&seen);
    return status;
}

static sluice_status make_plan(forgetting *all, sluice_error *err)
{
    PF_TRY(find_roots_between_rounds(all, err));
    if (all->roots.count == all->roots.held_end || all->roots.made != all->roots.made_end)
        return SLUICE_OK; /* the parent of a half-made branch is unknown */
    PF_TRY(PF_NEW(all->facts, all->roots.count, err));
    for (uint32_t i = 0; i < all->roots.count; i++)
        PF_TRY(read_root(all, i, err));
    if (all->edges.count == 0)
        return SLUICE_OK;
    PF_ARRAY_SORT(&all->edges, gc_compare_edges);
    PF_TRY(find_entries(all, err));
    find_enclosed(all);
    const gc_edge *end = all->edges.items + all->edges.count;
    for (const gc_edge *begin = all->edges.items, *next; begin < end; begin = next) {
        next = skip_branch(all, begin);
        PF_TRY(consider_branch(all, begin, next, err));
    }
    return choose_branches(all, err);
}

/* ---- publishing ---- */

/* A branch that is no root and that no merge names is forgotten too, which keeps the list of ranges short.
 * That includes an incarnation that a load has only reserved, so the load takes another (coord/targets/new_branch.c). */
static sluice_status apply_plan(void *context, st_control *control, sluice_error *err)
{
    const forgetting *all = context;
    gc_numbers known = {0};
    PF_ARRAY(st_range) kept = {0};
    sluice_status status;
    PF_ALWAYS(lk_holds(all->gc->graph_locks, LK_GRAPH_REFS));
    PF_TRY(lk_claim_check(all->gc->claim, err));
    PF_GOTO(status, done, PF_ARRAY_EXTEND(&known, all->roots.incarnations, all->roots.count, err));
    for (size_t i = 0; i < all->edges.count; i++)
        PF_GOTO(status, done, PF_ARRAY_PUSH(&known, err, all->edges.items[i].reach.incarnation));
    PF_ALWAYS(known.items && known.count > 0); /* main is a root */
    PF_ARRAY_SORT(&known, pf_compare_u64);
    for (size_t i = 0; i < known.count; i++) {
        const uint64_t branch = known.items[i];
        if (st_is_forgotten(control, branch) || gc_has_between(&all->chosen, branch, branch))
            continue;
        if (kept.count > 0 && kept.items[kept.count - 1].last + 1 >= branch)
            kept.items[kept.count - 1].last = branch;
        else
            PF_GOTO(status, done, PF_ARRAY_PUSH(&kept, err, (st_range){branch, branch}));
    }
    const st_boundary *old = st_control_find_boundary(control, ST_BRANCH_BOUNDARY);
    const uint64_t below = known.items[known.count - 1] + 1;
    const st_boundary boundary = {.incarnation = ST_BRANCH_BOUNDARY,
                                  .below = old && old->below > below ? old->below : below,
                                  .kept = kept.items,
                                  .kept_count = (uint32_t)kept.count};
    for (uint32_t i = 0; i < all->roots.made; i++)
        PF_ALWAYS(!st_boundary_dropped(&boundary, all->roots.incarnations[i]));
    status = st_control_set_boundary(control, &boundary, err);
done:
    PF_ARRAY_FREE(&known);
    PF_ARRAY_FREE(&kept);
    return status;
}

static sluice_status publish_plan(forgetting *all, sluice_error *err)
{
    gc_job *gc = all->gc;
    if (!gc->options->dry_run) {
        PF_TRY(st_control_update(gc->graph, apply_plan, all, pf_deadline_in_ms(CO_WAIT_MS), err));
        return PF_FAILPOINT(DROP_AFTER_FORGET, err);
    }
    for (size_t i = 0; i < all->chosen.count; i++)
        if (co_roots_have(&all->roots, all->chosen.items[i]))
            PF_TRY(gc_report_branch(gc, all->chosen.items[i], err));
    return apply_plan(all, &gc->control, err);
}

sluice_status gc_forget_branches(gc_job *gc, const co_retention *retention, bool *ret_changed, sluice_error *err)
{
    forgetting all = {.gc = gc, .retention = retention};
    PF_ALWAYS(gc->options->drop_metadata && !gc->options->files_only);
    PF_TRY(lk_take(gc->graph_locks, LK_GRAPH_REFS, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), err));
    sluice_status status = make_plan(&all, err);
    if (status == SLUICE_OK && all.frees_root)
        status = publish_plan(&all, err);
    lk_release(gc->graph_locks, LK_GRAPH_REFS);
    *ret_changed = all.frees_root;
    for (uint32_t i = 0; all.facts && i < all.roots.count; i++)
        PF_ARRAY_FREE(&all.facts[i].entries);
    free(all.facts);
    co_roots_free(&all.roots);
    PF_ARRAY_FREE(&all.edges);
    PF_ARRAY_FREE(&all.candidates);
    PF_ARRAY_FREE(&all.chosen);
    return status;
}
