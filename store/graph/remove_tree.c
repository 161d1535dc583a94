/*
 * Deletes a directory with the graph, or the copy of a graph, that it holds (st_remove_tree in store/graph/internal.h).
 *
 * No lock keeps other processes out. A host's copier or a reader that opened the graph earlier may still create or delete
 * a file of its own there, such as a note in cache/. The deletion then starts again, and once the directory itself is
 * gone, nothing more can be created in it. Nothing is synced here, and a deletion that was interrupted can be repeated.
 */
#include "store/graph/internal.h"
#include <stdio.h>

#define DEPTH_MAX  4u  /* branches/<n>/log/<segment> */
#define PASSES_MAX 16u /* so that a process which never stops writing makes the deletion fail, and not hang */

typedef struct removal {
    pf_volume *volume;
    const char *folder;
    unsigned depth;
} removal;

static sluice_status remove_tree(pf_volume *volume, const char *folder, unsigned depth, sluice_error *err);

static sluice_status remove_entry(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const removal *walk = context;
    char path[320];
    int length = snprintf(path, sizeof(path), "%s/%s", walk->folder, name);
    if (kind == PF_KIND_OTHER || length < 0 || (size_t)length >= sizeof(path) || walk->depth == DEPTH_MAX)
        return pf_fail(err, SLUICE_ALREADY_EXISTS, "the directory %s holds files that are not part of a backup",
                       walk->folder);
    return kind == PF_KIND_FOLDER ? remove_tree(walk->volume, path, walk->depth + 1, err)
                                  : pf_remove(walk->volume, path, err);
}

/* The depth is bounded by DEPTH_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status remove_tree(pf_volume *volume, const char *folder, unsigned depth, sluice_error *err)
{
    removal walk = {volume, folder, depth};
    bool there = false;
    PF_TRY(pf_is_there(volume, folder, &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_list(volume, folder, remove_entry, &walk, err));
    return pf_remove_folder(volume, folder, err);
}

/* A directory was not empty after its listed files were deleted, or a listed name was gone. */
static bool may_be_concurrent_change(sluice_status status)
{
    return status == SLUICE_ALREADY_EXISTS || status == SLUICE_NOT_FOUND;
}

sluice_status st_remove_tree(pf_volume *volume, const char *folder, sluice_error *err)
{
    sluice_status status = remove_tree(volume, folder, 0, err);
    for (unsigned pass = 1; pass < PASSES_MAX && may_be_concurrent_change(status); pass++) {
        pf_error_clear(err);
        status = remove_tree(volume, folder, 0, err);
    }
    return status;
}
