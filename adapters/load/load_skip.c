/*
 * The checks of a skipping load, as its leader runs them. Staging has judged each row by itself; now one rule after the
 * other checks the remaining rows (load_rules.c).
 *
 * What is left out depends on the input and on what the load read of its base, and nothing of that changed up to its
 * commit. So it can be found again from the state before the commit, as long as that is kept.
 */
#include "adapters/load/load_followed.h"
#include "adapters/load/load_mode.h"
#include "coord/stages/commit_outcome.h"
#include "platform/reason.h"
#include <inttypes.h>
#include <stdio.h>

/* ---- how many, and whether that is too many ---- */

static uint64_t count_all(const load_job *job)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < job->catalogue.count; i++)
        count += load_left_out(job, i);
    return count;
}

typedef struct nth_reject {
    uint64_t left; /* to pass over */
    wk_fault fault;
} nth_reject;

static sluice_status on_nth(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                            sluice_error *err)
{
    nth_reject *nth = context;

    (void)record;
    (void)err;
    *ret_enough = nth->left == 0;
    if (*ret_enough)
        nth->fault = *fault;
    else
        nth->left--;
    return SLUICE_OK;
}

/* The fault of the n-th row left out so far, from 0, in order of the input; from `item` on. */
static sluice_status find_nth(load_job *job, uint32_t item, uint64_t n, wk_fault *ret_fault, sluice_error *err)
{
    nth_reject nth = {.left = n};

    while (item < job->catalogue.count && nth.left >= load_left_out(job, item))
        nth.left -= load_left_out(job, item++);
    PF_ALWAYS(item < job->catalogue.count);
    PF_TRY(load_rejects_each(job, item, on_nth, &nth, err));
    if (!nth.fault.present)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    *ret_fault = nth.fault;
    return SLUICE_OK;
}

/* One more than --max-errors allows ends the load, at the first rule that comes so far. */
static sluice_status check_ceiling(load_job *job, sluice_error *err)
{
    uint64_t most = job->spec->options->max_errors;
    wk_fault fault;

    if (count_all(job) <= most)
        return SLUICE_OK;
    PF_TRY(find_nth(job, 0, most, &fault, err));
    if (sluice_status_exit(fault.code) != sluice_status_exit(SLUICE_INPUT_SYNTAX))
        fault.code = SLUICE_INPUT_SYNTAX;
    sluice_status status = load_fail(job, &fault, err);
    pf_hint(err,
            "this is bad row number %" PRIu64 ", and --max-errors allows %" PRIu64
            "; --dry-run --on-error skip --rejects FILE without --max-errors lists them all",
            most + 1, most);
    pf_set_reason(err, PF_REASON_NONE); /* the limit failed the load, not this row */
    return status;
}

/* What is wrong with a file as a whole cannot be skipped. */
static sluice_status check_damage(load_job *job, sluice_error *err)
{
    wk_fault least = {0};

    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].damaged)
            wk_fault_least(&least, &job->catalogue.items[i].damage);
    return least.present ? load_fail(job, &least, err) : SLUICE_OK;
}

/* ---- the run ---- */

/* Until the followed rows are confirmed, the count may include what was derived from skipped ones. */
static sluice_status check_ceiling_early(load_job *job, sluice_error *err)
{
    return job->spec->options->skipped ? SLUICE_OK : check_ceiling(job, err);
}

static sluice_status run_rule(load_job *job, wk_rule rule, sluice_error *err)
{
    PF_TRY(load_probes_run(job, &load_rule_phases[rule], rule, err));
    if (job->spec->mode->rules)
        PF_TRY(job->spec->mode->rules->settle(job, rule, err));
    PF_TRY(load_dead_get(job, (wk_rule)(rule + 1), err));
    return check_ceiling_early(job, err);
}

static sluice_status note_stranded(void *context, const wk_event *event, sluice_error *err)
{
    load_job *job = context;

    (void)err;
    PF_ALWAYS(event->probe < job->plan.probe_count);
    load_refusal_note(&job->plan.refusals[event->probe], event);
    return SLUICE_OK;
}

/* An edge of the base that loses its node is no row of the input, so it cannot be skipped. */
static sluice_status check_stranded(load_job *job, sluice_error *err)
{
    const co_task_phase *phase = &load_rule_phases[WK_RULE_STRANDED];
    const uint32_t tasks = load_probe_tasks(job, WK_RULE_STRANDED);

    PF_TRY(co_phase_run(&job->runner, phase, tasks, err));
    PF_TRY(load_lists_each(job, phase, tasks, note_stranded, job, err));
    return load_fail_least(job, WK_RULE_STRANDED, &(wk_fault){0}, err);
}

static bool is_bare(const load_outcome *input)
{
    return input->rows == 0 && input->rejected > 0;
}

static sluice_status on_first(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                              sluice_error *err)
{
    load_outcome *input = (load_outcome *)context + fault->argument;

    (void)record, (void)err;
    input->repeats |= fault->repeats;
    *ret_enough = input->repeats;
    if (input->text[0] == '\0') {
        input->line = fault->line;
        (void)snprintf(input->text, sizeof input->text, "%s", fault->text);
    }
    return SLUICE_OK;
}

/* Numbers per input, and why an input has no row at all. */
static sluice_status leave_outcome(load_job *job, sluice_error *err)
{
    load_outcome *inputs = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(inputs, job->spec->input_count, err));
    for (uint32_t i = 0; i < job->catalogue.count; i++) {
        const wk_staged *item = &job->catalogue.items[i];
        load_outcome *first = &inputs[item->argument];
        first->plan = job->plan.number;
        if (first->items++ == 0)
            first->first_item = i;
        for (load_span span = {0}; load_span_next(job, item, &span);) {
            const uint64_t rejected = load_left_out_in(job, i, &span);
            inputs[span.input].rejected += rejected;
            inputs[span.input].rows += span.end - span.first - rejected;
        }
    }
    for (uint32_t i = 0; i < job->catalogue.count; i++) {
        bool wanted = false;
        for (load_span span = {0}; load_span_next(job, &job->catalogue.items[i], &span);)
            wanted |= is_bare(&inputs[span.input]) && inputs[span.input].text[0] == '\0';
        if (wanted)
            PF_GOTO(status, done, load_rejects_by_input(job, i, on_first, inputs, err));
    }
    PF_GOTO(status, done, load_outcome_put(job->spec, &job->runner.spool, &job->plan.commit, inputs, err));
    job->outcome = job->plan.commit;
done:
    free(inputs);
    return status;
}

sluice_status load_skip_run(load_job *job, sluice_error *err)
{
    PF_TRY(check_damage(job, err));
    if (job->spec->mode->before)
        PF_TRY(job->spec->mode->before(job, err));
    PF_TRY(load_dead_get(job, WK_RULE_KEY, err));
    PF_TRY(check_ceiling_early(job, err));
    PF_TRY(PF_FAILPOINT(LOAD_BEFORE_KEY_CHECK, err));
    for (wk_rule rule = WK_RULE_KEY; rule < WK_RULE_STRANDED; rule++)
        PF_TRY(run_rule(job, rule, err));
    PF_TRY(load_followed_check(job, err));
    PF_TRY(check_ceiling(job, err));
    PF_TRY(check_stranded(job, err));
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_KEY_CHECK, err));
    job->plan.rejected = count_all(job);
    if (job->plan.rejected > 0)
        PF_TRY(co_phase_run(&job->runner, &load_rejects_phase, job->catalogue.count, err));
    PF_TRY(leave_outcome(job, err));
    return PF_FAILPOINT(LOAD_AFTER_REJECTS, err);
}

/* ---- once more ---- */

static sluice_status find_parent(const load_job *job, const co_receipt *receipt, char ret_parent[PF_ID_TEXT],
                                 sluice_error *err)
{
    pf_id parent;
    PF_TRY(co_commit_origin(job->runner.graph, receipt, &parent, &(int64_t){0}, err));
    pf_id_text(&parent, ret_parent);
    return SLUICE_OK;
}

static sluice_status skip_from(load_job *job, st_snapshot *base, const pf_id *commit, sluice_error *err)
{
    PF_TRY(load_payload_begin(job, base, err));
    PF_TRY(load_rows_run(job, err));
    PF_TRY(load_plan_begin(job, base, commit, (load_rewriting){0}, err));
    return load_skip_run(job, err);
}

/* Opens the state that the commit was planned on. NOT_FOUND if it is collected, and also if the commit evolved its
 * schema, since the inputs do not fit the older one. */
static sluice_status open_parent(load_job *job, const co_receipt *receipt, st_snapshot **ret_base, sluice_error *err)
{
    const st_reach place = {receipt->incarnation, receipt->generation, receipt->index};
    char parent[PF_ID_TEXT];
    st_snapshot *commit = NULL;

    PF_TRY(find_parent(job, receipt, parent, err));
    PF_TRY(st_snapshot_open_commit(job->runner.graph, &place, &commit, err));
    const pf_sha256 schema = st_snapshot_view(commit)->schema_identity;
    st_snapshot_close(commit);
    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->job.request.branch, parent, ret_base, err));
    if (pf_sha256_equal(&schema, &st_snapshot_view(*ret_base)->schema_identity))
        return SLUICE_OK;
    st_snapshot_close(*ret_base);
    return SLUICE_NOT_FOUND;
}

sluice_status load_skip_again(load_job *job, const co_receipt *receipt, sluice_error *err)
{
    st_snapshot *base = NULL;
    load_outcome *known = NULL;
    sluice_error error;

    PF_TRY(load_outcome_get(job->spec, &job->runner.spool, &receipt->commit, &known, err));
    if (known || job->spec->parts || job->given) { /* a part cannot be read again, and a binding not repeated */
        free(known);
        return SLUICE_OK;
    }
    sluice_status status = open_parent(job, receipt, &base, &error);
    if (status == SLUICE_NOT_FOUND)
        return SLUICE_OK;
    if (status != SLUICE_OK) {
        if (err)
            *err = error;
        return status;
    }
    job->runner.attempt.litter = true; /* what is staged now is named by nothing */
    status = skip_from(job, base, &receipt->commit, err);
    load_plan_drop(job); /* it borrows the base */
    st_snapshot_close(base);
    return status;
}
