/*
 * A topology gives the edges that lookups by key give, in the same order: after any commit, and at any past
 * state.
 */
#include "platform/failpoint.h"
#include "statement_fixture.h"
#include "store/edges/topology_impl.h"
#include "tests/support/seeds.h"
#include <stdio.h>

#define NODES(key) "{" key "\"properties\":{\"n\":\"int64\",\"s\":\"string\",\"v\":\"int64?\"}}"
#define SCHEMA(p, q)                                                                                                   \
    "{\"nodes\":{\"P\":" NODES(p) ",\"Q\":" NODES(                                                                     \
        q) "},\"edges\":{"                                                                                             \
           "\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{\"w\":\"int64\"}},"                                     \
           "\"F\":{\"from\":\"P\",\"to\":\"Q\",\"properties\":{\"w\":\"int64\"}}}}"
#define LINK(count)                                                                                                    \
    "UNWIND range($r, $r + " count ") AS i MATCH (a:P {n: i * i % 31}), (b:P {n: i % 37}), (c:Q {n: i % 40}) "         \
    "CREATE (a)-[:E {w: i}]->(b), (b)-[:F {w: i}]->(c)"

static const char *const schemas[] = {SCHEMA("\"key\":\"n\",", "\"key\":\"s\","), SCHEMA("\"key\":[\"s\",\"n\"],", "")};
static const char all_nodes[] =
    "UNWIND range(0, 39) AS n MERGE (:P {n: n, s: toString(n)}) MERGE (:Q {n: n, s: toString(n)})";
static const char *const writes[] = {
    all_nodes,
    LINK("0"),
    LINK("9"),
    "MATCH (a {n: $r % 40}) SET a.v = $r",
    "MATCH (a) WHERE a.n % 3 = $r % 3 SET a.v = $r",
    "MATCH (a {n: $r % 40}) DETACH DELETE a",
    "MATCH ()-[e]->() WHERE e.w % 100 = $r % 100 DELETE e",
    "MATCH ()-[e]->() WHERE e.w % 100 = $r % 100 SET e.w = $r",
};
static const char everything[] =
    "MATCH (a) WITH a ORDER BY a.n LIMIT 100 MATCH (a)-[e]-(b) "
    "WITH collect(a.n + 3 * e.w + 5 * b.n + coalesce(endNode(e).v, 0) + coalesce(b.v, 0) + COUNT { (b)-->(a) }) AS "
    "hops "
    "MATCH (:P)-->(:P)-[:F]->() WITH hops, count(*) AS paths "
    "RETURN paths, size(hops), reduce(digest = 0, hop IN hops | (31 * digest + hop) % 1000000007)";

static void write_with(st_graph *graph, const char *text, uint64_t number)
{
    char parameters[32];
    const int length = snprintf(parameters, sizeof parameters, "{\"r\":%u}", (unsigned)(number % 1000));
    (void)expect_rows(graph, text, &(co_query_options){.parameters = parameters, .parameters_length = (size_t)length},
                      "");
}

static answer read_anew(pf_sim_disk *disk, const char *without, const char *at, const char *rows)
{
    assert_int_equal(setenv("SLUICE_TEST_WITHOUT", without, 1), 0);
    st_graph *graph = statement_open(disk);
    const answer got = expect_rows(graph, everything, &(co_query_options){.at = at}, rows);
    st_graph_close(graph);
    assert_int_equal(unsetenv("SLUICE_TEST_WITHOUT"), 0);
    return got;
}

static pf_sim_disk *linked_disk(const char *schema)
{
    assert_int_equal(setenv("SLUICE_NO_ATTACH", "1", 1), 0);
    pf_sim_disk *disk = statement_disk(schema, all_nodes);
    st_graph *graph = statement_open(disk);
    write_with(graph, LINK("299"), 0);
    st_graph_close(graph);
    assert_int_equal(unsetenv("SLUICE_NO_ATTACH"), 0);
    return disk;
}

static unsigned count_topologies(st_graph *graph)
{
    const tp_handle *handle = st_graph_kept(graph, ST_KEPT_TOPOLOGIES)->data;
    unsigned count = 0;
    for (uint32_t i = 0; i < TP_CHAINS; i++)
        for (const tp_kept *kept = handle->chains[i]; kept; kept = kept->next)
            count += kept->base.fragments > 0;
    return count;
}

static void it_follows_every_snapshot(void **state)
{
    uint64_t random[2] = {test_seed()};
    (void)state;
    for (size_t i = 0; i < sizeof schemas / sizeof *schemas; i++) {
        pf_sim_disk *disk = linked_disk(schemas[i]);
        st_graph *graph = statement_open(disk);
        for (unsigned step = 0; step < 150; step++, random[1]++) { /* enough for each table to be compacted */
            const uint64_t draw = pf_xxh64_of(random, sizeof random);
            char past[16];
            (void)snprintf(past, sizeof past, "%u", 3 + (unsigned)(draw >> 40) % (step / 4 + 1));
            write_with(graph, writes[draw % (sizeof writes / sizeof *writes)], draw >> 8);
            if (step % 3 > 0)
                continue;
            const char *at = step % 15 == 0 ? past : NULL;
            const answer by_key = read_anew(disk, "topology", at, NULL);
            (void)expect_rows(graph, everything, &(co_query_options){.at = at}, by_key.rows);
            if (step % 12 == 0)
                (void)read_anew(disk, "", at, by_key.rows);
        }
        assert_true(count_topologies(graph) >= 2);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
    }
}

#define COUNT_EDGES "MATCH (:P {n: 1})-[:E]->() RETURN count(*)"

static void add_edge(st_graph *rival)
{
    write_with(rival, "MATCH (a:P {n: 1}), (b:P {n: 2}) CREATE (a)-[:E {w: $r}]->(b)", 1);
}

static void add_edge_after_plan(void *rival, pf_failpoint point)
{
    if (point != PF_FP_PREPARE_AFTER_PLAN)
        return;
    pf_failpoints_watch(NULL, NULL);
    add_edge(rival);
}

static void expect_conflict(bool after_plan)
{
    sluice_error err = {0};
    co_query_options options = {0};
    co_receipt receipt;
    pf_sim_disk *disk = linked_disk(schemas[0]);
    st_graph *graph = statement_open(disk), *rival = statement_open(disk);
    ASSERT_OK(co_transaction_begin(graph, NULL, NULL, &options.transaction, &err));
    (void)expect_rows(graph, "MATCH (:P {n: 1})-[:E]->() WITH count(*) AS c CREATE (:Q {n: c, s: ''}) RETURN c",
                      &options, "[19]");
    assert_int_equal(count_topologies(graph), 1);
    if (after_plan)
        pf_failpoints_watch(add_edge_after_plan, rival);
    else
        add_edge(graph);
    (void)expect_rows(graph, COUNT_EDGES, &options, "[19]");
    ASSERT_FAILS(SLUICE_WRITE_CONFLICT,
                 co_transaction_commit(options.transaction, &(co_commit_options){0}, &receipt, &err));
    co_transaction_close(options.transaction);
    (void)expect_rows(graph, COUNT_EDGES, NULL, "[20]");
    st_graph_close(rival);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

/* A commit that finds the head moved runs its statements again. Only the read set shows a change after its plan. */
static void a_transaction_conflicts_with_a_change_of_the_edges_that_it_listed(void **state)
{
    (void)state;
    expect_conflict(false);
    expect_conflict(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_follows_every_snapshot),
        cmocka_unit_test(a_transaction_conflicts_with_a_change_of_the_edges_that_it_listed),
    };
    return setenv("SLUICE_TEST_TOPOLOGY", "1", 1) || cmocka_run_group_tests(tests, NULL, NULL);
}
