/* See load_followed.h. */
#include "adapters/load/load_followed.h"
#include "adapters/load/load_checks.h"
#include "platform/reason.h"

#define NOTE "followed" /* number 0 is the length of the list, and number 1 the list */

typedef struct listing {
    const co_load_options *options;
    pf_buffer rows;
} listing;

static sluice_status add_row(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                             sluice_error *err)
{
    listing *list = context;
    const co_load_skipped row = {fault->argument, fault->record, fault->line};

    (void)record, (void)ret_enough;
    if (!list->options->inputs[fault->argument].is_followed)
        return SLUICE_OK;
    return pf_buffer_append(&list->rows, &row, sizeof row, err);
}

static sluice_status compare_lists(load_job *job, listing *list, sluice_error *err)
{
    const pf_buffer *expected = list->options->skipped, *rows = &list->rows;

    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (!job->files[job->catalogue.items[i].argument].columns.type->edge && load_left_out(job, i) > 0)
            PF_TRY(load_rejects_each(job, i, add_row, list, err));
    if (rows->length == expected->length &&
        (rows->length == 0 || memcmp(rows->data, expected->data, rows->length) == 0))
        return SLUICE_OK;
    if (rows->length > 0)
        PF_TRY(co_note_put(&job->runner.spool, NOTE, 1, rows->data, rows->length, NULL, err));
    PF_TRY(co_note_put(&job->runner.spool, NOTE, 0, &rows->length, sizeof rows->length, NULL, err));
    (void)pf_fail(err, SLUICE_READ_SET_CHANGED, "other commits keep changing which rows this load skips");
    pf_hint(err, "run it again");
    return pf_with_reason(SLUICE_READ_SET_CHANGED, PF_REASON_STALE_INPUT, err);
}

sluice_status load_followed_check(load_job *job, sluice_error *err)
{
    listing list = {.options = job->spec->options};

    if (!list.options->skipped)
        return SLUICE_OK;
    const sluice_status status = compare_lists(job, &list, err);
    pf_buffer_free(&list.rows);
    return status;
}

sluice_status load_followed_read(const load_spec *spec, sluice_error *err)
{
    pf_buffer *rows = spec->options->skipped;
    size_t length = 0;
    bool found = false;

    if (rows && spec->job.spool.volume)
        PF_TRY(co_note_get(&spec->job.spool, NOTE, 0, &length, sizeof length, &found, err));
    if (!found)
        return SLUICE_OK;
    rows->length = 0;
    if (length == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(rows, length, err));
    PF_TRY(co_note_get(&spec->job.spool, NOTE, 1, rows->data, length, &found, err));
    rows->length = found ? length : 0;
    return SLUICE_OK;
}
