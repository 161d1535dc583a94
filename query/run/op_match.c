/*
 * The operators that follow single relationships, and those that match a part of a pattern in an inner chain.
 */
#include "platform/check.h"
#include "query/graph/graph_statistics.h"
#include "query/run/memo.h"

#define MOST_HOPS    4096 /* that are listed at once; after QY_FIRST_HOPS, each part is twice as long as the last */
#define SMALL_DEGREE 16

sluice_status qy_bound_node(qy_run *run, uint32_t slot, bool *is_node)
{
    qy_value value = run->frame[slot];
    *is_node = value.kind == QY_NODE;
    return *is_node || value.kind == QY_NULL ? SLUICE_OK : qy_fail_kind(run, "a node in the pattern", value);
}

bool qy_is_used(qy_run *run, const qy_op *op, qy_ref relationship)
{
    for (size_t i = 0; i < op->used.count; i++) {
        const qy_value *used = &run->frame[op->used.items[i]->slot];
        run->steps += used->kind == QY_LIST ? used->length / 8 : 0;
        if (used->kind != QY_LIST && qy_is_element(*used, relationship))
            return true;
        for (size_t j = 0; used->kind == QY_LIST && j < used->length; j++)
            if (qy_is_element(used->items[j], relationship))
                return true;
    }
    return false;
}

sluice_status qy_bound_ends(qy_run *run, const qy_op *op, bool *are_nodes)
{
    PF_TRY(qy_bound_node(run, op->from, are_nodes));
    return *are_nodes && op->into ? qy_bound_node(run, op->slot, are_nodes) : SLUICE_OK;
}

/* ---- relationships ---- */

typedef struct expand_state {
    qy_expansion cursor;
    qy_hops hops;
    size_t next, part; /* in `hops`; the length of the next part */
    bool is_at_hub;    /* the memo has taken over the listing */
} expand_state;

static size_t expand_bytes(const void *own)
{
    return ((const expand_state *)own)->hops.capacity * sizeof(qy_hop);
}

static void expand_free(void *own)
{
    free(((expand_state *)own)->hops.items);
}

static sluice_status list_hops(qy_run *run, qy_op *op, expand_state *x)
{
    const qy_ref from = qy_ref_of(run->frame[op->from]), far = qy_ref_of(run->frame[op->slot]);
    x->next = x->hops.count = 0;
    if (op->into)
        PF_TRY(qy_graph_expand(run->graph, from, &op->step, &far, &x->hops, run->cx.err));
    else if (x->is_at_hub)
        PF_TRY(qy_memo_next_hops(run, op, &x->cursor, x->part, &x->hops));
    else
        PF_TRY(qy_graph_expand_next(run->graph, from, &op->step, &x->cursor, x->part, &x->hops, run->cx.err));
    x->cursor.done |= op->into;
    if (x->part == QY_FIRST_HOPS && qy_memo_is_hub(run, op, &x->cursor, x->hops.count)) {
        x->is_at_hub = true;
        PF_TRY(qy_memo_first_hops(run, op, &x->cursor, x->part, &x->hops));
    }
    x->part *= x->part < MOST_HOPS ? 2 : 1;
    *run->reads += x->hops.count;
    return qy_tick(run, x->cursor.done || x->is_at_hub ? x->hops.count : x->part);
}

static sluice_status expand_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    expand_state *x = s->own;
    PF_ASSERT(!op->relationship->variable_length);
    PF_TRY(qy_bound_ends(run, op, keep));
    if (!*keep)
        return SLUICE_OK;
    x->cursor = (qy_expansion){0};
    x->part = QY_FIRST_HOPS;
    x->is_at_hub = false;
    PF_TRY(list_hops(run, op, x));
    *keep = x->hops.count > 0 || !x->cursor.done;
    return SLUICE_OK;
}

static sluice_status expand_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    expand_state *x = s->own;
    while (x->next < x->hops.count || !x->cursor.done) {
        if (x->next == x->hops.count) {
            PF_TRY(list_hops(run, op, x));
            continue;
        }
        const qy_hop *hop = &x->hops.items[x->next++];
        PF_TRY(qy_tick(run, 0));
        if (op->used.count && qy_is_used(run, op, hop->relationship))
            continue;
        run->frame[op->relationship->slot] = qy_relationship(hop->relationship);
        if (!op->into)
            run->frame[op->slot] = qy_node(hop->node);
        return SLUICE_OK;
    }
    *found = false;
    return SLUICE_OK;
}

#define EXPAND .row = expand_row, .step = expand_step, sizeof(expand_state), expand_bytes, expand_free

const qy_op_type qy_op_expand = {"Expand", EXPAND};
const qy_op_type qy_op_expand_into = {"ExpandInto", EXPAND};

/* ---- inner chains ---- */

/* The nodes of the list, and their relationships unless the expansion has a bound end. A list that fails exceeds any limit. */
static sluice_status measure_list(qy_run *run, const qy_op *op, qy_state *s, uint64_t limit, uint64_t *ret_size)
{
    qy_op *seek = op->list_seek;
    const qy_op *hop = op->first_hops[1];
    bool failed = false;
    if (s->value.kind == QY_NULL)
        PF_TRY(qy_defer(run, qy_eval(run, seek->values.items[seek->values.count - 1], &s->value), &failed));
    s->value = failed ? qy_null() : s->value;
    *ret_size = s->value.kind == QY_LIST ? s->value.length : UINT64_MAX;
    qy_rewind(run, seek);
    for (bool found = !hop->into; found && *ret_size <= limit;) {
        PF_TRY(qy_pull(run, seek, &found));
        if (found)
            PF_TRY(qy_graph_add_degree(run->graph, qy_ref_of(run->frame[seek->slot]), &hop->step, limit, ret_size,
                                       run->cx.err));
    }
    run->cx.arena = &s->row;
    return SLUICE_OK;
}

/* Two chains match the same rows. The limit on the sizes of their first steps rises until one fits. */
static sluice_status choose_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    bool exceeds = op->inner.count == 2;
    s->chosen = op->inner.items[0];
    s->value = qy_null();
    for (uint64_t i = 0, limit = SMALL_DEGREE; exceeds && *keep; limit *= i ? 4 : 1, i = !i) {
        const qy_op *hop = op->first_hops[i];
        const uint64_t most = i ? (uint64_t)((double)limit * op->bias) : limit;
        uint64_t size = 0;
        s->chosen = op->inner.items[i];
        if (i && op->list_seek) {
            PF_TRY(measure_list(run, op, s, most, &size));
        } else if (!i || op->type == &qy_op_choose) { /* a seek for a single value is assumed to fit */
            PF_ASSERT(hop->type == &qy_op_expand);
            PF_TRY(qy_bound_node(run, hop->from, keep));
            if (*keep)
                PF_TRY(qy_graph_add_degree(run->graph, qy_ref_of(run->frame[hop->from]), &hop->step, most, &size,
                                           run->cx.err));
        }
        exceeds = size > most;
    }
    qy_rewind(run, s->chosen);
    return SLUICE_OK;
}

static sluice_status chosen_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    (void)op;
    return qy_pull(run, s->chosen, found);
}

const qy_op_type qy_op_choose = {"ChooseByDegree", .row = choose_row, .step = chosen_step};
const qy_op_type qy_op_choose_start = {"ChooseStart", .row = choose_row, .step = chosen_step};
const qy_op_type qy_op_semi_join = {"SemiJoin", .row = choose_row, .step = chosen_step};
