/*
 * Runs an algorithm once for consecutive input rows with equal options, and joins its result to them (op_algorithm.h).
 *
 * Invariants:
 *   1. The result, its options and its hash table are in s->kept. They are reused only with op->may_hash.
 *   2. The hash table only skips rows on which op->hashed differs from op->values[0], which a later filter rejects. It keeps
 *      the order of the others. If either expression fails, no row is skipped, and that filter reports the error.
 */
#include "query/run/op_algorithm.h"

#include "platform/check.h"
#include "query/run/procedure_cursor.h"

typedef struct algorithm_state {
    const qy_procedure_cursor *result;
    uint32_t count; /* of its rows */
    qy_value options;
    uint32_t *buckets, *chains; /* each as long as the result: 1 + a row, or 0 */
    bool build_failed, probing;
    uint32_t probe; /* likewise */
} algorithm_state;

static void load_row(qy_run *run, const qy_op *op, const algorithm_state *a, size_t index)
{
    qy_value row[2];
    PF_ASSERT(index < a->count && op->clause->procedure->output_count == 2);
    a->result->fill(a->result->state, index, 1, (qy_value *[]){&row[0], &row[1]});
    QY_EACH (item, op->clause->items)
        run->frame[item->slot] = row[item->field];
}

/* NULL for null, which equals nothing. */
static sluice_status find_bucket(qy_run *run, qy_state *s, qy_expr *key, uint32_t **ret_bucket)
{
    const algorithm_state *a = s->own;
    qy_value value;
    uint64_t hash = 0;
    pf_arena_reset(&s->row);
    PF_TRY(qy_eval(run, key, &value));
    PF_TRY(qy_hash_all(run->graph, &value, 1, &hash, run->cx.err));
    *ret_bucket = value.kind == QY_NULL ? NULL : &a->buckets[hash % a->count];
    return qy_tick(run, 1);
}

static sluice_status build_table(qy_run *run, const qy_op *op, qy_state *s, algorithm_state *a)
{
    PF_TRY(PF_ARENA_NEW(&s->kept, a->buckets, a->count, run->cx.err));
    PF_TRY(PF_ARENA_NEW(&s->kept, a->chains, a->count, run->cx.err));
    for (uint32_t i = a->count; i-- > 0;) {
        uint32_t *bucket = NULL;
        load_row(run, op, a, i);
        PF_TRY(find_bucket(run, s, op->hashed, &bucket));
        if (bucket) {
            a->chains[i] = *bucket;
            *bucket = i + 1;
        }
    }
    return SLUICE_OK;
}

static sluice_status start_probe(qy_run *run, const qy_op *op, qy_state *s, algorithm_state *a)
{
    uint32_t *bucket = NULL;
    if (!a->buckets)
        PF_TRY(qy_defer(run, build_table(run, op, s, a), &a->build_failed));
    bool failed = a->build_failed;
    if (!failed)
        PF_TRY(qy_defer(run, find_bucket(run, s, op->values.items[0], &bucket), &failed));
    a->probing = !failed;
    a->probe = bucket ? *bucket : 0;
    return SLUICE_OK;
}

static sluice_status algorithm_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    algorithm_state *a = s->own;
    qy_value *options;
    (void)keep;
    PF_ASSERT(op->clause->procedure->input_count == 1);
    PF_TRY(qy_eval_all(run, &op->clause->arguments, &options));
    s->next = 0;
    if (a->result && op->may_hash && qy_order(a->options, *options) == 0) {
        PF_TRY(qy_tick(run, qy_order_cost(a->options)));
        return op->hashed && a->count > 0 ? start_probe(run, op, s, a) : SLUICE_OK;
    }
    *a = (algorithm_state){0};
    pf_arena_reset(&s->kept);
    PF_TRY(qy_call_procedure(run, op, s, options));
    PF_TRY(qy_copy(run->graph, &s->kept, *options, &a->options, run->cx.err));
    a->result = qy_cursor_of_rows(s->value);
    a->count = a->result->count;
    return SLUICE_OK;
}

static sluice_status algorithm_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    algorithm_state *a = s->own;
    *found = a->probing ? a->probe > 0 : s->next < a->count;
    if (*found)
        load_row(run, op, a, a->probing ? a->probe - 1 : s->next++);
    if (a->probe)
        a->probe = a->chains[a->probe - 1];
    return SLUICE_OK;
}

const qy_op_type qy_op_algorithm = {"Procedure", .row = algorithm_row, .step = algorithm_step,
                                    .keeps_for = PF_FOR_ALGORITHMS, .own_size = sizeof(algorithm_state)};
