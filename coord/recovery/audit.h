/*
 * The audit records what recovery did, with one row for each operation and outcome (docs/internals/protocol.md
 * "Recovery"; OW-086 in docs/internals/obligations.md).
 *
 * A row is the file audit/<operation>-<outcome>.json, which holds ids, kinds and a time as canonical JSON. Rows are
 * only informative: no outcome depends on whether one exists.
 *
 * Crash rule: a row is written under a temporary name, synced, and renamed without replacing an existing file. So it is
 * either complete or absent, and a repeated recovery keeps the first row. Recovery writes the row while it holds the
 * intent's slot lock and before it retires the intent, so a crash cannot leave a recovered intent without a row. An
 * intent whose scope header is unreadable gets no row, because its operation id is unknown.
 */
#ifndef COORD_RECOVERY_AUDIT_H
#define COORD_RECOVERY_AUDIT_H

#include "locks/oslock.h"
#include "store/graph/graph.h"

typedef enum co_outcome {
    CO_OUTCOME_COMMITTED,  /* found published, or rolled forward */
    CO_OUTCOME_DISCARDED,  /* never published, and never will be */
    CO_OUTCOME_QUARANTINED /* not understood, and moved to the quarantine */
} co_outcome;
const char *co_outcome_name(co_outcome outcome); /* static storage */

typedef struct co_audit_row {
    pf_id operation, commit;
    co_outcome outcome;
    char kind[16];
    char classification[24]; /* co_recovered.classification, from the first time that it was resolved */
    int64_t time_us;
} co_audit_row;

/* Creates the row unless it exists. Either way, the row is durable on return. */
sluice_status co_audit_write(st_graph *graph, lk_lockfile *graph_locks, const co_audit_row *row, pf_deadline deadline,
                             sluice_error *err);
sluice_status co_audit_exists(st_graph *graph, const pf_id *operation, co_outcome outcome, bool *ret_exists,
                              sluice_error *err);
/* Lists all rows by operation id, which is the order of time only for UUIDv7 ids. Unreadable rows are skipped. */
typedef sluice_status co_audit_fn(void *context, const co_audit_row *row, sluice_error *err);
sluice_status co_audit_list(st_graph *graph, co_audit_fn *each, void *context, sluice_error *err);
/* Lists the files of the rows that are older than both 30 days and `age_us`. */
typedef sluice_status co_audit_path_fn(void *context, const char *path, sluice_error *err);
sluice_status co_audit_list_expired(pf_volume *volume, int64_t age_us, co_audit_path_fn *each, void *context,
                                    sluice_error *err);

#endif
