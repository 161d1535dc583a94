/*
 * Which loads are wide, and their plan (load_wide.h).
 *
 * Under a large schema, a load by label is wide if it goes into at least LEAST_TABLES tables, if its bound rows average
 * at most ST_ATTACHED_EDIT_MAX bytes for each, and if they and their records fit the parts of the memory below. Some
 * such loads are staged all the same, for example those that replace tables, have --where, delete nodes, have composite keys, update by
 * declared keys or violate a constraint. takes_records, here and in load_wide_records.c, has the conditions.
 *
 * In builds with failpoints, SLUICE_TEST_WIDE_TABLES replaces LEAST_TABLES.
 */
#include "adapters/load/load_wide.h"
#include "adapters/common/commit.h"
#include "adapters/common/growth.h"
#include "adapters/load/load_limit.h"
#include "adapters/load/load_respelled.h"
#include "adapters/load/sync/load_sync.h"
#include "platform/join.h"
#include "platform/process/memory.h"
#include "platform/test_switch.h"
#include "store/schema/large.h"

#define LEAST_TABLES 32
#define MEMORY_PART  16u /* for the records, whose model takes several times as much */
#define MEMORY_MAX   (UINT64_C(256) << 20)
#define INPUT_PART   4u /* of that, for the bound rows, which then about fill a log record */

static uint64_t memory_for_records(const co_load_options *options)
{
    const uint64_t part = (options->memory ? options->memory : pf_memory_limit() / 2) / MEMORY_PART;
    return pf_memory_part(MEMORY_PART, 0, part < MEMORY_MAX ? part : MEMORY_MAX);
}

static bool takes_records(const co_load_options *options, const st_schema *schema)
{
    uint64_t tables = 0, bytes = 0;

    for (uint32_t i = 0; i < options->input_count; i++) {
        if (options->checks_repeats && options->inputs[i].route->has_stored_rows) /* that takes staged rows */
            return false;
        tables += i == 0 || options->inputs[i].route->table != options->inputs[i - 1].route->table;
        bytes += options->inputs[i].route->bytes;
    }
    if (!st_schema_is_large(schema) || options->mode == CO_LOAD_OVERWRITE || options->where)
        return false;
    if (options->overwrites && options->max_deleted.text) /* only staging counts the net loss of all types */
        return false;
    return tables >= (uint64_t)pf_test_switch("SLUICE_TEST_WIDE_TABLES", LEAST_TABLES) &&
           bytes <= tables * ST_ATTACHED_EDIT_MAX && bytes <= memory_for_records(options) / INPUT_PART;
}

/* As the only item of a plan that no staged rows have. */
static sluice_status write_rejects(load_job *job, sluice_error *err)
{
    load_wide *wide = job->wide;
    char name[WK_SPOOL_NAME];
    wk_spool_file file;

    wide->outcomes.items[0].plan = CO_INPUTS_MAX + job->layout->number;
    wide->outcomes.items[0].items = 1;
    co_result_name_in(wide->outcomes.items[0].plan, &load_rejects_phase, 0, name);
    PF_TRY(wk_spool_begin(&job->runner.spool, name, &file, err));
    const sluice_status status = wk_spool_append(&file, wide->rejects.data, wide->rejects.length, err);
    if (status == SLUICE_OK)
        return wk_spool_end(&file, NULL, err);
    wk_spool_abandon(&file);
    return status;
}

sluice_status load_wide_open(load_job *job, st_snapshot *base, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    const st_schema *schema = load_schema(job->spec, base);
    const wk_executor *executor = job->runner.executor;

    PF_ASSERT(job->layout && !job->wide);
    if (!takes_records(options, schema))
        return SLUICE_OK;
    PF_TRY(PF_NEW(job->wide, 1, err));
    load_wide *wide = job->wide;
    *wide = (load_wide){.fits = true, .memory = memory_for_records(options)};
    PF_TRY(load_wide_read(job->spec, schema, wide, err));
    if (!wide->fits || (wide->records.count == 0 && options->mode != CO_LOAD_SYNC)) {
        load_wide_drop(job);
        return SLUICE_OK;
    }
    if (executor->advance)
        executor->advance(executor->context, wide->records.count, wide->input_bytes);
    return wide->rejected > 0 ? write_rejects(job, err) : SLUICE_OK;
}

void load_wide_drop(load_job *job)
{
    load_wide *wide = job->wide;

    if (!wide)
        return;
    free(wide->records.items);
    free(wide->types.items);
    free(wide->outcomes.items);
    pf_buffer_free(&wide->rejects);
    pf_arena_free(&wide->arena);
    st_schema_free(wide->schema);
    free(wide);
    job->wide = NULL;
}

/* As in load_sync_commit.c, the tables must equal the input at the commit, so all their rows are read. */
static sluice_status declare_sync(load_job *job, co_write *write, const load_wide_diff *diff, sluice_error *err)
{
    const load_wide *wide = job->wide;
    st_commit *commit = &write->delta.commit;

    (void)PF_JOIN(commit->kind, sizeof commit->kind, "sync");
    PF_TRY(load_limit_check_count(job->spec->options, commit->deleted, err));
    PF_TRY(ad_gate_branch(write, err));
    for (const load_wide_type *type = wide->types.items; type < wide->types.items + wide->types.count; type++) {
        PF_TRY(ad_gate_table(write, type->table, false, err));
        PF_TRY(co_read_set_add(&write->reads, &(co_read){CO_READ_ROW, {.table = type->table, .whole = true}}, err));
    }
    return load_sync_put_emptied(job, &diff->emptied.text, err);
}

static sluice_status plan_diff(load_job *job, co_write *write, load_wide_diff *diff, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    st_commit *commit = &write->delta.commit;

    PF_TRY(load_wide_compare(job, write, diff, err));
    PF_TRY(mut_plan_typed(write, diff->records.items, (uint32_t)diff->records.count, &(co_caller){0},
                          (st_watch){load_check_cancelled, job->runner.executor}, err));
    PF_TRY(load_find_respelled(job, write, err));
    job->outcome = commit->id;
    if (options->mode == CO_LOAD_SYNC)
        PF_TRY(declare_sync(job, write, diff, err));
    else if (options->dry_run) /* as with staging, it reports these only by type */
        commit->inserted = commit->updated = 0;
    if (!options->dry_run)
        return SLUICE_OK;
    return co_note_put(&job->runner.spool, LOAD_DRY_ROWS, 0, diff->rows, job->spec->input_count * sizeof *diff->rows,
                       NULL, err);
}

static sluice_status plan_records(void *job, co_write *write, sluice_error *err)
{
    load_wide_diff diff = {0};

    const sluice_status status = plan_diff(job, write, &diff, err);
    load_wide_diff_free(&diff);
    return status;
}

static sluice_status plan_with_schema(load_job *job, co_write *write, sluice_error *err)
{
    if (!job->wide->schema)
        PF_TRY(st_schema_copy(job->spec->options->evolved, &job->wide->schema, err));
    PF_TRY(ad_plan_grown(write, job->wide->schema, plan_records, job, err));
    return ad_gate_schema(write, err);
}

/* A mutation ends if an object that it deletes or updates has changed. A load plans again. */
static void make_reads_repeatable(co_read_set *reads)
{
    for (co_read *read = reads->reads; read < reads->reads + reads->count; read++)
        if (co_read_kind_ends(read->kind))
            read->kind = CO_READ_ROW;
}

static sluice_status plan(load_job *job, co_write *write, sluice_error *err)
{
    const load_spec *spec = job->spec;
    const st_view *base = st_snapshot_view(write->base);

    /* Its row blocks may go into any record, which only a large schema allows. */
    write->row_records = spec->options->evolved || st_schema_is_large(base->schema);
    write->arms = !write->row_records;
    write->delta.commit.rejected = job->wide->rejected;
    PF_TRY(spec->options->evolved ? plan_with_schema(job, write, err) : plan_records(job, write, err));
    write->arms |= write->request->creates;
    make_reads_repeatable(&write->reads);
    if (!spec->options->skip_bad_rows)
        return SLUICE_OK;
    return load_outcome_put(spec, &job->runner.spool, &job->outcome, job->wide->outcomes.items, err);
}

/* Neither cause is known before the plan. It finds violations in another order than a load reports them, and cannot skip a row.
 * It also copies the stored rows that it touches, endpoints included, whose sizes are unknown until they are read. */
static bool calls_for_staging(sluice_status status)
{
    return sluice_status_exit(status) == sluice_status_exit(SLUICE_INPUT_SYNTAX) || status == SLUICE_KEY_CONFLICT ||
           status == SLUICE_NOT_FOUND || status == SLUICE_RESOURCE_LIMIT;
}

sluice_status load_wide_plan(load_job *job, co_write *write, bool *ret_planned, sluice_error *err)
{
    const sluice_status status = plan(job, write, err);

    *ret_planned = status == SLUICE_OK;
    if (!calls_for_staging(status))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}
