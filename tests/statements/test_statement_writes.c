/*
 * What statements store: schema growth, operation ids and transactions.
 */
#include "statement_fixture.h"

static const char declared[] =
    "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int32\",\"name\":{\"type\":\"string\",\"default\":"
    "\"anon\"},"
    "\"age\":\"int64?\",\"score\":\"float64?\"},\"checks\":{\"age\":{\"min\":0}}}}}";

typedef struct scene {
    pf_sim_disk *disk;
    st_graph *graph, *other;
} scene;

static scene begin(const char *schema, const char *setup)
{
    pf_sim_disk *disk = statement_disk(schema, setup);
    return (scene){disk, statement_open(disk), statement_open(disk)};
}

static void end(scene *at)
{
    expect_intact(at->graph);
    st_graph_close(at->graph);
    st_graph_close(at->other);
    pf_sim_disk_free(at->disk);
}

static void check(const scene *at, const char *text, const char *rows)
{
    (void)expect_rows(at->graph, text, NULL, rows);
}

static void an_open_schema_grows_in_the_commit_of_its_rows(void **state)
{
    (void)state;
    scene at = begin(OPEN_SCHEMA, NULL);
    const answer made = expect_rows(
        at.graph,
        "CREATE (:A {x: 1, _id: 'mine'})-[:T {from: 2}]->(:A:B {x: 1.5}), (:A {x: 1.0, d: duration('P1D'), e: []}), ()",
        NULL, "");
    assert_int_equal(made.receipt.generation, 2);
    assert_int_equal(made.receipt.inserted, 5);
    assert_int_equal(made.changes.properties_set, 7);
    (void)expect_rows(
        at.other, "MATCH (n:A) RETURN properties(n) ORDER BY n.x, n._id", NULL,
        "[{\"_id\":\"mine\",\"x\":1}]\n[{\"d\":{\"$duration\":\"P1D\"},\"e\":[],\"x\":1.0}]\n[{\"x\":1.5}]");
    check(&at, "MATCH (n:A {x: 1}) SET n.x = 2, n:C REMOVE n:A, n.d, n.e", "");
    check(&at, "MATCH (n:C) RETURN DISTINCT labels(n), n.x, n.d", "[[\"C\"],2,null]");
    check(&at, "MATCH (n:A)<-[t]-(:C) RETURN labels(n), t.from", "[[\"A\",\"B\"],2]");
    check(&at, "CALL db.labels()", "[\"A\"]\n[\"B\"]\n[\"C\"]");
    expect_failure(at.graph, "CREATE (:Never {y: 1}) WITH 0 AS zero RETURN 1 / zero", SLUICE_CONSTRAINT_TYPE, "zero");
    check(&at, "CALL db.propertyKeys()", "[\"_id\"]\n[\"from\"]\n[\"x\"]");
    end(&at);
}

static void large_writes_are_staged_with_their_schema(void **state)
{
    (void)state;
    scene at = begin(OPEN_SCHEMA, NULL);
    static const char merge[] =
        "UNWIND range(0, 11999) AS i MERGE (a:A {n: i % 6000}) MERGE (h:Hub) MERGE (a)-[:T]->(h)";
    const answer planned = expect_rows(at.graph, merge, &(co_query_options){.commit.dry_run = true}, "");
    assert_int_equal(planned.receipt.inserted, 12001);
    check(&at, "MATCH (n) RETURN count(n)", "[0]");
    assert_int_equal(expect_rows(at.graph, merge, NULL, "").receipt.inserted, 12001);
    assert_false(expect_rows(at.graph, merge, NULL, "").receipt.committed);
    assert_int_equal(expect_rows(at.graph, "MATCH (a:A)-[t]->() SET a.m = a.n, t.w = 1", NULL, "").receipt.updated,
                     12000);
    check(&at, "MATCH (a)-[t]->(:Hub) RETURN sum(a.m), sum(t.w)", "[17997000,6000]");
    assert_int_equal(expect_rows(at.graph, "MATCH (n) DETACH DELETE n", NULL, "").receipt.deleted, 12001);
    end(&at);
}

static void an_operation_id_commits_once(void **state)
{
    (void)state;
    scene at = begin(OPEN_SCHEMA, NULL);
    co_query_options options = {.parameters = "{\"x\":1}", .parameters_length = 7, .commit.operation = pf_id_new()};
    const answer first = expect_rows(at.graph, "CREATE (n {x: $x}) RETURN n.x", &options, "[1]");
    const answer again = expect_rows(at.other, "CREATE (n {x: $x}) RETURN n.x", &options, "[1]");
    assert_true(again.receipt.repeated && pf_id_equal(&again.receipt.commit, &first.receipt.commit));
    assert_int_equal(attempt_statement(at.graph, "CREATE (n {x: $x})", &options).status, SLUICE_IDEMPOTENCY_CONFLICT);
    options.parameters = "{\"x\":2}";
    assert_int_equal(attempt_statement(at.graph, "CREATE (n {x: $x}) RETURN n.x", &options).status,
                     SLUICE_IDEMPOTENCY_CONFLICT);
    check(&at, "MATCH (n) RETURN n.x", "[1]");
    end(&at);
}

static void reads_follow_the_head_and_never_write(void **state)
{
    (void)state;
    scene at = begin(OPEN_SCHEMA, "CREATE (:A {x: 1})");
    check(&at, "MATCH (n:A) RETURN n.x", "[1]");
    (void)expect_rows(at.other, "MATCH (n:A) SET n.x = 2", NULL, "");
    check(&at, "MATCH (n:A) RETURN n.x", "[2]");
    (void)expect_rows(at.graph, "MATCH (n:A) RETURN n.x", &(co_query_options){.at = "2"}, "[1]");
    assert_int_equal(attempt_statement(at.graph, "CREATE ()", &(co_query_options){.at = "2"}).status, SLUICE_USAGE);
    assert_int_equal(attempt_statement(at.graph, "CREATE ()", &(co_query_options){.read_only = true}).status,
                     SLUICE_PERMISSION);
    assert_int_equal(attempt_statement(at.graph, "RETURN 1", &(co_query_options){.commit.branch = "none"}).status,
                     SLUICE_NOT_FOUND);
    assert_int_equal(attempt_statement(at.graph, "CREATE CONSTRAINT FOR (a:A) REQUIRE a.x IS UNIQUE",
                                       &(co_query_options){.no_constraints = true})
                         .status,
                     SLUICE_PERMISSION);
    check(&at, "SHOW CONSTRAINTS", "");
    check(&at, "MATCH (n) RETURN n.x", "[2]");
    end(&at);
}

/* Reads account 1, moves 10 from it to a new account, lets `rival` commit, and commits. */
static sluice_status transfer(scene *at, const char *rival)
{
    sluice_error err = {0};
    co_query_options in = {0};
    co_receipt receipt = {0};
    ASSERT_OK(co_transaction_begin(at->graph, NULL, NULL, &in.transaction, &err));
    (void)expect_rows(at->graph, "MATCH (a:P {id: 1}) RETURN a.name", &in, "[\"anon\"]");
    (void)expect_rows(at->graph, "CREATE (:P {id: 3, age: 10})", &in, "");
    (void)expect_rows(at->graph, "MATCH (a:P {id: 1}), (b:P {id: 3}) SET a.age = a.age - b.age RETURN 1 / a.score", &in,
                      "[1.0]");
    (void)expect_rows(at->graph, "MATCH (b:P {id: 3}) RETURN b.age", NULL, "");
    if (rival)
        (void)expect_rows(at->other, rival, NULL, "");
    (void)expect_rows(at->graph, "MATCH (a:P) WHERE a.id <> 2 RETURN sum(a.age) > 0", &in, "[true]");
    sluice_status status = co_transaction_commit(in.transaction, &(co_commit_options){0}, &receipt, &err);
    assert_int_equal(receipt.committed, status == SLUICE_OK);
    assert_int_equal(attempt_statement(at->graph, "RETURN 1", &in).status, SLUICE_USAGE);
    co_transaction_close(in.transaction);
    return status;
}

static void a_transaction_commits_if_its_results_still_hold(void **state)
{
    static const struct {
        const char *rival;
        sluice_status status;
        const char *ages;
    } cells[] = {
        {NULL, SLUICE_OK, "[[90,100,10]]"},
        {"MATCH (a:P {id: 2}) SET a.age = 5", SLUICE_OK, "[[90,5,10]]"},
        {"MATCH (a:P {id: 1}) SET a.age = 50", SLUICE_OK, "[[40,100,10]]"}, /* the client never saw it */
        {"MATCH (a:P {id: 1}) SET a.age = 5", SLUICE_CONSTRAINT_CHECK, "[[5,100]]"},
        {"MATCH (a:P {id: 1}) SET a.name = 'x'", SLUICE_WRITE_CONFLICT, "[[100,100]]"},
        {"MATCH (a:P {id: 1}) SET a.score = null", SLUICE_WRITE_CONFLICT, "[[100,100]]"},
        {"MATCH (a:P {id: 1}) DELETE a", SLUICE_WRITE_CONFLICT, "[[100]]"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cells / sizeof *cells; i++) {
        scene at = begin(declared, "CREATE (:P {id: 1, age: 100, score: 1}), (:P {id: 2, age: 100})");
        assert_int_equal(transfer(&at, cells[i].rival), cells[i].status);
        check(&at, "MATCH (a:P) WITH a ORDER BY a.id RETURN collect(a.age)", cells[i].ages);
        end(&at);
    }
}

static void a_failed_or_abandoned_transaction_writes_nothing(void **state)
{
    sluice_error err = {0};
    co_query_options in = {0};
    co_receipt receipt = {0};
    (void)state;
    scene at = begin(OPEN_SCHEMA, NULL);
    ASSERT_OK(co_transaction_begin(at.graph, NULL, NULL, &in.transaction, &err));
    (void)expect_rows(at.graph, "CREATE (:A)", &in, "");
    co_transaction_close(in.transaction);
    ASSERT_OK(co_transaction_begin(at.graph, NULL, NULL, &in.transaction, &err));
    assert_int_equal(attempt_statement(at.graph, "CRATE", &in).status, SLUICE_INPUT_SYNTAX);
    assert_int_equal(attempt_statement(at.graph, "CREATE (:A)", &in).status, SLUICE_USAGE);
    co_transaction_close(in.transaction);
    ASSERT_OK(co_transaction_begin(at.graph, NULL, NULL, &in.transaction, &err));
    (void)expect_rows(at.graph, "CREATE (:A)", &in, "");
    assert_int_equal(attempt_statement(at.graph, "CREATE (:B {x: {}})", &in).status, SLUICE_CONSTRAINT_TYPE);
    ASSERT_FAILS(SLUICE_USAGE, co_transaction_commit(in.transaction, &(co_commit_options){0}, &receipt, &err));
    co_transaction_close(in.transaction);
    check(&at, "MATCH (n) RETURN count(n)", "[0]");
    end(&at);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_open_schema_grows_in_the_commit_of_its_rows),
        cmocka_unit_test(large_writes_are_staged_with_their_schema),
        cmocka_unit_test(an_operation_id_commits_once),
        cmocka_unit_test(reads_follow_the_head_and_never_write),
        cmocka_unit_test(a_transaction_commits_if_its_results_still_hold),
        cmocka_unit_test(a_failed_or_abandoned_transaction_writes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
