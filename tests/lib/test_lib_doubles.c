/*
 * A double of a batch is rounded to a float32 like any other, also if it has no fraction. An integer is refused instead.
 */
#include "tests/lib/lib_fixture.h"
#include "tests/support/folder.h"
#include <stdlib.h>
#include <string.h>

#define ODD 16777217

static const char schema[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":"
                             "{\"id\":\"int64\",\"narrow\":\"float32?\",\"wide\":\"float64?\",\"count\":\"int64?\"}}}}";

static void a_double_without_a_fraction_is_no_integer(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    sluice_batch *batch = NULL;
    char *path = test_path(fixture->folder, "floats");
    ASSERT_OK(sluice_create(path, schema, strlen(schema), SLUICE_OPTIMISTIC, &graph, &err));
    ASSERT_OK(sluice_batch_new(&batch, &err));

    sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "P");
    sluice_batch_int64(batch, SLUICE_SET, "id", 1);
    sluice_batch_int64(batch, SLUICE_SET, "narrow", ODD);
    ASSERT_OK(sluice_batch_end(batch, &err));
    ASSERT_FAILS(SLUICE_CONSTRAINT_TYPE, sluice_commit(graph, batch, NULL, NULL, &err));

    sluice_batch_clear(batch);
    sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "P");
    sluice_batch_int64(batch, SLUICE_SET, "id", 1);
    sluice_batch_double(batch, SLUICE_SET, "narrow", ODD);
    sluice_batch_double(batch, SLUICE_SET, "wide", -ODD);
    sluice_batch_double(batch, SLUICE_SET, "count", ODD);
    ASSERT_OK(sluice_batch_end(batch, &err));
    ASSERT_OK(sluice_commit(graph, batch, NULL, NULL, &err));
    char *row = lib_get(graph, "P", "1");
    assert_non_null(strstr(row, "\"narrow\":16777216"));
    assert_non_null(strstr(row, "\"wide\":-16777217"));
    assert_non_null(strstr(row, "\"count\":16777217"));

    sluice_free(row);
    sluice_batch_free(batch);
    sluice_close(graph);
    free(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_double_without_a_fraction_is_no_integer, lib_fixture_make, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
