/*
 * Types and values between Sluice's columns and DuckDB's flat vectors. Both are little-endian.
 */
#ifndef OPS_SQL_VECTORS_H
#define OPS_SQL_VECTORS_H

#include "platform/duckdb.h"
#include "store/arrow/column.h"

void *sql_logical_type(const st_column_spec *spec);                            /* for duck.destroy_logical_type */
void sql_add_column(void *bind, const char *name, const st_column_spec *spec); /* to a table function's result */
/* Copies `count` rows from row `first`, a multiple of 8, to the start of the vector. */
sluice_status sql_write(void *vector, const st_column *column, uint64_t first, uint64_t count, sluice_error *err);

typedef struct sql_layout { /* of a result column; for a list or array, width and sign are its items' */
    st_type type;
    uint8_t width; /* bytes in the vector; 0: a string */
    bool is_signed;
    bool is_local; /* timestamps without a time zone */
    uint64_t array_length;
    const char *cast; /* not NULL: Sluice has no such type, and the query must cast the column to this one */
} sql_layout;
sql_layout sql_layout_of(void *logical_type); /* destroys its argument */
/* Makes a column of local timestamps one of their texts: as a timestamp, each would be printed with a Z. */
void sql_local_as_text(sql_layout *layout);
/* CONSTRAINT_TYPE: a value is outside the range of layout->type. */
sluice_status sql_read(void *vector, const sql_layout *layout, uint64_t count, st_column_builder *to,
                       sluice_error *err);

#endif
