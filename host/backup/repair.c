/*
 * Repairs a copy on an object store that has lost objects (host/backup/archive.h).
 *
 * Some stores let a swap create a missing ROOT, so a ROOT may outlive its objects, or come from a replaced host. No round
 * would notice. The evidence is elsewhere:
 *
 *   no CLAIM, or no completed record    the copy is verified, and cleared if it is damaged
 *   a term below the record's min_term  it is cleared
 *
 * Clearing swaps an empty ROOT over the one that was read before the verification, so it never undoes a successor's work.
 * The evidence goes only after that swap, so a repair is repeated after a crash.
 */
#include "host/backup/archive.h"
#include "host/disk/entry.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"

static sluice_status repair(host_transfer *transfer, const host_record *record, pf_volume *copy, bool claimed,
                            sluice_error *err)
{
    const host_archive *archive = &transfer->archive;
    const bool recorded = record->state != HOST_NEW;
    if (!recorded && st_bucket_sequence(copy) == 0)
        return SLUICE_OK;
    st_bucket_own(copy, (st_term){true, archive->writer.term});
    sluice_status status =
        st_bucket_require_term(copy, recorded || claimed ? record->min_term : archive->writer.term, err);
    if (status == SLUICE_OK && !(recorded && claimed))
        status = host_copy_verify(archive, record, err);
    if (status == SLUICE_OK ? claimed : status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    PF_TRY(host_archive_check_writer(archive, err));
    if (transfer->link) /* it remembers the lost objects */
        host_link_close(transfer->link);
    transfer->repaired = recorded;
    if (status == SLUICE_OK)
        return st_bucket_prepare(copy, err);
    PF_ALWAYS(archive->writer.term > 0 && (status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND));
    PF_TRY(st_bucket_clear(copy, err));
    return PF_FAILPOINT(HOST_BACKUP_AFTER_DELETE, err);
}

sluice_status host_copy_repair(host_transfer *transfer, const host_record *record, sluice_error *err)
{
    const host_archive *archive = &transfer->archive;
    host_entry_name prefix, claim;
    pf_object_request probe = {
        .verb = PF_OBJECT_HEAD,
        .key = host_entry_file(host_entry_file("graphs/", record->key, prefix), "/" ST_BUCKET_CLAIM, claim)};
    pf_volume *copy = NULL;
    if (!archive->objects || !archive->writer.term)
        return SLUICE_OK;
    PF_TRY(pf_objects_run(archive->objects, &probe, 1, err));
    const bool claimed = probe.outcome == PF_OBJECT_DONE;
    /* A round checks min_term without a request, and its retry comes here with `changed`. */
    if (claimed && record->state != HOST_NEW && (!record->min_term || (transfer->link && !transfer->changed)))
        return SLUICE_OK;
    if (transfer->link && record->state == HOST_NEW) /* it may remember a lost ROOT */
        host_link_close(transfer->link);
    char *path = host_archive_copy(archive, record->key);
    sluice_status status = path ? st_bucket_open(path, PF_WRITE, &copy, err) : pf_fail_memory(err);
    if (status == SLUICE_OK)
        status = repair(transfer, record, copy, claimed, err);
    pf_volume_close(copy);
    free(path);
    return status;
}
