/*
 * The resources of an import: its request, its open files and its memory.
 */
#include "ops/input/formats/job.h"
#include "platform/check.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
#include "store/bucket/heartbeat.h"
#include "store/schema/labels.h"
#include <stdio.h>

const char *imp_format(imp_job *job, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = pf_arena_vformat(&job->arena, fmt, args);
    va_end(args);
    if (text && job->task && PF_ARRAY_PUSH(&job->task->texts, NULL, text) != SLUICE_OK)
        job->arena.failed = true;
    return text ? text : "";
}

sluice_status imp_fail_with(const imp_table *table, wk_fault *fault, sluice_error *err)
{
    if (table->is_one_of_several)
        wk_hint_name_input(fault, table->given.path);
    return wk_fault_fail(fault, table->given.path, err);
}

sluice_status imp_fail(const imp_table *table, uint64_t line, sluice_status code, const char *hint, sluice_error *err,
                       const char *fmt, ...)
{
    wk_fault fault = {.code = code, .line = line, .argument = table->number};
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(fault.text, sizeof fault.text, fmt, args);
    va_end(args);
    (void)snprintf(fault.hint, sizeof fault.hint, "%s", hint ? hint : "");
    return imp_fail_with(table, &fault, err);
}

const op_value *imp_option(const imp_job *job, const char *name)
{
    static const op_value absent;
    int index = op_field_index(job->call->op, name);
    return index < 0 ? &absent : &job->call->values[index];
}

bool imp_replaces_types(const imp_job *job)
{
    return job->options.mode == CO_LOAD_OVERWRITE || (job->options.mode == CO_LOAD_SYNC && !job->options.where);
}

sluice_status imp_need_all_rows(const imp_job *job, sluice_error *err)
{
    return job->sampled ? pf_fail(err, SLUICE_INPUT_SYNTAX, "a sample of the rows is not enough") : SLUICE_OK;
}

sluice_status imp_check_in(const imp_job *job, sluice_error *err)
{
    if (job->call->graph)
        st_bucket_heartbeat(st_graph_volume(job->call->graph));
    return op_check_cancelled(job->call, err);
}

sluice_status imp_advance(imp_job *job, uint64_t rows, sluice_error *err)
{
    const char *unit = job->has_triples ? "triples" : "rows";

    if (job->task)
        job->call->advance(job->call->context, rows, 0);
    else
        PF_TRY(op_progress(job->call, &(op_work){.unit = unit, .done = job->rows_read += rows}, err));
    return imp_check_in(job, err);
}

/* ---- inputs ---- */

sluice_status imp_snapshot(imp_job *job, st_snapshot **ret_snapshot, sluice_error *err)
{
    co_source source = {0};
    if (!job->options.create_branch)
        return st_snapshot_open(job->graph, job->options.branch, NULL, ret_snapshot, err);
    sluice_status status = co_source_find(job->graph, job->options.from, NULL, &source, err);
    if (status == SLUICE_OK)
        status = st_snapshot_open(job->graph, source.name, source.at, ret_snapshot, err);
    co_source_close(&source);
    return status;
}

sluice_status imp_read_base(imp_job *job, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    sluice_error error = {0};

    if (!job->options.graph_path)
        return SLUICE_OK;
    sluice_status status =
        job->graph ? SLUICE_OK : op_graph_open(job->options.graph_path, PF_READ, &job->graph, &error);
    if (status == SLUICE_NOT_FOUND ||
        (status == SLUICE_UNSUPPORTED_FORMAT && !pf_path_exists(imp_format(job, "%s/FORMAT", job->options.graph_path))))
        return SLUICE_OK;
    if (status != SLUICE_OK && err)
        *err = error;
    PF_TRY(status);
    PF_TRY(imp_snapshot(job, &snapshot, err));
    st_schema_free(job->base);
    job->base = st_schema_share(st_snapshot_view(snapshot)->schema);
    st_snapshot_close(snapshot);
    return SLUICE_OK;
}

void imp_forget_steps(imp_job *job)
{
    job->options.evolved = job->options.evolved_from = NULL;
}

void imp_forget_moves(imp_job *job)
{
    while (job->options.moved_count > 0)
        st_row_set_free(job->options.moved[--job->options.moved_count].ids);
}

void imp_close(imp_job *job)
{
    imp_forget_moves(job);
    for (uint32_t i = 0; i < job->table_count; i++)
        imp_table_close(&job->tables[i]);
    imp_keys_clear(job);
    load_spec_close(&job->spec);
    imp_streams_close(job);
    pf_buffer_free(&job->skipped);
    st_snapshot_close(job->seen);
    pf_s3_files_close(&job->s3);
    for (size_t i = 0; i < job->copies.count; i++)
        pf_scratch_close(job->copies.items[i]);
    st_tree_free(job->tree);
    st_schema_free(job->schema);
    imp_forget_steps(job);
    st_schema_free(job->grown);
    st_schema_free(job->exported);
    st_schema_free(job->recalled_schema);
    st_schema_free(job->base);
    st_labels_free(&job->shared_labels);
    st_labels_free(&job->shared_nodes);
    if (job->graph && job->graph != job->call->graph)
        st_graph_close(job->graph);
    pf_buffer *buffers[] = {&job->plan, &job->schema_text, &job->request, &job->inputs, &job->key, &job->datum.buffer};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++)
        pf_buffer_free(buffers[i]);
    pf_arena_free(&job->arena);
}

sluice_status imp_write_file(imp_job *job, const char *field, const pf_buffer *text, sluice_error *err)
{
    const char *path = op_text(job->call, field), *graph = job->options.graph_path;
    bool named = strcmp(path, "-") != 0;
    pf_output *out = NULL;

    for (uint32_t i = 0; named && i < job->table_count; i++)
        if (pf_path_is_input(path, job->tables[i].given.path))
            return pf_fail_private(err, SLUICE_USAGE, "an output file is also an input",
                                   "--%s %s: this file is also an input", field, path);
    if (named && graph && pf_path_is_inside(path, graph))
        return pf_fail_private(err, SLUICE_USAGE, "an output file is inside the graph",
                               "--%s %s: this is inside the graph's directory", field, path);
    PF_TRY(pf_output_open(path, PF_OUTPUT_SWAP, &out, err));
    (void)pf_output_write(out, text->data, text->length, NULL); /* closing repeats its error, and keeps the old file */
    return pf_output_close(out, true, err);
}
