/*
 * See store/schema/weakening.h. The steps of evolve.h cannot decide this: a step that tightens one bound may loosen another,
 * and a constrained property gets a new id when its first value decides its type.
 */
#include "store/schema/weakening.h"
#include "store/schema/evolve.h"
#include "store/schema/extra.h"
#include "store/schema/rules.h"

typedef struct type_pair {
    const st_schema *older, *newer;
    const st_type_def *before, *after; /* `after` is NULL if the type is dropped */
} type_pair;

static const st_type_def *find_type(const st_schema *schema, const st_type_def *type)
{
    const st_type_def *found = st_schema_find_table(schema, type->table);
    found = found ? found : st_schema_find(schema, type->name);
    return found && found->edge == type->edge ? found : NULL;
}

/* The index in `after` of a property of `before`, or -1. */
static int find_property(const type_pair *pair, uint32_t index)
{
    const st_property *property = &pair->before->properties[index];
    if (!pair->after)
        return -1;
    int found = pair->newer->open ? -1 : st_type_find_property_id(pair->after, property->id);
    return found >= 0 ? found : st_type_find_property(pair->after, property->name);
}

static bool is_subset(const type_pair *pair, const st_unique *after, const st_unique *before)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < before->count; i++) {
        int property = find_property(pair, before->properties[i]);
        for (uint32_t k = 0; k < after->count; k++)
            found += (int)after->properties[k] == property;
    }
    return found == after->count;
}

static st_unique key_of(const st_type_def *type)
{
    return (st_unique){.properties = type->key, .count = type->key_count};
}

bool st_type_has_declared_key(const st_type_def *type)
{
    return type->key_count > 0 ? !st_has_generated_key(type) : type->edge && type->identity == ST_EDGE_KEYED;
}

/* An edge's key includes its endpoints, so it cannot replace a unique list. */
static bool stays_unique(const type_pair *pair, st_unique before, bool is_key)
{
    const st_type_def *after = pair->after;
    if (!after)
        return false;
    const st_unique key = key_of(after);
    bool stays = st_type_has_declared_key(after) && (is_key || !after->edge) && is_subset(pair, &key, &before);
    for (uint32_t i = 0; !stays && i < after->unique_count; i++)
        stays = !after->uniques[i].lookup && is_subset(pair, &after->uniques[i], &before);
    return stays;
}

static const char *weakened_in_edge(const type_pair *pair)
{
    const st_type_def *before = pair->before, *after = pair->after;
    if ((after ? after->max_out : ST_NO_LIMIT) > before->max_out ||
        (after ? after->max_in : ST_NO_LIMIT) > before->max_in)
        return "the cardinality";
    if (after && (find_type(pair->newer, &pair->older->types[before->from]) != &pair->newer->types[after->from] ||
                  find_type(pair->newer, &pair->older->types[before->to]) != &pair->newer->types[after->to]))
        return "the endpoint types";
    return NULL;
}

static const char *weakened_in_property(const type_pair *pair, uint32_t index)
{
    const st_property *before = &pair->before->properties[index];
    if (st_property_is_hidden(before) || !st_property_has_check(before))
        return NULL;
    const int found = find_property(pair, index);
    const st_property unchecked = {.type = before->type, .nullable = true};
    const st_property *after = found < 0 ? &unchecked : &pair->after->properties[found];
    if (after->nullable && !before->nullable)
        return "the not-null constraint";
    bool comparable = st_type_reads_as(before->type, after->type) || st_type_reads_as(after->type, before->type);
    return st_checks_imply(comparable ? after : &unchecked, before) ? NULL : "a check";
}

static bool keeps_rule(const st_schema *newer, const st_rule *rule)
{
    const st_rule *kept = rule ? st_rules_find(newer, rule, NULL) : NULL;
    return kept && !kept->scope.type;
}

static st_weakening find_in_type(const type_pair *pair)
{
    const st_type_def *type = pair->before;
    if (st_type_has_declared_key(type) && !stays_unique(pair, key_of(type), true))
        return (st_weakening){"the key", type->name, NULL};
    for (uint32_t i = 0; i < type->unique_count; i++)
        if (!type->uniques[i].lookup && !stays_unique(pair, type->uniques[i], false) &&
            !keeps_rule(pair->newer, st_rules_find_tuple(pair->older, type, &type->uniques[i])))
            return (st_weakening){"a unique constraint", type->name,
                                  type->properties[type->uniques[i].properties[0]].name};
    for (uint32_t i = 0; i < type->property_count; i++) {
        const char *constraint = weakened_in_property(pair, i);
        if (constraint)
            return (st_weakening){constraint, type->name, type->properties[i].name};
    }
    return (st_weakening){type->edge ? weakened_in_edge(pair) : NULL, type->name, NULL};
}

/* Can a type of the closed schema have the rule's labels without a member that enforces it? */
static bool escapes(const st_schema *closed, const st_rule *rule)
{
    for (uint32_t i = 0; i < closed->type_count; i++) {
        const st_type_def *type = &closed->types[i];
        if (st_rule_extent(rule, type) == ST_NO_ROWS || st_rule_is_key(rule, type) ||
            (rule->home && strcmp(rule->home, type->name) == 0))
            continue;
        const st_unique *tuple = st_rule_tuple(rule, type);
        if (!tuple || tuple->lookup)
            return true;
    }
    return false;
}

static bool is_narrowed(const st_schema *newer, const st_rule *rule)
{
    return !newer->open && rule->kind == ST_RULE_UNIQUE && !rule->scope.type && !keeps_rule(newer, rule) &&
           escapes(newer, rule);
}

sluice_status st_schema_keep_reach(const st_schema *older, st_schema *newer, sluice_error *err)
{
    for (uint32_t i = 0; i < older->rule_count; i++) {
        const st_rule *rule = &older->rules[i];
        if (!is_narrowed(newer, rule) || !st_rules_find(newer, rule, NULL))
            continue;
        PF_TRY(st_rules_list(newer, rule, err));
        PF_TRY(st_rules_imply(newer, err));
    }
    return SLUICE_OK;
}

st_weakening st_schema_find_weakening(const st_schema *older, const st_schema *newer)
{
    st_weakening found = {.constraint = newer->open && !older->open ? "the closed schema" : NULL};
    for (uint32_t i = 0; !found.constraint && i < older->type_count; i++) {
        type_pair pair = {older, newer, &older->types[i], find_type(newer, &older->types[i])};
        if (pair.after && newer->open && !st_type_has_same_labels(pair.before, pair.after))
            pair.after = NULL;
        found = find_in_type(&pair);
    }
    for (uint32_t i = 0; !found.constraint && i < older->rule_count; i++) {
        const st_rule *rule = &older->rules[i];
        if (rule->listed ? st_rule_is_constraint(rule) && !keeps_rule(newer, rule) : is_narrowed(newer, rule))
            found = (st_weakening){"a unique constraint", rule->scope.labels[0], rule->properties[0]};
    }
    return found;
}
