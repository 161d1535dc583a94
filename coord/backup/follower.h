/*
 * A follower keeps a backup of one graph current, in rounds. Either side may be a directory or on an object store.
 *
 * A copy may have an owner's term (store/graph/term.h). Whoever writes it with a lower term gets FENCED, and a higher
 * one raises it. The term belongs to the place: a graph that is copied from there has none.
 */
#ifndef COORD_BACKUP_FOLLOWER_H
#define COORD_BACKUP_FOLLOWER_H

#include "coord/backup/backup.h"
#include "coord/backup/garbage.h"

typedef struct co_follower co_follower;

/* `source` is borrowed until the close, and is open as for co_backup. Between calls a follower holds no lock. */
sluice_status co_follower_open(st_graph *source, const char *source_path, const char *destination,
                               co_backup_hooks hooks, co_follower **ret_follower, sluice_error *err);
/* Copies all that was acknowledged when the call began, or nothing. Errors are those of co_backup, and the next round
 * may follow any of them. If nothing has moved since its last round, it does not touch the copy, and so does not detect
 * a higher term. */
sluice_status co_follower_round(co_follower *follower, co_backup_report *ret_report, sluice_error *err);
int64_t co_tidy_interval_ms(uint64_t keep_seconds); /* a minute, unless earlier states expire sooner */
/* When to tidy: that long after the first change since the last time, or when an earlier state expires; else PF_FOREVER. */
pf_deadline co_follower_tidy_due(const co_follower *follower);
/* Collects the copy's garbage and updates its summaries, due or not. It reads the history only if something may have
 * expired. On an object store it deletes nothing: the caller sweeps and frees *ret_garbage, which is empty after an error.
 * In a directory it deletes one slice (coord/backup/slice.h), and stays due if garbage remains. */
sluice_status co_follower_tidy(co_follower *follower, co_garbage *ret_garbage, sluice_error *err);
/* For a source that was a standby's copy, and may have been promoted before its last tidy: removes its expired files, once. */
sluice_status co_follower_tidy_source(co_follower *follower, sluice_error *err);
void co_follower_close(co_follower *follower); /* NULL allowed */

typedef enum co_copy_state {
    CO_COPY_UNFINISHED, /* its first round has not completed, so it is no graph */
    CO_COPY_DIFFERS,
    CO_COPY_CURRENT /* the last backup into `local` brought exactly this state */
} co_copy_state;
/* Raises the term of a copy, which need not exist; repeatable. FENCED if it is higher already. WRITER_BUSY while a round
 * holds the lock of a copy in a directory. `local`: a directory that follows the copy; it may be missing, or NULL.
 * `min_term`: see st_bucket_require_term. */
sluice_status co_copy_raise_term(const char *copy, uint64_t term, uint64_t min_term, const char *local,
                                 co_copy_state *ret_state, sluice_error *err);
/* Raises the term likewise, unless it is 0. *ret_ahead: the copy has a record that the same graph in the directory `local` lacks.
 * False if `local` is NULL or cannot be read, since then no round succeeds either. */
sluice_status co_copy_claim(const char *copy, uint64_t term, uint64_t min_term, const char *local, bool *ret_ahead,
                            sluice_error *err);

typedef struct co_uncopied {
    const char *branch;
    uint64_t generation;
    pf_id commit;
    int64_t time_us;
    pf_id operation, parent; /* nil: none */
    const char *kind;
    bool is_uncertain; /* the copy may have had it, and has deleted the records that would tell */
} co_uncopied;
typedef sluice_status co_uncopied_fn(void *context, const co_uncopied *commit, sluice_error *err);
/* The commits of the graph's branches that the copy lacks, each branch's newest first. The copy may be missing, or have
 * gone on under another owner. */
sluice_status co_copy_list_uncopied(st_graph *graph, const char *copy, co_uncopied_fn *each, void *context,
                                    sluice_error *err);
/* The same, and also the names of the branches and checkpoints that the copy lacks. */
typedef sluice_status co_uncopied_name_fn(void *context, const char *name, bool is_checkpoint, sluice_error *err);
sluice_status co_copy_compare(st_graph *graph, const char *copy, co_uncopied_fn *each, co_uncopied_name_fn *each_name,
                              void *context, sluice_error *err);

#endif
