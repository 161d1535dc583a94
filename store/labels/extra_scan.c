/*
 * Finding values that lie in `_extra` instead of their column (extra_scan.h), and showing them (element_text.h).
 */
#include "store/labels/extra_scan.h"
#include "store/labels/element_text.h"
#include "store/labels/source_impl.h"
#include "store/schema/points.h"
#include <string.h>

static const char *find_member(const st_type_def *type, const st_extra *extra, const char *name)
{
    if (name)
        return st_extra_find(extra, name, strlen(name)) ? name : NULL;
    for (const st_node *member = extra->first; member; member = member->next) {
        const int property = st_extra_property(type, member);
        if (property >= 0)
            return type->properties[property].name;
    }
    return NULL;
}

static sluice_status search_row(const st_type_def *type, const st_column *extras, uint64_t row, const char *name,
                                const char **found, uint64_t *count, sluice_error *err)
{
    st_extra extra;
    PF_TRY(st_extra_read(extras, row, &extra, err));
    const char *member = find_member(type, &extra, name);
    *found = *found ? *found : member;
    if (member && count)
        ++*count;
    st_tree_free(extra.tree);
    return SLUICE_OK;
}

sluice_status st_extra_search(st_snapshot *rows, const st_type_def *type, const char *name, const char **ret_found,
                              uint64_t *rows_found, sluice_error *err)
{
    const int column = st_extra_column(type);
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status = SLUICE_OK;
    *ret_found = NULL;
    if (column < 0)
        return SLUICE_OK;
    PF_TRY(st_scan_open(rows, type, &(uint32_t){(uint32_t)column}, 1, &scan, err));
    while ((rows_found || !*ret_found) && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows; row++)
            PF_GOTO(status, done, search_row(type, batch->columns, row, name, ret_found, rows_found, err));
done:
    st_scan_close(scan);
    return status;
}

sluice_status st_extra_places(st_table_reader *reader, const char *name, st_watch watch, st_row_set **set,
                              sluice_error *err)
{
    st_row_places places = {0};
    sluice_status status = st_select_extra(reader, name, strlen(name), &(st_effort){.watch = watch}, &places, err);
    if (status == SLUICE_OK && places.count > 0 && !*set)
        status = st_row_set_new(set, err);
    for (size_t i = 0; i < places.count && status == SLUICE_OK; i++)
        status = st_row_set_add(*set, places.items[i], err);
    free(places.items);
    return status;
}

/* ---- maps that look like points ---- */

/* At any depth. The object inside {"$map": ...} is never a tag, but its members can be. */
static bool has_point_tag(const st_node *node)
{
    const st_node *wrapped = node->kind == ST_NODE_OBJECT && node->count == 1 ? st_node_member(node, "$map") : NULL;
    for (const st_node *part = wrapped ? wrapped->first : node->first; part; part = part->next)
        if (has_point_tag(part))
            return true;
    return st_point_from_node(node, &(st_point){0});
}

static sluice_status refuse_point_tag(const st_type_def *type, const st_node *member, sluice_error *err)
{
    pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a stored map would become a point",
                    "%s.%s holds a map with the key " ST_POINT_TAG
                    ", which would become a point once the graph has points",
                    type->name, member->name);
    pf_hint(err, "replace or remove such values first; to accept them as points, run " ST_POINTS_COMMAND);
    return SLUICE_CONSTRAINT_TYPE;
}

static sluice_status check_row_tags(const st_type_def *type, st_datum cell, sluice_error *err)
{
    st_extra extra;
    if (cell.length == 0 || !memmem(cell.bytes, cell.length, ST_POINT_TAG, strlen(ST_POINT_TAG)))
        return SLUICE_OK;
    sluice_status status = st_extra_parse(cell, &extra, err);
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next)
        if (has_point_tag(member))
            status = refuse_point_tag(type, member, err);
    st_tree_free(extra.tree);
    return status;
}

static sluice_status check_type_tags(st_snapshot *rows, const st_type_def *type, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status;
    PF_TRY(st_scan_open(rows, type, &(uint32_t){(uint32_t)st_extra_column(type)}, 1, &scan, err));
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows; row++)
            if (!st_column_is_null(batch->columns, row))
                PF_GOTO(status, done, check_row_tags(type, st_column_datum(batch->columns, row), err));
done:
    st_scan_close(scan);
    return status;
}

sluice_status st_check_no_point_tags(st_snapshot *rows, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(rows)->schema;
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (st_type_spills(&schema->types[i]))
            PF_TRY(check_type_tags(rows, &schema->types[i], err));
    return SLUICE_OK;
}

sluice_status st_find_point_maps(st_snapshot *rows, const st_schema *later, bool *ret_found, sluice_error *err)
{
    const bool gains_points = st_schema_has_points(later) && !st_schema_has_points(st_snapshot_view(rows)->schema);
    const sluice_status status = gains_points ? st_check_no_point_tags(rows, err) : SLUICE_OK;
    *ret_found = status == SLUICE_CONSTRAINT_TYPE;
    if (!*ret_found)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* ---- single rows ---- */

static sluice_status read_extra(st_element element, st_extra *extra, sluice_error *err)
{
    st_datum cell;
    PF_TRY(st_element_cell(element, st_extra_column(element.reader->type), &cell, err));
    return st_extra_parse(cell, extra, err);
}

/* As st_element_spilled. `member` may be NULL. */
static sluice_status put_member(const st_schema *schema, const st_node *member, bool json, pf_buffer *text,
                                st_type *ret_type, sluice_error *err)
{
    const bool has_points = st_schema_has_points(schema);
    st_converter scratch = {0};
    st_typed value = {.type = ST_KINDS};
    sluice_status status = SLUICE_OK;
    if (member && member->kind != ST_NODE_NULL && !st_hidden_find(member->name) &&
        (status = st_member_value(&scratch, member, has_points, &value, err)) == SLUICE_OK)
        status = json || member->kind == ST_NODE_ARRAY ? st_member_json(member, has_points, text, err)
                                                       : st_datum_text(value.type, value.datum, text, err);
    *ret_type = value.type;
    st_converter_free(&scratch);
    return status;
}

sluice_status st_element_spilled(st_element element, const char *name, bool json, pf_buffer *text, st_type *ret_type,
                                 sluice_error *err)
{
    st_extra extra = {0};
    PF_TRY(read_extra(element, &extra, err));
    const sluice_status status =
        put_member(element.reader->schema, st_extra_find(&extra, name, strlen(name)), json, text, ret_type, err);
    st_tree_free(extra.tree);
    return status;
}

sluice_status st_row_each_spilled(const st_schema *schema, const st_type_def *type, const st_column *columns,
                                  uint64_t row, pf_buffer *text, st_spilled_fn *each, void *context, sluice_error *err)
{
    st_extra extra;
    sluice_status status = st_row_extra(type, columns, row, &extra, err);
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next) {
        st_type kind;
        text->length = 0;
        status = put_member(schema, member, false, text, &kind, err);
        if (status == SLUICE_OK && kind != ST_KINDS && member->name[0] && strlen(member->name) == member->name_length)
            status = each(context, member->name, kind, err);
    }
    st_tree_free(extra.tree);
    return status;
}

static bool updates(const st_row_change *change, const char *name)
{
    for (uint32_t i = 0; i < change->property_count; i++)
        if (strcmp(st_changed_property(change, i)->name, name) == 0)
            return true;
    return false;
}

bool st_change_relabels(const st_row_change *change)
{
    return updates(change, st_label_property(change->newer->edge));
}

const st_node *st_first_spilled(const st_node *row)
{
    const st_node *extra = st_node_member(row, ST_PROPERTY_EXTRA);
    return extra ? extra->first : NULL;
}

/* The names of the members that differ, except those whose columns do. */
static sluice_status put_changed(const st_row_change *change, const st_element rows[2], st_json *json,
                                 sluice_error *err)
{
    st_extra sides[2] = {0};
    sluice_status status;
    PF_GOTO(status, done, read_extra(rows[0], &sides[0], err));
    PF_GOTO(status, done, read_extra(rows[1], &sides[1], err));
    for (const st_node *pair[2] = {0}; st_extra_next_pair(&sides[0], &sides[1], pair);) {
        const st_node *member = pair[0] ? pair[0] : pair[1];
        bool same = false;
        PF_GOTO(status, done, st_extra_same(pair[0], pair[1], &same, err));
        if (!same && !updates(change, member->name))
            st_json_bytes_text(json, member->name, member->name_length);
    }
done:
    st_tree_free(sides[0].tree);
    st_tree_free(sides[1].tree);
    return status;
}

sluice_status st_change_properties(st_snapshot *from, st_snapshot *to, const st_type_def *type,
                                   const st_row_change *change, st_json *json, sluice_error *err)
{
    st_element rows[2] = {{.place = ST_PLACE(change->from.fragment, change->from.position)},
                          {.place = ST_PLACE(change->to.fragment, change->to.position)}};
    PF_TRY(st_table_reader_get(from, type->table, &rows[0].reader, err));
    PF_TRY(st_table_reader_get(to, type->table, &rows[1].reader, err));
    for (uint32_t i = 0; i < change->property_count; i++) {
        const char *name = st_changed_property(change, i)->name;
        if (strcmp(name, ST_PROPERTY_EXTRA) == 0)
            PF_TRY(put_changed(change, rows, json, err));
        else
            st_json_text(json, name);
    }
    return SLUICE_OK;
}
