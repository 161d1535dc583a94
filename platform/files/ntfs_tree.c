/*
 * Cloud folders and drafts on Windows (ntfs_tree.h).
 */
#include "platform/files/ntfs_tree.h"
#include "platform/clock.h"
#include "platform/join.h"
#include "platform/linux/kernel.h"
#include <errno.h>

#define MARKER          ".kept"
#define SCANNER_WAIT_MS 60000

int pf_ntfs_find_reparse_point(const pf_ntfs_tree *tree, const char *path)
{
    const int before = tree->set_placeholder_mode(PF_NTFS_EXPOSE_PLACEHOLDERS);
    const int problem = tree->find_reparse_point(path);
    if (before >= 0) /* the thread is the application's */
        (void)tree->set_placeholder_mode(before);
    return problem;
}

typedef struct clearing {
    const pf_ntfs_tree *tree;
    const char *directory;
} clearing;

/* A draft and its marker each stay only with the other. */
static int clear_entry(void *context, const char *name, bool link)
{
    const clearing *c = context;
    char path[PF_NTFS_DRAFT_PATH], other[PF_NTFS_DRAFT_PATH];
    const char *suffix = strrchr(name, '.');
    if (!PF_JOIN(path, sizeof path, c->directory, "/", name) || !PF_JOIN(other, sizeof other, path, MARKER))
        return ENAMETOOLONG;
    if (suffix && strcmp(suffix, MARKER) == 0)
        other[strlen(path) - strlen(MARKER)] = '\0';
    const int problem = c->tree->find(other);
    return problem == ENOENT ? c->tree->remove_tree(path, link) : problem;
}

int pf_ntfs_clear_drafts(const pf_ntfs_tree *tree, const char *directory, char ret_draft[PF_NTFS_DRAFT_PATH])
{
    int problem = tree->list(directory, clear_entry, &(clearing){tree, directory});
    if (problem)
        return problem;
    for (uint64_t n = 1; !problem; n++)
        problem = PF_JOIN(ret_draft, PF_NTFS_DRAFT_PATH, directory, "/graph", n > 1 ? PF_DECIMAL(n) : "")
                      ? tree->find(ret_draft)
                      : ENAMETOOLONG;
    return problem == ENOENT ? 0 : problem;
}

sluice_status pf_ntfs_move_draft(const pf_ntfs_tree *tree, const char *draft, const char *target, sluice_error *err)
{
    const pf_deadline deadline = pf_deadline_in_ms(SCANNER_WAIT_MS);
    char marker[PF_NTFS_DRAFT_PATH];
    int problem;
    for (unsigned attempt = 0; (problem = tree->move(draft, target)) == EBUSY && !pf_deadline_passed(deadline);)
        pf_backoff(attempt++, deadline);
    if (!problem || problem == EEXIST)
        return problem ? pf_fail_errno(err, problem, "moving the new graph into place") : SLUICE_OK;
    const bool kept = PF_JOIN(marker, sizeof marker, draft, MARKER) && tree->create_durably(marker) == 0;
    pf_fail_private(err, SLUICE_IO, "the new graph is complete, but cannot be moved into place",
                    "the new graph is complete in %s, but cannot be moved to %s: %s", draft, target,
                    problem == EBUSY ? "access is denied; a virus scanner may have its files open"
                                     : pf_errno_text(problem));
    pf_hint(err, "move that directory there yourself once no program uses it; %s",
            kept ? "it is kept until you move or delete it" : "do so before the next import, which may delete it");
    return SLUICE_IO;
}
