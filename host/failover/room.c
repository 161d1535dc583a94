/*
 * On a full disk, creates the files that a promotion cannot do without, before it fences the primary (host/failover/promote.c).
 *
 * A graph whose files do not fit only becomes pending. But even that needs an entry and a revision, and a promotion that
 * cannot create them fails. Creating them first also keeps the fetches from taking their room.
 * A directory that has run as a standby has spare files for all other changes.
 *
 * If the promotion goes no further, the standby has entries without files, as after any failed promotion, and fetches those.
 */
#include "host/disk/entry.h"
#include "host/disk/space.h"
#include "host/failover/failover.h"

/* The promotion reads each record again, and reports a failure as that of its key. */
static sluice_status peek_record(host_transfer *transfer, const char *key, bool *ret_has_graph)
{
    host_record record;
    const sluice_status status = host_record_read(&transfer->archive, key, &record, &(sluice_error){0});
    *ret_has_graph = status == SLUICE_OK && record.state == HOST_COPIED;
    pf_buffer_free(&record.entry);
    return status;
}

static sluice_status create_entry(host_transfer *transfer, const char *key, sluice_error *err)
{
    bool exists = false, has_graph = false;
    PF_TRY(host_entry_exists(transfer->catalog, key, &exists, err));
    if (exists)
        return SLUICE_OK;
    const bool is_damaged = peek_record(transfer, key, &has_graph) == SLUICE_CORRUPT;
    if (has_graph)
        PF_TRY(host_standby_revive(transfer, key, err));
    return has_graph || is_damaged ? host_provide_entry(transfer, key, err) : SLUICE_OK;
}

/* Not in parallel, because the keys compete for the same few blocks. */
static sluice_status create_files(host_transfer *transfer, const pf_buffer *keys, sluice_error *err)
{
    if (transfer->archive.deleted || transfer->archive.has_damaged_head)
        PF_TRY(host_revision_prepare_deleted(transfer, err));
    for (size_t at = 0; at < keys->length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys->data + at;
        if (host_transfer_listed(transfer, key))
            continue;
        PF_TRY(host_transfer_lock(transfer, key, err));
        const sluice_status status = create_entry(transfer, key, err);
        host_transfer_unlock(transfer, key);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* A standby that is not running may still have the files of removed graphs. The promotion fetches the key again, and
 * only then counts it or reports its failure. */
static sluice_status apply_removal(host_transfer *transfer, const char *key, sluice_error *err)
{
    const host_backup_report report = transfer->call->report;
    bool has_graph = false;
    const sluice_status status = peek_record(transfer, key, &has_graph);
    (void)err;
    if (!has_graph && (status == SLUICE_OK || status == SLUICE_NOT_FOUND))
        (void)host_standby_fetch(transfer, key, &(sluice_error){0});
    transfer->call->report = report;
    return SLUICE_OK;
}

sluice_status host_promotion_reserve_room(host_transfer *transfer, sluice_error *err)
{
    pf_buffer keys = {0};
    sluice_status status;
    if (!host_disk_is_full(pf_disk_space_of(transfer->catalog)))
        return SLUICE_OK;
    PF_GOTO(status, done, host_standby_keys(transfer, &keys, err));
    status = create_files(transfer, &keys, err);
    if (status != SLUICE_NO_SPACE)
        goto done;
    pf_error_clear(err); /* removals cost a request for every key, so they come only now */
    PF_GOTO(status, done, host_keys_each_of(transfer, &keys, apply_removal, err));
    PF_GOTO(status, done, host_transfer_check(transfer, "examined", err));
    status = create_files(transfer, &keys, err);
    if (status == SLUICE_NO_SPACE) {
        pf_error_clear(err);
        pf_fail(err, status, "the disk has no room for the settings of the graphs that this host lacks");
        pf_hint(err, "free some space in the host's directory, and promote again");
    }
done:
    pf_buffer_free(&keys);
    return status;
}
