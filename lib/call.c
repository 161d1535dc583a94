#include "lib/call.h"
#include "ops/cypher/statement.h"
#include "ops/waiting.h"
#include "platform/process/interruption.h"
#include "platform/reason.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REQUEST_NODES_MAX (UINT32_C(1) << 20)

static bool is_traversal(const op_call *call)
{
    return call->op == &op_path_def || call->op == &op_neighbors_def;
}

sluice_status sluice_report_waits(sluice_graph *graph, sluice_wait_fn *each, void *context, sluice_error *err)
{
    LIB_ENTER(graph, err);
    graph->on_wait = each;
    graph->wait_context = context;
    return SLUICE_OK;
}

static void report_wait(void *context, const co_wait *wait)
{
    const sluice_graph *graph = context;
    if (graph && graph->on_wait)
        graph->on_wait(graph->wait_context, wait->text);
}

/* Waits for an object store poll the callback too. Not that of a traversal with shared streams, which would let them
 * use the store in the middle of a request. */
static sluice_status run_cancellable(sluice_graph *graph, op_call *call, sluice_error *err)
{
    const bool polls = !graph || !graph->guard.sharer || !is_traversal(call);
    const pf_cancel_source outer =
        pf_interruption_of_thread((pf_cancel_source){polls ? call->cancelled : NULL, call->context});
    const co_wait_receiver outer_receiver = op_swap_wait_receiver((co_wait_receiver){report_wait, graph});
    sluice_status status = op_run(call, err);
    (void)op_swap_wait_receiver(outer_receiver);
    (void)pf_interruption_of_thread(outer);
    return status;
}

sluice_status lib_run(sluice_graph *graph, op_call *call, sluice_error *err)
{
    call->actor = call->actor ? call->actor : LIB_ACTOR;
    if (!graph) {
        pf_preflight_without_children();
        return run_cancellable(NULL, call, err);
    }
    LIB_ENTER_AS(graph, call->op->traits & OP_WRITES, err);
    call->graph = graph->graph;
    call->path = graph->path;
    call->epoch = graph->epoch;
    return run_cancellable(graph, call, err);
}

/* ---- inputs ---- */

typedef char stream_name[300];

static sluice_status take_input(const op_call *call, const sluice_input *given, op_input *input, stream_name name,
                                sluice_error *err)
{
    PF_TRY(lib_need(given->type, "an input's type", err));
    if ((given->path != NULL) == (given->stream != NULL))
        return pf_fail(err, SLUICE_USAGE, "an input needs either a path or a stream");
    (void)snprintf(name, sizeof(stream_name), "stream of %s", given->type);
    *input = (op_input){.type = given->type, .path = given->path ? given->path : name};
    return given->path ? SLUICE_OK : op_spool(call, given->stream, &input->arrow, err);
}

/* Spools before it enters the guard: a producer may read this graph from threads of its own. */
sluice_status lib_run_with(sluice_graph *graph, op_call *call, const sluice_input *inputs, size_t count,
                           sluice_error *err)
{
    if (count > (inputs ? UINT16_MAX : 0))
        return pf_fail(err, SLUICE_USAGE, "the inputs are missing (NULL), or there are too many");
    op_input *taken = calloc(count + 1, sizeof *taken);
    stream_name *names = calloc(count + 1, sizeof *names);
    sluice_status status = taken && names ? SLUICE_OK : pf_fail_memory(err);
    for (size_t i = 0; i < count && status == SLUICE_OK; i++)
        status = take_input(call, &inputs[i], &taken[i], names[i], err);
    call->inputs = taken;
    call->input_count = (uint32_t)count;
    if (status == SLUICE_OK)
        status = lib_run(graph, call, err);
    for (size_t i = 0; taken && i < count; i++)
        pf_scratch_close(taken[i].arrow);
    free(taken);
    free(names);
    return status;
}

void lib_release_inputs(const sluice_input *inputs, size_t count)
{
    for (size_t i = 0; inputs && i < count; i++)
        if (inputs[i].stream && inputs[i].stream->release)
            inputs[i].stream->release(inputs[i].stream);
}

/* ---- documents for typed functions ---- */

typedef struct document_walk {
    lib_each_fn *each;
    void *context;
    bool stopped;
} document_walk;

static sluice_status pass_document(void *context, const st_node *document, sluice_error *err)
{
    document_walk *walk = context;
    walk->stopped = !walk->each(walk->context, document);
    return walk->stopped ? pf_fail(err, SLUICE_CANCELLED, "stopped by the caller") : SLUICE_OK;
}

sluice_status lib_each(sluice_graph *graph, op_call *call, lib_each_fn *each, void *context, sluice_error *err)
{
    document_walk walk = {.each = each, .context = context};
    sluice_error failure = {0};
    PF_TRY(lib_check(graph, err));
    call->detail = true;
    call->each = pass_document;
    call->each_context = &walk;
    sluice_status status = lib_run(graph, call, &failure);
    call->each_context = NULL;
    if (status == SLUICE_OK || walk.stopped)
        return SLUICE_OK;
    if (err)
        *err = failure;
    return status;
}

void lib_copy_id(const st_node *id, char ret_id[SLUICE_ID_TEXT])
{
    (void)snprintf(ret_id, SLUICE_ID_TEXT, "%s", id && id->kind == ST_NODE_STRING ? id->text : "");
}

/* ---- sluice_call ---- */

typedef struct call_result {
    const sluice_call_options *options;
    pf_buffer *kept;  /* NULL: the result is not wanted */
    lib_guard *guard; /* of a traversal's graph handle */
} call_result;

/* As in sluice_neighbors, shared streams may run during the callback. */
static bool poll_traversal(void *context)
{
    const call_result *result = context;
    lib_guard_unlock(result->guard);
    bool cancelled = result->options->cancelled(result->options->context);
    lib_guard_lock(result->guard);
    return cancelled;
}

/* A search reports its warnings once it has left the guard, for which a stream may wait while it holds a lock that the
 * callback needs. As in op_note, an event is lost without memory. */
static void defer_event(void *events, const char *json)
{
    (void)pf_buffer_append(events, json, strlen(json) + 1, NULL);
}

static int take_output(void *context, const void *bytes, size_t length)
{
    const call_result *result = context;
    if (result->options->output)
        return result->options->output(result->options->context, bytes, length) ? 0 : ECANCELED;
    if (!result->kept)
        return 0;
    /* One more byte, so that terminating the text cannot fail. */
    bool kept = pf_buffer_reserve(result->kept, length + 1, NULL) == SLUICE_OK &&
                pf_buffer_append(result->kept, bytes, length, NULL) == SLUICE_OK;
    return kept ? 0 : ENOMEM;
}

static sluice_status decode_request(op_call *call, const char *operation, const char *request, st_tree **ret_tree,
                                    sluice_error *err)
{
    const char *problem = NULL;
    uint64_t line = 0;
    if (!call->op) {
        PF_TRY(lib_need(operation, "the operation", err));
        call->op = op_find(operation);
    }
    if (!call->op) {
        pf_fail_private(err, SLUICE_USAGE, "unknown operation", "unknown operation \"%s\"", operation);
        pf_hint(err, "the operation \"operations\" lists them");
        return SLUICE_USAGE;
    }
    if (!request)
        return SLUICE_OK;
    sluice_status status = st_tree_parse(request, strlen(request), REQUEST_NODES_MAX, ret_tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX)
        return pf_fail(err, SLUICE_USAGE, "the request is not JSON: line %llu: %s", (unsigned long long)line, problem);
    PF_TRY(status);
    return op_request_decode(call, st_tree_root(*ret_tree), err);
}

static sluice_status run_request(sluice_graph *graph, op_call *call, const char *operation, const char *request,
                                 call_result *result, sluice_error *err)
{
    const sluice_call_options *options = result->options;
    pf_buffer events = {0};
    st_tree *tree = NULL;
    sluice_status status;
    call->path = options->path;
    call->snapshot = options->snapshot ? options->snapshot->snapshot : NULL;
    call->actor = options->actor;
    call->context = options->context;
    call->event = options->event;
    call->progress = options->event != NULL;
    call->cancelled = options->cancelled;
    if (graph && options->path)
        return pf_fail(err, SLUICE_USAGE, "a call has either a graph handle or a path");
    if (options->snapshot && options->snapshot->graph != graph)
        return pf_fail(err, SLUICE_USAGE, "the snapshot belongs to another graph handle");
    PF_GOTO(status, done, decode_request(call, operation, request, &tree, err));
    op_query_route(call);
    if (graph && options->cancelled && is_traversal(call)) {
        result->guard = &graph->guard;
        call->context = result;
        call->cancelled = poll_traversal;
        call->event = NULL; /* they send none */
        call->progress = false;
    }
    if (options->event && !options->cancelled && call->op == &op_search_def) {
        call->context = &events; // cppcheck-suppress autoVariables
        call->event = defer_event;
    }
    PF_GOTO(status, done, pf_output_open_sink(take_output, result, &call->out, err));
    PF_GOTO(status, done, lib_run_with(graph, call, options->inputs, options->input_count, err));
    status = pf_output_flush(call->out, err);
    if (status != SLUICE_OK)
        op_mark_committed(call, err);
done:
    (void)pf_output_close(call->out, false, NULL); /* flushed already, unless the call has failed */
    for (size_t at = 0; options->event && at < events.length; at += strlen((const char *)events.data + at) + 1)
        options->event(options->context, (const char *)events.data + at);
    pf_buffer_free(&events);
    st_tree_free(tree);
    return status;
}

sluice_status lib_call(sluice_graph *graph, op_call *call, const char *operation, const char *request,
                       const sluice_call_options *options, char **ret_result, size_t *ret_length, sluice_error *err)
{
    static const sluice_call_options defaults = {.size = sizeof defaults};
    pf_buffer kept = {0};
    call_result result = {options ? options : &defaults, .kept = ret_result ? &kept : NULL};
    sluice_error failure = {0};
    sluice_status status;
    if (result.options->size == sizeof defaults) {
        status = run_request(graph                      ? graph
                             : result.options->snapshot ? result.options->snapshot->graph
                                                        : NULL,
                             call, operation, request, &result, &failure);
        lib_release_inputs(result.options->inputs, result.options->input_count);
    } else {
        status = pf_fail(&failure, SLUICE_USAGE, "options->size must be sizeof(sluice_call_options)");
    }
    op_request_free(call);
    if (kept.data)
        kept.data[kept.length] = '\0';
    if (ret_result)
        *ret_result = (char *)kept.data;
    if (ret_length)
        *ret_length = kept.length;
    if (status != SLUICE_OK && err)
        *err = failure;
    return status;
}

sluice_status lib_call_refused(sluice_status status, const sluice_call_options *options, char **ret_result)
{
    if (options && options->size == sizeof *options)
        lib_release_inputs(options->inputs, options->input_count);
    if (ret_result)
        *ret_result = NULL;
    return status;
}

sluice_status sluice_call(sluice_graph *graph, const char *operation, const char *request,
                          const sluice_call_options *options, char **ret_result, size_t *ret_length, sluice_error *err)
{
    return lib_call(graph, &(op_call){0}, operation, request, options, ret_result, ret_length, err);
}

void sluice_error_spell(sluice_error *err, sluice_spelling spelling)
{
    if (err)
        op_spell_error(err, spelling);
}

const char *sluice_error_reason(const sluice_error *err)
{
    return pf_reason_name(pf_reason_of(err));
}
