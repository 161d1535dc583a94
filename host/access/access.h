/*
 * The rights of tokens and users, shared by the supervisor, which enforces them, and the gateway, which refuses early.
 */
#ifndef HOST_ACCESS_ACCESS_H
#define HOST_ACCESS_ACCESS_H

#include "host/base/host.h"
#include "ops/op.h"

/* Decides whether a token of a graph may run a call on it, by its role and its limits to branches; else PERMISSION. Every
 * protocol goes through here. The call's fields are read only if the token is limited. */
sluice_status host_authorize(const host_token *token, const op_call *call, sluice_error *err);
bool host_patterns_allow(const char *patterns, const char *name);       /* as in host_token */
bool host_token_may_write(const host_token *token, const char *branch); /* by its patterns alone */
static inline bool host_token_is_limited(const host_token *token)
{
    return token->branches || token->write_branches;
}

/* ---- roles.c ---- */

host_role host_role_of(const op_def *op); /* the lowest that may run it */
sluice_status host_check_role(host_role has, host_role needs, sluice_error *err);
/* PERMISSION for a token that is missing or unknown, as opposed to one with too low a role. */
sluice_status host_fail_unauthenticated(const char *message, sluice_error *err);
bool host_is_unauthenticated(const sluice_error *error);

/* ---- tokens.c ---- */

#define HOST_SECRET_BYTES (sizeof "sluice_" - 1 + PF_SHA256_TEXT)
/* A new random token, and its SHA-256 in hex. Never in the supervisor, whose memory every runner inherits. */
void host_token_make(char ret_secret[HOST_SECRET_BYTES], char ret_digest[PF_SHA256_TEXT]);
/* host_authorize for the parameters of `submit`. */
sluice_status host_access_check(const host_token *token, const op_def *op, const st_node *params, sluice_error *err);
/* Does the job's submitter have the rights of the role admin now? A local user who may write has them. */
bool host_access_is_admin(const host_job *job);
const char *host_access_branches(const host_job *job); /* likewise, the patterns of what it may read; NULL: all */
const host_token *host_access_limited_token(const host_job *job); /* NULL unless it came with one that has patterns */
bool host_token_has_expired(const host_token *token);
sluice_status host_token_check_valid(const host_token *token, sluice_error *err);
/* NULL if there is none, or it is suspended. */
host_token *host_token_find(const host_tokens *tokens, const pf_sha256 *digest);

/* ---- users.c ---- */

bool host_may_use(const host_client *client, const host_graph *graph);
bool host_is_owner(const host_client *client);
bool host_is_among(const host_users *users, uint32_t user);
bool host_may_write(const host_client *client, const host_graph *graph);

#endif
