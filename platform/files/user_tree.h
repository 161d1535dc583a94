/*
 * The user's directories: finding input files, and building a directory that appears complete or not at all.
 */
#ifndef PLATFORM_FILES_USER_TREE_H
#define PLATFORM_FILES_USER_TREE_H

#include "platform/files/user_file.h"

#define PF_TREE_DEPTH 16

bool pf_path_exists(const char *path);
/* Each file of a directory tree or glob pattern, in byte order; any other path as it is. `listed`: it was found in a
 * directory, where names that start with "." or "_" and the directory `except` are skipped. */
typedef sluice_status pf_path_fn(void *context, const char *path, bool listed, sluice_error *err);
sluice_status pf_path_expand(const char *path, const char *except, pf_path_fn *each, void *context, sluice_error *err);

/* A draft of DIR/NAME is built in DIR/.NAME.draft/, which its builder locks. A crash leaves that directory behind, and
 * the next draft of the same name empties it. */
typedef struct pf_draft pf_draft;
sluice_status pf_draft_open(const char *target, pf_draft **ret_draft, sluice_error *err);
const char *pf_draft_path(const pf_draft *draft); /* does not exist at first */
/* Renames it to the target, durably. An error after the rename has `committed` set. */
sluice_status pf_draft_publish(pf_draft *draft, sluice_error *err);
void pf_draft_close(pf_draft *draft); /* removes what was not published; NULL allowed */

/* Zeroed memory backed by a temporary file, which the kernel can page out and no memory limit counts. */
sluice_status pf_spill_map(size_t bytes, void **ret_memory, sluice_error *err);
void pf_spill_unmap(void *memory, size_t bytes); /* NULL allowed */

#endif
