#include "query/run/procedures.h"
#include "query/graph/graph_rules.h"
#include "query/run/procedure_listing.h"
#include "query/run/procedure_search.h"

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

/* What Bolt clients ask a server. They choose their syntax by the version, which is that of Neo4j's dialect. */
static const qy_procedure_field ping_field = {"success", "BOOLEAN"};
static const qy_procedure_field component_fields[] = {{"name", "STRING"}, {"versions", "LIST"}, {"edition", "STRING"}};

static sluice_status call_about(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                qy_value *rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .err = err};
    qy_value *values; /* the row's, the row, and the version */
    (void)graph, (void)arguments;
    PF_TRY(PF_ARENA_NEW(arena, values, 5, err));
    values[0] = self->outputs == &ping_field ? qy_boolean(true) : qy_cstring("Sluice");
    values[2] = qy_cstring("community");
    values[4] = qy_cstring("5.26.0");
    PF_TRY(qy_list(&cx, &values[4], 1, &values[1]));
    PF_TRY(qy_list(&cx, values, self->output_count, &values[3]));
    return qy_list(&cx, &values[3], 1, rows);
}

static const qy_procedure procedures[] = {
    {"db.ping", .outputs = &ping_field, .output_count = 1, .call = call_about,
     .description = "Returns true, so that a client can test its connection.", .example = "CALL db.ping()"},
    {"dbms.components", .outputs = component_fields, .output_count = 3, .call = call_about,
     .description = "Returns the product's name, and the version of Neo4j's dialect that Bolt clients should use.",
     .example = "CALL dbms.components()"},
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
    return index < count ? &procedures[index] : qy_search_procedure_at(index - count);
}

qy_kinds qy_field_kinds(const qy_procedure_field *field)
{
    static const struct {
        const char *name;
        qy_kinds kinds;
    } types[] = {{"INTEGER", QY_IS(QY_INTEGER)}, {"FLOAT", QY_NUMBERS},          {"NUMBER", QY_NUMBERS},
                 {"STRING", QY_IS(QY_STRING)},   {"BOOLEAN", QY_IS(QY_BOOLEAN)}, {"LIST", QY_IS(QY_LIST)},
                 {"MAP", QY_IS(QY_MAP)}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(field->type, types[i].name) == 0)
            return types[i].kinds;
    return QY_ANY;
}
