/*
 * Transactions (adapters/query/query.h): statements on one snapshot with one overlay, committed as one write.
 *
 * Nothing is written before the commit. If the head has moved by then, the plan runs all statements again, the
 * reading ones too, and requires the outcomes that the client has seen. So the commit is what the same client would have
 * made on the new base, and its read set is that of all its statements there. Sorts keep the order of their ties
 * (query/run/ties.h). After an algorithm with the option `snapshot`, they run again only if their usage has changed (redo.h).
 *
 * In the single and queued modes the first write takes admission, and moves the transaction to the head in the same way.
 * The head then stays until the commit, unless the transaction's own thread writes beside it. A host's transaction, which
 * may be rebuilt at any request, holds no lock.
 *
 * A retry, whose operation has a commit, reads the state before that commit (repeat.c), or the head if gc has expired it.
 * Its own commit writes nothing, and fails if the client has seen other rows than those that were committed. A
 * transaction whose first statement shows that it is no retry reads the head, and may only read.
 */
#include "adapters/query/statement.h"
#include "coord/branch/branch_impl.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "query/graph/usage.h"
#include <inttypes.h>
#include <stdio.h>

#define OFFER_BYTES     8192u /* of a transaction that may go through the commit queue */
#define COMPILED_FACTOR 16u   /* memory for a byte of text, roughly: equal texts share theirs */

typedef struct ad_base { /* transactions that read one state share its snapshot, and so its table readers */
    st_snapshot *snapshot;
    unsigned users;
} ad_base;

struct co_transaction {
    st_graph *handle;
    char *branch;
    uint64_t incarnation; /* of the branch; another one of its name is not the transaction's */
    pf_id operation;
    pf_id seed;
    bool operation_given, returns_rows, loads;
    bool defers_unique;
    qy_access access;
    size_t bytes;           /* of its results */
    co_receipt earlier;     /* the commit that a retry found when it began */
    ad_replay kept;         /* with that commit */
    bool expired;           /* the state before that commit */
    bool reads_past;        /* its snapshot is that state */
    char *start;            /* the place that it would read if its operation had no commit; NULL until it has one */
    uint64_t first;         /* ad_hash_first; 0 before the first statement, or without a caller's operation id */
    uint64_t digest;        /* of all outcomes */
    lk_lockfile *admission; /* NULL: not held */
    uint64_t plan_epoch;    /* of one that is rebuilt for each request; else 0 */
    st_snapshot *snapshot;
    ad_base *shared; /* owns that snapshot; NULL: the transaction does */
    qy_graph *graph; /* NULL after a failure or the commit */
    PF_ARRAY(co_query_result *) results;
    pf_buffer request, offer;
    ad_limits limits; /* of the commit */
};

static void close_base(co_transaction *transaction)
{
    ad_session *session = st_graph_kept(transaction->handle, ST_KEPT_QUERIES)->data;
    ad_base *shared = transaction->shared;
    qy_graph_close(transaction->graph);
    if (!shared || --shared->users == 0) {
        if (shared && session->base == shared)
            session->base = NULL;
        st_snapshot_close(transaction->snapshot);
        free(shared);
    }
    transaction->shared = NULL;
    transaction->graph = NULL;
    transaction->snapshot = NULL;
}

void co_transaction_abort(co_transaction *transaction)
{
    close_base(transaction);
    lk_lockfile_close(transaction->admission);
    transaction->admission = NULL;
}

void co_transaction_close(co_transaction *transaction)
{
    if (!transaction)
        return;
    co_transaction_abort(transaction);
    for (size_t i = 0; i < transaction->results.count; i++)
        co_query_close(transaction->results.items[i]);
    PF_ARRAY_FREE(&transaction->results);
    pf_buffer_free(&transaction->request);
    pf_buffer_free(&transaction->offer);
    ad_replay_free(&transaction->kept);
    free(transaction->start);
    free(transaction->branch);
    free(transaction);
}

/* The state that the first attempt has read, or else the one before its commit. NULL if gc has expired both. */
static sluice_status open_past(co_transaction *transaction, st_snapshot **ret_past, sluice_error *err)
{
    const st_reach before = ad_place_before(&transaction->earlier);
    sluice_status status = SLUICE_NOT_FOUND;
    char base[PF_ID_TEXT];
    if (!pf_id_is_nil(&transaction->kept.base)) {
        pf_id_text(&transaction->kept.base, base);
        status = st_snapshot_open(transaction->handle, transaction->branch, base, ret_past, err);
    }
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = st_snapshot_open_commit(transaction->handle, &before, ret_past, err);
    }
    transaction->expired = status == SLUICE_NOT_FOUND;
    if (transaction->expired)
        pf_error_clear(err);
    return transaction->expired ? SLUICE_OK : status;
}

static sluice_status note_start(co_transaction *transaction, const char *at, sluice_error *err)
{
    char head[PF_ID_TEXT];
    PF_ASSERT(!transaction->start);
    pf_id_text(&st_snapshot_view(transaction->snapshot)->head, head);
    transaction->start = strdup(at && strcmp(at, "head") != 0 ? at : head);
    return transaction->start ? SLUICE_OK : pf_fail_memory(err);
}

/* Replaces the snapshot of the head if the transaction is a retry, or began at `at`. */
static sluice_status choose_base(co_transaction *transaction, const char *at, sluice_error *err)
{
    st_graph *handle = transaction->handle;
    st_snapshot *base = NULL;
    if (transaction->operation_given)
        PF_TRY(ad_find_commit(handle, transaction->incarnation, &transaction->operation, &transaction->earlier, err));
    if (transaction->earlier.committed) {
        PF_TRY(note_start(transaction, at, err));
        PF_TRY(ad_replay_read(handle, &transaction->earlier, &transaction->kept, err));
        if (!transaction->first || !ad_replay_is_of_another(&transaction->kept, transaction->first))
            PF_TRY(open_past(transaction, &base, err));
        transaction->reads_past = base != NULL;
    } else if (transaction->earlier.generation != 0) { /* gc has dropped the commit's metadata */
        transaction->expired = true;
    } else if (at && strcmp(at, "head") != 0) {
        PF_TRY(st_snapshot_open(handle, transaction->branch, at, &base, err));
    }
    if (base) {
        st_snapshot_close(transaction->snapshot);
        transaction->snapshot = base;
    }
    return SLUICE_OK;
}

static sluice_status share_base(co_transaction *transaction, sluice_error *err)
{
    ad_session *session = NULL;
    PF_TRY(ad_session_of(transaction->handle, &session, err));
    const st_view *own = st_snapshot_view(transaction->snapshot);
    const st_view *other = session->base ? st_snapshot_view(session->base->snapshot) : NULL;
    if (other && other->incarnation == own->incarnation && pf_id_equal(&other->head, &own->head) &&
        pf_sha256_equal(&other->digest, &own->digest)) {
        st_snapshot_close(transaction->snapshot);
        transaction->snapshot = session->base->snapshot;
    } else {
        PF_TRY(PF_NEW(session->base, 1, err));
        session->base->snapshot = transaction->snapshot;
    }
    transaction->shared = session->base;
    transaction->shared->users++;
    return SLUICE_OK;
}

static sluice_status open_graph(co_transaction *transaction, sluice_error *err)
{
    PF_TRY(qy_graph_open(transaction->snapshot, &transaction->seed, &transaction->graph, err));
    return qy_usage_begin(transaction->graph, err);
}

static sluice_status begin(co_transaction *transaction, const char *branch, const char *at, sluice_error *err)
{
    if (branch && !(transaction->branch = strdup(branch)))
        return pf_fail_memory(err);
    ad_session_release(transaction->handle);
    PF_TRY(st_snapshot_open(transaction->handle, branch, NULL, &transaction->snapshot, err));
    transaction->incarnation = st_snapshot_view(transaction->snapshot)->incarnation;
    transaction->seed = ad_seed_of(transaction->handle, transaction->incarnation, &transaction->operation, 0);
    PF_TRY(choose_base(transaction, at, err));
    PF_TRY(share_base(transaction, err));
    return open_graph(transaction, err);
}

sluice_status co_transaction_begin(st_graph *graph, const char *branch, const pf_id *operation,
                                   co_transaction **ret_transaction, sluice_error *err)
{
    return co_transaction_begin_at(graph, branch, NULL, operation, PF_FOREVER, ret_transaction, err);
}

sluice_status co_transaction_begin_at(st_graph *graph, const char *branch, const char *at, const pf_id *operation,
                                      pf_deadline deadline, co_transaction **ret_transaction, sluice_error *err)
{
    co_transaction *transaction;
    PF_TRY(PF_NEW(transaction, 1, err));
    transaction->handle = graph;
    transaction->operation_given = operation && !pf_id_is_nil(operation);
    transaction->operation = transaction->operation_given ? *operation : st_graph_new_operation(graph);
    transaction->limits.deadline = deadline;
    transaction->plan_epoch = at ? (uint64_t)pf_monotonic_ns() | 1 : 0;
    sluice_status status = begin(transaction, branch, at, err);
    if (status == SLUICE_OK)
        *ret_transaction = transaction;
    else
        co_transaction_close(transaction);
    return status;
}

void co_transaction_set_deadline(co_transaction *transaction, pf_deadline deadline)
{
    transaction->limits.deadline = deadline;
}

qy_access co_transaction_access(const co_transaction *transaction)
{
    return transaction->access;
}

size_t co_transaction_bytes(const co_transaction *transaction)
{
    if (!transaction->graph)
        return 0;
    return sizeof *transaction + transaction->bytes + transaction->request.capacity +
           qy_graph_footprint(transaction->graph) + qy_usage_footprint(transaction->graph);
}

pf_id co_transaction_base(const co_transaction *transaction)
{
    return st_snapshot_view(transaction->snapshot)->head;
}

static sluice_status check_active(const co_transaction *transaction, sluice_error *err)
{
    if (transaction->graph)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the transaction has ended: it was committed, or a statement in it failed");
    pf_hint(err, "begin a new one");
    return SLUICE_USAGE;
}

sluice_status co_transaction_defer_unique(co_transaction *transaction, sluice_error *err)
{
    PF_TRY(check_active(transaction, err));
    transaction->defers_unique = true;
    return SLUICE_OK;
}

static sluice_status fail_changed(const char *cause, size_t statement, sluice_error *err)
{
    pf_fail(err, SLUICE_WRITE_CONFLICT, "%s changed the result of statement %zu of the transaction", cause, statement);
    pf_details(err, "{\"statement\":%zu}", statement);
    pf_hint(err, "nothing was written; run the transaction again");
    return SLUICE_WRITE_CONFLICT;
}

static sluice_status fail_lost(const char *message, sluice_error *err)
{
    pf_error_clear(err);
    pf_fail(err, SLUICE_WRITE_CONFLICT, "%s", message);
    pf_hint(err, "nothing was written; run the transaction again");
    return SLUICE_WRITE_CONFLICT;
}

static sluice_status check_branch(uint64_t then, uint64_t now, sluice_error *err)
{
    return then == now ? SLUICE_OK : fail_lost("the branch was deleted and created again during the transaction", err);
}

#define MARK_DIGITS    48
#define MARK_REPLANNED "r"

static sluice_status check_mark(const char *mark, uint64_t incarnation, sluice_error *err)
{
    if (strspn(mark, "0123456789abcdef") != MARK_DIGITS ||
        (mark[MARK_DIGITS] && strcmp(mark + MARK_DIGITS, MARK_REPLANNED) != 0))
        return pf_fail(err, SLUICE_USAGE, "a statement of the transaction has an invalid mark");
    return check_branch(strtoull(mark + 32, NULL, 16), incarnation, err);
}

sluice_status co_transaction_explain_loss(st_graph *graph, const char *branch, const char *mark, sluice_error *err)
{
    uint64_t incarnation = 0;
    if (st_ref_read(graph, branch ? branch : ST_MAIN_BRANCH, &incarnation, NULL) != SLUICE_OK)
        return SLUICE_NOT_FOUND;
    if (mark)
        PF_TRY(check_mark(mark, incarnation, err));
    return pf_has_detail(err, "collected", "true") ? fail_lost("gc expired the state that the transaction reads", err)
                                                   : SLUICE_NOT_FOUND;
}

/* Did the statement fail because of the rows that it met? */
static bool depends_on_rows(sluice_status status)
{
    return status == SLUICE_INPUT_SYNTAX || status == SLUICE_NOT_FOUND || status == SLUICE_ALREADY_EXISTS ||
           status == SLUICE_CONSTRAINT_TYPE || status == SLUICE_CONSTRAINT_NULL || status == SLUICE_CONSTRAINT_CHECK ||
           status == SLUICE_CONSTRAINT_ENDPOINT || status == SLUICE_CONSTRAINT_UNIQUE || status == SLUICE_KEY_CONFLICT;
}

static bool is_same_outcome(const co_query_result *first, const ad_outcome *again)
{
    return again->digest == first->outcome.digest ||
           (first->statement.ties && again->grouped == first->outcome.grouped);
}

static sluice_status run_again(const co_transaction *transaction, qy_graph *graph, ad_limits *limits, sluice_error *err)
{
    for (size_t i = 0; i < transaction->results.count; i++) {
        const co_query_result *first = transaction->results.items[i];
        ad_outcome again = {0};
        sluice_status status = ad_execute(&first->statement, graph, limits, &again, err);
        const bool same = is_same_outcome(first, &again);
        ad_outcome_free(&again);
        if (status == SLUICE_OK && same)
            continue;
        if (status != SLUICE_OK && !depends_on_rows(status))
            return status;
        pf_error_clear(err);
        return fail_changed(
            first->statement.import_directory ? "another commit or a write to its file" : "another commit", i + 1, err);
    }
    return SLUICE_OK;
}

/* ---- statements ---- */

/* Before the first write. The wait may have been for a concurrent attempt at the same operation. */
static sluice_status admit(co_transaction *transaction, ad_limits *limits, wk_executor *executor, sluice_error *err)
{
    st_graph *handle = transaction->handle;
    if (st_graph_mode(handle) == ST_MODE_OPTIMISTIC || transaction->plan_epoch || transaction->earlier.committed)
        return SLUICE_OK;
    const co_request request = {
        .branch = transaction->branch, .operation = transaction->operation, .admit_by = limits->deadline};
    const pf_sha256 before = qy_graph_view(transaction->graph)->digest;
    st_snapshot *head = NULL;
    PF_TRY(co_admission_take(handle, &request, executor ? executor : &(wk_executor){0}, &transaction->admission, err));
    PF_TRY(st_snapshot_open(handle, transaction->branch, NULL, &head, err));
    if (pf_sha256_equal(&st_snapshot_view(head)->digest, &before)) {
        st_snapshot_close(head);
        return SLUICE_OK;
    }
    close_base(transaction);
    transaction->snapshot = head;
    PF_TRY(check_branch(transaction->incarnation, st_snapshot_view(head)->incarnation, err));
    PF_TRY(choose_base(transaction, NULL, err));
    PF_TRY(open_graph(transaction, err));
    return run_again(transaction, transaction->graph, limits, err);
}

static sluice_status leave_past(co_transaction *transaction, sluice_error *err)
{
    close_base(transaction);
    transaction->reads_past = false;
    const sluice_status status =
        st_snapshot_open(transaction->handle, transaction->branch, transaction->start, &transaction->snapshot, err);
    if (status == SLUICE_NOT_FOUND && pf_has_detail(err, "collected", "true"))
        return fail_lost("gc expired the state that the transaction reads", err);
    PF_TRY(status);
    return open_graph(transaction, err);
}

/* Before a statement runs. The first one may show that the transaction is no retry. */
static sluice_status add_request(co_transaction *transaction, const char *text, size_t length,
                                 const co_query_options *options, sluice_error *err)
{
    PF_TRY(check_active(transaction, err));
    PF_TRY(ad_request_add(&transaction->request, text, length, options, err));
    transaction->bytes += COMPILED_FACTOR * length;
    if (transaction->first || !transaction->operation_given)
        return SLUICE_OK;
    transaction->first = ad_hash_first((st_datum){transaction->request.data, transaction->request.length});
    return transaction->reads_past && ad_replay_is_of_another(&transaction->kept, transaction->first)
               ? leave_past(transaction, err)
               : SLUICE_OK;
}

static sluice_status record(co_transaction *transaction, co_query_result *result, sluice_error *err)
{
    const qy_description *description = qy_describe(result->statement.compiled);
    PF_TRY(PF_ARRAY_PUSH(&transaction->results, err, result));
    result->shares++;
    transaction->access = description->access > transaction->access ? description->access : transaction->access;
    transaction->bytes += sizeof *result + result->statement.arena.bytes + result->outcome.arena.bytes +
                          qy_ties_bytes(result->statement.ties);
    transaction->loads |= description->loads;
    transaction->returns_rows |= description->column_count > 0 || description->loads;
    transaction->digest = ad_digest_add(transaction->digest, result->outcome.digest);
    return SLUICE_OK;
}

/* A write that is refused because of the graph's content must not rest on a commit whose flush may still fail. */
static sluice_status rely_on_base(const co_transaction *transaction, sluice_error *err)
{
    PF_ERROR(cause);
    const sluice_status status = co_view_acknowledge(transaction->handle, st_snapshot_view(transaction->snapshot),
                                                     pf_deadline_in_ms(CO_WAIT_MS), &cause);
    if (status != SLUICE_OK && err)
        *err = cause;
    return status;
}

/* Sets what the next statement has from its transaction. Each of its runs needs that, also one at the commit. */
static void adopt_statement(const co_transaction *transaction, ad_statement *statement)
{
    statement->options.seed = ad_chain(pf_get_u64(transaction->seed.bytes), transaction->results.count);
    statement->options.plan_epoch = transaction->plan_epoch;
    statement->options.repeats_commit = transaction->earlier.committed;
    statement->defers_unique = transaction->defers_unique;
}

static sluice_status execute(co_transaction *transaction, co_query_result *result, sluice_error *err)
{
    const bool writes = qy_describe(result->statement.compiled)->writes;
    if (qy_describe(result->statement.compiled)->sorts)
        PF_TRY(qy_ties_create(&result->statement.ties, err));
    adopt_statement(transaction, &result->statement);
    qy_usage_set_tentative(transaction->graph, !writes && transaction->access == QY_READS);
    const sluice_status status =
        ad_execute(&result->statement, transaction->graph, &result->limits, &result->outcome, err);
    if (writes && depends_on_rows(status) && st_graph_access(transaction->handle) == PF_WRITE)
        PF_TRY(rely_on_base(transaction, err));
    PF_TRY(status);
    if (transaction->plan_epoch) /* for a run at the commit */
        result->statement.options.replanning = result->outcome.replanning;
    return record(transaction, result, err);
}

sluice_status ad_transaction_run(co_transaction *transaction, co_query_result *result, const char *text, size_t length,
                                 const co_query_options *options, sluice_error *err)
{
    const ad_replay *kept = &transaction->kept;
    const bool writes = qy_describe(result->statement.compiled)->writes;
    PF_TRY(add_request(transaction, text, length, options, err));
    if (writes && transaction->access == QY_READS)
        PF_TRY(admit(transaction, &result->limits, options->commit.executor, err));
    /* One that only reads the head ends without any comparison, so it must have the present time. */
    const bool may_end_unchecked = !writes && transaction->access == QY_READS && !transaction->reads_past;
    if (!may_end_unchecked && kept->first == transaction->first && transaction->results.count < kept->clock_count)
        result->statement.options.now_ns = kept->clocks_ns[transaction->results.count];
    return execute(transaction, result, err);
}

/* The operation has a commit, by this request or another. Only equal statements would show that it is this one's. */
static void report_unknown_outcome(const co_transaction *transaction, sluice_error *err)
{
    if (!err)
        return;
    err->committed = err->acknowledged = SLUICE_UNKNOWN;
    pf_id_text(&transaction->operation, err->operation_id);
    if (transaction->expired)
        pf_hint(err, "this operation id has a commit, and gc has expired the state before it: if this is a retry, read "
                     "the stored values instead; otherwise use a new id");
}

sluice_status ad_transaction_fail(co_transaction *transaction, sluice_status status, sluice_error *err)
{
    co_transaction_abort(transaction);
    if (transaction->earlier.generation != 0)
        report_unknown_outcome(transaction, err);
    return status;
}

/* The clock, the digest of the outcome and the branch's incarnation, each as 16 hexadecimal digits. A letter follows
 * if the run has started again with another plan. */
void co_query_mark(const co_transaction *transaction, const co_query_result *result, char ret_mark[CO_MARK_BYTES])
{
    (void)snprintf(ret_mark, CO_MARK_BYTES, "%016" PRIx64 "%016" PRIx64 "%016" PRIx64 "%s",
                   (uint64_t)result->statement.options.now_ns, result->outcome.digest, transaction->incarnation,
                   result->outcome.replanning == QY_REPLAN_AT_ONCE ? MARK_REPLANNED : "");
}

static sluice_status replay(co_transaction *transaction, co_query_result *result, const char *text, const char *mark,
                            bool commits, const co_query_options *options, sluice_error *err)
{
    char digits[17] = "";
    PF_TRY(check_mark(mark, transaction->incarnation, err));
    PF_TRY(ad_statement_make(result->handle, text, strlen(text), options, &result->statement, err));
    result->statement.options.now_ns = (int64_t)strtoull(memcpy(digits, mark, 16), NULL, 16);
    const uint64_t digest = strtoull(memcpy(digits, mark + 16, 16), NULL, 16);
    result->statement.options.replanning = mark[MARK_DIGITS] ? QY_REPLAN_AT_ONCE : QY_REPLAN_NEVER;
    result->fetched = true; /* by an earlier request */
    PF_TRY(add_request(transaction, text, strlen(text), options, err));
    if (commits && transaction->earlier.committed) { /* a repeated COMMIT needs no state, which gc may have expired */
        adopt_statement(transaction, &result->statement);
        result->outcome.digest = digest;
        return record(transaction, result, err);
    }
    PF_TRY(execute(transaction, result, err));
    pf_buffer_free(&result->outcome.rows);
    return result->outcome.digest == digest ? SLUICE_OK
                                            : fail_changed("running it again", transaction->results.count, err);
}

sluice_status co_transaction_replay(co_transaction *transaction, const char *text, const char *mark, bool commits,
                                    const co_query_options *options, sluice_error *err)
{
    co_query_result *result;
    PF_TRY(PF_NEW(result, 1, err));
    result->handle = transaction->handle;
    result->limits = (ad_limits){.deadline = transaction->limits.deadline, .watch = options->watch};
    sluice_status status = replay(transaction, result, text, mark, commits, options, err);
    co_query_close(result);
    return status == SLUICE_OK ? SLUICE_OK : ad_transaction_fail(transaction, status, err);
}

/* ---- the commit ---- */

static sluice_status run_on_base(ad_writer *writer, qy_graph *graph, const pf_id *seed, sluice_error *err)
{
    const co_transaction *transaction = writer->context;
    (void)seed; /* the statements have theirs */
    PF_TRY(check_branch(transaction->incarnation, qy_graph_view(graph)->incarnation, err));
    if (transaction->earlier.committed) /* its receipt has expired since the transaction began */
        return pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT, "this operation id has been used");
    const sluice_status status = run_again(transaction, graph, writer->limits, err);
    if (status == SLUICE_WRITE_CONFLICT && transaction->admission) /* a plain retry would meet the same conflict */
        pf_hint(err, "the transaction wrote nothing; its own thread made another write meanwhile, so move that write "
                     "into the transaction or after it");
    return status;
}

/* Gives the present time to the statements that had the clocks of the earlier commit. */
static void reset_clocks(co_transaction *transaction)
{
    const int64_t now_ns = pf_wall_us() * 1000;
    for (size_t i = 0; i < transaction->results.count && i < transaction->kept.clock_count; i++) {
        ad_statement *statement = &transaction->results.items[i]->statement;
        if (statement->options.now_ns == transaction->kept.clocks_ns[i])
            statement->options.now_ns = now_ns;
    }
}

/* Sets *ret_holds unless a statement gives another result on the head, at the present time. */
static sluice_status compare_with_head(co_transaction *transaction, bool *ret_holds, sluice_error *err)
{
    st_snapshot *head = NULL;
    qy_graph *graph = NULL;
    sluice_status status;
    reset_clocks(transaction);
    PF_TRY(st_snapshot_open(transaction->handle, transaction->branch, NULL, &head, err));
    PF_GOTO(status, done, qy_graph_open(head, &transaction->seed, &graph, err));
    status = run_again(transaction, graph, &transaction->limits, err);
    *ret_holds = status == SLUICE_OK;
    if (status == SLUICE_WRITE_CONFLICT) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
done:
    qy_graph_close(graph);
    st_snapshot_close(head);
    return status;
}

static sluice_status describe_replay(const co_transaction *transaction, ad_replay *replay, sluice_error *err)
{
    PF_TRY(PF_NEW(replay->clocks_ns, transaction->results.count, err));
    for (size_t i = 0; i < transaction->results.count; i++) {
        const ad_statement *statement = &transaction->results.items[i]->statement;
        replay->clocks_ns[replay->clock_count++] = statement->options.now_ns;
        if (statement->ties) /* the state before the commit may have them in another order */
            replay->base = co_transaction_base(transaction);
    }
    return SLUICE_OK;
}

static bool has_given_rows(const co_query_result *result)
{
    return result->fetched && qy_describe(result->statement.compiled)->column_count > 0;
}

/* The rows of this attempt are not those of the commit. That is an error only for a client that reads them. */
static sluice_status withhold_rows(co_transaction *transaction, const co_receipt *receipt, sluice_error *err)
{
    if (transaction->loads) /* the file may be another */
        return ad_fail_rows_lost(receipt, err);
    bool given = false;
    for (size_t i = 0; i < transaction->results.count; i++) {
        co_query_result *result = transaction->results.items[i];
        given |= has_given_rows(result);
        if (!result->fetched && qy_describe(result->statement.compiled)->column_count > 0)
            ad_withhold_rows(result, receipt);
    }
    return given ? ad_fail_only_rows_lost(receipt, err) : SLUICE_OK;
}

static void close_pending(ad_writer *writer)
{
    close_base(writer->context);
}

/* Spares the plan another run of the statements, if the head has not moved. */
static sluice_status pass_effect(co_transaction *transaction, ad_writer *writer, sluice_error *err)
{
    bool is_large = false;
    writer->effect_base = qy_graph_view(transaction->graph)->digest;
    writer->effect_incarnation = transaction->incarnation;
    qy_graph_begin(transaction->graph, (st_watch){0});
    PF_TRY(ad_effect_is_large(transaction->snapshot, transaction->graph, &is_large, err));
    if (!is_large && !qy_usage_has_snapshot(transaction->graph))
        return qy_graph_effect(transaction->graph, &writer->effect, err);
    writer->pending = transaction->graph;
    writer->close_pending = close_pending;
    return SLUICE_OK;
}

static sluice_status commit(co_transaction *transaction, ad_writer *writer, co_receipt *receipt, sluice_error *err)
{
    co_request request = {.branch = transaction->branch,
                          .operation = transaction->operation,
                          .operation_given = transaction->operation_given,
                          .admitted = transaction->admission != NULL};
    const bool is_retry = transaction->earlier.committed;
    *receipt = (co_receipt){.operation = transaction->operation, .acknowledged = true};
    bool is_done = transaction->access == QY_READS;
    if (is_done && transaction->reads_past) /* it is no retry after all, so its rows must not be stale */
        PF_TRY(compare_with_head(transaction, &is_done, err));
    if (is_done)
        return SLUICE_OK;
    if (transaction->operation_given && !is_retry)
        PF_TRY(describe_replay(transaction, &writer->replay, err));
    const st_datum statements = {transaction->request.data, transaction->request.length};
    if (!is_retry && !writer->options->carrier) {
        PF_TRY(pass_effect(transaction, writer, err));
        request.unqueued = writer->pending || writer->effect.schema || ad_effect_scans(&writer->effect);
    }
    if (!is_retry && !request.admitted && statements.length <= OFFER_BYTES) {
        transaction->offer.length = 0;
        PF_TRY(ad_offer_transaction(transaction->incarnation, transaction->results.items, transaction->results.count,
                                    statements, &transaction->offer, err));
        request.text = (const char *)transaction->offer.data;
        request.text_length = transaction->offer.length;
    }
    if (!writer->options->carrier && !writer->pending)
        close_base(transaction);
    const sluice_status status = ad_commit(transaction->handle, writer, &request, statements, receipt, err);
    /* Other rows may have led the client to other statements. */
    if (status == SLUICE_IDEMPOTENCY_CONFLICT && transaction->expired && transaction->returns_rows && err &&
        err->committed != SLUICE_TRUE)
        report_unknown_outcome(transaction, err);
    PF_TRY(status);
    if (receipt->repeated && transaction->returns_rows && !ad_checksum_matches(&receipt->commit, transaction->digest))
        return withhold_rows(transaction, receipt, err);
    return SLUICE_OK;
}

sluice_status co_transaction_commit(co_transaction *transaction, const co_commit_options *options,
                                    co_receipt *ret_receipt, sluice_error *err)
{
    ad_writer writer = {.run = run_on_base,
                        .context = transaction,
                        .digest = transaction->digest,
                        .limits = &transaction->limits,
                        .options = options};
    PF_TRY(check_active(transaction, err));
    const sluice_status status = commit(transaction, &writer, ret_receipt, err);
    if (status == SLUICE_OK || !options->carrier)
        co_transaction_abort(transaction);
    qy_effect_free(&writer.effect);
    ad_replay_free(&writer.replay);
    return status;
}
