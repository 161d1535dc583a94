/*
 * Less common operations on a lock file (locks/oslock.h): checking a hold in an assertion, keeping locks until the file
 * is closed, and testing many bytes at once.
 */
#ifndef LOCKS_HELD_H
#define LOCKS_HELD_H

#include "locks/oslock.h"

bool lk_holds(lk_lockfile *lockfile, uint64_t byte);
/* As pf_set_aside: the lock file can only be closed afterwards. The lock order no longer checks its holds. */
void lk_set_aside(lk_lockfile *lockfile);
/* Tries bytes that the handle does not hold, as one exclusive lock outside the lock order. False if any is held or awaited,
 * or after an error, which lk_take then reports. */
bool lk_try_range(lk_lockfile *lockfile, uint64_t first, uint64_t count);
/* Tests with one system call that no other handle has a reservation, the turn or a compaction lock, or waits at a
 * turnstile. Later calls of lk_take reuse this test. False after an error, which the separate tests then report. */
bool lk_is_calm(lk_lockfile *lockfile);
/* The same, and that none has a gate either. It leaves no result for later calls. */
bool lk_is_unattended(lk_lockfile *lockfile);
/* Was the last lk_is_calm true, with no wait, release or lk_forget_tests since? */
bool lk_was_calm(const lk_lockfile *lockfile);

#endif
