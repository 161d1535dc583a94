/*
 * Stores and looks up the receipts of operations that create or delete a name, such as a branch's. A receipt lets a
 * retry with the same operation id find the first result. These receipts are in control/, so they outlive the branch.
 */
#ifndef COORD_COMMIT_RECEIPTS_H
#define COORD_COMMIT_RECEIPTS_H

#include "store/graph/graph.h"

#define CO_BRANCH_CREATE "branch-create" /* kinds of receipts in control/ */
#define CO_BRANCH_DELETE "branch-delete"

/* Looks up the durable receipt of an operation on `name`. `given` means that the caller chose the operation id. Such an
 * id fails with IDEMPOTENCY_CONFLICT if it was used for another request, or if its receipt may have expired.
 * A missing receipt is otherwise no error: *ret_found is false. */
sluice_status co_receipt_look_up(st_graph *graph, const pf_id *operation, bool given, const pf_sha256 *request,
                                 const char *name, bool *ret_found, st_control_receipt *ret_receipt, sluice_error *err);
/* That check for an expired receipt, of an id that has none in the state that the handle has just read. `ref` is the
 * digest of the name. */
sluice_status co_receipt_check_unused(st_graph *graph, const pf_id *operation, const pf_sha256 *ref, sluice_error *err);
/* Has the operation taken effect? True if the receipt is marked as done, or if the ref shows the effect now. */
sluice_status co_receipt_stands(st_graph *graph, const st_control_receipt *receipt, const char *name, bool *ret_stands,
                                sluice_error *err);
/* Is it certain that the operation has had no effect on `name`? False also if its receipt may have expired, or if the
 * receipts cannot be read. It takes no lock, so it may follow a failure to get one. */
bool co_receipt_rules_out(st_graph *graph, const pf_id *operation, const char *name);
sluice_status co_receipt_put(st_graph *graph, const st_control_receipt *receipt, pf_deadline deadline,
                             sluice_error *err);

#endif
