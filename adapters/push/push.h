/*
 * Accepting a push, at the origin (docs/internals/replicas.md "Push").
 *
 * The pushed rows become the only commit of a short-lived branch, which starts at the commit that the clone has fetched. That branch
 * is then merged and deleted. So the target gets one commit, its twins keep their ids, and concurrent writers are merged.
 *
 * Invariants:
 *   1. Nothing in a push is trusted. It names no file, and its schema, values, row ids and constraints are checked before the
 *      branch exists.
 *   2. The merge has the push's operation id, so a repeated push commits once.
 *   3. A refused push leaves no branch.
 *   4. Only the checked commit is merged, whoever else has written that branch or taken its name.
 *
 * Crash rule: a death before the merge may leave the branch. The clone's next push deletes it, and starts over.
 */
#ifndef ADAPTERS_PUSH_PUSH_H
#define ADAPTERS_PUSH_PUSH_H

#include "adapters/merge/merge.h"
#include "store/transfer/frames.h"

/* Details of errors (pf_has_detail). The first says that no attempt of the push has committed, or will. The second says that it
 * is only to be sent again, with st_push_request.may_restore. */
#define CO_PUSH_REFUSED      "refused"
#define CO_PUSH_NEEDS_TABLES "needs_tables"

typedef struct co_push {
    st_frames frames;  /* as st_send_push writes them */
    bool keeps_schema; /* the sender may change it only as statements do, and its notes only as loads do */
} co_push;

/* Of the options, `into` is the target and `operation` is required; the source is ignored. The result is that of the merge. */
sluice_status co_accept_push(st_graph *graph, const co_push *push, const co_merge_options *options,
                             wk_executor *executor, co_merge_result *ret_result, sluice_error *err);

#endif
