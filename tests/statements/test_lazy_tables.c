/*
 * Planning and running a statement sets up only the tables that it uses.
 */
#include "adapters/query/statement.h"
#include "query/graph/graph_impl.h"
#include "statement_fixture.h"

static void a_lookup_ignores_other_types(void **state)
{
    sluice_error err = {0};
    ad_session *session = NULL;
    (void)state;
    pf_sim_disk *disk =
        statement_disk(OPEN_SCHEMA, "CREATE (:A), (:B), (:C), (:D), (:E), (:F), (:G), (:H), (:I), (:J), (:K), (:L)");
    st_graph *graph = statement_open(disk);
    (void)expect_rows(graph, "MATCH (a), (b) CREATE (a)-[:R]->(b)", NULL, "");
    (void)expect_rows(graph, "MATCH (a:A), (b:L) WITH a, b LIMIT 1 MATCH (a)-[r]->(b) RETURN type(r)", NULL, "[\"R\"]");
    ASSERT_OK(ad_session_of(graph, &session, &err));
    assert_int_equal(session->graph->schema->type_count, 12 + 12 * 12);
    assert_int_equal(session->graph->tables.count, 3);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_lookup_ignores_other_types)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
