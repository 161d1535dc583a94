/*
 * The promotion of a standby, and the takeover by a restore (host/backup/backup.h). Under the directory's lock for backups:
 *
 *   1. the directory becomes a standby, so no host admits writes to it. If its disk is too full, the promotion ends here (room.c)
 *   2. host.json gets the new owner. From here on the old one completes no new record
 *   3. the records are listed
 *   4. each record's term is raised, then its copy's. Nothing of that key changes any more, and it is fetched.
 *      A key that fails is marked as pending instead (tenant.c)
 *   5. host.json is checked again, and the directory becomes the primary
 *   6. the keys that step 4 has deferred are taken over
 *
 * Step 4 costs four requests for each key. So a running host with many graphs defers the idle ones by marking them as pending.
 * Its copiers take part in step 6, first for the graphs that requests wait for (host/socket/park.c), and complete it if this process dies.
 *
 * Each graph that is served has all that the old owner ever copied. After a crash before step 5 the directory is still a standby,
 * and a repetition takes the next term. A repetition on the primary retries the pending keys.
 * A running standby goes on fetching meanwhile, under the same locks of keys.
 */
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/failover/announce.h"
#include "host/failover/failover.h"
#include "platform/check.h"
#include "platform/s3/store_failure.h"

#define EAGER_KEYS 64 /* with no more graphs than this, none is deferred; else half as many recent ones are not */

sluice_status host_promotion_check(const host_transfer *transfer, bool restores, sluice_error *err)
{
    const host_owner *owner = &transfer->archive.owner;
    host_standing standing;
    if (!transfer->config.directory) {
        pf_fail(err, SLUICE_USAGE, "a host needs a directory to own a backup");
        pf_hint(err, "set \"directory\" in the configuration");
        return SLUICE_USAGE;
    }
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.role == HOST_STANDBY || host_standing_owns(&standing, owner))
        return SLUICE_OK;
    if (!restores && standing.owner.term && owner->term)
        return host_fail_taken_over(owner->term, err);
    if (restores && !host_transfer_host_runs(transfer))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "this host is not a standby of the backup");
    pf_hint(
        err,
        "start it with `sluice serve --config FILE --standby`, or stop it and run `sluice host restore --take-over`");
    return SLUICE_USAGE;
}

/* An owner that does not run may be an old snapshot, or a twin. */
static sluice_status admit_candidate(const host_transfer *transfer, bool restores, sluice_error *err)
{
    host_standing standing;
    PF_TRY(host_promotion_check(transfer, restores, err));
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.role == HOST_STANDBY || !host_standing_owns(&standing, &transfer->archive.owner) ||
        host_transfer_host_runs(transfer))
        return SLUICE_OK;
    return host_standby_hold(transfer, &standing, !restores || transfer->config.backup.lag_ms == 0, err);
}

static bool has_changed_recently(const host_changes *changes, const char *key, size_t most)
{
    pf_id id;
    bool found = !pf_id_parse(key, &id);
    for (size_t i = 0; i < changes->count && i < most; i++)
        found |= pf_id_equal(&changes->items[changes->count - 1 - i].key, &id);
    return found;
}

/* A key without an entry is never deferred, since nothing would reserve its graph's name. */
static sluice_status sort_key(host_transfer *transfer, const char *key, size_t recent, pf_buffer *eager,
                              pf_buffer *deferred, sluice_error *err)
{
    host_entry_name entry;
    bool has_entry = false;
    PF_TRY(pf_is_there(transfer->catalog, host_entry_file(key, HOST_LIVE, entry), &has_entry, err));
    if (!has_entry || has_changed_recently(&transfer->archive.changes, key, recent))
        return pf_buffer_append(eager, key, PF_ID_TEXT, err);
    PF_TRY(host_pending_mark(transfer->catalog, key, NULL, err));
    return pf_buffer_append(deferred, key, PF_ID_TEXT, err);
}

/* An entry without files may come from an earlier attempt, which has not looked for lost records. */
static sluice_status count_graph(void *count, const host_entry *entry, sluice_error *err)
{
    (void)err;
    *(size_t *)count += entry->live && entry->directory;
    return SLUICE_OK;
}

/* Steps 3 and 4. `graphs`: those that the directory had before the promotion. */
static sluice_status take_or_defer_keys(host_transfer *transfer, size_t graphs, pf_buffer *deferred, sluice_error *err)
{
    const size_t most = (size_t)pf_test_switch("SLUICE_TEST_EAGER_KEYS", EAGER_KEYS);
    pf_buffer keys = {0}, eager = {0};
    PF_TRY(host_pending_clear_all(transfer->catalog, err));
    if (graphs == 0) { /* it has no entry that would reveal a lost record, and reads every object anyway */
        PF_TRY(host_keys_each(transfer, host_take_over_key, err));
        return host_keys_each_unrecorded(transfer, host_take_over_key, err);
    }
    if (graphs <= most || !transfer->config.backup.lag_ms || !host_transfer_host_runs(transfer))
        return host_keys_each(transfer, host_take_over_key, err);
    sluice_status status = host_standby_keys(transfer, &keys, err);
    for (size_t at = 0; status == SLUICE_OK && at < keys.length; at += PF_ID_TEXT)
        status = sort_key(transfer, (const char *)keys.data + at, most / 2, &eager, deferred, err);
    if (status == SLUICE_OK)
        status = host_keys_each_of(transfer, &eager, host_take_over_key, err);
    pf_buffer_free(&keys);
    pf_buffer_free(&eager);
    return status;
}

/* A store that serves host.json may still refuse every write. */
static bool may_admit(const host_transfer *transfer, const pf_buffer *deferred)
{
    const host_backup_call *call = transfer->call;
    return call->report.failed == call->degraded &&
           (call->report.graphs > 0 || deferred->length > 0 || !pf_is_store_failure(&transfer->first));
}

static sluice_status take_over(host_transfer *transfer, host_standing *standing, pf_buffer *deferred, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    bool outdated = true;
    size_t graphs = 0;
    PF_ALWAYS(transfer->lock_held && standing->role == HOST_STANDBY);
    if (standing->held && !host_standing_owns(standing, &archive->owner))
        PF_TRY(host_standby_hold(transfer, standing, false, err));
    PF_TRY(host_backup_describe(transfer, err));
    PF_TRY(host_entries_each(transfer->catalog, count_graph, &graphs, err));
    if (!standing->held) /* a held directory may have removals that the archive lacks, which this would undo */
        PF_TRY(host_promotion_reserve_room(transfer, err));
    PF_TRY(host_announce_term(transfer, err));
    standing->owner = archive->writer;
    if (standing->held)
        PF_TRY(host_claim_compare(transfer, true, &outdated, err));
    if (standing->held && outdated)
        PF_TRY(host_standby_hold(transfer, standing, false, err));
    PF_ALWAYS(outdated != standing->held); /* a held directory's own commits survive */
    PF_TRY(outdated ? take_or_defer_keys(transfer, graphs, deferred, err)
                    : host_pending_keys(transfer->catalog, deferred, err));
    PF_TRY(host_archive_check_writer(archive, err));
    return may_admit(transfer, deferred) ? host_term_admit(transfer, err)
                                         : host_transfer_check(transfer, "taken over", err);
}

/* While a claim is unfinished, the term may be a twin's, and the copiers retry afterwards. */
static sluice_status resume_as_primary(host_transfer *transfer, const host_standing *standing, pf_buffer *deferred,
                                       sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    PF_ALWAYS(standing->role == HOST_PRIMARY && host_standing_owns(standing, &archive->owner));
    PF_TRY(pf_sync_dir(transfer->catalog, "", err));
    if (standing->owner.term != archive->owner.term)
        return SLUICE_OK;
    PF_TRY(host_pending_keys(transfer->catalog, deferred, err));
    archive->writer = archive->owner;
    return SLUICE_OK;
}

static sluice_status become_primary(host_transfer *transfer, bool restores, pf_buffer *deferred, sluice_error *err)
{
    host_standing standing;
    (void)pf_raise_descriptors();
    PF_TRY(host_restore_configuration(transfer, err));
    PF_TRY(host_transfer_begin_despite_damage(transfer, err));
    PF_TRY(admit_candidate(transfer, restores, err));
    if (transfer->archive.volume) { /* it exists, so opening it for writing creates nothing */
        pf_volume_close(transfer->archive.volume);
        transfer->archive.volume = NULL;
        PF_TRY(pf_volume_open(transfer->archive.path, PF_WRITE, &transfer->archive.volume, err));
    }
    PF_TRY(host_standby_enter(transfer, &standing, err));
    return standing.role == HOST_STANDBY ? take_over(transfer, &standing, deferred, err)
                                         : resume_as_primary(transfer, &standing, deferred, err);
}

/* Makes a running host read its role and its marks. */
static sluice_status notify_host(const host_transfer *transfer, sluice_error *err)
{
    st_tree *reply = NULL;
    const st_node *result = NULL;
    const sluice_status status = host_transfer_ask(transfer, "show_backup", NULL, NULL, &reply, &result, err);
    st_tree_free(reply);
    if (status != SLUICE_OK)
        pf_hint(err, "the host is promoted, but its supervisor has not confirmed that: run the command again");
    return status;
}

/* Step 6. */
static sluice_status finish_promotion(host_transfer *transfer, const pf_buffer *deferred, sluice_error *err)
{
    const host_backup_call *call = transfer->call;
    PF_TRY(notify_host(transfer, err));
    if (deferred->length > 0 && !call->supervised) { /* else no caller waits for them, and the copiers suffice */
        transfer->yields = true;
        PF_TRY(host_keys_each_of(transfer, deferred, host_take_over_pending, err));
        PF_TRY(notify_host(transfer, err));
    }
    const sluice_status status = host_transfer_check(transfer, "taken over", err);
    if (status != SLUICE_OK && status != SLUICE_FENCED)
        pf_hint(
            err,
            "this host is the primary in term %llu for all other graphs. Remove the cause and run the command again, "
            "restore each failed graph with `sluice host restore --config FILE --graph NAME` and --at or --from, or "
            "remove it",
            (unsigned long long)call->term);
    return status;
}

/* Adds to an error whether the host is promoted, and whether the previous owner is locked out. */
static void describe_outcome(const host_archive *archive, bool promoted, sluice_error *err)
{
    const sluice_error cause = *err;
    const bool swapped = archive->writer.term && archive->writer.term == archive->owner.term;
    const bool unknown = archive->writer.term && !swapped && cause.code != SLUICE_FENCED;
    const size_t length = strlen(cause.details);
    pf_details(err, "{\"promoted\":%s,\"fenced\":%s%s%s", promoted ? "true" : "false",
               promoted || swapped ? "true"
               : unknown           ? "null"
                                   : "false",
               length > 2 ? "," : "}", length > 2 ? cause.details + 1 : "");
    if (promoted)
        err->committed = SLUICE_TRUE;
    else
        pf_hint(err, "%.380s%s%s", cause.hint, *cause.hint ? ". " : "",
                unknown    ? "The previous primary may be fenced, so repeat the promotion"
                : !swapped ? "This attempt has fenced no host"
                : cause.code == SLUICE_FENCED
                    ? "The previous primary is fenced"
                    : "The previous primary is fenced, so no host takes writes until a promotion succeeds");
}

sluice_status host_promote(host_backup_call *call, bool restores, sluice_error *err)
{
    host_transfer transfer = {.call = call, .restores = true};
    pf_buffer deferred = {0};
    sluice_status status = become_primary(&transfer, restores, &deferred, err);
    const bool promoted = status == SLUICE_OK;
    host_announce_end(&transfer, promoted);
    if (promoted) {
        call->term = transfer.archive.owner.term;
        status = finish_promotion(&transfer, &deferred, err);
    }
    if (status != SLUICE_OK)
        describe_outcome(&transfer.archive, promoted, err);
    pf_buffer_free(&deferred);
    host_transfer_end(&transfer);
    return status;
}
