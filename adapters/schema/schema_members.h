/*
 * What the rows make of the drops and renames of a label's properties (store/schema/label_changes.h): which columns of other types
 * follow, and which types must be rewritten because members of their `_extra` do.
 *
 * In an open graph, such a step changes the property in exactly the rows that have the labels of its type, or it is refused.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_MEMBERS_H
#define ADAPTERS_SCHEMA_SCHEMA_MEMBERS_H

#include "adapters/common/schema_check.h"

/* Repeats the plan's drops and renames in the other types whose column of that name belongs to the label. `parsed` is a second
 * copy of the plan's schema file, and receives these changes. */
sluice_status schema_spread_changes(st_snapshot *base, const co_schema_plan *plan, st_schema *parsed,
                                    sluice_error *err);
/* Sets plan->label_changes and plan->spilled, adds the members that follow to the costs of their steps, and refuses steps. */
sluice_status schema_members_judge(st_snapshot *base, co_schema_plan *plan, sluice_error *err);

typedef struct schema_value_count {
    uint64_t inside, outside; /* in the rows with and without the labels of a change's origin */
} schema_value_count;
/* Counts a type's values under the change's old name, in a column or not. */
sluice_status schema_count_values(st_snapshot *rows, const st_type_def *type, const st_label_change *change,
                                  st_watch watch, schema_value_count *ret_count, sluice_error *err);

#endif
