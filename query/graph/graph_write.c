/*
 * Pending writes (query/graph/graph.h). A pending cell holds the value that will be read back after the commit. The
 * commit checks all rules on the net effect; graph_unique.c finds duplicates earlier.
 */
#include "query/graph/graph_impl.h"
#include "query/graph/graph_undo.h"
#include "query/graph/graph_unique.h"
#include "store/format/mix.h"
#include "store/graph/random_ids.h"
#include "store/schema/placement.h"

sluice_status qy_check_writable(const qy_graph *graph, sluice_error *err)
{
    return graph->writable ? SLUICE_OK : pf_fail(err, SLUICE_PERMISSION, "this query may only read");
}

sluice_status qy_fail_null(const st_type_def *type, uint32_t column, sluice_error *err)
{
    return pf_fail_private(err, SLUICE_CONSTRAINT_NULL, "a required property has no value", "%s.%s needs a value",
                           type->name, type->properties[column].name);
}

/* ---- rows and cells ---- */

#define EXISTENCE (-1) /* as the column of an undo record: the row was created or deleted */

typedef struct undo_record {
    qy_pending *row;
    int column;
    qy_value *cell, old;
} undo_record;

typedef struct qy_savepoint {
    bool active;
    qy_changes changes;
    PF_ARRAY(undo_record) log; /* in graph->writes */
} qy_savepoint;

bool qy_graph_has_savepoint(const qy_graph *graph)
{
    return graph->savepoint && graph->savepoint->active;
}

/* Before the change. `cell` is NULL for EXISTENCE. */
static sluice_status log_undo(qy_graph *graph, qy_pending *row, int column, qy_value *cell, sluice_error *err)
{
    qy_savepoint *point = graph->savepoint;
    if (!qy_graph_has_savepoint(graph))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(&graph->writes, &point->log, 1, err));
    const bool is_null = !cell || (row->id & QY_NEW_ROW && !qy_written_cell(row, column));
    point->log.items[point->log.count++] = (undo_record){row, column, cell, is_null ? qy_null() : *cell};
    return SLUICE_OK;
}

static sluice_status list_row(qy_graph *graph, qy_pending_rows *rows, qy_pending *row, sluice_error *err)
{
    PF_TRY(PF_ARENA_RESERVE(&graph->writes, rows, 1, err));
    rows->items[rows->count++] = row;
    return SLUICE_OK;
}

static sluice_status mark_stale(qy_graph *graph, qy_pending *row, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, qy_pending_ref(row));
    if (!table->indexes || row->stale)
        return SLUICE_OK;
    row->stale = true;
    return list_row(graph, &table->stale, row, err);
}

static sluice_status touch(qy_graph *graph, qy_ref ref, qy_pending **ret_row, sluice_error *err)
{
    return qy_pending_enter(&qy_table_of(graph, ref)->pending, &graph->writes, ref, ret_row, err);
}

static sluice_status mark_unchecked(qy_graph *graph, qy_pending *row, sluice_error *err)
{
    const st_schema *schema = graph->schema;
    if (row->unchecked || !schema->open)
        return SLUICE_OK;
    row->unchecked = true;
    return list_row(graph, &graph->unchecked, row, err);
}

sluice_status qy_put_cell(qy_graph *graph, qy_ref ref, int column, qy_value value, sluice_error *err)
{
    const uint32_t width = qy_table_of(graph, ref)->type->property_count;
    qy_pending *row = NULL;
    qy_value *cell = NULL;
    PF_TRY(touch(graph, ref, &row, err));
    PF_TRY(mark_unchecked(graph, row, err));
    PF_TRY(qy_pending_reserve_cell(row, &graph->writes, (uint32_t)column, width, &cell, err));
    PF_TRY(mark_stale(graph, row, err));
    PF_TRY(log_undo(graph, row, column, cell, err));
    return qy_copy(graph, &graph->writes, value, cell, err);
}

static sluice_status put_default(qy_graph *graph, qy_ref ref, uint32_t column, sluice_error *err)
{
    const st_property *property = &qy_table_of(graph, ref)->type->properties[column];
    const st_column_spec spec = {.name = property->name, .type = property->type, .nullable = true};
    qy_name name = {.text = property->name, .length = (uint32_t)strlen(property->name)};
    st_column_builder *builder = NULL;
    st_column view;
    qy_value value;
    sluice_status status;
    PF_TRY(st_column_builder_new(&spec, &builder, err));
    PF_GOTO(status, done, st_value_append(&property->default_value, builder, err));
    st_builder_view(builder, &view);
    PF_GOTO(status, done, qy_from_column(&(qy_context){.arena = &graph->scratch, .err = err}, &view, 0, &value));
    PF_GOTO(status, done, qy_note_written(graph, ref, &name, value, false, err));
    status = qy_put_cell(graph, ref, (int)column, value, err);
done:
    st_column_builder_free(builder);
    return status;
}

static sluice_status create(qy_graph *graph, qy_table *table, qy_pending **ret_row, sluice_error *err)
{
    const st_type_def *type = table->type;
    qy_use_table(graph, table, QY_CREATES_ROWS);
    graph->written.has_new_rows = true;
    PF_TRY(touch(graph, qy_row(table, QY_NEW_ROW | table->pending.count), ret_row, err));
    PF_TRY(log_undo(graph, *ret_row, EXISTENCE, NULL, err));
    PF_TRY(mark_unchecked(graph, *ret_row, err));
    const qy_ref ref = qy_pending_ref(*ret_row);
    for (uint32_t i = 0; i < type->property_count; i++)
        if (type->properties[i].default_value.present)
            PF_TRY(put_default(graph, ref, i, err));
    /* The statement shows these ids before a commit can assign any. The commit refuses one that is in use. */
    if (qy_is_keyless(type) && table->first_id == 0)
        table->first_id = st_choose_row_id(st_mix(graph->next_id ^ st_mix(table->id)));
    if (st_has_generated_key(type))
        PF_TRY(qy_put_cell(graph, ref, (int)type->key[0], qy_integer((int64_t)(graph->next_id++ & INT64_MAX)), err));
    return SLUICE_OK;
}

/* ---- labels ---- */

/* Sorts the labels and drops repeated ones. */
static sluice_status label_set(qy_value *labels, size_t count, qy_value *ret_list, sluice_error *err)
{
    size_t kept = 0;
    pf_items_sort(labels, count, sizeof *labels, qy_compare_values);
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || qy_order(labels[kept - 1], labels[i]) != 0)
            labels[kept++] = labels[i];
    return qy_list(&(qy_context){.err = err}, labels, kept, ret_list);
}

static sluice_status put_labels(qy_graph *graph, qy_ref node, qy_value labels, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, node);
    qy_value own;
    PF_TRY(qy_own_labels(table, &graph->scratch, &own, err));
    if (!table->type->shared && qy_order(labels, own) == 0)
        return !qy_table_stores_labels(table) ? SLUICE_OK
                                              : qy_put_cell(graph, node, table->labels_column, qy_null(), err);
    PF_TRY(qy_allow_labels(graph, table, labels, err));
    return qy_put_cell(graph, node, table->labels_column, labels, err);
}

sluice_status qy_graph_set_label(qy_graph *graph, qy_ref node, qy_name *label, bool present, sluice_error *err)
{
    qy_value old, new, *labels;
    size_t count = 0;
    PF_TRY(qy_check_writable(graph, err));
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_graph_labels(graph, node, &graph->scratch, &old, err));
    PF_TRY(PF_ARENA_NEW(&graph->scratch, labels, old.length + 1, err));
    for (uint32_t i = 0; i < old.length; i++)
        if (old.items[i].kind == QY_STRING && !qy_name_is(label, old.items[i]))
            labels[count++] = old.items[i];
    if ((count < old.length) == present)
        return SLUICE_OK;
    if (present)
        labels[count++] = qy_string(label->text, label->length);
    *(present ? &graph->changes.labels_added : &graph->changes.labels_removed) += 1;
    PF_TRY(label_set(labels, count, &new, err));
    return put_labels(graph, node, new, err);
}

/* ---- creating ---- */

bool qy_is_dump_label(const qy_name *label)
{
    return qy_name_is(label, qy_cstring(QY_APOC_LABEL)) || qy_name_is(label, qy_cstring(QY_MEMGRAPH_LABEL));
}

static sluice_status make_label_set(qy_graph *graph, const qy_names *labels, qy_value *ret_set, sluice_error *err)
{
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(&graph->scratch, items, labels->count, err));
    for (size_t i = 0; i < labels->count; i++)
        items[i] = qy_name_text(&labels->items[i]);
    return label_set(items, labels->count, ret_set, err);
}

/* A dump has all nodes before its first relationship, and each pair of their types may then need a type. So it adds only
 * DUMP_TYPES of them, and stores nodes with further sets of labels among those without labels. */
static sluice_status find_lasting_table(qy_graph *graph, const qy_names *lasting, qy_table **ret_table,
                                        sluice_error *err)
{
    enum { DUMP_TYPES = 120 };
    const st_schema *schema = graph->schema;
    const char **texts;
    qy_value set;
    PF_TRY(make_label_set(graph, lasting, &set, err));
    if (schema->type_count >= DUMP_TYPES && !schema->types[DUMP_TYPES - 1].edge) {
        PF_TRY(PF_ARENA_NEW(&graph->scratch, texts, set.length, err));
        for (uint32_t i = 0; i < set.length; i++)
            if (!(texts[i] = pf_arena_copy(&graph->scratch, set.items[i].text, set.items[i].length)))
                return pf_fail_memory(err);
        if (!st_node_type_for(schema, texts, set.length))
            set.length = 0;
    }
    return qy_node_table(graph, set, ret_table, err);
}

sluice_status qy_graph_create_node(qy_graph *graph, const qy_names *labels, const qy_names *lasting, qy_ref *ret_node,
                                   sluice_error *err)
{
    qy_table *table = NULL;
    qy_pending *row = NULL;
    qy_value set;
    PF_TRY(qy_check_writable(graph, err));
    pf_arena_reset(&graph->scratch);
    if (lasting && graph->schema->open)
        PF_TRY(find_lasting_table(graph, lasting, &table, err));
    PF_TRY(make_label_set(graph, labels, &set, err));
    if (!table || !st_has_generated_key(table->type)) /* the node may not have a declared key yet */
        PF_TRY(qy_node_table(graph, set, &table, err));
    PF_TRY(create(graph, table, &row, err));
    graph->changes.nodes_created++;
    graph->changes.labels_added += set.length;
    *ret_node = qy_pending_ref(row);
    return put_labels(graph, qy_pending_ref(row), set, err);
}

static sluice_status check_endpoint(qy_graph *graph, qy_ref node, sluice_error *err)
{
    const st_type_def *type = qy_table_of(graph, node)->type;
    if (!(node.id & QY_NEW_ROW) || !qy_is_keyless(type))
        return qy_check_not_deleted(graph, node, err);
    sluice_status status = qy_fail(err, QY_UNSUPPORTED, "NewNodeWithoutKey",
                                   "%s has no key, so a new node cannot have relationships yet", type->name);
    pf_hint(err, "commit the node first, or give the type a key");
    return status;
}

sluice_status qy_graph_create_relationship(qy_graph *graph, qy_ref from, qy_name *type, qy_ref to,
                                           qy_ref *ret_relationship, sluice_error *err)
{
    qy_table *table = NULL;
    qy_pending *row = NULL;
    PF_TRY(qy_check_writable(graph, err));
    PF_TRY(check_endpoint(graph, from, err));
    PF_TRY(check_endpoint(graph, to, err));
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_edge_table(graph, qy_table_of(graph, from), type, qy_table_of(graph, to), &table, err));
    PF_TRY(create(graph, table, &row, err));
    PF_TRY(qy_pending_connect(&table->pending, &graph->writes, row, (uint64_t[]){from.id, to.id}, err));
    graph->changes.relationships_created++;
    *ret_relationship = qy_pending_ref(row);
    return !qy_table_stores_labels(table) ? SLUICE_OK
                                          : qy_put_cell(graph, qy_pending_ref(row), table->labels_column,
                                                        qy_string(type->text, type->length), err);
}

/* ---- properties ---- */

/* Writes entries of `_extra`, which are sorted by their distinct keys. Null removes an entry. */
static sluice_status put_extra(qy_graph *graph, qy_ref ref, const qy_entry *changes, size_t change_count,
                               sluice_error *err)
{
    qy_value extra;
    qy_entry *entries;
    size_t count = 0;
    PF_TRY(qy_row_spilled(graph, ref, &graph->scratch, &extra, err));
    const qy_value changed = {.kind = QY_MAP, .length = (uint32_t)change_count, .entries = changes};
    bool differs = false;
    for (size_t i = 0; i < change_count && !differs; i++)
        differs = changes[i].value.kind != QY_NULL || (extra.length > 0 && qy_map_find(extra, changes[i].key));
    if (!differs)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&graph->scratch, entries, extra.length + change_count, err));
    for (uint32_t i = 0; i < extra.length; i++)
        if (!qy_map_find(changed, extra.entries[i].key))
            entries[count++] = extra.entries[i];
    for (size_t i = 0; i < change_count; i++)
        if (changes[i].value.kind != QY_NULL)
            entries[count++] = changes[i];
    PF_TRY(qy_map(&(qy_context){.arena = &graph->scratch, .err = err}, entries, count, &extra));
    qy_use_table(graph, qy_table_of(graph, ref), QY_WRITES_EXTRA);
    return qy_put_cell(graph, ref, qy_table_of(graph, ref)->extra_column, count > 0 ? extra : qy_null(), err);
}

static sluice_status check_same_key(qy_graph *graph, qy_ref ref, int column, qy_value value, sluice_error *err)
{
    const st_type_def *type = qy_table_of(graph, ref)->type;
    qy_value old;
    PF_TRY(qy_cell(graph, ref, column, &graph->scratch, &old, err));
    if (qy_order(old, value) == 0)
        return SLUICE_OK;
    sluice_status status = pf_fail_private(err, SLUICE_CONSTRAINT_CHECK, "a key cannot be changed",
                                           "%s.%s: a key cannot be changed", type->name, type->properties[column].name);
    pf_hint(err, "delete the %s and create another", type->edge ? "relationship" : "node");
    return status;
}

/* Sets a property, except in `_extra`. Appends the change that this needs, if any, to `changes`. */
static sluice_status set_column(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, bool is_increment,
                                qy_entry *changes, size_t *change_count, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, element);
    qy_value old = value;
    int target = -1;
    PF_TRY(qy_check_writable(graph, err));
    PF_TRY(qy_check_not_deleted(graph, element, err));
    pf_arena_reset(&graph->scratch);
    PF_TRY(value.kind == QY_NULL ? qy_row_property(graph, element, name, &graph->scratch, &old, err)
                                 : qy_place_value(graph, element, name, &value, &target, err));
    if (old.kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(qy_note_written(graph, element, name, value, is_increment, err));
    graph->changes.properties_set++;
    if (!(element.id & QY_NEW_ROW))
        qy_use_property(graph, table, name, QY_USE_WRITTEN);
    const int column = qy_table_column(table, name);
    if (column >= 0 && !(element.id & QY_NEW_ROW) && st_type_key_has(table->type, (uint32_t)column))
        return check_same_key(graph, element, column, value, err);
    if (column >= 0)
        PF_TRY(qy_put_cell(graph, element, column, target == column ? value : qy_null(), err));
    changes[(*change_count)++] = (qy_entry){qy_name_text(name), target == column ? qy_null() : value};
    return SLUICE_OK;
}

static sluice_status set_property(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, bool is_increment,
                                  sluice_error *err)
{
    qy_entry change;
    size_t count = 0;
    PF_TRY(set_column(graph, element, name, value, is_increment, &change, &count, err));
    return count > 0 ? put_extra(graph, element, &change, count, err) : SLUICE_OK;
}

sluice_status qy_graph_set(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, sluice_error *err)
{
    return set_property(graph, element, name, value, false, err);
}

sluice_status qy_graph_increment(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, sluice_error *err)
{
    return set_property(graph, element, name, value, true, err);
}

/* Sets the sorted entries of a map. `_extra` is written once, since each write copies all of it. */
static sluice_status set_entries(qy_graph *graph, qy_ref element, const qy_entry *entries, size_t count,
                                 pf_arena *arena, sluice_error *err)
{
    qy_entry few[16], *changes = few;
    size_t change_count = 0;
    if (count > sizeof few / sizeof *few)
        PF_TRY(PF_ARENA_NEW(arena, changes, count, err));
    for (size_t i = 0; i < count; i++) {
        qy_name name = {.text = entries[i].key.text, .length = entries[i].key.length};
        PF_TRY(qy_graph_step(graph, err));
        qy_entry *change = &changes[change_count];
        PF_TRY(set_column(graph, element, &name, entries[i].value, false, changes, &change_count, err));
        if (change < &changes[change_count] && change->value.kind != QY_NULL) /* it may be in the scratch arena */
            PF_TRY(qy_copy(graph, arena, change->value, &change->value, err));
    }
    return change_count > 0 ? put_extra(graph, element, changes, change_count, err) : SLUICE_OK;
}

static sluice_status remove_others(qy_graph *graph, qy_ref element, qy_value map, pf_arena *arena, sluice_error *err)
{
    qy_value old;
    qy_entry *removed;
    size_t count = 0;
    PF_TRY(qy_graph_properties(graph, element, QY_READ_VALUES, arena, &old, err));
    if (old.length == 0)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(arena, removed, old.length, err));
    for (uint32_t i = 0; i < old.length; i++)
        if (!qy_map_find(map, old.entries[i].key))
            removed[count++] = (qy_entry){old.entries[i].key, qy_null()};
    return set_entries(graph, element, removed, count, arena, err);
}

sluice_status qy_graph_set_all(qy_graph *graph, qy_ref element, qy_value map, bool replace, sluice_error *err)
{
    pf_arena arena = {0};
    sluice_status status = replace ? remove_others(graph, element, map, &arena, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = set_entries(graph, element, map.entries, map.length, &arena, err);
    pf_arena_free(&arena);
    return status;
}

/* ---- deleting ---- */

#define LOOKED_UP_NODES 256u /* that a statement deletes before a join is worth setting up */

static sluice_status delete_relationships(qy_graph *graph, qy_ref node, sluice_error *err)
{
    qy_step any_step = {.direction = ST_BOTH};
    qy_hops hops = {0};
    sluice_status status = SLUICE_OK;
    for (qy_expansion cursor = {0}; !cursor.done && status == SLUICE_OK; hops.count = 0) {
        status = qy_graph_expand_next(graph, node, &any_step, &cursor, ST_WATCH_ROWS, &hops, err);
        for (size_t i = 0; i < hops.count && status == SLUICE_OK; i++)
            status = qy_graph_delete(graph, hops.items[i].relationship, false, err);
    }
    PF_ARRAY_FREE(&hops);
    return status;
}

static sluice_status detach_node(qy_graph *graph, qy_ref node, sluice_error *err)
{
    qy_table *table = qy_table_of(graph, node);
    const bool are_many = graph->changes.nodes_deleted >= LOOKED_UP_NODES || graph->forces_bulk;
    if (!graph->defers_detach || !are_many || node.id & QY_NEW_ROW)
        return delete_relationships(graph, node, err);
    if (!table->detached)
        PF_TRY(st_row_set_new(&table->detached, err));
    return st_row_set_add(table->detached, node.id, err);
}

sluice_status qy_graph_delete(qy_graph *graph, qy_ref element, bool detach, sluice_error *err)
{
    const bool edge = qy_table_of(graph, element)->type->edge;
    qy_pending *row = NULL;
    PF_TRY(qy_check_writable(graph, err));
    qy_use_table(graph, qy_table_of(graph, element), QY_DELETES_ROWS);
    if (!edge && detach)
        PF_TRY(detach_node(graph, element, err));
    PF_TRY(touch(graph, element, &row, err));
    if (row->deleted)
        return SLUICE_OK;
    PF_TRY(log_undo(graph, row, EXISTENCE, NULL, err));
    row->deleted = qy_table_of(graph, qy_pending_ref(row))->has_deleted = true;
    *(edge ? &graph->changes.relationships_deleted : &graph->changes.nodes_deleted) += 1;
    if (!edge && !detach)
        PF_TRY(list_row(graph, &graph->undetached, row, err));
    return qy_graph_step(graph, err);
}

static sluice_status check_undetached(qy_graph *graph, sluice_error *err)
{
    qy_step any_step = {.direction = ST_BOTH};
    uint64_t left = 0;
    while (graph->undetached.count > 0 && left == 0)
        PF_TRY(qy_graph_degree(graph, qy_pending_ref(graph->undetached.items[--graph->undetached.count]), &any_step,
                               &left, err));
    if (left == 0)
        return SLUICE_OK;
    sluice_status status =
        qy_fail(err, QY_CONSTRAINT_FAILED, "DeleteConnectedNode", "a deleted node still has relationships");
    pf_hint(err, "DETACH DELETE deletes them with it");
    return status;
}

sluice_status qy_graph_end(qy_graph *graph, qy_changes *ret_changes, sluice_error *err)
{
    PF_ALWAYS(!graph->defers_detach);
    *ret_changes = graph->changes;
    graph->changes = (qy_changes){0};
    graph->index_changes = (qy_index_changes){0};
    graph->index_warning = NULL;
    return check_undetached(graph, err);
}

/* ---- the savepoint ---- */

sluice_status qy_graph_release(qy_graph *graph, sluice_error *err)
{
    PF_TRY(qy_graph_check_unique(graph, false, err));
    PF_TRY(check_undetached(graph, err));
    graph->savepoint->active = false;
    graph->savepoint->log.count = 0;
    return SLUICE_OK;
}

sluice_status qy_graph_savepoint(qy_graph *graph, sluice_error *err)
{
    if (!graph->savepoint)
        PF_TRY(PF_ARENA_NEW(&graph->arena, graph->savepoint, 1, err));
    if (graph->savepoint->active) /* through a procedure that runs a statement */
        return qy_fail(err, QY_UNSUPPORTED, "NotImplemented", "ON ERROR inside another is not supported");
    PF_TRY(qy_graph_release(graph, err));
    graph->savepoint->active = true;
    graph->savepoint->changes = graph->changes;
    return SLUICE_OK;
}

bool qy_graph_may_restore(const qy_graph *graph, uint16_t table, int column)
{
    for (size_t i = 0; graph->savepoint && i < graph->savepoint->log.count; i++) {
        const undo_record *record = &graph->savepoint->log.items[i];
        if (record->row->table == table &&
            (record->row->deleted || (record->column == column && record->old.kind != QY_NULL)))
            return true;
    }
    return false;
}

sluice_status qy_graph_rollback(qy_graph *graph, sluice_error *err)
{
    qy_savepoint *point = graph->savepoint;
    PF_ASSERT(point && point->active);
    while (point->log.count > 0) {
        const undo_record *record = &point->log.items[--point->log.count];
        if (record->column == EXISTENCE) {
            record->row->deleted = !record->row->deleted;
            qy_table_of(graph, qy_pending_ref(record->row))->has_deleted = true;
        } else {
            *record->cell = record->old;
        }
        PF_TRY(mark_stale(graph, record->row, err));
    }
    while (graph->unchecked.count > 0)
        graph->unchecked.items[--graph->unchecked.count]->unchecked = false;
    graph->undetached.count = 0;
    graph->changes = point->changes;
    point->active = false;
    return SLUICE_OK;
}
