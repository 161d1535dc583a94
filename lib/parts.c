/*
 * Loads in parts (sluice/parts.h).
 */
#include "ops/write/parts.h"
#include "lib/call.h"
#include <stdlib.h>

struct sluice_parts {
    sluice_graph *graph;
    co_attempt attempt;
    char *ticket, *branch;
    bool maybe_committed, committed;
    lib_closer closer;
};

static void release_parts(void *handle)
{
    sluice_parts *parts = handle;
    if (pf_volume_is_left(st_graph_volume(parts->graph->graph))) /* in a forked child: the load is the parent's */
        parts->attempt.uncertain = true;
    op_parts_end(parts->graph->graph, &parts->attempt, parts->maybe_committed);
    lib_graph_release(parts->graph);
    free(parts->ticket);
    free(parts->branch);
    free(parts);
}

sluice_status sluice_parts_begin(sluice_graph *graph, const char *branch, const char *operation, uint64_t count,
                                 sluice_parts **ret_parts, sluice_error *err)
{
    op_parts_begun begun = {0};
    op_call call = {.op = &op_load_begin_def, .context = &begun};
    PF_TRY(lib_need(ret_parts, "the pointer that receives the handle", err));
    *ret_parts = NULL;
    LIB_ENTER(graph, err);
    PF_TRY(lib_operation_id(operation, &op_set(&call, "op-id")->id, err));
    op_set_text(&call, "branch", branch);
    op_set_number(&call, "parts", count);
    sluice_parts *parts = calloc(1, sizeof *parts);
    if (!parts)
        return pf_fail_memory(err);
    sluice_status status = lib_run(graph, &call, err);
    if (status != SLUICE_OK) {
        pf_buffer_free(&begun.ticket);
        free(parts);
        return status;
    }
    parts->graph = graph;
    parts->attempt = begun.attempt;
    lib_graph_hold(graph);
    status = lib_give(&begun.ticket, &parts->ticket, NULL, err);
    if (status == SLUICE_OK && branch && !(parts->branch = strdup(branch)))
        status = pf_fail_memory(err);
    if (status == SLUICE_OK)
        *ret_parts = parts;
    else
        release_parts(parts);
    return status;
}

const char *sluice_parts_ticket(const sluice_parts *parts)
{
    return parts ? parts->ticket : "";
}

void sluice_parts_close(sluice_parts *parts)
{
    if (parts)
        lib_guard_defer(&parts->graph->guard, &parts->closer, release_parts, parts);
}

sluice_status sluice_parts_stage(sluice_graph *graph, const char *ticket, uint64_t number, const char *request,
                                 const sluice_call_options *options, char **ret_result, sluice_error *err)
{
    op_call call = {.op = &op_load_stage_def};
    op_set_text(&call, "ticket", ticket);
    op_set_number(&call, "part", number);
    if (graph)
        return lib_call(graph, &call, NULL, request, options, ret_result, NULL, err);
    return lib_call_refused(lib_check(graph, err), options, ret_result);
}

static sluice_status prepare_commit(sluice_parts *parts, const char *const *results, size_t count, op_call *call,
                                    sluice_error *err)
{
    if (parts->committed)
        return pf_fail(err, SLUICE_USAGE, "the load is already committed");
    op_set_text(call, "ticket", parts->ticket);
    op_set_text(call, "branch", parts->branch);
    for (size_t i = 0; i < count; i++) {
        const char *result = results ? results[i] : NULL;
        PF_TRY(lib_need(result, "a part's result", err));
        PF_TRY(op_append(op_set(call, "results"), result, err));
    }
    return SLUICE_OK;
}

static sluice_status commit(sluice_parts *parts, const char *const *results, size_t count, op_parts_call *own,
                            const char *request, const sluice_call_options *options, char **ret_result,
                            sluice_error *failure)
{
    op_call *call = &own->call;
    sluice_status status = prepare_commit(parts, results, count, call, failure);
    if (status != SLUICE_OK) {
        op_request_free(call);
        return lib_call_refused(status, options, ret_result);
    }
    status = lib_call(parts->graph, call, NULL, request, options, ret_result, NULL, failure);
    parts->committed = status == SLUICE_OK;
    if (own->is_unbound) /* so closing removes all files of the parts, whatever the outcome */
        return status;
    parts->maybe_committed |= status == SLUICE_OK || failure->committed != SLUICE_FALSE;
    parts->attempt.uncertain = status != SLUICE_OK && parts->maybe_committed; /* recovery may need its directory */
    return status;
}

sluice_status sluice_parts_commit_with(sluice_parts *parts, const char *const *results, size_t count,
                                       sluice_parts_map_fn *map, void *context, const char *request,
                                       const sluice_call_options *options, char **ret_result, sluice_error *err)
{
    const co_scheduler scheduler = {sluice_version(), map, context};
    op_parts_call call = {.call = {.op = &op_load_commit_def, .scheduler = map ? &scheduler : NULL}};
    sluice_error failure = {0};
    if (lib_need(parts, "the load", err) != SLUICE_OK || lib_check(parts->graph, err) != SLUICE_OK)
        return lib_call_refused(SLUICE_USAGE, options, ret_result);
    LIB_SCOPED(entered) = lib_guard_enter(&parts->graph->guard, false, err);
    if (!entered)
        return lib_call_refused(SLUICE_USAGE, options, ret_result);
    sluice_status status = commit(parts, results, count, &call, request, options, ret_result, &failure);
    if (status != SLUICE_OK && err)
        *err = failure;
    return status;
}

sluice_status sluice_parts_commit(sluice_parts *parts, const char *const *results, size_t count, const char *request,
                                  const sluice_call_options *options, char **ret_result, sluice_error *err)
{
    return sluice_parts_commit_with(parts, results, count, NULL, NULL, request, options, ret_result, err);
}

sluice_status sluice_parts_run(sluice_graph *graph, const char *task, const char *request,
                               const sluice_call_options *options, char **ret_result, sluice_error *err)
{
    const co_scheduler scheduler = {.release = sluice_version()}; /* a task needs no more of it */
    op_call call = {.op = &op_load_task_def, .scheduler = &scheduler};
    op_set_text(&call, "task", task);
    if (graph)
        return lib_call(graph, &call, NULL, request, options, ret_result, NULL, err);
    return lib_call_refused(lib_check(graph, err), options, ret_result);
}
