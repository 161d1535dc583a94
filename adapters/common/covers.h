/*
 * Building adjacency as tasks of a job. A cover is some fragments of an edge table, and has two files, one for each
 * direction: file 2i is `out` of cover i, and file 2i + 1 is `in`.
 *
 * If a job has far fewer files than workers, a first phase sorts and packs each file in pieces, by ranges of the near
 * hash, and the second only joins them. The leader notes the number of pieces in the spool for the tasks.
 *
 * A job may have an earlier phase that the files need and the pieces do not, as optimize writes the fragments. Its tasks
 * then follow the pieces in the first phase, and a file has a piece as soon as there are fewer files than workers.
 *
 * Invariant: a file has the same bytes for any number of pieces.
 *
 * Crash rule: pieces are only a cache. The task that joins them removes them, and one that misses a piece builds its file
 * alone. Files are synced by their tasks, and their directory by the caller.
 */
#ifndef ADAPTERS_COMMON_COVERS_H
#define ADAPTERS_COMMON_COVERS_H

#include "coord/pool/job.h"
#include "worker/maintain/neighbourhood.h"

/* The two phases of a job. They have the same input and scope; `pieces` streams. */
typedef struct ad_covering {
    const co_task_phase *pieces, *files;
    /* Any process: sets table, fragments and count, and the prefix, number and tries of the file's name. The caller frees
     * the array `fragments`, also on failure. */
    sluice_status (*describe)(void *context, uint32_t file, wk_neighbourhood *work, sluice_error *err);
    const co_task_phase *earlier; /* with the same input; NULL: none */
} ad_covering;

typedef struct ad_cover_sizes {
    uint32_t count, earlier_tasks;
    uint64_t edges, largest; /* of all covers, and of one */
} ad_cover_sizes;

static inline void ad_cover_sizes_add(ad_cover_sizes *sizes, uint64_t edges)
{
    sizes->count++;
    sizes->edges += edges;
    sizes->largest = edges > sizes->largest ? edges : sizes->largest;
}

/* The leader: runs the earlier tasks, and builds all files. */
sluice_status ad_covers_run(const co_runner *runner, const ad_covering *covering, ad_cover_sizes sizes,
                            sluice_error *err);
/* The tasks of the two phases. */
sluice_status ad_cover_piece(const co_runner *runner, const ad_covering *covering, co_task *task, sluice_error *err);
sluice_status ad_cover_file(const co_runner *runner, const ad_covering *covering, co_task *task, sluice_error *err);

/* Any process, afterwards: the files of a cover, with ordinal 0. It opens neither. */
sluice_status ad_cover_result(const co_runner *runner, const ad_covering *covering, uint32_t cover, wk_cover *ret_cover,
                              sluice_error *err);

#endif
