/*
 * Connections, and the port of their sessions (session.h): the client's socket and the calls to the supervisor.
 *
 * Drivers keep connections in a pool and fail on one that was closed, so a connection at rest has no time limit.
 * Instead its token is checked again every `idle_seconds`, and TCP's keepalive finds a client that has vanished.
 * It gives up its buffers and its link to the supervisor, and so costs only a socket and a sleeping thread.
 */
#include "host/bolt/server.h"
#include "host/access/access.h"
#include "host/base/audit.h"
#include "host/bolt/operator.h"
#include "host/bolt/tls.h"
#include "ops/remote/protocol.h"
#include "platform/check.h"
#include "platform/net/connection.h"
#include "platform/process/heap.h"
#include "platform/reason.h"
#include <stdio.h>

#define READ_STEP   16384u
#define AHEAD_MAX   (UINT32_C(64) << 10) /* of input that is read while a job runs, and of the job's standard error */
#define TICK_MS     200
#define REST_MS     20  /* without input, after which a connection releases its memory and its link */
#define BUSY_MS     500 /* how often a connection with a transaction checks the time */
#define HEARTBEATS  4   /* per `idle_seconds`, while a job runs */
#define HELD_FACTOR 32u /* times `max_statement` in the temporary files of one graph */

typedef struct connection {
    bolt_session session; /* first, so that the port finds the rest */
    api_peer peer;
    bolt_tls *tls;
    pf_buffer cipher;
    uint32_t graph_number; /* of its home, for the log; 0: the token is not accepted */
    int64_t checked_ns;    /* when its token last was */
} connection;

typedef struct job {
    bolt_result *result;
    uint32_t attempt;
    pf_buffer events;
    st_tree **reply; /* of an operator's method; NULL: it is a statement */
    bool ended;
} job;

static struct {
    const host_api_config *config;
    const char *socket;
    api_shared *shared;
    pf_watch *watch;
    int listener;
    int stop[2]; /* [0] ends when the gateway stops */
    uint64_t accepted;
    _Atomic uint32_t threads;
    _Atomic bool stopping;
} server;

/* ---- the client's socket ---- */

static bool receive(connection *c)
{
    char bytes[READ_STEP];
    size_t got = 0;
    bool again = false;
    if (pf_pipe_read(c->peer.socket, bytes, sizeof bytes, &got, &again, NULL) != SLUICE_OK || got == 0)
        return again;
    return c->tls ? bolt_tls_decrypt(c->tls, bytes, got, &c->session.in)
                  : pf_buffer_append(&c->session.in, bytes, got, NULL) == SLUICE_OK;
}

static sluice_status flush(bolt_session *session)
{
    connection *c = (connection *)session;
    pf_buffer *bytes = c->tls ? &c->cipher : &session->out;
    bool good = !c->tls || bolt_tls_encrypt(c->tls, &session->out, &c->cipher);
    good =
        good && pf_connection_send(c->peer.socket, bytes->data, bytes->length, (int)server.config->idle_seconds * 1000);
    pf_buffer_reuse(&session->out);
    pf_buffer_reuse(&c->cipher);
    return good ? SLUICE_OK : pf_fail(&session->error, SLUICE_CANCELLED, "the client stopped reading");
}

/* ---- the supervisor ---- */

/* The supervisor then cancels a read, and lets a write finish. */
static void drop_link(connection *c)
{
    co_call_close(c->peer.link);
    c->peer.link = NULL;
}

/* Replaces BOLT_ANY_GRAPH with the token's graph. Only a logon decides whether the client is an operator, so a token
 * that is both a graph's and an operator's does not change sides when one of the two is revoked. */
static sluice_status authorize(connection *c, bolt_database *database, sluice_error *err)
{
    bolt_session *session = &c->session;
    const bool is_home = database == &session->home;
    pf_buffer params = {0};
    st_tree *tree = NULL;
    const st_node *result = NULL;
    st_json json;
    sluice_status status;
    c->checked_ns = is_home ? pf_monotonic_ns() : c->checked_ns;
    st_json_begin(&json, &params);
    st_json_object(&json);
    op_put_text(&json, "graph", session->is_operator ? BOLT_WHOLE_HOST : database->graph);
    op_put_text(&json, "token", session->token);
    op_put_bool(&json, "any_graph", !session->is_operator && strcmp(database->graph, BOLT_ANY_GRAPH) == 0);
    if (!is_home && strcasecmp(database->graph, BOLT_ANY_GRAPH) == 0)
        op_put_text(&json, "default_graph", session->home.graph); /* for the case that no graph has this name */
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    PF_GOTO(status, done, pf_buffer_append(&params, "", 1, err));
    PF_GOTO(status, done, api_peer_link(&c->peer, server.socket, err));
    PF_GOTO(status, done,
            api_explain_unsent(co_call_ask(c->peer.link, "authorize", (const char *)params.data, &tree, &result, err),
                               err));
    const host_role role = (host_role)op_member_number(result, "role");
    if (session->state == BOLT_LOGON)
        session->is_operator = role == HOST_OPERATOR && server.config->manage_databases;
    PF_GOTO(status, done, host_check_role(role, session->is_operator ? HOST_OPERATOR : HOST_READER, err));
    c->graph_number = is_home ? (uint32_t)op_member_number(result, "number") : c->graph_number;
    if (is_home)
        session->token_role = role;
    if (session->is_operator)
        session->home = (bolt_database){.graph = BOLT_SYSTEM};
    else
        (void)snprintf(database->graph, sizeof database->graph, "%s", op_member_text(result, "graph"));
done:
    if (status != SLUICE_OK)
        drop_link(c);
    st_tree_free(tree);
    pf_buffer_free(&params);
    return status;
}

static sluice_status require_live_supervisor(bolt_session *session)
{
    if (pf_monotonic_ns() - server.shared->turn_ns <= server.config->idle_seconds * INT64_C(1000000000))
        return SLUICE_OK;
    session->must_reconnect = true;
    return pf_fail(&session->error, SLUICE_WRITER_BUSY, "the host's supervisor does not respond");
}

static sluice_status log_on(bolt_session *session)
{
    connection *c = (connection *)session;
    bool full = false;
    c->graph_number = 0;
    session->is_operator = false;
    if (session->expects_heartbeats)
        PF_TRY(require_live_supervisor(session));
    PF_TRY(authorize(c, &session->home, &session->error));
    return api_peer_admit(&c->peer, session->is_operator ? BOLT_WHOLE_HOST : session->home.graph,
                          server.config->connections, &full, &session->error);
}

/* A host that is stopping, or a token's rate, does not withhold the rows of a statement that has run. */
static sluice_status check_token(bolt_session *session)
{
    const sluice_status status = authorize((connection *)session, &session->transaction.database, &session->error);
    const bool is_invalid = status == SLUICE_PERMISSION || pf_has_detail(&session->error, "taken_over", NULL) ||
                            pf_has_detail(&session->error, "token_known", NULL);
    if (is_invalid)
        return status;
    pf_error_clear(&session->error);
    return SLUICE_OK;
}

/* The unfetched results of one graph share `max_results`, which bounds its temporary files. */
static sluice_status take_rows(connection *c, const job *j, const host_framed_reply *rows, sluice_error *err)
{
    PF_TRY(host_spool_add(&j->result->spool, rows->bytes, rows->length, err));
    if (!j->result->spool.file ||
        api_peer_hold(&c->peer, API_HOLDS_DATA, bolt_session_held(&c->session)) <= server.config->max_body)
        return SLUICE_OK;
    const sluice_status status =
        c->peer.held[API_HOLDS_DATA] > server.config->max_body ? SLUICE_RESOURCE_LIMIT : SLUICE_QUEUE_FULL;
    pf_fail(err, status, "the unfetched results of this graph exceed %llu bytes",
            (unsigned long long)server.config->max_body);
    pf_hint(err, "return fewer rows at a time, or ask the host's operator to raise \"max_results\"");
    return status;
}

static sluice_status take_failure(void *context, const st_node *event, sluice_error *err)
{
    (void)context;
    return op_read_error(event, err);
}

static sluice_status take_exit(const job *j, uint32_t exit, sluice_error *err)
{
    static const char failure[] = OP_EVENT_ERROR;
    if (exit == 0)
        return SLUICE_OK;
    const uint8_t *line =
        j->events.length ? memmem(j->events.data, j->events.length, failure, sizeof failure - 1) : NULL;
    const uint8_t *end = line ? memchr(line, '\n', j->events.length - (size_t)(line - j->events.data)) : NULL;
    if (end)
        return op_with_document(line, (size_t)(end - line), take_failure, NULL, err);
    pf_fail(err, SLUICE_INTERNAL, "the job failed, and its error was lost");
    err->committed = err->acknowledged = SLUICE_UNKNOWN;
    return SLUICE_INTERNAL;
}

static sluice_status take_frame(connection *c, job *j, const host_framed_reply *reply, sluice_error *err)
{
    j->ended = reply->kind == HOST_REPLY_END;
    if (j->ended)
        return take_exit(j, reply->exit, err);
    if (reply->attempt != j->attempt) { /* a runner died, and the next one says everything again */
        j->attempt = reply->attempt;
        j->events.length = 0;
        bolt_result_free(j->result);
    }
    if (reply->kind == HOST_REPLY_OUTPUT)
        return take_rows(c, j, reply, err);
    if (j->events.length >= AHEAD_MAX)
        return SLUICE_OK;
    return pf_buffer_append(&j->events, reply->bytes, reply->length, err);
}

/* A line is the host's error, or the result of an operator's method. Takes the tree over. */
static sluice_status take_line(job *j, st_tree *tree, sluice_error *err)
{
    const st_node *line = st_tree_root(tree), *result = op_member(line, "result");
    sluice_status status;
    j->ended = true;
    if (result)
        status = take_exit(j, (uint32_t)op_member_number(result, "exit"), err);
    else
        status = co_call_error(op_member(line, "error"), err);
    if (j->reply)
        *j->reply = tree;
    else
        st_tree_free(tree);
    return status;
}

static sluice_status take_messages(connection *c, job *j, sluice_error *err)
{
    host_framed_reply reply;
    st_tree *tree = NULL;
    if (co_call_receive(c->peer.link, NULL) != SLUICE_OK)
        return pf_fail(err, SLUICE_WRITER_BUSY, "the host stopped during the request");
    while (j->result && !j->ended && co_call_next_frame(c->peer.link, &reply))
        PF_TRY(take_frame(c, j, &reply, err));
    if (j->ended)
        return SLUICE_OK;
    PF_TRY(co_call_next(c->peer.link, &tree, err));
    if (!tree)
        return SLUICE_OK;
    return take_line(j, tree, err);
}

/* An empty chunk. A frozen supervisor fails the job instead: after mere silence, some drivers would repeat a commit
 * that may still succeed. */
static sluice_status send_heartbeat(connection *c)
{
    PF_TRY(require_live_supervisor(&c->session));
    PF_TRY(pf_buffer_append(&c->session.out, (uint8_t[2]){0}, 2, &c->session.error));
    const sluice_status status = flush(&c->session);
    if (status != SLUICE_OK)
        c->session.state = BOLT_CLOSED;
    return status;
}

/* A cancelled job is still awaited, because only its reply shows whether it has committed. */
static sluice_status await_job(connection *c, job *j, sluice_error *err)
{
    const bolt_session *session = &c->session;
    const pf_deadline deadline = session->transaction.deadline;
    const int64_t pause_ms = server.config->idle_seconds * INT64_C(1000) / HEARTBEATS;
    pf_deadline beat = session->expects_heartbeats ? pf_deadline_in_ms(pause_ms) : PF_FOREVER;
    for (bool cancelled = false; !j->ended;) {
        if (pf_deadline_passed(beat)) {
            PF_TRY(send_heartbeat(c));
            beat = pf_deadline_in_ms(pause_ms);
        }
        const pf_deadline wake = cancelled || beat.monotonic_ns < deadline.monotonic_ns ? beat : deadline;
        const int descriptors[] = {co_call_descriptor(c->peer.link),
                                   session->in.length - session->taken < AHEAD_MAX ? c->peer.socket : -1};
        const int64_t left_ms = (wake.monotonic_ns - pf_monotonic_ns()) / 1000000 + 1;
        const int timeout_ms = left_ms > INT32_MAX ? -1 : left_ms > 0 ? (int)left_ms : 0;
        bool ready[2];
        if (!pf_await_input(descriptors, c->peer.socket, timeout_ms, ready) || (ready[1] && !receive(c))) {
            c->session.state = BOLT_CLOSED;
            return pf_fail(err, SLUICE_CANCELLED, "the client closed the connection");
        }
        PF_TRY(ready[0] ? take_messages(c, j, err) : SLUICE_OK);
        if (!j->ended && !cancelled && (pf_deadline_passed(deadline) || bolt_session_sees_reset(session))) {
            cancelled = true;
            PF_TRY(co_call_notify(c->peer.link, "cancel", "{}", err));
        }
    }
    return SLUICE_OK;
}

/* Waits for the reply to a request. `sent` is the status of sending it. */
static sluice_status finish_call(connection *c, sluice_status sent, job *j)
{
    sluice_error *err = &c->session.error;
    sluice_status status = api_explain_unsent(sent, err);
    if (status == SLUICE_OK && (status = await_job(c, j, err)) != SLUICE_OK && !j->ended)
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    if (!j->ended || status == SLUICE_RESOURCE_LIMIT) /* the supervisor closes a link whose frame it has refused */
        drop_link(c);
    pf_buffer_free(&j->events);
    return status;
}

static sluice_status submit(bolt_session *session, const pf_buffer *frame, const pf_scratch *bundle,
                            bolt_result *result)
{
    connection *c = (connection *)session;
    PF_TRY(api_peer_link(&c->peer, server.socket, &session->error));
    const sluice_status sent = co_call_send_frame(c->peer.link, frame, bundle, &session->error);
    return finish_call(c, sent, &(job){.result = result});
}

/* The request asks for no stream, so the reply is its only message. */
static sluice_status manage(bolt_session *session, const char *method, const char *params, st_tree **ret_reply)
{
    connection *c = (connection *)session;
    PF_TRY(api_peer_link(&c->peer, server.socket, &session->error));
    const sluice_status sent = co_call_send(c->peer.link, method, params, NULL, 0, &session->error);
    return finish_call(c, sent, &(job){.reply = ret_reply});
}

/* One attempt to connect, so that a stopped host delays no client. */
static void notify(bolt_session *session, const pf_buffer *frame)
{
    connection *c = (connection *)session;
    if (!c->peer.link && co_call_open(server.socket, false, &c->peer.link, NULL) != SLUICE_OK)
        return;
    if (co_call_send_frame(c->peer.link, frame, NULL, NULL) != SLUICE_OK)
        drop_link(c);
}

/* A token is named only once the supervisor has accepted it: anything else may be a mistyped secret. */
static void record(bolt_session *session, const char *operation)
{
    const connection *c = (const connection *)session;
    const sluice_status code = session->error.code;
    pf_sha256 digest;
    server.shared->responses[code]++;
    const bool refused = code == SLUICE_PERMISSION || code == SLUICE_QUEUE_FULL;
    if (!refused && !server.shared->access_log)
        return;
    const bool known = (c->graph_number || session->is_operator) && pf_sha256_parse(session->token, &digest);
    const host_caller caller = known ? host_token_caller(&digest) : (host_caller){"-"};
    host_log_as(server.shared->log_json);
    if (refused)
        host_audit_refusal(caller, operation, c->graph_number, 0, code);
    if (server.shared->access_log)
        host_log("info", "bolt-request", "operation=%s by=%s graph=%u code=%s ms=%lld", operation, caller.text,
                 c->graph_number, sluice_status_name(code),
                 (long long)((pf_monotonic_ns() - session->began_ns) / 1000000));
}

/* ---- large statements ---- */

static uint64_t count_statements(connection *c)
{
    return api_peer_hold(&c->peer, API_HOLDS_STATEMENTS,
                         c->session.transaction.bytes + host_spool_size(&c->session.message));
}

static sluice_status hold(bolt_session *session)
{
    const unsigned long long most = HELD_FACTOR * server.config->max_statement;
    if (count_statements((connection *)session) <= most)
        return SLUICE_OK;
    return pf_fail(&session->error, SLUICE_QUEUE_FULL, "the open transactions of this graph together exceed %llu bytes",
                   most);
}

static void set_converting(bolt_session *session, bool converts)
{
    api_peer_set_converting(&((connection *)session)->peer, converts);
}

/* ---- connections ---- */

static bool is_over(int64_t since_ns, uint32_t seconds)
{
    return pf_schedule_between(since_ns, pf_monotonic_ns()) > HOST_SECONDS(seconds);
}

static bool is_revoked(connection *c)
{
    PF_ERROR(error);
    return c->peer.graph[0] && is_over(c->checked_ns, server.config->idle_seconds) &&
           authorize(c, &c->session.home, &error) == SLUICE_PERMISSION;
}

/* Returns false for a connection that a driver's table still counts as the primary's. Closing one makes the driver
 * discard its whole pool, whereas NotALeader would cost it one retry for each connection. */
static bool adopt_role(bolt_session *session, bool busy)
{
    const bool was_primary = session->role == HOST_PRIMARY;
    session->role = (host_server_role)server.shared->role;
    session->readers = (host_readers)server.shared->readers;
    session->may_fail_over = server.shared->may_fail_over && server.config->advertise[0];
    return busy || !session->routes || !was_primary || session->role == HOST_PRIMARY;
}

/* Returns false when the connection is to be closed. */
static bool take_turn(connection *c)
{
    bolt_session *session = &c->session;
    const bool busy = bolt_session_is_busy(session);
    const int descriptors[] = {c->peer.socket, busy ? -1 : server.stop[0]};
    bool ready[2];
    const bool may_release = c->peer.link || (!busy && session->in.capacity);
    const int rested_ms = busy ? BUSY_MS : (int)server.config->idle_seconds * 1000;
    if (!pf_await_input(descriptors, -1, may_release ? REST_MS : rested_ms, ready))
        return false;
    if (!ready[0])
        drop_link(c);
    if (!busy && !ready[0]) {
        bolt_session_free_buffers(session);
        pf_heap_flush_thread();
    }
    if (!busy)
        session->active_ns = pf_monotonic_ns();
    const int64_t active_ns = session->active_ns;
    const uint32_t limit = server.stopping ? server.config->idle_seconds : bolt_session_idle_limit(session);
    const bool is_overdue = busy && is_over(active_ns, limit);
    if ((ready[0] ? !receive(c) : ready[1]) || !adopt_role(session, busy))
        return false;
    bolt_session_serve(session);
    /* A waiting message is served first: if this thread was stalled, the client may have sent it in time. */
    if (is_overdue && session->active_ns == active_ns)
        bolt_session_expire(session, limit);
    if (c->peer.held[API_HOLDS_DATA] > 0)
        (void)api_peer_hold(&c->peer, API_HOLDS_DATA, bolt_session_held(session));
    if (c->peer.held[API_HOLDS_STATEMENTS] > 0)
        (void)count_statements(c);
    return session->state != BOLT_CLOSED && !is_revoked(c);
}

static void close_connection(connection *c)
{
    bolt_session_free(&c->session); /* which may use the link */
    api_peer_remove(&c->peer);
    pf_descriptor_close(&c->peer.socket);
    bolt_tls_close(c->tls);
    pf_buffer_free(&c->cipher);
    free(c);
    server.threads--;
}

static void *serve_connection(void *context)
{
    connection *c = context;
    for (bool goes_on = !server.config->key || (c->tls = bolt_tls_open()); goes_on;)
        goes_on = take_turn(c);
    close_connection(c);
    return NULL;
}

static void accept_connection(void)
{
    static const bolt_port port = {log_on, check_token, submit, notify, flush, record, hold, set_converting, manage};
    int socket = -1;
    if (pf_connection_accept(server.listener, &socket, NULL) != SLUICE_OK) /* no descriptor is left */
        pf_sleep_until(pf_deadline_in_ms(TICK_MS).monotonic_ns);
    const bool fits = socket >= 0 && server.threads < 2 * server.config->connections + API_SPARE;
    connection *c = fits ? calloc(1, sizeof *c) : NULL;
    if (!c) {
        pf_descriptor_close(&socket);
        return;
    }
    c->session.port = &port;
    c->session.config = server.config;
    c->session.notice = &server.shared->notice;
    c->session.number = ++server.accepted;
    api_peer_add(&c->peer, socket, server.config->connections);
    server.threads++;
    if (!pf_connection_thread(serve_connection, c))
        close_connection(c);
}

sluice_status bolt_start(const host_api_config *config, const char *socket, int listener, api_shared *shared,
                         sluice_error *err)
{
    server.config = config;
    server.socket = socket;
    server.shared = shared;
    server.listener = listener;
    PF_TRY(config->key ? bolt_tls_load(config, err) : SLUICE_OK);
    PF_TRY(pf_socket_pair(server.stop, err));
    PF_TRY(pf_watch_open(&server.watch, err)); /* before there are threads, which inherit the signal mask */
    return pf_watch_descriptor(server.watch, listener, 0, true, false, err);
}

void bolt_serve(void)
{
    while (server.listener >= 0 || server.threads > 0) {
        pf_heap_purge();
        pf_event event = {0};
        PF_ALWAYS(pf_watch_next(server.watch, pf_deadline_in_ms(server.listener >= 0 ? TICK_MS : 10), &event, NULL) ==
                  SLUICE_OK);
        if (event.kind == PF_EVENT_DESCRIPTOR && server.listener >= 0)
            accept_connection();
        if (event.kind == PF_EVENT_INTERRUPT && server.listener >= 0) {
            server.stopping = true;
            pf_watch_descriptor_forget(server.watch, server.listener);
            pf_descriptor_close(&server.listener);
            pf_descriptor_close(&server.stop[1]);
        }
        (void)api_peers_tick();
        if (!server.stopping)
            server.shared->connections = api_peers_count();
        host_audit_tick();
    }
}
