/* See postponed.h. */
#include "platform/volume/postponed.h"
#include "platform/check.h"
#include "platform/volume/volume_impl.h"
#include <stdlib.h>
#include <string.h>

void pf_postpone_syncs(pf_volume *volume, pf_postponed *list)
{
    volume->postponed = list;
    if (list)
        list->volume = volume;
}

bool pf_postpone(pf_volume *volume, const char *path, bool is_directory)
{
    pf_postponed *list = volume->postponed;
    pf_file *file = NULL;
    pf_stat stat = {0};
    char *copy = list && list->count < PF_POSTPONED_MAX ? strdup(path) : NULL;

    if (!copy || (!is_directory && pf_open(volume, path, PF_WRITE, &file, NULL) != SLUICE_OK)) {
        free(copy);
        return false;
    }
    if (file && pf_file_stat(file, &stat, NULL) == SLUICE_OK)
        pf_write_behind(file, 0, stat.size);
    list->items[list->count].path = copy;
    list->items[list->count].file = file;
    list->items[list->count++].is_directory = is_directory;
    return true;
}

sluice_status pf_postponed_sync(pf_postponed *list, sluice_error *err)
{
    PF_ASSERT(list->synced < list->count && !list->volume->postponed);
    pf_file **file = &list->items[list->synced].file;
    PF_TRY(*file ? pf_sync(*file, err) : pf_sync_dir(list->volume, list->items[list->synced].path, err));
    (void)pf_close(*file, NULL); /* it is synced */
    *file = NULL;
    list->synced++;
    return SLUICE_OK;
}

void pf_postponed_end(pf_postponed *list, bool discard)
{
    for (uint32_t i = 0; i < list->count; i++) {
        (void)pf_close(list->items[i].file, NULL); /* nothing relies on its bytes */
        if (discard && !list->items[i].is_directory && !list->volume->left)
            (void)pf_remove(list->volume, list->items[i].path, NULL); /* what stays is litter */
        free(list->items[i].path);
    }
    *list = (pf_postponed){0};
}
