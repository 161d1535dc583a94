/*
 * A schema change that rewrites rows, and dies or loses power at any of its calls, leaves the old schema with the old
 * files or the new one with the new.
 */
#include "adapters/schema/schema_change.h"
#include "die.h"
#include "tests/support/test.h"

static sluice_status apply(st_graph *graph, sluice_error *err)
{
    static const char text[] = "{\"nodes\":{\"A\":{\"key\":\"id\",\"properties\":{\"id\":\"string\"}},"
                               "\"B\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
    const co_schema_request request = {.text = text, .length = sizeof text - 1, .file = "f", .operation = pf_id_new()};
    co_receipt receipt;
    return co_schema_apply(graph, &request, &receipt, err);
}

/* Both rows are there, in the type that the schema has. */
static bool is_rewritten(pf_sim_disk *disk)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(disk);
    st_snapshot *snapshot = NULL;
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    pf_buffer text = {0};

    ASSERT_OK(st_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    const st_type_def *type = st_schema_find(st_snapshot_view(snapshot)->schema, "A");
    const bool rewritten = type->properties[0].type == ST_STRING;
    ASSERT_OK(st_scan_open(snapshot, type, NULL, 0, &scan, &err));
    ASSERT_OK(st_scan_next(scan, &batch, &err));
    for (uint64_t row = 0; row < batch->rows; row++)
        ASSERT_OK(st_value_json(&batch->columns[0], row, &text, &err));
    ASSERT_OK(pf_buffer_append(&text, "", 1, &err));
    assert_string_equal((const char *)text.data, rewritten ? "\"1\"\"2\"" : "12");
    pf_buffer_free(&text);
    st_scan_close(scan);
    st_snapshot_close(snapshot);
    st_graph_close(graph);
    return rewritten;
}

/* Strikes at call `at`, unless that is 0. Returns the number of calls. */
static uint64_t strike(pf_sim_disk *origin, uint64_t at, pf_sim_fate fate, pf_sim_loss loss)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;

    ASSERT_OK(pf_sim_disk_clone(origin, at, &disk, &err));
    st_graph *graph = toy_open(disk);
    const uint64_t start = pf_sim_calls(st_graph_volume(graph));
    if (at)
        pf_sim_crash_at(st_graph_volume(graph), at, false, fate, loss);
    const bool acknowledged = apply(graph, NULL) == SLUICE_OK;
    const uint64_t calls = pf_sim_calls(st_graph_volume(graph)) - start;
    st_graph_close(graph);
    assert_true(acknowledged || at);

    const die_found found = die_look(disk);
    (void)is_rewritten(disk); /* before recovery as well */
    die_recover(disk);
    assert_true(is_rewritten(disk) || !(acknowledged || found.confirmed));
    die_expect_settled(disk);
    die_expect_no_litter(disk);
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    return calls;
}

static void a_rewrite_that_dies_at_any_call_is_whole_or_not_there(void **state)
{
    sluice_error err = {0};
    toy_writer toy = toy_of("A", 1, 2);
    pf_sim_disk *origin = toy_disk(35);
    st_graph *graph = toy_open(origin);

    (void)state;
    ASSERT_OK(toy_write(graph, &toy, NULL, NULL, &err));
    st_graph_close(graph);
    const uint64_t calls = strike(origin, 0, PF_SIM_DIE, PF_SIM_KEEP_ALL);
    assert_true(calls >= 20);
    for (uint64_t at = 1; at <= calls; at++) {
        strike(origin, at, PF_SIM_DIE, PF_SIM_KEEP_ALL);
        strike(origin, at, PF_SIM_POWER_LOSS, at % 2 ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
    }
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_rewrite_that_dies_at_any_call_is_whole_or_not_there)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
