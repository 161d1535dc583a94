/* Tells the failure of one key from that of the archive, and a lost record from a deleted one (host/failover/failover.h). */
#include "host/disk/entry.h"
#include "host/failover/failover.h"
#include "store/bucket/owner.h"
#include "store/graph/format.h"

sluice_status host_check_key_at_fault(const host_transfer *transfer, sluice_error *failure)
{
    const host_archive *archive = &transfer->archive;
    host_archive probe = {0};
    sluice_error error = {0};
    if (failure->code == SLUICE_FENCED || failure->code == SLUICE_CANCELLED)
        return failure->code;
    const sluice_status status = archive->writer.term ? host_archive_check_writer(archive, &error)
                                                      : host_archive_open(archive->path, PF_READ, &probe, &error);
    host_archive_close(&probe);
    if (status != SLUICE_OK)
        *failure = error;
    return status;
}

sluice_status host_fail_lost_record(const char *key, sluice_error *err)
{
    return pf_fail(err, SLUICE_NOT_FOUND, "the backup has lost its records/%s.json", key);
}

/* A deletion removes the record last, and no late swap brings a CLAIM back. */
sluice_status host_check_record_deleted(const host_archive *archive, const char *key, sluice_error *err)
{
    host_entry_name copy, marker;
    bool remains = false;
    (void)host_entry_file("graphs/", key, copy);
    if (archive->volume) {
        PF_TRY(pf_is_there(archive->volume, host_entry_file(copy, "/" ST_FORMAT_FILE, marker), &remains, err));
    } else {
        pf_object_request probe = {.verb = PF_OBJECT_HEAD, .key = host_entry_file(copy, "/" ST_BUCKET_CLAIM, marker)};
        PF_TRY(pf_objects_run(archive->objects, &probe, 1, err));
        remains = probe.outcome == PF_OBJECT_DONE;
    }
    return remains ? host_fail_lost_record(key, err) : SLUICE_OK;
}
