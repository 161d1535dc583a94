/*
 * A memo remembers work for the values on which it depends, its *key*. It decides while the statement runs, so no
 * estimate is involved: a costly *pass* leaves only a *note* with the hash of its key, and the result is kept, as an
 * *entry*, when that key returns.
 *
 *   memo.c        the table, its memory, and the hash tables over the rows of an entry
 *   memo_chain.c  the values of subqueries, and the rows of CALL and OPTIONAL MATCH
 *   memo_starts.c the nodes at which their patterns have a match
 *   memo_hops.c   the relationships of a hub that can be part of a match
 *   memo_reach.c  the nodes that have a path to one end of a search
 *
 * A pipeline also keeps the summaries of hubs in a memo (query/vector/summary.h).
 *
 * Invariants:
 *   1. Rows, their order and errors do not depend on what is remembered. A memo skips only rows that a later condition
 *      rejects, and keeps no pass that has failed or that its consumer has abandoned.
 *   2. Keys are compared by identity, so 1 and 1.0 differ.
 *   3. Its memory is optional. Once it is full or evicted, the memo is emptied, but never between qy_memo_open and
 *      qy_memo_close. If an allocation fails, it remembers nothing more. Only a single entry that serves a join can
 *      outgrow the ceiling of PF_FOR_SUBQUERIES, in temporary files.
 */
#ifndef QUERY_RUN_MEMO_H
#define QUERY_RUN_MEMO_H

#include "query/plan/plan_memos.h"
#include "query/run/run.h"

#define QY_COSTLY_STEPS 64   /* of a pass, beside which a note is cheap */
#define QY_SHORT_STEPS  4096 /* a run remembers nothing before it has taken so many */

typedef struct qy_memo_key {
    qy_value values[2 + QY_MAX_MEMO_KEYS];
    size_t count;
    uint64_t hash;
} qy_memo_key;

typedef struct qy_memo_entry {
    const qy_value *key;
    qy_values rows; /* the outputs of each in turn */
    uint32_t count;
    bool is_complete;
    bool cannot_hash;           /* a hashed expression has failed */
    uint32_t *buckets, *chains; /* `count` of each: 1 + a row, or 0 */
    uint64_t steps;             /* that each hit saves */
    struct qy_end_distances *distances;
    struct qy_summary *summary;
} qy_memo_entry;

typedef struct qy_memo {
    const qy_memo_plan *plan;
    pf_arena arena, scratch;
    PF_ARRAY(struct qy_memo_note) notes; /* a hash table with linear probing, at most half full */
    size_t note_count;
    uint64_t bytes, most_bytes; /* an estimate, with those in files */
    uint64_t hits;
    int64_t debt;       /* the step of the run that pays for its lookups so far */
    uint64_t next_step; /* before which it makes no lookup */
    int64_t credit;     /* for making summaries, beyond the steps of the run */
    pf_cache evictable;
    bool is_open, has_entries, must_empty, has_failed;
    struct qy_hub *hub; /* of memo_hops.c */
} qy_memo;

typedef struct qy_memo_cursor {
    const qy_memo_entry *entry;
    uint32_t next; /* 1 + a row, or 0 at the end */
    bool follows_bucket;
} qy_memo_cursor;

static inline bool qy_may_remember(const qy_run *run, const qy_memo_plan *plan)
{
    if (!plan)
        return false;
    const qy_memo *memo = run->states[plan->id].memo;
    return run->steps >= (memo ? memo->next_step : QY_SHORT_STEPS) || plan->is_eager;
}

/* ---- memo.c ---- */

/* Creates the memo at its first use. It may still be open, if a pass was abandoned. */
sluice_status qy_memo_open(qy_run *run, const qy_memo_plan *plan, qy_memo **ret_memo);
void qy_memo_close(qy_memo *memo);
void qy_memo_free(qy_memo *memo);

/* Appends these of the plan's keys, from the frame, to the values that the key has, and sets its hash. */
void qy_memo_complete_key(const qy_run *run, const qy_memo_plan *plan, qy_key_set keys, qy_memo_key *key);
/* The key's entry or NULL, and the number of its noted passes. */
qy_memo_entry *qy_memo_find(const qy_memo *memo, const qy_memo_key *key, uint64_t *ret_passes);
void qy_memo_note(qy_memo *memo, uint64_t hash);
uint64_t qy_memo_passes(const qy_memo *memo, uint64_t hash); /* that were noted */
/* For a lookup that takes about as long as `cost` steps, and has saved so many. The memo pauses while its lookups exceed
 * what they have saved by more than a small share of the run. */
void qy_memo_count_lookup(const qy_run *run, qy_memo *memo, uint64_t cost, uint64_t saved);

/* After these three, test qy_memo_can_keep. The first sets *ret_entry to a new entry for a key that has a note. */
sluice_status qy_memo_add_entry(qy_run *run, qy_memo *memo, const qy_memo_key *key, qy_memo_entry **ret_entry);
sluice_status qy_memo_add_row(qy_run *run, qy_memo *memo, qy_memo_entry *entry);       /* the outputs in the frame */
sluice_status qy_memo_copy(qy_run *run, qy_memo *memo, qy_value value, qy_value *ret); /* a step, for the next one */
/* For a step that has allocated about `bytes` in memo->arena. Returns its status, unless it only lacked memory. */
sluice_status qy_memo_account(qy_run *run, qy_memo *memo, sluice_status status, uint64_t bytes);

static inline bool qy_memo_can_keep(const qy_memo *memo)
{
    return !memo->must_empty && !memo->has_failed;
}

/* Evaluates what the statement might not have evaluated for this row. So an error only sets *failed. */
sluice_status qy_memo_try(qy_run *run, qy_memo *memo, qy_expr *e, qy_value *ret, bool *failed);
/* Likewise for the status of such work, which may have used memo->scratch. */
sluice_status qy_memo_forgive(qy_run *run, const qy_memo *memo, sluice_status status, bool *failed);
/* For the rows of a complete entry that can equal the probes. It changes the outputs in the frame. */
sluice_status qy_memo_start(qy_run *run, qy_memo *memo, qy_memo_entry *entry, qy_memo_cursor *ret_cursor);
/* The outputs of the next row, or NULL. */
const qy_value *qy_memo_next(const qy_memo *memo, qy_memo_cursor *cursor);
void qy_memo_load(qy_run *run, const qy_memo *memo, const qy_value *row);

/* ---- memo_chain.c ---- */

typedef struct qy_memo_pass { /* over the inner chain of an operator; the state's `own` */
    enum { QY_PASS_PLAIN, QY_PASS_MEASURES, QY_PASS_KEEPS, QY_PASS_REPLAYS } mode;
    uint64_t hash, steps, rows;
    qy_memo_entry *entry;
    qy_memo_cursor cursor;
} qy_memo_pass;

/* As qy_start_inner, and qy_pull on that chain. */
sluice_status qy_memo_start_inner(qy_run *run, qy_op *op, qy_state *s, bool *keep);
sluice_status qy_memo_pull_inner(qy_run *run, qy_op *op, qy_state *s, bool *found);
/* As qy_run_subquery. */
sluice_status qy_memo_subquery(qy_run *run, const qy_expr *e, qy_value *ret);

/* ---- memo_starts.c ---- */

/* False unless this Prefilter knows the number of matches at the node in the frame. For an EXISTS it may count too few. */
bool qy_memo_recall_count(qy_run *run, const qy_op *op, uint64_t *ret_count);

/* ---- memo_hops.c ---- */

#define QY_FIRST_HOPS    64 /* the limit of the first part of a listing that may be remembered */
#define QY_FOLLOWED_HOPS 24 /* so many are costly too, if each has followers */

/* The hops from which a node is worth a lookup. */
static inline size_t qy_memo_least_hub(const qy_memo_plan *plan)
{
    if (plan->is_eager)
        return 0;
    return plan->hops->followers.count ? QY_FOLLOWED_HOPS : QY_FIRST_HOPS;
}

/* After that first part: is the node a hub, and may it be looked up now? */
static inline bool qy_memo_is_hub(const qy_run *run, const qy_op *op, const qy_expansion *cursor, size_t listed)
{
    return op->memo && (!cursor->done || listed >= qy_memo_least_hub(op->memo)) && qy_may_remember(run, op->memo);
}

/* Takes over such a listing, and may replace its first part. The frame must hold op->from and the keys; the slots that the
 * expansion and its followers bind may change. The caller still tests each hop. */
sluice_status qy_memo_first_hops(qy_run *run, qy_op *op, qy_expansion *cursor, size_t limit, qy_hops *hops);
/* Replaces the hops by the next part, until cursor->done. */
sluice_status qy_memo_next_hops(qy_run *run, qy_op *op, qy_expansion *cursor, size_t limit, qy_hops *hops);

/* ---- memo_reach.c; the two ends are different nodes, and pass op->each_node ---- */

typedef enum qy_reach { QY_REACH_UNKNOWN, QY_HAS_PATH, QY_HAS_NO_PATH } qy_reach;

qy_reach qy_memo_recall_path(qy_run *run, const qy_op *op);
/* After a search of so many steps, which the memo could have spared. */
sluice_status qy_memo_note_search(qy_run *run, const qy_op *op, qy_state *s, uint64_t steps);

#endif
