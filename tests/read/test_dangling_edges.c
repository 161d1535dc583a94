/*
 * An algorithm reports an edge without an endpoint, in a topology's base and in its overlay.
 */
#include "query/graph/subgraph.h"
#include "rows_fixture.h"

#define EDGES 400 /* enough for a topology */

static sluice_status read_network(graph_fixture *fixture)
{
    sluice_error err = {0};
    pf_arena work = {0};
    qy_subgraph sub = {.direction = ST_OUT, .work = &work, .err = &err};
    qy_numbering nodes;
    qy_network net;
    st_snapshot *snapshot = rows_open(fixture->graph, NULL);
    ASSERT_OK(qy_graph_open(snapshot, NULL, &sub.graph, &err));
    qy_graph_begin(sub.graph, (st_watch){0});
    ASSERT_OK(qy_subgraph_nodes(&sub, &work, &nodes));
    const sluice_status status = qy_subgraph_network(&sub, &nodes, true, false, &net);
    qy_graph_close(sub.graph);
    st_snapshot_close(snapshot);
    pf_arena_free(&work);
    pf_error_clear(&err);
    return status;
}

static void a_missing_endpoint_is_corrupt(void **state)
{
    int64_t ids[EDGES + 1];
    (void)state;
    for (int i = 0; i <= EDGES; i++)
        ids[i] = i;
    for (int end = 0; end < 2; end++) {
        const int64_t ends[] = {1, -1};
        graph_fixture fixture;
        graph_fixture_make(&fixture, 1);
        rows_publish(&fixture, PERSON, (st_edit_add[]){rows_persons(&fixture, 0, EDGES + 1, EDGES, true)});
        rows_publish(&fixture, KNOWS, (st_edit_add[]){rows_knows(&fixture, ids, ids + 1, EDGES)});
        assert_int_equal(read_network(&fixture), SLUICE_OK);
        rows_publish(&fixture, KNOWS, (st_edit_add[]){rows_knows(&fixture, &ends[end], &ends[!end], 1)});
        assert_int_equal(read_network(&fixture), SLUICE_CORRUPT);
        graph_fixture_reopen(&fixture);
        assert_int_equal(read_network(&fixture), SLUICE_CORRUPT);
        graph_fixture_free(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_missing_endpoint_is_corrupt)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
