/*
 * Finding nodes and relationships through sorted indexes (query/graph/graph.h).
 *
 * An index only leaves out stored rows that cannot match. A fragment that it does not narrow is listed in full, and so are
 * the pending rows. A writable graph records the whole table as read, as it would for a scan.
 */
#include "query/graph/graph_impl.h"
#include "store/index/sorted.h"
#include "store/read/selection.h"

typedef PF_ARRAY(st_sorted_range) sorted_ranges;

/* A value in `_extra` is in no index, and that of a list has its items. */
static const st_index_def *qy_table_index(const qy_table *table, qy_name *property)
{
    const int column = qy_table_column(table, property);
    const st_type_def *type = table->stored;
    if (!type || table->extra_column >= 0 || column < 0 || (uint32_t)column >= type->property_count ||
        st_type_is_nested(type->properties[column].type))
        return NULL;
    return st_type_sorted_index(type, (uint32_t)column);
}

static bool may_hold(const qy_table *table, const qy_seek *seek)
{
    return table->type->edge == seek->relationships && qy_table_may_match(table, seek->names) &&
           (table->extra_column >= 0 || qy_table_column(table, seek->property) >= 0);
}

const char *qy_graph_index_name(qy_graph *graph, const qy_seek *seek)
{
    const st_index_def *def = NULL;
    for (size_t i = 0; i < graph->tables.count; i++)
        if (may_hold(graph->tables.items[i], seek) && !(def = qy_table_index(graph->tables.items[i], seek->property)))
            return NULL;
    return def ? def->name : NULL;
}

/* ---- bounds as ranges, in the scratch arena ---- */

/* *ret_datum has no bytes unless the type holds an equal value. */
static sluice_status convert(qy_graph *graph, st_type type, qy_value value, st_datum *ret_datum, sluice_error *err)
{
    qy_key key;
    bool fits = false;
    key.count = 0;
    *ret_datum = (st_datum){0};
    PF_TRY(qy_spend(graph, 1 + qy_cost(value), err));
    PF_TRY(qy_key_add_value(graph, &key, type, value, &fits, err));
    if (!fits)
        return SLUICE_OK;
    *ret_datum = st_column_datum(key.columns[0], 0);
    ret_datum->bytes = pf_arena_copy(&graph->scratch, ret_datum->bytes, ret_datum->length);
    return ret_datum->bytes ? SLUICE_OK : pf_fail_memory(err);
}

/* A value that the type cannot hold equals no row, but as a lower or upper bound it is dropped. */
static sluice_status make_ranges(qy_graph *graph, st_type type, const qy_seek *seek, sorted_ranges *ranges,
                                 sluice_error *err)
{
    const qy_bound *first = seek->bounds;
    st_sorted_range range = {0};
    st_datum datum;
    if (first->op == QY_IN && first->value.kind != QY_LIST) /* the comparison reports that */
        return PF_ARRAY_PUSH(ranges, err, range);
    if (first->op == QY_IN || first->op == QY_EQUAL || first->op == QY_STARTS_WITH) {
        const bool listed = first->op == QY_IN, prefix = first->op == QY_STARTS_WITH;
        for (size_t i = 0; i < (listed ? first->value.length : 1) && (!prefix || type == ST_STRING); i++) {
            PF_TRY(convert(graph, type, listed ? first->value.items[i] : first->value, &datum, err));
            if (datum.bytes)
                PF_TRY(PF_ARRAY_PUSH(ranges, err, (st_sorted_range){datum, datum, .prefix = prefix}));
        }
        return SLUICE_OK;
    }
    for (const qy_bound *bound = first; bound < first + seek->count; bound++) {
        const bool upper = bound->op <= QY_LESS_EQUAL;
        const bool open = bound->op == QY_LESS || bound->op == QY_GREATER;
        PF_TRY(convert(graph, type, bound->value, upper ? &range.high : &range.low, err));
        *(upper ? &range.high_open : &range.low_open) = open;
    }
    return PF_ARRAY_PUSH(ranges, err, range);
}

/* ---- rows ---- */

static sluice_status find_candidates(qy_graph *graph, const qy_table *table, const qy_seek *seek, uint32_t fragment,
                                     st_candidates *found, sluice_error *err)
{
    const st_index_def *def = qy_table_index(table, seek->property);
    sorted_ranges ranges = {0};
    if (!def)
        return SLUICE_OK;
    const st_index index = st_reader_index(table->reader, def);
    pf_arena_reset(&graph->scratch);
    sluice_status status = make_ranges(graph, table->stored->properties[def->properties[0]].type, seek, &ranges, err);
    found->narrowed = ranges.count == 0;
    if (status == SLUICE_OK && ranges.count > 0)
        status = st_sorted_candidates(&index, &st_table_reader_list(table->reader)->fragments[fragment].fragment,
                                      ranges.items, ranges.count, found, err);
    PF_ARRAY_FREE(&ranges);
    return status;
}

static sluice_status qy_table_next_candidates(qy_graph *graph, qy_table *table, const qy_seek *seek, qy_scan *scan,
                                              size_t limit, qy_refs *rows, bool *ret_done, sluice_error *err)
{
    const uint32_t fragment = scan->fragment_;
    st_candidates found = {0};
    size_t kept = rows->count;
    sluice_status status = SLUICE_OK;
    PF_TRY(qy_note_scan(graph, table, err));
    if (table->rows > 0)
        PF_TRY(qy_table_open(graph, table, err));
    *ret_done = table->rows == 0 || fragment == st_table_reader_fragments(table->reader);
    if (*ret_done)
        return SLUICE_OK;
    if (scan->position_ == 0)
        PF_GOTO(status, done, find_candidates(graph, table, seek, fragment, &found, err));
    PF_GOTO(status, done,
            found.narrowed ? PF_ARRAY_RESERVE(rows, found.count, err)
                           : qy_table_next_rows(graph, table, scan, limit, rows, ret_done, err));
    scan->fragment_ += found.narrowed;
    graph->reads += found.count;
    for (size_t i = 0; i < found.count; i++)
        if (!st_table_reader_row_is_dead(table->reader, fragment, found.items[i]))
            rows->items[rows->count++] = qy_row(table, (uint64_t)fragment << 32 | found.items[i]);
    for (size_t i = kept; i < rows->count; i++)
        if (!qy_pending_of(table, rows->items[i].id))
            rows->items[kept++] = rows->items[i];
    rows->count = kept;
done:
    free(found.items);
    return status;
}

sluice_status qy_graph_seek(qy_graph *graph, const qy_seek *seek, qy_scan *scan, size_t limit, qy_refs *elements,
                            sluice_error *err)
{
    size_t kept = elements->count;
    bool finished = false, matches = false;
    while (scan->table_ < graph->tables.count && !may_hold(graph->tables.items[scan->table_], seek))
        scan->table_++;
    scan->done = scan->table_ == graph->tables.count;
    for (size_t i = 0; i < seek->count; i++)
        scan->done |= seek->bounds[i].value.kind == QY_NULL;
    if (scan->done)
        return SLUICE_OK;
    qy_table *table = graph->tables.items[scan->table_];
    PF_TRY(qy_table_next_candidates(graph, table, seek, scan, limit, elements, &finished, err));
    for (size_t i = 0; finished && i < table->pending.count; i++)
        if (!table->pending.items[i]->deleted)
            PF_TRY(PF_ARRAY_PUSH(elements, err, table->pending.items[i]->ref));
    if (finished)
        *scan = (qy_scan){.table_ = scan->table_ + 1};
    if (table->labels_column < 0)
        return SLUICE_OK;
    for (size_t i = kept; i < elements->count; i++) {
        PF_TRY(qy_row_matches(graph, elements->items[i], seek->names, &matches, err));
        PF_TRY(qy_graph_step(graph, err));
        if (matches)
            elements->items[kept++] = elements->items[i];
    }
    elements->count = kept;
    return SLUICE_OK;
}
