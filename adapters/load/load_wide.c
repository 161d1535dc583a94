/* Which loads are wide, and their plan (load_wide.h). In builds with failpoints, SLUICE_TEST_WIDE_TABLES replaces LEAST_TABLES. */
#include "adapters/load/load_wide.h"
#include "adapters/common/commit.h"
#include "adapters/common/growth.h"
#include "adapters/load/load_sync.h"
#include "platform/join.h"
#include "platform/process/memory.h"
#include "platform/test_switch.h"
#include "store/graph/schemas.h"

#define LEAST_TABLES 32
#define MEMORY_PART  16u /* for the records, whose model takes several times as much */
#define MEMORY_MAX   (UINT64_C(256) << 20)
#define TEXT_PART    4u /* of that, for the extracted text, whose rows then about fill a log record */

/* The caller's process holds the records, and the job's memory limit is not enforced there. */
static uint64_t memory_for_records(const co_load_options *options)
{
    const uint64_t part = (options->memory ? options->memory : pf_memory_limit() / 2) / MEMORY_PART;
    return pf_memory_part(MEMORY_PART, 0, part < MEMORY_MAX ? part : MEMORY_MAX);
}

bool load_is_wide(const co_load_options *options)
{
    uint64_t tables = 0, bytes = 0;

    if (!options->basis || !options->basis->by_type)
        return false;
    for (uint32_t i = 0; i < options->input_count; i++) {
        tables += i == 0 || options->inputs[i].type != options->inputs[i - 1].type;
        bytes += options->inputs[i].source->size;
    }
    return tables >= (uint64_t)pf_test_switch("SLUICE_TEST_WIDE_TABLES", LEAST_TABLES) &&
           bytes <= tables * ST_ATTACHED_EDIT_MAX && bytes <= memory_for_records(options) / TEXT_PART;
}

/* As the only item of plan 0. */
static sluice_status write_rejects(load_job *job, sluice_error *err)
{
    const pf_buffer *lines = &job->spec->wide->rejects;
    char name[WK_SPOOL_NAME];
    wk_spool_file file;

    co_result_name_in(0, &load_rejects_phase, 0, name);
    PF_TRY(wk_spool_begin(&job->runner.spool, name, &file, err));
    const sluice_status status = wk_spool_append(&file, lines->data, lines->length, err);
    if (status == SLUICE_OK)
        return wk_spool_end(&file, NULL, err);
    wk_spool_abandon(&file);
    return status;
}

static sluice_status begin_write(void *context, co_write *write, sluice_error *err)
{
    load_job *job = context;
    const load_wide *wide = job->spec->wide;

    job->request = *job->spec->options->request;
    PF_TRY(co_write_set_request(write, &job->request, &(bool){0}, err));
    if (write->executor->advance)
        write->executor->advance(write->executor->context, wide->records.count, wide->text_bytes);
    return wide->rejected > 0 ? write_rejects(job, err) : SLUICE_OK;
}

sluice_status load_wide_open(load_spec *spec, load_wide *wide, sluice_error *err)
{
    *wide = (load_wide){.fits = load_is_wide(spec->options) && spec->options->mode != CO_LOAD_OVERWRITE &&
                                !spec->options->where};
    if (!wide->fits)
        return SLUICE_OK;
    PF_ASSERT(spec->options->request);
    spec->wide = wide;
    spec->payload = begin_write;
    spec->job.request.incremental = false;
    spec->job.pool.workers = 1;
    wide->memory = memory_for_records(spec->options);
    PF_TRY(load_wide_parse(spec, wide, err));
    wide->fits &= wide->records.count > 0 || spec->options->mode == CO_LOAD_SYNC;
    if (wide->fits)
        wide->outcomes.items[0].items = 1;
    return SLUICE_OK;
}

void load_wide_free(load_wide *wide)
{
    free(wide->records.items);
    free(wide->types.items);
    free(wide->outcomes.items);
    pf_buffer_free(&wide->rejects);
    pf_arena_free(&wide->arena);
}

/* As in load_sync_commit.c, the tables must equal the input at the commit, so all their rows are read. */
static sluice_status declare_sync(load_job *job, co_write *write, const load_wide_diff *diff, sluice_error *err)
{
    const load_wide *wide = job->spec->wide;
    st_commit *commit = &write->delta.commit;

    (void)PF_JOIN(commit->kind, sizeof commit->kind, "sync");
    PF_TRY(load_sync_check_count(&job->spec->options->max_deleted, commit->deleted, err));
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
    job->outcome = commit->id;
    if (options->mode == CO_LOAD_SYNC)
        PF_TRY(declare_sync(job, write, diff, err));
    else if (options->dry_run) /* as with staging, it reports these only by type */
        commit->inserted = commit->updated = 0;
    if (!options->dry_run)
        return SLUICE_OK;
    return co_note_put(&job->runner.spool, LOAD_DRY_ROWS, 0, diff->rows,
                       job->spec->wide->types.count * sizeof *diff->rows, NULL, err);
}

static sluice_status plan_records(load_job *job, co_write *write, sluice_error *err)
{
    load_wide_diff diff = {0};

    const sluice_status status = plan_diff(job, write, &diff, err);
    load_wide_diff_free(&diff);
    return status;
}

static sluice_status plan_with_schema(load_job *job, co_write *write, sluice_error *err)
{
    st_snapshot *base = write->base, *recast = NULL;

    if (!job->payload.schema)
        PF_TRY(st_schema_copy(job->spec->options->evolved, &job->payload.schema, err));
    PF_TRY(ad_stage_growth(write, job->payload.schema, err));
    PF_TRY(st_snapshot_recast(base, job->payload.schema, &recast, err));
    write->base = recast;
    const sluice_status status = plan_records(job, write, err);
    write->base = base;
    st_snapshot_close(recast);
    PF_TRY(status);
    return ad_gate_schema(write, err);
}

sluice_status load_wide_plan(load_job *job, co_write *write, sluice_error *err)
{
    const load_spec *spec = job->spec;
    const st_view *base = st_snapshot_view(write->base);
    st_log *log = NULL;

    PF_ASSERT(pf_sha256_equal(&write->delta.schema_identity, &spec->options->basis->reads.schema_identity));
    PF_TRY(st_graph_log(write->graph, base->incarnation, &log, err));
    /* Its row blocks may go into any record, which needs the feature `large-schemas`. A new schema records that. */
    write->row_records =
        st_log_version(log) >= 2 && (spec->options->evolved || st_graph_is_large(write->graph, base->schema));
    write->arms = !write->row_records;
    write->delta.commit.rejected = spec->wide->rejected;
    PF_TRY(spec->options->evolved ? plan_with_schema(job, write, err) : plan_records(job, write, err));
    write->arms |= write->request->creates;
    PF_TRY(load_basis_read(spec->options->basis, write, err));
    if (!spec->options->skip_bad_rows)
        return SLUICE_OK;
    return load_outcome_put(spec, &job->runner.spool, &job->outcome, spec->wide->outcomes.items, err);
}
