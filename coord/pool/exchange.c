/*
 * Sharing a spool through an object store (exchange.h).
 *
 * An entry has three items (result.h): an entry_head, the name, and the stored bytes unless they are an object. A file of
 * up to PACKED_MAX bytes is stored as a zstd frame, and unpacked into the spool. A larger one, such as the directory of a
 * table's keys, is stored as it is and read in the cache, so all batches of a machine share one copy.
 */
#include "coord/pool/exchange.h"
#include "coord/files/lease.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/arrow/codec.h"
#include "store/bucket/bucket.h"
#include "store/index/files.h"
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <zstd.h>

#define FOLDER     "tables/0/lists/"
#define LOCAL      "local-"
#define PACKED_MAX ((size_t)1 << 20)
#define LISTED_MAX 1024u /* stored bytes of a file that is part of the list */
#define SENDS_MAX  3u    /* of a marker, each with the port's own retries */
#define KEY_BYTES  96u

typedef struct entry_head {
    uint64_t size;
    uint64_t object, checksum; /* its random number, or 0; and of its bytes */
} entry_head;

typedef struct file_entry {
    entry_head head;
    const char *name;
    co_result packed;
} file_entry;

typedef struct node { /* its name follows it */
    const char *name;
    size_t offset; /* of its entry in the list */
    bool is_here;
    bool is_checked; /* its object */
} node;

static void object_key(const wk_spool *spool, uint64_t number, const char *kind, char ret_key[KEY_BYTES])
{
    char attempt[PF_ID_TEXT];
    pf_id_text(&spool->attempt, attempt);
    (void)snprintf(ret_key, KEY_BYTES, FOLDER "%s-%016" PRIx64 ".%s", attempt, number, kind);
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* ---- the list ---- */

static file_entry take_entry(co_result *entries)
{
    file_entry taken;
    co_take_copy(entries, &taken.head, sizeof taken.head);
    taken.name = (const char *)co_take(entries).data;
    taken.packed = co_take(entries);
    return taken;
}

static sluice_status put_entry(pf_buffer *entries, const file_entry *put, sluice_error *err)
{
    PF_TRY(co_put(entries, &put->head, sizeof put->head, err));
    PF_TRY(co_put(entries, put->name, strlen(put->name) + 1, err));
    return co_put(entries, put->packed.data, put->packed.length, err);
}

static file_entry entry_at(const co_exchange *exchange, const node *at)
{
    return take_entry(&(co_result){exchange->list.data + at->offset, exchange->list.length - at->offset});
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const node *)a)->name, ((const node *)b)->name);
}

static node *find(const co_exchange *exchange, const char *name)
{
    node *const *found = tfind(&(node){.name = name}, &exchange->names, by_name);
    return found ? *found : NULL;
}

static sluice_status add(co_exchange *exchange, const file_entry *added, bool is_here, sluice_error *err)
{
    const size_t size = strlen(added->name) + 1, offset = exchange->list.length;
    node *made = malloc(sizeof *made + size);

    PF_ASSERT(!find(exchange, added->name)); /* invariant 1 */
    if (!made)
        return pf_fail_memory(err);
    *made = (node){memcpy(made + 1, added->name, size), offset, is_here, false};
    if (put_entry(&exchange->list, added, err) == SLUICE_OK && tsearch(made, &exchange->names, by_name))
        return SLUICE_OK;
    exchange->list.length = offset;
    free(made);
    return pf_fail_memory(err);
}

sluice_status co_exchange_take(co_exchange *exchange, co_result entries, sluice_error *err)
{
    while (entries.length > 0) {
        const file_entry taken = take_entry(&entries);
        if (!find(exchange, taken.name))
            PF_TRY(add(exchange, &taken, false, err));
    }
    return SLUICE_OK;
}

/* ---- sharing ---- */

static sluice_status upload(const co_exchange *exchange, co_result stored, entry_head *head, sluice_error *err)
{
    char key[KEY_BYTES];
    pf_file *file = NULL;

    head->object = pf_random_u64() | 1;
    head->checksum = pf_xxh64_of(stored.data, stored.length);
    object_key(&exchange->spool, head->object, "spool", key);
    PF_TRY(pf_create(exchange->spool.volume, key, &file, err));
    sluice_status status = pf_write(file, 0, stored.data, stored.length, err);
    if (status == SLUICE_OK)
        status = pf_sync(file, err);
    (void)pf_close(file, NULL); /* the sync has reported any error */
    return status;
}

/* Completes an entry that has its name. It may point into `frame`, which the caller frees, also on failure. */
static sluice_status pack(const co_exchange *exchange, co_result plain, pf_buffer *frame, file_entry *entry,
                          sluice_error *err)
{
    entry->head.size = plain.length;
    if (plain.length == 0)
        return SLUICE_OK;
    if (plain.length > PACKED_MAX)
        return upload(exchange, plain, &entry->head, err);
    PF_TRY(pf_buffer_reserve(frame, ZSTD_compressBound(plain.length), err));
    const co_result packed = {frame->data, ZSTD_compress(frame->data, frame->capacity, plain.data, plain.length, 1)};
    if (ZSTD_isError(packed.length))
        return pf_fail_memory(err);
    if (packed.length > LISTED_MAX)
        return upload(exchange, packed, &entry->head, err);
    entry->packed = packed;
    return SLUICE_OK;
}

/* A reader would take NOT_FOUND for a file that no task has written. */
static sluice_status open_existing(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    sluice_status status = pf_open(volume, path, PF_READ, ret_file, err);
    return status == SLUICE_NOT_FOUND ? pf_fail(err, SLUICE_CORRUPT, "%s is missing", path) : status;
}

static sluice_status map_path(pf_volume *volume, const char *path, pf_map *ret_map, sluice_error *err)
{
    pf_file *file = NULL;

    PF_TRY(open_existing(volume, path, &file, err));
    sluice_status status = pf_map_file(file, ret_map, err);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

static sluice_status share_file(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    co_exchange *exchange = context;
    char path[WK_SPOOL_PATH];
    file_entry shared = {.name = name};
    pf_buffer frame = {0};
    pf_map map = {0};

    /* Each machine's attempt has a lock file of its own. */
    if (kind != PF_KIND_FILE || begins_with(name, LOCAL) || strcmp(name, "lock") == 0 || find(exchange, name))
        return SLUICE_OK;
    wk_spool_path(&exchange->spool, name, path);
    PF_TRY(map_path(exchange->spool.volume, path, &map, err));
    sluice_status status = pack(exchange, (co_result){map.data, map.length}, &frame, &shared, err);
    if (status == SLUICE_OK)
        status = add(exchange, &shared, true, err);
    pf_buffer_free(&frame);
    pf_unmap(&map);
    return status;
}

sluice_status co_exchange_share(co_exchange *exchange, sluice_error *err)
{
    return exchange->graph ? pf_list(exchange->spool.volume, exchange->spool.folder, share_file, exchange, err)
                           : SLUICE_OK;
}

sluice_status co_exchange_put_list(co_exchange *exchange, pf_buffer *reference, sluice_error *err)
{
    file_entry list = {.name = ""};
    pf_buffer frame = {0};

    if (!exchange->graph)
        return SLUICE_OK;
    sluice_status status = pack(exchange, (co_result){exchange->list.data, exchange->list.length}, &frame, &list, err);
    if (status == SLUICE_OK)
        status = put_entry(reference, &list, err);
    pf_buffer_free(&frame);
    return status;
}

/* ---- fetching ---- */

static sluice_status map_object(const co_exchange *exchange, const entry_head *head, pf_map *ret_map, sluice_error *err)
{
    char key[KEY_BYTES];

    object_key(&exchange->spool, head->object, "spool", key);
    for (unsigned tries = 0; tries < 2; tries++) {
        PF_TRY(map_path(exchange->spool.volume, key, ret_map, err));
        if (pf_xxh64_of(ret_map->data, ret_map->length) == head->checksum)
            return SLUICE_OK;
        pf_unmap(ret_map);
        (void)st_bucket_evict(exchange->spool.volume, key); /* a power loss may have torn the cached copy */
    }
    return pf_fail(err, SLUICE_CORRUPT, "%s is damaged", key);
}

/* Fills an empty buffer, which the caller frees, also on failure. */
static sluice_status read_entry(const co_exchange *exchange, const file_entry *entry, pf_buffer *plain,
                                sluice_error *err)
{
    const size_t size = (size_t)entry->head.size;
    co_result stored = entry->packed;
    st_codec codec = {0};
    pf_map map = {0};
    sluice_status status;

    PF_GOTO(status, done, pf_buffer_reserve(plain, size + 1, err));
    if (entry->head.object) {
        PF_GOTO(status, done, map_object(exchange, &entry->head, &map, err));
        stored = (co_result){map.data, map.length};
    }
    if (size > PACKED_MAX) {
        status = pf_buffer_append(plain, stored.data, stored.length, err);
    } else if (size > 0) {
        status = st_codec_unpack(&codec, ST_ARROW_ZSTD, stored.data, stored.length, plain->data, size, err);
        plain->length = size;
    }
done:
    st_codec_free(&codec);
    pf_unmap(&map);
    return status;
}

sluice_status co_exchange_take_list(co_exchange *exchange, co_result reference, sluice_error *err)
{
    pf_buffer entries = {0};

    if (!exchange->graph)
        return SLUICE_OK;
    const file_entry list = take_entry(&reference);
    sluice_status status = read_entry(exchange, &list, &entries, err);
    if (status == SLUICE_OK)
        status = co_exchange_take(exchange, (co_result){entries.data, entries.length}, err);
    pf_buffer_free(&entries);
    return status;
}

/* ---- the volume's peers ---- */

static node *find_remote(const co_exchange *exchange, const char *path)
{
    const char *folder = exchange->spool.folder;
    node *found =
        begins_with(path, folder) && path[strlen(folder)] == '/' ? find(exchange, path + strlen(folder) + 1) : NULL;
    return found && !found->is_here ? found : NULL;
}

static bool is_remote(void *context, const char *path, uint64_t *ret_size)
{
    const node *found = find_remote(context, path);
    if (found)
        *ret_size = entry_at(context, found).head.size;
    return found != NULL;
}

static sluice_status open_remote(void *context, const char *path, pf_file **ret_file, sluice_error *err)
{
    const co_exchange *exchange = context;
    node *found = find_remote(exchange, path);
    const file_entry entry = entry_at(exchange, found);
    char key[KEY_BYTES];
    pf_buffer plain = {0};
    pf_map map = {0};

    if (entry.head.size > PACKED_MAX) {
        if (!found->is_checked)
            PF_TRY(map_object(exchange, &entry.head, &map, err));
        pf_unmap(&map);
        found->is_checked = true;
        object_key(&exchange->spool, entry.head.object, "spool", key);
        return open_existing(exchange->spool.volume, key, ret_file, err);
    }
    sluice_status status = read_entry(exchange, &entry, &plain, err);
    if (status == SLUICE_OK)
        status = wk_spool_put(&exchange->spool, entry.name, plain.data, plain.length, NULL, err);
    pf_buffer_free(&plain);
    PF_TRY(status);
    found->is_here = true;
    return pf_open(exchange->spool.volume, path, PF_READ, ret_file, err);
}

/* A failed request may still have created the marker. Its content then shows the owner. */
static sluice_status create_marker(pf_objects *objects, const char *key, pf_buffer *stored, sluice_error *err)
{
    const uint64_t nonce = pf_random_u64();

    for (unsigned sends = 0; sends < SENDS_MAX; sends++) {
        pf_object_request put = {PF_OBJECT_PUT, key, &nonce, .length = sizeof nonce, .if_absent = true};
        pf_object_request get = {PF_OBJECT_GET, key, .buffer = stored};
        PF_TRY(pf_objects_run(objects, &put, 1, err));
        if (put.outcome == PF_OBJECT_DONE)
            return SLUICE_OK;
        PF_TRY(pf_objects_run(objects, &get, 1, err));
        if (get.outcome == PF_OBJECT_DONE)
            return stored->length == sizeof nonce && memcmp(stored->data, &nonce, sizeof nonce) == 0
                       ? SLUICE_OK
                       : pf_fail(err, SLUICE_ALREADY_EXISTS, "another try of the task has taken a file's name");
    }
    return pf_fail(err, SLUICE_IO, "the object store did not answer the request for a file's name");
}

static sluice_status require_lease(void *context, sluice_error *err)
{
    const co_exchange *exchange = context;

    PF_TRY(st_bucket_refresh(exchange->spool.volume, err));
    return co_lease_check(exchange->graph, &exchange->spool.attempt, err);
}

/* Invariant 2. */
static sluice_status reserve(void *context, const char *path, sluice_error *err)
{
    const co_exchange *exchange = context;
    char key[KEY_BYTES];
    pf_buffer stored = {0};

    if (begins_with(path, FOLDER))
        return SLUICE_OK;
    /* Any try may replace an index file. Its marker only shows gc that the attempt is not silent. */
    const uint64_t number = st_index_is_path(path) ? pf_random_u64() : pf_xxh64_of(path, strlen(path));
    object_key(&exchange->spool, number, "name", key);
    sluice_status status = create_marker(st_bucket_objects(exchange->spool.volume), key, &stored, err);
    pf_buffer_free(&stored);
    PF_TRY(status);
    PF_TRY(PF_FAILPOINT(CLUSTER_AFTER_RESERVE, err));
    return require_lease(context, err);
}

void co_exchange_open(co_exchange *exchange, st_graph *graph, const wk_spool *spool, bool is_worker)
{
    *exchange = (co_exchange){0};
    if (!st_graph_in_bucket(graph))
        return;
    *exchange =
        (co_exchange){graph, *spool, .peers = {.context = exchange, .is_remote = is_remote, .open = open_remote}};
    if (is_worker) {
        exchange->peers.reserve = reserve;
        exchange->peers.check_job = require_lease; /* invariant 3 */
    }
    st_bucket_set_peers(spool->volume, &exchange->peers);
}

void co_exchange_close(co_exchange *exchange)
{
    if (exchange->graph)
        st_bucket_set_peers(exchange->spool.volume, NULL);
    tdestroy(exchange->names, free);
    pf_buffer_free(&exchange->list);
    *exchange = (co_exchange){0};
}

/* ---- secrets: not in the list, which may be part of a batch's text ---- */

static const char *secret_name(const wk_spool *spool, uint64_t number, char ret_name[KEY_BYTES])
{
    if (st_is_bucket(spool->volume))
        object_key(spool, number, "secret", ret_name);
    else
        (void)snprintf(ret_name, KEY_BYTES, "secret-%016" PRIx64, number);
    return ret_name;
}

sluice_status co_secret_put(const wk_spool *spool, uint64_t number, const pf_sha256 *secret, sluice_error *err)
{
    char name[KEY_BYTES];

    secret_name(spool, number, name);
    return st_is_bucket(spool->volume)
               ? pf_objects_put(st_bucket_objects(spool->volume), name, secret, sizeof *secret, err)
               : wk_spool_put(spool, name, secret, sizeof *secret, NULL, err);
}

sluice_status co_secret_get(const wk_spool *spool, uint64_t number, pf_sha256 *ret_secret, bool *ret_found,
                            sluice_error *err)
{
    char name[KEY_BYTES];
    pf_buffer stored = {0};
    pf_object_request get = {PF_OBJECT_GET, secret_name(spool, number, name), .buffer = &stored};

    sluice_status status = st_is_bucket(spool->volume) ? pf_objects_run(st_bucket_objects(spool->volume), &get, 1, err)
                                                       : wk_spool_get(spool, name, &stored, ret_found, err);
    *ret_found = status == SLUICE_OK && stored.length == sizeof *ret_secret;
    if (*ret_found)
        memcpy(ret_secret, stored.data, sizeof *ret_secret);
    pf_buffer_free(&stored);
    return status;
}
