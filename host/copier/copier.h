/*
 * A copier is a child of the supervisor that runs the tasks of the continuous copy (host/copier/follow.h), one at a time.
 *
 * It has the role and the configuration of the moment of its fork. It is not confined, and no tenant's request reaches it.
 * It holds no lock between tasks, and may be killed at any point.
 *
 *   role      task with a key               task without one
 *   primary   copy the graph or removal     own the archive, and publish the changes
 *   standby   fetch the graph or removal    read the changes
 *   fenced    count the uncopied commits    read the changes, and withdraw access
 */
#ifndef HOST_COPIER_COPIER_H
#define HOST_COPIER_COPIER_H

#include "host/backup/archive.h"

#define HOST_CHANGES_MAX 1024u /* in one task, which thus fits into the socket's buffer */

typedef struct host_view { /* of host.json */
    host_owner owner;
    host_cursor cursor;
    int64_t time_us;
} host_view;

typedef struct host_copy_task {
    pf_id key;
    host_view view; /* the last one; for a primary's task without a key, the next */
    size_t changes; /* host_changed_key that follow */
    bool lists;     /* all keys are wanted */
    bool reopens;   /* another copier has had this key since */
    bool closes;    /* no further task for it is expected */
    bool retries;   /* its last task failed */
    bool connected; /* a task without a key has succeeded */
    bool claimed;   /* the view's owner began its term while this supervisor ran */
    bool awaited;   /* a reply waits for it */
    bool tidies;
    bool withdraws; /* a standby only withdraws access, and fetches nothing */
} host_copy_task;

typedef struct host_copy_result {
    sluice_error error;
    host_view view;
    pf_id directory; /* its id */
    /* The bytes that follow. After a task without a key they are the keys that need a task, as host_record_keys gives
     * them. After any other they are the keys of its copy's garbage. */
    size_t key_bytes;
    co_marking marking;   /* of that garbage */
    uint64_t fingerprint; /* from before the round */
    uint64_t uncopied;
    int64_t tidy_us; /* when the key must be tidied even if it is idle; 0: never, or unknown */
    bool listed;     /* the keys are all that there are */
    bool changed, relists, repaired, fenced, condemned, withdrew;
} host_copy_result;

typedef struct host_copier { /* in the supervisor */
    pf_child child;          /* pid 0: none */
    int channel;
    pf_buffer received;
} host_copier;

/* Forks the copier if necessary. Its channel is watched under this number. */
sluice_status host_copier_send(host_server *host, host_copier *copier, uint32_t number, const host_copy_task *task,
                               const host_changed_key *changes, sluice_error *err);
/* False until the result is complete; its keys stay valid until the next task. A copier that has died gives an error. */
bool host_copier_receive(host_server *host, host_copier *copier, host_copy_result *ret_result, const char **ret_keys);
void host_copier_stop(host_server *host, host_copier *copier);
/* The configuration in force, with its listed graphs. Once the host listens, the caller owns the array `graphs`. */
sluice_status host_copier_configure(const host_server *host, host_config *ret_config, sluice_error *err);

/* A hash of the graph's watermarks and branch names, which changes with each acknowledged write. 0 if it cannot be read. */
uint64_t host_fingerprint(const char *path);

#endif
