/*
 * Warnings as data. A warning is a note with a code (warning_codes.h). It is sent at once, and kept for the call's result.
 *
 * A *doubt* is a warning with a risk. op_warnings_check alone decides whether it refuses a write, and each write calls that before
 * it commits. So a doubt must be raised before then, and must not depend on whether the call is strict. The warnings
 * of a plan are raised twice by one function: on trial before the commit (op_warnings_try), and for the user after it.
 *
 * Only a call that op_run or an upload has opened keeps warnings. Any other, such as a worker's, sends each one, and its
 * receiver passes the event to op_relay_note.
 */
#ifndef OPS_WARNING_H
#define OPS_WARNING_H

#include "ops/op.h"
#include "ops/warning_codes.h"
#include "platform/array.h"
#include "platform/number_map.h"

/* clang-format off */
#define OP_STRICT_FIELDS \
    {"strict", 0, OP_FLAG, NULL, "fail without a commit if data may be misread, united or dropped (the default)", 0}, \
    {"no-strict", 0, OP_FLAG, NULL, "only warn of that, and commit", 0}, \
    {"allow", 0, OP_LIST, "CODE", "accept the warnings with this code (repeatable)", OP_ONE_OR_MORE}
/* clang-format on */

#define OP_WARNINGS_MEMBER   "coded_warnings"
#define OP_WARNINGS_PER_CODE 100u /* in a result; further ones are only sent */

typedef struct op_warnings { /* private */
    size_t raised;           /* a warning's number is the value of this after it */
    struct {
        size_t first; /* its number, or 0. It needs no allocation, so the check never misses a code */
        uint32_t kept;
    } codes[OP_WARNING_COUNT];
    PF_ARRAY(struct op_kept_warning) kept; /* by number */
    pf_number_map sent;                    /* hashes of codes and texts */
    bool is_on_trial;
} op_warnings;

/* ---- raising ---- */

/* A warning with the same code and text as one that the call has sent is not sent again. */
void op_warn(op_call *call, op_warning code, const char *fmt, ...) PF_PRINTF(3, 4);
/* Its note has one more member, by which the Python package chooses its logger. */
void op_warn_with(op_call *call, op_warning code, const char *member, const char *value, const char *text);
/* Its note has the member "input": a file or its column is not read as the user may expect. */
void op_warn_of_input(op_call *call, op_warning code, const char *path, const char *text);
/* Passes on an event of another call. If it is a warning, this call raises it. */
void op_relay_note(op_call *call, const char *json);

/* An operation that abandons an attempt withdraws the warnings that it has raised since a mark. */
size_t op_warnings_mark(const op_call *call);
void op_warnings_withdraw(op_call *call, size_t mark);

/* ---- the strict mode ---- */

bool op_is_strict(const op_call *call);               /* it has OP_STRICT_FIELDS, and is not given --no-strict alone */
bool op_allows(const op_call *call, op_warning code); /* by --allow */
bool op_refuses(const op_call *call, op_warning code);
/* Fails if the call is strict, and has kept a warning with a risk that it does not allow: CONSTRAINT_CHECK, with
 * PF_REASON_STRICT. */
sluice_status op_warnings_check(const op_call *call, sluice_error *err);

typedef sluice_status op_raise_fn(op_call *call, const void *context, sluice_error *err);
/* op_warnings_check, as if `warn` had run. It sends no event and keeps no warning, so a forked leader may call this. */
sluice_status op_warnings_try(op_call *call, op_raise_fn *warn, const void *context, sluice_error *err);

/* ---- the life of a call ---- */

bool op_is_warning_code(const char *name); /* also a retired one */
bool op_is_doubt(const char *name);        /* is it the code of a warning with a risk? */
sluice_status op_check_allowed_codes(const op_call *call, sluice_error *err); /* USAGE for an unknown one */
/* `storage` must last until op_warnings_close. */
void op_warnings_open(op_call *call, op_warnings *storage);
void op_warnings_close(op_call *call);
/* The member OP_WARNINGS_MEMBER of the open document, after the last warning. */
void op_put_warnings(op_call *call);
void op_put_warning_items(const op_call *call, st_json *json); /* the items of that list */

#endif
