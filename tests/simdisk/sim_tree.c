/*
 * Windows's primitives for the user's directories (sim_tree.h). Nothing here adapts to their rules.
 */
#include "tests/simdisk/sim_tree.h"
#include "platform/join.h"
#include <errno.h>

static pf_sim_desktop *current;

static int errno_of(sluice_status status)
{
    return status == SLUICE_OK                       ? 0
           : status == SLUICE_NOT_FOUND              ? ENOENT
           : status == SLUICE_ALREADY_EXISTS         ? EEXIST
           : status == SLUICE_LIVE_WRITER_CONTENTION ? EBUSY
                                                     : EIO;
}

static int set_placeholder_mode(int mode)
{
    const int before = current->placeholder_mode;
    current->placeholder_mode = mode;
    return before;
}

static int find_reparse_point(const char *path)
{
    const char *cloud = current->cloud_folder;
    const bool below = cloud && strncmp(path, cloud, strlen(cloud)) == 0 && strchr("/", path[strlen(cloud)]);
    return below && current->placeholder_mode == 2 /* PHCM_EXPOSE_PLACEHOLDERS */ ? ELOOP : 0;
}

static int find(const char *path)
{
    return errno_of(pf_stat_path(current->actor, path, &(pf_stat){0}, NULL));
}

typedef struct listing {
    char names[16][32];
    size_t count;
} listing;

static sluice_status add_name(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    listing *found = context;
    (void)kind;
    if (found->count == sizeof found->names / sizeof *found->names ||
        !PF_JOIN(found->names[found->count++], sizeof *found->names, name))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the simulated listing is full");
    return SLUICE_OK;
}

static int list(const char *directory, pf_directory_entry_fn *each, void *context)
{
    listing found = {0};
    int problem = errno_of(pf_list(current->actor, directory, add_name, &found, NULL));
    for (size_t i = 0; i < found.count && !problem; i++)
        problem = each(context, found.names[i], false);
    return problem;
}

static int remove_tree(const char *path, bool link);

static int remove_entry(void *directory, const char *name, bool link)
{
    char path[PF_NTFS_DRAFT_PATH];
    return PF_JOIN(path, sizeof path, *(const char **)directory, "/", name) ? remove_tree(path, link) : ENAMETOOLONG;
}

static int remove_tree(const char *path, bool link)
{
    (void)link;
    if (pf_remove(current->actor, path, NULL) == SLUICE_OK)
        return 0;
    const int problem = list(path, remove_entry, &path);
    return problem ? problem : errno_of(pf_remove_folder(current->actor, path, NULL));
}

/* As on Windows: by a write-through rename. */
static int create_durably(const char *path)
{
    char temporary[PF_NTFS_DRAFT_PATH];
    pf_file *file = NULL;
    if (!PF_JOIN(temporary, sizeof temporary, path, ".new"))
        return ENAMETOOLONG;
    sluice_status status = pf_create(current->actor, temporary, &file, NULL);
    status = status == SLUICE_OK ? pf_close(file, NULL) : status;
    return errno_of(status == SLUICE_OK ? pf_publish(current->actor, temporary, path, NULL) : status);
}

/* Like win_move, it takes a second to report that the source is in use. */
static int move(const char *from, const char *to)
{
    if (current->scanned && pf_sim_world_now() >= current->scan_ends_ns) {
        (void)pf_close(current->scanned, NULL);
        current->scanned = NULL;
    }
    const int problem = errno_of(pf_publish(current->actor, from, to, NULL));
    if (problem == EBUSY)
        pf_sim_world_advance(pf_sim_world_now() + INT64_C(1000000000));
    return problem;
}

const pf_ntfs_tree *pf_sim_tree(pf_sim_desktop *desktop)
{
    static const pf_ntfs_tree tree = {set_placeholder_mode, find_reparse_point, find, list,
                                      remove_tree,          create_durably,     move};
    current = desktop;
    return &tree;
}
