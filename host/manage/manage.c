/*
 * The operator's methods (host/manage/manage.h), and those of them that list graphs or restore removed ones.
 */
#include "host/manage/manage.h"
#include "host/backup/reduce.h"
#include "host/base/audit.h"
#include "host/catalog/catalog.h"
#include "host/copier/follow.h"
#include "host/copier/schedule.h"
#include "host/disk/ancestry.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/disk/usage.h"
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "ops/operation.h"
#include <string.h>

/* ---- graphs ---- */

static void put_size(st_json *json, const char *name, uint64_t bytes)
{
    if (bytes > 0)
        op_put_number(json, name, bytes);
    else
        op_put_json(json, name, NULL);
}

static void put_graph(st_json *json, const host_graph *graph)
{
    op_put_text(json, "graph", graph->config.name);
    op_put_id(json, "graph_id", &graph->id);
    op_put_text(json, "entry", graph->created ? host_catalog_id(graph) : NULL);
    op_put_text(json, "state", host_graph_state_name(graph, pf_monotonic_ns()));
    put_size(json, "disk_bytes", graph->disk_bytes);
    put_size(json, "quota_bytes", graph->config.quota);
    op_put_number(json, "queued", graph->queued);
    op_put_number(json, "running", graph->running);
    op_put_number(json, "done", graph->done);
    op_put_number(json, "failed", graph->failed);
    op_put_number(json, "refused", graph->refused);
    op_put_number(json, "commits", graph->shared->tallies.counts[PF_TALLY_COMMITS]);
    op_put_number(json, "job_milliseconds", (uint64_t)(graph->took.sum * 1000));
    if (host_graph_is_pending(graph))
        op_put_text(json, "problem", graph->problem.message);
    if (host_grows_without_retention(graph))
        op_put_bool(json, "retention_missing", true);
    if (graph->config.refuses_writes)
        op_put_bool(json, "read_only", true);
}

static sluice_status show_graph(host_managing *request, sluice_error *err)
{
    host_document entry = {0};
    PF_TRY(host_managed_graph(request, false, err));
    const host_graph *graph = request->graph;
    put_graph(&request->json, graph);
    host_put_tokens(&request->json, graph);
    host_put_effective(&request->json, &graph->config);
    /* A restore needs the tokens of a graph whose entry is lost or invalid. */
    if (!graph->created || host_graph_is_changing(graph) || op_member_bool(request->params, "restoring")) {
        op_put_json(&request->json, "settings", NULL);
        return SLUICE_OK;
    }
    sluice_status status = host_document_read(request->host->catalog, host_catalog_id(graph), NULL, &entry, err);
    op_put_object(&request->json, "settings");
    for (const st_node *member = status == SLUICE_OK && entry.settings ? entry.settings->first : NULL; member;
         member = member->next) {
        if (strcmp(member->name, "tokens") == 0)
            continue;
        st_json_name(&request->json, member->name);
        op_put_node(&request->json, member);
    }
    st_json_object_end(&request->json);
    host_document_free(&entry);
    return status;
}

static sluice_status apply_settings(host_managing *request, sluice_status status, sluice_error *err)
{
    PF_TRY(host_apply_entry(request, status, err));
    return show_graph(request, err);
}

static sluice_status update_graph(host_managing *request, sluice_error *err)
{
    PF_TRY(host_update_settings(request, err));
    request->apply = apply_settings;
    return SLUICE_OK;
}

void host_put_new_schema(st_json *json, const st_node *schema, bool opens, bool shares)
{
    opens |= shares;
    op_put_object(json, "schema");
    if (!schema)
        op_put_json(json, "nodes", "{}");
    for (const st_node *member = schema ? schema->first : NULL; member; member = member->next) {
        if ((opens && strcmp(member->name, "open") == 0) || (shares && strcmp(member->name, "shared_types") == 0))
            continue;
        st_json_name(json, member->name);
        op_put_node(json, member);
    }
    if (opens)
        op_put_bool(json, "open", true);
    if (shares)
        op_put_bool(json, "shared_types", true);
    st_json_object_end(json);
}

static sluice_status flush_catalog(host_managing *request, sluice_error *err)
{
    return pf_sync_dir(request->host->catalog, "", err);
}

static sluice_status apply_creation(host_managing *request, sluice_status status, sluice_error *err)
{
    PF_TRY(status);
    return host_catalog_create(request->host, request->params, &request->job, err);
}

static sluice_status create_graph(host_managing *request, sluice_error *err)
{
    if (!op_member(request->params, "operation_id") || !host_graph_named(request->host, request->name))
        return host_catalog_create(request->host, request->params, &request->job, err);
    PF_TRY(host_catalog_admit(request->host, request->name, err));
    request->store = flush_catalog; /* this may be a retry, and the first attempt may have failed there */
    request->apply = apply_creation;
    return SLUICE_OK;
}

static sluice_status read_keep(const host_managing *request, uint64_t *ret_keep, sluice_error *err)
{
    const char *given = op_text(&request->call, "keep");
    *ret_keep = request->host->config.keep_removed;
    if (given && !host_parse_duration(given, ret_keep))
        return pf_fail(err, SLUICE_USAGE, "--keep must be a duration: a number and s, m, h, d or w, like 30d");
    /* A gateway with the old settings may outlive a reload. */
    if (*ret_keep == 0 && op_member_bool(request->params, HOST_OF_STATEMENT))
        return pf_fail(err, SLUICE_PERMISSION, "the host's \"keep_removed\" is now 0, so a drop could not be undone");
    return SLUICE_OK;
}

/* A takeover must not undo the removal later. */
static sluice_status give_up_takeover(host_managing *request, sluice_error *err)
{
    pf_file *lock = NULL;
    bool is_marked = false;
    sluice_status status =
        host_lock_out_takeover(request->host->catalog, host_catalog_id(request->graph), &lock, &is_marked, err);
    request->stored.attempted = is_marked;
    if (status == SLUICE_OK && is_marked)
        status = host_pending_set_removed(request->host->catalog, host_catalog_id(request->graph), true, err);
    (void)pf_close(lock, NULL); /* only locked */
    return status;
}

static sluice_status apply_removal(host_managing *request, sluice_status status, sluice_error *err)
{
    uint64_t keep = 0;
    if (status != SLUICE_OK && request->stored.attempted)
        err->committed = SLUICE_UNKNOWN;
    PF_TRY(status);
    host_graph_review_pending(request->host, request->graph); /* its takeover may have come first */
    PF_TRY(host_managed_graph(request, true, err));
    PF_TRY(read_keep(request, &keep, err));
    return host_catalog_remove(request->host, request->graph, keep, &request->job, err);
}

static sluice_status remove_graph(host_managing *request, sluice_error *err)
{
    uint64_t keep = 0;
    PF_TRY(read_keep(request, &keep, err));
    PF_TRY(host_catalog_admit(request->host, request->name, err));
    if (!host_graph_named(request->host, request->name))
        PF_TRY(host_follow_check_removed(request->host, request->name, err));
    PF_TRY(host_managed_graph(request, true, err));
    if (!host_graph_is_pending(request->graph))
        return host_catalog_remove(request->host, request->graph, keep, &request->job, err);
    request->store = give_up_takeover;
    request->apply = apply_removal;
    return SLUICE_OK;
}

/* ---- removed graphs ---- */

typedef struct removed_walk {
    host_managing *request;
    host_entry found; /* the last that matches */
    uint32_t count;
} removed_walk;

static bool is_restorable(const host_entry *entry)
{
    return !entry->live && entry->removed_until > (uint64_t)(pf_wall_us() / 1000000);
}

/* Like a graph that exists, one whose entry is invalid goes by its id. */
static const char *read_name(pf_volume *catalog, const host_entry *entry, host_document *ret_document)
{
    host_entry_name suffix;
    (void)host_removed_suffix(entry->removed_until, suffix);
    bool valid = host_document_read(catalog, entry->id, suffix, ret_document, NULL) == SLUICE_OK;
    return valid ? ret_document->config.name : entry->id;
}

static sluice_status put_removed(void *context, const host_entry *entry, sluice_error *err)
{
    host_managing *request = context;
    host_document document;
    (void)err;
    if (!is_restorable(entry))
        return SLUICE_OK;
    st_json_object(&request->json);
    op_put_text(&request->json, "graph", read_name(request->host->catalog, entry, &document));
    op_put_text(&request->json, "entry", entry->id);
    host_put_time(&request->json, "restorable_until", (int64_t)entry->removed_until * 1000000);
    st_json_object_end(&request->json);
    host_document_free(&document);
    return SLUICE_OK;
}

static sluice_status list_graphs(host_managing *request, sluice_error *err)
{
    op_put_array(&request->json, "graphs");
    for (const host_graph *graph = request->host->graphs; graph; graph = graph->next) {
        if (host_graph_is_leaving(graph))
            continue;
        st_json_object(&request->json);
        put_graph(&request->json, graph);
        st_json_object_end(&request->json);
    }
    st_json_array_end(&request->json);
    op_put_array(&request->json, "removed");
    if (request->host->catalog)
        PF_TRY(host_entries_each(request->host->catalog, put_removed, request, err));
    st_json_array_end(&request->json);
    return SLUICE_OK;
}

static sluice_status match_removed(void *context, const host_entry *entry, sluice_error *err)
{
    removed_walk *walk = context;
    const op_value *wanted = op_arg(&walk->request->call, "entry");
    host_document document;
    pf_id id;
    (void)err;
    if (!is_restorable(entry) || (wanted->given && !(pf_id_parse(entry->id, &id) && pf_id_equal(&id, &wanted->id))))
        return SLUICE_OK;
    if (strcmp(read_name(walk->request->host->catalog, entry, &document), walk->request->name) == 0) {
        walk->found = *entry;
        walk->count++;
    }
    host_document_free(&document);
    return SLUICE_OK;
}

/* Sets request->removed. */
static sluice_status find_removed(host_managing *request, sluice_error *err)
{
    removed_walk walk = {.request = request};
    host_pending pending;
    PF_TRY(host_catalog_admit(request->host, request->name, err));
    PF_TRY(host_entries_each(request->host->catalog, match_removed, &walk, err));
    if (walk.count == 0)
        return pf_fail(err, SLUICE_NOT_FOUND, "no removed graph of this name is kept here");
    if (walk.count > 1) {
        pf_fail(err, SLUICE_USAGE, "%u removed graphs have this name", walk.count);
        pf_hint(err, "choose one with --entry; the list of graphs shows them");
        return SLUICE_USAGE;
    }
    PF_TRY(host_pending_read(request->host->catalog, walk.found.id, &pending, err));
    /* Its takeover may yet fetch the last commits, and would undo any change. */
    if (pending.marked && !pending.removed && !pending.is_clearing)
        return host_pending_refuse(&pending, err);
    request->removed = walk.found;
    return SLUICE_OK;
}

/* After an error the rename may have happened. */
static sluice_status move_removed(host_managing *request, const char *to, sluice_error *err)
{
    const host_server *host = request->host;
    host_entry_name from;
    PF_TRY(
        host_relatives_lock(host->config.directory, host->catalog, request->removed.id, &request->relatives_lock, err));
    request->stored.attempted = true;
    return host_entry_move(host->catalog, request->removed.id,
                           host_removed_suffix(request->removed.removed_until, from), to, err);
}

static sluice_status store_restoration(host_managing *request, sluice_error *err)
{
    return move_removed(request, HOST_LIVE, err);
}

static sluice_status apply_restoration(host_managing *request, sluice_status status, sluice_error *err)
{
    const char *id = request->removed.id;
    bool exists = false;
    if (status != SLUICE_OK && request->stored.attempted) {
        err->committed = SLUICE_UNKNOWN;
        if (host_entry_exists(request->host->catalog, id, &exists, NULL) == SLUICE_OK && exists)
            (void)host_catalog_adopt(request->host, id, &request->graph,
                                     &(sluice_error){0}); /* the first error counts */
    }
    PF_TRY(status);
    status = host_catalog_adopt(request->host, id, &request->graph, err);
    if (status != SLUICE_OK)
        err->committed = SLUICE_TRUE;
    return status == SLUICE_OK ? show_graph(request, err) : status;
}

static sluice_status restore_graph(host_managing *request, sluice_error *err)
{
    if (host_graph_named(request->host, request->name)) {
        pf_fail(err, SLUICE_ALREADY_EXISTS, "a graph of this name exists");
        pf_hint(err, "remove that one first");
        return SLUICE_ALREADY_EXISTS;
    }
    const sluice_status status = find_removed(request, err);
    if (status == SLUICE_NOT_FOUND && request->host->config.backup.destination && !request->host->catalog_lost)
        pf_hint(err, "the backup may have it: run `sluice host restore --config FILE --graph NAME`");
    PF_TRY(status);
    request->store = store_restoration;
    request->apply = apply_restoration;
    return SLUICE_OK;
}

/* Its time is over from here on, and the next tick deletes it. */
static sluice_status store_purge(host_managing *request, sluice_error *err)
{
    host_entry_name over;
    return move_removed(request, host_removed_suffix(HOST_NOT_KEPT, over), err);
}

static sluice_status apply_purge(host_managing *request, sluice_status status, sluice_error *err)
{
    if (status != SLUICE_OK && request->stored.attempted)
        err->committed = SLUICE_UNKNOWN;
    request->host->next_purge = 1;
    op_put_text(&request->json, "graph", request->name);
    op_put_text(&request->json, "entry", request->removed.id);
    return status;
}

static sluice_status purge_graph(host_managing *request, sluice_error *err)
{
    PF_TRY(find_removed(request, err));
    request->store = store_purge;
    request->apply = apply_purge;
    return SLUICE_OK;
}

/* `sluice host restore` has written a graph: with "entry" into the directory, else to its path in the configuration. */
static sluice_status adopt_graph(host_managing *request, sluice_error *err)
{
    char id[PF_ID_TEXT];
    host_graphs_check(request->host);
    host_graphs_review_pending(request->host); /* it may have replaced one */
    if (op_given(&request->call, "entry") && request->host->catalog) {
        pf_id_text(&op_arg(&request->call, "entry")->id, id);
        PF_TRY(host_catalog_reopen(request->host, err));
        PF_TRY(host_catalog_adopt(request->host, id, &request->graph, err));
        if (request->host->config.backup.lag_ms == 0) /* its record may say that it is removed */
            request->graph->copy.recording = host_recorder_request(request->host);
        return SLUICE_OK;
    }
    PF_TRY(host_managed_graph(request, false, err));
    if (!host_graph_is_ready(request->graph) && !request->graph->created)
        host_graph_open(request->host, request->graph);
    return SLUICE_OK;
}

static sluice_status show_backup(host_managing *request, sluice_error *err)
{
    (void)err;
    host_backups_refresh(request->host);
    host_graphs_review_pending(request->host);
    host_backups_put(&request->json, request->host);
    if (op_member_bool(request->params, "restoring"))
        host_follow_put_failures(&request->json, request->host);
    return SLUICE_OK;
}

static sluice_status start_backup(host_managing *request, sluice_error *err)
{
    PF_TRY(host_backups_request(request->host, err));
    return show_backup(request, err);
}

/* In an editor, reading a mark finishes its clearing. The review reads it again, and so notices a failure. */
static sluice_status store_clearings(host_managing *request, sluice_error *err)
{
    (void)err;
    for (host_graph *graph = request->host->graphs; graph; graph = graph->next)
        if (host_graph_is_pending(graph))
            (void)host_graph_read_mark(request->host, graph);
    return SLUICE_OK;
}

static sluice_status apply_clearings(host_managing *request, sluice_status status, sluice_error *err)
{
    (void)err;
    host_graphs_review_pending(request->host);
    return status;
}

static sluice_status finish_clearing(host_managing *request, sluice_error *err)
{
    (void)err;
    request->store = store_clearings;
    request->apply = apply_clearings;
    return SLUICE_OK;
}

static sluice_status confirm_reload(host_managing *request, sluice_error *err)
{
    (void)err;
    op_put_bool(&request->json, "reloaded", true);
    request->recording = host_recorder_request(request->host);
    return SLUICE_OK;
}

/* ---- the table ---- */

#define TOKEN_FIELD                                                                                                    \
    {"name", 0, OP_TEXT, "NAME", "a token's id, or a name, which selects all tokens that have it", OP_REQUIRED}
#define EXPIRES_FIELD(traits)                                                                                          \
    {"expires", 0, OP_TEXT, "TIME", "a time such as 2027-01-31T12:00:00Z, or a duration from now such as 30d", traits}

static const op_field create_fields[] = {
    {"op-id", 0, OP_ID, "ID", "the operation id, which makes a retry safe", OP_DERIVED}, {0}};
static const op_field remove_fields[] = {
    {"keep", 0, OP_TEXT, "DURATION", "how long it can be restored (default: the host's keep_removed)", 0}, {0}};
static const op_field entry_fields[] = {{"entry", 0, OP_ID, "ID", "which of several removed graphs of this name", 0},
                                        {0}};
static const op_field token_fields[] = {
    {"name", 0, OP_TEXT, "NAME", "the actor of the token's commits", OP_REQUIRED},
    {"role", 0, OP_CHOICE, "read|write|admin", "what the token may do (default: read)", 0},
    EXPIRES_FIELD(0),
    {"branches", 0, OP_LIST, "PATTERN", "the token reads and writes only these branches; * is any text", 0},
    {"write-branches", 0, OP_LIST, "PATTERN", "the token writes only these branches", 0},
    {"sha256", 0, OP_TEXT, "HEX", "the digest of a token that the client has made, which makes a retry safe", 0},
    {0}};
static const op_field expire_fields[] = {TOKEN_FIELD, EXPIRES_FIELD(OP_REQUIRED), {0}};
static const op_field revoke_fields[] = {TOKEN_FIELD, {0}};

#define READ(method, list)  {.name = (method), .fields = (list)}
#define WRITE(method, list) {.name = (method), .traits = OP_WRITES, .fields = (list)}

/* Rows with one path are adjacent. A GET also answers POST, so a POST of the same path comes first. */
const host_management host_managements[] = {
    {READ("list_graphs", op_no_fields), "list", "GET", "/v1/graphs", false, list_graphs},
    {READ("show_graph", op_no_fields), "show", "GET", "", false, show_graph},
    {WRITE("create_graph", create_fields), "create", "PUT", "", true, create_graph},
    {WRITE("update_graph", op_no_fields), "set", "PATCH", "", true, update_graph},
    {WRITE("remove_graph", remove_fields), "remove", "DELETE", "", false, remove_graph},
    {WRITE("restore_graph", entry_fields), "restore", "POST", "restore", false, restore_graph},
    {WRITE("purge_graph", entry_fields), "purge", "POST", "purge", false, purge_graph},
    {WRITE("create_token", token_fields), "grant", "POST", "token_create", false, host_create_token},
    {WRITE("expire_token", expire_fields), "expire", "POST", "token_expire", false, host_expire_token},
    {WRITE("revoke_token", revoke_fields), "revoke", "POST", "token_revoke", false, host_revoke_token},
    {WRITE("start_backup", op_no_fields), NULL, "POST", "/v1/backup", false, start_backup},
    {READ("show_backup", op_no_fields), NULL, "GET", "/v1/backup", false, show_backup},
    {WRITE("adopt_graph", entry_fields), NULL, NULL, "", false, adopt_graph},
};

const host_management host_finish_clearing = {
    READ("finish_clearing", op_no_fields), NULL, NULL, "/", false, finish_clearing};

const host_management host_confirm_reload = {READ("reload", op_no_fields), NULL, NULL, "/", false, confirm_reload};

const host_management *host_management_find(const char *method)
{
    for (uint32_t i = 0; i < HOST_MANAGEMENTS; i++)
        if (strcmp(host_managements[i].op.name, method) == 0)
            return &host_managements[i];
    return NULL;
}

sluice_status host_check_lists(const st_node *request, sluice_error *err)
{
    for (const st_node *member = request ? request->first : NULL; member; member = member->next)
        if (member->kind == ST_NODE_ARRAY && member->count == 0)
            return pf_fail(err, SLUICE_USAGE, "a list of patterns cannot be empty");
    return SLUICE_OK;
}

static sluice_status read_request(const host_management *method, host_managing *request, sluice_error *err)
{
    const st_node *name = op_member(request->params, "graph"), *fields = op_member(request->params, "request");
    if (method->path[0] != '/' && (!name || name->kind != ST_NODE_STRING || strlen(name->text) != name->length))
        return pf_fail(err, SLUICE_USAGE, "\"graph\" must be the graph's name");
    request->name = name ? name->text : NULL;
    PF_TRY(host_check_lists(fields, err));
    PF_TRY(op_request_decode(&request->call, fields, err));
    for (uint32_t i = 0; method->op.fields[i].name; i++)
        if (method->op.fields[i].traits & OP_REQUIRED && !request->call.values[i].given)
            return pf_fail(err, SLUICE_USAGE, "--%s is missing: %s", method->op.fields[i].name,
                           method->op.fields[i].help);
    return SLUICE_OK;
}

/* A promotion must not give back access that was withdrawn, so those methods wait whatever the graph acknowledges. */
static bool waits_for_copy(const host_management *method, const host_managing *request)
{
    const bool withdraws = request->withdraws || method->run == update_graph;
    return request->host->config.backup.lag_ms > 0 && request->graph->created && method->run != adopt_graph &&
           (withdraws || host_acknowledges_copied(request->host, request->graph));
}

/* Nor must a restore give it back, or lack a graph whose removal was undone. */
static bool waits_for_records(const host_managing *request)
{
    const host_backup_config *backup = &request->host->config.backup;
    const bool revives = request->method->run == restore_graph && backup->lag_ms == 0;
    return backup->destination && (request->withdraws || revives);
}

/* The retry of a removal finds no graph. A purge concerns the standbys of a continuous copy, which keep the files too. */
static bool waits_without_graph(const host_managing *request, sluice_status status)
{
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND)
        return false;
    return request->method->run == (request->host->config.backup.lag_ms > 0 ? purge_graph : remove_graph);
}

/* Whether or not this request has made the graph read-only, so that its retry promises as much. */
static bool waits_for_writes(const host_managing *request, sluice_status status)
{
    return status == SLUICE_OK && request->method->run == update_graph && request->graph->config.refuses_writes;
}

/* The settings of a graph decide its guard. */
static bool confirms_settings(const host_managing *request)
{
    return request->method->run == update_graph || request->method->run == restore_graph;
}

/* Moves the result or the error into a job. NOT_FOUND waits too, since the retry of a revocation gets that. */
static sluice_status hold_reply(host_managing *request, sluice_status status, sluice_error *err)
{
    host_job *job = request->job = host_job_make(request->graph, request->call.op);
    if (!job) {
        status = pf_fail_memory(err);
        err->committed = SLUICE_UNKNOWN;
        return status;
    }
    job->hold.manages = true;
    job->hold.withdraws = request->ends_token;
    job->hold.records = waits_for_records(request);
    job->hold.guards = confirms_settings(request);
    job->hold.of_removed = request->stored.has_removed_relatives;
    job->hold.awaits_writes = waits_for_writes(request, status);
    job->code = status;
    if (status != SLUICE_OK)
        job->failed = *err;
    job->output[0] = request->result;
    request->result = (pf_buffer){0};
    host_job_add_repeated(request->host, job);
    return SLUICE_OK;
}

bool host_manage_suspend(host_server *host, const host_management *method, const st_node *params)
{
    host_managing request = {.host = host, .params = params, .call.op = &method->op};
    sluice_error refusal = {0}; /* the request gets it in its turn */
    if (method->run != host_revoke_token)
        return false;
    const bool is_accepted = read_request(method, &request, &refusal) == SLUICE_OK &&
                             (host->role == HOST_FENCED || host_require_primary(host, &refusal) == SLUICE_OK);
    host_graph *graph = is_accepted ? host_graph_named(host, request.name) : NULL;
    if (graph)
        host_suspend_tokens(host, graph, op_text(&request.call, "name"));
    op_request_free(&request.call);
    return is_accepted;
}

sluice_status host_manage_begin(host_managing *request, sluice_error *err)
{
    const host_management *method = request->method;
    request->call.op = &method->op;
    st_json_begin(&request->json, &request->result);
    st_json_object(&request->json);
    /* A fenced host still serves reads, and may be cut off from the revocations in the copy. */
    request->is_local = request->host->role == HOST_FENCED && method->run == host_revoke_token;
    PF_TRY(read_request(method, request, err));
    if (method->op.traits & OP_WRITES && method->run != adopt_graph && !request->is_local)
        PF_TRY(host_require_primary(request->host, err));
    return method->run(request, err);
}

/* The host may have lost its role during the store step. The change is then in force here, but not on the new primary. */
static sluice_status apply_stored(host_managing *request, sluice_status status, sluice_error *err)
{
    if (request->stored.attempted && !request->is_local && host_visible_role(request->host) != HOST_PRIMARY) {
        status = host_require_primary(request->host, err);
        (void)request->apply(request, status, &(sluice_error){.code = status}); /* it only reads what is on disk */
        err->committed = SLUICE_UNKNOWN;
        return status;
    }
    return request->apply(request, status, err);
}

/* A revocation on a fenced host never succeeds, since the primary still has the token. Nor may it end with NOT_FOUND, which
 * a retry takes for success. */
static sluice_status refer_to_primary(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_FENCED, "another host has taken over from this one, so the token may still work there");
    pf_details(err, "{\"role\":\"%s\"}", host_server_role_names[HOST_FENCED]);
    pf_hint(err, "%srevoke it at the primary host", status == SLUICE_OK ? "this host refuses the token now; " : "");
    return SLUICE_FENCED;
}

void host_managing_free(host_managing *request)
{
    op_request_free(&request->call);
    pf_buffer_free(&request->result);
    pf_buffer_free(&request->stored.entry);
    pf_buffer_free(&request->stored.tokens);
    (void)pf_close(request->relatives_lock, NULL); /* only locked */
}

sluice_status host_manage_end(host_managing *request, sluice_status status, sluice_error *err)
{
    static const pf_sha256 none;
    const host_management *method = request->method;
    if (request->apply)
        status = apply_stored(request, status, err);
    if (request->is_local)
        status = refer_to_primary(status, err);
    if (method->op.traits & OP_WRITES && !request->job) { /* a job is logged when it ends */
        host_audit(request->caller, method->op.name, request->graph,
                   pf_sha256_equal(&request->subject, &none) ? NULL : &request->subject, status);
        host_status_forget(request->host);
    }
    if (status == SLUICE_OK) {
        st_json_object_end(&request->json);
        status = st_json_end(&request->json, false, err);
    }
    if (request->job && method->run == remove_graph)
        request->job->hold.records = request->host->config.backup.lag_ms == 0;
    if (!request->graph && waits_without_graph(request, status))
        request->recording = host_recorder_request(request->host);
    if (!(method->op.traits & OP_WRITES) || request->job || !request->graph || request->is_local ||
        (host_graph_is_pending(request->graph) && method->run != host_revoke_token))
        return status;
    host_copy_changed(request->graph);
    const bool waits_for_guard =
        status == SLUICE_OK && confirms_settings(request) && request->graph->guard != HOST_GUARD_DURABLE;
    if (waits_for_copy(method, request) || waits_for_records(request) || waits_for_writes(request, status) ||
        waits_for_guard)
        return hold_reply(request, status, err);
    return status;
}

void host_put_managed(st_json *json, const st_node *result, const char *graph, const char *secret)
{
    bool of_job = op_member(result, "job") != NULL;
    st_json_object(json);
    if (of_job)
        op_put_text(json, "graph", graph);
    if (secret[0])
        op_put_text(json, "token", secret);
    for (const st_node *member = result->first; member; member = member->next) {
        if (of_job && strcmp(member->name, "repeated") != 0 && strcmp(member->name, "restorable_until") != 0)
            continue;
        st_json_name(json, member->name);
        op_put_node(json, member);
    }
    st_json_object_end(json);
}
