/* The text of bounds, and the check that verify makes. */
#include "store/fragment/bounds.h"
#include "tests/support/test.h"

static void malformed_texts_are_refused(void **state)
{
    static const char *const texts[] = {"",     ",,",   "1,",     "1-2",
                                        "A-b,", "g-1,", "1-2-3,", "-111111111111111111111111111111111,"};
    st_bounds bounds;
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_false(st_bounds_parse(texts[i], strlen(texts[i]), &bounds, 1));
}

static void bounds_hold_only_if_they_have_every_value(void **state)
{
    static const char text[] = ",7fffffffffffffff-8000000000000002,8-9,-8000000000000001,";
    const st_column column = {ST_INT32, 3, 1, (const uint8_t[]){5}, .values = (const int32_t[]){2, 99, -1}};
    st_bounds bounds[4];
    (void)state;
    assert_true(st_bounds_parse(text, strlen(text), bounds, 4));
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(st_bounds_hold(bounds[i], &column), i < 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(malformed_texts_are_refused),
                                       cmocka_unit_test(bounds_hold_only_if_they_have_every_value)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
