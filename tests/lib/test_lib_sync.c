/*
 * The sync modes of sluice_load, and links among the edges that a sync leaves.
 */
#include "lib_fixture.h"
#include <stdio.h>
#include <stdlib.h>

#define PEOPLE 400

static int source_of(int target)
{
    return target % 7 / 3;
}

static bool stays(int target)
{
    return target < 3 || (target % 5 != 0 && (target < 100 || target > 220));
}

/* Syncs all people, or those who stay; or an edge to each. */
static sluice_status sync_rows(const lib_fixture *fixture, bool edges, bool all, const sluice_load_options *how,
                               sluice_receipt *ret_receipt)
{
    sluice_error err;
    char *path = NULL;

    assert_true(asprintf(&path, "%s/rows.csv", fixture->folder) > 0);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(edges ? "to,from\n" : "id,age\n", file) >= 0);
    for (int i = 0; i < PEOPLE; i++)
        if (all || stays(i))
            assert_true(fprintf(file, "%d,%d\n", i, source_of(i)) > 0);
    assert_int_equal(fclose(file), 0);
    const sluice_input input = {.type = edges ? "KNOWS" : "Person", .path = path};
    sluice_status status = sluice_load_with(fixture->graph, &input, 1, how, NULL, ret_receipt, &err);
    free(path);
    return status;
}

static void expect_links(sluice_links *links, int source)
{
    sluice_error err;
    const int64_t *targets = NULL;
    size_t count = 0, next = 0;

    ASSERT_OK(sluice_links_get_int64(links, source, &targets, &count, &err));
    for (int i = 0; i < PEOPLE; i++)
        if (source_of(i) == source && stays(i)) {
            assert_true(next < count);
            assert_int_equal(targets[next++], i);
        }
    assert_int_equal(next, count);
}

static void links_pass_over_the_edges_that_a_sync_detaches(void **state)
{
    const lib_fixture *fixture = *state;
    const sluice_load_options plain = {.mode = SLUICE_LOAD_SYNC, .index = true};
    const sluice_load_options detaching = {.mode = SLUICE_LOAD_SYNC_DETACH};
    sluice_snapshot *snapshot = NULL;
    sluice_links *links = NULL;
    sluice_receipt receipt;
    sluice_error err;

    assert_int_equal(sync_rows(fixture, false, true, &plain, &receipt), SLUICE_OK);
    assert_int_equal(sync_rows(fixture, true, true, &plain, &receipt), SLUICE_OK);
    assert_int_equal(sync_rows(fixture, false, false, &plain, &receipt), SLUICE_CONSTRAINT_ENDPOINT);
    assert_int_equal(sync_rows(fixture, false, false, &detaching, &receipt), SLUICE_OK);
    assert_int_equal(receipt.deleted, 2 * (PEOPLE - lib_count(fixture->graph, "Person")));
    assert_int_equal(sync_rows(fixture, true, false, &plain, &receipt), SLUICE_OK);
    assert_false(receipt.committed);
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(sluice_links_open(snapshot, "KNOWS", SLUICE_OUT, &links, &err));
    for (int visit = 0; visit < 9; visit++) /* later visits use what the first one has noted */
        expect_links(links, visit / 2 % 3);
    sluice_links_close(links);
    sluice_snapshot_close(snapshot);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(links_pass_over_the_edges_that_a_sync_detaches, lib_fixture_make,
                                        lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
