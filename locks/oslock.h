/*
 * File locks: advisory locks on single bytes of a lock file, owned by an open file description. The table shows
 * branches/N/locks; control/locks has only the publish lock.
 *
 * | byte                 | lock                  | shared by        | exclusive for           | held for          |
 * | LK_BYTE_SCHEMA       | schema gate           | writes by key    | a schema change         | stages C to H     |
 * | LK_BYTE_BRANCH       | branch gate           | writes by key    | branch-wide work        | stages C to H     |
 * | LK_BYTE_PUBLISH      | publish lock          |                  | appending to the log    | part of stage G   |
 * | LK_BYTE_ADMISSION    | admission             | optimistic mode  | single and queued modes | the whole write   |
 * | LK_BYTE_GUESTS       | commit queue (tried)  |                  | publishing for others   | part of stage G   |
 * | table id, from 64    | table gate            | writes by key    | an overwrite            | stages C to H     |
 * | LK_LINE + n          | line (locks/line.h)   |                  | a waiter in queued mode | the wait          |
 * | LK_RESERVATIONS + n  | reservation (tried)   | reserving writes |                         | one pass          |
 * | LK_TURN              | turn                  |                  | a write that lost short | the rest of it    |
 * |                      |                       |                  | passes                  |                   |
 * | LK_FOLDER + table id | compaction lock       |                  | optimize, index, and    | the whole attempt |
 * |                      |                       |                  | merging of fragments    |                   |
 * | LK_TURNSTILE + byte  | that byte's turnstile | passing through  | an exclusive waiter     | the wait          |
 *
 * coord/targets/reserve_locks.c explains reservations, and locks/region.h the file's content. The graph-wide locks, LK_GRAPH_*, are bytes of locks/graph.
 *
 * The kernel releases these locks when their owner dies. Holds are counted: two holds of one byte by one handle are one
 * kernel lock. A shared lock is never upgraded.
 */
#ifndef LOCKS_OSLOCK_H
#define LOCKS_OSLOCK_H

#include "platform/volume/volume.h"

#define LK_BYTE_SCHEMA       0u
#define LK_BYTE_BRANCH       1u
#define LK_BYTE_PUBLISH      2u
#define LK_BYTE_ADMISSION    3u
#define LK_BYTE_GUESTS       4u
#define LK_TURNSTILE         (UINT64_C(1) << 62)
#define LK_FOLDER            (UINT64_C(1) << 61)
#define LK_TURN              LK_FOLDER /* the compaction lock of no table: after those of tables in the lock order */
#define LK_RESERVATION_BYTES (UINT64_C(1) << 58)
#define LK_RESERVATIONS      (LK_FOLDER - LK_RESERVATION_BYTES)
#define LK_GRAPH_REFS        0u
#define LK_GRAPH_RECLAIM     1u
#define LK_GRAPH_HOST        3u
#define LK_GRAPH_BACKUP      4u /* to write or restore a backup in this directory; only tried, so unordered */

typedef struct lk_lockfile lk_lockfile;
/* Opens an existing lock file ("branches/1/locks") on a descriptor of its own. */
sluice_status lk_lockfile_open(pf_volume *volume, const char *path, lk_lockfile **ret_lockfile, sluice_error *err);
void lk_lockfile_close(lk_lockfile *lockfile); /* releases all locks; accepts NULL */
/* Releases all locks, and keeps the file open. False if the unlock failed; only closing the file then releases them. */
bool lk_lockfile_clear(lk_lockfile *lockfile);
/* For a cleared lock file: whether it was opened by this path. If so, the next lk_take reopens a replaced file. */
bool lk_lockfile_reuse(lk_lockfile *lockfile, const char *path);
/* LIVE_WRITER_CONTENTION at the deadline; an expired deadline makes it a try-lock. FENCED if the file was replaced.
 * Taking a branch's publish lock changes its stamp. */
sluice_status lk_take(lk_lockfile *lockfile, uint64_t byte, pf_lock_mode mode, pf_deadline deadline, sluice_error *err);
/* Takes share one test of the turnstiles, until the next release or this call. */
void lk_forget_tests(lk_lockfile *lockfile);
/* As pf_lock_while_waiting, for the takes that follow. */
void lk_while_waiting(lk_lockfile *lockfile, pf_waiting_fn *work, void *context);
void lk_release(lk_lockfile *lockfile, uint64_t byte);
/* Whether all these bytes could be locked exclusively now. This handle's own locks count as free. Takes no lock. */
sluice_status lk_is_free(lk_lockfile *lockfile, uint64_t first, uint64_t count, bool *ret_free, sluice_error *err);
/* Checks the lock order (locks/order.h) before a wait for this byte that does not go through lk_take. */
void lk_will_wait(const lk_lockfile *lockfile, uint64_t byte);

#endif
