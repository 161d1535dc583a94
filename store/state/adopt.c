/*
 * Listing again what stood elsewhere in history (state.h): for reverts, and whoever takes over another branch's list.
 *
 * Crash rule: everything that is staged is synced, and its folder, before the edit that names it is returned.
 */
#include "platform/check.h"
#include "store/fragment/compression.h"
#include "store/state/codec.h"
#include "store/state/state.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEM_MAX 48u

bool st_table_list_same(const st_table_list *a, const st_table_list *b)
{
    if (a->count != b->count)
        return false;
    for (uint32_t i = 0; i < a->count; i++) {
        if (strcmp(a->fragments[i].fragment.name, b->fragments[i].fragment.name) != 0 ||
            !st_row_set_equal(a->dead[i], b->dead[i]))
            return false;
    }
    return true;
}

/* Writes the one batch of an attached fragment as a file. */
static sluice_status write_file(pf_volume *volume, uint64_t table, st_fragment *from, const char *name,
                                st_compression compression, st_fragment_info *ret_info, sluice_error *err)
{
    uint32_t count = st_fragment_columns(from);
    st_fragment_writer *writer = NULL;
    sluice_status status = SLUICE_OK;
    st_column *columns = calloc((size_t)count + 1, sizeof *columns);
    if (!columns)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, st_fragment_column(from, 0, i, &columns[i], err));
    PF_GOTO(status, done,
            st_fragment_create(volume, table, name, count > 0 ? st_fragment_spec(from, 0) : NULL, count, compression,
                               &writer, err));
    PF_GOTO(status, done, st_fragment_write(writer, columns, st_fragment_batch_rows(from, 0), err));
    status = st_fragment_finish(writer, ret_info, err);
    writer = NULL;
done:
    st_fragment_abandon(writer);
    free(columns);
    return status;
}

/* A fragment that lies in a record becomes a file of its own. */
static sluice_status stage_attached(st_graph *graph, uint64_t table, const char *stem, uint32_t i,
                                    st_compression compression, st_fragment_info *fragment, sluice_error *err)
{
    st_fragment *opened = NULL;
    char name[sizeof fragment->name];
    (void)snprintf(name, sizeof name, "%s-a%u.arrow", stem, (unsigned)i);
    PF_TRY(st_fragment_open(st_graph_volume(graph), table, fragment, &opened, err));
    st_fragment_drop_content(fragment);
    sluice_status status = st_fragment_batches(opened) == 1
                               ? write_file(st_graph_volume(graph), table, opened, name, compression, fragment, err)
                               : pf_fail(err, SLUICE_CORRUPT, "an attached fragment does not have one batch");
    st_fragment_close(opened);
    return status;
}

static sluice_status adopt_one(st_graph *graph, uint64_t table, const st_table_list *list, uint32_t i, const char *stem,
                               st_compression compression, st_edit_add *add, sluice_error *err)
{
    char name[72];
    PF_TRY(st_add_copy(&list->fragments[i], add, err));
    add->first_row_given = !add->fragment.explicit_ids;
    add->commit_given = !pf_id_is_nil(&add->commit); /* a nil value in the column _commit refers to it */
    add->dead = (st_dead_ref){0};
    if (add->fragment.attached)
        PF_TRY(stage_attached(graph, table, stem, i, compression, &add->fragment, err));
    if (list->dead_count[i] == 0)
        return SLUICE_OK;
    (void)snprintf(name, sizeof(name), "%s-d%u", stem, (unsigned)i);
    return st_deletion_write(st_graph_volume(graph), table, name, list->dead[i], &add->dead, err);
}

/* Of the files that the list's attached fragments become. */
static sluice_status find_compression(st_graph *graph, uint64_t table, const st_table_list *list,
                                      st_compression *ret_compression, sluice_error *err)
{
    st_largest_file largest = {0};
    bool has_attached = false;
    for (uint32_t i = 0; i < list->count; i++) {
        st_largest_file_offer(&largest, &list->fragments[i].fragment, list->dead_count[i]);
        has_attached |= list->fragments[i].fragment.attached;
    }
    *ret_compression = ST_COMPRESSION_UNSET;
    return has_attached ? st_compression_inherit(st_graph_volume(graph), table, largest, ret_compression, err)
                        : SLUICE_OK;
}

sluice_status st_edit_adopt(st_graph *graph, uint64_t table, const st_table_list *list, const char *stem,
                            st_edit *ret_edit, sluice_error *err)
{
    st_edit edit = {.table = table, .replace = true};
    char path[64];
    bool has_dead = false;
    sluice_status status;
    st_compression compression;
    PF_ASSERT(strlen(stem) < STEM_MAX);
    PF_TRY(find_compression(graph, table, list, &compression, err));
    edit.adds = calloc((size_t)list->count + 1, sizeof(*edit.adds));
    if (!edit.adds)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->fragments[i].fragment.attached && list->dead_count[i] == list->fragments[i].fragment.rows)
            continue; /* as a fold would drop it; each update of one row leaves such a fragment */
        PF_GOTO(status, failed, adopt_one(graph, table, list, i, stem, compression, &edit.adds[edit.add_count++], err));
        has_dead |= list->dead_count[i] > 0;
    }
    for (size_t i = !has_dead; i < 2 && edit.add_count > 0; i++) { /* an empty directory may be missing */
        (void)snprintf(path, sizeof(path), "tables/%llu/%s", (unsigned long long)table, i ? "fragments" : "deletions");
        PF_GOTO(status, failed, pf_sync_dir(st_graph_volume(graph), path, err));
    }
    *ret_edit = edit;
    return SLUICE_OK;
failed:
    st_edit_free(&edit);
    return status;
}
