/* Digits in words, and the numbers that are read and written with them, beside the C library. */
#include "store/format/digits.h"
#include "store/format/mix.h"
#include "store/value/scalar.h"
#include "tests/support/test.h"
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void a_count_stops_at_any_other_byte_and_at_the_end(void **state)
{
    (void)state;
    for (size_t at = 0; at < 20; at++)
        for (int byte = 0; byte < 256; byte++) {
            char text[] = "09182736459999900000";
            text[at] = (char)byte;
            assert_int_equal(st_count_digits(text, text + 20), strspn(text, "0123456789"));
            assert_int_equal(st_count_digits(text, text + at), at);
        }
}

static void expect_integer(uint64_t number)
{
    char expected[ST_SCALAR_TEXT_MAX], text[ST_SCALAR_TEXT_MAX];
    (void)snprintf(expected, sizeof expected, "%" PRIu64, number);
    text[st_format_u64(number, text)] = '\0';
    assert_string_equal(text, expected);
    st_put_digits(number % ST_EIGHT_DIGITS, text);
    assert_int_equal(st_get_digits(text), number % ST_EIGHT_DIGITS);
}

static void integers_are_written_as_by_printf(void **state)
{
    (void)state;
    for (uint64_t power = 1, i = 0; i < 20; i++, power *= 10) {
        expect_integer(power - 1);
        expect_integer(power);
    }
    for (uint64_t i = 0; i < 10000; i++) {
        expect_integer(ST_EIGHT_DIGITS + 10001 * i);
        expect_integer(st_mix(i) >> i % 64);
    }
    expect_integer(UINT64_MAX);
}

/* Where the text is almost halfway between two float32, an estimate could take the wrong one. */
static void floats_near_a_tie_are_read_as_by_strtof(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 100000; i++) {
        const uint64_t dice = st_mix(i);
        const float below = ldexpf((float)(dice >> 40 | 1 << 23), (int)(dice % 220) - 150);
        const double tie = ((double)below + (double)nextafterf(below, INFINITY)) / 2;
        char text[64];
        float narrow = 0;
        double wide = 0;
        const size_t length = (size_t)snprintf(text, sizeof text, "%.*e", 6 + (int)(i % 17), i % 2 ? tie : -tie);
        assert_int_equal(st_parse_f32(text, length, &narrow), ST_PARSE_OK);
        assert_true(narrow == strtof(text, NULL));
        assert_int_equal(st_parse_f64(text, length, &wide), ST_PARSE_OK);
        assert_true(wide == strtod(text, NULL));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_count_stops_at_any_other_byte_and_at_the_end),
        cmocka_unit_test(integers_are_written_as_by_printf),
        cmocka_unit_test(floats_near_a_tie_are_read_as_by_strtof),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
