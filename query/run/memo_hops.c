/*
 * Memos for an expansion from a hub (memo.h). An entry lists the hub's relationships that can be part of a match: they
 * pass the conditions, and so does some relationship of each follower. The operators still test them, so an entry may
 * have more than those. It leaves out the test for used relationships, and keeps a hop whose condition fails.
 *
 * A condition on an earlier variable counts only while that is *steady*, which means that it seldom changes between two
 * hubs. It is then part of the key. An entry without such variables serves until that key has returned too.
 *
 * An entry is made row by row, which is several times slower than a pipeline. So that takes *credit*, which is earned by
 * the steps of listings without an entry, and faster by those that entries save.
 *
 * An EXISTS abandons a listing at its first match. Such listings count as one pass once they add up to the hub's degree.
 */
#include "query/run/memo.h"

#include "platform/check.h"
#include "query/graph/graph_statistics.h"

#define LOOKUP_STEPS   16 /* with the further parts of the listing */
#define LEAST_PASSES   3
#define STEADY_VISITS  8   /* for each change */
#define ENTRY_PRICE    16  /* in credit, for each step that it takes */
#define USELESS_PRICE  128 /* likewise, if it leaves out less than half of the hops */
#define SAVED_CREDIT   16
#define FOLLOWED_SHARE 4 /* followers may take so many times the steps that the statement takes for a hop */

typedef struct qy_hub {
    uint64_t visits, changes[QY_MAX_MEMO_KEYS], last_hashes[QY_MAX_MEMO_KEYS];
    int64_t credit;
    uint64_t first_step, hops; /* of the run at the first hub; listed without an entry */
    uint64_t abandoned;        /* hops of abandoned listings that no pass has counted yet */

    /* The current listing. */
    qy_ref node;
    qy_expansion cursor;
    qy_memo_cursor kept; /* instead, if it has an entry */
    uint64_t missed[2];  /* the hashes of its keys that have none */
    size_t missed_count;
    uint64_t start, listed;
} hub_state;

/* ---- making an entry ---- */

typedef struct sieve {
    qy_run *run;
    qy_memo *memo;
    qy_hops *stack; /* a part of the hops of each level */
    qy_key_set steady;
    uint64_t deadline; /* from this step on, followers are assumed to match */
} sieve;

static sluice_status has_match(sieve *x, const qy_hop_tree *tree, bool *ret_may_match);

/* Binds the hop in the frame. */
static sluice_status test_hop(sieve *x, const qy_hop_tree *tree, qy_hop hop, bool *ret_passes)
{
    x->run->frame[tree->op->relationship->slot] = qy_relationship(hop.relationship);
    if (!tree->op->into)
        x->run->frame[tree->op->slot] = qy_node(hop.node);
    *ret_passes = true;
    for (size_t i = 0; *ret_passes && i < tree->tests.count; i++) {
        qy_value truth;
        bool failed = false;
        if (tree->tests.items[i].reads & ~x->steady)
            continue;
        PF_TRY(qy_memo_try(x->run, x->memo, tree->tests.items[i].condition, &truth, &failed));
        *ret_passes = failed || qy_is_true(truth) || !qy_has_kind(truth, QY_IS(QY_BOOLEAN) | QY_IS(QY_NULL));
    }
    for (size_t i = 0; *ret_passes && i < tree->followers.count; i++)
        PF_TRY(has_match(x, tree->followers.items[i], ret_passes));
    return qy_tick(x->run, 1);
}

/* Replaces the hops from `first` on by the next part. */
static sluice_status list_part(sieve *x, qy_op *op, qy_expansion *cursor, size_t first)
{
    qy_run *run = x->run;
    const qy_ref from = qy_ref_of(run->frame[op->from]), far = qy_ref_of(run->frame[op->slot]);
    x->stack->count = first;
    cursor->done = op->into;
    if (op->into)
        PF_TRY(qy_graph_expand(run->graph, from, &op->step, &far, x->stack, run->cx.err));
    else
        PF_TRY(qy_graph_expand_next(run->graph, from, &op->step, cursor, QY_FIRST_HOPS, x->stack, run->cx.err));
    *run->reads += x->stack->count - first;
    return qy_tick(run, cursor->done ? 1 + x->stack->count - first : QY_FIRST_HOPS);
}

static sluice_status has_match(sieve *x, const qy_hop_tree *tree, bool *ret_may_match)
{
    const qy_value *frame = x->run->frame;
    const size_t first = x->stack->count;
    qy_op *op = tree->op;
    *ret_may_match =
        (tree->reads & ~x->steady) || frame[op->from].kind != QY_NODE || (op->into && frame[op->slot].kind != QY_NODE);
    for (qy_expansion cursor = {0}; !*ret_may_match && !cursor.done;) {
        *ret_may_match = x->run->steps > x->deadline;
        if (!*ret_may_match)
            PF_TRY(list_part(x, op, &cursor, first));
        for (size_t i = first; !*ret_may_match && i < x->stack->count; i++)
            PF_TRY(test_hop(x, tree, x->stack->items[i], ret_may_match));
    }
    x->stack->count = first;
    return SLUICE_OK;
}

static sluice_status fill_entry(qy_run *run, qy_memo *memo, qy_key_set steady, qy_memo_entry *entry)
{
    const qy_hop_tree *root = memo->plan->hops;
    hub_state *hub = memo->hub;
    const uint64_t start = run->steps;
    const uint64_t allowance = FOLLOWED_SHARE * (2 + (start - hub->first_step) / (1 + hub->hops));
    sieve x = {run, memo, &run->states[root->op->id].hops, steady, start + QY_COSTLY_STEPS};
    uint64_t parts = 0;
    for (qy_expansion cursor = {0}; !cursor.done && qy_memo_can_keep(memo); parts++) {
        PF_TRY(list_part(&x, root->op, &cursor, 0));
        x.deadline += allowance * x.stack->count;
        for (size_t i = 0; i < x.stack->count && qy_memo_can_keep(memo); i++) {
            bool passes;
            PF_TRY(test_hop(&x, root, x.stack->items[i], &passes));
            if (passes)
                PF_TRY(qy_memo_add_row(run, memo, entry));
        }
    }
    /* The graph itself leaves out far nodes with other labels, so only the parts show how many there were. */
    const uint64_t examined = parts > 1 ? (parts - 1) * QY_FIRST_HOPS : x.stack->count;
    entry->is_complete = qy_memo_can_keep(memo);
    const bool is_useful = entry->is_complete && (memo->plan->hashed.count || entry->count < examined / 2);
    entry->steps = is_useful ? run->steps - start : 0;
    hub->credit -= (int64_t)((run->steps - start) * (is_useful ? ENTRY_PRICE : USELESS_PRICE));
    return SLUICE_OK;
}

/* ---- listing ---- */

static qy_key_set find_steady_keys(const qy_run *run, const qy_memo *memo)
{
    hub_state *hub = memo->hub;
    qy_key_set steady = 0;
    for (size_t i = 0; i < memo->plan->keys.count; i++) {
        qy_memo_key key;
        key.count = 0;
        qy_memo_complete_key(run, memo->plan, (qy_key_set)1 << i, &key);
        hub->changes[i] += hub->visits > 0 && key.hash != hub->last_hashes[i];
        hub->last_hashes[i] = key.hash;
        const bool is_small = qy_order_cost(key.values[0]) <= QY_FIRST_HOPS + hub->hops / (1 + hub->visits);
        if (is_small && hub->changes[i] * STEADY_VISITS <= hub->visits) /* each hit compares the whole value */
            steady |= (qy_key_set)1 << i;
    }
    hub->visits++;
    return steady;
}

/* Sets hub->kept if the key has an entry, or deserves one now. */
static sluice_status try_key(qy_run *run, qy_memo *memo, qy_key_set steady)
{
    hub_state *hub = memo->hub;
    qy_memo_key key;
    uint64_t passes;
    key.values[0] = qy_integer(steady);
    key.values[1] = qy_node(hub->node);
    key.count = 2;
    qy_memo_complete_key(run, memo->plan, steady, &key);
    qy_memo_entry *entry = qy_memo_find(memo, &key, &passes);
    const bool is_due = memo->plan->is_eager ? passes > 0 : passes >= LEAST_PASSES && hub->credit >= 0;
    if (entry) {
        memo->hits++;
        hub->credit += (int64_t)(entry->steps * SAVED_CREDIT);
    } else if (is_due) {
        PF_TRY(qy_memo_add_entry(run, memo, &key, &entry));
        if (qy_memo_can_keep(memo))
            PF_TRY(fill_entry(run, memo, steady, entry));
    }
    if (entry && entry->is_complete)
        return qy_memo_start(run, memo, entry, &hub->kept);
    hub->missed[hub->missed_count++] = key.hash;
    return SLUICE_OK;
}

static void note_pass(qy_memo *memo)
{
    for (size_t i = 0; i < memo->hub->missed_count; i++)
        qy_memo_note(memo, memo->hub->missed[i]);
}

/* For the last listing, of which the consumer has taken only a part. */
static sluice_status count_abandoned(qy_run *run, const qy_op *op, qy_memo *memo)
{
    hub_state *hub = memo->hub;
    uint64_t degree = 0;
    if (hub->kept.entry || (hub->listed <= QY_FIRST_HOPS && !memo->plan->is_eager))
        return SLUICE_OK;
    hub->hops += hub->listed;
    hub->credit += (int64_t)hub->listed;
    hub->abandoned += hub->listed;
    PF_TRY(qy_graph_add_degree(run->graph, hub->node, &op->step, hub->abandoned, &degree, run->cx.err));
    if (degree > hub->abandoned)
        return SLUICE_OK;
    hub->abandoned -= degree;
    note_pass(memo);
    return SLUICE_OK;
}

sluice_status qy_memo_first_hops(qy_run *run, qy_op *op, qy_expansion *cursor, size_t limit, qy_hops *hops)
{
    qy_memo *memo = run->states[op->id].memo;
    const bool was_abandoned = memo && memo->is_open;
    PF_TRY(qy_memo_open(run, op->memo, &memo));
    if (!memo->hub) {
        PF_TRY(PF_NEW(memo->hub, 1, run->cx.err));
        memo->hub->first_step = run->steps;
    }
    if (was_abandoned)
        PF_TRY(count_abandoned(run, op, memo));
    hub_state *hub = memo->hub;
    hub->node = qy_ref_of(run->frame[op->from]);
    hub->cursor = *cursor;
    hub->kept.entry = NULL;
    hub->missed_count = 0;
    const qy_key_set steady = find_steady_keys(run, memo);
    if (steady)
        PF_TRY(try_key(run, memo, steady));
    if (!hub->kept.entry)
        PF_TRY(try_key(run, memo, 0));
    qy_memo_count_lookup(run, memo, LOOKUP_STEPS, hub->kept.entry ? hub->kept.entry->steps : 0);
    hub->start = run->steps;
    hub->listed = hub->kept.entry ? 0 : hops->count;
    cursor->done = false;
    return hub->kept.entry ? qy_memo_next_hops(run, op, cursor, limit, hops) : SLUICE_OK;
}

/* The consumer has taken all the hops. */
static void end_listing(const qy_run *run, qy_memo *memo)
{
    hub_state *hub = memo->hub;
    if (!hub->kept.entry)
        hub->hops += hub->listed;
    hub->credit += (int64_t)(run->steps - hub->start);
    if (!hub->kept.entry || hub->listed >= QY_FOLLOWED_HOPS || memo->plan->is_eager)
        note_pass(memo);
    qy_memo_close(memo);
}

sluice_status qy_memo_next_hops(qy_run *run, qy_op *op, qy_expansion *cursor, size_t limit, qy_hops *hops)
{
    qy_memo *memo = run->states[op->id].memo;
    hub_state *hub = memo->hub;
    PF_ASSERT(memo->is_open && !cursor->done);
    hops->count = 0;
    cursor->done = hub->kept.entry ? !hub->kept.next : hub->cursor.done;
    if (cursor->done) {
        end_listing(run, memo);
        return SLUICE_OK;
    }
    if (!hub->kept.entry) {
        PF_TRY(qy_graph_expand_next(run->graph, hub->node, &op->step, &hub->cursor, limit, hops, run->cx.err));
        PF_TRY(qy_tick(run, hub->cursor.done || hops->count > limit ? 0 : limit - hops->count));
    }
    while (hub->kept.entry && hub->kept.next && hops->count < limit) {
        const qy_value *row = qy_memo_next(memo, &hub->kept);
        PF_TRY(
            PF_ARRAY_PUSH(hops, run->cx.err, (qy_hop){.relationship = qy_ref_of(row[0]), .node = qy_ref_of(row[1])}));
    }
    hub->listed += hops->count;
    return SLUICE_OK;
}
