/*
 * apoc.neighbors, apoc.algo and apoc.search. Each is a rewrite to MATCH, apoc.path or algo.cheapestPath.
 */
#include "query/apoc/apoc.h"

/* clang-format off */
#define NEIGHBORS(name, column, type, text, shown, rest) \
    {"apoc.neighbors." name, QY_INPUTS({"node", "NODE"}, {"relTypes", "STRING"}, {"distance", "INTEGER"}), \
     QY_OUTPUTS({column, type}), .optional_count = 2, .call = qy_call_body, .description = text, \
     .example = "MATCH (p:Person) CALL apoc.neighbors." name "(p, 'RATED>', 1) YIELD " column " RETURN " shown, \
     .body = "WITH coalesce($distance, 1) AS most WHERE most > 0 AND $relTypes <> '' " rest}
#define REACHED(least) \
    "CALL apoc.path.subgraphNodes($node, {relationshipFilter: $relTypes, minLevel: " least ", maxLevel: most}) " \
    "YIELD node RETURN node"
/* Unlike REACHED, these paths include a loop at the start. */
#define FIRST_HOPS "CALL apoc.path.expand($node, $relTypes, '', 1, 1) YIELD path "
#define AT_HOP \
    "CALL (most) { WITH * WHERE most = 1 " FIRST_HOPS "RETURN last(nodes(path)) AS node " \
    "UNION WITH * WHERE most > 1 " REACHED("most") " } RETURN node"
/* Binds `levels` to a map from each distance, as a string, to its nodes. */
#define LEVELS \
    "WITH most, apoc.map.fromPairs(COLLECT { CALL (most) { " FIRST_HOPS "RETURN path UNION ALL " \
    "CALL apoc.path.spanningTree($node, {relationshipFilter: $relTypes, minLevel: 2, maxLevel: most}) " \
    "YIELD path RETURN path } WITH length(path) AS hop, collect(DISTINCT last(nodes(path))) AS nodes " \
    "RETURN [toString(hop), nodes] }) AS levels "
#define LEVEL "coalesce(levels[toString(hop)], [])"

#define ENDS {"startNode", "NODE"}, {"endNode", "NODE"}, {"relTypes", "STRING"}
#define CHEAPEST_PATH \
    REFUSE("$pathCount <> 1", "only one cheapest path can be found", "") \
    "UNWIND split(coalesce($relTypes, ''), '|') AS p WITH collect(" TYPE_IN_FILTER("p") ") AS types, " \
    "collect(DISTINCT CASE WHEN p CONTAINS '<' THEN 'in' WHEN p CONTAINS '>' THEN 'out' ELSE 'both' END) AS ways " \
    REFUSE("size(ways) > 1", "all types of a weighted path must have the same direction", "") \
    "CALL algo.cheapestPath($startNode, $endNode, {types: CASE WHEN NOT '' IN types THEN types END, " \
    "direction: ways[0], weight: $weightProperty}) YIELD path, cost RETURN path, cost"

/* The operator becomes a part of a statement, so only the listed ones pass. */
#define SEARCH(name, text, result) \
    {name, QY_INPUTS({"labelPropertyMap", "ANY"}, {"operator", "STRING"}, {"value", "ANY"}), \
     QY_OUTPUTS({"node", "NODE"}), .call = qy_call_body, .description = text, \
     .example = "CALL " name "({Person: 'name', Film: ['title']}, 'starts with', 'An') YIELD node RETURN node.name", \
     .body = "WITH replace(toLower(trim($operator)), 'exact', '=') AS operator, CASE WHEN $labelPropertyMap IS :: STRING " \
        "THEN apoc.convert.fromJsonMap($labelPropertyMap) ELSE $labelPropertyMap END AS map " \
        REFUSE("NOT coalesce(operator, '') IN ['=', '<>', '<', '<=', '>', '>=', '=~', 'contains', 'starts with', " \
               "'ends with']", "the operator must be a comparison, not %s", "$operator") \
        "UNWIND keys(map) AS label UNWIND map[label] AS key " \
        "CALL apoc.cypher.run('MATCH (n:' + " QUOTED("label") " + ') WHERE n.' + " QUOTED("key") \
        " + operator + ' $sought RETURN n', {sought: $value}) YIELD value RETURN " result}

const qy_procedure qy_apoc_searches[] = {
    NEIGHBORS("tohop", "node", "NODE", "Lists the nodes within a distance.", "node.title", REACHED("1")),
    NEIGHBORS("tohop.count", "value", "INTEGER", "Counts the nodes within a distance.", "value",
              "RETURN COUNT { " REACHED("1") " }"),
    NEIGHBORS("athop", "node", "NODE", "Lists the nodes at a distance.", "node.title", AT_HOP),
    NEIGHBORS("athop.count", "value", "INTEGER", "Counts the nodes at a distance.", "value",
              "RETURN COUNT { " AT_HOP " }"),
    NEIGHBORS("byhop", "nodes", "LIST", "Lists the nodes at each distance.", "size(nodes)",
              LEVELS "UNWIND range(1, most) AS hop RETURN " LEVEL),
    NEIGHBORS("byhop.count", "value", "LIST", "Counts the nodes at each distance.", "value",
              LEVELS "RETURN COLLECT { UNWIND range(1, most) AS hop RETURN size(" LEVEL ") }"),
    {"apoc.algo.dijkstra", QY_INPUTS(ENDS, {"weightProperty", "STRING"}, {"defaultWeight", "FLOAT"},
     {"pathCount", "INTEGER"}), QY_OUTPUTS({"path", "PATH"}, {"weight", "FLOAT"}), .optional_count = 2,
     .call = qy_call_body, .description = "Calls `algo.cheapestPath`, so a missing weight is an error.",
     .example = "CREATE (a:Town)-[:ROAD {km: 7}]->(b:Town) WITH * CALL apoc.algo.dijkstra(a, b, 'ROAD>', 'km') "
                "YIELD weight RETURN weight",
     .body = CHEAPEST_PATH},
    {"apoc.algo.allSimplePaths", QY_INPUTS(ENDS, {"maxLength", "INTEGER"}), QY_OUTPUTS({"path", "PATH"}),
     .call = qy_call_body, .description = "Lists the paths between two nodes that repeat no node.",
     .example = "MATCH (p:Person), (f:Film) CALL apoc.algo.allSimplePaths(p, f, '', 3) YIELD path RETURN f.title",
     .body = "WITH $endNode AS end WHERE end IS NOT NULL AND $maxLength >= 0 "
             "CALL apoc.path.expandConfig($startNode, {relationshipFilter: $relTypes, terminatorNodes: [end], "
             "filterStartNode: true, maxLevel: $maxLength, uniqueness: 'NODE_PATH'}) YIELD path RETURN path"},
    {"apoc.algo.cover", QY_INPUTS({"nodes", "ANY"}), QY_OUTPUTS({"rel", "RELATIONSHIP"}),
     .call = qy_apoc_call_on_nodes, .description = "Lists the relationships between these nodes.",
     .example = "MATCH (n) WITH collect(n) AS nodes CALL apoc.algo.cover(nodes) YIELD rel RETURN type(rel)",
     .body = "UNWIND " RELATIONSHIPS_AMONG("$nodes") " AS rel RETURN rel"},
    SEARCH("apoc.search.node", "Finds nodes by any of several properties.", "DISTINCT value.n"),
    SEARCH("apoc.search.nodeAll", "Lists a node once for each property that matches.", "value.n"),
    {0},
};
/* clang-format on */
