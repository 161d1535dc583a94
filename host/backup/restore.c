/*
 * The restore of a host, or of one of its graphs (host/backup/backup.h).
 *
 * A graph is copied first, and exists once its entry is written. An interrupted copy is an unlisted directory, which the
 * same command completes. Of a graph that has lost only its entry or only its files, only that part is restored.
 * A running host is then asked to serve the graph.
 */
#include "host/backup/archive.h"
#include "host/catalog/document.h"
#include "host/catalog/entry.h"
#include "host/socket/call.h"
#include "platform/failpoint.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"
#include "store/graph/format.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct taken_entry {
    char id[PF_ID_TEXT], name[256]; /* the name is "" unless the graph exists */
} taken_entry;

typedef struct restoration {
    host_transfer transfer;
    pf_buffer taken; /* a taken_entry for each entry of the directory */
} restoration;

static sluice_status note_entry(void *context, const host_entry *entry, sluice_error *err)
{
    restoration *job = context;
    taken_entry taken = {0};
    host_document document;
    (void)snprintf(taken.id, sizeof taken.id, "%.36s", entry->id);
    sluice_status status = host_document_read(job->transfer.catalog, entry->id, NULL, &document, NULL);
    if (status == SLUICE_OK)
        (void)snprintf(taken.name, sizeof taken.name, "%s", document.config.name);
    host_document_free(&document);
    return status == SLUICE_NOT_FOUND && host_entry_is_missing(entry)
               ? SLUICE_OK
               : pf_buffer_append(&job->taken, &taken, sizeof taken, err);
}

/* By its id, or if that is NULL by its name. */
static const taken_entry *find_taken(const restoration *job, const char *id, const char *name)
{
    const taken_entry *all = (const taken_entry *)job->taken.data;
    for (size_t i = 0; i < job->taken.length / sizeof *all; i++)
        if (strcmp(id ? all[i].id : all[i].name, id ? id : name) == 0)
            return &all[i];
    return NULL;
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
static sluice_status notify_host(const host_config *config, const char *name, const char *id, sluice_error *err)
{
    co_call *call = NULL;
    pf_buffer params = {0};
    st_tree *tree = NULL;
    const st_node *result = NULL;
    st_json json;
    sluice_status status = co_call_open(config->socket, false, &call, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK)
        goto done;
    st_json_begin(&json, &params);
    st_json_object(&json);
    op_put_text(&json, "graph", name);
    op_put_object(&json, "request");
    op_put_text(&json, "entry", id);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    PF_GOTO(status, done, pf_buffer_append(&params, "", 1, err));
    status = co_call_ask(call, "adopt_graph", (const char *)params.data, &tree, &result, err);
done:
    if (status != SLUICE_OK) {
        err->committed = SLUICE_TRUE;
        pf_hint(err, "the graph is restored, but the running host does not serve it yet: reload the host");
    }
    st_tree_free(tree);
    pf_buffer_free(&params);
    co_call_close(call);
    return status;
}

static sluice_status copy_back(host_transfer *transfer, const host_record *record, const char *path,
                               const host_graph_config *listed, sluice_error *err)
{
    PF_TRY(host_transfer_copy(transfer, record->key, path, listed, err));
    return PF_FAILPOINT(HOST_RESTORE_AFTER_COPY, err);
}

/* Leaves a graph that is at `path` alone, since its rows may be newer. */
static sluice_status restore_files(host_transfer *transfer, const host_record *record, const char *id, bool *ret_copied,
                                   sluice_error *err)
{
    st_graph *graph = NULL;
    char *path = NULL;
    if (asprintf(&path, "%s/%s", transfer->config.directory, id) < 0)
        return pf_fail_memory(err);
    bool published = false;
    host_entry_name format;
    sluice_status status =
        pf_is_there(transfer->catalog, host_entry_file(id, "/" ST_FORMAT_FILE, format), &published, err);
    *ret_copied = !published;
    if (status == SLUICE_OK)
        status = published ? op_graph_open(path, PF_READ, &graph, err) : copy_back(transfer, record, path, NULL, err);
    st_graph_close(graph);
    free(path);
    return status;
}

/* For a graph whose entry exists. That stays, because it has the later revocations. */
static sluice_status complete_graph(host_transfer *transfer, const host_record *record, const char *name,
                                    sluice_error *err)
{
    bool copied = false;
    if (*name) /* else it is removed, or its entry is invalid */
        PF_TRY(restore_files(transfer, record, record->key, &copied, err));
    if (!copied) {
        transfer->call->report.skipped++;
        return transfer->call->graph ? refuse_name(err) : SLUICE_OK;
    }
    PF_TRY(notify_host(&transfer->config, name, record->key, err));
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
        PF_TRY(notify_host(&transfer->config, name, NULL, err));
        transfer->call->report.graphs++;
        return SLUICE_OK;
    }
    transfer->call->report.skipped++;
    if (!transfer->call->graph)
        return SLUICE_OK;
    if (listed)
        return refuse_name(err);
    pf_fail(err, SLUICE_USAGE, "the configuration no longer lists this graph");
    pf_hint(err, "list it again, or restore it into the host's directory with --as NAME");
    return SLUICE_USAGE;
}

/* The record's own key if that is free. Otherwise one that is derived from it, so that a second run finds the first one's
 * directory. */
static void choose_id(const restoration *job, const host_record *record, const char *name, char ret_id[PF_ID_TEXT])
{
    char text[PF_ID_TEXT + 256];
    memcpy(ret_id, record->key, PF_ID_TEXT);
    for (bool other = job->transfer.call->name != NULL; other || find_taken(job, ret_id, NULL); other = false) {
        (void)snprintf(text, sizeof text, "%s/%s", ret_id, name);
        pf_id id = op_id_of_text(text);
        pf_id_text(&id, ret_id);
    }
}

static sluice_status restore_created(restoration *job, const host_record *record, const host_document *document,
                                     const char *name, sluice_error *err)
{
    host_transfer *transfer = &job->transfer;
    host_document checked = {0};
    pf_buffer entry = {0};
    taken_entry taken = {0};
    bool copied = false;
    sluice_status status;
    if (!transfer->catalog)
        return pf_fail(err, SLUICE_USAGE, "the configuration has no \"directory\" for this graph");
    const taken_entry *own = find_taken(job, record->key, NULL);
    if (own && (!transfer->call->graph || (!transfer->call->name && strcmp(own->name, name) == 0)))
        return complete_graph(transfer, record, own->name, err);
    PF_GOTO(status, done, host_document_encode(name, document->settings, NULL, &entry, err));
    PF_GOTO(status, done, host_document_parse("--as", &entry, &checked, err));
    PF_GOTO(status, done,
            find_taken(job, NULL, name) || find_listed(&transfer->config, name) ? refuse_name(err) : SLUICE_OK);
    choose_id(job, record, name, taken.id);
    PF_GOTO(status, done, restore_files(transfer, record, taken.id, &copied, err));
    PF_GOTO(status, done, host_tombstones_remove(transfer->catalog, taken.id, UINT64_MAX, err));
    (void)st_reserve_make(transfer->catalog, NULL); /* advisory */
    PF_GOTO(status, done, host_entry_write(transfer->catalog, taken.id, &entry, err));
    PF_GOTO(status, done, PF_FAILPOINT(HOST_RESTORE_AFTER_ENTRY, err));
    (void)snprintf(taken.name, sizeof taken.name, "%s", name);
    PF_GOTO(status, done, pf_buffer_append(&job->taken, &taken, sizeof taken, err));
    PF_GOTO(status, done, notify_host(&transfer->config, name, taken.id, err));
    transfer->call->report.graphs++;
done:
    host_document_free(&checked);
    pf_buffer_free(&entry);
    return status;
}

static sluice_status restore_record(restoration *job, const host_record *record, const host_document *document,
                                    sluice_error *err)
{
    const char *name = job->transfer.call->name;
    return record->listed && !name ? restore_listed(&job->transfer, record, document->config.name, err)
                                   : restore_created(job, record, document, name ? name : document->config.name, err);
}

static sluice_status restore_all(restoration *job, const pf_buffer *keys, sluice_error *err)
{
    host_transfer *transfer = &job->transfer;
    for (size_t at = 0; at < keys->length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys->data + at;
        host_record record;
        host_document document;
        sluice_error error = {0};
        sluice_status status = host_record_load(&transfer->archive, key, &record, &document, &error);
        if (status == SLUICE_OK && record.state == HOST_COPIED)
            status = restore_record(job, &record, &document, &error);
        if (status != SLUICE_OK)
            host_transfer_fail(transfer, key, document.config.name ? document.config.name : key, &error);
        host_document_free(&document);
        pf_buffer_free(&record.entry);
    }
    PF_TRY(host_transfer_check(transfer, "restored", err));
    if (!transfer->catalog || pf_id_is_nil(&transfer->archive.directory))
        return SLUICE_OK;
    return host_transfer_set_id(transfer, &transfer->archive.directory, err);
}

/* Of several graphs with the name, the one that the host still had, or else had last. A key names one of the others. */
static sluice_status find_record(host_transfer *transfer, const pf_buffer *keys, const char **ret_key,
                                 sluice_error *err)
{
    const char *wanted = transfer->call->graph;
    host_record best = {0};
    sluice_error unread = {0};
    *ret_key = NULL;
    for (size_t at = 0; keys->data && at < keys->length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys->data + at;
        host_record record;
        host_document document;
        sluice_error error = {0};
        if (host_record_load(&transfer->archive, key, &record, &document, &error) != SLUICE_OK) {
            unread = error;
        } else if (document.tree && (strcmp(document.config.name, wanted) == 0 || strcmp(key, wanted) == 0) &&
                   (!*ret_key ||
                    (record.state == best.state ? record.time_us > best.time_us : record.state == HOST_COPIED))) {
            *ret_key = key;
            best = (host_record){.state = record.state, .time_us = record.time_us};
        }
        host_document_free(&document);
        pf_buffer_free(&record.entry);
    }
    if (unread.code != SLUICE_OK && best.state != HOST_COPIED) { /* that record may be the one */
        *err = unread;
        return unread.code;
    }
    return *ret_key ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "the backup has no graph of this name");
}

static sluice_status restore_one(restoration *job, const pf_buffer *keys, sluice_error *err)
{
    const char *key = NULL;
    host_record record;
    host_document document;
    PF_TRY(find_record(&job->transfer, keys, &key, err));
    sluice_status status = host_record_load(&job->transfer.archive, key, &record, &document, err);
    if (status == SLUICE_OK)
        status = document.tree ? restore_record(job, &record, &document, err)
                               : pf_fail(err, SLUICE_NOT_FOUND, "the graph's copy has just expired");
    job->transfer.archive.time_us = record.state == HOST_COPIED ? record.time_us : 0;
    host_document_free(&document);
    pf_buffer_free(&record.entry);
    return status;
}

static sluice_status restore_configuration(host_transfer *transfer, sluice_error *err)
{
    const host_backup_call *call = transfer->call;
    pf_output *file = NULL;
    if (!call->archive || call->graph || pf_path_exists(call->config_file))
        return SLUICE_OK;
    PF_TRY(host_archive_open(call->archive, PF_READ, &transfer->archive, err));
    PF_TRY(pf_output_open(call->config_file, PF_OUTPUT_SWAP, &file, err));
    const char *text = transfer->archive.configuration;
    sluice_status status = pf_output_write(file, text, strlen(text), err);
    if (status == SLUICE_OK)
        return pf_output_close(file, true, err);
    pf_output_discard(file);
    return status;
}

sluice_status host_restore(host_backup_call *call, sluice_error *err)
{
    restoration job = {.transfer = {.call = call, .restores = true}};
    pf_buffer keys = {0};
    sluice_status status;
    PF_GOTO(status, done, restore_configuration(&job.transfer, err));
    PF_GOTO(status, done, host_transfer_begin(&job.transfer, err));
    if (job.transfer.catalog)
        PF_GOTO(status, done, host_entries_each(job.transfer.catalog, note_entry, &job, err));
    PF_GOTO(status, done, host_record_keys(&job.transfer.archive, &keys, err));
    status = call->graph ? restore_one(&job, &keys, err) : restore_all(&job, &keys, err);
done:
    host_transfer_end(&job.transfer);
    pf_buffer_free(&job.taken);
    pf_buffer_free(&keys);
    return status;
}
