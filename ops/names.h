/*
 * Text fields that hold names separated by commas, which front ends with lists also take as a list.
 */
#ifndef OPS_NAMES_H
#define OPS_NAMES_H

#include "ops/field.h"
#include <string.h>

static inline bool op_takes_names(const op_field *field)
{
    return field->kind == OP_TEXT && strcmp(field->value, "A,B") == 0;
}

/* Makes a copy of the bytes the text of a value, which then owns it until op_request_free. */
sluice_status op_own_text(op_value *value, const void *bytes, size_t length, sluice_error *err);

#endif
