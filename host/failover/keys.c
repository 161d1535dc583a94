/* Works on all keys of an archive in parallel, for a promotion or a claim (host/backup/archive.h). */
#include "host/failover/failover.h"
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
    host_key_fn *each;
    worker_result results[WORKERS];
} shared_work;

static sluice_status take_key(host_transfer *transfer, host_key_fn *each, const char *key, sluice_error *err)
{
    PF_TRY(host_transfer_lock(transfer, key, err));
    sluice_status status = each(transfer, key, err);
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
    if (host_transfer_join(&transfer, parent->archive.path, parent->archive.writer.term ? PF_WRITE : PF_READ,
                           &result->first) != SLUICE_OK)
        pf_leave(1);
    transfer.archive.writer = parent->archive.writer;
    for (size_t at;
         transfer.first.code != SLUICE_FENCED && (at = atomic_fetch_add(&shared->next, PF_ID_TEXT)) < keys->length;) {
        const char *key = (const char *)keys->data + at;
        sluice_error error = {0};
        if (take_key(&transfer, shared->each, key, &error) != SLUICE_OK)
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
        pf_fail(&result->first, SLUICE_INTERNAL, "a process of the takeover died");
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
    transfer->call->revoked += result->call.revoked;
}

static sluice_status take_keys(host_transfer *transfer, const pf_buffer *keys, host_key_fn *each, sluice_error *err)
{
    const size_t most = transfer->archive.volume ? DIRECTORY_WORKERS : WORKERS;
    pf_child children[WORKERS];
    pf_shared_memory memory;
    size_t count = 0;
    sluice_status status = SLUICE_OK;
    PF_TRY(pf_shared_memory_make(sizeof(shared_work), &memory, err));
    shared_work *shared = memory.address;
    shared->each = each;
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

sluice_status host_keys_each(host_transfer *transfer, host_key_fn *each, sluice_error *err)
{
    pf_buffer keys = {0};
    sluice_status status = host_standby_keys(transfer, &keys, err);
    if (status == SLUICE_OK)
        status = take_keys(transfer, &keys, each, err);
    pf_buffer_free(&keys);
    return status;
}

sluice_status host_keys_each_changed(host_transfer *transfer, host_key_fn *each, sluice_error *err)
{
    const host_changes *changes = &transfer->archive.changes;
    pf_buffer keys = {0};
    PF_TRY(pf_buffer_reserve(&keys, changes->count * PF_ID_TEXT, err));
    for (size_t i = 0; i < changes->count; i++, keys.length += PF_ID_TEXT)
        pf_id_text(&changes->items[i].key, (char *)keys.data + keys.length);
    const sluice_status status = take_keys(transfer, &keys, each, err);
    pf_buffer_free(&keys);
    return status;
}
