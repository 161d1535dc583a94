/*
 * The volume's operations, routed by zone (store/bucket/bucket.h). Scratch files and cached copies are files of the
 * cache's own volume, so reading and mapping them costs what it does in a local graph.
 */
#include "platform/check.h"
#include "platform/process/interruption.h"
#include "platform/s3/cache_directory.h"
#include "platform/s3/s3.h"
#include "platform/volume/mappings.h"
#include "store/bucket/heartbeat.h"
#include "store/bucket/internal.h"
#include "store/value/quantity.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GRACE_NS    INT64_C(1000000000)
#define CACHE_BYTES (UINT64_C(10) << 30)
#define OPEN_INLINE_MAX                                                                                                \
    (1u << 20) /* a closed file with more becomes an image at once, which bounds a backup's memory */

static bool is_below(const char *path, const char *folder)
{
    size_t length = strlen(folder);
    return strncmp(path, folder, length) == 0 && path[length] == '/';
}

static bool is_scratch(const char *path)
{
    return is_below(path, "attempts");
}

static bool is_object(const char *path)
{
    return is_below(path, "tables") || is_below(path, "derived");
}

static bool is_remote(pf_volume *volume, const char *path, uint64_t *ret_size)
{
    const st_bucket_peers *peers = bk_of(volume)->peers;
    return peers && peers->is_remote(peers->context, path, ret_size);
}

void st_bucket_set_peers(pf_volume *volume, const st_bucket_peers *peers)
{
    bk_of(volume)->peers = peers;
}

static bk_file *file_of(pf_file *file)
{
    return (bk_file *)file;
}

static sluice_status begin_change(bk_volume *bucket, const char *path, sluice_error *err)
{
    if (!bucket->in_transaction)
        return pf_fail(err, SLUICE_INTERNAL, "a change of %s outside a transaction", path);
    bucket->changed = true;
    return SLUICE_OK;
}

static sluice_status find(bk_volume *bucket, const char *path, const char *doing, bk_node **ret_node, sluice_error *err)
{
    *ret_node = bk_tree_find(&bucket->tree, path);
    if (*ret_node)
        return SLUICE_OK;
    (void)pf_volume_fail(err, ENOENT, doing, path);
    return SLUICE_NOT_FOUND;
}

/* `path` is unused, and its directory exists. */
static sluice_status check_free(bk_volume *bucket, const char *path, sluice_error *err)
{
    char folder[PF_PATH_MAX];
    const char *name;
    bk_node *parent;

    pf_path_split(path, folder, &name);
    if (folder[0])
        PF_TRY(find(bucket, folder, "opening", &parent, err));
    return bk_tree_find(&bucket->tree, path) ? pf_volume_fail(err, EEXIST, "creating", path) : SLUICE_OK;
}

static sluice_status add_node(bk_volume *bucket, const char *path, pf_kind kind, bk_node **ret_node, sluice_error *err)
{
    PF_TRY(check_free(bucket, path, err));
    PF_TRY(begin_change(bucket, path, err));
    return bk_tree_add(&bucket->tree, path, kind, ++bucket->next_inode, ret_node, err);
}

sluice_status st_bucket_store_image(pf_volume *volume, const char *path, sluice_error *err)
{
    bk_node *node;
    PF_TRY(find(bk_of(volume), path, "opening", &node, err));
    PF_TRY(begin_change(bk_of(volume), path, err));
    return node->page_count > 0 ? bk_image_store(bk_of(volume), node, err) : SLUICE_OK;
}

sluice_status st_bucket_share_image(pf_volume *volume, const char *from, const char *to, sluice_error *err)
{
    bk_node *original, *copy;
    PF_TRY(find(bk_of(volume), from, "opening", &original, err));
    PF_TRY(add_node(bk_of(volume), to, PF_KIND_FILE, &copy, err));
    copy->image = original->image;
    copy->size = original->image.size;
    return SLUICE_OK;
}

/* ---- handles ---- */

static sluice_status make_handle(bk_volume *bucket, const char *path, pf_access access, bk_node *node,
                                 pf_file **ret_file, sluice_error *err)
{
    bk_file *file = calloc(1, sizeof *file);
    if (!file || pf_file_init(&file->base, &bucket->base, path, access, err) != SLUICE_OK) {
        free(file);
        return pf_fail_memory(err);
    }
    sluice_status status = node ? SLUICE_OK : bk_table_create(bucket, path, file, err);
    if (status != SLUICE_OK) {
        pf_file_drop(&file->base);
        return status;
    }
    if (node)
        node->opens++;
    file->node = node;
    file->next = bucket->files;
    bucket->files = file;
    *ret_file = &file->base;
    return SLUICE_OK;
}

static sluice_status create_file(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    bk_node *node = NULL;
    st_bucket_heartbeat(volume);
    if (is_scratch(path))
        return volume->local->ops->create(volume->local, path, ret_file, err);
    if (!is_object(path))
        PF_TRY(add_node(bk_of(volume), path, PF_KIND_FILE, &node, err));
    return make_handle(bk_of(volume), path, PF_WRITE, node, ret_file, err);
}

static sluice_status open_file(pf_volume *volume, const char *path, pf_access access, pf_file **ret_file,
                               sluice_error *err)
{
    bk_node *node;
    st_bucket_heartbeat(volume);
    if (access == PF_READ && is_remote(volume, path, &(uint64_t){0}))
        return bk_of(volume)->peers->open(bk_of(volume)->peers->context, path, ret_file, err);
    if (is_scratch(path))
        return volume->local->ops->open(volume->local, path, access, ret_file, err);
    if (is_object(path))
        return access == PF_READ ? bk_table_open(bk_of(volume), path, ret_file, err)
                                 : pf_fail(err, SLUICE_INTERNAL, "%s is immutable", path);
    PF_TRY(find(bk_of(volume), path, "opening", &node, err));
    if (node->kind != PF_KIND_FILE)
        return pf_volume_fail(err, EISDIR, "opening", path);
    return make_handle(bk_of(volume), path, access, node, ret_file, err);
}

static sluice_status close_file(pf_file *base, sluice_error *err)
{
    bk_volume *bucket = bk_of(base->volume);
    bk_file *file = file_of(base), **link = &bucket->files;
    bk_node *node = file->node;
    sluice_status status = SLUICE_OK;

    while (*link != file)
        link = &(*link)->next;
    *link = file->next;
    if (node && node->linked && bucket->changed && bucket->in_transaction &&
        bk_node_page_bytes(node) > OPEN_INLINE_MAX && !bk_node_is_private(node))
        status = bk_image_store(bucket, node, err);
    if (node)
        bk_node_close(node);
    bk_cache_end(bucket, &file->incoming);
    pf_file_drop(base);
    return status;
}

/* ---- names ---- */

static sluice_status rename_path(pf_volume *volume, const char *from, const char *to, sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);
    bk_node *node;

    if (is_scratch(from) != is_scratch(to) || is_object(from) || is_object(to))
        return pf_fail(err, SLUICE_INTERNAL, "%s cannot be renamed to %s on an object store", from, to);
    if (is_scratch(from))
        return volume->local->ops->publish(volume->local, from, to, err);
    PF_TRY(find(bucket, from, "renaming", &node, err));
    PF_TRY(check_free(bucket, to, err));
    PF_TRY(begin_change(bucket, from, err));
    return bk_tree_move(&bucket->tree, from, to, err);
}

static sluice_status remove_node(bk_volume *bucket, const char *path, sluice_error *err)
{
    char prefix[PF_PATH_MAX + 1];
    bk_node *node;

    PF_TRY(find(bucket, path, "removing", &node, err));
    (void)snprintf(prefix, sizeof prefix, "%s/", path);
    size_t child = bk_tree_seek(&bucket->tree, prefix);
    if (child < bucket->tree.count && is_below(bucket->tree.nodes[child]->path, path))
        return pf_volume_fail(err, ENOTEMPTY, "removing", path);
    PF_TRY(begin_change(bucket, path, err));
    bk_tree_remove(&bucket->tree, node);
    return SLUICE_OK;
}

static sluice_status remove_file(pf_volume *volume, const char *path, sluice_error *err)
{
    return is_scratch(path)  ? volume->local->ops->remove(volume->local, path, err)
           : is_object(path) ? bk_table_remove(bk_of(volume), path, err)
                             : remove_node(bk_of(volume), path, err);
}

static sluice_status make_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    bk_node *node;
    return is_scratch(path)  ? volume->local->ops->make_folder(volume->local, path, err)
           : is_object(path) ? SLUICE_OK
                             : add_node(bk_of(volume), path, PF_KIND_FOLDER, &node, err);
}

static sluice_status remove_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    return is_scratch(path) ? volume->local->ops->remove_folder(volume->local, path, err)
                            : remove_node(bk_of(volume), path, err);
}

/* `each` may change or refresh the tree, so every step seeks anew. */
static sluice_status list_nodes(bk_volume *bucket, const char *path, pf_list_fn *each, void *context, sluice_error *err)
{
    const bk_tree *tree = &bucket->tree;
    char from[PF_PATH_MAX + 2], name[PF_PATH_MAX];
    size_t prefix = (size_t)snprintf(from, sizeof from, "%s%s", path, path[0] ? "/" : "");
    bk_node *folder;

    if (path[0])
        PF_TRY(find(bucket, path, "listing", &folder, err));
    for (size_t at = bk_tree_seek(tree, from); at < tree->count && strncmp(tree->nodes[at]->path, from, prefix) == 0;) {
        const bk_node *node = tree->nodes[at++];
        if (strchr(node->path + prefix, '/'))
            continue;
        (void)snprintf(name, sizeof name, "%s", node->path + prefix);
        (void)snprintf(from, sizeof from, "%s\1", node->path);
        PF_TRY(each(context, name, node->kind, err));
        at = bk_tree_seek(tree, from);
    }
    return SLUICE_OK;
}

static sluice_status list_folder(pf_volume *volume, const char *path, pf_list_fn *each, void *context,
                                 sluice_error *err)
{
    if (is_scratch(path) || strcmp(path, "attempts") == 0)
        return volume->local->ops->list(volume->local, path, each, context, err);
    if (is_object(path) || strcmp(path, "tables") == 0)
        return bk_table_list(bk_of(volume), path, each, context, err);
    return list_nodes(bk_of(volume), path, each, context, err);
}

static pf_stat stat_of(const bk_volume *bucket, const bk_node *node)
{
    return (pf_stat){.kind = node->kind,
                     .size = node->size,
                     .allocated = node->size,
                     .device = bucket->root.header.origin,
                     .inode = node->inode,
                     .links = 1};
}

static sluice_status stat_path(pf_volume *volume, const char *path, pf_stat *ret_stat, sluice_error *err)
{
    bk_node top = {.kind = PF_KIND_FOLDER}, *node = &top;
    uint64_t size = 0;
    if (is_remote(volume, path, &size)) {
        *ret_stat = (pf_stat){.kind = PF_KIND_FILE, .size = size, .links = 1};
        return SLUICE_OK;
    }
    if (is_scratch(path))
        return volume->local->ops->stat_path(volume->local, path, ret_stat, err);
    if (is_object(path))
        return bk_table_stat(bk_of(volume), path, ret_stat, err);
    if (path[0])
        PF_TRY(find(bk_of(volume), path, "examining", &node, err));
    *ret_stat = stat_of(bk_of(volume), node);
    return SLUICE_OK;
}

/* A swap checks the graph's identity, and makes all names durable. */
static sluice_status nothing_to_do(pf_volume *volume, sluice_error *err)
{
    (void)volume, (void)err;
    return SLUICE_OK;
}

static sluice_status sync_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    (void)path;
    return nothing_to_do(volume, err);
}

/* ---- contents ---- */

static sluice_status read_file(pf_file *base, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                               sluice_error *err)
{
    pf_file *local = file_of(base)->incoming.file;
    bk_node *node = file_of(base)->node;

    if (local)
        return local->volume->ops->read(local, offset, bytes, length, ret_got, err);
    PF_TRY(bk_image_load(bk_of(base->volume), node, err));
    *ret_got = offset >= node->size ? 0 : node->size - offset < length ? (size_t)(node->size - offset) : length;
    if (*ret_got > 0)
        bk_node_read(node, offset, bytes, *ret_got);
    return SLUICE_OK;
}

static sluice_status begin_write(bk_file *file, uint64_t end, sluice_error *err)
{
    if (!file->node)
        return file->uploaded ? pf_fail(err, SLUICE_INTERNAL, "%s is immutable", file->base.path) : SLUICE_OK;
    if (end > BK_FILE_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "%s is too large for an object store", file->base.path);
    return bk_node_is_private(file->node) ? SLUICE_OK : begin_change(bk_of(file->base.volume), file->base.path, err);
}

static sluice_status write_file(pf_file *base, uint64_t offset, const void *bytes, size_t length, size_t *ret_written,
                                sluice_error *err)
{
    bk_file *file = file_of(base);
    pf_file *local = file->incoming.file;

    PF_TRY(begin_write(file, offset + length, err));
    if (local)
        return local->volume->ops->write(local, offset, bytes, length, ret_written, err);
    if (offset % BK_PAGE != 0 || length % BK_PAGE != 0 || !bk_of(base->volume)->is_backup)
        PF_TRY(bk_image_load(bk_of(base->volume), file->node, err));
    PF_TRY(bk_node_write(file->node, offset, bytes, length, err));
    *ret_written = length;
    return SLUICE_OK;
}

static sluice_status zero_fill(pf_file *base, uint64_t size, uint64_t *ret_written, sluice_error *err)
{
    bk_file *file = file_of(base);
    pf_file *local = file->incoming.file;

    PF_TRY(begin_write(file, size, err));
    if (local)
        return local->volume->ops->zero_fill(local, size, ret_written, err);
    if (size > file->node->size)
        file->node->size = size;
    return SLUICE_OK;
}

static sluice_status sync_file(pf_file *base, sluice_error *err)
{
    st_bucket_heartbeat(base->volume);
    bk_file *file = file_of(base);
    return file->node || file->uploaded ? SLUICE_OK : st_bucket_upload(&base, 1, err);
}

/* The cache's disk makes nothing durable. */
static void write_behind(pf_file *base, uint64_t offset, uint64_t length)
{
    (void)base, (void)offset, (void)length;
}

static sluice_status stat_file(pf_file *base, pf_stat *ret_stat, sluice_error *err)
{
    if (!file_of(base)->node)
        return pf_file_stat(file_of(base)->incoming.file, ret_stat, err);
    *ret_stat = stat_of(bk_of(base->volume), file_of(base)->node);
    return SLUICE_OK;
}

static sluice_status check_file(pf_file *base, sluice_error *err)
{
    const bk_node *node = file_of(base)->node;
    return !node || (node->linked && strcmp(node->path, base->path) == 0)
               ? SLUICE_OK
               : pf_fail(err, SLUICE_FENCED, "%s was removed or replaced", base->path);
}

static void release_copy(pf_map *map)
{
    free(map->private_);
}

static sluice_status map_file(pf_file *base, pf_map *ret_map, sluice_error *err)
{
    bk_node *node = file_of(base)->node;

    if (!node)
        return pf_map_file(file_of(base)->incoming.file, ret_map, err);
    PF_TRY(bk_image_load(bk_of(base->volume), node, err));
    uint8_t *copy = aligned_alloc(BK_PAGE, (node->size / BK_PAGE + 1) * BK_PAGE);
    if (!copy)
        return pf_fail_memory(err);
    bk_node_read(node, 0, copy, node->size);
    pf_map_init(ret_map, node->size ? copy : NULL, node->size, release_copy, copy);
    return SLUICE_OK;
}

/* ---- locks: the port's own record of what each handle holds is all there is ---- */

static bool is_contended(pf_file *base, uint64_t start, uint64_t length, pf_lock_mode mode)
{
    for (const bk_file *other = bk_of(base->volume)->files; other; other = other->next) {
        for (size_t i = 0; &other->base != base && other->node == file_of(base)->node && i < other->base.held_count;
             i++) {
            const pf_held_lock *held = &other->base.held[i];
            if (held->start < start + length && start < held->start + held->length &&
                (mode == PF_LOCK_EXCLUSIVE || held->mode == PF_LOCK_EXCLUSIVE))
                return true;
        }
    }
    return false;
}

static sluice_status try_lock(pf_file *base, uint64_t start, uint64_t length, pf_lock_mode mode, bool *ret_busy,
                              sluice_error *err)
{
    bk_volume *bucket = bk_of(base->volume);
    (void)err;
    *ret_busy = is_contended(base, start, length, mode);
    file_of(base)->locked_at = ++bucket->lock_count;
    file_of(base)->expiries = bucket->root.header.expiries;
    return SLUICE_OK;
}

/* The holder is the waiting thread itself. */
static bool never_wait(pf_file *base, unsigned attempt, pf_deadline deadline)
{
    (void)base, (void)attempt, (void)deadline;
    return false;
}

static sluice_status unlock(pf_file *base, uint64_t start, uint64_t length, sluice_error *err)
{
    (void)start, (void)length;
    return nothing_to_do(base->volume, err);
}

static sluice_status lock_is_free(pf_file *base, uint64_t start, uint64_t length, bool *ret_free, sluice_error *err)
{
    (void)err;
    *ret_free = !is_contended(base, start, length, PF_LOCK_EXCLUSIVE);
    return SLUICE_OK;
}

uint64_t st_bucket_lock_count(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->lock_count;
}

sluice_status st_bucket_pins(pf_volume *volume, uint64_t since, st_bucket_pin_fn *each, void *context,
                             sluice_error *err)
{
    for (const bk_file *file = bk_of(volume)->files; file; file = file->next) {
        const char *name = strrchr(file->base.path, '/');
        for (size_t i = 0; name && strcmp(name, "/pins") == 0 && file->locked_at > since && i < file->base.held_count;
             i++)
            PF_TRY(each(context, file->base.path, file->base.held[i].start, err));
    }
    return SLUICE_OK;
}

/* ---- the volume ---- */

static void close_volume(pf_volume *volume)
{
    bk_volume *bucket = bk_of(volume);

    if (--bucket->owners > 0)
        return;
    st_bucket_release_copies(volume);
    bk_listing_forget(bucket);
    bk_tree_free(&bucket->tree);
    pf_buffer_free(&bucket->root.body);
    (void)pf_close(bucket->cache_index, NULL);
    pf_volume_close(volume->local);
    pf_objects_close(bucket->objects);
    free(bucket->location);
    free(bucket);
}

static const pf_volume_ops operations = {.close = close_volume,
                                         .check_identity = nothing_to_do,
                                         .sync_name = nothing_to_do,
                                         .create = create_file,
                                         .open = open_file,
                                         .publish = rename_path,
                                         .remove = remove_file,
                                         .make_folder = make_folder,
                                         .remove_folder = remove_folder,
                                         .sync_dir = sync_folder,
                                         .list = list_folder,
                                         .stat_path = stat_path,
                                         .read = read_file,
                                         .read_medium = read_file,
                                         .write = write_file,
                                         .sync = sync_file,
                                         .write_behind = write_behind,
                                         .zero_fill = zero_fill,
                                         .file_stat = stat_file,
                                         .file_check_identity = check_file,
                                         .map = map_file,
                                         .file_close = close_file,
                                         .lock_try = try_lock,
                                         .lock_wait = never_wait,
                                         .unlock = unlock,
                                         .lock_is_free = lock_is_free};

bool st_is_bucket(const pf_volume *volume)
{
    return volume->ops == &operations;
}

pf_objects *st_bucket_objects(pf_volume *volume)
{
    return bk_of(volume)->objects;
}

void st_bucket_share(pf_volume *volume)
{
    bk_of(volume)->owners++;
}

sluice_status bk_keep_waiting(void *context, sluice_error *err)
{
    int64_t *interrupted_ns = context;

    if (!pf_is_interrupted())
        *interrupted_ns = 0;
    else if (*interrupted_ns == 0)
        *interrupted_ns = pf_monotonic_ns();
    else if (pf_monotonic_ns() - *interrupted_ns > GRACE_NS)
        return pf_fail(err, SLUICE_CANCELLED, "cancelled while waiting for the object store");
    return SLUICE_OK;
}

sluice_status st_bucket_open_on(pf_objects *objects, const char *location, pf_volume *cache, uint64_t cache_bytes,
                                pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    bk_volume *bucket = malloc(sizeof *bucket);
    sluice_status status;

    if (!bucket) {
        pf_volume_close(cache);
        pf_objects_close(objects);
        return pf_fail_memory(err);
    }
    *bucket = (bk_volume){.base = {.ops = &operations, .access = access, .local = cache},
                          .owners = 1,
                          .objects = objects,
                          .location = strdup(location),
                          .cache_bytes = cache_bytes};
    pf_objects_while_waiting(objects, bk_keep_waiting, &bucket->interrupted_ns);
    PF_GOTO(status, failed, bucket->location ? bk_cache_prepare(bucket, err) : pf_fail_memory(err));
    PF_GOTO(status, failed, bk_pull(bucket, err));
    *ret_volume = &bucket->base;
    return SLUICE_OK;
failed:
    close_volume(&bucket->base);
    return status;
}

sluice_status st_bucket_open(const char *url, pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    const char *size = getenv("SLUICE_CACHE_SIZE");
    uint64_t cache_bytes = CACHE_BYTES;
    pf_objects *objects = NULL;
    pf_volume *cache = NULL;

    if (size && size[0] && !st_parse_size(size, &cache_bytes))
        return pf_fail(err, SLUICE_USAGE, "SLUICE_CACHE_SIZE must be a size such as 512M or 20G");
    PF_TRY(pf_s3_open(url, &objects, err));
    sluice_status status = pf_cache_directory_open(&cache, err);
    if (status != SLUICE_OK) {
        pf_objects_close(objects);
        return status;
    }
    pf_volume_leave_to_parent(cache);
    pf_mappings_budget(PF_MAPPINGS_BUDGET, cache_bytes / 2); /* a mapped file keeps its space, evicted or not */
    return st_bucket_open_on(objects, pf_s3_location(objects), cache, cache_bytes, access, ret_volume, err);
}
