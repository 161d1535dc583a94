/* The batches of a packed fragment lie in groups, column by column, and its footer describes them. */
#include "store/fragment/fragment_impl.h"

#include "table_dir.h"
#include "tests/support/folder.h"

#define NAME    "a.arrow"
#define COLUMNS 3u

static st_column_spec specs[COLUMNS] = {{(char[]){"n"}, ST_INT64, .property = 1},
                                        {(char[]){"flag"}, ST_BOOL, true, .property = 2},
                                        {(char[]){"x"}, ST_FLOAT64, .property = 3}};

/* No float has a packed form, so a row takes 8 bytes and 2 bits. */
static double float_at(uint64_t position)
{
    return ((double)position + 0.1) / 7;
}

static st_fragment_info write_batches(const table_dir *dir, const uint32_t *rows, uint32_t batches)
{
    sluice_error err = {0};
    st_fragment_writer *writer = NULL;
    st_fragment_info info;

    ASSERT_OK(st_fragment_create(dir->volume, TABLE, NAME, specs, COLUMNS, ST_COMPRESSION_UNSET, &writer, &err));
    st_fragment_pack_as_given(writer);
    for (uint64_t batch = 0, position = 0; batch < batches; batch++) {
        st_column_builder *to[COLUMNS];
        st_column columns[COLUMNS];
        for (uint32_t i = 0; i < COLUMNS; i++)
            ASSERT_OK(st_column_builder_new(&specs[i], &to[i], &err));
        for (uint32_t row = 0; row < rows[batch]; row++, position++) {
            ASSERT_OK(st_append_i64(to[0], (int64_t)position, &err));
            ASSERT_OK(position % 3 ? st_append_bool(to[1], position % 2, &err) : st_append_null(to[1], &err));
            ASSERT_OK(st_append_f64(to[2], float_at(position), &err));
        }
        for (uint32_t i = 0; i < COLUMNS; i++)
            st_builder_view(to[i], &columns[i]);
        ASSERT_OK(st_fragment_write(writer, columns, rows[batch], &err));
        for (uint32_t i = 0; i < COLUMNS; i++)
            st_column_builder_free(to[i]);
    }
    ASSERT_OK(st_fragment_finish(writer, &info, &err));
    return info;
}

static void expect_values(st_fragment *fragment)
{
    sluice_error err = {0};

    for (uint32_t batch = 0, position = 0; batch < st_fragment_batches(fragment); batch++) {
        st_column got[COLUMNS];
        bool are_right = true;
        for (uint32_t i = 0; i < COLUMNS; i++)
            ASSERT_OK(st_fragment_column(fragment, batch, i, &got[i], &err));
        for (uint64_t row = 0; row < got[0].length; row++, position++) {
            are_right &= ((const int64_t *)got[0].values)[row] == position;
            are_right &= st_column_is_null(&got[1], row) == (position % 3 == 0);
            are_right &= ((const double *)got[2].values)[row] == float_at(position);
        }
        assert_true(are_right);
    }
}

static void a_group_has_at_most_4_mib_or_one_batch(void **)
{
    static const uint32_t rows[] = {200000, 200000, 100, 200000, 600000, 100, 1};
    static const uint32_t group_ends[] = {3, 3, 3, 4, 5, 7, 7};
    sluice_error err = {0};
    table_dir dir = table_dir_simulate();
    const st_fragment_info info = write_batches(&dir, rows, 7);
    st_fragment *fragment = NULL;

    ASSERT_OK(st_fragment_open(dir.volume, TABLE, &info, &fragment, &err));
    for (uint32_t batch = 0; batch < 7; batch++) {
        assert_int_equal(fg_group_end(fragment, batch), group_ends[batch]);
        for (uint32_t column = 0; batch + 1 < group_ends[batch] && column < COLUMNS; column++) {
            const st_byte_range own = fg_column_range(fragment, batch, batch, column);
            const st_byte_range next = fg_column_range(fragment, batch + 1, batch + 1, column);
            assert_true(next.offset - (own.offset + own.length) < ST_IPC_ALIGNMENT);
        }
    }
    expect_values(fragment);
    ASSERT_OK(st_fragment_verify(fragment, &err));
    st_fragment_close(fragment);
    table_dir_remove(&dir);
}

static sluice_status open_and_verify(const table_dir *dir, const st_fragment_info *info)
{
    st_fragment *fragment = NULL;

    PF_TRY(st_fragment_open(dir->volume, TABLE, info, &fragment, NULL));
    const sluice_status status = st_fragment_verify(fragment, NULL);
    if (status == SLUICE_OK)
        expect_values(fragment);
    st_fragment_close(fragment);
    return status;
}

/* The footer's digest is made to fit, so only the reader's own checks remain. */
static void a_changed_layout_is_refused_or_harmless(void **)
{
    sluice_error err = {0};
    table_dir dir = table_dir_make();
    st_fragment_info info = write_batches(&dir, (const uint32_t[]){200, 9, 70}, 3);
    pf_buffer file = table_dir_read(&dir, "fragments/" NAME);
    const uint32_t footer_length = pf_get_u32(file.data + file.length - 10);
    uint8_t *footer = file.data + file.length - 10 - footer_length;
    st_arrow_footer decoded = {0};
    uint32_t length = 0, accepted = 0;

    ASSERT_OK(st_arrow_decode_footer(footer, footer_length, &decoded, &err));
    const char *text = st_arrow_pairs_find(&decoded.metadata, ST_FRAGMENT_KEY_LAYOUT, &length);
    uint8_t *layout = memmem(footer, footer_length, text, length);
    assert_non_null(layout);
    for (uint32_t bit = 0; bit < 8 * length; bit++) {
        layout[bit / 8] ^= (uint8_t)(1u << bit % 8);
        info.footer = pf_sha256_of(footer, footer_length);
        table_dir_write(&dir, "fragments/" NAME, file.data, file.length);
        const sluice_status status = open_and_verify(&dir, &info);
        assert_true(status == SLUICE_OK || status == SLUICE_CORRUPT);
        accepted += status == SLUICE_OK;
        layout[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    assert_int_equal(accepted, 0);
    st_arrow_footer_free(&decoded);
    pf_buffer_free(&file);
    table_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_has_at_most_4_mib_or_one_batch),
        cmocka_unit_test(a_changed_layout_is_refused_or_harmless),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
