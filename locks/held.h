/*
 * What a lock file holds, for assertions.
 */
#ifndef LOCKS_HELD_H
#define LOCKS_HELD_H

#include "locks/oslock.h"

bool lk_holds(lk_lockfile *lockfile, uint64_t byte);
/* As pf_set_aside: the lock file can only be closed afterwards. The lock order no longer checks its holds. */
void lk_set_aside(lk_lockfile *lockfile);

#endif
