/*
 * A sweeper deletes the garbage and the old versions of copies in a child process, so that no round waits for that.
 *
 * Its owner requests sweeps under keys of its choice. The nil key stands for the old versions of the entire destination,
 * which the sweeper also requests by itself: soon after it opens, and then daily.
 *
 *   1. At most one child runs. It takes all sweeps that are due, and may be killed at any point.
 *   2. A key has at most one waiting sweep, so the queue is bounded by the keys and their garbage.
 *   3. A sweep that has failed is repeated, after a pause that grows with each failure.
 *   4. Once the store has refused to list or delete a version, only the nil key's sweep tries again, after such a pause.
 */
#ifndef COORD_BACKUP_SWEEPER_H
#define COORD_BACKUP_SWEEPER_H

#include "coord/backup/garbage.h"
#include "platform/ids.h"

#define CO_VERSIONS_KEPT                                                                                               \
    "the bucket refuses to delete old versions of the copy: allow s3:ListBucketVersions and s3:DeleteObjectVersion, "  \
    "or expire them with a lifecycle rule"

typedef struct co_sweeper co_sweeper;

typedef struct co_sweep {
    pf_id key;
    co_garbage garbage;
    bool deletes_copy; /* the owner wants the key's entire copy deleted */
} co_sweep;

typedef struct co_sweeper_hooks {
    void *context;
    void (*enter)(void *context); /* in the child, before its descriptors are closed; may be NULL */
    /* In the child. It adds to `versions`, and leaves old versions alone if that is NULL. */
    sluice_status (*run)(void *context, const co_sweep *sweep, pf_versions_report *versions, sluice_error *err);
    void (*report_failure)(void *context, const pf_id *key, sluice_status status); /* the first of a series */
    void (*report_refusal)(void *context);                                         /* called at most once */
} co_sweeper_hooks;

sluice_status co_sweeper_open(co_sweeper_hooks hooks, int64_t interval_ms, co_sweeper **ret_sweeper, sluice_error *err);
/* Takes over the sweep's garbage, also on failure. Unless `at_once`, it waits for the interval, to cover more changes. */
sluice_status co_sweeper_request(co_sweeper *sweeper, co_sweep *sweep, bool at_once, sluice_error *err);
/* Collects the results of a child that exits before the deadline, and then starts the sweeps that are due. */
void co_sweeper_advance(co_sweeper *sweeper, pf_deadline deadline);
bool co_sweeper_is_busy(const co_sweeper *sweeper); /* a sweep is running or due */
void co_sweeper_close(co_sweeper *sweeper);         /* kills the child; NULL allowed */

#endif
