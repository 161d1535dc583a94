/* The seeds of randomized tests, so that the same code gets the same verdict. support/seeds.py has the rules. */
#ifndef TESTS_SUPPORT_SEEDS_H
#define TESTS_SUPPORT_SEEDS_H

#include <stddef.h>
#include <stdint.h>

#define TEST_FIXED_SEED 1u

/* SLUICE_SEED, or else the fixed seed. */
uint64_t test_seed(void);

/* Finds seed number `index`, from 0, among those that tests/failed-seeds.txt lists for AREA.TEST. False past the last. */
bool test_failed_seed(const char *test, size_t index, uint64_t *ret_seed);

#endif
