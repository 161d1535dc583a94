/* The review of a load's plan (load_review.h). */
#include "adapters/load/load_review.h"
#include "adapters/load/load_checks.h"
#include "adapters/load/sync/load_sync.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/odd_rows.h"

#define REFUSED_NOTE "refused" /* the load_answer of the plan */

struct co_load_plan {
    const load_spec *spec;     /* of the layout, if there is one */
    const load_binder *binder; /* NULL without a layout */
    const load_layout *layout;
    const wk_spool *spool;
    const load_answer *answer;
};

void load_answer_plan(const load_job *job, load_answer *answer)
{
    answer->outcome = job->outcome;
    answer->layout = load_layout_number(job);
    answer->doubt = job->doubt;
    memcpy(answer->respelled, job->respelled, sizeof answer->respelled);
    for (uint32_t i = 0; job->spec->options->ignore_unknown && i < job->catalogue.count; i++)
        wk_unknown_add(answer->unknown, job->catalogue.items[i].unknown);
}

sluice_status load_read_doubts(const load_spec *spec, const wk_spool *spool, const load_answer *answer,
                               co_load_result *result, sluice_error *err)
{
    const co_load_options *options = spec->options;

    memcpy(result->respelled, answer->respelled, sizeof result->respelled);
    result->doubt = answer->doubt;
    if (answer->unknown[0] && !(result->unknown = strdup(answer->unknown)))
        return pf_fail_memory(err);
    if (options->mode == CO_LOAD_SYNC && !options->overwrites)
        PF_TRY(load_sync_read_emptied(spool, &answer->outcome, &result->emptied, err));
    return options->skip_bad_rows ? load_find_bare(spec, spool, &answer->outcome, result, err) : SLUICE_OK;
}

sluice_status co_load_describe(const co_load_plan *plan, co_load_result *ret_result, sluice_error *err)
{
    *ret_result = (co_load_result){.is_planned = true};
    if (plan->spec->input_count > 0)
        PF_TRY(load_read_doubts(plan->spec, plan->spool, plan->answer, ret_result, err));
    return plan->layout ? plan->binder->report(plan->binder, plan->layout, ret_result, err) : SLUICE_OK;
}

typedef struct sought_row {
    uint32_t input;
    uint64_t line;
    bool is_skipped;
} sought_row;

static sluice_status on_skipped(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                                sluice_error *err)
{
    sought_row *row = context;

    (void)record, (void)err;
    row->is_skipped |= fault->argument == row->input && fault->line == row->line;
    *ret_enough = row->is_skipped;
    return SLUICE_OK;
}

/* One that --on-error skip has not left out. */
static sluice_status find_odd_row(load_job *job, uint32_t input, unsigned kinds, wk_odd_row *ret_odd, sluice_error *err)
{
    const wk_odd_search search = {&job->files[input].input, job->spec->inputs[input].has_header, .kinds = kinds};

    PF_TRY(wk_find_odd_row(&search, ret_odd, err));
    sought_row row = {.input = input, .line = ret_odd->line};
    for (uint32_t item = 0; ret_odd->kind && !row.is_skipped && item < job->catalogue.count; item++)
        if (load_left_out(job, item) > 0)
            PF_TRY(load_rejects_each(job, item, on_skipped, &row, err));
    return row.is_skipped ? find_odd_row(job, input, kinds & ~(unsigned)ret_odd->kind, ret_odd, err) : SLUICE_OK;
}

sluice_status load_refuse_odd_rows(load_job *job, sluice_error *err)
{
    const load_spec *spec = job->spec;
    const unsigned kinds = spec->options->dialect.refused_oddities;

    for (uint32_t i = 0; kinds && i < spec->input_count; i++) {
        const load_input *input = &spec->inputs[i];
        wk_odd_row odd;
        if (input->format != WK_FORMAT_CSV || spec->options->inputs[i].is_exported)
            continue;
        PF_TRY(load_places_get(job, err));
        PF_TRY(find_odd_row(job, i, kinds, &odd, err));
        if (!odd.kind)
            continue;
        wk_fault fault = {.line = odd.line};
        wk_fault_set(&fault, SLUICE_INPUT_SYNTAX, "%s", odd.text);
        wk_hint(&fault, "if the row is data, add --allow %s",
                odd.kind == WK_ODD_FOOTER ? "reading-doubtful" : "header-doubtful");
        return wk_fault_fail(&fault, input->path, err);
    }
    return SLUICE_OK;
}

sluice_status load_review_plan(load_job *job, sluice_error *err)
{
    const co_load_options *options = load_given(job)->spec->options;
    const bool is_declined = load_is_idle(job) && !job->layout; /* another reader gets the inputs */

    if (!options->review.approve || is_declined)
        return SLUICE_OK;
    PF_TRY(load_refuse_odd_rows(load_given(job), err));
    load_answer answer = {0};
    load_answer_plan(job, &answer);
    const co_load_plan plan = {job->spec, options->binder, job->layout, &job->runner.spool, &answer};
    const sluice_status status = options->review.approve(options->review.context, &plan, err);
    if (status != SLUICE_OK) /* without the note, the error alone names the warnings */
        (void)co_note_put(&job->runner.spool, REFUSED_NOTE, 0, &answer, sizeof answer, NULL, NULL);
    return status;
}

sluice_status load_report_refused(st_graph *graph, const load_spec *given, sluice_error *err)
{
    const co_load_options *options = given->options;
    load_layout *layout = NULL;
    load_answer answer;
    bool found = false;
    sluice_status status = SLUICE_OK;

    if (options->review.approve && given->job.spool.volume)
        PF_TRY(co_note_get(&given->job.spool, REFUSED_NOTE, 0, &answer, sizeof answer, &found, err));
    if (!found)
        return SLUICE_OK;
    if (answer.layout != LOAD_NO_LAYOUT)
        status = load_layout_open(given, NULL, graph, answer.layout, &layout, err);
    if (status == SLUICE_OK) {
        const co_load_plan plan = {layout ? &layout->spec : given, options->binder, layout, &given->job.spool, &answer};
        status = options->review.report(options->review.context, &plan, err);
    }
    load_layout_close(options->binder, layout);
    return status;
}
