/*
 * A subgraph as compressed sparse rows (subgraph.h).
 *
 * Each edge table is a *part*. Its first rows come from the base of its topology (store/edges/topology.h), if it has one.
 * The others, and the pending ones, are listed as *loose* edges. A counting sort joins the parts. A base that equals the
 * result is borrowed instead.
 *
 * Invariants:
 *   1. The arrays are the same with any topology and with none, so seeded results repeat in another process.
 *   2. Every table that may have a member is recorded as scanned.
 *   3. Only a member's weight can be an error.
 *   4. An edge without an endpoint is CORRUPT, or no member if that table has other non-members.
 */
#include "platform/check.h"
#include "platform/process/memory.h"
#include "query/graph/graph_impl.h"
#include "query/graph/subgraph.h"
#include <math.h>

#define SPARSE_SHARE 32u    /* nodes for each edge, from which lookups beat a pass over the nodes */
#define SPAN_LINKS   65536u /* so that a copy can be interrupted */

typedef struct qy_numbered_table {
    uint32_t *firsts; /* by fragment: its first row number. The pending rows are one more fragment */
    uint32_t fragments;
    uint32_t *numbers; /* of nodes, by row number; NULL if none can be a member */
    bool partial;      /* a live stored node may be no member */
} numbered_table;

typedef struct loose_edge {
    uint32_t ends[2];
    double weight;
} loose_edge;

typedef struct part {
    qy_table *table;
    numbered_table rows;
    st_base_arrays base;      /* zero without a topology */
    uint32_t *numbers[2];     /* by end and the topology's node number */
    bool partial, renumbered; /* of the nodes at either end */
    bool filtered;            /* the base may have other non-members than its dead edges */
    const uint64_t *dropped;  /* a bit for each row of the base; NULL: none */
    double *weights;          /* by row of the base */
    uint64_t *selected; /* a bit for each row that has one of the types and passes the filter; NULL without a filter */
    PF_ARRAY(loose_edge) loose;
} part;

typedef struct builder {
    qy_subgraph *sub;
    const qy_numbering *nodes;
    PF_ARRAY(part) parts;
    qy_refs rows;
} builder;

/* Not zeroed, and on large pages: the first touch of memory is much of the cost. */
static void *take(const qy_subgraph *sub, size_t count, size_t size)
{
    void *items = NULL;
    if (pf_arena_grow(sub->work, &items, &(size_t){0}, 0, count + 1, size))
        pf_memory_to_fill(items, count * size);
    return items;
}

#define TAKE(sub, array, count) (((array) = take(sub, count, sizeof *(array))) ? SLUICE_OK : pf_fail_memory((sub)->err))

/* Adds the table's rows, dead ones too, to *total. */
static sluice_status number_rows(qy_subgraph *sub, qy_table *table, numbered_table *ret, uint64_t *total)
{
    uint64_t rows = 0;
    PF_TRY(qy_note_scan(sub->graph, table, sub->err));
    if (table->rows > 0) {
        PF_TRY(qy_table_open(sub->graph, table, sub->err));
        ret->fragments = st_table_reader_fragments(table->reader);
    }
    PF_TRY(PF_ARENA_NEW(sub->work, ret->firsts, (size_t)ret->fragments + 2, sub->err));
    for (uint32_t i = 0; i <= ret->fragments; i++) {
        rows +=
            i < ret->fragments ? st_table_reader_list(table->reader)->fragments[i].fragment.rows : table->pending.count;
        ret->firsts[i + 1] = (uint32_t)rows;
    }
    if ((*total += rows) < QY_CSR_MAX)
        return SLUICE_OK;
    return pf_fail(sub->err, SLUICE_RESOURCE_LIMIT,
                   "an algorithm takes fewer than %u nodes and as many relationships; choose labels and types",
                   QY_CSR_MAX);
}

static uint32_t row_number(const numbered_table *table, uint64_t id)
{
    return table->firsts[id & QY_NEW_ROW ? table->fragments : id >> 32] + (uint32_t)id;
}

/* ---- nodes ---- */

static bool may_have_members(const qy_subgraph *sub, const qy_table *table)
{
    for (size_t i = 0; i < sub->labels.count; i++)
        if (qy_table_may_match(table, &(qy_names){&sub->labels.items[i], 1}))
            return true;
    return sub->labels.count == 0;
}

static sluice_status number_nodes(qy_subgraph *sub, qy_table *table, pf_arena *arena, qy_refs *rows,
                                  qy_numbering *nodes)
{
    numbered_table *own = &nodes->tables_[table->index];
    const bool tests = qy_tests_rows(table, &sub->labels) || sub->node_filter.test;
    bool has[ST_WATCH_ROWS];
    qy_node_range *range = NULL;
    qy_scan scan = {0};
    own->partial = table->has_deleted;
    PF_TRY(TAKE(sub, own->numbers, own->firsts[own->fragments + 1]));
    memset(own->numbers, 0xff, own->firsts[own->fragments + 1] * sizeof *own->numbers);
    for (bool done = false; !done; rows->count = 0) {
        PF_TRY(qy_table_next_rows(sub->graph, table, &scan, ST_WATCH_ROWS, rows, &done, sub->err));
        if (tests)
            PF_TRY(qy_subgraph_has(sub, rows->items, rows->count, has));
        for (size_t i = 0; i < rows->count; i++) {
            const uint64_t id = rows->items[i].id;
            if (tests && !has[i]) {
                own->partial = true;
                continue;
            }
            if (!range || range->id + range->count != id) {
                PF_TRY(PF_ARENA_RESERVE(arena, &nodes->ranges, 1, sub->err));
                range = &nodes->ranges.items[nodes->ranges.count++];
                *range = (qy_node_range){id, nodes->count, 0, table->index};
            }
            range->count++;
            own->numbers[row_number(own, id)] = nodes->count++;
        }
        PF_TRY(qy_spend(sub->graph, 1 + rows->count, sub->err));
    }
    return SLUICE_OK;
}

sluice_status qy_subgraph_nodes(qy_subgraph *sub, pf_arena *arena, qy_numbering *ret_nodes)
{
    uint64_t total = 0;
    *ret_nodes = (qy_numbering){0};
    PF_TRY(PF_ARENA_NEW(sub->work, ret_nodes->tables_, sub->graph->schema->type_count, sub->err));
    QY_EACH_TABLE (table, sub->graph, false, NULL) {
        qy_refs rows = {0};
        if (!may_have_members(sub, table))
            continue;
        PF_TRY(number_rows(sub, table, &ret_nodes->tables_[table->index], &total));
        const sluice_status status = number_nodes(sub, table, arena, &rows, ret_nodes);
        PF_ARRAY_FREE(&rows);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

uint32_t qy_node_number(const qy_numbering *nodes, qy_ref node)
{
    const numbered_table *table = &nodes->tables_[node.table];
    return table->numbers ? table->numbers[row_number(table, node.id)] : QY_ABSENT;
}

/* ---- parts ---- */

static const numbered_table *end_nodes(const builder *b, const qy_table *edges, uint32_t end)
{
    return &b->nodes->tables_[edges->ends[end].nodes->index];
}

static sluice_status adopt_base(const builder *b, part *p)
{
    p->dropped = p->base.dead;
    for (uint32_t end = 0; end < 2; end++) {
        const numbered_table *nodes = end_nodes(b, p->table, end);
        p->partial |= nodes->partial;
        if (end == 1 && nodes == end_nodes(b, p->table, 0)) {
            p->numbers[1] = p->numbers[0];
            break;
        }
        PF_TRY(TAKE(b->sub, p->numbers[end], p->base.number_count[end]));
        uint32_t *map = memset(p->numbers[end], 0xff, p->base.number_count[end] * sizeof *map), changed = 0;
        const uint32_t *theirs = p->base.numbers[end], *ours = nodes->numbers, in_base = p->base.nodes[end];
        for (uint32_t row = 0, rows = nodes->firsts[nodes->fragments]; row < rows; row++)
            if (ours[row] != QY_ABSENT) {
                changed |= (theirs[row] != ours[row]) & (theirs[row] < in_base);
                map[theirs[row]] = ours[row];
            }
        p->renumbered |= changed;
    }
    return SLUICE_OK;
}

static sluice_status fail_dangling(const qy_subgraph *sub, const part *p)
{
    return pf_fail(sub->err, SLUICE_CORRUPT, "an edge of table %llu has no endpoint", (unsigned long long)p->table->id);
}

/* A base from a file has an unused number for each isolated node. Such a number has no live edge, so it may stand for any
 * node, and then the branches on QY_ABSENT are predictable. */
static sluice_status fill_unused_numbers(const builder *b, part *p)
{
    uint32_t counts[2];
    for (uint32_t end = 0; end < 2; end++) {
        const uint32_t *map = p->numbers[end], *starts = p->base.starts[end];
        counts[end] = end_nodes(b, p->table, end)->partial ? 0 : p->base.nodes[end];
        for (uint32_t i = 0; i < counts[end]; i++) {
            /* The links of other snapshots come last, and are not counted as dead. */
            const uint32_t link = starts[i] + (p->base.dead ? p->base.dead_counts[end][i] : 0);
            if ((map[i] == QY_ABSENT) * (starts[i + 1] - link) > 0 && p->base.links[end][link].edge < p->base.rows)
                return fail_dangling(b->sub, p);
        }
    }
    for (uint32_t end = 0; b->nodes->count > 0 && end < (p->numbers[1] == p->numbers[0] ? 1u : 2u); end++)
        for (uint32_t *map = p->numbers[end], i = 0, last = 0; i < counts[end]; i++)
            map[i] = last = map[i] + (map[i] == QY_ABSENT) * (last + 1);
    return SLUICE_OK;
}

static sluice_status add_loose(const builder *b, part *p, qy_ref row, double weight)
{
    loose_edge edge = {.weight = weight};
    qy_ref ends[2];
    if (p->numbers[0] && !(row.id & QY_NEW_ROW)) {
        const uint32_t *numbers = st_links_later_ends(p->table->links, row.id);
        for (uint32_t end = 0; end < 2; end++)
            edge.ends[end] = p->numbers[end][numbers[end]];
    } else {
        PF_TRY(qy_graph_endpoints(b->sub->graph, row, &ends[0], &ends[1], b->sub->err));
        for (uint32_t end = 0; end < 2; end++)
            edge.ends[end] = qy_node_number(b->nodes, ends[end]);
    }
    for (uint32_t end = 0; end < 2; end++)
        if (edge.ends[end] == QY_ABSENT)
            return end_nodes(b, p->table, end)->partial ? SLUICE_OK : fail_dangling(b->sub, p);
    if (isnan(weight))
        return qy_fail_weight(b->sub, row);
    PF_TRY(PF_ARENA_RESERVE(b->sub->work, &p->loose, 1, b->sub->err));
    p->loose.items[p->loose.count++] = edge;
    return SLUICE_OK;
}

/* This is a pass of its own, because the filter may discard a topology whose arrays read_rows holds. It sees only the
 * relationships between members, so whether it fails does not depend on the tables. */
static sluice_status select_rows(builder *b, part *p)
{
    qy_subgraph *sub = b->sub;
    const qy_row_filter *filter = &sub->relationship_filter;
    const bool tests_ends = end_nodes(b, p->table, 0)->partial || end_nodes(b, p->table, 1)->partial;
    bool passes[ST_WATCH_ROWS];
    qy_scan scan = {0};
    PF_TRY(PF_ARENA_NEW(sub->work, p->selected, p->rows.firsts[p->rows.fragments + 1] / 64 + 1, sub->err));
    for (bool done = false; !done; b->rows.count = 0) {
        PF_TRY(qy_table_next_rows(sub->graph, p->table, &scan, ST_WATCH_ROWS, &b->rows, &done, sub->err));
        PF_TRY(qy_spend(sub->graph, 1 + b->rows.count, sub->err));
        PF_TRY(qy_keep_matching(sub->graph, p->table, &sub->types, &b->rows, 0, sub->err));
        for (size_t i = 0; i < b->rows.count; i++) {
            qy_ref from = {0}, to = {0};
            if (tests_ends)
                PF_TRY(qy_graph_endpoints(sub->graph, b->rows.items[i], &from, &to, sub->err));
            passes[i] = !tests_ends ||
                        (qy_node_number(b->nodes, from) != QY_ABSENT && qy_node_number(b->nodes, to) != QY_ABSENT);
        }
        PF_TRY(filter->test(filter->context, b->rows.items, b->rows.count, passes, sub->err));
        for (size_t i = 0; i < b->rows.count; i++) {
            const uint32_t row = row_number(&p->rows, b->rows.items[i].id);
            p->selected[row / 64] |= (uint64_t)passes[i] << row % 64;
        }
    }
    return SLUICE_OK;
}

static void keep_selected(const part *p, qy_refs *rows)
{
    size_t kept = 0;
    for (size_t i = 0; i < rows->count; i++) {
        const uint32_t row = row_number(&p->rows, rows->items[i].id);
        rows->items[kept] = rows->items[i];
        kept += p->selected[row / 64] >> row % 64 & 1;
    }
    rows->count = kept;
}

/* The rows of the base are read only for their weights, their types, a filter or pending deletions. */
static sluice_status read_rows(builder *b, part *p)
{
    qy_subgraph *sub = b->sub;
    double weights[QY_WEIGHT_ROWS];
    uint64_t *dropped = NULL;
    qy_scan scan = {0};
    if (p->table->has_deleted || p->selected || qy_tests_rows(p->table, &sub->types)) {
        PF_TRY(TAKE(sub, dropped, p->base.rows / 64 + 1));
        memset(dropped, 0xff, (p->base.rows / 64 + 1) * sizeof *dropped);
        p->dropped = dropped;
    }
    p->filtered = dropped || p->partial || p->base.rows < p->base.edges;
    if (sub->weight.text)
        PF_TRY(TAKE(sub, p->weights, p->base.edges));
    while (!dropped && !p->weights && p->rows.firsts[scan.fragment_] < p->base.rows)
        scan.fragment_++;
    sub->graph->reads += p->rows.firsts[scan.fragment_];
    for (bool done = false; !done; b->rows.count = 0) {
        PF_TRY(qy_table_next_rows(sub->graph, p->table, &scan, QY_WEIGHT_ROWS, &b->rows, &done, sub->err));
        PF_TRY(qy_spend(sub->graph, 1 + b->rows.count, sub->err));
        if (p->selected)
            keep_selected(p, &b->rows);
        else
            PF_TRY(qy_keep_matching(sub->graph, p->table, &sub->types, &b->rows, 0, sub->err));
        PF_TRY(qy_subgraph_weights(sub, b->rows.items, b->rows.count, weights));
        for (size_t i = 0; i < b->rows.count; i++) {
            const uint32_t row = row_number(&p->rows, b->rows.items[i].id);
            if (row >= p->base.rows) {
                PF_TRY(add_loose(b, p, b->rows.items[i], weights[i]));
                continue;
            }
            if (dropped)
                dropped[row / 64] &= ~(UINT64_C(1) << row % 64);
            if (p->weights)
                p->weights[row] = weights[i];
        }
    }
    return SLUICE_OK;
}

static sluice_status read_parts(builder *b)
{
    qy_subgraph *sub = b->sub;
    uint64_t total = 0;
    QY_EACH_TABLE (table, sub->graph, true, &sub->types) {
        part p = {.table = table};
        if (!end_nodes(b, table, 0)->numbers || !end_nodes(b, table, 1)->numbers)
            continue;
        PF_TRY(number_rows(sub, table, &p.rows, &total));
        if (table->rows > 0)
            PF_TRY(qy_links_expect(sub->graph, table, 2 * table->rows, sub->err));
        if (sub->relationship_filter.test)
            PF_TRY(select_rows(b, &p));
        PF_TRY(PF_ARENA_RESERVE(sub->work, &b->parts, 1, sub->err));
        b->parts.items[b->parts.count] = p;
        b->parts.count += table->rows + table->pending.count > 0;
    }
    /* Only now, since opening one topology may discard another. */
    for (size_t i = 0; i < b->parts.count; i++) {
        const qy_table *table = b->parts.items[i].table;
        if (table->rows > (table->ends[0].nodes->rows + table->ends[1].nodes->rows) / SPARSE_SHARE &&
            st_links_base(table->links, &b->parts.items[i].base))
            PF_TRY(adopt_base(b, &b->parts.items[i]));
        PF_TRY(read_rows(b, &b->parts.items[i]));
        PF_TRY(fill_unused_numbers(b, &b->parts.items[i]));
    }
    return SLUICE_OK;
}

/* ---- joining them ---- */

typedef struct side {
    uint32_t end, nodes;
    uint32_t *next; /* by node: its count of links, and later the position of its next one */
    uint32_t *far;
    double *weights;
} side;

/* Without reading the node's links. */
static inline bool has_only_members(const part *p, uint32_t end, uint32_t node)
{
    return !p->filtered && (!p->dropped || p->base.dead_counts[end][node] == 0);
}

static inline bool is_member(const part *p, uint32_t end, st_base_link link)
{
    return link.edge < p->base.rows && !(p->dropped && p->dropped[link.edge / 64] >> link.edge % 64 & 1) &&
           !(p->partial && p->numbers[!end][link.far] == QY_ABSENT);
}

static sluice_status fail_row(qy_subgraph *sub, const part *p, uint32_t row)
{
    uint64_t fragment = 0;
    while (p->rows.firsts[fragment + 1] <= row)
        fragment++;
    return qy_fail_weight(sub, qy_row(p->table, fragment << 32 | (row - p->rows.firsts[fragment])));
}

static sluice_status pace(const qy_subgraph *sub, size_t done)
{
    return (done + 1) % ST_WATCH_ROWS ? SLUICE_OK : qy_spend(sub->graph, ST_WATCH_ROWS / 4, sub->err);
}

static sluice_status count_links(const qy_subgraph *sub, const part *p, side to)
{
    const uint32_t *starts = p->base.starts[to.end];
    for (uint32_t node = 0; node < p->base.nodes[to.end]; node++) {
        uint32_t count = starts[node + 1] - starts[node];
        PF_TRY(pace(sub, node));
        if (p->numbers[to.end][node] == QY_ABSENT)
            continue;
        const bool all = has_only_members(p, to.end, node);
        for (uint32_t i = starts[node]; !all && i < starts[node + 1]; i++)
            count -= !is_member(p, to.end, p->base.links[to.end][i]);
        to.next[p->numbers[to.end][node]] += count;
    }
    for (size_t i = 0; i < p->loose.count; i++) {
        to.next[p->loose.items[i].ends[to.end]]++;
        PF_TRY(pace(sub, i));
    }
    return SLUICE_OK;
}

typedef struct span { /* links of a base that are members, and stay consecutive */
    uint32_t first, count, target;
} span;

/* Loops without a branch for each node, so that their cache misses overlap. */
static sluice_status copy_span(qy_subgraph *sub, const part *p, const side *to, span from)
{
    if (from.count == 0)
        return SLUICE_OK;
    const st_base_link *restrict links = p->base.links[to->end] + from.first;
    const uint32_t *numbers = p->renumbered ? p->numbers[!to->end] : NULL;
    uint32_t *restrict far = to->far + from.target;
    uint32_t greatest = 0;
    for (size_t i = 0; i < from.count; i++) {
        far[i] = numbers ? numbers[links[i].far] : links[i].far;
        greatest = far[i] > greatest ? far[i] : greatest;
    }
    if (greatest >= to->nodes)
        return fail_dangling(sub, p);
    for (size_t i = 0; to->weights && i < from.count; i++) {
        to->weights[from.target + i] = p->weights[links[i].edge];
        if (isnan(to->weights[from.target + i]))
            return fail_row(sub, p, links[i].edge);
    }
    return SLUICE_OK;
}

static sluice_status place_links(qy_subgraph *sub, const part *p, side to)
{
    const uint32_t *starts = p->base.starts[to.end];
    span waiting = {0};
    for (uint32_t node = 0; node < p->base.nodes[to.end]; node++) {
        const uint32_t number = p->numbers[to.end][node], last = starts[node + 1];
        PF_TRY(pace(sub, node));
        if (number == QY_ABSENT)
            continue;
        const bool all = has_only_members(p, to.end, node);
        if (all && waiting.first + waiting.count == starts[node] && waiting.target + waiting.count == to.next[number] &&
            waiting.count <= SPAN_LINKS) {
            waiting.count = last - waiting.first;
            to.next[number] = waiting.target + waiting.count;
            continue;
        }
        for (uint32_t first = starts[node], end; first <= last; first = end + 1) {
            for (end = all ? last : first; end < last && is_member(p, to.end, p->base.links[to.end][end]);)
                end++;
            PF_TRY(copy_span(sub, p, &to, waiting));
            waiting = (span){first, end - first, to.next[number]};
            to.next[number] += end - first;
        }
    }
    for (size_t i = 0; i < p->loose.count; i++) {
        const uint32_t at = to.next[p->loose.items[i].ends[to.end]]++;
        to.far[at] = p->loose.items[i].ends[!to.end];
        if (to.weights)
            to.weights[at] = p->loose.items[i].weight;
        PF_TRY(pace(sub, i));
    }
    return copy_span(sub, p, &to, waiting);
}

static sluice_status join_parts(const builder *b, uint32_t end, qy_csr *ret)
{
    const part *parts = b->parts.items;
    const uint32_t nodes = b->nodes->count;
    side to = {.end = end, .nodes = nodes};
    uint32_t *starts;
    if (b->parts.count == 1 && !parts->filtered && !parts->dropped && !parts->renumbered && !parts->loose.count &&
        !parts->weights && parts->base.edges > 0 && parts->base.nodes[0] == nodes && parts->base.nodes[1] == nodes) {
        *ret = (qy_csr){parts->base.starts[end], &parts->base.links[end]->far, .stride = 2};
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_NEW(b->sub->work, starts, (size_t)nodes + 2, b->sub->err));
    to.next = starts + 2;
    for (size_t i = 0; i < b->parts.count; i++)
        PF_TRY(count_links(b->sub, &parts[i], to));
    for (uint32_t i = 0; i < nodes; i++)
        starts[i + 2] += starts[i + 1];
    to.next = starts + 1; /* each ends as the start of the next node */
    PF_TRY(TAKE(b->sub, to.far, starts[nodes + 1]));
    if (b->sub->weight.text)
        PF_TRY(TAKE(b->sub, to.weights, starts[nodes + 1]));
    for (size_t i = 0; i < b->parts.count; i++)
        PF_TRY(place_links(b->sub, &parts[i], to));
    PF_ASSERT(starts[nodes] == starts[nodes + 1]);
    *ret = (qy_csr){starts, to.far, 1, to.weights};
    return SLUICE_OK;
}

sluice_status qy_subgraph_network(qy_subgraph *sub, const qy_numbering *nodes, bool out, bool in, qy_network *ret_net)
{
    builder b = {.sub = sub, .nodes = nodes};
    const sluice_status status = read_parts(&b);
    PF_ARRAY_FREE(&b.rows);
    PF_TRY(status);
    *ret_net = (qy_network){nodes->count, .undirected = sub->direction == ST_BOTH, .arena = sub->work,
                            .watch = sub->graph->watch, .err = sub->err};
    if (out)
        PF_TRY(join_parts(&b, sub->direction == ST_IN, &ret_net->out));
    return in ? join_parts(&b, sub->direction != ST_IN, &ret_net->in) : SLUICE_OK;
}
