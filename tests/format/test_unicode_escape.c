/* Hexadecimal digits, and the escapes \u and \U. */
#include "platform/hex.h"
#include "store/format/unicode_escape.h"
#include "tests/support/test.h"
#include <string.h>

static void only_ascii_digits_of_either_case_count(void **state)
{
    (void)state;
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    for (int byte = 0; byte < 256; byte++) {
        const char *found = memchr(digits, byte, sizeof digits - 1);
        assert_int_equal(pf_hex_digit((char)byte), found ? (unsigned)(found - digits) % 16 : PF_NOT_HEX);
    }
    uint32_t value = 0;
    assert_true(pf_hex_read("fFfFfFfF0", 8, &value));
    assert_int_equal(value, UINT32_MAX);
    assert_false(pf_hex_read("1", 2, &value));
    assert_false(pf_hex_read("+1", 2, &value));
    assert_false(pf_hex_read("0x1", 3, &value));
}

static void surrogates_are_joined_only_in_pairs(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        size_t length;
        uint32_t point;
        st_low_surrogate low_form;
    } cases[] = {
        {"\\u00e9f", 6, 0xE9, ST_LOW_SURROGATE_SHORT},
        {"\\u0000", 6, 0, ST_LOW_SURROGATE_SHORT},
        {"\\U0001F600", 10, 0x1F600, ST_LOW_SURROGATE_SHORT},
        {"\\uD800\\uDC00", 12, 0x10000, ST_LOW_SURROGATE_SHORT},
        {"\\uDBFF\\uDFFF", 12, 0x10FFFF, ST_LOW_SURROGATE_SHORT},
        {"\\U0000D83D\\uDE00", 16, 0x1F600, ST_LOW_SURROGATE_SHORT},
        {"\\uD83D\\U0000DE00", 6, 0xD83D, ST_LOW_SURROGATE_SHORT},
        {"\\uD83D\\U0000DE00", 16, 0x1F600, ST_LOW_SURROGATE_SHORT_OR_LONG},
        {"\\uD83D", 6, 0xD83D, ST_LOW_SURROGATE_SHORT_OR_LONG},
        {"\\uD83D\\uE000", 6, 0xD83D, ST_LOW_SURROGATE_SHORT},
        {"\\uD83D\\uD83D", 6, 0xD83D, ST_LOW_SURROGATE_SHORT},
        {"\\uDC00\\uDC00", 6, 0xDC00, ST_LOW_SURROGATE_SHORT},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t point = 1;
        assert_int_equal(st_unicode_escape_read(cases[i].text, SIZE_MAX, cases[i].low_form, &point), cases[i].length);
        assert_int_equal(point, cases[i].point);
    }
}

static void a_malformed_or_truncated_escape_has_no_length(void **state)
{
    (void)state;
    static const char *const malformed[] = {"", "\\", "\\u", "\\u123", "\\u12g4", "\\x1234", "/u1234", "\\U1234567"};
    uint32_t point = 0;
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
        assert_int_equal(st_unicode_escape_read(malformed[i], SIZE_MAX, ST_LOW_SURROGATE_SHORT, &point), 0);
    assert_int_equal(st_unicode_escape_read("\\u1234", 5, ST_LOW_SURROGATE_SHORT, &point), 0);
    assert_int_equal(st_unicode_escape_read("\\U00001234", 9, ST_LOW_SURROGATE_SHORT, &point), 0);
    assert_int_equal(st_unicode_escape_read("\\uD83D\\uDE00", 11, ST_LOW_SURROGATE_SHORT, &point), 6);
}

static void scalar_values_exclude_surrogates(void **state)
{
    (void)state;
    assert_true(st_is_unicode_scalar(0xD7FF));
    assert_false(st_is_unicode_scalar(0xD800));
    assert_false(st_is_unicode_scalar(0xDFFF));
    assert_true(st_is_unicode_scalar(0xE000));
    assert_true(st_is_unicode_scalar(0x10FFFF));
    assert_false(st_is_unicode_scalar(0x110000));
    assert_false(st_is_unicode_scalar(UINT64_C(1) << 32));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_ascii_digits_of_either_case_count),
        cmocka_unit_test(surrogates_are_joined_only_in_pairs),
        cmocka_unit_test(a_malformed_or_truncated_escape_has_no_length),
        cmocka_unit_test(scalar_values_exclude_surrogates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
