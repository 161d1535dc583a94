#include "worker/ingest/parquet.h"
#include "platform/duckdb.h"
#include "platform/duckdb_errors.h"
#include "platform/files/descriptor_path.h"
#include "platform/files/path.h"
#include "platform/process/memory.h"
#include "store/arrow/c_stream.h"
#include "store/format/utf8.h"
#include "worker/ingest/arrow_rules.h"
#include "worker/ingest/parquet_schema.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct wk_parquet {
    st_arrow_input input;
    const char *path;
    int descriptor;          /* of the source's copy or of ours; 0: the path is opened */
    pf_scratch *copy;        /* of a source that DuckDB cannot open: a pipe, a compressed file, another user's file */
    wk_parquet_rows *schema; /* owns the leaves' names and fields */
    wk_parquet_schema own;
    pf_buffer select;      /* SELECT, the file's columns, then those of its partition */
    pf_buffer groups;      /* st_arrow_batch_place */
    bool hides_row_number; /* it has a column called like DuckDB's virtual one */
};

struct wk_parquet_rows {
    pf_input *file;
    st_c_input *batches;
    uint64_t inexact_row; /* the first with an INT96 finer than microseconds, or UINT64_MAX */
    sluice_error inexact;
};

static _Thread_local pf_duck database;
static _Thread_local unsigned users;

void wk_parquet_rows_close(wk_parquet_rows *rows)
{
    if (!rows)
        return;
    st_c_input_close(rows->batches);
    pf_input_close(rows->file);
    free(rows);
}

/* DuckDB names neither the column nor the row. */
static sluice_status refuse_millis(const wk_parquet *file, sluice_error *err)
{
    char names[256] = "";

    for (const wk_parquet_node *column = NULL; (column = wk_parquet_next_column(&file->own, column));)
        if (column->all_traits & WK_PARQUET_MILLIS)
            (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", names[0] ? " or " : "",
                           column->name);
    (void)pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                          "column %s: a timestamp in ms, in this row or a later one, is out of range", names);
    pf_hint(err, "replace the value with null, or cast the column to int64");
    return SLUICE_CONSTRAINT_TYPE;
}

/* DuckDB's message, without its class, our query and the descriptor's name. */
static sluice_status explain(const wk_parquet *file, const sluice_error *cause, sluice_error *err)
{
    char text[sizeof cause->text];

    if (cause->code != SLUICE_INPUT_SYNTAX) {
        if (err)
            *err = *cause;
        return cause->code;
    }
    if (file->select.length && pf_duck_error_is(cause->text, PF_DUCK_MILLIS_RANGE))
        return refuse_millis(file, err);
    pf_duck_trim_error(cause->text, text, sizeof text);
    return pf_fail_private(err, cause->code, "an input is not a valid Parquet file", "not a valid Parquet file: %s",
                           text);
}

/* Runs `head`('FILE'`tail`. DuckDB gets the name of a descriptor: it would take a path for a pattern or a URL. */
static sluice_status select_from(const wk_parquet *file, const char *head, const char *tail, wk_parquet_rows **ret_rows,
                                 sluice_error *err)
{
    wk_parquet_rows *rows = *ret_rows = calloc(1, sizeof *rows);
    struct ArrowArrayStream stream;
    pf_buffer sql = {0};
    sluice_error cause;
    char path[PF_SPILL_PATH];
    if (!rows)
        return pf_fail_memory(err);
    if (!file->descriptor)
        PF_TRY(pf_input_open(file->path, &rows->file, err));
    /* Not plain only for a copy, and then only by the temporary directory's name. */
    (void)pf_descriptor_path(file->descriptor ? file->descriptor : pf_input_descriptor(rows->file), path);
    sluice_status status;
    PF_GOTO(status, done, pf_buffer_append_format(&sql, err, "%s(", head));
    PF_GOTO(status, done, pf_duck_quote(&sql, '\'', path, err));
    PF_GOTO(status, done, pf_buffer_append(&sql, tail, strlen(tail) + 1, err));
    status = pf_duck_stream(&database, (const char *)sql.data, &stream, &cause) == SLUICE_OK
                 ? st_c_input_open(&stream, &rows->batches, err)
                 : explain(file, &cause, err);
done:
    pf_buffer_free(&sql);
    return status;
}

static sluice_status next_batch(const wk_parquet *file, wk_parquet_rows *rows, const st_arrow_array **ret_arrays,
                                uint64_t *ret_count, sluice_error *err)
{
    sluice_error cause;
    if (st_c_input_next(rows->batches, ret_arrays, ret_count, &cause) == SLUICE_OK)
        return SLUICE_OK;
    const char *message = strstr(cause.text, ": "); /* the producer's own part */
    sluice_error failure;
    (void)pf_duck_fail(message ? message + 2 : cause.text, cause.code == SLUICE_IO ? SLUICE_INPUT_SYNTAX : cause.code,
                       &failure);
    return explain(file, &failure, err);
}

#define ROW_VALUES 3

typedef sluice_status row_fn(void *context, const st_arrow_value *values, sluice_error *err);

/* For a query of at most ROW_VALUES columns. */
static sluice_status each_row(const wk_parquet *file, const char *head, const char *tail, row_fn *each, void *context,
                              sluice_error *err)
{
    wk_parquet_rows *rows = NULL;
    const st_arrow_array *arrays = NULL;
    uint64_t count = 0;
    sluice_status status;

    PF_GOTO(status, done, select_from(file, head, tail, &rows, err));
    do {
        PF_GOTO(status, done, next_batch(file, rows, &arrays, &count, err));
        for (uint64_t row = 0; arrays && row < count; row++) {
            st_arrow_value values[ROW_VALUES] = {0};
            for (uint32_t i = 0; i < ROW_VALUES && i < st_c_input_columns(rows->batches); i++)
                PF_GOTO(status, done, st_arrow_get(&arrays[i], row, &values[i], err));
            PF_GOTO(status, done, each(context, values, err));
        }
    } while (arrays);
done:
    wk_parquet_rows_close(rows);
    return status;
}

/* The file's rows, with corrected fields. */
static sluice_status select_rows(const wk_parquet *file, const char *tail, wk_parquet_rows **ret_rows,
                                 sluice_error *err)
{
    PF_TRY(select_from(file, (const char *)file->select.data, tail, ret_rows, err));
    return wk_parquet_schema_apply(&file->own, st_c_input_root((*ret_rows)->batches), err);
}

static bool can_reopen(const char *path)
{
    pf_input *first = NULL, *second = NULL;
    char name[PF_SPILL_PATH];
    /* A pool's worker has closed the descriptor that was given for a name, and may have reused its number. */
    if (!path || pf_input_is_given(path) || pf_input_open(path, &first, NULL) != SLUICE_OK)
        return false;
    bool can = pf_descriptor_path(pf_input_descriptor(first), name) && pf_input_open(name, &second, NULL) == SLUICE_OK;
    pf_input_close(first);
    pf_input_close(second);
    return can;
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

/* The endpoint of which a leaf is a member; NULL for a column. */
static const st_arrow_field *parent_of(const st_arrow_field *root, const st_arrow_field *leaf, const char *name)
{
    for (uint32_t i = 0; name != leaf->name && i < root->child_count; i++)
        for (uint32_t m = 0; m < root->children[i].child_count; m++)
            if (&root->children[i].children[m] == leaf)
                return &root->children[i];
    return NULL;
}

static sluice_status read_leaves(wk_parquet *file, sluice_error *err)
{
    st_arrow_input *input = &file->input;
    PF_TRY(select_rows(file, ") LIMIT 0", &file->schema, err));
    pf_input_close(file->schema->file); /* a load may have more inputs than descriptors */
    file->schema->file = NULL;
    input->leaf_count = st_c_input_columns(file->schema->batches);
    input->leaves = calloc((size_t)input->leaf_count + 1, sizeof *input->leaves);
    if (!input->leaves)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < input->leaf_count; i++) {
        const char *name = NULL;
        input->leaves[i].field = st_c_input_field(file->schema->batches, i, &name);
        input->leaves[i].name = (char *)(uintptr_t)name; /* borrowed */
        input->leaves[i].parent = parent_of(st_c_input_root(file->schema->batches), input->leaves[i].field, name);
        file->hides_row_number |= strncasecmp(name, "file_row_number", strlen("file_row_number")) == 0;
    }
    return SLUICE_OK;
}

static sluice_status put_quoted(pf_buffer *sql, char quote, const char *text, const char *end, sluice_error *err)
{
    PF_TRY(pf_buffer_append(sql, &quote, 1, err));
    for (; text < end; text++)
        PF_TRY(pf_buffer_append(sql, (char[]){*text, quote}, 1 + (*text == quote), err));
    return pf_buffer_append(sql, &quote, 1, err);
}

static bool has_column(const wk_parquet *file, const char *name, size_t length)
{
    for (const wk_parquet_node *column = NULL; (column = wk_parquet_next_column(&file->own, column));)
        if (st_ascii_is(name, length, column->name))
            return true;
    return false;
}

/* The columns of the directory that ends at `end` in the file's path, after those of its parents. */
static sluice_status add_partition(wk_parquet *file, const char *end, sluice_error *err)
{
    const char *name = pf_path_name_before(file->path, end), *slash = pf_path_separator_before(file->path, name);
    const char *equals = memchr(name, '=', (size_t)(end - name));

    if (!equals || equals == name)
        return SLUICE_OK;
    if (slash)
        PF_TRY(add_partition(file, slash, err));
    if (has_column(file, name, (size_t)(equals - name)))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(&file->select, err, ", nullif(url_decode("));
    PF_TRY(put_quoted(&file->select, '\'', equals + 1, end, err));
    PF_TRY(pf_buffer_append_format(&file->select, err, "), '__HIVE_DEFAULT_PARTITION__') AS "));
    return put_quoted(&file->select, '"', name, equals, err);
}

static sluice_status add_group(void *context, const st_arrow_value *size, sluice_error *err)
{
    wk_parquet *file = context;

    if (size->i64 < 0 || size->i64 >= UINT32_MAX)
        return pf_fail(err, SLUICE_INPUT_SYNTAX, "a row group has an invalid number of rows");
    st_arrow_batch_place group = {.first_row = file->input.rows, .rows = size->i64, .compressed = true};
    PF_TRY(pf_buffer_append(&file->groups, &group, sizeof group, err));
    file->input.rows += group.rows;
    file->input.batch_count++;
    return SLUICE_OK;
}

static sluice_status add_node(void *schema, const st_arrow_value *values, sluice_error *err)
{
    return wk_parquet_schema_add(schema, &values[0], values[1].i64, values[2].i64, err);
}

static sluice_status add_metadata(void *context, const st_arrow_value *values, sluice_error *err)
{
    wk_parquet *file = context;

    return values[0].truth ? st_arrow_pairs_add(&file->input.schema.metadata, "pandas", (const char *)values[1].bytes,
                                                values[1].length, err)
                           : wk_parquet_schema_set_arrow(&file->own, values[1].bytes, values[1].length, err);
}

static sluice_status read_schema(wk_parquet *file, sluice_error *err)
{
    uint32_t number = 0;

    PF_TRY(each_row(file, "SELECT " WK_PARQUET_NODE " FROM parquet_schema", ")", add_node, &file->own, err));
    PF_TRY(wk_parquet_schema_link(&file->own, err));
    PF_TRY(each_row(file,
                    "SELECT key = 'pandas', CASE key WHEN 'pandas' THEN value ELSE try(from_base64(decode(value))) END "
                    "FROM parquet_kv_metadata",
                    ") WHERE key IN ('pandas', 'ARROW:schema')", add_metadata, file, err));
    bool variants = ((const wk_parquet_node *)(void *)file->own.nodes.data)->all_traits & WK_PARQUET_VARIANT;
    PF_TRY(pf_buffer_append_text(&file->select, variants ? "SELECT" : "SELECT *", err));
    for (const wk_parquet_node *column = NULL; variants && (column = wk_parquet_next_column(&file->own, column));
         number++)
        PF_TRY(pf_buffer_append_format(&file->select, err, "%s #%u%s", number ? "," : "", number + 1,
                                       column->traits & WK_PARQUET_VARIANT ? "::JSON" : ""));
    const char *slash = file->path ? pf_path_separator_before(file->path, pf_path_name(file->path)) : NULL;
    if (slash)
        PF_TRY(add_partition(file, slash, err));
    return pf_buffer_append_format(&file->select, err, " FROM read_parquet%c", '\0');
}

sluice_status wk_parquet_open(const wk_source *source, wk_parquet **ret_file, st_arrow_input **ret_input,
                              sluice_error *err)
{
    wk_parquet *file = *ret_file = calloc(1, sizeof *file);
    if (!file)
        return pf_fail_memory(err);
    users++;
    if (!database.connection) {
        PF_TRY(pf_duck_open(1, pf_memory_part(1, 0, pf_memory_available() / 2), "", &database, err));
        /* Prefetching holds a whole row group. */
        PF_TRY(pf_duck_execute(database.connection, "SET GLOBAL disable_parquet_prefetching = true", err));
    }
    file->path = source->path;
    file->descriptor = source->descriptor;
    if (!file->descriptor && !can_reopen(file->path)) {
        PF_TRY(copy_source(source, &file->copy, err));
        file->descriptor = pf_scratch_descriptor(file->copy);
    }
    PF_TRY(read_schema(file, err));
    PF_TRY(read_leaves(file, err));
    PF_TRY(each_row(file, "SELECT row_group_num_rows FROM parquet_metadata", ") WHERE column_id = 0", add_group, file,
                    err));
    st_arrow_input *input = *ret_input = &file->input;
    input->batches = (st_arrow_batch_place *)(void *)file->groups.data;
    for (uint32_t i = 0; i < input->batch_count && input->rows; i++) /* by rows: stated offsets need not ascend */
        input->batches[i].at.offset =
            (uint64_t)((unsigned __int128)source->size * input->batches[i].first_row / input->rows);
    return SLUICE_OK;
}

void wk_parquet_close(wk_parquet *file)
{
    if (!file)
        return;
    wk_parquet_rows_close(file->schema);
    pf_scratch_close(file->copy);
    pf_buffer_free(&file->select);
    wk_parquet_schema_free(&file->own);
    st_arrow_pairs_free(&file->input.schema.metadata);
    pf_buffer_free(&file->groups);
    free(file->input.leaves);
    free(file);
    if (--users == 0)
        pf_duck_close(&database);
}

typedef struct int96_check {
    wk_parquet_rows *rows;
    const char *column;
    uint64_t first;
} int96_check;

static sluice_status note_inexact(void *context, const st_arrow_value *values, sluice_error *err)
{
    const int96_check *check = context;
    wk_parquet_rows *rows = check->rows;
    uint64_t row = check->first + (uint64_t)values[0].i64 - 1;

    (void)err;
    if (row >= rows->inexact_row)
        return SLUICE_OK;
    rows->inexact_row = row;
    (void)pf_fail_private(&rows->inexact, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                          "column %.200s: the timestamp %.*s is finer than microseconds", check->column,
                          (int)values[1].length, (const char *)values[1].bytes);
    pf_hint(&rows->inexact, "%s", wk_arrow_rule_of(&(st_arrow_field){.kind = ST_ARROW_TIMESTAMP})->cure);
    return SLUICE_OK;
}

#define FINE_TIME "'[0-9-]+ [0-9:]{8}[.][0-9]{7,9}'"

/* Finds the first INT96 of the range that is finer than microseconds, in the columns that are loaded. */
static sluice_status check_int96(const wk_parquet *file, const bool *wanted, const char *range, int96_check *check,
                                 sluice_error *err)
{
    const st_arrow_field *field = st_c_input_root(file->schema->batches)->children;
    char head[256], tail[320];
    uint32_t number = 0;

    for (const wk_parquet_node *column = NULL; (column = wk_parquet_next_column(&file->own, column));
         number++, field++) {
        bool loaded = false;
        if (!(column->all_traits & WK_PARQUET_INT96))
            continue;
        for (uint32_t i = 0; i < file->input.leaf_count; i++)
            loaded |= wanted[i] && (file->input.leaves[i].field == field || file->input.leaves[i].parent == field);
        (void)snprintf(head, sizeof head,
                       "SELECT n, regexp_extract(t::VARCHAR, " FINE_TIME ") FROM (SELECT row_number() OVER () AS n, t "
                       "FROM (SELECT #%u AS t FROM read_parquet",
                       number + 1);
        (void)snprintf(tail, sizeof tail, ", int96_as = 'timestamp_ns') %s)) WHERE %s LIMIT 1", range,
                       field->child_count ? "regexp_matches(t::VARCHAR, " FINE_TIME ")" : "epoch_ns(t) % 1000 <> 0");
        check->column = column->name;
        if (loaded)
            PF_TRY(each_row(file, head, tail, note_inexact, check, err));
    }
    return SLUICE_OK;
}

static sluice_status open_range(const wk_parquet *file, const bool *wanted, uint64_t first, uint64_t end,
                                wk_parquet_rows **ret_rows, sluice_error *err)
{
    char tail[128];

    if (file->hides_row_number)
        (void)snprintf(tail, sizeof tail, ") OFFSET %" PRIu64, first);
    else
        (void)snprintf(tail, sizeof tail, ") WHERE file_row_number BETWEEN %" PRIu64 " AND %" PRIu64, first, end - 1);
    PF_TRY(select_rows(file, tail, ret_rows, err));
    (*ret_rows)->inexact_row = UINT64_MAX;
    return check_int96(file, wanted, tail + 1, &(int96_check){.rows = *ret_rows, .first = first}, err);
}

sluice_status wk_parquet_read(const wk_parquet *file, const bool *wanted, wk_parquet_rows **rows, uint64_t first,
                              uint64_t end, const st_arrow_array **ret_arrays, uint64_t *ret_count, sluice_error *err)
{
    if (!*rows)
        PF_TRY(open_range(file, wanted, first, end, rows, err));
    wk_parquet_rows *open = *rows;
    if (!open->batches || st_c_input_columns(open->batches) != file->input.leaf_count)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    if (first >= open->inexact_row) {
        if (err)
            *err = open->inexact;
        return SLUICE_CONSTRAINT_TYPE;
    }
    PF_TRY(next_batch(file, open, ret_arrays, ret_count, err));
    if (*ret_count > open->inexact_row - first)
        *ret_count = open->inexact_row - first;
    return *ret_arrays && *ret_count
               ? SLUICE_OK
               : pf_fail(err, SLUICE_INPUT_SYNTAX, "the file has fewer rows than its metadata states");
}
