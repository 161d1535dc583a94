/*
 * Memos for a search between two bound nodes, of which one repeats (memo.h). The entry of such an end is a breadth-first
 * search from it. That advances by a share of the steps that the single searches take, so it adds no more than that share
 * where it is useless. It knows that a node has a path once it has reached it, and that the others have none once it ends.
 */
#include "query/run/memo.h"

#include "query/run/end_distances.h"

#define LEAST_PASSES 4
#define NOTE_STEPS   4  /* that a lookup with a note takes, about */
#define SEARCH_SHARE 8  /* steps of single searches, for each relationship that an entry follows */
#define NODE_BYTES   48 /* in an entry, about */

static qy_memo_entry *find_end(const qy_run *run, const qy_op *op, const qy_memo *memo, bool is_far,
                               qy_memo_key *ret_key, uint64_t *ret_passes)
{
    ret_key->values[0] = qy_boolean(is_far);
    ret_key->values[1] = run->frame[is_far ? op->slot : op->from];
    ret_key->count = 2;
    qy_memo_complete_key(run, op->memo, ~(qy_key_set)0, ret_key);
    return qy_memo_find(memo, ret_key, ret_passes);
}

static bool has_ended(const qy_op *op, const qy_end_distances *search)
{
    return qy_least_unknown_distance(search) > op->relationship->most;
}

qy_reach qy_memo_recall_path(qy_run *run, const qy_op *op)
{
    qy_memo *memo = run->states[op->id].memo;
    for (int is_far = 0; memo && memo->has_entries && is_far < 2; is_far++) {
        qy_memo_key key;
        uint64_t passes;
        const qy_memo_entry *entry = find_end(run, op, memo, is_far, &key, &passes);
        if (!entry || !entry->is_complete)
            continue;
        const qy_ref other = qy_ref_of(run->frame[is_far ? op->from : op->slot]);
        if (qy_find_node_number(&entry->distances->nodes, qy_key_of_node(other)) != QY_NO_NUMBER) {
            memo->hits += !op->binds_path;
            return QY_HAS_PATH;
        }
        if (has_ended(op, entry->distances)) {
            memo->hits++;
            return QY_HAS_NO_PATH;
        }
    }
    return QY_REACH_UNKNOWN;
}

static sluice_status start_entry(qy_run *run, const qy_op *op, qy_memo *memo, bool is_far, qy_memo_entry *entry)
{
    PF_TRY(PF_ARENA_NEW(&memo->arena, entry->distances, 1, run->cx.err));
    PF_TRY(qy_start_distances(run, op, is_far, &memo->arena, entry->distances));
    entry->distances->tests_ties = op->each_node.count || op->each_relationship.count;
    entry->is_complete = true;
    return SLUICE_OK;
}

/* An entry is complete while it is right as far as it goes. After an error in a condition, the single searches take over
 * for good, since they decide whether that error counts. */
static sluice_status extend_entry(qy_run *run, const qy_op *op, qy_state *s, qy_memo_entry *entry, uint64_t steps)
{
    qy_end_distances *search = entry->distances;
    const bool was_deferring = run->deferring, was_unchecked = s->unchecked;
    search->credit += (int64_t)(1 + steps / SEARCH_SHARE);
    s->unchecked = false;
    while (entry->is_complete && qy_memo_can_keep(s->memo) && search->credit > 0 && !has_ended(op, search)) {
        const size_t known = search->distances.count;
        entry->is_complete = false;
        const sluice_status status = qy_extend_distances(run, op, s, search);
        PF_TRY(qy_memo_account(run, s->memo, status, NODE_BYTES * (search->distances.count - known)));
        entry->is_complete = status == SLUICE_OK && !s->unchecked;
    }
    run->deferring = was_deferring;
    s->unchecked = was_unchecked;
    return SLUICE_OK;
}

sluice_status qy_memo_note_search(qy_run *run, const qy_op *op, qy_state *s, uint64_t steps)
{
    qy_memo *memo;
    if (!qy_may_remember(run, op->memo) || (steps < QY_COSTLY_STEPS && !op->memo->is_eager))
        return SLUICE_OK;
    PF_TRY(qy_memo_open(run, op->memo, &memo));
    for (int is_far = 0; is_far < 2 && qy_memo_can_keep(memo); is_far++) {
        qy_memo_key key;
        uint64_t passes;
        qy_memo_entry *entry = find_end(run, op, memo, is_far, &key, &passes);
        if (!entry && passes < (op->memo->is_eager ? 1 : LEAST_PASSES)) {
            qy_memo_note(memo, key.hash);
            qy_memo_count_lookup(run, memo, NOTE_STEPS, memo->has_entries ? NOTE_STEPS : 0);
            continue;
        }
        if (!entry) {
            PF_TRY(qy_memo_add_entry(run, memo, &key, &entry));
            if (qy_memo_can_keep(memo))
                PF_TRY(qy_memo_account(run, memo, start_entry(run, op, memo, is_far, entry), 0));
        }
        if (qy_memo_can_keep(memo))
            PF_TRY(extend_entry(run, op, s, entry, op->memo->is_eager ? SEARCH_SHARE * steps : steps));
    }
    qy_memo_close(memo);
    return SLUICE_OK;
}
