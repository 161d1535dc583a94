/*
 * An operation in a runner: the checks and limits of a tenant, the run itself, and the outcome of a lost attempt.
 */
#include "host/runner/task.h"
#include "coord/stages/commit_outcome.h"
#include "coord/stages/protect.h"
#include "host/base/host.h"
#include "host/request/files.h"
#include "host/request/operation.h"
#include "host/runner/overdraft.h"
#include "host/runner/quota.h"
#include "ops/cypher/statement.h"
#include "ops/document.h"
#include "ops/operation.h"
#include "ops/outcome.h"
#include "ops/table.h"
#include "ops/unchecked.h"
#include "platform/failpoint.h"
#include "platform/process/interruption.h"
#include "platform/process/memory.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "platform/s3/store_failure.h"
#include "platform/volume/allowance.h"
#include "worker/sink/sink.h"
#include <stdio.h>
#include <string.h>

#define ROW_PART           5u /* of a job's memory, as for a record of a load */
#define EXIT_INTERRUPTED   130
#define QUERY_ENGINE_BYTES (UINT64_C(64) << 20)

int host_exit_status(sluice_status status)
{
    return status == SLUICE_CANCELLED ? EXIT_INTERRUPTED : sluice_status_exit(status);
}

static bool has_field(const op_call *call, const char *name)
{
    return op_field_index(call->op, name) >= 0;
}

static void apply_task(const co_host_task *task, op_call *call)
{
    const st_node *text = op_member(task->params, "text");
    if (call->op == &op_query_def) /* from words: it may write only if the supervisor has admitted it as a write */
        call->op = task->command;
    call->path = task->graph_path;
    call->graph = task->graph;
    co_set_default_actor(task->actor);
    co_protect_constraints(!task->admin);
    call->executor = task->executor;
    call->stopped_seconds = task->stopped_seconds;
    call->owns_process = call->hosted = true;
    call->rerun = task->attempt > 1;
    if (call->op == &op_mutate_def && text && text->kind == ST_NODE_STRING)
        op_set_content(call, text->text, text->length);
    if (has_field(call, "op-id") && !op_given(call, "op-id")) {
        op_set(call, "op-id")->id = task->operation;
        call->has_generated_id = true;
    }
    if (task->output >= 0)
        pf_output_give(op_output_path(call), task->output);
    if (call->op->fields == op_query_def.fields ? op_given(call, "workers") : has_field(call, "workers"))
        op_set_number(call, "workers", task->workers);
    if (has_field(call, "memory") && (!op_given(call, "memory") || op_number(call, "memory") > task->memory))
        op_set_number(call, "memory", task->memory);
}

/* Branches and checkpoints keep their receipts elsewhere: their outcome stays unknown until the client retries. */
static void find_outcome(co_host_task *task, const op_call *call)
{
    st_graph *graph = NULL;
    co_commit_outcome outcome = {0};
    if (!has_field(call, "op-id")) {
        task->outcome = CO_HOST_NOT_COMMITTED;
    } else if (call->op->traits & OP_COMMITS && op_graph_open(call->path, PF_WRITE, &graph, NULL) == SLUICE_OK &&
               co_find_commit_outcome(graph, op_branch(call), &op_arg(call, "op-id")->id, &outcome, NULL) ==
                   SLUICE_OK) {
        task->outcome = outcome.committed ? CO_HOST_COMMITTED : CO_HOST_NOT_COMMITTED;
        task->commit = outcome.commit;
    }
    st_graph_close(graph);
}

static sluice_status require_descriptor(void *context, const char *path, sluice_error *err)
{
    (void)context;
    if (pf_input_is_given(path))
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "a supervisor does not open files for other users");
    pf_hint(err, "name each file in \"inputs\" and send its descriptor");
    return SLUICE_PERMISSION;
}

static sluice_status check_files(const co_host_task *task, const op_call *call, sluice_error *err)
{
    if (op_output_path(call) && task->output < 0) {
        pf_fail(err, SLUICE_PERMISSION, "a supervisor writes no file by its path");
        pf_hint(err,
                "use the command of the host's release, or send a descriptor named \"" HOST_OUTPUT "\" in \"inputs\"");
        return SLUICE_PERMISSION;
    }
    return task->foreign ? op_each_input(call, require_descriptor, NULL, err) : SLUICE_OK;
}

/* The retry of a write that has committed adds nothing, and must not be told that it failed. */
static sluice_status check_quota(co_host_task *task, op_call *call, bool frees, pf_buffer *storage, sluice_error *err)
{
    sluice_status status = host_quota_admit(task, call, frees, storage, err);
    if (status != SLUICE_QUOTA)
        return status;
    find_outcome(task, call);
    if (task->outcome != CO_HOST_COMMITTED)
        return status;
    pf_error_clear(err);
    pf_allowance_set(NULL);
    return SLUICE_OK;
}

static sluice_status admit_statement(op_call *call, bool frees, sluice_error *err)
{
    co_host_task *task = (co_host_task *)((char *)call->hosting - offsetof(co_host_task, hosting));
    return check_quota(task, call, frees, NULL, err);
}

/* The store and its keys are the operator's. A tenant learns no address, and is not blamed. */
static sluice_status hide_store(co_host_task *task, sluice_error *err)
{
    const sluice_error cause = *err;
    bool failed = pf_is_store_failure(&cause);
    if (failed || strstr(cause.text, "s3://") || strstr(cause.hint, "s3://"))
        err->text[0] = err->hint[0] = '\0';
    if (!failed)
        return err->code;
    task->cause = cause;
    pf_set_reason(err, PF_REASON_NONE);
    err->code = cause.committed == SLUICE_FALSE ? SLUICE_WRITER_BUSY : SLUICE_IO; /* a plain retry might write twice */
    (void)snprintf(err->message, sizeof err->message, "the host cannot use the graph's storage");
    pf_hint(err, cause.committed == SLUICE_FALSE
                     ? "try again later; the host's health check reports this to its operator"
                     : "retry later with the same operation id to learn the outcome");
    return err->code;
}

/* For a reply that the supervisor has to replace. An operation without a receipt, such as gc, leaves it unknown. */
static void note_outcome(co_host_task *task, const op_call *call, const sluice_error *failure)
{
    const bool committed = call->receipt.committed || (failure && failure->committed == SLUICE_TRUE);
    const bool unchanged = failure ? failure->committed == SLUICE_FALSE : call->receipt.acknowledged;
    task->outcome = committed ? CO_HOST_COMMITTED : unchanged ? CO_HOST_NOT_COMMITTED : CO_HOST_OUTCOME_UNKNOWN;
    task->commit = call->receipt.commit;
}

/* An error has an operation id once its write has begun, and so has looked that id up. Loads look for themselves (ops/outcome.c). */
static bool has_failed_before_lookup(const op_call *call, const sluice_error *error)
{
    const bool is_cut_short =
        error->code == SLUICE_CANCELLED || error->code == SLUICE_CORRUPT || pf_is_store_failure(error);
    if (error->operation_id[0])
        return false;
    if (is_cut_short && has_field(call, "transaction") && op_given(call, "transaction")) /* which holds an id */
        return true;
    if (!(call->op->traits & OP_WRITES) || !has_field(call, "op-id") || call->has_generated_id)
        return false;
    if (is_cut_short)
        return true;
    return op_may_be_transient(error->code) && call->op != &op_load_def && call->op != &op_import_def;
}

/* A job can run again if it has committed and printed nothing, and has lost none of its input. */
static bool waits_for_room(const co_host_task *task, const op_call *call, const sluice_error *error)
{
    const bool cannot_spill = error->code == SLUICE_RESOURCE_LIMIT && pf_allowance_has_denied_reserve();
    if (!task->may_wait_for_room || (error->code != SLUICE_QUOTA && !cannot_spill))
        return false;
    if (call->receipt.committed || error->committed != SLUICE_FALSE)
        return false;
    return (!call->out || pf_output_bytes(call->out) == 0) && host_files_are_repeatable(task->params);
}

sluice_status host_task_run(co_host_task *task, op_call *call, sluice_error *err)
{
    apply_task(task, call);
    if (task->looks) {
        find_outcome(task, call);
        return pf_fail(err, SLUICE_CANCELLED, "the job is not run again");
    }
    pf_buffer records = {0};
    wk_sink_limit_rows(call->op == &op_optimize_def ? 0 : task->memory / ROW_PART); /* optimize adds no row */
    if (call->op == &op_sql_def) /* DuckDB's own limit misses some allocations, such as one huge string */
        pf_memory_bound(2 * task->memory + QUERY_ENGINE_BYTES);
    sluice_status status = check_files(task, call, err);
    /* It counts nothing; `status` reports it. */
    pf_allowance_set(&(pf_allowance){.quota = task->quota,
                                     .is_scheduled = task->is_scheduled && task->quota > 0,
                                     .fits_quota = task->hosting.fits_quota});
    task->hosting.admit = admit_statement;
    task->hosting.admin = task->admin;
    task->hosting.keeps_merged = task->unrequested;
    call->hosting = &task->hosting;
    if (status == SLUICE_OK && call->op->fields != op_query_def.fields)
        status = check_quota(task, call, false, &records, err);
    if (status == SLUICE_OK)
        status = call->op == &op_gc_def ? host_overdraft_run_gc(task, call, err) : op_run(call, err);
    host_quota_note_result(task, call, status);
    if (status == SLUICE_OK)
        status = host_quota_review(task->account, call, err);
    pf_buffer_free(&records);
    if (task->is_scheduled) /* the next write must see what was freed */
        task->account->valid_until_ns = 0;
    task->lacks_room = status != SLUICE_OK && waits_for_room(task, call, err);
    if (status == SLUICE_QUOTA && task->quota > 0 && !task->lacks_room)
        host_quota_explain(task, call, err); /* it needs the count that still includes the job's files */
    const bool is_refused = task->lacks_room || status == SLUICE_QUOTA;
    if (task->hosting.fits_quota && (is_refused || (task->is_scheduled && task->hosting.in_final_round)))
        host_quota_recount(task, call);
    if (task->lacks_room)
        return status;
    /* The client has yet to store the output, and needs the outcome if that fails. With progress it has it already. */
    if (status == SLUICE_OK && task->output >= 0 && !call->progress && call->receipt.committed)
        op_send_receipt(call);
    if (status == SLUICE_RESOURCE_LIMIT && pf_error_is(err, PF_REASON_MEMORY_LIMIT) && has_field(call, "memory") &&
        op_number(call, "memory") >= task->memory) {
        pf_hint(err,
                "this host gives a job at most %llu MiB: ask its operator to raise the graph's \"memory\", which is "
                "--memory in `sluice serve GRAPH`",
                (unsigned long long)(task->memory >> 20));
        pf_set_reason(err, PF_REASON_HOST_MEMORY_LIMIT);
    }
    if (status != SLUICE_OK)
        host_hint_at_restore(err);
    if (status != SLUICE_OK && task->attempt > 1 && call->op->traits & OP_WRITES && !err->operation_id[0]) {
        /* An earlier runner died, and this one failed before it could check the log for that runner's commit. */
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
        pf_id_text(&task->operation, err->operation_id);
    }
    if (status != SLUICE_OK && has_failed_before_lookup(call, err))
        op_mark_unchecked(err);
    note_outcome(task, call, status == SLUICE_OK ? NULL : err);
    if (status != SLUICE_OK && task->foreign)
        host_hide_path(task->graph_path, err);
    return status != SLUICE_OK && task->foreign && pf_is_s3_url(task->graph_path) ? hide_store(task, err) : status;
}

static void relay_event(void *context, const char *json)
{
    co_host_task *task = context;
    if (task->events) {
        (void)pf_buffer_append_format(task->events, &task->failure, "%s\n", json);
        return;
    }
    (void)fprintf(stderr, "%s\n", json);
    (void)fflush(stderr);
}

static bool is_trial_over(co_host_task *task)
{
    if (pf_schedule_is_held()) /* processor time depends on the machine too */
        return pf_schedule_between(task->began_ns, pf_monotonic_ns()) > HOST_TRIAL_NS;
    const int64_t used_ns = pf_child_cpu_ns(&(pf_child){.pid = 0});
    task->trial_end_ns = task->trial_end_ns ? task->trial_end_ns : used_ns + HOST_TRIAL_NS;
    return used_ns > task->trial_end_ns;
}

static bool ends_trial(void *context)
{
    co_host_task *task = context;
    task->proved_long = is_trial_over(task) && pf_output_bytes(task->out) == 0;
    return task->proved_long || pf_is_interrupted();
}

/* The exit status with which a job that has failed returns to the queue; 0 if its error is final. */
static int return_of(const co_host_task *task, const op_call *call, const sluice_error *error)
{
    if (task->lacks_room)
        return HOST_EXIT_FULL;
    if (task->executor && task->executor->impatient && pf_error_is(error, PF_REASON_RESERVED))
        return HOST_EXIT_POSTPONED;
    if (!call->out || pf_output_bytes(call->out) > 0)
        return 0;
    if (error->code == SLUICE_CANCELLED && task->proved_long)
        return HOST_EXIT_LONG;
    const bool lacks_memory = pf_error_is(error, PF_REASON_NO_MEMORY) || pf_error_is(error, PF_REASON_MEMORY_LIMIT) ||
                              pf_error_is(error, PF_REASON_HOST_MEMORY_LIMIT);
    return task->hosting.crowded && lacks_memory && error->committed == SLUICE_FALSE ? HOST_EXIT_CROWDED : 0;
}

int host_task_serve(co_host_task *task)
{
    const op_def *op = task->command;
    op_call call = {.op = op,
                    .detail = op_member_bool(task->params, "detail"),
                    .progress = op_member_bool(task->params, "progress"),
                    .out = task->out,
                    .context = task,
                    .event = relay_event,
                    .cancelled = task->hosting.on_trial ? ends_trial : NULL};
    sluice_error error = {0};
    sluice_status status;
    PF_GOTO(status, done, pf_failpoints_init(&error));
    PF_GOTO(status, done, call.out ? SLUICE_OK : pf_output_open("-", PF_OUTPUT_REPLACE, &call.out, &error));
    task->out = call.out;
    PF_GOTO(status, done, op_request_decode(&call, op_member(task->params, "request"), &error));
    PF_GOTO(status, done, host_task_run(task, &call, &error));
    status = pf_output_flush(call.out, &error);
done:
    if (status == SLUICE_IO && !(op->traits & OP_WRITES) && call.out && pf_output_is_unread(call.out)) {
        pf_error_clear(&error);
        status = pf_fail(&error, SLUICE_CANCELLED, "the client stopped reading the result");
    }
    if (status != SLUICE_OK)
        op_mark_committed(&call, &error);
    const int returns = status == SLUICE_OK ? 0 : return_of(task, &call, &error);
    if (returns == HOST_EXIT_LONG) /* a retry may have found its commit, and been computing its rows again */
        task->outcome = error.committed == SLUICE_FALSE ? CO_HOST_NOT_COMMITTED
                        : error.acknowledged == SLUICE_TRUE && pf_id_parse(error.commit_id, &task->commit)
                            ? CO_HOST_COMMITTED
                            : CO_HOST_OUTCOME_UNKNOWN;
    (void)pf_output_close(call.out, false, NULL); /* flushed already, unless the job has failed */
    if (status != SLUICE_OK && !task->looks && !returns) {
        if (host_wants_attempt_outcome(task->params))
            op_send_error(&call, &error);
        else
            op_send_callers_error(&call, &error);
        task->failure = error;
    }
    op_request_free(&call);
    return returns ? returns : host_exit_status(status);
}
