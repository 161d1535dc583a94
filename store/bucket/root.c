/*
 * The encoding of ROOT and of images (docs/internals/object-store.md). Every commit sends and every refresh receives all
 * of ROOT, so the bytes that it holds inline are bounded: beyond that, the files with the most become images.
 */
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/failpoint.h"
#include "store/bucket/internal.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define MAGIC         "SLUICEO1"
#define MAGIC_GUARDED "SLUICEO2"
#define MAGIC_BYTES   8u
#define CHECK_BYTES   8u
#define INLINE_MAX    (128u * 1024u) /* of the files that are worth an image */
#define IMAGE_MIN     2048u          /* inline bytes that make a file worth one */
#define IDLE_MAX      (512u * 1024u) /* of an image that an idle follower keeps in memory */
#define NODE_NUMBERS  8u

static_assert(sizeof(bk_header) == (6 + BK_NONCES) * sizeof(uint64_t), "the header is stored as it is in memory");

static sluice_status damaged(const char *key, sluice_error *err)
{
    pf_fail(err, SLUICE_CORRUPT, "the object %s is damaged", key);
    pf_hint(err, "restore it from an earlier version in the bucket, or use a backup");
    return SLUICE_CORRUPT;
}

static sluice_status compress(const void *bytes, size_t length, pf_buffer *ret_frame, sluice_error *err)
{
    ret_frame->length = 0;
    PF_TRY(pf_buffer_reserve(ret_frame, ZSTD_compressBound(length), err));
    ZSTD_CCtx *context = ZSTD_createCCtx();
    if (!context)
        return pf_fail_memory(err);
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1);
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1);
    size_t size = ZSTD_compress2(context, ret_frame->data, ret_frame->capacity, bytes, length);
    (void)ZSTD_freeCCtx(context);
    if (ZSTD_isError(size))
        return pf_fail_memory(err);
    ret_frame->length = size;
    return SLUICE_OK;
}

static sluice_status decompress(const char *key, const uint8_t *frame, size_t length, pf_buffer *ret_bytes,
                                sluice_error *err)
{
    unsigned long long size = ZSTD_getFrameContentSize(frame, length);
    if (size > BK_FILE_MAX)
        return damaged(key, err);
    PF_TRY(pf_buffer_reserve(ret_bytes, size + 1, err));
    if (ZSTD_decompress(ret_bytes->data, size, frame, length) != size)
        return damaged(key, err);
    ret_bytes->length = size;
    return SLUICE_OK;
}

/* ---- images ---- */

void bk_image_key(const bk_image *image, char ret_key[BK_NAME_BYTES])
{
    (void)snprintf(ret_key, BK_NAME_BYTES, ST_BUCKET_IMAGES "%" PRIu64 "-%016" PRIx64, image->sequence, image->nonce);
}

bool st_bucket_image_is_garbage(const pf_volume *volume, const char *key)
{
    const bk_volume *bucket = (const bk_volume *)volume;
    char *end, canonical[BK_NAME_BYTES];
    bk_image image = {.sequence = strtoull(key + strlen(ST_BUCKET_IMAGES), &end, 10)};

    image.nonce = *end ? strtoull(end + 1, NULL, 16) : 0;
    bk_image_key(&image, canonical);
    if (strcmp(canonical, key) != 0 || image.sequence > bucket->root.header.sequence)
        return false;
    for (size_t i = 0; i < bucket->tree.count; i++)
        if (bucket->tree.nodes[i]->image.sequence == image.sequence &&
            bucket->tree.nodes[i]->image.nonce == image.nonce)
            return false;
    return true;
}

sluice_status bk_image_check(const char *key, const pf_buffer *frame, sluice_error *err)
{
    pf_buffer bytes = {0};
    const sluice_status status =
        frame->length ? decompress(key, frame->data, frame->length, &bytes, err) : damaged(key, err);
    pf_buffer_free(&bytes);
    return status;
}

/* Leaves `loaded` NULL if the store has no such object. */
static sluice_status read_image(bk_volume *bucket, bk_node *node, const char *key, sluice_error *err)
{
    pf_file *file = NULL;
    pf_map frame = {0};
    pf_buffer bytes = {0};
    sluice_status status;

    PF_TRY(bk_cache_open(bucket, key, &file, err));
    if (!file)
        return SLUICE_OK;
    PF_GOTO(status, done, pf_map_file(file, &frame, err));
    PF_GOTO(status, done, decompress(key, frame.data, frame.length, &bytes, err));
    PF_GOTO(status, done, bytes.length == node->image.size ? SLUICE_OK : damaged(key, err));
    node->loaded = bytes.data;
    bytes = (pf_buffer){0};
done:
    pf_buffer_free(&bytes);
    pf_unmap(&frame);
    (void)pf_close(file, NULL);
    return status;
}

sluice_status bk_image_load(bk_volume *bucket, bk_node *node, sluice_error *err)
{
    while (node->image.sequence && !node->loaded) {
        char key[BK_NAME_BYTES];
        const bk_image image = node->image;
        bk_image_key(&image, key);
        sluice_status status = read_image(bucket, node, key, err);
        if (status == SLUICE_CORRUPT && st_bucket_evict(&bucket->base, key)) {
            pf_error_clear(err);
            status = read_image(bucket, node, key, err);
        }
        if (status != SLUICE_OK || node->loaded)
            return status;
        /* gc deletes an image once a newer one has replaced it. */
        status = bk_missed(bucket, err);
        if (memcmp(&image, &node->image, sizeof image) == 0)
            return status != SLUICE_OK ? status
                   : node->linked      ? pf_fail(err, SLUICE_CORRUPT, "the object %s is missing", key)
                                       : pf_fail(err, SLUICE_READ_SET_CHANGED, "gc has removed %s", node->path);
        pf_error_clear(err);
    }
    return SLUICE_OK;
}

void st_bucket_unload_images(pf_volume *volume)
{
    PF_ASSERT(!bk_of(volume)->in_transaction);
    for (const bk_file *file = bk_of(volume)->files; file; file = file->next) {
        bk_node *node = file->node;
        if (node && (!node->linked || node->image.size > IDLE_MAX)) {
            free(node->loaded);
            node->loaded = NULL;
        }
    }
}

/* A follower builds the next image from this one. After a failure it is downloaded. */
static void cache_image(bk_volume *bucket, const bk_image *replaced, const char *key, const pf_buffer *frame)
{
    char old_key[BK_NAME_BYTES];
    bk_incoming incoming = {0};
    bk_image_key(replaced, old_key);
    (void)st_bucket_evict(&bucket->base, old_key);
    if (bk_cache_begin(bucket, &incoming, NULL) == SLUICE_OK &&
        pf_write(incoming.file, 0, frame->data, frame->length, NULL) == SLUICE_OK)
        (void)bk_cache_admit(bucket, &incoming, key, NULL);
    bk_cache_end(bucket, &incoming);
}

/* A log segment is preallocated, and its zeros would be most of the work. Any other image keeps the size of its file,
 * which st_bucket_share_image relies on. */
static uint64_t image_size(const bk_node *node)
{
    if (node->page_count == 0 || !strstr(node->path, "/log/"))
        return node->size;
    const uint64_t end = ((uint64_t)node->pages[node->page_count - 1].index + 1) * BK_PAGE;
    return end > node->size ? node->size : end > node->image.size ? end : node->image.size;
}

sluice_status bk_image_store(bk_volume *bucket, bk_node *node, sluice_error *err)
{
    const bk_image image = {bucket->root.header.sequence + 1, pf_random_u64(), image_size(node)};
    char key[BK_NAME_BYTES];
    pf_buffer frame = {0};
    sluice_status status;

    PF_ASSERT(bucket->in_transaction);
    PF_TRY(bk_image_load(bucket, node, err));
    uint8_t *bytes = malloc(image.size);
    if (!bytes)
        return pf_fail_memory(err);
    bk_node_read(node, 0, bytes, image.size);
    bk_image_key(&image, key);
    PF_GOTO(status, done, compress(bytes, image.size, &frame, err));
    PF_GOTO(status, done, pf_objects_put(bucket->objects, key, frame.data, frame.length, err));
    PF_GOTO(status, done, PF_FAILPOINT(BUCKET_AFTER_IMAGE, err));
    if (bucket->is_backup)
        cache_image(bucket, &node->image, key, &frame);
    bk_node_drop_pages(node);
    free(node->loaded);
    node->loaded = NULL;
    node->image = image;
    if (node->opens > 0) {
        node->loaded = bytes;
        bytes = NULL;
    }
done:
    free(bytes);
    pf_buffer_free(&frame);
    return status;
}

/* Stops at half of the bound, so that the following commits need no image. */
static sluice_status bound_inline_bytes(bk_volume *bucket, sluice_error *err)
{
    for (size_t bound = INLINE_MAX;; bound = INLINE_MAX / 2) {
        size_t total = 0, most = 0;
        bk_node *largest = NULL;
        for (size_t i = 0; i < bucket->tree.count; i++) {
            bk_node *node = bucket->tree.nodes[i];
            size_t bytes = bk_node_page_bytes(node);
            if (bytes < IMAGE_MIN || bk_node_is_private(node))
                continue;
            total += bytes;
            if (bytes > most) {
                most = bytes;
                largest = node;
            }
        }
        if (!largest || total <= bound)
            return SLUICE_OK;
        PF_TRY(bk_image_store(bucket, largest, err));
    }
}

/* ---- the body ---- */

static sluice_status encode_node(const bk_node *node, pf_buffer *out, sluice_error *err)
{
    uint32_t page_count = bk_node_is_private(node) ? 0 : node->page_count;
    const uint64_t numbers[NODE_NUMBERS] = {strlen(node->path),   node->kind == PF_KIND_FOLDER,
                                            node->inode,          node->size,
                                            node->image.sequence, node->image.nonce,
                                            node->image.size,     page_count};

    PF_TRY(pf_buffer_append(out, numbers, sizeof numbers, err));
    PF_TRY(pf_buffer_append_text(out, node->path, err));
    for (uint32_t i = 0; i < page_count; i++) {
        const uint32_t place[2] = {node->pages[i].index, node->pages[i].length};
        PF_TRY(pf_buffer_append(out, place, sizeof place, err));
        PF_TRY(pf_buffer_append(out, node->pages[i].bytes, node->pages[i].length, err));
    }
    return SLUICE_OK;
}

sluice_status bk_body_encode(bk_volume *bucket, pf_buffer *ret_body, sluice_error *err)
{
    pf_buffer plain = {0};
    sluice_status status = bound_inline_bytes(bucket, err);

    for (size_t i = 0; status == SLUICE_OK && i < bucket->tree.count; i++)
        status = encode_node(bucket->tree.nodes[i], &plain, err);
    if (status == SLUICE_OK)
        status = compress(plain.data, plain.length, ret_body, err);
    pf_buffer_free(&plain);
    return status;
}

typedef struct cursor {
    const uint8_t *at;
    size_t left;
} cursor;

static bool take(cursor *from, void *to, size_t length)
{
    if (length > from->left)
        return false;
    memcpy(to, from->at, length);
    from->at += length;
    from->left -= length;
    return true;
}

static sluice_status decode_pages(cursor *from, uint64_t count, bk_node *node, sluice_error *err)
{
    if (count > from->left / (2 * sizeof(uint32_t)))
        return damaged(ST_BUCKET_ROOT, err);
    if (count > 0 && !(node->pages = calloc(count, sizeof *node->pages)))
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++) {
        uint32_t place[2];
        if (!take(from, place, sizeof place) || place[1] > BK_PAGE || (i > 0 && place[0] <= node->pages[i - 1].index))
            return damaged(ST_BUCKET_ROOT, err);
        bk_page *page = &node->pages[node->page_count++];
        *page = (bk_page){.index = place[0], .length = place[1], .bytes = malloc(place[1] + 1)};
        if (!page->bytes)
            return pf_fail_memory(err);
        if (!take(from, page->bytes, page->length))
            return damaged(ST_BUCKET_ROOT, err);
    }
    return SLUICE_OK;
}

static sluice_status decode_node(cursor *from, bk_tree *tree, sluice_error *err)
{
    uint64_t numbers[NODE_NUMBERS];
    char path[PF_PATH_MAX];
    bk_node *node;

    if (!take(from, numbers, sizeof numbers) || numbers[0] >= sizeof path || !take(from, path, numbers[0]))
        return damaged(ST_BUCKET_ROOT, err);
    path[numbers[0]] = '\0';
    const bk_image image = {.sequence = numbers[4], .nonce = numbers[5], .size = numbers[6]};
    if (numbers[3] > BK_FILE_MAX || image.size > numbers[3] || (image.sequence == 0) != (image.size == 0) ||
        (tree->count > 0 && strcmp(tree->nodes[tree->count - 1]->path, path) >= 0))
        return damaged(ST_BUCKET_ROOT, err);
    PF_TRY(bk_tree_add(tree, path, numbers[1] ? PF_KIND_FOLDER : PF_KIND_FILE, numbers[2], &node, err));
    node->size = numbers[3];
    node->image = image;
    return decode_pages(from, numbers[7], node, err);
}

sluice_status bk_body_decode(const pf_buffer *body, bk_tree *ret_tree, sluice_error *err)
{
    pf_buffer plain = {0};
    sluice_status status = body->length ? decompress(ST_BUCKET_ROOT, body->data, body->length, &plain, err) : SLUICE_OK;

    *ret_tree = (bk_tree){0};
    for (cursor from = {plain.data, plain.length}; status == SLUICE_OK && from.left > 0;)
        status = decode_node(&from, ret_tree, err);
    pf_buffer_free(&plain);
    if (status != SLUICE_OK)
        bk_tree_free(ret_tree);
    return status;
}

/* ---- ROOT ---- */

static size_t header_bytes(bool guarded)
{
    return guarded ? sizeof(bk_header) : offsetof(bk_header, fence);
}

sluice_status bk_root_encode(const bk_header *header, const pf_buffer *body, pf_buffer *ret_bytes, sluice_error *err)
{
    PF_TRY(pf_buffer_append(ret_bytes, header->fence ? MAGIC_GUARDED : MAGIC, MAGIC_BYTES, err));
    PF_TRY(pf_buffer_append(ret_bytes, header, header_bytes(header->fence > 0), err));
    PF_TRY(pf_buffer_append(ret_bytes, body->data, body->length, err));
    uint64_t check = pf_xxh64_of(ret_bytes->data, ret_bytes->length);
    return pf_buffer_append(ret_bytes, &check, CHECK_BYTES, err);
}

sluice_status bk_root_decode(const pf_buffer *bytes, bk_root *ret_root, sluice_error *err)
{
    const bool guarded = bytes->length >= MAGIC_BYTES && memcmp(bytes->data, MAGIC_GUARDED, MAGIC_BYTES) == 0;
    const size_t body_at = MAGIC_BYTES + header_bytes(guarded);

    if (!guarded && bytes->length >= MAGIC_BYTES && memcmp(bytes->data, MAGIC, MAGIC_BYTES) != 0)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the object ROOT has a format that this program does not know");
    if (bytes->length <= body_at + CHECK_BYTES)
        return damaged(ST_BUCKET_ROOT, err);
    size_t end = bytes->length - CHECK_BYTES;
    if (pf_get_u64(bytes->data + end) != pf_xxh64_of(bytes->data, end))
        return damaged(ST_BUCKET_ROOT, err);
    ret_root->header.fence = 0;
    memcpy(&ret_root->header, bytes->data + MAGIC_BYTES, header_bytes(guarded));
    return pf_buffer_append(&ret_root->body, bytes->data + body_at, end - body_at, err);
}
