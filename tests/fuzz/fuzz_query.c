/*
 * A statement of any bytes, run on a small open graph without a commit: it gives rows, or is refused for a reason.
 */
#include "adapters/registry.h"
#include "query/query.h"
#include "query/syntax/lexer.h"
#include "query/value/convert.h"
#include "store/state/init.h"
#include "support.h"

static const char text_of_schema[] =
    "{\"open\":true,\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
static const char setup[] =
    "CREATE (a:P {id: 1, s: 'x'})-[:T {w: 1.5}]->(b:P:Q {id: 2, l: [1, 2]})-[:T]->(c)-[:U]->(a), "
    "(a)-[:T]->(b), (c)-[:T]->(c)";
static const char parameters[] = "{\"n\":1,\"s\":\"x\",\"l\":[1,null,\"a\"],\"m\":{\"id\":3}}";

static st_snapshot *empty_snapshot(void)
{
    static st_snapshot *snapshot;
    pf_sim_disk *disk = NULL;
    pf_volume *volume = NULL;
    st_schema *schema = NULL;
    st_graph *graph = NULL;
    pf_id id;
    if (snapshot)
        return snapshot;
    pf_sim_world_install(1);
    fuzz_demand(pf_sim_disk_new(1, &disk, NULL) == SLUICE_OK);
    fuzz_demand(pf_sim_actor(disk, "g", &volume, NULL) == SLUICE_OK);
    fuzz_demand(st_schema_parse(text_of_schema, sizeof text_of_schema - 1, "schema", &schema, NULL) == SLUICE_OK);
    fuzz_demand(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &id, NULL) == SLUICE_OK);
    pf_volume_close(volume);
    st_schema_free(schema);
    fuzz_demand(pf_sim_actor(disk, "g", &volume, NULL) == SLUICE_OK);
    fuzz_demand(co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, NULL) == SLUICE_OK);
    fuzz_demand(st_snapshot_open(graph, "main", NULL, &snapshot, NULL) == SLUICE_OK);
    return snapshot;
}

/* Prints every value, so that a sanitizer sees those whose memory has been released. */
static sluice_status execute(qy_graph *graph, const char *text, size_t length, sluice_error *err)
{
    pf_arena arena = {0};
    pf_buffer printed = {0};
    qy_context cx = {.arena = &arena, .graph = graph, .err = err};
    qy_options options = {.memory_bytes = 8 << 20, .max_steps = 20000};
    qy_statement *statement = NULL;
    qy_run *run = NULL;
    qy_changes changes;
    const qy_value *row = NULL;
    qy_warning_list warnings;
    sluice_status status;
    PF_GOTO(status, done, qy_from_json(&cx, parameters, sizeof parameters - 1, QY_JSON_PLAIN, &options.parameters));
    PF_GOTO(status, done, qy_prepare(NULL, text, length, &statement, err));
    PF_GOTO(status, done, qy_start(statement, graph, &options, &run, err));
    do {
        PF_GOTO(status, done, qy_next(run, &row, err));
        for (size_t i = 0; row && i < qy_describe(statement)->column_count; i++, printed.length = 0)
            PF_GOTO(status, done, qy_to_literal(&cx, row[i], &printed));
    } while (row);
    qy_warnings(run, &warnings);
    status = qy_graph_end(graph, &changes, err);
done:
    qy_finish(run);
    qy_release(statement);
    qy_context_free(&cx);
    pf_buffer_free(&printed);
    pf_arena_free(&arena);
    return status;
}

/* The shell's splitter must stop at the lexer's first semicolon. */
static void check_splitter(const char *text, size_t size)
{
    qy_tokens tokens = {0};
    fuzz_demand(qy_tokenize(text, size, &tokens, NULL) == SLUICE_OK);
    const qy_token *token = tokens.items;
    while (token->kind != ';' && token->kind != QY_T_END)
        token++;
    fuzz_demand(qy_statement_length(text, size) == (token->kind == ';' ? token->end : 0));
    PF_ARRAY_FREE(&tokens);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    st_snapshot *snapshot = empty_snapshot();
    const pf_id operation = {0};
    qy_graph *graph = NULL;
    sluice_error err = {0};
    check_splitter((const char *)data, size);
    fuzz_demand(qy_graph_open(snapshot, &operation, &graph, &err) == SLUICE_OK);
    fuzz_demand(execute(graph, setup, sizeof setup - 1, &err) == SLUICE_OK);
    sluice_status status = execute(graph, (const char *)data, size, &err);
    fuzz_demand(status != SLUICE_INTERNAL && status != SLUICE_CORRUPT && status != SLUICE_IO);
    fuzz_demand(status == SLUICE_OK || (err.code == status && err.text[0]));
    qy_graph_close(graph);
    return 0;
}
