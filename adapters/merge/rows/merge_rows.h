/*
 * Comparing the tables of a merge, and writing the result.
 *
 *   merge_tables.c    all tables, in this process or in workers
 *   merge_rows.c      the source's changes of a table, a block at a time, and the target's rows with the same keys
 *   merge_redo.c      after a conflict, the decisions that still hold
 *   merge_values.c    a table that both sides have replaced, by the values of its rows
 *   merge_successors.c rows without a key that one side has replaced and the other has edited
 *   merge_untraced.c  such rows whose successors could be any of the new rows
 *   merge_groups.c    the changed rows for both, in groups
 *   merge_decide.c    what comes of a row that both sides may have changed
 *   merge_apply.c     a decided block: fragments are adopted, or rows copied
 *   merge_adopt.c     tables that a fast-forward takes over as they are
 *   merge_check.c     the constraints, on the result
 *   merge_edits.c     the edits, change sets, reads and gates of the commit
 */
#ifndef ADAPTERS_MERGE_ROWS_MERGE_ROWS_H
#define ADAPTERS_MERGE_ROWS_MERGE_ROWS_H

#include "adapters/merge/base/merge_job.h"

typedef struct mrg_block { /* changes from one base: all deletions in that base's order, or none in the source's */
    mrg_table *table;
    uint32_t from; /* the base */
    st_table_reader *base;
    bool from_target; /* the base is the target itself, so no change is contested */
    bool deletes;
    mrg_change *changes;
    uint32_t count, room;
    uint8_t *marks; /* per change, a bit for each property that takes the source's value */
    size_t stride;
    pf_arena blends;
} mrg_block;

static inline uint8_t *mrg_marks(const mrg_block *block, const mrg_change *change)
{
    return block->marks + change->marks * block->stride;
}

/* Where to read the target's row. Each reader decompresses and verifies for itself, and that of the base has already done so. */
static inline st_element mrg_target_row(const mrg_block *block, const mrg_change *change)
{
    return change->is_shared ? (st_element){block->base, change->base}
                             : (st_element){block->table->target, change->target};
}

/* The side that has the keys of all changes, and the place of one there. */
static inline st_join_side mrg_key_side(const mrg_block *block)
{
    return (st_join_side){.reader = block->deletes ? block->base : block->table->source, .use = ST_RUN_KEY};
}
static inline uint64_t mrg_key_place(const mrg_change *change)
{
    return change->source == ST_NOWHERE ? change->base : change->source;
}

/* merge_tables.c: only this adopts fragments. */
sluice_status mrg_merge_tables(mrg_job *job, sluice_error *err);
uint64_t mrg_count_changes(const st_diff_rows *rows); /* at least */
/* The sets that merge_apply.c fills, from 0; NULL after the last. Those of the copied rows come first. */
st_row_set *mrg_set_of(const mrg_table *table, uint32_t number);
#define MRG_FIRST_DECISIONS 3u

/* merge_redo.c */
void mrg_keep_lost(mrg_job *job); /* before a plan is dropped */
void mrg_forget_lost(mrg_job *job);
/* After mrg_settle_successors, and before mrg_merge_table. It may open the table. */
sluice_status mrg_reuse_decisions(mrg_job *job, mrg_table *table, sluice_error *err);

/* merge_rows.c */
/* st_semi_join, which looks up the values of `build` instead if they are few. On either route, a place of `build` matches
 * nothing if its reader hides the row, as a merged table does with the target's deleted and replaced rows. */
sluice_status mrg_semi_join(const mrg_job *job, st_join_side probe, st_join_side build, st_row_set *matches,
                            sluice_error *err);
uint64_t mrg_many_rows(void); /* MRG_MANY_ROWS, but for tests */
/* As in mrg_table. The caller frees them with st_type_columns_free, also on failure. */
sluice_status mrg_copy_specs(const mrg_job *job, const st_type_def *type, st_column_spec **ret_specs,
                             uint32_t *ret_count, sluice_error *err);
sluice_status mrg_open_tables(mrg_job *job, sluice_error *err);
void mrg_free_tables(mrg_table *tables, uint32_t count);
void mrg_drop_tables(mrg_job *job);
sluice_status mrg_open_table(mrg_job *job, mrg_table *table, sluice_error *err); /* one that the source has changed */
sluice_status mrg_find_theirs(mrg_job *job, mrg_table *table, uint32_t base, sluice_error *err);
/* Lists the table's conflicts; while the merge has none, also fills its sets and copies its rows. */
sluice_status mrg_compare_table(mrg_job *job, mrg_table *table, sluice_error *err);
sluice_status mrg_merge_table(mrg_job *job, mrg_table *table, sluice_error *err); /* that, and mrg_apply_table */
/* Replaces the target's rows `from` by the source's rows `to`, and applies the open table. */
sluice_status mrg_take_rows(mrg_job *job, mrg_table *table, const st_diff_rows *rows, sluice_error *err);
/* Sets table->ours, once. Only with a single base. */
sluice_status mrg_find_ours(mrg_job *job, mrg_table *table, sluice_error *err);
/* For places of the target: if all are stored rows of the base too, replaces both by the base's, as mrg_target_row does. */
sluice_status mrg_prefer_base(const mrg_job *job, st_table_reader **reader, st_row_set **places, sluice_error *err);

/* For a conflict that assumes a replacement which is uncertain. */
#define MRG_DOUBT_REMEDY                                                                                               \
    "if the new rows are unrelated, pass --allow replacement-doubtful; if they are versions that a sync or an "        \
    "overwrite made, --on-conflict ours or theirs keeps one version"

/* merge_values.c: takes the place of mrg_merge_table, after mrg_find_theirs of the first base. */
sluice_status mrg_merge_by_value(mrg_job *job, mrg_table *table, sluice_error *err);
uint64_t mrg_hash_endpoints(const st_row_cursor *at);
sluice_status mrg_hash_values(const mrg_job *job, const mrg_table *table, const st_row_cursor *at, pf_buffer *scratch,
                              uint64_t *ret_hash, sluice_error *err);
/* Likewise, but of the columns from `first` on. */
sluice_status mrg_hash_columns(const mrg_job *job, const mrg_table *table, const st_row_cursor *at, uint32_t first,
                               pf_buffer *scratch, uint64_t *ret_hash, sluice_error *err);
uint64_t mrg_count_passes(uint64_t bytes); /* so that each holds its part of them within the memory limit */

/* merge_successors.c: after mrg_find_theirs of the first base, and before mrg_merge_table. It may open the table. */
sluice_status mrg_settle_successors(mrg_job *job, mrg_table *table, sluice_error *err);
/* Removes the copies that a load has made, and the rows of the conflicts that it will report, from `added`: the places of the
 * target's and the source's new rows. */
sluice_status mrg_spare_successors(mrg_job *job, const st_type_def *type, st_row_set *const added[MRG_ANCESTORS],
                                   sluice_error *err);

/* merge_decide.c: sets the action, id and marks of the undecided changes, whose targets are known. */
sluice_status mrg_decide(mrg_job *job, mrg_block *block, sluice_error *err);

/* merge_apply.c */
/* Can the target list the source's fragments of this type as they are? */
bool mrg_keeps_unique_ids(const mrg_job *job, const st_type_def *merged);
/* Is a fragment of the source adopted, if so many of its rows are taken? */
bool mrg_adopts(const mrg_table *table, uint32_t fragment, uint64_t rows);
sluice_status mrg_apply_block(mrg_job *job, mrg_block *block, sluice_error *err); /* reorders it */
sluice_status mrg_apply_table(mrg_job *job, mrg_table *table, sluice_error *err); /* after its last block */
/* New sets of places, which the caller frees, also on failure. The first is in table->merged: the inserted rows, and
 * those that get another value in one of these properties. The second is in table->target, and has the deleted rows
 * instead of the inserted ones. */
sluice_status mrg_new_rows(const mrg_table *table, const uint32_t *properties, uint32_t count, st_row_set **ret_places,
                           sluice_error *err);
sluice_status mrg_old_rows(const mrg_table *table, const uint32_t *properties, uint32_t count, st_row_set **ret_places,
                           sluice_error *err);

/* merge_check.c: lists the merged rows that violate a constraint. */
sluice_status mrg_check_rows(mrg_job *job, sluice_error *err);
/* The same for rows that no side vouches for, and also for their keys, but not for their values or labels. They are read from
 * table->merged, and from table->target unless that is NULL. */
struct co_changed_rows;
sluice_status mrg_check_places(mrg_job *job, mrg_table *table, const struct co_changed_rows *rows, sluice_error *err);

/* merge_edits.c */
sluice_status mrg_begin_staging(mrg_job *job, sluice_error *err); /* the write arms, and has an attempt */
/* Adds the edits and change sets of the merged tables to the delta, and declares all gates. */
sluice_status mrg_put_rows(mrg_job *job, sluice_error *err);
/* Declares the read set, once the delta is complete. */
sluice_status mrg_put_reads(mrg_job *job, sluice_error *err);

/* merge_adopt.c */
/* Of a fast-forward: has the source changed so many rows of the table that its list is taken over as it is? */
sluice_status mrg_is_adopted(mrg_job *job, const st_type_def *type, bool *ret_adopted, sluice_error *err);
sluice_status mrg_adopt_table(mrg_job *job, uint64_t table, sluice_error *err);
/* Of a fast-forward over a change of the schema: the source's schema, and every table as it is there. */
sluice_status mrg_adopt_all(mrg_job *job, sluice_error *err);

#endif
