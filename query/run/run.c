/*
 * The loop that drives every operator, and the limits of a run.
 */
#include "query/run/run.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "query/graph/graph_bulk.h"
#include "query/run/memo.h"
#include "query/run/overrun.h"
#include "query/run/seen_rows.h"

#include <inttypes.h>

#define CHECK_STEPS 2048
#define LONG_TEXT   32768 /* one step may evaluate the whole statement, so a longer one is checked more often */

enum { FRESH, READING, STEPPING, DONE };

static size_t array_bytes(const qy_state *s)
{
#define BYTES(array) ((array).capacity * sizeof *(array).items)
    return BYTES(s->values) + BYTES(s->hops) + (s->own && s->type->own_bytes ? s->type->own_bytes(s->own) : 0);
#undef BYTES
}

/* Brings the ledger up to date, and returns the bytes that the run cannot do without. */
static size_t measure_memory(qy_run *run)
{
    size_t arenas = qy_graph_memory(run->graph), arrays = 0;
    for (const qy_state *s = run->states; s < run->states + run->plan->op_count; s++) {
        arenas += s->row.bytes + s->kept.bytes + s->scratch.bytes;
        arrays += array_bytes(s);
    }
    if (arrays != run->array_bytes)
        pf_budget_update(&run->ledger->budgets[PF_FOR_VALUES], &run->array_bytes, arrays);
    (void)pf_ledger_make_room(run->ledger, 0);
    return arenas + arrays;
}

void qy_state_free(qy_state *s)
{
    pf_arena *arenas[] = {&s->row, &s->kept, &s->scratch};
    void *arrays[] = {s->values.items, s->hops.items};
    if (s->own && s->type->own_free)
        s->type->own_free(s->own);
    free(s->own);
    if (s->memo)
        qy_memo_free(s->memo);
    qy_free_seen_rows(s);
    for (size_t i = 0; i < sizeof arenas / sizeof *arenas; i++)
        if (arenas[i]->block)
            pf_arena_free(arenas[i]);
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++)
        if (arrays[i])
            free(arrays[i]);
}

static sluice_status fail_memory(qy_run *run)
{
    pf_error_clear(run->cx.err);
    pf_fail(run->cx.err, SLUICE_RESOURCE_LIMIT,
            "the statement needs more than its limit of %" PRIu64 " bytes of memory", run->options.memory_bytes);
    if (run->ast->query->writes && run->ledger->lacks_file)
        pf_hint(run->cx.err,
                "its rows outgrew their temporary files, which are limited to %d times --memory, half of the free "
                "space in TMPDIR, and a hosted graph's quota; use load, or add LIMIT and write in several parts",
                PF_SPILL_FACTOR);
    else if (run->ast->query->writes)
        pf_hint(run->cx.err, "rows and writes spill to files, but a list cannot: instead of collect(), write each row "
                             "directly, as in MATCH (n) SET n.x = 1 RETURN count(*); or raise --memory");
    else if (run->ledger->lacks_file)
        pf_hint(run->cx.err,
                "narrow the pattern, add LIMIT, or raise --memory; temporary files are limited to %d times that, "
                "to half of the free space in TMPDIR, and to a hosted graph's quota",
                PF_SPILL_FACTOR);
    else
        pf_hint(run->cx.err, "narrow the pattern, add LIMIT, or raise --memory");
    pf_set_reason(run->cx.err, PF_REASON_MEMORY_LIMIT);
    return SLUICE_RESOURCE_LIMIT;
}

bool qy_explain_memory(qy_run *run)
{
    if (run->ledger->lacks_file & PF_BIT_OF(PF_FOR_WRITES) && pf_error_is(run->cx.err, PF_REASON_NO_MEMORY))
        fail_memory(run);
    for (const qy_state *s = run->states; s < run->states + run->plan->op_count; s++)
        if (run->options.memory_bytes && (s->row.failed || s->kept.failed || s->scratch.failed)) {
            fail_memory(run);
            return true;
        }
    return false;
}

sluice_status qy_check_limits(qy_run *run)
{
    const qy_options *options = &run->options;
    const bool has_begun = run->next_check > 0; /* before the first step, no operator holds anything */
    run->next_check = run->steps + CHECK_STEPS / (1 + run->ast->length / LONG_TEXT);
    run->interrupted = options->max_steps && run->steps > options->max_steps;
    if (run->interrupted)
        return pf_fail(run->cx.err, SLUICE_RESOURCE_LIMIT, "the statement takes more than %" PRIu64 " steps",
                       options->max_steps);
    if (options->max_steps && run->next_check > options->max_steps)
        run->next_check = options->max_steps + 1;
    if (options->memory_bytes &&
        (has_begun ? measure_memory(run) : qy_graph_memory(run->graph)) > options->memory_bytes)
        return fail_memory(run);
    const sluice_status status = options->check ? options->check(options->context, run->cx.err) : SLUICE_OK;
    run->interrupted = status != SLUICE_OK;
    if (status == SLUICE_OK && run->overrun_at && run->steps > run->overrun_at)
        return qy_handle_overrun(run);
    return status;
}

sluice_status qy_watch_run(void *context, uint64_t rows, sluice_error *err)
{
    qy_run *run = context;
    sluice_error *own = run->cx.err;
    run->cx.err = err;
    const uint32_t pinned = run->ledger->pinned;
    run->ledger->pinned = UINT32_MAX; /* the caller may be reading or building any cache */
    const uint64_t overrun_at = run->overrun_at;
    run->overrun_at = 0; /* so nothing may be planned now, and such work does not count against the plan */
    sluice_status status = qy_tick(run, rows);
    run->overrun_at = overrun_at ? overrun_at + rows : 0;
    run->ledger->pinned = pinned;
    run->cx.err = own;
    return status;
}

sluice_status qy_pace(void *context, uint64_t steps, sluice_error *err)
{
    qy_pacer *pacer = context;
    pacer->steps += steps;
    if (pacer->steps < CHECK_STEPS || !pacer->options->check)
        return SLUICE_OK;
    pacer->steps = 0;
    return pacer->options->check(pacer->options->context, err);
}

void qy_limit_memory(qy_run *run)
{
    const size_t bytes = run->options.memory_bytes;
    run->ledger = qy_graph_ledger(run->graph);
    for (qy_state *s = run->states; s < run->states + run->plan->op_count; s++) {
        s->row.limit = s->kept.limit = s->scratch.limit = bytes;
        s->row.budget = s->scratch.budget = &run->ledger->budgets[PF_FOR_VALUES];
        s->kept.budget = &run->ledger->budgets[PF_FOR_SORTS];
    }
}

void qy_rewind(qy_run *run, const qy_op *op)
{
    for (; op; op = op->input)
        run->states[op->id].phase = FRESH;
}

void qy_stop(qy_state *s)
{
    s->phase = DONE;
}

bool qy_is_reading(const qy_state *s)
{
    return s->phase == READING;
}

static void reset(pf_arena *arena)
{
    if (arena->used)
        pf_arena_reset(arena);
}

/* A random condition might not fail again, so its error is not deferred. */
static sluice_status test_conditions(qy_run *run, qy_state *s, const qy_exprs *conditions, size_t count, bool *passes)
{
    for (size_t i = 0; *passes && i < count; i++) {
        qy_expr *e = conditions->items[i];
        qy_value truth = qy_null();
        bool failed = false;
        run->cx.arena = &s->scratch;
        const sluice_status status = qy_eval_condition(run, e, &truth);
        PF_TRY(e->flags & QY_HAS_RANDOM ? status : qy_defer(run, status, &failed));
        if (failed && !e->repeated && !s->failed)
            s->failed = e;
        *passes = failed || qy_is_true(truth);
    }
    return SLUICE_OK;
}

sluice_status qy_test_pattern(qy_run *run, const qy_op *op, qy_state *s, bool *passes)
{
    qy_value truth;
    reset(&s->scratch);
    if (run->deferring) {
        const qy_op *input = op->covered ? op->covered : op->input;
        s->failed = input ? run->states[input->id].failed : NULL;
        if (!s->failed && s->chosen)
            s->failed = run->states[s->chosen->id].failed;
        PF_TRY(test_conditions(run, s, &op->enforced, s->unchecked ? op->enforced.count : 0, passes));
        PF_TRY(test_conditions(run, s, &op->comparisons, s->unchecked ? op->comparisons.count : 0, passes));
    }
    PF_TRY(test_conditions(run, s, &op->filters, op->pattern_filters, passes));
    run->cx.arena = &s->scratch;
    if (!s->failed || !op->completes)
        return SLUICE_OK;
    qy_expr *failed = s->failed;
    s->failed = NULL;
    if (!*passes)
        return SLUICE_OK;
    PF_TRY(qy_eval_condition(run, failed, &truth));
    return pf_fail(run->cx.err, SLUICE_INTERNAL, "a condition failed only once on the same row");
}

sluice_status qy_apply_filters(qy_run *run, const qy_op *op, qy_state *s, bool *passes)
{
    PF_TRY(qy_test_pattern(run, op, s, passes));
    for (size_t i = op->pattern_filters; *passes && i < op->filters.count; i++) {
        qy_value truth;
        PF_TRY(qy_eval_condition(run, op->filters.items[i], &truth));
        *passes = qy_is_true(truth);
    }
    return SLUICE_OK;
}

sluice_status qy_start_op(qy_run *run, qy_op *op)
{
    qy_state *s = &run->states[op->id];
    s->phase = READING;
    s->type = op->type;
    qy_forget_rows(s);
    if (op->type->keeps_for) {
        PF_ASSERT(!s->kept.block || s->kept.budget == &run->ledger->budgets[op->type->keeps_for]);
        s->kept.budget = &run->ledger->budgets[op->type->keeps_for];
    }
    if (op->type->own_size && !s->own && !(s->own = calloc(1, op->type->own_size)))
        return pf_fail_memory(run->cx.err);
    if (!op->type->start)
        return SLUICE_OK;
    reset(&s->kept);
    run->cx.arena = &s->row;
    return op->type->start(run, op, s);
}

/* Takes one input row. Sets *found if that is also a row of the operator's. */
static sluice_status read_input(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    const qy_op_type *type = op->type;
    *found = s->phase == FRESH; /* the one row of an operator without input */
    if (s->phase == FRESH)
        PF_TRY(qy_start_op(run, op));
    if (op->input)
        PF_TRY(qy_pull(run, op->input, found));
    reset(&s->row);
    run->cx.arena = &s->row;
    if (op->only_deletes && *found)
        qy_graph_begin_detaching(run->graph);
    if (!*found) {
        PF_TRY(op->only_deletes ? qy_graph_end_detaching(run->graph, run->cx.err) : SLUICE_OK);
        s->phase = type->finish ? STEPPING : DONE;
        return type->finish ? type->finish(run, op, s) : SLUICE_OK;
    }
    if (op->repeats)
        s->repeat = (uint8_t)qy_test_input(run, op);
    if (s->repeat == QY_NEEDS_NO_ROW) {
        *found = false;
        return SLUICE_OK;
    }
    if (type->row)
        PF_TRY(type->row(run, op, s, found));
    if (type->step) {
        s->phase = *found && !type->finish ? STEPPING : READING;
        *found = false;
    }
    return SLUICE_OK;
}

static sluice_status pull(qy_run *run, qy_op *op, bool *found)
{
    qy_state *s = &run->states[op->id];
    for (*found = false; !*found && s->phase != DONE;) {
        PF_TRY(qy_tick(run, 1));
        if (s->phase == STEPPING) {
            *found = true;
            run->cx.arena = &s->row;
            PF_TRY(op->type->step(run, op, s, found));
            if (!*found)
                s->phase = op->type->finish ? DONE : READING;
        } else {
            PF_TRY(read_input(run, op, s, found));
        }
        if (*found && (op->filters.count || run->deferring))
            PF_TRY(qy_apply_filters(run, op, s, found));
    }
    s->returned += *found;
    if (s->repeat == QY_NEEDS_FIRST_ROW && s->phase == STEPPING)
        s->phase = READING;
    return SLUICE_OK;
}

sluice_status qy_pull(qy_run *run, qy_op *op, bool *found)
{
    const uint64_t reads = *run->reads;
    sluice_status status = pull(run, op, found);
    if (run->ast->profile) {
        run->states[op->id].profile.read += *run->reads - reads;
        run->states[op->id].profile.returned += *found;
        *run->reads = reads; /* so that the calling operator counts only its own */
    }
    if (status != SLUICE_OK)
        qy_locate(run->cx.err, run->ast->text, run->ast->length, op->clause->at);
    return status;
}
