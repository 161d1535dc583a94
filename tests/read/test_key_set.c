/*
 * Key sets compare values: keys that share a hash, or are prefixes of each other, stay distinct.
 */
#include "store/fragment/key_set.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define ROWS 1200u /* row i has i bytes, so some exceed the limit of a stored key */

static void check_colliding_keys(void)
{
    static uint8_t data[ROWS * ROWS / 2];
    static int32_t offsets[ROWS + 1];
    static uint64_t hashes[ROWS], places[ROWS];
    static uint32_t rows[ROWS];
    const st_column *column = &(st_column){.type = ST_BYTES, .length = ROWS, .offsets = offsets, .data = data};
    st_key_batch batch = {&column, 1, hashes, rows, ROWS / 2};
    st_key_set set = {0};
    for (uint32_t i = 0; i < ROWS; i++) {
        offsets[i + 1] = offsets[i] + (int32_t)i;
        hashes[i] = UINT64_MAX - i % 3; /* the last home, and the hash of a gap */
        rows[i] = 2 * i;
    }
    assert_int_equal(st_key_set_add(&set, &batch, 5000, NULL), SLUICE_OK);
    assert_int_equal(st_key_set_add(&set, &batch, 9000, NULL), SLUICE_OK);
    assert_int_equal(st_key_set_find(&set, &batch, places, NULL), SLUICE_OK);
    assert_int_equal(set.duplicates, ROWS / 2);
    for (uint32_t i = 0; i < ROWS / 2; i++)
        assert_int_equal(places[i], 5000 + 2 * i);
    for (uint32_t odd = 0; odd < 2; odd++) {
        for (batch.count = 0; batch.count < ROWS; batch.count++)
            rows[batch.count] = batch.count;
        assert_int_equal(st_key_set_filter(&set, &batch, !odd, NULL), SLUICE_OK);
        assert_int_equal(batch.count, ROWS / 2);
        for (uint32_t i = 0; i < batch.count; i++)
            assert_int_equal(rows[i], 2 * i + odd);
    }
    data[offsets[2]] = 1; /* the same hash and length as a member */
    rows[0] = 2;
    batch.count = 1;
    assert_int_equal(st_key_set_filter(&set, &batch, true, NULL), SLUICE_OK);
    assert_int_equal(batch.count, 0);
    data[offsets[2]] = 0;
    st_key_set_free(&set);
}

/* Exact hashes over the whole range, and in one cluster that runs far beyond the last home. */
static void check_exact_hashes(void)
{
    static uint64_t hashes[2 * ROWS], places[2 * ROWS];
    static uint32_t rows[2 * ROWS];
    const st_column *column = &(st_column){.type = ST_INT64, .length = 2 * (uint64_t)ROWS, .values = hashes};
    for (uint32_t members = 0; members <= ROWS; members += members < 3 ? 1 : 171) {
        for (uint64_t step = 1; step != 0; step = step == 1 ? UINT64_MAX / ROWS / 2 : 0) {
            st_key_batch batch = {&column, 1, hashes, rows, members};
            st_key_set set = {.expected = members / 2};
            for (uint32_t i = 0; i < 2 * ROWS; i++) {
                hashes[i] = UINT64_MAX - step * (i * 7 % (2 * ROWS));
                rows[i] = i;
            }
            assert_int_equal(st_key_set_add(&set, &batch, 0, NULL), SLUICE_OK);
            batch.count = 2 * ROWS;
            assert_int_equal(st_key_set_find(&set, &batch, places, NULL), SLUICE_OK);
            for (uint32_t i = 0; i < 2 * ROWS; i++)
                assert_int_equal(places[i], i < members ? i : ST_NOWHERE);
            st_key_set_free(&set);
        }
    }
}

static void keys_are_found_in_memory(void **state)
{
    (void)state;
    unsetenv("SLUICE_TEST_SPILL");
    check_colliding_keys();
    check_exact_hashes();
}

static void keys_are_found_in_files(void **state)
{
    (void)state;
    setenv("SLUICE_TEST_SPILL", "50", 1);
    check_colliding_keys();
    check_exact_hashes();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keys_are_found_in_memory),
                                       cmocka_unit_test(keys_are_found_in_files)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
