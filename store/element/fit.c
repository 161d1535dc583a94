/* Fitting a value into a row (fit.h). */
#include "store/element/fit.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/indexes.h"
#include "store/schema/placement.h"
#include "store/schema/points.h"
#include "store/state/retype.h"
#include <string.h>

#define NAME_ROOM 256

st_type_match st_match_types(st_type column, st_type value)
{
    return column == value || (column == ST_INT64 && value == ST_INT32) ? ST_MATCH_EXACT : ST_MATCH_CONVERTED;
}

/* ---- a name without a column ---- */

/* False if no column can have the name. */
static bool copy_name(const st_type_def *type, const st_offer *offer, char name[NAME_ROOM])
{
    if (offer->length >= NAME_ROOM || !st_name_is_valid(offer->name, offer->length, type->edge))
        return false;
    memcpy(name, offer->name, offer->length);
    name[offer->length] = '\0';
    return true;
}

static st_fit fit_new_name(const st_policy *policy, const st_schema *schema, const st_type_def *type,
                           const st_offer *offer)
{
    char name[NAME_ROOM];
    if (policy->adds_columns && (schema->open || policy->evolves) && offer->has_type && copy_name(type, offer, name) &&
        st_type_takes_column(schema, type, name))
        return (st_fit){ST_FIT_NEW_COLUMN, offer->type};
    return (st_fit){.kind = schema->open ? ST_FIT_EXTRA : ST_FIT_NO_PROPERTY};
}

/* ---- retyping ---- */

/* Has the property a rule that would serve a column of this type? A full-text index keeps its strings. */
static bool has_rule_for(const st_type_def *type, uint32_t property, st_type wanted)
{
    bool found = false;
    for (uint32_t i = 0; i < type->index_count; i++)
        for (uint32_t k = 0; k < type->indexes[i].count; k++) {
            if (type->indexes[i].properties[k] != property)
                continue;
            if (type->indexes[i].kind == ST_INDEX_TEXT && !st_index_accepts(ST_INDEX_TEXT, wanted))
                return false;
            found = true;
        }
    for (uint32_t i = 0; i < type->unique_count; i++)
        for (uint32_t k = 0; k < type->uniques[i].count; k++)
            if (type->uniques[i].properties[k] == property)
                return true;
    return found;
}

/* CREATE CONSTRAINT and CREATE INDEX add a missing property as a string or a vector. Its first value decides the type. */
static bool wants_other_type(const st_policy *policy, const st_schema *schema, const st_type_def *type,
                             const st_offer *offer, st_type *ret_type)
{
    const uint32_t index = (uint32_t)offer->property;
    const st_property *property = &type->properties[index];
    const bool is_vector = st_vector_length(property->type) > 0, needs_rule = policy->retypes == ST_RETYPES_RULED;
    if (offer->is_settled || policy->retypes == ST_RETYPES_NONE || !(schema->open || policy->evolves) ||
        (is_vector ? !policy->retypes_vectors : property->type != ST_STRING) || !st_property_is_inferred(property))
        return false;
    if (is_vector && needs_rule)
        *ret_type = ST_LIST_OF(ST_FLOAT64);
    else if (offer->has_type && offer->type != property->type)
        *ret_type = offer->type;
    else
        return false;
    return (!needs_rule || has_rule_for(type, index, *ret_type)) &&
           st_property_may_retype(schema, type, index, *ret_type);
}

/* ---- spilling ---- */

static bool counts_as_inferred(const st_policy *policy, const st_property *property)
{
    return st_property_is_inferred(property) && (policy->spills_defaulted || !property->default_value.present);
}

static bool may_spill(const st_policy *policy, const st_schema *schema, const st_type_def *type, uint32_t index)
{
    const st_property *property = &type->properties[index];
    return (schema->open || (policy->spills_closed && st_type_spills(type))) && counts_as_inferred(policy, property) &&
           (policy->spills_vectors || st_vector_length(property->type) == 0) &&
           st_property_may_spill(schema, type, index);
}

/* A declared column converts what it can, and so does a vector. */
bool st_fit_keeps_kinds(const st_policy *policy, const st_schema *schema, const st_type_def *type, int property)
{
    if (property < 0)
        return schema->open;
    return st_vector_length(type->properties[property].type) == 0 &&
           may_spill(policy, schema, type, (uint32_t)property);
}

/* ---- deciding and growing ---- */

st_fit st_fit_decide(const st_policy *policy, const st_schema *schema, const st_type_def *type, const st_offer *offer)
{
    st_type wanted;
    PF_ASSERT(offer->property < (int)type->property_count);
    if (offer->property < 0)
        return fit_new_name(policy, schema, type, offer);
    if (wants_other_type(policy, schema, type, offer, &wanted))
        return (st_fit){ST_FIT_RETYPE, wanted};
    if (offer->match == ST_MATCH_EXACT)
        return (st_fit){.kind = ST_FIT_COLUMN};
    if (offer->match == ST_MATCH_CONVERTED)
        return (st_fit){.kind =
                            st_fit_keeps_kinds(policy, schema, type, offer->property) ? ST_FIT_EXTRA : ST_FIT_COLUMN};
    return (st_fit){.kind =
                        may_spill(policy, schema, type, (uint32_t)offer->property) ? ST_FIT_EXTRA : ST_FIT_WRONG_TYPE};
}

bool st_fit_needs_growth(const st_schema *schema, const st_type_def *type, const st_offer *offer, st_fit fit)
{
    return fit.kind == ST_FIT_NEW_COLUMN || fit.kind == ST_FIT_RETYPE ||
           (fit.kind == ST_FIT_EXTRA && (st_spill_needs_growth(schema, type, offer->property) ||
                                         (offer->has_point && !st_schema_has_points(schema))));
}

sluice_status st_fit_grow(const st_view *view, st_schema *schema, uint64_t table, const st_offer *offer, st_fit fit,
                          sluice_error *err)
{
    char name[NAME_ROOM];
    if (fit.kind == ST_FIT_EXTRA && offer->has_point)
        PF_TRY(st_schema_allow_points(schema, err));
    if (fit.kind == ST_FIT_EXTRA)
        return st_schema_allow_spill(schema, table, offer->property, err);
    if (fit.kind == ST_FIT_RETYPE)
        return st_view_retype_property(view, schema, table, (uint32_t)offer->property, fit.type, err);
    const bool is_valid = copy_name(st_schema_find_table(schema, table), offer, name);
    PF_ALWAYS(fit.kind == ST_FIT_NEW_COLUMN && is_valid);
    return st_schema_add_property(schema, table, name, fit.type, &(uint32_t){0}, err);
}
