/*
 * Cancels the jobs whose token has expired, was revoked, or no longer allows them.
 */
#include "host/access/access.h"
#include "host/disk/change.h"
#include "host/scheduler/scheduler.h"

static sluice_status check_again(const host_job *job, const host_token *token, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    PF_TRY(st_tree_parse(job->line, job->length, HOST_NODES_MAX, &tree, &problem, &line, err));
    sluice_status status = host_access_check(token, job->command, op_member(st_tree_root(tree), "params"), err);
    st_tree_free(tree);
    return status;
}

/* A write that is armed, or runs in queued mode, cannot be cancelled and commits. */
static void review_jobs(host_server *host, bool changed)
{
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->user != HOST_TOKEN_USER || job->state == HOST_ENDED || job->cancelled || job->fates > 0 ||
            host_is_change(job->command))
            continue;
        sluice_error error = {0};
        const host_token *token =
            job->graph->leaving && job->reads ? NULL : host_token_find(&job->graph->config.tokens, &job->token);
        if (host_token_check_valid(token, &error) == SLUICE_OK &&
            (!changed || check_again(job, token, &error) == SLUICE_OK))
            continue;
        if (job->state == HOST_WAITING)
            host_job_end(host, job, 0, &error);
        else
            (void)host_job_cancel(host, job, NULL);
    }
}

void host_access_revoke(host_server *host)
{
    review_jobs(host, true);
}

void host_access_tick(host_server *host)
{
    review_jobs(host, false);
}
