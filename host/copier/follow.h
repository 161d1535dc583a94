/*
 * The continuous copy of a host, as its supervisor drives it: into the archive on a primary, and out of it on a standby.
 * All but host_follow_open do nothing on a host without a "directory".
 */
#ifndef HOST_COPIER_FOLLOW_H
#define HOST_COPIER_FOLLOW_H

#include "host/base/host.h"

/* Before the graphs open: replaces the requested role by the actual one. Waits a few seconds for the archive. */
sluice_status host_follow_open(host_server *host, sluice_error *err);
void host_follow_apply(host_server *host, const host_backup_config *old); /* at a reload */
void host_follow_refresh(host_server *host);                /* adopts a role that another process has stored */
void host_follow_event(host_server *host, uint32_t number); /* of HOST_TAG_COPIER */
void host_follow_turn(host_server *host);                   /* directly after graphs may have been freed */
bool host_follow_is_busy(const host_server *host);          /* a task is running or due */
int64_t host_follow_due(const host_server *host);           /* the time of its next turn */
/* For a name that is not hosted: IO while a promotion might bring its graph back. */
sluice_status host_follow_check_removed(const host_server *host, const char *name, sluice_error *err);
/* Since when a standby has lacked a graph, or contact with the archive; else INT64_MAX. */
int64_t host_follow_behind_since(const host_server *host);
/* A standby that has yet to try each graph of the archive once. If that is unreachable, any graph of its own will do. */
bool host_follow_is_loading(const host_server *host);
bool host_follow_is_connected(const host_server *host);  /* its last task for host.json has succeeded */
void host_follow_check_owner(host_server *host);         /* soon, because the archive seems to have a new one */
void host_follow_abort_stalled(const host_server *host); /* fails the long tasks, which releases their keys' locks */
bool host_follow_lacks_store(const host_server *host);   /* its task for host.json has failed, or takes long */
/* Posts the term that the archive last gave it in this role, or none. */
void host_follow_post_term(const host_server *host, host_term_notice *notice);
/* Makes a fenced host a standby, as a restart with --standby would. No write may be running or await its reply. */
sluice_status host_follow_rejoin(host_server *host, sluice_error *err);
const pf_id *host_follow_key(const host_graph *graph); /* NULL: it is not copied */
/* Requests a round, with a tidying, that relies on nothing that earlier rounds saw. The graph must have a key. */
void host_follow_recopy(host_graph *graph);
/* Another process has changed the key's record. Tells the standbys, and reviews when the copy expires. */
void host_follow_publish(host_server *host, const pf_id *key);
/* The keys that a standby fails to fetch, which a promotion would not take over. */
uint32_t host_follow_count_failures(const host_server *host);
/* Puts them as the member "unfetched", if the host is a standby that has tried each key. */
void host_follow_put_failures(st_json *json, const host_server *host);
/* Kills its task without waiting for that, and makes the next one due. */
void host_follow_interrupt(host_server *host, const host_graph *graph);
/* Makes the task of a pending graph due at once. False if this host takes no graph over by itself. */
bool host_follow_request_takeover(host_server *host, host_graph *graph);
bool host_follow_allows_backup(const host_server *host);
bool host_follow_is_drained(const host_server *host); /* the rest is copied, or cannot be */
void host_follow_close(host_server *host);

typedef struct host_head_check { /* of host.json, in the current role */
    bool is_on;                  /* the host has a continuous copy; else the rest is zero */
    int64_t began_ns;            /* of the last check that succeeded; 0: none did */
    int64_t complete_us;         /* the archive has every commit before this time of its owner; 0: unknown */
} host_head_check;
host_head_check host_follow_last_check(const host_server *host);
/* These need a continuous copy. Repeat the first until the last check is recent enough. */
void host_follow_request_check(host_server *host);
/* Returns the value that copy.copied reaches after a fetch that has not begun yet; 0 if the graph is not followed. */
uint64_t host_follow_request_fetch(host_server *host, host_graph *graph);
/* Makes a standby fetch what its primary had acknowledged by `since_ns`, beginning with `graph` unless that is NULL.
 * Repeat it until it returns true: the standby then hosts those changes, or cannot fetch them. */
bool host_follow_catch_up(host_server *host, host_graph *graph, int64_t since_ns);

#endif
