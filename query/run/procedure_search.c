/*
 * sluice.search, and Neo4j's procedures for full-text and vector indexes on top of the same search.
 *
 * A search records a read of each whole table that can have its rows, and passes their pending writes to the store.
 * Filters and keys apply to stored rows only, so a search with them is refused if those writes could change its answer.
 */
#include "query/run/procedure_search.h"
#include "query/error.h"
#include "query/graph/graph_impl.h"
#include "query/value/integral.h"
#include "store/read/filter.h"
#include "store/schema/analyzers.h"
#include "store/search/search.h"

#define BAD_ARGUMENT(err, ...) qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", __VA_ARGS__)

typedef struct found_row {
    st_hit hit; /* first, for st_compare_hits */
    qy_value element;
} found_row;

typedef struct call_state {
    qy_context cx;
    st_search_request request;
    st_source *source;
    st_collection collection;
    qy_value elements; /* the option `keys`, if it is a list of them */
    uint64_t skip;     /* of the request's limit */
    pf_buffer json;
    qy_value parameters;             /* the option `params` */
    PF_ARRAY(const st_rule *) rules; /* with the index's name */
    PF_ARRAY(found_row) found;
} call_state;

/* ---- searching ---- */

/* Without a filter, only text, lists, vectors and JSON can have a part in the answer. */
static bool changes_answer(const qy_table *table, const qy_pending *row, bool filtered)
{
    if (row->deleted || row->id & QY_NEW_ROW)
        return true;
    for (uint32_t i = 0; i < table->type->property_count; i++) {
        const st_type type = table->type->properties[i].type;
        if (qy_written_cell(row, (int)i) && (filtered || type == ST_STRING || st_type_is_nested(type)))
            return true;
    }
    return false;
}

static sluice_status is_in_scope(call_state *call, const st_scope *scope, qy_ref row, bool *ret_is, sluice_error *err)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < scope->count && !scope->type; i++) {
        qy_name label = {.text = scope->labels[i], .length = (uint32_t)strlen(scope->labels[i])};
        const qy_names labels = {.items = &label, .count = 1};
        bool has = qy_table_may_match(qy_table_of(call->cx.graph, row), &labels);
        PF_TRY(has ? qy_row_matches(call->cx.graph, row, &labels, &has, err) : SLUICE_OK);
        found += has;
    }
    *ret_is = scope->type || found >= (scope->any ? 1 : scope->count);
    return SLUICE_OK;
}

/* Row i of the part's `unstored` stands for the table's pending row i, and is null if that is not to be ranked. */
static sluice_status add_pending(call_state *call, const qy_table *table, const qy_pending *row, st_search_part *part)
{
    sluice_error *err = call->cx.err;
    qy_value properties;
    bool ranked = false;
    if (changes_answer(table, row, false)) {
        PF_TRY(row->id & QY_NEW_ROW ? SLUICE_OK : st_row_set_add(part->replaced, row->id, err));
        PF_TRY(row->deleted ? SLUICE_OK
                            : is_in_scope(call, part->rule ? &part->rule->scope : &call->collection.scope,
                                          qy_pending_ref(row), &ranked, err));
    }
    if (!ranked)
        return st_append_datum(part->unstored, (st_datum){0}, err);
    call->json.length = 0;
    PF_TRY(qy_graph_properties(call->cx.graph, qy_pending_ref(row), QY_READ_SHOWN, call->cx.arena, &properties, err));
    PF_TRY(qy_to_json(&call->cx, properties, QY_JSON_TAGGED, &call->json));
    return st_append_datum(part->unstored, (st_datum){call->json.data, call->json.length}, err);
}

static sluice_status add_writes(call_state *call, const qy_table *table, st_search_part *part)
{
    sluice_error *err = call->cx.err;
    bool pending = false;
    PF_TRY(qy_spend(call->cx.graph, table->pending.count, err));
    for (size_t i = 0; i < table->pending.count && !pending; i++)
        pending = changes_answer(table, qy_pending_at(&table->pending, i), call->request.where != NULL);
    if (!pending)
        return SLUICE_OK;
    if (call->request.where || call->request.keys || part->places || (call->source && call->source->alias)) {
        sluice_status status = qy_fail(err, QY_UNSUPPORTED, "UncommittedWrites",
                                       "this search cannot see the uncommitted changes to %s", call->collection.name);
        pf_hint(err, "search before writing, commit first, or search a label without `where` and `keys`");
        return status;
    }
    PF_TRY(st_row_set_new(&part->replaced, err));
    PF_TRY(st_column_builder_new(&(st_column_spec){.type = ST_JSON, .nullable = true}, &part->unstored, err));
    for (size_t i = 0; i < table->pending.count; i++)
        PF_TRY(add_pending(call, table, qy_pending_at(&table->pending, i), part));
    return SLUICE_OK;
}

/* The store reads the rows itself. Only the search of a named index is known to use no other properties. */
static void use_searched_properties(const call_state *call, const qy_table *table, const st_rule *rule)
{
    if (!rule || call->request.where || call->request.keys)
        qy_use_table(call->cx.graph, table, QY_READS_ALL);
    for (uint32_t i = 0; rule && i < rule->count; i++)
        qy_use_property(call->cx.graph, table,
                        &(qy_name){rule->properties[i], .length = (uint32_t)strlen(rule->properties[i])}, QY_USE_READ);
}

/* `type` is of the current schema, in which writes may have given it a label that none of its stored rows has. */
static sluice_status add_part(call_state *call, const st_type_def *type, const st_rule *rule)
{
    sluice_error *err = call->cx.err;
    qy_table *table = NULL;
    PF_TRY(qy_table_for(call->cx.graph, type->table, &table, err));
    const bool is_new = !table->stored || (rule ? st_rule_extent(rule, table->stored) == ST_NO_ROWS
                                                : !st_source_part(call->source, type->table));
    PF_TRY(PF_ARRAY_PUSH(&call->collection.parts, err,
                         (st_search_part){is_new ? type : table->stored, is_new, .rule = rule}));
    st_search_part *part = &call->collection.parts.items[call->collection.parts.count - 1];
    if (call->elements.kind == QY_LIST)
        PF_TRY(st_row_set_new(&part->places, err));
    for (uint32_t i = 0; part->places && i < call->elements.length; i++)
        if (call->elements.items[i].table == table->index && !(call->elements.items[i].id & QY_NEW_ROW))
            PF_TRY(st_row_set_add(part->places, call->elements.items[i].id, err));
    PF_TRY(add_writes(call, table, part));
    use_searched_properties(call, table, rule);
    return table->stored ? qy_note_scan(call->cx.graph, table, err) : SLUICE_OK;
}

static sluice_status warn(call_state *call, const char *text)
{
    const qy_caller *caller = &call->cx.graph->caller;
    if (text[0] && !*caller->warning && !(*caller->warning = pf_arena_format(caller->arena, "%s", text)))
        return pf_fail_memory(call->cx.err);
    return SLUICE_OK;
}

/* The vectors of an index get Neo4j's scores, which lie between 0 and 1. */
static sluice_status add_hit(call_state *call, st_hit hit)
{
    const st_rule *rule = call->request.rule;
    qy_table *table = NULL;
    PF_TRY(qy_table_for(call->cx.graph, call->collection.parts.items[hit.part].type->table, &table, call->cx.err));
    PF_TRY(hit.fragment == ST_UNSTORED ? SLUICE_OK : qy_table_open(call->cx.graph, table, call->cx.err));
    const qy_ref row = hit.fragment == ST_UNSTORED ? qy_pending_ref(qy_pending_at(&table->pending, hit.position))
                                                   : qy_row(table, (uint64_t)hit.fragment << 32 | hit.position);
    if (rule && rule->kind == ST_RULE_VECTOR)
        hit.score = strcmp(rule->option, "l2") == 0 ? 1 / (1 + hit.score * hit.score) : (1 + hit.score) / 2;
    return PF_ARRAY_PUSH(&call->found, call->cx.err,
                         (found_row){hit, table->type->edge ? qy_relationship(row) : qy_node(row)});
}

static sluice_status search_collection(call_state *call)
{
    st_search_request request = call->request;
    st_skipped skipped = {""};
    st_hits hits = {0};
    request.skipped = &skipped;
    sluice_status status = st_search(call->cx.graph->snapshot, &call->collection, &request, &hits, call->cx.err);
    for (size_t i = 0; i < hits.count && status == SLUICE_OK; i++)
        status = add_hit(call, hits.items[i]);
    free(hits.items);
    PF_TRY(status);
    return warn(call, skipped.warning);
}

/* Rows of the element and its score. With three outputs, the element is the first or the second. */
static sluice_status make_rows(call_state *call, size_t outputs, qy_value *ret_rows)
{
    const size_t end = call->found.count < call->request.limit ? call->found.count : call->request.limit;
    const size_t count = end > call->skip ? end - call->skip : 0;
    qy_value *rows, *cells;
    PF_TRY(PF_ARENA_NEW(call->cx.arena, rows, count, call->cx.err));
    PF_TRY(PF_ARENA_NEW(call->cx.arena, cells, count * outputs, call->cx.err));
    for (size_t i = 0; i < count; i++, cells += outputs) {
        const found_row *found = &call->found.items[call->skip + i];
        cells[0] = cells[1] = qy_null();
        cells[found->element.kind == QY_NODE ? 0 : outputs - 2] = found->element;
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
    value = qy_narrow_float(value);
    if (value.kind != QY_INTEGER || value.integer < 0)
        return BAD_ARGUMENT(call->cx.err, "the number of rows to find must be an Integer of at least 0");
    call->request.limit = (uint64_t)value.integer;
    return SLUICE_OK;
}

/* A list of keys, or of nodes or relationships, of which those of other types are skipped. */
static sluice_status take_keys(call_state *call, qy_value keys)
{
    const qy_kinds elements = QY_IS(QY_NODE) | QY_IS(QY_RELATIONSHIP);
    if (keys.kind != QY_LIST || (keys.length > 0 && !qy_has_kind(keys.items[0], elements)))
        return take_json(call, "keys", keys, QY_LIST, &call->request.keys);
    PF_TRY(qy_visit(call->cx.graph, keys, call->cx.err));
    for (uint32_t i = 0; i < keys.length; i++)
        if (!qy_has_kind(keys.items[i], elements))
            return BAD_ARGUMENT(call->cx.err, "keys mixes nodes or relationships with other values");
    call->elements = keys;
    return SLUICE_OK;
}

static sluice_status take_option(call_state *call, const char *name, qy_value value)
{
    st_search_request *request = &call->request;
    const struct {
        const char *name;
        qy_kind kind;
        const char **text;
        bool *flag;
    } options[] = {
        {"text", QY_STRING, .text = &request->text},         {"vector", QY_LIST, .text = &request->vector},
        {"where", QY_STRING, .text = &request->where},       {"metric", QY_STRING, .text = &request->metric},
        {"language", QY_STRING, .text = &request->language}, {"exact", QY_BOOLEAN, .flag = &request->exact},
        {"literal", QY_BOOLEAN, .flag = &request->literal},  {"lucene", QY_BOOLEAN, .flag = &request->lucene}};
    if (strcmp(name, "keys") == 0)
        return take_keys(call, value);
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
                          "literal, lucene and exact");
    return status;
}

/* As in Neo4j, an unknown option is no error. */
static sluice_status take_text_options(call_state *call, qy_value options)
{
    call->request.limit = INT64_MAX;
    for (uint32_t i = 0; options.kind == QY_MAP && i < options.length; i++) {
        const qy_value value = qy_narrow_float(options.entries[i].value);
        const char *name = "";
        PF_TRY(take_string(call, "an option's name", options.entries[i].key, &name));
        if (value.kind == QY_NULL)
            continue;
        if (strcmp(name, "limit") == 0)
            PF_TRY(take_limit(call, value));
        else if (strcmp(name, "analyzer") == 0)
            PF_TRY(take_string(call, name, value, &call->request.analyzer));
        else if (strcmp(name, "lucene") == 0)
            PF_TRY(take_option(call, name, value));
        else if (strcmp(name, "skip") != 0)
            PF_TRY(warn(call, "a full-text search ignores options other than skip, limit, analyzer and lucene"));
        else if (value.kind != QY_INTEGER || value.integer < 0)
            return BAD_ARGUMENT(call->cx.err, "skip must be an Integer of at least 0");
        else
            call->skip = (uint64_t)value.integer;
    }
    call->request.limit += call->skip;
    return SLUICE_OK;
}

/* ---- the procedures ---- */

static sluice_status add_source(call_state *call)
{
    const st_schema *schema = call->cx.graph->schema;
    if (call->source->type || call->source->alias)
        return add_part(call, call->source->parts[0].type, NULL);
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (st_scope_extent(&call->source->scope, &schema->types[i]) != ST_NO_ROWS)
            PF_TRY(add_part(call, &schema->types[i], NULL));
    return SLUICE_OK;
}

static sluice_status search_type(call_state *call, const qy_value *arguments)
{
    const char *type = NULL, *name = NULL;
    PF_TRY(take_string(call, "the type", arguments[0], &type));
    call->request.limit = ST_SEARCH_LIMIT;
    for (uint32_t i = 0; arguments[1].kind == QY_MAP && i < arguments[1].length; i++) {
        PF_TRY(take_string(call, "an option's name", arguments[1].entries[i].key, &name));
        PF_TRY(take_option(call, name, arguments[1].entries[i].value));
    }
    if (call->request.where)
        PF_TRY(take_parameters(call));
    PF_TRY(st_source_open_given(call->cx.graph->snapshot, type, ST_WANT_ANY, &call->source, call->cx.err));
    call->collection = (st_collection){call->source->name, call->source->scope, .source = call->source};
    PF_TRY(add_source(call));
    return st_source_hint_at_label(call->source, search_collection(call), call->cx.err);
}

/* Schema files can give one name to several indexes. A type's own comes first. */
static const st_rule *rule_for(const call_state *call, const st_type_def *type)
{
    const st_rule *found = NULL;
    for (size_t i = 0; i < call->rules.count; i++) {
        const st_rule *rule = call->rules.items[i];
        if (st_rule_extent(rule, type) != ST_NO_ROWS &&
            (!found || (rule->home && strcmp(rule->home, type->name) == 0) ||
             (st_search_is_declared(rule, type) && !st_search_is_declared(found, type))))
            found = rule;
    }
    return found;
}

/* Searches all the call's rules that have the language or metric of this one, unless an earlier one has it. */
static sluice_status search_rules(call_state *call, size_t first)
{
    const st_schema *schema = call->cx.graph->schema;
    const st_rule *rule = call->request.rule = call->rules.items[first];
    for (size_t i = 0; i < first; i++)
        if (call->rules.items[i]->option == rule->option)
            return SLUICE_OK;
    st_collection_free(&call->collection);
    call->collection.name = st_rule_owner(rule);
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_rule *own = rule_for(call, &schema->types[i]);
        if (own && own->option == rule->option)
            PF_TRY(add_part(call, &schema->types[i], own));
    }
    return search_collection(call);
}

/* A name means the same in all indexes of the call, even if some of them lack that property. */
static sluice_status list_fields(call_state *call)
{
    const char **fields;
    size_t count = 0;
    for (size_t i = 0; i < call->rules.count; i++)
        count += call->rules.items[i]->count;
    PF_TRY(PF_ARENA_NEW(call->cx.arena, fields, count + 1, call->cx.err));
    call->request.fields = fields;
    for (size_t i = 0; i < call->rules.count; i++)
        for (uint32_t k = 0; k < call->rules.items[i]->count; k++)
            *fields++ = call->rules.items[i]->properties[k];
    *fields = NULL;
    return SLUICE_OK;
}

static sluice_status search_index(call_state *call, qy_value index, st_rule_kind kind, bool edges)
{
    const st_schema *schema = call->cx.graph->schema;
    const char *name = NULL;
    PF_TRY(take_string(call, "the index name", index, &name));
    for (uint32_t i = 0; i < schema->rule_count; i++)
        if (schema->rules[i].kind == kind && schema->rules[i].scope.edges == edges &&
            strcmp(schema->rules[i].name, name) == 0)
            PF_TRY(PF_ARRAY_PUSH(&call->rules, call->cx.err, &schema->rules[i]));
    if (call->rules.count == 0)
        return BAD_ARGUMENT(call->cx.err, "no %s type has a %s index \"%s\"", edges ? "edge" : "node",
                            st_rule_kind_name(kind), name);
    if (call->request.lucene)
        PF_TRY(list_fields(call));
    for (size_t i = 0; i < call->rules.count; i++)
        PF_TRY(search_rules(call, i));
    PF_ARRAY_SORT(&call->found, st_compare_hits);
    return SLUICE_OK;
}

static const qy_procedure_field type_inputs[] = {{"type", "STRING"}, {"options", "MAP"}};
static const qy_procedure_field text_inputs[] = {
    {"indexName", "STRING"}, {"queryString", "STRING"}, {"options", "MAP"}};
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
        call->request.lucene = true;
        PF_TRY(take_text_options(call, arguments[2]));
        PF_TRY(take_string(call, "the search text", arguments[1], &call->request.text));
        return search_index(call, arguments[0], ST_RULE_TEXT, edges);
    }
    PF_TRY(take_limit(call, arguments[1]));
    PF_TRY(take_json(call, "the query vector", arguments[2], QY_LIST, &call->request.vector));
    return search_index(call, arguments[0], ST_RULE_VECTOR, edges);
}

static sluice_status call_search(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                 qy_value *rows, sluice_error *err)
{
    call_state call = {.cx = {.arena = arena, .graph = graph, .err = err}, .request.watch = graph->watch};
    sluice_status status = search(self, &call, arguments);
    if (status == SLUICE_OK)
        status = make_rows(&call, self->output_count, rows);
    qy_context_free(&call.cx);
    st_collection_free(&call.collection);
    st_source_close(call.source);
    pf_buffer_free(&call.json);
    free((void *)call.rules.items);
    free(call.found.items);
    return status;
}

static const qy_procedure_field analyzer_outputs[] = {
    {"analyzer", "STRING"}, {"description", "STRING"}, {"stopwords", "LIST"}};

/* No analyzer leaves stop words out of its index. */
static sluice_status list_analyzers(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                    pf_arena *arena, qy_value *rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .graph = graph, .err = err};
    size_t names = 0, aliases = 0;
    qy_value *items, *cells;
    (void)arguments;
    while (st_analyzer_names[names])
        names++;
    while (st_analyzer_aliases[aliases][0])
        aliases++;
    PF_TRY(PF_ARENA_NEW(arena, items, names + aliases, err));
    for (size_t i = 0; i < names + aliases; i++) {
        PF_TRY(PF_ARENA_NEW(arena, cells, self->output_count, err));
        cells[0] = qy_cstring(i < names ? st_analyzer_names[i] : st_analyzer_aliases[i - names][0]);
        cells[1] = qy_cstring(st_analyzer_find(cells[0].text));
        PF_TRY(qy_list(&cx, cells, 0, &cells[2]));
        PF_TRY(qy_list(&cx, cells, self->output_count, &items[i]));
    }
    return qy_list(&cx, items, names + aliases, rows);
}

static const qy_procedure procedures[] = {
    {"sluice.search", type_inputs, outputs, 2, 3, .call = call_search,
     .description =
         "Ranks the nodes or relationships of a type or label by text, a vector or both, with the options of the "
         "command `search` except `columns`.",
     .example = "CALL sluice.search('Film', {text: 'houses', limit: 3}) YIELD node, score RETURN node.title, score"},
    {"db.index.fulltext.queryNodes", text_inputs, node_outputs, 3, 2, .optional_count = 1, .call = call_search,
     .description = "Returns all nodes that match a Lucene query in a text index, with the best BM25 score first.",
     .example = "CALL db.index.fulltext.queryNodes('plots', 'houses') YIELD node, score RETURN node.title, score"},
    {"db.index.fulltext.queryRelationships", text_inputs, outputs + 1, 3, 2, .optional_count = 1, .call = call_search,
     .description =
         "Returns all relationships that match a Lucene query in a text index, with the best BM25 score first.",
     .example =
         "CALL db.index.fulltext.queryRelationships('reviews', 'funny') YIELD relationship AS r RETURN r.review"},
    {"db.index.fulltext.listAvailableAnalyzers", NULL, analyzer_outputs, 0, 3, .call = list_analyzers,
     .description = "Lists the names of analyzers, with the one that each selects as `description`.",
     .example = "CALL db.index.fulltext.listAvailableAnalyzers() YIELD analyzer RETURN analyzer LIMIT 2"},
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
