/*
 * The promotion of a standby, and the takeover by a restore (host/backup/backup.h). Under the directory's lock for backups:
 *
 *   1. the directory becomes a standby, so no host admits writes to it
 *   2. host.json gets the new owner. From here on the old one completes no new record
 *   3. the records are listed
 *   4. each record's term is raised, then its copy's. Nothing of that key changes any more, and it is fetched
 *   5. host.json is checked again, and the directory becomes the primary
 *
 * So the directory has all that the old owner ever copied. After a crash it is still a standby, and a repetition takes
 * the next term. A running standby goes on fetching meanwhile, under the same locks of keys.
 */
#include "host/failover/announce.h"
#include "host/failover/failover.h"
#include "platform/check.h"

static sluice_status admit_candidate(const host_transfer *transfer, bool restores, sluice_error *err)
{
    const host_owner *owner = &transfer->archive.owner;
    host_standing standing;
    if (!transfer->catalog) {
        pf_fail(err, SLUICE_USAGE, "a host needs a directory to own a backup");
        pf_hint(err, "set \"directory\" in the configuration");
        return SLUICE_USAGE;
    }
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.role == HOST_STANDBY)
        return SLUICE_OK;
    const bool runs = host_transfer_host_runs(transfer);
    if (host_standing_owns(&standing, owner)) /* it may be an old snapshot, or a twin */
        return runs ? SLUICE_OK
                    : host_standby_hold(transfer, &standing, !restores || transfer->config.backup.lag_ms == 0, err);
    if (!restores && standing.owner.term && owner->term)
        return host_fail_taken_over(owner->term, err);
    if (restores && !runs)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "this host is not a standby of the backup");
    pf_hint(
        err,
        "start it with `sluice serve --config FILE --standby`, or stop it and run `sluice host restore --take-over`");
    return SLUICE_USAGE;
}

static sluice_status take_over(host_transfer *transfer, host_standing *standing, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    bool outdated = true;
    PF_ALWAYS(transfer->lock_held && standing->role == HOST_STANDBY);
    if (standing->held && !host_standing_owns(standing, &archive->owner))
        PF_TRY(host_standby_hold(transfer, standing, false, err));
    PF_TRY(host_backup_describe(transfer, err));
    PF_TRY(host_announce_term(transfer, err));
    standing->owner = archive->writer;
    if (standing->held)
        PF_TRY(host_claim_compare(transfer, true, &outdated, err));
    if (standing->held && outdated)
        PF_TRY(host_standby_hold(transfer, standing, false, err));
    if (outdated)
        PF_TRY(host_keys_each(transfer, host_standby_fetch, err));
    PF_TRY(host_archive_check_writer(archive, err));
    PF_TRY(host_transfer_check(transfer, "taken over", err));
    return host_term_admit(transfer, err);
}

static sluice_status promote(host_transfer *transfer, bool restores, sluice_error *err)
{
    host_standing standing;
    st_tree *reply = NULL;
    const st_node *result = NULL;
    const char *path = NULL;
    (void)pf_raise_descriptors();
    PF_TRY(host_restore_configuration(transfer, err));
    PF_TRY(host_transfer_begin(transfer, err));
    PF_TRY(admit_candidate(transfer, restores, err));
    if (transfer->archive.volume) { /* it exists, so opening it for writing creates nothing */
        PF_TRY(host_archive_place(&transfer->config, transfer->call->archive, &path, err));
        host_archive_close(&transfer->archive);
        PF_TRY(host_archive_open(path, PF_WRITE, &transfer->archive, err));
    }
    PF_TRY(host_standby_enter(transfer, &standing, err));
    PF_TRY(standing.role == HOST_STANDBY ? take_over(transfer, &standing, err)
                                         : pf_sync_dir(transfer->catalog, "", err));
    host_announce_end(transfer, true);
    transfer->call->term = transfer->archive.owner.term;
    sluice_status status =
        host_transfer_ask(transfer, "show_backup", NULL, NULL, &reply, &result, err); /* it reads its role */
    st_tree_free(reply);
    if (status != SLUICE_OK) {
        err->committed = SLUICE_TRUE;
        pf_hint(err, "the host is promoted, but its supervisor has not confirmed that: run the command again");
    }
    return status;
}

sluice_status host_promote(host_backup_call *call, bool restores, sluice_error *err)
{
    host_transfer transfer = {.call = call, .restores = true};
    sluice_status status = promote(&transfer, restores, err);
    host_announce_end(&transfer, false);
    host_transfer_end(&transfer);
    return status;
}
