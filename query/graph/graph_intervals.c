/*
 * See graph_intervals.h. An interval is the selection with two more comparisons, which the same indexes serve. Only the first
 * interval needs more: the *outliers*, which precede its bound although no comparison with it is true.
 */
#include "query/graph/graph_intervals.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_statistics.h"
#include "query/graph/graph_vectors.h"
#include "store/bucket/bucket.h"
#include "store/index/sorted_walk.h"
#include <math.h>

#define SCAN_SHARE   16u               /* of the elements, above which one scan is faster than further intervals */
#define OUTLIERS_MAX ((size_t)1 << 16) /* that are listed */
#define TESTED_ROWS  256

/* ---- kinds and order ---- */

static qy_kind kind_of_value(qy_value value)
{
    return value.kind == QY_FLOAT ? QY_INTEGER : value.kind;
}

/* Like kind_of_value; QY_NULL if an index of such a column has no order that a comparison can use. */
static qy_kind kind_of_column(const qy_table *table, int column)
{
    static const qy_kind kinds[ST_KINDS] = {
        [ST_BOOL] = QY_BOOLEAN,       [ST_INT32] = QY_INTEGER,   [ST_INT64] = QY_INTEGER, [ST_UINT64] = QY_INTEGER,
        [ST_FLOAT32] = QY_INTEGER,    [ST_FLOAT64] = QY_INTEGER, [ST_STRING] = QY_STRING, [ST_DATE] = QY_DATE,
        [ST_TIMESTAMP] = QY_DATETIME, [ST_DECIMAL] = QY_INTEGER};
    return column < 0 ? QY_NULL : kinds[st_type_kind(table->stored->properties[column].type)];
}

static bool precedes(const qy_interval *interval, qy_value a, qy_value b)
{
    return (interval->descending ? qy_order(b, a) : qy_order(a, b)) < 0;
}

static const st_index_def *index_of(const qy_table *table, qy_name *property)
{
    const int column = qy_stored_column(table, property);
    return kind_of_column(table, column) == QY_NULL ? NULL : st_type_sorted_index(table->stored, (uint32_t)column);
}

static bool is_countable(const qy_table *table, qy_name *property)
{
    const int column = qy_stored_column(table, property);
    return column >= 0 && st_is_countable(table->stored->properties[column].type);
}

bool qy_graph_has_order(qy_graph *graph, const qy_selection *selection, qy_name *property, const char **ret_index)
{
    const bool is_unique =
        !selection->relationships && qy_graph_is_indexed(graph, selection->names, &(qy_names){property, 1});
    bool has_order = false;
    uint64_t ordered = 0, others = 0;
    *ret_index = NULL;
    QY_EACH_TABLE (table, graph, selection->relationships, selection->names) {
        const st_index_def *def = index_of(table, property);
        const bool is_ordered = def || (is_unique && is_countable(table, property));
        *(is_ordered ? &ordered : &others) += table->rows;
        *ret_index = def && !*ret_index ? def->name : *ret_index;
        has_order |= is_ordered;
    }
    return has_order && ordered >= others;
}

/* ---- what the selection's own predicate says about the property ---- */

static bool is_range_test(const qy_predicate *test, const qy_interval *interval)
{
    return qy_name_is(test->property, qy_name_text(interval->property)) && test->op != QY_NOT_EQUAL &&
           test->op != QY_IN;
}

/* Is it true only for values that are comparable with the interval's bound? */
static bool excludes_outliers(const qy_predicate *predicate, const qy_interval *interval)
{
    const bool any = predicate->kind == QY_PREDICATE_ANY;
    if (predicate->kind == QY_PREDICATE_TEST)
        return is_range_test(predicate, interval) && kind_of_value(predicate->value) == kind_of_value(interval->until);
    for (const qy_predicate *term = predicate->first; term; term = term->next)
        if (excludes_outliers(term, interval) != any)
            return !any;
    return any;
}

/* A string that follows all with this prefix; null if its last letter has no simple successor, or without memory. */
static qy_value follow_prefix(qy_value prefix, pf_arena *arena)
{
    const uint8_t last = prefix.length > 0 ? (uint8_t)prefix.text[prefix.length - 1] : 0x7F;
    char *text = last != 0x7F && last != 0xBF ? pf_arena_copy(arena, prefix.text, prefix.length) : NULL;
    if (!text)
        return qy_null();
    text[prefix.length - 1] = (char)(last + 1);
    return qy_string(text, prefix.length);
}

/* A value that no value which satisfies the predicate exceeds, or else falls below; null if it knows none. */
static qy_value extreme_of(const qy_predicate *predicate, const qy_interval *interval, bool greatest, pf_arena *arena)
{
    qy_value extreme = qy_null();
    if (predicate->kind == QY_PREDICATE_TEST) {
        const qy_operator op = predicate->op;
        const qy_value value = predicate->value;
        const qy_kinds unsorted = QY_CONTAINERS | QY_IS(QY_LOCAL_DATETIME); /* ORDER BY differs from < for these */
        if (!is_range_test(predicate, interval) || qy_has_kind(value, unsorted) ||
            (value.kind == QY_FLOAT && isnan(value.real)) ||
            (greatest ? op == QY_GREATER || op == QY_GREATER_EQUAL : op == QY_LESS || op == QY_LESS_EQUAL))
            return extreme;
        return op == QY_STARTS_WITH && greatest && value.kind == QY_STRING ? follow_prefix(value, arena) : value;
    }
    const bool any = predicate->kind == QY_PREDICATE_ANY;
    for (const qy_predicate *term = predicate->first; term; term = term->next) {
        const qy_value own = extreme_of(term, interval, greatest, arena);
        if (own.kind == QY_NULL && any)
            return own;
        if (own.kind != QY_NULL && (extreme.kind == QY_NULL || (qy_order(own, extreme) > 0) == (any == greatest)))
            extreme = own;
    }
    return extreme;
}

/* ---- bounds ---- */

static st_index fragment_index(const qy_table *table, const st_index_def *def, const st_edit_add *fragment)
{
    const st_index declared = st_reader_index(table->reader, def);
    return st_index_for(&declared, &fragment->borrows);
}

/* On an object store, that would download the fragment. */
static sluice_status walk_batches(st_sorted_walk *walk, const qy_table *table, uint32_t number, int column,
                                  sluice_error *err)
{
    st_fragment *fragment = NULL;
    if (st_table_reader_list(table->reader)->fragments[number].fragment.rows < ST_BOUNDS_ROWS ||
        st_is_bucket(st_graph_volume(table->reader->graph)))
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(table->reader, number, &fragment, err));
    const int at = st_layout_find(table->stored, fragment, qy_first_property(table) + (uint32_t)column);
    for (uint32_t batch = 0; at >= 0 && batch < st_fragment_batches(fragment); batch++)
        st_walk_batch(walk, st_fragment_bounds(fragment, batch, (uint32_t)at), st_fragment_batch_rows(fragment, batch));
    return SLUICE_OK;
}

static sluice_status walk_table(qy_context *cx, st_sorted_walk *walk, qy_table *table, qy_name *property)
{
    const st_index_def *def = index_of(table, property);
    PF_TRY(qy_table_open(cx->graph, table, cx->err));
    const st_table_list *list = st_table_reader_list(table->reader);
    for (uint32_t i = 0; i < list->count; i++) {
        PF_TRY(qy_spend(cx->graph, 1, cx->err));
        if (list->dead_count[i] == list->fragments[i].fragment.rows)
            continue;
        if (def) {
            const st_index index = fragment_index(table, def, &list->fragments[i]);
            PF_TRY(st_walk_fragment(walk, &index, &list->fragments[i].fragment, cx->err));
        } else {
            PF_TRY(walk_batches(walk, table, i, qy_stored_column(table, property), cx->err));
        }
    }
    return SLUICE_OK;
}

/* The value that lies about so many rows behind `start` in the table, or null. */
static sluice_status suggest_bound(qy_context *cx, qy_table *table, const qy_interval *interval, qy_value start,
                                   uint64_t rows, qy_value *ret_bound)
{
    const int column = qy_stored_column(table, interval->property);
    const bool has_order = index_of(table, interval->property) || is_countable(table, interval->property);
    st_datum_room room = {0}; /* only nested types use its buffer */
    st_datum after = {0};
    qy_fit fit = QY_FIT_NONE;
    st_sorted_walk walk;
    *ret_bound = qy_null();
    if (!has_order || table->rows == 0 ||
        (start.kind != QY_NULL && kind_of_value(start) != kind_of_column(table, column)))
        return SLUICE_OK;
    const st_type type = table->stored->properties[column].type;
    PF_TRY(qy_to_datum(cx, type, start, &room, &after, &fit));
    if (fit == QY_FIT_NONE && start.kind == QY_FLOAT)
        PF_TRY(qy_to_datum(cx, type, qy_float(floor(start.real)), &room, &after, &fit));
    if (fit == QY_FIT_NONE)
        after.bytes = NULL;
    st_walk_begin(&walk, type, interval->descending, after, rows);
    PF_TRY(walk_table(cx, &walk, table, interval->property));
    qy_value bound;
    PF_TRY(qy_show_datum(cx, type, st_walk_end(&walk, room.fixed), &bound));
    if (kind_of_value(bound) != kind_of_column(table, column)) /* null, or a number that no value holds */
        return SLUICE_OK;
    return qy_copy(cx->graph, cx->arena, bound, ret_bound, cx->err);
}

/* By its index files. Such nulls cannot be listed, so the first interval in descending order would cost a scan. */
static sluice_status has_many_nulls(qy_graph *graph, qy_table *table, qy_name *property, bool *ret_has,
                                    sluice_error *err)
{
    const st_index_def *def = index_of(table, property);
    uint64_t nulls = 0;
    *ret_has = false;
    if (!def || table->rows <= OUTLIERS_MAX || !table->stored->properties[qy_stored_column(table, property)].nullable)
        return SLUICE_OK;
    PF_TRY(qy_table_open(graph, table, err));
    const st_table_list *list = st_table_reader_list(table->reader);
    for (uint32_t i = 0; i < list->count; i++) {
        const st_index index = fragment_index(table, def, &list->fragments[i]);
        const uint64_t live = list->fragments[i].fragment.rows - list->dead_count[i];
        uint64_t indexed = 0;
        PF_TRY(live > 0 ? st_sorted_rows(&index, &list->fragments[i].fragment, &indexed, err) : SLUICE_OK);
        nulls += indexed > 0 && indexed < live ? live - indexed : 0;
    }
    *ret_has = nulls > OUTLIERS_MAX;
    return qy_spend(graph, list->count, err);
}

sluice_status qy_graph_next_interval(qy_graph *graph, const qy_selection *selection, uint64_t rows, pf_arena *arena,
                                     qy_interval *interval, sluice_error *err)
{
    qy_context cx = {.arena = arena, .graph = graph, .err = err};
    const qy_predicate *predicate = selection->predicate;
    qy_value start = interval->after = interval->until, until = interval->until = qy_null();
    if (rows == 0 || rows > qy_graph_most_elements(graph, selection->relationships, selection->names) / SCAN_SHARE)
        return SLUICE_OK;
    if (predicate && start.kind == QY_NULL)
        start = extreme_of(predicate, interval, interval->descending, arena);
    interval->start = start;
    QY_EACH_TABLE (table, graph, selection->relationships, selection->names) {
        qy_value bound;
        bool is_scanned = false;
        if (interval->descending && !interval->skips_nulls && start.kind == QY_NULL)
            PF_TRY(has_many_nulls(graph, table, interval->property, &is_scanned, err));
        if (is_scanned)
            return SLUICE_OK;
        PF_TRY(suggest_bound(&cx, table, interval, start, rows, &bound));
        const bool advances = bound.kind != QY_NULL && (start.kind == QY_NULL || precedes(interval, start, bound));
        if (advances && (until.kind == QY_NULL || precedes(interval, bound, until)))
            until = bound;
    }
    const qy_value end = predicate ? extreme_of(predicate, interval, !interval->descending, arena) : qy_null();
    if (end.kind == QY_NULL || precedes(interval, until, end))
        interval->until = until;
    PF_ASSERT(start.kind == QY_NULL || interval->until.kind == QY_NULL ||
              kind_of_value(start) == kind_of_value(interval->until));
    return SLUICE_OK;
}

/* ---- null and NaN, which come first in descending order and are in no index ---- */

static bool is_float(st_type type)
{
    return type == ST_FLOAT32 || type == ST_FLOAT64;
}

static bool is_nan_at(const st_column *column, uint64_t row)
{
    return column->type == ST_FLOAT64   ? isnan(((const double *)column->values)[row])
           : column->type == ST_FLOAT32 ? isnan(((const float *)column->values)[row])
                                        : false;
}

static sluice_status read_batch(qy_graph *graph, const qy_table *table, st_fragment *fragment, uint32_t batch,
                                int column, st_column *ret_values, sluice_error *err)
{
    const uint64_t before = st_fragment_unpacked(fragment);
    PF_TRY(st_table_reader_column(table->reader, fragment, batch, qy_first_property(table) + (uint32_t)column,
                                  ret_values, err));
    graph->unpacked += st_fragment_unpacked(fragment) - before;
    return qy_spend(graph, 1, err);
}

/* The first row from `row` on that may be null or NaN, or else `count`. */
static uint64_t next_suspect(const st_column *values, uint64_t row, uint64_t count)
{
    if (is_float(values->type))
        return row;
    while (values->validity && row < count && !st_column_is_null(values, row))
        row += row % 64 == 0 && count - row >= 64 && pf_get_u64(values->validity + row / 8) == UINT64_MAX ? 64 : 1;
    return values->validity ? row : count;
}

/* `unindexed`: at most so many of the fragment's rows are null or NaN. It stops beyond OUTLIERS_MAX. */
static sluice_status list_unindexed(qy_graph *graph, const qy_table *table, const qy_interval *interval,
                                    uint32_t number, uint64_t unindexed, st_row_places *rows, sluice_error *err)
{
    const int column = qy_stored_column(table, interval->property);
    st_fragment *fragment = NULL;
    st_column values;
    PF_TRY(st_table_reader_fragment(table->reader, number, &fragment, err));
    const uint32_t batches = st_fragment_batches(fragment);
    uint64_t nulls = 0, first = 0;
    for (uint32_t batch = 0; batch < batches && interval->skips_nulls; batch++) {
        PF_TRY(read_batch(graph, table, fragment, batch, column, &values, err));
        nulls += values.length == st_fragment_batch_rows(fragment, batch) ? values.nulls : 0;
    }
    for (uint32_t batch = 0; batch < batches && nulls != unindexed && rows->count <= OUTLIERS_MAX; batch++) {
        const uint64_t count = st_fragment_batch_rows(fragment, batch);
        PF_TRY(read_batch(graph, table, fragment, batch, column, &values, err));
        uint64_t examined = 0;
        for (uint64_t i = 0; (i = next_suspect(&values, i, count)) < count && rows->count <= OUTLIERS_MAX;
             i++, examined++)
            if ((st_column_is_null(&values, i) ? !interval->skips_nulls : is_nan_at(&values, i)) &&
                !st_table_reader_row_is_dead(table->reader, number, first + i))
                PF_TRY(PF_ARRAY_PUSH(rows, err, ST_PLACE(number, first + i)));
        graph->reads += examined;
        first += count;
        PF_TRY(qy_spend(graph, examined + count / 64, err));
    }
    return SLUICE_OK;
}

static sluice_status list_nulls_and_nans(qy_graph *graph, const qy_table *table, const qy_interval *interval,
                                         st_row_places *rows, sluice_error *err)
{
    const st_property *property = &table->stored->properties[qy_stored_column(table, interval->property)];
    const st_index_def *def = index_of(table, interval->property);
    const st_table_list *list = st_table_reader_list(table->reader);
    if (!is_float(property->type) && (interval->skips_nulls || !property->nullable))
        return SLUICE_OK;
    for (uint32_t i = 0; i < list->count && rows->count <= OUTLIERS_MAX; i++) {
        const st_fragment_info *fragment = &list->fragments[i].fragment;
        uint64_t indexed = 0;
        if (list->dead_count[i] == fragment->rows)
            continue;
        if (def) {
            const st_index index = fragment_index(table, def, &list->fragments[i]);
            PF_TRY(st_sorted_rows(&index, fragment, &indexed, err));
        }
        if (indexed < fragment->rows)
            PF_TRY(list_unindexed(graph, table, interval, i, fragment->rows - indexed, rows, err));
    }
    return SLUICE_OK;
}

/* ---- the rows of an interval ---- */

/* Clears *ret_listed if every row may be an outlier, or if they are too many. */
static sluice_status list_outliers(qy_graph *graph, qy_table *table, const qy_interval *interval, st_row_places *rows,
                                   bool *ret_listed, sluice_error *err)
{
    const int column = qy_stored_column(table, interval->property);
    *ret_listed = column < 0 ? !interval->descending || interval->skips_nulls
                             : kind_of_column(table, column) == kind_of_value(interval->until);
    if (!*ret_listed)
        return SLUICE_OK;
    PF_TRY(qy_table_open(graph, table, err));
    PF_TRY(qy_table_extra_rows(graph, table, interval->property, rows, err));
    if (column >= 0 && interval->descending)
        PF_TRY(list_nulls_and_nans(graph, table, interval, rows, err));
    *ret_listed = rows->count <= OUTLIERS_MAX;
    rows->count *= *ret_listed;
    return SLUICE_OK;
}

sluice_status qy_narrow_to_interval(qy_graph *graph, qy_table *table, const qy_selection *selection,
                                    qy_interval_predicate *room, const qy_predicate **ret_predicate,
                                    st_row_places *outliers, sluice_error *err)
{
    const qy_interval *interval = selection->interval;
    const qy_predicate *own = *ret_predicate = selection->predicate;
    bool narrows = interval->until.kind != QY_NULL;
    PF_ASSERT(table->rows > 0 && outliers->count == 0);
    if (narrows && interval->start.kind == QY_NULL && !(own && excludes_outliers(own, interval)))
        PF_TRY(list_outliers(graph, table, interval, outliers, &narrows, err));
    if (!narrows)
        return SLUICE_OK;
    /* Both include their bound: datetimes in different zones can be equal, and yet have an order. */
    const qy_operator near = interval->descending ? QY_LESS_EQUAL : QY_GREATER_EQUAL;
    const qy_operator far = interval->descending ? QY_GREATER_EQUAL : QY_LESS_EQUAL;
    qy_predicate *last = room->terms;
    *last = (qy_predicate){QY_PREDICATE_TEST, interval->property, .op = far, .value = interval->until};
    if (interval->start.kind != QY_NULL)
        *++last = (qy_predicate){QY_PREDICATE_TEST, interval->property, .op = near, .value = interval->start};
    if (own)
        *++last = *own;
    for (qy_predicate *term = room->terms; term <= last; term++)
        term->next = term < last ? term + 1 : NULL;
    room->all = (qy_predicate){.kind = QY_PREDICATE_ALL, .first = room->terms};
    *ret_predicate = &room->all;
    return SLUICE_OK;
}

static bool is_in_interval(const qy_interval *interval, qy_value value)
{
    return (value.kind != QY_NULL || !interval->skips_nulls) &&
           (interval->after.kind == QY_NULL || precedes(interval, interval->after, value)) &&
           (interval->until.kind == QY_NULL || !precedes(interval, interval->until, value));
}

sluice_status qy_keep_in_interval(qy_graph *graph, const qy_interval *interval, qy_refs *elements, size_t first,
                                  sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .graph = graph, .err = err};
    qy_value subjects[TESTED_ROWS], values[TESTED_ROWS];
    uint16_t numbers[TESTED_ROWS];
    size_t kept = first;
    bool has_failed = false;
    if (interval->after.kind == QY_NULL && interval->until.kind == QY_NULL)
        return SLUICE_OK;
    /* Values that need the arena may be large, so those are read one at a time. */
    for (size_t most = 1; first < elements->count; most = has_failed || graph->scratch.used ? 1 : TESTED_ROWS) {
        const qy_rows rows = {numbers, elements->count - first < most ? elements->count - first : most};
        for (size_t i = 0; i < rows.count; i++)
            subjects[i] = qy_node(elements->items[first + i]), numbers[i] = (uint16_t)i;
        pf_arena_reset(&graph->scratch);
        const sluice_status status =
            qy_graph_gather(&cx, (qy_vector){subjects, SIZE_MAX}, rows, interval->property, values);
        const bool is_unreadable = status == SLUICE_CONSTRAINT_TYPE;
        PF_TRY(is_unreadable ? SLUICE_OK : status);
        if (is_unreadable) {
            pf_error_clear(err);
            has_failed = true;
            if (rows.count > 1)
                continue;
        }
        for (size_t i = 0; i < rows.count; i++, first++)
            if (is_unreadable || is_in_interval(interval, values[i]))
                elements->items[kept++] = elements->items[first];
    }
    elements->count = kept;
    return SLUICE_OK;
}
