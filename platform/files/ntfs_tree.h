/*
 * The user's directories on Windows, where other programs interfere: cloud sync engines and virus scanners. Written once
 * for Windows and for the simulated disk. A function that returns int returns 0 or an errno value.
 *
 * A directory cannot be renamed while a file below it is open. A finished draft (user_tree.h) that cannot be published is
 * therefore *kept* in place: DRAFT is kept while both it and the empty file DRAFT.kept exist. Only the user removes it.
 *
 * Lock rule: the caller holds the lock of the drafts' directory.
 * Crash rule: the marker is durable before an error calls a draft kept. A crash before that leaves an ordinary orphan.
 */
#ifndef PLATFORM_FILES_NTFS_TREE_H
#define PLATFORM_FILES_NTFS_TREE_H

#include "platform/files/user_tree.h"

#define PF_NTFS_DRAFT_PATH          4128 /* PATH_MAX and a draft's name */
#define PF_NTFS_EXPOSE_PLACEHOLDERS 2

typedef struct pf_ntfs_tree {
    int (*set_placeholder_mode)(int mode); /* of this thread; returns the previous one, or -1 if there are no modes */
    int (*find_reparse_point)(const char *path); /* ELOOP if this thread sees one at the path or above it */
    int (*find)(const char *path);
    int (*list)(const char *directory, pf_directory_entry_fn *each, void *context); /* `each` may remove entries */
    int (*remove_tree)(const char *path, bool link);
    int (*create_durably)(const char *path);
    int (*move)(const char *from, const char *to); /* without replacing; EBUSY if it may be in use */
} pf_ntfs_tree;

/* Also finds cloud folders, which Windows disguises as plain directories by default. */
int pf_ntfs_find_reparse_point(const pf_ntfs_tree *tree, const char *path);
/* Removes everything but kept drafts from the directory, and names a new draft there: graph, graph2, ... */
int pf_ntfs_clear_drafts(const pf_ntfs_tree *tree, const char *directory, char ret_draft[PF_NTFS_DRAFT_PATH]);
/* Waits up to a minute for other programs. After any error but ALREADY_EXISTS, the caller must leave the draft. */
sluice_status pf_ntfs_move_draft(const pf_ntfs_tree *tree, const char *draft, const char *target, sluice_error *err);

#endif
