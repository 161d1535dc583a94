/* The calendar. */
#include "store/value/calendar.h"
#include "tests/support/test.h"

static void expect_day(int64_t number, st_date expected)
{
    const st_date date = st_date_of(number);
    assert_memory_equal(&date, &expected, sizeof date);
    assert_int_equal(st_day_of(date.year, date.month, date.day), number);
}

static void known_days_have_their_numbers(void **state)
{
    (void)state;
    expect_day(0, (st_date){1970, 1, 1});
    expect_day(-1, (st_date){1969, 12, 31});
    expect_day(11016, (st_date){2000, 2, 29});
    expect_day(-719528, (st_date){0, 1, 1});
    expect_day(INT64_C(365241780471), (st_date){999999999, 12, 31});
    expect_day(INT64_C(-365243219162), (st_date){-999999999, 1, 1});
}

static void days_follow_each_other_across_eras(void **state)
{
    (void)state;
    int64_t number = st_day_of(-401, 1, 1);
    for (int64_t year = -401; year <= 401; year++)
        for (unsigned month = 1; month <= 12; month++)
            for (unsigned day = 1; day <= st_days_in_month(year, month); day++)
                expect_day(number++, (st_date){year, month, day});
}

static void months_and_days_carry_over(void **state)
{
    (void)state;
    assert_int_equal(st_day_of(2023, 14, 1), st_day_of(2024, 2, 1));
    assert_int_equal(st_day_of(0, -11, 1), st_day_of(-1, 1, 1));
    assert_int_equal(st_day_of(2024, 3, 0), st_day_of(2024, 2, 29));
    assert_int_equal(st_day_of(1900, 2, 29), st_day_of(1900, 3, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_days_have_their_numbers),
        cmocka_unit_test(days_follow_each_other_across_eras),
        cmocka_unit_test(months_and_days_carry_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
