/* The kinds of values that a schema allows in a property (stored_kinds.h). */
#include "query/plan/stored_kinds.h"

#include "query/graph/graph_impl.h"
#include "store/element/fit.h"
#include "store/schema/extra.h"

static qy_kinds column_kinds(st_type type)
{
    switch (st_type_kind(type)) {
    case ST_BOOL:
        return QY_IS(QY_BOOLEAN);
    case ST_INT32:
    case ST_INT64:
    case ST_UINT64:
        return QY_IS(QY_INTEGER);
    case ST_FLOAT32:
    case ST_FLOAT64:
        return QY_IS(QY_FLOAT);
    case ST_DECIMAL:
        return QY_NUMBERS;
    case ST_STRING:
        return QY_IS(QY_STRING);
    case ST_BYTES:
        return QY_IS(QY_BYTES);
    case ST_DATE:
        return QY_IS(QY_DATE);
    case ST_TIMESTAMP:
        return QY_IS(QY_DATETIME);
    case ST_LIST:
    case ST_VECTOR:
        return QY_IS(QY_LIST);
    default:
        return QY_NOT_NULL;
    }
}

/* A constraint or index gives a missing property a column of strings, whose first value then decides the type. */
static bool may_be_provisional(const st_schema *schema, const st_type_def *type, uint32_t column)
{
    const st_offer offer = {.property = (int)column, .has_type = true, .type = ST_INT64};
    return type->properties[column].type == ST_STRING &&
           st_fit_decide(&st_policies[ST_STATEMENT], schema, type, &offer).kind == ST_FIT_RETYPE;
}

void qy_add_stored_kinds(const st_schema *schema, const st_type_def *type, const qy_name *name, qy_kinds *kinds,
                         qy_kinds *item_kinds)
{
    bool is_unbounded = st_type_spills(type);
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *property = &type->properties[i];
        if (st_property_is_hidden(property) || !qy_name_is(name, qy_cstring(property->name)))
            continue;
        const qy_kinds own = column_kinds(property->type);
        is_unbounded = (is_unbounded && !st_property_has_rule(type, i)) || may_be_provisional(schema, type, i);
        *kinds |= own;
        if (own & QY_IS(QY_LIST))
            *item_kinds |= own == QY_IS(QY_LIST) ? column_kinds(st_type_item(property->type)) : QY_NOT_NULL;
    }
    if (is_unbounded)
        *kinds = *item_kinds = QY_NOT_NULL;
}

qy_kinds qy_find_stored_kinds(const qy_graph *graph, bool relationships, const qy_name *name)
{
    const st_schema *schema = graph->schema;
    qy_kinds kinds = 0, item_kinds = 0;
    for (uint32_t i = 0; i < schema->type_count && kinds != QY_NOT_NULL; i++)
        if (schema->types[i].edge == relationships)
            qy_add_stored_kinds(schema, &schema->types[i], name, &kinds, &item_kinds);
    return kinds;
}
