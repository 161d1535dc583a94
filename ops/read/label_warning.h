/*
 * The warnings for readers of a type: that the label with its name has other rows, or that its columns omit values.
 */
#ifndef OPS_READ_LABEL_WARNING_H
#define OPS_READ_LABEL_WARNING_H

#include "ops/operation.h"
#include "store/labels/source.h"

sluice_status op_warn_of_source(op_call *call, st_source *source, sluice_error *err);
/* An export has the stored columns, so that importing it changes no value. */
sluice_status op_warn_of_export(op_call *call, const st_type_def *type, sluice_error *err);

#endif
