/* See host/backup/destination.h. */
#include "host/backup/destination.h"
#include "coord/backup/background.h"
#include "platform/files/user_file.h"
#include "platform/files/user_tree.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include <stdlib.h>
#include <string.h>

#define CONTACT_MS 5000 /* a start waits so long for the destination */

sluice_status host_destination_check_release(const host_config *config, const host_archive *archive, sluice_error *err)
{
    if (!config->backup.has_default_schedule || !archive->configuration || archive->has_release)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE,
            "the backup's destination holds a backup of an earlier release, which daily backups would convert");
    pf_hint(err, "to keep it as a way back, choose a new destination, or set \"every_seconds\": 0 in \"backup\"; to "
                 "continue it, set \"every_seconds\": 86400");
    return SLUICE_USAGE;
}

/* Has a backup or a continuous copy of this host ever reached its destination? */
static bool was_used(const host_config *config)
{
    host_backups backups = {0};
    host_standing standing = {0};
    pf_volume *catalog = NULL;
    host_outcome_read(config, &backups);
    const bool has_standing = config->directory &&
                              pf_volume_open(config->directory, PF_READ, &catalog, NULL) == SLUICE_OK &&
                              host_standing_read(catalog, config, &standing, NULL) == SLUICE_OK && standing.stored;
    pf_volume_close(catalog);
    return has_standing || backups.last.time_us != 0;
}

static sluice_status check_parent(const char *path, sluice_error *err)
{
    char *parent = NULL;
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/')
        length--;
    char *trimmed = strndup(path, length);
    sluice_status status = trimmed ? pf_path_folder(trimmed, &parent, err) : pf_fail_memory(err);
    if (status == SLUICE_OK && pf_folder_is_missing(parent)) {
        status = pf_fail_private(err, SLUICE_USAGE, "the directory above the backup's destination does not exist",
                                 "%s, the directory above the backup's destination, does not exist", parent);
        pf_hint(err, "create or mount it, or correct \"destination\" in \"backup\"");
    }
    free(parent);
    free(trimmed);
    return status;
}

/* For a directory without host.json. It creates nothing. */
static sluice_status check_empty_place(const char *path, sluice_error *err)
{
    host_archive archive = {0};
    sluice_error cause = {0};
    if (!pf_path_exists(path))
        return check_parent(path, err);
    const sluice_status status = host_archive_open(path, PF_WRITE, &archive, &cause);
    bool is_unusable = status == SLUICE_ALREADY_EXISTS || status == SLUICE_UNSUPPORTED_FILESYSTEM;
    if (is_unusable && archive.volume) /* another host may have just begun its backup there */
        is_unusable = host_archive_refresh(&archive, &(sluice_error){0}) != SLUICE_OK;
    host_archive_close(&archive);
    if (!is_unusable)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "the backup's destination is unusable",
                    "the backup's destination %s is unusable: %s", path, cause.message);
    pf_hint(err, "%s", cause.hint);
    return SLUICE_USAGE;
}

static sluice_status check_content(const host_config *config, sluice_error *err)
{
    const char *path = config->backup.destination;
    host_archive archive = {0};
    sluice_status status = SLUICE_OK;
    const sluice_status opened = host_archive_open(path, PF_READ, &archive, &(sluice_error){0});
    if (opened == SLUICE_OK)
        status = host_destination_check_release(config, &archive, err);
    else if (opened == SLUICE_NOT_FOUND && !pf_is_s3_url(path) && !was_used(config))
        status = check_empty_place(path, err);
    host_archive_close(&archive);
    return status;
}

/* Missing credentials are no fault of the address. */
static sluice_status check_address(const char *url, sluice_error *err)
{
    sluice_error cause = {0};
    if (pf_s3_check(url, NULL, &cause) != SLUICE_USAGE || pf_error_is(&cause, PF_REASON_STORE_SETUP))
        return SLUICE_OK;
    return pf_fail(err, SLUICE_USAGE, "the backup's destination is unusable: %.200s", cause.message);
}

sluice_status host_destination_check(const host_config *config, sluice_error *err)
{
    const char *path = config->backup.destination;
    if (!path)
        return SLUICE_OK;
    if (pf_is_s3_url(path))
        return check_address(path, err);
    PF_TRY(host_backup_check(config->directory, path, err));
    for (uint32_t i = 0; i < config->graph_count; i++) {
        if (pf_path_is_inside(path, config->graphs[i].path)) {
            pf_fail(err, SLUICE_USAGE, "the backup's destination is inside a listed graph");
            pf_hint(err, "choose a directory elsewhere, preferably on another disk");
            return SLUICE_USAGE;
        }
    }
    return check_content(config, err);
}

/* ---- at a start ---- */

static void enter_child(void *config)
{
    (void)config; /* the supervisor has mapped nothing yet */
}

static void check_in_child(void *context, void *refusal)
{
    const host_config *config = context;
    const bool may_hold_way_back = config->backup.has_default_schedule && pf_is_s3_url(config->backup.destination);
    if (host_destination_check(config, refusal) == SLUICE_OK && may_hold_way_back)
        (void)check_content(config, refusal); /* the parent reads its code */
}

/* A child does the work, since a request may start threads, and a dead disk or store may never answer. */
sluice_status host_destination_admit(const host_config *config, sluice_error *err)
{
    host_config borrowed = *config;
    co_background child = {0};
    sluice_status status = SLUICE_OK;
    if (!config->backup.destination)
        return SLUICE_OK;
    PF_TRY(co_background_start(&child, (co_background_work){&borrowed, sizeof *err, enter_child, check_in_child}, err));
    const sluice_error *refusal = child.results.address;
    if (co_background_await(&child, pf_deadline_in_ms(CONTACT_MS)) && refusal->code != SLUICE_OK) {
        *err = *refusal;
        status = refusal->code;
    }
    co_background_end(&child);
    return status;
}
