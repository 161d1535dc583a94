/* Declared tables of labels (declared.h). */
#include "store/labels/declared.h"
#include "platform/test_switch.h"
#include "store/schema/placement.h"

bool st_type_is_declared(const st_type_def *type)
{
    return !type->shared && !st_has_generated_key(type);
}

const char *st_resolve_written_name(const st_schema *schema, const char *name, st_wanted wanted,
                                    char label[ST_LABEL_NAME_BYTES])
{
    const st_type_def *type = st_schema_find(schema, name);

    if (type && wanted != ST_WANT_EDGES && st_type_label_count(type) > 1 && st_type_has_label(type, name))
        return name;
    return st_resolve_name(schema, name, wanted, label);
}

const st_type_def *st_declared_table(const st_source *label)
{
    if (!label->schema->open || label->type || label->alias || label->scope.count != 1)
        return NULL;
    const st_type_def *type = st_schema_find(label->schema, label->scope.labels[0]);
    if (!type || type->edge != label->scope.edges || !st_type_is_declared(type) ||
        !st_type_is_exactly(type, &label->scope))
        return NULL;
    return type;
}

const st_type_def *st_common_end(const st_source *edges, bool is_target)
{
    const st_type_def *node = NULL;

    PF_ASSERT(edges->scope.edges);
    for (uint32_t i = 0; i < edges->part_count; i++) {
        const st_type_def *edge = edges->parts[i].type;
        const st_type_def *own = &edges->schema->types[is_target ? edge->to : edge->from];
        if (node && node != own)
            return NULL;
        node = own;
    }
    return node;
}

const st_type_def *st_declared_end(const st_source *label, bool is_target)
{
    const st_type_def *node = st_common_end(label, is_target);

    if (!node || !st_type_is_declared(node) || st_type_label_count(node) != 1)
        return NULL;
    for (uint32_t i = 0; i < label->part_count; i++)
        if (st_type_is_declared(label->parts[i].type))
            return node;
    return NULL;
}

bool st_type_holds_label(const st_schema *schema, const st_type_def *node)
{
    if (!st_type_is_declared(node) || st_type_label_count(node) != 1)
        return false;
    const char *label = st_type_label(node, 0);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !type->edge; type++)
        if (type != node && st_type_may_have_label(type, label))
            return false;
    return true;
}

const st_type_def *st_sole_table(const st_source *label)
{
    const st_schema *schema = label->schema;
    const st_type_def *type = st_declared_table(label);

    if (!type || label->part_count != 1 || pf_test_switch("SLUICE_TEST_BY_LABEL", 0))
        return NULL;
    if (!type->edge)
        return type;
    const bool has_sole_ends = st_type_holds_label(schema, &schema->types[type->from]) &&
                               st_type_holds_label(schema, &schema->types[type->to]);
    return has_sole_ends ? type : NULL;
}
