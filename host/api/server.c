/*
 * Connections, and the stages of a request. `server.lock` guards the count of requests and `stopping`.
 */
#include "host/api/server.h"
#include "host/api/api.h"
#include "host/base/audit.h"
#include "host/explorer/explorer.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/net/connection.h"
#include "platform/net/local_socket.h"
#include "platform/process/watch.h"
#include "store/value/scalar.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define CONNECTION_BYTES ((size_t)160 << 10) /* for the head of a request, and each piece of a body */
#define DISCARD_BYTES    (UINT64_C(1) << 20) /* a refused body up to this size is read, so the client sees the reply */
#define DISCARD_NS       INT64_C(2000000000) /* or one of unknown size, for so long */
#define TICK_MS          200
#define PEM_MAX          (UINT32_C(1) << 20)

typedef struct api_connection {
    api_peer peer;
    char token[PF_SHA256_TEXT]; /* of its last authorized request */
    host_role role;
    uint32_t graph_number;
} api_connection;

static struct {
    const host_api_config *config;
    const char *socket;
    api_shared *shared;
    struct MHD_Daemon *daemon;
    pf_watch *watch;
    pf_buffer certificate, key, openapi;
    pthread_mutex_t lock;
    uint32_t request_count;
    bool stopping;
} server = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void lock(void)
{
    PF_ALWAYS(pthread_mutex_lock(&server.lock) == 0);
}

static void unlock(void)
{
    PF_ALWAYS(pthread_mutex_unlock(&server.lock) == 0);
}

/* ---- connections ---- */

static api_connection *add_connection(struct MHD_Connection *http)
{
    api_connection *connection = calloc(1, sizeof *connection);
    if (!connection)
        return NULL;
    api_peer_add(&connection->peer, mhd.get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
                 server.config->connections);
    return connection;
}

static void remove_connection(api_connection *connection)
{
    api_peer_remove(&connection->peer);
    free(connection);
}

static void on_connection(void *context, struct MHD_Connection *http, void **own,
                          enum MHD_ConnectionNotificationCode code)
{
    (void)context;
    if (code == MHD_CONNECTION_NOTIFY_STARTED)
        *own = add_connection(http);
    else if (*own)
        remove_connection(*own);
}

static sluice_status take_share(api_request *request, host_role role)
{
    api_connection *connection = request->connection;
    bool full = false;
    if (api_peer_admit(&connection->peer, request->graph, server.config->connections, &full, &request->error) !=
        SLUICE_OK) {
        request->closes = true;
        request->status = full ? MHD_HTTP_SERVICE_UNAVAILABLE : 0;
        return request->error.code;
    }
    memcpy(connection->token, request->token, sizeof connection->token);
    connection->role = role;
    connection->graph_number = request->graph_number;
    return SLUICE_OK;
}

/* The supervisor checks the token again with the job, so a small request may rely on its connection's last one. */
static sluice_status authorize(api_request *request, bool small)
{
    const api_connection *connection = request->connection;
    host_role role = HOST_READER;
    PF_TRY(api_read_token(request));
    PF_TRY(api_peer_link(&request->connection->peer, server.socket, &request->error));
    if (small && strcmp(connection->token, request->token) == 0 &&
        strcmp(connection->peer.graph, request->graph) == 0 &&
        host_check_role(connection->role, request->route.role, NULL) == SLUICE_OK) {
        request->accepted = true;
        request->graph_number = connection->graph_number;
        return SLUICE_OK;
    }
    PF_TRY(api_authorize(request, &role));
    request->accepted = true;
    if (request->route.op != &op_jobs_def && request->route.op != &op_cancel_def) /* which any role may call */
        PF_TRY(host_check_role(role, request->route.role, &request->error));
    return take_share(request, role);
}

/* ---- requests ---- */

static sluice_status check_size(api_request *request, uint64_t bytes)
{
    if (host_is_statement(request->route.op) && bytes > server.config->max_statement)
        return host_refuse_statement_size(server.config->max_statement, &request->error);
    if (request->route.op == &op_sql_def && bytes > API_SQL_MAX)
        return pf_fail(&request->error, SLUICE_RESOURCE_LIMIT, "a query has at most %u bytes", OP_QUERY_MAX);
    if (bytes <= server.config->max_body)
        return SLUICE_OK;
    pf_fail(&request->error, SLUICE_RESOURCE_LIMIT, "a body has at most %llu bytes",
            (unsigned long long)server.config->max_body);
    pf_hint(&request->error, "compress or split the input, or ask the host's operator to raise \"max_body\"");
    return SLUICE_RESOURCE_LIMIT;
}

/* The bodies of one graph share `max_body`, which bounds its temporary files. */
static sluice_status count_body(api_request *request, size_t length)
{
    request->received += length;
    PF_TRY(check_size(request, request->received));
    if (request->part_count == 0 ||
        api_peer_hold(&request->connection->peer, API_HOLDS_DATA, request->received) <= server.config->max_body)
        return SLUICE_OK;
    return pf_fail(&request->error, SLUICE_QUEUE_FULL, "the uploads to this graph together exceed %llu bytes",
                   (unsigned long long)server.config->max_body);
}

static sluice_status answer_preflight(api_request *request)
{
    request->preflight = api_allowed_origin(request) != NULL;
    if (request->preflight)
        return SLUICE_OK;
    request->allow = "GET, POST";
    api_refuse(request, MHD_HTTP_METHOD_NOT_ALLOWED, SLUICE_USAGE, "pages of this origin may not call the host");
    pf_hint(&request->error, "ask the host's operator to add the origin to \"origins\" in \"api\"");
    return SLUICE_USAGE;
}

/* Is this the gateway of `sluice serve GRAPH`? */
static bool serves_one_graph(void)
{
    return server.config->session && !server.config->session->has_ticket;
}

static sluice_status begin_request(api_request *request, const char *verb, const char *path, uint64_t announced)
{
    if (api_is_preflight(request, verb))
        return answer_preflight(request);
    if (strcmp(path, API_OPENAPI) == 0 && strcmp(verb, "GET") == 0)
        return pf_buffer_append(&request->pending, server.openapi.data, server.openapi.length, &request->error);
    if (serves_one_graph() && strcmp(verb, "GET") == 0 && strcmp(path, "/healthz") == 0)
        return api_answer_health(request, &request->connection->peer, server.socket);
    if (serves_one_graph() && strcmp(verb, "GET") == 0 && strcmp(path, "/metrics") == 0)
        return api_answer_metrics(request, &request->connection->peer, server.socket);
    PF_TRY(api_find_route(request, verb, path));
    ui_resolve_graph(server.config->session, request->graph, sizeof request->graph);
    PF_TRY(authorize(request, announced <= API_INLINE_MAX));
    PF_TRY(check_size(request, announced == UINT64_MAX ? 0 : announced));
    PF_TRY(api_read_query(request));
    return api_body_begin(request);
}

static enum MHD_Result reply(api_request *request)
{
    request->closes |= !request->connection->peer.graph[0];
    if (!request->running)
        api_mark_refusal(request);
    return api_reply(request);
}

static enum MHD_Result on_head(struct MHD_Connection *http, const char *path, const char *verb, const char *version,
                               void **own)
{
    api_connection *connection = mhd.get_connection_info(http, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    api_request *request = connection ? calloc(1, sizeof *request) : NULL;
    uint64_t announced = 0;
    if (!request)
        return MHD_NO;
    *own = request;
    api_peer_set_resting(&connection->peer, false);
    request->connection = connection;
    request->http = http;
    request->began_ns = pf_monotonic_ns();
    request->link = &connection->peer.link;
    request->socket = connection->peer.socket;
    request->stream = -1;
    request->media = API_JSON;
    request->idle_seconds = server.config->idle_seconds;
    request->shared = server.shared;
    request->origins = server.config->origins;
    request->chunks = strcmp(version, MHD_HTTP_VERSION_1_0) != 0;
    lock();
    server.request_count++;
    request->closes = server.stopping;
    unlock();
    const char *length = api_header(request, "Content-Length");
    if (api_header(request, "Transfer-Encoding") ||
        (length && st_parse_u64(length, strlen(length), &announced) != ST_PARSE_OK))
        announced = UINT64_MAX;
    /* libmicrohttpd leaves out the body. */
    if (begin_request(request, strcmp(verb, "HEAD") == 0 ? "GET" : verb, path, announced) == SLUICE_OK)
        return MHD_YES;
    request->refused_ns = pf_monotonic_ns();
    bool at_once = api_header(request, "Expect") || (announced > DISCARD_BYTES && announced != UINT64_MAX) ||
                   announced - 1 >= server.config->max_body;
    return at_once && announced > 0 ? reply(request) : MHD_YES;
}

/* libmicrohttpd cannot respond in the middle of a body. */
static enum MHD_Result on_data(api_request *request, const char *bytes, size_t length)
{
    if (request->error.code != SLUICE_OK)
        return pf_monotonic_ns() - request->refused_ns < DISCARD_NS ? MHD_YES : MHD_NO;
    if (!request->route.op)
        return MHD_NO;
    if (count_body(request, length) != SLUICE_OK || api_body_add(request, bytes, length) != SLUICE_OK)
        request->refused_ns = pf_monotonic_ns();
    return MHD_YES;
}

static sluice_status end_body(api_request *request)
{
    const bool is_large = host_has_query(request->route.op) && request->bundle;
    api_peer_set_converting(&request->connection->peer, is_large);
    if (api_body_end(request) == SLUICE_OK)
        (void)api_negotiate(request);
    if (is_large)
        api_body_shrink(request);
    api_peer_set_converting(&request->connection->peer, false);
    return request->error.code;
}

static enum MHD_Result on_request(void *context, struct MHD_Connection *http, const char *path, const char *verb,
                                  const char *version, const char *bytes, size_t *length, void **own)
{
    api_request *request = *own;
    size_t taken = *length;
    (void)context;
    *length = 0;
    if (!request && ui_intercepts(server.config->session, http, path))
        return ui_respond(server.config->session, http, verb, path);
    if (!request)
        return on_head(http, path, verb, version, own);
    if (taken > 0)
        return on_data(request, bytes, taken);
    if (request->route.op && request->error.code == SLUICE_OK && end_body(request) == SLUICE_OK)
        (void)api_submit(request);
    return reply(request);
}

/* A token is named only once the supervisor has accepted it: anything else may be a mistyped secret. */
static void record(const api_request *request)
{
    char name[OP_NAME_BYTES];
    pf_sha256 digest;
    unsigned status = request->answered;
    bool known = request->accepted && status != MHD_HTTP_UNAUTHORIZED && pf_sha256_parse(request->token, &digest);
    host_caller caller = known ? host_token_caller(&digest) : (host_caller){"-"};
    const char *operation = request->route.op ? op_name(request->route.op, name) : "-";
    server.shared->responses[status < API_STATUSES ? status : 0]++;
    host_log_as(server.shared->log_json);
    if (request->error.code == SLUICE_PERMISSION || request->error.code == SLUICE_QUEUE_FULL)
        host_audit_refusal(caller, operation, request->graph_number, status, request->error.code);
    if (server.shared->access_log)
        host_log("info", "request", "operation=%s by=%s graph=%u status=%u code=%s received=%llu ms=%lld", operation,
                 caller.text, request->graph_number, status, sluice_status_name(request->error.code),
                 (unsigned long long)request->received, (long long)((pf_monotonic_ns() - request->began_ns) / 1000000));
}

static void on_completed(void *context, struct MHD_Connection *http, void **own, enum MHD_RequestTerminationCode code)
{
    api_request *request = *own;
    (void)context;
    (void)http;
    (void)code;
    if (!request)
        return;
    record(request);
    api_relay_free(request);
    api_body_free(request);
    op_request_free(&request->call);
    (void)api_peer_hold(&request->connection->peer, API_HOLDS_DATA, 0);
    api_peer_set_resting(&request->connection->peer, true);
    lock();
    server.request_count--;
    unlock();
    free(request);
    *own = NULL;
}

/* ---- the process ---- */

static sluice_status read_pem(const char *path, pf_buffer *text, sluice_error *err)
{
    PF_TRY(pf_input_read_all(path, PEM_MAX, text, err));
    return pf_buffer_append(text, "", 1, err);
}

static sluice_status start_daemon(const host_api_config *config, unsigned flags, int listener, sluice_error *err)
{
    static char priorities[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
    PF_TRY(host_load_mhd(err));
    if (config->key) {
        PF_TRY(read_pem(config->certificate, &server.certificate, err));
        PF_TRY(read_pem(config->key, &server.key, err));
    }
    struct MHD_OptionItem tls[] = {{MHD_OPTION_HTTPS_MEM_CERT, 0, server.certificate.data},
                                   {MHD_OPTION_HTTPS_MEM_KEY, 0, server.key.data},
                                   {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
                                   {MHD_OPTION_END, 0, NULL}};
    struct MHD_OptionItem place[] = {{listener >= 0 ? MHD_OPTION_LISTEN_SOCKET : MHD_OPTION_END, listener, NULL},
                                     {MHD_OPTION_END, 0, NULL}};
    server.daemon = mhd.start_daemon(
        config->key ? flags | MHD_USE_TLS : flags, 0, NULL, NULL, on_request, NULL, MHD_OPTION_CONNECTION_LIMIT,
        2 * config->connections + API_SPARE, MHD_OPTION_CONNECTION_TIMEOUT, config->idle_seconds,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_BYTES, MHD_OPTION_NOTIFY_CONNECTION, on_connection, NULL,
        MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL, MHD_OPTION_THREAD_STACK_SIZE, PF_CONNECTION_STACK,
        MHD_OPTION_ARRAY, place, MHD_OPTION_ARRAY, config->key ? tls : tls + 3, MHD_OPTION_END);
    if (server.daemon)
        return SLUICE_OK;
    if (!config->key)
        return pf_fail(err, SLUICE_IO, "the HTTP API could not be started");
    pf_fail(err, SLUICE_USAGE, "the HTTP API could not be started with this certificate and key");
    pf_hint(err, "both must be PEM files that belong together, and the key must have no passphrase");
    return SLUICE_USAGE;
}

sluice_status api_start(const host_api_config *config, const char *socket, int listener, api_shared *shared,
                        sluice_error *err)
{
    server.shared = shared;
    server.config = config;
    server.socket = socket;
    PF_TRY(pf_watch_open(&server.watch, err)); /* before there are threads, which inherit the signal mask */
    PF_TRY(api_put_openapi(&server.openapi, err));
    return start_daemon(config, MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, listener,
                        err);
}

sluice_status api_check_tls(const host_api_config *config, sluice_error *err)
{
    sluice_status status = start_daemon(config, MHD_USE_NO_LISTEN_SOCKET, MHD_INVALID_SOCKET, err);
    if (status == SLUICE_OK)
        mhd.stop_daemon(server.daemon);
    pf_buffer_free(&server.certificate);
    pf_buffer_free(&server.key);
    return status;
}

/* Returns false when the work is done. */
static bool tick(bool interrupted)
{
    bool fresh = api_peers_tick();
    api_peers_unlink_resting();
    if (!server.stopping)
        server.shared->connections = api_peers_count();
    host_audit_tick();
    lock();
    bool goes_on = !server.stopping || server.request_count > 0 || fresh;
    server.stopping |= interrupted;
    unlock();
    return goes_on;
}

void api_serve(void)
{
    pf_event event = {0};
    int listener = -1;
    do {
        PF_ALWAYS(pf_watch_next(server.watch, pf_deadline_in_ms(server.stopping ? 10 : TICK_MS), &event, NULL) ==
                  SLUICE_OK);
        if (event.kind == PF_EVENT_INTERRUPT && !server.stopping)
            listener = mhd.quiesce_daemon(server.daemon);
        else /* a tick later the library has let go of it */
            pf_descriptor_close(&listener);
    } while (tick(event.kind == PF_EVENT_INTERRUPT));
}
