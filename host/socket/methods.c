/*
 * The methods of the control socket, and who may call them.
 *
 * Which graphs a user may use is asked in one place (host_may_use), whether it may change them in another (host_may_write); a
 * graph or a job of a graph that a user may not use is not there for it, in every method. A job is cancelled by its own
 * user. Nothing of a request but its bytes is believed: who sent it comes from the kernel.
 * A request with a token has that token's rights instead of its user's (host/socket/grant.c).
 */
#include "host/access/access.h"
#include "host/base/audit.h"
#include "host/control/control.h"
#include "host/copier/bookmarks.h"
#include "host/manage/edits.h"
#include "host/monitor/monitor.h"
#include "host/request/bookmark.h"
#include "host/request/operation.h"
#include "host/request/statement.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/rpc.h"
#include "ops/cypher/statement.h"
#include "ops/remote/origin.h"
#include "ops/table.h"
#include "platform/reason.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SLOW_LISTED 1024u /* so that the reply fits */

/* The graph by its name, or by the identity of its folder; NULL: there is none for this user. */
static host_graph *find_graph(const rpc_request *request)
{
    const st_node *name = host_rpc_member(request, "graph", ST_NODE_STRING);
    uint64_t device = host_rpc_number_of(request, "device");
    uint64_t inode = host_rpc_number_of(request, "inode");
    host_graph *graph = inode == 0 && name ? host_graph_named(request->host, name->text) : NULL;
    for (host_graph *other = request->host->graphs; inode != 0 && other && !graph; other = other->next) {
        if (other->inode == inode && other->device == device && !host_graph_is_leaving(other) &&
            host_may_use(request->client, other))
            graph = other;
    }
    return graph && host_may_use(request->client, graph) ? graph : NULL;
}

static sluice_status not_hosted(sluice_error *err)
{
    return pf_fail(err, SLUICE_NOT_FOUND, "this graph is not hosted here for this user");
}

static sluice_status read_only(sluice_error *err)
{
    pf_fail(err, SLUICE_PERMISSION, "this user has read-only access to the graph");
    pf_hint(err, "ask the host's operator to list this user in the graph's \"uids\"");
    return SLUICE_PERMISSION;
}

static host_job *find_job(const rpc_request *request, sluice_error *err)
{
    const st_node *text = host_rpc_member(request, "job", ST_NODE_STRING);
    pf_id id;
    host_job *job = text && pf_id_parse(text->text, &id) ? host_job_find(request->host, &id) : NULL;
    const host_client *client = request->client;
    bool visible =
        job && (job->graph ? host_may_use(client, job->graph)
                           : !client->grant.token && (job->user == client->peer.user || client->peer.user == 0));
    if (visible && !job->hold.manages)
        return job;
    (void)pf_fail(err, SLUICE_NOT_FOUND, "no such job is known here");
    pf_hint(err, "`sluice jobs` lists them");
    return NULL;
}

/* ---- methods ---- */

/* What makes two requests of one operation the same one. */
static sluice_status digest_of(const st_node *params, pf_sha256 *ret_digest, sluice_error *err)
{
    static const char *const parts[] = {"command", "words", "text", "operation", "request", "detail", "effect"};
    pf_buffer text = {0};
    st_json json;
    st_json_begin(&json, &text);
    st_json_object(&json);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        const st_node *part = op_member(params, parts[i]);
        if (part) {
            st_json_name(&json, parts[i]);
            op_put_node(&json, part);
        }
    }
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, false, err);
    if (status == SLUICE_OK)
        *ret_digest = pf_sha256_of(text.data, text.length);
    pf_buffer_free(&text);
    return status;
}

static host_job *find_twin(const rpc_request *request, const host_graph *graph, const pf_id *operation,
                           const pf_sha256 *digest)
{
    const bool must_run =
        host_acknowledges_copied(request->host, graph) || host_visible_role(request->host) != HOST_PRIMARY;
    for (host_job *job = request->host->newest; job; job = job->previous) {
        if (host_rpc_result_is_lost(job) || (job->reads && job->cancelled))
            continue;
        if (!job->reads && !job->hold.on && must_run) /* its reply promised less */
            continue;
        bool good = job->state != HOST_ENDED || (job->failed.code == SLUICE_OK && job->exit == 0 && !job->inputs);
        if (job->graph == graph && job->operation_given && pf_id_equal(&job->operation, operation) &&
            memcmp(&job->request, digest, sizeof *digest) == 0 && good)
            return job;
    }
    return NULL;
}

/* What a submit asks for, its descriptors in hand: they are the line's, whatever becomes of it. */
typedef struct rpc_order {
    const op_def *command;
    bool has_operation;
    pf_id operation;
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX];
    uint32_t descriptor_count;
} rpc_order;

uint32_t host_rpc_count_descriptors(const rpc_request *request)
{
    const st_node *inputs = host_rpc_member(request, "inputs", ST_NODE_ARRAY);

    return (inputs ? inputs->count : 0) + host_rpc_is_true(request, "output", false) +
           host_rpc_is_true(request, "confirm", false);
}

static bool read_order(const rpc_request *request, rpc_order *order)
{
    host_client *client = request->client;
    const st_node *inputs = host_rpc_member(request, "inputs", ST_NODE_ARRAY);
    const st_node *named = host_rpc_member(request, "operation_id", ST_NODE_STRING);
    const char *given = op_member_text(op_member(request->params, "request"), "op_id");
    given = !given && named ? named->text : given;
    uint32_t wanted = host_rpc_count_descriptors(request);
    bool enough = wanted <= client->descriptor_count;
    order->descriptor_count = enough ? wanted : client->descriptor_count;
    memcpy(order->descriptors, client->descriptors, order->descriptor_count * sizeof(int));
    client->descriptor_count -= order->descriptor_count;
    memmove(client->descriptors, client->descriptors + order->descriptor_count, client->descriptor_count * sizeof(int));
    order->command = host_find_operation(op_member_text(request->params, "command"), request->params);
    order->has_operation = given != NULL;
    if (given)
        order->operation = op_id_of_text(given);
    return enough && order->command && (!inputs || host_words_are_good(inputs)) && (!given || *given);
}

static void set_submitter(host_job *job, const host_token *token, uint32_t user)
{
    job->user = token ? HOST_TOKEN_USER : user;
    if (token) {
        memcpy(job->actor, token->name, sizeof job->actor);
        job->token = token->digest;
    } else if (job->user != pf_user()) {
        (void)snprintf(job->actor, sizeof job->actor, "uid:%u", job->user);
    }
}

/* The steps of a transaction need the runner that keeps it. */
static bool statement_asks_for_pool(const st_node *params)
{
    const st_node *request = op_member(params, "request");
    const bool is_large = op_member_number(request, "workers") > 1 || op_member_text(request, "import_dir");
    return is_large && !op_member(request, "transaction");
}

/* Any other job takes its graph's whole share of the workers, so the tasks of a cluster would run one at a time. */
static bool needs_one_place(const op_def *op, const st_node *params)
{
    if (op == &op_query_schema_def)
        return !statement_asks_for_pool(params);
    if (op == &op_scan_def)
        return op_member_text(op_member(params, "request"), "split") != NULL;
    if (op == &op_send_commits_def || op == &op_send_files_def) /* replicas must not wait for each other */
        return true;
    return op == &op_splits_def || op == &op_parts_begin_def || op == &op_parts_stage_def || op == &op_parts_end_def;
}

static bool is_step_before_commit(const st_node *params)
{
    const st_node *request = op_member(params, "request");
    const char *text = op_member_text(request, "query");
    return op_member(request, "transaction") && !(text && strcasecmp(text, OP_COMMIT_TEXT) == 0);
}

static host_lane lane_of(const op_def *op, const st_node *params)
{
    if (op == &op_query_write_def && statement_asks_for_pool(params))
        return HOST_POOL;
    if (op == &op_query_def || op == &op_query_write_def)
        return HOST_SMALL;
    if (op == &op_query_schema_def) /* its commit builds the new indexes, in a runner that replays it once */
        return is_step_before_commit(params) ? HOST_SMALL : HOST_POOL;
    if (op != &op_changes_def)
        return op->traits & OP_SHORT ? HOST_SMALL : HOST_POOL;
    bool follows = op_member_bool(op_member(params, "request"), "follow");
    for (const st_node *word = op_member_first(params, "words"); word; word = word->next)
        follows |= strcmp(word->text, "--follow") == 0 || strcmp(word->text, "-f") == 0;
    return follows ? HOST_FOLLOW : HOST_POOL;
}

/* Takes the order's descriptors over. */
static sluice_status make_job(const rpc_request *request, host_graph *graph, rpc_order *order, host_job **ret_job,
                              sluice_error *err)
{
    static pf_id_pool ids; /* no child of the supervisor makes jobs */
    host_job *job = calloc(1, sizeof *job);
    if (!job)
        return pf_fail_memory(err);
    job->line = malloc(request->length + 1);
    if (!job->line) {
        free(job);
        return pf_fail_memory(err);
    }
    memcpy(job->line, request->line, request->length);
    job->line[request->length] = '\0';
    job->length = request->length;
    job->id = pf_id_from_pool(&ids);
    job->operation = order->has_operation ? order->operation : pf_id_tag_generated(pf_id_from_pool(&ids));
    job->operation_given = order->has_operation;
    job->wants_attempt_outcome = host_wants_attempt_outcome(request->params);
    job->command = order->command;
    job->lane = lane_of(order->command, request->params);
    job->reads = !(order->command->traits & OP_WRITES);
    job->graph = graph;
    set_submitter(job, request->client->grant.token, request->client->peer.user);
    job->inputs = order->descriptor_count > 0;
    job->attached = request->id.length > 0 && host_rpc_is_true(request, "wait", true);
    job->once = host_rpc_is_true(request, "once", false) || host_rpc_is_true(request, "output", false);
    uint64_t workers = host_rpc_number_of(request, "workers");
    if (needs_one_place(job->command, request->params))
        workers = 1;
    else if (workers == 0)
        workers = op_member_number(op_member(request->params, "request"), "workers");
    job->workers = workers < HOST_WORKERS_MAX ? (uint32_t)workers : HOST_WORKERS_MAX;
    uint64_t within = host_rpc_number_of(request, "start_within_ms");
    const int64_t arrived_ns = request->client->parked_ns ? request->client->parked_ns : pf_monotonic_ns();
    job->start_by_ns = within > 0 && within < 86400000 ? arrived_ns + (int64_t)within * 1000000 : INT64_MAX;
    job->end_by_ns = INT64_MAX;
    memcpy(job->descriptors, order->descriptors, order->descriptor_count * sizeof(int));
    job->descriptor_count = order->descriptor_count;
    order->descriptor_count = 0;
    host_job_describe(job, request->params);
    host_ledger_describe(job, request->params);
    job->group = host_group_key(job, request->params);
    *ret_job = job;
    return SLUICE_OK;
}

static sluice_status find_or_admit(const rpc_request *request, rpc_order *order, host_job **ret_job, sluice_error *err)
{
    pf_sha256 digest = {0};
    host_graph *graph = find_graph(request);
    if (!graph)
        return not_hosted(err);
    const host_token *token = request->client->grant.token;
    /* IF NOT EXISTS may change nothing. As a write of rows, the statement fails in its runner if it does change a rule. */
    if (token && token->role == HOST_WRITER && order->command == &op_query_schema_def)
        order->command = &op_query_write_def;
    if (token)
        PF_TRY(host_access_check(token, order->command, request->params, err));
    else if (!host_may_write(request->client, graph) && order->command->traits & OP_WRITES)
        return read_only(err);
    if (!token && host_is_statement(order->command)) /* a gateway has checked its own */
        PF_TRY(
            host_check_statement_size(request->params, request->length, request->host->config.api.max_statement, err));
    if (order->command->traits & OP_WRITES && host_rpc_is_true(request, "output", false) &&
        host_acknowledges_copied(request->host, graph))
        return pf_fail(err, SLUICE_USAGE,
                       "the result of this write waits for the copy: use \"stream\" instead of \"output\"");
    /* A twin is found by its request alone. A token's retry runs, so that the log compares the uploaded data too. */
    bool may_join = order->has_operation && !token && !host_rpc_is_true(request, "output", false);
    if (may_join)
        PF_TRY(digest_of(request->params, &digest, err));
    *ret_job = may_join ? find_twin(request, graph, &order->operation, &digest) : NULL;
    if (*ret_job)
        return SLUICE_OK;
    PF_TRY(make_job(request, graph, order, ret_job, err));
    (*ret_job)->request = digest;
    const sluice_status status =
        host_bookmarks_hold(request->host, *ret_job, op_member_text(request->params, "bookmarks"), err);
    if (status != SLUICE_OK) {
        host_job_free(*ret_job);
        return status;
    }
    return host_job_admit(request->host, *ret_job, err);
}

static void submit(const rpc_request *request)
{
    rpc_order order = {0};
    sluice_error error = {0};
    host_job *job = NULL;
    sluice_status status = SLUICE_OK;
    if (!read_order(request, &order)) {
        host_rpc_answer_parameters(
            request, "submit takes a hosted operation (or a command and its words), and a descriptor for each input");
    } else {
        status = find_or_admit(request, &order, &job, &error);
        if (status == SLUICE_OK && host_rpc_is_true(request, "wait", true))
            status = host_rpc_wait_for(request, job, host_rpc_is_true(request, "stream", false), &error);
        else if (status == SLUICE_OK && request->id.length > 0)
            host_rpc_answer_job(request->host, request->client, &request->id, job, NULL);
    }
    if (status != SLUICE_OK)
        host_rpc_answer_error(request, &error);
    for (uint32_t i = 0; i < order.descriptor_count; i++)
        pf_descriptor_close(&order.descriptors[i]);
}

static void watch(const rpc_request *request)
{
    sluice_error error = {0};
    host_job *job = find_job(request, &error);
    if (!job || host_rpc_wait_for(request, job, true, &error) != SLUICE_OK)
        host_rpc_answer_error(request, &error);
}

static bool may_cancel(const host_client *client, const host_job *job)
{
    const host_token *token = client->grant.token;
    if (token)
        return host_is_owner(client) || (token->role == HOST_ADMIN && !host_token_is_limited(token)) ||
               pf_sha256_equal(&job->token, &token->digest);
    return host_is_owner(client) || job->user == client->peer.user;
}

/* Without a job: whatever this connection waits for. */
static void cancel_waited(const rpc_request *request)
{
    for (host_job *job = request->host->oldest; job; job = job->next) {
        const host_waiter *waiter = job->waiters;
        while (waiter && waiter->client != request->client)
            waiter = waiter->next;
        if (waiter && may_cancel(request->client, job))
            (void)host_job_cancel(request->host, job, NULL); /* what cannot be cancelled is waited for */
    }
}

static void cancel(const rpc_request *request)
{
    sluice_error error = {0};
    st_json json;
    if (!host_rpc_member(request, "job", ST_NODE_STRING)) {
        cancel_waited(request);
        return;
    }
    host_job *job = find_job(request, &error);
    bool own = job && may_cancel(request->client, job);
    if (job && !own)
        (void)pf_fail(&error, SLUICE_PERMISSION, "the job belongs to another user");
    if (!own || host_job_cancel(request->host, job, &error) != SLUICE_OK) {
        host_rpc_answer_error(request, &error);
        return;
    }
    if (request->id.length == 0)
        return;
    host_rpc_begin(&json, request->client, &request->id);
    st_json_name(&json, "result");
    st_json_object(&json);
    host_rpc_put_job(&json, job);
    st_json_object_end(&json);
    host_rpc_end(request->host, request->client, &json);
}

/* Running the host gives no right to a tenant's statements. */
static bool may_see_text(const host_client *client, const host_job *job)
{
    if (client->grant.token)
        return !host_is_owner(client) && may_cancel(client, job);
    return job->user == client->peer.user || host_is_among(&job->graph->config.users, client->peer.user);
}

static void put_listed(st_json *json, const host_client *client, const host_job *job)
{
    const char *masked = job->statement.masked;
    st_json_object(json);
    host_rpc_put_job(json, job);
    if (masked && may_see_text(client, job)) {
        st_json_name(json, "statement");
        st_json_lossy_text(json, masked, strlen(masked));
    }
    st_json_object_end(json);
}

/* With a graph: of that one only. */
static void list(const rpc_request *request)
{
    st_json json;
    const st_node *name = host_rpc_member(request, "graph", ST_NODE_STRING);
    bool one = (name && strcmp(name->text, "/") != 0) /* the gateway's name for the host */ ||
               host_rpc_number_of(request, "inode") != 0;
    const host_graph *only = one ? find_graph(request) : NULL;
    sluice_error error = {0};
    if (request->id.length == 0)
        return;
    if (one && !only) {
        (void)not_hosted(&error);
        host_rpc_answer_error(request, &error);
        return;
    }
    host_rpc_begin(&json, request->client, &request->id);
    st_json_name(&json, "result");
    st_json_object(&json);
    if (only && !name)
        op_put_text(&json, "graph", only->config.name);
    st_json_name(&json, "jobs");
    st_json_array(&json);
    for (const host_job *job = request->host->oldest; job; job = job->next) {
        if (job->graph && !job->hold.manages && !job->unrequested && job->command != &host_find_commits_def &&
            (!only || job->graph == only) && host_may_use(request->client, job->graph))
            put_listed(&json, request->client, job);
    }
    st_json_array_end(&json);
    uint32_t left = SLOW_LISTED;
    for (const host_graph *graph = request->host->graphs; graph; graph = graph->next) {
        const bool listed = (!only || graph == only) && host_may_use(request->client, graph);
        for (const host_job *job = graph->slow; listed && job && left > 0; job = job->next, left--) {
            if (left == SLOW_LISTED)
                op_put_array(&json, "slow");
            put_listed(&json, request->client, job);
        }
    }
    if (left < SLOW_LISTED)
        st_json_array_end(&json);
    st_json_object_end(&json);
    host_rpc_end(request->host, request->client, &json);
}

static void status_of(const rpc_request *request)
{
    host_client *client = request->client;
    const pf_buffer *kept;
    st_json json;
    uint64_t told = client->told; /* a look is no news */
    if (request->id.length == 0)
        return;
    kept = host_status_kept(request->host, client, host_rpc_is_true(request, "detail", false));
    if (!kept) {
        client->broken = true;
        return;
    }
    host_rpc_begin(&json, client, &request->id);
    st_json_name(&json, "result");
    st_json_raw(&json, (const char *)kept->data, kept->length);
    host_rpc_end(request->host, client, &json);
    client->told = told;
}

/* Lets the gateway refuse a request before it reads the body. With "any_graph" it finds the token's graph. */
static void authorize(const rpc_request *request)
{
    const host_token *token = request->client->grant.token;
    st_json json;
    if (!token || request->id.length == 0) {
        host_rpc_answer_parameters(request, "authorize takes a graph and a token");
        return;
    }
    host_rpc_begin(&json, request->client, &request->id);
    op_put_object(&json, "result");
    op_put_number(&json, "role", token->role);
    op_put_number(&json, "number", request->client->grant.graph ? request->client->grant.graph->number : 0);
    op_put_text(&json, "graph", request->client->grant.graph ? request->client->grant.graph->config.name : NULL);
    st_json_object_end(&json);
    host_rpc_end(request->host, request->client, &json);
}

static void answer_managed(const host_asker *asker, const host_managing *managed, const sluice_error *error)
{
    const rpc_request request = {
        .host = managed->host, .client = asker->client, .params = managed->params, .id = asker->id};
    const char *given = op_member_text(managed->params, "operation_id");
    host_job *job = error ? NULL : managed->job;
    sluice_error refusal = {0};
    st_json json;
    if (job)
        set_submitter(job, asker->has_token ? &asker->token : NULL, asker->user);
    if (job && given)
        job->operation = op_id_of_text(given);
    if (!asker->client)
        return;
    if (job && host_rpc_wait_for(&request, job, false, &refusal) != SLUICE_OK)
        error = &refusal;
    if (error) {
        host_rpc_answer_error(&request, error);
    } else if (!job && request.id.length > 0) {
        host_rpc_begin(&json, request.client, &request.id);
        st_json_name(&json, "result");
        st_json_raw(&json, (const char *)managed->result.data, managed->result.length);
        host_rpc_end(request.host, request.client, &json);
    }
}

static void manage(const rpc_request *request, const host_management *method)
{
    sluice_error error = {0};
    sluice_status status;
    if (host_is_owner(request->client))
        status = host_edit_submit(request->host, request->client, method, request->line, request->length, &request->id,
                                  answer_managed, &error);
    else
        status = pf_fail(&error, SLUICE_PERMISSION, "only the host's operator manages graphs");
    if (status != SLUICE_OK)
        host_rpc_answer_error(request, &error);
}

static void reload(const rpc_request *request)
{
    sluice_error error = {0};
    char faults[HOST_FAULTS_TEXT];
    st_json json;
    if (!host_is_owner(request->client)) {
        (void)pf_fail(&error, SLUICE_PERMISSION, "only the host's operator reloads it");
    } else {
        host_caller caller = host_client_caller(request->client);
        host_audit(caller, "reload", NULL, NULL, host_reload(request->host, &error));
    }
    if (error.code == SLUICE_OK && host_fails_reload(request->host, faults)) {
        (void)pf_fail_for(&error, SLUICE_IO, PF_REASON_HOST_DEGRADED,
                          "the configuration was reloaded, but the host is degraded: %s", faults);
        pf_hint(&error, "the host's log has the cause");
    }
    if (error.code != SLUICE_OK) {
        host_rpc_answer_error(request, &error);
    } else if (request->host->recorder.of_reload > request->host->recorder.done) {
        manage(request, &host_confirm_reload);
    } else if (request->id.length > 0) {
        host_rpc_begin(&json, request->client, &request->id);
        op_put_json(&json, "result", "{\"reloaded\":true}");
        host_rpc_end(request->host, request->client, &json);
    }
}

static void call_method(rpc_request *request, const char *method)
{
    static const struct {
        const char *name;
        void (*run)(const rpc_request *request);
    } methods[] = {
        {"submit", submit},           {"list", list},           {"watch", watch},   {"cancel", cancel},
        {"status", status_of},        {"authorize", authorize}, {"reload", reload}, {"probe", host_rpc_probe},
        {"metrics", host_rpc_metrics}};
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (strcmp(methods[i].name, method) == 0) {
            methods[i].run(request);
            return;
        }
    }
#if SLUICE_FAILPOINTS
    if (strcmp(method, "await_rest") == 0 && host_is_owner(request->client)) {
        host_rpc_await_rest(request);
        return;
    }
#endif
    if (host_management_find(method))
        manage(request, host_management_find(method));
    else if (request->id.length > 0)
        host_rpc_answer_protocol(request->host, request->client, &request->id, CODE_METHOD,
                                 "the methods are submit, list, watch, cancel, status, reload, and those that manage "
                                 "graphs, such as list_graphs");
}

/* Only the gateway, which runs as the host's user, may name a token by its digest. */
static void call_with_token(rpc_request *request, const char *method)
{
    host_client *client = request->client;
    sluice_error error = {0};
    sluice_status status = host_is_owner(client)
                               ? host_access_grant(request->host, method, request->params, &client->grant, &error)
                               : pf_fail(&error, SLUICE_PERMISSION, "tokens are for the HTTP API");
    if (status == SLUICE_OK)
        call_method(request, method);
    else
        host_rpc_answer_error(request, &error);
    client->grant = (host_grant){0};
}

void host_rpc_call(rpc_request *request, const char *method)
{
    (op_member(request->params, "token") ? call_with_token : call_method)(request, method);
}
