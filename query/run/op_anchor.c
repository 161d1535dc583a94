/*
 * The operators that find nodes or relationships by their properties: scans, seeks and hash joins.
 *
 * A scan reads a selection, and a seek asks the graph for each of its values. Once a join has read its table a few times
 * in vain, it builds a hash table in s->kept, which lasts for the run. All three sources give the elements of one value
 * in the order of a scan, so the moment of that change affects no result.
 */
#include "platform/check.h"
#include "query/graph/graph_intervals.h"
#include "query/graph/graph_statistics.h"
#include "query/graph/graph_vectors.h"
#include "query/run/labels.h"
#include "query/value/convert.h"

#define BATCH           1024
#define INTERVAL_GROWTH 8
#define JOIN_PASSES     8 /* over a column, that cost about as much as a hash table */

typedef struct entry {
    uint64_t id;
    uint32_t next; /* 1 + the next entry of its bucket, or 0; until the buckets are linked, its own bucket */
    uint16_t table, tag;
} entry;

typedef struct anchor_state {
    qy_refs batch, spare;
    size_t next;     /* in the batch; a relationship counts twice: from its start node, and from its end node */
    qy_names labels; /* or the types of a relationship; with the computed ones */
    qy_selection selection;
    qy_cursor cursor;
    bool scanning;

    qy_interval interval;
    uint32_t intervals;     /* so far, in this direction */
    uint64_t interval_rows; /* of the next one */
    size_t counted;         /* by the ordering's counter, before the first */
    bool paused;

    qy_value values[QY_MAX_KEYS];
    qy_set items, returned; /* of an IN list: its distinct items, and the nodes that its datetimes have found */
    uint32_t sought, seeks;

    uint64_t wasted; /* rows read and not returned */
    bool build_tried;
    entry *entries;
    uint32_t *buckets, mask; /* NULL without a hash table */
    uint32_t probe;          /* 1 + the next entry to compare, or 0 */
    uint16_t tag;
} anchor_state;

static size_t anchor_bytes(const void *own)
{
    const anchor_state *a = own;
    return (a->batch.capacity + a->spare.capacity) * sizeof(qy_ref);
}

static void anchor_free(void *own)
{
    anchor_state *a = own;
    PF_ARRAY_FREE(&a->batch);
    PF_ARRAY_FREE(&a->spare);
    qy_cursor_reset(&a->cursor);
}

/* ---- scans ---- */

sluice_status qy_make_predicate(qy_run *run, qy_expr *e, pf_arena *arena, qy_predicate **ret, sluice_error *err)
{
    PF_TRY(PF_ARENA_NEW(arena, *ret, 1, err));
    if (e->kind == QY_X_BINARY) {
        **ret = (qy_predicate){QY_PREDICATE_TEST, &e->args.items[0]->name, .op = e->variant};
        return run ? qy_eval(run, e->args.items[1], &(*ret)->value) : SLUICE_OK;
    }
    PF_ASSERT(e->kind == QY_X_AND || e->kind == QY_X_OR);
    (*ret)->kind = e->kind == QY_X_AND ? QY_PREDICATE_ALL : QY_PREDICATE_ANY;
    qy_predicate **last = &(*ret)->first;
    QY_EACH (arg, e->args) {
        PF_TRY(qy_make_predicate(run, *arg, arena, last, err));
        last = &(*last)->next;
    }
    return SLUICE_OK;
}

static qy_selection whole_table(const qy_op *op, const anchor_state *a)
{
    return (qy_selection){op->relationship != NULL, &a->labels, .interval = NULL};
}

static uint64_t rows_wanted(const qy_run *run, const qy_ordering *ordering)
{
    return ordering->limited_by ? run->states[ordering->limiter->id].limit : 1;
}

static sluice_status next_interval(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    const uint64_t rows = a->intervals++ < op->most_intervals ? a->interval_rows : 0;
    a->interval_rows *= INTERVAL_GROWTH; /* an interval beyond the size of the graph is the last */
    qy_cursor_reset(&a->cursor);
    return qy_graph_next_interval(run->graph, &a->selection, rows, &s->row, &a->interval, run->cx.err);
}

static sluice_status first_interval(qy_run *run, const qy_op *op, qy_state *s, bool descending)
{
    anchor_state *a = s->own;
    const qy_ordering *ordering = op->ordering;
    const uint64_t wanted = rows_wanted(run, ordering);
    a->interval = (qy_interval){ordering->property, descending, .skips_nulls = ordering->skips_nulls};
    a->selection.interval = &a->interval;
    a->intervals = 0;
    a->interval_rows = wanted < UINT32_MAX ? wanted + wanted / 2 + 1 : 0; /* some are deleted or rejected */
    a->counted = run->states[ordering->counter->id].count;
    return next_interval(run, op, s, a);
}

/* At the end of an interval. All that is left follows the rows that the counter has had since the first one. */
static sluice_status continue_intervals(qy_run *run, const qy_op *op, qy_state *s, bool *ret_continues)
{
    anchor_state *a = s->own;
    const qy_ordering *ordering = op->ordering;
    *ret_continues = false;
    if (a->interval.until.kind == QY_NULL)
        return SLUICE_OK;
    a->paused = op->method && !a->paused;
    if (a->paused)
        return SLUICE_OK;
    const bool has_enough = run->states[ordering->counter->id].count - a->counted >= rows_wanted(run, ordering);
    *ret_continues = !has_enough || (ordering->descends && !a->interval.descending);
    return !*ret_continues ? SLUICE_OK : has_enough ? first_interval(run, op, s, true) : next_interval(run, op, s, a);
}

/* If a value fails, nothing narrows the scan, and its conditions report the error. */
static sluice_status start_scan(qy_run *run, const qy_op *op, anchor_state *a)
{
    qy_predicate *predicate = NULL;
    bool failed = false;
    qy_cursor_reset(&a->cursor);
    a->scanning = true;
    a->batch.count = a->probe = a->seeks = 0;
    if (op->narrowing)
        PF_TRY(qy_defer(run, qy_make_predicate(run, op->narrowing, run->cx.arena, &predicate, run->cx.err), &failed));
    a->selection = whole_table(op, a);
    a->selection.predicate = failed ? NULL : predicate;
    return SLUICE_OK;
}

static sluice_status compare(qy_run *run, const qy_op *op, qy_refs *elements)
{
    for (size_t i = 0; i < op->comparisons.count && elements->count; i++) {
        const qy_expr *e = op->comparisons.items[i];
        qy_value value;
        PF_TRY(qy_eval(run, e->args.items[1], &value));
        PF_TRY(qy_graph_filter(run->graph, &e->args.items[0]->name, e->variant, value, elements, run->cx.err));
    }
    return SLUICE_OK;
}

static sluice_status filter_batch(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    if (!op->comparisons.count || !a->batch.count || s->unchecked)
        return SLUICE_OK;
    a->spare.count = 0;
    PF_TRY(PF_ARRAY_EXTEND(&a->spare, a->batch.items, a->batch.count, run->cx.err));
    PF_TRY(qy_defer(run, compare(run, op, &a->batch), &s->unchecked));
    if (!s->unchecked)
        return SLUICE_OK;
    a->batch.count = 0;
    return PF_ARRAY_EXTEND(&a->batch, a->spare.items, a->spare.count, run->cx.err);
}

/* ---- the hash table ---- */

static sluice_status read_keys(qy_run *run, const qy_op *op, qy_state *s, qy_ref element, qy_value *values)
{
    if (s->scratch.used)
        pf_arena_reset(&s->scratch);
    for (size_t i = 0; i < op->keys.count; i++)
        PF_TRY(qy_graph_property(run->graph, element, &op->keys.items[i], &s->scratch, &values[i], run->cx.err));
    if (!op->hashed)
        return SLUICE_OK;
    run->frame[op->slot] = qy_node(element);
    run->cx.arena = &s->scratch;
    const sluice_status status = qy_eval(run, op->hashed, values);
    run->cx.arena = &s->row;
    return status;
}

static sluice_status build_table(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a, uint32_t most)
{
    const qy_selection all = whole_table(op, a);
    uint32_t count = 0;
    while (a->mask < most / 4)
        a->mask = 2 * a->mask + 1;
    a->entries =
        pf_arena_alloc(&s->kept, (size_t)most + 1 + a->mask / (sizeof(entry) / sizeof *a->buckets), sizeof(entry));
    if (!a->entries ||
        (run->options.memory_bytes &&
         s->kept.bytes > pf_consumer_ceiling(PF_FOR_JOINS, run->options.memory_bytes))) { /* it could not spill */
        pf_arena_free(&s->kept);
        return SLUICE_OK;
    }
    for (qy_cursor_reset(&a->cursor); !a->cursor.done;) {
        a->spare.count = 0;
        PF_TRY(qy_graph_select(run->graph, &all, &a->cursor, BATCH, &a->spare, run->cx.err));
        PF_TRY(qy_tick(run, 1 + a->spare.count));
        PF_ALWAYS(a->spare.count <= most - count);
        QY_EACH (element, a->spare) {
            qy_value values[QY_MAX_KEYS];
            uint64_t hash = 0;
            PF_TRY(read_keys(run, op, s, *element, values));
            PF_TRY(qy_hash_all(run->graph, values, op->values.count, &hash, run->cx.err));
            a->entries[count++] =
                (entry){element->id, (uint32_t)hash & a->mask, element->table, (uint16_t)(hash >> 48)};
        }
    }
    a->buckets = (uint32_t *)(a->entries + most);
    for (; count > 0; count--) {
        uint32_t *bucket = &a->buckets[a->entries[count - 1].next];
        a->entries[count - 1].next = *bucket;
        *bucket = count;
        PF_TRY(qy_tick(run, 1));
    }
    return SLUICE_OK;
}

/* If there is no room, or a key cannot be read, the join goes on without a table. */
static sluice_status consider_table(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    if (!op->may_hash || a->build_tried || a->wasted == 0)
        return SLUICE_OK;
    const uint64_t most = qy_graph_most_elements(run->graph, op->relationship != NULL, whole_table(op, a).names);
    bool failed = false;
    a->build_tried = a->wasted > JOIN_PASSES * most && most < UINT32_MAX;
    return a->build_tried ? qy_defer(run, build_table(run, op, s, a, (uint32_t)most), &failed) : SLUICE_OK;
}

static sluice_status probe_table(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    while (a->probe && a->batch.count < BATCH) {
        const entry *at = &a->entries[a->probe - 1];
        const qy_ref element = {at->id, at->table};
        qy_value values[QY_MAX_KEYS], equal = qy_boolean(true);
        a->probe = at->next;
        PF_TRY(qy_tick(run, 1));
        if (at->tag != a->tag)
            continue;
        PF_TRY(read_keys(run, op, s, element, values));
        for (size_t i = 0; i < op->values.count && qy_is_true(equal); i++)
            PF_TRY(qy_equals(&run->cx, values[i], a->values[i], &equal));
        if (qy_is_true(equal))
            PF_TRY(PF_ARRAY_PUSH(&a->batch, run->cx.err, element));
    }
    return SLUICE_OK;
}

/* ---- seeks ---- */

static sluice_status accept_element(qy_run *run, const qy_names *labels, qy_ref element, bool *keep)
{
    *keep = !qy_graph_is_deleted(run->graph, element);
    return *keep ? qy_graph_has_labels(run->graph, element, labels, keep, run->cx.err) : SLUICE_OK;
}

static sluice_status seek_identity(qy_run *run, const qy_op *op, const qy_names *names, qy_value value, qy_refs *found)
{
    bool keep = false;
    if (op->type == &qy_op_seek_element && value.kind == QY_STRING)
        PF_TRY(op->relationship ? qy_graph_find_relationship(run->graph, value, found, run->cx.err)
                                : qy_graph_find_element(run->graph, value.text, value.length, found, run->cx.err));
    if (op->type == &qy_op_seek_value && value.kind == QY_NODE)
        PF_TRY(PF_ARRAY_PUSH(found, run->cx.err, qy_ref_of(value)));
    if (found->count)
        PF_TRY(accept_element(run, names, found->items[0], &keep));
    found->count = keep;
    return SLUICE_OK;
}

static sluice_status seek_next(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    if (op->in_list)
        a->values[op->values.count - 1] = a->items.tuples[a->sought];
    a->sought++;
    for (size_t i = 0; i < op->values.count; i++) {
        PF_TRY(qy_tick(run, qy_cost(a->values[i])));
        if (a->values[i].kind == QY_NULL)
            return SLUICE_OK;
    }
    if (!op->keys.count && !op->hashed)
        return seek_identity(run, op, &a->labels, a->values[0], &a->batch);
    PF_TRY(consider_table(run, op, s, a));
    if (a->buckets) {
        uint64_t hash = 0;
        PF_TRY(qy_hash_all(run->graph, a->values, op->values.count, &hash, run->cx.err));
        a->probe = a->buckets[hash & a->mask];
        a->tag = (uint16_t)(hash >> 48);
        return SLUICE_OK;
    }
    if (op->relationship || op->hashed)
        return start_scan(run, op, a);
    return qy_graph_find(run->graph, &a->labels, &op->keys, a->values, &a->batch, run->cx.err);
}

/* Datetimes in different zones are distinct items of an IN list, yet can equal one timestamp. */
static sluice_status drop_repeated_nodes(qy_run *run, const qy_op *op, anchor_state *a)
{
    const qy_value item = a->values[op->values.count - 1];
    size_t kept = 0;
    if (item.depth <= 1 /* else it is too costly to search */ && !qy_holds_datetime(item))
        return SLUICE_OK;
    QY_EACH (node, a->batch) {
        uint32_t known = a->returned.count, index = 0;
        PF_TRY(qy_set_add(&a->returned, (qy_value[]){qy_node(*node)}, &index, run->cx.err));
        if (index == known)
            a->batch.items[kept++] = *node;
    }
    a->batch.count = kept;
    return SLUICE_OK;
}

/* ---- the operators ---- */

static bool has_batches(const anchor_state *a)
{
    return a->scanning ? !a->cursor.done : a->probe || a->sought < a->seeks;
}

static sluice_status read_batch(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    const uint64_t reads = *run->reads;
    a->next = a->batch.count = 0;
    PF_TRY(qy_tick(run, 1));
    PF_TRY(a->scanning ? qy_graph_select(run->graph, &a->selection, &a->cursor, BATCH, &a->batch, run->cx.err)
           : a->probe  ? probe_table(run, op, s, a)
                       : seek_next(run, op, s, a));
    if (!a->scanning && *run->reads == reads) /* it has probed a key or a hash table */
        *run->reads += a->batch.count;
    if (!a->scanning && op->in_list)
        PF_TRY(drop_repeated_nodes(run, op, a));
    PF_TRY(filter_batch(run, op, s, a));
    if (op->hashed) /* its filter is yet to reject most of them, one at a time */
        a->wasted += a->batch.count * JOIN_PASSES;
    if (*run->reads - reads > a->batch.count)
        a->wasted += *run->reads - reads - a->batch.count;
    return SLUICE_OK;
}

static sluice_status start_seek(qy_run *run, const qy_op *op, qy_state *s, anchor_state *a)
{
    const size_t single = op->values.count - op->in_list;
    qy_value list = qy_null();
    a->scanning = false;
    a->sought = a->probe = 0;
    for (size_t i = 0; i < single; i++) {
        PF_TRY(qy_eval(run, op->values.items[i], &a->values[i]));
        if (a->values[i].kind == QY_NULL)
            return SLUICE_OK;
    }
    if (op->in_list) {
        a->items = a->returned = (qy_set){.graph = run->graph, .arena = &s->row, .width = 1};
        PF_TRY(qy_eval_as(run, op->values.items[single], QY_IS(QY_LIST), "a list after IN", &list));
    }
    for (uint32_t i = 0, index; i < list.length; i++) {
        PF_TRY(qy_tick(run, 1));
        PF_TRY(qy_set_add(&a->items, &list.items[i], &index, run->cx.err));
    }
    a->seeks = op->in_list ? a->items.count : 1;
    return a->seeks ? read_batch(run, op, s, a) : SLUICE_OK;
}

static sluice_status anchor_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    anchor_state *a = s->own;
    (void)keep;
    PF_ASSERT(op->values.count <= QY_MAX_KEYS && op->keys.count <= op->values.count);
    a->next = a->batch.count = a->seeks = 0;
    s->unchecked = a->paused = false;
    PF_TRY(qy_defer(run, qy_eval_names(run, op->labels, &op->computed, &a->labels), &s->unchecked));
    if (s->unchecked)
        a->labels = op->labels;
    if (op->relationship)
        a->labels = op->step.types;
    PF_TRY(qy_eval_choice(run, &op->choice, &a->labels));
    if (op->values.count) {
        const sluice_status status = start_seek(run, op, s, a);
        if (status == SLUICE_OK || op->strict)
            return status;
        PF_TRY(qy_defer(run, status, &s->unchecked));
        run->cx.arena = &s->row;
    }
    PF_TRY(start_scan(run, op, a));
    return op->ordering ? first_interval(run, op, s, !op->ordering->ascends) : SLUICE_OK;
}

static sluice_status next_relationship(qy_run *run, const qy_op *op, anchor_state *a, bool *found)
{
    const qy_ref relationship = a->batch.items[a->next / 2];
    const size_t near = a->next++ % 2;
    qy_ref ends[2];
    if (op->step.direction == (near == 0 ? ST_IN : ST_OUT) || qy_is_used(run, op, relationship))
        return SLUICE_OK;
    PF_TRY(qy_tick(run, 1));
    run->frame[op->relationship->slot] = qy_relationship(relationship);
    const qy_names *labels[] = {&op->from_labels, &op->labels};
    *found = op->skips_endpoints && qy_graph_implies_endpoints(run->graph, relationship, labels[near], labels[!near]);
    if (*found)
        return SLUICE_OK;
    PF_TRY(qy_graph_endpoints(run->graph, relationship, &ends[0], &ends[1], run->cx.err));
    if (near == 1 && op->step.direction == ST_BOTH && qy_is_element(qy_node(ends[0]), ends[1]))
        return SLUICE_OK; /* a loop matches once */
    run->frame[op->from] = qy_node(ends[near]);
    run->frame[op->slot] = qy_node(ends[!near]);
    PF_TRY(accept_element(run, &op->from_labels, ends[near], found));
    return *found ? accept_element(run, &op->labels, ends[!near], found) : SLUICE_OK;
}

static sluice_status anchor_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    anchor_state *a = s->own;
    for (*found = false; !*found;) {
        if (a->next == a->batch.count * (op->relationship ? 2 : 1)) {
            bool continues = has_batches(a);
            if (!continues && op->ordering)
                PF_TRY(continue_intervals(run, op, s, &continues));
            if (!continues)
                break;
            PF_TRY(read_batch(run, op, s, a));
        } else if (op->relationship) {
            PF_TRY(next_relationship(run, op, a, found));
        } else {
            run->frame[op->slot] = qy_node(a->batch.items[a->next++]);
            *found = true;
        }
    }
    return SLUICE_OK;
}

size_t qy_take_nodes(qy_state *s, size_t limit, const qy_ref **ret_nodes)
{
    anchor_state *a = s->own;
    PF_ASSERT(s->type->step == anchor_step && a->next > 0 && a->next <= a->batch.count);
    const size_t count = a->batch.count - a->next < limit ? a->batch.count - a->next : limit;
    *ret_nodes = a->batch.items + a->next;
    a->next += count;
    return count;
}

bool qy_anchor_has_paused(const qy_state *s)
{
    PF_ASSERT(s->type->step == anchor_step);
    return ((const anchor_state *)s->own)->paused;
}

#define ANCHOR                                                                                                         \
    .keeps_for = PF_FOR_JOINS, .row = anchor_row, .step = anchor_step, sizeof(anchor_state), anchor_bytes, anchor_free

const qy_op_type qy_op_scan = {"Scan", ANCHOR};
const qy_op_type qy_op_index_scan = {"IndexScan", ANCHOR};
const qy_op_type qy_op_scan_relationships = {"Scan", ANCHOR};
const qy_op_type qy_op_index_expand = {"IndexScan", ANCHOR};
const qy_op_type qy_op_seek = {"Seek", ANCHOR};
const qy_op_type qy_op_hash_join = {"HashJoin", ANCHOR};
const qy_op_type qy_op_seek_element = {"SeekElementId", ANCHOR};
const qy_op_type qy_op_seek_value = {"SeekNode", ANCHOR};
