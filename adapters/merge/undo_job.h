/*
 * The inside of an undo (undo.h).
 *
 *   undo.c        finds the commit, and makes it and its parent the sides of each plan
 *   undo_schema.c the schema under which the parent is the source
 *   undo_kept.c   added rows that another commit has brought too
 *   undo_marks.c  which commit an undo has undone
 *   undo_source.c a source that is to be deleted, although the target has undone its work
 *   undo_twice.c  a merge of two branches that have undone the same commit
 */
#ifndef ADAPTERS_MERGE_UNDO_JOB_H
#define ADAPTERS_MERGE_UNDO_JOB_H

#include "adapters/merge/merge_job.h"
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

/* undo.c: the first and last step of a plan. Unless *ret_merges, there is nothing to compare. */
sluice_status mrg_begin_undo(mrg_job *job, bool *ret_merges, sluice_error *err);
sluice_status mrg_finish_undo(mrg_job *job, sluice_error *err);

/* undo_schema.c */
/* Sets job->source, after the base. It decides whether the plan is a fast-forward. */
sluice_status mrg_open_undo_source(mrg_job *job, sluice_error *err);
/* After the schemas are merged: PERMISSION if that has changed a type, and the caller may not. */
sluice_status mrg_check_undo_privilege(const mrg_job *job, sluice_error *err);
/* Adds a warning for each change of the commit that the planned schema still has. */
sluice_status mrg_warn_of_kept_schema(mrg_job *job, sluice_error *err);

/* undo_kept.c: before the tables are merged, sets their `kept` and adds a warning. */
sluice_status mrg_find_kept(mrg_job *job, sluice_error *err);

/* undo_marks.c */
typedef struct mrg_undoing {
    int64_t time_us;
    st_reach place;
    pf_id commit, undone; /* the second is nil for a plain revert */
    bool is_empty;        /* it changed no row */
} mrg_undoing;
typedef PF_ARRAY(mrg_undoing) mrg_undoings;
/* The undos that are in effect in `history`, and that `earlier` lacks. The caller frees the zeroed array, also on failure. */
sluice_status mrg_list_undos(mrg_job *job, const st_history *history, const st_history *earlier,
                             mrg_undoings *ret_undos, sluice_error *err);
/* The log of a branch in some history, or NULL if gc has removed it. */
sluice_status mrg_open_log_if_kept(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err);
sluice_status mrg_mark_undo(co_write *write, const pf_id *undone, sluice_error *err);
/* *ret_undone is nil if the commit has no mark. */
sluice_status mrg_read_undo_mark(st_graph *graph, const st_reach *commit, pf_id *ret_undone, sluice_error *err);
/* The commit of the target that has undone the job's commit and is still in effect; nil if there is none. */
sluice_status mrg_find_earlier_undo(mrg_job *job, const st_history *target, pf_id *ret_commit, sluice_error *err);

/* undo_source.c: before a merge is planned, fails if it would delete a source whose work the target has undone. */
sluice_status mrg_check_source_deletion(mrg_job *job, const st_history *target, sluice_error *err);

/* undo_twice.c: after a merge has compared its rows, lists a conflict for each commit that a sum would subtract twice. */
sluice_status mrg_check_double_undos(mrg_job *job, const st_history *target, sluice_error *err);

#endif
