/* Routing an element (route.h). */
#include "store/element/route.h"
#include "store/schema/copy.h"
#include "store/schema/grow.h"
#include "store/schema/rules.h"

static sluice_status inherit_indexes(const st_policy *policy, st_schema *schema, uint64_t table, sluice_error *err)
{
    return policy->inherits_indexes ? st_rules_inherit(schema, table, err) : SLUICE_OK;
}

sluice_status st_route_node(const st_policy *policy, st_schema *schema, const st_scope *labels, uint64_t *ret_table,
                            sluice_error *err)
{
    PF_ASSERT(schema->open);
    PF_TRY(st_schema_place_node(schema, labels->labels, labels->count, ret_table, err));
    return inherit_indexes(policy, schema, *ret_table, err);
}

sluice_status st_route_edge(const st_policy *policy, st_schema *schema, const char *label, uint64_t from, uint64_t to,
                            uint64_t *ret_table, sluice_error *err)
{
    PF_ASSERT(schema->open);
    PF_TRY(st_schema_place_edge(schema, label, from, to, ret_table, err));
    return inherit_indexes(policy, schema, *ret_table, err);
}

/* A declared tuple binds every row of its type, but the constraint behind it binds only the nodes that have its label. */
static bool escapes_constraint(const st_schema *schema, const st_type_def *type, const st_scope *labels)
{
    uint32_t own = 0;
    for (uint32_t i = 0; i < labels->count; i++)
        own += st_type_has_label(type, labels->labels[i]);
    return own < st_type_label_count(type) && st_rules_can_relax(schema, type, -1);
}

static bool has_room_for(const st_type_def *type, const st_scope *labels)
{
    return st_type_stores_labels(type) && st_scope_extent(labels, type) != ST_NO_ROWS;
}

bool st_type_takes_labels(const st_schema *schema, const st_type_def *type, const st_scope *labels)
{
    return has_room_for(type, labels) && !escapes_constraint(schema, type, labels);
}

sluice_status st_route_labels(const st_policy *policy, st_schema *schema, uint64_t table, const st_scope *labels,
                              sluice_error *err)
{
    st_type_def *type;
    PF_ASSERT(schema->open);
    PF_TRY(st_schema_own_type(schema, table, &type, err));
    if (escapes_constraint(schema, type, labels))
        PF_TRY(st_rules_relax(schema, type, -1, err));
    if (has_room_for(type, labels))
        return SLUICE_OK;
    PF_TRY(st_schema_allow_label(schema, table, NULL, err));
    for (uint32_t i = 0; i < labels->count; i++)
        PF_TRY(st_schema_allow_label(schema, table, labels->labels[i], err));
    return inherit_indexes(policy, schema, table, err);
}
