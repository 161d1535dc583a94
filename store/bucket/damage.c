/* See store/bucket/damage.h. */
#include "store/bucket/damage.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "store/bucket/internal.h"
#include <string.h>

sluice_status st_bucket_each_image(pf_volume *volume, st_image_fn *each, void *context, sluice_error *err)
{
    const bk_tree *tree = &bk_of(volume)->tree;
    for (size_t i = 0; i < tree->count; i++) {
        char key[BK_NAME_BYTES];
        bk_image_key(&tree->nodes[i]->image, key);
        if (tree->nodes[i]->image.sequence)
            PF_TRY(each(context, key, err));
    }
    return SLUICE_OK;
}

/* Leaves `frame` empty if the image is not cached. */
static sluice_status read_cached(bk_volume *bucket, const char *key, pf_buffer *frame, sluice_error *err)
{
    pf_file *file = NULL;
    pf_map map = {0};
    if (bk_cache_has(bucket, key))
        PF_TRY(bk_cache_open(bucket, key, &file, err));
    sluice_status status = file ? pf_map_file(file, &map, err) : SLUICE_OK;
    if (status == SLUICE_OK && map.length > 0)
        status = pf_buffer_append(frame, map.data, map.length, err);
    pf_unmap(&map);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

sluice_status st_bucket_read_image(pf_volume *volume, const char *key, bool from_store, pf_buffer *frame,
                                   bool *ret_intact, sluice_error *err)
{
    pf_object_request get = {.verb = PF_OBJECT_GET, .key = key, .buffer = frame};
    frame->length = 0;
    PF_TRY(from_store ? pf_objects_run(bk_of(volume)->objects, &get, 1, err)
                      : read_cached(bk_of(volume), key, frame, err));
    const sluice_status status = bk_image_check(key, frame, err);
    *ret_intact = status == SLUICE_OK;
    if (status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* With an unknown magic number, this tells a later release's ROOT from a damaged one. */
static bool has_valid_checksum(const pf_buffer *root)
{
    const size_t end = root->length - sizeof(uint64_t);
    return root->length > sizeof(uint64_t) && pf_get_u64(root->data + end) == pf_xxh64_of(root->data, end);
}

sluice_status st_bucket_find_damaged_root(pf_objects *objects, char ret_etag[PF_ETAG_BYTES], sluice_error *err)
{
    pf_buffer bytes = {0};
    bk_root root = {0};
    pf_object_request get = {.verb = PF_OBJECT_GET, .key = ST_BUCKET_ROOT, .buffer = &bytes};
    sluice_status status = pf_objects_run(objects, &get, 1, err);
    *ret_etag = '\0';
    if (status == SLUICE_OK && get.outcome == PF_OBJECT_DONE) {
        status = bk_root_decode(&bytes, &root, err);
        if (status == SLUICE_CORRUPT || (status == SLUICE_UNSUPPORTED_FORMAT && !has_valid_checksum(&bytes))) {
            memcpy(ret_etag, get.etag, PF_ETAG_BYTES);
            pf_error_clear(err);
            status = SLUICE_OK;
        }
    }
    pf_buffer_free(&root.body);
    pf_buffer_free(&bytes);
    return status;
}

/* The clock exceeds the lost sequence, so that a late collection takes no new image for garbage. */
sluice_status st_bucket_clear_damaged_root(pf_objects *objects, const char *etag, uint64_t term, sluice_error *err)
{
    const bk_header header = {.origin = pf_random_u64(), .sequence = (uint64_t)pf_wall_us() / 1000, .fence = term + 1};
    pf_object_request put = {.verb = PF_OBJECT_PUT, .key = ST_BUCKET_ROOT, .if_match = etag};
    pf_buffer body = {0}, bytes = {0};
    sluice_status status;
    PF_ALWAYS(*etag);
    PF_GOTO(status, done, bk_body_encode(&(bk_volume){0}, &body, err));
    PF_GOTO(status, done, bk_root_encode(&header, &body, &bytes, err));
    put.bytes = bytes.data;
    put.length = bytes.length;
    PF_GOTO(status, done, pf_objects_run(objects, &put, 1, err));
    if (put.outcome != PF_OBJECT_DONE)
        status =
            pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "the store did not confirm the replacement of a damaged ROOT");
done:
    pf_buffer_free(&body);
    pf_buffer_free(&bytes);
    return status;
}
