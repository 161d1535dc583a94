/*
 * Takes and releases a write's set of gates (see locks/gates.h).
 *
 * Invariants:
 *   1. Gates are taken in one total order (schema, branch, tables by id), so two writes cannot deadlock.
 *   2. A write gets all of its gates or none: a failure or timeout releases those already taken.
 *   3. A gate's entry in the pool's table is taken before its file lock. The table orders the workers of one pool, and
 *      the kernel orders the pools.
 *
 * The pool's table is bounded, but a set is not. From the first gate that does not fit, only file locks are taken. They
 * exclude just as well and in the same order; only the pool's order of arrival is lost.
 *
 * Crash rule: nothing here needs repair. The kernel releases a dead process's file locks, and the supervisor releases
 * and orphans its entries.
 */
#include "locks/gates.h"
#include "locks/region.h"
#include "platform/check.h"
#include "platform/process/tally.h"
#include "platform/sabotage.h"
#include <stdlib.h>
#include <string.h>

struct lk_gates {
    lk_lockfile *lockfile;      /* NULL: the file locks are already released */
    const lk_gate_hooks *hooks; /* NULL: no region */
    uint32_t count;
    uint32_t held;    /* keys[0 .. held-1] have their file lock */
    uint32_t entered; /* keys[0 .. entered-1] have an entry in the pool's table */
    bool orphaned;    /* one of those entries had an orphan mark */
    int64_t taken;    /* when the set was complete, by pf_tally_clock; 0: not yet */
    lk_gate_key keys[];
};

static uint64_t byte_of(const lk_gate_key *key)
{
    switch (key->kind) {
    case LK_GATE_SCHEMA:
        return LK_BYTE_SCHEMA;
    case LK_GATE_BRANCH:
        return LK_BYTE_BRANCH;
    case LK_GATE_TABLE:
        break;
    }
    return key->table;
}

static int compare_keys(const void *left, const void *right)
{
    const lk_gate_key *a = left;
    const lk_gate_key *b = right;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->kind == LK_GATE_TABLE && a->table != b->table)
        return a->table < b->table ? -1 : 1;
    return 0;
}

static void sort_and_join(lk_gates *gates)
{
    uint32_t kept = 0;
    if (gates->count > 1)
        qsort(gates->keys, gates->count, sizeof gates->keys[0], compare_keys);
    for (uint32_t i = 0; i < gates->count; i++) {
        if (kept > 0 && compare_keys(&gates->keys[kept - 1], &gates->keys[i]) == 0)
            gates->keys[kept - 1].exclusive = gates->keys[kept - 1].exclusive || gates->keys[i].exclusive;
        else
            gates->keys[kept++] = gates->keys[i];
    }
    gates->count = kept;
}

/* For the tests which show that results are the same without any gate. */
static bool gates_are_off(void)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_NO_GATES");
    return text && strcmp(text, "1") == 0;
#else
    return false;
#endif
}

static sluice_status enter_next(lk_gates *gates, const pf_id *operation, pf_deadline deadline, sluice_error *err)
{
    bool orphaned = false;
    pf_id orphan_operation;
    sluice_status status = gates->hooks->enter(gates->hooks->context, &gates->keys[gates->entered], operation, deadline,
                                               &orphaned, &orphan_operation, err);
    if (status == SLUICE_RESOURCE_LIMIT) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    gates->entered++;
    gates->orphaned |= orphaned;
    return SLUICE_OK;
}

static sluice_status take_next(lk_gates *gates, const pf_id *operation, pf_deadline deadline, sluice_error *err)
{
    const lk_gate_key *key = &gates->keys[gates->held];
    PF_ASSERT(gates->held == 0 || compare_keys(key - 1, key) < 0); /* invariant 1 */
    PF_ASSERT(gates->entered <= gates->held);
    if (gates->hooks && gates->entered == gates->held)
        PF_TRY(enter_next(gates, operation, deadline, err));
    return lk_take(gates->lockfile, byte_of(key), key->exclusive ? PF_LOCK_EXCLUSIVE : PF_LOCK_SHARED, deadline, err);
}

static sluice_status take_all(lk_gates *gates, const pf_id *operation, pf_deadline deadline, sluice_error *err)
{
    bool has_exclusive = false;
    for (; gates->held < gates->count; gates->held++) {
        PF_ASSERT(gates->keys[gates->held].incarnation == gates->keys[0].incarnation);
        PF_TRY(take_next(gates, operation, deadline, err));
        has_exclusive |= gates->keys[gates->held].exclusive;
    }
    /* For a writer with a clearance, the publish lock stands in for its shared gates. */
    if (!has_exclusive || PF_SABOTAGE(gate_unannounced))
        return SLUICE_OK;
    return lk_announce_and_drain(gates->lockfile, deadline, err);
}

sluice_status lk_gates_take(lk_lockfile *lockfile, const lk_gate_hooks *hooks, const lk_gate_key *keys, uint32_t count,
                            const pf_id *operation, pf_deadline deadline, lk_gates **ret_gates, bool *ret_orphaned,
                            sluice_error *err)
{
    lk_gates *gates = calloc(1, sizeof *gates + count * sizeof gates->keys[0]);
    if (!gates)
        return pf_fail_memory(err);
    gates->lockfile = lockfile;
    gates->hooks = hooks;
    if (count > 0 && !gates_are_off()) {
        memcpy(gates->keys, keys, count * sizeof keys[0]);
        gates->count = count;
        sort_and_join(gates);
    }
    lk_forget_tests(lockfile); /* planning may have taken long */
    const int64_t clock = pf_tally_clock();
    const sluice_status status = take_all(gates, operation, deadline, err);
    pf_tally_since(PF_SERIES_GATE_WAIT, clock);
    if (status != SLUICE_OK) {
        lk_gates_release(gates);
        return status;
    }
    gates->taken = pf_tally_clock();
    *ret_orphaned = gates->orphaned;
    *ret_gates = gates;
    return SLUICE_OK;
}

void lk_gates_settle(lk_gates *gates)
{
    PF_ASSERT(gates->held == gates->count);
    for (uint32_t i = 0; gates->orphaned && i < gates->entered; i++)
        gates->hooks->settle(gates->hooks->context, &gates->keys[i]);
}

void lk_gates_release(lk_gates *gates)
{
    if (!gates)
        return;
    for (uint32_t i = gates->count; i-- > 0;) {
        const lk_gate_key *key = &gates->keys[i];
        if (gates->lockfile && i < gates->held)
            lk_release(gates->lockfile, byte_of(key));
        if (i < gates->entered)
            gates->hooks->leave(gates->hooks->context, key);
    }
    pf_tally_since(PF_SERIES_GATE_HOLD, gates->taken);
    free(gates);
}

void lk_gates_release_all(lk_gates *gates)
{
    if (!gates)
        return;
    (void)lk_lockfile_clear(gates->lockfile); /* locks that fail to unlock stay listed until the file is closed */
    gates->lockfile = NULL;
    lk_gates_release(gates);
}
