/* Listed row ids: readers get the ids that were written, and a list that is malformed or contradicts the column is damage. */
#include "platform/bytes.h"
#include "store/fragment/compression.h"
#include "store/fragment/id_ranges.h"
#include "table_dir.h"

#include <stdlib.h>
#include <string.h>

enum { BATCH = 5000, ROWS = 3 * BATCH, GAP_AFTER = 1777 };

static uint64_t id_at(uint64_t position)
{
    return 1000 + position + 10 * (position / GAP_AFTER);
}

static st_fragment_info write_ids(pf_volume *volume)
{
    static char id_name[] = "_row_id", commit_name[] = "_commit";
    static uint64_t ids[ROWS];
    static const uint8_t commits[BATCH][16];
    const st_column_spec specs[] = {{.name = id_name, .type = ST_ROW_ID}, {.name = commit_name, .type = ST_COMMIT_ID}};
    st_fragment_writer *writer = NULL;
    st_fragment_info info;
    sluice_error err = {0};
    for (uint64_t i = 0; i < ROWS; i++)
        ids[i] = id_at(i);
    ASSERT_OK(st_fragment_create(volume, TABLE, "a.arrow", specs, 2, ST_COMPRESSION_UNSET, &writer, &err));
    st_fragment_list_row_ids(writer, 0);
    for (uint64_t first = 0; first < ROWS; first += BATCH) {
        const st_column columns[] = {{.type = ST_ROW_ID, .length = BATCH, .values = ids + first},
                                     {.type = ST_COMMIT_ID, .length = BATCH, .values = commits}};
        ASSERT_OK(st_fragment_write(writer, columns, BATCH, &err));
    }
    ASSERT_OK(st_fragment_finish(writer, &info, &err));
    return info;
}

/* Adds 1 to the ids of the last range. */
static void shift_last_range(const table_dir *dir, st_fragment_info *info)
{
    static const char last[] = ",15296+784,";
    pf_buffer file = table_dir_read(dir, "fragments/a.arrow");
    const uint32_t length = pf_get_u32(file.data + file.length - 10);
    uint8_t *footer = file.data + file.length - 10 - length, *at = footer;
    while (memcmp(at, last, strlen(last)) != 0)
        assert_true(++at + strlen(last) <= footer + length);
    at[strlen(",1529")]++;
    info->footer = pf_sha256_of(footer, length);
    table_dir_write(dir, "fragments/a.arrow", file.data, file.length);
    pf_buffer_free(&file);
}

static void readers_compute_the_ids_and_verify_compares_them(void **state)
{
    (void)state;
    table_dir dir = table_dir_make();
    st_fragment_info info = write_ids(dir.volume);
    st_fragment *fragment = NULL;
    st_column column;
    sluice_error err = {0};
    uint64_t id = 0;
    assert_in_range(info.bytes, BATCH * 24, BATCH * 24 + 2 * BATCH * 2); /* only the first batch is plain */
    ASSERT_OK(st_fragment_open(dir.volume, TABLE, &info, &fragment, &err));
    for (uint64_t position = 0; position < ROWS; position++) {
        ASSERT_OK(st_fragment_column(fragment, (uint32_t)(position / BATCH), 0, &column, &err));
        assert_int_equal(((const uint64_t *)column.values)[position % BATCH], id_at(position));
        assert_true(st_fragment_find_listed_id(fragment, position, &id));
        assert_int_equal(id, id_at(position));
    }
    assert_false(st_fragment_find_listed_id(fragment, ROWS, &id));
    ASSERT_OK(st_fragment_verify(fragment, &err));
    st_fragment_close(fragment);

    shift_last_range(&dir, &info);
    ASSERT_OK(st_fragment_open(dir.volume, TABLE, &info, &fragment, &err));
    ASSERT_OK(st_fragment_column(fragment, 2, 0, &column, &err));
    assert_int_equal(((const uint64_t *)column.values)[BATCH - 1], id_at(ROWS - 1) + 1); /* nothing was decompressed */
    ASSERT_FAILS(SLUICE_CORRUPT, st_fragment_verify(fragment, &err));
    st_fragment_close(fragment);
    table_dir_remove(&dir);
}

static sluice_status parse_five_rows(const char *text)
{
    st_id_ranges ranges = {0};
    const sluice_status status = st_id_ranges_parse(text, strlen(text), 5, &ranges, NULL);
    PF_ARRAY_FREE(&ranges);
    return status;
}

static void malformed_ranges_are_damage(void **state)
{
    static const char *const wrong[] = {"",
                                        "7+5",
                                        "7+4,",
                                        "7+6,",
                                        "7+2,8+3,",
                                        "7+2,1+3,",
                                        "7+0,7+5,",
                                        "0+5,",
                                        "+5,",
                                        "7-5,",
                                        "7+5,x",
                                        "18446744073709551615+5,",
                                        "18446744073709551623+5,"};
    (void)state;
    assert_int_equal(parse_five_rows("7+2,9+2,18446744073709551614+1,"), SLUICE_OK);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(parse_five_rows(wrong[i]), SLUICE_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(readers_compute_the_ids_and_verify_compares_them),
        cmocka_unit_test(malformed_ranges_are_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
