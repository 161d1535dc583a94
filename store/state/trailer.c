/* See store/state/trailer.h. */
#include "store/state/trailer.h"
#include <string.h>

sluice_status st_trailer_put(st_delta *delta, const char *line, sluice_error *err)
{
    pf_buffer *trailer = &delta->trailer;
    const size_t length = strlen(line);

    PF_TRY(pf_buffer_reserve(trailer, length, err));
    memmove(trailer->data + length, trailer->data, trailer->length);
    memcpy(trailer->data, line, length);
    trailer->length += length;
    return SLUICE_OK;
}

sluice_status st_trailer_begin_part(st_delta *delta, sluice_error *err)
{
    return delta->trailer.length > 0 ? pf_buffer_append(&delta->trailer, "", 1, err) : SLUICE_OK;
}

static bool starts_with(const void *bytes, size_t length, const char *prefix)
{
    return length >= strlen(prefix) && memcmp(bytes, prefix, strlen(prefix)) == 0;
}

sluice_status st_trailer_find(const st_record *record, const st_attachments *attachments, const st_commit *commit,
                              const char *prefix, const void **ret_bytes, size_t *ret_length, sluice_error *err)
{
    for (uint64_t at = (uint64_t)commit->changes_attachment + 1; !record->collected && at < attachments->count; at++) {
        PF_TRY(st_attachment_get(record, attachments, (uint32_t)at, ret_bytes, ret_length, err));
        if (starts_with(*ret_bytes, *ret_length, prefix))
            return SLUICE_OK;
        if (!starts_with(*ret_bytes, *ret_length, ST_REPLAY_PREFIX))
            break;
    }
    *ret_length = 0;
    return SLUICE_OK;
}
