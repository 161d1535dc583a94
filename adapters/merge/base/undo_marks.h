/*
 * The state of an undo (undo.h), and the marks that say which commit an undo has undone.
 */
#ifndef ADAPTERS_MERGE_BASE_UNDO_MARKS_H
#define ADAPTERS_MERGE_BASE_UNDO_MARKS_H

#include "adapters/merge/base/merge_job.h"
#include "adapters/merge/undo.h"

#define MRG_UNDO_KIND "revert"

typedef struct mrg_undo {
    const co_undo_options *options;
    st_snapshot *commit, *parent; /* pinned once, so every plan undoes the same commit */
    st_reach place, parent_place;
    char kind[sizeof((st_commit){0}).kind];
    bool has_changed_rows;
    st_evolution changes; /* of the schema, by the commit */
    st_schema *restored;  /* the parent's schema as a revert would restore it; NULL if the commit kept the schema */
    st_schema *grown;     /* the commit's schema with the types of the parent's files; NULL until a plan needs it */
    bool keeps_growth;    /* in the current plan */
} mrg_undo;

typedef struct mrg_undoing {
    int64_t time_us;
    st_reach place;
    pf_id commit, undone; /* the second is nil for a plain revert */
    pf_id restored;       /* the commit that a plain revert went back to; nil if that is unknown */
    bool is_empty;        /* it changed no row */
} mrg_undoing;
typedef PF_ARRAY(mrg_undoing) mrg_undoings;
/* The undos and plain reverts of `history` that `earlier` lacks and that no undo has cancelled, newest first. The caller frees
 * the zeroed array, also on failure. */
sluice_status mrg_list_reversals(mrg_job *job, const st_history *history, const st_history *earlier,
                                 mrg_undoings *ret_reversals, sluice_error *err);
/* Of those, only the undos whose change of rows is certainly in effect. */
sluice_status mrg_list_undos(mrg_job *job, const st_history *history, const st_history *earlier,
                             mrg_undoings *ret_undos, sluice_error *err);
/* The log of a branch in some history, or NULL if gc has removed it. */
sluice_status mrg_open_log_if_kept(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err);
sluice_status mrg_mark_undo(co_write *write, const pf_id *undone, sluice_error *err);
/* *ret_undone is nil if the commit has no mark. */
sluice_status mrg_read_undo_mark(st_graph *graph, const st_reach *commit, pf_id *ret_undone, sluice_error *err);
/* The commit of the target that has undone the job's commit and is still in effect; nil if there is none. */
sluice_status mrg_find_earlier_undo(mrg_job *job, const st_history *target, pf_id *ret_commit, sluice_error *err);

#endif
