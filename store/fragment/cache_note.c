/* See cache_note.h. */
#include "store/fragment/cache_note.h"
#include "platform/check.h"
#include "store/fragment/table_files.h"

sluice_status st_cache_note_read(st_cache_note *note, sluice_error *err)
{
    pf_file *file = NULL;
    bool exists = false;
    PF_ASSERT(note->length <= sizeof note->bytes);
    PF_TRY(pf_is_there(note->volume, note->path, &exists, err));
    if (!exists)
        return SLUICE_OK;
    PF_TRY(pf_open(note->volume, note->path, PF_READ, &file, err));
    const sluice_status status = pf_read(file, 0, note->bytes, note->length, &(size_t){0}, err);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

sluice_status st_cache_note_store(void *context, sluice_error *err)
{
    const st_cache_note *note = context;
    pf_file *file = NULL;
    PF_ASSERT(note->length <= sizeof note->bytes);
    PF_TRY(st_directory_make(note->volume, "cache", err));
    sluice_status status = pf_create(note->volume, note->path, &file, err);
    if (status == SLUICE_ALREADY_EXISTS) {
        pf_error_clear(err);
        status = pf_open(note->volume, note->path, PF_WRITE, &file, err);
    }
    PF_TRY(status);
    status = pf_write(file, 0, note->bytes, note->length, err);
    const sluice_status closed = pf_close(file, status == SLUICE_OK ? err : NULL);
    return status == SLUICE_OK ? closed : status;
}
