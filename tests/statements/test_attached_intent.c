/*
 * A write whose intent has its rows (coord/stages/attach.h), interrupted at any call up to the removal of its directories.
 */
#include "adapters/revert/revert.h"
#include "statement_fixture.h"
#include <stdlib.h>
#include <string.h>

static const char sum[] = "MATCH (a) RETURN sum(a.n)";

static sluice_status revert(st_graph *graph, pf_id operation, co_receipt *receipt, sluice_error *err)
{
    return co_revert(graph, &(co_revert_request){.to = "2", .operation = operation, .operation_given = true}, receipt,
                     err);
}

static sluice_status refuse_table(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    (void)context, (void)kind;
    return pf_fail(err, SLUICE_INTERNAL, "table %s has a directory", name);
}

/* False if the revert makes fewer than k calls. */
static bool strike(pf_sim_disk *origin, uint64_t k, pf_sim_fate fate, unsigned *rolled_forward)
{
    const pf_id operation = pf_id_new();
    sluice_error err = {0};
    co_receipt receipt = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, k, &disk, &err));
    st_graph *graph = statement_open(disk);
    pf_sim_crash_at(st_graph_volume(graph), k, false, fate, fate == PF_SIM_DIE ? PF_SIM_KEEP_ALL : PF_SIM_RANDOM);
    const bool acknowledged = revert(graph, operation, &receipt, &(sluice_error){0}) == SLUICE_OK;
    const bool struck = pf_sim_is_dead(st_graph_volume(graph));
    if (!struck)
        ASSERT_OK(pf_list(st_graph_volume(graph), "tables", refuse_table, NULL, &err));
    st_graph_close(graph);

    graph = statement_open(disk);
    const bool was_visible = strstr(expect_rows(graph, sum, NULL, NULL).rows, "321");
    (void)expect_rows(graph, "CREATE (:A {n: 0})", NULL, ""); /* recovers */
    const answer found = expect_rows(graph, sum, NULL, NULL);
    assert_true(strstr(found.rows, "321") || (strstr(found.rows, "300") && !acknowledged && !was_visible));
    *rolled_forward += !was_visible && strstr(found.rows, "321");
    ASSERT_OK(revert(graph, operation, &receipt, &err));
    pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
    st_graph_close(graph);

    graph = statement_open(disk);
    assert_non_null(strstr(expect_rows(graph, sum, NULL, NULL).rows, "321"));
    expect_intact(graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    return struck;
}

static void a_revert_with_attached_rows_is_atomic(void **state)
{
    (void)state;
    unsigned rolled_forward = 0;
    assert_int_equal(setenv("SLUICE_TEST_LARGE_SCHEMAS", "1", 1), 0);
    pf_sim_disk *disk = statement_disk(OPEN_SCHEMA, "CREATE (:A {n: 1}), (:A {n: 300}), (:B {n: 20})");
    st_graph *graph = statement_open(disk);
    (void)expect_rows(graph, "MATCH (a) WHERE a.n < 300 DELETE a", NULL, "");
    st_graph_close(graph);
    for (uint64_t k = 1;
         strike(disk, k, PF_SIM_DIE, &rolled_forward) && strike(disk, k, PF_SIM_POWER_LOSS, &rolled_forward);)
        k++;
    assert_true(rolled_forward > 0);
    pf_sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_revert_with_attached_rows_is_atomic)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
