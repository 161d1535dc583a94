/*
 * Inputs on S3: listed and downloaded by the process that the user started, never by a host.
 */
#include "ops/input/formats/job.h"
#include "platform/process/watch.h"

static pf_s3_files *files_of(imp_job *job)
{
    job->s3.proceed = op_on_waiting;
    job->s3.context = job->call;
    return &job->s3;
}

sluice_status imp_expand(imp_job *job, const char *path, pf_path_fn *each, void *context, sluice_error *err)
{
    if (pf_is_s3_url(path) && !job->call->hosted)
        return pf_s3_expand(files_of(job), path, job->call->path, each, context, err);
    return pf_path_expand(path, job->call->path, each, context, err);
}

static bool needs_fetch(const co_load_input *input)
{
    return !input->scratch && input->path && pf_is_s3_url(input->path);
}

sluice_status imp_fetch_inputs(imp_job *job, sluice_error *err)
{
    co_load_input *inputs = (void *)job->inputs.data;
    size_t count = job->inputs.length / sizeof *inputs, wanted = 0;
    if (job->call->hosted) /* there such a path can only label a descriptor that the client sent */
        return SLUICE_OK;
    const char **urls = pf_arena_alloc(&job->arena, count, sizeof(void *));
    const pf_scratch **copies = pf_arena_alloc(&job->arena, count, sizeof(void *));
    if (!urls || !copies)
        return pf_fail_memory(err);
    for (size_t i = 0; i < count; i++)
        if (needs_fetch(&inputs[i]))
            urls[wanted++] = inputs[i].path;
    if (wanted > 0 && job->call->owns_process) /* a copy has no name, so it stays open */
        (void)pf_raise_descriptors();
    PF_TRY(pf_s3_download(files_of(job), urls, wanted, copies, err));
    for (size_t i = 0; i < count; i++)
        if (needs_fetch(&inputs[i]))
            inputs[i].scratch = *copies++;
    return SLUICE_OK;
}
