/* Percent-encoding. */
#include "platform/percent.h"
#include "tests/support/test.h"
#include <string.h>

static void expect_decoded(const char *text, unsigned flags, const char *expected, size_t expected_length)
{
    char in_place[32];
    memcpy(in_place, text, strlen(text) + 1);
    assert_int_equal(pf_percent_decode(in_place, strlen(text), flags, in_place), expected_length);
    assert_memory_equal(in_place, expected, expected_length);
}

static void flags_decide_about_plus_and_nul(void **state)
{
    (void)state;
    expect_decoded("a+%2b%2B", 0, "a+++", 4);
    expect_decoded("a+%2b%2B", PF_PERCENT_PLUS_IS_SPACE, "a ++", 4);
    expect_decoded("a%00b", 0, "a\0b", 3);
    expect_decoded("a%00b%20", PF_PERCENT_KEEP_NUL, "a%00b ", 6);
    expect_decoded("%2541", 0, "%41", 3);
}

static void a_malformed_escape_stays_as_it_is(void **state)
{
    (void)state;
    static const char *const malformed[] = {"%", "a%4", "100%zz.csv", "%4z", "%-1", "% 1"};
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
        expect_decoded(malformed[i], PF_PERCENT_PLUS_IS_SPACE, malformed[i], strlen(malformed[i]));
        assert_false(pf_percent_is_valid(malformed[i], strlen(malformed[i])));
    }
    expect_decoded("%%41", 0, "%A", 2);
    assert_true(pf_percent_is_valid("%41", 3));
    assert_false(pf_percent_is_valid("%41", 2));
}

static void every_byte_survives_a_round_trip(void **state)
{
    (void)state;
    char bytes[256], text[3 * sizeof bytes];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (char)i;
    const size_t kept = 26 + 26 + 10 + 1, length = pf_percent_encode(bytes, sizeof bytes, "/", text);
    assert_int_equal(length, kept + 3 * (sizeof bytes - kept));
    assert_int_equal(pf_percent_decode(text, length, PF_PERCENT_PLUS_IS_SPACE, text), sizeof bytes);
    assert_memory_equal(text, bytes, sizeof bytes);
}

static void appending_leaves_a_c_string(void **state)
{
    (void)state;
    sluice_error err;
    pf_buffer url = {0};
    ASSERT_OK(pf_percent_append(&url, "", "", &err));
    assert_string_equal((const char *)url.data, "");
    ASSERT_OK(pf_percent_append(&url, "a/~ \xC3\xA9", "/", &err));
    assert_string_equal((const char *)url.data, "a/%7E%20%C3%A9");
    assert_int_equal(url.length, strlen("a/%7E%20%C3%A9"));
    pf_buffer_free(&url);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(flags_decide_about_plus_and_nul),
        cmocka_unit_test(a_malformed_escape_stays_as_it_is),
        cmocka_unit_test(every_byte_survives_a_round_trip),
        cmocka_unit_test(appending_leaves_a_c_string),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
