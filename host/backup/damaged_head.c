/*
 * Lets an operator's backup, restore or promotion go on although host.json is damaged (host/backup/archive.h). A host
 * never does so by itself, since it cannot tell whether it has been replaced.
 *
 * The archive's handle gets stand-ins for the members of host.json:
 *
 *   directory       this directory's id, if the damaged text, its term.json or its graphs show that the archive is its.
 *                   A new directory takes the id in that text, so that the other hosts can still follow
 *   term            the highest of the records and of the directory
 *   time            the earliest of the records
 *   deleted         the present time, from the new term on (revision.c)
 *   configuration   none. The damaged one is never used
 *
 * A restore writes nothing. A backup replaces host.json like a lost one, unless a record has a higher term than its
 * directory. A promotion replaces it in its ordinary swap. The lost term may exceed that of every record, by one for each
 * interrupted start or promotion. So the new term skips more than any count of those, whatever the clock shows. It also skips
 * the time in seconds, and thus exceeds the term of an earlier such promotion that has reached no record.
 */
#include "host/backup/archive.h"
#include <stdlib.h>
#include <string.h>

static sluice_status find_shared_key(host_transfer *transfer, bool *ret_found, sluice_error *err)
{
    pf_buffer keys = {0};
    sluice_status status = host_record_keys(&transfer->archive, &keys, err);
    for (size_t at = 0; status == SLUICE_OK && !*ret_found && at < keys.length; at += PF_ID_TEXT)
        status = pf_is_there(transfer->catalog, (const char *)keys.data + at, ret_found, err);
    pf_buffer_free(&keys);
    return status;
}

/* A graph keeps its key when it moves to another host, so keys count only in the configured destination. */
static sluice_status check_is_own(host_transfer *transfer, const pf_id *salvaged, bool *ret_own, sluice_error *err)
{
    const host_config *config = &transfer->config;
    const bool is_configured = config->backup.destination && !host_backup_is_elsewhere(config, transfer->call);
    const bool has_id = !pf_id_is_nil(&transfer->directory);
    host_standing standing;
    *ret_own = pf_id_equal(salvaged, &transfer->directory) && (has_id || !transfer->catalog);
    if (*ret_own || !has_id || !is_configured)
        return SLUICE_OK;
    PF_TRY(host_standing_read(transfer->catalog, config, &standing, err));
    *ret_own = standing.stored;
    return *ret_own ? SLUICE_OK : find_shared_key(transfer, ret_own, err);
}

/* The directory is still the owner unless a record shows a later one. Any other owner gets an id that no host has. */
static sluice_status stand_in_for_restore(host_transfer *transfer, bool is_own, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    host_standing standing;
    host_remains remains;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    PF_TRY(host_archive_survey(archive, &remains, err));
    const bool was_owner = is_own && standing.stored && (standing.role == HOST_PRIMARY || standing.held);
    if (was_owner && standing.owner.term >= remains.term)
        archive->owner = standing.owner;
    else if (remains.term)
        archive->owner = (host_owner){.id = pf_id_new(), .term = remains.term};
    archive->time_us = remains.time_us;
    archive->configuration = strdup("{}"); /* the built-in defaults expire no history */
    return archive->configuration ? SLUICE_OK : pf_fail_memory(err);
}

sluice_status host_transfer_begin_despite_damage(host_transfer *transfer, sluice_error *err)
{
    const host_backup_call *call = transfer->call;
    host_archive *archive = &transfer->archive;
    const bool is_automatic = call->scheduled || call->config;
    const sluice_status status = host_transfer_begin(transfer, err);
    const bool is_damaged = status == SLUICE_CORRUPT && (archive->volume || archive->objects);
    if (is_automatic || !is_damaged)
        return status;
    sluice_error warning = {0};
    pf_id directory;
    PF_TRY(host_archive_salvage_directory(archive, &directory, err));
    bool is_own = false;
    PF_TRY(check_is_own(transfer, &directory, &is_own, err));
    const bool fills_new_directory = transfer->restores && pf_id_is_nil(&transfer->directory);
    if (!is_own && !fills_new_directory) {
        pf_hint(err, "the backup may be another host's: restore it with an empty \"directory\", or back up to another "
                     "destination");
        return SLUICE_CORRUPT;
    }
    if (is_own)
        directory = transfer->directory;
    else if (pf_id_is_nil(&directory))
        directory = pf_id_new();
    pf_error_clear(err);
    host_archive decoded = *archive; /* perhaps in part */
    *archive = (host_archive){.path = decoded.path,
                              .volume = decoded.volume,
                              .objects = decoded.objects,
                              .directory = directory,
                              .headless = true,
                              .has_damaged_head = true};
    free(decoded.configuration);
    free(decoded.changes.items);
    pf_buffer_free(&decoded.head_text);
    pf_fail(&warning, SLUICE_CORRUPT,
            "host.json of the backup is damaged; `sluice host backup` or a takeover replaces it");
    call->failed("-", archive->path, &warning);
    return transfer->restores ? stand_in_for_restore(transfer, is_own, err) : SLUICE_OK;
}
