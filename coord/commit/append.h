/*
 * Publishes writes: turns their deltas (the changes that they prepared) into one generation of a branch's log. The
 * caller has arbitrated them under the publish lock (OW-001, OW-011 and OW-077 in docs/internals/obligations.md).
 *
 * Every write is published here. The only callers are stage G (publish), recovery's roll-forward, and a write that
 * creates its branch (invariant 1 in docs/internals/protocol.md).
 *
 * The other functions prepare a log for use. They repair a suspect log, make a tail above the watermark durable, and
 * switch to a new segment.
 */
#ifndef COORD_COMMIT_APPEND_H
#define COORD_COMMIT_APPEND_H

#include "locks/oslock.h"
#include "store/read/snapshot.h"

#define CO_GROUP_MAX 256u /* writes of one generation */

typedef struct co_append_part { /* one of the writes that become the generation */
    st_delta *delta;            /* its slots are bound */
    const pf_sha256 *digest;    /* what the delta's digest must still be */
} co_append_part;

typedef struct co_append {
    st_graph *graph;
    st_log *log;
    lk_lockfile *locks;          /* the branch's, with the publish lock held */
    lk_lockfile *graph_locks;    /* locks/graph, for the reclaim lock */
    const co_append_part *parts; /* in order; each was arbitrated against the ones before it, too */
    uint32_t count;
    uint32_t guests;    /* parts that their owners count in their own metrics */
    const pf_id *epoch; /* must still be valid; NULL in recovery, which publishes for a dead writer */
    bool settled;       /* the preconditions of st_log_append_settled hold */
    uint64_t row_block; /* a spare block of row ids, or 0 */
    pf_deadline deadline;
    /* With `settled`, for a writer that is likely to write again: its base. Once the record is written, the base is
     * closed and set to NULL, and its readers are prepared for the next write while the disk works. May be NULL. */
    st_snapshot **base;
    /* Results: */
    st_append_outcome outcome; /* ST_APPEND_NOT until the append was tried */
    uint64_t generation;       /* the number that the append was for */
    bool tried;                /* the append was attempted */
    bool needs_block;          /* with SLUICE_OK: not appended; unlock, take a row block and retry */
    bool object_missing;       /* with CORRUPT: a file that a part references no longer exists */
    uint32_t missing;          /* the index of that part */
} co_append;

/* The caller holds the publish lock, has refreshed and settled the log, and has arbitrated every part. */
sluice_status co_append_deltas(co_append *append, sluice_error *err);

/* Refreshes the log, repairs it if it is suspect, and makes its tail durable. The caller holds the publish lock. */
sluice_status co_make_reliable(st_graph *graph, st_log *log, sluice_error *err);
/* After co_make_reliable: upgrades the graph and this log, if it has an earlier format (store/graph/upgrade.h). An append,
 * a rotation and a drop do it first. A repair does not, since it adds no state. */
sluice_status co_upgrade_log(st_graph *graph, st_log *log, sluice_error *err);
/* After co_make_reliable: continues the log in a new segment. */
sluice_status co_rotate_log(st_graph *graph, st_log *log, sluice_error *err);
/* st_log_drop, under the same conditions. */
sluice_status co_drop_segments(st_graph *graph, st_log *log, uint64_t horizon, const uint64_t *spared, size_t count,
                               sluice_error *err);

#endif
