/*
 * The states of a hosted graph, and the transitions between them.
 *
 * Only host_graph_set_state changes a graph's state (host/catalog/state.c). A graph begins as CLOSED, and is freed once it is
 * LEAVING and nothing uses it. While it is LEAVING or REMOVING it remembers its last other state, and returns to that if it
 * is listed again or its removal fails.
 *
 * Nothing here is stored. A start derives each state from the configuration, the entries (host/disk/entry.h) and the marks
 * (host/disk/pending.h).
 */
#ifndef HOST_BASE_LIFECYCLE_H
#define HOST_BASE_LIFECYCLE_H

typedef enum host_graph_state {
    HOST_GRAPH_CLOSED,   /* not opened yet, or not usable: its `problem` says why */
    HOST_GRAPH_CREATING, /* a job is creating it */
    HOST_GRAPH_READY,    /* it admits jobs */
    HOST_GRAPH_DEFERRED, /* a promotion has yet to take it over, and its requests wait for that (host/socket/park.c) */
    HOST_GRAPH_PENDING,  /* likewise, but its requests are refused, because an attempt has failed or none is planned */
    HOST_GRAPH_LEAVING,  /* no request finds it, and its remaining jobs finish */
    HOST_GRAPH_REMOVING, /* leaving, and a job is removing it */
    HOST_GRAPH_STATES
} host_graph_state;

typedef struct host_lifecycle {
    host_graph_state now;
    host_graph_state staying; /* the last one that was neither LEAVING nor REMOVING */
    bool was_ready;           /* at any time */
} host_lifecycle;

#endif
