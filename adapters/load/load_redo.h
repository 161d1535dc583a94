/*
 * After a conflict, an upsert, a sync or a delete decides again only about the rows that other commits have touched.
 *
 * The *outcome* of a plan is what it would commit: the rows that it adds, the ids of those that it updates, and the places
 * of those that it removes. The leader carries the outcome of a lost plan from that plan's base to the new one:
 *
 *   | step   | for the rows that the log shows as written or deleted in between                      |
 *   | carry  | forget their removal or update; find the new places of the other removed rows         |
 *   | decide | the mode kills the added rows that came from them, and picks or removes rows again    |
 *   | detach | edges that are new, or whose nodes were decided again, are removed with their nodes   |
 *   | write  | the picked rows are completed, into new fragments (load_redo_write.c)                   |
 *   | check  | constraints hold for what has changed in the base or the outcome (load_redo_check.c)  |
 *
 * Row ids find the touched rows, so compaction may move any row in between, and types need no key.
 *
 * Invariants:
 *   1. The result equals that of a full pass on the new base, up to the order and the ids of new rows, and a sync's choice
 *      among equal rows without a key.
 *   2. It is only an outcome. The new plan declares its delta and its entire read set from it, under a new commit id.
 *   3. No row is refused here, and no refusal is withdrawn. If one might be, a full pass decides and reports it. A full
 *      pass also follows a replaced table, a new schema, expired history, a purge, rows outside the scopes, the compaction
 *      of a thin fragment's source (load_borrow.h), and changes too many to be worth it.
 *
 * Crash rule: the outcome is in the leader's memory, and no task depends on it. A new leader makes a full pass. Files are
 * synced before an edit names them, and are litter of the attempt until then.
 */
#ifndef ADAPTERS_LOAD_LOAD_REDO_H
#define ADAPTERS_LOAD_LOAD_REDO_H

#include "adapters/common/redo.h"
#include "adapters/load/load_upsert.h"
#include "worker/load/finder.h"

typedef struct load_pick {
    uint64_t row;   /* a staged one, as wk_row_code has it */
    uint64_t place; /* of the row that it updates, or WK_MATCH_NONE */
} load_pick;

typedef struct load_redo_type {
    const st_type_def *type; /* NULL: the load does not depend on it */
    wk_run_plan key;         /* without columns: the row id */
    wk_run_plan *plans;
    uint32_t plan_count;
    wk_finder old, base, added; /* the earlier base, the new one, and the rows that the outcome adds */
    st_row_set *before, *after; /* places of the touched rows in the two bases */
    st_row_set *was_vanished;   /* those of `before` that the input removed */
    st_row_set *flipped;        /* places that entered or left *vanished in `decide`, or *removed in `detach` */
    st_row_set *rewritten;      /* added rows that were killed or written */
    wk_gone *gone;
    PF_ARRAY(load_pick) picks; /* to be completed */
    /* Set by the mode's `open`: */
    st_row_set **vanished; /* places of the rows that the input removes. NULL: the mode removes none */
    st_row_set **removed;  /* of those, and of the edges that go with their nodes */
    const wk_keep *keep;   /* see wk_upsert */
} load_redo_type;

typedef struct load_redo {
    load_job *job;
    load_redo_type *types; /* per type of the schema */
    wk_value value;        /* scratch */
} load_redo;

typedef struct load_redo_mode { /* the last two may be NULL */
    bool removes;               /* rows: then `open` sets `vanished` and `removed` */
    /* For each type that the load depends on. */
    sluice_status (*open)(load_redo *redo, load_redo_type *of, sluice_error *err);
    /* For each type of the input with touched rows. */
    sluice_status (*decide)(load_redo *redo, load_redo_type *of, sluice_error *err);
    /* Gives up if one of these edges may not be removed with its node, even under --detach. */
    sluice_status (*check_detached)(load_redo *redo, load_redo_type *of, const st_row_set *edges, sluice_error *err);
    /* Takes the place of the mode's `after`. */
    sluice_status (*after)(load_job *job, co_write *write, sluice_error *err);
} load_redo_mode;

/* ---- for the adapter; these accept any mode ---- */

/* Makes job->plan the plan of this write, up to `declare`. *ret_done false: it needs a full pass instead. */
sluice_status load_redo_run(load_job *job, co_write *write, bool *ret_done, sluice_error *err);
/* After a plan was declared on this base. `reusable`: it has seen the tables as they are stored. */
sluice_status load_redo_note(load_job *job, const co_write *write, bool reusable, sluice_error *err);

/* load_plan.c: moves the leader's open plan to another base and commit id. Its number stays, and it runs no more tasks. */
sluice_status load_plan_rebase(load_job *job, st_snapshot *base, const pf_id *commit, sluice_error *err);

/* load_discard.c. Both remove files of the leader's last plan, which has lost, and do nothing if there is none. */
sluice_status load_discard_delta(load_job *job, sluice_error *err); /* those that only its delta named */
sluice_status load_discard_plan(load_job *job, sluice_error *err);  /* all; also drops the plan */
/* Of the plan's files: removes one, if it exists. */
sluice_status load_discard_file(const load_job *job, const char *path, sluice_error *err);
/* Notes the files for load_discard_delta. */
sluice_status load_discard_note(load_job *job, const co_write *write, sluice_error *err);

/* ---- for the modes: load_redo_rows.c ---- */

/* Takes a row, or the rows with this key, out of those that the outcome adds. */
sluice_status load_redo_kill(load_redo *redo, load_redo_type *of, uint64_t row, sluice_error *err);
sluice_status load_redo_kill_key(load_redo *redo, load_redo_type *of, const wk_value *key, sluice_error *err);
/* Makes the input remove the row at this place of the new base, or no longer. */
sluice_status load_redo_vanish(load_redo_type *of, uint64_t place, bool vanishes, sluice_error *err);

extern const load_redo_mode load_upsert_redo, load_sync_redo;

/* load_redo_write.c */
/* Completes the picks, and appends them to the rows that the outcome adds. */
sluice_status load_redo_write(load_redo *redo, load_redo_type *of, sluice_error *err);
/* Writes the deletion files of added fragments that have newly killed rows. */
sluice_status load_redo_write_dead(load_job *job, const co_write *write, sluice_error *err);

/* load_redo_check.c */
sluice_status load_redo_check(load_redo *redo, sluice_error *err);

static inline load_redo_type *load_redo_of(const load_redo *redo, const st_type_def *type)
{
    return &redo->types[type - redo->job->payload.schema->types];
}

/* The node type at the endpoint of an edge type's plan; NULL if the plan is of no endpoint. */
static inline load_redo_type *load_redo_node(const load_redo *redo, const load_redo_type *edge, const wk_run_plan *plan)
{
    return plan->use == ST_RUN_FROM ? &redo->types[edge->type->from]
           : plan->use == ST_RUN_TO ? &redo->types[edge->type->to]
                                    : NULL;
}

#endif
