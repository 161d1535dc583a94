/*
 * Bearer tokens. The supervisor looks a token up at every request, so revocation and expiry apply at once. It sees only digests
 * of random secrets, so the time of a comparison reveals nothing. An unknown graph and a wrong token get the same error.
 */
#include "host/socket/access.h"
#include "host/catalog/ancestry.h"
#include "host/catalog/catalog.h"
#include "host/catalog/manage.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/socket.h"
#include "ops/query/statement.h"
#include "ops/table.h"
#include "platform/reason.h"
#include <string.h>

#define SECOND_NS INT64_C(1000000000)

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
    pf_details(err, "{\"authenticated\":false}");
    return SLUICE_PERMISSION;
}

bool host_is_unauthenticated(const sluice_error *error)
{
    return error->code == SLUICE_PERMISSION && pf_has_detail(error, "authenticated", "false");
}

void host_token_make(char ret_secret[HOST_SECRET_BYTES], char ret_digest[PF_SHA256_TEXT])
{
    pf_sha256 bits;
    pf_random_bytes(bits.bytes, sizeof bits.bytes);
    pf_sha256_text(&bits, stpcpy(ret_secret, "sluice_")); /* a prefix for secret scanners */
    pf_sha256 digest = pf_sha256_of(ret_secret, strlen(ret_secret));
    pf_sha256_text(&digest, ret_digest);
}

static bool has_expired(const host_token *token)
{
    return token->expires_us != INT64_MAX && token->expires_us <= pf_wall_us();
}

static sluice_status check_valid(const host_token *token, sluice_error *err)
{
    if (!token)
        return host_fail_unauthenticated("the token is not valid for this graph", err);
    if (has_expired(token))
        return host_fail_unauthenticated("the token has expired", err);
    return SLUICE_OK;
}

static host_token *find_token(const host_tokens *tokens, const pf_sha256 *digest)
{
    for (uint32_t i = 0; i < tokens->count; i++)
        if (pf_sha256_equal(&tokens->items[i].digest, digest))
            return &tokens->items[i];
    return NULL;
}

/* Among graphs with one id, an original ranks before the copies that were restored from it. */
static unsigned rank_of(const host_graph *graph)
{
    pf_id entry;
    if (!graph->created || (pf_id_parse(host_catalog_id(graph), &entry) && pf_id_equal(&entry, &graph->id)))
        return 0;
    return 1 + host_entry_depth(host_catalog_id(graph));
}

/* Sets nothing if no graph has the token. An expired entry counts only if there is no valid one. */
static sluice_status find_only_graph(const host_server *host, const pf_sha256 *digest, const host_graph **ret_graph,
                                     host_token **ret_token, sluice_error *err)
{
    const host_graph *best = NULL;
    bool tied = false, unrelated = false;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        host_token *token = graph->leaving ? NULL : find_token(&graph->config.tokens, digest);
        if (!token || (best && has_expired(token)))
            continue;
        unrelated |= best && !pf_id_equal(&best->id, &graph->id);
        if (best && rank_of(graph) >= rank_of(best)) {
            tied |= rank_of(graph) == rank_of(best);
            continue;
        }
        *ret_graph = graph;
        *ret_token = token;
        best = has_expired(token) ? NULL : graph;
        tied = false;
    }
    if (tied || unrelated)
        return host_fail_unauthenticated("the token is valid for several graphs, and the user names none", err);
    return SLUICE_OK;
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
    if (strcmp(method, "authorize") == 0 || strcmp(method, "list") == 0 || strcmp(method, "cancel") == 0)
        return SLUICE_OK;
    if (host_management_find(method))
        return host_check_role(token->role, HOST_OPERATOR, err);
    if (strcmp(method, "submit") == 0)
        return host_check_role(token->role, HOST_READER, err);
    return pf_fail(err, SLUICE_PERMISSION, "this method takes no token");
}

sluice_status host_access_grant(host_server *host, const char *method, const st_node *params, host_grant *ret_grant,
                                sluice_error *err)
{
    const char *name = op_member_text(params, "graph"), *text = op_member_text(params, "token");
    pf_sha256 digest;
    if (!name || !text || !pf_sha256_parse(text, &digest) || !(host->config.api.listen || host->config.bolt.listen))
        return host_fail_unauthenticated("the token is not valid for this graph", err);
    const host_graph *graph = host_graph_named(host, name);
    host_token *token = graph ? find_token(&graph->config.tokens, &digest) : NULL;
    if (!token && strcmp(method, "authorize") == 0 && op_member_bool(params, "any_graph"))
        PF_TRY(find_only_graph(host, &digest, &graph, &token, err));
    if (!token) {
        graph = NULL;
        token = find_token(&host->config.api.operators, &digest);
    }
    PF_TRY(check_valid(token, err));
    PF_TRY(check_rate(token, host->config.api.requests_per_second, strcmp(method, "authorize") != 0, err));
    PF_TRY(check_method(token, method, err));
    *ret_grant = (host_grant){token, graph};
    return SLUICE_OK;
}

/* Does a request or a command line, which only its runner will parse, ask for --evolve? */
static bool asks_to_evolve(const st_node *params)
{
    bool asks = false;
    for (const st_node *member = op_member_first(params, "request"); member; member = member->next)
        asks |= member->name && strcmp(member->name, "evolve") == 0 && member->kind != ST_NODE_NULL &&
                (member->kind != ST_NODE_BOOL || member->boolean);
    for (const st_node *word = op_member_first(params, "words"); word; word = word->next)
        asks |= word->kind == ST_NODE_STRING && strncmp(word->text, "--evolve", strlen("--evolve")) == 0;
    return asks;
}

sluice_status host_access_check(const host_token *token, const op_def *op, const st_node *params, sluice_error *err)
{
    op_call call = {.op = op};
    if (op == &op_load_def && asks_to_evolve(params)) /* it changes the schema, like schema_apply */
        PF_TRY(host_check_role(token->role, HOST_ADMIN, err));
    if (!host_token_is_limited(token))
        return host_authorize(token, &call, err);
    if (op_member(params, "words")) /* only a runner parses them */
        return pf_fail(err, SLUICE_PERMISSION, "a token that is limited to branches cannot submit a command line");
    sluice_status status = op_request_decode(&call, op_member(params, "request"), err);
    if (status == SLUICE_OK)
        status = host_authorize(token, &call, err);
    op_request_free(&call);
    return status;
}

bool host_access_is_admin(const host_job *job)
{
    if (job->user != HOST_TOKEN_USER)
        return true;
    const host_token *token = find_token(&job->graph->config.tokens, &job->token);
    return token && token->role == HOST_ADMIN;
}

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
            job->graph->leaving && job->reads ? NULL : find_token(&job->graph->config.tokens, &job->token);
        if (check_valid(token, &error) == SLUICE_OK && (!changed || check_again(job, token, &error) == SLUICE_OK))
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
