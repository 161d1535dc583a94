/*
 * What a statement sees does not depend on how rows are stored. Random writes are applied to a model and to graphs with
 * each kind of key, and every way of finding nodes and edges must agree with the model: on pending rows, rows in the log,
 * staged rows, and with adjacency over some of them.
 */
#include "adapters/maintain/maintain.h"
#include "adapters/query/statement.h"
#include "query/graph/graph_impl.h"
#include "statement_fixture.h"
#include "tests/support/graph_fixture.h"
#include "tests/support/seeds.h"
#include <stdio.h>

#define NODES 7

static uint64_t run_seed; /* SLUICE_SEED */

typedef struct model {
    bool exists[NODES];
    int edges[NODES][NODES], weight[NODES][NODES]; /* how many, and their sum */
} model;

static const char *const keys[] = {"\"key\":\"n\",", "\"key\":\"s\",", "\"key\":[\"s\",\"n\"],",
                                   "\"unique\":[[\"n\"]],"};

#define NODE(name, number) "(" name ":P {n: " number ", s: 'k' + " number "})"

static void change(st_graph *graph, const co_query_options *options, model *want, uint64_t *seed, bool keyless)
{
    const int a = (int)fixture_below(seed, NODES), b = (int)fixture_below(seed, NODES),
              kind = (int)fixture_below(seed, 12);
    const int weight = (int)fixture_below(seed, 100);
    const char *action = "CREATE (a)-[:E {w: w}]->(b)";
    char text[512];
    if (!want->exists[a] && keyless && options->transaction) /* it could have no edges yet */
        return;
    if (!want->exists[a]) {
        want->exists[a] = true;
        (void)snprintf(text, sizeof text, "WITH %d AS x MERGE " NODE("a", "x"), a);
        assert_int_equal(expect_rows(graph, text, options, "").changes.nodes_created, 1);
        return;
    }
    if (!want->exists[b])
        return;
    if (kind == 0) {
        action = "DETACH DELETE a";
        want->exists[a] = false;
        for (int i = 0; i < NODES; i++)
            want->edges[a][i] = want->edges[i][a] = want->weight[a][i] = want->weight[i][a] = 0;
    } else if (kind == 1) {
        action = "MATCH (a)-[e]->(b) DELETE e";
        want->edges[a][b] = want->weight[a][b] = 0;
    } else if (kind == 2) {
        action = "MATCH (b)<-[e]-(a) SET e.w = w";
        want->weight[a][b] = want->edges[a][b] * weight;
    } else if (kind == 3) {
        action = "SET a.v = w"; /* moves the row */
    } else {
        want->edges[a][b]++;
        want->weight[a][b] += weight;
    }
    (void)snprintf(
        text, sizeof text,
        "WITH %d AS x, %d AS y, %d AS w MATCH " NODE("a", "x") ", " NODE("b", "y") " WITH a, b, w LIMIT 1 %s", a, b,
        weight, action);
    (void)expect_rows(graph, text, options, "");
}

static void compare(st_graph *graph, const co_query_options *options, const model *want)
{
    static const char *const ways[] = {
        "MATCH (a:P) WITH a LIMIT 99 MATCH (a)-[e]->(b)",
        "UNWIND range(0, 9) AS x MATCH " NODE("b", "x") " WITH b LIMIT 99 MATCH (b)<-[e:E]-(a)",
        "MATCH (a), (b) WITH a, b LIMIT 99 MATCH (a)-[e]->(b)",
        "UNWIND range(0, 9) AS x MATCH (c:P {n: x})-[e]-() WITH DISTINCT e WITH e, startNode(e) AS a, endNode(e) AS b",
        "MATCH (c) WITH elementId(c) AS id MATCH (a) WHERE elementId(a) = id MATCH (a)-[e]->(b) WHERE b.n >= 0",
    };
    char rows[2048] = "", text[512];
    size_t length = 0;
    int nodes = 0, ends = 0;
    for (int a = 0; a < NODES; a++) {
        nodes += want->exists[a];
        for (int b = 0; b < NODES; b++) {
            ends += want->edges[a][b] * (a == b ? 1 : 2);
            if (want->edges[a][b] > 0)
                length += (size_t)snprintf(rows + length, sizeof rows - length, "%s[%d,%d,%d,%d]", length ? "\n" : "",
                                           a, b, want->edges[a][b], want->weight[a][b]);
        }
    }
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        (void)snprintf(text, sizeof text, "%s RETURN a.n AS x, b.n AS y, count(e), sum(e.w) ORDER BY x, y", ways[i]);
        (void)expect_rows(graph, text, options, rows);
    }
    (void)snprintf(rows, sizeof rows, "[%d,%d]", nodes, ends);
    (void)expect_rows(graph, "RETURN COUNT { MATCH (:P) }, COUNT { MATCH ()--() }", options, rows);
}

static void build_adjacency(st_graph *graph)
{
    sluice_error err = {0};
    co_maintain_result result = {0};
    ASSERT_OK(
        co_maintain_inline(graph, &(co_maintain_options){.kind = CO_INDEX, .operation = pf_id_new()}, &result, &err));
    co_maintain_result_free(&result);
}

static void run_layout(const char *key, bool edge_key, uint64_t seed)
{
    sluice_error err = {0};
    char schema[512];
    model want = {0};
    (void)snprintf(schema, sizeof schema,
                   "{\"nodes\":{\"P\":{%s\"properties\":{\"n\":\"int32\",\"s\":\"string\",\"v\":\"int64?\"}}},"
                   "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",%s\"w\":\"int64\"}}}}",
                   key, edge_key ? "\"key\":[\"_id\"],\"properties\":{\"_id\":\"int64\"," : "\"properties\":{");
    pf_sim_disk *disk = statement_disk(schema, NULL);
    st_graph *graph = statement_open(disk);
    for (int round = 0; round < 8; round++) {
        co_query_options options = {0};
        assert_int_equal(setenv("SLUICE_NO_ATTACH", round % 4 == 1 || round % 4 == 2 ? "1" : "0", 1), 0);
        if (round % 2 == 1)
            ASSERT_OK(co_transaction_begin(graph, NULL, NULL, &options.transaction, &err));
        for (int i = 0; i < 14; i++)
            change(graph, &options, &want, &seed, strstr(key, "unique"));
        compare(graph, &options, &want);
        if (options.transaction)
            ASSERT_OK(co_transaction_commit(options.transaction, &(co_commit_options){0}, &(co_receipt){0}, &err));
        co_transaction_close(options.transaction);
        if (round % 3 == 2)
            build_adjacency(graph);
        compare(graph, NULL, &want);
    }
    expect_intact(graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

static void every_layout_agrees_with_the_model(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < (getenv("SLUICE_LONG") ? 800 : 8); i++)
        run_layout(keys[i % 4], i / 4 % 2, run_seed + i + 1);
}

/* Were the last reads large enough to use each way to find edges, unless a test switch prevents it? */
static void expect_large(st_graph *graph)
{
    sluice_error err = {0};
    ad_session *session = NULL;
    ASSERT_OK(ad_session_of(graph, &session, &err));
    assert_non_null(session->graph);
    for (size_t i = 0; i < session->graph->tables.count; i++) {
        const qy_table *table = session->graph->tables.items[i];
        if (!table->type->edge)
            continue;
        assert_true(st_table_reader_fragments(table->reader) > 1);
        assert_true(getenv("SLUICE_TEST_EQUAL_HASHES") || st_topology_is_ready(&table->links->topology));
    }
}

/* A read of a few hundred edges joins their table. A transaction without topologies is the reference. */
static void expect_join_like_probes(st_graph *graph)
{
    static const char *const patterns[] = {"(a:P) WITH a LIMIT 999 MATCH (a)-[e]->(b)",
                                           "(b) WITH b LIMIT 999 MATCH (b)<-[e]-(a)", "(a:P)-[e:E]-(b)-[:E]-(a)",
                                           "(a:P)-[e:E]->(b)-[:F]->()"};
    sluice_error err = {0};
    co_query_options probing = {0};
    char text[256];
    ASSERT_OK(co_transaction_begin(graph, NULL, NULL, &probing.transaction, &err));
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        (void)snprintf(text, sizeof text, "MATCH %s RETURN count(*), sum(e.w * (1000 * a.n + b.n))", patterns[i]);
        assert_int_equal(setenv("SLUICE_TEST_WITHOUT", "topology", 1), 0);
        const answer probed = expect_rows(graph, text, &probing, NULL);
        assert_int_equal(unsetenv("SLUICE_TEST_WITHOUT"), 0);
        assert_int_not_equal(probed.rows[1], '0');
        (void)expect_rows(graph, text, NULL, probed.rows);
    }
    expect_large(graph);
    co_transaction_close(probing.transaction);
}

static void joined_tables_agree_with_probes(void **state)
{
    uint64_t seed = run_seed + 1;
    (void)state;
    for (size_t layout = 0; layout < sizeof keys / sizeof *keys; layout++) {
        char schema[512], text[256];
        (void)snprintf(schema, sizeof schema,
                       "{\"nodes\":{\"P\":{%s\"properties\":{\"n\":\"int32\",\"s\":\"string\",\"v\":\"int64?\"}},"
                       "\"Q\":{\"key\":\"n\",\"properties\":{\"n\":\"int64\"}}},"
                       "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{\"w\":\"int64\"}},"
                       "\"F\":{\"from\":\"P\",\"to\":\"Q\",\"properties\":{\"w\":\"int64\"}}}}",
                       keys[layout]);
        assert_int_equal(setenv("SLUICE_NO_ATTACH", "1", 1), 0); /* rows in the log get no adjacency */
        pf_sim_disk *disk =
            statement_disk(schema, "UNWIND range(0, 79) AS x CREATE " NODE("a", "x") ", (:Q {n: 79 - x})");
        st_graph *graph = statement_open(disk);
        /* Weight 1 gives loops, and weights 3 and 5 give parallel edges. */
        (void)snprintf(text, sizeof text,
                       "MATCH (a:P) UNWIND range(1, 5) AS w WITH a, w, (9 - (w - 4) * (w - 4)) * %d AS step "
                       "MATCH (b:P {n: (a.n + (a.n + 1) * step %% 997) %% 80}), (q:Q {n: b.n}) "
                       "CREATE (a)-[:E {w: w}]->(b), (a)-[:F {w: w}]->(q)",
                       1 + (int)fixture_below(&seed, 996));
        (void)expect_rows(graph, text, NULL, "");
        build_adjacency(graph);
        assert_int_equal(setenv("SLUICE_NO_ATTACH", "0", 1), 0);
        (void)expect_rows(graph, "MATCH (a:P) WHERE a.n IN [0, 7, 79] DETACH DELETE a", NULL, "");
        (void)expect_rows(graph, "MATCH (a:P)-[e {w: 2}]->() WHERE a.n % 9 = 1 SET a.v = 1, e.w = 6", NULL, "");
        expect_join_like_probes(graph);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_layout_agrees_with_the_model),
                                       cmocka_unit_test(joined_tables_agree_with_probes)};
    run_seed = test_seed();
    print_message("SLUICE_SEED=%llu\n", (unsigned long long)run_seed);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
