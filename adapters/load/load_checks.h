/*
 * The checks of a load. A mode chooses the probes (worker/load/probe.h), and there are two ways to run them:
 *
 *   strict    all at once. The first refused row, or the first bad one, ends the load (load_strict.c).
 *   skipping  rule by rule. Refused rows become dead rows of the catalogue, and are reported (load_skip.c).
 */
#ifndef ADAPTERS_LOAD_LOAD_CHECKS_H
#define ADAPTERS_LOAD_LOAD_CHECKS_H

#include "adapters/load/load_job.h"
#include "worker/load/events.h"

#define LOAD_ALL_RULES WK_RULE_ROW /* instead of a rule: all that can refuse a row */
#define LOAD_PROBE_ID  64u         /* plus the rule: the id of a phase of probes */

/* Replaces a hint that offers to skip a row, in a mode that cannot. */
#define LOAD_STRICT_HINT "correct the input; --mode overwrite --dry-run --on-error skip lists its bad rows"

/* The rows that a probe checks. */
static inline const wk_catalogue *load_probe_rows(const load_job *job, const wk_probe *probe)
{
    return probe->of_names ? &job->names.catalogue : job->plan.checked;
}

/* load_fault.c: refused rows as faults */
sluice_status load_fault_of_event(load_job *job, const wk_event *event, wk_fault *ret_fault, sluice_error *err);
/* The same where its record is at hand. */
sluice_status load_fault_of_record(load_job *job, const wk_event *event, uint32_t input, wk_record *record,
                                   wk_fault *ret_fault, sluice_error *err);
/* Of an edge of the base, the event's `other`, that would lose the probe's endpoint. */
sluice_status load_fault_of_stranded(load_job *job, const wk_probe *probe, const wk_event *event, wk_fault *ret_fault,
                                     sluice_error *err);
/* Finds the input, record and line of a fault that has the item's own input and numbering (load_tasks.h). */
sluice_status load_fault_locate(load_job *job, const wk_staged *item, wk_fault *fault, sluice_error *err);
sluice_status load_fail(const load_job *job, const wk_fault *fault, sluice_error *err);

/* load_probes.c */
/* For a mode: makes these the checked rows, and the probes those that an insert of them needs. */
sluice_status load_probes_of(load_job *job, const wk_catalogue *rows, sluice_error *err);
sluice_status load_probes_get(load_job *job, sluice_error *err);
wk_probe_run load_probe_run(load_job *job, const wk_probe *probe); /* without a range */
/* A task is one range of one probe. */
uint32_t load_probe_tasks(const load_job *job, wk_rule rule);
sluice_status load_probe_of_task(load_job *job, wk_rule rule, uint32_t task, wk_probe_run *ret_run, sluice_error *err);
/* Runs a probe, and writes what it reports as a list (worker/load/events.h). */
sluice_status load_list_write(load_job *job, wk_probe_run run, const char *name, sluice_error *err);
/* These read the lists that are a phase's first `lists` results. */
sluice_status load_lists_each(load_job *job, const co_task_phase *phase, uint32_t lists, wk_event_fn *each,
                              void *context, sluice_error *err);
/* Adds the listed rows to `rows`, and marks their probes in `refusals` unless that is NULL. */
sluice_status load_lists_add(load_job *job, const co_task_phase *phase, uint32_t lists, st_row_set **rows,
                             load_refusal *refusals, sluice_error *err);
/* Appends the events of one list that are about an item's positions [low, high). */
sluice_status load_list_find(load_job *job, const co_task_phase *phase, uint32_t list, uint32_t item, uint64_t low,
                             uint64_t high, wk_event_array *events, sluice_error *err);
void load_refusal_note(load_refusal *refusal, const wk_event *event);
/* Ends the load if `row` is present or a probe of the rule has refused a row, with the least of these faults. */
sluice_status load_fail_least(load_job *job, wk_rule rule, const wk_fault *row, sluice_error *err);

/* load_scatter.c */
extern const co_task_phase load_scatter_phase, load_release_phase;
/* The leader: runs the tasks of a rule's probes. */
sluice_status load_probes_run(load_job *job, const co_task_phase *phase, wk_rule rule, sluice_error *err);

/* load_strict.c */
extern const co_task_phase load_strict_phase;
sluice_status load_strict_run(load_job *job, sluice_error *err);

/* load_rules.c: the dead rows of a skipping load */
extern const co_task_phase load_rule_phases[WK_RULE_STRANDED + 1]; /* from WK_RULE_KEY on */
/* Makes the dead rows of the catalogue those that the rules below `rule` refuse. */
sluice_status load_dead_get(load_job *job, wk_rule rule, sluice_error *err);
/* Adds those of one rule. */
sluice_status load_dead_add(load_job *job, wk_rule rule, sluice_error *err);
uint64_t load_left_out(const load_job *job, uint32_t item); /* bad rows, and dead ones that are not superseded */

/* load_rejects.c: messages for the skipped rows */
extern const co_task_phase load_rejects_phase;
typedef sluice_status load_reject_fn(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                                     sluice_error *err);
/* Calls `each` for the rows left out of a chunk, in order of the file, until it has enough. `record`: as it stands in
 * the file, without its line end. */
sluice_status load_rejects_each(load_job *job, uint32_t item, load_reject_fn *each, void *context, sluice_error *err);
/* The same, but having enough ends only the rows of one input of the item. */
sluice_status load_rejects_by_input(load_job *job, uint32_t item, load_reject_fn *each, void *context,
                                    sluice_error *err);
/* Appends a line of the rejects file. */
sluice_status load_reject_put(const load_spec *spec, const wk_fault *fault, const pf_buffer *record, pf_buffer *lines,
                              sluice_error *err);
uint64_t load_left_out_in(const load_job *job, uint32_t item, const load_span *span); /* load_left_out of one input */

/* load_skip.c */
/* Runs the probes rule by rule, and notes the outcome under the plan's commit id. */
sluice_status load_skip_run(load_job *job, sluice_error *err);
/* The same for a load that is committed, unless this job has its outcome or gc has expired its base. */
sluice_status load_skip_again(load_job *job, const co_receipt *receipt, sluice_error *err);

/* load_left_out.c: what a skipping load reports to its user */
typedef struct load_outcome { /* of one input */
    uint64_t rows, rejected;
    uint32_t plan, first_item, items; /* where the messages of the items that start with it are */
    uint64_t line;                    /* of an input without any row: its first rejected one */
    char text[WK_FAULT_TEXT];
    bool repeats; /* likewise: some row is valid, but conflicts with another, as in a repeated load */
} load_outcome;
sluice_status load_outcome_put(const load_spec *spec, const wk_spool *spool, const pf_id *commit,
                               const load_outcome *inputs, sluice_error *err);
/* The caller frees *ret_inputs; NULL: there is none. */
sluice_status load_outcome_get(const load_spec *spec, const wk_spool *spool, const pf_id *commit,
                               load_outcome **ret_inputs, sluice_error *err);
/* Sets result->bare, unless the outcome is another job's. */
sluice_status load_find_bare(const load_spec *spec, const wk_spool *spool, const pf_id *commit, co_load_result *result,
                             sluice_error *err);
/* Opens the rejects file, before any work. */
sluice_status load_rejects_open(const load_spec *spec, pf_output **ret_output, sluice_error *err);
/* Writes down or says every row left out by the plan of this commit, closes the file, and fills the result. */
sluice_status load_rejects_tell(const load_spec *spec, const wk_spool *spool, const pf_id *commit, pf_output *output,
                                co_load_result *result, sluice_error *err);

#endif
