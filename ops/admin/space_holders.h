/*
 * What holds a hosted graph's space, for the message of QUOTA. It reads no table and no history, because a client may
 * repeat a refused write many times a second. It names counts and sizes only, since a message may be logged.
 */
#ifndef OPS_ADMIN_SPACE_HOLDERS_H
#define OPS_ADMIN_SPACE_HOLDERS_H

#include "ops/op.h"

/* Appends to the error's message and text. If the graph cannot be read, they stay as they are. */
void op_name_space_holders(const op_call *call, sluice_error *refusal);

#endif
