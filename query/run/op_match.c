/*
 * The operators that find nodes, and single relationships.
 */
#include "query/run/run.h"
#include "query/value/convert.h"

#define SCAN_ROWS 1024

sluice_status qy_bound_node(qy_run *run, uint32_t slot, bool *is_node)
{
    qy_value value = run->frame[slot];
    *is_node = value.kind == QY_NODE;
    return *is_node || value.kind == QY_NULL ? SLUICE_OK : qy_fail_kind(run, "a node in the pattern", value);
}

bool qy_is_used(qy_run *run, const qy_op *op, qy_ref relationship)
{
    for (size_t i = 0; i < op->used.count; i++) {
        const qy_value *used = &run->frame[op->used.items[i]->slot];
        run->steps += used->kind == QY_LIST ? used->length / 8 : 0;
        if (used->kind != QY_LIST && qy_is_element(*used, relationship))
            return true;
        for (size_t j = 0; used->kind == QY_LIST && j < used->length; j++)
            if (qy_is_element(used->items[j], relationship))
                return true;
    }
    return false;
}

/* ---- nodes ---- */

static sluice_status next_node(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = s->next < s->nodes.count;
    if (*found)
        run->frame[op->slot] = qy_node(s->nodes.items[s->next++]);
    return SLUICE_OK;
}

static sluice_status scan_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)keep;
    s->scan = (qy_scan){0};
    s->next = s->nodes.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&s->values, op->range.count, run->cx.err));
    for (size_t i = 0; i < op->range.count; i++)
        PF_TRY(qy_eval(run, op->range.limits[i].value, &s->values.items[i]));
    return SLUICE_OK;
}

/* The next elements of a scan, or of a search of op->range. A search keeps its values in s->values. */
static sluice_status read_elements(qy_run *run, qy_op *op, qy_state *s)
{
    qy_seek seek = {op->relationship != NULL, op->relationship ? &op->step.types : &op->labels, &op->range.key,
                    .count = op->range.count};
    s->next = s->nodes.count = 0;
    PF_TRY(qy_tick(run, 1));
    if (!op->range.index)
        return qy_graph_scan(run->graph, &op->labels, &s->scan, SCAN_ROWS, &s->nodes, run->cx.err);
    for (size_t i = 0; i < op->range.count; i++)
        seek.bounds[i] = (qy_bound){op->range.limits[i].op, s->values.items[i]};
    return qy_graph_seek(run->graph, &seek, &s->scan, SCAN_ROWS, &s->nodes, run->cx.err);
}

static sluice_status scan_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    if (op->counts && !op->comparisons.count) {
        run->weight = 0;
        if (!s->scan.done)
            PF_TRY(qy_graph_count_nodes(run->graph, &op->labels, &run->weight, run->cx.err));
        s->scan.done = true;
        *found = run->weight > 0;
        return SLUICE_OK;
    }
    while (s->next == s->nodes.count && !s->scan.done) {
        PF_TRY(read_elements(run, op, s));
        for (size_t i = 0; i < op->comparisons.count && s->nodes.count; i++) {
            const qy_expr *e = op->comparisons.items[i];
            qy_value value;
            PF_TRY(qy_eval(run, e->args.items[1], &value));
            PF_TRY(qy_graph_filter(run->graph, &e->args.items[0]->name, e->variant, value, &s->nodes, run->cx.err));
        }
    }
    if (!op->counts)
        return next_node(run, op, s, found);
    run->weight = s->nodes.count - s->next;
    s->next = s->nodes.count;
    *found = run->weight > 0;
    return SLUICE_OK;
}

const qy_op_type qy_op_scan = {"Scan", .row = scan_row, .step = scan_step};
const qy_op_type qy_op_index_scan = {"IndexScan", .row = scan_row, .step = scan_step};

/* Datetimes in different zones are distinct items of an IN list, yet can equal one timestamp. */
static sluice_status drop_repeated_nodes(qy_run *run, const qy_op *op, qy_refs *nodes)
{
    size_t kept = 0;
    while (op->input && op->input->type == &qy_op_unwind_distinct)
        op = op->input;
    if (op->type != &qy_op_unwind_distinct)
        return SLUICE_OK;
    qy_set *found = &run->states[op->id].sets[0];
    for (size_t i = 0; i < nodes->count; i++) {
        uint32_t known = found->count, index = 0;
        PF_TRY(qy_set_add(found, (qy_value[]){qy_node(nodes->items[i])}, &index, run->cx.err));
        if (index == known)
            nodes->items[kept++] = nodes->items[i];
    }
    nodes->count = kept;
    return SLUICE_OK;
}

static sluice_status seek_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    bool by_datetime = false;
    s->next = s->nodes.count = s->values.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&s->values, op->values.count, run->cx.err));
    for (size_t i = 0; *keep && i < op->values.count; i++) {
        PF_TRY(qy_eval(run, op->values.items[i], &s->values.items[i]));
        *keep = s->values.items[i].kind != QY_NULL;
        PF_TRY(qy_tick(run, qy_cost(s->values.items[i])));
        by_datetime |= s->values.items[i].depth > 1 /* too costly to search */ || qy_holds_datetime(s->values.items[i]);
    }
    const uint64_t reads = *run->reads;
    if (*keep)
        PF_TRY(qy_graph_find(run->graph, &op->labels, &op->keys, s->values.items, &s->nodes, run->cx.err));
    if (*run->reads == reads) /* it has probed a key */
        *run->reads += s->nodes.count;
    return by_datetime ? drop_repeated_nodes(run, op, &s->nodes) : SLUICE_OK;
}

const qy_op_type qy_op_seek = {"Seek", .row = seek_row, .step = next_node};

static sluice_status accept_node(qy_run *run, uint32_t slot, const qy_names *labels, qy_ref node, bool *keep)
{
    run->frame[slot] = qy_node(node);
    *keep = !qy_graph_is_deleted(run->graph, node);
    return *keep ? qy_graph_has_labels(run->graph, node, labels, keep, run->cx.err) : SLUICE_OK;
}

static sluice_status seek_element_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    qy_value id;
    s->nodes.count = 0;
    PF_TRY(qy_eval(run, op->values.items[0], &id));
    if (id.kind == QY_STRING)
        PF_TRY(qy_graph_find_element(run->graph, id.text, id.length, &s->nodes, run->cx.err));
    *keep = s->nodes.count > 0;
    return *keep ? accept_node(run, op->slot, &op->labels, s->nodes.items[0], keep) : SLUICE_OK;
}

const qy_op_type qy_op_seek_element = {"SeekElementId", .row = seek_element_row};

static sluice_status seek_value_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    qy_value node;
    (void)s;
    PF_TRY(qy_eval(run, op->values.items[0], &node));
    *keep = node.kind == QY_NODE;
    return *keep ? accept_node(run, op->slot, &op->labels, qy_ref_of(node), keep) : SLUICE_OK;
}

const qy_op_type qy_op_seek_value = {"SeekNode", .row = seek_value_row};

/* ---- relationships ---- */

/* Might a relationship that is already used be among those of the expansion? Not if its endpoints rule that out. */
static bool may_repeat(const qy_run *run, const qy_op *op)
{
    qy_ref from = qy_ref_of(run->frame[op->from]);
    for (size_t i = 0; i < op->used.count; i++) {
        const qy_element *used = op->used.items[i];
        bool directed = used->direction != ST_BOTH && op->step.direction != ST_BOTH;
        bool from_left = !directed || used->direction == op->step.direction, from_right = !directed || !from_left;
        if (used->variable_length || (from_left && qy_is_element(run->frame[used[-1].slot], from)) ||
            (from_right && qy_is_element(run->frame[used[1].slot], from)))
            return true;
    }
    return false;
}

static sluice_status expand_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    PF_TRY(qy_bound_node(run, op->from, keep));
    if (*keep && op->into)
        PF_TRY(qy_bound_node(run, op->slot, keep));
    if (!*keep)
        return SLUICE_OK;
    qy_ref far = qy_ref_of(run->frame[op->slot]);
    s->next = s->hops.count = s->limit = 0;
    if (op->counts && !may_repeat(run, op))
        return qy_graph_degree(run->graph, qy_ref_of(run->frame[op->from]), &op->step, &s->limit, run->cx.err);
    PF_TRY(qy_graph_expand(run->graph, qy_ref_of(run->frame[op->from]), &op->step, op->into ? &far : NULL, &s->hops,
                           run->cx.err));
    *keep = s->hops.count > 0;
    *run->reads += s->hops.count;
    return qy_tick(run, s->hops.count);
}

static sluice_status expand_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    run->weight = s->limit; /* counted without hops */
    s->limit = 0;
    while (s->next < s->hops.count) {
        const qy_hop *hop = &s->hops.items[s->next++];
        PF_TRY(qy_tick(run, 0));
        if (op->used.count && qy_is_used(run, op, hop->relationship))
            continue;
        run->weight++;
        if (op->counts)
            continue;
        run->frame[op->relationship->slot] = qy_relationship(hop->relationship);
        if (!op->into)
            run->frame[op->slot] = qy_node(hop->node);
        break;
    }
    *found = run->weight > 0;
    return SLUICE_OK;
}

/* s->next counts two for each relationship in s->nodes: from its start node, and from its end node. */
static sluice_status index_expand_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    for (*found = false; !*found && (s->next < 2 * s->nodes.count || !s->scan.done);) {
        if (s->next == 2 * s->nodes.count) {
            PF_TRY(read_elements(run, op, s));
            for (size_t i = 0; i < op->range.count && op->range.limits[i].op <= QY_GREATER_EQUAL;
                 i++) /* before any node is sought */
                PF_TRY(qy_graph_filter(run->graph, &op->range.key, op->range.limits[i].op, s->values.items[i],
                                       &s->nodes, run->cx.err));
            continue;
        }
        const qy_ref relationship = s->nodes.items[s->next / 2];
        const size_t near = s->next++ % 2;
        qy_ref ends[2];
        if (op->step.direction == (near == 0 ? ST_IN : ST_OUT) || qy_is_used(run, op, relationship))
            continue;
        PF_TRY(qy_tick(run, 1));
        PF_TRY(qy_graph_endpoints(run->graph, relationship, &ends[0], &ends[1], run->cx.err));
        if (near == 1 && op->step.direction == ST_BOTH && qy_is_element(qy_node(ends[0]), ends[1]))
            continue; /* a loop matches once */
        run->frame[op->relationship->slot] = qy_relationship(relationship);
        PF_TRY(accept_node(run, op->from, &op->from_labels, ends[near], found));
        if (*found)
            PF_TRY(accept_node(run, op->slot, &op->labels, ends[!near], found));
    }
    return SLUICE_OK;
}

const qy_op_type qy_op_index_expand = {"IndexScan", .row = scan_row, .step = index_expand_step};
const qy_op_type qy_op_expand = {"Expand", .row = expand_row, .step = expand_step};
const qy_op_type qy_op_expand_into = {"ExpandInto", .row = expand_row, .step = expand_step};
