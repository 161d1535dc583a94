/*
 * Reading one node or relationship: its properties, labels, endpoints and ids (query/graph/graph.h).
 */
#include "query/graph/graph_identity.h"
#include "query/graph/graph_impl.h"
#include "query/graph/id_form.h"
#include "query/graph/pitfalls.h"
#include "store/format/mix.h"
#include "store/read/key_text.h"

bool qy_graph_is_deleted(qy_graph *graph, qy_ref element)
{
    return qy_row_is_deleted(qy_table_of(graph, element), element.id);
}

sluice_status qy_check_not_deleted(qy_graph *graph, qy_ref row, sluice_error *err)
{
    if (!qy_graph_is_deleted(graph, row))
        return SLUICE_OK;
    return qy_fail(err, QY_ENTITY_NOT_FOUND, "DeletedEntityAccess", "the %s has been deleted",
                   qy_table_of(graph, row)->type->edge ? "relationship" : "node");
}

/* ---- properties ---- */

sluice_status qy_row_spilled(qy_graph *graph, qy_ref row, pf_arena *arena, qy_value *ret_map, sluice_error *err)
{
    PF_TRY(qy_cell(graph, row, qy_table_of(graph, row)->extra_column, arena, ret_map, err));
    *ret_map = ret_map->kind == QY_MAP ? *ret_map : (qy_value){.kind = QY_MAP};
    return SLUICE_OK;
}

sluice_status qy_row_property(qy_graph *graph, qy_ref row, qy_name *name, pf_arena *arena, qy_value *ret_value,
                              sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, row);
    qy_value extra;
    if (graph->usage && !(row.id & QY_NEW_ROW))
        qy_use_property(graph, table, name, QY_USE_READ);
    PF_TRY(qy_cell(graph, row, qy_table_column(table, name), arena, ret_value, err));
    if (ret_value->kind != QY_NULL || !qy_table_spills(table))
        return SLUICE_OK;
    PF_TRY(qy_row_spilled(graph, row, arena, &extra, err));
    const qy_value *found = qy_map_find(extra, qy_string(name->text, name->length));
    *ret_value = found ? *found : qy_null();
    return SLUICE_OK;
}

sluice_status qy_graph_property(qy_graph *graph, qy_ref element, qy_name *name, pf_arena *arena, qy_value *ret_value,
                                sluice_error *err)
{
    PF_TRY(qy_check_not_deleted(graph, element, err));
    return qy_row_property(graph, element, name, arena, ret_value, err);
}

sluice_status qy_graph_properties(qy_graph *graph, qy_ref element, qy_reading reading, pf_arena *arena,
                                  qy_value *ret_map, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, element);
    const bool strings = reading == QY_READ_STRINGS;
    qy_value extra;
    qy_entry *entries;
    size_t count = 0;
    PF_TRY(qy_check_not_deleted(graph, element, err));
    if (!(element.id & QY_NEW_ROW))
        qy_use_table(graph, table, QY_READS_ALL);
    PF_TRY(qy_row_spilled(graph, element, arena, &extra, err));
    PF_TRY(PF_ARENA_NEW(arena, entries, (size_t)table->type->property_count + extra.length, err));
    for (uint32_t i = 0; i < extra.length; i++) /* first, so that a column with a value wins */
        if (strings ? extra.entries[i].value.kind == QY_STRING : extra.entries[i].value.kind != QY_NULL)
            entries[count++] = extra.entries[i];
    for (uint32_t i = 0; i < table->type->property_count; i++) {
        const st_property *property = &table->type->properties[i];
        if (st_property_is_hidden(property) || (strings && property->type != ST_STRING))
            continue;
        entries[count].key = qy_cstring(property->name);
        PF_TRY(qy_read_cell(graph, element, (int)i, reading == QY_READ_SHOWN, arena, &entries[count].value, err));
        count += entries[count].value.kind != QY_NULL;
    }
    return qy_map(&(qy_context){.arena = arena, .err = err}, entries, count, ret_map);
}

/* ---- labels ---- */

sluice_status qy_own_labels(const qy_table *table, pf_arena *arena, qy_value *ret_list, sluice_error *err)
{
    const uint32_t count = st_type_label_count(table->type);
    qy_value *labels = NULL;
    if (count > 1)
        PF_TRY(PF_ARENA_NEW(arena, labels, count, err));
    for (uint32_t i = 0; labels && i < count; i++)
        labels[i] = qy_cstring(st_type_label(table->type, i));
    return qy_list(&(qy_context){.err = err}, labels ? labels : &table->label, count, ret_list);
}

sluice_status qy_row_labels(qy_graph *graph, qy_ref row, pf_arena *arena, qy_value *ret_list, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, row);
    PF_TRY(qy_cell(graph, row, table->labels_column, arena, ret_list, err));
    if (ret_list->kind == QY_NULL)
        return qy_own_labels(table, arena, ret_list, err);
    if (ret_list->kind == QY_LIST)
        return SLUICE_OK;
    const qy_value *type = pf_arena_copy(arena, ret_list, sizeof *ret_list);
    return type ? qy_list(&(qy_context){.err = err}, type, 1, ret_list) : pf_fail_memory(err);
}

sluice_status qy_graph_labels(qy_graph *graph, qy_ref node, pf_arena *arena, qy_value *ret_list, sluice_error *err)
{
    PF_TRY(qy_check_not_deleted(graph, node, err));
    return qy_row_labels(graph, node, arena, ret_list, err);
}

sluice_status qy_graph_has_labels(qy_graph *graph, qy_ref node, const qy_names *labels, bool *ret_has,
                                  sluice_error *err)
{
    PF_TRY(qy_check_not_deleted(graph, node, err));
    *ret_has = qy_table_may_match(qy_table_of(graph, node), labels);
    return *ret_has ? qy_row_matches(graph, node, labels, ret_has, err) : SLUICE_OK;
}

sluice_status qy_graph_type(qy_graph *graph, qy_ref relationship, qy_value *ret_type, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, relationship);
    if (qy_table_stores_labels(table))
        return qy_cell(graph, relationship, table->labels_column, NULL, ret_type, err);
    *ret_type = table->label;
    return SLUICE_OK;
}

sluice_status qy_graph_endpoints(qy_graph *graph, qy_ref relationship, qy_ref *ret_from, qy_ref *ret_to,
                                 sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, relationship);
    qy_ref *const ends[2] = {ret_from, ret_to};
    for (uint32_t end = 0; end < 2; end++) {
        *ends[end] = qy_row(table->ends[end].nodes, 0);
        if (relationship.id & QY_NEW_ROW)
            *ends[end] = qy_new_endpoint(table, relationship.id, end);
        else
            PF_TRY(qy_links_endpoint(graph, relationship, end, &ends[end]->id, err));
    }
    return SLUICE_OK;
}

/* ---- ids: the type's name, a colon, and the key or the row id as JSON ---- */

static sluice_status format_id(qy_graph *graph, qy_ref element, pf_buffer *text, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, element);
    qy_key key;
    key.count = 0;
    table->ids_shown |= (element.id & QY_NEW_ROW) != 0;
    PF_TRY(qy_key_add_row(graph, &key, element, err));
    PF_TRY(pf_buffer_append_text(text, table->type->name, err));
    PF_TRY(pf_buffer_append(text, ":", 1, err));
    PF_TRY(st_key_to_json(key.columns, key.count, 0, text, err));
    return qy_convert_id(graph, table->type->edge, text, err);
}

sluice_status qy_graph_element_id(qy_graph *graph, qy_ref element, pf_arena *arena, qy_value *ret_id, sluice_error *err)
{
    graph->text.length = 0;
    PF_TRY(format_id(graph, element, &graph->text, err));
    return qy_string_copy(&(qy_context){.arena = arena, .err = err}, graph->text.data, graph->text.length, ret_id);
}

sluice_status qy_graph_id(qy_graph *graph, qy_ref element, int64_t *ret_id, sluice_error *err)
{
    graph->text.length = 0;
    PF_TRY(format_id(graph, element, &graph->text, err));
    const qy_value element_id = qy_string((const char *)graph->text.data, graph->text.length);
    *ret_id = qy_integer_id(element_id, graph->shows_neo4j_ids);
    return qy_check_given_ids(graph, element_id, *ret_id, err);
}

sluice_status qy_graph_identity(qy_graph *graph, qy_ref element, uint64_t *ret_hash, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, element);
    uint64_t within_table = element.id;
    if (!(element.id & QY_NEW_ROW) && qy_is_keyless(table->type)) {
        PF_TRY(st_reader_row_id(table->reader, (uint32_t)(element.id >> 32), (uint32_t)element.id, &within_table, err));
    } else if (!(element.id & QY_NEW_ROW)) {
        qy_key key;
        key.count = 0;
        PF_TRY(qy_key_add_row(graph, &key, element, err));
        within_table = qy_key_hash(&key);
    }
    *ret_hash = st_mix(st_mix(table->id) + within_table);
    return SLUICE_OK;
}
