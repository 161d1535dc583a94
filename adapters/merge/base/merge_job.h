/*
 * The inside of merges. merge.c has the job: source, histories, what kind of merge it is; the plan as a whole.
 * Each subdirectory uses only those above it in this list:
 *
 *   base/    what all others need: the files below
 *   sums/    whether the changes of a counter can be added (merge_counters.h, merge_increments.h, merge_audit.h)
 *   rows/    comparing the tables, and writing the result (merge_rows.h)
 *   twins/   rows with different keys that are one element (merge_twins.h, merge_match.h)
 *   schema/  the merged schema, and showing each side under it (merge_schema.h)
 *   undo/    a merge whose source is the parent of a commit (undo_job.h)
 *
 *   merge_base.c      the common ancestors, and the virtual base where there are several
 *   merge_sides.c     the sides under the merged schema
 *   merge_replaced.c  what the sides' commits show, such as which tables both have replaced
 *   merge_convert.c   values of a property whose type has changed
 *   merge_element.c   a row as labels and properties, which merge one by one
 *   merge_named.c     the patterns of --pair
 *   merge_floats.c    a float32 that the sides store in columns of different widths
 *   merge_ruled.c     which rule applies to a property that both sides have changed
 *   merge_settle.c    the value that the rule gives
 *   merge_conflict.c  the list of conflicts
 *   undo_marks.c      which commit an undo has undone
 *
 * Rows stay in their fragments and are named by place or row id. Memory holds one block, and a few bits per changed row.
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_JOB_H
#define ADAPTERS_MERGE_BASE_MERGE_JOB_H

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

#define MRG_MANY_ROWS 4096u      /* changed rows beyond which fragments are adopted */
#define MRG_ALIGNED   "aligned-" /* begins the names of aligned fragments (merge_align.h) */

typedef struct mrg_finding { /* about one counter (merge_counters.h) */
    char obstacle[200];      /* why no row's changes can be added; or empty */
    bool has_deletion;       /* by a commit that has edited its table */
    bool has_order;          /* one side has only incremented it, so the sum is as if those commits came last */
} mrg_finding;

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
    st_row_set *inserted, *deleted; /* row ids */
    st_row_set **updated;           /* per property: ids of the rows that get another value */
    st_row_set *gone;               /* ids of the target's rows that are deleted or replaced */
    st_row_set *settled;            /* ids of the rows that mrg_settle_successors has decided; NULL: none */
    st_row_set *conceded;           /* those of them that become as in the source, present or absent */
    st_row_set *adopted;            /* places in the source */
    st_edit written;                /* its adds hold the copied rows */
    st_diff_rows copied;            /* their places in the base and in the source */
    st_row_set *copied_ids;
    /* What the sides' commits show about a property, so that they are searched once. Both maps have its hash. */
    pf_number_map increments; /* 1 if a side may have incremented it, else 0 */
    pf_number_map counters;   /* positions in `findings` */
    PF_ARRAY(mrg_finding) findings;
} mrg_table;

typedef struct mrg_lost { /* the previous plan */
    mrg_table *tables;    /* of which only the sets and flags are valid; NULL: nothing is kept */
    uint32_t table_count;
    st_reach target;
    pf_sha256 schema; /* the target's */
    pf_id base;
} mrg_lost;

enum { MRG_REQUESTED, MRG_STORED, MRG_ORIGINS }; /* of property rules, by precedence */

typedef struct mrg_job {
    st_graph *graph;
    const co_merge_options *options;
    co_merge_result *result;
    mrg_side source;
    st_history source_history;
    const st_history *target_history; /* while a merge is planned; NULL in an undo or a worker */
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
    uint32_t rewrite_count;      /* the delta's first edits, which convert tables of the target (merge_convert.h) */
    struct mrg_rewrite *rewrite; /* their files, which outlive the plan; or NULL */
    pf_buffer replaced[2]; /* by side, the tables that it may have replaced (merge_replaced.c); empty: not yet listed */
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

/* merge_base.c: opens and pins the ancestors, and sets job->base. The job owns them, also on failure. */
sluice_status mrg_open_base(mrg_job *job, const st_history *target, sluice_error *err);
/* Whether a branch of some history still has its log. gc removes the entire log of a deleted branch. */
sluice_status mrg_log_exists(st_graph *graph, uint64_t incarnation, bool *ret_exists, sluice_error *err);

/* merge_sides.c */
sluice_status mrg_side_reader(const mrg_job *job, uint32_t side, uint32_t type, st_table_reader **ret_reader,
                              sluice_error *err);
sluice_status mrg_begin_growth(mrg_job *job, sluice_error *err); /* sets job->grown, once */
void mrg_drop_schema(mrg_job *job);
/* The files that a side still lists for a type that it has dropped; or NULL. */
const st_table_entry *mrg_find_remains(const mrg_job *job, uint32_t side, const st_type_def *type);
bool mrg_has_remains(const mrg_job *job, uint32_t side, const st_type_def *type);
/* Makes a cast of the target show the tables that the plan has rewritten. */
sluice_status mrg_show_rewritten(mrg_job *job, st_snapshot *cast, sluice_error *err);

/* merge_conflict.c */
#define MRG_ALIKE_REMEDY "to unite such rows, pass the --pair that the conflict names; to keep both, pass --keep-apart"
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
