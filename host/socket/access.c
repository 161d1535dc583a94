/*
 * Bearer tokens. The supervisor looks a token up at every request, so a reload revokes it at once. It sees only digests
 * of random secrets, so the time of a comparison reveals nothing. An unknown graph and a wrong token get the same error.
 */
#include "host/socket/access.h"
#include "host/catalog/catalog.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/socket.h"
#include "ops/query/statement.h"
#include "ops/table.h"
#include <string.h>

#define SECOND_NS       INT64_C(1000000000)
#define UNAUTHENTICATED "{\"authenticated\":false}"

host_role host_role_of(const op_def *op)
{
    /* Any other write can discard history or change the schema, so a new one needs admin until it is listed. */
    static const op_def *const of_writers[] = {&op_load_def,
                                               &op_mutate_def,
                                               &op_query_write_def,
                                               &op_merge_def,
                                               &op_revert_def,
                                               &op_branch_create_def,
                                               &op_branch_delete_def,
                                               &op_checkpoint_create_def,
                                               &op_checkpoint_delete_def};
    for (size_t i = 0; i < sizeof of_writers / sizeof(const op_def *); i++)
        if (op == of_writers[i])
            return HOST_WRITER;
    return op->traits & OP_WRITES ? HOST_ADMIN : HOST_READER;
}

sluice_status host_check_role(host_role has, host_role needs, sluice_error *err)
{
    if (has == needs || (has > needs && has != HOST_OPERATOR))
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "this needs a token with the role %s, not %s", host_role_names[needs],
            host_role_names[has]);
    pf_hint(err, "ask the host's operator for one");
    return SLUICE_PERMISSION;
}

sluice_status host_fail_unauthenticated(const char *message, sluice_error *err)
{
    pf_fail(err, SLUICE_PERMISSION, "%s", message);
    pf_hint(err,
            "check the graph's name, and send one of its tokens: SLUICE_TOKEN, or the header Authorization: Bearer");
    pf_details(err, UNAUTHENTICATED);
    return SLUICE_PERMISSION;
}

bool host_is_unauthenticated(const sluice_error *error)
{
    return error->code == SLUICE_PERMISSION && strcmp(error->details, UNAUTHENTICATED) == 0;
}

static host_token *find_token(const host_tokens *tokens, const pf_sha256 *digest)
{
    for (uint32_t i = 0; i < tokens->count; i++)
        if (pf_sha256_equal(&tokens->items[i].digest, digest))
            return &tokens->items[i];
    return NULL;
}

/* A token bucket that holds one second's requests. */
static sluice_status check_rate(host_token *token, uint32_t per_second, bool charges, sluice_error *err)
{
    int64_t now = pf_monotonic_ns();
    int64_t spent = (token->spent_ns > now - SECOND_NS ? token->spent_ns : now - SECOND_NS) + SECOND_NS / per_second;
    if (spent > now)
        return pf_fail(err, SLUICE_QUEUE_FULL, "this token has exceeded %u requests per second", per_second);
    if (charges)
        token->spent_ns = spent;
    return SLUICE_OK;
}

static sluice_status check_method(const host_token *token, const char *method, sluice_error *err)
{
    if (strcmp(method, "authorize") == 0)
        return SLUICE_OK;
    if (strcmp(method, "create_graph") == 0 || strcmp(method, "remove_graph") == 0)
        return host_check_role(token->role, HOST_OPERATOR, err);
    if (strcmp(method, "submit") == 0 || strcmp(method, "list") == 0 || strcmp(method, "cancel") == 0)
        return host_check_role(token->role, HOST_READER, err);
    return pf_fail(err, SLUICE_PERMISSION, "this method takes no token");
}

sluice_status host_access_grant(host_server *host, const char *method, const st_node *params, host_grant *ret_grant,
                                sluice_error *err)
{
    const char *name = op_member_text(params, "graph"), *text = op_member_text(params, "token");
    pf_sha256 digest;
    if (!name || !text || !pf_sha256_parse(text, &digest) || !host->config.api.listen)
        return host_fail_unauthenticated("the token is not valid for this graph", err);
    const host_graph *graph = host_graph_named(host, name);
    host_token *token = graph ? find_token(&graph->config.tokens, &digest) : NULL;
    if (!token) {
        graph = NULL;
        token = find_token(&host->config.api.operators, &digest);
    }
    if (!token)
        return host_fail_unauthenticated("the token is not valid for this graph", err);
    PF_TRY(check_rate(token, host->config.api.requests_per_second, strcmp(method, "authorize") != 0, err));
    PF_TRY(check_method(token, method, err));
    *ret_grant = (host_grant){token, graph};
    return SLUICE_OK;
}

void host_access_revoke(host_server *host)
{
    for (host_job *job = host->oldest; job; job = job->next)
        if (job->user == HOST_TOKEN_USER && job->reads && job->state != HOST_ENDED &&
            (job->graph->leaving || !find_token(&job->graph->config.tokens, &job->token)))
            (void)host_job_cancel(host, job, NULL); /* never refused for a read */
}
