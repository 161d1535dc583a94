/*
 * sluice.search, and Neo4j's procedures for full-text and vector indexes on top of the same search.
 *
 * A search ranks stored rows only. It records a read of the whole table, and is refused if pending writes could change
 * its answer, so the graph's invariants hold.
 *
 * sluice.search reads one type. Neo4j's procedures read the rows that have a label of the index, in all types, whether
 * or not those declare it.
 */
#include "query/run/procedure_search.h"
#include "query/error.h"
#include "query/graph/graph_impl.h"
#include "store/read/filter.h"
#include "store/search/search.h"

#define BAD_ARGUMENT(err, ...) qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", __VA_ARGS__)

typedef struct found_row {
    st_hit hit; /* first, for st_compare_hits */
    const qy_table *table;
} found_row;

typedef struct target { /* a table that an index reaches */
    qy_table *table;
    st_index_def def;
    bool searched;
} target;

typedef struct call_state {
    qy_context cx;
    st_search_request request;
    st_row_set *places;
    pf_buffer json;
    qy_value parameters; /* the option `params` */
    PF_ARRAY(target) targets;
    PF_ARRAY(found_row) found;
} call_state;

/* ---- searching ---- */

/* Without a filter, only text, lists and vectors can have a part in the answer. */
static bool changes_answer(const qy_table *table, const qy_pending *row, bool filtered)
{
    if (row->deleted || row->ref.id & QY_NEW_ROW)
        return true;
    for (uint32_t i = 0; i < row->width; i++) {
        const st_type type = table->type->properties[i].type;
        if (row->cells[i].kind != QY_KINDS && (filtered || type == ST_STRING || st_type_has_items(type)))
            return true;
    }
    return false;
}

static sluice_status begin_table(call_state *call, qy_table *table)
{
    sluice_error *err = call->cx.err;
    bool pending = false;
    PF_TRY(qy_spend(call->cx.graph, table->pending.count, err));
    for (size_t i = 0; i < table->pending.count && !pending; i++)
        pending = changes_answer(table, table->pending.items[i], call->request.where != NULL);
    if (pending) {
        sluice_status status = qy_fail(err, QY_UNSUPPORTED, "UncommittedWrites",
                                       "a search cannot see the uncommitted changes to %s", table->type->name);
        pf_hint(err, "search before writing, or commit first");
        return status;
    }
    return table->stored ? qy_note_scan(call->cx.graph, table, err) : SLUICE_OK;
}

static sluice_status warn_of_skipped(call_state *call, const qy_table *table, const char *property)
{
    const qy_caller *caller = &call->cx.graph->caller;
    if (!*caller->warning)
        *caller->warning = pf_arena_format(
            caller->arena, "the search skipped values of %s.%s that have another type or number of dimensions",
            table->type->name, property);
    return *caller->warning ? SLUICE_OK : pf_fail_memory(call->cx.err);
}

static sluice_status search_table(call_state *call, qy_table *table)
{
    sluice_error *err = call->cx.err;
    st_search_request request = call->request;
    const char *skipped = NULL;
    st_hits hits = {0};
    request.skipped = *call->cx.graph->caller.warning ? NULL : &skipped;
    sluice_status status = st_search(call->cx.graph->snapshot, table->stored, &request, &hits, err);
    if (status == SLUICE_OK && skipped)
        status = warn_of_skipped(call, table, skipped);
    if (status == SLUICE_OK && hits.count > 0)
        status = qy_table_open(call->cx.graph, table, err);
    for (size_t i = 0; i < hits.count && status == SLUICE_OK; i++)
        status = PF_ARRAY_PUSH(&call->found, err, (found_row){hits.items[i], table});
    free(hits.items);
    return status;
}

/* Rows of the element and its score. With three outputs, the element is the first or the second. */
static sluice_status make_rows(call_state *call, size_t outputs, qy_value *ret_rows)
{
    const size_t count = call->found.count < call->request.limit ? call->found.count : call->request.limit;
    qy_value *rows, *cells;
    PF_TRY(PF_ARENA_NEW(call->cx.arena, rows, count, call->cx.err));
    PF_TRY(PF_ARENA_NEW(call->cx.arena, cells, count * outputs, call->cx.err));
    for (size_t i = 0; i < count; i++, cells += outputs) {
        const found_row *found = &call->found.items[i];
        const qy_ref row = qy_row(found->table, (uint64_t)found->hit.fragment << 32 | found->hit.position);
        cells[0] = cells[1] = qy_null();
        if (found->table->type->edge)
            cells[outputs - 2] = qy_relationship(row);
        else
            cells[0] = qy_node(row);
        cells[outputs - 1] = qy_float(found->hit.score);
        PF_TRY(qy_list(&call->cx, cells, outputs, &rows[i]));
    }
    return qy_list(&call->cx, rows, count, ret_rows);
}

/* ---- arguments ---- */

static sluice_status take_string(call_state *call, const char *name, qy_value value, const char **ret_text)
{
    if (value.kind != QY_STRING)
        return BAD_ARGUMENT(call->cx.err, "%s must be a String, not %s", name, qy_kind_name(value.kind));
    PF_TRY(qy_visit(call->cx.graph, value, call->cx.err));
    if (memchr(value.text, '\0', value.length))
        return BAD_ARGUMENT(call->cx.err, "%s contains U+0000", name);
    *ret_text = pf_arena_copy(call->cx.arena, value.text, value.length);
    return *ret_text ? SLUICE_OK : pf_fail_memory(call->cx.err);
}

static sluice_status take_json(call_state *call, const char *name, qy_value value, qy_kind kind, const char **ret_text)
{
    if (value.kind != kind)
        return BAD_ARGUMENT(call->cx.err, "%s must be a %s, not %s", name, qy_kind_name(kind),
                            qy_kind_name(value.kind));
    call->json.length = 0;
    PF_TRY(qy_move_to_utc(&call->cx, value, true, &value)); /* the text of a timestamp has no zone name */
    PF_TRY(qy_to_json(&call->cx, value, QY_JSON_PLAIN, &call->json));
    *ret_text = pf_arena_copy(call->cx.arena, call->json.data, call->json.length);
    return *ret_text ? SLUICE_OK : pf_fail_memory(call->cx.err);
}

/* A name, or a list of names. */
static sluice_status take_names(call_state *call, const char *name, qy_value value, const char **ret_text)
{
    if (value.kind != QY_LIST)
        return take_string(call, name, value, ret_text);
    call->json.length = 0;
    for (uint32_t i = 0; i < value.length; i++) {
        PF_TRY(take_string(call, name, value.items[i], ret_text));
        PF_TRY(pf_buffer_append_format(&call->json, call->cx.err, "%s%s", i ? "," : "", *ret_text));
    }
    return take_string(call, name,
                       value.length ? qy_string((char *)call->json.data, call->json.length) : qy_cstring(""), ret_text);
}

/* The filter's parameters: the option `params`, and those of the statement that the filter mentions. */
static sluice_status take_parameters(call_state *call)
{
    const qy_value own = call->parameters, all = call->cx.graph->caller.parameters;
    const uint32_t own_count = own.kind == QY_MAP ? own.length : 0, all_count = all.kind == QY_MAP ? all.length : 0;
    qy_entry *entries;
    qy_value map;
    size_t count = 0;
    PF_TRY(PF_ARENA_NEW(call->cx.arena, entries, (size_t)own_count + all_count, call->cx.err));
    for (uint32_t i = 0; i < own_count; i++)
        entries[count++] = own.entries[i];
    for (uint32_t i = 0; i < all_count; i++) {
        const qy_value name = all.entries[i].key;
        PF_TRY(qy_spend(call->cx.graph, 1 + strlen(call->request.where) / QY_STEP_BYTES, call->cx.err));
        if (st_filter_mentions(call->request.where, name.text, name.length) && !(own_count && qy_map_find(own, name)))
            entries[count++] = all.entries[i];
    }
    PF_TRY(qy_map(&call->cx, entries, count, &map));
    return take_json(call, "params", map, QY_MAP, &call->request.parameters);
}

static sluice_status take_limit(call_state *call, qy_value value)
{
    if (value.kind != QY_INTEGER || value.integer < 0)
        return BAD_ARGUMENT(call->cx.err, "the number of rows to find must be an Integer of at least 0");
    call->request.limit = (uint64_t)value.integer;
    return SLUICE_OK;
}

/* A list of keys, or of nodes or relationships, of which those of other types are skipped. */
static sluice_status take_keys(call_state *call, const qy_table *table, qy_value keys)
{
    const qy_kinds elements = QY_IS(QY_NODE) | QY_IS(QY_RELATIONSHIP);
    if (keys.kind != QY_LIST || (keys.length > 0 && !qy_has_kind(keys.items[0], elements)))
        return take_json(call, "keys", keys, QY_LIST, &call->request.keys);
    PF_TRY(qy_visit(call->cx.graph, keys, call->cx.err));
    PF_TRY(st_row_set_new(&call->places, call->cx.err));
    call->request.places = call->places;
    for (const qy_value *item = keys.items; item < keys.items + keys.length; item++) {
        if (!qy_has_kind(*item, elements))
            return BAD_ARGUMENT(call->cx.err, "keys mixes nodes or relationships with other values");
        if (item->table == table->index && !(item->id & QY_NEW_ROW))
            PF_TRY(st_row_set_add(call->places, item->id, call->cx.err));
    }
    return SLUICE_OK;
}

static sluice_status take_option(call_state *call, const qy_table *table, const char *name, qy_value value)
{
    st_search_request *request = &call->request;
    const struct {
        const char *name;
        qy_kind kind;
        const char **text;
        bool *flag;
    } options[] = {{"text", QY_STRING, .text = &request->text},         {"vector", QY_LIST, .text = &request->vector},
                   {"where", QY_STRING, .text = &request->where},       {"metric", QY_STRING, .text = &request->metric},
                   {"language", QY_STRING, .text = &request->language}, {"exact", QY_BOOLEAN, .flag = &request->exact},
                   {"literal", QY_BOOLEAN, .flag = &request->literal}};
    if (strcmp(name, "keys") == 0)
        return take_keys(call, table, value);
    if (strcmp(name, "limit") == 0)
        return value.kind == QY_NULL ? SLUICE_OK : take_limit(call, value);
    if (strcmp(name, "using") == 0 || strcmp(name, "on") == 0)
        return value.kind == QY_NULL ? SLUICE_OK
                                     : take_names(call, name, value, name[0] == 'o' ? &request->on : &request->using);
    if (strcmp(name, "params") == 0) {
        call->parameters = value;
        return value.kind == QY_NULL || value.kind == QY_MAP
                   ? SLUICE_OK
                   : BAD_ARGUMENT(call->cx.err, "params must be a Map, not %s", qy_kind_name(value.kind));
    }
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        if (strcmp(options[i].name, name) != 0)
            continue;
        if (value.kind == QY_NULL)
            return SLUICE_OK;
        if (options[i].flag) {
            *options[i].flag = qy_is_true(value);
            return value.kind == QY_BOOLEAN ? SLUICE_OK : BAD_ARGUMENT(call->cx.err, "%s must be true or false", name);
        }
        return options[i].kind == QY_STRING ? take_string(call, name, value, options[i].text)
                                            : take_json(call, name, value, options[i].kind, options[i].text);
    }
    sluice_status status = BAD_ARGUMENT(call->cx.err, "sluice.search has no option \"%s\"", name);
    pf_hint(call->cx.err, "the options are text, vector, where, params, keys, limit, using, on, language, metric, "
                          "literal and exact");
    return status;
}

/* ---- the procedures ---- */

static sluice_status search_type(call_state *call, const qy_value *arguments)
{
    qy_graph *graph = call->cx.graph;
    const st_type_def *type = NULL;
    const char *name = NULL;
    PF_TRY(take_string(call, "the type", arguments[0], &name));
    PF_TRY(st_snapshot_type(graph->snapshot, name, &type, call->cx.err));
    qy_table *table = graph->tables.items[type - st_snapshot_view(graph->snapshot)->schema->types];
    call->request.limit = ST_SEARCH_LIMIT;
    for (uint32_t i = 0; arguments[1].kind == QY_MAP && i < arguments[1].length; i++) {
        PF_TRY(take_string(call, "an option's name", arguments[1].entries[i].key, &name));
        PF_TRY(take_option(call, table, name, arguments[1].entries[i].value));
    }
    if (call->request.where)
        PF_TRY(take_parameters(call));
    PF_TRY(begin_table(call, table));
    return search_table(call, table);
}

static const st_index_def *index_of(const qy_table *table, const char *name, st_index_kind kind)
{
    const st_index_def *def = st_type_find_index(table->stored, name);
    return def && def->kind == kind ? def : NULL;
}

/* Adds a table that does not declare the index, with those of the index's properties that it can be searched by. */
static sluice_status add_undeclared(call_state *call, qy_table *table, const st_type_def *owner,
                                    const st_index_def *source)
{
    uint32_t columns[ST_INDEX_PROPERTIES_MAX], count = 0;
    target added = {.table = table};
    for (uint32_t i = 0; i < source->count; i++) {
        const st_property *wanted = &owner->properties[source->properties[i]];
        const int column = st_type_find_property(table->stored, wanted->name);
        if (column < 0)
            continue;
        const st_type type = table->stored->properties[column].type;
        if (st_search_accepts(source->kind, type) && (st_vector_length(type) == 0 || type == wanted->type))
            columns[count++] = (uint32_t)column;
        else
            PF_TRY(warn_of_skipped(call, table, wanted->name));
    }
    if (count == 0)
        return SLUICE_OK;
    PF_TRY(
        st_index_define_search(table->stored, source->kind, columns, count, source->option, &added.def, call->cx.err));
    st_index_take_labels(table->stored, &added.def, owner, source);
    return PF_ARRAY_PUSH(&call->targets, call->cx.err, added);
}

static sluice_status add_target(call_state *call, qy_table *table, const char *name, st_index_kind kind)
{
    const qy_table *owner = table;
    const st_index_def *def = index_of(table, name, kind);
    for (size_t i = 0; !def && i < call->cx.graph->tables.count; i++) {
        owner = call->cx.graph->tables.items[i];
        def = index_of(owner, name, kind);
        def = def && st_index_reaches(owner->stored, def, table->type) ? def : NULL;
    }
    if (!def)
        return SLUICE_OK;
    PF_TRY(begin_table(call, table));
    if (!table->stored || !st_index_reaches(owner->stored, def, table->stored))
        return SLUICE_OK;
    return owner == table ? PF_ARRAY_PUSH(&call->targets, call->cx.err, (target){table, *def, false})
                          : add_undeclared(call, table, owner->stored, def);
}

/* Searches `first`, and the later targets with its language or metric. Texts share their statistics. Vectors get Neo4j's
 * scores, which lie between 0 and 1. */
static sluice_status search_targets(call_state *call, target *first)
{
    const target *end = call->targets.items + call->targets.count;
    const char *option = first->def.option;
    const bool shares = first->def.kind == ST_INDEX_TEXT && first + 1 < end;
    size_t row = call->found.count;
    st_text_totals totals = {0};
    sluice_status status = SLUICE_OK;
    for (const target *each = first; shares && each < end; each++) {
        call->request.def = &each->def;
        if (each->def.option == option)
            PF_TRY(
                st_search_count(call->cx.graph->snapshot, each->table->stored, &call->request, &totals, call->cx.err));
    }
    call->request.totals = shares ? &totals : NULL;
    for (target *each = first; each < end && status == SLUICE_OK; each++) {
        if (each->def.option != option)
            continue;
        each->searched = true;
        call->request.def = &each->def;
        status = search_table(call, each->table);
    }
    call->request.totals = NULL;
    for (; first->def.kind == ST_INDEX_VECTOR && row < call->found.count; row++) {
        double *score = &call->found.items[row].hit.score;
        *score = strcmp(option, "l2") == 0 ? 1 / (1 + *score * *score) : (1 + *score) / 2;
    }
    return status;
}

static sluice_status search_index(call_state *call, qy_value index, st_index_kind kind, bool edges)
{
    const char *name = NULL;
    bool exists = false;
    PF_TRY(take_string(call, "the index name", index, &name));
    for (size_t i = 0; i < call->cx.graph->tables.count; i++) {
        qy_table *table = call->cx.graph->tables.items[i];
        if (table->type->edge != edges)
            continue;
        exists |= index_of(table, name, kind) != NULL;
        PF_TRY(add_target(call, table, name, kind));
    }
    for (size_t i = 0; i < call->targets.count; i++)
        if (!call->targets.items[i].searched)
            PF_TRY(search_targets(call, &call->targets.items[i]));
    PF_ARRAY_SORT(&call->found, st_compare_hits);
    return exists ? SLUICE_OK
                  : BAD_ARGUMENT(call->cx.err, "no %s type has a %s index \"%s\"", edges ? "edge" : "node",
                                 st_index_kind_name(kind), name);
}

static const qy_procedure_field type_inputs[] = {{"type", "STRING"}, {"options", "MAP"}};
static const qy_procedure_field text_inputs[] = {{"indexName", "STRING"}, {"queryString", "STRING"}};
static const qy_procedure_field vector_inputs[] = {
    {"indexName", "STRING"}, {"numberOfNearestNeighbours", "INTEGER"}, {"query", "LIST"}};
static const qy_procedure_field node_outputs[] = {{"node", "NODE"}, {"score", "FLOAT"}};
static const qy_procedure_field outputs[] = {{"node", "NODE"}, {"relationship", "RELATIONSHIP"}, {"score", "FLOAT"}};

static sluice_status search(const qy_procedure *self, call_state *call, const qy_value *arguments)
{
    const bool edges = self->outputs != node_outputs;
    if (self->inputs == type_inputs)
        return search_type(call, arguments);
    if (self->inputs == text_inputs) {
        call->request.limit = UINT64_MAX;
        PF_TRY(take_string(call, "the search text", arguments[1], &call->request.text));
        return search_index(call, arguments[0], ST_INDEX_TEXT, edges);
    }
    PF_TRY(take_limit(call, arguments[1]));
    PF_TRY(take_json(call, "the query vector", arguments[2], QY_LIST, &call->request.vector));
    return search_index(call, arguments[0], ST_INDEX_VECTOR, edges);
}

static sluice_status call_search(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                 qy_value *rows, sluice_error *err)
{
    call_state call = {.cx = {.arena = arena, .graph = graph, .err = err}, .request.watch = graph->watch};
    sluice_status status = search(self, &call, arguments);
    if (status == SLUICE_OK)
        status = make_rows(&call, self->output_count, rows);
    qy_context_free(&call.cx);
    st_row_set_free(call.places);
    pf_buffer_free(&call.json);
    free(call.targets.items);
    free(call.found.items);
    return status;
}

static const qy_procedure procedures[] = {
    {"sluice.search", type_inputs, outputs, 2, 3, .call = call_search,
     .description = "Ranks the nodes or relationships of a type by text, a vector or both, with the options of the "
                    "command `search` except `columns`.",
     .example = "CALL sluice.search('Film', {text: 'houses', limit: 3}) YIELD node, score RETURN node.title, score"},
    {"db.index.fulltext.queryNodes", text_inputs, node_outputs, 2, 2, .call = call_search,
     .description = "Returns all nodes that match the words in a text index, with the best BM25 score first.",
     .example = "CALL db.index.fulltext.queryNodes('plots', 'houses') YIELD node, score RETURN node.title, score"},
    {"db.index.fulltext.queryRelationships", text_inputs, outputs + 1, 2, 2, .call = call_search,
     .description = "Returns all relationships that match the words in a text index, with the best BM25 score first.",
     .example =
         "CALL db.index.fulltext.queryRelationships('reviews', 'funny') YIELD relationship AS r RETURN r.review"},
    {"db.index.vector.queryNodes", vector_inputs, node_outputs, 3, 2, .call = call_search,
     .description = "Returns the nodes nearest to a vector in a vector index, with the nearest first.",
     .example = "CALL db.index.vector.queryNodes('themes', 2, [1, 0]) YIELD node, score RETURN node.title, score"},
    {"db.index.vector.queryRelationships", vector_inputs, outputs + 1, 3, 2, .call = call_search,
     .description = "Returns the relationships nearest to a vector in a vector index, with the nearest first.",
     .example = "CALL db.index.vector.queryRelationships('moods', 1, [0, 1]) YIELD relationship AS r RETURN r.review"},
};

const qy_procedure *qy_search_procedure_at(size_t index)
{
    return index < sizeof procedures / sizeof *procedures ? &procedures[index] : NULL;
}
