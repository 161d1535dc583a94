/*
 * Recognizes the operation ids whose receipts have left the control state, so that a late retry of an operation on a
 * branch or checkpoint is refused instead of applied again.
 *
 * An id has *expired* if it has a time, and that is before the oldest receipt of a full state. Any other id is sought by
 * a hash of the id and the name. The log of control/ has every receipt since its last restart, in the generations at
 * multiples of ST_CONTROL_RECEIPTS_MAX. The opening record of that restart has the hashes of the earlier ones. So only gc
 * writes the list of hashes, and an operation writes no more than its receipt.
 *
 * Invariants:
 *   1. Each id that has had a receipt is in the state, has expired, or has its hash in one of those records.
 *   2. A handle reads each of those records once, until the log is restarted or rewound.
 *
 * Crash rule: the hashes are in the record that drops the receipts, so both become durable together.
 */
#ifndef STORE_GRAPH_USED_IDS_H
#define STORE_GRAPH_USED_IDS_H

#include "store/graph/graph.h"

#define ST_USED_ID_BYTES 8u

/* May this operation on the name `ref` have had a receipt? For an id that has none in the state that the handle has just
 * read. Damage to an old record is an error only for a chosen id. */
sluice_status st_control_may_have_used(st_graph *graph, const pf_id *operation, const pf_sha256 *ref, bool *ret_used,
                                       sluice_error *err);
/* Appends the hashes that a restart must carry. Under control's publish lock, with the current state read. */
sluice_status st_used_ids_to_carry(st_graph *graph, pf_buffer *hashes, sluice_error *err);

#endif
