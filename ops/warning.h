/*
 * Warnings as data. A warning is a note with a code (warning_codes.h). It is sent at once, and kept for the call's result.
 *
 * Under --strict, a write calls op_warnings_check before it commits. So a warning with a risk must be raised before that.
 */
#ifndef OPS_WARNING_H
#define OPS_WARNING_H

#include "ops/op.h"
#include "ops/warning_codes.h"

/* clang-format off */
#define OP_STRICT_FIELDS \
    {"strict", 0, OP_FLAG, NULL, "fail without a commit if data may be misread, united or dropped", 0}, \
    {"allow", 0, OP_LIST, "CODE", "with --strict: accept the warnings with this code (repeatable)", OP_ONE_OR_MORE}
/* clang-format on */

/* A warning with the same code and text as one that the call has kept is not sent again. */
void op_warn(op_call *call, op_warning code, const char *fmt, ...) PF_PRINTF(3, 4);
/* Its note has one more member, by which older programs recognize it. */
void op_warn_with(op_call *call, op_warning code, const char *member, const char *value, const char *text);
/* Its note has the member "input": a file or its column is not read as the user may expect. */
void op_warn_of_input(op_call *call, op_warning code, const char *path, const char *text);

/* An operation that abandons an attempt withdraws the warnings that it has raised since a mark. */
size_t op_warnings_mark(const op_call *call);
void op_warnings_withdraw(op_call *call, size_t mark);

/* Fails if the call is strict, and has kept a warning with a risk that it does not allow. */
sluice_status op_warnings_check(const op_call *call, sluice_error *err);

#endif
