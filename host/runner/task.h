/*
 * One job as its runner sees it.
 */
#ifndef HOST_RUNNER_TASK_H
#define HOST_RUNNER_TASK_H

#include "host/base/host.h"

/* What became of a job whose process died, found by the next one. */
typedef enum co_host_outcome { CO_HOST_OUTCOME_UNKNOWN, CO_HOST_NOT_COMMITTED, CO_HOST_COMMITTED } co_host_outcome;

/* What a runner is asked to do. */
struct co_host_task {
    const op_def *command;  /* as the supervisor has admitted it */
    const char *graph_path; /* as configured: what the words say about the place is not looked at */
    st_graph *graph;        /* open for writing, in runners that stay; else NULL */
    wk_executor *executor;  /* likewise */
    const st_node *params;  /* of the submit request */
    bool is_scheduled;      /* a task of the host's maintenance */
    bool unrequested;       /* a gc that no setting asks for */
    bool terminal;          /* the client's standard error is one */
    bool foreign;           /* the client is another user than the supervisor: no path is opened for it */
    bool admin;             /* the client may remove or weaken constraints */
    int output;             /* the descriptor HOST_OUTPUT (host/request/files.h); -1: none */
    const char *actor;      /* for its commits; NULL: the default */
    pf_id operation;        /* for a job that brought none: the same one at each attempt */
    unsigned attempt;       /* from 1 */
    unsigned workers;       /* that a pool may have */
    host_account *account;
    const host_tokens *tokens; /* of the graph, as of the runner's fork */
    uint64_t limited_token;    /* of the job (host/runner/overdraft.h) */
    uint64_t quota;            /* 0: none */
    uint64_t memory;           /* that the job may have; 0: no bound */
    unsigned stopped_seconds;  /* a process of a pool that stands still for longer is ended; 0: never */
    bool looks;                /* do not run: find the outcome of earlier attempts, and set these */
    bool may_wait_for_room;    /* instead of failing with QUOTA (host/scheduler/room.c) */
    bool has_waited;           /* it has done so before, */
    bool is_last_attempt;      /* and will not again */
    bool lacks_room;           /* it does wait, so its error must not be reported */
    op_hosting hosting;
    int64_t began_ns;     /* of its order */
    bool proved_long;     /* on trial */
    int64_t trial_end_ns; /* in processor time; 0: it has not begun */
    pf_output *out;
    pf_buffer *events; /* of a companion; NULL: they go to standard error */
    co_host_outcome outcome;
    pf_id commit;
    sluice_error failure; /* set by whoever reports the job's error */
    sluice_error cause;   /* code OK, or what a tenant was not told */
};

/* Runs a call in a runner. The task, not the request, decides the graph, the limits and the default operation id. */
sluice_status host_task_run(co_host_task *task, op_call *call, sluice_error *err);
/* Runs the "request" of a task, and returns its exit status. It closes task->out, which is standard output if it is NULL. */
int host_task_serve(co_host_task *task);
int host_exit_status(sluice_status status);

#endif
