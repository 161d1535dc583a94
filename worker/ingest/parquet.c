#include "worker/ingest/parquet.h"
#include "platform/duckdb.h"
#include "platform/files/user_file.h"
#include "platform/process/memory.h"
#include "store/arrow/c_stream.h"
#include "store/format/utf8.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* pandas stores the index of a filtered frame as a column. */
#define ROWS "SELECT COLUMNS(lambda name: name NOT SIMILAR TO '__index_level_[0-9]+__')"

struct wk_parquet {
    st_arrow_input input;
    const char *path;
    int descriptor;          /* of the source's copy or of ours; 0: the path is opened */
    pf_scratch *copy;        /* of a source that DuckDB cannot open: a pipe, a compressed file, another user's file */
    wk_parquet_rows *schema; /* owns the leaves' names and fields */
    pf_buffer partition;     /* the rest of the select list */
    pf_buffer groups;        /* st_arrow_batch_place */
    bool hides_row_number;   /* it has a column called like DuckDB's virtual one */
};

struct wk_parquet_rows {
    pf_input *file;
    st_c_input *batches;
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

/* DuckDB's message, without its class, our query and the descriptor's name. */
static sluice_status explain(const sluice_error *cause, sluice_error *err)
{
    char text[sizeof cause->text];
    const char *class_end = strstr(cause->text, "Error: ");

    if (cause->code != SLUICE_INPUT_SYNTAX) {
        if (err)
            *err = *cause;
        return cause->code;
    }
    (void)snprintf(text, sizeof text, "%s", class_end ? class_end + strlen("Error: ") : cause->text);
    char *query = strstr(text, " LINE 1:");
    if (query)
        *query = '\0';
    for (char *path; (path = strstr(text, "/proc/self/fd/"));) {
        const char *end = path + strcspn(path, " ");
        while (path > text && strchr(" '\"", path[-1]))
            path--;
        memmove(path, end, strlen(end) + 1);
    }
    return pf_fail_private(err, cause->code, "an input is not a valid Parquet file", "not a valid Parquet file: %s",
                           text);
}

/* DuckDB gets the name of a descriptor: it would take a path for a pattern or a URL. */
static sluice_status select_from(const wk_parquet *file, bool metadata, const char *tail, wk_parquet_rows **ret_rows,
                                 sluice_error *err)
{
    wk_parquet_rows *rows = *ret_rows = calloc(1, sizeof *rows);
    struct ArrowArrayStream stream;
    pf_buffer sql = {0};
    sluice_error cause;
    if (!rows)
        return pf_fail_memory(err);
    if (!file->descriptor)
        PF_TRY(pf_input_open(file->path, &rows->file, err));
    PF_TRY(pf_buffer_append_format(
        &sql, err, "%s%.*s FROM %s('" PF_DESCRIPTOR_PATH "') %s%c", metadata ? "SELECT row_group_num_rows" : ROWS,
        metadata ? 0 : (int)file->partition.length, file->partition.length ? (const char *)file->partition.data : "",
        metadata ? "parquet_metadata" : "read_parquet",
        file->descriptor ? file->descriptor : pf_input_descriptor(rows->file), tail, '\0'));
    sluice_status status = pf_duck_stream(&database, (const char *)sql.data, &stream, &cause);
    pf_buffer_free(&sql);
    return status == SLUICE_OK ? st_c_input_open(&stream, &rows->batches, err) : explain(&cause, err);
}

static sluice_status next_batch(wk_parquet_rows *rows, const st_arrow_array **ret_arrays, uint64_t *ret_count,
                                sluice_error *err)
{
    sluice_error cause;
    if (st_c_input_next(rows->batches, ret_arrays, ret_count, &cause) == SLUICE_OK)
        return SLUICE_OK;
    const char *message = strstr(cause.text, ": "); /* the producer's own part */
    sluice_error failure;
    (void)pf_duck_fail(message ? message + 2 : cause.text, cause.code == SLUICE_IO ? SLUICE_INPUT_SYNTAX : cause.code,
                       &failure);
    return explain(&failure, err);
}

static bool can_reopen(const char *path)
{
    pf_input *first = NULL, *second = NULL;
    char name[32];
    /* A pool's worker has closed the descriptor that was given for a name, and may have reused its number. */
    if (!path || pf_input_is_given(path) || pf_input_open(path, &first, NULL) != SLUICE_OK)
        return false;
    (void)snprintf(name, sizeof name, PF_DESCRIPTOR_PATH, pf_input_descriptor(first));
    bool can = pf_input_open(name, &second, NULL) == SLUICE_OK;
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

static sluice_status read_leaves(wk_parquet *file, sluice_error *err)
{
    st_arrow_input *input = &file->input;
    wk_parquet_rows_close(file->schema);
    free(input->leaves);
    input->leaves = NULL;
    PF_TRY(select_from(file, false, "LIMIT 0", &file->schema, err));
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
    for (uint32_t i = 0; i < file->input.leaf_count; i++)
        if (st_ascii_is(name, length, file->input.leaves[i].name))
            return true;
    return false;
}

/* The columns of the directory that ends at `end` in the file's path, after those of its parents. */
static sluice_status add_partition(wk_parquet *file, const char *end, sluice_error *err)
{
    const char *slash = memrchr(file->path, '/', (size_t)(end - file->path)), *name = slash ? slash + 1 : file->path;
    const char *equals = memchr(name, '=', (size_t)(end - name));

    if (!equals || equals == name)
        return SLUICE_OK;
    if (slash)
        PF_TRY(add_partition(file, slash, err));
    if (has_column(file, name, (size_t)(equals - name)))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(&file->partition, err, ", nullif(url_decode("));
    PF_TRY(put_quoted(&file->partition, '\'', equals + 1, end, err));
    PF_TRY(pf_buffer_append_format(&file->partition, err, "), '__HIVE_DEFAULT_PARTITION__') AS "));
    return put_quoted(&file->partition, '"', name, equals, err);
}

static sluice_status read_groups(wk_parquet *file, wk_parquet_rows **rows, sluice_error *err)
{
    const st_arrow_array *arrays = NULL;
    uint64_t count = 0;
    PF_TRY(select_from(file, true, "WHERE column_id = 0", rows, err));
    do {
        PF_TRY(next_batch(*rows, &arrays, &count, err));
        for (uint64_t i = 0; arrays && i < count; i++) {
            st_arrow_value size = {0};
            PF_TRY(st_arrow_get(&arrays[0], i, &size, err));
            if (size.i64 < 0 || size.i64 >= UINT32_MAX)
                return pf_fail(err, SLUICE_INPUT_SYNTAX, "a row group has an invalid number of rows");
            st_arrow_batch_place group = {.first_row = file->input.rows, .rows = size.i64, .compressed = true};
            PF_TRY(pf_buffer_append(&file->groups, &group, sizeof group, err));
            file->input.rows += group.rows;
            file->input.batch_count++;
        }
    } while (arrays);
    return SLUICE_OK;
}

sluice_status wk_parquet_open(const wk_source *source, wk_parquet **ret_file, st_arrow_input **ret_input,
                              sluice_error *err)
{
    wk_parquet *file = *ret_file = calloc(1, sizeof *file);
    wk_parquet_rows *groups = NULL;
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
    PF_TRY(read_leaves(file, err));
    if (file->path && strchr(file->path, '/'))
        PF_TRY(add_partition(file, strrchr(file->path, '/'), err));
    if (file->partition.length)
        PF_TRY(read_leaves(file, err));
    sluice_status status = read_groups(file, &groups, err);
    wk_parquet_rows_close(groups);
    PF_TRY(status);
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
    pf_buffer_free(&file->partition);
    pf_buffer_free(&file->groups);
    free(file->input.leaves);
    free(file);
    if (--users == 0)
        pf_duck_close(&database);
}

sluice_status wk_parquet_read(const wk_parquet *file, wk_parquet_rows **rows, uint64_t first, uint64_t end,
                              const st_arrow_array **ret_arrays, uint64_t *ret_count, sluice_error *err)
{
    char range[128];
    if (!*rows) {
        if (file->hides_row_number)
            (void)snprintf(range, sizeof range, "OFFSET %" PRIu64, first);
        else
            (void)snprintf(range, sizeof range, "WHERE file_row_number BETWEEN %" PRIu64 " AND %" PRIu64, first,
                           end - 1);
        PF_TRY(select_from(file, false, range, rows, err));
    }
    if (!(*rows)->batches || st_c_input_columns((*rows)->batches) != file->input.leaf_count)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    PF_TRY(next_batch(*rows, ret_arrays, ret_count, err));
    return *ret_arrays && *ret_count
               ? SLUICE_OK
               : pf_fail(err, SLUICE_INPUT_SYNTAX, "the file has fewer rows than its metadata states");
}
