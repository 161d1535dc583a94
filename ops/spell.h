/*
 * Completes the commands that an error's hint suggests. For their spelling, see op_spell_error (ops/op.h).
 */
#ifndef OPS_SPELL_H
#define OPS_SPELL_H

#include <sluice/error.h>

/* Makes a suggested `schema open` act on the branch of the request that failed. `branch` may be NULL. */
void op_hint_branch(sluice_error *err, const char *branch);

#endif
