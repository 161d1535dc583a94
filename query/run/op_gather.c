/*
 * The operators that read their whole input before they return a row.
 *
 * All that grows with the input is in s->kept, and so spills to temporary files (run.h). The exception is an aggregate
 * without keys: its result is one value, which must fit in memory like any other.
 */
#include "query/run/gather.h"

#include "platform/check.h"
#include "platform/reason.h"
#include "query/graph/graph_undo.h"
#include "query/run/packed_rows.h"
#include "query/run/ties.h"
#include "store/format/utf8.h"
#include <stdio.h>

/* Vectors of one row, through which a row of the frame takes the path of many. */
typedef struct single_row {
    qy_value *values;
    qy_vector *vectors;
} single_row;

static sluice_status single_row_new(qy_run *run, pf_arena *arena, size_t width, single_row *row)
{
    PF_TRY(PF_ARENA_NEW(arena, row->values, width, run->cx.err));
    PF_TRY(PF_ARENA_NEW(arena, row->vectors, width, run->cx.err));
    for (size_t i = 0; i < width; i++)
        row->vectors[i].values = &row->values[i];
    return SLUICE_OK;
}

typedef struct kept_rows {
    qy_values values;
    size_t count, next;
} kept_rows;

static sluice_status keep_value(qy_run *run, qy_state *s, kept_rows *rows, qy_value value)
{
    if (!qy_has_kind(value, QY_ENTITIES | QY_NUMBERS | QY_IS(QY_NULL)))
        PF_TRY(qy_copy(run->graph, &s->kept, value, &value, run->cx.err));
    PF_TRY(PF_ARENA_RESERVE(&s->kept, &rows->values, 1, run->cx.err));
    rows->values.items[rows->values.count++] = value;
    return SLUICE_OK;
}

static sluice_status keep_slots(qy_run *run, const qy_op *op, qy_state *s, kept_rows *rows)
{
    QY_EACH (slot, op->slots)
        PF_TRY(keep_value(run, s, rows, run->frame[*slot]));
    rows->count++;
    return SLUICE_OK;
}

static void restore_slots(qy_run *run, const qy_op *op, const kept_rows *rows, size_t first)
{
    PF_ASSERT(first + op->slots.count <= rows->values.count);
    for (size_t i = 0; i < op->slots.count; i++)
        run->frame[op->slots.items[i]] = rows->values.items[first + i];
}

static sluice_status start_returning(qy_run *run, qy_op *op, qy_state *s)
{
    (void)run, (void)op, (void)s;
    return SLUICE_OK;
}

/* ---- Eager ---- */

typedef struct row_queue {
    qy_packed_rows rows;
    qy_packed_cursor next;
} row_queue;

static sluice_status eager_start(qy_run *run, qy_op *op, qy_state *s)
{
    (void)run, (void)op;
    *(row_queue *)s->own = (row_queue){0};
    return SLUICE_OK;
}

static sluice_status eager_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)keep;
    return qy_pack_row(run, &op->slots, &s->kept, &((row_queue *)s->own)->rows);
}

static sluice_status eager_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    row_queue *queue = s->own;
    *found = queue->next.row < queue->rows.count;
    if (s->row.used)
        pf_arena_reset(&s->row);
    if (*found)
        return qy_unpack_row(run, &op->slots, &queue->rows, &queue->next, &s->row);
    pf_arena_reset(&s->kept); /* later clauses need the space */
    return SLUICE_OK;
}

const qy_op_type qy_op_eager = {"Eager",         eager_start, eager_row,
                                start_returning, eager_step,  .own_size = sizeof(row_queue)};

/* ---- CALL { ... } IN TRANSACTIONS that survives errors ----
 * Each batch of input rows runs under a savepoint. Input and output rows have the same slots. */

typedef struct batching {
    row_queue output; /* first, for eager_step */
    row_queue input;
    qy_packed_cursor batch_start;
    bool warned;
} batching;

static void clear_columns(qy_run *run, const qy_clause *clause, qy_value report)
{
    QY_EACH (column, clause->query->columns)
        run->frame[column->slot] = qy_null();
    QY_EACH (item, clause->items)
        run->frame[item->slot] = report;
}

static sluice_status batches_start(qy_run *run, qy_op *op, qy_state *s)
{
    *(batching *)s->own = (batching){0};
    PF_TRY(qy_eval(run, op->clause->batch, &s->value));
    if (s->value.kind != QY_INTEGER || s->value.integer < 1)
        return qy_fail(run->cx.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "OF needs an integer from 1 up");
    s->limit = (uint64_t)s->value.integer;
    return SLUICE_OK;
}

static sluice_status batches_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)keep;
    clear_columns(run, op->clause, qy_null());
    return qy_pack_row(run, &op->slots, &s->kept, &((batching *)s->own)->input.rows);
}

/* Appends the output of the batch at batch_start. It runs only if it is `started` and has no `error`. */
static sluice_status add_batch(qy_run *run, qy_op *op, qy_state *s, bool started, const char *error)
{
    batching *all = s->own;
    const size_t first = all->batch_start.row;
    const bool runs = started && !error, returns = op->clause->query->columns.count > 0;
    char id[32];
    (void)snprintf(id, sizeof id, "batch-%zu", (size_t)(first / s->limit + 1));
    qy_entry entries[] = {{qy_cstring("committed"), qy_boolean(runs)},
                          {qy_cstring("errorMessage"), error ? qy_cstring(error) : qy_null()},
                          {qy_cstring("started"), qy_boolean(started)},
                          {qy_cstring("transactionId"), started ? qy_cstring(id) : qy_null()}};
    qy_value report;
    PF_TRY(qy_map(&run->cx, entries, sizeof entries / sizeof *entries, &report));
    all->input.next = all->batch_start;
    for (size_t i = first; i < all->input.rows.count && i - first < s->limit; i++) {
        const size_t before = all->output.rows.count;
        PF_TRY(qy_tick(run, 1));
        pf_arena_reset(&s->scratch);
        PF_TRY(qy_unpack_row(run, &op->slots, &all->input.rows, &all->input.next, &s->scratch));
        clear_columns(run, op->clause, report);
        qy_rewind(run, op->inner.items[0]);
        for (bool found = runs; found;) {
            PF_TRY(qy_pull(run, op->inner.items[0], &found));
            PF_TRY(found && returns ? qy_pack_row(run, &op->slots, &s->kept, &all->output.rows) : SLUICE_OK);
        }
        if (all->output.rows.count == before && (!runs || !returns || op->clause->optional))
            PF_TRY(qy_pack_row(run, &op->slots, &s->kept, &all->output.rows));
    }
    return runs ? qy_graph_release(run->graph, run->cx.err) : SLUICE_OK;
}

/* Limits, cancellation and damage end the statement. */
static bool is_recoverable(sluice_status status, const sluice_error *err)
{
    return (status == SLUICE_NOT_FOUND && pf_has_detail(err, "class", NULL)) ||
           pf_has_detail(err, "class", "SemanticError") || status == SLUICE_CONSTRAINT_TYPE ||
           status == SLUICE_CONSTRAINT_NULL || status == SLUICE_CONSTRAINT_CHECK ||
           status == SLUICE_CONSTRAINT_ENDPOINT || status == SLUICE_CONSTRAINT_UNIQUE || status == SLUICE_KEY_CONFLICT;
}

static sluice_status undo_batch(qy_run *run, qy_op *op, qy_state *s, const qy_packed_rows *earlier_rows)
{
    batching *all = s->own;
    const char *text = run->cx.err->text;
    size_t length = strcspn(text, "\n");
    while (!st_utf8_is_valid(text, length)) /* it may be truncated inside a character */
        length--;
    pf_arena_reset(&s->row);
    const char *error = pf_arena_copy(&s->row, text, length);
    pf_error_clear(run->cx.err);
    if (error && !all->warned) /* it matters more than an earlier warning */
        run->warning = pf_arena_format(&run->arena, "failed batches were undone; the first error: %s", error);
    all->warned = true;
    if (!error || !run->warning)
        return pf_fail_memory(run->cx.err);
    PF_TRY(qy_graph_rollback(run->graph, run->cx.err));
    all->output.rows = *earlier_rows;
    return add_batch(run, op, s, true, error);
}

static sluice_status run_batches(qy_run *run, qy_op *op, qy_state *s)
{
    batching *all = s->own;
    for (bool starts = true; all->batch_start.row < all->input.rows.count; all->batch_start = all->input.next) {
        const qy_packed_rows earlier_rows = all->output.rows;
        PF_TRY(starts ? qy_graph_savepoint(run->graph, run->cx.err) : SLUICE_OK);
        const sluice_status status = add_batch(run, op, s, starts, NULL);
        if (status == SLUICE_OK)
            continue;
        PF_TRY(is_recoverable(status, run->cx.err) ? undo_batch(run, op, s, &earlier_rows) : status);
        starts = op->clause->on_error == QY_ON_ERROR_CONTINUE;
    }
    return SLUICE_OK;
}

/* The result must not depend on whether the caller wants errors described. */
static sluice_status batches_finish(qy_run *run, qy_op *op, qy_state *s)
{
    PF_ERROR(unreported);
    sluice_error *given = run->cx.err;
    run->cx.err = given ? given : &unreported;
    const sluice_status status = run_batches(run, op, s);
    run->cx.err = given;
    return status;
}

const qy_op_type qy_op_batches = {"Batches",      batches_start, batches_row,
                                  batches_finish, eager_step,    .own_size = sizeof(batching)};

/* ---- ORDER BY, with its SKIP and LIMIT ----
 * The sort is stable. With a limit, the rows are cut down to it whenever there are twice as many.
 * A sort that follows an earlier run (ties.h) has one more key: the position that the row had then. */

#define LEAST_BATCH 16

typedef struct sort_state {
    kept_rows rows; /* each has its keys, then its slots */
    size_t *order;  /* the rows' offsets, once they are sorted */
    bool bounded;   /* later rows must precede row s->limit - 1 */
    single_row keys;
    uint64_t starts;
    bool follows;
} sort_state;

static size_t key_count(const qy_op *op, const sort_state *sort)
{
    return op->clause->order.count + sort->follows;
}

static size_t row_width(const qy_op *op, const sort_state *sort)
{
    return key_count(op, sort) + op->slots.count;
}

static qy_sorting sorting_of(qy_run *run, const qy_op *op, const sort_state *sort)
{
    return (qy_sorting){run, op, sort->starts - 1};
}

static inline int compare_key(const qy_item *key, const qy_value *a, const qy_value *b)
{
    const bool integers = a->kind == QY_INTEGER && b->kind == QY_INTEGER;
    const int sign = integers ? (a->integer > b->integer) - (a->integer < b->integer) : qy_order(*a, *b);
    return key->descending ? (sign < 0) - (sign > 0) : sign;
}

static bool precedes(const qy_items *order, bool follows, const qy_value *a, const qy_value *b)
{
    int sign = 0;
    for (size_t i = 0; i < order->count && !sign; i++)
        sign = compare_key(&order->items[i], &a[i], &b[i]);
    return sign < 0 || (sign == 0 && follows && a[order->count].integer < b[order->count].integer);
}

static uint64_t keys_cost(const qy_items *order, const qy_value *keys)
{
    uint64_t steps = order->count / 4;
    for (size_t i = 0; i < order->count; i++)
        steps += qy_cost(keys[i]) ? qy_order_cost(keys[i]) : 0;
    return steps;
}

typedef struct sorter {
    qy_run *run;
    const qy_items *keys;
    const qy_value *rows;
    size_t *spare;  /* for half of the offsets */
    uint64_t steps; /* of the costliest comparison */
    bool follows;
} sorter;

/* Unlike qsort it can be cancelled. It finishes each half first, so that only the last merges touch many pages. */
static sluice_status merge_sort(const sorter *x, size_t *offsets, size_t count)
{
    const size_t half = count / 2;
    if (half == 0)
        return SLUICE_OK;
    PF_TRY(merge_sort(x, offsets, half));
    PF_TRY(merge_sort(x, offsets + half, count - half));
    memcpy(x->spare, offsets, half * sizeof *offsets);
    for (size_t a = 0, b = half, out = 0; a < half; out++) {
        PF_TRY(qy_tick(x->run, x->steps));
        const bool right = b < count && precedes(x->keys, x->follows, x->rows + offsets[b], x->rows + x->spare[a]);
        offsets[out] = right ? offsets[b++] : x->spare[a++];
    }
    return SLUICE_OK;
}

static sluice_status sort_rows(qy_run *run, const qy_op *op, qy_state *s)
{
    sort_state *sort = s->own;
    const size_t count = sort->rows.count;
    PF_TRY(PF_ARENA_NEW(&s->kept, sort->order, count + count / 2, run->cx.err));
    sorter x = {run, &op->clause->order, sort->rows.values.items, sort->order + count, 1, sort->follows};
    for (size_t i = 0; i < count; i++) {
        sort->order[i] = i * row_width(op, sort);
        const uint64_t cost = keys_cost(x.keys, x.rows + sort->order[i]) / 16;
        x.steps = cost > x.steps ? cost : x.steps;
    }
    return merge_sort(&x, sort->order, count);
}

static sluice_status cut_to_limit(qy_run *run, const qy_op *op, qy_state *s)
{
    sort_state *sort = s->own;
    PF_TRY(sort_rows(run, op, s));
    const sort_state old = *sort;
    const size_t width = row_width(op, sort);
    pf_arena memory = s->kept;
    s->kept = (pf_arena){.limit = memory.limit, .budget = memory.budget};
    *sort = (sort_state){.rows.count = s->limit, .bounded = true, .starts = old.starts, .follows = old.follows};
    sluice_status status = PF_ARENA_RESERVE(&s->kept, &sort->rows.values, old.rows.values.count, run->cx.err);
    for (size_t i = 0; status == SLUICE_OK && i < s->limit * width; i++)
        status = keep_value(run, s, &sort->rows, old.rows.values.items[old.order[i / width] + i % width]);
    pf_arena_free(&memory);
    return status;
}

bool qy_sort_wants(qy_run *run, const qy_op *op, const qy_vector *keys, size_t row)
{
    qy_state *s = &run->states[op->id];
    const sort_state *sort = s->own;
    s->count++;
    if (!sort->bounded)
        return s->limit > 0;
    const qy_value *bound = sort->rows.values.items + (s->limit - 1) * row_width(op, sort);
    int sign = 0;
    for (size_t i = 0; i < op->clause->order.count && !sign; i++) {
        run->steps += qy_cost(bound[i]) ? qy_order_cost(bound[i]) : 0;
        sign = compare_key(&op->clause->order.items[i], qy_at(keys[i], row), &bound[i]);
    }
    /* A tie may have had an earlier position, until the last row is the one that was last before. */
    if (sign == 0 && sort->follows && qy_ties_are_followed(run->ties))
        return bound[op->clause->order.count].integer != (int64_t)s->limit - 1;
    return sign < 0;
}

static sluice_status place_last_row(qy_run *run, const qy_op *op, sort_state *sort)
{
    const qy_sorting sorting = sorting_of(run, op, sort);
    qy_value *row = sort->rows.values.items + sort->rows.values.count - row_width(op, sort);
    return qy_ties_place(&sorting, row, row + key_count(op, sort), &row[op->clause->order.count].integer);
}

sluice_status qy_sort_add(qy_run *run, const qy_op *op, const qy_vector *keys, size_t row)
{
    qy_state *s = &run->states[op->id];
    sort_state *sort = s->own;
    kept_rows *rows = &sort->rows;
    PF_ASSERT(op->type == &qy_op_sort && s->limit > 0);
    for (size_t i = 0; i < op->clause->order.count; i++)
        PF_TRY(keep_value(run, s, rows, *qy_at(keys[i], row)));
    PF_TRY(sort->follows ? keep_value(run, s, rows, qy_integer(QY_NO_POSITION)) : SLUICE_OK);
    PF_TRY(keep_slots(run, op, s, rows));
    PF_TRY(sort->follows ? place_last_row(run, op, sort) : SLUICE_OK);
    return rows->count >= LEAST_BATCH && rows->count / 2 >= s->limit ? cut_to_limit(run, op, s) : SLUICE_OK;
}

static sluice_status sort_start(qy_run *run, qy_op *op, qy_state *s)
{
    sort_state *sort = s->own;
    *sort = (sort_state){.starts = sort->starts + 1, .follows = qy_ties_are_followed(run->ties)};
    return qy_start_slice(run, op, s);
}

static sluice_status sort_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const qy_items *order = &op->clause->order;
    single_row *keys = &((sort_state *)s->own)->keys;
    (void)keep;
    if (!keys->values)
        PF_TRY(single_row_new(run, &s->kept, order->count, keys));
    for (size_t i = 0; i < order->count; i++)
        PF_TRY(qy_eval(run, order->items[i].expr, &keys->values[i]));
    PF_TRY(qy_tick(run, order->count / 4));
    return qy_sort_wants(run, op, keys->vectors, 0) ? qy_sort_add(run, op, keys->vectors, 0) : SLUICE_OK;
}

/* It visits the rows in the order of the input, in which their keys are read much faster. */
static sluice_status record_order(qy_run *run, const qy_op *op, qy_state *s)
{
    const sort_state *sort = s->own;
    const qy_sorting sorting = sorting_of(run, op, sort);
    const size_t count = sort->rows.count, width = row_width(op, sort);
    size_t *positions;
    PF_TRY(PF_ARENA_NEW(&s->kept, positions, count, run->cx.err));
    for (size_t i = 0; i < count; i++)
        positions[sort->order[i] / width] = i;
    for (size_t i = 0; i < count && qy_ties_are_recorded(run->ties); i++) {
        const qy_value *row = sort->rows.values.items + i * width;
        if (positions[i] < s->limit)
            PF_TRY(qy_ties_record(&sorting, row, row + key_count(op, sort), positions[i]));
    }
    return SLUICE_OK;
}

static bool has_recorded_order(const qy_op *op, const qy_state *s)
{
    const sort_state *sort = s->own;
    for (size_t i = 0; i < sort->rows.count && i < s->limit; i++)
        if (sort->rows.values.items[sort->order[i] + op->clause->order.count].integer != (int64_t)i)
            return false;
    return true;
}

static sluice_status sort_finish(qy_run *run, qy_op *op, qy_state *s)
{
    sort_state *sort = s->own;
    const qy_sorting sorting = sorting_of(run, op, sort);
    sort->rows.next = s->skip;
    PF_TRY(sort_rows(run, op, s));
    if (sort->follows && !has_recorded_order(op, s))
        qy_ties_note_reordering(&sorting);
    return qy_ties_are_recorded(run->ties) ? record_order(run, op, s) : SLUICE_OK;
}

static sluice_status sort_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    sort_state *sort = s->own;
    *found = sort->rows.next < sort->rows.count && sort->rows.next < s->limit;
    if (*found)
        restore_slots(run, op, &sort->rows, sort->order[sort->rows.next++] + key_count(op, sort));
    return SLUICE_OK;
}

const qy_op_type qy_op_sort = {"Sort", sort_start, sort_row, sort_finish, sort_step, .own_size = sizeof(sort_state)};

/* ---- grouping ---- */

typedef struct aggregate_state {
    qy_set groups;                         /* numbers them by their keys */
    qy_set seen;                           /* for DISTINCT: pairs of an accumulator and a value */
    PF_ARRAY(qy_accumulator) accumulators; /* by group, then by aggregate */
    pf_arena ungrouped;                    /* the values of the accumulators if there are no keys */
    single_row operands;
    size_t *added; /* by aggregate: the rows of the current batch that it has */
    size_t next;   /* group to return */
    uint64_t starts;
} aggregate_state;

static sluice_status add_group(qy_run *run, const qy_op *op, qy_state *s)
{
    aggregate_state *own = s->own;
    PF_TRY(PF_ARENA_RESERVE(&s->kept, &own->accumulators, op->clause->aggregates.count, run->cx.err));
    for (size_t i = 0; i < op->clause->aggregates.count; i++)
        own->accumulators.items[own->accumulators.count++] = (qy_accumulator){0};
    s->count++;
    return SLUICE_OK;
}

static sluice_status aggregate_start(qy_run *run, qy_op *op, qy_state *s)
{
    aggregate_state *own = s->own;
    const size_t keys = op->clause->keys.count;
    PF_ASSERT(op->clause->aggregates.count > 0);
    pf_arena_free(&own->ungrouped);
    *own = (aggregate_state){.groups = {.graph = run->graph, .arena = &s->kept, .width = (uint32_t)keys},
                             .seen = {.graph = run->graph, .arena = &s->kept, .width = 2},
                             .ungrouped.limit = s->kept.limit,
                             .starts = own->starts + 1};
    PF_TRY(single_row_new(run, &s->kept, keys + 2 * op->clause->aggregates.count, &own->operands));
    PF_TRY(PF_ARENA_NEW(&s->kept, own->added, op->clause->aggregates.count, run->cx.err));
    return keys ? SLUICE_OK : add_group(run, op, s);
}

static inline sluice_status accumulate(qy_run *run, qy_state *s, const qy_expr *e, size_t index,
                                       const qy_vector *operands, size_t row, uint64_t weight)
{
    aggregate_state *own = s->own;
    qy_accumulator *accumulator = &own->accumulators.items[index];
    if (e->args.count && qy_at(operands[0], row)->kind == QY_NULL)
        return SLUICE_OK;
    if (e->variant) {
        const qy_value pair[] = {qy_integer((int64_t)index), *qy_at(operands[0], row)};
        uint32_t known = own->seen.count, number;
        PF_TRY(qy_set_add(&own->seen, pair, &number, run->cx.err));
        if (number < known)
            return SLUICE_OK;
    }
    if (e->function->variant == QY_COUNT_VARIANT)
        return __builtin_add_overflow(accumulator->count, e->variant ? 1 : weight, &accumulator->count)
                   ? qy_fail(run->cx.err, QY_ARITHMETIC_ERROR, "IntegerOverflow",
                             "the count does not fit a 64-bit integer")
                   : SLUICE_OK;
    const qy_value arguments[] = {*qy_at(operands[0], row), *qy_at(operands[e->args.count - 1], row)};
    return qy_aggregate_add(&run->cx, own->groups.width ? &s->kept : &own->ungrouped, e->function, accumulator,
                            arguments);
}

/* A single key that is identical to one of an earlier row needs no search. */
static sluice_status find_groups(qy_run *run, const qy_op *op, qy_state *s, const qy_vector *keys, qy_rows rows,
                                 uint32_t *groups)
{
    aggregate_state *own = s->own;
    const bool remembers = own->groups.width == 1 && rows.count > 16;
    const qy_vector first = keys[0];
    uint16_t earlier[256]; /* indexes into `rows`, by a hash of the key's bits */
    if (remembers)
        memset(earlier, 0, sizeof earlier);
    for (size_t i = 0; i < rows.count; i++) {
        const qy_value *key = qy_at(first, rows.at[i]);
        if (remembers && i > 0 && qy_has_kind(*key, QY_NUMBERS | QY_ENTITIES | QY_IS(QY_STRING))) {
            uint16_t *known = &earlier[key->id * UINT64_C(0x9E3779B97F4A7C15) >> 56];
            const qy_value *other = qy_at(first, rows.at[*known]);
            if (key->kind == other->kind && key->id == other->id && key->length == other->length &&
                key->table == other->table) {
                groups[i] = groups[*known];
                continue;
            }
            *known = (uint16_t)i;
        }
        for (size_t k = 0; k < own->groups.width; k++)
            own->operands.values[k] = *qy_at(keys[k], rows.at[i]);
        PF_TRY(qy_aggregate_add_group(run, op, own->operands.values, &groups[i]));
    }
    return SLUICE_OK;
}

/* Each aggregate first takes the rows that cannot fail. The rest go row by row, so the first error is that of the rows. */
static sluice_status accumulate_rows(qy_run *run, const qy_op *op, const qy_vector *operands, qy_rows rows,
                                     const uint32_t *groups, const uint64_t *weights, uint32_t skipped)
{
    static const qy_value present = {.kind = QY_BOOLEAN};
    qy_state *s = &run->states[op->id];
    aggregate_state *own = s->own;
    const qy_item *aggregates = op->clause->aggregates.items;
    const size_t keys = op->clause->keys.count, count = op->clause->aggregates.count;
    const qy_vector *operand = operands + keys;
    size_t next = rows.count;
    PF_ASSERT(op->type == &qy_op_aggregate && rows.count <= QY_VECTOR_ROWS);
    for (size_t i = 0; i < count; operand += aggregates[i++].expr->args.count, skipped >>= 1) {
        const qy_expr *e = aggregates[i].expr;
        const qy_accumulators to = {own->accumulators.items + i, keys ? groups : NULL, count};
        own->added[i] = skipped & 1 ? rows.count : 0;
        if (!own->added[i] && !e->variant)
            own->added[i] = qy_aggregate_vector(e->function, to, e->args.count ? *operand : (qy_vector){&present, 0},
                                                rows, weights);
        next = own->added[i] < next ? own->added[i] : next;
    }
    for (; next < rows.count; next++) {
        const size_t row = rows.at[next], first = keys ? groups[next] * count : 0;
        operand = operands + keys;
        for (size_t i = 0; i < count; operand += aggregates[i++].expr->args.count) {
            const sluice_status status = next < own->added[i] ? SLUICE_OK
                                                              : accumulate(run, s, aggregates[i].expr, first + i,
                                                                           operand, row, weights ? weights[row] : 1);
            if (status == SLUICE_OK)
                continue;
            s->kept.failed |= own->ungrouped.failed; /* for qy_explain_memory */
            qy_locate(run->cx.err, run->ast->text, run->ast->length, aggregates[i].expr->at);
            return status;
        }
    }
    return SLUICE_OK;
}

__attribute__((noinline)) /* its large frame must not join those of nested subqueries */
sluice_status
qy_aggregate_rows(qy_run *run, const qy_op *op, const qy_vector *operands, qy_rows rows, const uint64_t *weights)
{
    qy_state *s = &run->states[op->id];
    uint32_t groups[QY_VECTOR_ROWS];
    PF_ASSERT(rows.count <= QY_VECTOR_ROWS);
    if (op->clause->keys.count)
        PF_TRY(find_groups(run, op, s, operands, rows, groups));
    else
        s->count += rows.count;
    return accumulate_rows(run, op, operands, rows, groups, weights, 0);
}

sluice_status qy_aggregate_in_groups(qy_run *run, const qy_op *op, const qy_vector *operands, qy_rows rows,
                                     const uint32_t *groups, uint32_t skipped)
{
    return accumulate_rows(run, op, operands, rows, groups, NULL, skipped);
}

uint32_t qy_aggregate_find_group(const qy_run *run, const qy_op *op, const qy_value *keys)
{
    const aggregate_state *own = run->states[op->id].own;
    return qy_set_find(&own->groups, keys);
}

sluice_status qy_aggregate_add_group(qy_run *run, const qy_op *op, const qy_value *keys, uint32_t *ret_group)
{
    qy_state *s = &run->states[op->id];
    aggregate_state *own = s->own;
    *ret_group = 0;
    if (!op->clause->keys.count) {
        s->count++;
        return SLUICE_OK;
    }
    PF_TRY(qy_set_add(&own->groups, keys, ret_group, run->cx.err));
    return *ret_group * op->clause->aggregates.count == own->accumulators.count ? add_group(run, op, s) : SLUICE_OK;
}

uint64_t qy_aggregate_starts(const qy_run *run, const qy_op *op)
{
    const aggregate_state *own = run->states[op->id].own;
    return own->starts;
}

qy_accumulator *qy_aggregate_accumulators(const qy_run *run, const qy_op *op, uint32_t group)
{
    const aggregate_state *own = run->states[op->id].own;
    return own->accumulators.items + group * op->clause->aggregates.count;
}

static sluice_status aggregate_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const single_row *operands = &((aggregate_state *)s->own)->operands;
    qy_value *next = operands->values;
    (void)keep;
    QY_EACH (key, op->clause->keys)
        PF_TRY(qy_eval(run, key->expr, next++));
    QY_EACH (aggregate, op->clause->aggregates)
        QY_EACH (argument, aggregate->expr->args)
            PF_TRY(qy_eval(run, *argument, next++));
    return qy_aggregate_rows(run, op, operands->vectors, (qy_rows){&(uint16_t){0}, 1}, NULL);
}

static sluice_status aggregate_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    aggregate_state *own = s->own;
    const qy_items *keys = &op->clause->keys, *aggregates = &op->clause->aggregates;
    *found = own->next * aggregates->count < own->accumulators.count;
    if (!*found)
        return SLUICE_OK;
    for (size_t i = 0; i < keys->count; i++)
        if (keys->items[i].slot >= op->base)
            run->frame[keys->items[i].slot] = own->groups.tuples[own->next * keys->count + i];
    qy_accumulator *accumulator = &own->accumulators.items[own->next++ * aggregates->count];
    QY_EACH (item, *aggregates)
        PF_TRY(qy_aggregate_result(&run->cx, item->expr->function, accumulator++, &run->frame[item->slot]));
    return SLUICE_OK;
}

static size_t aggregate_bytes(const void *own)
{
    return ((const aggregate_state *)own)->ungrouped.bytes;
}

static void aggregate_free(void *own)
{
    pf_arena_free(&((aggregate_state *)own)->ungrouped);
}

const qy_op_type qy_op_aggregate = {"Aggregate",
                                    aggregate_start,
                                    aggregate_row,
                                    start_returning,
                                    aggregate_step,
                                    .own_size = sizeof(aggregate_state),
                                    .own_bytes = aggregate_bytes,
                                    .own_free = aggregate_free};
