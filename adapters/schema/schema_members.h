/*
 * What the rows make of the drops and renames of a label's properties (store/schema/label_changes.h): which types must be rewritten
 * because members of their `_extra` follow, and where values remain.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_MEMBERS_H
#define ADAPTERS_SCHEMA_SCHEMA_MEMBERS_H

#include "adapters/common/schema_check.h"

/* Sets plan->label_changes, plan->spilled and plan->warnings, and adds the members that follow to the costs of their steps. */
sluice_status schema_members_judge(st_snapshot *base, co_schema_plan *plan, sluice_error *err);

/* Counts the values under the change's old name, in a column or not, in the type's rows that share a label with its origin. */
sluice_status schema_count_remaining(st_snapshot *rows, const st_type_def *type, const st_label_change *change,
                                     st_watch watch, uint64_t *ret_count, sluice_error *err);

#endif
