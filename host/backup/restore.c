/*
 * The restore of a host, or of one of its graphs (host/backup/backup.h).
 *
 * A graph is copied first, and exists once its entry is written. An interrupted copy is an unlisted directory, which the
 * same command completes. Of a graph that has lost only its entry or only its files, only that part is restored.
 * A running host is then asked to serve the graph.
 *
 * The host's own records outrank the backup: a removed graph returns only by name, and a revoked token does not return.
 *
 * Only a pending graph (host/disk/pending.h) is ever replaced, and only by name. Its successor gets a new id, and is complete
 * before the pending graph is removed, so the copy of that stays as it is. A repetition after the removal is a plain restore.
 */
#include "host/backup/archive.h"
#include "host/backup/reduce.h"
#include "host/disk/ancestry.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/files/user_tree.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/graph/format.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static sluice_status note(host_transfer *transfer, const char *id, const char *name, host_trace trace,
                          sluice_error *err)
{
    host_known_entry known = {.trace = trace};
    (void)snprintf(known.id, sizeof known.id, "%.36s", id);
    (void)snprintf(known.name, sizeof known.name, "%s", name);
    return pf_buffer_append(&transfer->known, &known, sizeof known, err);
}

static sluice_status note_entry(void *context, const host_entry *entry, sluice_error *err)
{
    host_transfer *transfer = context;
    host_document document;
    sluice_status status = host_document_read(transfer->catalog, entry->id, NULL, &document, NULL);
    status = status == SLUICE_NOT_FOUND && host_entry_is_missing(entry)
                 ? SLUICE_OK
                 : note(transfer, entry->id, status == SLUICE_OK ? document.config.name : "", HOST_IN_CATALOG, err);
    host_document_free(&document);
    return status;
}

static sluice_status note_tombstone(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    (void)kind;
    return note(context, name, "", HOST_IN_TOMBSTONE, err);
}

/* A tombstone is written before its entry goes, so this order misses no concurrent removal. */
static sluice_status note_all(host_transfer *transfer, const pf_buffer *keys, sluice_error *err)
{
    PF_TRY(host_entries_each(transfer->catalog, note_entry, transfer, err));
    PF_TRY(host_tombstones_each(transfer->catalog, note_tombstone, transfer, err));
    for (size_t at = 0; at < keys->length; at += PF_ID_TEXT)
        PF_TRY(note(transfer, (const char *)keys->data + at, "", HOST_IN_ARCHIVE, err));
    return SLUICE_OK;
}

static const host_graph_config *find_listed(const host_config *config, const char *name)
{
    for (uint32_t i = 0; i < config->graph_count; i++)
        if (strcmp(config->graphs[i].name, name) == 0)
            return &config->graphs[i];
    return NULL;
}

static sluice_status refuse_name(sluice_error *err)
{
    pf_fail(err, SLUICE_ALREADY_EXISTS, "a graph of this name exists");
    pf_hint(err, "remove it first, or restore the backup beside it with --graph NAME --as OTHER");
    return SLUICE_ALREADY_EXISTS;
}

/* `id` is NULL for a listed graph. A host that does not run finds the graph when it starts. */
static sluice_status notify_host(const host_transfer *transfer, const char *name, const char *id, sluice_error *err)
{
    st_tree *tree = NULL;
    const st_node *result = NULL;
    sluice_status status = host_transfer_ask(transfer, "adopt_graph", name, id, &tree, &result, err);
    if (status != SLUICE_OK) {
        err->committed = SLUICE_TRUE;
        pf_hint(err, "the graph is restored, but the running host does not serve it yet: reload the host");
    }
    st_tree_free(tree);
    return status;
}

/* Is another state wanted than the copy's newest? */
static bool chooses_state(const host_backup_call *call)
{
    return call->at_us || call->from;
}

static sluice_status copy_back(host_transfer *transfer, const host_record *record, const char *path,
                               const host_graph_config *listed, sluice_error *err)
{
    PF_TRY(host_transfer_copy(transfer, record, path, listed, err));
    host_transfer_index(transfer, record, path);
    return PF_FAILPOINT(HOST_RESTORE_AFTER_COPY, err);
}

/* Leaves a graph that exists alone, since its rows may be newer. With `may_be_stale`, an interrupted restore may have left
 * the state of an earlier time, which is brought forward unless it was written since. */
static sluice_status restore_files(host_transfer *transfer, const host_record *record, const char *id,
                                   bool may_be_stale, bool *ret_copied, sluice_error *err)
{
    st_graph *graph = NULL;
    char *path = NULL;
    if (asprintf(&path, "%s/%s", transfer->config.directory, id) < 0)
        return pf_fail_memory(err);
    const bool is_new = pf_folder_is_missing(path);
    bool published = false;
    host_entry_name format;
    sluice_status status =
        pf_is_there(transfer->catalog, host_entry_file(id, "/" ST_FORMAT_FILE, format), &published, err);
    *ret_copied = !published;
    if (status == SLUICE_OK && (!published || may_be_stale))
        status = copy_back(transfer, record, path, NULL, err);
    /* No repetition would complete it. */
    if (is_new && (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) && strcmp(id, record->key) != 0)
        (void)st_remove_tree(transfer->catalog, id, NULL); /* else the host reports the directory */
    if (published && status == SLUICE_ALREADY_EXISTS && chooses_state(transfer->call)) {
        pf_hint(err, "an earlier restore has left a later state under this name: choose another with --as");
    } else if (published && (status == SLUICE_OK || status == SLUICE_ALREADY_EXISTS)) {
        pf_error_clear(err);
        status = op_graph_open(path, PF_READ, &graph, err);
    }
    st_graph_close(graph);
    free(path);
    return status;
}

/* For a graph whose entry exists. That stays, because it has the later revocations. */
static sluice_status complete_graph(host_transfer *transfer, const host_record *record, const char *name,
                                    sluice_error *err)
{
    bool copied = false;
    host_document current;
    host_pending pending;
    PF_TRY(host_pending_read(transfer->catalog, record->key, &pending, err));
    if (pending.marked && !pending.removed)
        return host_pending_refuse(&pending, err);
    /* Read again, because it may have been removed while other graphs were copied. */
    const sluice_status found = host_document_read(transfer->catalog, record->key, NULL, &current, NULL);
    sluice_status status = SLUICE_OK;
    if (*name && found != SLUICE_NOT_FOUND) /* else it is removed, or its entry is invalid */
        status = restore_files(transfer, record, record->key, false, &copied, err);
    if (status == SLUICE_OK && *name && found == SLUICE_OK) /* an earlier attempt may have died before this */
        status = host_writers_guard_created(&transfer->config, &current.config, record->key, err);
    host_document_free(&current);
    PF_TRY(status);
    if (!copied) {
        transfer->call->report.skipped++;
        return transfer->call->graph ? refuse_name(err) : SLUICE_OK;
    }
    PF_TRY(notify_host(transfer, name, record->key, err));
    transfer->call->report.graphs++;
    return SLUICE_OK;
}

static sluice_status restore_listed(host_transfer *transfer, const host_record *record, const char *name,
                                    sluice_error *err)
{
    const host_graph_config *listed = find_listed(&transfer->config, name);
    st_graph *graph = NULL;
    pf_s3_use_profile(listed ? listed->aws_profile : NULL);
    bool exists = listed && op_graph_open(listed->path, PF_READ, &graph, NULL) == SLUICE_OK;
    pf_s3_use_profile(NULL);
    st_graph_close(graph);
    if (listed && !exists) {
        PF_TRY(copy_back(transfer, record, listed->path, listed, err));
        PF_TRY(host_writers_guard_at(&transfer->config, listed, listed->path, err));
        PF_TRY(notify_host(transfer, name, NULL, err));
        transfer->call->report.graphs++;
        return SLUICE_OK;
    }
    if (listed && host_check_not_shared(&transfer->config, listed->path, &(sluice_error){0}) == SLUICE_OK)
        PF_TRY(host_writers_guard_at(&transfer->config, listed, listed->path, err)); /* as in complete_graph */
    transfer->call->report.skipped++;
    if (!transfer->call->graph)
        return SLUICE_OK;
    if (listed)
        return refuse_name(err);
    pf_fail(err, SLUICE_USAGE, "the configuration no longer lists this graph");
    pf_hint(err, "list it again, or restore it into the host's directory with --as NAME");
    return SLUICE_USAGE;
}

/* An id is used again only by the graph that continues its copies, since a backup refuses to overwrite another history. So a
 * deleted graph gets a new id if it has had a later one, or if the configured destination may have a newer copy.
 * An earlier state always gets one. */
static void choose_id(const host_transfer *transfer, const host_known_entry *own, const char *name, bool renames,
                      char ret_id[PF_ID_TEXT])
{
    unsigned steps = 0;
    memcpy(ret_id, own->id, PF_ID_TEXT);
    do {
        host_entry_derive(ret_id, name, host_entry_depth(own->id) + renames);
        steps++;
    } while (host_transfer_find(transfer, ret_id, NULL));
    bool continues = steps == 1 && !host_backup_is_elsewhere(&transfer->config, transfer->call);
    if (!transfer->call->name && !chooses_state(transfer->call) &&
        (own->trace == HOST_IN_ARCHIVE || (own->trace == HOST_IN_TOMBSTONE && continues)))
        memcpy(ret_id, own->id, PF_ID_TEXT);
}

/* Its files are kept like its copy, since they may hold what the successor lacks. */
static sluice_status remove_pending(host_transfer *transfer, const char *key, sluice_error *err)
{
    const uint64_t until = (uint64_t)(pf_wall_us() / 1000000) + 1 + transfer->config.backup.keep_removed;
    host_entry_name suffix;
    PF_ALWAYS(transfer->lock_held && transfer->call->graph);
    PF_TRY(host_entry_settle(transfer->catalog, key, err));
    PF_TRY(host_pending_set_removed(transfer->catalog, key, true, err));
    return host_entry_move(transfer->catalog, key, HOST_LIVE, host_removed_suffix(until, suffix), err);
}

/* `replaced`: the key of a pending graph with this name, or NULL. */
static sluice_status restore_created(host_transfer *transfer, const host_record *record, const host_document *document,
                                     const char *name, const char *replaced, sluice_error *err)
{
    host_document checked = {0};
    st_tree *patch = NULL;
    pf_buffer entry = {0};
    pf_file *relatives_lock = NULL;
    char id[PF_ID_TEXT];
    bool copied = false;
    sluice_status status;
    if (!transfer->catalog)
        return pf_fail(err, SLUICE_USAGE, "the configuration has no \"directory\" for this graph");
    const host_known_entry *own = host_transfer_find(transfer, record->key, NULL);
    PF_ALWAYS(own); /* at least from the archive */
    if (own->trace != HOST_IN_ARCHIVE && !chooses_state(transfer->call) && !replaced &&
        (!transfer->call->graph || (!transfer->call->name && strcmp(own->name, name) == 0)))
        return complete_graph(transfer, record, own->name, err);
    PF_GOTO(status, done, host_retention_carry(transfer, record, document, name, &entry, err));
    PF_GOTO(status, done, host_document_parse("--as", &entry, &checked, err));
    if ((host_transfer_find(transfer, NULL, name) && !replaced) || find_listed(&transfer->config, name))
        PF_GOTO(status, done, refuse_name(err));
    choose_id(transfer, own, name, strcmp(name, document->config.name) != 0, id);
    /* Another host may have written the graph again since an earlier attempt to move it here. */
    const bool may_be_stale = strcmp(id, record->key) != 0 || host_takes_graph_of_other_host(transfer);
    PF_GOTO(status, done, restore_files(transfer, record, id, may_be_stale, &copied, err));
    /* Only now, so that a revocation during the copy counts. A later one finds the new entry. */
    PF_GOTO(status, done, host_relatives_lock(transfer->config.directory, transfer->catalog, id, &relatives_lock, err));
    PF_GOTO(status, done, host_revocations_find(transfer, record->key, document, &patch, err));
    entry.length = 0;
    PF_GOTO(status, done, host_document_encode(name, checked.settings, st_tree_root(patch), &entry, err));
    host_document_free(&checked);
    PF_GOTO(status, done, host_document_parse(id, &entry, &checked, err)); /* the patch may have cleared "read_only" */
    PF_GOTO(status, done, host_writers_guard_created(&transfer->config, &checked.config, id, err));
    PF_ALWAYS(!replaced || strcmp(id, replaced) != 0);
    if (replaced)
        PF_GOTO(status, done, remove_pending(transfer, replaced, err));
    PF_GOTO(status, done, host_entry_restore(transfer->catalog, id, &entry, err));
    PF_GOTO(status, done, note(transfer, id, name, HOST_IN_CATALOG, err));
    PF_GOTO(status, done, notify_host(transfer, name, id, err));
    transfer->call->report.graphs++;
done:
    (void)pf_close(relatives_lock, NULL); /* only locked */
    host_document_free(&checked);
    st_tree_free(patch);
    pf_buffer_free(&entry);
    return status;
}

/* The previous owner may have revoked tokens since the last attempt at a takeover. */
static sluice_status update_pending_entry(host_transfer *transfer, const host_record *record,
                                          const host_pending *pending, sluice_error *err)
{
    host_document document = {0};
    pf_buffer reduced = {0};
    bool newer = false;
    PF_TRY(host_revision_is_newer(transfer->catalog, record, &newer, err));
    const bool usable =
        record->entry.length > 0 && host_document_parse(record->key, &record->entry, &document, NULL) == SLUICE_OK;
    host_document_free(&document);
    if (usable && (pending->removed || (newer && pending->revoked))) /* a removal adopts the record's revision */
        PF_TRY(host_reduce_to_record(transfer, record, err));
    if (!usable || !newer || record->state != HOST_COPIED)
        return SLUICE_OK;
    sluice_status status = pending->revoked ? host_revocations_apply(transfer, record, &reduced, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = host_entry_write(transfer->catalog, record->key, pending->revoked ? &reduced : &record->entry, err);
    pf_buffer_free(&reduced);
    return status;
}

/* The previous owner must not acknowledge writes to a graph that has a successor. A lost or damaged record stops it too,
 * since only the owner in host.json may replace one. */
static sluice_status lock_out_previous_owner(host_transfer *transfer, const char *key, const host_pending *pending,
                                             sluice_error *err)
{
    host_archive archive;
    host_standing standing;
    host_record record = {0};
    sluice_status status;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (!transfer->config.backup.destination || !standing.stored)
        return SLUICE_OK;
    PF_GOTO(status, done, host_archive_open(transfer->config.backup.destination, PF_WRITE, &archive, err));
    archive.writer = standing.owner;
    PF_GOTO(status, done, host_archive_check_writer(&archive, err));
    status = host_record_raise(&archive, key, &record, err);
    if (status == SLUICE_OK) {
        status = update_pending_entry(transfer, &record, pending, err);
    } else if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
done:
    pf_buffer_free(&record.entry);
    host_archive_close(&archive);
    return status;
}

/* The key's lock keeps the host from taking the pending graph over meanwhile. */
static sluice_status restore_or_replace(host_transfer *transfer, const host_record *record,
                                        const host_document *document, const char *name, sluice_error *err)
{
    const host_known_entry *holder = transfer->call->graph ? host_transfer_find(transfer, NULL, name) : NULL;
    host_pending pending = {0};
    char key[PF_ID_TEXT];
    if (holder)
        PF_TRY(host_pending_read(transfer->catalog, holder->id, &pending, err));
    if (!holder || pending.cause.code == SLUICE_OK || strcmp(name, document->config.name) != 0)
        return restore_created(transfer, record, document, name, NULL, err);
    memcpy(key, holder->id, sizeof key);
    PF_TRY(host_transfer_lock(transfer, key, err));
    sluice_status status = host_pending_read(transfer->catalog, key, &pending, err);
    if (status == SLUICE_OK && pending.marked)
        status = lock_out_previous_owner(transfer, key, &pending, err);
    if (status == SLUICE_OK)
        status = restore_created(transfer, record, document, name, pending.marked ? key : NULL, err);
    host_transfer_unlock(transfer, key);
    return status;
}

static sluice_status restore_record(host_transfer *transfer, const host_record *record, const host_document *document,
                                    sluice_error *err)
{
    const char *name = transfer->call->name;
    if (record->listed && !name && chooses_state(transfer->call)) {
        pf_fail(err, SLUICE_USAGE, "an earlier state of a listed graph cannot continue its backup");
        pf_hint(err, "restore it into the host's directory with --as NAME");
        return SLUICE_USAGE;
    }
    return record->listed && !name
               ? restore_listed(transfer, record, document->config.name, err)
               : restore_or_replace(transfer, record, document, name ? name : document->config.name, err);
}

static bool is_from_destination(const host_transfer *transfer)
{
    return transfer->config.backup.destination && !host_backup_is_elsewhere(&transfer->config, transfer->call);
}

/* The host must know that its destination holds a backup, or a revocation would take an unplugged disk for an unused one. */
static void remember_backup(const host_transfer *transfer)
{
    host_backups backups = {0};
    if (!is_from_destination(transfer))
        return;
    host_outcome_read(&transfer->config, &backups);
    if (backups.last.time_us != 0)
        return;
    backups.last.time_us = transfer->archive.time_us;
    host_outcome_write(&transfer->config, &backups);
}

/* A removed graph can still be restored by name, so the host needs its entry to withdraw access from it. Only the configured
 * destination has all withdrawals so far. */
static sluice_status remember_removed(const host_transfer *transfer, const host_record *record, sluice_error *err)
{
    if (!transfer->catalog || record->entry.length == 0 || !is_from_destination(transfer))
        return SLUICE_OK;
    return host_retired_adopt(transfer->catalog, record->key, &record->entry, err);
}

/* Only a complete restore lets the directory write to the backup. A takeover does so despite the graphs that fail. */
static sluice_status check_all_restored(const host_transfer *transfer, sluice_error *err)
{
    const sluice_status status = host_transfer_check(transfer, "restored", err);
    if (status != SLUICE_OK && transfer->catalog && is_from_destination(transfer) &&
        pf_id_is_nil(&transfer->directory)) {
        const sluice_error cause = *err;
        pf_hint(err,
                "%.330s. Or, if the old host is lost, go on without those graphs: stop this host, run `sluice host "
                "restore --take-over`, start it, and `sluice tenant remove` each",
                cause.hint);
    }
    return status;
}

/* The last complete backup has passed over a graph that was removed then, and has come back since. */
static sluice_status restore_all(host_transfer *transfer, const pf_buffer *keys, sluice_error *err)
{
    int64_t complete_us = transfer->archive.time_us;
    for (size_t at = 0; at < keys->length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys->data + at;
        host_record record;
        host_document document;
        sluice_error error = {0};
        sluice_status status = host_record_load(&transfer->archive, key, &record, &document, &error);
        if (record.state == HOST_COPIED && record.copy_us != record.time_us && record.copy_us < complete_us)
            complete_us = record.copy_us;
        if (status == SLUICE_OK && record.state == HOST_COPIED)
            status = restore_record(transfer, &record, &document, &error);
        else if (status == SLUICE_OK && record.state == HOST_REMOVED)
            status = remember_removed(transfer, &record, &error);
        if (status != SLUICE_OK && (record.state == HOST_COPIED || !host_record_has_expired(&transfer->archive, key)))
            host_transfer_fail(transfer, key, document.config.name ? document.config.name : key, &error);
        host_document_free(&document);
        pf_buffer_free(&record.entry);
    }
    remember_backup(transfer);
    transfer->archive.time_us = complete_us;
    PF_TRY(check_all_restored(transfer, err));
    if (!transfer->catalog || pf_id_is_nil(&transfer->archive.directory))
        return SLUICE_OK;
    return host_transfer_set_id(transfer, &transfer->archive.directory, err);
}

typedef struct record_rank {
    int64_t miss_us; /* by which the wanted time precedes its kept states */
    host_record_state state;
    int64_t time_us;
} record_rank;

static sluice_status rank_record(const host_transfer *transfer, const host_record *record, record_rank *ret_rank,
                                 sluice_error *err)
{
    const int64_t at_us = transfer->call->at_us;
    int64_t since_us = 0;
    *ret_rank = (record_rank){.state = record->state, .time_us = record->time_us};
    if (at_us) {
        PF_TRY(host_copy_kept_since(&transfer->archive, record->key, &since_us, err));
        ret_rank->miss_us = !since_us ? INT64_MAX : since_us > at_us ? since_us - at_us : 0;
    }
    return SLUICE_OK;
}

static bool outranks(const record_rank *a, const record_rank *b)
{
    if (a->miss_us != b->miss_us)
        return a->miss_us < b->miss_us;
    return a->state == b->state ? a->time_us > b->time_us : a->state == HOST_COPIED;
}

/* Of several graphs with the name, the one that the host still had, or else had last; with a time, the last that existed
 * then. A key names one of the others. */
static sluice_status find_record(host_transfer *transfer, const pf_buffer *keys, const char **ret_key,
                                 sluice_error *err)
{
    const char *wanted = transfer->call->graph;
    record_rank best = {0}, rank = {0};
    sluice_error unread = {0};
    *ret_key = NULL;
    for (size_t at = 0; keys->data && at < keys->length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys->data + at;
        host_record record;
        host_document document;
        sluice_error error = {0};
        sluice_status status = host_record_load(&transfer->archive, key, &record, &document, &error);
        if (status == SLUICE_OK && document.tree &&
            (strcmp(document.config.name, wanted) == 0 || strcmp(key, wanted) == 0)) {
            status = rank_record(transfer, &record, &rank, &error);
            if (status == SLUICE_OK && (!*ret_key || outranks(&rank, &best))) {
                *ret_key = key;
                best = rank;
            }
        }
        if (status != SLUICE_OK && !host_record_has_expired(&transfer->archive, key))
            unread = error;
        host_document_free(&document);
        pf_buffer_free(&record.entry);
    }
    if (unread.code != SLUICE_OK && (best.state != HOST_COPIED || best.miss_us)) { /* that record may be the one */
        *err = unread;
        return unread.code;
    }
    return *ret_key ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "the backup has no graph of this name");
}

/* False if `from` has no such entry, as a single graph's directory does not. */
static bool read_source_entry(const char *from, const char *key, pf_buffer *entry)
{
    pf_volume *source = NULL;
    const bool found = from && pf_volume_open(from, PF_READ, &source, NULL) == SLUICE_OK &&
                       host_entry_read(source, key, HOST_ENTRY_MAX, entry, NULL) == SLUICE_OK;
    pf_volume_close(source);
    return found;
}

/* The entry of a pending graph stands in for a record that is lost or damaged. */
static sluice_status load_wanted(host_transfer *transfer, const pf_buffer *keys, host_record *record,
                                 host_document *document, sluice_error *err)
{
    const host_known_entry *own = host_transfer_find(transfer, NULL, transfer->call->graph);
    host_pending pending = {0};
    const char *key = NULL;
    if (own && !host_backup_is_elsewhere(&transfer->config, transfer->call))
        PF_TRY(host_pending_read(transfer->catalog, own->id, &pending, err));
    if (!own || !pending.marked) {
        PF_TRY(find_record(transfer, keys, &key, err));
        return host_record_load(&transfer->archive, key, record, document, err);
    }
    const sluice_status status = host_record_read(&transfer->archive, own->id, record, err);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    if (status == SLUICE_OK && record->state == HOST_COPIED &&
        host_document_parse(own->id, &record->entry, document, NULL) == SLUICE_OK)
        return SLUICE_OK;
    host_document_free(document);
    record->entry.length = 0;
    /* Only the old primary knows the revocations that were lost with the record. */
    if (status == SLUICE_OK || !read_source_entry(transfer->call->from, own->id, &record->entry))
        PF_TRY(host_entry_read(transfer->catalog, own->id, HOST_ENTRY_MAX, &record->entry, err));
    return host_document_parse(own->id, &record->entry, document, err);
}

static sluice_status restore_one(host_transfer *transfer, const pf_buffer *keys, sluice_error *err)
{
    host_record record = {0};
    host_document document = {0};
    sluice_status status = load_wanted(transfer, keys, &record, &document, err);
    if (status == SLUICE_OK)
        status = document.tree ? restore_record(transfer, &record, &document, err)
                               : pf_fail(err, SLUICE_NOT_FOUND, "the graph's copy has just expired");
    transfer->archive.time_us = record.state == HOST_COPIED ? record.copy_us : 0;
    if (chooses_state(transfer->call))
        transfer->archive.time_us = transfer->state_us;
    host_document_free(&document);
    pf_buffer_free(&record.entry);
    return status;
}

sluice_status host_restore_configuration(host_transfer *transfer, sluice_error *err)
{
    const host_backup_call *call = transfer->call;
    pf_output *file = NULL;
    if (!call->archive || call->graph || pf_path_exists(call->config_file))
        return SLUICE_OK;
    sluice_status status = host_archive_open(call->archive, PF_READ, &transfer->archive, err);
    if (status == SLUICE_CORRUPT)
        pf_hint(err, "the host's configuration was in that file: write the file that --config names, and run the "
                     "command again");
    PF_TRY(status);
    PF_TRY(pf_output_open(call->config_file, PF_OUTPUT_SWAP, &file, err));
    const char *text = transfer->archive.configuration;
    status = pf_output_write(file, text, strlen(text), err);
    if (status == SLUICE_OK)
        return pf_output_close(file, true, err);
    pf_output_discard(file);
    return status;
}

static sluice_status check_standing(const host_transfer *transfer, sluice_error *err)
{
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (!pf_id_equal(&standing.owner.id, &transfer->archive.owner.id))
        transfer->call->term = transfer->archive.owner.term;
    if (standing.role != HOST_STANDBY)
        return SLUICE_OK;
    pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER, "a standby holds only the graphs of its primary");
    pf_hint(err, "restore on the primary, or run `sluice host promote` first");
    return SLUICE_FENCED;
}

sluice_status host_restore(host_backup_call *call, sluice_error *err)
{
    host_transfer transfer = {.call = call, .restores = true};
    pf_buffer keys = {0};
    sluice_status status;
    PF_GOTO(status, done, host_restore_configuration(&transfer, err));
    PF_GOTO(status, done, host_transfer_begin_despite_damage(&transfer, err));
    PF_GOTO(status, done, check_standing(&transfer, err));
    PF_GOTO(status, done, host_record_keys(&transfer.archive, &keys, err));
    if (transfer.catalog)
        PF_GOTO(status, done, note_all(&transfer, &keys, err));
    status = call->graph ? restore_one(&transfer, &keys, err) : restore_all(&transfer, &keys, err);
done:
    host_transfer_end(&transfer);
    pf_buffer_free(&keys);
    return status;
}
