/*
 * Which fragments a purge rewrites (purge.h): those with a deleted row or the column of a dropped property, and those
 * whose adjacency also covers such a fragment or one that has left the list. It also rewrites every thin fragment,
 * since lenders keep replaced values, as do the runs and index files that they share. And it rewrites every fragment whose key
 * directory has the key of a node that is no longer live (erased_keys.h).
 */
#include "adapters/maintain/maintain_job.h"
#include "platform/check.h"
#include "store/state/fold.h"
#include <stdlib.h>
#include <string.h>

static sluice_status has_dropped_column(pf_volume *volume, const st_type_def *type, const st_fragment_info *info,
                                        bool *ret_has, sluice_error *err)
{
    st_fragment *fragment = NULL;
    PF_TRY(st_fragment_open(volume, type->table, info, &fragment, err));
    *ret_has |= st_fragment_has_dropped_column(fragment, type);
    st_fragment_close(fragment);
    return SLUICE_OK;
}

static int by_adjacency(const void *a, const void *b)
{
    const st_edit_add *const *one = a, *const *two = b;
    return strcmp((*one)->index.out.name, (*two)->index.out.name);
}

/* An adjacency file has an entry for each row of its fragments, so it is clean if the clean ones account for all. */
static sluice_status mark_shared_adjacency(const st_table_list *list, bool *stale, sluice_error *err)
{
    const st_edit_add **clean = calloc((size_t)list->count + 1, sizeof *clean);
    uint32_t count = 0;
    if (!clean)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < list->count; i++)
        if (!stale[i] && list->fragments[i].index.present)
            clean[count++] = &list->fragments[i];
    qsort(clean, count, sizeof *clean, by_adjacency);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        uint64_t rows = 0;
        for (; end < count && by_adjacency(&clean[first], &clean[end]) == 0; end++)
            rows += clean[end]->fragment.rows;
        for (uint32_t i = first; i < end; i++)
            stale[clean[i] - list->fragments] = rows != clean[first]->index.out.entries;
    }
    free(clean);
    return SLUICE_OK;
}

sluice_status optimize_find_stale(maintain_key_check *keys, st_snapshot *base, const st_type_def *type,
                                  const st_table_list *list, bool *stale, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(keys->graph);
    for (uint32_t i = 0; i < list->count; i++) {
        stale[i] = list->dead_count[i] > 0 || list->fragments[i].borrows.count > 0;
        if (!stale[i] && !list->fragments[i].fragment.attached)
            PF_TRY(has_dropped_column(volume, type, &list->fragments[i].fragment, &stale[i], err));
        if (!stale[i] && type->edge)
            PF_TRY(maintain_keeps_erased_key(keys, base, type, &list->fragments[i], &stale[i], err));
    }
    return mark_shared_adjacency(list, stale, err);
}
