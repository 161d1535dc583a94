/*
 * See graph_select.h. For each table the predicate becomes a filter on the stored columns. Rows whose values may be
 * elsewhere, because they are pending or may pass by a spilled value, are merged into its results.
 */
#include "query/graph/graph_select.h"
#include "platform/test_switch.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_intervals.h"
#include "query/graph/graph_points.h"
#include "store/read/extra_order.h"
#include "store/read/filter_build.h"
#include <math.h>

#define LIST_ITEMS 10 /* assumed in estimates */

typedef struct qy_cursor_state { /* in one table */
    uint32_t table;              /* its ordinal */
    bool began;
    qy_scan scan; /* without a filter */
    st_filter *filter;
    st_selector *selector;
    uint32_t entered; /* fragments */
    st_picks picks;   /* yet to be returned */
    uint64_t first;   /* the position of their batch */
    st_row_places others;
    size_t next_other;
} qy_cursor_state;

int qy_stored_column(const qy_table *table, qy_name *name)
{
    const int column = qy_table_column(table, name);
    return table->stored && (uint32_t)column < table->stored->property_count ? column : -1;
}

static bool may_spill(const qy_table *table, qy_name *name)
{
    const int column = qy_stored_column(table, name);
    return qy_table_spills(table) && (column < 0 || table->stored->properties[column].nullable);
}

sluice_status qy_table_extra_rows(qy_graph *graph, qy_table *table, qy_name *name, st_row_places *rows,
                                  sluice_error *err)
{
    if (!may_spill(table, name))
        return SLUICE_OK;
    return st_select_extra(table->reader, name->text, name->length, &(st_effort){.watch = graph->watch}, rows, err);
}

void qy_order_rows(st_row_places *rows)
{
    size_t kept = 1;
    while (kept < rows->count && rows->items[kept - 1] < rows->items[kept])
        kept++;
    if (kept >= rows->count)
        return;
    PF_ARRAY_SORT(rows, pf_compare_u64);
    for (size_t i = kept = 1; i < rows->count; i++)
        if (rows->items[i] != rows->items[kept - 1])
            rows->items[kept++] = rows->items[i];
    rows->count = kept;
}

/* ---- predicates as filters; a condition stays NULL unless a filter compares as the language does ---- */

typedef struct translation {
    qy_context cx;
    const qy_table *table;
    st_filter *filter;
    bool without_values; /* for the access path */
    bool of_extra;       /* the filter's columns are `members` */
    bool finds_points;   /* the rows of spatial tests are added to the results (graph_points.h) */
    PF_ARRAY(st_datum) members;
} translation;

static filter_kind kind_of(qy_operator op)
{
    static const filter_kind kinds[QY_OPERATORS] = {[QY_EQUAL] = FILTER_EQUAL,
                                                    [QY_IN] = FILTER_EQUAL,
                                                    [QY_NOT_EQUAL] = FILTER_NOT_EQUAL,
                                                    [QY_LESS] = FILTER_LESS,
                                                    [QY_LESS_EQUAL] = FILTER_LESS_EQUAL,
                                                    [QY_GREATER] = FILTER_GREATER,
                                                    [QY_GREATER_EQUAL] = FILTER_GREATER_EQUAL,
                                                    [QY_STARTS_WITH] = FILTER_STARTS_WITH};
    PF_ASSERT(op <= QY_GREATER_EQUAL || op == QY_IN || op == QY_STARTS_WITH);
    return kinds[op];
}

/* Pushes the value if it fits at least as well as `least`. */
static sluice_status push(translation *t, st_type type, qy_value value, qy_fit least, bool *ret_pushed)
{
    st_datum_room room = {0}; /* only nested types use its buffer */
    st_datum datum = {0};
    qy_fit fit = QY_FIT_NONE;
    PF_TRY(qy_to_datum(&t->cx, type, value, &room, &datum, &fit));
    *ret_pushed = fit >= least && datum.bytes;
    if (*ret_pushed)
        st_filter_push(t->filter, datum);
    return qy_spend(t->cx.graph, 1 + qy_cost(value), t->cx.err);
}

/* A number that the type cannot hold is replaced by an inclusive bound that it can. */
static sluice_status push_bound(translation *t, st_type type, qy_value value, filter_kind *kind, bool *ret_pushed)
{
    PF_TRY(push(t, type, value, QY_FIT_EQUAL, ret_pushed));
    if (*ret_pushed || value.kind != QY_FLOAT || *kind < FILTER_LESS || *kind > FILTER_GREATER_EQUAL)
        return SLUICE_OK;
    *kind = *kind <= FILTER_LESS_EQUAL ? FILTER_LESS_EQUAL : FILTER_GREATER_EQUAL;
    if (type != ST_FLOAT32)
        value.real = *kind == FILTER_LESS_EQUAL ? ceil(value.real) : floor(value.real);
    return push(t, type, value, QY_FIT_ROUNDED, ret_pushed);
}

bool qy_compares_alike(st_type type, const qy_value *values, size_t count)
{
    for (size_t i = 0; i < count && st_type_kind(type) == ST_DECIMAL; i++)
        if (qy_has_kind(values[i], QY_NUMBERS) && fabs(qy_real(values[i])) >= 0x1p53)
            return false;
    return true;
}

/* Compares with those of the values that have the type. Integers are rounded, as the terms of members are. */
static st_condition *compare_member(st_filter *filter, uint32_t column, st_type type, filter_kind kind,
                                    const qy_value *values, size_t count)
{
    bool any = false;
    for (const qy_value *value = values; count-- > 0; value++) {
        if (type == ST_STRING ? value->kind != QY_STRING : !qy_has_kind(*value, QY_NUMBERS))
            continue;
        st_filter_push(filter, type == ST_STRING ? (st_datum){value->text, value->length}
                                                 : (st_datum){&(double){qy_real(*value)}, sizeof(double)});
        any = true;
    }
    return any ? st_filter_compare(filter, column, type, kind) : st_filter_never(filter);
}

static sluice_status translate_member(translation *t, const qy_predicate *test, st_condition **ret_condition)
{
    const bool listed = test->op == QY_IN && test->value.kind == QY_LIST, spills = may_spill(t->table, test->property);
    const st_datum name = spills ? (st_datum){test->property->text, test->property->length} : (st_datum){0};
    const qy_value *values = listed ? test->value.items : &test->value;
    const size_t count = listed ? test->value.length : 1;
    uint32_t column = 0;
    while (column < t->members.count && (!spills || !t->members.items[column].bytes ||
                                         st_datum_compare(ST_STRING, t->members.items[column], name) != 0))
        column++;
    if (column == t->members.count)
        PF_TRY(PF_ARRAY_PUSH(&t->members, t->cx.err, name));
    bool ordered = spills;
    for (size_t i = 0; i < count && ordered; i++)
        ordered = values[i].kind == QY_NULL || values[i].kind == QY_STRING ||
                  (qy_has_kind(values[i], QY_NUMBERS) && test->op != QY_STARTS_WITH);
    if (ordered) {
        *ret_condition = st_filter_or(compare_member(t->filter, column, ST_FLOAT64, kind_of(test->op), values, count),
                                      compare_member(t->filter, column, ST_STRING, kind_of(test->op), values, count));
    } else { /* any member may match */
        st_filter_push(t->filter, (st_datum){0});
        *ret_condition = st_filter_compare(t->filter, column, ST_STRING, FILTER_NOT_EQUAL);
    }
    return qy_spend(t->cx.graph, column + count, t->cx.err);
}

/* A number is neither less nor greater than a string. */
static bool is_unordered(st_type type, qy_value value)
{
    return type == ST_STRING ? qy_has_kind(value, QY_NUMBERS)
                             : (type == ST_INT64 || type == ST_FLOAT64) && value.kind == QY_STRING;
}

static sluice_status translate_test(translation *t, const qy_predicate *test, st_condition **ret_condition)
{
    static const uint8_t zeros[16];
    const int column = qy_stored_column(t->table, test->property);
    const bool listed = test->op == QY_IN;
    filter_kind kind = kind_of(test->op);
    bool pushed = true;
    if (!t->without_values && listed && test->value.kind != QY_LIST && test->value.kind != QY_NULL)
        return SLUICE_OK; /* the caller's test reports that */
    if (t->of_extra)
        return translate_member(t, test, ret_condition);
    if (column < 0 || (!t->without_values && test->value.kind == QY_NULL)) {
        *ret_condition = st_filter_never(t->filter);
        return SLUICE_OK;
    }
    const st_type type = t->table->stored->properties[column].type;
    const qy_value *values = listed ? test->value.items : &test->value;
    const size_t count = t->without_values ? 0 : listed ? test->value.length : 1;
    if (st_type_is_nested(type) || (kind == FILTER_STARTS_WITH && type != ST_STRING) ||
        !qy_compares_alike(type, values, count))
        return SLUICE_OK;
    if (t->without_values)
        st_filter_push(t->filter, (st_datum){zeros, type == ST_BOOL ? 1 : st_type_width(type)});
    for (size_t i = 0; i < count; i++)
        PF_TRY(push_bound(t, type, values[i], &kind, &pushed));
    if (pushed || kind == FILTER_EQUAL) /* a value that the type cannot hold equals no row */
        *ret_condition = st_filter_compare(t->filter, (uint32_t)column + (t->table->type->edge ? 2 : 0), type, kind);
    else if (kind != FILTER_NOT_EQUAL && is_unordered(type, test->value))
        *ret_condition = st_filter_never(t->filter);
    return SLUICE_OK;
}

static sluice_status translate(translation *t, const qy_predicate *predicate, unsigned depth,
                               st_condition **ret_condition)
{
    const bool any = predicate->kind == QY_PREDICATE_ANY;
    *ret_condition = NULL;
    if (predicate->kind == QY_PREDICATE_TEST && t->finds_points &&
        (t->without_values ? predicate->op == QY_WITHIN : qy_test_is_spatial(t->table, predicate))) {
        *ret_condition = st_filter_never(t->filter);
        return SLUICE_OK;
    }
    if (predicate->kind == QY_PREDICATE_TEST)
        return predicate->op == QY_WITHIN ? SLUICE_OK : translate_test(t, predicate, ret_condition);
    if (depth > ST_FILTER_DEPTH_MAX)
        return SLUICE_OK;
    *ret_condition = any ? st_filter_never(t->filter) : NULL;
    for (const qy_predicate *term = predicate->first; term; term = term->next) {
        st_condition *own = NULL;
        PF_TRY(translate(t, term, depth + (term->kind != predicate->kind), &own));
        *ret_condition = any ? st_filter_or(*ret_condition, own) : st_filter_and(t->filter, *ret_condition, own);
    }
    return SLUICE_OK;
}

/* *filter stays NULL if every row may match. The caller frees it, also on failure. */
static sluice_status make_filter(qy_graph *graph, const qy_table *table, const qy_predicate *predicate,
                                 bool without_values, bool finds_points, st_filter **filter, sluice_error *err)
{
    st_condition *root = NULL;
    if (!predicate || !table->stored || pf_test_without("selection"))
        return SLUICE_OK;
    PF_TRY(st_filter_new(filter, err));
    translation t = {{.arena = &graph->scratch, .graph = graph, .err = err},
                     table,
                     *filter,
                     .without_values = without_values,
                     .finds_points = finds_points};
    PF_TRY(translate(&t, predicate, 0, &root));
    return st_filter_finish(filter, root, err);
}

/* ---- access paths ---- */

static double count_lookups(const qy_predicate *predicate)
{
    double count = predicate->kind != QY_PREDICATE_TEST ? 0 : predicate->op == QY_IN ? LIST_ITEMS : 1;
    for (const qy_predicate *term = count > 0 ? NULL : predicate->first; term; term = term->next)
        count = predicate->kind == QY_PREDICATE_ANY ? count + count_lookups(term) : fmax(count, count_lookups(term));
    return count;
}

static qy_access_path path_of(const qy_graph *graph, const qy_table *table, const qy_predicate *predicate,
                              const st_filter *filter)
{
    const st_access access = filter ? st_filter_access(filter, table->stored) : (st_access){0};
    const double rows = (double)table->rows, lookups = predicate ? count_lookups(predicate) : 0;
    const char *spatial = filter && st_filter_is_never(filter) ? qy_point_index_name(graph, table, predicate) : NULL;
    if (spatial)
        return (qy_access_path){QY_BY_RANGE, spatial, fmin(rows, lookups * sqrt(rows))};
    if (access.by == ST_BY_RUN && !st_filter_is_never(filter))
        return (qy_access_path){QY_BY_KEY, NULL, fmin(rows, lookups)};
    if (!access.index)
        return (qy_access_path){QY_BY_SCAN, NULL, rows};
    return access.by == ST_BY_VALUE
               ? (qy_access_path){QY_BY_VALUE, access.index->name, fmin(rows, lookups * sqrt(rows) / 4)}
               : (qy_access_path){QY_BY_RANGE, access.index->name, rows / 8};
}

sluice_status qy_graph_access(qy_graph *graph, const qy_selection *selection, qy_access_path *ret_path,
                              sluice_error *err)
{
    bool first = true;
    *ret_path = (qy_access_path){0};
    QY_EACH_TABLE (table, graph, selection->relationships, selection->names) {
        st_filter *filter = NULL;
        const sluice_status status =
            make_filter(graph, table, selection->predicate, true, qy_table_finds_points(table), &filter, err);
        if (status == SLUICE_OK && (!filter || !st_filter_is_never(filter) || qy_table_spills(table))) {
            const qy_access_path own = path_of(graph, table, selection->predicate, filter);
            if (first || own.by < ret_path->by)
                *ret_path = (qy_access_path){own.by, own.index, ret_path->rows};
            ret_path->rows += own.rows + (double)table->pending.count;
            first = false;
        }
        st_filter_free(filter);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- cursors ---- */

static void end_table(qy_cursor_state *state)
{
    st_selector_close(state->selector);
    st_filter_free(state->filter);
    free(state->others.items);
    *state = (qy_cursor_state){.table = state->table + 1};
}

void qy_cursor_reset(qy_cursor *cursor)
{
    if (cursor->state_)
        end_table(cursor->state_);
    free(cursor->state_);
    *cursor = (qy_cursor){0};
}

static sluice_status add_extra_rows(qy_graph *graph, qy_table *table, const qy_predicate *predicate, bool finds_points,
                                    st_row_places *rows, sluice_error *err)
{
    translation t = {
        {.arena = &graph->scratch, .graph = graph, .err = err}, table, .of_extra = true, .finds_points = finds_points};
    st_condition *root = NULL;
    sluice_status status;
    if (!qy_table_spills(table))
        return SLUICE_OK;
    PF_TRY(st_filter_new(&t.filter, err));
    PF_GOTO(status, done, translate(&t, predicate, 0, &root));
    PF_GOTO(status, done, st_filter_finish(&t.filter, root, err));
    PF_ALWAYS(t.filter); /* the columns have a filter, and it omits every term that this one does */
    status =
        st_select_extra_where(table->reader, t.filter, t.members.items, &(st_effort){.watch = graph->watch}, rows, err);
done:
    st_filter_free(t.filter);
    free(t.members.items);
    return status;
}

/* Adds the rows of the spatial tests, unless they are over half of the table. */
static sluice_status try_point_index(qy_graph *graph, qy_table *table, const qy_predicate *predicate,
                                     st_row_places *rows, bool *ret_added, sluice_error *err)
{
    const size_t before = rows->count;
    PF_TRY(qy_add_point_rows(graph, table, predicate, rows, err));
    *ret_added = qy_table_finds_points(table) && rows->count - before <= table->rows / 2;
    if (!*ret_added)
        rows->count = before;
    return SLUICE_OK;
}

static void use_predicate(qy_graph *graph, const qy_table *table, const qy_predicate *predicate)
{
    if (predicate->kind == QY_PREDICATE_TEST)
        qy_use_property(graph, table, predicate->property, QY_USE_READ);
    else
        for (const qy_predicate *term = predicate->first; term; term = term->next)
            use_predicate(graph, table, term);
}

static sluice_status begin_table(qy_graph *graph, qy_table *table, const qy_selection *selection,
                                 qy_cursor_state *state, sluice_error *err)
{
    const qy_predicate *predicate = selection->predicate;
    qy_interval_predicate room;
    bool finds_points = false;
    state->began = true;
    if (table->rows == 0)
        return SLUICE_OK;
    if (table->pending.count >
        pf_budget_ceiling(graph->cache.budget) / (4 * sizeof *state->others.items)) /* too many to list */
        return SLUICE_OK;
    if (selection->interval)
        PF_TRY(qy_narrow_to_interval(graph, table, selection, &room, &predicate, &state->others, err));
    if (predicate)
        PF_TRY(try_point_index(graph, table, predicate, &state->others, &finds_points, err));
    PF_TRY(make_filter(graph, table, predicate, false, finds_points, &state->filter, err));
    if (!state->filter)
        return SLUICE_OK;
    use_predicate(graph, table, predicate);
    PF_TRY(qy_note_scan(graph, table, err));
    PF_TRY(qy_table_open(graph, table, err));
    PF_TRY(st_selector_open(table->reader, state->filter, &state->selector, err));
    PF_TRY(add_extra_rows(graph, table, predicate, finds_points, &state->others, err));
    for (size_t i = 0; i < table->pending.count; i++)
        PF_TRY(PF_ARRAY_PUSH(&state->others, err, qy_pending_at(&table->pending, i)->id));
    qy_order_rows(&state->others);
    return qy_spend(graph, state->others.count, err);
}

/* Leaves no picks only at the end of the table. */
static sluice_status refill(const qy_table *table, qy_cursor_state *state, st_effort *effort, sluice_error *err)
{
    for (;;) {
        PF_TRY(st_selector_next(state->selector, effort, &state->first, &state->picks, err));
        if (state->picks.count > 0 || state->entered == st_table_reader_fragments(table->reader))
            return SLUICE_OK;
        PF_TRY(st_selector_enter(state->selector, state->entered++, err));
        PF_TRY(st_watch_step(effort->watch, 1, err));
    }
}

static sluice_status next_selected(qy_graph *graph, const qy_table *table, qy_cursor_state *state, size_t limit,
                                   qy_refs *rows, bool *ret_done, sluice_error *err)
{
    st_effort effort = {.watch = graph->watch, .unpacked = &graph->unpacked};
    const sluice_status status = state->picks.count > 0 ? SLUICE_OK : refill(table, state, &effort, err);
    graph->reads += effort.examined;
    PF_TRY(status);
    st_picks picks = state->picks;
    const uint64_t base = (uint64_t)(state->entered - 1) << 32 | state->first;
    const size_t left = picks.count > 0 ? picks.count : state->others.count - state->next_other;
    const size_t count = left < limit ? left : limit;
    *ret_done = left == 0;
    PF_TRY(PF_ARRAY_RESERVE(rows, count, err));
    for (size_t i = 0; i < count; i++) {
        const uint64_t picked = picks.count > 0 ? base + *picks.rows : QY_NO_ROW;
        uint64_t id = picked;
        if (state->next_other < state->others.count && state->others.items[state->next_other] <= picked) {
            id = state->others.items[state->next_other++];
            graph->reads++;
        }
        if (id == picked)
            picks = (st_picks){picks.rows + 1, picks.count - 1};
        if (!qy_row_is_deleted(table, id))
            rows->items[rows->count++] = qy_row(table, id);
    }
    state->picks = picks;
    return SLUICE_OK;
}

sluice_status qy_graph_select(qy_graph *graph, const qy_selection *selection, qy_cursor *cursor, size_t limit,
                              qy_refs *elements, sluice_error *err)
{
    const size_t first = elements->count;
    bool finished = false;
    PF_ASSERT(limit > 0);
    if (!cursor->state_)
        PF_TRY(PF_NEW(cursor->state_, 1, err));
    qy_cursor_state *state = cursor->state_;
    qy_table *table = qy_next_table(graph, selection->relationships, selection->names, state->table);
    cursor->done = !table;
    if (!table)
        return SLUICE_OK;
    state->table = table->ordinal;
    if (!state->began)
        PF_TRY(begin_table(graph, table, selection, state, err));
    PF_TRY(state->selector ? next_selected(graph, table, state, limit, elements, &finished, err)
                           : qy_table_next_rows(graph, table, &state->scan, limit, elements, &finished, err));
    if (finished)
        end_table(state);
    PF_TRY(qy_keep_matching(graph, table, selection->names, elements, first, err));
    return selection->interval ? qy_keep_in_interval(graph, selection->interval, elements, first, err) : SLUICE_OK;
}

sluice_status qy_keep_matching(qy_graph *graph, const qy_table *table, const qy_names *labels, qy_refs *rows,
                               size_t first, sluice_error *err)
{
    size_t kept = first;
    if (!qy_tests_rows(table, labels))
        return SLUICE_OK;
    for (size_t i = first; i < rows->count; i++) {
        bool matches = false;
        PF_TRY(qy_row_matches(graph, rows->items[i], labels, &matches, err));
        PF_TRY(qy_graph_step(graph, err));
        if (matches)
            rows->items[kept++] = rows->items[i];
    }
    rows->count = kept;
    return SLUICE_OK;
}
