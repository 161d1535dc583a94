/*
 * After a conflict, statements keep the work of their *lost plan*, and repeat only what other commits have made *stale*.
 *
 *   redo.c           the choice of a method, and the two bases under one schema
 *   redo_local.c     a row-local statement runs again on the stale rows
 *   redo_complete.c  any statements whose usage is unchanged do not run at all; their stale rows are *completed* again
 *   redo_kept.c      the lost plan's edits, without the stale rows
 *   redo_plan.c      the new plan, and its constraints that span types
 *
 * Either method yields an effect on the stale rows in the new base. The new plan is that effect, plus the kept edits.
 * It then becomes the lost plan, so each redo examines only the commits since the previous one.
 *
 * Invariants:
 *   1. Values, counts and the result equal those of a full pass on the new base, if that met the stored rows in the same order.
 *      Kept edits keep their change sets and any growth of the schema, even the part that only stale rows needed.
 *   2. A plan that keeps edits or an effect reads every table that can decide it entirely. The old probes would not do: on the
 *      new base, the statements would have met other candidates and columns.
 *   3. A redo reports no violation. It leaves that to a full pass, which starts from an empty plan.
 *   4. A lost plan with staged edits has passed the validator.
 *
 * Crash rule: the lost plan is in memory only. Its files are synced, and are orphans until a commit names them.
 */
#ifndef ADAPTERS_QUERY_REDO_H
#define ADAPTERS_QUERY_REDO_H

#include "adapters/common/redo.h"
#include "adapters/query/statement.h"
#include "query/graph/usage.h"

typedef struct ad_lost {
    st_reach base;
    pf_sha256 base_digest;
    pf_id first_head; /* the base of the last full pass */
    st_schema *grown; /* NULL: the base's schema */
    qy_usage *usage;  /* NULL: its rows cannot be completed */
    bool is_row_local, is_large;
    bool is_staged; /* otherwise `edits` has only deletions, and `changes` is empty */
    uint64_t inserted, updated, deleted;
    PF_ARRAY(st_edit) edits;
    st_changes changes;
    PF_ARRAY(st_snapshot *) pins; /* earlier bases, from whose files kept fragments may borrow */
} ad_lost;

typedef struct ad_redo {
    ad_writer *writer;
    co_write *write;
    ad_lost *lost;
    st_snapshot *old;                /* the lost plan's base */
    st_schema *schema;               /* the new base's; with kept edits, also the lost plan's growth */
    bool grows, others_grew;         /* that schema is not the new base's; the two bases have different ones */
    bool keeps_edits;                /* otherwise the new effect is the entire plan */
    st_snapshot *views[QY_VERSIONS]; /* under that schema; QY_PLANNED only with kept edits */
    st_row_set **stale;              /* row ids, by type; NULL: the statements do not depend on it */
    qy_effect effect;
    mut_spool *spool; /* its writes, if they are many */
} ad_redo;

/* ---- the methods. *ret_done false: the method does not apply, and has left the write as it was. ---- */

sluice_status ad_redo_local(ad_redo *redo, bool *ret_done, sluice_error *err);
sluice_status ad_redo_complete(ad_redo *redo, bool *ret_done, sluice_error *err);

/* ---- redo_kept.c ---- */

/* Replaces the lost plan's base, edits, change sets and counts by those of the write. */
sluice_status ad_lost_copy_plan(ad_lost *lost, const co_write *write, sluice_error *err);
void ad_lost_free(ad_lost *lost); /* NULL allowed */
/* Before long work: lets the writers go on whose changes the next redo can absorb. */
sluice_status ad_lost_narrow(const ad_lost *lost, co_write *write, sluice_error *err);

/* Starts the type's stale rows with those that other commits have touched. */
sluice_status ad_redo_find_touched(ad_redo *redo, uint32_t type, sluice_error *err);
/* ad_lost_narrow, if the stale rows are many. */
sluice_status ad_redo_narrow_if_long(const ad_redo *redo, sluice_error *err);
/* The place of the live row with this id, or UINT64_MAX. */
sluice_status ad_redo_find_row(const ad_redo *redo, qy_version version, uint64_t table, uint64_t id,
                               uint64_t *ret_place, sluice_error *err);
/* After each ST_WATCH_ROWS rows of a table: checks the limits, and may free decompressed columns that no graph holds. */
sluice_status ad_redo_step(const ad_redo *redo, uint64_t table, sluice_error *err);
sluice_status ad_redo_read_tables(const ad_redo *redo, sluice_error *err); /* invariant 2 */
sluice_status ad_redo_keep_edits(const ad_redo *redo, sluice_error *err);  /* adds them to the plan */

/* ---- redo_plan.c ---- */

/* Plans the pending writes of a graph on QY_NOW, together with the kept edits. */
sluice_status ad_redo_plan_graph(ad_redo *redo, qy_graph *graph, sluice_error *err);

static inline uint32_t ad_redo_type_of(const ad_redo *redo, uint64_t table)
{
    return (uint32_t)(st_schema_find_table(redo->schema, table) - redo->schema->types);
}

#endif
