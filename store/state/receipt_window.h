/*
 * Finds the receipts that have left the newest receipt table, which on a busy branch spans about a second. They are sought
 * in the tables of earlier segments and, where gc has removed these, in the lineage. Two kinds are sought there:
 *
 *   - A generated id is found for an hour, which is the *window*. Its time says how far back its commit can be, so a
 *     fresh one needs no search.
 *   - A *lasting* id is found there for as long as it is unrecorded (store/state/ledger.h). An id is lasting if it has no
 *     time that bounds that search: either a caller has chosen it, or it is dated after its own commit, because a clock
 *     that runs ahead has generated it.
 */
#ifndef STORE_STATE_RECEIPT_WINDOW_H
#define STORE_STATE_RECEIPT_WINDOW_H

#include "store/state/manifest.h"

#define ST_RECEIPT_WINDOW_US INT64_C(3600000000)

st_receipt st_receipt_of(const st_generation *generation, uint32_t index);
/* Iterates over a generation's operation ids without decoding its manifest. Begin with *offset 0. */
bool st_manifest_next_operation(const st_record *record, size_t *offset, pf_id *ret_operation);

/* Can a closed segment have this id as a lasting one? `ahead_us` is that of st_unrecorded. */
bool st_may_be_lasting(const pf_id *operation, int64_t ahead_us);

/* A walk may report a receipt more than once. */
typedef sluice_status st_receipt_fn(void *context, const st_receipt *receipt, sluice_error *err);
/* Reports the receipt of a generated id, if a closed segment has it. */
sluice_status st_receipt_window_find(st_log *log, const pf_id *operation, st_receipt_fn *each, void *context,
                                     sluice_error *err);
/* Reports the receipts of the unrecorded ids in closed segments, or with `operation` only that one. */
sluice_status st_unrecorded_walk(st_log *log, const st_unrecorded *unrecorded, const pf_id *operation,
                                 st_receipt_fn *each, void *context, sluice_error *err);

/* Completes what an opening record of format 4 or earlier says. All ids that its release would find count as unrecorded. */
sluice_status st_unrecorded_inherit(st_unrecorded *unrecorded, st_log *log, const st_receipt_table *table,
                                    sluice_error *err);
/* Removes the generations that the ledger of `view` has from what the active opening record says. */
sluice_status st_unrecorded_subtract(st_unrecorded *unrecorded, const st_log *log, const st_view *view,
                                     sluice_error *err);
/* Computes the value for the next opening record, and trims its table, which has the receipts up to `head`. */
sluice_status st_unrecorded_advance(st_unrecorded *unrecorded, const st_log *log, const st_view *head,
                                    st_receipt_table *table, sluice_error *err);

#endif
