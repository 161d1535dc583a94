/*
 * export: one file per type and a hidden one with the schema, or one GraphML file, from one snapshot. Importing them
 * gives an equal graph, up to row ids. The format cypher is one script instead, which a shell runs (ops/output/cypher.h).
 *
 * Workers write whole types. Types that would keep the others waiting are shared among them instead, if the format is
 * lines of text. That goes in rounds, over the slices of all these types. A task formats one slice into an unnamed file.
 * After the round the lengths give each slice its offset, and a task of the next round moves it there. So the bytes do
 * not depend on the workers, a task can run twice, and the temporary files hold two rounds at most.
 *
 * Most filesystems let one process at a time write to a file. Moves therefore alternate with the tasks that format, and
 * the disk writes one round while the workers format the next.
 */
#include "ops/read/export.h"
#include "ops/cypher/statement.h"
#include "ops/operation.h"
#include "ops/output/cypher.h"
#include "ops/output/export_schema.h"
#include "ops/output/graphml.h"
#include "ops/output/rows.h"
#include "ops/pool.h"
#include "ops/read/label_warning.h"
#include "ops/sql/sql.h"
#include "platform/files/shared_output.h"
#include "platform/process/watch.h"
#include "platform/s3/s3_files.h"
#include "store/read/scan_slice.h"
#include "store/state/footprint.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

static const op_field fields[] = {
    {"directory", 0, OP_TEXT, "DIR", "the directory, or s3://BUCKET/PREFIX, for the files",
     OP_OPERAND | OP_REQUIRED | OP_OUTPUT},
    {"format", 0, OP_CHOICE, "csv|jsonl|arrow|parquet|graphml|cypher", "the file format (default: csv)", 0},
    {"force", 0, OP_FLAG, NULL, "replace existing files", 0},
    OP_SPREADSHEET_FIELD,
    OP_POOL_WORKERS_FIELD,
    OP_OPTIONAL_MEMORY_FIELD,
    OP_SNAPSHOT_FIELDS,
    {0},
};
static const char *const extensions[] = {"csv", "jsonl", "arrow", "parquet", "graphml", "cypher"};
static const op_format formats[] = {OP_FORMAT_CSV, OP_FORMAT_JSONL, OP_FORMAT_ARROW_FILE};

#define WORKER_BYTES (UINT64_C(16) << 20) /* stored bytes that are worth a worker, and the most of a slice */
#define SLICE_ROWS   131072u
#define ROUND_SLICES 2u /* for each worker */
#define ROUND_MAX    (ROUND_SLICES * OP_POOL_WORKERS_MAX)

typedef struct exported {
    uint64_t rows, bytes;
    bool has_formula;
    bool is_shared; /* among the workers */
} exported;

typedef struct export_job {
    op_call *call;
    pf_output_mode mode;
    st_watch watch; /* of a task */
    op_work count;  /* rows of all types, and bytes of the files that are whole */
    op_csv csv;
    bool to_s3;
    pf_s3_files s3;
    const exported *files; /* of each type */
} export_job;

static bool has_format(const op_call *call, const char *name)
{
    return strcmp(extensions[op_number(call, "format")], name) == 0;
}

static sluice_status show_progress(export_job *job, uint64_t rows, const pf_output *out, sluice_error *err)
{
    op_work now = job->count;
    now.done += rows;
    now.bytes += pf_output_bytes(out);
    return op_progress(job->call, &now, err);
}

/* An empty CSV field loads as the default. Only a column that would lose a null this way gets an option in its header. */
static sluice_status find_hidden_null(export_job *job, const st_type_def *type, uint32_t column, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status;
    bool *found = &job->csv.has_null[column];

    *found = false;
    if (!op_csv_hides_null(type, column))
        return SLUICE_OK;
    PF_TRY(st_scan_open(job->call->snapshot, type, &column, 1, &scan, err));
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch && !*found)
        *found = batch->columns[0].nulls > 0;
    st_scan_close(scan);
    return status;
}

static int drop_bytes(void *context, const void *bytes, size_t length)
{
    (void)context;
    (void)bytes;
    (void)length;
    return 0;
}

/* `slice` NULL: all rows. Only the first slice has the header. */
static sluice_status write_rows(export_job *job, const st_type_def *type, const st_slice *slice, pf_output *out,
                                uint64_t *ret_rows, sluice_error *err)
{
    const op_format format = formats[op_number(job->call, "format")];
    const bool has_header = !slice || slice->first == 0;
    pf_output *nowhere = NULL;
    st_scan *scan = NULL;
    op_rows rows = {0};
    const st_column_spec **specs = NULL;
    const st_column **columns = NULL;
    sluice_status status;
    uint32_t count = 0;
    *ret_rows = 0;
    PF_GOTO(status, done, st_scan_open(job->call->snapshot, type, NULL, 0, &scan, err));
    const st_column_spec *layout = st_scan_specs(scan, &count);
    specs = calloc((size_t)count + 1, sizeof(void *));
    columns = calloc((size_t)count + 1, sizeof(void *));
    if (!specs || !columns) {
        status = pf_fail_memory(err);
        goto done;
    }
    for (uint32_t i = 0; i < count; i++)
        specs[i] = &layout[i];
    if (slice)
        st_scan_only_slice(scan, *slice);
    for (uint32_t i = 0; format == OP_FORMAT_CSV && has_header && i < count; i++)
        PF_GOTO(status, done, find_hidden_null(job, type, i, err));
    if (!has_header)
        PF_GOTO(status, done, pf_output_open_sink(drop_bytes, NULL, &nowhere, err));
    PF_GOTO(
        status, done,
        op_rows_begin(&rows, format, has_header ? out : nowhere, specs, count, op_has_row_id(type), &job->csv, err));
    rows.out = out;
    for (;;) {
        const st_batch *batch;
        PF_GOTO(status, done, st_scan_next(scan, &batch, err));
        if (!batch)
            break;
        for (uint32_t i = 0; i < count; i++)
            columns[i] = &batch->columns[i];
        PF_GOTO(status, done, op_rows_add_batch(&rows, columns, batch, err));
        *ret_rows += batch->rows;
        PF_GOTO(status, done, st_watch_step(job->watch, batch->rows, err));
        PF_GOTO(status, done, show_progress(job, *ret_rows, out, err));
    }
    status = op_rows_end(&rows, err);
done:
    op_rows_free(&rows);
    pf_output_discard(nowhere);
    st_scan_close(scan);
    free(specs);
    free(columns);
    return status;
}

/* ---- files ---- */

/* DIRECTORY/ `stem` `dot` EXTENSION `end` */
static sluice_status open_path(export_job *job, const char *stem, const char *dot, const char *end, pf_output **ret_out,
                               sluice_error *err)
{
    const char *directory = op_text(job->call, "directory");
    bool has_slash = job->to_s3 && directory[strlen(directory) - 1] == '/'; /* two would be part of the key */
    pf_buffer path = {0};
    sluice_status status = pf_buffer_append_format(&path, err, "%s%s%s%s%s%s%c", directory, has_slash ? "" : "/", stem,
                                                   dot, extensions[op_number(job->call, "format")], end, '\0');
    if (status == SLUICE_OK)
        status = job->to_s3 ? pf_s3_output_open(&job->s3, (const char *)path.data, job->mode, ret_out, err)
                            : pf_output_open((const char *)path.data, job->mode, ret_out, err);
    if (status == SLUICE_ALREADY_EXISTS)
        pf_hint(err, "--force replaces existing files");
    pf_buffer_free(&path);
    return status;
}

/* `type` NULL: all types, in one file. */
static sluice_status open_file(export_job *job, const st_type_def *type, pf_output **ret_out, sluice_error *err)
{
    char stem[OP_EXPORT_STEM_MAX] = "graph";

    if (type)
        PF_TRY(op_export_stem(st_snapshot_view(job->call->snapshot)->schema, type, stem, err));
    return open_path(job, stem, ".", "", ret_out, err);
}

static sluice_status close_file(export_job *job, pf_output *out, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK)
        return job->to_s3 ? pf_s3_output_close(&job->s3, out, err) : pf_output_close(out, true, err);
    pf_output_discard(out);
    return status;
}

/* Comes last, and replaces the schema of an earlier export, whose files are gone or have other names. */
static sluice_status export_schema(export_job *job, sluice_error *err)
{
    pf_buffer text = {0};
    pf_output *out = NULL;

    job->mode = PF_OUTPUT_SWAP;
    PF_TRY(open_path(job, OP_EXPORT_SCHEMA, "", OP_EXPORT_SCHEMA_END, &out, err));
    sluice_status status = op_export_schema_text(job->call, &text, err);
    if (status == SLUICE_OK)
        status = pf_output_write(out, text.data, text.length, err);
    pf_buffer_free(&text);
    return close_file(job, out, status, err);
}

/* Counts a file whose rows are written, and closes it. */
static sluice_status finish_file(export_job *job, pf_output *out, exported *file, sluice_status status,
                                 sluice_error *err)
{
    file->bytes = pf_output_bytes(out);
    file->has_formula = job->csv.has_formula;
    job->count.done += file->rows;
    job->count.bytes += file->bytes;
    return close_file(job, out, status, err);
}

static sluice_status export_type(export_job *job, const st_type_def *type, exported *ret_file, sluice_error *err)
{
    op_call *call = job->call;
    uint64_t which = op_number(call, "format");
    pf_output *out = NULL;
    sluice_status status;
    PF_TRY(open_file(job, type, &out, err));
    ret_file->rows = job->count.total;
    if (has_format(call, "cypher"))
        status = op_write_cypher(call, ret_file->rows, op_query_memory(call), out, err);
    else if (!type)
        status = op_write_graphml(call, ret_file->rows, out, err);
    else if (which < sizeof formats / sizeof *formats)
        status = write_rows(job, type, NULL, out, &ret_file->rows, err);
    else if ((status = st_snapshot_count(call->snapshot, type, &ret_file->rows, err)) == SLUICE_OK)
        status = op_write_parquet(call, type, out, err);
    return finish_file(job, out, ret_file, status, err);
}

static sluice_status export_task(const op_task *task, void *context, sluice_error *err)
{
    export_job job = *(const export_job *)context;
    job.call = task->call;
    job.watch = task->watch;
    if (job.files[task->index].is_shared) {
        *(exported *)task->result = job.files[task->index];
        return SLUICE_OK;
    }
    return export_type(&job, &st_snapshot_view(job.call->snapshot)->schema->types[task->index], task->result, err);
}

/* ---- types that the workers share ---- */

typedef struct shared_file {
    uint32_t type;
    pf_output *out; /* NULL once it is closed */
    exported *result;
    st_slice rest;        /* the rows that `out` does not count yet */
    uint64_t next_row;    /* the first that is in no round */
    uint64_t next_offset; /* of the next slice that is formatted */
} shared_file;

typedef struct file_slice {
    shared_file *file;
    st_slice rows;
    pf_scratch *text;
    exported written;
    uint64_t offset;
} file_slice;

typedef struct slice_list {
    uint32_t count;
    file_slice slices[ROUND_MAX];
} slice_list;

typedef struct shared_export {
    export_job *job;
    unsigned workers;
    slice_list to_format, to_move; /* in this round */
    exported results[2 * ROUND_MAX];
    uint32_t file_count;
    shared_file files[];
} shared_export;

static int put_in_scratch(void *file, const void *bytes, size_t length)
{
    return pf_scratch_append(file, bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

/* Writes over whatever an earlier try left in the file. */
static sluice_status format_slice(const op_task *task, export_job job, const file_slice *slice, sluice_error *err)
{
    exported *written = task->result;
    pf_output *out = NULL;

    job.call = task->call;
    job.watch = task->watch;
    const st_type_def *type = &st_snapshot_view(job.call->snapshot)->schema->types[slice->file->type];
    PF_TRY(pf_output_open_sink(put_in_scratch, slice->text, &out, err));
    sluice_status status = write_rows(&job, type, &slice->rows, out, &written->rows, err);
    if (status == SLUICE_OK)
        status = pf_output_flush(out, err);
    written->bytes = pf_output_bytes(out);
    written->has_formula = job.csv.has_formula;
    pf_output_discard(out);
    return status;
}

/* Task 2i formats a slice, and task 2i + 1 moves one, where the lists have so many. */
static sluice_status slice_task(const op_task *task, void *context, sluice_error *err)
{
    const shared_export *shared = context;
    const bool is_move = task->index % 2 == 1;
    const slice_list *list = is_move ? &shared->to_move : &shared->to_format;

    if (task->index / 2 >= list->count)
        return SLUICE_OK;
    const file_slice *slice = &list->slices[task->index / 2];
    if (is_move)
        return pf_output_move_in(slice->file->out, slice->offset, slice->text, slice->written.bytes, err);
    return format_slice(task, *shared->job, slice, err);
}

static void clear_slices(slice_list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        pf_scratch_close(list->slices[i].text);
    list->count = 0;
}

/* Chooses the slices to format, in the order of the files. */
static sluice_status plan_round(shared_export *shared, sluice_error *err)
{
    st_snapshot *snapshot = shared->job->call->snapshot;
    const uint64_t rows = co_task_work(SLICE_ROWS) > 1 ? SLICE_ROWS : 500; /* tests have small graphs */
    slice_list *list = &shared->to_format;

    PF_ASSERT(list->count == 0 && shared->workers <= OP_POOL_WORKERS_MAX);
    for (shared_file *file = shared->files; file < shared->files + shared->file_count; file++) {
        while (file->next_row < file->rest.end && list->count < ROUND_SLICES * shared->workers) {
            const st_type_def *type = &st_snapshot_view(snapshot)->schema->types[file->type];
            st_table_reader *reader = NULL;
            PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
            file_slice *slice = &list->slices[list->count++];
            *slice = (file_slice){.file = file};
            slice->rows = st_slice_from(st_table_reader_list(reader), file->next_row, rows, WORKER_BYTES);
            file->next_row = slice->rows.end;
        }
    }
    return SLUICE_OK;
}

static sluice_status run_round(shared_export *shared, sluice_error *err)
{
    slice_list *to_format = &shared->to_format, *to_move = &shared->to_move;
    const uint32_t slices = to_format->count + to_move->count;
    int descriptors[3 * ROUND_MAX];
    op_pool pool = {.run = slice_task,
                    .context = shared,
                    .tasks = 2 * (to_format->count > to_move->count ? to_format->count : to_move->count),
                    .workers = shared->workers < slices ? shared->workers : slices,
                    .results = shared->results,
                    .result_size = sizeof *shared->results,
                    .work = shared->job->count,
                    .descriptors = descriptors,
                    .is_followed = true};

    for (const shared_file *file = shared->files; file < shared->files + shared->file_count; file++) {
        if (file->out) {
            pool.work.done += file->result->rows;
            pool.work.bytes += file->next_offset;
        }
    }
    for (uint32_t i = 0; i < to_move->count; i++) {
        const file_slice *slice = &to_move->slices[i];
        pool.work.done += slice->written.rows;
        descriptors[pool.descriptor_count++] = pf_scratch_descriptor(slice->text);
        if (i == 0 || slice->file != slice[-1].file)
            descriptors[pool.descriptor_count++] = pf_output_descriptor(slice->file->out);
    }
    for (uint32_t i = 0; i < to_format->count; i++) {
        PF_TRY(pf_scratch_open(&to_format->slices[i].text, err));
        descriptors[pool.descriptor_count++] = pf_scratch_descriptor(to_format->slices[i].text);
    }
    return op_pool_run(shared->job->call, &pool, err);
}

/* Writes in this process the rows that no worker has moved in, and closes the file. */
static sluice_status finish_shared_file(export_job *job, shared_file *file, sluice_error *err)
{
    const st_type_def *type = &st_snapshot_view(job->call->snapshot)->schema->types[file->type];
    pf_output *out = file->out;
    sluice_status status = SLUICE_OK;
    uint64_t rows = 0;

    file->out = NULL;
    job->count.done += file->result->rows; /* for the progress of the rest */
    if (file->rest.first < file->rest.end)
        status = write_rows(job, type, &file->rest, out, &rows, err);
    job->count.done -= file->result->rows;
    file->result->rows += rows;
    return finish_file(job, out, file->result, status, err);
}

/* Counts the slices that a round has moved, and gives an offset to those that it has formatted. */
static sluice_status end_round(shared_export *shared, sluice_error *err)
{
    for (uint32_t i = 0; i < shared->to_move.count; i++) {
        const file_slice *slice = &shared->to_move.slices[i];
        shared_file *file = slice->file;
        PF_ASSERT(slice->rows.first == file->rest.first && slice->offset == pf_output_bytes(file->out));
        PF_TRY(pf_output_skip(file->out, slice->written.bytes, err));
        file->rest.first = slice->rows.end;
        file->result->rows += slice->written.rows;
        shared->job->csv.has_formula |= slice->written.has_formula;
        if (file->rest.first == file->rest.end)
            PF_TRY(finish_shared_file(shared->job, file, err));
    }
    clear_slices(&shared->to_move);
    for (size_t i = 0; i < shared->to_format.count; i++) {
        file_slice *slice = &shared->to_format.slices[i];
        slice->written = shared->results[2 * i];
        slice->offset = slice->file->next_offset;
        slice->file->next_offset += slice->written.bytes;
    }
    shared->to_move = shared->to_format;
    shared->to_format.count = 0;
    return SLUICE_OK;
}

/* An export needs no temporary disk, nor more memory than one process has. So if the workers fail, the files stay open
 * and the result is OK: this process writes the rest, over any equal bytes of theirs, and meets any damage itself.
 * That holds for a failed move too, since the temporary files may be what has filled the output's disk. */
static sluice_status run_rounds(shared_export *shared, sluice_error *err)
{
    for (;;) {
        PF_TRY(plan_round(shared, err));
        if (shared->to_format.count + shared->to_move.count == 0)
            return SLUICE_OK;
        const sluice_status status = run_round(shared, err);
        if (status == SLUICE_CANCELLED)
            return status;
        if (status != SLUICE_OK) {
            pf_error_clear(err);
            return SLUICE_OK;
        }
        PF_TRY(end_round(shared, err));
    }
}

/* A pipe or a device has no offsets, so this process writes it at once. */
static sluice_status add_shared_file(shared_export *shared, const st_type_def *type, exported *files, sluice_error *err)
{
    export_job *job = shared->job;
    const uint32_t number = (uint32_t)(type - st_snapshot_view(job->call->snapshot)->schema->types);
    shared_file file = {.type = number, .result = &files[number]};
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(job->call->snapshot, type->table, &reader, err));
    file.rest.end = (uint64_t)st_table_reader_list(reader)->count << 32;
    PF_ASSERT(file.rest.end > 0);
    PF_TRY(open_file(job, type, &file.out, err));
    file.result->is_shared = true;
    if (!pf_output_is_shareable(file.out))
        return finish_shared_file(job, &file, err);
    shared->files[shared->file_count++] = file;
    return SLUICE_OK;
}

/* Writes each type that has well more than one worker's part of the bytes. */
static sluice_status export_shared_types(export_job *job, exported *files, sluice_error *err)
{
    const op_call *call = job->call;
    const st_view *view = st_snapshot_view(call->snapshot);
    const uint64_t which = op_number(call, "format");
    uint64_t bytes = 0, own = 0;
    unsigned workers = 1;
    sluice_status status;

    if (which >= sizeof formats / sizeof *formats || formats[which] == OP_FORMAT_ARROW_FILE)
        return SLUICE_OK;
    for (uint32_t i = 0; i < view->table_count; i++) {
        PF_TRY(st_table_stored_bytes(call->graph, view, &view->tables[i], &own, err));
        bytes += own;
    }
    PF_TRY(op_pool_workers(call, bytes, WORKER_BYTES, &workers, err));
    if (workers < 2)
        return SLUICE_OK;
    (void)pf_raise_descriptors(); /* two rounds take four for each worker */
    shared_export *shared = calloc(1, sizeof *shared + view->table_count * sizeof *shared->files);
    if (!shared)
        return pf_fail_memory(err);
    shared->job = job;
    shared->workers = workers;
    for (uint32_t i = 0; i < view->table_count; i++) {
        const st_type_def *type = st_schema_find_table(view->schema, view->tables[i].id);
        PF_GOTO(status, done, st_table_stored_bytes(call->graph, view, &view->tables[i], &own, err));
        if (type && own >= bytes / workers * 3 / 2)
            PF_GOTO(status, done, add_shared_file(shared, type, files, err));
    }
    status = run_rounds(shared, err);
done:
    clear_slices(&shared->to_format);
    clear_slices(&shared->to_move);
    for (shared_file *file = shared->files; file < shared->files + shared->file_count; file++) {
        if (status == SLUICE_OK && file->out)
            status = finish_shared_file(job, file, err);
        pf_output_discard(file->out);
    }
    free(shared);
    return status;
}

/* ---- all types ---- */

/* For the other types. The largest one limits what more workers gain. DuckDB has its own threads. */
static sluice_status count_workers(const export_job *job, unsigned *ret_workers, sluice_error *err)
{
    const op_call *call = job->call;
    const st_view *view = st_snapshot_view(call->snapshot);
    uint64_t bytes = 0, largest = 0;
    for (uint32_t i = 0; op_number(call, "format") < sizeof formats / sizeof *formats && i < view->table_count; i++) {
        const st_type_def *type = st_schema_find_table(view->schema, view->tables[i].id);
        uint64_t own = 0;
        if (type && !job->files[type - view->schema->types].is_shared)
            PF_TRY(st_table_stored_bytes(call->graph, view, &view->tables[i], &own, err));
        bytes += own;
        largest = own > largest ? own : largest;
    }
    PF_TRY(op_pool_workers(call, 2 * (bytes - largest), WORKER_BYTES, ret_workers, err));
    *ret_workers = *ret_workers < view->schema->type_count ? *ret_workers : view->schema->type_count;
    return SLUICE_OK;
}

static sluice_status export_all(export_job *job, bool one_file, exported *files, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->call->snapshot)->schema;
    op_pool pool = {.run = export_task,
                    .context = job,
                    .tasks = schema->type_count,
                    .results = files,
                    .result_size = sizeof *files};
    /* A local file gets its name only when it is complete, since part of one would load without an error. That would
     * replace an existing file, so the names are tried first. */
    for (uint32_t i = 0; !job->to_s3 && job->mode == PF_OUTPUT_NEW && i < (one_file ? 1 : schema->type_count); i++) {
        pf_output *out = NULL;
        PF_TRY(open_file(job, one_file ? NULL : &schema->types[i], &out, err));
        pf_output_discard(out);
    }
    if (!job->to_s3)
        job->mode = PF_OUTPUT_SWAP;
    if (one_file)
        return export_type(job, NULL, files, err);
    job->files = files;
    if (!job->to_s3) {
        PF_TRY(export_shared_types(job, files, err));
        PF_TRY(count_workers(job, &pool.workers, err));
    }
    for (uint32_t i = 0; pool.workers < 2 && i < schema->type_count; i++)
        if (!files[i].is_shared)
            PF_TRY(export_type(job, &schema->types[i], &files[i], err));
    pool.work = job->count;
    return pool.workers < 2 ? SLUICE_OK : op_pool_run(job->call, &pool, err);
}

static sluice_status report_files(op_call *call, bool one_file, const exported *files, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    uint64_t bytes = 0;
    bool has_formula = false;
    st_json *json = op_begin(call);
    op_put_object(json, "rows");
    for (uint32_t i = 0; i < (one_file ? 1 : schema->type_count); i++) {
        const char *name = one_file ? "graph" : schema->types[i].name;
        bytes += files[i].bytes;
        has_formula |= files[i].has_formula;
        if (!call->detail) {
            op_put_number(json, name, files[i].rows);
            continue;
        }
        char stem[OP_EXPORT_STEM_MAX] = "graph";
        if (!one_file)
            PF_TRY(op_export_stem(schema, &schema->types[i], stem, err));
        op_put_object(json, name);
        op_put_text(json, "stem", stem);
        op_put_text(json, "extension", extensions[op_number(call, "format")]);
        op_put_number(json, "rows", files[i].rows);
        op_put_number(json, "bytes", files[i].bytes);
        st_json_object_end(json);
    }
    st_json_object_end(json);
    op_put_number(json, "bytes", bytes);
    PF_TRY(op_end(call, err));
    if (has_formula)
        op_note(call, OP_FORMULA_WARNING);
    return SLUICE_OK;
}

static sluice_status run_export(op_call *call, sluice_error *err)
{
    export_job job = {.call = call,
                      .mode = op_given(call, "force") ? PF_OUTPUT_SWAP : PF_OUTPUT_NEW,
                      .count = {.unit = "rows"},
                      .csv = {.spreadsheet = op_given(call, "spreadsheet")},
                      .to_s3 = pf_is_s3_url(op_text(call, "directory")),
                      .s3 = {.proceed = op_on_waiting, .context = call}};
    uint64_t rows = 0;
    bool one_file = has_format(call, "graphml") || has_format(call, "cypher");
    if (job.csv.spreadsheet && op_number(call, "format") != 0)
        return pf_fail(err, SLUICE_USAGE, "--spreadsheet needs --format csv");
    PF_TRY(op_limit_memory_if_given(call, err));
    PF_TRY(op_pin(call, err));
    if (pf_path_is_inside(op_text(call, "directory"), call->path)) {
        pf_fail(err, SLUICE_USAGE, "the export would be inside the graph");
        pf_hint(err, "choose a directory outside the graph's");
        return SLUICE_USAGE;
    }
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    sluice_status status = job.to_s3 ? SLUICE_OK : pf_output_make_folder(op_text(call, "directory"), err);
    if (status != SLUICE_OK && status != SLUICE_ALREADY_EXISTS)
        return status;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        PF_TRY(st_snapshot_count(call->snapshot, &schema->types[i], &rows, err));
        if (!has_format(call, "cypher")) /* it has the values, wherever they are stored */
            PF_TRY(op_warn_of_export(call, &schema->types[i], err));
        job.count.total += rows;
    }
    exported *files = calloc((size_t)schema->type_count + 1, sizeof *files);
    status = files ? export_all(&job, one_file, files, err) : pf_fail_memory(err);
    if (status == SLUICE_OK && !one_file)
        status = export_schema(&job, err);
    if (status == SLUICE_OK)
        status = report_files(call, one_file, files, err);
    free(files);
    pf_s3_files_close(&job.s3);
    return status;
}

const op_def op_export_def = {.name = "export", .traits = OP_LOCAL, .fields = fields, .run = run_export};
