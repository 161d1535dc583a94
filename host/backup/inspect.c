/*
 * Lists and verifies the copies in the backup of a host (host/backup/backup.h). It changes nothing and takes no lock.
 */
#include "coord/control/past.h"
#include "host/backup/archive.h"
#include "ops/table.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/graph/cut.h"
#include <stdlib.h>

static sluice_status ignore_document(void *context, const st_node *document, sluice_error *err)
{
    (void)context, (void)document, (void)err;
    return SLUICE_OK;
}

sluice_status host_verify_graph(const char *path, sluice_error *err)
{
    op_call call = {.op = &op_verify_def, .path = path, .each = ignore_document};
    sluice_status status = op_run(&call, err);
    if (status == SLUICE_CORRUPT && pf_detail(err, "only", &(size_t){0})) { /* a faithful copy of violated rules */
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    return status;
}

/* graph.json has no checksum, so only the stamp of the last backup shows that its id has changed. A copy may lack that. */
static sluice_status check_id(const char *copy, sluice_error *err)
{
    st_graph *graph = NULL;
    st_cut stamp = {0};
    PF_TRY(op_graph_open(copy, PF_READ, &graph, err));
    sluice_status status = st_cut_read(st_graph_volume(graph), ST_BACKUP_FILE, &stamp, err);
    if (status == SLUICE_OK && !pf_id_equal(&stamp.graph, st_graph_id(graph))) {
        status = pf_fail(err, SLUICE_CORRUPT, "the id in graph.json is not the one that was backed up");
    } else if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    st_cut_free(&stamp);
    st_graph_close(graph);
    return status;
}

static sluice_status verify_copy(const char *copy, sluice_error *err)
{
    PF_TRY(host_verify_graph(copy, err));
    return check_id(copy, err);
}

/* The hint advises deleting the copy, so the graph itself must be intact. */
sluice_status host_copy_blame(const host_archive *archive, const char *key, const char *path, const char *profile,
                              sluice_status status, sluice_error *err)
{
    sluice_error damage = {0};
    if (status != SLUICE_CORRUPT && status != SLUICE_ALREADY_EXISTS)
        return status;
    char *copy = host_archive_copy(archive, key);
    if (!copy)
        return status;
    const sluice_status found = status == SLUICE_CORRUPT ? verify_copy(copy, &damage) : check_id(copy, &damage);
    free(copy);
    if (found != SLUICE_CORRUPT)
        return status;
    pf_s3_use_profile(profile);
    const bool is_intact = host_verify_graph(path, &(sluice_error){0}) == SLUICE_OK;
    pf_s3_use_profile(NULL);
    if (!is_intact)
        return status;
    if (status == SLUICE_CORRUPT) /* it names the file */
        damage = *err;
    pf_fail(err, SLUICE_CORRUPT, "the graph is intact, but its copy in the backup is damaged: %.190s", damage.message);
    host_hint_at_damaged_copy(key, err);
    return SLUICE_CORRUPT;
}

sluice_status host_copy_verify(const host_archive *archive, const host_record *record, sluice_error *err)
{
    char *copy = host_archive_copy(archive, record->key);
    sluice_status status = copy ? verify_copy(copy, err) : pf_fail_memory(err);
    const bool is_damaged = status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND;
    if (is_damaged && record->state == HOST_REMOVED)
        pf_hint(err,
                "graphs/%s is the copy of a removed or replaced graph, and expires after the backup's keep_removed; to "
                "recover its rows before that, try the command salvage on it",
                record->key);
    else if (is_damaged)
        host_hint_at_damaged_copy(record->key, err);
    if (status == SLUICE_OK && record->min_term)
        status = co_copy_claim(copy, 0, record->min_term, NULL, &(bool){false}, err);
    free(copy);
    return status;
}

sluice_status host_copy_kept_since(const host_archive *archive, const char *key, int64_t *ret_us, sluice_error *err)
{
    st_graph *graph = NULL;
    char *copy = host_archive_copy(archive, key);
    sluice_status status = copy ? op_graph_open(copy, PF_READ, &graph, err) : pf_fail_memory(err);
    if (status == SLUICE_OK)
        status = co_past_since(st_graph_volume(graph), ret_us, err);
    st_graph_close(graph);
    free(copy);
    return status;
}

/* A sweep may delete the copy of a removed graph at any time after the listing. The rest of the backup is then still there. */
bool host_record_has_expired(host_archive *archive, const char *key)
{
    host_record record;
    sluice_error error = {0};
    const sluice_status status = host_record_read(archive, key, &record, &error);
    pf_buffer_free(&record.entry);
    if (status == SLUICE_NOT_FOUND)
        return host_archive_refresh(archive, &error) == SLUICE_OK;
    return status == SLUICE_OK && record.state == HOST_DELETING;
}

static void inspect_record(host_transfer *transfer, const char *key, bool verifies, st_json *json)
{
    host_record record;
    host_document document;
    sluice_error error = {0};
    sluice_status status = host_record_load(&transfer->archive, key, &record, &document, &error);
    if (status == SLUICE_OK && document.tree && verifies)
        status = host_copy_verify(&transfer->archive, &record, &error);
    if (status != SLUICE_OK) {
        if (!host_record_has_expired(&transfer->archive, key))
            host_transfer_fail(transfer, key, document.config.name ? document.config.name : key, &error);
    } else if (document.tree) {
        transfer->call->report.graphs++;
        st_json_object(json);
        op_put_text(json, "graph", document.config.name);
        op_put_text(json, "entry", key);
        op_put_text(json, "state", record.state == HOST_COPIED ? "copied" : "removed");
        host_put_time(json, "time", record.time_us);
        int64_t since_us = 0; /* a copy that does not open is listed too: `host verify` reports it */
        if (host_copy_kept_since(&transfer->archive, key, &since_us, &error) == SLUICE_OK && since_us)
            host_put_time(json, "kept_since", since_us);
        st_json_object_end(json);
    }
    host_document_free(&document);
    pf_buffer_free(&record.entry);
}

sluice_status host_backup_inspect(host_backup_call *call, bool verifies, st_json *json, sluice_error *err)
{
    host_transfer transfer = {.call = call};
    const char *path = NULL;
    pf_buffer keys = {0};
    sluice_status status;
    if (!call->archive)
        PF_GOTO(status, done, host_config_read(call->config_file, &transfer.config, err));
    PF_GOTO(status, done, host_archive_place(&transfer.config, call->archive, &path, err));
    PF_GOTO(status, done, host_archive_open(path, PF_READ, &transfer.archive, err));
    PF_GOTO(status, done, host_record_keys(&transfer.archive, &keys, err));
    op_put_array(json, "copies");
    for (size_t at = 0; at < keys.length; at += PF_ID_TEXT)
        inspect_record(&transfer, (const char *)keys.data + at, verifies, json);
    st_json_array_end(json);
    status = host_transfer_check(&transfer, verifies ? "verified" : "listed", err);
done:
    host_transfer_end(&transfer);
    pf_buffer_free(&keys);
    return status;
}
