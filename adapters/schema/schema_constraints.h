/*
 * The constraints that a schema file drops. A file that is older than a constraint lacks it, so that is not done unasked.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_CONSTRAINTS_H
#define ADAPTERS_SCHEMA_SCHEMA_CONSTRAINTS_H

#include "adapters/schema/schema_change.h"

/* Adds a warning for each step that removes a key, or drops or loosens a unique constraint, a check or a cardinality. */
sluice_status schema_warn_of_dropped_constraints(const st_schema *older, co_schema_plan *plan, sluice_error *err);
/* For a caller that allows a loss: withdraws the plan's warnings if it does nothing but drop or loosen constraints.
 * In any other plan, that permission may be meant for a property, and the file may just be older than the constraint. */
void schema_confirm_dropped_constraints(co_schema_plan *plan);

#endif
