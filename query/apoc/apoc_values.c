/*
 * apoc.convert, and the functions on paths and on values of any kind.
 */
#include "query/apoc/apoc.h"
#include "query/value/convert.h"

#define JSON_OF(x, members)                                                                                            \
    "apoc.map.clean({id: toString(id(" x ")), properties: properties(" x "), " members "}, [], [{}, []])"
#define NODE_JSON(x) JSON_OF(x, "type: 'node', labels: labels(" x ")")

/* Replaces each node, relationship and point by the map that APOC writes for it. */
static sluice_status describe_elements(qy_context *cx, qy_value *value)
{
    static const char node[] = "RETURN " NODE_JSON("$x");
    static const char relationship[] = "WITH startNode($x) AS a, endNode($x) AS b RETURN " JSON_OF(
        "$x", "type: 'relationship', label: type($x), start: " NODE_JSON("a") ", end: " NODE_JSON("b"));
    static const char point[] =
        "WITH CASE WHEN $x.crs ENDS WITH '3d' THEN $x.z END AS z RETURN CASE WHEN $x.crs STARTS WITH 'wgs' "
        "THEN {crs: $x.crs, latitude: $x.y, longitude: $x.x, height: z} ELSE {crs: $x.crs, x: $x.x, y: $x.y, z: z} END";
    qy_value *parts;
    if (value->kind == QY_POINT)
        return qy_apoc_evaluate(cx, point, *value, value);
    if (qy_has_kind(*value, QY_ENTITIES))
        PF_TRY(qy_apoc_evaluate(cx, value->kind == QY_NODE ? node : relationship, *value, value));
    if (!qy_has_kind(*value, QY_CONTAINERS))
        return qy_copy(cx->graph, cx->arena, *value, value, cx->err); /* so that the arena's limit bounds the JSON */
    PF_TRY(qy_visit(cx->graph, *value, cx->err));
    PF_TRY(PF_ARENA_NEW(cx->arena, parts, qy_part_count(*value), cx->err));
    for (size_t i = 0; i < qy_part_count(*value); i++) {
        parts[i] = value->items[i];
        PF_TRY(describe_elements(cx, &parts[i]));
    }
    return value->kind == QY_MAP ? qy_map(cx, (qy_entry *)parts, value->length, value)
                                 : qy_list(cx, parts, value->length, value);
}

static sluice_status to_json(const qy_call *call, qy_value *ret)
{
    qy_value value = call->arguments[0];
    pf_buffer text = {0};
    PF_TRY(describe_elements(call->cx, &value));
    sluice_status status = qy_to_json(call->cx, value, QY_JSON_PLAIN, &text);
    if (status == SLUICE_OK)
        status = qy_string_copy(call->cx, text.data, text.length, ret);
    pf_buffer_free(&text);
    return status;
}

static sluice_status type_name(const qy_call *call, qy_value *ret)
{
    static const char *const names[QY_KINDS] = {"NULL",
                                                "MAP",
                                                "NODE",
                                                "RELATIONSHIP",
                                                "LIST",
                                                "PATH",
                                                "LIST OF INTEGER",
                                                "DATE_TIME",
                                                "LOCAL_DATE_TIME",
                                                "DATE",
                                                "TIME",
                                                "LOCAL_TIME",
                                                "DURATION",
                                                "STRING",
                                                "BOOLEAN",
                                                "INTEGER",
                                                "FLOAT",
                                                "POINT"};
    const qy_value value = call->arguments[0];
    *ret = qy_cstring(names[value.kind]);
    if (value.kind != QY_LIST)
        return SLUICE_OK;
    bool uniform = value.length > 0;
    for (size_t i = 1; uniform && i < value.length; i++)
        uniform = value.items[i].kind == value.items[0].kind;
    return qy_apply(call->cx, QY_ADD, qy_cstring("LIST OF "), qy_cstring(uniform ? names[value.items[0].kind] : "ANY"),
                    ret);
}

static sluice_status path_elements(const qy_call *call, qy_value *ret)
{
    return qy_list(call->cx, call->arguments[0].items, call->arguments[0].length, ret);
}

static sluice_status create_path(const qy_call *call, qy_value *ret)
{
    const qy_value steps = call->count > 1 ? call->arguments[1] : qy_null();
    const size_t count = 2 * (size_t)steps.length + 1;
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(call->cx->arena, items, count, call->cx->err));
    items[0] = call->arguments[0];
    for (size_t i = 1; i < count; i += 2) {
        qy_ref from, to;
        items[i] = steps.items[i / 2];
        if (items[i].kind != QY_RELATIONSHIP)
            return APOC_FAIL(call->cx, "a path is made of relationships, not of %s", qy_kind_name(items[i].kind));
        PF_TRY(qy_graph_endpoints(call->cx->graph, qy_ref_of(items[i]), &from, &to, call->cx->err));
        if (!qy_is_element(items[i - 1], from) && !qy_is_element(items[i - 1], to))
            return APOC_FAIL(call->cx, "relationship %zu does not continue the path", i / 2 + 1);
        items[i + 1] = qy_node(qy_is_element(items[i - 1], from) ? to : from);
    }
    *ret = qy_path(items, count);
    return SLUICE_OK;
}

/* clang-format off */
#define CASTS(name, kind, example) \
    {{"apoc.convert.to" name, 1, 1, {QY_ANY}, T(kind), qy_body, 0, 0, {"value"}, \
      "Returns a value of that type, or null.", "apoc.convert.to" name "(" example ") = " example}, \
      "RETURN CASE WHEN $value IS :: " #kind " THEN $value END"}, \
    {{"apoc.convert.to" name "List", 1, 1, {QY_ANY}, T(LIST), qy_body, 0, 0, {"list"}, \
      "Replaces the items of other types by null.", "apoc.convert.to" name "List([1])"}, \
      "RETURN [x IN [] + $list | CASE WHEN x IS :: " #kind " THEN x END]"}

const qy_apoc_function qy_apoc_values[] = {
    {{"apoc.convert.toJson", 1, 1, {QY_ANY}, T(STRING), to_json, QY_TAKES_NULL, 0, {"value"}, "Writes JSON.",
      "apoc.convert.toJson({a: [1, null]})"}, NULL},
    {{"apoc.convert.toMap", 1, 1, {QY_ANY}, T(MAP), qy_body, 0, 0, {"value"}, "Returns the properties, or null.",
      "apoc.convert.toMap(ann)"},
      "RETURN CASE WHEN apoc.meta.cypher.type($value) IN ['MAP', 'NODE', 'RELATIONSHIP'] THEN properties($value) "
      "END"},
    {{"apoc.convert.toList", 1, 1, {QY_ANY}, T(LIST), qy_body, 0, 0, {"value"}, "Wraps a value that is no list.",
      "apoc.convert.toList(1)"}, "RETURN [] + $value"},
    {{"apoc.convert.toSet", 1, 1, {T(LIST)}, T(LIST), qy_body, 0, 0, {"list"}, "Removes duplicates.",
      "apoc.convert.toSet([1, 1])"}, "RETURN apoc.coll.toSet($list)"},
    CASTS("Node", NODE, "ann"),
    CASTS("Relationship", RELATIONSHIP, "rated"),
    {{"apoc.convert.toSortedJsonMap", 1, 2, {T(MAP) | T(NODE), T(BOOLEAN)}, T(STRING), qy_body, 0, 0,
      {"map", "ignoreCase"}, "Writes JSON with sorted keys.", "apoc.convert.toSortedJsonMap({a: 1, B: 2})"},
      "RETURN '{' + apoc.text.join([p IN apoc.map.sortedProperties($map, coalesce($ignoreCase, true)) | "
      "apoc.convert.toJson(p[0]) + ':' + apoc.convert.toJson(p[1])], ',') + '}'"},
    {{"apoc.create.uuid", 0, 0, {0}, T(STRING), qy_body, QY_RANDOM, 0, {0}, "Calls `randomUUID`.",
      "size(apoc.create.uuid())"}, "RETURN randomUUID()"},
    {{"apoc.meta.cypher.type", 1, 1, {QY_ANY}, T(STRING), type_name, QY_TAKES_NULL, 0, {"value"},
      "Names a value's type.", "apoc.meta.cypher.type([1])"}, NULL},
    {{"apoc.meta.cypher.isType", 2, 2, {QY_ANY, T(STRING)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"value", "type"},
      "Tests a value's type.", "apoc.meta.cypher.isType(1, 'INTEGER')"},
      "RETURN apoc.meta.cypher.type($value) = toUpper($type)"},
    {{"apoc.meta.cypher.types", 1, 1, {QY_ANY}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map"},
      "Names each property's type.", "apoc.meta.cypher.types(ann)"},
      "RETURN apoc.map.fromPairs([k IN keys($map) | [k, apoc.meta.cypher.type($map[k])]])"},
    {{"apoc.node.id", 1, 1, {T(NODE)}, T(INTEGER), qy_body, 0, 0, {"node"}, "Calls `id`.",
      "apoc.node.id(ann) = id(ann)"},
      "RETURN id($node)"},
    {{"apoc.node.labels", 1, 1, {T(NODE)}, T(LIST), qy_body, 0, 0, {"node"}, "Calls `labels`.",
      "apoc.node.labels(ann)"},
      "RETURN labels($node)"},
    {{"apoc.label.exists", 2, 2, {QY_ENTITIES, T(STRING)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"element", "label"},
      "Tests for a label or type.", "apoc.label.exists(ann, 'Person')"},
      "RETURN coalesce(CASE WHEN $element IS :: NODE THEN $label IN labels($element) ELSE $label = type($element) END, "
      "false)"},
    {{"apoc.rel.id", 1, 1, {T(RELATIONSHIP)}, T(INTEGER), qy_body, 0, 0, {"rel"}, "Calls `id`.",
      "apoc.rel.id(rated) = id(rated)"}, "RETURN id($rel)"},
    {{"apoc.rel.type", 1, 1, {T(RELATIONSHIP)}, T(STRING), qy_body, 0, 0, {"rel"}, "Calls `type`.",
      "apoc.rel.type(rated)"}, "RETURN type($rel)"},
    {{"apoc.rel.startNode", 1, 1, {T(RELATIONSHIP)}, T(NODE), qy_body, 0, 0, {"rel"}, "Calls `startNode`.",
      "apoc.rel.startNode(rated) = ann"}, "RETURN startNode($rel)"},
    {{"apoc.rel.endNode", 1, 1, {T(RELATIONSHIP)}, T(NODE), qy_body, 0, 0, {"rel"}, "Calls `endNode`.",
      "apoc.rel.endNode(rated) = up"}, "RETURN endNode($rel)"},
    {{"apoc.path.elements", 1, 1, {T(PATH)}, T(LIST), path_elements, 0, 0, {"path"},
      "Lists nodes and relationships in turn.", "size(apoc.path.elements(path))"}, NULL},
    {{"apoc.path.create", 1, 2, {T(NODE), T(LIST)}, T(PATH), create_path, 0, 0, {"start", "relationships"},
      "Makes a path.", "apoc.path.create(ann, [rated]) = path"}, NULL},
    {{"apoc.path.slice", 1, 3, {T(PATH), T(INTEGER), T(INTEGER)}, T(PATH), qy_body, 0, 0, {"path", "offset", "length"},
      "Returns part of a path.", "length(apoc.path.slice(path, 1))"},
      "WITH CASE WHEN $offset > 0 THEN $offset ELSE 0 END AS i WITH i, relationships($path)[i..] AS rest "
      "RETURN apoc.path.create(last(nodes($path)[..i + 1]), CASE WHEN $length >= 0 THEN rest[..$length] ELSE rest "
      "END)"},
    {{"apoc.path.combine", 2, 2, {T(PATH), T(PATH)}, T(PATH), qy_body, QY_TAKES_NULL, 0, {"first", "second"},
      "Concatenates paths.", "length(apoc.path.combine(path, apoc.path.create(up, [rated])))"},
      REFUSE("last(nodes($first)) <> nodes($second)[0]", "the second path must start where the first ends", "")
      "RETURN coalesce(apoc.path.create(nodes($first)[0], relationships($first) + relationships($second)), "
      "$first, $second)"},
    {.body = NULL},
};
/* clang-format on */
