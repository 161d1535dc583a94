/*
 * apoc.refactor, apart from merging, and apoc.nodes and apoc.atomic. An error fails the statement, so the column `error` is
 * always null.
 */
#include "query/apoc/apoc.h"

/* clang-format off */
/* Binds `e` to each element that passes the condition, among the `listed` ones or else all. */
#define CHOSEN(listed, pattern, condition) \
    "CALL () { WITH 1 AS one WHERE coalesce(size(" listed "), 0) = 0 MATCH " pattern " WHERE " condition " RETURN e " \
    "UNION UNWIND " listed " AS e WITH e WHERE " condition " RETURN e } "
#define RENAMED \
    QY_OUTPUTS({"batches", "INTEGER"}, {"total", "INTEGER"}, {"timeTaken", "INTEGER"}, \
    {"committedOperations", "INTEGER"}, {"failedOperations", "INTEGER"}, {"failedBatches", "INTEGER"}, \
    {"retries", "INTEGER"}, {"errorMessages", "MAP"}, {"batch", "MAP"}, {"operations", "MAP"}), \
    .access = QY_WRITES, .call = qy_call_body
#define COUNT_RENAMED \
    "WITH count(*) AS n RETURN sign(n), n, 0 AS time, n AS committed, 0 AS failed, 0 AS batches, 0 AS retries, {}, " \
    "{total: sign(n), committed: sign(n), failed: 0, errors: {}}, {total: n, committed: n, failed: 0, errors: {}}"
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
    QY_OUTPUTS({"container", "ANY"}, {"property", "STRING"}, {"oldValue", "ANY"}, {"newValue", "ANY"}), \
    .optional_count = 1, .access = QY_WRITES, .call = qy_call_body, \
    .body = "WITH $container AS e, $container[$propertyName] AS old " \
            REFUSE("old IS NULL", "the element has no property %s", "$propertyName") \
            "SET e[$propertyName] = " value " RETURN e, $propertyName, old, e[$propertyName]"
#define ATOMIC(...) QY_INPUTS({"container", "ANY"}, {"propertyName", "STRING"}, __VA_ARGS__, {"retries", "INTEGER"})
#define POSITION_IF(valid) \
    "CASE WHEN apoc.util.validatePredicate(NOT coalesce(" valid ", false), 'the list has no position %s', " \
    "[$position]) THEN $position END"
#define MADE(type) QY_OUTPUTS({"input", "INTEGER"}, {"output", type}, {"error", "STRING"}), .access = QY_WRITES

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
    {"apoc.refactor.cloneSubgraph", QY_INPUTS({"nodes", "LIST"}, {"rels", "LIST"}, {"config", "MAP"}), MADE("NODE"),
     .optional_count = 2, .call = qy_apoc_call_on_nodes,
     .description = "Copies nodes and the relationships between them, with `standinNodes` and `skipProperties`.",
     .example = "MATCH (p)-->(f) CALL apoc.refactor.cloneSubgraph([p, f], [], {standinNodes: [[p, p]]}) YIELD output "
                "RETURN output.title",
     .body = "WITH coalesce(nullIf($rels, []), " RELATIONSHIPS_AMONG("$nodes") ") AS rels, "
             "coalesce($config.skipProperties, []) AS skipped, coalesce($config.standinNodes, []) AS standins "
             "CALL (skipped, standins) { UNWIND apoc.coll.subtract($nodes, [p IN standins | p[0]]) AS e "
             "CALL apoc.create.node(labels(e), apoc.map.removeKeys(e, skipped)) YIELD node "
             "RETURN collect([e, node]) AS copies } "
             "WITH *, apoc.map.fromPairs([p IN copies + standins | [elementId(p[0]), p[1]]]) AS new "
             "CALL (rels, skipped, new) { UNWIND rels AS r "
             "WITH r, new[elementId(startNode(r))] AS a, new[elementId(endNode(r))] AS b "
             "WHERE a IS NOT NULL AND b IS NOT NULL "
             "CALL apoc.create.relationship(a, type(r), apoc.map.removeKeys(r, skipped), b) YIELD rel "
             "RETURN count(*) AS copied } UNWIND copies AS p RETURN id(p[0]), p[1], null"},
    {"apoc.refactor.cloneSubgraphFromPaths", QY_INPUTS({"paths", "LIST"}, {"config", "MAP"}), MADE("NODE"),
     .optional_count = 1, .call = qy_call_body, .description = "Copies the nodes and relationships of paths.",
     .example = "MATCH path = (p)-->() CALL apoc.refactor.cloneSubgraphFromPaths([path], {standinNodes: [[p, p]]}) "
                "YIELD output RETURN output.title",
     .body = "WITH apoc.agg.graph($paths) AS g CALL apoc.refactor.cloneSubgraph(g.nodes, g.relationships, $config) "
             "YIELD input, output, error RETURN input, output, error"},
    {"apoc.refactor.extractNode", QY_INPUTS({"rels", "ANY"}, {"labels", "LIST"}, {"outType", "STRING"},
     {"inType", "STRING"}), MADE("NODE"), .call = qy_apoc_call_on_relationships,
     .description = "Replaces a relationship by a node with its properties, between two new relationships.",
     .example = "MATCH ()-[r]->() CALL apoc.refactor.extractNode(r, ['Review'], 'OF', 'WROTE') YIELD output "
                "RETURN output.review",
     .body = "UNWIND $rels AS e WITH DISTINCT e, id(e) AS id, startNode(e) AS a, endNode(e) AS b "
             "CALL apoc.create.node($labels, properties(e)) YIELD node DELETE e "
             "CREATE (a)-[:$($inType)]->(node)-[:$($outType)]->(b) RETURN id, node, null"},
    {"apoc.refactor.collapseNode", QY_INPUTS({"nodes", "ANY"}, {"relType", "STRING"}), MADE("RELATIONSHIP"),
     .call = qy_apoc_call_on_nodes, .description = "Replaces a node and its two relationships by one relationship.",
     .example = "CREATE (:Town)-[:TO]->(n:Road {km: 7})-[:TO]->(:Town) WITH n "
                "CALL apoc.refactor.collapseNode(n, 'ROAD') YIELD output RETURN output.km",
     .body = "UNWIND $nodes AS e CALL (e) { "
             REFUSE("COUNT { ()-->(e)-->() } <> 1 OR COUNT { (e)--() } <> 2 OR EXISTS { (e)-->(e) }",
                    "the node must have one incoming and one outgoing relationship", "")
             "MATCH (a)-[i]->(e)-[o]->(b) WITH a, b, id(e) AS id, apoc.map.mergeList([o, i, e]) AS props "
             "DETACH DELETE e WITH * CALL apoc.create.relationship(a, $relType, props, b) YIELD rel RETURN id, rel } "
             "RETURN id, rel, null"},
    {"apoc.refactor.normalizeAsBoolean", QY_INPUTS({"entity", "ANY"}, {"key", "STRING"}, {"trueValues", "LIST"},
     {"falseValues", "LIST"}), .access = QY_WRITES, .call = qy_call_body,
     .description = "Replaces a property by a boolean, or removes it if neither list has its value.",
     .example = "MATCH (f:Film) CALL apoc.refactor.normalizeAsBoolean(f, 'seen', ['yes'], ['no'])",
     .body = "WITH $entity AS e, apoc.coll.contains($trueValues, $entity[$key]) AS yes, "
             "apoc.coll.contains($falseValues, $entity[$key]) AS no WHERE e[$key] IS NOT NULL AND NOT (yes AND no) "
             "SET e[$key] = CASE WHEN yes OR no THEN yes END"},
    {"apoc.refactor.categorize", QY_INPUTS({"sourceKey", "STRING"}, {"type", "STRING"}, {"outgoing", "BOOLEAN"},
     {"label", "STRING"}, {"targetKey", "STRING"}, {"copiedKeys", "LIST"}, {"batchSize", "INTEGER"}),
     .access = QY_WRITES, .call = qy_call_body,
     .description = "Replaces a property by a relationship to a node for its value.",
     .example = "CALL apoc.refactor.categorize('born', 'BORN_IN', true, 'Year', 'number', [], 1000)",
     .body = "MATCH (e) WHERE e[$sourceKey] IS NOT NULL CALL (e) { "
             "CALL apoc.merge.node([$label], apoc.map.fromValues([$targetKey, e[$sourceKey]])) YIELD node "
             "WITH node, CASE WHEN $outgoing THEN [e, node] ELSE [node, e] END AS ends WHERE node <> e "
             "CALL apoc.merge.relationship(ends[0], $type, {}, {}, ends[1]) YIELD rel "
             "FOREACH (k IN [c IN $copiedKeys WHERE c <> $targetKey AND e[c] = coalesce(node[c], e[c])] | "
             "SET node[k] = coalesce(node[k], e[k]) SET e[k] = null) WITH * SET e[$sourceKey] = null }"},
    {"apoc.nodes.rels", QY_INPUTS({"rels", "ANY"}), QY_OUTPUTS({"rel", "RELATIONSHIP"}),
     .call = qy_apoc_call_on_relationships, .description = "Finds relationships by their ids.",
     .example = "MATCH ()-[r]->() CALL apoc.nodes.rels([elementId(r)]) YIELD rel RETURN type(rel)",
     .body = "UNWIND $rels AS e RETURN e"},
    {"apoc.nodes.get", QY_INPUTS({"nodes", "ANY"}), QY_OUTPUTS({"node", "NODE"}), .call = qy_apoc_call_on_nodes,
     .description = "Finds nodes by their ids.",
     .example = "MATCH (p:Person) CALL apoc.nodes.get([elementId(p)]) YIELD node RETURN node.name",
     .body = "UNWIND $nodes AS e RETURN e"},
    {"apoc.nodes.delete", QY_INPUTS({"nodes", "ANY"}, {"batchSize", "INTEGER"}), QY_OUTPUTS({"value", "INTEGER"}),
     .access = QY_WRITES, .call = qy_apoc_call_on_nodes, .description = "Deletes nodes with their relationships.",
     .example = "MATCH (p:Person) CALL apoc.nodes.delete(p, 1000) YIELD value RETURN value",
     .body = "UNWIND $nodes AS e DETACH DELETE e RETURN count(*)"},
    {"apoc.nodes.link", QY_INPUTS({"nodes", "LIST"}, {"type", "STRING"}, {"config", "MAP"}), .optional_count = 1,
     .access = QY_WRITES, .call = qy_call_body, .description = "Connects each node to the next.",
     .example = "MATCH (f:Film) WITH collect(f) AS films CALL apoc.nodes.link(films, 'NEXT', {avoidDuplicates: true})",
     .body = "UNWIND range(1, size($nodes) - 1) AS i WITH $nodes[i - 1] AS a, $nodes[i] AS b "
             "FOREACH (x IN CASE WHEN $config.avoidDuplicates THEN [1] END | MERGE (a)-[:$($type)]->(b)) "
             "FOREACH (x IN CASE WHEN $config.avoidDuplicates THEN [] ELSE [1] END | CREATE (a)-[:$($type)]->(b))"},
    {"apoc.atomic.add", ATOMIC({"value", "NUMBER"}), UPDATED("e[$propertyName] + $value"),
     .description = "Adds to a property.",
     .example = "MATCH (p:Person) CALL apoc.atomic.add(p, 'born', 1) YIELD newValue RETURN newValue"},
    {"apoc.atomic.subtract", ATOMIC({"value", "NUMBER"}), UPDATED("e[$propertyName] - $value"),
     .description = "Subtracts from a property.",
     .example = "MATCH (p:Person) CALL apoc.atomic.subtract(p, 'born', 1) YIELD newValue RETURN newValue"},
    {"apoc.atomic.concat", ATOMIC({"value", "STRING"}), UPDATED("toString(old) + $value"),
     .description = "Appends to a property.",
     .example = "MATCH (p:Person) CALL apoc.atomic.concat(p, 'name', 'a') YIELD newValue RETURN newValue"},
    {"apoc.atomic.insert", ATOMIC({"position", "INTEGER"}, {"value", "ANY"}),
     UPDATED("([] + old)[.." POSITION_IF("$position >= 0") "] + [$value] + ([] + old)[$position..]"),
     .description = "Inserts an item into a property.",
     .example = "CREATE (n:Tag {at: [1]}) WITH n CALL apoc.atomic.insert(n, 'at', 0, 2) YIELD newValue RETURN newValue"},
    {"apoc.atomic.remove", ATOMIC({"position", "INTEGER"}),
     UPDATED("apoc.coll.remove(old, " POSITION_IF("0 <= $position < size(old)") ")"),
     .description = "Removes an item from a property.",
     .example = "CREATE (n:Tag {at: [1, 2]}) WITH n CALL apoc.atomic.remove(n, 'at', 0) YIELD newValue RETURN newValue"},
    {"apoc.atomic.update", ATOMIC({"operation", "STRING"}),
     UPDATED("apoc.cypher.runFirstColumnSingle('RETURN ' + $operation, {n: e})"),
     .description = "Sets a property to an expression, in which `n` is the element.",
     .example = "MATCH (p:Person) CALL apoc.atomic.update(p, 'born', 'n.born + 1') YIELD newValue RETURN newValue"},
    {0},
};
/* clang-format on */
