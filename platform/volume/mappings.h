/*
 * The budget for this process's mappings of graph files.
 *
 * Within it, readers keep what they have mapped. Beyond it they still map what they need, and release it when they move
 * on. So the first files stay, which suits repeated passes over all files better than evicting the oldest would.
 * Beyond the budget, a scan releases each fragment that it has finished, a run is mapped only while it is read, and
 * lookups keep ST_READER_KEPT + 1 fragments of each table. A mapping holds no descriptor: that is closed at once.
 *
 * Any thread may call these functions.
 */
#ifndef PLATFORM_VOLUME_MAPPINGS_H
#define PLATFORM_VOLUME_MAPPINGS_H

#include <stdint.h>

/* Less than a fifth of the default vm.max_map_count. */
#define PF_MAPPINGS_BUDGET 12288u

/* Replaces the budget, which begins as PF_MAPPINGS_BUDGET files of any size. */
void pf_mappings_budget(uint64_t files, uint64_t bytes);
bool pf_mappings_over_budget(void);
/* Counts a file against the budget that may be mapped later without asking. */
void pf_mappings_reserve(uint64_t bytes);
void pf_mappings_unreserve(uint64_t bytes);

/* For volumes. pf_mappings_add returns false, and counts nothing, if a test's limit forbids the mapping. */
bool pf_mappings_add(uint64_t bytes);
void pf_mappings_remove(uint64_t bytes);
uint64_t pf_mappings_count(void);

#endif
