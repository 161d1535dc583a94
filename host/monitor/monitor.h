/*
 * What the supervisor reports about itself: `status`, metrics, the health check and the status page.
 */
#ifndef HOST_MONITOR_MONITOR_H
#define HOST_MONITOR_MONITOR_H

#include "host/base/host.h"

/* ---- status.c ---- */

typedef struct host_runner_view {
    uint32_t number;
    const host_graph *graph;
    const char *state, *command, *stage; /* "" for none */
    unsigned attempt;
    uint64_t jobs, memory;
    int64_t pid, busy_ns;
} host_runner_view;

/* The members of the answer to `status`, of what this client may know. */
/* `detail`: also their last minutes, processes and gates. */
void host_status_put(st_json *json, const host_server *host, const host_client *client, bool detail);
bool host_runner_look(const host_server *host, uint32_t number, int64_t now, host_runner_view *ret_view);
const char *host_server_state(const host_server *host);
const char *host_graph_state_name(const host_graph *graph, int64_t now);

/* ---- kept.c ---- */

/* The answer to `status` for this client: one that was made lately, unless the client was told since of what is newer.
 * NULL: no memory. Until the next call. */
const pf_buffer *host_status_kept(host_server *host, const host_client *client, bool detail);

/* ---- health.c ---- */

typedef enum host_fault {
    HOST_FAULT_GRAPH,
    HOST_FAULT_SETTINGS,
    HOST_FAULT_STORE,
    HOST_FAULT_RELOAD,
    HOST_FAULT_BACKUP,
    HOST_FAULT_DIRECTORY,
    HOST_FAULT_ENTRY,
    HOST_FAULT_COPY,
    HOST_FAULT_FENCED,
    HOST_FAULT_PRIMARY,
    HOST_FAULT_STANDBY,
    HOST_FAULT_FAILOVER,
    HOST_FAULT_DISK,
    HOST_FAULT_SCRUB,
    HOST_FAULT_DESTINATION,
    HOST_FAULTS
} host_fault;
const char *host_fault_name(host_fault fault);

#define HOST_FAULTS_TEXT 512u

bool host_is_following(const host_server *host); /* a standby that is not loading, failing, late or full */
uint32_t host_faults(const host_server *host, uint32_t counts[HOST_FAULTS]); /* returns the number of graphs */
bool host_is_degraded(const host_server *host, char text[HOST_FAULTS_TEXT]); /* the text names no graph */
bool host_fails_reload(const host_server *host,
                       char text[HOST_FAULTS_TEXT]); /* degraded, in a way that fails `reload` */
/* The age in seconds of the oldest change that the continuous copy lacks; `only` NULL: of any graph. */
double host_copy_lag(const host_server *host, const host_graph *only);
bool host_has_copy(const host_server *host); /* so its role, term and lag are reported */
void host_stores_tick(host_server *host, int64_t now);

/* ---- http.c ---- */

sluice_status host_http_open(host_server *host, sluice_error *err); /* where the configuration wants it */
void host_http_run(host_server *host);
void host_http_tick(host_server *host, int64_t now);
void host_http_close(host_server *host);

/* ---- metrics.c ---- */

void host_metrics_put(pf_buffer *page, const host_server *host);

/* ---- lineage.c ---- */

/* Asks for the newest commits of the branch, unless what is known is new enough. `ended` must call host_lineage_ended. */
void host_lineage_ask(host_server *host, host_graph *graph, const char *branch, host_ended_fn *ended);
bool host_lineage_is_known(const host_graph *graph, const char *branch); /* lately */
void host_lineage_ended(host_graph *graph, const host_job *job);

/* ---- draw.c, page.c ---- */

typedef struct host_plot {
    const char *title, *unit;
    uint32_t lines; /* 1 or 2 */
    const char *names[2];
    double values[2][HOST_SAMPLES];
    double now[2]; /* what is said as the value */
} host_plot;

void host_draw_plot(pf_buffer *page, const host_plot *plot);
/* The commits that `log` told, as a drawing and a table; `names`: with messages and authors. */
void host_draw_lineage(pf_buffer *page, const pf_buffer *text, bool names);
void host_put_escaped(pf_buffer *page, const char *text, size_t length); /* for HTML: a text that may be anything */
void host_put_id(pf_buffer *page, const pf_id *id);
void host_page_put(pf_buffer *page, const host_server *host);
void host_page_put_graph(pf_buffer *page, const host_server *host, const host_graph *graph, const char *branch);
extern const char host_page_style[], host_page_script[], host_page_icon[];

/* ---- invariants.c ---- */

void host_check_invariants(const host_server *host); /* only in builds with failpoints */

#endif
