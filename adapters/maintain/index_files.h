/*
 * Building the index files (store/index/files.h) that a snapshot lacks: one task for each file.
 *
 * It is not a write: it takes no gate and makes no commit. A task that runs again, or in two jobs at
 * once, writes the same bytes. The caller's snapshot keeps the fragments from gc until all tasks have ended.
 *
 * Only on a cluster does it have an attempt, through which the tasks travel (index_cluster.c).
 */
#ifndef ADAPTERS_MAINTAIN_INDEX_FILES_H
#define ADAPTERS_MAINTAIN_INDEX_FILES_H

#include "coord/pool/cluster.h"
#include "coord/pool/fork.h"

typedef struct co_index_options {
    const char *graph_path;   /* opened for writing if the snapshot's handle only reads */
    co_caller caller;         /* what the front end allows */
    const char *const *types; /* none: all */
    uint32_t type_count;
    int64_t since_us; /* only for the fragments of attempts that began at this time or later; 0: all */
    bool only_merged; /* only for fragments that compaction has merged, and for indexes that have files already */
    bool repairs;     /* also reads the existing files, and replaces those that are damaged */
    st_watch watch;   /* for cancellation */
} co_index_options;

/* *ret_built counts the files, unless it fails; those that were complete by then stay. */
sluice_status co_index_build(st_graph *graph, st_snapshot *snapshot, const co_index_options *options,
                             uint64_t *ret_built, sluice_error *err);
/* The same on the scheduler's workers, for the head of `branch`. `graph` can write, and the caller has pinned the branch. */
sluice_status co_index_build_on(const co_scheduler *scheduler, st_graph *graph, const char *branch,
                                const co_index_options *options, uint64_t *ret_built, sluice_error *err);
co_serve_fn co_index_serve;

#endif
