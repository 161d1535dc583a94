/*
 * Reports which consumers hold a statement's memory: for PROFILE, and when it runs out.
 */
#ifndef QUERY_RUN_MEMORY_REPORT_H
#define QUERY_RUN_MEMORY_REPORT_H

#include "platform/ledger.h"
#include "query/query.h"

typedef struct qy_size_text {
    char text[24];
} qy_size_text;
qy_size_text qy_format_size(uint64_t bytes); /* such as "1.5 MiB" */

/* NULL unless the statement is profiled. They live as long as the run. */
const pf_peaks *qy_memory_peaks(const qy_run *run);
/* Adds the largest consumers to an error about memory. `was_denied`: an arena could not grow, so its request counts too. */
void qy_blame_consumers(const pf_ledger *ledger, bool was_denied, sluice_error *err);

#endif
