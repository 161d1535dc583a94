/* See skipping.h. Different values may have one rank, so every comparison of ranks includes equality. */
#include "store/read/skipping.h"
#include "platform/test_switch.h"
#include "store/fragment/bounds.h"
#include "store/fragment/fragment_columns.h"
#include "store/read/filter_impl.h"
#include "store/read/reader.h"

static bool can_skip(const filter_node *node, const st_type_def *type)
{
    if (node->kind < FILTER_ALL)
        return node->kind != FILTER_NOT_EQUAL && node->kind != FILTER_CONTAINS && !node->null &&
               node->type != ST_BOOL && !st_type_is_nested(node->type) && (!type->edge || node->column >= 2);
    const bool decisive = node->kind == FILTER_ALL;
    for (const filter_node *term = node->first; term; term = term->next)
        if (can_skip(term, type) == decisive)
            return decisive;
    return !decisive;
}

bool st_filter_can_skip(const st_filter *filter, const st_type_def *type)
{
    return filter->unindexed.count == 0 && can_skip(filter->root, type) && !pf_test_without("bounds");
}

static bool overlaps(const filter_node *node, st_bounds bounds)
{
    size_t first = 0; /* the first value that is not below the bounds, or else the last */
    for (size_t last = node->count - 1; first < last;) {
        const size_t middle = first + (last - first) / 2;
        if (st_rank_of(node->type, node->values[middle]) < bounds.least)
            first = middle + 1;
        else
            last = middle;
    }
    st_rank low = st_rank_of(node->type, node->values[first]), high = low;
    if (node->kind == FILTER_LESS || node->kind == FILTER_LESS_EQUAL)
        low = 0;
    else if (node->kind == FILTER_GREATER || node->kind == FILTER_GREATER_EQUAL)
        high = ST_RANK_MAX;
    else if (node->kind == FILTER_STARTS_WITH && node->values->length < sizeof high)
        high |= ST_RANK_MAX >> 8 * node->values->length;
    return low <= bounds.greatest && bounds.least <= high;
}

static bool may_pass(const filter_node *node, const st_type_def *type, const st_fragment *fragment, uint32_t batch)
{
    if (node->kind < FILTER_ALL) {
        const int at = can_skip(node, type) ? st_layout_find(type, fragment, node->column) : -1;
        return at < 0 || !st_type_reads_as(st_fragment_spec(fragment, (uint32_t)at)->type, node->type) ||
               overlaps(node, st_fragment_bounds(fragment, batch, (uint32_t)at));
    }
    const bool decisive = node->kind == FILTER_ANY;
    for (const filter_node *term = node->first; term; term = term->next)
        if (may_pass(term, type, fragment, batch) == decisive)
            return decisive;
    return !decisive;
}

bool st_batch_may_pass(const st_filter *filter, const st_type_def *type, const st_fragment *fragment, uint32_t batch)
{
    return filter->unindexed.count > 0 || may_pass(filter->root, type, fragment, batch);
}

/* ---- fragments ---- */

typedef struct reach {
    const st_filter *filter;
    const st_type_def *type;
} reach;

/* All columns of a reach, and none without one. */
static bool wants_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    (void)fragment, (void)column;
    return context != NULL;
}

static bool wants_batch(const void *context, const st_fragment *fragment, uint32_t batch)
{
    const reach *of = context;
    return st_batch_may_pass(of->filter, of->type, fragment, batch);
}

static sluice_status fetch_footers(st_table_reader *reader, uint32_t i, st_read_ahead *ahead, sluice_error *err)
{
    static const st_column_choice none = {.wants = wants_column};
    const st_pass pass = {reader->graph, reader->table, &reader->list, reader->list.count, .columns = &none};
    return st_read_ahead_at(ahead, &pass, i, err);
}

sluice_status st_fragment_reach(st_table_reader *reader, const st_filter *filter, uint32_t i, st_read_ahead *ahead,
                                uint64_t *ret_rows, sluice_error *err)
{
    const st_fragment_info *info = &reader->list.fragments[i].fragment;
    st_fragment *fragment = NULL;
    *ret_rows = reader->list.dead_count[i] < info->rows ? info->rows : 0;
    if (info->attached || *ret_rows < ST_BOUNDS_ROWS)
        return SLUICE_OK;
    if (!reader->opened[i].fragment && ahead)
        PF_TRY(fetch_footers(reader, i, ahead, err));
    PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++)
        if (!st_batch_may_pass(filter, reader->type, fragment, batch))
            *ret_rows -= st_fragment_batch_rows(fragment, batch);
    return SLUICE_OK;
}

sluice_status st_table_reach(st_table_reader *reader, const st_filter *filter, uint64_t enough, uint64_t *ret_rows,
                             sluice_error *err)
{
    st_read_ahead ahead = {0};
    *ret_rows = 0;
    for (uint32_t i = 0; i < reader->list.count && *ret_rows <= enough; i++) {
        uint64_t rows = 0;
        PF_TRY(st_fragment_reach(reader, filter, i, &ahead, &rows, err));
        *ret_rows += rows;
    }
    return SLUICE_OK;
}

sluice_status st_fetch_reach(st_table_reader *reader, const st_filter *filter, uint32_t i, sluice_error *err)
{
    const st_fragment_info *info = &reader->list.fragments[i].fragment;
    const st_column_choice choice = {
        .wants = wants_column, .context = &(reach){filter, reader->type}, .wants_batch = wants_batch};
    uint64_t rows = info->rows;
    if (reader->opened[i].fragment && st_fragment_is_partial(reader->opened[i].fragment))
        PF_TRY(st_fragment_reach(reader, filter, i, NULL, &rows, err));
    if (rows == info->rows)
        return SLUICE_OK;
    PF_TRY(st_fragments_prefetch(st_graph_volume(reader->graph), reader->table, &info, 1, &choice, err));
    return st_fragment_open_lenders(st_graph_volume(reader->graph), reader->opened[i].fragment, &choice, err);
}
