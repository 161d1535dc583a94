/* The list of required features on a simulated disk: crashes at every call, concurrent first uses, and its cost. */
#include "adapters/schema/schema_change.h"
#include "coord/commit/require.h"
#include "die.h"
#include "store/graph/format.h"
#include "tests/support/test.h"

#define DERIVED   ST_FEATURE_BIT(ST_FEATURE_DERIVED_IDS)
#define REWRITTEN ST_FEATURE_BIT(ST_FEATURE_REWRITTEN_TYPES)

/* The first feature starts the list, and a write adds the second. */
static sluice_status use_both(st_graph *graph, sluice_error *err)
{
    static const char text[] = "{\"nodes\":{\"A\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}},"
                               "\"B\":{\"key\":\"id\",\"properties\":{\"id\":\"string\"}}}}";
    const co_schema_request request = {.text = text, .length = sizeof text - 1, .file = "f", .operation = pf_id_new()};
    co_receipt receipt;
    const sluice_status status = co_features_require(graph, DERIVED, err);
    return status == SLUICE_OK ? co_schema_apply(graph, &request, &receipt, err) : status;
}

/* Checks what the enforced features promise, and returns them. */
static st_feature_set check_list(pf_sim_disk *disk, bool armed)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(disk);
    st_control control = {0};
    ASSERT_OK(st_control_read(graph, &control, &err));
    const st_feature_set enforced = st_features_enforced(&control);
    assert_in_range(control.feature_count, 0, st_graph_format(graph) == ST_FORMAT_FEATURES ? 2 : 0);
    for (uint64_t incarnation = 1; incarnation <= 2; incarnation++) {
        st_log *log = NULL;
        st_view *head = NULL;
        ASSERT_OK(st_graph_log(graph, incarnation, &log, &err));
        ASSERT_OK(st_view_load(graph, log, false, &head, &err));
        assert_in_range(st_log_version(log), enforced ? ST_FORMAT_FEATURES : ST_FORMAT, st_graph_format(graph));
        assert_true(st_log_end(log).segment > (uint64_t)__builtin_popcount(enforced));
        assert_true(enforced & REWRITTEN || !(armed || st_features_marked(head->schema)));
        st_view_free(head);
    }
    st_control_free(&control);
    st_graph_close(graph);
    return enforced;
}

static int make_two_branches(void **state)
{
    sluice_error err = {0};
    toy_writer toy = toy_of("A", 1, 2);
    st_graph *graph = toy_open(*state = toy_disk(15));
    ASSERT_OK(toy_write(graph, &toy, &(toy_options){.branch = "side", .creates = true}, NULL, &err));
    st_graph_close(graph);
    return 0;
}

static int free_disk(void **state)
{
    pf_sim_disk_free(*state);
    pf_sim_world_remove();
    return 0;
}

static void use_both_or_wait(void *disk)
{
    st_graph *graph = toy_open(disk);
    const sluice_status status = use_both(graph, NULL);
    assert_true(status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION);
    st_graph_close(graph);
}

typedef enum event { KILL, LOSE_ALL, LOSE_SOME, SECOND_WRITER, EVENTS } event;

/* Returns whether the call was reached. */
static bool interrupt(pf_sim_disk *origin, uint64_t call, event kind)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, call, &disk, &err));
    st_graph *graph = toy_open(disk);
    pf_volume *volume = st_graph_volume(graph);
    const uint64_t start = pf_sim_calls(volume);
    if (kind == SECOND_WRITER)
        pf_sim_interrupt_at(volume, call, use_both_or_wait, disk);
    else
        pf_sim_crash_at(volume, call, false, kind == KILL ? PF_SIM_DIE : PF_SIM_POWER_LOSS,
                        kind == LOSE_ALL ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
    assert_true(use_both(graph, NULL) == SLUICE_OK || pf_sim_is_dead(volume));
    const bool reached = pf_sim_calls(volume) - start >= call;
    st_graph_close(graph);

    (void)check_list(disk, die_look(disk).confirmed);
    graph = toy_open(disk);
    ASSERT_OK(use_both(graph, &err));
    st_graph_close(graph);
    assert_int_equal(check_list(disk, true), DERIVED | REWRITTEN);
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    return reached;
}

static void a_feature_is_enforced_before_its_write_arms(void **state)
{
    for (event kind = KILL; kind < EVENTS; kind++) {
        uint64_t call = 1;
        while (interrupt(*state, call, kind))
            call++;
        assert_true(call > 40);
    }
}

static void a_handle_reads_the_list_once_for_each_segment(void **state)
{
    sluice_error err = {0};
    st_log *log = NULL;
    st_graph *graph = toy_open(*state);
    ASSERT_OK(use_both(graph, &err));
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    const uint64_t calls = pf_sim_calls(st_graph_volume(graph));
    ASSERT_OK(co_features_require(graph, DERIVED | REWRITTEN, &err));
    assert_int_equal(pf_sim_calls(st_graph_volume(graph)), calls);
    pf_sim_kill(st_graph_volume(graph)); /* any further call fails */
    ASSERT_OK(st_features_check_log(graph, log, PF_WRITE, &err));
    assert_int_not_equal(st_features_check_graph(graph, PF_WRITE, NULL), SLUICE_OK);
    st_graph_close(graph);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_feature_is_enforced_before_its_write_arms, make_two_branches, free_disk),
        cmocka_unit_test_setup_teardown(a_handle_reads_the_list_once_for_each_segment, make_two_branches, free_disk)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
