/*
 * Chooses the kind of a part (part_inputs.h). It is unbound exactly if an ordinary load of its inputs might have to bind rows or
 * to make the edges of a link, which follows from their names, the schema and the record of imports.
 */
#include "ops/write/part_inputs.h"
#include "ops/input/bind/bind.h"
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/repeated.h"
#include "ops/input/import/value_formats.h"
#include "store/labels/source.h"

#define COPY_STEP ((size_t)64 << 10)
#define WAIT_MS   100 /* for a pipe, between checks for cancellation */

static sluice_status choose_kind(imp_job *job, co_part_kind *ret_kind, sluice_error *err)
{
    bind_need need = BIND_NEVER;
    bool needs_column_survey;

    job->graph = job->call->graph;
    job->as_loaded = job->schema_only = true;
    PF_TRY(imp_read_base(job, err));
    PF_TRY(imp_recall_inputs(job, err));
    const bool may_have_links = imp_may_meet_links(job);
    PF_TRY(bind_find_need(job, &need, err));
    PF_TRY(imp_needs_column_survey(job, &needs_column_survey, err));
    const bool needs_survey = may_have_links || needs_column_survey || imp_may_meet_repeats(job);
    *ret_kind = need == BIND_NEVER && !job->base->open && !needs_survey ? CO_PART_STAGED : CO_PART_UNBOUND;
    co_load_input *inputs = (void *)job->inputs.data;
    for (uint32_t i = 0; *ret_kind == CO_PART_UNBOUND && i < job->options.input_count; i++)
        if (inputs[i].given_name) /* the commit resolves the name again, in its own schema */
            inputs[i].type = inputs[i].given_name;
    for (uint32_t i = 0; *ret_kind == CO_PART_STAGED && i < job->options.input_count; i++)
        imp_guard_input(job, &inputs[i]);
    return SLUICE_OK;
}

/* Only an open graph gains labels, so in any other an unknown name need not wait for the commit. */
static sluice_status check_names(imp_job *job, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    sluice_status status = job->base->open ? SLUICE_OK : imp_snapshot(job, &snapshot, err);

    for (uint32_t i = 0; snapshot && i < job->options.input_count && status == SLUICE_OK; i++) {
        st_source *source = NULL;
        status = st_source_open_given(snapshot, job->options.inputs[i].type, ST_WANT_ANY, &source, err);
        st_source_close(source);
    }
    st_snapshot_close(snapshot);
    return status;
}

static sluice_status copy_pipe(imp_job *job, pf_input *pipe, pf_scratch *copy, sluice_error *err)
{
    char block[COPY_STEP];

    for (size_t got = 1; got > 0;) {
        bool ready = false;
        PF_TRY(imp_check_in(job, err));
        PF_TRY(pf_input_wait(pipe, WAIT_MS, &ready, err));
        if (!ready)
            continue;
        PF_TRY(pf_input_read(pipe, block, sizeof block, &got, err));
        PF_TRY(pf_scratch_append(copy, block, got, err));
    }
    return SLUICE_OK;
}

/* The input is checked, hashed and stored, so it is read three times. */
static sluice_status make_rereadable(imp_job *job, op_part *part, co_load_input *input, sluice_error *err)
{
    pf_input *file = NULL;
    sluice_status status = SLUICE_OK;

    if (input->scratch)
        return SLUICE_OK;
    PF_TRY(pf_input_open(input->path, &file, err));
    if (pf_input_is_regular(file))
        goto done;
    PF_GOTO(status, done, PF_ARRAY_PUSH(&part->copies, err, NULL));
    pf_scratch **copy = &part->copies.items[part->copies.count - 1];
    PF_GOTO(status, done, pf_scratch_open(copy, err));
    input->scratch = *copy;
    input->path = imp_mark_pipe(job, input->path);
    status = copy_pipe(job, file, *copy, err);
done:
    pf_input_close(file);
    return status;
}

static sluice_status accept_row(void *context, imp_table *table, sluice_error *err)
{
    (void)context, (void)table, (void)err;
    return SLUICE_OK;
}

/* Fails at a malformed record. The commit decides about a row that may be skipped, or whose fault may be in an ignored
 * column. */
static sluice_status check_records(imp_job *job, sluice_error *err)
{
    if (job->options.skip_bad_rows || job->options.ignore_unknown)
        return SLUICE_OK;
    PF_TRY(imp_open_tables(job, err));
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(imp_scan_run(&(imp_scan){job, &job->tables[i], IMP_ALL_ROWS, .each = accept_row}, err));
    return SLUICE_OK;
}

sluice_status op_part_open(imp_job *job, const char *ticket, op_part *part, sluice_error *err)
{
    PF_TRY(co_parts_read_ticket(job->call->graph, ticket, &part->branch, err));
    job->options.branch = (const char *)part->branch.data;
    PF_TRY(imp_list_inputs(job, !job->call->hosted, false, err));
    PF_TRY(imp_assign_encodings(job, false, err));
    PF_TRY(choose_kind(job, &part->kind, err));
    if (part->kind == CO_PART_STAGED)
        return SLUICE_OK;
    PF_TRY(check_names(job, err));
    co_load_input *inputs = (void *)job->inputs.data;
    for (uint32_t i = 0; i < job->options.input_count; i++)
        PF_TRY(make_rereadable(job, part, &inputs[i], err));
    return check_records(job, err);
}

void op_part_close(op_part *part)
{
    for (size_t i = 0; i < part->copies.count; i++)
        pf_scratch_close(part->copies.items[i]);
    free(part->copies.items);
    pf_buffer_free(&part->branch);
}
