/*
 * What a lock file holds, for assertions.
 */
#ifndef LOCKS_HELD_H
#define LOCKS_HELD_H

#include "locks/oslock.h"

bool lk_holds(lk_lockfile *lockfile, uint64_t byte);

#endif
