/*
 * The load as a job: what each process opens, and what the leader does around the write.
 *
 * The leader can die anywhere. Its successor finds the results of finished tasks in the attempt's directory, and its
 * commit, if there is one, by the operation id; its intent, if it was armed, by recovery at the barrier.
 */
#include "adapters/load/load_review.h"
#include "adapters/load/load_unused.h"
#include "adapters/load/load_wide.h"
#include "adapters/registry.h"
#include "store/labels/source.h"

static sluice_status open_job(void *context, const void *spec, sluice_error *err)
{
    load_job *job = context;
    job->spec = spec;
    return job->spec->options->binder ? load_bound_open(job, err) : load_files_open(job, err);
}

static void close_job(void *context)
{
    load_job *job = context;

    load_wide_drop(job);
    load_payload_drop(job);
    load_files_close(job);
    load_bound_close(job);
    load_scoped_free(&job->scoped);
}

typedef PF_ARRAY(uint64_t) table_list;

static sluice_status add_tables(table_list *tables, const st_schema *schema, const st_type_def *type, sluice_error *err)
{
    PF_TRY(PF_ARRAY_PUSH(tables, err, type->table));
    if (!type->edge)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(tables, err, schema->types[type->from].table));
    return PF_ARRAY_PUSH(tables, err, schema->types[type->to].table);
}

/* A name that means nothing adds none: the payload refuses it, unless the load is a retry or adds the label. */
static sluice_status add_named_tables(table_list *tables, const load_spec *spec, const st_schema *schema,
                                      const char *name, sluice_error *err)
{
    const st_type_def *type = st_schema_find(schema, name);
    st_source *source = NULL;

    if (type || !spec->options->binder)
        return type ? add_tables(tables, schema, type, err) : SLUICE_OK;
    sluice_status status = st_source_find(schema, name, ST_WANT_ANY, &source, err);
    for (uint32_t i = 0; status == SLUICE_OK && source && i < source->part_count; i++)
        status = add_tables(tables, schema, source->parts[i].type, err);
    st_source_close(source);
    return status;
}

/* The tables that it writes or probes, so that an intent in the way is met before any work. */
static sluice_status find_tables(const load_job *job, const load_spec *spec, table_list *tables, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    sluice_status status = st_snapshot_open(job->runner.graph, spec->source.name, spec->source.at, &snapshot, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < spec->input_count; i++)
        if (i == 0 || strcmp(spec->inputs[i].type, spec->inputs[i - 1].type) != 0)
            status = add_named_tables(tables, spec, load_schema(spec, snapshot), spec->inputs[i].type, err);
    st_snapshot_close(snapshot);
    return status;
}

static uint64_t count_added(const load_job *job, const st_type_def *type)
{
    const wk_catalogue *added = job->plan.added;
    uint64_t rows = 0;

    for (uint32_t i = 0; i < added->count; i++)
        if (added->items[i].table == type->table)
            rows += added->items[i].add.fragment.rows - load_row_sets_count(added->dead, i);
    return rows;
}

/* No commit has the counts of a dry run. */
static sluice_status note_dry_rows(load_job *job, sluice_error *err)
{
    const load_mode *mode = job->spec->mode;
    const st_schema *schema = job->payload.schema;
    const uint32_t count = job->spec->input_count;
    uint64_t *rows = NULL;

    PF_TRY(PF_NEW(rows, count, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        uint32_t input = 0;
        while (input < count && job->files[input].columns.type->table != type->table)
            input++;
        if (input < count)
            rows[input] = (mode->count ? mode->count : count_added)(job, type);
    }
    sluice_status status = co_note_put(&job->runner.spool, LOAD_DRY_ROWS, 0, rows, count * sizeof *rows, NULL, err);
    free(rows);
    return status;
}

static sluice_status lead(void *context, void *result, sluice_error *err)
{
    load_job *job = context;
    load_answer *answer = result;
    const co_receipt *receipt = &answer->job.receipt;
    const load_spec *given = load_given(job)->spec;
    co_request request = given->job.request;
    table_list tables = {0};
    sluice_status status;

    PF_GOTO(status, done, find_tables(job, given, &tables, err));
    request.tables = tables.items;
    request.table_count = (uint32_t)tables.count;
    PF_GOTO(status, done, co_job_write(&job->runner, &request, &ad_load, &answer->job, err));
    (void)load_delete_unused(job, &answer->job, &(sluice_error){0}); /* the commit stands, and gc removes the rest */
    if (job->spec->options->skip_bad_rows && answer->job.found)
        status = load_skip_again(job, receipt, err);
    else if (job->spec->options->dry_run && !receipt->committed && job->plan.base)
        status = note_dry_rows(job, err);
    if (status != SLUICE_OK)
        co_write_stands(receipt, err);
    load_answer_plan(job, answer);
    if (receipt->committed) /* perhaps by an earlier leader */
        answer->outcome = receipt->commit;
    answer->request = job->request;
    answer->older = job->older;
    answer->superseded = receipt->repeated ? 0 : job->superseded;
done:
    load_plan_drop(job);
    free(tables.items);
    return status;
}

const co_job_type load_job_type = {sizeof(load_job), sizeof(load_answer), open_job, close_job, lead};
