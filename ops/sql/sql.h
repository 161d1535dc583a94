/*
 * What other operations use of SQL.
 */
#ifndef OPS_SQL_SQL_H
#define OPS_SQL_SQL_H

#include "ops/op.h"

#define OP_QUERY_MAX (1u << 20) /* bytes */

/* Writes a type of the call's pinned snapshot as a Parquet file. */
sluice_status op_write_parquet(op_call *call, const st_type_def *type, pf_output *out, sluice_error *err);

#endif
