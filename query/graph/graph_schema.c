/*
 * Binds the elements that a statement writes to rows, by the rules of store/element. An open schema grows by what is missing,
 * in a private copy that the commit publishes. This file keeps the statement's tables in step with that copy, and words the refusals.
 */
#include "query/graph/graph_impl.h"
#include "query/graph/graph_undo.h"
#include "store/arrow/list.h"
#include "store/element/fit.h"
#include "store/element/route.h"
#include "store/schema/copy.h"
#include "store/schema/extra.h"
#include "store/schema/fixed_vector.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"
#include "store/schema/open_hint.h"
#include "store/schema/placement.h"
#include <stdio.h>

#define POLICY (&st_policies[ST_STATEMENT])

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

static sluice_status end_routing(qy_graph *graph, bool edge, sluice_status status, sluice_error *err)
{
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
        pf_hint(err, "did you mean %s? If not, " ST_OPEN_HINT, nearest);
    else
        pf_hint(err, ST_OPEN_HINT "; a new graph is opened by `import --open` or `tenant create --open`");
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
    PF_TRY(label_texts(graph, labels.items, labels.length, &texts, err));
    const st_scope set = {.count = labels.length, .labels = texts};
    if (st_type_takes_labels(graph->schema, table->type, &set))
        return SLUICE_OK;
    if (!graph->schema->open)
        return fail_labels(graph, labels, texts, err);
    PF_TRY(qy_schema_begin(graph, err));
    return qy_schema_end(graph, st_route_labels(POLICY, graph->grown, table->id, &set, err));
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
    const st_scope set = {.count = labels.length, .labels = texts};
    PF_TRY(end_routing(graph, false, st_route_node(POLICY, graph->grown, &set, &id, err), err));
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
    PF_TRY(end_routing(graph, true, st_route_edge(POLICY, graph->grown, *text, from->id, to->id, &id, err), err));
    return qy_table_for(graph, id, ret_table, err);
}

const char *qy_growth_warning(qy_graph *graph)
{
    const bool multiplied =
        graph->grown && st_schema_is_multiplied(graph->grown) && !st_schema_is_multiplied(qy_graph_view(graph)->schema);
    return multiplied ? ST_MULTIPLIED_WARNING : graph->index_warning;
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

static sluice_status grow_for(qy_graph *graph, const qy_table *table, const st_offer *offer, st_fit fit,
                              sluice_error *err)
{
    if (!st_fit_needs_growth(graph->schema, table->type, offer, fit))
        return SLUICE_OK;
    PF_TRY(qy_schema_begin(graph, err));
    return qy_schema_end(graph, st_fit_grow(qy_graph_view(graph), graph->grown, table->id, offer, fit, err));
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
    return grow_for(graph, table, &(st_offer){.property = column}, (st_fit){ST_FIT_RETYPE, type}, err);
}

/* Sets *ret_held to the value as the column would return it, unless the column cannot hold it. */
static sluice_status match_column(qy_graph *graph, st_type type, qy_value value, st_type_match *ret_match,
                                  qy_value *ret_held, sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .graph = graph, .err = err};
    st_datum_room room = {0};
    st_datum datum = {0};
    qy_fit fit = QY_FIT_NONE;
    sluice_status status = qy_to_datum(&cx, type, value, &room, &datum, &fit);
    *ret_match = fit == QY_FIT_EXACT ? ST_MATCH_EXACT : fit == QY_FIT_NONE ? ST_MATCH_NONE : ST_MATCH_CONVERTED;
    *ret_held = value;
    if (status == SLUICE_OK && fit != QY_FIT_NONE && (fit != QY_FIT_EXACT || qy_holds_datetime(value))) {
        status = qy_from_datum(&cx, type, datum, ret_held);
        if (status == SLUICE_OK)
            status = qy_copy(graph, &graph->scratch, *ret_held, ret_held, err);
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

static bool holds_point(qy_value value)
{
    for (size_t i = 0; value.kind == QY_LIST && i < value.length; i++)
        if (value.items[i].kind == QY_POINT)
            return true;
    return value.kind == QY_POINT;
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
    else if (graph->schema->open && !st_property_is_inferred(property))
        pf_hint(err, "a schema or an import has declared this type, which holds in an open graph too; convert the "
                     "value, or set a new property");
    if (property->type == ST_TIMESTAMP && qy_has_kind(value, QY_DATETIMES))
        pf_hint(err, "a timestamp has 64 bits of microseconds; datetime.truncate('microsecond', x) drops nanoseconds");
    if (holds_point(value))
        pf_hint(
            err,
            "only an undeclared property in an open graph holds points, so set a new property; a string property can "
            "hold toString(p), which point() reads back");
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

sluice_status qy_want_column(qy_graph *graph, qy_table *table, qy_name *name, st_type type, sluice_error *err)
{
    const st_offer offer = {name->text, name->length, -1, .has_type = true, .type = type};
    if (qy_table_column(table, name) >= 0)
        return SLUICE_OK;
    const st_fit fit = st_fit_decide(POLICY, graph->schema, table->type, &offer);
    if (fit.kind == ST_FIT_NO_PROPERTY)
        return fail_property(graph, table, name, err);
    return fit.kind == ST_FIT_NEW_COLUMN ? grow_for(graph, table, &offer, fit, err) : SLUICE_OK;
}

typedef struct fitting {
    st_offer offer;
    st_fit fit;
    qy_value held; /* the value as the column would return it */
} fitting;

static sluice_status decide_fit(qy_graph *graph, qy_table *table, qy_name *name, qy_value value, bool is_settled,
                                fitting *ret, sluice_error *err)
{
    st_offer *offer = &ret->offer;
    *offer = (st_offer){name->text, name->length, .property = qy_table_column(table, name)};
    if (offer->property >= 0) {
        const st_property *property = &table->type->properties[offer->property];
        offer->is_settled = is_settled || table->settled == property->id;
        PF_TRY(match_column(graph, property->type, value, &offer->match, &ret->held, err));
    }
    offer->has_type = offer->match != ST_MATCH_EXACT && qy_column_type(value, &offer->type);
    ret->fit = st_fit_decide(POLICY, graph->schema, table->type, offer);
    return SLUICE_OK;
}

/* Adds or retypes the column if the value calls for that, so the fit is neither of these. */
static sluice_status fit_value(qy_graph *graph, qy_table *table, qy_name *name, qy_value value, fitting *ret,
                               sluice_error *err)
{
    PF_TRY(decide_fit(graph, table, name, value, false, ret, err));
    if (ret->fit.kind == ST_FIT_NEW_COLUMN)
        PF_TRY(grow_for(graph, table, &ret->offer, ret->fit, err));
    else if (ret->fit.kind == ST_FIT_RETYPE)
        PF_TRY(qy_retype_if_empty(graph, table, ret->offer.property, ret->fit.type, err));
    else
        return SLUICE_OK;
    return decide_fit(graph, table, name, value, true, ret, err);
}

/* Refuses a value that its declared column cannot hold. Releases up to 0.6.0 spilled such values, so it accepts one that
 * the row has already, and any in a run that repeats a commit. */
static sluice_status check_misfit(qy_graph *graph, qy_ref row, qy_name *name, int column, qy_value value,
                                  sluice_error *err)
{
    const st_type_def *type = qy_table_of(graph, row)->type;
    if (st_property_may_spill(graph->schema, type, (uint32_t)column)) {
        qy_value old = qy_null();
        if (graph->repeats_commit)
            return SLUICE_OK;
        PF_TRY(qy_row_property(graph, row, name, &graph->scratch, &old, err));
        if (old.kind == value.kind && qy_order(old, value) == 0)
            return SLUICE_OK;
    }
    return fail_type(graph, type, &type->properties[column], value, err);
}

sluice_status qy_place_value(qy_graph *graph, qy_ref row, qy_name *name, qy_value *value, int *ret_column,
                             sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .err = err};
    qy_table *table = qy_table_of(graph, row);
    const int column = qy_table_column(table, name);
    fitting found = {0};
    if (column < 0 || table->type->properties[column].type != ST_JSON)
        PF_TRY(qy_check_property(&cx, *value));
    PF_TRY(fit_value(graph, table, name, *value, &found, err));
    if (found.fit.kind == ST_FIT_COLUMN) {
        *ret_column = found.offer.property;
        *value = found.held;
        return SLUICE_OK;
    }
    if (found.fit.kind == ST_FIT_WRONG_TYPE)
        PF_TRY(check_misfit(graph, row, name, found.offer.property, *value, err));
    if (found.fit.kind == ST_FIT_NO_PROPERTY) { /* a row may keep a property without a column, but not get one */
        qy_value old = qy_null();
        PF_TRY(qy_row_property(graph, row, name, &graph->scratch, &old, err));
        if (old.kind == QY_NULL)
            return fail_property(graph, table, name, err);
    }
    PF_TRY(qy_check_property(&cx, *value));
    found.offer.has_point = holds_point(*value);
    PF_TRY(grow_for(graph, table, &found.offer, (st_fit){.kind = ST_FIT_EXTRA}, err));
    *ret_column = table->extra_column;
    return qy_move_to_utc(&cx, *value, false, value);
}
