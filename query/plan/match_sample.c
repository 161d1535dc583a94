/*
 * Selectivities from a sample of stored rows (match.h).
 *
 * The rows are read through a second, read-only graph, so a sample adds nothing to a read set and depends only on the
 * snapshot and the parameters. A condition that fails or takes too long ends the sample, not the statement.
 */
#include "query/graph/graph_statistics.h"
#include "query/plan/match.h"
#include "query/run/run.h"

#include <math.h>

#define LEAST_ROWS     16
#define MAX_CONDITIONS 16
#define MAX_STEPS      40000
#define MAX_BYTES      ((size_t)4 << 20)

typedef struct sample {
    condition *conditions[MAX_CONDITIONS];
    size_t count;
    double rows, joint, hits[MAX_CONDITIONS]; /* rows tested; those that satisfy all conditions, and each */
} sample;

/* The variables of a comprehension have later slots than the pattern's first. */
static bool reads_only(const matcher *m, const qy_expr *e, uint32_t slot)
{
    QY_EACH (arg, e->args)
        if (!reads_only(m, *arg, slot))
            return false;
    return e->kind != QY_X_VARIABLE || e->slot == slot || (e->slot >= (*m->clauses)->first_slot && !bit_of(m, e->slot));
}

static sluice_status test_rows(qy_run *run, const element *x, sample *taken)
{
    qy_ref rows[QY_SAMPLE_ROWS];
    size_t count = 0;
    PF_TRY(qy_graph_sample(run->graph, x->relationship, &x->names, rows, &count, run->cx.err));
    for (size_t row = 0; row < count; row++) {
        bool all = true;
        run->frame[x->slot] = x->relationship ? qy_relationship(rows[row]) : qy_node(rows[row]);
        for (size_t i = 0; i < taken->count; i++) {
            qy_value truth = qy_null();
            PF_TRY(qy_tick(run, 1));
            PF_TRY(qy_eval_condition(run, taken->conditions[i]->expr, &truth));
            taken->hits[i] += qy_is_true(truth);
            all &= qy_is_true(truth);
        }
        taken->joint += all;
        taken->rows++;
    }
    return SLUICE_OK;
}

static sluice_status take_sample(const matcher *m, const element *x, sample *taken)
{
    qy_run run = {.ast = m->p->ast, .plan = m->p->plan, .frame = m->p->frame, .options = *m->p->options};
    run.options.max_steps = MAX_STEPS;
    run.options.memory_bytes = 0;
    run.arena.limit = MAX_BYTES;
    PF_TRY(qy_graph_open_stored(m->p->graph, &run.graph, m->err));
    run.ledger = qy_graph_ledger(run.graph);
    run.cx = (qy_context){&run.arena, run.graph, m->err, .now_us = run.options.now_ns / 1000};
    qy_graph_begin(run.graph, (st_watch){qy_watch_run, &run});
    const sluice_status status = test_rows(&run, x, taken);
    qy_list_indexes_free(&run);
    qy_context_free(&run.cx);
    pf_arena_free(&run.arena);
    qy_graph_close(run.graph);
    if (status != SLUICE_RESOURCE_LIMIT && !qy_is_value_error(status))
        return status;
    pf_error_clear(m->err);
    return SLUICE_OK;
}

sluice_status qy_match_sample(matcher *m, element *x)
{
    sample taken = {0};
    QY_EACH (c, m->conditions)
        if (taken.count < MAX_CONDITIONS && !c->planned && !c->measured && !c->expr->flags &&
            has_slot(m, &c->needs, x->slot) && reads_only(m, c->expr, x->slot))
            taken.conditions[taken.count++] = c;
    m->p->plan->has_guesses |= taken.count > 0;
    if (taken.count && m->p->frame)
        PF_TRY(take_sample(m, x, &taken));
    if (taken.rows < LEAST_ROWS)
        return SLUICE_OK;
    const double unseen = 0.25 / taken.rows;
    double product = 1;
    for (size_t i = 0; i < taken.count; i++) {
        condition *c = taken.conditions[i];
        c->share = taken.hits[i] > 0 ? fmin(taken.hits[i] / taken.rows, 1) : fmin(c->share, unseen);
        c->measured = true;
        product *= c->share;
    }
    x->correlation = (taken.joint > 0 ? taken.joint / taken.rows : fmin(product, unseen)) / product;
    return SLUICE_OK;
}
