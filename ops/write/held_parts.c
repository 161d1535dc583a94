/*
 * parts begin, stage, renew, commit and end: a distributed load as separate requests, which a host can run for a tenant
 * (adapters/load/parts/load_held.h).
 *
 * Each request names the branch, and the commit also the operation id, and both must be the load's. So a host can check a token's
 * rights, and find the outcome of a lost commit, from the request alone.
 */
#include "adapters/load/parts/load_held.h"
#include "coord/pool/job.h"
#include "ops/hosting.h"
#include "ops/operation.h"
#include "ops/table.h"
#include "ops/write/part_steps.h"
#include "ops/write/parts.h"
#include "platform/process/interruption.h"

#define IDLE_SECONDS     900u
#define IDLE_SECONDS_MAX (6u * 3600)

/* clang-format off */
#define LOAD_FIELD {"load", 0, OP_ID, "ID", "the id of the load, from parts_begin", OP_REQUIRED}
/* clang-format on */

static sluice_status check_part_count(uint64_t count, sluice_error *err)
{
    if (count <= CO_HELD_PARTS_MAX)
        return SLUICE_OK;
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "a load through a host has at most %u parts", CO_HELD_PARTS_MAX);
    pf_hint(err, "divide the rows into fewer partitions");
    return SLUICE_RESOURCE_LIMIT;
}

static bool is_interrupted(void *context)
{
    (void)context;
    return pf_is_interrupted();
}

typedef sluice_status step_fn(op_call *call, co_held_load *load, sluice_error *err);

static sluice_status run_step(op_call *call, step_fn *step, sluice_error *err)
{
    co_held_load load = {0};

    if (call->hosted && !call->cancelled) /* there is no pool that would watch for the host's signal */
        call->cancelled = is_interrupted;
    PF_TRY(op_open(call, PF_WRITE, err));
    sluice_status status = co_held_enter(call->graph, &op_arg(call, "load")->id, op_branch(call), &load, err);
    if (status == SLUICE_OK)
        status = step(call, &load, err);
    if (status != SLUICE_OK && load.attempt.lock)
        co_parts_not_staged(call->graph, (const char *)load.ticket.data, status, err);
    co_held_leave(&load);
    return status;
}

static sluice_status report_load(op_call *call, co_held_load *load, sluice_error *err)
{
    st_json *json = op_begin(call);

    op_put_id(json, "load", &load->attempt.id);
    op_put_text(json, "branch", op_branch(call));
    op_put_id(json, "operation_id", &load->operation);
    return op_end(call, err);
}

/* ---- begin ---- */

static const op_field begin_fields[] = {
    OP_WRITE_BRANCH_FIELD,
    {"op-id", 0, OP_ID, "ID", "a UUID or any text; loads with the same id and rows commit at most once", OP_DERIVED},
    {"parts", 0, OP_NUMBER, "N", "the number of parts (default: the commit states it)", 0},
    {"idle-seconds", 0, OP_NUMBER, "N", "the load expires after this long without a request (default: 900)", 0},
    {0},
};

static sluice_status run_begin(op_call *call, sluice_error *err)
{
    const uint64_t seconds = op_given(call, "idle-seconds") ? op_number(call, "idle-seconds") : IDLE_SECONDS;
    const uint64_t parts = op_given(call, "parts") ? op_number(call, "parts") : CO_PARTS_UNKNOWN;
    const pf_id operation = call->has_generated_id ? ((pf_id){0}) : op_arg(call, "op-id")->id;
    co_held_load load = {0};

    if (seconds > IDLE_SECONDS_MAX)
        return pf_fail(err, SLUICE_USAGE, "--idle-seconds is at most %u", IDLE_SECONDS_MAX);
    PF_TRY(check_part_count(op_number(call, "parts"), err));
    PF_TRY(op_open(call, PF_WRITE, err));
    sluice_status status =
        co_held_begin(call->graph, op_branch(call), &operation, parts, (uint32_t)seconds, &load, err);
    if (status == SLUICE_OK)
        status = report_load(call, &load, err);
    co_held_leave(&load);
    return status;
}

const op_def op_parts_begin_def = {"parts", "begin", OP_WRITES, begin_fields, run_begin};

/* ---- stage ---- */

static const op_field stage_fields[] = {LOAD_FIELD, OP_WRITE_BRANCH_FIELD, OP_PARTS_STAGE_FIELDS, OP_MEMORY_FIELD, {0}};

static sluice_status stage_part(op_call *call, co_held_load *load, sluice_error *err)
{
    pf_buffer result = {0};
    pf_id id;
    sluice_status status;

    PF_TRY(check_part_count(op_number(call, "part") + 1, err));
    PF_TRY(op_limit_memory(call, err));
    if (load->is_repeated && call->hosting) /* it adds no rows, so a full graph must not refuse its result */
        PF_TRY(call->hosting->admit(call, true, err));
    PF_GOTO(status, done, op_parts_stage(call, (const char *)load->ticket.data, load->is_repeated, &result, err));
    if (call->hosting) /* a refusal of the result would leave its files without any use */
        PF_GOTO(status, done, call->hosting->admit(call, true, err));
    PF_GOTO(status, done, co_held_store_result(load, &result, &id, err));
    op_put_id(op_begin(call), "result", &id);
    status = op_end(call, err);
done:
    pf_buffer_free(&result);
    return status;
}

static sluice_status run_stage(op_call *call, sluice_error *err)
{
    return run_step(call, stage_part, err);
}

const op_def op_parts_stage_def = {"parts", "stage", OP_WRITES, stage_fields, run_stage};

/* ---- commit ---- */

static const op_field commit_fields[] = {
    LOAD_FIELD,
    {"op-id", 0, OP_ID, "ID", "the operation id of the load, from parts_begin", OP_DERIVED | OP_REQUIRED},
    OP_PARTS_COMMIT_FIELDS,
    {0},
};

static sluice_truth find_committed(const op_call *call, sluice_status status, const sluice_error *failure)
{
    if (call->receipt.committed)
        return status == SLUICE_OK && !call->receipt.repeated ? SLUICE_TRUE : SLUICE_UNKNOWN;
    return status == SLUICE_OK || failure->committed == SLUICE_FALSE ? SLUICE_FALSE : SLUICE_UNKNOWN;
}

static sluice_status commit_parts(op_call *call, co_held_load *load, sluice_error *err)
{
    const op_value *ids = op_arg(call, "results");
    bool is_unbound = false;

    if (!pf_id_equal(&op_arg(call, "op-id")->id, &load->operation))
        return pf_fail(err, SLUICE_USAGE, "--op-id must be the operation id that parts_begin returned");
    PF_TRY(check_part_count(ids->number, err));
    PF_TRY(op_limit_memory(call, err));
    for (uint64_t i = 0; i < ids->number; i++)
        PF_TRY(co_held_read_result(load, ids->items[i], err));
    const op_staged_parts parts = {.ticket = (const char *)load->ticket.data,
                                   .results = (const char *const *)load->results.items,
                                   .count = load->results.count};
    PF_TRY(co_held_prepare_commit(load, op_on_waiting, call, err));
    const sluice_status status = op_parts_commit(call, &parts, &is_unbound, err);
    const bool found_earlier_commit = load->is_repeated && call->receipt.repeated;
    co_held_record_outcome(load, &call->receipt,
                           is_unbound || found_earlier_commit ? SLUICE_FALSE : find_committed(call, status, err));
    return status;
}

static sluice_status run_commit(op_call *call, sluice_error *err)
{
    const co_request request = co_job_request(op_branch(call), &op_arg(call, "op-id")->id);
    sluice_error failure = {0};
    const sluice_status status = run_step(call, commit_parts, &failure);

    if (status == SLUICE_OK || !err)
        return status;
    if (call->graph) /* the load may have committed before it ended */
        co_write_not_begun(call->graph, &request, &failure);
    *err = failure;
    return status;
}

const op_def op_parts_commit_def = {"parts", "commit", OP_WRITES | OP_COMMITS, commit_fields, run_commit};

/* ---- renew, end and expire ---- */

static const op_field load_fields[] = {LOAD_FIELD, OP_WRITE_BRANCH_FIELD, {0}};

static sluice_status run_renew(op_call *call, sluice_error *err)
{
    return run_step(call, report_load, err);
}

const op_def op_parts_renew_def = {"parts", "renew", OP_WRITES | OP_SHORT, load_fields, run_renew};

static sluice_status run_end(op_call *call, sluice_error *err)
{
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(co_held_end(call->graph, &op_arg(call, "load")->id, op_branch(call), err));
    op_put_id(op_begin(call), "load", &op_arg(call, "load")->id);
    return op_end(call, err);
}

const op_def op_parts_end_def = {"parts", "end", OP_WRITES, load_fields, run_end};

static sluice_status run_expire(op_call *call, sluice_error *err)
{
    PF_TRY(op_open(call, PF_WRITE, err));
    return co_held_expire(call->graph, err);
}

const op_def op_parts_expire_def = {"parts", "expire", OP_WRITES, op_no_fields, run_expire};
