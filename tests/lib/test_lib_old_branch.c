/*
 * A commit to a branch does not pay for what its parent has gained since the fork.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "tests/support/folder.h"
#include <sluice/call.h>
#include <stdio.h>
#include <stdlib.h>

#define KIB UINT64_C(1024)

static sluice_status insert(sluice_graph *graph, const char *branch, unsigned key)
{
    char request[160];
    (void)snprintf(
        request, sizeof request,
        "{\"branch\":\"%s\",\"text\":\"{\\\"op\\\":\\\"insert\\\",\\\"node\\\":\\\"Person\\\",\\\"key\\\":%u}\"}",
        branch, key);
    return sluice_call(graph, "mutate", request, NULL, NULL, NULL, NULL);
}

static void reopen(lib_fixture *fixture)
{
    sluice_error err = {0};
    sluice_close(fixture->graph);
    fixture->graph = NULL;
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &fixture->graph, &err));
}

static uint64_t bytes_for_insert(lib_fixture *fixture, unsigned key)
{
    reopen(fixture);
    assert_int_equal(insert(fixture->graph, "side", key), SLUICE_OK);
    return pf_volume_counters(st_graph_volume(fixture->graph->graph))->bytes_read;
}

/* The row with key 1 stays in a record of main. */
static int make_branch(void **state)
{
    sluice_error err = {0};
    assert_int_equal(lib_fixture_make(state), 0);
    const lib_fixture *fixture = *state;
    assert_int_equal(insert(fixture->graph, "main", 1), SLUICE_OK);
    ASSERT_OK(sluice_call(fixture->graph, "branch_create", "{\"name\":\"side\"}", NULL, NULL, NULL, &err));
    return 0;
}

static void a_commit_does_not_read_the_active_segment_of_the_parent(void **state)
{
    lib_fixture *fixture = *state;
    const uint64_t before = bytes_for_insert(fixture, 2);
    for (unsigned i = 0; i < 200; i++) /* into the third segment, which has 1 MiB */
        assert_int_equal(insert(fixture->graph, "main", 10 + i), SLUICE_OK);
    assert_in_range(bytes_for_insert(fixture, 3), 1, before + 128 * KIB);
    assert_int_not_equal(insert(fixture->graph, "side", 1), SLUICE_OK);
    assert_int_equal(insert(fixture->graph, "main", 3), SLUICE_OK);
    assert_int_equal(lib_count(fixture->graph, "Person"), 202);
}

static void the_parent_is_still_checked_before_it_is_written(void **state)
{
    lib_fixture *fixture = *state;
    st_log *log = NULL;
    st_record record = {0};
    sluice_error err = {0};
    ASSERT_OK(sluice_call(fixture->graph, "mutate",
                          "{\"text\":\"{\\\"op\\\":\\\"insert\\\",\\\"node\\\":\\\"Note\\\"}\"}", NULL, NULL, NULL,
                          &err));
    ASSERT_OK(st_graph_log(fixture->graph->graph, ST_MAIN_INCARNATION, &log, &err));
    ASSERT_OK(st_log_read(log, st_log_end(log).number, &record, &err));
    const long offset = (long)record.offset + ST_RECORD_HEAD;
    st_record_free(&record);
    assert_int_equal(insert(fixture->graph, "main", 2), SLUICE_OK);
    char *path = test_path(fixture->path, "branches/1/log/1.seg");
    FILE *file = fopen(path, "r+");
    assert_non_null(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    assert_int_equal(fputc(0xFF, file), 0xFF);
    assert_int_equal(fclose(file), 0);
    free(path);
    (void)bytes_for_insert(fixture, 3);
    assert_int_equal(st_graph_log(fixture->graph->graph, ST_MAIN_INCARNATION, &log, NULL), SLUICE_CORRUPT);
    assert_int_equal(insert(fixture->graph, "main", 4), SLUICE_CORRUPT);
}

#define ON_BRANCH(name) cmocka_unit_test_setup_teardown(name, make_branch, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_BRANCH(a_commit_does_not_read_the_active_segment_of_the_parent),
        ON_BRANCH(the_parent_is_still_checked_before_it_is_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
