/*
 * Finds the pipelines of a finished plan (pipeline.h). The operators that one covers keep their order and their links, for
 * EXPLAIN and PROFILE; their consumer reads the pipeline instead.
 *
 * Before an Aggregate that only counts or ignores repeats, an expansion is counted if nothing reads what it binds, except
 * for counted expansions that directly follow and start at its far node. An expansion that must not repeat a relationship
 * reads that relationship and its nodes, unless it is a branch of it. So the weight of a tree depends on its start node alone.
 */
#include "query/vector/pipeline.h"

#include "platform/test_switch.h"
#include "query/graph/graph_vectors.h"
#include "query/plan/repeated_rows.h"
#include "query/run/op_algorithm.h"

#define LEAST_ROWS      48 /* estimated for each input row; with fewer, setting up costs more than it saves */
#define LEAST_ROWS_WARM 6  /* the same in a run that is known to be long, and so allocates its vectors only once */
#define MAX_TERMS       96 /* in the expressions of one stage */

typedef struct builder {
    qy_plan *plan;
    qy_graph *graph;
    pf_arena *arena;
    sluice_error *err;
    qy_pipeline line;
    qy_columns nodes; /* hold a node or null */
    qy_columns non_null;
    qy_columns counted; /* count() asks whether they are null */
} builder;

qy_columns qy_column_of(const qy_pipeline *plan, uint32_t slot)
{
    for (size_t i = 0; i < plan->column_count; i++)
        if (plan->slots[i] == slot)
            return (qy_columns)1 << i;
    return 0;
}

qy_columns qy_columns_read(const qy_pipeline *plan, const qy_expr *e)
{
    qy_columns read = e->kind == QY_X_VARIABLE ? qy_column_of(plan, e->slot) : 0;
    QY_EACH (arg, e->args)
        read |= qy_columns_read(plan, *arg);
    return read;
}

static bool is_expansion(const qy_op *op)
{
    QY_EACH (used, op->used)
        if ((*used)->variable_length)
            return false;
    return (op->type == &qy_op_expand || op->type == &qy_op_expand_into) && op->used.count <= QY_MAX_STAGES;
}

bool qy_is_single_expansion(const qy_op *chain)
{
    return is_expansion(chain) && !chain->input && !chain->filters.count && !chain->used.count;
}

/* ---- stages ---- */

/* Above MAX_TERMS if they cannot be in a stage. */
static size_t count_terms(const qy_exprs *exprs)
{
    size_t count = 0;
    for (size_t i = 0; i < exprs->count && count <= MAX_TERMS; i++)
        count += 1 + (exprs->items[i]->flags & QY_HAS_RANDOM ? MAX_TERMS : count_terms(&exprs->items[i]->args));
    return count;
}

static qy_columns add_column(builder *b, qy_stage *stage, uint32_t slot)
{
    PF_ASSERT(b->line.column_count < QY_MAX_COLUMNS);
    if (!qy_column_of(&b->line, slot))
        b->line.slots[b->line.column_count++] = slot;
    stage->binds |= qy_column_of(&b->line, slot);
    return qy_column_of(&b->line, slot);
}

static bool is_source(const qy_op *op)
{
    if (op->type == &qy_op_algorithm)
        return !op->hashed && op->clause->items.count <= 2;
    return op->type->step == qy_op_scan.step; /* any of op_anchor.c */
}

/* A constant that is no node fails at the first row, but a column could fail too early. */
static bool can_start_at(const builder *b, uint32_t slot)
{
    return !(qy_column_of(&b->line, slot) & ~b->nodes);
}

static sluice_status add_values(builder *b, qy_stage *stage, const qy_items *items)
{
    QY_EACH (item, *items)
        PF_TRY(QY_PUSH(b, &stage->values, item->expr));
    return SLUICE_OK;
}

/* The column that a plain count() is over, if any. */
static qy_columns counted_column(const builder *b, const qy_expr *e)
{
    const bool plain =
        qy_expr_calls(e, "count") && !e->variant && e->args.count && e->args.items[0]->kind == QY_X_VARIABLE;
    return plain ? qy_column_of(&b->line, e->args.items[0]->slot) : 0;
}

static sluice_status add_arguments(builder *b, qy_stage *stage)
{
    static qy_expr present = {.kind = QY_X_LITERAL, .value = {.kind = QY_BOOLEAN}};
    QY_EACH (aggregate, stage->op->clause->aggregates)
        QY_EACH (argument, aggregate->expr->args)
            PF_TRY(QY_PUSH(b, &stage->values, counted_column(b, aggregate->expr) & b->non_null ? &present : *argument));
    return SLUICE_OK;
}

static bool is_filtered_optional(const qy_op *op)
{
    const qy_op *chain = op->type == &qy_op_optional && !op->filters.count ? op->inner.items[0] : NULL;
    return chain && is_expansion(chain) && !chain->input && chain->filters.count &&
           !pf_test_without("optional_filters");
}

/* Appends a stage for the operator, if it can have one. */
static sluice_status add_stage(builder *b, qy_op *op)
{
    qy_pipeline *line = &b->line;
    qy_stage stage = {.op = op, .filters = op->filters};
    qy_op *match = op->type == &qy_op_optional && qy_is_single_expansion(op->inner.items[0]) ? op->inner.items[0] : op;
    if (is_filtered_optional(op)) {
        match = op->inner.items[0];
        stage.filters = match->filters;
        stage.has_placeholders = true;
    }
    if (line->stage_count == QY_MAX_STAGES || line->column_count + op->items.count + 3 > QY_MAX_COLUMNS)
        return SLUICE_OK;
    if (qy_may_need_first_row(op) && op->repeats->filters_matches) /* a stage filters only complete batches */
        return SLUICE_OK;
    if (is_expansion(match) && can_start_at(b, match->from) && can_start_at(b, match->slot)) {
        stage.kind = QY_STAGE_EXPAND;
        stage.expand = match;
    } else if (line->stage_count == 0) {
        if (!is_source(op))
            return SLUICE_OK;
    } else if (op->type == &qy_op_project || op->type == &qy_op_filter) {
        stage.kind = QY_STAGE_PROJECT;
        PF_TRY(add_values(b, &stage, &op->items));
    } else if (op->type == &qy_op_aggregate || op->type == &qy_op_sort) {
        stage = (qy_stage){QY_STAGE_SINK, .op = op};
        PF_TRY(add_values(b, &stage, op->type == &qy_op_sort ? &op->clause->order : &op->clause->keys));
        PF_TRY(op->type == &qy_op_sort ? SLUICE_OK : add_arguments(b, &stage));
    } else {
        return SLUICE_OK;
    }
    const size_t terms = count_terms(&stage.values) + count_terms(&stage.filters);
    if (terms > MAX_TERMS)
        return SLUICE_OK;
    if (op->type == &qy_op_algorithm) {
        QY_EACH (item, op->clause->items) {
            b->non_null |= add_column(b, &stage, item->slot);
            b->nodes |= item->field == 0 ? qy_column_of(line, item->slot) : 0;
        }
    } else if (stage.kind <= QY_STAGE_EXPAND) {
        b->nodes |= !stage.expand && op->relationship ? add_column(b, &stage, op->from) : 0;
        b->nodes |= match->into ? 0 : add_column(b, &stage, match->slot);
        if (match->relationship)
            add_column(b, &stage, match->relationship->slot);
        b->non_null |= match == op ? stage.binds : 0;
    }
    QY_EACH (item, op->items)
        add_column(b, &stage, item->slot);
    line->vector_count +=
        4 + 2 * (terms + stage.has_placeholders) + (stage.kind <= QY_STAGE_EXPAND ? line->column_count : 0);
    line->stages[line->stage_count++] = stage;
    return SLUICE_OK;
}

/* ---- what is read, and what is only counted ---- */

static qy_columns read_by(const qy_pipeline *line, const qy_exprs *exprs)
{
    qy_columns read = 0;
    QY_EACH (e, *exprs)
        read |= qy_columns_read(line, *e);
    return read;
}

/* The columns whose values are read after the last stage that binds any. */
static qy_columns read_by_consumer(builder *b, bool *ret_takes_weights)
{
    const qy_stage *last = &b->line.stages[b->line.stage_count - 1];
    qy_columns read = 0;
    *ret_takes_weights = last->op->type == &qy_op_aggregate && !pf_test_without("weights");
    if (last->kind != QY_STAGE_SINK)
        return ~read;
    QY_EACH (slot, last->op->slots)
        read |= qy_column_of(&b->line, *slot);
    if (last->op->type == &qy_op_sort)
        return read | read_by(&b->line, &last->values);
    QY_EACH (key, last->op->clause->keys)
        read |= qy_columns_read(&b->line, key->expr);
    QY_EACH (aggregate, last->op->clause->aggregates) {
        const qy_expr *e = aggregate->expr;
        b->counted |= counted_column(b, e) & ~b->non_null;
        read |= counted_column(b, e) ? 0 : qy_columns_read(&b->line, e);
        *ret_takes_weights &=
            e->variant || qy_expr_calls(e, "count") || qy_expr_calls(e, "min") || qy_expr_calls(e, "max");
    }
    return read;
}

/* Makes branches of the counted stages that directly follow this one and start at its far node. */
static void adopt_branches(qy_pipeline *line, size_t parent)
{
    uint8_t *link = &line->stages[parent].branch;
    for (size_t i = parent + 1; i < line->stage_count; i++) {
        qy_stage *stage = &line->stages[i];
        if (stage->kind == QY_STAGE_COUNT && stage->expand->from == line->stages[parent].expand->slot) {
            stage->kind = QY_STAGE_BRANCH;
            *link = (uint8_t)i;
            link = &stage->sibling;
        }
    }
}

/* The columns of earlier stages that an expansion needs. */
static qy_columns read_to_expand(const qy_pipeline *line, const qy_stage *stage)
{
    qy_columns read = qy_column_of(line, stage->expand->from) | qy_column_of(line, stage->expand->slot);
    QY_EACH (used, stage->expand->used)
        for (int i = -1; i <= 1; i++)
            read |= i == 0 || stage->kind == QY_STAGE_COUNT ? qy_column_of(line, (*used)[i].slot) : 0;
    return read & ~stage->binds;
}

/* Must it differ from no relationship but the one that leads to its start node? */
static bool avoids_only_parent(const qy_pipeline *line, const qy_stage *stage)
{
    const qy_op *op = stage->expand;
    for (const qy_stage *parent = line->stages; op->used.count == 1 && parent < stage; parent++)
        if (parent->expand && parent->expand->relationship == op->used.items[0])
            return parent->expand->slot == op->from;
    return op->used.count == 0;
}

static void choose_counts(builder *b)
{
    qy_pipeline *line = &b->line;
    bool weights;
    qy_columns read = read_by_consumer(b, &weights), starts = 0; /* of the stages that can still become branches */
    for (size_t i = line->stage_count; i-- > 0;) {
        qy_stage *stage = &line->stages[i];
        stage->tested = read_by(line, &stage->filters) | read_by(line, &stage->op->comparisons) |
                        read_by(line, &stage->op->enforced);
        if (stage->has_placeholders)
            stage->tested |= qy_column_of(line, stage->expand->relationship->slot);
        read |= stage->tested | (stage->kind == QY_STAGE_SINK ? 0 : read_by(line, &stage->values));
        const bool unread = weights && !stage->filters.count && !(stage->binds & read);
        const bool is_leaf = !(stage->binds & starts);
        if (unread && stage->expand && !stage->expand->into && (stage->expand == stage->op || is_leaf)) {
            stage->kind = QY_STAGE_COUNT;
            adopt_branches(line, i);
        } else if (unread && is_leaf && stage->op->type == &qy_op_scan) {
            stage->kind = QY_STAGE_NODE_COUNT;
        } else {
            read |= starts;
        }
        starts &= ~stage->binds;
        stage->live = read | starts | b->counted;
        const bool can_branch =
            stage->kind == QY_STAGE_COUNT && avoids_only_parent(line, stage) && !(stage->binds & b->counted);
        if (stage->expand)
            *(can_branch ? &starts : &read) |= read_to_expand(line, stage);
    }
    qy_columns bound = 0,
               unique = line->stages[0].op->input || line->stages[0].op->relationship ? 0 : line->stages[0].binds;
    for (qy_stage *stage = line->stages; stage < line->stages + line->stage_count; stage++) {
        bound |= stage->binds;
        stage->live &= bound;
        unique = stage->kind == QY_STAGE_EXPAND ? 0 : unique;
        stage->revisits = stage->expand && !(qy_column_of(line, stage->expand->from) & unique);
    }
}

/* Only before an Aggregate, since it changes the order of the rows. */
static bool can_scan_relationships(const builder *b)
{
    const qy_pipeline *line = &b->line;
    const qy_stage *scan = &line->stages[0], *next = scan + 1;
    return line->stages[line->stage_count - 1].op->type == &qy_op_aggregate && scan->op->type == &qy_op_scan &&
           !scan->filters.count && !scan->tested && !scan->op->narrowing && next->op->type == &qy_op_expand &&
           next->op->from == scan->op->slot && !next->op->used.count && !next->branch && !(next->live & b->nodes) &&
           qy_graph_can_scan_step(b->graph, &scan->op->labels, &next->op->step) && !pf_test_without("edges_alone");
}

/* Is its source a scan of relationships in one direction, of whose endpoints nothing is read? */
static bool can_skip_endpoints(const qy_pipeline *line)
{
    const qy_op *op = line->stages[0].op;
    return line->stages[0].kind == QY_STAGE_SOURCE && op->relationship && op->step.direction != ST_BOTH &&
           !(line->stages[0].live & (qy_column_of(line, op->from) | qy_column_of(line, op->slot))) &&
           !pf_test_without("unread_endpoints");
}

/* ---- chains ---- */

static bool only_counts(const qy_stage *stage)
{
    return stage->kind == QY_STAGE_NODE_COUNT || stage->kind == QY_STAGE_COUNT || stage->kind == QY_STAGE_BRANCH;
}

/* `runs`: the estimate of its input rows. */
static bool is_worthwhile(const builder *b, double runs)
{
    const qy_pipeline *line = &b->line;
    const qy_op *first = line->stages[0].op;
    const double least_rows = b->plan->samples_degrees ? LEAST_ROWS_WARM : LEAST_ROWS;
    bool large = (first->type == &qy_op_scan && qy_graph_estimate_nodes(b->graph, &first->labels) >= LEAST_ROWS) ||
                 line->width < QY_VECTOR_ROWS;
    for (const qy_stage *stage = line->stages; stage < line->stages + line->stage_count; stage++)
        large = large || only_counts(stage) || stage->op->rows >= least_rows * runs;
    return large && (line->stage_count > 1 || line->stages[0].filters.count);
}

/* Puts the pipeline at *link, in place of the last operator that it covers. */
static sluice_status install(builder *b, qy_op **link)
{
    qy_pipeline *line;
    qy_op *op;
    PF_TRY(QY_NEW(b, line));
    PF_TRY(QY_NEW(b, op));
    *line = b->line;
    line->scans_relationships = can_scan_relationships(b);
    line->stages[0].op->skips_endpoints = can_skip_endpoints(line);
    for (const qy_stage *stage = line->stages; stage < line->stages + line->stage_count; stage++) {
        stage->op->method = "vectors";
        (stage->expand ? stage->expand : stage->op)->counts = only_counts(stage);
    }
    if (line->scans_relationships) {
        line->stages[0].op->method = "skipped";
        line->stages[1].op->method = "vectors, scanning the relationships";
    }
    const qy_op *first = line->stages[0].op;
    *op = (qy_op){&qy_op_pipeline,       first->input,     .id = b->plan->op_count++, .clause = first->clause,
                  .rows = (*link)->rows, .pipeline = line, .covered = *link};
    *link = op;
    return SLUICE_OK;
}

typedef struct position { /* of an operator in its chain */
    qy_op **link;
    bool drained; /* all of its rows will be read, or reading ahead does no harm */
    struct position *consumer;
} position;

/* Makes a pipeline from *at on, if that pays, and then moves *at to its last operator. */
static sluice_status start_pipeline(builder *b, position **at, double runs)
{
    position *last = *at;
    b->line.stage_count = b->line.column_count = b->line.vector_count = 0;
    b->nodes = b->non_null = b->counted = 0;
    for (position *next = *at; next; last = next, next = next->consumer) {
        const size_t count = b->line.stage_count;
        PF_TRY(add_stage(b, *next->link));
        if (b->line.stage_count == count || b->line.stages[count].kind == QY_STAGE_SINK)
            break;
    }
    if (b->line.stage_count == 0)
        return SLUICE_OK;
    choose_counts(b);
    if (!is_worthwhile(b, runs))
        return SLUICE_OK;
    *at = last;
    return install(b, last->link);
}

static sluice_status vectorize_chain(builder *b, qy_op **chain, bool drained, double runs)
{
    position *at = NULL;
    for (qy_op **link = chain; *link; link = &(*link)->input) {
        position *consumer = at;
        PF_TRY(QY_NEW(b, at));
        *at = (position){link, drained, consumer};
        drained = (*link)->type->finish || (drained && !((*link)->type == &qy_op_slice && (*link)->clause->limit));
    }
    for (; at; runs = (*at->link)->rows, at = at->consumer) {
        PF_TRY(qy_spend(b->graph, 1, b->err));
        if (at->drained)
            PF_TRY(start_pipeline(b, &at, runs));
        if ((*at->link)->type == &qy_op_prefilter)
            PF_TRY(vectorize_chain(b, (*at->link)->inner.items, true, 1));
        else if ((*at->link)->type != &qy_op_merge) /* that one writes between the rows of its chain */
            QY_EACH (inner, (*at->link)->inner)
                PF_TRY(vectorize_chain(b, inner, at->drained && !qy_may_need_first_row(*at->link), runs));
    }
    return SLUICE_OK;
}

sluice_status qy_vectorize(qy_planner *p, qy_op **chain, bool drained, double runs)
{
    builder b = {p->plan,
                 p->graph,
                 p->arena,
                 p->err,
                 .line.width = (size_t)pf_test_switch("SLUICE_TEST_VECTOR_ROWS", QY_VECTOR_ROWS),
                 .line.starts_small = p->may_stop};
    PF_ASSERT(b.line.width > 0 && b.line.width <= QY_VECTOR_ROWS);
    return pf_test_without("vectors") ? SLUICE_OK : vectorize_chain(&b, chain, drained, runs);
}
