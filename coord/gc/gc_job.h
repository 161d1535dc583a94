/*
 * The inside of collection.
 *
 *   gc.c          one run: claim, recovery, trash, passes over staged objects and attempts
 *   gc_branch.c   folders of branches that nothing leads to
 *   gc_bucket.c   one run on an object store
 *   gc_deleted.c  deleted branches that the retention still covers
 *   gc_dropped.c  old records of control/, and the files of dropped segments
 *   gc_forget.c   the decision which deleted branches leave all histories
 *   gc_history.c  letting go of generations (the boundary), and of log segments that nothing kept points into
 *   gc_indexes.c  index files
 *   gc_metadata.c the decision which commits lose their metadata
 *   gc_past.c     the earlier states of a backup
 *   gc_schemas.c  files of open schemas
 *   gc_tables.c   directories of tables that no schema has
 *   retention.c   the decision what is kept
 */
#ifndef COORD_GC_GC_JOB_H
#define COORD_GC_GC_JOB_H

#include "coord/control/retention.h"
#include "coord/files/objects.h"
#include "coord/gc/gc.h"
#include "coord/recovery/recovery.h"
#include "locks/claim.h"
#include "platform/array.h"
#include "store/state/ancestry.h"

#define GC_TRASH "trash"

typedef struct gc_dead { /* an attempt that is over */
    pf_id id;
    pf_file *lock; /* NULL: the folder has none */
    bool named;    /* by an intent */
} gc_dead;

typedef struct gc_log { /* a log that was gone through, up to this generation */
    uint64_t incarnation, end;
    uint64_t recorded; /* gc_job.records says nothing of later generations */
} gc_log;

typedef struct gc_job {
    st_graph *graph;
    pf_volume *volume;
    lk_lockfile *graph_locks;
    lk_claim *claim; /* of retention */
    pf_deadline deadline;
    const co_gc_options *options;
    st_control control; /* with the boundaries of this run: published, or in a dry run as they would be */
    co_objects objects;
    co_records records; /* that what is kept points to */
    pf_id *folders;     /* attempts with a folder, when they were listed */
    uint32_t folder_count, folder_room;
    gc_dead *dead; /* those whose lock we hold, or that have none */
    uint32_t dead_count;
    bool more; /* attempts were left for another pass */
    gc_log *logs;
    uint32_t log_count, log_room;
    pf_number_map log_positions; /* by incarnation */
    PF_ARRAY(gc_log) past_logs;  /* of the branches that only earlier states have */
    pf_number_map past_positions;
    pf_number_map removed_branches; /* those that a dry run would have removed */
    PF_ARRAY(pf_file *) holds;      /* the pins of gc_hold_deleted */
    pf_number_map restorable;       /* the branches that those pins hold */
    pf_number_map judged_deletions; /* the branches that it has examined */
    co_gc_report report;
} gc_job;

/* A file that goes: counted, told, and but for a dry run removed, while the claim is still ours. */
sluice_status gc_delete(gc_job *gc, const char *path, sluice_error *err);
/* Deletes the files that NTFS could not delete when they were removed, and sets report.in_use. */
sluice_status gc_discarded(gc_job *gc, sluice_error *err);

/* gc_branch.c: moves branches/<incarnation> of every branch that is no root (coord/files/roots.h) to trash/, and empties and
 * removes what lies in trash/ of such. */
sluice_status gc_branches(gc_job *gc, sluice_error *err);
/* Before that: pins the branches with unmerged work that were deleted within the age to retain. */
sluice_status gc_hold_deleted(gc_job *gc, sluice_error *err);
/* co_roots_find, with the branches that gc_hold_deleted pins, also if they were deleted during the run. */
sluice_status gc_find_roots(gc_job *gc, co_roots *ret_roots, sluice_error *err);
void gc_release_deleted(gc_job *gc);
sluice_status gc_read_main_history(st_graph *graph, st_history *ret_history, sluice_error *err);
/* For a dry run: reports the files of a branch that would be removed. */
sluice_status gc_report_branch(gc_job *gc, uint64_t incarnation, sluice_error *err);
bool gc_is_removed(const gc_job *gc, uint64_t incarnation);

/* gc_forget.c: after the boundaries of this plan have been published. *ret_changed: gc->control is out of date, or in a dry
 * run has forgotten branches, so a new plan may expire more. */
sluice_status gc_forget_branches(gc_job *gc, const co_retention *retention, bool *ret_changed, sluice_error *err);

/* gc_bucket.c: all of a run but taking the claim. */
sluice_status gc_bucket(gc_job *gc, sluice_error *err);

/* gc_indexes.c: after the unneeded ones of gc->objects have been removed. */
sluice_status gc_indexes(gc_job *gc, sluice_error *err);

/* gc_past.c: the first removes the states that are due, and finds gc->past_logs. */
sluice_status gc_expire_past(gc_job *gc, const co_roots *roots, sluice_error *err);
bool gc_is_past(const gc_job *gc, uint64_t incarnation);
sluice_status gc_mark_past(gc_job *gc, sluice_error *err);

/* gc_schemas.c: after marking. `mark_newer` marks the generations that were published since. */
sluice_status gc_schemas(gc_job *gc, sluice_status (*mark_newer)(gc_job *, sluice_error *), sluice_error *err);

/* gc_tables.c: after objects, schemas and attempts have been removed. */
sluice_status gc_tables(gc_job *gc, sluice_error *err);

/* gc_metadata.c: after unneeded segments have been replaced by their lineage. */
sluice_status gc_drop_metadata(gc_job *gc, sluice_error *err);

/* gc_dropped.c; incarnation 0 is control/. */
sluice_status gc_delete_dropped(gc_job *gc, uint64_t incarnation, sluice_error *err);
sluice_status gc_control(gc_job *gc, sluice_error *err);

/* gc_history.c */

/* Decides what history is let go of and publishes that; gc->control says it from here on. */
sluice_status gc_let_go(gc_job *gc, sluice_error *err);
/* Segments of the logs gone through (gc->logs) that no record in gc->records lies in: their lineage is kept, they go.
 * Then metadata and old control records follow. */
sluice_status gc_segments(gc_job *gc, sluice_error *err);

#endif
