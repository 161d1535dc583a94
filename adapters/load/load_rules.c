/*
 * The rules of a skipping load, one phase each. A row that one rule refuses is dead for the later ones only.
 *
 * The tasks of a rule list the rows that it refuses. Every process derives the catalogue's dead rows from the lists of the
 * earlier rules, so the leader passes nothing on.
 */
#include "adapters/load/load_mode.h"

static sluice_status run_probe(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const load_rules *rules = job->spec->mode->rules;
    const wk_rule rule = (wk_rule)(task->phase - load_rule_phases);
    wk_catalogue rows;
    wk_probe_run run;

    PF_TRY(load_dead_get(job, rule, err));
    PF_TRY(load_probe_of_task(job, rule, task->index, &run, err));
    if (rules)
        PF_TRY(rules->narrow(job, &run, &rows, err));
    return load_list_write(job, run, task->name, err);
}

#define RULE(rule, name)                                                                                               \
    [rule] = {name,                                                                                                    \
              run_probe,                                                                                               \
              .id = LOAD_PROBE_ID + (rule),                                                                            \
              .input = &load_plan_input,                                                                               \
              .streams = true,                                                                                         \
              .after = load_after_result}
const co_task_phase load_rule_phases[] = {
    RULE(WK_RULE_KEY, "key"),           RULE(WK_RULE_UNIQUE, "unique"), RULE(WK_RULE_ENDS, "ends"),
    RULE(WK_RULE_IDENTITY, "identity"), RULE(WK_RULE_COUNTS, "counts"), RULE(WK_RULE_STRANDED, "stranded"),
};

sluice_status load_dead_add(load_job *job, wk_rule rule, sluice_error *err)
{
    return load_lists_add(job, &load_rule_phases[rule], load_probe_tasks(job, rule), job->catalogue.dead,
                          job->plan.refusals, err);
}

sluice_status load_dead_get(load_job *job, wk_rule rule, sluice_error *err)
{
    const load_rules *rules = job->spec->mode->rules;
    load_plan *plan = &job->plan;
    sluice_status status = SLUICE_OK;

    PF_TRY(load_probes_get(job, err));
    if (plan->dead_below > rule)
        load_dead_drop(job);
    if (plan->dead_below == 0) {
        PF_TRY(PF_NEW(job->catalogue.dead, job->catalogue.count, err));
        plan->dead_below = WK_RULE_KEY;
    }
    for (; plan->dead_below < rule && status == SLUICE_OK; plan->dead_below++)
        status = (rules ? rules->add_dead : load_dead_add)(job, (wk_rule)plan->dead_below, err);
    if (status != SLUICE_OK)
        load_dead_drop(job); /* never a part of them */
    return status;
}

uint64_t load_left_out(const load_job *job, uint32_t item)
{
    return job->catalogue.items[item].bad_count + load_row_sets_count(job->catalogue.dead, item) -
           load_row_sets_count(job->plan.superseded, item);
}
