/*
 * A memo for a pattern that starts at one outer node, though its other end is the selective one (memo.h).
 *
 * A Prefilter precedes the pattern. Its inner chain matches the same pattern once for all nodes, in the cheapest order, and
 * notes a pass at the start node of each match. The pattern then runs only for the nodes that have a note. There may be too
 * many of those, since the chain lacks the conditions on other outer variables, and passes rows with a deferred error.
 * Otherwise the notes are *exact*, and answer an EXISTS or COUNT by themselves.
 *
 * The chain runs once the statement has taken as many steps as it should cost, and gives up if it takes far more.
 */
#include "query/run/memo.h"

#include <math.h>

#define ATTEMPT_FACTOR 4 /* by which the steps of the run may grow in an attempt, and must grow before the next */
#define ID_BITS        48

typedef struct prefilter_state {
    uint64_t next_attempt; /* a step of the run */
    bool is_exact;
} prefilter_state;

/* No two nodes with such ids have the same hash. */
static bool has_short_id(qy_value node)
{
    return node.id >> ID_BITS == 0;
}

static uint64_t hash_node(qy_value node)
{
    const uint64_t spread = (node.id ^ (uint64_t)node.table << ID_BITS) * UINT64_C(0x9E3779B97F4A7C15);
    return spread ^ spread >> 32;
}

/* Sets memo->has_entries if the notes are complete. */
static sluice_status note_starts(qy_run *run, const qy_op *op, qy_memo *memo, bool *ret_is_exact)
{
    const uint64_t deadline = op->memo->is_eager ? UINT64_MAX : ATTEMPT_FACTOR * run->steps;
    *ret_is_exact = true;
    qy_rewind(run, op->inner.items[0]);
    for (bool found = true; found;) {
        PF_TRY(qy_pull(run, op->inner.items[0], &found));
        if (found) {
            qy_memo_note(memo, hash_node(run->frame[op->slot]));
            *ret_is_exact &= has_short_id(run->frame[op->slot]);
        }
        memo->must_empty |= found && run->steps > deadline;
        if (!qy_memo_can_keep(memo))
            return SLUICE_OK;
    }
    *ret_is_exact &= !run->deferring;
    memo->has_entries = true;
    return SLUICE_OK;
}

static sluice_status prefilter_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    prefilter_state *own = s->own;
    const qy_value start = run->frame[op->slot];
    qy_memo *memo;
    if (!op->memo || start.kind != QY_NODE)
        return SLUICE_OK;
    PF_TRY(qy_memo_open(run, op->memo, &memo));
    const bool is_paid = (double)run->steps >= fmax(op->inner_cost, QY_SHORT_STEPS) || op->memo->is_eager;
    if (!memo->has_entries && !memo->has_failed && is_paid && run->steps >= own->next_attempt) {
        const bool was_deferring = run->deferring;
        PF_TRY(qy_memo_forgive(run, memo, note_starts(run, op, memo, &own->is_exact), &memo->has_failed));
        run->deferring = was_deferring;
        run->frame[op->slot] = start;
        own->next_attempt = ATTEMPT_FACTOR * run->steps;
    }
    *keep = !memo->has_entries || qy_memo_passes(memo, hash_node(start)) > 0;
    memo->hits += !*keep;
    qy_memo_close(memo);
    return SLUICE_OK;
}

const qy_op_type qy_op_prefilter = {"Prefilter", .row = prefilter_row, .own_size = sizeof(prefilter_state)};

bool qy_memo_recall_count(qy_run *run, const qy_op *op, uint64_t *ret_count)
{
    const qy_state *s = &run->states[op->id];
    const prefilter_state *own = s->own;
    const qy_value start = run->frame[op->slot];
    if (!s->memo || !s->memo->has_entries || !own->is_exact || start.kind != QY_NODE || !has_short_id(start))
        return false;
    *ret_count = qy_memo_passes(s->memo, hash_node(start));
    s->memo->hits++;
    run->steps++;
    return true;
}
