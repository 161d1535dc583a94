/*
 * The operators that stream rows without reading the graph themselves.
 */
#include "query/graph/usage.h"
#include "query/run/run.h"

#include "query/graph/graph_impl.h"
#include "query/plan/repeated_rows.h"
#include "query/run/memo.h"
#include "query/run/op_algorithm.h"
#include "query/run/procedure_cursor.h"
#include "query/run/procedures.h"
#include "query/value/integral.h"

const qy_op_type qy_op_filter = {.name = "Filter"};

static sluice_status project_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)s, (void)keep;
    QY_EACH (item, op->items)
        PF_TRY(qy_eval(run, item->expr, &run->frame[item->slot]));
    return SLUICE_OK;
}

const qy_op_type qy_op_project = {"Project", .row = project_row};

/* ---- UNWIND ---- */

/* A range of integers is not built: s->flag is set, s->value is the first one and s->skip the step. */
static sluice_status start_range(qy_run *run, const qy_expr *call, qy_state *s)
{
    qy_value *bounds;
    PF_TRY(qy_eval_all(run, &call->args, &bounds));
    qy_value step = call->args.count > 2 ? bounds[2] : qy_integer(1);
    s->flag = bounds[0].kind == QY_INTEGER && bounds[1].kind == QY_INTEGER && step.kind == QY_INTEGER &&
              step.integer > 0 && bounds[0].integer <= bounds[1].integer && bounds[0].integer > INT64_MIN;
    if (!s->flag) {
        PF_TRY(qy_function_call(&run->cx, call->function, bounds, call->args.count, &s->value));
        return qy_tick(run, qy_cost(s->value));
    }
    s->value = bounds[0];
    s->skip = (uint64_t)step.integer;
    s->count = ((uint64_t)bounds[1].integer - (uint64_t)bounds[0].integer) / s->skip + 1;
    return SLUICE_OK;
}

static sluice_status unwind_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    qy_expr *e = op->values.items[0];
    (void)keep;
    PF_TRY(op->unwinds_range ? start_range(run, e, s) : qy_eval(run, e, &s->value));
    s->next = 0;
    if (!s->flag)
        s->count = s->value.kind == QY_LIST ? s->value.length : s->value.kind != QY_NULL;
    return SLUICE_OK;
}

static sluice_status unwind_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = s->next < s->count;
    if (!*found)
        return SLUICE_OK;
    run->frame[op->slot] = s->flag ? qy_integer((int64_t)((uint64_t)s->value.integer + s->next * s->skip))
                           : s->value.kind == QY_LIST ? s->value.items[s->next]
                                                      : s->value;
    if (op->values.items[0]->kind == QY_X_PARAMETER && qy_has_kind(run->frame[op->slot], QY_CONTAINERS) &&
        run->frame[op->slot].length > 0)
        run->lasting = run->frame[op->slot].items;
    s->next++;
    return SLUICE_OK;
}

const qy_op_type qy_op_unwind = {"Unwind", .row = unwind_row, .step = unwind_step};

/* ---- DISTINCT, SKIP and LIMIT ---- */

static sluice_status distinct_start(qy_run *run, qy_op *op, qy_state *s)
{
    s->sets[0] = (qy_set){.graph = run->graph, .arena = &s->kept, .width = (uint32_t)op->slots.count};
    return PF_ARRAY_RESERVE(&s->values, op->slots.count, run->cx.err);
}

static sluice_status distinct_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    uint32_t known = s->sets[0].count, index;
    for (size_t i = 0; i < op->slots.count; i++)
        s->values.items[i] = run->frame[op->slots.items[i]];
    PF_TRY(qy_set_add(&s->sets[0], s->values.items, &index, run->cx.err));
    *keep = index == known;
    return SLUICE_OK;
}

const qy_op_type qy_op_distinct = {"Distinct", distinct_start, .row = distinct_row};

static sluice_status eval_count(qy_run *run, qy_expr *e, const char *keyword, uint64_t *count)
{
    qy_value value;
    if (!e)
        return SLUICE_OK;
    PF_TRY(qy_eval(run, e, &value));
    if (value.kind != QY_INTEGER || value.integer < 0) {
        (void)qy_fail(run->cx.err, QY_SYNTAX_ERROR,
                      value.kind == QY_INTEGER ? "NegativeIntegerArgument" : "InvalidArgumentType",
                      "%s needs an integer from 0 up", keyword);
        qy_locate(run->cx.err, run->ast->text, run->ast->length, e->at);
        return SLUICE_INPUT_SYNTAX;
    }
    *count = (uint64_t)value.integer;
    return SLUICE_OK;
}

sluice_status qy_start_slice(qy_run *run, qy_op *op, qy_state *s)
{
    uint64_t limit = INT64_MAX;
    s->skip = s->next = 0;
    PF_TRY(eval_count(run, op->clause->skip, "SKIP", &s->skip));
    PF_TRY(eval_count(run, op->clause->limit, "LIMIT", &limit));
    s->limit = s->skip + limit;
    return SLUICE_OK;
}

/* Even LIMIT 0 pulls one row, which completes the writes before it. */
static sluice_status slice_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)run, (void)op;
    *keep = s->next >= s->skip && s->next < s->limit;
    if (++s->next >= s->limit)
        qy_stop(s);
    return SLUICE_OK;
}

const qy_op_type qy_op_slice = {"Slice", qy_start_slice, .row = slice_row};

/* ---- procedures ---- */

sluice_status qy_call_procedure(qy_run *run, const qy_op *op, qy_state *s, qy_value *arguments)
{
    const qy_procedure *procedure = op->clause->procedure;
    for (size_t i = 0; i < procedure->input_count; i++) {
        const qy_procedure_field *input = &procedure->inputs[i];
        if (arguments[i].kind == QY_FLOAT && qy_field_kinds(input) == QY_IS(QY_INTEGER))
            arguments[i] = qy_narrow_float(arguments[i]);
        if (!qy_has_kind(arguments[i], qy_field_kinds(input) | QY_IS(QY_NULL)))
            return qy_fail_kind(run, input->type, arguments[i]);
        if (arguments[i].kind == QY_INTEGER && strcmp(input->type, "FLOAT") == 0)
            arguments[i] = qy_float(qy_real(arguments[i]));
    }
    s->scratch.budget = s->kept.budget; /* it is empty before the first call */
    if (strncmp(procedure->name, "algo.", strlen("algo.")) != 0)
        qy_use_schema(run->graph);
    qy_graph_set_caller(
        run->graph, (qy_caller){run->options.parameters, &run->arena, &run->warning, &run->cx, &s->scratch, &s->kept});
    const uint32_t pinned = run->ledger->pinned;
    run->ledger->pinned |= PF_BIT_OF(PF_FOR_TOPOLOGIES); /* an algorithm reads their arrays in place */
    run->graph->calling_operators += run->plan->op_count;
    const sluice_status status = procedure->call(procedure, run->graph, arguments, &s->row, &s->value, run->cx.err);
    run->graph->calling_operators -= run->plan->op_count;
    run->ledger->pinned = pinned;
    PF_TRY(status);
    pf_arena_reset(&s->scratch);
    return SLUICE_OK;
}

static sluice_status procedure_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    qy_value *arguments;
    (void)keep;
    PF_TRY(qy_eval_all(run, &op->clause->arguments, &arguments));
    PF_TRY(qy_call_procedure(run, op, s, arguments));
    s->next = 0;
    s->count = op->clause->procedure->output_count && !qy_cursor_of_rows(s->value) ? s->value.length : 1;
    return qy_tick(run, s->count);
}

static sluice_status procedure_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    const qy_procedure_cursor *cursor = qy_cursor_of_rows(s->value);
    const qy_value *row = NULL;
    if (cursor) {
        pf_arena_reset(&s->kept);
        PF_TRY(cursor->next(cursor->state, &s->kept, &row));
    }
    *found = cursor ? row != NULL : s->next < s->count;
    if (*found)
        QY_EACH (item, op->clause->items)
            run->frame[item->slot] = (row ? row : s->value.items[s->next].items)[item->field];
    s->next++;
    return SLUICE_OK;
}

const qy_op_type qy_op_procedure = {"Procedure", .row = procedure_row, .step = procedure_step,
                                    .keeps_for = PF_FOR_ALGORITHMS};

/* ---- inner chains ---- */

sluice_status qy_start_inner(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)keep;
    s->next = s->count = 0;
    QY_EACH (chain, op->inner)
        qy_rewind(run, *chain);
    return SLUICE_OK;
}

static sluice_status union_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    for (; s->next < op->inner.count; s->next++) {
        PF_TRY(qy_pull(run, op->inner.items[s->next], found));
        if (*found)
            return SLUICE_OK;
    }
    *found = false;
    return SLUICE_OK;
}

const qy_op_type qy_op_union = {"Union", .row = qy_start_inner, .step = union_step};
const qy_op_type qy_op_apply = {"Apply", .row = qy_memo_start_inner, .step = qy_memo_pull_inner,
                                .own_size = sizeof(qy_memo_pass)};

static sluice_status optional_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = s->repeat != QY_NEEDS_NULL_ROW;
    if (*found)
        PF_TRY(qy_memo_pull_inner(run, op, s, found));
    if (s->count++ == 0 && !*found) {
        for (uint32_t slot = op->clause->first_slot; slot < op->clause->pattern_end; slot++)
            run->frame[slot] = qy_null();
        *found = true;
    }
    return SLUICE_OK;
}

const qy_op_type qy_op_optional = {"Optional", .row = qy_memo_start_inner, .step = optional_step,
                                   .own_size = sizeof(qy_memo_pass)};

static sluice_status for_each_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    PF_TRY(qy_start_inner(run, op, s, keep));
    for (bool found = true; found;)
        PF_TRY(qy_pull(run, op->inner.items[0], &found));
    return SLUICE_OK;
}

const qy_op_type qy_op_for_each = {"ForEach", .row = for_each_row};
