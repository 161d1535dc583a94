/*
 * The usual target: an existing branch, which other writers change concurrently.
 *
 * Progress. Some system-wide progress is certain, since a write restarts only because another one has committed. A
 * write with short passes holds the *turn* from its second conflict on, or from its first if it `reruns`. New writes wait
 * until that is free, so that those which have lost go first, one at a time. It affects no result, and is waited for only
 * briefly. A write that still loses, or whose passes are long, reserves tables (coord/stages/reserve.h).
 */
#include "coord/base/kept_files.h"
#include "coord/commit/durable.h"
#include "coord/stages/outcome.h"
#include "coord/targets/targets.h"
#include "locks/held.h"
#include "locks/region.h"
#include "platform/join.h"
#include "platform/test_switch.h"

#define TURN_MS 2000

/* ---- A ---- */

/* The incarnation behind the branch's name. A load that was to make the branch may have died before its name stood:
 * recovery makes it then. */
static sluice_status find_incarnation(co_run *run, uint64_t *ret_incarnation, sluice_error *err)
{
    PF_ERROR(missing);
    sluice_status status = st_ref_recall(run->write.graph, run->request.branch, ret_incarnation, &missing);
    if (status == SLUICE_NOT_FOUND) {
        PF_TRY(co_branch_settle(run->write.graph, 0, co_run_deadline(run), err));
        return st_ref_read(run->write.graph, run->request.branch, ret_incarnation, err);
    }
    if (status != SLUICE_OK && err)
        *err = missing;
    return status;
}

static sluice_status open_branch(co_run *run, uint64_t incarnation, sluice_error *err)
{
    char folder[64], path[96];
    st_branch_folder(incarnation, folder);
    (void)PF_JOIN(path, sizeof path, folder, "/locks");
    PF_TRY(co_locks_open(run->write.graph, path, &run->locks, err));
    PF_TRY(st_graph_log(run->write.graph, incarnation, &run->log, err));
    return SLUICE_OK;
}

/* The branch as it is called now: its incarnation, log and lock file. One that was deleted since its name was read may
 * be collected under our eyes: what is missing then says nothing. */
static sluice_status find_branch(co_run *run, sluice_error *err)
{
    for (;;) {
        uint64_t incarnation = 0, now = 0;
        PF_ERROR(failed);
        PF_TRY(find_incarnation(run, &incarnation, err));
        if (run->incarnation == incarnation)
            return SLUICE_OK;
        if (run->incarnation) /* a write never moves to another branch of the same name */
            return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted and recreated");
        sluice_status status = open_branch(run, incarnation, &failed);
        if (status == SLUICE_OK) {
            run->incarnation = incarnation;
            return SLUICE_OK;
        }
        co_locks_close(run->write.graph, run->locks);
        run->locks = NULL;
        run->log = NULL;
        sluice_status name = st_ref_read(run->write.graph, run->request.branch, &now, NULL);
        if (name == SLUICE_NOT_FOUND || (name == SLUICE_OK && now != incarnation))
            continue;
        if (err)
            *err = failed;
        return status;
    }
}

static bool take_turn(co_run *run, pf_lock_mode mode)
{
    const int64_t wait_ms = run->request.wait_ms && run->request.wait_ms < TURN_MS ? run->request.wait_ms : TURN_MS;
    return lk_take(run->locks, LK_TURN, mode, pf_deadline_in_ms(wait_ms), NULL) == SLUICE_OK;
}

static void await_turn(co_run *run)
{
    bool vacant = true;
    lk_forget_tests(run->locks); /* an earlier pass may have taken long */
    if (run->reservation.is_long)
        co_run_leave_turn(run);
    if (run->has_turn || run->reservation.is_long)
        return;
    if (run->restarts > (run->adapter->reruns ? 0 : 1)) {
        co_run_leave_admission(run);
        run->has_turn = take_turn(run, PF_LOCK_EXCLUSIVE);
        if (run->has_turn)
            (void)lk_announce(run->locks, NULL); /* like the turn itself, it affects no result */
    } else if (!run->admitted && !lk_is_calm(run->locks) &&
               lk_is_free(run->locks, LK_TURN, 1, &vacant, NULL) == SLUICE_OK && !vacant &&
               take_turn(run, PF_LOCK_SHARED)) {
        lk_release(run->locks, LK_TURN);
    }
}

static sluice_status open_target(co_run *run, sluice_error *err)
{
    run->base_branch = run->request.branch;
    return find_branch(run, err);
}

/* Optimistic writers share the admission lock. Single and queued ones take it exclusively (admission.c). */
static sluice_status admit(co_run *run, sluice_error *err)
{
    const bool is_optimistic = st_graph_mode(run->write.graph) == ST_MODE_OPTIMISTIC;
    if (is_optimistic)
        await_turn(run);
    if (run->admitted || run->request.admitted)
        return SLUICE_OK;
    if (!is_optimistic)
        return co_admit_alone(run, err);
    PF_TRY(lk_take(run->locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, co_run_deadline(run), err));
    run->admitted = true;
    return SLUICE_OK;
}

/* ---- B to D ---- */

/* In builds with failpoints, SLUICE_TEST_LATE_GENERATION=N makes an unconditional write that begins on generation N plan on the
 * one before, as if N had been committed just after its pin. So one process can lose a real conflict. */
static sluice_status miss_late_generation(co_run *run, sluice_error *err)
{
    const st_view *head = st_snapshot_view(run->write.base);
    if ((int64_t)head->generation != pf_test_switch("SLUICE_TEST_LATE_GENERATION", -1) || run->pinned ||
        !pf_id_is_nil(&run->request.if_head))
        return SLUICE_OK;
    const st_reach earlier = {head->incarnation, head->generation - 1, 0};
    st_snapshot_close(run->write.base);
    run->write.base = NULL;
    return st_snapshot_open_commit(run->write.graph, &earlier, &run->write.base, err);
}

static sluice_status pin(co_run *run, sluice_error *err)
{
    PF_TRY(st_snapshot_open_base(run->write.graph, run->request.branch, &run->write.base, err));
    PF_TRY(miss_late_generation(run, err));
    if (st_snapshot_view(run->write.base)->incarnation != run->incarnation)
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted and recreated");
    return SLUICE_OK;
}

/* Members of a commit queue must not wait for gates that only their leader needs. */
static bool resign(void *context)
{
    co_run_resign(context);
    return false;
}

/* The kernel's time for a set of locks is quadratic. Gates only avoid wasted work, so a write that stages nothing goes
 * without its shared table gates if it has hundreds. */
static void drop_many_gates(co_write *write)
{
    enum { MANY = 128 };
    uint32_t kept = 0;
    if (write->arms || write->gate_count < MANY)
        return;
    for (uint32_t i = 0; i < write->gate_count; i++)
        if (write->gates[i].kind != LK_GATE_TABLE || write->gates[i].exclusive)
            write->gates[kept++] = write->gates[i];
    write->gate_count = kept;
}

static sluice_status take_gates(co_run *run, sluice_error *err)
{
    bool orphaned = false;
    drop_many_gates(&run->write);
    lk_while_waiting(run->locks, resign, run);
    sluice_status status =
        lk_gates_take(run->locks, run->write.executor->gates, run->write.gates, run->write.gate_count,
                      &run->request.operation, co_run_deadline(run), &run->gates, &orphaned, err);
    lk_while_waiting(run->locks, NULL, NULL);
    return status;
}

/* Under the gates the intents are listed again, since an owner may have died since stage A. */
static sluice_status hold(co_run *run, sluice_error *err)
{
    const co_overlap overlap = {
        .incarnation = run->incarnation, .tables = run->tables, .table_count = run->table_count};
    bool blocked = false, due = false;
    PF_TRY(co_reservation_at_gates(run, err));
    for (;;) {
        PF_TRY(take_gates(run, err));
        PF_TRY(co_reservation_blocks(run, &run->write, &blocked, err));
        if (!blocked)
            break;
        lk_gates_release(run->gates);
        run->gates = NULL;
        PF_TRY(co_reservation_await(run, err));
    }
    PF_TRY(co_recovery_is_due(run->write.graph, &overlap, &due, err));
    if (due)
        run->restart = CO_RESTART_FREE;
    else
        lk_gates_settle(run->gates);
    return SLUICE_OK;
}

/* An intent names its base, so it must not be durable before that is (invariant 8). A write that does not arm has no effect
 * before G, so it leaves unacknowledged records to G. Main is never deleted. */
static sluice_status revalidate(co_run *run, sluice_error *err)
{
    if (run->write.arms || run->incarnation != ST_MAIN_INCARNATION)
        PF_TRY(co_run_check_branch(run, err));
    if (run->speculative)
        return SLUICE_OK;
    PF_TRY(run->write.arms ? st_log_refresh(run->log, err) : st_log_catch_up(run->log, err));
    if (run->write.arms || run->write.effect_count > 0)
        PF_TRY(co_log_rely(run->write.graph, run->log, run->locks, st_snapshot_view(run->write.base)->generation,
                           co_run_deadline(run), err));
    PF_TRY(co_arbitrate(&run->claim, 0, &run->finding, &run->found, err));
    return co_run_judge(run, err);
}

/* gc removes the lock file of a deleted branch, which makes the next lock fail with FENCED. */
static sluice_status explain(co_run *run, sluice_status failed, sluice_error *err)
{
    if (failed == SLUICE_FENCED && run->incarnation && pf_volume_check_identity(run->volume, NULL) != SLUICE_FENCED &&
        co_run_branch_is_gone(run))
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted while the write was prepared");
    return co_run_explain_root(run, failed, err);
}

static sluice_status apply_effects(co_run *run, sluice_error *err)
{
    PF_ASSERT(!run->armed || st_log_end(run->log).acknowledged >= run->intent.base_generation); /* invariant 8 */
    return co_run_apply_effects(run, err);
}

const co_target co_existing_branch = {.open = open_target,
                                      .admit = admit,
                                      .pin = pin,
                                      .look_up = co_outcome_in_log,
                                      .hold = hold,
                                      .revalidate = revalidate,
                                      .apply = apply_effects,
                                      .publish = co_run_append,
                                      .follow = co_run_follow_up,
                                      .explain = explain,
                                      .reservations = &co_reservations_in_locks,
                                      .rule_out = co_outcome_rule_out_in_log};
