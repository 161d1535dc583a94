/*
 * The sizes of the tables in the result of a maintenance job (maintain_job.h).
 *
 * They are those just before and just after its commit. But nothing keeps gc from these two states once the commit is
 * published. So each plan notes the sizes of the tables that it changes, and if a state has expired, the result compares
 * the last note with the head. A repeated request has no note, and then gets the head's sizes twice.
 */
#include "adapters/maintain/maintain_job.h"
#include "coord/stages/commit_outcome.h"
#include "store/read/reader.h"
#include <stdlib.h>

#define HEAD_TRIES 8u

typedef struct noted_size {
    uint64_t table; /* first, for pf_compare_u64 */
    co_maintain_size size;
} noted_size;

static const co_input sizes_input = {.name = "sizes", .limit = CO_INPUTS_MAX}; /* only the job's owner reads it */

/* Of the stored list, as `status` shows it. A reader's has fewer fragments. */
static sluice_status measure(st_snapshot *snapshot, uint64_t table, co_maintain_size *ret_size, sluice_error *err)
{
    st_table_list list = {0};
    *ret_size = (co_maintain_size){0};
    if (!st_schema_find_table(st_snapshot_view(snapshot)->schema, table))
        return SLUICE_OK;
    PF_TRY(st_table_materialise(snapshot->graph, snapshot->view, table, &list, err));
    ret_size->fragments = list.count;
    for (uint32_t i = 0; i < list.count; i++)
        ret_size->indexed += st_adjacency_is_named_with_far(&list.fragments[i].index.out);
    const sluice_status status = st_list_stored_bytes(&list, &ret_size->bytes, err);
    st_table_list_free(&list);
    return status;
}

/* ---- the leader ---- */

sluice_status maintain_sizes_note(const maintain_job *job, const co_write *write, sluice_error *err)
{
    const st_delta *delta = &write->delta;
    const size_t count = (size_t)delta->edit_count + delta->fold_count;
    noted_size *sizes = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(sizes, count, err));
    for (size_t i = 0; i < count; i++) {
        sizes[i].table = i < delta->edit_count ? delta->edits[i].edit.table : delta->folds[i - delta->edit_count].table;
        PF_GOTO(status, done, measure(write->base, sizes[i].table, &sizes[i].size, err));
    }
    qsort(sizes, count, sizeof *sizes, pf_compare_u64);
    status = co_input_add(&job->runner, &sizes_input, sizes, count * sizeof *sizes, &(uint32_t){0}, err);
done:
    free(sizes);
    return status;
}

/* ---- the owner ---- */

void co_maintain_result_free(co_maintain_result *result)
{
    free(result->tables);
    result->tables = NULL;
    result->table_count = 0;
}

static bool has_table(const co_maintain_result *result, uint64_t table)
{
    for (uint32_t i = 0; i < result->table_count; i++)
        if (result->tables[i].table == table)
            return true;
    return false;
}

static sluice_status add_table(st_snapshot *snapshot, uint64_t table, co_maintain_result *result, sluice_error *err)
{
    struct co_maintain_table *into = &result->tables[result->table_count++];

    into->table = table;
    PF_TRY(measure(snapshot, table, &into->after, err));
    into->before = into->after;
    return SLUICE_OK;
}

/* A purge of nodes includes their edges, for the key directories. */
static sluice_status add_referring_tables(st_snapshot *snapshot, co_maintain_result *result, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (!type->edge || has_table(result, type->table))
            continue;
        if (has_table(result, schema->types[type->from].table) || has_table(result, schema->types[type->to].table))
            PF_TRY(add_table(snapshot, type->table, result, err));
    }
    return SLUICE_OK;
}

/* Replaces result->tables, with both sizes of each table from one commit (NULL: the head). */
static sluice_status measure_at(st_graph *graph, const co_maintain_options *options, const char *commit,
                                co_maintain_result *result, sluice_error *err)
{
    const bool named = options->type_count > 0;
    st_snapshot *snapshot = NULL;
    sluice_status status;

    co_maintain_result_free(result);
    PF_TRY(st_snapshot_open(graph, options->branch, commit, &snapshot, err));
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const uint32_t count = named ? options->type_count : schema->type_count;
    PF_GOTO(status, done, PF_NEW(result->tables, (size_t)schema->type_count + 1, err));
    for (uint32_t i = 0; i < count; i++) {
        const st_type_def *type = named ? st_schema_find(schema, options->types[i]) : &schema->types[i];
        if (!type || (named && has_table(result, type->table)))
            continue;
        PF_GOTO(status, done, add_table(snapshot, type->table, result, err));
    }
    if (named && options->purge)
        status = add_referring_tables(snapshot, result, err);
done:
    st_snapshot_close(snapshot);
    return status;
}

/* On an object store, gc does not see a reader's pin, so a head can expire while it is measured. */
sluice_status co_maintain_measure(st_graph *graph, const co_maintain_options *options, co_maintain_result *result,
                                  sluice_error *err)
{
    for (unsigned tries = 1;; tries++) {
        const sluice_status status = measure_at(graph, options, NULL, result, err);
        if (status != SLUICE_NOT_FOUND || tries == HEAD_TRIES)
            return status;
        pf_error_clear(err);
    }
}

/* The commit before a commit. */
static sluice_status parent_of(st_graph *graph, const co_receipt *receipt, pf_id *ret_parent, sluice_error *err)
{
    st_log *log = NULL;
    int64_t clock_us = 0;
    PF_TRY(st_graph_log(graph, receipt->incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    return co_commit_origin(graph, receipt, ret_parent, &clock_us, err);
}

static sluice_status measure_around_commit(const maintain_spec *spec, co_maintain_result *result, sluice_error *err)
{
    st_graph *graph = spec->job.graph;
    st_snapshot *before = NULL;
    char commit[PF_ID_TEXT];
    pf_id parent;
    sluice_status status;

    PF_TRY(parent_of(graph, &result->receipt, &parent, err));
    pf_id_text(&parent, commit);
    PF_TRY(st_snapshot_open(graph, spec->options->branch, commit, &before, err));
    pf_id_text(&result->receipt.commit, commit);
    PF_GOTO(status, done, measure_at(graph, spec->options, commit, result, err));
    for (uint32_t i = 0; i < result->table_count; i++)
        PF_GOTO(status, done, measure(before, result->tables[i].table, &result->tables[i].before, err));
done:
    st_snapshot_close(before);
    return status;
}

static sluice_status apply_last_note(const co_job *job, co_maintain_result *result, sluice_error *err)
{
    pf_buffer buffer = {0};
    co_result note;
    uint32_t notes = 0;
    sluice_status status;

    PF_TRY(co_input_count(&(co_runner){.spool = job->spool}, &sizes_input, &notes, err));
    if (notes == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, co_input_read(&job->spool, &sizes_input, notes - 1, &buffer, &note, err));
    for (uint32_t i = 0; i < result->table_count; i++) {
        const noted_size *noted =
            bsearch(&result->tables[i].table, note.data, note.length / sizeof *noted, sizeof *noted, pf_compare_u64);
        if (noted)
            result->tables[i].before = noted->size;
    }
done:
    pf_buffer_free(&buffer);
    return status;
}

sluice_status maintain_sizes_report(const maintain_spec *spec, co_maintain_result *result, sluice_error *err)
{
    if (!result->receipt.committed)
        return co_maintain_measure(spec->job.graph, spec->options, result, err);
    const sluice_status status = measure_around_commit(spec, result, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    PF_TRY(co_maintain_measure(spec->job.graph, spec->options, result, err));
    return apply_last_note(&spec->job, result, err);
}
