/*
 * Maintenance of tables: optimize (small fragments and those with many deleted rows become big ones) and index (the
 * adjacency of edge tables; key runs that are lost). Both are jobs on a pool or cluster, like a load, and publish one
 * substitution per table, all in one commit, beside readers and writers (adapters/maintain/maintain_job.h).
 */
#ifndef ADAPTERS_MAINTAIN_MAINTAIN_H
#define ADAPTERS_MAINTAIN_MAINTAIN_H

#include "coord/pool/cluster.h"
#include "coord/write.h"

typedef enum co_maintain_kind { CO_OPTIMIZE, CO_INDEX } co_maintain_kind;

#define CO_FRAGMENT_BYTES (UINT64_C(64) << 20) /* of a fragment that optimize makes, about */

typedef struct co_maintain_options {
    co_maintain_kind kind;
    const char *graph_path;
    const char *branch;       /* NULL: main */
    const char *const *types; /* none: all */
    uint32_t type_count;
    st_compression compression; /* optimize: converts the types, EAGER to the default; UNSET keeps their settings */
    bool keeps_compression;     /* optimize, with UNSET: converts nothing */
    bool purge;                 /* optimize: rewrites every fragment that stores more than live values (purge.h) */
    uint64_t fragment_bytes;    /* 0: CO_FRAGMENT_BYTES */
    /* optimize: types of which none of those that are given (not 0) is reached are passed by */
    uint64_t if_fragments; /* that are small */
    uint64_t if_edits;     /* behind the folded list */
    uint64_t if_dead;      /* bytes of deleted rows and replaced columns, about */
    /* optimize: fails with QUOTA if the graph would then use more disk, unless it reclaims space; 0: no limit */
    uint64_t disk_limit;
    unsigned workers;         /* 0: SLUICE_WORKERS, else the machine's processors */
    uint64_t memory;          /* bytes of anonymous memory of all processes; 0: half of what there is */
    unsigned stopped_seconds; /* coord/pool/pool.h */
    pf_id operation;          /* nil: none given */
    pf_id if_head;
    const char *message;
    void *progress_context;
    void (*progress)(void *context, const wk_progress *progress, int64_t elapsed_ms);
    bool (*cancelled)(void *context); /* co_maintain_inline only; gets progress_context; may be NULL */
    /* co_maintain_inline only; may be NULL. Its workers run all tasks, and `memory` is then that of each task. */
    const co_scheduler *scheduler;
} co_maintain_options;

typedef struct co_maintain_size { /* of a table */
    uint64_t fragments, bytes;
    uint64_t indexed; /* fragments that adjacency covers */
} co_maintain_size;

typedef struct co_maintain_result {
    co_receipt receipt;
    double seconds;
    uint64_t memory_peak; /* bytes of anonymous memory that all processes together were seen to have */
    uint32_t table_count;
    struct co_maintain_table {
        uint64_t table;
        co_maintain_size before, after; /* just before the commit and just after it */
    } *tables;                          /* every type of the command, in its order */
} co_maintain_result;
void co_maintain_result_free(co_maintain_result *result); /* its insides; safe on a zeroed one */

/* Runs the job in an embedded pool of workers. Nothing to do: no commit, and success. LIVE_WRITER_CONTENTION when
 * another optimize or index of one of the tables does not end in time; WRITE_CONFLICT when all that it was to replace
 * was taken away meanwhile (overwrite, revert). */
sluice_status co_maintain(const co_maintain_options *options, co_maintain_result *ret_result, sluice_error *err);
/* The same on an open graph, led by this process. */
sluice_status co_maintain_inline(st_graph *graph, const co_maintain_options *options, co_maintain_result *ret_result,
                                 sluice_error *err);
co_serve_fn co_maintain_serve;

/* What makes two requests the same: kind, types in their order, how it is written. */
sluice_status co_maintain_digest(const co_maintain_options *options, pf_sha256 *ret_digest, sluice_error *err);
/* Replaces result->tables, with both sizes from the branch's head. The caller frees it, also on failure. */
sluice_status co_maintain_measure(st_graph *graph, const co_maintain_options *options, co_maintain_result *result,
                                  sluice_error *err);

#endif
