/*
 * Finds the counters whose base the rule `sum` cannot trust, because earlier merges lacked that rule (merge_audit.c).
 */
#ifndef ADAPTERS_MERGE_SUMS_MERGE_AUDIT_H
#define ADAPTERS_MERGE_SUMS_MERGE_AUDIT_H

#include "adapters/merge/base/merge_element.h"

/* Sets job->doubts if both sides may have discarded changes. Call it once the rules and the merged schema are known. */
sluice_status mrg_audit_merges(mrg_job *job, const st_history *target, sluice_error *err);
/* Makes those values of the base ambiguous that job->doubts covers. The elements are those of the change. */
sluice_status mrg_doubt_base(const mrg_job *job, mrg_room *room, const mrg_table *table, const mrg_change *change,
                             mrg_element sides[CO_SIDES], sluice_error *err);

#endif
