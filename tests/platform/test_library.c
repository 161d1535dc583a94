/*
 * Libraries that are loaded when they are needed.
 */
#include "platform/library.h"
#include "tests/support/test.h"

#include <string.h>

static void a_function_is_found_and_what_is_missing_is_named(void **state)
{
    sluice_error err = {0};
    long (*rounded)(double) = NULL;
    (void)state;
    ASSERT_FAILS(SLUICE_IO, pf_library_find("libnone.so.1", "lround", &rounded, &err));
    assert_non_null(strstr(err.hint, "libnone.so.1"));
    ASSERT_FAILS(SLUICE_IO, pf_library_find("libm.so.6", "none", &rounded, &err));
    ASSERT_OK(pf_library_find("libm.so.6", "lround", &rounded, &err));
    assert_int_equal(rounded(2.6), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_function_is_found_and_what_is_missing_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
