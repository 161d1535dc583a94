/*
 * What the result of a part carries for each chunk besides its fragment, since the commit can read neither the input nor
 * the files of the staging machine: the rows that staging skipped, and the values that an upsert's records lack.
 *
 *   {"bad":[{"offset":"3","line":"5","code":"12","text":TEXT}...],"absent_bytes":"4096","absent":BASE64 OF ZSTD}
 */
#ifndef ADAPTERS_LOAD_LOAD_CARRIED_H
#define ADAPTERS_LOAD_LOAD_CARRIED_H

#include "adapters/load/load_mode.h"

/* Is this the commit of a load in parts, which has no records? */
static inline bool load_commits_parts(const load_job *job)
{
    return job->spec->payload != NULL;
}

/* Staging: writes that object. Counts the bad rows in *skipped, and fails beyond max_errors. */
sluice_status load_carried_put(load_job *job, uint32_t item, uint64_t *skipped, st_json *json, sluice_error *err);
/* Committing: restores the item's bad offsets and side file. CORRUPT if the object is malformed. */
sluice_status load_carried_take(load_job *job, uint32_t item, const cJSON *carried, sluice_error *err);

/* load_fault.c: why the bad row that is this member of "bad" was skipped. */
sluice_status load_fault_of_carried(const cJSON *bad, wk_fault *ret_fault, sluice_error *err);

/* load_row_ids.c: makes the input one that lists row ids of the type. */
void load_row_ids_use(load_file *file, const st_type_def *type);
/* load_fault.c: load_fault_of_event for such a commit. *side is NULL at first, and serves further events of the same
 * type; the caller closes it. */
sluice_status load_fault_of_part(const load_job *job, const wk_event *event, wk_side **side, wk_fault *ret_fault,
                                 sluice_error *err);

#endif
