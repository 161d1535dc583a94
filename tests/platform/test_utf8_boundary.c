/* The boundaries of UTF-8 characters. */
#include "platform/utf8_boundary.h"
#include "tests/support/test.h"

static void both_searches_find_the_last_boundary(void **state)
{
    (void)state;
    static const char text[] = "a\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80";
    static const size_t boundaries[sizeof text] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6, 10};
    for (size_t at = 0; at < sizeof text; at++) {
        assert_int_equal(pf_utf8_character_start(text, at), boundaries[at]);
        assert_int_equal(pf_utf8_complete_length(text, at), boundaries[at]);
    }
}

static void invalid_bytes_are_not_an_incomplete_character(void **state)
{
    (void)state;
    assert_int_equal(pf_utf8_complete_length("\x80\x80", 2), 2);
    assert_int_equal(pf_utf8_complete_length("\xF0\x80\x80\x80\x80", 5), 5);
    assert_int_equal(pf_utf8_complete_length("a\xFF", 2), 2);
    assert_int_equal(pf_utf8_character_start("\x80\x80", 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_searches_find_the_last_boundary),
        cmocka_unit_test(invalid_bytes_are_not_an_incomplete_character),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
