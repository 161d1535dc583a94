/*
 * Revisions order the versions of a record (host/backup/archive.h), so that a directory can tell whether it is older or
 * newer than an archive. The entries cannot: granting and revoking a token restores the same text.
 *
 * .revisions/KEY.json has the highest revision that the directory knows, and a hash of that record's entry. It is durable
 * before an owner writes the record, and after a standby has applied it. So only another directory can have written a
 * record that exceeds it. An archive without an owner has no revisions; its standbys use the records' times.
 *
 * A deleted record leaves only its number, if that is the highest: in host.json, and before that in .revisions/deleted.json.
 * Numbers follow the clock, so a host.json that replaces a lost or damaged one has the present time there. To a directory that
 * has not noted that time, every missing record is then a deleted one.
 */
#include "host/backup/archive.h"
#include "platform/check.h"
#include "platform/reason.h"
#include <string.h>

#define DELETED "deleted"

static uint64_t larger(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

static uint64_t hash_of(const host_record *record)
{
    return record->state == HOST_COPIED ? pf_xxh64_of(record->entry.data, record->entry.length) | 1 : 0;
}

static sluice_status raise_note(pf_volume *catalog, const host_record *record, host_revision revision,
                                host_revision_note *note, sluice_error *err)
{
    const host_revision_note old = *note;
    *note = (host_revision_note){
        {larger(old.revision.term, revision.term), larger(old.revision.number, revision.number)}, hash_of(record)};
    if (memcmp(&old, note, sizeof old) == 0)
        return SLUICE_OK;
    return host_revision_file_write(catalog, record->key, note, err);
}

sluice_status host_revision_assign(const host_transfer *transfer, host_record *record, sluice_error *err)
{
    const uint64_t term = transfer->archive.writer.term;
    host_revision_note note;
    if (!term || record->listed)
        return SLUICE_OK;
    PF_TRY(host_revision_file_read(transfer->catalog, record->key, &note, err));
    const host_revision next = {term, larger(note.revision.number + 1, (uint64_t)pf_wall_us())};
    PF_TRY(note.revision.term && note.hash == hash_of(record)
               ? host_revision_files_sync(transfer->catalog, err) /* its writer may have died before that */
               : raise_note(transfer->catalog, record, next, &note, err));
    PF_ALWAYS(note.revision.term > 0 && note.hash == hash_of(record));
    record->revision = note.revision;
    return SLUICE_OK;
}

static host_revision revision_of(const host_record *record)
{
    return record->revision.term ? record->revision : (host_revision){0, (uint64_t)record->time_us};
}

sluice_status host_revision_adopt(pf_volume *catalog, const host_record *record, sluice_error *err)
{
    host_revision_note note;
    PF_TRY(host_revision_file_read(catalog, record->key, &note, err));
    return raise_note(catalog, record, revision_of(record), &note, err);
}

sluice_status host_revision_is_newer(pf_volume *catalog, const host_record *record, bool *ret_newer, sluice_error *err)
{
    const host_revision revision = revision_of(record);
    host_revision_note note;
    PF_TRY(host_revision_file_read(catalog, record->key, &note, err));
    const bool comparable = revision.term || (!note.revision.term && note.revision.number);
    *ret_newer = comparable && (revision.term > note.revision.term || revision.number > note.revision.number);
    return SLUICE_OK;
}

sluice_status host_fail_outdated(sluice_error *err)
{
    pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER, "the backup has changes that this host's directory lacks");
    pf_hint(err, "follow the primary with `sluice serve --config FILE --standby`; if there is none, stop this host and "
                 "run `sluice host restore --take-over`");
    return SLUICE_FENCED;
}

sluice_status host_revision_check(pf_volume *catalog, const host_record *record, sluice_error *err)
{
    bool newer = false, matters = record->state == HOST_COPIED;
    if (!matters) /* the record of a removed graph may outlive its note */
        PF_TRY(pf_is_there(catalog, record->key, &matters, err));
    if (matters && record->revision.term)
        PF_TRY(host_revision_is_newer(catalog, record, &newer, err));
    return newer ? host_fail_outdated(err) : SLUICE_OK;
}

sluice_status host_revision_prepare_deleted(const host_transfer *transfer, sluice_error *err)
{
    PF_TRY(host_transfer_lock(transfer, DELETED, err));
    const sluice_status status = host_revision_file_create(transfer->catalog, DELETED, err);
    host_transfer_unlock(transfer, DELETED);
    return status;
}

sluice_status host_revision_note_deleted(const host_transfer *transfer, uint64_t number, sluice_error *err)
{
    const host_record all = {.key = DELETED, .revision = {transfer->archive.writer.term, number}};
    if (!number || !all.revision.term)
        return SLUICE_OK;
    PF_TRY(host_transfer_lock(transfer, DELETED, err));
    const sluice_status status = host_revision_adopt(transfer->catalog, &all, err);
    host_transfer_unlock(transfer, DELETED);
    PF_TRY(status);
    return host_revision_files_sync(transfer->catalog, err); /* an earlier writer may have died before that */
}

sluice_status host_revision_assume_deleted(host_transfer *transfer, sluice_error *err)
{
    host_revision_note note;
    PF_TRY(host_revision_file_read(transfer->catalog, DELETED, &note, err));
    transfer->archive.deleted = larger(note.revision.number + 1, (uint64_t)pf_wall_us());
    return SLUICE_OK;
}

/* Unless another directory has deleted a later revision, the archive has lost the record, or is older than the graph. */
sluice_status host_revision_check_removed(const host_transfer *transfer, const char *key, sluice_error *err)
{
    host_revision_note note, deleted;
    PF_TRY(host_revision_file_read(transfer->catalog, key, &note, err));
    PF_TRY(host_revision_file_read(transfer->catalog, DELETED, &deleted, err));
    const uint64_t known = larger(note.revision.number, deleted.revision.number);
    return note.hash && known < transfer->archive.deleted ? host_fail_outdated(err) : SLUICE_OK;
}
