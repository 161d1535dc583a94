/* See host/failover/contact.h. */
#include "host/failover/contact.h"
#include "host/failover/silence.h"
#include "platform/s3/s3.h"
#include "platform/s3/s3_stall.h"

static sluice_status check_deadline(void *context, sluice_error *err)
{
    const host_contact *contact = context;
    return pf_deadline_passed(contact->deadline)
               ? pf_fail(err, SLUICE_IO, "the object store did not answer in time for a heartbeat")
               : SLUICE_OK;
}

sluice_status host_contact_prepare(host_contact *contact, uint64_t interval_ms, sluice_error *err)
{
    host_archive *archive = &contact->archive;
    if (archive->volume && pf_volume_check_identity(archive->volume, NULL) != SLUICE_OK)
        host_archive_close(archive); /* the handle has followed a renamed directory */
    if (!archive->volume && !archive->objects) {
        host_archive_close(archive);
        PF_TRY(host_archive_attach(contact->path, contact->access, archive, err));
    }
    if (archive->objects) {
        pf_objects_while_waiting(archive->objects, check_deadline, contact);
        pf_s3_wait_out_stalls(archive->objects);
    }
    contact->deadline = pf_deadline_in_ms(host_silence_request_limit_ms((int64_t)interval_ms));
    return SLUICE_OK;
}

sluice_status host_contact_send(host_contact *contact, host_sender sender, const host_heartbeat *beat,
                                sluice_error *err)
{
    PF_TRY(host_contact_prepare(contact, beat->interval_ms, err));
    return host_heartbeat_write(&contact->archive, sender, beat, err);
}

uint64_t host_contact_count_retries(const host_contact *contact)
{
    return contact->archive.objects ? pf_objects_counts(contact->archive.objects).retries : 0;
}
