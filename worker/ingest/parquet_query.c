#include "worker/ingest/parquet_query.h"
#include "platform/duckdb.h"
#include "platform/duckdb_errors.h"
#include "platform/files/descriptor_path.h"
#include "platform/process/memory.h"
#include "store/format/utf8.h"
#include <stdio.h>

#define ROW_VALUES 3

static thread_local pf_duck database;
static thread_local unsigned users;

sluice_status wk_parquet_database_use(sluice_error *err)
{
    users++;
    if (database.connection)
        return SLUICE_OK;
    PF_TRY(pf_duck_open(1, pf_memory_part(1, 0, pf_memory_available() / 2), "", &database, err));
    /* Prefetching holds a whole row group. */
    return pf_duck_execute(database.connection, "SET GLOBAL disable_parquet_prefetching = true", err);
}

void wk_parquet_database_release(void)
{
    if (--users == 0)
        pf_duck_close(&database);
}

/* ---- errors ---- */

/* DuckDB names neither the column nor the row. */
static sluice_status refuse_millis(const wk_parquet_layout *layout, sluice_error *err)
{
    char names[256] = "";

    for (const wk_parquet_node *column = NULL; (column = wk_parquet_next_column(&layout->own, column));)
        if (column->all_traits & WK_PARQUET_MILLIS)
            (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", names[0] ? " or " : "",
                           column->name);
    (void)pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                          "column %s: a timestamp in ms, in this row or a later one, is out of range", names);
    pf_hint(err, "replace the value with null, or cast the column to int64");
    return SLUICE_CONSTRAINT_TYPE;
}

/* DuckDB's message, without its class, our query and the descriptor's name. */
static sluice_status explain(const wk_parquet_layout *layout, const sluice_error *cause, sluice_error *err)
{
    char text[sizeof cause->text];

    if (cause->code != SLUICE_INPUT_SYNTAX) {
        if (err)
            *err = *cause;
        return cause->code;
    }
    if (layout->described && pf_duck_error_is(cause->text, PF_DUCK_MILLIS_RANGE))
        return refuse_millis(layout, err);
    pf_duck_trim_error(cause->text, text, sizeof text);
    return pf_fail_private(err, cause->code, "an input is not a valid Parquet file", "not a valid Parquet file: %s",
                           text);
}

/* ---- queries ---- */

void wk_parquet_query_close(wk_parquet_query *query)
{
    st_c_input_close(query->batches);
    query->batches = NULL;
    for (uint32_t i = 0; i < query->file_count; i++) {
        pf_input_close(query->opened[i]);
        pf_scratch_close(query->copies[i]);
        query->opened[i] = NULL;
        query->copies[i] = NULL;
    }
}

static bool reopen(const char *path, pf_input **ret_input)
{
    pf_input *again = NULL;
    char name[PF_SPILL_PATH];

    /* A pool's worker has closed the descriptor that was given for a name, and may have reused its number. */
    if (!path || pf_input_is_given(path) || pf_input_open(path, ret_input, NULL) != SLUICE_OK)
        return false;
    if (pf_descriptor_path(pf_input_descriptor(*ret_input), name) && pf_input_open(name, &again, NULL) == SLUICE_OK) {
        pf_input_close(again);
        return true;
    }
    pf_input_close(*ret_input);
    *ret_input = NULL;
    return false;
}

static sluice_status copy_source(const wk_source *source, pf_scratch **ret_copy, sluice_error *err)
{
    char block[32768];
    PF_TRY(pf_scratch_open(ret_copy, err));
    for (uint64_t at = 0; at < source->size; at += sizeof block) {
        size_t length = source->size - at < sizeof block ? source->size - at : sizeof block;
        PF_TRY(wk_source_read(source, at, block, length, err));
        PF_TRY(pf_scratch_append(*ret_copy, block, length, err));
    }
    return SLUICE_OK;
}

static sluice_status find_descriptor(wk_parquet_query *query, uint32_t number, int *ret_descriptor, sluice_error *err)
{
    wk_parquet *file = query->files[number];
    pf_scratch **copy = file->source->size > WK_PARQUET_SMALL ? &file->copy : &query->copies[number];

    *ret_descriptor = file->source->descriptor;
    if (*ret_descriptor)
        return SLUICE_OK;
    if (!*copy && reopen(file->source->path, &query->opened[number])) {
        *ret_descriptor = pf_input_descriptor(query->opened[number]);
        return SLUICE_OK;
    }
    const sluice_status status = *copy ? SLUICE_OK : copy_source(file->source, copy, err);
    if (status == SLUICE_OK) {
        *ret_descriptor = pf_scratch_descriptor(*copy);
    } else {
        pf_scratch_close(*copy);
        *copy = NULL;
    }
    return status;
}

/* DuckDB gets the name of a descriptor: it would take a path for a pattern or a URL. */
static sluice_status put_files(wk_parquet_query *query, pf_buffer *sql, sluice_error *err)
{
    char path[PF_SPILL_PATH];

    for (uint32_t i = 0; i < query->file_count; i++) {
        int descriptor = -1;
        PF_TRY(find_descriptor(query, i, &descriptor, err));
        /* Not plain only for a copy, and then only by the temporary directory's name. */
        (void)pf_descriptor_path(descriptor, path);
        PF_TRY(pf_buffer_append_text(sql, i > 0 ? ", " : query->file_count > 1 ? "([" : "(", err));
        PF_TRY(pf_duck_quote(sql, '\'', path, err));
    }
    return query->file_count > 1 ? pf_buffer_append_text(sql, "]", err) : SLUICE_OK;
}

/* `sql` ends with the name of a table function. */
static sluice_status start(wk_parquet_query *query, pf_buffer *sql, const char *tail, sluice_error *err)
{
    struct ArrowArrayStream stream;
    sluice_error cause;

    PF_TRY(put_files(query, sql, err));
    PF_TRY(pf_buffer_append(sql, tail, strlen(tail) + 1, err));
    return pf_duck_stream(&database, (const char *)sql->data, &stream, &cause) == SLUICE_OK
               ? st_c_input_open(&stream, &query->batches, err)
               : explain(query->files[0]->layout, &cause, err);
}

sluice_status wk_parquet_next_batch(wk_parquet_query *query, const st_arrow_array **ret_arrays, uint64_t *ret_count,
                                    sluice_error *err)
{
    sluice_error cause;
    if (st_c_input_next(query->batches, ret_arrays, ret_count, &cause) == SLUICE_OK)
        return SLUICE_OK;
    const char *message = strstr(cause.text, ": "); /* the producer's own part */
    sluice_error failure;
    (void)pf_duck_fail(message ? message + 2 : cause.text, cause.code == SLUICE_IO ? SLUICE_INPUT_SYNTAX : cause.code,
                       &failure);
    return explain(query->files[0]->layout, &failure, err);
}

sluice_status wk_parquet_each_row(const wk_parquet_query *of, const char *head, const char *tail,
                                  wk_parquet_row_fn *each, void *context, sluice_error *err)
{
    wk_parquet_query query = {.files = of->files, .file_count = of->file_count};
    const st_arrow_array *arrays = NULL;
    pf_buffer sql = {0};
    uint64_t count = 0;
    sluice_status status;

    PF_GOTO(status, done, pf_buffer_append_text(&sql, head, err));
    PF_GOTO(status, done, start(&query, &sql, tail, err));
    do {
        PF_GOTO(status, done, wk_parquet_next_batch(&query, &arrays, &count, err));
        for (uint64_t row = 0; arrays && row < count; row++) {
            st_arrow_value values[ROW_VALUES] = {0};
            for (uint32_t i = 0; i < ROW_VALUES && i < st_c_input_columns(query.batches); i++)
                PF_GOTO(status, done, st_arrow_get(&arrays[i], row, &values[i], err));
            PF_GOTO(status, done, each(context, values, err));
        }
    } while (arrays);
done:
    wk_parquet_query_close(&query);
    pf_buffer_free(&sql);
    return status;
}

/* ---- all columns ---- */

static sluice_status put_quoted(pf_buffer *sql, char quote, const char *text, const char *end, sluice_error *err)
{
    PF_TRY(pf_buffer_append(sql, &quote, 1, err));
    for (; text < end; text++)
        PF_TRY(pf_buffer_append(sql, (char[]){*text, quote}, 1 + (*text == quote), err));
    return pf_buffer_append(sql, &quote, 1, err);
}

static bool has_column(const wk_parquet_layout *layout, const char *name, size_t length)
{
    for (const wk_parquet_node *column = NULL; (column = wk_parquet_next_column(&layout->own, column));)
        if (st_ascii_is(name, length, column->name))
            return true;
    return false;
}

static sluice_status put_partition(const wk_parquet_query *query, size_t level, pf_buffer *sql, sluice_error *err)
{
    const wk_parquet_directory *first = &query->files[0]->partition.items[level];
    const bool several = query->file_count > 1;

    if (has_column(query->files[0]->layout, first->name, (size_t)(first->equals - first->name)))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(sql, err, ", nullif(url_decode(%s", several ? "[" : ""));
    for (uint32_t i = 0; i < query->file_count; i++) {
        const wk_parquet_directory *directory = &query->files[i]->partition.items[level];
        PF_TRY(pf_buffer_append_text(sql, i > 0 ? ", " : " ", err));
        PF_TRY(put_quoted(sql, '\'', directory->equals + 1, directory->end, err));
    }
    PF_TRY(pf_buffer_append_format(sql, err, "%s), '__HIVE_DEFAULT_PARTITION__') AS ",
                                   several ? "][file_index::BIGINT + 1]" : ""));
    return put_quoted(sql, '"', first->name, first->equals, err);
}

/* The file's columns, then those of its partition. */
static sluice_status put_select(const wk_parquet_query *query, pf_buffer *sql, sluice_error *err)
{
    const wk_parquet_layout *layout = query->files[0]->layout;
    const bool variants = wk_parquet_traits(layout) & WK_PARQUET_VARIANT;
    uint32_t number = 0;

    PF_TRY(pf_buffer_append_text(sql, variants ? "SELECT" : "SELECT *", err));
    for (const wk_parquet_node *column = NULL; variants && (column = wk_parquet_next_column(&layout->own, column));
         number++)
        PF_TRY(pf_buffer_append_format(sql, err, "%s #%u%s", number ? "," : "", number + 1,
                                       column->traits & WK_PARQUET_VARIANT ? "::JSON" : ""));
    for (size_t level = 0; level < query->files[0]->partition.count; level++)
        PF_TRY(put_partition(query, level, sql, err));
    return pf_buffer_append_text(sql, " FROM read_parquet", err);
}

sluice_status wk_parquet_select_rows(wk_parquet_query *query, const char *range, sluice_error *err)
{
    char tail[160];
    pf_buffer sql = {0};
    sluice_status status;

    (void)snprintf(tail, sizeof tail, ") %s", range);
    PF_GOTO(status, done, put_select(query, &sql, err));
    PF_GOTO(status, done, start(query, &sql, tail, err));
    status = wk_parquet_schema_apply(&query->files[0]->layout->own, st_c_input_root(query->batches), err);
done:
    pf_buffer_free(&sql);
    return status;
}
