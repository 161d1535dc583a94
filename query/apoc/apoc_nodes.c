/*
 * The functions that read the graph beyond their arguments: a node's relationships, counts, and the schema's rules.
 */
#include "query/apoc/apoc.h"
#include "query/apoc/path_filter.h"

static sluice_status sum_degrees(const qy_call *call, qy_type_filter filter, qy_value *ret)
{
    qy_context *cx = call->cx;
    if (call->arguments[0].kind == QY_NULL)
        return SLUICE_OK;
    *ret = qy_integer(0);
    QY_EACH (step, filter) {
        uint64_t count;
        PF_TRY(qy_spend(cx->graph, 1, cx->err));
        PF_TRY(qy_graph_degree(cx->graph, qy_ref_of(call->arguments[0]), step, &count, cx->err));
        ret->integer += (int64_t)count;
    }
    return SLUICE_OK;
}

static sluice_status count_by_filter(const qy_call *call, qy_value *ret)
{
    qy_type_filter filter;
    PF_TRY(qy_read_type_filter(call->cx, qy_apoc_text_or(call, 1, ""), &filter));
    return sum_degrees(call, filter, ret);
}

/* The variant is the direction. */
static sluice_status count_by_type(const qy_call *call, qy_value *ret)
{
    const qy_value type = qy_apoc_text_or(call, 1, "");
    qy_name name = {.text = type.text, .length = type.length};
    qy_step step = {.types = {&name, type.length > 0}, .direction = call->function->variant};
    return sum_degrees(call, (qy_type_filter){.items = &step, .count = 1}, ret);
}

static sluice_status test_connection(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value start = call->arguments[0], end = call->arguments[1];
    const qy_ref target = qy_ref_of(end);
    qy_type_filter filter;
    *ret = qy_boolean(false);
    if (start.kind == QY_NULL || end.kind == QY_NULL)
        return SLUICE_OK;
    *ret = qy_boolean(qy_is_element(start, target));
    PF_TRY(qy_read_type_filter(cx, qy_apoc_text_or(call, 2, ""), &filter));
    for (size_t i = 0; i < filter.count && !ret->boolean; i++) {
        qy_hops hops = {0};
        PF_TRY(qy_spend(cx->graph, 1, cx->err));
        const sluice_status status =
            qy_graph_expand(cx->graph, qy_ref_of(start), &filter.items[i], &target, &hops, cx->err);
        *ret = qy_boolean(hops.count > 0);
        PF_ARRAY_FREE(&hops);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status test_deletion(const qy_call *call, qy_value *ret)
{
    const qy_value element = call->arguments[0];
    *ret = qy_boolean(element.kind == QY_NULL || qy_graph_is_deleted(call->cx->graph, qy_ref_of(element)));
    return SLUICE_OK;
}

/* clang-format off */
#define READS (QY_READS_GRAPH | QY_TAKES_NULL)
#define FOR_EACH_NODE(key, function) \
    "WITH 1 AS one WHERE $nodes IS NOT NULL RETURN COLLECT { CALL apoc.nodes.get($nodes) YIELD node " \
    "WITH node, " function "(node, $filter) AS value WHERE value IS NOT NULL RETURN {node: node, " key ": value} }"
#define HAS_RULE(procedure, entity) \
    "EXISTS { CALL " procedure "() YIELD entityType, labelsOrTypes, properties " \
    "WHERE entityType = '" entity "' AND $name IN labelsOrTypes AND properties = $properties RETURN 1 }"
#define RULE_TEST(name, description, arguments, condition) \
    {{"apoc.schema." name, 2, 2, {T(STRING), T(LIST)}, T(BOOLEAN), qy_body, READS, 0, {"name", "properties"}, \
      description, "apoc.schema." name arguments}, "RETURN " condition}
#define RULE_TESTS(name, entity, arguments) \
    RULE_TEST(name ".constraintExists", "Tests for a constraint.", arguments, HAS_RULE("db.constraints", entity)), \
    RULE_TEST(name ".indexExists", "Tests for an index, also that of a constraint.", arguments, \
              HAS_RULE("db.indexes", entity) " OR " HAS_RULE("db.constraints", entity))

const qy_apoc_function qy_apoc_nodes[] = {
    {{"apoc.node.degree", 1, 2, {T(NODE), T(STRING)}, T(INTEGER), count_by_filter, READS, 0, {"node", "filter"},
      "Counts the relationships that pass a filter.", "apoc.node.degree(ann, 'RATED>')"}, NULL},
    {{"apoc.node.degree.in", 1, 2, {T(NODE), T(STRING)}, T(INTEGER), count_by_type, READS, ST_IN, {"node", "type"},
      "Counts incoming relationships.", "apoc.node.degree.in(ann)"}, NULL},
    {{"apoc.node.degree.out", 1, 2, {T(NODE), T(STRING)}, T(INTEGER), count_by_type, READS, ST_OUT, {"node", "type"},
      "Counts outgoing relationships.", "apoc.node.degree.out(ann, 'RATED')"}, NULL},
    {{"apoc.node.relationship.exists", 1, 2, {T(NODE), T(STRING)}, T(BOOLEAN), qy_body, READS, 0, {"node", "filter"},
      "Tests for a relationship.", "apoc.node.relationship.exists(ann, '<RATED')"},
      "RETURN apoc.node.degree($node, $filter) > 0"},
    {{"apoc.node.relationship.types", 1, 2, {T(NODE), T(STRING)}, T(LIST), qy_body, READS, 0, {"node", "filter"},
      "Lists the types of a node's relationships.", "apoc.node.relationship.types(ann)"},
      "WITH $node AS n WHERE n IS NOT NULL RETURN CASE WHEN $filter <> '' "
      "THEN [p IN split($filter, '|') WHERE apoc.node.degree(n, p) > 0 | " TYPE_IN_FILTER("p") "] "
      "ELSE COLLECT { MATCH (n)-[r]-() RETURN DISTINCT type(r) AS type ORDER BY type } END"},
    {{"apoc.node.relationships.exist", 1, 2, {T(NODE), T(STRING)}, T(MAP), qy_body, READS, 0, {"node", "filter"},
      "Tests each alternative of a filter.", "apoc.node.relationships.exist(ann, 'RATED')"},
      "WITH $node AS n WHERE n IS NOT NULL AND $filter <> '' RETURN apoc.map.fromPairs(COLLECT { "
      "UNWIND split($filter, '|') AS p WITH p, " TYPE_IN_FILTER("p") " AS type "
      "RETURN [CASE WHEN p CONTAINS '<' THEN '<' + type WHEN p CONTAINS '>' THEN type + '>' ELSE type END, "
      "apoc.node.degree(n, p) > 0] })"},
    {{"apoc.nodes.relationship.types", 1, 2, {QY_ANY, T(STRING)}, T(LIST), qy_body, READS, 0, {"nodes", "filter"},
      "Lists the types of relationships for each node.", "apoc.nodes.relationship.types([ann])[0].types"},
      FOR_EACH_NODE("types", "apoc.node.relationship.types")},
    {{"apoc.nodes.relationships.exist", 1, 2, {QY_ANY, T(STRING)}, T(LIST), qy_body, READS, 0, {"nodes", "filter"},
      "Tests a filter's alternatives for each node.", "apoc.nodes.relationships.exist([ann], 'RATED')[0].exists"},
      FOR_EACH_NODE("exists", "apoc.node.relationships.exist")},
    {{"apoc.nodes.connected", 2, 3, {T(NODE), T(NODE), T(STRING)}, T(BOOLEAN), test_connection, READS, 0,
      {"start", "end", "filter"}, "Tests whether two nodes are adjacent or the same.",
      "apoc.nodes.connected(ann, up, 'RATED>')"}, NULL},
    {{"apoc.nodes.isDense", 1, 1, {T(NODE)}, T(BOOLEAN), qy_body, READS, 0, {"node"},
      "Tests for 50 or more relationships.", "apoc.nodes.isDense(ann)"}, "RETURN apoc.node.degree($node) >= 50"},
    {{"apoc.any.isDeleted", 1, 1, {QY_ENTITIES}, T(BOOLEAN), test_deletion, READS, 0, {"element"},
      "Tests whether an element has been deleted.", "apoc.any.isDeleted(ann)"}, NULL},
    {{"apoc.map.fromNodes", 2, 2, {T(STRING), T(STRING)}, T(MAP), qy_body, QY_READS_GRAPH, 0, {"label", "key"},
      "Maps each value of a property to its node.", "apoc.map.fromNodes('Person', 'name').Ann.born"},
      "MATCH (n:$($label)) RETURN apoc.map.groupBy(collect(n), $key)"},
    {{"apoc.meta.nodes.count", 0, 2, {T(LIST), T(MAP)}, T(INTEGER), qy_body, READS, 0, {"labels", "config"},
      "Adds the counts of labels. With `includeRels`, it counts their nodes that have such a relationship.",
      "apoc.meta.nodes.count(['Film'])"},
      "WITH apoc.text.join(coalesce($config.includeRels, $config.rels, []), '|') AS filter "
      "UNWIND coalesce(nullIf($labels, []), COLLECT { CALL db.labels() YIELD label RETURN label }) AS name "
      "WITH * WHERE name IS NOT NULL MATCH (n:$(trim(name))) RETURN count(CASE filter WHEN '' THEN 1 END) "
      "+ count(DISTINCT CASE WHEN filter = '' THEN null WHEN apoc.node.degree(n, filter) > 0 THEN n END)"},
    RULE_TESTS("node", "NODE", "('Person', ['name'])"),
    RULE_TESTS("relationship", "RELATIONSHIP", "('RATED', ['review'])"),
    {.body = NULL},
};
/* clang-format on */
