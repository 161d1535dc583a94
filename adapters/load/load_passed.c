/*
 * The staged rows that an upsert passes on to completion (load_upsert.h): those that remain once the rows of each key are folded,
 * and the bad ones are skipped.
 */
#include "adapters/load/load_upsert.h"

sluice_status load_passed_get(load_job *job, sluice_error *err)
{
    PF_TRY(load_folded_get(job, err));
    if (job->spec->options->skip_bad_rows)
        return load_dead_get(job, WK_RULE_STRANDED, err);
    return load_superseded_get(job, err);
}

sluice_status load_count_superseded(load_job *job, sluice_error *err)
{
    PF_TRY(load_passed_get(job, err));
    st_row_set *const *rows = job->spec->options->skip_bad_rows ? job->plan.superseded : job->catalogue.dead;
    job->superseded = 0;
    for (uint32_t item = 0; item < job->catalogue.count; item++)
        job->superseded += load_row_sets_count(rows, item);
    return SLUICE_OK;
}

sluice_status load_chunk_request(load_job *job, uint32_t item, load_chunk_names *names, wk_complete *ret_request,
                                 sluice_error *err)
{
    const wk_staged *staged = &job->catalogue.items[item];
    const load_mode *mode = job->spec->mode;

    PF_ALWAYS((uint64_t)load_slice_count(staged) * 2 * WK_SINK_NAMES <= LOAD_NAMES_PER_TASK);
    if (!mode->match)
        PF_TRY(load_passed_get(job, err));
    *ret_request = load_complete_request(job, job->files[staged->argument].columns.type, staged, item, names);
    ret_request->dead = job->catalogue.dead ? job->catalogue.dead[item] : NULL;
    ret_request->absent = load_absent_file(job, item, names->absent);
    ret_request->high = staged->add.fragment.rows;
    return mode->keep ? mode->keep(job, ret_request->type, &ret_request->keep, err) : SLUICE_OK;
}
