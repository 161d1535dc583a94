/* Works on all keys of an archive in parallel, for a promotion or a claim (host/backup/archive.h). */
#include "host/failover/failover.h"
#include "platform/failpoint.h"
#include "store/bucket/owner.h"
#include <stdatomic.h>
#include <stdio.h>

#define COPIES      "graphs"
#define WORKERS     32u /* they mostly wait for the store */
#define FEW_WORKERS 8u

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
    return status;
}

static bool has_failed_as_whole(const host_backup_call *call)
{
    return call->report.failed > call->degraded;
}

static void report_failure(host_transfer *transfer, const char *key, sluice_error *error)
{
    const host_graph_config *listed = host_transfer_listed(transfer, key);
    host_document entry;
    (void)host_document_read(transfer->catalog, key, NULL, &entry, NULL); /* only for its name */
    host_transfer_fail(transfer, key, listed ? listed->name : entry.config.name ? entry.config.name : key, error);
    host_document_free(&entry);
}

[[noreturn]] static void work(const host_transfer *parent, const pf_buffer *keys, shared_work *shared,
                              worker_result *result)
{
    host_link link = {0};
    host_transfer transfer = {
        .call = &result->call, .restores = true, .config = parent->config, .link = &link, .context = parent->context};
    result->call = *parent->call;
    result->call.report = (host_backup_report){0};
    result->call.degraded = result->call.set_aside = result->call.revoked = 0;
    pf_close_other_descriptors(NULL, 0);
    pf_forbid_core();
    pf_failpoints_pool((int)pf_parent_pid());
    if (host_transfer_join(&transfer, parent->archive.path, parent->archive.writer.term ? PF_WRITE : PF_READ,
                           &result->first) != SLUICE_OK)
        pf_leave(1);
    transfer.archive.writer = parent->archive.writer;
    for (size_t at;
         !has_failed_as_whole(&result->call) && (at = atomic_fetch_add(&shared->next, PF_ID_TEXT)) < keys->length;) {
        const char *key = (const char *)keys->data + at;
        sluice_error error = {0};
        if (take_key(&transfer, shared->each, key, &error) != SLUICE_OK)
            report_failure(&transfer, key, &error);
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
    if (!result->finished) /* it may have died between its two counts */
        result->call.degraded = 0;
    if (total->failed == 0 ||
        (!has_failed_as_whole(transfer->call) && (!result->finished || has_failed_as_whole(&result->call))))
        transfer->first = result->first;
    total->failed += part->failed + !result->finished;
    total->graphs += part->graphs;
    total->skipped += part->skipped;
    total->files += part->files;
    total->bytes += part->bytes;
    total->reused_files += part->reused_files;
    total->reused_bytes += part->reused_bytes;
    transfer->call->set_aside += result->call.set_aside;
    transfer->call->degraded += result->call.degraded;
    transfer->call->revoked += result->call.revoked;
}

sluice_status host_keys_each_of(host_transfer *transfer, const pf_buffer *keys, host_key_fn *each, sluice_error *err)
{
    const size_t most = transfer->archive.volume || transfer->yields ? FEW_WORKERS : WORKERS;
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
        status = host_keys_each_of(transfer, &keys, each, err);
    pf_buffer_free(&keys);
    return status;
}

typedef struct copy_search {
    pf_buffer known, found; /* keys; the first are sorted */
} copy_search;

static int by_key(const void *one, const void *other)
{
    return strcmp(one, other);
}

static sluice_status add_if_unknown(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    copy_search *search = context;
    const size_t count = search->known.length / PF_ID_TEXT;
    char key[PF_ID_TEXT];
    (void)kind;
    (void)snprintf(key, sizeof key, "%.36s", name);
    if (!pf_id_parse(key, &(pf_id){0}) || (count && bsearch(key, search->known.data, count, PF_ID_TEXT, by_key)))
        return SLUICE_OK;
    return pf_buffer_append(&search->found, key, sizeof key, err);
}

static sluice_status add_if_claim(void *search, const pf_object_entry *entry, sluice_error *err)
{
    const size_t name_at = strlen(COPIES "/") + PF_ID_TEXT;
    return strlen(entry->key) > name_at && strcmp(entry->key + name_at, ST_BUCKET_CLAIM) == 0
               ? add_if_unknown(search, entry->key + strlen(COPIES "/"), PF_KIND_FOLDER, err)
               : SLUICE_OK;
}

sluice_status host_keys_each_unrecorded(host_transfer *transfer, host_key_fn *each, sluice_error *err)
{
    const host_archive *archive = &transfer->archive;
    copy_search search = {0};
    sluice_status status;
    PF_GOTO(status, done, host_standby_keys(transfer, &search.known, err));
    PF_GOTO(status, done,
            archive->volume ? pf_list_if_there(archive->volume, COPIES, add_if_unknown, &search, err)
                            : pf_objects_list(archive->objects, COPIES "/", add_if_claim, &search, err));
    status = host_keys_each_of(transfer, &search.found, each, err);
done:
    pf_buffer_free(&search.known);
    pf_buffer_free(&search.found);
    return status;
}

sluice_status host_keys_each_changed(host_transfer *transfer, host_key_fn *each, sluice_error *err)
{
    const host_changes *changes = &transfer->archive.changes;
    pf_buffer keys = {0};
    PF_TRY(pf_buffer_reserve(&keys, changes->count * PF_ID_TEXT, err));
    for (size_t i = 0; i < changes->count; i++, keys.length += PF_ID_TEXT)
        pf_id_text(&changes->items[i].key, (char *)keys.data + keys.length);
    const sluice_status status = host_keys_each_of(transfer, &keys, each, err);
    pf_buffer_free(&keys);
    return status;
}
