/*
 * Inputs that a host gets only as copies: files on S3, which the process that the user started lists and downloads, and pipes.
 */
#include "ops/input/formats/job.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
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

/* ---- pipes ---- */

#define PIPE_MARK "///" /* ends the directory of a named pipe. The path still leads to it */

static bool has_name_of_pipe(const char *path)
{
    return strcmp(pf_input_name_of(path), pf_input_name_of("-")) == 0 || strncmp(path, "/dev/", 5) == 0;
}

const char *imp_mark_pipe(imp_job *job, const char *path)
{
    const char *name = pf_path_name(path);

    if (has_name_of_pipe(path) || !pf_path_exists(path) || pf_path_is_input(path, path))
        return path;
    if (name == path)
        return imp_format(job, "." PIPE_MARK "%s", name);
    return imp_format(job, "%.*s" PIPE_MARK "%s", (int)(name - path - 1), path, name);
}

bool imp_is_pipe(const co_load_input *input)
{
    if (!input->scratch && !pf_input_is_given(input->path))
        return !pf_path_is_input(input->path, input->path);
    const char *mark = strstr(input->path, PIPE_MARK);
    return has_name_of_pipe(input->path) || (mark && mark + strlen(PIPE_MARK) == pf_path_name(input->path));
}
