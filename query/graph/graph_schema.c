/*
 * Where a write goes: the type for a set of labels, and the column for a value. An open schema grows by what is missing,
 * in a private copy that the commit publishes.
 *
 * A key or a unique constraint belongs to a type, but statements see it as a rule of a label. So in an open schema, a
 * type that has such a rule and only one label "owns" that label: all nodes with the label are its rows.
 */
#include "query/graph/graph_impl.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"

#define COLUMNS_MAX 1000u /* that statements give a type; further properties go to `_extra` */

/* ---- growing ---- */

static sluice_status make_private(qy_graph *graph, sluice_error *err)
{
    if (!graph->grown)
        PF_TRY(st_schema_copy(graph->schema, &graph->grown, err));
    graph->schema = graph->grown;
    return SLUICE_OK;
}

/* Types may have moved. */
static void rebind(qy_graph *graph)
{
    for (size_t i = 0; i < graph->tables.count; i++)
        qy_table_bind(graph->tables.items[i], st_schema_find_table(graph->schema, graph->tables.items[i]->id));
}

sluice_status qy_change_type(qy_graph *graph, const qy_table *table, st_type_def **ret_type, sluice_error *err)
{
    PF_TRY(make_private(graph, err));
    rebind(graph);
    *ret_type = &graph->grown->types[table->type - graph->grown->types];
    return SLUICE_OK;
}

static sluice_status add_column(qy_graph *graph, qy_table *table, const char *name, st_type type, sluice_error *err)
{
    uint32_t index = 0;
    PF_TRY(make_private(graph, err));
    PF_TRY(st_schema_add_property(graph->grown, table->id, name, type, &index, err));
    rebind(graph);
    return SLUICE_OK;
}

/* Gives the table an index of another one, with the columns that it lacks, unless it has no room or a column of an
 * unsuitable type. */
static sluice_status inherit_index(qy_graph *graph, qy_table *table, const qy_table *owner, st_index_def source,
                                   sluice_error *err)
{
    st_index_def def = source;
    st_type_def *type = NULL;
    if (table->type->index_count == ST_SCHEMA_INDEXES_MAX || table->type->property_count + def.count > COLUMNS_MAX)
        return SLUICE_OK;
    for (uint32_t i = 0; i < def.count; i++) {
        const int column = st_type_find_property(table->type, owner->type->properties[source.properties[i]].name);
        if (column >= 0 && !st_index_accepts(def.kind, table->type->properties[column].type))
            return SLUICE_OK;
    }
    PF_TRY(qy_change_type(graph, table, &type, err));
    for (uint32_t i = 0; i < def.count; i++) {
        const st_property property = owner->type->properties[source.properties[i]];
        if (st_type_find_property(table->type, property.name) < 0)
            PF_TRY(
                add_column(graph, table, property.name, def.kind == ST_INDEX_VECTOR ? property.type : ST_STRING, err));
        def.properties[i] = (uint32_t)st_type_find_property(table->type, property.name);
    }
    st_index_take_labels(table->type, &def, owner->type, &source);
    PF_TRY(qy_change_type(graph, table, &type, err));
    return st_type_add_index(type, source.name, &def, err);
}

/* For a table that is new, or has gained a label. */
static sluice_status inherit_indexes(qy_graph *graph, qy_table *table, sluice_error *err)
{
    for (size_t t = 0; t < graph->tables.count; t++) {
        const qy_table *owner = graph->tables.items[t];
        for (uint32_t i = 0; i < owner->type->index_count; i++) {
            const st_index_def *def = &owner->type->indexes[i];
            if (st_index_reaches(owner->type, def, table->type) && !st_type_find_index(table->type, def->name))
                PF_TRY(inherit_index(graph, table, owner, *def, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status add_table(qy_graph *graph, uint64_t id, qy_table **ret_table, sluice_error *err)
{
    rebind(graph);
    PF_TRY(qy_table_add(graph, st_schema_find_table(graph->schema, id), ret_table, err));
    return inherit_indexes(graph, *ret_table, err);
}

/* With a zero byte, in the scratch arena. */
static sluice_status label_text(qy_graph *graph, qy_value label, const char **ret_text, sluice_error *err)
{
    if (!st_label_is_valid(label.text, label.length))
        return pf_fail(err, SLUICE_INVALID_NAME, "a label has 1 to 255 bytes and no control characters");
    *ret_text = pf_arena_copy(&graph->scratch, label.text, label.length);
    return *ret_text ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status hint_closed(sluice_status status, const char *nearest, sluice_error *err)
{
    if (nearest)
        pf_hint(err, "did you mean %s?", nearest);
    else
        pf_hint(err, "add it with `sluice schema apply GRAPH FILE`, or set \"open\": true in the schema");
    return status;
}

/* ---- labels ---- */

static bool owns(const qy_table *table, qy_value label)
{
    const st_type_def *type = table->type;
    return !type->edge && table->labels.length == 1 && qy_order(table->labels.items[0], label) == 0 &&
           (type->unique_count > 0 || (type->key_count > 0 && !qy_has_hidden_key(type)));
}

/* Sets *table to the owner of any of the labels. Fails if that is another than a table that is set already. */
static sluice_status find_owner(qy_graph *graph, qy_value labels, qy_table **table, sluice_error *err)
{
    for (size_t t = 0; t < graph->tables.count && graph->schema->open; t++) {
        qy_table *owner = graph->tables.items[t];
        for (uint32_t i = 0; i < labels.length; i++) {
            if (owner == *table || !owns(owner, labels.items[i]))
                continue;
            if (*table)
                return qy_fail(err, QY_UNSUPPORTED, "ConstrainedLabel",
                               "the label %.*s has a key or a constraint, so a node of type %s cannot get it",
                               (int)labels.items[i].length, labels.items[i].text, (*table)->type->name);
            *table = owner;
        }
    }
    return SLUICE_OK;
}

static bool may_have_all(const qy_table *table, qy_value labels)
{
    for (uint32_t i = 0; i < labels.length; i++)
        if (!qy_table_may_match(table, &(qy_names){&(qy_name){labels.items[i].text, labels.items[i].length, 0, 0}, 1}))
            return false;
    return table->labels_column >= 0;
}

static sluice_status fail_labels(qy_graph *graph, qy_value labels, sluice_error *err)
{
    const char *first = NULL;
    graph->text.length = 0;
    PF_TRY(qy_to_literal(&(qy_context){.arena = &graph->scratch, .err = err}, labels, &graph->text));
    if (labels.length == 1)
        PF_TRY(label_text(graph, labels.items[0], &first, err));
    return hint_closed(qy_fail(err, QY_SEMANTIC_ERROR, "UnknownLabel", "the schema has no type for the labels %.*s",
                               (int)graph->text.length, (const char *)graph->text.data),
                       first && !st_schema_find(graph->schema, first) ? st_schema_nearest(graph->schema, first) : NULL,
                       err);
}

sluice_status qy_allow_labels(qy_graph *graph, qy_table *table, qy_value labels, sluice_error *err)
{
    PF_TRY(find_owner(graph, labels, &table, err));
    if (may_have_all(table, labels))
        return SLUICE_OK;
    if (!graph->schema->open)
        return fail_labels(graph, labels, err);
    if (table->labels_column < 0)
        PF_TRY(add_column(graph, table, ST_PROPERTY_LABELS, ST_LIST_OF(ST_STRING), err));
    PF_TRY(make_private(graph, err));
    for (uint32_t i = 0; i < labels.length; i++) {
        const char *label = NULL;
        PF_TRY(label_text(graph, labels.items[i], &label, err));
        PF_TRY(st_schema_allow_label(graph->grown, table->id, label, err));
    }
    rebind(graph);
    return inherit_indexes(graph, table, err);
}

sluice_status qy_node_table(qy_graph *graph, qy_value labels, qy_table **ret_table, sluice_error *err)
{
    const char **texts;
    uint64_t id = 0;
    *ret_table = NULL;
    PF_TRY(find_owner(graph, labels, ret_table, err));
    for (size_t i = 0; i < graph->tables.count && !*ret_table; i++)
        if (!graph->tables.items[i]->type->edge && qy_order(graph->tables.items[i]->labels, labels) == 0)
            *ret_table = graph->tables.items[i];
    for (size_t i = 0; i < graph->tables.count && !*ret_table && !graph->schema->open; i++)
        if (labels.length > 0 && may_have_all(graph->tables.items[i], labels))
            *ret_table = graph->tables.items[i];
    if (*ret_table)
        return SLUICE_OK;
    if (!graph->schema->open)
        return fail_labels(graph, labels, err);
    PF_TRY(PF_ARENA_NEW(&graph->scratch, texts, labels.length, err));
    for (uint32_t i = 0; i < labels.length; i++)
        PF_TRY(label_text(graph, labels.items[i], &texts[i], err));
    PF_TRY(make_private(graph, err));
    PF_TRY(st_schema_add_node_type(graph->grown, texts, labels.length, &id, err));
    return add_table(graph, id, ret_table, err);
}

sluice_status qy_edge_table(qy_graph *graph, qy_table *from, const qy_name *label, qy_table *to, qy_table **ret_table,
                            sluice_error *err)
{
    const char *text = NULL;
    uint64_t id = 0;
    for (*ret_table = from->edges[0]; *ret_table; *ret_table = (*ret_table)->ends[0].next)
        if ((*ret_table)->ends[1].nodes == to && qy_name_is(label, (*ret_table)->labels.items[0]))
            return SLUICE_OK;
    PF_TRY(label_text(graph, qy_string(label->text, label->length), &text, err));
    if (!graph->schema->open)
        return hint_closed(qy_fail(err, QY_SEMANTIC_ERROR, "UnknownRelationshipType",
                                   "the schema has no relationship %s from %s to %s", text, from->type->name,
                                   to->type->name),
                           st_schema_find(graph->schema, text) ? NULL : st_schema_nearest(graph->schema, text), err);
    PF_TRY(make_private(graph, err));
    PF_TRY(st_schema_add_edge_type(graph->grown, text, from->id, to->id, &id, err));
    return add_table(graph, id, ret_table, err);
}

/* ---- properties ---- */

typedef struct sighting {
    int column;
    const qy_name *name; /* if set, only an entry of this name in `_extra` counts */
    bool seen;
} sighting;

static sluice_status look_for_value(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    sighting *sought = context;
    pf_arena arena = {0}; /* the caller has values in the scratch arena */
    qy_value value;
    sluice_status status = qy_cell(graph, row, sought->column, &arena, &value, err);
    if (status == SLUICE_OK && sought->name)
        sought->seen = value.kind == QY_MAP && qy_map_find(value, qy_string(sought->name->text, sought->name->length));
    else
        sought->seen = value.kind != QY_NULL;
    *stop = sought->seen;
    pf_arena_free(&arena);
    return status;
}

/* Would all indexes on the property, of which there are *ret_count, accept this type? */
static bool suits_indexes(const st_type_def *type, uint32_t property, st_type wanted, uint32_t *ret_count)
{
    *ret_count = 0;
    for (uint32_t i = 0; i < type->index_count; i++) {
        for (uint32_t k = 0; k < type->indexes[i].count; k++) {
            if (type->indexes[i].properties[k] == property && !st_index_accepts(type->indexes[i].kind, wanted))
                return false;
            *ret_count += type->indexes[i].properties[k] == property;
        }
    }
    return true;
}

/* CREATE CONSTRAINT and CREATE INDEX add a missing property as a string. Its first value decides the type, unless a schema
 * file has since said more about the property. */
static sluice_status settle_type(qy_graph *graph, qy_table *table, int column, qy_value value, sluice_error *err)
{
    const st_property *property = &table->type->properties[column];
    sighting sought = {.column = column};
    st_type type = ST_STRING;
    uint32_t indexes = 0;
    if (property->type != ST_STRING || value.kind == QY_STRING || !graph->schema->open ||
        property->id < ST_DERIVED_ID_FIRST || st_property_has_check(property) || property->default_value.present ||
        !st_initial_is_null(property) || !qy_column_type(value, &type) ||
        !suits_indexes(table->type, (uint32_t)column, type, &indexes) ||
        (indexes == 0 && !st_property_has_rule(table->type, (uint32_t)column)))
        return SLUICE_OK;
    PF_TRY(qy_table_each(graph, table, look_for_value, &sought, err));
    if (sought.seen)
        return SLUICE_OK;
    PF_TRY(make_private(graph, err));
    PF_TRY(st_schema_retype_property(graph->grown, table->id, (uint32_t)column, type, err));
    rebind(graph);
    return SLUICE_OK;
}

/* A declared column converts a value as a load does. One that a statement has added keeps values as they are, unless a rule
 * needs them all in the column, or it is the vector of an index. */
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
                (fit != QY_FIT_NONE && (property->id < ST_DERIVED_ID_FIRST || st_vector_length(property->type) > 0)) ||
                (fit == QY_FIT_EQUAL && st_property_has_rule(table->type, (uint32_t)column));
    if (status == SLUICE_OK && *ret_fits && (fit != QY_FIT_EXACT || qy_holds_datetime(*value))) {
        status = qy_from_datum(&cx, property->type, datum, value);
        if (status == SLUICE_OK)
            status = qy_copy(graph, &graph->scratch, *value, value, err);
    }
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status fail_type(const st_type_def *type, const st_property *property, qy_value value, sluice_error *err)
{
    sluice_status status =
        qy_fail(err, QY_TYPE_ERROR, "InvalidPropertyType", "%s.%s has type %s, which cannot hold this %s", type->name,
                property->name, st_type_name(property->type), qy_kind_name((qy_kind)value.kind));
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
    if (!graph->schema->open || !st_name_is_valid(name->text, name->length, table->type->edge) ||
        table->type->property_count >= COLUMNS_MAX)
        return SLUICE_OK;
    const char *text = pf_arena_copy(&graph->scratch, name->text, name->length);
    return text ? add_column(graph, table, text, type, err) : pf_fail_memory(err);
}

sluice_status qy_need_column(qy_graph *graph, qy_table *table, qy_name *name, st_type type, uint32_t *ret_column,
                             sluice_error *err)
{
    if (qy_table_column(table, name) < 0)
        PF_TRY(add_named_column(graph, table, name, type, err));
    if (qy_table_column(table, name) < 0)
        return fail_property(graph, table, name, err);
    *ret_column = (uint32_t)qy_table_column(table, name);
    return SLUICE_OK;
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
    const bool has_room = graph->schema->open || (column >= 0 ? table->extra_column >= 0 : old.kind != QY_NULL);
    if (column >= 0 && (!has_room || st_property_has_rule(table->type, (uint32_t)column)))
        return fail_type(table->type, &table->type->properties[column], *value, err);
    if (!has_room)
        return fail_property(graph, table, name, err);
    PF_TRY(qy_check_property(&(qy_context){.arena = &graph->scratch, .err = err}, *value));
    if (table->extra_column < 0)
        PF_TRY(add_column(graph, table, ST_PROPERTY_EXTRA, ST_JSON, err));
    *ret_column = table->extra_column;
    return qy_move_to_utc(&(qy_context){.arena = &graph->scratch, .err = err}, *value, false, value);
}

/* ---- constraints ---- */

static sluice_status look_for_label(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    sighting *sought = context;
    PF_TRY(qy_row_matches(graph, row, &(qy_names){&(qy_name){sought->name->text, sought->name->length, 0, 0}, 1},
                          &sought->seen, err));
    *stop = sought->seen;
    return SLUICE_OK;
}

/* The type that has only this label, if no other has a node with it. */
static sluice_status constrained_table(qy_graph *graph, qy_name *label, qy_table **ret_table, sluice_error *err)
{
    const qy_value text = qy_string(label->text, label->length);
    qy_value labels;
    PF_TRY(qy_list(&(qy_context){.err = err}, &text, 1, &labels));
    PF_TRY(qy_node_table(graph, labels, ret_table, err));
    for (size_t i = 0; i < graph->tables.count; i++) {
        qy_table *table = graph->tables.items[i];
        sighting sought = {.name = label};
        if (table->type->edge || table == *ret_table || !qy_table_may_match(table, &(qy_names){label, 1}))
            continue;
        if (graph->schema->open)
            PF_TRY(qy_table_each(graph, table, look_for_label, &sought, err));
        if (sought.seen || !graph->schema->open)
            return qy_fail(err, QY_UNSUPPORTED, "ConstrainedLabel",
                           "a constraint covers one type, but nodes of type %s have the label %.*s too",
                           table->type->name, (int)label->length, label->text);
    }
    return SLUICE_OK;
}

static sluice_status constrained_column(qy_graph *graph, qy_table *table, qy_name *name, uint32_t *ret_column,
                                        sluice_error *err)
{
    sighting sought = {.column = table->extra_column, .name = name};
    if (table->extra_column >= 0)
        PF_TRY(qy_table_each(graph, table, look_for_value, &sought, err));
    if (sought.seen)
        return qy_fail(err, QY_UNSUPPORTED, "MixedPropertyTypes",
                       "a constraint needs one column, but some values of %s.%.*s do not fit it", table->type->name,
                       (int)name->length, name->text);
    return qy_need_column(graph, table, name, ST_STRING, ret_column, err);
}

static bool same_columns(const uint32_t *a, uint32_t a_count, const uint32_t *b, uint32_t b_count)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < a_count; i++)
        for (uint32_t k = 0; k < b_count; k++)
            found += a[i] == b[k];
    return found == a_count && a_count == b_count;
}

sluice_status qy_graph_add_constraint(qy_graph *graph, qy_name *label, const qy_names *properties, bool lenient,
                                      sluice_error *err)
{
    uint32_t columns[ST_KEY_MEMBERS_MAX], count = 0;
    qy_table *table = NULL;
    PF_TRY(qy_check_writable(graph, err));
    if (properties->count > ST_KEY_MEMBERS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a constraint has at most %d properties", ST_KEY_MEMBERS_MAX);
    PF_TRY(constrained_table(graph, label, &table, err));
    for (size_t i = 0; i < properties->count; i++) {
        uint32_t first = 0;
        PF_TRY(constrained_column(graph, table, &properties->items[i], &columns[count], err));
        while (columns[first] != columns[count])
            first++;
        count += first == count;
    }
    const st_type_def *type = table->type;
    bool exists = same_columns(columns, count, type->key, type->key_count);
    for (uint32_t i = 0; i < type->unique_count; i++)
        exists = exists || same_columns(columns, count, type->uniques[i].properties, type->uniques[i].count);
    if (exists && lenient)
        return SLUICE_OK;
    if (exists) {
        pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the constraint exists", "%s has this constraint", type->name);
        pf_hint(err, "write CREATE CONSTRAINT IF NOT EXISTS");
        return SLUICE_ALREADY_EXISTS;
    }
    PF_TRY(qy_note_scan(graph, table, err)); /* the commit checks all rows */
    PF_TRY(make_private(graph, err));
    PF_TRY(st_schema_add_unique(graph->grown, table->id, columns, count, err));
    rebind(graph);
    graph->changes.constraints_added++;
    return SLUICE_OK;
}

static bool skip_text(const char **at, const char *end, const char *text)
{
    const size_t length = strlen(text);
    const bool found = length <= (size_t)(end - *at) && memcmp(*at, text, length) == 0;
    *at += found ? length : 0;
    return found;
}

/* The inverse of the name in describe_constraint. */
static bool is_named(const st_type_def *type, const uint32_t *columns, uint32_t count, const qy_name *name)
{
    const char *at = name->text, *end = at + name->length;
    bool same = count > 0 && skip_text(&at, end, type->name);
    for (uint32_t i = 0; i < count && same; i++)
        same = skip_text(&at, end, "_") && skip_text(&at, end, type->properties[columns[i]].name);
    return same && at == end;
}

typedef struct named_constraints {
    uint32_t count; /* A_b.c and A.b_c have one name */
    const qy_table *table;
    const st_unique *unique; /* NULL: the key */
} named_constraints;

static named_constraints find_constraints(const qy_graph *graph, const qy_name *name)
{
    named_constraints found = {0};
    for (size_t t = 0; t < graph->tables.count; t++) {
        const qy_table *table = graph->tables.items[t];
        const st_type_def *type = table->type;
        if (!type->edge && !qy_has_hidden_key(type) && is_named(type, type->key, type->key_count, name))
            found = (named_constraints){found.count + 1, table, NULL};
        for (uint32_t i = 0; i < type->unique_count; i++)
            if (is_named(type, type->uniques[i].properties, type->uniques[i].count, name))
                found = (named_constraints){found.count + 1, table, &type->uniques[i]};
    }
    return found;
}

bool qy_knows_constraint(const qy_graph *graph, const qy_name *name)
{
    return graph->changes.constraints_removed > 0 || find_constraints(graph, name).count > 0;
}

sluice_status qy_graph_drop_constraint(qy_graph *graph, const qy_name *name, bool lenient, sluice_error *err)
{
    const named_constraints found = find_constraints(graph, name);
    PF_TRY(qy_check_writable(graph, err));
    if (found.count == 0 && lenient)
        return SLUICE_OK;
    if (found.count == 0) {
        sluice_status status = qy_fail(err, QY_ENTITY_NOT_FOUND, "ConstraintNotFound", "there is no constraint `%.*s`",
                                       (int)name->length, name->text);
        pf_hint(err, "a constraint is named after its type and properties; SHOW CONSTRAINTS lists the names");
        return status;
    }
    if (found.count > 1 || !found.unique) {
        sluice_status status =
            qy_fail(err, QY_UNSUPPORTED, "ConstraintNotDroppable", "`%.*s` names %s", (int)name->length, name->text,
                    found.count > 1 ? "several constraints" : "a key");
        pf_hint(err, "change the schema with `sluice schema apply GRAPH FILE`");
        return status;
    }
    const uint32_t index = (uint32_t)(found.unique - found.table->type->uniques);
    PF_TRY(make_private(graph, err));
    st_schema_drop_unique(graph->grown, found.table->id, index);
    rebind(graph);
    graph->changes.constraints_removed++;
    return SLUICE_OK;
}

static sluice_status describe_constraint(qy_context *cx, const qy_table *table, bool key, const uint32_t *columns,
                                         uint32_t count, qy_value *ret_row)
{
    static const char *const kinds[2][2] = {{"UNIQUENESS", "NODE_KEY"},
                                            {"RELATIONSHIP_UNIQUENESS", "RELATIONSHIP_KEY"}};
    const char *name = table->type->name;
    qy_value *row, *properties;
    PF_TRY(PF_ARENA_NEW(cx->arena, row, 5, cx->err));
    PF_TRY(PF_ARENA_NEW(cx->arena, properties, count, cx->err));
    for (uint32_t i = 0; i < count; i++) {
        properties[i] = qy_cstring(table->type->properties[columns[i]].name);
        if (!(name = pf_arena_format(cx->arena, "%s_%s", name, properties[i].text)))
            return pf_fail_memory(cx->err);
    }
    row[0] = qy_cstring(name);
    row[1] = qy_cstring(kinds[table->type->edge][key]);
    row[2] = qy_cstring(table->type->edge ? "RELATIONSHIP" : "NODE");
    row[3] = table->labels;
    PF_TRY(qy_list(cx, properties, count, &row[4]));
    return qy_list(cx, row, 5, ret_row);
}

sluice_status qy_graph_constraints(qy_graph *graph, pf_arena *arena, qy_value *ret_rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .err = err};
    qy_value *rows;
    size_t count = 0;
    for (size_t i = 0; i < graph->tables.count; i++)
        count += graph->tables.items[i]->type->unique_count + 1;
    PF_TRY(PF_ARENA_NEW(arena, rows, count, err));
    count = 0;
    for (size_t i = 0; i < graph->tables.count; i++) {
        const qy_table *table = graph->tables.items[i];
        const st_type_def *type = table->type;
        if (!type->edge && type->key_count > 0 && !qy_has_hidden_key(type))
            PF_TRY(describe_constraint(&cx, table, true, type->key, type->key_count, &rows[count++]));
        for (const st_unique *unique = type->uniques; type->uniques && unique < type->uniques + type->unique_count;
             unique++)
            PF_TRY(describe_constraint(&cx, table, false, unique->properties, unique->count, &rows[count++]));
    }
    return qy_list(&cx, rows, count, ret_rows);
}
