/*
 * The region of a branch's lock file (platform/volume/region.h): two words that tell a writer whether anything has happened
 * on the branch since it last made its complete checks (coord/stages/clearance.h).
 *
 * | word   | gets a new value when                                                                                 |
 * |--------|-------------------------------------------------------------------------------------------------------|
 * | stamp  | the publish lock is taken, before its holder changes anything                                         |
 * | notice | a process has taken something that other writers must heed, or is about to change what they must see |
 *
 * Each handle counts its values on from a random start, so a value that one of them remembers does not come back.
 * The region never says what has happened, and decides no commit. Any unexpected value only causes the complete checks.
 *
 * A lock file without a region needs no announcement. A writer that creates the region makes its checks later, and so finds
 * whatever the announcer held or had changed by then.
 *
 * Crash rule: nothing needs repair. After a power loss, no process remembers a word.
 */
#ifndef LOCKS_REGION_H
#define LOCKS_REGION_H

#include "locks/oslock.h"

enum { LK_STAMP, LK_NOTICE, LK_REGION_WORDS };

typedef struct lk_region {
    uint64_t words[LK_REGION_WORDS];
} lk_region;

/* Changes the notice. */
sluice_status lk_announce(lk_lockfile *lockfile, sluice_error *err);
/* Does that, and then waits for a publisher that may have read the old notice. The caller holds no publish lock. */
sluice_status lk_announce_and_drain(lk_lockfile *lockfile, pf_deadline deadline, sluice_error *err);

/* Creates the region, under exclusive admission, which it only tries. The caller must not hold admission. */
sluice_status lk_region_create(lk_lockfile *lockfile, sluice_error *err);
/* Under the publish lock: changes the stamp, and reads the region. NOT_FOUND if the file has none. */
sluice_status lk_region_observe(lk_lockfile *lockfile, lk_region *ret_seen, sluice_error *err);
/* Takes the publish lock if it is free and the region still equals *seen, which then gets the new stamp. False otherwise,
 * or after an error, which lk_take then reports. */
bool lk_take_publish_if_unchanged(lk_lockfile *lockfile, lk_region *seen);
/* Takes the publish lock for a caller that only reads the log, so it leaves the stamp. */
sluice_status lk_take_publish_to_read(lk_lockfile *lockfile, pf_deadline deadline, sluice_error *err);

#endif
