/* See delta.h. Each row is written as JSON, as a read by label gives it, and the members are paired. */
#include "ops/history/delta.h"
#include "platform/check.h"
#include "store/read/reader.h"

void op_delta_reset(op_delta *delta, st_snapshot *before, st_snapshot *after)
{
    for (unsigned side = 0; side < OP_SIDES; side++) {
        st_source_close(delta->elements[side][false]);
        st_source_close(delta->elements[side][true]);
        st_tree_free(delta->trees[side]);
        pf_buffer_free(&delta->texts[side]);
    }
    PF_ARRAY_FREE(&delta->values);
    *delta = (op_delta){.newest = delta->newest, .snapshots = {before, after}};
}

/* ---- reading ---- */

static bool may_vary_in_labels(const st_snapshot *snapshot, uint64_t table)
{
    const st_schema *schema = snapshot ? st_snapshot_view(snapshot)->schema : NULL;
    const st_type_def *type = schema ? st_schema_find_table(schema, table) : NULL;
    return type && !type->edge && (schema->open || st_type_stores_labels(type));
}

static bool shows_labels(const op_delta *delta, uint64_t table)
{
    return may_vary_in_labels(delta->newest, table) || may_vary_in_labels(delta->snapshots[OP_BEFORE], table) ||
           may_vary_in_labels(delta->snapshots[OP_AFTER], table);
}

static sluice_status read_row(op_delta *delta, unsigned side, sluice_error *err)
{
    const st_element row = delta->rows[side];
    const st_type_def *type = row.reader->type;
    st_source **elements = &delta->elements[side][type->edge];
    pf_buffer *text = &delta->texts[side];
    st_json json;
    if (!*elements)
        PF_TRY(st_source_open_scope(delta->snapshots[side], &(st_scope){.edges = type->edge}, elements, err));
    st_reader_limit_unpacked(row.reader, op_row_place(row.place).fragment, &delta->row_bytes[side]);
    text->length = 0;
    st_json_begin(&json, text);
    st_json_object(&json);
    PF_TRY(st_source_row_json(*elements, type, row.place, &json, err));
    if (shows_labels(delta, type->table))
        PF_TRY(st_node_put_labels(row, &json, err));
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    return st_tree_parse((const char *)text->data, text->length, UINT32_MAX, &delta->trees[side], &(const char *){0},
                         &(uint64_t){0}, err);
}

/* ---- comparing ---- */

static const st_node *first_member(const op_delta *delta, unsigned side)
{
    return delta->trees[side] ? st_tree_root(delta->trees[side])->first : NULL;
}

static const st_node *find_value(const op_delta *delta, unsigned side, const char *name)
{
    const st_node *member = name && delta->trees[side] ? st_node_member(st_tree_root(delta->trees[side]), name) : NULL;
    return member && member->kind != ST_NODE_NULL ? member : NULL;
}

/* The name in `other` of the property with this name in `own`, if both have its id; otherwise NULL. */
static const char *name_by_id(const st_type_def *own, const st_type_def *other, const char *name)
{
    const int here = st_type_find_property(own, name);
    const int there = here < 0 ? -1 : st_type_find_property_id(other, own->properties[here].id);
    return there < 0 ? NULL : other->properties[there].name;
}

/* The name that a property of this side has on the other. NULL if that side gives its name to a renamed one. */
static const char *name_opposite(const op_delta *delta, unsigned side, const char *name)
{
    const st_table_reader *own = delta->rows[side].reader, *other = delta->rows[!side].reader;
    if (!other)
        return name;
    const char *kept = name_by_id(own->type, other->type, name);
    return kept || name_by_id(other->type, own->type, name) ? kept : name;
}

/* Sets *ret_kind to the kind of a property's value, and *spilled if that is stored in `_extra`. */
static sluice_status find_kind(op_delta *delta, unsigned side, const char *name, st_type *ret_kind, bool *spilled,
                               sluice_error *err)
{
    const st_type_def *type = delta->rows[side].reader->type;
    const int at = st_type_find_property(type, name);
    PF_TRY(st_element_spilled(delta->rows[side], name, true, &delta->texts[side], ret_kind, err));
    *spilled |= *ret_kind != ST_KINDS;
    if (*ret_kind == ST_KINDS && at >= 0)
        *ret_kind = type->properties[at].type;
    return SLUICE_OK;
}

/* A date and the string that spells it have the same JSON. One of them is then spilled. */
static sluice_status compare_kinds(op_delta *delta, op_delta_value *value, sluice_error *err)
{
    st_type before, after;
    bool spilled = false;
    PF_TRY(find_kind(delta, OP_BEFORE, value->former_name, &before, &spilled, err));
    PF_TRY(find_kind(delta, OP_AFTER, value->name, &after, &spilled, err));
    value->differs = spilled && st_type_kind(before) != st_type_kind(after);
    return SLUICE_OK;
}

static sluice_status compare_sides(op_delta *delta, op_delta_value *value, sluice_error *err)
{
    pf_buffer *texts = delta->texts;
    for (unsigned side = 0; side < OP_SIDES; side++) {
        texts[side].length = 0;
        PF_TRY(st_node_write(value->sides[side], ST_JSON_DEPTH, &texts[side], err));
    }
    value->differs = texts[0].length != texts[1].length || memcmp(texts[0].data, texts[1].data, texts[0].length) != 0;
    if (value->differs || value->sides[OP_AFTER]->kind != ST_NODE_STRING)
        return SLUICE_OK;
    return compare_kinds(delta, value, err);
}

static sluice_status add_value(op_delta *delta, op_delta_value value, sluice_error *err)
{
    value.differs = true;
    if (value.sides[OP_BEFORE] && value.sides[OP_AFTER])
        PF_TRY(compare_sides(delta, &value, err));
    delta->differs |= value.differs;
    delta->renames |= strcmp(value.name, value.former_name) != 0;
    return PF_ARRAY_PUSH(&delta->values, err, value);
}

static sluice_status pair_values(op_delta *delta, sluice_error *err)
{
    for (const st_node *after = first_member(delta, OP_AFTER); after; after = after->next) {
        if (after->kind == ST_NODE_NULL)
            continue;
        const st_node *before = find_value(delta, OP_BEFORE, name_opposite(delta, OP_AFTER, after->name));
        PF_TRY(add_value(
            delta, (op_delta_value){after->name, before ? before->name : after->name, .sides = {before, after}}, err));
    }
    for (const st_node *before = first_member(delta, OP_BEFORE); before; before = before->next) {
        const char *name = before->kind == ST_NODE_NULL ? NULL : name_opposite(delta, OP_BEFORE, before->name);
        if (name && !find_value(delta, OP_AFTER, name))
            PF_TRY(add_value(delta, (op_delta_value){name, before->name, .sides = {before, NULL}}, err));
    }
    return SLUICE_OK;
}

static sluice_status name_row(op_delta *delta, st_diff_pair places, sluice_error *err)
{
    const st_element row = delta->rows[places.to == ST_NOWHERE ? OP_BEFORE : OP_AFTER];
    PF_ASSERT(row.reader);
    delta->type = row.reader->type;
    delta->change =
        (st_row_change){.kind = ST_UPDATED, .from = op_row_place(places.from), .to = op_row_place(places.to)};
    if (places.from == ST_NOWHERE)
        delta->change.kind = ST_INSERTED;
    if (places.to == ST_NOWHERE)
        delta->change.kind = ST_DELETED;
    PF_TRY(st_change_type_name(delta->snapshots[OP_BEFORE], delta->snapshots[OP_AFTER], delta->type, &delta->change,
                               delta->type_name, err));
    return st_change_read_key(row.reader, op_row_place(row.place), &delta->key, &delta->change, err);
}

sluice_status op_delta_read(op_delta *delta, st_diff_pair places, sluice_error *err)
{
    delta->values.count = 0;
    delta->differs = delta->renames = false;
    for (unsigned side = 0; side < OP_SIDES; side++) {
        st_tree_free(delta->trees[side]);
        delta->trees[side] = NULL;
        delta->rows[side] = (st_element){.place = side == OP_BEFORE ? places.from : places.to};
        if (delta->rows[side].place != ST_NOWHERE)
            PF_TRY(st_table_reader_get(delta->snapshots[side], places.table, &delta->rows[side].reader, err));
    }
    for (unsigned side = 0; side < OP_SIDES; side++)
        if (delta->rows[side].reader)
            PF_TRY(read_row(delta, side, err));
    PF_TRY(pair_values(delta, err));
    return name_row(delta, places, err);
}

sluice_status op_delta_append_side(const op_delta *delta, unsigned side, pf_buffer *text, sluice_error *err)
{
    const char *separator = "";
    if (!delta->rows[side].reader)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_text(text, "{", err));
    for (size_t i = 0; i < delta->values.count; i++) {
        const op_delta_value *value = &delta->values.items[i];
        if (!value->differs)
            continue;
        PF_TRY(pf_buffer_append_text(text, separator, err));
        PF_TRY(st_datum_json(ST_STRING, (st_datum){value->name, strlen(value->name)}, text, err));
        PF_TRY(pf_buffer_append_text(text, value->sides[side] ? ":" : ":null", err));
        if (value->sides[side])
            PF_TRY(st_node_write(value->sides[side], ST_JSON_DEPTH, text, err));
        separator = ",";
    }
    return pf_buffer_append_text(text, "}", err);
}
