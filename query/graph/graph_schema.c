/*
 * Where a write goes: the type for a set of labels, and the column for a value. An open schema grows by what is missing,
 * in a private copy that the commit publishes.
 */
#include "query/graph/graph_impl.h"
#include "query/graph/graph_undo.h"
#include "store/arrow/list.h"
#include "store/schema/copy.h"
#include "store/schema/extra.h"
#include "store/schema/fixed_vector.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"
#include "store/schema/placement.h"
#include "store/state/retype.h"
#include <stdio.h>

/* ---- growing ---- */

sluice_status qy_schema_end(qy_graph *graph, sluice_status status)
{
    qy_tables_rebind(graph);
    return status;
}

/* The copy borrows its types (store/schema/copy.h). */
sluice_status qy_schema_begin(qy_graph *graph, sluice_error *err)
{
    if (graph->grown)
        return SLUICE_OK;
    PF_TRY(st_schema_borrow(qy_graph_view(graph)->schema, &graph->grown, err));
    graph->schema = graph->grown;
    return qy_schema_end(graph, SLUICE_OK);
}

sluice_status qy_relax_rules(qy_graph *graph, qy_table *table, int column, sluice_error *err)
{
    if (!st_rules_can_relax(graph->schema, table->type, column))
        return SLUICE_OK;
    PF_TRY(qy_schema_begin(graph, err));
    return qy_schema_end(
        graph, st_rules_relax(graph->grown, &graph->grown->types[table->type - graph->grown->types], column, err));
}

sluice_status qy_table_for(qy_graph *graph, uint64_t id, qy_table **ret_table, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(graph->schema, id);
    if (!type)
        return pf_fail(err, SLUICE_INTERNAL, "a statement uses a table that its schema lacks");
    *ret_table = qy_table_at(graph, (uint32_t)(type - graph->schema->types));
    return SLUICE_OK;
}

static sluice_status end_placement(qy_graph *graph, bool edge, const uint64_t *id, sluice_status status,
                                   sluice_error *err)
{
    status = status == SLUICE_OK ? st_rules_inherit(graph->grown, *id, err) : status;
    status = status == SLUICE_OK ? qy_table_add(graph, edge, err) : status;
    return status == SLUICE_OK ? status : qy_schema_end(graph, status);
}

/* With zero bytes, in the scratch arena. */
static sluice_status label_texts(qy_graph *graph, const qy_value *labels, uint32_t count, const char ***ret_texts,
                                 sluice_error *err)
{
    PF_TRY(PF_ARENA_NEW(&graph->scratch, *ret_texts, count, err));
    for (uint32_t i = 0; i < count; i++) {
        if (!st_label_is_valid(labels[i].text, labels[i].length))
            return pf_fail(err, SLUICE_INVALID_NAME, "a label has 1 to 255 bytes and no control characters");
        if (!((*ret_texts)[i] = pf_arena_copy(&graph->scratch, labels[i].text, labels[i].length)))
            return pf_fail_memory(err);
    }
    return SLUICE_OK;
}

static sluice_status hint_closed(sluice_status status, const char *nearest, sluice_error *err)
{
    if (nearest)
        pf_hint(err, "did you mean %s?", nearest);
    else
        pf_hint(err, "add it with `sluice schema apply GRAPH FILE`, or set \"open\": true in the schema, "
                     "as `import --open` and `tenant create --open` do for a new graph");
    return status;
}

/* ---- labels ---- */

static sluice_status fail_labels(qy_graph *graph, qy_value labels, const char **texts, sluice_error *err)
{
    const char *first = labels.length == 1 ? texts[0] : NULL;
    graph->text.length = 0;
    PF_TRY(qy_to_literal(&(qy_context){.arena = &graph->scratch, .err = err}, labels, &graph->text));
    return hint_closed(qy_fail(err, QY_SEMANTIC_ERROR, "UnknownLabel", "the schema has no type for the labels %.*s",
                               (int)graph->text.length, (const char *)graph->text.data),
                       first && !st_schema_find(graph->schema, first) ? st_schema_nearest(graph->schema, first) : NULL,
                       err);
}

sluice_status qy_allow_labels(qy_graph *graph, qy_table *table, qy_value labels, sluice_error *err)
{
    const char **texts;
    uint32_t own = 0;
    PF_TRY(label_texts(graph, labels.items, labels.length, &texts, err));
    for (uint32_t i = 0; i < labels.length; i++)
        own += st_type_has_label(table->type, texts[i]);
    if (own < st_type_label_count(table->type))
        PF_TRY(qy_relax_rules(graph, table, -1, err));
    if (qy_table_stores_labels(table) &&
        st_scope_extent(&(st_scope){.count = labels.length, .labels = texts}, table->type) != ST_NO_ROWS)
        return SLUICE_OK;
    if (!graph->schema->open)
        return fail_labels(graph, labels, texts, err);
    PF_TRY(qy_schema_begin(graph, err));
    PF_TRY(qy_schema_end(graph, st_schema_allow_label(graph->grown, table->id, NULL, err)));
    for (uint32_t i = 0; i < labels.length; i++)
        PF_TRY(st_schema_allow_label(graph->grown, table->id, texts[i], err));
    return qy_schema_end(graph, st_rules_inherit(graph->grown, table->id, err));
}

sluice_status qy_node_table(qy_graph *graph, qy_value labels, qy_table **ret_table, sluice_error *err)
{
    const char **texts;
    uint64_t id = 0;
    PF_TRY(label_texts(graph, labels.items, labels.length, &texts, err));
    const uint32_t home = qy_ask(graph, graph->schema, (qy_question){QY_HOME_OF, labels, texts}, 0);
    if (home != QY_ABSENT) {
        *ret_table = qy_table_at(graph, home);
        return SLUICE_OK;
    }
    if (!graph->schema->open)
        return fail_labels(graph, labels, texts, err);
    PF_TRY(qy_schema_begin(graph, err));
    PF_TRY(end_placement(graph, false, &id, st_schema_place_node(graph->grown, texts, labels.length, &id, err), err));
    return qy_table_for(graph, id, ret_table, err);
}

/* As st_edge_type_for, without a pass over all types. */
static qy_table *find_edge_table(qy_graph *graph, qy_table *from, qy_name label, const qy_table *to)
{
    qy_table *shared = NULL;
    for (qy_table *edges = NULL; (edges = qy_edges_between(graph, from, 0, to, edges));) {
        if (!qy_table_may_match(edges, &(qy_names){&label, 1}))
            continue;
        if (!edges->type->shared)
            return edges;
        shared = shared ? shared : edges;
    }
    return shared;
}

sluice_status qy_edge_table(qy_graph *graph, qy_table *from, const qy_name *label, qy_table *to, qy_table **ret_table,
                            sluice_error *err)
{
    const char **text;
    uint64_t id = 0;
    if ((*ret_table = find_edge_table(graph, from, *label, to)))
        return SLUICE_OK;
    PF_TRY(label_texts(graph, (qy_value[]){qy_name_text(label)}, 1, &text, err));
    if (!graph->schema->open)
        return hint_closed(qy_fail(err, QY_SEMANTIC_ERROR, "UnknownRelationshipType",
                                   "the schema has no relationship %s from %s to %s", *text, from->type->name,
                                   to->type->name),
                           st_schema_find(graph->schema, *text) ? NULL : st_schema_nearest(graph->schema, *text), err);
    PF_TRY(qy_schema_begin(graph, err));
    PF_TRY(end_placement(graph, true, &id, st_schema_place_edge(graph->grown, *text, from->id, to->id, &id, err), err));
    return qy_table_for(graph, id, ret_table, err);
}

/* ---- properties ---- */

static sluice_status look_for_value(qy_graph *graph, qy_ref row, void *column, bool *stop, sluice_error *err)
{
    pf_arena arena = {0}; /* the caller has values in the scratch arena */
    qy_value value = qy_null();
    const sluice_status status = qy_cell(graph, row, *(int *)column, &arena, &value, err);
    if ((*stop = value.kind != QY_NULL))
        *(int *)column = -1;
    pf_arena_free(&arena);
    return status;
}

/* It records no read: a column that has a value keeps its type, which is right whatever others write. */
static sluice_status check_empty(qy_graph *graph, qy_table *table, int column, bool *ret_empty, sluice_error *err)
{
    const bool scanned = table->scanned;
    const uint64_t noted = table->noted;
    graph->writable = false;
    const sluice_status status = qy_table_each(graph, table, look_for_value, &column, err);
    graph->writable = true;
    table->scanned = scanned;
    table->noted = noted;
    *ret_empty = column >= 0;
    return status;
}

/* Has it a rule that would serve a column of this type? A full-text index keeps its strings. */
static bool has_rule(const st_type_def *type, uint32_t property, st_type wanted)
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

sluice_status qy_retype_if_empty(qy_graph *graph, qy_table *table, int column, st_type type, sluice_error *err)
{
    bool is_empty = false;
    if (!st_property_may_retype(graph->schema, table->type, (uint32_t)column, type))
        return SLUICE_OK;
    PF_TRY(check_empty(graph, table, column, &is_empty, err));
    table->settled = table->type->properties[column].id;
    if (!is_empty || qy_graph_may_restore(graph, table->index, column))
        return SLUICE_OK;
    PF_TRY(qy_note_scan(graph, table, err));
    PF_TRY(qy_schema_begin(graph, err));
    return qy_schema_end(
        graph, st_view_retype_property(qy_graph_view(graph), graph->grown, table->id, (uint32_t)column, type, err));
}

/* CREATE CONSTRAINT and CREATE INDEX add a missing property as a string or a vector. Its first value decides the type. */
static sluice_status settle_type(qy_graph *graph, qy_table *table, int column, qy_value value, sluice_error *err)
{
    const st_property *property = &table->type->properties[column];
    const bool is_vector = st_vector_length(property->type) > 0;
    st_type type = ST_STRING;
    if (!graph->schema->open || !st_property_is_inferred(property) || table->settled == property->id ||
        (!is_vector && (property->type != ST_STRING || value.kind == QY_STRING)))
        return SLUICE_OK;
    if (is_vector)
        type = ST_LIST_OF(ST_FLOAT64);
    if ((!is_vector && !qy_column_type(value, &type)) || !has_rule(table->type, (uint32_t)column, type))
        return SLUICE_OK;
    return qy_retype_if_empty(graph, table, column, type, err);
}

static bool may_spill(const qy_graph *graph, const qy_table *table, int column)
{
    return (graph->schema->open || qy_table_spills(table)) &&
           st_property_may_spill(graph->schema, table->type, (uint32_t)column);
}

/* A declared column converts a value as a load does, and so does a vector. An inferred one keeps values as they are. */
static sluice_status try_column(qy_graph *graph, const qy_table *table, int column, qy_value *value, bool *ret_fits,
                                sluice_error *err)
{
    const st_property *property = &table->type->properties[column];
    qy_context cx = {.arena = &graph->scratch, .graph = graph, .err = err};
    st_datum_room room = {0};
    st_datum datum = {0};
    qy_fit fit = QY_FIT_NONE;
    sluice_status status = qy_to_datum(&cx, property->type, *value, &room, &datum, &fit);
    *ret_fits = fit == QY_FIT_EXACT ||
                (fit != QY_FIT_NONE && (!st_property_is_inferred(property) || st_vector_length(property->type) > 0 ||
                                        !may_spill(graph, table, column)));
    if (status == SLUICE_OK && *ret_fits && (fit != QY_FIT_EXACT || qy_holds_datetime(*value))) {
        status = qy_from_datum(&cx, property->type, datum, value);
        if (status == SLUICE_OK)
            status = qy_copy(graph, &graph->scratch, *value, value, err);
    }
    pf_buffer_free(&room.buffer);
    return status;
}

/* Why a list or vector type cannot hold a list, in words that continue a message. Otherwise the text stays as it is. */
static sluice_status explain_misfit(qy_graph *graph, st_type type, qy_value list, char *text, size_t size,
                                    sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .graph = graph, .err = err};
    const uint32_t length = st_vector_length(type);
    if (list.kind != QY_LIST || !st_type_is_nested(type) || type == ST_JSON)
        return SLUICE_OK;
    if (length ? list.length != length : list.length > ST_LIST_ITEMS_MAX) {
        (void)snprintf(text, size, ": its length is %u", (unsigned)list.length);
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < list.length; i++) {
        const qy_value item = list.items[i];
        st_datum_room room = {0}; /* a scalar needs no buffer */
        qy_fit fit = QY_FIT_NONE;
        PF_TRY(qy_to_datum(&cx, st_type_item(type), item, &room, &(st_datum){0}, &fit));
        if (length && item.kind == QY_NULL)
            (void)snprintf(text, size, ": the item at index %u is null", i);
        else if (fit == QY_FIT_NONE)
            (void)snprintf(text, size, ": the %s at index %u does not fit %s", qy_kind_name((qy_kind)item.kind), i,
                           st_type_name(st_type_item(type)));
        else
            continue;
        break;
    }
    return SLUICE_OK;
}

static sluice_status fail_type(qy_graph *graph, const st_type_def *type, const st_property *property, qy_value value,
                               sluice_error *err)
{
    char reason[96] = "";
    PF_TRY(explain_misfit(graph, property->type, value, reason, sizeof reason, err));
    const sluice_status status =
        qy_fail(err, QY_TYPE_ERROR, "InvalidPropertyType", "%s.%s has type %s, which cannot hold this %s%s", type->name,
                property->name, st_type_name(property->type), qy_kind_name((qy_kind)value.kind), reason);
    const bool is_fixed = graph->schema->open && st_property_is_fixed_vector(property);
    const st_rule *index = is_fixed ? st_vector_index_on(graph->schema, type, property->name) : NULL;
    if (index)
        pf_hint(err,
                "the index %s fixes this type for all that is stored in %s, even after a change of labels; use another "
                "property, or DROP INDEX to allow other values",
                index->name, type->name);
    else if (is_fixed)
        pf_hint(err, "to allow other values, remove the property's min_length with `sluice schema apply GRAPH FILE`");
    if (property->type == ST_TIMESTAMP && value.kind == QY_DATETIME)
        pf_hint(err, "a timestamp has 64 bits of microseconds; datetime.truncate('microsecond', x) drops nanoseconds");
    return status;
}

static sluice_status fail_property(qy_graph *graph, const qy_table *table, const qy_name *name, sluice_error *err)
{
    const char *text = pf_arena_copy(&graph->scratch, name->text, name->length);
    st_nearest nearest;
    if (!text)
        return pf_fail_memory(err);
    st_nearest_begin(&nearest, text);
    for (uint32_t i = 0; i < table->type->property_count; i++)
        if (!st_property_is_hidden(&table->type->properties[i]))
            st_nearest_offer(&nearest, table->type->properties[i].name);
    return hint_closed(
        qy_fail(err, QY_SEMANTIC_ERROR, "UnknownProperty", "%s has no property %s", table->type->name, text),
        nearest.best, err);
}

static sluice_status add_named_column(qy_graph *graph, qy_table *table, const qy_name *name, st_type type,
                                      sluice_error *err)
{
    if (!graph->schema->open || !st_name_is_valid(name->text, name->length, table->type->edge))
        return SLUICE_OK;
    const char *text = pf_arena_copy(&graph->scratch, name->text, name->length);
    if (!text)
        return pf_fail_memory(err);
    if (!st_type_takes_column(graph->schema, table->type, text))
        return SLUICE_OK;
    PF_TRY(qy_schema_begin(graph, err));
    return qy_schema_end(graph, st_schema_add_property(graph->grown, table->id, text, type, &(uint32_t){0}, err));
}

sluice_status qy_want_column(qy_graph *graph, qy_table *table, qy_name *name, st_type type, sluice_error *err)
{
    if (qy_table_column(table, name) >= 0)
        return SLUICE_OK;
    return graph->schema->open ? add_named_column(graph, table, name, type, err)
                               : fail_property(graph, table, name, err);
}

sluice_status qy_place_value(qy_graph *graph, qy_ref row, qy_name *name, qy_value *value, int *ret_column,
                             sluice_error *err)
{
    qy_table *table = qy_table_of(graph, row);
    int column = qy_table_column(table, name);
    st_type type = ST_STRING;
    bool fits = false;
    if (column < 0 || table->type->properties[column].type != ST_JSON)
        PF_TRY(qy_check_property(&(qy_context){.arena = &graph->scratch, .err = err}, *value));
    if (column >= 0)
        PF_TRY(settle_type(graph, table, column, *value, err));
    else if (qy_column_type(*value, &type))
        PF_TRY(add_named_column(graph, table, name, type, err));
    *ret_column = column = qy_table_column(table, name);
    if (column >= 0)
        PF_TRY(try_column(graph, table, column, value, &fits, err));
    if (fits)
        return SLUICE_OK;
    qy_value old = qy_null(); /* a closed schema lets a row keep a property without a column, but not get one */
    if (!graph->schema->open && column < 0)
        PF_TRY(qy_row_property(graph, row, name, &graph->scratch, &old, err));
    if (column >= 0 && !may_spill(graph, table, column))
        return fail_type(graph, table->type, &table->type->properties[column], *value, err);
    if (column < 0 && !graph->schema->open && old.kind == QY_NULL)
        return fail_property(graph, table, name, err);
    PF_TRY(qy_check_property(&(qy_context){.arena = &graph->scratch, .err = err}, *value));
    if (st_spill_needs_growth(graph->schema, table->type, column)) {
        PF_TRY(qy_schema_begin(graph, err));
        PF_TRY(qy_schema_end(graph, st_schema_allow_spill(graph->grown, table->id, column, err)));
    }
    *ret_column = table->extra_column;
    return qy_move_to_utc(&(qy_context){.arena = &graph->scratch, .err = err}, *value, false, value);
}
