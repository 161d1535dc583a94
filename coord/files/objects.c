/*
 * Listing staged objects and marking the named ones (coord/files/objects.h). Reads only; a root that cannot be read
 * stops it, because the files that this root needs would otherwise look unused.
 */
#include "coord/files/objects.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/state/commit_edit.h"
#include "store/state/summary.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ID_LENGTH (PF_ID_TEXT - 1)

static const char *const folders[] = {"deletions", "fragments", "indexes", "keys", "lists"};

void co_objects_free(co_objects *objects)
{
    free(objects->items);
    pf_number_map_free(&objects->schemas);
    *objects = (co_objects){0};
}

bool co_attempt_of_name(const char *name, pf_id *ret_attempt)
{
    char text[PF_ID_TEXT];
    if (strlen(name) <= ID_LENGTH || name[ID_LENGTH] != '-')
        return false;
    memcpy(text, name, ID_LENGTH);
    text[ID_LENGTH] = '\0';
    return pf_id_parse(text, ret_attempt);
}

bool co_attempt_of_path(const char *path, pf_id *ret_attempt)
{
    char folder[16];
    int name = 0;
    if (sscanf(path, "tables/%*20[0-9]/%15[a-z]/%n", folder, &name) != 1 || name == 0 || strchr(path + name, '/'))
        return false;
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
        if (strcmp(folder, folders[i]) == 0)
            return co_attempt_of_name(path + name, ret_attempt);
    return false;
}

typedef struct object_walk {
    st_graph *graph;
    const pf_id *attempt;
    co_objects *objects;
    char table[96];
    const char *folder;
} object_walk;

static sluice_status keep_object(object_walk *walk, const char *name, const pf_id *attempt, sluice_error *err)
{
    co_objects *objects = walk->objects;
    if (objects->count == objects->room) {
        size_t room = objects->room ? objects->room * 2 : 64;
        co_object *grown = realloc(objects->items, room * sizeof *grown);
        if (!grown)
            return pf_fail_memory(err);
        objects->items = grown;
        objects->room = room;
    }
    co_object *object = &objects->items[objects->count];
    *object = (co_object){.attempt = *attempt};
    int length = snprintf(object->path, sizeof object->path, "%s/%s/%s", walk->table, walk->folder, name);
    if (length < 0 || (size_t)length >= sizeof object->path) {
        objects->unknown++;
        return SLUICE_OK;
    }
    objects->count++;
    return SLUICE_OK;
}

static sluice_status on_file(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    object_walk *walk = context;
    pf_id attempt;
    if (kind != PF_KIND_FILE || !co_attempt_of_name(name, &attempt)) {
        walk->objects->unknown++;
        return SLUICE_OK;
    }
    if (walk->attempt && !pf_id_equal(&attempt, walk->attempt))
        return SLUICE_OK;
    return keep_object(walk, name, &attempt, err);
}

/* Lists a folder that may be absent. */
static sluice_status list_folder(st_graph *graph, const char *path, pf_list_fn *each, void *context, sluice_error *err)
{
    bool exists = false;
    PF_TRY(pf_is_there(st_graph_volume(graph), path, &exists, err));
    if (!exists)
        return SLUICE_OK;
    return pf_list_if_there(st_graph_volume(graph), path, each, context, err);
}

static sluice_status on_table(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    object_walk *walk = context;
    if (kind != PF_KIND_FOLDER || strlen(name) > 20) {
        walk->objects->unknown++;
        return SLUICE_OK;
    }
    (void)snprintf(walk->table, sizeof walk->table, "tables/%s", name);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        char path[128];
        walk->folder = folders[i];
        (void)snprintf(path, sizeof path, "%s/%s", walk->table, folders[i]);
        PF_TRY(list_folder(walk->graph, path, on_file, walk, err));
    }
    return SLUICE_OK;
}

static int by_path(const void *a, const void *b)
{
    const co_object *left = a, *right = b;
    return strcmp(left->path, right->path);
}

sluice_status co_objects_list(st_graph *graph, const pf_id *attempt, co_objects *ret_objects, sluice_error *err)
{
    *ret_objects = (co_objects){0};
    object_walk walk = {.graph = graph, .attempt = attempt, .objects = ret_objects};
    sluice_status status = list_folder(graph, "tables", on_table, &walk, err);
    if (status != SLUICE_OK)
        co_objects_free(ret_objects);
    else if (ret_objects->count)
        qsort(ret_objects->items, ret_objects->count, sizeof *ret_objects->items, by_path);
    return status;
}

static int compare_path(const void *path, const void *item)
{
    const co_object *object = item;
    return strcmp(path, object->path);
}

static sluice_status mark_one(void *context, const char *path, sluice_error *err)
{
    (void)err;
    co_objects *objects = context;
    const size_t at = PF_ARRAY_LOWER_BOUND(objects, path, compare_path);
    if (at < objects->count && strcmp(objects->items[at].path, path) == 0)
        objects->items[at].named = true;
    return SLUICE_OK;
}

bool co_objects_name_schema(const co_objects *objects, const pf_sha256 *identity)
{
    return pf_number_map_find(&objects->schemas, pf_get_u64(identity->bytes)) != PF_NO_POSITION;
}

static sluice_status mark_schema(co_objects *objects, const pf_sha256 *identity, sluice_error *err)
{
    return pf_number_map_add(&objects->schemas, pf_get_u64(identity->bytes), 0, err);
}

static sluice_status mark_record(st_graph *graph, const st_record *record, bool standing, co_objects *objects,
                                 sluice_error *err)
{
    const st_edit_record *decoded = NULL;
    PF_TRY(st_manifest_cached(graph, record, &decoded, err));
    PF_TRY(mark_schema(objects, &decoded->generation.schema_identity, err));
    return st_record_objects(graph, record, standing, mark_one, objects, err);
}

sluice_status co_objects_mark(st_graph *graph, co_objects *objects, uint64_t incarnation, uint64_t since,
                              uint64_t *ret_end, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_log_check_suspect(log, err)); /* healing may bring back a generation that nobody can read now */
    uint64_t end = st_log_end(log).number, first = st_log_first(log);
    *ret_end = end;
    for (uint64_t number = since + 1 > first ? since + 1 : first; number <= end; number++) {
        st_record record = {0};
        PF_TRY(st_log_read(log, number, &record, err));
        sluice_status status = mark_record(graph, &record, false, objects, err);
        st_record_free(&record);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

sluice_status co_objects_mark_shards(st_graph *graph, co_objects *objects, uint64_t incarnation, sluice_error *err)
{
    sluice_status status = st_summaries_objects(graph, incarnation, mark_one, objects, err);
    if (status != SLUICE_CORRUPT && status != SLUICE_UNSUPPORTED_FORMAT)
        return status;
    pf_error_clear(err);
    for (size_t i = 0; i < objects->count; i++)
        objects->items[i].kept |= strstr(objects->items[i].path, ST_SHARD_SUFFIX) != NULL;
    return SLUICE_OK;
}

/* ---- what a log keeps ---- */

typedef struct keeping {
    st_graph *graph;
    st_log *log;
    co_objects *objects;
    co_records *records;
} keeping;

void co_records_free(co_records *records)
{
    free(records->items);
    st_seen_entries_free(&records->seen);
    *records = (co_records){0};
}

static int by_record(const void *a, const void *b)
{
    const st_reach *one = a, *two = b;
    int order = pf_compare_u64(&one->incarnation, &two->incarnation);
    return order ? order : pf_compare_u64(&one->generation, &two->generation);
}

bool co_records_have(co_records *records, uint64_t incarnation, uint64_t first, uint64_t last)
{
    const st_reach lowest = {incarnation, first, 0};
    if (records->sorted != records->count)
        PF_ARRAY_SORT(records, by_record);
    records->sorted = records->count;
    size_t at = PF_ARRAY_LOWER_BOUND(records, &lowest, by_record);
    return at < records->count && records->items[at].incarnation == incarnation &&
           records->items[at].generation <= last;
}

sluice_status co_records_add(co_records *records, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    for (size_t back = 0; back < 8 && back < records->count; back++) { /* most come in rows */
        const st_reach *known = &records->items[records->count - 1 - back];
        if (known->incarnation == incarnation && known->generation == generation)
            return SLUICE_OK;
    }
    if (records->count == records->room) {
        size_t room = records->room ? records->room * 2 : 256;
        st_reach *grown = realloc(records->items, room * sizeof *grown);
        if (!grown)
            return pf_fail_memory(err);
        records->items = grown;
        records->room = room;
    }
    records->items[records->count++] = (st_reach){incarnation, generation, 0};
    return SLUICE_OK;
}

static sluice_status need_record(void *context, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    return co_records_add(((keeping *)context)->records, incarnation, generation, err);
}

static sluice_status mark_object(void *context, const char *path, sluice_error *err)
{
    return mark_one(((keeping *)context)->objects, path, err);
}

static sluice_status mark_state(keeping *walk, uint64_t number, sluice_error *err)
{
    st_view *view = NULL;
    if (number < st_log_first(walk->log)) /* the fork: the parent keeps it, though this log's first segment may go */
        PF_TRY(st_view_load_at(walk->graph, walk->log, number, ST_INDEX_LAST, &view, err));
    else
        PF_TRY(st_view_load_kept(walk->graph, walk->log, number, &view, err));
    sluice_status status =
        st_view_unseen_objects(walk->graph, view, &walk->records->seen, mark_object, need_record, walk, err);
    if (status == SLUICE_OK)
        status = mark_schema(walk->objects, &view->schema_identity, err);
    st_view_free(view);
    return status;
}

/* Is the generation one of several commits? Then the state between two of them begins at the generation before. */
static sluice_status mark_first(keeping *walk, uint64_t number, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    PF_TRY(mark_state(walk, number, err));
    sluice_status status = st_log_read(walk->log, number, &record, err);
    if (status == SLUICE_OK)
        status = st_generation_decode(&record, &generation, err);
    bool group = generation.commit_count > 1;
    st_generation_free(&generation);
    st_record_free(&record);
    if (status != SLUICE_OK || !group || number == 1)
        return status;
    /* A segment that healing began with this group does not have the state before it. */
    PF_TRY(need_record(walk, st_log_incarnation(walk->log), number - 1, err));
    return mark_state(walk, number - 1, err);
}

static sluice_status mark_range(keeping *walk, uint64_t from, uint64_t to, sluice_error *err)
{
    uint64_t first = st_log_first(walk->log);
    if (from <= first && first > 1) /* a branch that was forked: where it begins */
        PF_TRY(mark_state(walk, first - 1, err));
    from = from < first ? first : from;
    if (from > to)
        return SLUICE_OK;
    if (from > first)
        PF_TRY(mark_first(walk, from, err));
    for (uint64_t number = from; number <= to; number++) {
        st_record record = {0};
        PF_TRY(need_record(walk, st_log_incarnation(walk->log), number, err));
        PF_TRY(st_log_read(walk->log, number, &record, err));
        sluice_status status = mark_record(walk->graph, &record, number == from && from > first, walk->objects, err);
        st_record_free(&record);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

sluice_status co_objects_mark_kept(st_graph *graph, co_objects *objects, co_records *records, uint64_t incarnation,
                                   const st_boundary *boundary, uint64_t floor, uint64_t *ret_end, sluice_error *err)
{
    keeping walk = {.graph = graph, .objects = objects, .records = records};
    PF_TRY(st_graph_log(graph, incarnation, &walk.log, err));
    PF_TRY(st_log_refresh(walk.log, err));
    PF_TRY(st_log_check_suspect(walk.log, err)); /* healing may bring back a generation that nobody can read now */
    uint64_t end = st_log_end(walk.log).number, below = boundary ? boundary->below : 0;
    uint64_t suffix = floor < below ? floor : below;
    *ret_end = end;
    for (uint32_t i = 0; boundary && i < boundary->kept_count && boundary->kept[i].first < suffix; i++) {
        const st_range *kept = &boundary->kept[i];
        if (kept->last >= st_log_first(walk.log))
            PF_TRY(mark_range(&walk, kept->first, kept->last < suffix ? kept->last : suffix - 1, err));
        else if (kept->last + 1 == st_log_first(walk.log))
            PF_TRY(mark_state(&walk, kept->last, err));
    }
    return mark_range(&walk, suffix, end, err);
}
