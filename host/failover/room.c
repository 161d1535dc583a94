/*
 * Finds out whether a full disk has room for the files that a promotion must create (host/failover/failover.h).
 *
 * A graph whose files do not fit only becomes pending. But even that needs an entry and a revision, and a promotion that
 * cannot create them fails. It must find that out before it fences the primary. All its other changes use spare files.
 */
#include "host/disk/entry.h"
#include "host/disk/space.h"
#include "host/failover/failover.h"
#include "store/graph/internal.h"

#define TRIAL "backup.trial" /* garbage after a crash; the next trial deletes it */

/* Adds the size of the key's entry to *bytes, unless the directory has or needs none. */
static sluice_status prepare_key(host_transfer *transfer, const char *key, uint64_t *bytes, sluice_error *err)
{
    host_record record = {0};
    bool is_known = false;
    PF_TRY(host_entry_exists(transfer->catalog, key, &is_known, err));
    if (!is_known)
        PF_TRY(host_entry_was_removed(transfer->catalog, key, &is_known, err));
    if (is_known)
        return SLUICE_OK;
    /* An unreadable record is no reason to refuse: the promotion reports it as the failure of that key. */
    const bool is_readable = host_record_read(&transfer->archive, key, &record, &(sluice_error){0}) == SLUICE_OK;
    const size_t length = record.entry.length;
    pf_buffer_free(&record.entry);
    if (!is_readable || record.state != HOST_COPIED || record.listed)
        return SLUICE_OK;
    *bytes += length;
    PF_TRY(host_transfer_lock(transfer, key, err));
    const sluice_status status = host_revision_file_create(transfer->catalog, key, err);
    host_transfer_unlock(transfer, key);
    return status;
}

/* The entries themselves cannot be created ahead, because a standby would then serve graphs that have no files. */
static sluice_status try_writing(pf_volume *catalog, uint64_t bytes, sluice_error *err)
{
    PF_TRY(pf_remove_if_there(catalog, TRIAL, err));
    const sluice_status written = st_make_zero_file(catalog, TRIAL, bytes, err);
    const sluice_status removed = pf_remove_if_there(catalog, TRIAL, written == SLUICE_OK ? err : NULL);
    PF_TRY(written);
    PF_TRY(removed);
    return pf_sync_dir(catalog, "", err); /* the blocks are free once the removal is on disk */
}

sluice_status host_promotion_check_room(host_transfer *transfer, sluice_error *err)
{
    pf_buffer keys = {0};
    uint64_t bytes = 0;
    sluice_status status;
    if (!host_disk_is_full(pf_disk_space_of(transfer->catalog)))
        return SLUICE_OK;
    if (transfer->archive.deleted)
        PF_GOTO(status, done, host_revision_prepare_deleted(transfer, err));
    PF_GOTO(status, done, host_record_keys(&transfer->archive, &keys, err));
    for (size_t at = 0; at < keys.length; at += PF_ID_TEXT)
        PF_GOTO(status, done, prepare_key(transfer, (const char *)keys.data + at, &bytes, err));
    if (bytes > 0)
        status = try_writing(transfer->catalog, bytes, err);
done:
    pf_buffer_free(&keys);
    if (status == SLUICE_NO_SPACE)
        pf_hint(err, "free some space in the host's directory, and promote again");
    return status;
}
