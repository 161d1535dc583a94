/*
 * Rules for a *redo*: a plan that keeps the fragments of a lost one, with the rows that other commits have touched dead.
 *
 * A dead update still has the values that it copied from an earlier base. Publishing it after a purge has begun would bring
 * erased values back, so such a plan calls both functions on purges. So does a plan that adds a key directory of stored nodes.
 */
#ifndef ADAPTERS_COMMON_REDO_H
#define ADAPTERS_COMMON_REDO_H

#include "coord/write.h"

/* Ends the redo in favour of a full pass, with READ_SET_CHANGED. */
sluice_status ad_redo_give_up(sluice_error *err);
/* Gives up if a purge may have committed between that generation and the base. */
sluice_status ad_redo_refuse_purge(st_snapshot *base, uint64_t after, sluice_error *err);
/* The same question, for a caller that has another remedy. */
sluice_status ad_redo_find_purge(st_snapshot *base, uint64_t after, bool *ret_found, sluice_error *err);
/* Makes arbitration find a purge that begins after the write's base. */
void ad_redo_read_purges(co_write *write);

/* For a change set of the lost plan: does it take keys or unique values? The read that guards them borrows the set. */
bool ad_redo_find_claim(const st_schema *schema, const st_change *change, co_read *ret_read);
bool ad_redo_is_update(const st_change *change);

#endif
