/* See store/graph/sharing.h. */
#include "store/graph/sharing.h"
#include "platform/check.h"
#include "platform/join.h"
#include "store/graph/format.h"
#include "store/graph/internal.h"
#include "store/graph/term.h"

sluice_status st_sharing_begin(pf_volume *volume, sluice_error *err)
{
    bool exists = false;
    PF_TRY(pf_is_there(volume, PF_LINKS_FILE, &exists, err));
    if (!exists)
        PF_TRY(st_make_file(volume, PF_LINKS_FILE, NULL, 0, err));
    PF_TRY(pf_sync_dir(volume, "", err));
    PF_TRY(pf_is_there(volume, ST_FORMAT_FILE, &exists, err));
    return exists ? st_format_set_ending(volume, ST_FORMAT_SHARES, err) : SLUICE_OK;
}

sluice_status st_sharing_end(pf_volume *volume, sluice_error *err)
{
    st_sharing_usage usage;
    st_term term;
    bool is_marked = false;
    PF_TRY(pf_is_there(volume, PF_LINKS_FILE, &is_marked, err));
    if (!is_marked)
        return SLUICE_OK;
    PF_TRY(st_sharing_measure(volume, &usage, err));
    if (usage.shared_files > 0)
        return SLUICE_OK;
    PF_TRY(st_term_read(volume, &term, err));
    PF_TRY(st_format_set_ending(volume, term.guarded ? ST_FORMAT_GUARD : '\n', err));
    PF_ALWAYS(usage.shared_bytes == 0);
    PF_TRY(pf_remove(volume, PF_LINKS_FILE, err));
    return pf_sync_dir(volume, "", err);
}

typedef struct usage_walk {
    pf_volume *volume;
    const char *directory;
    st_sharing_usage *usage;
} usage_walk;

/* The size of `path` bounds the recursion. */
static sluice_status measure_entry(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const usage_walk *walk = context;
    char path[512];
    pf_stat stat = {0};
    if (kind == PF_KIND_OTHER || !PF_JOIN(path, sizeof path, walk->directory, walk->directory[0] ? "/" : "", name))
        return SLUICE_OK; /* not a file of the graph */
    if (kind == PF_KIND_FOLDER)
        return pf_list_if_there(walk->volume, path, measure_entry, &(usage_walk){walk->volume, path, walk->usage}, err);
    const sluice_status status = pf_stat_path(walk->volume, path, &stat, err);
    if (status != SLUICE_NOT_FOUND) /* gc may be running */
        PF_TRY(status);
    pf_error_clear(err);
    walk->usage->shared_files += stat.links > 1;
    *(stat.links > 1 ? &walk->usage->shared_bytes : &walk->usage->own_bytes) += stat.allocated;
    return SLUICE_OK;
}

sluice_status st_sharing_measure(pf_volume *volume, st_sharing_usage *ret_usage, sluice_error *err)
{
    *ret_usage = (st_sharing_usage){0};
    return pf_list(volume, "", measure_entry, &(usage_walk){volume, "", ret_usage}, err);
}
