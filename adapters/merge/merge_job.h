/*
 * The inside of merges.
 *
 *   merge.c           the job: source, histories, what kind of merge it is; the plan as a whole
 *   merge_base.c      the common ancestors, and the virtual base where there are several
 *   merge_dropped.c   data written to a type or property that the other side dropped
 *   merge_adopt.c     tables that a fast-forward takes over as they are
 *   merge_bulk.c      where both sides went on: changes that cannot conflict, applied as sets of rows
 *   merge_schema.c    schemas that went apart
 *   merge_rows.c      objects that the source changed, compared with the target's; what comes of them
 *   merge_conflict.c  the list of conflicts
 *
 * Whatever else the source did goes into the model of mutations (mutate_job.h), on top of the target's head, which then checks
 * the rules on the net effect and makes the edits.
 */
#ifndef ADAPTERS_MERGE_MERGE_JOB_H
#define ADAPTERS_MERGE_MERGE_JOB_H

#include "adapters/common/mutate_job.h"
#include "adapters/merge/merge.h"
#include "store/read/diff.h"
#include "store/schema/evolve.h"
#include "store/state/ancestry.h"

typedef struct mrg_side { /* the source, or a state that both sides come from */
    st_snapshot *snapshot;
    st_snapshot *cast;       /* the same under the merge's schema; NULL: it has that */
    st_table_reader *reader; /* of the table at hand */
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

typedef struct mrg_job {
    mut_job mut; /* of the target */
    const co_merge_options *options;
    co_merge_result *result;
    mrg_side source;
    st_history source_history;
    uint64_t source_incarnation;
    mrg_side bases[MRG_ANCESTORS_MAX]; /* base_count newest common ancestors, then older ones */
    uint32_t base_count, ancestor_count;
    mrg_virtual virtuals[MRG_ANCESTORS_MAX];
    mrg_operand base;
    mut_object **by_record; /* which object a record of the model is: from 1 */
    uint32_t record_count, record_room;
    sluice_status failed;  /* in a callback that cannot say so */
    bool *adopted;         /* per type: it changes outside the model */
    struct mrg_bulk *bulk; /* per type (merge_bulk.c) */
    bool takes_schema;     /* the source's, with all tables */
    st_schema *schema;     /* of the merge, where it is not the target's */
    st_snapshot *cast;     /* the target under it, with the bulk applied; NULL: neither */
    st_evolution changes;  /* of the target's schema */
} mrg_job;

static inline st_snapshot *mrg_rows(const mrg_side *side)
{
    return side->cast ? side->cast : side->snapshot;
}

/* merge_base.c: opens and pins the ancestors, and sets job->base. The job owns them, also on failure. */
sluice_status mrg_open_base(mrg_job *job, const st_history *target, sluice_error *err);

/* merge_dropped.c: lists the conflicts of a step that drops a type or property of `side`. */
sluice_status mrg_check_dropped(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err);

/* merge_rows.c */
/* `old_rows`, `new_rows`: places in the only base and in the source of the changes to compare; NULL: all. */
sluice_status mrg_compare_table(mrg_job *job, uint32_t type, const st_row_set *old_rows, const st_row_set *new_rows,
                                sluice_error *err);
/* The commit that last wrote the row. */
sluice_status mrg_row_commit(st_table_reader *reader, uint32_t fragment, uint64_t position, pf_id *ret_commit,
                             sluice_error *err);

/* merge_adopt.c */
/* Of a fast-forward: has the source changed so many rows of the table that its list is taken over as it is? */
sluice_status mrg_is_adopted(mrg_job *job, uint32_t type, bool *ret_adopted, sluice_error *err);
sluice_status mrg_adopt_table(mrg_job *job, uint32_t type, sluice_error *err);
/* Of a fast-forward over a change of the schema: the source's schema, and every table as it is there. */
sluice_status mrg_adopt_all(mrg_job *job, sluice_error *err);
/* Adopted tables are written as a whole: their gates are taken alone. After the model has declared its own. */
sluice_status mrg_adopt_gates(mrg_job *job, sluice_error *err);

/* merge_bulk.c */
#define MRG_ADOPT_ROWS 4096u /* changed rows from which fragments are adopted; fewer are written one by one */
/* Where both sides went on: brings the source's changes into the model, the bulk of many as sets. Fills job->adopted. */
sluice_status mrg_merge_rows(mrg_job *job, sluice_error *err);
void mrg_drop_bulk(mrg_job *job);

/* merge_schema.c */
/* The schema of a merge of two that both went on, before its model is made: where it is another than the target's it
 * goes into job->schema, and every side is seen under it. Conflicts are listed. */
sluice_status mrg_merge_schema(mrg_job *job, sluice_error *err);
/* Once the rows are merged: those that the merge leaves as they are, under what the schema newly demands of them. */
sluice_status mrg_check_schema(mrg_job *job, sluice_error *err);
/* Makes it part of the delta. */
sluice_status mrg_put_schema(mrg_job *job, sluice_error *err);
void mrg_drop_schema(mrg_job *job);

/* merge_conflict.c */
sluice_status mrg_conflict(mrg_job *job, co_conflict_kind kind, const mut_object *object, const char *property,
                           const pf_id *ours, const pf_id *theirs, const char *text, sluice_error *err);
/* Of the schema, between the heads of both sides: of a type (NULL: as a whole), of a property (NULL: of the type). */
sluice_status mrg_schema_conflict(mrg_job *job, const char *type, const char *key, const char *property,
                                  const char *text, sluice_error *err);
/* Of a row that only the target has a say in: `code` is the rule that it breaks. */
sluice_status mrg_row_conflict(mrg_job *job, sluice_status code, const char *type, const char *key,
                               const char *property, const pf_id *ours, const char *text, sluice_error *err);
/* Attach one side's value, or its row (indexes into the type's pool), to the conflict reported last. */
sluice_status mrg_conflict_value(mrg_job *job, co_merge_side side, const st_column *column, uint64_t row,
                                 sluice_error *err);
sluice_status mrg_conflict_row(mrg_job *job, co_merge_side side, const mut_type *type, const uint64_t *values,
                               sluice_error *err);
/* MERGE_CONFLICT, with a hint that fits the listed conflicts. */
sluice_status mrg_fail_by_conflicts(const co_merge_result *result, sluice_error *err);
void mrg_conflicts_drop(co_merge_result *result);
/* For faults of the model. */
void mrg_on_fault(void *context, uint32_t record, sluice_status code, const char *text);

co_step_fn mrg_plan; /* of the adapter */

#endif
