/*
 * The inside of merges.
 *
 *   merge.c           the job: source, histories, what kind of merge it is; the plan as a whole
 *   merge_base.c      the common ancestors, and the virtual base where there are several
 *   merge_dropped.c   data written to a type or property that the other side dropped
 *   merge_remaining.c values that keep the name of a dropped or renamed property
 *   merge_adopt.c     tables that a fast-forward takes over as they are
 *   merge_restored.c  a type or property that one side restored by a revert
 *   merge_revived.c   the types and columns of an open graph that a revert dropped
 *   merge_rewritten.c tables whose key, or the type of a property, has changed
 *   merge_retyped.c   those of them whose rows merge after a conversion
 *   merge_convert.c   the converted values
 *   merge_schema.c    schemas that went apart
 *   merge_types.c     the type of a property that the sides store differently
 *   merge_align.c     the other sides of an open graph, with the target's keys and columns
 *   merge_twins.c     rows with different keys that are one element
 *   merge_match.c     which new rows are such twins, with the files that merge_match.h lists
 *   merge_named.c     patterns of twins that the caller names
 *   merge_tables.c    all tables, in this process or in workers
 *   merge_rows.c      the source's changes of a table, a block at a time, and the target's rows with the same keys
 *   merge_redo.c      after a conflict, the decisions that still hold
 *   merge_replaced.c  which tables without a key both sides have replaced
 *   merge_values.c    such a table, by the values of its rows
 *   merge_successors.c rows without a key that one side has replaced and the other has edited
 *   merge_decide.c    what comes of a row that both sides may have changed
 *   merge_element.c   such a row as labels and properties, which merge one by one
 *   merge_floats.c    a float32 that the sides store in columns of different widths
 *   merge_ruled.c     which rule applies to such a property
 *   merge_settle.c    the value that the rule gives
 *   merge_audit.c     counters that earlier merges on both sides have not summed
 *   merge_counters.c  counters that earlier commits have set instead of incremented
 *   merge_apply.c     a decided block: fragments are adopted, or rows copied
 *   merge_check.c     the constraints, on the result
 *   merge_edits.c     the edits, change sets, reads and gates of the commit
 *   merge_conflict.c  the list of conflicts
 *
 * Rows stay in their fragments and are named by place or row id. Memory holds one block, and a few bits per changed row.
 */
#ifndef ADAPTERS_MERGE_MERGE_JOB_H
#define ADAPTERS_MERGE_MERGE_JOB_H

#include "adapters/common/commit.h"
#include "adapters/merge/merge.h"
#include "platform/arena.h"
#include "platform/array.h"
#include "platform/number_map.h"
#include "store/diff/diff.h"
#include "store/labels/rule_values.h"
#include "store/read/semi_join.h"
#include "store/schema/evolve.h"
#include "store/schema/labels.h"
#include "store/schema/property_rules.h"
#include "store/state/ancestry.h"

typedef struct mrg_side { /* the source, or a state that both sides come from */
    st_snapshot *snapshot;
    st_snapshot *cast; /* the same under the merge's schema; NULL: it has that */
} mrg_side;

#define MRG_BASES_MAX     16u
#define MRG_ANCESTORS_MAX 32u

/* An index into mrg_job.bases, MRG_VIRTUAL plus an index into mrg_job.virtuals, or MRG_UNKNOWN. */
typedef uint32_t mrg_operand;
#define MRG_VIRTUAL MRG_ANCESTORS_MAX
#define MRG_UNKNOWN UINT32_MAX

typedef struct mrg_virtual { /* a three-way merge of ancestors */
    mrg_operand base, left, right;
} mrg_virtual;

#define MRG_MANY_ROWS 4096u /* changed rows beyond which fragments are adopted */

typedef struct mrg_table {
    const st_type_def *type; /* in the merged schema */
    st_diff_rows theirs;     /* what the source may have changed since the base at hand */
    st_diff_rows ours;       /* what the target may have changed since the only base; NULL until mrg_find_ours */
    bool by_value;           /* mrg_both_replaced */
    bool gated;              /* it is read or written */
    bool whole;              /* it takes fragments of the source, and counts as entirely changed */
    st_row_set *kept;        /* of an undo: places in the base of added rows that stay (undo_kept.c); NULL: none */
    /* The rest is zero if the source has not changed the table. */
    st_column_spec *specs; /* its columns, then _row_id and _commit */
    uint32_t count, ends;  /* columns without those two; 2 for edges */
    st_table_reader *source, *target, *merged;
    bool may_adopt;
    bool combines;                  /* some row has values of both sides */
    bool has_summed;                /* the rule `sum` has settled a value */
    st_row_set *inserted, *deleted; /* row ids */
    st_row_set **updated;           /* per property: ids of the rows that get another value */
    st_row_set *gone;               /* ids of the target's rows that are deleted or replaced */
    st_row_set *settled;            /* ids of the rows that mrg_settle_successors has decided; NULL: none */
    st_row_set *conceded;           /* those of them that become as in the source, present or absent */
    st_row_set *adopted;            /* places in the source */
    st_edit written;                /* its adds hold the copied rows */
    st_diff_rows copied;            /* their places in the base and in the source */
    st_row_set *copied_ids;
} mrg_table;

typedef struct mrg_lost { /* the previous plan */
    mrg_table *tables;    /* of which only the sets and flags are valid; NULL: nothing is kept */
    uint32_t table_count;
    st_reach target;
    pf_sha256 schema; /* the target's */
    pf_id base;
} mrg_lost;

enum { MRG_REQUESTED, MRG_STORED, MRG_ORIGINS }; /* of property rules, by precedence */

typedef struct mrg_counter { /* a property with the rule `sum` */
    const st_type_def *type; /* in the merged schema; NULL: none */
    char property[ST_SUBJECT_NAME_MAX + 1];
} mrg_counter;

typedef struct mrg_sums { /* the values that this rule has settled */
    mrg_counter first;
    mrg_counter negative;  /* the first whose sum is negative, although none of its three values is */
    mrg_counter recreated; /* the first whose row has another id on a side than in the base */
    bool has_spilled;      /* some are not in a column */
    bool lack_base;        /* some are of rows that both sides have added */
} mrg_sums;

typedef struct mrg_job {
    st_graph *graph;
    const co_merge_options *options;
    co_merge_result *result;
    mrg_side source;
    st_history source_history;
    uint64_t source_incarnation;
    mrg_side bases[MRG_ANCESTORS_MAX]; /* base_count newest common ancestors, then older ones */
    uint32_t base_count, ancestor_count;
    mrg_virtual virtuals[MRG_ANCESTORS_MAX];
    mrg_operand base;
    co_write *write;
    mrg_table *tables; /* per type of the merged schema */
    uint32_t table_count;
    bool large;                         /* the source has changed many rows */
    bool stages;                        /* nothing is attached: the intent or task cannot hold rows */
    uint64_t fragments, attached_bytes; /* written by this plan */
    bool takes_schema;                  /* the source's, with all tables */
    bool retyped;                       /* a side has changed a key or a property's type */
    bool aligned;                       /* a side shows rewritten rows (merge_align.h) */
    bool revives;                       /* merge_revived.c */
    pf_number_map dropped;              /* st_schema_sides.dropped */
    uint64_t row_block;                 /* of the ids for those; 0: none is taken yet */
    bool is_reusable;                   /* by the next plan */
    st_reach target;                    /* the plan's base */
    pf_sha256 target_schema;
    st_schema *schema;    /* of the merge, where it is not the target's */
    st_schema *grown;     /* a private copy of the merged schema, with what aligned rows need; or NULL */
    st_snapshot *cast;    /* the target under it; NULL: it has that */
    st_snapshot *merged;  /* the target with each finished table's changes applied */
    st_evolution changes; /* of the target's schema */
    bool *rewritten;      /* per type: the source's table is taken as it is; the plan's arena owns it */
    st_property_rules rules[MRG_ORIGINS]; /* merge_ruled.h */
    const struct mrg_doubts *doubts;      /* merge_audit.h; NULL: none. The plan's arena owns it */
    mrg_sums sums;
    uint32_t rewrite_count;      /* the delta's first edits, which convert tables of the target (merge_convert.h) */
    struct mrg_rewrite *rewrite; /* their files, which outlive the plan; or NULL */
    mrg_lost lost;
} mrg_job;

static inline st_snapshot *mrg_rows(const mrg_side *side)
{
    return side->cast ? side->cast : side->snapshot;
}

static inline st_snapshot *mrg_target(const mrg_job *job)
{
    return job->cast ? job->cast : job->write->base;
}

static inline st_schema *mrg_schema(const mrg_job *job)
{
    return st_snapshot_view(mrg_target(job))->schema;
}

enum { MRG_TARGET, MRG_SOURCE, MRG_ANCESTORS }; /* the sides by number */

/* Under its own schema; NULL after the last. */
static inline st_snapshot *mrg_stored_side(const mrg_job *job, uint32_t side)
{
    if (side < MRG_ANCESTORS)
        return side == MRG_SOURCE ? job->source.snapshot : job->write->base;
    return side - MRG_ANCESTORS < job->ancestor_count ? job->bases[side - MRG_ANCESTORS].snapshot : NULL;
}

/* Under the merged schema. */
static inline st_snapshot *mrg_shown_side(const mrg_job *job, uint32_t side)
{
    return side == MRG_TARGET ? mrg_target(job)
                              : mrg_rows(side == MRG_SOURCE ? &job->source : &job->bases[side - MRG_ANCESTORS]);
}

static inline sluice_status mrg_read_cell(st_table_reader *reader, uint64_t place, uint32_t column,
                                          st_row_key *ret_cell, sluice_error *err)
{
    return st_row_key_read(reader, &column, 1, (uint32_t)(place >> 32), (uint32_t)place, ret_cell, err);
}

static inline bool mrg_is_keyless(const st_type_def *type)
{
    return type->edge ? type->identity == ST_EDGE_PARALLEL : type->key_count == 0;
}

static inline bool mrg_may_have_twins(const st_type_def *type)
{
    return st_has_generated_key(type) || mrg_is_keyless(type);
}

/* Progress and cancellation, in a loop over rows. */
static inline sluice_status mrg_step(const mrg_job *job, uint64_t row, sluice_error *err)
{
    return (row + 1) % ST_WATCH_ROWS == 0 ? st_watch_step(job->options->watch, ST_WATCH_ROWS, err) : SLUICE_OK;
}

typedef enum mrg_action {
    MRG_UNDECIDED,
    MRG_KEEP,   /* the target's row, or its absence */
    MRG_DELETE, /* the target's row */
    MRG_TAKE,   /* the source's row */
    MRG_COMBINE /* the target's row, with the marked properties of the source's */
} mrg_action;

typedef struct mrg_blend { /* a cell that may be of neither side */
    const struct mrg_blend *next;
    uint32_t column;
    st_datum value;
} mrg_blend;

typedef struct mrg_change {        /* one key */
    uint64_t base, source, target; /* places, or ST_NOWHERE */
    uint64_t id;                   /* of the target's row; 0: there is none */
    uint32_t marks;                /* its number in the block's marks */
    mrg_action action;
    bool is_shared;          /* the target's row is the stored row of the only base, under the same schema */
    const mrg_blend *blends; /* of MRG_COMBINE */
} mrg_change;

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

/* merge_base.c: opens and pins the ancestors, and sets job->base. The job owns them, also on failure. */
sluice_status mrg_open_base(mrg_job *job, const st_history *target, sluice_error *err);
/* Whether a branch of some history still has its log. gc removes the entire log of a deleted branch. */
sluice_status mrg_log_exists(st_graph *graph, uint64_t incarnation, bool *ret_exists, sluice_error *err);

/* merge_dropped.c: lists the conflicts of a step that drops a type or property of `side`. */
sluice_status mrg_check_dropped(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err);

/* merge_restored.c: likewise for a step that adds one. */
sluice_status mrg_check_restored(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err);

/* merge_names.c: adds to result->remaining. */
sluice_status mrg_warn_of_names(mrg_job *job, sluice_error *err);

/* merge_remaining.c: lists its conflicts, once the rows are merged. */
sluice_status mrg_check_remaining(mrg_job *job, sluice_error *err);

/* merge_revived.c */
sluice_status mrg_revive(mrg_job *job, sluice_error *err); /* after mrg_merge_schema, which it may repeat */
bool mrg_has_remains(const mrg_job *job, uint32_t side, const st_type_def *type);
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

/* merge_replaced.c: false for a type with a key. */
sluice_status mrg_both_replaced(mrg_job *job, const st_type_def *type, bool *ret_both, sluice_error *err);

/* merge_values.c: takes the place of mrg_merge_table, after mrg_find_theirs of the first base. */
sluice_status mrg_merge_by_value(mrg_job *job, mrg_table *table, sluice_error *err);
uint64_t mrg_hash_endpoints(const st_row_cursor *at);
sluice_status mrg_hash_values(const mrg_table *table, const st_row_cursor *at, pf_buffer *scratch, uint64_t *ret_hash,
                              sluice_error *err);
uint64_t mrg_count_passes(uint64_t bytes); /* so that each holds its part of them within the memory limit */

/* merge_successors.c: after mrg_find_theirs of the first base, and before mrg_merge_table. It may open the table. */
sluice_status mrg_settle_successors(mrg_job *job, mrg_table *table, sluice_error *err);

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

/* merge_align.c: after mrg_merge_schema. It calls mrg_choose_rewritten. */
#define MRG_ALIGNED "aligned-" /* begins the names of its fragments */
sluice_status mrg_align(mrg_job *job, sluice_error *err);
/* Adds the places of the rows that have a value in the property's column. */
sluice_status mrg_find_values(const mrg_job *job, st_table_reader *reader, uint32_t property, st_row_set *places,
                              sluice_error *err);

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

/* merge_schema.c */
/* The schema of a merge of two that both went on, before its rows are compared: where it is another than the target's it
 * goes into job->schema, and every side is seen under it. Conflicts are listed. */
sluice_status mrg_merge_schema(mrg_job *job, sluice_error *err);
sluice_status mrg_cast_side(mrg_job *job, uint32_t side, sluice_error *err); /* so that its readers may be changed */
sluice_status mrg_begin_growth(mrg_job *job, sluice_error *err);             /* sets job->grown, once */
sluice_status mrg_take_growth(mrg_job *job, sluice_error *err); /* that becomes the schema; all sides are cast again */
/* Once the rows are merged: those that the merge leaves as they are, under what the schema newly demands of them. */
sluice_status mrg_check_schema(mrg_job *job, sluice_error *err);
/* Makes it part of the delta. */
sluice_status mrg_put_schema(mrg_job *job, sluice_error *err);
void mrg_drop_schema(mrg_job *job);

/* merge_conflict.c */
static inline bool mrg_lists_conflicts(const mrg_job *job) /* the next one, rather than only counting it */
{
    return job->result->conflicts_found < CO_CONFLICTS_MAX;
}
co_conflict_kind mrg_conflict_kind(sluice_status violation);
/* The commit that last wrote the row. */
sluice_status mrg_row_commit(st_table_reader *reader, uint64_t place, pf_id *ret_commit, sluice_error *err);
/* Of the row at a place of any side. The property may be NULL. */
sluice_status mrg_conflict(mrg_job *job, co_conflict_kind kind, st_table_reader *reader, uint64_t place,
                           const char *property, const pf_id *ours, const pf_id *theirs, const char *text,
                           sluice_error *err);
/* Of the schema, between the heads of both sides: of a type (NULL: as a whole), of a property (NULL: of the type). */
sluice_status mrg_schema_conflict(mrg_job *job, const char *type, const char *key, const char *property,
                                  const char *text, sluice_error *err);
/* Of a row that only the target has a say in: `code` is the rule that it breaks. */
sluice_status mrg_row_conflict(mrg_job *job, sluice_status code, const char *type, const char *key,
                               const char *property, const pf_id *ours, const char *text, sluice_error *err);
/* Gives the conflict reported last its hints, for a merge and for an undo. Either may be NULL. */
void mrg_advise_last(mrg_job *job, const char *remedy, const char *undo_remedy);
/* Attach one side's value, or its row (a cursor per column), to the conflict reported last. */
sluice_status mrg_conflict_value(mrg_job *job, co_merge_side side, const st_column_spec *spec, const st_column *column,
                                 uint64_t row, sluice_error *err);
sluice_status mrg_conflict_datum(mrg_job *job, co_merge_side side, st_type type, st_datum value, sluice_error *err);
sluice_status mrg_conflict_row(mrg_job *job, co_merge_side side, const mrg_table *table,
                               const st_row_cursor *const *values, sluice_error *err);
/* Counts the conflict reported last for its property. `suitable` is as in co_dispute. */
sluice_status mrg_count_dispute(mrg_job *job, const char *property, unsigned suitable, sluice_error *err);
/* MERGE_CONFLICT, with a hint that fits the listed conflicts. */
sluice_status mrg_fail_by_conflicts(co_merge_result *result, sluice_error *err);
void mrg_conflicts_drop(co_merge_result *result);

co_step_fn mrg_plan; /* of the adapter */

#endif
