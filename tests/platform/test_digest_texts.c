/* The digest of a sequence of texts. */
#include "platform/digest_texts.h"
#include "tests/support/test.h"

static void each_text_counts_with_its_terminator(void **state)
{
    (void)state;
    static const char *const texts[] = {"ab", "", "c"};
    static const char joined[] = "ab\0\0c";
    const pf_sha256 expected = pf_sha256_of(joined, sizeof joined);
    pf_sha256 digest;
    sluice_error err;
    ASSERT_OK(pf_sha256_of_texts(texts, 3, &digest, &err));
    assert_true(pf_sha256_equal(&digest, &expected));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_text_counts_with_its_terminator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
