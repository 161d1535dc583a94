/*
 * A lookup by a constraint's value conflicts with each write that changes its result, and with no other: through lookup
 * tuples, `_extra` and labels.
 */
#include "query/value/convert.h"
#include "statement_fixture.h"

static st_graph *other;
static const char *rival;

/* Rows are encoded while the statement runs, so before it takes a gate. */
static sluice_status encode_then_race(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    (void)count;
    if (rival)
        assert_true(expect_rows(other, rival, NULL, NULL).receipt.committed);
    rival = NULL;
    PF_TRY(qy_to_json(cx, *row, QY_JSON_TAGGED, buffer));
    return pf_buffer_append(buffer, "\n", 1, cx->err);
}

static void race_in_turn(bool spills)
{
    static const struct {
        const char *rival, *count;
        unsigned restarts;
    } cells[] = {{"CREATE (:A {k: 8, x: 1})", "0", 0},        {"MATCH (n:A {k: 1}) SET n.x = 2", "0", 0},
                 {"CREATE (:A {k: 7, x: 1})", "1", 1},        {"MATCH (n:A {k: 7}) SET n.x = 0", "0", 1},
                 {"MATCH (n:A {k: 7}) SET n.x = 1", "1", 1},  {"MATCH (n:A {k: 7}) REMOVE n:A", "0", 1},
                 {"MATCH (n {k: 7}) SET n:A", "1", 1},        {"MATCH (n:A {k: 7}) DELETE n", "0", 1},
                 {"MATCH (n:A {k: 8}) SET n.k = 7.0", "1", 1}};
    pf_sim_disk *disk =
        statement_disk("{\"open\":true,\"nodes\":{\"shared\":{\"shared\":true,\"labels\":[],\"key\":\"_id\","
                       "\"properties\":{\"_id\":\"int64\",\"_labels\":\"list<string>?\"}}}}",
                       "CREATE (:A {k: 1, x: 1}), (:Log)");
    st_graph *graph = statement_open(disk);
    other = statement_open(disk);
    (void)expect_rows(graph, "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE", NULL, "");
    if (spills)
        (void)expect_rows(graph, "CREATE (:A {k: 'text'})", NULL, "");
    for (size_t i = 0; i < sizeof cells / sizeof *cells; i++) {
        rival = cells[i].rival;
        const answer raced =
            expect_rows(graph, "MATCH (n:A {k: 7, x: 1}) WITH count(n) AS seen CREATE (:Log) RETURN seen",
                        &(co_query_options){.encode = encode_then_race}, cells[i].count);
        if (raced.receipt.restarts != cells[i].restarts)
            fail_msg("%u restarts after %s", (unsigned)raced.receipt.restarts, cells[i].rival);
    }
    expect_intact(graph);
    st_graph_close(other);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

static void lookups_conflict_by_value(void **state)
{
    (void)state;
    race_in_turn(false);
    race_in_turn(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lookups_conflict_by_value)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
