/*
 * apoc.meta, apoc.schema and db.schema. They describe the elements and not the stored types, so an open graph's
 * layout never shows. There are no virtual elements: a map or a list stands for each.
 */
#include "query/apoc/apoc.h"
#include "query/graph/graph_unique.h"

/* After its outputs, each row of the body has a schema command to run, or null. */
static sluice_status run_commands(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                  qy_value *rows, sluice_error *err)
{
    qy_context *cx = qy_caller_context(graph);
    PF_TRY(qy_call_body(self, graph, arguments, arena, rows, err));
    for (size_t i = 0; i < rows->length; i++) {
        const qy_value command = rows->items[i].items[self->output_count];
        if (command.kind != QY_NULL)
            PF_TRY(qy_run_nested(cx, command, qy_null(), &(qy_value){0}));
    }
    qy_graph_note_definition(graph, NULL); /* a nested statement may be freed; the commit checks the rows */
    return SLUICE_OK;
}

/* clang-format off */
#define LABEL_COUNTS \
    "COLLECT { MATCH (n) WITH labels(n) AS names, count(*) AS n UNWIND names AS name " \
    "WITH name, sum(n) AS n RETURN [name, n] ORDER BY name }"
#define TYPE_COUNTS "COLLECT { MATCH ()-[r]->() WITH type(r) AS name, count(*) AS n RETURN [name, n] ORDER BY name }"
/* Rows of `start`, `type` and `end`. */
#define LINKS \
    "MATCH (a)-[r]->(b) WITH DISTINCT labels(a) AS starts, type(r) AS type, labels(b) AS ends " \
    "UNWIND starts AS start UNWIND ends AS end WITH DISTINCT start, type, end ORDER BY start, type, end "
#define RULES(procedure) "CALL " procedure "() YIELD name, type, entityType, labelsOrTypes, properties "
#define RULED(procedure) \
    "COLLECT { " RULES(procedure) "UNWIND labelsOrTypes AS l UNWIND properties AS p " \
    "RETURN [toLower(entityType), l, p] }"
#define RULES_OF_LABEL(procedure, value) \
    "COLLECT { " RULES(procedure) "WHERE entityType = 'NODE' AND label IN labelsOrTypes RETURN " value " }"
/* A constraint appears twice: as itself, and as its `index`. */
#define ALL_RULES \
    "CALL () { " RULES("db.indexes") "RETURN *, true AS index " \
    "UNION " RULES("db.constraints") "UNWIND [true, false] AS index " \
    "RETURN name, CASE WHEN index THEN 'RANGE' ELSE type END AS type, entityType, labelsOrTypes, properties, index } "
#define RULE_TITLE "':' + apoc.text.join(labelsOrTypes, ',') + '(' + apoc.text.join(properties, ',') + ')'"
#define KIND(value) "split(apoc.meta.cypher.type(" value "), ' ')[0]"
#define CHOSEN(name, included, excluded) \
    "coalesce(" name " IN nullIf($config." included ", []), true) " \
    "AND coalesce(NOT " name " IN $config." excluded ", true) "

#define META_GRAPH \
    "WITH [c IN " LABEL_COUNTS " WHERE " CHOSEN("c[0]", "includeLabels", "excludeLabels") "] AS labels, " \
    "  apoc.map.fromPairs(" TYPE_COUNTS ") AS counts " \
    "WITH *, [c IN labels | c[0]] AS chosen " \
    "RETURN [c IN labels | {name: c[0], count: c[1]}], COLLECT { " LINKS \
    "  WHERE start IN chosen AND end IN chosen AND " CHOSEN("type", "includeRels", "excludeRels") \
    "  RETURN {start: start, type: type, end: end, count: counts[type]} }"

/* From rows of `e` and its `owner` to rows of `owner`, `key`, `types`, `mandatory`, and `n` of `total` elements. */
#define TYPE_PROPERTIES \
    "WITH owner, [k IN keys(e) | [k, apoc.meta.cypher.type(e[k])]] AS shape, count(*) AS n " \
    "WITH owner, sum(n) AS total, collect([shape, n]) AS shapes " \
    "UNWIND shapes AS s UNWIND CASE WHEN size(shapes) = 1 AND s[0] = [] THEN [null] ELSE s[0] END AS p " \
    "WITH owner, total, p[0] AS key, sum(s[1]) AS n, collect(DISTINCT split(p[1], ' ')) AS kinds ORDER BY owner, key " \
    "WITH owner, key, n, total, key IS NOT NULL AND n = total AS mandatory, nullIf([k IN kinds | CASE last(k) " \
    "  WHEN 'INTEGER' THEN 'Long' WHEN 'FLOAT' THEN 'Double' ELSE apoc.text.upperCamelCase(last(k)) END " \
    "  + CASE WHEN size(k) > 1 THEN 'Array' ELSE '' END], []) AS types "
/* For APOC a property is mandatory only under a constraint on existence, which no label has. */
#define OBSERVED_FIELDS \
    {"propertyName", "STRING"}, {"propertyTypes", "LIST"}, {"mandatory", "BOOLEAN"}, \
    {"propertyObservations", "INTEGER"}, {"totalObservations", "INTEGER"}
#define OBSERVED "key, types, false, CASE WHEN key IS NULL THEN 0 ELSE n END, total"
#define HAS_CHOSEN_LABEL(node) "any(l IN labels(" node ") WHERE " CHOSEN("l", "includeLabels", "excludeLabels") ") "

const qy_procedure qy_apoc_schemas[] = {
    {"apoc.meta.data", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"label", "STRING"}, {"property", "STRING"},
     {"count", "INTEGER"}, {"unique", "BOOLEAN"}, {"index", "BOOLEAN"}, {"existence", "BOOLEAN"}, {"type", "STRING"},
     {"array", "BOOLEAN"}, {"sample", "LIST"}, {"left", "INTEGER"}, {"right", "INTEGER"}, {"other", "LIST"},
     {"otherLabels", "LIST"}, {"elementType", "STRING"}), .optional_count = 1, .call = qy_call_body,
     .description = "Describes properties and relationships from `sample` nodes per label (1,000; -1: all).",
     .example = "CALL apoc.meta.data() YIELD label, property, type WHERE property = 'born' RETURN label, type",
     .body = "WITH " RULED("db.constraints") " AS unique, " RULED("db.indexes") " AS indexed "
             "CALL () { MATCH (n) UNWIND labels(n) AS name "
             "WITH name, collect(n) AS ns, toInteger(coalesce($config.sample, 1000)) AS most "
             "WITH name, [i IN range(0, size(ns) - 1, CASE WHEN most > 0 THEN 1 + (size(ns) - 1) / most ELSE 1 "
             "END) | ns[i]] AS ns "
             "CALL (name, ns) { UNWIND ns AS n MATCH (n)-[r]->(m) "
             "WITH n, type(r) AS t, count(*) AS out, collect(DISTINCT labels(m)) AS far "
             "WITH *, COUNT { MATCH (n)<-[s]-() WHERE type(s) = t } AS back "
             "WITH t, {count: count(*), array: max(out) > 1, left: sum(out) / count(*), right: sum(back) / "
             "count(*), "
             "other: apoc.coll.toSet(apoc.coll.flatten(collect(DISTINCT far), true))} AS link "
             "UNWIND [['node', name, t], ['relationship', t, name]] AS key RETURN key, link, 'RELATIONSHIP' AS "
             "type "
             "UNION ALL UNWIND ns AS n UNWIND keys(n) AS k "
             "RETURN ['node', name, k] AS key, null AS link, " KIND("n[k]") " AS type "
             "UNION ALL UNWIND ns AS n MATCH (n)-[r]->() UNWIND keys(r) AS k "
             "RETURN ['relationship', type(r), k] AS key, null AS link, " KIND("r[k]") " AS type } "
             "RETURN key, link, collect(DISTINCT type)[0] AS type } "
             "RETURN key[1], key[2], coalesce(link.count, 0), key IN unique, key IN unique OR key IN indexed, "
             "false, type, "
             "coalesce(link.array, type = 'LIST'), null, coalesce(link.left, 0), coalesce(link.right, 0), "
             "coalesce(link.other, []), [], key[0]"},
    {"apoc.meta.schema", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"value", "MAP"}), .optional_count = 1,
     .call = qy_call_body, .description = "Returns `apoc.meta.data` as one map, by label and type.",
     .example = "CALL apoc.meta.schema() YIELD value RETURN value.Film.relationships.RATED.labels AS raters",
     .body = "CALL apoc.meta.data($config) YIELD label, property, count, unique, index, type, array, left, other, "
             "elementType "
             "WITH *, {type: type, existence: false, indexed: index} AS about "
             "UNWIND CASE WHEN type <> 'RELATIONSHIP' THEN [[elementType + ':' + label, property, "
             "CASE elementType WHEN 'node' THEN about {.*, unique} ELSE about {.*, array} END]] "
             "WHEN elementType = 'node' THEN [['out:' + label, property, other]] + [o IN other | ['in:' + o, "
             "property, label]] END AS fact "
             "WITH fact[0] AS owner, fact[1] AS key, collect(fact[2]) AS values "
             "WITH owner, apoc.map.fromPairs(collect([key, CASE WHEN owner STARTS WITH 'in:' THEN values ELSE "
             "values[0] END])) AS map "
             "WITH apoc.map.fromPairs(collect([owner, map])) AS facts "
             "WITH facts, apoc.map.fromPairs(" LABEL_COUNTS ") AS labels, apoc.map.fromPairs(" TYPE_COUNTS ") AS "
             "types "
             "RETURN apoc.map.fromPairs([l IN keys(labels) | [l, {type: 'node', count: labels[l], labels: [], "
             "properties: coalesce(facts['node:' + l], {}), relationships: apoc.map.fromPairs(COLLECT { "
             "UNWIND ['in', 'out'] AS d WITH d, facts[d + ':' + l] AS links UNWIND keys(links) AS t "
             "RETURN [t, {direction: d, count: types[t], labels: links[t], properties: "
             "coalesce(facts['relationship:' + t], {})}] })}]] "
             "+ [t IN keys(types) | [t + CASE WHEN labels[t] IS NULL THEN '' ELSE ' (RELATIONSHIP)' END, "
             "{type: 'relationship', count: types[t], properties: coalesce(facts['relationship:' + t], {})}]])"},
    {"apoc.meta.graph", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"nodes", "LIST"}, {"relationships", "LIST"}),
     .optional_count = 1, .call = qy_call_body,
     .description = "Lists the labels and the types that connect them, as maps.",
     .example = "CALL apoc.meta.graph() YIELD relationships", .body = META_GRAPH},
    {"apoc.meta.graphSample", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"nodes", "LIST"}, {"relationships", "LIST"}),
     .optional_count = 1, .call = qy_call_body, .description = "Returns `apoc.meta.graph`.",
     .example = "CALL apoc.meta.graphSample() YIELD nodes", .body = META_GRAPH},
    {"apoc.meta.nodeTypeProperties", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"nodeType", "STRING"},
     {"nodeLabels", "LIST"}, OBSERVED_FIELDS), .optional_count = 1, .call = qy_call_body,
     .description = "Counts the properties of each set of labels.",
     .example = "CALL apoc.meta.nodeTypeProperties({includeLabels: ['Person']}) YIELD propertyName, propertyTypes",
     .body = "MATCH (e) WHERE " HAS_CHOSEN_LABEL("e")
             "AND CASE WHEN coalesce($config.includeRels, $config.excludeRels) IS NULL THEN true "
             "ELSE NOT EXISTS { (e)--() } "
             "OR EXISTS { (e)-[r]-() WHERE " CHOSEN("type(r)", "includeRels", "excludeRels") "} END "
             "WITH labels(e) AS names, collect(e) AS group "
             "WITH apoc.coll.sort(names) AS owner, group UNWIND group AS e " TYPE_PROPERTIES
             "RETURN apoc.text.join([l IN owner | ':`' + l + '`'], ''), owner, " OBSERVED},
    {"apoc.meta.relTypeProperties", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"relType", "STRING"},
     {"sourceNodeLabels", "LIST"}, {"targetNodeLabels", "LIST"}, OBSERVED_FIELDS), .optional_count = 1,
     .call = qy_call_body, .description = "Counts the properties of each relationship type, by its endpoints' labels.",
     .example = "CALL apoc.meta.relTypeProperties() YIELD targetNodeLabels, propertyName",
     .body = "MATCH (a)-[e]->(b) WHERE " HAS_CHOSEN_LABEL("a") "AND " CHOSEN("type(e)", "includeRels", "excludeRels")
             "WITH type(e) AS type, labels(a) AS starts, labels(b) AS ends, collect(e) AS group "
             "WITH [type, apoc.coll.sort(starts), apoc.coll.sort(ends)] AS owner, group UNWIND group AS e "
             TYPE_PROPERTIES "RETURN ':`' + owner[0] + '`', owner[1], owner[2], " OBSERVED},
    {"apoc.meta.subGraph", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"nodes", "LIST"}, {"relationships", "LIST"}),
     .call = qy_call_body, .description = "Restricts `apoc.meta.graph` to some labels or types.",
     .example = "CALL apoc.meta.subGraph({excludeLabels: ['Person']})", .body = META_GRAPH},
    {"apoc.meta.stats", QY_OUTPUTS({"labelCount", "INTEGER"}, {"relTypeCount", "INTEGER"}, {"nodeCount", "INTEGER"},
     {"relCount", "INTEGER"}, {"labels", "MAP"}, {"relTypes", "MAP"}, {"relTypesCount", "MAP"},
     {"propertyKeyCount", "INTEGER"}, {"stats", "MAP"}),
     .call = qy_call_body,
     .description = "Counts nodes and relationships. The last two columns need `YIELD`.",
     .example = "CALL apoc.meta.stats() YIELD labels, relCount",
     .body = "WITH " LABEL_COUNTS " AS labels, " TYPE_COUNTS " AS types "
             "WITH apoc.map.fromPairs(types) AS types, {labelCount: size(labels), relTypeCount: size(types), "
             "nodeCount: COUNT { MATCH () }, relCount: COUNT { ()-->() }, labels: apoc.map.fromPairs(labels), "
             "propertyKeyCount: COUNT { CALL db.propertyKeys() YIELD propertyKey RETURN propertyKey }, "
             "relTypes: apoc.map.fromPairs(COLLECT { MATCH (a)-[r]->(b) "
             "WITH labels(a) AS starts, ')-[:' + type(r) + ']->(' AS link, labels(b) AS ends, count(*) AS n "
             "UNWIND [link] + [l IN starts | ':' + l + link] + [l IN ends | link + ':' + l] AS key "
             "WITH key, sum(n) AS n RETURN ['(' + key + ')', n] })} AS s "
             "RETURN s.labelCount, s.relTypeCount, s.nodeCount, s.relCount, s.labels, s.relTypes, types, "
             "s.propertyKeyCount, s"},
    {"apoc.schema.nodes", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"name", "STRING"}, {"label", "ANY"},
     {"properties", "LIST"}, {"status", "STRING"}, {"type", "STRING"}, {"failure", "STRING"},
     {"populationProgress", "FLOAT"}, {"size", "INTEGER"}, {"valuesSelectivity", "FLOAT"},
     {"userDescription", "STRING"}), .optional_count = 1, .call = qy_call_body,
     .description = "Lists the indexes and constraints of nodes.",
     .example = "CALL apoc.schema.nodes({labels: ['Person']}) YIELD name, type, size",
     .body = ALL_RULES "WITH * WHERE entityType = 'NODE' AND any(l IN labelsOrTypes WHERE "
             CHOSEN("l", "labels", "excludeLabels") ") "
             "CALL (*) { UNWIND CASE WHEN index THEN labelsOrTypes END AS l MATCH (n:$(l)) "
             "WHERE all(p IN properties WHERE n[p] IS NOT NULL) "
             "RETURN count(*) AS size, count(DISTINCT CASE type WHEN 'RANGE' THEN [p IN properties | n[p]] ELSE n "
             "END) AS values } "
             "RETURN " RULE_TITLE " AS title, "
             "CASE size(labelsOrTypes) WHEN 1 THEN labelsOrTypes[0] ELSE labelsOrTypes END, properties, "
             "CASE WHEN index THEN 'ONLINE' ELSE '' END, type, 'NO FAILURE', 100.0 * toInteger(index), size, "
             "CASE size WHEN 0 THEN 1.0 * toInteger(index) ELSE 1.0 * values / size END, name ORDER BY title, type"},
    {"apoc.schema.relationships", QY_INPUTS({"config", "MAP"}), QY_OUTPUTS({"name", "STRING"}, {"type", "STRING"},
     {"properties", "LIST"}, {"status", "STRING"}, {"relationshipType", "ANY"}), .optional_count = 1,
     .call = qy_call_body, .description = "Lists the indexes and constraints of relationships.",
     .example = "CALL apoc.schema.relationships() YIELD name, type",
     .body = ALL_RULES "WITH * WHERE entityType = 'RELATIONSHIP' AND any(l IN labelsOrTypes WHERE "
             CHOSEN("l", "relationships", "excludeRelationships") ") "
             "RETURN " RULE_TITLE " AS title, type, properties, CASE WHEN index THEN 'ONLINE' ELSE '' END, "
             "CASE size(labelsOrTypes) WHEN 1 THEN labelsOrTypes[0] ELSE labelsOrTypes END ORDER BY title, type"},
    {"apoc.schema.assert", QY_INPUTS({"indexes", "MAP"}, {"constraints", "MAP"}, {"dropExisting", "BOOLEAN"}),
     QY_OUTPUTS({"label", "ANY"}, {"key", "STRING"}, {"keys", "LIST"}, {"unique", "BOOLEAN"}, {"action", "STRING"}),
     .optional_count = 1, .access = QY_DEFINES, .call = run_commands,
     .description = "Creates these rules, and by default drops all others but keys and vector indexes.",
     .example = "CALL apoc.schema.assert({Film: ['title']}, {Person: ['name']}, false)",
     .body = "CALL () { UNWIND [false, true] AS unique WITH *, CASE WHEN unique THEN $constraints ELSE $indexes "
             "END AS map "
             "UNWIND keys(map) AS label UNWIND map[label] AS key "
             REFUSE("apoc.meta.cypher.type([] + key) <> 'LIST OF STRING'",
                    "each rule of %s must be a property name or a list of them", "label")
             "RETURN [label] AS labels, [] + key AS keys, unique, null AS name, null AS special "
             "UNION " RULES("db.indexes") "WHERE type <> 'VECTOR' "
             "RETURN labelsOrTypes AS labels, properties AS keys, false AS unique, name, "
             "CASE WHEN type <> 'RANGE' OR entityType <> 'NODE' THEN name END AS special "
             "UNION " RULES("db.constraints") "WHERE type ENDS WITH 'UNIQUENESS' "
             "RETURN labelsOrTypes AS labels, properties AS keys, true AS unique, name, "
             "CASE WHEN entityType <> 'NODE' THEN name END AS special } "
             "WITH labels, keys, unique, special, collect(name) AS names, count(*) > count(name) AS wanted "
             "WHERE wanted OR coalesce($dropExisting, true) UNWIND CASE WHEN wanted THEN [names[0]] ELSE names "
             "END AS name "
             "WITH *, CASE WHEN unique THEN 'CONSTRAINT ' ELSE 'INDEX ' END AS kind, "
             "'(' + apoc.text.join([k IN keys | 'n.' + " QUOTED("k") "], ', ') + ')' AS tuple, "
             "CASE WHEN name IS NULL THEN 'CREATED' WHEN wanted THEN 'KEPT' ELSE 'DROPPED' END AS action "
             "RETURN CASE size(labels) WHEN 1 THEN labels[0] ELSE labels END, CASE size(keys) WHEN 1 THEN keys[0] "
             "END, "
             "keys, unique, action, CASE action WHEN 'DROPPED' THEN 'DROP ' + kind + " QUOTED("name") " + ' IF "
             "EXISTS' "
             "WHEN 'CREATED' THEN 'CREATE ' + kind + 'IF NOT EXISTS FOR (n:' + " QUOTED("labels[0]")
             "+ CASE WHEN unique THEN ') REQUIRE ' + tuple + ' IS UNIQUE' ELSE ') ON ' + tuple END END "
             "ORDER BY wanted, unique, labels, keys"},
    {"apoc.schema.properties.distinct", QY_INPUTS({"label", "STRING"}, {"key", "STRING"}),
     QY_OUTPUTS({"value", "LIST"}), .call = qy_call_body, .description = "Lists a property's distinct values.",
     .example = "CALL apoc.schema.properties.distinct('Film', 'title')",
     .body = "MATCH (n:$($label)) WITH DISTINCT n[$key] AS value ORDER BY value RETURN collect(value)"},
    {"apoc.schema.properties.distinctCount", QY_INPUTS({"label", "STRING"}, {"key", "STRING"}),
     QY_OUTPUTS({"label", "STRING"}, {"key", "STRING"}, {"value", "ANY"}, {"count", "INTEGER"}), .optional_count = 2,
     .call = qy_call_body, .description = "Counts each value of a property, by default of all indexed ones.",
     .example = "CALL apoc.schema.properties.distinctCount('Film', 'title')",
     .body = "UNWIND " RULED("db.indexes") " + " RULED("db.constraints") " + [['node', $label, $key]] AS rule "
             "WITH DISTINCT rule[0] AS entity, rule[1] AS label, rule[2] AS key WHERE entity = 'node' AND label <> '' "
             "AND key <> '' AND coalesce($label, '') IN ['', label] AND coalesce($key, '') IN ['', key] "
             "MATCH (n:$(label)) WHERE n[key] IS NOT NULL "
             "RETURN label, key, n[key] AS value, count(*) ORDER BY label, key, value"},
    {"db.schema.visualization", QY_OUTPUTS({"nodes", "LIST"}, {"relationships", "LIST"}), .call = qy_call_body,
     .description = "Lists the labels as maps, and their connections as lists of start, type and end.",
     .example = "CALL db.schema.visualization() YIELD relationships RETURN [r IN relationships | [r[0].name, "
                "r[1], r[2].name]] AS links",
     .body = "CALL db.labels() YIELD label WITH collect({name: label, "
             "indexes: " RULES_OF_LABEL("db.indexes", "apoc.text.join(properties, ',')") ", "
             "constraints: " RULES_OF_LABEL("db.constraints", "name") "}) AS nodes "
             "WITH nodes, apoc.map.groupBy(nodes, 'name') AS named "
             "RETURN nodes, COLLECT { " LINKS "RETURN [named[start], type, named[end]] }"},
    {"db.schema.nodeTypeProperties", QY_OUTPUTS({"nodeType", "STRING"}, {"nodeLabels", "LIST"},
     {"propertyName", "STRING"}, {"propertyTypes", "LIST"}, {"mandatory", "BOOLEAN"}), .call = qy_call_body,
     .description = "Lists the properties of each set of labels.",
     .example = "CALL db.schema.nodeTypeProperties() YIELD nodeLabels, propertyName, propertyTypes WHERE "
                "propertyName = 'born'",
     .body = "MATCH (e) WITH labels(e) AS names, collect(e) AS group "
             "WITH apoc.coll.sort(names) AS owner, group UNWIND group AS e " TYPE_PROPERTIES
             "RETURN apoc.text.join([l IN owner | ':`' + l + '`'], ''), owner, key, types, mandatory"},
    {"db.schema.relTypeProperties", QY_OUTPUTS({"relType", "STRING"}, {"propertyName", "STRING"},
     {"propertyTypes", "LIST"}, {"mandatory", "BOOLEAN"}), .call = qy_call_body,
     .description = "Lists the properties of each relationship type.",
     .example = "CALL db.schema.relTypeProperties() YIELD propertyName, propertyTypes",
     .body = "MATCH ()-[e]->() WITH e, type(e) AS owner " TYPE_PROPERTIES
             "RETURN ':`' + owner + '`', key, types, mandatory"},
    {0},
};
/* clang-format on */
