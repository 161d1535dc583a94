/* Reads the seed of the run, and the list of the seeds that once failed. */
#include "seeds.h"
#include "test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t test_seed(void)
{
    const char *text = getenv("SLUICE_SEED");
    return text && *text ? strtoull(text, NULL, 10) : TEST_FIXED_SEED;
}

bool test_failed_seed(const char *test, size_t index, uint64_t *ret_seed)
{
    const size_t length = strlen(test);
    char line[512];
    size_t matches = 0;
    FILE *list = fopen(TEST_GOLDEN_DIR "/../failed-seeds.txt", "r");

    assert_non_null(list);
    while (matches <= index && fgets(line, sizeof line, list)) {
        if (strncmp(line, test, length) == 0 && line[length] == ' ') {
            *ret_seed = strtoull(line + length, NULL, 10);
            matches++;
        }
    }
    assert_int_equal(fclose(list), 0);
    return matches > index;
}
