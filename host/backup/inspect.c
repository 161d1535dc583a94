/*
 * Lists and verifies the copies in the backup of a host (host/backup/backup.h). It changes nothing and takes no lock.
 */
#include "coord/control/past.h"
#include "host/backup/archive.h"
#include "platform/reason.h"
#include <stdlib.h>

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
        host_put_time(json, "time", record.state == HOST_COPIED && record.copy_us ? record.copy_us : record.time_us);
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
