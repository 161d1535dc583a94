/*
 * Waits for a lock in order of arrival (see locks/line.h).
 *
 * Invariant: a waiter holds at most two places at a time, and none once its wait has ended. The kernel releases those
 * of a dead waiter.
 */
#include "locks/line.h"
#include "locks/held.h"
#include "platform/check.h"

#define CHECK_MS 20 /* between two calls of the caller's check */

typedef struct line_wait {
    lk_lockfile *lockfile;
    uint64_t byte;
    pf_deadline deadline;
    lk_line_check_fn *check;
    void *context;
} line_wait;

/* Waits for one byte, and calls the check every CHECK_MS. */
static sluice_status wait_for(const line_wait *wait, uint64_t wanted, sluice_error *err)
{
    for (;;) {
        pf_deadline slice = pf_deadline_in_ms(CHECK_MS);
        if (slice.monotonic_ns > wait->deadline.monotonic_ns)
            slice = wait->deadline;
        sluice_status status = lk_take(wait->lockfile, wanted, PF_LOCK_EXCLUSIVE, slice, err);
        if (status != SLUICE_LIVE_WRITER_CONTENTION || pf_deadline_passed(wait->deadline) || !pf_deadline_passed(slice))
            return status;
        PF_TRY(wait->check(wait->context, err));
    }
}

/* A waiter that is advancing holds two places for a moment, and is then counted twice. */
static sluice_status all_places_are_held(const line_wait *wait, bool *ret_all, sluice_error *err)
{
    *ret_all = true;
    for (uint32_t place = 1; place <= LK_LINE_PLACES && *ret_all; place++) {
        bool is_free = false;
        PF_TRY(lk_is_free(wait->lockfile, LK_LINE_PLACE(wait->byte, place), 1, &is_free, err));
        *ret_all = !is_free;
    }
    return SLUICE_OK;
}

/* The caller holds the door, so no other waiter can join, and waiters only advance. So once all places from some
 * point on are free, they stay free.
 *
 * If waiters advance more slowly than new ones arrive, the last place can be taken although there are gaps ahead.
 * The caller then waits for that place, which becomes free as the gaps close. */
static sluice_status take_last_place(const line_wait *wait, uint32_t *ret_place, sluice_error *err)
{
    bool full = false;
    PF_ASSERT(lk_holds(wait->lockfile, LK_LINE_PLACE(wait->byte, 0)));
    for (uint32_t place = 1; place <= LK_LINE_PLACES; place++) {
        bool is_free = false;
        PF_TRY(lk_is_free(wait->lockfile, LK_LINE_PLACE(wait->byte, place), LK_LINE_PLACES + 1 - place, &is_free, err));
        if (!is_free)
            continue;
        *ret_place = place;
        return lk_take(wait->lockfile, LK_LINE_PLACE(wait->byte, place), PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err);
    }
    PF_TRY(all_places_are_held(wait, &full, err));
    if (full)
        return pf_fail(err, SLUICE_QUEUE_FULL, "%u writers are waiting already", LK_LINE_PLACES);
    *ret_place = LK_LINE_PLACES;
    return wait_for(wait, LK_LINE_PLACE(wait->byte, LK_LINE_PLACES), err);
}

/* Joins the line. *ret_place 0: there was no waiter and no holder, so the caller has the lock itself. */
static sluice_status join_line(const line_wait *wait, uint32_t *ret_place, sluice_error *err)
{
    uint64_t door = LK_LINE_PLACE(wait->byte, 0);
    bool empty = false;
    PF_TRY(wait_for(wait, door, err));
    sluice_status status = lk_is_free(wait->lockfile, LK_LINE_PLACE(wait->byte, 1), LK_LINE_PLACES, &empty, err);
    if (status == SLUICE_OK) {
        *ret_place = 0;
        status = empty ? lk_take(wait->lockfile, wait->byte, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err)
                       : SLUICE_LIVE_WRITER_CONTENTION;
        if (status == SLUICE_LIVE_WRITER_CONTENTION)
            status = take_last_place(wait, ret_place, err);
    }
    lk_release(wait->lockfile, door);
    return status;
}

/* The byte that the waiter at `place` takes next. */
static uint64_t ahead_of(uint64_t byte, uint32_t place)
{
    return place == 1 ? byte : LK_LINE_PLACE(byte, place - 1);
}

sluice_status lk_line_take(lk_lockfile *lockfile, uint64_t byte, pf_deadline deadline, lk_line_check_fn *check,
                           void *context, sluice_error *err)
{
    const line_wait wait = {lockfile, byte, deadline, check, context};
    uint32_t place = 0;
    lk_will_wait(lockfile, byte);
    PF_TRY(join_line(&wait, &place, err));
    sluice_status status = SLUICE_OK;
    for (; place > 0 && status == SLUICE_OK; place--) {
        status = wait_for(&wait, ahead_of(byte, place), err);
        lk_release(lockfile, LK_LINE_PLACE(byte, place));
    }
    PF_ASSERT(status != SLUICE_OK || lk_holds(lockfile, byte));
    return status;
}
