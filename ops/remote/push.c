/*
 * push: sends what a branch of a writable clone has changed to its origin, which merges it as one commit
 * (docs/internals/replicas.md "Push").
 *
 * Under the link's lock, it
 *   1. fetches, and repeats a pending push (adapters/receive/receive.h);
 *   2. refuses if the origin has changes that the branch lacks, unless --merge is given, and merges the tracking branch;
 *   3. creates the checkpoint at the branch's head, and sends the difference between that and the origin's commit in its history;
 *   4. fetches the origin's merge, which deletes the checkpoint, and merges it.
 *
 * Invariant: what is sent depends only on the checkpoint's commit, and so does its operation id.
 *
 * Crash rule: the checkpoint is durable before anything is sent. It is deleted only when the push has come back, or when no attempt
 * of it can have committed.
 */
#include "adapters/push/push.h"
#include "adapters/merge/exchange.h"
#include "coord/control/checkpoint.h"
#include "ops/indexes.h"
#include "ops/pool.h"
#include "ops/remote/origin.h"
#include "ops/warning.h"
#include "ops/write/merge.h"
#include "ops/write/merge_run.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include <errno.h>
#include <string.h>

static const op_field fields[] = {
    {"branch", 0, OP_TEXT, "B", "the clone's branch to send (default: main)", OP_BRANCH},
    {"message", 'm', OP_TEXT, "TEXT", "the message of the origin's commit (default: those of the pushed commits)", 0},
    {"merge", 0, OP_FLAG, NULL, "pull first, instead of failing if the origin has changes that the branch lacks", 0},
    {"dry-run", 0, OP_FLAG, NULL, "only fetch, and count the commits that would be sent", 0},
    OP_ON_CONFLICT_FIELD,
    OP_MERGE_RULE_FIELDS,
    OP_STRICT_FIELDS,
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_NO_INDEX_FIELD,
    {0},
};

typedef struct pusher {
    op_origin origin;
    co_pull_report fetched;
    /* Of all that this call has pushed: */
    uint64_t commits, bytes, inserted, updated, deleted;
    pf_id commit; /* the origin's last one */
    /* Of the push at hand: */
    pf_id sent;            /* the clone's commit */
    bool was_fast_forward; /* so the origin's commit has the same rows */
    pf_buffer replaced;    /* the list of its commits */
    pf_scratch *frames;
    sluice_error failure; /* of writing them */
    bool was_sent;
} pusher;

/* ---- the request ---- */

static int put_frames(void *context, const void *bytes, size_t length)
{
    pusher *push = context;
    push->bytes += length;
    if (pf_scratch_append(push->frames, bytes, length, &push->failure) != SLUICE_OK)
        return ECANCELED;
    const op_work work = {"commits", 0, push->commits, push->bytes};
    return op_progress(push->origin.call, &work, &push->failure) == SLUICE_OK ? 0 : ECANCELED;
}

static sluice_status encode(pusher *push, const st_push_request *request, sluice_error *err)
{
    pf_output *out = NULL;
    PF_TRY(pf_output_open_sink(put_frames, push, &out, err));
    sluice_status status = st_send_push(push->origin.call->graph, request, out, err);
    if (status == SLUICE_OK)
        status = pf_output_flush(out, err);
    pf_output_discard(out);
    if (push->failure.code == SLUICE_OK)
        return status;
    *err = push->failure;
    return err->code;
}

static bool ends_with(const char *text, const char *suffix)
{
    return strlen(text) >= strlen(suffix) && strcmp(text + strlen(text) - strlen(suffix), suffix) == 0;
}

/* The origin's merge gets the options that choose no side. */
static sluice_status copy_options(const op_call *call, op_call *request, sluice_error *err)
{
    static const char *const lists[] = {"rule", "pair", "allow"}, *const flags[] = {"keep-apart", "strict",
                                                                                    "no-strict"};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const op_value *list = op_arg(call, lists[i]);
        for (uint64_t k = 0; k < list->number; k++)
            if (!ends_with(list->items[k], "=ours") && !ends_with(list->items[k], "=theirs"))
                PF_TRY(op_append(op_set(request, lists[i]), list->items[k], err));
    }
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        op_set_number(request, flags[i], op_given(call, flags[i]));
    return SLUICE_OK;
}

static sluice_status take_result(void *context, const st_node *document, sluice_error *err)
{
    pusher *push = context;
    const char *commit = op_member_text(op_member(document, "commit"), "id");
    if (!commit) /* it lists conflicts, which a pull shows from the clone's side */
        return SLUICE_OK;
    const char *outcome = op_member_text(document, "outcome");
    push->was_fast_forward = outcome && strcmp(outcome, co_merge_outcome_name(CO_MERGE_FAST_FORWARD)) == 0;
    push->inserted += op_member_number(document, "inserted");
    push->updated += op_member_number(document, "updated");
    push->deleted += op_member_number(document, "deleted");
    return pf_id_parse(commit, &push->commit) ? SLUICE_OK : pf_fail(err, SLUICE_IO, "the origin's response is invalid");
}

static void relay_event(void *origin, const char *json)
{
    op_relay_note(((op_origin *)origin)->call, json);
}

static sluice_status send_frames(pusher *push, const st_push_request *rows, op_call *request, sluice_error *err)
{
    PF_TRY(pf_scratch_open(&push->frames, err));
    const op_input input = {"rows", "push.arrow", push->frames};
    sluice_status status = encode(push, rows, err);
    request->inputs = &input;
    request->input_count = 1;
    if (status == SLUICE_OK) {
        push->was_sent = true;
        status = op_origin_ask(&push->origin, request, err);
    }
    request->inputs = NULL;
    pf_scratch_close(push->frames);
    return status;
}

static sluice_status send_difference(pusher *push, st_snapshot *base, st_snapshot *head, op_call *request,
                                     sluice_error *err)
{
    op_call *call = push->origin.call;
    char mark[CO_MERGE_MARK_BYTES];
    co_lead lead;
    PF_TRY(copy_options(call, request, err));
    const co_merge_options rules = {.property_rules = op_arg(request, "rule")->items,
                                    .property_rule_count = op_number(request, "rule"),
                                    .watch = op_watch_rows(call)};
    PF_TRY(co_measure_lead(head, base, &lead, err));
    PF_TRY(co_find_merge_marks(head, base, &rules, mark, &push->replaced, err));
    push->commits += lead.commits;
    push->sent = st_snapshot_view(head)->head;
    push->was_fast_forward = false;
    op_set_text(request, "branch", push->origin.remote.branch);
    op_set_text(request, "message", op_text(call, "message"));
    if (!op_given(call, "message") && lead.messages[0])
        op_set_text(request, "message", lead.messages);
    op_set(request, "op-id")->id = st_push_operation(st_graph_id(call->graph), &st_snapshot_view(head)->head);
    st_push_request rows = {base, head, mark, &push->replaced, lead.may_restore, lead.may_replace};
    sluice_status status = send_frames(push, &rows, request, err);
    if (status != SLUICE_OK && pf_has_detail(err, CO_PUSH_NEEDS_TABLES, "true") && !rows.may_restore) {
        pf_error_clear(err);
        rows.may_restore = true;
        status = send_frames(push, &rows, request, err);
    }
    if (status != SLUICE_OK && status != SLUICE_CANCELLED && !push->was_sent)
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}

/* Opens the newest commit of the origin that `head` has in its history. NOT_FOUND if it has expired in the clone. */
static sluice_status open_base(st_graph *graph, st_snapshot *head, st_snapshot **ret_base, sluice_error *err)
{
    st_history history = {0};
    st_log *log = NULL;
    uint64_t tracking = 0;
    st_fork fork;
    PF_TRY(st_ref_read(graph, ST_TRACKING_BRANCH, &tracking, err));
    PF_TRY(st_graph_log(graph, tracking, &log, err));
    PF_TRY(st_log_fork(log, &fork, err));
    PF_TRY(st_history_of(graph, st_snapshot_view(head), &history, err));
    st_reach base = {fork.incarnation, fork.generation, fork.index};
    for (uint32_t i = 0; i < history.count; i++)
        if (history.items[i].incarnation == tracking)
            base = history.items[i];
    const bool has_base = st_history_has(&history, &base);
    st_history_free(&history);
    if (!has_base)
        return pf_fail(err, SLUICE_NOT_FOUND, "the checkpoint " CO_PUSH_CHECKPOINT " is older than the clone");
    return st_snapshot_open_commit(graph, &base, ret_base, err);
}

/* Sends the commit of the checkpoint. */
static sluice_status send_pending(pusher *push, sluice_error *err)
{
    op_call *call = push->origin.call;
    op_call request = {.op = &op_accept_push_def,
                       .actor = call->actor,
                       .each = take_result,
                       .each_context = push,
                       .progress = call->progress,
                       .event = relay_event};
    st_snapshot *head = NULL, *base = NULL;
    sluice_status status;
    push->was_sent = false;
    PF_GOTO(status, done, st_snapshot_open(call->graph, NULL, CO_PUSH_CHECKPOINT, &head, err));
    PF_GOTO(status, done, open_base(call->graph, head, &base, err));
    status = send_difference(push, base, head, &request, err);
done:
    pf_buffer_free(&push->replaced);
    op_request_free(&request);
    st_snapshot_close(base);
    st_snapshot_close(head);
    if (status == SLUICE_MERGE_CONFLICT)
        pf_hint(err, "the origin has changed meanwhile; run `sluice pull GRAPH`, and push again");
    return status;
}

/* ---- the steps ---- */

/* Has no attempt of the pending push committed? An earlier one may have, unless the origin has searched for it. */
static bool is_refused(const pusher *push, bool is_first, const sluice_error *error)
{
    if (error->committed != SLUICE_FALSE)
        return false;
    if (is_first || pf_has_detail(error, CO_PUSH_REFUSED, "true") || error->code == SLUICE_QUOTA)
        return true;
    return !push->was_sent &&
           error->code == SLUICE_NOT_FOUND; /* it cannot be repeated, and the fetch has not found it */
}

/* Sends the pending push, and fetches its commit. *ret_refused: it has failed, and is no longer pending. */
static sluice_status complete_push(pusher *push, bool is_first, bool *ret_refused, sluice_error *err)
{
    sluice_error cause = {0};
    sluice_status status = send_pending(push, err);
    *ret_refused = false;
    if (status != SLUICE_OK) {
        *ret_refused = is_refused(push, is_first, err) && co_forget_push(push->origin.call->graph, &cause) == SLUICE_OK;
        if (!*ret_refused && err->committed != SLUICE_FALSE && status != SLUICE_FENCED)
            pf_hint(err, "push again, which completes this push and sends nothing twice");
        if (cause.code != SLUICE_OK)
            op_note(push->origin.call, "the next push repeats this one: %s", cause.text);
        return status;
    }
    status = PF_FAILPOINT(PUSH_AFTER_RESPONSE, err);
    if (status == SLUICE_OK)
        status = op_origin_fetch(&push->origin, &push->fetched, err);
    if (status == SLUICE_OK && !pf_id_is_nil(&push->fetched.pending_push))
        status =
            pf_fail(err, SLUICE_READ_SET_CHANGED, "the origin has accepted the push, but has not sent its commit back");
    if (status != SLUICE_OK) {
        co_write_stands(&(co_receipt){.committed = true, .acknowledged = true, .commit = push->commit}, err);
        pf_hint(err, "the origin has the push; `sluice pull GRAPH` brings the clone up to date");
    }
    return status;
}

/* An earlier push that the origin now refuses is replaced by the new one, which has its commits. */
static sluice_status repeat_pending(pusher *push, sluice_error *err)
{
    bool refused = false;
    const sluice_status status = complete_push(push, false, &refused, err);
    if (!refused)
        return status;
    pf_error_clear(err);
    push->commits = 0;
    return SLUICE_OK;
}

/* *ret_receipt is that of the clone's merge. The call has none, since its errors say whether the origin has committed. */
static sluice_status pull_branch(const pusher *push, co_receipt *ret_receipt, sluice_error *err)
{
    op_call *call = push->origin.call;
    op_pull_merge merge = {0}; /* the message is for the origin's commit */
    co_merge_result result = {0};
    if (push->was_fast_forward)
        merge = (op_pull_merge){.equal_heads = {push->sent, push->commit}};
    const sluice_status status = op_origin_merge(call, merge, &result, err);
    if (call->receipt.committed)
        *ret_receipt = call->receipt;
    call->receipt = (co_receipt){0};
    co_merge_result_free(&result);
    return status;
}

/* The origin has the push whatever becomes of this merge, which can conflict only with a concurrent write to the clone. */
static void catch_up(const pusher *push, co_receipt *ret_receipt)
{
    op_call *call = push->origin.call;
    sluice_error failure = {0};
    call->merge = &(op_merge_sink){0}; /* so that no conflicts are printed */
    if (pull_branch(push, ret_receipt, &failure) != SLUICE_OK)
        op_note(call, "warning: the origin has the push, but the clone's branch needs a pull: %s", failure.text);
    call->merge = NULL;
}

static sluice_status fail_behind(uint64_t commits, sluice_error *err)
{
    pf_fail(err, SLUICE_READ_SET_CHANGED, "the origin has %llu commit%s that the branch lacks",
            (unsigned long long)commits, commits == 1 ? "" : "s");
    pf_hint(err, "run `sluice pull GRAPH` and push again, or add --merge");
    return SLUICE_READ_SET_CHANGED;
}

static sluice_status push_branch(pusher *push, co_receipt *merged, sluice_error *err)
{
    op_call *call = push->origin.call;
    const co_checkpoint_request checkpoint = {
        .name = CO_PUSH_CHECKPOINT, .branch = op_branch(call), .operation = pf_id_new_operation()};
    const bool is_preview = op_given(call, "dry-run");
    uint64_t ahead = 0, behind = 0;
    PF_TRY(op_origin_fetch(&push->origin, &push->fetched, err));
    const bool resumes = !pf_id_is_nil(&push->fetched.pending_push) && !is_preview;
    if (resumes)
        PF_TRY(repeat_pending(push, err));
    PF_TRY(op_origin_compare(call->graph, op_branch(call), &ahead, &behind, err));
    if (ahead > 0 && behind > 0 && !op_given(call, "merge"))
        return fail_behind(behind, err);
    if (is_preview) {
        push->commits = ahead;
        return SLUICE_OK;
    }
    if (behind == 0 || op_given(call, "merge"))
        PF_TRY(pull_branch(push, merged, err));
    if (ahead == 0)
        return SLUICE_OK;
    PF_TRY(co_checkpoint_create(call->graph, &checkpoint, &(co_checkpoint_receipt){0}, err));
    PF_TRY(PF_FAILPOINT(PUSH_AFTER_CHECKPOINT, err));
    PF_TRY(complete_push(push, true, &(bool){false}, err));
    catch_up(push, merged);
    return SLUICE_OK;
}

static sluice_status report(const pusher *push, sluice_error *err)
{
    op_call *call = push->origin.call;
    st_json *json = op_begin(call);
    op_put_text(json, "origin", push->origin.remote.source);
    op_put_text(json, "branch", push->origin.remote.branch);
    op_put_id(json, "origin_commit", &push->commit);
    op_put_number(json, "commits", push->commits);
    op_put_number(json, "inserted", push->inserted);
    op_put_number(json, "updated", push->updated);
    op_put_number(json, "deleted", push->deleted);
    op_put_number(json, "bytes", push->bytes);
    op_put_bool(json, "dry_run", op_given(call, "dry-run"));
    op_put_double(json, "seconds", (double)(pf_monotonic_ns() - call->began_ns) / 1e9);
    op_put_warnings(call);
    return op_end(call, err);
}

static sluice_status run_push(op_call *call, sluice_error *err)
{
    pusher push = {.origin.call = call};
    co_receipt merged = {0};
    pf_file *lock = NULL;
    sluice_error failure = {0}; /* the steps read it */
    sluice_status status;
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(st_clone_refuse_write(call->graph, op_branch(call), err));
    PF_GOTO(status, done, op_origin_lock(&push.origin, &lock, &failure));
    PF_GOTO(status, done, push_branch(&push, &merged, &failure));
    call->receipt = merged; /* its index files are built next */
    status = report(&push, &failure);
done:
    (void)pf_close(lock, NULL); /* nothing was written through it */
    op_origin_close(&push.origin);
    if (status != SLUICE_OK && err)
        *err = failure;
    return status;
}

const op_def op_push_def = {.name = "push", .traits = OP_WRITES | OP_LOCAL, .fields = fields, .run = run_push};
