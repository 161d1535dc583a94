/* Attached fragments in series (store/fragment/attached.h): the same bytes and rows as one at a time. */
#include "sample.h"
#include "store/fragment/attached.h"
#include "table_dir.h"
#include <stdlib.h>
#include <string.h>

#define NAME "0190-1.arrow"

static void a_reused_writer_makes_the_bytes_of_a_new_one(void **state)
{
    (void)state;
    static const uint64_t counts[] = {1, 1, 9, 10, 130, 1};
    sluice_error err = {0};
    st_fragment_writer *writer = NULL;
    st_column columns[SAMPLE_COLUMNS];
    sample rows;
    sample_begin(&rows);
    ASSERT_OK(st_fragment_create(NULL, TABLE, "unused", sample_specs, SAMPLE_COLUMNS, false, &writer, &err));
    for (uint64_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        st_fragment_info made, expected = sample_write(NULL, TABLE, NAME, i, counts[i], counts[i], false);
        sample_clear(&rows);
        for (uint64_t row = 0; row < counts[i]; row++)
            sample_append(&rows, i + row);
        sample_view(&rows, columns);
        ASSERT_OK(st_fragment_encode(writer, NAME, columns, counts[i], &made, &err));
        assert_string_equal(made.name, NAME);
        assert_true(made.attached && made.explicit_ids && pf_sha256_equal(&made.footer, &expected.footer));
        assert_int_equal(made.rows, expected.rows);
        assert_int_equal(made.bytes, expected.bytes);
        assert_memory_equal(made.content, expected.content, made.bytes);
        st_fragment_drop_content(&made);
        st_fragment_drop_content(&expected);
    }
    st_fragment_abandon(writer);
    sample_end(&rows);
}

static st_fragment *open_like(st_fragment_info info, st_fragment *like)
{
    sluice_error err = {0};
    st_fragment *fragment = NULL;
    ASSERT_OK(st_fragment_open_like(NULL, TABLE, &info, like, ST_FETCH_WHOLE, &fragment, &err));
    st_fragment_drop_content(&info);
    return fragment;
}

static void expect_row(st_fragment *fragment, const uint32_t *numbers, uint32_t count, uint64_t row)
{
    sluice_error err = {0};
    st_column columns[SAMPLE_COLUMNS];
    assert_int_equal(st_fragment_columns(fragment), count);
    for (uint32_t i = 0; i < count; i++)
        ASSERT_OK(st_fragment_column(fragment, 0, i, &columns[i], &err));
    assert_true(sample_row_is(columns, numbers, count, 0, row));
}

static void columns_are_shared_only_with_the_same_schema_and_outlive_their_owner(void **state)
{
    (void)state;
    static const uint32_t some[] = {0, 2};
    st_fragment *first = open_like(sample_write(NULL, TABLE, NAME, 1, 1, 1, false), NULL);
    st_fragment *second = open_like(sample_write(NULL, TABLE, NAME, 2, 70, 70, false), first);
    st_fragment *third = open_like(sample_write(NULL, TABLE, NAME, 3, 1, 1, false), second);
    st_fragment *other = open_like(sample_write_some(NULL, TABLE, NAME, some, 2, 1, 1, false), third);
    assert_ptr_equal(st_fragment_spec(third, 0), st_fragment_spec(first, 0));
    st_fragment_close(first);
    expect_row(second, NULL, SAMPLE_COLUMNS, 2);
    st_fragment_close(second);
    expect_row(third, NULL, SAMPLE_COLUMNS, 3);
    expect_row(other, some, 2, 0);
    st_fragment_close(third);
    st_fragment_close(other);
}

static void shared_columns_hide_no_damage(void **state)
{
    (void)state;
    sluice_error err = {0};
    st_fragment *like = open_like(sample_write(NULL, TABLE, NAME, 1, 1, 1, false), NULL), *fragment = NULL;
    st_fragment_info info = sample_write(NULL, TABLE, NAME, 2, 1, 1, false);
    for (uint64_t at = 0; at < info.bytes; at++) {
        info.content[at] ^= 0x10;
        sluice_status status = st_fragment_open_like(NULL, TABLE, &info, like, ST_FETCH_WHOLE, &fragment, &err);
        assert_int_equal(status == SLUICE_OK ? st_fragment_verify(fragment, &err) : status, SLUICE_CORRUPT);
        st_fragment_close(fragment);
        info.content[at] ^= 0x10;
    }
    st_fragment_drop_content(&info);
    st_fragment_close(like);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reused_writer_makes_the_bytes_of_a_new_one),
        cmocka_unit_test(columns_are_shared_only_with_the_same_schema_and_outlive_their_owner),
        cmocka_unit_test(shared_columns_hide_no_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
