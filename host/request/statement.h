/*
 * A statement in the method `submit`, for its senders: the gateways and the command.
 *
 * A request is one line of bounded length. So a large text, large parameters and a transaction's earlier statements travel
 * as inputs of the job, in one temporary file (HOST_BUNDLE of host/request/files.h).
 */
#ifndef HOST_REQUEST_STATEMENT_H
#define HOST_REQUEST_STATEMENT_H

#include "ops/op.h"

#define HOST_FIELD_MAX   ((size_t)64 << 10) /* of each of the three in a request; escaped, they still fit its line */
#define HOST_EXCERPT_MAX 2048u

typedef struct host_statement_inputs { /* zeroed: none */
    pf_scratch *file;
    pf_input_part parts[3];
    uint32_t count;
    pf_buffer excerpt, record; /* the strings that stay in the fields "query" and "transaction" */
} host_statement_inputs;

bool host_is_statement(const op_def *op);
bool host_has_query(const op_def *op); /* a statement or SQL, whose text can travel as an input */
/* The parameter "effect", which spares the supervisor parsing the text. The runner enforces it. */
const char *host_effect_of(const op_def *op);
sluice_status host_refuse_statement_size(uint64_t limit, sluice_error *err);
/* For a `submit` of `length` bytes that has passed no gateway. */
sluice_status host_check_statement_size(const st_node *params, size_t length, uint64_t limit, sluice_error *err);

/* Extends the last input if it has this name, which must be static. */
sluice_status host_statement_add(host_statement_inputs *inputs, const char *name, const void *bytes, size_t length,
                                 sluice_error *err);
/* Moves a large text to the inputs, and points *text at its excerpt. */
sluice_status host_statement_move_text(host_statement_inputs *inputs, const char **text, sluice_error *err);
/* If `json` is an object whose `member` is an array or an object, moves that to the input `name`, and leaves null. */
sluice_status host_statement_move_member(host_statement_inputs *inputs, const char *name, pf_buffer *json,
                                         const char *member, sluice_error *err);
/* Moves the large fields of a call, which then borrows from `inputs`. */
sluice_status host_statement_move_fields(host_statement_inputs *inputs, op_call *call, sluice_error *err);
void host_statement_put_inputs(st_json *json, const host_statement_inputs *inputs); /* "inputs" and "bundle", if any */
void host_statement_inputs_free(host_statement_inputs *inputs);                     /* leaves it zeroed */

#endif
