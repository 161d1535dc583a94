/*
 * The record of who did what (host/base/audit.h). Anyone who can connect can cause refusals, so their lines are
 * limited per second; the metrics count all of them.
 */
#include "host/base/audit.h"
#include <stdatomic.h>
#include <stdio.h>

#define REFUSALS_PER_SECOND 50u

static _Atomic uint32_t refusals; /* since `second` began */
static int64_t second;            /* only the thread that ticks uses it */

host_caller host_token_caller(const pf_sha256 *digest)
{
    host_caller caller;
    char digits[PF_SHA256_TEXT];
    pf_sha256_text(digest, digits);
    (void)snprintf(caller.text, sizeof caller.text, "token:%.*s", HOST_TOKEN_ID_DIGITS, digits);
    return caller;
}

static host_caller user_caller(uint32_t user)
{
    host_caller caller;
    (void)snprintf(caller.text, sizeof caller.text, "uid:%u", user);
    return caller;
}

host_caller host_client_caller(const host_client *client)
{
    return client->grant.token ? host_token_caller(&client->grant.token->digest) : user_caller(client->peer.user);
}

host_caller host_job_caller(const host_job *job)
{
    return job->user == HOST_TOKEN_USER ? host_token_caller(&job->token) : user_caller(job->user);
}

void host_audit(host_caller caller, const char *operation, const host_graph *graph, const pf_sha256 *subject,
                sluice_status code)
{
    char id[PF_ID_TEXT] = "-";
    if (graph && !pf_id_is_nil(&graph->id))
        pf_id_text(&graph->id, id);
    host_caller token = subject ? host_token_caller(subject) : (host_caller){"-"};
    host_log("info", "admin", "operation=%s by=%s graph=%u graph_id=%s subject=%s code=%s", operation, caller.text,
             graph ? graph->number : 0, id, token.text, sluice_status_name(code));
}

void host_audit_refusal(host_caller caller, const char *operation, uint32_t graph, unsigned status, sluice_status code)
{
    if (atomic_fetch_add(&refusals, 1) < REFUSALS_PER_SECOND)
        host_log("warn", "refused", "operation=%s by=%s graph=%u status=%u code=%s", operation, caller.text, graph,
                 status, sluice_status_name(code));
}

void host_audit_tick(void)
{
    int64_t now = pf_monotonic_ns() / 1000000000;
    uint32_t count = now == second ? 0 : atomic_exchange(&refusals, 0);
    second = now;
    if (count > REFUSALS_PER_SECOND)
        host_log("warn", "refusals-omitted", "count=%u", count - REFUSALS_PER_SECOND);
}
