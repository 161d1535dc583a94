/*
 * Snapshots under another schema (st_snapshot_recast).
 */
#include "rows_fixture.h"
#include "store/read/reader.h"

/* A merge closes its sides after the plan's base, whose schema they are read under. */
static void closing_uses_neither_the_origin_nor_the_schema(void **state)
{
    graph_fixture fixture;
    sluice_error err = {0};
    st_schema *schema = NULL;
    st_snapshot *recast = NULL;
    st_table_reader *reader = NULL;
    st_column names;
    (void)state;
    graph_fixture_make(&fixture, 1);
    st_edit_add add = rows_persons(&fixture, 1, 3, 3, true);
    (void)rows_publish(&fixture, PERSON, &add);
    st_snapshot *origin = rows_open(fixture.graph, NULL);
    ASSERT_OK(st_schema_copy(st_snapshot_view(origin)->schema, &schema, &err));
    ASSERT_OK(st_snapshot_recast(origin, schema, &recast, &err));
    ASSERT_OK(st_table_reader_get(recast, PERSON, &reader, &err));
    ASSERT_OK(st_reader_absent(reader, 1, &names, &err));
    assert_true(st_column_is_null(&names, 2));

    st_snapshot_close(origin);
    st_schema_free(schema);
    st_snapshot_close(recast); /* AddressSanitizer sees a use of either */
    graph_fixture_free(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(closing_uses_neither_the_origin_nor_the_schema)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
