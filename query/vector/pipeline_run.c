/*
 * Running a pipeline (pipeline.h). A stage first produces a batch, which raises no error that depends on a row, and then
 * computes its expressions, which may.
 */
#include "query/vector/pipeline.h"

#include "query/graph/graph_vectors.h"
#include "query/run/op_algorithm.h"
#include "query/run/procedure_cursor.h"
#include "query/run/seen_rows.h"

#define COMPUTED_BYTES ((size_t)2 << 20) /* of the values that the vectors of one batch point to */

static const uint16_t first_row = 0;

void *qy_stage_vector(const qy_flow *flow, qy_stage_state *stage)
{
    if (stage->vectors_used == stage->vectors.count) {
        if (PF_ARRAY_RESERVE(&stage->vectors, 1, NULL) != SLUICE_OK ||
            !(stage->vectors.items[stage->vectors.count] = malloc(flow->width * sizeof(qy_value))))
            return NULL;
        stage->vectors.count++;
        pf_budget_reserve(flow->budget, flow->width * sizeof(qy_value));
    }
    return stage->vectors.items[stage->vectors_used++];
}

sluice_status qy_stage_column(qy_flow *flow, qy_stage_state *stage, uint32_t slot, qy_value **ret_values)
{
    *ret_values = NULL;
    QY_EACH_COLUMN (column, qy_column_of(flow->plan, slot) & stage->plan->binds & stage->plan->live) {
        PF_TRY(QY_NEW_VECTOR(flow, stage, *ret_values));
        stage->batch.columns[column] = (qy_vector){*ret_values, SIZE_MAX};
    }
    return SLUICE_OK;
}

sluice_status qy_stage_fill(qy_flow *flow, qy_stage_state *stage, size_t count)
{
    uint16_t *rows;
    PF_ASSERT(count <= flow->width);
    PF_TRY(QY_NEW_VECTOR(flow, stage, rows));
    for (size_t i = 0; i < count; i++)
        rows[i] = (uint16_t)i;
    stage->batch.rows = (qy_rows){rows, count};
    return SLUICE_OK;
}

/* ---- producing ---- */

static sluice_status collect_outputs(qy_flow *flow, qy_stage_state *stage, qy_state *s)
{
    const qy_procedure_cursor *cursor = qy_cursor_of_rows(s->value);
    const qy_clause *clause = stage->plan->op->clause;
    qy_value *outputs[QY_MAX_COLUMNS] = {0};
    for (size_t i = 0; i < clause->procedure->output_count; i++)
        PF_TRY(QY_NEW_VECTOR(flow, stage, outputs[i]));
    QY_EACH (item, clause->items)
        QY_EACH_COLUMN (column, qy_column_of(flow->plan, item->slot))
            stage->batch.columns[column] = (qy_vector){outputs[item->field], SIZE_MAX};
    const size_t count = cursor->count - s->next < flow->width ? cursor->count - s->next : flow->width;
    cursor->fill(cursor->state, s->next, count, outputs);
    s->next += count;
    stage->ended = s->next == cursor->count;
    return qy_stage_fill(flow, stage, count);
}

static sluice_status collect_rows(qy_flow *flow, qy_stage_state *stage)
{
    qy_run *run = flow->run;
    qy_op *op = stage->plan->op;
    qy_state *s = &run->states[op->id];
    qy_value *columns[QY_MAX_COLUMNS];
    size_t count = 0;
    bool found = true;
    run->cx.arena = &s->row;
    if (!flow->first_taken) {
        flow->first_taken = true;
        pf_arena_reset(&s->row);
        PF_TRY(op->type->row(run, op, s, &found));
    }
    if (op->type == &qy_op_algorithm)
        return collect_outputs(flow, stage, s);
    QY_EACH_COLUMN (column, stage->plan->live)
        PF_TRY(qy_stage_column(flow, stage, flow->plan->slots[column], &columns[column]));
    for (; found && count < flow->width; count += found) {
        PF_TRY(op->type->step(run, op, s, &found));
        QY_EACH_COLUMN (column, stage->plan->live)
            columns[column][count] = run->frame[flow->plan->slots[column]];
        if (!found || op->relationship)
            continue;
        const qy_ref *nodes;
        const size_t more = qy_take_nodes(s, flow->width - count - 1, &nodes);
        QY_EACH_COLUMN (column, stage->plan->live)
            for (size_t i = 0; i < more; i++)
                columns[column][count + 1 + i] = qy_node(nodes[i]);
        count += more;
    }
    stage->ended = !found && !qy_anchor_has_paused(s);
    return qy_stage_fill(flow, stage, count);
}

static void fill_with_weight(qy_flow *flow, qy_stage_state *stage, uint64_t weight)
{
    flow->weight = weight;
    stage->batch.weights = &flow->weight;
    stage->batch.rows = (qy_rows){&first_row, weight > 0};
}

static sluice_status scan_relationships(qy_flow *flow, qy_stage_state *stage)
{
    const qy_op *op = stage->plan->op;
    qy_refs *found = &flow->relationships;
    const bool counts = stage->plan->kind == QY_STAGE_COUNT;
    uint64_t unlisted = 0;
    qy_value *column;
    found->count = 0;
    PF_TRY(qy_graph_scan_step(flow->run->graph, &op->input->labels, &op->step, &flow->scan, flow->width, found,
                              counts ? &unlisted : NULL, flow->run->cx.err));
    stage->ended = flow->scan.done;
    if (counts) {
        fill_with_weight(flow, stage, unlisted + found->count);
        return SLUICE_OK;
    }
    PF_TRY(qy_stage_column(flow, stage, op->relationship->slot, &column));
    for (size_t i = 0; column && i < found->count; i++)
        column[i] = qy_relationship(found->items[i]);
    return qy_stage_fill(flow, stage, found->count);
}

static sluice_status produce(qy_flow *flow, qy_stage_state *stage)
{
    const qy_batch *input;
    uint64_t count = 0;
    if (flow->scans_relationships && stage == flow->stages + 1)
        return scan_relationships(flow, stage);
    switch (stage->plan->kind) {
    case QY_STAGE_SOURCE:
        return collect_rows(flow, stage);
    case QY_STAGE_NODE_COUNT:
        stage->ended = true;
        PF_TRY(qy_graph_count_nodes(flow->run->graph, &stage->plan->op->labels, &count, flow->run->cx.err));
        fill_with_weight(flow, stage, count);
        return SLUICE_OK;
    case QY_STAGE_EXPAND:
        return qy_stage_expand(flow, stage);
    case QY_STAGE_COUNT:
    case QY_STAGE_BRANCH:
    case QY_STAGE_PROJECT:
    case QY_STAGE_SINK:
    default:
        PF_TRY(qy_stage_input(flow, stage, &input));
        stage->batch.rows = input->rows;
        stage->batch.weights = input->weights;
        memcpy(stage->batch.columns, input->columns, flow->plan->column_count * sizeof *input->columns);
        stage->ended = input->rows.count == 0;
        return stage->plan->kind == QY_STAGE_COUNT && !stage->ended ? qy_stage_count(flow, stage) : SLUICE_OK;
    }
}

/* ---- computing ---- */

static sluice_status compute(qy_flow *flow, qy_stage_state *stage, bool by_rows)
{
    qy_state *s = &flow->run->states[stage->plan->op->id];
    pf_arena *arena = flow->run->cx.arena = stage->plan->values.count ? &s->row : &s->scratch;
    const size_t limit = arena->limit, share = 1 + flow->vector_bytes / flow->plan->stage_count;
    if (arena->used || arena->failed)
        pf_arena_reset(arena);
    stage->vectors_used = stage->vectors_produced;
    if (!by_rows)
        arena->limit = limit && share < COMPUTED_BYTES ? share : COMPUTED_BYTES;
    const sluice_status status = qy_stage_compute(flow, stage, by_rows);
    arena->limit = limit;
    return status;
}

/* Sets the stage's batch, possibly to no rows. */
static sluice_status advance(qy_flow *flow, qy_stage_state *stage)
{
    qy_run *run = flow->run;
    if (stage->waiting.count > 0) {
        stage->batch.rows = (qy_rows){stage->waiting.at++, 1};
        stage->waiting.count--;
        PF_TRY(qy_tick(run, 1));
        return compute(flow, stage, true);
    }
    stage->vectors_used = 0;
    PF_TRY(produce(flow, stage));
    stage->vectors_produced = stage->vectors_used;
    const qy_rows produced = stage->batch.rows;
    PF_TRY(qy_tick(run, 1 + produced.count));
    const qy_op *op = stage->plan->op;
    qy_state *s = &run->states[op->id];
    s->failed = NULL;
    if (!s->unchecked && !(op->input && run->states[op->input->id].failed)) {
        const sluice_status status = produced.count ? compute(flow, stage, false) : SLUICE_OK;
        if (run->interrupted ||
            !(qy_is_value_error(status) || status == SLUICE_INPUT_SYNTAX || status == SLUICE_RESOURCE_LIMIT))
            return status;
        pf_error_clear(run->cx.err); /* invariant 1 */
    }
    stage->waiting = produced;
    stage->batch.rows.count = 0;
    return SLUICE_OK;
}

sluice_status qy_stage_input(qy_flow *flow, qy_stage_state *stage, const qy_batch **ret_batch)
{
    static const qy_batch one_row = {.rows = {&first_row, 1}}, no_rows;
    qy_run *run = flow->run;
    if (stage == flow->stages) {
        *ret_batch = flow->first_taken ? &no_rows : &one_row;
        flow->first_taken = true;
        return SLUICE_OK;
    }
    qy_stage_state *input = stage - 1;
    const qy_op *op = input->plan->op;
    const uint64_t reads = *run->reads;
    sluice_status status = SLUICE_OK;
    *ret_batch = &input->batch;
    input->batch.rows.count = 0;
    while (status == SLUICE_OK && !input->batch.rows.count && (input->waiting.count || !input->ended))
        status = advance(flow, input);
    if (run->ast->profile) { /* as in qy_pull */
        run->states[op->id].profile.read += *run->reads - reads;
        run->states[op->id].profile.returned += input->plan->kind == QY_STAGE_SINK ? 0 : input->batch.rows.count;
        *run->reads = reads;
    }
    if (status != SLUICE_OK)
        qy_locate(run->cx.err, run->ast->text, run->ast->length, op->clause->at);
    return status;
}

/* ---- the operator ---- */

static sluice_status open_flow(qy_run *run, const qy_pipeline *plan, qy_flow *flow)
{
    const uint64_t memory = run->options.memory_bytes;
    *flow = (qy_flow){run, plan, .width = plan->width, .budget = &run->ledger->budgets[PF_FOR_VECTORS],
                      .vector_bytes = pf_consumer_ceiling(PF_FOR_VECTORS, memory) / 2};
    while (memory && flow->width > 1 && flow->width * plan->vector_count * sizeof(qy_value) > flow->vector_bytes)
        flow->width /= 2;
    PF_TRY(PF_NEW(flow->stages, plan->stage_count, run->cx.err));
    for (size_t i = 0; i < plan->stage_count; i++) {
        flow->stages[i].plan = &plan->stages[i];
        if (plan->stages[i].values.count)
            PF_TRY(PF_NEW(flow->stages[i].values, plan->stages[i].values.count, run->cx.err));
    }
    return SLUICE_OK;
}

static sluice_status pipeline_start(qy_run *run, qy_op *op, qy_state *s)
{
    qy_flow *flow = s->own;
    if (!flow->stages)
        PF_TRY(open_flow(run, op->pipeline, flow));
    for (size_t i = 0; run->ast->access != QY_READS && i < flow->plan->stage_count; i++)
        qy_stage_forget(flow, &flow->stages[i]);
    for (size_t i = 0; i < flow->plan->stage_count; i++)
        qy_forget_rows(&run->states[flow->plan->stages[i].op->id]);
    return flow->plan->stages[0].kind == QY_STAGE_SOURCE ? qy_start_op(run, flow->plan->stages[0].op) : SLUICE_OK;
}

static sluice_status pipeline_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    qy_flow *flow = s->own;
    const qy_stage *first = op->pipeline->stages;
    if (!first->expand && first->op->repeats) /* an expansion tests its own rows */
        *keep = qy_test_input(run, first->op) == QY_NEEDS_ALL_ROWS;
    flow->scope = ++run->scopes;
    flow->first_taken = false;
    flow->leaving.count = 0;
    flow->scan = (qy_scan){0};
    flow->scans_relationships = op->pipeline->scans_relationships && !run->deferring &&
                                qy_graph_can_scan_step(run->graph, &first->op->labels, &first[1].op->step);
    for (qy_stage_state *stage = flow->stages; stage < flow->stages + flow->plan->stage_count; stage++) {
        stage->ended = false;
        stage->waiting.count = stage->hops.count = 0;
        memset(&stage->at, 0, sizeof stage->at);
    }
    return SLUICE_OK;
}

static sluice_status feed(qy_flow *flow, const qy_stage_state *sink)
{
    const qy_op *op = sink->plan->op;
    const qy_rows rows = sink->batch.rows;
    if (op->type == &qy_op_aggregate)
        return qy_aggregate_rows(flow->run, op, sink->values, rows, sink->batch.weights);
    for (size_t i = 0; i < rows.count; i++) {
        PF_TRY(qy_tick(flow->run, 0));
        if (!qy_sort_wants(flow->run, op, sink->values, rows.at[i]))
            continue;
        qy_load_row(flow, &sink->batch, sink->plan->live, rows.at[i]);
        PF_TRY(qy_sort_add(flow->run, op, sink->values, rows.at[i]));
    }
    return SLUICE_OK;
}

static void offer_rows(qy_flow *flow, const qy_op *op, const qy_batch *batch)
{
    const qy_run *run = flow->run;
    const qy_items *columns = &run->ast->query->columns;
    const bool direct = op == run->plan->root && !run->ast->profile && !run->deferring;
    PF_ASSERT(op->filters.count == 0);
    flow->leaving = batch->rows;
    flow->result_count = direct && columns->count <= QY_MAX_COLUMNS ? columns->count : 0;
    for (size_t i = 0; i < flow->result_count; i++)
        flow->results[i] = qy_slot_vector(flow, batch, columns->items[i].slot);
}

/* With a sink it returns no rows: they enter its consumer directly. */
static sluice_status pipeline_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    qy_flow *flow = s->own;
    qy_stage_state *last = &flow->stages[op->pipeline->stage_count - 1];
    (void)run;
    for (const qy_batch *batch; !flow->leaving.count;) {
        PF_TRY(qy_stage_input(flow, last + 1, &batch));
        PF_ASSERT(!batch->weights || last->plan->op->type == &qy_op_aggregate);
        *found = batch->rows.count > 0;
        if (!*found)
            return SLUICE_OK;
        if (last->plan->kind == QY_STAGE_SINK)
            PF_TRY(feed(flow, last));
        else
            offer_rows(flow, op, batch);
    }
    flow->leaving.count--;
    qy_load_row(flow, &last->batch, last->plan->live, *flow->leaving.at++);
    return SLUICE_OK;
}

static void pipeline_free(void *own)
{
    qy_flow *flow = own;
    for (size_t i = 0; flow->stages && i < flow->plan->stage_count; i++) {
        qy_stage_state *stage = &flow->stages[i];
        QY_EACH (vector, stage->vectors)
            free(*vector);
        pf_budget_release(flow->budget, stage->vectors.count * flow->width * sizeof(qy_value));
        free(stage->vectors.items);
        free(stage->values);
        free(stage->hops.items);
        qy_stage_forget(flow, stage);
    }
    pf_cache_unregister(&flow->evictable);
    free(flow->stages);
    free(flow->relationships.items);
    free(flow->hops.items);
}

const qy_op_type qy_op_pipeline = {"Pipeline",
                                   pipeline_start,
                                   pipeline_row,
                                   .step = pipeline_step,
                                   .own_size = sizeof(qy_flow),
                                   .own_free = pipeline_free};
