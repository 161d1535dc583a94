/*
 * Reports what a promotion would lose or fail to take over (host/failover/failover.h).
 *
 * The findings come from a running standby, which has tried each key, or else from reading each record, each copy's newest
 * state and the files that the directory lacks. A standby may lag, so the records that changed last are read in any case.
 * Unless those are all records, the report says that it is an estimate.
 * They are only a forecast: the owner may still write, and no write is tried.
 */
#include "coord/backup/survey.h"
#include "host/backup/heartbeat.h"
#include "host/disk/entry.h"
#include "host/failover/failover.h"
#include "platform/check.h"
#include "platform/s3/s3.h"
#include "platform/s3/store_failure.h"
#include "platform/volume/free_space.h"
#include "store/bucket/owner.h"
#include <stdio.h>

#define RECENT_KEYS 64u /* more would delay the promotion */

typedef struct finding {
    char name[256]; /* "": the key has no graph, or its name is unknown */
    bool is_local;  /* its writes are acknowledged before they are copied */
    uint64_t bytes;
    sluice_status code;
    char message[256];
} finding;

typedef struct forecast {
    pf_buffer keys;    /* sorted */
    finding *findings; /* one for each key, shared with the workers */
    size_t count;
    uint64_t free_bytes;
    bool examined;
    bool is_estimate; /* some findings rest on the standby's entries alone */
} forecast;

static int by_key(const void *one, const void *other)
{
    return strcmp(one, other);
}

static finding *find_key(const forecast *all, const char *key) /* or NULL */
{
    const uint8_t *at = key && all->count ? bsearch(key, all->keys.data, all->count, PF_ID_TEXT, by_key) : NULL;
    return at ? &all->findings[(at - all->keys.data) / PF_ID_TEXT] : NULL;
}

static void note_settings(const host_config *host, const host_graph_config *graph, finding *found)
{
    host_graph_config settings = *graph;
    host_settings_inherit(&settings, &host->defaults);
    (void)snprintf(found->name, sizeof found->name, "%s", graph->name);
    found->is_local = (settings.acknowledge == HOST_ACK_INHERITED ? host->backup.acknowledge : settings.acknowledge) !=
                      HOST_ACK_COPIED;
}

static void note_failure(const sluice_error *error, finding *found)
{
    found->code = error->code;
    (void)snprintf(found->message, sizeof found->message, "%s", error->message);
}

static void note_own_settings(const host_transfer *transfer, const char *key, finding *found)
{
    const host_graph_config *listed = host_transfer_listed(transfer, key);
    host_document entry = {0};
    if (listed ? !pf_is_s3_url(listed->path)
               : host_document_read(transfer->catalog, key, NULL, &entry, NULL) == SLUICE_OK)
        note_settings(&transfer->config, listed ? listed : &entry.config, found);
    host_document_free(&entry);
}

static sluice_status survey_copy(const host_transfer *transfer, const host_record *record, finding *found,
                                 sluice_error *err)
{
    const forecast *all = transfer->context;
    char *copy = host_archive_copy(&transfer->archive, record->key), *path = host_transfer_path(transfer, record->key);
    st_graph *graph = NULL;
    sluice_status status;
    PF_GOTO(status, done, copy && path ? op_graph_open(copy, PF_READ, &graph, err) : pf_fail_memory(err));
    PF_GOTO(status, done, st_bucket_require_term(st_graph_volume(graph), record->min_term, err));
    status = co_copy_survey(graph, path, record->listed ? UINT64_MAX : all->free_bytes, &found->bytes, err);
done:
    st_graph_close(graph);
    free(copy);
    free(path);
    return status;
}

static sluice_status examine_key(host_transfer *transfer, const char *key, sluice_error *err)
{
    const forecast *all = transfer->context;
    finding *found = find_key(all, key);
    host_record record;
    host_document document;
    PF_ALWAYS(found && transfer->archive.writer.term == 0);
    sluice_status status = host_record_load(&transfer->archive, key, &record, &document, err);
    const bool is_missing = status == SLUICE_NOT_FOUND && !pf_is_store_failure(err);
    if (is_missing && transfer->archive.time_us != 0) {
        pf_error_clear(err);
        status = host_check_record_deleted(&transfer->archive, key, err);
    }
    if (is_missing && transfer->archive.time_us == 0)
        status = SLUICE_OK; /* an incomplete archive leaves the graph as it is */
    else if (status == SLUICE_OK && record.state != HOST_COPIED)
        *found = (finding){0};
    else if (status == SLUICE_OK && !record.listed)
        note_settings(&transfer->config, &document.config, found);
    if (status == SLUICE_OK && record.state == HOST_COPIED && *found->name && all->examined)
        status = survey_copy(transfer, &record, found, err);
    host_document_free(&document);
    pf_buffer_free(&record.entry);
    if (status != SLUICE_OK) {
        PF_TRY(host_check_key_at_fault(transfer, err));
        note_failure(err, found);
    }
    return found->bytes > 0 ? host_archive_evict(&transfer->archive, key, err) : SLUICE_OK;
}

/* False unless a standby runs and has tried each key. */
static bool ask_standby(const host_transfer *transfer, const forecast *all)
{
    st_tree *reply = NULL;
    const st_node *result = NULL;
    sluice_error error = {0};
    const bool knows = host_transfer_ask(transfer, "show_backup", NULL, NULL, &reply, &result, &error) == SLUICE_OK &&
                       op_member(result, "unfetched");
    for (const st_node *item = knows ? op_member_first(result, "unfetched") : NULL; item; item = item->next) {
        finding *found = find_key(all, op_member_text(item, "entry"));
        if (found && op_read_error(item, &error) != SLUICE_OK)
            note_failure(&error, found);
    }
    st_tree_free(reply);
    return knows;
}

static void put_if_known(st_json *json, const char *name, bool known, uint64_t number)
{
    if (known)
        op_put_number(json, name, number);
    else
        op_put_json(json, name, NULL);
}

static void put_findings(st_json *json, const forecast *all)
{
    uint64_t graphs = 0, bytes = 0;
    op_put_array(json, "local");
    for (const finding *found = all->findings; found < all->findings + all->count; found++) {
        graphs += *found->name || found->code != SLUICE_OK;
        bytes += found->bytes;
        if (found->is_local)
            st_json_text(json, found->name);
    }
    st_json_array_end(json);
    op_put_array(json, "failures");
    for (size_t i = 0; i < all->count; i++) {
        const finding *found = &all->findings[i];
        const char *key = (const char *)all->keys.data + i * PF_ID_TEXT;
        if (found->code == SLUICE_OK)
            continue;
        st_json_object(json);
        op_put_text(json, "graph", *found->name ? found->name : key);
        op_put_text(json, "entry", key);
        op_put_text(json, "code", sluice_status_name(found->code));
        op_put_text(json, "message", found->message);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    op_put_number(json, "graphs", graphs);
    op_put_bool(json, "estimated", all->is_estimate);
    put_if_known(json, "needed_bytes", all->examined, bytes);
    put_if_known(json, "free_bytes", all->free_bytes != UINT64_MAX, all->free_bytes);
    put_if_known(json, "missing_bytes", all->examined, bytes > all->free_bytes ? bytes - all->free_bytes : 0);
}

static sluice_status put_owner(st_json *json, const host_archive *archive, sluice_error *err)
{
    host_heartbeat beat;
    PF_TRY(host_heartbeat_read(archive, &beat, err));
    op_put_number(json, "previous_term", archive->owner.term);
    if (beat.state == HOST_BEAT_NONE)
        op_put_json(json, "last_heard", NULL);
    else
        host_put_time(json, "last_heard", beat.time_us);
    return SLUICE_OK;
}

static sluice_status examine_recent_keys(host_transfer *transfer, const forecast *all, size_t most, sluice_error *err)
{
    const host_changes *changes = &transfer->archive.changes;
    pf_buffer keys = {0};
    sluice_status status = SLUICE_OK;
    for (size_t i = changes->count; status == SLUICE_OK && i > 0 && changes->count - i < most; i--) {
        char key[PF_ID_TEXT];
        pf_id_text(&changes->items[i - 1].key, key);
        if (find_key(all, key))
            status = pf_buffer_append(&keys, key, sizeof key, err);
    }
    if (status == SLUICE_OK)
        status = host_keys_each_of(transfer, &keys, examine_key, err);
    pf_buffer_free(&keys);
    return status;
}

static sluice_status gather_findings(host_transfer *transfer, forecast *all, bool examines, sluice_error *err)
{
    const size_t most = (size_t)pf_test_switch("SLUICE_TEST_EAGER_KEYS", RECENT_KEYS);
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    all->free_bytes = pf_volume_free_bytes(transfer->catalog);
    for (size_t i = 0; i < all->count; i++)
        note_own_settings(transfer, (const char *)all->keys.data + i * PF_ID_TEXT, &all->findings[i]);
    all->examined = !ask_standby(transfer, all) || examines;
    all->is_estimate = !all->examined && all->count > most;
    if (all->is_estimate)
        PF_TRY(examine_recent_keys(transfer, all, most, err));
    else
        PF_TRY(host_keys_each_of(transfer, &all->keys, examine_key, err));
    /* The owner itself keeps its uncopied commits. */
    if ((standing.role == HOST_PRIMARY || standing.held) && host_standing_owns(&standing, &transfer->archive.owner))
        for (size_t i = 0; i < all->count; i++)
            all->findings[i].is_local = false;
    return host_transfer_check(transfer, "examined", err);
}

/* Without the directory's lock, so that a dry run delays no promotion. */
static sluice_status open_sides(host_transfer *transfer, sluice_error *err)
{
    const host_config *config = &transfer->config;
    const char *path = NULL;
    PF_TRY(host_config_read(transfer->call->config_file, &transfer->config, err));
    PF_TRY(host_archive_place(config, NULL, &path, err));
    if (config->directory && !pf_folder_is_missing(config->directory))
        PF_TRY(host_transfer_join(transfer, path, PF_READ, err));
    PF_TRY(host_promotion_check(transfer, false, err));
    return pf_id_is_nil(&transfer->directory) ? SLUICE_OK : host_term_check_directory(transfer, err);
}

sluice_status host_promotion_forecast(const host_backup_call *call, bool examines, st_json *json, sluice_error *err)
{
    forecast all = {0};
    host_backup_call own = *call;
    host_transfer transfer = {.call = &own, .restores = true, .context = &all};
    pf_shared_memory memory;
    sluice_status status;
    PF_GOTO(status, done, open_sides(&transfer, err));
    PF_GOTO(status, done, put_owner(json, &transfer.archive, err));
    PF_GOTO(status, done, host_standby_keys(&transfer, &all.keys, err));
    all.count = all.keys.length / PF_ID_TEXT;
    PF_GOTO(status, done, pf_shared_memory_make((all.count + 1) * sizeof *all.findings, &memory, err));
    all.findings = memory.address;
    status = gather_findings(&transfer, &all, examines, err);
    if (status == SLUICE_OK)
        put_findings(json, &all);
    pf_shared_memory_free(&memory);
done:
    pf_buffer_free(&all.keys);
    host_transfer_end(&transfer);
    return status;
}
