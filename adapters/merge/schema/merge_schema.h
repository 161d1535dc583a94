/*
 * The schema of a merge, and showing each side under it.
 *
 *   merge_schema.c    schemas that went apart
 *   merge_types.c     the type of a property that the sides store differently
 *   merge_dropped.c   data written to a type or property that the other side dropped
 *   merge_remaining.c values that keep the name of a dropped or renamed property
 *   merge_restored.c  a type or property that one side restored by a revert
 *   merge_revived.c   the types and columns of an open graph that a revert dropped
 *   merge_rewritten.c tables whose key, or the type of a property, has changed
 *   merge_retyped.c   those of them whose rows merge after a conversion
 *   merge_align.c     the other sides of an open graph, with the target's keys and columns
 */
#ifndef ADAPTERS_MERGE_SCHEMA_MERGE_SCHEMA_H
#define ADAPTERS_MERGE_SCHEMA_MERGE_SCHEMA_H

#include "adapters/merge/base/merge_job.h"

/* merge_dropped.c: lists the conflicts of a step that drops a type or property of `side`. */
sluice_status mrg_check_dropped(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err);

/* merge_restored.c: likewise for a step that adds one. */
sluice_status mrg_check_restored(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err);

/* merge_decimals.c: adds to result->remaining. */
sluice_status mrg_warn_of_decimals(mrg_job *job, sluice_error *err);

/* merge_names.c: adds to result->remaining. */
sluice_status mrg_warn_of_names(mrg_job *job, sluice_error *err);

/* merge_readings.c: call it after st_notes_merge, with the same schema. It adds to the delta, and to result->remaining. */
sluice_status mrg_merge_readings(mrg_job *job, const st_schema *schema, sluice_error *err);

/* merge_remaining.c: lists its conflicts, once the rows are merged. */
sluice_status mrg_check_remaining(mrg_job *job, sluice_error *err);

/* merge_revived.c */
sluice_status mrg_revive(mrg_job *job, sluice_error *err);       /* after mrg_merge_schema, which it may repeat */
sluice_status mrg_hide_remains(mrg_job *job, sluice_error *err); /* before the cast sides are read */

/* merge_rewritten.c: after mrg_merge_schema, takes each such table from one side, converts it, or lists a conflict. */
sluice_status mrg_choose_rewritten(mrg_job *job, sluice_error *err);
sluice_status mrg_adopt_rewritten(mrg_job *job, sluice_error *err); /* adds the edits for those of the source */

#define MRG_ANY_CHANGE (1u << ST_INSERTED | 1u << ST_UPDATED | 1u << ST_DELETED)
/* Sets *found if the diff of the table has a change of these kinds: a bit for each st_difference. */
sluice_status mrg_seek_change(const mrg_job *job, st_snapshot *from, st_snapshot *to, uint64_t table, unsigned kinds,
                              bool *found, sluice_error *err);
/* Has the side such a change since any merge base? */
sluice_status mrg_has_changed(const mrg_job *job, st_snapshot *side, uint64_t table, unsigned kinds, bool *ret_has,
                              sluice_error *err);
/* Has `side` a row of the table that a merge base lacks? */
sluice_status mrg_has_inserted(const mrg_job *job, st_snapshot *side, uint64_t table, bool *ret_has, sluice_error *err);

/* merge_retyped.c (merge_convert.h) */
/* Prepares the sides for the types that have a flag, or lists conflicts, or sets job->grown. Call it before the target's
 * tables are read. */
sluice_status mrg_convert_tables(mrg_job *job, const bool *converts, sluice_error *err);
/* Lists the conflict of a row whose value does not convert to the type of its property. `value` must outlive reads. */
sluice_status mrg_report_inexact(mrg_job *job, st_table_reader *reader, uint64_t place, const char *property,
                                 st_type type, st_datum value, sluice_error *err);
void mrg_forget_rewrite(mrg_job *job); /* at the end of the job */

/* merge_align.c: after mrg_merge_schema. It calls mrg_choose_rewritten. */
sluice_status mrg_align(mrg_job *job, sluice_error *err);
/* Adds the places of the rows that have a value in the property's column. */
sluice_status mrg_find_values(const mrg_job *job, st_table_reader *reader, uint32_t property, st_row_set *places,
                              sluice_error *err);

/* merge_schema.c */
/* The schema of a merge of two that both went on, before its rows are compared: where it is another than the target's it
 * goes into job->schema, and every side is seen under it. Conflicts are listed. */
sluice_status mrg_merge_schema(mrg_job *job, sluice_error *err);
sluice_status mrg_cast_side(mrg_job *job, uint32_t side, sluice_error *err); /* so that its readers may be changed */
sluice_status mrg_take_growth(mrg_job *job, sluice_error *err); /* that becomes the schema; all sides are cast again */
/* Once the rows are merged: those that the merge leaves as they are, under what the schema newly demands of them. */
sluice_status mrg_check_schema(mrg_job *job, sluice_error *err);
/* Makes it part of the delta. */
sluice_status mrg_put_schema(mrg_job *job, sluice_error *err);

#endif
