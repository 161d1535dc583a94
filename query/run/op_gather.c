/*
 * The operators that read their whole input before they return a row.
 */
#include "query/run/run.h"

static sluice_status keep_slots(qy_run *run, const qy_op *op, qy_state *s)
{
    QY_EACH (slot, op->slots)
        PF_TRY(qy_keep(run, s, run->frame[*slot]));
    s->count++;
    return SLUICE_OK;
}

static void restore_slots(qy_run *run, const qy_op *op, const qy_state *s, size_t first)
{
    for (size_t i = 0; i < op->slots.count; i++)
        run->frame[op->slots.items[i]] = s->values.items[first + i];
}

/* ---- Eager ---- */

static sluice_status eager_start(qy_run *run, qy_op *op, qy_state *s)
{
    (void)run, (void)op;
    s->count = s->values.count = 0;
    return SLUICE_OK;
}

static sluice_status eager_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)keep;
    return keep_slots(run, op, s);
}

static sluice_status start_returning(qy_run *run, qy_op *op, qy_state *s)
{
    (void)run, (void)op;
    s->next = 0;
    return SLUICE_OK;
}

static sluice_status eager_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = s->next < s->count;
    if (*found)
        restore_slots(run, op, s, s->next++ * op->slots.count);
    return SLUICE_OK;
}

const qy_op_type qy_op_eager = {"Eager", eager_start, eager_row, start_returning, .step = eager_step};

/* ---- ORDER BY, with its SKIP and LIMIT ----
 * A row in s->values is its keys, then its slots. The sort is stable. With a limit, the rows are cut down to it whenever
 * there are twice as many. s->flag then says that row s->limit - 1 is a bound which later rows must precede. */

#define LEAST_BATCH 16

static size_t row_width(const qy_op *op)
{
    return op->clause->order.count + op->slots.count;
}

static bool precedes(const qy_items *order, const qy_value *a, const qy_value *b)
{
    for (size_t i = 0; i < order->count; i++) {
        int sign = qy_order(a[i], b[i]);
        if (sign)
            return (sign < 0) != order->items[i].descending;
    }
    return false;
}

static uint64_t keys_cost(const qy_items *order, const qy_value *keys)
{
    uint64_t steps = order->count / 4;
    for (size_t i = 0; i < order->count; i++)
        steps += qy_cost(keys[i]) ? qy_order_cost(keys[i]) : 0;
    return steps;
}

/* A bottom-up merge sort, which unlike qsort can be cancelled. Sets s->numbers to the rows' offsets, in order. */
static sluice_status sort_rows(qy_run *run, const qy_op *op, qy_state *s)
{
    size_t count = s->count;
    s->numbers.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&s->numbers, 2 * count + 1, run->cx.err));
    size_t *from = s->numbers.items, *to = from + count;
    const qy_value *rows = s->values.items;
    uint64_t steps = 1; /* of the costliest comparison */
    for (size_t i = 0; i < count; i++) {
        from[i] = i * row_width(op);
        const uint64_t cost = keys_cost(&op->clause->order, rows + from[i]) / 16;
        steps = cost > steps ? cost : steps;
    }
    for (size_t size = 1; size < count; size *= 2) {
        for (size_t out = 0; out < count;) {
            size_t a = out, middle = a + size < count ? a + size : count;
            size_t b = middle, end = b + size < count ? b + size : count;
            for (; out < end; out++) {
                PF_TRY(qy_tick(run, steps));
                bool right = a == middle || (b < end && precedes(&op->clause->order, rows + from[b], rows + from[a]));
                to[out] = from[right ? b++ : a++];
            }
        }
        size_t *sorted = to;
        to = from;
        from = sorted;
    }
    memmove(s->numbers.items, from, count * sizeof *from);
    return SLUICE_OK;
}

static sluice_status cut_to_limit(qy_run *run, const qy_op *op, qy_state *s)
{
    PF_TRY(sort_rows(run, op, s));
    qy_values rows = s->values;
    pf_arena memory = s->kept;
    size_t width = row_width(op);
    s->values = (qy_values){0};
    s->kept = (pf_arena){.limit = memory.limit};
    s->count = s->limit;
    s->flag = true;
    sluice_status status = PF_ARRAY_RESERVE(&s->values, rows.count, run->cx.err);
    for (size_t i = 0; status == SLUICE_OK && i < s->count * width; i++)
        status = qy_keep(run, s, rows.items[s->numbers.items[i / width] + i % width]);
    PF_ARRAY_FREE(&rows);
    pf_arena_free(&memory);
    return status;
}

static sluice_status sort_start(qy_run *run, qy_op *op, qy_state *s)
{
    s->count = s->values.count = 0;
    s->flag = false;
    return qy_start_slice(run, op, s);
}

static sluice_status sort_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const qy_items *order = &op->clause->order;
    (void)keep;
    PF_TRY(PF_ARRAY_RESERVE(&s->values, order->count, run->cx.err));
    qy_value *keys = s->values.items + s->values.count;
    for (size_t i = 0; i < order->count; i++)
        PF_TRY(qy_eval(run, order->items[i].expr, &keys[i]));
    PF_TRY(qy_tick(run, keys_cost(order, keys)));
    if (s->limit == 0 || (s->flag && !precedes(order, keys, s->values.items + (s->limit - 1) * row_width(op))))
        return SLUICE_OK;
    for (size_t i = 0; i < order->count; i++)
        PF_TRY(qy_keep(run, s, keys[i]));
    PF_TRY(keep_slots(run, op, s));
    return s->count >= LEAST_BATCH && s->count / 2 >= s->limit ? cut_to_limit(run, op, s) : SLUICE_OK;
}

static sluice_status sort_finish(qy_run *run, qy_op *op, qy_state *s)
{
    s->next = s->skip;
    return sort_rows(run, op, s);
}

static sluice_status sort_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = s->next < s->count && s->next < s->limit;
    if (*found)
        restore_slots(run, op, s, s->numbers.items[s->next++] + op->clause->order.count);
    return SLUICE_OK;
}

const qy_op_type qy_op_sort = {"Sort", sort_start, sort_row, sort_finish, .step = sort_step};

/* ---- grouping ----
 * s->sets[0] numbers the groups by their keys; s->count is their number. s->sets[1] has the pairs of an accumulator and
 * a value that it has seen, for DISTINCT. */

static sluice_status add_group(qy_run *run, const qy_op *op, qy_state *s)
{
    for (size_t i = 0; i < op->clause->aggregates.count; i++)
        PF_TRY(PF_ARRAY_PUSH(&s->accumulators, run->cx.err, (qy_accumulator){0}));
    s->count++;
    return SLUICE_OK;
}

static sluice_status aggregate_start(qy_run *run, qy_op *op, qy_state *s)
{
    size_t keys = op->clause->keys.count;
    s->sets[0] = (qy_set){.graph = run->graph, .arena = &s->kept, .width = (uint32_t)keys};
    s->sets[1] = (qy_set){.graph = run->graph, .arena = &s->kept, .width = 2};
    s->count = s->accumulators.count = 0;
    return keys ? PF_ARRAY_RESERVE(&s->values, keys, run->cx.err) : add_group(run, op, s);
}

static sluice_status accumulate(qy_run *run, qy_state *s, const qy_expr *e, size_t index)
{
    qy_value arguments[2] = {0};
    for (size_t i = 0; i < e->args.count; i++)
        PF_TRY(qy_eval(run, e->args.items[i], &arguments[i]));
    if (e->variant) {
        uint32_t known = s->sets[1].count, number;
        PF_TRY(qy_set_add(&s->sets[1], (qy_value[]){qy_integer((int64_t)index), arguments[0]}, &number, run->cx.err));
        if (number < known)
            return SLUICE_OK;
    }
    sluice_status status = qy_aggregate_add(&run->cx, &s->kept, e->function, &s->accumulators.items[index], arguments);
    if (status != SLUICE_OK)
        qy_locate(run->cx.err, run->ast->text, run->ast->length, e->at);
    return status;
}

/* Does the aggregate only count rows? It then needs no function. */
static bool counts_rows(const qy_op *op, const qy_expr *aggregate)
{
    return !aggregate->args.count || (op->input && op->input->counts);
}

static sluice_status aggregate_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const qy_items *keys = &op->clause->keys, *aggregates = &op->clause->aggregates;
    int64_t weight = op->input && op->input->counts ? (int64_t)run->weight : 1;
    uint32_t group = 0;
    (void)keep;
    for (size_t i = 0; i < keys->count; i++)
        PF_TRY(qy_eval(run, keys->items[i].expr, &s->values.items[i]));
    if (keys->count)
        PF_TRY(qy_set_add(&s->sets[0], s->values.items, &group, run->cx.err));
    if (group == s->count)
        PF_TRY(add_group(run, op, s));
    for (size_t i = 0, index = group * aggregates->count; i < aggregates->count; i++, index++) {
        if (counts_rows(op, aggregates->items[i].expr))
            s->accumulators.items[index].count += weight;
        else
            PF_TRY(accumulate(run, s, aggregates->items[i].expr, index));
    }
    return SLUICE_OK;
}

static sluice_status aggregate_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    const qy_items *keys = &op->clause->keys, *aggregates = &op->clause->aggregates;
    *found = s->next < s->count;
    if (!*found)
        return SLUICE_OK;
    for (size_t i = 0; i < keys->count; i++)
        if (keys->items[i].slot >= op->base)
            run->frame[keys->items[i].slot] = s->sets[0].tuples[s->next * keys->count + i];
    qy_accumulator *accumulator = &s->accumulators.items[s->next++ * aggregates->count];
    QY_EACH (item, *aggregates) {
        if (counts_rows(op, item->expr))
            run->frame[item->slot] = qy_integer(accumulator->count);
        else
            PF_TRY(qy_aggregate_result(&run->cx, item->expr->function, accumulator, &run->frame[item->slot]));
        accumulator++;
    }
    return SLUICE_OK;
}

const qy_op_type qy_op_aggregate = {"Aggregate", aggregate_start, aggregate_row, start_returning, .step = aggregate_step};
