/*
 * A Parquet file's own schema, and the corrections that it makes to DuckDB's.
 *
 * DuckDB renames columns that differ only by case, reads decimals of over 38 digits as doubles, and ignores the Arrow
 * schema that writers store, which alone identifies durations, extension types and fixed-size lists. A corrected field
 * has the layout of DuckDB's array, or is unreadable, so no converted value is ever used.
 */
#ifndef WORKER_INGEST_PARQUET_SCHEMA_H
#define WORKER_INGEST_PARQUET_SCHEMA_H

#include "store/arrow/array.h"

enum {
    WK_PARQUET_WIDE = 1,
    WK_PARQUET_UUID = 2,
    WK_PARQUET_JSON = 4,
    WK_PARQUET_VARIANT = 8,
    WK_PARQUET_INT96 = 16,
    WK_PARQUET_MILLIS = 32
};

/* Selects the arguments of wk_parquet_schema_add from parquet_schema(). */
#define WK_PARQUET_NODE                                                                                                \
    "name, coalesce(num_children, 0)::BIGINT, (CASE WHEN duckdb_type = 'DOUBLE' AND type <> 'DOUBLE' THEN 1 "          \
    "WHEN duckdb_type = 'UUID' THEN 2 WHEN duckdb_type = 'JSON' THEN 4 WHEN duckdb_type = 'VARIANT' THEN 8 "           \
    "WHEN type = 'INT96' THEN 16 WHEN converted_type = 'TIMESTAMP_MILLIS' OR logical_type LIKE 'Timestamp%MilliSec%' " \
    "THEN 32 ELSE 0 END)::BIGINT"

typedef struct wk_parquet_node {
    char *name;
    uint32_t children, end;      /* end: the index after its last descendant */
    unsigned traits, all_traits; /* WK_PARQUET_*: its own; with those of its descendants */
} wk_parquet_node;

typedef struct wk_parquet_schema {
    pf_buffer nodes;       /* wk_parquet_node, in depth-first order; the first is the root */
    st_arrow_schema arrow; /* the writer's; empty if it stored none */
} wk_parquet_schema;

void wk_parquet_schema_free(wk_parquet_schema *schema);
sluice_status wk_parquet_schema_add(wk_parquet_schema *schema, const st_arrow_value *name, int64_t children,
                                    int64_t traits, sluice_error *err);
/* After the last node. INPUT_SYNTAX if they are no tree. */
sluice_status wk_parquet_schema_link(wk_parquet_schema *schema, sluice_error *err);
/* Takes the decoded value of the key ARROW:schema. */
sluice_status wk_parquet_schema_set_arrow(wk_parquet_schema *schema, const uint8_t *bytes, size_t length,
                                          sluice_error *err);
/* Appends all of the Arrow schema that wk_parquet_schema_apply uses: equal bytes mean equal corrections. */
sluice_status wk_parquet_schema_put_arrow(const wk_parquet_schema *schema, pf_buffer *bytes, sluice_error *err);
/* The column after `column`, or the first one for NULL; NULL after the last. */
const wk_parquet_node *wk_parquet_next_column(const wk_parquet_schema *schema, const wk_parquet_node *column);
/* Corrects the first children of `root`, which are the file's columns in order. */
sluice_status wk_parquet_schema_apply(const wk_parquet_schema *schema, st_arrow_field *root, sluice_error *err);

#endif
