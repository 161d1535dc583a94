/*
 * The inside of an undo (undo.h).
 *
 *   undo.c        finds the commit, and makes it and its parent the sides of each plan
 *   undo_schema.c the schema under which the parent is the source
 *   undo_kept.c   added rows that another commit has brought too
 *   undo_source.c a source that is to be deleted, although the target has undone or reverted its work
 *   undo_twice.c  a merge of two branches that have undone the same commit
 */
#ifndef ADAPTERS_MERGE_UNDO_UNDO_JOB_H
#define ADAPTERS_MERGE_UNDO_UNDO_JOB_H

#include "adapters/merge/base/undo_marks.h"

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

/* undo_source.c: before a merge is planned, fails if it would delete a source whose work the target may have lost. */
sluice_status mrg_check_source_deletion(mrg_job *job, const st_history *target, sluice_error *err);

/* undo_twice.c: after a merge has compared its rows, lists a conflict for each commit that a sum would subtract twice. */
sluice_status mrg_check_double_undos(mrg_job *job, const st_history *target, sluice_error *err);
/* undo_schema.c: is the step of a kind that a write makes for its rows? */
bool mrg_is_growth(const st_schema *older, const st_schema *newer, const st_step *step);
bool mrg_keeps_row_labels(const st_schema *older, const st_schema *newer);

#endif
