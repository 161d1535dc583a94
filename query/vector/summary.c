/*
 * Making the summary of a hub, and adding it to the Aggregate (summary.h).
 *
 * A summary is made row by row, which is several times slower than a pipeline. So that takes *credit*, which the steps of
 * the run earn, and faster those that summaries save.
 */
#include "query/vector/summary.h"

#include "query/graph/graph_statistics.h"
#include "query/run/memo.h"

#include <math.h>

#define LEAST_DEGREE  64
#define LEAST_PASSES  3
#define LOOKUP_STEPS  8
#define SUMMARY_PRICE 16 /* in credit, for each step that it takes; a step that it saves earns as much */
#define MOST_EXCLUDED 256
#define EXACT_SUM     0x1p53 /* below it, sums of integers are exact also as floats */
#define HASHED_KINDS  (QY_ENTITIES | QY_IS(QY_INTEGER) | QY_IS(QY_STRING)) /* for which `<>` is never null */

typedef struct total { /* of the values of an operand that are not null */
    qy_kinds kinds;
    uint32_t count, extreme;    /* the first row with the least or greatest value */
    double sum, magnitude;      /* of the numbers in their order, and of their absolute values */
    qy_values values;           /* of a far operand, by row */
    uint32_t *buckets, *chains; /* of the far side of an exclusion: 1 + a row, or 0 */
} total;

typedef struct qy_summary {
    total *totals;             /* by operand */
    PF_ARRAY(uint32_t) groups; /* by row, with far keys */
} qy_summary;

typedef struct visit { /* of a hub, by one input row */
    qy_run *run;
    const qy_pipeline *line;
    const qy_summary_plan *plan;
    const qy_op *aggregate;
    qy_memo *memo;
    qy_memo_entry *entry;
    qy_value operands[QY_MAX_OPERANDS]; /* the near ones, and while a summary is made the far ones too */
    bool has_failed;                    /* the hub must be listed */

    qy_hops stack; /* while a summary is made: a part of the hops of each stage */
    uint64_t deadline;

    uint32_t excluded[MOST_EXCLUDED + 1]; /* ascending rows, and then the number of all rows */
    uint32_t excluded_count;
} visit;

/* ---- making a summary ---- */

static void add_to_total(total *to, qy_value value, uint32_t times)
{
    if (value.kind == QY_NULL)
        return;
    const double number = qy_has_kind(value, QY_NUMBERS) ? qy_real(value) * times : 0;
    to->sum = to->count ? to->sum + number : number;
    to->magnitude += fabs(number);
    to->kinds |= QY_IS(value.kind);
    to->count += times;
}

static sluice_status keep_value(visit *x, const qy_operand *operand, qy_value value, total *to)
{
    const uint32_t row = x->entry->count;
    if (operand->total == QY_COUNTS && value.kind != QY_NULL)
        value = qy_boolean(true);
    PF_TRY(PF_ARENA_RESERVE(&x->memo->arena, &to->values, 1, x->run->cx.err));
    qy_value *kept = &to->values.items[to->values.count++];
    PF_TRY(qy_memo_copy(x->run, x->memo, value, kept));
    if (operand->total >= QY_LEAST && kept->kind != QY_NULL) {
        const int sign = qy_order(*kept, to->values.items[to->extreme]);
        if (!to->count || (operand->total == QY_LEAST ? sign < 0 : sign > 0))
            to->extreme = row;
        PF_TRY(qy_tick(x->run, qy_cost(*kept)));
    }
    add_to_total(to, *kept, 1);
    return SLUICE_OK;
}

/* Earlier passes have made the group of each row, unless all of them excluded it. */
static sluice_status keep_row(visit *x)
{
    qy_summary *summary = x->entry->summary;
    for (size_t i = 0; i < x->plan->operands.count; i++) {
        const qy_operand *operand = &x->plan->operands.items[i];
        if (!operand->is_far)
            continue;
        PF_TRY(qy_eval(x->run, operand->expr, &x->operands[i]));
        if (i >= x->aggregate->clause->keys.count)
            PF_TRY(keep_value(x, operand, x->operands[i], &summary->totals[i]));
        if (i >= x->plan->sink->values.count)
            x->has_failed |= !qy_has_kind(x->operands[i], HASHED_KINDS);
    }
    x->has_failed |= ++x->entry->count == INT32_MAX;
    if (!x->plan->has_far_keys)
        return SLUICE_OK;
    const uint32_t group = qy_aggregate_find_group(x->run, x->aggregate, x->operands);
    x->has_failed |= group == QY_ABSENT;
    PF_TRY(PF_ARENA_RESERVE(&x->memo->arena, &summary->groups, 1, x->run->cx.err));
    summary->groups.items[summary->groups.count++] = group;
    return qy_memo_account(x->run, x->memo, SLUICE_OK, 2 * sizeof group);
}

static sluice_status test_row(visit *x, const qy_stage *stage, bool *ret_passes)
{
    const qy_exprs *tests = &x->plan->tests[stage - x->line->stages];
    *ret_passes = true;
    for (size_t i = 0; *ret_passes && i < tests->count; i++) {
        qy_value truth;
        PF_TRY(qy_eval_condition(x->run, tests->items[i], &truth));
        *ret_passes = qy_is_true(truth);
    }
    return SLUICE_OK;
}

static bool is_used_in_tail(const visit *x, const qy_op *op, qy_ref relationship)
{
    QY_EACH (used, op->used)
        if ((qy_column_of(x->line, (*used)->slot) & x->plan->far) &&
            qy_is_element(x->run->frame[(*used)->slot], relationship))
            return true;
    return false;
}

static sluice_status follow_tail(visit *x, const qy_stage *stage);

/* Binds a hop of the stage, or the nulls of an Optional. Sets *has_match if it passes the conditions of its pattern. */
static sluice_status follow_hop(visit *x, const qy_stage *stage, const qy_hop *hop, bool *has_match)
{
    const qy_op *op = stage->expand;
    bool passes = true;
    if (stage->op->summary == x->plan) /* no value of the last hop from the hub is still needed */
        pf_arena_reset(&x->memo->scratch);
    x->run->frame[op->relationship->slot] = hop ? qy_relationship(hop->relationship) : qy_null();
    if (!op->into)
        x->run->frame[op->slot] = hop ? qy_node(hop->node) : qy_null();
    if (hop || !stage->has_placeholders)
        PF_TRY(test_row(x, stage, &passes));
    *has_match |= passes || !stage->has_placeholders;
    return passes ? follow_tail(x, stage + 1) : SLUICE_OK;
}

static sluice_status follow_expansion(visit *x, const qy_stage *stage)
{
    qy_run *run = x->run;
    qy_op *op = stage->expand;
    const size_t first = x->stack.count;
    const qy_ref from = qy_ref_of(run->frame[op->from]), to = qy_ref_of(run->frame[op->slot]);
    bool has_ends, has_match = false;
    PF_TRY(qy_bound_ends(run, op, &has_ends));
    for (qy_expansion cursor = {.done = !has_ends}; !cursor.done && !x->has_failed; x->stack.count = first) {
        cursor.done = op->into;
        if (op->into)
            PF_TRY(qy_graph_expand(run->graph, from, &op->step, &to, &x->stack, run->cx.err));
        else
            PF_TRY(qy_graph_expand_next(run->graph, from, &op->step, &cursor, QY_FIRST_HOPS, &x->stack, run->cx.err));
        *run->reads += x->stack.count - first;
        PF_TRY(qy_tick(run, 1 + x->stack.count - first));
        for (size_t i = first; i < x->stack.count && !x->has_failed; i++) {
            const qy_hop hop = x->stack.items[i];
            if (!is_used_in_tail(x, op, hop.relationship))
                PF_TRY(follow_hop(x, stage, &hop, &has_match));
        }
    }
    return op != stage->op && !has_match ? follow_hop(x, stage, NULL, &has_match) : SLUICE_OK;
}

/* Takes the row in the frame through this stage and the later ones. */
static sluice_status follow_tail(visit *x, const qy_stage *stage)
{
    bool passes;
    x->has_failed |= x->run->steps > x->deadline || !qy_memo_can_keep(x->memo);
    if (x->has_failed)
        return SLUICE_OK;
    if (stage == x->plan->sink)
        return keep_row(x);
    if (stage->expand)
        return follow_expansion(x, stage);
    QY_EACH (item, stage->op->items)
        if (qy_column_of(x->line, item->slot) & x->plan->far)
            PF_TRY(qy_eval(x->run, item->expr, &x->run->frame[item->slot]));
    PF_TRY(test_row(x, stage, &passes));
    return passes ? follow_tail(x, stage + 1) : SLUICE_OK;
}

static sluice_status hash_values(visit *x, total *side)
{
    const uint32_t count = x->entry->count;
    PF_TRY(PF_ARENA_NEW(&x->memo->arena, side->buckets, count, x->run->cx.err));
    PF_TRY(PF_ARENA_NEW(&x->memo->arena, side->chains, count, x->run->cx.err));
    for (uint32_t row = 0; row < count; row++) {
        uint32_t *bucket = &side->buckets[qy_hash(side->values.items[row]) % count];
        side->chains[row] = *bucket;
        *bucket = row + 1;
        PF_TRY(qy_tick(x->run, qy_cost(side->values.items[row])));
    }
    return qy_memo_account(x->run, x->memo, SLUICE_OK, 2 * sizeof count * count);
}

static sluice_status fill_summary(visit *x, const qy_stage *first)
{
    const size_t count = x->plan->operands.count;
    PF_TRY(PF_ARENA_NEW(&x->memo->arena, x->entry->summary, 1, x->run->cx.err));
    PF_TRY(PF_ARENA_NEW(&x->memo->arena, x->entry->summary->totals, count, x->run->cx.err));
    PF_TRY(follow_tail(x, first));
    for (size_t i = x->plan->sink->values.count; i < count && !x->has_failed; i += 2)
        PF_TRY(hash_values(x, &x->entry->summary->totals[i]));
    return SLUICE_OK;
}

/* An entry that stays incomplete marks a hub that has no summary. The pipeline may have shortcuts for a tail, so there is a
 * deadline. */
static sluice_status make_summary(visit *x, const qy_stage *first, const qy_memo_key *key)
{
    qy_run *run = x->run;
    qy_memo *memo = x->memo;
    const uint64_t start = run->steps;
    PF_TRY(qy_memo_add_entry(run, memo, key, &x->entry));
    if (!qy_memo_can_keep(memo))
        return SLUICE_OK;
    x->deadline = memo->plan->is_eager ? UINT64_MAX : start + start / 2;
    run->cx.arena = &memo->scratch;
    const sluice_status status = qy_memo_forgive(run, memo, fill_summary(x, first), &x->has_failed);
    free(x->stack.items);
    pf_arena_reset(&memo->scratch);
    PF_TRY(qy_memo_account(run, memo, status, x->plan->operands.count * sizeof(total)));
    x->entry->is_complete = !x->has_failed && qy_memo_can_keep(memo);
    x->entry->steps = run->steps - start;
    memo->credit -= (int64_t)(SUMMARY_PRICE * x->entry->steps);
    return SLUICE_OK;
}

/* ---- adding a summary to the Aggregate ---- */

static void exclude_row(visit *x, uint32_t row)
{
    uint32_t at = x->excluded_count;
    while (at > 0 && x->excluded[at - 1] > row)
        at--;
    x->has_failed |= x->excluded_count == MOST_EXCLUDED;
    if (x->has_failed || (at > 0 && x->excluded[at - 1] == row))
        return;
    memmove(x->excluded + at + 1, x->excluded + at, (x->excluded_count++ - at) * sizeof row);
    x->excluded[at] = row;
}

static void find_excluded_rows(visit *x)
{
    const uint32_t count = x->entry->count;
    for (size_t i = x->plan->sink->values.count; i < x->plan->operands.count && count > 0; i += 2) {
        const total *far = &x->entry->summary->totals[i];
        const qy_value near = x->operands[i + 1];
        x->has_failed |= !qy_has_kind(near, HASHED_KINDS);
        if (x->has_failed)
            return;
        for (uint32_t next = far->buckets[qy_hash(near) % count]; next && !x->has_failed; next = far->chains[next - 1])
            if (qy_order(far->values.items[next - 1], near) == 0)
                exclude_row(x, next - 1);
    }
    x->excluded[x->excluded_count] = count;
}

/* Adds the floats of the remaining rows in their order. */
static double add_floats(const visit *x, double sum, qy_vector values)
{
    for (uint32_t i = 0, row = 0; i <= x->excluded_count; i++, row++)
        for (; row < x->excluded[i]; row++)
            if (qy_at(values, row)->kind == QY_FLOAT)
                sum += qy_at(values, row)->real;
    x->run->steps += x->entry->count / 16;
    return sum;
}

/* False, and no change, unless the values are all integers or all floats, and their sum cannot fail. */
static bool add_sum(const visit *x, const qy_operand *operand, const total *rest, qy_vector values, qy_accumulator *to)
{
    const bool is_empty = to->count == 0;
    if (!is_empty && !qy_has_kind(to->value, QY_NUMBERS))
        return false;
    const double so_far = is_empty ? -0.0 : qy_real(to->value); /* adding -0.0 changes no float */
    const bool is_float = operand->total == QY_AVERAGES || (!is_empty && to->value.kind == QY_FLOAT);
    const bool is_exact = fabs(so_far) + rest->magnitude < EXACT_SUM && so_far == trunc(so_far);
    if (rest->kinds == QY_IS(QY_FLOAT) && (is_empty || is_float)) {
        const bool has_sum = is_empty && operand->is_far && !x->excluded_count;
        to->value = qy_float(has_sum ? rest->sum : add_floats(x, so_far, values));
    } else if (rest->kinds == QY_IS(QY_INTEGER) && is_exact) {
        to->value = is_float ? qy_float(so_far + rest->sum) : qy_integer((int64_t)(so_far + rest->sum));
    } else {
        return false;
    }
    to->count += rest->count;
    return true;
}

/* The total of the rows that are not excluded. It has no `extreme` if that row is. */
static total total_of_rest(const visit *x, size_t operand, qy_vector values)
{
    total rest = {0};
    if (!x->plan->operands.items[operand].is_far) {
        add_to_total(&rest, *values.values, x->entry->count - x->excluded_count);
        return rest;
    }
    rest = x->entry->summary->totals[operand];
    for (const uint32_t *row = x->excluded; row < x->excluded + x->excluded_count; row++) {
        const qy_value value = *qy_at(values, *row);
        rest.count -= value.kind != QY_NULL;
        if (value.kind == QY_INTEGER)
            rest.sum -= qy_real(value);
        if (*row == rest.extreme)
            rest.extreme = QY_ABSENT;
    }
    return rest;
}

static bool add_count(uint32_t count, qy_accumulator *to)
{
    if (to->count > INT64_MAX - count)
        return false;
    to->count += count;
    return true;
}

/* Adds the totals to a single group, and sets *ret_added to the aggregates that need no more. */
static sluice_status add_totals(visit *x, const qy_vector *operands, uint32_t group, uint32_t *ret_added)
{
    const qy_clause *clause = x->aggregate->clause;
    qy_accumulator *to = qy_aggregate_accumulators(x->run, x->aggregate, group);
    qy_vector samples[QY_MAX_OPERANDS] = {0}; /* a row with the one value that matters to each of `sampled` */
    uint32_t added = 0, sampled = 0;
    for (size_t i = 0, at = clause->keys.count; i < clause->aggregates.count; i++) {
        const qy_expr *e = clause->aggregates.items[i].expr;
        if (!e->args.count) {
            added |= (uint32_t)add_count(x->entry->count - x->excluded_count, &to[i]) << i;
            continue;
        }
        const qy_operand *operand = &x->plan->operands.items[at];
        const total rest = total_of_rest(x, at, operands[at]);
        const bool ignores_repeats = e->variant && e->args.count == 1;
        if (rest.count == 0 || operand->total == QY_COUNTS) {
            added |= (uint32_t)add_count(rest.count, &to[i]) << i;
        } else if (operand->total == QY_SUMS || operand->total == QY_AVERAGES) {
            added |= (uint32_t)add_sum(x, operand, &rest, operands[at], &to[i]) << i;
        } else if ((operand->total >= QY_LEAST || ignores_repeats) && rest.extreme != QY_ABSENT) {
            samples[at].values = qy_at(operands[at], rest.extreme);
            sampled |= (uint32_t)1 << i;
        }
        at += e->args.count;
    }
    *ret_added = added | sampled;
    if (!sampled)
        return SLUICE_OK;
    return qy_aggregate_in_groups(x->run, x->aggregate, samples, (qy_rows){&(uint16_t){0}, 1}, &group, ~sampled);
}

/* Adds the remaining rows in turn to the aggregates outside `added`. Without far keys, all belong to `group`. */
__attribute__((noinline)) /* its large frame must not join those of nested subqueries */
static sluice_status
add_rows(visit *x, const qy_vector *operands, uint32_t group, uint32_t added)
{
    uint16_t rows[QY_VECTOR_ROWS];
    uint32_t one_group[QY_VECTOR_ROWS];
    qy_vector part[QY_MAX_OPERANDS];
    for (uint16_t i = 0; i < QY_VECTOR_ROWS && i < x->entry->count; i++) {
        rows[i] = i;
        one_group[i] = group;
    }
    for (uint32_t i = 0, row = 0; i <= x->excluded_count; i++, row++)
        while (row < x->excluded[i]) {
            const uint32_t count = x->excluded[i] - row < QY_VECTOR_ROWS ? x->excluded[i] - row : QY_VECTOR_ROWS;
            const uint32_t *groups = x->plan->has_far_keys ? x->entry->summary->groups.items + row : one_group;
            for (size_t k = x->aggregate->clause->keys.count; k < x->plan->sink->values.count; k++)
                part[k] = (qy_vector){qy_at(operands[k], row), operands[k].mask};
            PF_TRY(qy_aggregate_in_groups(x->run, x->aggregate, part, (qy_rows){rows, count}, groups, added));
            PF_TRY(qy_tick(x->run, 1 + count / 4));
            row += count;
        }
    return SLUICE_OK;
}

static sluice_status add_summary(visit *x, const qy_stage *first)
{
    qy_vector operands[QY_MAX_OPERANDS];
    uint32_t group = 0, added = 0;
    find_excluded_rows(x);
    const bool has_rows = x->entry->count > x->excluded_count;
    x->has_failed |= !has_rows && first->has_placeholders; /* the exclusions may leave a row of nulls */
    if (x->has_failed || !has_rows)
        return SLUICE_OK;
    for (size_t i = 0; i < x->plan->operands.count; i++) {
        operands[i] = (qy_vector){&x->operands[i], 0};
        if (x->plan->operands.items[i].is_far)
            operands[i] = (qy_vector){x->entry->summary->totals[i].values.items, SIZE_MAX};
    }
    if (!x->plan->has_far_keys) {
        PF_TRY(qy_aggregate_add_group(x->run, x->aggregate, x->operands, &group));
        PF_TRY(add_totals(x, operands, group, &added));
    }
    if ((size_t)__builtin_popcount(added) == x->aggregate->clause->aggregates.count)
        return SLUICE_OK;
    return add_rows(x, operands, group, added);
}

/* ---- an input row ---- */

static sluice_status compute_near_values(visit *x)
{
    QY_EACH (item, x->plan->near_items)
        PF_TRY(qy_eval(x->run, item->expr, &x->run->frame[item->slot]));
    for (size_t i = 0; i < x->plan->operands.count; i++)
        if (!x->plan->operands.items[i].is_far)
            PF_TRY(qy_eval(x->run, x->plan->operands.items[i].expr, &x->operands[i]));
    return SLUICE_OK;
}

/* The numbers of groups depend on the near keys too, and last until the Aggregate starts again. */
static void make_key(const visit *x, qy_value hub, qy_memo_key *key)
{
    key->values[0] = hub;
    key->count = 1;
    if (x->plan->has_far_keys)
        key->values[key->count++] = qy_integer((int64_t)qy_aggregate_starts(x->run, x->aggregate));
    for (size_t i = 0; x->plan->has_far_keys && i < x->aggregate->clause->keys.count; i++)
        if (!x->plan->operands.items[i].is_far)
            key->values[key->count++] = x->operands[i];
    qy_memo_complete_key(x->run, &x->plan->memo, ~(qy_key_set)0, key);
}

static sluice_status visit_hub(visit *x, const qy_stage *first, bool has_earlier_rows, qy_summary_use *ret_use)
{
    qy_run *run = x->run;
    qy_memo *memo = x->memo;
    qy_memo_key key;
    uint64_t passes;
    pf_arena *near_arena = run->cx.arena = &run->states[memo->plan->id].row;
    pf_arena_reset(near_arena);
    PF_TRY(qy_memo_forgive(run, memo, compute_near_values(x), &x->has_failed));
    if (x->has_failed)
        return SLUICE_OK;
    make_key(x, run->frame[first->expand->from], &key);
    for (size_t i = 0; i < key.count; i++)
        if (qy_order_cost(key.values[i]) > LEAST_DEGREE) /* each hit would compare it, and each row might search it */
            return SLUICE_OK;
    x->entry = qy_memo_find(memo, &key, &passes);
    const bool has_credit = memo->credit + (int64_t)run->steps >= 0;
    const bool is_due = !x->entry && (memo->plan->is_eager ? passes > 0 : passes >= LEAST_PASSES && has_credit);
    if (!x->entry && !is_due)
        qy_memo_note(memo, key.hash);
    if (!is_due && !(x->entry && x->entry->is_complete))
        return SLUICE_OK;
    if (has_earlier_rows) {
        *ret_use = QY_MUST_WAIT;
        return SLUICE_OK;
    }
    if (is_due)
        PF_TRY(make_summary(x, first, &key));
    if (!x->entry || !x->entry->is_complete)
        return SLUICE_OK;
    run->cx.arena = near_arena;
    PF_TRY(add_summary(x, first));
    if (x->has_failed)
        return SLUICE_OK;
    *ret_use = QY_IS_AGGREGATED;
    memo->hits++;
    if (!is_due && memo->credit < INT64_MAX / 2)
        memo->credit += (int64_t)(SUMMARY_PRICE * x->entry->steps);
    return qy_tick(run, LOOKUP_STEPS);
}

sluice_status qy_offer_to_summary(qy_flow *flow, const qy_stage_state *stage, size_t row, bool has_earlier_rows,
                                  qy_summary_use *ret_use)
{
    qy_run *run = flow->run;
    const qy_stage *first = stage->plan;
    const qy_summary_plan *plan = first->op->summary;
    const qy_value node = *qy_at(qy_slot_vector(flow, stage->at.input, first->expand->from), row);
    uint64_t degree = 0, saved = 0;
    sluice_status status = SLUICE_OK;
    qy_memo *memo;
    *ret_use = QY_MUST_LIST;
    if (node.kind != QY_NODE || run->deferring)
        return SLUICE_OK;
    PF_TRY(qy_graph_add_degree(run->graph, qy_ref_of(node), &first->expand->step, LEAST_DEGREE, &degree, run->cx.err));
    PF_TRY(qy_memo_open(run, &plan->memo, &memo));
    if (degree >= LEAST_DEGREE || plan->memo.is_eager) {
        visit x = {run, flow->plan, plan, plan->sink->op, .memo = memo};
        pf_arena *arena = run->cx.arena;
        if (stage > flow->stages)
            qy_load_row(flow, stage->at.input, first[-1].live, row);
        status = visit_hub(&x, first, has_earlier_rows, ret_use);
        run->cx.arena = arena;
        if (*ret_use == QY_IS_AGGREGATED)
            saved = x.entry->steps;
    }
    if (*ret_use != QY_MUST_WAIT)
        qy_memo_count_lookup(run, memo, LOOKUP_STEPS, saved);
    qy_memo_close(memo);
    return status;
}
