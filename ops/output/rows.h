/*
 * Rows of a type in the formats that scan, get and export write.
 *
 *   table   for people (table.h); null stands as null, texts that could be taken for it or for nothing in quotes
 *   csv     RFC 4180 with LF ends and a heading; null is the empty field, the empty text is ""; loading it gives the
 * same rows jsonl   one object per line; null is null; numbers keep all digits
 *   arrow   an Arrow IPC stream, or file, of record batches; types and nullability are those of the schema
 *
 * Ends of edges with several key members are columns from.A, from.B in tables and CSV, arrays in JSON, structs in
 * Arrow. A type of nodes without key has _row_id as its first column. Memory is bounded in every format: Arrow keeps at
 * most one batch.
 */
#ifndef OPS_OUTPUT_ROWS_H
#define OPS_OUTPUT_ROWS_H

#include "ops/output/arrow.h"
#include "ops/output/csv.h"
#include "ops/output/table.h"
#include "ops/output/text.h"
#include "store/format/json.h"
#include "store/read/snapshot.h"

typedef enum op_format {
    OP_FORMAT_TABLE,
    OP_FORMAT_CSV,
    OP_FORMAT_JSONL,
    OP_FORMAT_ARROW,     /* stream */
    OP_FORMAT_ARROW_FILE /* with magic and footer */
} op_format;

typedef struct op_rows {
    op_format format;
    pf_output *out;
    const st_column_spec *const *specs; /* of the columns printed, in order */
    uint32_t count;
    bool row_id;
    op_table table;
    op_csv *csv;
    pf_buffer line, cell;
    pf_buffer names; /* jsonl: `"name":` of each column, one behind the other */
    size_t *name_ends;
    op_arrow *arrow;
} op_rows;

/* `specs` and `csv` must outlive the rows. Freed by op_rows_free, also when this fails. */
sluice_status op_rows_begin(op_rows *rows, op_format format, pf_output *out, const st_column_spec *const *specs,
                            uint32_t count, bool row_id, op_csv *csv, sluice_error *err);
/* One row: `columns` as in specs. */
sluice_status op_rows_add(op_rows *rows, const st_column *const *columns, uint64_t row, uint64_t row_id,
                          sluice_error *err);
/* Rows of a batch: `columns` as in specs. */
sluice_status op_rows_add_batch(op_rows *rows, const st_column *const *columns, const st_batch *batch,
                                sluice_error *err);
sluice_status op_rows_end(op_rows *rows, sluice_error *err);
void op_rows_free(op_rows *rows); /* safe on a zeroed one */

/* Does the type show _row_id? */
bool op_has_row_id(const st_type_def *type);

#endif
