/*
 * The operation that a `submit` asks for.
 */
#ifndef HOST_REQUEST_OPERATION_H
#define HOST_REQUEST_OPERATION_H

#include "host/base/host.h"

/* The hosted operation that the parameters of `submit` ask for, by "operation" or by `command` and "words"; or NULL. */
const op_def *host_find_operation(const char *command, const st_node *params);
bool host_words_are_good(const st_node *words);
/* The Python package generates operation ids, and decides on retries by `committed`. So it gets the outcome of
 * its attempt (ops/unchecked.h). It is recognized by the parameters that it always sets. */
bool host_wants_attempt_outcome(const st_node *params);
/* Whether the request has input files, but its "inputs" list no descriptor. */
bool host_uses_unlisted_files(const st_node *params);
/* Whether it is a write with an operation id, or a statement of a transaction, whose state always has one. */
bool host_has_callers_id(const st_node *params);

#endif
