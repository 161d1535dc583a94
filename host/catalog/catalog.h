/*
 * The hosted graphs: those of the configuration, those created at run time, and their disk use.
 */
#ifndef HOST_CATALOG_CATALOG_H
#define HOST_CATALOG_CATALOG_H

#include "host/host.h"

/* ---- graph.c ---- */

/* Takes the graphs of a configuration over: new ones are opened, changed ones changed, missing ones leave. Never fails
 * as a whole: a graph that cannot be hosted says so in its state. */
void host_graphs_apply(host_server *host, host_config *config);
/* Those that have left, with nothing of theirs at work any more. */
void host_graphs_sweep(host_server *host);
void host_graphs_check(host_server *host); /* notices directories that are gone or replaced */
void host_graphs_close(host_server *host);
/* Both take the strings of `config` over; NULL: no memory. The first adds a graph that is not ready. The second adds or
 * changes the graph at that path, and tries to host it. */
host_graph *host_graph_add(host_server *host, host_graph_config *config);
host_graph *host_graph_list(host_server *host, host_graph_config *config);
void host_graph_open(host_server *host, host_graph *graph); /* makes it ready, or sets its problem */
void host_graph_set_leaving(host_server *host, host_graph *graph, bool leaving);
host_graph *host_graph_at(const host_server *host, const char *path);
host_graph *host_graph_named(const host_server *host, const char *name); /* not one that is leaving */
/* How many graphs may be active afterwards: the limit, twice the limit, any number. */
typedef enum host_need { HOST_IF_ROOM, HOST_FOR_USER, HOST_ALWAYS } host_need;
/* Before the graph gets a job. QUEUE_FULL: too many others have one. */
sluice_status host_graph_activate(host_server *host, host_graph *graph, host_need need, sluice_error *err);
uint32_t host_open_limit(const host_server *host);
sluice_status host_graph_share(host_graph *graph, sluice_error *err); /* before a runner is forked */
bool host_graph_is_detailed(const host_server *host, const host_graph *graph);

/* ---- catalog.c ---- */

sluice_status host_catalog_open(host_server *host, sluice_error *err);          /* where the configuration wants it */
sluice_status host_catalog_reopen(host_server *host, sluice_error *err);        /* if it was lost */
sluice_status host_catalog_require(const host_server *host, sluice_error *err); /* NOT_FOUND if it is lost */
/* Lists its graphs, after those of the configuration, and starts jobs that delete what a crash left. */
void host_catalog_read(host_server *host);
/* Checks the entries of the configuration's directory, if it has one, and adds their number to *graphs. */
sluice_status host_catalog_check(const host_config *config, co_missing_fn *missing, uint32_t *graphs,
                                 sluice_error *err);
void host_catalog_close(host_server *host);
void host_catalog_tick(host_server *host); /* deletes removed graphs whose time is over */
/* USAGE without a directory; WRITER_BUSY or QUEUE_FULL if a graph of this name cannot be added or removed now. */
sluice_status host_catalog_admit(const host_server *host, const char *name, sluice_error *err);
/* Hosts the graph of an entry that has appeared. */
sluice_status host_catalog_adopt(host_server *host, const char *id, host_graph **ret_graph, sluice_error *err);
const char *host_catalog_id(const host_graph *graph); /* of a created graph's entry */
/* Both add a job. `params` are those of the method create_graph. A removed graph is kept for so many seconds. */
sluice_status host_catalog_create(host_server *host, const st_node *params, host_job **ret_job, sluice_error *err);
sluice_status host_catalog_remove(host_server *host, host_graph *graph, uint64_t keep, host_job **ret_job,
                                  sluice_error *err);
bool host_is_change(const op_def *op); /* is it that of such a job? */
sluice_status host_change_run(const char *directory, const host_graph *graph, sluice_error *err); /* in its runner */
void host_change_ended(host_server *host, host_job *job);
void host_change_free(host_change *change); /* NULL allowed */
void host_reserve_lend(const host_server *host, const host_graph *graph);
void host_reserve_return(const host_server *host, const host_graph *graph);

/* ---- usage.c ---- */

void host_usage_tick(host_server *host, int64_t now);
void host_usage_changed(host_graph *graph);
void host_usage_forget(host_server *host, const host_graph *graph); /* before it is freed */

#endif
