/*
 * The read set of a statement is complete and precise. Each kind of probe meets each kind of write: the statement has run
 * on its base, a rival commits, and the statement's result must be the one that it has after the rival.
 */
#include "query/value/convert.h"
#include "statement_fixture.h"
#include <stdio.h>

static const char schema[] =
    "{\"open\":true,\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"a\":\"int64?\",\"u\":\"string?"
    "\"},"
    "\"unique\":[[\"u\"]]},\"S\":{\"key\":\"k\",\"properties\":{\"k\":\"string\",\"a\":\"int64?\"}},"
    "\"Log\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}},"
    "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{\"w\":\"int64?\"},\"key\":[]},"
    "\"R\":{\"from\":\"P\",\"to\":\"S\",\"properties\":{\"w\":\"int64?\"}},\"N\":{\"from\":\"P\",\"to\":\"P\"}}}";
static const char setup[] =
    "CREATE (a:P {id: 1, a: 0, u: 'one'})-[:E {w: 0}]->(b:P {id: 2, a: 0}), (a)-[:R {w: 0}]->(:S:Old {k: 's', a: 0}), "
    "(:P {id: 3, a: 0}), (:P {id: 4, a: 0}), (:S {k: 't'}), (hub:P {id: 5})<-[:E]-(b) "
    "WITH hub UNWIND range(100, 150) AS id CREATE (:P {id: id})-[:E]->(hub)";

#define LINK(from, type, to) "MATCH (a:P {id: " #from "}), (b:P {id: " #to "}) CREATE (a)-[:" #type "]->(b)"

/* Named by a letter each. */
static const char *const rivals[] = {
    /* a */ "CREATE (:P {id: 9, a: 7, u: 'nine'})",
    /* b */ "MATCH (n:P {id: 1}) SET n.a = 7",
    /* c */ "MATCH (n:P {id: 1}) DETACH DELETE n",
    /* d */ "MATCH (n:P {id: 1}) SET n.u = 'other'",
    /* e */ "MATCH (n:P {id: 2}) SET n.a = 7",
    /* f */ LINK(1, E, 3),
    /* g */ "MATCH (:P {id: 1})-[e:E]->() DELETE e",
    /* h */ "MATCH (:P {id: 1})-[e:E]->() SET e.w = 7",
    /* i */ "MATCH (:P {id: 1})-[r:R]->() DELETE r",
    /* j */ "MATCH (:P {id: 1})-[r:R]->() SET r.w = 7",
    /* k */ "MATCH (n:S {k: 's'}) SET n.a = 7",
    /* l */ LINK(4, E, 5),
    /* m */ LINK(1, N, 3),
    /* n */ "MATCH (n:S {k: 's'}) REMOVE n:Old",
    /* o */ "MATCH (n:P {id: 1}) SET n.fresh = 1",
    /* p */ "CREATE (:Fresh)",
    /* q */ LINK(3, E, 5),
};

static const struct {
    const char *read;      /* binds x */
    const char *unchanged; /* rivals that must not cause a second run */
} reads[] = {
    {"MATCH (n:P {id: 9}) WITH n.id AS x", "bcdefghijklmnq"},
    {"MATCH (n:P {id: 1}) WITH n.id AS x", "abdefghijklmnq"},
    {"MATCH (n:P {id: 1}) WITH n.a AS x", "aefghijklmnq"},
    {"MATCH (n:P {id: 1}) WITH n.fresh AS x", "aefghijklmnq"},
    {"MATCH (n) WHERE elementId(n) = 'P:1' WITH n.a AS x", "aefghijklmnq"},
    {"MATCH (n:P {u: 'nine'}) WITH n.id AS x", "bcdefghijklmnq"},
    {"MATCH (n:P {u: 'one'}) WITH n.id AS x", "aefghijklmnq"},
    {"MATCH (n:P {a: 7}) WITH n.id AS x", "ghijk"},
    {"MATCH (n:P) WITH count(n) AS x", "ghijk"},
    {"MATCH (n:Fresh) WITH 1 AS x", "abcdefghijklmnq"},
    {"MATCH (n:Old) WITH n.k AS x", "abdefghijlmq"},
    {"MATCH (:P {id: 1})-[:E]->(n) WITH n.id AS x", "aehijklnq"},
    {"MATCH (:P {id: 1})-[:E]->(n) WITH n.a AS x", "ahijklq"},
    {"MATCH (:P {id: 1})-[:R]->(n) WITH labels(n) AS x", "aeghjlq"},
    {"MATCH (:P {id: 1})-[e:E]->() WITH e.w AS x", "aeijklnq"},
    {"MATCH (:P {id: 3})<-[e]-() WITH type(e) AS x", "abcdeghijkln"},
    {"MATCH (:P {id: 1})-[e:N]->() WITH 1 AS x", "aeghijklnq"},
    {"MATCH (:P {id: 1})-[r:R]->(s) WITH [r.w, s.a] AS x", "aeghlq"},
    {"MATCH (:S {k: 's'})<-[r]-() WITH 1 AS x", "abdefghjlmq"},
    {"MATCH (hub:P {id: 5}), (n:P {id: 3}) WITH hub, n LIMIT 1 MATCH (hub)<-[:E]-(n) WITH 1 AS x", "abcdeghijkln"},
    {"CALL db.labels() YIELD label WITH label AS x", "ghij"},
};

static struct {
    st_graph *graph;
    const char *rival;
    unsigned runs;
} race;

/* Rows are encoded while the statement runs, so before it takes a gate. */
static sluice_status encode_then_race(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    assert_int_equal(count, 1);
    PF_TRY(qy_to_json(cx, row[0], QY_JSON_TAGGED, buffer));
    if (race.runs++ == 0 && race.rival)
        assert_true(expect_rows(race.graph, race.rival, NULL, NULL).receipt.committed);
    return pf_buffer_append(buffer, "\n", 1, cx->err);
}

static answer run_against(st_graph *graph, const char *text, const char *rival, bool dry_run)
{
    race.rival = rival;
    race.runs = 0;
    return expect_rows(graph, text, &(co_query_options){.encode = encode_then_race, .commit.dry_run = dry_run}, NULL);
}

/* Returns whether the rival changed the result. */
static bool meet(pf_sim_disk *origin, size_t read, size_t rival)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    char text[512];
    (void)snprintf(text, sizeof text, "%s ORDER BY x WITH collect(x) AS seen MERGE (:Log {id: 1}) RETURN seen",
                   reads[read].read);
    ASSERT_OK(pf_sim_disk_clone(origin, 1, &disk, &err));
    st_graph *graph = statement_open(disk);
    race.graph = statement_open(disk);
    const answer before = run_against(graph, text, NULL, true), raced = run_against(graph, text, rivals[rival], false);
    const unsigned runs = race.runs;
    assert_true(raced.receipt.committed);
    (void)expect_rows(graph, "MATCH (n:Log) DELETE n", NULL, "");
    const answer after = run_against(graph, text, NULL, true);
    if (strcmp(raced.rows, after.rows) != 0)
        fail_msg("%s\nmissed %s: %s instead of %s", text, rivals[rival], raced.rows, after.rows);
    if (runs != 1 && strchr(reads[read].unchanged, (int)('a' + rival)))
        fail_msg("%s\nran again after %s", text, rivals[rival]);
    st_graph_close(race.graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    return strcmp(before.rows, after.rows) != 0;
}

static void each_probe_meets_the_writes_that_change_it(void **state)
{
    (void)state;
    pf_sim_disk *origin = statement_disk(schema, setup);
    for (size_t read = 0; read < sizeof reads / sizeof *reads; read++) {
        unsigned changed = 0;
        for (size_t rival = 0; rival < sizeof rivals / sizeof *rivals; rival++)
            changed += meet(origin, read, rival);
        if (changed == 0)
            fail_msg("no rival changes %s", reads[read].read);
    }
    pf_sim_disk_free(origin);
}

/* After the first few, such reads are only bits until the commit. Node 200 is not read. */
static void each_of_many_read_rows_is_recorded(void **state)
{
    static const char *const texts[] = {
        /* on vectors, and row by row */
        "MATCH (:S {k: 's'})<-[:R]-(n) WITH sum(n.a) AS x MERGE (l:Log {id: x}) RETURN x",
        "MATCH (:S {k: 's'})<-[:R]-(n) WITH n LIMIT 999 WITH sum(n.a) AS x MERGE (l:Log {id: x}) RETURN x",
    };
    static const int changed[] = {0, 63, 64, 199, 200};
    (void)state;
    pf_sim_disk *origin =
        statement_disk(schema, "CREATE (s:S {k: 's'}) WITH s UNWIND range(0, 200) AS id "
                               "CREATE (n:P {id: id, a: 0}) WITH s, n WHERE id < 200 CREATE (n)-[:R]->(s)");
    for (size_t text = 0; text < sizeof texts / sizeof *texts; text++)
        for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) {
            sluice_error err = {0};
            pf_sim_disk *disk = NULL;
            char rival[64];
            ASSERT_OK(pf_sim_disk_clone(origin, 1, &disk, &err));
            st_graph *graph = statement_open(disk);
            race.graph = statement_open(disk);
            (void)snprintf(rival, sizeof rival, "MATCH (n:P {id: %d}) SET n.a = 1", changed[i]);
            assert_true(run_against(graph, texts[text], rival, false).receipt.committed);
            if (race.runs != (changed[i] == 200 ? 1u : 2u))
                fail_msg("%s\nran %u times beside %s", texts[text], race.runs, rival);
            st_graph_close(race.graph);
            st_graph_close(graph);
            pf_sim_disk_free(disk);
        }
    pf_sim_disk_free(origin);
}

static void no_conflict_ends_a_statement(void **state)
{
    static const struct {
        const char *mine, *rival, *check, *rows;
    } cells[] = {
        {"MATCH (n:P {id: 1}) SET n.a = n.a + 1", "MATCH (n:P {id: 1}) SET n.a = n.a + 1",
         "MATCH (n:P {id: 1}) RETURN n.a", "[2]"},
        {"MATCH (n:P {id: 3}) DELETE n", "MATCH (n:P {id: 3}) SET n.a = 1", "MATCH (n:P {id: 3}) RETURN n", ""},
        {"MATCH (n:P {id: 3}) SET n.a = 1", "MATCH (n:P {id: 3}) DELETE n", "MATCH (n:P {id: 3}) RETURN n", ""},
        {"MATCH (n:P {id: 3}) DETACH DELETE n", LINK(4, E, 3), "MATCH (:P {id: 4})-[e]->() RETURN e", ""},
        {LINK(4, E, 3), "MATCH (n:P {id: 3}) DELETE n", "MATCH (:P {id: 4})-[e]->() RETURN e", ""},
        {"MERGE (:P {id: 9})", "MERGE (:P {id: 9})", "MATCH (n:P {id: 9}) RETURN count(n)", "[1]"},
        {"MERGE (:New {x: 1})", "MERGE (:New {x: 1})", "MATCH (n:New) RETURN count(n)", "[1]"},
        {"CREATE (:New {x: 1})", "CREATE (:New {x: 'a'})", "MATCH (n:New) RETURN n.x ORDER BY n.x", "[\"a\"]\n[1]"},
        {"MATCH (a:P {id: 3}), (b:P {id: 4}) MERGE (a)-[:N]->(b)",
         "MATCH (a:P {id: 3}), (b:P {id: 4}) MERGE (a)-[:N]->(b)", "MATCH ()-[n:N]->() RETURN count(n)", "[1]"},
        /* write skew: each keeps a + b below 2 only if it sees the other */
        {"MATCH (a:P {id: 3}), (b:P {id: 4}) WHERE a.a + b.a = 0 SET a.a = 1",
         "MATCH (a:P {id: 3}), (b:P {id: 4}) WHERE a.a + b.a = 0 SET b.a = 1",
         "MATCH (a:P {id: 3}), (b:P {id: 4}) RETURN a.a, b.a", "[0,1]"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cells / sizeof *cells; i++) {
        char text[512];
        pf_sim_disk *disk = statement_disk(schema, setup);
        st_graph *graph = statement_open(disk);
        race.graph = statement_open(disk);
        (void)snprintf(text, sizeof text, "%s RETURN count(*)", cells[i].mine);
        (void)run_against(graph, text, cells[i].rival, false);
        assert_int_equal(race.runs, 2);
        (void)expect_rows(graph, cells[i].check, NULL, cells[i].rows);
        expect_intact(graph);
        st_graph_close(race.graph);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
    }
}

static void a_second_run_has_the_same_random_numbers_and_keys(void **state)
{
    (void)state;
    static const char text[] = "MATCH (n:P {id: 1}) SET n.a = n.a + 1 CREATE (m:Fresh) "
                               "RETURN [rand(), randomUUID(), elementId(m)]";
    pf_sim_disk *disk = statement_disk(schema, setup);
    st_graph *graph = statement_open(disk);
    race.graph = statement_open(disk);
    co_query_options options = {.encode = encode_then_race, .commit = {.operation = pf_id_new(), .dry_run = true}};
    race.rival = NULL;
    const answer planned = expect_rows(graph, text, &options, NULL);
    assert_false(planned.receipt.committed);
    options.commit.dry_run = false;
    race.rival = rivals[1];
    race.runs = 0;
    assert_int_equal(expect_rows(graph, text, &options, planned.rows).receipt.restarts, 1);
    st_graph_close(race.graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_probe_meets_the_writes_that_change_it),
        cmocka_unit_test(each_of_many_read_rows_is_recorded),
        cmocka_unit_test(no_conflict_ends_a_statement),
        cmocka_unit_test(a_second_run_has_the_same_random_numbers_and_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
