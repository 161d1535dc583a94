/*
 * Single rows of a large fragment in a directory: only their blocks are verified, and damage in those is always found.
 */
#include "store/fragment/blocks.h"
#include "store/fragment/cells.h"
#include "store/fragment/fragment_impl.h"
#include "table_dir.h"

#include <stdio.h>

#define NAME "0190-1.arrow"

enum {
    ROWS = 65536,
    FEW_ROWS = 32000, /* too few to be packed without a setting */
    ROW = 30001,
    FAR_ROW = 60001,
    EARLY_ROW = 5001,
    NULL_ROW = 20000,
    LONG_ROW = 31001,
    SHORT_ROW = 31900,
    TEXT_BYTES = 12
};
enum { TEXTS, NUMBERS };
enum { VALIDITY, OFFSETS, VALUES, NUMBER_VALUES = 4 }; /* the buffers of a batch */

typedef struct fixture {
    table_dir dir;
    st_fragment_info info;
    pf_buffer bytes;
    uint64_t starts[NUMBER_VALUES + 1]; /* of the content of each buffer */
} fixture;

/* Unless `is_even`, one text is longer and one is shorter, so only the checksum shows that. */
static fixture write_rows(st_compression compression, bool is_even, uint64_t rows)
{
    static char text_name[] = "t", number_name[] = "n", texts[ROWS * TEXT_BYTES + 2];
    static int32_t offsets[ROWS + 1];
    static int64_t numbers[ROWS];
    static uint8_t validity[ROWS / 8];
    const st_column_spec specs[] = {{.name = text_name, .type = ST_STRING, .nullable = true, .property = 1},
                                    {.name = number_name, .type = ST_INT64, .property = 2}};
    const st_column columns[] = {
        {ST_STRING, rows, .nulls = 1, .validity = validity, .offsets = offsets, .data = (const uint8_t *)texts},
        {ST_INT64, rows, .values = numbers}};
    fixture made = {.dir = table_dir_make()};
    st_fragment_writer *writer = NULL;
    st_fragment *fragment = NULL;
    sluice_error err = {0};

    memset(validity, 0xFF, sizeof validity);
    validity[NULL_ROW / 8] = 0xFE;
    for (int row = 0; row < ROWS; row++) {
        (void)snprintf(texts + offsets[row], TEXT_BYTES + 1, "%012d", row);
        offsets[row + 1] = offsets[row] + TEXT_BYTES;
        if (!is_even)
            offsets[row + 1] += (row == LONG_ROW) - (row == SHORT_ROW);
        numbers[row] = row;
    }
    ASSERT_OK(st_fragment_create(made.dir.volume, TABLE, NAME, specs, 2, compression, &writer, &err));
    ASSERT_OK(st_fragment_write(writer, columns, rows, &err));
    ASSERT_OK(st_fragment_finish(writer, &made.info, &err));
    made.bytes = table_dir_read(&made.dir, "fragments/" NAME);
    ASSERT_OK(st_fragment_open(made.dir.volume, TABLE, &made.info, &fragment, &err));
    ASSERT_OK(fg_decode_batch(fragment, 0, &err));
    for (uint32_t i = 0; i <= NUMBER_VALUES; i++)
        made.starts[i] = fg_buffer_range(fragment, 0, i).offset +
                         (fragment->batches[0].layout.codec == ST_ARROW_PLAIN ? 0 : ST_CODEC_MARK);
    st_fragment_close(fragment);
    return made;
}

static fixture write_fixture(st_compression compression, bool is_even)
{
    return write_rows(compression, is_even, ROWS);
}

static void remove_fixture(fixture *made)
{
    pf_buffer_free(&made->bytes);
    table_dir_remove(&made->dir);
}

static sluice_status read_row(st_fragment *fragment, uint32_t column, uint64_t position)
{
    uint32_t batch = 0;
    uint64_t row = 0;
    st_column cells;
    char text[24];

    st_fragment_locate(fragment, position, &batch, &row);
    PF_TRY(st_fragment_cell(fragment, batch, column, row, &cells, NULL));
    (void)snprintf(text, sizeof text, "%012d", (int)position);
    const st_datum value = st_column_datum(&cells, row);
    assert_int_equal(st_column_is_null(&cells, row), column == TEXTS && position == NULL_ROW);
    assert_int_equal(value.length, column == TEXTS ? TEXT_BYTES : sizeof position);
    assert_memory_equal(value.bytes, column == TEXTS ? (const void *)text : &position, value.length);
    return SLUICE_OK;
}

/* Reads a row so many times while one byte of the file is wrong. */
static sluice_status read_damaged(fixture *made, uint64_t at, uint32_t column, uint64_t row, unsigned times)
{
    st_fragment *fragment = NULL;
    sluice_status status = SLUICE_OK;
    sluice_error err = {0};

    made->bytes.data[at] ^= 1;
    table_dir_write(&made->dir, "fragments/" NAME, made->bytes.data, made->bytes.length);
    made->bytes.data[at] ^= 1;
    ASSERT_OK(st_fragment_open(made->dir.volume, TABLE, &made->info, &fragment, &err));
    for (unsigned i = 0; i < times && status == SLUICE_OK; i++)
        status = read_row(fragment, column, row);
    if (status != SLUICE_OK) /* a failure leaves nothing behind that passes for checked */
        assert_int_equal(read_row(fragment, column, row), status);
    st_fragment_close(fragment);
    return status;
}

/* `far_row` shares no block with ROW. Removes the fixture. */
static void check_blocks_of_row(fixture made, uint64_t far_row)
{
    const struct {
        uint64_t at;
        uint32_t column;
    } used[] = {{made.starts[OFFSETS] + (uint64_t)4 * ROW, TEXTS},
                {made.starts[OFFSETS] + (uint64_t)4 * ROW + 7, TEXTS},
                {made.starts[VALUES] + (uint64_t)TEXT_BYTES * ROW, TEXTS},
                {made.starts[NUMBER_VALUES] + (uint64_t)8 * ROW, NUMBERS}};
    for (size_t i = 0; i < sizeof used / sizeof *used; i++) {
        assert_int_equal(read_damaged(&made, used[i].at, used[i].column, ROW, 1), SLUICE_CORRUPT);
        assert_int_equal(read_damaged(&made, used[i].at, used[i].column, far_row, 1), SLUICE_OK);
        /* A reader that stays gets the whole column, and so checks it all. */
        assert_int_equal(read_damaged(&made, used[i].at, used[i].column, far_row, 200), SLUICE_CORRUPT);
    }
    assert_int_equal(read_damaged(&made, made.starts[VALIDITY] + ROW / 8, TEXTS, ROW, 1), SLUICE_CORRUPT);
    remove_fixture(&made);
}

static void damage_is_found_in_the_blocks_of_a_row_and_only_there(void **state)
{
    (void)state;
    check_blocks_of_row(write_fixture(ST_COMPRESSION_OFF, false), FAR_ROW);
    /* Its buffers have no mark of a codec, like those of all plain loads of release 0.6.0. */
    check_blocks_of_row(write_rows(ST_COMPRESSION_UNSET, false, FEW_ROWS), EARLY_ROW);
}

static void a_value_in_two_blocks_needs_both(void **state)
{
    (void)state;
    fixture made = write_fixture(ST_COMPRESSION_OFF, false);
    uint64_t border = (made.starts[VALUES] / ST_BLOCK + 2) * ST_BLOCK;
    if ((border - made.starts[VALUES]) % TEXT_BYTES == 0)
        border += ST_BLOCK;
    const uint64_t row = (border - made.starts[VALUES]) / TEXT_BYTES;
    assert_int_equal(read_damaged(&made, border - 1, TEXTS, row, 1), SLUICE_CORRUPT);
    assert_int_equal(read_damaged(&made, border, TEXTS, row, 1), SLUICE_CORRUPT);
    remove_fixture(&made);
}

static void damage_of_a_neighbour_in_the_same_block_does_no_harm(void **state)
{
    (void)state;
    fixture made = write_fixture(ST_COMPRESSION_OFF, false);
    assert_int_not_equal(made.starts[NUMBER_VALUES] % ST_BLOCK, 0);
    assert_int_equal(read_damaged(&made, made.starts[NUMBER_VALUES], TEXTS, ROWS - 1, 200), SLUICE_OK);
    remove_fixture(&made);
}

static void the_offsets_of_texts_of_one_length_are_not_read(void **state)
{
    (void)state;
    fixture made = write_fixture(ST_COMPRESSION_OFF, true);
    assert_int_equal(read_damaged(&made, made.starts[OFFSETS] + (uint64_t)4 * ROW, TEXTS, ROW, 1), SLUICE_OK);
    assert_int_equal(read_damaged(&made, made.starts[VALUES] + (uint64_t)TEXT_BYTES * ROW, TEXTS, ROW, 1),
                     SLUICE_CORRUPT);
    remove_fixture(&made);
}

static void damage_of_a_packed_column_is_found_in_its_whole_batch(void **state)
{
    (void)state;
    fixture made = write_fixture(ST_COMPRESSION_UNSET, true);
    const uint64_t at = made.starts[VALIDITY] + 5000; /* the first buffer holds the whole column */
    assert_int_equal(read_damaged(&made, at, TEXTS, 0, 1), SLUICE_CORRUPT);
    assert_int_equal(read_damaged(&made, at, NUMBERS, 0, 1), SLUICE_OK);
    assert_int_equal(read_damaged(&made, at, TEXTS, ROW, 1), SLUICE_OK);
    remove_fixture(&made);
}

static void every_row_comes_back_and_the_column_becomes_whole(void **state)
{
    (void)state;
    static const st_compression forms[] = {ST_COMPRESSION_UNSET, ST_COMPRESSION_OFF, ST_COMPRESSION_ON};
    for (size_t form = 0; form < 3; form++) {
        fixture made = write_fixture(forms[form], true);
        st_fragment *fragment = NULL;
        sluice_error err = {0};
        ASSERT_OK(st_fragment_open(made.dir.volume, TABLE, &made.info, &fragment, &err));
        for (uint32_t column = TEXTS; column <= NUMBERS; column++) {
            assert_int_equal(read_row(fragment, column, NULL_ROW), SLUICE_OK);
            assert_int_equal(read_row(fragment, column, 5), SLUICE_OK);
            const bool has_zstd = forms[form] == ST_COMPRESSION_ON && !fg_is_packed(fragment, 0, column);
            assert_int_equal(st_fragment_is_sparse(fragment, 0, column), !has_zstd);
            for (uint64_t row = 0; row < ROWS; row += 7)
                assert_int_equal(read_row(fragment, column, row), SLUICE_OK);
            assert_false(st_fragment_is_sparse(fragment, 0, column));
        }
        st_fragment_close(fragment);
        remove_fixture(&made);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(damage_is_found_in_the_blocks_of_a_row_and_only_there),
        cmocka_unit_test(a_value_in_two_blocks_needs_both),
        cmocka_unit_test(damage_of_a_neighbour_in_the_same_block_does_no_harm),
        cmocka_unit_test(the_offsets_of_texts_of_one_length_are_not_read),
        cmocka_unit_test(damage_of_a_packed_column_is_found_in_its_whole_batch),
        cmocka_unit_test(every_row_comes_back_and_the_column_becomes_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
