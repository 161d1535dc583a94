/*
 * The key directories of a load. A load that commits its staged fragments as they are stores text endpoints as ranks
 * (adapters/common/directories.h), and finding a rank is then its check of that endpoint. An upsert or a sync commits them so
 * only if the edge table is empty, and has a directory only then.
 *
 *   stage the nodes at such endpoints  ->  make the directories  ->  stage the rest, with load_keys_coders  ->  load_keys_drop_probes
 *
 * The first leader of a payload chooses the directories under its base, and notes the choice. Staged rows outlast that leader and
 * that base. So a rank proves an endpoint only under a plan in which all keys of the directory are live nodes.
 *
 * A payload is *obsolete* if a purge may have erased a key of its directories, or if it found no room with them. The rows are then
 * staged again under its next *edition*, which has its own choice, files and results. After a lack of room, no edition has a directory.
 *
 * Crash rule: a reused directory belongs to older commits. Each leader pins the base of the choice, so that gc keeps it.
 * Staged files are removed only after the lack of room is noted, so no later leader believes the results that name them.
 */
#ifndef ADAPTERS_LOAD_LOAD_KEYS_H
#define ADAPTERS_LOAD_LOAD_KEYS_H

#include "adapters/load/load_job.h"

extern const co_task_phase load_nodes_phase, load_key_piece_phase, load_key_file_phase;

/* Is the input staged in the phase `key-nodes`? That depends only on the payload. */
sluice_status load_keys_need_input(load_job *job, uint32_t input, bool *ret_is_needed, sluice_error *err);
/* load_payload.c: load_payload_begin opens edition 0. */
sluice_status load_payload_begin_edition(load_job *job, st_snapshot *snapshot, uint32_t edition, sluice_error *err);
/* The leader: is the open payload obsolete at this base? One without a choice is not. */
sluice_status load_keys_are_obsolete(load_job *job, st_snapshot *base, bool *ret_are_obsolete, sluice_error *err);
/* The leader: stages all rows, with directories if the load can have any. If these leave no room, it removes what was staged, and
 * succeeds without *ret_is_staged. The payload is then obsolete. */
sluice_status load_keys_stage_rows(load_job *job, st_snapshot *base, bool *ret_is_staged, sluice_error *err);
/* The leader: makes the plan conflict with a purge if a directory has the keys of stored nodes. */
void load_keys_read_purges(const load_job *job, co_write *write);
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
