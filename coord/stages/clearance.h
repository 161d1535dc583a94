/*
 * Clearance: a small write without the checks of stages A, C, D and G, for a handle that has just made them.
 *
 * After a commit, and still under the publish lock, a handle that is writing alone reads the branch's region (locks/region.h).
 * It then checks that the graph has no fence, no intent, and no gate, turn, reservation or waiter of another handle. If so, it
 * has a **clearance**. Its next write begins with a cleared pass, which speculates (coord/stages/speculate.h) and takes
 * neither admission nor gates. Stage G **confirms** the clearance: it takes the publish lock, and finds the region unchanged.
 *
 * Invariants:
 *   1. The region is read before the checks. A lock or a fence is announced once it exists, and an intent while its slot is
 *      locked and before its frame is written. So either the checks find it, or the region changes afterwards.
 *   2. A cleared pass appends only after a confirmation under the same hold of the publish lock. None succeeds after a failed
 *      append of this handle, which leaves the region as it was.
 *   3. After any other end of that pass, the write starts over with the complete checks, and uses none of its restarts. Only a
 *      cancellation, or a receipt that the pass has found, is kept, once the guard has been checked.
 *   4. A cleared pass posts no offer, since the guard was not checked.
 *
 * A clearance expires after 100 ms. That bounds how long a change goes unnoticed that nobody announces, such as a file that
 * a user removes. The graph's path, its lock file and the active segment are still checked for each commit.
 */
#ifndef COORD_STAGES_CLEARANCE_H
#define COORD_STAGES_CLEARANCE_H

#include "coord/stages/run.h"

/* Before the first pass: may it be a cleared one? It makes no system call. */
bool co_clearance_may_apply(const co_run *run);
/* In stage A of a cleared pass: is the clearance of this branch? */
bool co_clearance_covers(const co_run *run);
/* In stage A of any other pass, before admission: creates the region if the handle has missed it. */
void co_clearance_prepare(co_run *run);
/* In stage G of a cleared pass: takes the publish lock and sets run->is_confirmed, or drops the clearance. */
void co_clearance_confirm(co_run *run);
/* In stage G, after the append and under the publish lock. Without success the next write makes the complete checks. */
void co_clearance_renew(co_run *run);

#endif
