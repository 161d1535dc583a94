/*
 * Rewriting the tables whose files a new schema cannot use (st_type_keeps_files): after a change of a key, of the key of
 * an edge's nodes, or of a property's type. Rows keep their row ids and commits, and the edit replaces the table's list.
 *
 * A part is some fragments of the base and the one fragment that a task makes of their live rows. Parts outlive their
 * plan: after a conflict only new fragments are rewritten, and rows that were deleted meanwhile are hidden by row id.
 * Edges that took new keys from their nodes are rewritten again if any of those nodes was updated or deleted.
 *
 * Crash rule: the files are synced, with their folders, before an edit names them. Until then they are the attempt's.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_REWRITE_H
#define ADAPTERS_SCHEMA_SCHEMA_REWRITE_H

#include "adapters/common/schema_check.h"
#include "coord/pool/fork.h"

#define SCHEMA_PART_FRAGMENTS 256u /* all may be open at once */

typedef struct schema_task { /* makes one part */
    uint64_t table;
    uint32_t count, fragments[SCHEMA_PART_FRAGMENTS]; /* their numbers in the base's list */
    st_edit *made;      /* in the leader, which adds the task's result to it with co_take_adds */
    bool moves_vectors; /* as in co_schema_spilled */
} schema_task;
/* Needs the base, spool and watch of `task`. `round` is in the file names, and differs for each list of tasks.
 * `label_changes` may be NULL. */
sluice_status schema_rewrite_part(const schema_task *part, const st_schema *newer,
                                  const st_label_changes *label_changes, uint32_t round, co_task *task,
                                  sluice_error *err);

typedef struct schema_job { /* of a write that has workers already (coord/pool/job.h); else zero */
    void *context;
    sluice_status (*run)(void *context, co_write *write, const schema_task *tasks, uint32_t count, sluice_error *err);
    /* Does the write replace all rows of the type itself? They are not rewritten then. */
    bool (*replaces)(const void *context, const st_snapshot *base, const st_type_def *type);
} schema_job;

typedef struct schema_rewrite {
    schema_job job;
    co_caller pool;
    st_watch watch;
    struct schema_part *parts; /* in the order in which they were made */
    uint32_t part_count;
} schema_rewrite;
/* Call it also when the base's schema changes, which makes the parts useless. */
void schema_rewrite_forget(schema_rewrite *rewrite);

/* Does the plan rewrite this type of its newer schema? */
bool schema_rewrites(const st_snapshot *base, const co_schema_plan *plan, const st_type_def *type);
/* Rewrites the tables, checks all that the plan demands, and adds the edits and reads to the write. The newer schema has
 * all its ids. */
sluice_status schema_rewrite_run(schema_rewrite *rewrite, co_write *write, const co_schema_plan *plan,
                                 sluice_error *err);
/* Checks the new keys and converts all values, without writing. */
sluice_status schema_rewrite_dry(st_snapshot *base, const co_schema_plan *plan, st_watch watch, sluice_error *err);

#endif
