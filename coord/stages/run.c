/* What all stages of a run use (coord/stages/run.h). */
#include "coord/stages/run.h"
#include "coord/base/events.h"
#include "coord/base/kept_files.h"
#include "platform/check.h"
#include "platform/process/tally.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include <stdlib.h>
#include <string.h>

pf_deadline co_run_deadline(const co_run *run)
{
    return pf_deadline_in_ms(run->request.wait_ms ? run->request.wait_ms : CO_WAIT_MS);
}

pf_deadline co_run_callers_deadline(const co_run *run)
{
    if (run->request.admit_by.monotonic_ns != 0)
        return run->request.admit_by;
    return run->request.wait_ms ? co_run_deadline(run) : PF_FOREVER;
}

void co_run_enter(co_run *run, sluice_phase phase)
{
    if (run->phase == phase)
        return;
    if (run->phase != SLUICE_PHASE_NONE)
        pf_tally_since((pf_series)(PF_SERIES_PHASE + (int)run->phase), run->phase_since);
    run->phase = phase;
    run->phase_since = pf_tally_clock();
    pf_tally_place(phase);
}

sluice_status co_run_call(co_run *run, co_stage_fn *method, sluice_error *err)
{
    return method ? method(run, err) : SLUICE_OK;
}

sluice_status co_run_check_fence(const co_run *run, sluice_error *err)
{
    const wk_executor *executor = run->write.executor;
    if (!executor->allowed || executor->allowed(executor->context))
        return SLUICE_OK;
    pf_error_clear(err);
    return pf_fail(err, SLUICE_FENCED, "this process was fenced");
}

sluice_status co_run_check(const co_run *run, sluice_error *err)
{
    const wk_executor *executor = run->write.executor;
    PF_TRY(co_run_check_fence(run, err));
    if (executor->cancelled && executor->cancelled(executor->context))
        return pf_fail(err, SLUICE_CANCELLED, "cancelled before its intent was written; nothing has changed");
    return SLUICE_OK;
}

sluice_status co_run_check_limits(const co_run *run, sluice_error *err)
{
    if (run->request.message && strlen(run->request.message) > ST_MESSAGE_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a commit's message has at most %u bytes", ST_MESSAGE_MAX);
    if (run->request.actor && strlen(run->request.actor) >= ST_ACTOR_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "an actor has at most %u bytes", ST_ACTOR_MAX - 1);
    return SLUICE_OK;
}

sluice_status co_run_check_branch(co_run *run, sluice_error *err)
{
    uint64_t now = 0;
    PF_ERROR(read_error);
    sluice_status status = st_ref_read(run->write.graph, run->base_branch, &now, &read_error);
    if (status == SLUICE_NOT_FOUND ||
        (status == SLUICE_OK && now != run->incarnation && !PF_SABOTAGE(incarnation_not_compared))) {
        co_event_conflict(run->write.graph, &run->request, "branch");
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted while the write was prepared");
    }
    if (status != SLUICE_OK && err)
        *err = read_error;
    return status;
}

sluice_status co_run_check_head(co_run *run, sluice_error *err)
{
    const pf_id *expected = &run->request.if_head;
    if (pf_id_is_nil(expected) || !run->looked_up || run->done)
        return SLUICE_OK;
    return pf_id_equal(&st_snapshot_view(run->write.base)->head, expected) ? SLUICE_OK : co_fail_other_head(err);
}

sluice_status co_run_explain_root(co_run *run, sluice_status failed, sluice_error *err)
{
    bool misses_files = failed == SLUICE_FENCED || failed == SLUICE_NOT_FOUND || failed == SLUICE_READ_SET_CHANGED;
    if (!misses_files || pf_volume_check_identity(run->volume, NULL) != SLUICE_FENCED)
        return failed;
    pf_error_clear(err);
    return pf_fail(err, SLUICE_FENCED, "the graph's directory was moved or replaced");
}

bool co_run_branch_is_gone(const co_run *run)
{
    uint64_t now = 0;
    sluice_status status = st_ref_read(run->write.graph, run->base_branch, &now, NULL);
    return status == SLUICE_NOT_FOUND || (status == SLUICE_OK && now != run->incarnation);
}

sluice_status co_run_rely_on_log(co_run *run, sluice_error *err)
{
    return co_log_rely(run->write.graph, run->log, run->locks, st_log_end(run->log).number, co_run_deadline(run), err);
}

sluice_status co_run_repair_log(co_run *run, sluice_error *err)
{
    PF_ERROR(suspect_error);
    sluice_status status = st_log_check_suspect(run->log, &suspect_error);
    if (status == SLUICE_SUSPECT)
        return co_log_settle(run->write.graph, run->log, run->locks, co_run_deadline(run), err);
    if (status != SLUICE_OK && err)
        *err = suspect_error;
    return status;
}

bool co_run_has_first_steps(const co_run *run)
{
    return run->target.begin || run->write.executor->given_up_count > 0;
}

bool co_run_is_small(const co_run *run)
{
    return run->request.text && run->request.text_length <= CO_SMALL_TEXT_MAX && !run->request.dry_run;
}

bool co_run_is_small_and_local(const co_run *run)
{
    return co_run_is_small(run) && !st_is_bucket(run->volume);
}

sluice_status co_write_need_attempt(co_write *write, sluice_error *err)
{
    co_run *run = (co_run *)write;
    if (write->attempt)
        return SLUICE_OK;
    if (run->is_guest)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a queued write cannot stage files");
    if (run->speculative && !PF_SABOTAGE(speculation_believed)) /* it would start over after staging them */
        return pf_fail(err, SLUICE_WRITE_CONFLICT, "a write needs a pinned base to stage files");
    PF_TRY(co_attempt_make(write->graph, &run->own, err));
    run->own.incarnation = run->incarnation;
    run->own.since = run->first_base;
    write->attempt = &run->own;
    return co_run_call(run, run->target.lease, err);
}

bool co_run_starts_over(const co_run *run, const co_found *found)
{
    return run->adapter->reruns ||
           ((run->reservation.deferred || (found->presumed && co_read_kind_ends(found->kind))) && !run->request.once);
}

bool co_run_request_known(const co_run *run)
{
    static const pf_sha256 none;
    return !pf_sha256_equal(&run->request.request, &none);
}

void co_run_note_litter(co_run *run)
{
    if (run->write.attempt)
        run->write.attempt->litter = true;
}

void co_run_resign(co_run *run)
{
    if (run->group)
        run->group->resign(run);
}

void co_write_leave_queue(co_write *write)
{
    co_run *run = (co_run *)write;
    PF_ASSERT(!run->is_guest);
    run->request.unqueued = true;
    co_run_resign(run);
}

void co_run_leave_admission(co_run *run)
{
    if (run->admitted)
        lk_release(run->locks, LK_BYTE_ADMISSION);
    run->admitted = false;
}

void co_run_leave_turn(co_run *run)
{
    if (run->has_turn)
        lk_release(run->locks, LK_TURN);
    run->has_turn = false;
}

void co_run_drop_folds(co_run *run)
{
    PF_ASSERT(!run->group); /* the fold of a guest may rely on the locks */
    if (run->compaction.unpublished)
        co_run_note_litter(run);
    while (run->write.delta.fold_count > run->compaction.planned)
        st_fold_free(&run->write.delta.folds[--run->write.delta.fold_count]);
    while (run->compaction.table_count > 0)
        lk_release(run->locks, LK_FOLDER + run->compaction.tables[--run->compaction.table_count]);
}

void co_run_drop_plan(co_run *run)
{
    PF_ASSERT(!run->group); /* its guests share the base */
    lk_gates_release(run->gates);
    run->gates = NULL;
    lk_gates_release(run->source.gates);
    run->source.gates = NULL;
    lk_lockfile_close(run->source.locks);
    run->source.locks = NULL;
    co_run_drop_folds(run);
    st_delta_free(&run->write.delta);
    run->write.delta = (st_delta){0};
    co_read_set_free(&run->write.reads);
    run->write.reads = (co_read_set){0};
    free(run->write.gates);
    run->write.gates = NULL;
    run->write.gate_count = 0;
    free(run->write.effects);
    run->write.effects = NULL;
    run->write.effect_count = 0;
    run->tables = NULL;
    run->table_count = 0;
    co_intent_free(&run->intent);
    run->intent = (co_intent){0};
    st_snapshot_close(run->write.base);
    run->write.base = NULL;
    run->write.note.length = 0;
    pf_arena_reset(&run->write.arena);
}

void co_run_release_locks(co_run *run)
{
    if (!run->gates)
        return;
    lk_gates_release_all(run->gates);
    run->gates = NULL;
    run->compaction.table_count = 0;
}

void co_run_close(co_run *run)
{
    st_graph *graph = run->write.graph;
    bool uncertain = run->armed || run->committed == SLUICE_UNKNOWN;
    co_run_enter(run, SLUICE_PHASE_NONE);
    if (run->write.attempt && uncertain)
        run->write.attempt->uncertain = true;
    co_slot_release(&run->slot);
    co_run_release_locks(run);
    co_run_drop_plan(run);
    pf_arena_free(&run->write.arena);
    co_read_set_free(&run->left);
    if (run->write.attempt == &run->own)
        (void)co_attempt_finish(graph, &run->own, NULL); /* gc removes what this cannot */
    if (run->compaction.attempt.litter && !uncertain)
        (void)co_attempt_forget(graph, &run->compaction.attempt, NULL); /* likewise */
    co_locks_close(graph, run->locks);                                  /* releases admission */
    co_locks_close(graph, run->graph_locks);
    co_source_close(&run->source);
}

sluice_status co_fail_terminal(const co_found *found, sluice_error *err)
{
    sluice_status status = pf_fail(err, SLUICE_WRITE_CONFLICT, "another commit changed what this write relies on");
    pf_details(err, "{\"table\":\"%llu\",\"read\":\"%s\"}", (unsigned long long)found->table,
               co_read_kind_name(found->kind));
    pf_hint(err, "read the current state and decide again");
    return status;
}

sluice_status co_fail_other_head(sluice_error *err)
{
    return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch's head is not the expected commit");
}
