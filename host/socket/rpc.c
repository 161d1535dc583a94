/*
 * JSON-RPC 2.0 over the control socket, one document a line (docs/hosting.md "Control socket").
 *
 * Which graphs a user may use is asked in one place (may_use), whether it may change them in another (may_write); a
 * graph or a job of a graph that a user may not use is not there for it, in every method. A job is cancelled by its own
 * user. Nothing of a request but its bytes is believed: who sent it comes from the kernel.
 * A request with a token has that token's rights instead of its user's (access.c).
 */
#include "host/host.h"
#include "host/runner/copy.h"
#include "host/socket/access.h"
#include "ops/table.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/schema/scalar.h"
#include <stdlib.h>
#include <string.h>

#define CODE_SYNTAX     (-32700)
#define CODE_REQUEST    (-32600)
#define CODE_METHOD     (-32601)
#define CODE_PARAMETERS (-32602)
#define CODE_FAILED     (-32000) /* data.code says what it is */

typedef struct rpc_request {
    host_server *host;
    host_client *client;
    const st_node *params; /* an object, or NULL */
    pf_buffer id;          /* as JSON; empty: a notification, which is not answered */
    const char *line;
    size_t length;
} rpc_request;

/* ---- answers ---- */

static bool is_owner(const host_client *client)
{
    if (client->grant.token)
        return client->grant.token->role == HOST_OPERATOR;
    return client->peer.user == 0 || client->peer.user == pf_user();
}

static bool is_among(const host_users *users, uint32_t user)
{
    for (uint32_t i = 0; i < users->count; i++) {
        if (users->uids[i] == user)
            return true;
    }
    return false;
}

static bool may_write(const host_client *client, const host_graph *graph)
{
    return is_owner(client) || is_among(&graph->config.users, client->peer.user);
}

bool host_may_use(const host_client *client, const host_graph *graph)
{
    if (client->grant.token)
        return client->grant.graph == graph;
    return may_write(client, graph) || is_among(&graph->config.readers, client->peer.user);
}

static void begin(st_json *json, host_client *client, const pf_buffer *id)
{
    st_json_begin(json, &client->out);
    st_json_object(json);
    st_json_name(json, "jsonrpc");
    st_json_text(json, "2.0");
    st_json_name(json, "id");
    if (id && id->length > 0)
        st_json_raw(json, (const char *)id->data, id->length);
    else
        st_json_null(json);
}

/* A client that cannot be answered is of no use to anybody. */
static void end(host_server *host, host_client *client, st_json *json)
{
    st_json_object_end(json);
    if (st_json_end(json, true, NULL) != SLUICE_OK || client->out.length - client->sent > HOST_UNSENT_MAX)
        client->broken = true;
    client->told = host->changes;
    host_client_touch(host, client);
}

/* `text` and `hint` are for the terminal of the client, whose own request they speak of. */
static void put_error(st_json *json, const sluice_error *error)
{
    st_json_name(json, "error");
    st_json_object(json);
    st_json_name(json, "code");
    st_json_number(json, CODE_FAILED);
    st_json_name(json, "message");
    st_json_lossy_text(json, error->message, strlen(error->message));
    st_json_name(json, "data");
    st_json_object(json);
    op_put_error(json, error);
    st_json_object_end(json);
    st_json_object_end(json);
}

static void answer_error(const rpc_request *request, const sluice_error *error)
{
    st_json json;
    if (request->id.length == 0)
        return;
    begin(&json, request->client, &request->id);
    put_error(&json, error);
    end(request->host, request->client, &json);
}

static void answer_protocol(host_server *host, host_client *client, const pf_buffer *id, int code, const char *message)
{
    st_json json;
    begin(&json, client, id);
    st_json_name(&json, "error");
    st_json_object(&json);
    st_json_name(&json, "code");
    st_json_number(&json, code);
    st_json_name(&json, "message");
    st_json_text(&json, message);
    st_json_object_end(&json);
    end(host, client, &json);
}

static void answer_parameters(const rpc_request *request, const char *message)
{
    if (request->id.length > 0)
        answer_protocol(request->host, request->client, &request->id, CODE_PARAMETERS, message);
}

/* ---- parameters ---- */

static const st_node *member(const rpc_request *request, const char *name, st_node_kind kind)
{
    const st_node *node = request->params ? st_node_member(request->params, name) : NULL;
    return node && node->kind == kind ? node : NULL;
}

static bool is_true(const rpc_request *request, const char *name, bool otherwise)
{
    const st_node *node = member(request, name, ST_NODE_BOOL);
    return node ? node->boolean : otherwise;
}

static uint64_t number_of(const rpc_request *request, const char *name)
{
    const st_node *node = member(request, name, ST_NODE_NUMBER);
    char *rest = NULL;
    unsigned long long value = node && node->text[0] != '-' ? strtoull(node->text, &rest, 10) : 0;
    return rest && *rest == '\0' && node->length < 20 ? value : 0;
}

/* The graph by its name, or by the identity of its folder; NULL: there is none for this user. */
static host_graph *find_graph(const rpc_request *request)
{
    const st_node *name = member(request, "graph", ST_NODE_STRING);
    uint64_t device = number_of(request, "device");
    uint64_t inode = number_of(request, "inode");
    host_graph *graph = inode == 0 && name ? host_graph_named(request->host, name->text) : NULL;
    for (host_graph *other = request->host->graphs; inode != 0 && other && !graph; other = other->next) {
        if (other->inode == inode && other->device == device && !other->leaving && host_may_use(request->client, other))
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
    const st_node *text = member(request, "job", ST_NODE_STRING);
    pf_id id;
    host_job *job = text && pf_id_parse(text->text, &id) ? host_job_find(request->host, &id) : NULL;
    const host_client *client = request->client;
    bool visible =
        job && (job->graph ? host_may_use(client, job->graph)
                           : !client->grant.token && (job->user == client->peer.user || client->peer.user == 0));
    if (visible)
        return job;
    (void)pf_fail(err, SLUICE_NOT_FOUND, "no such job is known here");
    pf_hint(err, "`sluice jobs` lists them");
    return NULL;
}

/* ---- what a job says ---- */

/* As text under `name`; but if the client accepts it, bytes that text would not preserve go under "base64". */
static void put_output(st_json *json, const char *name, const uint8_t *bytes, size_t length, bool binary)
{
    static char encoded[(HOST_OUTPUT_KEPT + 2) / 3 * 4];
    PF_ALWAYS(length <= HOST_OUTPUT_KEPT);
    if (binary && length > 0 && (memchr(bytes, 0, length) || !st_utf8_is_valid(bytes, length))) {
        st_json_name(json, "base64");
        st_json_bytes_text(json, encoded, st_format_base64(bytes, length, encoded));
    } else {
        st_json_name(json, name);
        st_json_lossy_text(json, length > 0 ? (const char *)bytes : "", length);
    }
}

/* In whole milliseconds. */
static double seconds_of(int64_t nanoseconds)
{
    int64_t milliseconds = nanoseconds / 1000000;
    return (double)milliseconds / 1000;
}

static void put_job(st_json *json, const host_job *job)
{
    int64_t now = pf_monotonic_ns();
    int64_t began = job->started_ns ? job->started_ns : job->state == HOST_ENDED ? job->ended_ns : now;
    int64_t ended = job->state == HOST_ENDED ? job->ended_ns : now;
    st_json_name(json, "job");
    st_json_id(json, &job->id);
    st_json_name(json, "graph");
    if (job->graph)
        st_json_text(json, job->graph->config.name);
    else
        st_json_null(json);
    if (job->graph && host_is_change(job->command))
        op_put_id(json, "graph_id", &job->graph->id);
    if (job->repeated)
        op_put_bool(json, "repeated", true);
    st_json_name(json, "command");
    st_json_text(json, job->command->name);
    st_json_name(json, "state");
    st_json_text(json, host_state_name(job));
    if (job->code != SLUICE_OK) {
        op_put_text(json, "code", sluice_status_name(job->code));
        op_put_text(json, "reason", job->reason);
    }
    st_json_name(json, "operation_id");
    st_json_id(json, &job->operation);
    st_json_name(json, "user");
    if (job->user == HOST_TOKEN_USER)
        st_json_null(json);
    else
        st_json_unsigned(json, job->user);
    st_json_named_text(json, "actor", job->actor);
    st_json_name(json, "attempts");
    st_json_unsigned(json, job->attempts);
    st_json_name(json, "workers");
    st_json_unsigned(json, job->workers);
    st_json_name(json, "maintenance");
    st_json_bool(json, job->low);
    st_json_name(json, "waited_seconds");
    st_json_double(json, seconds_of(began - job->submitted_ns));
    st_json_name(json, "seconds");
    st_json_double(json, seconds_of(job->started_ns ? ended - began : 0));
}

/* The result of a read is its output, so a part of it is an error. A write keeps its exit status. */
static bool result_is_lost(const host_job *job)
{
    return job->reads && job->truncated[0];
}

static bool is_truncated(const host_job *job)
{
    return job->truncated[0] || job->truncated[1];
}

/* `waiter`: how the client takes the output; NULL if it wants none. */
static void answer_job(host_server *host, host_client *client, const pf_buffer *id, const host_job *job,
                       const host_waiter *waiter)
{
    bool with_output = waiter && !waiter->streams, missed = waiter && waiter->missed;
    st_json json;
    begin(&json, client, id);
    if (job->state == HOST_ENDED && job->failed.code != SLUICE_OK) {
        put_error(&json, &job->failed);
    } else if (waiter && job->binary && !waiter->binary) {
        sluice_error error = {0};
        (void)pf_fail(&error, SLUICE_USAGE, "the result is binary, and this client accepts only text");
        pf_hint(&error, "choose a text format, or submit it with \"binary\": true to receive base64");
        put_error(&json, &error);
    } else if (with_output && result_is_lost(job)) {
        sluice_error error = {0};
        (void)pf_fail(&error, SLUICE_RESOURCE_LIMIT, "the result exceeds the %u bytes that the host keeps for a job",
                      HOST_OUTPUT_KEPT);
        pf_hint(&error, "submit it with \"stream\": true");
        put_error(&json, &error);
    } else {
        st_json_name(&json, "result");
        st_json_object(&json);
        put_job(&json, job);
        if (job->state == HOST_ENDED) {
            st_json_name(&json, "exit");
            st_json_number(&json, job->exit);
        }
        if (job->state == HOST_ENDED && with_output) {
            put_output(&json, "stdout", job->output[0].data, job->output[0].length, waiter->binary);
            put_output(&json, "stderr", job->output[1].data, job->output[1].length, false);
        }
        if (missed || (with_output && is_truncated(job))) {
            st_json_name(&json, "truncated");
            st_json_bool(&json, true);
        }
        st_json_object_end(&json);
    }
    end(host, client, &json);
}

/* Answers the waiter at *link and removes it from the list. */
static void answer_waiter(host_server *host, const host_job *job, host_waiter **link)
{
    host_waiter *waiter = *link;
    *link = waiter->next;
    answer_job(host, waiter->client, &waiter->id, job, waiter);
    waiter->client->waits--;
    pf_buffer_free(&waiter->id);
    free(waiter);
}

void host_rpc_ended(host_server *host, host_job *job)
{
    while (job->waiters)
        answer_waiter(host, job, &job->waiters);
}

static void put_notification(host_server *host, const host_waiter *waiter, host_job *job, unsigned stream,
                             const uint8_t *bytes, size_t length)
{
    st_json json;
    host_client *client = waiter->client;
    job->streamed |= stream == 0;
    st_json_begin(&json, &client->out);
    st_json_object(&json);
    st_json_name(&json, "jsonrpc");
    st_json_text(&json, "2.0");
    st_json_name(&json, "method");
    st_json_text(&json, "output");
    st_json_name(&json, "params");
    st_json_object(&json);
    st_json_name(&json, "job");
    st_json_id(&json, &job->id);
    st_json_name(&json, "stream");
    st_json_number(&json, (int64_t)stream + 1);
    op_put_number(&json, "attempt", job->attempts);
    put_output(&json, "text", bytes, length, waiter->binary && stream == 0);
    st_json_object_end(&json);
    end(host, client, &json);
}

void host_rpc_output(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length)
{
    /* Text may hold a NUL (in a string) or invalid UTF-8 (in a path); Arrow and Parquet hold both. */
    job->binary |= stream == 0 && memchr(bytes, 0, length) && !st_utf8_is_valid(bytes, length);
    for (host_waiter **link = &job->waiters; *link;) {
        if ((!(*link)->streams && result_is_lost(job)) || (job->binary && !(*link)->binary)) {
            answer_waiter(host, job, link);
            host_job_waiter_left(host, job);
            continue;
        }
        if ((*link)->streams && length > 0)
            put_notification(host, *link, job, stream, bytes, length);
        link = &(*link)->next;
    }
}

/* ---- waiting ---- */

/* The answer comes when the job has ended, which may be now. */
static sluice_status wait_for(const rpc_request *request, host_job *job, bool streams, sluice_error *err)
{
    host_client *client = request->client;
    if (request->id.length == 0)
        return SLUICE_OK;
    bool binary = is_true(request, "binary", false);
    if (job->state == HOST_ENDED || result_is_lost(job) || (job->binary && !binary)) {
        answer_job(request->host, client, &request->id, job, &(host_waiter){.binary = binary});
        return SLUICE_OK;
    }
    if (client->waits >= HOST_WAITS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "%u requests of this connection wait for jobs", client->waits);
    host_waiter *waiter = calloc(1, sizeof *waiter);
    if (!waiter || pf_buffer_append(&waiter->id, request->id.data, request->id.length, err) != SLUICE_OK) {
        free(waiter);
        return pf_fail_memory(err);
    }
    waiter->client = client;
    waiter->streams = streams;
    waiter->binary = binary;
    waiter->missed = streams && is_truncated(job);
    waiter->next = job->waiters;
    job->waiters = waiter;
    client->waits++;
    for (unsigned stream = 0; streams && stream < 2; stream++) { /* what was said before */
        if (job->output[stream].length > 0)
            put_notification(request->host, waiter, job, stream, job->output[stream].data, job->output[stream].length);
    }
    return SLUICE_OK;
}

/* ---- methods ---- */

/* What makes two requests of one operation the same one. */
static sluice_status digest_of(const st_node *params, pf_sha256 *ret_digest, sluice_error *err)
{
    static const char *const parts[] = {"command", "words", "text", "operation", "request", "detail"};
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

static bool words_are_good(const st_node *words)
{
    if (words->kind != ST_NODE_ARRAY || words->count > HOST_WORDS_MAX)
        return false;
    for (const st_node *word = words->first; word; word = word->next) {
        if (word->kind != ST_NODE_STRING || strlen(word->text) != word->length)
            return false;
    }
    return true;
}

/* Unless the first word is a verb, a command with verbs counts as one of its writes. */
static const op_def *find_command(const char *command, const st_node *first)
{
    const op_def *found = NULL;
    for (const op_def *const *op = op_all; *op; op++) {
        if (strcmp((*op)->name, command) != 0)
            continue;
        if (!(*op)->verb || (first && strcmp((*op)->verb, first->text) == 0))
            return *op;
        found = (*op)->traits & OP_WRITES ? *op : found;
    }
    return found;
}

const op_def *host_find_operation(const char *command, const st_node *params)
{
    const st_node *words = op_member(params, "words");
    const char *name = words ? command : op_member_text(params, "operation");
    if (!name || (words && !words_are_good(words)))
        return NULL;
    if (!words && strcmp(name, host_copy_def.name) == 0)
        return &host_copy_def;
    const op_def *op = words ? find_command(name, words->first) : op_find(name);
    return op && !(op->traits & OP_LOCAL) ? op : NULL;
}

static host_job *find_twin(const rpc_request *request, const host_graph *graph, const pf_id *operation,
                           const pf_sha256 *digest)
{
    for (host_job *job = request->host->newest; job; job = job->previous) {
        if (result_is_lost(job) || (job->reads && job->cancelled))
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

static bool read_order(const rpc_request *request, rpc_order *order)
{
    host_client *client = request->client;
    const st_node *inputs = member(request, "inputs", ST_NODE_ARRAY);
    const st_node *named = member(request, "operation_id", ST_NODE_STRING);
    const char *given = op_member_text(op_member(request->params, "request"), "op_id");
    given = !given && named ? named->text : given;
    uint32_t wanted = (inputs ? inputs->count : 0) + is_true(request, "folder", false) +
                      is_true(request, "output", false) + is_true(request, "confirm", false);
    bool enough = wanted <= client->descriptor_count;
    order->descriptor_count = enough ? wanted : client->descriptor_count;
    memcpy(order->descriptors, client->descriptors, order->descriptor_count * sizeof(int));
    client->descriptor_count -= order->descriptor_count;
    memmove(client->descriptors, client->descriptors + order->descriptor_count, client->descriptor_count * sizeof(int));
    order->command = host_find_operation(op_member_text(request->params, "command"), request->params);
    order->has_operation = given != NULL;
    return enough && order->command && (!inputs || words_are_good(inputs)) &&
           (!given || pf_id_parse(given, &order->operation));
}

static void set_submitter(host_job *job, const host_client *client)
{
    const host_token *token = client->grant.token;
    job->user = token ? HOST_TOKEN_USER : client->peer.user;
    if (token) {
        memcpy(job->actor, token->name, sizeof job->actor);
        job->token = token->digest;
    } else if (job->user != pf_user()) {
        (void)snprintf(job->actor, sizeof job->actor, "uid:%u", job->user);
    }
}

static host_lane lane_of(const op_def *op, const st_node *params)
{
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
    job->id = pf_id_new();
    job->operation = order->has_operation ? order->operation : pf_id_new();
    job->operation_given = order->has_operation;
    job->command = order->command;
    job->lane = lane_of(order->command, request->params);
    job->reads = !(order->command->traits & OP_WRITES);
    job->graph = graph;
    set_submitter(job, request->client);
    job->inputs = order->descriptor_count > 0;
    host_ledger_describe(job, request->params);
    job->attached = request->id.length > 0 && is_true(request, "wait", true);
    job->once = is_true(request, "once", false) || is_true(request, "output", false);
    job->group = host_group_key(job, request->params);
    uint64_t workers = number_of(request, "workers");
    workers = workers ? workers : op_member_number(op_member(request->params, "request"), "workers");
    job->workers = workers < HOST_WORKERS_MAX ? (uint32_t)workers : HOST_WORKERS_MAX;
    uint64_t within = number_of(request, "start_within_ms");
    job->start_by_ns = within > 0 && within < 86400000 ? pf_monotonic_ns() + (int64_t)within * 1000000 : INT64_MAX;
    job->end_by_ns = INT64_MAX;
    memcpy(job->descriptors, order->descriptors, order->descriptor_count * sizeof(int));
    job->descriptor_count = order->descriptor_count;
    order->descriptor_count = 0;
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
    if (token)
        PF_TRY(host_check_role(token->role, host_role_of(order->command), err));
    else if (!may_write(request->client, graph) && order->command->traits & OP_WRITES)
        return read_only(err);
    /* A twin is found by its request alone. A token's retry runs, so that the log compares the uploaded data too. */
    bool may_join = order->has_operation && !token && !is_true(request, "output", false);
    if (may_join)
        PF_TRY(digest_of(request->params, &digest, err));
    *ret_job = may_join ? find_twin(request, graph, &order->operation, &digest) : NULL;
    if (*ret_job)
        return SLUICE_OK;
    PF_TRY(make_job(request, graph, order, ret_job, err));
    (*ret_job)->request = digest;
    return host_job_admit(request->host, *ret_job, err);
}

static void submit(const rpc_request *request)
{
    rpc_order order = {0};
    sluice_error error = {0};
    host_job *job = NULL;
    sluice_status status = SLUICE_OK;
    if (!read_order(request, &order)) {
        answer_parameters(
            request, "submit takes a hosted operation (or a command and its words), and a descriptor for each input");
    } else {
        status = find_or_admit(request, &order, &job, &error);
        if (status == SLUICE_OK && is_true(request, "wait", true))
            status = wait_for(request, job, is_true(request, "stream", false), &error);
        else if (status == SLUICE_OK && request->id.length > 0)
            answer_job(request->host, request->client, &request->id, job, NULL);
    }
    if (status != SLUICE_OK)
        answer_error(request, &error);
    for (uint32_t i = 0; i < order.descriptor_count; i++)
        pf_descriptor_close(&order.descriptors[i]);
}

static void watch(const rpc_request *request)
{
    sluice_error error = {0};
    host_job *job = find_job(request, &error);
    if (!job || wait_for(request, job, true, &error) != SLUICE_OK)
        answer_error(request, &error);
}

static bool may_cancel(const host_client *client, const host_job *job)
{
    const host_token *token = client->grant.token;
    if (token)
        return token->role == HOST_ADMIN || pf_sha256_equal(&job->token, &token->digest);
    return is_owner(client) || job->user == client->peer.user;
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
    if (!member(request, "job", ST_NODE_STRING)) {
        cancel_waited(request);
        return;
    }
    host_job *job = find_job(request, &error);
    bool own = job && may_cancel(request->client, job);
    if (job && !own)
        (void)pf_fail(&error, SLUICE_PERMISSION, "the job belongs to another user");
    if (!own || host_job_cancel(request->host, job, &error) != SLUICE_OK) {
        answer_error(request, &error);
        return;
    }
    if (request->id.length == 0)
        return;
    begin(&json, request->client, &request->id);
    st_json_name(&json, "result");
    st_json_object(&json);
    put_job(&json, job);
    st_json_object_end(&json);
    end(request->host, request->client, &json);
}

/* With a graph: of that one only. */
static void list(const rpc_request *request)
{
    st_json json;
    bool one = member(request, "graph", ST_NODE_STRING) || number_of(request, "inode") != 0;
    const host_graph *only = one ? find_graph(request) : NULL;
    sluice_error error = {0};
    if (request->id.length == 0)
        return;
    if (one && !only) {
        (void)not_hosted(&error);
        answer_error(request, &error);
        return;
    }
    begin(&json, request->client, &request->id);
    st_json_name(&json, "result");
    st_json_object(&json);
    st_json_name(&json, "jobs");
    st_json_array(&json);
    for (const host_job *job = request->host->oldest; job; job = job->next) {
        if (!job->graph || (only && job->graph != only) || !host_may_use(request->client, job->graph))
            continue;
        st_json_object(&json);
        put_job(&json, job);
        st_json_object_end(&json);
    }
    st_json_array_end(&json);
    st_json_object_end(&json);
    end(request->host, request->client, &json);
}

static void status_of(const rpc_request *request)
{
    host_client *client = request->client;
    const pf_buffer *kept;
    st_json json;
    uint64_t told = client->told; /* a look is no news */
    if (request->id.length == 0)
        return;
    kept = host_status_kept(request->host, client, is_true(request, "detail", false));
    if (!kept) {
        client->broken = true;
        return;
    }
    begin(&json, client, &request->id);
    st_json_name(&json, "result");
    st_json_raw(&json, (const char *)kept->data, kept->length);
    end(request->host, client, &json);
    client->told = told;
}

/* Lets the gateway refuse a request before it reads the body. */
static void authorize(const rpc_request *request)
{
    const host_token *token = request->client->grant.token;
    st_json json;
    if (!token || request->id.length == 0) {
        answer_parameters(request, "authorize takes a graph and a token");
        return;
    }
    begin(&json, request->client, &request->id);
    op_put_object(&json, "result");
    op_put_number(&json, "role", token->role);
    st_json_object_end(&json);
    end(request->host, request->client, &json);
}

typedef sluice_status catalog_fn(host_server *host, const st_node *params, host_job **ret_job, sluice_error *err);

static void change_catalog(const rpc_request *request, catalog_fn *change)
{
    sluice_error error = {0};
    host_job *job = NULL;
    const char *given = op_member_text(request->params, "operation_id");
    pf_id operation;
    if (!is_owner(request->client)) {
        (void)pf_fail(&error, SLUICE_PERMISSION, "only the host's operator creates and removes graphs");
    } else if (change(request->host, request->params, &job, &error) == SLUICE_OK) {
        if (given && pf_id_parse(given, &operation))
            job->operation = operation;
        if (wait_for(request, job, false, &error) == SLUICE_OK)
            return;
    }
    answer_error(request, &error);
}

static void create_graph(const rpc_request *request)
{
    change_catalog(request, host_catalog_create);
}

static void remove_graph(const rpc_request *request)
{
    change_catalog(request, host_catalog_remove);
}

/* ---- requests ---- */

static void call(rpc_request *request, const char *method)
{
    static const struct {
        const char *name;
        void (*run)(const rpc_request *request);
    } methods[] = {{"submit", submit},
                   {"list", list},
                   {"watch", watch},
                   {"cancel", cancel},
                   {"status", status_of},
                   {"authorize", authorize},
                   {"create_graph", create_graph},
                   {"remove_graph", remove_graph}};
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (strcmp(methods[i].name, method) == 0) {
            methods[i].run(request);
            return;
        }
    }
    if (request->id.length > 0)
        answer_protocol(request->host, request->client, &request->id, CODE_METHOD,
                        "the methods are submit, list, watch, cancel, status, create_graph and remove_graph");
}

/* Only the gateway, which runs as the host's user, may name a token by its digest. */
static void call_with_token(rpc_request *request, const char *method)
{
    host_client *client = request->client;
    sluice_error error = {0};
    sluice_status status = is_owner(client)
                               ? host_access_grant(request->host, method, request->params, &client->grant, &error)
                               : pf_fail(&error, SLUICE_PERMISSION, "tokens are for the HTTP API");
    if (status == SLUICE_OK)
        call(request, method);
    else
        answer_error(request, &error);
    client->grant = (host_grant){0};
}

static sluice_status read_id(const st_node *id, pf_buffer *ret_id, sluice_error *err)
{
    st_json json;
    if (!id)
        return SLUICE_OK;
    st_json_begin(&json, ret_id);
    if (id->kind == ST_NODE_STRING)
        st_json_bytes_text(&json, id->text, id->length);
    else if (id->kind == ST_NODE_NUMBER)
        st_json_raw(&json, id->text, id->length);
    else
        st_json_null(&json);
    return st_json_end(&json, false, err);
}

void host_rpc(host_server *host, host_client *client, const char *line, size_t length)
{
    rpc_request request = {.host = host, .client = client, .line = line, .length = length};
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t number = 0;
    if (st_tree_parse(line, length, HOST_NODES_MAX, &tree, &problem, &number, NULL) != SLUICE_OK) {
        answer_protocol(host, client, NULL, CODE_SYNTAX, problem ? problem : "the request is too large");
        return;
    }
    const st_node *root = st_tree_root(tree);
    bool object = root->kind == ST_NODE_OBJECT;
    const st_node *version = object ? st_node_member(root, "jsonrpc") : NULL;
    const st_node *method = object ? st_node_member(root, "method") : NULL;
    const st_node *params = object ? st_node_member(root, "params") : NULL;
    const st_node *id = object ? st_node_member(root, "id") : NULL;
    bool valid_id = !id || id->kind == ST_NODE_NULL ||
                    ((id->kind == ST_NODE_STRING || id->kind == ST_NODE_NUMBER) && id->length <= 256);
    if (params && params->kind == ST_NODE_ARRAY && params->count == 0) /* how many clients spell "no parameters" */
        params = NULL;
    bool valid = version && version->kind == ST_NODE_STRING && strcmp(version->text, "2.0") == 0 && method &&
                 method->kind == ST_NODE_STRING && (!params || params->kind == ST_NODE_OBJECT);
    if (root->kind == ST_NODE_ARRAY) {
        answer_protocol(host, client, NULL, CODE_REQUEST, "batches are not supported: send one request per line");
    } else if (!valid_id) {
        answer_protocol(host, client, NULL, CODE_REQUEST, "an id is a string or a number of at most 256 bytes");
    } else if (read_id(id, &request.id, NULL) != SLUICE_OK) {
        client->broken = true;
    } else if (!valid) {
        answer_protocol(host, client, &request.id, CODE_REQUEST,
                        "a request must be a JSON-RPC 2.0 object with named parameters");
    } else {
        request.params = params;
        (op_member(params, "token") ? call_with_token : call)(&request, method->text);
    }
    pf_buffer_free(&request.id);
    st_tree_free(tree);
    host_client_touch(host, client);
}
