/*
 * The special cases of an import or a load that stored receipts and the manual require.
 *
 *   - Receipts have one of two digests, and a retry must find its first commit by either:
 *
 *       | the first attempt                        | its receipt has                          |
 *       | a load that had no binder                | the load's digest                        |
 *       | an import, and a load with a binder      | the import's digest (import/retry.c)     |
 *
 *   - `load --evolve` accepts every input that `load` does, even one that inference would refuse.
 */
#include "ops/input/import/record.h"
#include "ops/input/infer/infer.h"
#include "ops/write/import_steps.h"
#include "ops/write/inputs.h"

/* ---- receipts ---- */

sluice_status imp_identify(imp_job *job, sluice_error *err)
{
    pf_sha256 first;

    if (pf_id_is_nil(&job->options.operation))
        return SLUICE_OK;
    if (!job->as_loaded && !job->options.request)
        PF_TRY(imp_digest_request(job, err));
    if (job->base)
        PF_TRY(load_find_request(job->graph, &job->options, &job->repeats, &first, err));
    if (job->repeats && !pf_sha256_equal(&first, &job->digest))
        job->options.request = NULL; /* the load compares its own digest, and refuses any other */
    return SLUICE_OK;
}

sluice_status imp_repeat_by_name(imp_job *job, const pf_sha256 *first, imp_load_fn *by_type, co_load_result *result,
                                 sluice_error *err)
{
    const bool by_label = imp_names_label(job) || job->binds_edges;

    if (!job->as_loaded && !by_label)
        return by_type(job, result, err);
    PF_TRY(imp_open_for_loader(job, err));
    PF_TRY(imp_digest_inputs(job, err));
    if (by_label || pf_sha256_equal(first, &job->digest))
        return imp_repeat(job, result, err);
    job->options.request = NULL;
    return by_type(job, result, err);
}

/* ---- load --evolve ---- */

static sluice_status load_unchanged(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (job->base)
        PF_TRY(imp_guard_values(job, job->base, err));
    return op_load_run(job->call, &job->options, result, err);
}

/* Most inputs fit the schema, so instead of a sample it tries them as they are. */
sluice_status imp_decide_growth(imp_job *job, bool samples, co_load_result *result, bool *ret_is_done,
                                sluice_error *err)
{
    sluice_error cause = {0};

    job->sampled = samples && job->base;
    if ((*ret_is_done = samples || !job->base || job->repeats))
        return load_unchanged(job, result, err);
    const sluice_status status = imp_infer(job, false, err);
    if (!imp_blames_input(status, err) || !imp_loads_once(job) || !imp_detects_misfits(job) || job->meets_links)
        return status;
    *ret_is_done = true;
    const sluice_status unchanged = load_unchanged(job, result, &cause); /* a writer ahead may add the endpoints */
    if (imp_blames_input(unchanged, &cause))
        return status;
    if (err)
        *err = cause;
    return unchanged;
}
