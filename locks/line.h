/*
 * A *line* is a FIFO queue for one byte of a lock file. It orders all processes of the machine, whether or not they
 * share a region.
 *
 * The places in the line are locks on other bytes of the same file. Place 1 is next to get the lock. A new waiter takes
 * the place after the last occupied one, and advances by locking the place ahead before it releases its own. So no
 * waiter overtakes another.
 *
 * Waiters join one at a time, under a further byte, the *door*. It is held while the tail is found. If the tail is the
 * last place and there are gaps ahead, it is held until those have closed.
 *
 * Crash rule: a waiter that dies or gives up leaves a gap, which those after it close, so nothing needs repair. A
 * stopped waiter blocks those after it until their deadlines, as a stopped holder would.
 */
#ifndef LOCKS_LINE_H
#define LOCKS_LINE_H

#include "locks/oslock.h"

#define LK_LINE                    (UINT64_C(1) << 60) /* + byte * LK_LINE_STRIDE + place; 0: the door */
#define LK_LINE_STRIDE             1024u
#define LK_LINE_PLACES             64u /* the most waiters */
#define LK_LINE_PLACE(byte, place) (LK_LINE + (byte) * LK_LINE_STRIDE + (place))
/* Above all lines, and like them outside the lock order: bytes that identify a holder's thread. The bytes that give
 * its process id and start time lie just below (coord/targets/admission.c). */
#define LK_THREAD_BYTES (LK_LINE / 4)
#define LK_THREADS      (LK_RESERVATIONS - LK_THREAD_BYTES)

/* Called periodically during the wait. An error ends the wait, and is returned. */
typedef sluice_status lk_line_check_fn(void *context, sluice_error *err);
/* Takes the byte exclusively, in order of arrival; lk_release releases it. QUEUE_FULL if all places are taken,
 * LIVE_WRITER_CONTENTION at the deadline, and FENCED if the file was replaced. */
sluice_status lk_line_take(lk_lockfile *lockfile, uint64_t byte, pf_deadline deadline, lk_line_check_fn *check,
                           void *context, sluice_error *err);

#endif
