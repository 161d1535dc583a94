/*
 * The state with which the supervisor schedules the tasks of the continuous copy (host/copier/follow.h) on copiers
 * (host/copier/copier.h). It is private to the files follow*.c.
 *
 * An item is a key of the archive, with its graph while that is hosted. The head is the item for host.json.
 *
 *   - An item has at most one task at a time, and no other item has one until the head's first has succeeded.
 *   - All copiers have exited before the role changes.
 *   - A key returns to the copier that has it open, unless a long task occupies that. Checks of graphs that are probably
 *     unchanged have copiers of their own.
 *   - The scheduler counts the host's own writes. Those of direct writers show in fingerprints, which are polled.
 *   - No task deletes objects or versions. It leaves them to a sweep (host/copier/sweeps.h), for which no item waits.
 */
#ifndef HOST_COPIER_FOLLOW_STATE_H
#define HOST_COPIER_FOLLOW_STATE_H

#include "host/base/durations.h"
#include "host/copier/copier.h"
#include "host/copier/follow.h"

#define MS          INT64_C(1000000)
#define NEVER       INT64_MAX
#define QUIET_POLLS 30u /* after so many without a change, a standby polls only once per lag */

enum { HEAD_SLOT, FIRST_REGULAR, FIRST_CHECKER = FIRST_REGULAR + 8, FIRST_SPARE = FIRST_CHECKER + 8, SLOTS = 32 };

typedef struct host_followed {
    pf_id key;
    host_graph *graph;    /* or NULL */
    uint32_t number;      /* of that graph; 0: none */
    uint64_t name;        /* a hash of its last name; 0: unknown, or its removal is copied */
    uint64_t fingerprint; /* 0: not copied yet */
    uint64_t routine;     /* up to this count, its graph's changes are only checks */
    bool wanted;          /* it needs a task, whatever its graph counts */
    bool running;
    unsigned failures;  /* in a row */
    sluice_status code; /* of the last failure, */
    char message[sizeof((sluice_error *)0)->message];
    uint32_t home; /* the slot of its last task; HEAD_SLOT if its next task must open the copy again */
    int64_t began_ns, ended_ns, due_ns;
    int64_t tidy_ns; /* on the schedule clock */
} host_followed;

typedef struct copier_slot {
    host_copier copier;
    host_followed *item; /* NULL: idle */
    int64_t began_ns;
    uint32_t number;  /* of the item's graph when the task began, */
    uint64_t changes; /* and its changes */
    bool checks, tidies, removes, was_wanted, was_awaited, withdraws;
    bool interrupted; /* its copier was killed on purpose, which is no failure */
    bool outdated;    /* it has an old configuration */
} copier_slot;

typedef struct host_follow {
    PF_ARRAY(host_followed *) items; /* ordered by key */
    PF_ARRAY(host_followed *) due;   /* has room for all items */
    host_followed head;
    copier_slot slots[SLOTS];
    host_view view;
    pf_sha256 term_key; /* host/failover/term_proof.h; zero: not known */
    bool connected;     /* the head has succeeded in this role */
    bool promoted;      /* so its term is new, and needs no claim */
    bool loaded;        /* see host_follow_is_loading */
    int64_t listed_us;  /* on a primary: when every key was last wanted, */
    bool complete;      /* and whether each graph has been copied since */
    host_changes changes;
    int64_t checked_ns; /* see host_head_check */
    uint64_t last_change;
    host_owner owner;                  /* of term.json */
    bool doubted;                      /* that this owner is the primary, though term.json may say so */
    uint32_t graphs_ever, graph_count; /* when items were last linked to graphs */
    bool relinks, relists, drained;
    unsigned quiet_polls; /* of a standby, in a row */
    size_t polled;        /* the next item */
    int64_t pass_ns, poll_ns, relist_ns, drain_ns;
    int64_t list_ns;   /* on the schedule clock */
    int64_t behind_ns; /* see host_follow_behind_since */
} host_follow;

static inline int64_t earlier(int64_t one, int64_t other)
{
    return one < other ? one : other;
}

static inline bool is_long_task(int64_t began_ns, int64_t now)
{
    return pf_schedule_between(began_ns, now) > HOST_LONG_TASK_NS;
}

static inline int64_t lag_ns(const host_server *host)
{
    return host->config.backup.lag_ms ? (int64_t)host->config.backup.lag_ms * MS : 1000 * MS;
}

static inline bool is_on(const host_server *host)
{
    return host->follow && host->config.backup.destination &&
           (host->config.backup.lag_ms || host->role != HOST_PRIMARY);
}

static inline bool is_behind(const host_followed *item)
{
    return item->wanted || (item->graph && item->graph->copy.changes > item->graph->copy.copied);
}

static inline bool is_awaited(const host_followed *item)
{
    return item->graph && item->graph->copy.awaited > item->graph->copy.copied;
}

static inline bool is_check(const host_followed *item)
{
    return !item->graph || !is_behind(item) || (item->graph->copy.changes <= item->routine && !is_awaited(item));
}

/* ---- follow_items.c ---- */

/* Adds it if necessary; NULL: no memory. */
host_followed *host_follow_need_item(host_follow *follow, const pf_id *key);
/* With `checks`, the graph is probably unchanged. */
void host_follow_want(host_followed *item, bool checks);
void host_follow_outdate_copiers(host_follow *follow);
void host_follow_link_graphs(host_server *host, int64_t now);
void host_follow_poll_fingerprints(host_server *host, int64_t now, int64_t until_ns);

/* ---- follow_role.c ---- */

/* Stops all copiers, and forgets all items. */
void host_follow_reset(host_server *host);
void host_follow_relist(host_server *host);
void host_follow_change_role(host_server *host, host_server_role role);
sluice_status host_follow_read_role(host_server *host, sluice_error *err);

/* ---- follow_results.c ---- */

void host_follow_end_task(host_server *host, copier_slot *slot, const host_copy_result *result, const char *keys);

/* ---- follow_tasks.c ---- */

void host_follow_try_start(host_server *host, host_followed *item, int64_t now);

#endif
