/*
 * The requests that an origin answers, and the transport that makes them (adapters/receive/receive.h).
 *
 * They are operations, so a directory, an object store and a host run the same code. They are binary and only a clone makes
 * them, so they are not in ops/table.h. "files" names no branch, so a host allows it to the same tokens as a backup.
 * "accept" takes the rows of a push (adapters/push/push.h).
 */
#ifndef OPS_REMOTE_ORIGIN_H
#define OPS_REMOTE_ORIGIN_H

#include "adapters/receive/receive.h"
#include "ops/output/outlet.h"

extern const op_def op_send_commits_def, op_send_files_def, op_accept_push_def;

typedef struct op_origin { /* zeroed, except for `call` */
    op_call *call;         /* receives the progress, and may cancel */
    op_outlet *outlet;     /* of a call that takes interrupts as events; or NULL */
    st_remote remote;
    st_graph *bucket; /* stays open, so that a later request reads only what has changed */
} op_origin;

co_origin op_origin_transport(op_origin *origin);
/* Runs a request at the origin. The caller has set its operation, fields and receivers. */
sluice_status op_origin_ask(op_origin *origin, op_call *request, sluice_error *err);
/* Takes the link's lock, and then reads the link. The caller closes *ret_lock, also on failure. */
sluice_status op_origin_lock(op_origin *origin, pf_file **ret_lock, sluice_error *err);
/* Under that lock: receives the origin's commits. The report is also filled on failure. */
sluice_status op_origin_fetch(op_origin *origin, co_pull_report *ret_report, sluice_error *err);
typedef struct op_pull_merge { /* as in co_merge_options */
    const char *message;
    pf_id equal_heads[2];
} op_pull_merge;
/* op_run_merge of the tracking branch into the call's branch. */
struct co_merge_result;
sluice_status op_origin_merge(op_call *call, op_pull_merge merge, struct co_merge_result *result, sluice_error *err);
/* Counts the commits with changes that only this branch of a writable clone has, and those that only the tracking branch has. */
sluice_status op_origin_compare(st_graph *graph, const char *branch, uint64_t *ret_ahead, uint64_t *ret_behind,
                                sluice_error *err);
/* Closes what it has open. It may be used again afterwards. */
void op_origin_close(op_origin *origin);
/* Sets remote->source to the user's text, or to the absolute form of a path. USAGE if it may hold a secret. */
sluice_status op_origin_set_source(st_remote *remote, const char *source, sluice_error *err);

#endif
