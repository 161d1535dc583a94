/*
 * The catalog: graphs that are created and removed while the host runs (see host/base/host.h).
 *
 * It is the configuration's "directory". Besides the graphs and their entries (host/disk/entry.h) it holds:
 *
 *   lock       held by the supervisor
 *   reserve    lent to the graph that runs gc or recover, since these graphs have none of their own
 *   backup.*   the lock and the identity for backups of the host (host/backup/backup.h)
 *   .pending/  the graphs that a promotion has not taken over (host/disk/pending.h)
 *   term.json  its role towards the backup (host/backup/term.c)
 *
 * Creating and removing are jobs, because they wait for the disk. Other changes have an editor (host/manage/edits.h).
 */
#include "host/catalog/catalog.h"
#include "host/catalog/guards.h"
#include "host/disk/ancestry.h"
#include "host/disk/change.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/flush_ban.h"
#include "store/graph/guard.h"
#include "store/schema/property_rules.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOCK_FILE "lock"

static char *path_of(const char *directory, const char *id, const char *suffix)
{
    char *path = NULL;
    return asprintf(&path, "%s/%s%s", directory, id, suffix) < 0 ? NULL : path;
}

static void note_purge(host_server *host, uint64_t until)
{
    if (until != 0 && (host->next_purge == 0 || until < host->next_purge))
        host->next_purge = until;
}

/* ---- jobs ---- */

static void change_ended(host_server *host, host_job *job)
{
    host_graph *graph = job->graph;
    bool creates = graph->change->schema != NULL, exists = false;
    bool known = host_entry_exists(host->catalog, host_catalog_id(graph), &exists, NULL) == SLUICE_OK;
    if (job->failed.code == SLUICE_OK && job->exit != 0)
        pf_fail(&job->failed, job->code, "%s", job->reason);
    if (job->failed.code != SLUICE_OK) {
        job->failed.committed = !known ? SLUICE_UNKNOWN : exists == creates ? SLUICE_TRUE : SLUICE_FALSE;
        job->failed.acknowledged = SLUICE_FALSE;
    }
    note_purge(host, graph->change->keep_until);
    host_change_free(graph->change);
    graph->change = NULL;
    host_graph_set_state(host, graph, creates ? HOST_GRAPH_CLOSED : HOST_GRAPH_LEAVING);
    if (exists) {
        host_graph_stay(host, graph);
        host_graph_open(host, graph);
    } else {
        host_graph_leave(host, graph);
    }
    host_status_forget(host);
}

/* Takes `change` over. The graph is CLOSED before a creation, and LEAVING before a removal. */
static sluice_status begin_change(host_server *host, host_graph *graph, host_change *change, host_job **ret_job,
                                  sluice_error *err)
{
    host_job *job = change && host_graph_activate(host, graph, HOST_ALWAYS, NULL) == SLUICE_OK
                        ? host_job_make(graph, change->schema ? &host_create_def : &host_remove_def)
                        : NULL;
    if (!job) {
        host_change_free(change);
        return pf_fail_memory(err);
    }
    graph->change = change;
    host_graph_set_state(host, graph, change->schema ? HOST_GRAPH_CREATING : HOST_GRAPH_REMOVING);
    job->tell_maker = change_ended;
    job->keep_until = change->keep_until;
    *ret_job = job;
    host_job_add(host, job);
    return SLUICE_OK;
}

/* ---- entries ---- */

/* Listed under its id: a graph whose entry cannot be used keeps a name by which it can be removed. */
static host_graph *add_unusable(host_server *host, const char *path, const sluice_error *problem)
{
    host_graph_config config = {.path = strdup(path), .name = strdup(strrchr(path, '/') + 1)};
    host_graph *graph = config.path && config.name ? host_graph_add(host, &config) : NULL;
    host_graph_config_free(&config);
    if (graph) {
        graph->problem = *problem;
        graph->listed = graph->created = true;
        host_entry_read_graph_id(host->config.directory, host_catalog_id(graph), &graph->id);
    }
    return graph;
}

static bool name_is_taken(const host_server *host, const char *name)
{
    const host_graph *graph = host->graphs;
    while (graph && (!graph->listed || host_graph_is_leaving(graph) || strcmp(graph->config.name, name) != 0))
        graph = graph->next;
    return graph != NULL;
}

/* Like the configuration file, an entry that has become invalid leaves its graph as it was. */
static void list_entry(host_server *host, const char *id, const char *path, host_graph *graph)
{
    host_document entry;
    sluice_error error = {0};
    sluice_status status = host_document_read(host->catalog, id, NULL, &entry, &error);
    bool taken = status == SLUICE_OK && name_is_taken(host, entry.config.name);
    if (taken)
        status = pf_fail(&error, SLUICE_ALREADY_EXISTS, "another graph has the same name");
    if (status == SLUICE_OK && !(entry.config.path = strdup(path)))
        status = pf_fail_memory(&error);
    if (status == SLUICE_OK && !graph) {
        graph = host_graph_add(host, &entry.config);
        if (graph) {
            graph->created = true; /* which decides its key */
            host_graph_open(host, graph);
        } else {
            host_log("error", "graph-not-hosted", "code=RESOURCE_LIMIT");
        }
    } else if (status == SLUICE_OK) {
        graph = host_graph_list(host, &entry.config);
    } else {
        if (taken && graph &&
            host_graph_is_ready(graph)) { /* it drains, and is listed as failed from the next reload on */
            host_graph_leave(host, graph);
        } else if (!graph) {
            graph = add_unusable(host, path, &error);
        }
        host->stale_entries += graph && host_graph_is_ready(graph);
        host_log("error", "entry-not-read", "graph=%u code=%s", graph ? graph->number : 0, sluice_status_name(status));
    }
    host_document_free(&entry);
    if (!graph)
        return;
    graph->listed = graph->created = true;
    if (graph->running == 0)
        host_reserve_return(host, graph);
}

static void remove_garbage(host_server *host, const char *path)
{
    sluice_error problem = {0};
    host_job *job = NULL;
    pf_fail(&problem, SLUICE_NOT_FOUND, "the graph is being removed");
    host_graph *graph = add_unusable(host, path, &problem);
    if (!graph)
        return;
    host_graph_leave(host, graph);
    (void)begin_change(host, graph, calloc(1, sizeof(host_change)), &job, NULL); /* else at the next reload */
}

/* Of the graph's entry: a copier, an editor or a job. `graph` may be NULL. */
static bool may_have_writer(const host_server *host, const host_graph *graph)
{
    if (host->role != HOST_PRIMARY)
        return true;
    return graph && (host_graph_is_pending(graph) || host_graph_has_editor(graph) || host_graph_is_changing(graph));
}

static sluice_status take_entry(void *context, const host_entry *entry, sluice_error *err)
{
    host_server *host = context;
    char *path = path_of(host->config.directory, entry->id, "");
    pf_id id;
    if (!path)
        return pf_fail_memory(err);
    host_graph *graph = host_graph_at(host, path);
    if (entry->unsettled && !pf_flushes_are_banned && !may_have_writer(host, graph))
        (void)host_entry_settle(host->catalog, entry->id, NULL); /* else the next writer does */
    if (entry->live) {                                           /* beside it, a text editor's copy is no garbage */
        if (!graph || !graph->listed)
            list_entry(host, entry->id, path, graph);
    } else if (entry->removed_until) {
        note_purge(host, entry->removed_until);
    } else if (entry->garbage && !graph) {
        remove_garbage(host, path);
    } else if (!entry->garbage && (!graph || !graph->listed) && host->role != HOST_STANDBY) {
        host_log("warn", "directory-not-listed", "id=%s", pf_id_parse(entry->id, &id) ? entry->id : "-");
    }
    free(path);
    return SLUICE_OK;
}

static sluice_status purge_if_due(void *context, const host_entry *entry, sluice_error *err)
{
    host_server *host = context;
    if (entry->live || entry->removed_until == 0)
        return SLUICE_OK;
    char *path = path_of(host->config.directory, entry->id, "");
    sluice_status status = path ? SLUICE_OK : pf_fail_memory(err);
    if (!path || entry->removed_until > (uint64_t)(pf_wall_us() / 1000000) || host_graph_at(host, path) ||
        host->active_count > host_open_limit(host))
        note_purge(host, entry->removed_until);
    else if ((status = host_entry_expire(host->catalog, entry->id, entry->removed_until, err)) == SLUICE_OK)
        remove_garbage(host, path);
    free(path);
    return status;
}

void host_catalog_tick(host_server *host)
{
    enum { RETRY_SECONDS = 60 };
    uint64_t now = (uint64_t)(pf_wall_us() / 1000000);
    host_guards_tick(host);
    if (host->next_purge == 0 || host->next_purge > now || host->draining || host->catalog_lost)
        return;
    host->next_purge = 0;
    sluice_status status = host_entries_each(host->catalog, purge_if_due, host, NULL);
    if (status == SLUICE_OK)
        return;
    host_log("error", "graph-not-purged", "code=%s", sluice_status_name(status));
    host->next_purge = now + RETRY_SECONDS;
}

typedef struct catalog_check {
    const host_config *config;
    pf_volume *catalog;
    co_missing_fn *missing;
    uint32_t graphs;
} catalog_check;

static sluice_status check_entry(void *context, const host_entry *entry, sluice_error *err)
{
    catalog_check *check = context;
    if (entry->live) {
        host_document document;
        sluice_status status = host_document_read(check->catalog, entry->id, NULL, &document, err);
        host_document_free(&document);
        check->graphs++;
        return status;
    }
    char *path = path_of(check->config->directory, entry->id, HOST_LIVE);
    if (!path)
        return pf_fail_memory(err);
    size_t length = strlen(path) - strlen(HOST_LIVE);
    bool listed = !host_entry_is_missing(entry);
    for (uint32_t i = 0; i < check->config->graph_count; i++)
        listed |= strlen(check->config->graphs[i].path) == length &&
                  strncmp(check->config->graphs[i].path, path, length) == 0;
    if (!listed)
        check->missing("a directory is neither hosted nor backed up, because its entry", path);
    free(path);
    return SLUICE_OK;
}

sluice_status host_catalog_check(const host_config *config, co_missing_fn *missing, uint32_t *graphs, sluice_error *err)
{
    catalog_check check = {.config = config, .missing = missing};
    if (!config->directory || pf_folder_is_missing(config->directory))
        return SLUICE_OK;
    PF_TRY(pf_volume_open(config->directory, PF_READ, &check.catalog, err));
    sluice_status status = host_entries_each(check.catalog, check_entry, &check, err);
    pf_volume_close(check.catalog);
    *graphs += check.graphs;
    return status;
}

static sluice_status count_orphan(void *context, const host_entry *entry, sluice_error *err)
{
    host_server *host = context;
    pf_id id;
    if (!host_entry_is_missing(entry) || !pf_id_parse(entry->id, &id))
        return SLUICE_OK;
    char *path = path_of(host->config.directory, entry->id, "");
    if (!path)
        return pf_fail_memory(err);
    const host_graph *graph = host_graph_at(host, path);
    host->orphans += !graph || !(graph->listed || host_graph_has_editor(graph));
    free(path);
    return SLUICE_OK;
}

static sluice_status count_orphans(host_server *host, sluice_error *err)
{
    host->orphans = 0;
    if (host->role == HOST_STANDBY) /* a graph that is being fetched has no entry yet */
        return SLUICE_OK;
    return host_entries_each(host->catalog, count_orphan, host, err);
}

void host_catalog_read(host_server *host)
{
    sluice_error error = {0};
    if (!host->catalog)
        return;
    host->stale_entries = 0;
    sluice_status status = host_catalog_reopen(host, &error);
    if (status == SLUICE_OK)
        status = host_entries_each(host->catalog, take_entry, host, &error);
    if (status == SLUICE_OK)
        status = count_orphans(host, &error);
    if (status != SLUICE_OK)
        host_log("error", "directory-not-read", "code=%s", sluice_status_name(status));
    /* A lost graph remains a fault until it is restored or removed. A listing can miss an entry that is being replaced. */
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        graph->listed |= graph->created && (status != SLUICE_OK || host_graph_has_editor(graph) ||
                                            (host_graph_is_lost(graph) && !name_is_taken(host, graph->config.name)));
}

sluice_status host_catalog_open(host_server *host, sluice_error *err)
{
    const char *directory = host->config.directory;
    if (!host_is_guest(host))
        st_guard_act_for(host->config.socket);
    if (!directory)
        return SLUICE_OK;
    if (pf_folder_is_missing(directory))
        PF_TRY(pf_volume_make(directory, &host->catalog, err));
    else
        PF_TRY(pf_volume_open(directory, PF_WRITE, &host->catalog, err));
    if (pf_create(host->catalog, LOCK_FILE, &host->catalog_lock, NULL) != SLUICE_OK)
        PF_TRY(pf_open(host->catalog, LOCK_FILE, PF_WRITE, &host->catalog_lock, err));
    sluice_status status =
        pf_lock(host->catalog_lock, 0, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(HOST_TAKEOVER_MS), err);
    if (status == SLUICE_LIVE_WRITER_CONTENTION)
        return pf_fail(err, status, "another supervisor uses the \"directory\"");
    PF_TRY(status);
    PF_TRY(pf_volume_sync_name(host->catalog, err));
    return pf_sync_dir(host->catalog, "", err); /* a killed supervisor may have left an entry that is not durable */
}

sluice_status host_catalog_reopen(host_server *host, sluice_error *err)
{
    pf_volume *unused = host->catalog;
    pf_file *unused_lock = host->catalog_lock;
    if (!host->catalog_lost)
        return SLUICE_OK;
    host->catalog = NULL;
    host->catalog_lock = NULL;
    const bool was_banned = pf_ban_flushes(false); /* none of its graphs may be served before that */
    const sluice_status status = host_catalog_open(host, err);
    (void)pf_ban_flushes(was_banned);
    host->catalog_lost = status != SLUICE_OK;
    if (host->catalog_lost) { /* keeps the old one, since the host relies on having a catalog */
        pf_volume *opened = host->catalog;
        pf_file *opened_lock = host->catalog_lock;
        host->catalog = unused;
        host->catalog_lock = unused_lock;
        unused = opened;
        unused_lock = opened_lock;
    }
    (void)pf_close(unused_lock, NULL); /* only locked */
    pf_volume_close(unused);
    return status;
}

sluice_status host_catalog_require(const host_server *host, sluice_error *err)
{
    if (pf_volume_check_identity(host->catalog, NULL) == SLUICE_OK)
        return SLUICE_OK;
    pf_fail(err, SLUICE_NOT_FOUND, "the host's directory is gone or was replaced");
    pf_hint(err, "run `sluice host restore`, or `sluice reload` to open what is there now");
    return SLUICE_NOT_FOUND;
}

void host_catalog_close(host_server *host)
{
    (void)pf_close(host->catalog_lock, NULL); /* only locked */
    pf_volume_close(host->catalog);
}

/* ---- requests ---- */

sluice_status host_catalog_admit(const host_server *host, const char *name, sluice_error *err)
{
    if (!host->catalog) {
        pf_fail(err, SLUICE_USAGE, "this host does not create or remove graphs");
        pf_hint(err, "set \"directory\" in the supervisor's configuration, and restart it");
        return SLUICE_USAGE;
    }
    PF_TRY(host_catalog_require(host, err));
    if (host->draining)
        return pf_fail(err, SLUICE_WRITER_BUSY, "the supervisor is shutting down and accepts no more jobs");
    for (const host_graph *graph = host->active; graph; graph = graph->active_next) {
        if (host_graph_is_changing(graph) && strcmp(graph->config.name, name) == 0)
            return pf_fail(err, SLUICE_WRITER_BUSY, "a graph of this name is being created or removed");
    }
    if (host->active_count >= 2 * host_open_limit(host))
        return pf_fail(err, SLUICE_QUEUE_FULL, "%u other graphs have jobs", host->active_count);
    return SLUICE_OK;
}

static sluice_status check_room(const host_server *host, sluice_error *err)
{
    if (host->graph_count >= HOST_GRAPHS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a host has at most %u graphs", HOST_GRAPHS_MAX);
    return SLUICE_OK;
}

sluice_status host_catalog_adopt(host_server *host, const char *id, host_graph **ret_graph, sluice_error *err)
{
    char *path = path_of(host->config.directory, id, "");
    if (!path)
        return pf_fail_memory(err);
    host_graph *graph = host_graph_at(host, path);
    if (graph)
        graph->listed = false;
    sluice_status status = graph ? SLUICE_OK : check_room(host, err);
    if (status == SLUICE_OK)
        list_entry(host, id, path, graph);
    *ret_graph = graph = host_graph_at(host, path);
    free(path);
    PF_TRY(status);
    if (host->orphans > 0)
        PF_TRY(count_orphans(host, err));
    if (!graph)
        return pf_fail_memory(err);
    if (!host_graph_is_ready(graph))
        *err = graph->problem;
    return host_graph_is_ready(graph) ? SLUICE_OK : err->code;
}

static sluice_status read_schema(const st_node *schema, st_schema **ret_schema, sluice_error *err)
{
    pf_buffer text = {0};
    if (!schema || schema->kind != ST_NODE_OBJECT)
        return pf_fail(err, SLUICE_USAGE, "\"schema\" must be a schema object");
    sluice_status status = st_node_write(schema, 64, &text, err);
    if (status == SLUICE_OK)
        status = st_schema_parse((const char *)text.data, text.length, "schema", ret_schema, err);
    if (status == SLUICE_OK)
        status = st_property_rules_accept(NULL, *ret_schema, err);
    pf_buffer_free(&text);
    return status;
}

/* Replaces the end of a graph's id with a digest of its beginning, the operation id and the request. A retry then
 * recognizes its graph for as long as that exists, without a stored receipt. */
static sluice_status bind_id(const st_node *params, pf_id *id, sluice_error *err)
{
    enum { KEPT = 9 }; /* bytes: the time, the version and variant, and 18 random bits */
    static const char *const parts[] = {"operation_id", "schema", "settings"};
    pf_buffer text = {0};
    sluice_status status = pf_buffer_append(&text, id->bytes, KEPT, err);
    for (size_t i = 0; i < sizeof parts / sizeof *parts && status == SLUICE_OK; i++)
        if (op_member(params, parts[i]))
            status = st_node_write(op_member(params, parts[i]), ST_JSON_DEPTH, &text, err);
    if (status == SLUICE_OK)
        memcpy(id->bytes + KEPT, pf_sha256_of(text.data, text.length).bytes, sizeof id->bytes - KEPT);
    pf_buffer_free(&text);
    return status;
}

/* The answer is a job that has ended already. The caller has flushed the catalog. */
static sluice_status repeat_creation(host_server *host, host_graph *graph, const st_node *params, host_job **ret_job,
                                     sluice_error *err)
{
    pf_id id = graph->id;
    if (!graph->created || !op_member(params, "operation_id") || bind_id(params, &id, NULL) != SLUICE_OK ||
        !pf_id_equal(&id, &graph->id))
        return pf_fail(err, SLUICE_ALREADY_EXISTS, "a graph of this name exists");
    *ret_job = host_job_make(graph, &host_create_def);
    if (!*ret_job)
        return pf_fail_memory(err);
    host_job_add_repeated(host, *ret_job);
    return SLUICE_OK;
}

sluice_status host_catalog_create(host_server *host, const st_node *params, host_job **ret_job, sluice_error *err)
{
    const st_node *name = op_member(params, "graph"), *settings = op_member(params, "settings");
    PF_TRY(host_catalog_admit(host, name->text, err));
    host_graph *graph = host_graph_named(host, name->text);
    if (graph)
        return repeat_creation(host, graph, params, ret_job, err);
    if (strcmp(name->text, ".") == 0 || strcmp(name->text, "..") == 0) /* existing ones stay usable */
        return pf_fail(err, SLUICE_USAGE, "a graph cannot be named . or .., which clients remove from a URL");
    PF_TRY(check_room(host, err));
    host_change *change = calloc(1, sizeof *change);
    host_graph_config config = {0};
    pf_id id = pf_id_new();
    char text[PF_ID_TEXT];
    sluice_status status;
    if (!change)
        return pf_fail_memory(err);
    PF_GOTO(status, failed, host_settings_read(NULL, name, settings, &config, err));
    PF_GOTO(status, failed, read_schema(op_member(params, "schema"), &change->schema, err));
    PF_GOTO(status, failed, host_document_encode(name->text, settings, NULL, &change->entry, err));
    if (op_member(params, "operation_id"))
        PF_GOTO(status, failed, bind_id(params, &id, err));
    pf_id_text(&id, text);
    config.path = path_of(host->config.directory, text, "");
    graph = config.path ? host_graph_add(host, &config) : NULL;
    if (!graph) {
        status = pf_fail_memory(err);
        goto failed;
    }
    graph->id = id;
    graph->listed = graph->created = true;
    pf_fail(&graph->problem, SLUICE_WRITER_BUSY, "the graph is being created");
    status = begin_change(host, graph, change, ret_job, err);
    if (status != SLUICE_OK)
        host_graph_leave(host, graph);
    return status;
failed:
    host_graph_config_free(&config);
    host_change_free(change);
    return status;
}

sluice_status host_catalog_remove(host_server *host, host_graph *graph, uint64_t keep, host_job **ret_job,
                                  sluice_error *err)
{
    PF_ALWAYS(!host_graph_has_editor(graph));
    host_change *change = calloc(1, sizeof *change);
    if (change && keep > 0 && !(host_graph_is_lost(graph) && pf_folder_is_missing(graph->config.path)))
        change->keep_until = (uint64_t)(pf_wall_us() / 1000000) + 1 + keep;
    host_graph_leave(host, graph);
    host_jobs_abort(host, graph);
    sluice_status status = begin_change(host, graph, change, ret_job, err);
    if (status != SLUICE_OK)
        host_graph_stay(host, graph);
    host_status_forget(host);
    return status;
}
