/*
 * The keys, values and conditions of a JSON record (mut_source).
 *
 * Numbers go by their text, so all 64 bits count; a JSON string stands for any type whose text form it is (dates,
 * bytes, NaN), as in files of JSON Lines.
 */
#include "adapters/mutate/mutate_job.h"
#include "store/schema/nearest.h"
#include "store/schema/value.h"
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
    if (!record->key) /* an `_id`. Like any key it is checked, so a collision would be a KEY_CONFLICT */
        return st_append_i64(builder, (int64_t)((job->id_base + record->number) & INT64_MAX), err);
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

/* Appends a member's value to the pool of the property that it names, unless that is a fault. */
static sluice_status pool_value(mut_job *job, const mut_type *type, const st_node *member, uint32_t *ret_property,
                                sluice_error *err)
{
    const int property = property_of(job, type, member);
    if (property < 0)
        return SLUICE_OK;
    const uint32_t column = type->ends + (*ret_property = (uint32_t)property);
    return add_value(job, &type->specs[column], member->name, member, type->pool[column], err);
}

sluice_status mut_condition(mut_job *job, mut_object *object, const st_node *members, bool *ret_holds,
                            sluice_error *err)
{
    const mut_type *type = object->type;
    *ret_holds = true;
    for (const st_node *member = members->first; member; member = member->next) {
        uint32_t property = 0;
        PF_TRY(pool_value(job, type, member, &property, err));
        if (mut_failed(job))
            break;
        const uint32_t column = type->ends + property;
        *ret_holds &= mut_same(type, column, object->values[column], st_builder_length(type->pool[column]) - 1);
    }
    return SLUICE_OK;
}

static sluice_status set(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err)
{
    for (const st_node *member = record->set ? record->set->first : NULL; member && !mut_failed(job);
         member = member->next) {
        uint32_t property = 0;
        PF_TRY(pool_value(job, object->type, member, &property, err));
        if (!mut_failed(job))
            mut_assign(job, object, property);
    }
    return SLUICE_OK;
}

const mut_source mut_json_source = {mut_record_read, add_key, add_end, set};
