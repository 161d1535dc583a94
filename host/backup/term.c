/*
 * The ownership of an archive (host/backup/archive.h).
 *
 * An owner is a random id with a term. Except in a claim (claim.c), a directory stores both in its term.json before it swaps
 * them into host.json. A swap succeeds only over the owner that was read, and a nonce that only its process knows settles a lost
 * reply. No start or promotion resumes an earlier one's term. So a term has one owner, even if the directory has a twin.
 *
 * term.json also has the directory's role, which holds for the destination that was configured then:
 *
 *   primary   also without the file. It becomes fenced when it finds another owner, or changes that it lacks
 *   fenced    it becomes a standby on request
 *   standby   it becomes the primary as the last step of a promotion
 *
 * A primary that is started as a standby may be the original, with uncopied commits, or its twin. So it is *held*: it fetches
 * nothing until the archive has another owner, or changes that it lacks. Until then its promotion is only a claim.
 */
#include "host/backup/archive.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "platform/sabotage.h"

#define FORMAT       "sluice-host-term/2"
#define FORMAT_1     "sluice-host-term/1" /* has the same members */
#define STANDING     "term"
#define STANDING_MAX (UINT32_C(64) << 10)
#define LOST_TERMS   UINT64_C(1000000) /* more than the interrupted starts and promotions between two complete ones */

static const char *destination_of(const host_config *config)
{
    return config->backup.destination ? config->backup.destination : "";
}

static sluice_status decode(const cJSON *document, const host_config *config, host_standing *standing,
                            sluice_error *err)
{
    const char *role = NULL, *destination = NULL;
    if (st_json_check_format(document, FORMAT_1, NULL) != SLUICE_OK)
        PF_TRY(st_json_check_format(document, FORMAT, err));
    PF_TRY(st_json_get_text(document, "destination", &destination, err));
    PF_TRY(st_json_get_text(document, "role", &role, err));
    PF_TRY(st_json_get_id(document, "owner", &standing->owner.id, err));
    PF_TRY(st_json_get_u64(document, "term", &standing->owner.term, err));
    standing->stored = strcmp(destination, destination_of(config)) == 0;
    if (!standing->stored)
        return SLUICE_OK;
    if (st_json_field(document, "held"))
        PF_TRY(st_json_get_bool(document, "held", &standing->held, err));
    while (standing->role < HOST_FENCED && strcmp(role, host_server_role_names[standing->role]) != 0)
        standing->role++;
    return strcmp(role, host_server_role_names[standing->role]) == 0 ? SLUICE_OK : SLUICE_CORRUPT;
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

static bool fetches_all(const host_standing *standing)
{
    return standing->role == HOST_STANDBY && !standing->held;
}

/* The caller holds the lock STANDING. */
static sluice_status store_standing(const host_transfer *transfer, const host_standing *standing, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    PF_ALWAYS(!standing->held || standing->role == HOST_STANDBY);
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "format", FORMAT);
    op_put_text(&json, "destination", destination_of(&transfer->config));
    op_put_text(&json, "role", host_server_role_names[standing->role]);
    st_json_name(&json, "owner");
    st_json_id(&json, &standing->owner.id);
    st_json_name(&json, "term");
    st_json_u64(&json, standing->owner.term);
    if (standing->held)
        op_put_bool(&json, "held", true);
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, true, err);
    if (status == SLUICE_OK)
        status = host_entry_write(transfer->catalog, STANDING, &text, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_standing_write(const host_transfer *transfer, const host_standing *standing, sluice_error *err)
{
    host_standing old;
    sluice_status status;
    PF_TRY(host_transfer_lock(transfer, STANDING, err));
    PF_GOTO(status, done, host_standing_read(transfer->catalog, &transfer->config, &old, err));
    PF_GOTO(status, done, store_standing(transfer, standing, err));
    if (fetches_all(standing) && !fetches_all(&old))
        status = host_pending_clear_all(transfer->catalog, err);
done:
    host_transfer_unlock(transfer, STANDING);
    return status;
}

/* The fence goes first, because a running host admits writes as soon as the mark is gone. */
sluice_status host_term_admit_key(const host_transfer *transfer, const char *key, sluice_error *err)
{
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    char *path = host_transfer_path(transfer, key);
    sluice_status status = path ? host_writers_fence_at(path, standing.role != HOST_PRIMARY, err) : pf_fail_memory(err);
    free(path);
    PF_TRY(status);
    PF_TRY(host_revision_files_sync(transfer->catalog, err));
    PF_TRY(pf_sync_dir(transfer->catalog, "", err)); /* an earlier attempt may have died before its syncs */
    return host_pending_clear(transfer->catalog, key, err);
}

sluice_status host_term_fence(const host_transfer *transfer, sluice_error *err)
{
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.role != HOST_PRIMARY)
        return SLUICE_OK;
    standing.role = HOST_FENCED;
    PF_TRY(host_standing_write(transfer, &standing, err));
    return host_writers_fence(transfer->catalog, &transfer->config, true, err);
}

/* The graphs come first, because a running host admits writes as soon as it reads the role. */
sluice_status host_term_admit(const host_transfer *transfer, sluice_error *err)
{
    PF_ALWAYS(transfer->lock_held && transfer->archive.writer.term > 0);
    PF_ALWAYS(transfer->archive.writer.term == transfer->archive.owner.term &&
              pf_id_equal(&transfer->archive.writer.id, &transfer->archive.owner.id));
    PF_ALWAYS(transfer->call->report.failed == transfer->call->degraded); /* every key is fetched or pending */
    PF_TRY(host_pending_sync(transfer->catalog, err));
    PF_TRY(PF_FAILPOINT(HOST_PROMOTE_BEFORE_ADMIT, err));
    PF_TRY(host_revision_note_deleted(transfer, transfer->archive.deleted, err));
    PF_TRY(host_revision_files_sync(transfer->catalog, err));
    PF_TRY(host_writers_guard(transfer, err));
    PF_TRY(host_writers_fence(transfer->catalog, &transfer->config, false, err));
    return host_standing_write(transfer, &(host_standing){.role = HOST_PRIMARY, .owner = transfer->archive.writer},
                               err);
}

sluice_status host_term_check_directory(const host_transfer *transfer, sluice_error *err)
{
    const pf_id *owner = &transfer->archive.directory;
    if (pf_id_is_nil(owner) || pf_id_equal(owner, &transfer->directory))
        return SLUICE_OK;
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the destination holds the backup of another host's directory");
    pf_hint(err, transfer->restores ? "configure an empty \"directory\""
                 : transfer->archive.owner.term
                     ? "if that host is lost, stop this one and run `sluice host restore --take-over`; else start with "
                       "--standby, or choose another destination"
                     : "if this host has lost its directory, run `sluice host restore`. If that cannot restore every "
                       "graph, stop the host and add --take-over. Else choose another destination");
    return SLUICE_ALREADY_EXISTS;
}

/* Without host.json, not even a running host can tell whether it has been replaced. Only an operator can. */
sluice_status host_fail_lost_head(sluice_error *err)
{
    return pf_fail(err, SLUICE_NOT_FOUND,
                   "the backup is gone: bring it back, or run `sluice host backup` if this host is still the primary");
}

sluice_status host_term_resume(host_transfer *transfer, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    const bool elsewhere = host_backup_is_elsewhere(&transfer->config, transfer->call);
    host_standing standing;
    PF_TRY(host_term_check_directory(transfer, err));
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    const bool was_owner = standing.stored && standing.role == HOST_PRIMARY && !elsewhere;
    transfer->lost_head = was_owner && !archive->configuration;
    if (archive->headless)
        PF_TRY(host_archive_check_remains(archive, was_owner ? standing.owner.term : 0, err));
    if (archive->owner.term && !host_standing_owns(&standing, &archive->owner) && !PF_SABOTAGE(newer_term_ignored)) {
        if (transfer->catalog && !elsewhere)
            PF_TRY(host_term_fence(transfer, err));
        return host_fail_taken_over(archive->owner.term, err);
    }
    if (standing.role != HOST_PRIMARY && !elsewhere && !pf_id_is_nil(&archive->directory)) {
        pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER,
                    "only the primary writes the backup, and this host's role is %s",
                    host_server_role_names[standing.role]);
        pf_hint(err, "back up to another destination, or run `sluice host promote`");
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
    if ((role != HOST_PRIMARY && !standing.held) || pf_id_is_nil(&standing.owner.id))
        standing.owner.id = pf_id_new();
    if (role == HOST_PRIMARY && archive->owner.term)
        standing.owner.previous = standing.owner.term;
    if (standing.owner.term <= archive->owner.term)
        standing.owner.term = archive->owner.term + 1;
    if (archive->has_damaged_head && role != HOST_PRIMARY) /* see damaged_head.c */
        standing.owner.term += LOST_TERMS + (uint64_t)(pf_wall_us() / 1000000);
    standing.role = role;
    PF_TRY(standing.owner.previous ? pf_sync_dir(transfer->catalog, "", err) /* that term may not be durable yet */
                                   : host_standing_write(transfer, &standing, err));
    PF_TRY(PF_FAILPOINT(HOST_TERM_BEFORE_SWAP, err));
    PF_ALWAYS(standing.owner.term > archive->owner.term && !pf_id_is_nil(&standing.owner.id));
    PF_ALWAYS(transfer->lock_held && role != HOST_FENCED);
    PF_ALWAYS(standing.owner.previous == 0 || role == HOST_PRIMARY); /* only a claim stores its term later */
    PF_ALWAYS(archive->configuration && !pf_id_is_nil(&archive->directory));
    archive->writer = standing.owner;
    archive->nonce = pf_id_new();
    if (archive->has_damaged_head || transfer->lost_head)
        PF_TRY(host_revision_assume_deleted(transfer, err));
    if (transfer->lost_head) /* a promotion notes it only after it has applied the deletions */
        PF_TRY(host_revision_note_deleted(transfer, archive->deleted, err));
    PF_TRY(host_archive_save(archive, HOST_SAVE_OWNER, err));
    return PF_FAILPOINT(HOST_TERM_AFTER_SWAP, err);
}
