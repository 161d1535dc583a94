/*
 * Roles of bearer tokens, shared by the supervisor, which enforces them, and the gateway, which refuses early.
 */
#ifndef HOST_SOCKET_ACCESS_H
#define HOST_SOCKET_ACCESS_H

#include "host/config.h"
#include "ops/op.h"

host_role host_role_of(const op_def *op); /* the lowest that may run it */
sluice_status host_check_role(host_role has, host_role needs, sluice_error *err);
/* Decides whether a token of a graph may run a call on it, by its role and its limits to branches; else PERMISSION. Every
 * protocol goes through here. The call's fields are read only if the token is limited. */
sluice_status host_authorize(const host_token *token, const op_call *call, sluice_error *err);
static inline bool host_token_is_limited(const host_token *token)
{
    return token->branches || token->write_branches;
}

#define HOST_SECRET_BYTES (sizeof "sluice_" - 1 + PF_SHA256_TEXT)
/* A new random token, and its SHA-256 in hex. Never in the supervisor, whose memory every runner inherits. */
void host_token_make(char ret_secret[HOST_SECRET_BYTES], char ret_digest[PF_SHA256_TEXT]);

/* PERMISSION for a token that is missing or unknown, as opposed to one with too low a role. */
sluice_status host_fail_unauthenticated(const char *message, sluice_error *err);
bool host_is_unauthenticated(const sluice_error *error);

#endif
