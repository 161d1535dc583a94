/*
 * What a backup and a restore of a host have in common (host/backup/archive.h).
 */
#include "host/backup/archive.h"
#include "host/disk/entry.h"
#include "host/request/call.h"
#include "host/request/files.h"
#include "ops/admin/backup.h"
#include "ops/indexes.h"
#include "platform/check.h"
#include "platform/files/decode.h"
#include "platform/s3/s3.h"
#include "platform/volume/allowance.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"
#include "store/graph/guard.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ID_MAX     256u
#define CONFIG_MAX (UINT32_C(16) << 20)

sluice_status host_directory_read_id(pf_volume *catalog, pf_id *ret_id, sluice_error *err)
{
    pf_buffer text = {0};
    cJSON *document = NULL;
    sluice_status status = host_entry_read(catalog, HOST_BACKUP_ID, ID_MAX, &text, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = SLUICE_OK;
    } else if (status == SLUICE_OK && (st_json_parse(text.data, text.length, &document, NULL) != SLUICE_OK ||
                                       st_json_get_id(document, "directory", ret_id, NULL) != SLUICE_OK)) {
        status = pf_fail(err, SLUICE_CORRUPT, HOST_BACKUP_ID ".json of the host's directory is damaged");
        pf_hint(err, "delete it; `sluice host restore` then writes it again, and replaces no graph");
    }
    st_json_free(document);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_transfer_set_id(host_transfer *transfer, const pf_id *id, sluice_error *err)
{
    char digits[PF_ID_TEXT];
    pf_buffer text = {0};
    transfer->directory = *id;
    pf_id_text(id, digits);
    sluice_status status = pf_buffer_append_format(&text, err, "{\"directory\":\"%s\"}\n", digits);
    if (status == SLUICE_OK)
        status = host_entry_write(transfer->catalog, HOST_BACKUP_ID, &text, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_backup_describe(host_transfer *transfer, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    pf_buffer text = {0};
    pf_id fresh = pf_id_new();
    if (transfer->catalog && pf_id_is_nil(&transfer->directory))
        PF_TRY(host_transfer_set_id(transfer, &fresh, err));
    sluice_status status = pf_input_read_text(transfer->call->config_file, CONFIG_MAX, &text, err);
    if (status == SLUICE_OK)
        status = pf_buffer_append(&text, "", 1, err);
    free(archive->configuration);
    archive->configuration = (char *)text.data;
    archive->directory = transfer->directory;
    if (!host_backup_is_elsewhere(&transfer->config, transfer->call))
        archive->own_heartbeat_ms = transfer->config.backup.heartbeat_ms;
    return status;
}

static sluice_status open_directory(host_transfer *transfer, sluice_error *err)
{
    const char *directory = transfer->config.directory;
    if (pf_folder_is_missing(directory))
        PF_TRY(pf_volume_make(directory, &transfer->catalog, err));
    else
        PF_TRY(pf_volume_open(directory, PF_WRITE, &transfer->catalog, err));
    return host_lock_open(transfer->catalog, HOST_BACKUP_LOCK, &transfer->lock, err);
}

sluice_status host_transfer_lock_directory(host_transfer *transfer, sluice_error *err)
{
    sluice_status status = pf_lock(transfer->lock, 0, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(HOST_TAKEOVER_MS), err);
    if (status == SLUICE_LIVE_WRITER_CONTENTION) {
        pf_error_clear(err);
        pf_fail(err, SLUICE_WRITER_BUSY, "another backup or restore of this host is running");
        pf_hint(err, "wait for it to finish, and run the command again");
        return SLUICE_WRITER_BUSY;
    }
    PF_TRY(status);
    transfer->lock_held = true;
    return host_directory_read_id(transfer->catalog, &transfer->directory, err);
}

sluice_status host_archive_place(const host_config *config, const char *given, const char **ret_path, sluice_error *err)
{
    *ret_path = given ? given : config->backup.destination;
    if (*ret_path)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the backup's location is not given");
    pf_hint(err, "give a directory or an s3:// address, or set \"backup\" in the configuration");
    return SLUICE_USAGE;
}

static bool is_same_place(const char *one, const char *other)
{
    return strcmp(one, other) == 0 || (pf_path_is_inside(one, other) && pf_path_is_inside(other, one));
}

bool host_backup_is_elsewhere(const host_config *config, const host_backup_call *call)
{
    return config->backup.destination && call->archive && !is_same_place(call->archive, config->backup.destination);
}

bool host_takes_graph_of_other_host(const host_transfer *transfer)
{
    return transfer->call->graph && !pf_id_equal(&transfer->archive.directory, &transfer->directory);
}

/* The texts are compared too, because the directory may not exist yet. */
sluice_status host_backup_check(const char *directory, const char *path, sluice_error *err)
{
    if (!directory || !path || pf_is_s3_url(path))
        return SLUICE_OK;
    size_t length = strlen(directory);
    bool below = strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/') &&
                 !strstr(path + length, "/..");
    if (!below && !pf_path_is_inside(path, directory))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the backup is inside the host's directory");
    pf_hint(err, "choose a directory elsewhere, preferably on another disk");
    return SLUICE_USAGE;
}

sluice_status host_transfer_begin(host_transfer *transfer, sluice_error *err)
{
    const host_config *config = &transfer->config;
    const char *path = NULL;
    if (transfer->call->config)
        transfer->config = *transfer->call->config;
    else
        PF_TRY(host_config_read(transfer->call->config_file, &transfer->config, err));
    if (config->socket) /* else the configuration is yet to be restored */
        st_guard_act_for(config->socket);
    PF_TRY(host_archive_place(config, transfer->call->archive, &path, err));
    if (config->directory) {
        PF_TRY(open_directory(transfer, err));
        PF_TRY(host_transfer_lock_directory(transfer, err));
    }
    PF_TRY(host_backup_check(config->directory, path, err));
    if (transfer->archive.path)
        return SLUICE_OK;
    return host_archive_open(path, transfer->restores ? PF_READ : PF_WRITE, &transfer->archive, err);
}

sluice_status host_transfer_join(host_transfer *transfer, const char *path, pf_access access, sluice_error *err)
{
    PF_TRY(pf_volume_open(transfer->config.directory, PF_WRITE, &transfer->catalog, err));
    PF_TRY(host_lock_open(transfer->catalog, HOST_BACKUP_LOCK, &transfer->lock, err));
    PF_TRY(host_directory_read_id(transfer->catalog, &transfer->directory, err));
    PF_TRY(host_backup_check(transfer->config.directory, path, err));
    return host_archive_open(path, access, &transfer->archive, err);
}

void host_transfer_leave(host_transfer *transfer)
{
    host_archive_close(&transfer->archive);
    (void)pf_close(transfer->lock, NULL); /* nothing in it is durable */
    pf_volume_close(transfer->catalog);
    transfer->lock = NULL;
    transfer->lock_held = false;
    transfer->catalog = NULL;
    transfer->directory = (pf_id){0};
}

sluice_status host_transfer_lock(const host_transfer *transfer, const char *key, sluice_error *err)
{
    return transfer->lock ? pf_lock(transfer->lock, host_lock_byte(key), 1, PF_LOCK_EXCLUSIVE, PF_FOREVER, err)
                          : SLUICE_OK;
}

void host_transfer_unlock(const host_transfer *transfer, const char *key)
{
    if (transfer->lock)
        (void)pf_unlock(transfer->lock, host_lock_byte(key), 1, NULL); /* else closing does */
}

const host_graph_config *host_transfer_listed(const host_transfer *transfer, const char *key)
{
    for (uint32_t i = 0; i < transfer->config.graph_count; i++) {
        const pf_id id = host_listed_key(transfer->config.graphs[i].name);
        char text[PF_ID_TEXT];
        pf_id_text(&id, text);
        if (strcmp(text, key) == 0)
            return &transfer->config.graphs[i];
    }
    return NULL;
}

char *host_transfer_path(const host_transfer *transfer, const char *key)
{
    const host_graph_config *listed = host_transfer_listed(transfer, key);
    char *path = NULL;
    return listed ? strdup(listed->path) : asprintf(&path, "%s/%s", transfer->config.directory, key) < 0 ? NULL : path;
}

static void warn_of_omitted(const host_transfer *transfer, const host_record *record, uint64_t files)
{
    host_document entry = {0};
    sluice_error warning = {0};
    if (transfer->call->supervised) {
        host_log("warn", "damaged-files-omitted", "key=%s files=%llu", record->key, (unsigned long long)files);
        return;
    }
    if (record->entry.length > 0)
        (void)host_document_parse(record->key, &record->entry, &entry, NULL); /* only for its name */
    pf_fail(&warning, SLUICE_CORRUPT, CO_OMITTED_WARNING, (unsigned long long)files);
    transfer->call->failed(record->key, entry.config.name ? entry.config.name : record->key, &warning);
    host_document_free(&entry);
}

static void count_copied(const host_transfer *transfer, const host_record *record, const co_backup_report *report)
{
    host_backup_report *total = &transfer->call->report;
    total->files += report->files;
    total->bytes += report->bytes;
    total->reused_files += report->reused_files;
    total->reused_bytes += report->reused_bytes;
    if (report->omitted_files > 0)
        warn_of_omitted(transfer, record, report->omitted_files);
}

static sluice_status check_owner(void *archive, sluice_error *err)
{
    return host_archive_check_writer(archive, err);
}

static co_owner_check owner_check(host_transfer *transfer)
{
    return (co_owner_check){transfer->restores || !transfer->archive.writer.term ? NULL : check_owner,
                            &transfer->archive};
}

/* A tenant's path always has its key, so that a mistake cannot give it the rows of another. A listed graph may be anywhere,
 * but is restored without tokens. Malloc'd; NULL: no memory. */
static char *find_source(const char *from, const host_record *record)
{
    char *path = NULL;
    if (record->listed || strstr(from, record->key))
        return strdup(from);
    return asprintf(&path, "%s/%s", from, record->key) < 0 ? NULL : path;
}

/* A graph's own AWS profile applies to its side of the copy only. */
sluice_status host_transfer_copy(host_transfer *transfer, const host_record *record, const char *path,
                                 const host_graph_config *listed, sluice_error *err)
{
    const bool restores = transfer->restores;
    const char *key = record->key, *profile = listed ? listed->aws_profile : NULL;
    const char *from = transfer->call->from;
    char *copy = from ? find_source(from, record) : host_archive_copy(&transfer->archive, key);
    op_backup_watch watch = {.hooks = {.compact = !listed, .shares_term = transfer->shares_term}};
    op_call call = {.op = &op_backup_watched_def, .path = restores ? copy : path, .context = &watch};
    watch.hooks.term = transfer->archive.writer.term;
    watch.hooks.min_term = record->min_term;
    watch.hooks.restores = restores;
    transfer->complete = false;
    if (!copy)
        return pf_fail_memory(err);
    watch.hooks.owner = owner_check(transfer);
    watch.hooks.garbage = restores ? NULL : &transfer->garbage;
    watch.hooks.at_us = transfer->call->at_us;
    watch.hooks.complete_us = &transfer->state_us;
    transfer->state_us = watch.hooks.at_us && !from ? record->copy_us : 0;
    watch.hooks.drops_past = !restores && transfer->config.backup.destination &&
                             !host_backup_is_elsewhere(&transfer->config, transfer->call);
    if (watch.hooks.drops_past)
        watch.hooks.keep_seconds = transfer->config.backup.keep_seconds;
    op_set_text(&call, "destination", restores ? path : copy);
    pf_s3_use_profile(restores ? NULL : profile);
    sluice_status status = op_graph_open(call.path, restores ? PF_READ : PF_WRITE, &call.graph, err);
    pf_s3_use_profile(restores ? profile : NULL);
    if (status != SLUICE_OK && !restores)
        host_hint_at_restore(err);
    else if (status == SLUICE_NOT_FOUND && from && record->listed)
        pf_hint(err, "--from needs the path of the graph itself");
    else if (status == SLUICE_NOT_FOUND && from)
        pf_hint(err, "--from needs the \"directory\" of a host, with this graph in %s/", key);
    else if (status == SLUICE_NOT_FOUND)
        pf_hint(err, "the backup lacks this copy: if the host has the graph, back up again");
    if (status == SLUICE_OK && restores)
        status = st_bucket_require_term(st_graph_volume(call.graph), record->min_term, err);
    if (status == SLUICE_OK)
        status = op_run(&call, err);
    if (status == SLUICE_OK && restores && !from && transfer->archive.objects) /* no later call needs these downloads */
        status = st_bucket_evict_graph(st_graph_volume(call.graph), err);
    pf_s3_use_profile(NULL);
    st_graph_close(call.graph);
    free(copy);
    if (status == SLUICE_CORRUPT && restores && !from)
        host_hint_at_damaged_copy(key, err);
    else if (status == SLUICE_CORRUPT && watch.complete)
        pf_hint(err, "copy them back from graphs/%s of the backup, or remove the graph and restore it with --graph",
                key);
    else if (!restores)
        status = host_copy_blame(&transfer->archive, key, path, profile, status, err);
    transfer->complete = watch.complete;
    count_copied(transfer, record, &watch.report);
    return status;
}

static sluice_status open_link(host_transfer *transfer, const host_record *record, const char *path, sluice_error *err)
{
    const bool restores = transfer->restores;
    const co_backup_hooks hooks = {.compact = !record->listed,
                                   .min_term = record->min_term,
                                   .owner = owner_check(transfer),
                                   .drops_past = !restores,
                                   .fetches = restores,
                                   .tidy_ms = co_tidy_interval_ms(transfer->config.backup.keep_seconds),
                                   .term = restores ? 0 : transfer->archive.writer.term,
                                   .keep_seconds = restores ? 0 : transfer->config.backup.keep_seconds};
    host_link *link = transfer->link;
    char *copy = host_archive_copy(&transfer->archive, record->key);
    const char *from = restores ? copy : path;
    sluice_status status = copy ? SLUICE_OK : pf_fail_memory(err);
    if (copy && restores && link->source) /* the caller has just opened it, so the round need not read ROOT again */
        st_bucket_set_fresh(st_graph_volume(link->source), true);
    else if (copy)
        status = op_graph_open(from, restores ? PF_READ : PF_WRITE, &link->source, err);
    if (status == SLUICE_OK && restores)
        status = st_bucket_require_term(st_graph_volume(link->source), record->min_term, err);
    if (status == SLUICE_OK)
        status = co_follower_open(link->source, from, restores ? path : copy, hooks, &link->follower, err);
    free(copy);
    return status;
}

sluice_status host_transfer_round(host_transfer *transfer, const host_record *record, const char *path,
                                  sluice_error *err)
{
    host_link *link = transfer->link;
    co_backup_report report = {0};
    PF_ALWAYS(transfer->restores || transfer->archive.writer.term > 0); /* only an owner copies in rounds */
    if (link->source && !transfer->restores &&
        pf_volume_check_identity(st_graph_volume(link->source), NULL) != SLUICE_OK)
        host_link_close(link);
    sluice_status status = link->follower ? SLUICE_OK : open_link(transfer, record, path, err);
    if (status == SLUICE_OK)
        status = co_follower_round(link->follower, &report, err);
    /* Unlike a ROOT, a directory does not show that it was deleted and made again. */
    if (status == SLUICE_OK && !transfer->restores && transfer->archive.volume)
        status = host_archive_check_writer(&transfer->archive, err);
    if (status != SLUICE_OK)
        host_link_close(link);
    if (report.first) /* a later owner may have deleted the copy, which only its record shows */
        link->recorded = 0;
    transfer->changed |= report.changed;
    count_copied(transfer, record, &report);
    return status;
}

void host_link_close(host_link *link)
{
    co_follower_close(link->follower);
    st_graph_close(link->source);
    *link = (host_link){0};
}

/* The original may have gone without the files because of its quota, so they leave a tenth of that to writes. */
void host_transfer_index(const host_transfer *transfer, const host_record *record, const char *path)
{
    static const char *const limited[] = {"derived/", NULL};
    const host_graph_config *listed = host_transfer_listed(transfer, record->key);
    host_document entry = {0};
    sluice_error cause = {0}, warning = {0};
    if (!listed && record->entry.length > 0)
        (void)host_document_parse(record->key, &record->entry, &entry, NULL); /* its writer reports an invalid one */
    const host_graph_config *config = listed ? listed : &entry.config;
    const uint64_t quota = config->stated & HOST_SET_QUOTA ? config->quota : transfer->config.defaults.quota;
    const uint64_t limit = pf_is_s3_url(path) ? 0 : quota - quota / 10;
    pf_disk_count disk = {.used = limit ? pf_folder_bytes(path) : 0};
    if (limit)
        pf_allowance_set(
            &(pf_allowance){.count = &disk, .limit = limit, .quota = limit, .folder = path, .limited = limited});
    pf_s3_use_profile(config->aws_profile);
    if (op_build_all_indexes(path, &cause) != SLUICE_OK) {
        pf_fail(&warning, cause.code, "index files are missing until `sluice index GRAPH` builds them: %.170s",
                cause.message);
        transfer->call->failed(record->key, config->name ? config->name : path, &warning);
        if (transfer->link)
            transfer->link->unindexed = true;
    }
    pf_s3_use_profile(NULL);
    pf_allowance_set(NULL);
    host_document_free(&entry);
}

void host_transfer_fail(host_transfer *transfer, const char *key, const char *name, sluice_error *error)
{
    /* A failure that degrades only its graph must not hide one that ends a promotion. */
    if (transfer->call->report.failed++ == transfer->call->degraded || transfer->first.code == SLUICE_OK)
        transfer->first = *error;
    transfer->call->failed(key, name, error);
    pf_error_clear(error);
}

sluice_status host_transfer_check(const host_transfer *transfer, const char *verb, sluice_error *err)
{
    const host_backup_report *report = &transfer->call->report;
    if (report->failed == 0)
        return SLUICE_OK;
    pf_fail(err, transfer->first.code, "%llu of %llu graphs were not %s; the first: %.190s",
            (unsigned long long)report->failed, (unsigned long long)(report->failed + report->graphs + report->skipped),
            verb, transfer->first.message);
    pf_hint(err, "%s", transfer->first.hint[0] ? transfer->first.hint : "remove the cause and run it again");
    return transfer->first.code;
}

void host_transfer_end(host_transfer *transfer)
{
    transfer->call->report.time_us = transfer->archive.time_us;
    host_transfer_leave(transfer);
    if (!transfer->call->config)
        host_config_free(&transfer->config);
    pf_buffer_free(&transfer->known);
}

const host_known_entry *host_transfer_find(const host_transfer *transfer, const char *id, const char *name)
{
    const host_known_entry *all = (const host_known_entry *)transfer->known.data;
    for (size_t i = 0; i < transfer->known.length / sizeof *all; i++)
        if (strcmp(id ? all[i].id : all[i].name, id ? id : name) == 0)
            return &all[i];
    return NULL;
}

bool host_transfer_host_runs(const host_transfer *transfer)
{
    co_call *host = NULL;
    const bool runs = co_call_open(transfer->config.socket, false, &host, &(sluice_error){0}) != SLUICE_NOT_FOUND;
    co_call_close(host);
    return runs;
}

sluice_status host_transfer_ask(const host_transfer *transfer, const char *method, const char *name, const char *entry,
                                st_tree **ret_reply, const st_node **ret_result, sluice_error *err)
{
    co_call *call = NULL;
    pf_buffer params = {0};
    st_json json;
    sluice_status status = co_call_open(transfer->config.socket, false, &call, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    st_json_begin(&json, &params);
    st_json_object(&json);
    op_put_text(&json, "graph", name);
    op_put_bool(&json, "restoring", true);
    op_put_object(&json, "request");
    if (entry)
        op_put_text(&json, "entry", entry);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    PF_GOTO(status, done, pf_buffer_append(&params, "", 1, err));
    status = co_call_ask(call, method, (const char *)params.data, ret_reply, ret_result, err);
done:
    pf_buffer_free(&params);
    co_call_close(call);
    return status;
}

static void put_pair(st_json *json, const char *name, uint64_t files, uint64_t bytes)
{
    op_put_object(json, name);
    op_put_number(json, "files", files);
    op_put_number(json, "bytes", bytes);
    st_json_object_end(json);
}

void host_backup_put(st_json *json, const host_backup_report *report)
{
    if (report->time_us)
        host_put_time(json, "time", report->time_us);
    else
        op_put_json(json, "time", NULL);
    op_put_number(json, "graphs", report->graphs);
    op_put_number(json, "failed", report->failed);
    op_put_number(json, "skipped", report->skipped);
    op_put_number(json, "deleted", report->deleted);
    put_pair(json, "copied", report->files, report->bytes);
    put_pair(json, "reused", report->reused_files, report->reused_bytes);
}
