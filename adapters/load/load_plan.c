/*
 * The plan of a load, as the input of its tasks: the base that the rows are checked against.
 * Its items are a plan_input, the rows within the scopes, the tasks that rewrite rows, and then the id and fragments of each rewritten table.
 */
#include "adapters/common/recast.h"
#include "adapters/load/load_redo.h"
#include "store/read/reader.h"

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

static sluice_status set_base(load_job *job, co_result *rest, sluice_error *err)
{
    const co_result tasks = co_take(rest);
    load_plan *plan = &job->plan;
    sluice_status status = SLUICE_OK;

    if (!job->spec->options->evolved) {
        plan->base = plan->stored;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_NEW(&plan->arena, plan->rewrites, tasks.length / sizeof *plan->rewrites + 1, err));
    memcpy(plan->rewrites, tasks.data, tasks.length);
    PF_TRY(st_snapshot_recast(plan->stored, job->payload.schema, &plan->base, err));
    while (rest->length > 0 && status == SLUICE_OK) {
        st_edit edit = {0};
        co_take_copy(rest, &edit.table, sizeof edit.table);
        status = co_take_adds(rest, &edit, err);
        if (status == SLUICE_OK)
            status = ad_recast_edit(plan->base, &edit, plan->stored, &plan->arena, err);
        st_edit_free(&edit);
    }
    if (status != SLUICE_OK)
        load_plan_drop(job); /* a later task must not find it open */
    return status;
}

static sluice_status open_plan(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    load_job *job = context;
    char base[PF_ID_TEXT];
    plan_input input;

    co_take_copy(bytes, &input, sizeof input);
    PF_TRY(co_input_open(&job->runner, &load_payload_input, input.payload, err));
    PF_TRY(load_catalogue_get(job, err));
    PF_TRY(begin(job, number, &input.commit, err));
    PF_TRY(load_scoped_take(bytes, &job->scoped, err));
    pf_id_text(&input.base, base);
    job->plan.own_base = true;
    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->source.name, base, &job->plan.stored, err));
    return set_base(job, bytes, err);
}

static uint32_t current_plan(const void *context)
{
    const load_job *job = context;
    return job->plan.base ? job->plan.number : CO_NO_INPUT;
}

const co_input load_plan_input = {.name = "plan", .limit = CO_INPUTS_MAX, .current = current_plan, .open = open_plan};

static sluice_status put_rewriting(pf_buffer *bytes, load_rewriting rewriting, sluice_error *err)
{
    PF_TRY(co_put(bytes, rewriting.tasks, rewriting.task_count * sizeof *rewriting.tasks, err));
    for (uint32_t i = 0; rewriting.rewritten && i < rewriting.rewritten->edit_count; i++) {
        const st_edit *edit = &rewriting.rewritten->edits[i].edit;
        PF_ASSERT(edit->replace);
        PF_TRY(co_put(bytes, &edit->table, sizeof edit->table, err));
        PF_TRY(co_put_adds(bytes, edit, err));
    }
    return SLUICE_OK;
}

sluice_status load_plan_begin(load_job *job, st_snapshot *base, const pf_id *commit, load_rewriting rewriting,
                              sluice_error *err)
{
    const plan_input input = {job->payload.number, st_snapshot_view(base)->head, *commit};
    pf_buffer bytes = {0};
    uint32_t number = 0;
    sluice_status status;

    PF_GOTO(status, done, co_put(&bytes, &input, sizeof input, err));
    PF_GOTO(status, done, load_scoped_put(&job->scoped, &bytes, err));
    const size_t rest = bytes.length;
    PF_GOTO(status, done, put_rewriting(&bytes, rewriting, err));
    PF_GOTO(status, done, co_input_add(&job->runner, &load_plan_input, bytes.data, bytes.length, &number, err));
    PF_GOTO(status, done, begin(job, number, commit, err));
    job->plan.stored = base;
    status = set_base(job, &(co_result){bytes.data + rest, bytes.length - rest}, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

sluice_status load_plan_rebase(load_job *job, st_snapshot *base, const pf_id *commit, sluice_error *err)
{
    load_plan *plan = &job->plan;
    st_snapshot *recast = NULL;

    PF_ASSERT(plan->base && !plan->own_base);
    if (job->spec->options->evolved)
        PF_TRY(st_snapshot_recast(base, job->payload.schema, &recast, err));
    if (plan->base != plan->stored)
        st_snapshot_close(plan->base);
    plan->stored = base;
    plan->base = recast ? recast : base;
    plan->commit = *commit;
    return SLUICE_OK;
}
