/*
 * A new term for the directory that owns an archive already (host/backup/archive.h).
 *
 * Nothing in a directory distinguishes it from its disk image. So each start of a primary claims the archive:
 *
 *   1. each key is compared. An outdated directory stops here, and has not disturbed a running primary
 *   2. host.json gets the next term
 *   3. each record's term is raised, then its copy's, and the key is compared again
 *
 * Only then does it copy. So it has all that any twin has acknowledged, and no twin acknowledges anything more. Unlike a
 * promotion, a claim changes no graph of the directory, whose uncopied commits thus survive.
 */
#include "host/backup/archive.h"
#include "platform/s3/s3.h"

static sluice_status compare_rows(const host_transfer *transfer, const char *key, sluice_error *err)
{
    char *path = host_transfer_path(transfer, key), *copy = host_archive_copy(&transfer->archive, key);
    sluice_status status = path && copy ? SLUICE_OK : pf_fail_memory(err);
    if (status == SLUICE_OK && !pf_is_s3_url(path))
        status = co_copy_check_continued(copy, path, err);
    free(path);
    free(copy);
    return status == SLUICE_ALREADY_EXISTS ? host_fail_outdated(err) : status;
}

/* One lost or damaged graph must not stop the copies of the others. Its own rounds report or repair it. */
static sluice_status excuse_damage(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT && status != SLUICE_UNSUPPORTED_FORMAT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* If the archive has a writer, it first raises the terms. */
static sluice_status compare_key(host_transfer *transfer, const char *key, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    host_record record;
    const sluice_status status = archive->writer.term ? host_record_raise(archive, key, &record, err)
                                                      : host_record_read(archive, key, &record, err);
    pf_buffer_free(&record.entry);
    PF_TRY(excuse_damage(status, err));
    if (status == SLUICE_NOT_FOUND)
        return host_revision_check_removed(transfer, key, err);
    PF_TRY(host_revision_check(transfer->catalog, &record, err));
    if (record.state == HOST_DELETING)
        return SLUICE_OK;
    if (archive->writer.term)
        PF_TRY(excuse_damage(host_copy_raise(archive, key, NULL, &(co_copy_state){0}, err), err));
    return record.state == HOST_COPIED ? excuse_damage(compare_rows(transfer, key, err), err) : SLUICE_OK;
}

static void ignore_failure(const char *key, const char *name, const sluice_error *error)
{
    (void)key, (void)name, (void)error;
}

sluice_status host_claim_compare(const host_transfer *transfer, bool raises, bool *ret_outdated, sluice_error *err)
{
    host_backup_call call = {.failed = ignore_failure}; /* the first is returned */
    host_transfer pass = *transfer;
    pass.call = &call;
    if (!raises)
        pass.archive.writer = (host_owner){0};
    PF_TRY(host_keys_each(&pass, compare_key, err));
    *ret_outdated = call.report.failed > 0 && pass.first.code == SLUICE_FENCED;
    if (call.report.failed == 0 || *ret_outdated)
        return SLUICE_OK;
    *err = pass.first;
    return err->code;
}

sluice_status host_claim(host_transfer *transfer, bool *ret_outdated, sluice_error *err)
{
    PF_TRY(host_claim_compare(transfer, false, ret_outdated, err));
    if (*ret_outdated)
        return SLUICE_OK;
    PF_TRY(host_term_begin(transfer, HOST_PRIMARY, err));
    return host_claim_compare(transfer, true, ret_outdated, err);
}
