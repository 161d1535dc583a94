/*
 * Sharing a spool through an object store (exchange.h).
 *
 * An entry has three items (result.h): an entry_head, the name, and the packed file unless that is an object. A packed
 * file is one zstd frame with a checksum for each BLOCK bytes.
 */
#include "coord/pool/exchange.h"
#include "coord/files/lease.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/arrow/codec.h"
#include "store/bucket/bucket.h"
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <zstd.h>

#define FOLDER     "tables/0/lists/"
#define LOCAL      "local-"
#define BLOCK      ((size_t)4 << 20)
#define LISTED_MAX 1024u /* packed bytes of a file that is part of the list */
#define SENDS_MAX  3u    /* of a marker, each with the port's own retries */
#define KEY_BYTES  96u

typedef struct entry_head {
    uint64_t size;
    uint64_t object; /* its random number; 0: none */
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
} node;

static void object_key(const co_exchange *exchange, uint64_t number, const char *kind, char ret_key[KEY_BYTES])
{
    char attempt[PF_ID_TEXT];
    pf_id_text(&exchange->spool.attempt, attempt);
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
    *made = (node){memcpy(made + 1, added->name, size), offset, is_here};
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

static sluice_status pack_block(const uint8_t *bytes, size_t length, pf_buffer *ret_frame, sluice_error *err)
{
    ret_frame->length = 0;
    PF_TRY(pf_buffer_reserve(ret_frame, ZSTD_compressBound(length), err));
    ZSTD_CCtx *context = ZSTD_createCCtx();
    if (!context)
        return pf_fail_memory(err);
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1); /* valid parameters cannot fail */
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1);
    const size_t size = ZSTD_compress2(context, ret_frame->data, ret_frame->capacity, bytes, length);
    (void)ZSTD_freeCCtx(context);
    if (ZSTD_isError(size))
        return pf_fail_memory(err);
    ret_frame->length = size;
    return SLUICE_OK;
}

/* `frame` has the first block. */
static sluice_status upload(const co_exchange *exchange, co_result plain, uint64_t number, pf_buffer *frame,
                            sluice_error *err)
{
    char key[KEY_BYTES];
    pf_file *file = NULL;
    uint64_t written = 0;
    sluice_status status;

    object_key(exchange, number, "spool", key);
    PF_TRY(pf_create(exchange->spool.volume, key, &file, err));
    for (size_t at = 0; at < plain.length; at += BLOCK) {
        if (at > 0)
            PF_GOTO(status, done,
                    pack_block(plain.data + at, plain.length - at < BLOCK ? plain.length - at : BLOCK, frame, err));
        PF_GOTO(status, done, pf_write(file, written, frame->data, frame->length, err));
        written += frame->length;
    }
    status = pf_sync(file, err);
done:
    (void)pf_close(file, NULL); /* the sync has decided */
    return status;
}

/* Completes an entry that has its name. It may point into `frame`, which the caller frees, also on failure. */
static sluice_status pack(const co_exchange *exchange, co_result plain, pf_buffer *frame, file_entry *packed,
                          sluice_error *err)
{
    packed->head.size = plain.length;
    if (plain.length > 0)
        PF_TRY(pack_block(plain.data, plain.length < BLOCK ? plain.length : BLOCK, frame, err));
    if (plain.length <= BLOCK && frame->length <= LISTED_MAX) {
        packed->packed = (co_result){frame->data, frame->length};
        return SLUICE_OK;
    }
    packed->head.object = pf_random_u64() | 1;
    return upload(exchange, plain, packed->head.object, frame, err);
}

static sluice_status map_path(pf_volume *volume, const char *path, pf_map *ret_map, sluice_error *err)
{
    pf_file *file = NULL;

    PF_TRY(pf_open(volume, path, PF_READ, &file, err));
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
    file_entry list = {.name = LOCAL "list"};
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

static sluice_status unpack(co_result packed, uint64_t size, wk_spool_file *file, sluice_error *err)
{
    uint8_t *block = NULL;
    st_codec codec = {0};
    sluice_status status;

    PF_GOTO(status, done, PF_RESIZE(block, size < BLOCK ? size + 1 : BLOCK, err));
    while (file->length < size) {
        const size_t length = size - file->length < BLOCK ? (size_t)(size - file->length) : BLOCK;
        const size_t frame = ZSTD_findFrameCompressedSize(packed.data, packed.length);
        if (ZSTD_isError(frame))
            PF_GOTO(status, done, pf_fail(err, SLUICE_CORRUPT, "a file that the job's workers share is damaged"));
        PF_GOTO(status, done, st_codec_unpack(&codec, ST_ARROW_ZSTD, packed.data, frame, block, length, err));
        PF_GOTO(status, done, wk_spool_append(file, block, length, err));
        packed = (co_result){packed.data + frame, packed.length - frame};
    }
done:
    st_codec_free(&codec);
    free(block);
    return status;
}

static sluice_status fetch_entry(const co_exchange *exchange, const file_entry *wanted, sluice_error *err)
{
    char key[KEY_BYTES];
    wk_spool_file file;
    pf_map map = {0};
    sluice_status status;

    object_key(exchange, wanted->head.object, "spool", key);
    if (wanted->head.object) {
        status = map_path(exchange->spool.volume, key, &map, err);
        if (status == SLUICE_NOT_FOUND) /* which the reader would take for a file that no task has written */
            return pf_fail(err, SLUICE_CORRUPT, "%s is missing", key);
        PF_TRY(status);
    }
    PF_GOTO(status, done, wk_spool_begin(&exchange->spool, wanted->name, &file, err));
    status =
        unpack(wanted->head.object ? (co_result){map.data, map.length} : wanted->packed, wanted->head.size, &file, err);
    if (status == SLUICE_OK)
        status = wk_spool_end(&file, NULL, err);
    else
        wk_spool_abandon(&file);
done:
    pf_unmap(&map);
    return status;
}

sluice_status co_exchange_take_list(co_exchange *exchange, co_result reference, sluice_error *err)
{
    pf_buffer entries = {0};
    bool found = false;
    sluice_status status;

    if (!exchange->graph)
        return SLUICE_OK;
    const file_entry list = take_entry(&reference);
    PF_GOTO(status, done, fetch_entry(exchange, &list, err));
    PF_GOTO(status, done, wk_spool_get(&exchange->spool, list.name, &entries, &found, err));
    status = co_exchange_take(exchange, (co_result){entries.data, entries.length}, err);
done:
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

static sluice_status fetch(void *context, const char *path, sluice_error *err)
{
    node *found = find_remote(context, path);
    const file_entry wanted = entry_at(context, found);

    PF_TRY(fetch_entry(context, &wanted, err));
    found->is_here = true;
    return SLUICE_OK;
}

/* Any reply but success may hide one. The marker's content then tells whose it is. */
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

/* Invariant 2. */
static sluice_status reserve(void *context, const char *path, sluice_error *err)
{
    const co_exchange *exchange = context;
    char key[KEY_BYTES];
    pf_buffer stored = {0};

    if (begins_with(path, FOLDER))
        return SLUICE_OK;
    object_key(exchange, pf_xxh64_of(path, strlen(path)), "name", key);
    sluice_status status = create_marker(st_bucket_objects(exchange->spool.volume), key, &stored, err);
    pf_buffer_free(&stored);
    PF_TRY(status);
    PF_TRY(PF_FAILPOINT(CLUSTER_AFTER_RESERVE, err));
    PF_TRY(st_bucket_refresh(exchange->spool.volume, err));
    return co_lease_check(exchange->graph, &exchange->spool.attempt, err);
}

void co_exchange_open(co_exchange *exchange, st_graph *graph, const wk_spool *spool, bool is_worker)
{
    *exchange = (co_exchange){0};
    if (!st_graph_in_bucket(graph))
        return;
    *exchange = (co_exchange){graph, *spool, .peers = {exchange, is_remote, fetch, is_worker ? reserve : NULL}};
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
