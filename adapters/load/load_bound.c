/* The layouts of a load that has a binder (load_bound.h). */
#include "adapters/load/load_mode.h"
#include <stdio.h>

#define LAYOUTS_MAX 1024u /* as many as there may be payloads */

/* Only its files are used: a payload names the layout that it was staged from. */
static const co_input layout_input = {.name = "layout", .limit = LAYOUTS_MAX, .reused = true};

/* ---- layouts ---- */

static sluice_status make_spec(const load_spec *given, load_layout *layout, sluice_error *err)
{
    const co_load_options *options = &layout->options;
    load_spec *spec = &layout->spec;

    *spec = (load_spec){options,
                        options->overwrites ? given->sync_mode : given->mode,
                        .mode_name = given->mode_name,
                        .job = given->job,
                        .source = given->source /* borrowed */,
                        .piece = given->piece};
    PF_TRY(PF_NEW(spec->inputs, options->input_count, err));
    spec->input_count = options->input_count;
    for (uint32_t i = 0; i < options->input_count; i++) {
        const co_load_input *input = &options->inputs[i];
        PF_ASSERT(input->route && input->dialect);
        spec->inputs[i] = (load_input){
            input->type,     input->path,
            *input->dialect, .table = input->route->table,
            .header_of = i,  .scratch = spec->mode->match && input->route->has_stored_rows && !options->where};
    }
    return SLUICE_OK;
}

sluice_status load_layout_open(const load_spec *given, load_job *job, st_graph *graph, uint32_t number,
                               load_layout **ret_layout, sluice_error *err)
{
    const load_binder *binder = given->options->binder;
    pf_buffer buffer = {0};
    co_result bytes;
    sluice_status status;

    PF_TRY(PF_NEW(*ret_layout, 1, err));
    (*ret_layout)->number = number;
    (*ret_layout)->options = *given->options;
    PF_GOTO(status, done,
            co_input_read(job ? &job->runner.spool : &given->job.spool, &layout_input, number, &buffer, &bytes, err));
    PF_GOTO(status, done, binder->open(binder, job, graph, bytes, *ret_layout, err));
    status = make_spec(given, *ret_layout, err);
done:
    pf_buffer_free(&buffer);
    return status;
}

void load_layout_close(const load_binder *binder, load_layout *layout)
{
    if (!layout)
        return;
    binder->close(layout);
    free(layout->spec.inputs);
    free(layout);
}

uint32_t load_layout_number(const load_job *job)
{
    return job->layout ? job->layout->number : LOAD_NO_LAYOUT;
}

/* Afterwards no files are open. */
static void leave_layout(load_job *job)
{
    load_payload_drop(job);
    load_files_close(job);
    job->spec = job->given->spec;
    load_layout_close(job->spec->options->binder, job->layout);
    job->layout = NULL;
}

static sluice_status open_layout(load_job *job, uint32_t number, sluice_error *err)
{
    load_layout *layout = NULL; /* meanwhile the binder may leave the job's */

    if (number == LOAD_NO_LAYOUT)
        return load_files_open(job, err);
    const sluice_status status = load_layout_open(job->spec, job, job->runner.graph, number, &layout, err);
    job->layout = layout;
    PF_TRY(status);
    job->spec = &job->layout->spec;
    return load_routes_open(job, err);
}

sluice_status load_layout_enter(load_job *job, uint32_t number, sluice_error *err)
{
    if (job->files && number == load_layout_number(job))
        return SLUICE_OK;
    leave_layout(job);
    const sluice_status status = open_layout(job, number, err);
    if (status != SLUICE_OK)
        leave_layout(job); /* a later task must not find it open */
    return status;
}

/* ---- the job ---- */

sluice_status load_bound_open(load_job *job, sluice_error *err)
{
    PF_TRY(PF_NEW(job->given, 1, err));
    job->given->runner = job->runner;
    job->given->runner.context = job->given;
    job->given->spec = job->spec;
    return load_files_open(job->given, err);
}

void load_bound_close(load_job *job)
{
    if (!job->given)
        return;
    leave_layout(job);
    job->spec->options->binder->leave(job);
    load_files_close(job->given);
    free(job->given);
    job->given = NULL;
}

void load_layout_leave(load_job *job)
{
    if (job->layout)
        leave_layout(job);
}

static sluice_status check_keys(const load_job *job, const st_snapshot *base, sluice_error *err)
{
    const load_spec *spec = job->spec;

    for (uint32_t i = 0; spec->mode->refuse_keyless && i < spec->input_count; i++) {
        const st_type_def *type = st_schema_find_table(load_schema(spec, base), spec->inputs[i].table);
        if (!wk_type_has_key(type))
            return spec->mode->refuse_keyless(type, err);
    }
    return SLUICE_OK;
}

sluice_status load_bind(load_job *job, co_write *write, sluice_error *err)
{
    uint32_t number = LOAD_NO_LAYOUT;
    pf_buffer bytes = {0};
    sluice_status status;

    PF_GOTO(status, done, job->given->spec->options->binder->bind(job, write->base, &bytes, err));
    if (bytes.length > 0)
        PF_GOTO(status, done, co_input_add(&job->runner, &layout_input, bytes.data, bytes.length, &number, err));
    PF_GOTO(status, done, PF_FAILPOINT(LOAD_AFTER_BINDING, err));
    PF_GOTO(status, done, load_layout_enter(job, number, err));
    if (job->layout)
        status = check_keys(job, write->base, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

/* ---- the layout of a commit ---- */

static const char *note_name(const pf_id *commit, char name[WK_SPOOL_NAME])
{
    char id[PF_ID_TEXT];

    pf_id_text(commit, id);
    (void)snprintf(name, WK_SPOOL_NAME, "layout-%s", id);
    return name;
}

sluice_status load_layout_note(load_job *job, const pf_id *commit, sluice_error *err)
{
    const uint32_t number = load_layout_number(job);
    char name[WK_SPOOL_NAME];

    return co_note_put(&job->runner.spool, note_name(commit, name), 0, &number, sizeof number, NULL, err);
}

sluice_status load_layout_find(const wk_spool *spool, const pf_id *commit, uint32_t *ret_number, bool *ret_found,
                               sluice_error *err)
{
    char name[WK_SPOOL_NAME];

    *ret_number = LOAD_NO_LAYOUT;
    return co_note_get(spool, note_name(commit, name), 0, ret_number, sizeof *ret_number, ret_found, err);
}
