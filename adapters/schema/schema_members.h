/*
 * What the rows make of the drops and renames of a label's properties (store/schema/label_changes.h): which types must be rewritten
 * because members of their `_extra` follow, and where values remain.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_MEMBERS_H
#define ADAPTERS_SCHEMA_SCHEMA_MEMBERS_H

#include "adapters/common/schema_check.h"

/* Sets plan->label_changes, plan->spilled and plan->notes, and adds the members that follow to the costs of their steps. */
sluice_status schema_members_judge(st_snapshot *base, co_schema_plan *plan, sluice_error *err);

#endif
