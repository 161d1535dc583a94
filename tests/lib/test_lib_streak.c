/*
 * A handle that has committed several times in a row plans on the head that it remembers. Whatever happened to the graph
 * since, its next write must behave as that of a fresh handle.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "tests/support/folder.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define INSERT(key)       "{\"op\":\"insert\",\"node\":\"Person\",\"key\":" #key "}\n"
#define DELETE(key)       "{\"op\":\"delete\",\"node\":\"Person\",\"key\":" #key "}\n"
#define SET_AGE(key, age) "{\"op\":\"update\",\"node\":\"Person\",\"key\":" #key ",\"set\":{\"age\":" #age "}}\n"
#define NOTE              "{\"op\":\"insert\",\"node\":\"Note\",\"set\":{\"text\":\"x\"}}\n"

static void start_streak(sluice_graph *graph)
{
    for (unsigned i = 0; i < 4; i++)
        (void)lib_commit(graph, NOTE);
}

static void commit_elsewhere(const lib_fixture *fixture, const char *lines)
{
    sluice_error err = {0};
    sluice_graph *other = NULL;
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &other, &err));
    (void)lib_commit(other, lines);
    sluice_close(other);
}

static sluice_status try_commit(sluice_graph *graph, const char *lines, sluice_error *ret_error)
{
    sluice_batch *batch = NULL;
    sluice_error err = {0};
    ASSERT_OK(sluice_batch_new(&batch, &err));
    ASSERT_OK(sluice_batch_json(batch, lines, strlen(lines), &err));
    sluice_status status = sluice_commit(graph, batch, NULL, NULL, ret_error);
    sluice_batch_free(batch);
    return status;
}

static void a_write_sees_all_that_was_acknowledged_before_it(void **state)
{
    /* On the remembered head these fail, conflict, or change nothing. */
    static const char *const pairs[][2] = {{INSERT(1), SET_AGE(1, 10)},
                                           {SET_AGE(1, 11), SET_AGE(1, 12)},
                                           {SET_AGE(1, 13), SET_AGE(1, 12)},
                                           {DELETE(1), INSERT(1)}};
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        start_streak(fixture->graph);
        commit_elsewhere(fixture, pairs[i][0]);
        sluice_receipt receipt = lib_commit(fixture->graph, pairs[i][1]);
        assert_true(receipt.committed);
        assert_int_equal(receipt.restarts, 0);
    }
    start_streak(fixture->graph);
    commit_elsewhere(fixture, INSERT(2));
    ASSERT_FAILS(SLUICE_KEY_CONFLICT, try_commit(fixture->graph, INSERT(2), &err));
    start_streak(fixture->graph);
    ASSERT_FAILS(SLUICE_KEY_CONFLICT, try_commit(fixture->graph, INSERT(2), &err));
    assert_int_equal(lib_count(fixture->graph, "Person"), 2);
}

static void a_lock_file_that_was_replaced_between_writes_is_opened_again(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    pf_volume *volume = st_graph_volume(fixture->graph->graph);
    pf_file *file = NULL;
    start_streak(fixture->graph);
    ASSERT_OK(pf_remove(volume, "branches/1/locks", &err));
    ASSERT_OK(pf_create(volume, "branches/1/locks", &file, &err));
    ASSERT_OK(pf_close(file, &err));
    assert_true(lib_commit(fixture->graph, INSERT(1)).acknowledged);
}

static void a_graph_that_was_moved_takes_no_write(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *moved = test_path(fixture->folder, "moved");
    start_streak(fixture->graph);
    assert_int_equal(rename(fixture->path, moved), 0);
    ASSERT_FAILS(SLUICE_FENCED, try_commit(fixture->graph, INSERT(1), &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(rename(moved, fixture->path), 0);
    assert_int_equal(lib_count(fixture->graph, "Person"), 0);
    free(moved);
}

static void a_graph_that_was_deleted_takes_no_write(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    start_streak(fixture->graph);
    test_folder_remove(test_path(fixture->folder, strrchr(fixture->path, '/') + 1));
    for (unsigned i = 0; i < 2; i++)
        ASSERT_FAILS(SLUICE_FENCED, try_commit(fixture->graph, INSERT(1), &err));
}

static void a_copy_by_hard_links_stops_the_writer(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *segment = test_path(fixture->path, "branches/1/log/1.seg"), *copy = test_path(fixture->folder, "copy");
    start_streak(fixture->graph);
    assert_int_equal(link(segment, copy), 0);
    ASSERT_FAILS(SLUICE_CORRUPT, try_commit(fixture->graph, INSERT(1), &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(unlink(copy), 0);
    assert_true(lib_commit(fixture->graph, INSERT(1)).acknowledged);
    free(segment);
    free(copy);
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(a_write_sees_all_that_was_acknowledged_before_it),
        IN_GRAPH(a_lock_file_that_was_replaced_between_writes_is_opened_again),
        IN_GRAPH(a_graph_that_was_moved_takes_no_write),
        IN_GRAPH(a_graph_that_was_deleted_takes_no_write),
        IN_GRAPH(a_copy_by_hard_links_stops_the_writer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
