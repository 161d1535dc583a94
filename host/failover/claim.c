/*
 * A new term for the directory that owns an archive already (host/backup/archive.h).
 *
 * Nothing in a directory distinguishes it from its disk image. So each start of a primary claims the archive:
 *
 *   1. the keys that changed last are compared. Most outdated directories stop here, without disturbing a running primary
 *   2. host.json gets the next term, with the directory's term as "previous"
 *   3. each record's term is raised, then its copy's, and the key is compared
 *   4. term.json gets the term
 *   5. the first publication of changes removes "previous"
 *
 * Only then does it copy. So it has all that any twin has acknowledged, and no twin acknowledges anything more. Unlike a
 * promotion, a claim changes no graph of the directory, whose uncopied commits thus survive.
 *
 * Until step 5, any directory in the previous term may claim again: this one after a crash, or the original whose write has made
 * this one outdated. So a failed claim does not leave both fenced.
 *
 * A key whose own objects fail is passed over, so that the others are copied. That is safe because each of its rounds
 * raises its terms too, and refuses a copy or record that is ahead. A pending key is left to its takeover (tenant.c).
 */
#include "host/disk/pending.h"
#include "host/failover/failover.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/s3/s3.h"

static sluice_status compare_rows(const host_transfer *transfer, const host_record *record, sluice_error *err)
{
    char *path = host_transfer_path(transfer, record->key), *copy = host_archive_copy(&transfer->archive, record->key);
    bool ahead = false;
    sluice_status status = path && copy ? SLUICE_OK : pf_fail_memory(err);
    if (status == SLUICE_OK)
        status = co_copy_claim(copy, transfer->archive.writer.term, record->min_term,
                               record->state == HOST_COPIED && !pf_is_s3_url(path) ? path : NULL, &ahead, err);
    free(path);
    free(copy);
    return ahead ? host_fail_outdated(err) : status;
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
static sluice_status compare_record_and_rows(host_transfer *transfer, const char *key, sluice_error *err)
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
    PF_TRY(excuse_damage(compare_rows(transfer, &record, err), err));
    return SLUICE_OK;
}

/* Only a comparison can show that the directory is outdated, so one that an outage has interrupted is repeated. */
static sluice_status compare_key(host_transfer *transfer, const char *key, sluice_error *err)
{
    enum { TRIES = 2 };
    host_pending pending;
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    for (unsigned tries = 0; !pending.marked && tries < TRIES; tries++) {
        const sluice_status status = compare_record_and_rows(transfer, key, err);
        if (status == SLUICE_OK)
            break;
        if (status == SLUICE_WRITER_BUSY || status == SLUICE_LIVE_WRITER_CONTENTION) /* a twin is at work */
            return status;
        PF_TRY(host_check_key_at_fault(transfer, err));
        pf_error_clear(err);
    }
    return transfer->archive.writer.term ? PF_FAILPOINT(HOST_PROMOTE_AFTER_RAISE, err) : SLUICE_OK;
}

static void ignore_failure(const char *key, const char *name, const sluice_error *error)
{
    (void)key, (void)name, (void)error;
}

typedef enum pass_kind { READ_CHANGED, READ_ALL, RAISE_ALL } pass_kind;

static sluice_status compare_keys(const host_transfer *transfer, pass_kind kind, bool *ret_outdated, sluice_error *err)
{
    host_backup_call call = {.failed = ignore_failure}; /* the first is returned */
    host_transfer pass = *transfer;
    pass.call = &call;
    PF_ALWAYS(kind != RAISE_ALL || (transfer->lock_held && transfer->archive.writer.term > 0));
    if (kind != RAISE_ALL)
        pass.archive.writer = (host_owner){0};
    PF_TRY((kind == READ_CHANGED ? host_keys_each_changed : host_keys_each)(&pass, compare_key, err));
    *ret_outdated = call.report.failed > 0 && pass.first.code == SLUICE_FENCED;
    if (call.report.failed == 0 || *ret_outdated)
        return SLUICE_OK;
    *err = pass.first;
    return err->code;
}

sluice_status host_claim_compare(const host_transfer *transfer, bool raises, bool *ret_outdated, sluice_error *err)
{
    return compare_keys(transfer, raises ? RAISE_ALL : READ_ALL, ret_outdated, err);
}

sluice_status host_claim(host_transfer *transfer, bool *ret_outdated, sluice_error *err)
{
    PF_TRY(compare_keys(transfer, READ_CHANGED, ret_outdated, err));
    if (*ret_outdated)
        return SLUICE_OK;
    PF_TRY(host_term_begin(transfer, HOST_PRIMARY, err));
    PF_TRY(compare_keys(transfer, RAISE_ALL, ret_outdated, err));
    if (*ret_outdated)
        return SLUICE_OK;
    PF_ALWAYS(transfer->lock_held && transfer->archive.writer.term == transfer->archive.owner.term);
    PF_TRY(
        host_standing_write(transfer, &(host_standing){.role = HOST_PRIMARY, .owner = transfer->archive.writer}, err));
    return PF_FAILPOINT(HOST_PROMOTE_BEFORE_ADMIT, err);
}
