/*
 * Ancestry over merges: which commits belong to the history of a commit, and where two histories met last.
 *
 * A history holds, of each branch's log, everything up to one place (its commits are a chain): so it is a list of
 * reaches, one per log. It follows from the lineage (the log, then those it was forked from) and the merges in it, each
 * of which names the reaches of its second parent; from merge to merge leads a pointer in every generation, so the cost
 * is in the number of merges, not in that of commits. Because main's log stays, a merge leaves out what main's place in
 * its list implies. What it names outlives the branches: a merged and deleted branch is still known here.
 *
 * gc may *forget* a deleted branch that can never hold a merge base (coord/gc/gc_forget.c). From then on no history has
 * it, whatever the merges name.
 */
#ifndef STORE_STATE_ANCESTRY_H
#define STORE_STATE_ANCESTRY_H

#include "platform/number_map.h"
#include "store/state/lineage.h"

/* The boundary that control/ has under this number expires incarnations, not generations. */
#define ST_BRANCH_BOUNDARY UINT64_C(0)
bool st_is_forgotten(const st_control *control, uint64_t incarnation);
/* A number that grows whenever gc forgets branches, as far as the handle has seen. */
uint64_t st_forgotten_count(const st_graph *graph);

typedef struct st_history {
    st_reach *items; /* one per incarnation */
    uint32_t count;
    size_t capacity;
    pf_number_map positions;
    st_reach head; /* the commit itself, where it stands */
} st_history;
void st_history_free(st_history *history); /* safe on a zeroed one */

/* The history of the commit that a view shows. */
sluice_status st_history_of(st_graph *graph, const st_view *view, st_history *ret_history, sluice_error *err);
/* Was the view's branch forked from main, and has it merged nothing since? */
bool st_merges_are_of_main(const st_view *view, const st_fork *fork);
/* The newest generation of the view's own log with a merge that names main; 0 if there is none. */
sluice_status st_last_merge_of_main(st_graph *graph, const st_view *view, uint64_t *ret_generation, sluice_error *err);
/* st_history_of without what the merges up to generation `floor` have added. */
sluice_status st_history_since(st_graph *graph, const st_view *view, uint64_t floor, st_history *ret_history,
                               sluice_error *err);
/* The histories of two heads, as far as they decide the merge bases and which commits only the source has. For a branch
 * that has merged nothing and goes back into its parent, they omit all other logs, so earlier merges cost nothing.
 * The caller frees both, also after an error. */
sluice_status st_histories_for_merge(st_graph *graph, const st_view *source, const st_view *target,
                                     st_history *ret_source, st_history *ret_target, sluice_error *err);
/* The history that a merge commit keeps of its second parent, whole again. */
sluice_status st_history_of_merged(st_graph *graph, const st_reach *reaches, uint32_t count, st_history *ret_history,
                                   sluice_error *err);
/* The place of the commit that a view shows, in the log where it stands. */
sluice_status st_view_place(st_graph *graph, const st_view *view, st_reach *ret_place, sluice_error *err);
/* The place of the last commit of a generation of this lineage, also of a collected one. */
sluice_status st_commit_place(st_graph *graph, st_log *log, uint64_t generation, st_reach *ret_place,
                              sluice_error *err);
bool st_history_has(const st_history *history, const st_reach *commit);
/* What a merge commit keeps of the history of its second parent: its place first, then the rest without what main's
 * place implies, and without what `target` has of other logs than its own. `target` may be NULL. Malloc'd. */
sluice_status st_history_reduce(st_graph *graph, const st_history *history, const st_history *target,
                                st_reach **ret_reaches, uint32_t *ret_count, sluice_error *err);
/* The newest commits that both histories have: none of them is in the history of another. Malloc'd; ordered by place,
 * so that every caller sees the same first one. CORRUPT where history is missing. */
sluice_status st_history_bases(st_graph *graph, const st_history *one, const st_history *two, st_reach **ret_bases,
                               uint32_t *ret_count, sluice_error *err);
/* The same for the joint history of `count` commits and the history of `other`. */
sluice_status st_commit_bases(st_graph *graph, const st_reach *commits, uint32_t count, const st_reach *other,
                              st_reach **ret_bases, uint32_t *ret_count, sluice_error *err);

#endif
