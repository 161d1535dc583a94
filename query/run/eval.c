/*
 * Expressions. Conditions have three values: true, false and null.
 */
#include "query/run/run.h"

#include "platform/check.h"
#include "query/plan/mismatches.h"
#include "query/run/labels.h"
#include "query/run/memo.h"
#include "query/run/route.h"

#define COMPACT_BYTES ((size_t)64 << 10)

static sluice_status located(qy_run *run, const qy_expr *e, sluice_status status)
{
    if (status != SLUICE_OK)
        qy_locate(run->cx.err, run->ast->text, run->ast->length, e->at);
    return status;
}

sluice_status qy_fail_kind(qy_run *run, const char *expected, qy_value found)
{
    return qy_fail(run->cx.err, QY_TYPE_ERROR, "InvalidArgumentType", "expected %s, but found %s", expected,
                   qy_kind_name(found.kind));
}

sluice_status qy_eval_as(qy_run *run, qy_expr *e, qy_kinds kinds, const char *expected, qy_value *ret)
{
    PF_TRY(qy_eval(run, e, ret));
    return qy_has_kind(*ret, kinds | QY_IS(QY_NULL)) ? SLUICE_OK : located(run, e, qy_fail_kind(run, expected, *ret));
}

sluice_status qy_eval_condition(qy_run *run, qy_expr *e, qy_value *ret)
{
    return qy_eval_as(run, e, QY_IS(QY_BOOLEAN), "a boolean", ret);
}

sluice_status qy_eval_all(qy_run *run, const qy_exprs *exprs, qy_value **ret)
{
    PF_TRY(PF_ARENA_NEW(run->cx.arena, *ret, exprs->count, run->cx.err));
    for (size_t i = 0; i < exprs->count; i++)
        PF_TRY(qy_eval(run, exprs->items[i], &(*ret)[i]));
    return qy_tick(run, exprs->count / 4);
}

static sluice_status eval_property(qy_run *run, qy_expr *e, qy_value *ret)
{
    qy_value subject;
    PF_TRY(qy_eval(run, e->args.items[0], &subject));
    if (!qy_has_kind(subject, QY_ENTITIES))
        return qy_apply(&run->cx, QY_INDEX, subject, qy_string(e->name.text, e->name.length), ret);
    PF_TRY(qy_graph_property(run->graph, qy_ref_of(subject), &e->name, run->cx.arena, ret, run->cx.err));
    if (ret->kind != QY_NULL)
        return SLUICE_OK;
    return qy_refuse_unknown_property(run->ast, run->graph, qy_ref_of(subject), &e->name, run->cx.err);
}

static sluice_status eval_binary(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_value left, right;
    PF_TRY(qy_eval(run, e->args.items[0], &left));
    PF_TRY(qy_eval(run, e->args.items[1], &right));
    if (e->variant == QY_IN)
        return qy_in_list(run, e, 0, left, right, ret);
    PF_TRY(qy_tick(run, (e->variant == QY_INDEX ? 0 : qy_cost(left)) + qy_cost(right)));
    return qy_apply(&run->cx, e->variant, left, right, ret);
}

static sluice_status eval_chain(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_value left, right, truth;
    PF_TRY(qy_eval(run, e->args.items[0], &left));
    *ret = qy_boolean(true);
    for (size_t i = 1; i < e->args.count; i += 2, left = right) {
        PF_TRY(qy_eval(run, e->args.items[i + 1], &right));
        PF_TRY(qy_apply(&run->cx, (qy_operator)e->args.items[i]->value.integer, left, right, &truth));
        if (!qy_is_true(truth))
            *ret = truth;
        if (truth.kind == QY_BOOLEAN && !truth.boolean)
            break;
    }
    return SLUICE_OK;
}

/* AND, OR, XOR and NOT. */
static sluice_status eval_logic(qy_run *run, const qy_expr *e, qy_value *ret)
{
    bool unknown = false, result = e->kind == QY_X_AND || e->kind == QY_X_NOT;
    bool parity = e->kind == QY_X_XOR || e->kind == QY_X_NOT;
    PF_TRY(qy_tick(run, e->args.count / 4));
    for (size_t i = 0; i < e->args.count; i++) {
        PF_TRY(qy_eval_condition(run, e->args.items[i], ret));
        if (ret->kind == QY_NULL)
            unknown = true;
        else if (parity)
            result ^= ret->boolean;
        else if (ret->boolean != result)
            return SLUICE_OK;
    }
    *ret = unknown ? qy_null() : qy_boolean(result);
    return SLUICE_OK;
}

static sluice_status eval_projection(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_value subject, listed;
    qy_entry *entries;
    PF_TRY(qy_eval_as(run, e->args.items[0], QY_ENTITIES | QY_IS(QY_MAP), "a node, relationship or map", &subject));
    *ret = subject;
    if (subject.kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(qy_eval(run, e->args.items[1], &listed));
    *ret = listed;
    if (!e->variant)
        return SLUICE_OK;
    if (subject.kind != QY_MAP)
        PF_TRY(
            qy_graph_properties(run->graph, qy_ref_of(subject), QY_READ_VALUES, run->cx.arena, &subject, run->cx.err));
    size_t count = (size_t)subject.length + listed.length;
    PF_TRY(qy_tick(run, count));
    PF_TRY(PF_ARENA_NEW(run->cx.arena, entries, count, run->cx.err));
    for (size_t i = 0; i < count; i++)
        entries[i] = i < subject.length ? subject.entries[i] : listed.entries[i - subject.length];
    return qy_map(&run->cx, entries, count, ret);
}

static sluice_status eval_case(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_value subject = qy_null(), test;
    size_t i = e->variant;
    if (e->variant)
        PF_TRY(qy_eval(run, e->args.items[0], &subject));
    if (e->variant == 2)
        run->frame[e->args.items[1]->slot] = subject;
    for (; i + 1 < e->args.count; i += 2) {
        PF_TRY(qy_tick(run, 1));
        PF_TRY(e->variant ? qy_eval(run, e->args.items[i], &test) : qy_eval_condition(run, e->args.items[i], &test));
        if (e->variant == 1)
            PF_TRY(qy_equals(&run->cx, subject, test, &test));
        if (qy_is_true(test))
            return qy_eval(run, e->args.items[i + 1], ret);
    }
    return qy_eval(run, e->args.items[i], ret);
}

static sluice_status eval_function(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_value few[3], *arguments = few;
    if (e->args.count > sizeof few / sizeof *few)
        PF_TRY(qy_eval_all(run, &e->args, &arguments));
    for (size_t i = 0; arguments == few && i < e->args.count; i++)
        PF_TRY(qy_eval(run, e->args.items[i], &few[i]));
    PF_TRY(qy_function_call(&run->cx, e->function, arguments, e->args.count, ret));
    return qy_tick(run, qy_cost(*ret) + (e->args.count ? qy_cost(arguments[0]) / 16 : 0));
}

/* ---- iteration ---- */

static sluice_status comprehend(qy_run *run, const qy_expr *e, qy_value list, qy_value *ret)
{
    qy_value *items, truth;
    size_t count = 0;
    PF_TRY(PF_ARENA_NEW(run->cx.arena, items, list.length, run->cx.err));
    for (size_t i = 0; i < list.length; i++) {
        PF_TRY(qy_tick(run, 1));
        run->frame[e->args.items[0]->slot] = list.items[i];
        PF_TRY(qy_eval_condition(run, e->args.items[2], &truth));
        if (qy_is_true(truth))
            PF_TRY(qy_eval(run, e->args.items[3], &items[count++]));
    }
    return qy_list(&run->cx, items, count, ret);
}

static sluice_status quantify(qy_run *run, const qy_expr *e, qy_value list, qy_value *ret)
{
    size_t hits = 0, decisive = e->variant == QY_ONE_OF ? 2 : 1; /* for all(), a hit is an item that fails */
    bool unknown = false;
    for (size_t i = 0; i < list.length && hits < decisive; i++) {
        qy_value truth;
        PF_TRY(qy_tick(run, 1));
        run->frame[e->args.items[0]->slot] = list.items[i];
        PF_TRY(qy_eval_condition(run, e->args.items[2], &truth));
        unknown = unknown || truth.kind == QY_NULL;
        hits += truth.kind != QY_NULL && truth.boolean != (e->variant == QY_ALL_OF);
    }
    bool wants_hit = e->variant == QY_ANY_OF || e->variant == QY_ONE_OF;
    *ret = unknown && hits < decisive ? qy_null() : qy_boolean(hits == wants_hit);
    return SLUICE_OK;
}

/* Folds in `work`, which it replaces whenever it is mostly earlier values of the accumulator. */
static sluice_status fold(qy_run *run, const qy_expr *e, qy_value list, pf_arena *work, qy_value *accumulator)
{
    size_t live = 0;
    run->cx.arena = work;
    for (size_t i = 0; i < list.length; i++) {
        PF_TRY(qy_tick(run, 1));
        run->frame[e->args.items[0]->slot] = list.items[i];
        run->frame[e->args.items[2]->slot] = *accumulator;
        PF_TRY(qy_eval(run, e->args.items[4], accumulator));
        if (work->bytes > 4 * live + COMPACT_BYTES) {
            pf_arena old = *work;
            *work = (pf_arena){.limit = old.limit, .budget = old.budget};
            sluice_status status = qy_copy(run->graph, work, *accumulator, accumulator, run->cx.err);
            pf_arena_free(&old);
            PF_TRY(status);
            live = work->bytes;
        }
    }
    return SLUICE_OK;
}

static sluice_status reduce(qy_run *run, const qy_expr *e, qy_value list, qy_value *ret)
{
    pf_arena *arena = run->cx.arena, work = {.limit = arena->limit, .budget = &run->ledger->budgets[PF_FOR_VALUES]};
    qy_value accumulator;
    PF_TRY(qy_eval(run, e->args.items[3], &accumulator));
    sluice_status status = fold(run, e, list, &work, &accumulator);
    run->cx.arena = arena;
    if (status == SLUICE_OK)
        status = qy_copy(run->graph, arena, accumulator, ret, run->cx.err);
    arena->failed |= work.failed;
    pf_arena_free(&work);
    return status;
}

/* As in UNWIND, a value that is not a list counts as one item. A byte array is refused: Neo4j would visit each byte. */
static sluice_status eval_iteration(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_value given;
    PF_TRY(qy_eval_as(run, e->args.items[1], QY_ANY & ~QY_IS(QY_BYTES), "a list", &given));
    *ret = qy_null();
    if (given.kind == QY_NULL)
        return SLUICE_OK;
    qy_value list = given;
    if (given.kind != QY_LIST)
        PF_TRY(qy_list(&run->cx, &given, 1, &list));
    return (e->kind == QY_X_REDUCE ? reduce : e->kind == QY_X_QUANTIFIER ? quantify : comprehend)(run, e, list, ret);
}

/* ---- patterns ---- */

static sluice_status eval_path(qy_run *run, const qy_expr *e, qy_value *ret)
{
    size_t count = 1;
    for (size_t i = 1; i < e->args.count; i += 2) {
        qy_value part = run->frame[e->args.items[i]->slot];
        count += 2 * (part.kind == QY_LIST ? (size_t)part.length : 1);
    }
    qy_value *items;
    PF_TRY(qy_tick(run, count));
    PF_TRY(PF_ARENA_NEW(run->cx.arena, items, count, run->cx.err));
    *ret = qy_path(items, count);
    *items = run->frame[e->args.items[0]->slot];
    for (size_t i = 1; i < e->args.count; i += 2) {
        qy_value part = run->frame[e->args.items[i]->slot];
        size_t length = part.kind == QY_LIST ? part.length : 1;
        for (size_t j = 0; j < length; j++, items += 2) {
            qy_ref from, to;
            items[1] = part.kind == QY_LIST ? part.items[j] : part;
            items[2] = run->frame[e->args.items[i + 1]->slot];
            if (j + 1 == length)
                continue;
            PF_TRY(qy_graph_endpoints(run->graph, qy_ref_of(items[1]), &from, &to, run->cx.err));
            items[2] = qy_node(qy_is_element(items[0], from) ? to : from);
        }
    }
    return SLUICE_OK;
}

sluice_status qy_run_subquery(qy_run *run, const qy_expr *e, qy_value *ret)
{
    qy_op *chain = run->plan->subqueries[e->slot];
    pf_arena *arena = run->cx.arena;
    qy_values items = {0};
    const qy_count_plan *counting = &run->plan->counts[e->slot];
    int64_t count = 0, enough = e->variant == QY_S_COUNT || e->variant == QY_S_COLLECT ? INT64_MAX : 1;
    if (counting->enough)
        enough = counting->enough;
    qy_rewind(run, chain);
    for (bool found; count < enough; count++) {
        PF_TRY(qy_pull(run, chain, &found));
        run->cx.arena = arena;
        if (!found)
            break;
        if (e->variant == QY_S_COLLECT || e->variant == QY_S_FIRST) {
            qy_value item = run->frame[e->query->columns.items[0].slot];
            PF_TRY(qy_copy(run->graph, arena, item, &item, run->cx.err));
            PF_TRY(QY_PUSH(&run->cx, &items, item));
        }
    }
    if (e->variant == QY_S_COLLECT)
        return qy_list(&run->cx, items.items, items.count, ret);
    if (counting->slot)
        *ret = run->frame[counting->slot];
    else if (e->variant == QY_S_FIRST)
        *ret = items.count ? items.items[0] : qy_null();
    else
        *ret = e->variant == QY_S_COUNT ? qy_integer(count) : qy_boolean(count > 0);
    return SLUICE_OK;
}

static sluice_status evaluate(qy_run *run, qy_expr *e, qy_value *ret)
{
    qy_value value, *parts;
    switch (e->kind) {
    case QY_X_PROPERTY:
        return eval_property(run, e, ret);
    case QY_X_HAS_LABELS:
    case QY_X_HAS_COMPUTED:
        return qy_eval_label_test(run, e, ret);
    case QY_X_BINARY:
        return eval_binary(run, e, ret);
    case QY_X_CHAIN:
        return eval_chain(run, e, ret);
    case QY_X_AND:
    case QY_X_OR:
    case QY_X_XOR:
    case QY_X_NOT:
        return eval_logic(run, e, ret);
    case QY_X_IS_NULL:
        PF_TRY(qy_eval(run, e->args.items[0], &value));
        *ret = qy_boolean((value.kind == QY_NULL) != e->variant);
        return SLUICE_OK;
    case QY_X_NEGATE:
        PF_TRY(qy_eval_as(run, e->args.items[0], e->kinds, "a number or a duration", ret));
        return e->variant ? SLUICE_OK : qy_negate(&run->cx, *ret, ret);
    case QY_X_SLICE:
        PF_TRY(qy_eval_all(run, &e->args, &parts));
        PF_TRY(qy_slice(&run->cx, parts[0], parts[1], parts[2], ret));
        return qy_tick(run, qy_cost(*ret));
    case QY_X_LIST:
        PF_TRY(qy_eval_all(run, &e->args, &parts));
        return qy_list(&run->cx, parts, e->args.count, ret);
    case QY_X_MAP:
        PF_TRY(qy_eval_all(run, &e->args, &parts));
        return qy_map(&run->cx, (qy_entry *)parts, e->args.count / 2, ret);
    case QY_X_PROJECTION:
        return eval_projection(run, e, ret);
    case QY_X_CASE:
        return eval_case(run, e, ret);
    case QY_X_FUNCTION:
        return eval_function(run, e, ret);
    case QY_X_COMPREHENSION:
    case QY_X_QUANTIFIER:
    case QY_X_REDUCE:
        return eval_iteration(run, e, ret);
    case QY_X_REPETITIONS:
        return qy_eval_repetitions(run, e, ret);
    case QY_X_PATH:
        return eval_path(run, e, ret);
    case QY_X_SUBQUERY:
        return qy_memo_subquery(run, e, ret);
    default:
        PF_NEVER("a kind of expression that the binder leaves");
    }
}

sluice_status qy_evaluate(qy_run *run, qy_expr *e, qy_value *ret)
{
    return located(run, e, evaluate(run, e, ret));
}
