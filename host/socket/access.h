/*
 * Roles of bearer tokens, shared by the supervisor, which enforces them, and the gateway, which refuses early.
 */
#ifndef HOST_SOCKET_ACCESS_H
#define HOST_SOCKET_ACCESS_H

#include "host/config.h"
#include "ops/op.h"

host_role host_role_of(const op_def *op); /* the lowest that may run it */
sluice_status host_check_role(host_role has, host_role needs, sluice_error *err);
/* PERMISSION for a token that is missing or unknown, as opposed to one with too low a role. */
sluice_status host_fail_unauthenticated(const char *message, sluice_error *err);
bool host_is_unauthenticated(const sluice_error *error);

#endif
