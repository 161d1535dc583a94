/*
 * The key directories of a load. A load that commits its staged fragments as they are stores text endpoints as ranks
 * (adapters/common/directories.h), and finding a rank is then its check of that endpoint. An upsert or a sync commits them so
 * only if the edge table is empty, and has a directory only then.
 *
 *   stage the nodes at such endpoints  ->  load_keys_run  ->  stage the rest, with load_keys_coders  ->  load_keys_drop_probes
 *
 * The first leader of a payload chooses the directories under its base, and notes the choice. Staged rows outlast that leader and
 * that base. So a rank proves an endpoint only under a plan in which all keys of the directory are live nodes.
 *
 * Crash rule: a reused directory belongs to older commits. Each leader pins the base of the choice, so that gc keeps it.
 */
#ifndef ADAPTERS_LOAD_LOAD_KEYS_H
#define ADAPTERS_LOAD_LOAD_KEYS_H

#include "adapters/load/load_job.h"

extern const co_task_phase load_key_piece_phase, load_key_file_phase;

/* Is the input staged in the phase `nodes`? That depends only on the payload. */
sluice_status load_keys_need_input(load_job *job, uint32_t input, bool *ret_is_needed, sluice_error *err);
/* The leader, before the row tasks: stages those inputs and makes the directories, if the load can have any. */
sluice_status load_keys_run(load_job *job, st_snapshot *base, sluice_error *err);
/* A row task: the coders of an edge type's endpoints, or NULL. They are valid until load_keys_unmap. */
sluice_status load_keys_coders(load_job *job, const st_type_def *edge, const st_key_coder *ret_coders[2],
                               sluice_error *err);
void load_keys_unmap(load_job *job);
/* The leader, after the row tasks: has a directory left a file that no staged fragment names? */
sluice_status load_keys_find_orphans(load_job *job, bool *ret_found, sluice_error *err);
/* Any process: removes the plan's probes of those endpoints that their ranks prove. */
sluice_status load_keys_drop_probes(load_job *job, sluice_error *err);
void load_keys_free(load_job *job); /* with the payload */

#endif
