/*
 * DuckDB, loaded on demand for SQL and Parquet. This declares the part of its C interface that Sluice calls, so that
 * building needs neither its headers nor its library. All of its handles are opaque pointers.
 *
 * A database has threads only between pf_duck_parallelize and pf_duck_disconnect; otherwise its process may fork.
 * No database downloads an extension.
 */
#ifndef PLATFORM_DUCKDB_H
#define PLATFORM_DUCKDB_H

#include "platform/buffer.h"
#include <sluice/arrow.h>

typedef struct duck_result {
    uint64_t counts[3];
    void *pointers[3];
} duck_result;

/* clang-format off */
typedef struct duck_date { int32_t days; } duck_date;
typedef struct duck_timestamp { int64_t microseconds; } duck_timestamp;
typedef struct duck_hugeint { uint64_t lower; int64_t upper; } duck_hugeint;
typedef struct duck_decimal { uint8_t width, scale; duck_hugeint value; } duck_decimal;

/* X(result, name, parameters). An int result is 0 on success, unless it is one of DuckDB's enumerations. */
#define DUCK_FUNCTIONS(X) \
    X(int, create_config, (void **)) \
    X(int, set_config, (void *, const char *, const char *)) \
    X(void, destroy_config, (void **)) \
    X(int, open_ext, (const char *, void **, void *, char **)) \
    X(void, close, (void **)) \
    X(int, connect, (void *, void **)) \
    X(void, disconnect, (void **)) \
    X(void, interrupt, (void *)) \
    X(void *, create_task_state, (void *)) \
    X(void, execute_tasks_state, (void *)) \
    X(void, finish_execution, (void *)) \
    X(void, destroy_task_state, (void *)) \
    X(void, free, (const void *)) \
    X(int, query, (void *, const char *, duck_result *)) \
    X(int, prepare, (void *, const char *, void **)) \
    X(const char *, prepare_error, (void *)) \
    X(int, prepared_statement_type, (void *)) \
    X(void, destroy_prepare, (void **)) \
    X(uint64_t, nparams, (void *)) \
    X(int, bind_parameter_index, (void *, uint64_t *, const char *)) \
    X(int, bind_value, (void *, uint64_t, void *)) \
    X(void *, create_null_value, (void)) \
    X(void *, create_bool, (bool)) \
    X(void *, create_int32, (int32_t)) \
    X(void *, create_int64, (int64_t)) \
    X(void *, create_uint64, (uint64_t)) \
    X(void *, create_double, (double)) \
    X(void *, create_date, (duck_date)) \
    X(void *, create_timestamp_tz, (duck_timestamp)) \
    X(void *, create_decimal, (duck_decimal)) \
    X(void *, create_blob, (const void *, uint64_t)) \
    X(void *, create_varchar_length, (const char *, uint64_t)) \
    X(void *, create_list_value, (void *, void **, uint64_t)) \
    X(void *, create_array_value, (void *, void **, uint64_t)) \
    X(int, execute_prepared_streaming, (void *, duck_result *)) \
    X(const char *, result_error, (duck_result *)) \
    X(void, destroy_result, (duck_result *)) \
    X(uint64_t, column_count, (duck_result *)) \
    X(const char *, column_name, (duck_result *, uint64_t)) \
    X(void *, column_logical_type, (duck_result *, uint64_t)) \
    X(void *, fetch_chunk, (duck_result)) \
    X(void, destroy_data_chunk, (void **)) \
    X(void *, result_get_arrow_options, (duck_result *)) \
    X(void, destroy_arrow_options, (void **)) \
    X(void *, to_arrow_schema, (void *, void **, const char **, uint64_t, struct ArrowSchema *)) \
    X(void *, data_chunk_to_arrow, (void *, void *, struct ArrowArray *)) \
    X(const char *, error_data_message, (void *)) \
    X(void, destroy_error_data, (void **)) \
    X(uint64_t, vector_size, (void)) \
    X(uint64_t, data_chunk_get_size, (void *)) \
    X(void, data_chunk_set_size, (void *, uint64_t)) \
    X(void *, data_chunk_get_vector, (void *, uint64_t)) \
    X(void *, vector_get_data, (void *)) \
    X(uint64_t *, vector_get_validity, (void *)) \
    X(void, vector_ensure_validity_writable, (void *)) \
    X(void, unsafe_vector_assign_string_element_len, (void *, uint64_t, const char *, uint64_t)) \
    X(void *, list_vector_get_child, (void *)) \
    X(int, list_vector_reserve, (void *, uint64_t)) \
    X(int, list_vector_set_size, (void *, uint64_t)) \
    X(void *, array_vector_get_child, (void *)) \
    X(void *, struct_vector_get_child, (void *, uint64_t)) \
    X(void *, create_logical_type, (int)) \
    X(void *, create_decimal_type, (uint8_t, uint8_t)) \
    X(void *, create_list_type, (void *)) \
    X(void *, create_array_type, (void *, uint64_t)) \
    X(void *, create_struct_type, (void **, const char **, uint64_t)) \
    X(void, logical_type_set_alias, (void *, const char *)) \
    X(char *, logical_type_get_alias, (void *)) \
    X(int, get_type_id, (void *)) \
    X(uint8_t, decimal_width, (void *)) \
    X(uint8_t, decimal_scale, (void *)) \
    X(void *, list_type_child_type, (void *)) \
    X(void *, array_type_child_type, (void *)) \
    X(uint64_t, array_type_array_size, (void *)) \
    X(void, destroy_logical_type, (void **)) \
    X(bool, is_null_value, (void *)) \
    X(void *, get_value_type, (void *)) \
    X(uint64_t, get_list_size, (void *)) \
    X(void *, get_list_child, (void *, uint64_t)) \
    X(char *, get_varchar, (void *)) \
    X(void, destroy_value, (void **)) \
    X(void *, create_table_function, (void)) \
    X(void, table_function_set_name, (void *, const char *)) \
    X(void, table_function_add_parameter, (void *, void *)) \
    X(void, table_function_add_named_parameter, (void *, const char *, void *)) \
    X(void, table_function_set_extra_info, (void *, void *, void (*)(void *))) \
    X(void, table_function_set_bind, (void *, void (*)(void *))) \
    X(void, table_function_set_init, (void *, void (*)(void *))) \
    X(void, table_function_set_local_init, (void *, void (*)(void *))) \
    X(void, table_function_set_function, (void *, void (*)(void *, void *))) \
    X(void, table_function_supports_projection_pushdown, (void *, bool)) \
    X(int, register_table_function, (void *, void *)) \
    X(void, destroy_table_function, (void **)) \
    X(void, add_replacement_scan, (void *, void (*)(void *, const char *, void *), void *, void (*)(void *))) \
    X(void, replacement_scan_set_function_name, (void *, const char *)) \
    X(void, replacement_scan_add_parameter, (void *, void *)) \
    X(void, replacement_scan_set_error, (void *, const char *)) \
    X(void *, bind_get_extra_info, (void *)) \
    X(void *, bind_get_parameter, (void *, uint64_t)) \
    X(void *, bind_get_named_parameter, (void *, const char *)) \
    X(void, bind_add_result_column, (void *, const char *, void *)) \
    X(void, bind_set_bind_data, (void *, void *, void (*)(void *))) \
    X(void, bind_set_cardinality, (void *, uint64_t, bool)) \
    X(void, bind_set_error, (void *, const char *)) \
    X(void *, init_get_bind_data, (void *)) \
    X(uint64_t, init_get_column_count, (void *)) \
    X(uint64_t, init_get_column_index, (void *, uint64_t)) \
    X(void, init_set_init_data, (void *, void *, void (*)(void *))) \
    X(void, init_set_max_threads, (void *, uint64_t)) \
    X(void, init_set_error, (void *, const char *)) \
    X(void *, function_get_init_data, (void *)) \
    X(void *, function_get_local_init_data, (void *)) \
    X(void, function_set_error, (void *, const char *))

enum {
    DUCK_BOOLEAN = 1, DUCK_TINYINT, DUCK_SMALLINT, DUCK_INTEGER, DUCK_BIGINT, DUCK_UTINYINT, DUCK_USMALLINT,
    DUCK_UINTEGER, DUCK_UBIGINT, DUCK_FLOAT, DUCK_DOUBLE, DUCK_TIMESTAMP, DUCK_DATE, DUCK_HUGEINT = 16, DUCK_VARCHAR,
    DUCK_BLOB, DUCK_DECIMAL, DUCK_LIST = 24, DUCK_STRUCT, DUCK_MAP, DUCK_TIMESTAMP_TZ = 31, DUCK_ARRAY = 33, DUCK_ANY,
    DUCK_SQLNULL = 36
};
/* clang-format on */
enum { DUCK_SELECT = 1, DUCK_EXPLAIN = 4 };

#define DUCK_MEMBER(result, name, parameters) result(*name) parameters;
extern struct duck_functions {
    DUCK_FUNCTIONS(DUCK_MEMBER)
} duck; /* valid once pf_duck_load has succeeded */

/* Loads SLUICE_DUCKDB, else the copy installed with Sluice, else the system's. Any thread. */
sluice_status pf_duck_load(sluice_error *err);

typedef struct pf_duck {
    void *database, *connection;
    unsigned threads;
    struct pf_duck_helpers *helpers;
} pf_duck;
/* An empty database in memory. `spill`: a directory for what exceeds `memory`, or "". Close it also on failure. */
sluice_status pf_duck_open(unsigned threads, uint64_t memory, const char *spill, pf_duck *ret_db, sluice_error *err);
void pf_duck_close(pf_duck *db);
/* A query runs on the thread that calls DuckDB. From this call on, it also runs on the database's other `threads`, as far
 * as they can be started. Any thread may call it, any number of times. */
void pf_duck_parallelize(pf_duck *db);
/* Closes the connection, with all that its queries left in it, and ends those threads. */
void pf_duck_disconnect(pf_duck *db);
sluice_status pf_duck_connect(pf_duck *db, sluice_error *err);                       /* after pf_duck_disconnect */
sluice_status pf_duck_execute(void *connection, const char *sql, sluice_error *err); /* ignores the result */
/* Fails with one of DuckDB's messages: as `code`, unless memory or disk space ran out. */
sluice_status pf_duck_fail(const char *message, sluice_status code, sluice_error *err);
/* The same for a user's query, as USAGE. If DuckDB marks a place in the query, the text ends with an excerpt and a caret on
 * lines of their own, like the error of an openCypher statement. */
sluice_status pf_duck_fail_located(const char *message, sluice_error *err);
/* Appends an SQL literal (quote ') or identifier (quote "). */
sluice_status pf_duck_quote(pf_buffer *sql, char quote, const char *text, sluice_error *err);

/* A query's result as an Arrow stream, on a connection of its own. INPUT_SYNTAX if it cannot start. */
sluice_status pf_duck_stream(const pf_duck *db, const char *sql, struct ArrowArrayStream *ret_stream,
                             sluice_error *err);

#endif
