/* Keeps shared memory from the children that have no business with it. */
#ifndef PLATFORM_PROCESS_WITHHOLD_H
#define PLATFORM_PROCESS_WITHHOLD_H

#include "platform/process/process.h"

/* Children that the caller forks from now on lack the mapping, and must neither use nor free it. */
sluice_status pf_shared_memory_withhold(const pf_shared_memory *memory, sluice_error *err);

#endif
