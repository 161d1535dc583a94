/*
 * Running a call: validation, the graph and snapshot that it opens, and what its errors have in common.
 */
#include "adapters/registry.h"
#include "coord/pool/pool.h"
#include "ops/hosting.h"
#include "ops/indexes.h"
#include "ops/outcome.h"
#include "ops/preview.h"
#include "ops/remote/remote.h"
#include "ops/spell.h"
#include "ops/table.h"
#include "ops/waiting.h"
#include "ops/warning.h"
#include "platform/check.h"
#include "platform/files/decode.h"
#include "platform/files/temporary.h"
#include "platform/process/interruption.h"
#include "platform/process/memory.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "platform/volume/allowance.h"
#include "store/bucket/bucket.h"
#include "store/graph/guard.h"
#include "store/graph/remote.h"
#include "store/schema/nearest.h"
#include <stdio.h>
#include <string.h>

sluice_status op_graph_open(const char *path, pf_access access, st_graph **ret_graph, sluice_error *err)
{
    return co_graph_open(path, access, &ad_registry, ret_graph, err);
}

static bool is_set(const op_call *call, const char *name)
{
    return op_field_index(call->op, name) >= 0 && op_given(call, name);
}

bool op_is_preview(const op_call *call)
{
    return is_set(call, "dry-run") || is_set(call, "plan-out");
}

/* Each commit checks the guard too. But some writes make none, and a retry may answer from its receipt, which the host's
 * copy may lack. A local operation, such as a backup, may only read the graph. */
static sluice_status check_guard(const op_call *call, sluice_error *err)
{
    const bool writes = call->op && call->op->traits & OP_WRITES && !(call->op->traits & OP_LOCAL);
    if (!writes || (call->op->traits & OP_SHORT && call->op->traits & OP_COMMITS)) /* it looks up no receipt itself */
        return SLUICE_OK;
    if (!op_is_preview(call) && (call->op->traits & OP_COMMITS || call->op == &op_parts_begin_def))
        PF_TRY(st_replica_refuse_write(call->graph, err)); /* before any input is read */
    if (op_is_preview(call) || st_guard_check(st_graph_volume(call->graph), err) == SLUICE_OK)
        return SLUICE_OK;
    if (err && is_set(call, "op-id") && !call->has_generated_id) { /* an earlier attempt may have committed */
        pf_id_text(&op_arg(call, "op-id")->id, err->operation_id);
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    }
    return SLUICE_FENCED;
}

static sluice_status open_for_call(op_call *call, pf_access access, sluice_error *err)
{
    PF_TRY(op_graph_open(call->path, access, &call->graph, err));
    if (!call->owns_process) /* a child that the program forks must not inherit the locks */
        pf_volume_leave_to_parent(st_graph_volume(call->graph));
    st_bucket_set_fresh(st_graph_volume(call->graph), true);
    return SLUICE_OK;
}

sluice_status op_open(op_call *call, pf_access access, sluice_error *err)
{
    if (!call->graph)
        PF_TRY(open_for_call(call, access, err));
    return access == PF_WRITE ? check_guard(call, err) : SLUICE_OK;
}

sluice_status op_pin(op_call *call, sluice_error *err)
{
    const char *at = op_field_index(call->op, "at") >= 0 ? op_text(call, "at") : NULL;
    PF_TRY(op_open(call, PF_READ, err));
    return call->snapshot ? SLUICE_OK
                          : st_snapshot_open(call->graph, op_text(call, "branch"), at, &call->snapshot, err);
}

const char *op_branch(const op_call *call)
{
    const char *name = op_text(call, op_field_index(call->op, "branch") >= 0 ? "branch" : "into");
    return name ? name : ST_MAIN_BRANCH;
}

pf_id op_operation_id(const op_call *call)
{
    return op_given(call, "op-id") ? op_arg(call, "op-id")->id : pf_id_new_operation();
}

static bool is_interrupted(void *context)
{
    (void)context;
    return pf_is_interrupted();
}

wk_executor op_executor(const op_call *call)
{
    if (call->executor)
        return *call->executor;
    return (wk_executor){.context = call->context,
                         .workers = 1,
                         .advance = call->advance,
                         .epoch = pf_id_is_nil(&call->epoch) ? pf_id_new() : call->epoch,
                         .own_epoch = true,
                         .cancelled = call->owns_process && !call->cancelled ? is_interrupted : call->cancelled};
}

sluice_status op_limit_memory(const op_call *call, sluice_error *err)
{
    enum { LEAST_MIB = 8 }; /* below it, not even the error may fit */
    uint64_t bytes = op_number(call, "memory");
    if (bytes > 0 && bytes < (uint64_t)LEAST_MIB << 20)
        return pf_fail(err, SLUICE_USAGE, "--memory must be at least %dM", LEAST_MIB);
    if (bytes > 0 && call->hosting && call->hosting->crowded && pf_memory_bound_growth(bytes))
        call->hosting->crowded = false;
    else if (call->owns_process && (bytes > 0 || !call->hosted))
        pf_memory_bound(bytes > 0 ? bytes : pf_memory_available() / 2);
    return SLUICE_OK;
}

sluice_status op_limit_memory_if_given(const op_call *call, sluice_error *err)
{
    return op_given(call, "memory") ? op_limit_memory(call, err) : SLUICE_OK;
}

sluice_status op_read_content(op_call *call, const char *file, size_t limit, pf_buffer *storage, sluice_error *err)
{
    const op_value *text = op_arg(call, "text");

    if (text->given && !pf_choose_encoding(text->text, text->number, NULL))
        return SLUICE_OK;
    if (text->given)
        PF_TRY(pf_buffer_append(storage, text->text, text->number, err));
    else if (file)
        PF_TRY(pf_input_read_all(file, limit, storage, err));
    else
        return pf_fail(err, SLUICE_USAGE, "%s needs \"file\" or \"text\"", call->op->name);
    PF_TRY(pf_decode_buffer(file ? file : "text", storage, err));
    op_set_content(call, (const char *)storage->data, storage->length);
    return SLUICE_OK;
}

/* ---- errors ---- */

#define NAME_MAX_BYTES 255u
#define SPILL_QUOTA_HINT                                                                                               \
    "a hosted job spills only within the graph's quota: give the graph more \"memory\" or a larger \"quota\""

sluice_status op_hint_at_memory(sluice_status status, const char *hint, sluice_error *err)
{
    if (status == SLUICE_RESOURCE_LIMIT && pf_error_is(err, PF_REASON_NO_MEMORY) && err->hint[0] == '\0') {
        pf_hint(err, "%s", pf_allowance_quota() > 0 ? SPILL_QUOTA_HINT : hint);
        if (pf_allowance_quota() == 0)
            pf_set_reason(err, PF_REASON_MEMORY_LIMIT);
    }
    return status;
}

typedef struct near_branch {
    st_nearest nearest;
    char best[NAME_MAX_BYTES + 1];
} near_branch;

static sluice_status offer_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    near_branch *near = context;
    const char *before = near->nearest.best;
    (void)incarnation;
    (void)err;
    if (!name)
        return SLUICE_OK;
    st_nearest_offer(&near->nearest, name);
    if (near->nearest.best != before) { /* the name goes, the copy stays */
        (void)snprintf(near->best, sizeof near->best, "%s", name);
        near->nearest.best = near->best;
    }
    return SLUICE_OK;
}

bool op_hint_at_near_branch(st_graph *graph, const char *name, sluice_error *err)
{
    near_branch near;
    st_nearest_begin(&near.nearest, name);
    if (st_ref_list(graph, offer_branch, &near, NULL) != SLUICE_OK || !near.nearest.best ||
        strcmp(near.best, name) == 0) /* it was created meanwhile */
        return false;
    pf_hint(err, "did you mean the branch \"%s\"?", near.best);
    return true;
}

sluice_status op_end_place_or_branch(st_graph *graph, const char *text, sluice_status status,
                                     const sluice_error *as_branch, sluice_error *err)
{
    if (status == SLUICE_NOT_FOUND || status == SLUICE_USAGE) {
        (void)op_hint_at_near_branch(graph, text, err);
        return SLUICE_USAGE;
    }
    if (status == SLUICE_OK)
        pf_error_clear(err);
    else if (err)
        *err = *as_branch;
    return status;
}

static void hint_at_nearest(st_graph *graph, const char *name, sluice_error *err)
{
    uint64_t incarnation;
    if (err->hint[0] || st_ref_read(graph, name, &incarnation, NULL) != SLUICE_NOT_FOUND)
        return;
    if (!op_hint_at_near_branch(graph, name, err))
        pf_hint(err, "`sluice branch list GRAPH` lists the branches, sluice branch create GRAPH NAME creates one");
}

static void hint_at_branches(op_call *call, sluice_error *err)
{
    for (uint32_t i = 0; call->op->fields[i].name && !err->hint[0]; i++)
        if (call->op->fields[i].traits & OP_BRANCH && call->values[i].given &&
            op_open(call, PF_READ, NULL) == SLUICE_OK)
            hint_at_nearest(call->graph, call->values[i].text, err);
}

void op_mark_committed(const op_call *call, sluice_error *err)
{
    if (!call->receipt.committed || !err)
        return;
    err->committed = SLUICE_TRUE;
    err->acknowledged = call->receipt.acknowledged ? SLUICE_TRUE : SLUICE_FALSE;
    if (!pf_id_is_nil(&call->receipt.commit))
        pf_id_text(&call->receipt.commit, err->commit_id);
    if (!pf_id_is_nil(&call->receipt.operation))
        pf_id_text(&call->receipt.operation, err->operation_id);
}

static sluice_status validate(const op_call *call, sluice_error *err)
{
    const op_def *op = call->op;
    if (!call->path && !(op->traits & OP_NO_GRAPH))
        return pf_fail(err, SLUICE_USAGE, "%s needs a graph", op->name);
    if (call->snapshot &&
        (op->traits & OP_WRITES || op_field_index(op, "at") < 0 || op_given(call, "at") || op_given(call, "branch")))
        return pf_fail(err, SLUICE_USAGE, "a snapshot replaces --branch and --at, in reads that have both");
    if (call->input_count > 0 && op_field_index(op, "inputs") < 0)
        return pf_fail(err, SLUICE_USAGE, "%s takes no inputs", op->name);
    for (uint32_t i = 0; op->fields[i].name; i++) {
        const op_field *field = &op->fields[i];
        const op_value *value = &call->values[i];
        PF_ASSERT(i < OP_FIELDS_MAX);
        if (field->traits & OP_REQUIRED && !value->given) {
            pf_fail(err, SLUICE_USAGE, "%s needs --%s", op->name, field->name);
            pf_hint(err, "--%s: %s", field->name, field->help);
            return SLUICE_USAGE;
        }
        if (field->traits & OP_POSITIVE && value->given && value->number == 0)
            return pf_fail(err, SLUICE_USAGE, "--%s must be at least 1", field->name);
        if (value->number > UINT32_MAX && strcmp(field->name, "workers") == 0)
            return pf_fail(err, SLUICE_USAGE, "--workers is too large");
        if (value->number > 1 && strcmp(field->name, "workers") == 0) /* a system may have none */
            PF_TRY(co_pool_workers((unsigned)value->number, &(unsigned){0}, &(bool){false}, err));
    }
    return SLUICE_OK;
}

/* On an object store, a call on a borrowed handle starts from the current ROOT. */
static sluice_status run_current(op_call *call, sluice_error *err)
{
    if (call->graph && !call->snapshot) {
        PF_TRY(st_bucket_refresh(st_graph_volume(call->graph), err));
        st_bucket_set_fresh(st_graph_volume(call->graph), true);
    }
    sluice_status status = call->op->run(call, err);
    if (status == SLUICE_OK && !(call->op->traits & OP_SHORT) && op_field_index(call->op, "no-index") >= 0)
        op_follow_commit(call);
    if (call->graph) {
        st_bucket_set_fresh(st_graph_volume(call->graph), false);
        st_bucket_release_copies(st_graph_volume(call->graph));
    }
    if (status != SLUICE_OK && err && op_field_index(call->op, "branch") >= 0)
        op_hint_branch(err, op_text(call, "branch"));
    if (status == SLUICE_NOT_FOUND && err && pf_error_is(err, PF_REASON_NO_ATTEMPT_FILE) && call->path &&
        pf_is_s3_url(call->path)) {
        err->code = status = SLUICE_IO;
        pf_hint(err, "this job's files in the cache directory (SLUICE_CACHE_DIR) were deleted; run it again");
    }
    return status;
}

/* A library call cannot limit its process, but sizes its buffers by the field "memory". */
static sluice_status run_advised(op_call *call, sluice_error *err)
{
    if (call->owns_process || call->op->traits & OP_SHORT || op_field_index(call->op, "memory") < 0 ||
        !op_given(call, "memory"))
        return run_current(call, err);
    uint64_t before = pf_memory_advise(op_number(call, "memory"));
    sluice_status status = run_current(call, err);
    (void)pf_memory_advise(before);
    return status;
}

co_wait_receiver op_swap_wait_receiver(co_wait_receiver receiver)
{
    return co_wait_receiver_swap(receiver);
}

static void note_wait(void *call, const co_wait *wait)
{
    op_note_wait(call, wait);
}

/* A call without events leaves the reports to the receiver of its caller. */
static sluice_status run_reporting_waits(op_call *call, sluice_error *err)
{
    if (!call->event)
        return run_advised(call, err);
    const co_wait_receiver outer = co_wait_receiver_swap((co_wait_receiver){note_wait, call});
    const sluice_status status = run_advised(call, err);
    (void)co_wait_receiver_swap(outer);
    return status;
}

static sluice_status run_once(op_call *call, sluice_error *err)
{
    st_graph *borrowed_graph = call->graph;
    st_snapshot *borrowed_snapshot = call->snapshot;
    op_warnings warnings;
    PF_TRY(validate(call, err));
    if (!call->graph && op_is_url(call->path))
        return op_run_remote(call, err);
    if (!(call->op->traits & OP_SHORT)) {          /* those have no coded warnings, and should stay cheap */
        PF_TRY(op_check_allowed_codes(call, err)); /* a newer host may know more */
        op_warnings_open(call, &warnings);
    }
    call->began_ns = pf_monotonic_ns();
    sluice_status status = run_reporting_waits(call, err);
    if (status != SLUICE_OK && err && err->code == SLUICE_OK)
        pf_fail(err, status, "%s failed without reporting why; this is a fault in Sluice", call->op->name);
    if (status == SLUICE_NOT_FOUND && err && call->path)
        hint_at_branches(call, err);
    if (status != SLUICE_OK) {
        op_mark_committed(call, err);
        op_report_earlier_attempt(call, status, err);
    } else if (call->progress && call->op->traits & OP_COMMITS) {
        op_send_receipt(call);
    }
    pf_buffer_free(&call->document);
    op_warnings_close(call);
    if (!borrowed_snapshot)
        st_snapshot_close(call->snapshot);
    if (!borrowed_graph)
        st_graph_close(call->graph);
    call->snapshot = borrowed_snapshot;
    call->graph = borrowed_graph;
    return status;
}

bool op_retries_by_time(op_call *call, sluice_status status, sluice_error *err)
{
    if (status != SLUICE_IDEMPOTENCY_CONFLICT || call->namesakes != OP_NAMESAKES_DIFFER)
        return false;
    if (err && err->committed == SLUICE_TRUE)
        return false;
    call->namesakes = OP_NAMESAKES_BY_TIME;
    pf_error_clear(err);
    return true;
}

sluice_status op_run(op_call *call, sluice_error *err)
{
    if (!call->graph)
        pf_temporary_choose(call->path);
    const sluice_status status = run_once(call, err);
    if (op_retries_by_time(call, status, err))
        return run_once(call, err);
    return status;
}
