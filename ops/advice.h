/*
 * The one rule for an error's "retryable" and "action" (docs/reference/errors.md). python/sluice/errors.py repeats it.
 *
 * The code decides, except where the error shows a more specific remedy. Invariant: such an exception calls a write that
 * may be committed retryable only if the unchanged request cannot commit it a second time.
 */
#ifndef OPS_ADVICE_H
#define OPS_ADVICE_H

#include "ops/operation.h"

typedef struct op_advice {
    bool retryable;
    sluice_action action;
    const char *hint; /* fixed text; NULL if the code has decided */
} op_advice;

/* `idempotent`: the caller chose the request's operation id, or the operation takes none. */
op_advice op_advise(const sluice_error *error, bool idempotent);
bool op_is_idempotent(const op_call *call);
/* op_put_error, which assumes that the request is not idempotent, for a caller that knows. */
void op_put_advised_error(st_json *json, const sluice_error *error, bool idempotent);

#endif
