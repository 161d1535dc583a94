/* Comparing a stored schema with the one that a program expects (includes.h). */
#include "store/schema/includes.h"
#include "store/schema/rules.h"

/* Has the stored type the key of the wanted one, in any order? True if that has none. */
static bool has_key(const st_type_def *stored, const st_type_def *wanted)
{
    const bool wants_key = wanted->edge ? wanted->identity == ST_EDGE_KEYED : wanted->key_count > 0;
    if (!wants_key)
        return true;
    if (stored->key_count != wanted->key_count || (wanted->edge && stored->identity != ST_EDGE_KEYED))
        return false;
    for (uint32_t i = 0; i < wanted->key_count; i++) {
        const int property = st_type_find_property(stored, wanted->properties[wanted->key[i]].name);
        if (property < 0 || !st_type_key_has(stored, (uint32_t)property))
            return false;
    }
    return true;
}

static sluice_status refuse_missing(const char *part, const char *name, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "the existing graph lacks a type or key of the given schema",
                          "the existing graph lacks the %s %s, which the given schema has", part, name);
    pf_hint(err, "open the graph without a schema, and apply the schema to it if it is to change");
    return SLUICE_USAGE;
}

sluice_status st_schema_check_includes(const st_schema *stored, const st_schema *wanted, sluice_error *err)
{
    for (const st_type_def *type = wanted->types; type < wanted->types + wanted->type_count; type++) {
        const st_type_def *found = st_schema_find(stored, type->name);
        if (!found || found->edge != type->edge)
            return refuse_missing(type->edge ? "edge type" : "node type", type->name, err);
        if (!has_key(found, type))
            return refuse_missing("key of", type->name, err);
    }
    for (uint32_t i = 0; i < wanted->rule_count; i++) {
        const st_rule *rule = &wanted->rules[i];
        if (rule->kind == ST_RULE_UNIQUE && !st_rules_find(stored, rule, NULL))
            return refuse_missing("unique constraint", rule->name, err);
    }
    return SLUICE_OK;
}
