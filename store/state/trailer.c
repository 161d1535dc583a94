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

sluice_status st_trailer_find(const st_record *record, const st_attachments *attachments, const st_commit *commit,
                              const char *prefix, const void **ret_bytes, size_t *ret_length, sluice_error *err)
{
    *ret_length = 0;
    if (record->collected || (uint64_t)commit->changes_attachment + 1 >= attachments->count)
        return SLUICE_OK;
    PF_TRY(st_attachment_get(record, attachments, commit->changes_attachment + 1, ret_bytes, ret_length, err));
    if (*ret_length < strlen(prefix) || memcmp(*ret_bytes, prefix, strlen(prefix)) != 0)
        *ret_length = 0;
    return SLUICE_OK;
}
