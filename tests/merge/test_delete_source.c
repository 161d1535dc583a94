/* Recovery of a merge that died after its commit, and before it had deleted its source (coord/recovery/resolve.c). */
#include "coord/recovery/recovery.h"
#include "locks/oslock.h"
#include "merge_fixture.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool has_source(st_graph *graph)
{
    uint64_t incarnation;
    return st_ref_read(graph, "s", &incarnation, NULL) == SLUICE_OK;
}

static void merge_and_delete(st_graph *graph)
{
    co_merge_result result;
    wk_executor executor = merge_executor();
    (void)co_merge(graph, &(co_merge_options){.source = "s", .delete_source = true}, &executor, &result, NULL);
    co_merge_result_free(&result);
}

static void write_source(st_graph *graph)
{
    assert_int_equal(setenv("SLUICE_NO_ATTACH", "1", 1), 0); /* only a write of files has an intent */
    (void)try_change(graph, "s", "{\"op\":\"insert\",\"node\":\"N\",\"set\":{\"id\":\"X\"}}\n");
    assert_int_equal(unsetenv("SLUICE_NO_ATTACH"), 0);
}

/* Runs the writer on a copy of the disk, and kills it at this call. Returns whether it got that far. */
static bool kill_writer(const pf_sim_disk *disk, void (*writer)(st_graph *), uint64_t call, merge_fixture *ret_copy)
{
    sluice_error err = {0};
    ASSERT_OK(pf_sim_disk_clone(disk, call, &ret_copy->disk, &err));
    st_graph *graph = fixture_open(ret_copy->disk);
    pf_sim_crash_at(st_graph_volume(graph), call, true, PF_SIM_DIE, PF_SIM_KEEP_ALL);
    writer(graph);
    const bool is_dead = pf_sim_is_dead(st_graph_volume(graph));
    st_graph_close(graph);
    ret_copy->graph = fixture_open(ret_copy->disk);
    return is_dead;
}

/* The merge of s is committed on main, and s remains. */
static merge_fixture make_dead_merge(void)
{
    merge_fixture before = fixture_make(31), after;
    branch_make(before.graph, "s", NULL);
    change(before.graph, "s", "{\"op\":\"insert\",\"node\":\"N\",\"set\":{\"id\":\"E\"}}\n");
    const pf_id old_head = head_of(before.graph, "main");
    for (uint64_t call = 1;; call++) {
        assert_true(kill_writer(before.disk, merge_and_delete, call, &after));
        const pf_id head = head_of(after.graph, "main");
        if (!pf_id_equal(&head, &old_head))
            break;
        fixture_free(&after);
    }
    assert_true(has_source(after.graph));
    fixture_free(&before);
    return after;
}

static sluice_status recover_all(st_graph *graph)
{
    return co_recover_until(graph, CO_RECOVER_AUTOMATIC, &(co_overlap){0}, NULL, NULL, pf_deadline_in_ms(20), NULL);
}

/* As another process would, until the file is closed. */
static pf_file *hold_lock(st_graph *graph, const char *path, uint64_t byte)
{
    sluice_error err = {0};
    pf_file *locks = NULL;
    ASSERT_OK(pf_open(st_graph_volume(graph), path, PF_WRITE, &locks, &err));
    ASSERT_OK(pf_lock(locks, byte, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    return locks;
}

static void a_held_lock_only_delays_the_deletion(void **state)
{
    (void)state;
    sluice_error err = {0};
    merge_fixture fixture = make_dead_merge();
    st_graph *other = fixture_open(fixture.disk);
    pf_file *locks = hold_lock(other, "locks/graph", LK_GRAPH_REFS);
    assert_int_equal(recover_all(fixture.graph), SLUICE_LIVE_WRITER_CONTENTION);
    assert_true(has_source(fixture.graph));

    ASSERT_OK(pf_close(locks, &err));
    assert_int_equal(recover_all(fixture.graph), SLUICE_OK);
    assert_false(has_source(fixture.graph));
    st_graph_close(other);
    fixture_free(&fixture);
}

static void a_stopped_writer_of_the_source_does_not_block_recovery(void **state)
{
    (void)state;
    sluice_error err = {0};
    merge_fixture fixture = make_dead_merge();
    st_graph *other = fixture_open(fixture.disk);
    uint64_t incarnation = 0;
    char path[64];
    ASSERT_OK(st_ref_read(other, "s", &incarnation, &err));
    (void)snprintf(path, sizeof path, "branches/%" PRIu64 "/locks", incarnation);
    pf_file *locks = hold_lock(other, path, LK_BYTE_PUBLISH);
    assert_int_equal(recover_all(fixture.graph), SLUICE_OK);
    assert_true(has_source(fixture.graph));
    ASSERT_OK(pf_close(locks, &err));
    st_graph_close(other);
    fixture_free(&fixture);
}

/* A writer of main does not recover the source, so it must not wait for that. */
static void a_dead_writer_of_the_source_does_not_block_the_target(void **state)
{
    (void)state;
    merge_fixture fixture = make_dead_merge();
    const pf_id merged_head = head_of(fixture.graph, "s");
    unsigned kept_for_intent = 0;
    bool is_dead = true;
    for (uint64_t call = 1; is_dead; call++) {
        merge_fixture copy;
        is_dead = kill_writer(fixture.disk, write_source, call, &copy);
        change(copy.graph, NULL, "{\"op\":\"insert\",\"node\":\"N\",\"set\":{\"id\":\"M\"}}\n");
        if (has_source(copy.graph)) {
            const pf_id head = head_of(copy.graph, "s");
            kept_for_intent += pf_id_equal(&head, &merged_head);
        }
        fixture_free(&copy);
    }
    assert_true(kept_for_intent > 0);
    fixture_free(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_held_lock_only_delays_the_deletion),
        cmocka_unit_test(a_stopped_writer_of_the_source_does_not_block_recovery),
        cmocka_unit_test(a_dead_writer_of_the_source_does_not_block_the_target),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
