/*
 * The schema that an export carries, in the form that `import` accepts.
 */
#ifndef OPS_OUTPUT_EXPORT_SCHEMA_H
#define OPS_OUTPUT_EXPORT_SCHEMA_H

#include "ops/operation.h"

/* Appends the schema of call->snapshot. A merge of release 0.2.0 could give a property a default that fails its checks.
 * No write can use such a default, and no new schema may have one, so it is omitted with a warning. */
sluice_status op_export_schema_text(op_call *call, pf_buffer *text, sluice_error *err);

#endif
