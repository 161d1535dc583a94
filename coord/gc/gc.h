/*
 * Garbage collection.
 */
#ifndef COORD_GC_GC_H
#define COORD_GC_GC_H

#include "coord/write.h"
#include "platform/number_map.h"

/* Removes what dead attempts left behind, deleted branches, trash litter; counts what it freed. Of history it lets go
 * of nothing. */
typedef struct co_gc_report {
    uint64_t files, bytes, attempts;
    uint64_t generations; /* let go of by this run */
    uint64_t segments;    /* of logs */
    uint64_t damaged;     /* segments that stay, since they cannot be read */
    uint64_t in_use;      /* removed files that keep their space and content, since another process has them mapped */
    /* In a versioned bucket: old versions that were deleted, those that stay, and whether any may stay uncounted. */
    uint64_t versions, versions_kept;
    bool versions_unlisted;
    int64_t next_expiry_us; /* of a backup's oldest kept state, by the wall clock; 0: none */
} co_gc_report;
sluice_status co_gc(st_graph *graph, bool dry_run, co_gc_report *ret_report, sluice_error *err);
/* The same with limits of retention (coord/control/retention.h). */
typedef struct co_gc_options {
    bool dry_run;
    uint64_t keep;       /* the newest generations of each branch that stay; 0: not given */
    bool skips_rewrites; /* that number does not include the commits of optimize */
    bool age_given;      /* what stood within this time stays */
    int64_t age_us;
    const pf_number_map
        *expiring;         /* NULL, or the only incarnations to which those limits apply; the others stay whole */
    bool drop_metadata;    /* of expired commits that nothing needs (gc_metadata.c) */
    bool files_only;       /* expire no history, so that no log is written to */
    bool keeps_merged;     /* the deleted branches that main has merged stay, since `log --all` lists their commits */
    uint64_t keep_seconds; /* for which a backup keeps earlier states (coord/control/past.h) */
    /* Each file that goes, or in a dry run would; NULL allowed. */
    sluice_status (*each)(void *context, const char *path, uint64_t bytes, sluice_error *err);
    void *context;
    /* On an object store: the keys of unneeded table files are appended here, each with its terminating zero. Neither
     * they nor images and old versions are deleted. NULL allowed. */
    pf_buffer *deferred;
} co_gc_options;
sluice_status co_gc_with(st_graph *graph, const co_gc_options *options, co_gc_report *ret_report, sluice_error *err);

#endif
