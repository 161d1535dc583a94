/*
 * Jobs, from their admission to their end, and the runner processes that they are given to.
 * A file calls only those that are listed before it.
 */
#ifndef HOST_SCHEDULER_SCHEDULER_H
#define HOST_SCHEDULER_SCHEDULER_H

#include "host/base/host.h"

/* ---- job.c ---- */

host_job *host_job_find(host_server *host, const pf_id *id);
void host_job_free(host_job *job);
/* Jobs that could not start, or whose process has been stopped or dying, for stuck_seconds; also editors as old as that. */
uint32_t host_jobs_stuck(const host_server *host, int64_t now);
host_job *host_job_make(host_graph *graph, const op_def *op); /* without a request; NULL: no memory */
const char *host_state_name(const host_job *job);
/* A job that the supervisor makes for itself: the request is what a client would have sent. NULL: no memory. */
host_job *host_job_make_own(host_graph *graph, const op_call *call);
void host_job_drop_request(host_job *job);
void host_job_link(host_server *host, host_job *job);
void host_job_trim_first(host_server *host, host_job *job); /* makes an ended job the oldest */
void host_jobs_trim(host_server *host);                     /* frees the oldest ended ones beyond HOST_ENDED_KEPT */
bool host_job_is_cancelled(const host_job *job);

/* ---- statement.c ---- */

/* Sets what the scheduler knows of a client's request, once the job has its command, lane and descriptors. */
void host_job_describe(host_job *job, const st_node *params);
void host_fail_overdue(sluice_error *error);
void host_slow_note(const host_job *job); /* it has ended */
void host_slow_trim(host_graph *graph, uint32_t count);

/* ---- transaction.c ---- */

void host_step_admit(host_job *job);
host_runner *host_step_home(const host_job *job);    /* the live runner that keeps its transaction; or NULL */
void host_step_ended(const host_job *job);           /* while it still has its runner */
void host_turn_pass(host_graph *graph, int64_t now); /* before jobs are chosen */
bool host_has_turn(const host_job *job);
bool host_step_stands_aside(const host_job *job);  /* it waits for a turn or a rival, so later writers may pass it */
int64_t host_turn_held_until(const host_job *job); /* on the schedule clock; 0: it waits for no turn or rival */

/* ---- region.c ---- */

/* Gives a runner that is about to be forked its place, making the region when there is none. */
sluice_status host_region_assign(host_graph *graph, host_runner *runner, sluice_error *err);
void host_region_revoke(host_runner *runner); /* once it is reaped */
/* Gives back what a reaped runner held; false: not yet, a latch is busy. */
bool host_region_clean_up(host_runner *runner);
bool host_region_is_damaged(const host_graph *graph);
void host_region_free(host_graph *graph);
void host_regions_tick(host_server *host, int64_t now);
/* In a forked runner: gives up what is shared with other graphs' runners; also its own region unless it has a slot. */
void host_regions_leave(host_server *host, const host_graph *own, bool has_slot);

/* ---- room.c ---- */

bool host_room_may_wait(const host_job *job); /* if its next attempt meets the quota */
/* Lists the records of its streams, and makes them at the first call. They fit behind the job's own descriptors. */
uint32_t host_room_list_records(host_job *job, int *ret_descriptors);
void host_room_ask(host_server *host, host_job *job); /* it has met the quota, and is about to return to the queue */
bool host_room_holds_back(const host_job *job);       /* a waiting job */
void host_room_note_end(host_server *host, const host_job *job);
void host_room_forget(host_graph *graph); /* another round may free more than the last */
bool host_has_new_refusal(const host_graph *graph);
bool host_room_is_awaited(const host_graph *graph);  /* a write has asked for room, and has not ended */
bool host_room_needs_round(const host_graph *graph); /* of such a graph */
bool host_room_is_asked_of(const host_graph *graph, const char *branch); /* a waiting write's token may write it */
void host_room_begin_round(host_graph *graph);
/* That of the writes which the round is for. */
host_room_stage host_room_round_stage(const host_graph *graph);
void host_room_end_round(host_graph *graph);           /* also after a failure */
bool host_maintenance_is_awaited(const host_job *job); /* writes of its graph wait for it */
bool host_maintenance_is_urgent(const host_job *job);  /* or soon will */

/* ---- ledger.c ---- */

#define HOST_SLOT_BYTES 1024u

/* What there is to keep of a job; `params` of its request. */
void host_ledger_describe(host_job *job, const st_node *params);
void host_ledger_note(host_job *job); /* it was admitted */
void host_ledger_drop(host_job *job); /* it has ended */
void host_ledger_close(host_graph *graph);
/* Starts an empty ledger, and reads the old one into `kept`. */
void host_ledger_open(host_graph *graph, pf_buffer *kept);

/* ---- place.c ---- */

void host_job_lengthen(host_server *host, host_job *job); /* moves it to HOST_LONG, if there is room */
/* One writer at a time; readers beside it. */
bool host_is_serial(const host_graph *graph);
/* Of one job: as configured, else its graph's share of half of what there is. Most graphs of a large host are idle,
 * so a share is never less than one part in SHARES_MAX; dispatch.c bounds the sum. */
uint64_t host_job_memory(const host_server *host, const host_graph *graph);
/* The only graph of a guest needs no fair share. Unless its memory is set, a job that runs out of it runs again with more. */
bool host_memory_can_grow(const host_server *host, const host_graph *graph);
uint64_t host_attempt_memory(const host_server *host, const host_job *job); /* for its next attempt */
uint32_t host_jobs_counted(const host_graph *graph);                        /* running, towards its max_jobs */
bool host_lane_is_full(const host_server *host, host_lane lane, uint32_t more);
void host_place_take(host_server *host, host_job *job);
void host_place_release(host_server *host, host_job *job);

/* ---- queue.c ---- */

/* One of the supervisor's own, for an active graph. Takes `job` over. */
void host_job_add(host_server *host, host_job *job);
void host_job_begin(host_server *host, host_job *job); /* from waiting to running, without a place */
void host_job_enqueue(host_job *job, bool first);
void host_job_dequeue(host_job *job);

/* ---- interrupted.c ---- */

/* Of a graph that was taken in: jobs that a killed supervisor left are added, to be looked for. */
void host_ledger_recover(host_server *host, host_graph *graph);

/* ---- active.c ---- */

extern host_shared host_no_shared; /* of graphs that never had a runner; never written */
/* How many graphs may be active afterwards: the limit, twice the limit, any number. */
typedef enum host_need { HOST_IF_ROOM, HOST_FOR_USER, HOST_ALWAYS } host_need;
sluice_status host_graph_share(host_graph *graph, sluice_error *err); /* before a runner is forked */
/* Of an active graph; host_graph_activate does this for one that is served. */
sluice_status host_graph_open_files(host_server *host, host_graph *graph, sluice_error *err);
/* Before the graph gets a job. QUEUE_FULL: too many others have one. */
sluice_status host_graph_activate(host_server *host, host_graph *graph, host_need need, sluice_error *err);
/* The configured mode wins over the graph's own. A graph.json that cannot be read is for jobs to report. */
void host_graph_read_info(host_graph *graph);
sluice_status host_graph_open_home(host_graph *graph, sluice_error *err);
void host_graph_replace_shared(host_graph *graph, host_shared *shared);
bool host_graph_is_in_use(const host_graph *graph);
void host_graph_deactivate(host_server *host, host_graph *graph);
/* Until at most `count` are active, or all that remain are in use. */
void host_graphs_evict(host_server *host, uint32_t count);

/* ---- read_only.c ---- */

sluice_status host_check_writable(const host_job *job, sluice_error *err); /* WRITER_BUSY, with "read_only" */
/* Is the graph read-only, with a write that has not been answered yet? */
bool host_graph_has_last_writes(const host_server *host, const host_graph *graph);

/* ---- admit.c ---- */

/* Admits a job: takes `job` over, also when it is refused. */
sluice_status host_job_admit(host_server *host, host_job *job, sluice_error *err);

/* ---- group.c ---- */

uint64_t host_group_key(const host_job *job, const st_node *params);
int64_t host_group_held_until(const host_job *job); /* for a running job of its group, or postponed; 0: not at all */
void host_group_gather(host_server *host, host_job *carrier, const host_runner *runner); /* as it starts there */
void host_group_release(host_job *carrier); /* as it ends, before its companions do */
/* May a companion that was not refused, but has no result, join another group? */
bool host_group_may_rejoin(const host_job *job, bool is_unplanned);
sluice_status host_group_put_orders(const host_job *carrier, pf_buffer *orders, sluice_error *err);

/* ---- process.c ---- */

void host_runners_dismiss(host_server *host, const host_graph *graph); /* the idle ones; NULL: of all graphs */
void host_runners_retire(host_server *host, const host_graph *graph);  /* also the busy ones, after their jobs */
bool host_job_has_slow_client(const host_job *job);
void host_runner_kill(host_runner *runner);
void host_runners_kill(host_server *host);
void host_runner_pause(host_runner *runner, bool paused);
bool host_runners_left(const host_server *host);
/* Listens to a job's output again, or not, as its clients keep up. */
void host_runner_pace(host_server *host, host_job *job);
uint32_t host_runner_number(const host_server *host, const host_runner *runner);
/* An idle runner leaves when its channel is closed. */
void host_runner_dismiss(host_server *host, host_runner *runner);
void host_runner_listen(host_server *host, host_runner *runner, unsigned stream, bool reads);
/* False: it has not ended yet, and is watched again. */
bool host_runner_reap(host_server *host, host_runner *runner);
/* Closes the channel of a reaped runner, which is then HOST_RUNNER_DEAD. */
void host_runner_close(host_server *host, host_runner *runner);
/* Frees the number and the slot of a dead runner; false: not yet. */
bool host_runner_release(host_server *host, host_runner *runner);

/* ---- reply.c ---- */

void host_job_show(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length);
void host_job_reply(host_server *host, host_job *job);

/* ---- copied.c ---- */

void host_copy_changed(host_graph *graph);
/* A round has ended that began at `began_ns`, when the graph had so many changes. `error` is NULL if it succeeded. */
void host_copy_ended(host_server *host, host_graph *graph, uint64_t changes, int64_t began_ns,
                     const sluice_error *error);
/* Such a round has failed, but the copy grants no access that those changes have withdrawn. */
void host_copy_withdrew(host_server *host, host_graph *graph, uint64_t changes);
void host_copy_answer(host_server *host);             /* the jobs in HOST_COPYING that need wait no longer */
sluice_status host_fail_unguarded(sluice_error *err); /* for a reply whose settings lack their durable guard */
void host_job_output(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length);
void host_job_conclude(host_server *host, host_job *job);     /* its work has ended: replies now, or after the copy */
void host_job_add_repeated(host_server *host, host_job *job); /* takes over one that is done without running */

/* ---- end.c ---- */

/* The end of a job, in any state: `failed` NULL for one that ended by itself. */
void host_job_end(host_server *host, host_job *job, int exit, const sluice_error *failed);
void host_job_return(host_server *host, host_job *job); /* of a companion, to the front of the queue */
/* Ends or returns each companion, once the carrier's runner has answered or is gone. Safe to repeat. */
void host_group_end(host_server *host, host_job *carrier, const uint8_t *replies, size_t length);
/* WRITER_BUSY: it runs, in queued mode. */
sluice_status host_job_cancel(host_server *host, host_job *job, sluice_error *err);
/* Ends the graph's waiting jobs, and kills its running ones. */
void host_jobs_abort(host_server *host, const host_graph *graph);
/* Call after removing a waiter. A read that has lost all its clients is cancelled; a write continues. */
void host_job_waiter_left(host_server *host, host_job *job);
void host_jobs_tick(host_server *host, int64_t now);
void host_fail_removed(sluice_error *error);

/* ---- runner.c ---- */

/* Gives the job to a runner. RESOURCE_LIMIT or what fork says when there is none. */
sluice_status host_runner_start(host_server *host, host_job *job, sluice_error *err);
/* Is there a standing runner of the graph that waits, or a place for another? */
bool host_runner_can_start(const host_server *host, const host_graph *graph);
/* A runner ahead of need. */
void host_runner_ahead(host_server *host, host_graph *graph);
/* Bounds the idle runners, after this one has answered. */
void host_runners_trim(host_server *host, const host_runner *runner);
void host_runner_send_orders(host_server *host, host_runner *runner);

/* ---- retry.c ---- */

/* Its runner has declined it. It waits again, and that attempt does not count. */
void host_job_declined(host_server *host, host_job *job);
void host_job_postpone(host_server *host, host_job *job);   /* the same, with a pause that grows with its wait */
void host_job_await_room(host_server *host, host_job *job); /* the same, after HOST_EXIT_FULL */
/* A runner has found out what became of a job that failed: its end. */
void host_job_outcome(host_server *host, host_job *job, const host_answer *answer);
/* Its runner died: once more, or the end. */
void host_job_lost(host_server *host, host_job *job, bool crashed, const char *how);

/* ---- answer.c ---- */

void host_runner_channel(host_server *host, uint32_t number, bool readable, bool writable);
void host_runner_output(host_server *host, uint32_t number, unsigned stream);
void host_runner_ended(host_server *host, uint32_t number);
void host_runners_tick(host_server *host, int64_t now);

/* ---- dispatch.c ---- */

/* The end of a turn: starts what can be started, and forgets jobs that ended long ago. */
void host_dispatch(host_server *host);
int64_t host_next_start(const host_server *host); /* when a graph's pause ends; INT64_MAX: none */

/* ---- share.c ---- */

void host_share_processors(host_server *host);    /* if a round is due */
int64_t host_next_round(const host_server *host); /* INT64_MAX: none is needed */

/* ---- revoke.c ---- */

/* A host that stops being the primary cancels its writes. */
void host_set_role(host_server *host, host_server_role role);
/* So does one that is superseded (host/copier/inquiry.h), which also ends the feeds and waiting reads of tokens. */
void host_jobs_refuse_superseded(host_server *host);
void host_jobs_refuse_read_only(host_server *host, const host_graph *graph); /* its waiting writes, if it is so */
/* After tokens have changed: cancels the jobs that their tokens no longer allow. */
void host_access_revoke(host_server *host);
void host_access_tick(host_server *host); /* the same for tokens that have expired */

/* ---- schedule.c ---- */

void host_schedule_keep(host_graph *graph);
void host_schedule_forget(const host_graph *graph);
bool host_schedule_read(host_graph *graph);               /* false: nothing that could be believed was kept */
uint64_t host_maintenance_pause(const host_graph *graph); /* in seconds, with what failures add */

/* ---- maintain.c ---- */

void host_gc_request_copy(const host_job *job);  /* for any new job */
int64_t host_gc_held_until(const host_job *job); /* 0: it is no gc that waits for the copy */
void host_maintenance_tick(host_server *host, int64_t now);
void host_maintenance_stop(host_server *host, host_graph *graph); /* takes its job back, if there is one */
/* Call it before the graph's settings become `next`. */
void host_maintenance_reconfigure(host_server *host, host_graph *graph, const host_graph_config *next);
/* "off", "idle", "waiting", "running", "backing-off". */
const char *host_maintenance_state(const host_graph *graph, int64_t now);
extern const char *const host_task_names[HOST_TASKS];
extern const char *const host_outcome_names[HOST_OUTCOMES];

/* ---- expire.c ---- */

void host_expire_loads(host_server *host, host_graph *graph, int64_t now);

#endif
