/*
 * Read-ahead (read_ahead.h): chooses the files. The cache decides how many of them fit.
 */
#include "store/read/read_ahead.h"
#include "store/bucket/bucket.h"
#include "store/fragment/adjacency.h"
#include "store/fragment/fragment_columns.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/sealed.h"
#include "store/read/key_tiers.h"
#include "store/read/reader.h"

#define GROWTH 4u

/* Leaves the path empty if the pass reads no file of its own for this fragment. */
static sluice_status file_of(const st_pass *pass, uint32_t i, st_wanted_file *ret_file, sluice_error *err)
{
    const st_edit_add *add = &pass->list->fragments[i];
    const st_run_ref *run = pass->runs ? st_named_run(add, pass->use, pass->unique) : NULL;

    *ret_file = (st_wanted_file){.bytes = run ? run->info.bytes : add->fragment.bytes};
    if (add->fragment.attached || pass->list->dead_count[i] >= add->fragment.rows)
        return SLUICE_OK;
    if (!pass->runs)
        return st_sealed_path(pass->table, ST_FRAGMENT_FOLDER, add->fragment.name, ret_file->path, err);
    return run && !st_key_tiers_cover(pass->tiers, i, pass->use, pass->unique) && !st_run_is_adjacency(&run->info, NULL)
               ? st_sealed_path(pass->table, "keys", run->info.name, ret_file->path, err)
               : SLUICE_OK;
}

static uint64_t sum_lender_bytes(const st_pass *pass, uint32_t i)
{
    const st_borrows *borrows = &pass->list->fragments[i].borrows;
    uint64_t bytes = 0;

    for (uint32_t k = 0; !pass->runs && k < borrows->count; k++)
        bytes += borrows->lenders[k].file.bytes;
    return bytes;
}

/* Overwrites `files`, whose sizes include their lenders. */
static sluice_status prefetch(const st_pass *pass, st_wanted_file *files, const uint32_t *fragments, size_t count,
                              sluice_error *err)
{
    pf_volume *volume = st_graph_volume(pass->graph);
    const st_fragment_info *partial[ST_PREFETCH_MAX], *thin[ST_PREFETCH_MAX];
    size_t partial_count = 0, whole_count = 0, thin_count = 0, taken;

    if (count < 2) /* opening the file will fetch it */
        return SLUICE_OK;
    for (size_t i = 0; i < count; i++) {
        const uint64_t lent = sum_lender_bytes(pass, fragments[i]);
        files[i].bytes -= lent;
        if (lent > 0)
            thin[thin_count++] = &pass->list->fragments[fragments[i]].fragment;
        if (pass->columns && !pass->runs && files[i].bytes >= ST_PARTIAL_FROM_BYTES)
            partial[partial_count++] = &pass->list->fragments[fragments[i]].fragment;
        else
            files[whole_count++] = files[i];
    }
    PF_TRY(st_bucket_prefetch(volume, files, whole_count, &taken, err));
    PF_TRY(st_fragments_prefetch(volume, pass->table, partial, partial_count, pass->columns, err));
    return st_lenders_prefetch(volume, pass->table, thin, thin_count, pass->columns, err);
}

sluice_status st_read_ahead_at(st_read_ahead *ahead, const st_pass *pass, uint32_t i, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(pass->graph);
    st_wanted_file files[ST_PREFETCH_MAX];
    uint32_t fragments[ST_PREFETCH_MAX] = {0};
    size_t count = 0;

    if (!st_is_bucket(volume) || i < ahead->until)
        return SLUICE_OK;
    ahead->window = ahead->window == 0                         ? 1
                    : ahead->window < ST_PREFETCH_MAX / GROWTH ? ahead->window * GROWTH
                                                               : ST_PREFETCH_MAX;
    for (; i < pass->end && count < ahead->window; i++) {
        PF_TRY(file_of(pass, i, &files[count], err));
        files[count].bytes += sum_lender_bytes(pass, i);
        if (files[count].path[0])
            fragments[count++] = i;
    }
    size_t taken = st_bucket_prefetch_count(volume, files, count);
    PF_TRY(prefetch(pass, files, fragments, taken, err));
    ahead->until = taken < count ? fragments[taken] : i;
    return SLUICE_OK;
}
