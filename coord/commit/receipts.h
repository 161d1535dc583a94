/*
 * Stores and looks up the receipts of operations that create or delete a name, such as a branch's. A receipt lets a
 * retry with the same operation id find the first result. These receipts are in control/, so they outlive the branch.
 */
#ifndef COORD_COMMIT_RECEIPTS_H
#define COORD_COMMIT_RECEIPTS_H

#include "store/graph/graph.h"

#define CO_BRANCH_CREATE "branch-create" /* kinds of receipts in control/ */
#define CO_BRANCH_DELETE "branch-delete"

/* What control/ durably knows of an operation on a name. *ret_found false: nothing. IDEMPOTENCY_CONFLICT: the id was used for
 * another request, or is older than the receipts kept. */
sluice_status co_receipt_look_up(st_graph *graph, const pf_id *operation, bool given, const pf_sha256 *request,
                                 const char *name, bool *ret_found, st_control_receipt *ret_receipt, sluice_error *err);
/* Has it happened? Its effect is known to have, or stands now. */
sluice_status co_receipt_stands(st_graph *graph, const st_control_receipt *receipt, const char *name, bool *ret_stands,
                                sluice_error *err);
sluice_status co_receipt_put(st_graph *graph, const st_control_receipt *receipt, pf_deadline deadline,
                             sluice_error *err);

#endif
