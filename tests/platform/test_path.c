/* The syntax of users' paths on both systems. */
#include "platform/files/path.h"
#include "tests/support/test.h"

#include <stdlib.h>

static void windows_forbids_names_that_posix_allows(void **state)
{
    static const char *const forbidden[] = {"NUL",    "Aux.csv", "con .tar.gz", "COM1", "lpt9.x", "COM\xC2\xB2.csv",
                                            "CONIN$", "a.",      "a ",          "a?",   "a*",     "a<b",
                                            "a>b",    "a|b",     "a\"b",        "a:b",  "a\\b"};
    static const char *const allowed[] = {"NULL", "a.nul", ".aux", "COM", "COM10", "COMa", "co", "a b", "NUL=1.csv"};
    (void)state;
    for (size_t i = 0; i < sizeof forbidden / sizeof *forbidden; i++) {
        assert_false(pf_name_is_allowed(&pf_windows_paths, forbidden[i]));
        assert_true(pf_name_is_allowed(&pf_posix_paths, forbidden[i]));
    }
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        assert_true(pf_name_is_allowed(&pf_windows_paths, allowed[i]));
    assert_false(pf_name_is_allowed(&pf_posix_paths, ""));
    assert_false(pf_name_is_allowed(&pf_posix_paths, "a/b"));
}

static void the_last_name_follows_a_separator_or_a_drive(void **state)
{
    static const struct {
        const char *path, *posix, *windows;
    } cases[] = {{"", "", ""},
                 {"a", "a", "a"},
                 {"a/", "", ""},
                 {"/a/b", "b", "b"},
                 {"C:a", "C:a", "a"},
                 {"c:", "c:", ""},
                 {"1:a", "1:a", "1:a"},
                 {"C:\\a/b\\c", "b\\c", "c"},
                 {"\\\\?\\C:\\a", "\\\\?\\C:\\a", "a"}};
    (void)state;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
            assert_string_equal(pf_path_name(cases[i].path),
                                pf_paths()->has_drives ? cases[i].windows : cases[i].posix);
        assert_int_equal(setenv("SLUICE_TEST_WINDOWS_PATHS", "1", 1), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(windows_forbids_names_that_posix_allows),
        cmocka_unit_test(the_last_name_follows_a_separator_or_a_drive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
