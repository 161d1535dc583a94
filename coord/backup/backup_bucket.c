/*
 * A backup into an object store: the usual steps (backup.c) as one transaction, so the copy changes by a single swap.
 *
 * Objects are uploaded before it, under names whose attempts ended long ago, and an interrupted backup's are reused.
 * CO_BACKUP_LEASE keeps gc from them. A first backup needs none, since there is no graph to collect yet.
 */
#include "coord/backup/backup_job.h"
#include "coord/base/request.h"
#include "coord/files/lease.h"
#include "store/graph/format.h"

typedef struct bucket_backup {
    st_graph *source;
    pf_volume *to;
    co_backup_hooks hooks;
    co_backup_report *report;
    bool had_lease;
} bucket_backup;

static sluice_status take_lease(void *context, sluice_error *err)
{
    bucket_backup *backup = context;
    pf_file *file = NULL;
    pf_id id;
    st_write_mode mode;

    PF_TRY(st_graph_info_of(backup->to, &id, &mode, err));
    if (!pf_id_equal(&id, st_graph_id(backup->source))) {
        pf_fail(err, SLUICE_ALREADY_EXISTS, "the prefix holds another graph");
        pf_hint(err, "back up into a separate prefix");
        return SLUICE_ALREADY_EXISTS;
    }
    PF_TRY(co_backup_check_is_copy(backup->to, &backup->hooks, err));
    PF_TRY(pf_is_there(backup->to, CO_BACKUP_LEASE, &backup->had_lease, err));
    if (!backup->had_lease)
        PF_TRY(pf_create(backup->to, CO_BACKUP_LEASE, &file, err));
    return pf_close(file, err);
}

static sluice_status drop_lease(void *context, sluice_error *err)
{
    const bucket_backup *backup = context;
    return pf_remove_if_there(backup->to, CO_BACKUP_LEASE, err);
}

static sluice_status copy(void *context, sluice_error *err)
{
    const bucket_backup *backup = context;
    bool leased = false, is_graph = false;

    PF_TRY(pf_is_there(backup->to, CO_BACKUP_LEASE, &leased, err));
    PF_TRY(pf_is_there(backup->to, ST_FORMAT_FILE, &is_graph, err));
    if (!leased && is_graph)
        return pf_fail(err, SLUICE_WRITER_BUSY, "another backup or a write has just changed the copy");
    PF_TRY(st_bucket_list_objects(backup->to, err)); /* so that the store, not the cache, says what is there */
    st_bucket_share(backup->to);
    PF_TRY(co_backup_run(backup->source, backup->to, NULL, backup->hooks, backup->report, err));
    return drop_lease(context, err);
}

static sluice_status transact(bucket_backup *backup, st_transaction_fn *run, sluice_error *err)
{
    const st_transaction transaction = {.context = backup, .run = run, .deadline = pf_deadline_in_ms(CO_WAIT_MS)};
    return st_bucket_transact(backup->to, &transaction, err);
}

sluice_status co_backup_into_bucket(st_graph *graph, pf_volume *destination, co_backup_hooks hooks,
                                    co_backup_report *ret_report, sluice_error *err)
{
    bucket_backup backup = {.source = graph, .to = destination, .hooks = hooks, .report = ret_report};
    bool first = pf_stat_path(destination, ST_FORMAT_FILE, &(pf_stat){0}, NULL) == SLUICE_NOT_FOUND;
    sluice_status status;

    backup.hooks.pool = NULL;
    backup.hooks.compact = false;
    *ret_report = (co_backup_report){0};
    PF_GOTO(status, done, first ? st_bucket_prepare(destination, err) : transact(&backup, take_lease, err));
    status = transact(&backup, copy, err);
    if (status != SLUICE_OK && !first && !backup.had_lease &&
        ret_report->all_files == 0)                /* refused before any upload */
        (void)transact(&backup, drop_lease, NULL); /* else the copy's next commit does */
done:
    pf_volume_close(destination);
    return status;
}
