/*
 * The outcome of a hosted write that failed before its operation id was looked up (docs/reference/errors.md).
 *
 * This attempt has committed nothing, but an earlier one with the same id may have. Whether to retry depends on the first fact,
 * and the caller's `committed` on the second. So an error keeps `committed` false while it travels, and has the detail
 * "looked_up": false. Only a reply to whoever chose the id turns that into null, and op_read_error turns it back.
 */
#ifndef OPS_UNCHECKED_H
#define OPS_UNCHECKED_H

#include "ops/op.h"
#include "store/format/json.h"

/* Adds the detail, unless the outcome is not false, or the request is malformed and so has never committed. */
void op_mark_unchecked(sluice_error *error);
bool op_is_unchecked(const sluice_error *error);
/* As op_put_advised_error, in a reply to the program that chose the request's operation id. */
void op_put_callers_error(st_json *json, const sluice_error *error, bool idempotent);
/* As op_send_error, likewise. */
void op_send_callers_error(op_call *call, const sluice_error *error);

#endif
