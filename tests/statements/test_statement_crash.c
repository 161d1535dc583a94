/*
 * Statements whose process dies, or whose power fails, at any call. Afterwards rows and schema are both old or both new,
 * an acknowledged commit is there, and a retry under the operation id takes effect exactly once.
 */
#include "coord/gc/gc.h"
#include "statement_fixture.h"

static const char setup[] = "CREATE (:A {n: 0})-[:T]->(:A {n: 10})";
static const char look[] =
    "MATCH (a) OPTIONAL MATCH (a)-[t]->(b) RETURN labels(a), properties(a), type(t), b.n ORDER BY a.n";

static const struct crash_scene {
    const char *text;
    bool staged, large, spooled;
} scenes[] = {
    {"MATCH (a:A {n: 0}) SET a.n = a.n + 1", false, false, false},
    {"MATCH (a:A {n: 0}) SET a.n = a.n + 1, a.more = true CREATE (a)-[:U]->(:B {n: 20})", false, false, false},
    {"MATCH (a:A {n: 10}) DETACH DELETE a CREATE (:B {n: 20})", true, false, false},
    {"MATCH (a:A {n: 0}) SET a.more = true CREATE (a)-[:U]->(:B {n: 20})", false, true, false},
    {"CREATE (:B {n: 20})", true, true, false},
    {"MATCH (a:A {n: 0})-[t]->() SET a.n = 1 DELETE t CREATE (:A {n: 20})", false, false, true},
};

static const struct crash_fate {
    bool before;
    pf_sim_fate fate;
    pf_sim_loss loss;
} fates[] = {
    {true, PF_SIM_DIE, PF_SIM_KEEP_ALL},
    {false, PF_SIM_DIE, PF_SIM_TEAR_LAST},
    {false, PF_SIM_POWER_LOSS, PF_SIM_LOSE_ALL},
    {false, PF_SIM_POWER_LOSS, PF_SIM_RANDOM},
};

typedef struct contents {
    answer rows, names;
} contents;

static contents look_at(st_graph *graph)
{
    return (contents){expect_rows(graph, look, NULL, NULL), expect_rows(graph, "CALL db.propertyKeys()", NULL, NULL)};
}

static bool same(const contents *a, const contents *b)
{
    return strcmp(a->rows.rows, b->rows.rows) == 0 && strcmp(a->names.rows, b->names.rows) == 0;
}

/* False if the statement makes fewer than k calls. */
static bool strike(pf_sim_disk *origin, const char *text, uint64_t k, const struct crash_fate *how, const contents *old,
                   const contents *new)
{
    sluice_error err = {0};
    const co_query_options options = {.commit.operation = pf_id_new()};
    co_gc_report report = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, k, &disk, &err));
    st_graph *graph = statement_open(disk);
    pf_sim_crash_at(st_graph_volume(graph), k, how->before, how->fate, how->loss);
    const answer died = attempt_statement(graph, text, &options);
    const bool struck = pf_sim_is_dead(st_graph_volume(graph));
    st_graph_close(graph);

    graph = statement_open(disk);
    contents seen = look_at(graph);
    const bool committed = same(&seen, new);
    assert_true(committed || (same(&seen, old) && died.status != SLUICE_OK));
    if (k % 2 == 0) /* it must leave what an intent needs */
        ASSERT_OK(co_gc(graph, false, &report, &err));
    const answer again = expect_rows(graph, text, &options, "");
    assert_true(again.receipt.committed && (again.receipt.repeated || !committed));
    ASSERT_OK(co_gc(graph, false, &report, &err));
    seen = look_at(graph);
    assert_true(same(&seen, new));
    expect_intact(graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    return struck;
}

static void a_statement_that_dies_at_any_call_is_whole_or_not_there(void **state)
{
    sluice_error err = {0};
    (void)state;
    for (const struct crash_scene *scene = scenes; scene < scenes + sizeof scenes / sizeof *scenes; scene++) {
        assert_int_equal(setenv("SLUICE_TEST_LARGE_SCHEMAS", scene->large ? "1" : "0", 1), 0);
        pf_sim_disk *origin = statement_disk(OPEN_SCHEMA, setup), *done = NULL;
        assert_int_equal(setenv("SLUICE_NO_ATTACH", scene->staged ? "1" : "0", 1), 0);
        assert_int_equal(setenv("SLUICE_TEST_SPOOL", scene->spooled ? "1" : "0", 1), 0);
        ASSERT_OK(pf_sim_disk_clone(origin, 1, &done, &err));
        st_graph *graph = statement_open(done);
        const contents old = look_at(graph);
        (void)expect_rows(graph, scene->text, NULL, "");
        const contents new = look_at(graph);
        assert_false(same(&old, &new));
        st_graph_close(graph);
        pf_sim_disk_free(done);
        for (size_t f = 0; f < sizeof fates / sizeof *fates; f++) {
            uint64_t k = 1;
            while (strike(origin, scene->text, k, &fates[f], &old, &new))
                k++;
            assert_true(k > 2);
        }
        pf_sim_disk_free(origin);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_statement_that_dies_at_any_call_is_whole_or_not_there)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
