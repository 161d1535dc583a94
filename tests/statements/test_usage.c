/*
 * A statement that loses a conflict ends as if it had run after its rivals, and runs again only if they changed what it used.
 *
 * Each rival has a letter. A statement lists those that must make it run again; with any other it must run once.
 * Those after a question mark depend on the query plan or on the route of the effect, and are left out.
 * Each of its runs returns one row, whose encoder counts the full passes and lets the rivals commit after the first.
 */
#include "query/graph/graph_impl.h"
#include "statement_fixture.h"
#include "store/format/mix.h"
#include "tests/support/seeds.h"
#include <stdio.h>

/* `a:b` and `c:d` cannot name columns, so they are in `_extra`. */
static const char *const setup[] = {
    "UNWIND range(1, 1100) AS i CREATE (:P {id: i, n: i % 8, m: 0, s: -1, t: 'w' + i % 3, `a:b`: i, `c:d`: 0})",
    "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE",
    "MATCH (a:P) MATCH (b:P {id: a.id / 2}) CREATE (a)-[:E {w: 1, v: 0}]->(b)",
    "MATCH (p:P {id: 1}) SET p:L CREATE (:Q {x: 0})",
    "CREATE FULLTEXT INDEX words FOR (p:P) ON EACH [p.t]",
};

static const struct {
    char letter;
    const char *text; /* $k is between 100 and 499, and a multiple of 8 */
} rivals[] = {
    {'m', "MATCH (p:P {id: $k}) SET p.m = 7"},
    {'M', "MATCH (p:P) SET p.m = p.id"},
    {'c', "MATCH (p:P {id: $k}) SET p.`c:d` = 'spilled'"},
    {'g', "MATCH (p:P {id: $k}) SET p.added = 1"},
    {'v', "MATCH (:P {id: $k})-[e]->() SET e.v = 1"},
    {'n', "MATCH (p:P {id: $k}) SET p.n = 3"},
    {'N', "MATCH (p:P {id: $k}) SET p.n = 3.0"}, /* which spills */
    {'a', "MATCH (p:P {id: $k}) SET p.`a:b` = 0"},
    {'s', "MATCH (p:P {id: $k}) SET p.s = 99"},
    {'t', "MATCH (p:P {id: $k}) SET p.t = 'rare'"},
    {'w', "MATCH (:P {id: $k})-[e]->() SET e.w = 9"},
    {'l', "MATCH (p:P {id: $k}) SET p:L"},
    {'i', "CREATE (:P {id: -$k, n: 1})"},
    {'I', "CREATE (:P {id: 1100 + $k, n: 1})"},
    {'e', "MATCH (a:P {id: $k}), (b:P {id: 7}) CREATE (a)-[:E {w: 2}]->(b)"},
    {'E', "MATCH (a:P {id: $k}), (b:P {id: $k + 1}) CREATE (a)-[:E {w: 2}]->(b)"},
    {'Q', "MATCH (q:Q) SET q.id = 5000 + $k"},
    {'d', "MATCH (p:P {id: $k + 2}) DETACH DELETE p"},
};
#define RIVALS     (sizeof rivals / sizeof *rivals)
#define NODES      "liId"
#define EDGES      "eE"
#define PROPERTIES "mMcgnNast"
#define RANK       "YIELD node, score SET node.s = toInteger(round(score * 1e4)) "

static const struct {
    const char *text, *again;
} statements[] = {
    {"CALL algo.pageRank({}) " RANK "RETURN count(*)", NODES EDGES},
    {"CALL algo.pageRank({weight: 'w'}) " RANK "SET node.fresh = 1, node.`e:f` = 2 RETURN count(*)", NODES EDGES "w"},
    {"MATCH (p:P) SET p.s = COUNT { (p)-->() } RETURN count(*)", ""},
    {"MATCH (p:P) SET p.fresh = COUNT { (p)-[{w: 1}]-(:P {n: 0}) } + COUNT { (:L)-->(p) } RETURN count(*)", ""},
    {"MATCH (p:P) WHERE p.n < 7 DETACH DELETE p RETURN count(*)", ""},
    {"MATCH (p:P) WHERE p.id > 50 DETACH DELETE p RETURN sum(1)", NODES EDGES},
    {"MATCH (p:P) SET p.s = CASE p.id % 2 WHEN 0 THEN -1 END, p.fresh = 1 RETURN sum(1)", NODES "s"},
    {"MATCH (p:P) WHERE p.id > 1 SET p.s = -1, p:L RETURN sum(1)", NODES "s"},
    {"MATCH (p:P) SET p.s = size(keys(p)) RETURN sum(1)", NODES PROPERTIES},
    {"MATCH (p:P) SET p.s = 1 WITH p ORDER BY p.id DESC LIMIT 1 RETURN properties(p)", NODES PROPERTIES},
    {"MATCH (p:P) SET p.s = p[substring('a:b', p.id * 0)] RETURN sum(p.added)", NODES "ag"},
    {"MATCH (p:P) WHERE p.n > 2 WITH count(*) AS c MATCH (q:Q) SET q.x = c RETURN c", NODES "nN"},
    {"MATCH (p:P) WITH p ORDER BY p.id SKIP 90 LIMIT 420 SET p.`e:f` = 1 RETURN sum(1)", NODES "?acN"},
    {"MATCH (p:P) WITH p ORDER BY p.id LIMIT 5 SET p.`e:f` = 1, p.s = -1 RETURN sum(1)", NODES},
    {"MATCH (p:P) WHERE p.id % 8 = 0 SET p.`c:d` = 0, p.m = 1 RETURN sum(1)", NODES "c?amMN"},
    {"MATCH (a)-[e:E]->() SET e.v = a.n + 5 RETURN sum(e.w)", "ldnNw" EDGES "?iI"},
    {"UNWIND range(1, 1600) AS i MERGE (p:P {id: i}) SET p.s = i RETURN count(*)", "lId"},
    {"UNWIND range(1, 1100) AS i MATCH (p:P {`a:b`: i}) SET p.s = i RETURN count(*)", "lad"},
    {"UNWIND range(1, 1099) AS i MATCH (a:P {id: i}), (b:P {id: i + 1}) MERGE (a)-[:E]->(b) RETURN count(*)", "ldE"},
    {"UNWIND range(1101, 3200) AS i CREATE (:P {id: i})-[:F]->(:R) RETURN count(*)", "Ig"},
    {"CALL db.index.fulltext.queryNodes('words', 'w0 w1 w2') YIELD node SET node.s = 1 RETURN count(*)", NODES "tg"},
    {"CALL db.propertyKeys() YIELD propertyKey WITH count(*) AS c MATCH (p:P) SET p.s = c RETURN max(c)",
     NODES PROPERTIES "?vw" EDGES},
};

static struct {
    st_graph *graph;
    const char *letters;
    uint64_t key, digest;
    unsigned runs;
} race;

/* Small ones are not spooled: with forced borrowing, each would touch every row. */
static void commit_rivals(st_graph *graph)
{
    const bool pauses_spool = getenv("SLUICE_TEST_SPOOL") && !strchr(race.letters, 'M');
    assert_int_equal(pauses_spool ? unsetenv("SLUICE_TEST_SPOOL") : 0, 0);
    char parameters[32];
    co_query_options options = {.parameters = parameters};
    options.parameters_length = (size_t)snprintf(parameters, sizeof parameters, "{\"k\":%u}", (unsigned)race.key);
    for (size_t i = 0; i < RIVALS; i++)
        if (strchr(race.letters, rivals[i].letter))
            assert_true(expect_rows(graph, rivals[i].text, &options, "").receipt.committed);
    assert_int_equal(pauses_spool ? setenv("SLUICE_TEST_SPOOL", "1", 1) : 0, 0);
}

static sluice_status encode_then_race(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    assert_int_equal(count, 1);
    if (cx->graph->usage && race.runs++ == 0) /* only a full pass records its usage */
        commit_rivals(race.graph);
    PF_TRY(pf_buffer_append_text(buffer, "[", cx->err));
    PF_TRY(qy_to_json(cx, row[0], QY_JSON_TAGGED, buffer));
    return pf_buffer_append_text(buffer, "]\n", cx->err);
}

static sluice_status add_to_digest(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    assert_int_equal(count, 1);
    PF_TRY(qy_to_json(cx, row[0], QY_JSON_TAGGED, buffer));
    race.digest += pf_xxh64_of(buffer->data, buffer->length);
    buffer->length = 0;
    return SLUICE_OK;
}

static uint64_t digest_graph(st_graph *graph)
{
    const co_query_options options = {.encode = add_to_digest};
    race.digest = 0;
    (void)expect_rows(graph, "MATCH (p) RETURN [labels(p), properties(p)]", &options, "");
    (void)expect_rows(graph, "MATCH (a)-[e]->(b) RETURN [a.id, b.id, properties(e)]", &options, "");
    return race.digest;
}

static answer run_raced(pf_sim_disk *disk, const char *text, pf_id operation)
{
    st_graph *graph = statement_open(disk);
    race.graph = statement_open(disk);
    race.runs = 0;
    const answer got =
        attempt_statement(graph, text, &(co_query_options){.encode = encode_then_race, .commit.operation = operation});
    st_graph_close(race.graph);
    st_graph_close(graph);
    pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
    return got;
}

/* Returns the number of runs. */
static unsigned compare_with_serial(pf_sim_disk *origin, const char *text, const char *letters)
{
    sluice_error err = {0};
    pf_sim_disk *disks[2];
    race.letters = letters;
    for (unsigned i = 0; i < 2; i++)
        ASSERT_OK(pf_sim_disk_clone(origin, 1, &disks[i], &err));
    const answer got = run_raced(disks[0], text, (pf_id){0});
    st_graph *raced = statement_open(disks[0]), *serial = statement_open(disks[1]);
    commit_rivals(serial);
    const answer wanted = attempt_statement(serial, text, NULL);
    if (got.status != wanted.status || strcmp(got.rows, wanted.rows) != 0 ||
        memcmp(&got.changes, &wanted.changes, sizeof got.changes) != 0 ||
        got.receipt.inserted != wanted.receipt.inserted || got.receipt.updated != wanted.receipt.updated ||
        got.receipt.deleted != wanted.receipt.deleted || digest_graph(raced) != digest_graph(serial) || race.runs == 0)
        fail_msg("%s\nbeside %s at %u: %s %s, not %s", text, letters, (unsigned)race.key, got.rows, got.error.text,
                 wanted.rows);
    expect_intact(raced);
    st_graph_close(raced);
    st_graph_close(serial);
    pf_sim_disk_free(disks[0]);
    pf_sim_disk_free(disks[1]);
    return race.runs;
}

static uint64_t draw(uint64_t *random, uint64_t bound)
{
    return st_mix(++*random) % bound;
}

static void expect_runs(pf_sim_disk *origin, uint64_t *random, const char *text, const char *letters, unsigned runs)
{
    const bool spools = draw(random, 2);
    race.key = 104 + 8 * draw(random, 49);
    assert_int_equal(spools ? setenv("SLUICE_TEST_SPOOL", "1", 1) : unsetenv("SLUICE_TEST_SPOOL"), 0);
    if (compare_with_serial(origin, text, letters) != runs)
        fail_msg("%s\nbeside %s, spools %d: %u runs", text, letters, spools, race.runs);
}

static void it_runs_again_only_for_what_it_used(void **state)
{
    uint64_t random = st_mix(test_seed());
    const bool is_long = getenv("SLUICE_LONG") != NULL;
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        const char *text = statements[i].text, *again = statements[i].again;
        const size_t certain = strcspn(again, "?"), chosen = draw(&random, certain + !certain);
        char harmless[RIVALS + 1] = "";
        for (size_t k = 0, count = 0; k < RIVALS; k++)
            if (!strchr(again, rivals[k].letter) && rivals[k].letter != 'M' && rivals[k].letter != 'Q')
                harmless[count++] = rivals[k].letter;
        expect_runs(*state, &random, text, harmless, 1);
        if (!strchr(again, 'M') && (is_long || draw(&random, 4) == 0))
            expect_runs(*state, &random, text, "M", 1);
        for (size_t k = 0; k < certain; k++)
            if (is_long || k == chosen)
                expect_runs(*state, &random, text, (char[]){again[k], '\0'}, 2);
    }
}

/* The rival makes a node stale without moving it out of the fragment that the kept edit replaces. */
static void stale_rows_carry_no_kept_ones(void **state)
{
    const bool was_forced = getenv("SLUICE_TEST_BORROW") != NULL;
    race.key = 104;
    assert_int_equal(setenv("SLUICE_TEST_SPOOL", "1", 1) + setenv("SLUICE_TEST_BORROW", "1", 0), 0);
    const unsigned runs = compare_with_serial(*state, "MATCH (p:P) SET p.s = COUNT { (p)-->() } RETURN count(*)", "e");
    assert_int_equal(was_forced ? 0 : unsetenv("SLUICE_TEST_BORROW"), 0);
    assert_int_equal(runs, 1);
}

static void a_retry_meets_the_rows_in_the_order_of_the_first_run(void **state)
{
    const char *text = "MATCH (p:P) WITH p LIMIT 1050 SET p.s = 1 RETURN sum(p.id)";
    const pf_id operation = pf_id_new();
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(*state, 1, &disk, &err));
    assert_int_equal(unsetenv("SLUICE_TEST_SPOOL"), 0);
    race.letters = "m"; /* which moves a row beyond the limit */
    race.key = 104;
    const answer got = run_raced(disk, text, operation);
    assert_int_equal(race.runs, 1);
    st_graph *graph = statement_open(disk);
    (void)expect_rows(graph, "MATCH (p:P {s: 1}) RETURN sum(p.id)", NULL, got.rows);
    assert_true(
        expect_rows(graph, text, &(co_query_options){.commit.operation = operation}, got.rows).receipt.repeated);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

static void a_transaction_runs_once_at_its_commit(void **state)
{
    const char *text = "MATCH (p:P) SET p.s = p.n + 1 RETURN sum(p.n)";
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    co_transaction *transaction = NULL;
    co_receipt receipt;
    ASSERT_OK(pf_sim_disk_clone(*state, 1, &disk, &err));
    st_graph *graph = statement_open(disk);
    race.graph = statement_open(disk);
    race.letters = "m";
    race.key = 104;
    race.runs = 1; /* the rivals wait for its run at the commit */
    ASSERT_OK(co_transaction_begin(graph, NULL, NULL, &transaction, &err));
    (void)expect_rows(graph, text, &(co_query_options){.encode = encode_then_race, .transaction = transaction}, NULL);
    (void)expect_rows(race.graph, "CREATE (:Q)", NULL, "");
    race.runs = 0;
    ASSERT_OK(co_transaction_commit(transaction, &(co_commit_options){0}, &receipt, &err));
    co_transaction_close(transaction);
    assert_int_equal(receipt.restarts, 1);
    assert_int_equal(race.runs, 1);
    (void)expect_rows(graph, "MATCH (p:P {id: 104}) RETURN p.m, p.s", NULL, "[7,1]");
    st_graph_close(race.graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

/* The rival's node is in another table, so only the validator can find the duplicate. */
static void kept_rows_obey_a_constraint_across_types(void **state)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(*state, 1, &disk, &err));
    st_graph *graph = statement_open(disk);
    (void)expect_rows(graph, "MATCH (q:Q) SET q:P, q.id = 0", NULL, "");
    st_graph_close(graph);
    race.key = 104;
    (void)compare_with_serial(
        disk, "UNWIND range(1, 1100) AS i MATCH (p:P {id: i}) SET p.id = i + 5000 RETURN count(*)", "Q");
    (void)compare_with_serial(disk, "UNWIND range(5001, 7200) AS i CREATE (:P {id: i}) RETURN count(*)", "Q");
    assert_int_equal(
        compare_with_serial(disk, "UNWIND range(6001, 8200) AS i CREATE (:P {id: i}) RETURN count(*)", "imQ"), 1);
    assert_int_equal(compare_with_serial(disk, statements[0].text, "mQ"), 1);
    pf_sim_disk_free(disk);
}

#define SNAPSHOT "CALL algo.pageRank({weight: 'w', snapshot: true}) "

/* It ends as if it had run before these rivals, and a retry returns the same row. */
static void expect_first_results(pf_sim_disk *origin, const char *text)
{
    const pf_id operation = pf_id_new();
    sluice_error err = {0};
    pf_sim_disk *disks[2];
    race.letters = "mcgwied";
    for (unsigned i = 0; i < 2; i++)
        ASSERT_OK(pf_sim_disk_clone(origin, 1, &disks[i], &err));
    const answer got = run_raced(disks[0], text, operation);
    assert_int_equal(race.runs, 1);
    st_graph *raced = statement_open(disks[0]), *serial = statement_open(disks[1]);
    (void)expect_rows(serial, text, NULL, got.rows);
    commit_rivals(serial);
    assert_int_equal(digest_graph(raced), digest_graph(serial));
    assert_true(
        expect_rows(raced, text, &(co_query_options){.commit.operation = operation}, got.rows).receipt.repeated);
    expect_intact(raced);
    st_graph_close(raced);
    st_graph_close(serial);
    pf_sim_disk_free(disks[0]);
    pf_sim_disk_free(disks[1]);
}

static void a_snapshot_exempts_only_the_input_of_the_algorithm(void **state)
{
    uint64_t random = st_mix(test_seed());
    race.key = 104;
    assert_int_equal(unsetenv("SLUICE_TEST_SPOOL"), 0);
    expect_first_results(*state, SNAPSHOT "YIELD node, score WHERE node.id < 9 SET node.s = 1 RETURN sum(score)");
    assert_int_equal(setenv("SLUICE_TEST_SPOOL", "1", 1), 0);
    expect_first_results(*state, SNAPSHOT RANK "RETURN max(score)");
    expect_runs(*state, &random, SNAPSHOT "YIELD node SET node.n = node.n + 1 RETURN count(*)", "n", 2);
    expect_runs(*state, &random, SNAPSHOT "YIELD node CREATE (node)-[:F]->(node) RETURN count(*)", "d", 2);
    expect_runs(*state, &random, SNAPSHOT "YIELD node SET node.s = COUNT { (node)-->() } RETURN count(*)", "e", 2);
    expect_runs(*state, &random, SNAPSHOT RANK "WITH count(*) AS c MATCH (p:P) RETURN count(p)", "i", 2);
}

/* A new relationship can get the id of a deleted one. Here two stored ones stand for those versions. */
static void a_relationship_with_other_endpoints_differs(void **state)
{
    sluice_error err = {0};
    pf_sim_disk *disk = statement_disk("{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}},"
                                       "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\"}}}",
                                       NULL);
    st_graph *handle = statement_open(disk);
    st_snapshot *snapshot = NULL;
    const st_type_def *type = NULL;
    qy_graph *graph = NULL;
    (void)state;
    assert_int_equal(unsetenv("SLUICE_TEST_SPOOL"), 0); /* so that they share a fragment */
    (void)expect_rows(handle, "CREATE (a:P {id: 1})-[:E]->(a), (a)-[:E]->(a), (a)-[:E]->(b:P {id: 2}), (b)-[:E]->(a)",
                      NULL, "");
    ASSERT_OK(st_snapshot_open(handle, NULL, NULL, &snapshot, &err));
    ASSERT_OK(st_snapshot_type(snapshot, "E", &type, &err));
    ASSERT_OK(qy_graph_open(snapshot, NULL, &graph, &err));
    qy_graph_begin(graph, (st_watch){0});
    for (uint64_t place = 1; place < 4; place++) {
        qy_usage_check all = {.graphs = {[QY_BEFORE] = graph, [QY_NOW] = graph}};
        const qy_touched_row row = {.places = {[QY_PLANNED] = UINT64_MAX, [QY_NOW] = place}};
        ASSERT_OK(qy_compare_row(&all, &(qy_table_usage){type->table, .is_listed = true},
                                 (uint32_t)(type - st_snapshot_view(snapshot)->schema->types), &row, &err));
        assert_int_equal(all.differs, place > 1);
        qy_usage_check_free(&all);
    }
    qy_graph_close(graph);
    st_snapshot_close(snapshot);
    st_graph_close(handle);
    pf_sim_disk_free(disk);
}

static void a_transaction_counts_the_bytes_of_its_searches(void **state)
{
    enum { SEARCHES = 20000 };
    sluice_error err = {0};
    st_graph *graph = statement_open(*state);
    co_transaction *transaction = NULL;
    ASSERT_OK(co_transaction_begin(graph, NULL, NULL, &transaction, &err));
    const co_query_options options = {.transaction = transaction};
    (void)expect_rows(graph, "UNWIND range(1, 20000) AS i MATCH (p:P {id: -i}) SET p.m = 1", &options, "");
    const size_t before = co_transaction_bytes(transaction);
    (void)expect_rows(graph, "UNWIND range(1, 20000) AS i MATCH (p:P {id: -i}) SET p.m = 1", &options, "");
    assert_true(co_transaction_bytes(transaction) >= before + SEARCHES * sizeof(uint64_t));
    co_transaction_close(transaction);
    st_graph_close(graph);
}

static int make_origin(void **state)
{
    st_graph *graph = statement_open(*state = statement_disk(OPEN_SCHEMA, NULL));
    for (size_t i = 0; i < sizeof setup / sizeof *setup; i++)
        (void)expect_rows(graph, setup[i], NULL, "");
    st_graph_close(graph);
    return 0;
}

static int free_origin(void **state)
{
    pf_sim_disk_free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_runs_again_only_for_what_it_used),
                                       cmocka_unit_test(stale_rows_carry_no_kept_ones),
                                       cmocka_unit_test(a_relationship_with_other_endpoints_differs),
                                       cmocka_unit_test(a_transaction_counts_the_bytes_of_its_searches),
                                       cmocka_unit_test(a_retry_meets_the_rows_in_the_order_of_the_first_run),
                                       cmocka_unit_test(a_transaction_runs_once_at_its_commit),
                                       cmocka_unit_test(a_snapshot_exempts_only_the_input_of_the_algorithm),
                                       cmocka_unit_test(kept_rows_obey_a_constraint_across_types)};
    return cmocka_run_group_tests(tests, make_origin, free_origin);
}
