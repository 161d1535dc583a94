/*
 * Metrics, health and the status page of a supervisor over HTTP (see host/base/host.h), for loopback or a Unix socket.
 *
 * libmicrohttpd with its own epoll set inside ours: it never has a thread, and runs when its set says so. Whoever can
 * connect may read, so nothing here names a graph, a branch or a user unless the configuration allows it: graphs have
 * their numbers, as in the logs (`status` on the control socket maps them to names). On loopback only requests to
 * loopback by name are answered, so that a page from elsewhere, whose own name was made to point here, reads nothing.
 * With "http_public" the metrics and the health check, which name nothing, are served to any address and name.
 * Everything is made when it is asked for, from counters; a request for commits that have to be read first is held back
 * for a moment.
 */
#include "host/base/mhd.h"
#include "host/copier/follow.h"
#include "host/copier/presence.h"
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include <stdlib.h>
#include <string.h>

#define CONNECTIONS     HOST_HTTP_MAX
#define TIMEOUT_SECONDS 10u
#define MEMORY          16384u
#define PATIENCE_MS     2000 /* for commits to be read */

#define PUT(...) (void)pf_buffer_append_format(page, NULL, __VA_ARGS__) /* out of memory: the page is shorter */

/* ---- requests that wait ---- */

/* They are answered anew once they are resumed. */
static bool hold(host_server *host, struct MHD_Connection *connection, const host_graph *graph)
{
    for (unsigned i = 0; i < HOST_HTTP_MAX; i++) {
        host_http_held *held = &host->http_held[i];
        if (held->connection)
            continue;
        *held = (host_http_held){connection, graph, pf_monotonic_ns() + PATIENCE_MS * INT64_C(1000000)};
        mhd.suspend_connection(connection);
        return true;
    }
    return false;
}

static void resume(host_server *host, const host_graph *graph, int64_t until_ns)
{
    bool any = false;
    for (unsigned i = 0; i < HOST_HTTP_MAX; i++) {
        host_http_held *held = &host->http_held[i];
        if (!held->connection || (graph && held->graph != graph) || held->until_ns > until_ns)
            continue;
        mhd.resume_connection(held->connection);
        *held = (host_http_held){0};
        any = true;
    }
    if (any)
        host_http_run(host);
}

static void take_lineage(host_server *host, host_job *job)
{
    host_lineage_ended(job->graph, job);
    resume(host, job->graph, INT64_MAX);
}

void host_http_tick(host_server *host, int64_t now)
{
    resume(host, NULL, now);
}

/* ---- requests ---- */

static enum MHD_Result respond(struct MHD_Connection *connection, unsigned code, const char *type, pf_buffer *page)
{
    static const char *const headers[][2] = {
        {"Cache-Control", "no-store"},
        {"Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; "
                                    "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
        {"X-Content-Type-Options", "nosniff"},
        {"Referrer-Policy", "no-referrer"},
        {"Cross-Origin-Resource-Policy", "same-origin"}};
    struct MHD_Response *response = mhd.create_response_from_buffer(page->length, page->data, MHD_RESPMEM_MUST_COPY);
    pf_buffer_free(page);
    if (!response)
        return MHD_NO;
    (void)mhd.add_response_header(response, "Content-Type", type);
    for (unsigned i = 0; i < sizeof headers / sizeof headers[0]; i++)
        (void)mhd.add_response_header(response, headers[i][0], headers[i][1]);
    enum MHD_Result result = mhd.queue_response(connection, code, response);
    mhd.destroy_response(response);
    return result;
}

static enum MHD_Result respond_text(struct MHD_Connection *connection, unsigned code, const char *text)
{
    pf_buffer page = {0};
    (void)pf_buffer_append(&page, text, strlen(text), NULL);
    return respond(connection, code, "text/plain; charset=utf-8", &page);
}

static bool is_here(const host_server *host, struct MHD_Connection *connection)
{
    static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};
    const char *name = mhd.lookup_connection_value(connection, MHD_HEADER_KIND, "Host");
    if (host->config.http[0] == '/') /* who can open the socket is meant */
        return true;
    if (!pf_socket_peer_is_loopback(mhd.get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd))
        return false;
    for (unsigned i = 0; name && i < sizeof names / sizeof names[0]; i++) {
        size_t length = strlen(names[i]);
        if (strncmp(name, names[i], length) == 0 && (name[length] == ':' || name[length] == '\0'))
            return true;
    }
    return false;
}

static void put_presence(pf_buffer *page, const host_server *host)
{
    const host_presence_view presence = host_presence_get(host);
    if (presence.counts_standbys)
        PUT("standbys=%u\n", presence.standbys);
    if (presence.hears_primary)
        PUT("primary_silence_seconds=%.3f\n", presence.silence_seconds);
    else if (host->role == HOST_STANDBY)
        PUT("primary_silence_seconds=unknown\n");
    if (presence.obstacle)
        PUT("failover=%s reason=\"%s\"\n", presence.failover, presence.obstacle);
    else if (presence.failover)
        PUT("failover=%s promote_after_seconds=%.3f\n", presence.failover, presence.wait_seconds);
}

static enum MHD_Result answer_health(const host_server *host, struct MHD_Connection *connection)
{
    pf_buffer made = {0};
    pf_buffer *page = &made;
    char faults[HOST_FAULTS_TEXT];
    if (host->draining)
        return respond_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE, "draining\n");
    if (host_follow_is_loading(host))
        return respond_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE,
                            "loading: the standby has not fetched the copy yet\n");
    uint32_t stuck = host_jobs_stuck(host, pf_monotonic_ns());
    if (stuck > 0) {
        PUT("stuck: %u job%s made no progress for %u s\n", stuck, stuck == 1 ? "" : "s", host->config.stuck_seconds);
        return respond(connection, MHD_HTTP_SERVICE_UNAVAILABLE, "text/plain; charset=utf-8", page);
    }
    const bool degraded = host_is_degraded(host, faults);
    const host_server_role role = host_visible_role(host);
    PUT("%s%s\n", role == HOST_FENCED ? "fenced: " : degraded ? "degraded: " : "ok", faults);
    if (host_has_copy(host))
        PUT("role=%s term=%llu lag_seconds=%.3f\n", host_server_role_names[role], (unsigned long long)host->term,
            host_copy_lag(host, NULL));
    put_presence(page, host);
    const char *wanted = mhd.lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "role");
    /* The copy chooses among such hosts. One that has never claimed it cannot even check a peer's answer. */
    const bool awaits_role = host->promote_after_ms && host_has_copy(host) && role == HOST_PRIMARY && host->term == 0;
    const bool fits = wanted ? strcmp(wanted, host_server_role_names[role]) == 0 && !awaits_role : role != HOST_FENCED;
    uint32_t counts[HOST_FAULTS];
    const uint32_t graphs = host_faults(host, counts);
    const bool serves = graphs == 0 || counts[HOST_FAULT_GRAPH] < graphs;
    return respond(connection, fits && serves ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE, "text/plain; charset=utf-8",
                   page);
}

static enum MHD_Result answer_graph(host_server *host, struct MHD_Connection *connection, const char *number, bool held)
{
    pf_buffer page = {0};
    char *end = NULL;
    unsigned long wanted = number[0] >= '0' && number[0] <= '9' ? strtoul(number, &end, 10) : 0;
    const char *given = mhd.lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "branch");
    const char *branch = given && given[0] && strlen(given) < 256 && host->config.http_names ? given : "main";
    host_graph *graph = host->graphs;
    while (graph && (graph->number != wanted || !end || *end != '\0'))
        graph = graph->next;
    if (!graph)
        return respond_text(connection, MHD_HTTP_NOT_FOUND, "there is no such graph\n");
    if (!held && !host_lineage_is_known(graph, branch)) {
        host_lineage_ask(host, graph, branch, take_lineage);
        if (graph->lineage.job && hold(host, connection, graph))
            return MHD_YES;
    }
    host_page_put_graph(&page, host, graph, branch);
    return respond(connection, MHD_HTTP_OK, "text/html; charset=utf-8", &page);
}

static enum MHD_Result answer(void *context, struct MHD_Connection *connection, const char *url, const char *method,
                              const char *version, const char *data, size_t *size, void **own)
{
    static int seen, waited; /* what was done with the request so far */
    static const struct {
        const char *url, *type, *text;
    } files[] = {{"/style.css", "text/css; charset=utf-8", host_page_style},
                 {"/refresh.js", "text/javascript; charset=utf-8", host_page_script},
                 {"/icon.svg", "image/svg+xml", host_page_icon}};
    host_server *host = context;
    pf_buffer page = {0};
    (void)version;
    (void)data;
    if (!*own) { /* the head is here: a body may follow, and is passed over */
        *own = &seen;
        return MHD_YES;
    }
    if (*size > 0) {
        *size = 0;
        return MHD_YES;
    }
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return respond_text(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "only GET\n");
    bool public = host->config.http_public && (strcmp(url, "/metrics") == 0 || strcmp(url, "/healthz") == 0);
    if (!public && !is_here(host, connection))
        return respond_text(connection, MHD_HTTP_FORBIDDEN, "the Host header must be 127.0.0.1 or localhost\n");
    if (strcmp(url, "/metrics") == 0) {
        host_metrics_put(&page, host);
        return respond(connection, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", &page);
    }
    if (strcmp(url, "/healthz") == 0)
        return answer_health(host, connection);
    if (strncmp(url, "/graph/", 7) == 0) {
        bool held = *own == &waited;
        *own = &waited;
        return answer_graph(host, connection, url + 7, held);
    }
    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (strcmp(url, files[i].url) != 0)
            continue;
        (void)pf_buffer_append(&page, files[i].text, strlen(files[i].text), NULL);
        return respond(connection, MHD_HTTP_OK, files[i].type, &page);
    }
    if (strcmp(url, "/") != 0)
        return respond_text(connection, MHD_HTTP_NOT_FOUND, "not found; try /, /graph/NUMBER, /metrics or /healthz\n");
    host_page_put(&page, host);
    return respond(connection, MHD_HTTP_OK, "text/html; charset=utf-8", &page);
}

/* ---- open and close ---- */

sluice_status host_http_open(host_server *host, sluice_error *err)
{
    int listener = -1;
    const char *place = host->config.http;
    if (!place)
        return SLUICE_OK;
    PF_TRY(host_load_mhd(err));
    uint32_t mode = host->config.socket_mode & 0660; /* operators, not tenants */
    PF_TRY(host_listen(host, place, place[0] != '/', mode, &listener, err));
    host->http = mhd.start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, answer, host,
                                  MHD_OPTION_LISTEN_SOCKET, listener, MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS,
                                  MHD_OPTION_CONNECTION_TIMEOUT, TIMEOUT_SECONDS, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
                                  (size_t)MEMORY, MHD_OPTION_END);
    const union MHD_DaemonInfo *information =
        host->http ? mhd.get_daemon_info(host->http, MHD_DAEMON_INFO_EPOLL_FD) : NULL;
    if (!information) {
        if (!host->http)
            pf_descriptor_close(&listener);
        return pf_fail(err, SLUICE_IO, "the HTTP server could not be started");
    }
    host->http_epoll = information->epoll_fd;
    return pf_watch_descriptor(host->watch, host->http_epoll, HOST_TAG(HOST_TAG_HTTP, 0), true, false, err);
}

void host_http_run(host_server *host)
{
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;
    host->http_due_ns = INT64_MAX;
    if (!host->http)
        return;
    (void)mhd.run(host->http);
    /* Its epoll set is edge-triggered: only the timeout announces work that this run left over. */
    if (mhd.get_timeout(host->http, &wait_ms) != MHD_YES || wait_ms > HOST_TICK_MS)
        wait_ms = HOST_TICK_MS;
    host->http_due_ns = pf_deadline_in_ms((int64_t)wait_ms).monotonic_ns;
}

void host_http_close(host_server *host)
{
    if (!host->http)
        return;
    resume(host, NULL, INT64_MAX);
    pf_watch_descriptor_forget(host->watch, host->http_epoll);
    mhd.stop_daemon(host->http);
    host->http = NULL;
    if (host->config.http && host->config.http[0] == '/')
        pf_socket_remove(host->config.http);
}
