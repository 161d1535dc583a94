/* See fixed_vector.h. */
#include "store/schema/fixed_vector.h"
#include "store/schema/extra.h"
#include "store/schema/placement.h"
#include <string.h>

bool st_rule_has_fixed_vector(const st_schema *schema, const st_rule *rule)
{
    for (uint32_t i = 0; i < schema->type_count && rule->dimensions; i++) {
        const st_type_def *type = &schema->types[i];
        const int column = st_rule_extent(rule, type) == ST_NO_ROWS ? -1 : st_visible_property(type, *rule->properties);
        if (column >= 0 && st_property_is_fixed_vector(&type->properties[column]) &&
            st_vector_length(type->properties[column].type) == rule->dimensions)
            return true;
    }
    return false;
}

const st_rule *st_vector_index_on(const st_schema *schema, const st_type_def *type, const char *property)
{
    for (uint32_t i = 0; i < schema->rule_count; i++) {
        const st_rule *rule = &schema->rules[i];
        if (rule->kind == ST_RULE_VECTOR && strcmp(rule->properties[0], property) == 0 &&
            st_rule_extent(rule, type) != ST_NO_ROWS)
            return rule;
    }
    return NULL;
}
