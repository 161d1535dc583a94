/*
 * The hosted graphs: those of the configuration, and those created at run time.
 */
#ifndef HOST_CATALOG_CATALOG_H
#define HOST_CATALOG_CATALOG_H

#include "host/base/host.h"

/* ---- state.c ---- */

void host_graph_set_state(host_server *host, host_graph *graph, host_graph_state next);
/* Neither affects a graph that is being created or removed, since the end of that job decides. */
void host_graph_leave(host_server *host, host_graph *graph);
void host_graph_stay(host_server *host, host_graph *graph);

/* ---- graph.c ---- */

/* Those that have left, with nothing of theirs at work any more. */
void host_graphs_sweep(host_server *host);
void host_graphs_check(host_server *host); /* notices directories that are gone or replaced */
void host_graphs_close(host_server *host);
/* Both take the strings of `config` over; NULL: no memory. The first adds a graph that is not ready. The second adds or
 * changes the graph at that path, and tries to host it. */
host_graph *host_graph_add(host_server *host, host_graph_config *config);
host_graph *host_graph_list(host_server *host, host_graph_config *config);
/* Takes `defaults` over, and applies them to every graph, even one whose entry has become invalid. */
void host_graphs_set_defaults(host_server *host, host_graph_config *defaults);
void host_graph_open(host_server *host, host_graph *graph); /* makes a CLOSED one ready, or sets its problem */
/* The state that the graph's mark (host/disk/pending.h) asks for, or CLOSED without a mark. One that cannot be read counts.
 * A mark becomes the graph's problem. */
host_graph_state host_graph_read_mark(host_server *host, host_graph *graph);

/* ---- takeover.c ---- */

/* After a promotion: stops serving the graphs that are pending (host/disk/pending.h). */
void host_graphs_suspend_pending(host_server *host);
/* Serves a pending graph if it has been taken over, drops it if it is removed, or else renews its problem. */
void host_graph_review_pending(host_server *host, host_graph *graph);
void host_graphs_review_pending(host_server *host);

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
/* Both add a job. `params` are those of the method create_graph. A removed graph is kept for so many seconds. */
sluice_status host_catalog_create(host_server *host, const st_node *params, host_job **ret_job, sluice_error *err);
sluice_status host_catalog_remove(host_server *host, host_graph *graph, uint64_t keep, host_job **ret_job,
                                  sluice_error *err);

#endif
