/*
 * Reservations in a directory (coord/stages/reserve.h): shared locks in the branch's lock file.
 *
 * Each scope has a range of bytes, one for each second of the wall clock. The holder locks those from now until its
 * expiry, and others test the byte of the current second. So the kernel frees the reservation of a dead owner, and that
 * of a stopped one expires without anything being written. Scopes that share a range, or a clock that jumps, cost time.
 *
 * A write tests and locks while it holds the *door*, an exclusive lock that expires in the same way.
 *
 * Locks also name the holder, so the name ends with its owner. The last bytes of each range are *rows* of 256, in which a
 * lock stands for its offset. A holder takes a free slot number, marks it in the first row of its scopes, and marks the
 * bytes of its operation id in that slot's rows of the door.
 *
 * Lock rule: these locks are only tried, so they are outside the lock order. Writers test them under their gates, and a
 * new holder passes those gates once. After that, no write that has missed the reservation is still on its way.
 */
#include "coord/read_set/rule_reads.h"
#include "coord/targets/targets.h"
#include "locks/held.h"
#include "locks/region.h"
#include "platform/join.h"

#define SECOND_BITS 32
#define DOOR        31u  /* no scope */
#define ROW_BYTES   256u /* also the number of slots */
#define DRAIN_MS    2000

static uint64_t byte_of(uint64_t scope, int64_t wall_us)
{
    const uint64_t seconds = (uint64_t)wall_us / 1000000 % (UINT64_C(1) << SECOND_BITS);
    return LK_RESERVATIONS + (scope << SECOND_BITS | seconds) % LK_RESERVATION_BYTES;
}

static sluice_status test_range(co_run *run, uint64_t first, uint64_t count, bool *ret_reserved, sluice_error *err)
{
    bool vacant = true;
    PF_TRY(lk_is_free(run->locks, first, count, &vacant, err));
    *ret_reserved = !vacant;
    return SLUICE_OK;
}

static sluice_status test(co_run *run, const co_scopes *scopes, bool *ret_reserved, sluice_error *err)
{
    if (!scopes)
        return test_range(run, LK_RESERVATIONS, LK_RESERVATION_BYTES, ret_reserved, err);
    const int64_t now_us = pf_wall_us();
    *ret_reserved = false;
    for (size_t i = 0; i < scopes->count && !*ret_reserved; i++)
        PF_TRY(test_range(run, byte_of(scopes->items[i], now_us), 1, ret_reserved, err));
    return SLUICE_OK;
}

static bool were_absent(const co_run *run)
{
    return lk_was_calm(run->locks);
}

static uint64_t row_of(uint64_t scope, uint64_t row)
{
    return byte_of(scope, 0) + (UINT64_C(1) << SECOND_BITS) - (row + 1) * ROW_BYTES;
}

static bool read_mark(co_run *run, uint64_t row, uint8_t *ret_offset)
{
    bool marked = false;
    if (test_range(run, row, ROW_BYTES, &marked, NULL) != SLUICE_OK || !marked)
        return false;
    for (unsigned offset = 0; offset < ROW_BYTES; offset++) {
        *ret_offset = (uint8_t)offset;
        if (test_range(run, row + offset, 1, &marked, NULL) == SLUICE_OK && marked)
            return true;
    }
    return false;
}

static pf_id holder(co_run *run, const co_scopes *scopes)
{
    pf_id id = {0};
    uint8_t slot = 0;
    bool found = false;
    for (size_t i = 0; i < scopes->count && !found; i++)
        found = read_mark(run, row_of(scopes->items[i], 0), &slot);
    for (size_t i = 0; i < sizeof id.bytes && found; i++)
        found = read_mark(run, row_of(DOOR, slot * sizeof id.bytes + i), &id.bytes[i]);
    return found ? id : (pf_id){0};
}

/* Requires the door. Without a free slot, the reservation has no name. */
static sluice_status mark_name(co_run *run, const co_scopes *held, sluice_error *err)
{
    const pf_id *id = &run->request.operation;
    pf_file *file = run->reservation.file;
    unsigned slot = 0;
    for (uint8_t mark; read_mark(run, row_of(DOOR, slot * sizeof id->bytes), &mark);)
        if (++slot == ROW_BYTES)
            return SLUICE_OK;
    for (size_t i = 0; i < sizeof id->bytes; i++)
        PF_TRY(pf_lock(file, row_of(DOOR, slot * sizeof id->bytes + i) + id->bytes[i], 1, PF_LOCK_SHARED, PF_AT_ONCE,
                       err));
    for (size_t i = 0; i < held->count; i++)
        PF_TRY(pf_lock(file, row_of(held->items[i], 0) + slot, 1, PF_LOCK_SHARED, PF_AT_ONCE, err));
    return SLUICE_OK;
}

static void release(co_run *run)
{
    (void)pf_close(run->reservation.file, NULL); /* nothing was written through it */
    run->reservation.file = NULL;
}

static sluice_status lock_unless_opposed(co_run *run, const co_scopes *held, const co_scopes *opposed,
                                         int64_t duration_ms, bool *ret_busy, sluice_error *err)
{
    char folder[64], path[96];
    PF_ERROR(busy);
    st_branch_folder(run->incarnation, folder);
    (void)PF_JOIN(path, sizeof path, folder, "/locks");
    PF_TRY(pf_open(run->volume, path, PF_WRITE, &run->reservation.file, err));
    pf_file *file = run->reservation.file;
    const int64_t now_us = pf_wall_us();
    const sluice_status status = pf_lock(file, byte_of(DOOR, now_us), 2, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &busy);
    *ret_busy = status == SLUICE_LIVE_WRITER_CONTENTION;
    if (status != SLUICE_OK && !*ret_busy && err)
        *err = busy;
    if (status != SLUICE_OK &&
        (!*ret_busy || opposed->count > 0)) /* with nothing to test, only the name needs the door */
        return *ret_busy ? SLUICE_OK : status;
    PF_TRY(test(run, opposed, ret_busy, err));
    /* Nobody times out behind a short pass, and many writes have one. */
    if (status == SLUICE_OK && !*ret_busy && run->reservation.is_long)
        PF_TRY(mark_name(run, held, err));
    for (size_t i = 0; i < held->count && !*ret_busy; i++)
        PF_TRY(pf_lock(file, byte_of(held->items[i], now_us), (uint64_t)duration_ms / 1000 + 2, PF_LOCK_SHARED,
                       PF_AT_ONCE, err));
    return status == SLUICE_OK ? pf_unlock(file, byte_of(DOOR, now_us), 2, err) : SLUICE_OK;
}

/* A writer that is slower than this costs the run another pass. */
static void pass_gate(co_run *run, uint64_t byte, pf_lock_mode mode, pf_deadline deadline)
{
    if (lk_take(run->locks, byte, mode, deadline, NULL) == SLUICE_OK)
        lk_release(run->locks, byte);
}

static void drain(co_run *run, const co_scopes *scopes)
{
    const pf_deadline deadline = pf_deadline_in_ms(DRAIN_MS);
    (void)lk_announce_and_drain(run->locks, deadline, NULL); /* a failure costs no more than a slow writer does */
    pass_gate(run, LK_BYTE_SCHEMA, PF_LOCK_SHARED, deadline);
    for (size_t i = 0; i < scopes->count; i++) {
        const uint64_t table = co_scope_table(scopes->items[i]);
        if (table >= CO_RULE_TABLE_FIRST) { /* these come last, and have no gates */
            if (run->reservation.is_long)
                pass_gate(run, LK_BYTE_BRANCH, PF_LOCK_EXCLUSIVE, deadline);
            return;
        }
        if (co_scope_is_branch(scopes->items[i]))
            pass_gate(run, LK_BYTE_BRANCH, PF_LOCK_EXCLUSIVE, deadline);
        else if (table != 0 && (i == 0 || table != co_scope_table(scopes->items[i - 1])))
            pass_gate(run, table, PF_LOCK_EXCLUSIVE, deadline);
    }
}

static sluice_status take(co_run *run, const co_scopes *held, const co_scopes *opposed, int64_t duration_ms,
                          bool *ret_taken, sluice_error *err)
{
    bool busy = false;
    if (opposed->count > 0) /* or it would find its own locks */
        release(run);
    pf_file *replaced = run->reservation.file;
    run->reservation.file = NULL;
    const sluice_status status = lock_unless_opposed(run, held, opposed, duration_ms, &busy, err);
    (void)pf_close(replaced, NULL);
    *ret_taken = status == SLUICE_OK && !busy;
    if (*ret_taken)
        drain(run, held);
    else
        release(run);
    return status;
}

static sluice_status pause_briefly(co_run *run, unsigned attempt, pf_deadline deadline, sluice_error *err)
{
    (void)run, (void)err;
    pf_backoff(attempt, deadline);
    return SLUICE_OK;
}

const co_reservations co_reservations_in_locks = {.test = test,
                                                  .were_absent = were_absent,
                                                  .take = take,
                                                  .holder = holder,
                                                  .release = release,
                                                  .pause = pause_briefly};
