/*
 * apoc.create, apoc.merge and apoc.refactor. They write only through clauses, and so have their checks, counts and
 * recorded reads.
 */
#include "query/apoc/apoc.h"
#include "query/graph/graph_impl.h"

/* Runs the body with its first argument as a list of elements, of the output's kind. */
static sluice_status on_elements(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                 qy_value *rows, sluice_error *err)
{
    const qy_kind kind = qy_field_kinds(self->outputs) == T(NODE) ? QY_NODE : QY_RELATIONSHIP;
    return qy_apoc_call_on_elements(self, graph, kind, arguments, arena, rows, err);
}

/* MERGE plans its search from the keys in its text. So the names and keys are written in place of the body's `?`. */
static sluice_status merge(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                           qy_value *rows, sluice_error *err)
{
    qy_context *cx = qy_caller_context(graph);
    const bool is_node = qy_field_kinds(self->inputs) == T(LIST);
    const qy_value identity = arguments[is_node ? 1 : 2];
    const char *gap = strchr(self->body, '?');
    qy_procedure complete = *self;
    qy_values parts = {0};
    qy_value text;
    if (is_node && identity.length == 0)
        return APOC_FAIL(cx, "%s needs at least one identifying property", self->name);
    PF_TRY(QY_PUSH(cx, &parts, qy_string(self->body, (size_t)(gap - self->body))));
    for (size_t i = 0; i < (is_node ? arguments[0].length : 1); i++)
        PF_TRY(qy_apoc_add_name(cx, ":", is_node ? arguments[0].items[i] : arguments[1], &parts));
    for (size_t i = 0; i < identity.length; i++) {
        PF_TRY(qy_apoc_add_name(cx, i ? ", " : " {", identity.entries[i].key, &parts));
        PF_TRY(qy_apoc_add_name(cx, ": $identProps.", identity.entries[i].key, &parts));
    }
    PF_TRY(QY_PUSH(cx, &parts, qy_cstring(identity.length ? "}" : "")));
    PF_TRY(QY_PUSH(cx, &parts, qy_string(gap + 1, strlen(gap)))); /* with the zero byte */
    PF_TRY(qy_apoc_join(cx, &parts, &text));
    complete.body = text.text;
    return qy_call_body(&complete, graph, arguments, arena, rows, err);
}

sluice_status qy_apoc_count_changes(qy_context *cx, const qy_changes *before, bool rules, qy_value *ret)
{
    enum { RULE_COUNTS = 4 };
#define COUNT(name, member)                                                                                            \
    ((qy_entry){qy_cstring(name), qy_integer((int64_t)(cx->graph->changes.member - before->member))})
    qy_entry counts[] = {COUNT("nodesCreated", nodes_created),
                         COUNT("nodesDeleted", nodes_deleted),
                         COUNT("relationshipsCreated", relationships_created),
                         COUNT("relationshipsDeleted", relationships_deleted),
                         COUNT("propertiesSet", properties_set),
                         COUNT("labelsAdded", labels_added),
                         COUNT("labelsRemoved", labels_removed),
                         COUNT("constraintsAdded", constraints_added),
                         COUNT("constraintsRemoved", constraints_removed),
                         {qy_cstring("indexesAdded"), qy_integer(0)}, /* no caller may change an index */
                         {qy_cstring("indexesRemoved"), qy_integer(0)}};
#undef COUNT
    PF_TRY(qy_map(cx, counts, sizeof counts / sizeof *counts - (rules ? 0 : RULE_COUNTS), ret));
    return qy_copy(cx->graph, cx->arena, *ret, ret, cx->err);
}

/* Puts the counts of changes before each merged element. */
static sluice_status merge_and_count(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                     pf_arena *arena, qy_value *rows, sluice_error *err)
{
    qy_context *cx = qy_caller_context(graph);
    const qy_changes before = graph->changes;
    qy_procedure plain = *self;
    qy_value parts[2], pair;
    plain.output_count = 1;
    PF_TRY(merge(&plain, graph, arguments, arena, &parts[1], err));
    PF_TRY(qy_apoc_count_changes(cx, &before, true, &parts[0]));
    PF_TRY(qy_list(cx, parts, 2, &pair));
    return qy_apoc_evaluate(cx, "RETURN [row IN $x[1] | [$x[0], row[0]]]", pair, rows);
}

/* clang-format off */
#define MERGE_ACTIONS \
    "ON CREATE SET e += coalesce($onCreateProps, {}) ON MATCH SET e += coalesce($onMatchProps, {}) RETURN e"
#define ALONE(column, type)      QY_OUTPUTS({column, type}), .call = merge
#define WITH_STATS(column, type) QY_OUTPUTS({"stats", "MAP"}, {column, type}), .call = merge_and_count
#define MERGE_NODE(name, result) \
    {name, QY_INPUTS({"labels", "LIST"}, {"identProps", "MAP"}, {"onCreateProps", "MAP"}, {"onMatchProps", "MAP"}), \
     result("node", "NODE"), .optional_count = 2, .access = QY_WRITES, \
     .description = "Matches or creates a node.", \
     .example = "CALL " name "(['Person'], {name: 'Ann'}) YIELD node RETURN node.born", \
     .body = "MERGE (e?) " MERGE_ACTIONS}
#define MERGE_RELATIONSHIP(name, result) \
    {name, QY_INPUTS({"startNode", "NODE"}, {"relType", "STRING"}, {"identProps", "MAP"}, {"onCreateProps", "MAP"}, \
     {"endNode", "NODE"}, {"onMatchProps", "MAP"}), result("rel", "RELATIONSHIP"), .optional_count = 1, \
     .access = QY_WRITES, .description = "Matches or creates a relationship.", \
     .example = "MATCH (a)-->(b) CALL " name "(a, 'RATED', {}, {}, b) YIELD rel RETURN rel.review", \
     .body = "WITH $startNode AS a, $endNode AS b MERGE (a)-[e?]->(b) " MERGE_ACTIONS}
#define GIVEN_LABELS "[l IN coalesce($labels, []) WHERE l IS NOT NULL]"
#define SET_EACH(list) \
    REFUSE("size($keys) > coalesce(size($values), 0)", "each key needs a value", "") \
    "UNWIND " list " AS e FOREACH (i IN " POSITIONS("$keys") " | SET e[$keys[i]] = $values[i]) RETURN e"
#define REMOVE_EACH(list) "UNWIND " list " AS e FOREACH (k IN $keys | SET e[k] = null) RETURN e"

/* Binds `group` to the distinct elements, `kept` to the first, and `merged` to its new properties. In a map
 * of policies, a property's own name comes first, and then the longest pattern that matches it. */
#define COMBINED(list, default_policy) \
    "WITH apoc.coll.toSet(" list ") AS group WHERE size(group) > 0 " \
    "CALL (group) { " \
    "  UNWIND group AS e UNWIND keys(e) AS k WITH k, collect(e[k]) AS values " \
    "  WITH *, coalesce(apoc.convert.toMap($config.properties), " \
    "    {`.*`: coalesce($config.properties, '" default_policy "')}) AS policies " \
    "  WITH *, toLower(coalesce(policies[k], COLLECT { UNWIND keys(policies) AS p WITH p WHERE k =~ p " \
    "    RETURN policies[p] ORDER BY size(p) DESC }[0], 'overwrite')) AS policy " \
    REFUSE("NOT policy IN ['discard', 'overwrite', 'override', 'combine']", \
           "the policy must be discard, overwrite or combine, not %s", "policy") \
    "  WITH *, CASE WHEN policy = 'combine' AND size(values) > 1 " \
    "    THEN apoc.coll.toSet(apoc.coll.flatten(values)) END AS items " \
    "  RETURN apoc.map.fromPairs(collect([k, CASE WHEN policy = 'discard' THEN values[0] " \
    "    WHEN items IS NULL THEN last(values) " \
    "    WHEN size(items) <> 1 OR $config.singleElementAsArray THEN items ELSE items[0] END])) AS merged } " \
    "WITH *, group[0] AS kept "
/* clang-format on */

/* clang-format off */
const qy_procedure qy_apoc_writers[] = {
    MERGE_NODE("apoc.merge.node", ALONE),
    MERGE_NODE("apoc.merge.node.eager", ALONE),
    MERGE_NODE("apoc.merge.nodeWithStats", WITH_STATS),
    MERGE_NODE("apoc.merge.nodeWithStats.eager", WITH_STATS),
    MERGE_RELATIONSHIP("apoc.merge.relationship", ALONE),
    MERGE_RELATIONSHIP("apoc.merge.relationship.eager", ALONE),
    MERGE_RELATIONSHIP("apoc.merge.relationshipWithStats", WITH_STATS),
    MERGE_RELATIONSHIP("apoc.merge.relationshipWithStats.eager", WITH_STATS),
    {"apoc.create.node", QY_INPUTS({"labels", "LIST"}, {"props", "MAP"}), QY_OUTPUTS({"node", "NODE"}),
     .access = QY_WRITES, .call = qy_call_body, .description = "Creates a node.",
     .example = "CALL apoc.create.node(['Film'], {title: 'Big'}) YIELD node RETURN node.title",
     .body = "CREATE (e:$(coalesce($labels, [])) $props) RETURN e"},
    {"apoc.create.nodes", QY_INPUTS({"labels", "LIST"}, {"props", "LIST"}), QY_OUTPUTS({"node", "NODE"}),
     .access = QY_WRITES, .call = qy_call_body, .description = "Creates a node for each map.",
     .example = "CALL apoc.create.nodes(['Film'], [{title: 'Big'}]) YIELD node RETURN node.title",
     .body = "UNWIND $props AS props CALL apoc.create.node($labels, props) YIELD node RETURN node"},
    {"apoc.create.relationship", QY_INPUTS({"from", "NODE"}, {"relType", "STRING"}, {"props", "MAP"}, {"to", "NODE"}),
     QY_OUTPUTS({"rel", "RELATIONSHIP"}), .access = QY_WRITES, .call = qy_call_body,
     .description = "Creates a relationship.",
     .example = "MATCH (a)-->(b) CALL apoc.create.relationship(a, 'SAW', {}, b) YIELD rel RETURN type(rel)",
     .body = "WITH $from AS a, $to AS b CREATE (a)-[e:$($relType) $props]->(b) RETURN e"},
    {"apoc.create.addLabels", QY_INPUTS({"nodes", "ANY"}, {"labels", "LIST"}), QY_OUTPUTS({"node", "NODE"}),
     .access = QY_WRITES, .call = on_elements, .description = "Adds labels.",
     .example = "MATCH (p:Person) CALL apoc.create.addLabels(p, ['Fan']) YIELD node RETURN labels(node)",
     .body = "UNWIND $nodes AS e SET e:$(" GIVEN_LABELS ") RETURN e"},
    {"apoc.create.removeLabels", QY_INPUTS({"nodes", "ANY"}, {"labels", "LIST"}), QY_OUTPUTS({"node", "NODE"}),
     .access = QY_WRITES, .call = on_elements, .description = "Removes labels.",
     .example = "MATCH (p:Person) CALL apoc.create.removeLabels(p, ['Person']) YIELD node RETURN labels(node)",
     .body = "UNWIND $nodes AS e REMOVE e:$(" GIVEN_LABELS ") RETURN e"},
    {"apoc.create.setLabels", QY_INPUTS({"nodes", "ANY"}, {"labels", "LIST"}), QY_OUTPUTS({"node", "NODE"}),
     .access = QY_WRITES, .call = on_elements, .description = "Replaces all labels.",
     .example = "MATCH (p:Person) CALL apoc.create.setLabels(p, ['Fan']) YIELD node RETURN labels(node)",
     .body = "UNWIND $nodes AS e REMOVE e:$(apoc.coll.subtract(labels(e), $labels)) SET e:$($labels) RETURN e"},
    {"apoc.create.setProperty", QY_INPUTS({"nodes", "ANY"}, {"key", "STRING"}, {"value", "ANY"}),
     QY_OUTPUTS({"node", "NODE"}), .access = QY_WRITES, .call = on_elements, .description = "Sets a property.",
     .example = "MATCH (p:Person) CALL apoc.create.setProperty(p, 'age', 36) YIELD node RETURN node.age",
     .body = "UNWIND $nodes AS e SET e[$key] = $value RETURN e"},
    {"apoc.create.setRelProperty", QY_INPUTS({"rels", "ANY"}, {"key", "STRING"}, {"value", "ANY"}),
     QY_OUTPUTS({"rel", "RELATIONSHIP"}), .access = QY_WRITES, .call = on_elements, .description = "Sets a property.",
     .example = "MATCH ()-[r]->() CALL apoc.create.setRelProperty(r, 'stars', 5) YIELD rel RETURN rel.stars",
     .body = "UNWIND $rels AS e SET e[$key] = $value RETURN e"},
    {"apoc.create.setProperties", QY_INPUTS({"nodes", "ANY"}, {"keys", "LIST"}, {"values", "LIST"}),
     QY_OUTPUTS({"node", "NODE"}), .access = QY_WRITES, .call = on_elements, .description = "Sets properties.",
     .example = "MATCH (p:Person) CALL apoc.create.setProperties(p, ['age'], [36]) YIELD node RETURN node.age",
     .body = SET_EACH("$nodes")},
    {"apoc.create.setRelProperties", QY_INPUTS({"rels", "ANY"}, {"keys", "LIST"}, {"values", "LIST"}),
     QY_OUTPUTS({"rel", "RELATIONSHIP"}), .access = QY_WRITES, .call = on_elements, .description = "Sets properties.",
     .example = "MATCH ()-[r]->() CALL apoc.create.setRelProperties(r, ['stars'], [5]) YIELD rel RETURN rel.stars",
     .body = SET_EACH("$rels")},
    {"apoc.create.removeProperties", QY_INPUTS({"nodes", "ANY"}, {"keys", "LIST"}), QY_OUTPUTS({"node", "NODE"}),
     .access = QY_WRITES, .call = on_elements, .description = "Removes properties.",
     .example = "MATCH (p:Person) CALL apoc.create.removeProperties(p, ['born']) YIELD node RETURN keys(node)",
     .body = REMOVE_EACH("$nodes")},
    {"apoc.create.removeRelProperties", QY_INPUTS({"rels", "ANY"}, {"keys", "LIST"}),
     QY_OUTPUTS({"rel", "RELATIONSHIP"}), .access = QY_WRITES, .call = on_elements,
     .description = "Removes properties.",
     .example = "MATCH ()-[r]->() CALL apoc.create.removeRelProperties(r, ['mood']) YIELD rel RETURN keys(rel)",
     .body = REMOVE_EACH("$rels")},
    {"apoc.convert.setJsonProperty", QY_INPUTS({"node", "NODE"}, {"key", "STRING"}, {"value", "ANY"}),
     .access = QY_WRITES, .call = qy_call_body, .description = "Stores a value as JSON text.",
     .example = "MATCH (p:Person) CALL apoc.convert.setJsonProperty(p, 'settings', {dark: true})",
     .body = "WITH $node AS e SET e[$key] = apoc.convert.toJson($value)"},
    {"apoc.refactor.mergeRelationships", QY_INPUTS({"rels", "LIST"}, {"config", "MAP"}),
     QY_OUTPUTS({"rel", "RELATIONSHIP"}), .optional_count = 1, .access = QY_WRITES, .call = on_elements,
     .description = "Merges parallel relationships into the first.",
     .example = "MATCH (a)-[r]->(b) CREATE (a)-[s:RATED {stars: 5}]->(b) WITH * CALL "
                "apoc.refactor.mergeRelationships([r, s]) YIELD rel RETURN rel.stars",
     .body = COMBINED("$rels", "combine")
             REFUSE("any(r IN group WHERE startNode(r) <> startNode(kept) OR endNode(r) <> endNode(kept))",
                    "the relationships must have the same endpoints", "")
             "FOREACH (r IN tail(group) | DELETE r) SET kept += merged RETURN kept"},
    /* The other nodes are deleted before the first gets their values, which may be unique. */
    {"apoc.refactor.mergeNodes", QY_INPUTS({"nodes", "LIST"}, {"config", "MAP"}), QY_OUTPUTS({"node", "NODE"}),
     .optional_count = 1, .access = QY_WRITES, .call = on_elements,
     .description = "Merges nodes, with their labels and relationships, into the first.",
     .example = "MATCH (f:Film) WITH f ORDER BY f.title WITH collect(f) AS films CALL "
                "apoc.refactor.mergeNodes(films, {properties: 'combine', mergeRels: true}) YIELD node RETURN "
                "node.title",
     .body = COMBINED("$nodes", "overwrite")
             "WITH *, apoc.coll.toSet(apoc.coll.flatten([n IN group | labels(n)])) AS names "
             "CALL (group) { WITH * WHERE NOT $config.preserveExistingSelfRels AND NOT $config.produceSelfRel "
             "AND $config.mergeRels AND size(group) > 1 UNWIND group AS n MATCH (n)-[r]->(n) DELETE r } "
             "CALL (group, kept) { UNWIND tail(group) AS n MATCH (n)-[r]-() WITH DISTINCT r "
             "WITH r, type(r) AS type, properties(r) AS props, startNode(r) = endNode(r) AS loop, "
             "[n IN [startNode(r), endNode(r)] | CASE WHEN n IN $nodes THEN kept ELSE n END] AS ends "
             "WHERE loop OR ends[0] <> ends[1] OR coalesce($config.produceSelfRel, true) DELETE r "
             "WITH * CALL apoc.create.relationship(ends[0], type, props, ends[1]) YIELD rel RETURN count(*) AS "
             "moved } "
             "FOREACH (n IN tail(group) | DETACH DELETE n) SET kept += merged, kept:$(names) "
             "WITH * CALL (group, kept) { WITH * WHERE $config.mergeRels AND size(group) > 1 MATCH (kept)-[r]-() "
             "WITH [startNode(r), type(r), endNode(r)] AS link, collect(DISTINCT r) AS rels WHERE size(rels) > 1 "
             "CALL apoc.refactor.mergeRelationships(rels, $config) YIELD rel RETURN count(*) AS joined } "
             "RETURN kept"},
    {0},
};
/* clang-format on */
