/*
 * A statement in the method `submit`, for its senders: the gateways and the command.
 */
#ifndef HOST_SOCKET_STATEMENT_H
#define HOST_SOCKET_STATEMENT_H

#include "ops/op.h"

bool host_is_statement(const op_def *op);
/* The parameter "effect", which spares the supervisor parsing the text. The runner enforces it. */
void host_put_effect(st_json *json, const op_def *op);

#endif
