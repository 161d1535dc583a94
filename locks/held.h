/*
 * What a lock file holds, for assertions, and holds that only closing it ends.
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

#endif
