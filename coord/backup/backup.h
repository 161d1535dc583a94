/*
 * Backup: a consistent copy of a live graph in another folder, which is an ordinary graph; the second time into the
 * same folder only what is new.
 */
#ifndef COORD_BACKUP_BACKUP_H
#define COORD_BACKUP_BACKUP_H

#include "store/graph/cut.h"

typedef struct co_backup_report {
    bool first;                          /* there was no graph in the folder before */
    bool changed;                        /* the copy has another state than before */
    uint64_t files, bytes;               /* copied */
    uint64_t reused_files, reused_bytes; /* there already */
    uint64_t removed_files;              /* that the graph has no more */
    uint64_t all_files;                  /* that the copy has in the end, a few small ones aside; known from the first
                                          * call of progress on */
    uint32_t branches;
    uint64_t lost_files;    /* that the graph needs and has lost since an earlier backup; the copy still has them */
    uint64_t omitted_files; /* runs and adjacency that the source has lost or damaged (store/state/omitted.h) */
    char lost[160];         /* the path of the first */
} co_backup_report;
#define CO_OMITTED_WARNING /* takes the number of files */                                                             \
    "omitted %llu lost or damaged runs or adjacency files; all rows are intact. `sluice index GRAPH` rebuilds the "    \
    "files, and `sluice verify` names them in the source"

/* Called after each file, and before each that is verified; false ends the backup (CANCELLED). */
typedef bool co_backup_progress_fn(void *context, const co_backup_report *so_far);

/* Data files are copied, and later verified, in shares that worker processes can take. */
typedef struct co_backup_job co_backup_job;
typedef struct co_backup_share {
    uint32_t index, count;
    st_graph *source;                /* the worker's own handle */
    co_backup_progress_fn *progress; /* counts from 0 */
    void *context;
} co_backup_share;
/* In a worker that was forked during a co_backup_pool_fn. It can be repeated after a death. */
sluice_status co_backup_run_share(const co_backup_job *job, const co_backup_share *share, sluice_error *err);
/* Runs all shares of the job's current step, which reads `bytes`, or none if that is not worth a pool. */
typedef sluice_status co_backup_pool_fn(void *context, co_backup_job *job, uint64_t bytes,
                                        const co_backup_report *so_far, bool *ret_ran, sluice_error *err);
/* A missing copy has lost its term, so only the caller can tell whether it is still the owner. */
typedef struct co_owner_check {
    sluice_status (*run)(void *context, sluice_error *err); /* before a first backup begins and commits; may be NULL */
    void *context;
} co_owner_check;
typedef struct co_backup_hooks { /* either may be NULL */
    co_backup_progress_fn *progress;
    co_backup_pool_fn *pool; /* not used with an object store */
    void *context;
    bool compact;          /* a first copy in a directory is laid out as by st_graph_init_compact */
    uint64_t term;         /* of the caller, as the owner of the copy; 0: none (coord/backup/follower.h) */
    uint64_t min_term;     /* that the copy has had: see st_bucket_require_term */
    bool shares_term;      /* perhaps, with a follower whose uploads have no lease, so co_backup deletes no object */
    uint64_t keep_seconds; /* for which the copy keeps earlier states */
    bool drops_past;       /* if that is 0, they are deleted; else they are left as they are */
    bool restores;         /* the source may be an original, but this is a restore; a copy as the source implies it */
    bool fetches;          /* the caller is the standby to which the destination belongs, so its fence does not apply */
    int64_t tidy_ms;       /* from a follower's change to its tidying; 0: co_tidy_interval_ms of `keep_seconds` */
    struct co_garbage *garbage; /* co_backup leaves the sweep of an object store to the caller; may be NULL */
    co_owner_check owner;
    int64_t at_us;           /* copy the state that the source, itself a backup, keeps of this time; 0: its newest */
    int64_t *complete_us;    /* with `at_us`: see co_past_rewind; may be NULL */
    const char *destination; /* set by co_follower_open: the name under which the source notes the copy */
} co_backup_hooks;

/* Copies `graph` to `destination`. The graph is open for writing, so that what is copied is acknowledged; where it
 * cannot be (a read-only mount), for reading. ALREADY_EXISTS: the folder holds something else, another graph, an
 * original, or a copy that was written to since; WRITER_BUSY: somebody writes into it; CORRUPT, SUSPECT: the graph, of which then nothing
 * counts as copied. After any error the folder is what it was before for every reader. */
sluice_status co_backup(st_graph *graph, const char *graph_path, const char *destination, co_backup_hooks hooks,
                        co_backup_report *ret_report, sluice_error *err);
/* The same in one process, on an open volume, which is taken over; what nothing needs any more stays there. */
sluice_status co_backup_on(st_graph *graph, pf_volume *destination, co_backup_progress_fn *progress, void *context,
                           co_backup_report *ret_report, sluice_error *err);

/* Takes a backup's cut, and calls `use` while nothing that the cut names can be collected. */
typedef sluice_status co_cut_fn(void *context, const st_cut *cut, sluice_error *err);
sluice_status co_backup_with_cut(st_graph *graph, co_cut_fn *use, void *context, sluice_error *err);

#endif
