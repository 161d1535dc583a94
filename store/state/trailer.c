/* See store/state/trailer.h. */
#include "store/state/trailer.h"
#include <string.h>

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
