/*
 * Running statements on a graph: reads, writes that commit by themselves, and transactions.
 *
 * The graph's handle keeps compiled statements, and what the last read has opened for as long as the head is the same.
 * It pins nothing between statements. One thread uses a handle, its results and its transactions at a time; they must be
 * closed before it is.
 */
#ifndef ADAPTERS_QUERY_QUERY_H
#define ADAPTERS_QUERY_QUERY_H

#include "coord/pool/fork.h"
#include "coord/queue/companion.h"
#include "platform/clock.h"
#include "query/graph/graph_rules.h"
#include "query/query.h"

typedef struct co_query_result co_query_result;
typedef struct co_transaction co_transaction;

/* Appends one row in the front end's format. It depends on nothing but its arguments, since it may run again. */
typedef sluice_status co_row_fn(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer);

typedef struct co_commit_options {
    const char *branch; /* NULL: main */
    pf_id operation;    /* nil: none given */
    pf_id if_head;
    bool dry_run;
    bool rerun; /* an earlier attempt at the same call was lost, so a commit of the operation is this call's own */
    const char *message;
    const char *actor;     /* NULL: the default */
    wk_executor *executor; /* NULL: this process, which cannot be cancelled */
    co_caller pool;
    bool spills_heap;    /* the process has one thread, so its heap may spill while a large effect is planned */
    co_carrier *carrier; /* NULL: it commits by itself */
    bool unqueued;       /* it may be long, so it must not lead the commit queue */
} co_commit_options;

typedef struct co_query_options {
    const char *parameters; /* a tagged JSON object (query/value/convert.h); NULL: none */
    size_t parameters_length;
    co_row_fn *encode;            /* NULL: a tagged JSON array and a newline */
    uint64_t memory;              /* bytes; 0: no limit */
    int64_t timeout_ms;           /* from the start, for all attempts; 0: none */
    st_watch watch;               /* may cancel; must outlive the result */
    bool unstreamed;              /* the first fetch of a read returns all its rows */
    bool read_only;               /* a statement that writes is refused with PERMISSION */
    bool no_constraints;          /* and likewise one that adds or drops a constraint */
    const char *import_directory; /* LOAD CSV reads below it; NULL: it is refused */
    /* At most one of these; without any, the head of commit.branch. The first two cannot be written to. */
    const char *at;
    st_snapshot *snapshot; /* must outlive the result */
    co_transaction *transaction;
    co_commit_options commit;
} co_query_options;

typedef struct co_query_summary {
    const char *const *columns;
    size_t column_count;
    const qy_warning *warnings; /* complete after the last row */
    size_t warning_count;
    qy_value analysis;            /* likewise: qy_analysis */
    const struct pf_peaks *peaks; /* likewise: of its memory, if it is profiled; else NULL */
    bool writes;
    pf_id head; /* the commit that it has read; nil if another process ran it */
    qy_changes changes;
    qy_index_changes indexes;
    /* Of a write outside a transaction; for a dry run, with the counts that it would have. A repeated operation has the
     * rows of its commit, and no `changes`. */
    co_receipt receipt;
} co_query_summary;

/* Starts one statement; the text and options are not needed afterwards. A read streams its rows. A write, which needs a
 * handle that is open for writing, is committed and acknowledged when this returns. */
sluice_status co_query_start(st_graph *graph, const char *text, size_t length, const co_query_options *options,
                             co_query_result **ret_result, sluice_error *err);
/* Appends whole rows until `buffer` has at least `bytes`, or there are no more: then *ret_done is true. After an error
 * only co_query_close may follow. */
sluice_status co_query_fetch(co_query_result *result, size_t bytes, pf_buffer *buffer, bool *ret_done,
                             sluice_error *err);
/* Replaces `encode` for the remaining rows of a read that streams. False, without effect, if they are already encoded. */
bool co_query_set_encoder(co_query_result *result, co_row_fn *encode);
const co_query_summary *co_query_summary_of(const co_query_result *result); /* lives as long as the result */
void co_query_close(co_query_result *result);                               /* at any time; NULL allowed */

/* A transaction reads the head as it is now, overlaid with its own writes. It holds no gate, but in the single and queued
 * modes it holds admission from its first write on. After a statement has failed, it can only be closed. `operation`: nil,
 * or the id to commit under. If that has a commit, the transaction reads the state before it. */
sluice_status co_transaction_begin(st_graph *graph, const char *branch, const pf_id *operation,
                                   co_transaction **ret_transaction, sluice_error *err);
/* A client without a handle rebuilds its transaction for each request, from the commit at which it began and its
 * statements. A mark is what repeats a statement beside its text and parameters, and what shows that it was repeated. */
#define CO_MARK_BYTES 50
void co_query_mark(const co_transaction *transaction, const co_query_result *result, char ret_mark[CO_MARK_BYTES]);
/* After co_transaction_begin_at failed with NOT_FOUND in `err` for a transaction whose first statement has this mark, or NULL:
 * WRITE_CONFLICT if its branch was created again or its state was collected. Otherwise the error stays. */
sluice_status co_transaction_explain_loss(st_graph *graph, const char *branch, const char *mark, sluice_error *err);
/* As co_transaction_begin, at a commit of the branch; NULL: at its head. Its replays and its commit end at `deadline`. */
sluice_status co_transaction_begin_at(st_graph *graph, const char *branch, const char *at, const pf_id *operation,
                                      pf_deadline deadline, co_transaction **ret_transaction, sluice_error *err);
void co_transaction_set_deadline(co_transaction *transaction, pf_deadline deadline);
/* Its further statements, replayed ones too, leave the check for duplicates to the commit. USAGE if it has ended. */
sluice_status co_transaction_defer_unique(co_transaction *transaction, sluice_error *err);
qy_access co_transaction_access(const co_transaction *transaction); /* the highest of its statements */
size_t co_transaction_bytes(const co_transaction *transaction);     /* an estimate of its memory; 0 once it has ended */
pf_id co_transaction_base(const co_transaction *transaction); /* the commit that it reads; it must not have ended */
/* Runs an earlier statement again. WRITE_CONFLICT unless its outcome is the marked one. Its writes stay in memory, so
 * the handle may be read-only. `commits`: only further replays and the commit follow. */
sluice_status co_transaction_replay(co_transaction *transaction, const char *text, const char *mark, bool commits,
                                    const co_query_options *options, sluice_error *err);
/* Commits all its writes as one commit; `branch` and `operation` of the options are ignored. If the head has moved, the
 * statements run again there: WRITE_CONFLICT if one of them fails or gives another result. Afterwards it can only be
 * closed, unless its carrier has failed. */
sluice_status co_transaction_commit(co_transaction *transaction, const co_commit_options *options,
                                    co_receipt *ret_receipt, sluice_error *err);
/* Ends it as a failed statement does. */
void co_transaction_abort(co_transaction *transaction);
/* Discards what is not committed. Its results stay valid. NULL allowed. */
void co_transaction_close(co_transaction *transaction);

#endif
