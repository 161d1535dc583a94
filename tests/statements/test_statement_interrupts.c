/*
 * A statement can be stopped inside one long step. Each one here needs few polls to reach that step, so it is cancelled
 * only if the step itself polls.
 */
#include "statement_fixture.h"

#define POLLS 40

/* 2^power times the text, and a list of 2^18 numbers that takes almost no memory. */
#define REPEAT(text, power) "reduce(s = '" text "', i IN range(1, " #power ") | s + s)"
#define NEST                "WITH [l, l, l, l, l, l, l, l] AS l "
#define SHARED              "WITH 1 AS l " NEST NEST NEST NEST NEST NEST
#define LONG_TEXT           "WITH " REPEAT("a", 16) " AS s "

static const char schema[] =
    "{\"open\":true,\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"j\":\"json?\","
    "\"s\":\"string?\"},\"checks\":{\"s\":{\"pattern\":\".*[a-z]+[0-9].*\"}}}}}";

static pf_sim_disk *disk;
static st_graph *graph;

static sluice_status count_down(void *context, uint64_t rows, sluice_error *err)
{
    int *left = context;
    (void)rows;
    return --*left == 0 ? pf_fail(err, SLUICE_CANCELLED, "enough") : SLUICE_OK;
}

/* The watch fails only once, so a failure that is dropped shows. */
static void expect_status(const char *text, int polls, sluice_status status)
{
    const answer got = attempt_statement(graph, text, &(co_query_options){.watch = {count_down, &polls}});
    if (got.status != status)
        fail_msg("%.400s\nended with %d and %d polls left: %s", text, got.status, polls, got.error.text);
}

static void long_steps_poll(void **state)
{
    static const char *const statements[] = {
        "RETURN " REPEAT("a", 17) " =~ '.*[a-z]+[0-9].*'",
        LONG_TEXT "RETURN s =~ '.*a.*a.*[0-9]'",
        LONG_TEXT "CREATE (:P {id: 2, s: s})",
        LONG_TEXT "RETURN size(split(s, left(s, 2000) + 'b'))",
        LONG_TEXT "RETURN size(replace(s, left(s, 2000) + 'b', ''))",
        LONG_TEXT "RETURN size(btrim(s, s))",
        LONG_TEXT "RETURN size(toIntegerList([i IN range(1, 200) | s]))",
        LONG_TEXT "WITH s + 'b' AS b, s + 'c' AS c RETURN b IN [i IN range(1, 200) | c]",
        "WITH range(1, 2000) AS l UNWIND range(1, 500) AS i WITH [l] AS k ORDER BY k LIMIT 1 RETURN 1",
        "WITH range(1, 2000) AS l UNWIND range(1, 500) AS i RETURN size(min([l]))",
        "UNWIND range(1, 15000) AS i RETURN percentileDisc(-i, 0.5)",
        "UNWIND range(1, 100) AS i RETURN count(EXISTS { UNWIND range(3000, i, -1) AS k RETURN k })",
        "MATCH (n:P) UNWIND range(1, 500) AS i RETURN count(n.j[0])",
        LONG_TEXT "RETURN apoc.text.distance(s, left(s, 100))",
        LONG_TEXT "RETURN size(apoc.text.replace(s, '(a)', ''))",
        "RETURN apoc.coll.indexOf(range(1, 100000), 0)",
        "CREATE (n:L) FOREACH (i IN range(1, 8) | CREATE (n)-[:T]->(n)) WITH n "
        "CALL apoc.path.expandConfig(n, {minLevel: 9}) YIELD path RETURN path",
        SHARED "RETURN size(apoc.coll.flatten(l, true))",
        SHARED "RETURN apoc.hashing.fingerprint(l)",
        LONG_TEXT "RETURN size(apoc.text.indexesOf(s + s + s, 'a'))",
        "CALL apoc.path.expandConfig([], {labelFilter: " REPEAT(",", 17) "})",
        "RETURN apoc.number.exact.div('1', apoc.text.repeat('7', 2000), 2000)",
        SHARED "RETURN size(apoc.convert.toJson(l))",
        SHARED "RETURN l = l",
        SHARED "RETURN l < l",
        SHARED "RETURN l IN [l]",
        SHARED "RETURN nullIf(l, l)",
        SHARED "RETURN CASE l WHEN l THEN 1 END",
        SHARED "RETURN count(DISTINCT l)",
        SHARED "WITH DISTINCT l RETURN 1",
        SHARED "RETURN size(collect(l))",
        SHARED "RETURN l",
        SHARED "CREATE (:P {id: 2, j: [l, date()]})",
        SHARED "UNWIND [1, 2] AS i MATCH (n:P {j: l}) RETURN 1",
        SHARED "CALL sluice.search('P', {keys: l}) YIELD score RETURN score",
    };
    (void)state;
    expect_status(SHARED LONG_TEXT "RETURN size(s + s)", POLLS / 4, SLUICE_OK);
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
        expect_status(statements[i], POLLS, SLUICE_CANCELLED);
    (void)expect_rows(graph, "MATCH (n) RETURN count(n)", NULL, "[1]");
}

static void planning_polls(void **state)
{
    sluice_error err = {0};
    pf_buffer text = {0};
    (void)state;
    ASSERT_OK(pf_buffer_append_text(&text, "EXPLAIN MATCH (n)", &err));
    for (int i = 0; i < 1000; i++)
        ASSERT_OK(pf_buffer_append_text(&text, i % 250 ? ", ()" : " MATCH ()", &err));
    ASSERT_OK(pf_buffer_append_format(&text, &err, " RETURN 1%c", '\0'));
    expect_status((const char *)text.data, POLLS, SLUICE_CANCELLED);
    text.length = 0;
    ASSERT_OK(pf_buffer_append_text(&text, "WITH 1 AS x RETURN DISTINCT 0", &err));
    for (int i = 1; i < 100; i++)
        ASSERT_OK(pf_buffer_append_format(&text, &err, ", %d", i));
    for (unsigned i = 0; i < 2 * POLLS; i++)
        ASSERT_OK(pf_buffer_append_text(&text, i == 0 ? " ORDER BY " : "rand(), ", &err));
    ASSERT_OK(pf_buffer_append_format(&text, &err, "x%c", '\0')); /* the binder stops before it finds this mistake */
    expect_status((const char *)text.data, POLLS, SLUICE_CANCELLED);
    pf_buffer_free(&text);
}

static void long_matches_keep_their_results(void **state)
{
    (void)state;
    (void)expect_rows(graph, LONG_TEXT "RETURN s =~ '(a|b)*', s =~ '(a|b)*[cd]', s + 1 =~ '.*?[0-9]'", NULL,
                      "[true,false,true]");
    (void)expect_rows(graph, LONG_TEXT "RETURN s =~ '.*?[0-9]|a*|' + " REPEAT("b", 14), NULL,
                      "[true]"); /* too large for callouts */
    /* Far more steps with callouts than without. */
    (void)expect_rows(graph, "RETURN 'aq' + " REPEAT("aaaaaaaaa", 10) " =~ '.*a.*q.*'", NULL, "[true]");
    expect_failure(graph, "RETURN " REPEAT("a", 10) " =~ '(a+)+[bc]'", SLUICE_RESOURCE_LIMIT, "backtracks");
}

static int open_graph(void **state)
{
    (void)state;
    disk = statement_disk(schema, "CREATE (:P {id: 1, j: range(1, 5000)})");
    graph = statement_open(disk);
    return 0;
}

static int close_graph(void **state)
{
    (void)state;
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(long_steps_poll),
        cmocka_unit_test(planning_polls),
        cmocka_unit_test(long_matches_keep_their_results),
    };
    return cmocka_run_group_tests(tests, open_graph, close_graph);
}
