/*
 * Cancels the jobs whose token has expired, was revoked, or no longer allows them, and the writes of a host that is fenced
 * or of a graph that has become read-only.
 */
#include "host/access/access.h"
#include "host/disk/change.h"
#include "host/request/frame.h"
#include "host/scheduler/scheduler.h"

static sluice_status check_again(const host_job *job, const host_token *token, sluice_error *err)
{
    host_message message;
    PF_TRY(host_message_parse(job->line, job->length, &message, &(const char *){NULL}, err));
    sluice_status status = host_access_check(token, job->command, op_member(message.root, "params"), err);
    host_message_free(&message);
    return status;
}

/* A write that is armed, or runs in queued mode, cannot be cancelled and commits. */
static void review_jobs(host_server *host, bool changed)
{
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->user != HOST_TOKEN_USER || job->state >= HOST_COPYING || job->cancelled || job->outcome_checks > 0 ||
            host_is_change(job->command))
            continue;
        sluice_error error = {0};
        const host_token *token = host_graph_is_leaving(job->graph) && job->reads
                                      ? NULL
                                      : host_token_find(&job->graph->config.tokens, &job->token);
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

static void refuse_writes(host_server *host)
{
    sluice_error refusal = {0};
    (void)host_require_primary(host, &refusal);
    for (host_job *job = host->oldest; job; job = job->next) {
        if (!job->reads && job->state == HOST_WAITING)
            host_job_end(host, job, 0, &refusal);
        else if (!job->reads && !host_is_change(job->command))
            (void)host_job_cancel(host, job, NULL); /* if it commits anyway, its reply is FENCED */
    }
}

void host_jobs_refuse_read_only(host_server *host, const host_graph *graph)
{
    for (host_job *job = host->oldest; job && graph->config.refuses_writes; job = job->next) {
        sluice_error refusal = {0};
        if (job->graph == graph && job->state == HOST_WAITING && host_check_writable(job, &refusal) != SLUICE_OK)
            host_job_end(host, job, 0, &refusal);
    }
}

void host_jobs_refuse_superseded(host_server *host)
{
    sluice_error refusal = {0};
    refuse_writes(host);
    (void)host_fail_superseded(&refusal);
    for (host_job *job = host->oldest; job; job = job->next) {
        if (!job->reads || job->user != HOST_TOKEN_USER)
            continue;
        if (job->state == HOST_WAITING)
            host_job_end(host, job, 0, &refusal);
        else if (job->state == HOST_RUNNING && job->lane == HOST_FOLLOW) /* a feed would stay silent for ever */
            (void)host_job_cancel(host, job, NULL);                      /* never refused for a read */
    }
}

void host_set_role(host_server *host, host_server_role role)
{
    const bool was_primary = host->role == HOST_PRIMARY;
    if (host->role == role)
        return;
    host->role = role;
    host->superseded_ns = 0;
    host->readers = HOST_READERS_STAY;
    host_status_forget(host);
    host_log(role == HOST_FENCED ? "error" : "info", "role-changed", "role=%s term=%llu", host_server_role_names[role],
             (unsigned long long)host->term);
    host_runners_retire(host, NULL); /* they have opened their graphs for the old role */
    if (was_primary)
        refuse_writes(host);
}
