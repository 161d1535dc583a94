/*
 * Collecting index files (store/index/files.h). A file goes if its fragment is gone, if the head of no branch has its
 * definition, if a file of the current layout has replaced it, or if it is the temporary file of a dead builder. Removing
 * too much only costs a rebuild. The topology files of earlier releases have no definition, so they go too.
 *
 * An index file holds values of its fragment's rows, so none may outlive its fragment. A builder pins its fragment until
 * the file has its name, and the files are listed after the fragments have been removed: so the listing has every file
 * of those fragments. Only a builder that gc cannot see (on an object store, or through another mount) can add one later,
 * which the next run removes.
 */
#include "coord/gc/gc_job.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include "store/format/document.h"
#include "store/index/files.h"
#include <stdio.h>

typedef struct collection {
    gc_job *gc;
    st_index_listing files;
    bool *declared; /* per file */
} collection;

static bool has_file(const collection *all, const st_index *index, const char *fragment)
{
    char path[ST_INDEX_PATH];
    st_index_path(index, fragment, path);
    return st_index_listed(&all->files, path) != NULL;
}

/* Marks the files of an index, except for the fragments that have a file of `successor`, which may be NULL. */
static void mark_files(const collection *all, const st_index *index, const st_index *successor)
{
    char folder[ST_INDEX_PATH];
    st_index_path(index, NULL, folder);
    for (size_t i = st_index_seek(&all->files, folder);
         i < all->files.count && strncmp(all->files.items[i].path, folder, strlen(folder)) == 0; i++)
        all->declared[i] = !successor || !has_file(all, successor, all->files.items[i].path + strlen(folder));
}

static sluice_status mark_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const collection *all = context;
    st_graph *graph = all->gc->graph;
    st_log *log = NULL;
    st_view *head = NULL;

    if (!name)
        return SLUICE_OK;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_view_load(graph, log, true, &head, err));
    for (uint32_t t = 0; t < head->schema->type_count; t++) {
        const st_type_def *type = &head->schema->types[t];
        for (uint32_t i = 0; i < type->index_count; i++) {
            const st_index index = st_index_of(graph, type, &type->indexes[i]);
            st_index earlier;
            mark_files(all, &index, NULL);
            if (st_index_earlier(&index, &earlier))
                mark_files(all, &earlier, &index);
        }
    }
    st_view_free(head);
    return SLUICE_OK;
}

static int by_path(const void *path, const void *object)
{
    return strcmp(path, ((const co_object *)object)->path);
}

/* A dry run has left the fragments that it would remove. */
static sluice_status has_fragment(const gc_job *gc, const char *file, bool *ret_has, sluice_error *err)
{
    const char *table = strchr(file, '/') + 1;
    char path[ST_INDEX_PATH];

    (void)snprintf(path, sizeof path, "tables/%.*s/fragments%s", (int)strcspn(table, "/"), table, strrchr(file, '/'));
    const co_object *object =
        gc->objects.count ? bsearch(path, gc->objects.items, gc->objects.count, sizeof *object, by_path) : NULL;
    *ret_has = object && (object->named || object->kept);
    if (object)
        return SLUICE_OK;
    if (st_is_bucket(gc->volume))
        PF_TRY(st_bucket_list_objects(gc->volume, err));
    return pf_is_there(gc->volume, path, ret_has, err);
}

static sluice_status remove_file(gc_job *gc, const st_index_entry *file, sluice_error *err)
{
    if (!gc->options->dry_run)
        PF_TRY(pf_remove_if_there(gc->volume, file->path, err));
    gc->report.files++;
    gc->report.bytes += file->bytes;
    return gc->options->each ? gc->options->each(gc->options->context, file->path, file->bytes, err) : SLUICE_OK;
}

/* Of a definition that is gone, and then of its table. They stay while they hold anything. */
static void remove_folders(const gc_job *gc, const char *file)
{
    char folder[ST_INDEX_PATH];
    (void)snprintf(folder, sizeof folder, "%s", file);
    for (int level = 0; level < 2 && !gc->options->dry_run && !st_is_bucket(gc->volume); level++) {
        *strrchr(folder, '/') = '\0';
        if (pf_remove_folder(gc->volume, folder, NULL) != SLUICE_OK)
            return;
    }
}

static sluice_status collect(collection *all, sluice_error *err)
{
    gc_job *gc = all->gc;

    PF_TRY(st_index_list(gc->graph, &all->files, err));
    if (all->files.count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(all->declared, all->files.count, err));
    PF_TRY(st_ref_list(gc->graph, mark_branch, all, err));
    for (size_t i = 0; i < all->files.count; i++) {
        const st_index_entry *file = &all->files.items[i];
        bool needed = false;
        if (st_document_is_temporary(file->path))
            needed = st_index_is_being_written(gc->volume, file->path);
        else if (all->declared[i])
            PF_TRY(has_fragment(gc, file->path, &needed, err));
        if (!needed && !(all->declared[i] && PF_SABOTAGE(index_file_outlives_fragment)))
            PF_TRY(remove_file(gc, file, err));
        if (!all->declared[i])
            remove_folders(gc, file->path);
    }
    return SLUICE_OK;
}

sluice_status gc_indexes(gc_job *gc, sluice_error *err)
{
    collection all = {.gc = gc};
    const sluice_status status = collect(&all, err);
    free(all.files.items);
    free(all.declared);
    return status;
}
