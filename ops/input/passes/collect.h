/*
 * Adds the keys that tasks (tasks.h) find to the job's sets (formats/keys.c).
 *
 * A *mention* is one occurrence of a key. A combine function gets the mentions of each key in the order of the rows. In one
 * process it gets them at once. With workers it gets them after the last task, and different keys in any order. So:
 *
 *   - A task must not look up a set to which it adds.
 *   - Unless it `counts`, a combine function may get only the first two mentions that have the same key, tag and row_hash.
 *   - The tallies of a combine function must not depend on the order of different keys. Examples are compared by their rows.
 */
#ifndef OPS_INPUT_PASSES_COLLECT_H
#define OPS_INPUT_PASSES_COLLECT_H

#include "ops/input/passes/tasks.h"

typedef struct imp_mention {
    imp_key key;  /* becomes the entry, if it is the first */
    uint64_t row; /* this and the rest are only for the combine function */
    uint32_t tag;
    wk_name text;
} imp_mention;

typedef struct imp_combiner {
    void *context;
    /* NULL: the first mention is the entry. */
    sluice_status (*combine)(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                             sluice_error *err);
    imp_tallies tallies; /* of that function */
    bool counts;         /* every repeated mention matters */
    bool ranks;          /* the tasks call imp_rank_mention */
    uint64_t expected;   /* distinct keys, if that is known; else 0 */
} imp_combiner;

/* imp_tasks_run, for tasks that read so many bytes and may call the functions below. */
sluice_status imp_collect_run(imp_job *job, const imp_tasks *tasks, const imp_combiner *combiner, uint64_t bytes,
                              sluice_error *err);

/* A mention of job->key in the table's current row. */
imp_mention imp_mention_of(const imp_job *job, const imp_table *table, uint32_t set);
sluice_status imp_collect(imp_job *job, const imp_mention *mention, sluice_error *err);
/* Has each imp_collect within `run` combine at once, under another combiner. A worker keeps those entries to itself. */
sluice_status imp_collect_at_once(imp_job *job, const imp_combiner *combiner,
                                  sluice_status (*run)(void *context, sluice_error *err), void *context,
                                  sluice_error *err);

/* Is this one of the first `quota` mentions of a key? Only this function and only this run may add to the set.
 *
 * With workers, the tasks run twice for that. In the first run, the *rehearsal*, the answer is no, and a task must have no effect
 * but its mentions. In the second, imp_collect does nothing. Both must call this function for the same mentions. */
sluice_status imp_rank_mention(imp_job *job, const imp_table *table, imp_key key, uint32_t quota, bool *ret_is_early,
                               sluice_error *err);
/* False if the answer will be no for every mention in the current row, so that a task need not ask. */
bool imp_may_rank_early(const imp_job *job, const imp_table *table);
bool imp_is_rehearsal(const imp_job *job);

#endif
