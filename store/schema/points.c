/* See points.h. */
#include "store/schema/points.h"
#include "platform/array.h"
#include "store/schema/grow.h"

static const uint64_t mark = 2 * ST_DERIVED_ID_FIRST + 2; /* formats 2 to 4 store the two ids before it */

bool st_schema_has_points(const st_schema *schema)
{
    const size_t at = pf_items_lower_bound(schema->retired, schema->retired_count, sizeof mark, &mark, pf_compare_u64);
    return at < schema->retired_count && schema->retired[at] == mark;
}

sluice_status st_schema_allow_points(st_schema *schema, sluice_error *err)
{
    return st_schema_has_points(schema) ? SLUICE_OK : st_schema_retire(schema, mark, err);
}

bool st_index_is_of_points(const st_type_def *type, st_index_kind kind, uint32_t property)
{
    return kind == ST_INDEX_SORTED && type->properties[property].type == ST_JSON &&
           (int)property == st_points_property(type);
}

const st_index_def *st_type_point_index(const st_type_def *type)
{
    for (uint32_t i = 0; i < type->index_count; i++)
        if (st_index_is_of_points(type, type->indexes[i].kind, type->indexes[i].properties[0]))
            return &type->indexes[i];
    return NULL;
}
