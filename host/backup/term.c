/*
 * The ownership of an archive (host/backup/archive.h).
 *
 * An owner is a random id with a term. A directory stores a new id in its term.json before it swaps that into host.json, so
 * after a crash or a lost reply host.json shows whether the swap happened. A swap succeeds only over the owner that was read,
 * so a term has one owner. A file copy of the directory is not that owner: the id holds only with the inode of the lock file.
 *
 * term.json also has the directory's role, which holds for the destination that was configured then:
 *
 *   primary   also without the file. It becomes fenced when it finds another owner
 *   fenced    it becomes a standby on request
 *   standby   it becomes the primary as the last step of a promotion
 */
#include "host/backup/archive.h"
#include "host/disk/entry.h"
#include "platform/failpoint.h"

#define FORMAT       "sluice-host-term/1"
#define STANDING     "term"
#define STANDING_MAX (UINT32_C(64) << 10)

static const char *destination_of(const host_config *config)
{
    return config->backup.destination ? config->backup.destination : "";
}

static sluice_status decode(const cJSON *document, const host_config *config, host_standing *standing,
                            sluice_error *err)
{
    const char *role = NULL, *destination = NULL;
    PF_TRY(st_json_check_format(document, FORMAT, err));
    PF_TRY(st_json_get_text(document, "destination", &destination, err));
    PF_TRY(st_json_get_text(document, "role", &role, err));
    PF_TRY(st_json_get_id(document, "owner", &standing->owner.id, err));
    PF_TRY(st_json_get_u64(document, "term", &standing->owner.term, err));
    standing->stored = strcmp(destination, destination_of(config)) == 0;
    if (!standing->stored)
        return SLUICE_OK;
    while (standing->role < HOST_FENCED && strcmp(role, host_server_role_names[standing->role]) != 0)
        standing->role++;
    return strcmp(role, host_server_role_names[standing->role]) == 0 ? SLUICE_OK : SLUICE_CORRUPT;
}

static sluice_status disown_if_copied(pf_volume *catalog, const cJSON *document, host_standing *standing,
                                      sluice_error *err)
{
    pf_stat lock = {0};
    uint64_t inode = 0;
    bool exists = false;
    PF_TRY(st_json_get_u64(document, "inode", &inode, err));
    PF_TRY(pf_is_there(catalog, HOST_BACKUP_LOCK, &exists, err));
    if (exists)
        PF_TRY(pf_stat_path(catalog, HOST_BACKUP_LOCK, &lock, err));
    if (lock.inode != inode)
        standing->owner.id = (pf_id){0};
    return SLUICE_OK;
}

sluice_status host_standing_read(pf_volume *catalog, const host_config *config, host_standing *ret_standing,
                                 sluice_error *err)
{
    pf_buffer text = {0};
    cJSON *document = NULL;
    *ret_standing = (host_standing){.role = HOST_PRIMARY};
    sluice_status status = catalog ? host_entry_read(catalog, STANDING, STANDING_MAX, &text, err) : SLUICE_NOT_FOUND;
    if (status == SLUICE_OK)
        status = text.length ? st_json_parse(text.data, text.length, &document, err) : SLUICE_CORRUPT;
    if (status == SLUICE_OK)
        status = decode(document, config, ret_standing, err);
    if (status == SLUICE_OK && st_json_field(document, "inode"))
        status = disown_if_copied(catalog, document, ret_standing, err);
    st_json_free(document);
    pf_buffer_free(&text);
    if (status == SLUICE_CORRUPT) {
        pf_fail(err, status, STANDING ".json of the host's directory is damaged");
        pf_hint(err,
                "delete it, and run `sluice serve --config FILE --standby`; if this host was the primary, promote it");
    }
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status host_standing_write(const host_transfer *transfer, const host_standing *standing, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    pf_stat lock;
    PF_TRY(pf_stat_path(transfer->catalog, HOST_BACKUP_LOCK, &lock, err));
    PF_TRY(host_transfer_lock(transfer, STANDING, err));
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "format", FORMAT);
    op_put_text(&json, "destination", destination_of(&transfer->config));
    op_put_text(&json, "role", host_server_role_names[standing->role]);
    st_json_name(&json, "owner");
    st_json_id(&json, &standing->owner.id);
    st_json_name(&json, "term");
    st_json_u64(&json, standing->owner.term);
    st_json_name(&json, "inode");
    st_json_u64(&json, lock.inode);
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, true, err);
    if (status == SLUICE_OK)
        status = host_entry_write(transfer->catalog, STANDING, &text, err);
    host_transfer_unlock(transfer, STANDING);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_term_check_directory(const host_transfer *transfer, sluice_error *err)
{
    const pf_id *owner = &transfer->archive.directory;
    if (pf_id_is_nil(owner) || pf_id_equal(owner, &transfer->directory))
        return SLUICE_OK;
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the destination holds the backup of another host's directory");
    pf_hint(err,
            transfer->restores ? "configure an empty \"directory\""
            : transfer->archive.owner.term
                ? "if that host is lost, stop this one and run `sluice host restore --take-over`; else start with "
                  "--standby, or choose another destination"
                : "if this host has lost its directory, run `sluice host restore`; else choose another destination");
    return SLUICE_ALREADY_EXISTS;
}

sluice_status host_term_resume(host_transfer *transfer, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    const bool elsewhere = host_backup_is_elsewhere(&transfer->config, transfer->call);
    host_standing standing;
    PF_TRY(host_term_check_directory(transfer, err));
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (archive->owner.term && !pf_id_equal(&archive->owner.id, &standing.owner.id)) {
        const host_standing fenced = {.role = HOST_FENCED, .owner = standing.owner};
        if (transfer->catalog && !elsewhere && standing.role == HOST_PRIMARY)
            PF_TRY(host_standing_write(transfer, &fenced, err));
        return host_fail_taken_over(archive->owner.term, err);
    }
    if (standing.role != HOST_PRIMARY && !elsewhere && !pf_id_is_nil(&archive->directory)) {
        pf_fail(err, SLUICE_FENCED, "only the primary writes the backup, and this host's role is %s",
                host_server_role_names[standing.role]);
        pf_hint(err, "back up to another place, or run `sluice host promote`");
        return SLUICE_FENCED;
    }
    archive->writer = archive->owner;
    return SLUICE_OK;
}

/* A primary keeps its id, so that it is not fenced by its own earlier swap, should that arrive late. */
sluice_status host_term_begin(host_transfer *transfer, host_server_role role, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (role != HOST_PRIMARY || pf_id_is_nil(&standing.owner.id))
        standing.owner = (host_owner){pf_id_new(), archive->owner.term + 1};
    standing.role = role;
    PF_TRY(host_standing_write(transfer, &standing, err));
    PF_TRY(PF_FAILPOINT(HOST_TERM_BEFORE_SWAP, err));
    archive->writer = standing.owner;
    PF_TRY(host_archive_save(archive, HOST_SAVE_OWNER, err));
    return PF_FAILPOINT(HOST_TERM_AFTER_SWAP, err);
}
