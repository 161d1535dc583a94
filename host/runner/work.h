/*
 * The inside of a runner: the orders that it receives, and its main loop.
 */
#ifndef HOST_RUNNER_WORK_H
#define HOST_RUNNER_WORK_H

#include "host/base/host.h"

#define HOST_SHORT_OUTPUT 4096u /* bytes that can travel with an answer */

/* What goes to a runner ahead of a request's parameters. */
typedef struct host_order {
    uint64_t length;     /* of the parameters */
    uint64_t companions; /* bytes of their orders, which follow those */
    uint64_t branches;   /* bytes of the token's patterns and their zero byte, which come last; 0: no limit */
    uint64_t memory, quota;
    uint64_t limited_token; /* host/runner/overdraft.h */
    bool lacks_retention, is_scheduled, unrequested;
    bool fits_quota, may_wait_for_room;
    uint8_t round_stage; /* a host_room_stage: that of the writes for which the graph's maintenance runs */
    uint8_t room_stage;  /* a host_room_stage */
    uint8_t records;     /* the last of the descriptors (platform/files/stream_record.h) */
    pf_id operation;
    pf_id transaction;     /* the operation id of the one that it belongs to */
    pf_deadline deadline;  /* of a statement */
    int64_t arrived_ns;    /* it may run on any state that was current since then; INT64_MAX: only on the newest */
    int64_t began_ns;      /* when the supervisor sent it */
    const op_def *command; /* a runner is a fork, so the address holds */
    uint32_t descriptors;
    uint32_t attempt, workers;
    bool foreign, admin, on_trial, has_turn;
    uint32_t stopped_seconds;
    bool impatient; /* it returns to the queue instead of waiting for a reservation */
    bool crowded, reads_all;
    bool looks; /* for what became of the job, instead of running it */
    char actor[HOST_ACTOR_BYTES];
} host_order;
static_assert(sizeof(host_order) == 208, "no padding is sent");

typedef struct host_companion_order { /* before its request */
    uint64_t length;
    pf_id operation;
    char actor[HOST_ACTOR_BYTES];
    uint64_t limited_token; /* host/runner/overdraft.h */
} host_companion_order;

typedef enum host_companion_outcome {
    HOST_RETURNED, /* it must run alone */
    HOST_DEFERRED, /* it lost a conflict, or its carrier did not commit; on an object store, another group may take it */
    HOST_UNPLANNED, /* its carrier failed early, did not lead or had a stale base; another group may take it */
    HOST_IN_DOUBT,
    HOST_COMMITTED
} host_companion_outcome;
typedef struct host_companion_reply { /* before its standard output and error */
    uint32_t outcome, lengths[2];
    pf_id commit;
} host_companion_reply;

typedef struct host_place {
    co_host_words_fn *run_words;
    const char *graph_path;
    int channel;
    bool stays;
    shm_region *region; /* of a runner that stays */
    shm_token token;
    const pf_id *given_up; /* the epochs of damaged regions before this one */
    uint32_t given_up_count;
    host_account *account;
    const host_moves *moves;
    const host_graph *graph; /* as of the fork */
    const char *directory;   /* of the catalog */
} host_place;
/* The whole life of a runner; returns its exit status. */
int host_work(const host_place *place);

/* After SQL, a runner keeps its graph and its DuckDB for more. */
bool host_order_keeps_runner(const host_order *order);

#endif
