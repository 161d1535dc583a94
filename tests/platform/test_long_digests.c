/* Long inputs are hashed by other code on some processors, and files move between machines. */
#include "platform/digest.h"
#include "tests/support/test.h"
#include <xxhash.h>

static void xxh3_of_long_inputs_matches_the_library(void **state)
{
    (void)state;
    static uint8_t bytes[70000];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i * i >> 5);
    for (size_t length = 4096; length < sizeof bytes - 64; length += 1023) {
        const uint8_t *start = bytes + length % 64;
        const XXH128_hash_t expected = XXH3_128bits(start, length);
        assert_int_equal(pf_xxh64_of(start, length), XXH3_64bits(start, length));
        assert_int_equal(pf_xxh128_of(start, length).low, expected.low64);
        assert_int_equal(pf_xxh128_of(start, length).high, expected.high64);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(xxh3_of_long_inputs_matches_the_library),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
