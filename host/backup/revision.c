/*
 * Revisions order the versions of a record (host/backup/archive.h), so that a directory can tell whether it is older or
 * newer than an archive. The entries cannot: granting and revoking a token restores the same text.
 *
 * .revisions/KEY.json has the highest revision that the directory knows, and a hash of that record's entry. It is durable
 * before an owner writes the record, and after a standby has applied it. So only another directory can have written a
 * record that exceeds it. An archive without an owner has no revisions; its standbys use the records' times.
 *
 * A deleted record leaves only its number, if that is the highest: in host.json, and before that in .revisions/deleted.json.
 */
#include "host/backup/archive.h"
#include "host/disk/entry.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/fragment/table_files.h"

#define NOTE_MAX 256u
#define DELETED  "deleted"

typedef struct revision_note { /* zero: none */
    host_revision revision;
    uint64_t hash; /* 0: the record has no live graph */
} revision_note;

/* A damaged note counts as missing, which makes the directory the older side. */
static sluice_status read_note(pf_volume *catalog, const char *key, revision_note *ret_note, sluice_error *err)
{
    host_entry_name id;
    pf_buffer text = {0};
    cJSON *document = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_entry_read(catalog, host_entry_file(HOST_REVISIONS "/", key, id), NOTE_MAX, &text, err));
    PF_GOTO(status, done, text.length ? st_json_parse(text.data, text.length, &document, err) : SLUICE_CORRUPT);
    PF_GOTO(status, done, st_json_get_u64(document, "term", &ret_note->revision.term, err));
    PF_GOTO(status, done, st_json_get_u64(document, "number", &ret_note->revision.number, err));
    status = st_json_get_u64(document, "hash", &ret_note->hash, err);
done:
    st_json_free(document);
    pf_buffer_free(&text);
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    *ret_note = (revision_note){0};
    return SLUICE_OK;
}

static uint64_t larger(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

static uint64_t hash_of(const host_record *record)
{
    return record->state == HOST_COPIED ? pf_xxh64_of(record->entry.data, record->entry.length) | 1 : 0;
}

static sluice_status raise_note(pf_volume *catalog, const host_record *record, host_revision revision,
                                revision_note *note, sluice_error *err)
{
    const revision_note old = *note;
    host_entry_name id;
    pf_buffer text = {0};
    *note = (revision_note){{larger(old.revision.term, revision.term), larger(old.revision.number, revision.number)},
                            hash_of(record)};
    if (memcmp(&old, note, sizeof old) == 0)
        return SLUICE_OK;
    PF_TRY(st_directory_make(catalog, HOST_REVISIONS, err));
    PF_TRY(pf_sync_dir(catalog, "", err));
    sluice_status status =
        pf_buffer_append_format(&text, err, "{\"term\":\"%llu\",\"number\":\"%llu\",\"hash\":\"%llu\"}\n",
                                (unsigned long long)note->revision.term, (unsigned long long)note->revision.number,
                                (unsigned long long)note->hash);
    if (status == SLUICE_OK)
        status = host_entry_write(catalog, host_entry_file(HOST_REVISIONS "/", record->key, id), &text, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_revision_assign(const host_transfer *transfer, host_record *record, sluice_error *err)
{
    const uint64_t term = transfer->archive.writer.term;
    revision_note note;
    if (!term || record->listed)
        return SLUICE_OK;
    PF_TRY(read_note(transfer->catalog, record->key, &note, err));
    const host_revision next = {term, larger(note.revision.number + 1, (uint64_t)pf_wall_us())};
    PF_TRY(note.revision.term && note.hash == hash_of(record)
               ? pf_sync_dir(transfer->catalog, HOST_REVISIONS, err) /* its writer may have died before that */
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
    revision_note note;
    PF_TRY(read_note(catalog, record->key, &note, err));
    return raise_note(catalog, record, revision_of(record), &note, err);
}

sluice_status host_revision_is_newer(pf_volume *catalog, const host_record *record, bool *ret_newer, sluice_error *err)
{
    const host_revision revision = revision_of(record);
    revision_note note;
    PF_TRY(read_note(catalog, record->key, &note, err));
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

sluice_status host_revision_note_deleted(const host_transfer *transfer, uint64_t number, sluice_error *err)
{
    const host_record all = {.key = DELETED, .revision = {transfer->archive.writer.term, number}};
    if (!number || !all.revision.term)
        return SLUICE_OK;
    PF_TRY(host_transfer_lock(transfer, DELETED, err));
    const sluice_status status = host_revision_adopt(transfer->catalog, &all, err);
    host_transfer_unlock(transfer, DELETED);
    PF_TRY(status);
    return pf_sync_dir(transfer->catalog, HOST_REVISIONS, err); /* an earlier writer may have died before that */
}

/* Unless another directory has deleted a later revision, the archive has lost the record, or is older than the graph. */
sluice_status host_revision_check_removed(const host_transfer *transfer, const char *key, sluice_error *err)
{
    revision_note note, deleted;
    PF_TRY(read_note(transfer->catalog, key, &note, err));
    PF_TRY(read_note(transfer->catalog, DELETED, &deleted, err));
    const uint64_t known = larger(note.revision.number, deleted.revision.number);
    return note.hash && known < transfer->archive.deleted ? host_fail_outdated(err) : SLUICE_OK;
}
