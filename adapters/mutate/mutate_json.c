/*
 * The model's source for a bound text (mutate_bind.h). A record's identity comes from its binding, and its values and conditions
 * from its line. Each value is converted when the model needs it, so a skipped record has no fault in its values.
 */
#include "adapters/mutate/mutate_bind.h"
#include "store/arrow/list.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"
#include "store/schema/open_hint.h"
#include "store/schema/points.h"
#include "worker/ingest/echo.h"
#include <string.h>

static const mut_binding *binding_of(const mut_job *job)
{
    return &job->text->bound->records[job->record];
}

/* ---- records ---- */

static sluice_status read_identity(mut_job *job, mut_record *ret_record, st_datum room[ST_KEY_LEAVES_MAX],
                                   sluice_error *err)
{
    const mut_bound *bound = job->text->bound;
    const mut_binding *binding = binding_of(job);
    st_datum keys[MUT_KEY_PARTS], *member = room;
    if (bound->fault && bound->fault->record == job->record) {
        job->fault = *bound->fault;
        return SLUICE_OK;
    }
    *ret_record = (mut_record){.op = binding->op,
                               .number = job->record,
                               .type = mut_type_at(job, binding->table),
                               .detach = binding->detach,
                               .absent = binding->absent,
                               .present = binding->present};
    mut_binding_keys(bound, job->record, keys);
    for (unsigned part = 0; part < MUT_KEY_PARTS; part++) {
        *(part == MUT_OWN ? &ret_record->key : &ret_record->ends[part]) = member;
        while (keys[part].length > 0)
            *member++ = mut_unpack(&keys[part]);
    }
    return mut_type_need(job, ret_record->type, err);
}

sluice_status mut_reread(mut_job *job, uint32_t record, pf_arena *arena, mut_written *ret_given, sluice_error *err)
{
    const mut_written *parsed = job->text->bound->parsed;
    if (!parsed)
        return mut_parse(job, record, arena, ret_given, err);
    *ret_given = parsed[record];
    return SLUICE_OK;
}

sluice_status mut_with_member(pf_arena *arena, const char *name, const st_node *value, const st_node **object,
                              sluice_error *err)
{
    st_node *nodes;
    PF_TRY(PF_ARENA_NEW(arena, nodes, 2, err));
    nodes[0] = (st_node){ST_NODE_OBJECT, .first = &nodes[1], .count = *object ? (*object)->count + 1 : 1};
    nodes[1] = *value;
    nodes[1].name = name;
    nodes[1].name_length = strlen(name);
    nodes[1].next = *object ? (*object)->first : NULL;
    *object = nodes;
    return SLUICE_OK;
}

static sluice_status add_unless_set(pf_arena *arena, const char *name, const st_node *value, const st_node **values,
                                    sluice_error *err)
{
    return *values && st_node_member(*values, name) ? SLUICE_OK : mut_with_member(arena, name, value, values, err);
}

sluice_status mut_values_of(pf_arena *arena, const mut_written *given, const mut_binding *binding,
                            const st_node **ret_values, sluice_error *err)
{
    *ret_values = given->set;
    if (binding->named_property)
        return add_unless_set(arena, binding->named_property, given->key, ret_values, err);
    for (const st_node *member = binding->keeps_name ? given->key->first : NULL; member; member = member->next)
        PF_TRY(add_unless_set(arena, member->name, member, ret_values, err));
    return SLUICE_OK;
}

const st_node *mut_given_labels(const st_node *values)
{
    return values ? st_node_member(values, ST_PROPERTY_LABELS) : NULL;
}

bool mut_gives_all_spilled(const st_node *member)
{
    return strcmp(member->name, ST_PROPERTY_EXTRA) == 0;
}

static sluice_status read_values(mut_job *job, mut_record *record, sluice_error *err)
{
    mut_written given;
    pf_arena_reset(&job->scratch);
    PF_TRY(mut_reread(job, job->record, &job->scratch, &given, err));
    record->condition = given.condition;
    return mut_failed(job) ? SLUICE_OK : mut_values_of(&job->scratch, &given, binding_of(job), &record->set, err);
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
    const bool may_open = !job->schema->open && member->name[0] != '_';
    if (nearest.best)
        mut_hint(job, "did you mean %s?%s", nearest.best, may_open ? " If not, " ST_OPEN_HINT : "");
    else if (may_open)
        mut_hint(job, ST_OPEN_HINT);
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
    st_datum_room room = {0};
    st_datum value = {0};
    sluice_status status = SLUICE_OK;
    if (member->kind != ST_NODE_NULL)
        status = mut_value_require(job, type->specs[column].type, member->name, member, &room, &value, err);
    if (status == SLUICE_OK && !mut_failed(job))
        status = st_append_datum(type->pool[column], value, err);
    pf_buffer_free(&room.buffer);
    return status;
}

/* ---- values outside their column ---- */

static bool belongs_in_extra(const mut_job *job, const st_type_def *type, const st_node *member)
{
    return job->schema->open &&
           mut_fit(job->schema, type, binding_of(job), member, &(st_offer){0}).kind == ST_FIT_EXTRA;
}

/* A null removes a spilled value, so it needs no room. */
static bool spills(const mut_job *job, const st_type_def *type, const st_node *member)
{
    if (!job->schema->open || (member->kind != ST_NODE_NULL && !st_type_spills(type)) ||
        !belongs_in_extra(job, type, member))
        return false;
    PF_ASSERT(member->kind == ST_NODE_NULL ||
              !st_spill_needs_growth(job->schema, type, st_extra_property(type, member)));
    return true;
}

static bool is_nonfinite(const st_node *json)
{
    return json->kind == ST_NODE_NUMBER && json->text[json->length - 1] > '9';
}

static bool holds_nonfinite(const st_node *json)
{
    const st_node *item = json->kind == ST_NODE_ARRAY ? json->first : NULL;
    while (item && !is_nonfinite(item))
        item = item->next;
    return item || is_nonfinite(json);
}

/* Stored JSON has no NaN and no infinity, so a copy of the value gets tags for them. */
static sluice_status tag_nonfinite(pf_arena *arena, const st_node *json, st_node *ret_copy, sluice_error *err)
{
    st_node *inner;
    *ret_copy = *json;
    if (!holds_nonfinite(json))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(arena, inner, json->count + 1, err));
    ret_copy->first = inner;
    if (is_nonfinite(json)) {
        *inner = (st_node){ST_NODE_STRING, .name = "$float", .text = json->text, .length = json->length};
        ret_copy->kind = ST_NODE_OBJECT;
        ret_copy->count = 1;
    }
    for (const st_node *item = json->first; item; item = item->next, inner++) {
        PF_TRY(tag_nonfinite(arena, item, inner, err));
        inner->next = item->next ? inner + 1 : NULL;
    }
    return SLUICE_OK;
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
        st_node tagged;
        if (sets) { /* an equal value keeps its place and its spelling, so that it is no update */
            PF_TRY(tag_nonfinite(&job->scratch, pair[1], &tagged, err));
            PF_TRY(st_extra_same(pair[0], &tagged, &stays, err));
        }
        if (stays || sets)
            PF_TRY(st_extra_put(json, stays ? pair[0] : &tagged, err));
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
    if ((stored && !cell.bytes) || belongs_in_extra(job, type->def, member)) {
        pf_buffer scratch = {0};
        bool equal = false;
        const sluice_status status = st_property_equals(view.type, cell, stored, member,
                                                        st_schema_has_points(job->schema), &scratch, &equal, err);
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

/* Stores the labels that binding has chosen, unless the record of a node sets them itself. */
static sluice_status set_labels(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err)
{
    const mut_type *type = object->type;
    const st_scope *labels = binding_of(job)->labels;
    pf_buffer list = {0};
    sluice_status status = SLUICE_OK;
    if (!labels || (!labels->edges && mut_given_labels(record->set)))
        return SLUICE_OK;
    const int column = st_label_column(type->def);
    PF_ALWAYS(column >= 0);
    st_datum cell = {"", 0};
    for (uint32_t i = 0; i < labels->count; i++) {
        cell = (st_datum){labels->labels[i], strlen(labels->labels[i])};
        if (labels->edges)
            break;
        PF_GOTO(status, done, st_items_put(ST_LIST_OF(ST_STRING), cell, &list, err));
        cell = st_bytes_of(&list);
    }
    PF_GOTO(status, done, st_append_datum(type->pool[column], cell, err));
    mut_assign(job, object, (uint32_t)column - type->ends);
done:
    pf_buffer_free(&list);
    return status;
}

/* Only a load can restore the values that such a mark describes. */
static bool has_export_mark(const st_node *member)
{
    return member->kind == ST_NODE_OBJECT && mut_gives_all_spilled(member) &&
           wk_find_mark(&(st_extra){.first = member->first});
}

/* What spills is left to mut_settle_extra. */
static sluice_status set(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err)
{
    for (const st_node *member = record->set ? record->set->first : NULL; member && !mut_failed(job);
         member = member->next) {
        if (has_export_mark(member)) {
            mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "_extra has the member _stored of an export or a scan");
            mut_hint(job, "load such rows with the mode upsert, or set only the properties that change");
            return SLUICE_OK;
        }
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
    return mut_failed(job) ? SLUICE_OK : set_labels(job, record, object, err);
}

const mut_source mut_json_source = {read_identity, read_values, set};
