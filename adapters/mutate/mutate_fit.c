/*
 * The JSON values of records: reading one as a value of a type, and describing it to st_fit_decide.
 *
 * A number is read from its text, so all 64 bits count. A string stands for any type whose text form it is, as in a file of JSON
 * Lines. A tagged value, such as {"$date": "2026-01-31"}, has the type of its tag.
 */
#include "adapters/mutate/mutate_bind.h"
#include "store/schema/grow.h"
#include "store/value/point.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/natural.h"
#include "worker/ingest/spelling.h"

/* The text within a tag if the type holds that value exactly, and otherwise the node. */
static const st_node *untagged(st_type type, const st_node *json)
{
    if (json->kind != ST_NODE_OBJECT || st_type_is_nested(type))
        return json;
    pf_buffer value = {0};
    st_datum_room room = {0};
    st_datum datum = {0};
    const bool holds = st_canonical_node(json, false, &value, NULL) == SLUICE_OK &&
                       st_canonical_to_datum(st_bytes_of(&value), type, &room, &datum, NULL) == SLUICE_OK &&
                       datum.bytes;
    pf_buffer_free(&value);
    pf_buffer_free(&room.buffer);
    return holds ? json->first : json;
}

/* Refuses an integer, or an array with one, that the floats of this type would round. */
static sluice_status check_rounding(st_type type, const st_node *json, sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];
    if (json->kind == ST_NODE_ARRAY && st_type_has_items(type)) {
        for (const st_node *item = json->first; item; item = item->next)
            PF_TRY(check_rounding(st_type_item(type), item, err));
        return SLUICE_OK;
    }
    if (!json->text || !wk_float_rounds_integer(type, json->text, json->length))
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                           "%s does not convert exactly to %s; give the property a type that holds it, or append .0 to "
                           "store the nearest float",
                           wk_shown(json->text, json->length, shown), st_type_name(type));
}

sluice_status mut_value_read(st_type type, const st_node *json, bool spelled, st_datum_room *room, st_datum *ret_value,
                             sluice_error *err)
{
    json = untagged(type, json);
    if (!st_type_accepts(type, json->kind))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "%s is not a valid %s", st_node_kind_name(json->kind),
                       st_type_name(type));
    PF_TRY(check_rounding(type, json, err));
    if (spelled && json->text && type != ST_JSON)
        return wk_parse_spelled(&(wk_spelling){0}, false, type, (st_text_style){0},
                                (st_datum){json->text, json->length}, room, ret_value, err);
    return st_datum_from_node(type, json, room, ret_value, err);
}

sluice_status mut_value_require(mut_job *job, st_type type, const char *column, const st_node *json,
                                st_datum_room *room, st_datum *ret_value, sluice_error *err)
{
    sluice_error error; /* filled by a failure: clearing it would cost more than the value */
    const sluice_status status = mut_value_read(type, json, true, room, ret_value, &error);
    if (status == SLUICE_CONSTRAINT_TYPE) {
        mut_fault(job, job->record, status, "column %s: %s", column, error.text);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

/* ---- fitting ---- */

/* Without spellings: where 41.0 can be stored as the float that it is, it does not become an integer. */
static bool can_hold(st_type type, const st_node *json)
{
    st_datum_room room = {0};
    const bool can = mut_value_read(type, json, false, &room, &(st_datum){0}, NULL) != SLUICE_CONSTRAINT_TYPE;
    pf_buffer_free(&room.buffer);
    return can;
}

static bool is_integer(const st_node *number)
{
    return strspn(number->text, "-0123456789") == number->length;
}

/* Would the value read back as another kind, if a column of the type held it? */
static bool changes_kind(st_type type, const st_node *json)
{
    if (type == ST_JSON || st_vector_length(type))
        return false;
    if (json->kind == ST_NODE_ARRAY && st_type_has_items(type)) {
        const st_type item_type = st_type_item(type);
        for (const st_node *item = json->first; item; item = item->next)
            if (item->kind != ST_NODE_NULL &&
                (!st_type_accepts(item_type, item->kind) || changes_kind(item_type, item)))
                return true;
        return false;
    }
    if (json->kind == ST_NODE_NUMBER)
        return (type == ST_FLOAT64 || type == ST_FLOAT32) && is_integer(json);
    return json->kind == ST_NODE_STRING && type != ST_STRING;
}

static st_type_match match_column(const st_property *column, const st_node *json)
{
    if (!st_property_is_inferred(column)) /* it converts or refuses, and the model finds out which */
        return ST_MATCH_CONVERTED;
    if (!can_hold(column->type, json))
        return ST_MATCH_NONE;
    return changes_kind(column->type, json) ? ST_MATCH_CONVERTED : ST_MATCH_EXACT;
}

static bool is_simple(const st_node *json)
{
    return json->kind != ST_NODE_ARRAY &&
           (json->kind != ST_NODE_OBJECT ||
            (json->count == 1 && json->first->name[0] == '$' && json->first->kind == ST_NODE_STRING));
}

bool mut_is_property_value(const st_node *json)
{
    for (const st_node *item = json->first; item && json->kind == ST_NODE_ARRAY; item = item->next)
        if (!is_simple(item))
            return false;
    return json->kind == ST_NODE_ARRAY || is_simple(json);
}

st_fit mut_fit(const st_schema *schema, const st_type_def *type, const mut_binding *binding, const st_node *member,
               st_offer *ret_offer)
{
    const st_policy *policy = &st_policies[ST_MUTATION];
    const int property = st_type_find_property(type, member->name);
    PF_ASSERT(!policy->adds_columns && policy->retypes == ST_RETYPES_NONE);
    *ret_offer = (st_offer){member->name, member->name_length, .property = property,
                            .has_point = binding->reads_points && st_node_holds_point(member)};
    if (property < 0 && mut_gives_all_spilled(member))
        return (st_fit){.kind = ST_FIT_EXTRA};
    if ((member->name[0] == '_' && st_hidden_find(member->name)) || !mut_is_property_value(member) ||
        (property >= 0 && member->kind == ST_NODE_NULL))
        return (st_fit){.kind = property >= 0 ? ST_FIT_COLUMN : ST_FIT_NO_PROPERTY};
    if (property >= 0)
        ret_offer->match = match_column(&type->properties[property], member);
    /* A json column would make a map of a point. */
    if (property >= 0 && ret_offer->has_point && ret_offer->match == ST_MATCH_EXACT)
        ret_offer->match = ST_MATCH_CONVERTED;
    return st_fit_decide(policy, schema, type, ret_offer);
}
