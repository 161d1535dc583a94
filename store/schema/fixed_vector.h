/*
 * Vector columns that a statement has added, and that keep their type.
 *
 * A vector index adds a missing property as a provisional vector<N>, which its first value turns into list<float64>.
 * A statement cannot declare a property, since it takes no ids from control/. But a property with a check is never retyped
 * (st_property_may_retype), so the check "min_length": N fixes the type, and every vector<N> passes it.
 * Without the check the column is an ordinary inferred one, so dropping the index or merging may *release* it.
 */
#ifndef STORE_SCHEMA_FIXED_VECTOR_H
#define STORE_SCHEMA_FIXED_VECTOR_H

#include "store/schema/grow.h"
#include "store/schema/rules.h"

static inline bool st_property_is_fixed_vector(const st_property *property)
{
    return st_vector_length(property->type) > 0 && property->has_min_length && st_property_is_inferred(property);
}

/* The property is of a private schema. No row may have a spilled value of its name, since a check forbids those. */
static inline void st_property_fix_vector(st_property *property)
{
    PF_ASSERT(st_vector_length(property->type) > 0);
    property->has_min_length = true;
    property->min_length = st_vector_length(property->type);
}

static inline void st_property_release_vector(st_property *property)
{
    if (!st_property_is_fixed_vector(property))
        return;
    property->has_min_length = false;
    property->min_length = 0;
}

/* Does a type that the rule reaches have its property as a fixed vector of the rule's length? */
bool st_rule_has_fixed_vector(const st_schema *schema, const st_rule *rule);
/* The first vector index that covers this property in some rows of the type, or NULL. The schema owns it. */
const st_rule *st_vector_index_on(const st_schema *schema, const st_type_def *type, const char *property);

#endif
