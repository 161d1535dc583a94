/*
 * The members and weights of a subgraph (subgraph.h).
 */
#include "query/graph/subgraph.h"

#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_vectors.h"
#include "store/labels/element_text.h"
#include "store/schema/nearest.h"
#include <math.h>

sluice_status qy_stored_ref(qy_graph *graph, uint32_t type, uint64_t place, qy_ref *ret_row, sluice_error *err)
{
    qy_table *table = qy_stored_table(graph, type);
    *ret_row = qy_row(table, place);
    return qy_table_open(graph, table, err);
}

static sluice_status has_label(const qy_subgraph *sub, qy_ref node, bool *ret_has)
{
    const qy_table *table = qy_table_of(sub->graph, node);
    const bool live = !qy_row_is_deleted(table, node.id);
    *ret_has = live && sub->labels.count == 0;
    for (size_t i = 0; live && i < sub->labels.count && !*ret_has; i++) {
        const qy_names label = {&sub->labels.items[i], 1};
        if (qy_table_may_match(table, &label))
            PF_TRY(qy_row_matches(sub->graph, node, &label, ret_has, sub->err));
    }
    return SLUICE_OK;
}

sluice_status qy_subgraph_has(const qy_subgraph *sub, const qy_ref *nodes, size_t count, bool *has)
{
    const qy_row_filter *filter = &sub->node_filter;
    for (size_t i = 0; i < count; i++)
        PF_TRY(has_label(sub, nodes[i], &has[i]));
    return filter->test ? filter->test(filter->context, nodes, count, has, sub->err) : SLUICE_OK;
}

static sluice_status is_loop(const qy_subgraph *sub, qy_ref relationship, bool *ret_is_loop)
{
    qy_ref from, to;
    PF_TRY(qy_graph_endpoints(sub->graph, relationship, &from, &to, sub->err));
    *ret_is_loop = from.id == to.id && from.table == to.table;
    return SLUICE_OK;
}

sluice_status qy_subgraph_weights(qy_subgraph *sub, const qy_ref *relationships, size_t count, double *weights)
{
    qy_context cx = {.arena = &sub->graph->scratch, .graph = sub->graph, .err = sub->err};
    qy_value subjects[QY_WEIGHT_ROWS], values[QY_WEIGHT_ROWS];
    uint16_t numbers[QY_WEIGHT_ROWS];
    PF_ASSERT(count <= QY_WEIGHT_ROWS);
    for (size_t i = 0; i < count; i++) {
        subjects[i] = qy_relationship(relationships[i]);
        numbers[i] = (uint16_t)i;
        weights[i] = 1;
    }
    if (!sub->weight.text || count == 0)
        return SLUICE_OK;
    pf_arena_reset(cx.arena);
    PF_TRY(qy_graph_gather(&cx, (qy_vector){subjects, SIZE_MAX}, (qy_rows){numbers, count}, &sub->weight, values));
    for (size_t i = 0; i < count; i++) {
        const double weight = qy_has_kind(values[i], QY_NUMBERS) ? qy_real(values[i]) : -1;
        bool is_valid = isfinite(weight) && weight >= 0;
        if (weight == 0 && sub->positive)
            PF_TRY(is_loop(sub, relationships[i], &is_valid));
        weights[i] = is_valid ? weight : (double)NAN;
    }
    return SLUICE_OK;
}

/* A stored node is named by its key, not by all its properties. */
static sluice_status append_node(qy_context *cx, qy_ref node, pf_buffer *text)
{
    if (node.id & QY_NEW_ROW)
        return qy_to_literal(cx, qy_node(node), text);
    return st_node_pattern((st_element){qy_table_of(cx->graph, node)->reader, node.id}, &cx->graph->text, text,
                           cx->err);
}

static sluice_status describe_weight(qy_subgraph *sub, qy_ref relationship, pf_buffer *text)
{
    qy_context cx = {.arena = sub->work, .graph = sub->graph, .err = sub->err};
    qy_value type, weight;
    qy_ref ends[2];
    PF_TRY(qy_graph_endpoints(cx.graph, relationship, &ends[0], &ends[1], cx.err));
    PF_TRY(qy_graph_type(cx.graph, relationship, &type, cx.err));
    PF_TRY(qy_graph_property(cx.graph, relationship, &sub->weight, cx.arena, &weight, cx.err));
    if (qy_has_kind(weight, QY_NUMBERS))
        PF_TRY(qy_to_literal(&cx, weight, text));
    else if (weight.kind == QY_NULL)
        PF_TRY(pf_buffer_append_text(text, "missing", cx.err));
    else
        PF_TRY(pf_buffer_append_format(text, cx.err, "a %s", qy_kind_name(weight.kind)));
    PF_TRY(pf_buffer_append_text(text, " in ", cx.err));
    PF_TRY(append_node(&cx, ends[0], text));
    PF_TRY(pf_buffer_append_format(text, cx.err, "-[:%.*s]->", (int)type.length, type.text));
    return append_node(&cx, ends[1], text);
}

/* The property that a mistyped weight may mean, or NULL. */
static const char *similar_property(qy_subgraph *sub, const qy_table *table)
{
    const char *name = pf_arena_copy(sub->work, sub->weight.text, sub->weight.length);
    st_nearest nearest;
    if (!name || qy_graph_knows(sub->graph, QY_NAME_PROPERTY, &sub->weight))
        return NULL;
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < table->width; i++)
        st_nearest_offer(&nearest, table->type->properties[i].name);
    return nearest.best;
}

sluice_status qy_fail_weight(qy_subgraph *sub, qy_ref relationship)
{
    pf_buffer text = {0};
    sluice_status status = describe_weight(sub, relationship, &text);
    if (status == SLUICE_OK) {
        status = qy_fail(sub->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "the weight `%.*s` is %.*s",
                         (int)sub->weight.length, sub->weight.text, (int)text.length, (const char *)text.data);
        const char *meant = similar_property(sub, qy_table_of(sub->graph, relationship));
        if (meant)
            pf_hint(sub->err, "did you mean %s?", meant);
        else
            pf_hint(sub->err, "set it to a finite number %s, or choose other relationships with %s",
                    sub->positive ? "above 0" : "of 0 or more",
                    sub->graph->caller.cx ? "`types` or `relationshipFilter`" : "--edge");
    }
    pf_buffer_free(&text);
    return status;
}
