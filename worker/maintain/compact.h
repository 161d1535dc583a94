/*
 * Compaction merges the live rows of some fragments of a table into one fragment, with all its runs. The rows are in
 * ascending order of row id, and in the type's current layout. The fragment has the columns _row_id and _commit, unless
 * the table's list can describe them: one range of ids, from one commit.
 *
 * The result is a substitution (store/state). It records which deletions it has applied, so that later ones can be
 * carried over to the new fragment.
 *
 * Memory: one batch of rows, this process's allowance for the entries of the new runs (the rest spills), and a handle
 * for each fragment that overlaps in row ids, but not their contents. Only the data to be rewritten is read.
 */
#ifndef WORKER_MAINTAIN_COMPACT_H
#define WORKER_MAINTAIN_COMPACT_H

#include "store/read/snapshot.h"
#include "worker/sink/sink.h"

typedef struct wk_compaction {
    pf_volume *volume;
    st_snapshot *base;
    const st_type_def *type;
    const uint32_t *fragments; /* numbers in the base's list, ascending */
    uint32_t count;
    char prefix[48];               /* of the files' names */
    uint64_t number;               /* the first of WK_SINK_NAMES */
    st_compression compression;    /* ST_COMPRESSION_UNSET: the table's */
    bool no_ends, no_runs;         /* as in wk_sink_setup */
    const st_key_coder *coders[2]; /* likewise */
    const wk_spool *spool;         /* where entries of the new runs go that do not fit into memory */
    void (*advance)(void *context, uint64_t rows, uint64_t bytes); /* progress; NULL allowed */
    void *advance_context;
    /* If `append` is set, the fragment is written for another schema, and the edit only adds it. */
    struct {
        const st_schema *schema;
        const st_type_def *type;
        sluice_status (*append)(void *context, const st_batch *batch, uint64_t first, uint64_t rows,
                                st_column_builder *const *builders, sluice_error *err);
        void *context;
    } conversion;
} wk_compaction;

/* Writes and syncs the files, not their folders. The substitution has no addition when no row lives. CORRUPT when row
 * ids do not ascend in a fragment or stand twice. *ret_tried: files of an earlier try are litter. */
sluice_status wk_compact(const wk_compaction *compaction, st_edit *ret_edit, bool *ret_tried, sluice_error *err);
/* One run of the fragment that wk_compact makes with `no_runs`, from the same sources and only its own columns. Requires
 * a living row and no conversion. */
sluice_status wk_compact_run(const wk_compaction *compaction, const wk_run_plan *plan, st_run_ref *ret_run,
                             sluice_error *err);
/* The columns `from` and `to` of that fragment, batch by batch. Writes nothing, and requires no conversion. */
typedef sluice_status wk_ends_fn(void *context, const st_column ends[2], sluice_error *err);
sluice_status wk_compact_ends(const wk_compaction *compaction, wk_ends_fn *each, void *context, sluice_error *err);

#endif
