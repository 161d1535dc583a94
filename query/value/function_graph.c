/*
 * Functions of nodes, relationships, paths and maps.
 */
#include "query/graph/graph.h"
#include "query/value/function_impl.h"

static sluice_status labels(const qy_call *call, qy_value *ret)
{
    return qy_graph_labels(call->cx->graph, qy_ref_of(call->arguments[0]), call->cx->arena, ret, call->cx->err);
}

static sluice_status type(const qy_call *call, qy_value *ret)
{
    return qy_graph_type(call->cx->graph, qy_ref_of(call->arguments[0]), ret, call->cx->err);
}

static sluice_status id(const qy_call *call, qy_value *ret)
{
    *ret = qy_integer(0);
    return qy_graph_id(call->cx->graph, qy_ref_of(call->arguments[0]), &ret->integer, call->cx->err);
}

static sluice_status element_id(const qy_call *call, qy_value *ret)
{
    return qy_graph_element_id(call->cx->graph, qy_ref_of(call->arguments[0]), call->cx->arena, ret, call->cx->err);
}

static sluice_status endpoint(const qy_call *call, qy_value *ret)
{
    qy_ref ends[2];
    PF_TRY(qy_graph_endpoints(call->cx->graph, qy_ref_of(call->arguments[0]), &ends[0], &ends[1], call->cx->err));
    *ret = qy_node(ends[call->function->variant]);
    return SLUICE_OK;
}

static sluice_status properties(const qy_call *call, qy_value *ret)
{
    *ret = call->arguments[0];
    if (ret->kind == QY_MAP)
        return SLUICE_OK;
    return qy_graph_properties(call->cx->graph, qy_ref_of(*ret), (qy_reading)call->function->variant, call->cx->arena,
                               ret, call->cx->err);
}

static sluice_status every_second(qy_context *cx, qy_value container, size_t first, qy_value *ret)
{
    size_t count = (qy_part_count(container) + 1 - first) / 2;
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (size_t i = 0; i < count; i++)
        items[i] = container.items[first + 2 * i];
    return qy_list(cx, items, count, ret);
}

static sluice_status keys(const qy_call *call, qy_value *ret)
{
    PF_TRY(properties(call, ret));
    return every_second(call->cx, *ret, 0, ret);
}

static sluice_status strings(const qy_call *call, qy_value *ret)
{
    PF_TRY(properties(call, ret));
    return every_second(call->cx, *ret, 1, ret);
}

static sluice_status path_elements(const qy_call *call, qy_value *ret)
{
    return every_second(call->cx, call->arguments[0], call->function->variant, ret);
}

static sluice_status length(const qy_call *call, qy_value *ret)
{
    *ret = qy_integer(call->arguments[0].length / 2);
    return SLUICE_OK;
}

/* clang-format off */
const qy_function qy_graph_functions[] = {
    {"labels", 1, 1, {T(NODE)}, T(LIST), labels, 0, 0, {"node"},
     "Lists the labels of a node.", "labels(ann)"},
    {"type", 1, 1, {T(RELATIONSHIP)}, T(STRING), type, 0, 0, {"relationship"},
     "Returns the type of a relationship.", "type(rated)"},
    {"id", 1, 1, {QY_ENTITIES}, T(INTEGER), id, 0, 0, {"element"},
     "Returns a 63-bit hash of the `elementId`.", "id(ann) = id(up)"},
    {"elementId", 1, 1, {QY_ENTITIES}, T(STRING), element_id, 0, 0, {"element"},
     "Returns a string that identifies a node or relationship, and stays the same across commits.",
     "elementId(startNode(rated)) = elementId(ann)"},
    {"startNode", 1, 1, {T(RELATIONSHIP)}, T(NODE), endpoint, 0, 0, {"relationship"},
     "Returns the node that a relationship leaves.", "startNode(rated).name"},
    {"endNode", 1, 1, {T(RELATIONSHIP)}, T(NODE), endpoint, 0, 1, {"relationship"},
     "Returns the node that a relationship points to.", "endNode(rated).title"},
    {"properties", 1, 1, {QY_ENTITIES | T(MAP)}, T(MAP), properties, 0, QY_READ_VALUES, {"element"},
     "Returns the properties as a map.", "properties(ann)"},
    {"keys", 1, 1, {QY_ENTITIES | T(MAP)}, T(LIST), keys, 0, QY_READ_SHOWN, {"element"},
     "Lists the names of the properties, or the keys of a map.", "keys(ann)"},
    {"sluice.strings", 1, 1, {QY_ENTITIES}, T(LIST), strings, 0, QY_READ_STRINGS, {"element"},
     "Lists the values of the string properties, and reads no others.", "sluice.strings(ann)"},
    {"nodes", 1, 1, {T(PATH)}, T(LIST), path_elements, 0, 0, {"path"},
     "Lists the nodes of a path in order.", "nodes(path) = [ann, up]"},
    {"relationships", 1, 1, {T(PATH)}, T(LIST), path_elements, 0, 1, {"path"},
     "Lists the relationships of a path in order.", "relationships(path) = [rated]"},
    {"length", 1, 1, {T(PATH)}, T(INTEGER), length, 0, 0, {"path"},
     "Counts the relationships of a path.", "length(path)"},
    {0},
};
/* clang-format on */
