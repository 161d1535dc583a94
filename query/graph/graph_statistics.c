/* See query/graph/graph_statistics.h. */
#include "query/graph/graph_statistics.h"
#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "store/bucket/bucket.h"
#include "store/format/mix.h"
#include "store/fragment/compression.h"

#define MANY_TYPES 64u
#define RANGES     16u
#define RANGE_ROWS 4096u

bool qy_graph_has_many_types(const qy_graph *graph)
{
    return graph->schema->type_count > MANY_TYPES;
}

uint64_t qy_graph_most_elements(qy_graph *graph, bool relationships, const qy_names *names)
{
    uint64_t count = 0;
    QY_EACH_TABLE (table, graph, relationships, names)
        count += table->rows + table->pending.count - table->pending.stored_count;
    return count;
}

sluice_status qy_graph_open_stored(qy_graph *graph, qy_graph **ret_graph, sluice_error *err)
{
    PF_TRY(qy_graph_open(graph->snapshot, NULL, ret_graph, err));
    qy_graph_use_catalog(*ret_graph, graph->catalog);
    qy_graph_begin(*ret_graph, graph->watch);
    return SLUICE_OK;
}

/* A place near that of the live row with this number; QY_NO_ROW if the row there is dead. */
static uint64_t place_near(const qy_table *table, uint64_t number)
{
    const st_table_list *list = st_table_reader_list(table->reader);
    for (uint32_t i = 0; i < list->count; i++) {
        const uint64_t rows = list->fragments[i].fragment.rows, live = rows - list->dead_count[i];
        if (number < live) {
            const uint64_t position = number * rows / live;
            return st_table_reader_row_is_dead(table->reader, i, position) ? QY_NO_ROW : (uint64_t)i << 32 | position;
        }
        number -= live;
    }
    return QY_NO_ROW;
}

/* Must its batch be downloaded, or is it compressed and large? */
static sluice_status is_costly(const qy_table *table, uint64_t place, bool *ret_costly, sluice_error *err)
{
    st_fragment *fragment = NULL;
    *ret_costly = st_is_bucket(st_graph_volume(table->reader->graph));
    if (*ret_costly)
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(table->reader, (uint32_t)(place >> 32), &fragment, err));
    st_fragment_form form;
    PF_TRY(st_fragment_get_form(fragment, &form, err));
    *ret_costly = form.has_large_batches;
    return SLUICE_OK;
}

sluice_status qy_graph_sample(qy_graph *graph, bool relationships, const qy_names *names,
                              qy_ref ret_rows[QY_SAMPLE_ROWS], size_t *ret_count, sluice_error *err)
{
    const uint64_t stride = qy_graph_most_elements(graph, relationships, names) / RANGES;
    const uint64_t width = stride < RANGE_ROWS ? stride : RANGE_ROWS;
    PF_ASSERT(!graph->writable);
    bool costly = false;
    qy_table *starts[RANGES] = {0}; /* the table where each range begins, and the rows before it */
    uint64_t skipped[RANGES] = {0}, seen = 0, known = 0;
    QY_EACH_TABLE (table, graph, relationships, names) {
        for (; known < RANGES && known * stride < seen + table->rows; known++)
            starts[known] = table, skipped[known] = seen;
        seen += table->rows;
    }
    *ret_count = 0;
    for (uint64_t i = 0, range = 0; width > 0 && i < QY_SAMPLE_ROWS; i++, range += !costly) {
        uint64_t number = range % RANGES * stride + (stride - width) / 2 + st_mix(i + 1) % width;
        qy_table *table = starts[range % RANGES];
        PF_ALWAYS(table);
        for (number -= skipped[range % RANGES]; number >= table->rows;
             table = qy_next_table(graph, relationships, names, table->ordinal + 1))
            number -= table->rows;
        PF_TRY(qy_table_open(graph, table, err));
        const qy_ref row = qy_row(table, place_near(table, number));
        bool matches = row.id != QY_NO_ROW;
        if (matches && !costly && i < RANGES)
            PF_TRY(is_costly(table, row.id, &costly, err));
        if (matches)
            PF_TRY(qy_row_matches(graph, row, names, &matches, err));
        if (matches)
            ret_rows[(*ret_count)++] = row;
    }
    return SLUICE_OK;
}

sluice_status qy_graph_add_degree(qy_graph *graph, qy_ref node, const qy_step *step, uint64_t limit, uint64_t *total,
                                  sluice_error *err)
{
    for (uint32_t end = 0; end < 2; end++)
        for (qy_table *edges = qy_edges_at(graph, qy_table_of(graph, node), end); edges;
             edges = edges->ends[end].next) {
            uint64_t count = 0;
            if (!qy_follows(step->direction, end) || !qy_table_may_match(edges, &step->types) ||
                !qy_table_may_match(edges->ends[!end].nodes, &step->far_labels))
                continue;
            if (edges->rows > 0 && !(node.id & QY_NEW_ROW))
                PF_TRY(qy_links_count(graph, edges, end, node.id, limit, &count, err));
            const qy_pending *last = qy_pending_last_at(&edges->pending, end, node.id);
            *total += (count > limit ? limit + 1 : count) + (last ? qy_new_ends(last)[end].degree : 0);
        }
    return SLUICE_OK;
}
