/*
 * The procedures of apoc.coll, apoc.text, apoc.math and apoc.graph, and other small ones that only compute rows.
 */
#include "query/apoc/apoc.h"

/* clang-format off */
#define LISTS QY_OUTPUTS({"value", "LIST"}), .call = qy_call_body
/* `source` binds g to a map of nodes and relationships. */
#define GRAPH(name, text, arguments, source, ...) \
    {"apoc.graph." name, QY_INPUTS(__VA_ARGS__), QY_OUTPUTS({"graph", "MAP"}), .call = qy_call_body, \
     .description = "Makes a map of " text ".", \
     .example = "MATCH p = ()-->() CALL apoc.graph." name "(" arguments "'g', {}) YIELD graph RETURN size(graph.nodes)", \
     .body = source " RETURN g {.*, name: $name, properties: $props}"}
#define NAMED {"name", "STRING"}, {"props", "MAP"}

const qy_procedure qy_apoc_rows[] = {
    {"apoc.coll.partition", QY_INPUTS({"list", "LIST"}, {"size", "INTEGER"}), LISTS,
     .description = "Splits a list into batches.", .example = "CALL apoc.coll.partition([1, 2, 3], 2)",
     .body = "UNWIND apoc.coll.partition($list, $size) AS part RETURN part"},
    {"apoc.coll.split", QY_INPUTS({"list", "LIST"}, {"separator", "ANY"}), LISTS,
     .description = "Splits a list at an item, and drops empty parts.",
     .example = "CALL apoc.coll.split([1, 0, 2, 3], 0)",
     .body = "UNWIND apoc.coll.pairsMin([-1] + [i IN " POSITIONS("$list") " WHERE $list[i] = $separator] "
             "+ size($list)) AS ends WITH $list[ends[0] + 1..ends[1]] AS part WHERE size(part) > 0 RETURN part"},
    {"apoc.coll.zipToRows", QY_INPUTS({"list", "LIST"}, {"other", "LIST"}), LISTS,
     .description = "Pairs items by position.", .example = "CALL apoc.coll.zipToRows([1, 2], ['a'])",
     .body = "UNWIND " POSITIONS("$list") " AS i RETURN [$list[i], $other[i]]"},
    {"apoc.coll.pairWithOffset", QY_INPUTS({"list", "LIST"}, {"offset", "INTEGER"}), LISTS,
     .description = "Pairs each item with the one at an offset.", .example = "CALL apoc.coll.pairWithOffset([1, 2], 1)",
     .body = "UNWIND apoc.coll.pairWithOffset($list, $offset) AS pair RETURN pair"},
    {"apoc.create.uuids", QY_INPUTS({"count", "INTEGER"}), QY_OUTPUTS({"row", "INTEGER"}, {"uuid", "STRING"}),
     .call = qy_call_body, .description = "Makes random UUIDs.",
     .example = "CALL apoc.create.uuids(2) YIELD uuid RETURN count(DISTINCT uuid)",
     .body = "UNWIND range(1, $count) AS i RETURN i - 1, randomUUID()"},
    {"apoc.text.phoneticDelta", QY_INPUTS({"text", "STRING"}, {"other", "STRING"}), QY_OUTPUTS({"phonetic1", "STRING"},
     {"phonetic2", "STRING"}, {"delta", "INTEGER"}), .call = qy_call_body,
     .description = "Counts the positions at which two Soundex codes agree.",
     .example = "CALL apoc.text.phoneticDelta('Robert', 'Rubin')",
     .body = "WITH [t IN [$text, $other] | apoc.text.phonetic(apoc.text.replace(t, '[^A-Za-z]', ''))] AS codes "
             "RETURN codes[0], codes[1], CASE WHEN codes[0] <> '' AND codes[1] <> '' "
             "THEN 4 - apoc.text.hammingDistance(codes[0], codes[1]) ELSE 0 END"},
    {"apoc.math.regr", QY_INPUTS({"label", "STRING"}, {"propertyY", "STRING"}, {"propertyX", "STRING"}),
     QY_OUTPUTS({"r2", "FLOAT"}, {"avgX", "FLOAT"}, {"avgY", "FLOAT"}, {"slope", "FLOAT"}), .call = qy_call_body,
     .description = "Fits a line to two properties, by least squares.",
     .example = "CREATE (:Dot {x: 1, y: 2}), (:Dot {x: 2, y: 5}) WITH 1 AS done CALL apoc.math.regr('Dot', 'y', 'x') "
                "YIELD slope RETURN slope",
     .body = "MATCH (n:$($label)) WITH n[$propertyX] * 1.0 AS x, n[$propertyY] * 1.0 AS y WHERE x + y IS NOT NULL "
             "WITH 1.0 * sum(x) / count(*) AS mx, 1.0 * sum(y) / count(*) AS my, collect([x, y]) AS points "
             "CALL (*) { UNWIND points AS p WITH p[0] - mx AS dx, p[1] - my AS dy "
             "RETURN 1.0 * sum(dx * dy) AS xy, sum(dx * dx) AS xx, sum(dy * dy) AS yy } "
             "RETURN (xy / xx) * (xy / yy), mx, my, xy / xx"},
    GRAPH("fromPath", "a path's elements", "p, ", "WITH {nodes: nodes($path), relationships: relationships($path)} AS g",
          {"path", "PATH"}, NAMED),
    GRAPH("fromPaths", "the elements of paths", "[p], ", "WITH apoc.agg.graph($paths) AS g", {"paths", "LIST"}, NAMED),
    GRAPH("fromData", "these elements", "nodes(p), [], ",
          "WITH {nodes: apoc.coll.toSet($nodes), relationships: apoc.coll.toSet($rels)} AS g",
          {"nodes", "LIST"}, {"rels", "LIST"}, NAMED),
    GRAPH("fromDB", "all elements", "",
          "WITH {nodes: COLLECT { MATCH (n) RETURN n }, relationships: [()-[r]->() | r]} AS g", NAMED),
    {"apoc.help", QY_INPUTS({"part", "STRING"}), QY_OUTPUTS({"type", "STRING"}, {"name", "STRING"}, {"text", "STRING"},
     {"signature", "STRING"}), .call = qy_call_body,
     .description = "Finds APOC's functions and procedures by name, or with a final `+` also by description.",
     .example = "CALL apoc.help('soundex+') YIELD type, name",
     .body = "CALL () { CALL dbms.procedures() YIELD name, description, signature RETURN *, 'procedure' AS type "
             "UNION ALL CALL dbms.functions() YIELD name, description, signature RETURN *, 'function' AS type } "
             "WITH *, toLower(trim(rtrim(coalesce($part, ''), '+'))) AS part WHERE name STARTS WITH 'apoc.' "
             "AND (toLower(name) CONTAINS part OR $part ENDS WITH '+' AND toLower(description) CONTAINS part) "
             "RETURN type, name, description, signature ORDER BY type DESC, name"},
    {0},
};
/* clang-format on */
