/*
 * The takeover of one key, which is the unit of failure in a promotion (host/failover/failover.h).
 *
 * Each attempt raises the record's term, then the copy's, and only then fetches. If any step fails, the key is pending
 * (host/disk/pending.h), and this host acknowledges nothing for it. So it does no harm if the previous owner still does:
 * the attempt that finally succeeds locks that owner out first, and fetches those writes too.
 */
#include "host/backup/withdrawals.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/failover/failover.h"
#include "host/failover/withdraw.h"
#include "platform/check.h"
#include "platform/s3/store_failure.h"

/* The entry reserves the graph's name, and lets its clients and its operator see the failure. */
sluice_status host_provide_entry(host_transfer *transfer, const char *key, sluice_error *err)
{
    host_record record;
    host_document document;
    pf_buffer text = {0};
    const bool usable = host_record_load(&transfer->archive, key, &record, &document, &(sluice_error){0}) == SLUICE_OK;
    sluice_status status = host_entry_read(transfer->catalog, key, HOST_ENTRY_MAX, &text, err);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND)
        goto done;
    if (usable && record.state == HOST_COPIED && !record.listed) {
        status = host_standby_write_entry(transfer, &record, &text, err);
    } else if (!usable && status == SLUICE_NOT_FOUND) {
        PF_GOTO(status, done, host_document_encode(key, NULL, NULL, &text, err));
        PF_GOTO(status, done, host_revision_file_create(transfer->catalog, key, err));
        status = host_entry_write(transfer->catalog, key, &text, err);
        transfer->relists = true;
    } else {
        status = SLUICE_OK;
    }
done:
    host_document_free(&document);
    pf_buffer_free(&record.entry);
    pf_buffer_free(&text);
    return status;
}

static sluice_status degrade(host_transfer *transfer, const char *key, const sluice_error *cause, sluice_error *err)
{
    host_pending pending;
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    if (cause->code == SLUICE_NO_SPACE || cause->code == SLUICE_QUOTA) /* the other graphs need the room */
        PF_TRY(host_archive_evict(&transfer->archive, key, err));
    PF_TRY(host_pending_mark(transfer->catalog, key, cause, err));
    return pending.revoked || host_transfer_listed(transfer, key) ? SLUICE_OK : host_provide_entry(transfer, key, err);
}

/* A fetch would drop a graph whose record is missing or removed. But the record of a degraded graph can only have been lost,
 * or have been removed by this host, whose operator has now restored the graph. */
static sluice_status prepare_retry(host_transfer *transfer, const char *key, const host_pending *pending,
                                   sluice_error *err)
{
    host_record record;
    PF_TRY(host_document_lock(transfer, key, err)); /* the recorder may still be writing the removal */
    sluice_status status = host_record_read(&transfer->archive, key, &record, err);
    if (status == SLUICE_NOT_FOUND && !pf_is_store_failure(err))
        status = host_fail_lost_record(key, err);
    /* The removal has adopted the record's revision without applying its entry. */
    if (status == SLUICE_OK && pending->removed && (record.state == HOST_COPIED || record.state == HOST_REMOVED))
        status = host_reduce_to_record(transfer, &record, err);
    if (status == SLUICE_OK && pending->removed && record.state == HOST_REMOVED) {
        record.state = HOST_COPIED;
        PF_GOTO(status, done, host_revision_assign(transfer, &record, err));
        status = host_record_write(&transfer->archive, &record, err);
    }
    if (status == SLUICE_OK && pending->removed)
        status = host_pending_set_removed(transfer->catalog, key, false, err);
done:
    host_document_unlock(transfer, key);
    pf_buffer_free(&record.entry);
    return status;
}

/* Leaves in the record only the access that the entry grants too. The standbys need that even if the copy stays unusable. */
static sluice_status publish_revocations(host_transfer *transfer, const char *key, sluice_error *err)
{
    host_record record;
    pf_buffer entry = {0};
    sluice_status status;
    PF_GOTO(status, done, host_record_raise(&transfer->archive, key, &record, err));
    if (record.state == HOST_COPIED) {
        PF_GOTO(status, done, host_withdraw_tokens(transfer, key, err));
        PF_GOTO(status, done, host_revocations_apply(transfer, &record, &entry, err));
        PF_GOTO(status, done, host_revision_adopt(transfer->catalog, &record, err));
        host_record reduced = record;
        reduced.entry = entry;
        PF_GOTO(status, done, host_revision_assign(transfer, &reduced, err));
        PF_GOTO(status, done, host_record_write(&transfer->archive, &reduced, err));
    }
    status = host_pending_set_revoked(transfer->catalog, key, false, err);
done:
    pf_buffer_free(&entry);
    pf_buffer_free(&record.entry);
    return status;
}

/* Returns the error that the attempt ends with. */
static sluice_status handle_failure(host_transfer *transfer, const char *key, sluice_error *failure)
{
    sluice_error error = {0};
    host_link_close(transfer->link);
    PF_TRY(host_check_key_at_fault(transfer, failure));
    if (degrade(transfer, key, failure, &error) == SLUICE_OK)
        transfer->call->degraded++;
    else
        *failure = error;
    return failure->code;
}

sluice_status host_take_over_key(host_transfer *transfer, const char *key, sluice_error *err)
{
    PF_ALWAYS(transfer->restores && transfer->archive.writer.term > 0);
    return host_standby_fetch(transfer, key, err) == SLUICE_OK ? SLUICE_OK : handle_failure(transfer, key, err);
}

static sluice_status retry_key(host_transfer *transfer, const char *key, const host_pending *pending, bool has_entry,
                               sluice_error *err)
{
    if (has_entry && (pending->removed || pending->cause.code != SLUICE_OK) &&
        prepare_retry(transfer, key, pending, err) != SLUICE_OK)
        return handle_failure(transfer, key, err);
    if (has_entry && pending->revoked && publish_revocations(transfer, key, err) != SLUICE_OK)
        return handle_failure(transfer, key, err);
    PF_TRY(host_take_over_key(transfer, key, err));
    return host_term_admit_key(transfer, key, err);
}

sluice_status host_take_over_pending(host_transfer *transfer, const char *key, sluice_error *err)
{
    const bool restores = transfer->restores;
    host_pending pending;
    host_entry_name entry;
    bool has_entry = false;
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    if (pending.marked)
        PF_TRY(host_entry_settle(transfer->catalog, key, err));
    PF_TRY(pf_is_there(transfer->catalog, host_entry_file(key, HOST_LIVE, entry), &has_entry, err));
    if (!pending.marked || (pending.removed && !has_entry)) { /* a round copies the removal */
        transfer->call->report.graphs += has_entry || host_transfer_listed(transfer, key);
        return SLUICE_OK;
    }
    host_link_close(transfer->link); /* a link has one direction */
    transfer->restores = true;
    const sluice_status status = retry_key(transfer, key, &pending, has_entry, err);
    host_link_close(transfer->link);
    transfer->restores = restores;
    return status;
}
