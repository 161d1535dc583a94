/* See coord/gc/gc_charge.h. */
#include "coord/gc/gc_charge.h"
#include "coord/files/objects.h"
#include "platform/digest.h"
#include "platform/volume/disk_usage.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct charge_walk {
    st_graph *graph;
    const pf_number_map *omitted;
    st_control control;
    co_objects objects;
    co_records records;
} charge_walk;

static uint64_t hash_path(const char *path)
{
    return pf_xxh64_of(path, strlen(path));
}

sluice_status gc_note_path(void *omitted, const char *path, uint64_t bytes, sluice_error *err)
{
    (void)bytes;
    return pf_number_map_add(omitted, hash_path(path), 0, err);
}

/* A branch may be incomplete while it is created or removed. Damage to any other stops the gc that follows. */
static sluice_status mark_log(void *context, uint64_t incarnation, sluice_error *err)
{
    charge_walk *walk = context;
    const sluice_status status =
        co_objects_mark_kept(walk->graph, &walk->objects, &walk->records, incarnation,
                             st_control_find_boundary(&walk->control, incarnation), UINT64_MAX, &(uint64_t){0}, err);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static int compare_with_object(const void *path, const void *object)
{
    return strcmp(path, ((const co_object *)object)->path);
}

static bool is_named(const co_objects *objects, const char *path)
{
    if (objects->count == 0)
        return false;
    const co_object *object = bsearch(path, objects->items, objects->count, sizeof *object, compare_with_object);
    return object && object->named;
}

/* Returns the rest of a path in this directory, or NULL. */
static const char *find_below(const char *path, const char *directory)
{
    const size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && path[length] == '/' ? path + length + 1 : NULL;
}

static bool is_charged(const void *context, const char *path)
{
    const charge_walk *walk = context;
    const char *derived = find_below(path, "derived");
    const char *name = strrchr(path, '/');
    char fragment[sizeof walk->objects.items->path];
    pf_id attempt;

    if (!name)
        return true;
    if (find_below(path, "attempts") || find_below(path, "trash"))
        return false;
    if (walk->omitted && pf_number_map_find(walk->omitted, hash_path(path)) != PF_NO_POSITION)
        return false;
    if (find_below(path, "branches"))
        return true;
    if (co_attempt_of_path(path, &attempt))
        return is_named(&walk->objects, path);
    if (derived && co_attempt_of_name(name + 1, &attempt)) {
        (void)snprintf(fragment, sizeof fragment, "tables/%.*s/fragments%s", (int)strcspn(derived, "/"), derived, name);
        return is_named(&walk->objects, fragment);
    }
    return true;
}

sluice_status gc_charge(st_graph *graph, const co_gc_fit *fit, const pf_number_map *omitted, uint64_t *ret_bytes,
                        sluice_error *err)
{
    charge_walk walk = {.graph = graph, .omitted = omitted};
    sluice_status status;

    PF_GOTO(status, done, st_control_read(graph, &walk.control, err));
    PF_GOTO(status, done, co_objects_list(graph, NULL, &walk.objects, err));
    PF_GOTO(status, done, st_branch_list(graph, mark_log, &walk, err));
    *ret_bytes = pf_folder_charge_if(fit->folder, fit->quota, is_charged, &walk);
done:
    co_records_free(&walk.records);
    co_objects_free(&walk.objects);
    st_control_free(&walk.control);
    return status;
}
