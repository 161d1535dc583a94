/* Tells the calls of a writing operation that change nothing from the others. */
#ifndef OPS_PREVIEW_H
#define OPS_PREVIEW_H

#include "ops/op.h"

bool op_is_preview(const op_call *call); /* a dry run, or an import that only writes its plan (run.c) */

#endif
