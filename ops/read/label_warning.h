/*
 * The warnings for readers of a type: that the label with its name has other rows, or that its columns omit values.
 */
#ifndef OPS_READ_LABEL_WARNING_H
#define OPS_READ_LABEL_WARNING_H

#include "ops/operation.h"
#include "store/labels/source.h"

sluice_status op_warn_of_source(op_call *call, st_source *source, sluice_error *err);
/* Reports that the user's name was taken for a label (st_use_name), if so. The note has the label's spelling as "label". */
void op_note_label(op_call *call, const char *name, const st_source *source);
/* An export has the stored columns, so that importing it changes no value. */
sluice_status op_warn_of_export(op_call *call, const st_type_def *type, sluice_error *err);

#endif
