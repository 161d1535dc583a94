/*
 * Parquet columns whose names differ only by case. DuckDB would rename them, so it writes them under placeholders, and
 * the footer gets the real names while the file is copied. No offset in a Parquet file points into its footer.
 */
#ifndef OPS_SQL_PARQUET_NAMES_H
#define OPS_SQL_PARQUET_NAMES_H

#include "platform/files/user_file.h"
#include "platform/ids.h"
#include "store/schema/schema.h"

typedef struct sql_parquet_names { /* zeroed: there are no placeholders */
    st_column_spec *specs;
    uint32_t count;
    char marker[PF_ID_TEXT]; /* random, so that no statistic in the footer contains it */
} sql_parquet_names;

/* Appends the select list for all columns of scan(TYPE). Free `ret_names` also on failure. */
sluice_status sql_parquet_select(const st_schema *schema, const st_type_def *type, pf_buffer *sql,
                                 sql_parquet_names *ret_names, sluice_error *err);
void sql_parquet_names_free(sql_parquet_names *names);
/* Copies the file that DuckDB wrote. `names` may be NULL. */
sluice_status sql_parquet_copy(pf_scratch *file, const sql_parquet_names *names, pf_output *out, sluice_error *err);

#endif
