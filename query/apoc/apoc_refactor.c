/*
 * apoc.refactor, apart from merging, and apoc.nodes and apoc.atomic. An error fails the statement, so the column `error` is
 * always null.
 */
#include "query/apoc/apoc.h"

/* Runs the body with its first argument as a list of nodes. */
static sluice_status on_nodes(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                              qy_value *rows, sluice_error *err)
{
    return qy_apoc_call_on_elements(self, graph, QY_NODE, arguments, arena, rows, err);
}

/* clang-format off */
/* Binds `e` to each element that passes the condition, among the `listed` ones or else all. */
#define CHOSEN(listed, pattern, condition) \
    "CALL () { WITH 1 AS one WHERE coalesce(size(" listed "), 0) = 0 MATCH " pattern " WHERE " condition " RETURN e " \
    "UNION UNWIND " listed " AS e WITH e WHERE " condition " RETURN e } "
#define RENAMED \
    QY_OUTPUTS({"batches", "INTEGER"}, {"total", "INTEGER"}, {"timeTaken", "INTEGER"}, \
    {"committedOperations", "INTEGER"}, {"failedOperations", "INTEGER"}, {"failedBatches", "INTEGER"}, \
    {"retries", "INTEGER"}, {"errorMessages", "MAP"}), .access = QY_WRITES, .call = qy_call_body
#define COUNT_RENAMED \
    "WITH count(*) AS n RETURN sign(n), n, 0 AS time, n AS committed, 0 AS failed, 0 AS batches, 0 AS retries, {}"
#define RENAME_PROPERTY(listed, pattern) \
    CHOSEN(listed, pattern, "e[$oldName] IS NOT NULL") \
    "WITH e, e[$oldName] AS value SET e[$oldName] = null SET e[$newName] = value " COUNT_RENAMED
/* The old one is deleted first, since its properties may be unique. */
#define REPLACE(from, type, to) \
    "WITH e, id(e) AS id, " from " AS a, " type " AS type, " to " AS b, properties(e) AS props DELETE e " \
    "WITH * CALL apoc.create.relationship(a, type, props, b) YIELD rel AS r "
#define REPLACED(from, type, to) \
    QY_OUTPUTS({"input", "INTEGER"}, {"output", "RELATIONSHIP"}, {"error", "STRING"}), .access = QY_WRITES, \
    .call = qy_call_body, \
    .body = "WITH $rel AS e WHERE e IS NOT NULL AND " from " IS NOT NULL AND " to " IS NOT NULL " \
            REPLACE(from, type, to) "RETURN id, r, null"
#define UPDATED(value) \
    QY_OUTPUTS({"oldValue", "ANY"}, {"newValue", "ANY"}), .optional_count = 1, .access = QY_WRITES, \
    .call = qy_call_body, \
    .body = "WITH $container AS e, $container[$propertyName] AS old " \
            REFUSE("old IS NULL", "the element has no property %s", "$propertyName") \
            "SET e[$propertyName] = " value " RETURN old, e[$propertyName]"
#define ATOMIC(type) \
    QY_INPUTS({"container", "ANY"}, {"propertyName", "STRING"}, {"value", type}, {"retries", "INTEGER"})

const qy_procedure qy_apoc_refactorings[] = {
    {"apoc.refactor.rename.label", QY_INPUTS({"oldLabel", "STRING"}, {"newLabel", "STRING"}, {"nodes", "LIST"}),
     .optional_count = 1, RENAMED, .description = "Replaces a label, on all nodes or on these.",
     .example = "CALL apoc.refactor.rename.label('Film', 'Movie') YIELD total",
     .body = CHOSEN("$nodes", "(e:$($oldLabel))", "$oldLabel IN labels(e)")
             "REMOVE e:$($oldLabel) SET e:$($newLabel) " COUNT_RENAMED},
    {"apoc.refactor.rename.type", QY_INPUTS({"oldType", "STRING"}, {"newType", "STRING"}, {"rels", "LIST"},
     {"config", "MAP"}), .optional_count = 2, RENAMED, .description = "Replaces relationships by ones of another type.",
     .example = "CALL apoc.refactor.rename.type('RATED', 'SAW') YIELD total",
     .body = CHOSEN("$rels", "()-[e:$($oldType)]->()", "type(e) = $oldType")
             REPLACE("startNode(e)", "$newType", "endNode(e)") COUNT_RENAMED},
    {"apoc.refactor.rename.nodeProperty", QY_INPUTS({"oldName", "STRING"}, {"newName", "STRING"}, {"nodes", "LIST"},
     {"config", "MAP"}), .optional_count = 2, RENAMED, .description = "Renames a property of nodes.",
     .example = "CALL apoc.refactor.rename.nodeProperty('born', 'year') YIELD total",
     .body = RENAME_PROPERTY("$nodes", "(e)")},
    {"apoc.refactor.rename.typeProperty", QY_INPUTS({"oldName", "STRING"}, {"newName", "STRING"}, {"rels", "LIST"},
     {"config", "MAP"}), .optional_count = 2, RENAMED, .description = "Renames a property of relationships.",
     .example = "CALL apoc.refactor.rename.typeProperty('review', 'comment') YIELD total",
     .body = RENAME_PROPERTY("$rels", "()-[e]->()")},
    {"apoc.refactor.setType", QY_INPUTS({"rel", "RELATIONSHIP"}, {"newType", "STRING"}),
     REPLACED("startNode(e)", "$newType", "endNode(e)"),
     .description = "Replaces a relationship by one of another type.",
     .example = "MATCH ()-[r]->() CALL apoc.refactor.setType(r, 'SAW') YIELD output RETURN type(output)"},
    {"apoc.refactor.invert", QY_INPUTS({"rel", "RELATIONSHIP"}, {"config", "MAP"}), .optional_count = 1,
     REPLACED("endNode(e)", "type(e)", "startNode(e)"), .description = "Reverses a relationship.",
     .example = "MATCH ()-[r]->() CALL apoc.refactor.invert(r) YIELD output RETURN endNode(output).name"},
    {"apoc.refactor.from", QY_INPUTS({"rel", "RELATIONSHIP"}, {"newNode", "NODE"}, {"config", "MAP"}),
     .optional_count = 1, REPLACED("$newNode", "type(e)", "endNode(e)"),
     .description = "Moves the start of a relationship.",
     .example = "MATCH ()-[r]->(f) CALL apoc.refactor.from(r, f) YIELD output RETURN startNode(output) = f AS moved"},
    {"apoc.refactor.to", QY_INPUTS({"rel", "RELATIONSHIP"}, {"newNode", "NODE"}, {"config", "MAP"}),
     .optional_count = 1, REPLACED("startNode(e)", "type(e)", "$newNode"),
     .description = "Moves the end of a relationship.",
     .example = "MATCH (p)-[r]->() CALL apoc.refactor.to(r, p) YIELD output RETURN endNode(output).name"},
    {"apoc.refactor.cloneNodes", QY_INPUTS({"nodes", "LIST"}, {"withRelationships", "BOOLEAN"},
     {"skipProperties", "LIST"}), QY_OUTPUTS({"input", "INTEGER"}, {"output", "NODE"}, {"error", "STRING"}),
     .optional_count = 2, .access = QY_WRITES, .call = qy_call_body,
     .description = "Copies nodes, one after the other.",
     .example = "MATCH (p:Person) CALL apoc.refactor.cloneNodes([p], true, ['name']) YIELD output "
                "RETURN output.born, COUNT { (output)-->() } AS ratings",
     .body = "UNWIND $nodes AS e CALL (e) { "
             "CALL apoc.create.node(labels(e), apoc.map.removeKeys(e, coalesce($skipProperties, []))) YIELD node "
             "CALL (e, node) { WITH * WHERE $withRelationships MATCH (e)-[r]-() WITH DISTINCT r "
             "WITH r, [n IN [startNode(r), endNode(r)] | CASE n WHEN e THEN node ELSE n END] AS ends "
             "CALL apoc.create.relationship(ends[0], type(r), properties(r), ends[1]) YIELD rel "
             "RETURN count(*) AS copied } RETURN node } RETURN id(e), node, null"},
    {"apoc.nodes.get", QY_INPUTS({"nodes", "ANY"}), QY_OUTPUTS({"node", "NODE"}), .call = on_nodes,
     .description = "Finds nodes by their ids.",
     .example = "MATCH (p:Person) CALL apoc.nodes.get([elementId(p)]) YIELD node RETURN node.name",
     .body = "UNWIND $nodes AS e RETURN e"},
    {"apoc.nodes.delete", QY_INPUTS({"nodes", "ANY"}, {"batchSize", "INTEGER"}), QY_OUTPUTS({"value", "INTEGER"}),
     .access = QY_WRITES, .call = on_nodes, .description = "Deletes nodes with their relationships.",
     .example = "MATCH (p:Person) CALL apoc.nodes.delete(p, 1000) YIELD value RETURN value",
     .body = "UNWIND $nodes AS e DETACH DELETE e RETURN count(*)"},
    {"apoc.nodes.link", QY_INPUTS({"nodes", "LIST"}, {"type", "STRING"}, {"config", "MAP"}), .optional_count = 1,
     .access = QY_WRITES, .call = qy_call_body, .description = "Connects each node to the next.",
     .example = "MATCH (f:Film) WITH collect(f) AS films CALL apoc.nodes.link(films, 'NEXT', {avoidDuplicates: true})",
     .body = "UNWIND range(1, size($nodes) - 1) AS i WITH $nodes[i - 1] AS a, $nodes[i] AS b "
             "FOREACH (x IN CASE WHEN $config.avoidDuplicates THEN [1] END | MERGE (a)-[:$($type)]->(b)) "
             "FOREACH (x IN CASE WHEN $config.avoidDuplicates THEN [] ELSE [1] END | CREATE (a)-[:$($type)]->(b))"},
    {"apoc.atomic.add", ATOMIC("NUMBER"), UPDATED("old + $value"), .description = "Adds to a property.",
     .example = "MATCH (p:Person) CALL apoc.atomic.add(p, 'born', 1) YIELD newValue RETURN newValue"},
    {"apoc.atomic.subtract", ATOMIC("NUMBER"), UPDATED("old - $value"), .description = "Subtracts from a property.",
     .example = "MATCH (p:Person) CALL apoc.atomic.subtract(p, 'born', 1) YIELD newValue RETURN newValue"},
    {"apoc.atomic.concat", ATOMIC("STRING"), UPDATED("toString(old) + $value"), .description = "Appends to a property.",
     .example = "MATCH (p:Person) CALL apoc.atomic.concat(p, 'name', 'a') YIELD newValue RETURN newValue"},
    {0},
};
/* clang-format on */
