/*
 * See mappings.h. In builds with failpoints, SLUICE_TEST_MAPPINGS=N makes the budget N files and stands in for a
 * vm.max_map_count of N + TEST_EXCESS.
 */
#include "platform/volume/mappings.h"
#include <stdatomic.h>
#include <stdlib.h>

#define TEST_EXCESS 48u

static _Atomic uint64_t mapped_files, mapped_bytes, files_max = PF_MAPPINGS_BUDGET, bytes_max = UINT64_MAX;
static _Atomic uint64_t reserved_files, reserved_bytes;

void pf_mappings_budget(uint64_t files, uint64_t bytes)
{
    files_max = files;
    bytes_max = bytes;
}

bool pf_mappings_over_budget(void)
{
    return mapped_files + reserved_files > files_max || mapped_bytes + reserved_bytes > bytes_max;
}

void pf_mappings_reserve(uint64_t bytes)
{
    reserved_files++;
    reserved_bytes += bytes;
}

void pf_mappings_unreserve(uint64_t bytes)
{
    reserved_files--;
    reserved_bytes -= bytes;
}

bool pf_mappings_add(uint64_t bytes)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_TEST_MAPPINGS");
    if (text && mapped_files >= (files_max = strtoull(text, NULL, 10)) + TEST_EXCESS)
        return false;
#endif
    mapped_files++;
    mapped_bytes += bytes;
    return true;
}

void pf_mappings_remove(uint64_t bytes)
{
    mapped_files--;
    mapped_bytes -= bytes;
}

uint64_t pf_mappings_count(void)
{
    return mapped_files;
}
