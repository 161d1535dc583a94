/*
 * A graph's tables (query/graph/graph_impl.h). Each is set up at its first use, in memory that was reserved, so that cannot
 * fail.
 *
 * Invariant: growth only appends to a schema's node types, to its edge types and to a type's properties. So a table's
 * `ordinal`, its position among the types of its kind, never changes. Tables are always listed in that order.
 */
#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "store/schema/extra.h"
#include <stdatomic.h>

static uint64_t new_stamp(void)
{
    static atomic_uint_fast64_t stamps;
    return atomic_fetch_add_explicit(&stamps, 1, memory_order_relaxed) + 1;
}

static uint32_t count_tables(const qy_graph *graph, bool edges)
{
    return graph->stored_count[edges] + (uint32_t)graph->added[edges].count;
}

static uint32_t first_type(const qy_graph *graph, bool edges)
{
    return edges ? count_tables(graph, false) : 0;
}

/* ---- setting up ---- */

static int compare_kind(const void *edge, const void *type)
{
    return *(const bool *)edge - ((const st_type_def *)type)->edge;
}

sluice_status qy_tables_reserve(qy_graph *graph, sluice_error *err)
{
    const uint32_t count = graph->schema->type_count;
    graph->stamp = new_stamp();
    graph->stored_count[0] =
        (uint32_t)pf_items_lower_bound(graph->schema->types, count, sizeof(st_type_def), &(bool){true}, compare_kind);
    graph->stored_count[1] = count - graph->stored_count[0];
    PF_TRY(PF_RESIZE(graph->room, (size_t)count + 1, err));
    PF_TRY(PF_ARRAY_RESERVE(&graph->tables, count, err));
    return PF_NEW(graph->by_index, (size_t)count + 1, err);
}

static void bind_table(const qy_graph *graph, qy_table *table, bool edge)
{
    const st_type_def *type = table->type = &graph->schema->types[first_type(graph, edge) + table->ordinal];
    if (table->stamp && table->width == type->property_count)
        return;
    table->stamp = new_stamp();
    table->width = type->property_count;
    table->labels_column = st_type_find_property(type, st_label_property(edge));
    table->extra_column = st_extra_index(type);
}

static void set_up(qy_graph *graph, qy_table *table, uint32_t index, bool edge, uint32_t ordinal)
{
    PF_ASSERT(graph->tables.count < graph->tables.capacity);
    *table = (qy_table){.graph = graph, .index = (uint16_t)index, .ordinal = ordinal, .noted = QY_NO_ROW};
    graph->tables.items[graph->tables.count++] = graph->by_index[index] = table;
    bind_table(graph, table, edge);
    table->id = table->type->table;
    if (st_type_label_count(table->type) == 1)
        table->label = qy_cstring(st_type_label(table->type, 0));
    for (uint32_t end = 0; end < 2 && edge; end++)
        table->ends[end].nodes = qy_table_at(graph, end == 0 ? table->type->from : table->type->to);
}

qy_table *qy_stored_table(qy_graph *graph, uint32_t index)
{
    if (graph->by_index[index])
        return graph->by_index[index];
    const st_view *view = qy_graph_view(graph);
    const bool edge = index >= graph->stored_count[0];
    qy_table *table = &graph->room[graph->room_used++];
    set_up(graph, table, index, edge, edge ? index - graph->stored_count[0] : index);
    const st_table_entry *entry = st_view_table(view, table->id);
    table->stored = &view->schema->types[index];
    table->rows = entry ? entry->rows : 0;
    PF_ASSERT(table->stored->table == table->id);
    return table;
}

qy_table *qy_table_at(qy_graph *graph, uint32_t type)
{
    const bool edge = type >= first_type(graph, true);
    const uint32_t ordinal = type - first_type(graph, edge), stored = graph->stored_count[edge];
    PF_ASSERT(ordinal < count_tables(graph, edge));
    return ordinal < stored ? qy_stored_table(graph, edge ? graph->stored_count[0] + ordinal : ordinal)
                            : graph->added[edge].items[ordinal - stored];
}

static void rebind(qy_graph *graph, size_t count)
{
    graph->stamp = new_stamp();
    qy_catalog_clear(&graph->grown_catalog);
    for (size_t i = 0; i < count; i++)
        bind_table(graph, graph->tables.items[i], graph->tables.items[i]->ends[0].nodes != NULL);
}

sluice_status qy_table_add(qy_graph *graph, bool edge, sluice_error *err)
{
    const uint32_t ordinal = count_tables(graph, edge), index = ordinal + count_tables(graph, !edge);
    qy_table *table;
    if (index == graph->schema->type_count)
        return qy_schema_end(graph, SLUICE_OK);
    PF_ASSERT(index + 1 == graph->schema->type_count);
    PF_TRY(PF_ARENA_NEW(&graph->arena, table, 1, err));
    PF_TRY(PF_RESIZE(graph->by_index, (size_t)index + 1, err));
    PF_TRY(PF_ARRAY_RESERVE(&graph->tables, index + 1 - graph->tables.count, err));
    PF_TRY(PF_ARRAY_PUSH(&graph->added[edge], err, table));
    set_up(graph, table, index, edge, ordinal);
    for (uint32_t end = 0; end < 2 && edge; end++) {
        qy_table *nodes = table->ends[end].nodes, **last = &nodes->edges_[end];
        while (*last)
            last = &(*last)->ends[end].next;
        *last = nodes->linked[end] ? table : NULL;
    }
    /* An edge type is appended, so the other types move only with their array. Its endpoints were bound before. */
    rebind(graph,
           edge && table->ends[0].nodes->type == &graph->schema->types[table->type->from] ? 0 : graph->tables.count);
    return SLUICE_OK;
}

void qy_tables_rebind(qy_graph *graph)
{
    rebind(graph, graph->tables.count);
}

/* ---- searching ---- */

void qy_graph_use_catalog(qy_graph *graph, qy_catalog *catalog)
{
    graph->catalog = catalog;
}

uint32_t qy_ask(qy_graph *graph, const st_schema *schema, qy_question question, uint32_t first)
{
    qy_catalog *catalog = graph->catalog;
    if (schema == graph->grown)
        return qy_catalog_next(&graph->grown_catalog, schema, &question, first);
    const pf_sha256 *identity = &qy_graph_view(graph)->schema_identity;
    if (catalog && memcmp(&catalog->schema, identity, sizeof *identity) != 0) {
        qy_catalog_clear(catalog);
        catalog->schema = *identity;
    }
    return qy_catalog_next(catalog, schema, &question, first);
}

/* A node needs its first label or any of a choice, and a relationship any of its types. */
static uint32_t next_candidate(qy_graph *graph, bool edges, const qy_names *labels, uint32_t first)
{
    uint32_t least = QY_ABSENT;
    if (!labels || labels->count == 0 || count_tables(graph, edges) <= QY_SMALL_SCHEMA)
        return first;
    if (first < graph->schema->type_count && graph->schema->types[first].shared)
        return first;
    for (size_t i = 0; i < (edges || qy_is_choice(labels) ? labels->count : 1); i++) {
        const qy_question question = {edges ? QY_EDGES_WITH : QY_NODES_WITH,
                                      .subject = qy_name_text(&labels->items[i])};
        const uint32_t next = qy_ask(graph, graph->schema, question, first);
        least = next < least ? next : least;
    }
    return least;
}

qy_table *qy_next_table(qy_graph *graph, bool edges, const qy_names *labels, uint32_t ordinal)
{
    const uint32_t first = first_type(graph, edges), end = first + count_tables(graph, edges);
    for (uint32_t i = first + ordinal; (i = next_candidate(graph, edges, labels, i)) < end; i++) {
        qy_table *table = qy_table_at(graph, i);
        if (qy_table_may_match(table, labels))
            return table;
    }
    return NULL;
}

static qy_table *ask_for_edges(qy_graph *graph, uint32_t near, uint32_t end, uint32_t far, const qy_table *previous)
{
    const qy_question question = {QY_EDGES_BETWEEN,
                                  .subject = end == 0 ? qy_type_pair(near, far) : qy_type_pair(far, near)};
    const uint32_t found =
        qy_ask(graph, graph->schema, question, first_type(graph, true) + (previous ? previous->ordinal + 1 : 0));
    return found == QY_ABSENT ? NULL : qy_table_at(graph, found);
}

qy_table *qy_link_edges(qy_graph *graph, qy_table *nodes, uint32_t end)
{
    qy_table **last = &nodes->edges_[end];
    PF_ASSERT(!nodes->type->edge);
    for (qy_table *edges = NULL; (edges = ask_for_edges(graph, nodes->ordinal, end, QY_ANY_TYPE, edges));
         last = &edges->ends[end].next)
        *last = edges;
    nodes->linked[end] = true;
    return nodes->edges_[end];
}

/* Each growth clears the catalog, but extends the lists. */
qy_table *qy_edges_between(qy_graph *graph, qy_table *near, uint32_t end, const qy_table *far, const qy_table *previous)
{
    if (!graph->grown && graph->stored_count[1] > 4 * QY_SMALL_SCHEMA)
        return ask_for_edges(graph, near->ordinal, end, far->ordinal, previous);
    qy_table *edges = previous ? previous->ends[end].next : qy_edges_at(graph, near, end);
    while (edges && edges->ends[!end].nodes != far)
        edges = edges->ends[end].next;
    return edges;
}
