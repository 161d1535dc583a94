/*
 * The promotion of a standby, and the takeover by a restore (host/backup/backup.h). Under the directory's lock for backups:
 *
 *   1. the directory becomes a standby, so no host admits writes to it
 *   2. host.json gets the new owner. From here on the old one completes no new record
 *   3. the records are listed
 *   4. each record's term is raised, then its copy's. Nothing of that key changes any more, and it is fetched
 *   5. host.json is checked again, and the directory becomes the primary
 *
 * So the directory has all that the old owner ever copied. After a crash it is still a standby, and a repetition resumes in
 * the same term. A running standby goes on fetching meanwhile, under the same locks of keys.
 */
#include "host/backup/archive.h"
#include "host/request/call.h"
#include "platform/failpoint.h"
#include <stdatomic.h>

#define WORKERS           32u /* they mostly wait for the store */
#define DIRECTORY_WORKERS 8u

typedef struct worker_result {
    host_backup_call call;
    sluice_error first;
    bool finished;
} worker_result;

typedef struct shared_work {
    _Atomic size_t next; /* the offset of a key */
    worker_result results[WORKERS];
} shared_work;

static sluice_status take_key(host_transfer *transfer, const char *key, sluice_error *err)
{
    PF_TRY(host_transfer_lock(transfer, key, err));
    sluice_status status = host_standby_fetch(transfer, key, err);
    host_link_close(transfer->link);
    host_transfer_unlock(transfer, key);
    if (status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND)
        pf_hint(err, "repair the backup, or move its records/%s.json and graphs/%s away to go on without this graph",
                key, key);
    return status;
}

static _Noreturn void work(const host_transfer *parent, const pf_buffer *keys, shared_work *shared,
                           worker_result *result)
{
    host_link link = {0};
    host_transfer transfer = {.call = &result->call, .restores = true, .config = parent->config, .link = &link};
    result->call = *parent->call;
    pf_close_other_descriptors(NULL, 0);
    pf_forbid_core();
    pf_failpoints_pool((int)pf_parent_pid());
    if (host_transfer_join(&transfer, parent->archive.path, PF_WRITE, &result->first) != SLUICE_OK)
        pf_leave(1);
    transfer.archive.writer = parent->archive.writer;
    for (size_t at;
         transfer.first.code != SLUICE_FENCED && (at = atomic_fetch_add(&shared->next, PF_ID_TEXT)) < keys->length;) {
        const char *key = (const char *)keys->data + at;
        sluice_error error = {0};
        if (take_key(&transfer, key, &error) != SLUICE_OK)
            host_transfer_fail(&transfer, key, key, &error);
    }
    result->first = transfer.first;
    result->finished = true;
    pf_leave(0);
}

static void add_result(host_transfer *transfer, worker_result *result)
{
    host_backup_report *total = &transfer->call->report;
    const host_backup_report *part = &result->call.report;
    if (!result->finished && result->first.code == SLUICE_OK)
        pf_fail(&result->first, SLUICE_INTERNAL, "a process of the promotion died");
    if (total->failed == 0)
        transfer->first = result->first;
    total->failed += part->failed + !result->finished;
    total->graphs += part->graphs;
    total->skipped += part->skipped;
    total->files += part->files;
    total->bytes += part->bytes;
    total->reused_files += part->reused_files;
    total->reused_bytes += part->reused_bytes;
    transfer->call->set_aside += result->call.set_aside;
}

static sluice_status take_keys(host_transfer *transfer, const pf_buffer *keys, sluice_error *err)
{
    const size_t most = transfer->archive.volume ? DIRECTORY_WORKERS : WORKERS;
    pf_child children[WORKERS];
    pf_shared_memory memory;
    size_t count = 0;
    sluice_status status = SLUICE_OK;
    PF_TRY(pf_shared_memory_make(sizeof(shared_work), &memory, err));
    shared_work *shared = memory.address;
    while (status == SLUICE_OK && count < most && count < keys->length / PF_ID_TEXT) {
        bool in_child = false;
        status = pf_fork(&children[count], &in_child, err);
        if (in_child)
            work(transfer, keys, shared, &shared->results[count]);
        count += status == SLUICE_OK;
    }
    for (size_t i = 0; i < count; i++) {
        (void)pf_child_wait(&children[i], PF_FOREVER, &(bool){false}, &(int){0}, NULL); /* else it is not `finished` */
        add_result(transfer, &shared->results[i]);
    }
    pf_shared_memory_free(&memory);
    return status;
}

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
    co_call *host = NULL;
    const bool runs = co_call_open(transfer->config.socket, false, &host, &(sluice_error){0}) != SLUICE_NOT_FOUND;
    co_call_close(host);
    /* The owner's directory may be an old snapshot. Only a continuous copy is sure to have its revocations. */
    if (owner->term && pf_id_equal(&owner->id, &standing.owner.id))
        return restores && !runs && transfer->config.backup.lag_ms > 0
                   ? host_standing_write(transfer, &(host_standing){.role = HOST_STANDBY}, err)
                   : SLUICE_OK;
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

static sluice_status take_over(host_transfer *transfer, const host_standing *standing, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    pf_buffer keys = {0};
    archive->writer = archive->owner;
    PF_TRY(host_backup_describe(transfer, err));
    if (!archive->owner.term || !pf_id_equal(&archive->owner.id, &standing->owner.id))
        PF_TRY(host_term_begin(transfer, HOST_STANDBY, err));
    else /* in a directory, the swap may not be durable yet */
        PF_TRY(host_archive_save(archive, HOST_SAVE_OWNER, err));
    sluice_status status = host_standby_keys(transfer, &keys, err);
    if (status == SLUICE_OK)
        status = take_keys(transfer, &keys, err);
    pf_buffer_free(&keys);
    PF_TRY(status);
    PF_TRY(host_archive_check_writer(archive, err));
    PF_TRY(host_transfer_check(transfer, "taken over", err));
    PF_TRY(PF_FAILPOINT(HOST_PROMOTE_BEFORE_ADMIT, err));
    return host_standing_write(transfer, &(host_standing){.role = HOST_PRIMARY, .owner = archive->writer}, err);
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
    host_transfer_end(&transfer);
    return status;
}
