/*
 * Storing, listing and checking index files (files.h).
 */
#include "platform/failpoint.h"
#include "platform/number_map.h"
#include "store/bucket/bucket.h"
#include "store/format/document.h"
#include "store/fragment/sealed.h"
#include "store/index/internal.h"
#include <inttypes.h>
#include <stdio.h>

void st_index_path(const st_index *index, const char *fragment, char ret_path[ST_INDEX_PATH])
{
    char digest[PF_XXH128_TEXT];
    if (fragment && index->lender.name[0])
        fragment = index->lender.name;
    pf_xxh128_text(index->digest, digest);
    (void)snprintf(ret_path, ST_INDEX_PATH, ST_INDEX_FOLDER "/%" PRIu64 "/%s/%.63s", index->type->table, digest,
                   fragment ? fragment : "");
}

/* Indexes that differ only in their names share their files. */
static bool repeats_earlier(const st_type_def *type, const st_index_def *def)
{
    for (const st_index_def *earlier = type->indexes; earlier < def; earlier++)
        if (st_index_same(type, earlier, type, def))
            return true;
    return false;
}

sluice_status st_index_each_file(const st_index *index, const st_table_list *list, st_index_fn *each, void *context,
                                 sluice_error *err)
{
    char path[ST_INDEX_PATH];
    pf_number_map seen = {0}; /* hashes of paths; a collision only leaves a file to be built by its first readers */
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < list->count; i++) {
        const st_edit_add *add = &list->fragments[i];
        const st_index applied = st_index_for(index, &add->borrows);
        if (!st_index_wants_file(&applied, &add->fragment))
            continue;
        st_index_path(&applied, add->fragment.name, path);
        const uint64_t hash = pf_xxh64_of(path, strlen(path));
        PF_GOTO(status, done, pf_number_map_add(&seen, hash, i, err));
        if (pf_number_map_find(&seen, hash) == i)
            PF_GOTO(status, done, each(context, &applied, &add->fragment, path, err));
    }
done:
    pf_number_map_free(&seen);
    return status;
}

sluice_status st_index_each_wanted(st_graph *graph, const st_view *view, st_index_fn *each, void *context,
                                   sluice_error *err)
{
    for (uint32_t t = 0; t < view->schema->type_count; t++) {
        const st_type_def *type = &view->schema->types[t];
        st_table_list list = {0};
        sluice_status status =
            type->index_count > 0 ? st_table_materialise(graph, view, type->table, &list, err) : SLUICE_OK;
        for (uint32_t i = 0; i < type->index_count && status == SLUICE_OK; i++) {
            const st_index index = st_index_of(graph, type, &type->indexes[i]);
            if (!repeats_earlier(type, index.def))
                status = st_index_each_file(&index, &list, each, context, err);
        }
        st_table_list_free(&list);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- storing ---- */

typedef struct output {
    pf_file *file;
    uint64_t written;
    const st_index *index;
    const st_fragment_info *fragment;
} output;

static sluice_status write_bytes(void *context, const void *bytes, size_t length, sluice_error *err)
{
    output *out = context;
    PF_TRY(pf_write(out->file, out->written, bytes, length, err));
    pf_write_behind(out->file, out->written, length);
    out->written += length;
    return SLUICE_OK;
}

static sluice_status unless_exists(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_ALREADY_EXISTS)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status make_folders(pf_volume *volume, const char *path, sluice_error *err)
{
    char folder[ST_INDEX_PATH];
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
        PF_TRY(unless_exists(pf_make_folder(volume, folder, err), err));
    }
    return SLUICE_OK;
}

/* Syncing uploads the file to an object store. */
static sluice_status write_file(output *out, sluice_error *err)
{
    PF_TRY(ix_build(out->index, out->fragment, write_bytes, out, err));
    PF_TRY(PF_FAILPOINT(INDEX_BEFORE_PUBLISH, err));
    return pf_sync(out->file, err);
}

static sluice_status store_by_rename(pf_volume *volume, const char *path, output *out, sluice_error *err)
{
    char temporary[ST_INDEX_PATH + PF_ID_TEXT + 8], unique[PF_ID_TEXT];
    const pf_id id = pf_id_new();
    sluice_status status;

    pf_id_text(&id, unique);
    (void)snprintf(temporary, sizeof temporary, "%s.%s.new", path, unique);
    PF_TRY(make_folders(volume, path, err));
    PF_TRY(pf_create(volume, temporary, &out->file, err));
    PF_GOTO(status, done, pf_lock(out->file, 0, 1, PF_LOCK_SHARED, PF_AT_ONCE, err));
    PF_GOTO(status, done, write_file(out, err));
    PF_GOTO(status, done, pf_remove_if_there(volume, path, err));
    status = pf_publish(volume, temporary, path, err);
done:
    if (status != SLUICE_OK)
        (void)pf_remove(volume, temporary, NULL); /* else gc does */
    return unless_exists(status, err);
}

sluice_status st_index_store(const st_index *index, const st_fragment_info *fragment, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(index->graph);
    output out = {.index = index, .fragment = fragment};
    char path[ST_INDEX_PATH];
    sluice_status status;

    PF_ASSERT(!fragment->attached);
    st_index_path(index, fragment->name, path);
    if (st_is_bucket(volume)) {
        (void)st_bucket_evict(volume, path);
        PF_GOTO(status, done, pf_create(volume, path, &out.file, err));
        PF_GOTO(status, done, write_file(&out, err));
    } else {
        PF_GOTO(status, done, store_by_rename(volume, path, &out, err));
    }
    status = PF_FAILPOINT(INDEX_AFTER_PUBLISH, err);
done:
    (void)pf_close(out.file, NULL); /* it is synced, or abandoned */
    return status;
}

bool st_index_is_being_written(pf_volume *volume, const char *path)
{
    pf_file *file = NULL;
    bool is_free = true;
    if (st_document_is_temporary(path) && pf_open(volume, path, PF_READ, &file, NULL) == SLUICE_OK)
        (void)pf_lock_is_free(file, 0, 1, &is_free, NULL); /* a wrong answer costs a rebuild */
    (void)pf_close(file, NULL);
    return !is_free;
}

/* ---- listing ---- */

bool st_index_is_path(const char *path)
{
    if (strncmp(path, ST_INDEX_FOLDER "/", sizeof ST_INDEX_FOLDER) != 0)
        return false;
    const char *table = path + sizeof ST_INDEX_FOLDER, *digest = table + strspn(table, "0123456789");
    const size_t digits = *digest == '/' ? strspn(++digest, "0123456789abcdef") : 0;
    return strlen(path) < ST_INDEX_PATH && digits == PF_XXH128_TEXT - 1 && digest[digits] == '/' &&
           strstr(digest, ".arrow") && !strchr(digest + digits + 1, '/');
}

static sluice_status add_entry(void *context, const pf_object_entry *object, sluice_error *err)
{
    st_index_entry entry = {.bytes = object->size};
    if (!st_index_is_path(object->key))
        return SLUICE_OK;
    memcpy(entry.path, object->key, strlen(object->key));
    return PF_ARRAY_PUSH((st_index_listing *)context, err, entry);
}

typedef struct walk {
    pf_volume *volume;
    st_index_listing *listing;
    const char *folder;
} walk;

static sluice_status visit(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const walk *at = context;
    char path[ST_INDEX_PATH];
    pf_stat stat = {0};

    if ((size_t)snprintf(path, sizeof path, "%s/%s", at->folder, name) >= sizeof path)
        return SLUICE_OK;
    if (kind == PF_KIND_FOLDER)
        return pf_list_if_there(at->volume, path, visit, &(walk){at->volume, at->listing, path}, err);
    if (kind != PF_KIND_FILE || pf_stat_path(at->volume, path, &stat, NULL) == SLUICE_NOT_FOUND)
        return SLUICE_OK;
    return add_entry(at->listing, &(pf_object_entry){.key = path, .size = stat.size}, err);
}

static int by_path(const void *a, const void *b)
{
    return strcmp(a, b); /* the path is an entry's first member */
}

sluice_status st_index_list(st_graph *graph, st_index_listing *listing, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(graph);
    listing->count = 0;
    const sluice_status status =
        st_is_bucket(volume)
            ? pf_objects_list(st_bucket_objects(volume), ST_INDEX_FOLDER "/", add_entry, listing, err)
            : pf_list_if_there(volume, ST_INDEX_FOLDER, visit, &(walk){volume, listing, ST_INDEX_FOLDER}, err);
    PF_ARRAY_SORT(listing, by_path);
    return status;
}

size_t st_index_seek(const st_index_listing *listing, const char *path)
{
    return PF_ARRAY_LOWER_BOUND(listing, path, by_path);
}

const st_index_entry *st_index_listed(const st_index_listing *listing, const char *path)
{
    const size_t at = st_index_seek(listing, path);
    return at < listing->count && strcmp(listing->items[at].path, path) == 0 ? &listing->items[at] : NULL;
}

/* ---- checking ---- */

typedef struct comparison {
    const st_index_file *file;
    uint64_t at;
    bool differs;
} comparison;

static sluice_status compare_bytes(void *context, const void *bytes, size_t length, sluice_error *err)
{
    comparison *c = context;
    (void)err;
    c->differs =
        c->differs || length > c->file->map.length - c->at || memcmp(c->file->map.data + c->at, bytes, length) != 0;
    c->at += length;
    return SLUICE_OK;
}

static bool has_valid_checksums(const st_index_file *file)
{
    const uint8_t *bytes = NULL;
    for (const st_index_part *part = file->parts; part < file->parts + file->part_count; part++)
        if (st_index_read(part, 0, part->length, &bytes, NULL) != SLUICE_OK ||
            !st_all_zero(bytes + part->length, -part->length % ST_INDEX_PART_ALIGNMENT))
            return false;
    return true;
}

sluice_status st_index_check(const st_index *index, const st_fragment_info *fragment, st_index_depth depth,
                             const char **ret_problem, sluice_error *err)
{
    st_index_file *file = NULL;
    char path[ST_INDEX_PATH];

    *ret_problem = NULL;
    st_index_path(index, fragment->name, path);
    (void)st_bucket_evict(st_graph_volume(index->graph), path);
    sluice_status status = ix_file_map(index, fragment, &file, err);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) {
        *ret_problem = status == SLUICE_CORRUPT ? "the index file has an invalid footer" : NULL;
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    comparison c = {.file = file};
    if (depth >= ST_INDEX_CHECKSUMS && !has_valid_checksums(file)) {
        *ret_problem = "the index file fails its checksums";
    } else if (depth == ST_INDEX_CONTENT && ix_kinds[index->def->kind]->reproducible) {
        status = ix_build(index, fragment, compare_bytes, &c, err);
        if (status == SLUICE_OK && (c.differs || c.at != file->map.length))
            *ret_problem = "the index file does not match its fragment";
    }
    st_index_close(file);
    return status;
}
