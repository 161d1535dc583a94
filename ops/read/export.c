/*
 * export: one file per type and a hidden one with the schema, or one GraphML file, from one snapshot. Importing them
 * gives an equal graph, up to row ids. The format cypher is one script instead, which a shell runs (ops/output/cypher.h).
 *
 * Workers write whole types. Types that would keep the others waiting are shared among them first (export_shared.c).
 */
#include "ops/read/export.h"
#include "ops/cypher/statement.h"
#include "ops/operation.h"
#include "ops/output/cypher.h"
#include "ops/output/export_schema.h"
#include "ops/output/graphml.h"
#include "ops/pool.h"
#include "ops/read/export_job.h"
#include "ops/read/shown.h"
#include "ops/sql/sql.h"
#include "platform/check.h"
#include "platform/files/decode.h"
#include "platform/files/path.h"
#include "store/state/footprint.h"
#include <stdlib.h>
#include <string.h>

static const op_field fields[] = {
    {"directory", 0, OP_TEXT, "DIR", "the directory, or s3://BUCKET/PREFIX, for the files",
     OP_OPERAND | OP_REQUIRED | OP_OUTPUT},
    {"format", 0, OP_CHOICE, "csv|jsonl|arrow|parquet|graphml|cypher", "the file format (default: csv)", 0},
    {"force", 0, OP_FLAG, NULL, "replace existing files", 0},
    {"verbatim", 0, OP_FLAG, NULL, "CSV: put no ' before text that a spreadsheet would run", 0},
    {"spreadsheet", 0, OP_FLAG, NULL, "CSV: put ' also before text that it would only compute, such as +47-555", 0},
    {"strict", 0, OP_FLAG, NULL, "cypher: fail without a file if the script would change a value (the default)", 0},
    {"no-strict", 0, OP_FLAG, NULL, "only warn of that", 0},
    {"allow", 0, OP_LIST, "CODE", "accept the warnings with this code (repeatable)", OP_ONE_OR_MORE},
    OP_POOL_WORKERS_FIELD,
    OP_OPTIONAL_MEMORY_FIELD,
    OP_SNAPSHOT_FIELDS,
    {0},
};
static const char *const extensions[] = {"csv", "jsonl", "arrow", "parquet", "graphml", "cypher"};
static const op_format formats[] = {OP_FORMAT_CSV, OP_FORMAT_JSONL, OP_FORMAT_ARROW_FILE};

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

static int drop_bytes(void *context, const void *bytes, size_t length)
{
    (void)context;
    (void)bytes;
    (void)length;
    return 0;
}

sluice_status op_export_rows(export_job *job, const st_type_def *type, const st_slice *slice, pf_output *out,
                             uint64_t *ret_rows, sluice_error *err)
{
    const op_format format = formats[op_number(job->call, "format")];
    const bool has_header = !slice || slice->first == 0;
    pf_output *nowhere = NULL;
    st_source *source = NULL;
    st_source_scan *scan = NULL;
    op_rows rows = {0};
    const st_column_spec **specs = NULL;
    const st_column **columns = NULL;
    sluice_status status;
    *ret_rows = 0;
    PF_TRY(st_source_open(job->call->snapshot, type->name, ST_WANT_ANY, &source, err));
    PF_GOTO(status, done, st_source_describe_export(source, op_form_of(format), err));
    const uint32_t count = source->count;
    const st_reading reading = {.count = count, .row_ids = op_has_row_id(type), .slice = slice};
    PF_GOTO(status, done, st_source_scan_open(source, &reading, &scan, err));
    PF_GOTO(status, done, PF_NEW(specs, count, err));
    PF_GOTO(status, done, PF_NEW(columns, count, err));
    for (uint32_t i = 0; i < count; i++)
        specs[i] = &source->specs[i];
    if (!has_header)
        PF_GOTO(status, done, pf_output_open_sink(drop_bytes, NULL, &nowhere, err));
    PF_GOTO(
        status, done,
        op_rows_begin(&rows, format, has_header ? out : nowhere, specs, count, op_has_row_id(type), &job->csv, err));
    rows.out = out;
    for (;;) {
        const st_batch *batch;
        PF_GOTO(status, done, st_source_scan_next(scan, &batch, err));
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
    st_source_scan_close(scan);
    st_source_close(source);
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
sluice_status op_export_open(export_job *job, const st_type_def *type, pf_output **ret_out, sluice_error *err)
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

static sluice_status write_schema(const pf_buffer *text, bool has_marks, pf_output *out, sluice_error *err)
{
    static const char declaration[] = "\n  \"" OP_EXPORT_TEXT_MARKS "\": true,";

    PF_ASSERT(text->data[0] == '{');
    PF_TRY(pf_output_write(out, text->data, 1, err));
    if (has_marks)
        PF_TRY(pf_output_write(out, declaration, strlen(declaration), err));
    return pf_output_write(out, text->data + 1, text->length - 1, err);
}

/* Comes last, and replaces the schema of an earlier export, whose files are gone or have other names. */
static sluice_status export_schema(export_job *job, const exported *files, sluice_error *err)
{
    pf_buffer text = {0};
    bool has_marks = false;
    pf_output *out = NULL;

    for (uint32_t i = 0; i < st_snapshot_view(job->call->snapshot)->schema->type_count; i++)
        has_marks |= files[i].has_mark;
    job->mode = PF_OUTPUT_SWAP;
    PF_TRY(open_path(job, OP_EXPORT_SCHEMA, "", OP_EXPORT_SCHEMA_END, &out, err));
    sluice_status status = op_export_schema_text(job->call, &text, err);
    if (status == SLUICE_OK)
        status = write_schema(&text, has_marks, out, err);
    pf_buffer_free(&text);
    return close_file(job, out, status, err);
}

sluice_status op_export_finish(export_job *job, pf_output *out, exported *file, sluice_status status, sluice_error *err)
{
    file->bytes = pf_output_bytes(out);
    file->has_mark = job->csv.has_mark;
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
    PF_TRY(op_export_open(job, type, &out, err));
    ret_file->rows = job->count.total;
    if (has_format(call, "cypher"))
        status = op_write_cypher(call, ret_file->rows, op_query_memory(call), out, err);
    else if (!type)
        status = op_write_graphml(call, ret_file->rows, out, err);
    else if (which < sizeof formats / sizeof *formats)
        status = op_export_rows(job, type, NULL, out, &ret_file->rows, err);
    else if ((status = st_snapshot_count(call->snapshot, type, &ret_file->rows, err)) == SLUICE_OK)
        status = op_write_parquet(call, type, out, err);
    return op_export_finish(job, out, ret_file, status, err);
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
            PF_TRY(st_table_plain_bytes(call->graph, view, &view->tables[i], &own, err));
        bytes += own;
        largest = own > largest ? own : largest;
    }
    PF_TRY(op_pool_workers(call, 2 * (bytes - largest), OP_EXPORT_WORKER_BYTES, ret_workers, err));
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
        PF_TRY(op_export_open(job, one_file ? NULL : &schema->types[i], &out, err));
        pf_output_discard(out);
    }
    if (!job->to_s3)
        job->mode = PF_OUTPUT_SWAP;
    if (one_file)
        return export_type(job, NULL, files, err);
    job->files = files;
    if (!job->to_s3) {
        if (has_format(job->call, "csv") || has_format(job->call, "jsonl"))
            PF_TRY(op_export_shared_types(job, files, err));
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
    st_json *json = op_begin(call);
    op_put_object(json, "rows");
    for (uint32_t i = 0; i < (one_file ? 1 : schema->type_count); i++) {
        const char *name = one_file ? "graph" : schema->types[i].name;
        bytes += files[i].bytes;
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
    return op_end(call, err);
}

/* ---- an earlier export ---- */

/* Fails if the directory still has the file of a type that the graph no longer has. */
static sluice_status check_stale_files(const op_call *call, const st_schema *earlier, pf_arena *arena,
                                       sluice_error *err)
{
    char stem[OP_EXPORT_STEM_MAX];

    for (const st_type_def *type = earlier->types; type < earlier->types + earlier->type_count; type++) {
        if (st_schema_find(st_snapshot_view(call->snapshot)->schema, type->name))
            continue;
        PF_TRY(op_export_stem(earlier, type, stem, err));
        const char *path =
            pf_arena_format(arena, "%s/%s.%s", op_text(call, "directory"), stem, extensions[op_number(call, "format")]);
        if (!path)
            return pf_fail_memory(err);
        if (!pf_path_exists(path))
            continue;
        (void)pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the directory has a file of an earlier export",
                              "%s is from an earlier export, and this one has no type %s", path, type->name);
        pf_hint(err, "remove the earlier export's files, or choose an empty directory");
        return SLUICE_ALREADY_EXISTS;
    }
    return SLUICE_OK;
}

/* A reader of the directory would take the files that remain of it for a part of this export. */
static sluice_status check_earlier_export(const op_call *call, sluice_error *err)
{
    pf_arena arena = {0};
    pf_buffer text = {0};
    st_schema *earlier = NULL;
    sluice_status status = SLUICE_OK;
    const char *path = pf_arena_format(&arena, "%s/" OP_EXPORT_SCHEMA "%s" OP_EXPORT_SCHEMA_END,
                                       op_text(call, "directory"), extensions[op_number(call, "format")]);

    if (!path)
        return pf_fail_memory(err);
    if (!pf_path_exists(path))
        goto done;
    PF_GOTO(status, done, pf_input_read_text(path, ST_SCHEMA_FILE_MAX, &text, err));
    PF_GOTO(status, done, st_schema_parse((const char *)text.data, text.length, path, &earlier, err));
    status = check_stale_files(call, earlier, &arena, err);
done:
    st_schema_free(earlier);
    pf_buffer_free(&text);
    pf_arena_free(&arena);
    return status;
}

static sluice_status run_export(op_call *call, sluice_error *err)
{
    export_job job = {
        .call = call,
        .mode = op_given(call, "force") ? PF_OUTPUT_SWAP : PF_OUTPUT_NEW,
        .count = {.unit = "rows"},
        .csv = {.spreadsheet = op_given(call, "spreadsheet"), .marks_reversibly = !op_given(call, "verbatim")},
        .to_s3 = pf_is_s3_url(op_text(call, "directory")),
        .s3 = {.proceed = op_on_waiting, .context = call}};
    uint64_t rows = 0;
    bool one_file = has_format(call, "graphml") || has_format(call, "cypher");
    if (job.csv.spreadsheet && op_number(call, "format") != 0)
        return pf_fail(err, SLUICE_USAGE, "--spreadsheet needs --format csv");
    if (job.csv.spreadsheet && op_given(call, "verbatim"))
        return pf_fail(err, SLUICE_USAGE, "--spreadsheet and --verbatim cannot be combined");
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
    if (!job.to_s3 && !one_file)
        PF_TRY(check_earlier_export(call, err));
    for (uint32_t i = 0; i < schema->type_count; i++) {
        PF_TRY(st_snapshot_count(call->snapshot, &schema->types[i], &rows, err));
        job.count.total += rows;
    }
    exported *files = calloc((size_t)schema->type_count + 1, sizeof *files);
    status = files ? export_all(&job, one_file, files, err) : pf_fail_memory(err);
    if (status == SLUICE_OK && !one_file)
        status = export_schema(&job, files, err);
    if (status == SLUICE_OK)
        status = report_files(call, one_file, files, err);
    free(files);
    pf_s3_files_close(&job.s3);
    return status;
}

const op_def op_export_def = {.name = "export", .traits = OP_LOCAL, .fields = fields, .run = run_export};
