/*
 * Key sets compare values: keys that share a hash, or are prefixes of each other, stay distinct.
 */
#include "store/fragment/key_set.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ROWS 1200u /* row i has i bytes, so some exceed the limit of a stored key */

static void colliding_keys_stay_distinct(void **state)
{
    static uint8_t data[ROWS * ROWS / 2];
    static int32_t offsets[ROWS + 1];
    static uint64_t hashes[ROWS];
    static uint32_t rows[ROWS];
    const st_column *column = &(st_column){.type = ST_BYTES, .length = ROWS, .offsets = offsets, .data = data};
    st_key_batch batch = {&column, 1, hashes, rows, ROWS / 2};
    st_key_set set = {0};
    (void)state;
    for (uint32_t i = 0; i < ROWS; i++) {
        offsets[i + 1] = offsets[i] + (int32_t)i;
        hashes[i] = UINT64_MAX - i % 3; /* probes wrap around */
        rows[i] = 2 * i;
    }
    assert_int_equal(st_key_set_add(&set, &batch, NULL), SLUICE_OK);
    assert_int_equal(st_key_set_add(&set, &batch, NULL), SLUICE_OK);
    assert_int_equal(set.count, ROWS / 2);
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
    st_key_set_free(&set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(colliding_keys_stay_distinct)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
