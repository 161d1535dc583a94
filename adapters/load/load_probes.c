/*
 * The probes of a plan: which range of which probe a task is, and the lists of the rows that they report.
 */
#include "adapters/load/load_keys.h"
#include "adapters/load/load_mode.h"
#include <stdio.h>

#define BATCH 512u /* positions that are added to a row set together */

sluice_status load_probes_of(load_job *job, const wk_catalogue *rows, sluice_error *err)
{
    free(job->plan.probes);
    job->plan.probes = NULL;
    job->plan.checked = rows;
    return wk_probes_make(job->payload.schema, rows, &job->plan.probes, &job->plan.probe_count, err);
}

/* A skipping load checks rule by rule, and each has its own dead rows. */
static bool is_scattered(const load_job *job, const wk_probe *probe)
{
    return probe->rule == WK_RULE_ENDS || (probe->rule == WK_RULE_STRANDED && !job->spec->options->skip_bad_rows);
}

static bool has_same_nodes(const wk_probe *a, const wk_probe *b)
{
    return a->node == b->node && a->node_alone == b->node_alone && a->removed == b->removed;
}

/* Numbers the files of scattered keys (load_scatter.c). Probes of the same nodes share theirs. */
static sluice_status number_files(load_job *job, sluice_error *err)
{
    load_plan *plan = &job->plan;

    plan->scatter_files = 0;
    for (wk_probe *probe = plan->probes; probe < plan->probes + plan->probe_count; probe++) {
        const wk_probe *earlier = plan->probes;
        if (!is_scattered(job, probe))
            continue;
        PF_TRY(wk_probe_count_files(probe, plan->base, load_probe_rows(job, probe), err));
        if (probe->end_files.count == 0)
            continue;
        probe->end_files.first = plan->scatter_files;
        plan->scatter_files += probe->end_files.count;
        while (earlier < probe && !(earlier->end_files.count > 0 && has_same_nodes(earlier, probe)))
            earlier++;
        if (earlier < probe) {
            probe->node_files = earlier->node_files;
            continue;
        }
        probe->node_files.first = plan->scatter_files;
        plan->scatter_files += probe->node_files.count;
    }
    return SLUICE_OK;
}

sluice_status load_probes_get(load_job *job, sluice_error *err)
{
    if (job->plan.refusals)
        return SLUICE_OK;
    PF_TRY(load_index_for_probes(job, false, err));
    PF_TRY(job->spec->mode->probes(job, err));
    PF_TRY(load_names_probes(job, err));
    PF_TRY(load_keys_drop_probes(job, err));
    for (wk_probe *probe = job->plan.probes; probe < job->plan.probes + job->plan.probe_count; probe++) {
        const st_type_def *searched = probe->rule == WK_RULE_ENDS ? probe->node
                                      : probe->joined             ? probe->joined
                                                                  : probe->type;
        if (!probe->alone && !probe->node_alone && !probe->of_names)
            PF_TRY(st_snapshot_count(job->plan.base, searched, &probe->searched, err));
    }
    PF_TRY(number_files(job, err));
    return PF_NEW(job->plan.refusals, job->plan.probe_count, err);
}

/* ---- tasks ---- */

static bool is_of_rule(const wk_probe *probe, wk_rule rule)
{
    return rule == probe->rule || (rule == LOAD_ALL_RULES && probe->rule != WK_RULE_DELETE);
}

static uint32_t ranges_of(const wk_probe *probe, wk_rule rule)
{
    return is_of_rule(probe, rule) ? wk_probe_ranges(probe) : 0;
}

uint32_t load_probe_tasks(const load_job *job, wk_rule rule)
{
    uint32_t tasks = 0;

    PF_ASSERT(job->plan.refusals);
    for (uint32_t i = 0; i < job->plan.probe_count; i++)
        tasks += ranges_of(&job->plan.probes[i], rule);
    return tasks;
}

wk_probe_run load_probe_run(load_job *job, const wk_probe *probe)
{
    return (wk_probe_run){.volume = job->runner.spool.volume,
                          .spool = &job->runner.spool,
                          .base = job->plan.base,
                          .catalogue = load_probe_rows(job, probe),
                          .probe = probe,
                          .plan = job->plan.number,
                          .number = (uint32_t)(probe - job->plan.probes)};
}

sluice_status load_probe_of_task(load_job *job, wk_rule rule, uint32_t task, wk_probe_run *ret_run, sluice_error *err)
{
    PF_TRY(load_probes_get(job, err));
    const wk_probe *probe = job->plan.probes;
    for (uint32_t ranges;; probe++, task -= ranges) {
        PF_ALWAYS(probe < job->plan.probes + job->plan.probe_count);
        if (task < (ranges = ranges_of(probe, rule)))
            break;
    }
    *ret_run = load_probe_run(job, probe);
    ret_run->range = wk_probe_range(wk_probe_ranges(probe), task);
    return SLUICE_OK;
}

/* ---- lists ---- */

static sluice_status add_event(void *context, const wk_event *event, sluice_error *err)
{
    return wk_events_add(context, event, err);
}

sluice_status load_list_write(load_job *job, wk_probe_run run, const char *name, sluice_error *err)
{
    wk_events events;

    PF_TRY(wk_events_begin(&job->runner.spool, name, &events, err));
    run.each = add_event;
    run.context = &events;
    sluice_status status = wk_probe_check(&run, err);
    if (status != SLUICE_OK) {
        wk_events_abandon(&events);
        return status;
    }
    return wk_events_end(&events, err);
}

static sluice_status require(bool found, const char *name, sluice_error *err)
{
    return found ? SLUICE_OK : pf_fail(err, SLUICE_INTERNAL, "the list %s of the load is missing", name);
}

sluice_status load_lists_each(load_job *job, const co_task_phase *phase, uint32_t lists, wk_event_fn *each,
                              void *context, sluice_error *err)
{
    for (uint32_t list = 0; list < lists; list++) {
        char name[WK_SPOOL_NAME];
        bool found = false;
        co_result_name(&job->runner, phase, list, name);
        PF_TRY(wk_events_each(&job->runner.spool, name, each, context, &found, err));
        PF_TRY(require(found, name, err));
    }
    return SLUICE_OK;
}

sluice_status load_list_find(load_job *job, const co_task_phase *phase, uint32_t list, uint32_t item, uint64_t low,
                             uint64_t high, wk_event_array *events, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    bool found = false;

    co_result_name(&job->runner, phase, list, name);
    PF_TRY(wk_events_find(&job->runner.spool, name, item, low, high, events, &found, err));
    return require(found, name, err);
}

typedef struct batch {
    const load_job *job;
    st_row_set **rows;
    load_refusal *refusals;
    uint32_t item, count;
    uint64_t positions[BATCH];
} batch;

static sluice_status add_to_batch(void *context, const wk_event *event, sluice_error *err)
{
    batch *b = context;

    if (event->item >= b->job->catalogue.count || (b->refusals && event->probe >= b->job->plan.probe_count))
        return pf_fail(err, SLUICE_CORRUPT, "a list of refused rows names no row");
    if (b->refusals)
        b->refusals[event->probe].any = true;
    if (b->count == BATCH || b->item != event->item) {
        PF_TRY(load_row_sets_add(b->rows, b->item, b->positions, b->count, err));
        b->count = 0;
    }
    b->item = event->item;
    b->positions[b->count++] = event->position;
    return SLUICE_OK;
}

sluice_status load_lists_add(load_job *job, const co_task_phase *phase, uint32_t lists, st_row_set **rows,
                             load_refusal *refusals, sluice_error *err)
{
    batch b = {.job = job, .rows = rows, .refusals = refusals};

    PF_TRY(load_lists_each(job, phase, lists, add_to_batch, &b, err));
    return load_row_sets_add(rows, b.item, b.positions, b.count, err);
}

/* ---- refusals that end the load ---- */

static bool event_before(const wk_event *a, const wk_event *b)
{
    if (a->argument != b->argument || a->record != b->record)
        return a->argument != b->argument ? a->argument < b->argument : a->record < b->record;
    return a->other_item != b->other_item ? a->other_item < b->other_item : a->other_position < b->other_position;
}

void load_refusal_note(load_refusal *refusal, const wk_event *event)
{
    if (!refusal->any || event_before(event, &refusal->first))
        *refusal = (load_refusal){true, *event};
}

/* An edge without its node may be the fault of a bad row: say which. */
static void hint_at_row(const load_job *job, const wk_fault *row, wk_fault *fault)
{
    if (fault->code == SLUICE_CONSTRAINT_ENDPOINT && row->present && fault->hint[0] == '\0')
        (void)snprintf(fault->hint, sizeof fault->hint, "%s:%llu is also invalid: %.120s",
                       job->spec->inputs[row->argument].path, (unsigned long long)row->line, row->text);
}

/* Only the first refused row of each probe is read again. */
sluice_status load_fail_least(load_job *job, wk_rule rule, const wk_fault *row, sluice_error *err)
{
    wk_fault least = *row;

    for (uint32_t i = 0; i < job->plan.probe_count; i++) {
        wk_fault fault;
        if (!job->plan.refusals[i].any || !is_of_rule(&job->plan.probes[i], rule))
            continue;
        PF_TRY(load_fault_of_event(job, &job->plan.refusals[i].first, &fault, err));
        hint_at_row(job, row, &fault);
        wk_fault_least(&least, &fault);
    }
    return least.present ? load_fail(job, &least, err) : SLUICE_OK;
}
