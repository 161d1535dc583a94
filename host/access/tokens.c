/*
 * Bearer tokens: making and finding one, and whether it allows a request.
 */
#include "host/access/access.h"
#include "host/base/host.h"
#include "ops/table.h"
#include <string.h>

void host_token_make(char ret_secret[HOST_SECRET_BYTES], char ret_digest[PF_SHA256_TEXT])
{
    pf_sha256 bits;
    pf_random_bytes(bits.bytes, sizeof bits.bytes);
    pf_sha256_text(&bits, stpcpy(ret_secret, "sluice_")); /* a prefix for secret scanners */
    pf_sha256 digest = pf_sha256_of(ret_secret, strlen(ret_secret));
    pf_sha256_text(&digest, ret_digest);
}

bool host_token_has_expired(const host_token *token)
{
    return token->expires_us != INT64_MAX && token->expires_us <= pf_wall_us();
}

sluice_status host_token_check_valid(const host_token *token, sluice_error *err)
{
    if (!token)
        return host_fail_unauthenticated("the token is not valid for this graph", err);
    if (host_token_has_expired(token))
        return host_fail_unauthenticated("the token has expired", err);
    return SLUICE_OK;
}

host_token *host_token_find(const host_tokens *tokens, const pf_sha256 *digest)
{
    for (uint32_t i = 0; i < tokens->count; i++)
        if (!tokens->items[i].is_suspended && pf_sha256_equal(&tokens->items[i].digest, digest))
            return &tokens->items[i];
    return NULL;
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

const char *host_access_branches(const host_job *job)
{
    const host_token *token = host_token_find(&job->graph->config.tokens, &job->token);
    return job->user != HOST_TOKEN_USER ? NULL : token ? token->branches : "";
}

bool host_token_may_write(const host_token *token, const char *branch)
{
    return host_patterns_allow(token->branches, branch) && host_patterns_allow(token->write_branches, branch);
}

const host_token *host_access_limited_token(const host_job *job)
{
    static char none[] = "";
    static const host_token revoked = {.branches = none};
    if (job->user != HOST_TOKEN_USER)
        return NULL;
    const host_token *token = host_token_find(&job->graph->config.tokens, &job->token);
    if (!token)
        return &revoked;
    return host_token_is_limited(token) ? token : NULL;
}

bool host_access_is_admin(const host_job *job)
{
    if (job->user != HOST_TOKEN_USER)
        return true;
    const host_token *token = host_token_find(&job->graph->config.tokens, &job->token);
    return token && token->role == HOST_ADMIN;
}
