/*
 * A running write, as the payload and plan steps of its adapter see it (coord/base/adapter.h).
 */
#ifndef COORD_STAGES_STEP_H
#define COORD_STAGES_STEP_H

#include "coord/base/adapter.h"
#include "coord/base/request.h"
#include "coord/files/attempt.h"
#include "coord/read_set/read_set.h"
#include "platform/arena.h"
#include "store/read/snapshot.h"
#include "worker/task.h"

typedef struct co_write {
    st_graph *graph;
    const co_request *request;
    wk_executor *executor;
    co_attempt *attempt;
    st_snapshot *base;    /* pinned, after A */
    uint32_t plan_number; /* new for each plan, also of another leader of the job: staged names of a plan carry it */
    bool row_records;     /* a small mutation, and the branch's log takes them */
    /* For the plan's small allocations. Reset when the plan is dropped, after `delta`, `reads`, `gates` and `effects` are
     * freed, so nothing that those own may come from it. */
    pf_arena arena;
    /* filled by the plan half: */
    st_delta delta;    /* the machine has filled commit's id, operation, request, kind, actor, message, minted time, and
                        * the schema identity: the plan adds counts, edits, change sets, perhaps a new
                        * schema. No edit and no new schema: nothing to do, no commit */
    co_read_set reads; /* incarnation, schema identity and head are there already */
    lk_gate_key *gates; /* malloc'd; the machine frees it */
    uint32_t gate_count;
    ad_effect *effects; /* visible by themselves; malloc'd */
    uint32_t effect_count;
    bool lineage; /* publishes a commit also without an edit: its parents are what it says (merge), or it folds */
    bool arms;    /* the adapter's, unless the plan knows better: a plan that staged something sets it */
    co_note note; /* for the receipt */
} co_write;
/* For a plan that comes to stage something in a write that began without an attempt: makes one, which ends with the
 * write. Does nothing when there is one. */
sluice_status co_write_need_attempt(co_write *write, sluice_error *err);
/* For a plan that has proved long: it no longer leads or joins the commit queue, whose members would wait for it. */
void co_write_leave_queue(co_write *write);
/* For a plan step that starts over on the same base: discards what it has planned. The plan gets a new commit id. */
sluice_status co_write_begin_plan_again(co_write *write, sluice_error *err);
/* Sets request.request once the payload half knows it; the receipt look-up by operation id then happens. Returns
 * SLUICE_OK to go on; *ret_done true when the operation was found done (the machine answers its receipt). */
sluice_status co_write_set_request(co_write *write, const pf_sha256 *request, bool *ret_done, sluice_error *err);

#endif
