/*
 * Writes a graph's directory as a tar archive, whose only top-level entry is the directory `graph`.
 */
#ifndef OPS_OUTPUT_TAR_H
#define OPS_OUTPUT_TAR_H

#include "ops/operation.h"

/* To call->out. Nothing may change the directory meanwhile. */
sluice_status op_write_tar(op_call *call, const char *directory, sluice_error *err);

#endif
