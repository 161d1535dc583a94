/*
 * Rows as Arrow IPC: collected into batches of bounded size and written as a stream or a file.
 *
 * Fields have the names, types and nullability of the columns; ends with several key members are structs; row ids are
 * uint64. Ids of the store (property ids) stay inside: they mean nothing outside of their graph.
 */
#ifndef OPS_OUTPUT_ARROW_H
#define OPS_OUTPUT_ARROW_H

#include "platform/files/user_file.h"
#include "store/arrow/column.h"

typedef struct op_arrow op_arrow;

/* Writes the schema. With `row_id`, _row_id is the first column. `local`: see st_ipc_options. */
sluice_status op_arrow_begin(pf_output *out, bool file, const st_column_spec *const *specs, uint32_t count, bool row_id,
                             const bool *local, op_arrow **ret_arrow, sluice_error *err);
/* Rows [first, first + count) of `columns`; row_ids are those of these rows. */
sluice_status op_arrow_add(op_arrow *arrow, const st_column *const *columns, uint64_t first, uint64_t count,
                           const uint64_t *row_ids, sluice_error *err);
/* Writes what is left, and the end. */
sluice_status op_arrow_end(op_arrow *arrow, sluice_error *err);
void op_arrow_free(op_arrow *arrow); /* NULL allowed */

#endif
