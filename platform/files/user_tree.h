/*
 * The user's directories: listing them, and building a directory that appears complete or not at all.
 */
#ifndef PLATFORM_FILES_USER_TREE_H
#define PLATFORM_FILES_USER_TREE_H

#include "platform/files/user_file.h"

bool pf_path_exists(const char *path);
/* Calls `each` for the entries other than "." and "..", in any order. Both return 0, or an errno value that ends it. */
typedef int pf_directory_entry_fn(void *context, const char *name, bool link);
int pf_directory_list(const char *path, pf_directory_entry_fn *each, void *context);

/* A draft of DIR/NAME is built in DIR/.NAME.draft/, which its builder locks. A crash leaves that directory behind, and
 * the next draft of the same name empties it. ALREADY_EXISTS from opening means only that the caller may try again. */
typedef struct pf_draft pf_draft;
sluice_status pf_draft_open(const char *target, pf_draft **ret_draft, sluice_error *err);
const char *pf_draft_path(const pf_draft *draft); /* does not exist at first */
/* Renames it to the target, durably. An error after the rename has `committed` set. On Windows, a draft that
 * cannot be renamed is kept (ntfs_tree.h). */
sluice_status pf_draft_publish(pf_draft *draft, sluice_error *err);
void pf_draft_close(pf_draft *draft); /* removes what was not published; NULL allowed */

/* Zeroed memory backed by a temporary file, which the kernel can page out and no memory limit counts. */
sluice_status pf_spill_map(size_t bytes, void **ret_memory, sluice_error *err);
void pf_spill_unmap(void *memory, size_t bytes); /* NULL allowed */

#endif
