/*
 * The ledger remembers every lasting operation id (store/state/receipt_window.h) of a branch, for as long as the branch lives.
 * Those are the ids that a caller has chosen, and the generated ones that are dated after their commit.
 *
 * It consists of runs (store/fragment/run.h) of the table ST_LEDGER_TABLE. An operation has two entries, and the position
 * of both is the generation of its commit: one under a hash of its id, and one under a hash of its id and request. The list
 * of runs is the name of a tombstoned table entry, like the notes, so gc, backups and `verify` find the files in the state.
 *
 * An id is *unrecorded* from its commit until the ledger has it. An opening record names the first generation that may
 * have such an id (st_unrecorded). Once that id has left the receipt table, or is about to, the next write carries a fold
 * that records all ids of the closed segments.
 *
 * Invariants:
 *   1. The ledger has the lasting ids of all generations up to `through`, and `through` only grows.
 *   2. gc keeps the metadata of each generation from the first unrecorded one on, so a lookup can find those ids there.
 *   3. A new branch starts without a ledger.
 *
 * Crash rule: that of any fold. Its run is synced before a generation names it, and until then it is an orphaned file.
 */
#ifndef STORE_STATE_LEDGER_H
#define STORE_STATE_LEDGER_H

#include "store/state/apply.h"

#define ST_LEDGER_TABLE  ((UINT64_C(1) << 42) - 1)   /* after all types, and before the notes */
#define ST_LEDGER_FOLDER "tables/4398046511103/keys" /* unlike other runs, these cannot be rebuilt from rows */
#define ST_LEDGER_HINT                                                                                                 \
    "the file records used operation ids: copy it back from a backup, or write without an id or on a new branch"
#define ST_LEDGER_REPAIR_HINT                                                                                          \
    "the file in " ST_LEDGER_FOLDER " records used operation ids, and cannot be rebuilt: copy it back from a backup, " \
    "or export the rows into a new graph"

typedef struct st_ledger { /* a zeroed one is empty */
    uint64_t through;
    st_run_info *runs; /* oldest first */
    uint32_t run_count;
} st_ledger;

/* Decodes the ledger's table entry, which is NULL if the state has none. */
sluice_status st_ledger_read(const st_table_entry *entry, st_ledger *ret_ledger, sluice_error *err);
/* The same for the state after `generation`, which the ledger must not be ahead of. */
sluice_status st_ledger_read_at(const st_table_entry *entry, uint64_t generation, st_ledger *ret_ledger,
                                sluice_error *err);
sluice_status st_ledger_encode(const st_ledger *ledger, pf_buffer *buffer, sluice_error *err);
void st_ledger_free(st_ledger *ledger);

/* The hash of an operation's first entry if `request` is NULL, and otherwise of its second. */
uint64_t st_ledger_hash(const pf_id *operation, const pf_sha256 *request);
/* Finds the lowest position above `after` that the state's ledger has for a hash, or 0. The handle keeps the runs open. */
sluice_status st_ledger_find(st_graph *graph, const st_view *view, uint64_t hash, uint64_t after,
                             uint64_t *ret_generation, sluice_error *err);
/* For the builder of a generation. A fold does not apply if another one has changed the ledger since it was staged. */
sluice_status st_ledger_apply(st_entries *entries, const st_fold *fold, bool *ret_applied, sluice_error *err);

/* ---- ledger_fold.c ---- */

/* Should a write on this base carry a fold of the ledger? */
sluice_status st_ledger_is_due(st_graph *graph, st_log *log, const st_view *base, bool *ret_due, sluice_error *err);
/* Stages the run "<stem>.run" with the unrecorded ids of the closed segments. With `merge`, it may absorb older runs, if
 * the disk and the quota have room for that. */
sluice_status st_ledger_stage(st_graph *graph, st_log *log, const st_view *base, bool merge, const char *stem,
                              st_fold *ret_fold, sluice_error *err);

#endif
