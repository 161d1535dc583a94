/*
 * The plan of a load, as the input of its tasks: the base that the rows are checked against.
 */
#include "adapters/load/load_mode.h"

typedef struct plan_input {
    uint32_t payload;
    pf_id base, commit;
} plan_input;

/* The caller sets the base. */
static sluice_status begin(load_job *job, uint32_t number, const pf_id *commit, sluice_error *err)
{
    load_plan_drop(job);
    job->plan = (load_plan){.number = number, .commit = *commit, .checked = &job->catalogue, .added = &job->catalogue};
    return pf_items_new(&job->plan.state, job->spec->mode->state_size, 1, err);
}

static sluice_status set_base(load_job *job, sluice_error *err)
{
    if (job->spec->options->evolved)
        return st_snapshot_recast(job->plan.stored, job->payload.schema, &job->plan.base, err);
    job->plan.base = job->plan.stored;
    return SLUICE_OK;
}

static sluice_status open_plan(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    load_job *job = context;
    char base[PF_ID_TEXT];
    plan_input input;

    PF_ALWAYS(bytes->length == sizeof input);
    memcpy(&input, bytes->data, sizeof input);
    PF_TRY(co_input_open(&job->runner, &load_payload_input, input.payload, err));
    PF_TRY(load_catalogue_get(job, err));
    PF_TRY(begin(job, number, &input.commit, err));
    pf_id_text(&input.base, base);
    job->plan.own_base = true;
    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->source.name, base, &job->plan.stored, err));
    return set_base(job, err);
}

static uint32_t current_plan(const void *context)
{
    const load_job *job = context;
    return job->plan.base ? job->plan.number : CO_NO_INPUT;
}

const co_input load_plan_input = {.name = "plan", .limit = CO_INPUTS_MAX, .current = current_plan, .open = open_plan};

sluice_status load_plan_begin(load_job *job, st_snapshot *base, const pf_id *commit, sluice_error *err)
{
    const plan_input input = {job->payload.number, st_snapshot_view(base)->head, *commit};
    uint32_t number = 0;

    PF_TRY(co_input_add(&job->runner, &load_plan_input, &input, sizeof input, &number, err));
    PF_TRY(begin(job, number, commit, err));
    job->plan.stored = base;
    return set_base(job, err);
}
