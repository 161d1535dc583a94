/*
 * Makes a host's directory follow an archive, one key at a time (host/backup/archive.h).
 *
 * Unlike in a restore, the archive outranks the directory. But only a newer record adds access, and no commit is destroyed that only the directory has: such a
 * graph is rewound or set aside (host/failover/rewind.h). A new graph gets its entry after its files, except in a promotion that
 * cannot fetch them (tenant.c, room.c). A missing record is a removal only in an archive that has been complete, since a lost one is written again.
 * Even then the graph stays restorable for a while. A graph that the primary keeps after its removal is kept here for as long,
 * with its last commits. Every step can be repeated after a crash.
 */
#include "coord/backup/uncopied.h"
#include "host/access/withdrawn.h"
#include "host/disk/entry.h"
#include "host/failover/failover.h"
#include "host/failover/rewind.h"
#include "host/failover/withdraw.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"
#include "store/format/document.h"
#include "store/graph/format.h"
#include "store/graph/internal.h"
#include <stdio.h>

#define LOGGED_MAX 100u /* uncopied commits of one graph */

/* ---- the directory ---- */

static sluice_status refuse_entry(void *transfer, const host_entry *entry, sluice_error *err)
{
    host_record record = {0};
    sluice_status status =
        entry->live ? host_record_read(&((host_transfer *)transfer)->archive, entry->id, &record, err) : SLUICE_OK;
    pf_buffer_free(&record.entry);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the host's directory has graphs that are not from this backup");
    pf_hint(err, "configure an empty \"directory\"");
    return SLUICE_ALREADY_EXISTS;
}

/* Without an owner, nothing shows that another host has replaced this one. Following would undo its revocations. */
static sluice_status refuse_own_backup(sluice_error *err)
{
    return pf_fail(err, SLUICE_USAGE,
                   "this directory may be newer than the backup, which no other host owns: start without --standby, "
                   "or with an empty directory");
}

/* The role is read before the owner, so a promotion that ends in between is not taken for another host's. */
sluice_status host_standby_enter(host_transfer *transfer, host_standing *ret_standing, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, ret_standing, err));
    PF_TRY(host_archive_refresh(archive, err));
    const bool is_new = pf_id_is_nil(&transfer->directory);
    const bool owns = host_standing_owns(ret_standing, &archive->owner);
    if (!is_new)
        PF_TRY(host_term_check_directory(transfer, err));
    if (!is_new && !archive->owner.term && ret_standing->role == HOST_PRIMARY && transfer->call->supervised)
        return refuse_own_backup(err);
    if (ret_standing->role != HOST_STANDBY && !(owns && ret_standing->role == HOST_PRIMARY)) {
        if (is_new)
            PF_TRY(host_entries_each(transfer->catalog, refuse_entry, transfer, err));
        PF_TRY(host_standby_hold(transfer, ret_standing, false, err));
    }
    return is_new && !pf_id_is_nil(&archive->directory) ? host_transfer_set_id(transfer, &archive->directory, err)
                                                        : SLUICE_OK;
}

sluice_status host_standby_hold(const host_transfer *transfer, host_standing *standing, bool held, sluice_error *err)
{
    standing->role = HOST_STANDBY;
    standing->held = held;
    PF_TRY(host_standing_write(transfer, standing, err));
    return host_writers_fence(transfer->catalog, &transfer->config, true, err);
}

static sluice_status add_local_key(void *keys, const host_entry *entry, sluice_error *err)
{
    pf_id id;
    const bool is_local = entry->live || entry->removed_until == HOST_WITHDRAWN_UNTIL;
    return is_local && pf_id_parse(entry->id, &id) ? pf_buffer_append(keys, entry->id, PF_ID_TEXT, err) : SLUICE_OK;
}

static int by_key(const void *one, const void *other)
{
    return memcmp(one, other, PF_ID_TEXT);
}

sluice_status host_standby_keys(host_transfer *transfer, pf_buffer *keys, sluice_error *err)
{
    PF_TRY(host_record_keys(&transfer->archive, keys, err));
    PF_TRY(host_entries_each(transfer->catalog, add_local_key, keys, err));
    if (keys->length == 0)
        return SLUICE_OK;
    qsort(keys->data, keys->length / PF_ID_TEXT, PF_ID_TEXT, by_key);
    size_t last = 0;
    for (size_t at = PF_ID_TEXT; at < keys->length; at += PF_ID_TEXT)
        if (by_key(keys->data + last, keys->data + at) != 0) {
            last += PF_ID_TEXT;
            memmove(keys->data + last, keys->data + at, PF_ID_TEXT);
        }
    keys->length = last + PF_ID_TEXT;
    return SLUICE_OK;
}

/* ---- commits that only the directory has ---- */

typedef struct uncopied_count {
    const char *key; /* NULL: nothing is logged */
    uint64_t commits;
} uncopied_count;

static sluice_status count_commit(void *context, const co_uncopied *commit, sluice_error *err)
{
    uncopied_count *count = context;
    char id[PF_ID_TEXT];
    (void)err;
    pf_id_text(&commit->commit, id);
    if (count->commits++ < LOGGED_MAX && count->key)
        host_log("warn", "commit-not-copied", "key=%s commit=%s generation=%llu", count->key, id,
                 (unsigned long long)commit->generation);
    return SLUICE_OK;
}

sluice_status host_count_uncopied(const host_transfer *transfer, const char *key, st_graph *graph, bool logs,
                                  uint64_t *ret_count, sluice_error *err)
{
    uncopied_count count = {logs ? key : NULL, 0};
    char *copy = host_archive_copy(&transfer->archive, key);
    sluice_status status = copy ? co_copy_list_uncopied(graph, copy, count_commit, &count, err) : pf_fail_memory(err);
    free(copy);
    *ret_count = count.commits;
    return status;
}

typedef enum local_state {
    LOCAL_ABSENT, /* or incomplete */
    LOCAL_FETCHED,
    LOCAL_WRITTEN, /* here, but the copy has every commit */
    LOCAL_AHEAD    /* or damaged */
} local_state;

static sluice_status examine(const host_transfer *transfer, const char *key, const char *path, local_state *ret_state,
                             sluice_error *err)
{
    st_graph *graph = NULL;
    st_cut stamp = {0};
    uncopied_count count = {transfer->call->supervised ? key : NULL, 0};
    char *format = NULL;
    if (asprintf(&format, "%s/" ST_FORMAT_FILE, path) < 0)
        return pf_fail_memory(err);
    *ret_state = pf_path_exists(format) ? LOCAL_FETCHED : LOCAL_ABSENT;
    free(format);
    if (*ret_state == LOCAL_ABSENT)
        return SLUICE_OK;
    sluice_status status = op_graph_open(path, PF_READ, &graph, err);
    if (status == SLUICE_CORRUPT) {
        pf_error_clear(err);
        *ret_state = LOCAL_AHEAD;
        return SLUICE_OK;
    }
    PF_TRY(status);
    if (st_cut_read(st_graph_volume(graph), ST_BACKUP_FILE, &stamp, NULL) != SLUICE_OK ||
        st_cut_check_untouched(graph, &stamp, NULL) != SLUICE_OK) {
        st_graph *copy = transfer->link->source;
        status = copy ? co_graph_list_uncopied(graph, copy, count_commit, &count, err)
                      : host_count_uncopied(transfer, key, graph, count.key != NULL, &count.commits, err);
        *ret_state = count.commits > 0 ? LOCAL_AHEAD : LOCAL_WRITTEN;
    }
    st_cut_free(&stamp);
    st_graph_close(graph);
    return status;
}

/* ---- one key ---- */

/* A round refuses a graph that was written after its stamp. Without one, it only requires that the copy continues the logs. */
static sluice_status remove_stamp(const char *path, sluice_error *err)
{
    pf_volume *volume = NULL;
    PF_TRY(pf_volume_open(path, PF_WRITE, &volume, err));
    sluice_status status = st_cut_remove(volume, ST_BACKUP_FILE, err);
    pf_volume_close(volume);
    return status;
}

/* A copy on S3 stays open in the link for the round, since ROOT is nearly all that an unchanged tenant costs. */
static sluice_status prepare_round(host_transfer *transfer, const char *key, const char *path, local_state *ret_state,
                                   sluice_error *err)
{
    char *copy = host_archive_copy(&transfer->archive, key);
    sluice_status status = copy ? SLUICE_OK : pf_fail_memory(err);
    PF_ALWAYS(!transfer->link->source);
    if (copy && pf_is_s3_url(copy))
        status = op_graph_open(copy, PF_READ, &transfer->link->source, err);
    free(copy);
    if (status == SLUICE_OK)
        status = examine(transfer, key, path, ret_state, err);
    if (status == SLUICE_OK && *ret_state == LOCAL_WRITTEN)
        status = remove_stamp(path, err);
    if (status != SLUICE_OK || *ret_state == LOCAL_AHEAD)
        host_link_close(transfer->link);
    return status;
}

static sluice_status fetch_files(host_transfer *transfer, const host_record *record, const char *path,
                                 sluice_error *err)
{
    local_state state = LOCAL_FETCHED;
    if (record->listed)
        PF_TRY(host_check_not_shared(&transfer->config, path, err));
    if (!transfer->link->follower)
        PF_TRY(prepare_round(transfer, record->key, path, &state, err));
    sluice_status status =
        state == LOCAL_AHEAD ? SLUICE_ALREADY_EXISTS : host_transfer_round(transfer, record, path, err);
    if (status == SLUICE_ALREADY_EXISTS && state != LOCAL_ABSENT) {
        pf_error_clear(err);
        status = host_rewind(transfer, record, path, err);
    }
    PF_TRY(status);
    if (state == LOCAL_ABSENT)
        PF_TRY(host_writers_fence_at(path, true, err));
    transfer->relists |= state == LOCAL_ABSENT;
    PF_TRY(PF_FAILPOINT(HOST_STANDBY_AFTER_COPY, err));
    if (!transfer->link->unindexed)
        host_transfer_index(transfer, record, path);
    return SLUICE_OK;
}

typedef struct revival {
    pf_volume *catalog;
    const char *key;
} revival;

static sluice_status revive(void *context, const host_entry *entry, sluice_error *err)
{
    const revival *wanted = context;
    host_entry_name suffix;
    if (strcmp(entry->id, wanted->key) != 0 || host_entry_is_missing(entry) || entry->live)
        return SLUICE_OK;
    return entry->garbage ? host_entry_remove(wanted->catalog, entry->id, err)
                          : host_entry_move(wanted->catalog, entry->id,
                                            host_removed_suffix(entry->removed_until, suffix), HOST_LIVE, err);
}

sluice_status host_standby_revive(host_transfer *transfer, const char *key, sluice_error *err)
{
    return host_entries_each(transfer->catalog, revive, &(revival){transfer->catalog, key}, err);
}

sluice_status host_standby_write_entry(host_transfer *transfer, const host_record *record, const pf_buffer *current,
                                       sluice_error *err)
{
    host_document document;
    pf_buffer reduced = {0};
    bool newer = false;
    sluice_status status = host_document_parse(record->key, &record->entry, &document, err);
    host_document_free(&document);
    PF_TRY(status);
    if (host_entry_equal(&record->entry, current)) /* encoding it again could change its format, and so its hash */
        return SLUICE_OK;
    PF_TRY(host_revision_is_newer(transfer->catalog, record, &newer, err));
    if (!newer)
        status = host_revocations_apply(transfer, record, &reduced, err);
    const pf_buffer *entry = newer ? &record->entry : &reduced;
    if (status == SLUICE_OK && !host_entry_equal(entry, current)) {
        transfer->relists = true;
        status = host_entry_restore(transfer->catalog, record->key, entry, err);
    }
    pf_buffer_free(&reduced);
    return status;
}

/* A removal whose record has expired looks like a lost record, and then these may be the graph's only files. So they
 * are kept as long as the archive keeps a removed graph. */
static sluice_status keep_removed(host_transfer *transfer, const char *key, sluice_error *err)
{
    const uint64_t until = (uint64_t)(pf_wall_us() / 1000000) + 1 + transfer->config.backup.keep_removed;
    host_entry_name suffix;
    sluice_error warning = {0};
    PF_TRY(host_entry_move(transfer->catalog, key, HOST_LIVE, host_removed_suffix(until, suffix), err));
    transfer->call->set_aside++;
    pf_fail(&warning, SLUICE_FENCED,
            "the backup lacks this graph, so it is removed; `sluice tenant restore` brings it back");
    transfer->call->failed(key, key, &warning);
    return SLUICE_OK;
}

static bool is_kept(const host_record *record)
{
    return record->state == HOST_REMOVED && record->kept_until > (uint64_t)(pf_wall_us() / 1000000);
}

static sluice_status drop(host_transfer *transfer, const host_record *record, const char *path, bool has_entry,
                          sluice_error *err)
{
    const char *key = record->key;
    local_state state = LOCAL_ABSENT;
    host_entry_name suffix;
    bool removed = false;
    PF_ALWAYS(record->state != HOST_COPIED && !record->listed && pf_id_parse(key, &(pf_id){0}));
    host_link_close(transfer->link);
    PF_TRY(host_archive_evict(&transfer->archive, key, err));
    if (!has_entry && pf_folder_is_missing(path))
        return SLUICE_OK;
    if (!has_entry)
        PF_TRY(host_entry_was_removed(transfer->catalog, key, &removed, err));
    if (removed) /* the supervisor deletes it when its time is over */
        return SLUICE_OK;
    PF_TRY(examine(transfer, key, path, &state, err));
    PF_TRY(state == LOCAL_AHEAD ? host_set_aside(transfer, key, path, err) : host_check_may_fetch(transfer, key, err));
    transfer->relists = true;
    PF_TRY(host_entry_settle(transfer->catalog, key, err));
    if (has_entry && state != LOCAL_AHEAD && is_kept(record))
        return host_entry_move(transfer->catalog, key, HOST_LIVE, host_removed_suffix(record->kept_until, suffix), err);
    if (has_entry && (state == LOCAL_FETCHED || state == LOCAL_WRITTEN) && record->state == HOST_NEW &&
        transfer->config.backup.keep_removed > 0)
        return keep_removed(transfer, key, err);
    PF_ALWAYS(state != LOCAL_AHEAD || transfer->call->set_aside > 0); /* no uncopied commit is destroyed */
    return has_entry ? host_entry_remove(transfer->catalog, key, err) : st_remove_tree(transfer->catalog, key, err);
}

static sluice_status set_kept_until(host_transfer *transfer, const host_entry *local, uint64_t until, sluice_error *err)
{
    host_entry_name from, to;
    if (local->removed_until == 0 || local->removed_until == until)
        return SLUICE_OK;
    transfer->relists = true; /* so that the supervisor learns when to delete it */
    return host_entry_move(transfer->catalog, local->id, host_removed_suffix(local->removed_until, from),
                           host_removed_suffix(until, to), err);
}

/* A restore takes the tokens from this entry, also once the graph is deleted. A record that is not newer may only take access
 * away. */
static sluice_status update_removed_entry(host_transfer *transfer, const host_record *record, sluice_error *err)
{
    host_document own = {0}, recorded = {0};
    pf_buffer text = {0}, common = {0};
    bool is_newer = false;
    sluice_status status = host_entry_read_last(transfer->catalog, record->key, true, &text, &(bool){false}, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = SLUICE_OK;
        goto done;
    }
    if (status != SLUICE_OK || host_entry_equal(&text, &record->entry))
        goto done;
    PF_GOTO(status, done, host_revision_is_newer(transfer->catalog, record, &is_newer, err));
    if (host_document_parse(record->key, &record->entry, &recorded, err) != SLUICE_OK) {
        if (err->code != SLUICE_RESOURCE_LIMIT) /* a restore cannot use that entry either */
            pf_error_clear(err);
        status = err->code;
        goto done;
    }
    if (is_newer || host_document_parse(record->key, &text, &own, NULL) != SLUICE_OK) {
        status = host_replace_removed_entry(transfer->catalog, record->key, &record->entry, err);
    } else if (host_settings_withdraw_access(&own.config, &recorded.config)) {
        PF_GOTO(status, done, host_entry_intersect(transfer, &recorded, &own, &common, err));
        status = host_replace_removed_entry(transfer->catalog, record->key, &common, err);
    }
done:
    host_document_free(&own);
    host_document_free(&recorded);
    pf_buffer_free(&common);
    pf_buffer_free(&text);
    return status;
}

static sluice_status create_kept_entry(host_transfer *transfer, const host_record *record, sluice_error *err)
{
    host_entry_name suffix, name;
    (void)host_entry_file(record->key, host_removed_suffix(record->kept_until, suffix), name);
    transfer->relists = true;
    PF_TRY(host_retired_forget(transfer->catalog, record->key, err));
    PF_TRY(host_revision_file_create(transfer->catalog, record->key, err));
    return st_document_create(transfer->catalog, "", name, record->entry.data, record->entry.length, err);
}

/* Fetches a removed graph that can still be restored. If its copy is damaged or the disk is full, the graph is not kept here,
 * so that it holds up no promotion, and is never restored without its last commits. */
static sluice_status fetch_kept(host_transfer *transfer, const host_record *record, const char *path, bool current,
                                const host_entry *local, sluice_error *err)
{
    const bool has_entry = local->removed_until != 0;
    if (!has_entry)
        PF_TRY(host_tombstones_expire(transfer->catalog, record->key, UINT64_MAX, err));
    const sluice_status status = current && has_entry ? SLUICE_OK : fetch_files(transfer, record, path, err);
    host_link_close(transfer->link);
    if (status == SLUICE_OK && has_entry)
        return set_kept_until(transfer, local, record->kept_until, err);
    if (status == SLUICE_OK)
        return create_kept_entry(transfer, record, err);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND && status != SLUICE_NO_SPACE)
        return status;
    host_log("warn", "removed-graph-not-kept", "key=%s code=%s", record->key, sluice_status_name(status));
    pf_error_clear(err);
    if (has_entry)
        return set_kept_until(transfer, local, HOST_NOT_KEPT, err);
    return st_remove_tree(transfer->catalog, record->key, err);
}

/* A record of an earlier release does not say how long the files are kept. */
static sluice_status keep_or_erase(host_transfer *transfer, const host_record *record, const char *path, bool current,
                                   sluice_error *err)
{
    host_entry local;
    if (record->kept_until == 0)
        return SLUICE_OK;
    PF_TRY(host_entry_find(transfer->catalog, record->key, &local, err));
    if (local.garbage || local.removed_until == HOST_NOT_KEPT) /* the supervisor is deleting it */
        return SLUICE_OK;
    if (!is_kept(record))
        return set_kept_until(transfer, &local, HOST_NOT_KEPT, err);
    return fetch_kept(transfer, record, path, current, &local, err);
}

/* The graph stops being served, and loses access, before anything is fetched. */
static sluice_status follow_removal(host_transfer *transfer, const host_record *record, const char *path,
                                    bool has_entry, bool current, sluice_error *err)
{
    const bool is_restorable = record->state == HOST_REMOVED && record->entry.length > 0;
    if (has_entry || !is_kept(record))
        PF_TRY(drop(transfer, record, path, has_entry, err));
    if (is_restorable)
        PF_TRY(update_removed_entry(transfer, record, err));
    PF_TRY(keep_or_erase(transfer, record, path, current, err));
    if (!is_restorable)
        return host_retired_forget(transfer->catalog, record->key, err);
    const sluice_status status = host_retired_adopt(transfer->catalog, record->key, &record->entry, err);
    if (status != SLUICE_NO_SPACE) /* which must hold up no promotion */
        return status;
    host_log("warn", "removed-graph-not-kept", "key=%s code=%s", record->key, sluice_status_name(status));
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status raise_copy(const host_archive *archive, const host_record *record, const char *path,
                                co_copy_state *ret_state, sluice_error *err)
{
    char *copy = host_archive_copy(archive, record->key);
    sluice_status status = copy ? co_copy_raise_term(copy, archive->writer.term, record->min_term, path, ret_state, err)
                                : pf_fail_memory(err);
    free(copy);
    if (record->state == HOST_REMOVED && (status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND)) {
        pf_error_clear(err); /* that may be why it was removed, and its record keeps the old owner out */
        status = SLUICE_OK;
    }
    return status == SLUICE_OK ? PF_FAILPOINT(HOST_PROMOTE_AFTER_RAISE, err) : status;
}

/* For a graph that the archive has lost. Its owner may have written the copy again, but not yet the record. */
static sluice_status keep(host_transfer *transfer, const host_record *record, const char *path, sluice_error *err)
{
    co_copy_state state = CO_COPY_UNFINISHED;
    if (transfer->archive.writer.term)
        PF_TRY(raise_copy(&transfer->archive, record, path, &state, err));
    transfer->call->report.graphs++;
    return state == CO_COPY_DIFFERS ? fetch_files(transfer, record, path, err) : SLUICE_OK;
}

/* An existing entry changes first, so that a revocation does not depend on the files. */
static sluice_status fetch_created(host_transfer *transfer, const host_record *record, const char *path, bool current,
                                   sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = host_entry_read(transfer->catalog, record->key, HOST_ENTRY_MAX, &text, err);
    const bool exists = status == SLUICE_OK;
    if (exists && record->state == HOST_COPIED && !host_entry_equal(&text, &record->entry))
        status = host_standby_write_entry(transfer, record, &text, err);
    pf_buffer_free(&text);
    if (status != (exists ? SLUICE_OK : SLUICE_NOT_FOUND))
        return status;
    pf_error_clear(err);
    if (record->state == HOST_NEW && exists && transfer->archive.time_us == 0)
        return keep(transfer, record, path, err);
    if (record->state != HOST_COPIED)
        return follow_removal(transfer, record, path, exists, current, err);
    if (!exists && !pf_folder_is_missing(path))
        PF_TRY(host_standby_revive(transfer, record->key, err));
    if (!current || !exists)
        PF_TRY(fetch_files(transfer, record, path, err));
    return exists ? SLUICE_OK : host_standby_write_entry(transfer, record, &(pf_buffer){0}, err);
}

/* Takes up what a crash or the role "fenced" has left. A withdrawn tenant grants no access, so it may have its entry back. */
static sluice_status resume_key(host_transfer *transfer, const char *key, const char *path, sluice_error *err)
{
    host_entry_name suffix, file;
    bool is_withdrawn = false;
    host_entry_file(key, host_removed_suffix(HOST_WITHDRAWN_UNTIL, suffix), file);
    PF_TRY(pf_is_there(transfer->catalog, file, &is_withdrawn, err));
    transfer->relists |= is_withdrawn;
    if (is_withdrawn)
        PF_TRY(host_entry_move(transfer->catalog, key, suffix, HOST_LIVE, err));
    return host_rewind_recover(transfer, key, path, err);
}

/* A missing record counts as new. Such a record is read again after host.json, whose time then applies to it. */
static sluice_status read_record(host_transfer *transfer, const char *key, host_record *ret_record, bool *ret_missing,
                                 sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    for (bool again = false;; again = true) {
        sluice_status status = archive->writer.term ? host_record_raise(archive, key, ret_record, err)
                                                    : host_record_read(archive, key, ret_record, err);
        *ret_missing = status == SLUICE_NOT_FOUND;
        if (!*ret_missing)
            PF_TRY(status);
        pf_error_clear(err);
        if (again || ret_record->state != HOST_NEW)
            return SLUICE_OK;
        pf_buffer_free(&ret_record->entry);
        PF_TRY(host_archive_refresh(archive, err));
        PF_TRY(host_term_check_directory(transfer, err));
    }
}

sluice_status host_standby_fetch(host_transfer *transfer, const char *key, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    host_record record;
    co_copy_state state = CO_COPY_DIFFERS;
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.held && !archive->writer.term)
        return SLUICE_OK;
    PF_TRY(host_check_may_fetch(transfer, key, err));
    char *path = host_transfer_path(transfer, key);
    if (!path)
        return pf_fail_memory(err);
    const bool listed = host_transfer_listed(transfer, key) != NULL, local = !pf_is_s3_url(path);
    bool missing = false;
    sluice_status status;
    PF_GOTO(status, done, read_record(transfer, key, &record, &missing, err));
    if (missing && archive->time_us != 0)
        PF_GOTO(status, done, host_check_record_deleted(archive, key, err));
    if (archive->writer.term && !missing && record.state != HOST_DELETING)
        PF_GOTO(status, done, raise_copy(archive, &record, local ? path : NULL, &state, err));
    if (local && !transfer->link->follower)
        PF_GOTO(status, done, resume_key(transfer, key, path, err));
    if (!listed && !record.listed)
        PF_GOTO(status, done, fetch_created(transfer, &record, path, state == CO_COPY_CURRENT, err));
    else if (listed && local && record.state == HOST_COPIED && state != CO_COPY_CURRENT)
        PF_GOTO(status, done, fetch_files(transfer, &record, path, err));
    if (!listed && !record.listed)
        PF_GOTO(status, done, host_revision_adopt(transfer->catalog, &record, err));
    if (record.state == HOST_COPIED && record.listed && !(listed && local))
        transfer->call->report.skipped++;
    else
        transfer->call->report.graphs += record.state == HOST_COPIED;
done:
    pf_buffer_free(&record.entry);
    free(path);
    return status;
}
