/*
 * An empty text has an address, which the caller may pass to memcpy, also if its column holds no other text.
 */
#include "tests/lib/lib_fixture.h"

static void the_only_text_of_a_column_is_empty(void **state)
{
    const lib_fixture *fixture = *state;
    const char *const columns[] = {"name"};
    const sluice_value key = {.kind = SLUICE_INT64, .int64 = 1};
    sluice_error err = {0};
    sluice_snapshot *snapshot = NULL;
    sluice_rows *rows = NULL;
    sluice_value name;
    bool found = false;

    (void)lib_commit(fixture->graph, "{\"op\":\"insert\",\"node\":\"Person\",\"set\":{\"id\":1,\"name\":\"\"}}\n");
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(sluice_rows_open(snapshot, "Person", columns, 1, &rows, &err));
    ASSERT_OK(sluice_rows_get(rows, &key, 1, &name, &found, &err));
    assert_true(found);
    assert_int_equal(name.kind, SLUICE_TEXT);
    assert_int_equal(name.length, 0);
    assert_non_null(name.text);
    sluice_rows_close(rows);
    sluice_snapshot_close(snapshot);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_only_text_of_a_column_is_empty, lib_fixture_make, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
