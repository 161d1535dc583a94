/* See host/failover/uncopied.h. */
#include "host/failover/uncopied.h"
#include "host/disk/entry.h"
#include "host/failover/rewind.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"
#include "store/graph/internal.h"
#include "store/graph/sharing.h"
#include <stdio.h>

#define LATEST_MS    UINT64_C(253402300799000) /* the end of the year 9999 */
#define WEEK_SECONDS (UINT64_C(7) * 86400)

/* ---- finding ---- */

typedef struct aside_search {
    const host_config *config;
    const char *directory; /* with a final slash */
    bool is_catalog;
    host_asides *asides;
} aside_search;

/* `rest` follows .NAME. */
static bool parse_suffix(const char *rest, host_aside *aside)
{
    char *end = NULL;
    *aside = (host_aside){.kind = HOST_ASIDE_DRAFT, .expires_us = INT64_MAX};
    if (strncmp(rest, HOST_UNCOPIED_INFIX, strlen(HOST_UNCOPIED_INFIX)) != 0)
        return strcmp(rest, HOST_DRAFT_SUFFIX) == 0;
    rest += strlen(HOST_UNCOPIED_INFIX);
    const uint64_t time_ms = strtoull(rest, &end, 10);
    if (*rest < '0' || *rest > '9' || time_ms > LATEST_MS)
        return false;
    aside->kind = *end ? HOST_ASIDE_GONE : HOST_ASIDE_KEPT;
    aside->time_us = (int64_t)time_ms * 1000;
    return !*end || strcmp(end, HOST_GONE) == 0;
}

static sluice_status find_expiry(const host_config *config, host_aside *aside, sluice_error *err)
{
    uint64_t keep_seconds = config->backup.keep_uncopied;
    char *mark = NULL;
    if (asprintf(&mark, "%s/" HOST_UNACKNOWLEDGED, aside->path) < 0)
        return pf_fail_memory(err);
    if (keep_seconds == UINT64_MAX && pf_path_exists(mark))
        keep_seconds = WEEK_SECONDS;
    free(mark);
    if (aside->kind != HOST_ASIDE_DRAFT && keep_seconds < (LATEST_MS - (uint64_t)aside->time_us / 1000) / 1000)
        aside->expires_us = aside->time_us + (int64_t)keep_seconds * 1000000;
    return SLUICE_OK;
}

static sluice_status add_if_of_graph(const aside_search *search, const char *name, const char *graph, pf_id key,
                                     sluice_error *err)
{
    const size_t length = strnlen(graph, HOST_STEM_MAX);
    host_aside aside;
    if (strncmp(name + 1, graph, length) != 0 || !parse_suffix(name + 1 + length, &aside))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_RESERVE(search->asides, 1, err));
    pf_id_text(&key, aside.key);
    if (asprintf(&aside.path, "%s%s", search->directory, name) < 0)
        return pf_fail_memory(err);
    search->asides->items[search->asides->count++] = aside;
    return find_expiry(search->config, &search->asides->items[search->asides->count - 1], err);
}

static bool is_in_directory(const char *path, const char *directory)
{
    const size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && pf_path_name(path) == path + length;
}

static sluice_status visit_name(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const aside_search *search = context;
    char id[PF_ID_TEXT];
    pf_id key;
    if (kind != PF_KIND_FOLDER || name[0] != '.')
        return SLUICE_OK;
    (void)snprintf(id, sizeof id, "%s", name + 1);
    if (search->is_catalog)
        return pf_id_parse(id, &key) ? add_if_of_graph(search, name, id, key, err) : SLUICE_OK;
    for (uint32_t i = 0; i < search->config->graph_count; i++) {
        const host_graph_config *graph = &search->config->graphs[i];
        if (is_in_directory(graph->path, search->directory))
            PF_TRY(add_if_of_graph(search, name, pf_path_name(graph->path), host_listed_key(graph->name), err));
    }
    return SLUICE_OK;
}

/* Nothing can have been set aside in a directory that is missing, or that the host may not read. */
static sluice_status search_directory(aside_search search, sluice_error *err)
{
    pf_volume *volume = NULL;
    sluice_status status = pf_volume_open(search.directory, PF_READ, &volume, err);
    if (status == SLUICE_OK)
        status = pf_list(volume, "", visit_name, &search, err);
    pf_volume_close(volume);
    if (status != SLUICE_NOT_FOUND && (status != SLUICE_PERMISSION || search.is_catalog))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status search_beside_listed(const host_config *config, uint32_t index, host_asides *asides,
                                          sluice_error *err)
{
    char *directory = NULL;
    bool is_searched = false;
    PF_TRY(pf_path_folder(config->graphs[index].path, &directory, err));
    for (uint32_t i = 0; i < index && !is_searched; i++)
        is_searched = is_in_directory(config->graphs[i].path, directory);
    const sluice_status status =
        is_searched ? SLUICE_OK : search_directory((aside_search){config, directory, false, asides}, err);
    free(directory);
    return status;
}

static int by_path(const void *one, const void *other)
{
    return strcmp(((const host_aside *)one)->path, ((const host_aside *)other)->path);
}

sluice_status host_uncopied_find(const host_config *config, host_asides *asides, sluice_error *err)
{
    char *directory = NULL;
    if (asprintf(&directory, "%s/", config->directory) < 0)
        return pf_fail_memory(err);
    sluice_status status = search_directory((aside_search){config, directory, true, asides}, err);
    free(directory);
    for (uint32_t i = 0; i < config->graph_count && status == SLUICE_OK; i++)
        if (!pf_is_s3_url(config->graphs[i].path))
            status = search_beside_listed(config, i, asides, err);
    PF_ARRAY_SORT(asides, by_path);
    return status;
}

void host_uncopied_free(host_asides *asides)
{
    for (size_t i = 0; i < asides->count; i++)
        free(asides->items[i].path);
    free(asides->items);
    *asides = (host_asides){0};
}

/* ---- deleting ---- */

static sluice_status delete_directory(const host_aside *aside, sluice_error *err)
{
    const char *name = pf_path_name(aside->path);
    char *directory = NULL, gone[320];
    pf_volume *parent = NULL;
    bool exists = false;
    sluice_status status;
    PF_ALWAYS(aside->kind == HOST_ASIDE_GONE || (aside->kind == HOST_ASIDE_KEPT && aside->is_unwanted));
    PF_ALWAYS(name[0] == '.' && strstr(name, HOST_UNCOPIED_INFIX));
    (void)snprintf(gone, sizeof gone, "%s%s", name, aside->kind == HOST_ASIDE_KEPT ? HOST_GONE : "");
    PF_TRY(pf_path_folder(aside->path, &directory, err));
    PF_GOTO(status, done, pf_volume_open(directory, PF_WRITE, &parent, err));
    PF_GOTO(status, done, pf_is_there(parent, name, &exists, err));
    if (exists && aside->kind == HOST_ASIDE_KEPT)
        PF_GOTO(status, done, pf_publish(parent, name, gone, err));
    PF_GOTO(status, done, pf_sync_dir(parent, "", err));
    PF_GOTO(status, done, PF_FAILPOINT(HOST_UNCOPIED_BEFORE_DELETE, err));
    PF_GOTO(status, done, st_remove_tree(parent, gone, err));
    status = pf_sync_dir(parent, "", err);
done:
    pf_volume_close(parent);
    free(directory);
    return status;
}

static sluice_status delete_aside(host_transfer *transfer, const host_aside *aside, sluice_error *err)
{
    PF_TRY(host_transfer_lock(transfer, aside->key, err));
    char *graph = host_transfer_path(transfer, aside->key);
    const sluice_status status = !graph ? pf_fail_memory(err)
                                 : aside->kind == HOST_ASIDE_DRAFT
                                     ? host_rewind_recover(transfer, aside->key, graph, err)
                                     : delete_directory(aside, err);
    host_transfer_unlock(transfer, aside->key);
    free(graph);
    return status;
}

static bool stays(const host_aside *aside)
{
    return aside->kind == HOST_ASIDE_KEPT && !aside->is_unwanted;
}

typedef struct unmarking {
    const host_transfer *transfer;
    const host_asides *asides;
} unmarking;

/* Also for a graph whose uncopied directories were deleted by other means. */
static sluice_status end_sharing(const unmarking *all, const char *key, sluice_error *err)
{
    pf_volume *volume = NULL;
    char *mark = NULL;
    for (size_t i = 0; i < all->asides->count; i++)
        if (stays(&all->asides->items[i]) && strcmp(all->asides->items[i].key, key) == 0)
            return SLUICE_OK;
    char *path = host_transfer_path(all->transfer, key);
    if (!path || asprintf(&mark, "%s/" PF_LINKS_FILE, path) < 0) {
        free(path);
        return pf_fail_memory(err);
    }
    sluice_status status = SLUICE_OK;
    if (pf_path_exists(mark) && (status = host_transfer_lock(all->transfer, key, err)) == SLUICE_OK) {
        status = pf_volume_open(path, PF_WRITE, &volume, err);
        if (status == SLUICE_OK)
            status = st_sharing_end(volume, err);
        host_transfer_unlock(all->transfer, key);
    }
    pf_volume_close(volume);
    free(mark);
    free(path);
    return status;
}

static sluice_status end_sharing_of_created(void *all, const host_entry *entry, sluice_error *err)
{
    return entry->garbage || host_entry_is_missing(entry) ? SLUICE_OK : end_sharing(all, entry->id, err);
}

/* One directory that cannot be deleted does not keep the others. */
sluice_status host_uncopied_delete(host_transfer *transfer, const host_asides *asides, sluice_error *err)
{
    unmarking all = {transfer, asides};
    sluice_status status = SLUICE_OK;
    if (!transfer->lock)
        PF_TRY(host_lock_open(transfer->catalog, HOST_BACKUP_LOCK, &transfer->lock, err));
    for (size_t i = 0; i < asides->count; i++) {
        sluice_error error = {0};
        if (!stays(&asides->items[i]) && delete_aside(transfer, &asides->items[i], &error) != SLUICE_OK) {
            *err = error;
            status = error.code;
        }
    }
    PF_TRY(status);
    for (uint32_t i = 0; i < transfer->config.graph_count; i++) {
        const pf_id id = host_listed_key(transfer->config.graphs[i].name);
        char key[PF_ID_TEXT];
        pf_id_text(&id, key);
        PF_TRY(end_sharing(&all, key, err));
    }
    return host_entries_each(transfer->catalog, end_sharing_of_created, &all, err);
}

/* ---- the command ---- */

static sluice_status put_aside(const host_transfer *transfer, const host_aside *aside, st_json *json, sluice_error *err)
{
    st_sharing_usage usage;
    pf_volume *volume = NULL;
    st_tree *note = NULL;
    sluice_status status = pf_volume_open(aside->path, PF_READ, &volume, err);
    if (status == SLUICE_OK)
        status = st_sharing_measure(volume, &usage, err);
    pf_volume_close(volume);
    if (status == SLUICE_NOT_FOUND) { /* it has just expired */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_TRY(host_uncopied_read_note(transfer, aside, &note, err));
    st_json_object(json);
    for (const st_node *member = st_tree_root(note)->first; member; member = member->next) {
        if (strcmp(member->name, "format") == 0)
            continue;
        st_json_name(json, member->name);
        op_put_node(json, member);
    }
    op_put_text(json, "entry", aside->key);
    op_put_text(json, "path", aside->path);
    host_put_time(json, "time", aside->time_us);
    if (aside->expires_us < INT64_MAX)
        host_put_time(json, "expires", aside->expires_us);
    else
        op_put_json(json, "expires", NULL);
    op_put_number(json, "bytes", usage.own_bytes);
    op_put_number(json, "shared_bytes", usage.shared_bytes);
    st_json_object_end(json);
    st_tree_free(note);
    return SLUICE_OK;
}

static bool is_named(const host_aside *aside, const char *text)
{
    return strcmp(text, "all") == 0 || strcmp(text, pf_path_name(aside->path)) == 0 ||
           (pf_path_is_inside(text, aside->path) && pf_path_is_inside(aside->path, text));
}

static sluice_status remove_named(host_transfer *transfer, host_asides *asides, const char *text, st_json *json,
                                  sluice_error *err)
{
    st_tree *reply = NULL;
    const st_node *result = NULL;
    bool is_found = strcmp(text, "all") == 0;
    for (size_t i = 0; i < asides->count; i++) {
        host_aside *aside = &asides->items[i];
        aside->is_unwanted = aside->kind == HOST_ASIDE_KEPT && is_named(aside, text);
        is_found |= aside->is_unwanted;
        if (aside->is_unwanted)
            st_json_lossy_text(json, aside->path, strlen(aside->path));
    }
    if (is_found && transfer->catalog) {
        PF_TRY(host_uncopied_delete(transfer, asides, err));
        /* This updates the gauge of a running host, which otherwise does so within a minute. */
        (void)host_transfer_ask(transfer, "show_backup", NULL, NULL, &reply, &result, &(sluice_error){0});
        st_tree_free(reply);
    }
    if (is_found)
        return SLUICE_OK;
    pf_fail(err, SLUICE_NOT_FOUND, "this host has set aside no such directory");
    pf_hint(err, "give a path that `sluice host uncopied --config FILE` lists, or the word all");
    return SLUICE_NOT_FOUND;
}

sluice_status host_uncopied_report(const char *config_file, const char *unwanted, st_json *json, sluice_error *err)
{
    host_transfer transfer = {.call = &(host_backup_call){0}};
    host_asides asides = {0};
    sluice_status status;
    PF_GOTO(status, done, host_config_read(config_file, &transfer.config, err));
    if (transfer.config.directory && !pf_folder_is_missing(transfer.config.directory)) {
        PF_GOTO(status, done,
                pf_volume_open(transfer.config.directory, unwanted ? PF_WRITE : PF_READ, &transfer.catalog, err));
        PF_GOTO(status, done, host_uncopied_find(&transfer.config, &asides, err));
    }
    op_put_array(json, unwanted ? "removed" : "uncopied");
    if (unwanted)
        PF_GOTO(status, done, remove_named(&transfer, &asides, unwanted, json, err));
    for (size_t i = 0; i < asides.count && !unwanted; i++)
        if (asides.items[i].kind == HOST_ASIDE_KEPT)
            PF_GOTO(status, done, put_aside(&transfer, &asides.items[i], json, err));
    st_json_array_end(json);
done:
    host_uncopied_free(&asides);
    host_transfer_end(&transfer);
    return status;
}
