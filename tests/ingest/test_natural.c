/* Spellings of numbers and lists, and the types that inference may give a text. */
#include "store/value/value.h"
#include "tests/support/test.h"
#include "worker/ingest/natural.h"
#include <stdio.h>
#include <string.h>

#define BIT(n)   (1u << (n))
#define COUNT(a) (sizeof(a) / sizeof *(a))

static void lists_are_read_as_other_programs_print_them(void **state)
{
    static const char *const cases[][3] = {
        {"list<string>", "['red' 'dark, blue'\n \"it's\"]", "[\"red\",\"dark, blue\",\"it's\"]"},
        {"list<string>", "[None 'a']", "[null,\"a\"]"},
        {"list<string>", "{'red', 'small'}", "[\"red\",\"small\"]"},
        {"list<string>", "{\"it's\", 'b'}", "[\"it's\",\"b\"]"},
        {"list<string>", "{'red'}", "[\"red\"]"},
        {"list<string>", "{'tis,o'clock,\"a b\",NULL,None}", "[\"'tis\",\"o'clock\",\"a b\",null,\"None\"]"},
        {"list<string>", "('a',)", "[\"a\"]"},
        {"list<string>", "set()", "[]"},
        {"list<string>", "[u'a', np.str_('b'), '\\xe9\\u20ac']", "[\"a\",\"b\",\"\xC3\xA9\xE2\x82\xAC\"]"},
        {"list<string>", "array(['a', 'b'], dtype='<U1')", "[\"a\",\"b\"]"},
        {"list<string>", "[dark blue, nan, t]", "[\"dark blue\",\"nan\",\"t\"]"},
        {"list<string>", "['a' 'b' ... 'z']", NULL},
        {"list<string>", "['a', nan]", NULL},
        {"list<string>", "['a''b']", NULL},
        {"list<string>", "['a', 'b' 'c']", NULL},
        {"list<string>", "[b'a']", NULL},
        {"list<string>", "{'a': 1}", NULL},
        {"list<string>", "['\\x00']", NULL},
        {"list<string>", "(a remark)", NULL},
        {"list<float64>", "[1.5, nan, -inf]", "[1.5,\"NaN\",\"-Infinity\"]"},
        {"list<float64>", "[ 1.   2.e+01  nan]", "[1.0,20.0,\"NaN\"]"},
        {"list<float64>", "[np.float64(0.5), np.float64(nan)]", "[0.5,\"NaN\"]"},
        {"list<float64>", "[np.float64(0.5]", NULL},
        {"list<int64>", "(1, 2)", "[1,2]"},
        {"list<int64>", "[1 2 ... 9]", NULL},
        {"list<bool>", "[ True False]", "[true,false]"},
        {"list<bool>", "{t,f,NULL}", "[true,false,null]"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        st_datum_room room = {0};
        pf_buffer text = {0};
        st_datum value;
        st_type type;
        assert_true(st_type_parse(cases[i][0], &type));
        sluice_status status =
            st_datum_parse(type, (st_text_style){0}, cases[i][1], strlen(cases[i][1]), &room, &value, NULL);
        if (status != (cases[i][2] ? SLUICE_OK : SLUICE_CONSTRAINT_TYPE))
            fail_msg("%s: status %d", cases[i][1], status);
        if (cases[i][2]) {
            assert_int_equal(st_datum_text(type, value, &text, NULL), SLUICE_OK);
            assert_int_equal(pf_buffer_append(&text, "", 1, NULL), SLUICE_OK);
            assert_string_equal((const char *)text.data, cases[i][2]);
        }
        pf_buffer_free(&text);
        pf_buffer_free(&room.buffer);
    }
}

static void assert_respelled(wk_spelling spelling, st_type type, const char *text, const char *wanted)
{
    char out[WK_SPELLED_MAX];
    out[wk_respell(&spelling, type, text, strlen(text), out)] = '\0';
    assert_string_equal(out, wanted);
}

static void integers_take_an_exponent_unless_digits_may_be_lost(void **state)
{
    static const char *const cases[][2] = {{"3e+05", "300000"},     {"-1.5e+07", "-15000000"},
                                           {"3E+05", "300000"},     {"1.2345678E7", "12345678"},
                                           {"15e-1", ""},           {"1.23457e+06", ""},
                                           {"1.2E+11", ""},         {"1.2345678901234568e+16", ""},
                                           {"1e+999999999999", ""}, {"e", ""}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_respelled((wk_spelling){0}, ST_INT64, cases[i][0], cases[i][1]);
}

static void a_decimal_comma_allows_points_between_thousands(void **state)
{
    static const char *const cases[][2] = {{"1.234,5", "1234.5"}, {"-12.345.678,25", "-12345678.25"},
                                           {"1.234", "1234"},     {"1.23", ""},
                                           {"1.23,5", ""},        {"1,234.5", ""}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_respelled((wk_spelling){.decimal_comma = true}, ST_FLOAT64, cases[i][0], cases[i][1]);
    assert_non_null(strstr(wk_spelling_hint("1.234,5", 7, true), "--decimal-comma"));
    assert_null(strstr(wk_spelling_hint("1.234,5", 7, false), "--decimal-comma"));
    assert_non_null(strstr(wk_spelling_hint("1,234.5", 7, true), "thousands"));
    assert_non_null(strstr(wk_spelling_hint("1\xC2\xA0"
                                            "234,5",
                                            8, true),
                           "--decimal-comma"));
    assert_null(wk_spelling_hint("12 Main St", 10, true));
}

static wk_nature nature_of(wk_cell_kind kind, const char *text)
{
    return wk_nature_of(&(wk_spelling){0}, &(wk_cell){kind, text, strlen(text)});
}

static void a_type_keeps_the_text_or_its_change_is_known(void **state)
{
    enum { TEXT = BIT(ST_STRING), FLOAT = BIT(ST_FLOAT64), NUMBERS = BIT(ST_INT64) | BIT(ST_UINT64) | FLOAT };
    static const struct {
        wk_cell_kind kind;
        const char *text;
        unsigned possible, changes;
    } cases[] = {
        {WK_CELL_BARE, "12E3", TEXT, 0},
        {WK_CELL_BARE, "12e3", TEXT | FLOAT, BIT(WK_CHANGE_EXPONENT)},
        {WK_CELL_BARE, "1e+05", TEXT | NUMBERS, 0},
        {WK_CELL_BARE, "1.10", TEXT | FLOAT, BIT(WK_CHANGE_ZEROS)},
        {WK_CELL_BARE, "41.0", TEXT | FLOAT, 0},
        {WK_CELL_BARE, "99999999999999.99", TEXT | FLOAT, 0},
        {WK_CELL_BARE, "12345678901234567.89", TEXT | FLOAT, BIT(WK_CHANGE_DIGITS)},
        {WK_CELL_BARE, "9007199254740993.0", TEXT | FLOAT, BIT(WK_CHANGE_DIGITS)},
        {WK_CELL_BARE, "1.5e-400", TEXT | FLOAT, BIT(WK_CHANGE_DIGITS)},
        {WK_CELL_BARE, "2026-01-31 10:00 +0100", TEXT | BIT(ST_TIMESTAMP), BIT(WK_CHANGE_OFFSET)},
        {WK_CELL_BARE, "2026-01-31T10:00+00:00", TEXT | BIT(ST_TIMESTAMP), 0},
        {WK_CELL_NUMBER, "123456789012345678901234", 0, 0},
        {WK_CELL_NUMBER, "1.10", FLOAT, 0},
        {WK_CELL_STRING, "01067", TEXT, 0},
        {WK_CELL_STRING, "1067", TEXT | NUMBERS, BIT(WK_CHANGE_QUOTES)},
        {WK_CELL_STRING, "NaN", TEXT | FLOAT, 0},
        {WK_CELL_LIST, "[1, NaN, null]", FLOAT, 0},
        {WK_CELL_LIST, "[0.5, 9007199254740993]", 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        wk_nature nature = nature_of(cases[i].kind, cases[i].text);
        if (nature.possible != cases[i].possible || nature.changes != cases[i].changes)
            fail_msg("%s: types %#x, changes %#x", cases[i].text, nature.possible, nature.changes);
    }
}

static void a_printed_float_is_never_called_rounded(void **state)
{
    uint64_t bits = 1;
    (void)state;
    for (int i = 0; i < 5000; i++) {
        char text[40];
        double value;
        bits = bits * UINT64_C(6364136223846793005) + 1442695040888963407u;
        uint64_t finite = bits >> 52 == 0x7FF || bits >> 52 == 0xFFF ? bits >> 2 : bits;
        memcpy(&value, &finite, sizeof value);
        (void)snprintf(text, sizeof text, "%.*e", 14 + i % 3, value);
        if (nature_of(WK_CELL_BARE, text).changes & ~BIT(WK_CHANGE_SHORTENED))
            fail_msg("%s", text);
    }
}

static void assert_both_tests_of_plain_numbers_agree(const char *text, size_t length)
{
    wk_plain_number number = {0};
    size_t decimals = 0;
    const bool is_plain = text[0] != '-' && wk_read_plain_number(text, length, &number);

    if (wk_is_unsigned_plain(text, length, &decimals) != is_plain || (is_plain && decimals != number.fraction))
        fail_msg("%.*s", (int)length, text);
}

static void a_plain_number_is_recognized_whatever_byte_replaces_a_digit(void **state)
{
    (void)state;
    for (size_t length = 1; length <= WK_PLAIN_BYTES + 1; length++)
        for (size_t point = 0; point <= length; point++)
            for (size_t i = 0; i < 256 * length; i++) {
                char text[] = "91827364509182736";
                text[point] = '.';
                text[i / 256] = (char)(i % 256);
                assert_both_tests_of_plain_numbers_agree(text, length);
            }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_read_as_other_programs_print_them),
        cmocka_unit_test(integers_take_an_exponent_unless_digits_may_be_lost),
        cmocka_unit_test(a_decimal_comma_allows_points_between_thousands),
        cmocka_unit_test(a_type_keeps_the_text_or_its_change_is_known),
        cmocka_unit_test(a_printed_float_is_never_called_rounded),
        cmocka_unit_test(a_plain_number_is_recognized_whatever_byte_replaces_a_digit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
