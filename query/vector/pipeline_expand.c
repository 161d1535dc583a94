/*
 * The expansions of a pipeline (pipeline.h): listed, counted, or tested for a match.
 *
 * The weight of a node for a counted expansion is the sum, over its relationships, of the product of the far node's
 * weights for each branch. Weights are cached, so a tree of expansions costs one pass over each type of relationship.
 */
#include "query/vector/pipeline.h"

#include "query/graph/graph_vectors.h"
#include "query/run/memo.h"
#include "query/run/seen_rows.h"
#include "query/vector/summary.h"

#define SPREAD UINT64_C(0x9E3779B97F4A7C15)

static sluice_status count_reads(qy_run *run, const qy_op *op, size_t count)
{
    *(run->ast->profile ? &run->states[op->id].profile.read : run->reads) += count;
    return qy_tick(run, 1 + count);
}

static inline sluice_status check_node(qy_run *run, const qy_value *value, bool *is_node)
{
    *is_node = value->kind == QY_NODE;
    return *is_node || value->kind == QY_NULL ? SLUICE_OK : qy_fail_kind(run, "a node in the pattern", *value);
}

static sluice_status list_next(qy_flow *flow, const qy_op *op, qy_step *step, qy_ref node, qy_expansion *cursor,
                               size_t limit, qy_hops *hops)
{
    hops->count = 0;
    PF_TRY(qy_graph_expand_next(flow->run->graph, node, step, cursor, limit, hops, flow->run->cx.err));
    return count_reads(flow->run, op, hops->count);
}

/* ---- between two bound nodes ----
 * The node that was bound first stays the same for many rows. A Bloom filter of its neighbors answers most of them. */

#define FILTER_LOG   14
#define LEAST_PROBES 256 /* a shorter statement reads only the relationships of the node that has fewer */
#define PROBE_COST   16  /* in listed relationships */

typedef struct qy_neighbors {
    const qy_op *op;
    qy_step step;
    bool of_far; /* the filter is for op->slot, not op->from */
    bool complete;
    qy_value node;
    uint64_t probes, nodes;
    uint8_t bits[(1 << FILTER_LOG) / 8];
} qy_neighbors;

static inline size_t filter_bit(uint64_t id)
{
    return id * SPREAD >> (64 - FILTER_LOG);
}

static sluice_status open_neighbors(qy_flow *flow, qy_stage_state *stage, const qy_op *op)
{
    if (!stage->neighbors)
        PF_TRY(PF_NEW(stage->neighbors, 1, flow->run->cx.err));
    qy_neighbors *near = stage->neighbors;
    if (near->op == op)
        return SLUICE_OK;
    near->op = op;
    near->node = qy_null();
    near->of_far = qy_column_of(flow->plan, op->slot) < qy_column_of(flow->plan, op->from);
    near->step = (qy_step){.types = op->step.types, .direction = op->step.direction};
    if (near->of_far && op->step.direction != ST_BOTH)
        near->step.direction = op->step.direction == ST_OUT ? ST_IN : ST_OUT;
    return SLUICE_OK;
}

static sluice_status fill_neighbors(qy_flow *flow, qy_neighbors *near, qy_value node)
{
    const uint64_t probes = near->probes / ++near->nodes; /* to expect for this node */
    qy_expansion cursor = {0};
    near->node = node;
    near->complete = false;
    if (near->probes < LEAST_PROBES || probes < 2)
        return SLUICE_OK;
    PF_TRY(list_next(flow, near->op, &near->step, qy_ref_of(node), &cursor, PROBE_COST * (probes < 512 ? probes : 512),
                     &flow->hops));
    memset(near->bits, 0, sizeof near->bits);
    QY_EACH (hop, flow->hops)
        near->bits[filter_bit(hop->node.id) / 8] |= (uint8_t)(1 << filter_bit(hop->node.id) % 8);
    near->complete = cursor.done;
    return SLUICE_OK;
}

static inline sluice_status list_between(qy_flow *flow, qy_neighbors *near, qy_op *op, const qy_value *from,
                                         const qy_value *to, qy_hops *hops)
{
    const qy_value *node = near->of_far ? to : from;
    const size_t bit = filter_bit((near->of_far ? from : to)->id);
    if (++near->probes == LEAST_PROBES || near->node.kind == QY_NULL || !qy_is_element(near->node, qy_ref_of(*node)))
        PF_TRY(fill_neighbors(flow, near, *node));
    hops->count = 0;
    if (near->complete && !(near->bits[bit / 8] >> bit % 8 & 1))
        return SLUICE_OK;
    const qy_ref far = qy_ref_of(*to);
    PF_TRY(qy_graph_expand(flow->run->graph, qy_ref_of(*from), &op->step, &far, hops, flow->run->cx.err));
    return count_reads(flow->run, op, hops->count);
}

typedef struct lister { /* of one expansion, for the rows of one batch */
    qy_flow *flow;
    qy_op *op;
    qy_vector from, to;
    qy_neighbors *near; /* NULL unless the far node is bound */
} lister;

static sluice_status open_lister(qy_flow *flow, qy_stage_state *stage, qy_op *op, const qy_batch *batch, lister *ret)
{
    if (op->into)
        PF_TRY(open_neighbors(flow, stage, op));
    *ret = (lister){flow, op, qy_slot_vector(flow, batch, op->from), qy_slot_vector(flow, batch, op->slot),
                    op->into ? stage->neighbors : NULL};
    return SLUICE_OK;
}

/* Replaces the hops by the row's next ones. */
static inline __attribute__((always_inline)) sluice_status list_row(const lister *x, size_t row, qy_expansion *cursor,
                                                                    size_t limit, qy_hops *hops)
{
    const qy_value *from = qy_at(x->from, row);
    bool bound;
    PF_TRY(check_node(x->flow->run, from, &bound));
    if (bound && !x->near)
        return list_next(x->flow, x->op, &x->op->step, qy_ref_of(*from), cursor, limit, hops);
    if (bound)
        PF_TRY(check_node(x->flow->run, qy_at(x->to, row), &bound));
    cursor->done = true;
    hops->count = 0;
    return bound ? list_between(x->flow, x->near, x->op, from, qy_at(x->to, row), hops) : SLUICE_OK;
}

sluice_status qy_stage_probe(qy_flow *flow, qy_stage_state *stage, const qy_expr *e, qy_rows rows, qy_value *out)
{
    qy_run *run = flow->run;
    const bool counts = e->variant == QY_S_COUNT;
    lister x;
    PF_TRY(open_lister(flow, stage, run->plan->subqueries[e->slot], &stage->batch, &x));
    PF_ASSERT(e->variant <= QY_S_COUNT && qy_is_single_expansion(x.op));
    for (const uint16_t *row = rows.at; row < rows.at + rows.count; row++) {
        uint64_t count = 0;
        qy_expansion cursor = {.done = counts && !x.near && qy_at(x.from, *row)->kind == QY_NODE};
        if (cursor.done)
            PF_TRY(qy_graph_degree(run->graph, qy_ref_of(*qy_at(x.from, *row)), &x.op->step, &count, run->cx.err));
        for (; !cursor.done && count == 0; count = flow->hops.count)
            PF_TRY(list_row(&x, *row, &cursor, PROBE_COST, &flow->hops));
        out[*row] = counts ? qy_integer((int64_t)count) : qy_boolean(count > 0);
        run->states[x.op->id].profile.returned += counts ? count : count > 0;
    }
    return SLUICE_OK;
}

/* ---- listing ---- */

typedef struct listed {
    qy_value *relationships, *nodes; /* each NULL unless it is live */
    uint16_t *parents;               /* the input rows */
    size_t count;
} listed;

static inline void append(listed *out, uint16_t parent, qy_value relationship, qy_value node)
{
    if (out->relationships)
        out->relationships[out->count] = relationship;
    if (out->nodes)
        out->nodes[out->count] = node;
    out->parents[out->count++] = parent;
}

static void drop_relationship(qy_hops *hops, const qy_value *used)
{
    for (size_t i = 0; i < hops->count; i++)
        if (qy_is_element(*used, hops->items[i].relationship)) {
            memmove(&hops->items[i], &hops->items[i + 1], (--hops->count - i) * sizeof *hops->items);
            return;
        }
}

static sluice_status copy_parents(qy_flow *flow, qy_stage_state *stage, const uint16_t *parents, size_t count)
{
    const qy_batch *input = stage->at.input;
    uint64_t *weights = NULL;
    QY_EACH_COLUMN (column, stage->plan->live & ~stage->plan->binds) {
        const qy_vector source = stage->batch.columns[column] = input->columns[column];
        qy_value *values;
        if (!source.mask)
            continue;
        PF_TRY(QY_NEW_VECTOR(flow, stage, values));
        for (size_t i = 0; i < count; i++)
            values[i] = source.values[parents[i]];
        stage->batch.columns[column].values = values;
    }
    if (input->weights)
        PF_TRY(QY_NEW_VECTOR(flow, stage, weights));
    for (size_t i = 0; weights && i < count; i++)
        weights[i] = input->weights[parents[i]];
    stage->batch.weights = weights;
    return qy_stage_fill(flow, stage, count);
}

static void prefetch_rows(const lister *x, qy_rows rows, size_t first)
{
    qy_value nodes[QY_PREFETCH_NODES];
    if (x->near || first % QY_PREFETCH_NODES > 0 || rows.count - first < QY_PREFETCH_NODES)
        return;
    for (size_t i = 0; i < QY_PREFETCH_NODES; i++)
        nodes[i] = *qy_at(x->from, rows.at[first + i]);
    qy_graph_prefetch(x->flow->run->graph, &x->op->step, nodes, QY_PREFETCH_NODES);
}

/* Tests an input row of the stage for repeats (seen_rows.h). */
static qy_repeat test_row(const qy_flow *flow, const qy_stage_state *stage, size_t row)
{
    const qy_op *op = stage->plan->op;
    const qy_columns live = stage > flow->stages ? stage->plan[-1].live : 0;
    qy_value values[QY_MAX_TESTED];
    for (size_t i = 0; i < op->repeats->slots.count; i++) {
        const uint32_t slot = op->repeats->slots.items[i];
        const qy_columns column = qy_column_of(flow->plan, slot);
        values[i] = column & ~live ? qy_null() : *qy_at(qy_slot_vector(flow, stage->at.input, slot), row);
        if (column && !qy_is_compared_by_value(values[i]))
            return QY_NEEDS_ALL_ROWS;
    }
    return qy_test_row(flow->run, op, flow->plan->stages[0].op->input, values);
}

/* Before the hops of a row are listed. If it repeats another, skips it or lists all that it needs. */
static sluice_status shorten_repeated_row(const lister *x, qy_stage_state *stage, size_t row, bool *ret_skipped)
{
    const qy_repeat repeat = test_row(x->flow, stage, row);
    *ret_skipped = repeat == QY_NEEDS_NO_ROW;
    stage->at.row += *ret_skipped;
    if (repeat == QY_NEEDS_ALL_ROWS || *ret_skipped)
        return SLUICE_OK;
    stage->at.hop = stage->hops.count = 0;
    PF_ASSERT(!x->op->used.count && (repeat == QY_NEEDS_FIRST_ROW || x->op != stage->plan->op));
    while (repeat == QY_NEEDS_FIRST_ROW && !stage->hops.count && !stage->at.cursor.done)
        PF_TRY(list_row(x, row, &stage->at.cursor, 1, &stage->hops));
    stage->at.matched = stage->hops.count > 0;
    stage->hops.count = stage->at.matched;
    stage->at.cursor.done = true;
    return SLUICE_OK;
}

#define FIRST_BATCH_ROWS 16

/* The most rows of the stage's next batch. */
static inline size_t limit_batch(const qy_flow *flow, const qy_stage_state *stage)
{
    if (!flow->plan->starts_small || stage->at.batches > 2)
        return flow->width;
    const size_t rows = (size_t)FIRST_BATCH_ROWS << 2 * stage->at.batches;
    return rows < flow->width ? rows : flow->width;
}

/* After the first part of a listing that may be a hub's. The hub's entry may replace that part. */
static sluice_status recall_hub(const lister *x, qy_stage_state *stage, size_t row, size_t width)
{
    qy_run *run = x->flow->run;
    qy_expansion *cursor = &stage->at.cursor;
    if (!qy_memo_is_hub(run, x->op, cursor, stage->hops.count) || qy_at(x->from, row)->kind != QY_NODE)
        return SLUICE_OK;
    qy_columns keys = qy_column_of(x->flow->plan, x->op->from);
    QY_EACH (slot, x->op->memo->keys)
        keys |= qy_column_of(x->flow->plan, *slot);
    qy_load_row(x->flow, stage->at.input, keys, row);
    stage->at.listing = QY_LISTS_HUB;
    return qy_memo_first_hops(run, x->op, cursor, width, &stage->hops);
}

/* Lists the next part of a row's hops. `least_hub`: with fewer, the node is no hub. It is SIZE_MAX while no memo applies. */
static inline sluice_status list_part(const lister *x, qy_stage_state *stage, size_t row, size_t width,
                                      size_t least_hub)
{
    qy_expansion *cursor = &stage->at.cursor;
    if (stage->at.listing == QY_LISTS_HUB) {
        PF_TRY(qy_memo_next_hops(x->flow->run, x->op, cursor, width, &stage->hops));
        return count_reads(x->flow->run, x->op, stage->hops.count);
    }
    const bool may_be_hub = least_hub != SIZE_MAX && stage->at.listing == QY_LISTS_FIRST;
    PF_TRY(list_row(x, row, cursor, may_be_hub ? QY_FIRST_HOPS : width, &stage->hops));
    if (cursor->done && stage->hops.count < least_hub)
        return SLUICE_OK;
    stage->at.listing = QY_LISTS_ON;
    return may_be_hub ? recall_hub(x, stage, row, width) : SLUICE_OK;
}

/* Goes on until the vector is full or the input batch is used up. */
static sluice_status list_rows(const lister *x, qy_stage_state *stage, listed out)
{
    const qy_rows rows = stage->at.input->rows;
    const size_t width = limit_batch(x->flow, stage);
    const bool optional = x->op != stage->plan->op;
    const bool may_repeat = stage->plan->op->repeats;
    /* A memo that is paused stays so for the batch, which spares each row the test. */
    const qy_summary_plan *summary = stage->plan->op->summary;
    const bool may_summarize = summary && qy_may_remember(x->flow->run, &summary->memo);
    const size_t least_hub = qy_may_remember(x->flow->run, x->op->memo) ? qy_memo_least_hub(x->op->memo) : SIZE_MAX;
    qy_hops *hops = &stage->hops;
    qy_vector used[QY_MAX_STAGES];
    size_t unmatched = 0;
    for (size_t i = 0; i < x->op->used.count; i++)
        used[i] = qy_slot_vector(x->flow, stage->at.input, x->op->used.items[i]->slot);
    while (stage->at.row < rows.count && out.count < width) {
        const uint16_t row = rows.at[stage->at.row];
        if (may_repeat && stage->at.tested == stage->at.row) {
            bool skipped = false;
            stage->at.tested++;
            if (qy_is_test_due(x->flow->run, stage->plan->op))
                PF_TRY(shorten_repeated_row(x, stage, row, &skipped));
            if (skipped)
                continue;
        }
        if (may_summarize && stage->at.offered <= stage->at.row) {
            qy_summary_use use = QY_MUST_LIST;
            const bool is_unlisted = stage->at.listing == QY_LISTS_FIRST && !stage->at.cursor.done;
            if (is_unlisted && qy_may_remember(x->flow->run, &summary->memo))
                PF_TRY(qy_offer_to_summary(x->flow, stage, row, out.count > 0, &use));
            if (use == QY_MUST_WAIT)
                break;
            stage->at.offered = stage->at.row + 1;
            stage->at.row += use == QY_IS_AGGREGATED;
            if (use == QY_IS_AGGREGATED)
                continue;
        }
        size_t hop = stage->at.hop;
        if (hop == hops->count && !stage->at.cursor.done) {
            prefetch_rows(x, rows, stage->at.row);
            PF_TRY(list_part(x, stage, row, width, least_hub));
            for (size_t i = 0; hops->count && i < x->op->used.count; i++)
                drop_relationship(hops, qy_at(used[i], row));
            stage->at.matched |= hops->count > 0;
            hop = 0;
        }
        const qy_hop *items = hops->items;
        for (const size_t end = hops->count; hop < end && out.count < width; hop++)
            append(&out, row, qy_relationship(items[hop].relationship), qy_node(items[hop].node));
        stage->at.hop = hop;
        if (hop < hops->count || !stage->at.cursor.done)
            continue;
        if (stage->plan->has_placeholders && out.count == width)
            break;
        if (stage->plan->has_placeholders || (optional && !stage->at.matched))
            append(&out, row, qy_null(), qy_null()), unmatched++;
        stage->at.row++;
        stage->at.cursor = (qy_expansion){0};
        stage->at.listing = QY_LISTS_FIRST;
        stage->at.matched = false;
    }
    if (optional && !stage->plan->has_placeholders)
        x->flow->run->states[x->op->id].profile.returned += out.count - unmatched;
    stage->at.batches++;
    return copy_parents(x->flow, stage, out.parents, out.count);
}

sluice_status qy_stage_expand(qy_flow *flow, qy_stage_state *stage)
{
    listed out = {0};
    lister x;
    if (!stage->at.input || stage->at.row == stage->at.input->rows.count) {
        PF_TRY(qy_stage_input(flow, stage, &stage->at.input));
        stage->at.row = stage->at.tested = stage->at.offered = 0;
    }
    stage->ended = stage->at.input->rows.count == 0;
    if (stage->ended)
        return SLUICE_OK;
    PF_TRY(open_lister(flow, stage, stage->plan->expand, stage->at.input, &x));
    PF_TRY(qy_stage_column(flow, stage, x.op->relationship->slot, &out.relationships));
    PF_TRY(qy_stage_column(flow, stage, x.op->slot, &out.nodes));
    PF_TRY(QY_NEW_VECTOR(flow, stage, out.parents));
    return list_rows(&x, stage, out);
}

/* ---- the cache of weights ----
 * It is direct-mapped, and neighboring rows have neighboring entries. It grows while entries evict each other. */

#define FIRST_ENTRIES 256
#define MAX_ENTRIES   ((size_t)1 << 24)
#define WEIGHT_BITS   48

typedef struct qy_cached_weight {
    uint64_t id;
    uint64_t tagged; /* (1 + the weight) << 16 | the table; 0: free */
} cached_weight;

static inline cached_weight *entry_of(const struct qy_weight_cache *cache, qy_ref node)
{
    return &cache->entries[(node.id + (((node.id >> 32) + ((uint64_t)node.table << 20)) * SPREAD >> cache->shift)) &
                           (cache->size - 1)];
}

static void free_cache(const qy_flow *flow, struct qy_weight_cache *cache)
{
    if (cache->size)
        pf_extent_free(flow->budget, &cache->extent);
    *cache = (struct qy_weight_cache){0};
}

static void evict_weights(void *context)
{
    const qy_flow *flow = context;
    for (size_t i = 0; i < flow->plan->stage_count; i++) {
        struct qy_weight_cache *cache = &flow->stages[i].cache;
        if (pf_extent_spill(flow->budget, &cache->extent))
            cache->entries = cache->extent.data;
        else
            free_cache(flow, cache);
    }
}

/* A lack of memory only costs time. */
static void grow_cache(qy_flow *flow, struct qy_weight_cache *cache)
{
    struct qy_weight_cache larger = {.size = cache->size ? 4 * cache->size : FIRST_ENTRIES};
    larger.shift = 64 - (unsigned)__builtin_ctzll(larger.size);
    cache->evictions = 0;
    const size_t bytes = larger.size * sizeof *larger.entries;
    if (larger.size <= MAX_ENTRIES && bytes <= pf_budget_ceiling(flow->budget) / flow->plan->stage_count)
        larger.extent = pf_extent_take(flow->budget, bytes);
    if (!(larger.entries = larger.extent.data))
        return;
    pf_cache_register(&flow->evictable, flow->budget, evict_weights, flow);
    for (size_t i = 0; i < cache->size; i++)
        if (cache->entries[i].tagged)
            *entry_of(&larger, (qy_ref){cache->entries[i].id, (uint16_t)cache->entries[i].tagged}) = cache->entries[i];
    free_cache(flow, cache);
    *cache = larger;
}

static void cache_weight(qy_flow *flow, struct qy_weight_cache *cache, qy_ref node, uint64_t weight)
{
    if ((!cache->size || entry_of(cache, node)->tagged) && ++cache->evictions > 16 + cache->size / 64)
        grow_cache(flow, cache);
    if (cache->size && weight < (UINT64_C(1) << WEIGHT_BITS) - 1)
        *entry_of(cache, node) = (cached_weight){node.id, (weight + 1) << 16 | node.table};
}

void qy_stage_forget(const qy_flow *flow, qy_stage_state *stage)
{
    free_cache(flow, &stage->cache);
    free(stage->neighbors);
    stage->neighbors = NULL;
}

/* ---- counting ---- */

static inline uint64_t multiply(uint64_t a, uint64_t b)
{
    uint64_t product;
    return __builtin_mul_overflow(a, b, &product) ? UINT64_MAX : product;
}

/* An Optional returns one row where it has no match. */
static inline uint64_t rows_for(const qy_stage *stage, uint64_t matches)
{
    return matches + (matches == 0 && stage->op != stage->expand);
}

static sluice_status compute_weight(qy_flow *flow, qy_stage_state *stage, qy_ref node, uint64_t *ret_weight);

static inline sluice_status weigh(qy_flow *flow, qy_stage_state *stage, qy_ref node, uint64_t *ret_weight)
{
    const cached_weight *entry = stage->cache.size ? entry_of(&stage->cache, node) : NULL;
    if (!entry || !entry->tagged || entry->id != node.id || (uint16_t)entry->tagged != node.table)
        return compute_weight(flow, stage, node, ret_weight);
    *ret_weight = (entry->tagged >> 16) - 1;
    return SLUICE_OK;
}

static sluice_status subtract_hop(qy_flow *flow, const qy_stage *stage, qy_ref node, qy_hop hop, bool oriented,
                                  uint64_t *weight);

/* The weight of one of the node's hops. A branch can use the same relationship by turning back, or if that is a loop. */
static inline __attribute__((always_inline)) sluice_status weigh_branches(qy_flow *flow, const qy_stage *parent,
                                                                          qy_ref node, const qy_hop *hop,
                                                                          uint64_t *ret_weight)
{
    const st_direction direction = parent->expand->step.direction;
    uint64_t product = 1, weight;
    for (size_t i = parent->branch; i && product; i = flow->plan->stages[i].sibling) {
        const qy_stage *branch = &flow->plan->stages[i];
        PF_TRY(weigh(flow, &flow->stages[i], hop->node, &weight));
        if (branch->expand->used.count && (direction == ST_BOTH || direction != branch->expand->step.direction ||
                                           qy_is_element(qy_node(node), hop->node)))
            PF_TRY(subtract_hop(flow, branch, hop->node, (qy_hop){hop->relationship, node}, direction != ST_BOTH,
                                &weight));
        product = multiply(product, rows_for(branch, weight));
    }
    *ret_weight = product;
    return SLUICE_OK;
}

/* Takes the hop out of the node's weight, if that includes it. */
static sluice_status subtract_hop(qy_flow *flow, const qy_stage *stage, qy_ref node, qy_hop hop, bool oriented,
                                  uint64_t *weight)
{
    uint64_t part = 0;
    bool follows = false;
    if (*weight > 0 && *weight < UINT64_MAX)
        PF_TRY(
            qy_graph_follows(flow->run->graph, node, &stage->expand->step, hop, oriented, &follows, flow->run->cx.err));
    if (follows)
        PF_TRY(weigh_branches(flow, stage, node, &hop, &part));
    PF_ASSERT(part <= *weight);
    *weight -= part;
    return SLUICE_OK;
}

/* For the stage's hops from `first` on, so that the processor's misses overlap. */
static inline __attribute__((always_inline)) void prefetch_weights(const qy_flow *flow, const qy_stage_state *stage,
                                                                   size_t first)
{
    for (size_t i = stage->plan->branch; i; i = flow->plan->stages[i].sibling) {
        const struct qy_weight_cache cache = flow->stages[i].cache;
        for (size_t k = first; cache.size && k < stage->hops.count; k++)
            __builtin_prefetch(entry_of(&cache, stage->hops.items[k].node));
    }
}

/* Adds the weights of the stage's hops in [first, end), which start at the node. */
static sluice_status add_weights(qy_flow *flow, const qy_stage_state *stage, qy_ref node, size_t first, size_t end,
                                 uint64_t *total)
{
    uint64_t sum = *total, weight;
    for (size_t i = first; i < end; i++) {
        PF_TRY(weigh_branches(flow, stage->plan, node, &stage->hops.items[i], &weight));
        sum = weight > UINT64_MAX - sum ? UINT64_MAX : sum + weight;
    }
    *total = sum;
    return SLUICE_OK;
}

static sluice_status compute_weight(qy_flow *flow, qy_stage_state *stage, qy_ref node, uint64_t *ret_weight)
{
    qy_op *op = stage->plan->expand;
    uint64_t sum = 0;
    if (!stage->plan->branch)
        PF_TRY(qy_graph_degree(flow->run->graph, node, &op->step, &sum, flow->run->cx.err));
    for (qy_expansion cursor = {0}; stage->plan->branch && !cursor.done;) {
        PF_TRY(list_next(flow, op, &op->step, node, &cursor, flow->width, &stage->hops));
        prefetch_weights(flow, stage, 0);
        PF_TRY(add_weights(flow, stage, node, 0, stage->hops.count, &sum));
    }
    if (stage->plan->revisits)
        cache_weight(flow, &stage->cache, node, sum);
    *ret_weight = sum;
    return SLUICE_OK;
}

/* As compute_weight, for the distinct nodes of a scan. It lists the hops of several nodes before it weighs any, which
 * gives their prefetches time to finish. */
static sluice_status add_scanned_weights(qy_flow *flow, qy_stage_state *stage, qy_vector nodes, uint64_t *weights)
{
    enum { GROUP = 8 };
    qy_op *op = stage->plan->expand;
    const qy_rows rows = stage->batch.rows;
    qy_expansion cursor = {0};
    for (size_t next = 0; next < rows.count;) {
        size_t count = 0, starts[GROUP + 1] = {0};
        uint16_t owners[GROUP];
        for (stage->hops.count = 0; count < GROUP && next < rows.count && stage->hops.count < flow->width; count++) {
            owners[count] = rows.at[next];
            const qy_value *node = qy_at(nodes, owners[count]);
            PF_ASSERT(node->kind == QY_NODE);
            PF_TRY(qy_graph_expand_next(flow->run->graph, qy_ref_of(*node), &op->step, &cursor, flow->width,
                                        &stage->hops, flow->run->cx.err));
            prefetch_weights(flow, stage, starts[count]);
            starts[count + 1] = stage->hops.count;
            next += cursor.done;
            if (cursor.done)
                cursor = (qy_expansion){0};
        }
        PF_TRY(count_reads(flow->run, op, stage->hops.count));
        for (size_t i = 0; i < count; i++)
            PF_TRY(add_weights(flow, stage, qy_ref_of(*qy_at(nodes, owners[i])), starts[i], starts[i + 1],
                               &weights[owners[i]]));
    }
    return SLUICE_OK;
}

/* Takes the matches that repeat an earlier relationship out of `matches`. Those relationships differ from each other. */
static sluice_status subtract_used(qy_flow *flow, qy_stage_state *stage, const qy_element *used, uint64_t *matches)
{
    qy_op *op = stage->plan->expand;
    const qy_batch *batch = &stage->batch;
    const qy_vector from = qy_slot_vector(flow, batch, op->from),
                    relationships = qy_slot_vector(flow, batch, used->slot);
    const qy_vector left = qy_slot_vector(flow, batch, used[-1].slot),
                    right = qy_slot_vector(flow, batch, used[1].slot);
    const bool directed = used->direction != ST_BOTH && op->step.direction != ST_BOTH;
    const bool from_left = !directed || used->direction == op->step.direction, from_right = !directed || !from_left;
    for (const uint16_t *row = batch->rows.at; row < batch->rows.at + batch->rows.count; row++) {
        const qy_ref node = qy_ref_of(*qy_at(from, *row));
        const bool at_left = from_left && qy_is_element(*qy_at(left, *row), node);
        if (!at_left && !(from_right && qy_is_element(*qy_at(right, *row), node)))
            continue;
        const qy_hop hop = {qy_ref_of(*qy_at(relationships, *row)), qy_ref_of(*qy_at(at_left ? right : left, *row))};
        PF_TRY(subtract_hop(flow, stage->plan, node, hop, used->direction != ST_BOTH, &matches[*row]));
    }
    return SLUICE_OK;
}

sluice_status qy_stage_count(qy_flow *flow, qy_stage_state *stage)
{
    const qy_op *op = stage->plan->expand;
    qy_batch *batch = &stage->batch;
    const qy_rows rows = batch->rows;
    const qy_vector from = qy_slot_vector(flow, batch, op->from);
    uint64_t *weights;
    uint16_t *kept;
    size_t count = 0;
    const bool weighs_groups =
        stage->plan->branch && !stage->plan->revisits && flow->plan->stages[0].kind == QY_STAGE_SOURCE;
    PF_ASSERT(!op->into && (op == stage->plan->op || !stage->plan->branch));
    PF_TRY(QY_NEW_VECTOR(flow, stage, weights));
    PF_TRY(QY_NEW_VECTOR(flow, stage, kept));
    for (const uint16_t *row = rows.at; row < rows.at + rows.count; row++) {
        bool bound;
        weights[*row] = 0;
        PF_TRY(check_node(flow->run, qy_at(from, *row), &bound));
        if (bound && !weighs_groups)
            PF_TRY(weigh(flow, stage, qy_ref_of(*qy_at(from, *row)), &weights[*row]));
    }
    if (weighs_groups)
        PF_TRY(add_scanned_weights(flow, stage, from, weights));
    QY_EACH (used, op->used)
        PF_TRY(subtract_used(flow, stage, *used, weights));
    QY_EACH_COLUMN (column, stage->plan->binds & stage->plan->live) { /* count() only asks whether it is null */
        qy_value *marks;
        PF_TRY(QY_NEW_VECTOR(flow, stage, marks));
        batch->columns[column] = (qy_vector){marks, SIZE_MAX};
        for (size_t i = 0; i < rows.count; i++)
            marks[rows.at[i]] = weights[rows.at[i]] ? qy_boolean(true) : qy_null();
    }
    for (size_t i = 0; op != stage->plan->op && flow->run->ast->profile && i < rows.count; i++)
        flow->run->states[op->id].profile.returned += weights[rows.at[i]] > 0;
    for (const uint16_t *row = rows.at; row < rows.at + rows.count; row++) {
        weights[*row] = multiply(rows_for(stage->plan, weights[*row]), batch->weights ? batch->weights[*row] : 1);
        kept[count] = *row;
        count += weights[*row] > 0;
    }
    batch->rows = (qy_rows){kept, count};
    batch->weights = weights;
    return SLUICE_OK;
}
