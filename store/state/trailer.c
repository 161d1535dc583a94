/*
 * Trailers of commits (store/state/trailer.h). A delta keeps its trailer as a string after its rendered lines.
 */
#include "store/state/trailer.h"
#include "platform/array.h"
#include "platform/check.h"
#include <string.h>

sluice_status st_delta_set_trailer(st_delta *delta, const pf_buffer *text, sluice_error *err)
{
    PF_ASSERT(delta->rendering.length == 0 && !memchr(text->data, 0, text->length));
    PF_TRY(PF_RESIZE(delta->rendering.lines, text->length + 1, err));
    memcpy(delta->rendering.lines, text->data, text->length);
    delta->rendering.lines[text->length] = '\0';
    return SLUICE_OK;
}

const char *st_delta_trailer(const st_delta *delta)
{
    return delta->rendering.lines ? delta->rendering.lines + delta->rendering.length : "";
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
