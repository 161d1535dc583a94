/*
 * Memos for a chain that runs once for each row (memo.h): that of a subquery, of CALL or of OPTIONAL MATCH. The key is the
 * outer variables that it reads, or their properties if it reads only those. Rows are kept while they stream, so LIMIT still stops the chain.
 */
#include "query/run/memo.h"

#include "platform/check.h"

#define ALL_KEYS     (~(qy_key_set)0)
#define LOOKUP_STEPS 4 /* with a note; a shorter pass gets none */
#define ROW_STEPS    3 /* that a kept row costs to copy and to return */

/* A transaction identifies the ties of a sort by how often it has started (ties.h), which must not depend on memory. A join
 * without keys is too costly to do without, and at worst changes the order of its ties. */
static bool may_remember(const qy_run *run, const qy_memo_plan *plan)
{
    if (!plan)
        return false;
    if (qy_is_independent_join(plan))
        return true;
    return qy_may_remember(run, plan) && !(plan->sorts && run->ties);
}

/* The element itself stands for a property that is long, or cannot be read. */
static sluice_status make_key(qy_run *run, const qy_memo *memo, qy_memo_key *key)
{
    key->count = 0;
    QY_EACH (property, memo->plan->properties) {
        qy_value *value = &key->values[key->count++];
        bool failed = false;
        PF_TRY(qy_memo_forgive(run, memo, qy_eval(run, *property, value), &failed));
        if (failed || qy_order_cost(*value) > LOOKUP_STEPS)
            *value = run->frame[(*property)->args.items[0]->slot];
    }
    qy_memo_complete_key(run, memo->plan, ALL_KEYS, key);
    return SLUICE_OK;
}

static qy_memo_entry *find_entry(const qy_run *run, qy_memo *memo, const qy_memo_key *key, uint64_t *ret_passes)
{
    qy_memo_entry *entry = qy_memo_find(memo, key, ret_passes);
    qy_memo_count_lookup(run, memo, LOOKUP_STEPS, entry && entry->is_complete ? entry->steps : 0);
    return entry;
}

/* `steps`: those that an entry would have saved. Each hit compares the whole key. */
static void note_pass(const qy_run *run, qy_memo *memo, uint64_t hash, uint64_t steps)
{
    uint64_t hit_steps = LOOKUP_STEPS;
    QY_EACH (slot, memo->plan->keys)
        hit_steps += qy_order_cost(run->frame[*slot]);
    if (steps > hit_steps || memo->plan->is_eager)
        qy_memo_note(memo, hash);
}

/* ---- values ---- */

static sluice_status keep_value(qy_run *run, qy_memo *memo, qy_memo_entry *entry, qy_value value)
{
    PF_TRY(PF_ARENA_NEW(&memo->arena, entry->rows.items, 1, run->cx.err));
    PF_TRY(qy_memo_copy(run, memo, value, entry->rows.items));
    entry->is_complete = true;
    return SLUICE_OK;
}

static sluice_status recall_value(qy_run *run, qy_memo *memo, const qy_expr *e, qy_value *ret)
{
    qy_memo_key key;
    uint64_t passes;
    PF_TRY(make_key(run, memo, &key));
    qy_memo_entry *entry = find_entry(run, memo, &key, &passes);
    if (entry && entry->is_complete) {
        memo->hits++;
        return qy_copy(run->graph, run->cx.arena, entry->rows.items[0], ret, run->cx.err);
    }
    const uint64_t start = run->steps;
    PF_TRY(qy_run_subquery(run, e, ret));
    if (passes == 0) {
        note_pass(run, memo, key.hash, run->steps - start);
        return SLUICE_OK;
    }
    PF_TRY(qy_memo_add_entry(run, memo, &key, &entry));
    if (!qy_memo_can_keep(memo))
        return SLUICE_OK;
    entry->steps = run->steps - start;
    return qy_memo_account(run, memo, keep_value(run, memo, entry, *ret), 0);
}

sluice_status qy_memo_subquery(qy_run *run, const qy_expr *e, qy_value *ret)
{
    const qy_memo_plan *plan = run->plan->subquery_memos[e->slot];
    qy_memo *memo;
    uint64_t count;
    if (plan && plan->prefilter && qy_memo_recall_count(run, plan->prefilter, &count)) {
        *ret = e->variant == QY_S_COUNT ? qy_integer((int64_t)count) : qy_boolean(count > 0);
        return SLUICE_OK;
    }
    if (!may_remember(run, plan))
        return qy_run_subquery(run, e, ret);
    PF_TRY(qy_memo_open(run, plan, &memo));
    const sluice_status status = recall_value(run, memo, e, ret);
    qy_memo_close(memo);
    return status;
}

/* ---- rows ---- */

sluice_status qy_memo_start_inner(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    qy_memo_pass *pass = s->own;
    qy_memo_key key;
    qy_memo *memo;
    uint64_t passes;
    PF_TRY(qy_start_inner(run, op, s, keep));
    if (pass->mode != QY_PASS_PLAIN) { /* it was abandoned, and its rows must not pile up in files */
        s->memo->must_empty |= pass->mode == QY_PASS_KEEPS && s->memo->bytes > s->memo->most_bytes;
        pass->mode = QY_PASS_PLAIN;
        qy_memo_close(s->memo);
    }
    if (!may_remember(run, op->memo))
        return SLUICE_OK;
    PF_TRY(qy_memo_open(run, op->memo, &memo));
    PF_TRY(make_key(run, memo, &key));
    qy_memo_entry *entry = find_entry(run, memo, &key, &passes);
    *pass = (qy_memo_pass){QY_PASS_MEASURES, .hash = key.hash};
    if (entry && entry->is_complete) {
        memo->hits++;
        pass->mode = QY_PASS_REPLAYS;
        return qy_memo_start(run, memo, entry, &pass->cursor);
    }
    if (passes == 0) {
        qy_memo_close(memo);
        return SLUICE_OK;
    }
    pass->mode = QY_PASS_KEEPS;
    return qy_memo_add_entry(run, memo, &key, &pass->entry);
}

static sluice_status end_measuring(qy_run *run, const qy_op *op, const qy_memo_pass *pass)
{
    const uint64_t replay_steps = op->memo->hashed.count ? 0 : ROW_STEPS * pass->rows;
    qy_memo *memo;
    PF_TRY(qy_memo_open(run, op->memo, &memo));
    note_pass(run, memo, pass->hash, pass->steps > replay_steps ? pass->steps - replay_steps : 0);
    return SLUICE_OK;
}

static sluice_status next_row(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    qy_memo_pass *pass = s->own;
    if (pass->mode == QY_PASS_REPLAYS) {
        const qy_value *row = qy_memo_next(s->memo, &pass->cursor);
        *found = row != NULL;
        if (row)
            qy_memo_load(run, s->memo, row);
        return SLUICE_OK;
    }
    const uint64_t start = run->steps;
    PF_TRY(qy_pull(run, op->inner.items[0], found));
    pass->steps += run->steps - start;
    pass->rows += *found;
    if (pass->mode == QY_PASS_MEASURES)
        return *found ? SLUICE_OK : end_measuring(run, op, pass);
    if (!qy_memo_can_keep(s->memo)) {
        pass->mode = QY_PASS_PLAIN;
        qy_memo_close(s->memo);
        return SLUICE_OK;
    }
    pass->entry->is_complete = !*found;
    pass->entry->steps = pass->steps;
    return *found ? qy_memo_add_row(run, s->memo, pass->entry) : SLUICE_OK;
}

sluice_status qy_memo_pull_inner(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    qy_memo_pass *pass = s->own;
    PF_ASSERT(op->inner.count == 1);
    if (pass->mode == QY_PASS_PLAIN)
        return qy_pull(run, op->inner.items[0], found);
    PF_TRY(next_row(run, op, s, found));
    if (*found)
        return SLUICE_OK;
    if (pass->mode == QY_PASS_REPLAYS) /* an Optional pulls once more after its row of nulls */
        qy_stop(&run->states[op->inner.items[0]->id]);
    pass->mode = QY_PASS_PLAIN;
    qy_memo_close(s->memo);
    return SLUICE_OK;
}
