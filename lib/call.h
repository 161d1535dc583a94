/*
 * Running operations on the library's handles. The typed functions fill a request and read the receipt or documents.
 */
#ifndef LIB_CALL_H
#define LIB_CALL_H

#include "lib/handle.h"
#include "ops/document.h"
#include "ops/table.h"

/* Enters the graph's guard, exclusively for a write, and runs the call. `graph` NULL: by call->path, if any. */
sluice_status lib_run(sluice_graph *graph, op_call *call, sluice_error *err);
/* The same with the program's inputs. Their streams are spooled, but not released. */
sluice_status lib_run_with(sluice_graph *graph, op_call *call, const sluice_input *inputs, size_t count,
                           sluice_error *err);
void lib_release_inputs(const sluice_input *inputs, size_t count);

/* sluice_call on a call that may have its operation and some fields already. Frees the call's request. */
sluice_status lib_call(sluice_graph *graph, op_call *call, const char *operation, const char *request,
                       const sluice_call_options *options, char **ret_result, size_t *ret_length, sluice_error *err);
/* Ends a call that failed before lib_call: releases its streams, and returns `status`. */
sluice_status lib_call_refused(sluice_status status, const sluice_call_options *options, char **ret_result);

/* Runs a call and passes each document to `each`, until that returns false. */
typedef bool lib_each_fn(void *context, const st_node *document);
sluice_status lib_each(sluice_graph *graph, op_call *call, lib_each_fn *each, void *context, sluice_error *err);
void lib_copy_id(const st_node *id, char ret_id[SLUICE_ID_TEXT]); /* NULL or null: empty */

/* Checks the handle, zeroes *ret_receipt and copies the options into the call. Both may be NULL. */
sluice_status lib_begin_write(sluice_graph *graph, const sluice_write_options *options, op_call *call,
                              sluice_receipt *ret_receipt, sluice_error *err);
void lib_fill_receipt(const op_call *call, sluice_receipt *ret_receipt); /* NULL allowed */

#endif
