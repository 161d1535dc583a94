/*
 * A handle for lookups copies packed texts, which no budget counts. So it stops at 16 MiB, however many rows the table has.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "tests/support/folder.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_BYTES = 1000, CAP_BYTES = 16 << 20, CAP_COPIES = CAP_BYTES / TEXT_BYTES };
enum { ROWS = 4 * CAP_COPIES }; /* the table's own bound, half of its rows, is then twice the cap */

static char text[TEXT_BYTES + 1];

/* Only the person 0 has a long name. */
static void load_people(const lib_fixture *fixture)
{
    sluice_error err = {0};
    char *path = test_path(fixture->folder, "people.csv");
    FILE *file = fopen(path, "w");

    memset(text, 'x', TEXT_BYTES);
    assert_true(file && fprintf(file, "id,name\n0,%s\n", text) > 0);
    for (int i = 1; i < ROWS; i++)
        assert_true(fprintf(file, "%d,person %d\n", i, i) > 0);
    assert_int_equal(fclose(file), 0);
    const sluice_input input = {.type = "Person", .path = path};
    ASSERT_OK(sluice_load(fixture->graph, &input, 1, SLUICE_LOAD_INSERT, NULL, NULL, &err));
    free(path);
}

static void repeated_lookups_stop_copying_at_the_cap(void **state)
{
    static sluice_value names[ROWS];
    const lib_fixture *fixture = *state;
    const st_type_def *type = NULL;
    st_table_reader *reader = NULL;
    sluice_snapshot *snapshot = NULL;
    sluice_rows *rows = NULL;
    sluice_error err = {0};
    size_t copies = 0;

    load_people(fixture);
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(st_snapshot_type(snapshot->snapshot, "Person", &type, &err));
    ASSERT_OK(st_table_reader_get(snapshot->snapshot, type->table, &reader, &err));
    ASSERT_OK(sluice_rows_open(snapshot, "Person", (const char *[]){"name"}, 1, &rows, &err));
    for (size_t i = 0; i < ROWS; i++) {
        bool found = false;
        ASSERT_OK(sluice_rows_get(rows, &(sluice_value){.kind = SLUICE_INT64}, 1, &names[i], &found, &err));
        assert_true(found);
        copies += st_table_reader_unpacked(reader, 0) == 0; /* any other text lies in the fragment's memory */
    }
    assert_in_range(copies, CAP_COPIES * 3 / 4, CAP_COPIES + 1);
    assert_ptr_equal(names[ROWS - 1].text, names[ROWS - 2].text);
    for (size_t i = 0; i < ROWS; i++) {
        assert_int_equal(names[i].length, TEXT_BYTES);
        assert_memory_equal(names[i].text, text, TEXT_BYTES);
    }
    sluice_rows_close(rows);
    sluice_snapshot_close(snapshot);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(repeated_lookups_stop_copying_at_the_cap, lib_fixture_make, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
