/*
 * The keys, values and conditions of a JSON record (mut_source).
 *
 * Numbers go by their text, so all 64 bits count; a JSON string stands for any type whose text form it is (dates,
 * bytes, NaN), as in files of JSON Lines.
 */
#include "adapters/mutate/mutate_names.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"
#include "store/value/value.h"
#include <string.h>

static void misfit(mut_job *job, const st_column_spec *spec, const char *name, const char *what)
{
    mut_fault(job, job->record, SLUICE_CONSTRAINT_TYPE, "column %s: %s is not a valid %s", name, what,
              spec->type == ST_STRUCT ? "key" : st_type_name(spec->type));
}

/* One value of any type but struct. */
static sluice_status add_value(mut_job *job, const st_column_spec *spec, const char *name, const st_node *node,
                               st_column_builder *builder, sluice_error *err)
{
    st_datum_room room = {0};
    st_datum value;
    sluice_error error; /* filled by whoever fails: clearing it would cost more than the value */
    if (node->kind == ST_NODE_NULL)
        return st_append_null(builder, err);
    if (!st_type_accepts(spec->type, node->kind)) {
        misfit(job, spec, name, st_node_kind_name(node->kind));
        return SLUICE_OK;
    }
    sluice_status status = st_datum_from_node(spec->type, node, &room, &value, &error);
    if (status == SLUICE_OK)
        status = st_append_datum(builder, value, &error);
    pf_buffer_free(&room.buffer);
    if (status == SLUICE_CONSTRAINT_TYPE) {
        mut_fault(job, job->record, status, "column %s: %s", name, error.text);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

/* ---- keys ---- */

static sluice_status add_member(mut_job *job, const st_column_spec *spec, const char *name, const st_node *node,
                                st_column_builder *builder, sluice_error *err)
{
    PF_TRY(add_value(job, spec, name, node, builder, err));
    if (!mut_failed(job))
        mut_check_key(job, name, builder);
    return SLUICE_OK;
}

static sluice_status add_end(mut_job *job, const mut_record *record, uint32_t end, st_column_builder *builder,
                             sluice_error *err)
{
    const st_column_spec *spec = &record->type->specs[end];
    const st_node *node = end == 0 ? record->from : record->to;
    const st_node *element = node->kind == ST_NODE_ARRAY ? node->first : NULL;
    uint64_t rows = st_builder_length(builder);
    if (spec->type != ST_STRUCT || node->kind == ST_NODE_NULL)
        return add_member(job, spec, spec->name, node, builder, err);
    if ((node->kind != ST_NODE_ARRAY && node->kind != ST_NODE_OBJECT) || node->count != spec->child_count) {
        misfit(job, spec, spec->name, st_node_kind_name(node->kind));
        mut_hint(job, "a key of %u members is a list of them, or an object of their names and values",
                 (unsigned)spec->child_count);
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < spec->child_count && !mut_failed(job); i++) {
        const st_column_spec *member = &spec->children[i];
        const st_node *value = element ? element : st_node_member(node, member->name);
        if (value)
            PF_TRY(add_member(job, member, spec->name, value, st_builder_child(builder, i), err));
        else
            mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "column %s: the key needs the member %s", spec->name,
                      member->name);
        element = element ? element->next : NULL;
    }
    if (!mut_failed(job))
        return st_append_struct(builder, err);
    st_builder_truncate(builder, rows);
    return SLUICE_OK;
}

/* Where member `i` (of `count`) of a key in JSON stands: the value itself, in a list, or by name. */
static const st_node *member_node(const st_node *key, uint32_t i, uint32_t count, const char *name)
{
    if (key->kind == ST_NODE_OBJECT)
        return key->count == count ? st_node_member(key, name) : NULL;
    if (key->kind != ST_NODE_ARRAY)
        return count == 1 ? key : NULL;
    const st_node *node = key->count == count ? key->first : NULL;
    while (node && i-- > 0)
        node = node->next;
    return node;
}

static sluice_status add_key(mut_job *job, const mut_record *record, uint32_t member, st_column_builder *builder,
                             sluice_error *err)
{
    const mut_type *type = record->type;
    const st_type_def *def = type->def;
    if (type->key_count == 0)
        return add_member(job, type->key_specs, "_row_id", record->row_id ? record->row_id : record->key, builder, err);
    const st_column_spec *spec = &type->key_specs[type->ends + member];
    const st_node *node = record->key   ? member_node(record->key, member, def->key_count, spec->name)
                          : record->set ? st_node_member(record->set, spec->name)
                                        : NULL;
    if (node)
        return add_member(job, spec, spec->name, node, builder, err);
    if (!record->key)
        return st_append_i64(builder, mut_generated_id(job), err);
    mut_fault(job, record->number, SLUICE_INPUT_SYNTAX, "the key of %s is %s", def->name,
              def->key_count == 1 ? "one value" : "a list of its values, or an object of their names and values");
    return SLUICE_OK;
}

/* ---- properties by name ---- */

/* The property that a member names; -1 with a fault when the type has none. */
static int property_of(mut_job *job, const mut_type *type, const st_node *member)
{
    char shown[WK_SHOWN_ROOM];
    int property = strlen(member->name) == member->name_length ? st_type_find_property(type->def, member->name) : -1;
    if (property >= 0)
        return property;
    st_nearest nearest;
    st_nearest_begin(&nearest, member->name);
    for (uint32_t i = 0; i < type->def->property_count; i++)
        st_nearest_offer(&nearest, type->def->properties[i].name);
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "%s has no property %s", type->def->name,
              wk_shown(member->name, member->name_length, shown));
    if (nearest.best)
        mut_hint(job, "did you mean %s?", nearest.best);
    return -1;
}

/* The text within a tag if the type holds that value exactly, and otherwise the node. */
static const st_node *untagged(st_type type, const st_node *node)
{
    pf_buffer value = {0};
    st_datum_room room = {0};
    st_datum datum = {0};
    if (node->kind != ST_NODE_OBJECT || st_type_is_nested(type))
        return node;
    const bool holds = st_canonical_node(node, &value, NULL) == SLUICE_OK &&
                       st_canonical_to_datum(st_bytes_of(&value), type, &room, &datum, NULL) == SLUICE_OK &&
                       datum.bytes;
    pf_buffer_free(&value);
    pf_buffer_free(&room.buffer);
    return holds ? node->first : node;
}

/* Appends a member's value to the pool of the property that it names, unless that is a fault. */
static sluice_status pool_value(mut_job *job, const mut_type *type, const st_node *member, uint32_t *ret_property,
                                sluice_error *err)
{
    const int property = property_of(job, type, member);
    if (property < 0)
        return SLUICE_OK;
    const uint32_t column = type->ends + (*ret_property = (uint32_t)property);
    return add_value(job, &type->specs[column], member->name, untagged(type->specs[column].type, member),
                     type->pool[column], err);
}

/* ---- values outside their column ---- */

static bool is_simple(const st_node *node)
{
    return node->kind != ST_NODE_ARRAY &&
           (node->kind != ST_NODE_OBJECT ||
            (node->count == 1 && node->first->name[0] == '$' && node->first->kind == ST_NODE_STRING));
}

static bool fits(st_type type, const st_node *node)
{
    st_datum_room room = {0};
    const bool can = node->kind == ST_NODE_NULL ||
                     (st_type_accepts(type, node->kind) &&
                      st_datum_from_node(type, node, &room, &(st_datum){0}, NULL) != SLUICE_CONSTRAINT_TYPE);
    pf_buffer_free(&room.buffer);
    return can;
}

/* Of a value that fits: would the column give it another kind? */
static bool converts(st_type type, const st_node *node)
{
    if (type == ST_JSON || st_vector_length(type))
        return false;
    for (const st_node *item = node->first; item && node->kind == ST_NODE_ARRAY; item = item->next)
        if (converts(st_type_item(type), item))
            return true;
    if (node->kind == ST_NODE_NUMBER)
        return (type == ST_FLOAT64 || type == ST_FLOAT32) && !strpbrk(node->text, ".eE");
    return node->kind == ST_NODE_STRING && type != ST_STRING;
}

bool mut_spills(const st_type_def *type, const st_node *member, mut_naming naming)
{
    const int at = st_type_find_property(type, member->name);
    const st_property *property = at >= 0 ? &type->properties[at] : NULL;
    if (property ? !st_property_is_inferred(property) || st_property_has_check(property) ||
                       (fits(property->type, untagged(property->type, member)) &&
                        !(naming == MUT_BY_LABEL && converts(property->type, member)))
                 : (naming == MUT_BY_TYPE && !type->shared) || st_hidden_find(member->name))
        return false;
    for (const st_node *item = member->first; item && member->kind == ST_NODE_ARRAY; item = item->next)
        if (!is_simple(item))
            return false;
    return member->kind == ST_NODE_ARRAY || is_simple(member);
}

static mut_naming naming_of(const mut_job *job)
{
    return job->text->naming ? job->text->naming[job->record] : MUT_BY_TYPE;
}

/* If the schema has no room for it, the member is a fault, which resolving then removes. */
static bool spills(const mut_job *job, const st_type_def *type, const st_node *member)
{
    if (!job->schema->open || (member->kind != ST_NODE_NULL && !st_type_spills(type)) ||
        !mut_spills(type, member, naming_of(job)))
        return false;
    const int property = st_extra_property(type, member);
    return property < 0 || !st_property_has_rule(type, (uint32_t)property);
}

static sluice_status read_extra(const mut_object *object, st_extra *ret_extra, sluice_error *err)
{
    const int column = st_extra_column(object->type->def);
    st_column view;
    *ret_extra = (st_extra){0};
    if (column < 0)
        return SLUICE_OK;
    st_builder_view(object->type->pool[column], &view);
    return st_extra_read(&view, object->values[column], ret_extra, err);
}

/* A member of the stored `_extra` gives way to the record's value. One of an `_extra` that the record gives replaces the column's. */
static sluice_status settle_member(mut_job *job, const st_node *values, mut_object *object, const st_node *member,
                                   const st_node *own, bool *ret_stays, sluice_error *err)
{
    const mut_type *type = object->type;
    const st_node *given = st_node_member(values, ST_PROPERTY_EXTRA);
    const int property = st_extra_property(type->def, member);
    *ret_stays = !own || st_hidden_find(member->name) || (given && own->kind == ST_NODE_NULL);
    if (!*ret_stays || !given || property < 0 || st_property_has_rule(type->def, (uint32_t)property))
        return SLUICE_OK;
    PF_TRY(st_append_null(type->pool[type->ends + (uint32_t)property], err));
    mut_assign(job, object, (uint32_t)property);
    return SLUICE_OK;
}

static sluice_status settle_extra(mut_job *job, const st_node *values, mut_object *object, const st_extra *extra,
                                  pf_buffer *json, sluice_error *err)
{
    const mut_type *type = object->type;
    const uint32_t column = (uint32_t)st_extra_column(type->def);
    bool changes = false;
    for (const st_node *pair[2] = {0}; st_extra_next_pair(extra, &(st_extra){.first = values->first}, pair);) {
        bool stays = false;
        if (pair[0])
            PF_TRY(settle_member(job, values, object, pair[0], pair[1], &stays, err));
        const bool sets = !stays && pair[1] && pair[1]->kind != ST_NODE_NULL && spills(job, type->def, pair[1]);
        changes |= sets || (pair[0] && !stays);
        if (stays || sets) /* in place, so that an equal value is no update */
            PF_TRY(st_extra_put(json, pair[sets], err));
    }
    if (!changes)
        return SLUICE_OK;
    PF_TRY(st_append_datum(type->pool[column], st_bytes_of(json), err));
    mut_assign(job, object, column - type->ends);
    return SLUICE_OK;
}

sluice_status mut_settle_extra(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err)
{
    st_extra extra;
    pf_buffer json = {0};
    if (!record->set || mut_failed(job) || !st_type_spills(object->type->def))
        return SLUICE_OK;
    PF_TRY(read_extra(object, &extra, err));
    const sluice_status status = settle_extra(job, record->set, object, &extra, &json, err);
    st_tree_free(extra.tree);
    pf_buffer_free(&json);
    return status;
}

/* ---- conditions and assignments ---- */

static sluice_status test_member(mut_job *job, const mut_object *object, const st_extra *extra, const st_node *member,
                                 bool *holds, sluice_error *err)
{
    const mut_type *type = object->type;
    const st_node *stored =
        st_hidden_find(member->name) ? NULL : st_extra_find(extra, member->name, member->name_length);
    const int at = st_extra_property(type->def, member);
    uint32_t property = at < 0 ? 0 : (uint32_t)at;
    st_column view = {0};
    st_datum cell = {0};
    if (at >= 0 && !mut_is_null(type, type->ends + property, object->values[type->ends + property])) {
        st_builder_view(type->pool[type->ends + property], &view);
        cell = st_column_datum(&view, object->values[type->ends + property]);
    }
    if ((stored && !cell.bytes) || (job->schema->open && mut_spills(type->def, member, naming_of(job)))) {
        pf_buffer scratch = {0};
        bool equal = false;
        const sluice_status status = st_property_equals(view.type, cell, stored, member, &scratch, &equal, err);
        pf_buffer_free(&scratch);
        *holds &= equal;
        return status;
    }
    PF_TRY(pool_value(job, type, member, &property, err));
    const uint32_t column = type->ends + property;
    *holds &=
        !mut_failed(job) && mut_same(type, column, object->values[column], st_builder_length(type->pool[column]) - 1);
    return SLUICE_OK;
}

sluice_status mut_condition(mut_job *job, mut_object *object, const st_node *members, bool *ret_holds,
                            sluice_error *err)
{
    st_extra extra;
    sluice_status status = read_extra(object, &extra, err);
    *ret_holds = true;
    for (const st_node *member = members->first; member && status == SLUICE_OK && !mut_failed(job);
         member = member->next)
        status = test_member(job, object, &extra, member, ret_holds, err);
    st_tree_free(extra.tree);
    return status;
}

/* What spills is left to mut_settle_extra. */
static sluice_status set(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err)
{
    for (const st_node *member = record->set ? record->set->first : NULL; member && !mut_failed(job);
         member = member->next) {
        const bool is_outside = spills(job, object->type->def, member);
        uint32_t property = 0;
        if (is_outside && st_extra_property(object->type->def, member) < 0)
            continue;
        PF_TRY(pool_value(
            job, object->type,
            is_outside ? &(st_node){ST_NODE_NULL, .name = member->name, .name_length = member->name_length} : member,
            &property, err));
        if (!mut_failed(job))
            mut_assign(job, object, property);
    }
    return SLUICE_OK;
}

const mut_source mut_json_source = {mut_record_read, add_key, add_end, set};
