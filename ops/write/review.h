/*
 * The warnings that arise in the plan of a write, such as a merge, an undo, a revert or a change of schema.
 *
 * One function raises the warnings of the last plan. In a strict call it runs on trial for each plan, and op_review_end runs it
 * for the user.
 */
#ifndef OPS_WRITE_REVIEW_H
#define OPS_WRITE_REVIEW_H

#include "adapters/common/warnings.h"
#include "adapters/load/load.h"
#include "ops/warning.h"

typedef struct op_review {
    op_call *call;
    op_raise_fn *warn;
    const void *context; /* of `warn` */
    bool has_refused;
} op_review;

ad_review op_review_hook(op_review *review); /* which borrows it */
/* Raises the warnings if the write, which ended with `status`, has succeeded or was refused. Returns `status`. */
sluice_status op_review_end(const op_review *review, sluice_status status, sluice_error *err);

/* The hook of a load, whose plans run in its leader (ops/write/load.c). op_load_options sets it. */
co_load_review op_load_review(op_call *call);

/* An op_raise_fn for a list of type ad_warnings. */
sluice_status op_raise_listed(op_call *call, const void *list, sluice_error *err);

#endif
