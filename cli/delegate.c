/* See cli/delegate.h. */
#include "cli/delegate.h"
#include "ops/cypher/statement.h"
#include "ops/write/parts.h"
#include "platform/failpoint.h"
#include "store/value/scalar.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VERSION, GRAPH, ACTOR, OPERATION, REQUEST, FIRST_INPUT };
enum { INPUT_TYPE, INPUT_KIND, INPUT_SOURCE, PER_INPUT };

#define REQUEST_MAX ((size_t)1 << 30)   /* bytes */
#define NODES_MAX   (UINT32_C(1) << 21) /* more than a load has parts */

typedef char stream_name[300];

/* This fails only if the caller has died, which interrupts the command (CLI_ENDS_WITH_PARENT). An armed write goes on. */
static void send_event(void *context, const char *json)
{
    (void)context;
    (void)fprintf(stderr, "%s\n", json);
    (void)fflush(stderr);
}

static sluice_status read_input(char *const *arguments, op_input *input, stream_name name, sluice_error *err)
{
    int64_t descriptor = 0;
    *input = (op_input){.type = arguments[INPUT_TYPE], .path = arguments[INPUT_SOURCE]};
    if (strcmp(arguments[INPUT_KIND], "file") == 0)
        return SLUICE_OK;
    if (st_parse_i64(input->path, strlen(input->path), &descriptor) != ST_PARSE_OK || descriptor < 0 ||
        descriptor > INT_MAX)
        return pf_fail(err, SLUICE_USAGE, "an Arrow input is not a descriptor");
    (void)snprintf(name, sizeof(stream_name), "stream of %s", input->type);
    input->path = name;
    return pf_scratch_adopt((int)descriptor, &input->arrow, err);
}

static sluice_status run_text(op_call *call, const char *request, size_t length, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    sluice_status status = st_tree_parse(request, length, NODES_MAX, &tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX)
        return pf_fail(err, SLUICE_USAGE, "the request is not JSON: %s", problem);
    PF_TRY(status);
    PF_GOTO(status, done, op_request_decode(call, st_tree_root(tree), err));
    op_query_route(call);
    PF_GOTO(status, done, pf_output_open("-", PF_OUTPUT_REPLACE, &call->out, err));
    PF_GOTO(status, done, op_run(call, err));
    status = pf_output_flush(call->out, err);
done:
    (void)pf_output_close(call->out, false, NULL); /* a failed merge or verify has a result too */
    op_request_free(call);
    st_tree_free(tree);
    return status;
}

static sluice_status run_request(op_call *call, const char *request, sluice_error *err)
{
    pf_buffer text = {0};

    if (strcmp(request, "-") != 0)
        return run_text(call, request, strlen(request), err);
    sluice_status status = pf_input_read_all(request, REQUEST_MAX, &text, err);
    if (status == SLUICE_OK)
        status = run_text(call, (const char *)text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

static const op_def *find_operation(const char *name)
{
    return strcmp(name, "load_commit") == 0 ? &op_load_commit_def : op_find(name);
}

static sluice_status run(op_call *call, char *const *arguments, uint32_t count, sluice_error *err)
{
    call->op = count >= FIRST_INPUT ? find_operation(arguments[OPERATION]) : NULL;
    if (!call->op || strcmp(arguments[VERSION], SLUICE_VERSION) != 0 || (count - FIRST_INPUT) % PER_INPUT != 0)
        return pf_fail(err, SLUICE_USAGE, "the command is version " SLUICE_VERSION " and does not match the library");
    call->path = arguments[GRAPH];
    call->actor = arguments[ACTOR];
    call->input_count = (count - FIRST_INPUT) / PER_INPUT;
    op_input *inputs = calloc((size_t)call->input_count + 1, sizeof *inputs);
    stream_name *names = calloc((size_t)call->input_count + 1, sizeof *names);
    sluice_status status = inputs && names ? pf_failpoints_init(err) : pf_fail_memory(err);
    for (size_t i = 0; i < call->input_count && status == SLUICE_OK; i++)
        status = read_input(&arguments[FIRST_INPUT + i * PER_INPUT], &inputs[i], names[i], err);
    call->inputs = inputs;
    if (status == SLUICE_OK)
        status = run_request(call, arguments[REQUEST], err);
    for (size_t i = 0; inputs && i < call->input_count; i++)
        pf_scratch_close(inputs[i].arrow);
    free(inputs);
    free(names);
    return status;
}

int cli_delegate(char *const *arguments, uint32_t count)
{
    sluice_error err = {0};
    op_parts_call own = {.call = {.owns_process = true, .progress = true, .event = send_event}};
    op_call *call = &own.call;
    sluice_status status = run(call, arguments, count, &err);
    if (status != SLUICE_OK) {
        op_mark_committed(call, &err);
        op_send_error(call, &err);
    }
    return sluice_status_exit(status);
}
