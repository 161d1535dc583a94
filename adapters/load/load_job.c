/*
 * The load as a job: what each process opens, and what the leader does around the write.
 *
 * The leader can die anywhere. Its successor finds the results of finished tasks in the attempt's directory, and its
 * commit, if there is one, by the operation id; its intent, if it was armed, by recovery at the barrier.
 */
#include "adapters/load/load_mode.h"
#include "adapters/registry.h"

static sluice_status open_job(void *context, const void *spec, sluice_error *err)
{
    load_job *job = context;
    job->spec = spec;
    return load_files_open(job, err);
}

static void close_job(void *context)
{
    load_payload_drop(context);
    load_files_close(context);
}

/* The tables that it writes or probes, so that an intent in the way is met before any work. */
static sluice_status find_tables(load_job *job, uint64_t *tables, uint32_t *ret_count, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    *ret_count = 0;
    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->source.name, job->spec->source.at, &snapshot, err));
    const st_schema *schema = load_schema(job->spec, snapshot);
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const st_type_def *type = st_schema_find(schema, job->spec->inputs[i].type);
        if (!type) /* the payload refuses it, unless the load is a retry */
            continue;
        tables[(*ret_count)++] = type->table;
        if (type->edge) {
            tables[(*ret_count)++] = schema->types[type->from].table;
            tables[(*ret_count)++] = schema->types[type->to].table;
        }
    }
    st_snapshot_close(snapshot);
    return SLUICE_OK;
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
    co_request request = job->spec->job.request;
    uint64_t *tables = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(tables, 3 * (size_t)job->spec->input_count, err));
    PF_GOTO(status, done, find_tables(job, tables, &request.table_count, err));
    request.tables = tables;
    PF_GOTO(status, done, co_job_write(&job->runner, &request, &ad_load, &answer->job, err));
    if (job->spec->options->skip_bad_rows && answer->job.found)
        status = load_skip_again(job, receipt, err);
    else if (job->spec->options->dry_run && !receipt->committed && job->plan.base)
        status = note_dry_rows(job, err);
    if (status != SLUICE_OK)
        co_write_stands(receipt, err);
    answer->outcome = receipt->committed ? receipt->commit : job->outcome;
    answer->request = job->request;
    answer->older = job->older;
    for (uint32_t i = 0; job->spec->options->ignore_unknown && i < job->catalogue.count; i++)
        wk_unknown_add(answer->unknown, job->catalogue.items[i].unknown);
done:
    load_plan_drop(job);
    free(tables);
    return status;
}

const co_job_type load_job_type = {sizeof(load_job), sizeof(load_answer), open_job, close_job, lead};
