/*
 * The first write to a graph of an earlier format, on a simulated disk: crashes and a second writer at every call, a
 * full disk, and writes that must upgrade nothing.
 */
#include "coord/commit/upgrade.h"
#include "coord/gc/gc.h"
#include "die.h"
#include "store/graph/control_log.h"
#include "store/graph/format.h"
#include "tests/support/earlier_format.h"
#include "tests/support/test.h"

typedef struct versions {
    unsigned file, control, main;
} versions;

static int make_old_graph(void **state)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(*state = toy_disk(15));
    ASSERT_OK(graph_set_earlier_format(graph, &err));
    st_graph_close(graph);
    return 0;
}

static int free_disk(void **state)
{
    pf_sim_disk_free(*state);
    pf_sim_world_remove();
    return 0;
}

/* Also checks the order of the steps, and that no commit is in a log of the earlier format. */
static versions read_versions(pf_sim_disk *disk)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(disk);
    st_log *control = NULL, *log = NULL;
    versions found = {0};
    ASSERT_OK(st_format_read(st_graph_volume(graph), &found.file, &err));
    ASSERT_OK(st_control_log(graph, &control, &err));
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    found.control = st_log_version(control);
    found.main = st_log_version(log);
    assert_true(found.file >= found.control && found.control >= found.main);
    assert_true(found.main == ST_FORMAT || st_log_end(log).number == 1);
    st_graph_close(graph);
    return found;
}

static sluice_status write_key(st_graph *graph, int64_t key, bool creates, sluice_error *err)
{
    toy_writer toy = toy_of("A", key, 1);
    const toy_options options = {.branch = creates ? "side" : NULL, .creates = creates};
    return toy_write(graph, &toy, &options, NULL, err);
}

static void write_or_wait(void *disk)
{
    st_graph *graph = toy_open(disk);
    const sluice_status status = write_key(graph, 2, false, NULL);
    assert_true(status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION);
    st_graph_close(graph);
}

typedef enum event { KILL, LOSE_ALL, LOSE_SOME, SECOND_WRITER, EVENTS } event;

/* Returns whether the call was reached. */
static bool interrupt(pf_sim_disk *origin, uint64_t call, event kind, bool creates)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, call, &disk, &err));
    st_graph *graph = toy_open(disk);
    pf_volume *volume = st_graph_volume(graph);
    const uint64_t start = pf_sim_calls(volume);
    if (kind == SECOND_WRITER)
        pf_sim_interrupt_at(volume, call, write_or_wait, disk);
    else
        pf_sim_crash_at(volume, call, false, kind == KILL ? PF_SIM_DIE : PF_SIM_POWER_LOSS,
                        kind == LOSE_ALL ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
    const bool is_acknowledged = write_key(graph, 1, creates, NULL) == SLUICE_OK;
    assert_true(is_acknowledged || pf_sim_is_dead(volume));
    const bool reached = pf_sim_calls(volume) - start >= call;
    st_graph_close(graph);

    const versions left = read_versions(disk);
    if (is_acknowledged || die_look(disk).confirmed)
        assert_int_equal(left.control, ST_FORMAT);
    die_recover(disk);
    die_expect_next_write(disk, 3);
    assert_int_equal(read_versions(disk).main, ST_FORMAT);
    if (is_acknowledged) {
        int64_t keys[3];
        graph = toy_open(disk);
        assert_true(toy_keys_on(graph, creates ? "side" : ST_MAIN_BRANCH, "A", keys, 3) > 0 && keys[0] == 1);
        st_graph_close(graph);
    }
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    return reached;
}

static void the_first_write_upgrades_before_it_arms_or_appends(void **state)
{
    for (unsigned creates = 0; creates <= 1; creates++) {
        for (event kind = KILL; kind < EVENTS; kind++) {
            uint64_t call = 1;
            while (interrupt(*state, call, kind, creates))
                call++;
            assert_true(call > 40);
        }
    }
}

static void a_refused_write_and_its_ids_upgrade_nothing(void **state)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(*state);
    toy_writer toy = toy_of("A", 1, 1);
    uint64_t table = 0, property = 0;
    assert_int_not_equal(toy_write(graph, &toy, &(toy_options){.if_head = pf_id_new()}, NULL, NULL), SLUICE_OK);
    ASSERT_OK(st_control_take_ids(graph, 1, 1, PF_AT_ONCE, &table, &property, &err));
    st_graph_close(graph);
    die_recover(*state);
    assert_int_equal(read_versions(*state).file, EARLIER_FORMAT);
}

static void an_upgrade_on_a_full_disk_takes_the_reserve(void **state)
{
    sluice_error err = {0};
    bool is_upgraded = true;
    st_graph *graph = toy_open(*state);
    ASSERT_OK(co_is_upgraded(graph, &is_upgraded, &err));
    assert_false(is_upgraded);
    pf_sim_set_free_space(*state, 0);
    ASSERT_OK(co_upgrade(graph, &err));
    ASSERT_OK(co_is_upgraded(graph, &is_upgraded, &err));
    assert_true(is_upgraded);
    ASSERT_OK(co_gc(graph, false, &(co_gc_report){0}, &err));
    st_graph_close(graph);
    assert_int_equal(read_versions(*state).main, ST_FORMAT);
    die_expect_whole(*state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_first_write_upgrades_before_it_arms_or_appends, make_old_graph, free_disk),
        cmocka_unit_test_setup_teardown(a_refused_write_and_its_ids_upgrade_nothing, make_old_graph, free_disk),
        cmocka_unit_test_setup_teardown(an_upgrade_on_a_full_disk_takes_the_reserve, make_old_graph, free_disk)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
