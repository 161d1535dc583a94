/*
 * Rebuilds a fragment's lost runs from its columns. A run is lost if the list does not name it, its file is missing or
 * cannot be opened, or its unique values differ from the fragment's.
 */
#ifndef WORKER_MAINTAIN_LOST_RUNS_H
#define WORKER_MAINTAIN_LOST_RUNS_H

#include "store/read/snapshot.h"

/* Is any run of fragment i lost? Reads only the ends of the files, except of unique runs. */
sluice_status wk_runs_are_lost(st_table_reader *reader, uint32_t i, bool *ret_lost, sluice_error *err);
/* Writes those that are lost, named "<prefix><number>.<use>.run" (`tries`: how many numbers it may use), synced, not
 * their folder. *ret_add: the fragment as it is listed, with all of its runs (owned by the caller). */
sluice_status wk_runs_rebuild(st_table_reader *reader, uint32_t i, const char *prefix, uint64_t number, uint32_t tries,
                              st_edit_add *ret_add, sluice_error *err);

#endif
