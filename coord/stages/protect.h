/*
 * Protects a branch's constraints and merge rules from a user who may write its rows but not administer it.
 *
 * Every plan is checked before it is sealed, whatever its adapter, by comparing its new schema with that of its base. A
 * concurrent change of the schema makes the write plan again, so the check holds for the commit's parent. Recovery publishes
 * only sealed plans, and a plan that a queue's leader makes for another process never changes the schema.
 */
#ifndef COORD_STAGES_PROTECT_H
#define COORD_STAGES_PROTECT_H

#include "coord/stages/step.h"

/* Applies to all later writes of a process that works for one user at a time, and of the workers that it forks. */
void co_protect_constraints(bool protects);
/* PERMISSION if constraints are protected and the plan weakens one (store/schema/weakening.h), or changes the
 * merge rules. That holds on every branch, since a merge would carry them to main. */
sluice_status co_check_protected(const co_write *write, sluice_error *err);

#endif
