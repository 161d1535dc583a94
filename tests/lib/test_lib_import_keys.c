/*
 * Hundreds of types with the same keys, such as 1, 2, 3, form no long run in the key table of an import.
 */
#include "ops/input/import/import.h"
#include "tests/support/test.h"

enum { SETS = 500, KEYS = 20 };

static void equal_keys_of_many_sets_are_spread(void **state)
{
    sluice_error err = {0};
    imp_job job = {0};
    uint64_t run = 0, probes = 0;
    (void)state;
    for (unsigned i = 0; i < SETS * KEYS; i++) {
        imp_key *added = NULL;
        job.key.length = 0;
        ASSERT_OK(pf_buffer_append_format(&job.key, &err, "%u", i % KEYS));
        ASSERT_OK(imp_key_add(&job, 1 + i / KEYS, &added, &err));
        assert_non_null(added);
        assert_ptr_equal(imp_key_find(&job, 1 + i / KEYS), added);
        assert_null(imp_key_find(&job, 2 + i / KEYS));
    }
    for (uint64_t i = 0; i < job.key_room; i++) {
        run = job.keys[i].set ? run + 1 : 0;
        probes += run;
    }
    assert_in_range(probes / job.key_count, 1, SETS / 10); /* one run for each key would give SETS / 2 */
    imp_keys_clear(&job);
    pf_buffer_free(&job.key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(equal_keys_of_many_sets_are_spread)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
