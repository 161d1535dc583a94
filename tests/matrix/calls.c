/* Rows of the table of writers, as calls (calls.h). */
#include "calls.h"
#include "adapters/cluster_worker.h"
#include "cli/command.h"
#include "lib/call.h"
#include "ops/cypher/statement.h"
#include "platform/check.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_MAX 32u
#define TEXT_MAX  512u

typedef struct arguments {
    sluice_graph *graph;
    const char *const *operands; /* at first all words after the name; for a function, the operands after GRAPH */
    uint32_t count;
    pf_buffer file; /* for read_operand */
    sluice_write_options write;
    sluice_receipt *receipt;
} arguments;

static sluice_status read_operand(arguments *a, sluice_error *err)
{
    return pf_input_read_all(a->operands[0], 1u << 20, &a->file, err);
}

/* FILE */
static sluice_status call_commit(arguments *a, sluice_error *err)
{
    sluice_batch *batch = NULL;
    PF_TRY(read_operand(a, err));
    PF_TRY(sluice_batch_new(&batch, err));
    sluice_status status = sluice_batch_json(batch, (const char *)a->file.data, a->file.length, err);
    if (status == SLUICE_OK)
        status = sluice_commit(a->graph, batch, &a->write, a->receipt, err);
    sluice_batch_free(batch);
    return status;
}

/* FILE */
static sluice_status call_schema_apply(arguments *a, sluice_error *err)
{
    PF_TRY(read_operand(a, err));
    return sluice_schema_apply(a->graph, (const char *)a->file.data, a->file.length, false, &a->write, a->receipt, err);
}

/* TYPE FILE */
static sluice_status call_load(arguments *a, sluice_error *err)
{
    const sluice_input input = {.type = a->operands[0], .path = a->operands[1]};
    return sluice_load(a->graph, &input, 1, SLUICE_LOAD_SYNC, &a->write, a->receipt, err);
}

/* TYPE FILE */
static sluice_status call_load_with(arguments *a, sluice_error *err)
{
    const sluice_input input = {.type = a->operands[0], .path = a->operands[1]};
    const sluice_load_options how = {.mode = SLUICE_LOAD_UPSERT, .skip_bad_rows = true, .ignore_unknown = true};
    return sluice_load_with(a->graph, &input, 1, &how, &a->write, a->receipt, err);
}

/* BRANCH */
static sluice_status call_merge(arguments *a, sluice_error *err)
{
    sluice_merge_receipt merged;
    PF_TRY(sluice_merge(a->graph, a->operands[0], SLUICE_MERGE_FAIL, false, &a->write, NULL, NULL, &merged, err));
    *a->receipt = merged.receipt;
    return SLUICE_OK;
}

/* PLACE */
static sluice_status call_revert(arguments *a, sluice_error *err)
{
    return sluice_revert(a->graph, a->operands[0], &a->write, a->receipt, err);
}

static sluice_status run_statements(arguments *a, sluice_query_options options, sluice_error *err)
{
    options.size = sizeof options;
    for (uint32_t i = 0; i < a->count; i++) {
        sluice_result *result = NULL;
        PF_TRY(sluice_query(a->graph, a->operands[i], NULL, &options, &result, err));
        sluice_result_receipt(result, a->receipt);
        sluice_result_close(result);
    }
    return SLUICE_OK;
}

/* STATEMENT */
static sluice_status call_query(arguments *a, sluice_error *err)
{
    return run_statements(a, (sluice_query_options){.write = a->write}, err);
}

/* STATEMENT... */
static sluice_status call_transaction(arguments *a, sluice_error *err)
{
    sluice_transaction *transaction = NULL;
    PF_TRY(sluice_transaction_begin(a->graph, NULL, a->write.operation, &transaction, err));
    sluice_status status = run_statements(a, (sluice_query_options){.transaction = transaction}, err);
    if (status == SLUICE_OK)
        status = sluice_transaction_commit(transaction, &a->write, a->receipt, err);
    sluice_transaction_close(transaction);
    return status;
}

static void take_receipt(void *context, const char *event)
{
    sluice_receipt *receipt = context;
    st_tree *tree = NULL;
    PF_ALWAYS(st_tree_parse(event, strlen(event), 256, &tree, &(const char *){NULL}, &(uint64_t){0}, NULL) ==
              SLUICE_OK);
    const st_node *root = st_tree_root(tree);
    if (strcmp(st_node_member(root, "event")->text, "receipt") == 0) {
        receipt->committed = st_node_member(root, "committed")->boolean;
        receipt->repeated = st_node_member(root, "repeated")->boolean;
        lib_copy_id(st_node_member(root, "commit"), receipt->commit);
    }
    st_tree_free(tree);
}

/* A JSON object of two or three members, given as names and values. NULL values are left out; none needs escapes. */
static const char *request_of(char text[TEXT_MAX], const char *const members[6])
{
    size_t length = 0;
    for (unsigned i = 0; i < 6; i += 2) {
        if (members[i + 1])
            length += (size_t)snprintf(text + length, TEXT_MAX - length, "%c\"%s\":\"%s\"", i ? ',' : '{', members[i],
                                       members[i + 1]);
        PF_ALWAYS(length + 2 <= TEXT_MAX);
    }
    memcpy(text + length, "}", 2);
    return text;
}
#define REQUEST(...) request_of((char[TEXT_MAX]){0}, (const char *[6]){__VA_ARGS__})

/* OPERATION FIELD VALUE */
static sluice_status call_by_name(arguments *a, sluice_error *err)
{
    const sluice_call_options options = {.size = sizeof options, .context = a->receipt, .event = take_receipt};
    return sluice_call(
        a->graph, a->operands[0],
        REQUEST(a->operands[1], a->operands[2], "op_id", a->write.operation, "if_head", a->write.if_head), &options,
        NULL, NULL, err);
}

typedef struct workers {
    st_graph *graph; /* the driver's own: the simulated disk injects faults only into that handle */
    pf_buffer results[CO_BATCHES_MAX];
} workers;

static bool run_tasks(void *context, const char *const *tasks, size_t count, const char **results)
{
    workers *own = context;
    const co_cluster_worker worker = {.graph = own->graph, .release = sluice_version()};
    for (size_t i = 0; i < count; i++) {
        own->results[i].length = 0;
        if (ad_cluster_serve(&worker, tasks[i], &own->results[i], NULL) == SLUICE_OK)
            results[i] = (const char *)own->results[i].data; /* else the task comes again */
    }
    return true;
}

/* MODE, and TYPE FILE for each part */
static sluice_status load_parts(arguments *a, workers *helpers, sluice_error *err)
{
    const sluice_call_options options = {.size = sizeof options, .context = a->receipt, .event = take_receipt};
    const uint32_t count = a->count / 2;
    char *results[WORDS_MAX] = {0};
    sluice_parts *parts = NULL;
    sluice_status status = sluice_parts_begin(a->graph, NULL, a->write.operation, count, &parts, err);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        const sluice_input input = {.type = a->operands[2 * i + 1], .path = a->operands[2 * i + 2]};
        const sluice_call_options part = {.size = sizeof part, .inputs = &input, .input_count = 1};
        status = sluice_parts_stage(a->graph, sluice_parts_ticket(parts), i, REQUEST("mode", a->operands[0]), &part,
                                    &results[i], err);
    }
    const char *request = REQUEST("mode", a->operands[0], "if_head", a->write.if_head, "message", a->write.message);
    if (status == SLUICE_OK)
        status = helpers
                     ? sluice_parts_commit_with(parts, (const char *const *)results, count, run_tasks, helpers, request,
                                                &options, NULL, err)
                     : sluice_parts_commit(parts, (const char *const *)results, count, request, &options, NULL, err);
    sluice_parts_close(parts);
    for (uint32_t i = 0; i < count; i++)
        sluice_free(results[i]);
    return status;
}

static sluice_status call_parts(arguments *a, sluice_error *err)
{
    return load_parts(a, NULL, err);
}

static void free_results(workers *own)
{
    for (size_t i = 0; i < CO_BATCHES_MAX; i++)
        pf_buffer_free(&own->results[i]);
}

/* OPERATION, and a member of its request as JSON */
static sluice_status call_maintain_with(arguments *a, sluice_error *err)
{
    const sluice_call_options options = {.size = sizeof options, .context = a->receipt, .event = take_receipt};
    const char *common = REQUEST("message", a->write.message ? a->write.message : "upkeep", "op_id", a->write.operation,
                                 "if_head", a->write.if_head);
    workers own = {.graph = a->graph->graph};
    char request[2 * TEXT_MAX];
    (void)snprintf(request, sizeof request, "{%s,%s", a->operands[1], common + 1);
    sluice_status status =
        sluice_maintain_with(a->graph, a->operands[0], run_tasks, &own, request, &options, NULL, err);
    free_results(&own);
    return status;
}

static sluice_status call_parts_with(arguments *a, sluice_error *err)
{
    workers own = {.graph = a->graph->graph};
    sluice_status status = load_parts(a, &own, err);
    free_results(&own);
    return status;
}

/* Runs a step of a held load, and copies the ids with these names from its result. */
static sluice_status call_step(arguments *a, const char *step, const char *request, const sluice_input *input,
                               const char *const *names, char ret_ids[][PF_ID_TEXT], sluice_error *err)
{
    const sluice_call_options options = {.size = sizeof options,
                                         .context = a->receipt,
                                         .event = take_receipt,
                                         .inputs = input,
                                         .input_count = input != NULL};
    char *result = NULL;
    st_tree *tree = NULL;
    sluice_status status = sluice_call(a->graph, step, request, &options, &result, NULL, err);
    if (status == SLUICE_OK)
        status = st_tree_parse(result, strlen(result), 256, &tree, &(const char *){NULL}, &(uint64_t){0}, err);
    for (size_t i = 0; status == SLUICE_OK && names && names[i]; i++)
        lib_copy_id(st_node_member(st_tree_root(tree), names[i]), ret_ids[i]);
    st_tree_free(tree);
    sluice_free(result);
    return status;
}

static sluice_status stage_and_commit(arguments *a, const char *load, const char *operation, sluice_error *err)
{
    char results[2][PF_ID_TEXT], request[2 * TEXT_MAX];
    for (uint32_t i = 0; i < 2; i++) {
        const sluice_input input = {.type = a->operands[2 * i + 1], .path = a->operands[2 * i + 2]};
        (void)snprintf(request, sizeof request, "{\"part\":%u,%s", i,
                       REQUEST("load", load, "mode", a->operands[0]) + 1);
        PF_TRY(call_step(a, "parts_stage", request, &input, (const char *[]){"result", NULL}, &results[i], err));
    }
    PF_TRY(call_step(a, "parts_renew", REQUEST("load", load), NULL, NULL, NULL, err));
    (void)snprintf(request, sizeof request, "{\"load\":\"%s\",\"op_id\":\"%s\",\"results\":[\"%s\",\"%s\"],%s", load,
                   operation, results[0], results[1],
                   REQUEST("mode", a->operands[0], "if_head", a->write.if_head, "message", a->write.message) + 1);
    return call_step(a, "parts_commit", request, NULL, NULL, NULL, err);
}

/* MODE TYPE FILE TYPE FILE. The hold expires at once, so that gc cleans up after a kill. Until then a lock keeps the load. */
static sluice_status call_held_parts(arguments *a, sluice_error *err)
{
    char ids[2][PF_ID_TEXT], request[2 * TEXT_MAX];
    co_attempt attempt = {0};
    pf_id load;
    (void)snprintf(request, sizeof request, "{\"parts\":2,\"idle_seconds\":0,%s",
                   REQUEST("branch", "main", "op_id", a->write.operation) + 1);
    PF_TRY(call_step(a, "parts_begin", request, NULL, (const char *[]){"load", "operation_id", NULL}, ids, err));
    PF_ALWAYS(pf_id_parse(ids[0], &load));
    sluice_status status = co_attempt_join(a->graph->graph, &load, &attempt, err);
    if (status == SLUICE_OK)
        status = stage_and_commit(a, ids[0], ids[1], err);
    co_attempt_leave(&attempt);
    (void)call_step(a, "parts_end", REQUEST("load", ids[0]), NULL, NULL, NULL, NULL); /* or else the load expires */
    return status;
}

static const struct {
    const char *name;
    sluice_status (*call)(arguments *a, sluice_error *err);
} functions[] = {
    {"sluice_call", call_by_name},
    {"sluice_call_parts", call_held_parts},
    {"sluice_commit", call_commit},
    {"sluice_load", call_load},
    {"sluice_load_with", call_load_with},
    {"sluice_maintain_with", call_maintain_with},
    {"sluice_merge", call_merge},
    {"sluice_parts_commit", call_parts},
    {"sluice_parts_commit_with", call_parts_with},
    {"sluice_query", call_query},
    {"sluice_revert", call_revert},
    {"sluice_schema_apply", call_schema_apply},
    {"sluice_transaction_commit", call_transaction},
};

static sluice_status call_function(const char *name, arguments *a, sluice_error *err)
{
    static const op_field flags[] = {
        {.name = "op-id", .kind = OP_TEXT}, {.name = "if-head", .kind = OP_TEXT}, {.name = "message", .kind = OP_TEXT}};
    const char *operands[WORDS_MAX] = {0};
    cli_arguments parsed = {0};
    arguments own = *a;
    size_t i = 0;
    for (; strcmp(functions[i].name, name) != 0; i++)
        PF_ALWAYS(i + 1 < sizeof functions / sizeof *functions);
    PF_TRY(cli_parse(flags, 3, (char *const *)(uintptr_t)a->operands, a->count, operands, &parsed, err));
    own.operands = operands + 1;
    own.count = parsed.operand_count - 1;
    own.write = (sluice_write_options){.operation = a->write.operation ? a->write.operation : parsed.values[0].text,
                                       .if_head = parsed.values[1].text,
                                       .message = parsed.values[2].text};
    sluice_status status = functions[i].call(&own, err);
    pf_buffer_free(&own.file);
    return status;
}

static int discard(void *context, const void *bytes, size_t length)
{
    (void)context, (void)bytes, (void)length;
    return 0;
}

/* The command's own parser makes the request, and the library runs it without workers. */
static sluice_status call_command(const cli_command *command, arguments *a, sluice_error *err)
{
    const char *operands[WORDS_MAX] = {0};
    cli_run run = {.command = command};
    sluice_status status;
    run.option_count = cli_options(command, run.options);
    PF_GOTO(status, done,
            cli_parse(run.options, run.option_count, (char *const *)(uintptr_t)a->operands, a->count, operands,
                      &run.arguments, err));
    PF_GOTO(status, done, cli_bind(&run, err));
    op_query_route(&run.call);
    if (a->write.operation && op_field_index(run.call.op, "op-id") >= 0)
        op_set(&run.call, "op-id")->id = op_id_of_text(a->write.operation);
    PF_GOTO(status, done, pf_output_open_sink(discard, NULL, &run.call.out, err));
    PF_GOTO(status, done, lib_run(a->graph, &run.call, err));
    lib_fill_receipt(&run.call, a->receipt);
done:
    (void)pf_output_close(run.call.out, false, NULL);
    op_request_free(&run.call);
    pf_buffer_free(&run.text);
    return status;
}

sluice_status matrix_call(sluice_graph *graph, const char *const *words, const char *operation,
                          sluice_receipt *ret_receipt, sluice_error *err)
{
    const cli_command *command = cli_find_command(words[0]);
    arguments a = {.graph = graph, .operands = words + 1, .write.operation = operation, .receipt = ret_receipt};
    while (a.operands[a.count])
        a.count++;
    PF_ALWAYS(a.count < WORDS_MAX);
    *ret_receipt = (sluice_receipt){0};
    return command ? call_command(command, &a, err) : call_function(words[0], &a, err);
}
