/* See coord/backup/garbage.h. */
#include "coord/backup/garbage.h"
#include "coord/gc/gc_bucket.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"
#include <string.h>

sluice_status co_garbage_spare(co_garbage *garbage, pf_volume *source, bool *ret_spared, sluice_error *err)
{
    const size_t length = garbage->keys.length;
    size_t kept = 0;
    garbage->keys.length = 0;
    if (length > 0 && st_is_bucket(source)) /* else each check would download its file */
        PF_TRY(st_bucket_list_objects(source, err));
    for (size_t at = 0, size = 0; at < length; at += size) {
        const char *key = (const char *)garbage->keys.data + at;
        bool in_source = false;
        size = strlen(key) + 1;
        PF_TRY(pf_is_there(source, key, &in_source, err));
        if (in_source)
            continue;
        memmove(garbage->keys.data + kept, key, size);
        kept += size;
    }
    garbage->keys.length = kept;
    *ret_spared = kept < length;
    return SLUICE_OK;
}

void co_garbage_merge(co_garbage *newer, co_garbage *older)
{
    if (newer->marking.sequence == 0 || (newer->keys.length == 0 && newer->marking.origin == older->marking.origin)) {
        co_garbage_free(newer);
        *newer = *older;
        *older = (co_garbage){0};
    }
    co_garbage_free(older);
}

sluice_status co_garbage_delete_on(const co_garbage *garbage, pf_volume *copy, sluice_error *err)
{
    PF_ALWAYS(garbage->marking.sequence > 0);
    if (st_bucket_origin(copy) != garbage->marking.origin || st_bucket_sequence(copy) < garbage->marking.sequence)
        return SLUICE_OK;
    PF_TRY(gc_bucket_delete(copy, &garbage->keys, err));
    return gc_bucket_images(copy, err);
}

sluice_status co_garbage_delete(const co_garbage *garbage, const char *copy, sluice_error *err)
{
    pf_volume *volume = NULL;
    if (garbage->marking.sequence == 0)
        return SLUICE_OK;
    PF_TRY(st_bucket_open(copy, PF_WRITE, &volume, err));
    const sluice_status status = co_garbage_delete_on(garbage, volume, err);
    pf_volume_close(volume);
    return status;
}

void co_garbage_free(co_garbage *garbage)
{
    pf_buffer_free(&garbage->keys);
    *garbage = (co_garbage){0};
}

pf_key_kind co_copy_classify_key(const char *key)
{
    return strcmp(key, ST_BUCKET_CLAIM) == 0 ? PF_KEY_MUTABLE : gc_bucket_classify_key(key);
}

sluice_status co_copy_delete_versions(const char *copy, pf_versions_report *report, sluice_error *err)
{
    const pf_versions_options options = {
        .prefix = "", .classify = co_copy_classify_key, .infers_locks = true, .reuses_keys = true};
    pf_volume *volume = NULL;
    PF_TRY(st_bucket_open(copy, PF_WRITE, &volume, err));
    const sluice_status status = st_bucket_sequence(volume) > 0
                                     ? pf_objects_delete_versions(st_bucket_objects(volume), &options, report, err)
                                     : SLUICE_OK;
    pf_volume_close(volume);
    return status;
}
