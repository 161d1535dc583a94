/*
 * Under "fit_quota", history expires after the commit that needs its room, and never before. Until then a write may pass the
 * quota by its *overdraft*: the size of the history that could expire on the branches that its token may write.
 *
 * The host's gc measures the overdrafts (coord/gc/gc_fit.h), and leaves them in the graph's account. A write gets its overdraft
 * once it has waited for such a gc. If the last one has made no room, every write gets it at once, since waiting would not help.
 *
 * A write that commits near the quota notes its token in the account. The next such gc takes the notes, and expires history
 * on the branches of those tokens alone. A note that is lost costs no write, since the next one has the same overdraft.
 * The account counts the bytes that writes add, and a note has that count, so that it never pays for later growth.
 */
#ifndef HOST_RUNNER_OVERDRAFT_H
#define HOST_RUNNER_OVERDRAFT_H

#include "host/runner/task.h"

/* Identifies a limited token's overdraft. It is 0 for NULL, which stands for any writer without limits. */
uint64_t host_overdraft_key(const host_token *token);
uint64_t host_overdraft_find(const co_host_task *task); /* in bytes */
void host_overdraft_note_commit(const co_host_task *task, const op_call *call);
/* Runs any gc. That withdraws the overdrafts, and the host's own then sets new ones. */
sluice_status host_overdraft_run_gc(co_host_task *task, op_call *call, sluice_error *err);

#endif
