#include "query/run/procedures.h"
#include "platform/check.h"
#include "query/apoc/apoc.h"
#include "query/graph/graph_move.h"
#include "query/graph/graph_rules.h"
#include "query/run/procedure_algo.h"
#include "query/run/procedure_listing.h"
#include "query/run/procedure_search.h"
#include "query/run/procedure_server.h"
#include <math.h>

/* One row for each name. */
static sluice_status list_names(qy_graph *graph, qy_name_kind kind, pf_arena *arena, qy_value *rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .err = err};
    qy_value names, *items;
    PF_TRY(qy_graph_names(graph, kind, arena, &names, err));
    PF_TRY(PF_ARENA_NEW(arena, items, names.length, err));
    for (size_t i = 0; i < names.length; i++)
        PF_TRY(qy_list(&cx, &names.items[i], 1, &items[i]));
    return qy_list(&cx, items, names.length, rows);
}

static const qy_procedure_field name_fields[] = {[QY_NAME_LABEL] = {"label", "STRING"},
                                                 [QY_NAME_TYPE] = {"relationshipType", "STRING"},
                                                 [QY_NAME_PROPERTY] = {"propertyKey", "STRING"}};

static sluice_status call_names(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                qy_value *rows, sluice_error *err)
{
    (void)arguments;
    return list_names(graph, (qy_name_kind)(self->outputs - name_fields), arena, rows, err);
}

static const qy_procedure_field constraint_fields[] = {{"name", "STRING"},
                                                       {"type", "STRING"},
                                                       {"entityType", "STRING"},
                                                       {"labelsOrTypes", "LIST"},
                                                       {"properties", "LIST"}};

static sluice_status call_constraints(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                      pf_arena *arena, qy_value *rows, sluice_error *err)
{
    (void)self, (void)arguments;
    return qy_graph_rules(graph, true, arena, rows, err);
}

static const qy_procedure_field index_fields[] = {{"name", "STRING"},       {"type", "STRING"},
                                                  {"entityType", "STRING"}, {"labelsOrTypes", "LIST"},
                                                  {"properties", "LIST"},   {"options", "MAP"}};

static sluice_status call_indexes(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                  qy_value *rows, sluice_error *err)
{
    (void)self, (void)arguments;
    return qy_graph_rules(graph, false, arena, rows, err);
}

sluice_status qy_call_body(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                           qy_value *rows, sluice_error *err)
{
    qy_context *cx = qy_caller_context(graph);
    qy_entry *entries;
    qy_value parameters;
    PF_TRY(PF_ARENA_NEW(arena, entries, self->input_count, err));
    for (size_t i = 0; i < self->input_count; i++)
        entries[i] = (qy_entry){qy_cstring(self->inputs[i].name), arguments[i]};
    PF_TRY(qy_map(cx, entries, self->input_count, &parameters));
    PF_TRY(qy_run_nested(cx, qy_cstring(self->body), parameters, rows));
    PF_ASSERT(rows->length == 0 || rows->items[0].length >= self->output_count);
    return SLUICE_OK;
}

static sluice_status set_vector(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                qy_value *rows, sluice_error *err)
{
    qy_value vector = arguments[2], *items;
    (void)rows;
    for (size_t i = 0; i < self->input_count; i++)
        if (arguments[i].kind == QY_NULL)
            return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "the %s of %s must not be null",
                           self->inputs[i].name, self->name);
    PF_TRY(PF_ARENA_NEW(arena, items, vector.length, err));
    for (size_t i = 0; i < vector.length; i++) {
        if (!qy_has_kind(vector.items[i], QY_NUMBERS) || !isfinite(qy_real(vector.items[i])))
            return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                           "item %zu of the vector must be a finite number", i);
        items[i] = qy_float(qy_real(vector.items[i]));
    }
    PF_TRY(qy_list(qy_caller_context(graph), items, vector.length, &vector));
    return qy_graph_set(graph, qy_ref_of(arguments[0]),
                        &(qy_name){.text = arguments[1].text, .length = arguments[1].length}, vector, err);
}

static sluice_status move_values(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                 qy_value *rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .err = err};
    qy_value *cells; /* the count, and its row */
    uint64_t moved = 0;
    (void)self;
    PF_TRY(qy_move_values(graph, arguments, &moved, err));
    PF_TRY(PF_ARENA_NEW(arena, cells, 2, err));
    cells[0] = qy_integer((int64_t)moved);
    PF_TRY(qy_list(&cx, &cells[0], 1, &cells[1]));
    return qy_list(&cx, &cells[1], 1, rows);
}

#define NAMED_INDEX                                                                                                    \
    "CALL db.indexes() YIELD name WHERE name = $indexName RETURN name UNION "                                          \
    "CALL db.constraints() YIELD name WHERE name = $indexName RETURN name"

/* A search scans the rows that no index file covers yet, so an index is usable as soon as it is declared. */
static sluice_status await_index(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                 qy_value *rows, sluice_error *err)
{
    if (!self->body)
        return SLUICE_OK;
    PF_TRY(qy_call_body(self, graph, arguments, arena, rows, err));
    if (rows->length)
        return SLUICE_OK;
    const qy_value name = arguments[0].kind == QY_NULL ? qy_cstring("null") : arguments[0];
    return qy_fail(err, QY_PROCEDURE_ERROR, "IndexNotFound", "there is no index `%.*s`; SHOW INDEXES lists them",
                   (int)name.length, name.text);
}

static const qy_procedure procedures[] = {
    {"db.create.setNodeVectorProperty", QY_INPUTS({"node", "NODE"}, {"key", "STRING"}, {"vector", "LIST"}),
     .access = QY_WRITES, .call = set_vector, .description = "Sets a property to a list of floats.",
     .example = "MATCH (f:Film) CALL db.create.setNodeVectorProperty(f, 'theme', [1, 1])"},
    {"db.create.setRelationshipVectorProperty",
     QY_INPUTS({"relationship", "RELATIONSHIP"}, {"key", "STRING"}, {"vector", "LIST"}), .access = QY_WRITES,
     .call = set_vector, .description = "Sets a property to a list of floats.",
     .example = "MATCH ()-[r]->() CALL db.create.setRelationshipVectorProperty(r, 'mood', [1, 1])"},
    {"sluice.moveValues", QY_INPUTS({"type", "STRING"}, {"property", "STRING"}, {"columnType", "STRING"}),
     QY_OUTPUTS({"moved", "INTEGER"}), .access = QY_WRITES, .call = move_values,
     .description = "Moves a property's values into its column where they fit exactly. In an open graph, a missing "
                    "column first gets the `columnType`, which is 'string' or 'list<float64>'. The second also "
                    "replaces the empty vector column that an index has added.",
     .example = "CALL sluice.moveValues('Film', 'theme', 'list<float64>')"},
    {"db.awaitIndex", QY_INPUTS({"indexName", "STRING"}, {"timeOutSeconds", "INTEGER"}), .optional_count = 1,
     .call = await_index, .body = NAMED_INDEX, .description = "Fails unless the index exists.",
     .example = "CALL db.awaitIndex('plots')"},
    {"db.awaitIndexes", QY_INPUTS({"timeOutSeconds", "INTEGER"}), .optional_count = 1, .call = await_index,
     .description = "Returns at once, since indexes are always usable.", .example = "CALL db.awaitIndexes()"},
    {"db.resampleIndex", QY_INPUTS({"indexName", "STRING"}), .call = await_index, .body = NAMED_INDEX,
     .description = "Fails unless the index exists. Indexes keep no samples that could be outdated.",
     .example = "CALL db.resampleIndex('plots')"},
    {"db.resampleOutdatedIndexes", .call = await_index,
     .description = "Returns at once, since indexes keep no samples.", .example = "CALL db.resampleOutdatedIndexes()"},
    {"db.index.fulltext.awaitEventuallyConsistentIndexRefresh", .call = await_index,
     .description = "Returns at once, since searches see every commit.",
     .example = "CALL db.index.fulltext.awaitEventuallyConsistentIndexRefresh()"},
    {"db.labels", .outputs = &name_fields[QY_NAME_LABEL], .output_count = 1, .call = call_names,
     .description = "Lists the labels that are in use, in sorted order.", .example = "CALL db.labels()"},
    {"db.relationshipTypes", .outputs = &name_fields[QY_NAME_TYPE], .output_count = 1, .call = call_names,
     .description = "Lists the relationship types that are in use, in sorted order.",
     .example = "CALL db.relationshipTypes()"},
    {"db.propertyKeys", .outputs = &name_fields[QY_NAME_PROPERTY], .output_count = 1, .call = call_names,
     .description = "Lists the schema's property names, in sorted order.", .example = "CALL db.propertyKeys()"},
    {"db.constraints", .outputs = constraint_fields,
     .output_count = sizeof constraint_fields / sizeof *constraint_fields, .call = call_constraints,
     .description = "Lists the keys and unique constraints, as `SHOW CONSTRAINTS` does.",
     .example = "CALL db.constraints()"},
    {"db.indexes", .outputs = index_fields, .output_count = sizeof index_fields / sizeof *index_fields,
     .call = call_indexes, .description = "Lists the declared indexes, as `SHOW INDEXES` does.",
     .example = "CALL db.indexes() YIELD name, type, labelsOrTypes, properties"},
    {"dbms.functions", .outputs = qy_listing_fields, .output_count = QY_FUNCTION_FIELDS, .call = qy_describe_functions,
     .description = "Lists the functions.",
     .example = "CALL dbms.functions() YIELD name, signature WHERE name = 'left' RETURN signature"},
    {"dbms.procedures", .outputs = qy_listing_fields, .output_count = QY_PROCEDURE_FIELDS,
     .call = qy_describe_procedures, .description = "Lists the procedures.",
     .example = "CALL dbms.procedures() YIELD name, signature WHERE name = 'db.ping' RETURN signature"},
};

const qy_procedure *qy_procedure_at(size_t index)
{
    const size_t count = sizeof procedures / sizeof *procedures;
    static const qy_procedure *const tables[] = {qy_server_procedures, qy_algorithms,   qy_apoc_controls,
                                                 qy_apoc_statements,   qy_apoc_writers, qy_apoc_refactorings,
                                                 qy_apoc_paths,        qy_apoc_schemas, qy_apoc_searches,
                                                 qy_apoc_trees,        qy_apoc_rows};
    if (index < count)
        return &procedures[index];
    index -= count;
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        for (const qy_procedure *row = tables[i]; row->name; row++)
            if (index-- == 0)
                return row;
    return qy_search_procedure_at(index);
}

size_t qy_default_output_count(const qy_procedure *procedure)
{
    return procedure->output_count - (strcmp(procedure->name, "apoc.meta.stats") == 0 ? 2 : 0);
}

qy_kinds qy_field_kinds(const qy_procedure_field *field)
{
    static const struct {
        const char *name;
        qy_kinds kinds;
    } types[] = {{"INTEGER", QY_IS(QY_INTEGER)}, {"FLOAT", QY_NUMBERS},
                 {"NUMBER", QY_NUMBERS},         {"STRING", QY_IS(QY_STRING)},
                 {"BOOLEAN", QY_IS(QY_BOOLEAN)}, {"LIST", QY_IS(QY_LIST)},
                 {"MAP", QY_IS(QY_MAP)},         {"NODE", QY_IS(QY_NODE)},
                 {"PATH", QY_IS(QY_PATH)},       {"RELATIONSHIP", QY_IS(QY_RELATIONSHIP)}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(field->type, types[i].name) == 0)
            return types[i].kinds;
    return QY_ANY;
}
