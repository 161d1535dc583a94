/* Identifying an element (identify.h). */
#include "store/element/identify.h"
#include "store/schema/pattern_ids.h"
#include <string.h>

st_coverage st_rule_coverage(const st_rule *rule, const st_scope *scope, const st_type_def *type)
{
    if (!st_rule_is_constraint(rule) || rule->scope.edges != scope->edges ||
        (type && st_rule_extent(rule, type) == ST_NO_ROWS))
        return ST_COVERS_NONE;
    if (type)
        return st_scope_has_row(&rule->scope, type, (st_datum){0}) ? ST_COVERS_ALL : ST_COVERS_OTHER_LABELS;
    if (scope->count == 0)
        return ST_COVERS_SOME;
    const uint32_t shared = st_scopes_shared(&rule->scope, scope);
    return shared == 0 ? ST_COVERS_NONE : shared < rule->scope.count ? ST_COVERS_SOME : ST_COVERS_ALL;
}

uint32_t st_scopes_shared(const st_scope *a, const st_scope *b)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < a->count; i++)
        for (uint32_t k = 0; k < b->count; k++)
            count += strcmp(a->labels[i], b->labels[k]) == 0;
    return count;
}

st_outsider_rule st_outsider_decide(const st_policy *policy, const st_schema *schema, const st_type_def *type,
                                    bool is_alias, bool upserts)
{
    if (!type)
        return upserts && !is_alias && (schema->open || policy->relabels_closed) ? ST_OUTSIDER_GAINS_LABELS
                                                                                 : ST_OUTSIDER_IGNORED;
    if (upserts && policy->upserts_across && st_type_label_count(type) == 1 && st_has_generated_key(type))
        return ST_OUTSIDER_TAKEN;
    return ST_OUTSIDER_IGNORED;
}

st_edge_ids st_edge_ids_decide(const st_policy *policy, const st_schema *schema, const char *label, bool inserts)
{
    if (inserts || !label || !(schema->open || policy->twins_closed))
        return (st_edge_ids){0};
    return (st_edge_ids){true, st_pattern_term(label, strlen(label), NULL, 0)};
}

uint64_t st_edge_id(st_edge_ids ids, uint64_t generated, bool by_value)
{
    return ids.has_pattern && !by_value ? st_bound_id(ids.term, generated, (st_pattern_traits){0}) : generated;
}
