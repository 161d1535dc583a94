/*
 * Runs a row of the table of writers (writers.py) in this process. A row is a command line, or has the name of a
 * public C function in the place of the command.
 */
#ifndef TESTS_MATRIX_CALLS_H
#define TESTS_MATRIX_CALLS_H

#include "ops/op.h"

/* `words` end with NULL. `operation` (NULL allowed) stands for --op-id, where the row takes one. */
sluice_status matrix_call(sluice_graph *graph, const char *const *words, const char *operation,
                          sluice_receipt *ret_receipt, sluice_error *err);

#endif
