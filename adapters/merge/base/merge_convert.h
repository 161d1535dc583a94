/*
 * Merging the rows of a table in which a property, but not the key, has changed its type since the merge base.
 *
 * | A side with files of the older type | What becomes of them                                                           |
 * |-------------------------------------|--------------------------------------------------------------------------------|
 * | the target                          | they are rewritten, as `schema apply` would, by the first edit of the commit   |
 * | the source or an ancestor           | they stay. A value is converted when it is read, and no fragment is adopted    |
 *
 * Invariants:
 *   1. The target and the result show only values that the merged types can read. Another side's column may have any type.
 *   2. No value is rounded. If the target has one that does not convert exactly, or a row that the source has changed does,
 *      that is a conflict. An ancestor's such value is read as it is, and so equals no converted one.
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_CONVERT_H
#define ADAPTERS_MERGE_BASE_MERGE_CONVERT_H

#include "adapters/merge/base/merge_job.h"
#include "store/schema/convert.h"

/* May a cell of the type `stored` be read as it is, for this property of the merged schema? A float32 under a float64 must be
 * converted, unless an earlier release has widened it on all sides (st_type_reads_as). Without a job, that is assumed. */
bool mrg_reads_as(const mrg_job *job, uint64_t table, const st_property *merged, st_type stored);

static inline bool mrg_reads_column(const mrg_job *job, const mrg_table *table, uint32_t column, st_type stored)
{
    return column < table->ends ||
           mrg_reads_as(job, table->type->table, &table->type->properties[column - table->ends], stored);
}

/* The cell is not null. Its value in `type` if that is exact, and else as it is stored. *ret_value is valid until the
 * converter's next use. */
sluice_status mrg_convert_cell(st_converter *converter, const st_column *column, uint64_t row, st_type type,
                               st_type *ret_type, st_datum *ret_value, sluice_error *err);
/* For a cell that is not read as it is. CONSTRAINT_TYPE if the value does not convert. */
sluice_status mrg_append_converted(st_converter *converter, st_column_builder *builder, const st_column *column,
                                   uint64_t row, sluice_error *err);
/* st_value_same, after a conversion of the second cell to the type of the first. */
sluice_status mrg_same_converted(const st_row_key *cell, const st_row_key *other, bool *ret_same, sluice_error *err);

typedef struct mrg_converted_row { /* zeroed at first */
    st_row_cursor at;              /* of one row; only the converted columns are set */
    st_column_builder **builders;
    uint32_t count;
} mrg_converted_row;
/* Points each of `values` at the cursor that has its column: `stored`, or `row` until its next use. */
sluice_status mrg_convert_row(const mrg_job *job, st_converter *converter, const mrg_table *table,
                              const st_row_cursor *stored, mrg_converted_row *row, const st_row_cursor **values,
                              sluice_error *err);
void mrg_converted_row_free(mrg_converted_row *row);

#endif
