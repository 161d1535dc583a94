/* Declared tables of labels (declared.h). */
#include "store/element/declared.h"
#include "platform/test_switch.h"
#include "store/schema/placement.h"

static bool is_declared(const st_type_def *type)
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
    if (!type || type->edge != label->scope.edges || !is_declared(type) || !st_type_is_exactly(type, &label->scope))
        return NULL;
    return type;
}

const st_type_def *st_declared_end(const st_source *label, bool is_target)
{
    const st_type_def *node = NULL;
    bool has_declared_part = false;

    PF_ASSERT(label->scope.edges);
    for (uint32_t i = 0; i < label->part_count; i++) {
        const st_type_def *edge = label->parts[i].type;
        const st_type_def *own = &label->schema->types[is_target ? edge->to : edge->from];
        if (node && node != own)
            return NULL;
        node = own;
        has_declared_part |= is_declared(edge);
    }
    if (!has_declared_part || !is_declared(node) || st_type_label_count(node) != 1)
        return NULL;
    return node;
}

/* Has this node type one label, and exactly the nodes with that label? */
static bool holds_its_label(const st_schema *schema, const st_type_def *node)
{
    if (!is_declared(node) || st_type_label_count(node) != 1 || st_type_stores_labels(node))
        return false;
    const char *label = st_type_label(node, 0);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !type->edge; type++)
        if (type != node && st_type_may_have_label(type, label))
            return false;
    return true;
}

bool st_label_is_table(const st_source *label)
{
    const st_schema *schema = label->schema;
    const st_type_def *type = st_declared_table(label);

    if (!type || label->part_count != 1 || !label->parts[0].whole || pf_test_switch("SLUICE_TEST_BY_LABEL", 0))
        return false;
    return !type->edge ||
           (holds_its_label(schema, &schema->types[type->from]) && holds_its_label(schema, &schema->types[type->to]));
}
