/*
 * The durable steps of large schemas (store/schema/large.h) and of their collection, interrupted at any call. A successor
 * then builds on whatever it finds, and its commit must survive a power loss.
 */
#include "coord/gc/gc.h"
#include "statement_fixture.h"
#include "store/schema/files.h"
#include "store/schema/grow.h"
#include "store/state/fold.h"

static const char grow[] = "MERGE (:B {n: 100})", sum[] = "MATCH (a) RETURN sum(a.n)";

typedef void step(st_graph *graph); /* may fail */

static void run_statement(st_graph *graph)
{
    (void)attempt_statement(graph, grow, NULL);
}

static void collect(st_graph *graph)
{
    (void)co_gc_with(graph, &(co_gc_options){.keep = 1}, &(co_gc_report){0}, &(sluice_error){0});
}

static sluice_status count_schema(void *count, const char *name, pf_kind kind, sluice_error *err)
{
    (void)kind, (void)err;
    *(unsigned *)count += strlen(name) == PF_SHA256_TEXT - 1 + strlen(".json"); /* or .base */
    return SLUICE_OK;
}

static unsigned count_schemas(st_graph *graph)
{
    sluice_error err = {0};
    unsigned count = 0;
    ASSERT_OK(pf_list(st_graph_volume(graph), ST_SCHEMA_FOLDER, count_schema, &count, &err));
    return count;
}

/* False if the step makes fewer than k calls. */
static bool strike(pf_sim_disk *origin, step *run, uint64_t k, pf_sim_fate fate)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, k, &disk, &err));
    st_graph *graph = statement_open(disk);
    pf_sim_crash_at(st_graph_volume(graph), k, false, fate, fate == PF_SIM_DIE ? PF_SIM_KEEP_ALL : PF_SIM_RANDOM);
    run(graph);
    const bool struck = pf_sim_is_dead(st_graph_volume(graph));
    st_graph_close(graph);

    graph = statement_open(disk);
    (void)expect_rows(graph, grow, NULL, "");
    (void)expect_rows(graph, "CREATE (:B {n: 10})", NULL, "");
    pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
    st_graph_close(graph);

    graph = statement_open(disk);
    (void)expect_rows(graph, "CREATE (:B {n: 0})", NULL, ""); /* the power loss has set back the watermark */
    collect(graph);
    assert_int_equal(count_schemas(graph), 2); /* a patch and its base */
    assert_non_null(strstr(expect_rows(graph, sum, NULL, NULL).rows, "111"));
    expect_intact(graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    return struck;
}

static void sweep(pf_sim_disk *origin, step *run)
{
    uint64_t k = 1;
    while (strike(origin, run, k, PF_SIM_DIE) && strike(origin, run, k, PF_SIM_POWER_LOSS))
        k++;
    assert_true(k > 2);
    pf_sim_disk_free(origin);
}

/* A small graph, whose next change of schema makes it large. */
static pf_sim_disk *small_disk(bool staged)
{
    assert_int_equal(setenv("SLUICE_TEST_LARGE_SCHEMAS", "0", 1), 0);
    assert_int_equal(setenv("SLUICE_NO_ATTACH", staged ? "1" : "0", 1), 0);
    pf_sim_disk *disk = statement_disk(OPEN_SCHEMA, "CREATE (:A {n: 1})");
    assert_int_equal(setenv("SLUICE_TEST_LARGE_SCHEMAS", "1", 1), 0);
    return disk;
}

static void a_successor_makes_the_base_and_directories_that_it_finds_durable(void **state)
{
    (void)state;
    sweep(small_disk(true), run_statement);
}

static void a_collection_that_dies_leaves_no_patch_without_its_base(void **state)
{
    (void)state;
    for (uint64_t k = 1;; k++) { /* until a writer leaves both, which its successor will look for */
        pf_sim_disk *disk = small_disk(false);
        st_graph *graph = statement_open(disk);
        const unsigned before = count_schemas(graph);
        pf_sim_crash_at(st_graph_volume(graph), k, false, PF_SIM_DIE, PF_SIM_KEEP_ALL);
        run_statement(graph);
        assert_true(pf_sim_is_dead(st_graph_volume(graph)));
        st_graph_close(graph);
        graph = statement_open(disk);
        const bool has_both = count_schemas(graph) == before + 2;
        assert_int_equal(pf_sync_dir(st_graph_volume(graph), ST_SCHEMA_FOLDER, NULL), SLUICE_OK);
        st_graph_close(graph);
        if (has_both) {
            sweep(disk, collect);
            return;
        }
        pf_sim_disk_free(disk);
    }
}

static void a_successor_completes_the_directories_that_a_collection_has_left(void **state)
{
    (void)state;
    sluice_error err = {0};
    st_schema *schema = NULL;
    uint64_t table = 0;
    pf_sim_disk *disk = small_disk(true);
    st_graph *graph = statement_open(disk);
    ASSERT_OK(st_schema_copy(&(st_schema){.open = true}, &schema, &err));
    ASSERT_OK(st_schema_add_node_type(schema, &(const char *){"B"}, 1, &table, &err));
    st_schema_free(schema);
    collect(graph);
    ASSERT_OK(st_table_make_folders(st_graph_volume(graph), table, &err));
    st_graph_close(graph);
    sweep(disk, collect);
}

static bool would_pack(pf_sim_disk *origin)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    st_snapshot *snapshot = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, 1, &disk, &err));
    st_graph *graph = statement_open(disk);
    (void)expect_rows(graph, grow, NULL, "");
    ASSERT_OK(st_snapshot_open(graph, "main", NULL, &snapshot, &err));
    const st_view *view = st_snapshot_view(snapshot);
    const bool packed = st_view_table(view, st_schema_find(view->schema, "B")->table)->edits[0].index == ST_PLACE_PACK;
    st_snapshot_close(snapshot);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    return packed;
}

static void a_commit_that_dies_with_a_pack_loses_no_row(void **state)
{
    (void)state;
    pf_sim_disk *disk = small_disk(false);
    for (unsigned round = 0; !would_pack(disk); round++) {
        assert_true(round < 64);
        st_graph *graph = statement_open(disk);
        (void)expect_rows(graph, round ? "CREATE (:B {n: 0})" : "MATCH (a:A) SET a.n = 0 CREATE (:B {n: 1})", NULL, "");
        st_graph_close(graph);
    }
    sweep(disk, run_statement);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_successor_makes_the_base_and_directories_that_it_finds_durable),
        cmocka_unit_test(a_collection_that_dies_leaves_no_patch_without_its_base),
        cmocka_unit_test(a_successor_completes_the_directories_that_a_collection_has_left),
        cmocka_unit_test(a_commit_that_dies_with_a_pack_loses_no_row)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
