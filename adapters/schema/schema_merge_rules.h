/*
 * The stored merge rules (store/schema/property_rules.h) in a change of the schema.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_MERGE_RULES_H
#define ADAPTERS_SCHEMA_SCHEMA_MERGE_RULES_H

#include "adapters/schema/schema_change.h"

/* A copy of `older` with the rules of co_schema_plan_merge_rules. The caller frees it, also on failure. */
sluice_status schema_with_merge_rules(const st_schema *older, const char *const *texts, size_t count,
                                      st_schema **ret_newer, sluice_error *err);
/* Adds a note for each new rule that names no column, since that may be a typing error. */
sluice_status schema_note_merge_rules(const st_schema *older, co_schema_plan *plan, sluice_error *err);
/* Adds a warning for each stored rule that a schema file omits, unless it drops the rule's property too. */
sluice_status schema_warn_of_dropped_rules(const st_schema *older, co_schema_plan *plan, sluice_error *err);

#endif
