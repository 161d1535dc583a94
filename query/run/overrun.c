/* See query/run/overrun.h. */
#include "query/run/overrun.h"

#include "platform/test_switch.h"

#include <math.h>

#define SHORT_STEPS 200000 /* beside which a sample of degrees is cheap */
#define MOST_STEPS  1e18
#define HELD_BYTES  ((size_t)64 << 10)
#define HELD_COST   256 /* of a value that is worth copying */

/* Not 0: each run overruns at this step, and starts again even with an equal plan. */
static uint64_t forced_overrun(void)
{
    return (uint64_t)pf_test_switch("SLUICE_TEST_OVERRUN", 0);
}

void qy_expect_overrun(qy_run *run)
{
    qy_plan *plan = run->plan;
    const bool has_other_parameters = plan->has_run && run->ast->parameters.count > 0;
    plan->has_run = true;
    if (!plan->depends_on_degrees || (plan->samples_degrees && !has_other_parameters))
        return;
    if (run->options.max_steps || pf_test_without("met_degrees") || pf_test_without("samples"))
        return; /* a run with a limit on its steps is meant to be small */
    run->overrun_at = SHORT_STEPS;
    if (plan->samples_degrees)
        run->overrun_at += (uint64_t)fmin(QY_OVERRUN_FACTOR * plan->cost, MOST_STEPS);
    if (forced_overrun()) {
        run->overrun_at = forced_overrun();
        run->next_check = run->overrun_at + 1;
    }
}

/* A branch that reads before it writes has an Eager operator in between, which first reads its whole input. After that, a
 * later clause may write even if the input had no rows. */
static bool may_have_written(const qy_run *run)
{
    const qy_op *first = NULL; /* of a clause that writes */
    for (const qy_op *op = run->plan->root; op; op = op->input) {
        if (op->type == &qy_op_union)
            return true;
        if (op->clause->writes)
            first = op;
    }
    return !first || first->type != &qy_op_eager || !qy_is_reading(&run->states[first->id]);
}

bool qy_can_start_again(const qy_run *run)
{
    if (run->has_returned || run->ast->loads || run->options.replanning != QY_REPLAN_IF_SLOW)
        return false;
    return !run->ast->query->writes || !may_have_written(run);
}

static bool chains_agree(const qy_op *a, const qy_op *b)
{
    for (; a && b; a = a->covered ? a->covered : a->input, b = b->covered ? b->covered : b->input) {
        if (a->type != b->type || a->slot != b->slot || a->relationship != b->relationship ||
            a->inner.count != b->inner.count)
            return false;
        for (size_t i = 0; i < a->inner.count; i++)
            if (!chains_agree(a->inner.items[i], b->inner.items[i]))
                return false;
    }
    return a == b;
}

bool qy_is_worth_starting_again(const qy_run *run, const qy_plan *plan)
{
    for (size_t i = 0; i < run->ast->subqueries.count; i++)
        if (!chains_agree(run->plan->subqueries[i], plan->subqueries[i]))
            return true;
    return !chains_agree(run->plan->root, plan->root) || forced_overrun();
}

/* ---- held rows ---- */

bool qy_holds_rows(const qy_run *run)
{
    /* The record of ties follows the rows as they are computed. */
    if (!run->overrun_at || !run->plan->has_closed_pattern || run->ties || run->ast->explain || run->ast->query->writes)
        return false;
    const qy_op *op = run->plan->root;
    while (op->type == &qy_op_project && op->input)
        op = op->input;
    return !op->type->finish && qy_can_start_again(run);
}

sluice_status qy_hold_row(qy_run *run, bool *ret_is_full)
{
    const size_t count = run->ast->query->columns.count;
    pf_arena *arena = &run->held_arena;
    qy_value *row = run->row;
    arena->budget = &run->ledger->budgets[PF_FOR_VALUES];
    *ret_is_full = !run->overrun_at || arena->bytes > HELD_BYTES;
    for (size_t i = 0; i < count; i++)
        *ret_is_full |= row[i].depth > 1 || qy_cost(row[i]) > HELD_COST;
    if (!*ret_is_full) {
        PF_TRY(PF_ARENA_NEW(arena, row, count, run->cx.err));
        for (size_t i = 0; i < count; i++)
            PF_TRY(qy_copy(run->graph, arena, run->row[i], &row[i], run->cx.err));
    }
    PF_TRY(PF_ARENA_RESERVE(arena, &run->held, 1, run->cx.err));
    run->held.items[run->held.count++] = row;
    return SLUICE_OK;
}

sluice_status qy_hold_error(qy_run *run, sluice_status status)
{
    if (status == SLUICE_OK || run->held.count == 0)
        return status;
    if (run->cx.err) {
        run->held_error = pf_arena_alloc(&run->held_arena, 1, sizeof *run->held_error);
        if (!run->held_error)
            return status;
        *run->held_error = *run->cx.err;
    }
    run->held_status = status;
    pf_error_clear(run->cx.err);
    return SLUICE_OK;
}

sluice_status qy_report_held_error(const qy_run *run)
{
    if (run->cx.err && run->held_error)
        *run->cx.err = *run->held_error;
    return run->held_status;
}

void qy_drop_held_rows(qy_run *run)
{
    if (!run->held_arena.block)
        return;
    pf_arena_free(&run->held_arena);
    memset(&run->held, 0, sizeof run->held);
}
