/*
 * The directory for temporary files, and temporary directories in it.
 *
 * It is TMPDIR, or else the system's default. Where that default is read-only, as in many containers, a process uses the
 * disk of its first graph. Temporary files have no names. A temporary directory is locked while it is in use, so the next process
 * that needs one can remove those that killed processes have left.
 */
#ifndef PLATFORM_FILES_TEMPORARY_H
#define PLATFORM_FILES_TEMPORARY_H

#include "platform/files/user_tree.h"

const char *pf_temporary_directory(void);
/* If there is no writable one yet, chooses the directory that holds `path`, or else `path` itself. `path` may be NULL.
 * Thread-safe. */
void pf_temporary_offer(const char *path);
/* The same, and then the working directory and /tmp. Each entry point calls it with its graph. */
void pf_temporary_choose(const char *path);
const char *pf_temporary_offered(void); /* the directory that was chosen in this way, or NULL */
/* Fails unless a temporary file can be written now. */
sluice_status pf_temporary_check(sluice_error *err);

void pf_temporary_sweep(void); /* removes the directories that killed processes have left */
/* A draft that is never published. */
sluice_status pf_draft_open_temporary(pf_draft **ret_draft, sluice_error *err);

#endif
